"""How a crash test is called, what it covers, and what it says when it can't judge a job."""

import io
import itertools
import sqlite3
import threading
import unittest
from collections.abc import Iterator
from contextlib import suppress
from functools import partial

import pytest

from jobqueue import Context, EventKind, PermanentError, handler
from jobqueue.testing import CrashTestError, UnsafeJobError, crash_test
from tests.testing import fakes, jobs
from tests.testing.fakes import AsyncBank, Bank

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def no_thread_is_left():
    before = set(threading.enumerate())
    yield
    assert set(threading.enumerate()) <= before


@pytest.fixture
def order():
    return 17


@crash_test
def test_pytest_passes_fixtures(trial, order):
    bank = trial.watch(Bank())
    trial.run(partial(bank.charge, order, key="17"))
    assert bank.charges == [(17, 100)]


class TestInAClass:
    @pytest.mark.parametrize("amount", [1, 2])
    @crash_test(faults=["crash"])
    def test_the_trial_can_come_anywhere(self, order, trial, amount):
        bank = trial.watch(Bank())
        trial.run(lambda: bank.charge(order, amount, key="17"))
        assert bank.total == amount


def test_unittest_counts_a_failure_and_a_pass():
    class Case(unittest.TestCase):
        @crash_test
        def test_unsafe(self, trial):
            jobs.plain_charge(trial)

        @crash_test
        def test_safe(self, trial):
            jobs.stable_key(trial)

    result = unittest.defaultTestLoader.loadTestsFromTestCase(Case).run(unittest.TestResult())
    assert (result.testsRun, len(result.failures), result.errors) == (2, 1, [])


def test_a_pass_says_what_it_covered(capsys):
    assert crash_test(jobs.stable_key, faults=["crash", "error"])() is None
    assert capsys.readouterr().out == (
        "stable_key: no failure in 4 runs. Tried crash, error on 1 step, with up to 1 fault in each run.\n"
    )


def test_the_search_stops_at_its_limit_and_says_so():
    report = crash_test(jobs.key_and_flag, max_stories=20).report()
    assert report.stories == 20
    assert "every run with up to 1 fault or switch, but not every run with 2" in str(report)
    with pytest.warns(UserWarning, match="the test stopped at max_stories=2,"):
        crash_test(lambda trial: trial.run(trial.watch(lambda: None)), max_stories=2)()


def test_some_jobs_need_two_faults():
    def body(trial):
        bank = trial.watch(Bank())

        def job():
            try:
                bank.charge(17, key="17")
            except OSError:
                with suppress(OSError):
                    bank.charge(17, key="17")

        trial.run(job)
        assert bank.total == 100

    assert crash_test(body).report().story is None
    assert crash_test(body, max_faults=2).report().unsafe_with == (("error", "error"),)


@pytest.mark.parametrize("switches", [0, 1, 2])
def test_some_jobs_need_a_switch(switches):
    def body(trial):
        log = trial.watch([], "log")
        trial.run(lambda: [log.append((threading.current_thread().name[-1], step)) for step in range(2)])
        assert len(list(itertools.groupby(worker for worker, _ in log))) <= 3  # A, B, A needs no switch

    assert (crash_test(body, max_switches=switches).report().story is None) == (switches == 0)


def test_the_story_in_a_report_replays():
    found = crash_test(jobs.ask_first).report()
    text = str(found).rpartition('story="')[2].removesuffix('")')
    again = crash_test(jobs.ask_first, story=text).report()
    assert again.stories == 1
    assert [line.words for line in again.story.lines] == [line.words for line in found.story.lines]
    with pytest.raises(CrashTestError, match="doesn't fit"):
        crash_test(jobs.ask_first, story="crash@9")()


def test_a_story_has_an_event_log_and_a_timeline():
    with pytest.raises(UnsafeJobError) as caught:
        crash_test(jobs.ask_first)()
    story = caught.value.story
    assert caught.value.faults == ("zombie",)
    assert [event.worker_id for event in story.log if event.kind is EventKind.REFUSED] == ["A"]
    assert [(bar.worker, bar.outcome) for bar in story.timeline().bars] == [
        ("A", "expired"),
        ("B", "succeeded"),
    ]


