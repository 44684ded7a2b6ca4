"""The side panels (drawers) of a simulation's page, and the pop-up cards of its jobs and workers.

Each is a section of `templates/drawers.html`, chosen by the variable `drawer`. To add a panel, add its title to
`TITLES`, a section to that template, and its variables to `_build_drawer_context`. `drawer_rows.py` computes
the longer lists.
"""

from collections.abc import Mapping
from typing import Any

from flask import Blueprint, abort, render_template, request, url_for

from exercises.stories.saved_runs.link import MAX_SHARED_CODE_CHARS, encode
from exercises.stories.saved_runs.rule_settings import OPTION_FIELDS, RuleSettings
from jobqueue import JobStatus, UnknownJobError
from jobqueue.calls.operators import explain_state
from jobqueue.display.state_diagram import LifeDiagram, path_of
from jobqueue.display.units import in_seconds, seconds
from jobqueue.simulation.guarantees.invariants import INVARIANTS
from jobqueue.wording import message
from webui.middleware.security import is_local_host
from webui.reading.pages import find_further_reading
from webui.stories import drawer_rows
from webui.stories.animation.beat_texts import in_stage_words
from webui.stories.animation.stage_state import CRASHED, DEAD, FROZEN, READY, RUNNING, WAITING, WORKING, where
from webui.stories.boards import Board
from webui.stories.charts import build_charts
from webui.stories.forms import build_fields, format_as_form
from webui.stories.payload import build_rule_source_url
from webui.stories.settings import list_setting_rows

drawers = Blueprint("drawers", __name__)

TITLES = {
    "log": "What happened",
    "submit": "Submit a job",
    "outages": "Outages",
    "rules": "Rules of this queue",
    "settings": "Settings",
    "charts": "Shares and ages",
    "lamps": "Promises",
    "share": "Share",
    "about": "About this story",
    "legend": "Legend",
    "keys": "Keys",
}
"""The title of each side panel, by its name in URLs; each is a section of drawers.html."""


MAX_SHOWN_ATTEMPTS = 20
"""How many of a job's latest attempts its history shows."""

# The actions that a card offers, by the state of its job or its worker.
_JOB_VERBS = {WAITING: ["cancel"], READY: ["cancel"], RUNNING: ["fail"], DEAD: ["redrive"]}
_STOPPED_WORKER_VERBS = {CRASHED: ["restart"], FROZEN: ["thaw", "crash"]}
_AWAKE_WORKER_VERBS = ["freeze", "crash"]


@drawers.get("/b/<code>/drawers/<name>")
def drawer(code: str, name: str) -> str:
    """Return a side panel of a simulation as an HTML fragment."""
    return render_drawer(Board.from_code(code, request.args), name)


@drawers.get("/b/<code>/jobs/<job_id>")
def job_card(code: str, job_id: str) -> str:
    """Return a job's pop-up card, with its state and its possible actions, as an HTML fragment."""
    board = Board.from_code(code, request.args)
    return render_template("drawers.html", drawer="job_card", board=board, **build_job_context(board, job_id))


@drawers.get("/b/<code>/workers/<path:name>")
def worker_card(code: str, name: str) -> str:
    """Return a worker's pop-up card, with its state and its possible actions, as an HTML fragment."""
    board = Board.from_code(code, request.args)
    worker = board.stage_state.workers.get(name)
    if worker is None:
        abort(404, "There is no such worker.")
    verbs = _STOPPED_WORKER_VERBS.get(worker.state, _AWAKE_WORKER_VERBS)
    return render_template("drawers.html", drawer="worker_card", board=board, worker=worker, verbs=verbs)


