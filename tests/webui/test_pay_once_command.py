"""The step "Pay once" in a terminal."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from exercises.course.progress.progress_file import Progress
from tests.exercises.own_queue_stages import after_task
from tests.webui.own_queue_tab import EXERCISE, FILE, FINISHED, KEYED, frames_of, with_pay
from webui.cli import main
from webui.cli.learn import watch
from webui.workbench.scenes.pay_once import STUB

pytestmark = pytest.mark.slow

QUEUE = after_task(3)
WRONG_KEY = "bank.pay(lease, key=lease.token)"


@pytest.fixture(autouse=True)
def learners_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    jobkit("start", "your_own_queue")


def jobkit(*words):
    return CliRunner().invoke(main, words, catch_exceptions=False)


def check(source, *words):
    FILE.write_text(source, encoding="utf-8")
    return jobkit("check", *words)


def read_state():
    return Progress.read(Path()).of(EXERCISE.id)


@pytest.mark.parametrize(
    ("source", "said"),
    [
        (QUEUE, STUB),
        (f"{QUEUE}\n{STUB}", "Invoice J1 was paid twice."),
        (with_pay(KEYED, after_task(2)), "needs tasks 1 to 3, but task 3 doesn't pass."),
        (f"{QUEUE}\n    def pay(self, bank, lease): ...\n", "outside the class"),
        (f"{QUEUE}\ndef pay(lease): ...\n", "takes 1 positional argument"),
        (with_pay("print('line\\n' * 50)\nraise ValueError('word ' * 500)", QUEUE), f"Look at {FILE}:"),
        (with_pay("while True: pass", QUEUE), "Your `pay` didn't return."),
        (with_pay(f"print(lease)\n{WRONG_KEY}", QUEUE), "Lease(job_id='J1', token='T1'"),
    ],
    ids=["missing", "stub", "no tokens", "method", "signature", "raises", "loops", "prints"],
)
def test_a_failure_is_short_and_ends_with_the_next_step(source, said):
    done = check(source, "pay_once")
    lines = done.output.splitlines()
    assert done.exit_code == 1
    assert said in done.output
    assert len(lines) <= 20
    assert lines[-1].startswith("Next: ")
    assert not read_state().has_paid_once


def test_a_syntax_error_is_shown():
    done = check(f"{QUEUE}\ndef pay(bank, lease)\n", "pay_once")
    assert done.exit_code == 1
    assert "SyntaxError" in done.output


def test_the_sentence_is_the_pages():
    source = with_pay(WRONG_KEY, QUEUE)
    caption = frames_of(source)[-1].caption
    assert f"{caption.headline} {caption.text}" in " ".join(check(source, "pay_once").output.split())


def test_a_pass_is_saved_without_points_and_a_later_failure_outdates_it():
    check(QUEUE)
    points = read_state().points
    assert check(with_pay(KEYED, QUEUE), "pay_once").exit_code == 0
    assert read_state().has_paid_once
    assert read_state().points == points

    assert check(with_pay(WRONG_KEY, QUEUE), "pay_once").exit_code == 1
    assert read_state().has_paid_once
    assert read_state().is_pay_outdated


def test_a_plain_check_shows_the_verdict_until_pay_has_passed():
    check(QUEUE)
    assert "“Pay once” fails" not in check(f"{QUEUE}\n{STUB}").output
    assert check(with_pay(WRONG_KEY, QUEUE)).output.splitlines()[-1].startswith("Next: change `pay`")
    assert check(with_pay(KEYED, QUEUE)).output.startswith("“Pay once” passes")
    assert "Pay once" not in jobkit("check").output


def test_a_plain_check_finds_a_pay_inside_the_class():
    check(QUEUE)
    assert "outside the class" in check(f"{QUEUE}\n    def pay(self, bank, lease): ...\n").output


def test_a_failing_task_comes_before_pay():
    check(after_task(4))
    assert "Pay once" not in check(with_pay(WRONG_KEY, QUEUE)).output


def test_the_exit_code_and_the_json_cover_only_the_graded_checks():
    done = check(with_pay(WRONG_KEY, FINISHED))
    assert done.exit_code == 0
    assert "“Pay once” fails" in done.output
    assert json.loads(jobkit("check", "--json").output)["passed"]
    assert jobkit("check", "pay_once", "--json").exit_code == 2
    assert check(with_pay(KEYED, FINISHED)).output.endswith("Next: jobkit start your_queue_grows\n")


def test_watch_continues_until_pay_passes(monkeypatch):
    saves = [with_pay(WRONG_KEY).encode(), with_pay(KEYED).encode()]
    monkeypatch.setattr(watch, "_watch_file_versions", lambda *_, **__: saves)
    monkeypatch.setattr(watch, "interrupt_on_stop_signals", lambda: None)
    said = jobkit("watch").output
    assert said.index("“Pay once” fails") < said.index("“Pay once” passes")


def test_each_call_shows_one_more_hint():
    assert [jobkit("hint", "pay_once").output.count("Hint ") for _ in range(4)] == [1, 2, 3, 3]
