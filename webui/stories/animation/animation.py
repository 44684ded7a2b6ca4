"""The animation of a simulation, as a list of steps for one queue or for two side by side.

`animation_of` plays a recipe (a story and the user's actions) to its end. `beats.py` turns what happens into
*beats*, the moments that the board shows one at a time. With two queues, matching beats share a step, and a
beat of only one queue is a step of its own. A *position* is the number of steps that have been played.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from difflib import SequenceMatcher
from functools import lru_cache
from itertools import chain, groupby, zip_longest

from exercises.stories.saved_runs.playback import Playback
from exercises.stories.saved_runs.recipe import MAX_ENTRIES, MAX_STORY_MILLIS, Recipe, has_room
from jobqueue.display.units import seconds
from jobqueue.events import Event, EventLog
from jobqueue.queue import JobQueue
from jobqueue.simulation.scenario import Scenario
from jobqueue.simulation.worker import WorkerState
from jobqueue.simulation.world import World
from webui.stories.animation.beats import Beat, BeatWriter
from webui.stories.animation.cycle import CreditTracker, SlotTracker
from webui.stories.animation.moves import Move, comparable, types_down
from webui.stories.animation.questions import Question, questions_about
from webui.stories.animation.source import WorldSource
from webui.stories.animation.stage_state import StageState

Step = tuple[Beat | None, ...]
"""One step of an animation: one beat per queue shown, or None for a queue that does nothing in it."""


@dataclass(frozen=True, slots=True)
class Animation:
    """All steps of a story, from the empty stage until nothing more happens by itself.

    Args:
        scenario: the scenario that was played.
        names: what each queue shown is called.
        steps: the steps in order; the stage is empty before the first.
        diverging_step: for two queues, the index of the first step that differs; None if none does.
        questions: the prediction questions, keyed by the index of the step that answers each.
        ending: a sentence that says why nothing more happens.
        log: the events of the first queue, from which it can be rebuilt as it was at any step.
        is_of_recipe: whether it was made from a `Recipe`, unlike a mission.
        compares_recipes: whether the second queue plays a second recipe, which an old link can hold.
    """

    scenario: Scenario
    names: tuple[str, ...]
    steps: tuple[Step, ...]
    diverging_step: int | None
    questions: dict[int, Question]
    ending: str
    log: EventLog
    is_of_recipe: bool = False
    compares_recipes: bool = False

    @classmethod
    def of_one_queue(
        cls, scenario: Scenario, beats: Sequence[Beat], *, queue_name: str, ending: str, log: EventLog
    ) -> "Animation":
        """Build an animation of a single queue, with one step for each of `beats` and no questions."""
        steps = tuple((beat,) for beat in beats)
        return cls(scenario, (queue_name,), steps, diverging_step=None, questions={}, ending=ending, log=log)

    @property
    def is_flawed(self) -> bool:
        """Whether the animation shows a flawed queue beside the correct queue."""
        return len(self.names) > 1 and not self.compares_recipes

    def is_quiet(self, step_index: int) -> bool:
        """Return whether a step contains only polls that get no job.

        Stepping through the animation skips such steps.
        """
        if not self.is_of_recipe:
            return False
        return all(beat.kinds == {"empty"} and not beat.broken for beat in self.steps[step_index] if beat)

    @property
    def workers(self) -> tuple[str, ...]:
        """The names of all workers."""
        return tuple(habits.name for habits in self.scenario.workers)

    @property
    def end(self) -> int:
        """The instant of the last step."""
        return self.at(len(self.steps))

    def at(self, position: int) -> int:
        """Return the simulated time after `position` steps, or 0 before the first step."""
        return 0 if position == 0 else max(beat.at for beat in self.steps[position - 1] if beat)

    def applied(self, position: int) -> int:
        """Return how many of the user's interventions were applied in the first `position` steps."""
        return 0 if position == 0 else max(beat.user_actions for beat in self.steps[position - 1] if beat)

    def beats(self, position: int | None = None, queue_index: int = 0) -> list[Beat]:
        """Return what one queue shows in each of the first `position` steps, as a list of `Beat` objects.

        By default, all steps are included. Steps in which this queue shows nothing are left out.
        """
        beats = (step[queue_index] for step in self.steps[:position])
        return [beat for beat in beats if beat is not None]

    def first_queue_beats(self) -> dict[int, Beat]:
        """Return what the first queue shows in each step (a `Beat`), by step number, counted from 1."""
        return {position: beat for position, (beat, *_) in enumerate(self.steps, 1) if beat}

    def first_broken_step(self) -> int | None:
        """Return the index of the first step in which a queue breaks a guarantee, or None."""
        for index, step in enumerate(self.steps):
            if any(beat and beat.broken for beat in step):
                return index
        return None

    def events(self, position: int) -> tuple[Event, ...]:
        """Return the events that the first queue had logged after `position` steps."""
        beats = self.beats(position)
        return self.log.events[: beats[-1].last_seq if beats else 0]

    def queue(self, position: int, now: int) -> JobQueue:
        """Rebuild the first queue from its log as it was after `position` steps, at the instant `now`."""
        queue: JobQueue = self.log.replay(now, last=len(self.events(position)))
        return queue

    def outages(self, position: int, now: int) -> set[str]:
        """Return the job types that are in an outage after `position` steps.

        An outage that the user started or ended overrides the scenario's planned outages.
        """
        moves = chain.from_iterable(beat.moves for beat in self.beats(position))
        return types_down(self.scenario.outages, moves, now)

    def stage_state(self, position: int) -> StageState:
        """Return the state of the first queue's jobs and workers after `position` steps."""
        return StageState.after(self.workers, self.beats(position))


