"""The links on a story's answer card: to its flawed variants, to related material, and to the next story.

`cards.py` calls these functions. `main` is always the story under which the catalogue lists a variant; see
`catalogue.py`.
"""

from dataclasses import dataclass
from itertools import chain

from flask import url_for

from jobqueue.simulation import SCENARIOS, Scenario
from jobqueue.simulation.animation.placed_captions import placed_guide_of
from jobqueue.simulation.missions import MISSIONS, Mission
from jobqueue.simulation.scenarios import GUIDES
from webui.board.catalogue import FLAWED, TWIN, card_after, stories_under
from webui.course import learner
from webui.course.map import where_to_build
from webui.course.onward import next_story
from webui.course.pages import lesson_title
from webui.reading.pages import further_of


@dataclass(frozen=True, slots=True)
class Link:
    """A link on a story's answer card, such as "Read why: Lesson 03".

    `is_on` is True for the link of the flawed variant that the page is showing.
    """

    verb: str
    title: str
    address: str
    is_on: bool = False


def story_address(name: str) -> str:
    """Return the URL that opens a story at its start."""
    return url_for("pages.scenario", name=name)


def answer_address(name: str) -> str:
    """Return the URL that opens a story at its end, where the answer to its question is shown."""
    position, at = placed_guide_of(name).end
    return f"{story_address(name)}?position={position}&at={at}"


def flaw_switches(shown: Scenario, main: Scenario) -> list[Link]:
    """Return a link to each variant of a story that runs on a flawed queue.

    The shown variant's link leads back to the original story.
    """
    switches = []
    for flawed in stories_under(main).get(FLAWED, ()):
        label = GUIDES[flawed.name].switch
        if flawed.name == shown.name:
            switches.append(Link(label, flawed.title, answer_address(main.name), is_on=True))
        else:
            switches.append(Link(label, flawed.title, story_address(flawed.name)))
    return switches


def related_links(story: Scenario, main: Scenario) -> list[Link]:
    """Return links to related stories, and to the lesson, mission and exercise on the story's topic.

    A related story is the story's twin (a contrasting story) or its other part.
    """
    links = []
    for kind, variants in stories_under(main).items():
        if kind == FLAWED:
            continue
        if story in variants:
            links.append(Link(TWIN if kind == TWIN else "Part one", main.title, story_address(main.name)))
        else:
            links += [Link(kind, variant.title, story_address(variant.name)) for variant in variants]

    further = further_of(story)
    if further.lesson:
        links.append(Link("Read why", lesson_title(further.lesson), learner.lesson_address(further.lesson)))
    if mission := _closest_mission(story):
        address = url_for("missions.mission", name=mission.name)
        links.append(Link("Break it", f"Mission “{mission.title}”", address))
    if further.exercise:
        links.append(Link("Build it", *where_to_build(further.lesson, further.exercise)))
    return links


def _closest_mission(story: Scenario) -> Mission | None:
    """Return the mission that is most similar to a story, among the missions of its lesson."""

    def likeness(mission: Mission) -> tuple[bool, ...]:  # most important criterion first
        return (
            story.flaw is not None and mission.flaw.changed is story.flaw.changed,
            mission.name == story.name,
            mission.exercise == story.exercise,
            (mission.options.limits is None) == (story.options.limits is None),
        )

    missions = (mission for mission in MISSIONS.values() if mission.lesson == story.lesson)
    return max(missions, key=likeness, default=None)


def next_link(story: Scenario, main: Scenario) -> Link:
    """Return the link to the next story, or to the course after the last story.

    The order is that of the learner's chosen path if the story is on that path, and otherwise that of the
    catalogue.
    """
    path = learner.chosen_path()
    on_path = set(chain.from_iterable(idea.stories for idea in path.ideas)) if path else set()
    if path and story.name in on_path:
        name = next_story(story, path)
    elif path and main.name in on_path:
        name = next_story(main, path)
    else:
        name = card_after(main)

    if name is None:
        return Link("Next", "The course", url_for("course.home"))
    return Link("Next", SCENARIOS[name].title, story_address(name))
