"""The free lab's routes: its form, its live preview, and its search for moves that break a guarantee.

`free_form.py` lays the form out, `free_parser.py` reads it, and `free_stage.py` makes the preview.

The *free lab* is the page on which a user builds a simulation. The form becomes a `Recipe`, and a link holds
that as a code. For a search, the form becomes a *mission*: a queue with one flaw, and a guarantee to break. The
search is the same as for a mission's hint, so its result is a `Hint`, with the shortest winning moves.
"""

from collections.abc import Mapping
from typing import Any

from flask import Blueprint, Response, make_response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response as BaseResponse

from jobqueue.simulation.animation.animation import Animation
from jobqueue.simulation.missions import Play
from jobqueue.simulation.missions.own import MISSION_PARTS, example_of, own_mission, parts_of
from jobqueue.simulation.saved_runs.link import BadLinkError, decode
from webui.board.boards import Board
from webui.board.forms import build_fields
from webui.board.free_form import DEFAULT_RECIPE, build_sections, describe_first_error, format_recipe_as_form
from webui.board.free_parser import BadFormError, parse_custom_mission_name, parse_recipe
from webui.board.free_stage import build_preview
from webui.board.story_page import build_board_url
from webui.missions.hints import SEARCH_SECONDS, find_hint

free_lab = Blueprint("free_lab", __name__)

_MAX_FORM_FIELDS = 400


@free_lab.get("/free")
def page() -> Response | str:
    """Show the free lab's form, in which users build their own simulation.

    The query can name a simulation to start from (`s`), or a search (`search`).
    """
    if search := request.args.get("search", ""):
        return _render_search_page(search)

    code = request.args.get("s", "")
    form = format_recipe_as_form(
        decode(code)[0] if code else DEFAULT_RECIPE
    )  # the first fork is the played one
    try:
        return _render_form_page(form, errors={}, run=build_preview(parse_recipe(form)))
    except BadFormError as invalid:
        return _render_form_page(form, invalid.errors)


@free_lab.post("/free/labs")
def submit() -> Response | BaseResponse:
    """Redirect to the simulation or the search that the form describes, or show the form's errors."""
    form = _read_submitted_form()
    try:
        if "search" in form:
            return redirect(url_for("free_lab.page", search=parse_custom_mission_name(form)), 303)
        recipe = parse_recipe(form)
    except BadFormError as invalid:
        return make_response(_render_form_page(form, invalid.errors), 422)
    # It opens on the first lease, and plays on from there, so the stage isn't empty.
    board = Board.at_start((recipe,))
    return redirect(f"{build_board_url(board, position=_count_steps_to_first_lease(board.story))}&play=1", 303)


@free_lab.post("/free/runs")
def preview() -> tuple[dict[str, Any], int]:
    """Simulate the submitted settings, and return the animation as JSON.

    If a field is invalid, return the first error with status 422.
    """
    form = _read_submitted_form()
    try:
        return build_preview(parse_recipe(form)), 200
    except BadFormError as invalid:
        return {"error": describe_first_error(form, invalid.errors)}, 422


def _render_search_page(name: str) -> Response:
    """Render the form with the result or progress of a search for moves that break a guarantee.

    `name` encodes the simulation's settings, the queue's flaw, and the guarantee to break.
    """
    try:
        recipe, search_form = parts_of(name)
    except LookupError:
        raise BadLinkError("The link doesn't describe a search. Part of it may have been cut off.") from None
    mission = own_mission(name)
    hint = find_hint(Play(mission))
    html = _render_form_page(
        format_recipe_as_form(recipe) | search_form,
        errors={},
        mission=mission,
        hint=hint,
        example=example_of(search_form["flaw"]),
        seconds=SEARCH_SECONDS,
    )
    response = make_response(html)
    if hint and hint.is_running:
        response.headers["Refresh"] = "1"  # reloads the page even without JavaScript
    return response


def _read_submitted_form() -> dict[str, str]:
    request.max_form_parts = _MAX_FORM_FIELDS  # it takes effect only before the form is read
    return request.form.to_dict()


def _count_steps_to_first_lease(story: Animation) -> int:
    """Count an animation's steps up to and including its first lease, or return 0 if it has no lease.

    If two queues are shown, only the first one's leases count.
    """
    for position, (beat, *_) in enumerate(story.steps, 1):
        if beat and "lease" in beat.kinds:
            return position
    return 0


def _render_form_page(form: Mapping[str, str], errors: Mapping[str, str], **variables: object) -> str:
    return render_template(
        "free.html",
        sections=build_sections(form, errors),
        search=build_fields(MISSION_PARTS, form, errors),
        errors=len(errors),
        **variables,
    )
