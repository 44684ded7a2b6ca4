"""Runs one of the board's stories with a learner's queue in place of the kit's. player.py calls this.

A *story* is a `Scenario`: simulated workers and jobs. A `World` plays it step by step. Its `chronicle` logs
what happens, and its `watch` checks the queue's guarantees. The `Recorder` keeps that log, and a *frame* with
each job's state after each step, for the board to show.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from exercises.playback.answer_queue import AnswerQueue
from exercises.playback.recording import MAX_FRAMES, Recorder
from jobqueue import ManualClock
from jobqueue.simulation import World
from jobqueue.simulation.chronicle import Entry
from jobqueue.simulation.guarantees.checker import GuaranteeChecker
from jobqueue.simulation.scenario import Scenario


def record_story(
    scenario: Scenario, make_queue: Callable[[ManualClock], AnswerQueue], recorder: Recorder
) -> str:
    """Simulate a scenario on the learner's queue, and add a frame to the recorder for each step.

    Return a message if the recording stopped at `MAX_FRAMES`, or else "". If the learner's code fails, this
    raises, and the recorder keeps the steps up to there.
    """
    world = _AnswerWorld(scenario, make_queue)
    recorder.watch = world.watch
    _forward_log_to_recorder(world, recorder)
    while len(recorder.frames) < MAX_FRAMES:
        statuses = {job.id: str(job.status) for job in world.jobs()}
        recorder.add_frame(world.now(), statuses)
        if not world.step():
            return ""
    return f"The story is longer than {MAX_FRAMES} steps, so the rest isn't shown."


def _forward_log_to_recorder(world: World, recorder: Recorder) -> None:
    """Make the recorder receive every later entry of the simulation's log."""
    add_to_chronicle = world.chronicle.add

    def record_and_log_entry(entry: Entry) -> None:
        recorder.add(entry)
        add_to_chronicle(entry)

    # The replaced method gets only the notes, such as crashes: the world has subscribed the original to
    # the queue already. So the recorder needs a subscription of its own for the queue's events.
    world.chronicle.add = record_and_log_entry  # type: ignore[method-assign]
    world.queue.subscribe(recorder.add)


class _AnswerWorld(World):
    """A simulation `World` that uses the learner's queue instead of the kit's."""

    def __init__(self, scenario: Scenario, make_queue: Callable[[ManualClock], AnswerQueue]) -> None:
        self._make_queue = make_queue  # set first: `World.__init__` calls `_open_queue`
        super().__init__(scenario)
        answer: Any = self.queue  # `World` declares it as a `JobQueue`
        if not answer.interface.leases_end:
            # The world's own checker would blame this queue for every lease that doesn't expire.
            self.watch = GuaranteeChecker(replace(self.watch.promises, leases_end=False))
            self.queue.subscribe(self.watch.see)

    def _open_queue(self) -> Any:
        return self._make_queue(self.clock)
