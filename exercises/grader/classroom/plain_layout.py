"""Finds the learners in folders and files that people arranged themselves.

Each path gives a trail of names: `CS 340/Section A/ada/answers/ex01.py` gives CS 340, Section A and ada. The
download is read level by level. A name with several people below it is a wrapper, such as a section.
Any other name is a learner.
Where folders can't show that, as with `Mon/ada` and `ada/heap`, the roster decides, or else the teacher.
"""

import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import PurePosixPath

from exercises.grader.classroom.file_names import ENDINGS, EXERCISE, NameReader, folded, spaced
from exercises.grader.classroom.layouts import Upload

SECTION = re.compile(
    r"(?:sec|section|group|class|cohort|tutorial|recitation|period)(?:[ -]*\d+\w?|[ -]+\w+|\w)"
)
# These can be people's names too, so they only confirm what the folders already suggest.
LIKE_A_SECTION = re.compile(
    r"(?:mon|tues?|wed(?:nes)?|thu(?:rs?)?|fri|sat(?:ur)?|sun)(?:day)?\b.*"
    r"|morning|afternoon|evening|room\b.*|\w"
)
MOST_PROJECTS = 3  # a folder with more names below it is no single learner's
_MONTH, _DAY = r"(?:0?[1-9]|1[0-2])", r"(?:0?[1-9]|[12]\d|3[01])"
_MONTH_NAME = (
    r"(?:jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?"
    r"|sept?|september|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?)"
)
# What people put behind their name when they hand in again. After a space, Late or New is a surname.
AGAIN = re.compile(
    r"(?i)(?:[ _.(-]+(?:re-?sub\w*|redo|retry|revised|revision|corrected"
    r"|corrections?|again|copy|latest|update|fix"
    rf"|20\d\d[ _.-]{_MONTH}[ _.-]{_DAY}(?:[ _.T-]\d[\d_.-]*)?|20\d\d(?:0[1-9]|1[0-2])[0-3]\d"
    rf"|{_DAY}[ _.-]{_DAY}(?:[ _.-]20\d\d)?|{_MONTH_NAME}[ _.-]?{_DAY}|{_DAY}[ _.-]?{_MONTH_NAME})"
    r"|[_(-](?:new|old|late|second))(?:[ _-]?\d)?\)?$"
)
LONGEST_NAME = 100


@dataclass(frozen=True, slots=True)
class _Step:
    """A part of a path that may name a person. `home` is that folder, or the folder that holds that file."""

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
    answers: Mapping[PurePosixPath, Sequence[str]],
    names: NameReader,
    wrappers: Collection[PurePosixPath],
    is_enrolled: Callable[[str], bool],
) -> list[Upload]:
    """Find each file's learner from the names in its path. A file without a learner is left out.

    Args:
        answers: Every file, with the exercises that it answers.
        names: Reads the names of files and folders.
        wrappers: Folders that are known to be no learner's.
        is_enrolled: Tells whether a name fits somebody on the roster.
    """
    files = [_traced(path, exercises, names, wrappers) for path, exercises in answers.items()]
    if any(one.trail and one.exercises for one in files):
        shared = {*wrappers, *(folder for one in files if one.trail for folder in one.path.parents)}
        files = [one if one.trail or not one.exercises else _taken_literally(one, shared) for one in files]
    learners: list[tuple[int, list[_File], str]] = []
    doubts: dict[tuple[str, ...], str] = {}  # by the names that lead to a folder
    level = 0
    while groups := _grouped(files, level):
        files = []
        wraps = _wrapping(groups, level)
        by_roster = _wrapping_by_roster(groups, level, is_enrolled)
        doubts |= {key: why for key, why in _doubts(groups, level, wraps).items() if key not in by_roster}
        for key, group in groups.items():
            if by_roster.get(key, key in wraps):
                files += group
            elif any(one.exercises or one.is_numbered or one.trail[level].is_folder for one in group):
                crowd = [] if key in by_roster else sorted(_crowd(group, level))
                doubt = doubts.get(key) or doubts.get(key[:-1], "")
                if crowd:
                    doubt = f"The folder may hold the work of several people: {', '.join(crowd[:5])}."
                learners.append((level, group, doubt))
        level += 1
    twice = _listed_twice({group[0].trail[level].name for level, group, _ in learners}, is_enrolled)
    learners = [
        (level, group, f"{doubt} {twice.get(group[0].trail[level].name, '')}".strip())
        for level, group, doubt in learners
    ]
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
    """Return the file with a generic word in its path taken as its learner's name, like `main/ex01.py`."""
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
    """Return the folders at this depth that aren't learners but contain learners, such as sections."""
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


