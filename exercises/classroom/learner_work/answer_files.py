"""Finds which exercises a submitted file answers, or why the file isn't graded.

submissions.py calls `classify_file` for each file of a download. The content decides first: `mine.py` with
a `class TenantQueue` answers tenants_and_cost. A Python file without any exercise's class goes by its name, so
that a broken `tenants_and_cost.py` is still graded. Several exercises ask for a `class JobQueue`. Among those,
the file's name decides, then its *heading* (the starter's docstring, or `%%exercise`), and then what was
assigned.

The *starter* is the file that a learner begins with. A `NameReader` parses the name of a file or a folder:
which `exercises` it mentions, whether it names any at all, even an unknown one (`mentions_exercise`), and
whether it's named like a test file (`is_test`). A *sequel* is an exercise whose answer grows from the answer to
another, its *origin*.
"""

import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from itertools import chain
from pathlib import PurePosixPath

from exercises.classroom.answer_code.answer_cells import read_answer_source
from exercises.classroom.answer_code.cells import (
    DEFINITION,
    BadNotebookError,
    describe_misplaced_code,
    parse_cells,
    read_notebook_code,
)
from exercises.classroom.answer_code.magics import EXPORTED_NOTEBOOK_REASON, is_exported_notebook
from exercises.classroom.answer_code.required_code import (
    TEST_DEFINITION,
    is_unchanged_starter,
    list_required_names,
)
from exercises.classroom.downloads.download import is_notebook
from exercises.classroom.downloads.exercise_names import ANSWER_STEM, ANY_NAME, EXACT_ID, identify_exercise
from exercises.classroom.downloads.file_names import NameReader
from exercises.classroom.downloads.spelling import fold_to_alnum
from exercises.grader import shorten_exercise_id
from exercises.grader.judging.answers import EncodingError, source_of
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.provenance import is_kit_queue_for_part_one
from exercises.grader.judging.stubs import is_copy_without_new_methods
from exercises.migration import REMOVED_EXERCISES

UPLOADED_AGAIN = r"(?:-\d+|[ ]?\(\d+\))"  # Canvas and browsers number a file that comes a second time
# The files that jobkit itself writes: progress, task texts and backups.
WRITTEN_BY_JOBKIT = re.compile(
    rf"""(?:.*/)?(?:
        progress(?:\.broken-\d+)?{UPLOADED_AGAIN}?\.json
        | {ANSWER_STEM}{UPLOADED_AGAIN}?\.md
        | (?:[^/]*_)?{ANSWER_STEM}\.backup-\d+{UPLOADED_AGAIN}?\.py
    )""",
    re.VERBOSE,
)
HEADING = re.compile(rf'(?m)^(?:"""(ex\d\d|{ANY_NAME})\b|%%exercise +([\w-]+))')
CLASS = re.compile(r"(?m)^class +(\w+)")
PYTHON = re.compile(r"(?i)\.py(\.txt)?$")
ARCHIVE = re.compile(r"(?i)\.(rar|7z|tar|tgz|gz)$")
CONFTEST = re.compile(rf"(?i)(?:.*[ _-])?conftest{UPLOADED_AGAIN}?\.py(?:\.txt)?")  # ada_conftest (1).py
A_TEST_FILE = "it's a test file"
JOBKITS_FILE = "jobkit wrote it"


@dataclass(frozen=True, slots=True)
class FileFinding:
    """The exercises that one uploaded file answers, or the reason why the file isn't graded.

    Args:
        exercises: The ids of the exercises that it answers.
        why_not: Why it isn't graded, if it answers none.
        could_be_work: Whether it may hold an answer although it isn't graded.
        is_generated: Whether it's a supporting file, such as one of jobkit's, a receipt or any conftest.py.
        has_the_class: Whether it defines the exercise's class, and isn't only named after the exercise.
        holds_work_on: Exercises that it contains work on but isn't graded for, as in a backup file.
        may_answer: Other exercises that it fits as well, if neither its name nor its text says which is meant.
    """

    exercises: tuple[str, ...] = ()
    why_not: str = ""
    could_be_work: bool = False
    is_generated: bool = False
    has_the_class: bool = False
    holds_work_on: tuple[str, ...] = ()
    may_answer: tuple[str, ...] = ()

    @property
    def is_answer_or_support_file(self) -> bool:
        """Whether the file is an answer or a known supporting file, such as one that jobkit wrote."""
        return bool(self.exercises) or self.is_generated


