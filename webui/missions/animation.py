"""Turns a play of a mission into an animation for the stage, with one or more beats for each move.

The stage is the board's animated picture, and a beat is one moment on it, with a caption.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from exercises.missions.mission import POLLING_VERBS, Mission, Move
from exercises.missions.play import Play
from exercises.missions.rules import Line, rule_of
from exercises.missions.words import as_sentence
from jobqueue.display.notes import Entry
from jobqueue.model import JobStatus
from jobqueue.simulation.guarantees.checker import Violation
from jobqueue.simulation.narration import Sentence, narrate
from webui.stories.animation import moves as motions
from webui.stories.animation.animation import Animation
from webui.stories.animation.beats import Beat, BeatWriter
from webui.stories.animation.source import MAX_JOBS_IN_LINE, Source
from webui.stories.animation.stage_state import RUNNING, StageState

Motion = motions.Move
"""One change of the picture within a beat. In this file, a `Move` is only ever what the learner chooses."""


@dataclass(frozen=True, slots=True)
class StagedPlay:
    """A play of a mission, together with its animation.

    Args:
        play: the mission's state after all moves.
        animation: what the stage shows.
        beats_before_last_move: the number of beats that the learner has already seen.
    """

    play: Play
    animation: Animation
    beats_before_last_move: int

    def beats_of_last_move(self) -> list[Beat]:
        """Return the animation steps (beats) that the learner's last move added."""
        return self.animation.beats()[self.beats_before_last_move :]

    def rule(self) -> list[Line]:
        """Return the code listing beside the play, with the lines that the last move executed marked."""
        if not self.play.steps:
            return rule_of(self.play, set())
        triggers: set[str] = {self.play.steps[-1].move.verb}
        for beat in self.beats_of_last_move():
            triggers |= beat.kinds
        return rule_of(self.play, triggers)


def staged(mission: Mission, moves: Iterable[Move], *, on_right_queue: bool = False) -> StagedPlay:
    """Play the learner's moves, and return the resulting play together with its animation.

    By default, the moves are played on the mission's flawed queue.

    Raises:
        ValueError: a move isn't possible when its turn comes.
    """
    play = Play(mission, right=on_right_queue)
    writer = BeatWriter(_PlaySource(play))
    writer.update()  # the jobs that are there before the first move
    beats_before_last_move = 0
    for move in moves:
        beats_before_last_move = len(writer.beats)
        _make_and_animate_move(move, play, writer)

    beats = _drop_steps_after_violation(writer.beats)
    animation = Animation.of_one_queue(
        mission.scenario(),
        beats,
        queue_name="The correct queue" if on_right_queue else mission.title,
        ending="" if beats else "Nothing has happened yet, and the queue is empty. Choose a move.",
        log=play.log,
    )
    return StagedPlay(play, animation, beats_before_last_move)


def _make_and_animate_move(move: Move, play: Play, writer: BeatWriter) -> None:
    """Make a move, and add at least one animation step (beat) for it to `writer`."""
    remark = play.make(move).remark
    moves_made = len(play.steps)

    if move.verb == "restarts":
        # No event records a restart. Its beat comes before the update's: if the restart has broken the
        # guarantee, the update writes the beat that says so, and the animation ends there.
        before_restart = StageState.after(play.mission.workers, writer.beats)
        writer.add_extra(
            _build_step_without_queue_event(play, _animate_state_lost_in_restart(before_restart, play), remark)
        )
        writer.update(user_actions=moves_made)
        return

    new_beats = writer.update(user_actions=moves_made)
    if not new_beats:
        beat_motions = motions.one_empty_poll(move.who, play.now()) if move.verb in POLLING_VERBS else []
        text = remark or f"{as_sentence(move.text)} Nothing else happens."
        writer.add_extra(_build_step_without_queue_event(play, beat_motions, text))
    elif remark:
        writer.extend_last_text(remark)


def _build_step_without_queue_event(play: Play, beat_motions: Iterable[Motion], text: str) -> Beat:
    """Return an animation step (beat) at the current time, for a move that caused no queue event."""
    ready_jobs = tuple(play.queue.next_up(MAX_JOBS_IN_LINE))
    return Beat(play.now(), user_actions=len(play.steps), moves=tuple(beat_motions), text=text, line=ready_jobs)


def _animate_state_lost_in_restart(stage_state: StageState, play: Play) -> list[Motion]:
    """Return the animation events that remove each job and lease that the queue lost in a restart."""
    statuses = {job.id: job.status for job in play.jobs()}
    forgotten = []
    for job in stage_state.jobs.values():
        if job.id not in statuses:
            forgotten += motions.forgotten_job(job.id)
        elif job.state == RUNNING and statuses[job.id] is not JobStatus.RUNNING:
            forgotten += motions.forgotten_lease(job.id)
    return forgotten


def _drop_steps_after_violation(beats: Sequence[Beat]) -> list[Beat]:
    """Return the animation steps up to and including the first one that breaks the guarantee.

    That step's text is replaced by a description of the violation. Without a violation, all steps are returned.
    """
    for index, beat in enumerate(beats):
        if beat.broken:
            (broken,) = beat.broken  # `_PlaySource` reports one violation at most
            return [*beats[:index], replace(beat, text=as_sentence(broken.sentence))]
    return list(beats)


@dataclass(frozen=True, slots=True)
class _PlaySource(Source):
    """An adapter through which a `BeatWriter` reads the state and the events of a `Play`."""

    play: Play

    def now(self) -> int:
        return self.play.now()

    def entries_after(self, count: int) -> Sequence[Entry]:
        return self.play.chronicle.since(count)

    def violations(self) -> Sequence[Violation]:
        """Return the violation of the mission's own guarantee, if any.

        Violations of other guarantees are ignored.
        """
        return () if self.play.violation is None else (self.play.violation,)

    def sentence(self, entry: Entry) -> Sentence:
        mission = self.play.mission
        flaw = None if self.play.right else mission.flaw
        return narrate(entry, mission.policy.max_attempts, flaw)

    def next_up(self) -> list[str]:
        return self.play.queue.next_up(MAX_JOBS_IN_LINE)
