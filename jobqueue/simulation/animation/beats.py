"""Turns what happens in a world into beats: the steps in which the stage shows a story, one at a time.

A beat is what people see as one thing: eight jobs submitted together, or a lease that expires and the backoff
that follows. Two kinds of beat have no event in the log: a waiting job becomes ready, and a poll gets nothing.
"""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace

from jobqueue.events import Event
from jobqueue.simulation.animation.moves import MOST_IN_LINE, Move, Source, empty_move, move_of
from jobqueue.simulation.chronicle import EmptyPolls, Entry
from jobqueue.simulation.guarantees.checker import Violation
from jobqueue.simulation.narration import OPERATOR, PRODUCER, QUEUE, Rule, Sentence, due, listed
from jobqueue.simulation.units import seconds

_TOGETHER = frozenset({"submit", "due", "empty"})
"""Several moves of one of these kinds share a beat."""
_ENDS = frozenset({"expire", "fail", "release"})
_FOLLOWS = frozenset({"rest", "dead"})
"""What the queue does with a job after one of `_ENDS`, in the same beat."""


@dataclass(frozen=True, slots=True)
class Beat:
    """One step of one queue's animation: the moves that are shown together, and their narration.

    Args:
        at: the instant.
        applied: how many interventions had been made by then.
        moves: what moves, all at once.
        text: what happened and why, in a sentence or two.
        rule: the rule behind it; None where none applies, or the queue has broken one.
        mark: the label of a moment worth finding again; empty for any other.
        broken: the invariants that it breaks, as (name, sentence).
        line: the ready jobs after it that polls would get, in that order.
        events: how many of the queue's events there had been by then.
        slots: the slots of the band cycle that a hand-out passes; it takes the last one and lends the others.
        credit: each tenant's credit after it, where turns are paid for by cost; None if that hasn't changed.
    """

    at: int
    applied: int
    moves: tuple[Move, ...]
    text: str
    rule: Rule | None = None
    mark: str = ""
    broken: tuple[tuple[str, str], ...] = ()
    line: tuple[str, ...] = ()
    events: int = 0
    slots: tuple[int, ...] = ()
    credit: tuple[tuple[str, int], ...] | None = None

    @property
    def kinds(self) -> set[str]:
        """The kinds of its moves."""
        return {move["kind"] for move in self.moves}


