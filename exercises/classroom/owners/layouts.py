"""Recognizes which course system packed a download, and reads the learners from the file names.

submissions.py calls `recognize_layout`, which tries each of `READERS`. A reader yields an `Upload` for every
file whose path fits its system's naming. To support another system, add a reader there. Brightspace and
Gradescope have modules of their own, and files that no system named go to plain_layout.py.

Sources: Canvas, lib/content_zipper.rb and app/models/abstract_assignment.rb; Moodle, mod/assign/classes/
downloader.php and mod/assign/feedback/file/importziplib.php. Blackboard, Brightspace and
Gradescope are closed, so their readers follow what open tools for their downloads expect.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from exercises.classroom.downloads.download import DownloadListing
from exercises.classroom.downloads.exercise_names import ANY_FOLDER, list_named_exercises
from exercises.classroom.downloads.spelling import normalize_spaces
from exercises.classroom.downloads.zip_members import to_local_timestamp
from exercises.classroom.owners.brightspace_layout import read_brightspace_uploads
from exercises.classroom.owners.gradescope_layout import read_gradescope_uploads
from exercises.classroom.owners.uploads import PathMatch, Upload, are_minority_of_files, find_matching_files
from exercises.grader.judging.answers import EncodingError, source_of

PLAIN = "plain folders and files"


class Layout(NamedTuple):
    """The name of the course system that packed a download, and the files whose names follow its pattern."""

    system: str
    uploads: list[Upload]


def recognize_layout(listing: DownloadListing) -> Layout:
    """Return the layout of the course system whose naming pattern matches the most files.

    If no pattern matches any file, the layout is `PLAIN` and has no uploads.
    """
    best = Layout(PLAIN, [])
    for system, read in READERS.items():
        uploads = list(read(listing))
        if len(uploads) > len(best.uploads):
            best = Layout(system, uploads)
    return best


CANVAS_NAME = re.compile(
    rf"""
    (?: (?!late_|anon_) (?P<name>[^\W\d][^\s.]*?)_ | _ )??        # quillada_, unless grading is anonymous
    (?P<late>late_)?
    (?P<id> anon_[^\W_]+ | [1-9]\d* )_
    (?!{ANY_FOLDER})                                               # the 10 of 10_skip_locked numbers no upload
    (?: (?P<number>[1-9]\d*)_(?P<file>.+) | (?:text|link)\.html )  # an upload, or a text or link typed in
    """,
    re.IGNORECASE | re.VERBOSE,
)


def read_canvas_uploads(listing: DownloadListing) -> Iterator[Upload]:
    """Yield an upload for each file that is named in Canvas's format.

    An example is `quillada_LATE_4711_90001_newest_wins.py`, or `anon_x7Kq2_90001_newest_wins.py` with anonymous
    grading.
    """
    hits = [
        hit
        for hit in find_matching_files(listing, CANVAS_NAME)
        if not list_named_exercises(hit.match["name"] or "", available=())
    ]

    # People's own names, like ada_2026_3_newest_wins.py, can fit the pattern too. But in a real download from
    # Canvas most files fit it, and no id has two names.
    ids = {hit.match["id"] for hit in hits}
    ids_with_names = {(hit.match["id"], (hit.match["name"] or "").casefold()) for hit in hits}
    if len(ids_with_names) > len(ids) or are_minority_of_files(hits, listing):
        return

    for path, match, own_path in hits:
        name = match["name"] or match["id"]
        number = int(match["number"] or 0)
        # Canvas finds the student by the two numbers, in `infer_comment_context_from_filename`. It shows the
        # report under the name of the student's own file, so the report is plain text.
        feedback = f"{match.string[: match.end('number')]}_feedback.txt" if number else ""
        yield Upload(
            path,
            name,
            match["id"],
            own_path,
            is_late=bool(match["late"]),
            number=number,
            feedback_path=feedback,
        )


MOODLE_NAME = re.compile(r"(?i)(?P<name>.+?)_(?P<id>\d+)_assignsubmission_[a-z]+(?:_(?P<file>.*)|\.zip)?")


def read_moodle_uploads(listing: DownloadListing) -> Iterator[Upload]:
    """Yield an upload for each file that is named in Moodle's format, with or without folders.

    An example is `Ada Quill_101_assignsubmission_file/newest_wins.py`.
    """
    for path, match, own_path in find_matching_files(listing, MOODLE_NAME):
        # Moodle splits the name at underscores, and takes the second piece as the id.
        feedback = f"{match['name'].replace('_', ' ')}_{match['id']}_assignsubmission_file_feedback.html"
        yield Upload(path, match["name"], match["id"], own_path, feedback_path=feedback)


BLACKBOARD_NAME = re.compile(
    r"""
    (?P<head>.+?_.+?)_              # the assignment's title, and the username
    [^\W\d_][^\d_]*_                # "attempt", in the course's language
    (?P<at>\d{4}(?:-\d\d){5})
    (?: _(?P<file>.+) | \.txt )     # an upload, or the attempt's receipt
    """,
    re.IGNORECASE | re.VERBOSE,
)
# A receipt starts like "Name: Ada Quill (aquill)".
RECEIPT = re.compile(r"\A[^:\n]+: *(?P<name>.+?) \((?P<user>[^()\n]+)\)\s*$", re.MULTILINE)


def read_blackboard_uploads(listing: DownloadListing) -> Iterator[Upload]:
    """Yield an upload for each file that is named in Blackboard's format.

    An example is `HW 1_aquill_attempt_2026-03-01-12-00-00_newest_wins.py`. The learner's full name comes from
    the receipt, a text file that Blackboard adds for each attempt.
    """
    hits = find_matching_files(listing, BLACKBOARD_NAME)
    submitters = _read_receipt_submitters(listing, hits)
    # A head is the title and the username, "HW 1_aquill". Both can hold underscores, so without a receipt the
    # title is taken to be the start that all heads share.
    possible_titles = [hit.match["head"].rpartition("_")[0] + "_" for hit in hits]
    shared_start = min(possible_titles, default="")
    while not all(title.startswith(shared_start) for title in possible_titles):
        shared_start = shared_start[:-1]

    for path, match, own_path in hits:
        head = match["head"]
        submitter = submitters.get(head) or _parse_submitter_from_prefix(head, shared_start)
        yield Upload(
            path,
            name=submitter.name,
            id=submitter.username.lower(),
            own_path=own_path,
            submitted_at=to_local_timestamp(*map(int, match["at"].split("-"))),
            is_receipt=not match["file"],
            assignment=head[: -len(f"_{submitter.username}")],
        )


class _Submitter(NamedTuple):
    name: str
    username: str


def _parse_submitter_from_prefix(head: str, shared_start: str) -> _Submitter:
    """Return the submitter in a Blackboard file name's prefix, such as "HW 1_aquill".

    The username follows the assignment's title, and also serves as the submitter's name.
    """
    title_end = shared_start.rfind("_") if "_" in shared_start else head.find("_")
    username = head[title_end + 1 :]
    return _Submitter(name=username, username=username)


def _read_receipt_submitters(listing: DownloadListing, hits: Sequence[PathMatch]) -> dict[str, _Submitter]:
    """Return the submitter named in each Blackboard receipt, keyed by the prefix of its file name."""
    people = {}
    for path, match, _ in hits:
        if match["file"]:  # the learner's own file, not a receipt
            continue
        try:
            receipt = RECEIPT.match(source_of(listing.files.get(path, b"")))
        except EncodingError:  # it isn't text
            continue
        if receipt and match["head"].casefold().endswith(f"_{receipt['user'].casefold()}"):
            people[match["head"]] = _Submitter(normalize_spaces(receipt["name"]), receipt["user"])
    return people


READERS: dict[str, Callable[[DownloadListing], Iterator[Upload]]] = {
    "Moodle": read_moodle_uploads,
    "Blackboard": read_blackboard_uploads,
    "Brightspace": read_brightspace_uploads,
    "Gradescope": read_gradescope_uploads,
    "Canvas": read_canvas_uploads,  # last, so it loses a tie: its pattern is the loosest
}
