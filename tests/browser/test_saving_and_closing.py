"""The JupyterLab of `jobkit lab` saves edits within seconds, and closes finished lessons but nothing else."""

import json
import re
from contextlib import contextmanager

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_notebook, new_output
from playwright.sync_api import expect

from exercises.course import IDEAS
from tests.browser.lab import choose_plain_jupyterlab, exposed_jupyterlab, running_lab, wait_for_kernel  # noqa: F401 - a fixture
from tests.notebooks.conftest import prose
from tests.patience import until
from webui import create_app
from webui.jupyter.copies import copy_lessons
from webui.serving.server import listen, serve_in_background

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("exposed_jupyterlab")]

SETTINGS = "@jupyterlab/docmanager-extension:plugin"

BEFORE_AUTOSAVE = 60_000  # milliseconds: with a longer wait, Jupyter's own autosave would hide a missing save


def ran(source, shown):
    """Return a cell that has run, with this text as its result."""
    result = new_output("execute_result", {"text/plain": shown}, execution_count=1)
    return new_code_cell(source, outputs=[result], execution_count=1)


def finished():
    return ran('lesson.finish("life_of_a_job")', "“The life of a job” is finished.")


def solved():
    return ran('lesson.puzzle("rush", wait)', "The rush\n✓ All paid. Solved!")


def file_name(name):
    return f"{IDEAS[name].notebook if name in IDEAS else name}.ipynb"


class Learner:
    """A learner's folder and browser tab. A notebook's `name` is a lesson's name, or a file's stem."""

    def __init__(self, context, folder):
        self.context = context
        self.folder = folder
        self.lessons = folder / "answers" / "lessons"
        copy_lessons(self.lessons)
        self.write("start_here", new_code_cell("# not finished"))

    @contextmanager
    def in_jupyter(self):
        with (
            listen("127.0.0.1", 0) as sock,
            serve_in_background(create_app(), sock),
            running_lab(f"http://127.0.0.1:{sock.getsockname()[1]}/", self.lessons, self.folder) as links,
            self.context.new_page() as self.page,
        ):
            self.base, self.token = links.lessons.split("lab?token=")
            self.visit(links.lessons)
            yield self.page

    def visit(self, address):
        self.page.goto(address)
        self.page.wait_for_function("window.jupyterapp")
        self.page.evaluate("jupyterapp.restored.then(() => true)")

    def choose(self, **settings):
        """Change Jupyter's settings for documents, as its Settings Editor does."""
        self.page.evaluate(
            "([id, raw]) => jupyterapp.serviceManager.settings.save(id, raw)", [SETTINGS, json.dumps(settings)]
        )

    def write(self, name, *cells):
        kernel = {"kernelspec": {"name": "python3", "display_name": "Python 3"}}
        nbformat.write(new_notebook(cells=list(cells), metadata=kernel), self.lessons / file_name(name))

    def saved(self, name):
        return (self.lessons / file_name(name)).read_text(encoding="utf-8")

    def command(self, command, **arguments):
        self.page.evaluate("args => void jupyterapp.commands.execute(...args)", [command, arguments])

    def open(self, name, *cells):
        """Bring a notebook to the front, and wait for its kernel. With cells, write the notebook first."""
        if cells:
            self.write(name, *cells)
        self.command("docmanager:open", path=f"lessons/{file_name(name)}")
        wait_for_kernel(self.page, file_name(name))

    def type(self, text):
        """Type at the end of the first cell of the notebook in front."""
        self.page.locator(".jp-NotebookPanel:visible .cm-content").first.click()
        self.page.keyboard.press("ControlOrMeta+End")
        self.page.keyboard.type(text)

    def tab(self, name):
        return self.page.locator("#jp-main-dock-panel .lm-TabBar-tab", has_text=file_name(name))

    def wait_until_saved(self):
        expect(self.page.locator(".lm-TabBar-tab.jp-mod-dirty")).to_have_count(0, timeout=BEFORE_AUTOSAVE)

    def wait_until_closed(self, name):
        self.tab(name).wait_for(state="detached")
        until(lambda: file_name(name) not in self.kernels())

    def wait_for_requests(self, part):
        """Wait until an extension has asked for this address three times, so that it has acted in between."""
        for _ in range(3):
            self.page.wait_for_event("response", lambda response: part in response.url)

    def kernels(self):
        access = {"Authorization": f"token {self.token}"}
        sessions = self.context.request.get(f"{self.base}api/sessions", headers=access).json()
        return sorted(session["name"] for session in sessions)


@pytest.fixture
def learner(browser, tmp_path, monkeypatch):
    monkeypatch.delenv("JOBKIT_WIDGETS", raising=False)
    with browser.new_context(viewport={"width": 1366, "height": 768}) as context:
        context.set_default_timeout(BEFORE_AUTOSAVE)
        choose_plain_jupyterlab(context)  # these tests look at its tabs
        yield Learner(context, tmp_path)


