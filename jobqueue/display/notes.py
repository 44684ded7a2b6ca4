"""Defines `Note`, an event outside the queue, which pictures show beside the queue's own events."""

from dataclasses import dataclass
from typing import Literal

from jobqueue.events import Event

NoteKind = Literal["crashed", "restarted", "froze", "thawed", "effect", "report_lost", "went_down", "came_up"]


@dataclass(frozen=True, slots=True)
class Note:
    """An event that the queue can't see, such as a worker's crash or a job's side effect.

    `kind` is crashed, restarted, froze, thawed, effect (the work was done), report_lost, went_down or came_up.
    For the last two, `worker` holds the job type whose downstream service it is. `times` counts how often this
    job's effect has happened.
    """

    at: int
    kind: NoteKind
    worker: str
    job_id: str | None = None
    times: int = 1


Entry = Event | Note
