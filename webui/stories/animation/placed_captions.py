"""Locates a story's captions in its animation, and computes the answer to its question.

A story's `Guide` ties each caption to an event, such as "J1's lease expires". The board needs the *moment* at
which to show it: a position (how many steps have been played) and an instant. Several moments can share a
position, since time passes between steps. The captions are true only for the story as it was written, so a run
that the user has changed gets none.

>>> placed = place_guide(animation.animation_of(Recipe("zombie")))
>>> tuple(placed.pins[2].moment), placed.pins[2].caption.claim, placed.pins[2].about
((5, 30000), "A's lease expires, so its token stops working.", ('A', 'J1'))
>>> placed.number, placed.guide.options[placed.right_option].text
('2', "B's report, 2 invoices")
"""

from dataclasses import dataclass
from functools import cache
from typing import NamedTuple

from exercises.stories import find_scenario
from exercises.stories.guide import Caption, Guide
from exercises.stories.measures import Happening, Millis, Run
from exercises.stories.saved_runs.recipe import Recipe
from exercises.stories.story import get_guide
from webui.stories.animation import animation
from webui.stories.animation.moves import Move, comparable

_WORKER_MOVE_KINDS = frozenset({"freeze", "wake", "crash", "restart", "expire", "refuse", "empty"})
"""The kinds of move whose caption is mainly about the worker, not the job."""


class Moment(NamedTuple):
    """A point in an animation, as a step count and an instant.

    Moments sort in the order in which the board plays them.
    """

    position: int  # how many steps have been played
    at: int


@dataclass(frozen=True, slots=True)
class Pin:
    """A caption with the step and instant at which it appears, and the jobs and workers that it's about."""

    caption: Caption
    position: int
    at: int
    about: tuple[str, ...]

    @property
    def moment(self) -> Moment:
        """When the caption appears."""
        return Moment(self.position, self.at)

    @property
    def step_index(self) -> int:
        """The index of the last step that is played before the caption appears."""
        return self.position - 1


@dataclass(frozen=True, slots=True)
class PlacedGuide:
    """A story's guide, with its captions located in the animation and its answer computed.

    Args:
        guide: the texts.
        pins: its captions.
        end: the moment of the answer: the run's end, and always later than the last caption.
        number: the answer's number, formatted for display, such as "2" or "10.5 s".
        right_option: the index of the correct option; -1 if the guide asks for no guess.
    """

    guide: Guide
    pins: tuple[Pin, ...]
    end: Moment
    number: str
    right_option: int


def place_guide(story: animation.Animation) -> PlacedGuide | None:
    """Return a story's question, captions and answer, with their positions in this animation.

    Return None unless the animation plays an unchanged story. Interventions, another seed and other rules can
    all change a run.
    """
    if get_guide(story.scenario) is None or not story.is_of_recipe or story.compares_recipes:
        return None
    name = story.scenario.name
    original = animation.animation_of(Recipe(name))
    return (
        placed_guide_of(name)
        if _list_timed_events_for_diff(story) == _list_timed_events_for_diff(original)
        else None
    )


@cache
def placed_guide_of(name: str) -> PlacedGuide:
    """Return a story's question, captions and answer, with their positions in its default animation.

    `name` is a story, or a variant of a story in which one setting has another value.
    """
    guide = guide_of(name)
    run = original_run(name)
    story = animation.animation_of(Recipe(name))
    pins = tuple(_locate_caption_in_animation(name, caption) for caption in guide.captions)
    run_end = Moment(len(story.steps), story.end)
    # One millisecond later, so that the answer has a moment of its own.
    after_last_caption = Moment(pins[-1].position, pins[-1].at + 1)
    return PlacedGuide(
        guide=guide,
        pins=pins,
        end=max(run_end, after_last_caption),
        number=as_read(guide.answer.number.of(run)),
        right_option=_get_correct_option_index(guide, run),
    )


def _get_correct_option_index(guide: Guide, run: Run) -> int:
    """Return the index of the option that matches the run's result, or -1 if there are no options."""
    if not guide.options:
        return -1
    deciding = guide.answer.decided_by or (guide.answer.number,)
    results = tuple(measure.of(run) for measure in deciding)
    right_value = results if len(results) > 1 else results[0]
    return [option.value for option in guide.options].index(right_value)


def as_read(value: int | str) -> str:
    """Format a measured value for display, such as "2" or "10.5 s"."""
    return f"{round(value / 1000, 1):g} s" if isinstance(value, Millis) else str(value)


def _locate_caption_in_animation(name: str, caption: Caption) -> Pin:
    """Return a caption together with the step and instant at which it appears in the named story."""
    found = caption.on.one(original_run(name))
    at = found.beat.at - caption.before_millis

    steps = _animate_with_comparison_queue(name).steps[: found.position]
    if guide_of(name).beside:  # the twin is another story, whose steps don't count in this one's positions
        beats = [own_beat for own_beat, _ in steps]
    else:  # every step counts, also one in which only the correct queue acts
        beats = [step[0] or step[1] for step in steps]
    # A caption that appears before its event leaves out the steps in between.
    position = len([beat for beat in beats if beat is not None and beat.at <= at])

    about = tuple(caption.about.split()) or _list_names_to_highlight(found, original_run(name))
    return Pin(caption, position, at, about)


def _list_names_to_highlight(event: Happening, run: Run) -> tuple[str, ...]:
    """Return the names of the job and the worker that a caption about this event highlights by default.

    If the job's work takes effect or fails at the same instant, the name "outside" is added, for the external
    service.
    """
    job = event.move.get("job", "")
    worker = event.move.get("worker", "")
    names = (worker, job) if event.move["kind"] in _WORKER_MOVE_KINDS else (job, worker)
    subjects = [name for name in names if name]

    simultaneous_moves = (happening.move for happening in run.own if happening.beat.at == event.beat.at)
    if any(move["kind"] in {"effect", "fail"} and move["job"] == job for move in simultaneous_moves):
        subjects.append("outside")
    return tuple(subjects)


@cache
def original_run(name: str) -> Run:
    """Return the events of the named story when no user intervenes, for its queue and any comparison queue."""
    return Run(_animate_with_comparison_queue(name).steps)


def _animate_with_comparison_queue(name: str) -> animation.Animation:
    """Return the named story's animation, including the queue that it's compared with, if any."""
    beside = guide_of(name).beside
    return animation.animation_of(Recipe(name), Recipe(beside) if beside else None)


def guide_of(name: str) -> Guide:
    """Return the question, captions and answer of the named scenario, which must have a `Guide`."""
    guide = find_scenario(name).guide
    assert guide is not None, "only a story has a guide to place"  # noqa: S101 - for the type checker
    return guide


def _list_timed_events_for_diff(story: animation.Animation) -> list[tuple[int, Move]]:
    """Return each event of an animation as an (instant, event) pair that can be compared between runs."""
    run = Run(story.steps)
    return [(event.beat.at, comparable(event.move)) for event in run.own + run.twin]
