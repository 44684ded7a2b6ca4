"""Turns the recording of a learner's own queue into an animation for the board. No Flask."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from exercises.playback.events import Frame, Recording
from jobqueue import Event, EventLog, RetryPolicy
from jobqueue.simulation import Habits, Scenario
from jobqueue.simulation.animation.animation import Animation
from jobqueue.simulation.animation.beats import Beat, BeatWriter
from jobqueue.simulation.chronicle import EmptyPolls, Entry
from jobqueue.simulation.guarantees.checker import Violation
from jobqueue.simulation.narration import Sentence, narrate

_UNKNOWN = RetryPolicy(max_attempts=1000, base_backoff_millis=0, max_backoff_millis=0)


def story_of_recording(recording: Recording) -> Animation:
    """Return the animation of a recorded run of a learner's queue."""
    scenario = Scenario(
        name=recording.exercise,
        title=recording.title,
        question=recording.question,
        story="",
        watch=(),
        policy=recording.promises.policy or _UNKNOWN,
        workers=tuple(Habits(name) for name in _workers(recording)),
        tasks=(),
    )
    source = _Frames(recording, Frame(0, "", 0, 0, {}))
    writer = BeatWriter(source)
    for frame in recording.frames:
        is_quiet = frame.entries == source.frame.entries
        before = len(writer.beats)
        source.frame = frame
        writer.look()
        if frame.words and is_quiet and len(writer.beats) == before:
            writer.beats.append(Beat(frame.at, 0, (), frame.words))
    steps = tuple((beat,) for beat in writer.beats)
    ending = recording.ending or "The story is over."
    return Animation(scenario, ("Your queue",), steps, None, {}, ending, EventLog())


def _workers(recording: Recording) -> tuple[str, ...]:
    """Return all workers: those of the story, and any others that the log names."""
    named = [entry.worker_id for entry in recording.entries if isinstance(entry, Event) and entry.worker_id]
    return tuple(dict.fromkeys((*recording.workers, *named)))


@dataclass(slots=True)
class _Frames:
    """Presents a recording, up to its current `frame`, as the source from which an animation is built."""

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
        sentence = narrate(entry, 0)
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
