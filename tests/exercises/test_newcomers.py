"""The coding round as a newcomer answers it, unlike the kit's mutants. The reports on its slips are true."""

from functools import cache
from pathlib import Path

import pytest

from exercises.grader.judging import catalogue, runner
from exercises.grader.judging.records import Result, Verdict
from exercises.grader.verify.grading_pool import grade_answers as graded_once
from tests.cases import one_in
from tests.exercises.graded_answers import report_text, run_alone

pytestmark = pytest.mark.slow

EXERCISE = catalogue.find("coding_round")
ANSWER = Path(__file__).with_name("newcomers_queue.txt").read_text(encoding="utf-8")
Edit = tuple[str, str]

LOCK = "        with self.lock:\n"
NO_LOCK = "        if True:\n"
OWN_LOCK = "        with threading.Lock():\n"
METHODS = ("submit", "poll", "complete", "fail", "cancel", "retry_dead", "view", "dead_letters")
TWO_LOCKS = ("        self.n = 0\n", "        self.n = 0\n        self.second = threading.RLock()\n")
PLAIN_LOCK = ("threading.RLock()", "threading.Lock()")


def in_method(name: str, old: str, new: str) -> Edit:
    """The edit that replaces the first such text in one method."""
    before = ANSWER[ANSWER.index(f"    def {name}(") :].partition(old)[0]
    return before + old, before + new


def unlocked(name: str, new: str = NO_LOCK) -> Edit:
    """One method with something else than the lock."""
    return in_method(name, LOCK, new)


def flagged(wait: str) -> tuple[Edit, ...]:
    """The queue with a flag of its own in place of the lock."""
    kind = f"""class Busy:
    def __init__(self):
        self.busy = False

    def __enter__(self):
        while self.busy:
{wait}        self.busy = True

    def __exit__(self, *_):
        self.busy = False


class JobQueue:
"""
    return (
        ("class JobQueue:\n", kind),
        ("threading.RLock()", "Busy()"),
        ("import threading\n", "import threading\nimport time\n"),
    )


