"""The board of a site, without a browser. tests/browser/test_site_own_queue.py has one."""

import json
import sys
from contextlib import contextmanager
from dataclasses import fields, replace
from types import SimpleNamespace

import pytest

from exercises.course.progress.progress_file import Progress
from exercises.grader.judging import answer_session
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.records import CheckResult, How, TaskByTaskResult, Verdict
from exercises.grader.process import browser_answer, watchdog
from exercises.grader.process.browser_answer import PAGE, BrowserAnswer
from tests.exercises import grown_queue_stages
from tests.exercises.browser_grading import NEEDS_A_TIMER, timer_ticks
from tests.exercises.own_queue_stages import STARTER, after_task
from tests.stored.samples import KEPT
from webui.site import bridge
from webui.site.own_queue import Board
from webui.site.pages import Site

pytestmark = NEEDS_A_TIMER

TOP = "http://site.invalid/a/"
ANSWER = "answers/your_own_queue.py"
KEYED_PAY = "\n\ndef pay(bank, lease):\n    bank.pay(lease, key=lease.job_id)\n"


@pytest.fixture(autouse=True)
def as_in_a_browser(monkeypatch):
    monkeypatch.setattr(browser_answer, "IN_BROWSER", True)
    monkeypatch.setattr(answer_session, "IN_BROWSER", True)
    monkeypatch.setattr(watchdog, "_call_periodically", timer_ticks)
    # Real threads take the place of the stacks.
    stacks = SimpleNamespace(STAND_INS=[], wait_for_promise=lambda _promise: None)
    monkeypatch.setitem(sys.modules, "exercises.grader.races.stacks", stacks)
    for field in fields(PAGE):  # a board changes these
        monkeypatch.setattr(PAGE, field.name, getattr(PAGE, field.name))
    monkeypatch.setattr(watchdog.awake_seconds, "longest_gap", watchdog.awake_seconds.longest_gap)
    site = Site(
        has_lite=True,
        is_running=True,
        packed_exercises=("dead_letters_and_redrive", "tenants_and_cost", "your_own_queue", "your_queue_grows"),
    )
    monkeypatch.setattr(bridge, "load_site_options", lambda: site)
    bridge.application.cache_clear()
    yield
    BrowserAnswer.deactivate_current()
    bridge.application.cache_clear()


class Tab:
    """Plays the page and its worker. `at_a_pause` can send requests during a check."""

    def __init__(self, folder, source=None, *, has_jspi=False, trouble="", exercise="your_own_queue"):
        self.has_jspi = has_jspi
        self.at_a_pause = lambda: None
        self.course = {"path": "", "done": []}
        self.stored = {"files": {ANSWER: {"content": source, "seconds": 1}} if source else {}}
        self.requests = []
        self.replies = []
        self.signs = []
        self.board = Board(TOP, self, folder, trouble, exercise)
        self.has_refused_reply = False
        self.has_news = True

    def next_request(self):
        if not self.requests:
            return ""
        request = self.requests.pop(0) | {"course": self.course, "hasRefusedReply": self.has_refused_reply}
        self.has_refused_reply = False
        if self.has_news:
            request["files"] = self.stored["files"]
        self.has_news = False
        return json.dumps(request)

    def reply(self, text):
        reply = json.loads(text)
        self.stored |= reply.get("changed", {})
        self.replies.append(reply)

    def pause(self):
        self.at_a_pause()
        return bool(self.requests)

    def answer_runs(self):
        self.signs.append("runs")

    def answer_has_left(self):
        self.signs.append("left")

    def send_move(self, step, form="move=tick"):
        url = f"{TOP}build/moves.html?task={step}"
        self.requests.append({"url": url, "type": "application/x-www-form-urlencoded", "body": form})

    def move(self, step, form="move=tick"):
        self.send_move(step, form)
        self.board.work()
        return self.replies[-1]["body"]

    def settled(self, step):
        """Return the page once the check and the scene are there."""
        return [self.move(step) for _ in range(3)][-1]

    def edit(self, action, **fields):
        url = f"{TOP}build/{action}.html"
        self.requests.append({"url": url, "type": "application/json", "body": json.dumps(fields)})
        self.board.work()
        return self.replies[-1]["status"], json.loads(self.replies[-1]["body"])


