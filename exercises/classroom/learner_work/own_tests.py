"""Separates a learner's own tests from their answers.

A `test_*.py` can look like an answer: it may define a model of the class, or take a fixture `make_queue`, as
the tests of a test-writing exercise do. Only the files beside it, and those of the classmates, show what it is.

For example, a learner hands in tenants_and_cost.py and test_queue.py, and both define `TenantQueue`. Then the
first is the answer, and test_queue.py gets the `FileFinding` that it's a test file. A finding's `exercises` are
the ids of those that the file answers, and an upload's `own_path` is its path as the learner named it.
"""

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from itertools import chain
from pathlib import PurePosixPath

from exercises.classroom.learner_work.answer_files import (
    A_TEST_FILE,
    UPLOADED_AGAIN,
    AnswerRecognizer,
    FileFinding,
    Findings,
    has_work_beyond_starter,
)
from exercises.classroom.owners.uploads import Upload
from exercises.grader.judging.catalogue import Exercise

# Like test_queue.py, queue_test.py or "queue_test (1).py.txt".
PYTEST_NAME = re.compile(rf"(?i)(?:test_.*|.*_test{UPLOADED_AGAIN}?)\.py(?:\.txt)?")


def reclassify_learner_tests(
    uploads_by_learner: Sequence[Sequence[Upload]],
    findings: Findings,
    files: Mapping[PurePosixPath, bytes],
    recogniser: AnswerRecognizer,
    only: Collection[str],
) -> Findings:
    """Return a corrected classification for each test file that was mistaken for an answer.

    Only the test files of a learner who also has another answer are considered.

    Args:
        uploads_by_learner: Each learner's uploads.
        findings: What each file seems to be when it's read alone.
        files: Each file's content.
        recogniser: Provides the exercises, and finds them in paths.
        only: The ids of the assigned exercises; empty if the teacher didn't name them.
    """
    assigned = set(only) or _infer_assigned_exercises(uploads_by_learner, findings)

    corrected = {}
    for uploads in uploads_by_learner:
        answer_like = [upload for upload in uploads if findings[upload.path].exercises]
        answers = [upload for upload in answer_like if not _has_test_file_name(upload)]
        if not answers:  # then the test file is all that the learner has, and stays their answer
            continue
        for test in filter(_has_test_file_name, answer_like):
            finding = findings[test.path]
            named = recogniser.list_exercises_in_path(test.own_path)
            still_answered = []
            for exercise_id in finding.exercises:
                other_answers = [answer for answer in answers if exercise_id in findings[answer.path].exercises]
                exercise = recogniser.exercises[exercise_id]
                if _is_test_file_the_answer(exercise, named, assigned, other_answers, files):
                    still_answered.append(exercise_id)
            if still_answered:
                corrected[test.path] = replace(finding, exercises=tuple(still_answered))
            else:
                corrected[test.path] = FileFinding(why_not=A_TEST_FILE)
    return corrected


def _infer_assigned_exercises(uploads_by_learner: Sequence[Sequence[Upload]], findings: Findings) -> set[str]:
    """Return the ids of the exercises that seem to be assigned.

    Those are the exercises that any learner answers in a file that isn't a test file.
    """
    exercise_ids: set[str] = set()
    for upload in chain.from_iterable(uploads_by_learner):
        if not _has_test_file_name(upload):
            exercise_ids.update(findings[upload.path].exercises)
    return exercise_ids


def _is_test_file_the_answer(
    exercise: Exercise,
    named: Collection[str],
    assigned: Collection[str],
    other_answers: Sequence[Upload],
    files: Mapping[PurePosixPath, bytes],
) -> bool:
    """Return whether a test file is the learner's answer to an exercise.

    `named` has the exercise ids in the file's path.
    """
    if exercise.kind == "tests":
        if exercise.id in named:
            return True
        # Where tests are the task, a learner may write them into test_queue.py, and hand in the untouched
        # starter too. So another answer counts only if it holds more than the starter.
        other_answers = [
            answer
            for answer in other_answers
            if has_work_beyond_starter(exercise, answer.own_path, files[answer.path])
        ]
    return not other_answers and (exercise.id in named or exercise.id in assigned)


def _has_test_file_name(upload: Upload) -> bool:
    return bool(PYTEST_NAME.fullmatch(upload.own_path.name))
