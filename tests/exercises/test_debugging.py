"""`jobkit check --debug`, and what is left in an answer after debugging."""

import ast
import io
import os
import pdb  # noqa: T100
import sys
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path, PurePath
from unittest import mock

import pytest

from exercises.grader.debugging import check_run, debug_run
from exercises.grader.judging import catalogue, runner
from tests.exercises.graded_answers import MEETING, built, grade, named, need_server_for, patient, up_to
from tests.small_exercise import OWN_ANSWER
from webui.cli import main

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("small_exercise")]

TRUSTS_ZOMBIES = OWN_ANSWER.replace("token != job.token", "not token.startswith(job_id)")
IN_COMPLETE = "        job.status = Status.SUCCEEDED\n"


@pytest.fixture(autouse=True)
def learners_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def jobkit(*words: str, typed: str = "") -> str:
    """Run a command, and return its output. Click's own runner would keep pdb's out of it."""
    output = io.StringIO()
    with (
        mock.patch("sys.stdin", io.StringIO(typed)),
        redirect_stdout(output),
        redirect_stderr(output),
        pytest.raises(SystemExit),
    ):
        main(words)
    return output.getvalue()


def debug(short: str, answer: str, *typed: str) -> str:
    Path("answers").mkdir(exist_ok=True)
    Path("answers", f"{catalogue.find(short).id}.py").write_text(answer, encoding="utf-8")
    return jobkit("check", short, "--debug", typed="".join(f"{line}\n" for line in typed))


def with_line(answer: str, line: str) -> str:
    """Return an answer to ex60 with one more line in `complete`."""
    assert answer.count(IN_COMPLETE) == 1
    return answer.replace(IN_COMPLETE, f"        {line}\n{IN_COMPLETE}")


def test_it_stops_in_the_call_marked_here_and_saves_nothing():
    said = debug("ex60", TRUSTS_ZOMBIES, "p token, self._clock.now()", "where", "continue")
    assert "A completes J1 with token J1:1 -> accepted   <-- here" in said
    assert ")complete()\n" in said
    assert "('J1:1', 13000)" in said
    assert Path(check_run.__file__).name not in said
    assert Path(debug_run.__file__).name not in said
    assert said.endswith("The check fails: expected StaleTokenError, got no error; the call succeeded.\n")
    assert not Path("answers/progress.json").exists()


@pytest.mark.parametrize("line", ["breakpoint()", "import pdb; pdb.set_trace()"])
def test_a_breakpoint_stops_only_in_the_script_that_the_report_shows(line: str):
    hooks = sys.breakpointhook, pdb.set_trace, list(sys.path)
    said = debug("ex60", with_line(TRUSTS_ZOMBIES, line), "p job.token", "continue")
    assert "The debugger stops at your breakpoint." in said
    assert said.count("(Pdb) ") == 2
    assert "(Pdb) 'J1:2'" in said
    assert (sys.breakpointhook, pdb.set_trace, sys.path) == hooks


def test_a_right_answer_stops_only_at_a_breakpoint():
    assert "All checks pass. To stop in your code, put breakpoint() into" in debug("ex60", OWN_ANSWER)
    said = debug("ex60", with_line(OWN_ANSWER, "breakpoint()"), *["continue"] * 5)
    assert "(Pdb) " in said
    assert said.endswith("The check passes.\n")


def test_it_stops_before_an_endless_loop_and_quits():
    endless = with_line(OWN_ANSWER, "while job.id == 'J2': pass")
    said = debug("ex60", endless, "quit")
    assert ")complete()\n" in said
    assert said.count("(Pdb) ") == 1
    assert "The check" not in said


def test_it_steps_into_a_helper_module():
    Path("answers").mkdir()
    Path("answers/my_helper.py").write_text("def look():\n    breakpoint()\n    return 1\n", encoding="utf-8")
    said = debug("ex60", with_line(TRUSTS_ZOMBIES, "import my_helper; my_helper.look()"), "continue")
    assert "my_helper.py(" in said
    assert "my_helper" not in sys.modules