def test_an_edit_is_saved_and_a_solved_lesson_closes_with_its_kernel(learner):
    (solution,) = re.findall(r"(?s)```python\n(.*?)```", prose(IDEAS["capacity_and_overload"].lesson))
    sources = [
        "import lesson",
        f'{solution}\nlesson.puzzle("recovery", next_limit)',
        'lesson.finish("capacity_and_overload")',
    ]
    with learner.in_jupyter() as page:
        learner.open("capacity_and_overload", *map(new_code_cell, sources))
        learner.type("  # my note")
        learner.command("notebook:run-all-cells")
        page.get_by_text("This lesson is finished").wait_for()
        learner.open("running_it", finished())
        learner.open("the_queue_you_use_at_work", finished())

        learner.wait_until_closed("capacity_and_overload")
        assert "# my note" in learner.saved("capacity_and_overload")
        assert learner.kernels() == [
            file_name(name) for name in ("start_here", "running_it", "the_queue_you_use_at_work")
        ]
        expect(page.locator(".jp-Dialog")).to_have_count(0)


@pytest.mark.weekly
def test_a_restart_opens_only_the_last_two_lessons_and_the_board(learner):
    learner.write("start_here", solved(), finished())
    with learner.in_jupyter() as page:
        for name in "start_here", "life_of_a_job", "leases_and_expiry", "zombies_and_fencing":
            learner.open(name, *([] if name == "start_here" else [finished()]))
        learner.wait_until_closed("start_here")
        learner.wait_until_closed("life_of_a_job")
        (workspace,) = (learner.lessons / ".workspace").iterdir()
        until(
            lambda: (
                f"notebook:lessons/{file_name('life_of_a_job')}" not in workspace.read_text(encoding="utf-8")
            )
        )

    with learner.in_jupyter() as page:
        learner.open("leases_and_expiry")
        learner.open("zombies_and_fencing")
        expect(page.locator("#jp-main-dock-panel .lm-TabBar-tab")).to_have_count(3)
        assert learner.kernels() == [file_name("leases_and_expiry"), file_name("zombies_and_fencing")]


def check_that_only_a_finished_lesson_closes(learner, staying):
    """Open three more finished lessons. When the first has closed, the others have had their chance."""
    learner.wait_until_saved()
    for name in "running_it", "the_queue_you_use_at_work", "the_design_round":
        learner.open(name, finished())
        learner.wait_until_saved()
    learner.wait_until_closed("running_it")
    assert [name for name in staying if not learner.tab(name).count()] == []
    assert set(map(file_name, staying)) <= set(learner.kernels())
    expect(learner.page.locator(".jp-Dialog")).to_have_count(0)


@pytest.mark.weekly
def test_unfinished_lessons_and_own_notebooks_stay_open(learner):
    notebooks = {
        "life_of_a_job": [solved(), new_code_cell('lesson.finish("life_of_a_job")')],
        "leases_and_expiry": [
            solved(),
            ran('lesson.finish("leases_and_expiry")', "“Leases and expiry” couldn't be saved in your progress"),
        ],
        "zombies_and_fencing": [new_code_cell('lesson.puzzle("prices", work)'), finished()],
        "backoff_and_jitter": [solved(), ran('lesson.puzzle("outages", wait)', "✗ Too slow."), finished()],
        "your_queue_for_real": [ran("%%worker\npass", "✗ A has quit."), finished()],
        "life_of_a_job-Copy1": [solved(), finished()],
        "mine": [new_code_cell("1 + 1")],
    }
    with learner.in_jupyter():
        for name, cells in notebooks.items():
            learner.open(name, *cells)
        learner.open("dead_letters", solved(), finished())
        learner.type("  # edited after it was solved")
        check_that_only_a_finished_lesson_closes(learner, [*notebooks, "dead_letters"])


@pytest.mark.weekly
def test_a_lesson_that_is_in_use_stays_open(learner):
    with learner.in_jupyter() as page:
        learner.open("leases_and_expiry", finished())
        learner.wait_until_saved()
        other = learner.context.new_page()
        other.goto(f"{learner.base}lab/workspaces/other/tree/lessons/{file_name('leases_and_expiry')}")
        other.get_by_text("(ipykernel) | Idle").wait_for()

        learner.open("life_of_a_job", finished())
        learner.command("notebook:create-console")
        page.locator(".jp-CodeConsole").wait_for()

        for name in "zombies_and_fencing", "backoff_and_jitter":  # with the lesson in front, three are in sight
            learner.open("start_here")
            learner.open(name, finished())
            page.evaluate("jupyterapp.shell.add(jupyterapp.shell.currentWidget, 'main', {mode: 'split-left'})")
        learner.open("start_here")
        check_that_only_a_finished_lesson_closes(
            learner, ["life_of_a_job", "leases_and_expiry", "zombies_and_fencing", "backoff_and_jitter"]
        )

        other.close()
        learner.wait_until_closed("leases_and_expiry")


