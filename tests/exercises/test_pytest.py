"""`pytest answers`, run as a learner runs it: in a process of its own, after `jobkit start`."""

import os
import shlex
import shutil
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest
from click.testing import CliRunner

from exercises.course.progress.progress_file import Progress
from exercises.grader.judging import catalogue
from tests.exercises.learners_pytest import run_pytest
from tests.exercises.own_queue_stages import after_task
from tests.small_exercise import EXERCISE, OWN_ANSWER, with_mistake
from tests.webui.own_queue_tab import FILE, KEYED, with_pay
from webui.cli import main
from webui.pytest_parts import nodes

pytestmark = pytest.mark.usefixtures("small_exercise")

ROOT = Path(__file__).parents[2]
ANSWER = Path("answers", "ex60_tokens.py")
TRUSTS_ZOMBIES = OWN_ANSWER.replace(" or token != job.token", "")


@pytest.fixture(autouse=True)
def learners_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def jobkit(*words: str) -> str:
    return CliRunner().invoke(main, words, catch_exceptions=False).output


def start(answer: str, *flags: str) -> None:
    jobkit("start", "ex60", *flags)
    ANSWER.write_text(answer, encoding="utf-8")


def outcomes(*words: str) -> dict[str, str]:
    """Run pytest, and return each test's outcome as its JUnit file has it."""
    run_pytest(*words, "--junitxml=report.xml")
    cases = ElementTree.parse("report.xml").iter("testcase")  # noqa: S314  pytest wrote it
    return {case.attrib["name"]: case[0].tag if len(case) else "passed" for case in cases}


@pytest.mark.slow
def test_a_right_answer_passes_each_check_and_counts_as_progress():
    start(OWN_ANSWER)
    assert outcomes("answers") == {check.name: "passed" for check in EXERCISE.checks}
    assert Progress.read(Path()).of(EXERCISE.id).has_passed


@pytest.mark.slow
def test_a_failure_shows_the_report_of_jobkit_check_and_no_traceback():
    start(TRUSTS_ZOMBIES)
    done = run_pytest(str(ANSWER), "-rsf")
    assert done.returncode == 1
    assert jobkit("check", "ex60") in done.stdout
    assert Path(nodes.__file__).name not in done.stdout
    assert "Captured stdout" not in done.stdout  # this answer prints nothing
    assert "run pytest again with --pdb" in done.stdout
    assert "ex60_tokens.py: Skipped until you pass zombie_fails.\n" in done.stdout
    assert "::zombie_fails - A worker that has lost its lease must not be able to fail the job." in done.stdout
    assert "Start with the check made_up_token. No lease on J1 has had the token" in done.stdout


@pytest.mark.slow
def test_a_run_moves_on_to_the_next_task():
    start(with_mistake("fail_unchecked"))
    done = run_pytest(str(ANSWER))
    assert "Task 2 of 3 done" in done.stdout
    assert "Task 3 of 3: " in jobkit("start")
    assert jobkit("check", "ex60") in done.stdout


@pytest.mark.slow
def test_an_unedited_starter_is_skipped_only_beside_an_edited_answer():
    jobkit("start", "coding_round")
    jobkit("start", "ex60")
    assert run_pytest("answers", "-x").returncode == 1

    start(OWN_ANSWER)
    done = run_pytest("answers", "-x", "-rs")
    assert done.returncode == 0
    assert "coding_round.py: You haven't edited this file yet." in done.stdout
    assert run_pytest("answers/coding_round.py", "-x").returncode == 1

    starter = Path("answers/coding_round.py")
    starter.write_text(starter.read_text(encoding="utf-8") + "\nMINE = True\n", encoding="utf-8")
    assert run_pytest("answers", "-x").returncode == 1


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("source", "outcome"),
    [
        (after_task(3), "skipped"),
        (with_pay(KEYED, after_task(2)), "skipped"),
        (with_pay("bank.pay(lease, key=lease.token)", after_task(3)), "failure"),
        (with_pay(KEYED, after_task(3)), "passed"),
    ],
    ids=["no pay", "no tokens", "wrong", "right"],
)
def test_pay_once_is_a_test_once_the_learner_has_got_that_far(source, outcome):
    jobkit("start", "your_own_queue")
    FILE.write_text(source, encoding="utf-8")
    assert outcomes("answers", "-k", "pay_once") == {"pay_once": outcome}
    assert Progress.read(Path()).of("your_own_queue").has_paid_once is (outcome == "passed")


@pytest.mark.weekly
def test_checks_are_chosen_like_other_tests():
    start(TRUSTS_ZOMBIES)
    assert outcomes(f"{ANSWER}::zombie_completes") == {"zombie_completes": "failure"}
    assert outcomes("answers", "--lf") == {"zombie_completes": "failure"}
    assert list(outcomes("-k", "task1")) == [check.name for check in EXERCISE.checks if check.task == 1]


