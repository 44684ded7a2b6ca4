"""Converts an `Animation` to the JSON that the story player reads, with all its texts, links and numbers.

`static/js/stage/` reads the keys of `Payload` by name, so rename them in both places. An animation is a list of
*steps* (`payload_steps.py`), and a *position* is how many of them have been played.
"""

from typing import NotRequired, TypedDict

from flask import url_for

from exercises.stories.saved_runs.recipe import Recipe
from jobqueue.simulation.citations import Rule
from jobqueue.simulation.guarantees.checker import guarantees_after
from jobqueue.simulation.guarantees.invariants import Invariant
from jobqueue.simulation.scenario import Promises
from webui.stories.animation.animation import Animation, animation_of
from webui.stories.animation.placed_captions import PlacedGuide, place_guide
from webui.stories.payload_steps import (
    StepJson,
    index_cited_rules,
    serialize_beat_without_text,
    serialize_steps,
)
from webui.stories.plan import StageLayout, plan_stage_layout

STEPS_PER_BATCH = 200
"""A payload has the first batch of steps, or more. The page asks for further batches while it plays."""
_STEPS_AHEAD = 100
"""How many steps a payload has beyond the position at which the page opens."""


class CaptionJson(TypedDict):
    """A caption, with the position and time at which it's shown.

    A story's question and its answer use this form too, without the optional keys.
    """

    position: int
    at: int
    claim: str  # the headline
    sentence: str
    about: NotRequired[list[str]]  # the jobs and workers to point out
    twin: NotRequired[bool]  # whether those are in the lower picture
    crack: NotRequired[bool]  # whether a flawed queue goes wrong here


class GuideJson(TypedDict):
    """A story's question, captions and answer."""

    moments: list[CaptionJson]  # what Back and Next move between: the question, the captions, the answer
    opening: int  # the position that is drawn at the start
    premise: int  # the index of the moment that is drawn behind the question; 0 for the start
    asks: bool  # whether the reader can guess the answer


class TwinStepJson(StepJson):
    """One animation step of the contrasting story that plays below the main one."""

    after: int  # the position of the upper story from which it can be shown


class TwinJson(TypedDict):
    """A contrasting story that plays below the main story.

    The player's position counts only the main story's steps, not these.
    """

    steps: list[TwinStepJson]


class Payload(TypedDict):
    """All the data that the JavaScript player needs to play a story."""

    name: str  # the scenario's name
    workers: list[str]
    names: list[str]  # of the one or two queues
    labels: list[str]  # of the one or two pictures
    flawed: bool  # whether a flawed queue is shown with the right one
    plan: StageLayout  # the layout
    end: int  # the last instant
    ending: str  # the sentence that says why nothing more happens
    steps: list[StepJson]  # the first batch of steps
    of: int  # how many steps there are in all
    stops: list[int]  # the indexes of the steps after which playback pauses
    lamps: list[dict[str, str]]  # the guarantees that the queue gives; each has an indicator lamp
    rules: list[dict[str, str]]  # the rules that the steps cite, with links to their code
    told: GuideJson | None  # only an unchanged story from the catalogue has a guide
    twin: TwinJson | None


def build_player_payload(story: Animation, position: int = 0) -> Payload:
    """Return an animation as JSON values, with enough of its steps to start playing at `position`.

    If `position` is the last one, the payload has the whole story, which then plays without a server.
    """
    placed = place_guide(story)
    twin = animation_of(Recipe(placed.guide.beside)) if placed and placed.guide.beside else None
    return Payload(
        name=story.scenario.name,
        workers=list(story.workers),
        names=list(story.names),
        labels=list(placed.guide.labels if placed and twin else story.names),
        flawed=story.is_flawed,
        plan=plan_stage_layout([story, twin] if twin else [story]),
        end=max(story.end, twin.end if twin else 0),
        ending=story.ending,
        steps=serialize_steps(story, first=0, count=max(STEPS_PER_BATCH, position + _STEPS_AHEAD)),
        of=len(story.steps),
        stops=_list_faulty_step_indexes(story, placed),
        lamps=[
            {"name": invariant.name, "title": invariant.title} for invariant in list_promised_invariants(story)
        ],
        rules=[{"text": rule.text, "href": build_rule_source_url(rule)} for rule in index_cited_rules(story)],
        told=_build_guide_json(story, placed) if placed else None,
        twin=_build_twin_json(story.scenario.name, twin.scenario.name) if twin else None,
    )


def _build_guide_json(story: Animation, placed: PlacedGuide) -> GuideJson:
    guide = placed.guide
    question = CaptionJson(position=0, at=0, claim=guide.question, sentence=guide.setup)
    captions = [
        CaptionJson(
            position=pin.position,
            at=pin.at,
            claim=pin.caption.claim,
            sentence=pin.caption.sentence,
            about=list(pin.about),
            twin=pin.caption.on.twin,
            crack=pin.caption.is_crack,
        )
        for pin in placed.pins
    ]
    answer = CaptionJson(
        position=placed.end.position,
        at=placed.end.at,
        claim=guide.answer.headline,
        sentence=guide.answer.reason,
    )
    return GuideJson(
        moments=[question, *captions, answer],
        opening=_count_initial_submit_steps(story),
        premise=guide.premise,
        asks=bool(guide.options),
    )


def _count_initial_submit_steps(story: Animation) -> int:
    """Count the steps at the start of a story that only submit jobs at 0.0 s.

    The page opens after these steps.
    """
    for position, (beat, *_) in enumerate(story.steps):
        if beat is None or beat.at > 0 or beat.kinds != {"submit"}:
            return position
    return len(story.steps)


def _list_faulty_step_indexes(story: Animation, placed: PlacedGuide | None) -> list[int]:
    """Return the indexes of the steps at which a queue behaves incorrectly.

    If the story has captions (`placed`), the captions mark these steps.
    """
    if placed:
        return [pin.step_index for pin in placed.pins if pin.caption.is_crack]

    indexes = {story.first_broken_step()}
    if story.is_flawed:
        indexes.add(story.diverging_step)  # where it first differs from the right queue
    return sorted(index for index in indexes if index is not None)


def _build_twin_json(story_name: str, twin_name: str) -> TwinJson:
    """Return the steps of the contrasting story that plays below the main story.

    The steps have no texts, since the page narrates only the main story.
    """
    # Neither story's own animation says how their steps interleave, so play the two side by side.
    side_by_side = animation_of(Recipe(story_name), Recipe(twin_name))
    steps = []
    story_position = 0
    for story_beat, twin_beat in side_by_side.steps:
        if story_beat is not None:
            story_position += 1
        if twin_beat is not None:
            steps.append(
                TwinStepJson(
                    at=twin_beat.at, after=story_position, runs=[serialize_beat_without_text(twin_beat)]
                )
            )
    return TwinJson(steps=steps)


def list_promised_invariants(story: Animation) -> list[Invariant]:
    """Return the guarantees that apply to a story's queue."""
    guarantees = guarantees_after(Promises.of(story.scenario), ())
    return [guarantee.invariant for guarantee in guarantees if guarantee.is_promised]


def build_rule_source_url(rule: Rule) -> str:
    """Return the URL of the source line that defines a rule."""
    name = rule.source.__module__.replace(".", "/").removeprefix("jobqueue/")
    return url_for("pages.code", name=f"{name}.py", _anchor=f"L{rule.source.__code__.co_firstlineno}")
