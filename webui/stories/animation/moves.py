"""Converts a simulation's events into *moves*, the JSON objects that the board's stage animates.

    {"kind": "lease", "job": "J1", "worker": "A", "token": "J1:1", "until": 30000, "attempt": 1}

Most moves come from an event of the queue, or from a `Note` of what the queue can't see. `beats.py` groups
them, and adds the kinds "due", "age" and "empty", for which there is no event. Both `stage_state.py` and the
JavaScript in `webui/static/js/stage/` apply moves, so a new kind or key has to be handled in both.
"""

from collections.abc import Iterable
from typing import Any

from jobqueue.display.notes import Entry, Note
from jobqueue.events import Event, EventKind
from jobqueue.ids import token_of
from jobqueue.model import band_of
from jobqueue.simulation.chronicle import EmptyPolls
from jobqueue.simulation.scenario import Outage

Move = dict[str, Any]
"""One thing for the stage to animate, as a JSON object. `kind` says what happens; no value is None."""

_KINDS = {
    EventKind.SUBMITTED: "submit",
    EventKind.LEASED: "lease",
    EventKind.RENEWED: "renew",
    EventKind.RELEASED: "release",
    EventKind.COMPLETED: "done",
    EventKind.FAILED: "fail",
    EventKind.LEASE_EXPIRED: "expire",
    EventKind.RETRY_SCHEDULED: "rest",
    EventKind.DEAD_LETTERED: "dead",
    EventKind.REDRIVEN: "redrive",
    EventKind.CANCELLED: "cancel",
    EventKind.PAUSED: "pause",
    EventKind.RESUMED: "resume",
    EventKind.DROPPED: "drop",
    EventKind.REFUSED: "refuse",
    "froze": "freeze",
    "thawed": "wake",
    "crashed": "crash",
    "restarted": "restart",
    "effect": "effect",
    "report_lost": "lost",
    "went_down": "down",
    "came_up": "up",
}
"""The kind of move for each event of the queue, and for each `Note` of what the queue can't see."""

KINDS = frozenset({*_KINDS.values(), "due", "age", "empty"})
"""Every kind of move that there is."""


def move_of(entry: Entry) -> Move:
    """Convert a queue event or a `Note` to a move, the JSON object that the board animates.

    >>> move_of(Note(2000, "froze", "A", "J1"))
    {'kind': 'freeze', 'worker': 'A', 'job': 'J1'}
    """
    kind = _KINDS[entry.kind]
    if isinstance(entry, Note):
        # An outage's note has the job type in place of a worker.
        subject = "type" if kind in {"down", "up"} else "worker"
        repeats = entry.times if entry.times > 1 else None
        move = {"kind": kind, subject: entry.worker, "job": entry.job_id, "times": repeats}
    else:
        move = {
            "kind": kind,
            "job": entry.job_id,
            "worker": entry.worker_id,
            **_build_move_details(kind, entry),
        }
    return {key: value for key, value in move.items() if value is not None}


def empty_move(polls: EmptyPolls) -> Move:
    """Convert a worker's series of polls that got no job into a single move of the animation."""
    return {"kind": "empty", "worker": polls.worker, "every": polls.every_millis, "until": polls.until}


def one_empty_poll(worker: str, at: int) -> list[Move]:
    """Return the animation events (moves) that show a single poll that gets no job."""
    return [{"kind": "empty", "worker": worker, "every": 0, "until": at}]


def forgotten_job(job_id: str) -> list[Move]:
    """Return the animation moves that remove a job from the picture."""
    return [{"kind": "drop", "job": job_id}]


def forgotten_lease(job_id: str) -> list[Move]:
    """Return the animation events (moves) that show a job losing its lease and becoming ready immediately.

    They are a lease expiry, followed by a backoff that has no end time.
    """
    return [{"kind": "expire", "job": job_id}, {"kind": "rest", "job": job_id}]


def begins_delay(move: Move) -> bool:
    """Return whether an animation event (move) delays its job until the instant `move["until"]`."""
    return move["kind"] in {"submit", "rest", "redrive"} and "until" in move


def types_down(planned: Iterable[Outage], moves_so_far: Iterable[Move], now: int) -> set[str]:
    """Return the job types that are in an outage at the instant `now`.

    If the user has started or ended a type's outage, the latest such action overrides the planned outages.
    """
    down = {outage.type for outage in planned if outage.is_on(now)}
    for move in moves_so_far:
        if move["kind"] == "down":
            down.add(move["type"])
        elif move["kind"] == "up":
            down.discard(move["type"])
    return down


def comparable(move: Move) -> Move:
    """Return an animation event (move) in a form that can be compared between two runs.

    A series of empty polls loses its end time. Any other event is unchanged.
    """
    return move | {"until": None} if move["kind"] == "empty" else move


def _build_move_details(kind: str, event: Event) -> Move:  # noqa: PLR0911 - one return for each kind of move
    """Return the fields that are specific to this kind of move, such as a lease's token.

    `move_of` drops the fields that are None. In "lease" and "renew", "until" is the lease's expiry time.
    Elsewhere it's the instant at which a delayed job becomes ready.
    """
    detail = event.detail
    match kind:
        case "submit":
            return {
                "type": detail["type"],
                "until": _get_time_if_after_event(detail["run_at_millis"], event),
                "band": band_of(detail["priority"]),
                "tenant": detail["tenant"] if detail["tenant"] != "default" else None,
                "cost": detail["cost"] if detail.get("cost", 1) != 1 else None,
                "deadline": detail.get("deadline_millis"),
            }
        case "lease":
            return {
                "token": detail["token"],
                "until": detail["lease_until"],
                "attempt": event.attempt,
                "generation": event.generation,
            }
        case "renew":
            return {"token": token_of(str(event.job_id), event.generation), "until": detail["lease_until"]}
        case "rest":
            return {"until": _get_time_if_after_event(detail["run_at"], event)}
        case "redrive":
            until = _get_time_if_after_event(detail["run_at"], event)
            return {"until": until, "attempt": event.attempt or None}  # a flawed queue keeps the old attempts
        case "dead":
            return {"reason": detail.get("reason")}
        case "refuse":
            return {"token": detail["token"], "asked": detail["operation"]}
        case "pause" | "resume":
            return {"type": detail["type"]}
        case "done" | "fail":
            return {"token": detail.get("token", token_of(str(event.job_id), event.generation))}
    return {}


def _get_time_if_after_event(at: int | None, event: Event) -> int | None:
    """Return the instant `at` if it's later than the event, or else None."""
    return at if at is not None and at > event.at else None
