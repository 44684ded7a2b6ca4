"""The read-only pages: the catalogue, simulations, source code."""

from difflib import get_close_matches
from typing import Any
from urllib.parse import urlencode

from flask import Blueprint, Response, abort, jsonify, render_template, request, url_for

from jobqueue.simulation import SCENARIOS
from jobqueue.simulation.animation.animation import Animation
from jobqueue.simulation.animation.placed_captions import Moment, PlacedGuide, place_guide
from jobqueue.simulation.drawing.icons import SYMBOLS
from jobqueue.simulation.drawing.time_axis_style import STYLE
from jobqueue.simulation.saved_runs.recipe import Recipe
from jobqueue.simulation.scenarios import VARIANTS
from jobqueue.simulation.units import seconds
from webui.board import catalogue
from webui.board.boards import Board, number_of
from webui.board.cards import cards_of
from webui.board.drawers import TITLES, render_drawer
from webui.board.payload import MOST_STEPS, payload_of, steps_of
from webui.course import learner
from webui.failures import problem
from webui.reading.source import blocks_of, source_files

pages = Blueprint("pages", __name__)
pages.app_context_processor(lambda: {"symbols": SYMBOLS})


@pages.get("/stories", strict_slashes=False)
def gallery() -> str:
    """Show the catalogue of stories."""
    return render_template("gallery.html", catalogue=catalogue, watched=learner.progress().course.watched)


@pages.get("/time_axis.css")
def time_axis_style() -> Response:
    """Return the style sheet of the answers' pictures. Python holds it, because notebooks need it too."""
    return Response(STYLE, mimetype="text/css")


@pages.get("/scenarios/<name>")
def scenario(name: str) -> str | Response:
    """Show a story, or its variant for another knob value. With `bare` the page has only Back and Next."""
    if name not in SCENARIOS and name not in VARIANTS:
        similar = get_close_matches(name[:60], SCENARIOS, n=3)
        links = {SCENARIOS[other].title: url_for("pages.scenario", name=other) for other in similar}
        return problem(404, "There's nothing here", "There is no such story.", suggested=links)
    return render_board(Board.of((Recipe(name),), request.args))


@pages.get("/b/<code>")
def board(code: str) -> str:
    """Show the simulation that the URL encodes. Each visitor's changes affect only their own copy."""
    return render_board(Board.from_code(code, request.args))


@pages.get("/b/<code>/steps")
def steps(code: str) -> Response:
    """Return the next batch of an animation's steps as JSON, starting at the query parameter `from`."""
    return jsonify(
        steps_of(Board.from_code(code, request.args).story, number_of(request.args.get("from", "")), MOST_STEPS)
    )


def address_of(board: Board, *, query: bool = True, position: int | None = None) -> str:
    """Return a simulation's URL, at the displayed step or at `position`."""
    address = url_for("pages.board", code=board.code)
    shown = board.query | ({} if position is None else {"position": str(position)})
    return f"{address}?{urlencode(shown)}" if query else address


def render_board(board: Board, said: str = "") -> str:
    """Render the page of a simulation.

    Args:
        board: the simulation.
        said: the message that explains why an action was refused.
    """
    name = request.args.get("drawer", "")
    return render_story(
        "board.html",
        board.story,
        address_of(board, query=False),
        board.position,
        board.at,
        scene=board.scene,
        drawer=render_drawer(board, name) if name else "",
        query={"beside": board.beside} if board.beside else {},
        said=said,
        can_act=True,
    )


def render_story(
    template: str, story: Animation, base: str, position: int | None = None, at: int = 0, **more: Any
) -> str:
    """Render a page that plays an animation: drawn by JavaScript, or as plain lists without it.

    Args:
        template: the page.
        story: what is shown.
        base: the address of the story, to which a position is added.
        position: how many steps are shown; by default the address says it.
        at: the instant that is shown, where it is later than the last step.
        more: what else the template needs; `scene` if the caller has built it already, and
            `is_whole` if no server will send further steps.
    """
    if position is None:
        position = min(number_of(request.args.get("position", "")), len(story.steps))
    at = max(at, story.at(position))
    beats = [step[0] or step[-1] for step in story.steps]  # the own queue's beat, or else the other queue's
    guide = place_guide(story)

    # Without a script, the page moves by links: from moment to moment, or from step to step.
    # A moment is a pair (position, instant). The stops leave out unmarked steps with only empty polls.
    marks = _marks(story, guide)
    marked = {position for (position, _), _ in marks}
    stops = [number for number in range(1, len(beats)) if number in marked or not story.is_quiet(number - 1)]
    if guide:
        moments = [(0, 0), *(pin.moment for pin in guide.pins), guide.end]
    else:
        moments = [(0, 0), *((stop, story.at(stop)) for stop in stops), (len(beats), story.end)]

    cards = guide and cards_of(story.scenario, guide, number_of(request.args.get("guess", ""), -1))
    scene = more.pop("scene", None) or story.scene(position)
    payload = payload_of(story, len(story.steps) if guide or more.get("is_whole") else position)

    # What every link of the page passes on.
    query = more.pop("query", {})
    if cards and cards.guess is not None:
        query = query | {"guess": cards.guess}
    if is_bare := "bare" in request.args:
        query = query | {"bare": 1}

    def to(position: int, at: int = 0, **look: object) -> str:
        """Return this page's URL at another moment, with `look` as further query parameters."""
        later = {"at": at} if at > story.at(position) else {}
        return f"{base}?{urlencode({'position': position} | later | query | look)}"

    return render_template(
        template,
        story=story,
        payload=payload,
        base=base,
        position=position,
        at=at,
        seconds=seconds,
        beat=beats[position - 1] if position else None,
        scene=scene,
        marks=marks,
        cards=cards,
        is_bare=is_bare,
        is_answered=guide is not None and (position, at) >= guide.end,
        pin=guide and next((pin for pin in guide.pins if pin.moment == (position, at)), None),
        previous=max((moment for moment in moments if moment < (position, at)), default=None),
        following=min((moment for moment in moments if moment > (position, at)), default=None),
        before=max((stop for stop in stops if stop < position), default=0),
        after=min((stop for stop in stops if stop > position), default=len(beats)),
        to=to,
        **{"drawers": TITLES} | more,
    )


def _marks(story: Animation, guide: PlacedGuide | None) -> list[tuple[Moment, str]]:
    """Return the moments worth finding again, with their labels: a guide's captions, or the marked beats."""
    if guide:
        return [(pin.moment, pin.caption.claim.removesuffix(".")) for pin in guide.pins]
    beats = (step[0] or step[-1] for step in story.steps)
    return [((number, beat.at), beat.mark) for number, beat in enumerate(beats, 1) if beat and beat.mark]


@pages.get("/code/jobqueue/<path:name>")
def code(name: str) -> str:
    """Show one of the queue's source files, highlighted and with line numbers."""
    if name not in source_files():
        abort(404, "There is no such file.")
    return render_template("code.html", name=f"jobqueue/{name}", blocks=blocks_of(name))
