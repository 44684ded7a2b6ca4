"""The exercises' pages on a site of files, with Python in the browser."""

import json
import re
from pathlib import Path

import pytest
from click.testing import CliRunner
from playwright.sync_api import expect

from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.misconceptions import apply_replacements
from tests.browser.built_site import (  # noqa: F401
    NEEDS_NPM,
    STARTED,
    finish_lesson,
    folder,
    is_checked,
    own_exercise,
    top,
    type_in,
    visitor,
)
from tests.browser.conftest import ALL_LOOKS, check_access
from tests.exercises import grown_queue_stages
from tests.exercises.own_queue_stages import SOLUTION, STARTER, after_task, with_a_deque
from tests.patience import until
from tests.stored.samples import KEPT
from webui.cli import main
from webui.site.pages import Site

pytestmark = [pytest.mark.slow, NEEDS_NPM]

FINISHED = after_task(8) + "\nMINE = True\n"
KEYED_PAY = "\n\ndef pay(bank, lease):\n    bank.pay(lease, key=lease.job_id)\n"
PART_ONE = find("your_own_queue")
PART_TWO = find("your_queue_grows")
NO_JSPI = "delete WebAssembly.Suspending; delete WebAssembly.promising;"


@pytest.fixture
def tab(visitor):  # noqa: F811
    visitor.set_viewport_size({"width": 1366, "height": 768})
    return visitor


@pytest.fixture
def crashing_tab(new_context):
    """Like `tab`, but its scripts can throw."""
    context = new_context(viewport={"width": 1366, "height": 768})
    context.set_default_timeout(STARTED["timeout"])
    return context.new_page()


@pytest.fixture
def build(top):  # noqa: F811
    return f"{top}/build.html"


def shows(page, selector, text):
    expect(page.locator(selector)).to_contain_text(text, **STARTED)


def run(page, source):
    type_in(page, source)
    page.click("#run")
    is_checked(page, source)


def downloaded(page, button="#download", exercise=PART_ONE):
    with page.expect_download() as download:
        page.click(button)
    assert download.value.suggested_filename == f"{exercise.id}.py"
    return download.value.path().read_text(encoding="utf-8")


def load(page, content, name="mine.py"):
    with page.expect_file_chooser() as chooser:
        page.click("#choose-file")
    chooser.value.set_files({"name": name, "mimeType": "text/plain", "buffer": content})


def play_until(page, selector):
    """Press each button that the picture offers, until something appears."""
    while True:
        page.locator(f"#press.nudge, {selector}").first.wait_for()
        if page.locator(selector).count():
            return
        page.evaluate("document.querySelector('#press.nudge')?.click()")
        page.wait_for_function("!document.querySelector('[aria-busy]')")


def go_on(page, selector="#next-step"):
    """Press the main button. If that opens a lesson, finish it."""
    button = page.locator(selector)
    if "/lessons/" not in button.get_attribute("href"):
        button.click()
        return
    with page.expect_popup() as opened:
        button.click()
    opened.value.wait_for_load_state()
    finish_lesson(opened.value)


def before_python(page, script):
    """Run a script in each worker, before the site's own."""

    def prepend(route):
        route.fulfill(body=f"{script}\n{route.fetch().text()}", content_type="text/javascript")

    page.context.route("**/js/site/kit.js", prepend)


@pytest.mark.weekly
def test_the_bar_ticks_a_finished_lesson_before_and_after_python_has_loaded(tab, build):
    held = []
    tab.context.route("**/own_queue.zip", lambda route: held.append(route))  # noqa: PLW0108
    tab.goto(build)
    with tab.expect_popup() as opened:
        tab.locator("#steps").get_by_role("link", name="Jobs").click()
    opened.value.wait_for_load_state()
    finish_lesson(opened.value)
    tab.reload()
    expect(tab.locator("#steps .ok")).to_have_text(["✓ Jobs"])

    tab.context.unroute_all()
    tab.reload()
    shows(tab, "#verdict", "0 of 7 checks pass")
    expect(tab.locator("#steps .ok")).to_have_text(["✓ Jobs"])


