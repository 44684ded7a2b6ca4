"""The step "Pay once": its scene on right and wrong handlers, its page, and the ways to it."""

import json
import re

import pytest
from click.testing import CliRunner

from exercises.course.progress import portable
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging import runner
from exercises.grader.judging.answers import MAX_ANSWER_BYTES
from tests.exercises.own_queue_stages import after_task, with_a_deque
from tests.patience import until
from tests.webui.own_queue_tab import (
    EXERCISE,
    FILE,
    FINISHED,
    HAS_HELD,
    KEYED,
    Tab,
    ending_of,
    frames_of,
    with_pay,
)
from tests.webui.pages import words
from webui import create_app
from webui.cli import main
from webui.cli.learn import board_link
from webui.workbench.bench import Workbench
from webui.workbench.scenes.pay_once import STUB, get_pay_function_end_line
from webui.workbench.scenes.picture import build_scene_context

MARK = "mark = Path(lease.job_id)\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    "body",
    [
        KEYED,
        f"time.sleep(0.5)\n{KEYED}",
        (
            f"end = time.monotonic() + 60\nwhile time.monotonic() < end:\n    try: return {KEYED}\n"
            "    except OSError: time.sleep(0.5)\nraise RuntimeError"
        ),
        f"started = datetime.datetime.now()\nassert time.gmtime(0).tm_year == 1970\n{KEYED}",
        "bank.pay(lease, (lease.type, 'x' * 300, lease.job_id))",
        f"if not bank.has_paid(lease):\n    {KEYED}",
        f"while not bank.has_paid(lease):\n    {KEYED}",
        f"{MARK}if not mark.exists():\n    {KEYED}\n    mark.touch()",
        f"if lease.job_id not in SEEN:\n    {KEYED}\n    SEEN.add(lease.job_id)",
        f"try:\n    {KEYED}\nexcept ConnectionError:\n    raise RuntimeError('later')",
    ],
)
def test_a_key_for_each_payment_pays_each_invoice_once(body):
    assert ending_of(frames_of(with_pay(body))).startswith(HAS_HELD)


@pytest.mark.slow
@pytest.mark.parametrize(
    "queue",
    [
        after_task(3),
        after_task(5),
        with_a_deque(3),
        *(path.read_text("utf-8") for path in EXERCISE.list_alternative_solutions()),
    ],
    ids=lambda _: "",
)
def test_any_queue_that_has_passed_task_3_will_do(queue):
    assert ending_of(frames_of(with_pay(KEYED, queue))).startswith(HAS_HELD)