def test_a_dead_workers_finally_reaches_nothing():
    def body(trial):
        log = trial.watch([], "log")

        def job():
            try:
                log.append("work")
            finally:
                log.append("finally")

        trial.run(job)
        assert log == ["work", "finally"]

    assert crash_test(body, story="crash@1").report().story is None


class ClientError(Exception):
    def __init__(self, request, response):
        super().__init__(request, response)


@pytest.mark.parametrize("raises", [KeyError, ClientError, ClientError(1, 2)])
def test_a_fault_raises_the_clients_exception(raises):
    seen = set()

    def body(trial):
        send = trial.watch(lambda: None, raises=raises)

        def job():
            try:
                send()
            except Exception as error:
                seen.add(type(error))

        trial.run(job)

    crash_test(body)()
    assert seen == {raises if isinstance(raises, type) else ClientError}


def test_a_lost_reply_comes_after_the_work_that_a_plain_function_returns():
    def body(trial):
        bank = AsyncBank()
        trial.run(trial.watch(lambda: bank.charge(17)))
        assert bank.total == 100

    assert "200 == 100" in str(crash_test(body, story="lost_reply@1").report())


def test_a_patch_ends_with_its_story_and_can_be_a_method():
    def body(trial):
        called = []
        trial.patch("tests.testing.fakes.Bank.has", lambda self, order: called.append((type(self), order)))
        trial.run(lambda: Bank().has(17))
        assert set(called) == {(Bank, 17)}

    crash_test(body)()
    assert fakes.Bank().has(17) is False


@pytest.mark.parametrize("is_a_pair", [True, False])
def test_a_handler_gets_a_real_context(is_a_pair):
    seen = set()

    @handler("ship")
    async def ship(context):
        context.checkpoint("packed")
        seen.add((isinstance(context, Context), context.lease.type, context.lease.payload, context.wait(10**9)))

    job = ship, {"order": 17}
    crash_test(lambda trial: trial.run(*([job] if is_a_pair else job)))()
    assert seen == {(True, "ship", '{"order":17}', is_a_zombie) for is_a_zombie in (True, False)}


def test_after_a_permanent_error_the_assertion_decides():
    def body(trial):
        bank = trial.watch(Bank())

        def job():
            if not bank.has(17):
                raise PermanentError("nothing to refund")

        trial.run(job)
        assert bank.total == 0

    assert crash_test(body).report().story is None


def test_a_test_that_fails_without_a_fault_raises_its_own_error():
    def body(trial):
        trial.run(trial.watch(lambda: None))
        raise KeyError("mine")

    with pytest.raises(KeyError, match="fails without any fault"):
        crash_test(body)()


def spin():
    while True:
        pass


def poll_forever(bank):
    while not bank.has(17):
        pass


@pytest.mark.parametrize(
    ("job", "message"),
    [
        (lambda _: None, "made no step"),
        (lambda _: 1 / 0, "never completes, even without a fault.*ZeroDivisionError"),
        (poll_forever, "still running after 20,000 steps"),
    ],
)
def test_a_job_that_cannot_be_judged_gets_its_own_message(job, message):
    with pytest.raises(CrashTestError, match=message):
        crash_test(lambda trial: trial.run(partial(job, trial.watch(Bank()))))()


def test_a_job_that_hangs_is_stopped():
    with pytest.raises(CrashTestError, match=r"hangs at test_search\.py"):
        crash_test(lambda trial: trial.run(spin), hang_millis=1000)()


def test_a_job_that_hangs_in_c_leaves_later_tests_alone():
    gate, threads = threading.Lock(), []
    with gate:
        with pytest.raises(CrashTestError, match="hangs"):
            crash_test(
                lambda trial: trial.run(lambda: (threads.append(threading.current_thread()), gate.acquire())),
                hang_millis=1000,
            )()
        assert crash_test(jobs.stable_key).report().story is None
    threads[0].join()


