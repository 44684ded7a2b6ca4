"""The manual's pages in their order. The table in docs/README.md lists them: a new page needs only a row."""

import posixpath
import re
from typing import NamedTuple

_ROW = re.compile(
    r"""
    ^\|([^|\n]*)                # the group
    \|\ *\[(.+?)\]\((.+?)\.md\)  # a link: the page's title and its file
    \ *\|(.*)\|                 # what the page answers
    """,
    re.MULTILINE | re.VERBOSE,
)


class Entry(NamedTuple):
    """A page of the manual. `name` is the path of its file, without ".md"."""

    group: str
    title: str
    name: str
    about: str


def entries(table: str) -> list[Entry]:
    r"""Return the pages that docs/README.md lists. A row without a group is in the group above it.

    >>> entries("| Use | [Rules](rules.md) | promises |\n| | [Limits](limits.md) | sizes |")[1]
    Entry(group='Use', title='Limits', name='docs/limits', about='sizes')
    """
    pages: list[Entry] = []
    group = ""
    for first_cell, title, link, about in _ROW.findall(table):
        group = first_cell.strip(" *") or group
        pages.append(Entry(group, title, posixpath.normpath(f"docs/{link}"), about.strip()))
    return [*pages, Entry(group, "README", "README", "what jobkit is, on one page")]
