"""An edit breaks a check that passed before: the report shows the edit, and says only what it has seen."""

import json
import os
from pathlib import Path

import pytest
from click.testing import CliRunner

from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.records import CheckResult, Result, Verdict
from exercises.grader.judging.replies import source_line
from exercises.grader.reports.report import format_report_for_verdicts_file
from tests.exercises.own_queue_stages import STARTER, after_task
from tests.exercises.sample_answers import changed
from webui.cli import main

pytestmark = pytest.mark.usefixtures("known_passes")

EXERCISE = find("your_own_queue")
FILE = AnswerFile.of(EXERCISE, Path())
MAX_FOR_MIN = ("at + min(backoff", "at + max(backoff")
SLIP = "job.run_at = at + max(backoff, self.policy.max_backoff_millis)"
PASSED_BEFORE = "Task 2 passed earlier, but now fails."
CHANGES = "Your changes since the version that passed:"
BROKEN_RULE = "After a job's lease has expired, the next poll must return that job again."
GUESSES = ("common cause", "Common causes", "Hint 1")


@pytest.fixture(autouse=True)
def own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    jobkit("start", "your_own_queue")


def jobkit(*words):
    return CliRunner().invoke(main, words, catch_exceptions=False).output


def check(*sources, options=()):
    """Save and check each source in turn, and return the last report."""
    for source in sources:
        FILE.path.write_text(source, encoding="utf-8")
        report = jobkit("check", "your_own_queue", *options)
    return report


def first_steps_in(text):
    """Return the numbers of the tasks whose first step the text quotes."""
    unwrapped = " ".join(text.split())
    return [task.number for task in EXERCISE.tasks if task.first_step in unwrapped]


def number_of(text, source):
    return next(number for number, line in enumerate(source.splitlines(), start=1) if text in line)


@pytest.mark.slow
def test_a_slip_that_breaks_an_earlier_task_is_shown_with_its_call_and_its_line():
    slipped = changed(after_task(4), MAX_FOR_MIN)
    # This save has the slip already, and still passes task 3.
    halfway = changed(slipped, (" and job.run_at <= now", ""))
    report = check(after_task(3), halfway, slipped)

    assert "task 4 of 8" in report
    assert f"{PASSED_BEFORE} After poll, J1's run_at is 65,000 ms" in report
    assert f"Look at {FILE.path}:{number_of(SLIP, slipped)}\n    {SLIP}\n" in report
    assert f"+        {SLIP}" in check(slipped, options=["--all"]).partition(CHANGES)[2]

    hint = jobkit("hint")
    assert BROKEN_RULE in " ".join(hint.split())
    assert f"{FILE.path}:{number_of(SLIP, slipped)}" in hint
    assert [guess for guess in GUESSES if guess in report + hint] == []
    assert first_steps_in(report + hint) == []
    assert "Task 4 of 8: backoff" in jobkit("start", "your_own_queue")
    assert Progress.read(Path()).has_built(3)


@pytest.mark.slow
def test_a_known_mistake_of_the_current_task_is_offered_beside_the_changed_line():
    report = check(after_task(3), changed(after_task(4), ("job.run_at <= now", "job.run_at < now")))
    assert "Task 1 passed earlier" in report
    assert "job.run_at < now" in report.partition("Look at")[2]
    assert EXERCISE.find_mistake("ready_after_its_run_at").title in jobkit("hint")


@pytest.mark.slow
def test_a_known_mistake_belongs_to_the_task_of_its_key_check():
    report = check(after_task(1), changed(after_task(2), ("job.attempts += 1", "pass")))
    assert "Task 1 passed earlier" in report
    assert EXERCISE.find_mistake("attempt_miscounted").title in jobkit("hint")


@pytest.mark.slow
def test_a_known_mistake_of_the_broken_task_is_not_offered():
    report = check(after_task(3), changed(after_task(4), ("now >= job.lease_until", "now > job.lease_until")))
    assert "now > job.lease_until" in report.partition("Look at")[2]
    assert [guess for guess in GUESSES if guess in report + jobkit("hint")] == []
    assert json.loads(jobkit("check", "your_own_queue", "--json"))["diagnosis"] is None


