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

from exercises.grader.judging.answer_session import Answer, AnswerSession
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.process.workspace import Host, remove_tree
from exercises.playback.limited_run import LIMITS
from jobqueue import ManualClock
from webui.front.workers import TICK
from webui.workbench.revisions import UNREADABLE_FRAME, Revision
from webui.workbench.scenes.answer_calls import AnswerCalls, CallError
from webui.workbench.scenes.free_play import PRESSES, Minute
from webui.workbench.scenes.part_one import CANNOT_RUN, POLICY, REPLAY_SPEED, end_with, why_it_cannot_run
from webui.workbench.scenes.paying import PayingWorld
from webui.workbench.scenes.world import STARTING_FRAME, Caption, Frame

MOST_PLAYS = 3  # each running session has a process
MOST_KEPT = 50  # each stored session keeps its presses and its last frame
MOST_PRESSES = 60  # in one minute
SHOWN_CHARACTERS = 2000  # only the latest output is shown
_GAVE_WAY = Caption(
    "This simulation was stopped.", f"Only {MOST_PLAYS} browser tabs can run free play at the same time."
)
_PROCESS_LIMITS = replace(LIMITS, total_seconds=120.0)  # the system ends a process that computes for longer


class Press(NamedTuple):
    """A button press, with the simulated time at which it was made."""

    at: int
    move: str


class Run:
    """One free play simulation on one version of the answer.

    It keeps the answer's process alive until the simulation is over.
    """

    def __init__(self, exercise: Exercise, answer: Answer) -> None:
        self._exercise = replace(exercise, limits=LIMITS)
        self._answer = answer
        self._host = Host(Path(tempfile.mkdtemp(prefix="jobkit-")))
        self._end = weakref.finalize(self, _clean_up, self._host)  # also when the board stops
        self._printed = ""
        self.goals: set[str] = set()

        session = AnswerSession(replace(exercise, limits=_PROCESS_LIMITS), answer, self._host)
        try:
            session.begin_check("free play")
            clock = ManualClock()
            self._minute = Minute(PayingWorld(AnswerCalls(session, clock, POLICY), clock))
        except CANNOT_RUN as problem:
            self.frame = Frame(why_it_cannot_run(problem, session), printed=session.printed())
            self.close()
            return
        self.goals = self._minute.goals
        self.do(Minute.begin)

    @property
    def is_over(self) -> bool:
        """Whether the minute has passed, or an error has ended it."""
        return not self._end.alive

    def do(self, action: Callable[[Minute], None]) -> None:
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
            end_with(error, world)
        except CANNOT_RUN as problem:
            world.caption = why_it_cannot_run(problem, session)
        world.add_frame()
        self._printed = (self._printed + session.printed())[-SHOWN_CHARACTERS:]
        self.frame = replace(world.frames.pop(), printed=self._printed)
        if has_ended:
            self.close()

    def close(self) -> None:
        """End the answer's process."""
        self._end()


def _clean_up(host: Host) -> None:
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


class Play:
    """One browser tab's free play session."""

    def __init__(self, goals: set[str]) -> None:
        self._goals = goals
        self._run: Run | None = None
        self._revision_id = ""
        self._made: list[Press] = []  # in this run
        self._to_replay = deque[Press]()
        self._is_paused = False
        self._lock = Lock()

    def move(self, exercise: Exercise, revision: Revision, move: str) -> PlayState:
        """Apply a move that the page has posted, and return the new state.

        If the answer has a new revision, restart the simulation instead.
        """
        if revision.answer is None:
            return PlayState(UNREADABLE_FRAME, has_begun=True, is_over=True)
        with self._lock:
            if self._run is None or revision.id != self._revision_id or move in {"again", "reset"}:
                self._close()
                self._to_replay = deque([] if move == "reset" else [*self._made, *self._to_replay])
                self._made = []
                self._is_paused = False
                self._revision_id = revision.id
                self._run = Run(exercise, revision.answer)
                self._run.do(self._replay_presses)
            else:
                self._make(self._run, move)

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
                self._run.frame = replace(self._run.frame, caption=_GAVE_WAY)
            self._close()

    def _close(self) -> None:
        if self._run:
            self._run.close()

    def _make(self, run: Run, move: str) -> None:
        if move in {"pause", "play"}:
            self._is_paused = move == "pause"
        elif move == "step":
            self._is_paused = True
            run.do(lambda minute: self._advance(minute, 1000 // TICK))
        elif move == "tick" and not self._is_paused:
            run.do(self._tick)
        elif move in PRESSES and len(self._made) < MOST_PRESSES and not run.is_over:
            self._to_replay.clear()  # the learner takes over from a replay
            self._made.append(Press(run.frame.now, move))
            run.do(lambda minute: minute.press(move))

    def _tick(self, minute: Minute) -> None:
        is_hurrying = self._to_replay and not minute.has_new_result
        self._advance(minute, REPLAY_SPEED if is_hurrying else 1)

    def _advance(self, minute: Minute, ticks: int) -> None:
        for _ in range(ticks):
            if not minute.is_over:
                minute.tick()
                self._replay_presses(minute)

    def _replay_presses(self, minute: Minute) -> None:
        """Replay the recorded button presses whose time has come.

        Their captions don't replace a result that the learner is still reading.
        """
        while self._to_replay and self._to_replay[0].at <= minute.world.clock.now():
            self._made.append(self._to_replay.popleft())
            caption = minute.world.caption
            minute.press(self._made[-1].move)
            if minute.has_new_result:
                minute.world.caption = caption


class Plays:
    """A board's most recent free play sessions, and the goals that any of them has reached."""

    def __init__(self) -> None:
        self.goals: set[str] = set()
        self._plays = OrderedDict[str, Play]()
        self._lock = Lock()

    def named(self, name: str) -> Play:
        """Return the session with this name, and create it if necessary.

        If too many sessions are running, stop the one that has been idle longest.
        """
        with self._lock:
            play = self._plays.pop(name, None) or Play(self.goals)
            self._plays[name] = play
            running = [other for other in self._plays.values() if other.is_running]
            for oldest in running[:-MOST_PLAYS]:
                oldest.close()
            if len(self._plays) > MOST_KEPT:
                _name, forgotten = self._plays.popitem(last=False)
                forgotten.close()
            return play
