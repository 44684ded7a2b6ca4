"""The free lab's live preview: its sliders, and the animation of the current settings.

A slider has no value of its own. It writes into fields of the full form, so the two can't disagree.
"""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from flask import url_for

from jobqueue.simulation.animation.animation import Animation
from jobqueue.simulation.saved_runs.free_lab import MOST_ROWS
from jobqueue.simulation.saved_runs.recipe import Recipe
from jobqueue.simulation.units import seconds
from jobqueue.wording import plural
from webui.board.boards import Board
from webui.board.free_form import typed_recipe
from webui.board.payload import payload_of

_ROWS = range(1, MOST_ROWS + 1)
_LAST_POSITION = 500
"""About this many steps are sent to the preview; a longer simulation continues on its own page."""


def run_of(recipe: Recipe) -> dict[str, Any]:
    """Simulate a recipe, and return its animation as JSON values for the free lab's preview."""
    board = Board((recipe,))
    return {
        "story": payload_of(board.story, _LAST_POSITION),
        "outcome": _outcome(board.story),
        "sliders": sliders_of(typed_recipe(recipe)),
        "address": url_for("files.free_form", s=board.code),
    }


def _outcome(story: Animation) -> str:
    """Return how a simulation ends, in one sentence."""
    moves = Counter[str]()
    for beat in story.beats():
        moves.update(move["kind"] for move in beat.moves)

    counts = [f"{moves['done']} of {plural(moves['submit'], 'job')} done"]
    nouns = {"dead": "dead letter", "fail": "failed attempt", "expire": "expired lease"}
    counts += [plural(moves[kind], noun) for kind, noun in nouns.items() if moves[kind]]
    return f"After {seconds(story.end)}: {', '.join(counts)}."


def sliders_of(typed: Mapping[str, str]) -> list[dict[str, Any]]:
    """Return the sliders for a form that `typed_recipe` filled in."""
    # The form's texts are in seconds, also in fields whose names end in `_millis`.
    names = [name for row in _ROWS if (name := typed[f"worker{row}_name"])]
    all_names = names + [letter for letter in "ABCDEF" if letter not in names]
    type_ = typed["task1_type"] or "mail"
    begins = float(typed["outage1_begins_at"])

    # Each of these takes a slider's value, and returns the fields that it sets.
    def workers(count: int) -> dict[str, str]:
        return {f"worker{row}_name": all_names[row - 1] if row <= count else "" for row in _ROWS}

    def every_worker(field: str) -> Callable[[int], dict[str, str]]:
        return lambda value: {f"worker{row}_{field}": str(value) for row in _ROWS}

    def jobs(count: int) -> dict[str, str]:
        return {"task1_type": type_, "task1_times": str(count)}

    def outage(length: int) -> dict[str, str]:
        if not length:
            return {"outage1_type": ""}
        return {
            "outage1_type": typed["outage1_type"] or type_,
            "outage1_ends_at": f"{begins + length:.3f}".removesuffix(".000"),
        }

    down = float(typed["outage1_ends_at"]) - begins if typed["outage1_type"] else 0
    return [
        _slider("Jobs", "", range(1, 31), typed["task1_times"] if typed["task1_type"] else 0, jobs),
        _slider("Workers", "", _ROWS, len(names), workers),
        _slider("Time per job", " s", range(1, 16), typed["worker1_work_millis"], every_worker("work_millis")),
        _slider("Lease", " s", range(1, 16), typed["worker1_lease_millis"], every_worker("lease_millis")),
        _slider("Outage", " s", range(21), down, outage),
        _slider("Attempts", "", range(1, 7), typed["max_attempts"], lambda most: {"max_attempts": str(most)}),
    ]


def _slider(
    label: str, unit: str, values: Sequence[int], current: str | float, fields: Callable[[int], dict[str, str]]
) -> dict[str, Any]:
    """Return a slider as JSON values: the fields that each stop sets, and the stop nearest to `current`."""
    value = float(current)
    return {
        "label": label,
        "words": f"{value:g}{unit}",
        "position": min(range(len(values)), key=lambda index: abs(values[index] - value)),
        "stops": [{"words": f"{stop}{unit}", "fields": fields(stop)} for stop in values],
    }
