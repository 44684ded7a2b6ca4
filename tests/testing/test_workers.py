"""The crash test's workers are like real ones. Where they can't be, the refusal names the cause."""

import asyncio
import contextvars
import itertools
import logging
import os
import random
import signal
from concurrent.futures import ThreadPoolExecutor, as_completed, wait
from multiprocessing.dummy import Pool

import pytest

from jobqueue.testing import CrashTestError, UnsafeJobError, UnwatchedError, crash_test

pytestmark = pytest.mark.slow

TENANT = contextvars.ContextVar("tenant")
LINE = r"test_workers\.py:\d+"


def check(job, **options):
    """Return the crash test of a job that gets a file to write."""
    return crash_test(lambda trial: trial.run(lambda: job(trial.folder / "out")), auto=True, **options)


def test_each_worker_starts_with_the_tests_context():
    def job(file):
        name = TENANT.get()
        TENANT.set("changed")
        file.write_text(name)

    token = TENANT.set("shop")
    check(job)()
    TENANT.reset(token)


def test_a_job_can_set_a_signal_handler():
    def job(file):
        stops = []
        assert signal.signal(signal.SIGTERM, lambda *_: stops.append(1)) is signal.SIG_DFL
        signal.raise_signal(signal.SIGTERM)
        file.write_text(str(stops[0]))

    before = signal.getsignal(signal.SIGTERM)
    assert "The job sets a signal handler at" in str(check(job).report())
    assert signal.getsignal(signal.SIGTERM) is before


def test_a_worker_that_freezes_while_it_logs_stops_no_other():
    def body(trial):
        rows = trial.watch(set())

        class ToRows(logging.Handler):
            def emit(self, record):
                rows.add(record.msg)

        (log := logging.Logger("job")).addHandler(ToRows())
        trial.run(lambda: log.error("paid"))
        assert rows == {"paid"}

    crash_test(body)()


# -- thread pools --------------------------------------------------------------------------------------------


def with_map(work):
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(work, "a"))


def with_as_completed(work):
    for future in as_completed([ThreadPoolExecutor().submit(work, "a")]):
        future.result()


def with_asyncio(work):
    asyncio.run(asyncio.to_thread(work, "a"))


def with_multiprocessing(work):
    with Pool(2) as pool:
        pool.map(work, "a", chunksize=1)


@pytest.mark.parametrize("run", [with_map, with_as_completed, with_asyncio, with_multiprocessing])
def test_a_pools_work_is_tested_in_the_jobs_thread(run):
    def append(file, text):
        with file.open("a") as out:
            print(text, file=out)

    report = check(lambda file: run(file.write_text)).report()
    assert (report.story, report.warnings) == (None, [])
    assert "ran in the job's own thread" in " ".join(report.notes)
    with pytest.raises(UnsafeJobError, match="extra: file"):
        check(lambda file: run(lambda text: append(file, text)))()


def test_an_error_that_stays_in_its_future_loses_the_work():
    report = check(lambda file: wait([ThreadPoolExecutor().submit(file.touch)])).report()
    assert report.unsafe_with == (("error",),)


@pytest.mark.parametrize(
    "job",
    [
        lambda file: ThreadPoolExecutor().submit(file.touch),
        lambda file: ThreadPoolExecutor().submit(file.touch).add_done_callback(lambda done: done.result()),
        lambda file: Pool().apply_async(file.touch),
    ],
)
def test_a_job_that_does_not_wait_is_refused(job):
    with pytest.raises(UnwatchedError, match=f"thread pool at {LINE}, and doesn't wait"):
        check(job)()


def test_a_step_before_the_wait_gets_a_warning():
    def job(file):
        future = ThreadPoolExecutor().submit(file.touch)
        file.with_name("done").touch()
        future.result()

    with pytest.warns(UserWarning, match="before it waits for the thread pool"):
        check(job)()


# -- what can't be imitated ----------------------------------------------------------------------------------


@pytest.mark.parametrize("is_alive", [lambda pid: os.kill(pid, 0) is None, lambda pid: pid == os.getpid()])
def test_a_process_id_in_a_lock_file(is_alive):
    def job(file):
        lock = file.with_name("lock")
        if lock.exists() and is_alive(int(lock.read_text())):
            return
        file.with_name("new").write_text(str(os.getpid()))
        file.with_name("new").replace(lock)
        file.touch()
        lock.unlink()

    with pytest.raises(CrashTestError, match=f"reads a stored process id at {LINE}"):
        check(job)()


def test_a_process_id_that_is_only_written_hides_no_bug():
    def job(file):
        with file.open("a") as out:
            print(os.getpid(), file=out)

    assert check(job).report().story is not None


@pytest.mark.parametrize("steady_runs", [1, 4, 5, 6])
def test_random_test_data_is_never_blamed_on_the_job(steady_runs):
    runs = itertools.count()

    def body(trial):
        run = next(runs)
        random.SystemRandom().random()
        # As if by chance, the first runs agree, and some later ones agree with them.
        lines = ["a"] if run < steady_runs or run % 3 == 0 else ["a", "b"]
        trial.run(lambda: (trial.folder / "out").write_text("\n".join(lines)))

    with pytest.raises(CrashTestError, match=f"generates random data at {LINE}"):
        crash_test(body, auto=True)()
