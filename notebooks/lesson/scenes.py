"""Draws `lesson.scene`, a still picture with the queue's records on the left and the workers on the right.

    lesson.scene(log, A=("frozen", "since 1 s"), B="polls", The_bank=("bank", "1 charge"))

The left half comes from the log alone (`job_lanes.py`). The right half has a row for each *actor* that the cell
names: a worker, or a receiver such as a bank. A learner can edit the cells above, so this module corrects what
the cell claims about a worker wherever the log contradicts it. `scene_parts.py` draws the rows.

A worker's state is a key of `WORKER_STATES`, such as polls, working, frozen, crashed or zombie.
A *zombie* still works on a job whose lease has expired. In the `Timeline` that is made from the log, `bars` has
one `Attempt` for each delivery.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from jobqueue import JobQueue
from jobqueue.display.svg import tag
from jobqueue.display.timelines.timeline import Bar as Attempt
from jobqueue.display.timelines.timeline import Timeline
from lesson.display import NO_JOBS, Shown, build_empty_log_card, build_message_card
from lesson.job_lanes import build_job_timeline_rows
from lesson.lanes import Lane, draw_timeline_rows
from lesson.scene_parts import WORKER_STATES, draw_actor_row, draw_scene_halves, render_icon
from lesson.sources import Source, read_event_history

_JOBLESS_STATES = {"idle", "polls", "empty_poll"}


class Claim(NamedTuple):
    """The state and remark that a cell asks `scene` to draw for a worker, or for a service such as a bank.

    A service's `state` is the name of its icon.
    """

    state: str
    remark: str = ""


def scene(log: Source, now: int | None = None, *, leases: bool = False, **others: str | Sequence[str]) -> Shown:
    """Draw each job's life so far, in the order of arrival, beside the workers.

    Args:
        log: a queue or its log. A lease that has expired without an event in the log is marked with "?".
        now: the instant to draw; by default a queue's own time, or that of a log's last event.
        leases: also draw ids, tokens, and where the current lease or backoff ends.
        others: what each worker is doing, alone or with a remark: `A="polls"`, `B=("frozen", "since 1 s")`.
            The log overrides a state that it contradicts. For a receiver it's an icon and a remark:
            `The_bank=("bank", "1 charge")`.
    """
    return draw_scene(log, now, others, leases=leases)


def draw_scene(
    log: Source, now: int | None, others: Mapping[str, str | Sequence[str]], *, leases: bool
) -> Shown:
    """Draw each job's timeline beside the workers and the services that they call.

    This implements `scene`. It takes the workers and services as the mapping `others` instead of as keyword
    arguments, so their names can't clash with "log" or "now".
    """
    past = read_event_history(log, now)
    events = [event for event in past.events if event.at <= past.now]
    history = past._replace(events=events).timeline()
    lanes_by_job = build_job_timeline_rows(events, history, leases=leases)

    actors = []
    for name, claim in _match_states_to_logged_workers(others, history).items():
        if claim.state in WORKER_STATES:
            actors.append(_draw_worker_row(name, claim, history, lanes_by_job, shows_token=leases))
        else:
            actors.append(draw_actor_row(claim.state, name.replace("_", " "), claim.remark))
    if not past.events:
        return draw_scene_halves(
            build_message_card([NO_JOBS]) if isinstance(log, JobQueue) else build_empty_log_card(), actors
        )
    return draw_scene_halves(draw_timeline_rows(list(lanes_by_job.values()), past.now), actors)


def _match_states_to_logged_workers(
    others: Mapping[str, str | Sequence[str]], history: Timeline
) -> dict[str, Claim]:
    """Return the state to draw for each worker or service, with workers renamed to match the event log.

    For example, a cell passes `A="working"`, but the learner has renamed that worker, so the log has only
    "Ada". Then Ada gets A's state. Any other worker in the log is added while it holds a job.
    """
    logged = list(dict.fromkeys(attempt.worker for attempt in history.bars))
    unclaimed = [worker for worker in logged if worker not in others]
    claims = {}
    for name, given in others.items():
        claim = Claim(given) if isinstance(given, str) else Claim(*given)
        # A worker that is about to poll can be new, and so be missing from the log under its own name.
        should_have_had_a_job = claim.state in WORKER_STATES and claim.state != "polls"
        is_renamed = should_have_had_a_job and name not in logged and unclaimed
        claims[unclaimed.pop(0) if is_renamed else name] = claim

    if claims:  # a scene without actors shows only the queue's half
        holders = {attempt.worker for attempt in history.bars if attempt.end is None}
        claims |= {worker: Claim("working") for worker in unclaimed if worker in holders}
    return claims


def _draw_worker_row(
    name: str, claim: Claim, history: Timeline, lanes_by_job: Mapping[str, Lane], *, shows_token: bool
) -> Shown:
    attempts = [attempt for attempt in history.bars if attempt.worker == name]
    latest = attempts[-1] if attempts else None
    state = _infer_worker_state(claim.state, latest, history.now)

    remark = claim.remark
    if state == "idle" and claim.state != "idle":
        remark = ""  # it was about a job that the worker doesn't have
    hand = ""  # the HTML of the job that the worker holds, or thinks it holds
    if latest and state not in _JOBLESS_STATES:
        token = tag("code", latest.token) if shows_token else ""
        hand = tag("span", raw=render_icon(lanes_by_job[latest.job_id].icon) + token, cls="jk-hand")
    return draw_actor_row(state, f"{name} {WORKER_STATES[state].words}", remark, hand)


def _infer_worker_state(claimed: str, latest: Attempt | None, now: int) -> str:
    """Return the state in which to draw a worker, which is `claimed` unless the event log contradicts it.

    The log can't show that a worker froze or crashed. "working" and "zombie" both mean that the worker is still
    running its `latest` attempt. It's "working" if its lease is still valid, and otherwise "zombie".
    """
    if latest is None:
        return "idle" if claimed in {"working", "zombie", "reports", "failed"} else claimed
    has_lease = latest.end is None and now < latest.lease_until
    if claimed in {"working", "zombie"}:
        if latest.outcome not in {"running", "expired"}:
            return "idle"
        return "working" if has_lease else "zombie"
    if claimed == "idle" and has_lease:
        return "working"
    return claimed
