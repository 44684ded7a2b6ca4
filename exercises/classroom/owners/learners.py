"""Defines the records of a sorted download, which are the learners and their files to grade.

submissions.py creates a `SortedDownload`. teams.py and enrolment.py add what a roster says to it, and
class_run.py grades it.

An upload is any file of a learner, and a submission is the one that is graded for an exercise. A flag asks the
teacher to decide about one learner; a doubt concerns no single learner. A label is a name, made unique.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import PurePosixPath
from typing import NamedTuple

from exercises.classroom.downloads.exercise_names import build_exercise_sort_key
from exercises.grader import shorten_exercise_id

MAX_LEARNERS = 5_000
APPEAL = "--learner"  # stands for the download's path, if the teacher has named its student


class HandInStamp(NamedTuple):
    """An answer that was graded: its download's path, a hash of its content, and its `Submission.order`."""

    exercise: str
    source: str
    digest: str
    order: float
    points: int = 0


@dataclass(frozen=True, slots=True)
class AlternativeAnswer:
    """A learner's file that holds a different answer from the graded one.

    `is_rival` means that the learner may have intended this file, so it's flagged for review whatever its
    points.
    """

    path: PurePosixPath
    content: bytes
    helpers: Mapping[str, bytes]
    is_rival: bool


@dataclass(frozen=True, slots=True)
class Submission:
    """One file to grade.

    `learner` is the learner's label. `helpers` has the learner's modules that the file imports. `order` is the
    course system's time or number of the upload, or 0.
    """

    learner: str
    exercise: str
    path: PurePosixPath
    content: bytes = field(default=b"", compare=False, repr=False)
    helpers: Mapping[str, bytes] = field(default_factory=dict, compare=False, repr=False)
    alternatives: Sequence[AlternativeAnswer] = field(default=(), compare=False, repr=False)
    order: float = field(default=0, compare=False)

    @property
    def ambiguous_answer_flag(self) -> str:
        """A message for the teacher if the learner may have meant another file to be graded, or "".

        The message doesn't include the files' points, which aren't known yet.
        """
        rivals = [str(other.path) for other in self.alternatives if other.is_rival]
        return describe_different_answers(self.exercise, str(self.path), rivals) if rivals else ""


def describe_different_answers(exercise_id: str, graded: str, others: Sequence[str]) -> str:
    """Return a message that tells the teacher which of a learner's different answers is graded."""
    verb = "isn't" if len(others) == 1 else "aren't"
    return (
        f"The student has several different answers to {shorten_exercise_id(exercise_id)}: "
        f"{graded} is graded, and "
        f"{', '.join(others)} {verb}."
    )


@dataclass(slots=True)
class Learner:
    """What is known about one learner before grading.

    Args:
        name: As the download, or else the roster, has it.
        id: The course system's, or else the roster's; empty if there is none.
        email: The address, if the download has it.
        not_graded: Each file that isn't graded, with the reason.
        older: Those of these files that answer an exercise for which another file counts.
        late: The exercises that came late, each with how late, if that's known.
        flags: What the teacher has to decide. The gradebook gets no points until then.
        team: The name of the team that handed in their work; empty if they handed it in themselves.
        is_missing: Whether the learner is on the roster but not in the download.
        roster_name: Their name on the roster; empty if they aren't matched with one.
        roster_ids: Their ids and logins on the roster.
        has_roster_id: Whether `id` is the roster's.
        feedback_path: Where their report belongs in a zip file for the course system; empty if nowhere.
        hand_ins: Their answers that were graded in any run, oldest first.
        roster_flags: Those of `flags` that a roster has caused.
        is_kept: Whether all their results are from an earlier run.
    """

    name: str
    id: str = ""
    email: str = ""
    not_graded: dict[PurePosixPath, str] = field(default_factory=dict)
    older: list[str] = field(default_factory=list)
    late: list[str] = field(default_factory=list)
    flags: list[str] = field(default_factory=list)
    is_missing: bool = False
    team: str = ""
    roster_name: str = ""
    roster_ids: tuple[str, ...] = ()
    has_roster_id: bool = False
    feedback_path: str = ""
    hand_ins: tuple[HandInStamp, ...] = ()
    roster_flags: tuple[str, ...] = ()
    is_kept: bool = False


@dataclass(slots=True)
class SortedDownload:
    """A download, sorted into learners, files to grade, and files that belong to no learner.

    Args:
        layout: The course system that packed it, or `PLAIN`.
        learners: By label: the name, and the id too where two share a name.
        submissions: What is graded.
        assigned: The ids of the exercises that count.
        strays: The files that are nobody's, each with the reason.
        doubts: Problems for the teacher to decide that concern no single learner.
        title: The assignment's title, where the download has one.
        undated: How many submissions have no time that could show whether they're late.
        unassigned: For each exercise that `--only` leaves out, the labels of the learners who handed it in.
    """

    layout: str
    learners: dict[str, Learner] = field(default_factory=dict)
    submissions: list[Submission] = field(default_factory=list)
    assigned: list[str] = field(default_factory=list)
    strays: dict[PurePosixPath, str] = field(default_factory=dict)
    doubts: list[str] = field(default_factory=list)
    undated: int = 0
    title: str = ""
    unassigned: dict[str, set[str]] = field(default_factory=dict)

    @property
    def counts(self) -> Counter[str]:
        """The number of submissions for each exercise id."""
        return Counter(submission.exercise for submission in self.submissions)

    @property
    def flags(self) -> list[str]:
        """All learners' review flags, each prefixed with the learner's label."""
        flags = []
        for label, learner in self.learners.items():
            flags += [f"{label}: {flag}" for flag in learner.flags]
        return flags

    @property
    def kept(self) -> list[str]:
        """The labels of the learners whose work an earlier run graded, and this run doesn't."""
        return [label for label, learner in self.learners.items() if learner.is_kept and not learner.is_missing]

    def add(self, learner: Learner, *, has_namesake: bool = False) -> str:
        """Add a learner, and return their unique label.

        The label is the learner's name, followed by their id or a number if another learner has that name.
        """
        is_taken = has_namesake or learner.name in self.learners
        stem = f"{learner.name} ({learner.id})" if is_taken and learner.id else learner.name
        label = stem
        number = 1
        while label in self.learners:
            number += 1
            label = f"{stem} ({number})"
        self.learners[label] = learner
        return label

    def sort_submissions(self) -> None:
        """Sort the submissions by learner, and then by exercise."""
        self.submissions.sort(
            key=lambda submission: (
                build_name_sort_key(submission.learner),
                build_exercise_sort_key(submission.exercise),
            )
        )


def build_name_sort_key(learner: str) -> tuple[str, str]:
    """Return the key that sorts learners by name, ignoring case and the machine's locale."""
    return learner.casefold(), learner
