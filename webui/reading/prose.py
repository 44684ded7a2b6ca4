"""Markdown and code as HTML. What looks like HTML in them stays text, and nothing is styled inline."""

import re
import textwrap
from collections import Counter, deque
from collections.abc import Callable, Iterator
from functools import cache, lru_cache
from itertools import pairwise
from typing import NamedTuple

from markdown_it import MarkdownIt
from markdown_it.token import Token
from markupsafe import Markup
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import PythonLexer

LinkResolver = Callable[[str], str | None]
"""Maps a Markdown link's target to a URL on the site, or to None to show only the link's text."""

HIGHEST_HEADING = 2
"""The highest heading level in rendered Markdown; level 1 is reserved for the page's title."""

_LONGEST_DESCRIPTION = 200

_FOLDED = re.compile(
    r"<p>&lt;details&gt;&lt;summary&gt;([^<]*?)&lt;/summary&gt;</p>(.*?)<p>&lt;/details&gt;</p>", re.DOTALL
)
"""Matches an escaped `<details>` block, in which a lesson folds a solution away, to restore its tags."""

_RAISED = re.compile(r"&lt;sup&gt;([^<&]*)&lt;/sup&gt;")
"""Matches an escaped `<sup>` element, to restore its tags: Markdown has no syntax for an exponent."""

_FLAG_OR_MARKUP = re.compile(r"<pre.*?</pre>|<[^>]*>|(?<![\w-])(--?[A-Za-z][\w-]*)", re.DOTALL)
"""Matches a command-line flag, to keep it on one line. Listings and tags are matched only to skip them."""


_TEXT_AFTER = {"paragraph_close": "\n", "tr_close": "\n", "td_close": " · ", "th_close": " · "}
"""What these tokens add to a section's plain text, in which a paragraph or a table's row is one line."""

_NEGATION = re.compile(r"\bnot\b|n't", re.IGNORECASE)


class Section(NamedTuple):
    """A heading, and the plain text up to the next one. The text before the first heading has level 0."""

    level: int
    anchor: str
    heading: str
    text: str


def coloured(source: str) -> Markup:
    """Return Python source as HTML that Pygments has highlighted. No element spans two lines."""
    html = highlight(source, PythonLexer(stripnl=False), HtmlFormatter(nowrap=True, classprefix="py-"))
    return Markup(html.removesuffix("\n"))  # noqa: S704 - Pygments escapes


@cache
def _reader() -> MarkdownIt:
    options = {
        "html": False,
        # A plain str: joined to Markup, the tags that the renderer puts around it would be escaped.
        "highlight": lambda code, kind, _: str(coloured(code)) if kind in {"python", "pycon"} else "",
    }
    return MarkdownIt("commonmark", options).enable("table")


def prose(text: str, resolve: LinkResolver = lambda _: None, *, has_anchors: bool = False) -> Markup:
    """Render Markdown as HTML, turning level 1 headings into level 2.

    Tables and listings can be scrolled with the keyboard. With `has_anchors`, headings get the ids that
    GitHub gives them, so the same links work in both places.
    """
    tokens = _reader().parse(text.replace("<small>", "").replace("</small>", ""))  # a notebook's fine print
    for token in _walk(tokens):
        _adapt_to_site(token, resolve)
    if has_anchors:
        _add_anchors(tokens)
    html = _reader().renderer.render(tokens, _reader().options, {})
    html = _RAISED.sub(r"<sup>\1</sup>", html)
    html = _FOLDED.sub(r"<details><summary>\1</summary>\2</details>", html)
    html = _FLAG_OR_MARKUP.sub(
        lambda found: f'<span class="flag-name">{found[1]}</span>' if found[1] else found[0], html
    )
    return Markup(html.replace("<pre>", '<pre tabindex="0">'))  # noqa: S704 - html is off: all is escaped


def _walk(tokens: list[Token]) -> Iterator[Token]:
    for token in tokens:
        yield token
        yield from _walk(token.children or [])


