"""Defines the grade records for a check, an exercise, a learner and a class.

Every output format is built from these records.

A `Record` is saved as JSON, and `Record.read` has to open what any release saved. So the fields of `Grade` and
`CheckMark` keep their names, and a new one needs a default.
"""

import hashlib
import re
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any, NamedTuple, Self

from exercises.classroom.grading.similarity import SimilarityGroup
from exercises.classroom.owners.learners import HandInStamp
from exercises.grader import shorten_exercise_id
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import Verdict
from exercises.migration import translate_exercise

VERSION = 2  # of the JSON format
UNDECIDED = {Verdict.INCONCLUSIVE, Verdict.GRADER_FAULT}
BROKEN = {Verdict.FAIL, Verdict.STOPPED}


@dataclass(frozen=True, slots=True)
class CheckMark:
    """The graded result of one check.

    `points` is the check's maximum, and `earned` is the learner's score. `finding` has the lines that explain a
    failure, and `promise` is the sentence that says what the check tests.
    """

    name: str
    task: int
    promise: str
    verdict: str
    earned: int
    points: int
    finding: tuple[str, ...]
    line: int = 0  # the answer's line at which the check failed; 0 if there is none


@dataclass(frozen=True, slots=True)
class Grade:
    """One learner's grade for one exercise.

    Args:
        exercise: The exercise's id.
        title: The exercise's title.
        file: The answer's path in the download.
        points: The points earned.
        possible: The exercise's full points.
        passed: Whether every check passed.
        problem: Why it couldn't be graded. Then it has no checks.
        misconception: The title of the diagnosed mistake, if there is a clear one.
        checks: The result of each check.
        report: The lines that `jobkit check` would print, each as its text and its tone.
        likeness: A hash that is equal for answers that differ only in names, comments and layout.
        note: What was done to grade it, or why it doesn't load.
        flag: What the teacher has to decide about its points.
        code: The name and the text of each file that ran, the answer first. The report counts these lines.
        digest: A hash of the files and the seed.
        checks_digest: A hash of the exercise and jobkit's version.
    """

    exercise: str
    title: str
    file: str
    points: int
    possible: int
    passed: bool
    problem: str = ""
    misconception: str = ""
    checks: tuple[CheckMark, ...] = ()
    report: tuple[tuple[str, str], ...] = ()
    likeness: str = ""
    note: str = ""
    flag: str = ""
    code: tuple[tuple[str, str], ...] = ()
    digest: str = ""
    checks_digest: str = ""

    @property
    def short(self) -> str:
        """What commands call the exercise, like newest_wins or ex51."""
        return shorten_exercise_id(self.exercise)

    def sum_task_points(self, task: int) -> int:
        """Return the points earned in one task."""
        return sum(check.earned for check in self.checks if check.task == task)

    @property
    def undecided_message(self) -> str:
        """A sentence about the checks that neither passed nor failed, or "" if there are none."""
        open_checks = [check for check in self.checks if check.verdict in UNDECIDED]
        if not open_checks:
            return ""
        points = sum(check.points for check in open_checks)
        names = ", ".join(check.name for check in open_checks)
        reason = open_checks[0].finding[0]
        if not points:  # a check with points always waits for a check that has none
            return f"The points of skipped checks are undecided (they wait for {names}): {reason}"
        return f"{points} of {self.possible} points undecided ({names}): {reason}"

    @classmethod
    def read(cls, saved: dict[str, Any]) -> Self:
        """Build a grade from its JSON form."""
        checks = tuple(CheckMark(**{**mark, "finding": tuple(mark["finding"])}) for mark in saved["checks"])
        lines = tuple((text, tone) for text, tone in saved["report"])
        code = tuple((name, text) for name, text in saved.get("code", ()))
        return cls(**{**saved, "checks": checks, "report": lines, "code": code})


