"""Runs a learner's queue through a story with simulated workers, and records every step for the board.

The answer runs in its own process, with limits, and that process has ended when the recording is returned.
"""

from dataclasses import replace

from exercises.grader.judging.case import Asks
from exercises.grader.judging.catalogue import Exercise
from exercises.playback.answer_queue import AnswerQueue
from exercises.playback.answer_world import record_story
from exercises.playback.interfaces import INTERFACES, STORIES
from exercises.playback.limited_run import play_on_learner_code
from exercises.playback.recording import Recorder, Recording
from jobqueue import ManualClock
from jobqueue.simulation import find_scenario
from jobqueue.simulation.guarantees.checker import GuaranteeChecker
from jobqueue.simulation.scenario import Promises

MAX_NAME_CHARS = 40  # of a name from a URL, in an error


def play_scenario(exercise: Exercise, source: str, name: str) -> Recording:
    """Run the named story of the board on a learner's queue, and return the recording.

    Raises:
        LookupError: the exercise's queue cannot play it.
    """
    if name not in STORIES.get(exercise.short, ()):
        raise LookupError(f"{exercise.short} cannot play {name[:MAX_NAME_CHARS]!a}")
    interface = INTERFACES[exercise.short]
    original = find_scenario(name)
    scenario = replace(original, policy=interface.build_supported_policy(original.policy))
    # Made here, so that there is a recording even if the answer fails to load.
    workers = tuple(worker.name for worker in scenario.workers)
    recorder = Recorder(GuaranteeChecker(Promises.of(scenario)), workers)

    def play(ask: Asks) -> str:
        def make_queue(clock: ManualClock) -> AnswerQueue:
            return AnswerQueue(ask, clock, interface, source, scenario.policy)

        return record_story(scenario, make_queue, recorder)

    ending, printed = play_on_learner_code(exercise, source, play)
    return recorder.finish(
        exercise.id, title=scenario.title, question=scenario.question, ending=ending, printed=printed
    )
