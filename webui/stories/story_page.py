"""Renders the page that plays an animation: `templates/board.html`, or a template that extends it.

The page works in two ways. With JavaScript, it plays the JSON from `payload.py`. Without, it shows one *moment*
as plain lists, with links to other moments. A moment has a position, which is how many steps are shown, and
an instant.

A *guide* is a story's question, captions and answer. Only an unchanged story from the catalogue has one.

    story   the animation of one queue, or of two side by side
    step    one frame of it: a `Beat` for each queue, or None where a queue does nothing
    pin     one of the guide's captions, with its moment
    cards   the guide's question and answer; `guess` in the query is the option that the reader has picked
    drawer  a side panel, such as the log
    bare    a flag in the query for a page that a lesson shows in a frame
"""

from dataclasses import dataclass
from functools import partial
from typing import NamedTuple
from urllib.parse import urlencode

from flask import render_template, request, url_for

from exercises.stories.story import get_guide
from jobqueue.display.units import seconds
from webui.stories.animation.animation import Animation
from webui.stories.animation.beats import Beat
from webui.stories.animation.placed_captions import Moment, PlacedGuide, place_guide
from webui.stories.animation.stage_state import StageState
from webui.stories.boards import Board
from webui.stories.cards import build_cards
from webui.stories.drawers import TITLES, render_drawer
from webui.stories.forms import parse_query_number
from webui.stories.payload import build_player_payload


@dataclass(frozen=True, slots=True)
class StoryView:
    """The moment of an animation that a page shows. `base` is the page's URL without a query."""

    story: Animation
    base: str
    position: int
    at: int
    stage_state: StageState
    beside: int = 0  # the index of the recipe that is shown beside the played one; 0 for none


class Bookmark(NamedTuple):
    """A labeled moment of an animation that the page links to, such as a lease's expiry."""

    moment: Moment
    label: str


@dataclass(frozen=True, slots=True)
class Navigation:
    """The targets of a story page's navigation links, which work without JavaScript.

    Attributes:
        marks: the bookmarks in the page's list "Moments".
        previous: the moment that "Back" leads to; None at the start.
        following: the moment that "Next" leads to; None at the end.
        step_back: the position that "Step back" leads to.
        step_forward: the position that "Step" leads to.
    """

    marks: list[Bookmark]
    previous: Moment | None
    following: Moment | None
    step_back: int
    step_forward: int


def build_board_base_url(board: Board) -> str:
    """Return a simulation's URL without a query."""
    return url_for("pages.board", code=board.code)


def build_board_url(board: Board, *, position: int | None = None) -> str:
    """Return a simulation's URL, at the displayed step or at `position`."""
    query = board.query if position is None else board.query | {"position": str(position)}
    return f"{build_board_base_url(board)}?{urlencode(query)}"


def render_board(board: Board, said: str = "") -> str:
    """Render the page of a simulation that the user can change.

    `said` is the message to show about a rejected action.
    """
    drawer_name = request.args.get("drawer", "")
    # A saved link can name a panel that no longer exists, and must still play.
    is_known = drawer_name in TITLES or drawer_name.startswith("job-")
    drawer = render_drawer(board, drawer_name) if is_known else ""
    view = StoryView(
        board.story, build_board_base_url(board), board.position, board.at, board.stage_state, board.beside
    )
    stage = _build_stage_context(view, is_whole=False)
    return render_template("board.html", **stage, drawers=TITLES, drawer=drawer, said=said, can_act=True)


def render_story(
    template: str, story: Animation, base: str, *, is_whole: bool = False, **variables: object
) -> str:
    """Render an animation that the user can only watch, at the position that the request names.

    Args:
        template: a template that extends `board.html`.
        story: the animation.
        base: the page's URL without a query.
        is_whole: put all steps into the page, because no server will send further ones.
        variables: for the template. It needs `drawers`: the titles of the side panels to offer, by name.
    """
    position = min(parse_query_number(request.args.get("position", "")) or 0, len(story.steps))
    view = StoryView(story, base, position, story.at(position), story.stage_state(position))
    return render_template(template, **_build_stage_context(view, is_whole=is_whole), **variables)


