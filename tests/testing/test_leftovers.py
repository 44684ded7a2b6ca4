"""What an attempt leaves behind acts at its end or never, whenever the garbage collector runs."""

import gc
import sqlite3
import sys
import threading
import weakref
import zipfile

import pytest

from jobqueue.testing import crash_test

pytestmark = pytest.mark.slow

LOCAL, KEPT = threading.local(), {}


def in_a_cycle(thing):
    cycle = [thing]
    cycle.append(cycle)
    return cycle


def in_the_thread(thing):
    LOCAL.cycle = in_a_cycle(thing)


def in_a_global(thing):
    KEPT["thing"] = thing


@pytest.mark.parametrize("keep", [lambda thing: thing, in_a_cycle, in_the_thread, in_a_global])
def test_an_open_archive_makes_no_step_in_a_later_run(keep, tmp_path):
    def export():
        gc.collect()  # as if the collector had started by itself
        archive = zipfile.ZipFile(tmp_path / "a.zip", "w")
        _kept = keep(archive)
        for name in "ab":
            archive.writestr(zipfile.ZipInfo(name), "text")
        archive.close()

    test = crash_test(lambda trial: trial.run(export), auto=True, faults=["crash"])
    assert test.report().story is None
    assert list(tmp_path.iterdir()) == []


def generator(act):
    def rows():
        try:
            yield
        finally:
            act()

    next(started := rows())
    return started


def with_del(act):
    return type("Session", (), {"__del__": lambda _: act()})()


def with_finalize(act):
    weakref.finalize(thing := threading.Event(), act)
    return thing


@pytest.mark.sampled(2)
@pytest.mark.parametrize("keep", [lambda thing: thing, in_a_cycle, in_the_thread])
@pytest.mark.parametrize("make", [generator, with_del, with_finalize])
def test_a_dead_workers_finalizer_reaches_nothing(make, keep):
    logs = []

    def body(trial):
        logs.append([])
        log = trial.watch(logs[-1], "log")

        def job():
            worker = threading.current_thread().name[-1]
            _kept = keep(make(lambda: log.append(f"{worker} cleans up")))
            log.append(f"{worker} works")

        trial.run(job)

    crash_test(body, story="crash@1").report()
    gc.collect()
    assert logs[-1] == ["B works", "B cleans up"]


def test_a_failed_attempts_connection_holds_no_lock_in_the_next_one(tmp_path):
    def body(trial):
        send = trial.watch(lambda: None, raises=OSError("one instance for all runs"))

        @trial.watch
        def lock():
            db = sqlite3.connect(tmp_path / "a.db", timeout=0)
            db.execute("BEGIN EXCLUSIVE")
            return in_a_cycle(db)

        def job():
            db = lock()[0]
            send()
            db.close()

        trial.run(job)
        assert max(line.attempt for line in trial.story.lines) <= 2

    assert crash_test(body, faults=["crash", "error"]).report().story is None


def test_the_collector_is_as_before():
    before = gc.isenabled(), sys.unraisablehook
    crash_test(lambda trial: trial.run(trial.watch(lambda: None))).report()
    assert (gc.isenabled(), sys.unraisablehook) == before
