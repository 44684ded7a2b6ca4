"""Finds the learners in a download from Gradescope, whose paths are like `submission_901/newest_wins.py`.

The folders have only numbers. The learners are in submission_metadata.yml, whose keys start with a colon:

    submission_901:
      :submitters:
      - :name: Ada Quill
        :sid: '4711'
        :email: ada@example.edu
      :created_at: 2026-03-01 12:00:00.000000000 Z
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from pathlib import PurePosixPath
from typing import Any

from exercises.classroom.downloads.download import GRADESCOPE_METADATA, DownloadListing
from exercises.classroom.downloads.spelling import normalize_spaces
from exercises.classroom.owners.uploads import PathMatch, Upload, are_minority_of_files, find_matching_files
from exercises.grader import ExerciseError

GRADESCOPE_NAME = re.compile(r"submission_(?P<id>\d+)")


def read_gradescope_uploads(listing: DownloadListing) -> Iterator[Upload]:
    """Yield an upload for each file in a submission's folder, once for each member of its group."""
    metadata_paths = [path for path in listing.files if path.name == GRADESCOPE_METADATA]
    metadata: dict[str, Any] = {}
    for path in metadata_paths:
        metadata |= _parse_metadata(path, listing.files[path])

    hits = find_matching_files(listing, GRADESCOPE_NAME)
    if not hits or (not metadata and _may_match_layout_by_chance(hits, listing)):
        return

    # The metadata can list a folder that the download lacks. Its learner needs an upload to get a row in the
    # results, so the metadata file itself serves as one.
    present_folders = {hit.match[0] for hit in hits}
    for folder in sorted(metadata.keys() - present_folders):
        if match := GRADESCOPE_NAME.fullmatch(folder):
            hits.append(PathMatch(metadata_paths[0], match, own_path=metadata_paths[0]))

    for hit in hits:
        folder = hit.match[0]
        yield from _build_submitter_uploads(
            hit, metadata.get(folder) or {}, is_absent=hit.path in metadata_paths
        )


def _may_match_layout_by_chance(hits: Sequence[PathMatch], listing: DownloadListing) -> bool:
    """Return whether the folders may match Gradescope's naming only by chance.

    For example, learners can create `ada/submission_1` and `bo/submission_2` themselves.
    """
    parents = set()
    for hit in hits:
        submission_folder = hit.path.parts[: -len(hit.own_path.parts)]
        parents.add(submission_folder[:-1])
    return len(parents) > 1 or are_minority_of_files(hits, listing)


def _build_submitter_uploads(
    hit: PathMatch, details: Mapping[str, Any], *, is_absent: bool
) -> Iterator[Upload]:
    """Yield an upload of a file for each submitter in the submission's `details`.

    If no submitter is listed, yield one upload that is named after the folder.
    """
    folder = hit.match[0]
    doubt = f"{hit.path.name} lists {folder}, but the download doesn't have it." if is_absent else ""
    submitted_at = None
    with suppress(ValueError):
        created_at = re.sub(r" (?=[Z+-])", "", details.get(":created_at", ""))  # no space before the time zone
        submitted_at = datetime.fromisoformat(created_at).timestamp()

    for submitter in details.get(":submitters") or [{}]:
        email = submitter.get(":email", "")
        yield Upload(
            hit.path,
            name=normalize_spaces(submitter.get(":name", "")) or folder,
            id=submitter.get(":sid") or email or hit.match["id"],
            own_path=hit.own_path,
            email=email,
            submitted_at=submitted_at,
            doubt=doubt,
            is_receipt=is_absent,
        )


def _parse_metadata(path: PurePosixPath, content: bytes) -> dict[str, Any]:
    """Return each submission's details, by the name of its folder."""
    import yaml  # noqa: PLC0415  the autograder has only Python's own library

    # Gradescope writes document markers between submissions. The base loader makes nothing but text.
    text = re.sub(r"(?m)^(\.\.\.|---)\s*$", "", content.decode("utf-8-sig", "replace"))
    try:
        loaded = yaml.load(text, getattr(yaml, "CBaseLoader", yaml.BaseLoader)) or {}  # noqa: S506
        return {name: details for name, details in loaded.items() if isinstance(details, dict)}
    except (yaml.YAMLError, AttributeError):
        raise ExerciseError(f"{path} is damaged. Export the submissions from Gradescope again.") from None
