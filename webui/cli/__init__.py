"""The `jobkit` command, with a folder for each group in `jobkit --help`.

learn/             the learner's commands
teach/             the teacher's commands
queue/             the commands that run a real queue
compare.py         compare

jobkit.py          the table of all commands; __main__.py runs it
terminal.py        prints, with control characters escaped
common.py          errors and warnings, for the commands for learners and teachers
own_exercises.py   their option `--exercises`
serve.py           serves the board, for lab, build and board
"""

from webui.name_clashes import describe_name_clashes

try:
    from webui.cli.jobkit import main
except ImportError as error:  # a project's own `exercises` can come before the kit's, through PYTHONPATH
    if clashes := describe_name_clashes():
        raise SystemExit(f"Error: {error}. {' '.join(clashes)}") from error
    raise

__all__ = ["main"]
