"""Imports and exports simulations as files, tests and pictures, and serves the free lab."""

import hashlib
from base64 import b64encode
from contextlib import closing
from typing import Any

from flask import Blueprint, Response, abort, make_response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response as BaseResponse

from jobqueue.simulation.drawing import bar_chart, time_axis_style
from jobqueue.simulation.drawing.timeline_svg import TimelinePicture
from jobqueue.simulation.missions import Play
from jobqueue.simulation.missions.own import example_of, own_mission, parts_of
from jobqueue.simulation.saved_runs.link import (
    LARGEST_FILE,
    LONGEST_CODE,
    BadLinkError,
    decode,
    encode,
    from_file,
    to_file,
)
from jobqueue.simulation.saved_test import as_test
from jobqueue.simulation.timeline import timeline_text
from webui.board.boards import Board
from webui.board.drawers import charts_of
from webui.board.free_form import (
    OPENING,
    BadFormError,
    first_error,
    read_recipe,
    read_search,
    search_fields,
    sections,
    typed_recipe,
)
from webui.board.free_stage import run_of
from webui.board.pages import address_of
from webui.failures import problem
from webui.missions.hints import SEARCH_SECONDS, hint_of

board_files = Blueprint("files", __name__)
_MOST_FIELDS = 400


@board_files.get("/b/<code>/test.py")
def save_as_test(code: str) -> Response:
    """Return the story up to the position that is shown as a test for pytest."""
    recipe = Board.from_code(code, request.args).here
    return _download(as_test(recipe), f"test_{recipe.name}.py", "text/x-python")


@board_files.get("/b/<code>/story.json")
def save_as_file(code: str) -> Response:
    """Download a simulation, with all its forks, as a JSON file."""
    recipes = decode(code)
    return _download(to_file(recipes), f"{recipes[0].name}.json", "application/json")


@board_files.get("/b/<code>/timeline.<form>")
def timeline(code: str, form: str) -> Response:
    """Return the timeline up to the position that is shown as a file, SVG or text."""
    if form not in {"svg", "txt"}:
        abort(404, "A timeline is there as .svg and as .txt.")
    board = Board.from_code(code, request.args)
    recipe = board.here
    shown = board.world.timeline()
    if form == "txt":
        return _picture(timeline_text(shown), "text/plain", f"{recipe.name}.txt")
    return _picture(
        TimelinePicture(shown, standalone=True).svg(),
        "image/svg+xml",
        f"{recipe.name}.svg",
        time_axis_style.STYLE,
    )


@board_files.get("/b/<code>/chart-<int:number>.svg")
def chart(code: str, number: int) -> Response:
    """Return one of the charts as a file."""
    board = Board.from_code(code, request.args)
    drawn = charts_of(board, standalone=True)
    if not 1 <= number <= len(drawn):
        abort(404, "There is no such chart in this simulation.")
    _, svg = drawn[number - 1]
    return _picture(svg, "image/svg+xml", f"{board.here.name}-chart-{number}.svg", bar_chart.STYLE)


def _download(text: str, name: str, mimetype: str) -> Response:
    return Response(text, mimetype=mimetype, headers={"Content-Disposition": f'attachment; filename="{name}"'})


def _picture(text: str, kind: str, name: str, style: str = "") -> Response:
    """Return a picture as a file response. Its security policy allows only its own embedded style sheet."""
    response = Response(text, mimetype=kind, headers={"Content-Disposition": f'inline; filename="{name}"'})
    if style:
        own = b64encode(hashlib.sha256(style.encode()).digest()).decode()
        response.headers["Content-Security-Policy"] = f"default-src 'none'; style-src 'sha256-{own}'"
    return response


# -- opening ---------------------------------------------------------------------------------------------


@board_files.get("/open")
def open_form() -> str:
    """Show the form that uploads a saved simulation."""
    return render_template("open.html")


@board_files.post("/boards")
def open_file() -> Response | BaseResponse:
    """Read an uploaded simulation file, and redirect to its URL."""
    request.max_content_length = LARGEST_FILE + 10_000  # other forms are smaller
    upload = request.files.get("file")
    if upload is None or not upload.filename:
        return problem(400, "No file was chosen", "Choose a saved simulation's file, then open it.")
    with closing(upload):  # a large one is on the disk until then
        recipes = from_file(upload.stream.read(LARGEST_FILE + 1))
    if len(encode(recipes)) > LONGEST_CODE:
        raise BadLinkError("More was done in it than a simulation can hold.")
    return redirect(address_of(Board.of(recipes, {})), 303)


@board_files.get("/free")
def free_form() -> Response | str:
    """Show the free lab's form, with the settings or the search result that the query string names."""
    if search := request.args.get("search", ""):
        return _search_page(search)

    code = request.args.get("s", "")
    typed = typed_recipe(decode(code)[0] if code else OPENING)
    try:
        return _free_page(typed, {}, run=run_of(read_recipe(typed)))
    except BadFormError as wrong:
        return _free_page(typed, wrong.errors)


def _search_page(name: str) -> Response:
    """Show the form with the result of a search for a broken guarantee, or with its progress."""
    try:
        recipe, parts = parts_of(name)
    except LookupError:
        raise BadLinkError("It names no search: perhaps a part was lost when it was copied.") from None
    mission = own_mission(name)
    hint = hint_of(Play(mission))
    example = example_of(parts["flaw"])
    page = _free_page(
        typed_recipe(recipe) | parts, {}, mission=mission, hint=hint, example=example, seconds=SEARCH_SECONDS
    )
    response = make_response(page)
    if hint and hint.is_running:
        response.headers["Refresh"] = "1"  # the page looks again by itself, also without a script
    return response


@board_files.post("/free/labs")
def open_free_lab() -> Response | BaseResponse:
    """Redirect to the simulation or search that the free lab's form describes, or show the form's errors."""
    request.max_form_parts = _MOST_FIELDS
    typed = request.form.to_dict()
    try:
        if "search" in typed:
            return redirect(url_for("files.free_form", search=read_search(typed)), 303)
        recipe = read_recipe(typed)
    except BadFormError as wrong:
        return make_response(_free_page(typed, wrong.errors), 422)
    # It opens on the first hand-out, and plays on from there, so the stage isn't empty.
    board = Board((recipe,))
    steps = enumerate(board.story.steps, 1)
    position = next((number for number, step in steps if step[0] and "lease" in step[0].kinds), 0)
    return redirect(f"{address_of(board, position=position)}&play=1", 303)


@board_files.post("/free/runs")
def free_run() -> tuple[dict[str, Any], int]:
    """Simulate the free lab's form, and return the animation as JSON; or the first error, with status 422."""
    request.max_form_parts = _MOST_FIELDS
    typed = request.form.to_dict()
    try:
        return run_of(read_recipe(typed)), 200
    except BadFormError as wrong:
        return {"error": first_error(typed, wrong.errors)}, 422


def _free_page(typed: dict[str, str], errors: dict[str, str], **found: Any) -> str:
    shown = {"sections": sections(typed, errors), "search": search_fields(typed, errors), "errors": len(errors)}
    return render_template("free.html", **shown, **found)


def bad_link(wrong: BadLinkError) -> Response:
    """Return the error page for an invalid link to a simulation, or an invalid simulation file."""
    return problem(400, "This does not open a simulation", str(wrong))