@pytest.mark.slow
def test_a_saved_answer_is_checked_and_a_new_python_gets_its_versions_from_the_page(tmp_path, monkeypatch):
    monkeypatch.setattr("webui.workbench.editing.IN_BROWSER", True)
    tab = Tab(tmp_path / "first")
    assert tab.edit("open")[1]["text"] == STARTER
    tab.edit("save", text=after_task(1) + "# Zoë\n", replace="yes")
    assert "Checking…" in tab.move(1)
    assert "Task 1 passes" in tab.move(1)
    assert (tab.stored["step"], tab.stored["ticks"]) == ("2", ["1"])
    assert [earlier["name"] for earlier in tab.stored["opened"]["earlier"]] == ["task-1"]
    assert tab.stored["done"] == ["exercises/your_own_queue#task-1"]
    assert set(tab.stored["files"]) == {
        ANSWER,
        "answers/progress.json",
        "answers/.versions/your_own_queue/task-1.py",
    }
    assert (tab.signs[0], tab.signs[-1]) == ("runs", "left")

    later = Tab(tmp_path / "second")
    later.stored["files"] = {name: file | {"seconds": 7} for name, file in tab.stored["files"].items()}
    _, file = later.edit("open")
    assert file["text"].endswith("# Zoë\n")
    assert [(earlier["name"], earlier["seconds"]) for earlier in file["earlier"]] == [("task-1", 7)]
    assert "changed" not in later.replies[-1]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("kept", sorted(KEPT.glob("*/site_answers.json")), ids=lambda path: path.parent.name)
def test_a_record_that_a_release_stored_in_the_browser_opens_whole(tmp_path, kept):
    record = json.loads(kept.read_text(encoding="utf-8"))
    tab = Tab(tmp_path)
    tab.stored = dict(record)

    _, file = tab.edit("open")
    has_old_names = record["version"] == 1
    page = record["pages"]["ex18" if has_old_names else "your_own_queue"] if "pages" in record else record
    assert file["text"] == page["opened"]["text"]
    assert [earlier["name"] for earlier in file["earlier"]] == ["task-2", "task-1", "backup-1"]
    assert "Task 2 passes" in tab.settled(2)
    assert file["notice"] == ("Renamed ex18_your_own_queue.py to your_own_queue.py." if has_old_names else "")
    assert set(tab.stored["files"]) == {name.replace("ex18_", "") for name in record["files"]}
    assert tab.edit("save", text=after_task(3), base=file["version"])[1]["notice"] == ""


def test_a_save_is_refused_after_another_tab_has_saved(tmp_path):
    tab = Tab(tmp_path, "mine = 1\n")
    _, file = tab.edit("open")
    tab.stored["files"] = tab.stored["files"] | {ANSWER: {"content": "theirs = 1\n", "seconds": 2}}
    tab.has_news = True
    assert tab.edit("save", text="mine = 2\n", base=file["version"])[0] == 409
    assert tab.stored["files"][ANSWER]["content"] == "theirs = 1\n"


def test_a_visitor_who_reads_the_lessons_is_led_to_the_next_one(tmp_path):
    tab = Tab(tmp_path, after_task(1))
    assert "Next task" in tab.settled(1)
    tab.course["done"].append("lessons/life_of_a_job")
    assert (
        'href="/a/lessons/leases_and_expiry.html'
        in tab.move(1).partition('id="next-step"')[2].partition("Next lesson")[0]
    )


@pytest.mark.slow
def test_the_page_shows_a_pass_and_plays_on_while_later_checks_run(tmp_path):
    tab = Tab(tmp_path, after_task(3), has_jspi=True)
    pauses = iter(range(10**9))

    def now_and_then():
        if next(pauses) % 40 == 0:
            tab.send_move(1)
            tab.send_move("play", "move=tick&scene=mine")

    tab.at_a_pause = now_and_then
    tab.move(1)
    pages = [reply["body"] for reply in tab.replies]
    assert any("Task 1 passes" in page and "Checking the later tasks" in page for page in pages)
    assert "J1" in pages[-1]
    assert "Task 3 passes" in tab.move(3)


@pytest.mark.slow
def test_without_jspi_task_8_stays_open_and_the_last_screen_says_so(tmp_path):
    tab = Tab(tmp_path, after_task(7) + KEYED_PAY)
    page = tab.settled(8)
    assert "Task 8 is undecided" in page
    assert "lacks JSPI" in page
    assert "Continue to “Pay once”</a>" in page

    scene = tab.settled("pay").partition('name="scene" value="')[2].partition('"')[0]
    page = tab.move("pay", f"scene={scene}&position=99999")
    assert "each invoice is paid once" in page
    assert "test your code for race conditions" in page
    assert tab.stored["ticks"] == [*"1234567", "pay"]
    assert "exercises/your_own_queue" not in tab.stored["done"]


