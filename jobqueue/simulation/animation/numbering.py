"""Numbers the events that a story's answer counts, in its last picture: for "3 crashes", they get 1, 2 and 3.

`whole_run.py` first tries `add_lane_for`, which gives two kinds of answer a lane of their own. Otherwise it
calls `number_events`, which puts each number where the event is already drawn: on its attempt's bar, or on its
marker (a `Pin`). An event's `move` is described in `moves.py`.
"""

from collections.abc import Sequence
from dataclasses import replace

from jobqueue.simulation.animation.story_row import StoryRow
from jobqueue.simulation.captions.measures import Happening, Run, Which
from jobqueue.simulation.captions.model import Guide
from jobqueue.simulation.drawing.rows import AFTER, CENTRED, THIN, Lane, Pin, Row, Span
from jobqueue.simulation.scenarios import find_scenario
from jobqueue.simulation.timeline import Bar

_TOP_LANE_HEIGHT = 24
_MOST_DISCS = 12
"""If an answer counts more attempts than this on shared lanes, their bars are coloured instead of numbered."""


# -- on a lane of their own ------------------------------------------------------------------------------


def add_lane_for(story: StoryRow, run: Run, counted: Sequence[Happening]) -> bool:
    """Show the counted events on a new top lane if they need one, and return whether they did."""
    kinds = {event.move["kind"] for event in counted}
    if kinds == {"lease"} and _asks_for_a_token(story.guide):
        _add_token_lane(story, run, counted)
        return True
    if kinds == {"fail"} and len(story.lane_by_job) == 1:
        # One job's failures can be too close together for numbers beside their bars.
        add_disc_lane(story.row, [failure.beat.at for failure in counted], "failures")
        return True
    return False


def add_disc_lane(row: Row, instants: Sequence[int], name: str) -> None:
    """Add a top lane with a numbered disc at each instant."""
    discs = [Pin(at, "mark", number=number) for number, at in enumerate(instants, 1)]
    row.lanes.insert(0, Lane((name, ""), pins=discs, height=_TOP_LANE_HEIGHT))


def _asks_for_a_token(guide: Guide) -> bool:
    # A variant of a story has no options of its own: it answers the question of the story that it's under.
    asking = guide if guide.options else find_scenario(guide.under).guide
    if asking is None:
        return False
    asked = (asking.answer.number, *asking.answer.decided_by)
    return any(isinstance(measure, Which) and measure.field == "token" for measure in asked)


def _add_token_lane(story: StoryRow, run: Run, hand_outs: Sequence[Happening]) -> None:
    """Add a top lane with each hand-out's token above its attempt. Those of the answer are highlighted."""
    measure = story.guide.answer.number
    highlighted = [measure.on.one(run)] if isinstance(measure, Which) else hand_outs

    tokens = []
    for hand_out in hand_outs:
        look = "mark" if hand_out in highlighted else "wait"
        tokens.append(Pin(hand_out.beat.at, look, sign=_attempt_of(story, hand_out).token, side=AFTER))
    story.row.lanes.insert(0, Lane(("token", ""), pins=tokens, height=_TOP_LANE_HEIGHT))


# -- where they are drawn --------------------------------------------------------------------------------


def number_events(story: StoryRow, counted: Sequence[Happening]) -> set[Bar]:
    """Number the counted events from 1. Return the attempts that had no room for a number, and got a colour."""
    coloured = set()
    for number, event in enumerate(counted, 1):
        if story.lane_by_job and event.move["job"] not in story.lane_by_job:
            continue  # the picture doesn't show this job
        if not _is_shown_by_its_bar(story, event):
            _number_pin(story, event, number)
            continue

        bar = _attempt_of(story, event)
        lane = story.lane_by_bar[bar]
        end = story.end_of(bar)
        # The number or the colour replaces the bar's text.
        lane.spans = [replace(span, words=()) if span.start == bar.start else span for span in lane.spans]
        if _has_room_for_a_disc(story, bar, discs=len(counted)):
            lane.pins.append(Pin((bar.start + end) // 2, "mark", number=number))
        else:
            lane.spans.append(Span("mark", bar.start, end))
            coloured.add(bar)

    if counted:
        _always_show(story.row, number=len(counted))  # the last number is the answer
    return coloured


def _is_shown_by_its_bar(story: StoryRow, event: Happening) -> bool:
    """Return whether an event's number belongs on its attempt's bar, and not on a pin."""
    if event.move["kind"] == "done" and not story.lane_by_job:
        return story.is_sliver(_attempt_of(story, event))
    return bool(event.move["kind"] == "lease")


def _has_room_for_a_disc(story: StoryRow, bar: Bar, discs: int) -> bool:
    if story.row.lane_height < THIN:
        return False
    if story.lane_by_job:
        return True
    return discs <= _MOST_DISCS and not story.is_sliver(bar)


def _number_pin(story: StoryRow, event: Happening, number: int) -> None:
    """Put a number on an event's pin, or add a bare number at its instant if it has none."""
    at = event.beat.at
    kind = event.move["kind"]
    if kind in {"effect", "crash"}:  # the queue can't see these, so they're on the outside lane, the last
        lane = story.row.lanes[-1]
    else:
        lane = story.lane_by_job.get(event.move["job"]) or story.lane_by_bar[_attempt_of(story, event)]

    for index, pin in enumerate(lane.pins):
        if pin.at == at and not pin.number and _stands_for(pin.sign, kind):
            lane.pins[index] = replace(pin, number=number)
            return
    side = AFTER if kind == "fail" else CENTRED  # a failure's cross comes before its instant
    lane.pins.append(Pin(at, "mark", number=number, side=side, is_minor=True))


def _stands_for(sign: str, kind: str) -> bool:
    """Return whether this kind of event has this sign in `drawing/lanes.py` or `outside_lane.py`."""
    if kind == "effect":
        return sign.startswith("icon-") and sign != "icon-lost"
    return sign == {"crash": "face-crashed", "done": "✓", "dead": "dead", "fail": "dead"}.get(kind)


def _always_show(row: Row, number: int) -> None:
    """Keep the pin with this number in the picture even where it touches others, unlike a minor pin."""
    for lane in row.lanes:
        lane.pins = [replace(pin, is_minor=False) if pin.number == number else pin for pin in lane.pins]


def _attempt_of(story: StoryRow, event: Happening) -> Bar:
    """Return the latest attempt of an event's job that has started by then."""
    bars = [
        bar for bar in story.timeline.bars if bar.job_id == event.move["job"] and bar.start <= event.beat.at
    ]
    return bars[-1]