@pytest.mark.slow
def test_an_edit_that_repeats_tokens_is_told_so_in_any_task():
    report = check(after_task(3), changed(after_task(4), ('f"T{self.hand_outs}"', 'f"T{self.hand_outs // 2}"')))
    assert "Task 3 has passed before" in report
    assert "The same token was issued twice." in report


IMPORT = """def import_sales(context, source, db):
    start = 0
    while page := source.read(start):
        for product, cents in page:
            db.execute("INSERT OR IGNORE INTO sales VALUES (?, ?, ?)", (start, product, cents))
            start += 1
        db.commit()
"""


@pytest.mark.slow
def test_a_checkpoint_before_the_commit_gets_its_cause_and_its_deciding_steps():
    early = changed(
        IMPORT,
        ("start = 0", "start = int(context.lease.checkpoint or 0)"),
        ("db.commit()", "context.checkpoint(str(start))\n        db.commit()"),
    )
    for source in (IMPORT, early):
        AnswerFile.of(find("resumable_import"), Path()).path.write_text(source, encoding="utf-8")
        report = jobkit("check", "resumable_import")

    assert "Task 2 has passed before" in report
    assert "A  context.checkpoint('3') -> True\n  A  crashes before db.commit" in report
    assert "B  source.read(3)" in report
    assert "more steps" in report
    assert "The retry skips rows that were never committed." in report
    assert "+        context.checkpoint(str(start))" in jobkit("check", "resumable_import", "--all")
    assert "Hint 1 of 3" in jobkit("hint")


PAY = "SEEN = set()\ndef pay(bank, lease):\n    bank.pay(lease)\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("edited", "is_an_attempt"),
    [
        (after_task(3) + PAY, False),
        (after_task(3).replace("job.last_error = error", "job.last_error = error; delay = 0") + PAY, True),
        (after_task(3) + "DELAY = 0\n", True),
    ],
    ids=["only pay", "pay and the queue", "another edit"],
)
def test_writing_pay_is_no_attempt_at_the_next_task(edited, is_an_attempt):
    with_a_typo = f"{after_task(3)}def pay(:"
    assert ("Task 4 fails." in check(after_task(3), with_a_typo, edited)) == is_an_attempt


@pytest.mark.slow
def test_the_fields_of_json_stay():
    fields = json.loads(check(after_task(3), changed(after_task(4), MAX_FOR_MIN), options=["--json"]))
    assert list(fields) == ["points", "possible", "passed", "exercise", "path", "checks", "diagnosis"]
    assert list(fields["checks"][0])[-3:] == ["schedule", "note", "hidden"]


@pytest.mark.slow
def test_without_a_terminal_check_before_no_task_is_announced_as_done():
    """With --json, as under pytest, the progress doesn't note that a task was shown."""
    check(after_task(3), options=["--json"])
    report = check(changed(after_task(4), MAX_FOR_MIN))
    assert report.startswith("your_own_queue: Build your own queue, task 4 of 8")


@pytest.mark.slow
def test_in_a_cell_the_lines_are_those_of_the_cell():
    slipped = changed(after_task(4), MAX_FOR_MIN)
    assert f":{number_of(SLIP, slipped) + 1}\n    {SLIP}\n" in check(
        after_task(3), slipped, options=["--in-cell"]
    )


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("kept", [STARTER.encode(), b"def (", b"# coding: rot13", None], ids=str)
def test_without_a_kept_version_that_passes_the_report_is_the_usual_one(kept):
    check(after_task(3))
    version = FILE.list_passing_versions()[3]
    version.unlink()
    if kept:
        version.write_bytes(kept)
    else:
        version.mkdir()

    report = check(changed(after_task(4), MAX_FOR_MIN))
    assert "task 2 of 8" in report
    assert "Task 2 fails." in report
    assert "Your changes" not in report


@pytest.mark.slow
def test_a_failure_of_the_own_task_keeps_its_guessed_cause():
    report = check(after_task(3), changed(after_task(4), ("(job.attempts - 1)", "job.attempts")))
    assert "Task 4 fails." in report
    assert "A common cause of this failure" in jobkit("hint")


@pytest.mark.slow
def test_a_failure_of_the_own_task_without_a_cause_shows_its_line():
    slip = "job.run_at = at + 7 * min(backoff"
    report = check(after_task(3), changed(after_task(4), ("job.run_at = at + min(backoff", slip)))
    assert "Task 4 fails." in report
    assert slip in report