@dataclass(slots=True)
class BeatWriter:
    """Builds `beats` incrementally: each `look` adds beats for what has happened in the source since."""

    source: Source
    beats: list[Beat] = field(default_factory=list)
    # How many of each the beats already cover.
    _entries: int = 0
    _polls: int = 0
    _violations: int = 0
    _events: int = 0
    # By job id: when a waiting job becomes ready, and the band that a ready job counts in.
    _due: dict[str, int] = field(default_factory=dict)
    _bands: dict[str, str] = field(default_factory=dict)
    _applied: int = 0  # the interventions at the last look

    def look(self, applied: int = 0) -> None:
        """Append beats for everything that has happened in the source since the last call.

        Args:
            applied: how many interventions have been made.
        """
        first = len(self.beats)  # the index of the first new beat
        now = self.source.now()
        self._note_due(now, self._applied)  # with the old count: jobs become due before an intervention

        # Each series of empty polls knows after how many entries it began.
        entries = self.source.since(self._entries)
        polls = self.source.empty_polls()[self._polls :]
        for number, entry in enumerate(entries, self._entries):
            self._note_polls([run for run in polls if run.after == number], applied)
            self._note_entry(entry, now, applied)
        self._entries += len(entries)
        self._note_polls([run for run in polls if run.after >= self._entries], applied)
        self._polls += len(polls)

        self._note_ages(now, applied)
        self._note_violations(now, applied, first)
        self._note_line(first)
        self._applied = applied

    # -- what is new -------------------------------------------------------------------------------------

    def _note_due(self, now: int, applied: int) -> None:
        """Add a beat for each instant at which waiting jobs became ready; the queue logs no such event."""
        for at in sorted({at for at in self._due.values() if at <= now}):
            ready = [job_id for job_id, due_at in self._due.items() if due_at == at]
            for job_id in ready:
                del self._due[job_id]
            moves = tuple({"kind": "due", "job": job_id} for job_id in ready)
            shown = max(at, self.beats[-1].at)  # a recording may learn of a wait when it is over
            self._add(Beat(shown, applied, moves, due(ready)))

    def _note_entry(self, entry: Entry, now: int, applied: int) -> None:
        """Add an event or a note to the last beat if it belongs there, or else as a new beat."""
        move = move_of(entry)
        sentence = self.source.sentence(entry)
        if isinstance(entry, Event):
            self._events = entry.seq

        if move["kind"] == "lease":
            self._describe_attempt(move)
        # A mission's move can be a whole job, and an expiry happens on time but can show only later.
        if move["kind"] in {"lease", "expire"} and entry.at < now:
            move["at"] = entry.at
        if move["kind"] == "expire" and entry.at < now:
            dated = sentence.text.replace(" expires:", f" expired at {seconds(entry.at)}:")
            sentence = replace(sentence, text=dated)
        self._track_due(move)

        last = self.beats[-1] if self.beats and self.beats[-1].at == now else None
        if last and move["kind"] in {"done", "refuse"}:
            move |= _reporter(move, last)

        text = _with_full_stop(spoken(sentence))
        if last and last.applied == applied and _joins_beat(move, last.moves):
            moves = (*last.moves, move)
            text = _submits(moves) if move["kind"] == "submit" else f"{last.text} {text}"
            mark = _mark(move) or last.mark
            self.beats[-1] = replace(last, moves=moves, text=text, mark=mark, events=self._events)
        else:
            self._add(Beat(now, applied, (move,), text, sentence.rule, _mark(move)))

    def _describe_attempt(self, lease: Move) -> None:
        """Add to a hand-out how long its work takes, and the band that aging has moved its job to."""
        work = self.source.work_millis(lease["worker"], lease["job"], lease.pop("generation"))
        if work is not None:
            lease["work"] = work
        if band := self.source.aged(lease["job"]):
            lease["aged"] = band

    def _track_due(self, move: Move) -> None:
        """Track the instant at which a delayed, retried or redriven job becomes ready."""
        if move["kind"] in {"submit", "rest", "redrive"} and "until" in move:
            self._due[move["job"]] = move["until"]
        elif move["kind"] in {"lease", "cancel", "dead", "done", "drop"}:
            self._due.pop(move["job"], None)

    def _note_polls(self, runs: Sequence[EmptyPolls], applied: int) -> None:
        """Add a beat for each group of series of empty polls that begin together for the same reason."""
        for at, why in sorted({(run.at, run.why) for run in runs}):
            together = [run for run in runs if (run.at, run.why) == (at, why)]
            # Polls that began at an earlier instant came before the latest intervention.
            made = applied if at == self.source.now() else self._applied
            # The runs themselves are kept: how long they last is known only later.
            self._add(Beat(at, made, tuple(_Polls(run) for run in together), _got_nothing(together, why)))

    def _note_ages(self, now: int, applied: int) -> None:
        """Add a beat for each ready job that aging has moved up a band."""
        for job_id, band, ready in self.source.bands():
            if band != self._bands.setdefault(job_id, band):
                self._bands[job_id] = band
                text = f"{job_id} has been ready for {seconds(ready)}, so it now counts in band {band}."
                self._add(
                    Beat(now, applied, ({"kind": "age", "job": job_id, "band": band},), text, mark="ages")
                )

    def _note_violations(self, now: int, applied: int, first: int) -> None:
        """Attach each new violation to the beat that caused it, or add a beat if no event caused it."""
        new = self.source.violations()[self._violations :]
        self._violations += len(new)
        for found in new:
            sentence = in_stage_words(found.sentence)
            broken = (found.invariant.name, sentence)
            number = self._beat_that_caused(found, first)
            if number is None:
                self._add(Beat(now, applied, (), f"{_capital(sentence)}.", mark="broken", broken=(broken,)))
            else:
                beat = self.beats[number]
                self.beats[number] = replace(beat, rule=None, mark="broken", broken=(*beat.broken, broken))

    def _beat_that_caused(self, found: Violation, first: int) -> int | None:
        """Return the number of the new beat whose event caused a violation; None if no event did."""
        if found.invariant.judge is None:
            return None
        numbers = range(first, len(self.beats))
        return next((number for number in numbers if self.beats[number].events >= found.seq), None)

    def _note_line(self, first: int) -> None:
        """Store in each new beat the order of the ready jobs after it, working back from the current one."""
        line = self.source.next_up() if len(self.beats) > first else []
        for number in range(len(self.beats) - 1, first - 1, -1):
            beat = self.beats[number]
            self.beats[number] = replace(beat, line=tuple(line[:MOST_IN_LINE]))
            # Undo the beat, to get the line after the beat before it.
            for move in reversed(beat.moves):
                if move["kind"] == "lease":
                    line = [move["job"], *line]
                elif move["kind"] in {"submit", "due", "redrive", "release"} and move["job"] in line:
                    line = [job_id for job_id in line if job_id != move["job"]]

    def _add(self, beat: Beat) -> None:
        self.beats.append(replace(beat, events=self._events))


