"""Finds which exercise a file answers, which of several files counts, and the modules that it imports."""

import re
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from pathlib import PurePosixPath

from exercises.grader.classroom.answer_cells import A_TEST, answer_text, defined, is_untouched
from exercises.grader.classroom.cells import DEFINITION, BadNotebookError, cells_in, code_in, definition_in_text
from exercises.grader.classroom.download import is_notebook
from exercises.grader.classroom.file_names import ENDINGS, NameReader
from exercises.grader.classroom.layouts import Upload
from exercises.grader.judging.answers import imported_modules, source_of
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.provenance import shape_of

UPLOADED_AGAIN = r"(?:-\d+| ?\(\d+\))"  # Canvas and browsers number a file that comes a second time
OF_THE_KIT = re.compile(
    rf"(?:.*/)?(?:progress(?:\.broken-\d+)?{UPLOADED_AGAIN}?\.json|ex\d\d_\w+{UPLOADED_AGAIN}?\.md"
    rf"|(?:[^/]*_)?ex\d\d_\w+\.backup-\d+{UPLOADED_AGAIN}?\.py|answers/lessons/.*)"
)
PYTHON = re.compile(r"(?i)\.py(\.txt)?$")
ARCHIVE = re.compile(r"(?i)\.(rar|7z|tar|tgz|gz)$")
CONFTEST = re.compile(rf"(?i)(?:.*[ _-])?conftest{UPLOADED_AGAIN}?\.py(?:\.txt)?")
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


def text_of(path: PurePosixPath, content: bytes) -> str:
    """Return the Python in a file or a notebook; empty if it can't be read."""
    try:
        return code_in(content) if is_notebook(path.name) else source_of(content)
    except (BadNotebookError, ValueError):
        return ""


def has_work(exercise: Exercise, path: PurePosixPath, content: bytes) -> bool:
    """Return whether a file holds more of an answer than the starter does."""
    answer = answer_text(exercise, path.name, content)
    return bool(answer.strip()) and not is_untouched(exercise, answer)


class Recogniser:
    """Tells which exercise a file answers: by the class that it defines, or else by its name."""

    def __init__(self, exercises: Sequence[Exercise], assigned: Collection[str] = ()) -> None:
        self.exercises, self._assigned = {one.id: one for one in exercises}, assigned
        self._classes = {one.id: {*defined(one)} for one in exercises if one.kind != "tests"}
        self._of_tests = [one.id for one in exercises if one.kind == "tests"]
        self.names = NameReader(self.exercises, sorted(set[str]().union(*self._classes.values())))

    def named(self, path: PurePosixPath) -> tuple[str, ...]:
        """Return the exercises in a file's name, or else in the name of the nearest folder that has any."""
        names = (self.names.file(path.name), *map(self.names.folder, reversed(path.parts[:-1])))
        return next((one.exercises for one in names if one.exercises), ())

    def _one_for_each_class(self, exercises: list[str], text: str) -> list[str]:
        """Of exercises that ask for the same class, keep those that the text mentions, or else the first."""
        alike: dict[frozenset[str], list[str]] = {}
        for one in exercises:
            alike.setdefault(frozenset(self._classes.get(one, [one])), []).append(one)
        return [
            one for same in alike.values() for one in [each for each in same if each[:4] in text] or same[:1]
        ]

    def finding(self, path: PurePosixPath, content: bytes) -> Finding:  # noqa: PLR0911  one for each kind of file
        """Return which exercises a file answers, or why it isn't graded. `path` is as the learner named it."""
        if OF_THE_KIT.fullmatch(path.as_posix()):
            spare_for = [one for one in self.named(path) if has_work(self.exercises[one], path, content)]
            return Finding(why_not="jobkit wrote it", is_generated=True, spare_for=tuple(spare_for))
        if CONFTEST.fullmatch(path.name):
            definitions = set(DEFINITION.findall(text_of(path, content)))
            spare_for = [exercise for exercise, classes in self._classes.items() if classes & definitions]
            return Finding(why_not="it configures pytest", is_generated=True, spare_for=tuple(spare_for))
        if ARCHIVE.search(path.name):
            return Finding(why_not="only zip files are opened", could_be_work=True)
        name, named, text = self.names.file(path.name), self.named(path), text_of(path, content)
        found = {*DEFINITION.findall(text)}
        defines = [exercise for exercise, classes in self._classes.items() if classes & found]
        if A_TEST.search(text):
            defines += [exercise for exercise in self._of_tests if exercise in named or not name.exercises]
        for preferred in (named, self._assigned):
            defines = [exercise for exercise in defines if exercise in preferred] or defines
        if defines:
            if not {*defines} <= {*named}:
                defines = self._one_for_each_class(defines, text)
            return Finding(tuple(defines), has_the_class=True)
        if not is_notebook(path.name) and not PYTHON.search(path.name):
            return Finding(why_not="no Python file and no notebook")
        if name.is_test and not {*named} & {*self._of_tests}:
            return Finding(why_not=A_TEST_FILE)
        if named:
            return Finding(named[:1])
        why_not = "its name says no exercise, and it defines no exercise's class"
        if is_notebook(path.name):
            with suppress(BadNotebookError):
                class_names = set[str]().union(*self._classes.values())
                why_not = definition_in_text(cells_in(content), class_names) or why_not
        return Finding(why_not=why_not, could_be_work=name.is_numbered or (is_notebook(path.name) and not text))


