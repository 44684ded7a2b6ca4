"""The search for schedules, tried on sample programs: it finds each wrong one, and passes each right one."""

import json
import os
import shutil
import subprocess
import threading
import time
from pathlib import Path
from types import CodeType

import pytest

from exercises.grader.races.patched_locks import LOCKS
from exercises.grader.races.patched_primitives import patched
from exercises.grader.races.planner import Planner
from exercises.grader.races.play import RaceRunner
from exercises.grader.races.points import Points
from exercises.grader.races.schedule_ids import find_schedule, format_schedule_id, parse_schedule_id
from exercises.grader.races.scheduled_run import ScheduledRun
from exercises.grader.races.schedules import Bounds, Schedule, Step
from exercises.grader.races.self_test import list_undetected_accesses
from tests.exercises import sample_programs, sample_programs_right
from tests.exercises.sample_search import found_ids, play_of, searched, wrong_among

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]


@pytest.mark.parametrize("program", sample_programs.WRONG, ids=lambda program: program.__name__)
def test_each_wrong_program_is_found(program: type) -> None:
    """Without luck: the search is the same every time."""
    found = found_ids(program.__name__)
    assert found
    assert found == found_ids(program.__name__)


@pytest.mark.parametrize("program", sample_programs_right.RIGHT, ids=lambda program: program.__name__)
def test_each_right_program_is_left_alone(program: type) -> None:
    """Whatever it waits in; and no schedule makes it wait for ever."""
    with patched():
        outcomes, tried = searched(play_of(program.__name__))
    assert wrong_among(outcomes) == []
    assert tried["none"] == 2


def test_what_is_right_for_two_may_be_tried_with_three() -> None:
    """Three threads, one job."""
    assert found_ids("Unlocked", "ABC")
    assert not found_ids("Locked", "ABC")
    assert found_ids("Counter", "ABC")


@pytest.mark.parametrize("program", sample_programs.WRONG, ids=lambda program: program.__name__)
def test_the_first_that_is_found_has_no_switch_too_many(program: type) -> None:
    """Whichever switch is left out, the run is as it should be."""
    with patched():
        play = play_of(program.__name__)
        outcomes, _ = searched(play)
        allowed = [one.calls for one in outcomes if not one.schedule.switches]
        first = wrong_among(outcomes)[0].schedule
        for place in range(len(first.switches)):
            fewer = play.run(first.without(place))
            assert fewer.end is None
            assert fewer.calls in allowed


@pytest.mark.parametrize("program", sample_programs.WRONG, ids=lambda program: program.__name__)
def test_an_id_tells_the_same_run_again(program: type) -> None:
    """The id is all that is needed: it names lines, not numbers of a search."""
    with patched():
        play = play_of(program.__name__)
        first = wrong_among(searched(play)[0])[0]
        read = parse_schedule_id(format_schedule_id(play.run(first.schedule, all_steps=True)))
        assert read is not None
        schedule = find_schedule(play, *read)
        assert isinstance(schedule, Schedule)
        again = play.run(schedule)
    assert (again.calls, again.end) == (first.calls, first.end)


@pytest.mark.parametrize("program", sample_programs_right.UNDECIDED, ids=lambda program: program.__name__)
def test_what_cannot_be_known_is_called_undecided(program: type) -> None:
    """A wait in something unknown, a loop without end, a thread that nobody steers: the reason is reported."""
    reasons = {one.__name__: why for one, why in sample_programs_right.UNDECIDED.items()}
    with patched():
        end = play_of(program.__name__).run(Schedule("AB")).end
    assert end is not None
    assert end["kind"] == "undecided"
    assert reasons[program.__name__] in end["why"]


def test_a_deadlock_says_who_waits_where_for_whom() -> None:
    """Each waits for the lock of the other."""
    with patched():
        waits = next(one.end["waits"] for one in searched(play_of("TwoOrders"))[0] if one.end)
    assert [(wait["thread"], wait["holder"]) for wait in waits] == [("A", "B"), ("B", "A")]
    assert {wait["line"] for wait in waits} == {wait["since"] for wait in waits}


def test_a_lost_notify_is_told_from_a_lock() -> None:
    """Nobody holds anything; what is missing is somebody who wakes."""
    with patched():
        waits = next(one.end["waits"] for one in searched(play_of("LostWakeUp"))[0] if one.end)
    assert [(wait["thread"], wait["for"]) for wait in waits] == [("A", "a notify")]


