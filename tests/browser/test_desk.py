"""What stands beside the editor in a laptop's window, as the learner arrives, writes, runs and repairs."""

from threading import Event

import pytest
from playwright.sync_api import expect

from exercises.grader.judging.records import Verdict
from tests.browser.conftest import ALL_LOOKS, check_access
from tests.browser.page_steps import own_board
from tests.exercises.own_queue_stages import after_task
from tests.patience import PATIENCE, until
from tests.worker.boards import own_data
from webui.serving.running_boards import with_key
from webui.workbench import revisions

pytestmark = pytest.mark.slow

SLIP = after_task(2).replace("now >= job.lease_until", "now > job.lease_until")
REPLAY = ("#failure", "#replay-hint", "#script [aria-current]", "#replay-queue", "#fields")
RULES = ("#task-rules li:first-child", "#task-rules li:last-child")
LISTEN = """() => {
  window.heard = [];
  const region = document.getElementById("final-verdict");
  const hear = () => region.textContent && heard.push(region.textContent.trim());
  new MutationObserver(hear).observe(region, { childList: true, characterData: true, subtree: true });
}"""


@pytest.fixture
def tab(new_context, tmp_path, monkeypatch):
    """Open task 2, which the learner hasn't begun."""
    for name, folder in own_data(tmp_path).items():
        monkeypatch.setenv(name, folder)
    answer = tmp_path / "answers/your_own_queue.py"
    answer.parent.mkdir()
    answer.write_text(after_task(1), encoding="utf-8")
    with own_board(tmp_path) as board, new_context(viewport={"width": 1366, "height": 650}).new_page() as page:
        page.goto(with_key(f"{board}build?task=2"))
        expect(page.locator("#verdict")).to_contain_text("Task 2: to do")
        page.locator(".cm-content").wait_for()
        yield page


def run(page, source):
    page.locator(".cm-content").press("Control+a")
    page.keyboard.insert_text(source)
    page.keyboard.press("Control+Enter")


def expect_in_view(page, *selectors):
    for selector in selectors:
        expect(page.locator(selector).first).to_be_in_viewport(ratio=0.99)


@pytest.mark.weekly
def test_the_picture_the_task_and_the_cause_each_show_when_they_are_needed(tab):
    expect_in_view(tab, "#scene", "#press", "#editor")
    line_height = tab.locator(".cm-line", has_text="def poll").bounding_box()["height"]
    assert tab.locator("#editor").bounding_box()["height"] >= 25 * line_height

    tab.click("#editor")
    expect_in_view(tab, "#task-rules li:last-child")
    expect(tab.locator("#scene")).to_be_hidden()

    tab.evaluate(LISTEN)
    run(tab, SLIP)
    expect_in_view(tab, "#banner.dead", *REPLAY, *RULES)
    expect(tab.locator(".cm-content")).to_be_focused()
    tab.keyboard.type("#")
    expect_in_view(tab, "#stale", *REPLAY, *RULES)
    tab.locator("#task-rules").evaluate("rules => rules.scrollTo(0, 60)")
    tab.keyboard.press("F2")
    expect_in_view(tab, "#short-cause", "#task-rules li:last-child")
    tab.keyboard.press("F2")
    expect(tab.locator("#task-rules")).to_have_js_property("scrollTop", 60)

    run(tab, after_task(2))
    expect_in_view(tab, "#banner.ok", "#scene")
    tab.get_by_role("button", name="Crash A").click()
    expect(tab.locator("#caption")).to_contain_text("Your queue took job J1 back")
    assert tab.evaluate("heard") == ["✕ Task 2 fails", "✓ Task 2 passes"]


@pytest.mark.weekly
def test_the_task_keeps_its_scroll_position_through_a_failure_and_its_scene(tab):
    tab.set_viewport_size({"width": 1366, "height": 450})
    tab.evaluate("delete Element.prototype.moveBefore")  # in Safari, an element that moves loses its position
    tab.click("#editor")
    rules = tab.locator("#task-rules")
    rules.evaluate("rules => rules.scrollTo(0, 30)")
    run(tab, SLIP)
    expect_in_view(tab, "#banner.dead")
    expect(tab.locator("#scene")).to_be_hidden()
    tab.get_by_role("button", name="Watch workers use this code").click()
    expect(tab.locator("#scene")).to_be_in_viewport()
    expect_in_view(tab, "#short-cause")
    tab.get_by_role("button", name="Show the checks").click()
    tab.get_by_role("button", name="Show the whole task").click()
    expect(rules).to_have_js_property("scrollTop", 30)
    tab.keyboard.press("F2")
    check_access(tab, ALL_LOOKS)


def test_the_arrow_keys_step_through_a_replay_and_the_editor_marks_each_calls_lines(tab):
    run(tab, SLIP)
    expect_in_view(tab, ".cm-line.ran:has-text('now > job.lease_until')")
    tab.locator("#script [aria-current]").focus()
    for _ in range(10):  # more than there are calls
        tab.keyboard.press("ArrowUp")
    expect(tab.locator("#stepper")).to_contain_text("After call 1 of")
    expect_in_view(tab, "#call-0", ".cm-line.ran:has-text('self.jobs[job.id] = job')")
    expect(tab.locator(".cm-line.ran", has_text="lease_until")).to_have_count(0)

    tab.keyboard.press("ArrowDown")
    expect(tab.locator("#call-1")).to_be_focused()
    expect(tab.locator("#fields")).to_contain_text("status = RUNNING")


