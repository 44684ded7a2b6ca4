"""Turns a simulation's events into a timeline of each worker's attempts and each job's waiting periods.

    worker A   [ Bar: J1, attempt 1 ]  Mark: crashed ··· Rest: dead ···
    worker B                                  [ Bar: J1, attempt 2 ]
    Life of J1                       Gap: backoff

A *lane* is one worker's or job's row. A *bar* is an attempt, a *mark* is a single event, a *rest* is a worker's
downtime, a *life* is a job's history, and a *gap* is a period in which no worker holds the job.

`timeline` builds the timeline, `lanes.py` draws it, and `timeline_text.py` prints it. The events can come from
a flawed queue, so nothing here assumes that they follow the rules.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Literal, NamedTuple

from jobqueue.display.notes import Entry, Note
from jobqueue.events import Event, EventKind
from jobqueue.model import band_of

BarOutcome = Literal["running", "succeeded", "failed", "expired", "released", "refused"]
MarkKind = Literal["refused", "crashed", "restarted", "effect", "believed"]
RestKind = Literal["dead", "frozen"]
GapKind = Literal["scheduled", "backoff", "ready", "dead"]
JobEnding = Literal["done", "dead", "cancelled", ""]
ReportOutcome = Literal["accepted", "refused", "lost", "crashed"]

# The events that end an attempt, each with its `Bar.outcome`.
_OUTCOMES: dict[EventKind, BarOutcome] = {
    EventKind.COMPLETED: "succeeded",
    EventKind.FAILED: "failed",
    EventKind.LEASE_EXPIRED: "expired",
    EventKind.RELEASED: "released",
}
# The events that end a job, each with its `Life.ending`.
_ENDINGS: dict[EventKind, JobEnding] = {
    EventKind.COMPLETED: "done",
    EventKind.DEAD_LETTERED: "dead",
    EventKind.CANCELLED: "cancelled",
}
# The events that make a job pending, each with the `Gap.kind` until the job is due.
_DELAYS: dict[EventKind, GapKind] = {
    EventKind.SUBMITTED: "scheduled",
    EventKind.RETRY_SCHEDULED: "backoff",
    EventKind.REDRIVEN: "scheduled",
    EventKind.RELEASED: "scheduled",
}
# The events and notes that can follow a side effect, each with its `Effect.fate`.
_REPORT_OUTCOMES: dict[str, ReportOutcome] = {
    EventKind.COMPLETED: "accepted",
    EventKind.REFUSED: "refused",
    "report_lost": "lost",
    "crashed": "crashed",
}
# The notes that begin a rest, each with its `Rest.kind`.
_REST_KINDS: dict[str, RestKind] = {"crashed": "dead", "froze": "frozen"}


@dataclass(frozen=True, slots=True)
class Bar:
    """One attempt at a job, drawn as a bar on its worker's lane.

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
    outcome: BarOutcome = "running"
    ghost_until: int | None = None
    renewed: tuple[int, ...] = ()
    entry_index: int = field(default=0, compare=False, repr=False)  # the delivery's index in the chronicle


@dataclass(frozen=True, slots=True)
class Mark:
    """An event to mark on a worker's lane of the timeline.

    `kind` is "refused", "crashed", "restarted", "effect" or "believed". The last means that the queue accepted
    a zombie's report.
    """

    worker: str
    at: int
    kind: MarkKind
    job_id: str | None
    entry_index: int = field(default=0, compare=False, repr=False)  # the event's index in the chronicle


@dataclass(frozen=True, slots=True)
class Rest:
    """A period in which a worker was frozen (`kind` "frozen") or had crashed ("dead")."""

    worker: str
    start: int
    end: int
    kind: RestKind
    entry_index: int = field(default=0, compare=False, repr=False)  # the start's index in the chronicle


@dataclass(frozen=True, slots=True)
class Cap:
    """The label on a job's bars that names its band or tenant.

    `look` selects the color: "H", "N", "L", "followed" or "other".
    """

    word: str
    look: str


@dataclass(frozen=True, slots=True)
class Gap:
    """A period in which no worker holds a job.

    The kind "dead" is the time that a dead letter spent before its redrive.
    """

    kind: GapKind
    start: int
    end: int


@dataclass(frozen=True, slots=True)
class Life:
    """One job's history, with its waiting periods and how it ended.

    `ending` is "" if the job hasn't ended.
    """

    job_id: str
    type: str
    deadline: int | None
    gaps: tuple[Gap, ...]
    ending: JobEnding
    ended_at: int


