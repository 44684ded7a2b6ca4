"""Reads and writes lessons.txt, which has the code cells of each released version of a lesson once.

A version begins with "# lesson", its name, and the releases that had it. Each cell begins with "# cell".

To add a release, run this in its checkout:

    python tests/released/copies.py COMMIT
"""

import json
import sys
from pathlib import Path
from typing import NamedTuple

FILE = Path(__file__).with_name("lessons.txt")
_LESSON = "\n# lesson "
_CELL = "\n# cell\n"


class Copy(NamedTuple):
    """One version of a lesson."""

    name: str
    releases: list[str]
    cells: list[str]


def parse(text):
    copies = []
    for part in ("\n" + text.removesuffix("\n")).split(_LESSON)[1:]:
        heading, *cells = part.split(_CELL)
        name, *releases = heading.split()
        copies.append(Copy(name, releases, cells))
    return copies


def as_text(copies):
    """Return the file's text; the opposite of `parse`."""
    by_name = sorted(copies, key=lambda copy: copy.name)
    parts = [_CELL.join([" ".join([copy.name, *copy.releases]), *copy.cells]) for copy in by_name]
    return "".join(_LESSON + part for part in parts).removeprefix("\n") + "\n"


def add(copies, release, name, cells):
    """Add a release's lesson to the list: to the identical version if there is one."""
    same = next((copy for copy in copies if (copy.name, copy.cells) == (name, cells)), None)
    if same is None:
        copies.append(Copy(name, [release], cells))
    elif release not in same.releases:
        same.releases.append(release)


COPIES = parse(FILE.read_text(encoding="utf-8"))


def lessons(release):
    """Return the code cells of each of a release's lessons, by its name."""
    return {copy.name: copy.cells for copy in COPIES if release in copy.releases}


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    for notebook in Path("notebooks").glob("*.ipynb"):
        every_cell = json.loads(notebook.read_bytes())["cells"]
        code = ["".join(cell["source"]) for cell in every_cell if cell["cell_type"] == "code"]
        add(COPIES, sys.argv[1], notebook.stem, code)
    FILE.write_text(as_text(COPIES), encoding="utf-8")
