"""Builds the manual's search index from its pages, the lessons, the stories and the exercises.

The search itself runs in the browser, in `static/js/manual.js`, so a site of plain files has it too.
"""

import json
import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import TypedDict

from flask import url_for

from exercises.course import IDEAS, Idea
from exercises.grader import shorten_exercise_id
from exercises.grader.judging.catalogue import folders, get_exercise_id
from exercises.stories import SCENARIOS
from webui.jupyter.copies import NOTEBOOKS
from webui.reading.contents import Entry
from webui.reading.notebook_cleanup import strip_jupyter_only_text
from webui.reading.prose import split_title
from webui.reading.sections import sections

_TAG = re.compile(r"</?(?:details|summary|small|sup)>")
"""Matches the HTML tags that lessons use in their Markdown."""


class Passage(TypedDict):
    """A piece of text that the search can find.

    `heading` is empty for the start of a page. The search finds words in `code` too, but quotes only `text`.
    """

    page: str
    heading: str
    text: str
    code: str
    href: str


def list_search_passages(manual: Iterable[tuple[Entry, str]]) -> Iterator[Passage]:
    """Yield every passage for the search index.

    `manual` has each of the manual's pages with its Markdown, without the title.
    """
    for entry, markdown in manual:
        yield from _list_manual_passages(entry, markdown)
    for idea in IDEAS.values():
        yield from _list_lesson_passages(idea)
    for name, story in SCENARIOS.items():
        href = url_for("pages.scenario", name=name)
        yield Passage(
            page=f"Story: {story.title}", heading="", text=f"{story.story} {story.question}", code="", href=href
        )
    for folder in folders():
        yield from _list_exercise_passages(folder)


def _list_manual_passages(entry: Entry, markdown: str) -> Iterator[Passage]:
    for section in sections(markdown):
        href = url_for("manual.page", name=entry.name, _anchor=section.anchor or None)
        text = section.text or entry.about
        yield Passage(page=entry.title, heading=section.heading, text=text, code=section.code, href=href)


def _list_exercise_passages(folder: Path) -> Iterator[Passage]:
    name = shorten_exercise_id(get_exercise_id(folder))
    title, task = split_title((folder / "task.md").read_text(encoding="utf-8-sig"))
    for section in sections(task):
        href = url_for("texts.exercise", name=name, _anchor=section.anchor or None)
        yield Passage(
            page=f"Exercise: {title}", heading=section.heading, text=section.text, code=section.code, href=href
        )


def _list_lesson_passages(idea: Idea) -> Iterator[Passage]:
    """Yield the searchable passages of a lesson's Markdown cells, including collapsed parts.

    Each passage links to its place on the lesson's page.
    """
    notebook = json.loads((NOTEBOOKS / f"{idea.notebook}.ipynb").read_text(encoding="utf-8"))
    page = f"Lesson: {idea.title}"
    heading = ""
    for cell in notebook["cells"]:
        if cell["cell_type"] != "markdown":
            continue
        text = _TAG.sub("", strip_jupyter_only_text("".join(cell["source"])))
        if cell is notebook["cells"][0]:
            _, below_title = split_title(text)
            _facts, _, text = below_title.strip().partition(
                "\n\n"
            )  # the facts would match other lessons' names
            href = url_for("texts.lesson", name=idea.lesson)
        else:
            href = url_for("texts.lesson", name=idea.lesson, _anchor=f"at-{cell['id']}")
        for section in sections(text):
            heading = section.heading or heading  # a cell without a heading goes on with the one above it
            if section.text or section.code:
                yield Passage(page=page, heading=heading, text=section.text, code=section.code, href=href)
