"""Reads the names in a file's path, among which plain_layout.py then chooses the learner's.

These names, outermost first, are the file's *trail*. Words that name nobody, like "answers" or "newest_wins",
are left out:

    CS 340/Section A/ada/answers/newest_wins.py  ->  CS 340, Section A, ada
    Monday/bo_newest_wins.py                     ->  Monday, bo

A `NameReader` parses one part of a path. Its result's `person` is what is left without the exercise and such
words: "bo" for `bo_newest_wins.py`, and "" for `answers`. `normalize_case_and_spaces` puts a name in lower case
with spaces for underscores, to compare spellings.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import PurePosixPath

from exercises.classroom.downloads.exercise_names import split_at_exercises
from exercises.classroom.downloads.file_names import ENDINGS, NameReader
from exercises.classroom.downloads.spelling import normalize_case_and_spaces, normalize_spaces

MAX_NAME_CHARS = 100  # anything longer isn't treated as a name


@dataclass(frozen=True, slots=True)
class PathName:
    """One name in a file's path that may be the learner's.

    Args:
        name: As the path spells it.
        home: The parts of the path of the folder with this name, or of the folder that holds the file.
        is_folder: Whether it's a folder's name, and not the file's own.
        is_before_exercise: Whether an exercise follows it, as in ada_newest_wins.py.
    """

    name: str
    home: tuple[str, ...]
    is_folder: bool
    is_before_exercise: bool

    @property
    def is_likely_a_person(self) -> bool:
        """Whether the name is that of a folder, or comes before the exercise in a file's name.

        A word after the exercise, like `heap` in newest_wins_heap.py, may be only a remark.
        """
        return self.is_folder or self.is_before_exercise


@dataclass(frozen=True, slots=True)
class TrailedFile:
    """A file of the download, with the names in its path that may be the learner's (its trail)."""

    path: PurePosixPath
    exercises: Sequence[str]  # the ids of those that it answers
    trail: tuple[PathName, ...]
    mentions_exercise: bool  # whether its name has any exercise, even an unknown one like ex99
    is_late: bool


def read_possible_owner_names(
    answers: Mapping[PurePosixPath, Sequence[str]],
    names: NameReader,
    ignored_folders: Collection[PurePosixPath],
) -> list[TrailedFile]:
    """Return each file with the names in its path that may be the learner's, if there are any.

    Args:
        answers: Every file, with the exercises that it answers.
        names: Reads the names of files and folders.
        ignored_folders: Folders that are known to be no learner's.
    """
    files = [
        _read_names_in_path(path, exercises, names, ignored_folders) for path, exercises in answers.items()
    ]
    if not any(file.trail and file.exercises for file in files):
        return files

    # "main" usually names nobody. But beside `ada/newest_wins.py`, `main/newest_wins.py` must be somebody's.
    # A folder is shared if it holds a file that has a trail. A shared folder can't name such an owner.
    shared_folders = set(ignored_folders)
    for file in files:
        if file.trail:
            shared_folders.update(file.path.parents)
    return [
        _add_fallback_owner_name(file, shared_folders) if file.exercises and not file.trail else file
        for file in files
    ]


def _read_names_in_path(
    path: PurePosixPath, exercises: Sequence[str], names: NameReader, ignored_folders: Collection[PurePosixPath]
) -> TrailedFile:
    is_zip = path.suffix.lower() == ".zip"  # a zip file that couldn't be opened counts as a folder
    file_name = names.folder(path.name) if is_zip else names.file(path.name)
    all_names = [*map(names.folder, path.parts[:-1]), file_name]

    trail: list[PathName] = []
    for depth, name in enumerate(all_names, 1):
        parts = path.parts[:depth]
        if ignored_folders and PurePosixPath(*parts) in ignored_folders:
            continue
        if not name.person or len(name.person) > MAX_NAME_CHARS or not name.person.isprintable():
            continue
        # In `Ada Quill/ada_newest_wins.py` the file names nobody new.
        if trail and set(normalize_case_and_spaces(name.person).split()) <= set(
            normalize_case_and_spaces(trail[-1].name).split()
        ):
            continue
        is_folder = is_zip or depth < len(all_names)
        home = parts if is_folder else parts[:-1]
        trail.append(PathName(name.person, home, is_folder, is_before_exercise=name.is_person_first))

    is_late = any(name.is_late for name in all_names)
    return TrailedFile(path, exercises, tuple(trail), file_name.mentions_exercise, is_late)


def _add_fallback_owner_name(file: TrailedFile, shared_folders: Collection[PurePosixPath]) -> TrailedFile:
    """Return the file with the outermost name in its path as its owner, skipping shared folders.

    Even a generic name like "main" is accepted.
    """
    outermost_first = list(reversed(file.path.parents[:-1]))  # the last parent is "."
    if file.mentions_exercise:
        outermost_first.append(file.path)

    for path in outermost_first:
        stem = ENDINGS.sub(
            "", normalize_spaces(path.name)
        )  # with plain spaces, and without endings such as ".py"
        name = split_at_exercises(stem)[0].strip(" _.+-")  # "main" of "main_newest_wins"
        if path in shared_folders or not name or not name.isprintable():
            continue
        if path == file.path:
            owner = PathName(name, path.parts[:-1], is_folder=False, is_before_exercise=True)
        else:
            owner = PathName(name, path.parts, is_folder=True, is_before_exercise=False)
        return replace(file, trail=(owner,), is_late=False)  # here, "late" can only be the learner's name
    return file
