"""Marks the first use of each glossary term in a lesson, so that the notebooks themselves stay plain.

On a lesson's page the mark is a link to the glossary. A learner's copy gets a tooltip with the meaning instead:
a copy is never rewritten, so a link in it would break when the board gets another port or isn't running.
"""

import re
from collections.abc import Callable
from html import escape

from exercises.course.glossary import TERMS
from exercises.course.pace import Cell, pair_cells_with_tasks

TermFormatter = Callable[[str, str], str]
"""Takes a term and its spelling in the lesson, and returns the Markdown to put in that place."""

_SPELLINGS = {
    "acknowledge": "acknowledg(?:es?|ed|ing|ements?)",
    "delivery": "deliver(?:y|ies)",
    "job": "jobs?(?! interview)",
    "poison job": "poison (?:job|message)s?",
    "priority": "priorit(?:y|ies)",
    "starvation": "starv(?:ation|es?|ed|ing)",
    "token": "tokens?(?! bucket)",
}
"""Patterns for the terms that need more than the endings -s, -d, -ed and -ing. Their groups mustn't capture."""

_ONLY_IN_ITS_LESSON = {"release"}
"""Terms that other lessons use with another meaning: the lesson “Exactly one worker” releases a lock."""

JUPYTER_ONLY = r'<span class="jupyter(?: by-hand)?">.*?</span>'
"""Matches a sentence that only a notebook shows. `by-hand` also hides it where helpers run by themselves."""

_SKIPPED = (
    r"```.*?```",  # a block of code
    r"`[^`]*`",  # code in a line
    r"^(?: {4}|#)[^\n]*",  # indented code, or a heading
    r"\[[^\]]*\]\([^)]*\)",  # a link
    r"<details>.*?</details>",  # folded text, which a reader may never open
    JUPYTER_ONLY,  # text that the lesson's page hides
    r"</?\w[^>]*>",  # any other HTML tag
)
"""Patterns for the Markdown in which no term is marked."""

_TOOLTIP = re.compile(r'<abbr title="[^"]*">(.*?)</abbr>', re.DOTALL)


def mark_glossary_terms(cells: list[Cell], lesson: str, mark: TermFormatter) -> list[Cell]:
    """Return a lesson's cells with `mark` applied to the first use of each glossary term.

    `lesson` is the lesson's name, such as "heartbeats".

    Terms that no lesson teaches, such as "run" and "check", are everyday words too, and stay unmarked. A use in
    an optional task counts only if the main text has none.
    """
    terms = [
        name
        for name, term in TERMS.items()
        if term.lesson and (name not in _ONLY_IN_ITS_LESSON or term.lesson == lesson)
    ]
    marker = _FirstUseMarker(terms, mark)

    task_of_cell = [
        task for task, _cell in pair_cells_with_tasks(cells)
    ]  # each cell's optional task, if it's in one
    main_text = [index for index, task in enumerate(task_of_cell) if not task]
    optional = [index for index, task in enumerate(task_of_cell) if task]
    marked = list(cells)
    for index in main_text + optional:
        cell = cells[index]
        if cell["cell_type"] == "markdown":
            text = marker.mark_terms("".join(cell["source"]))
            marked[index] = {**cell, "source": text.splitlines(keepends=True)}
    return marked


class _FirstUseMarker:
    """Marks up the first occurrence of each glossary term in a series of texts."""

    def __init__(self, terms: list[str], mark: TermFormatter) -> None:
        self._terms = terms
        self._mark = mark
        self._marked: set[str] = set()
        # Skipped text comes first in the pattern, so that it swallows the terms inside it. It has no group, and
        # `terms[0]` has group 1, and so on. A term must be a whole word: the one in "re-lease" doesn't count.
        any_term = "|".join(f"({_build_term_pattern(term)})" for term in terms)
        whole_word = rf"(?<![\w-])(?i:{any_term})(?![\w-])"
        self._pattern = re.compile("|".join([*_SKIPPED, whole_word]), re.DOTALL | re.MULTILINE)

    def mark_terms(self, text: str) -> str:
        return self._pattern.sub(self._mark_if_first_use, text)

    def _mark_if_first_use(self, match: re.Match[str]) -> str:
        text = match[0]
        if match.lastindex is None:  # skipped text
            return text
        term = self._terms[match.lastindex - 1]
        if term in self._marked:
            return text
        self._marked.add(term)
        return self._mark(term, text)


def _build_term_pattern(term: str) -> str:
    """Return a regular expression that matches a term's spellings.

    A space in the term also matches a line break.
    """
    return _SPELLINGS.get(term, f"{term}(?:s|d|ed|ing)?").replace(" ", r"\s")


def format_glossary_link(term: str, spelling: str) -> str:
    """Return a Markdown link to the term's entry in the glossary, with its meaning as the link's title."""
    return f'[{spelling}](../docs/glossary.md#{term.replace(" ", "-")} "{_escape_definition(term)}")'


def render_tooltip(term: str, spelling: str) -> str:
    """Return HTML that shows the term's meaning when the pointer rests on it."""
    return f'<abbr title="{_escape_definition(term)}">{spelling}</abbr>'


def strip_tooltips(text: str) -> str:
    """Return a cell's text without the glossary tooltips that `render_tooltip` added."""
    return _TOOLTIP.sub(r"\1", text)


def _escape_definition(term: str) -> str:
    """Return a term's glossary definition, escaped for use between double quotes."""
    return escape(TERMS[term].meaning.replace("`", ""), quote=False).replace('"', "&quot;")
