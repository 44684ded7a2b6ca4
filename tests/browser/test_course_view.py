"""Under `jobkit lab`, a lesson leads the learner with one button, and runs its helper cells by itself."""

import re
import sys

import nbformat
import pytest
from playwright.sync_api import expect

from exercises.course import IDEAS, PATHS, WHOLE_COURSE
from exercises.course.progress.progress_file import Progress
from tests.browser.conftest import is_uncovered
from tests.browser.lab import exposed_jupyterlab, lab_in_a_terminal, wait_for_kernel  # noqa: F401 - a fixture
from tests.patience import until
from webui.jupyter.copies import NOTEBOOKS

pytestmark = [
    pytest.mark.slow,
    pytest.mark.usefixtures("exposed_jupyterlab"),
    pytest.mark.skipif(sys.platform != "linux", reason="the terminal is faked for Linux"),
]

FINISHED = "You've finished this lesson."
MAX_ACTIONS = 150

# Returns what the footer says, once no cell is running and nothing has moved for some frames.
READ_FOOTER = """async () => {
  const read = () => {
    const footer = document.querySelector(".jobkit-lesson > .jobkit-footer");
    if (!footer) return "";
    const words = (selector) => footer.querySelector(selector).textContent;
    const { activeCell, outerNode, widgets } = jupyterapp.shell.currentWidget.content;
    const cell = widgets.find((each) => each.hasClass("jobkit-target"))?.model.id;
    return JSON.stringify({
      status: words("p"), main: words(".jobkit-main span"), other: words(".jobkit-other u"), cell,
      place: [outerNode.scrollTop, outerNode.scrollHeight, activeCell.model.id],
    });
  };
  for (let last = "", stillFrames = 0; ; ) {
    await new Promise(requestAnimationFrame);
    const now = read();
    stillFrames = now && now === last && !/…"/.test(now.split('"main"')[0]) ? stillFrames + 1 : 0;
    if (stillFrames > 10) return JSON.parse(now);
    last = now;
  }
}"""


