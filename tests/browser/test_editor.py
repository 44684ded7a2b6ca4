"""The editor of an exercise's page, with real keys; and the way to JupyterLab and back."""

import pytest
from playwright.sync_api import expect

from exercises.course.progress.progress_file import Progress
from tests.browser.conftest import ALL_LOOKS, check_access, is_uncovered
from tests.browser.lab import (
    choose_plain_jupyterlab,
    exposed_jupyterlab,  # noqa: F401 - a fixture
    running_lab,
    wait_for_kernel,
)
from tests.browser.page_steps import own_board
from tests.exercises.own_queue_stages import STARTER, after_task
from tests.patience import until
from tests.worker.boards import own_data
from webui.jupyter.copies import copy_lessons
from webui.jupyter.proxy import build_jupyter_lesson_url
from webui.serving.running_boards import with_key
from webui.workbench.scenes.pay_once import STUB

pytestmark = pytest.mark.slow

LAPTOP = {"width": 1366, "height": 768}
TASK_1 = {
    "submit": 'job = Job(f"J{len(self.jobs) + 1}", type, payload, priority, self.time.now())\n'
    "self.jobs[job.id] = job\nreturn job.id",
    "view": "job = self.jobs[job_id]\n"
    "return JobView(job.id, job.type, job.priority, job.status, job.attempts, job.run_at, job.last_error)",
    "poll": "for job in self.jobs.values():\nif job.status == JobStatus.PENDING:\n"
    "job.status = JobStatus.RUNNING\njob.attempts += 1\n"
    'return Lease(job.id, "t", job.type, job.payload, job.attempts, self.time.now() + lease_millis)',
    "complete": "self.jobs[job_id].status = JobStatus.SUCCEEDED",
}


@pytest.fixture(autouse=True)
def own_notes(tmp_path, monkeypatch):
    for name, folder in own_data(tmp_path).items():
        monkeypatch.setenv(name, folder)


@pytest.fixture
def board(tmp_path):
    with own_board(tmp_path) as address:
        yield address


@pytest.fixture
def tab(new_context):
    page = new_context(viewport=LAPTOP).new_page()
    errors = []
    page.context.on("weberror", lambda error: errors.append(error.error))
    yield page
    assert errors == []


@pytest.fixture
def answer(tmp_path):
    file = tmp_path / "answers/your_own_queue.py"
    file.parent.mkdir()
    return file


def type_at_the_end(page, text):
    page.locator(".cm-content").press("Control+End")
    page.keyboard.type(text)


def run(page):
    with page.expect_response("**/build/save"):
        page.keyboard.press("Control+Enter")
    expect(page.locator("#code-state")).not_to_have_text("Saving…")


@pytest.mark.pages("workbench/page.html")
def test_a_learner_writes_task_1_one_method_at_a_time_and_a_typo_keeps_the_tick(tab, board, answer):
    tab.goto(with_key(f"{board}build"))
    for method, code in TASK_1.items():
        expect(tab.locator("#caption")).to_contain_text(f"You haven't implemented {method} yet")
        expect(tab.locator("#task-rules li.run code").first).to_have_text(method)
        expect(tab.locator(".cm-line.run")).to_contain_text(f"task 1: {method}")
        expect(tab.locator(".cm-line.run")).to_be_in_viewport()
        place = "#replay-hint" if method == "view" else "#caption"  # a replay shows what `submit` has done
        tab.locator(f"{place} [data-line]").click()
        tab.keyboard.type(code)
        run(tab)
        if method in {"view", "poll"}:  # the scene waits for a press before it polls
            expect(tab.locator("#caption")).to_contain_text("Can three workers get them from your queue?")
            tab.get_by_role("button", name="Start workers").click()
    expect(tab.locator("#verdict")).to_contain_text("Task 1 passes")
    assert "key" not in tab.url
    passed = answer.read_text()
    tab.get_by_role("tab", name="Example").click()
    tab.get_by_role("button", name="Run example").click()
    expect(tab.locator("#example-output pre")).to_have_text("J1 1\nSUCCEEDED")

    type_at_the_end(tab, "def x(:")
    run(tab)
    expect(tab.locator(".cm-line.dead")).to_have_text("def x(:")
    expect(tab.locator("#step-1")).to_contain_text("✓")
    expect(tab.get_by_text("A dashed outline marks")).to_be_in_viewport()
    tab.get_by_role("button", name="Go back").click()
    tab.get_by_role("button", name="First version that passed task 1").click()
    expect(tab.locator("#verdict")).to_contain_text("Task 1 passes")
    assert answer.read_text() == passed
    assert answer.with_suffix(".backup-1.py").read_text() == f"{passed}def x(:"
    check_access(tab, [*ALL_LOOKS, ("light", 800)])


