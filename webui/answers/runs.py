"""Keeps the latest runs of a learner's answers in memory, so that their pages can be shown again."""

import secrets
from collections import OrderedDict
from dataclasses import dataclass
from threading import BoundedSemaphore, Lock

from jobqueue.simulation.animation.animation import Animation

MAX_RECORDINGS = 40
MAX_CONCURRENT_RUNS = 2


@dataclass(frozen=True, slots=True)
class AnswerRun:
    """The animation and the printed output from one run of a learner's code for an exercise."""

    story: Animation
    exercise: str
    printed: str


class Recordings:
    """Keeps the most recent runs of learners' answers in memory, and drops the oldest when full."""

    def __init__(self) -> None:
        self._runs: OrderedDict[str, AnswerRun] = OrderedDict()
        self._lock = Lock()
        self.running = BoundedSemaphore(MAX_CONCURRENT_RUNS)  # `pages.play` holds it while an answer runs

    def add(self, run: AnswerRun) -> str:
        """Store a run, and return its random, unguessable id."""
        run_id = secrets.token_urlsafe(9)
        with self._lock:
            self._runs[run_id] = run
            while len(self._runs) > MAX_RECORDINGS:
                self._runs.popitem(last=False)
        return run_id

    def find(self, run_id: str) -> AnswerRun | None:
        """Return the run with this id, or None if it was dropped or never existed."""
        with self._lock:
            return self._runs.get(run_id)
