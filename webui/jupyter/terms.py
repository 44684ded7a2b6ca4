"""Marks the first use of each glossary term in a lesson, so that the notebooks themselves stay plain.

On a lesson's page the mark is a link to the glossary. A learner's copy gets a tooltip with the meaning instead:
a copy is never rewritten, so a link in it would break when the board gets another port or isn't running.
"""

import re
from collections.abc import Callable
from html import escape

from exercises.course.pace import Cell, with_tasks
from jobqueue.simulation.glossary import TERMS

Mark = Callable[[str, str], str]
"""Takes a term and its spelling in the lesson, and returns the Markdown to put in that place."""

_SPELLINGS = {
    "acknowledge": "acknowledg(?:es?|ed|ing|ements?)",
    "poison job": "poison (?:job|message)s?",
    "priority": "priorit(?:y|ies)",
    "starvation": "starv(?:ation|es?|ed|ing)",
    "token": "tokens?(?! bucket)",
}
"""Patterns for the terms that need more than the endings -s, -d, -ed and -ing."""

_ONLY_IN_ITS_LESSON = {"release"}
"""Terms that other lessons use with another meaning: lesson 06 releases a lock."""

_SKIPPED = (
    r"```.*?```|`[^`]*`|^(?: {4}|#)[^\n]*"  # code and headings
    r"|\[[^\]]*\]\([^)]*\)"  # links
    r'|<details>.*?</details>|<span class="jupyter">.*?</span>|</?\w[^>]*>'  # what a reader may never see; tags
)
_TOOLTIP = re.compile(r'<abbr title="[^"]*">(.*?)</abbr>', re.DOTALL)


def with_terms_marked(cells: list[Cell], lesson: str, mark: Mark) -> list[Cell]:
    """Return a lesson's cells with the first use of each term marked. `lesson` is its number, such as "02b".

    Terms that no lesson teaches, such as "run" and "check", are everyday words too, and stay unmarked. A use in
    an optional task counts only if the main text has none.
    """
    terms = [
        name
        for name, term in TERMS.items()
        if term.lesson and (name not in _ONLY_IN_ITS_LESSON or term.lesson == lesson)
    ]
    spellings = (_SPELLINGS.get(name, f"{name}(?:s|d|ed|ing)?").replace(" ", r"\s") for name in terms)
    groups = "|".join(f"({spelling})" for spelling in spellings)
    pattern = re.compile(rf"{_SKIPPED}|(?<![\w-])(?i:{groups})(?![\w-])", re.DOTALL | re.MULTILINE)
    seen: set[str] = set()

    def mark_if_first(found: re.Match[str]) -> str:
        # Each term has a group of its own, in the order of `terms`. Skipped text matches without a group.
        if found.lastindex is None:
            return found[0]
        term = terms[found.lastindex - 1]
        if term in seen:
            return found[0]
        seen.add(term)
        return mark(term, found[0])

    tasks = [task for task, _ in with_tasks(cells)]
    main_text = [index for index, task in enumerate(tasks) if not task]
    optional = [index for index, task in enumerate(tasks) if task]
    marked = list(cells)
    for index in main_text + optional:
        if cells[index]["cell_type"] == "markdown":
            text = pattern.sub(mark_if_first, "".join(cells[index]["source"]))
            marked[index] = {**cells[index], "source": text.splitlines(keepends=True)}
    return marked


def as_link(term: str, spelling: str) -> str:
    """Return a Markdown link to the term's entry in the glossary, with its meaning as the link's title."""
    return f'[{spelling}](../docs/glossary.md#{term.replace(" ", "-")} "{_meaning(term)}")'


def as_tooltip(term: str, spelling: str) -> str:
    """Return HTML that shows the term's meaning when the pointer rests on it."""
    return f'<abbr title="{_meaning(term)}">{spelling}</abbr>'


def without_tooltips(text: str) -> str:
    """Return a cell's text as it was before `as_tooltip` marked its terms."""
    return _TOOLTIP.sub(r"\1", text)


def _meaning(term: str) -> str:
    return escape(TERMS[term].meaning.replace("`", ""), quote=False).replace('"', "&quot;")
