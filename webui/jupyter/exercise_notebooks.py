"""A notebook for each exercise, beside the learner's lessons: the task, the starter, and the worked example."""

import json
import tomllib
from importlib.resources import files
from pathlib import Path

from exercises.cell_starter import for_a_cell
from exercises.files import write_new
from exercises.grader.judging.catalogue import folders

_HOW = """\
## Your answer

Run the next two cells with Shift+Enter. The second one is your answer. Each time you run it, it's saved as
`answers/{name}.py` and checked, and the report appears below it."""
_TRY = """\
## Try it

After your answer's cell has run, you can call your code from any cell. This one tries the worked example,
and its comments say what it should print. Change it as you like: it isn't part of your answer."""

EXAMPLES: dict[str, str] = tomllib.loads((files("exercises.course") / "examples.toml").read_text("utf-8"))
"""The code that tries each exercise's worked example, by the exercise's short name."""


def write_exercise_notebooks(lessons: Path) -> None:
    """Write the notebooks that are missing. One that is there stays as the learner left it."""
    for folder in folders():
        if not (file := lessons / f"{folder.name}.ipynb").exists():
            write_new(file, json.dumps(_notebook(folder), indent=1))


def _notebook(folder: Path) -> dict[str, object]:
    """Return the notebook for an exercise's folder, in Jupyter's file format."""
    task = (folder / "task.md").read_text(encoding="utf-8").rstrip()
    starter = (folder / "starter.py").read_text(encoding="utf-8").rstrip()
    short = folder.name.partition("_")[0]
    cells = [
        _text_cell("task", task),
        _text_cell("how", _HOW.format(name=folder.name)),
        _code_cell("import", "import lesson  # turns on %%exercise"),
        _code_cell("answer", f"%%exercise {short}\n{for_a_cell(starter)}"),
    ]
    if short in EXAMPLES:
        cells.append(_text_cell("example-intro", _TRY))
        cells.append(_code_cell("example", f"# The worked example from the task.\n{EXAMPLES[short].strip()}"))

    kernel = {"name": "python3", "display_name": "Python 3", "language": "python"}
    metadata = {"kernelspec": kernel, "language_info": {"name": "python"}}
    return {"cells": cells, "metadata": metadata, "nbformat": 4, "nbformat_minor": 5}


def _text_cell(cell_id: str, source: str) -> dict[str, object]:
    return {"cell_type": "markdown", "metadata": {}, "id": cell_id, "source": source}


def _code_cell(cell_id: str, source: str) -> dict[str, object]:
    return {
        "cell_type": "code",
        "metadata": {},
        "execution_count": None,
        "outputs": [],
        "id": cell_id,
        "source": source,
    }