@pytest.mark.weekly
def test_after_a_setback_the_hint_is_in_sight_and_no_line_is_blamed(tab, board, answer):
    answer.write_text(after_task(3))
    tab.goto(with_key(f"{board}build?task=3"))
    tab.locator("#next-step").wait_for()
    tab.click("#step-4")
    answer.write_text(after_task(4).replace("at + min(", "at + max("))

    expect(tab.locator("#verdict")).to_contain_text("Task 2 now fails")
    expect(tab.locator("#failure")).to_contain_text("J1's run_at is")
    expect(tab.locator("#replay-hint")).to_be_in_viewport(ratio=1)
    expect(tab.locator(".cm-line.named")).to_contain_text("at + max(")
    expect(tab.locator(".cm-line.dead, .cm-line.run")).to_have_count(0)
    check_access(tab, ALL_LOOKS)


@pytest.mark.weekly
def test_the_repair_of_a_slip_is_in_sight(tab, board, answer):
    answer.write_text(after_task(3).replace("self.hand_outs = 0", "hand_outs = 0"))
    tab.goto(with_key(f"{board}build?task=1"))
    expect(tab.get_by_text("Corrected: self.hand_outs = 0")).to_be_in_viewport(ratio=1)
    expect(tab.locator(".cm-line.dead")).to_have_text("hand_outs = 0")


@pytest.mark.weekly
@pytest.mark.parametrize("text", ["\n        a = 1\n        b = 2", "\n"], ids=["lines", "a line break"])
@pytest.mark.parametrize("sender", ["dictation", "an input method", "an extension"])
def test_text_that_is_inserted_without_the_clipboard_changes_nothing_else(tab, board, answer, sender, text):
    head = "    def poll(self):"
    filler = "".join(f"    # line {number}\n" for number in range(200))
    source = f"class JobQueue:\n{filler}{head}\n        pass\n{filler}"
    answer.write_text(source)
    tab.goto(with_key(f"{board}build?task=2"))
    tab.locator(".cm-line", has_text=head.strip()).click()
    tab.keyboard.press("End")

    if sender == "an input method":
        composing = {"text": "ab", "selectionStart": 2, "selectionEnd": 2}
        tab.context.new_cdp_session(tab).send("Input.imeSetComposition", composing)
    if sender == "an extension":
        tab.evaluate("text => document.execCommand('insertText', false, text)", text)
    else:
        tab.keyboard.insert_text(text)
    run(tab)
    assert answer.read_text() == source.replace(head, head + text)


@pytest.mark.weekly
def test_one_screen_holds_the_task_the_editor_the_picture_and_the_verdict(tab, board, answer):
    answer.write_text(after_task(1))
    methods = ["submit", "poll", "complete", "fail", "dead_letters", "poll", "submit", "__init__"]
    for task, method in enumerate(methods, start=1):
        tab.goto(with_key(f"{board}build?task={task}"))
        expect(tab.locator(".cm-line", has_text=f"def {method}(")).to_be_in_viewport()
        for part in "#task-rules", "#code", "#frame", "#banner", "#tab-example":
            expect(tab.locator(part)).to_be_in_viewport(ratio=1)
            assert is_uncovered(tab, part)
    tab.locator(".cm-content").press("Control+Home")
    expect(tab.locator(".cm-line", has_text="class JobStatus")).to_contain_text("…")