def _adapt_to_site(token: Token, resolve: LinkResolver) -> None:
    """Change a token in place: its heading level, its link's target, or what a keyboard needs."""
    token.attrs.pop("style", None)  # a table's alignment; the pages' content policy forbids inline styles
    if token.type in {"heading_open", "heading_close"}:
        token.tag = f"h{max(int(token.tag[1:]), HIGHEST_HEADING)}"
    elif token.type == "table_open":
        token.attrs |= {"tabindex": "0"}
    elif token.type == "link_open":
        found = resolve(str(token.attrs.get("href", "")))
        token.attrs = {} if found is None else token.attrs | {"href": found}
    elif token.type == "image":
        token.attrs["src"] = resolve(str(token.attrs["src"])) or token.attrs["src"]


def _add_anchors(tokens: list[Token]) -> None:
    """Give each heading an id as GitHub does: "The `poll`" gets "the-poll", and a second one "the-poll-1"."""
    seen = Counter[str]()
    for token, words in pairwise(tokens):
        if token.type == "heading_open":
            anchor = re.sub(r"[^\w -]", "", words.content.lower()).replace(" ", "-")
            token.attrs["id"] = f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor
            seen[anchor] += 1


@lru_cache(maxsize=128)
def sections(text: str) -> tuple[Section, ...]:
    r"""Return a text's sections, with the anchors that `prose` gives their headings.

    >>> sections("Read on.\n\n## The `poll`\n\nIt **leases** a job.")[1]
    Section(level=2, anchor='the-poll', heading='The poll', text='It leases a job.')

    A table's cell gets its column's title if that negates it: a search result shows the row alone.

    >>> sections("| Promised | Not promised |\n|-|-|\n| at least once | exactly once |")[0].text.split("\n")[1]
    'at least once · Not promised: exactly once'
    """
    tokens = _reader().parse(text)
    _add_anchors(tokens)
    found = [Section(level=0, anchor="", heading="", text="")]
    titles = deque[str]()  # of the current table's columns, the next cell's first
    # The text of a heading or a cell is in the token after its opening tag. A blank token comes first.
    for before, token in pairwise([Token("", "", 0), *tokens]):
        words = _plain_text(token)
        if token.type == "table_open":
            titles.clear()
        elif before.type == "th_open":
            titles.append(words)
        elif before.type == "td_open":
            if _NEGATION.search(titles[0]):
                words = f"{titles[0]}: {words}"
            titles.rotate(-1)

        if before.type == "heading_open":
            level = int(before.tag.removeprefix("h"))
            found.append(Section(level, anchor=str(before.attrs["id"]), heading=words, text=""))
        elif token.info != "mermaid":
            addition = (words or token.content) + _TEXT_AFTER.get(token.type, "")
            found[-1] = found[-1]._replace(text=found[-1].text + addition)
    # A row's last cell needs no separator.
    return tuple(section._replace(text=section.text.replace(" · \n", "\n").strip()) for section in found)


def _plain_text(token: Token) -> str:
    """Return the text inside an inline token, without its markup and on one line; "" for any other token."""
    return "".join(" " if child.type == "softbreak" else child.content for child in token.children or [])


def first_words(html: Markup) -> str:
    r"""Return the start of a text's first paragraph, as a page's description.

    >>> first_words(prose("## Leases\n\nA **lease** expires.\n\nThen the job is retried."))
    'A lease expires.'
    """
    paragraph = html.partition("<p>")[2].partition("</p>")[0]
    return textwrap.shorten(Markup(paragraph).striptags(), _LONGEST_DESCRIPTION, placeholder=" ...")  # noqa: S704 - a part of markup


def split_title(text: str) -> tuple[str, str]:
    """Split Markdown into the text of its first line, which is a heading, and the rest."""
    heading, _, rest = text.partition("\n")
    return heading.lstrip("# ").strip(), rest
