"""A story's question card and answer card. The answer has a knob (a setting to vary) and links onward.

A story's `card` is the main story under which the catalogue lists it. A *stop* is one value of the knob, and
has a scenario of its own. `pages.py` passes the `Cards` to the template.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial

from flask import url_for

from jobqueue.simulation import SCENARIOS, Scenario
from jobqueue.simulation.animation.placed_captions import PlacedGuide, placed_guide_of
from jobqueue.simulation.captions.model import Knob, filled
from jobqueue.simulation.missions import MISSIONS, Mission
from jobqueue.simulation.scenarios import GUIDES
from webui.board.catalogue import FLAWED, TWIN, card_after, card_of, stories_under
from webui.board.knob import DrawnStop, drawn_alone, drawn_stops
from webui.course import learner
from webui.course.onward import next_story
from webui.reading.pages import further_of


@dataclass(frozen=True, slots=True)
class Way:
    """A link on the answer card: what the learner can do, and the name of what it leads to.

    `state` is "on" for the switch of the flawed queue that is shown.
    """

    verb: str
    title: str
    address: str
    state: str = ""


@dataclass(frozen=True, slots=True)
class Ending:
    """The outcome of a story, for its own settings or for another value (stop) of its knob.

    Args:
        name: its scenario.
        value: the knob's value, as people read it; empty without a knob.
        invitation: the words on the button that opens its row.
        state: "on" for the page's run, "own" for the story's own stop, and "suggested" for the stop to try.
        address: the URL of its answer.
        replay: the address that plays it from the start.
        lead: how the answer's sentence begins, which is shown large.
        headline: the rest of that sentence.
        reason: the explanation of the answer.
        drawn: its row in the picture that compares the stops.
    """

    name: str
    value: str
    invitation: str
    state: str
    address: str
    replay: str
    lead: str
    headline: str
    reason: str
    drawn: DrawnStop


@dataclass(frozen=True, slots=True)
class Cards:
    """The data for a story's question card and answer card.

    Args:
        placed: the question and the answer.
        guess: the option that the address names; a page without a script has no other memory.
        alone: the page's own run, drawn large.
        endings: one for each stop of the knob; only the story's own if it has no knob.
        switches: the flawed queues under the same card.
        ways: where the idea goes on: a twin, a lesson, a mission, an exercise.
        following: the next story, or the course's map after the last.
    """

    placed: PlacedGuide
    guess: int | None
    alone: DrawnStop
    endings: tuple[Ending, ...]
    switches: tuple[Way, ...]
    ways: tuple[Way, ...]
    following: Way


def cards_of(scenario: Scenario, placed: PlacedGuide, guess: int) -> Cards:
    """Return a story's question and answer cards. A guess that isn't an option's index is ignored."""
    guide, card = placed.guide, card_of(scenario)
    listed = SCENARIOS.get(scenario.name, card)  # a stop counts as its story
    return Cards(
        placed,
        guess if 0 <= guess < len(guide.options) else None,
        drawn_alone(scenario.name),
        tuple(_endings(scenario, listed, guide.knob)),
        _switches(scenario, card),
        _ways(listed, card),
        _following(listed, card),
    )


def _following(story: Scenario, card: Scenario) -> Way:
    """Return the link onward: along the learner's path if the story is on it, else through the catalogue."""
    path = learner.progress().course.chosen
    on_path = {name for idea in path.ideas for name in idea.stories}
    if story.name in on_path:
        name = next_story(story, path)
    elif card.name in on_path:
        name = next_story(card, path)
    else:
        name = card_after(card)

    if name is None:
        return Way("Next", "The course", url_for("course.home"))
    return Way("Next", SCENARIOS[name].title, _address(name))


def _address(name: str) -> str:
    return url_for("pages.scenario", name=name)


def _answer_of(name: str) -> str:
    """Return the URL that opens a story at its last picture, which answers the story's question."""
    position, at = placed_guide_of(name).end
    return f"{_address(name)}?position={position}&at={at}"


def _endings(scenario: Scenario, story: Scenario, knob: Knob | None) -> Iterator[Ending]:
    """Yield an `Ending` for each stop of the knob. `scenario` is the page's run, `story` the listed one."""
    values = {knob.name_at(story.name, stop): stop.value for stop in knob.stops} if knob else {story.name: ""}
    stops = drawn_stops(tuple(values), is_shared=knob is None or knob.shares_axis)
    for (name, value), drawn in zip(values.items(), stops, strict=True):
        placed = placed_guide_of(name)
        answer = placed.guide.answer
        label = knob.label(value) if knob else ""
        lead = answer.lead or placed.number
        # A comma or a colon right after the lead stays with it.
        punctuation, _, headline = answer.headline.removeprefix(lead).partition(" ")
        states = {
            "on": name == scenario.name,
            "own": name == story.name,
            "suggested": knob is not None and value == knob.suggested,
        }
        yield Ending(
            name,
            label,
            filled(knob.invitation, label) if knob else "",
            " ".join(state for state, holds in states.items() if holds),
            _answer_of(name),
            f"{_address(name)}?play=1",
            lead + punctuation,
            headline,
            answer.reason,
            drawn,
        )


def _switches(scenario: Scenario, card: Scenario) -> tuple[Way, ...]:
    """Return a link to each flawed variant of a story. The active variant's link leads back to the original."""
    switches = []
    for flawed in stories_under(card).get(FLAWED, ()):
        words = GUIDES[flawed.name].switch
        if flawed.name == scenario.name:
            switches.append(Way(words, flawed.title, _answer_of(card.name), "on"))
        else:
            switches.append(Way(words, flawed.title, _address(flawed.name)))
    return tuple(switches)


def _likeness(scenario: Scenario, mission: Mission) -> tuple[bool, ...]:
    """Return what a mission has in common with a story, most important first."""
    return (
        scenario.flaw is not None and mission.flaw.changed is scenario.flaw.changed,
        mission.name == scenario.name,
        mission.exercise == scenario.exercise,
        (mission.options.limits is None) == (scenario.options.limits is None),
    )


def _ways(scenario: Scenario, card: Scenario) -> tuple[Way, ...]:
    """Return the answer card's links: related stories, and the lesson, mission and exercise on this topic."""
    ways = []
    for kind, stories in stories_under(card).items():
        if kind != FLAWED and scenario in stories:
            ways.append(Way(TWIN if kind == TWIN else "Part one", card.title, _address(card.name)))
        elif kind != FLAWED:
            ways += [Way(kind, story.title, _address(story.name)) for story in stories]

    further = further_of(scenario)
    if further.lesson:
        number = further.lesson.partition("_")[0]
        ways.append(Way("Read why", f"Lesson {number}", url_for("texts.lesson", name=further.lesson)))
    if missions := [mission for mission in MISSIONS.values() if mission.lesson == scenario.lesson]:
        mission = max(missions, key=partial(_likeness, scenario))
        ways.append(
            Way("Break it", f"Mission “{mission.title}”", url_for("missions.mission", name=mission.name))
        )
    if further.exercise:
        address = url_for("texts.exercise", name=further.exercise)
        ways.append(Way("Build it", f"Exercise {further.exercise}", address))
    return tuple(ways)