Findings = dict[PurePosixPath, FileFinding]


def read_python_source(path: PurePosixPath, content: bytes) -> str:
    """Return the Python code in a file or a notebook, or "" if the file can't be read."""
    try:
        if is_notebook(path.name):
            return read_notebook_code(content)
        return source_of(content)
    except (BadNotebookError, EncodingError):
        return ""


def has_work_beyond_starter(exercise: Exercise, path: PurePosixPath, content: bytes) -> bool:
    """Return whether a file contains the learner's own work on an exercise, beyond the starter code."""
    answer = read_answer_source(exercise, path.name, content)
    return (
        bool(answer.strip())
        and not is_unchanged_starter(exercise, answer)
        and not is_copy_without_new_methods(exercise, answer)
        and not is_kit_queue_for_part_one(exercise, answer)
    )


class AnswerRecognizer:
    """Finds which exercise a file answers, by the class that the file defines or else by its name.

    Args:
        exercises: All exercises that a file could answer.
        assigned: The ids of those that the teacher has assigned. They win where a file fits several.
    """

    def __init__(self, exercises: Sequence[Exercise], assigned: Collection[str] = ()) -> None:
        self.exercises = {exercise.id: exercise for exercise in exercises}
        self._assigned = assigned
        self._sequels = [exercise for exercise in exercises if exercise.grows_from]

        # An exercise asks either for tests, or for classes whose names are known.
        self._test_exercises: list[str] = []
        self._classes: dict[str, set[str]] = {}
        for exercise in exercises:
            if exercise.kind == "tests":
                self._test_exercises.append(exercise.id)
            else:
                self._classes[exercise.id] = set(list_required_names(exercise))

        # A teacher's copy of an exercise can keep its heading, and so can an answer that grows from another.
        self._headings: dict[str, set[str]] = {}
        for exercise in exercises:
            in_starter = self._read_headings(exercise.text("starter.py"))
            self._headings[exercise.id] = {
                exercise.short,
                *in_starter,
                shorten_exercise_id(exercise.grows_from),
            }

        self._class_names = sorted(set(chain.from_iterable(self._classes.values())))
        self.names = NameReader(self.exercises, self._class_names)

    def list_exercises_in_path(self, path: PurePosixPath) -> tuple[str, ...]:
        """Return the ids of the exercises in a file's name, or else in the nearest folder name that has any."""
        file_name = self.names.file(path.name)
        if file_name.exercises:
            return file_name.exercises

        for folder in reversed(path.parts[:-1]):
            folder_name = self.names.folder(folder)
            if folder_name.exercises:
                return folder_name.exercises
        return ()

    def classify_file(self, path: PurePosixPath, content: bytes) -> FileFinding:
        """Return which exercises a file answers, or why the file isn't graded.

        `path` is the path that the learner gave the file.
        """
        if WRITTEN_BY_JOBKIT.fullmatch(path.as_posix()):
            return self.classify_jobkit_file(path, content)
        if ARCHIVE.search(path.name):
            return FileFinding(why_not="only zip files are opened", could_be_work=True)

        source = read_python_source(path, content)
        if CONFTEST.fullmatch(path.name):
            holds_work_on = tuple(self._find_exercises_by_class(source))
            return FileFinding(why_not="it configures pytest", is_generated=True, holds_work_on=holds_work_on)
        return self._classify_own_file(path, content, source)

    def _classify_own_file(self, path: PurePosixPath, content: bytes, source: str) -> FileFinding:
        """Classify a file that the learner may have written."""
        # An answer to an exercise that isn't here can define the same class as one that is.
        if unavailable := self._find_unavailable_exercise(path, source):
            why_not = f"it answers {unavailable}, which isn't an available exercise"
            return FileFinding(why_not=why_not, could_be_work=True)

        # A sequel that nobody has begun must not count as assigned, which would change the class's totals.
        not_begun = self._list_unstarted_follow_ups(path, content, source)
        for sequel in not_begun:
            if self._list_declared_exercises(path, source) == {sequel.short}:
                holds_work_on = self._keep_started_exercises(
                    self._list_follow_ups_and_predecessors([sequel.id]), path, content
                )
                why_not = f"no task of {sequel.short} has been started"
                return FileFinding(why_not=why_not, is_generated=True, holds_work_on=holds_work_on)

        exercise_ids = self._find_exercises_by_content(
            path, source, without={sequel.id for sequel in not_begun}
        )
        if exercise_ids and (is_notebook(path.name) or path.name.lower().endswith((".py", ".txt"))):
            return self._classify_answer_file(exercise_ids, path, content, source)
        return self._classify_by_name(path, content, source)

    def _find_unavailable_exercise(self, path: PurePosixPath, source: str) -> str:
        """If a file is for an exercise that isn't available, return its short name, or else ""."""
        if self.names.file(path.name).exercises:
            return ""
        if headings := self._read_headings(source):
            is_known = any(headings & known for known in self._headings.values())
            return "" if is_known else min(headings)
        # A number alone proves nothing, because a course can number its homework itself.
        return next((shorten_exercise_id(name) for name in REMOVED_EXERCISES if name in path.name), "")

    def _classify_answer_file(
        self, exercise_ids: list[str], path: PurePosixPath, content: bytes, source: str
    ) -> FileFinding:
        """Classify a file as an answer to these exercises, noting any others that it could answer."""
        other_matches = [match for match in self._find_exercises_by_class(source) if match not in exercise_ids]
        if self._list_declared_exercises(path, source) or self.list_exercises_in_path(path):
            # A file that was saved under another exercise's name still has its own heading.
            headings = self._read_headings(source)
            headed = [match for match in other_matches if shorten_exercise_id(match) in headings]
            holds_work_on = self._keep_started_exercises(
                [*headed, *self._list_follow_ups_and_predecessors(exercise_ids)], path, content
            )
            return FileFinding(tuple(exercise_ids), has_the_class=True, holds_work_on=holds_work_on)
        may_answer = self._keep_started_exercises(other_matches, path, content)
        return FileFinding(tuple(exercise_ids), has_the_class=True, may_answer=may_answer)

    def classify_jobkit_file(self, path: PurePosixPath, content: bytes) -> FileFinding:
        """Classify a file that jobkit wrote, which isn't graded.

        The result lists the exercises that the file has work on, since a backup or a notebook in the lessons
        folder can hold a learner's work.
        """
        exercise_ids: Sequence[str] = self.list_exercises_in_path(path)
        is_a_lesson = path.name[0].isdigit()  # its examples can have the names that an exercise asks for
        if not exercise_ids and not is_a_lesson:
            exercise_ids = self._find_exercises_by_class(read_python_source(path, content))
        with_work = self._keep_started_exercises(exercise_ids, path, content)
        other_parts = self._keep_started_exercises(
            self._list_follow_ups_and_predecessors(with_work), path, content
        )
        return FileFinding(why_not=JOBKITS_FILE, is_generated=True, holds_work_on=with_work + other_parts)

    def defines_exercise_class(self, exercise_id: str, path: PurePosixPath, content: bytes) -> bool:
        """Return whether a file defines an exercise's class, whatever its name."""
        return exercise_id in self._find_exercises_by_class(read_python_source(path, content))

    def _list_declared_exercises(self, path: PurePosixPath, source: str) -> set[str]:
        """Return the short ids of the exercises in a file's name.

        If the name mentions none, return those in the headings of the file's source.
        """
        in_name = self.names.file(path.name).exercises
        return set(map(shorten_exercise_id, in_name)) or self._read_headings(source)

    def _read_headings(self, source: str) -> set[str]:
        """Return the short ids of the exercises in a source's headings."""
        words = [in_docstring or in_magic for in_docstring, in_magic in HEADING.findall(source)]
        return {identify_exercise(word, self.exercises) for word in words} - {""}

    def _list_mentioned_exercises(self, source: str) -> set[str]:
        """Return the short ids of the exercises that a source mentions anywhere, as in a stub or a comment."""
        mentioned = {identify_exercise(word, self.exercises) for word in EXACT_ID.findall(source)}
        return mentioned | self._read_headings(source)

    def _list_follow_ups_and_predecessors(self, exercise_ids: Collection[str]) -> list[str]:
        """Return the ids of the follow-up exercises and the predecessors of these exercises."""
        parts = []
        for sequel in self._sequels:
            if sequel.grows_from in exercise_ids:
                parts.append(sequel.id)
            elif sequel.id in exercise_ids and sequel.grows_from in self.exercises:
                parts.append(sequel.grows_from)
        return parts

    def _keep_started_exercises(
        self, exercise_ids: Sequence[str], path: PurePosixPath, content: bytes
    ) -> tuple[str, ...]:
        return tuple(
            name for name in exercise_ids if has_work_beyond_starter(self.exercises[name], path, content)
        )

    def _list_unstarted_follow_ups(self, path: PurePosixPath, content: bytes, source: str) -> list[Exercise]:
        """Return the unassigned follow-up exercises that a file mentions but has no work on.

        The result is empty if the file can't be read.
        """
        mentioned = self._list_mentioned_exercises(source)
        named = [
            sequel
            for sequel in self._sequels
            if sequel.id not in self._assigned
            and (sequel.id in self.list_exercises_in_path(path) or sequel.short in mentioned)
        ]
        return [sequel for sequel in named if source and not has_work_beyond_starter(sequel, path, content)]

    def _find_exercises_by_class(self, source: str) -> list[str]:
        definitions = set(DEFINITION.findall(source))
        # single.py grades a `class Jobqueue` as JobQueue.
        spellings = set(map(fold_to_alnum, CLASS.findall(source)))
        definitions.update(name for name in self._class_names if fold_to_alnum(name) in spellings)
        return [exercise_id for exercise_id, classes in self._classes.items() if classes & definitions]

    def _find_exercises_by_content(
        self, path: PurePosixPath, source: str, without: Collection[str]
    ) -> list[str]:
        """Return the exercises whose classes or tests a file defines."""
        ids_in_path = self.list_exercises_in_path(path)
        matches = [
            exercise_id for exercise_id in self._find_exercises_by_class(source) if exercise_id not in without
        ]

        if TEST_DEFINITION.search(source):
            if self.names.file(path.name).exercises:
                # Tests in a file that is named after another exercise only test that answer.
                matches += [exercise_id for exercise_id in self._test_exercises if exercise_id in ids_in_path]
            else:
                matches += self._test_exercises

        # Where the content fits several exercises, its name decides first, then its heading, then the teacher.
        matches = _narrow_to_preferred(matches, ids_in_path)
        matches = [match for match in matches if not self._heading_names_other_exercise(match, matches, source)]
        matches = _narrow_to_preferred(matches, self._assigned)
        if set(matches).issubset(ids_in_path):
            return matches
        return self._choose_among_same_class_exercises(matches, source)

    def _heading_names_other_exercise(self, exercise_id: str, matches: Sequence[str], source: str) -> bool:
        """Return whether a file's heading shows that the file answers another exercise than `exercise_id`.

        The other exercise must be among `matches`, and require the same classes.
        """
        headings = self._read_headings(source)
        if headings & self._headings[exercise_id]:
            return False
        classes = self._classes.get(exercise_id)
        return any(
            shorten_exercise_id(match) in headings and self._classes.get(match) == classes for match in matches
        )

    def _choose_among_same_class_exercises(self, exercise_ids: list[str], source: str) -> list[str]:
        """Choose among exercises that require the same class, and return the chosen ids.

        The exercises that the source mentions are chosen, or else the first by name, the kit's before a
        teacher's.
        """
        groups: dict[frozenset[str], list[str]] = {}
        for exercise_id in exercise_ids:
            # An exercise that asks for tests has no classes, so it forms a group of its own.
            classes = self._classes.get(exercise_id, {exercise_id})
            groups.setdefault(frozenset(classes), []).append(exercise_id)

        in_source = self._list_mentioned_exercises(source)
        chosen_ids = []
        for group in groups.values():
            mentioned = [exercise_id for exercise_id in group if shorten_exercise_id(exercise_id) in in_source]
            # An answer that has grown from another can still mention that one.
            origins = {self.exercises[exercise_id].grows_from for exercise_id in mentioned}
            first = min(group, key=lambda name: (self.exercises[name].is_teacher_made, name))
            chosen_ids.extend(
                [exercise_id for exercise_id in mentioned if exercise_id not in origins] or [first]
            )
        return chosen_ids

    def _classify_by_name(self, path: PurePosixPath, content: bytes, source: str) -> FileFinding:
        """Classify a file by its name, because its content doesn't make it an answer.

        The file either defines nothing that an exercise requires, or isn't named like a Python file or
        notebook.
        """
        if not is_notebook(path.name) and not PYTHON.search(path.name):
            matches = {
                *self._find_exercises_by_class(source),
                *self._find_exercises_by_content(path, source, without=()),
            }
            with_work = self._keep_started_exercises(sorted(matches), path, content)
            why_not = (
                "its name doesn't end in .py" if with_work else "it's neither a Python file nor a notebook"
            )
            return FileFinding(why_not=why_not, holds_work_on=with_work)

        file_name = self.names.file(path.name)
        ids_in_path = self.list_exercises_in_path(path)
        asks_for_tests = any(exercise_id in self._test_exercises for exercise_id in ids_in_path)
        if file_name.is_test and not asks_for_tests:
            return FileFinding(why_not=A_TEST_FILE)
        if ids_in_path:
            return FileFinding(ids_in_path[:1])
        if is_exported_notebook(source):
            return FileFinding(why_not=EXPORTED_NOTEBOOK_REASON, could_be_work=True)
        return self._classify_unmatched_code(path, content, source)

    def _classify_unmatched_code(self, path: PurePosixPath, content: bytes, source: str) -> FileFinding:
        """Classify a Python file or a notebook that matches no exercise."""
        why_not = "neither its name nor its classes match an available exercise"
        try:
            if is_notebook(path.name):
                why_not = describe_misplaced_code(parse_cells(content), self._class_names) or why_not
            else:
                source_of(content)  # only for its error
        except BadNotebookError:
            why_not = "it can't be read as a notebook"
        except EncodingError as problem:
            return FileFinding(why_not=str(problem).removesuffix("."), could_be_work=True)
        is_unreadable_notebook = is_notebook(path.name) and not source
        mentions_exercise = self.names.file(path.name).mentions_exercise
        return FileFinding(why_not=why_not, could_be_work=mentions_exercise or is_unreadable_notebook)


def _narrow_to_preferred(exercise_ids: list[str], preferred: Collection[str]) -> list[str]:
    """Keep only the preferred exercises, unless that would leave none."""
    preferred_ids = [exercise_id for exercise_id in exercise_ids if exercise_id in preferred]
    return preferred_ids or exercise_ids
