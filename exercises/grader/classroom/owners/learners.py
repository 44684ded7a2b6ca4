"""The records of a download once it's sorted: the learners, and the files of theirs that are to be graded.

submissions.py creates a `SortedDownload`. teams.py and enrolment.py add what a roster says to it, and
class_run.py grades it.

An upload is any file of a learner, and a submission is the one that is graded for an exercise. A flag asks the
teacher to decide about one learner; a doubt concerns no single learner. A label is a name, made unique.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import PurePosixPath

from exercises.grader.classroom.downloads.file_names import short_name

MOST_LEARNERS = 5_000


@dataclass(frozen=True, slots=True)
class Alternative:
    """A learner's file with another answer than the one that counts. A rival needs a look whatever it earns."""

    path: PurePosixPath
    content: bytes
    helpers: Mapping[str, bytes]
    is_rival: bool


@dataclass(frozen=True, slots=True)
class Submission:
    """One file to grade. `learner` is the learner's label; `helpers` has the modules that the file imports."""

    learner: str
    exercise: str
    path: PurePosixPath
    content: bytes = field(default=b"", compare=False, repr=False)
    helpers: Mapping[str, bytes] = field(default_factory=dict, compare=False, repr=False)
    alternatives: Sequence[Alternative] = field(default=(), compare=False, repr=False)

    @property
    def rivals_flag(self) -> str:
        """The flag for its rivals, before their points are known; empty if it has none."""
        rivals = [str(other.path) for other in self.alternatives if other.is_rival]
        return different_answers(self.exercise, str(self.path), rivals) if rivals else ""


def different_answers(exercise_id: str, graded: str, others: Sequence[str]) -> str:
    """Return the flag that asks the teacher which of a learner's files counts."""
    verb = "isn't" if len(others) == 1 else "aren't"
    return (
        f"The student has several different answers to {short_name(exercise_id)}: {graded} is graded, and "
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
        team: The name of the team that handed in their work; empty if they did.
        is_missing: Whether only the roster knows this learner.
        roster_name: Their name on the roster; empty if they aren't matched with one.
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
        """How many submissions each exercise has."""
        return Counter(submission.exercise for submission in self.submissions)

    @property
    def flags(self) -> list[str]:
        """Every learner's flags, each behind their label."""
        flags = []
        for label, learner in self.learners.items():
            flags += [f"{label}: {flag}" for flag in learner.flags]
        return flags

    def add(self, learner: Learner, *, has_namesake: bool = False) -> str:
        """Add a learner, and return their label: the name, made unique by the id or a number."""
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
        self.submissions.sort(key=lambda submission: (in_order(submission.learner), submission.exercise))


def in_order(learner: str) -> tuple[str, str]:
    """Return the key that sorts learners by name, ignoring case and the machine's locale."""
    return learner.casefold(), learner