class Learner:
    """A learner's folder and browser tab. A lesson goes by its name, and a cell by its id."""

    def __init__(self, page, folder, link):
        self.page = page
        self.folder = folder
        self.lessons = folder / "answers" / "lessons"
        self.jupyter = link.partition("start-jobkit")[0]
        self.status = page.locator(".jobkit-lesson > .jobkit-footer p")
        self.main = page.locator(".jobkit-lesson .jobkit-main")
        self.other = page.locator(".jobkit-lesson .jobkit-other")
        self.warnings = []
        page.on(
            "console", lambda message: "jobkit shows" in message.text and self.warnings.append(message.text)
        )
        page.goto(link)

    def file(self, name):
        return self.lessons / f"{IDEAS[name].notebook if name in IDEAS else name}.ipynb"

    def address(self, name):
        return f"{self.jupyter}lab/tree/lessons/{self.file(name).name}"

    def open(self, name):
        self.page.goto(self.address(name))
        return self.read()

    def read(self):
        self.status.wait_for()
        return self.page.evaluate(READ_FOOTER)

    def read_original_cells(self, name):
        """Return the cells that the kit ships. The learner's copy is briefly empty while Jupyter saves it."""
        return nbformat.read(NOTEBOOKS / self.file(name).name, as_version=4).cells

    def change_file(self, name, change):
        notebook = nbformat.read(self.file(name), as_version=4)
        change(notebook.cells, {cell.id: cell for cell in notebook.cells})
        nbformat.write(notebook, self.file(name))

    def cell(self, cell_id):
        find = "id => jupyterapp.shell.currentWidget.content.widgets.findIndex(cell => cell.model.id === id)"
        return self.page.locator(".jp-Notebook:visible .jp-Cell").nth(self.page.evaluate(find, cell_id))

    def find_toolbar(self):
        panel_id = self.page.evaluate("jupyterapp.shell.currentWidget.id")
        return self.page.locator(f"#{panel_id} > .jp-NotebookPanel-toolbar")

    def list_cells_that_ran(self):
        return self.page.evaluate(
            """() => jupyterapp.shell.currentWidget.content.widgets
                .filter(({ model }) => model.executionCount).map(({ model }) => model.id)"""
        )

    def evaluate_in_kernel(self, expression):
        return self.page.evaluate(
            """async (expression) => {
                const { kernel } = jupyterapp.shell.currentWidget.sessionContext.session;
                const reply = await kernel.requestExecute({ code: "", user_expressions: { expression } }).done;
                return reply.content.user_expressions.expression.data["text/plain"];
            }""",
            expression,
        )

    def command(self, command):
        self.page.evaluate("command => void jupyterapp.commands.execute(command)", command)

    def rewrite(self, cell_id, source):
        self.cell(cell_id).locator(".cm-content").click()
        self.page.keyboard.press("ControlOrMeta+a")
        self.page.keyboard.insert_text(source)

    def solve(self, name, cell_id):
        """Put the lesson's own solution into a puzzle, and run it."""
        cells = self.read_original_cells(name)
        place = [cell.id for cell in cells].index(cell_id)
        solution = re.search(r"(?s)```python\n(.*?)```", "".join(cell.source for cell in cells[place:]))[1]
        starter = cells[place].source
        if starter.startswith("%%worker"):  # its solution is only the loop
            self.rewrite(cell_id, starter.partition("while True:")[0] + solution)
        else:
            self.rewrite(cell_id, solution + starter.splitlines()[-1])
        self.page.keyboard.press("Shift+Enter")

    def walk(self, name, until_cell=None):
        """Do what the footer says, until a cell is in sight or the lesson is finished. Return each footer."""
        seen = []
        while len(seen) < MAX_ACTIONS:
            seen.append(footer := self.read())
            has_arrived = footer.get("cell") == until_cell and footer["main"] != "Continue ↓"
            if has_arrived or footer["status"] == FINISHED:
                return seen
            assert "error" not in footer["status"], self.cell(footer["cell"]).inner_text()
            if "optional" in footer["other"]:
                self.other.click()
            elif not footer["main"]:
                open_questions = self.cell(footer["cell"]).locator(".jobkit:not(:has(.jobkit-chosen))")
                count = open_questions.count()
                option = open_questions.locator(".jobkit-option").first
                expect(option).to_be_in_viewport()
                option.click()
                expect(open_questions).to_have_count(count - 1)
                if footer["status"].startswith("Answer"):
                    answered = self.cell(footer["cell"]).locator(".jobkit:has(.jobkit-chosen)").last
                    expect(answered.locator(".jobkit-reply")).to_be_in_viewport(ratio=0.99)
            elif footer["status"].startswith("Not solved"):
                assert is_uncovered(self.page, ".jobkit-lesson .jobkit-puzzle > h2")
                expect(self.page.locator(".jobkit-lesson .jobkit-puzzle")).to_contain_text("✗")
                self.solve(name, footer["cell"])
                self.read()
                expect(self.page.locator(".jobkit-lesson .jobkit-puzzle > h2")).to_have_text("✓ Puzzle solved")
            else:
                self.main.click()
        raise AssertionError(f"the lesson doesn't end: {seen[-3:]}")

    def restart(self, command="notebook:restart-kernel"):
        self.command(command)
        self.page.locator(".jp-Dialog .jp-mod-accept").click()
        expect(self.page.locator(".jp-Dialog")).to_have_count(0)

    def expect_a_live_board(self):
        expect(self.page.locator(".jobkit-lesson > .jobkit-pinned")).to_have_attribute("data-state", "live")