@pytest.mark.weekly
def test_an_edit_survives_a_visit_to_a_lesson_and_back_shows_the_new_progress(tab, board, answer, tmp_path):
    answer.write_text(after_task(1), encoding="utf-8")
    questions = []
    tab.on("dialog", lambda dialog: (questions.append(dialog.type), dialog.accept()))
    tab.goto(with_key(f"{board}build?task=2"))
    lesson_link = tab.locator("#steps").get_by_role("link", name="Leases")
    type_at_the_end(tab, "MINE = True")
    lesson_link.click()
    expect(tab.get_by_role("heading", level=1)).to_have_text("Leases and expiry")
    progress = Progress.read(tmp_path)
    progress.course.note_finished("leases_and_expiry")  # as a notebook's last cell does
    progress.write()

    tab.go_back()
    expect(lesson_link).to_contain_text("✓")
    expect(tab.locator("#step-1")).to_have_class("ok")
    expect(tab.locator("#code-state")).to_have_text("Not saved yet")
    type_at_the_end(tab, " or False")
    tab.go_forward()
    tab.go_back()
    expect(tab.locator("#code-state")).to_have_text("Not saved yet")
    run(tab)
    assert answer.read_text(encoding="utf-8") == f"{after_task(1)}MINE = True or False"
    assert questions == []


def test_two_tabs_share_one_draft_which_survives_a_reload(tab, board, answer):
    tab.goto(with_key(f"{board}build"))
    type_at_the_end(tab, "# one")
    second = tab.context.new_page()
    second.goto(f"{board}build?task=2")
    type_at_the_end(second, " two")
    expect(tab.locator(".cm-content")).to_contain_text("# one two")
    for word in " three", " four":
        type_at_the_end(tab, word)
        tab.keyboard.press("Control+s")
    tab.keyboard.type(" five")
    expect(second.locator(".cm-content")).to_contain_text("# one two three four five")
    tab.reload()
    type_at_the_end(tab, "!")
    run(tab)
    assert answer.read_text() == f"{STARTER}# one two three four five!"
    expect(second.locator("#code-state")).to_have_text("Saved")


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("choice", "saved", "kept"), [("Load the file", "theirs", "mine"), ("Save my edits", "mine", "theirs")]
)
def test_an_edit_from_elsewhere_is_shown_and_beside_a_draft_both_are_kept(  # noqa: PLR0917
    tab, board, answer, choice, saved, kept
):
    answer.write_text("# first\n")
    tab.goto(with_key(f"{board}build"))
    expect(tab.locator(".cm-content")).to_have_text("# first")
    answer.write_text("# ")
    expect(tab.locator(".cm-content")).to_have_text("#")
    type_at_the_end(tab, "mine")
    answer.write_text("# theirs")
    run(tab)
    assert answer.read_text() == "# theirs"

    tab.get_by_role("button", name=choice).click()
    expect(tab.locator("#code-state")).to_have_text("Saved")
    expect(tab.locator(".cm-content")).to_have_text(f"# {saved}")
    assert (answer.read_text(), answer.with_suffix(".backup-1.py").read_text()) == (f"# {saved}", f"# {kept}")
    if saved == "theirs":
        tab.locator(".cm-content").press("Control+z")
        expect(tab.locator(".cm-content")).to_have_text("# theirs")


@pytest.mark.weekly
def test_undo_reaches_past_a_reload_and_spares_an_edit_from_elsewhere(tab, board, answer):
    answer.write_text("# first\n")
    tab.goto(with_key(f"{board}build"))
    type_at_the_end(tab, "# mine")
    tab.keyboard.press("Control+a")
    tab.keyboard.type("x")
    tab.reload()
    tab.locator(".cm-content").press("Control+z")
    run(tab)
    assert answer.read_text() == "# first\n# mine"

    answer.write_text("# theirs\n# first\n# mine\n# their end")
    expect(tab.locator(".cm-content")).to_contain_text("theirs")
    tab.keyboard.press("Control+z")
    run(tab)
    assert answer.read_text() == "# theirs\n# first\n# mine\n# their end"