def _wrapping_by_roster(
    groups: Mapping[tuple[str, ...], list[_File]], level: int, is_enrolled: Callable[[str], bool]
) -> dict[tuple[str, ...], bool]:
    """Return whether each folder holds learners (True) or is one (False), where the roster shows that."""
    decided = {}
    for key, group in groups.items():
        answers = [one for one in group if one.exercises]
        below = {step.name for one in answers for step in one.trail[level + 1 :]}
        if not below:
            continue
        is_learner, has_learners = is_enrolled(group[0].trail[level].name), any(map(is_enrolled, below))
        has_own_answer = any(len(one.keys) == level + 1 for one in answers)
        if is_learner != has_learners and (is_learner or not has_own_answer):
            decided[key] = has_learners
    return decided


def _doubts(
    groups: Mapping[tuple[str, ...], list[_File]], level: int, wraps: Collection[tuple[str, ...]]
) -> dict[tuple[str, ...], str]:
    """Return a warning for each folder at this depth that could be either a section or a learner."""
    answers = {key: mine for key, group in groups.items() if (mine := [one for one in group if one.exercises])}
    if len(answers) <= 1 or any(SECTION.fullmatch(key[-1]) for key in answers):
        return {}
    advice = "Pass a --roster that has the learner, or rename the folders."
    if wraps:
        if any(
            LIKE_A_SECTION.fullmatch(key[-1]) or len(_crowd(answers[key], level)) > MOST_PROJECTS
            for key in wraps
        ):
            return {}
        return {
            key: f"{answers[key][0].trail[level].name} is read as a section, but may be the learner. {advice}"
            for key in wraps
        }
    inner: dict[tuple[str, ...], str] = {}
    for key, mine in answers.items():
        steps = [step for one in mine for step in one.trail[level + 1 : level + 2]]
        if len(steps) < len(mine) or not all(step.is_folder or step.person_first for step in steps):
            return {}  # this name has an answer of its own, so the level is the learners'
        inner[key] = steps[0].name
    # A project's name comes again in other learners' folders, or repeats its learner's name.
    if len({*map(folded, inner.values())}) < len(inner) or any(
        word in folded(name) for key, name in inner.items() for word in re.findall(r"\w{3,}", key[-1])
    ):
        return {}
    return {key: f"This may be a section, and {name} the learner. {advice}" for key, name in inner.items()}


def _listed_twice(names: Collection[str], is_enrolled: Callable[[str], bool]) -> dict[str, str]:
    """Return a warning for each name that differs from another only by a date or a word like `resubmission`."""
    whole = {*map(folded, names)}
    by_stem: dict[str, list[str]] = {}
    for name in sorted(names):
        stem = name
        while (shorter := AGAIN.sub("", stem)) != stem:
            stem = shorter
        # `ada_2` counts only beside `ada`: `student_1` and `student_2` are two people.
        unnumbered = folded(re.sub(r"[ _-]\d$", "", stem))
        by_stem.setdefault(unnumbered if unnumbered in whole else folded(stem), []).append(name)
    return {
        name: f"This may be the same person as {alike[1] if name == alike[0] else alike[0]}; each has a row."
        for stem, alike in by_stem.items()
        if any(map(str.isalpha, stem)) and len({*map(folded, alike)}) > 1 and not all(map(is_enrolled, alike))
        for name in alike
    }


def _crowd(group: Sequence[_File], level: int) -> set[str]:
    """Return the names inside a folder if they seem to be several people; otherwise an empty set."""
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
