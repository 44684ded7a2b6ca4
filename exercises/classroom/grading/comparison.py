"""Compares the file that counts with a learner's other answers, because names and dates can mislead.

learner_files.py lists those answers as a submission's `alternatives`, and class_run.py has them graded. Their
points never count. They only decide whether the teacher is asked, and are shown in that question.
"""

from collections.abc import Mapping

from exercises.classroom.grading.record import Grade
from exercises.classroom.owners.learners import AlternativeAnswer, Submission, describe_different_answers


def list_alternatives_to_grade(submission: Submission, grade: Grade) -> dict[Submission, AlternativeAnswer]:
    """Return the learner's other answers that need grading, each keyed by a `Submission` of its own.

    If the chosen answer has full points, only the answers that the learner may have intended instead are
    returned.
    """
    return {
        Submission(submission.learner, submission.exercise, other.path, other.content, other.helpers): other
        for other in submission.alternatives
        if other.is_rival or grade.points < grade.possible
    }


def describe_competing_answers(submission: Submission, grades: Mapping[Submission, Grade]) -> str:
    """Return a message for the teacher that lists a learner's competing answers with their points.

    An answer competes if the learner may have intended it, or if it may earn more. Return "" if none does.
    """
    grade = grades[submission]
    others = []
    for other, alternative in list_alternatives_to_grade(submission, grade).items():
        other_grade = grades.get(other)  # None after Ctrl-C
        if alternative.is_rival or other_grade is None or _may_earn_more_points(other_grade, grade):
            others.append(_format_file_with_points(other, other_grade))
    return (
        describe_different_answers(submission.exercise, _format_file_with_points(submission, grade), others)
        if others
        else ""
    )


def _may_earn_more_points(other: Grade, grade: Grade) -> bool:
    return bool(other.problem or other.undecided_message) or other.points > grade.points


def _format_file_with_points(submission: Submission, grade: Grade | None) -> str:
    if grade is None or grade.problem:
        return f"{submission.path} (no grade)"
    at_least = "at least " if grade.undecided_message else ""
    return f"{submission.path} ({at_least}{grade.points} of {grade.possible} points)"
