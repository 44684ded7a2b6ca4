"""The layouts in which course systems pack a class's submissions: one small reader for each.

Sources: Canvas, lib/content_zipper.rb; Moodle, mod/assign/classes/downloader.php. Blackboard, Brightspace and
Gradescope are closed, so their readers follow what open tools for their downloads expect.

Each reader yields an `Upload` for every file whose path fits its system's naming. `recognise_layout` tries all
of `READERS`. Files that no system named go to plain_layout.py.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime
from os.path import commonprefix
from pathlib import PurePosixPath
from typing import Any, NamedTuple

from exercises.grader import ExerciseError
from exercises.grader.classroom.download import GRADESCOPE_METADATA, Listing
from exercises.grader.classroom.file_names import EXERCISE, spaced
from exercises.grader.judging.answers import source_of

PLAIN = "plain folders and files"


@dataclass(frozen=True, slots=True)
class Upload:
    """One file in the download, with what its path says about its learner and when it was handed in.

    Args:
        path: Where it is in the download.
        name: The learner's name as the download has it.
        id: The course system's id of the learner; empty if there is none.
        own_path: Its path as the learner named it.
        email: The learner's address, for the roster.
        is_late: Whether the course system, or the name, marks it as late.
        submitted_at: When the course system received it, in seconds since the epoch; None if it doesn't say.
        number: Greater for a later upload of the same learner.
        undated_attempt: The name of its attempt, if the order of the learner's attempts is unknown.
        doubt: Why the teacher should check whose it is.
        home: The learner's folder that it's in.
        is_receipt: Whether the course system wrote it.
        assignment: The title or number of the assignment that it was handed in for, if its name has that.
    """

    path: PurePosixPath
    name: str
    id: str
    own_path: PurePosixPath
    email: str = ""
    is_late: bool = False
    submitted_at: float | None = None
    number: int = 0
    undated_attempt: str = ""
    doubt: str = ""
    home: tuple[str, ...] = ()
    is_receipt: bool = False
    assignment: str = ""

    @property
    def order(self) -> tuple[float, int]:
        """A key that sorts one learner's uploads from the earliest to the latest."""
        return self.submitted_at or 0, self.number


def recognise_layout(listing: Listing) -> tuple[str, list[Upload]]:
    """Return the course system whose naming fits the most files, and its uploads; else `PLAIN` and []."""
    layout = PLAIN
    most_uploads: list[Upload] = []
    for system, read in READERS.items():
        uploads = list(read(listing))
        if len(uploads) > len(most_uploads):
            layout = system
            most_uploads = uploads
    return layout, most_uploads


class _Hit(NamedTuple):
    """A file with a course system's name somewhere in its path. `own_path` is as the learner named it."""

    path: PurePosixPath
    match: re.Match[str]
    own_path: PurePosixPath


def _matching(listing: Listing, pattern: re.Pattern[str]) -> list[_Hit]:
    """Return the files whose name, or the name of a folder above them, matches the pattern.

    The outermost match counts. The learner's own path is the pattern's group `file`, and all that is below it.
    """
    hits = []
    for path in (*listing.files, *listing.refused):
        for depth, part in enumerate(path.parts):
            if match := pattern.fullmatch(spaced(part)):
                own_path = PurePosixPath(match.groupdict().get("file") or "", *path.parts[depth + 1 :])
                hits.append(_Hit(path, match, own_path if own_path.name else PurePosixPath(path.name)))
                break
    return hits


def _are_few(hits: Sequence[_Hit], listing: Listing) -> bool:
    """Return whether a pattern fits less than half of the download's files."""
    return 2 * len(hits) < len(listing.files)


CANVAS = re.compile(
    r"""
    (?: (?!late_|anon_) (?P<name>[^\W\d][^\s.]*?)_ | _ )??        # quillada_, unless grading is anonymous
    (?P<late>late_)?
    (?P<id> anon_[^\W_]+ | [1-9]\d* )_
    (?: (?P<number>[1-9]\d*)_(?P<file>.+) | (?:text|link)\.html )  # an upload, or a text or link typed in
    """,
    re.IGNORECASE | re.VERBOSE,
)


def canvas(listing: Listing) -> Iterator[Upload]:
    """Yield Canvas's uploads: `quillada_LATE_4711_90001_ex01.py`, or anonymous `anon_x7Kq2_90001_ex01.py`."""
    hits = [hit for hit in _matching(listing, CANVAS) if not EXERCISE.search(hit.match["name"] or "")]

    # People put numbers into names too, such as a date. Canvas names every file so, with one name for each id.
    ids = {hit.match["id"] for hit in hits}
    ids_with_names = {(hit.match["id"], (hit.match["name"] or "").casefold()) for hit in hits}
    if len(ids_with_names) > len(ids) or _are_few(hits, listing):
        return

    for path, match, own_path in hits:
        name = match["name"] or match["id"]
        number = int(match["number"] or 0)
        yield Upload(path, name, match["id"], own_path, is_late=bool(match["late"]), number=number)


