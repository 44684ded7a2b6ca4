"""Converts an `Animation` to the JSON that the story player reads, with all its texts, links and numbers.

`static/js/stage/` reads these keys by name, so rename them in both places. The terms:

    step    one frame of the animation; it has a *beat* for each queue that is shown
    beat    the *moves* that one queue makes together, such as a lease, with their narration
    guide   a story's question, captions and answer; a changed story has none
    twin    a contrasting story that the guide plays below this one
"""

import re
from collections.abc import Mapping
from itertools import chain
from typing import Any

from flask import url_for

from jobqueue.simulation.animation.animation import Animation, animation_of
from jobqueue.simulation.animation.beats import Beat
from jobqueue.simulation.animation.placed_captions import PlacedGuide, place_guide
from jobqueue.simulation.citations import Rule
from jobqueue.simulation.guarantees.checker import guarantees_after
from jobqueue.simulation.guarantees.invariants import Invariant
from jobqueue.simulation.saved_runs.recipe import Recipe
from jobqueue.simulation.scenario import Promises
from webui.board.plan import plan_of

MOST_STEPS = 200
"""How many steps are sent at once; the page asks for more while it plays."""


def payload_of(story: Animation, position: int = 0) -> dict[str, Any]:
    """Return an animation as JSON values, with enough of its steps to start playing at `position`.

    For its last position that is the whole story, which then plays without a server.
    """
    placed = place_guide(story)
    twin = animation_of(Recipe(placed.guide.beside)) if placed and placed.guide.beside else None
    steps_to_send = max(MOST_STEPS, position + MOST_STEPS // 2)
    return {
        "name": story.scenario.name,
        "workers": list(story.workers),
        "names": list(story.names),  # of the queues
        "labels": list(placed.guide.labels if placed and twin else story.names),
        "flawed": story.is_flawed,
        "plan": plan_of([story, twin] if twin else [story]),  # the layout
        "end": max(story.end, twin.end if twin else 0),  # the last instant
        "ending": story.ending,  # the sentence that says why nothing more happens
        "steps": steps_of(story, 0, steps_to_send),
        "of": len(story.steps),  # how many steps there are in all
        "stops": _pauses(story, placed),
        "lamps": [
            {"name": invariant.name, "title": invariant.title} for invariant in promised_invariants(story)
        ],
        "rules": [{"text": rule.text, "href": source_url(rule)} for rule in _rule_indexes(story)],
        "told": placed and _key_moments(story, placed),
        "twin": twin and _twin(story, twin),
    }


def _key_moments(story: Animation, placed: PlacedGuide) -> dict[str, Any]:
    """Return the moments that Back and Next move between: the question, the captions, and the answer."""
    guide = placed.guide
    question = {"position": 0, "at": 0, "claim": guide.question, "sentence": guide.setup}
    captions = [
        {
            "position": pin.position,
            "at": pin.at,
            "claim": pin.caption.claim,
            "sentence": pin.caption.sentence,
            "about": list(pin.about),  # the jobs and workers to point out
            "twin": pin.caption.on.twin,
            "crack": pin.caption.is_crack,  # whether a flawed queue goes wrong here
        }
        for pin in placed.pins
    ]
    end_position, end_at = placed.end
    answer = {
        "position": end_position,
        "at": end_at,
        "claim": guide.answer.headline,
        "sentence": guide.answer.reason,
    }
    return {
        "opening": _opening_position(story),
        "asks": bool(guide.options),
        "moments": [question, *captions, answer],
    }


def _opening_position(story: Animation) -> int:
    """Return the position that is shown with the question: after the submits at 0.0 s, and before all else."""
    for position, (beat, *_) in enumerate(story.steps):
        if beat is None or beat.at > 0 or beat.kinds != {"submit"}:
            return position
    return len(story.steps)


def _pauses(story: Animation, placed: PlacedGuide | None) -> list[int]:
    """Return the indexes of the steps after which playback pauses, because a queue goes wrong there."""
    if placed:
        return [pin.position - 1 for pin in placed.pins if pin.caption.is_crack]

    pauses = set()
    for index, step in enumerate(story.steps):
        if any(beat and beat.broken for beat in step):
            pauses.add(index)
            break
    if story.is_flawed and story.parts is not None:  # where it first differs from the right queue
        pauses.add(story.parts)
    return sorted(pauses)


def _twin(story: Animation, twin: Animation) -> dict[str, Any]:
    """Return the twin's steps. Each one's `after` is how many steps of the upper story come before it.

    The twin's steps are sent apart from the story's, so that they don't count in a link's position.
    """
    steps = []
    story_steps = 0
    for story_beat, twin_beat in animation_of(Recipe(story.scenario.name), Recipe(twin.scenario.name)).steps:
        if story_beat is not None:
            story_steps += 1
        if twin_beat is not None:
            beat = _beat(twin_beat, rule_indexes={})
            del beat["text"]
            steps.append({"at": twin_beat.at, "after": story_steps, "runs": [beat]})
    return {"steps": steps}


def steps_of(story: Animation, first: int, count: int) -> list[dict[str, Any]]:
    """Return up to `count` steps of an animation as JSON values, starting at index `first`."""
    rule_indexes = _rule_indexes(story)
    end = min(first + count, len(story.steps))
    return [_step(story, index, rule_indexes) for index in range(first, end)]


def _rule_indexes(story: Animation) -> dict[Rule, int]:
    """Number the rules that a story's beats name, in the order of their first use."""
    beats = chain.from_iterable(story.steps)
    rules = dict.fromkeys(beat.rule for beat in beats if beat and beat.rule)
    return {rule: index for index, rule in enumerate(rules)}


def _step(story: Animation, index: int, rule_indexes: Mapping[Rule, int]) -> dict[str, Any]:
    beats = story.steps[index]
    step: dict[str, Any] = {"at": max(beat.at for beat in beats if beat)}
    if story.is_quiet(index):
        step["quiet"] = True
    if question := story.questions.get(index):
        step["ask"] = {"text": question.text, "options": list(question.options), "right": question.right}

    # One entry for each queue, or a single one if all queues do the same.
    runs = [None if beat is None else _beat(beat, rule_indexes) for beat in beats]
    step["runs"] = runs[:1] if all(run == runs[0] for run in runs) else runs
    return step


def _beat(beat: Beat, rule_indexes: Mapping[Rule, int]) -> dict[str, Any]:
    """Return a beat as JSON values, without the empty ones. `Beat` explains the fields."""
    values = {
        "moves": list(beat.moves),
        "text": beat.text,
        "rule": rule_indexes.get(beat.rule) if beat.rule else None,  # an index in the payload's "rules"
        "mark": beat.mark or None,
        "broken": [list(broken) for broken in beat.broken] or None,
        "damage": _damaged_jobs(beat) if beat.broken else None,
        "line": list(beat.line) or None,
        "slots": list(beat.slots) or None,
        "credit": None if beat.credit is None else dict(beat.credit),
    }
    return {name: value for name, value in values.items() if value is not None}


def _damaged_jobs(beat: Beat) -> list[str] | None:
    """Return the job ids that a broken guarantee's message names, or else those of the jobs that move."""
    named = re.findall(r"\bJ\d+\b", " ".join(sentence for _name, sentence in beat.broken))
    moved = [move["job"] for move in beat.moves if "job" in move]
    return list(dict.fromkeys(named or moved)) or None


def promised_invariants(story: Animation) -> list[Invariant]:
    """Return the guarantees that apply to a story's queue."""
    guarantees = guarantees_after(Promises.of(story.scenario), ())
    return [guarantee.invariant for guarantee in guarantees if guarantee.is_promised]


def source_url(rule: Rule) -> str:
    """Return the URL of the source line that defines a rule."""
    name = rule.source.__module__.replace(".", "/").removeprefix("jobqueue/")
    return url_for("pages.code", name=f"{name}.py", _anchor=f"L{rule.source.__code__.co_firstlineno}")
