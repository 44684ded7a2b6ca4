"""The free lab's live preview: its sliders, and the animation of the current settings.

`static/js/free.js` reads both as JSON. A slider has no value of its own: each of its stops lists the fields of
the full form that it sets, so the two can't disagree. A form's times are in seconds, also in fields whose names
end in `_millis`.
"""

from collections import Counter
from collections.abc import Mapping
from typing import Any, TypedDict

from flask import url_for

from jobqueue.simulation.animation.animation import Animation
from jobqueue.simulation.saved_runs.free_lab import MOST_ROWS
from jobqueue.simulation.saved_runs.recipe import Recipe
from jobqueue.simulation.units import seconds
from jobqueue.wording import plural
from webui.board.boards import Board
from webui.board.free_form import form_of_recipe
from webui.board.payload import payload_of

_ROWS = range(1, MOST_ROWS + 1)
_LAST_POSITION = 500
"""About this many steps are sent to the preview; a longer simulation continues on its own page."""


class Stop(TypedDict):
    """One selectable value of a slider.

    `words` is its label, and `fields` has the texts that it writes into the form, by field name.
    """

    words: str
    fields: dict[str, str]


class Slider(TypedDict):
    """A slider of the preview.

    `words` is the form's current value as text, and `position` is the index of the nearest stop.
    """

    label: str
    words: str
    position: int
    stops: list[Stop]


def preview_of(recipe: Recipe) -> dict[str, Any]:
    """Simulate a recipe, and return its animation as JSON values for the free lab's preview."""
    board = Board.start((recipe,))
    return {
        "story": payload_of(board.story, _LAST_POSITION),
        "outcome": _outcome(board.story),
        "sliders": sliders_of(form_of_recipe(recipe)),
        "address": url_for("free_lab.page", s=board.code),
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


def sliders_of(form: Mapping[str, str]) -> list[Slider]:
    """Return the sliders for a form that `form_of_recipe` filled in."""
    jobs = float(form["task1_times"]) if form["task1_type"] else 0
    outage = float(form["outage1_ends_at"]) - float(form["outage1_begins_at"]) if form["outage1_type"] else 0
    work = float(form["worker1_work_millis"])
    lease = float(form["worker1_lease_millis"])
    attempts = float(form["max_attempts"])
    backoff = float(form["base_backoff_millis"])
    return [
        _slider("Jobs", "", jobs, {count: _job_fields(form, count) for count in range(1, 31)}),
        _slider(
            "Workers", "", len(_worker_names(form)), {count: _worker_fields(form, count) for count in _ROWS}
        ),
        _slider(
            "Time per job", " s", work, {time: _in_every_worker("work_millis", time) for time in range(1, 16)}
        ),
        _slider("Lease", " s", lease, {time: _in_every_worker("lease_millis", time) for time in range(1, 16)}),
        _slider("Outage", " s", outage, {length: _outage_fields(form, length) for length in range(21)}),
        _slider("Attempts", "", attempts, {count: {"max_attempts": str(count)} for count in range(1, 7)}),
        _slider("Backoff", " s", backoff, {time: _backoff_fields(form, time) for time in range(11)}),
    ]


def _slider(label: str, unit: str, current: float, fields_by_value: Mapping[int, dict[str, str]]) -> Slider:
    values = list(fields_by_value)
    nearest = min(values, key=lambda value: abs(value - current))
    stops = [Stop(words=f"{value}{unit}", fields=fields) for value, fields in fields_by_value.items()]
    return Slider(label=label, words=f"{current:g}{unit}", position=values.index(nearest), stops=stops)


def _job_fields(form: Mapping[str, str], count: int) -> dict[str, str]:
    return {"task1_type": form["task1_type"] or "mail", "task1_times": str(count)}


def _worker_names(form: Mapping[str, str]) -> list[str]:
    return [name for row in _ROWS if (name := form[f"worker{row}_name"])]


def _worker_fields(form: Mapping[str, str], count: int) -> dict[str, str]:
    """Return the form's worker name fields, set so that there are `count` workers.

    The names that the form already has come first. The other rows get an empty name, so they are ignored.
    """
    names = _worker_names(form)
    names += [letter for letter in "ABCDEF" if letter not in names]
    return {f"worker{row}_name": names[row - 1] if row <= count else "" for row in _ROWS}


def _in_every_worker(field: str, value: int) -> dict[str, str]:
    return {f"worker{row}_{field}": str(value) for row in _ROWS}


def _backoff_fields(form: Mapping[str, str], backoff: int) -> dict[str, str]:
    """Return the form fields that set the first backoff to `backoff` seconds.

    The maximum backoff is raised if it would be shorter.
    """
    longest = max(form["max_backoff_millis"], str(backoff), key=float)
    return {"base_backoff_millis": str(backoff), "max_backoff_millis": longest}


def _outage_fields(form: Mapping[str, str], length: int) -> dict[str, str]:
    """Return the form fields that make the first outage last `length` seconds.

    A length of 0 removes the outage.
    """
    if not length:
        return {"outage1_type": ""}
    ends_at = float(form["outage1_begins_at"]) + length
    return {
        "outage1_type": form["outage1_type"] or form["task1_type"] or "mail",
        "outage1_ends_at": f"{ends_at:.3f}".removesuffix(".000"),
    }
