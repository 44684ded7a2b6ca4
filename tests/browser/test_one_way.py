"""A learner who presses only the main button gets from the front page to the course's last screen."""

import re
from urllib.parse import parse_qsl, urlsplit

import pytest

from exercises.grader.judging.catalogue import find
from tests.browser.conftest import served
from tests.exercises import grown_queue_stages, own_queue_stages
from tests.patience import until
from tests.webui.exercise_tab import Page, right
from tests.webui.own_queue_tab import KEYED, with_pay

pytestmark = pytest.mark.slow

# After a pass, #next-step leads where the scene's last button would. It saves minutes of watching.
MAIN_BUTTON = ":is(.onward, .finish .primary, #go-on, #next-step):visible"
SCENES_BUTTON = "#press.nudge"
WAY = """
    start_here life_of_a_job your_own_queue:1 leases_and_expiry your_own_queue:2
    zombies_and_fencing your_own_queue:3 your_own_queue:pay backoff_and_jitter your_own_queue:4
    dead_letters your_own_queue:5 your_own_queue:6 your_own_queue:7
    exactly_one_worker your_own_queue:8 your_own_queue:end
    heartbeats your_queue_grows:1
    priorities_and_fairness your_queue_grows:2 your_queue_grows:3 your_queue_grows:4
    durability_and_idempotency your_queue_grows:5 your_queue_grows:6 your_queue_grows:day
    is_your_job_safe charge_and_receipt:1 charge_and_receipt:2 charge_and_receipt:3
    resumable_import:1 resumable_import:2 resumable_import:3 resumable_import:4
    newest_wins:1 newest_wins:2 newest_wins:3 submitting_safely
    skip_locked capacity_and_overload running_it your_queue_for_real
"""


def place_of(page):
    """Name the page as `WAY` does."""
    if lesson := re.search(r"/lessons/(\w+)", page.url):
        return lesson[1]
    query = dict(parse_qsl(urlsplit(page.url).query))
    return f"{query.get('exercise', 'your_own_queue')}:{query.get('task', '1')}"


def answer_for(name, task):
    """Return what the learner pastes at this task; None if there is nothing to write."""
    if task in {"end", "day"}:
        return None
    if name == "your_own_queue":
        if task == "pay":
            return with_pay(KEYED, own_queue_stages.after_task(3))
        queue = own_queue_stages.after_task(int(task))
        return with_pay(KEYED, queue) if int(task) > 3 else queue
    if name == "your_queue_grows":
        return grown_queue_stages.after_task(int(task))
    return find(name).text("solution.py") if task == "1" else None


def paste(page, source):
    page.locator("#editor .cm-content").click()
    page.keyboard.press("ControlOrMeta+a")
    page.keyboard.insert_text(f"{source}\nMINE = True\n")  # an exact copy of a solution is refused
    page.click("#run")


def press_on(page, button=MAIN_BUTTON):
    """Press the scene's buttons until there is one that leads on, and then that one."""

    def can_go_on():
        page.evaluate("button => document.querySelector(button)?.click()", SCENES_BUTTON)
        return page.locator(button).count()

    until(can_go_on)
    with page.expect_navigation():
        page.locator(button).first.click()


@pytest.mark.weekly
def test_the_main_button_leads_to_the_end_and_submit_is_written_once(new_context, tmp_path, monkeypatch):
    monkeypatch.setenv("JOBKIT_LESSONS", "/lab/tree/")  # as under `make lab`
    page = new_context(viewport={"width": 1366, "height": 768}).new_page()
    with served({"WORK_FOLDER": str(tmp_path)}) as board:
        page.goto(f"{board}/")
        for place in WAY.split():
            press_on(
                page, ".second-choice" if place == "start_here" else MAIN_BUTTON
            )  # this test has no Jupyter to open
            assert place_of(page) == place.replace(":end", ":pay")
            name, _, task = place.partition(":")
            if not task:
                page.check("#whole")
            elif source := answer_for(name, task):
                page.wait_for_selector("#editor .cm-line >> nth=5")
                if place == "your_queue_grows:1":
                    copy = tmp_path / "answers/your_queue_grows.py"
                    until(copy.exists)
                    assert KEYED in copy.read_text(encoding="utf-8")
                paste(page, source)
        press_on(page)
        assert page.locator("#built li").count() == 5
        page.close()


def test_run_is_the_filled_button_until_there_is_a_way_on(new_context, tmp_path):
    page = new_context(color_scheme="light").new_page()

    def filled():
        is_dark = "button => parseInt(getComputedStyle(button).backgroundColor.slice(4)) < 100"
        buttons = page.locator(":is(#run, #buttons .action):visible").all()
        return [button.get_attribute("id") for button in buttons if button.evaluate(is_dark)]

    with served({"WORK_FOLDER": str(tmp_path)}) as board:
        page.goto(f"{board}/build?exercise=dead_letters_and_redrive")
        page.wait_for_selector("#banner[data-kind=to-do]")
        assert filled() == ["run"]
        paste(page, find("dead_letters_and_redrive").text("solution.py"))
        page.wait_for_selector("#next-step")
        until(lambda: filled() == ["next-step"])
        page.type("#editor .cm-content", "# An edit")
        until(lambda: filled() == ["run"])


@pytest.mark.weekly
def test_an_open_page_of_part_two_offers_a_new_copy_once_part_one_has_changed(new_context, tmp_path):
    part_one = Page(tmp_path, "your_own_queue")
    page = new_context().new_page()
    with served({"WORK_FOLDER": str(tmp_path)}) as board:
        page.goto(f"{board}/build?exercise=your_queue_grows")
        page.wait_for_selector("body.editing #part-one-first")
        assert page.is_visible("#no-file-yet")
        for comment in "# finished", "# changed":
            part_one.run(right("your_own_queue") + comment)
            page.get_by_role("button", name="Copy my queue").click()
            until(lambda comment=comment: comment in end_of_the_editor(page))
            page.wait_for_selector("#no-file-yet", state="hidden")
        page.close()


def end_of_the_editor(page):
    page.press(".cm-content", "ControlOrMeta+End")
    return page.inner_text(".cm-content")
