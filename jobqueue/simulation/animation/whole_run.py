"""A story's last picture: its whole run on a time axis, with the answer marked.

The answer's measure picks the mark. An instant is a flag, a duration a bracket, a count numbered discs, and a
token a tag above its attempt. `story_row.py` draws the lanes, and `webui/board/knob.py` shows the result.

A *measure* computes the answer from the run (`captions/measures.py`). A *stop* is one value of the setting that
a reader can vary. The *twin* is the queue that the story is compared with, which gets a row of its own.

>>> [run.words for run in runs_of("noisy_neighbour")]
['bo waits 10.5 s', 'bo waits 0.5 s']
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, fields, replace
from itertools import groupby
from typing import Any

from jobqueue.simulation.animation.placed_captions import as_read, original_run
from jobqueue.simulation.animation.story_row import StoryRow
from jobqueue.simulation.captions import measures
from jobqueue.simulation.captions.measures import Happening, Measure, On, Run
from jobqueue.simulation.captions.model import Guide, filled
from jobqueue.simulation.drawing.rows import TALL_OUTSIDE, THIN, Flag, Lane, Line, Pin, Row, Span, Words
from jobqueue.simulation.drawing.timeline_svg import TimelinePicture
from jobqueue.simulation.scenarios import find_scenario
from jobqueue.simulation.timeline import Bar
from jobqueue.simulation.units import brief
from jobqueue.simulation.world import World
from jobqueue.simulation.world import run as play

_ALONE, _COMPARED = 210, 300
"""The least height in pixels of one stop's picture, and of all stops together. The page stretches both."""
_MOST_NAMED_LANES = 5
"""Up to this many lanes stay thick enough for words, even if the picture then gets higher."""
_TAG_LANE = 24
"""The height of the lane on top that holds tokens or numbers."""
_SLIVER = 150
"""An attempt shorter than the whole run divided by this number is too thin to see."""
_SPECK = 1000
"""One shorter than the run divided by this number is too thin even in a series, and becomes a square."""
_MOST_DISCS = 12
"""If an answer counts more attempts than this, their bars are coloured instead of numbered."""
_SIGNS = {"effect": "icon-(?!lost)", "crash": "face-crashed", "done": "✓", "dead": "dead", "fail": "dead"}
"""For each kind of counted event, a regex on `Pin.sign` that finds the marker to show its number on."""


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
        stops: how many stops share the picture's height. One that is alone is drawn more generously.
    """
    world = play(find_scenario(name))
    guide = world.scenario.guide
    assert guide is not None, "only a story has an answer"  # noqa: S101 - for the type checker
    twin = play(find_scenario(guide.beside)) if guide.beside else world.twin
    worlds = [world, twin] if twin else [world]
    labels = guide.labels or (("The flawed queue", "The right queue") if twin else ("",))
    height = _ALONE if stops == 1 else _COMPARED // stops

    runs = []
    for queue, label in zip(worlds, labels, strict=True):
        marker = _Marker(queue, guide, original_run(name), is_twin=queue is twin, is_alone=stops == 1)
        words = marker.mark(height // len(worlds))
        description = ". ".join(filter(None, [label, words, TimelinePicture(queue.timeline()).summary()]))
        runs.append(MarkedRun(label, marker.row, words, description))
    return runs


class _Marker:
    """Marks the answer in one queue's row."""

    def __init__(self, world: World, guide: Guide, run: Run, *, is_twin: bool, is_alone: bool) -> None:
        self._guide = guide
        self._run = run
        self._is_twin = is_twin
        self._is_alone = is_alone
        self._story = StoryRow(world, guide)
        self._timeline = self._story.timeline
        self._coloured = set[Bar]()  # the counted attempts that got a colour in place of a number
        self.row = self._story.row

        is_cramped = not is_alone and bool(guide.crowd_as)
        if is_cramped:
            self._story.squeeze_crowd()
        if is_twin or is_cramped:  # another row or picture has said it
            self.row.outages = [replace(outage, words=()) for outage in self.row.outages]
        if reference := guide.reference:
            at = reference.after.one(run).beat.at + reference.millis
            self.row.lines.append(Line(at, (reference.words, reference.words.partition(":")[0])))

    def mark(self, height: int) -> str:
        """Mark the answer in the row, fit the row to about `height` pixels, and return the mark's label."""
        words, counted = self._mark_measure()
        kinds = {happening.move["kind"] for happening in counted}
        if kinds == {"lease"} and self._asks_for_a_token():
            self._add_tokens(counted)
            counted = []  # nothing is left to number
        elif kinds == {"fail"} and len(self._story.by_job) == 1:
            # A job's failures can be too close together for numbers beside their bars.
            self._number_above([failure.beat.at for failure in counted], "failures")
            counted = []

        # The lanes' height decides how an event can be numbered.
        self._fit(height)
        for number, happening in enumerate(counted, 1):
            self._count(happening, number, is_crowded=len(counted) > _MOST_DISCS)
        if counted:
            self._keep_disc(len(counted))

        if self.row.lane_height < THIN:
            self._story.name_job_lanes_at_once()
        if not self._story.by_job:
            self._pile_up_slivers()
        return words

    def _fit(self, height: int) -> None:
        outside = self.row.lanes[-1]
        if self._is_alone and outside.is_outside:
            outside.height = TALL_OUTSIDE
        if len(self.row.lanes) <= _MOST_NAMED_LANES:
            self.row.fit(height, thinnest=THIN + 7 if self._is_alone else THIN)
        else:
            self.row.fit(height, thinnest=8 if self._is_alone else 5)

    # -- flags and lines ---------------------------------------------------------------------------------

    def _mark_measure(self) -> tuple[str, list[Happening]]:
        """Draw the answer's flags and lines; return its label, and the events that it counts."""
        answer = self._guide.answer
        measure = answer.number
        if self._is_twin and isinstance(measure, measures.Between) and measure.first.twin:
            # The answer is the time between the two queues, so this one shows only where it starts.
            self._line(measure.first.one(self._run).beat.at)
            return "", []

        measure = self._in_this_queue(measure)
        try:
            value = as_read(measure.of(self._run))
        except LookupError:  # the right queue can lack what the flawed one does
            return "", []
        words = filled(answer.mark, value)
        counted = self._draw(measure, (words, value))

        for compared in answer.decided_by:
            if isinstance(compared, measures.Compared) and answer.compared_mark:
                other = self._in_this_queue(compared.other)
                value = as_read(other.of(self._run))
                self._draw(other, (filled(answer.compared_mark, value), value))
        return words, counted

    def _in_this_queue(self, measure: Measure) -> Measure:
        return _of_twin(measure) if self._is_twin else measure

    def _draw(self, measure: Measure, words: Words) -> list[Happening]:
        """Mark a measured value in the picture; return the events that are still to be numbered."""
        match measure:
            case measures.When(on):
                self._flag(on.one(self._run).beat.at, words)
            case measures.Between():
                self._bracket(measure, words)
            case measures.Polls(on):
                self._number_polls(on.one(self._run))
            case measures.Which(_, on):  # all events of its kind, so that the picture shows their order
                return replace(on, attempt=0).all(self._run)
            case measures.Count() | measures.InLine() | measures.AtOnce() | measures.Overlap():
                for at in _instants_counted_at(measure, self._run):
                    self._line(at)
                return measure.events(self._run)
            case _:
                raise TypeError(f"an answer's number can't be drawn as {type(measure).__name__}")
        return []

    def _flag(self, at: int, words: Words) -> None:
        """Mark an instant, and add a line for each wrong guess of it."""
        self.row.flags.append(Flag(at, at, words))
        for lane in self.row.lanes:  # a bar doesn't repeat the flag
            lane.spans[:] = [_without_wording(span, words[0]) for span in lane.spans]

        if self._is_twin:
            return
        for number, option in enumerate(self._guide.options):
            if isinstance(option.value, int) and option.value != at:
                label = (f"your guess: {brief(option.value)}", "your guess")
                self.row.lines.append(Line(option.value, label, "quiet", number))

    def _bracket(self, between: measures.Between, words: Words) -> None:
        start = between.first.one(self._run).beat.at
        end = between.second.one(self._run).beat.at
        self.row.flags.append(Flag(start, end, words))

        lane = self._story.by_job.get(str(between.first.job))
        if lane and between.first.job == between.second.job:
            lane.spans.append(Span("marked", start, end))

    def _line(self, at: int) -> None:
        if not any(line.at == at for line in self.row.lines):
            words = self._guide.answer.line
            self.row.lines.append(Line(at, (words,) if words else (), "mark"))

    # -- numbers -----------------------------------------------------------------------------------------

    def _number_polls(self, polls: Happening) -> None:
        instants = range(polls.beat.at, polls.move["until"] + 1, polls.move["every"])
        self._number_above(instants, "empty polls")

    def _number_above(self, instants: Sequence[int], name: str) -> None:
        """Add a lane on top with a numbered disc at each instant."""
        discs = [Pin(at, "mark", number=number) for number, at in enumerate(instants, 1)]
        self.row.lanes.insert(0, Lane((name, ""), pins=discs, height=_TAG_LANE))

    def _count(self, happening: Happening, number: int, *, is_crowded: bool) -> None:
        """Draw a counted event's number: on the event's pin if it has one, or else at its instant."""
        at, kind, job = happening.beat.at, happening.move["kind"], happening.move["job"]
        by_job = self._story.by_job
        if by_job and job not in by_job:
            return
        ends_a_sliver = kind == "done" and not by_job and self._is_sliver(self._bar_of(happening))
        if kind == "lease" or ends_a_sliver:
            self._count_attempt(self._bar_of(happening), number, is_crowded=is_crowded)
            return

        if kind in {"effect", "crash"}:  # the queue can't see these, so they're on the last lane
            pins = self.row.lanes[-1].pins
        else:
            pins = (by_job.get(job) or self._story.lane_of[self._bar_of(happening)]).pins
        for index, pin in enumerate(pins):
            if kind in _SIGNS and re.match(_SIGNS[kind], pin.sign) and pin.at == at and not pin.number:
                pins[index] = replace(pin, number=number)
                return
        pins.append(Pin(at, "mark", number=number, side=1 if kind == "fail" else 0, is_minor=True))

    def _count_attempt(self, bar: Bar, number: int, *, is_crowded: bool) -> None:
        """Put a number on an attempt's bar, or colour the bar if a number wouldn't fit."""
        lane = self._story.lane_of[bar]
        end = bar.end or self._timeline.now
        is_narrow = not self._story.by_job and (is_crowded or self._is_sliver(bar))
        lane.spans[:] = [replace(span, words=()) if span.start == bar.start else span for span in lane.spans]
        if self.row.lane_height < THIN or is_narrow:
            lane.spans.append(Span("mark", bar.start, end))
            self._coloured.add(bar)
        else:
            lane.pins.append(Pin((bar.start + end) // 2, "mark", number=number))

    def _keep_disc(self, number: int) -> None:
        """Keep the disc with this number in the picture, even where it touches others."""
        for lane in self.row.lanes:
            lane.pins[:] = [replace(pin, is_minor=False) if pin.number == number else pin for pin in lane.pins]

    def _bar_of(self, happening: Happening) -> Bar:
        """Return the latest attempt of an event's job that has started by then."""
        job, at = happening.move["job"], happening.beat.at
        return [bar for bar in self._timeline.bars if bar.job_id == job and bar.start <= at][-1]

    def _is_sliver(self, bar: Bar) -> bool:
        return ((bar.end or self._timeline.now) - bar.start) * _SLIVER < self._timeline.now

    def _pile_up_slivers(self) -> None:
        """Show how many attempts each series has: as a pile of squares, or as a badge on their bars."""
        timeline = self._timeline
        types = {job.job_id: job.type for job in timeline.jobs}

        def series_of(bar: Bar) -> tuple[bool, bool, str]:
            return bar in self._coloured, self._is_sliver(bar), types[bar.job_id]

        for (is_counted, is_sliver, _), series in groupby(timeline.bars, series_of):
            bars = list(series)
            lane = self._story.lane_of[bars[0]]
            start, end = bars[0].start, bars[-1].end or timeline.now
            look = "mark" if is_counted else "run"
            count = f"\N{MULTIPLICATION SIGN}{len(bars)}"
            # Their average length is less than the whole run divided by `_SPECK`.
            if (end - start) * _SPECK < timeline.now * len(bars):
                lane.pins.append(Pin(start, look, words=(count,), side=1, pile=len(bars)))
                # Their own bars would be a smudge beside the pile.
                starts = {bar.start for bar in bars}
                lane.spans[:] = [span for span in lane.spans if span.is_line or span.start not in starts]
            elif is_counted or (is_sliver and len(bars) > 1):
                lane.pins.append(Pin((start + end) // 2, look, count))

    # -- tokens ------------------------------------------------------------------------------------------

    def _asks_for_a_token(self) -> bool:
        # A knob's stop has no options, and answers its story's question.
        guide = self._guide if self._guide.options else find_scenario(self._guide.under).guide
        if guide is None:
            return False
        asked = (guide.answer.number, *guide.answer.decided_by)
        return any(isinstance(measure, measures.Which) and measure.field == "token" for measure in asked)

    def _add_tokens(self, hand_outs: Sequence[Happening]) -> None:
        """Add a lane on top, with the token of each hand-out above its attempt. The answer's stands out."""
        measure = self._guide.answer.number
        answer = [measure.on.one(self._run)] if isinstance(measure, measures.Which) else hand_outs
        tags = [
            Pin(
                hand_out.beat.at, "mark" if hand_out in answer else "wait", self._bar_of(hand_out).token, side=1
            )
            for hand_out in hand_outs
        ]
        self.row.lanes.insert(0, Lane(("token", ""), pins=tags, height=_TAG_LANE))


def _instants_counted_at(
    measure: measures.Count | measures.InLine | measures.AtOnce | measures.Overlap, run: Run
) -> list[int]:
    """Return the instants at which, or between which, a measure counts."""
    if isinstance(measure, measures.Count):
        return [bound.one(run).beat.at for bound in (measure.after, measure.by) if bound]
    if isinstance(measure, measures.InLine):
        return [measure.on.one(run).beat.at]

    events = measure.events(run)
    last_start = max(event.beat.at for event in events)
    if isinstance(measure, measures.AtOnce):
        return [last_start]
    # The middle of an overlap, where no other attempt ends.
    first_end = min(event.beat.at + event.move["work"] for event in events)
    return [(last_start + first_end) // 2]


def _without_wording(span: Span, unwanted: str) -> Span:
    return replace(span, words=tuple(words for words in span.words if words != unwanted))


def _of_twin(measure: Any) -> Any:
    """Return a copy of a measure that reads the comparison queue's events instead of the story's own."""
    parts = {field.name: getattr(measure, field.name) for field in fields(measure)}
    twins = {name: replace(part, twin=True) for name, part in parts.items() if isinstance(part, On)}
    return replace(measure, **twins)
