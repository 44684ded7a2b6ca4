"""The side panels (drawers), pop-up cards and charts of a simulation's page. No rule of the queue is here.

`drawers.html` has a section for each panel, and a function in the second half of this file returns its
variables. The tables at the end list those functions: `_OF_STORY` needs only the animation, `_OF_BOARD` a whole
`Board`.
"""

import inspect
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from textwrap import dedent
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from flask import Blueprint, abort, render_template, request, url_for

from jobqueue import EventKind, Stats, UnknownJobError
from jobqueue.model import BANDS
from jobqueue.simulation.animation.animation import Animation, animation_of
from jobqueue.simulation.animation.beats import in_stage_words
from jobqueue.simulation.animation.scene import CRASHED, DEAD, FROZEN, READY, RUNNING, WAITING, WORKING, where
from jobqueue.simulation.drawing.bar_chart import BarChart, Row
from jobqueue.simulation.drawing.state_diagram import LifeDiagram, path_of
from jobqueue.simulation.guarantees.invariants import INVARIANTS
from jobqueue.simulation.saved_runs.free_lab import FREE
from jobqueue.simulation.saved_runs.link import LONGEST_SHARED
from jobqueue.simulation.saved_runs.rule_settings import OPTION_FIELDS, RuleSettings
from jobqueue.simulation.units import in_seconds, seconds
from webui.board.boards import Board
from webui.board.forms import fields, typed_of
from webui.board.payload import place_of, promised
from webui.board.settings import settings_of
from webui.reading.pages import further_of

if TYPE_CHECKING:
    from collections.abc import Iterable


def charts_of(board: Board, *, standalone: bool = False) -> list[tuple[str, str]]:
    """Return (title, SVG) for the charts of shares and waiting ages that apply to this story.

    Args:
        board: the simulation, at its displayed step.
        standalone: each brings its own style sheet, for a file.
    """
    stats = board.queue.stats()
    events = board.story.events(board.position)
    jobs = [event.detail for event in events if event.kind is EventKind.SUBMITTED]
    charts: list[tuple[str, str]] = []
    if stats.promised_share:
        rows = [
            Row(band, stats.actual_share.get(band, 0), _share_words(stats, band), promised)
            for band, promised in stats.promised_share.items()
        ]
        chart = BarChart("Share of hand-outs", rows, 1, standalone=standalone)
        charts.append(("Share of hand-outs vs. target", chart.svg()))

    ages: list[tuple[str, Mapping[str, int], Iterable[str]]] = []  # the grouping, the ages, and the rows
    if stats.promised_share or len({job["priority"] for job in jobs}) > 1:
        ages.append(("band", stats.oldest_ready_millis_by_band, BANDS))
    tenants = sorted({job["tenant"] for job in jobs})
    if len(tenants) > 1:
        ages.append(("tenant", stats.oldest_ready_millis_by_tenant, tenants))
    for what, by_name, names in ages:
        rows = [Row(name, by_name.get(name, 0), seconds(by_name.get(name, 0))) for name in names]
        title = f"Oldest ready job, by {what}"
        charts.append((title, BarChart(title, rows, standalone=standalone).svg()))
    return charts


def _share_words(stats: Stats, band: str) -> str:
    return f"{stats.actual_share.get(band, 0):.0%}, target {stats.promised_share[band]:.0%}"


drawers = Blueprint("drawers", __name__)

TITLES = {
    "log": "What happened",
    "submit": "Submit a job",
    "outages": "Outages",
    "rules": "Rules of this queue",
    "branches": "Forks",
    "settings": "Settings",
    "charts": "Shares and ages",
    "lamps": "Promises",
    "share": "Share",
    "about": "About this story",
    "legend": "Legend",
    "keys": "Keys",
}
"""The title of each side panel, by its name in URLs; each is a section of drawers.html."""

MOST_ATTEMPTS = 20
"""How many of a job's latest attempts its history shows."""


@drawers.get("/b/<code>/drawers/<name>")
def drawer(code: str, name: str) -> str:
    """Return a side panel of a simulation as an HTML fragment."""
    return render_drawer(Board.from_code(code, request.args), name)


def render_story_drawer(story: Animation, base: str, name: str) -> str:
    """Render a read-only side panel, such as the log, for an animation that the reader can't change."""
    if name not in _OF_STORY:
        abort(404, "There is no such drawer.")
    return render_template(
        "drawers.html", drawer=name, title=TITLES[name], base=base, position=0, **_OF_STORY[name](story)
    )


