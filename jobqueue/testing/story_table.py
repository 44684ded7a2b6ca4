"""Formats one run for report.py, as a text or HTML table with a column for each worker.

In text, a crash after a charge looks like this:

    worker A                        worker B
    bank.charge(17)                                                 shop.py:7
    crashes before it reports
                                    takes J1, attempt 2
                                    bank.charge(17) <-- again       shop.py:7
"""

import re
import textwrap
from collections.abc import Container
from itertools import groupby

from jobqueue.testing.story import Line, Story
from jobqueue.wording import plural, truncate

_REPEAT_MARKER = "<-- again"
_CONTROL_CHARACTERS = re.compile(r"[\x00-\x09\x0b-\x1f\x7f-\x9f]")  # all but the newline

_MAX_COLUMN_WIDTH = 48
_COLUMN_GAP = 2
_MAX_CALL_LENGTH = 200

# A run with more than _MAX_LINES lines is shown as excerpts.
_MAX_LINES = 60
_MAX_HIGHLIGHTS = 6
_CONTEXT_LINES = 4

# Translucent, so that they fit both a light and a dark page.
_REPEAT_TINT = "#e5484d40"
_FAULT_TINT = "#f5a62340"


def story_text(story: Story, again: Container[Line] = ()) -> str:
    """Format a run as a text table, with a column for each worker.

    The lines in `again` are marked as repeats.
    """
    rows = _build_table_rows(story, again)
    workers = story.workers

    longest = max((len(text) for _, text in rows), default=0)
    text_width = min(longest, _MAX_COLUMN_WIDTH)
    column_width = text_width + _COLUMN_GAP
    table_width = column_width * len(workers)

    header = "".join(title.ljust(column_width) for title in _list_column_titles(story))
    output = [header]
    for line, text in rows:
        indent = " " * column_width * workers.index(line.worker)
        first, *rest = textwrap.wrap(text, text_width, subsequent_indent="    ", break_on_hyphens=False)
        output.append((indent + first).ljust(table_width) + line.where)
        output.extend(indent + continuation for continuation in rest)

    table = "\n".join(f"    {row}".rstrip() for row in output)
    return escape_control_characters(table)


def story_html(story: Story, repeated: Container[Line]) -> str:
    """Format a run as an HTML table, with a column for each worker."""
    # Imported here, so that a test in a terminal doesn't load the simulator.
    from jobqueue.display.columns import Step, worker_columns  # noqa: PLC0415
    from jobqueue.display.svg import tag  # noqa: PLC0415

    steps = []
    for line, text in _build_table_rows(story, repeated):
        if line in repeated:
            tint = _REPEAT_TINT
        elif line.fault:
            tint = _FAULT_TINT
        else:
            tint = "none"

        is_call = bool(line.name)
        font = "font-family:'Mono Kit',monospace" if is_call else "font-style:italic"
        description = tag("span", text, style=font)
        location = tag("small", line.where, style="opacity:.75;display:inline-block")
        steps.append(Step(line.worker, f"{description} {location}", tint))
    return worker_columns(story.workers, steps, _list_column_titles(story))


def _list_column_titles(story: Story) -> list[str]:
    return [story.titles.get(worker, f"worker {worker}") for worker in story.workers]


def _build_table_rows(story: Story, repeated: Container[Line]) -> list[tuple[Line, str]]:
    """Return a (line, text) pair for each row of a run's table.

    Each stretch of hidden lines becomes one placeholder row.
    """
    visible = _choose_visible_indexes(story.lines, repeated)
    rows: list[tuple[Line, str]] = []
    for is_visible, indexes in groupby(range(len(story.lines)), key=lambda index: index in visible):
        lines = [story.lines[index] for index in indexes]
        if is_visible:
            rows.extend((line, _format_line(line, repeated)) for line in lines)
        else:
            placeholder = Line("", worker=lines[0].worker)
            rows.append((placeholder, f"... {plural(len(lines), 'line')} ..."))
    return rows


def _choose_visible_indexes(lines: list[Line], repeated: Container[Line]) -> set[int]:
    """Return the indexes of the run's lines that the table shows.

    A long run shows only the lines near its start, its end, a fault or a repeated effect.
    """
    if len(lines) <= _MAX_LINES:
        return set(range(len(lines)))

    highlights = [index for index, line in enumerate(lines) if line.fault or line in repeated]
    visible: set[int] = set()
    for index in [0, *highlights[:_MAX_HIGHLIGHTS], len(lines) - 1]:
        visible.update(range(index - _CONTEXT_LINES, index + _CONTEXT_LINES + 1))
    return visible


def _format_line(line: Line, repeated: Container[Line]) -> str:
    parts = [truncate(text, _MAX_CALL_LENGTH, "...") for text in (line.words, line.outcome) if text]
    if line.error_class:
        parts.append(f"({line.error_class})")
    if line in repeated:
        parts.append(_REPEAT_MARKER)
    return " ".join(parts)


def escape_control_characters(text: str) -> str:
    """Replace control characters with Python escapes, so that a job's data can't control the terminal."""
    return _CONTROL_CHARACTERS.sub(lambda match: repr(match[0]).strip("'"), text)