@pytest.mark.slow
def test_an_exception_is_named_as_the_cause():
    report = check(after_task(3), changed(after_task(4), ("at + min(backoff", "at + min(backof")))
    assert PASSED_BEFORE in report
    assert "_end_attempt stops with an error. NameError" in report


@pytest.mark.slow
def test_a_repair_of_a_changed_line_names_the_cause_with_its_hints():
    slipped = changed(after_task(4), ("token != job.token", "token is not job.token"))
    report = check(after_task(3), slipped)
    assert "passed earlier" in report
    assert "token is not job.token" in report.partition("Look at")[2]
    hint = jobkit("hint")
    assert "The mistake in your code: Values are compared with `is` instead of `==`." in hint
    assert "Hint 1 of 3: Find each `is`" in hint


@pytest.mark.slow
def test_a_new_method_without_self_gets_its_repair():
    report = check(after_task(1), changed(after_task(2), ("def _expire_due(self)", "def _expire_due()")))
    assert "Task 1 passed earlier" in report
    assert "def _expire_due(self) -> int:   <-- corrected" in report


@pytest.mark.weekly
def test_an_endless_loop_shows_where_it_was_stopped():
    loop = "while job.run_at < at + 1:\n            backoff += 0"
    report = check(after_task(3), changed(after_task(4), ("job.run_at = at + min(", f"{loop}\n        min(")))
    assert "didn't return" in report
    assert ", in _end_attempt" in report


@pytest.mark.slow
def test_a_view_that_never_returns_is_not_blamed():
    hangs = (
        "        return JobView(",
        "        while job.attempts == 7:\n            pass\n        return JobView(",
    )
    report = check(after_task(3), changed(after_task(3), ("attempts += 1", "attempts += 7"), hangs))
    assert "Expected: attempt 1. Got: attempt 7." in report


@pytest.mark.slow
def test_a_method_that_has_gone_missing_is_a_setback_and_no_task_to_begin():
    report = check(after_task(3), changed(after_task(3), ("def complete(", "def finish(")))
    assert "Task 1 has passed before" in report
    assert "There is no JobQueue.complete" in report
    assert "-    def complete(" in report
    assert first_steps_in(report + jobkit("hint")) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "rest", ["", "# my class\n", "(", STARTER.partition("class JobQueue")[0]], ids=range(4)
)
def test_an_emptied_answer_is_told_how_to_go_back_and_nothing_about_a_task(rest):
    for said in (check(after_task(1), rest), jobkit("hint")):
        assert "press Go back" in said
        assert str(FILE.list_passing_versions()[1]) in said
        assert EXERCISE.tasks[1].first_step[:20] not in said


@pytest.mark.slow
def test_an_emptied_answer_is_told_its_latest_copy_that_has_code():
    assert "jobkit reset your_own_queue" in check("")
    assert "Go back" not in check("import time")

    check(after_task(1))
    latest = FILE.back_up(after_task(2).encode())
    older = FILE.back_up(STARTER.encode())
    os.utime(older, (0, 0))
    FILE.back_up(b"")
    assert str(latest) in check("")


@pytest.mark.slow
def test_a_learner_who_goes_back_works_on_from_that_version():
    check(after_task(2), after_task(3), after_task(4), after_task(2))
    assert "passed earlier" not in check(after_task(2) + "# once more\n")

    report = check(after_task(3) + "# once more\n", changed(after_task(4), MAX_FOR_MIN))
    assert PASSED_BEFORE in report


@pytest.mark.weekly
def test_a_race_after_the_last_task_shows_the_line_that_lost_its_lock():
    finished = after_task(8).replace("a job needs a type", "name a type")
    unlocked = changed(
        finished,
        (
            "with self.lock:\n            now = self._expire_due()\n            ready",
            "if True:\n            now = self._expire_due()\n            ready",
        ),
    )
    report = check(finished, changed(unlocked, ("self.hand_outs = 0", "self.hand_outs = 100")))
    assert "Task 8 has passed before" in report
    changes = jobkit("check", "your_own_queue", "--all").partition(CHANGES)[2]
    assert "-        with self.lock:\n  +        if True:" in changes


