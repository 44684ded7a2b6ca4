"""The load lab's routes. The URL holds a run's settings: a preset, and what differs from it.

`/load?preset=storm&jitter=1&before=preset%3Dstorm` shows the storm with jitter. `before` is a query of the same
form, for the earlier run (the *ghost*) that is drawn behind it.
"""

from urllib.parse import parse_qsl, urlencode

from flask import Blueprint, Response, abort, current_app, make_response, render_template, request

from jobqueue.display.charts import plot_style
from jobqueue.simulation.load import PRESETS, LoadRun, LoadSettings, settings, verdict_of
from webui.load import drawing
from webui.load.controls import SLIDERS, SWITCHES, build_run_query, list_differing_controls, parse_load_settings
from webui.stories.forms import parse_query_number

load = Blueprint("load", __name__)

_FIRST_SECOND = 40
"""Where the playhead starts: after the overload has begun, and before it has cleared."""


@load.get("/load")
def lab() -> Response | str:
    """Show a run of the load lab, with the previous run drawn behind it for comparison."""
    preset = request.args.get("preset", "storm")
    before = request.args.get("before", "")
    if preset not in PRESETS:
        abort(404, f"There's no such preset. The load lab's presets are {', '.join(PRESETS)}.")
    try:
        chosen = parse_load_settings(preset, request.args)
        earlier = parse_load_settings(preset, dict(parse_qsl(before))) if before else chosen
    except ValueError as error:
        abort(422, str(error))

    # `create_app` sets up this `BackgroundCache`, with the functions of `runs.py`.
    runs: list[LoadRun] | None = current_app.extensions["runs"].find_or_compute(chosen, earlier)
    if runs is None:
        response = make_response(render_template("waiting.html", what="This run is being computed"), 202)
        response.headers["Refresh"] = "1"
        return response
    second = min(parse_query_number(request.args.get("at", str(_FIRST_SECOND))) or 0, settings.SECONDS)
    run, earlier_run = runs
    return _render_run_page(preset, run, None if earlier == chosen else earlier_run, second)


@load.get("/plot.css")
def plot_sheet() -> Response:
    """Return the style sheet of the charts.

    It's defined in Python, because notebooks need it too.
    """
    return Response(plot_style.STYLE, mimetype="text/css")


def _render_run_page(preset: str, run: LoadRun, earlier_run: LoadRun | None, second: int) -> str:
    """Render the page of a load run, with the charts' cursor at `second`.

    `earlier_run` is drawn behind the run, for comparison.
    """
    has_two_tenants = run.settings.neighbour
    return render_template(
        "load.html",
        presets=PRESETS,
        preset=preset,
        run=run,
        ghost=earlier_run,
        changed=list_differing_controls(run.settings, earlier_run.settings) if earlier_run else [],
        switches=[switch for switch in SWITCHES if switch.name != "turns" or has_two_tenants],
        sliders=SLIDERS,
        verdict=verdict_of(run),
        charts=drawing.render_charts(run, earlier_run, second),
        frames=drawing.build_frames(run),
        second=second,
        query=build_run_query(preset, run.settings),
        address=_build_comparison_url(preset, run.settings, earlier_run.settings if earlier_run else None),
        swapped=_build_comparison_url(preset, earlier_run.settings, run.settings) if earlier_run else "",
        drawing=drawing,  # the template reads the grids' sizes from this module,
        fixed=settings,  # and from this one the constants that no control changes
    )


def _build_comparison_url(preset: str, shown: LoadSettings, before: LoadSettings | None) -> str:
    query = build_run_query(preset, shown)
    if before:
        query += "&" + urlencode({"before": build_run_query(preset, before)})
    return f"?{query}"
