"""Prepares the queue's source files for display on the board, with highlighting and line numbers."""

import ast
from functools import cache
from pathlib import Path

from markupsafe import Markup

import jobqueue
from webui.reading.prose import coloured

_SIMULATION = ("", "animation/", "drawing/", "flawed/", "guarantees/", "load/", "saved_runs/")
_FOLDERS = ("", "scheduling/", *(f"simulation/{folder}" for folder in _SIMULATION))


@cache
def source_files() -> dict[str, Path]:
    """Return the files that can be shown, by their names below `jobqueue/`."""
    top = Path(jobqueue.__file__).parent
    files = {}
    for folder in _FOLDERS:
        for path in sorted((top / folder).glob("*.py")):
            files[f"{folder}{path.name}"] = path
    return files


@cache
def blocks_of(name: str) -> list[list[tuple[int, Markup]]]:
    """Return a file's numbered lines in blocks. Each function is a block, and so is each other line."""
    text = source_files()[name].read_text(encoding="utf-8")
    # Each function's last line, by its first line, which can be a decorator's.
    function_ends: dict[int, int] = {}
    for node in ast.walk(ast.parse(text)):
        if isinstance(node, ast.FunctionDef):
            first = node.decorator_list[0] if node.decorator_list else node
            function_ends[first.lineno] = node.end_lineno or 0

    blocks: list[list[tuple[int, Markup]]] = []
    block_end = 0
    for number, line in enumerate(coloured(text).split("\n"), start=1):
        if number > block_end:
            blocks.append([])
            block_end = function_ends.get(number, number)
        blocks[-1].append((number, line))
    return blocks
