"""Runs a learner's queue through a story or a check, and records every step for the board.

A story uses simulated workers. A check is replayed up to the step at which it fails. The answer runs in its own
process, with limits, and that process has ended when the recording is returned.
"""

from dataclasses import replace
from typing import Any, NoReturn

from exercises.grader.judging.case import Asks, Broken, Case, Hole, Stop
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.check import Check
from exercises.grader.process.answer_process import Serve
from exercises.playback.answer_queue import AnswerQueue
from exercises.playback.answer_world import record_story
from exercises.playback.conversation import CheckCallListener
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
    workers = dict.fromkeys(worker.name for worker in scenario.workers)
    recorder = Recorder(GuaranteeChecker(Promises.of(scenario)), workers=workers)

    def play(ask: Asks) -> str:
        def make_queue(clock: ManualClock) -> AnswerQueue:
            return AnswerQueue(ask, clock, interface, source, scenario.policy)

        return record_story(scenario, make_queue, recorder)

    ending, printed = play_on_learner_code(exercise, source, play)
    return recorder.finish(
        exercise.id, title=scenario.title, question=scenario.question, ending=ending, printed=printed
    )


def play_check(exercise: Exercise, source: str, name: str) -> Recording:
    """Run one check on a learner's queue, and return a recording of its steps for the board.

    Raises:
        LookupError: there is no such check, or the exercise's queue cannot be shown.
    """
    check = find_replayable_check(exercise, name)
    if check is None:
        raise LookupError(f"{exercise.short} has no check {name[:MAX_NAME_CHARS]!a} that can be shown")
    listener = CheckCallListener(INTERFACES[exercise.short])

    about = check.about

    def play(ask: Asks) -> str:
        nonlocal about
        case = _build_case_with_call_listener(source, ask, listener)
        ending = _run_check(check, case, listener)
        if case.is_cut:
            about = "These are the steps of the check that lead to the failure."
        return ending

    ending, printed = play_on_learner_code(exercise, source, play)
    return listener.shown.finish(
        exercise.id, title=check.promise, question=about, ending=ending, printed=printed
    )


def _build_case_with_call_listener(source: str, ask: Asks, listener: CheckCallListener) -> Case:
    """Return a `Case` for running a check, which reports each command and its reply to `listener`."""

    def ask_and_record(command: dict[str, Any], serve: Serve | None = None, /) -> dict[str, Any]:
        reply = ask(command, serve)
        listener.record_command(command, reply, case.trace)
        return reply

    case = _ReplayCase(ask_and_record, source)
    return case


def _run_check(check: Check, case: Case, listener: CheckCallListener) -> str:
    """Run a check, and return its failure message, or "" if it passed.

    Afterward, `listener` chooses which of the recorded calls the board replays.
    """
    try:
        check.run(case)
    except _NotShownError as reason:
        raise LookupError(str(reason)) from None
    except Broken as broken:
        return f"{check.promise} Expected: {broken.expected}. Got: {broken.got}."
    except (Hole, Stop) as problem:
        return problem.reason
    finally:
        listener.choose_calls_to_replay(case.trace)
    return ""


def find_replayable_check(exercise: Exercise, name: str) -> Check | None:
    """Return the named check if the board can replay it, or else None.

    A dry run of the check, up to its first call, decides that.
    """
    check = next((check for check in exercise.checks if check.name == name), None)
    if check is None or exercise.short not in INTERFACES:
        return None

    def stop_at_first_call(command: dict[str, Any], _: Serve | None = None, /) -> NoReturn:
        if command.get("name", "").endswith(".Workload"):  # its calls stay inside the answer's process
            raise _NotShownError
        raise _FirstCall

    try:
        check.run(_ReplayCase(stop_at_first_call, source=""))
    except _FirstCall:
        return check
    except _NotShownError:
        return None
    return None  # it never calls the answer, so there is nothing to show


class _FirstCall(Exception):  # noqa: N818  no fault
    """Raised to end a check's dry run at its first call to the learner's code."""


class _NotShownError(Exception):
    """A check can't be shown on the board, because it has hidden inputs or uses threads."""


class _ReplayCase(Case):
    """A `Case` for replaying a check on the board. It aborts a check that has hidden inputs or uses threads."""

    def hide(self, family: str, what: str = "script") -> NoReturn:
        """Abort the replay, because it would reveal the check's hidden inputs."""
        del what
        raise _NotShownError(f"the scripts of the family {family} are hidden")

    def meet(self, ask: str, *args: Any) -> NoReturn:
        """Abort the replay of a race test, because concurrent calls have no single order to show."""
        del ask, args
        raise _NotShownError("calls of several threads cannot be shown one after another")
