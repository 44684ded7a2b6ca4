"""Makes `python -m webui.cli` run the `jobkit` command, for when `jobkit` isn't on the PATH."""

import sys

from webui.cli import main

sys.exit(main())
