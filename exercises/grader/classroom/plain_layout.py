"""Finds the learners in folders and files that people arranged themselves.

Each path gives a trail of names: `CS 340/Section A/ada/answers/ex01.py` gives CS 340, Section A and ada. The
download is read level by level. A name with several people below it is a wrapper, such as a section.
Any other name is a learner.
Where folders can't show that, as with `Mon/ada` and `ada/heap`, the roster decides, or else the teacher.
"""

import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import PurePosixPath

from exercises.grader.classroom.file_names import ENDINGS, EXERCISE, NameReader, folded, spaced
from exercises.grader.classroom.layouts import Upload

# A folded name like "section a", "group-2" or "sec1".
SECTION = re.compile(
    r"(?:sec|section|group|class|cohort|tutorial|recitation|period)(?:[ -]*\d+\w?|[ -]+\w+|\w)"
)
# These can be people's names too, so they only confirm what the folders already suggest.
LIKE_A_SECTION = re.compile(
    r"(?:mon|tues?|wed(?:nes)?|thu(?:rs?)?|fri|sat(?:ur)?|sun)(?:day)?\b.*"
    r"|morning|afternoon|evening|room\b.*|\w"
)
MOST_PROJECTS = 3  # a folder with more names below it is no single learner's
_MONTH = r"(?:0?[1-9]|1[0-2])"
_DAY = r"(?:0?[1-9]|[12]\d|3[01])"
_MONTH_NAME = (
    r"(?:jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?"
    r"|sept?|september|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?)"
)
# What people put behind their name when they hand in again. After a space, Late or New is a surname.
AGAIN = re.compile(
    rf"""
    (?: [ _.(-]+
        (?: re-?sub\w* | redo | retry | revised | revision | corrected | corrections? | again | copy
          | latest | update | fix
          | 20\d\d[ _.-]{_MONTH}[ _.-]{_DAY} (?:[ _.T-]\d[\d_.-]*)?  # 2026-03-01, perhaps with a time
          | 20\d\d(?:0[1-9]|1[0-2])[0-3]\d                           # 20260301
          | {_DAY}[ _.-]{_DAY} (?:[ _.-]20\d\d)?                     # 1.3.2026 or 3-1
          | {_MONTH_NAME}[ _.-]?{_DAY} | {_DAY}[ _.-]?{_MONTH_NAME}
        )
      | [_(-](?:new|old|late|second)
    )
    (?:[ _-]?\d)? \)? $
    """,
    re.IGNORECASE | re.VERBOSE,
)
LONGEST_NAME = 100
ADVICE = "Pass a --roster that has the learner, or rename the folders."


@dataclass(frozen=True, slots=True)
class _Step:
    """A part of a path that may name a person. `home` is that folder, or the folder that holds that file."""

    name: str
    home: tuple[str, ...]
    is_folder: bool
    person_first: bool

    @property
    def is_likely_a_person(self) -> bool:
        """Whether it's a folder, or stands before an exercise. In ex01_heap.py, `heap` may be a remark."""
        return self.is_folder or self.person_first


Key = tuple[str, ...]
"""The start of a trail, with its names folded. It stands for a folder, or for the files with one name."""


@dataclass(frozen=True, slots=True)
class _File:
    """A file with the trail of names that leads to it. A level is an index into that trail."""

    path: PurePosixPath
    exercises: Sequence[str]  # that it answers
    trail: tuple[_Step, ...]
    keys: Key  # the trail's names, folded
    is_numbered: bool
    is_late: bool

    def ends_at(self, level: int) -> bool:
        """Return whether the name at this level is the last of its trail."""
        return len(self.trail) == level + 1


Groups = Mapping[Key, list[_File]]


@dataclass(slots=True)
class _Learner:
    """A name that is taken for a learner, with the files below it, and why the teacher should check that."""

    level: int
    files: list[_File]
    doubt: str

    @property
    def name(self) -> str:
        return self.files[0].trail[self.level].name

    def add_doubt(self, doubt: str) -> None:
        self.doubt = f"{self.doubt} {doubt}".strip()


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
    files = [_with_trail(path, exercises, names, wrappers) for path, exercises in answers.items()]
    if any(file.trail and file.exercises for file in files):
        files = _with_generic_names(files, wrappers)

    learners = _learners(files, is_enrolled)
    same_person = _listed_twice({learner.name for learner in learners}, is_enrolled)
    name_counts = Counter(folded(learner.name) for learner in learners)

    uploads = []
    for learner in learners:
        learner.add_doubt(same_person.get(learner.name, ""))
        id = ""  # only namesakes get one, their path, so that their files aren't merged
        if name_counts[folded(learner.name)] > 1:
            learner.add_doubt("Another folder has a learner of this name too; each has a row.")
            id = "/".join(step.name for step in learner.files[0].trail[: learner.level + 1])
        for file in learner.files:
            home = file.trail[learner.level].home
            uploads.append(
                Upload(
                    file.path, learner.name, id, file.path, is_late=file.is_late, doubt=learner.doubt, home=home
                )
            )
    return uploads


