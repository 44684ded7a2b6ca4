"""Completion, the strip of parameters, and search in the editor of an exercise's page."""

import pytest
from playwright.sync_api import expect

from exercises.grader.judging.catalogue import find
from tests.browser.conftest import ALL_LOOKS, check_access
from tests.browser.page_steps import own_board
from tests.exercises.own_queue_stages import SOLUTION, STARTER
from tests.worker.boards import own_data
from webui.serving.running_boards import with_key
from webui.workbench.given_types import build_editor_declarations

pytestmark = pytest.mark.slow

JOB = "id type payload priority run_at status attempts last_error"
LEASE = "job_id token type payload attempt lease_until"
MAPPING = "get items keys pop setdefault values"
ASK_NAMES = """async ([method, before, after, given]) => {
  const { Names } = await import("/static/js/editor/names.js");
  return new Names(before + after, before.length, given)[method]();
}"""


def ask_names(page, method, exercise, typed):
    """Call a method of `Names`, as if `typed` had just replaced the starter's last stub."""
    before, _, stub = find(exercise).text("starter.py").rpartition("raise NotImplementedError")
    indent = before[before.rindex("\n") :]
    before += typed.replace("\n", indent)
    page.goto("/static/js/editor/names.js")
    return page.evaluate(
        ASK_NAMES, [method, before, stub[stub.index("\n") :], build_editor_declarations(find(exercise))]
    )


@pytest.mark.parametrize(
    ("exercise", "typed", "members"),
    [
        ("coding_round", "threading.", "Lock RLock Condition"),
        ("durable_claim", "self._clock.", "now"),
        (
            "skip_locked",
            'self._connection.execute(\n  "SELECT (", (1,)\n).',
            "fetchone fetchall rowcount execute",
        ),
        ("break_the_queue", 'queue, clock = make_queue()\nfirst = queue.poll("A", 1)\nfirst.', LEASE),
        ("charge_and_receipt", "bank.charge(order.", "id customer cents"),
        ("charge_and_receipt", "bank.", "charge"),
        ("charge_and_receipt", "db.", "execute commit rollback cursor executemany in_transaction"),
        ("resumable_import", "context.lease.", "checkpoint"),
        ("resumable_import", "source.", "read"),
        ("newest_wins", "seen = crm.get(change.contact)\nseen.", "email version etag"),
        ("coding_round", "job.", ""),  # only the solution has this class
        ("your_own_queue", "self.policy.", "max_attempts base_backoff_millis max_backoff_millis"),
        ("your_own_queue", "self.time.", "now"),
        ("your_own_queue", "self.jobs.", MAPPING),
        ("your_own_queue", "self.jobs[ids[0]].", JOB),
        ("your_own_queue", "best = self.jobs.get(job_id)\nbest.", JOB),
        ("your_own_queue", "for each in self.jobs.values():\n    each.", JOB),
        ("your_own_queue", "best: Lease | None = None\nbest.", LEASE),
        ("your_own_queue", "old_job = old_job.next\nold_job.", JOB),
        ("your_own_queue", "seen = {}\nseen.", MAPPING),
        ("your_own_queue", "ready = [job for job in jobs]\nready.", "append extend insert pop remove sort"),
        ("your_own_queue", "unknown.", ""),
        ("your_own_queue", "heapq.heappush(heap, 1)\nheapq.", "heappush"),
        ("your_own_queue", "1.", ""),
        ("your_queue_grows", "self.disk = store\nself.disk.", MAPPING),
    ],
)
def test_a_dot_offers_the_members_of_what_precedes_it(page, exercise, typed, members):
    assert [member["name"] for member in ask_names(page, "members", exercise, typed)] == members.split()


def test_the_variables_are_those_of_this_function_and_the_file(page):
    typed = "if job_id:\n    best = job.secret  # remark\nprint("
    names = {variable["name"] for variable in ask_names(page, "variables", "your_own_queue", typed)}
    assert names >= {"best", "job_id", "self", "new_queue", "JobView", "ManualClock"}
    assert not names & {"worker_id", "secret", "remark", "if", "Bank"}


@pytest.mark.parametrize(
    ("typed", "current"),
    [
        ("Lease(", "job_id"),
        ('Lease(max(1, 2), "a, b",\n', "type"),
        ("Lease(a, max(1, ", "token"),
        ("Lease(a, [1, ", "token"),
        ("Lease(attempt=", "attempt"),
        ("Lease(attempt=1, ", None),
        ("JobQueue(clock, ", "policy"),
        ("self.submit(a, b, ", "priority"),
        ("Lease(a)", None),
    ],
)
def test_an_open_call_knows_its_current_parameter(page, typed, current):
    call = ask_names(page, "call", "your_own_queue", typed) or {}
    assert call.get("current") == current


@pytest.fixture
def tab(new_context, tmp_path, monkeypatch):
    """The page of part one, with the cursor at the end of the starter."""
    for name, folder in own_data(tmp_path).items():
        monkeypatch.setenv(name, folder)
    page = new_context(viewport={"width": 1366, "height": 650}).new_page()
    errors = []
    page.context.on("weberror", lambda error: errors.append(error.error))
    with own_board(tmp_path) as board:
        page.goto(with_key(f"{board}build"))
        page.locator(".cm-line.run").wait_for()
        page.locator(".cm-content").press("Control+End")
        yield page
    assert errors == []