@pytest.mark.weekly
def test_the_answer_runs_in_one_process_that_is_not_pytests(tmp_path: Path):
    log = tmp_path / "processes"
    start(
        f"{OWN_ANSWER}\nimport os\nwith open({str(log)!r}, 'a') as log:\n    log.write(f'{{os.getpid()}} ')\n"
    )
    assert run_pytest(str(ANSWER), "--collect-only").returncode == 0
    assert not log.exists()
    assert run_pytest(str(ANSWER)).returncode == 0
    assert len(set(log.read_text(encoding="utf-8").split())) == 1


@pytest.mark.weekly
def test_a_rehearsal_shows_no_diagnosis():
    start(TRUSTS_ZOMBIES, "--minutes", "20", "--no-hints")
    said = run_pytest("answers").stdout
    assert "<-- here" in said
    assert "mistake" not in said
    assert "Hint" not in said
    assert "You get no hints until the time is up." in said


@pytest.mark.weekly
def test_an_unchanged_answer_doesnt_become_the_one_worked_on_last():
    start(TRUSTS_ZOMBIES)
    jobkit("check")
    jobkit("start", "tenants_and_cost")
    run_pytest("answers")
    assert Progress.read(Path()).last == "tenants_and_cost"


@pytest.mark.weekly
def test_an_answer_that_cant_be_read_is_explained():
    start(OWN_ANSWER + "def (")
    assert "Python cannot read the file: SyntaxError" in run_pytest("answers", "-x").stdout


@pytest.mark.weekly
def test_a_syntax_error_fails_only_the_first_chosen_check():
    start(OWN_ANSWER + "def (")
    assert list(outcomes("answers", "-k", "task3").values()) == ["failure", *["skipped"] * 4]


@pytest.mark.weekly
def test_a_flaw_that_a_learners_tests_miss_doesnt_read_as_caught():
    jobkit("start", "break_the_queue")
    Path("answers/break_the_queue.py").write_text(
        "def test_id(make_queue): assert make_queue()[0].submit('mail') == 'J1'\n", encoding="utf-8"
    )
    said = run_pytest("answers", "-k", "tokens_1 or never_doubles").stdout
    assert "::tokens_1 - Not true yet: One of your tests fails" in said
    assert "\nNot true yet: One of your tests fails on a queue that is wrong about tokens." in said
    assert "--pdb" not in said  # it would refuse


@pytest.mark.weekly
@pytest.mark.parametrize(
    "settings", [[], ["-c", str(ROOT / "pyproject.toml"), "--rootdir=."]], ids=["none", "ours"]
)
def test_the_learners_own_tests_run(settings: list[str]):
    """Also with the repository's settings: another import mode, warnings as errors, and a plugin's option."""
    start(OWN_ANSWER)
    Path("answers/test_mine.py").write_text(
        "from ex60_tokens import TokenQueue\nfrom jobqueue import ManualClock\n"
        "def test_beside(): assert TokenQueue(ManualClock()).submit('mail') == 'J1'\n",
        encoding="utf-8",
    )
    jobkit("start", "break_the_queue")
    Path("answers/break_the_queue.py").write_text(
        "def test_right(make_queue): assert make_queue()[0].submit('mail') == 'J1'\n"
        "def test_wrong(make_queue): assert make_queue()[0].submit('mail') == 'J2'\n",
        encoding="utf-8",
    )
    found = outcomes("answers", *settings, "-k", "test_beside or test_right or test_wrong or one_sound_test")
    assert found == {
        "test_beside": "passed",
        "test_right": "passed",
        "test_wrong": "failure",
        "one_sound_test": "passed",
    }
    assert "assert 'J1' == 'J2'" in Path("report.xml").read_text(encoding="utf-8")


@pytest.mark.weekly
def test_a_learners_conftest_stays_and_one_line_makes_it_work():
    conftest = Path("answers/conftest.py")
    conftest.parent.mkdir()
    conftest.write_text("MINE = 1\n", encoding="utf-8")
    advice = jobkit("start", "ex60").splitlines()[-2]
    jobkit("check")
    assert conftest.read_text(encoding="utf-8") == "MINE = 1\n"
    conftest.write_text(f"MINE = 1\n{advice.rpartition(': ')[2]}\n", encoding="utf-8")
    assert f"{len(EXERCISE.checks)} tests collected" in run_pytest("answers", "--collect-only").stdout


@pytest.mark.weekly
def test_answers_of_an_earlier_release_work_after_a_check():
    ANSWER.parent.mkdir()
    ANSWER.write_text(OWN_ANSWER, encoding="utf-8")
    jobkit("check", "ex60")
    assert run_pytest("answers").returncode == 0


