"""Finds submissions in a folder: whose each is, and what it answers. It goes by names, and never by content."""

import math
import os
import re
import zipfile
from collections.abc import Iterator, Mapping, Sequence, Sized
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime
from itertools import islice
from pathlib import Path, PurePath, PurePosixPath
from typing import NamedTuple

from exercises.grader import ExerciseError
from exercises.grader.classroom.notebook import LARGEST_NOTEBOOK_BYTES
from exercises.grader.judging.answers import read_regular

MOST_FILES = 50_000
LONGEST_LEARNER = 100
LINK = "it is a link, and links are not followed"
GRADED = {".py", ".ipynb"}
PASSED_OVER = {"__pycache__", "__macosx", "node_modules"}
OF_THE_KIT = re.compile(r"progress(\.broken-\d+)?\.json|ex\d\d_\w+\.md|ex\d\d_\w+\.backup-\d+\.py")
NAMED = re.compile(
    r"(?:(?P<learner>.+?)[ _.+-]+)??"  # nothing before it: the folder tells whose it is
    r"ex(?P<number>\d{1,2})(?P<topic>(?:_[a-z][a-z0-9]*)*)"
    r"(?:[ _.-]*\(?\d+\)?)?",  # as browsers and course systems number a second one
    re.IGNORECASE,
)


CALLED_LATE = re.compile(r"[ _.-]late(?=[ _.-]|$)", re.IGNORECASE)
ZIP = re.compile(r"\.zip$", re.IGNORECASE)
LATE = re.compile(r"[ _.-]+late$", re.IGNORECASE)
COURSE_SYSTEMS = (
    re.compile(r"(?P<learner>.+)_\d+_assignsubmission_(?:file|onlinetext)_?"),  # Moodle
    re.compile(r"(?P<learner>.+?)(?:_late)?_\d+_\d+", re.IGNORECASE),  # Canvas
    re.compile(r"(?P<learner>.+)[ _.-]late", re.IGNORECASE),
)


class Found(NamedTuple):
    """What a name tells: whose it is (None if it does not say) and the exercise's id."""

    learner: str | None
    exercise: str


@dataclass(frozen=True, slots=True)
class Submission:
    """One answer of one learner; `path` is as it lies in the folder."""

    learner: str
    exercise: str
    path: PurePath


@dataclass(frozen=True, slots=True)
class Listing:
    """What lies in a folder and below: files, and what is not looked into, with the reason.

    `saved_at` says when a file was last written, as far as that is known.
    """

    files: tuple[PurePath, ...]
    refused: tuple[tuple[PurePath, str], ...] = ()
    saved_at: Mapping[PurePath, float] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Sorted:
    """All that a folder holds: submissions by learner and exercise; each other file with the reason why not."""

    submissions: tuple[Submission, ...]
    others: tuple[tuple[PurePath, str], ...]
    older: Mapping[str, tuple[str, ...]] = field(default_factory=dict)  # by learner: answers that do not count
    late: Mapping[str, tuple[str, ...]] = field(default_factory=dict)  # by learner: exercises that came late

    @property
    def learners(self) -> list[str]:
        """All learners in order."""
        return sorted({one.learner for one in self.submissions}, key=in_order)


def in_order(learner: str) -> tuple[str, str]:
    """The order of learners: as in a list of names, the same on every machine."""
    return learner.casefold(), learner


def named(stem: str, ids: Mapping[int, str]) -> Found | None:
    """Read a file's name without its ending; `ids` are the exercises by number.

    >>> ids = {3: "ex03_tokens"}
    >>> named("ex03_tokens", ids), named("ada_ex03", ids)
    (Found(learner=None, exercise='ex03_tokens'), Found(learner='ada', exercise='ex03_tokens'))
    >>> named("Lovelace Ada-4711 EX3 (2)", ids)
    Found(learner='Lovelace Ada-4711', exercise='ex03_tokens')
    >>> named("ex03_leases", ids), named("ex99", ids), named("index03", ids)
    (None, None, None)
    """
    match = NAMED.fullmatch(LATE.sub("", stem.strip()))
    exercise = ids.get(int(match["number"])) if match else None
    if match is None or exercise is None:
        return None
    topic = match["topic"].lower().lstrip("_")
    if topic and topic != exercise.partition("_")[2]:
        return None
    return Found(match["learner"], exercise)


