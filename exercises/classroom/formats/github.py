"""Writes one learner's result for GitHub's grading reporter, with one test for each check.

The reporter, made for GitHub Classroom, is a step of any Actions workflow. It reads, for each runner, the
variable `<RUNNER>_RESULTS`: this JSON in base64, which an earlier step writes as its output `result`
(github.com/classroom-resources/autograding-grading-reporter).
"""

import base64
import json
from itertools import chain
from typing import Any

from exercises.classroom.grading.record import CheckMark, Grade, Record
from exercises.grader.judging.records import Verdict

VERSION = 1  # of the reporter's format
# Every other verdict is "fail".
STATUS = {Verdict.PASS: "pass", Verdict.INCONCLUSIVE: "error", Verdict.GRADER_FAULT: "error"}


def format_github_json(record: Record) -> str:
    """Return one learner's grades as the JSON that GitHub's grading reporter reads."""
    tests = list(chain.from_iterable(map(_build_test_results, record.grades)))
    statuses = {test["status"] for test in tests}
    if "error" in statuses:
        status = "error"
    elif statuses == {"pass"}:
        status = "pass"
    else:
        status = "fail"
    if record.adjustment:  # the reporter adds up the tests' scores
        name = "Your teacher's adjustment"
        tests.append({"name": name, "status": "pass", "score": record.adjustment, "message": record.comment})

    results: dict[str, Any] = {
        "version": VERSION,
        "status": status,
        "max_score": record.possible,
        "tests": tests,
    }
    return json.dumps(results, indent=2) + "\n"


def format_step_output(result: str) -> str:
    """Return the reporter's JSON as a base64 line to append to a workflow step's $GITHUB_OUTPUT."""
    return f"result={base64.b64encode(result.encode()).decode()}\n"


def _build_test_results(grade: Grade) -> list[dict[str, Any]]:
    """Return a test result in the reporter's format for each check of a grade.

    If the answer couldn't be graded, return one test that gives the reason.
    """
    if grade.problem:
        return [
            {
                "name": f"{grade.short}: {grade.title}",
                "status": "error",
                "score": 0,
                "message": grade.problem,
                "filename": grade.file,
                "line_no": 0,
            }
        ]
    return [_build_test_result(grade, check) for check in grade.checks]


def _build_test_result(grade: Grade, check: CheckMark) -> dict[str, Any]:
    return {
        "name": f"{grade.short}, task {check.task}: {check.name.replace('_', ' ')}",
        "status": STATUS.get(Verdict(check.verdict), "fail"),
        "score": check.earned,
        "message": "\n".join(check.finding) or None,
        "test_code": check.promise,
        "filename": grade.file,
        "line_no": check.line,
    }
