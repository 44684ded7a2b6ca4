"""Reconstructs a job's state transitions for the live pages, and formats the times in the queue's messages.

A durable queue keeps no events, so the transitions are derived from the job's attempts and redrives.
An era is the part of a job's life between two redrives; the first is era 0. The steps use the verbs of
`jobqueue/transitions.py`: "bury" makes a dead letter, and "retry_dead" is a redrive, which revives one. `MISS`
is the step of a job whose deadline passed while it waited. A job's `history` is its attempts, oldest first.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from jobqueue import Attempt, JobStatus, JobView, Outcome, Redrive
from jobqueue.display.state_diagram import MISS, LifeDiagram, Step
from jobqueue.display.units import seconds
from jobqueue.transitions import TRANSITIONS
from webui.live.labels import STATUS_LABELS

MAX_TRANSITIONS = 60
_LABELS = STATUS_LABELS | {"bury": "give up", MISS: "miss deadline", "retry_dead": "redrive"}


class StepRow(NamedTuple):
    """One state transition as text, with its time, its verb and the resulting state."""

    at: str
    verb: str
    state: str


@dataclass(frozen=True, slots=True)
class JobLifecycle:
    """A job's state transitions as an SVG diagram, and as a list for narrow screens."""

    svg: str
    steps: list[StepRow]


def build_lifecycle(job: JobView, history: Sequence[Attempt], redrives: Sequence[Redrive]) -> JobLifecycle:
    """Build the diagram and the list of a job's state transitions.

    Times are counted from the job's submission.
    """
    steps = [Step(step.verb, step.at - job.submitted_at) for step in iter_transitions(job, history, redrives)]
    if len(steps) > MAX_TRANSITIONS:
        submit = steps[0]
        latest = steps[-(MAX_TRANSITIONS - 1) :]
        steps = [submit, *latest]

    rows = []
    for step in steps:
        state = TRANSITIONS[step.verb].target
        rows.append(StepRow(seconds(step.at), _LABELS.get(step.verb, step.verb), _LABELS[state]))
    return JobLifecycle(LifeDiagram(steps, job.id, words=_LABELS).svg(), rows)


def iter_transitions(job: JobView, history: Sequence[Attempt], redrives: Sequence[Redrive]) -> Iterator[Step]:
    """Yield each state transition of a job, in order, derived from its attempts and redrives."""
    yield Step("submit", job.submitted_at)
    redrive_by_era = {redrive.redrive_generation: redrive for redrive in redrives}  # the era that it begins
    for era in range(job.redrive_generation + 1):
        if era in redrive_by_era:
            yield Step("retry_dead", redrive_by_era[era].at)
        attempts = [attempt for attempt in history if attempt.era == era]
        yield from _iter_era_transitions(job, attempts, ended_by=redrive_by_era.get(era + 1))
    if job.status is JobStatus.CANCELLED and job.finished_at is not None:
        yield Step("cancel", job.finished_at)


def _iter_era_transitions(
    job: JobView, attempts: Sequence[Attempt], ended_by: Redrive | None
) -> Iterator[Step]:
    """Yield a job's state transitions in one period of its life, which redrives divide into periods.

    `ended_by` is the redrive that ended this period, or None for the current period. A period that a redrive
    ended always finishes with the job as a dead letter.
    """
    died_at = job.failed_at if ended_by is None else None  # known only for the last era
    for number, attempt in enumerate(attempts, 1):
        yield Step("poll", attempt.started_at)
        if attempt.ended_at is None:  # it is still running
            continue
        is_last = number == len(attempts)
        was_buried = is_last and (ended_by is not None or died_at == attempt.ended_at)
        yield Step(_name_final_transition(attempt.outcome, was_buried=was_buried), attempt.ended_at)
    # A job that died, but not at the end of an attempt, has missed its deadline.
    if died_at is not None and (not attempts or attempts[-1].ended_at != died_at):
        yield Step(MISS, died_at)
    # So has one that was redriven without an attempt in this era.
    if ended_by is not None and not attempts:
        yield Step(MISS, ended_by.at)  # the true time isn't recorded, so use the redrive's time


def _name_final_transition(outcome: Outcome | None, *, was_buried: bool) -> str:
    if outcome is Outcome.SUCCEEDED:
        return "complete"
    if was_buried:
        return "bury"
    return "release" if outcome is Outcome.RELEASED else "retry"