def test_a_student_fails_a_task_passes_it_and_keeps_the_answer(tab, build):
    tab.goto(build)
    shows(tab, "#verdict", "0 of 7 checks pass")

    wrong = apply_replacements(after_task(1), [("job.attempts += 1", "job.attempts += 2")], "the answer")
    run(tab, wrong)
    native = runner.run(PART_ONE, wrong.encode(), Path("/answer.py"))
    assert native.open_task == 1
    first_failure = next(check.name for check in native.checks if check.verdict == "fail")
    tab.locator(f".report[id^=report-{first_failure}]").wait_for(state="attached")
    shows(tab, "#fields", "attempts = 2")
    tab.click("#call-0")
    shows(tab, "#fields", "attempts = 0")

    run(tab, after_task(1))
    shows(tab, "#verdict", "Task 1 passes")
    tab.locator("#next-step").wait_for()
    tab.reload()
    shows(tab, "#step-1", "✓")
    assert downloaded(tab) == after_task(1)

    course = tab.context.new_page()
    for source, verdict, notes in (wrong, "Task 1 now fails", 1), (after_task(1), "Next task", 0):
        run(tab, source)
        shows(tab, "#verdict", verdict)
        course.goto(build.replace("build.html", "course.html"))
        shows(course, "a.item.done", "Task 1")
        expect(course.locator(".passed-earlier")).to_have_count(notes)


@pytest.mark.long
def test_a_student_with_only_the_link_gets_to_paid_once_and_the_file_gets_its_points(tab, top, tmp_path):  # noqa: F811
    tab.goto(f"{top}/index.html")
    tab.get_by_role("link", name="Course", exact=True).click()
    tab.locator("a.item[href*='lessons/life_of_a_job']").click()
    tab.check("#whole")
    tab.get_by_role("link", name="open task 1").click()
    shows(tab, "#task-title", "Task 1")
    shows(tab, "#verdict", "0 of 7 checks pass")
    check_access(tab, ALL_LOOKS)
    tab.set_viewport_size({"width": 1366, "height": 768})

    run(tab, after_task(1))
    go_on(tab)
    for task in range(2, 9):
        shows(tab, "#task-title", f"Task {task}")
        if task == 8:
            play_until(tab, "#caption.dead")
            shows(tab, "#race", "is interrupted")
        run(tab, FINISHED if task == 8 else after_task(task))
        shows(tab, "#verdict.ok", "✓")
        tab.click(f"#step-{task + 1}" if task < 8 else "#next-step")

    play_until(tab, "#caption.dead")
    tab.click("#add-pay")
    shows(tab, "#editor", "def pay")
    run(tab, FINISHED + KEYED_PAY)
    play_until(tab, ".won")
    shows(tab, ".won", "each invoice is paid once")
    expect(tab.locator("#still-open")).to_have_count(0)
    file = downloaded(tab, "#hand-in")
    expect(tab.locator("#go-on")).to_have_js_property("href", f"{top}/lessons/heartbeats.html")
    tab.get_by_role("link", name="Try to break it in free play").click()
    tab.get_by_role("button", name="Freeze").first.click()
    expect(tab.get_by_role("button", name="Wake")).to_be_visible()

    handed_in = tmp_path / "class" / "ada" / "your_own_queue.py"
    handed_in.parent.mkdir(parents=True)
    handed_in.write_text(file, encoding="utf-8")
    graded = CliRunner().invoke(
        main, ["grade", str(tmp_path / "class"), "--out", str(tmp_path / "out"), "--no-isolation"]
    )
    assert graded.exit_code == 0, graded.output
    assert re.search(rf"ada,.*\b{PART_ONE.points}\b", (tmp_path / "out" / "grades.csv").read_text("utf-8-sig"))
    tab.goto(f"{top}/exercises/your_own_queue.html")
    shows(tab, "#score", f"{PART_ONE.points} of {PART_ONE.points} points")
    tab.goto(f"{top}/course.html")
    expect(tab.locator("a.item.done[href*='build.html']")).to_have_count(9)