@pytest.fixture
def learner(browser, tmp_path, monkeypatch):
    pytest.importorskip("jupyterlab")
    monkeypatch.delenv("JOBKIT_WIDGETS", raising=False)
    with (
        lab_in_a_terminal(tmp_path) as (lines, _),
        browser.new_context(viewport={"width": 1366, "height": 650}, reduced_motion="reduce") as context,
    ):
        link = next(line.split()[-1] for line in lines if "token=" in line)
        learner = Learner(context.new_page(), tmp_path, link)
        yield learner
        assert learner.warnings == []


def test_the_footer_leads_from_a_lesson_to_its_task_and_back_in_one_tab(learner):
    page = learner.page
    page.get_by_role("link", name="Start the course").first.click()
    learner.read()
    expect(page.locator(".jobkit-lesson .jp-RenderedMarkdown img")).to_be_in_viewport(ratio=1)
    page.locator("#jobkit-bar").get_by_role("link", name="Jobs").click()
    expect(page.locator("#jobkit-bar h1")).to_have_text("The life of a job")

    seen = learner.walk("life_of_a_job")
    ran = [footer["cell"] for footer in seen if footer["main"] == "▶ Run"]
    assert ran == ["queue", "one", "taken-run", "b-polls", "done", "puzzle"]
    asked = [footer["status"] for footer in seen if not footer["main"]]
    assert asked == [
        "Make your guess. A wrong one costs nothing.",
        *(f"Answer question {number} of 3." for number in (1, 2, 3)),
    ]
    assert Progress.read(learner.folder).course.finished == ["life_of_a_job"]
    expect(page.locator("#jobkit-bar [aria-current=step]")).to_contain_text("✓")
    steps = page.locator("#jobkit-bar #steps a").all_text_contents()

    learner.rewrite("puzzle", "# typed just before leaving")
    page.locator("#jobkit-bar").get_by_role("link", name="Task 1").click()
    page.locator("#editor .cm-content").click()
    assert "# typed just before leaving" in learner.file("life_of_a_job").read_text(encoding="utf-8")
    assert [step.split() for step in page.locator("#steps a").all_text_contents()] == list(
        map(str.split, steps)
    )

    page.keyboard.press("ControlOrMeta+End")
    page.keyboard.type("# my note")
    page.go_back()
    expect(learner.status).to_have_text(FINISHED)
    expect(page.locator(".jobkit-lesson .jp-RenderedMarkdown h1")).to_be_in_viewport()
    learner.expect_a_live_board()
    expect(learner.main).to_have_text(re.compile("Open task 1 →"))
    learner.main.click()
    expect(page.locator("#editor .cm-content")).to_be_visible()
    page.locator("#editor .cm-content").press("ControlOrMeta+End")
    expect(page.locator("#editor .cm-content")).to_contain_text("# my note")
    assert len(page.context.pages) == 1


def test_nothing_runs_by_itself_but_the_kits_unchanged_helpers(learner):
    def change(cells, by_id):
        by_id["at-work-link"].source += " "
        added = nbformat.v4.new_code_cell("open('ran', 'w').close()", metadata=by_id["taken"].metadata)
        cells.insert(2, added)

    learner.change_file("life_of_a_job", change)
    learner.open("life_of_a_job")
    assert learner.list_cells_that_ran() == ["imports", "check"]
    expect(learner.cell("at-work-link").get_by_role("button", name="▶ Run")).to_be_attached()
    assert not (learner.lessons / "ran").exists()

    (learner.lessons / "random.py").write_text("open('ran', 'w').close()")
    learner.page.locator("#jobkit-bar").get_by_role("link", name="Leases").click()
    expect(learner.page.locator("#jobkit-bar h1")).to_have_text("Leases and expiry")
    expect(learner.status).to_contain_text("random.py")
    expect(learner.cell("imports")).to_have_class(re.compile("jobkit-target"))
    wait_for_kernel(learner.page, IDEAS["leases_and_expiry"].notebook)
    assert learner.read()["cell"] == "imports"
    assert learner.list_cells_that_ran() == []
    expect(learner.page.locator(".jobkit-lesson .by-hand").last).to_be_visible()

    (learner.lessons / "random.py").unlink()
    learner.page.evaluate("dispatchEvent(new Event('focus'))")
    until(lambda: "imports" in learner.list_cells_that_ran())


