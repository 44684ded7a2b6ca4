"""The load lab's page. The URL holds a run's settings, and its `before` those of the run to compare with."""

from urllib.parse import parse_qsl, urlencode

from flask import Blueprint, Response, abort, current_app, make_response, render_template, request

from jobqueue.simulation.drawing import plot_style
from jobqueue.simulation.load import PRESETS, LoadRun, LoadSettings, settings, verdict_of
from webui.board.forms import query_number
from webui.load import drawing
from webui.load.controls import SLIDERS, SWITCHES, differing, query_of, settings_of

load = Blueprint("load", __name__)

_FIRST_SECOND = 40
"""Where the playhead starts: after the trouble has begun, and before it has cleared."""


@load.get("/load")
def lab() -> Response | str:
    """Show a run of the load lab, with the previous run drawn behind it for comparison."""
    preset = request.args.get("preset", "storm")
    before = request.args.get("before", "")
    if preset not in PRESETS:
        abort(404, f"There is no such preset. The load lab has {', '.join(PRESETS)}.")
    try:
        chosen = settings_of(preset, request.args)
        earlier = settings_of(preset, dict(parse_qsl(before))) if before else chosen
    except ValueError as error:
        abort(422, str(error))
    runs: list[LoadRun] | None = current_app.extensions["runs"].find(chosen, earlier)
    if runs is None:
        response = make_response(render_template("waiting.html", what="This run is being computed"), 202)
        response.headers["Refresh"] = "1"
        return response
    second = min(query_number(request.args.get("at", str(_FIRST_SECOND))) or 0, settings.SECONDS)
    run, earlier_run = runs
    return _page(preset, run, None if earlier == chosen else earlier_run, second)


@load.get("/plot.css")
def plot_sheet() -> Response:
    """Return the style sheet of the charts. Python holds it, because notebooks need it too."""
    return Response(plot_style.STYLE, mimetype="text/css")


def _page(preset: str, run: LoadRun, ghost: LoadRun | None, second: int) -> str:
    """Render a run, with the playhead at `second`. `ghost` is the earlier run that is drawn behind it."""

    def address(shown: LoadSettings, before: LoadSettings | None) -> str:
        query = query_of(preset, shown)
        if before:
            query += "&" + urlencode({"before": query_of(preset, before)})
        return f"?{query}"

    return render_template(
        "load.html",
        presets=PRESETS,
        preset=preset,
        run=run,
        ghost=ghost,
        changed=differing(run.settings, ghost.settings) if ghost else [],
        switches=[switch for switch in SWITCHES if switch.name != "turns" or run.settings.neighbour],
        sliders=SLIDERS,
        verdict=verdict_of(run),
        charts=drawing.charts_of(run, ghost, second),
        frames=drawing.frames_of(run),
        second=second,
        query=query_of(preset, run.settings),
        address=address(run.settings, ghost.settings if ghost else None),
        swapped=address(ghost.settings, run.settings) if ghost else "",
        drawing=drawing,
        fixed=settings,
    )