class Scale(NamedTuple):
    """A gradebook's column, in which the `possible` points of its exercises together count as `maximum`."""

    title: str  # empty without a gradebook
    exercises: tuple[str, ...]
    possible: tuple[int, ...]  # for each exercise
    maximum: float


class Mark(NamedTuple):
    """A learner's points on a `Scale`, before and after the teacher's adjustment.

    `computed` is None if no answer was graded. `final` is None then too, and while the learner is flagged.
    """

    title: str
    possible: int
    maximum: float
    computed: float | None
    final: float | None

    @property
    def is_adjusted(self) -> bool:
        """Whether the teacher has changed the points."""
        return self.final not in {None, self.computed}


class Origin(NamedTuple):
    """What a later run needs to know about a learner's work. `Learner` explains the fields."""

    email: str = ""
    team: str = ""
    has_roster_id: bool = False
    feedback_path: str = ""
    hand_ins: tuple[HandInStamp, ...] = ()
    renewed_flags: tuple[str, ...] = ()  # those that each run works out again


@dataclass(frozen=True, slots=True)
class Record:
    """One learner's results, with a grade for each exercise handed in and remarks for the teacher."""

    learner: str
    grades: tuple[Grade, ...]
    older: tuple[str, ...] = ()  # further answers to the same exercises, which do not count
    late: tuple[str, ...] = ()  # the exercises that came late, each with what is known of it
    id: str = ""  # the course system's, or the roster's
    not_graded: tuple[tuple[str, str], ...] = ()  # every other file that was handed in, with the reason
    flags: tuple[str, ...] = ()  # what the teacher has to decide about whose work it is, or which file counts
    assigned: int = 0  # the points of all exercises that were assigned
    missing: tuple[str, ...] = ()  # the ids of those that this learner didn't hand in
    unique_name: str = ""  # only where two learners share a name
    roster_name: str = ""
    marks: tuple[Mark, ...] = ()  # one for each column of the gradebook
    comment: str = ""  # the teacher's, for the learner
    is_settled: bool = False  # whether the teacher's adjustment has answered the flags
    not_uploaded: str = ""  # why the gradebook didn't get the final points
    origin: Origin = field(default_factory=Origin)

    @property
    def has_work(self) -> bool:
        """Whether the learner handed in any file."""
        return bool(self.grades or self.not_graded)

    @property
    def final(self) -> float | None:
        """The points as the gradebook gets them, or None if it gets none."""
        return _add_up([mark.final for mark in self.marks])

    @property
    def computed(self) -> float | None:
        """The points on the gradebook's scale before any adjustment, or None if no answer was graded."""
        return _add_up([mark.computed for mark in self.marks])

    @property
    def maximum(self) -> float:
        """What full marks are on the gradebook's scale."""
        return sum(mark.maximum for mark in self.marks) or self.possible

    @property
    def adjustment(self) -> float:
        """What the teacher has added, on the scale of `points`."""
        adjusted = [mark for mark in self.marks if mark.is_adjusted]
        if not adjusted:
            return 0
        total = sum((mark.final or 0) * mark.possible / mark.maximum for mark in self.marks)
        return round(total - self.points, 2)

    @property
    def label(self) -> str:
        """The learner's name, with their id if another learner has the same name."""
        return self.unique_name or self.learner

    @property
    def full_name(self) -> str:
        """The learner's name as the result pages show it.

        If the roster's name differs from the label, both are shown, as in "Ada Quill (u101)".
        """
        words = set(re.findall(r"\w+", self.roster_name))
        if words <= set(re.findall(r"\w+", self.label)):
            return self.label
        return f"{self.roster_name} ({self.label})"

    @property
    def all_review_flags(self) -> list[str]:
        """The review flags of the learner and of each grade.

        Grading problems and undecided checks aren't included.
        """
        return [*self.flags, *(f"{grade.file}: {grade.flag}" for grade in self.grades if grade.flag)]

    @property
    def needs_review(self) -> bool:
        """Whether the teacher has to check this learner before the points go into a gradebook."""
        return bool(self.doubts) and not self.is_settled

    @property
    def doubts(self) -> list[str]:
        """Every reason for a review, even if the teacher has settled it."""
        unfinished = [*self.problems, *self.undecided_grades]
        reasons = [f"{grade.file}: {grade.problem or grade.undecided_message}" for grade in unfinished]
        return self.all_review_flags + reasons

    @property
    def points(self) -> int:
        """The learner's total points over all exercises."""
        return sum(grade.points for grade in self.grades)

    @property
    def possible(self) -> int:
        """The possible points of all assigned exercises, handed in or not."""
        return self.assigned or sum(grade.possible for grade in self.grades)

    @property
    def undecided_grades(self) -> list[Grade]:
        """The grades with a check that neither passed nor failed."""
        return [grade for grade in self.grades if grade.undecided_message]

    @property
    def problems(self) -> list[Grade]:
        """The grades of the submissions that couldn't be graded."""
        return [grade for grade in self.grades if grade.problem]

    def as_json(self) -> dict[str, Any]:
        """Return the record as a dictionary that can be saved as JSON."""
        return {
            "version": VERSION,
            "learner": self.learner,
            "points": self.points,
            "possible": self.possible,
            "grades": [asdict(grade) for grade in self.grades],
            "older": list(self.older),
            "late": list(self.late),
            "id": self.id,
            "label": self.label,
            "not_graded": dict(self.not_graded),
            "flags": list(self.flags),
            "missing": list(self.missing),
            "roster_name": self.roster_name,
            "marks": [mark._asdict() for mark in self.marks],
            "comment": self.comment,
            "is_settled": self.is_settled,
            "not_uploaded": self.not_uploaded,
            "origin": self.origin._asdict(),
        }

    @classmethod
    def read(cls, saved: dict[str, Any]) -> Self:
        """Build a record from the JSON form that `as_json` returns."""
        grades = tuple(
            Grade.read(grade | {"exercise": translate_exercise(grade["exercise"])}) for grade in saved["grades"]
        )
        name = saved["learner"]
        label = saved.get("label", name)
        origin = Origin(**saved.get("origin", {}))
        return cls(
            learner=name,
            grades=grades,
            older=tuple(saved.get("older", ())),
            late=tuple(map(translate_leading_exercise, saved.get("late", ()))),
            id=saved.get("id", ""),
            not_graded=tuple(saved.get("not_graded", {}).items()),
            flags=tuple(saved.get("flags", ())),
            # The JSON has only `possible`. With 0 here, that property adds up the grades again.
            assigned=saved["possible"] if saved["possible"] != sum(grade.possible for grade in grades) else 0,
            missing=tuple(map(translate_exercise, saved.get("missing", ()))),
            unique_name=label if label != name else "",
            roster_name=saved.get("roster_name", ""),
            marks=tuple(Mark(**mark) for mark in saved.get("marks", ())),
            comment=saved.get("comment", ""),
            is_settled=saved.get("is_settled", False),
            not_uploaded=saved.get("not_uploaded", ""),
            origin=origin._replace(
                renewed_flags=tuple(origin.renewed_flags),
                hand_ins=tuple(HandInStamp(*stamp) for stamp in origin.hand_ins),
            ),
        )


