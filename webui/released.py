"""Keeps URLs of earlier releases working. No page of the kit links to them.

Release 056418b kept a simulation in the server's memory under an id, and put its state into the URL as `s`.
Such a URL redirects to the same simulation. A URL with only an id gets a 410.
"""

from flask import Blueprint, Flask, Response, abort, redirect, request, url_for
from werkzeug.wrappers import Response as BaseResponse

from jobqueue.released import MOVED, MOVED_WHOLE
from jobqueue.simulation import SCENARIOS, World
from jobqueue.simulation.drawing.thumbnail import strip_of
from jobqueue.simulation.saved_runs.link import decode, encode
from jobqueue.simulation.saved_runs.recipe import VERBS, Recipe
from webui.failures import render_error_page
from webui.reading.source import source_files

_old = Blueprint("released", __name__)

_FILES = frozenset({"test.py", "story.json", "timeline.svg", "timeline.txt"})


def register(app: Flask) -> None:
    """Register the routes of earlier releases.

    Those of the live pages are added only if the app has a live queue.
    """
    app.register_blueprint(_old)
    if "service" in app.extensions:
        app.add_url_rule("/live/types/<name:type>/<any(pause, resume):verb>", None, _paused, methods=["POST"])


@_old.get("/labs/<lab_id>")
@_old.get("/labs/<lab_id>/<part>")
@_old.post("/labs/<lab_id>/<part>")
def _lab(lab_id: str, part: str = "") -> Response | BaseResponse:  # noqa: ARG001 - the state says it all
    """Redirect an old `/labs` URL to the simulation that is encoded in its query or form.

    A request for an action or a download goes to that action or download.
    """
    state = request.args.get("s") or request.form.get("state")
    if not state:
        words = (
            "This link points to a simulation that existed only in a server's memory. Open it again from the "
            "stories."
        )
        return render_error_page(410, "This simulation is no longer here", words)
    board = url_for("pages.board", code=encode(decode(state)))
    is_action = request.method == "POST" and part in VERBS
    is_download = request.method != "POST" and (part in _FILES or part.startswith("chart-"))
    if is_action or is_download:  # a 307 keeps the method and the form; a 303 makes the browser GET the page
        return redirect(f"{board}/{part}", 307)
    return redirect(board, 303)


@_old.post("/scenarios/<name>/labs")
def _open_lab(name: str) -> BaseResponse:
    if name not in SCENARIOS:
        abort(404, "There is no such story.")
    return redirect(url_for("pages.board", code=encode((Recipe(name),))), 303)


@_old.get("/scenarios/<name>/strip.svg")
def _strip(name: str) -> Response:
    """Return a story's thumbnail."""
    if name not in SCENARIOS:
        abort(404, "There is no such story.")
    world = World(SCENARIOS[name])
    world.advance_to(SCENARIOS[name].teaser_at)
    return Response(strip_of(world.timeline()), mimetype="image/svg+xml")


@_old.get("/lessons/05_dead_letters_and_redrive")
def _lesson() -> BaseResponse:
    return redirect(url_for("texts.lesson", name="05_dead_letters"), 303)


@_old.before_app_request
def _moved_code() -> BaseResponse | None:
    """Redirect the old URL of a source file that has moved to the file's current page."""
    name = (request.view_args or {}).get("name", "")
    if request.endpoint != "pages.code" or name in source_files():
        return None
    old_module = "jobqueue." + name.removesuffix(".py").replace("/", ".")
    as_package = f"{old_module}.__init__"
    for new_module in (as_package, MOVED_WHOLE.get(old_module, ""), MOVED.get(old_module, "")):
        new_name = new_module.removeprefix("jobqueue.").replace(".", "/") + ".py"
        if new_name in source_files():
            return redirect(url_for("pages.code", name=new_name), 301)
    return None


def _paused(type: str, verb: str) -> BaseResponse:
    """Redirect an old URL that pauses or resumes a job type.

    The old URL has the type in its path, and the current route takes it in the query.
    """
    return redirect(url_for("live.set_paused", verb=verb, type=type), 307)
