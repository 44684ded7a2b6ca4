"""Every exercise, checked in a terminal and on its page."""

import shutil
from functools import partial

from exercises.course import PART_TWO
from exercises.course.progress import Progress
from exercises.grader.judging.catalogue import catalogue
from tests.benchmarks.waits.user import right_answer, wait_until_shown
from tests.browser.built_site import type_in
from webui.workbench.editing import compute_version

EDITOR = "document.querySelector('#editor')?.shadowRoot?.querySelector('.cm-content')"
FAILED = "#playback[data-failed=yes]"
PASSED = "#playback:has(~ #result #verdict.ok)"


def start(user, exercise):
    # Part two has no starter of its own: it begins with a finished part one.
    options = "--from-kit --yes" if exercise.id == PART_TWO else ""
    user.run(f"jobkit start {exercise.short} {options}")


def check_starter(user, exercise):
    shutil.copy(user.checkout.folder / "pyproject.toml", user.work)  # in a clone, pytest reads its settings
    start(user, exercise)
    for wait in "pytest answers, first", "pytest answers, again":
        with user.timing(wait):
            user.run("pytest answers", r"\d+ failed", exit_code=1)
    with user.timing("jobkit check"):
        user.run(f"jobkit check {exercise.short}", r"\d+ of \d+ points", exit_code=1)


def check_finished(user, exercise):
    user.write_answer(exercise, right_answer(exercise))
    with user.timing():
        user.run(f"jobkit check {exercise.short}", r"(\d+) of \1 points")


def press_run(user, page, source, *, wait, verdict):
    """Type `source` into the editor, and time Run until the page shows `verdict` for that text."""
    type_in(page, source)
    version = compute_version(source.encode())
    with user.timing(wait):
        page.click("#run")
        wait_until_shown(page, f'{verdict}[data-version="{version}"]')


def solve_on_page(user, page, url, exercise, task):
    """Open the editor, and run an answer with one of the task's known mistakes, and then a right answer."""
    with user.timing("the starter's verdict"):
        with user.timing("the editor"):
            page.goto(url, wait_until="commit")
            page.wait_for_function(EDITOR, polling=20)
        wait_until_shown(page, "#final-verdict h2")

    right = right_answer(exercise)
    checks = {check.name for check in exercise.checks if check.task == task}
    mistakes = [mistake for mistake in exercise.misconceptions if mistake.forms and mistake.killed_by in checks]
    if mistakes:
        press_run(user, page, mistakes[0].applied_to(right), wait="Run, wrong", verdict=FAILED)
    press_run(user, page, right, wait="Run, right", verdict=PASSED)


def solve_last_task(user, exercise):
    """The last task's verdict takes longest, because it needs the checks of all earlier tasks too."""
    task = exercise.tasks[-1].number
    start(user, exercise)
    progress = Progress.read(user.work)
    progress.of(exercise.id).task_shown = task
    progress.write()

    page = user.open_browser()
    board = user.serve("jobkit board")
    solve_on_page(user, page, f"{board}build?exercise={exercise.short}&task={task}", exercise, task)


def list_scenarios():
    for exercise in catalogue():
        yield f"starter, {exercise.short}", partial(check_starter, exercise=exercise)
        yield f"jobkit check, finished {exercise.short}", partial(check_finished, exercise=exercise)
        yield f"exercise page, {exercise.short}", partial(solve_last_task, exercise=exercise)
