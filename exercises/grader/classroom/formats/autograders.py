"""One learner's result as Gradescope and GitHub's grading reporter take it: each check is a test.

Gradescope reads `results.json` (its autograder specification, output format). The reporter, made for GitHub
Classroom, is a step of any Actions workflow. It reads, for each runner, the variable `<RUNNER>_RESULTS`: this
JSON in base64, which an earlier step writes as its output `result`
(github.com/classroom-resources/autograding-grading-reporter).
"""

import base64
import json
from collections.abc import Iterator
from itertools import chain
from typing import Any

from exercises.grader.classroom.file_names import short_name
from exercises.grader.classroom.record import CheckMark, Grade, Record
from exercises.grader.judging.records import Verdict

MOST_FILES = 20


def gradescope(record: Record) -> str:
    """Return one learner's grades as the text of Gradescope's results.json."""
    results: dict[str, Any] = {
        "score": record.points,
        "output": "\n".join(_summary(record)),
        "output_format": "text",
        "visibility": "visible",
        "stdout_visibility": "hidden",
        "tests": list(chain.from_iterable(map(_tests, record.grades))),
        "extra_data": {"learner": record.learner, "possible": record.possible},
    }
    return json.dumps(results, indent=2) + "\n"


def _summary(record: Record) -> Iterator[str]:
    for grade in record.grades:
        if grade.problem:
            yield f"{grade.short} {grade.title}: not graded: {grade.problem}"
        else:
            yield f"{grade.short} {grade.title}: {grade.points} of {grade.possible} points"
        if grade.short not in grade.file.lower():
            yield f"  Expected a file named {grade.exercise}.py; graded {grade.file} in its place."
        yield from (f"  {words}" for words in (grade.note, grade.flag, grade.undecided) if words)
    yield from record.flags
    for exercise in record.missing:
        yield f"{short_name(exercise)}: no answer found. Hand in a file named {exercise}.py."
    yield from (f"Not graded: {file}: {why}." for file, why in record.not_graded[:MOST_FILES])


def _tests(grade: Grade) -> Iterator[dict[str, Any]]:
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
    yield from (_test(grade, check) for check in grade.checks)


def _test(grade: Grade, check: CheckMark) -> dict[str, Any]:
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


VERSION = 1
STATUS = {Verdict.PASS: "pass", Verdict.INCONCLUSIVE: "error", Verdict.GRADER_FAULT: "error"}


def github(record: Record) -> str:
    """Return one learner's grades as the JSON that GitHub's grading reporter reads."""
    tests = list(chain.from_iterable(map(_github_tests, record.grades)))
    statuses = {test["status"] for test in tests}
    if "error" in statuses:
        status = "error"
    elif statuses == {"pass"}:
        status = "pass"
    else:
        status = "fail"

    results: dict[str, Any] = {
        "version": VERSION,
        "status": status,
        "max_score": record.possible,
        "tests": tests,
    }
    return json.dumps(results, indent=2) + "\n"


def as_output(result: str) -> str:
    """Return the reporter's JSON as a base64 line to append to a workflow step's $GITHUB_OUTPUT."""
    return f"result={base64.b64encode(result.encode()).decode()}\n"


def _github_tests(grade: Grade) -> list[dict[str, Any]]:
    if grade.problem:
        name = f"{grade.short} {grade.title}"
        return [
            {
                "name": name,
                "status": "error",
                "score": 0,
                "message": grade.problem,
                "filename": grade.file,
                "line_no": 0,
            }
        ]
    return [_github_test(grade, check) for check in grade.checks]


def _github_test(grade: Grade, check: CheckMark) -> dict[str, Any]:
    return {
        "name": f"{grade.short}, task {check.task}: {check.name.replace('_', ' ')}",
        "status": STATUS.get(Verdict(check.verdict), "fail"),
        "score": check.earned,
        "message": "\n".join(check.finding) or None,
        "test_code": check.promise,
        "filename": grade.file,
        "line_no": check.line,
    }
