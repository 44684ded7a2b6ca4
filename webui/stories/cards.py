"""The data of a story's question card and answer card, which `templates/partials/cards.html` renders.

Most stories have a *knob*: one setting, such as the lease's length, for which the reader can try other values
after the answer. Each value is a *stop*, and has a scenario and a `StoryEnding` of its own. `knob.py` draws
the stops, and `card_links.py` makes the answer card's links.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from exercises.stories import SCENARIOS, find_scenario
from exercises.stories.guide import Knob, filled
from exercises.stories.story import Story
from webui.stories.animation.placed_captions import PlacedGuide, placed_guide_of
from webui.stories.card_links import (
    CardLink,
    build_answer_url,
    build_next_story_link,
    build_story_url,
    list_flawed_variant_links,
    list_related_links,
)
from webui.stories.catalogue import get_main_story
from webui.stories.knob import DrawnStop, draw_compared_scenarios, draw_single_scenario


@dataclass(frozen=True, slots=True)
class StoryEnding:
    """The answer to a story's question for one value of its adjustable setting (its knob)."""

    name: str  # of the stop's scenario
    value: str  # the knob's value, as people read it; empty without a knob
    invitation: str  # what trying this stop means, such as "Make the lease 40 s"
    is_shown: bool  # whether the page plays this stop
    is_default: bool  # whether this is the story's own setting
    is_suggested: bool  # whether this is the stop to try first
    address: str  # the URL of its answer
    replay: str  # the URL that plays it from the start
    lead: str  # the start of the answer's sentence, which is shown large
    headline: str  # the rest of that sentence
    reason: str
    drawn: DrawnStop  # its row in the picture that compares the stops

    @property
    def css_classes(self) -> str:
        """The CSS classes that mark this ending as shown, default or suggested.

        The style sheet and `static/js/stage/knob.js` use them.
        """
        flags = {"on": self.is_shown, "own": self.is_default, "suggested": self.is_suggested}
        return " ".join(name for name, is_set in flags.items() if is_set)


@dataclass(frozen=True, slots=True)
class Cards:
    """The data for a story's question card and answer card."""

    placed: PlacedGuide  # the question and the answer
    guess: int | None  # the guessed option's index; it's in the URL so that the page works without JavaScript
    alone: DrawnStop  # the page's own run, drawn large
    endings: list[StoryEnding]  # one for each stop; only the story's own if it has no knob
    switches: list[CardLink]  # to the story's flawed variants
    related: list[CardLink]
    following: CardLink  # to the next story, or to the course's map after the last


def build_cards(name: str, placed: PlacedGuide, guess: int | None) -> Cards:
    """Build the cards that show a story's question before it plays, and the answer afterward.

    `guess` is the index of the option that the reader chose. An invalid index is ignored.
    """
    shown = find_scenario(name)
    main = get_main_story(shown)
    story = SCENARIOS.get(shown.name, main)  # a stop isn't in `SCENARIOS`, and counts as its story
    return Cards(
        placed,
        guess=guess if guess in range(len(placed.guide.options)) else None,
        alone=draw_single_scenario(shown.name),
        endings=list(_iter_endings(shown, story, placed.guide.knob)),
        switches=list_flawed_variant_links(shown, main),
        related=list_related_links(story, main),
        following=build_next_story_link(story, main),
    )


def _iter_endings(shown: Story, story: Story, knob: Knob | None) -> Iterator[StoryEnding]:
    """Yield a `StoryEnding` for each value of the story's adjustable setting, `knob`."""
    values = {knob.name_at(story.name, stop): stop.value for stop in knob.stops} if knob else {story.name: ""}
    pictures = draw_compared_scenarios(tuple(values), is_shared=knob is None or knob.shares_axis)
    for (name, value), drawn in zip(values.items(), pictures, strict=True):
        placed = placed_guide_of(name)
        lead, headline = _split_headline_at_emphasis(placed)
        label = knob.label(value) if knob else ""
        yield StoryEnding(
            name=name,
            value=label,
            invitation=filled(knob.invitation, label) if knob else "",
            is_shown=name == shown.name,
            is_default=name == story.name,
            is_suggested=knob is not None and value == knob.suggested,
            address=build_answer_url(name),
            replay=f"{build_story_url(name)}?play=1",
            lead=lead,
            headline=headline,
            reason=placed.guide.answer.reason,
            drawn=drawn,
        )


def _split_headline_at_emphasis(placed: PlacedGuide) -> tuple[str, str]:
    """Split the headline of a story's answer into its emphasized beginning and the rest.

    A comma or a colon stays with the beginning.
    """
    answer = placed.guide.answer
    lead = answer.lead or placed.number
    punctuation, _, rest = answer.headline.removeprefix(lead).partition(" ")
    return lead + punctuation, rest
