"""Finds which exercise a file answers, which of several files counts, and the modules that it imports.

submissions.py uses it in three steps. `Recogniser` makes a `Finding` of each file. `choose` picks one of a
learner's `Candidate` files for an exercise. `helpers_of` adds the modules that this file imports.
"""

import re
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from itertools import chain
from pathlib import PurePosixPath
from typing import NamedTuple

from exercises.grader.classroom.answer_cells import A_TEST, answer_text, defined, is_untouched
from exercises.grader.classroom.cells import DEFINITION, BadNotebookError, cells_in, code_in, definition_in_text
from exercises.grader.classroom.download import is_notebook
from exercises.grader.classroom.file_names import ENDINGS, NameReader, Version, short_name
from exercises.grader.classroom.layouts import Upload
from exercises.grader.judging.answers import imported_modules, source_of
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.provenance import shape_of

UPLOADED_AGAIN = r"(?:-\d+|[ ]?\(\d+\))"  # Canvas and browsers number a file that comes a second time
# The files that jobkit itself writes: progress, task texts, backups, and the answers given in lessons.
OF_THE_KIT = re.compile(
    rf"""(?:.*/)?(?:
        progress(?:\.broken-\d+)?{UPLOADED_AGAIN}?\.json
        | ex\d\d_\w+{UPLOADED_AGAIN}?\.md
        | (?:[^/]*_)?ex\d\d_\w+\.backup-\d+{UPLOADED_AGAIN}?\.py
        | answers/lessons/.*
    )""",
    re.VERBOSE,
)
PYTHON = re.compile(r"(?i)\.py(\.txt)?$")
ARCHIVE = re.compile(r"(?i)\.(rar|7z|tar|tgz|gz)$")
CONFTEST = re.compile(rf"(?i)(?:.*[ _-])?conftest{UPLOADED_AGAIN}?\.py(?:\.txt)?")  # ada_conftest (1).py
A_TEST_FILE = "it's a test file"
SAME_TIME_SECONDS = 5  # files that were copied together differ by less


@dataclass(frozen=True, slots=True)
class Finding:
    """The classification of one uploaded file: the exercises that it answers, or why it isn't graded.

    Args:
        exercises: The ids of the exercises that it answers.
        why_not: Why it isn't graded, if it answers none.
        could_be_work: Whether it may hold an answer although it isn't graded.
        is_generated: Whether it only comes along with answers: jobkit's files, a receipt, any conftest.py.
        has_the_class: Whether it defines the exercise's class, and isn't only named after the exercise.
        spare_for: The exercises that a generated file, such as a backup, holds the learner's work on.
    """

    exercises: tuple[str, ...] = ()
    why_not: str = ""
    could_be_work: bool = False
    is_generated: bool = False
    has_the_class: bool = False
    spare_for: tuple[str, ...] = ()

    @property
    def is_placed(self) -> bool:
        """Whether it's clear what the file is: an answer, or something that comes along with answers."""
        return bool(self.exercises) or self.is_generated


Findings = dict[PurePosixPath, Finding]


def text_of(path: PurePosixPath, content: bytes) -> str:
    """Return the Python in a file or a notebook; empty if it can't be read."""
    try:
        if is_notebook(path.name):
            return code_in(content)
        return source_of(content)
    except (BadNotebookError, ValueError):
        return ""


def has_work(exercise: Exercise, path: PurePosixPath, content: bytes) -> bool:
    """Return whether a file holds more of an answer than the starter does."""
    answer = answer_text(exercise, path.name, content)
    return bool(answer.strip()) and not is_untouched(exercise, answer)


