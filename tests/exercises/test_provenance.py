"""What an answer's text gives away: whether it is the learner's own. It is read from many threads."""

import gc
import re
import sys
import warnings
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.provenance import find_borrowed_code
from exercises.grader.judging.records import Result, Verdict
from exercises.syntax import parse
from tests.exercises.graded_answers import SHOWN_PATH, grade, report_text
from tests.small_exercise import EXERCISE, OWN_ANSWER, SOLUTION

BUILD = "Write this yourself. From jobqueue, you can import only ManualClock, SystemClock, TimeSource."
OWN_FILES = (
    "Your code opens the exercise's own files, which isn't allowed. "
    "Write your own code, and use the hints if you get stuck."
)
COPIED = (
    "This is the exercise's solution, perhaps with different names. "
    "Write your own code, and use the hints if you get stuck."
)
WRAPPER = """
from jobqueue import JobQueue, RetryPolicy, TimeSource

class TokenQueue:
    def __init__(self, clock):
        self._queue = JobQueue(clock, RetryPolicy(9, 0, 0))
"""


def checked(text: str) -> Result:
    """The text as a learner hands it in."""
    return runner.run(EXERCISE, text.encode(), SHOWN_PATH)


@pytest.mark.slow
def test_a_wrapper_around_the_library_is_refused_in_one_plain_line() -> None:
    """No check runs, no point is earned, the line is shown."""
    result = checked(WRAPPER)
    assert {check.verdict for check in result.checks} == {Verdict.NOT_ATTEMPTED}
    assert {check.reason for check in result.checks} == {BUILD}
    text = report_text(result, EXERCISE)
    assert f"  {BUILD}" in text.splitlines()
    assert "answers/ex60_tokens.py:2" in text


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("import jobqueue", BUILD),
        ("import jobqueue.queue as q", BUILD),
        ("from jobqueue import *", BUILD),
        ("from jobqueue import ManualClock, RetryPolicy", BUILD),
        ("import jobqueue\nclock, kind = jobqueue.ManualClock(), jobqueue.JobQueue", BUILD),
        ("import jobqueue as kit\nclock, kind = kit.ManualClock(), getattr(kit, 'JobQueue')", BUILD),
        ("if __name__ == '__main__':\n    pass\nelse:\n    from jobqueue import JobQueue", BUILD),
        ("from jobqueue.core import TimeSource", BUILD),
        ("def f():\n    from jobqueue import JobQueue", BUILD),
        ("kind = __import__('jobqueue').JobQueue", BUILD),
        ("import importlib\nimportlib.import_module('jobqueue')", BUILD),
        ("import sys\nkind = sys.modules['jobqueue'].JobQueue", BUILD),
        ("import sys\nkind = sys.modules.get('jobqueue.queue').JobQueue", BUILD),
        ("from exercises.staging import queue_driver", OWN_FILES),
        ("import exercises.harness.oracle", OWN_FILES),
    ],
)
def test_an_import_that_does_the_work_is_refused_wherever_it_stands(text: str, says: str) -> None:
    """Only the clocks and what the starter imports may come from the library; nothing from the exercises."""
    found = find_borrowed_code(EXERCISE, text)
    assert found is not None
    assert found[0] == says
    assert found[1] is not None


@pytest.mark.parametrize(
    "text",
    [
        SOLUTION,
        EXERCISE.text("alternatives/random_tokens.py"),
        "# all mine\n" + SOLUTION.replace('"""', "'''"),
        re.sub(r"\bjob\b", "task", re.sub(r"\b_held\b", "_mine", SOLUTION)),
        re.sub(r'^ {8}"""[^"]*"""\n', "", SOLUTION, flags=re.MULTILINE).replace(" -> _Job", ""),
    ],
    ids=["solution", "alternative", "other comments", "other names", "no docstrings"],
)
def test_the_kits_own_answer_is_called_what_it_is(text: str) -> None:
    """Also under other names: it is not attempted, and earns nothing."""
    result = checked(text)
    assert {(check.verdict, check.reason) for check in result.checks} == {(Verdict.NOT_ATTEMPTED, COPIED)}
    assert result.points == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [
        OWN_ANSWER,
        SOLUTION.replace("now >= job", "now > job"),
        EXERCISE.text("starter.py"),
        "from jobqueue import TimeSource",
        "import jobqueues, json",
        "print('import jobqueue')",
        "",
    ],
    ids=["other words", "other comparison", "starter", "allowed", "alike", "in a text", "empty"],
)
def test_what_a_learner_may_write_meets_no_objection(text: str) -> None:
    """One place that differs is enough to be somebody's own work."""
    assert find_borrowed_code(EXERCISE, text) is None