def test_a_new_kernel_loads_the_kit_before_any_cell_unless_a_file_could_replace_a_module(learner):
    def change(_cells, by_id):
        by_id["imports"].source += " "  # so that it doesn't run by itself

    def open_and_list_modules(name):
        learner.change_file(name, change)
        learner.open(name)
        wait_for_kernel(learner.page, IDEAS[name].notebook)
        assert learner.list_cells_that_ran() == []
        return learner.evaluate_in_kernel("' '.join(__import__('sys').modules)").split()

    assert {"lesson", "webui.own.notebook"} <= set(open_and_list_modules("life_of_a_job"))
    assert learner.evaluate_in_kernel("'lesson' in globals()") == "False"

    (learner.lessons / "random.py").touch()
    assert "lesson" not in open_and_list_modules("leases_and_expiry")


@pytest.mark.weekly
@pytest.mark.parametrize("name", [idea.lesson for idea in PATHS[WHOLE_COURSE].ideas])
def test_the_footer_leads_to_the_end_of_each_main_lesson(learner, name):
    learner.open(name)
    seen = learner.walk(name)
    assert Progress.read(learner.folder).course.finished == [name]

    cells = {cell.id: cell for cell in learner.read_original_cells(name)}
    ran = [cells[footer["cell"]] for footer in seen if footer["main"] == "▶ Run"]
    assert [cell.id for cell in ran if cell.metadata.get("jupyter")] == []  # none is folded


@pytest.mark.weekly
def test_a_run_brings_its_result_and_the_next_cell_into_sight(learner):
    learner.open("zombies_and_fencing")
    learner.walk("zombies_and_fencing", until_cell="a-polls")
    learner.main.click()
    footer = learner.read()
    assert (footer["cell"], footer["main"]) == ("at-lease-end", "▶ Run")
    expect(learner.cell("a-polls").get_by_text("A's lease expires at 30000 ms")).to_be_in_viewport(ratio=1)


@pytest.mark.weekly
def test_a_held_key_runs_each_cell_once_and_stops_at_the_question(learner):
    learner.open("leases_and_expiry")
    learner.expect_a_live_board()
    learner.page.keyboard.down("Shift")

    def press_again():
        learner.page.keyboard.down("Enter")
        return learner.cell("held").locator(".jobkit-option:focus").count()

    until(press_again)
    counts = learner.page.evaluate(
        "jupyterapp.shell.currentWidget.content.widgets.map(({ model }) => model.executionCount ?? 0)"
    )
    assert max(counts) == len(learner.list_cells_that_ran())
    expect(learner.cell("held-run")).to_be_attached()
    assert "held-run" not in learner.list_cells_that_ran()


@pytest.mark.weekly
def test_a_file_that_stops_the_helpers_leaves_the_learner_at_their_place(learner):
    learner.open("leases_and_expiry")
    learner.walk("leases_and_expiry", until_cell="a-polls")
    learner.page.locator("#jobkit-bar").get_by_role("link", name="Course").click()
    learner.page.wait_for_url("**/course")
    (learner.lessons / "lesson.py").write_text("")
    assert learner.open("leases_and_expiry")["cell"] == "a-polls"
    expect(learner.status).to_contain_text("lesson.py")


@pytest.mark.weekly
def test_a_link_to_a_deleted_copy_says_how_to_get_a_new_one(learner):
    learner.file("backoff_and_jitter").unlink()
    learner.open("leases_and_expiry")
    learner.page.locator("#jobkit-bar").get_by_role("link", name="Backoff").click()
    expect(learner.page.get_by_text("Your copy of this lesson is missing.")).to_be_visible()


@pytest.mark.weekly
def test_the_playground_has_an_end(learner):
    learner.open("playground")
    learner.cell("built-code").get_by_role("button", name="▶ Run").click()
    expect(learner.status).to_contain_text("You've reached the end.")


