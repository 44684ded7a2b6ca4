"""A story's last picture: its whole run on a time axis, with the answer marked.

The answer's measure picks the mark. An instant is a flag, a duration a bracket, and a count numbered discs.

>>> [run.words for run in runs_of("noisy_neighbour")]
['bo waits 10.5 s', 'bo waits 0.5 s']
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, fields, replace
from itertools import groupby
from typing import Any

from jobqueue.events import EventKind
from jobqueue.lifecycle import DEADLINE
from jobqueue.simulation.animation.placed_captions import as_read, original_run
from jobqueue.simulation.captions import measures
from jobqueue.simulation.captions.measures import Happening, Measure, On, Run
from jobqueue.simulation.captions.model import WORKERS, Guide, Subject, filled
from jobqueue.simulation.drawing.icons import kind_of
from jobqueue.simulation.drawing.lanes import job_lanes, outside_lanes, places_of, worker_lanes
from jobqueue.simulation.drawing.rows import THIN, Flag, Lane, Line, Pin, Row, Span
from jobqueue.simulation.drawing.timeline_svg import TimelinePicture
from jobqueue.simulation.scenarios import find_scenario
from jobqueue.simulation.timeline import Bar, Cap, caps_of
from jobqueue.simulation.units import brief
from jobqueue.simulation.world import World
from jobqueue.simulation.world import run as play

_HEIGHT = 372
"""The total height in pixels of the answer's picture, so that it fits a laptop's window with the caption."""
_SLIVER = 150
"""An attempt shorter than the whole run divided by this number is too thin to see."""
_MOST_DISCS = 12
"""If an answer counts more attempts than this, their bars are coloured instead of numbered."""
_SIGNS = {"effect": "icon-(?!lost)", "crash": "face-crashed", "done": "✓", "dead": "dead", "fail": "dead"}
"""For each kind of counted event, a regex on `Pin.sign` that finds the marker to show its number on."""
_CAPS = {Subject.TENANTS: "tenant", Subject.BANDS: "band"}


@dataclass(frozen=True, slots=True)
class MarkedRun:
    """One row of the picture.

    Args:
        label: what its queue is called; empty if the story has only one.
        row: the lanes and the mark.
        words: the mark's words, such as "ready at 6 s"; empty if the marked event doesn't happen in this queue.
        description: the row in words, for screen readers.
    """

    label: str
    row: Row
    words: str
    description: str


def runs_of(name: str, stops: int = 1) -> list[MarkedRun]:
    """Return the final picture's rows for a scenario: its own, and one for the queue it's compared with.

    Args:
        name: the scenario.
        stops: how many stops share the picture's height.
    """
    world, run = play(find_scenario(name)), original_run(name)
    guide = world.scenario.guide
    assert guide is not None, "only a story has an answer"  # noqa: S101 - for the type checker
    twin = play(find_scenario(guide.beside)) if guide.beside else world.twin
    labels = guide.labels or (("The flawed queue", "The right queue") if twin else ("",))
    runs = []
    for one, label in zip([world, twin] if twin else [world], labels, strict=True):
        marker = _Marker(one, guide, run, is_twin=one is twin)
        words = marker.mark(_HEIGHT // (stops * len(labels)))
        description = ". ".join(filter(None, [label, words, TimelinePicture(one.timeline()).summary()]))
        runs.append(MarkedRun(label, marker.row, words, description))
    return runs


class _Marker:
    """Builds one queue's row, and marks the answer in it."""

    def __init__(self, world: World, guide: Guide, run: Run, *, is_twin: bool) -> None:
        self._world, self._guide, self._run, self._is_twin = world, guide, run, is_twin
        self._timeline = timeline = world.timeline()
        shown = guide.lanes or (WORKERS if guide.subject in _CAPS else guide.follow)
        self._lane_of: dict[Bar, Lane]
        if shown == WORKERS:
            by_worker = worker_lanes(timeline, self._caps())
            self._by_job, shown, lanes = dict[str, Lane](), (), list(by_worker.values())
            self._lane_of = {bar: by_worker[place] for bar, place in places_of(timeline)}
        else:
            self._by_job = job_lanes(timeline, [job for job in timeline.jobs if job.job_id in shown])
            self._lane_of = {bar: self._by_job[bar.job_id] for bar in timeline.bars if bar.job_id in shown}
            lanes = list(self._by_job.values())
        outside = outside_lanes(timeline, shown, has_effects=guide.subject is Subject.EFFECTS)
        if len(self._by_job) == 1 and outside:
            lanes[0].name = ("queue knows",)
            outside[0].pins += self._late_polls() if isinstance(guide.answer.number, measures.When) else ()
        self.row = Row([*lanes, *outside], lines=list(self._lines(shown)), outages=list(self._outages()))
        self._coloured = set[Bar]()
        self._explain_early_deaths()

    def mark(self, height: int) -> str:
        """Mark the answer in the row, fit the row to about `height` pixels, and return the mark's label."""
        measure: Any = self._guide.answer.number
        words, counted = "", list[Happening]()
        if self._is_twin and isinstance(measure, measures.Between) and measure.first.twin:
            # The answer is the time between the two queues, so this one shows only where it starts.
            self._line(measure.first.one(self._run).beat.at)
        elif (value := self._value(measure := _of_twin(measure) if self._is_twin else measure)) is not None:
            words = filled(self._guide.answer.mark, as_read(value))
            counted = self._draw(measure, (words, as_read(value)))
            self._draw_compared()
        if counted and counted[0].move["kind"] == "lease" and self._asks_for_a_token():
            self._add_tokens(counted)
            counted = []
        self.row.fit(height)
        for number, happening in enumerate(counted, 1):
            self._count(happening, number, is_crowded=len(counted) > _MOST_DISCS)
        for pins in (lane.pins for lane in self.row.lanes):  # discs that touch merge into the last, which stays
            pins[:] = [replace(pin, is_minor=False) if pin.number == len(counted) > 0 else pin for pin in pins]
        if self.row.lane_height < THIN:
            self._name_all_lanes_at_once()
        if not self._by_job:
            self._label_slivers()
        return words

    def _caps(self) -> dict[str, Cap]:
        """Return the label of each job's bars: its band, or its tenant (with the band, if bands differ)."""
        if self._guide.subject not in _CAPS:
            return {}
        bands = caps_of(self._world.log, "band")
        caps = caps_of(self._world.log, _CAPS[self._guide.subject], self._guide.follow)
        if caps == bands or len(set(bands.values())) == 1:
            return caps
        return {job: replace(cap, word=f"{cap.word}, {bands[job].word}") for job, cap in caps.items()}

    def _value(self, measure: Measure) -> int | str | None:
        try:
            return measure.of(self._run)
        except LookupError:  # the right queue can lack what the flawed one does
            return None

    def _draw(self, measure: Measure, words: tuple[str, str]) -> list[Happening]:
        """Mark a measured value in the picture, with flags and lines; return the events that it counts."""
        run, row = self._run, self.row
        match measure:
            case measures.When(on):
                at = on.one(run).beat.at
                row.flags.append(Flag(at, at, words))
                for spans in (lane.spans for lane in row.lanes):  # a bar doesn't repeat the flag
                    spans[:] = [
                        replace(one, words=tuple(w for w in one.words if w != words[0])) for one in spans
                    ]
                guesses = enumerate(() if self._is_twin else self._guide.options)
                row.lines += [
                    Line(one.value, ("your guess",), "quiet", number)
                    for number, one in guesses
                    if isinstance(one.value, int) and one.value != at
                ]
                return []
            case measures.Between(first, second):
                start, end = first.one(run).beat.at, second.one(run).beat.at
                row.flags.append(Flag(start, end, words))
                if first.job == second.job and (lane := self._by_job.get(str(first.job))):
                    lane.spans.append(Span("marked", start, end))
                return []
            case measures.Polls(on):
                polls = on.one(run)
                instants = range(polls.beat.at, polls.move["until"] + 1, polls.move["every"])
                row.lanes[0].pins += [
                    Pin(at, "mark", number=n, is_minor=True) for n, at in enumerate(instants, 1)
                ]
                return []
            case measures.Count(_, by, after):
                for on in filter(None, (after, by)):
                    self._line(on.one(run).beat.at)
            case measures.InLine(_, on):
                self._line(on.one(run).beat.at)
            case measures.AtOnce():
                self._line(measure.events(run)[0].beat.at)
            case measures.Overlap():  # in the middle of the overlap, where no other attempt ends
                events = measure.events(run)
                first_end = min(one.beat.at + one.move["work"] for one in events)
                self._line((max(one.beat.at for one in events) + first_end) // 2)
            case _:
                raise TypeError(f"an answer's number can't be drawn as {type(measure).__name__}")
        return measure.events(run)

    def _draw_compared(self) -> None:
        """If the question compares two numbers and has a `compared_mark`, mark the second number too."""
        answer = self._guide.answer
        for compared in answer.decided_by:
            if isinstance(compared, measures.Compared) and answer.compared_mark:
                measure = _of_twin(compared.other) if self._is_twin else compared.other
                value = as_read(measure.of(self._run))
                self._draw(measure, (filled(answer.compared_mark, value), value))

    def _line(self, at: int) -> None:
        if not any(line.at == at for line in self.row.lines):
            self.row.lines.append(Line(at, tuple(filter(None, [self._guide.answer.line])), "mark"))

    def _bar_of(self, happening: Happening) -> Bar:
        """Return the latest attempt of an event's job that has started by then."""
        job, at = happening.move["job"], happening.beat.at
        return [bar for bar in self._timeline.bars if bar.job_id == job and bar.start <= at][-1]

    def _count(self, happening: Happening, number: int, *, is_crowded: bool) -> None:
        """Draw a counted event's number: on the event's pin if it has one, or else at its instant."""
        at, kind, job = happening.beat.at, happening.move["kind"], happening.move["job"]
        if kind == "lease" or (
            kind == "done" and not self._by_job and self._is_sliver(self._bar_of(happening))
        ):
            self._count_attempt(self._bar_of(happening), number, is_crowded=is_crowded)
            return
        lane = self._by_job.get(job) or self._lane_of[self._bar_of(happening)]
        pins = (self.row.lanes[-1] if kind in {"effect", "crash"} else lane).pins
        for place, pin in enumerate(pins):
            if kind in _SIGNS and re.match(_SIGNS[kind], pin.sign) and pin.at == at and not pin.number:
                pins[place] = replace(pin, number=number)
                return
        pins.append(Pin(at, "mark", number=number, side=int(kind == "fail"), is_minor=True))

    def _count_attempt(self, bar: Bar, number: int, *, is_crowded: bool) -> None:
        lane, end = self._lane_of[bar], bar.end or self._timeline.now
        if self.row.lane_height < THIN or (not self._by_job and (is_crowded or self._is_sliver(bar))):
            lane.spans[:] = [replace(one, words=()) if one.start == bar.start else one for one in lane.spans]
            lane.spans.append(Span("mark", bar.start, end))
            self._coloured.add(bar)
        else:  # right of the middle, which leaves room for the bar's own word
            lane.pins.append(Pin(bar.start + (end - bar.start) * 7 // 10, "mark", number=number, is_minor=True))

    def _is_sliver(self, bar: Bar) -> bool:
        return ((bar.end or self._timeline.now) - bar.start) * _SLIVER < self._timeline.now

    def _add_tokens(self, hand_outs: Sequence[Happening]) -> None:
        """Add a lane on top, with the token of each hand-out above the start of its attempt."""
        tags = [Pin(one.beat.at, "mark", self._bar_of(one).token, side=1) for one in hand_outs]
        self.row.lanes.insert(0, Lane(("token",), pins=tags))

    def _asks_for_a_token(self) -> bool:
        guide = find_scenario(self._guide.under).guide if not self._guide.options else self._guide
        return guide is not None and any(
            getattr(one, "field", "") == "token" for one in guide.answer.decided_by
        )

    def _lines(self, shown: Sequence[str]) -> Iterator[Line]:
        """Yield the picture's vertical lines: deadlines, redrives and the story's reference line."""
        jobs = [job for job in self._timeline.jobs if job.job_id in shown]
        for at in sorted({job.deadline for job in jobs if job.deadline is not None}):
            yield Line(at, (f"deadline at {brief(at)}", "deadline"))
        for gap in (gap for job in jobs for gap in job.gaps if gap.kind == "dead"):
            yield Line(gap.end, ("an operator redrives it", "redrive"))
        if reference := self._guide.reference:
            at = reference.after.one(self._run).beat.at + reference.millis
            yield Line(at, (reference.words, reference.words.partition(":")[0]))

    def _outages(self) -> Iterator[Span]:
        """Yield a labelled span for each outage.

        If an attempt starts during an outage and still succeeds, the label explains that only the attempts that
        end during it fail.
        """
        types = {job.job_id: job.type for job in self._timeline.jobs}
        succeeded = [bar for bar in self._lane_of if bar.outcome == "succeeded"]
        for outage in self._world.scenario.outages:
            words = [f"{self._guide.outside} is down", "down"]
            if any(outage.is_on(bar.start) and types[bar.job_id] == outage.type for bar in succeeded):
                when = "in this time" if outage.begins_at else f"before {brief(outage.ends_at)}"
                words.insert(0, f"{words[0]}: attempts that end {when} fail")
            yield Span("down", outage.begins_at, outage.ends_at, () if self._is_twin else tuple(words))

    def _explain_early_deaths(self) -> None:
        """Label each job that died before its deadline because its retry would have started too late."""
        deaths = (event for event in self._world.log if event.kind is EventKind.DEAD_LETTERED)
        of_deadline = {event.job_id for event in deaths if event.detail["reason"] == DEADLINE}
        words = ("its retry would start after the deadline", "retry too late")
        for job in self._timeline.jobs:
            if job.job_id in of_deadline & self._by_job.keys() and job.ended_at < (job.deadline or 0):
                pins = self._by_job[job.job_id].pins
                pins[-1] = replace(pins[-1], words=words)

    def _late_polls(self) -> Iterator[Pin]:
        """Yield the first poll of each worker that starts late."""
        for habits in self._world.scenario.workers:
            if at := habits.first_poll_at:
                polls = f"{habits.name} polls"
                has_job = any((bar.worker, bar.start) == (habits.name, at) for bar in self._timeline.bars)
                if has_job:
                    yield Pin(at, "run", "face-working", (polls,))
                else:
                    yield Pin(at, "wait", "face-idle", (f"{polls}, gets nothing", polls))

    def _name_all_lanes_at_once(self) -> None:
        """Replace the names of lanes that are too thin for them with one shared name, such as "8 payments"."""
        lanes = list(self._by_job.values())
        nouns = {kind_of(job.type)[1] for job in self._timeline.jobs if job.job_id in self._by_job}
        for lane in lanes:
            lane.name = ()
        if lanes:
            jobs = f"{nouns.pop() if len(nouns) == 1 else 'job'}s"
            named = f"{len(lanes)} {self._guide.follow_as} {jobs}".replace("  ", " ")
            lanes[len(lanes) // 2].name = (named, f"{self._guide.follow_as} {jobs}".strip())

    def _label_slivers(self) -> None:
        """Label each series of highlighted or very thin attempts with the number of its attempts."""
        timeline = self._timeline
        kinds = {job.job_id: kind_of(job.type) for job in timeline.jobs}

        def stretch(bar: Bar) -> tuple[str, tuple[str, ...]]:
            return "mark" if bar in self._coloured else "run" if self._is_sliver(bar) else "", kinds[bar.job_id]

        for (look, _), group in groupby(timeline.bars, stretch):
            bars = list(group)
            lane, start, end = self._lane_of[bars[0]], bars[0].start, bars[-1].end or timeline.now
            has_pin = any(start <= pin.at <= end for pin in lane.pins)
            if look == "mark" or (look and len(bars) > 1 and not has_pin):
                side = int(bars[-1] is timeline.bars[-1] and (end - start) * _SLIVER < timeline.now * 4)
                count = f"\N{MULTIPLICATION SIGN}{len(bars)}"
                lane.pins.append(Pin(end if side else (start + end) // 2, look, count, side=side))


def _of_twin(measure: Any) -> Any:
    """Return a copy of a measure that reads the comparison queue's events instead of the story's own."""
    parts = {field.name: getattr(measure, field.name) for field in fields(measure)}
    return replace(
        measure, **{name: replace(on, twin=True) for name, on in parts.items() if isinstance(on, On)}
    )
