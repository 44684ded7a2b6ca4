"""The catalogue of stories, which `templates/gallery.html` shows.

Each *main* story has a card there, and the cards are grouped by the course's chapters. Every other story is a
*variant* that is listed under a main story: its twin, its second part, or the same story on a flawed queue. A
story's `Guide` decides which it is: a main story has a `teaser`, and a variant names its main story in `under`.
"""

from functools import cache
from itertools import chain, pairwise

from exercises.course import IDEAS
from exercises.stories import GUIDES, SCENARIOS
from exercises.stories.guide import Guide
from exercises.stories.story import Story

# The kinds of variant. Each is also the label of its links.
TWIN = "Its twin"
PART_TWO = "Part two"
FLAWED = "Break a rule"


@cache
def group_stories_by_chapter() -> dict[str, list[Story]]:
    """Return the main stories by chapter, in the order of the course."""
    stories_by_chapter: dict[str, list[Story]] = {}
    for idea in IDEAS.values():
        # First those that the course lists for a lesson, then any others that name that lesson.
        of_lesson = [name for name, story in SCENARIOS.items() if story.lesson == idea.lesson]
        for name in dict.fromkeys([*idea.stories, *of_lesson]):
            if GUIDES[name].teaser:
                stories_by_chapter.setdefault(idea.chapter, []).append(SCENARIOS[name])
    return stories_by_chapter


def find_next_main_story(card: Story) -> str | None:
    """Return the name of the next main story in the catalogue, or None after the last."""
    names = [story.name for story in chain.from_iterable(group_stories_by_chapter().values())]
    return dict(pairwise(names)).get(card.name)


def get_main_story(story: Story) -> Story:
    """Return the story of which this story is a variant, or the story itself if it isn't a variant.

    The catalogue lists each variant under that *main story*.
    """
    return SCENARIOS[story.guide.under] if story.guide and story.guide.under else story


def group_variants_by_kind(card: Story) -> dict[str, list[Story]]:
    """Return the variants of the story `card`, grouped by kind.

    The kinds are `TWIN` (a contrasting story), `PART_TWO` (a sequel) and `FLAWED` (a run on a flawed queue).
    """
    variants: dict[str, list[Story]] = {}
    for name, guide in GUIDES.items():
        if guide.under == card.name:
            variants.setdefault(_choose_variant_heading(guide), []).append(SCENARIOS[name])
    return variants


def _choose_variant_heading(variant: Guide) -> str:
    if variant.switch:
        return FLAWED
    return TWIN if variant.beside == variant.under else PART_TWO
