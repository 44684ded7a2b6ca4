"""Lessons and exercises to read, from their Markdown. What looks like HTML in them stays text."""

import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from flask import Blueprint, abort, render_template, url_for
from markdown_it import MarkdownIt
from markdown_it.token import Token
from markupsafe import Markup

from exercises.grader.judging.catalogue import folders
from jobqueue.simulation import Scenario
from webui.jupyter.copies import NOTEBOOKS
from webui.jupyter.proxy import running_lesson

LinkResolver = Callable[[str], str | None]
"""Where a link of a text leads on the site; None where it leads nowhere, and only its words are shown."""

HIGHEST_HEADING = 2
"""The first one is the title of the page."""


@cache
def _reader() -> MarkdownIt:
    return MarkdownIt("commonmark", {"html": False}).enable("table")


def prose(text: str, resolve: LinkResolver) -> Markup:
    """Return a text as HTML, with no heading as high as the title of the page.

    Nothing in it is styled inline, which the pages forbid, and tables can be scrolled with the keyboard.
    """
    tokens = _reader().parse(text)
    for token in _all(tokens):
        _fit(token, resolve)
    return Markup(_reader().renderer.render(tokens, _reader().options, {}))  # noqa: S704 - html is off: all is escaped


def _all(tokens: list[Token]) -> Iterator[Token]:
    for token in tokens:
        yield token
        yield from _all(token.children or [])


def _fit(token: Token, resolve: LinkResolver) -> None:
    token.attrs.pop("style", None)
    if token.type in {"heading_open", "heading_close"}:
        token.tag = f"h{max(int(token.tag[1:]), HIGHEST_HEADING)}"
    elif token.type == "table_open":
        token.attrs |= {"tabindex": "0"}
    elif token.type == "link_open":
        found = resolve(str(token.attrs.get("href", "")))
        token.attrs = {} if found is None else {"href": found}


texts = Blueprint("texts", __name__)


@dataclass(frozen=True, slots=True)
class Cell:
    """One cell of a lesson."""

    text: str | Markup
    is_code: bool


@dataclass(frozen=True, slots=True)
class Further:
    """What a scenario leads to; empty where there is nothing yet."""

    lesson: str
    exercise: str


def further_of(scenario: Scenario) -> Further:
    """Return the lesson and the exercise of a scenario, by the names that their pages have."""
    lesson = scenario.lesson if scenario.lesson in _lessons() else ""
    return Further(lesson, scenario.exercise if scenario.exercise in _exercises() else "")


@cache
def _lessons() -> dict[str, Path]:
    return {path.stem: path for path in sorted(NOTEBOOKS.glob("*.ipynb"))}


@cache
def _exercises() -> dict[str, Path]:
    return {folder.name.partition("_")[0]: folder / "task.md" for folder in folders()}


@texts.get("/lessons/<name>")
def lesson(name: str) -> str:
    """Show a lesson, without running it."""
    path = _lessons().get(name)
    if path is None:
        abort(404, "There is no such lesson.")
    written = [
        ("".join(cell["source"]), cell["cell_type"] == "code")
        for cell in json.loads(path.read_text(encoding="utf-8"))["cells"]
    ]
    title, written[0] = _titled(written[0][0]), (_untitled(written[0][0]), written[0][1])
    cells = [
        Cell(text if is_code else prose(text, _resolve_link), is_code)
        for text, is_code in written
        if text.strip()
    ]
    return render_template(
        "reading.html", kind="lesson", name=name, title=title, cells=cells, running=running_lesson(name)
    )


@texts.get("/exercises/<name>")
def exercise(name: str) -> str:
    """Show the task of an exercise."""
    path = _exercises().get(name)
    if path is None:
        abort(404, "There is no such exercise.")
    text = path.read_text(encoding="utf-8")
    cells = [Cell(prose(_untitled(text), _resolve_link), is_code=False)]
    return render_template("reading.html", kind="exercise", name=name, title=_titled(text), cells=cells)


def _titled(text: str) -> str:
    """Return the words of a text's first line, which is its heading."""
    return text.partition("\n")[0].lstrip("# ").strip()


def _untitled(text: str) -> str:
    return text.partition("\n")[2]


def _resolve_link(address: str) -> str | None:
    """Return where a link leads: to a lesson or an exercise of the site, or to an address on the web."""
    name = address.rpartition("/")[2].removesuffix(".ipynb")
    if address.startswith(("https://", "http://")):
        return address
    if name in _lessons():
        return url_for("texts.lesson", name=name)
    return url_for("texts.exercise", name=name) if name in _exercises() else None