@pytest.mark.slow
def test_without_jspi_part_two_begins_as_a_copy_and_an_undecided_task_leads_on_without_a_tick(tmp_path):
    tab = Tab(tmp_path / "two", exercise="your_queue_grows")
    assert "Part one must pass" in tab.settled(1)
    assert tab.stored["files"] == {}

    part_one = Tab(tmp_path / "one", after_task(6))
    part_one.settled(6)
    part_one.edit("save", text=after_task(7) + KEYED_PAY, replace="yes")
    part_one.settled(7)
    tab.stored["files"] = part_one.stored["files"]
    tab.has_news = True
    tab.edit("open")
    assert tab.stored["files"]["answers/your_queue_grows.py"]["content"].endswith(KEYED_PAY)

    tab.edit("save", text=grown_queue_stages.after_task(2), replace="yes")
    page = tab.settled(1)
    assert "Task 1 is undecided" in page
    assert 'href="/a/build/your_queue_grows.html?task=2">Next task' in page
    assert "✓ <span>Task</span> 2" in page
    assert [
        claim for claim in ("Task 1 passes", "✓ <span>Task</span> 1", "watch your code") if claim in page
    ] == []
    assert (tab.stored["step"], tab.stored["done"]) == ("3", ["exercises/your_queue_grows#task-2"])
    assert tab.stored["undecided"] == ["exercises/your_queue_grows#task-1"]
    assert tab.stored["opened"]["earlier"][-1]["title"] == "First version that finished task 1"
    assert "watch your code" in tab.settled(2)


@pytest.mark.slow
def test_part_two_checks_a_part_one_whose_tab_was_closed_before_its_check(tmp_path):
    tab = Tab(tmp_path, after_task(7) + KEYED_PAY, exercise="your_queue_grows")
    _status, opened = tab.edit("open", creates="yes")
    assert opened["text"].endswith(KEYED_PAY)


def test_part_two_does_not_check_a_part_one_that_has_ended_the_last_python(tmp_path):
    tab = Tab(tmp_path, after_task(1), exercise="your_queue_grows", trouble="hang")
    assert "Go to part one, and press Run." in tab.settled(1)
    assert tab.signs == []

    (tmp_path / ANSWER).write_text(STARTER)
    assert "Part one must pass" in tab.settled(1)


@pytest.mark.slow
def test_a_look_records_an_undecided_race_that_a_release_left_open(tmp_path):
    tab = Tab(tmp_path, after_task(8) + KEYED_PAY)
    tab.settled(8)
    progress = tmp_path / "answers" / "progress.json"
    progress.write_text(progress.read_text().replace("undecided_tasks", "unknown"))
    later = Tab(tmp_path)
    later.settled(8)
    assert later.stored["undecided"] == ["exercises/your_own_queue#task-8"]


def test_a_task_stays_undecided_until_it_passes(tmp_path):
    race = CheckResult("race", 1, 1, "", Verdict.INCONCLUSIVE, how=How.UNDECIDED_RACE)
    later = CheckResult("later", 2, 1, "", Verdict.PASS)
    result = TaskByTaskResult("your_queue_grows", "", (race, later))
    assert (result.open_task, result.reported_check) == (2, race)

    progress = Progress.read(tmp_path)
    progress.record_result(result, b"")
    for verdict, undecided in (Verdict.SKIPPED, [1]), (Verdict.PASS, []):
        progress.record_result(replace(result, checks=(replace(race, verdict=verdict, how=""), later)), b"")
        assert progress.of("your_queue_grows").undecided_tasks == undecided


@pytest.mark.slow
def test_a_reply_that_the_page_has_refused_is_merged_into_the_other_tabs_files(tmp_path):
    quicker = Tab(tmp_path / "quicker", after_task(1))
    quicker.settled(1)
    tab = Tab(tmp_path / "slower", exercise="tenants_and_cost")
    tab.edit("save", text=find("tenants_and_cost").text("solution.py") + "\nMINE = True\n", replace="yes")
    tab.move(1)
    before_the_result = tab.stored["files"]
    assert "All tasks pass" in tab.move(4)

    tab.stored["files"] = before_the_result | quicker.stored["files"]
    tab.has_news = True
    tab.has_refused_reply = True
    tab.move(4)
    files = tab.stored["files"]
    assert files.keys() >= {*quicker.stored["files"], "answers/.versions/tenants_and_cost/task-4.py"}
    states = json.loads(files["answers/progress.json"]["content"])["exercises"]
    assert (states["tenants_and_cost"]["passed"], states["your_own_queue"]["open_task"]) == (True, 2)


