"""Reads and compares the events of a run, for older copies of the lessons."""

from typing import NamedTuple

from jobqueue import EventKind, Lease
from jobqueue.arguments import check_instance
from jobqueue.simulation.units import seconds
from lesson.display import GO_ON, Shown, build_empty_log_card, card, rich
from lesson.sources import Source, require_event_log


class Fact(NamedTuple):
    """The fields of an event by which two runs are compared."""

    seq: int
    at: int
    kind: str
    job_id: str | None
    worker_id: str | None
    attempt: int
    generation: int


def facts(source: Source) -> list[Fact]:
    """Return the events of a run as `Fact` tuples, for comparing two runs."""
    return [
        Fact(
            event.seq, event.at, str(event.kind), event.job_id, event.worker_id, event.attempt, event.generation
        )
        for event in require_event_log(source)
    ]


def got(lease: Lease | None) -> str:
    """Return the id of the job that a poll returned, or "nothing" if `lease` is None."""
    return "nothing" if lease is None else lease.job_id


def done_by(log: Source, job_id: str) -> str:
    """Return who completed a job, and when, according to the log."""
    check_instance("job_id", job_id, str)
    ends = (
        event
        for event in require_event_log(log)
        if event.job_id == job_id and event.kind is EventKind.COMPLETED
    )
    return next((f"{end.worker_id} at {seconds(end.at)}" for end in ends), "nobody")


def same(mine: Source, other: Source) -> Shown:
    """Show whether two runs have the same events, with the same order, times, jobs, workers and tokens."""
    ours = facts(mine)
    theirs = facts(other)
    if not ours and not theirs:
        return build_empty_log_card()
    if ours == theirs:
        message = f"Both logs have the same {len(ours)} events."
        return Shown(card([message], right=True), message)
    where = f"{len(ours)} events here, {len(theirs)} there"
    for number, (our_fact, their_fact) in enumerate(zip(ours, theirs, strict=False), start=1):
        if our_fact != their_fact:
            where = f"they differ from event {number} on"
            break
    message = f"Not the same: {where}. If a cell ran twice or out of order, {GO_ON}."
    return Shown(card([rich(message)], right=False), message.replace("*", ""))