def _with_trail(
    path: PurePosixPath, exercises: Sequence[str], names: NameReader, wrappers: Collection[PurePosixPath]
) -> _File:
    """Return a file with its trail: the parts of its path that may name a person, outermost first."""
    is_zip = path.suffix.lower() == ".zip"  # it couldn't be opened, and stands for a folder
    file_name = names.folder(path.name) if is_zip else names.file(path.name)
    all_names = [*map(names.folder, path.parts[:-1]), file_name]

    trail: list[_Step] = []
    for depth, name in enumerate(all_names, 1):
        parts = path.parts[:depth]
        if wrappers and PurePosixPath(*parts) in wrappers:
            continue
        if not name.person or len(name.person) > LONGEST_NAME or not name.person.isprintable():
            continue
        # In `Ada Quill/ada_ex01.py` the file names nobody new.
        if trail and set(folded(name.person).split()) <= set(folded(trail[-1].name).split()):
            continue
        is_folder = is_zip or depth < len(all_names)
        trail.append(_Step(name.person, parts if is_folder else parts[:-1], is_folder, name.person_first))

    keys = tuple(folded(step.name) for step in trail)
    is_late = any(name.is_late for name in all_names)
    return _File(path, exercises, tuple(trail), keys, file_name.is_numbered, is_late)


def _with_generic_names(files: Sequence[_File], wrappers: Collection[PurePosixPath]) -> list[_File]:
    """Give a trail to each answer that has none. Beside `ada/ex01.py`, `main/ex01.py` is somebody's too."""
    shared_folders = set(wrappers)
    for file in files:
        if file.trail:
            shared_folders.update(file.path.parents)
    return [
        _taken_literally(file, shared_folders) if file.exercises and not file.trail else file for file in files
    ]


def _taken_literally(file: _File, shared_folders: Collection[PurePosixPath]) -> _File:
    """Return the file with the outermost word of its own path taken as its learner's name."""
    outermost_first = list(reversed(file.path.parents[:-1]))
    if file.is_numbered:
        outermost_first.append(file.path)

    for path in outermost_first:
        name = EXERCISE.split(ENDINGS.sub("", spaced(path.name)))[0].strip(" _.+-")
        if path in shared_folders or not name or not name.isprintable():
            continue
        if path == file.path:
            step = _Step(name, path.parts[:-1], is_folder=False, person_first=True)
        else:
            step = _Step(name, path.parts, is_folder=True, person_first=False)
        return replace(file, trail=(step,), keys=(folded(name),), is_late=False)
    return file


def _learners(files: list[_File], is_enrolled: Callable[[str], bool]) -> list[_Learner]:
    """Go down the trails level by level. A name is either a learner, or a wrapper whose files go on."""
    learners = []
    doubts: dict[Key, str] = {}
    level = 0
    while groups := _grouped(files, level):
        answers = _grouped([file for file in files if file.exercises], level)
        wrappers = _wrappers(answers, level)
        by_roster = _wrappers_by_roster(groups, level, is_enrolled)
        doubts |= {key: why for key, why in _doubts(answers, level, wrappers).items() if key not in by_roster}

        files = []  # those in wrappers, which go on to the next level
        for key, group in groups.items():
            is_wrapper = by_roster.get(key, key in wrappers)
            if is_wrapper:
                files += group
            elif any(file.exercises or file.is_numbered or file.trail[level].is_folder for file in group):
                # A doubt about a wrapper goes to the learners in it.
                doubt = doubts.get(key) or doubts.get(key[:-1], "")
                if key not in by_roster and (people := sorted(_people_inside(group, level))):
                    doubt = f"The folder may hold the work of several people: {', '.join(people[:5])}."
                learners.append(_Learner(level, group, doubt))
        level += 1
    return learners


def _grouped(files: Iterable[_File], level: int) -> Groups:
    """Group files by their trails down to this level. A file with a shorter trail is left out."""
    groups: dict[Key, list[_File]] = {}
    for file in files:
        if len(file.keys) > level:
            groups.setdefault(file.keys[: level + 1], []).append(file)
    return groups


def _wrappers(answers: Groups, level: int) -> set[Key]:
    """Return the folders at this level that aren't learners but contain learners, such as sections."""
    with_own_answer = {key for key, files in answers.items() if any(file.ends_at(level) for file in files)}
    without_own_answer = answers.keys() - with_own_answer
    crowded = set()  # the folders that seem to hold several people
    people: set[str] = set()
    for key, files in answers.items():
        if inside := _people_inside(files, level):
            crowded.add(key)
            people |= inside

    # The level decides together: one learner with two project folders isn't a section, and a section with a
    # single learner is one.
    if len(people) > len(with_own_answer | crowded) and len(people) >= len(answers):
        return crowded | without_own_answer

    # Otherwise a wrapper is named like a section, or is the level's only name and holds nothing but folders.
    wrappers = set()
    for key in without_own_answer:
        holds_only_folders = all(file.trail[level + 1].is_folder for file in answers[key])
        if SECTION.fullmatch(key[-1]) or (len(answers) == 1 and holds_only_folders):
            wrappers.add(key)
    return wrappers


