"""Converts a timeline into lanes for `time_axis`: one per job or worker, and one for outside events.

A label is a tuple of wordings in order of preference, and the renderer shows the first one that fits.

The input is from `simulation/timeline.py`: a `Bar` is one attempt, a `Gap` a period in which nobody holds a
job, a `Life` one job's whole story, and a `Cap` a job's band or tenant label.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace

from jobqueue.model import BANDS
from jobqueue.simulation.drawing.icons import kind_of
from jobqueue.simulation.drawing.rows import FAILED, Lane, Pin, Span, Words
from jobqueue.simulation.timeline import Bar, Cap, Effect, Gap, Life, Mark, Timeline
from jobqueue.simulation.units import brief, seconds

ENDINGS = {"done": ("ok", "✓"), "dead": ("dead", "dead"), "cancelled": ("wait", "cancelled")}
"""For each way that a job can end, the colour class and the badge text of its pin."""

_BAND_NAMES = {"H": "high", "N": "normal", "L": "low"}
_MARK_STYLES = {
    "crashed": ("dead", "face-crashed", "crashes"),
    "refused": ("ghost", "face-refused", "is refused"),
    "believed": ("dead", "face-zombie", "is accepted"),
    "effect": ("plain", "icon-job", "has the effect"),
}
"""For each kind of mark, the colour class, the symbol and the verb of its pin."""


def job_lanes(timeline: Timeline, jobs: Sequence[Life], *, has_tokens: bool = False) -> dict[str, Lane]:
    """Return a lane for each of these jobs, by its id."""
    return {job.job_id: _job_lane(timeline, job, has_tokens=has_tokens) for job in jobs}


def _job_lane(timeline: Timeline, job: Life, *, has_tokens: bool) -> Lane:
    _, noun, _ = kind_of(job.type)
    lane = Lane(
        name=(f"{noun} {job.job_id}", job.job_id),
        spans=[gap_span(gap) for gap in job.gaps],
    )

    attempts = [bar for bar in timeline.bars if bar.job_id == job.job_id]
    for attempt in attempts:
        for bar in _split_at_expiry(attempt, job):
            label = _lease_label(bar, has_tokens=has_tokens)
            _add_attempt(lane, bar, timeline.now, "run", label)

    if job.ending:
        look, badge = ENDINGS[job.ending]
        lane.pins.append(Pin(job.ended_at, look, badge, side=1))
    return lane


def worker_lanes(timeline: Timeline, caps: Mapping[str, Cap]) -> dict[tuple[str, int], Lane]:
    """Return a lane for each worker, and further ones where it holds several jobs at once."""
    lanes = {(worker, 0): Lane(name=(worker,)) for worker in timeline.workers}
    job_types = {job.job_id: job.type for job in timeline.jobs}
    show_type = _types_tell_tenants_apart(caps, job_types)

    for bar, place in places_of(timeline):
        cap = caps.get(bar.job_id)
        if cap is None:
            look = "run"
            label = _job_label(bar)
        else:
            job_type = job_types.get(bar.job_id, "job")
            look, label = _cap_style(cap, job_type, show_type=show_type)

        lane = lanes.setdefault(place, Lane(name=(bar.worker,)))
        _add_attempt(lane, bar, timeline.now, look, label)

    # A worker's further lanes were added last, but belong right below its first.
    positions = {worker: index for index, worker in enumerate(timeline.workers)}

    def top_to_bottom(place: tuple[str, int]) -> tuple[int, int]:
        worker, number = place
        return positions.get(worker, 0), number

    return {place: lanes[place] for place in sorted(lanes, key=top_to_bottom)}


def _types_tell_tenants_apart(caps: Mapping[str, Cap], job_types: Mapping[str, str]) -> bool:
    """Return whether there are several tenants, and each has a single job type that no other has."""
    pairs = set()
    for job_id, cap in caps.items():
        is_tenant = cap.look not in BANDS
        if is_tenant and job_id in job_types:
            pairs.add((cap.word, kind_of(job_types[job_id])))

    tenants = {tenant for tenant, _ in pairs}
    kinds = {kind for _, kind in pairs}
    is_one_to_one = len(pairs) == len(tenants) == len(kinds)
    return is_one_to_one and len(tenants) > 1


def _cap_style(cap: Cap, job_type: str, *, show_type: bool) -> tuple[str, Words]:
    """Return the colour class and the label of a bar that shows its job's band or tenant."""
    icon, noun, _ = kind_of(job_type)
    label: Words = (cap.word,)
    if show_type:
        label = (f"{cap.word}: {noun}", cap.word)

    # Tenants that the reader doesn't follow share one colour, so a bar too short for a name gets an icon.
    if cap.look == "other":
        return "run", (*label, f"icon-{icon}")
    return cap.look, label