@pytest.mark.weekly
def test_the_cursors_line_stays_in_view_when_the_editor_shrinks_for_the_rules(tab):
    run(tab, after_task(3))
    tab.locator("#banner.ok").wait_for()
    tab.goto(tab.url.replace("task=2", "task=pay"))
    run(tab, f"{after_task(3)}\n\ndef pay(bank, lease):\n    bank.pay(lease)")
    expect(tab.locator("body")).to_have_attribute("data-pane", "repair")
    line = tab.locator(".cm-line", has_text="bank.pay(lease)")
    expect(line).to_be_in_viewport(ratio=0.9)
    tab.locator("#watcher").wait_for(state="attached")
    place = line.bounding_box()
    line.click()
    assert line.bounding_box() == place


def test_the_proof_comes_with_the_replay_and_nothing_moves_when_the_checks_end(tab, monkeypatch):
    may_go_on = Event()
    grade = revisions.grade

    def pause_after_a_failure(attempt):
        for result in grade(attempt):
            yield result
            if result.verdict is Verdict.FAIL:
                may_go_on.wait(PATIENCE)

    def measure():
        selectors = (*REPLAY, *RULES, ".cm-content")
        return [tab.locator(selector).first.bounding_box() for selector in selectors]

    monkeypatch.setattr(revisions, "grade", pause_after_a_failure)
    run(tab, after_task(2).replace("job.last_error = error", "job.last_error == error"))
    expect(tab.locator("#verdict")).to_contain_text("Looking for the cause")
    expect_in_view(tab, *REPLAY, *RULES, "#proof")
    tab.locator(".cm-line.ran").first.wait_for()
    before = measure()
    may_go_on.set()
    expect(tab.locator("#verdict")).to_contain_text("Task 2 fails")
    assert measure() == before


@pytest.mark.weekly
def test_a_hint_and_an_example_stay_open_while_the_learner_uses_them(tab):
    tab.click("#run")
    expect(tab.locator("body")).to_have_attribute("data-pane", "checks")
    tab.get_by_text("Hint: where to start").click()
    tab.locator(".cm-content").press("Control+a")
    tab.keyboard.insert_text(SLIP)
    expect(tab.locator(".hint")).to_be_in_viewport()

    tab.click("#tab-example")
    tab.click("#run-example")
    expect_in_view(tab, "#banner.dead", "#example-output")
    expect(tab.locator("#checks")).to_be_attached()
    expect(tab.locator("#checks")).to_be_hidden()


@pytest.mark.weekly
def test_a_verdict_scrolls_no_narrow_page_while_the_learner_types(tab):
    tab.set_viewport_size({"width": 800, "height": 650})
    held = []
    tab.route("**/build/save", lambda route: held.append(route), times=1)  # noqa: PLW0108 - it reads the signature
    run(tab, SLIP)
    until(lambda: tab.title() and held)
    tab.keyboard.type("#")
    position = tab.evaluate("scrollY")
    held[0].continue_()
    tab.locator("#banner.dead").wait_for()
    tab.locator("#watcher").wait_for(state="attached")
    assert tab.evaluate("scrollY") == position


@pytest.mark.weekly
@pytest.mark.parametrize("width", [1366, 1920])
def test_the_keyboard_goes_through_the_result_the_task_and_the_editor(tab, width):
    tab.set_viewport_size({"width": width, "height": 650})
    tab.focus("#step-play")
    cards = []
    while "code" not in cards:
        tab.keyboard.press("Tab")
        cards.append(tab.evaluate("document.activeElement.closest('#result, #task, #divider, #code').id"))
    cards = list(dict.fromkeys(cards))
    assert cards == ["result", "task", "divider", "code"]
    corners = [tab.locator(f"#{card}").bounding_box() for card in cards]
    assert corners == sorted(corners, key=lambda corner: (corner["x"], corner["y"]))


@pytest.mark.weekly
def test_the_divider_resizes_the_columns_and_the_next_page_keeps_them(tab):
    width = tab.locator("#task").bounding_box()["width"]
    divider = tab.get_by_role("separator", name="Width of the task").bounding_box()
    tab.mouse.move(divider["x"] + 5, 300)
    tab.mouse.down()
    tab.mouse.move(divider["x"] + 105, 300)
    tab.mouse.up()
    tab.click("#step-3")
    expect(tab.locator("#tab-task")).to_have_text("Task 3")
    tab.locator(".cm-content").wait_for()
    assert tab.locator("#task").bounding_box()["width"] == pytest.approx(width + 100, abs=2)


def test_after_a_reload_the_replay_shows_its_selected_call(tab):
    run(tab, after_task(2).replace("ready[0]", "min(ready, key=lambda job: job.id)"))
    tab.locator("#script [aria-current]").wait_for()
    held = []
    tab.route("**/editor/board.js*", lambda route: held.append(route))  # noqa: PLW0108 - it takes no builtin
    tab.reload(wait_until="domcontentloaded")
    expect(tab.locator("#script [aria-current]")).to_be_in_viewport(ratio=0.9)

    tab.locator("#script [aria-current]").focus()
    held[0].continue_()  # an editor that opens after the verdict reorders the cards
    tab.locator("#result ~ #task").wait_for()
    expect(tab.locator("#script [aria-current]")).to_be_in_viewport(ratio=0.9)
    expect(tab.locator("#script [aria-current]")).to_be_focused()
    expect(tab.locator("#call-0")).not_to_be_in_viewport()
