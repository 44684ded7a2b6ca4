"""Converts a timeline into the lanes of a picture: one for each job, worker, band or tenant.

The input is from `timeline.py`: a `Bar` is one attempt, a `Gap` a period in which nobody holds a
job, a `Life` one job's whole story, and a `Cap` a job's band or tenant label. The output is described in
`rows.py`. A label is a tuple of wordings in order of preference, and the renderer shows the first that fits.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from jobqueue.display.icons import kind_of
from jobqueue.display.timelines.rows import AFTER, BEFORE, FAILED, Lane, Pin, PinLook, Span, Words
from jobqueue.display.timelines.timeline import Bar, Cap, Gap, JobEnding, Life, Timeline, outcome_word
from jobqueue.display.units import brief_rounded, seconds
from jobqueue.model import BANDS

_ENDING_STYLES: dict[JobEnding, tuple[PinLook, str]] = {
    "done": ("ok", "✓"),
    "dead": ("dead", "dead"),
    "cancelled": ("wait", "cancelled"),
}
"""For each way that a job can end, the color class and the badge text of its pin."""

_BAND_NAMES = {"H": "high", "N": "normal", "L": "low"}


class WorkerLane(NamedTuple):
    """Identifies one of a worker's lanes in a timeline.

    `number` is above 0 for the extra lanes of a worker that holds several jobs at the same time.
    """

    worker: str
    number: int


def job_lanes(timeline: Timeline, jobs: Sequence[Life], *, has_tokens: bool = False) -> dict[str, Lane]:
    """Build a timeline lane for each of these jobs, and return the lanes by job id."""
    return {job.job_id: _build_job_lane(timeline, job, has_tokens=has_tokens) for job in jobs}


def _build_job_lane(timeline: Timeline, job: Life, *, has_tokens: bool) -> Lane:
    lane = Lane(
        name=(f"{kind_of(job.type).noun} {job.job_id}", job.job_id),
        spans=[_build_gap_span(gap) for gap in job.gaps],
    )

    attempts = [bar for bar in timeline.bars if bar.job_id == job.job_id]
    for attempt in attempts:
        for bar in _split_bar_at_expiry(attempt, job):
            label = _build_lease_label(bar, has_tokens=has_tokens)
            _add_attempt_bar(lane, bar, timeline.now, "run", label)

    if job.ending:
        look, badge = _ENDING_STYLES[job.ending]
        lane.pins.append(Pin(job.ended_at, look, badge, side=AFTER))
    return lane


def worker_lanes(timeline: Timeline, caps: Mapping[str, Cap]) -> dict[WorkerLane, Lane]:
    """Build a timeline lane for each worker, plus extra lanes where a worker's jobs overlap."""
    lanes = {WorkerLane(worker, 0): Lane(name=(worker,)) for worker in timeline.workers}
    job_types = {job.job_id: job.type for job in timeline.jobs}
    show_type = _has_unique_type_per_tenant(caps, job_types)

    for bar, place in places_of(timeline):
        cap = caps.get(bar.job_id)
        if cap is None:
            look = "run"
            label = _build_job_label(bar)
        else:
            job_type = job_types.get(bar.job_id, "job")
            look, label = _choose_bar_color_and_label(cap, job_type, show_type=show_type)

        lane = lanes.setdefault(place, Lane(name=(bar.worker,)))
        _add_attempt_bar(lane, bar, timeline.now, look, label)

    # A worker's further lanes were added last, but belong right below its first.
    positions = {worker: index for index, worker in enumerate(timeline.workers)}
    top_to_bottom = sorted(lanes, key=lambda place: (positions.get(place.worker, 0), place.number))
    return {place: lanes[place] for place in top_to_bottom}


def _has_unique_type_per_tenant(caps: Mapping[str, Cap], job_types: Mapping[str, str]) -> bool:
    """Return whether there are several tenants, each with a single job type that no other tenant has."""
    pairs = set()
    for job_id, cap in caps.items():
        is_tenant = cap.look not in BANDS
        if is_tenant and job_id in job_types:
            pairs.add((cap.word, kind_of(job_types[job_id])))

    tenants = {tenant for tenant, _ in pairs}
    kinds = {kind for _, kind in pairs}
    is_one_to_one = len(pairs) == len(tenants) == len(kinds)
    return is_one_to_one and len(tenants) > 1


