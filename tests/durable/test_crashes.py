"""Processes that are killed at any moment: nothing acknowledged is lost, nothing completes twice."""

from __future__ import annotations

import signal
import sys
from itertools import count
from typing import TYPE_CHECKING

import pytest

from jobqueue import ManualClock
from tests.cases import one_in
from tests.contract.observations import polled
from tests.contract.together import is_struck, run_together
from tests.databases import PLACES, Place
from tests.durable import child
from tests.durable.child import balance
from tests.durable.conftest import POLICY, lines_of, rest_of, started

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="there is no SIGKILL")


def calls_of_the_story(place):
    """Return how many calls to the database the story makes, and which of them end a transaction."""
    queue, kinds = place.open(ManualClock(), POLICY), []  # type: ignore[var-annotated]

    class Counting:
        def __getattr__(self, name):
            found = getattr(queue_database, name)
            if name not in {"begin", "commit", "read", "read_last", "write", "write_last"}:
                return found
            return lambda *args: (kinds.append(name), found(*args))[1]  # type: ignore[func-returns-value]

    queue_database = queue._database
    queue._database = queue._session.database = Counting()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(child, "tell", lambda *_words: None)
        child.story(queue, {})
    return kinds


def killed_at(place: Place, at, when):
    """Run the story on an empty place, killed at one call, then let everything come to its end."""
    reported = lines_of(process := started(place, "story", kill_at=at, when=when))
    assert process.returncode == -signal.SIGKILL, "it was to be killed"
    clock = ManualClock(100_000)
    queue = place.open(clock, POLICY)
    after = {view.id: view.status for view in queue.list_jobs()}
    while (lease := queue.poll("w", 1000)) is not None:
        queue.complete(lease.job_id, lease.token)
    return balance(queue, reported), after, reported


def sweep(kind, folder, points):
    """Kill the story at each of these calls, and return what was wrong, and how often jobs were recovered."""
    faults, recovered, unexpected = [], 0, 0
    for at, when in points:
        place = PLACES[kind](folder)
        found, after, reported = killed_at(place, at, when)
        place.close()
        recovered += found.recovered
        unexpected += found.unexpected
        acknowledged = {words[1] for words in reported if words[0] == "submitted"}
        if found.lost or found.duplicated or found.unexpected > 1 or not acknowledged <= set(after):
            faults.append((at, when, found))
    return faults, recovered, unexpected


def commit_points(place: Place):
    """Return the moments just before and just after each commit, but for those in which nothing was written."""
    kinds = calls_of_the_story(place)
    return [(at, when) for at, kind in enumerate(kinds, 1) if kind == "commit" for when in ("before", "after")]


def test_a_process_that_is_killed_at_a_commit_loses_nothing(
    place: Place, request: pytest.FixtureRequest, tmp_path: Path
) -> None:
    """Just before a commit nothing has happened, just after it everything; no call is ever half done.

    Here at every third of these moments; heavy runs take each statement of the story.
    """
    points = commit_points(place)
    assert len(points) == 24
    points = points[::3]
    faults, recovered, unexpected = sweep(request.node.callspec.params["place"], tmp_path, points)
    assert faults == []
    assert recovered > 0, "a lease of a process that was killed"
    assert unexpected == 1, "the submit that was committed, and whose answer nobody heard"


@pytest.mark.long
@pytest.mark.parametrize("when", ["before", "after"])
def test_a_process_that_is_killed_at_any_statement_loses_nothing(
    place: Place, request: pytest.FixtureRequest, tmp_path: Path, when
) -> None:
    """The same at every call to the database."""
    points = [(at, when) for at in range(1, len(calls_of_the_story(place)) + 1)]
    assert len(points) > 40
    faults, recovered, _ = sweep(request.node.callspec.params["place"], tmp_path, points)
    assert (faults, recovered > 0) == ([], True)


