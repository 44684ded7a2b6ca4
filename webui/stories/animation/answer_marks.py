"""Marks a story's answer in its last picture, with flags, brackets and vertical lines.

`whole_run.py` calls it once for each queue's row. The answer is computed by a *measure* (see
`exercises/stories/measures.py`), whose class decides the mark:

    When       a flag at the instant, and a hidden line for each wrong guess
    Between    a bracket over the duration
    Polls      a lane with a numbered disc for each poll
    Which      no mark; all events of that kind get numbers, which shows their order
    the rest   a line at each instant at which they count; the counted events get numbers

`numbering.py` draws those numbers later. The *twin* is the queue that the story's own is compared with.
"""

from dataclasses import dataclass, fields, replace
from typing import Any, NamedTuple

from exercises.stories import measures
from exercises.stories.guide import filled
from exercises.stories.measures import Happening, Measure, On, Run
from jobqueue.display.timelines.rows import Flag, Line, Span, Words
from jobqueue.display.units import brief
from webui.stories.animation.numbering import add_disc_lane
from webui.stories.animation.placed_captions import as_read
from webui.stories.animation.story_row import StoryRow


class MarkedAnswer(NamedTuple):
    """The result of marking a story's answer in its picture.

    `words` is the mark's label, such as "3 crashes". `counted` has the events that still have to be numbered.
    """

    words: str
    counted: list[Happening]


@dataclass(frozen=True, slots=True)
class AnswerMarker:
    """Marks a story's answer in one queue's row of the final picture.

    `run` has both queues' events. `is_twin` is true if the row belongs to the comparison queue.
    """

    story: StoryRow
    run: Run
    is_twin: bool

    def mark(self) -> MarkedAnswer:
        """Mark the story's answer in the timeline, and return its label and the events to number.

        The result is empty if this row doesn't show the answer.
        """
        self._add_reference_line()

        answer = self.story.guide.answer
        measure = answer.number
        if self.is_twin and isinstance(measure, measures.Between) and measure.first.twin:
            # The answer is the time from an event here to one in the other row, which has the bracket.
            self._add_vertical_line(self._get_event_time(measure.first))
            return MarkedAnswer("", [])

        measure = self._copy_measure_if_comparison_row(measure)
        try:
            value = as_read(measure.of(self.run))
        except LookupError:  # the measured event doesn't happen in this queue
            return MarkedAnswer("", [])
        label = filled(answer.mark, value)
        counted = self._draw_measure(measure, (label, value))

        self._mark_compared_values()
        return MarkedAnswer(label, counted)

    def _add_reference_line(self) -> None:
        if reference := self.story.guide.reference:
            at = self._get_event_time(reference.after) + reference.millis
            short, _, _ = reference.words.partition(":")
            self.story.row.lines.append(Line(at, (reference.words, short)))

    def _mark_compared_values(self) -> None:
        """Draw the second value in the timeline if the story's question compares two values."""
        answer = self.story.guide.answer
        for measure in answer.decided_by:
            if isinstance(measure, measures.Compared) and answer.compared_mark:
                other = self._copy_measure_if_comparison_row(measure.other)
                value = as_read(other.of(self.run))
                self._draw_measure(other, (filled(answer.compared_mark, value), value))

    def _draw_measure(self, measure: Measure, label: Words) -> list[Happening]:
        """Mark a measured value, such as an instant, a duration or a count, in the timeline picture.

        Return the events that the caller still has to number, such as those that make up a count.
        """
        match measure:
            case measures.When(on):
                self._add_instant_flag(self._get_event_time(on), label)
            case measures.Between():
                self._add_duration_bracket(measure, label)
            case measures.Polls():
                add_disc_lane(self.story.row, measure.instants(self.run), "empty polls")
            case measures.Which(on=on):
                return replace(on, attempt=0).all(self.run)  # 0 matches every attempt
            case measures.Count() | measures.InLine() | measures.AtOnce() | measures.Overlap():
                for at in self._list_count_boundary_times(measure):
                    self._add_vertical_line(at)
                return measure.events(self.run)
            case _:
                raise TypeError(f"an answer's number can't be drawn as {type(measure).__name__}")
        return []

    def _add_instant_flag(self, at: int, label: Words) -> None:
        """Mark an instant in the timeline with a labeled flag.

        Each wrong multiple-choice option that is an instant also gets a vertical line, except in the comparison
        queue's row.
        """
        row = self.story.row
        row.flags.append(Flag(at, at, label))
        for lane in row.lanes:  # no bar repeats the flag's text
            lane.spans = [_remove_span_label(span, label[0]) for span in lane.spans]

        if self.is_twin:
            return
        for index, option in enumerate(self.story.guide.options):
            if isinstance(option.value, int) and option.value != at:
                wordings = (f"your guess: {brief(option.value)}", "your guess")
                row.lines.append(Line(option.value, wordings, look="quiet", guess=index))

    def _add_duration_bracket(self, between: measures.Between, label: Words) -> None:
        """Mark the time between two events with a labeled bracket.

        If both events belong to the same job, also highlight that time on the job's lane.
        """
        start = self._get_event_time(between.first)
        end = self._get_event_time(between.second)
        self.story.row.flags.append(Flag(start, end, label))

        lane = self.story.lane_by_job.get(str(between.first.job))
        if lane and between.first.job == between.second.job:
            lane.spans.append(Span("marked", start, end))

    def _add_vertical_line(self, at: int) -> None:
        """Add a vertical line at an instant, unless there already is a line there."""
        lines = self.story.row.lines
        if not any(line.at == at for line in lines):
            text = self.story.guide.answer.line
            lines.append(Line(at, (text,) if text else (), look="mark"))

    def _list_count_boundary_times(
        self, measure: measures.Count | measures.InLine | measures.AtOnce | measures.Overlap
    ) -> list[int]:
        """Return the instants at which to draw vertical lines for a count of events.

        They are the start and end of the period that is counted, or the single instant at which the count is
        taken.
        """
        if isinstance(measure, measures.Count):
            return [self._get_event_time(bound) for bound in (measure.after, measure.by) if bound]
        if isinstance(measure, measures.InLine):
            return [self._get_event_time(measure.on)]

        events = measure.events(self.run)
        last_start = max(event.beat.at for event in events)
        if isinstance(measure, measures.AtOnce):
            return [last_start]
        # The middle of the overlap, where no other attempt ends.
        first_end = min(event.beat.at + event.move["work"] for event in events)
        return [(last_start + first_end) // 2]

    def _get_event_time(self, on: On) -> int:
        return on.one(self.run).beat.at

    def _copy_measure_if_comparison_row(self, measure: Measure) -> Measure:
        return _copy_measure_for_comparison_queue(measure) if self.is_twin else measure


def _copy_measure_for_comparison_queue(measure: Any) -> Any:
    """Return a copy of a `Measure` that reads the comparison queue's events instead of the main queue's.

    The measure must be a dataclass. `twin=True` is set on each of its event filters (`On`).
    """
    values = {field.name: getattr(measure, field.name) for field in fields(measure)}
    filters = {name: replace(value, twin=True) for name, value in values.items() if isinstance(value, On)}
    return replace(measure, **filters)


def _remove_span_label(span: Span, unwanted: str) -> Span:
    return replace(span, words=tuple(wording for wording in span.words if wording != unwanted))
