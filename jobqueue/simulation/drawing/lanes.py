"""Converts a timeline into lanes for `time_axis`: one per job or worker, and one for outside events."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace

from jobqueue.model import BANDS
from jobqueue.simulation.drawing.icons import kind_of
from jobqueue.simulation.drawing.time_axis import FAILED, Lane, Pin, Span, Words
from jobqueue.simulation.timeline import Bar, Cap, Effect, Gap, Life, Mark, Timeline
from jobqueue.simulation.units import brief, seconds

ENDINGS = {"done": ("ok", "✓"), "dead": ("dead", "dead"), "cancelled": ("wait", "cancelled")}
"""For each way that a job can end, the colour class and the badge text of its pin."""


def job_lanes(timeline: Timeline, jobs: Sequence[Life], *, has_tokens: bool = False) -> dict[str, Lane]:
    """Return a lane for each of these jobs, by its id."""
    lanes = {}
    for job in jobs:
        name = (f"{kind_of(job.type)[1]} {job.job_id}", job.job_id)
        lane = lanes[job.job_id] = Lane(name, [gap_span(gap) for gap in job.gaps])
        for bar in (part for one in timeline.bars if one.job_id == job.job_id for part in _held(one, job)):
            _add_attempt(lane, bar, timeline.now, "run", _attempt_words(bar, has_tokens=has_tokens))
        if job.ending:
            lane.pins.append(Pin(job.ended_at, *ENDINGS[job.ending], side=1))
    return lanes


def worker_lanes(timeline: Timeline, caps: Mapping[str, Cap]) -> dict[tuple[str, int], Lane]:
    """Return a lane for each worker, and further ones where it holds several jobs at once."""
    lanes = {(worker, 0): Lane((worker,)) for worker in timeline.workers}
    types = {job.job_id: kind_of(job.type) for job in timeline.jobs}
    # A type is worth naming where it tells the tenants apart.
    tenants = {(cap.word, types[job]) for job, cap in caps.items() if job in types and cap.look not in BANDS}
    names_types = len(tenants) == len({word for word, _ in tenants}) == len({kind for _, kind in tenants}) > 1
    for bar, place in places_of(timeline):
        look, words = "run", _job_words(bar)
        if cap := caps.get(bar.job_id):
            icon, noun, _ = types.get(bar.job_id, kind_of("job"))
            look, words = cap.look, (f"{cap.word}: {noun}",) * names_types + (cap.word,)
            if cap.look == "other":
                look, words = "run", (*words, f"icon-{icon}")
        _add_attempt(lanes.setdefault(place, Lane((bar.worker,))), bar, timeline.now, look, words)
    order = {worker: number for number, worker in enumerate(timeline.workers)}
    return {place: lanes[place] for place in sorted(lanes, key=lambda one: (order.get(one[0], 0), one[1]))}


def places_of(timeline: Timeline) -> Iterator[tuple[Bar, tuple[str, int]]]:
    """Yield each attempt's bar with its lane, (worker, number); overlapping attempts get separate lanes."""
    busy_until: dict[tuple[str, int], int] = {}
    for bar in sorted(timeline.bars, key=lambda bar: bar.start):
        number = 0
        while bar.start < busy_until.get((bar.worker, number), bar.start):
            number += 1
        busy_until[bar.worker, number] = max(timeline.now, bar.lease_until) if bar.end is None else bar.end
        yield bar, (bar.worker, number)


def outside_lanes(timeline: Timeline, jobs: Collection[str] = (), *, has_effects: bool = False) -> list[Lane]:
    """Return a list with the lane of events that the queue can't see, such as crashes; [] if none happen.

    Args:
        timeline: the run.
        jobs: the ids of the jobs that the picture shows; by default all.
        has_effects: show every effect. Otherwise only those of a job with a report that didn't get through.
    """
    lane = Lane(("really happens",), is_outside=True)
    for rest in timeline.rests:
        if rest.kind == "frozen":
            frozen = f"{rest.worker} is frozen"
            until = (f"{frozen} until {_time(rest.end)}",) * (rest.end < timeline.now)
            lane.spans.append(Span("frozen", rest.start, rest.end))
            lane.pins.append(Pin(rest.start, "ghost", "face-frozen", (*until, frozen, rest.worker)))
    for bar in timeline.bars:
        if bar.end is not None and (bar.ghost_until or 0) > bar.end and (not jobs or bar.job_id in jobs):
            lane.spans.append(Span("zombie", bar.end, bar.ghost_until or 0))
            lane.pins.append(Pin(bar.end, "ghost", "face-zombie", (f"{bar.worker} is a zombie",)))
    troubled = {effect.job_id for effect in timeline.effects if effect.fate != "accepted"}
    troubled |= {mark.job_id for mark in timeline.marks if mark.kind == "believed" and mark.job_id}
    effects = [one for one in timeline.effects if not jobs or one.job_id in jobs]
    effects = [one for one in effects if has_effects or one.job_id in troubled]
    icons = {job.job_id: kind_of(job.type)[0] for job in timeline.jobs}
    for effect in effects:
        lane.pins += _effect_pins(effect, icons[effect.job_id], len({one.job_id for one in effects}) > 1)
    reported = {(effect.at, effect.job_id) for effect in effects}
    for mark in timeline.marks:
        is_new = (mark.at, mark.job_id) not in reported and (not jobs or mark.job_id in jobs)
        if mark.kind == "crashed" or (mark.kind != "restarted" and is_new):
            lane.pins.append(_mark_pin(mark))
    return [lane] if lane.pins else []