@lru_cache(maxsize=96)
def animation_of(recipe: Recipe, beside: Recipe | None = None) -> Animation:
    """Play a recipe from start to end, whatever its current position, and return the animation.

    The same recipe always gives the same animation, so it is cached.

    Args:
        recipe: the story to play.
        beside: a second recipe to compare with. Without one, a flawed queue is compared with the correct queue.
    """
    playback = Playback(recipe.at_the_start())
    world = playback.world
    scenario = recipe.scenario()
    own_name = "The flawed queue" if scenario.flaw else scenario.title

    names: tuple[str, ...]
    if beside is not None:
        other = Playback(beside.at_the_start())
        names = ("This run", "The other run")
        beats_by_queue = _play_and_collect_animation_steps(
            playback, [world]
        ) + _play_and_collect_animation_steps(other, [other.world])
    elif world.twin is not None:
        names = (own_name, "The correct queue")
        beats_by_queue = _play_and_collect_animation_steps(playback, [world, world.twin])
    else:
        names = (own_name,)
        beats_by_queue = _play_and_collect_animation_steps(playback, [world])

    steps = (
        _pair_steps_of_two_queues(*beats_by_queue)
        if len(beats_by_queue) > 1
        else [(beat,) for beat in beats_by_queue[0]]
    )
    return Animation(
        scenario=scenario,
        names=names,
        steps=tuple(steps),
        diverging_step=_find_first_differing_step(steps) if len(beats_by_queue) > 1 else None,
        questions=_build_questions_by_step(scenario, steps),
        ending=_describe_why_story_ended(world),
        log=world.log,
        is_of_recipe=True,
        compares_recipes=beside is not None,
    )


def _play_and_collect_animation_steps(playback: Playback, worlds: Sequence[World]) -> list[list[Beat]]:
    """Play a story to its end, and return a list of animation beats for each world."""
    writers = [
        BeatWriter(WorldSource(world), [SlotTracker(world).with_slots, CreditTracker(world).with_credit])
        for world in worlds
    ]
    while True:
        for writer in writers:
            writer.update(user_actions=playback.position.applied)
        if not playback.step():
            return [writer.finish() for writer in writers]


def _build_questions_by_step(scenario: Scenario, steps: Sequence[Step]) -> dict[int, Question]:
    """Return the prediction questions about the first queue, keyed by the answering step's index."""
    # The other queue can have steps of its own, so a beat's index isn't its step's.
    beat_by_step = {index: step[0] for index, step in enumerate(steps) if step[0] is not None}
    step_indexes = list(beat_by_step)
    questions = questions_about(scenario, list(beat_by_step.values()))
    return {step_indexes[beat_index]: question for beat_index, question in questions.items()}


def _pair_steps_of_two_queues(own: Sequence[Beat], other: Sequence[Beat]) -> list[Step]:
    """Pair up the animation steps (beats) of two queues, so that they can play side by side.

    Two beats are paired if they have the same instant and similar events.
    """
    own_at = _group_beats_by_instant(own)
    other_at = _group_beats_by_instant(other)
    steps: list[Step] = []
    for at in sorted(own_at.keys() | other_at.keys()):
        here = own_at.get(at, [])
        there = other_at.get(at, [])
        matcher = SequenceMatcher(
            a=[_build_step_matching_key(beat) for beat in here],
            b=[_build_step_matching_key(beat) for beat in there],
            autojunk=False,
        )
        # Each opcode is a stretch of both lists, equal or not. Pair its beats, and fill up with None.
        for _, first, last, other_first, other_last in matcher.get_opcodes():
            steps += zip_longest(here[first:last], there[other_first:other_last])
    return steps


def _group_beats_by_instant(beats: Sequence[Beat]) -> dict[int, list[Beat]]:
    return {at: list(together) for at, together in groupby(beats, key=lambda beat: beat.at)}


def _find_first_differing_step(steps: Sequence[Step]) -> int | None:
    """Return the index of the first step in which the two queues differ, or None."""
    for index, (here, there) in enumerate(steps):
        if (
            here is None
            or there is None
            or _list_events_without_poll_ends(here) != _list_events_without_poll_ends(there)
        ):
            return index
    return None


def _list_events_without_poll_ends(beat: Beat) -> list[Move]:
    return [comparable(move) for move in beat.moves]


def _build_step_matching_key(beat: Beat) -> tuple[object, ...]:
    """Return the (kind, job, worker) of each event in an animation step.

    Two queues' steps are matched by this key.
    """
    return tuple((move["kind"], move.get("job"), move.get("worker")) for move in beat.moves)


def _describe_why_story_ended(world: World) -> str:
    """Return a message for the user that explains why the story has stopped."""
    if not has_room(world):
        return f"This simulation has reached its limit of {MAX_ENTRIES} events. Start again to continue."
    if world.next_at() is not None:
        return f"A simulation can last at most {seconds(MAX_STORY_MILLIS)}. Start again to continue."
    ready = [job.id for job in world.jobs() if job.status == "PENDING"]
    if not ready:
        return "The story is over. Submit a job or start again."
    if next_up := world.queue.next_up(1):
        return f"{next_up[0]} is next, but no worker is awake to poll. Wake or restart one."
    if all(worker.state in {WorkerState.CRASHED, WorkerState.FROZEN} for worker in world.workers.values()):
        # `why_not` can't be used: a flawed queue that sweeps only in polls may not have noticed this job.
        return f"{ready[0]} is ready, but no worker is awake to poll. Wake or restart one."
    return f"{ready[0]} is ready, but the queue is holding it back: {world.queue.why_not(ready[0])}."