SWEPT = f"{LOCK}            now = self._sweep()\n"
KEY = '(-j["priority"], j["run_at"], j["n"])'
NEW_TOKEN = 'f"t{self.t}"'  # noqa: S105  a text of the answer
RETURNED = '            j["attempts"] = 0\n            j["run_at"] = now\n'
REJECTED = "raise IllegalStateError(token)"
COMPLETED = '            j["status"] = "SUCCEEDED"\n'
BUSY = """        if not self.lock.acquire(blocking=False):
            return None
        self.lock.release()
"""
TURNS: dict[str, tuple[str, tuple[Edit, ...]]] = {
    "complete does not sweep": ("complete_looks_away", (in_method("complete", "self._sweep()", "pass"),)),
    "an assertion": ("another_error", ((REJECTED, "raise AssertionError('not yours')"),)),
    "no reason": ("expiry_without_reason", (('"lease expired"', 'j["error"]'),)),
    "another reason": ("expiry_in_other_words", (('"lease expired"', '"expired"'),)),
    "only poll without it": ("poll_unlocked", (unlocked("poll"),)),
    "a lock for each call": ("lock_per_call", tuple(unlocked(name, OWN_LOCK) for name in METHODS)),
    "two orders": (
        "two_locks_in_two_orders",
        (
            unlocked("poll", "        with self.lock, self.second:\n"),
            unlocked("fail", "        with self.second, self.lock:\n"),
            TWO_LOCKS,
        ),
    ),
    "busy": ("gives_up_when_busy", (unlocked("poll", BUSY + LOCK),)),
    "0 means now": (
        "zero_means_now",
        (("now if run_at_millis is None else run_at_millis", "run_at_millis or now"),),
    ),
    "the past means now": (
        "past_means_now",
        (("now if run_at_millis is None else run_at_millis", "max(now, run_at_millis or 0)"),),
    ),
    "what is over means now": (
        "past_means_now",
        (
            (
                "now if run_at_millis is None else run_at_millis",
                "run_at_millis if run_at_millis and run_at_millis > now else now",
            ),
        ),
    ),
    "a token for each job": ("token_by_job", ((NEW_TOKEN, "f\"t of {j['id']}\""),)),
    "a token for each worker": ("token_by_worker", ((NEW_TOKEN, "'of ' + worker_id"),)),
    "a token for each attempt": ("token_by_attempt", ((NEW_TOKEN, "f\"attempt {j['attempts']}\""),)),
    "the time as token": ("token_from_the_clock", ((NEW_TOKEN, 'f"t{now}"'),)),
    "priority upside down": ("lowest_priority_first", ((KEY, KEY.replace("-", "")),)),
    "run_at left out": ("run_at_not_compared", ((KEY, '(-j["priority"], j["n"])'),)),
    "token kept": (
        "token_outlives_its_lease",
        (
            ('        j["token"] = None\n        if', "        if"),
            ('j["status"] != "RUNNING" or j["token"] != token', 'j["token"] != token'),
        ),
    ),
    "no lock": ("no_lock_anywhere", tuple(unlocked(name) for name in METHODS)),
    "only poll has it": ("not_every_method_locks", tuple(unlocked(name) for name in METHODS if name != "poll")),
    "the sweep first, then the lock": (
        "sweep_outside_the_lock",
        (in_method("poll", SWEPT, f"        now = self._sweep()\n{LOCK}"),),
    ),
    "cancel of RUNNING": (
        "cancel_of_running",
        (('if j["status"] != "PENDING":', 'if j["status"] not in ("PENDING", "RUNNING"):'),),
    ),
    "error cleared": (
        "error_cleared_on_return",
        ((RETURNED, RETURNED + '            j["error"] = None\n'),),
    ),
    "run_at kept": ("run_at_kept_on_return", ((RETURNED, '            j["attempts"] = 0\n'),)),
    "moved to the end": (
        "back_to_the_end",
        ((RETURNED, RETURNED + "            self.jobs[job_id] = self.jobs.pop(job_id)\n"),),
    ),
    "linear": ("linear_backoff", (('2 ** (j["attempts"] - 1)', 'j["attempts"]'),)),
    "never longer": ("constant_backoff", ((' * 2 ** (j["attempts"] - 1)', ""),)),
}
FLAGS = {
    "a flag": flagged("            pass\n"),
    "a flag, and a nap": flagged("            time.sleep(0.001)\n"),
}


def changed(text: str, *edits: Edit) -> str:
    """The text with one place after the other replaced."""
    for old, new in edits:
        assert text.count(old) == 1, old
        text = text.replace(old, new)
    return text


@cache
def graded(*edits: Edit) -> Result:
    """The newcomer's answer with these edits, graded."""
    [result] = graded_once(EXERCISE, [changed(ANSWER, *edits)])
    return result


def graded_turn(turn: str) -> Result:
    return graded(*TURNS[turn][1])


@pytest.mark.long
def test_the_newcomer_s_own_answer_is_right() -> None:
    """Else the turns below would prove nothing."""
    assert graded().passed


@pytest.mark.sampled(1)
@pytest.mark.parametrize("turn", one_in(14, TURNS))
def test_a_wrong_turn_fails_and_is_called_by_its_name(turn: str) -> None:
    """Without a word that its own trace disproves."""
    found = graded_turn(turn).diagnosis
    assert found is not None
    assert (found.misconception, found.rivals, found.against) == (TURNS[turn][0], (), ())


@pytest.mark.long
@pytest.mark.parametrize("turn", FLAGS)
def test_a_flag_in_place_of_a_lock_is_caught_and_never_called_by_another_name(turn: str) -> None:
    """Its gap is narrow: which checks find it depends on how it is built, and so does whether it is named."""
    result = graded(*FLAGS[turn])
    by_a_gap = [check for check in result.checks if ", by a gap, no lock" in check.how]
    assert by_a_gap
    assert result.diagnosis is None or result.diagnosis.misconception == "flag_for_a_lock"


