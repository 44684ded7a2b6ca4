"""An exercise's notebook in a real JupyterLab."""

import pytest
from playwright.sync_api import expect

from tests.browser.lab import (
    jupyter,  # noqa: F401 - a fixture
    lab,  # noqa: F401 - a fixture
)
from tests.exercises.sample_answers import ex01

pytestmark = pytest.mark.weekly


def test_each_report_comes_into_sight_with_its_task(lab):  # noqa: F811 - the fixture
    lab.page.set_viewport_size({"width": 1366, "height": 800})
    lab.write("import lesson", f"# Ada\n%%exercise ex01\n{ex01(1)}", "1\n" * 20)
    lab.run(0)
    report = lab.run(1).locator(".jobkit")
    expect(report.get_by_text("Task 1 of 3 done")).to_be_in_viewport(timeout=60_000)
    expect(report.get_by_role("heading", name="Task 2 of 3")).to_be_visible()

    lab.run(1)
    expect(report.get_by_text("Next: task 2")).to_be_in_viewport(ratio=1, timeout=60_000)
    report.get_by_text("Read the task again").click()
    expect(report.get_by_role("heading", name="Task 2 of 3")).to_be_visible()
