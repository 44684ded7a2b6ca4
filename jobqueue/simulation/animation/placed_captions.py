"""Locates a story's captions in its animation, and computes the answer to its question.

A moment is a position (how many steps have been played) and an instant. Several can share a position.

>>> placed = place_guide(animation.animation_of(Recipe("zombie")))
>>> placed.pins[2].moment, placed.pins[2].caption.claim, placed.pins[2].about
((5, 30000), 'The lease expires.', ('A', 'J1'))
>>> placed.number, placed.guide.options[placed.right].text
('2', "B's report, 2 invoices")
"""

from dataclasses import dataclass
from functools import cache

from jobqueue.simulation.animation import animation
from jobqueue.simulation.captions.measures import Happening, Millis, Run
from jobqueue.simulation.captions.model import Caption, Guide
from jobqueue.simulation.saved_runs.recipe import Recipe
from jobqueue.simulation.scenarios import find_scenario

Moment = tuple[int, int]

_OF_A_WORKER = frozenset({"freeze", "wake", "crash", "restart", "expire", "refuse", "empty"})
"""The kinds of move whose caption is mainly about the worker, not the job."""


@dataclass(frozen=True, slots=True)
class Pin:
    """A caption with the step and instant at which it appears, and the jobs and workers that it's about."""

    caption: Caption
    position: int
    at: int
    about: tuple[str, ...]

    @property
    def moment(self) -> Moment:
        """The pair (number of steps played, instant) at which the caption appears."""
        return self.position, self.at


@dataclass(frozen=True, slots=True)
class PlacedGuide:
    """A story's guide, with its captions located in the animation and its answer computed.

    Args:
        guide: the texts.
        pins: its captions.
        end: the moment of the answer: the run's end, and always later than the last caption.
        number: the answer's number, as people read it: "2" or "10.5 s".
        right: the index of the right option; -1 if the guide asks for no guess.
    """

    guide: Guide
    pins: tuple[Pin, ...]
    end: Moment
    number: str
    right: int


def place_guide(story: animation.Animation) -> PlacedGuide | None:
    """Return an animation's question, captions and answer; None unless it plays an unchanged story.

    Interventions, another seed and other rules can all change a run.
    """
    if story.scenario.guide is None or not story.is_of_recipe or story.has_branch:
        return None
    name = story.scenario.name
    run, original = Run(story.steps), Run(animation.animation_of(Recipe(name)).steps)
    return placed_guide_of(name) if _seen(run.own + run.twin) == _seen(original.own + original.twin) else None


@cache
def placed_guide_of(name: str) -> PlacedGuide:
    """Return the `PlacedGuide` of a scenario or of a knob's variant, played without interventions."""
    guide, run, story = _guide(name), original_run(name), animation.animation_of(Recipe(name))
    pins = tuple(_pin(name, caption) for caption in guide.captions)
    end = max((len(story.steps), story.end), (pins[-1].position, pins[-1].at + 1))
    value = guide.answer.number.of(run)
    decided = tuple(measure.of(run) for measure in guide.answer.decided_by) or (value,)
    values = [option.value for option in guide.options]
    right = values.index(decided if len(decided) > 1 else decided[0]) if values else -1
    return PlacedGuide(guide, pins, end, as_read(value), right)


def as_read(value: int | str) -> str:
    """Return a measured value as people read it: "2" or "10.5 s"."""
    return f"{round(value / 1000, 1):g} s" if isinstance(value, Millis) else str(value)


def _pin(name: str, caption: Caption) -> Pin:
    found = caption.on.one(original_run(name))
    at = found.beat.at - caption.before_millis
    steps = _paired(name).steps[: found.position]
    # A twin that plays below a story adds no steps to it; the right queue below a flawed one does.
    beats = [step[0] if _guide(name).beside else step[0] or step[1] for step in steps]
    position = sum(beat is not None and beat.at <= at for beat in beats)
    return Pin(caption, position, at, tuple(caption.about.split()) or _subjects(found, original_run(name)))


def _subjects(found: Happening, run: Run) -> tuple[str, ...]:
    """Return what an event's caption highlights by default: its job and its worker.

    "outside", the receiver, is added if the job's work takes effect or fails at the same instant.
    """
    job, worker = found.move.get("job", ""), found.move.get("worker", "")
    is_outside = any(
        each.move["kind"] in {"effect", "fail"} and (each.move["job"], each.beat.at) == (job, found.beat.at)
        for each in run.own
    )
    names = (worker, job) if found.move["kind"] in _OF_A_WORKER else (job, worker)
    return (*filter(None, names), *["outside"] * is_outside)


@cache
def original_run(name: str) -> Run:
    """Return the events of a story without any user's changes, and those of its comparison queue."""
    return Run(_paired(name).steps)


def _paired(name: str) -> animation.Animation:
    beside = _guide(name).beside
    return animation.animation_of(Recipe(name), Recipe(beside) if beside else None)


def _guide(name: str) -> Guide:
    guide = find_scenario(name).guide
    assert guide is not None, "only a story has a guide to place"  # noqa: S101 - for the type checker
    return guide


def _seen(happenings: list[Happening]) -> list[tuple[object, ...]]:
    """Return (instant, move) pairs for comparing two runs, without the end times of empty polls."""
    return [
        (each.beat.at, each.move | {"until": None} if each.move["kind"] == "empty" else each.move)
        for each in happenings
    ]
