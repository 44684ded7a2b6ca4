"""Runs a learner's queue through a story or a check, and records every step for the board.

A story uses simulated workers. A check is replayed up to the step at which it fails. The answer runs in its own
process, with limits, and that process has ended when the recording is returned.
"""

import time
from collections.abc import Callable
from contextlib import closing
from dataclasses import replace
from typing import Any, NoReturn

from exercises.grader.judging.case import Broken, Case, Hole, Stop
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.check import Check
from exercises.grader.process.answer_process import AnswerProcess, Limits, Serve, Stopped
from exercises.grader.process.workspace import working_folder
from exercises.playback.answer_queue import AnswerEndedError, AnswerQueue
from exercises.playback.conversation import Listener
from exercises.playback.events import MOST_FRAMES, Frame, Recorder, Recording
from exercises.playback.interfaces import INTERFACES, STORIES
from jobqueue import ManualClock
from jobqueue.simulation import World, find_scenario
from jobqueue.simulation.chronicle import Entry
from jobqueue.simulation.guarantees.checker import GuaranteeChecker
from jobqueue.simulation.scenario import Promises, Scenario

LIMITS = Limits(call_seconds=1.0, total_seconds=4.0)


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


class _Conversation:
    """Sends commands to the answer's process, within one time budget for the whole playback.

    The answer's and the simulation's computing time count. Waiting for a busy machine doesn't, or a correct
    answer could fail.
    """

    def __init__(self, process: AnswerProcess, limits: Limits) -> None:
        self._process = process
        self._limits = limits
        self._began = time.thread_time()

    def ask(self, command: dict[str, Any], serve: Serve | None = None, /) -> dict[str, Any]:
        """Send a command and return the reply. Raise `Stopped` if the time budget runs out."""
        used = self._process.used_seconds + time.thread_time() - self._began
        left = self._limits.total_seconds - used
        if left <= 0:
            raise Stopped("The time for the whole playback is used up.")
        return self._process.ask(command, min(left, self._limits.call_seconds), serve)


def play_scenario(exercise: Exercise, source: str, name: str) -> Recording:
    """Run the named story of the board on a learner's queue, and return the recording.

    Raises:
        LookupError: the exercise's queue cannot play it.
    """
    if name not in STORIES.get(exercise.short, ()):
        raise LookupError(f"{exercise.short} cannot play {name[:40]!a}")
    interface = INTERFACES[exercise.short]
    scenario = find_scenario(name)
    policy = interface.played(scenario.policy)
    scenario = replace(scenario, policy=policy)
    workers = dict.fromkeys(worker.name for worker in scenario.workers)
    recorder = Recorder(GuaranteeChecker(Promises.of(scenario)), workers=workers)

    def play(conversation: _Conversation) -> str:
        ask = conversation.ask
        world = _AnswerWorld(scenario, lambda clock: AnswerQueue(ask, clock, interface, source, policy))
        recorder.watch = world.watch  # the first one stays only if the answer fails to start
        add_to_chronicle = world.chronicle.add

        def add_to_both(entry: Entry) -> None:
            recorder.add(entry)
            add_to_chronicle(entry)

        # The replaced method gets only the notes, such as crashes: the world has subscribed the original to
        # the queue already. So the recorder needs a subscription of its own for the queue's events.
        world.chronicle.add = add_to_both  # type: ignore[method-assign]
        world.queue.subscribe(recorder.add)
        while len(recorder.frames) < MOST_FRAMES:
            statuses = {job.id: str(job.status) for job in world.jobs()}
            recorder.frame(world.now(), words="", statuses=statuses)
            if not world.step():
                return ""
        return f"The story is longer than {MOST_FRAMES} steps; the rest is not shown."

    ending, printed = _run(exercise, source, play)
    return _recording(
        exercise, recorder, title=scenario.title, question=scenario.question, ending=ending, printed=printed
    )


class _NotShown(Exception):  # noqa: N818  no fault
    """Raised when a check can't be shown on the board, because it has hidden inputs or uses threads."""


