"""Turns the events of a run into *beats*, the steps that the board's stage shows one at a time.

A beat is what people see as one thing: eight jobs submitted together, or a lease that expires and the backoff
that follows. It has one or more *moves* (`moves.py`) and a text (`beat_texts.py`). Most beats come from the
run's events. Three kinds have none: a waiting job becomes ready, a job ages, and a poll gets nothing.

    writer = BeatWriter(WorldSource(world))
    while world.step():
        writer.update()
    beats = writer.finish()
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from jobqueue.display.notes import Entry
from jobqueue.events import Event
from jobqueue.simulation.chronicle import EmptyPolls
from jobqueue.simulation.citations import Rule
from jobqueue.simulation.guarantees.checker import Violation
from jobqueue.simulation.narration import due
from jobqueue.wording import capitalised
from webui.stories.animation import beat_texts
from webui.stories.animation.moves import Move, begins_delay, empty_move, move_of
from webui.stories.animation.source import MAX_JOBS_IN_LINE, Source

Credit = tuple[tuple[str, int], ...]
"""Each tenant with its credit, in alphabetical order."""


class BrokenGuarantee(NamedTuple):
    """A guarantee's name, and a sentence on how it was broken."""

    name: str
    sentence: str


@dataclass(frozen=True, slots=True)
class Beat:
    """One step of one queue's animation, with the moves that are shown together and their narration.

    Args:
        at: the instant.
        user_actions: how often the user had acted by then.
        moves: the events that are animated together.
        text: what happened and why, in a sentence or two.
        rule: the rule behind it; None where none applies, or the queue has broken one.
        mark: a short label for a notable beat, such as "A crashes"; empty for any other.
        broken: the guarantees that it breaks.
        line: the ready jobs after it that polls would get, in that order.
        last_seq: the number of the queue's latest event by then.
        slots: the slots of the band cycle that a delivery passes. It uses the last slot and skips the others.
        credit: each tenant's credit after it, where turns are paid for by cost; None if that hasn't changed.
    """

    at: int
    user_actions: int
    moves: tuple[Move, ...]
    text: str
    rule: Rule | None = None
    mark: str = ""
    broken: tuple[BrokenGuarantee, ...] = ()
    line: tuple[str, ...] = ()
    last_seq: int = 0
    slots: tuple[int, ...] = ()
    credit: Credit | None = None

    @property
    def kinds(self) -> set[str]:
        """The kinds of event in this beat, such as "lease" or "submit"."""
        return {move["kind"] for move in self.moves}


Annotator = Callable[[Sequence[Beat]], list[Beat]]
"""Takes the new beats of one update, even if there are none, and returns them with more fields filled in."""


