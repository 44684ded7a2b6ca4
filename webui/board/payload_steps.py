"""Converts an animation's steps to JSON: the first ones for `payload.py`, and more when the page asks.

A *step* is one frame. It has a *beat* for each queue that is shown: what that queue does, with its narration.
`static/js/stage/` reads these keys by name, so rename them in both places.
"""

import re
from collections.abc import Mapping
from itertools import chain
from typing import NotRequired, TypedDict

from jobqueue.simulation.animation.animation import Animation
from jobqueue.simulation.animation.beats import Beat
from jobqueue.simulation.animation.moves import Move
from jobqueue.simulation.citations import Rule


class BeatJson(TypedDict, total=False):
    """What one queue does in a step. A key that doesn't apply is left out."""

    moves: list[Move]
    text: str
    rule: int  # an index in the payload's "rules"
    mark: str  # the label of a moment worth finding again
    broken: list[list[str]]  # the name of each guarantee that it breaks, and a sentence on how
    damage: list[str]  # the ids of the jobs that suffer from that
    line: list[str]  # the ids of the ready jobs, in the order of hand-out
    slots: list[int]  # the slots of the band cycle that a hand-out passes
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


def steps_of(story: Animation, first: int, count: int) -> list[StepJson]:
    """Return up to `count` steps of an animation as JSON values, starting at index `first`."""
    rule_indexes = numbered_rules(story)
    end = min(first + count, len(story.steps))
    return [_step(story, index, rule_indexes) for index in range(first, end)]


def numbered_rules(story: Animation) -> dict[Rule, int]:
    """Number the rules that a story's beats name, in the order of their first use."""
    beats = chain.from_iterable(story.steps)
    rules = dict.fromkeys(beat.rule for beat in beats if beat and beat.rule)
    return {rule: index for index, rule in enumerate(rules)}


def _step(story: Animation, index: int, rule_indexes: Mapping[Rule, int]) -> StepJson:
    beats = story.steps[index]
    sent = [None if beat is None else _narrated_beat(beat, rule_indexes) for beat in beats]
    are_alike = all(beat == sent[0] for beat in sent)
    step = StepJson(at=max(beat.at for beat in beats if beat), runs=sent[:1] if are_alike else sent)
    if story.is_quiet(index):
        step["quiet"] = True
    if question := story.questions.get(index):
        step["ask"] = QuestionJson(text=question.text, options=list(question.options), right=question.right)
    return step


def _narrated_beat(beat: Beat, rule_indexes: Mapping[Rule, int]) -> BeatJson:
    sent = unnarrated_beat(beat)
    sent["text"] = beat.text
    if beat.rule:
        sent["rule"] = rule_indexes[beat.rule]
    return sent


def unnarrated_beat(beat: Beat) -> BeatJson:
    """Return what is drawn of a beat: everything but its text and its rule."""
    sent = BeatJson(moves=list(beat.moves))
    if beat.mark:
        sent["mark"] = beat.mark
    if beat.broken:
        sent["broken"] = [[broken.name, broken.sentence] for broken in beat.broken]
        if damaged := _damaged_jobs(beat):
            sent["damage"] = damaged
    if beat.line:
        sent["line"] = list(beat.line)
    if beat.slots:
        sent["slots"] = list(beat.slots)
    if beat.credit is not None:
        sent["credit"] = dict(beat.credit)
    return sent


def _damaged_jobs(beat: Beat) -> list[str]:
    """Return the job ids that a broken guarantee's message names, or else those of the jobs that move."""
    named = re.findall(r"\bJ\d+\b", " ".join(broken.sentence for broken in beat.broken))
    moved = [move["job"] for move in beat.moves if "job" in move]
    return list(dict.fromkeys(named or moved))