@pytest.mark.parametrize("changes_at", [1, 4])
def test_a_job_that_takes_other_steps_is_not_deterministic(changes_at):
    runs = itertools.count()

    def body(trial):
        bank, is_late = trial.watch(Bank()), next(runs) >= changes_at
        trial.run(partial(bank.has if is_late else bank.refund, 17))

    with pytest.raises(CrashTestError, match="isn't deterministic"):
        crash_test(body)()


@pytest.mark.parametrize("most", [100, 400])
def test_state_that_outlives_a_story_is_not_blamed_on_a_fault(most):
    bank = Bank()

    def body(trial):
        trial.run(partial(trial.watch(bank).charge, 17))
        assert bank.total <= most

    with pytest.raises(CrashTestError, match="inside the test"):
        crash_test(body)()


def test_workers_share_no_connection():
    def body(trial):
        db = trial.connect(lambda: sqlite3.connect(":memory:"))()
        trial.run(lambda: db.execute("SELECT 1"))

    with pytest.raises(CrashTestError, match="connect inside the job"):
        crash_test(body)()


@pytest.mark.parametrize("journal", ["DELETE", "WAL"])
def test_a_frozen_worker_can_hold_a_lock_and_no_connection_is_left(journal):
    opened, folders = [], []

    class Counted(sqlite3.Connection):
        def close(self):
            if self in opened:
                opened.remove(self)
            super().close()

    def body(trial):
        def factory():
            opened.append(sqlite3.connect(trial.folder / "shop.db", factory=Counted))
            opened[-1].execute("PRAGMA synchronous = OFF")
            return opened[-1]

        folders.append(trial.folder)
        jobs.credit_once(
            trial, jobs.one_transaction, factory, (f"PRAGMA journal_mode = {journal}", *jobs.SCHEMA)
        )

    assert crash_test(body).report().story is None
    assert opened == []
    assert not any(folder.exists() for folder in folders)


@pytest.mark.parametrize(
    "options",
    [
        {"faults": ["flood"]},
        {"faults": []},
        {"max_faults": 0},
        {"story": "crash"},
        {"story": "crash@1 error@1"},
    ],
)
def test_a_wrong_option_is_refused_by_name(options):
    with pytest.raises(ValueError, match=next(iter(options))):
        crash_test(**options)


@pytest.mark.parametrize("job", [None, poll_forever])
def test_what_is_no_job_is_refused(job):
    with pytest.raises(TypeError, match="without calling it"):
        crash_test(lambda trial: trial.run(job))()


def test_a_jobs_own_busy_timeout_does_not_make_it_wait():
    def body(trial):
        def job(db):
            db.execute("PRAGMA busy_timeout = 60000")
            jobs.one_transaction(db)

        jobs.credit_once(trial, job, lambda: sqlite3.connect(trial.folder / "shop.db"))

    assert crash_test(body, story="zombie@3").report().story is None


def test_an_async_session_is_watched():
    class Session(AsyncBank):
        async def __aenter__(self):
            return self

        async def __aexit__(self, *_):
            pass

    def body(trial):
        bank = trial.watch(Session())

        async def job():
            async with bank as session:
                await session.charge(17)

        trial.run(job)
        assert bank.total == 100

    assert "session.charge(17) -> 'ch_17' <-- again" in str(crash_test(body).report())


def test_next_is_a_step_of_a_watched_iterator_and_of_nothing_else():
    def body(trial):
        open_file, rows = trial.watch(lambda: io.StringIO("header"), "open"), trial.watch(set(), "rows")

        def job():
            file = open_file()
            rows.add((next(file), next(file, "end")))

        trial.run(job)
        assert rows == {("header", "end")}
        assert not isinstance(rows, Iterator)

    report = crash_test(body).report()
    assert report.story is None
    assert [step.name for step in report.plain.steps] == ["open", "next(open)", "next(open)", "rows.add"]