@pytest.mark.long
@pytest.mark.timeout(1800)  # eight checks and scenes, which a busy machine stretches to 14 minutes
@pytest.mark.parametrize("has_jspi", [True, False])
def test_the_main_buttons_lead_through_part_two_and_the_kit_agrees(tab, build, tmp_path, has_jspi):
    before_python(tab, "" if has_jspi else NO_JSPI)
    workers = []
    tab.on("worker", lambda worker: workers.append(worker))  # noqa: PLW0108
    tab.goto(f"{build}?task=pay")
    run(tab, FINISHED + KEYED_PAY)
    play_until(tab, ".won")
    go_on(tab, "#go-on")
    shows(tab, "#task-title", "Task 1: heartbeats")
    shows(tab, "#verdict", "checks pass")
    assert downloaded(tab, exercise=PART_TWO).endswith(KEYED_PAY)

    for task in range(1, 7):
        shows(tab, "#task-title", f"Task {task}")
        run(tab, grown_queue_stages.after_task(task))
        shows(tab, "#verdict", f"Task {task} passes" if has_jspi or task in {2, 4} else "is undecided")
        play_until(tab, "#go-on")
        tab.locator("#next-step").wait_for()
        go_on(tab, "#go-on")
    play_until(tab, ".won")
    undecided = [] if has_jspi else ["1", "3", "5", "6"]
    expect(tab.locator("#still-open a")).to_have_text(undecided)
    assert len(workers) == 2  # one for each part
    check_access(tab, ALL_LOOKS)

    file = downloaded(tab, "#hand-in", PART_TWO)
    assert runner.run(PART_TWO, file.encode(), tmp_path / "answer.py").passed
    tab.goto(build.replace("build.html", "course.html"))
    done = tab.locator("a.item.done[data-key*=your_queue_grows]")
    done.first.wait_for(state="attached")  # its part of the course is folded
    done_steps = [
        link.get_attribute("data-key").removeprefix("exercises/your_queue_grows#task-") for link in done.all()
    ]
    assert done_steps == (["1", "2", "3", "4", "5", "6", "day"] if has_jspi else ["2", "4", "day"])


@pytest.mark.weekly
def test_part_two_can_be_loaded_into_a_browser_that_lacks_part_one(tab, top):  # noqa: F811
    tab.goto(f"{top}/build/your_queue_grows.html")
    tab.locator("#part-one-first").wait_for()
    load(tab, grown_queue_stages.after_task(1).encode())
    shows(tab, "#verdict", "Task 1 passes")


@pytest.mark.long
def test_part_two_can_begin_as_the_kits_queue(tab, top):  # noqa: F811
    tab.goto(f"{top}/build/your_queue_grows.html")
    tab.get_by_role("button", name="Skip part one").click()
    tab.get_by_role("button", name="Start part two").click()
    shows(tab, "#verdict", "Task 1: to do")
    tab.reload()
    shows(tab, "#caption", "Leases now last")
    tab.goto(f"{top}/course.html")
    shows(tab, ".continue", "Heartbeats")
    expect(tab.locator("a.item.done")).to_have_count(0)


@pytest.mark.long
def test_part_two_replays_a_power_cut(tab, top):  # noqa: F811
    tab.goto(f"{top}/build/your_queue_grows.html")
    tab.locator("#part-one-first").wait_for()
    wrong = PART_TWO.find_mistake("success_not_written").applied_to(PART_TWO.text("solution.py"))
    load(tab, wrong.encode())
    shows(tab, "#verdict", "Task 1 passes")
    tab.click("#step-6")
    run(tab, f"{wrong}\nMINE = True\n")
    shows(tab, "#failure", "but the store has RUNNING")
    tab.click("#call-3")
    shows(tab, "#ran", "__init__")
    shows(tab, "#store", 'store["J1"] = <RUNNING job>')
    check_access(tab, ALL_LOOKS)