@pytest.mark.weekly
def test_the_playgrounds_pinned_board_shows_the_runs_in_a_low_window(learner):
    learner.open("playground")
    learner.walk("playground", until_cell="shop")
    learner.main.click()
    learner.cell("shop").get_by_role("button", name="Pin beside the cells").click()
    runs = learner.page.frame_locator(".jobkit-lesson > .jobkit-pinned iframe").locator("#ledger")
    expect(runs).to_contain_text("Runs of charge()")
    expect(runs).to_be_in_viewport(ratio=1)


@pytest.mark.weekly
def test_an_answer_waits_for_the_guess_and_the_experiment(learner):
    learner.open("life_of_a_job")
    learner.walk("life_of_a_job", until_cell="taken")
    learner.page.keyboard.press("Shift+Enter")
    expect(learner.cell("taken").locator(".jobkit-option").first).to_be_focused()
    assert learner.read()["cell"] == "taken"

    learner.cell("taken-run").get_by_role("button", name="▶ Run").click()
    assert learner.walk("life_of_a_job", until_cell="taken-reveal")[-1]["main"] == "Show the answer"
    assert "taken-reveal" not in learner.list_cells_that_ran()
    learner.cell("taken").locator(".jobkit-option").first.click()
    expect(learner.cell("taken-reveal")).to_contain_text("You guessed")


@pytest.mark.weekly
def test_in_an_old_copy_an_answer_waits_for_an_experiment_that_the_kit_does_not_know(learner):
    learner.change_file("life_of_a_job", lambda _, by_id: by_id["taken-run"].update(id="old-run"))
    learner.open("life_of_a_job")
    assert learner.walk("life_of_a_job", until_cell="old-run")[-1]["main"] == "▶ Run"
    assert "taken-reveal" not in learner.list_cells_that_ran()
    learner.walk("life_of_a_job", until_cell="b-polls")
    expect(learner.cell("taken-reveal")).to_contain_text("The answer is")


@pytest.mark.weekly
def test_a_late_guess_is_not_judged_by_the_variables_of_a_later_cell(learner):
    learner.open("the_queue_you_use_at_work")
    for cell_id in "crash-run", "zombie-run":
        learner.cell(cell_id).get_by_role("button", name="▶ Run").click()
        learner.read()
    learner.cell("crash").locator(".jobkit-option").first.click()
    expect(learner.cell("crash").locator(".jobkit-chosen")).to_be_attached()
    learner.read()
    assert "crash-reveal" not in learner.list_cells_that_ran()
    learner.cell("crash-run").get_by_role("button", name="▶ Run").click()
    expect(learner.cell("crash-reveal")).to_contain_text("The answer is")


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("name", "opener"),
    [("skip_locked", "order"), ("capacity_and_overload", "budget"), ("the_design_round", "follow")],
)
def test_an_optional_section_needs_only_the_set_up(learner, name, opener):
    learner.open(name)
    assert opener not in learner.list_cells_that_ran()
    learner.cell(opener).evaluate("cell => cell.scrollIntoView()")
    until(lambda: opener in learner.list_cells_that_ran())
    learner.read()
    expect(learner.cell(opener)).to_be_in_viewport()


@pytest.mark.weekly
def test_a_link_opens_a_lesson_at_its_cell(learner):
    learner.page.goto(f"{learner.address('dead_letters')}#cell-id=puzzle-intro")
    expect(learner.page.locator(".jp-Cell.jp-mod-active", has_text="Puzzle: retry")).to_be_in_viewport()
    assert learner.read()["cell"] == "puzzle"


@pytest.mark.weekly
def test_a_lesson_with_skipped_parts_finishes_only_on_request(learner):
    learner.open("life_of_a_job")
    learner.walk("life_of_a_job", until_cell="check")
    learner.page.keyboard.press("Alt+s")
    assert learner.walk("life_of_a_job", until_cell="finish")[-1]["main"] == "Finish this lesson"
    assert Progress.read(learner.folder).course.finished == []
    learner.main.click()
    expect(learner.status).to_have_text(FINISHED)


