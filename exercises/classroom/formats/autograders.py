"""Writes one learner's result as Gradescope's `results.json`, with one test for each check.

Source: Gradescope's autograder specification, output format.
"""

import json
from collections.abc import Iterator
from itertools import chain
from typing import Any

from exercises.classroom.downloads.exercise_names import list_named_exercises
from exercises.classroom.grading.record import CheckMark, Grade, Record
from exercises.classroom.learner_work.answer_files import JOBKITS_FILE
from exercises.grader import shorten_exercise_id
from exercises.grader.judging.records import Verdict

MAX_LISTED_FILES = 20  # ungraded files that the summary lists


def format_gradescope_json(record: Record) -> str:
    """Return one learner's grades as the text of Gradescope's results.json."""
    results: dict[str, Any] = {
        "score": round(record.points + record.adjustment, 2),
        "output": "\n".join(_build_summary_lines(record)),
        "output_format": "text",
        "visibility": "visible",
        "stdout_visibility": "hidden",
        "tests": list(chain.from_iterable(map(_build_test_results, record.grades))),
        "extra_data": {"learner": record.learner, "possible": record.possible},
    }
    return json.dumps(results, indent=2) + "\n"


def _build_summary_lines(record: Record) -> Iterator[str]:
    """Yield the lines of the summary that Gradescope shows above the test results."""
    for grade in record.grades:
        if grade.problem:
            yield f"{grade.title}: not graded: {grade.problem}"
        else:
            yield f"{grade.title}: {grade.points} of {grade.possible} points"
        if grade.short not in list_named_exercises(grade.file, [grade.exercise]):
            yield f"  Expected a file named {grade.exercise}.py; graded {grade.file} in its place."
        yield from (f"  {remark}" for remark in (grade.note, grade.flag, grade.undecided_message) if remark)
    if record.adjustment:
        yield f"Your teacher has changed your points by {record.adjustment:+g}."
    if record.comment:
        yield f"Your teacher's comment: {record.comment}"
    yield from record.flags
    for exercise in record.missing:
        yield f"{shorten_exercise_id(exercise)}: no answer found. Hand in a file named {exercise}.py."
    jobkits_last = sorted(record.not_graded, key=lambda entry: entry[1] == JOBKITS_FILE)
    yield from (f"Not graded: {file}: {why}." for file, why in jobkits_last[:MAX_LISTED_FILES])


def _build_test_results(grade: Grade) -> Iterator[dict[str, Any]]:
    """Yield a Gradescope test result for each check of a grade.

    If the answer couldn't be graded, yield one failed test that gives the reason.
    """
    if grade.problem:
        yield {
            "name": f"{grade.short}: not graded",
            "score": 0,
            "max_score": grade.possible,
            "status": "failed",
            "output": grade.problem,
            "output_format": "text",
            "visibility": "visible",
        }
    yield from (_build_test_result(grade, check) for check in grade.checks)


def _build_test_result(grade: Grade, check: CheckMark) -> dict[str, Any]:
    passed = check.verdict == Verdict.PASS
    return {
        "name": f"{grade.short}, task {check.task}: {check.name.replace('_', ' ')}",
        "score": check.earned,
        "max_score": check.points,
        "status": "passed" if passed else "failed",
        "output": check.promise if passed else "\n".join((f"{check.verdict}:", *check.finding)),
        "output_format": "text",
        "visibility": "visible",
    }