@pytest.mark.long
@pytest.mark.parametrize("turn", ["a token for each job", "a token for each worker", "the time as token"])
def test_a_repeated_token_is_headlined_by_the_promise_about_tokens(turn: str) -> None:
    """It breaks no promise about leases, rests or order, so none of these checks fails."""
    failed = graded_turn(turn).list_checks_with_verdict(Verdict.FAIL)
    assert failed[0] == "fresh_token"
    assert {*failed} <= {"fresh_token", "dead_and_back", "any_tokens", "own_hand_out"}


def test_a_crash_where_threads_meet_is_reported_in_python_s_words() -> None:
    """It is no refusal, and the message says what was changed meanwhile."""
    checks = graded_turn("only poll has it").checks
    crash = next(check for check in checks if check.name == "list_and_submit")
    assert "RuntimeError: dictionary changed size during iteration" in crash.got


def test_who_waits_for_a_lock_of_its_own_learns_where_it_took_it() -> None:
    """Both lines, and no talk of a lock that somebody else forgot to give back."""
    found = "        j = self._get(job_id)\n        if"
    first = graded(PLAIN_LOCK, (found, f"{LOCK}    {found}")).checks[0]
    assert first.verdict is Verdict.FAIL
    assert "it tries to acquire a lock in line " in first.got
    assert "that it already acquired in line " in first.got


def reported(*edits: Edit) -> str:
    """The report's words, without the breaks of lines."""
    return " ".join(report_text(graded(*edits), EXERCISE).split())


def test_a_right_refusal_with_another_error_is_called_a_refusal() -> None:
    """It isn't said to accept a wrong token, because the call was refused."""
    words = reported(*TURNS["an assertion"][1])
    assert "Got: AssertionError: not yours" in words
    assert EXERCISE.find_mistake("another_error").title in words


def test_a_crash_is_reported_as_a_crash() -> None:
    """A slip of the pen is no misconception about tokens, and it is the headline."""
    slip = ('j["token"] != token', 'j["tokn"] != token')
    assert graded(slip).diagnosis is None
    assert "_check stops with an error. KeyError: 'tokn'" in reported(slip)


@pytest.mark.parametrize(
    ("error", "how"), [("KeyError", "crashed"), ("ValueError", "raised"), ("IllegalStateError", "raised")]
)
def test_an_error_where_none_is_due_is_a_crash_unless_it_may_be_a_refusal(error: str, how: str) -> None:
    """Nobody refuses the holder by KeyError; a ValueError may be meant."""
    text = changed(ANSWER, (COMPLETED, f"            raise {error}(job_id)\n"))
    assert run_alone(text, "happy_path").how == how


def completes_silently(returned: str) -> str:
    """The answer with a `complete` that returns this instead of raising."""
    checked = "            j = self._check(job_id, token)\n"
    caught = f"            try:\n    {checked}            except IllegalStateError:\n"
    caught += f"                return {returned}\n"
    return changed(ANSWER, in_method("complete", checked, caught))


@pytest.mark.parametrize(("returned", "remark"), [("None", ""), ("False", " (it returned False)")])
def test_a_silent_refusal_is_reported_as_nothing_raised_and_nothing_changed(returned: str, remark: str) -> None:
    """Whoever returns False instead of raising finds it again."""
    assert (
        run_alone(completes_silently(returned), "at_the_instant").got
        == f"no error, and nothing changed{remark}"
    )


def test_a_queue_that_hangs_when_looked_at_is_stopped_after_the_call_that_came_back() -> None:
    """The call that raised nothing stands in the trace as what it was; the look behind it did not end."""
    view = "    def view(self, job_id):\n"
    text = changed(
        completes_silently("None"),
        (view, f"{view}        while self.clock.now() == 1_000:\n            pass\n"),
    )
    exercise = runner.restrict_to_check(EXERCISE, "at_the_instant")
    (check,) = runner.run(exercise, text.encode(), Path("answer.py"), is_learners=False).checks
    assert check.verdict is Verdict.STOPPED
    assert check.trace[-1].endswith("A completes J1 with token t1 -> no error")
