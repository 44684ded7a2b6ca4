"""The routes that export a simulation as a file or a picture, and that open a saved file again."""

import hashlib
from base64 import b64encode
from contextlib import closing

from flask import Blueprint, Response, abort, redirect, render_template, request
from werkzeug.wrappers import Response as BaseResponse

from exercises.stories.saved_runs.link import (
    MAX_CODE_CHARS,
    MAX_FILE_BYTES,
    BadLinkError,
    encode,
    from_file,
    to_file,
)
from jobqueue.display.charts import bar_chart
from jobqueue.display.timelines import time_axis_style
from jobqueue.display.timelines.timeline_svg import TimelinePicture
from jobqueue.display.timelines.timeline_text import timeline_text
from webui.middleware.failures import render_error_page
from webui.stories.boards import Board
from webui.stories.charts import build_charts
from webui.stories.story_page import build_board_url

board_files = Blueprint("files", __name__)


@board_files.get("/b/<code>/story.json")
def save_as_file(code: str) -> Response:
    """Download a simulation and its displayed step as a JSON file."""
    board = Board.from_code(code, request.args)
    recipes = (board.recipe_so_far, *board.recipes[1:])
    headers = {"Content-Disposition": f'attachment; filename="{recipes[0].name}.json"'}
    return Response(to_file(recipes), mimetype="application/json", headers=headers)


@board_files.get("/b/<code>/timeline.<form>")
def timeline(code: str, form: str) -> Response:
    """Return the simulation's timeline up to the displayed step, as an SVG or text file."""
    if form not in {"svg", "txt"}:
        abort(404, "A timeline is only available as .svg or .txt.")
    board = Board.from_code(code, request.args)
    recipe = board.recipe_so_far
    history = board.world.timeline()
    if form == "txt":
        return _build_picture_response(timeline_text(history), "text/plain", f"{recipe.name}.txt")
    return _build_picture_response(
        TimelinePicture(history, standalone=True).svg(),
        "image/svg+xml",
        f"{recipe.name}.svg",
        time_axis_style.STYLE,
    )


@board_files.get("/b/<code>/chart-<int:number>.svg")
def chart(code: str, number: int) -> Response:
    """Return one of the simulation's bar charts as an SVG file."""
    board = Board.from_code(code, request.args)
    charts = build_charts(board, standalone=True)
    if not 1 <= number <= len(charts):
        abort(404, "There is no such chart in this simulation.")
    svg = charts[number - 1].svg
    return _build_picture_response(
        svg, "image/svg+xml", f"{board.recipe_so_far.name}-chart-{number}.svg", bar_chart.STYLE
    )


def _build_picture_response(text: str, mimetype: str, name: str, style: str = "") -> Response:
    """Return a response that shows a picture in the browser.

    If `style` is given, the security policy allows only that embedded style sheet.
    """
    response = Response(text, mimetype=mimetype, headers={"Content-Disposition": f'inline; filename="{name}"'})
    if style:
        digest = b64encode(hashlib.sha256(style.encode()).digest()).decode()
        response.headers["Content-Security-Policy"] = f"default-src 'none'; style-src 'sha256-{digest}'"
    return response


# -- opening ---------------------------------------------------------------------------------------------


@board_files.get("/open")
def open_form() -> str:
    """Show the form that uploads a saved simulation."""
    return render_template("open.html")


@board_files.post("/boards")
def open_file() -> Response | BaseResponse:
    """Read an uploaded file, and redirect to its saved step, or to its last change if that is later."""
    request.max_content_length = MAX_FILE_BYTES + 10_000  # the file, and room for the form's own headers
    upload = request.files.get("file")
    if upload is None or not upload.filename:
        return render_error_page(400, "No file was chosen", "Choose a saved simulation's file, then open it.")
    with closing(upload):  # a large upload stays on disk until it's closed
        recipes = from_file(upload.stream.read(MAX_FILE_BYTES + 1))  # the extra byte reveals an oversized file
    if len(encode(recipes)) > MAX_CODE_CHARS:
        raise BadLinkError("The file has more changes than a simulation can hold.")

    played, *others = recipes
    opens_at = max([played.at, *(intervention.at for intervention in played.interventions)])
    return redirect(build_board_url(Board.from_query((played.at_instant(opens_at), *others), {})), 303)


def handle_bad_link(error: BadLinkError) -> Response:
    """Return the error page for an invalid link to a simulation, or an invalid simulation file."""
    return render_error_page(400, "This does not open a simulation", str(error))
