"""Splits Markdown into sections of plain text, for the search index and for a page's table of contents."""

import re
from collections.abc import Iterator, Sequence
from functools import lru_cache
from itertools import pairwise
from typing import NamedTuple

from markdown_it.token import Token

from webui.reading.prose import add_heading_ids, get_markdown_parser

_CELL_SEPARATOR = " · "
_TEXT_AFTER = {
    "paragraph_close": "\n",
    "tr_close": "\n",
    "td_close": _CELL_SEPARATOR,
    "th_close": _CELL_SEPARATOR,
}
"""What these tokens add to the plain text, in which a paragraph or a table's row is one line."""

_NEGATION = re.compile(r"\bnot\b|n't", re.IGNORECASE)


class Section(NamedTuple):
    """A heading, and the plain text up to the next heading.

    The text before the first heading has level 0. Listings are in `code`, and not in `text`.
    """

    level: int
    anchor: str
    heading: str
    text: str
    code: str


@lru_cache(maxsize=1024)  # the search index reads hundreds of texts in turn, one for each cell of a lesson
def sections(text: str) -> tuple[Section, ...]:
    r"""Split Markdown into sections at its headings, each with the anchor that `render_markdown` gives it.

    >>> sections("Read on.\n\n## The `poll`\n\nIt **leases** a job.")[1]
    Section(level=2, anchor='the-poll', heading='The poll', text='It leases a job.', code='')

    A table cell repeats its column's title if that is negative, since a search result shows the row alone.

    >>> sections("| Promised | Not promised |\n|-|-|\n| at least once | exactly once |")[0].text.split("\n")[1]
    'at least once · Not promised: exactly once'
    """
    # The tokens are a flat list: an opening tag, an "inline" token with the text, a closing tag, and so on.
    tokens = get_markdown_parser().parse(text)
    add_heading_ids(tokens)
    boundaries = [index for index, token in enumerate(tokens) if token.type == "heading_open"] + [len(tokens)]

    start_of_page = tokens[: boundaries[0]]
    result = [Section(0, "", "", _join_plain_text(start_of_page), _join_listings(start_of_page))]
    for start, end in pairwise(boundaries):
        opening, heading, *body = tokens[start:end]
        level = int(opening.tag.removeprefix("h"))
        anchor = str(opening.attrs["id"])
        title = _extract_inline_text(heading)
        result.append(Section(level, anchor, title, _join_plain_text(body), _join_listings(body)))
    return tuple(result)


def _join_listings(tokens: Sequence[Token]) -> str:
    return "".join(token.content for token in tokens if token.tag == "code" and token.info != "mermaid")


def _join_plain_text(tokens: Sequence[Token]) -> str:
    text = "".join(_extract_token_texts(tokens))
    return text.replace(f"{_CELL_SEPARATOR}\n", "\n").strip()  # a row's last cell needs no separator


def _extract_token_texts(tokens: Sequence[Token]) -> Iterator[str]:
    """Yield the plain text of each token. A listing has none."""
    column_titles: list[str] = []  # of the current table
    column = 0
    previous_type = ""
    for token in tokens:
        text = _extract_inline_text(token)
        if token.type == "table_open":
            column_titles = []
        elif token.type == "tr_open":
            column = 0
        elif previous_type == "th_open":
            column_titles.append(text)
        elif previous_type == "td_open":
            if _NEGATION.search(column_titles[column]):
                text = f"{column_titles[column]}: {text}"
            column += 1

        yield text + _TEXT_AFTER.get(token.type, "")
        previous_type = token.type


def _extract_inline_text(token: Token) -> str:
    """Return an inline token's text on one line and without markup, or "" for any other token."""
    return "".join(" " if child.type == "softbreak" else child.content for child in token.children or [])
