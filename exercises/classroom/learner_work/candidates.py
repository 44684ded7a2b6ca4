"""Chooses which of a learner's files for one exercise is graded.

The best file has the highest `FileRank`. Among equal ranks, the file saved last wins, and then the highest
version in the name, so `newest_wins_v2.py` beats `newest_wins.py`.

A *rival* is another file with a different answer that the learner may have intended, so the teacher is asked
about it. A file is a rival if nothing shows that it's older, or if the evidence conflicts.
docs/reference/grading.md lists the evidence. All of it can mislead, so comparison.py also asks about a file
that earns more points than the best.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from exercises.classroom.answer_code.answer_cells import read_answer_source
from exercises.classroom.downloads.download import is_notebook
from exercises.classroom.downloads.file_names import Version
from exercises.classroom.learner_work.answer_files import AnswerRecognizer, has_work_beyond_starter
from exercises.classroom.owners.uploads import Upload
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.copies import dump_normalized_tree
from exercises.grader.judging.stubs import find_first_method_to_write, list_starter_texts
from exercises.migration import translate_text

SAME_TIME_SECONDS = 5  # files that were copied together differ by less


class FileRank(NamedTuple):
    """The sort key that decides which of a learner's files is graded.

    Ranks compare as tuples, so each field outweighs all later ones.
    """

    has_work: bool
    has_the_class: bool
    submitted_at: float
    is_not_a_test: bool
    upload_number: int
    is_not_marked_old: bool
    names_an_exercise: bool

    @property
    def file_name_rank(self) -> tuple[bool, bool]:
        """The part of the rank that measures how much the file's name looks like that of the final answer."""
        return self.is_not_marked_old, self.names_an_exercise


@dataclass(eq=False)
class CandidateFile:
    """One of a learner's files that could be graded for an exercise.

    `saved_at` is None if the file's time can't be trusted.
    """

    upload: Upload
    content: bytes
    exercise: Exercise
    has_the_class: bool
    saved_at: float | None
    recogniser: AnswerRecognizer

    @cached_property
    def source(self) -> str:
        """The answer's Python code, or "" if the file can't be read."""
        return read_answer_source(self.exercise, self.upload.own_path.name, self.content)

    @cached_property
    def code_fingerprint(self) -> str | bytes:
        """A fingerprint that is equal for two files that differ only in names, comments and layout."""
        # A file that can't be read or parsed is compared byte for byte.
        if self.content and not self.source:
            return self.content
        return dump_normalized_tree(translate_text(self.source)) or self.content

    @property
    def is_starter(self) -> bool:
        """Whether the file is empty, is the starter code, or only copies the previous exercise's answer."""
        texts = ["", *list_starter_texts(self.exercise.text("starter.py"))]
        shapes = {dump_normalized_tree(translate_text(text)) for text in texts}
        return self.code_fingerprint in shapes or self._is_copy_of_previous_exercise

    @property
    def starter_description(self) -> str:
        """A phrase for messages about a file without new work, such as "the unchanged starter code".

        A copy of the previous exercise's answer is the learner's own work, so it gets a different phrase.
        """
        return (
            f"a file with no work on {self.exercise.short}"
            if self._is_copy_of_previous_exercise
            else "the unchanged starter code"
        )

    @property
    def _is_copy_of_previous_exercise(self) -> bool:
        if not self.exercise.grows_from or (self.content and not self.source):  # unreadable, so it may be work
            return False
        return not has_work_beyond_starter(self.exercise, self.upload.path, self.content)

    @property
    def may_contain_answer(self) -> bool:
        """Whether the file could be an answer although it lacks the exercise's class.

        That is the case if the file can't be read, or if it defines the first task's first method.
        """
        return (
            not self.source
            or f"def {find_first_method_to_write(self.exercise, self.exercise.tasks[0])}(" in self.source
        )

    @cached_property
    def rank(self) -> FileRank:
        """The file's sort key, which is highest for the file that should be graded."""
        path = self.upload.own_path
        names = self.recogniser.names
        name = names.file(path.name)
        is_old = name.is_old or any(names.folder(folder).is_old for folder in path.parts[:-1])
        return FileRank(
            has_work=not self.is_starter,
            has_the_class=self.has_the_class,
            submitted_at=self.upload.submitted_at or 0,
            is_not_a_test=not name.is_test,
            upload_number=self.upload.number,
            is_not_marked_old=not is_old,
            names_an_exercise=bool(name.exercises),
        )

    @cached_property
    def version_in_name(self) -> Version:
        """The highest version in the file's name, or in a folder below the learner's own."""
        path = self.upload.own_path
        folders = path.parts[len(self.upload.home) : -1]
        versions = [self.recogniser.names.folder(folder).version for folder in folders]
        return max([self.recogniser.names.file(path.name).version, *versions])

    @property
    def version(self) -> Version:
        """The version in the file's name, with a missing number counted as 1."""
        return Version(self.version_in_name.is_final, self.version_in_name.number or 1)


