"""Keeps each browser tab's free play session, with its button presses and the loaded answer.

The answer stays loaded between requests, so a press takes effect immediately. Nothing runs between requests:
each one advances the simulation, and returns. After a save, the presses are replayed on the new code.
"""

import tempfile
import weakref
from collections import OrderedDict, deque
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from threading import Lock
from typing import NamedTuple

from exercises.grader.judging.catalogue import Exercise
from exercises.grader.running import Answer, AnswerSession, Host, remove_tree
from jobqueue import ManualClock
from webui.picture.workers import TICK
from webui.workbench.revisions import UNREADABLE_FRAME, Revision
from webui.workbench.scenes.answer_calls import AnswerCalls, CallError
from webui.workbench.scenes.free_play import PRESSES, FreePlaySimulation
from webui.workbench.scenes.part_one import (
    CANNOT_RUN_ERRORS,
    POLICY,
    REPLAY_SPEED,
    build_cannot_run_caption,
    end_scene_with_error,
)
from webui.workbench.scenes.paying import PayingWorld
from webui.workbench.scenes.remote_queue import LIMITS
from webui.workbench.scenes.world import STARTING_FRAME, Caption, Frame

MAX_RUNNING_PLAYS = 3  # each running session has a process
MAX_STORED_PLAYS = 50  # each stored session keeps its presses and its last frame
MAX_PRESSES = 60  # in one minute
MAX_OUTPUT_CHARS = 2000  # only the latest output is shown
_TOO_MANY_TABS_CAPTION = Caption(
    "This simulation was stopped.", f"Only {MAX_RUNNING_PLAYS} browser tabs can run free play at the same time."
)
_PROCESS_LIMITS = replace(LIMITS, total_seconds=120.0)  # the system ends a process that computes for longer


class ButtonPress(NamedTuple):
    """A button press, with the simulated time at which it was made."""

    at: int
    move: str


class FreePlayRun:
    """One free play simulation on one version of the answer.

    It keeps the answer's process alive until the simulation is over.
    """

    def __init__(self, exercise: Exercise, answer: Answer) -> None:
        self._exercise = replace(exercise, limits=LIMITS)
        self._answer = answer
        self._host = Host(Path(tempfile.mkdtemp(prefix="jobkit-")))
        self._end = weakref.finalize(self, _stop_and_remove_host, self._host)  # also when the board stops
        self._printed = ""
        self.goals: set[str] = set()

        session = AnswerSession(replace(exercise, limits=_PROCESS_LIMITS), answer, self._host)
        try:
            session.begin_check("free play")
            clock = ManualClock()
            self._minute = FreePlaySimulation(PayingWorld(AnswerCalls(session, clock, POLICY), clock))
        except CANNOT_RUN_ERRORS as problem:
            self.frame = Frame(build_cannot_run_caption(problem, session), printed=session.printed())
            self.close()
            return
        self.goals = self._minute.goals
        self.apply_action(FreePlaySimulation.begin)

    @property
    def is_over(self) -> bool:
        """Whether the simulation has reached its time limit of one minute, or an error has ended it."""
        return not self._end.alive

    def apply_action(self, action: Callable[[FreePlaySimulation], None]) -> None:
        """Apply an action to the simulation, and update `frame`.

        Do nothing if the simulation is over.
        """
        if self.is_over:
            return
        world = self._minute.world
        session = AnswerSession(self._exercise, self._answer, self._host)  # a pause must not use up its time
        world.queue.session = session
        has_ended = True
        try:
            session.begin_output()
            action(self._minute)
            has_ended = self._minute.is_over
        except CallError as error:
            end_scene_with_error(error, world)
        except CANNOT_RUN_ERRORS as problem:
            world.caption = build_cannot_run_caption(problem, session)
        world.add_frame()
        self._printed = (self._printed + session.printed())[-MAX_OUTPUT_CHARS:]
        self.frame = replace(world.frames.pop(), printed=self._printed)
        if has_ended:
            self.close()

    def close(self) -> None:
        """End the answer's process."""
        self._end()


def _stop_and_remove_host(host: Host) -> None:
    host.end()
    remove_tree(str(host.folder))


class PlayState(NamedTuple):
    """The state of a free play session that the page shows."""

    frame: Frame = STARTING_FRAME
    has_begun: bool = False
    is_over: bool = False
    is_paused: bool = False
    is_replaying: bool = False
    presses: int = 0


