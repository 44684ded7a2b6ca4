"""Turns a notebook cell's text into plain Python, by removing IPython's magics and shell commands.

Lines keep their numbers, so that a report points to the right line of the cell.
"""

import importlib
import re

from exercises.classroom.answer_code.cells import BadNotebookError
from exercises.syntax import UNREADABLE, parse
from jobqueue.installation import pip_install

TRANSFORMED_MAGIC = re.compile(r"(?m)get_ipython\(\)\.(run_line_magic|run_cell_magic|getoutput|system)\(.*\)$")
"""The call that IPython turns a magic or a shell command into."""
EXPORTED_NOTEBOOK_REASON = (
    "it's a notebook that was exported as a script, so hand in the notebook itself (.ipynb)"
)
MAGIC_LINE = re.compile(r"(?m)^[ \t]*(\w+ *= *)?[%!]\w")  # like `%pip install x` or `files = !ls`
CELL_MAGICS = re.compile(r"\A(?:\s*%%.*)*(?:\s*\n)?")  # at the top of a cell, with the blank lines around them
# The `%time` in `result = %time run()`. Only the magic is removed, since Python follows it.
TIMED = re.compile(r"^([ \t]*(?:[\w, ]+= *)?)%time +(?:--[\w-]+ +)?", re.MULTILINE)


def convert_cell_to_python(cell: str) -> str:
    r"""Return a cell's text without its magics and shell commands, keeping the line numbers.

    >>> convert_cell_to_python("%%exercise newest_wins\nx = 1\n")
    '\nx = 1\n'

    Raises:
        BadNotebookError: The cell has line magics, and IPython isn't installed.
    """
    code = CELL_MAGICS.sub("", cell)
    blank_lines = "\n" * (cell.count("\n") - code.count("\n"))
    if not _is_python(code):
        code = _strip_line_magics(code)
    return blank_lines + code


def strip_magics(script: str) -> str:
    r"""Return the text of a .py file without the magics that were pasted into it with a notebook's cells.

    >>> strip_magics("import heapq\n%%exercise newest_wins\nx = 1\n")
    'import heapq\n\nx = 1\n'

    Raises:
        BadNotebookError: It has line magics, and IPython isn't installed.
    """
    if _is_python(script):
        return script
    script = re.sub(r"(?m)^[ \t]*%%\w.*$", "", script)  # here a cell magic can be on any line
    return convert_cell_to_python(script) if MAGIC_LINE.search(script) else script


def is_exported_notebook(script: str) -> bool:
    """Return whether a script was exported from a notebook that has an `%%exercise` cell.

    Jupyter exports such a cell with its code inside a string.
    """
    return bool(re.search(r"""(?m)^get_ipython\(\)\.run_cell_magic\(['"]exercise['"]""", script))


def _strip_line_magics(code: str) -> str:
    """Replace each line magic and shell command with `None`.

    Code that IPython can't read is returned unchanged.
    """
    try:
        transformer = importlib.import_module("IPython.core.inputtransformer2").TransformerManager()
        transformed = transformer.transform_cell(TIMED.sub(r"\1", code))
    except ImportError:
        if MAGIC_LINE.search(code):
            raise BadNotebookError(
                "The notebook uses magics, which jobkit can only read if IPython is installed: "
                f"{pip_install()} ipython"
            ) from None
        return code
    except (SyntaxError, ValueError):
        return code

    python = TRANSFORMED_MAGIC.sub("None", transformed)
    # Python allows no statement above an import from __future__, so a `None` there is dropped.
    return re.sub(r"(?m)^None$(?=[\s\S]*^from __future__)", "", python)


def _is_python(text: str) -> bool:
    try:
        parse(text)
    except UNREADABLE:
        return False
    return True