def _choose_bar_color_and_label(cap: Cap, job_type: str, *, show_type: bool) -> tuple[str, Words]:
    """Return the color class and the label for a bar that shows its job's priority band or tenant."""
    kind = kind_of(job_type)
    label: Words = (cap.word,)
    if show_type:
        label = (f"{cap.word}: {kind.noun}", cap.word)

    # Tenants that the reader doesn't follow share one color, so a bar too short for a name gets an icon.
    if cap.look == "other":
        return "run", (*label, f"icon-{kind.icon}")
    if cap.look == "followed":
        return cap.look, (*label, f"icon-{kind.icon}")
    return cap.look, label


def cap_lanes(timeline: Timeline, caps: Mapping[str, Cap]) -> dict[str, Lane]:
    """Build a timeline lane for each priority band or tenant, and return the lanes by name.

    `caps` has each job's band or tenant. A lane shows their attempts as bars, and their waiting periods as
    lines. Overlapping attempts would hide each other, so this is for runs with one attempt at a time.
    """
    job_types = {job.job_id: job.type for job in timeline.jobs}
    lanes = {}
    for cap in sorted(dict.fromkeys(caps.values()), key=_get_band_sort_key):
        jobs = [job for job in timeline.jobs if caps[job.job_id] == cap]
        name = _build_band_or_tenant_lane_name(cap, jobs, all_types=set(job_types.values()))
        lanes[cap.word] = Lane(name, spans=_build_waiting_spans(timeline, jobs))

    for bar in timeline.bars:
        cap = caps[bar.job_id]
        kind = kind_of(job_types[bar.job_id])
        label = (cap.word,) if cap.look in BANDS else (kind.noun, f"icon-{kind.icon}")
        look = "run" if cap.look == "other" else cap.look
        _add_attempt_bar(lanes[cap.word], bar, timeline.now, look, label)
    return lanes


def _build_band_or_tenant_lane_name(cap: Cap, jobs: Sequence[Life], all_types: set[str]) -> Words:
    """Return the alternative names for the lane of a priority band or a tenant.

    An example is "high", or "high: emails" if all of the lane's jobs are emails and other lanes have other
    types.
    """
    name = _BAND_NAMES.get(cap.word, cap.word)
    types = {job.type for job in jobs}
    if len(types) != 1 or types == all_types:
        return (name,)
    noun = kind_of(jobs[0].type).noun
    return (f"{name}: {noun}s" if len(jobs) > 1 else f"{name}: {noun}", name)


def _get_band_sort_key(cap: Cap) -> int:
    """Return a sort key that orders bands from high to low, and leaves tenants in their order."""
    return BANDS.index(cap.look) if cap.look in BANDS else 0


def _build_waiting_spans(timeline: Timeline, jobs: Sequence[Life]) -> list[Span]:
    """Return a span for each period in which some of these jobs are ready and none of them is running."""
    ids = {job.job_id for job in jobs}
    bars = [bar for bar in timeline.bars if bar.job_id in ids]
    ready = [gap for job in jobs for gap in job.gaps if gap.kind == "ready"]

    lines = []
    idle_since = 0
    for bar in bars:
        ready_since = [gap.start for gap in ready if gap.start < bar.start <= gap.end]
        start = max(idle_since, min(ready_since, default=bar.start))
        if start < bar.start:
            lines.append(Span("ready", start, bar.start, ("waits",)))
        idle_since = timeline.now if bar.end is None else bar.end
    return lines


def places_of(timeline: Timeline) -> Iterator[tuple[Bar, WorkerLane]]:
    """Yield each attempt's bar together with the worker lane on which to draw it.

    Overlapping attempts of one worker get separate lanes.
    """
    busy_until: dict[WorkerLane, int] = {}
    for bar in sorted(timeline.bars, key=lambda bar: bar.start):
        place = WorkerLane(bar.worker, 0)
        while place in busy_until and bar.start < busy_until[place]:
            place = WorkerLane(bar.worker, place.number + 1)

        if bar.end is None:
            # A running attempt is drawn up to the end of its lease, or up to now if it's overdue.
            busy_until[place] = max(timeline.now, bar.lease_until)
        else:
            busy_until[place] = bar.end
        yield bar, place


