"""Reads and writes offered.txt, which has each line of each release's inventory once.

Its first line names the releases, oldest first. Each other line is an inventory's line, a tab, and the spans of
releases that had it. "a..c" means from a to c, and "a.." from a to the newest, so a release adds only
its changes.

To add a release, run this in its checkout:

    python tests/released/inventory.py | python tests/released/offers.py COMMIT
"""

import sys
from itertools import groupby
from pathlib import Path

FILE = Path(__file__).with_name("offered.txt")


def parse(text):
    """Return each release's sorted lines, by the release, oldest first."""
    header, *rows = text.splitlines()
    releases = header.split()
    inventories = {release: [] for release in releases}
    for row in rows:
        line, spans = row.split("\t")
        for span in spans.split():
            first, last = span.split("..")
            end = releases.index(last) + 1 if last else len(releases)
            for release in releases[releases.index(first) : end]:
                inventories[release].append(line)
    return inventories


def as_text(inventories):
    """Return the file's text; the opposite of `parse`."""
    releases = list(inventories)
    lines_of = {release: set(lines) for release, lines in inventories.items()}
    rows = [" ".join(releases)]
    for line in sorted(set().union(*lines_of.values())):
        having = {release for release in releases if line in lines_of[release]}
        runs = [list(run) for has_it, run in groupby(releases, key=having.__contains__) if has_it]
        spans = [f"{run[0]}..{'' if run[-1] == releases[-1] else run[-1]}" for run in runs]
        rows.append(f"{line}\t{' '.join(spans)}")
    return "\n".join(rows) + "\n"


def read():
    return parse(FILE.read_text(encoding="utf-8"))


if __name__ == "__main__":
    new_lines = sys.stdin.read().splitlines()
    if len(sys.argv) != 2 or not new_lines:
        sys.exit(__doc__)
    FILE.write_text(as_text(read() | {sys.argv[1]: new_lines}), encoding="utf-8")