class BeatWriter:
    """Builds the steps (beats) of an animation while a run is in progress.

    Each call of `update` appends the beats for what has happened since the previous call.
    """

    def __init__(self, source: Source, annotators: Sequence[Annotator] = ()) -> None:
        self._source = source
        self._annotators = annotators
        self._beats: list[Beat] = []
        self._previous_actions = 0  # `user_actions` at the previous update
        self._last_seq = 0  # the number of the queue's latest event
        # How much of the source the beats cover.
        self._entries_read = 0
        self._violations_read = 0
        self._polls_read: list[tuple[EmptyPolls, Move]] = []  # each series with its move
        # By job id, for detecting that a job became ready or aged, since no event records that.
        self._due_at: dict[str, int] = {}
        self._band: dict[str, str] = {}

    @property
    def beats(self) -> Sequence[Beat]:
        """The animation steps (beats) that have been built so far."""
        return self._beats

    def update(self, user_actions: int = 0) -> list[Beat]:
        """Append and return the animation steps (beats) for everything that has happened since the last update.

        `user_actions` is the number of actions that the user has taken so far.
        """
        first_new = len(self._beats)
        self._animate_jobs_becoming_ready()  # first, since a job must be ready before it can be delivered
        self._animate_new_events_and_polls(user_actions)
        self._animate_priority_aging(user_actions)
        # Last, since they are attached to the beats above.
        for violation in self._source.violations()[self._violations_read :]:
            self._add_violation(violation, first_new, user_actions)
            self._violations_read += 1

        new_beats = self._beats[first_new:]
        if new_beats:
            new_beats = _fill_in_ready_jobs(new_beats, self._source.next_up())
        for annotate in self._annotators:
            new_beats = annotate(new_beats)
        self._beats[first_new:] = new_beats
        self._previous_actions = user_actions
        return new_beats

    def add_extra(self, beat: Beat) -> None:
        """Append an animation step that the caller has built, for something that caused no recorded event."""
        self._beats.append(beat)

    def extend_last_text(self, sentence: str) -> None:
        """Add a sentence to the narration of the latest animation step."""
        last = self._beats[-1]
        self._beats[-1] = replace(last, text=f"{last.text} {sentence}")

    def finish(self) -> list[Beat]:
        """Fill in when each series of empty polls ended, and return all animation steps (beats).

        Call this once the run is over, since those end times aren't known earlier.
        """
        for series, move in self._polls_read:
            move["until"] = series.until
        return self._beats

    def _append_beat(self, beat: Beat) -> None:
        self._beats.append(replace(beat, last_seq=self._last_seq))

    def _animate_jobs_becoming_ready(self) -> None:
        """Add an animation step (beat) for each instant at which delayed jobs became ready."""
        now = self._source.now()
        for at in sorted({at for at in self._due_at.values() if at <= now}):
            ready = [job_id for job_id, due_at in self._due_at.items() if due_at == at]
            for job_id in ready:
                del self._due_at[job_id]
            moves = tuple({"kind": "due", "job": job_id} for job_id in ready)
            shown_at = max(at, self._beats[-1].at)  # the animation never goes back in time
            # It has the old count of actions: at one instant, jobs become due before the user acts.
            self._append_beat(Beat(shown_at, self._previous_actions, moves, due(ready)))

    def _animate_new_events_and_polls(self, user_actions: int) -> None:
        """Add the new events, notes and empty polls, in the order in which they happened."""
        polls = self._source.empty_polls()[len(self._polls_read) :]
        for entry in self._source.entries_after(self._entries_read):
            self._animate_empty_polls(
                [series for series in polls if series.entries_before == self._entries_read], user_actions
            )
            self._animate_log_entry(entry, user_actions)
            self._entries_read += 1
        self._animate_empty_polls(
            [series for series in polls if series.entries_before >= self._entries_read], user_actions
        )

    def _animate_empty_polls(self, polls: Sequence[EmptyPolls], user_actions: int) -> None:
        """Add animation steps for polls that got no job, grouping the series by start time and reason."""
        for at, why in sorted({(series.at, series.why) for series in polls}):
            together = [series for series in polls if series.at == at and series.why == why]
            moves = tuple(empty_move(series) for series in together)
            self._polls_read += zip(together, moves, strict=True)
            # Polls that began at an earlier instant came before the user's latest action.
            actions_then = user_actions if at == self._source.now() else self._previous_actions
            self._append_beat(Beat(at, actions_then, moves, beat_texts.empty_polls_text(together, why)))

    def _animate_log_entry(self, entry: Entry, user_actions: int) -> None:
        """Add an event or a `Note` to the latest animation step if it belongs there, or to a new step."""
        now = self._source.now()
        previous = self._beats[-1] if self._beats and self._beats[-1].at == now else None
        move = self._build_animation_event(entry, previous)
        sentence = self._source.sentence(entry)
        text = beat_texts.move_text(move, sentence)

        if isinstance(entry, Event):
            self._last_seq = entry.seq
        if begins_delay(move):
            self._due_at[move["job"]] = move["until"]
        elif move["kind"] in {"lease", "cancel", "dead", "done", "drop"}:
            self._due_at.pop(move["job"], None)

        if previous and previous.user_actions == user_actions and _can_add_event_to_step(move, previous):
            self._beats[-1] = replace(_copy_step_with_event(previous, move, text), last_seq=self._last_seq)
        else:
            self._append_beat(Beat(now, user_actions, (move,), text, sentence.rule, beat_texts.mark_of(move)))

    def _build_animation_event(self, entry: Entry, previous: Beat | None) -> Move:
        """Convert a queue event or a `Note` to a `Move`, the JSON object that the board animates.

        The move gains what the entry lacks, such as how long the worker will work on a leased job. `previous`
        is the animation's latest step if that happened at the same time, or else None.
        """
        move = move_of(entry)
        if move["kind"] == "lease":
            work = self._source.work_millis(move["worker"], move["job"], move.pop("generation"))
            if work is not None:
                move["work"] = work
            if band := self._source.aged_band(move["job"]):
                move["aged"] = band

        # An entry can be older than its beat: a mission's move can span a job, and an expiry can show late.
        if move["kind"] in {"lease", "expire"} and entry.at < self._source.now():
            move["at"] = entry.at

        # The queue knows a worker only by its token, so one that reuses tokens names the wrong worker.
        if (
            previous
            and move["kind"] in {"done", "refuse"}
            and (worker := _find_reporting_worker(move, previous))
        ):
            move["worker"] = worker
        return move

    def _animate_priority_aging(self, user_actions: int) -> None:
        """Add an animation step (beat) for each ready job that aging has moved to a higher priority band."""
        for job_id, band, ready_millis in self._source.aging_jobs():
            band_before = self._band.get(job_id, band)
            self._band[job_id] = band
            if band != band_before:
                move = {"kind": "age", "job": job_id, "band": band}
                text = beat_texts.aging_text(job_id, band, ready_millis)
                self._append_beat(Beat(self._source.now(), user_actions, (move,), text, mark="ages"))

    def _add_violation(self, violation: Violation, first_new: int, user_actions: int) -> None:
        """Show a broken guarantee in the animation step whose event caused it, or else in a new step.

        Only the steps from the index `first_new` on are searched.
        """
        sentence = beat_texts.in_stage_words(violation.sentence)
        broken = BrokenGuarantee(violation.invariant.name, sentence)

        if violation.invariant.check_event is not None:
            for index, beat in enumerate(self._beats[first_new:], first_new):
                if beat.last_seq >= violation.seq:
                    self._beats[index] = replace(beat, rule=None, mark="broken", broken=(*beat.broken, broken))
                    return
        text = f"{capitalised(sentence)}."
        self._append_beat(Beat(self._source.now(), user_actions, (), text, mark="broken", broken=(broken,)))


