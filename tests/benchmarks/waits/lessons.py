"""Opening a lesson in JupyterLab, and running all cells of every lesson in a real kernel."""

import subprocess
from functools import partial

import nbformat
from nbclient import NotebookClient

from exercises.course import IDEAS
from tests.benchmarks.waits.user import MAX_SECONDS, wait_until_shown
from tests.browser.lab import choose_plain_jupyterlab

OPENED = ("life_of_a_job", "leases_and_expiry")
COPY_LESSONS = "import pathlib, webui.jupyter.copies as c; c.copy_lessons(pathlib.Path('answers/lessons'))"


def wait_for_live_board(page):
    wait_until_shown(page, ".jobkit-lesson > .jobkit-pinned[data-state=live]")


def wait_for_idle_kernel(page):
    page.wait_for_function("document.body?.textContent.includes('(ipykernel) | Idle')", polling=50)


def open_lessons(user, *, is_plain):
    """Open two lessons from the Course page, and return to each from a task.

    A lesson is ready when its board is live. Plain JupyterLab runs nothing, so it's ready with an idle kernel.
    """
    page = user.open_browser()
    wait_until_ready = wait_for_live_board
    if is_plain:
        choose_plain_jupyterlab(page.context)
        wait_until_ready = wait_for_idle_kernel

    def open_lesson(lesson, wait):
        address = page.locator(f'a[href*="/lab/tree/"][href*="{lesson}"]').first.get_attribute("href")
        page.wait_for_timeout(1000)  # a learner reads the page first
        with user.timing(wait):
            page.goto(address, wait_until="commit")
            wait_until_ready(page)

    page.goto(user.serve("jobkit lab"))
    board = page.url.partition("?")[0].partition("#")[0]
    for task, lesson in enumerate(OPENED, 1):
        page.goto(f"{board}course")
        open_lesson(lesson, f"lesson {task}, from the Course page")
        page.wait_for_timeout(3000)  # until the lesson is saved
        page.goto(f"{board}build?task={task}")
        open_lesson(lesson, f"lesson {task}, back from a task")


def run_all(user, idea):
    """Run a learner's copy of a lesson, in a kernel that has started already. A cell's error raises."""
    user.run(f'python -c "{COPY_LESSONS}"')
    file = user.work / "answers" / "lessons" / f"{idea.notebook}.ipynb"
    client = NotebookClient(
        nbformat.read(file, as_version=4),
        timeout=MAX_SECONDS,
        kernel_name="python3",
        resources={"metadata": {"path": str(file.parent)}},
    )
    # With a session's name, a lesson shows widgets and saves the progress, as it does in JupyterLab.
    environment = user.environment | {"JPY_SESSION_NAME": file.name}
    with client.setup_kernel(env=environment, stderr=subprocess.DEVNULL), user.timing():
        client.execute(cleanup_kc=False)


def list_scenarios():
    yield "open in Jupyter, course view", partial(open_lessons, is_plain=False)
    yield "open in Jupyter, plain notebook", partial(open_lessons, is_plain=True)
    for lesson, idea in IDEAS.items():
        yield f"run all, {lesson}", partial(run_all, idea=idea)