@pytest.mark.weekly
def test_the_text_of_a_deleted_file_stays_in_the_editor(tab, board, answer):
    answer.write_text("# mine\n")
    tab.goto(with_key(f"{board}build"))
    expect(tab.locator("#verdict")).to_contain_text("can't be checked")
    answer.unlink()
    expect(tab.locator("#code-state")).to_contain_text("Your file is missing")
    tab.reload()
    tab.locator(".cm-content").click()
    run(tab)
    assert answer.read_text() == "# mine\n"


@pytest.mark.weekly
def test_a_file_that_comes_back_unchanged_is_no_conflict(tab, board, answer):
    answer.write_text("# a")
    tab.goto(with_key(f"{board}build"))
    type_at_the_end(tab, "b")
    expect(tab.locator("#verdict")).to_contain_text("can't be checked")
    away = answer.rename(answer.with_name("away"))
    expect(tab.locator("#code-state")).to_contain_text("Your file is missing")
    away.rename(answer)
    expect(tab.locator("#code-state")).to_have_text("Not saved yet")
    run(tab)
    assert answer.read_text() == "# ab"


@pytest.mark.weekly
def test_a_draft_that_has_reached_the_file_overwrites_no_later_edit(tab, board, answer):
    answer.write_text("# a")
    tab.goto(with_key(f"{board}build"))
    type_at_the_end(tab, "b")
    tab.reload()
    expect(tab.locator("#code-state")).to_have_text("Not saved yet")
    answer.write_text("# ab")
    expect(tab.locator("#code-state")).to_have_text("Saved")
    answer.write_text("# a")
    expect(tab.locator(".cm-content")).to_have_text("# a")
    type_at_the_end(tab, "c")
    run(tab)
    assert answer.read_text() == "# ac"


@pytest.mark.weekly
def test_an_idle_tab_writes_no_draft_while_another_types_and_saves(tab, board, answer):
    answer.write_text("")
    tab.goto(with_key(f"{board}build"))
    idle = tab.context.new_page()
    idle.goto(f"{board}build")
    expect(idle.locator("#code-state")).to_have_text("Saved")
    idle.evaluate(
        "() => { window.writes = 0; Storage.prototype.setItem = Storage.prototype.removeItem = () => writes++ }"
    )
    tab.locator(".cm-content").click()
    for number in range(10):
        tab.keyboard.type(f"#{number}")
        tab.keyboard.press("Control+Enter")
    expect(tab.locator("#code-state")).to_have_text("Saved")
    expect(idle.locator(".cm-content")).to_have_text("#0#1#2#3#4#5#6#7#8#9")
    assert (answer.read_text(), idle.evaluate("writes")) == ("#0#1#2#3#4#5#6#7#8#9", 0)


@pytest.mark.weekly
@pytest.mark.parametrize("reloads", [False, True])
def test_an_edit_during_a_save_stays_and_is_no_conflict(tab, board, answer, reloads):
    answer.write_text("# a")
    tab.goto(with_key(f"{board}build"))
    type_at_the_end(tab, "b")
    held = []
    tab.route("**/build/save", lambda route: held.append(route), times=1)  # noqa: PLW0108 - it reads the signature
    tab.keyboard.press("Control+Enter")
    until(lambda: tab.title() and held)
    tab.keyboard.press("Backspace")
    reply = held[0].fetch()
    if reloads:
        tab.reload()
    else:
        held[0].fulfill(response=reply)
    expect(tab.locator("#code-state")).to_have_text("Not saved yet")
    expect(tab.get_by_text("Press Run to check your edit")).to_be_visible()
    run(tab)
    assert answer.read_text() == "# a"


