"""The page, the terminal, pytest and a notebook explain a mistake with the same check, sentence and line."""

import json
import re
import subprocess
import sys
from html import unescape
from pathlib import Path
from textwrap import indent

import pytest
from click.testing import CliRunner

from exercises.checking import explain, grade, open_attempt
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import find
from exercises.grader.reports.feedback import Feedback
from exercises.grader.reports.report import MAX_REPORT_LINES
from tests.exercises.own_queue_stages import after_task
from tests.webui.exercise_tab import open_task
from webui.cli import main

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("known_passes", "no_board")]

EXERCISE = find("your_own_queue")
MISTAKES = {
    "a late expiry": (2, "now >= job.lease_until", "now > job.lease_until"),
    "a proved slip": (3, "token != job.token", "token is not job.token"),
    "a guess about a later check": (4, "job.run_at <= now", "job.run_at < now"),
    "a long script": (5, "job.attempts >= self", "job.attempts > self"),
}


def jobkit(*words):
    return CliRunner().invoke(main, ["check", "your_own_queue", *words], catch_exceptions=False).output


def in_one_line(text):
    return " ".join(text.split())


@pytest.mark.sampled(1)
@pytest.mark.parametrize("name", MISTAKES)
def test_every_interface_has_the_same_check_sentence_and_line(name, tmp_path, monkeypatch):
    task, right, wrong = MISTAKES[name]
    source = after_task(task).replace(right, wrong)
    number = next(number for number, text in enumerate(source.splitlines(), start=1) if wrong in text)
    page = open_task(tmp_path, task)
    page.run(source)
    failure = re.search(r'<p id="failure".*?</p>', page.html, re.DOTALL)[0]
    sentence = in_one_line(unescape(re.sub("<.*?>", "", failure)))
    check_name = re.search(r'name="replay" value="\w+ (\w+)', page.html)[1]
    assert f'data-named="{number}"' in page.html

    monkeypatch.chdir(tmp_path)
    terminal = jobkit()
    assert len(terminal.splitlines()) <= MAX_REPORT_LINES
    assert terminal.splitlines()[-1].startswith("Next: fix that")
    cell = "\n".join(line.text for line in Feedback.from_output(jobkit("--as-feedback")).report)
    command = [sys.executable, "-m", "pytest", "answers", "-x"]
    tested = subprocess.run(command, capture_output=True, text=True, check=False).stdout
    for report in terminal, cell, tested:
        assert sentence in in_one_line(report)
        assert re.findall(r"Look at \S+:(\d+)", report) == [str(number)]
    assert f"::{check_name} " in tested
    diagnosis = json.loads(jobkit("--json"))["diagnosis"]
    assert diagnosis is None or diagnosis["check"] == check_name


@pytest.mark.parametrize("name", MISTAKES)
def test_an_explanation_changes_no_verdict_and_an_early_one_agrees_with_it(name, tmp_path):
    task, right, wrong = MISTAKES[name]
    text = after_task(task).replace(right, wrong).encode()
    with open_attempt(EXERCISE, AnswerFile.of(EXERCISE, tmp_path), text) as attempt:
        results = grade(attempt)
        early = explain(attempt, next(check for check in results if check.verdict == "fail"))
        list(results)
        final = explain(attempt)
    assert final.result.checks == attempt.result.checks
    assert (early.sentence, early.lines) == (final.sentence, final.lines)
    assert final.replay.check == final.result.reported_check


def test_a_long_script_and_much_output_fit_and_all_shows_them_whole(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    file = AnswerFile.of(EXERCISE, tmp_path)
    file.start(EXERCISE)
    source = after_task(1).replace("job = ready[0]", "job = min(ready, key=lambda job: job.id)")
    file.path.write_text(source.replace("return job.id", "print('new', job.id); return job.id"))
    report = jobkit()
    assert len(report.splitlines()) <= MAX_REPORT_LINES
    assert "more calls, see --all" in report
    assert "<-- expected a lease on J2" in report
    assert "new J1\n" in report

    whole = jobkit("--all")
    assert "more calls" not in whole
    assert "new J10\n" in whole


def test_the_manuals_report_is_a_real_one(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("JOBKIT_BOARD")
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path))
    task, right, wrong = MISTAKES["a late expiry"]
    file = AnswerFile.of(EXERCISE, tmp_path)
    file.start(EXERCISE)
    file.path.write_text(after_task(task).replace(right, wrong), encoding="utf-8")
    jobkit()  # the first check also announces the task
    manual = (Path(__file__).parents[2] / "docs/reference/course.md").read_text(encoding="utf-8")
    assert indent(jobkit(), "    ") in manual


@pytest.mark.parametrize(
    ("right", "wrong", "says"),
    [
        ("job.attempts += 1", "raise RuntimeError('my words')", "it raised RuntimeError: my words."),
        ("now >= job.lease_until", "is_due(job, now)", "The mistake can also be in is_due, in rules.py."),
        ("    def poll(", "    @forgetful\n    def poll(", "Look at wrapper in answers"),
    ],
    ids=["an error's message", "a helper module", "a decorator"],
)
def test_a_report_leads_to_code_beside_the_method(right, wrong, says, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    file = AnswerFile.of(EXERCISE, tmp_path)
    file.start(EXERCISE)
    file.path.with_name("rules.py").write_text("def is_due(job, now):\n    return now > job.lease_until\n")
    decorator = "def forgetful(f):\n    def wrapper(*args):\n        f(*args)\n    return wrapper\n"
    source = after_task(2).replace("class JobQueue", f"from rules import is_due\n{decorator}class JobQueue")
    file.path.write_text(source.replace(right, wrong), encoding="utf-8")
    report = in_one_line(jobkit())
    assert says in report
    assert ("rules.py" in report) == ("is_due" in wrong)
