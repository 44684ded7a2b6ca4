"""Turns a chronicle into a timeline of which worker held which job when, and prints that as text.

`drawing/` draws the same `Timeline` as a picture. Each worker has a lane, with a `Bar` for each attempt, a
`Mark` for each incident, and a `Rest` while it's frozen or crashed.
Each job has a `Life`, which lists the `Gap`s before and between its attempts.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from jobqueue.events import Event, EventKind
from jobqueue.ids import token_of
from jobqueue.model import band_of
from jobqueue.simulation.chronicle import Entry, Note
from jobqueue.simulation.units import seconds

Bars = dict[tuple[str, str], "Bar"]
"""A timeline's bars, one per attempt and in hand-out order, keyed by the hand-out and its worker."""

# The events that end an attempt, each with its `Bar.outcome`.
_OUTCOMES = {
    EventKind.COMPLETED: "succeeded",
    EventKind.FAILED: "failed",
    EventKind.LEASE_EXPIRED: "expired",
    EventKind.RELEASED: "released",
}
# Those that end a job, each with its `Life.ending`.
_ENDINGS = {EventKind.COMPLETED: "done", EventKind.DEAD_LETTERED: "dead", EventKind.CANCELLED: "cancelled"}
# Those that make a job pending, each with the `Gap.kind` until it's due.
_DELAYS = {
    EventKind.SUBMITTED: "scheduled",
    EventKind.RETRY_SCHEDULED: "backoff",
    EventKind.REDRIVEN: "scheduled",
    EventKind.RELEASED: "scheduled",
}
# The events and notes that can follow a side effect, each with its `Effect.fate`.
_FATES = {
    EventKind.COMPLETED: "accepted",
    EventKind.REFUSED: "refused",
    "report_lost": "lost",
    "crashed": "crashed",
}
_ENDS_A_WAIT = {EventKind.LEASED, EventKind.CANCELLED, EventKind.DEAD_LETTERED}


@dataclass(frozen=True, slots=True)
class Bar:
    """One attempt on its worker's lane.

    `end` is the instant at which the attempt ended, None while it runs. `ghost_until` is when the worker
    learned that it had lost the job, or `now` if it doesn't know yet; None if it never lost the job. `renewed`
    has the instants at which the lease was renewed.
    """

    worker: str
    job_id: str
    attempt: int
    token: str
    start: int
    lease_until: int
    end: int | None = None
    outcome: str = "running"
    ghost_until: int | None = None
    renewed: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True)
class Mark:
    """An event to mark on a worker's lane of the timeline.

    `kind` is refused, crashed, restarted, effect, or believed: the queue accepted a zombie's report.
    """

    worker: str
    at: int
    kind: str
    job_id: str | None


@dataclass(frozen=True, slots=True)
class Rest:
    """A period in which a worker was frozen (`kind` "frozen") or had crashed ("dead")."""

    worker: str
    start: int
    end: int
    kind: str


@dataclass(frozen=True, slots=True)
class Cap:
    """A job's band or tenant label on its bars. `look` is its colour: "H", "N", "L", "followed" or "other"."""

    word: str
    look: str


@dataclass(frozen=True, slots=True)
class Wait:
    """The time from a job's submit to its first attempt; `end` is None while it still waits."""

    job_id: str
    start: int
    end: int | None


@dataclass(frozen=True, slots=True)
class Gap:
    """A time in which no worker holds a job. `kind` is scheduled, backoff, ready, or dead until a redrive."""

    kind: str
    start: int
    end: int


@dataclass(frozen=True, slots=True)
class Life:
    """A job's waiting periods and its end. `ending` is "done", "dead", "cancelled", or "" if there is none."""

    job_id: str
    type: str
    deadline: int | None
    gaps: tuple[Gap, ...]
    ending: str
    ended_at: int


@dataclass(frozen=True, slots=True)
class Effect:
    """A job's side effect. `fate` says what became of the report after it: accepted, refused, lost, crashed."""

    worker: str
    at: int
    job_id: str
    fate: str


@dataclass(frozen=True, slots=True)
class Timeline:
    """Everything that the picture shows, from `begin` to `end`, seen at `now`."""

    workers: tuple[str, ...]
    bars: tuple[Bar, ...]
    marks: tuple[Mark, ...]
    rests: tuple[Rest, ...]
    now: int
    begin: int
    end: int
    jobs: tuple[Life, ...] = ()
    effects: tuple[Effect, ...] = ()


