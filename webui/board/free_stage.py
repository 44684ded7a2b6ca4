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
from jobqueue.simulation.saved_runs.free_lab import MAX_ROWS
from jobqueue.simulation.saved_runs.recipe import Recipe
from jobqueue.simulation.units import seconds
from jobqueue.wording import plural
from webui.board.boards import Board
from webui.board.free_form import format_recipe_as_form
from webui.board.payload import build_player_payload

_ROWS = range(1, MAX_ROWS + 1)
_MAX_PREVIEW_POSITION = 500
"""About this many steps are sent to the preview; a longer simulation continues on its own page."""


class SliderStop(TypedDict):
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
    stops: list[SliderStop]


def build_preview(recipe: Recipe) -> dict[str, Any]:
    """Simulate a recipe, and return its animation as JSON values for the free lab's preview."""
    board = Board.at_start((recipe,))
    return {
        "story": build_player_payload(board.story, _MAX_PREVIEW_POSITION),
        "outcome": _describe_outcome(board.story),
        "sliders": build_sliders(format_recipe_as_form(recipe)),
        "address": url_for("free_lab.page", s=board.code),
    }


def _describe_outcome(story: Animation) -> str:
    """Return how a simulation ends, in one sentence."""
    moves = Counter[str]()
    for beat in story.beats():
        moves.update(move["kind"] for move in beat.moves)

    counts = [f"{moves['done']} of {plural(moves['submit'], 'job')} done"]
    nouns = {"dead": "dead letter", "fail": "failed attempt", "expire": "expired lease"}
    counts += [plural(moves[kind], noun) for kind, noun in nouns.items() if moves[kind]]
    return f"After {seconds(story.end)}: {', '.join(counts)}."


def build_sliders(form: Mapping[str, str]) -> list[Slider]:
    """Return the sliders for a form that `format_recipe_as_form` filled in."""
    jobs = float(form["task1_times"]) if form["task1_type"] else 0
    outage = float(form["outage1_ends_at"]) - float(form["outage1_begins_at"]) if form["outage1_type"] else 0
    work = float(form["worker1_work_millis"])
    lease = float(form["worker1_lease_millis"])
    attempts = float(form["max_attempts"])
    backoff = float(form["base_backoff_millis"])
    return [
        _build_slider(
            "Jobs", "", jobs, {count: _build_job_count_fields(form, count) for count in range(1, 31)}
        ),
        _build_slider(
            "Workers",
            "",
            len(_list_worker_names(form)),
            {count: _build_worker_name_fields(form, count) for count in _ROWS},
        ),
        _build_slider(
            "Time per job",
            " s",
            work,
            {time: _build_all_worker_fields("work_millis", time) for time in range(1, 16)},
        ),
        _build_slider(
            "Lease",
            " s",
            lease,
            {time: _build_all_worker_fields("lease_millis", time) for time in range(1, 16)},
        ),
        _build_slider(
            "Outage", " s", outage, {length: _build_outage_fields(form, length) for length in range(21)}
        ),
        _build_slider("Attempts", "", attempts, {count: {"max_attempts": str(count)} for count in range(1, 7)}),
        _build_slider(
            "Backoff", " s", backoff, {time: _build_backoff_fields(form, time) for time in range(11)}
        ),
    ]


def _build_slider(
    label: str, unit: str, current: float, fields_by_value: Mapping[int, dict[str, str]]
) -> Slider:
    values = list(fields_by_value)
    nearest = min(values, key=lambda value: abs(value - current))
    stops = [SliderStop(words=f"{value}{unit}", fields=fields) for value, fields in fields_by_value.items()]
    return Slider(label=label, words=f"{current:g}{unit}", position=values.index(nearest), stops=stops)


def _build_job_count_fields(form: Mapping[str, str], count: int) -> dict[str, str]:
    return {"task1_type": form["task1_type"] or "mail", "task1_times": str(count)}


def _list_worker_names(form: Mapping[str, str]) -> list[str]:
    return [name for row in _ROWS if (name := form[f"worker{row}_name"])]


def _build_worker_name_fields(form: Mapping[str, str], count: int) -> dict[str, str]:
    """Return the form's worker name fields, set so that there are `count` workers.

    The names that the form already has come first. The other rows get an empty name, so they are ignored.
    """
    names = _list_worker_names(form)
    names += [letter for letter in "ABCDEF" if letter not in names]
    return {f"worker{row}_name": names[row - 1] if row <= count else "" for row in _ROWS}


def _build_all_worker_fields(field: str, value: int) -> dict[str, str]:
    return {f"worker{row}_{field}": str(value) for row in _ROWS}


def _build_backoff_fields(form: Mapping[str, str], backoff: int) -> dict[str, str]:
    """Return the form fields that set the first backoff to `backoff` seconds.

    The maximum backoff is raised if it would be shorter.
    """
    longest = max(form["max_backoff_millis"], str(backoff), key=float)
    return {"base_backoff_millis": str(backoff), "max_backoff_millis": longest}


def _build_outage_fields(form: Mapping[str, str], length: int) -> dict[str, str]:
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