@pytest.mark.weekly
@pytest.mark.parametrize("has_left", [False, True], ids=["cleared", "never saved"])
def test_questions_come_back_if_their_output_is_gone(learner, has_left):
    learner.open("life_of_a_job")
    questions = learner.cell("check").locator(".jobkit")
    expect(questions).to_have_count(3)
    if has_left:
        learner.page.locator("#jobkit-bar").get_by_role("link", name="Course").click()
        learner.page.wait_for_url("**/course")
        learner.change_file(
            "life_of_a_job", lambda _, by_id: by_id["check"].update(outputs=[], execution_count=None)
        )
        learner.open("life_of_a_job")
    else:
        learner.page.evaluate("jupyterapp.commands.execute('notebook:clear-all-cell-outputs')")
    expect(questions).to_have_count(3)
    learner.expect_a_live_board()


@pytest.mark.weekly
def test_stop_ends_an_endless_cell_even_after_a_reload(learner):
    learner.open("life_of_a_job")
    learner.rewrite("queue", "print('looping', flush=True)\nwhile True: pass")
    learner.main.click()
    output = learner.cell("queue").locator(".jp-OutputArea")
    expect(output).to_contain_text("looping")
    expect(learner.main).to_contain_text("■ Stop")
    learner.main.click()
    assert learner.read()["main"] == "▶ Run again"
    expect(output).to_have_text("looping You stopped this cell. Python's error", use_inner_text=True)

    learner.main.click()
    expect(learner.main).to_contain_text("■ Stop")
    learner.page.on("dialog", lambda dialog: dialog.accept())
    learner.page.reload()
    expect(learner.main).to_contain_text("■ Stop")
    learner.main.click()
    assert learner.read()["main"].startswith("▶ Run")


@pytest.mark.weekly
def test_the_button_turns_into_stop_only_when_a_cell_takes_long(learner):
    """Otherwise it would flicker, and a second click on Run would stop the cell."""
    learner.open("leases_and_expiry")
    learner.walk("leases_and_expiry", until_cell="a-polls")  # a guess follows, which runs by itself
    hang_next_cell = "get_ipython().events.register('pre_run_cell', lambda _: exec('while True: pass'))"
    learner.rewrite("a-polls", hang_next_cell)
    millis_until_stop = learner.main.evaluate(
        """async (main) => {
          const start = performance.now();
          main.click();
          while (!main.textContent.includes("Stop")) await new Promise(requestAnimationFrame);
          return performance.now() - start;
        }"""
    )
    assert millis_until_stop > 2000
    learner.main.click()
    assert learner.read()["main"] != "■ Stop"


@pytest.mark.weekly
def test_an_added_cell_stays_selected_until_it_runs_without_an_error(learner):
    def add_cells(cells, by_id):
        cells.insert(cells.index(by_id["queue"]), nbformat.v4.new_code_cell(id="added"))
        cells.append(nbformat.v4.new_code_cell(id="last"))

    learner.change_file("life_of_a_job", add_cells)
    learner.open("life_of_a_job")
    learner.rewrite("added", "1 / 0")
    learner.page.keyboard.press("Shift+Enter")
    expect(learner.status).to_contain_text("This cell ended with an error.")
    expect(learner.cell("added")).to_have_class(re.compile("jp-mod-active"))

    learner.rewrite("added", "1 / 1")
    learner.page.keyboard.press("Shift+Enter")
    expect(learner.cell("queue")).to_have_class(re.compile("jp-mod-active"))

    learner.rewrite("last", "6 * 7")
    learner.page.keyboard.press("Shift+Enter")
    new_cell = learner.cell("last").locator("+ .jp-Cell")
    expect(new_cell.locator(".cm-content")).to_be_focused()