@dataclass(frozen=True, slots=True)
class Effect:
    """A job's side effect in the outside world.

    `fate` says what happened to the worker's report after the side effect.
    """

    worker: str
    at: int
    job_id: str
    fate: ReportOutcome


@dataclass(frozen=True, slots=True)
class Timeline:
    """The data for a picture of a run from `begin` to `end`, as of the instant `now`."""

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
        entries: the events and notes, oldest first.
        workers: the workers' names, in the order of their lanes from top to bottom.
        now: the current instant.
        zombies: the tokens of expired leases whose workers are still working on the job.
    """
    entries = list(entries)
    bars, marks = _build_bars_and_marks(entries)

    zombie_tokens = set(zombies)
    for index, bar in enumerate(bars):
        if bar.token in zombie_tokens and bar.outcome == "expired":
            bars[index] = replace(bar, ghost_until=now)

    last_lease_end = max((bar.lease_until for bar in bars if bar.end is None), default=now)
    return Timeline(
        workers=tuple(workers),
        bars=tuple(bars),
        marks=tuple(marks),
        rests=_list_worker_downtimes(entries, now),
        now=now,
        begin=0,
        end=max(now, last_lease_end),
        jobs=_build_job_histories(entries, now),
        effects=tuple(_iter_side_effects(entries)),
    )


class _AttemptKey(NamedTuple):
    """Identifies the attempt that an event is about.

    The key doesn't include the token, since a flawed queue's tokens can be wrong.
    """

    job_id: str | None
    generation: int
    worker: str
    reused_at: int | None = None  # when a flawed queue gave this worker the same generation again


def _build_bars_and_marks(entries: Sequence[Entry]) -> tuple[list[Bar], list[Mark]]:
    """Return a `Bar` for each attempt and a `Mark` for each notable event, both oldest first.

    There is one exception to that order. If a flawed queue reuses an attempt's job, generation and worker, the
    earlier attempt is listed right before the later one.
    """
    bars: dict[_AttemptKey, Bar] = {}
    marks: list[Mark] = []
    for index, entry in enumerate(entries):
        if isinstance(entry, Note):
            if entry.kind in {"crashed", "restarted"}:
                marks.append(Mark(entry.worker, entry.at, entry.kind, entry.job_id, index))
            continue
        if entry.worker_id is None:
            continue

        key = _AttemptKey(entry.job_id, entry.generation, entry.worker_id)
        if entry.kind is EventKind.LEASED:
            if key in bars:  # keep the earlier bar, under a key that no later event has
                bars[key._replace(reused_at=entry.at)] = bars.pop(key)
            bars[key] = _build_attempt_bar(entry, index)
        elif key in bars:
            if mark := _find_rejected_or_late_report(entry, bars[key], index):
                marks.append(mark)
            bars[key] = _apply_event_to_bar(entry, bars[key])
    return list(bars.values()), marks


def _build_attempt_bar(delivery: Event, entry_index: int) -> Bar:
    return Bar(
        worker=str(delivery.worker_id),
        job_id=str(delivery.job_id),
        attempt=delivery.attempt,
        token=str(delivery.detail["token"]),
        start=delivery.at,
        lease_until=delivery.detail["lease_until"],
        entry_index=entry_index,
    )


def _find_rejected_or_late_report(event: Event, bar: Bar, entry_index: int) -> Mark | None:
    """Return a `Mark` if the queue rejected a report, or accepted one after the attempt had ended."""
    if event.kind is EventKind.REFUSED:
        return Mark(bar.worker, event.at, "refused", event.job_id, entry_index)
    if event.kind in _OUTCOMES and bar.end is not None:
        return Mark(bar.worker, event.at, "believed", event.job_id, entry_index)
    return None


def _apply_event_to_bar(event: Event, bar: Bar) -> Bar:
    """Return an attempt's bar, updated with one more event about that attempt."""
    if event.kind is EventKind.RENEWED:
        until = event.detail["lease_until"]
        # This reopens the bar if a flawed queue renews a lease that had expired.
        return replace(bar, lease_until=until, end=None, outcome="running", renewed=(*bar.renewed, event.at))
    if event.kind in _OUTCOMES:
        if bar.end is None:
            return replace(bar, end=event.at, outcome=_OUTCOMES[event.kind])
        return replace(bar, ghost_until=event.at)  # a flawed queue accepts a zombie's report
    if event.kind is EventKind.REFUSED:
        if bar.outcome == "expired":
            return replace(bar, ghost_until=event.at)
        if bar.end is None:  # a flawed queue rejects the worker that holds the lease
            return replace(bar, end=event.at, outcome="refused")
    return bar