def _build_gap_span(gap: Gap) -> Span:
    """Return the labeled `Span` for a period in which no worker holds a job."""
    duration = brief_rounded(gap.end - gap.start)
    styles = {
        "ready": ("ready", (f"ready, waits {duration}", f"waits {duration}", "ready")),
        "backoff": ("wait", (f"backs off {duration}", duration)),
        "scheduled": ("wait", (f"scheduled for {brief_rounded(gap.end)}", "scheduled")),
        "dead": ("dead", ("dead",)),
    }
    look, label = styles[gap.kind]
    return Span(look, gap.start, gap.end, label)


def _split_bar_at_expiry(bar: Bar, job: Life) -> list[Bar]:
    """Split an attempt's bar in two if a flawed queue renewed the lease after it had expired.

    Otherwise the returned list has only the original bar.
    """
    # In a gap nobody holds the job, so a gap before the last renewal means that the lease had expired.
    last_renewal = max(bar.renewed, default=0)
    gaps = [gap for gap in job.gaps if bar.start < gap.start and gap.end <= last_renewal]
    if not gaps:
        return [bar]

    expired_at = gaps[0].start
    before = replace(bar, end=expired_at, lease_until=expired_at, outcome="expired", renewed=())
    after = replace(bar, start=gaps[-1].end)
    return [before, after]


def _add_attempt_bar(lane: Lane, bar: Bar, now: int, look: str, label: Words) -> None:
    """Add an attempt's bar to a lane, with markers for its renewals and its failure.

    If a flawed queue lets the attempt run past its lease's expiry time, that part is red.
    """
    end = now if bar.end is None else bar.end
    tooltip = bar_words(bar)

    if bar.end is None and bar.lease_until > now:
        # The label goes on the span of the whole lease, which has more room than the elapsed part.
        lane.spans.append(Span("ahead", bar.start, bar.lease_until, label, tooltip))
        label = ()
    lane.spans.append(Span(look, bar.start, min(end, bar.lease_until), label, tooltip))

    if end > bar.lease_until:
        overdue = ("still running after the lease expired", "still running")
        lane.spans.append(Span("overdue", bar.lease_until, end, overdue))

    for renewed_at in bar.renewed:
        lane.pins.append(Pin(renewed_at, "run", "♥", is_minor=True))
    if bar.outcome == "failed":
        lane.pins.append(Pin(end, "dead", FAILED, side=BEFORE, is_minor=True))


def _build_lease_label(bar: Bar, *, has_tokens: bool) -> Words:
    """Return the wordings for the label of an attempt's bar in a job's lane, such as "A's lease" and "A"."""
    lease = f"{bar.worker}'s lease"
    if bar.outcome == "failed":
        wordings = [f"{bar.worker} fails"]
    elif bar.outcome == "expired":
        wordings = [f"{lease} expires at {brief_rounded(bar.lease_until)}", lease]
    else:
        wordings = [lease]

    if not has_tokens:
        return (*wordings, bar.worker)

    with_token = [f"{wording}, token {bar.token}" for wording in wordings]
    return (*with_token, *wordings, f"{bar.worker}, {bar.token}", bar.worker)


def _build_job_label(bar: Bar) -> Words:
    """Return the wordings for the label of an attempt's bar in a worker's lane, such as "J1, attempt 2"."""
    if bar.attempt <= 1:
        return (bar.job_id,)
    return (
        f"{bar.job_id}, attempt {bar.attempt}",
        f"{bar.job_id} ↻{bar.attempt}",
        f"↻{bar.attempt}",
    )


def bar_words(bar: Bar) -> str:
    """Return a text that describes an attempt, for tooltips and screen readers."""
    parts = [
        f"{bar.worker} holds {bar.job_id} from {seconds(bar.start)}",
        f"attempt {bar.attempt}",
    ]
    if bar.token:  # other queues have none
        parts.append(f"token {bar.token}")

    if len(bar.renewed) == 1:
        parts.append("renewed once")
    elif bar.renewed:
        parts.append(f"renewed {len(bar.renewed)} times")

    if bar.end is None:
        parts.append(f"lease until {seconds(bar.lease_until)}")
    else:
        parts.append(f"{outcome_word(bar.outcome)} at {seconds(bar.end)}")
    return ", ".join(parts)