class _Polls(dict[str, object]):
    """The move for a series of empty polls. It keeps the series, so `finished` can fill in its end."""

    def __init__(self, run: EmptyPolls) -> None:
        super().__init__(empty_move(run))
        self.run = run


def finished(beats: Iterable[Beat]) -> list[Beat]:
    """Return a finished story's beats, with the final end time filled into each series of empty polls."""
    return [replace(beat, moves=tuple(map(_finished_move, beat.moves))) for beat in beats]


def _finished_move(move: Move) -> Move:
    return empty_move(move.run) if isinstance(move, _Polls) else move


# -- words -----------------------------------------------------------------------------------------------


_STATES = {
    "PENDING": "in line",
    "RUNNING": "running",
    "SUCCEEDED": "done",
    "DEAD": "a dead letter",
    "CANCELLED": "cancelled",
}
_STATE = re.compile(rf"(?<=\b[ia]s )({'|'.join(_STATES)})\b")
"""Matches a status after "is" or "as", as in "it is PENDING" or "shows as RUNNING"."""


def in_stage_words(text: str) -> str:
    """Return a sentence of the queue with the stage's words for a job's status.

    >>> in_stage_words("no worker holds it: it is PENDING")
    'no worker held it: it was in line'
    """
    text = _STATE.sub(lambda found: _STATES[found[0]], text).replace("is done: done at", "is done, since")
    # The stage already shows what came after that report.
    return text.replace("no worker holds it: it is", "no worker held it: it was")


def spoken(sentence: Sentence) -> str:
    """Return a `Sentence` as the stage's narrator says it: subject first, with plain status names."""
    text = in_stage_words(sentence.text)
    if sentence.who == QUEUE:
        return _capital(text)
    article = {PRODUCER: "The ", OPERATOR: "An "}.get(sentence.who, "")
    return f"{article}{sentence.who} {text}"


def _reporter(report: Move, before: Beat) -> Move:
    """Return {"worker": name} for the worker that really sent a report; {} if that isn't known.

    It's the worker that did the job's work in the previous beat, `before`.

    The queue knows a worker only by its token, so one that reuses tokens names the wrong worker.
    """
    effects = (move for move in before.moves if move["kind"] == "effect" and move["job"] == report.get("job"))
    return next(({"worker": move["worker"]} for move in effects), {})


def _joins_beat(move: Move, before: Sequence[Move]) -> bool:
    """Return whether a move joins the beat whose moves are `before`, instead of starting a new beat."""
    if not before:
        return False
    kind, last = str(move["kind"]), before[-1]
    if kind in _TOGETHER:
        return kind == str(last["kind"])
    return kind in _FOLLOWS and last["kind"] in _ENDS and bool(last.get("job") == move.get("job"))


def _got_nothing(runs: Sequence[EmptyPolls], why: str) -> str:
    """Return the empty polls of one or several workers in a sentence or two."""
    is_alone = len(runs) == 1
    workers = listed([run.worker for run in runs])
    text = f"{workers} {'polls and gets' if is_alone else 'poll and get'} nothing: {why}."

    intervals = {run.every for run in runs}
    if len(intervals) == 1:
        text += f" {'It polls' if is_alone else 'They poll'} again every {seconds(intervals.pop())}."
    return text


def _submits(moves: Sequence[Move]) -> str:
    """Return several submits in one sentence."""
    kinds = dict.fromkeys(move["type"] for move in moves)
    return (
        f"The producer submits {len(moves)} jobs, {moves[0]['job']} to {moves[-1]['job']} ({', '.join(kinds)})."
    )


def _mark(move: Move) -> str:
    """Return the label of a move that is worth finding again; "" for any other."""
    who = move.get("worker", "")
    match move["kind"]:
        case "freeze":
            return f"{who} freezes"
        case "wake":
            return f"{who} wakes up"
        case "crash":
            return f"{who} crashes"
        case "effect":
            return "done again" if "times" in move else ""
        case "expire" if "at" in move:
            return "lease has expired"
        case kind:
            return _MARKS.get(kind, "")


_MARKS = {
    "expire": "lease expires",
    "refuse": "refused",
    "dead": "dead letter",
    "redrive": "redrive",
    "lost": "report lost",
    "down": "outage",
    "up": "outage ends",
}


def _capital(text: str) -> str:
    return text[:1].upper() + text[1:]


def _with_full_stop(text: str) -> str:
    return text if text.endswith((".", "!", "?", '."')) else f"{text}."
