"""The links on a story's answer card: to its flawed variants, to related material, and to the next story.

`cards.py` calls these functions. `main` is always the story under which the catalogue lists a variant; see
`catalogue.py`.
"""

from dataclasses import dataclass
from itertools import chain

from flask import url_for

from exercises.missions import MISSIONS, Mission
from exercises.stories import GUIDES, SCENARIOS
from exercises.stories.story import Story
from webui.course import learner
from webui.course.blueprint import lesson_title
from webui.course.map import choose_build_it_link
from webui.course.onward import find_next_story
from webui.reading.pages import find_further_reading
from webui.stories.animation.placed_captions import placed_guide_of
from webui.stories.catalogue import FLAWED, TWIN, find_next_main_story, group_variants_by_kind


@dataclass(frozen=True, slots=True)
class CardLink:
    """A link on a story's answer card, such as "Read why: Heartbeats".

    `is_on` is True for the link of the flawed variant that the page is showing.
    """

    verb: str
    title: str
    address: str
    is_on: bool = False


def build_story_url(name: str) -> str:
    """Return the URL that opens a story at its start."""
    return url_for("pages.scenario", name=name)


def build_answer_url(name: str) -> str:
    """Return the URL that opens a story at its end, where the answer to its question is shown."""
    position, at = placed_guide_of(name).end
    return f"{build_story_url(name)}?position={position}&at={at}"


def list_flawed_variant_links(shown: Story, main: Story) -> list[CardLink]:
    """Return a link to each variant of a story that runs on a deliberately flawed queue.

    If the page already shows one of these variants, its link leads back to the original story.
    """
    switches = []
    for flawed in group_variants_by_kind(main).get(FLAWED, ()):
        label = GUIDES[flawed.name].switch
        if flawed.name == shown.name:
            switches.append(CardLink(label, flawed.title, build_answer_url(main.name), is_on=True))
        else:
            switches.append(CardLink(label, flawed.title, build_story_url(flawed.name)))
    return switches


def list_related_links(story: Story, main: Story) -> list[CardLink]:
    """Return links to related stories, and to the lesson, mission and exercise on the story's topic.

    A related story either contrasts with this story, or is the other part of a two-part story.
    """
    links = []
    for kind, variants in group_variants_by_kind(main).items():
        if kind == FLAWED:
            continue
        if story in variants:
            links.append(CardLink(TWIN if kind == TWIN else "Part one", main.title, build_story_url(main.name)))
        else:
            links += [CardLink(kind, variant.title, build_story_url(variant.name)) for variant in variants]

    further = find_further_reading(story)
    if further.lesson:
        links.append(CardLink("Read why", lesson_title(further.lesson), learner.lesson_address(further.lesson)))
    if mission := _find_closest_mission(story):
        address = url_for("missions.mission", name=mission.name)
        links.append(CardLink("Break it", f"Mission “{mission.title}”", address))
    if further.exercise:
        links.append(CardLink("Build it", *choose_build_it_link(further.lesson, further.exercise)))
    return links


def _find_closest_mission(story: Story) -> Mission | None:
    """Return the mission that is most similar to a story, among the missions of its lesson."""

    def score_similarity(mission: Mission) -> tuple[bool, ...]:  # most important criterion first
        return (
            story.flaw is not None and mission.flaw.changed is story.flaw.changed,
            mission.name == story.name,
            mission.exercise == story.exercise,
            (mission.options.limits is None) == (story.options.limits is None),
        )

    missions = (mission for mission in MISSIONS.values() if mission.lesson == story.lesson)
    return max(missions, key=score_similarity, default=None)


def build_next_story_link(story: Story, main: Story) -> CardLink:
    """Return the link to the next story, or to the course after the last story.

    The order is that of the learner's shortcut if the story is on that shortcut, and otherwise that of the
    catalogue.
    """
    path = learner.find_chosen_shortcut()
    on_path = set(chain.from_iterable(idea.stories for idea in path.ideas)) if path else set()
    if path and story.name in on_path:
        name = find_next_story(story, path)
    elif path and main.name in on_path:
        name = find_next_story(main, path)
    else:
        name = find_next_main_story(main)

    if name is None:
        return CardLink("Next", "The course", url_for("course.home"))
    return CardLink("Next", SCENARIOS[name].title, build_story_url(name))