def _list_worker_downtimes(entries: Sequence[Entry], now: int) -> tuple[Rest, ...]:
    """Return the periods in which workers were frozen or crashed.

    A period that hasn't ended lasts until `now`.
    """
    ended = []
    ongoing: dict[str, Rest] = {}  # by worker
    for index, entry in enumerate(entries):
        if not isinstance(entry, Note) or entry.kind not in {"crashed", "restarted", "froze", "thawed"}:
            continue
        # Each of these notes ends the worker's current downtime, since a frozen worker can still crash.
        if rest := ongoing.pop(entry.worker, None):
            ended.append(replace(rest, end=entry.at))
        if entry.kind in _REST_KINDS:
            ongoing[entry.worker] = Rest(
                entry.worker, start=entry.at, end=now, kind=_REST_KINDS[entry.kind], entry_index=index
            )
    return (*ended, *ongoing.values())


def _build_job_histories(entries: Sequence[Entry], now: int) -> tuple[Life, ...]:
    """Return the history (`Life`) of each job whose submit is among the entries."""
    by_job: dict[str | None, list[Event]] = {}
    for entry in entries:
        if isinstance(entry, Event) and (entry.kind is EventKind.SUBMITTED or entry.job_id in by_job):
            by_job.setdefault(entry.job_id, []).append(entry)
    return tuple(_build_job_history(events, now) for events in by_job.values())


def _build_job_history(events: Sequence[Event], now: int) -> Life:
    """Build a job's history from its events, the first of which is its submit."""
    gaps: list[Gap] = []
    delay: Gap | None = None  # while the job is pending: from when it became so until it's due
    ending: JobEnding = ""
    ended_at = 0
    for event in events:
        if event.kind is EventKind.REDRIVEN:
            gaps.append(Gap("dead", ended_at, event.at))
        # Only a flawed queue renews a pending job.
        if delay and event.kind in {EventKind.LEASED, EventKind.RENEWED, *_ENDINGS}:
            cut_short = replace(delay, end=min(delay.end, event.at))
            gaps += _drop_empty_gaps(cut_short, Gap("ready", delay.end, event.at))
            delay = None

        if event.kind in _DELAYS:
            delay = Gap(_DELAYS[event.kind], event.at, _get_due_time(event))
            ending = ""
        elif event.kind in _ENDINGS:
            ending = _ENDINGS[event.kind]
            ended_at = event.at
    if delay:
        gaps += _drop_empty_gaps(delay, Gap("ready", delay.end, now))

    submit = events[0]
    return Life(
        job_id=str(submit.job_id),
        type=submit.detail.get("type", "job"),
        deadline=submit.detail.get("deadline_millis"),
        gaps=tuple(gaps),
        ending=ending,
        ended_at=ended_at,
    )


def _get_due_time(event: Event) -> int:
    """Return when a job becomes ready, given the event that made it pending.

    The result is never earlier than the event.
    """
    # A submit calls it "run_at_millis", and has None there for "now".
    run_at: int | None = event.detail.get("run_at", event.detail.get("run_at_millis"))
    return max(run_at or event.at, event.at)


def _drop_empty_gaps(*gaps: Gap) -> list[Gap]:
    return [gap for gap in gaps if gap.end > gap.start]


def _iter_side_effects(entries: Sequence[Entry]) -> Iterator[Effect]:
    for index, entry in enumerate(entries):
        if isinstance(entry, Note) and entry.kind == "effect":
            yield Effect(entry.worker, entry.at, str(entry.job_id), _get_report_outcome(entries, index))


def outcome_word(outcome: BarOutcome | ReportOutcome) -> str:
    """Return the word to display for a `Bar.outcome` or an `Effect.fate`."""
    return "rejected" if outcome == "refused" else outcome


def _get_report_outcome(entries: Sequence[Entry], effect_index: int) -> ReportOutcome:
    """Return what happened to the worker's report after the side effect at `effect_index`.

    Return "lost" if no later entry shows the outcome.
    """
    job_id = entries[effect_index].job_id
    for index in range(effect_index + 1, len(entries)):
        entry = entries[index]
        if entry.job_id == job_id and entry.kind in _REPORT_OUTCOMES:
            return _REPORT_OUTCOMES[entry.kind]
    return "lost"


def caps_of(events: Iterable[Event], by: str, follow: Collection[str] = ()) -> dict[str, Cap]:
    """Return each job's band or tenant label, as a `Cap` by job id.

    Args:
        events: the queue's events.
        by: "band" or "tenant".
        follow: the ids of the jobs that the picture is about. Their tenants are highlighted.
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
