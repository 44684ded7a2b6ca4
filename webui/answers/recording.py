"""Turns the recording of a learner's own queue into an animation for the board. No Flask.

A recording is a list of frames. Each says how many log entries and violations existed at its instant.
`BeatWriter` reads the frames as it reads a simulation, and writes the beats: the animation's steps.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from exercises.playback.recording import Frame, Recording
from jobqueue import Event, EventLog, RetryPolicy
from jobqueue.simulation import Habits, Scenario
from jobqueue.simulation.animation.animation import Animation
from jobqueue.simulation.animation.beats import Beat, BeatWriter
from jobqueue.simulation.chronicle import EmptyPolls, Entry
from jobqueue.simulation.guarantees.checker import Violation
from jobqueue.simulation.narration import Sentence, narrate

_PLACEHOLDER_POLICY = RetryPolicy(max_attempts=1000, base_backoff_millis=0, max_backoff_millis=0)
"""A `Scenario` needs a retry policy, but not every recording has one."""


def story_of_recording(recording: Recording) -> Animation:
    """Return the animation of a recorded run of a learner's queue."""
    # The board draws a scenario's title and workers. Nothing is simulated, so the rest stays empty.
    scenario = Scenario(
        name=recording.exercise,
        title=recording.title,
        question=recording.question,
        story="",
        watch=(),
        policy=recording.promises.policy or _PLACEHOLDER_POLICY,
        workers=tuple(Habits(name) for name in _workers(recording)),
        tasks=(),
    )
    return Animation(
        scenario,
        names=("Your queue",),
        steps=tuple((beat,) for beat in _beats(recording)),  # a step has a beat for each queue shown
        parts=None,
        questions={},
        ending=recording.ending or "The story is over.",
        log=EventLog(),
    )


def _beats(recording: Recording) -> list[Beat]:
    """Show the frames to a `BeatWriter` one by one, and return the beats that it writes."""
    source = _Frames(recording, Frame(at=0, words="", entries=0, violations=0, statuses={}))
    writer = BeatWriter(source)
    for frame in recording.frames:
        has_new_entries = frame.entries != source.frame.entries
        beats_before = len(writer.beats)
        source.frame = frame
        writer.update()
        has_new_beats = len(writer.beats) != beats_before
        if frame.words and not has_new_entries and not has_new_beats:
            # Nothing moves in this frame, so its caption needs a beat of its own.
            writer.beats.append(Beat(at=frame.at, applied=0, moves=(), text=frame.words))
    return writer.beats


def _workers(recording: Recording) -> tuple[str, ...]:
    """Return all workers: those of the story, and any others that the log names."""
    named = [entry.worker_id for entry in recording.entries if isinstance(entry, Event) and entry.worker_id]
    return tuple(dict.fromkeys((*recording.workers, *named)))


@dataclass(slots=True)
class _Frames:
    """Presents a recording, up to its current `frame`, as the source from which an animation is built.

    `BeatWriter` also asks what only a simulation knows, such as which job is next. Those answers are empty.
    """

    recording: Recording
    frame: Frame

    def now(self) -> int:
        return self.frame.at

    def since(self, number: int) -> Sequence[Entry]:
        return self.recording.entries[number : self.frame.entries]

    def empty_polls(self) -> Sequence[EmptyPolls]:
        return ()

    def violations(self) -> Sequence[Violation]:
        return self.recording.violations[: self.frame.violations]

    def sentence(self, entry: Entry) -> Sentence:
        """Return the sentence for a log entry, without "of N" attempts: the queue's maximum is unknown."""
        sentence = narrate(entry, 0)  # with a maximum of 0, "attempt 2 of 0" becomes "attempt 2" below
        return replace(sentence, text=sentence.text.replace(" of 0", ""))

    def work_millis(self, worker: str, job_id: str, generation: int) -> int | None:
        del worker, job_id, generation
        return None

    def next_up(self) -> list[str]:
        return []

    def bands(self) -> Iterable[tuple[str, str, int]]:
        return ()

    def aged(self, job_id: str) -> str | None:
        del job_id
        return None
