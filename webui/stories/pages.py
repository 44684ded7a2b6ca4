"""The GET routes of the catalogue, of a simulation and of the queue's source files.

`story_page.py` renders a simulation's page, and `actions.py` has the route that changes a simulation.
"""

import os
from difflib import get_close_matches

from flask import Blueprint, Response, abort, jsonify, redirect, render_template, request, url_for
from werkzeug.wrappers import Response as BaseResponse

from exercises.stories import SCENARIOS, VARIANTS
from exercises.stories.saved_runs.recipe import Recipe
from jobqueue.display.icons import SYMBOLS
from jobqueue.display.timelines.time_axis_style import STYLE
from webui.course import learner
from webui.jupyter.proxy import SIGNED_IN_VARIABLE
from webui.middleware.failures import render_error_page
from webui.reading.source import source_files, split_into_blocks
from webui.stories import catalogue
from webui.stories.boards import Board
from webui.stories.forms import parse_query_number
from webui.stories.payload import STEPS_PER_BATCH
from webui.stories.payload_steps import serialize_steps
from webui.stories.story_page import render_board

pages = Blueprint("pages", __name__)
pages.app_context_processor(lambda: {"symbols": SYMBOLS})  # for `templates/partials/icons.html`
pages.app_context_processor(lambda: {"is_in_lab": SIGNED_IN_VARIABLE in os.environ})  # `jobkit lab` sets it


@pages.get("/stories", strict_slashes=False)
def gallery() -> str:
    """Show the catalogue of stories."""
    return render_template("gallery.html", catalogue=catalogue, watched=learner.load_progress().course.watched)


@pages.get("/time_axis.css")
def time_axis_style() -> Response:
    """Return the style sheet for the time-axis pictures on the stories' answer cards.

    It's defined in Python, because notebooks need it too.
    """
    return Response(STYLE, mimetype="text/css")


@pages.get("/scenarios/<name>")
def scenario(name: str) -> str | Response:
    """Show a story, or a variant of it with one setting changed.

    With the query parameter `bare`, the page has only Back and Next.
    """
    if name not in SCENARIOS and name not in VARIANTS:
        similar = get_close_matches(name[:60], SCENARIOS, n=3)
        links = {SCENARIOS[other].title: url_for("pages.scenario", name=other) for other in similar}
        return render_error_page(404, "There's nothing here", "There is no such story.", suggested=links)
    return render_board(Board.from_query((Recipe(name),), request.args))


@pages.get("/b/<code>")
def board(code: str) -> str:
    """Show the simulation that the URL encodes. Each visitor's changes affect only their own copy."""
    return render_board(Board.from_code(code, request.args))


@pages.get("/labs/<_lab_id>")
def first_link(_lab_id: str) -> BaseResponse:
    """Open a story that was saved as a link in the first format, which has the code in `s`."""
    return redirect(url_for("pages.board", code=request.args["s"]), 301)


@pages.get("/free")
def free_link() -> BaseResponse:
    """Open a link from release 0.12.0 or earlier, which has a simulation in `s` or a mission in `search`."""
    if name := request.args.get("search"):
        return redirect(url_for("missions.mission", name=name), 301)
    if not request.args.get("s"):
        return redirect(url_for("pages.gallery"), 303)
    return redirect(url_for("pages.board", code=request.args["s"]), 301)


@pages.get("/b/<code>/steps")
def steps(code: str) -> Response:
    """Return the next batch of an animation's steps as JSON, starting at the query parameter `from`."""
    story = Board.from_code(code, request.args).story
    first = parse_query_number(request.args.get("from", "")) or 0
    return jsonify(serialize_steps(story, first, STEPS_PER_BATCH))


@pages.get("/code/jobqueue/<path:name>")
def code(name: str) -> str:
    """Show one of the queue's source files, highlighted and with line numbers."""
    if name not in source_files():
        abort(404, "There is no such file.")
    return render_template("code.html", name=f"jobqueue/{name}", blocks=split_into_blocks(name))