def render_drawer(board: Board, name: str, **more: Any) -> str:
    """Render a side panel of a simulation as HTML.

    Args:
        board: the simulation.
        name: one of `TITLES`, or job-J1 for a job's history.
        more: further template variables, such as a form's errors.
    """
    kind, _, target = name.partition("-")
    if kind == "job":
        return render_template("drawers.html", drawer="job", board=board, title=target, **job_of(board, target))
    if name not in TITLES:
        abort(404, "There is no such drawer.")
    shown: dict[str, Any] = {}
    if name in _OF_STORY:
        shown = _OF_STORY[name](board.story)
    elif name in _OF_BOARD:
        shown = _OF_BOARD[name](board)
    place = {"base": url_for("pages.board", code=board.code), "position": board.position}
    return render_template("drawers.html", drawer=name, board=board, title=TITLES[name], **place | shown | more)


@drawers.get("/b/<code>/jobs/<job_id>")
def job_card(code: str, job_id: str) -> str:
    """Return a job's pop-up card, with its state and its possible actions, as an HTML fragment."""
    board = Board.from_code(code, request.args)
    return render_template("drawers.html", drawer="job_card", board=board, **job_of(board, job_id))


@drawers.get("/b/<code>/workers/<path:name>")
def worker_card(code: str, name: str) -> str:
    """Return a worker's pop-up card, with its state and its possible actions, as an HTML fragment."""
    board = Board.from_code(code, request.args)
    worker = board.scene.workers.get(name)
    if worker is None:
        abort(404, "There is no such worker.")
    verbs = {CRASHED: ["restart"], FROZEN: ["thaw", "crash"]}.get(worker.state, ["freeze", "crash"])
    return render_template("drawers.html", drawer="worker_card", board=board, worker=worker, verbs=verbs)


def job_of(board: Board, job_id: str) -> dict[str, Any]:
    """Return the template variables for one job at the displayed step: state, history and actions."""
    story = board.story
    job = board.scene.jobs.get(job_id)
    try:
        why = in_seconds(board.queue.why_not(job_id))
        history = board.queue.history(job_id)
    except UnknownJobError:
        abort(404, "There is no such job at this point of the story.")
    if job is None:
        abort(404, "There is no such job at this point of the story.")
    events = story.events(board.position)
    verbs = {WAITING: ["cancel"], READY: ["cancel"], RUNNING: ["fail"], DEAD: ["redrive"]}.get(job.state, [])
    if job.state == RUNNING and board.scene.workers[job.worker].state != WORKING:
        verbs = []  # nobody is awake who could report a failure
    return {
        "job": job,
        "place": where(job, board.at),
        "why": in_stage_words(why),
        "verbs": verbs,
        "attempts": history[-MOST_ATTEMPTS:],
        "older": max(0, len(history) - MOST_ATTEMPTS),
        "diagram": LifeDiagram(path_of(events, job_id), job_id).svg(),
        "most": story.scenario.policy.max_attempts,
        "seconds": seconds,
    }


# -- one function for each drawer that shows something of the story ---------------------------------------


@dataclass(frozen=True, slots=True)
class LogRow:
    """One row of the event log panel. `group` is a heading, set on the first row of each attempt."""

    number: int
    at: str
    text: str
    group: str
    look: str
    broken: str


_LOOKS = {
    "submit": "ready",
    "due": "ready",
    "lease": "run",
    "renew": "run",
    "done": "ok",
    "dead": "dead",
    "refuse": "ghost",
    "wake": "ghost",
}


def _log(story: Animation) -> dict[str, Any]:
    """Return the whole log, grouped by job and attempt."""
    rows = []
    attempts: dict[str, int] = {}  # the latest of each job
    last_group = ""
    titles = {invariant.name: invariant.title for invariant in INVARIANTS}
    for number, step in enumerate(story.steps):
        beat = next(beat for beat in step if beat is not None)
        move: dict[str, Any] = beat.moves[0] if beat.moves else {"kind": ""}
        if move["kind"] == "lease":
            attempts[move["job"]] = move["attempt"]

        job = move.get("job", "")
        group = last_group  # a step without a job stays under the heading above
        if job in attempts:
            group = f"{job}, attempt {attempts[job]}"
        elif job:
            group = f"{job}, new"
        heading = group if group != last_group else ""
        last_group = group

        broken = ""
        if beat.broken:
            name, _ = beat.broken[0]
            broken = titles.get(name, "")
        look = _LOOKS.get(move["kind"], "wait")
        rows.append(LogRow(number, seconds(beat.at), beat.text, heading, look, broken))
    return {"rows": rows}


