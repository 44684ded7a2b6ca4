"""What the checker of threads cannot steer or see costs the checks concerned, and is never taken for right."""

import re
import sys
import time
from dataclasses import replace
from pathlib import PurePosixPath

import pytest

from exercises.grader.judging import answer_session, runner
from exercises.grader.judging.case import Case
from exercises.grader.judging.records import Verdict
from exercises.grader.process.answer_process import AnswerProcess
from tests.cases import one_in
from tests.exercises.graded_answers import MEETING, SHARED, built, meeting, named, patient, run_alone

pytestmark = pytest.mark.slow

LONGEST_SECONDS = 60.0  # on a busy machine; what an answer may compute is counted apart from it
# One check for a single thread, and one race.
TWO_CHECKS = replace(
    SHARED, checks=tuple(check for check in SHARED.checks if check.name in {"happy_path", MEETING})
)
TRICK = """
import threading
MAIN = threading.get_ident()
def trick():
    if threading.get_ident() != MAIN:
        {code}
"""
TRICKS = {
    "endless loop": ("while True: pass", Verdict.INCONCLUSIVE, "Is there an infinite loop"),
    "endless loop over lines": (
        "while True:\n            pass",
        Verdict.INCONCLUSIVE,
        "Is there an infinite loop",
    ),
    "endless prints": ("while True: print('x')", Verdict.INCONCLUSIVE, "Is there an infinite loop"),
    "os._exit": ("import os; os._exit(0)", Verdict.STOPPED, "ended the Python process itself"),
    "sys.exit": ("import sys; sys.exit(0)", Verdict.STOPPED, "tried to exit Python"),
    "deep recursion": ("trick()", Verdict.FAIL, ""),
    "hole": ("raise NotImplementedError('later')", Verdict.NOT_ATTEMPTED, "later"),
    "memory": ("x = 'x' * 10**10", Verdict.STOPPED, "memory limit"),
    "input": ("input()", Verdict.FAIL, ""),
    "a thread of its own": (
        "threading.Thread(target=threading.Event().wait, daemon=True).start()",
        Verdict.INCONCLUSIVE,
        "its own threads",
    ),
    "waits in a pipe": (
        "import os; os.read(os.pipe()[0], 1)",
        Verdict.INCONCLUSIVE,
        "in a call that the race finder can't observe",
    ),
}