@pytest.mark.weekly
def test_an_old_link_and_an_oversized_paste_leave_the_editor_working(tab, board, answer):
    answer.write_text("if mine:\n\tpass")
    tab.goto(with_key(f"{board}course"))
    tab.goto(f"{board}secret-of-an-earlier-board/build")
    type_at_the_end(tab, ";x\ny")
    tab.keyboard.insert_text("#" * 256_000)
    expect(tab.locator("#code-problem")).to_contain_text("larger than 256 KB")
    run(tab)
    assert answer.read_text() == "if mine:\n\tpass;x\n\ty"


@pytest.mark.weekly
def test_after_a_restart_the_tab_keeps_its_draft_for_its_own_folder(tab, answer, tmp_path):
    with own_board(tmp_path) as board:
        tab.goto(with_key(f"{board}build"))
        type_at_the_end(tab, "# mine")
    port = int(board.removesuffix("/").rpartition(":")[2])
    tab.get_by_role("button", name="Run", exact=True).click()
    expect(tab.locator("#code-problem")).to_contain_text("The jobkit server isn't responding")

    second = tab.context.new_page()
    with own_board(tmp_path / "other", port):
        second.goto(with_key(f"{board}build"))
        tab.wait_for_url(with_key(f"{board}build*"))
        expect(tab.locator("#code-state")).to_have_text("Saved")

    with own_board(tmp_path, port):
        type_at_the_end(tab, "# for the other folder")
        tab.get_by_role("button", name="Run", exact=True).click()
        expect(tab.locator("#code-problem")).to_contain_text("Open the new link")
        tab.reload()
        expect(tab.get_by_role("heading", name="This link is out of date")).to_be_visible()
        second.goto(with_key(board))
        type_at_the_end(tab, " too")
        run(tab)
    assert answer.read_text() == f"{STARTER}# mine too"


@pytest.mark.weekly
def test_without_storage_the_editor_saves_and_warns_of_a_draft(tab, board, answer):
    tab.add_init_script("Object.defineProperty(window, 'localStorage', { get() { throw new Error('no') } })")
    tab.goto(with_key(f"{board}build"))
    type_at_the_end(tab, "# mine")
    expect(tab.locator("#code-problem")).to_contain_text("can't keep unsaved edits")
    run(tab)
    expect(tab.locator("#code-problem")).to_be_hidden()
    assert answer.read_text() == f"{STARTER}# mine"


@pytest.mark.weekly
def test_a_page_in_a_frame_has_no_editor(tab, board):
    tab.goto(with_key(f"{board}course"))
    tab.route("**/framing", lambda route: route.fulfill(content_type="text/html", body='<iframe src="build">'))
    tab.goto(f"{board}framing")
    frame = tab.frame_locator("iframe")
    expect(frame.get_by_role("link", name="open it outside this frame")).to_be_visible()
    expect(frame.locator("#editor")).to_be_hidden()


@pytest.mark.weekly
def test_on_a_phone_the_rules_come_first_and_the_verdict_comes_into_view(tab, board, answer):
    answer.write_text(after_task(1))
    tab.set_viewport_size({"width": 390, "height": 664})
    tab.goto(with_key(f"{board}build?task=1"))
    expect(tab.locator("#verdict")).to_contain_text("passes")
    expect(tab.locator("#task-rules")).to_be_in_viewport(ratio=1)
    tab.locator(".cm-content").click()
    type_at_the_end(tab, "def x(:")
    tab.evaluate("scrollTo(0, document.body.scrollHeight)")
    run(tab)
    expect(tab.locator("#verdict")).to_contain_text("can't be checked")
    expect(tab.locator("#verdict")).to_be_in_viewport(ratio=1)


def check_that_a_link_reaches_its_cell(context):
    with context.new_page() as page:
        page.goto(f"{build_jupyter_lesson_url('05_dead_letters')}#cell-id=puzzle-intro")
        goal = page.locator(".jp-Cell.jp-mod-active", has_text="Puzzle: retry")
        expect(goal).to_be_in_viewport()


