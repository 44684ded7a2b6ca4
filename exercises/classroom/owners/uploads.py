"""Defines `Upload`, which is a file with its learner, and the helpers that the layout readers share."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import NamedTuple

from exercises.classroom.downloads.download import DownloadListing
from exercises.classroom.downloads.spelling import normalize_spaces


@dataclass(frozen=True, slots=True)
class Upload:
    """One file in the download, with the learner and the submission time that were read from its path.

    Args:
        path: Where it is in the download.
        name: The learner's name as the download has it.
        id: The course system's id of the learner; empty if there is none.
        own_path: Its path as the learner named it.
        email: The learner's address, for the roster.
        is_late: Whether the course system, or the name, marks it as late.
        submitted_at: When the course system received it, in seconds since the epoch; None if it doesn't say.
        number: Greater for a later upload of the same learner.
        is_numbered_by_attempt: Whether all files of one attempt have the same `number`. In Canvas they don't.
        undated_attempt: The name of its attempt, if the order of the learner's attempts is unknown.
        doubt: Why the teacher should check whose it is.
        home: The learner's folder that it's in.
        is_receipt: Whether the course system wrote it.
        assignment: The title or number of the assignment that it was handed in for, if its name has that.
        feedback_path: The name under which the course system takes back a report; empty if it takes none.
    """

    path: PurePosixPath
    name: str
    id: str
    own_path: PurePosixPath
    email: str = ""
    is_late: bool = False
    submitted_at: float | None = None
    number: int = 0
    is_numbered_by_attempt: bool = False
    undated_attempt: str = ""
    doubt: str = ""
    home: tuple[str, ...] = ()
    is_receipt: bool = False
    assignment: str = ""
    feedback_path: str = ""

    @property
    def order(self) -> tuple[float, int]:
        """A key that sorts one learner's uploads from the earliest to the latest."""
        return self.submitted_at or 0, self.number


class PathMatch(NamedTuple):
    """A file whose path matches a course system's naming pattern.

    `own_path` is the path that the learner gave the file.
    """

    path: PurePosixPath
    match: re.Match[str]
    own_path: PurePosixPath


def find_matching_files(listing: DownloadListing, pattern: re.Pattern[str]) -> list[PathMatch]:
    """Return the files whose name, or the name of a folder above them, matches a course system's pattern.

    The outermost match counts. The learner's own path is the pattern's group `file`, if it has one, and all
    below that part. For Moodle's `Ada_101_assignsubmission_file/src/newest_wins.py`, it's `src/newest_wins.py`.
    """
    hits = []
    for path in (*listing.files, *listing.refused):
        for depth, part in enumerate(path.parts):
            if match := pattern.fullmatch(normalize_spaces(part)):
                own_path = PurePosixPath(match.groupdict().get("file") or "", *path.parts[depth + 1 :])
                if not own_path.name:  # the system named the file itself, as it does a receipt
                    own_path = PurePosixPath(path.name)
                hits.append(PathMatch(path, match, own_path))
                break
    return hits


def are_minority_of_files(hits: Sequence[PathMatch], listing: DownloadListing) -> bool:
    """Return whether a pattern matches less than half of the download's files, and so may match by chance."""
    return len(hits) < len(listing.files) / 2