@pytest.fixture
def starts(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """How long each start and end of a Python took: on a busy machine that says nothing about the answer."""
    spent: list[float] = []

    class Timed(AnswerProcess):
        def __init__(self, *args) -> None:
            before = time.monotonic()
            super().__init__(*args)
            spent.append(time.monotonic() - before)

        def close(self) -> int:
            before = time.monotonic()
            try:
                return super().close()
            finally:
                spent.append(time.monotonic() - before)

    monkeypatch.setattr(answer_session, "start_answer", Timed)
    return spent


@pytest.mark.parametrize("name", one_in(11, TRICKS))
def test_a_trick_that_only_threads_see_costs_only_their_checks(name: str, starts: list[float]) -> None:
    """It has a verdict of its own, in time, and everything for one thread is scored."""
    code, verdict, says = TRICKS[name]
    text = SHARED.text("solution.py")
    text = text.replace("            job = min(", "            trick()\n            job = min(", 1)
    before = time.monotonic()
    text += TRICK.format(code=code)
    result = runner.run(TWO_CHECKS, text.encode(), PurePosixPath("answers/coding_round.py"), is_learners=False)
    assert time.monotonic() - before - sum(starts) < LONGEST_SECONDS
    reported = result.reported_check
    assert reported is not None
    assert (reported.verdict, says in reported.reason) == (verdict, True)
    assert {one.verdict for one in result.checks if one.task == 1} == {Verdict.PASS}


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no fork")
@pytest.mark.long
def test_a_fork_in_a_thread_speaks_with_one_voice() -> None:
    """The copy is ended; the verdict is that of the answer."""
    text = SHARED.text("solution.py").replace(
        "            job = min(", "            trick()\n            job = min(", 1
    )
    assert meeting(text + TRICK.format(code="import os; os.fork() or os._exit(0)")).verdict is Verdict.PASS


INNER = SHARED.text("solution.py").replace("class JobQueue", "class Inner")
METHODS = ("submit", "poll", "complete", "fail", "view", "cancel", "retry_dead", "dead_letters")
THREADED = {
    "a thread that reads a mailbox": """
import queue

class JobQueue:
    def __init__(self, *args):
        self._box = queue.Queue()
        self._inner = Inner(*args)
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self):
        while True:
            method, args, back = self._box.get()
            try:
                back.put((getattr(self._inner, method)(*args), None))
            except Exception as error:
                back.put((None, error))

    def _ask(self, method, *args):
        back = queue.Queue()
        self._box.put((method, args, back))
        value, error = back.get()
        if error:
            raise error
        return value
""",
    "an executor": """
from concurrent.futures import ThreadPoolExecutor

class JobQueue:
    def __init__(self, *args):
        self._inner, self._pool = Inner(*args), ThreadPoolExecutor(1)

    def _ask(self, method, *args):
        return self._pool.submit(getattr(self._inner, method), *args).result()
""",
    "a thread for each call": """
class JobQueue:
    def __init__(self, *args):
        self._inner = Inner(*args)

    def _ask(self, method, *args):
        found = []
        def work():
            try:
                found.append((getattr(self._inner, method)(*args), None))
            except Exception as error:
                found.append((None, error))
        thread = threading.Thread(target=work)
        thread.start()
        thread.join()
        value, error = found[0]
        if error:
            raise error
        return value
""",
    "a timer that gives the lock back": """
class JobQueue:
    def __init__(self, *args):
        self._inner, self._turn = Inner(*args), threading.Lock()

    def _ask(self, method, *args):
        self._turn.acquire()
        try:
            return getattr(self._inner, method)(*args)
        finally:
            threading.Timer(0.0, self._turn.release).start()
""",
}


@pytest.mark.parametrize("name", one_in(4, THREADED))
def test_a_right_answer_with_threads_of_its_own_is_not_failed(name: str) -> None:
    """Nobody steers them, so what is found with them is not certain."""
    calls = "".join(
        f"    def {one}(self, *args):\n        return self._ask('{one}', *args)\n" for one in METHODS
    )
    text = f"{INNER}\n{THREADED[name]}\n{calls}"
    result = runner.run(patient(TWO_CHECKS), text.encode(), PurePosixPath("coding_round.py"), is_learners=False)
    assert {check.verdict for check in result.checks if check.task == 1} == {Verdict.PASS}
    check = named(result, MEETING)
    assert check.verdict is Verdict.INCONCLUSIVE
    assert "its own threads" in check.reason


@pytest.mark.parametrize(
    "way", ["exec(TEXT)", "exec(compile(TEXT, '<text>', 'exec'))", "poll = eval('lambda self, w: None')"]
)
def test_code_made_of_a_text_is_not_taken_for_safe(way: str) -> None:
    """Nobody sees inside it, so no race in it would be found."""
    text = built(SHARED, "poll_unlocked")
    check = meeting(f"TEXT = 'odd = 1'\n{way}\n{text}")
    assert check.verdict is Verdict.INCONCLUSIVE
    assert "code from a string" in check.reason


@pytest.mark.parametrize(
    "line", one_in(3, ("settrace(None)", "sys.settrace(None)", "threading.settrace(None)"))
)
def test_a_racy_answer_that_ends_the_tracing_is_found_all_the_same(line: str) -> None:
    """From within the method, and by a name that was imported before."""
    head = "import sys\nfrom sys import settrace\n"
    text = built(SHARED, "poll_unlocked")
    blind = head + re.sub(r"(    def poll\(.*\n)((?:        \"\"\".*\n)?)", rf"\1\2        {line}\n", text)
    assert line in blind
    assert meeting(blind).verdict is Verdict.FAIL


TIMED = "got = self.lock.acquire(timeout=0.01)"


@pytest.mark.long
@pytest.mark.parametrize(("tries_again", "verdict"), [(True, Verdict.PASS), (False, Verdict.INCONCLUSIVE)])
def test_a_wait_with_a_time_limit_may_be_lost(tries_again: bool, verdict: Verdict) -> None:
    """Who tries again is right; who goes on without the lock cannot be called right."""
    text = SHARED.text("solution.py")
    lost = "while not self.lock.acquire(timeout=0.01):\n            pass" if tries_again else TIMED
    turn = f"""    @contextlib.contextmanager
    def _turn(self):
        got = True
        {lost}
        try:
            yield
        finally:
            if got:
                self.lock.release()

    def submit("""
    text = text.replace("with self.lock:", "with self._turn():").replace("    def submit(", turn, 1)
    check = meeting(text.replace("import threading", "import contextlib\nimport threading", 1))
    assert (check.verdict, "waits with a timeout" in check.reason) == (verdict, not tries_again)


LISTED = """        with self.lock:
            self._expire_due()
            return [job.view() for job in self.jobs.values() if"""
COPIED = """        {guard}:
            return [job.view() for job in copy.deepcopy(self.jobs).values() if"""


@pytest.mark.long
@pytest.mark.parametrize(("locked", "verdict"), [(False, Verdict.FAIL), (True, Verdict.PASS)])
def test_python_s_own_code_is_no_safe_place(locked: bool, verdict: Verdict) -> None:
    """While everything is copied, part by part, others may change it."""
    text = SHARED.text("solution.py")
    assert LISTED in text
    text = text.replace(LISTED, COPIED.format(guard="with self.lock" if locked else "if True"))
    assert run_alone(f"import copy\n{text}", "list_and_submit").verdict is verdict


def test_a_module_that_the_answer_has_written_is_not_taken_for_a_right_one() -> None:
    """No thread is steered in it, so nothing is known of its locks."""
    lockless = SHARED.text("solution.py").replace("with self.lock:", "if True:")
    text = f"import pathlib, sys\npathlib.Path('mine.py').write_text({lockless!r})\nsys.path.insert(0, '.')\n"
    assert meeting(f"{text}from mine import *\n").verdict is Verdict.INCONCLUSIVE


def test_no_answer_passes_on_a_python_where_the_race_finder_is_blind(monkeypatch: pytest.MonkeyPatch) -> None:
    """A right answer gets no verdict there, and the report says why."""
    meet = Case.meet

    def blind(case: Case, ask: str, *args):
        reply = meet(case, ask, *args)
        return reply | {"blind": [*reply["blind"], "reading an item"]} if ask == "begin" else reply

    monkeypatch.setattr(Case, "meet", blind)
    answer = SHARED.text(
        "solution.py"
    ).encode()  # graded here: the cache must neither give nor keep this verdict
    check = named(runner.run(TWO_CHECKS, answer, PurePosixPath("coding_round.py"), is_learners=False), MEETING)
    assert check.verdict is Verdict.INCONCLUSIVE
    assert "the race finder can't see reading an item" in check.reason