@pytest.mark.long
@pytest.mark.parametrize(
    "name",
    sorted({*Site(has_lite=True).exercises_with_editor, "ex51"} - {"your_own_queue", "your_queue_grows"}),
)
def test_an_exercises_page_reports_a_mistake_as_the_kit_does_and_draws_a_pass(tab, top, name):  # noqa: F811
    exercise = find(name)
    solution = exercise.text("solution.py")
    tab.goto(f"{top}/exercises.html")
    tab.click(f"a.item[data-key$={name}]")
    if exercise.task_by_task:
        tab.click(f"#step-{exercise.tasks[-1].number}")
    wrong = exercise.misconceptions[-1].applied_to(solution) + "\nMINE = True\n"
    run(tab, wrong)
    native = runner.run(exercise, wrong.encode(), Path("/answer.py"))
    tab.locator(f".report[id^=report-{native.reported_check.name}]").wait_for()

    run(tab, solution + "\nMINE = True\n")
    shows(tab, "#verdict", "All tasks pass")
    if exercise.tasks[-1].shows:
        tab.locator("#figure").wait_for()
    next_step = tab.locator("#next-step").evaluate("link => link.href")
    assert tab.request.get(next_step).ok
    tab.goto(f"{top}/exercises.html")
    expect(tab.locator("a.item.done")).to_have_attribute("data-key", f"exercises/{name}")


@pytest.mark.long
def test_two_exercises_that_are_checked_at_once_both_keep_their_results(tab, top):  # noqa: F811
    tabs = {"tenants_and_cost": tab, "idempotent_submit_and_receiver": tab.context.new_page()}
    for name, page in tabs.items():
        page.goto(f"{top}/build/{name}.html")
        type_in(page, find(name).text("solution.py") + "\nMINE = True\n")
        shows(page, "#verdict", "checks pass")
    for page in tabs.values():
        page.click("#run")
    tab.wait_for_function("""() => {
      const file = JSON.parse(localStorage["own queue /a/b/"] ?? null)?.files["answers/progress.json"];
      const states = file ? Object.values(JSON.parse(file.content).exercises) : [];
      return states.filter(({ passed }) => passed).length === 2;
    }""")
    for name, page in tabs.items():
        page.reload()
        shows(page, "#code-state", "Saved")
        assert "MINE" in downloaded(page, exercise=find(name))


@pytest.mark.long
def test_before_python_has_loaded_the_page_has_the_task_the_text_and_the_ticks(tab, build):
    tab.goto(build)
    run(tab, after_task(2))
    shows(tab, "#step-2", "✓")
    tab.locator("#next-step").wait_for()

    held = []
    tab.context.route("**/own_queue.zip", lambda route: held.append(route))  # noqa: PLW0108
    tab.goto(build)
    shows(tab, "#task-title", "Task 3")
    expect(tab.locator("#heading a.earlier")).to_have_count(2)
    expect(tab.get_by_role("progressbar")).to_be_visible()
    assert downloaded(tab) == after_task(2)
    tab.click("#step-4")
    shows(tab, "#task-title", "Task 4")
    tab.go_back()
    shows(tab, "#task-title", "Task 3")
    type_in(tab, after_task(3))
    tab.click("#run")

    until(lambda: tab.title() and held)
    held.pop().abort()
    shows(tab, "#loading", "Python didn't start")
    shows(tab, "#code-problem", "Not saved")
    tab.context.unroute("**/own_queue.zip")
    tab.click("#run")
    shows(tab, "#verdict", "Task 3 passes")


@pytest.mark.long
def test_a_stored_answer_that_python_cannot_read_can_be_downloaded_and_replaced(tab, top, build):  # noqa: F811
    content = after_task(1).encode("utf-16")
    files = {f"answers/{PART_ONE.id}.py": {"content": content.decode("latin-1"), "seconds": 1}}
    tab.goto(f"{top}/index.html")
    tab.evaluate(
        "record => localStorage.setItem(`own queue ${new URL('.', location).pathname}`, record)",
        json.dumps({"version": 2, "files": files, "pages": {}}),
    )
    tab.goto(build)
    shows(tab, "#code-problem", "Save it as UTF-8")
    with tab.expect_download() as download:
        tab.click("#download-undecodable")
    assert download.value.path().read_bytes() == content

    with tab.expect_file_chooser() as chooser:
        tab.click("#load-decodable")
    chooser.value.set_files({"name": "mine.py", "mimeType": "text/plain", "buffer": after_task(1).encode()})
    shows(tab, "#step-1", "✓")
    assert downloaded(tab) == after_task(1)
    expect(tab.locator("#undecodable")).to_be_hidden()