def cap_lanes(timeline: Timeline, caps: Mapping[str, Cap]) -> dict[str, Lane]:
    """Return a lane for each band or tenant, by its cap's word: its attempts, and a line while it waits.

    Attempts that overlap would hide each other, so this is for runs with one attempt at a time.
    """
    job_types = {job.job_id: job.type for job in timeline.jobs}
    lanes = {}
    for cap in sorted(dict.fromkeys(caps.values()), key=_high_band_first):
        jobs = [job for job in timeline.jobs if caps[job.job_id] == cap]
        name = _BAND_NAMES.get(cap.word, cap.word)
        lanes[cap.word] = Lane(name=(name,), spans=_waits(timeline, jobs))

        # Its jobs' type is worth naming if they share one, and other lanes have another.
        types = {job.type for job in jobs}
        if len(types) == 1 and types != set(job_types.values()):
            _, noun, _ = kind_of(jobs[0].type)
            lanes[cap.word].name = (f"{name}: {noun}{'s' if len(jobs) > 1 else ''}", name)

    for bar in timeline.bars:
        cap = caps[bar.job_id]
        icon, noun, _ = kind_of(job_types[bar.job_id])
        label = (cap.word,) if cap.look in BANDS else (noun, f"icon-{icon}")
        _add_attempt(lanes[cap.word], bar, timeline.now, "run" if cap.look == "other" else cap.look, label)
    return lanes


def _high_band_first(cap: Cap) -> int:
    return BANDS.index(cap.look) if cap.look in BANDS else 0


def _waits(timeline: Timeline, jobs: Sequence[Life]) -> list[Span]:
    """Return a line for each period in which some of these jobs are ready, and none of them runs."""
    ids = {job.job_id for job in jobs}
    bars = [bar for bar in timeline.bars if bar.job_id in ids]
    ready = [gap for job in jobs for gap in job.gaps if gap.kind == "ready"]

    lines = []
    idle_since = 0
    for bar in bars:
        starts = [gap.start for gap in ready if gap.start < bar.start <= gap.end]
        start = max(idle_since, min(starts, default=bar.start))
        if start < bar.start:
            lines.append(Span("ready", start, bar.start, ("waits",)))
        idle_since = timeline.now if bar.end is None else bar.end
    return lines


def places_of(timeline: Timeline) -> Iterator[tuple[Bar, tuple[str, int]]]:
    """Yield each attempt's bar with its lane, (worker, number); overlapping attempts get separate lanes."""
    busy_until: dict[tuple[str, int], int] = {}
    for bar in sorted(timeline.bars, key=lambda bar: bar.start):
        number = 0
        while bar.start < busy_until.get((bar.worker, number), bar.start):
            number += 1
        place = (bar.worker, number)

        if bar.end is None:
            # A running attempt is drawn up to the end of its lease, or up to now if it's overdue.
            busy_until[place] = max(timeline.now, bar.lease_until)
        else:
            busy_until[place] = bar.end
        yield bar, place