MOODLE = re.compile(r"(?i)(?P<name>.+?)_(?P<id>\d+)_assignsubmission_[a-z]+(?:_(?P<file>.*)|\.zip)?")


def moodle(listing: Listing) -> Iterator[Upload]:
    """Yield Moodle's uploads: `Ada Quill_101_assignsubmission_file/ex01.py`, with or without folders."""
    for path, match, own_path in _matching(listing, MOODLE):
        yield Upload(path, match["name"], match["id"], own_path)


BLACKBOARD = re.compile(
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


def blackboard(listing: Listing) -> Iterator[Upload]:
    """Yield Blackboard's uploads: `HW 1_aquill_attempt_2026-03-01-12-00-00_ex01.py`. Receipts give names."""
    hits = _matching(listing, BLACKBOARD)
    people = _people_in_receipts(listing, hits)
    # Both title and username can hold underscores. The receipt tells; else the title is what all names share.
    shared = commonprefix([hit.match["head"].rpartition("_")[0] + "_" for hit in hits])  # noqa: RUF071  no paths

    for path, match, own_path in hits:
        head = match["head"]
        if head in people:
            name, username = people[head]
        else:
            title_end = shared.rfind("_") if "_" in shared else head.find("_")
            name = username = head[title_end + 1 :]
        yield Upload(
            path,
            name,
            username.lower(),
            own_path,
            submitted_at=_instant(*map(int, match["at"].split("-"))),
            is_receipt=not match["file"],
            assignment=head[: -len(f"_{username}")],
        )


def _people_in_receipts(listing: Listing, hits: Sequence[_Hit]) -> dict[str, tuple[str, str]]:
    """Return the name and the username in each of Blackboard's receipts, by the head of its file name."""
    people = {}
    for path, match, _ in hits:
        if match["file"]:
            continue
        try:
            receipt = RECEIPT.match(source_of(listing.files.get(path, b"")))
        except ValueError:  # it isn't text
            continue
        if receipt and match["head"].casefold().endswith(f"_{receipt['user'].casefold()}"):
            people[match["head"]] = spaced(receipt["name"]), receipt["user"]
    return people


BRIGHTSPACE = re.compile(
    r"""
    (?P<id>\d+)-(?P<assignment>\d+) [ ]-[ ]
    (?P<name>.+?) [ ]?-[ ]
    (?P<at> (?:(?![ ]-[ ]).)* \b20\d\d\b .*? )  # a date in any format, known by its year
    (?: [ ]-[ ](?P<file>.+) | \.zip )?
    """,
    re.VERBOSE,
)
# How months begin in English, German, French, Spanish, Portuguese and Dutch.
MONTHS = (
    "jan|ene", "f[eé][bv]", "m[aä]r|mrt", "a[pvb]r", "ma[yi]|mei", "jui?n",
    "jui?l", "a[ou][gtuû]|ago", "se[pt]", "o[cku]t", "nov", "d[eéi][cz]",
)  # fmt: skip
# The time at the end of a date, such as "215 PM", "14_15" or "14h15".
CLOCK = re.compile(r"(?i)(?P<hour>\d{1,2})[ :_.h]?(?P<minute>\d\d)(?: ?(?P<half>[ap])\.? ?m\.?)?$")


def brightspace(listing: Listing) -> Iterator[Upload]:
    """Yield Brightspace's uploads: `4711-8800 - Ada Quill - Mar 1, 2026 215 PM/ex01.py` (assignment 8800)."""
    hits = _matching(listing, BRIGHTSPACE)
    dates_by_learner: dict[str, set[str]] = {}
    for hit in hits:
        dates_by_learner.setdefault(hit.match["id"], set()).add(hit.match["at"])

    # One download has one date format, so a single 14 in it shows where the day stands.
    all_dates = {hit.match["at"] for hit in hits}
    fit_day_first = len(_times(all_dates, is_day_first=True))
    fit_month_first = len(_times(all_dates, is_day_first=False))

    for path, match, own_path in hits:
        upload = Upload(path, match["name"], match["id"], own_path, assignment=match["assignment"])
        date = match["at"]
        own_dates = dates_by_learner[upload.id]
        # The format that reads more dates wins. On a tie both are tried, and only what they agree on counts.
        times = _times(own_dates, is_day_first=fit_day_first >= fit_month_first)
        other_times = _times(own_dates, is_day_first=False) if fit_day_first == fit_month_first else times

        order = _earliest_first(times)
        if date not in times or order != _earliest_first(other_times):
            yield replace(upload, undated_attempt=date)
        elif times == other_times:
            yield replace(upload, submitted_at=times[date])
        else:  # the dates are unknown, but their order is the same in both readings
            yield replace(upload, number=order.index(date) + 1)


def _times(dates: Iterable[str], *, is_day_first: bool) -> dict[str, float]:
    """Return the instant of each date that can be read in this format."""
    times = {date: _brightspace_time(date, is_day_first=is_day_first) for date in dates}
    return {date: instant for date, instant in times.items() if instant is not None}


def _earliest_first(times: Mapping[str, float]) -> list[str]:
    return sorted(times, key=lambda date: (times[date], date))


def _brightspace_time(text: str, *, is_day_first: bool) -> float | None:
    """Read a date in the teacher's own format; None if it isn't one. `is_day_first` decides 3-1-2026."""
    clock = CLOCK.search(text)
    if clock is None:
        return None
    hour = int(clock["hour"])
    minute = int(clock["minute"])
    if clock["half"]:
        hour %= 12  # 12 AM is midnight, and 12 PM is noon
        if clock["half"].lower() == "p":
            hour += 12

    date = text[: clock.start()]
    numbers = [int(digits) for digits in re.findall(r"\d+", date)]
    named_months = [month for month, names in enumerate(MONTHS, 1) if re.search(rf"(?i)\b(?:{names})", date)]
    match named_months, numbers:
        case [month, *_], [_, _]:  # Mar 1, 2026
            day, year = sorted(numbers)
            return _instant(year, month, day, hour, minute)
        case [], [year, month, day] if year == max(numbers):  # 2026-03-01
            return _instant(year, month, day, hour, minute)
        case [], [first, second, year] if year == max(numbers):  # 3-1-2026 or 1.3.2026
            # Where dates are written with dots, the day comes first.
            day, month = (first, second) if is_day_first or "." in date else (second, first)
            return _instant(year, month, day, hour, minute)
    return None


def _instant(year: int, month: int, day: int, hour: int, minute: int, second: int = 0) -> float | None:  # noqa: PLR0917
    try:
        return datetime(year, month, day, hour, minute, second).timestamp()  # noqa: DTZ001  the teacher's own time
    except (ValueError, OverflowError, OSError):
        return None


GRADESCOPE = re.compile(r"submission_(?P<id>\d+)")


def gradescope(listing: Listing) -> Iterator[Upload]:
    """Yield Gradescope's uploads: `submission_901/ex01.py`. `submission_metadata.yml` names the learners."""
    indexes = [path for path in listing.files if path.name == GRADESCOPE_METADATA]
    metadata: dict[str, Any] = {}
    for path in indexes:
        metadata |= _metadata(path, listing.files[path])

    hits = _matching(listing, GRADESCOPE)
    # Without the metadata, only the outermost folders count: a learner's own can be called submission_2.
    parents = {hit.path.parts[: -len(hit.own_path.parts) - 1] for hit in hits}
    if not hits:
        return
    if not metadata and (len(parents) > 1 or _are_few(hits, listing)):
        return

    # A submission that only the metadata knows gets that file, so that its learner has a row.
    for folder in sorted(metadata.keys() - {hit.match[0] for hit in hits}):
        if match := GRADESCOPE.fullmatch(folder):
            hits.append(_Hit(indexes[0], match, indexes[0]))

    for hit in hits:
        yield from _for_each_submitter(hit, metadata.get(hit.match[0]) or {}, is_absent=hit.path in indexes)


def _for_each_submitter(hit: _Hit, about: Mapping[str, Any], *, is_absent: bool) -> Iterator[Upload]:
    """Yield a file of Gradescope's once for each member of its group. `about` is its submission's metadata."""
    folder = hit.match[0]
    doubt = f"{hit.path.name} lists {folder}, but the download doesn't have it." if is_absent else ""
    submitted_at = None
    with suppress(ValueError):
        created_at = re.sub(r" (?=[Z+-])", "", about.get(":created_at", ""))  # no space before the time zone
        submitted_at = datetime.fromisoformat(created_at).timestamp()

    for submitter in about.get(":submitters") or [{}]:
        email = submitter.get(":email", "")
        yield Upload(
            hit.path,
            name=spaced(submitter.get(":name", "")) or folder,
            id=submitter.get(":sid") or email or hit.match["id"],
            own_path=hit.own_path,
            email=email,
            submitted_at=submitted_at,
            doubt=doubt,
            is_receipt=is_absent,
        )


def _metadata(path: PurePosixPath, content: bytes) -> dict[str, Any]:
    import yaml  # noqa: PLC0415  the autograder has only Python's own library

    # Gradescope writes document markers between submissions. The base loader makes nothing but text.
    text = re.sub(r"(?m)^(\.\.\.|---)\s*$", "", content.decode("utf-8-sig", "replace"))
    try:
        loaded = yaml.load(text, getattr(yaml, "CBaseLoader", yaml.BaseLoader)) or {}  # noqa: S506
        return {name: about for name, about in loaded.items() if isinstance(about, dict)}
    except (yaml.YAMLError, AttributeError):
        raise ExerciseError(f"{path} is damaged. Export the submissions from Gradescope again.") from None


READERS: dict[str, Callable[[Listing], Iterator[Upload]]] = {
    "Moodle": moodle,
    "Blackboard": blackboard,
    "Brightspace": brightspace,
    "Gradescope": gradescope,
    "Canvas": canvas,  # last, so it loses a tie: its pattern is the loosest
}