@pytest.mark.long
def test_a_releases_record_continues_in_two_tabs(tab, top, build):  # noqa: F811
    released = (KEPT / "2553f9fd" / "site_answers.json").read_text(encoding="utf-8")
    tab.goto(f"{top}/course.html")
    tab.evaluate("text => localStorage.setItem('own queue /a/b/', text)", released)
    other = tab.context.new_page()
    for page in tab, other:
        page.goto(build, wait_until="commit")
    for page in tab, other:
        page.bring_to_front()
        shows(page, "#verdict", "Task 2 passes")
        assert downloaded(page) == json.loads(released)["pages"]["ex18"]["opened"]["text"]

    files = tab.evaluate("JSON.parse(localStorage['own queue /a/b/']).files")
    for old, file in json.loads(released)["files"].items():
        if old.endswith(".py"):
            assert files[old.replace("ex18_", "")] == file
    assert [name for name in files if "ex18" in name] == []
    run(other, after_task(3))
    other.click("#step-3")
    shows(other, "#verdict", "Task 3 passes")


def test_the_answer_and_its_versions_survive_a_reload_a_second_tab_and_a_loaded_file(tab, build):
    tab.goto(build)
    run(tab, after_task(1))
    shows(tab, "#verdict", "Task 1 passes")
    second = tab.context.new_page()
    second.goto(build)
    run(second, after_task(2))
    is_checked(tab, after_task(2))
    second.close()
    unsaved = after_task(2) + "# Zoë's idea\n"
    type_in(tab, unsaved)
    tab.reload()
    assert downloaded(tab) == unsaved

    load(tab, b'{"cells": []}', "your_own_queue.ipynb")
    shows(tab, "#code-problem", "Choose a .py file")
    load(tab, after_task(3).encode("utf-16"))
    shows(tab, "#code-problem", "Save it as UTF-8")
    tab.evaluate("dispatchEvent(new Event('storage'))")  # makes the page reread the file
    assert downloaded(tab) == unsaved
    shows(tab, "#code-problem", "Save it as UTF-8")
    load(tab, after_task(3).replace("\n", "\r\n").encode("utf-8-sig"))
    shows(tab, "#step-3", "✓")
    assert downloaded(tab) == after_task(3)
    for version, text in ("Backup 1", unsaved), ("Backup 2", after_task(2)), ("passed task 1", after_task(1)):
        tab.click("#go-back")
        tab.get_by_role("button", name=version).click()
        is_checked(tab, text)
        assert downloaded(tab) == text


@pytest.mark.long
@pytest.mark.parametrize(
    "storage",
    [
        "Storage.prototype.setItem = () => { throw new DOMException('full', 'QuotaExceededError'); }",
        "Object.defineProperty(window, 'localStorage', { get() { throw new DOMException('no'); } })",
    ],
    ids=["full", "forbidden"],
)
def test_without_storage_the_page_works_says_so_and_offers_the_download(tab, build, storage):
    tab.context.add_init_script(storage)
    tab.goto(build)
    run(tab, after_task(1))
    shows(tab, "#verdict", "Task 1 passes")
    shows(tab, "#code-problem", "can't keep your code")
    assert downloaded(tab) == after_task(1)


FILL_STORAGE = """() => {
  for (let size = 2 ** 23, count = 0; size >= 1; ) {
    try { localStorage.setItem(`filler ${count++}`, "x".repeat(size)); } catch { size /= 2; }
  }
}"""


@pytest.mark.long
def test_storage_that_is_cleared_or_fills_up_under_the_open_page_loses_no_code(tab, build):
    tab.on("dialog", lambda dialog: dialog.accept())  # the page warns before it's left
    tab.goto(build)
    run(tab, after_task(1))
    tab.locator("#next-step").wait_for()
    unsaved = after_task(1) + "# not run yet\n"
    type_in(tab, unsaved)
    tab.evaluate("localStorage.clear()")
    tab.wait_for_function("localStorage.length")
    tab.reload()
    assert downloaded(tab) == unsaved
    is_checked(tab, after_task(1))

    type_in(tab, after_task(2))
    tab.evaluate(FILL_STORAGE)
    tab.click("#run")
    shows(tab, "#code-state", "Not stored")
    tab.reload()
    assert downloaded(tab) == after_task(2)

    run(tab, after_task(3))
    shows(tab, "#code-state", "Not stored")
    tab.evaluate(
        "Object.keys(localStorage).forEach((key) => /^filler/.test(key) && localStorage.removeItem(key))"
    )
    shows(tab, "#code-state", "Saved")
    tab.reload()
    assert downloaded(tab) == after_task(3)
    expect(tab.locator("#conflict")).to_be_attached()
    expect(tab.locator("#conflict")).to_be_hidden()