class FileChoice(NamedTuple):
    """The file to grade for an exercise, and the learner's other files for that exercise.

    `rivals` are the other files that the learner may have intended instead.
    """

    best: CandidateFile
    others: list[CandidateFile]
    rivals: list[CandidateFile]


def choose_file_to_grade(candidates: Sequence[CandidateFile]) -> FileChoice:
    """Choose which of a learner's files for one exercise is graded."""
    if len(candidates) == 1:  # the usual case, which needs no parsing
        return FileChoice(candidates[0], others=[], rivals=[])

    top_rank = max(candidate.rank for candidate in candidates)
    tied = [candidate for candidate in candidates if candidate.rank == top_rank]
    # Of equal versions the shorter name wins: "newest_wins.py", not "newest_wins copy.py".
    best = max(_list_newest_files(tied), key=lambda file: (file.version, -len(file.upload.own_path.name)))

    others = [candidate for candidate in candidates if candidate is not best]
    rivals = [
        other
        for other in others
        if _may_be_intended_answer(other, best, tied) and other.code_fingerprint != best.code_fingerprint
    ]
    return FileChoice(best, others, rivals)


def _may_be_intended_answer(other: CandidateFile, best: CandidateFile, tied: Sequence[CandidateFile]) -> bool:
    """Return whether the learner may have wanted `other` to be graded instead of `best`.

    `tied` has the files with the highest rank.
    """
    if other.upload.assignment != best.upload.assignment:  # the download mixes two assignments
        return not other.is_starter
    if other in tied:
        return _may_be_intended_despite_tiebreak(other, best, tied)
    return _may_be_intended_despite_rank(other, best)


def _may_be_intended_despite_rank(other: CandidateFile, best: CandidateFile) -> bool:
    """Return whether a file could be the intended answer, although it ranks below the best."""
    if other.rank.has_work != best.rank.has_work:
        return False
    if other.has_the_class != best.has_the_class:
        return other.may_contain_answer and not _is_earlier(other, best)
    if other.upload.undated_attempt != best.upload.undated_attempt:
        return True  # nothing says which attempt came last
    if other.rank.submitted_at != best.rank.submitted_at or other.rank.is_not_a_test != best.rank.is_not_a_test:
        return False
    if other.rank.upload_number != best.rank.upload_number:
        return not best.upload.is_numbered_by_attempt and _may_be_intended_despite_order(other, best)
    return _may_be_intended_despite_name(other, best)


def _may_be_intended_despite_name(other: CandidateFile, best: CandidateFile) -> bool:
    """Return whether `other` could be the intended answer, although its name ranks below that of `best`.

    A better name doesn't show that a file is the later one.
    """
    if _is_earlier(best, other):
        return True
    if other.rank.is_not_marked_old != best.rank.is_not_marked_old:
        return False
    if other.version == best.version:
        return not _is_earlier(other, best)
    return other.version > best.version


def _may_be_intended_despite_order(other: CandidateFile, best: CandidateFile) -> bool:
    """Return whether `other` could be the intended answer, although its upload number is lower.

    A higher upload number proves little, because the files within one attempt are numbered too.
    """
    if other.rank.file_name_rank > best.rank.file_name_rank:
        return True
    if is_notebook(other.upload.path.name) != is_notebook(best.upload.path.name):
        return True
    if not other.rank.is_not_marked_old and best.rank.is_not_marked_old:
        return False
    return other.version > best.version


def _is_earlier(file: CandidateFile, other: CandidateFile) -> bool:
    """Return whether a file is known to have been handed in or saved before another."""
    if file.upload.order != other.upload.order:
        return file.upload.order < other.upload.order
    return file not in _list_newest_files([file, other])


def _may_be_intended_despite_tiebreak(
    other: CandidateFile, best: CandidateFile, tied: Sequence[CandidateFile]
) -> bool:
    """Return whether a file could be the intended answer, although it lost the tie-break."""
    if other.upload.home != best.upload.home:
        return True  # these may be two people
    if other.upload.undated_attempt != best.upload.undated_attempt:
        return True  # nothing says which attempt came last
    if other.version > best.version:
        return True  # its name says that it's newer, although the best file was saved later
    if other not in _list_newest_files(tied):
        return False
    if other.version == best.version:
        return True

    # Beside newest_wins_v1.py, newest_wins.py isn't the first version, and can be the last.
    unnumbered = Version(best.version.is_final, 0)
    first = Version(best.version.is_final, 1)
    return other.version_in_name == unnumbered and any(file.version_in_name == first for file in tied)


def _list_newest_files(candidates: Sequence[CandidateFile]) -> list[CandidateFile]:
    """Return the files that may be the newest, including those whose time is unknown."""
    latest = max(candidate.saved_at or 0 for candidate in candidates)
    return [
        candidate
        for candidate in candidates
        if candidate.saved_at is None or latest - candidate.saved_at < SAME_TIME_SECONDS
    ]
