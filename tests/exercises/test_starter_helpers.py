"""Part one's starter ends with two helpers for task 7. A file that was started without them works as well."""

from pathlib import PurePosixPath

import pytest

from exercises.cell_starter import for_a_cell
from exercises.classroom.grading.single import UNCHANGED_STARTER_NOTE
from exercises.grader.judging import runner
from exercises.grader.judging.answers import AnswerFile, is_starter
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.stubs import has_code_for_task
from exercises.grader.reports import tasks
from tests.exercises.classroom.classes import downloaded, jobkit, table_in
from tests.exercises.graded_answers import SEED, patient
from tests.exercises.own_queue_stages import STARTER, after_task

EXERCISE = find("your_own_queue")
WITHOUT_HELPERS, _, HELPERS = STARTER.partition("\n\n# Helpers for task 7\n")
TASK_7 = {
    '        """Add a job and return its id."""\n': '        reject_blank("type", type)\n',
    '        reject_blank("type", type)\n': '        payload = payload or ""\n',
    '        """Lease the next job to this worker."""\n': (
        '        reject_blank("worker_id", worker_id)\n'
        "        if lease_millis <= 0:\n"
        "            raise ValueError(lease_millis)\n"
    ),
    '        """End the attempt with an error."""\n': '        error = error or "failed"\n',
}
"""The lines to add, by the line that they follow."""


def test_the_task_shows_the_helpers_as_the_starter_has_them():
    assert f"```python\n{HELPERS.strip()}\n```" in tasks.read_rules(EXERCISE, 7)


@pytest.mark.parametrize(
    ("added", "is_begun"),
    [
        ("", False),
        (HELPERS, False),
        ("def find_job(jobs, job_id): return jobs[job_id]", False),
        ("job = self.find_job(job_id)", False),
        ("job = find_job(self.jobs, job_id)", True),
        ('reject_blank("type", type)', True),
    ],
    ids=["nothing", "pasted", "own function", "own method", "find_job", "reject_blank"],
)
def test_only_using_a_helper_begins_the_task(added, is_begun):
    assert has_code_for_task(EXERCISE, after_task(6) + added, 7) == is_begun


@pytest.mark.slow
def test_a_few_lines_that_use_the_helpers_pass_the_task():
    source = after_task(6).replace("return self.jobs[job_id]", "return find_job(self.jobs, job_id)") + HELPERS
    for line, added in TASK_7.items():
        source = source.replace(line, line + added)
    assert runner.run(patient(EXERCISE), source.encode(), PurePosixPath("answer.py"), seed=SEED).open_task == 8


@pytest.mark.parametrize("text", [STARTER, WITHOUT_HELPERS], ids=["with", "without"])
def test_a_starter_is_no_work_with_or_without_the_helpers(text, tmp_path):
    assert is_starter(for_a_cell(text), STARTER)
    assert not is_starter(text + "print(1)\n", STARTER)

    answer = AnswerFile.of(EXERCISE, tmp_path)
    answer.start(EXERCISE)
    answer.path.write_text(text, encoding="utf-8")
    assert answer.work(EXERCISE) == ""


@pytest.mark.slow
def test_a_class_is_graded_alike_with_or_without_the_helpers(tmp_path):
    files = {
        "ada/your_own_queue.py": STARTER,
        "bo/your_own_queue.py": WITHOUT_HELPERS,
        "cy/your_own_queue.py": WITHOUT_HELPERS,
        "cy/your_own_queue_mine.py": after_task(1),
    }
    said = jobkit("grade", downloaded(tmp_path, files), "--only", "your_own_queue", "--out", tmp_path / "out")
    assert [row["points"] for row in table_in(tmp_path / "out/grades.csv")] == ["0", "0", "8"]
    assert said.output.count(UNCHANGED_STARTER_NOTE) == 2