def recognise(path: PurePath, ids: Mapping[int, str]) -> Submission | str:
    r"""Tell whose the file at this path in the folder is, or why nobody can tell.

    >>> from pathlib import PureWindowsPath
    >>> ids = {3: "ex03_tokens"}
    >>> one = recognise(PureWindowsPath(r"ada\answers\ex03_tokens.py"), ids)
    >>> one.learner, one.exercise
    ('ada', 'ex03_tokens')
    >>> recognise(PureWindowsPath(r"ex03\ada.py"), ids).learner
    'ada'
    >>> recognise(PureWindowsPath("ex03_tokens.py"), ids)
    "its name doesn't say whose it is"
    """
    if path.suffix.lower() not in GRADED:
        return "no Python file and no notebook"
    folders = [ZIP.sub("", one) for one in path.parts[:-1]]
    found = named(path.stem, ids)
    of_folder = named(folders[0], ids) if folders else None
    if of_folder is not None:
        if found is not None and found.exercise != of_folder.exercise:
            return "its name and its folder stand for different exercises"
        if of_folder.learner is None:  # a folder for each exercise
            folders = folders[1:]
            found = found or Found(None if folders else path.stem, of_folder.exercise)
        else:
            folders, found = [of_folder.learner], of_folder
    if found is None:
        return "its name doesn't say which exercise it is"
    learner = _without_numbers((folders[0] if folders else found.learner or "").strip())
    if not learner:
        return "its name doesn't say whose it is"
    if len(learner) > LONGEST_LEARNER or not learner.isprintable():
        return "the learner's name is too long, or no name"
    return Submission(learner, found.exercise, path)


def _without_numbers(name: str) -> str:
    """Take from a learner's name what a course system adds to it, which is another thing each time.

    >>> _without_numbers("Zoë Löwe_99_assignsubmission_file"), _without_numbers("lovelaceada_LATE_4711_1234")
    ('Zoë Löwe', 'lovelaceada')
    """
    match = next((found for one in COURSE_SYSTEMS if (found := one.fullmatch(name))), None)
    return match["learner"] if match else name


def sort_out(
    listing: Listing,
    exercises: Sequence[str],
    learner: str | None = None,
    due: float = math.inf,
    only: Sequence[str] = (),
) -> Sorted:
    """Sort the files of a folder into submissions and others.

    Of several answers of one learner to one exercise the newest counts. One whose own name tells the exercise
    comes before one that only lies in the exercise's folder. Of those saved at the same time, the one with the
    higher numbers in its name counts: course systems and browsers number a second one.

    Args:
        listing: What lies in the folder.
        exercises: The ids of all exercises.
        learner: Whose the whole folder is, if it is one learner's.
        due: What was saved after this instant (in seconds since the epoch) came late, like what is called so.
        only: The exercises that are graded; by default all. Answers to others are passed over.
    """
    ids = {int(one[2:4]): one for one in exercises}
    taken: dict[tuple[str, str], list[Submission]] = {}
    others = [*listing.refused]
    for path in listing.files:
        if OF_THE_KIT.fullmatch(path.name):
            continue
        one = recognise(type(path)("-", path) if learner else path, ids)
        if isinstance(one, str):
            others.append((path, one))
            continue
        if only and one.exercise not in only:
            continue
        one = Submission(learner or one.learner, one.exercise, path)
        taken.setdefault((one.learner, one.exercise), []).append(one)
    submissions = list[Submission]()
    older: dict[str, tuple[str, ...]] = {}

    def rank(one: Submission) -> tuple[bool, float, list[int]]:
        numbers = [int(digits) for digits in re.findall(r"[0-9]{1,18}", one.path.stem)]
        return named(one.path.stem, ids) is not None, listing.saved_at.get(one.path, 0.0), numbers

    for (name, exercise), answers in taken.items():
        best = max(answers, key=rank)
        submissions.append(best)
        for one in answers:
            if one is not best:
                older[name] = (*older.get(name, ()), one.path.as_posix())
                others.append((one.path, f"{name} has another answer to {exercise}: {best.path} is graded"))
    submissions.sort(key=lambda one: (in_order(one.learner), one.exercise))
    late: dict[str, tuple[str, ...]] = {}
    for one in submissions:
        by = listing.saved_at.get(one.path, 0.0) - due
        if by > 0 or any(CALLED_LATE.search(part) for part in (one.path.stem, *one.path.parts[:-1])):
            words = f"{one.exercise[:4]} by {_duration(by)}" if by > 0 else one.exercise[:4]
            late[one.learner] = (*late.get(one.learner, ()), words)
    return Sorted(tuple(submissions), tuple(others), older, late)


def _duration(seconds: float) -> str:
    """Say roughly how late something is.

    >>> _duration(59), _duration(7_300), _duration(200_000)
    ('1 min', '2 h', '2 days')
    """
    for unit, length in (("days", 86_400), ("h", 3_600)):
        if seconds >= 2 * length:
            return f"{seconds / length:.0f} {unit}"
    return f"{math.ceil(seconds / 60)} min"


