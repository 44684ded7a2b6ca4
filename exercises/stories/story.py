"""Defines `Story`, which is a scenario with its place in the course, and `story`, which builds one."""

from dataclasses import dataclass, field, replace
from typing import Any

from exercises.stories.guide import Guide
from jobqueue.retry import RetryPolicy
from jobqueue.simulation.scenario import Flaw, Scenario

THREE_TRIES = RetryPolicy(max_attempts=3, base_backoff_millis=1000, max_backoff_millis=60_000)


@dataclass(frozen=True, slots=True)
class Story(Scenario):
    """A scenario that belongs to the course.

    Args:
        lesson: the notebook about the same idea.
        exercise: the exercise about the same idea.
        guide: its question, captions and answer; None if it only plays beside another story.
    """

    lesson: str = ""
    exercise: str = ""
    guide: Guide | None = field(default=None, repr=False, compare=False)


def get_guide(scenario: Scenario) -> Guide | None:
    """Return a story's guide, or None for any other scenario."""
    return scenario.guide if isinstance(scenario, Story) else None


_DEFAULTS = Story(name="", title="", question="", story="", watch=(), policy=THREE_TRIES, workers=(), tasks=())
_CORRECT_QUEUE_NOTE = (
    "the correct queue plays the same story next to it, with the same jobs, workers and timing"
)


def story(
    name: str,
    title: str,
    *,
    guide: Guide,
    watch: tuple[str, ...] = (),
    like: Story = _DEFAULTS,
    flaw: Flaw | None = None,
    **fields: Any,
) -> Story:
    """Build a story, taking its `question` and `story` from the guide's question and setup.

    Args:
        name: its name in URLs and on the command line.
        title: its name for people.
        guide: its question, captions and answer.
        watch: what to look at, one line each.
        like: another story, from which it takes the fields that aren't given.
        flaw: what is wrong with its queue. The correct queue then plays beside it.
        fields: the other fields of `Story`, such as `workers`. The default policy is `THREE_TRIES`.
    """
    if flaw:
        watch = (flaw.breaks, *watch, _CORRECT_QUEUE_NOTE)
    return replace(
        like,
        name=name,
        title=title,
        question=guide.question,
        story=guide.setup,
        guide=guide,
        watch=watch,
        flaw=flaw,
        **fields,
    )