def render_drawer(board: Board, name: str, base: str | None = None) -> str:
    """Render a side panel of a simulation.

    Args:
        board: the simulation.
        name: one of `TITLES`, or a name like "job-J1" for a job's history.
        base: the URL that the panel's links to other steps start with; by default the simulation's own.
    """
    kind, _, job_id = name.partition("-")
    if kind == "job":
        variables = build_job_context(board, job_id)
        return render_template("drawers.html", drawer="job", board=board, title=job_id, **variables)
    if name not in TITLES:
        abort(404, "There is no such drawer.")
    base = base or url_for("pages.board", code=board.code)
    return _render_drawer_template(
        name, board=board, base=base, position=board.position, **_build_drawer_context(board, name)
    )


def render_invalid_settings(board: Board, form: Mapping[str, str], errors: Mapping[str, str]) -> str:
    """Render the Settings panel with the values that were submitted, and the error of each invalid field."""
    return _render_drawer_template("settings", board=board, **_build_settings_context(board, form, errors))


def _render_drawer_template(name: str, **variables: object) -> str:
    return render_template("drawers.html", drawer=name, title=TITLES[name], **variables)


def _build_drawer_context(board: Board, name: str) -> Mapping[str, object]:
    """Return the template variables of the panel `name`."""
    story = board.story
    variables: Mapping[str, object]
    match name:
        case "outages":
            variables = {"types": drawer_rows.build_job_type_rows(board)}
        case "rules":
            urls = {beat.rule: build_rule_source_url(beat.rule) for beat in story.beats() if beat.rule}
            variables = {
                "flaw": story.scenario.flaw,
                "listings": drawer_rows.build_flaw_listings(story),
                "rules": urls,
            }
        case "settings":
            rules = RuleSettings.of(board.recipes[0].scenario())
            variables = _build_settings_context(board, format_as_form(rules, OPTION_FIELDS), errors={})
        case "share":
            variables = {"is_long": len(board.code) > MAX_SHARED_CODE_CHARS, "is_local": is_local_host()}
        case "charts":
            variables = {"charts": build_charts(board)}
        case "about":
            variables = {
                "scenario": story.scenario,
                "further": find_further_reading(story.scenario),
                "other_runs": [encode([recipe]) for recipe in board.recipes[1:]],
            }
        case "log":
            variables = {"rows": drawer_rows.build_log_rows(story)}
        case "lamps":
            guarantees = drawer_rows.build_guarantee_rows(story)
            variables = {"guarantees": guarantees, "others": len(INVARIANTS) - len(guarantees)}
        case _:
            variables = {}  # the panel is all in the template
    return variables


def _build_settings_context(
    board: Board, form: Mapping[str, str], errors: Mapping[str, str]
) -> dict[str, object]:
    return {
        "settings": list_setting_rows(board.recipes[0]),
        "fields": build_fields(OPTION_FIELDS, form, errors),
        "errors": errors,
    }


def build_job_context(board: Board, job_id: str) -> dict[str, Any]:
    """Return the template variables for a job's state, history and actions at the displayed step."""
    job = board.stage_state.jobs.get(job_id)
    try:
        view = board.queue.view(job_id)
        history = board.queue.history(job_id)
    except UnknownJobError:
        job = None
    if job is None:
        abort(404, "There is no such job at this point of the story.")

    why_not = explain_state(view, view.next_run_at - board.at) or board.queue.why_not(job_id)
    if view.status is JobStatus.SUCCEEDED:  # "it is done: done at" would say it twice
        why_not = message(
            "it is {status}, since {finished_at}", status=view.status, finished_at=view.finished_at
        )

    verbs = _JOB_VERBS.get(job.state, [])
    if job.state == RUNNING and board.stage_state.workers[job.worker].state != WORKING:
        verbs = []  # only a worker that is working can report a failure
    return {
        "job": job,
        "place": where(job, board.at),
        "why": in_stage_words(in_seconds(why_not)),
        "verbs": verbs,
        "attempts": history[-MAX_SHOWN_ATTEMPTS:],
        "older": max(0, len(history) - MAX_SHOWN_ATTEMPTS),
        "diagram": LifeDiagram(path_of(board.story.events(board.position), job_id), job_id).svg(),
        "max_attempts": board.story.scenario.policy.max_attempts,
        "seconds": seconds,
    }