@pytest.mark.long
def test_the_record_of_a_newer_site_is_named_and_stays_as_it_is(tab, build):
    tab.goto(build.replace("build.html", "course.html"))
    tab.evaluate("""localStorage.setItem("own queue /a/b/", '{"version": 3}')""")
    tab.goto(build)
    shows(tab, "#code-problem", "a newer version of this site")
    run(tab, after_task(1))
    assert tab.evaluate("localStorage['own queue /a/b/']") == '{"version": 3}'


@pytest.mark.long
def test_an_endless_call_is_stopped_and_the_page_lives_on(tab, build):
    stub = 'raise NotImplementedError("your_own_queue, task 1: submit")'
    line = STARTER.partition(stub)[0].count("\n") + 1
    tab.goto(build)
    run(tab, apply_replacements(STARTER, [(stub, "while True: pass")], "the starter"))
    shows(tab, "#caption", f"Line {line}")
    shows(tab, "#checks", f"Line {line}")

    run(tab, apply_replacements(STARTER, [(stub, "sum(__import__('itertools').count())")], "the starter"))
    shows(tab, "#caption", "Your code didn't return, so Python had to restart")
    run(tab, after_task(1))
    shows(tab, "#verdict", "Task 1 passes")


CRASH = "import pyodide_js; pyodide_js._api.fatal_error(__import__('js').Error.new('a crash'))"
CRASHES_IN_A_RACE = FINISHED.replace(
    "if lease_millis <= 0:",
    f"if threading.current_thread().name != 'MainThread': {CRASH}\n        if lease_millis <= 0:",
)


@pytest.mark.long
@pytest.mark.parametrize(
    ("script", "source", "why"),
    [
        (NO_JSPI, FINISHED, "lacks JSPI"),
        (NO_JSPI, after_task(7), "lacks JSPI"),
        ("", CRASHES_IN_A_RACE, "Python crashed"),
    ],
    ids=["a right lock without JSPI", "no lock without JSPI", "a crash"],
)
def test_without_races_task_8_is_inconclusive_and_the_last_screen_is_reached(
    crashing_tab, build, script, source, why
):
    tab = crashing_tab
    before_python(tab, script)
    tab.goto(f"{build}?task=8")
    run(tab, source + KEYED_PAY)
    shows(tab, "#verdict", "Task 8 is undecided")
    shows(tab, "#checks", why)
    tab.click("#go-on")
    play_until(tab, ".won")
    shows(tab, "#still-open", "Task 8 is undecided")
    expect(tab.locator("#step-8")).not_to_contain_text("✓")


@pytest.mark.long
def test_code_that_crashes_python_at_once_is_inconclusive_until_it_is_changed(crashing_tab, build):
    tab = crashing_tab
    tab.goto(build)
    type_in(tab, f"{CRASH}\n{STARTER}")
    tab.click("#run")
    shows(tab, "#caption", "the check is inconclusive")
    run(tab, after_task(1))
    shows(tab, "#verdict", "Task 1 passes")


# -- the browser's verdicts against the native ones ---------------------------------------------------------