@pytest.mark.weekly
def test_start_names_its_own_python_if_the_path_has_another_pytest(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(shutil, "which", lambda _: "/elsewhere/pytest")
    assert sys.executable in jobkit("start", "ex60").splitlines()[-2]


@pytest.mark.weekly
def test_a_pytest_without_jobkit_says_what_to_do():
    start(OWN_ANSWER)
    Path("without_jobkit.py").write_text("import sys\nsys.modules['webui'] = None\n", encoding="utf-8")
    done = run_pytest("answers", "-o", "pythonpath=.", "-p", "without_jobkit")
    assert done.returncode == pytest.ExitCode.USAGE_ERROR
    assert "Activate jobkit's virtual environment" in done.stdout


@pytest.mark.weekly
def test_an_exercises_own_folder_says_how_to_start():
    said = run_pytest(str(catalogue.find("tenants_and_cost").folder), cwd=ROOT).stdout
    assert "jobkit start tenants_and_cost\n    pytest answers/tenants_and_cost.py" in said


@pytest.mark.weekly
def test_pdb_stops_in_the_answer_and_not_in_the_grader():
    start(TRUSTS_ZOMBIES)
    done = run_pytest(f"{ANSWER}::zombie_completes", "--pdb", typed="p token\ncontinue\n")
    assert "(Pdb) 'J1:1'" in done.stdout
    assert done.stdout.count("(Pdb) ") == 2
    assert "1 failed" in done.stdout


@pytest.mark.weekly
def test_quitting_the_debugger_ends_the_run_and_keeps_the_failure():
    start(TRUSTS_ZOMBIES)
    done = run_pytest("answers", "--pdb", typed="quit\n")
    assert done.returncode == pytest.ExitCode.INTERRUPTED
    assert "1 failed" in done.stdout
    assert done.stdout.count("(Pdb) ") == 1


@pytest.mark.weekly
def test_a_learners_queue_py_doesnt_hide_pythons():
    start(OWN_ANSWER)
    Path("answers/queue.py").write_text("MINE = 1\n", encoding="utf-8")
    assert run_pytest("answers").returncode == 0


@pytest.mark.weekly
def test_a_run_whose_chosen_checks_all_wait_fails_and_names_what_they_wait_for():
    jobkit("start", "ex60")
    done = run_pytest("answers", "-k", "task3")
    assert done.returncode == 1
    assert "failed_and_ready can't run until the check handed_out passes." in done.stdout


@pytest.mark.weekly
def test_a_waiting_check_fails_the_run_beside_one_that_passes():
    start(TRUSTS_ZOMBIES)
    found = outcomes(f"{ANSWER}::happy_path", f"{ANSWER}::third_attempt")
    assert found == {"happy_path": "passed", "third_attempt": "failure"}


@pytest.mark.weekly
def test_x_stops_at_the_report_of_jobkit_check_if_that_check_is_chosen():
    start(TRUSTS_ZOMBIES)
    jobkit("check", "ex60")  # the first one also shows the task that the answer has reached
    assert jobkit("check", "ex60") in run_pytest("answers", "-x").stdout
    assert outcomes(f"{ANSWER}::made_up_token", "-x") == {"made_up_token": "failure"}


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("short", "answer"),
    [
        ("ex60", OWN_ANSWER.replace("return job_id", "return print(6 * 7, 'ms') or job_id")),
        ("newest_wins", "def sync_contact(new, crm): print(6 * 7, 'ms'); crm.put(new.contact, new.email, 1)"),
    ],
    ids=["class", "job"],
)
def test_s_shows_what_a_passing_answer_prints(short: str, answer: str):
    jobkit("start", short)
    Path("answers", f"{catalogue.find(short).id}.py").write_text(answer, encoding="utf-8")
    done = run_pytest("answers", "-s", "-k", "happy_path")
    assert (done.returncode, done.stdout.count("42 ms")) == (0, 1)


@pytest.mark.weekly
def test_a_file_that_matches_no_exercise_is_named_but_not_a_backup():
    start(OWN_ANSWER)
    jobkit("reset", "ex60")
    ANSWER.rename("answers/tokens.py")
    said = run_pytest("answers").stdout
    assert "answers/tokens.py matches no exercise." in said
    assert said.count("matches no exercise") == 1


@pytest.mark.weekly
def test_the_commands_that_are_printed_for_a_teachers_exercise_work():
    jobkit("new-exercise", "gate", "--exercises", "my own")
    *_, with_pytest, with_jobkit = jobkit("start", "ex51", "--exercises", "my own").splitlines()
    report = jobkit(*shlex.split(with_jobkit.partition("then: jobkit ")[2]))
    assert "0 of 4 points" in report
    assert report.endswith(with_jobkit.partition("then: ")[2] + "\n")
    words = shlex.split(with_pytest.rpartition("pytest ")[2].replace(os.sep, "/"))
    assert "0 of 4 points" in run_pytest(*words).stdout

    refusal = jobkit("solution", "ex51", "--exercises", "my own")
    assert refusal.endswith("jobkit hint ex51 " + with_jobkit.partition("ex51 ")[2] + "\n")
