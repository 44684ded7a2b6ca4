"""A story as JSON values, as the stage's script reads it. Words, links and numbers come from here alone."""

from collections.abc import Sequence
from typing import Any

from flask import url_for

from jobqueue import StrictPriority
from jobqueue.simulation.narration import Rule
from jobqueue.simulation.scenario import Promises
from jobqueue.simulation.stage.beats import Beat
from jobqueue.simulation.stage.story import Story
from jobqueue.simulation.watch import Lamp, lamps_after

SHELVES = (1000, 2000, 3000, 4000, 6000, 8000, 10_000, 12_000, 16_000, 20_000, 30_000, 60_000, 120_000, 300_000)
"""How long the shelf of waiting jobs can be: so that its scale has round numbers."""


MOST_STEPS = 200
"""So many steps are sent at once; the page asks for more while it plays."""


def payload_of(story: Story, position: int = 0) -> dict[str, Any]:
    """Return a story with its first steps, so many that it can be played from a position on."""
    rules = _rules_of(story)
    return {
        "name": story.scenario.name,
        "title": story.scenario.title,
        "question": story.scenario.question,
        "attempts": story.scenario.policy.max_attempts,
        "workers": list(story.workers),
        "names": list(story.names),
        "short": ["flawed", "right"]
        if story.scenario.flaw and "branch" not in story.names[0]
        else ["this", "other"],
        "bands": not isinstance(story.scenario.options.scheduler, StrictPriority),
        "shelf": shelf_of(story),
        "end": story.end,
        "parts": story.parts,
        "ending": story.ending,
        "of": len(story.steps),
        "lamps": [{"name": lamp.invariant.name, "title": lamp.invariant.title} for lamp in promised(story)],
        "rules": [{"text": rule.text, "href": place_of(rule)} for rule in rules],
        "steps": _steps(story, slice(max(MOST_STEPS, position + MOST_STEPS // 2)), rules),
    }


def steps_of(story: Story, first: int, count: int) -> list[dict[str, Any]]:
    """Return some steps of a story."""
    return _steps(story, slice(first, first + count), _rules_of(story))


def _steps(story: Story, part: slice, rules: Sequence[Rule]) -> list[dict[str, Any]]:
    numbers = {rule: number for number, rule in enumerate(rules)}
    return [_step(story, number, numbers) for number in range(len(story.steps))[part]]


def _rules_of(story: Story) -> list[Rule]:
    return list(dict.fromkeys(beat.rule for step in story.steps for beat in step if beat and beat.rule))


def promised(story: Story) -> list[Lamp]:
    """Return the guarantees that the queue of a story gives."""
    return [lamp for lamp in lamps_after(Promises.of(story.scenario), ()) if lamp.is_promised]


def shelf_of(story: Story) -> int:
    """Return how far ahead the shelf of waiting jobs shows: about twice the longest usual wait of the story."""
    waits = sorted(
        move["until"] - beat.at
        for step in story.steps
        for beat in step
        if beat
        for move in beat.moves
        if move["kind"] in {"submit", "rest", "redrive"} and "until" in move
    )
    usual = waits[len(waits) * 9 // 10] if waits else 0
    return next((length for length in SHELVES if length >= 2 * usual), SHELVES[-1])


def place_of(rule: Rule) -> str:
    """Return the address of the line in which a rule is written down."""
    name = rule.source.__module__.replace(".", "/").removeprefix("jobqueue/")
    return url_for("pages.code", name=f"{name}.py", _anchor=f"L{rule.source.__code__.co_firstlineno}")


def _step(story: Story, number: int, rules: dict[Rule, int]) -> dict[str, Any]:
    step = story.steps[number]
    details: dict[str, Any] = {"at": max(beat.at for beat in step if beat)}
    if number in story.questions:
        question = story.questions[number]
        details["ask"] = {"text": question.text, "options": list(question.options), "right": question.right}
    return details | {"runs": _runs(step, rules)}


def _runs(step: Sequence[Beat | None], rules: dict[Rule, int]) -> list[dict[str, Any] | None]:
    """Return what each queue does; one alone stands for all that do the same."""
    runs = [None if beat is None else _beat(beat, rules) for beat in step]
    return runs[:1] if all(run == runs[0] for run in runs) else runs


def _beat(beat: Beat, rules: dict[Rule, int]) -> dict[str, Any]:
    details = {
        "text": beat.text,
        "rule": None if beat.rule is None else rules[beat.rule],
        "mark": beat.mark or None,
        "broken": [list(broken) for broken in beat.broken] or None,
        "line": list(beat.line) or None,
    }
    return {"moves": list(beat.moves)} | {name: value for name, value in details.items() if value is not None}