@pytest.mark.weekly
def test_a_lesson_reopens_at_its_place_and_catches_up_after_a_restart(learner):
    learner.change_file(
        "zombies_and_fencing", lambda _, by_id: by_id["imports"].update(source=by_id["imports"].source + " ")
    )
    learner.open("zombies_and_fencing")
    learner.walk("zombies_and_fencing", until_cell="invoices")
    learner.page.locator("#jobkit-bar").get_by_role("link", name="Course").click()
    learner.page.wait_for_url("**/course")
    learner.page.go_back()
    footer = learner.read()
    assert (footer["cell"], footer["other"]) == ("invoices", "Skip this guess")
    expect(learner.cell("invoices").locator(".jobkit-option").first).to_be_in_viewport()

    learner.restart()
    expect(learner.main).to_contain_text("Run the 7 cells above again")
    learner.main.click()
    assert learner.read()["other"] == "Skip this guess"
    learner.expect_a_live_board()
    learner.cell("invoices").get_by_role("button", name="2").click()
    expect(learner.cell("invoices-reveal")).to_contain_text("That's what you guessed.")


@pytest.mark.weekly
def test_a_key_press_while_a_lesson_loads_does_not_lose_the_place(learner):
    learner.open("zombies_and_fencing")
    learner.walk("zombies_and_fencing", until_cell="invoices")
    learner.page.locator("#jobkit-bar").get_by_role("link", name="Course").click()
    learner.page.wait_for_url("**/course")
    learner.page.add_init_script("""setInterval(() => {
      const cells = window.jupyterapp?.shell.currentWidget?.content?.widgets ?? [];
      const isLoading = cells.some(({ model, node }) => model.id === "invoices" && !node.isConnected);
      if (!isLoading || !document.querySelector(".jobkit-lesson")) return;
      dispatchEvent(new Event("keydown"));
      window.hasPressed = true;
    })""")
    learner.page.context.new_cdp_session(learner.page).send("Emulation.setCPUThrottlingRate", {"rate": 2})
    assert learner.open("zombies_and_fencing")["other"] == "Skip this guess"
    assert learner.page.evaluate("window.hasPressed")


@pytest.mark.weekly
def test_the_board_is_live_after_restart_and_run_all(learner):
    learner.open("life_of_a_job")
    for _ in range(3):
        made_at = learner.page.locator(".jobkit-pinned").get_attribute("data-made-at")
        learner.restart("notebook:restart-run-all")
        expect(learner.page.locator(".jobkit-pinned")).not_to_have_attribute("data-made-at", made_at)
        learner.read()
        learner.expect_a_live_board()
        expect(
            learner.page.frame_locator(".jobkit-pinned iframe").get_by_text("What step 5 did")
        ).to_be_attached()


@pytest.mark.weekly
def test_it_stays_a_notebook_with_side_panels_and_a_switch_to_plain(learner):
    page = learner.page
    learner.open("life_of_a_job")
    errors = []
    page.on("pageerror", lambda error: errors.append(error.message))
    toolbar = learner.find_toolbar()
    expect(toolbar).to_be_hidden()
    page.keyboard.press("b")
    page.keyboard.press("Enter")
    page.keyboard.type("print(6 * 7)")
    page.keyboard.press("Shift+Enter")
    expect(page.locator("[data-jobkit-role=own] .jp-OutputArea")).to_have_text("42")
    assert errors == []

    learner.command("filebrowser:toggle-main")
    expect(page.locator("#filebrowser")).to_be_visible()
    expect(toolbar).to_be_visible()
    assert is_uncovered(page, ".jobkit-lesson .jobkit-main")
    page.get_by_role("tab", name="File Browser").click()
    expect(toolbar).to_be_hidden()

    page.get_by_role("button", name="Plain JupyterLab").click()
    expect(page.locator("#jobkit-bar")).to_be_hidden()
    expect(page.locator(".by-hand:visible").first).to_be_visible()
    learner.page.goto(learner.address("leases_and_expiry"))
    wait_for_kernel(page, IDEAS["leases_and_expiry"].notebook)
    assert learner.list_cells_that_ran() == []
    page.get_by_role("button", name="Course view").click()
    until(lambda: "imports" in learner.list_cells_that_ran())