def outside_lanes(timeline: Timeline, jobs: Collection[str] = (), *, has_effects: bool = False) -> list[Lane]:
    """Return a list with the lane of events that the queue can't see, such as crashes; [] if none happen.

    Args:
        timeline: the run.
        jobs: the ids of the jobs that the picture shows; by default all.
        has_effects: show every effect. Otherwise only those of a job with a report that didn't get through.
    """
    effects = [effect for effect in timeline.effects if _is_shown(effect.job_id, jobs)]
    if not has_effects:
        troubled = _jobs_with_troubled_reports(timeline)
        effects = [effect for effect in effects if effect.job_id in troubled]

    lane = Lane(name=("really happens",), is_outside=True)
    _add_freezes(lane, timeline)
    _add_zombies(lane, timeline, jobs)
    _add_effects(lane, timeline, effects)
    _add_marks(lane, timeline, jobs, effects)
    return [lane] if lane.pins else []


def _is_shown(job_id: str | None, jobs: Collection[str]) -> bool:
    return not jobs or job_id in jobs


def _jobs_with_troubled_reports(timeline: Timeline) -> set[str]:
    """Return the ids of the jobs with a report that didn't get through, or was accepted from a zombie."""
    not_accepted = {effect.job_id for effect in timeline.effects if effect.fate != "accepted"}
    from_zombies = {mark.job_id for mark in timeline.marks if mark.kind == "believed" and mark.job_id}
    return not_accepted | from_zombies


def _add_freezes(lane: Lane, timeline: Timeline) -> None:
    for rest in timeline.rests:
        if rest.kind != "frozen":
            continue

        frozen = f"{rest.worker} is frozen"
        label: Words = (frozen, rest.worker)
        has_thawed = rest.end < timeline.now
        if has_thawed:
            label = (f"{frozen} until {_format_time(rest.end)}", *label)

        lane.spans.append(Span("frozen", rest.start, rest.end))
        lane.pins.append(Pin(rest.start, "ghost", "face-frozen", label))


def _add_zombies(lane: Lane, timeline: Timeline, jobs: Collection[str]) -> None:
    """Add each period in which a worker went on with a job that it had already lost."""
    for bar in timeline.bars:
        if bar.end is None or not _is_shown(bar.job_id, jobs):
            continue

        zombie_until = bar.ghost_until or 0
        if zombie_until > bar.end:
            label = (f"{bar.worker} is a zombie",)
            lane.spans.append(Span("zombie", bar.end, zombie_until))
            lane.pins.append(Pin(bar.end, "ghost", "face-zombie", label))


def _add_effects(lane: Lane, timeline: Timeline, effects: Sequence[Effect]) -> None:
    job_types = {job.job_id: job.type for job in timeline.jobs}
    has_several_jobs = len({effect.job_id for effect in effects}) > 1
    for effect in effects:
        icon, _, _ = kind_of(job_types[effect.job_id])
        lane.pins += _effect_pins(effect, icon, show_job=has_several_jobs)


def _add_marks(lane: Lane, timeline: Timeline, jobs: Collection[str], effects: Sequence[Effect]) -> None:
    """Add every crash, and the other marks that the pins of `effects` don't already show."""
    already_pinned = {(effect.at, effect.job_id) for effect in effects}
    for mark in timeline.marks:
        if mark.kind == "restarted":
            continue

        is_new = (mark.at, mark.job_id) not in already_pinned
        if mark.kind == "crashed" or (is_new and _is_shown(mark.job_id, jobs)):
            lane.pins.append(_mark_pin(mark))


def gap_span(gap: Gap) -> Span:
    """Return the labelled `Span` for a period in which no worker holds a job."""
    duration = _format_time(gap.end - gap.start)
    styles = {
        "ready": ("ready", (f"ready, waits {duration}", f"waits {duration}", "ready")),
        "backoff": ("wait", (f"backs off {duration}", duration)),
        "scheduled": ("wait", (f"scheduled for {_format_time(gap.end)}", "scheduled")),
        "dead": ("dead", ("dead",)),
    }
    look, label = styles[gap.kind]
    return Span(look, gap.start, gap.end, label)