@pytest.mark.slow
def test_without_jspi_an_earlier_task_that_is_open_is_not_inconclusive(tmp_path):
    assert "Task 2 must pass first" in Tab(tmp_path, after_task(1)).settled(8)


@pytest.mark.slow
def test_after_a_crash_the_races_wait_for_check_again(tmp_path):
    tab = Tab(tmp_path, after_task(7), has_jspi=True, trouble="crash")
    assert "Python crashed" in tab.settled(8)
    tab.move(8, "move=check")
    assert "exactly one of the workers must get the job" in tab.move(8)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("trouble", "words"), [("hang", "didn&#39;t return"), ("crash without races", "inconclusive")]
)
@pytest.mark.parametrize("action", ["save", "load"])
def test_code_that_has_ended_python_runs_again_only_after_run_or_a_change(tmp_path, trouble, words, action):
    tab = Tab(tmp_path, STARTER, trouble=trouble)
    assert words in tab.settled(1)
    assert tab.signs == []
    tab.edit(action, text=STARTER, replace="yes", content=STARTER + "\n")
    assert "0 of 7 checks pass" in tab.settled(1)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_a_loaded_file_replaces_the_answer_and_both_earlier_texts_are_kept(tmp_path, encoding):
    tab = Tab(tmp_path, "saved = 1\n")
    content = "# Zoë\r\nloaded = 1\r\n".encode(encoding).decode("latin-1")
    _, file = tab.edit("load", content=content, draft="unsaved = 1\n")
    assert file["text"] == "# Zoë\nloaded = 1\n"
    contents = {file["content"] for file in tab.stored["files"].values()}
    assert contents >= {file["text"].encode().decode("latin-1"), "saved = 1\n", "unsaved = 1\n"}


@pytest.mark.parametrize(
    ("content", "status"),
    [
        ("", 422),
        (" \n", 422),
        ("# Zo\xeb", 422),
        ("PK\x03\x04\x14\x00\x00", 422),
        ("#" * 256_001, 413),
        ("#" * 256_000, 200),
    ],
    ids=["empty", "blank", "cp1252", "a zip file", "too large", "the largest"],
)
def test_a_file_that_is_no_answer_changes_nothing(tmp_path, content, status):
    tab = Tab(tmp_path, "saved = 1\n")
    assert tab.edit("load", content=content)[0] == status
    assert tab.stored["files"][ANSWER]["content"] == (content if status == 200 else "saved = 1\n")


@pytest.mark.slow
def test_only_the_first_endless_call_of_a_check_gets_a_browsers_longer_limit(tmp_path, monkeypatch):
    limits = []
    limit = watchdog.Watchdog.limit

    @contextmanager
    def recorded(dog, seconds):
        with limit(dog, seconds):
            yield
        if dog.frames:
            limits.append(seconds)

    monkeypatch.setattr(watchdog.Watchdog, "limit", recorded)
    # Time passes only in the answer's loop.
    monkeypatch.setattr(sys, "seconds_looped", watchdog.monotonic(), raising=False)
    monkeypatch.setattr(watchdog, "monotonic", lambda: sys.seconds_looped)
    monkeypatch.setattr(watchdog.awake_seconds, "_read_at", sys.seconds_looped)
    loop = "while True: __import__('sys').seconds_looped += 1"
    tab = Tab(tmp_path, STARTER.replace('raise NotImplementedError("your_own_queue, task 1: submit")', loop))
    for _version in range(2):
        limits.clear()
        tab.move(1)
        assert limits[:4] == [4, 4, 1, 1]  # the first is the scene's
        tab.edit("save", text=tab.stored["files"][ANSWER]["content"], replace="yes")


@pytest.mark.slow
def test_a_visitor_whose_part_one_hangs_can_start_from_the_kits_queue(tmp_path):
    tab = Tab(tmp_path, f"{STARTER}\nMINE = True\n", trouble="hang", exercise="your_queue_grows")
    assert "ask-kit" in tab.move(1)
    assert "shows you the solution" in tab.move(1, "move=ask-kit")
    tab.move(1, "move=start-from-kit")
    assert "Python had to restart" not in tab.settled(1)
    assert "def retry_dead" in tab.stored["opened"]["text"]
    assert tab.stored["done"] == ["exercises/your_queue_grows#from-kit"]
