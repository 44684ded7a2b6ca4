"""Reduces a mission's play to a key for its state, so that `search.py` looks at each state only once.

"A polls, B polls" and "B polls, A polls" are different lists of moves, but if both polls get nothing, they lead
to the same state. The key's parts are only ever compared with each other, so they are plain tuples.

A *mission* is a puzzle: find the moves that make a flawed queue break a guarantee. A `Play` is the state after
some moves:

    hands     for each worker, the leases that it thinks it holds
    jobs()    the jobs as the queue shows them
    ledger    the jobs as the queue's events describe them, which a flaw can make differ
    receiver  where the jobs' work takes effect; `accepted` has their ids
"""

from collections.abc import Hashable, Sequence
from dataclasses import replace

from exercises.missions.play import Play
from jobqueue.model import JobStatus, JobView, Lease
from jobqueue.simulation.guarantees.ledger import ENDINGS, JobRecord
from jobqueue.simulation.scenario import ScenarioOptions


def fingerprint(play: Play) -> Hashable:
    """Return a key for a mission's current state, so that the search can skip equivalent states.

    Two plays that will behave alike have equal keys.

    Details that no longer matter are left out, such as absolute instants. Too fine a key only costs time. Too
    coarse a key would make the search wrong, so tests/missions/test_search.py compares it with a plain search.
    """
    ledger = play.watch.ledger
    now = play.now()
    jobs = play.jobs()
    in_due_order = sorted(jobs, key=lambda job: job.next_run_at)
    return (
        tuple(_list_lease_tokens(leases) for leases in play.hands.values()),
        tuple(_build_job_key_from_events(job, now) for job in ledger.jobs.values()),
        tuple(_build_job_key_from_queue(job, now) for job in jobs),
        tuple(job.id for job in in_due_order),
        frozenset(ledger.tokens),
        tuple(sorted(play.receiver.accepted)),
        _build_event_history_key(play),
    )


def _list_lease_tokens(leases: Sequence[Lease]) -> Hashable:
    return tuple(lease.token for lease in leases)


def _build_job_key_from_events(job: JobRecord, now: int) -> Hashable:
    """Return a job's state according to the recorded events, with times relative to `now`."""
    until = job.lease_until - now if job.has_open_attempt else None
    return (
        job.status,
        job.attempts,
        job.generation,
        job.worker,
        job.has_open_attempt,
        until,
        job.last_backoff_millis,
    )


def _build_job_key_from_queue(job: JobView, now: int) -> Hashable:
    """Return a job's state according to the queue, with times relative to `now`."""
    until = None if job.lease_until is None else job.lease_until - now
    due = max(0, job.next_run_at - now) if job.status is JobStatus.PENDING else None
    return job.status, job.attempts, job.generation, job.worker_id, until, due


def _build_event_history_key(play: Play) -> Hashable:
    """Return a hashable summary of the past events that can still affect how a mission continues.

    With fair scheduling or restarts, that's all events. Otherwise it's how each job's last attempt ended, and
    the events of the current instant: the flawed queue that claims a job after a delay hasn't seen those yet.
    """
    events = play.chronicle.events
    has_options_beside_limits = replace(play.mission.options, limits=None) != ScenarioOptions()
    can_restart = any(move.verb == "restarts" for move in play.mission.moves)
    if has_options_beside_limits or can_restart:
        return tuple(
            (event.kind, event.job_id, event.worker_id, event.detail.get("type"), event.detail.get("tenant"))
            for event in events
        )

    last_endings = {event.job_id: event.kind for event in events if event.kind in ENDINGS}
    current_events = tuple((event.kind, event.job_id) for event in events if event.at == play.now())
    return tuple(last_endings.items()), current_events
