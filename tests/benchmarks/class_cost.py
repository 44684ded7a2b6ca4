"""How the time to recognise a class grows: `python tests/benchmarks/class_cost.py`.

For each layout it reads a zip file, sorts it out and matches a roster, with 250 and with 1,000 learners. Linear
growth gives a ratio of 4, or less for what is done once.
"""

import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[2]))

from exercises.classroom.downloads.download import read_download
from exercises.classroom.owners.submissions import sort_download_by_learner
from exercises.classroom.rosters.matching import match_learners
from exercises.classroom.rosters.roster import read_roster
from tests.exercises.classroom.classes import EXERCISES, FILES, RIGHT, downloaded

FEW, MANY = 250, 1_000


def seconds(layout: str, learners: int, folder: Path) -> float:
    """Return the processor time of the quickest of three runs."""
    people = [(n, f"First{n}", f"Last{n}") for n in range(1, learners + 1)]
    download = downloaded(folder, {FILES[layout](*one): RIGHT for one in people})
    (folder / "roster.txt").write_text("\n".join(f"{first} {last}" for _, first, last in people))
    spent = []
    for _ in range(3):
        begin = time.process_time()
        found = sort_download_by_learner(read_download(download), EXERCISES)
        match_learners(found, read_roster(folder / "roster.txt"))
        spent.append(time.process_time() - begin)
        assert len(found.learners) == learners
    return min(spent)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        for name in FILES:
            few, many = (seconds(name, count, Path(scratch)) for count in (FEW, MANY))
            print(f"{name:<12} {MANY:,} learners in {many:.2f} s: {many / few:.1f} times as long as {FEW}")