def test_what_is_left_out_is_left_out_only_where_nobody_can_come_in() -> None:
    """Under a lock most places are alike; without one none is."""
    with patched():
        _, locked = searched(play_of("Locked"))
        _, unlocked = searched(play_of("Unlocked"))
    assert locked["alike"] > 0
    assert unlocked["alike"] == 0
    assert locked["drawn"] < Bounds().drawn


def test_leaving_out_what_is_alike_loses_no_outcome() -> None:
    """A search that tries each place finds the same outcomes."""
    with patched():
        for program in (*sample_programs.WRONG, *sample_programs_right.RIGHT):
            play = play_of(program.__name__)
            found = {repr((one.calls, one.end)) for one in searched(play)[0]}
            base = play.run(Schedule("AB"), all_steps=True)
            for step in range(1, len(base.step_lines["A"]) + 1):
                one = play.run(Schedule("AB", (Step("A", step),)))
                assert repr((one.calls, one.end)) in found


COPYING = """
import contextlib, copy, threading, time

class Queue:
    def __init__(self):
        self.lock = {lock}()
        self.jobs = list(range({jobs}))
        self.saved = []

    def save(self):
        with self.lock:
            self.saved = None
            self.saved = copy.deepcopy(self.jobs); self.saved.clear()

    def look(self):
        return repr(self.saved)

    def sleep(self):
        time.sleep(1)

    def look_then_lock(self):
        seen = self.look()
        with self.lock:
            return seen
"""


def searched_while_saving(
    method: str, jobs: int, lock: str = "threading.Lock"
) -> tuple[set[str], dict[str, int]]:
    """Return what a method can see while another thread copies jobs under the lock, and what was tried."""
    code = compile(COPYING.format(jobs=jobs, lock=lock), "copying.py", "exec")
    names = {}
    exec(code, names)  # noqa: S102
    calls = {"A": [{"method": "save", "args": []}], "B": [{"method": method, "args": []}]}
    with patched():
        play = RaceRunner(names["Queue"], calls, Points([code]), str, lambda _: False, repr)
        outcomes, tried = searched(play, Bounds(two=0, drawn=0))
    return {outcome.calls["B"][0] for outcome in outcomes}, tried


def test_a_costlier_line_under_a_lock_needs_no_more_runs() -> None:
    _, cheap = searched_while_saving("look_then_lock", jobs=2)
    _, costly = searched_while_saving("look_then_lock", jobs=50)  # long enough to be preempted
    assert costly["one"] <= cheap["one"]
    assert costly["left"] > cheap["left"] > 0


def test_a_read_before_the_lock_still_meets_the_start_and_the_end_of_a_costly_line() -> None:
    seen, _ = searched_while_saving("look_then_lock", jobs=3)
    assert seen == {"[]", "None", "[0, 1, 2]"}


@pytest.mark.parametrize(("method", "lock"), [("look", "threading.Lock"), ("sleep", "contextlib.nullcontext")])
def test_every_step_is_tried_unless_a_lock_keeps_the_other_thread_out(method: str, lock: str) -> None:
    _, tried = searched_while_saving(method, jobs=3, lock=lock)
    assert tried["left"] == 0