@pytest.mark.slow
@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("body", "said"),
    [
        ("bank.pay(lease)", "Invoice J1 was paid twice. Workers B and A both called `bank.pay`."),
        (
            "SEEN.add(lease.job_id)\nbank.pay(lease)",
            "Invoice J1 was paid twice. Workers B and A both called `bank.pay`.",
        ),
        (
            "bank.pay(lease, key='x' * 50 + lease.token)",
            f"Invoice J1 was paid twice. Worker B sent the key '{'x' * 38}…, but A sent a different key.",
        ),
        ("bank.pay(lease)\nbank.pay(lease)", "Invoice J1 was paid twice. Your `pay` called `bank.pay` twice"),
        (
            "if not bank.has_paid(lease):\n    bank.pay(lease)",
            "Invoice J1 was paid twice. The bank told worker A “not paid”,",
        ),
        (
            "if lease.job_id not in SEEN:\n    SEEN.add(lease.job_id)\n    bank.pay(lease)",
            "Invoice J1 was paid twice. Each worker has its own `SEEN`",
        ),
        (
            "bank.pay(lease, key=lease.token)",
            "Invoice J1 was paid twice. Worker B sent the key 'T2', but A sent the key 'T1'.",
        ),
        (
            "bank.pay(lease, key=lease.attempt)",
            "Invoice J1 was paid twice. Worker B sent the key 2, but A sent the key 1.",
        ),
        ("bank.pay(lease, key=uuid.uuid4())", "Invoice J1 was paid twice. Worker B sent the key UUID"),
        ("bank.pay(lease, key=hash(lease.job_id))", "Invoice J1 was paid twice. Worker B sent the key"),
        (
            "bank.pay(lease, key=(lease.job_id, os.getpid()))",
            "Invoice J1 was paid twice. Worker B sent the key",
        ),
        (
            "bank.pay(lease, key=(lease.job_id, int(time.time())))",
            "Invoice J1 was paid twice. Worker B sent the key",
        ),
        (
            "bank.pay(lease, key=lease.payload)",
            "Invoice J2 was never paid. The bank ignored the payment, because invoice J1 had already used",
        ),
        (
            "pass",
            "Invoice J1 was never paid. In attempt 2, your `pay` returned without calling `bank.pay`.",
        ),
        ("if lease.attempt == 1:\n    bank.pay(lease)", "Invoice J3 was never paid. In attempt 2"),
        (
            f"if lease.job_id not in SEEN:\n    SEEN.add(lease.job_id)\n    {KEYED}",
            "Invoice J3 was never paid. In attempt 2",
        ),
        (
            f"try:\n    {KEYED}\nexcept OSError:\n    pass",
            "Invoice J3 was never paid. The bank was down, but your `pay` raised no",
        ),
        (f"{MARK}if not mark.exists():\n    bank.pay(lease)\n    mark.touch()", "Invoice J4 was paid twice."),
    ],
)
def test_a_tempting_cure_fails_and_the_caption_says_why(body, said):
    assert ending_of(frames_of(with_pay(body))).startswith(f"dead: {said}")


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("body", "said"),
    [
        (
            f"{MARK}if not bank.has_paid(lease) and not mark.exists():\n    bank.pay(lease)\n    mark.touch()",
            "Invoice J1 had no key,",
        ),
        ("bank.pay(lease, key=lease.job_id[:2])", "J1 and J10 were both sent with the key 'J1'."),
        ("bank.pay(lease, key=(lease.job_id, lease.attempt // 3))", "and later with the key ('J6', 1)."),
        (f"if lease.attempt < 3:\n    {KEYED}", "didn't call `bank.pay` in attempt 6 of J6"),
        (
            f"{MARK}if mark.exists(): return\nmark.touch()\ntry: {KEYED}\nexcept: mark.unlink(); raise",
            "didn't call `bank.pay` in attempt 2 of J5",
        ),
    ],
    ids=["no key", "a short key", "a key that changes later", "gives up", "cleans up after a crash"],
)
def test_a_handler_that_only_happens_to_pass_is_not_praised(body, said):
    ending = ending_of(frames_of(with_pay(body)))
    assert ending.startswith("dead: Your `pay` handled these four cases, but only by luck.")
    assert said in ending


@pytest.mark.slow
@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    "clock",
    [
        "datetime.datetime.now().date()",
        "f'{datetime.datetime.now():%H:%M}'",
        "datetime.datetime.utcnow().year",
        "time.strftime('%H')",
        "time.gmtime().tm_mon",
        "time.localtime().tm_mday",
        "time.time_ns() // 10**13",
        "time.ctime()[:10]",
        "time.asctime()[:10]",
        "time.monotonic() // 1000",
        "time.process_time() // 1000",
        "time.clock_gettime(0) // 1000",
        "time.perf_counter() // 1000",
    ],
)
def test_a_key_from_the_clock_never_wins(clock):
    assert ending_of(frames_of(with_pay(f"bank.pay(lease, key=(lease.job_id, {clock}))"))).startswith("dead: ")


@pytest.mark.slow
def test_the_bank_counts_the_calls_of_a_pay_that_is_stopped():
    (frame,) = frames_of(
        with_pay(f"while True:\n    try:\n        return {KEYED}\n    except OSError:\n        pass")
    )
    assert frame.bank.missed_calls == 200


@pytest.mark.slow
def test_the_ledger_never_shows_an_ignored_payment_in_place_of_the_real_one():
    frames = frames_of(with_pay(f"if not bank.has_paid(lease):\n    {KEYED}"))
    ledger = [(paid.lease.job_id, paid.verdict) for paid in build_scene_context(frames, -1)["ledger"]]
    assert ledger == [("J4", "paid"), ("J3", "paid"), ("J2", "paid"), ("J1", "paid")]


