"""Turns a play of a mission into an animation for the stage: each move becomes one or more beats.

The stage is the board's animated picture, and a beat is one moment on it, with a caption. A `Move` is what the
learner chooses. What the picture does in a beat is called a `Motion` here.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from jobqueue.model import JobStatus
from jobqueue.simulation.animation.animation import Animation
from jobqueue.simulation.animation.beats import Beat, BeatWriter
from jobqueue.simulation.animation.moves import Move as Motion
from jobqueue.simulation.animation.scene import RUNNING, Scene
from jobqueue.simulation.animation.source import MOST_IN_LINE
from jobqueue.simulation.chronicle import EmptyPolls, Entry
from jobqueue.simulation.guarantees.checker import Violation
from jobqueue.simulation.missions.mission import POLLING_VERBS, Mission, Move
from jobqueue.simulation.missions.play import Play, Step
from jobqueue.simulation.missions.words import as_sentence
from jobqueue.simulation.narration import Sentence, narrate


@dataclass(frozen=True, slots=True)
class StagedPlay:
    """A play of a mission, together with its animation.

    Args:
        play: the mission's state after all moves.
        story: the animation that the stage shows.
        begins: the number of steps that were shown before the last move.
    """

    play: Play
    story: Animation
    begins: int


def staged(mission: Mission, moves: Iterable[Move], *, right: bool = False) -> StagedPlay:
    """Play these moves, and return what the stage shows of it.

    Raises:
        ValueError: one of them isn't possible when its turn comes.
    """
    play = Play(mission, right=right)
    writer = BeatWriter(_PlaySource(play))
    writer.update()  # the jobs that are there before the first move
    last_move_begins = 0
    for number, move in enumerate(moves, 1):
        last_move_begins = len(writer.beats)
        _add_beats(writer, play, play.make(move), number)

    beats = _up_to_the_violation(writer.beats)
    animation = Animation(
        scenario=mission.scenario(),
        names=("The right queue" if right else mission.title,),
        steps=tuple((beat,) for beat in beats),  # a step has one beat for each queue on the stage
        parts=None,
        questions={},
        ending="" if beats else "Nothing has happened yet, and the queue is empty. Choose a move.",
        log=play.log,
    )
    return StagedPlay(play, animation, last_move_begins)


def _add_beats(writer: BeatWriter, play: Play, step: Step, number: int) -> None:
    """Add at least one beat for the move that was just made, which is the play's `number`-th."""
    if step.move.verb == "restarts":
        writer.beats.append(_restart(play, writer.beats, number, step.remark))
        writer.update(number)
        return

    beats_before = len(writer.beats)
    writer.update(number)
    if len(writer.beats) == beats_before:
        writer.beats.append(_uneventful(play, number, step))
    elif step.remark:
        last = writer.beats[-1]
        writer.beats[-1] = replace(last, text=f"{last.text} {step.remark}")


def _up_to_the_violation(beats: Sequence[Beat]) -> list[Beat]:
    """End the beats with the one that breaks the guarantee, if any does. Its text then says what is broken."""
    for index, beat in enumerate(beats):
        if beat.broken:
            text = "".join(as_sentence(phrase) for _, phrase in beat.broken)
            return [*beats[:index], replace(beat, text=text)]
    return list(beats)


def _beat(play: Play, number: int, motions: Iterable[Motion], text: str) -> Beat:
    """Return a beat at the play's current instant, for a move that caused no queue event."""
    line = tuple(play.queue.next_up(MOST_IN_LINE))
    return Beat(at=play.now(), applied=number, moves=tuple(motions), text=text, line=line)


def _uneventful(play: Play, number: int, step: Step) -> Beat:
    """Return the beat for a move that changed nothing on the stage, such as a poll that got no job."""
    motions = list[Motion]()
    if step.move.verb in POLLING_VERBS:
        motions.append({"kind": "empty", "worker": step.move.who, "every": 0, "until": play.now()})
    text = step.remark or f"{as_sentence(step.move.text)} Nothing else happens."
    return _beat(play, number, motions, text)


def _restart(play: Play, beats: Sequence[Beat], number: int, text: str) -> Beat:
    """Return the beat for a queue restart, with moves for the jobs and leases that the queue forgot."""
    known = {job.id: job.status for job in play.jobs()}
    motions = list[Motion]()
    for job in Scene.after(play.mission.workers, beats).jobs.values():
        if job.id not in known:
            motions.append({"kind": "drop", "job": job.id})
        elif job.state == RUNNING and known[job.id] is not JobStatus.RUNNING:
            motions += [{"kind": "expire", "job": job.id}, {"kind": "rest", "job": job.id}]
    return _beat(play, number, motions, text)


@dataclass(frozen=True, slots=True)
class _PlaySource:
    """Adapts a mission in play to `Source`, so that a `BeatWriter` can animate it.

    `animation/source.py` describes the methods. A mission has no polling loops and shows no aging, so those
    answers are empty.
    """

    play: Play

    def now(self) -> int:
        return self.play.now()

    def since(self, number: int) -> Sequence[Entry]:
        return self.play.chronicle.since(number)

    def empty_polls(self) -> Sequence[EmptyPolls]:
        return ()

    def violations(self) -> Sequence[Violation]:
        """Return the violation of the mission's own guarantee, if any; other guarantees don't count."""
        return () if self.play.violation is None else (self.play.violation,)

    def sentence(self, entry: Entry) -> Sentence:
        mission = self.play.mission
        return narrate(entry, mission.policy.max_attempts, None if self.play.right else mission.flaw)

    def work_millis(self, worker: str, job_id: str, generation: int) -> int | None:
        """Return None: workers work as long as the learner lets them."""
        del worker, job_id, generation
        return None

    def next_up(self) -> list[str]:
        return self.play.queue.next_up(MOST_IN_LINE)

    def bands(self) -> Iterable[tuple[str, str, int]]:
        return ()

    def aged(self, job_id: str) -> str | None:
        del job_id
        return None