class FreePlaySession:
    """One browser tab's free play session."""

    def __init__(self, goals: set[str]) -> None:
        self._goals = goals
        self._run: FreePlayRun | None = None
        self._revision_id = ""
        self._made: list[ButtonPress] = []  # in this run
        self._to_replay = deque[ButtonPress]()
        self._is_paused = False
        self._lock = Lock()

    def handle_move(self, exercise: Exercise, revision: Revision, move: str) -> PlayState:
        """Apply a move that the page has posted, and return the new state.

        If the answer has a new revision, restart the simulation instead.
        """
        if revision.answer is None:
            return PlayState(UNREADABLE_FRAME, has_begun=True, is_over=True)
        with self._lock:
            if self._run is None or revision.id != self._revision_id or move in {"again", "reset"}:
                self._close_run()
                self._to_replay = deque([] if move == "reset" else [*self._made, *self._to_replay])
                self._made = []
                self._is_paused = False
                self._revision_id = revision.id
                self._run = FreePlayRun(exercise, revision.answer)
                self._run.apply_action(self._replay_presses)
            else:
                self._apply_move(self._run, move)

            run = self._run
            self._goals |= run.goals
            is_replaying = bool(self._to_replay) and not run.is_over
            presses = len(self._made) + len(self._to_replay)
            return PlayState(run.frame, True, run.is_over, self._is_paused, is_replaying, presses)  # noqa: FBT003

    @property
    def is_running(self) -> bool:
        """Whether the session has a process, or will start one at its next move."""
        return self._run is None or not self._run.is_over

    def close(self) -> None:
        """End the answer's process.

        If the browser tab is still open, it shows why the simulation stopped, and can replay its presses.
        """
        with self._lock:
            if self._run and not self._run.is_over:
                self._run.frame = replace(self._run.frame, caption=_TOO_MANY_TABS_CAPTION)
            self._close_run()

    def _close_run(self) -> None:
        if self._run:
            self._run.close()

    def _apply_move(self, run: FreePlayRun, move: str) -> None:
        if move in {"pause", "play"}:
            self._is_paused = move == "pause"
        elif move == "step":
            self._is_paused = True
            run.apply_action(lambda minute: self._advance_ticks(minute, 1000 // TICK))
        elif move == "tick" and not self._is_paused:
            run.apply_action(self._handle_tick)
        elif move in PRESSES and len(self._made) < MAX_PRESSES and not run.is_over:
            self._to_replay.clear()  # the learner takes over from a replay
            self._made.append(ButtonPress(run.frame.now, move))
            run.apply_action(lambda minute: minute.apply_button_press(move))

    def _handle_tick(self, minute: FreePlaySimulation) -> None:
        is_hurrying = self._to_replay and not minute.is_result_still_unread
        self._advance_ticks(minute, REPLAY_SPEED if is_hurrying else 1)

    def _advance_ticks(self, minute: FreePlaySimulation, ticks: int) -> None:
        for _ in range(ticks):
            if not minute.is_over:
                minute.tick()
                self._replay_presses(minute)

    def _replay_presses(self, minute: FreePlaySimulation) -> None:
        """Replay the recorded button presses whose time has come.

        Their captions don't replace a result that the learner is still reading.
        """
        while self._to_replay and self._to_replay[0].at <= minute.world.clock.now():
            self._made.append(self._to_replay.popleft())
            caption = minute.world.caption
            minute.apply_button_press(self._made[-1].move)
            if minute.is_result_still_unread:
                minute.world.caption = caption


class FreePlaySessions:
    """A board's most recent free play sessions, and the goals that any of them has reached."""

    def __init__(self) -> None:
        self.goals: set[str] = set()
        self._plays = OrderedDict[str, FreePlaySession]()
        self._lock = Lock()

    def get_or_create(self, name: str) -> FreePlaySession:
        """Return the session with this name, and create it if necessary.

        If too many sessions are running, stop the one that has been idle longest.
        """
        with self._lock:
            play = self._plays.pop(name, None) or FreePlaySession(self.goals)
            self._plays[name] = play
            running = [other for other in self._plays.values() if other.is_running]
            for oldest in running[:-MAX_RUNNING_PLAYS]:
                oldest.close()
            if len(self._plays) > MAX_STORED_PLAYS:
                _name, forgotten = self._plays.popitem(last=False)
                forgotten.close()
            return play