@pytest.fixture
def run(tab, tmp_path):
    """A function that presses Ctrl+Enter, and returns the saved text."""

    def run():
        with tab.expect_response("**/build/save"):
            tab.keyboard.press("Control+Enter")
        return (tmp_path / "answers/your_own_queue.py").read_text()

    return run


def press(tab, *keys):
    for key in keys:
        tab.keyboard.press(key)


def type_until_offered(tab, text, names):
    tab.keyboard.type(text)
    expect(tab.locator(".cm-completionLabel")).to_have_text(names.split())


def test_a_list_that_opens_by_itself_takes_enter_only_after_down(tab, run):
    type_until_offered(tab, "JobSt", "JobStatus")
    press(tab, "Tab")
    type_until_offered(tab, ".R", "RUNNING")
    press(tab, "U", "Tab", "Enter")
    type_until_offered(tab, "bank.", "has_paid pay")
    press(tab, "Enter", "x", "ArrowUp", "End")
    type_until_offered(tab, "p", "pay")
    press(tab, "ArrowDown", "Enter")
    assert run() == f"{STARTER}JobStatus.RUNNING\nbank.pay\n    x"


@pytest.mark.weekly
def test_tab_indents_after_a_complete_name(tab, run):
    type_until_offered(tab, "Jo", "JobStatus JobView Job JobQueue")
    press(tab, "b", "Tab")
    assert run() == f"{STARTER}    Job"
    press(tab, "Control+Space")
    expect(tab.get_by_role("option", selected=True)).to_have_text("Job")


@pytest.mark.weekly
def test_ctrl_space_gives_the_list_the_arrows_and_enter_for_one_word(tab, run):
    type_until_offered(tab, "def pay(bank, lease):\nbank.", "has_paid pay")
    press(tab, "Control+Space", "ArrowDown", "Enter", "(", "Control+Space")
    type_until_offered(tab, "lea", "lease")
    check_access(tab, ALL_LOOKS)
    type_until_offered(tab, "se.", LEASE)
    press(tab, "Enter")
    assert run().rstrip().endswith("bank.pay(lease.")


@pytest.mark.weekly
def test_comments_and_strings_get_no_suggestions(tab):
    tab.clock.install()
    for opening in "# ", '"', "f'", '"\\" ', '"""\n':
        tab.keyboard.insert_text(f"\n{opening}Jo")
        press(tab, "Control+Space")
        tab.clock.run_for(1000)
        expect(tab.get_by_role("option")).to_have_count(0)


@pytest.mark.weekly
def test_a_solution_that_is_typed_key_by_key_arrives_unchanged(tab, run):
    press(tab, "Control+a", "Delete")
    for line in SOLUTION.splitlines():
        tab.keyboard.type(line)
        press(tab, "Enter", "Shift+Home", "Delete")  # the next line brings its own indent
    assert run() == SOLUTION


@pytest.mark.weekly
@pytest.mark.parametrize("key", ["Control+Space", "Control+f"])
def test_escape_and_tab_leave_the_editor_while_a_list_or_the_search_is_open(tab, run, key):
    press(tab, key)
    opened = tab.locator(".cm-tooltip, .cm-search")
    expect(opened).to_be_visible()
    press(tab, "Escape", "Tab")
    expect(opened).to_have_count(0)
    expect(tab.locator("#editor:focus-within")).to_have_count(0)
    assert run() == STARTER


@pytest.mark.weekly
@pytest.mark.parametrize("action", ["nothing", "key", "click"])
def test_tab_passes_through_the_editor_until_the_learner_works_in_it(tab, run, action):
    tab.focus("#run")
    press(tab, "Shift+Tab")
    expect(tab.locator("#editor:focus-within")).to_have_count(1)
    if action == "key":
        press(tab, "End")
    if action == "click":
        tab.locator(".cm-line", has_text="def submit").click()
    press(tab, "Tab")
    assert (run() == STARTER) == (action == "nothing")


@pytest.mark.weekly
def test_the_strip_neither_moves_the_code_nor_covers_the_cursor(tab):
    type_until_offered(tab, "\n\nlast = Lea", "Lease")
    line = tab.locator(".cm-line", has_text="last = ")
    box = line.bounding_box()
    tab.keyboard.type("se(a, ")
    expect(tab.locator(".signature mark")).to_have_text("token")
    assert line.bounding_box() == box
    assert box["y"] + box["height"] <= tab.locator(".signature").bounding_box()["y"]
    line.click(position={"x": 115, "y": 5})
    expect(tab.locator(".signature")).to_have_count(0)


def test_search_from_the_run_button_finds_folded_code_and_a_replacement_is_an_edit(tab, run):
    tab.locator("#run").press("Control+f")
    tab.keyboard.type("max_attempts\n")
    expect(tab.locator(".cm-line", has_text="max_attempts: int")).to_be_in_viewport()
    assert run() == STARTER
    tab.get_by_role("textbox", name="Replace").press_sequentially("tries")
    assert run() == STARTER

    press(tab, "Enter")
    expect(tab.locator("#code-state")).to_have_text("Not saved yet")
    tab.get_by_role("button", name="replace all").click()
    assert run() == STARTER.replace("max_attempts", "tries")
    press(tab, "Control+z")
    assert run() == STARTER.replace("max_attempts", "tries", 1)
    check_access(tab, ALL_LOOKS)