def _add_up(points: Sequence[float | None]) -> float | None:
    given = [number for number in points if number is not None]
    return round(sum(given), 2) if given else None


@dataclass(frozen=True, slots=True)
class Course:
    """The results of a whole class, with a record even for learners who handed in nothing.

    `seed` reproduces the hidden checks' inputs. `pages` has the file of each learner's page, by label.
    `similar` has, by label and exercise, the classmates with a similar answer. It isn't part of a `Record`,
    because learners see their records.
    """

    records: tuple[Record, ...]
    seed: int = 0
    pages: Mapping[str, str] = field(default_factory=dict)
    similar: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    exercises: tuple[str, ...] = ()  # the ids of those that were assigned
    doubts: tuple[str, ...] = ()  # what the teacher has to decide that belongs to no learner
    groups: Mapping[str, Sequence[SimilarityGroup]] = field(
        default_factory=dict
    )  # of similar answers, by exercise
    tasks: tuple[int, ...] = ()  # the numbers from --tasks
    not_compared: Mapping[str, Sequence[str]] = field(default_factory=dict)  # learners' labels, by exercise
    assignment: str = ""  # like "your_own_queue tasks 1-3", with --tasks
    layout: str = ""  # the course system of the class's download
    title: str = ""  # the assignment's, if that download has it
    ownerless: Mapping[str, Sequence[str]] = field(default_factory=dict)  # doubts about files, by download
    has_only: bool = False  # whether --only has named the exercises
    due: str = ""  # the deadline from --due, in ISO format
    adjusted_work: Mapping[str, Sequence[str]] = field(default_factory=dict)  # see `mark_class`
    known_points: Mapping[str, Sequence[float | None]] = field(default_factory=dict)  # see `FilledGradebook`
    submitted_at: Mapping[str, str] = field(default_factory=dict)  # see `flag_newer_submissions`

    def as_json(self) -> dict[str, Any]:
        """Return what grades.json holds."""
        return {
            "version": VERSION,
            "seed": self.seed,
            "learners": [record.as_json() for record in self.records],
            "similar": self.similar,
            "doubts": self.doubts,
            "exercises": self.exercises,
            "assignment": self.assignment,
            "layout": self.layout,
            "title": self.title,
            "ownerless": self.ownerless,
            "has_only": self.has_only,
            "due": self.due,
            "adjusted_work": self.adjusted_work,
            "known_points": self.known_points,
            "submitted_at": self.submitted_at,
        }

    @classmethod
    def read(cls, saved: dict[str, Any]) -> Self:
        """Build what a later run needs from the JSON form. Raise `ValueError` for a newer version."""
        if saved["version"] > VERSION:
            raise ValueError(saved["version"])
        records = tuple(map(Record.read, saved["learners"]))
        # Version 1 has the exercises only in the records.
        exercises = dict.fromkeys(saved.get("exercises", ()))
        for record in records:
            exercises |= dict.fromkeys([*(grade.exercise for grade in record.grades), *record.missing])
        return cls(
            records,
            seed=saved.get("seed", 0),
            exercises=tuple(exercises),
            assignment=translate_leading_exercise(saved.get("assignment", "")),
            layout=saved.get("layout", ""),
            title=saved.get("title", ""),
            ownerless=saved.get("ownerless", {}),
            has_only=saved.get("has_only", False),
            due=saved.get("due", ""),
            adjusted_work=saved.get("adjusted_work", {}),
            known_points=saved.get("known_points", {}),
            submitted_at=saved.get("submitted_at", {}),
        )


def translate_leading_exercise(stored: str) -> str:
    """Return a stored text like "ex18 tasks 1-3" or "ex18 by 2 days" with the exercise's name."""
    exercise, space, rest = stored.partition(" ")
    return translate_exercise(exercise) + space + rest


def hash_values(*values: object) -> str:
    """Return a short hash of bytes, strings and numbers, which is the same in every run."""
    return hashlib.sha256(repr(values).encode()).hexdigest()[:16]


def format_points(points: float | None) -> str:
    """Format points with up to two decimals.

    >>> format_points(160 / 27), format_points(100.0), format_points(None)
    ('5.93', '100', '')
    """
    return "" if points is None else f"{points:.2f}".rstrip("0").rstrip(".")


def build_error_grade(exercise: Exercise, file: str, problem: str) -> Grade:
    """Return a `Grade` with 0 points and the reason, for a submission that couldn't be graded."""
    return Grade(
        exercise.id, exercise.title, file, points=0, possible=exercise.points, passed=False, problem=problem
    )
