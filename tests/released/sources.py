"""The exercises and the lessons' questions of each release since teachers can have exercises of their own.

From 0.8.0 on, a release has its whole folder `notebooks`.
"""

import tarfile
from functools import cache
from pathlib import Path

KEPT = Path(__file__).parent / "kept"
RELEASES = sorted(path.name for path in KEPT.iterdir() if path.name not in {"056418b", "2d4f6b3"})


@cache
def sources(release, folder):
    """Return the text of each file that a release had in a folder, by its path from there."""
    with tarfile.open(KEPT / release / "sources.tar.gz") as archive:
        return {
            Path(file.name).relative_to(folder): archive.extractfile(file).read().decode()
            for file in archive
            if file.isfile() and Path(file.name).is_relative_to(folder)
        }
