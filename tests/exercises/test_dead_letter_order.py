"""dead_letters_and_redrive: a wrong order of dead letters fails in task 2, which states the rule."""

from pathlib import PurePosixPath

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import find
from tests.exercises.graded_answers import SEED, patient

pytestmark = pytest.mark.slow

DEAD_IDS = "[job.id for job in self._jobs.values() if job.status is Status.DEAD]"


@pytest.mark.sampled(1)
@pytest.mark.parametrize("reverse", [False, True])
@pytest.mark.parametrize("field", ["failed_at", "id", "run_at", "attempts", "dead_reason"])
def test_dead_letters_that_are_sorted_by_a_field_fail_in_task_2(field, reverse):
    exercise = find("dead_letters_and_redrive")
    wrong_order = f"sorted({DEAD_IDS}, key=lambda name: self._jobs[name].{field}, reverse={reverse})"
    source = exercise.text("solution.py").replace(DEAD_IDS, wrong_order)
    result = runner.run(patient(exercise), source.encode(), PurePosixPath("answer.py"), seed=SEED)
    assert result.open_task == 2