@pytest.mark.slow
def test_a_pay_inside_the_class_is_pointed_out(tmp_path):
    tab = Tab(tmp_path, "/build?task=pay")
    tab.save(after_task(3))
    tab.wait_for("Add it to my file")
    assert "outside the class" not in tab.html
    tab.save(after_task(3).replace("    def view(", "    def pay(self, bank, lease): ...\n    def view("))
    tab.wait_for("outside the class")


@pytest.mark.slow
def test_the_lines_after_a_crash_or_an_outage_do_not_run():
    body = f"try:\n    {KEYED}\n    print('paid', lease.job_id)\nfinally:\n    print('left', lease.job_id)"
    printed = frames_of(with_pay(body))[-1].printed.splitlines()
    assert printed[-5:] == ["left J3", "paid J3", "left J3", "paid J4", "left J4"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("body", "headline", "text"),
    [
        ("bank.pay(lease, key=lease.id)", "Your `pay` raised `AttributeError`.", "no attribute 'id'"),
        (
            "bank.pay(lease.job_id)",
            "Your `pay` raised `TypeError`.",
            "takes the lease as its first argument, not 'J1'",
        ),
        ("raise ValueError('no')", "Your `pay` raised `ValueError`.", "no"),
        ("yield", "Your `pay` raised `TypeError`.", "plain function"),
        (f"try:\n    {KEYED}\nexcept BankDown:\n    pass", "Your `pay` raised `NameError`.", "BankDown"),
        (
            f"while True:\n    try:\n        return {KEYED}\n    except:\n        pass",
            "Your `pay` was stopped before it returned.",
            "more than 200 times",
        ),
        ("while True: pass", "Your `pay` didn't return.", "was stopped"),
    ],
)
def test_an_error_in_pay_is_shown_at_once(body, headline, text):
    (frame,) = frames_of(with_pay(body))
    assert frame.caption.headline == headline
    assert text in frame.caption.text
    assert frame.caption.line or body == "yield"


@pytest.mark.slow
def test_without_backoff_too_the_retry_meets_what_the_failed_attempt_remembered():
    body = f"if lease.job_id not in SEEN:\n    SEEN.add(lease.job_id)\n    {KEYED}"
    assert ending_of(frames_of(with_pay(body, after_task(3)))).startswith("dead: Invoice J3 was never paid.")


@pytest.mark.slow
def test_a_wrong_pay_costs_no_points():
    result = runner.run(EXERCISE, with_pay("SEEN.add(Path('x').read_text())\n1 / 0").encode(), FILE)
    assert (result.points, result.possible) == (81, 81)


@pytest.mark.parametrize(
    ("source", "line"),
    [
        ("from payments import charge as pay", 1),
        ("if True:\n    pay = print", 2),
        ("def x(:\ndef pay(bank, lease): pass", 2),
        ('"""\ndef pay(bank, lease):\n"""', 0),
        ("def new_queue():\n    def pay(bank, lease): pass", 0),
        ("def payment(:", 0),
    ],
)
def test_only_a_pay_at_the_top_of_the_file_counts(source, line):
    assert get_pay_function_end_line(source) == line


def press(tab, button):
    tab.wait_for(f">{button}<")
    tab.post(re.search(r"press \d+", tab.html)[0])


def play_to_the_end(tab):
    for button in "Freeze A", "Wake A", "Add an invoice", "Stop the bank", "Crash A":
        press(tab, button)
    tab.wait_for("0 paid twice, 0 unpaid.")


def has_paid_once(work):
    return Progress.read(work).of(EXERCISE.id).has_paid_once


@pytest.mark.slow
def test_a_save_replays_the_presses_and_the_bank_shows_each_call(tmp_path):
    tab = Tab(tmp_path, "/build?task=pay")
    tab.save(after_task(3))
    press(tab, "Freeze A")
    press(tab, "Wake A")
    tab.wait_for("Invoice J1 was paid twice.")
    assert "pays J1" in tab.html

    tab.save(with_pay("if not bank.has_paid(lease):\n    bank.pay(lease)", after_task(3)))
    tab.wait_for("Replaying your actions")
    tab.wait_for("asks about J1")
    assert "pays J1" not in tab.html
    tab.wait_for("but that changed before")
    statement = words(tab.html).partition("What the bank saw")[2]
    assert re.findall(r"“not paid”|paid again|paid", statement)[:4] == [
        *["“not paid”"] * 2,
        "paid",
        "paid again",
    ]

    tab.save(with_pay("bank.pay(lease, key='<blink>')", after_task(3)))
    tab.wait_for(">Add an invoice<")
    assert "&lt;blink&gt;" in tab.html
    assert "<blink>" not in tab.html
    assert not has_paid_once(tmp_path)