@pytest.mark.weekly
@pytest.mark.usefixtures("exposed_jupyterlab")
def test_with_plain_jupyterlab_the_path_uses_two_tabs_and_keeps_unsaved_text(tab, board, answer, tmp_path):
    choose_plain_jupyterlab(tab.context)
    lessons = tmp_path / "answers/lessons"
    copy_lessons(lessons)
    with running_lab(board, lessons, tmp_path) as links:
        start = tab.get_by_role("link", name="Start the course")
        tab.goto(board)
        assert start.get_attribute("href") == "/lessons/start_here"  # this browser isn't signed in yet
        tab.goto(links.front_page)
        assert start.get_attribute("href").endswith("/lab/tree/lessons/00_start_here.ipynb")
        tab.goto(f"{board}lessons/life_of_a_job")
        with tab.context.expect_page() as opened:
            tab.get_by_role("link", name="Run this in Jupyter").click()
        jupyter = opened.value
        notebook = jupyter.locator(".jp-NotebookPanel:visible")
        for task in 1, 2:
            wait_for_kernel(jupyter, f"0{task}_")
            first_cell = notebook.locator(".jp-CodeCell .cm-content").first
            first_cell.click()
            first_cell.press("Control+End")
            jupyter.keyboard.insert_text(f'\nlesson.finish("0{task}")  # my note')
            first_cell.press("Control+Enter")
            notebook.get_by_role("link", name=f"Open task {task}").click()

            expect(tab.locator("#task-title")).to_contain_text(f"Task {task}")
            expect(tab.locator("#code-state")).to_have_text("Saved")
            until(answer.exists)
            answer.write_text(after_task(task))
            tab.get_by_role("link", name="Next lesson").click()
        expect(jupyter.locator(".jp-mod-current")).to_contain_text("03_")
        jupyter.locator(".lm-TabBar-tab", has_text="01_life").click()
        expect(notebook.get_by_text("# my note")).to_be_visible()
        assert tab.context.pages == [tab, jupyter]

        check_that_a_link_reaches_its_cell(tab.context)  # beside another tab, JupyterLab changes the address
        jupyter.close()
        check_that_a_link_reaches_its_cell(tab.context)


@pytest.mark.weekly
def test_a_learner_adds_pay_below_a_draft_finds_the_key_and_breaks_it_in_free_play(tab, board, answer):
    answer.write_text(after_task(8), encoding="utf-8")
    tab.goto(with_key(f"{board}build?task=pay"))
    type_at_the_end(tab, "MINE = True")
    expect(tab.locator("#stub")).to_be_attached()
    tab.get_by_role("button", name="Add it to my file").click()
    expect(tab.locator("#stub")).to_have_count(0)
    assert answer.read_text(encoding="utf-8") == f"{after_task(8)}MINE = True\n\n\n{STUB}"
    for button in "Show the checks", "Freeze A", "Wake A":
        tab.get_by_role("button", name=button).click()
    expect(tab.locator("#statement")).to_contain_text("paid again")
    expect(tab.locator("#verdict")).to_contain_text("Next, write pay")
    check_access(tab, ALL_LOOKS)

    tab.set_viewport_size(LAPTOP)
    tab.locator(".cm-content").focus()  # the cursor is still behind the stub's last line
    tab.keyboard.press("ArrowLeft")
    tab.keyboard.type(", key=lease.job_id")
    run(tab)
    for button in "Add an invoice", "Stop the bank", "Crash A":
        tab.get_by_role("button", name=button).click()
    expect(tab.locator(".won")).to_be_in_viewport(ratio=1)
    check_access(tab, ALL_LOOKS)

    tab.set_viewport_size(LAPTOP)
    tab.get_by_role("link", name="Try to break it in free play").click()
    tab.locator("#worker-A[data-state=working] #freeze-A").click()
    tab.locator("#freeze-A.nudge").click()
    expect(tab.locator("#card-zombie")).to_have_class("ok")
    tab.get_by_role("button", name="Pause").click()
    check_access(tab, [*ALL_LOOKS, ("light", 800)])
    answer.write_text(answer.read_text(encoding="utf-8").replace(", key=lease.job_id", ""), encoding="utf-8")
    expect(tab.locator("#card-twice")).to_have_class("ok")