def test_a_job_stops_in_each_attempt_of_the_failing_run():
    said = debug(
        "charge_and_receipt", built(catalogue.find("charge_and_receipt"), "no_key"), "continue", "continue"
    )
    assert said.count(")charge_order()\n") == 2
    assert "The check fails" in said


@pytest.mark.weekly
def test_a_job_with_an_endless_loop_stops_at_its_start():
    answer = "def charge_order(order, bank, db, mail):\n    while order:\n        pass\n"
    assert ")charge_order()\n" in debug("charge_and_receipt", answer, "quit")


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("short", "mistake", "advice"),
    [
        ("coding_round", "no_lock_anywhere", "jobkit check coding_round --replay one_job_two_workers/"),
        ("break_the_queue", "always_true", "break_the_queue.py -k test_ --trace"),
    ],
)
def test_a_check_that_cant_be_debugged_says_what_to_do(short: str, mistake: str, advice: str):
    said = debug(short, built(catalogue.find(short), mistake))
    assert advice in said
    assert "(Pdb)" not in said


def test_a_file_that_cant_be_read_is_explained():
    assert "No check can run yet. Python cannot read the file" in debug("ex60", "def (")


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "line",
    [
        "display(job)",
        "from IPython.display import HTML, display; display(HTML('<b>done</b>'))",
        "breakpoint()",
        "import pdb; pdb.set_trace()",
        "from pdb import set_trace; set_trace()",
        "import ipdb; ipdb.set_trace()",
        "from IPython.core.debugger import set_trace; set_trace()",
    ],
)
def test_what_is_left_after_debugging_costs_nothing(line: str):
    assert grade(with_line(OWN_ANSWER, line)).passed


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("short", "last_check"),
    [("coding_round", MEETING), ("break_the_queue", "one_sound_test"), ("charge_and_receipt", None)],
)
def test_nor_with_threads_or_in_a_test_or_a_job(short: str, last_check: str | None):
    exercise = patient(catalogue.find(short))
    tree = ast.parse(exercise.text("solution.py"))
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef):
            node.body[:0] = ast.parse("breakpoint(); display(1)").body
    some = up_to(exercise, last_check) if last_check else exercise
    assert runner.run(some, ast.unparse(tree).encode(), PurePath("answer.py"), is_learners=False).passed


def test_display_prints():
    result = grade(with_line(TRUSTS_ZOMBIES, "display(job.token, 7)"))
    assert named(result, "zombie_completes").printed == "'J1:2'\n7\n"


def test_a_check_mentions_the_flag_if_there_is_a_breakpoint():
    jobkit("start", "tenants_and_cost")
    assert "--debug" not in jobkit("check")
    Path("answers/tenants_and_cost.py").write_text("# breakpoint()\nbreakpoint()\n", encoding="utf-8")
    assert "Line 2 has a breakpoint. To stop there: jobkit check tenants_and_cost --debug\n" in jobkit("check")
    assert "Line 3 has a breakpoint." in jobkit("check", "--in-cell")


def test_your_line_is_in_the_method_and_not_in_its_decorator():
    decorator = (
        "def logged(method):\n    def wrapper(*args):\n        return method(*args)\n    return wrapper\n"
        "TokenQueue.complete = logged(TokenQueue.complete)\n"
    )
    line = named(grade(f"{TRUSTS_ZOMBIES}\n{decorator}"), "zombie_completes").line
    assert line is not None
    assert (line.function, line.text) == ("complete", IN_COMPLETE.strip())


def test_the_debugger_sees_the_real_process_id_in_a_job():
    """Jupyter drops a request for input that seems to come from another process."""
    answer = "import os\ndef charge_order(order, bank, db, mail):\n    pass\n"
    assert f"('pid', {os.getpid()})" in debug("charge_and_receipt", answer, "p 'pid', os.getpid()", "continue")


@pytest.mark.weekly
def test_if_a_look_at_the_table_is_marked_it_stops_in_the_call_before():
    exercise = catalogue.find("skip_locked")
    need_server_for(exercise)
    answer = built(exercise, "fail_without_the_number")
    said = debug("skip_locked", answer, "continue")
    assert "The debugger stops at the start of the last call to your code." in said
    assert ")fail()\n" in said