@pytest.mark.slow
def test_the_step_is_remembered_and_leads_back_to_an_open_task(tmp_path):
    tab = Tab(tmp_path, "/build?task=pay")
    tab.save(with_pay(KEYED, after_task(3)))
    play_to_the_end(tab)
    tab.wait_for("Continue to task 4")
    assert "Why it works" in tab.html
    assert "You built a job queue" not in tab.html
    assert "Part one ends here" not in tab.html
    assert "Pay once, done" in tab.client.get("/build?task=4").text
    assert re.search(r'class="item done" href="/build\?task=pay"', tab.client.get("/course").text)

    tab.save(with_pay("pass", after_task(3)))
    tab.wait_for("Pay once, passed in an earlier version")  # the checks can say so before the scene ends
    tab.wait_for("Pay once fails")
    assert has_paid_once(tmp_path)
    assert "Pay once, passed in an earlier version" in tab.client.get("/build?task=4").text
    assert "Pay once passed earlier" in words(tab.client.get("/course").text)

    tab.save(with_pay(KEYED, after_task(3)))
    tab.wait_for("Pay once, done")
    assert "passed earlier" not in tab.client.get("/course").text
    tab.wait_for("Continue to task 4")  # this board's checks must not save their result after the next board's

    tab = Tab(tmp_path, "/build?task=4")  # no scene of "Pay once" runs here
    tab.save(after_task(3))
    tab.wait_for("Pay once, passed in an earlier version")
    tab.save(with_pay(KEYED, after_task(3)))
    tab.wait_for("Pay once, done")


@pytest.mark.slow
def test_a_queue_that_fails_task_3_does_not_finish_the_step(tmp_path):
    tab = Tab(tmp_path, "/build?task=pay")
    tab.save(with_pay(KEYED, after_task(3).replace('f"T{self.hand_outs}"', "worker_id")))
    play_to_the_end(tab)
    tab.wait_for("Tasks 1 to 3 must pass before you can do this step.")
    assert "Task 3 must pass first" in words(tab.html)
    assert not has_paid_once(tmp_path)


