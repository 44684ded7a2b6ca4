"""Converts an animation's steps to JSON: the first ones for `payload.py`, and more when the page asks.

A *step* is one frame. It has a *beat* for each queue that is shown: what that queue does, with its narration.
`static/js/stage/` reads these keys by name, so rename them in both places.
"""

import re
from collections.abc import Mapping
from itertools import chain
from typing import NotRequired, TypedDict

from jobqueue.simulation.citations import Rule
from webui.stories.animation.animation import Animation
from webui.stories.animation.beats import Beat
from webui.stories.animation.moves import Move


class BeatJson(TypedDict, total=False):
    """What one queue does in a step. A key that doesn't apply is left out."""

    moves: list[Move]
    text: str
    rule: int  # an index in the payload's "rules"
    mark: str  # the label of this step in the page's list of notable moments
    broken: list[list[str]]  # the name of each guarantee that it breaks, and a sentence on how
    damage: list[str]  # the ids of the jobs that the broken guarantees affect
    line: list[str]  # the ids of the ready jobs, in the order of delivery
    slots: list[int]  # the slots of the band cycle that a delivery passes
    credit: dict[str, int]  # by tenant, if it has changed


class QuestionJson(TypedDict):
    """A prediction that the reader can make before a step."""

    text: str
    options: list[str]
    right: int  # an index in `options`


class StepJson(TypedDict):
    """One frame of the animation."""

    at: int
    runs: list[BeatJson | None]  # each queue's beat, None if it does nothing; only one if all do the same
    quiet: NotRequired[bool]  # it has only polls that get nothing, so stepping passes over it
    ask: NotRequired[QuestionJson]


def serialize_steps(story: Animation, first: int, count: int) -> list[StepJson]:
    """Return up to `count` steps of an animation as JSON values, starting at index `first`."""
    rule_indexes = index_cited_rules(story)
    end = min(first + count, len(story.steps))
    return [_serialize_step(story, index, rule_indexes) for index in range(first, end)]


def index_cited_rules(story: Animation) -> dict[Rule, int]:
    """Return an index for each queue rule that a story cites, in the order of first use."""
    beats = chain.from_iterable(story.steps)
    rules = dict.fromkeys(beat.rule for beat in beats if beat and beat.rule)
    return {rule: index for index, rule in enumerate(rules)}


def _serialize_step(story: Animation, index: int, rule_indexes: Mapping[Rule, int]) -> StepJson:
    beats = story.steps[index]
    beats_json = [None if beat is None else _serialize_beat_with_text(beat, rule_indexes) for beat in beats]
    are_alike = all(beat == beats_json[0] for beat in beats_json)
    step = StepJson(at=max(beat.at for beat in beats if beat), runs=beats_json[:1] if are_alike else beats_json)
    if story.is_quiet(index):
        step["quiet"] = True
    if question := story.questions.get(index):
        step["ask"] = QuestionJson(text=question.text, options=list(question.options), right=question.right)
    return step


def _serialize_beat_with_text(beat: Beat, rule_indexes: Mapping[Rule, int]) -> BeatJson:
    beat_json = serialize_beat_without_text(beat)
    beat_json["text"] = beat.text
    if beat.rule:
        beat_json["rule"] = rule_indexes[beat.rule]
    return beat_json


def serialize_beat_without_text(beat: Beat) -> BeatJson:
    """Return one queue's part of an animation step as JSON values, without its text and its rule."""
    beat_json = BeatJson(moves=list(beat.moves))
    if beat.mark:
        beat_json["mark"] = beat.mark
    if beat.broken:
        beat_json["broken"] = [[broken.name, broken.sentence] for broken in beat.broken]
        if damaged := _list_affected_job_ids(beat):
            beat_json["damage"] = damaged
    if beat.line:
        beat_json["line"] = list(beat.line)
    if beat.slots:
        beat_json["slots"] = list(beat.slots)
    if beat.credit is not None:
        beat_json["credit"] = dict(beat.credit)
    return beat_json


def _list_affected_job_ids(beat: Beat) -> list[str]:
    """Return the ids of the jobs that a guarantee violation in this animation step affects.

    Those are the ids in the violation's message, or else the ids of the jobs that the step's events concern.
    """
    named = re.findall(r"\bJ\d+\b", " ".join(broken.sentence for broken in beat.broken))
    moved = [move["job"] for move in beat.moves if "job" in move]
    return list(dict.fromkeys(named or moved))