def timeline(
    entries: Iterable[Entry], workers: Iterable[str], now: int, zombies: Iterable[str] = ()
) -> Timeline:
    """Build a `Timeline` from a chronicle's events and notes.

    Args:
        entries: the chronicle, oldest first.
        workers: the lanes, top to bottom.
        now: the instant at which it is looked at.
        zombies: the tokens of expired leases whose workers are still working on the job.
    """
    entries = list(entries)
    bars: Bars = {}
    marks: list[Mark] = []
    rests: list[Rest] = []
    resting: dict[str, tuple[str, int]] = {}  # the workers that are frozen or dead: which, and since when
    for entry in entries:
        if isinstance(entry, Note):
            _read_note(entry, marks, rests, resting)
        else:
            _read_event(entry, bars, marks)
    rests += [Rest(worker, start, now, kind) for worker, (kind, start) in resting.items()]

    zombie_tokens = set(zombies)
    for key, bar in bars.items():
        if bar.token in zombie_tokens and bar.outcome == "expired":
            bars[key] = replace(bar, ghost_until=now)

    last_lease_end = max((bar.lease_until for bar in bars.values() if bar.end is None), default=now)
    return Timeline(
        workers=tuple(workers),
        bars=tuple(bars.values()),
        marks=tuple(marks),
        rests=tuple(rests),
        now=now,
        begin=0,
        end=max(now, last_lease_end),
        jobs=_lives(entries, now),
        effects=tuple(_effects(entries)),
    )


def _lives(entries: Sequence[Entry], now: int) -> tuple[Life, ...]:
    by_job: dict[str | None, list[Event]] = {}
    for entry in entries:
        if isinstance(entry, Event) and (entry.kind is EventKind.SUBMITTED or entry.job_id in by_job):
            by_job.setdefault(entry.job_id, []).append(entry)
    return tuple(_life(events, now) for events in by_job.values())


def _life(events: Sequence[Event], now: int) -> Life:
    """Build a job's `Life` from its events, the first of which is its submit."""
    gaps: list[Gap] = []
    delay: Gap | None = None  # while the job is pending: from when it became so until it's due
    ending = ""
    ended_at = 0
    for event in events:
        if event.kind is EventKind.REDRIVEN:
            gaps.append(Gap("dead", ended_at, event.at))
        # The wait is over: split it into the time until the job was due, and the time that it was ready.
        # Empty and negative parts are dropped below. Only a flawed queue renews a pending job.
        if delay and event.kind in {EventKind.LEASED, EventKind.RENEWED, *_ENDINGS}:
            gaps += [replace(delay, end=min(delay.end, event.at)), Gap("ready", delay.end, event.at)]
            delay = None
        if event.kind in _DELAYS:
            # A submit calls it "run_at_millis", and has None there for "now".
            due = event.detail.get("run_at", event.detail.get("run_at_millis")) or event.at
            delay = Gap(_DELAYS[event.kind], event.at, max(due, event.at))
            ending = ""
        elif event.kind in _ENDINGS:
            ending = _ENDINGS[event.kind]
            ended_at = event.at
    if delay:
        gaps += [delay, Gap("ready", delay.end, now)]

    submit = events[0]
    return Life(
        job_id=str(submit.job_id),
        type=submit.detail.get("type", "job"),
        deadline=submit.detail.get("deadline_millis"),
        gaps=tuple(gap for gap in gaps if gap.end > gap.start or gap.kind == "dead"),
        ending=ending,
        ended_at=ended_at,
    )


def _effects(entries: Sequence[Entry]) -> Iterator[Effect]:
    for index, entry in enumerate(entries):
        if isinstance(entry, Note) and entry.kind == "effect":
            yield Effect(entry.worker, entry.at, str(entry.job_id), _fate_of_report(entries, index))


def _fate_of_report(entries: Sequence[Entry], effect_index: int) -> str:
    """Return what became of the report after the effect at this index; "lost" if no entry says."""
    job_id = entries[effect_index].job_id
    for index in range(effect_index + 1, len(entries)):
        entry = entries[index]
        if entry.job_id == job_id and entry.kind in _FATES:
            return _FATES[entry.kind]
    return "lost"


def caps_of(events: Iterable[Event], by: str, follow: Collection[str] = ()) -> dict[str, Cap]:
    """Return each job's band or tenant label, as a `Cap` by job id.

    Args:
        events: the log.
        by: "band" or "tenant".
        follow: the ids of the jobs that the picture is about; their tenant stands out.
    """
    if by not in {"band", "tenant"}:
        raise ValueError(f"by: expected 'band' or 'tenant', found {by!r}")
    submits = {str(event.job_id): event.detail for event in events if event.kind is EventKind.SUBMITTED}
    if by == "band":
        bands = {job_id: band_of(detail["priority"]) for job_id, detail in submits.items()}
        return {job_id: Cap(band, band) for job_id, band in bands.items()}
    tenants = {job_id: detail.get("tenant", "default") for job_id, detail in submits.items()}
    followed = {tenant for job_id, tenant in tenants.items() if job_id in follow}
    return {job_id: Cap(name, "followed" if name in followed else "other") for job_id, name in tenants.items()}


