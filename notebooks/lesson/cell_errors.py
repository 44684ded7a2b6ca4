"""Explains in a sentence why a cell failed, if it ran twice, out of order, or in a new kernel.

All other errors keep their traceback. `import lesson` turns this on, and so does `startup.py` before any
cell has run. That's why this module imports the kit only when it has something to show.
"""

import json
import re
import traceback
from collections.abc import Sequence
from difflib import get_close_matches
from functools import cache
from pathlib import Path
from symtable import symtable
from types import TracebackType
from typing import Any

_LESSONS = Path(__file__).parents[1]
_CLOCK = re.compile(r"the clock is at (\d+) and can't go back to (\d+)")
_OF_THE_MACHINE = (ImportError, OSError, MemoryError)
"""Errors caused by the machine, not by the order of cells. A plain `RuntimeError` counts as one too."""


class LessonError(RuntimeError):
    """An error that a notebook shows as a message and a `listing`, such as a log, without a traceback."""

    def __init__(self, message: str, listing: Sequence[str] = ()) -> None:
        super().__init__("\n".join([message, *listing]))
        self.message = message
        self.listing = "\n".join(listing)


def explain_errors(shell: Any) -> None:
    """Install the IPython handler that explains errors from cells run out of order. None does nothing."""
    if shell is not None:
        shell.set_custom_exc((Exception,), _show)


def reason(error: BaseException, ran: Sequence[str]) -> str | None:
    """Return a sentence on why a cell failed; None if the order of the cells isn't the cause.

    Args:
        error: what the cell raised.
        ran: the sources of the cells that this kernel has run. The last one failed.
    """
    *before, source = (one.strip() for one in ran)
    if clock := _CLOCK.search(str(error)):
        now, wanted = (f"{int(millis) / 1000} s" for millis in clock.groups())
        return (
            f"This cell belongs at {wanted}, but the clock is already at {now}: a cell ran twice or too early."
        )
    cells = max(_lessons(), key=lambda cells: _fit(cells, source, before), default=[])
    if isinstance(error, NameError):
        # A learner may have edited the cell, so the most similar one stands for it.
        similar = get_close_matches(source, cells, n=1)
        above = cells[: cells.index(similar[0])] if similar else []
        if error.name == "lesson" or any(error.name in _names(cell) for cell in above):
            return f"This cell needs `{error.name}` from a cell above, which hasn't run since Python started."
        return None
    if source not in cells or isinstance(error, _OF_THE_MACHINE) or type(error) is RuntimeError:
        return None
    return _disorder(cells, source, before)


def _disorder(cells: Sequence[str], source: str, before: Sequence[str]) -> str | None:
    """Return a sentence on which cell ran twice or out of order since the lesson's first cell; else None."""
    begun = max((place for place, cell in enumerate(before) if cell == cells[0]), default=0)
    since = before[begun:]
    if source in since:
        return "This cell has run before, and the lesson has moved on since."
    places = [cells.index(cell) for cell in (*since, source) if cell in cells]
    is_whole = all(get_close_matches(cell, since, n=1) for cell in cells[: places[-1]])
    if is_whole and places == sorted(set(places)):
        return None
    return "This cell builds on the cells above, but one of them ran twice or out of order."


def _fit(cells: Sequence[str], source: str, before: Sequence[str]) -> tuple[int, int]:
    """Score how likely the kernel is running this lesson: matching cells, then matching lines of `source`."""
    lines = set(source.splitlines())
    return len({*cells} & {*before, source}), max(
        (len(lines & {*cell.splitlines()}) for cell in cells), default=0
    )


@cache
def _lessons() -> list[list[str]]:
    """Return the code cells of each of the kit's lessons."""
    notebooks = (json.loads(path.read_text(encoding="utf-8")) for path in sorted(_LESSONS.glob("*.ipynb")))
    return [
        ["".join(cell["source"]).strip() for cell in notebook["cells"] if cell["cell_type"] == "code"]
        for notebook in notebooks
    ]


def _names(source: str) -> set[str]:
    """Return the names that a cell assigns or imports at its top level."""
    try:
        table = symtable(source, "cell", "exec")
    except SyntaxError:  # a cell with a magic
        return set()
    return {one.get_name() for one in table.get_symbols() if one.is_assigned() or one.is_imported()}


def _show(
    shell: Any, kind: type, error: BaseException, trace: TracebackType, tb_offset: int | None = None
) -> None:
    is_own = isinstance(error, LessonError)
    why = None if is_own else reason(error, shell.history_manager.input_hist_raw[1:] or [""])
    if why is None and not is_own:
        shell.showtraceback((kind, error, trace), tb_offset=tb_offset)
        return
    from IPython.display import display  # noqa: PLC0415 - only a notebook calls this

    from jobqueue.simulation.drawing.svg import tag  # noqa: PLC0415 - see above
    from lesson.display import GO_ON, PRE, Shown, card, rich  # noqa: PLC0415 - see above

    if isinstance(error, LessonError):
        words, text, more = error.message, str(error), tag("pre", error.listing, style=PRE)
    else:
        words = f"{why} To go on, {GO_ON}."
        said = tag("pre", "".join(traceback.format_exception(kind, error, trace.tb_next)))
        text, more = words.replace("*", ""), tag("details", raw=tag("summary", "Python's error") + said)
    display(Shown(card([tag("div", raw=rich(words)), more], right=False), text))
