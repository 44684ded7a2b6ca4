"""The catalogue of stories: the main ones, each with a card, by chapter, and the variants under each."""

from functools import cache
from itertools import pairwise

from exercises.course import IDEAS
from jobqueue.simulation import SCENARIOS, Scenario
from jobqueue.simulation.captions.model import Guide
from jobqueue.simulation.missions import Mission
from jobqueue.simulation.scenarios import GUIDES

TWIN, PART_TWO, FLAWED = "Its twin", "Part two", "Break a rule"


@cache
def chapters() -> dict[str, list[Scenario]]:
    """Return the stories with a card, in the order of the course."""
    found: dict[str, list[Scenario]] = {}
    for idea in IDEAS.values():
        own = (name for name, story in SCENARIOS.items() if story.lesson == idea.lesson)
        cards = [SCENARIOS[name] for name in dict.fromkeys([*idea.stories, *own]) if GUIDES[name].teaser]
        if cards:
            found.setdefault(idea.chapter, []).extend(cards)
    return found


def card_after(card: Scenario) -> str | None:
    """Return the name of the story whose card follows this one in the catalogue; None after the last."""
    names = [story.name for stories in chapters().values() for story in stories]
    return dict(pairwise(names)).get(card.name)


def card_of(story: Scenario) -> Scenario:
    """Return the main story whose catalogue card lists this story; a main story returns itself."""
    return SCENARIOS[story.guide.under] if story.guide and story.guide.under else story


def card_of_mission(mission: Mission) -> Scenario:
    """Return the main story for a mission: the one with the same flaw, or else its lesson's first story."""
    for story in SCENARIOS.values():
        if story.flaw and story.flaw.changed is mission.flaw.changed:
            return card_of(story)
    return card_of(next(story for story in SCENARIOS.values() if story.lesson == mission.lesson))


def stories_under(card: Scenario) -> dict[str, list[Scenario]]:
    """Return the variants of a main story, grouped by kind: `TWIN`, `PART_TWO` or `FLAWED`."""
    found: dict[str, list[Scenario]] = {}
    for name, guide in GUIDES.items():
        if guide.under == card.name:
            found.setdefault(_kind_of(guide), []).append(SCENARIOS[name])
    return found


def _kind_of(variant: Guide) -> str:
    if variant.switch:
        return FLAWED
    return TWIN if variant.beside == variant.under else PART_TWO