@dataclass(eq=False)
class Candidate:
    """One of a learner's files for an exercise. `saved_at` is None if the file's time can't be trusted."""

    upload: Upload
    content: bytes
    exercise: Exercise
    has_the_class: bool
    saved_at: float | None

    @cached_property
    def shape(self) -> str | bytes:
        """A fingerprint that is equal for two files that differ only in names, comments and layout."""
        text = answer_text(self.exercise, self.upload.own_path.name, self.content)
        return (shape_of(text) if text or not self.content else None) or self.content

    @property
    def is_starter(self) -> bool:
        """Whether the file is empty, or the untouched starter."""
        return self.shape in {shape_of(self.exercise.text("starter.py")), shape_of("")}


def choose(candidates: Sequence[Candidate], names: NameReader) -> tuple[Candidate, list[Candidate]]:
    """Return the file to grade, and the files with a different answer that may be meant instead."""
    if len(candidates) == 1:
        return candidates[0], []

    def standing(one: Candidate) -> tuple[bool, bool]:
        path = one.upload.own_path
        name = names.file(path.name)
        is_old = name.is_old or any(names.folder(part).is_old for part in path.parts[:-1])
        return not is_old, bool(name.exercises)

    def rank(one: Candidate) -> tuple[float, ...]:
        is_test = names.file(one.upload.own_path.name).is_test
        attempt = one.upload.submitted_at or 0
        return (not one.is_starter, one.has_the_class, attempt, not is_test, one.upload.number, *standing(one))

    def written_version(one: Candidate) -> tuple[bool, int]:
        path = one.upload.own_path
        folders = [names.folder(part).version for part in path.parts[len(one.upload.home) : -1]]
        return max([names.file(path.name).version, *folders])

    def version(one: Candidate) -> tuple[bool, int]:
        is_final, number = written_version(one)
        return is_final, number or 1

    top = max(map(rank, candidates))
    equals = [one for one in candidates if rank(one) == top]
    last_saved_at = max(one.saved_at or 0 for one in equals)
    newest = [one for one in equals if one.saved_at is None or last_saved_at - one.saved_at < SAME_TIME_SECONDS]
    best = max(newest, key=lambda one: (version(one), -len(one.upload.own_path.name)))  # not "ex01 copy.py"
    # Beside ex01_v1.py, ex01.py isn't the first version, and can be the last.
    is_first_numbered = (version(best)[0], 1) in map(written_version, equals)

    def is_rival(one: Candidate) -> bool:
        if one.upload.assignment != best.upload.assignment:
            return not one.is_starter
        if one not in equals:
            is_comparable = rank(one)[:2] == top[:2]
            is_unordered = one.upload.undated_attempt != best.upload.undated_attempt
            # The upload numbers say one thing, the names another: files of one attempt are numbered too.
            is_outnumbered = rank(one)[:4] == top[:4] and standing(one) > standing(best)
            # A script beside a notebook is as likely one hand-in as two.
            is_beside = rank(one)[:4] == top[:4] and is_notebook(one.upload.path.name) != is_notebook(
                best.upload.path.name
            )
            return is_comparable and (is_unordered or is_outnumbered or is_beside)
        is_unnumbered = is_first_numbered and written_version(one) == (version(best)[0], 0)
        return (
            one.upload.home != best.upload.home  # these may be two people
            or one.upload.undated_attempt != best.upload.undated_attempt
            or version(one) > version(best)  # the names say one thing, the times another
            or (one in newest and (version(one) == version(best) or is_unnumbered))
        )

    return best, [one for one in candidates if one.shape != best.shape and is_rival(one)]


def helpers_of(
    answer: Upload, uploads: Sequence[Upload], files: Mapping[PurePosixPath, bytes]
) -> dict[str, Upload]:
    """Return the learner's modules that an answer imports, directly or not, by their relative paths."""
    folder, beside = answer.own_path.parent, dict[str, Upload]()
    for one in sorted(uploads, key=lambda one: (one.submitted_at or 0, one.number)):
        if one.path != answer.path and PYTHON.search(one.own_path.name) and one.own_path.is_relative_to(folder):
            module = re.sub(
                f"{UPLOADED_AGAIN}$", "", ENDINGS.sub("", one.own_path.relative_to(folder).as_posix())
            )
            if all(part.isidentifier() for part in module.split("/")) and one.path in files:
                beside[f"{module}.py"] = one
    if not beside:
        return {}
    source = text_of(answer.own_path, files[answer.path])
    found = imported_modules(
        source, beside, lambda name: text_of(PurePosixPath(name), files[beside[name].path])
    )
    return {name: beside[name] for name in found}
