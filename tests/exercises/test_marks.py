"""Holes that short scripts leave: a lease expired without the lock, a late repeat of a token, long runs."""

import re
from pathlib import PurePosixPath

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.records import Verdict
from tests.exercises.graded_answers import patient
from tests.exercises.sample_answers import changed

pytestmark = pytest.mark.slow

FILE = PurePosixPath("answers/answer.py")
METHODS = ("submit", "poll", "complete", "fail", "cancel", "retry_dead", "view", "dead_letters")
# By exercise: the check that looks for a repeated token, and the solution's token.
TOKENS = {
    "coding_round": ("fresh_token", None),
    "your_own_queue": ("same_instant", 'f"T{self.hand_outs}"'),
}
COMPUTE = """
from time import thread_time
def compute(seconds):
    end = thread_time() + seconds
    while thread_time() < end:
        pass
"""


def one_check(exercise, name, source, seed=1):
    result = runner.run(
        runner.restrict_to_check(exercise, name), source.encode(), FILE, is_learners=False, seed=seed
    )
    return result.checks[0]


def expiring_first(exercise, method):
    """Return the solution in which this method expires leases before it takes the lock, and again after."""
    lock = rf"(def {method}\(.*?\n)(        with self._?lock:)"
    return re.sub(
        lock, r"\1        self._expire_due()\n\2", exercise.text("solution.py"), count=1, flags=re.DOTALL
    )


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("name", "method"),
    [*(("your_own_queue", method) for method in METHODS), ("coding_round", "fail")],
)
def test_a_method_that_expires_leases_before_it_takes_the_lock_fails_a_race(name, method):
    exercise = patient(find(name))
    source = expiring_first(exercise, method)
    check = one_check(exercise, "own_hand_out", source)
    assert check.verdict is Verdict.FAIL

    replayed = runner.replay(exercise, source.encode(), FILE, f"{check.name}/{check.schedule}").checks[0]
    assert (replayed.verdict, replayed.trace) == (Verdict.FAIL, check.trace)


@pytest.mark.weekly
def test_expiring_in_a_locked_step_of_its_own_passes_that_race():
    exercise = patient(find("your_own_queue"))
    first = "        with self.lock:\n            self._expire_due()\n"
    source = changed(
        exercise.text("solution.py"), ('        error = "failed"', first + '        error = "failed"')
    )
    assert one_check(exercise, "own_hand_out", source).verdict is Verdict.PASS


def token_check(name, token, seed=1):
    """Return the result of an exercise's check on tokens, for its solution with another token."""
    exercise = patient(find(name))
    check_name, old = TOKENS[name]
    source = exercise.text("solution.py")
    if old:
        source = changed(source, (old, token))
    else:  # the token is a property of the job, so it has to stay the same during a lease
        remembered = f"TOKENS.setdefault((id(self), self.generation), (self, {token}))[1]"
        source = changed(source, ('f"{self.id}:{self.generation}"', remembered)) + "\nTOKENS = {}\n"
    return one_check(exercise, check_name, f"{source}\nimport random, uuid\n", seed)


@pytest.mark.weekly
@pytest.mark.parametrize("name", TOKENS)
def test_random_tokens_pass_only_if_they_are_long_enough(name):
    assert token_check(name, "uuid.uuid4().hex").verdict is Verdict.PASS
    assert token_check(name, "str(random.randint(10_000, 99_999))").how == "token again, later"


@pytest.mark.parametrize(
    ("token", "leases"),
    [
        ('f"T{self.hand_outs % 1_000}"', ["lease 1, of J1 -> token 'T1'", "lease 1,001, of J1 -> token 'T1'"]),
        ('f"{job.id}{job.attempts}"', ["lease 11, of J11 -> token 'J111'", "lease 121, of J1 -> token 'J111'"]),
        (
            'f"{job.id}:{job.attempts % 1_000}"',
            ["lease 1, of J1 -> token 'J1:1'", "lease 1,144, of J1 -> token 'J1:1'"],
        ),
    ],
    ids=["counter", "glued", "counter of a job"],
)
def test_a_token_that_repeats_late_is_shown_with_both_leases(token, leases):
    assert list(token_check("your_own_queue", token).trace[1:]) == leases


@pytest.mark.weekly
def test_tokens_that_repeat_by_chance_get_the_same_verdict_each_time():
    traces = {token_check("your_own_queue", "str(random.randrange(100_000))", seed).trace for seed in (1, 2)}
    assert len(traces) == 1


@pytest.mark.weekly
@pytest.mark.parametrize("token", ["random.randint(0, 999_999)", "random.randint(100_000, 999_999)"])
def test_six_random_digits_are_too_few(token):
    assert token_check("your_own_queue", f"str({token})").how == "token again, later"


def with_first_line_in_poll(line):
    first = "        if not worker_id.strip():\n"
    return changed(find("your_own_queue").text("solution.py"), (first, f"        {line}\n{first}"))


@pytest.mark.weekly
@pytest.mark.parametrize("name", ["same_instant", "any_calls_4"])
def test_a_print_in_each_of_a_thousand_polls_costs_no_points(name):
    source = with_first_line_in_poll("print(self.jobs, 'x' * 300)")
    assert one_check(patient(find("your_own_queue")), name, source).verdict is Verdict.PASS


@pytest.mark.weekly
@pytest.mark.parametrize("name", ["same_instant", "any_calls_4"])
@pytest.mark.parametrize(
    ("line", "verdict"),
    [("compute(0.0015)", Verdict.PASS), ("while self.hand_outs == 900: pass", Verdict.STOPPED)],
    ids=["slow", "endless"],
)
def test_the_time_limit_applies_to_one_call_and_not_to_a_thousand(name, line, verdict):
    assert one_check(find("your_own_queue"), name, with_first_line_in_poll(line) + COMPUTE).verdict is verdict
