"""Numbers the events that a story's answer counts, in its last picture.

For the answer "3 crashes", the crashes get the numbers 1, 2 and 3.

`whole_run.py` first tries `add_lane_for`, which gives two kinds of answer a lane of their own. Otherwise it
calls `number_events`, which puts each number where the event is already drawn: on its attempt's bar, or on its
marker (a `Pin`). An event's `move` is described in `moves.py`.
"""

from collections.abc import Sequence
from dataclasses import replace

from exercises.stories import find_scenario
from exercises.stories.guide import Guide
from exercises.stories.measures import Happening, Run, Which
from jobqueue.display.timelines.rows import AFTER, CENTRED, THIN, Lane, Pin, PinLook, Row, Span
from jobqueue.display.timelines.timeline import Bar
from webui.stories.animation.story_row import StoryRow

_TOP_LANE_HEIGHT = 24
_MAX_NUMBERED_DISCS = 12
"""If an answer counts more attempts than this on shared lanes, their bars are colored instead of numbered."""


# -- on a lane of their own ------------------------------------------------------------------------------


def add_lane_for(story: StoryRow, run: Run, counted: Sequence[Happening]) -> bool:
    """Add a timeline lane for the events that a story's answer counts, if they need their own lane.

    Return whether a lane was added.
    """
    kinds = {event.move["kind"] for event in counted}
    if kinds == {"lease"} and _is_question_about_token(story.guide):
        _add_token_lane(story, run, counted)
        return True
    if kinds == {"fail"} and len(story.lane_by_job) == 1:
        # One job's failures can be too close together for numbers beside their bars.
        add_disc_lane(story.row, [failure.beat.at for failure in counted], "failures")
        return True
    return False


def add_disc_lane(row: Row, instants: Sequence[int], name: str) -> None:
    """Add a lane at the top of the picture, with a numbered circle at each instant."""
    discs = [Pin(at, "mark", number=number) for number, at in enumerate(instants, 1)]
    row.lanes.insert(0, Lane((name, ""), pins=discs, height=_TOP_LANE_HEIGHT))


def _is_question_about_token(guide: Guide) -> bool:
    # A variant of a story has no options of its own: it answers the question of the story that it's under.
    asking = guide if guide.options else find_scenario(guide.under).guide
    if asking is None:
        return False
    asked = (asking.answer.number, *asking.answer.decided_by)
    return any(isinstance(measure, Which) and measure.field == "token" for measure in asked)


def _add_token_lane(story: StoryRow, run: Run, deliveries: Sequence[Happening]) -> None:
    """Add a lane at the top of the picture that shows each delivery's token above its attempt.

    The tokens that the story's answer refers to are highlighted.
    """
    measure = story.guide.answer.number
    highlighted = [measure.on.one(run)] if isinstance(measure, Which) else deliveries

    tokens = []
    for delivery in deliveries:
        look: PinLook = "mark" if delivery in highlighted else "wait"
        tokens.append(Pin(delivery.beat.at, look, sign=_get_attempt_bar(story, delivery).token, side=AFTER))
    story.row.lanes.insert(0, Lane(("token", ""), pins=tokens, height=_TOP_LANE_HEIGHT))


# -- where they are drawn --------------------------------------------------------------------------------


def number_events(story: StoryRow, counted: Sequence[Happening]) -> set[Bar]:
    """Draw the numbers 1, 2, 3, ... on the `counted` events in a story's timeline picture.

    Return the attempts that had no room for a number and were colored instead.
    """
    colored = set()
    for number, event in enumerate(counted, 1):
        if story.lane_by_job and event.move["job"] not in story.lane_by_job:
            continue  # the picture doesn't show this job
        if not _is_number_drawn_on_attempt_bar(story, event):
            _number_event_marker(story, event, number)
            continue

        bar = _get_attempt_bar(story, event)
        lane = story.lane_by_bar[bar]
        end = story.end_of(bar)
        # The number or the color replaces the bar's text.
        lane.spans = [replace(span, words=()) if span.start == bar.start else span for span in lane.spans]
        if _has_room_for_number(story, bar, discs=len(counted)):
            lane.pins.append(Pin((bar.start + end) // 2, "mark", number=number))
        else:
            lane.spans.append(Span("mark", bar.start, end))
            colored.add(bar)

    if counted:
        _keep_numbered_marker_visible(story.row, number=len(counted))  # the last number is the answer
    return colored


def _is_number_drawn_on_attempt_bar(story: StoryRow, event: Happening) -> bool:
    """Return whether an event's number is drawn on its attempt's bar rather than on a marker."""
    if event.move["kind"] == "done" and not story.lane_by_job:
        return story.is_sliver(_get_attempt_bar(story, event))
    return bool(event.move["kind"] == "lease")


def _has_room_for_number(story: StoryRow, bar: Bar, discs: int) -> bool:
    if story.row.lane_height < THIN:
        return False
    if story.lane_by_job:
        return True
    return discs <= _MAX_NUMBERED_DISCS and not story.is_sliver(bar)


def _number_event_marker(story: StoryRow, event: Happening, number: int) -> None:
    """Put a number on an event's marker (pin), or on a new marker if the event has none."""
    at = event.beat.at
    kind = event.move["kind"]
    if kind in {"effect", "crash"}:  # the queue can't see these, so they're on the outside lane, the last
        lane = story.row.lanes[-1]
    else:
        lane = story.lane_by_job.get(event.move["job"]) or story.lane_by_bar[_get_attempt_bar(story, event)]

    for index, pin in enumerate(lane.pins):
        if pin.at == at and not pin.number and _is_symbol_for_event_kind(pin.sign, kind):
            lane.pins[index] = replace(pin, number=number)
            return
    side = AFTER if kind == "fail" else CENTRED  # a failure's cross comes before its instant
    lane.pins.append(Pin(at, "mark", number=number, side=side, is_minor=True))


def _is_symbol_for_event_kind(sign: str, kind: str) -> bool:
    """Return whether `sign` is the symbol that is drawn for this kind of event.

    `timelines/lanes.py` and `timelines/outside_lane.py` choose the symbols.
    """
    if kind == "effect":
        return sign.startswith("icon-") and sign != "icon-lost"
    return sign == {"crash": "face-crashed", "done": "✓", "dead": "dead", "fail": "dead"}.get(kind)


def _keep_numbered_marker_visible(row: Row, number: int) -> None:
    """Make the marker (pin) with this number stay visible even if it overlaps other markers."""
    for lane in row.lanes:
        lane.pins = [replace(pin, is_minor=False) if pin.number == number else pin for pin in lane.pins]


def _get_attempt_bar(story: StoryRow, event: Happening) -> Bar:
    """Return the bar of the latest attempt that the event's job had started by the time of the event."""
    bars = [
        bar for bar in story.timeline.bars if bar.job_id == event.move["job"] and bar.start <= event.beat.at
    ]
    return bars[-1]