def files_below(folder: Path, most: int = MOST_FILES) -> Listing:
    """List the files below a folder, each as it lies in it. Hidden files and folders are passed over.

    A zip file counts as a folder, also as the whole one.

    Raises:
        ExerciseError: There is no such folder, or it holds more files than any class hands in.
    """
    if folder.is_file() and ZIP.search(folder.name):
        return _with_archives(folder.parent, Listing((PurePath(folder.name),)), most, below=folder.name)
    if not folder.is_dir():
        raise ExerciseError(f"There is no folder {folder}.")
    files: list[PurePath] = []
    refused: list[tuple[PurePath, str]] = []

    def unreadable(problem: OSError) -> None:
        where = Path(problem.filename) if problem.filename else folder
        refused.append((PurePath(where.relative_to(folder)), f"it cannot be read: {problem.strerror}"))

    for place, folders, names in os.walk(folder, onerror=unreadable):
        folders[:] = [one for one in folders if one[0] != "." and one.lower() not in PASSED_OVER]
        paths = [Path(place, name) for name in names if name[0] != "."]
        links = {path for path in (*paths, *(Path(place, one) for one in folders)) if path.is_symlink()}
        refused += [(PurePath(path.relative_to(folder)), LINK) for path in links]
        files += [PurePath(path.relative_to(folder)) for path in paths if path not in links]
        _demand_few(folder, files, refused, most)
    saved_at = {path: (folder / path).lstat().st_mtime for path in files}
    return _with_archives(folder, Listing(tuple(files), tuple(refused), saved_at), most)


def _with_archives(folder: Path, listing: Listing, most: int, below: str = "") -> Listing:
    """Put what is in each zip file in the place of the file; `below` is what no path begins with."""
    files: list[PurePath] = []
    refused, saved_at = [*listing.refused], {**listing.saved_at}
    for path in listing.files:
        if not ZIP.search(path.name):
            files.append(path)
            continue
        try:
            inside = list(islice(members(folder / path), most + 1))
        except OSError as problem:
            refused.append((path, f"it cannot be read: {problem.strerror}"))
            continue
        for member, saved in inside:
            if not any(part[0] == "." or part.lower() in PASSED_OVER for part in member.parts):
                whole = (path / member).relative_to(below)
                files.append(whole)
                saved_at[whole] = saved
        _demand_few(folder, files, refused, most)
    return Listing(tuple(sorted(files)), tuple(sorted(refused)), saved_at)


def _demand_few(folder: Path, files: Sized, refused: Sized, most: int) -> None:
    if len(files) + len(refused) > most:
        raise ExerciseError(f"{folder} holds more than {most} files. Is it the folder of the submissions?")


def keep(folder: Path, found: Sorted, to: Path) -> None:
    """Copy all submissions before the first is run: an answer could write over those of others.

    Unreadable files are left out; the grading reports them.
    """
    for one in found.submissions:
        target = to / one.path
        target.parent.mkdir(parents=True, exist_ok=True)
        with suppress(OSError):
            packed = read_member(folder / one.path, LARGEST_NOTEBOOK_BYTES)
            target.write_bytes(
                read_regular(folder / one.path, LARGEST_NOTEBOOK_BYTES) if packed is None else packed
            )


UNREADABLE = (zipfile.BadZipFile, NotImplementedError, RuntimeError, OSError, EOFError, ValueError)


def members(archive: Path) -> Iterator[tuple[PurePosixPath, float]]:
    """Yield the files in a zip file, each with the time at which it was saved.

    Raises:
        OSError: It is damaged, or no zip file.
    """
    try:
        with zipfile.ZipFile(archive) as opened:
            listed = opened.infolist()
    except UNREADABLE as problem:
        raise OSError(0, "it isn't a zip file, or it's damaged") from problem
    for one in listed:
        path = PurePosixPath(one.filename)
        if not one.is_dir() and not path.is_absolute() and ".." not in path.parts:
            yield path, _saved_at(one)


def read_member(path: Path, most_bytes: int) -> bytes | None:
    """Read a file that is in a zip file, one byte more than `most_bytes` at most; None if it is in none.

    Raises:
        OSError: It cannot be read: damaged, or locked with a password.
    """
    archive = next((one for one in path.parents if one.is_file()), None)
    if archive is None:
        return None
    try:
        with zipfile.ZipFile(archive) as opened, opened.open(path.relative_to(archive).as_posix()) as file:
            return file.read(most_bytes + 1)
    except (*UNREADABLE, KeyError) as problem:
        raise OSError(0, f"it cannot be unpacked: {problem}") from problem


def _saved_at(one: zipfile.ZipInfo) -> float:
    try:
        return datetime(*one.date_time).timestamp()  # noqa: DTZ001  a zip file has the local time
    except (ValueError, OverflowError, OSError):
        return 0.0