def waits_of(events: Iterable[Event], follow: Collection[str]) -> tuple[Wait, ...]:
    """Return how long each of these jobs waited for its first attempt."""
    waits: dict[str, Wait] = {}
    for event in events:
        job_id = str(event.job_id)
        if event.kind is EventKind.SUBMITTED and job_id in follow:
            waits[job_id] = Wait(job_id, event.at, None)
        elif event.kind in _ENDS_A_WAIT and job_id in waits and waits[job_id].end is None:
            waits[job_id] = replace(waits[job_id], end=event.at)
    return tuple(waits.values())


def _read_event(event: Event, bars: Bars, marks: list[Mark]) -> None:
    """Start or update the bar of the attempt that an event is about."""
    if event.worker_id is None:
        return
    # The token that a correct queue would give. The event's own can be a flawed queue's.
    hand_out = token_of(str(event.job_id), event.generation)
    key = hand_out, event.worker_id
    if event.kind is EventKind.LEASED:
        if key in bars:  # a flawed queue has used this token before: keep the earlier bar under another key
            bars[hand_out, f"{event.worker_id} before {event.at}"] = bars.pop(key)
        token = str(event.detail["token"])
        until = event.detail["lease_until"]
        bars[key] = Bar(event.worker_id, str(event.job_id), event.attempt, token, event.at, lease_until=until)
    elif key in bars:
        bars[key] = _bar_after(event, bars[key], marks)


def _bar_after(event: Event, bar: Bar, marks: list[Mark]) -> Bar:
    """Return the bar of an attempt after one more event about it."""
    if event.kind is EventKind.RENEWED:
        until = event.detail["lease_until"]
        # This reopens the bar if a flawed queue renews a lease that had expired.
        return replace(bar, lease_until=until, end=None, outcome="running", renewed=(*bar.renewed, event.at))
    if event.kind in _OUTCOMES and bar.end is None:
        return replace(bar, end=event.at, outcome=_OUTCOMES[event.kind])
    if event.kind in _OUTCOMES:
        # A flawed queue believes a zombie: its lease ended long ago, and it has worked on since.
        marks.append(Mark(bar.worker, event.at, "believed", event.job_id))
        return replace(bar, ghost_until=event.at)
    if event.kind is EventKind.REFUSED:
        marks.append(Mark(bar.worker, event.at, "refused", event.job_id))
        if bar.outcome == "expired":
            return replace(bar, ghost_until=event.at)
        if bar.end is None:  # a flawed queue refuses the one that holds the lease
            return replace(bar, end=event.at, outcome="refused")
    return bar


def _read_note(note: Note, marks: list[Mark], rests: list[Rest], resting: dict[str, tuple[str, int]]) -> None:
    """Add a note's mark, and start or end its worker's rest. `resting` has the rests still open."""
    if note.kind in {"crashed", "restarted"}:
        marks.append(Mark(note.worker, note.at, note.kind, note.job_id))
    # Whatever begins or ends a rest ends the one before: a frozen worker may still be killed.
    if note.kind in {"crashed", "restarted", "froze", "thawed"} and note.worker in resting:
        kind, start = resting.pop(note.worker)
        rests.append(Rest(note.worker, start, note.at, kind))
    if note.kind in {"crashed", "froze"}:
        resting[note.worker] = ("dead" if note.kind == "crashed" else "frozen", note.at)


_MARKS = {"refused": "is refused", "believed": "is accepted", "crashed": "crashes", "restarted": "restarts"}


def timeline_text(timeline: Timeline) -> str:
    """Return one paragraph for each worker, one line for each thing on its lane, oldest first."""
    lines = [
        f"Timeline from {seconds(timeline.begin)} to {seconds(timeline.end)}, seen at {seconds(timeline.now)}"
    ]
    for worker in timeline.workers:
        lines += ["", worker]
        rows = [(bar.start, _bar_words(bar)) for bar in timeline.bars if bar.worker == worker]
        rows += [(mark.at, _mark_words(mark)) for mark in timeline.marks if mark.worker == worker]
        rows += [
            (rest.start, f"is {rest.kind} until {seconds(rest.end)}")
            for rest in timeline.rests
            if rest.worker == worker
        ]
        lines += [f"{seconds(at):>11}  {words}" for at, words in sorted(rows)] or ["             nothing yet"]
    return "\n".join(lines) + "\n"


def _mark_words(mark: Mark) -> str:
    words = _MARKS[mark.kind]
    return words if mark.job_id is None else f"{words} with {mark.job_id}"


def _bar_words(bar: Bar) -> str:
    held = f"holds {bar.job_id}, attempt {bar.attempt}, token {bar.token}"
    if bar.end is None:
        return f"{held}, lease until {seconds(bar.lease_until)}"
    ghost = "" if bar.ghost_until is None else f"; keeps working as a zombie until {seconds(bar.ghost_until)}"
    return f"{held}, {bar.outcome} at {seconds(bar.end)}{ghost}"
