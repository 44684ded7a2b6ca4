"""Renders Markdown and Python code as HTML, for lessons, tasks and the manual.

HTML inside the Markdown stays text, except for the few tags that `_restore_allowed_tags` names. Nothing gets an
inline style, since the pages' content policy forbids that.
"""

import re
import textwrap
from collections import Counter
from collections.abc import Callable, Iterator
from functools import cache
from itertools import pairwise

from markdown_it import MarkdownIt
from markdown_it.token import Token
from markupsafe import Markup
from pygments import highlight
from pygments.formatters import HtmlFormatter
from pygments.lexers import PythonLexer

LinkResolver = Callable[[str], str | None]
"""Maps a Markdown link's target to a URL on the site, or to None to show only the link's text."""


_MIN_HEADING_LEVEL = 2  # level 1 is reserved for the page's title
_MAX_DESCRIPTION_CHARS = 200

_ESCAPED_SUP = re.compile(r"&lt;sup&gt;([^<&]*)&lt;/sup&gt;")
_ESCAPED_DETAILS = re.compile(
    r"""
    <p>&lt;details&gt;&lt;summary&gt; ([^<]*?) &lt;/summary&gt;</p>  # its title
    (.*?)                                                            # its body
    <p>&lt;/details&gt;</p>
    """,
    re.DOTALL | re.VERBOSE,
)
_FLAG_OUTSIDE_MARKUP = re.compile(
    r"""
    <pre.*?</pre> | <[^>]*>                    # a listing or a tag, matched only to skip it
    | (?<![\w-]) (?P<flag>--?[A-Za-z][\w-]*)   # a command-line flag, such as --dry-run
    """,
    re.DOTALL | re.VERBOSE,
)


def render_markdown(text: str, resolve: LinkResolver = lambda _: None, *, has_anchors: bool = False) -> Markup:
    """Render Markdown as HTML, turning level 1 headings into level 2.

    With `has_anchors`, headings get the ids that GitHub gives them, so the same links work in both places.
    """
    text = text.replace("<small>", "").replace("</small>", "")  # a notebook's fine print is ordinary text here
    parser = get_markdown_parser()
    tokens = parser.parse(text)
    for token in _walk_tokens(tokens):
        _adapt_token_to_site(token, resolve)
    if has_anchors:
        add_heading_ids(tokens)

    html = parser.renderer.render(tokens, parser.options, {})
    html = _restore_allowed_tags(html)
    html = _FLAG_OUTSIDE_MARKUP.sub(_render_unbreakable_cli_flag, html)
    html = html.replace("<pre>", '<pre tabindex="0">')  # so that a keyboard can scroll it
    return Markup(html)  # noqa: S704 - the parser escapes all HTML


def highlight_python(source: str) -> Markup:
    """Return Python source as HTML that Pygments has highlighted.

    No HTML element spans two lines.
    """
    html = highlight(source, PythonLexer(stripnl=False), HtmlFormatter(nowrap=True, classprefix="py-"))
    return Markup(html.removesuffix("\n"))  # noqa: S704 - Pygments escapes


@cache
def get_markdown_parser() -> MarkdownIt:
    """Return the shared CommonMark parser, with tables and Python highlighting but without raw HTML."""

    def highlight_listing(code: str, language: str, _attributes: str) -> str:
        # A plain str: joined to Markup, the tags that the renderer puts around it would be escaped.
        return str(highlight_python(code)) if language in {"python", "pycon"} else ""

    return MarkdownIt("commonmark", {"html": False, "highlight": highlight_listing}).enable("table")


def _walk_tokens(tokens: list[Token]) -> Iterator[Token]:
    for token in tokens:
        yield token
        yield from _walk_tokens(token.children or [])


def _adapt_token_to_site(token: Token, resolve: LinkResolver) -> None:
    """Adjust a Markdown token's heading level, link target or keyboard focus in place."""
    token.attrs.pop("style", None)  # a table column's alignment
    match token.type:
        case "heading_open" | "heading_close":
            level = int(token.tag.removeprefix("h"))
            token.tag = f"h{max(level, _MIN_HEADING_LEVEL)}"
        case "table_open":
            token.attrs["tabindex"] = "0"  # so that a keyboard can scroll it
        case "link_open":
            url = resolve(str(token.attrs.get("href", "")))
            token.attrs = {} if url is None else token.attrs | {"href": url}
        case "image":
            token.attrs["src"] = resolve(str(token.attrs["src"])) or token.attrs["src"]


def _restore_allowed_tags(html: str) -> str:
    """Unescape the `<sup>` and `<details>` tags, for which Markdown has no syntax.

    Lessons use them for exponents and for collapsed solutions.
    """
    html = _ESCAPED_SUP.sub(r"<sup>\1</sup>", html)
    return _ESCAPED_DETAILS.sub(r"<details><summary>\1</summary>\2</details>", html)


def _render_unbreakable_cli_flag(match: re.Match[str]) -> str:
    return f'<span class="flag-name">{match["flag"]}</span>' if match["flag"] else match[0]


def add_heading_ids(tokens: list[Token]) -> None:
    """Give each heading the id that GitHub would give it.

    "The `poll`" gets "the-poll", and a second heading with that text gets "the-poll-1".
    """
    seen = Counter[str]()
    for token, heading in pairwise(tokens):
        if token.type == "heading_open":
            anchor = re.sub(r"[^\w -]", "", heading.content.lower()).replace(" ", "-")
            token.attrs["id"] = f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor
            seen[anchor] += 1


def extract_description(html: Markup) -> str:
    r"""Return the start of a text's first paragraph, as a page's description.

    >>> extract_description(render_markdown("## Leases\n\nA **lease** expires.\n\nThen the job is retried."))
    'A lease expires.'
    """
    _, _, after_opening_tag = html.partition("<p>")
    paragraph, _, _ = after_opening_tag.partition("</p>")
    text = Markup(paragraph).striptags()  # noqa: S704 - a part of markup
    return textwrap.shorten(text, _MAX_DESCRIPTION_CHARS, placeholder=" ...")


def split_title(text: str) -> tuple[str, str]:
    """Split Markdown into the text of its first line, which is a heading, and the rest."""
    heading, _, rest = text.partition("\n")
    return heading.lstrip("# ").strip(), rest