@pytest.mark.slow
def test_a_rehearsal_shows_no_edit():
    check(after_task(3))
    jobkit("start", "your_own_queue", "--clock", "--minutes", "30", "--no-hints")
    report = check(changed(after_task(4), MAX_FOR_MIN))
    assert "<-- here" in report
    assert "changes" not in report
    assert "jobkit hint" not in report


@pytest.mark.slow
def test_an_answer_that_moves_the_clock_is_told_where():
    moves = "self.time.advance(min(backoff, self.policy.max_backoff_millis))"
    source = changed(after_task(4), (SLIP.replace("max(", "min("), moves))
    report = check(after_task(3), source)
    assert "Your code changes an object that it was given: it moves the clock." in report
    assert f"your line  {FILE.path}:{number_of(moves, source)}" in report
    assert "common cause" not in report


@pytest.mark.slow
def test_an_answer_can_move_a_clock_of_its_own():
    own_clock = "ManualClock().advance(1)\n        job.run_at = at + 7 * min("
    assert "was given" not in check(changed(after_task(4), ("job.run_at = at + min(", own_clock)))


@pytest.mark.slow
def test_an_answer_that_changes_its_policy_is_told_so():
    source = changed(
        after_task(4),
        ("@dataclass(frozen=True, slots=True)\nclass RetryPolicy", "@dataclass\nclass RetryPolicy"),
        (
            "backoff = self.policy.base",
            "self.policy.base_backoff_millis *= 2\n        backoff = self.policy.base",
        ),
    )
    said = "the RetryPolicy's base_backoff_millis is 2_000, but the check set it to 1_000."
    assert said in " ".join(check(source).split())


@pytest.mark.slow
def test_an_assignment_to_the_frozen_policy_gets_no_advice_to_copy_it():
    report = check(
        changed(after_task(4), ("backoff = self", "self.policy.max_attempts += 1\n        backoff = self"))
    )
    assert "_end_attempt assigns to the policy." in report


@pytest.mark.slow
def test_an_error_in_a_decorator_is_shown_at_the_decorator():
    source = changed(after_task(4), ("    def view(", "    @lockd\n    def view("))
    assert f"{FILE.path}:{number_of('@lockd', source)}, in JobQueue" in check(source)


SUCCEEDS = "job.status = JobStatus.SUCCEEDED"


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("task", "deleted", "method"),
    [
        (3, SUCCEEDS, "complete"),
        (3, "job.status = JobStatus.RUNNING", "poll"),
        (6, "job.attempts = 0", "retry_dead"),
        (8, "self.jobs[job.id] = job", "submit"),
    ],
)
def test_a_deleted_line_gets_its_method_named_and_is_among_the_changes(task, deleted, method):
    report = check(after_task(task - 1), changed(after_task(task), (deleted, "")))
    assert f"Look at {method} in {FILE.path}" in report
    assert "To see your changes since the version that passed, add --all." in report
    changes = jobkit("check", "your_own_queue", "--all").partition(CHANGES)[2]
    assert f"-        {deleted}\n" in changes


LONG = "backoff = min(self.policy.max_backoff_millis,{gap}self.policy.base_backoff_millis * 2 {slip})"


@pytest.mark.slow
@pytest.mark.parametrize("gap", [" ", "\n            "], ids=["one line", "two lines"])
@pytest.mark.parametrize("slip", ["^ (job.attempts - 1)", "** (job.attempts - 1) // 0"])
def test_a_long_statement_is_quoted_to_its_end(slip, gap):
    right = "backoff = self.policy.base_backoff_millis * 2 ** (job.attempts - 1)"
    source = changed(after_task(4), (right, LONG.format(gap=gap, slip=slip)))
    assert LONG.format(gap=" ", slip=slip) in check(source)


@pytest.mark.parametrize(("gap", "ending"), [(" ", "x)"), ("\n", "x" * 81 + " ...")], ids=["one", "two"])
def test_a_long_statement_is_recorded_as_in_earlier_releases(gap, ending):
    line = source_line((1, "poll"), f"f(1,{gap}{'x' * 100})".splitlines())
    result = Result("your_own_queue", "", (CheckResult("a", 1, 1, "", Verdict.FAIL, line=line),))
    assert format_report_for_verdicts_file(result).endswith(ending)
    assert list(result.as_json()["checks"][0]["line"]) == ["number", "function", "text"]
