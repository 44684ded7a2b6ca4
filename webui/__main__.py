"""Makes `python -m webui` run the `jobkit` command."""

from webui.cli import main

if __name__ == "__main__":
    main(prog_name="jobkit")
