"""The animation of a simulation: all its steps, for one queue or for two side by side.

The same recipe always gives the same animation, so it is cached. With two queues, matching actions share a
step, and an action of only one queue is a step of its own.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from difflib import SequenceMatcher
from functools import lru_cache
from itertools import groupby, zip_longest

from jobqueue.events import Event, EventLog
from jobqueue.queue import JobQueue
from jobqueue.simulation.animation.beats import Beat, BeatWriter, finished
from jobqueue.simulation.animation.cycle import Pointer, Purses
from jobqueue.simulation.animation.moves import WorldSource
from jobqueue.simulation.animation.questions import Asker, Question
from jobqueue.simulation.animation.scene import Scene
from jobqueue.simulation.saved_runs.playback import Playback
from jobqueue.simulation.saved_runs.recipe import LONGEST_STORY_MILLIS, MOST_ENTRIES, Recipe, has_room
from jobqueue.simulation.scenario import Scenario
from jobqueue.simulation.units import in_seconds, seconds
from jobqueue.simulation.worker import WorkerState
from jobqueue.simulation.world import World

Step = tuple[Beat | None, ...]
"""One step of an animation: one beat per queue shown, or None for a queue that does nothing in it."""


@dataclass(frozen=True, slots=True)
class Animation:
    """All steps of a story, from the empty stage until nothing more happens by itself.

    Args:
        scenario: the scenario that was played.
        names: what each queue shown is called.
        steps: the steps in order; the stage is empty before the first.
        parts: the number of the first step in which two queues differ; None if none does.
        questions: the prediction questions, keyed by the index of the step that answers each.
        ending: a sentence that says why nothing more happens.
        log: the events of the first queue, from which it can be rebuilt as it was at any step.
        is_of_recipe: whether it plays a scenario by itself, unlike a mission or the recording of an answer.
        has_branch: whether the second queue is another fork of the simulation.
    """

    scenario: Scenario
    names: tuple[str, ...]
    steps: tuple[Step, ...]
    parts: int | None
    questions: dict[int, Question]
    ending: str
    log: EventLog
    is_of_recipe: bool = False
    has_branch: bool = False

    @property
    def is_flawed(self) -> bool:
        """Whether it shows a flawed queue with the right one beside it."""
        return len(self.names) > 1 and not self.has_branch

    def is_quiet(self, number: int) -> bool:
        """Return whether a step has only polls that get nothing; stepping passes over it."""
        beats = [beat for beat in self.steps[number] if beat]
        only_polls = all(
            {move["kind"] for move in beat.moves} == {"empty"} and not beat.broken for beat in beats
        )
        return self.is_of_recipe and only_polls

    @property
    def workers(self) -> tuple[str, ...]:
        """The names of all workers."""
        return tuple(habits.name for habits in self.scenario.workers)

    @property
    def end(self) -> int:
        """The instant of the last step."""
        return max((beat.at for beat in self.steps[-1] if beat), default=0) if self.steps else 0

    def at(self, position: int) -> int:
        """Return the instant reached after `position` steps; 0 before the first step."""
        return 0 if position == 0 else max(beat.at for beat in self.steps[position - 1] if beat)

    def applied(self, position: int) -> int:
        """Return how many of the user's interventions were applied in the first `position` steps."""
        return 0 if position == 0 else max(beat.applied for beat in self.steps[position - 1] if beat)

    def events(self, position: int) -> tuple[Event, ...]:
        """Return the events that the first queue had logged after `position` steps."""
        beats = [step[0] for step in self.steps[:position] if step[0] is not None]
        return self.log.events[: beats[-1].events if beats else 0]

    def queue(self, position: int, now: int) -> JobQueue:
        """Rebuild the first queue from its log as it was after `position` steps, at the instant `now`."""
        queue: JobQueue = self.log.replay(now, last=len(self.events(position)))
        return queue

    def outages(self, position: int, now: int) -> set[str]:
        """Return the job types that are down after `position` steps; manual switches override the plan."""
        moves = (move for step in self.steps[:position] if step[0] for move in step[0].moves)
        planned = {outage.type: True for outage in self.scenario.outages if outage.is_on(now)}
        switched = {move["type"]: move["kind"] == "down" for move in moves if move["kind"] in {"down", "up"}}
        return {name for name, is_down in (planned | switched).items() if is_down}

    def scene(self, position: int, number: int = 0) -> Scene:
        """Return the `Scene` of queue `number` (0 or 1) after `position` steps."""
        beats = [step[number] for step in self.steps[:position]]
        return Scene.after(self.workers, [beat for beat in beats if beat is not None])