class Recogniser:
    """Tells which exercise a file answers: by the class that it defines, or else by its name."""

    def __init__(self, exercises: Sequence[Exercise], assigned: Collection[str] = ()) -> None:
        self.exercises = {exercise.id: exercise for exercise in exercises}
        self._assigned = assigned

        # An exercise asks either for tests, or for classes whose names are known.
        self._test_exercises: list[str] = []
        self._classes: dict[str, set[str]] = {}
        for exercise in exercises:
            if exercise.kind == "tests":
                self._test_exercises.append(exercise.id)
            else:
                self._classes[exercise.id] = set(defined(exercise))

        self._class_names = sorted(set(chain.from_iterable(self._classes.values())))
        self.names = NameReader(self.exercises, self._class_names)

    def named(self, path: PurePosixPath) -> tuple[str, ...]:
        """Return the exercises in a file's name, or else in the name of the nearest folder that has any."""
        file_name = self.names.file(path.name)
        if file_name.exercises:
            return file_name.exercises

        for folder in reversed(path.parts[:-1]):
            folder_name = self.names.folder(folder)
            if folder_name.exercises:
                return folder_name.exercises
        return ()

    def finding(self, path: PurePosixPath, content: bytes) -> Finding:
        """Return which exercises a file answers, or why it isn't graded. `path` is as the learner named it."""
        if OF_THE_KIT.fullmatch(path.as_posix()):
            spare_for = [name for name in self.named(path) if has_work(self.exercises[name], path, content)]
            return Finding(why_not="jobkit wrote it", is_generated=True, spare_for=tuple(spare_for))
        if ARCHIVE.search(path.name):
            return Finding(why_not="only zip files are opened", could_be_work=True)

        source = text_of(path, content)
        if CONFTEST.fullmatch(path.name):
            spare_for = self._match_by_class(source)
            return Finding(why_not="it configures pytest", is_generated=True, spare_for=tuple(spare_for))

        exercise_ids = self._match_by_content(path, source)
        if exercise_ids:
            return Finding(tuple(exercise_ids), has_the_class=True)
        return self._classify_by_name(path, content, source)

    def _match_by_class(self, source: str) -> list[str]:
        definitions = set(DEFINITION.findall(source))
        return [exercise_id for exercise_id, classes in self._classes.items() if classes & definitions]

    def _match_by_content(self, path: PurePosixPath, source: str) -> list[str]:
        """Return the exercises whose classes or tests a file defines."""
        named = self.named(path)
        matches = self._match_by_class(source)

        if A_TEST.search(source):
            if self.names.file(path.name).exercises:
                # Tests in a file that is named after another exercise only test that answer.
                matches += [exercise_id for exercise_id in self._test_exercises if exercise_id in named]
            else:
                matches += self._test_exercises

        # Where the content fits several exercises, the file's name decides first, and then what was assigned.
        matches = _prefer(matches, named)
        matches = _prefer(matches, self._assigned)
        if set(matches).issubset(named):
            return matches
        return self._resolve_shared_classes(matches, source)

    def _resolve_shared_classes(self, exercise_ids: list[str], source: str) -> list[str]:
        """Of exercises that ask for the same class, keep those that the source mentions, or else the first."""
        groups: dict[frozenset[str], list[str]] = {}
        for exercise_id in exercise_ids:
            # An exercise that asks for tests has no classes, so it forms a group of its own.
            classes = self._classes.get(exercise_id, {exercise_id})
            groups.setdefault(frozenset(classes), []).append(exercise_id)

        kept = []
        for group in groups.values():
            mentioned = [exercise_id for exercise_id in group if short_name(exercise_id) in source]
            kept.extend(mentioned or group[:1])
        return kept

    def _classify_by_name(self, path: PurePosixPath, content: bytes, source: str) -> Finding:
        """Classify a file that defines nothing that an exercise asks for."""
        if not is_notebook(path.name) and not PYTHON.search(path.name):
            return Finding(why_not="no Python file and no notebook")

        name = self.names.file(path.name)
        named = self.named(path)
        asks_for_tests = any(exercise_id in self._test_exercises for exercise_id in named)
        if name.is_test and not asks_for_tests:
            return Finding(why_not=A_TEST_FILE)
        if named:
            return Finding(named[:1])

        why_not = "its name says no exercise, and it defines no exercise's class"
        if is_notebook(path.name):
            with suppress(BadNotebookError):
                why_not = definition_in_text(cells_in(content), self._class_names) or why_not
        is_unreadable_notebook = is_notebook(path.name) and not source
        return Finding(why_not=why_not, could_be_work=name.is_numbered or is_unreadable_notebook)


def _prefer(exercise_ids: list[str], preferred: Collection[str]) -> list[str]:
    """Keep only the preferred exercises, unless that would leave none."""
    kept = [exercise_id for exercise_id in exercise_ids if exercise_id in preferred]
    return kept or exercise_ids


class Rank(NamedTuple):
    """A file's claim to be the one that is graded. An earlier field outweighs all later ones."""

    has_work: bool
    has_the_class: bool
    submitted_at: float
    is_not_a_test: bool
    upload_number: int
    name_score: tuple[bool, bool]  # isn't marked as old; names an exercise


@dataclass(eq=False)
class Candidate:
    """One of a learner's files for an exercise. `saved_at` is None if the file's time can't be trusted."""

    upload: Upload
    content: bytes
    exercise: Exercise
    has_the_class: bool
    saved_at: float | None
    names: NameReader

    @cached_property
    def shape(self) -> str | bytes:
        """A fingerprint that is equal for two files that differ only in names, comments and layout."""
        source = answer_text(self.exercise, self.upload.own_path.name, self.content)
        # A file that can't be read or parsed is compared byte for byte.
        if self.content and not source:
            return self.content
        return shape_of(source) or self.content

    @property
    def is_starter(self) -> bool:
        """Whether the file is empty, or the untouched starter."""
        starter = self.exercise.text("starter.py")
        return self.shape in {shape_of(starter), shape_of("")}

    @cached_property
    def rank(self) -> Rank:
        """Its claim to be the one that is graded."""
        path = self.upload.own_path
        name = self.names.file(path.name)
        is_old = name.is_old or any(self.names.folder(folder).is_old for folder in path.parts[:-1])
        return Rank(
            has_work=not self.is_starter,
            has_the_class=self.has_the_class,
            submitted_at=self.upload.submitted_at or 0,
            is_not_a_test=not name.is_test,
            upload_number=self.upload.number,
            name_score=(not is_old, bool(name.exercises)),
        )

    @cached_property
    def written_version(self) -> Version:
        """The highest version in the file's name, or in a folder below the learner's own."""
        path = self.upload.own_path
        folders = path.parts[len(self.upload.home) : -1]
        versions = [self.names.folder(folder).version for folder in folders]
        return max([self.names.file(path.name).version, *versions])

    @property
    def version(self) -> Version:
        """The version for comparisons, in which a file without a number counts as the first."""
        return Version(self.written_version.is_final, self.written_version.number or 1)