@pytest.mark.weekly
def test_pay_is_not_added_while_a_draft_cannot_be_saved(tab, board, answer):
    answer.write_text(after_task(3), encoding="utf-8")
    tab.goto(with_key(f"{board}build?task=pay"))
    type_at_the_end(tab, "MINE = True")
    answer.write_text(after_task(4), encoding="utf-8")
    expect(tab.locator("#conflict")).to_be_visible()
    tab.get_by_role("button", name="Add it to my file").click()
    expect(tab.locator("#code-problem")).to_contain_text("Save your edits first")
    expect(tab.locator(".cm-content")).to_contain_text("MINE = True")
    assert answer.read_text(encoding="utf-8") == after_task(4)


COUNTS_THEN_APPENDS = """def import_sales(context, source, db):
    start = db.execute("SELECT count(*) FROM sales").fetchone()[0]
    while page := source.read(start):
        db.executemany("INSERT INTO sales (product, cents) VALUES (?, ?)", page)
        db.commit()
        start += len(page)
"""


@pytest.mark.pages("workbench/page.html")
@pytest.mark.parametrize("window", [LAPTOP, {"width": 390, "height": 844}], ids=["laptop", "phone"])
def test_the_list_opens_an_exercise_and_run_shows_the_fault_and_the_damage(tab, board, window):
    tab.set_viewport_size(window)
    tab.goto(with_key(f"{board}exercises"))
    tab.get_by_role("link", name="A resumable import").click()
    expect(tab.locator("#code-state")).to_have_text("Not started")
    tab.locator(".cm-content").press("Control+a")
    tab.keyboard.insert_text(COUNTS_THEN_APPENDS)
    tab.locator("#run").click()
    tab.get_by_role("link", name="Next task").click()
    tab.locator("#figure").wait_for()
    type_at_the_end(tab, "# again")
    tab.locator("#run").click()
    for part in "#caption.dead #headline", "[data-mark=ghost]", "[data-mark=dead]":
        expect(tab.locator(part).first).to_be_in_viewport(ratio=1)

    tab.get_by_role("tab", name="Task").press("ArrowLeft")
    expect(tab.get_by_role("tabpanel")).to_contain_text("Out of scope")
    check_access(tab, ALL_LOOKS)


@pytest.mark.weekly
def test_a_still_page_asks_once_a_second_and_a_hidden_one_never(tab, board):
    tab.clock.install()
    tab.goto(with_key(f"{board}build?exercise=tenants_and_cost"))
    tab.locator("#watcher").wait_for(state="attached")
    with tab.expect_response(lambda response: response.status == 204):
        pass
    tab.clock.pause_at(tab.evaluate("Date.now() / 1000 + 60"))
    tab.wait_for_load_state("networkidle")
    tab.evaluate(
        "() => { window.asked = 0; window.fetch = async () => (asked++, new Response(null, { status: 204 })) }"
    )
    tab.clock.run_for(10_000)
    assert 0 < tab.evaluate("asked") <= 10

    tab.evaluate("Object.defineProperty(document, 'hidden', { value: true })")
    tab.evaluate("document.dispatchEvent(new Event('visibilitychange')); asked = 0")
    tab.clock.run_for(10_000)
    assert tab.evaluate("asked") == 0


@pytest.mark.weekly
def test_an_edit_that_is_undone_between_two_requests_leaves_the_editor_too(tab, board, answer):
    answer.write_text("# a")
    tab.goto(with_key(f"{board}build"))
    tab.locator("#watcher").wait_for(state="attached")
    held = []
    tab.route("**/build/moves*", lambda route: held.append(route), times=1)  # noqa: PLW0108 - it reads the signature
    until(lambda: tab.title() and held)
    answer.write_text("# ab")
    tab.get_by_role("button", name="Go back").click()  # which reads the file
    expect(tab.locator(".cm-content")).to_have_text("# ab")
    answer.write_text("# a")
    held[0].continue_()
    expect(tab.locator(".cm-content")).to_have_text("# a")