@pytest.mark.parametrize("bounds", [Bounds(drawn=0), Bounds(one=0, two=0)], ids=["two switches", "random ones"])
def test_further_switches_are_left_out_only_where_they_change_nothing(
    bounds: Bounds, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A search that tries them all finds the same outcomes."""

    def found() -> list[set[str]]:
        searches = [searched(play_of(name), bounds)[0] for name in ("Locked", "TwoSteps", "LostWakeUp")]
        return [{repr((one.calls, one.end)) for one in outcomes} for outcomes in searches]

    with patched():
        quick = found()
        monkeypatch.setattr(Planner, "_is_second_switch_pointless", lambda *_: False)
        monkeypatch.setattr(Planner, "_equals_serial_run", lambda *_: False)
        assert quick == found()


def test_of_two_sleeping_threads_the_one_with_the_shorter_sleep_wakes_first() -> None:
    """Sleeping takes no time under the scheduler, but it keeps its order."""
    woken = []

    def nap(name: str, seconds: int) -> None:
        time.sleep(seconds)
        woken.append(name)

    with patched():
        ScheduledRun({"A": lambda: nap("A", 2), "B": lambda: nap("B", 1)}, (), Points([])).run()
    assert woken == ["B", "A"]


def test_a_thread_of_the_program_around_is_still_woken() -> None:
    """Jupyter has one that waits, and is asked to end, while or after a race is searched for."""
    gate, event = threading.Lock(), threading.Event()
    gate.acquire()
    stranger = threading.Thread(target=lambda: gate.acquire() and event.wait(), daemon=True)
    stranger.start()
    with patched():
        gate.release()
        while not event._cond._waiters:  # type: ignore[attr-defined]
            time.sleep(0.001)
        for lock in list(LOCKS):
            lock.force_release()
    event.set()
    stranger.join(10)
    assert not stranger.is_alive()


def test_clocks_show_the_same_time_twice() -> None:
    """As they do on Windows: a token that is only a time isn't new."""
    with patched():
        for clock in (time.time, time.time_ns, time.monotonic_ns, time.perf_counter):
            assert len({clock() for _ in range(1_000)}) < 1_000


def test_the_patched_primitives_are_gone_afterwards() -> None:
    """Python's own locks are back, and a lock made before works on without a controller."""
    before = threading.Lock
    with patched():
        lock = threading.Lock()
    assert threading.Lock is before
    with lock:
        assert lock.locked()
        assert not lock.acquire(timeout=0.001)
    assert not lock.locked()


@pytest.mark.parametrize(
    "text", ["", "AB-", "AB-93", "ab-A9", "AB-A9.", "AB-A9x", "AB/A9", "AB-A9\n", "A" * 3 + "-A1x1x1"]
)
def test_what_is_no_id_is_not_read_as_one(text: str) -> None:
    """An id has one form."""
    assert parse_schedule_id(text) is None


SCRIPT = """
import json
from exercises.grader.races.self_test import list_undetected_accesses
from tests.exercises import sample_programs, sample_programs_right
from tests.exercises.sample_search import found_ids
programs = (*sample_programs.WRONG, *sample_programs_right.RIGHT)
print(json.dumps({program.__name__: found_ids(program.__name__)[:1] for program in programs}))
"""


def pythons() -> list[str]:
    """Every Python here that is new enough, each but once."""
    folders = [*os.environ.get("PATH", "").split(os.pathsep), "/usr/bin", "/usr/local/bin"]
    found: dict[int, str] = {}
    for minor in range(11, 20):
        for path in (shutil.which(f"python3.{minor}", path=folder) for folder in folders if folder):
            if path and subprocess.run([path, "-c", ""], capture_output=True, check=False).returncode == 0:
                found.setdefault(minor, path)
    return list(found.values())


@pytest.mark.long
def test_every_python_finds_the_same() -> None:
    """Of the wrong sample programs all, of the right ones none, and twice the same."""
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "PYTHONDONTWRITEBYTECODE": "1"}
    wrong = {program.__name__ for program in sample_programs.WRONG}
    for python in pythons():
        run = [python, "-c", SCRIPT]
        reported = [
            subprocess.run(run, capture_output=True, text=True, cwd=ROOT, env=environment, check=True).stdout
            for _ in range(2)
        ]
        assert reported[0] == reported[1], python
        assert {name for name, ids in json.loads(reported[0]).items() if ids} == wrong, python


def test_a_search_is_quick() -> None:
    """Some hundred schedules of a program take well under a second; more would be felt by a learner."""
    with patched():
        _, tried = searched(play_of("Unlocked"))
    assert sum(tried.values()) < 200


@pytest.mark.parametrize(
    "line", ["a, b = shared", "a, *b = shared", "a = shared[0]", "shared.append(1)", "if shared.jobs: return"]
)
def test_what_reads_or_writes_a_shared_list_is_a_place_to_switch(line: str) -> None:
    """Also where a list is only taken apart: its parts may have changed since the line before."""
    outer = compile(f"def look(shared):\n    {line}\n", "program.py", "exec")
    code = next(const for const in outer.co_consts if isinstance(const, CodeType))
    known = Points([outer]).of(code)
    assert known is not None
    assert any(known.is_switch_point)


def test_the_self_test_names_the_access_that_is_no_switch_point(monkeypatch: pytest.MonkeyPatch) -> None:
    """This Python hides nothing. One that hid the reading of items would be noticed."""
    assert list_undetected_accesses.__wrapped__() == []
    counts = Points._is_switch_point
    hidden = lambda points, step: "SUBSCR" not in step.opname and step.argrepr != "[]" and counts(points, step)  # noqa: E731
    monkeypatch.setattr(Points, "_is_switch_point", hidden)
    assert "reading an item" in list_undetected_accesses.__wrapped__()