def _lamps(story: Animation) -> dict[str, Any]:
    """Return each guarantee with the first step that breaks it."""
    first: dict[str, tuple[int, str]] = {}
    for number, (own_beat, *_) in enumerate(story.steps):
        for name, sentence in own_beat.broken if own_beat else ():
            first.setdefault(name, (number, sentence))
    lamps = [lamp.invariant for lamp in promised(story)]
    return {
        "lamps": [(lamp, *first.get(lamp.name, (None, ""))) for lamp in lamps],
        "others": len(INVARIANTS) - len(lamps),
    }


def _outages(board: Board) -> dict[str, Any]:
    """Return each job type with whether it's paused and whether it's down, as the next action finds it."""
    paused = board.queue.paused()
    down = board.story.outages(board.after_instant.position, board.at)
    types = sorted({*paused, *(job.type for job in board.scene.jobs.values())})
    return {"types": [(name, name in paused, name in down) for name in types]}


def _rules(board: Board) -> dict[str, Any]:
    """Return the rules that the story uses, and for a flawed queue the wrong code beside the right code."""
    flaw = board.story.scenario.flaw
    rules = dict.fromkeys(beat.rule for beat in board.story.beats() if beat.rule)
    lines = [] if flaw is None else [("Wrong", *_source(flaw.wrong)), ("Right", *_source(flaw.right))]
    return {"flaw": flaw, "lines": lines, "rules": [(rule, place_of(rule)) for rule in rules]}


def _source(method: Callable[..., Any]) -> tuple[str, str, str]:
    """Return a method's source code, its file's path, and its first line number."""
    lines, first = inspect.getsourcelines(method)
    return dedent("".join(lines)), f"{method.__module__.replace('.', '/')}.py", str(first)


def _branches(board: Board) -> dict[str, Any]:
    return {
        "branches": [
            (number, _name_of(board, number), _divergence(board, number))
            for number in range(len(board.recipes))
        ]
    }


def _name_of(board: Board, number: int) -> str:
    """Return a branch's label, which describes its last intervention."""
    recipe = board.recipes[number]
    if not recipe.interventions:
        return "The story as it was" if recipe.rules == board.recipes[-1].rules else "With other rules"
    last = recipe.interventions[-1]
    arguments = dict(last.arguments)
    target = arguments.get("worker") or arguments.get("job_id") or arguments.get("type", "")
    return f"{last.verb.replace('_', ' ').replace('thaw', 'wake')} {target} at {seconds(last.at)}"


def _divergence(board: Board, number: int) -> str:
    """Return a phrase that says when a branch diverges from the played one; empty for the played branch."""
    if number == 0:
        return ""
    story = board.story if number == board.beside else animation_of(board.recipes[0], board.recipes[number])
    if story.parts is None:
        return "the same so far"
    # `parts` is the index of the first step that differs, so that step is shown at position `parts + 1`.
    return f"differs from {seconds(story.at(story.parts + 1))} on"


def _settings(board: Board) -> dict[str, Any]:
    rules = typed_of(RuleSettings.of(board.recipes[0].scenario()), OPTION_FIELDS)
    return {
        "settings": settings_of(board.recipes[0]),
        "fields": fields(OPTION_FIELDS, rules, {}),
        "is_free": board.recipes[0].name == FREE,
        "errors": 0,
    }


def render_invalid_settings(board: Board, form: Mapping[str, str], errors: Mapping[str, str]) -> str:
    """Render the Settings panel with the values that were submitted, and the error of each invalid field."""
    return render_drawer(board, "settings", fields=fields(OPTION_FIELDS, form, errors), errors=errors)


def _share(board: Board) -> dict[str, Any]:
    host = urlsplit(request.host_url).hostname or ""
    return {
        "is_long": len(board.code) > LONGEST_SHARED,
        "is_local": host in {"localhost", "::1"} or host.startswith("127.") or host.endswith(".localhost"),
    }


def _charts(board: Board) -> dict[str, Any]:
    return {"charts": charts_of(board)}


def _about(board: Board) -> dict[str, Any]:
    return {"scenario": board.story.scenario, "further": further_of(board.story.scenario)}


_OF_STORY: Mapping[str, Callable[[Animation], dict[str, Any]]] = {
    "log": _log,
    "lamps": _lamps,
    "legend": lambda _: {},
    "keys": lambda _: {},
}
_OF_BOARD: Mapping[str, Callable[[Board], dict[str, Any]]] = {
    "outages": _outages,
    "rules": _rules,
    "branches": _branches,
    "settings": _settings,
    "share": _share,
    "charts": _charts,
    "about": _about,
}
