"""Finds the manual, and reads the list of its pages from the table in docs/README.md.

A new page needs only a row in that table.
"""

import posixpath
import re
from functools import cache
from importlib.metadata import PackageNotFoundError, files
from pathlib import Path
from typing import NamedTuple

from webui.jupyter.copies import NOTEBOOKS

_ROW = re.compile(
    r"""
    ^\|([^|\n]*)                # the group
    \|\ *\[(.+?)\]\((.+?)\.md\)  # a link: the page's title and its file
    \ *\|(.*)\|                 # what the page answers
    """,
    re.MULTILINE | re.VERBOSE,
)


class Entry(NamedTuple):
    """A page in the manual's table of contents.

    `name` is the path of the page's file, without ".md".
    """

    group: str
    title: str
    name: str
    about: str


@cache
def manual_folder() -> Path | None:
    """Return the folder that has README.md and docs/, or None if this installation has no manual.

    That folder is the root of the Git checkout, or else the copy inside the installed wheel.
    """
    clone = NOTEBOOKS.parent
    if (clone / "hatch_build.py").is_file() and (clone / "docs").is_dir():
        return clone
    # A wheel carries the manual among its metadata: see `extra-metadata` in pyproject.toml.
    try:
        copies = (file for file in files("jobkit") or () if file.match("extra_metadata/README.md"))
    except PackageNotFoundError:
        return None
    return next((Path(file.locate()).parent for file in copies), None)


def parse_contents_table(table: str) -> list[Entry]:
    r"""Return the manual's pages in the order of the table in docs/README.md.

    A row without a group belongs to the group above it.

    >>> parse_contents_table("| Use | [Rules](rules.md) | promises |\n| | [Limits](limits.md) | sizes |")[1]
    Entry(group='Use', title='Limits', name='docs/limits', about='sizes')
    """
    pages: list[Entry] = []
    group = ""
    for first_cell, title, link, about in _ROW.findall(table):
        group = first_cell.strip(" *") or group
        pages.append(Entry(group, title, posixpath.normpath(f"docs/{link}"), about.strip()))
    return [*pages, Entry(group, "README", "README", "what jobkit is, on one page")]