class _OpenCase(Case):
    """A `Case` for replaying a check on the board. It aborts a check that has hidden inputs or uses threads."""

    def hide(self, family: str, what: str = "script") -> NoReturn:
        """Raise `_NotShown`, because a playback would reveal the check's hidden inputs."""
        del what
        raise _NotShown(f"the scripts of the family {family} are hidden")

    def meet(self, ask: str, *args: Any) -> NoReturn:
        """Raise `_NotShown`, because concurrent calls have no single order for the board to show."""
        del ask, args
        raise _NotShown("calls of several threads cannot be shown one after another")


class _Begun(Exception):  # noqa: N818  no fault
    """Raised at a check's first call to the answer, to end a dry run of the check."""


def shown_check(exercise: Exercise, name: str) -> Check | None:
    """Return the named check if the board can replay it, else None. A dry run up to its first call decides."""
    check = next((check for check in exercise.checks if check.name == name), None)
    if check is None or exercise.short not in INTERFACES:
        return None

    def ask(_: dict[str, Any], __: Serve | None = None, /) -> NoReturn:
        raise _Begun

    try:
        check.run(_OpenCase(ask, source=""))
    except _Begun:
        return check
    except _NotShown:
        return None
    return None  # it never calls the answer, so there is nothing to show


def play_check(exercise: Exercise, source: str, name: str) -> Recording:
    """Run one check on a learner's queue, and return a recording of its steps for the board.

    Raises:
        LookupError: there is no such check, or the exercise's queue cannot be shown.
    """
    check = shown_check(exercise, name)
    if check is None:
        raise LookupError(f"{exercise.short} has no check {name[:40]!a} that can be shown")
    listener = Listener(INTERFACES[exercise.short])

    def play(conversation: _Conversation) -> str:
        def ask(command: dict[str, Any], serve: Serve | None = None, /) -> dict[str, Any]:
            reply = conversation.ask(command, serve)
            listener.heard(command, reply, case)
            return reply

        case = _OpenCase(ask, source)
        try:
            check.run(case)
        except _NotShown as reason:
            raise LookupError(str(reason)) from None
        except Broken as broken:
            return f"{check.promise} Expected: {broken.expected}. Got: {broken.got}."
        except (Hole, Stop) as problem:
            return problem.reason
        finally:
            listener.conclude(case)
        return ""

    ending, printed = _run(exercise, source, play)
    return _recording(
        exercise, listener.recorder, title=check.promise, question=check.about, ending=ending, printed=printed
    )


def _run(exercise: Exercise, source: str, play: Callable[[_Conversation], str]) -> tuple[str, str]:
    """Load the answer in a new process and call `play`. Return why it stopped early, or "", and its output."""
    with working_folder() as folder:
        try:
            process = AnswerProcess(exercise.folder, LIMITS, folder)
        except Stopped as stopped:
            return stopped.reason, ""
        with closing(process):
            try:
                conversation = _Conversation(process, LIMITS)
                process.begin_output()
                load = {
                    "do": "load",
                    "source": source,
                    "path": f"{exercise.id}.py",
                    "threads": exercise.threads,
                }
                reply = conversation.ask(load)
                if reply["kind"] != "value":
                    said = f"{reply.get('error', 'An error')}: {reply.get('message', '')}"
                    return f"Your file cannot be executed. {said}", ""
                return play(conversation), process.printed()
            except AnswerEndedError as ended:
                return str(ended), ""
            except Stopped as stopped:
                return stopped.reason, ""


def _recording(
    exercise: Exercise, recorder: Recorder, *, title: str, question: str, ending: str, printed: str
) -> Recording:
    """Return what was recorded, with at least one frame."""
    last = (
        recorder.frames[-1] if recorder.frames else Frame(at=0, words="", entries=0, violations=0, statuses={})
    )
    if not recorder.frames or len(recorder.entries) > last.entries:
        # The playback broke off in the middle of a step, so that step has no frame yet.
        recorder.frame(recorder.entries[-1].at if recorder.entries else 0, "", last.statuses)
    return Recording(
        exercise.id,
        title,
        question,
        recorder.watch.promises,
        tuple(recorder.workers),
        tuple(recorder.frames),
        tuple(recorder.entries),
        recorder.watch.violations,
        ending,
        printed,
    )
