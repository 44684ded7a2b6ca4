"""Turns the recording of a learner's own queue into an animation for the board. No Flask.

A recording is a list of frames. Each says how many log entries and violations existed at its instant.
`BeatWriter` reads the frames as it reads a simulation, and writes the beats: the animation's steps.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from exercises.playback.recording import PlaybackFrame, Recording
from jobqueue import Event, EventLog, RetryPolicy
from jobqueue.simulation import Habits, Scenario
from jobqueue.simulation.animation.animation import Animation
from jobqueue.simulation.animation.beats import Beat, BeatWriter
from jobqueue.simulation.animation.source import Source
from jobqueue.simulation.chronicle import Entry
from jobqueue.simulation.guarantees.checker import Violation
from jobqueue.simulation.narration import Sentence, narrate

_PLACEHOLDER_POLICY = RetryPolicy(max_attempts=1000, base_backoff_millis=0, max_backoff_millis=0)
"""A `Scenario` needs a retry policy, but not every recording has one."""


def build_recording_animation(recording: Recording) -> Animation:
    """Return the animation of a recorded run of a learner's queue."""
    # The board draws a scenario's title and workers. Nothing is simulated, so the rest stays empty.
    scenario = Scenario(
        name=recording.exercise,
        title=f"Your {recording.exercise.partition('_')[0]} code: {recording.title}",
        question=recording.question,
        story="",
        watch=(),
        policy=recording.promises.policy or _PLACEHOLDER_POLICY,
        workers=tuple(Habits(name) for name in _list_worker_names(recording)),
        tasks=(),
    )
    return Animation.of_one_queue(
        scenario,
        _build_beats(recording),
        queue_name="Your queue",
        ending=recording.ending or "The story is over.",
        log=EventLog(),
    )


def _build_beats(recording: Recording) -> list[Beat]:
    """Convert a recording's frames to beats, which are the steps of an animation."""
    source = _RecordingSource(recording, PlaybackFrame(at=0, entries=0, violations=0, statuses={}))
    writer = BeatWriter(source)
    for frame in recording.frames:
        source.frame = frame
        writer.update()
    return writer.finish()


def _list_worker_names(recording: Recording) -> tuple[str, ...]:
    """Return the names of the story's workers, and of any other workers in the recording's log."""
    named = [entry.worker_id for entry in recording.entries if isinstance(entry, Event) and entry.worker_id]
    return tuple(dict.fromkeys((*recording.workers, *named)))


@dataclass(slots=True)
class _RecordingSource(Source):
    """Supplies a recording's log entries and violations to the `BeatWriter` that builds its animation.

    Only those up to the current `frame` are visible. `_build_beats` advances `frame`.
    """

    recording: Recording
    frame: PlaybackFrame

    def now(self) -> int:
        return self.frame.at

    def entries_after(self, count: int) -> Sequence[Entry]:
        return self.recording.entries[count : self.frame.entries]

    def violations(self) -> Sequence[Violation]:
        return self.recording.violations[: self.frame.violations]

    def sentence(self, entry: Entry) -> Sentence:
        return narrate(entry, max_attempts=None)
