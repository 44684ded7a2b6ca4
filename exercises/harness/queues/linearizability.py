"""Decides whether a race on ex06's queue gave results that its calls could give one at a time, in some order.

It tries every order that keeps each thread's own calls in sequence, and replays each on the oracle. With
A: poll and B: poll, for example, it tries A B and B A. race_tests.py is the only caller.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import permutations
from typing import NamedTuple

from exercises.grader.races.play import AFTER, BEFORE
from exercises.grader.races.race_test import Call, Got, Take
from exercises.grader.wire import Record
from exercises.harness.queues.shared_queue import counted, new_oracle

NOW = 0  # this queue has no clock, so the oracle's time stands still


class Place(NamedTuple):
    """The position of one call in a race test.

    The setup and the final calls count as the threads BEFORE and AFTER.
    """

    thread: str
    number: int  # among that thread's calls, from 0


class Played(NamedTuple):
    """One call of a race test, and how it ended in one run."""

    place: Place
    call: Call
    got: Got

    @property
    def is_racing(self) -> bool:
        """Whether other calls can run at the same time."""
        return self.place.thread not in {BEFORE, AFTER}


def is_linearizable(calls: Sequence[Played]) -> bool:
    """Return whether the oracle gives all these results in some serial order of the calls."""
    for order in _generate_serial_orders(calls):
        replay = _Replay()
        if all(replay.replay_and_compare(played) for played in order):
            return True
    return False


def _generate_serial_orders(calls: Sequence[Played]) -> Iterator[list[Played]]:
    """Yield each order of the calls that keeps every thread's own calls in sequence.

    The setup always comes first, and the final calls last.
    """
    setup = [played for played in calls if played.place.thread == BEFORE]
    final = [played for played in calls if played.place.thread == AFTER]
    turns = [played.place.thread for played in calls if played.is_racing]
    for order_of_turns in sorted(set(permutations(turns))):
        waiting = {thread: [played for played in calls if played.place.thread == thread] for thread in turns}
        racing = [waiting[thread].pop(0) for thread in order_of_turns]
        yield [*setup, *racing, *final]


class _Replay:
    """Makes calls on a new oracle, one at a time, and compares its results with the answer's.

    The answer chooses its own tokens, so the oracle knows a lease by the place of the poll that got it.
    """

    def __init__(self) -> None:
        self._oracle = new_oracle()
        self._leased_jobs: dict[Place, int] = {}  # the number of the job that each poll got

    def replay_and_compare(self, played: Played) -> bool:
        """Make the call on the oracle, and return whether the answer had the same result."""
        call, got = played.call, played.got
        match call.method:
            case "submit":
                return bool(got.value == self._oracle.submit(NOW).id)
            case "poll":
                return self._replay_poll(played)
            case "complete" | "fail":
                return self._replay_report(call, got)
            case "view":
                (job_id,) = call.args
                job = self._oracle.jobs[int(job_id.removeprefix("J"))]
                return _has_field_values(
                    got, {"status": job.status, "attempts": job.attempts, "last_error": job.last_error}
                )
        pending, running, succeeded = counted(self._oracle)  # the only other method is `counts`
        return _has_field_values(got, {"pending": pending, "running": running, "succeeded": succeeded})

    def _replay_poll(self, played: Played) -> bool:
        job = self._oracle.poll(NOW, hand_out=played.place)
        if job is None:
            return played.got.kind == "value" and played.got.value is None
        self._leased_jobs[played.place] = job.number
        (worker_id,) = played.call.args
        return _has_field_values(
            played.got, {"job_id": job.id, "attempt": job.attempts, "worker_id": worker_id}
        )

    def _replay_report(self, call: Call, got: Got) -> bool:
        """Complete or fail a job on the oracle, and return whether the answer had the same result."""
        job_id = call.args[0]
        if not isinstance(job_id, Take):  # it's not from a poll, so its token is made up
            return got.kind == "raised"
        poll = Place(job_id.thread, job_id.number)
        if poll not in self._leased_jobs:
            return got.kind == "passed over"  # a report without a lease is never made

        if call.method == "complete":
            is_accepted = self._oracle.complete(NOW, self._leased_jobs[poll], poll)
        else:
            is_accepted = self._oracle.fail(NOW, self._leased_jobs[poll], poll, "disk full")
        return got.kind == ("value" if is_accepted else "raised")


def _has_field_values(got: Got, wanted: Mapping[str, object]) -> bool:
    return isinstance(got.value, Record) and all(got.field(name) == value for name, value in wanted.items())