@pytest.mark.weekly
@pytest.mark.parametrize("reloads", [False, True])
def test_a_lesson_stays_open_until_its_running_cell_ends(learner, reloads):
    waits = "import os, time\nopen('began', 'w').close()\nwhile not os.path.exists('end'): time.sleep(0.05)"
    with learner.in_jupyter() as page:
        learner.open("life_of_a_job", new_code_cell(waits), finished())
        learner.command("notebook:run-cell")
        until((learner.lessons / "began").exists)
        # A widget has such a subshell. After each of its messages, the kernel reports that it's idle.
        page.evaluate(
            "jupyterapp.shell.currentWidget.sessionContext.session.kernel.requestCreateSubshell({}).done"
        )
        if reloads:
            learner.wait_until_saved()
            (workspace,) = (learner.lessons / ".workspace").iterdir()
            until(lambda: file_name("life_of_a_job") in workspace.read_text(encoding="utf-8"))
            learner.visit(f"{learner.base}lab")
            page.get_by_text("time.sleep").wait_for()
        check_that_only_a_finished_lesson_closes(learner, ["life_of_a_job"])

        (learner.lessons / "end").touch()
        learner.wait_until_closed("life_of_a_job")


@pytest.mark.weekly
def test_the_learners_settings_win_and_an_unsaved_lesson_stays_open(learner):
    with learner.in_jupyter() as page:
        learner.open("life_of_a_job", new_code_cell("# "), finished())
        learner.open("leases_and_expiry", finished())
        learner.wait_until_saved()
        learner.choose(autosave=False)
        learner.open("life_of_a_job")
        learner.type("my note")
        for settings in {"autosave": False}, {"autosaveInterval": 600}:
            learner.choose(**settings)
            learner.wait_for_requests(SETTINGS)
            assert "my note" not in learner.saved("life_of_a_job")

        learner.open("start_here")
        learner.open("zombies_and_fencing", finished())
        learner.wait_until_closed("leases_and_expiry")
        expect(learner.tab("life_of_a_job")).to_have_class(re.compile("jp-mod-dirty"))
        expect(page.locator(".jp-Dialog")).to_have_count(0)

        learner.choose(confirmClosingDocument=True)
        learner.wait_until_saved()
        learner.wait_for_requests(SETTINGS)
        expect(learner.tab("life_of_a_job")).to_be_visible()
        learner.command("notebook:shutdown-kernel")  # of “Zombies and fencing”
        learner.choose()
        for name in "backoff_and_jitter", "dead_letters":
            learner.open(name, finished())
        learner.wait_until_closed("life_of_a_job")
        learner.wait_until_closed("zombies_and_fencing")


@pytest.mark.weekly
def test_saving_loses_no_keys_and_opens_no_dialogs(learner):
    held = []

    def hold_a_save(route):
        if route.request.method == "PUT" and not held:
            held.append((route, route.fetch()))
        else:
            route.continue_()

    def type_during_a_save(text):
        """Start an autosave, and type while Jupyter waits for the response."""
        held.clear()
        learner.type(".")
        until(lambda: page.evaluate("true") and held)  # Playwright calls its handlers only during a call
        page.keyboard.type(text)

    with learner.in_jupyter() as page:
        learner.open("mine", new_code_cell("# "))
        learner.wait_until_saved()
        page.route("**/api/contents/lessons/mine.ipynb*", hold_a_save)

        type_during_a_save("late keys")
        held[0][0].fulfill(response=held[0][1])
        learner.wait_until_saved()
        assert "# .late keys" in learner.saved("mine")

        type_during_a_save("saved by hand")
        page.keyboard.press("ControlOrMeta+s")
        learner.open("start_here")
        held[0][0].fulfill(response=held[0][1])
        learner.wait_until_saved()
        assert "saved by hand" in learner.saved("mine")
        expect(page.locator(".jp-Dialog")).to_have_count(0)

        learner.open("mine")
        learner.write("mine", new_code_cell("# from another browser tab"))
        learner.type("conflict")
        learner.wait_for_requests("mine.ipynb?")
        assert "from another browser tab" in learner.saved("mine")
        expect(page.locator(".jp-Dialog")).to_have_count(0)


@pytest.mark.weekly
def test_a_failed_save_is_reported_once(learner):
    def reject_saves(route):
        if route.request.method == "PUT":
            route.fulfill(status=500, json={"message": "No space left on device"})
        else:
            route.continue_()

    with learner.in_jupyter() as page:
        learner.open("mine", new_code_cell("# "))
        learner.wait_until_saved()
        page.route("**/api/contents/lessons/mine.ipynb*", reject_saves)
        learner.type("x")
        page.locator(".jp-Dialog", has_text="No space left").get_by_role("button").last.click()

        learner.open("start_here")
        for word in "one", "two":
            learner.type(word)
            until(lambda word=word: page.evaluate("true") and word in learner.saved("start_here"))
        expect(page.locator(".jp-Dialog")).to_have_count(0)

        page.unroute_all()
        learner.open("mine")
        page.keyboard.press("ControlOrMeta+s")
        learner.wait_until_saved()
        learner.type("saved again")
        learner.wait_until_saved()
        assert "saved again" in learner.saved("mine")