def _find_reporting_worker(report: Move, beat: Beat) -> str | None:
    """Return the worker that does the work of the job in `report` during this animation step, or None."""
    for move in beat.moves:
        if move["kind"] == "effect" and move["job"] == report.get("job"):
            return str(move["worker"])
    return None


def _can_add_event_to_step(move: Move, beat: Beat) -> bool:
    """Return whether an event (`move`) should be shown as part of an existing animation step (`beat`).

    A submit joins other submits. A retry or a dead letter joins the end of the same job's attempt.
    """
    if not beat.moves:
        return False
    last = beat.moves[-1]
    if move["kind"] == "submit":
        return bool(last["kind"] == "submit")
    follows_an_ending = move["kind"] in {"rest", "dead"} and last["kind"] in {"expire", "fail", "release"}
    return follows_an_ending and last.get("job") == move.get("job")


def _copy_step_with_event(beat: Beat, move: Move, text: str) -> Beat:
    """Return a copy of an animation step (`beat`) with one more event (`move`) and an updated narration."""
    moves = (*beat.moves, move)
    joined_text = beat_texts.submits_text(moves) if move["kind"] == "submit" else f"{beat.text} {text}"
    return replace(beat, moves=moves, text=joined_text, mark=beat_texts.mark_of(move) or beat.mark)


def _fill_in_ready_jobs(beats: Sequence[Beat], line: list[str]) -> list[Beat]:
    """Return the animation steps (beats), each with the ids of the jobs that are ready after it.

    `line` lists the ready jobs after the last beat. The queue knows only that current list, so this undoes one
    beat after another to get the earlier lists.
    """
    result: list[Beat] = []
    for beat in reversed(beats):
        result.insert(0, replace(beat, line=tuple(line[:MAX_JOBS_IN_LINE])))
        for move in reversed(beat.moves):
            if move["kind"] == "lease":
                line = [move["job"], *line]
            elif move["kind"] in {"submit", "due", "redrive", "release"}:
                line = [job_id for job_id in line if job_id != move["job"]]
    return result
