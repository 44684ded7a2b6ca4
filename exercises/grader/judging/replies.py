"""Interprets the replies of an answer's process to find the source line and the kind of error.

process/loaded_answer.py writes a reply as a dict. Its `kind` says which other keys it has:

    "value"    `value`, packed as wire.py describes
    "raised"   `error`, `message`, and `ancestors`: the names of the error's class and its base classes
    "missing"  `name`, which the answer lacks, and `present`, the names that it has

Any reply can have a `line`, and `peeked` if the answer has tried to get at the solution. It has
`clock_moved_at`, a line too, if the answer has moved the check's clock; and `ran` after a "watch".
"""

import re
from collections.abc import Sequence
from functools import lru_cache
from typing import Any

from exercises.grader.judging.endings import Hole, Stop, Stub
from exercises.grader.judging.records import How, SourceLine
from exercises.grader.judging.shown_lines import choose_line_to_show, get_statement_text
from exercises.grader.process.answer_process import TOO_MUCH_MEMORY
from exercises.grader.wire import NEVER_RELEASED

Reply = dict[str, Any]

MAX_PRESENT_NAMES = 6
MISSING_NAME = "There is no {name} in the file yet."
# Errors that no answer raises on purpose, so they count as a crash. An error like KeyError can be meant as a
# rejection, so it counts as a crash only in a call that should have worked.
CRASH_ERRORS = {"AttributeError", "ImportError", "NameError", "RecursionError", "TypeError"}
SLIPS_WHERE_ALL_IS_WELL = CRASH_ERRORS | {"ArithmeticError", "LookupError"}
# In the message of `WaitsForEver`, which races/patched_locks.py raises in place of a hang.
LOCK_NEVER_RELEASED = re.compile(rf"taken in line (\d{{1,7}}) {NEVER_RELEASED}")


def find_check_ending_error(reply: Reply, line: SourceLine | None) -> Hole | Stop | None:
    """Return the exception that must end the check after this reply, or None for a value or an ordinary error.

    That is a `Hole` for missing or forbidden code, and a `Stop` if the answer ran out of memory or tried to
    exit.
    """
    if reply.get("peeked"):
        return Hole(
            "Your code opens the exercise's own files or uses jobkit's queue, which isn't allowed. Write "
            "your own code.",
            line,
        )
    if reply["kind"] == "missing":
        present = reply["present"][:MAX_PRESENT_NAMES]
        instead = f" The grader found these names: {', '.join(present)}." if present else ""
        return Hole(MISSING_NAME.format(name=reply["name"]) + instead)
    ancestors = reply.get("ancestors", [])
    if "NotImplementedError" in ancestors:
        return Stub(
            f"Not implemented yet: {reply['message'] or 'a part that raises NotImplementedError'}", line
        )
    if "MemoryError" in ancestors:
        return Stop(TOO_MUCH_MEMORY, line, How.OUT_OF_MEMORY)
    if "SystemExit" in ancestors:
        return Stop("Your code tried to exit Python, for example by calling sys.exit.", line)
    return None


def parse_missing_name(reason: str) -> str:
    """Extract the name from a "There is no ... in the file yet" message, or return "" for any other message.

    >>> problem = find_check_ending_error({"kind": "missing", "name": "JobQueue.renew", "present": []}, None)
    >>> parse_missing_name(problem.reason)
    'JobQueue.renew'
    """
    match = re.match(MISSING_NAME.format(name=r"([\w.]+)"), reason)
    return match[1] if match else ""


def parse_lock_line_number(message: str) -> int | None:
    """Return the number of the line that took the lock, from a `WaitsForEver` error's message, or None.

    >>> parse_lock_line_number("a lock that was taken in line 12 was never released")
    12
    """
    match = LOCK_NEVER_RELEASED.search(message)
    return int(match[1]) if match else None


def source_line(place: Sequence[Any] | None, lines: Sequence[str]) -> SourceLine | None:
    """Return the learner's source line that a reply's `line` field points to, or None if there is no such line.

    `place` has the line's number, its function's name, and perhaps earlier lines; see process/answer_lines.py.

    >>> source_line([2, "poll"], ["def poll():", "    return None"])
    SourceLine(number=2, function='poll', text='return None')
    """
    if not place:
        return None
    number, function, *earlier_lines = place
    if not 1 <= number <= len(lines):
        return None
    return _build_source_line(tuple(lines), number, function, tuple(earlier_lines))


@lru_cache(maxsize=1_000)  # most calls return from the same few lines
def _build_source_line(
    lines: tuple[str, ...], number: int, function: str, earlier_lines: tuple[int, ...]
) -> SourceLine:
    number = choose_line_to_show(lines, number, earlier_lines, function)
    text = get_statement_text(lines, number)
    return SourceLine(number, function, text, is_joined=text != lines[number - 1].strip())
