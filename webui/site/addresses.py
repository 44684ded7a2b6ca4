"""Converts between the board's URLs and the file names of the static site."""

import re
from collections.abc import Callable
from pathlib import PurePosixPath

ROOT = "/jobkit-site-root"
"""A placeholder prefix for every URL in the pages. No other text contains it, so it finds the URLs."""

_ADDRESS = re.compile(re.escape(ROOT) + r"""(/load\?preset=\w+(?=")|/[^\s"'<>?#\\]*)""")
"""Matches `ROOT` and the path after it, without the query. Only a load preset's query is kept."""
_FILE_TYPES = {".html", ".css", ".js", ".json", ".svg", ".gif", ".webp", ".txt", ".woff2"}


def url_to_file_name(address: str) -> str:
    """Return the static site's file name for one of the board's URLs.

    Links name the file, so a host needs no rewrite rules.

    >>> [url_to_file_name(address) for address in ("/", "/lessons", "/load?preset=storm", "/static/site.css")]
    ['index.html', 'lessons.html', 'load/storm.html', 'static/site.css']
    """
    path = address.replace("?preset=", "/").strip("/") or "index"
    return path if PurePosixPath(path).suffix in _FILE_TYPES else f"{path}.html"


def file_name_to_url(file: str, query: str = "") -> str:
    """Return the board's URL for a file of the static site.

    JavaScript may have appended a path to the file name.

    >>> file_name_to_url("index.html"), file_name_to_url("b/x.html/steps", "from=3")
    ('/', '/b/x/steps?from=3')
    >>> file_name_to_url("load/storm.html")
    '/load?preset=storm'
    """
    path = re.sub(r"\.html(?=/|$)", "", file)
    if path.startswith("load/"):
        query = query or f"preset={path.removeprefix('load/')}"
        path = "load"
    elif path == "index":
        path = ""
    return f"/{path}?{query}" if query else f"/{path}"


def list_board_urls(text: str) -> list[str]:
    """Return the board's URLs that occur in a page's text."""
    return _ADDRESS.findall(text)


def rewrite_board_urls(text: str, link_to_file: Callable[[str], str]) -> str:
    """Replace each of the board's URLs in a text with `link_to_file(file)`.

    `file` is the static site's file name for that URL.
    """
    return _ADDRESS.sub(lambda found: link_to_file(url_to_file_name(found[1])), text)
