"""Tells a learner's own tests from their answers.

A `test_*.py` can look like an answer: it may define a model of the class, or take a fixture `make_queue`, as
the tests of a test-writing exercise do. Only the files beside it, and those of the classmates, show what it is.
"""

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from itertools import chain
from pathlib import PurePosixPath

from exercises.grader.classroom.answer_files import (
    A_TEST_FILE,
    UPLOADED_AGAIN,
    Finding,
    Findings,
    Recogniser,
    has_work,
)
from exercises.grader.classroom.layouts import Upload

PYTEST_NAME = re.compile(rf"(?i)(?:test_.*|.*_test{UPLOADED_AGAIN}?)\.py(?:\.txt)?")


def own_tests(
    people: Sequence[Sequence[Upload]],
    findings: Findings,
    files: Mapping[PurePosixPath, bytes],
    recogniser: Recogniser,
    only: Collection[str],
) -> Findings:
    """Return a corrected finding for each test file that is beside an answer, and looks like one itself.

    Args:
        people: Each learner's uploads.
        findings: What each file seems to be when it's read alone.
        files: Each file's content.
        recogniser: Knows the exercises.
        only: The ids of the assigned exercises; empty if the teacher didn't name them.
    """
    assigned = set(only)
    if not only:  # then an exercise counts as assigned if anybody answers it in a file that is no test
        for upload in chain.from_iterable(people):
            if not _is_test(upload):
                assigned.update(findings[upload.path].exercises)

    def is_answer(test: Upload, exercise_id: str, answers: Sequence[Upload]) -> bool:
        """Return whether a test file is the learner's answer to an exercise, given their other `answers`."""
        exercise = recogniser.exercises[exercise_id]
        is_named = exercise_id in recogniser.named(test.own_path)
        rivals = [answer for answer in answers if exercise_id in findings[answer.path].exercises]
        if exercise.kind == "tests":
            if is_named:
                return True
            # Where tests are the task, it's natural to leave the starter, and write them into test_queue.py.
            rivals = [rival for rival in rivals if has_work(exercise, rival.own_path, files[rival.path])]
        return not rivals and (is_named or exercise_id in assigned)

    corrected = {}
    for uploads in people:
        placed = [upload for upload in uploads if findings[upload.path].exercises]
        answers = [upload for upload in placed if not _is_test(upload)]
        if not answers:
            continue
        for test in filter(_is_test, placed):
            finding = findings[test.path]
            kept = tuple(name for name in finding.exercises if is_answer(test, name, answers))
            corrected[test.path] = replace(finding, exercises=kept) if kept else Finding(why_not=A_TEST_FILE)
    return corrected


def _is_test(upload: Upload) -> bool:
    return bool(PYTEST_NAME.fullmatch(upload.own_path.name))