def choose(candidates: Sequence[Candidate]) -> tuple[Candidate, list[Candidate]]:
    """Return the file to grade, and the files with a different answer that may be meant instead.

    The best file is chosen by rank, then by time, then by version.
    """
    if len(candidates) == 1:
        return candidates[0], []

    top_rank = max(candidate.rank for candidate in candidates)
    tied = [candidate for candidate in candidates if candidate.rank == top_rank]
    # Of equal versions the shorter name wins: "ex01.py", not "ex01 copy.py".
    best = max(_saved_last(tied), key=lambda file: (file.version, -len(file.upload.own_path.name)))

    rivals = []
    for other in candidates:
        if other.upload.assignment != best.upload.assignment:
            is_rival = not other.is_starter
        elif other in tied:
            is_rival = _is_rival_with_same_rank(other, best, tied)
        else:
            is_rival = _is_rival_with_lower_rank(other, best)
        if is_rival and other.shape != best.shape:
            rivals.append(other)
    return best, rivals


def _is_rival_with_lower_rank(other: Candidate, best: Candidate) -> bool:
    """Return whether a file could be the intended answer, although it ranks below the best."""
    if other.rank.has_work != best.rank.has_work or other.has_the_class != best.has_the_class:
        return False
    if other.upload.undated_attempt != best.upload.undated_attempt:
        return True  # nothing says which attempt came last
    if other.rank.submitted_at != best.rank.submitted_at or other.rank.is_not_a_test != best.rank.is_not_a_test:
        return False

    # The upload numbers say one thing, the names another: files of one attempt are numbered too.
    if other.rank.name_score > best.rank.name_score:
        return True
    # A script beside a notebook is as likely one hand-in as two.
    return is_notebook(other.upload.path.name) != is_notebook(best.upload.path.name)


def _is_rival_with_same_rank(other: Candidate, best: Candidate, tied: Sequence[Candidate]) -> bool:
    """Return whether a file could be the intended answer, although it lost the tie-break."""
    if other.upload.home != best.upload.home:
        return True  # these may be two people
    if other.upload.undated_attempt != best.upload.undated_attempt:
        return True  # nothing says which attempt came last
    if other.version > best.version:
        return True  # the names say one thing, the times another
    if other not in _saved_last(tied):
        return False
    if other.version == best.version:
        return True

    # Beside ex01_v1.py, ex01.py isn't the first version, and can be the last.
    unnumbered = Version(best.version.is_final, 0)
    first = Version(best.version.is_final, 1)
    return other.written_version == unnumbered and any(file.written_version == first for file in tied)


def _saved_last(candidates: Sequence[Candidate]) -> list[Candidate]:
    """Return the files that may be the newest, including those whose time is unknown."""
    latest = max(candidate.saved_at or 0 for candidate in candidates)
    return [
        candidate
        for candidate in candidates
        if candidate.saved_at is None or latest - candidate.saved_at < SAME_TIME_SECONDS
    ]


def helpers_of(
    answer: Upload, uploads: Sequence[Upload], files: Mapping[PurePosixPath, bytes]
) -> dict[str, Upload]:
    """Return the learner's modules that an answer imports, directly or not, by their relative paths."""
    # Oldest first, so that a later upload of a module replaces an earlier one.
    oldest_first = sorted(uploads, key=lambda upload: upload.order)
    modules: dict[str, Upload] = {}
    for upload in oldest_first:
        if upload.path == answer.path or upload.path not in files:
            continue
        module_path = _module_path(upload.own_path, answer.own_path.parent)
        if module_path is not None:
            modules[module_path] = upload
    if not modules:
        return {}

    def read_module(module_path: str) -> str:
        content = files[modules[module_path].path]
        return text_of(PurePosixPath(module_path), content)

    source = text_of(answer.own_path, files[answer.path])
    imported = imported_modules(source, modules, read_module)
    return {module_path: modules[module_path] for module_path in imported}


def _module_path(path: PurePosixPath, folder: PurePosixPath) -> str | None:
    """Return the path under which a script in `folder` would import a file; None if it couldn't.

    What an upload adds to the name is dropped, so "utils (1).py.txt" becomes "utils.py".
    """
    if not PYTHON.search(path.name) or not path.is_relative_to(folder):
        return None

    relative_path = path.relative_to(folder).as_posix()
    stem = ENDINGS.sub("", relative_path)
    stem = re.sub(f"{UPLOADED_AGAIN}$", "", stem)
    if not all(part.isidentifier() for part in stem.split("/")):
        return None
    return f"{stem}.py"