@lru_cache(maxsize=96)
def animation_of(recipe: Recipe, beside: Recipe | None = None) -> Animation:
    """Play a recipe from start to end, whatever its current position, and return the animation.

    Args:
        recipe: the story to play.
        beside: a second recipe to compare with. Without one, a flawed queue is compared with the correct queue.
    """
    walk = Playback(recipe.at_the_start())
    world = walk.world
    others = [world.twin] if world.twin is not None and beside is None else []
    lists = _played(walk, [world, *others])
    if beside is not None:
        other = Playback(beside.at_the_start())
        lists += _played(other, [other.world])
    steps, parts = _paired(lists) if len(lists) > 1 else ([(beat,) for beat in lists[0]], None)
    scenario = recipe.scenario()
    asker = Asker(
        Scene.after([habits.name for habits in scenario.workers], ()),
        scenario.policy.max_attempts,
        asks_when=scenario.options.jitter is None,
    )
    numbers = [number for number, step in enumerate(steps) if step[0] is not None]
    asked = asker.questions(lists[0])
    names = (
        ("This fork", "The other fork")
        if beside
        else ("The flawed queue" if scenario.flaw else scenario.title, "The right queue")
    )
    return Animation(
        scenario,
        names[: len(lists)],
        tuple(steps),
        parts,
        {numbers[number]: question for number, question in asked.items()},
        _ending(world),
        world.log,
        is_of_recipe=True,
        has_branch=beside is not None,
    )


def _played(walk: Playback, worlds: Sequence[World]) -> list[list[Beat]]:
    """Play a story to its end, and return the beats of each world in it."""
    writers = [BeatWriter(WorldSource(world)) for world in worlds]
    readers = [(Pointer(world), Purses(world)) for world in worlds]

    def look(applied: int) -> None:
        for writer, (pointer, purses) in zip(writers, readers, strict=True):
            writer.look(applied)
            pointer.note(writer.beats)
            purses.note(writer.beats)

    look(0)
    while walk.step():
        look(walk.position[1])
    return [finished(writer.beats) for writer in writers]


def _paired(lists: Sequence[Sequence[Beat]]) -> tuple[list[Step], int | None]:
    """Align two queues' beats into steps; return the steps and the index of the first that differs."""
    by_instant = [{at: list(beats) for at, beats in groupby(one, key=lambda beat: beat.at)} for one in lists]
    steps = list[Step]()
    for at in sorted({at for beats in by_instant for at in beats}):
        here, there = (beats.get(at, []) for beats in by_instant)
        matcher = SequenceMatcher(None, [*map(_action, here)], [*map(_action, there)], autojunk=False)
        for _, first, last, other_first, other_last in matcher.get_opcodes():
            steps += zip_longest(here[first:last], there[other_first:other_last])
    alike = (here and there and _narrated(here) == _narrated(there) for here, there in steps)
    return steps, next((number for number, same in enumerate(alike) if not same), None)


def _narrated(beat: Beat) -> list[dict[str, object]]:
    """Return a beat's moves in a form for comparing two queues: empty polls lose their end time."""
    return [move if move["kind"] != "empty" else move | {"until": None} for move in beat.moves]


def _action(beat: Beat) -> tuple[object, ...]:
    """Return (kind, job, worker) for each move of a beat: the key by which two queues' beats are aligned."""
    return tuple((move["kind"], move.get("job"), move.get("worker")) for move in beat.moves)


def _ending(world: World) -> str:
    """Return the sentence that tells the user why a finished story goes no further."""
    if not has_room(world):
        return f"This simulation has {MOST_ENTRIES} events, which is the limit. Start again to go on."
    if world.next_at() is not None:
        return f"A simulation is at most {seconds(LONGEST_STORY_MILLIS)} long. Start again to go on."
    ready = [job.id for job in world.jobs() if job.status == "PENDING"]
    if not ready:
        return "The story is over. Submit a job or start again."
    first = next(iter(world.queue.next_up(1)), None)
    asleep = {WorkerState.CRASHED, WorkerState.FROZEN}
    if first is None and all(worker.state in asleep for worker in world.workers.values()):
        # Not why_not: a flawed queue that looks only in polls has no reason for a job that it hasn't noticed.
        return f"{ready[0]} is ready, but no worker is awake to poll. Wake or restart one."
    if first is None:
        return f"{ready[0]} is ready, but kept back: {in_seconds(world.queue.why_not(ready[0]))}."
    return f"{first} is next, but no worker is awake to poll. Wake or restart one."