OWN_LOCKS = {
    "Condition": "threading.Condition()",
    "Semaphore": "Reentrant(threading.get_ident, threading.BoundedSemaphore)",
    "spins": "Reentrant(threading.get_ident, Spinning)",
    "by ident": "Reentrant(threading.get_ident)",
    "by thread": "Reentrant(threading.current_thread)",
    "by local": "CountsLocally()",
}
LOCK_CLASSES = """
import time

class Spinning:
    def __init__(self):
        self.lock = threading.Lock()
    def acquire(self):
        while not self.lock.acquire(blocking=False):
            time.sleep(0.5)
    def release(self):
        self.lock.release()

class Reentrant:
    def __init__(self, who, kind=threading.Lock):
        self.lock, self.who, self.owner, self.depth = kind(), who, None, 0
    def __enter__(self):
        if self.owner != self.who():
            self.lock.acquire()
            self.owner = self.who()
        self.depth += 1
    def __exit__(self, *_):
        self.depth -= 1
        if not self.depth:
            self.owner = None
            self.lock.release()

class CountsLocally:
    def __init__(self):
        self.lock, self.mine = threading.Lock(), threading.local()
    def __enter__(self):
        self.mine.depth = getattr(self.mine, "depth", 0) + 1
        if self.mine.depth == 1:
            self.lock.acquire()
    def __exit__(self, *_):
        self.mine.depth -= 1
        if not self.mine.depth:
            self.lock.release()
"""


def wrong_locks():
    races = {check.name for check in PART_ONE.checks if check.task == 8}
    for mistake in PART_ONE.misconceptions:
        for number, form in enumerate(mistake.forms):
            if form.killed_by in races or "lock" in mistake.id.split("_"):
                yield pytest.param(form.applied_to(SOLUTION), False, id=f"{mistake.id}-{number}")
    source = (
        apply_replacements(SOLUTION, [("threading.RLock()", "Reentrant(lambda: 1)")], "the solution")
        + LOCK_CLASSES
    )
    yield pytest.param(source, False, id="one owner for all threads")


def right_locks():
    yield pytest.param(SOLUTION, True, id="the solution")
    yield pytest.param(with_a_deque(8), True, id="with a deque")
    for path in PART_ONE.list_alternative_solutions():
        yield pytest.param(path.read_text(encoding="utf-8"), True, id=path.stem)
    for name, lock in OWN_LOCKS.items():
        source = apply_replacements(SOLUTION, [("threading.RLock()", lock)], "the solution") + LOCK_CLASSES
        yield pytest.param(source, True, id=name)


START_PYTHON = """async (top) => {
  const { loadPyodide } = await import(`${top}/lite/static/pyodide/pyodide.mjs`);
  const { loadKit } = await import(new URL("kit.js", document.querySelector("[src$='visitor.js']").src));
  const bundles = ["python.zip", "own_queue.zip"];
  const python = await loadKit({ loadPython: loadPyodide, bundles, size: 1 }, () => {});
  window.grade = python.runPython(`
import json, os, sys
from pathlib import Path
sys.path.insert(0, os.getcwd())
from exercises.grader.judging import runner
from exercises.grader.process.browser_answer import PAGE
from webui.workbench.routes import load_own_queue_exercise
PAGE.can_race = True
def grade(source):
    exercise = load_own_queue_exercise()
    result = runner.run(exercise, source.encode(), Path("/answer.py"), is_learners=False, seed=1)
    verdicts = {check.name: check.verdict for check in result.checks}
    return json.dumps([verdicts, result.passed, result.diagnosis and result.diagnosis.misconception])
grade`);
}"""


@pytest.fixture(scope="module")
def grade_in_browser(browser, top):  # noqa: F811
    with browser.new_context() as context:
        page = context.new_page()
        page.goto(f"{top}/get.html")
        page.evaluate(START_PYTHON, top)
        yield lambda source: json.loads(page.evaluate("(source) => grade.callPromising(source)", source))


@pytest.mark.long
@pytest.mark.parametrize(("source", "is_right"), [*wrong_locks(), *right_locks()])
def test_each_check_gives_a_lock_the_verdict_that_it_gives_natively(grade_in_browser, source, is_right):
    native = runner.run(PART_ONE, source.encode(), Path("/answer.py"), is_learners=False, seed=1)
    verdicts, has_passed, mistake = grade_in_browser(source)
    assert has_passed is native.passed is is_right
    assert mistake == (native.diagnosis and native.diagnosis.misconception)
    # This gap needs two switches. Such schedules are sampled, and the sample depends on the Python's bytecode.
    if mistake != "flag_for_a_lock":
        assert verdicts == {check.name: check.verdict for check in native.checks}
