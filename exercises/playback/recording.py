"""`Recording`, the finished playback that the board shows, and `Recorder`, which collects it step by step."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from jobqueue.simulation.chronicle import Entry
from jobqueue.simulation.guarantees.checker import GuaranteeChecker, Violation
from jobqueue.simulation.scenario import Promises

MAX_FRAMES = 300


@dataclass(frozen=True, slots=True)
class PlaybackFrame:
    """One step of a playback.

    Attributes:
        at: its time.
        entries: how many of the recording's entries have happened by then.
        violations: how many of its violations have been found by then.
        statuses: each job's state, by id.
    """

    at: int
    entries: int
    violations: int
    statuses: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Recording:
    """The full playback of a learner's queue.

    Attributes:
        exercise: the exercise's id.
        title: the story's title.
        question: the story's question.
        promises: the guarantees that the queue was held to.
        workers: the names of the story's workers.
        frames: its steps.
        entries: the queue's events, and the story's notes.
        violations: the guarantees that it broke.
        ending: why it stopped early, or "".
        printed: what the answer printed.
    """

    exercise: str
    title: str
    question: str
    promises: Promises
    workers: tuple[str, ...]
    frames: tuple[PlaybackFrame, ...]
    entries: tuple[Entry, ...]
    violations: tuple[Violation, ...]
    ending: str = ""
    printed: str = ""


@dataclass(slots=True)
class Recorder:
    """Collects the log entries and frames of a playback while it runs."""

    watch: GuaranteeChecker
    workers: tuple[str, ...]
    entries: list[Entry] = field(default_factory=list)
    frames: list[PlaybackFrame] = field(default_factory=list)

    def add(self, entry: Entry) -> None:
        """Append a log entry."""
        self.entries.append(entry)

    def add_frame(self, at: int, statuses: Mapping[str, str]) -> None:
        """Append a frame with the current state, unless there are `MAX_FRAMES` already."""
        if len(self.frames) < MAX_FRAMES:
            violations = len(self.watch.violations)
            self.frames.append(PlaybackFrame(at, len(self.entries), violations, dict(statuses)))

    def finish(self, exercise: str, *, title: str, question: str, ending: str, printed: str) -> Recording:
        """Return the finished `Recording`, which has at least one frame."""
        # A playback can break off in the middle of a step, which then has entries but no frame yet.
        if not self.frames or len(self.entries) > self.frames[-1].entries:
            at = self.entries[-1].at if self.entries else 0
            self.add_frame(at, statuses=self.frames[-1].statuses if self.frames else {})
        return Recording(
            exercise=exercise,
            title=title,
            question=question,
            promises=self.watch.promises,
            workers=self.workers,
            frames=tuple(self.frames),
            entries=tuple(self.entries),
            violations=self.watch.violations,
            ending=ending,
            printed=printed,
        )