def _wrappers_by_roster(groups: Groups, level: int, is_enrolled: Callable[[str], bool]) -> dict[Key, bool]:
    """Return whether each folder holds learners (True) or is one (False), where the roster shows that."""
    is_wrapper = {}
    for key, group in groups.items():
        answers = [file for file in group if file.exercises]
        names_below: set[str] = set()
        for answer in answers:
            names_below.update(step.name for step in answer.trail[level + 1 :])
        if not names_below:
            continue

        is_learner = is_enrolled(group[0].trail[level].name)
        has_learners = any(map(is_enrolled, names_below))
        has_own_answer = any(answer.ends_at(level) for answer in answers)
        if is_learner and not has_learners:
            is_wrapper[key] = False
        elif has_learners and not is_learner and not has_own_answer:
            is_wrapper[key] = True
    return is_wrapper


def _doubts(answers: Groups, level: int, wrappers: Collection[Key]) -> dict[Key, str]:
    """Return a warning for each folder at this level that could be either a section or a learner."""
    if len(answers) <= 1 or any(SECTION.fullmatch(key[-1]) for key in answers):
        return {}
    if wrappers:
        return _doubts_about_wrappers(answers, level, wrappers)
    return _doubts_about_learners(answers, level)


def _doubts_about_wrappers(answers: Groups, level: int, wrappers: Collection[Key]) -> dict[Key, str]:
    """Return a warning for each wrapper, unless one of them is clearly a section."""
    doubts = {}
    for key in wrappers:
        if LIKE_A_SECTION.fullmatch(key[-1]) or len(_people_inside(answers[key], level)) > MOST_PROJECTS:
            return {}  # one clear section settles the whole level
        name = answers[key][0].trail[level].name
        doubts[key] = f"{name} is read as a section, but may be the learner. {ADVICE}"
    return doubts


def _doubts_about_learners(answers: Groups, level: int) -> dict[Key, str]:
    """Return a warning for each learner if all of them could be sections with one person each."""
    inner_names: dict[Key, str] = {}
    for key, files in answers.items():
        if any(file.ends_at(level) or not file.trail[level + 1].is_likely_a_person for file in files):
            return {}  # this name has an answer of its own, so the level is the learners'
        inner_names[key] = files[0].trail[level + 1].name

    # A project's name comes again in other learners' folders, or repeats its learner's name.
    if len(set(map(folded, inner_names.values()))) < len(inner_names):
        return {}
    for key, name in inner_names.items():
        if any(word in folded(name) for word in re.findall(r"\w{3,}", key[-1])):
            return {}
    return {
        key: f"This may be a section, and {name} the learner. {ADVICE}" for key, name in inner_names.items()
    }


def _listed_twice(names: Collection[str], is_enrolled: Callable[[str], bool]) -> dict[str, str]:
    """Return a warning for each name that differs from another only by a date or a word like `resubmission`."""
    folded_names = set(map(folded, names))
    by_stem: dict[str, list[str]] = {}
    for name in sorted(names):
        stem = name
        while AGAIN.search(stem):
            stem = AGAIN.sub("", stem)
        # `ada_2` counts only beside `ada`: `student_1` and `student_2` are two people.
        unnumbered = folded(re.sub(r"[ _-]\d$", "", stem))
        by_stem.setdefault(unnumbered if unnumbered in folded_names else folded(stem), []).append(name)

    warnings = {}
    for stem, alike in by_stem.items():
        is_a_name = any(map(str.isalpha, stem))
        if not is_a_name or len(set(map(folded, alike))) == 1 or all(map(is_enrolled, alike)):
            continue
        for name in alike:
            other = alike[1] if name == alike[0] else alike[0]
            warnings[name] = f"This may be the same person as {other}; each has a row."
    return warnings


def _people_inside(group: Sequence[_File], level: int) -> set[str]:
    """Return the names inside a folder if they seem to be several people; otherwise an empty set."""
    answers = [file for file in group if file.exercises]
    below = [answer for answer in answers if not answer.ends_at(level)]
    if len(below) < len(answers):  # beside ex01.py, the second word of ex01_heap.py is a remark
        below = [answer for answer in below if answer.trail[level + 1].is_likely_a_person]

    # Two names are two people if both answer one exercise, or both sign their files, as in ada_ex01.py.
    names_by_exercise: dict[str, set[str]] = {}
    signers = set()
    for answer in below:
        name = answer.keys[level + 1]
        for exercise_id in answer.exercises:
            names_by_exercise.setdefault(exercise_id, set()).add(name)
        if answer.trail[level + 1].person_first:
            signers.add(name)
    are_several = len(signers) > 1 or any(len(names) > 1 for names in names_by_exercise.values())

    people: set[str] = set()
    for key, inner_group in _grouped(below, level + 1).items():
        if deeper := _people_inside(inner_group, level + 1):
            are_several = True
            people |= deeper
        else:
            people.add(key[-1])
    return people if are_several else set()
