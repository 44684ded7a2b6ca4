"""Prepares the queue's source files for display on the board, with highlighting and line numbers."""

import ast
from functools import cache
from pathlib import Path
from typing import NamedTuple

from markupsafe import Markup

import jobqueue
from exercises.syntax import parse
from webui.reading.prose import highlight_python

# The folders below `jobqueue/` whose files are shown; "" is a folder's own top level.
_SIMULATION = ("", "flawed/", "guarantees/", "load/")
_FOLDERS = (
    "",
    "calls/",
    "scheduling/",
    "worker/",
    "client/",
    "display/",
    "display/charts/",
    "display/timelines/",
    *(f"simulation/{folder}" for folder in _SIMULATION),
)


class SourceLine(NamedTuple):
    """A highlighted line of source code."""

    number: int
    html: Markup


@cache
def source_files() -> dict[str, Path]:
    """Return the source files that the board can display, by their path relative to `jobqueue/`."""
    top = Path(jobqueue.__file__).parent
    files = {}
    for folder in _FOLDERS:
        for path in sorted((top / folder).glob("*.py")):
            files[f"{folder}{path.name}"] = path
    return files


@cache
def split_into_blocks(name: str) -> list[list[SourceLine]]:
    """Return a source file's highlighted lines, grouped into blocks.

    Each function is one block. Each line outside a function is a block of its own.
    """
    text = source_files()[name].read_text(encoding="utf-8")
    function_ends = _map_function_end_lines(text)
    blocks: list[list[SourceLine]] = []
    block_end = 0
    for number, html in enumerate(highlight_python(text).split("\n"), start=1):
        if number > block_end:
            blocks.append([])
            block_end = function_ends.get(number, number)
        blocks[-1].append(SourceLine(number, html))
    return blocks


def _map_function_end_lines(source: str) -> dict[int, int]:
    """Return a dict from each function's first line number to its last line number.

    The first line is that of the first decorator, if there is one.
    """
    ends = {}
    for node in ast.walk(parse(source)):
        if isinstance(node, ast.FunctionDef):
            first = node.decorator_list[0] if node.decorator_list else node
            ends[first.lineno] = node.end_lineno or 0
    return ends
