"""An exercise's notebook in a real JupyterLab."""

import pytest
from playwright.sync_api import expect

from tests.browser.lab import (
    jupyter,  # noqa: F401 - a fixture
    lab,  # noqa: F401 - a fixture
)
from tests.exercises.own_queue_stages import after_task

pytestmark = pytest.mark.slow


def test_each_report_comes_into_sight_with_its_task(lab):  # noqa: F811 - the fixture
    lab.page.set_viewport_size({"width": 1366, "height": 800})
    lab.write("import lesson", f"# Ada\n%%exercise your_own_queue\n{after_task(1)}", "1\n" * 20)
    lab.run(0)
    report = lab.run(1).locator(".jobkit")
    expect(report.get_by_text("Task 1 of 8 done")).to_be_in_viewport()
    expect(report.get_by_role("heading", name="Task 2 of 8")).to_be_visible()

    lab.run(1)
    expect(report.get_by_text("Next: task 2")).to_be_in_viewport(ratio=1)
    report.get_by_text("Read the task again").click()
    expect(report.get_by_role("heading", name="Task 2 of 8")).to_be_visible()


@pytest.mark.weekly
def test_after_shift_enter_a_puzzles_verdict_and_code_are_in_sight(lab):  # noqa: F811 - the fixture
    lab.page.set_viewport_size({"width": 1366, "height": 500})
    puzzle = "def page(name, queue, _): return queue.submit('report', name)\nlesson.puzzle('reports', page)"
    lab.write("import lesson" + "\n" * 20, puzzle, "1\n" * 60)
    lab.run(0)
    for _ in range(2):  # the second run begins below an earlier verdict
        output = lab.run(1)
        expect(output.get_by_text("Solved!")).to_be_in_viewport()
        expect(lab.page.locator(".cm-line", has_text="lesson.puzzle")).to_be_in_viewport()
