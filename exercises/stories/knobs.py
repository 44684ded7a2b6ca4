"""A story's *knob* is the one setting that a reader can vary, and a *stop* is one of its values.

The `of_...` functions are for a `Knob`'s `turn`: `of_workers("lease_millis")(story, 40_000)` is the story with
leases of 40 s. `stops_of` makes the scenario for each stop, such as "zombie_lease_40_s".
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from exercises.stories.guide import Answer, Guide, Knob, Stop
from exercises.stories.story import Story

Turn = Callable[[Story, Any], Story]
"""A function that takes a scenario and a knob's value, and returns the scenario with that value set."""


def of_workers(field: str, only: str = "") -> Turn:
    """Return a function that takes a scenario and a value, and sets this field of the workers' `Habits`.

    If `only` is given, only the worker with that name is changed.
    """

    def set_worker_field(scenario: Story, value: Any) -> Story:
        workers = list(scenario.workers)
        for index, habits in enumerate(workers):
            if not only or habits.name == only:
                workers[index] = replace(habits, **{field: value})
        return replace(scenario, workers=tuple(workers))

    return set_worker_field


def of_task(index: int, field: str) -> Turn:
    """Return a function that takes a scenario and a value, and sets this field of the task at `index`."""

    def set_task_field(scenario: Story, value: Any) -> Story:
        tasks = list(scenario.tasks)
        tasks[index] = replace(tasks[index], **{field: value})
        return replace(scenario, tasks=tuple(tasks))

    return set_task_field


def of_policy(*fields: str) -> Turn:
    """Return a function that takes a scenario and a value, and sets these fields of its retry policy."""

    def set_policy_fields(scenario: Story, value: int) -> Story:
        return replace(scenario, policy=replace(scenario.policy, **dict.fromkeys(fields, value)))

    return set_policy_fields


def of_options(field: str, make: Callable[[Any], Any]) -> Turn:
    """Return a function that takes a scenario and a value, and sets this queue option to `make(value)`."""
    return lambda scenario, value: replace(scenario, options=replace(scenario.options, **{field: make(value)}))


def stops_of(story: Story, known: Mapping[str, Story]) -> Iterator[Story]:
    """Yield a variant of a story for each alternative value of its adjustable setting (its knob).

    If the story is compared with a scenario in `known`, each variant is followed by a matching variant of that
    scenario.
    """
    guide = story.guide
    if guide is None or (knob := guide.knob) is None:
        return
    for stop in knob.stops:
        if stop.answer is None:  # the story's own value
            continue
        variant = knob.turn(story, stop.value)
        stop_guide = _build_guide_for_story_variant(stop, stop.answer, knob, guide, variant)
        yield replace(
            variant,
            name=knob.name_at(story.name, stop),
            question=knob.question,
            story=stop_guide.setup,
            watch=(),
            guide=replace(stop_guide, under=story.name),
        )
        if guide.beside:
            yield replace(knob.turn(known[guide.beside], stop.value), name=stop_guide.beside, guide=None)


def _build_guide_for_story_variant(
    stop: Stop, answer: Answer, knob: Knob, guide: Guide, variant: Story
) -> Guide:
    """Return a story's `Guide` with the captions and the answer for another value of its adjustable setting.

    The copy doesn't ask the reader to guess, and has no card in the catalog.
    """
    return replace(
        guide,
        # The stop follows the same tenant, whose jobs can have other ids now.
        follow=_list_tenant_job_ids(variant, guide.follow_as) or guide.follow,
        setup=f"{knob.setting.format(knob.label(stop.value))}.",
        question=knob.question,
        numbers=(),
        options=(),
        premise=0,
        captions=stop.captions,
        answer=replace(answer, mark=answer.mark or guide.answer.mark, line=answer.line or guide.answer.line),
        beside=knob.name_at(guide.beside, stop) if guide.beside else "",
        teaser="",
    )


def _list_tenant_job_ids(scenario: Story, tenant: str) -> tuple[str, ...]:
    """Return the ids that a tenant's jobs get in a scenario."""
    owners = []
    for task in sorted(scenario.tasks, key=lambda task: task.at):
        owners += [task.tenant] * task.times
    return tuple(f"J{number}" for number, owner in enumerate(owners, 1) if owner == tenant)