@pytest.mark.slow
def test_the_path_ends_with_the_last_screen(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    tab = Tab(tmp_path, "/build?task=8")
    tab.save(with_pay(KEYED))
    tab.wait_for(">Pay once</a>")
    for lesson in (
        "start_here",
        "life_of_a_job",
        "leases_and_expiry",
        "zombies_and_fencing",
        "backoff_and_jitter",
        "dead_letters",
        "exactly_one_worker",
    ):
        tab.client.post("/progress/finished", data={"lesson": lesson})
    course = tab.client.get("/course").text
    assert "You've finished part one." in course
    assert "Pay once” →" in course
    assert "“Pay once”: jobkit check pay_once" in CliRunner().invoke(main, ["progress"]).output
    assert "/build/moves?task=pay" in tab.client.get("/build").text

    tab = Tab(tmp_path, "/build?task=pay")
    play_to_the_end(tab)
    tab.wait_for("You built a job queue")
    assert "You've finished part one." in tab.html
    assert "Part one ends here" in tab.html
    assert "Continue to part two → Try to break it" in words(tab.html)
    assert "Continue to “Heartbeats”" in tab.client.get("/course").text
    assert "Pay once" not in CliRunner().invoke(main, ["progress"]).output
    tab.client.post("/progress/finished", data={"lesson": "heartbeats"})
    tab = Tab(tmp_path, "/build?task=8")
    tab.wait_for(">Finish<")
    until(
        lambda: "Continue to task 1 of part two" in tab.client.post("/build/moves?task=pay").text
    )  # no replay
    Tab(tmp_path, "/build?task=play").wait_for("Continue to task 1 of part two")


@pytest.mark.slow
def test_a_learner_who_has_read_no_lesson_begins_with_a_notebook(tmp_path, monkeypatch):
    monkeypatch.setenv("JOBKIT_LESSONS", "/lab/tree/")
    tab = Tab(tmp_path, "/build?task=pay")
    tab.save(with_pay(KEYED))
    play_to_the_end(tab)
    tab.wait_for("Continue to part two")
    assert 'href="/lab/tree/07_heartbeats.ipynb"' in tab.html


@pytest.mark.slow
def test_the_terminal_ends_with_pay_once_and_part_two(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(board_link, "board_with", lambda *_: "http://127.0.0.1:8000")
    Tab(tmp_path).save(FINISHED)
    said = CliRunner().invoke(main, ["check", "your_own_queue"]).output
    assert "81 of 81 points" in said
    assert said.endswith(
        "\nNext, “Pay once”: jobkit check pay_once, or on the page: http://127.0.0.1:8000/build?task=pay\n"
        "For part two: jobkit start your_queue_grows\n"
    )
    assert not re.search("jobkit solution|Task 1:|coding_round", said)


@pytest.mark.slow
def test_a_board_that_runs_no_answers_leads_to_the_lesson_on_safe_jobs():
    client = create_app().test_client()
    assert "/lessons/is_your_job_safe" in client.get("/build?task=pay").text
    assert re.search(r'href="/lessons/is_your_job_safe">\s*(<.*\s*)*Pay once', client.get("/course").text)


@pytest.mark.slow
def test_the_step_is_an_optional_field_that_moves_with_the_progress(tmp_path):
    progress = Progress.read(tmp_path / "old")
    progress.of(EXERCISE.id).has_paid_once = True
    portable.export_progress(progress, tmp_path / "exported.json")
    saved = progress.to_json_values()
    del saved["exercises"][EXERCISE.id]["has_paid_once"]
    (tmp_path / "earlier.json").write_text(json.dumps(saved), encoding="utf-8")

    earlier = Progress.read_file(tmp_path / "earlier.json")
    assert (earlier.ignored, earlier.of(EXERCISE.id).has_paid_once) == ([], False)
    portable.import_progress(earlier, tmp_path / "exported.json")
    assert earlier.of(EXERCISE.id).has_paid_once


@pytest.mark.slow
@pytest.mark.parametrize(("encoding", "newline"), [("utf-8", "\n"), ("utf-8-sig", "\r\n")])
def test_one_press_adds_the_stub_once(tmp_path, encoding, newline):
    tab = Tab(tmp_path, "/build?task=pay")
    source = f"{after_task(3)}NAME = 'Zoë'"
    tab.save("")
    tab.file.write_text(source, encoding=encoding, newline=newline)
    tab.wait_for("Add it to my file")
    for _ in range(2):
        assert "Add it to my file" not in tab.post("add-pay")
        assert tab.file.read_bytes() == f"{source}\n\n\n{STUB}".encode()


@pytest.mark.slow
def test_a_stub_that_cannot_be_added_leaves_the_file_and_says_why(tmp_path):
    tab = Tab(tmp_path, "/build?task=pay")
    source = "#" * MAX_ANSWER_BYTES
    tab.save(source)
    tab.post("add-pay")
    assert "changed. Your code is larger than the limit" in tab.post()
    assert tab.file.read_text(encoding="utf-8") == source


@pytest.mark.slow
def test_a_notebooks_page_shows_the_stub_to_copy_into_the_cell(tmp_path):
    tab = Tab(tmp_path, "/build?task=pay&bare=1")
    tab.save(after_task(3))
    until(lambda: "copy it to the end of the cell" in tab.post())
    assert "add-pay" not in tab.html


@pytest.mark.parametrize(
    ("open_task", "verdict", "has_paid", "step"),
    [
        (3, "not attempted", False, "3"),
        (4, "not attempted", False, "pay"),
        (4, "not attempted", True, "4"),
        (4, "fail", False, "4"),
        (5, "not attempted", False, "5"),
    ],
)
def test_the_page_opens_at_the_step_between_task_3_and_any_work_on_task_4(
    tmp_path, open_task, verdict, has_paid, step
):
    progress = Progress.read(tmp_path)
    state = progress.of(EXERCISE.id)
    state.open_task = open_task
    state.verdict = verdict
    state.has_paid_once = has_paid
    progress.write()
    assert Workbench(EXERCISE, tmp_path).get_current_step_name() == step
