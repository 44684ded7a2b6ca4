"""Finds the learners in folders and files that people arranged themselves.

Each path gives a trail of names: `CS 340/Section A/ada/answers/ex01.py` gives CS 340, Section A and ada. The
download is read level by level. A name with several people below it wraps them; any other is a learner.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import PurePosixPath

from exercises.grader.classroom.file_names import ENDINGS, EXERCISE, NameReader, folded, spaced
from exercises.grader.classroom.layouts import Upload

SECTION = re.compile(
    r"(?:sec|section|group|class|cohort|tutorial|recitation|period)(?:[ -]*\d+\w?|[ -]+\w+|\w)"
)
LONGEST_NAME = 100


@dataclass(frozen=True, slots=True)
class _Step:
    """A name on the way to a file; `home` is the folder with that name, or the folder of the file with it."""

    name: str
    home: tuple[str, ...]
    is_folder: bool
    person_first: bool


@dataclass(frozen=True, slots=True)
class _File:
    path: PurePosixPath
    exercises: Sequence[str]  # that it answers
    trail: tuple[_Step, ...]
    keys: tuple[str, ...]  # the trail's names, folded
    is_numbered: bool
    is_late: bool


def plain(
    answers: Mapping[PurePosixPath, Sequence[str]], names: NameReader, wrappers: Collection[PurePosixPath] = ()
) -> list[Upload]:
    """Say whose each file is. One that is nobody's is left out.

    Args:
        answers: Every file, with the exercises that it answers.
        names: Reads the names of files and folders.
        wrappers: Folders that are known to be no learner's.
    """
    files = [_traced(path, exercises, names, wrappers) for path, exercises in answers.items()]
    if any(one.trail and one.exercises for one in files):
        shared = {*wrappers, *(folder for one in files if one.trail for folder in one.path.parents)}
        files = [one if one.trail or not one.exercises else _taken_literally(one, shared) for one in files]
    learners: list[tuple[int, list[_File], str]] = []
    level = 0
    while groups := _grouped(files, level):
        files = []
        wraps = _wrapping(groups, level)
        for key, group in groups.items():
            if key in wraps:
                files += group
            elif any(one.exercises or one.is_numbered or one.trail[level].is_folder for one in group):
                crowd = sorted(_crowd(group, level))
                doubt = (
                    f"The folder may hold the work of several people: {', '.join(crowd[:5])}." if crowd else ""
                )
                learners.append((level, group, doubt))
        level += 1
    namesakes = Counter(group[0].keys[level] for level, group, _ in learners)
    return [
        upload
        for level, group, doubt in learners
        for upload in _uploads(group, level, doubt, has_namesake=namesakes[group[0].keys[level]] > 1)
    ]


def _traced(
    path: PurePosixPath, exercises: Sequence[str], names: NameReader, wrappers: Collection[PurePosixPath]
) -> _File:
    read = [*map(names.folder, path.parts[:-1]), names.file(path.name)]
    if path.suffix.lower() == ".zip":  # it couldn't be opened, and stands for a folder
        read[-1] = names.folder(path.name)
    trail: list[_Step] = []
    for place, name in enumerate(read):
        if wrappers and PurePosixPath(*path.parts[: place + 1]) in wrappers:
            continue
        # In `Ada Quill/ada_ex01.py` the file names nobody new.
        is_repeated = trail and {*folded(name.person).split()} <= {*folded(trail[-1].name).split()}
        if name.person and not is_repeated and len(name.person) <= LONGEST_NAME and name.person.isprintable():
            is_folder = place < len(read) - 1 or path.suffix.lower() == ".zip"
            trail.append(_Step(name.person, path.parts[: place + is_folder], is_folder, name.person_first))
    keys = tuple(folded(step.name) for step in trail)
    return _File(path, exercises, tuple(trail), keys, read[-1].is_numbered, any(one.is_late for one in read))


def _taken_literally(file: _File, shared: Collection[PurePosixPath]) -> _File:
    """Beside ada and bo, `main/ex01.py` or `late_ex01.py` is a learner too, however common the word."""
    for path in (*reversed(file.path.parents[:-1]), file.path):
        name = EXERCISE.split(ENDINGS.sub("", spaced(path.name)))[0].strip(" _.+-")
        if path not in shared and name and name.isprintable() and (path != file.path or file.is_numbered):
            is_folder = path != file.path
            step = _Step(name, path.parts if is_folder else path.parts[:-1], is_folder, not is_folder)
            return replace(file, trail=(step,), keys=(folded(name),), is_late=False)
    return file


def _grouped(files: Iterable[_File], level: int) -> dict[tuple[str, ...], list[_File]]:
    groups: dict[tuple[str, ...], list[_File]] = {}
    for one in files:
        if len(one.keys) > level:
            groups.setdefault(one.keys[: level + 1], []).append(one)
    return groups


def _wrapping(groups: Mapping[tuple[str, ...], list[_File]], level: int) -> set[tuple[str, ...]]:
    """Return the names of this level that aren't learners, but have learners below them."""
    answers = {key: mine for key, group in groups.items() if (mine := [one for one in group if one.exercises])}
    direct = {key for key, mine in answers.items() if any(len(one.keys) == level + 1 for one in mine)}
    crowds = {key: crowd for key, mine in answers.items() if (crowd := _crowd(mine, level))}
    people = len(set[str]().union(*crowds.values()))
    # The level decides together: one learner with two project folders isn't a section, and a section with a
    # single learner is one.
    if people > len(direct | crowds.keys()) and people >= len(answers):
        return crowds.keys() | (answers.keys() - direct)
    return {
        key
        for key in answers.keys() - direct
        if SECTION.fullmatch(key[-1])
        or (len(answers) == 1 and all(one.trail[level + 1].is_folder for one in answers[key]))
    }


def _crowd(group: Sequence[_File], level: int) -> set[str]:
    """Return the people below a name, if there are several: they answer one exercise, or sign their files."""
    answers = [one for one in group if one.exercises]
    below = [one for one in answers if len(one.keys) > level + 1]
    if len(below) < len(answers):  # beside ex01.py, the second word of ex01_heap.py is a remark
        below = [one for one in below if one.trail[level + 1].is_folder or one.trail[level + 1].person_first]
    by_exercise: dict[str, set[str]] = {}
    for one in below:
        for exercise in one.exercises:
            by_exercise.setdefault(exercise, set()).add(one.keys[level + 1])
        if one.trail[level + 1].person_first:
            by_exercise.setdefault("signed", set()).add(one.keys[level + 1])
    deeper = {key[-1]: _crowd(inner, level + 1) for key, inner in _grouped(below, level + 1).items()}
    if not any(deeper.values()) and all(len(people) == 1 for people in by_exercise.values()):
        return set()
    return set[str]().union(*(crowd or {name} for name, crowd in deeper.items()))


def _uploads(group: Sequence[_File], level: int, doubt: str, *, has_namesake: bool) -> Iterator[Upload]:
    trail = group[0].trail[: level + 1]
    learner = Upload(PurePosixPath(), trail[-1].name, "", PurePosixPath(), doubt=doubt)
    if has_namesake:
        doubt = f"{doubt} Another folder has a learner of this name too; each has a row.".strip()
        learner = replace(learner, id="/".join(step.name for step in trail), doubt=doubt)
    for one in group:
        yield replace(
            learner, path=one.path, own_path=one.path, is_late=one.is_late, home=one.trail[level].home
        )