def _build_stage_context(view: StoryView, *, is_whole: bool) -> dict[str, object]:
    """Return the variables that `templates/partials/stage.html` needs."""
    story = view.story
    at = max(view.at, story.at(view.position))
    moment = Moment(view.position, at)
    guide = place_guide(story)
    cards = guide and build_cards(
        story.scenario.name, guide, guess=parse_query_number(request.args.get("guess", ""))
    )
    pins = guide.pins if guide else ()
    sent_up_to = len(story.steps) if guide or is_whole else view.position
    return {
        "story": story,
        "payload": build_player_payload(story, sent_up_to),
        "base": view.base,
        "position": view.position,
        "at": at,
        "stage_state": view.stage_state,
        "beat": _pick_one_beat_per_step(story)[view.position - 1] if view.position else None,
        "pin": next((pin for pin in pins if pin.moment == moment), None),  # the caption at this moment
        "cards": cards,
        "scenario_guide": get_guide(story.scenario),
        "is_answered": guide is not None and moment >= guide.end,
        "is_bare": "bare" in request.args,
        "navigation": _build_navigation(story, guide, moment),
        "to": partial(_build_moment_url, view, cards.guess if cards else None),
        "seconds": seconds,
    }


def _build_moment_url(
    view: StoryView, kept_guess: int | None, position: int, at: int = 0, **parameters: object
) -> str:
    """Return the page's URL at another position and time of the animation.

    A template calls this as `to(position, at, drawer="log")`. It can pass a `guess`, which replaces
    `kept_guess`.
    """
    query: dict[str, object] = {"position": position}
    if at > view.story.at(position):
        query["at"] = at
    if view.beside:
        query["beside"] = view.beside
    if kept_guess is not None:
        query["guess"] = kept_guess
    if "bare" in request.args:
        query["bare"] = 1
    return f"{view.base}?{urlencode(query | parameters)}"


def _build_navigation(story: Animation, guide: PlacedGuide | None, current: Moment) -> Navigation:
    """Return the targets of the page's navigation links, such as Back and Next.

    Back and Next go from caption to caption, or step by step if the story has no guide.
    """
    step_count = len(story.steps)
    marks = _list_bookmarks(story, guide)
    marked_positions = {mark.moment.position for mark in marks}
    # Stepping passes over the steps that have only empty polls, unless they're marked.
    stops = [
        stop
        for stop in range(1, step_count)
        if stop in marked_positions or not story.is_quiet(step_index=stop - 1)
    ]
    if guide:
        moments = [Moment(0, 0), *(pin.moment for pin in guide.pins), guide.end]
    else:
        moments = [Moment(0, 0), *(Moment(stop, story.at(stop)) for stop in [*stops, step_count])]

    return Navigation(
        marks,
        previous=max((moment for moment in moments if moment < current), default=None),
        following=min((moment for moment in moments if moment > current), default=None),
        step_back=max((stop for stop in stops if stop < current.position), default=0),
        step_forward=min((stop for stop in stops if stop > current.position), default=step_count),
    )


def _list_bookmarks(story: Animation, guide: PlacedGuide | None) -> list[Bookmark]:
    """Return a bookmark for each of a story's captions.

    If the story has no guide, return one for each step that has a label.
    """
    if guide:
        return [Bookmark(pin.moment, pin.caption.claim.removesuffix(".")) for pin in guide.pins]
    beats = enumerate(_pick_one_beat_per_step(story), 1)
    return [Bookmark(Moment(position, beat.at), beat.mark) for position, beat in beats if beat and beat.mark]


def _pick_one_beat_per_step(story: Animation) -> list[Beat | None]:
    """Return one `Beat` for each animation step, even if two queues are shown.

    A beat is what one queue does in a step. The first queue's beat is preferred, if it has one.
    """
    return [step[0] or step[-1] for step in story.steps]
