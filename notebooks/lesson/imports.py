"""Imports the kit's packages from the kit, before a learner's file of the same name can take their place.

A kernel looks in the notebook's folder before it looks at what is installed, and `exercises.py` is a natural
name for a file there. Importing this module does the work.
"""

import sys
from importlib import import_module
from pathlib import Path

_KIT = Path(__file__).resolve().parents[2]


def _import_from_kit(name: str) -> None:
    """Import one of the kit's packages. Later imports of that name then find it in `sys.modules`."""
    sys.path.insert(0, str(_KIT))
    try:
        package = import_module(name)
    except ModuleNotFoundError as missing:
        raise ImportError(
            f"This Python doesn't have `{missing.name}`, which the kit needs. Start the lessons from the kit's "
            "folder with `make lab` or `uv run jobkit lab`. "
            "In VS Code, choose the kit's .venv under Select Kernel."
        ) from None
    finally:
        sys.path.remove(str(_KIT))

    is_single_file = not hasattr(package, "__path__")  # so it's the learner's, which was imported earlier
    if is_single_file:
        raise ImportError(
            f"The lessons need the kit's `{name}`, but this kernel has imported {package.__file__}. "
            "Rename that file, then restart the kernel."
        )


for _name in ("jobqueue", "exercises", "webui"):
    if (_KIT / _name).is_dir():  # the site that runs in a browser has no webui
        _import_from_kit(_name)