@pytest.mark.slow
@pytest.mark.parametrize(
    "demo",
    [
        "from jobqueue import ManualClock",
        "from jobqueue.clock import ManualClock, SystemClock",
        "import jobqueue\nif __name__ == '__main__':\n    clock = jobqueue.ManualClock()",
        "if __name__ == '__main__':\n    from jobqueue import JobQueue, ManualClock\n    raise SystemExit",
    ],
)
def test_an_answer_can_import_a_clock_and_have_a_demo(demo: str) -> None:
    assert checked(f"{OWN_ANSWER}\n{demo}\n").passed


DRAWS = """
import os, random, secrets, uuid
class TokenQueue:
    def __init__(self, clock):
        drawn = [random.random(), random.Random().random(), secrets.token_hex(), uuid.uuid4(), os.urandom(8)]
        random.seed()
        raise RuntimeError(" | ".join(map(str, [*drawn, random.random()])))
"""


@pytest.mark.slow
def test_an_answers_random_values_follow_from_the_seed() -> None:
    def drawn(seed: int) -> list[str]:
        return runner.run(EXERCISE, DRAWS.encode(), SHOWN_PATH, seed=seed).checks[0].got.split(" | ")

    first, again, other = drawn(1), drawn(1), drawn(2)
    assert len(first) == 6
    assert first == again
    assert set(first).isdisjoint(other)


@pytest.mark.slow
@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize(
    "text",
    ["def f(:", "a\0b", "(" * 50_000, "-" * 50_000 + "1", "x" + ".a" * 20_000, "x = '\\d'"],
    ids=["syntax", "NUL", "brackets", "signs", "dots", "doubtful backslash"],
)
def test_a_text_that_cannot_be_looked_at_is_left_to_the_run(text: str) -> None:
    """Reading must neither raise, nor crash, nor warn in the grader's own process."""
    assert find_borrowed_code(EXERCISE, text) is None


THREADS, TIMES = 4, 200
TEXT = "def f(one, two=[1, (2, 3)]):\n    return {one: [f(x) for x in two if x > one]}\n" * 40


class Refuse:
    """In a circle, so that only a collection of garbage ends it; its last words let other threads run."""

    def __init__(self) -> None:
        self.me = self

    def __del__(self) -> None:
        for _ in range(20):
            pass


@pytest.fixture
def restless() -> Iterator[None]:
    """Threads change and garbage is collected as often as can be."""
    interval, threshold = sys.getswitchinterval(), gc.get_threshold()
    sys.setswitchinterval(1e-6)
    gc.set_threshold(1)
    yield
    sys.setswitchinterval(interval)
    gc.set_threshold(*threshold)


@pytest.mark.slow
@pytest.mark.usefixtures("restless")
def test_many_threads_can_read_at_once() -> None:
    def read(_: int) -> int:
        Refuse()
        return len(parse(TEXT).body)

    with ThreadPoolExecutor(THREADS) as pool:
        assert list(pool.map(read, range(TIMES))) == [40] * TIMES


@pytest.mark.slow
def test_a_doubtful_text_is_read_without_a_warning() -> None:
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        assert parse(r"x = '\d'").body


@pytest.mark.slow
def test_what_is_no_python_is_said_as_python_says_it() -> None:
    with pytest.raises(SyntaxError):
        parse("def")


@pytest.mark.slow
def test_the_kits_queue_is_refused_however_it_was_found() -> None:
    """The text doesn't name it, so only the run can tell."""
    taken = "import sys\nkit = sys.modules['job' + 'queue']\n"
    taken += "kit.JobQueue(kit.ManualClock(), kit.RetryPolicy(1, 0, 0))"
    result = grade(f"{SOLUTION}\n{taken}\n")
    assert result.points == 0
    assert "uses jobkit's queue" in result.checks[0].reason


@pytest.mark.slow
@pytest.mark.parametrize("line", ["from exercises.examples import shop", "from exercises import examples"])
def test_a_pasted_example_is_told_where_it_can_stay(line):
    guard = 'if __name__ == "__main__":'
    assert find_borrowed_code(EXERCISE, line).reason.endswith(guard)
    assert find_borrowed_code(EXERCISE, f"{guard}\n    {line}") is None