@pytest.mark.weekly
def test_a_copy_outside_the_lessons_folder_stays_plain(learner):
    (learner.folder / "answers" / learner.file("life_of_a_job").name).write_bytes(
        learner.file("life_of_a_job").read_bytes()
    )
    learner.page.goto(learner.address("life_of_a_job").replace("/lessons/", "/"))
    learner.page.get_by_text("(ipykernel) | Idle").wait_for()
    expect(learner.page.locator(".jobkit-switch")).to_be_hidden()
    expect(learner.page.locator("body")).to_have_css("--ink", "")
    assert learner.list_cells_that_ran() == []


@pytest.mark.weekly
def test_the_board_and_the_lessons_share_light_or_dark(learner):
    page = learner.page
    page.get_by_role("button", name="More").click()
    page.get_by_role("button", name="Light or dark").click()
    learner.open("life_of_a_job")
    expect(page.locator("body")).to_have_css("color-scheme", "dark")
    page.get_by_role("button", name="Plain JupyterLab").click()
    expect(page.locator("body")).to_have_attribute("data-jp-theme-light", "true")
    page.get_by_role("button", name="Course view").click()

    page.locator("#jobkit-bar").get_by_role("button", name="jobkit").click()
    page.get_by_role("button", name="Light or dark").click()
    expect(page.locator("body")).to_have_css("color-scheme", "light")
    page.locator("#jobkit-bar #places").get_by_role("link", name="Manual").click()
    expect(page.locator("html")).to_have_attribute("data-theme", "light")


@pytest.mark.weekly
def test_the_learner_is_told_of_a_second_tab_and_of_edits_that_cannot_be_saved(learner):
    learner.open("life_of_a_job")
    second = learner.page.context.new_page()
    second.goto(learner.address("life_of_a_job"))
    expect(second.locator(".jobkit-lesson > .jobkit-footer")).to_contain_text("open in another browser tab")
    second.close()

    until(lambda: not learner.page.evaluate("jupyterapp.shell.currentWidget.context.model.dirty"))
    learner.change_file("life_of_a_job", lambda cells, _: cells.pop())
    learner.rewrite("queue", "# mine")
    expect(learner.status).to_contain_text("has been changed elsewhere")
    learner.other.click()
    learner.page.get_by_role("button", name="Overwrite").click()
    expect(learner.status).not_to_contain_text("elsewhere")
    until(lambda: "# mine" in learner.file("life_of_a_job").read_text(encoding="utf-8"))


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("file", "name"),
    [
        ("view.js", "import {"),
        ("view.js", "addKeyBinding"),
        ("navigation.js", "commands.execute"),
        ("scrolling.js", "outerNode"),
        ("lesson.js", "constructor.execute"),
    ],
)
def test_a_jupyterlab_that_does_not_fit_gives_a_plain_notebook(learner, file, name):
    def use_a_missing_name(route):
        source = route.fetch().text()
        assert name in source
        route.fulfill(body=source.replace(name, f"{name}Gone"), content_type="text/javascript")

    page = learner.page
    page.route(f"**/jobkit-course/static/{file}", use_a_missing_name)
    with page.expect_console_message(lambda message: "jobkit shows plain notebooks" in message.text):
        page.goto(learner.address("life_of_a_job"))
    wait_for_kernel(page, IDEAS["life_of_a_job"].notebook)
    expect(learner.find_toolbar()).to_be_visible()
    learner.cell("imports").locator(".cm-content").click()
    page.keyboard.press("Shift+Enter")
    until(lambda: learner.list_cells_that_ran() == ["imports"])
    learner.warnings.clear()
