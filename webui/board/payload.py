"""Converts an animation to the JSON that the story player reads, with all its texts, links and numbers.

A *step* has a *beat* for each queue: the moves that are shown together (see `animation/`). A *twin* is another
story that plays below this one. `static/js/stage/` reads these keys by name.
"""

import re
from collections.abc import Sequence
from itertools import chain
from typing import Any

from flask import url_for

from jobqueue.simulation.animation.animation import Animation, animation_of
from jobqueue.simulation.animation.beats import Beat
from jobqueue.simulation.animation.placed_captions import PlacedGuide, place_guide
from jobqueue.simulation.guarantees.checker import Guarantee, guarantees_after
from jobqueue.simulation.narration import Rule
from jobqueue.simulation.saved_runs.recipe import Recipe
from jobqueue.simulation.scenario import Promises
from webui.board.plan import plan_of

MOST_STEPS = 200
"""How many steps are sent at once; the page asks for more while it plays."""


def payload_of(story: Animation, position: int = 0) -> dict[str, Any]:
    """Return an animation as JSON values, with enough of its steps to start playing at `position`.

    For its last position that is the whole story, which then plays without a server.
    """
    rules = _rules_of(story)
    placed = place_guide(story)
    twin = animation_of(Recipe(placed.guide.beside)) if placed and placed.guide.beside else None
    return {
        "name": story.scenario.name,
        "workers": list(story.workers),
        "names": list(story.names),  # of the queues
        "labels": list(placed.guide.labels if placed and twin else story.names),
        "flawed": story.is_flawed,
        "plan": plan_of([story, twin] if twin else [story]),
        "end": max(story.end, twin.end if twin else 0),
        "stops": _stops(story, placed),
        "ending": story.ending,
        "of": len(story.steps),  # "steps" can hold only the first ones
        "lamps": [{"name": lamp.invariant.name, "title": lamp.invariant.title} for lamp in promised(story)],
        "rules": [{"text": rule.text, "href": place_of(rule)} for rule in rules],  # beats give an index
        "steps": _steps(story, slice(max(MOST_STEPS, position + MOST_STEPS // 2)), rules),
        "told": placed and _key_moments(story, placed),
        "twin": twin and _twin(story, twin),
    }


def _key_moments(story: Animation, placed: PlacedGuide) -> dict[str, Any]:
    """Return a story's key moments as JSON values: its start, its captions, and its answer.

    `opening` is the position at which the jobs of 0.0 s are in line; the start shows that.
    """
    guide = placed.guide
    opening = 0
    for beat, *_ in story.steps:
        if beat is None or beat.at > 0 or beat.kinds != {"submit"}:
            break
        opening += 1

    captions = [
        {
            "position": pin.position,
            "at": pin.at,
            "claim": pin.caption.claim,
            "sentence": pin.caption.sentence,
            "about": list(pin.about),
            "twin": pin.caption.on.twin,
            "crack": pin.caption.is_crack,
        }
        for pin in placed.pins
    ]
    start = {"position": 0, "at": 0, "claim": guide.question, "sentence": guide.setup}
    answer = {"claim": guide.answer.headline, "sentence": guide.answer.reason}
    end_position, end_at = placed.end
    return {
        "opening": opening,
        "asks": bool(guide.options),
        "moments": [start, *captions, {"position": end_position, "at": end_at} | answer],
    }


def _stops(story: Animation, placed: PlacedGuide | None) -> list[int]:
    """Return the indexes of the steps after which playback pauses, because a queue goes wrong there."""
    if placed:
        return [pin.position - 1 for pin in placed.pins if pin.caption.is_crack]
    broken = (number for number, step in enumerate(story.steps) if any(beat and beat.broken for beat in step))
    found = {next(broken, None), story.parts if story.is_flawed else None}
    return sorted(number for number in found if number is not None)


def _twin(story: Animation, twin: Animation) -> dict[str, Any]:
    """Return the steps of the twin, a contrasting story that plays below this one, as JSON values.

    Each step's `after` is how many steps of the upper story come before it, so old links keep their positions.
    """
    steps = []
    after = 0
    for here, there in animation_of(Recipe(story.scenario.name), Recipe(twin.scenario.name)).steps:
        if here is not None:
            after += 1
        if there is not None:
            beat = {name: value for name, value in _beat(there, {}).items() if name != "text"}
            steps.append({"at": there.at, "after": after, "runs": [beat]})
    return {"steps": steps}


def steps_of(story: Animation, first: int, count: int) -> list[dict[str, Any]]:
    """Return up to `count` steps of an animation as JSON values, starting at index `first`."""
    return _steps(story, slice(first, first + count), _rules_of(story))


def _steps(story: Animation, part: slice, rules: Sequence[Rule]) -> list[dict[str, Any]]:
    numbers = {rule: number for number, rule in enumerate(rules)}
    return [_step(story, number, numbers) for number in range(len(story.steps))[part]]


def _rules_of(story: Animation) -> list[Rule]:
    """Return each rule that a story's beats name, in the order of their first use."""
    beats = chain.from_iterable(story.steps)
    return list(dict.fromkeys(beat.rule for beat in beats if beat and beat.rule))


def promised(story: Animation) -> list[Guarantee]:
    """Return the guarantees that apply to a story's queue."""
    return [lamp for lamp in guarantees_after(Promises.of(story.scenario), ()) if lamp.is_promised]


def place_of(rule: Rule) -> str:
    """Return the URL of the source line that defines a rule."""
    name = rule.source.__module__.replace(".", "/").removeprefix("jobqueue/")
    return url_for("pages.code", name=f"{name}.py", _anchor=f"L{rule.source.__code__.co_firstlineno}")


def _step(story: Animation, number: int, rules: dict[Rule, int]) -> dict[str, Any]:
    step = story.steps[number]
    details: dict[str, Any] = {"at": max(beat.at for beat in step if beat)}
    if story.is_quiet(number):
        details["quiet"] = True
    if number in story.questions:
        question = story.questions[number]
        details["ask"] = {"text": question.text, "options": list(question.options), "right": question.right}
    return details | {"runs": _runs(step, rules)}


def _runs(step: Sequence[Beat | None], rules: dict[Rule, int]) -> list[dict[str, Any] | None]:
    """Return each queue's part of one step as JSON values; only one entry if all queues do the same."""
    runs = [None if beat is None else _beat(beat, rules) for beat in step]
    return runs[:1] if all(run == runs[0] for run in runs) else runs


def _beat(beat: Beat, rules: dict[Rule, int]) -> dict[str, Any]:
    details = {
        "text": beat.text,
        "rule": rules.get(beat.rule) if beat.rule else None,
        "mark": beat.mark or None,
        "broken": [list(broken) for broken in beat.broken] or None,
        "damage": _damage(beat) or None,
        "line": list(beat.line) or None,
        "slots": list(beat.slots) or None,
        "credit": None if beat.credit is None else dict(beat.credit),
    }
    return {"moves": list(beat.moves)} | {name: value for name, value in details.items() if value is not None}


def _damage(beat: Beat) -> list[str]:
    """Return the job ids that a broken guarantee's message names, or else those of the jobs that move."""
    named = re.findall(r"\bJ\d+\b", " ".join(sentence for _, sentence in beat.broken))
    moved = [move["job"] for move in beat.moves if "job" in move and beat.broken]
    return list(dict.fromkeys(named or moved))