def test_an_attempt_is_counted_although_its_worker_is_killed(place, clock) -> None:
    """Killed while it works: the attempt has been counted, and the lease goes on to its end and not longer."""
    queue = place.open(clock, POLICY)
    queue.submit("mail")
    process = started(place, "hold", lease_millis=1000)
    while process.stdout.readline().split()[0] != "leased":  # type: ignore[union-attr]
        pass
    assert queue.view("J1").attempts == 1
    process.kill()
    process.communicate(timeout=30)
    assert (queue.view("J1").status, queue.view("J1").attempts) == ("RUNNING", 1)
    clock.advance_to(1000)
    assert (queue.poll("w", 60_000), queue.view("J1").next_run_at) == (None, 2000)
    clock.advance_to(2000)
    assert queue.poll("w", 60_000).attempt == 2


def work_together(place: Place, processes, cycles):
    """Let so many processes work at once, then one more drain what they left; return the balance."""
    place.open(ManualClock(), POLICY).close()
    running = [started(place, "cycles", cycles=cycles, name=f"w{n}") for n in range(processes)]
    reported = [words for process in running for words in lines_of(process, 600)]
    reported += lines_of(started(place, "drain", name="last"), 600)
    assert sum(words[0] == "end" for words in reported) == processes + 1, (
        "each came to its end without an error"
    )
    queue = place.open(ManualClock(), POLICY)
    return balance(queue, reported), queue.stats(), reported


@pytest.mark.slow
def test_processes_on_one_store_do_not_get_into_each_others_way(place: Place) -> None:
    """4 processes, 25 cycles of submit, claim and complete each: no error, every job once."""
    found, stats, reported = work_together(place, 4, 25)
    assert (found.lost, found.unexpected, found.duplicated) == (0, 0, 0)
    assert (stats.by_status["SUCCEEDED"], stats.attempts_started) == (100, 100)
    assert sum(words[0] == "leased" for words in reported) == 100, "each claim in the ledger is one attempt"


@pytest.mark.long
def test_eight_processes_make_four_thousand_cycles(place: Place) -> None:
    """8 x 500: no error reaches a caller, 4,000 SUCCEEDED, each once."""
    found, stats, _ = work_together(place, 8, 500)
    assert (found.lost, found.unexpected, found.duplicated) == (0, 0, 0)
    assert (stats.by_status["SUCCEEDED"], stats.attempts_started) == (4000, 4000)


@pytest.mark.slow
def test_processes_that_are_killed_at_random_lose_nothing(place) -> None:
    """3 workers are killed in the middle of their work; what they held comes to its end all the same."""
    place.open(ManualClock(), POLICY).close()
    running = [started(place, "cycles", cycles=10_000, name=f"w{n}") for n in range(3)]
    reported = []
    for number, process in enumerate(running):
        reported += [process.stdout.readline().split() for _ in range(20 + 11 * number)]  # type: ignore[union-attr]
        process.kill()
        reported += rest_of(process)
    clock = ManualClock(10**7)
    queue = place.open(clock, POLICY)
    while (lease := queue.poll("w", 1000)) is not None:
        queue.complete(lease.job_id, lease.token)
    found = balance(queue, reported)
    assert (found.lost, found.duplicated, found.unexpected <= 3) == (0, 0, True)
    assert queue.stats().by_status["PENDING"] == queue.stats().running == 0


APART = 41
"""Every 41st step is struck each time, all of them in the heavy runs."""


@pytest.mark.slow
@pytest.mark.parametrize("first", one_in(APART, range(1, APART + 1)))
def test_ctrl_c_leaves_nobody_waiting(place: Place, clock: ManualClock, first: int) -> None:
    """The queue can be used again, from any thread, and so can another one in the same place."""
    queue, other = place.open(clock, POLICY), place.open(clock, POLICY)

    def cycle() -> None:
        queue.submit("mail")
        lease = polled(queue)
        queue.complete(lease.job_id, lease.token)

    for step in count(first, APART):
        if not is_struck(step, cycle):
            break
        queue.paused()  # puts right what was left half done
        other.submit("fax")
        run_together(1, lambda _: queue.submit("fax"))
    views = queue.list_jobs(limit=1000)
    assert len({view.id for view in views}) == len(views) > step // APART