def gap_span(gap: Gap) -> Span:
    """Return the labelled `Span` for a period in which no worker holds a job."""
    length = _time(gap.end - gap.start)
    look, words = {
        "ready": ("ready", (f"ready, waits {length}", f"waits {length}", "ready")),
        "backoff": ("wait", (f"backs off {length}", length)),
        "scheduled": ("wait", (f"scheduled for {_time(gap.end)}", "scheduled")),
        "dead": ("dead", ("dead",)),
    }[gap.kind]
    return Span(look, gap.start, gap.end, words)


def _held(bar: Bar, job: Life) -> list[Bar]:
    """Return an attempt's bar in a list, split in two if a flawed queue renewed its expired lease."""
    gaps = [gap for gap in job.gaps if bar.start < gap.start and gap.end <= max(bar.renewed, default=0)]
    if not gaps:
        return [bar]
    first = replace(bar, end=gaps[0].start, lease_until=gaps[0].start, outcome="expired", renewed=())
    return [first, replace(bar, start=gaps[-1].end)]


def _add_attempt(lane: Lane, bar: Bar, now: int, look: str, words: Words) -> None:
    """Add an attempt's bar. If a flawed queue lets it run past the end of its lease, that part is red."""
    end = now if bar.end is None else bar.end
    if bar.end is None and bar.lease_until > now:
        lane.spans.append(Span("ahead", bar.start, bar.lease_until, words, bar_words(bar)))
        words = ()
    lane.spans.append(Span(look, bar.start, min(end, bar.lease_until), words, bar_words(bar)))
    if end > bar.lease_until:
        overdue = ("still running, though the lease is over", "still running")
        lane.spans.append(Span("overdue", bar.lease_until, end, overdue))
    lane.pins += [Pin(at, "run", "♥", is_minor=True) for at in bar.renewed]
    if bar.outcome == "failed":
        lane.pins.append(Pin(end, "dead", FAILED, side=-1, is_minor=True))


def _attempt_words(bar: Bar, *, has_tokens: bool) -> Words:
    lease = f"{bar.worker}'s lease"
    words = [f"{bar.worker} fails"] if bar.outcome == "failed" else [lease]
    if bar.outcome == "expired":
        words.insert(0, f"{lease} expires at {_time(bar.lease_until)}")
    tokens = [f"{one}, token {bar.token}" for one in words] + [f"{bar.worker}, {bar.token}"]
    return (*tokens[:-1] * has_tokens, *words, *tokens[-1:] * has_tokens, bar.worker)


def _job_words(bar: Bar) -> Words:
    retry = (f"{bar.job_id} ↻{bar.attempt}", f"↻{bar.attempt}")
    return (f"{bar.job_id}, attempt {bar.attempt}", *retry) if bar.attempt > 1 else (bar.job_id,)


def _effect_pins(effect: Effect, icon: str, names_job: bool) -> list[Pin]:  # noqa: FBT001
    """Return the timeline's markers for a side effect, labelled with what became of the worker's report.

    The label names the report, since a refusal doesn't undo the effect.
    """
    pin, report = Pin(effect.at, "plain", f"icon-{icon}"), f"{effect.worker}'s report"
    if effect.fate == "crashed":
        return [pin]
    if effect.fate == "lost":
        return [pin, Pin(effect.at, "dead", "icon-lost", (f"{report} is lost", "report lost", "lost"))]
    names = (f"{effect.job_id}: {report}",) * names_job + (report, "report")
    look, shortest = ("ok", f"{effect.worker} ✓") if effect.fate == "accepted" else ("ghost", effect.worker)
    return [replace(pin, look=look, words=(*(f"{name}\n{effect.fate}" for name in names), shortest))]


def _mark_pin(mark: Mark) -> Pin:
    look, sign, words = {
        "crashed": ("dead", "face-crashed", "crashes"),
        "refused": ("ghost", "face-refused", "is refused"),
        "believed": ("dead", "face-zombie", "is accepted"),
        "effect": ("plain", "icon-job", "has the effect"),
    }[mark.kind]
    return Pin(mark.at, look, sign, (f"{mark.worker} {words}", words.removeprefix("is "), mark.worker))


def _time(millis: int) -> str:
    """Format milliseconds as seconds rounded to a tenth, unless that would round them to 0."""
    return brief(round(millis, -2) or millis)


def bar_words(bar: Bar) -> str:
    """Return a text that describes an attempt, for tooltips and screen readers."""
    held = f"{bar.worker} holds {bar.job_id} from {seconds(bar.start)}, attempt {bar.attempt}"
    if bar.token:  # other queues have none
        held += f", token {bar.token}"
    if bar.renewed:
        held += ", renewed once" if len(bar.renewed) == 1 else f", renewed {len(bar.renewed)} times"
    if bar.end is None:
        return f"{held}, lease until {seconds(bar.lease_until)}"
    return f"{held}, {bar.outcome} at {seconds(bar.end)}"
