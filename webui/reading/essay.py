"""A lesson's notebook as an essay: its text, the code that it's about, its pictures and its questions.

Imports, set-up and the calls that draw are left out, and so is each sentence that only Jupyter can follow.
An optional task becomes one folded line. If it has guesses, they can be played there.
"""

import ast
import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Any, NamedTuple

from flask import request
from markupsafe import Markup

from exercises.course.pace import Cell, with_tasks
from webui.course.questions import find_question
from webui.reading.outputs import BOARD, Outputs
from webui.reading.prose import LinkResolver, coloured, prose

_FOR_JUPYTER = re.compile(r' ?<span class="jupyter">.*?</span>', re.DOTALL)
_PLUMBING = re.compile(
    r"""
    \blesson\.|\bdisplay\(                # what asks and draws
    |^(from|import)\s
    |=\ (ManualClock|EventLog)\(\)\s*(\#.*)?$
    |^questions$|^interview\.             # what only a notebook can do
    |^shop\.(place_order|crash_test)\(|^sessions\.(table|source|begin)\(
    """,
    re.VERBOSE,
)
"""Matches the statements of a visible cell that a lesson's page leaves out."""


class Block(NamedTuple):
    """One part of the essay. `lesson.html` has a branch for each kind.

    The kind decides what `content` is:

    - "prose", "code", "html": markup. "text": plain text.
    - "task", "optional": a list of blocks.
    - "quiz", "reveal": a `Question`. "guess": a dict with one, and its picture.
    - "slider": a dict with its label and frames.

    `name` is the id of a text's cell, the title of a task, or the name of a slider's radio buttons.
    """

    kind: str
    content: Any
    name: str = ""


def blocks(cells: list[Cell], outputs: Outputs, resolve: LinkResolver) -> Iterator[Block]:
    """Yield the essay's parts, from the cells after the title and their outputs."""
    for task, group in groupby(with_tasks(cells), key=lambda pair: pair[0]):
        section = [cell for _, cell in group]
        if not task:
            yield from _parts(section, outputs, resolve)
        elif any("lesson.predict(" in "".join(cell["source"]) for cell in section):
            first, *rest = section
            first = {**first, "source": _without_heading("".join(first["source"]))}
            yield Block("optional", list(_parts([first, *rest], outputs, resolve)), task)
        else:
            yield Block("task", list(_task(section, resolve)), task)


def _parts(cells: Iterable[Cell], outputs: Outputs, resolve: LinkResolver) -> Iterator[Block]:
    """Yield the text, the code and the outputs of cells."""
    for cell in cells:
        source = "".join(cell["source"])
        if cell["cell_type"] == "markdown":
            yield Block("prose", prose(without_jupyter(source), resolve), cell["id"])
            continue

        shown = outputs.get(cell["id"], ())
        is_folded = bool(cell["metadata"])
        if not is_folded:
            is_whole = any(kind == "whole" for kind, _ in shown)  # as lesson 00's recorded cells are
            code = source if is_whole else shown_code(source)
            if code:
                yield Block("code", coloured(code))
        yield from _outputs(cell["id"], shown, resolve)


def _without_heading(text: str) -> str:
    return re.sub(r"\A#.*", "", text)


def without_jupyter(text: str) -> str:
    """Return a text without the sentences that are marked as being for Jupyter alone.

    >>> without_jupyter('A polls. <span class="jupyter">Run the next cell.</span>')
    'A polls.'
    """
    return _FOR_JUPYTER.sub("", text).strip()


def shown_code(source: str) -> str:
    r"""Return what a lesson's page shows of a visible code cell: all of it but the plumbing.

    >>> shown_code('clock = ManualClock()\nprint(queue.cancel(job))  # too late\nlesson.scene(log)')
    'print(queue.cancel(job))  # too late'
    """
    if source.startswith("%%"):  # a whole file
        first, _, file = source.partition("\n")
        return f"# {first.split()[-1]}\n{file}"

    source = source.replace("(lesson.TinyQueue)", "(TinyQueue)")
    lines, kept, start = source.splitlines(), [], 0
    for statement in ast.parse(source).body:
        # A statement takes the comments, decorators and blank lines above it along.
        with_lines_above = lines[start : statement.end_lineno]
        if not _PLUMBING.search("\n".join(lines[statement.lineno - 1 : statement.end_lineno])):
            kept += with_lines_above
        start += len(with_lines_above)
    return "\n".join(kept).strip()


def _task(cells: Iterable[Cell], resolve: LinkResolver) -> Iterator[Block]:
    """Yield a task's text without its heading, and the cells to edit."""
    for cell in cells:
        source = "".join(cell["source"])
        if cell["cell_type"] == "markdown":
            yield Block("prose", prose(without_jupyter(_without_heading(source)), resolve), cell["id"])
        elif not cell["metadata"] and (code := shown_code(source)):  # only a folded cell has metadata
            yield Block("code", coloured(code))


def _outputs(cell: str, outputs: Sequence[Any], resolve: LinkResolver) -> Iterator[Block]:
    """Yield a cell's outputs, whose kinds `lesson/runner.py` names."""
    picture = Markup()  # comes just before the guess that it belongs to
    for kind, content in outputs:
        if kind == "picture":
            picture = _for_the_page(content, resolve)
        elif kind == "html":
            yield Block(kind, _for_the_page(content, resolve))
        elif kind == "slider":
            frames = [(words, _for_the_page(html, resolve), first) for words, html, first in content["frames"]]
            yield Block(kind, content | {"frames": frames}, f"{cell} {content['label']}")
        elif kind == "guess":
            yield Block(kind, {"picture": picture, "question": find_question(content)})
        elif kind in {"quiz", "reveal"}:
            yield Block(kind, find_question(content))
        elif kind == "text":
            yield Block(kind, content)


def _for_the_page(html: str, resolve: LinkResolver) -> Markup:
    """Return a cell's HTML output with this board's URLs, and without the scripts that only a notebook runs."""
    html = html.replace(BOARD, str(Markup.escape(f"{request.script_root}/")))
    # A link to another lesson's notebook leads to that lesson's page.
    html = re.sub(r'href="(\w+\.ipynb)"', lambda link: f'href="{resolve(link[1])}"', html)
    html = re.sub(r"\bcell:(\d+)", r"line \1", html)  # a crash test's story names the lines that ran
    html = re.sub(r'<style onload="[^"]*">', "<style>", html)
    html = html.replace("<iframe ", '<iframe loading="lazy" ')
    # What scrolls has to take the focus, or a keyboard can't scroll it.
    html = re.sub(r'<(div|pre) style="([^"]*overflow-x:auto)', r'<\1 tabindex="0" style="\2', html)
    return Markup(html)  # noqa: S704 - made by the kit's own lessons, which escape their texts
