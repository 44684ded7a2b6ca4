"""Defines `story`, which builds a story's scenario from its workers, its tasks and its guide."""

from dataclasses import replace
from typing import Any

from jobqueue.retry import RetryPolicy
from jobqueue.simulation.captions.model import Guide
from jobqueue.simulation.scenario import Flaw, Scenario

THREE_TRIES = RetryPolicy(max_attempts=3, base_backoff_millis=1000, max_backoff_millis=60_000)

_DEFAULTS = Scenario(
    name="", title="", question="", story="", watch=(), policy=THREE_TRIES, workers=(), tasks=()
)
_CORRECT_QUEUE_NOTE = (
    "the correct queue plays the same story next to it, with the same jobs, workers and timing"
)


def story(
    name: str,
    title: str,
    *,
    guide: Guide,
    watch: tuple[str, ...] = (),
    like: Scenario = _DEFAULTS,
    flaw: Flaw | None = None,
    **fields: Any,
) -> Scenario:
    """Build the scenario for a story, taking its `question` and `story` from the guide's question and setup.

    Args:
        name: its name in URLs and on the command line.
        title: its name for people.
        guide: its question, captions and answer.
        watch: what to look at, one line each.
        like: another story, from which it takes the fields that aren't given.
        flaw: what is wrong with its queue. The correct queue then plays beside it.
        fields: the other fields of `Scenario`, such as `workers`. The default policy is `THREE_TRIES`.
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