def _split_at_expiry(bar: Bar, job: Life) -> list[Bar]:
    """Return an attempt's bar in a list, split in two if a flawed queue renewed its expired lease."""
    # In a gap nobody holds the job, so a gap before the last renewal means that the lease had expired.
    last_renewal = max(bar.renewed, default=0)
    gaps = [gap for gap in job.gaps if bar.start < gap.start and gap.end <= last_renewal]
    if not gaps:
        return [bar]

    expired_at = gaps[0].start
    before = replace(bar, end=expired_at, lease_until=expired_at, outcome="expired", renewed=())
    after = replace(bar, start=gaps[-1].end)
    return [before, after]


def _add_attempt(lane: Lane, bar: Bar, now: int, look: str, label: Words) -> None:
    """Add an attempt's bar. If a flawed queue lets it run past the end of its lease, that part is red."""
    end = now if bar.end is None else bar.end
    tooltip = bar_words(bar)

    if bar.end is None and bar.lease_until > now:
        # The label goes on the span of the whole lease, which has more room than the elapsed part.
        lane.spans.append(Span("ahead", bar.start, bar.lease_until, label, tooltip))
        label = ()
    lane.spans.append(Span(look, bar.start, min(end, bar.lease_until), label, tooltip))

    if end > bar.lease_until:
        overdue = ("still running, though the lease is over", "still running")
        lane.spans.append(Span("overdue", bar.lease_until, end, overdue))

    for renewed_at in bar.renewed:
        lane.pins.append(Pin(renewed_at, "run", "♥", is_minor=True))
    if bar.outcome == "failed":
        lane.pins.append(Pin(end, "dead", FAILED, side=-1, is_minor=True))


def _lease_label(bar: Bar, *, has_tokens: bool) -> Words:
    """Return the label of a bar on a job's lane, which names the worker."""
    lease = f"{bar.worker}'s lease"
    if bar.outcome == "failed":
        wordings = [f"{bar.worker} fails"]
    elif bar.outcome == "expired":
        wordings = [f"{lease} expires at {_format_time(bar.lease_until)}", lease]
    else:
        wordings = [lease]

    if not has_tokens:
        return (*wordings, bar.worker)

    with_token = [f"{wording}, token {bar.token}" for wording in wordings]
    return (*with_token, *wordings, f"{bar.worker}, {bar.token}", bar.worker)


def _job_label(bar: Bar) -> Words:
    """Return the label of a bar on a worker's lane, which names the job."""
    if bar.attempt <= 1:
        return (bar.job_id,)
    return (
        f"{bar.job_id}, attempt {bar.attempt}",
        f"{bar.job_id} ↻{bar.attempt}",
        f"↻{bar.attempt}",
    )


def _effect_pins(effect: Effect, icon: str, *, show_job: bool) -> list[Pin]:
    """Return the timeline's markers for a side effect, labelled with what became of the worker's report.

    The label names the report, since a refusal doesn't undo the effect.
    """
    pin = Pin(effect.at, "plain", f"icon-{icon}")
    if effect.fate == "crashed":
        return [pin]

    report = f"{effect.worker}'s report"
    if effect.fate == "lost":
        label = (f"{report} is lost", "report lost", "lost")
        return [pin, Pin(effect.at, "dead", "icon-lost", label)]

    subjects = [report]
    if show_job:
        subjects.insert(0, f"{effect.job_id}: {report}")
    wordings = [f"{subject}\n{effect.fate}" for subject in subjects]
    short = f"{effect.worker}:\n{effect.fate}"

    if effect.fate == "accepted":
        return [replace(pin, look="ok", words=(*wordings, short, f"{effect.worker} ✓"))]
    return [replace(pin, look="ghost", words=(*wordings, short, effect.worker))]


def _mark_pin(mark: Mark) -> Pin:
    look, symbol, verb = _MARK_STYLES[mark.kind]
    label = (f"{mark.worker} {verb}", verb.removeprefix("is "), mark.worker)
    return Pin(mark.at, look, symbol, label)


def _format_time(millis: int) -> str:
    """Format milliseconds as seconds rounded to a tenth, unless that would round them to 0."""
    rounded = round(millis, -2)
    return brief(rounded or millis)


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
        parts.append(f"{bar.outcome} at {seconds(bar.end)}")
    return ", ".join(parts)
