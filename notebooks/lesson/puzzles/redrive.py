"""The lesson's puzzle, in which `triage(dead_job, queue, shop)` decides what happens to each dead letter.

The verdict counts what each customer got, so it doesn't matter which calls the learner's code used.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import replace
from operator import attrgetter
from types import SimpleNamespace
from typing import NamedTuple

from jobqueue import EventLog, IllegalStateError, JobQueue, JobView, Lease, ManualClock, RetryPolicy
from lesson.job_lanes import build_job_timeline_rows
from lesson.lanes import Lane, LaneLook, LaneMarker
from lesson.puzzles.guard import Stop, call_learner_code
from lesson.puzzles.rounds import Round, add_result_label, draw_titled_timeline, format_duration
from lesson.sources import read_event_history

_CALL_MILLIS = 3000
_LEASE_MILLIS = 4000
_TRIAGE_AT = 10_000
_MAX_JOBS = 20
_CORRECTED_ADDRESSES = {"ada at example.org": "ada@example.org"}
_VERBS = {"payment": "charged", "parcel": "shipped", "email": "sent", "login code": "sent"}


class Letter(NamedTuple):
    """A job that becomes a dead letter.

    Attributes:
        error: what ends its only attempt, or None if no worker gets to the job.
        was_done: whether that attempt had its effect anyway.
        has_zombie: whether that attempt's worker is only frozen, and can still have its effect.
        can_expire: whether its deadline passes before a worker gets to it, so that it needn't be sent.
    """

    type: str
    payload: str
    error: str | None
    was_done: bool = False
    has_zombie: bool = False
    deadline: int | None = None
    can_expire: bool = False


class Effect(NamedTuple):
    """A charge, a parcel or a message that a job produced for a letter's customer."""

    letter: Letter
    job_id: str
    at: int
    is_by_zombie: bool = False


# In a round, two letters have the same error but need different things, so the error alone can't decide.
_ROUNDS = {
    "Round 1 of 4: trouble at the bank": [
        Letter("payment", "order 71", "timed out", was_done=True),
        Letter("payment", "order 72", "timed out"),
        Letter("payment", "order 73", "lease expired"),
    ],
    "Round 2 of 4: trouble in the warehouse": [
        Letter("parcel", "order 74", "lease expired", was_done=True),
        Letter("parcel", "order 75", "lease expired"),
        Letter("parcel", "order 76", "timed out", was_done=True),
    ],
    "Round 3 of 4: messages": [
        Letter("email", "ada at example.org", "no such address"),
        Letter("login code", "for Bo", "SMS is down", deadline=30_000),
        # Still valid during the triage, but not when the worker gets to it.
        Letter("login code", "for Cy", "SMS is down", deadline=12_000, can_expire=True),
        # Last, so that no other letter's poll takes it.
        Letter("login code", "for Di", None, deadline=6000, can_expire=True),
    ],
    "Round 4 of 4: a worker in the warehouse is only frozen": [
        Letter("parcel", "order 77", "lease expired", has_zombie=True),
        Letter("parcel", "order 78", "lease expired"),
    ],
}


def play(triage: Callable[..., object]) -> Iterator[Round]:
    """Yield a round for each incident, calling the learner's `triage` for each dead letter."""
    for title, letters in _ROUNDS.items():
        yield _Incident(letters).play(triage, title)


class _Incident:
    """A queue with dead letters, and what its jobs have really done."""

    def __init__(self, letters: list[Letter]) -> None:
        self.letters = letters
        self.clock = ManualClock()
        self.queue = JobQueue(self.clock, RetryPolicy(1, 0, 0), log=EventLog())
        self.effects: list[Effect] = []
        self.zombies = {letter for letter in letters if letter.has_zombie}
        self.calls: dict[Letter | None, list[str]] = defaultdict(list)  # what the triage did about a parcel
        self.jobs: dict[Letter, list[str]] = {}  # the original job's id, and then those of any new jobs
        for letter in letters:
            self.jobs[letter] = [
                self.queue.submit(letter.type, letter.payload, deadline_millis=letter.deadline)
            ]
        self._fail_first_attempts()

    def play(self, triage: Callable[..., object], title: str) -> Round:
        """Give each dead letter to the learner's `triage`, run the jobs that are then pending, and judge."""
        dead_jobs = {letter: self.queue.view(self.jobs[letter][0]) for letter in self.letters}
        rejections = {letter: self._call_triage(triage, dead_job) for letter, dead_job in dead_jobs.items()}
        for letter in list(self.zombies):
            self._wake_zombie(letter)
        self._assign_new_jobs()
        self._run_pending_jobs()

        self.queue.sweep()
        past = read_event_history(self.queue)
        job_lanes = build_job_timeline_rows(past.events, past.timeline(), leases=False)
        faults = []
        lanes = []
        for letter, dead_job in dead_jobs.items():
            harm = self._describe_fault(letter)
            if fault := rejections[letter] or harm:
                faults.append(fault)
            lanes.append(self._build_lane(letter, dead_job, job_lanes, is_right=not harm))
        success = "Nothing is missing, late or duplicated."
        return Round(title, faults, success, draw_titled_timeline(lanes))

    def _fail_first_attempts(self) -> None:
        attempted = [letter for letter in self.letters if letter.error]
        leases = self.queue.poll_many("A", _LEASE_MILLIS, len(attempted))
        self.clock.advance(_CALL_MILLIS)
        for letter, lease in zip(attempted, leases, strict=True):
            if letter.was_done:
                self.effects.append(Effect(letter, lease.job_id, _CALL_MILLIS // 2))
            if letter.error != "lease expired":
                is_permanent = letter.payload in _CORRECTED_ADDRESSES
                self.queue.fail(lease.job_id, lease.token, letter.error, permanent=is_permanent)
        self.clock.advance_to(_TRIAGE_AT)

    def _call_triage(self, triage: Callable[..., object], dead_job: JobView) -> str:
        """Call the learner's function. Return a sentence if the queue rejected one of its calls, or else ""."""
        shop = SimpleNamespace(
            has_shipped=self._has_shipped, correct_address=self._correct_address, stop_worker=self._stop_worker
        )
        try:
            call_learner_code(triage, dead_job, self.queue, shop)
        except Stop as stop:
            if not isinstance(stop.__cause__, IllegalStateError):
                raise
            if dead_job.dead_reason == "deadline":  # the queue would advise a later deadline
                return (
                    f"The queue rejected your call: {dead_job.id} has missed its deadline. Is it still needed?"
                )
            return f"The queue rejected your call: {stop.__cause__}."
        return ""

    def _assign_new_jobs(self) -> None:
        """Find the customer of each job that the learner's code has submitted. Raise `Stop` if it has none."""
        jobs = self.queue.list_jobs()
        if len(jobs) > _MAX_JOBS:
            raise Stop(
                f"Your code filled the queue with over {_MAX_JOBS} jobs. Handle one dead letter per call."
            )
        for job in reversed(jobs):
            payload = self.queue.payload(job.id)
            letter = self._find_letter(job.type, payload)
            if letter is None:
                raise Stop(
                    f"You queued a {job.type!r} job with the payload {payload!r}, which nobody asked for."
                )
            if job.id not in self.jobs[letter]:
                self.jobs[letter].append(job.id)

    def _run_pending_jobs(self) -> None:
        """Make worker B run each pending job, now that every service is back."""
        pending = [job for job in self.queue.list_jobs() if job.status == "PENDING"]
        for job in sorted(pending, key=attrgetter("next_run_at")):
            self.clock.advance_to(max(self.clock.now(), job.next_run_at))
            if lease := self.queue.poll("B", _LEASE_MILLIS):
                self._run_job(lease)

    def _run_job(self, lease: Lease) -> None:
        letter = self._find_letter(lease.type, lease.payload)
        assert letter is not None  # noqa: S101 - `_assign_new_jobs` has checked that
        effect = Effect(letter, lease.job_id, self.clock.now() + _CALL_MILLIS // 2)
        self.clock.advance(_CALL_MILLIS)
        if lease.payload in _CORRECTED_ADDRESSES:
            self.queue.fail(lease.job_id, lease.token, "no such address", permanent=True)
            return

        # Only the bank takes an idempotency key, which is the job's id.
        is_known_key = any(earlier.job_id == lease.job_id for earlier in self.effects)
        if not (lease.type == "payment" and is_known_key):
            self.effects.append(effect)
        self.queue.complete(lease.job_id, lease.token)

    def _find_letter(self, job_type: str, payload: object) -> Letter | None:
        for letter in self.letters:
            corrected = _CORRECTED_ADDRESSES.get(letter.payload, letter.payload)
            if letter.type == job_type and payload in (letter.payload, corrected):
                return letter
        return None

    def _list_effects(self, letter: Letter | None) -> list[Effect]:
        return [effect for effect in self.effects if effect.letter == letter]

    def _has_shipped(self, payload: str) -> bool:
        self._check_payload("has_shipped", payload)
        letter = self._find_letter("parcel", payload)
        self.calls[letter].append("lookup")
        return bool(self._list_effects(letter))

    def _stop_worker(self, payload: str) -> None:
        self._check_payload("stop_worker", payload)
        letter = self._find_letter("parcel", payload)
        if letter and letter in self.zombies and "lookup" in self.calls[letter]:
            self._wake_zombie(letter)  # at the worst moment: after the lookup, but before the stop
        self.zombies -= {letter}
        self.calls[letter].append("stop")

    def _wake_zombie(self, letter: Letter) -> None:
        self.zombies.remove(letter)
        self.effects.append(Effect(letter, self.jobs[letter][0], _TRIAGE_AT, is_by_zombie=True))

    def _correct_address(self, payload: str) -> str:
        self._check_payload("correct_address", payload)
        if self._find_letter("email", payload) is None:
            raise Stop(f"shop.correct_address() needs an email address, but you passed {payload!r}.")
        return _CORRECTED_ADDRESSES.get(payload, payload)

    def _check_payload(self, method: str, payload: object) -> None:
        known = [*(letter.payload for letter in self.letters), *_CORRECTED_ADDRESSES.values()]
        if payload not in known:
            raise Stop(f"The argument of shop.{method}() must be a job's payload, such as {known[0]!r}.")

    def _describe_fault(self, letter: Letter) -> str:
        """Return a sentence on what went wrong for a letter's customer, or "" if nothing did."""
        effects = self._list_effects(letter)
        subject = f"The {letter.type} ({letter.payload})"
        verb = _VERBS[letter.type]
        if not effects and letter.payload in _CORRECTED_ADDRESSES:
            return f"{subject} was never sent, because no job had a valid address."
        if not effects:
            return "" if letter.can_expire else f"{subject} was never {verb}, so the customer is still waiting."
        if letter.deadline and effects[-1].at >= letter.deadline:
            sent_at = format_duration(effects[-1].at)
            return f"{subject} was sent at {sent_at}, but its deadline was {format_duration(letter.deadline)}."
        if len(effects) == 1:
            return ""

        fault = f"{subject} was {verb} {_format_times(len(effects))}."
        if letter.was_done:
            fault += f" Its first attempt ended with “{letter.error}”, but had already done the work."
        if effects[0].is_by_zombie:
            fault += " Worker A wasn't dead. It woke up as a zombie, and shipped the parcel "
            has_stopped = "stop" in self.calls[letter]
            fault += "between your lookup and your stop." if has_stopped else "after your lookup."
        if letter.type == "payment":
            keys = " and ".join(effect.job_id for effect in effects)
            fault += f" The bank got different idempotency keys: {keys}."
        return fault

    def _build_lane(
        self, letter: Letter, dead_job: JobView, job_lanes: dict[str, Lane], *, is_right: bool
    ) -> Lane:
        """Return one timeline row with all of a customer's jobs, and a marker for each of their effects."""
        first, *new_jobs = self.jobs[letter]
        bars = list(job_lanes[first].bars)
        signs = []
        for job_id in new_jobs:
            bars += job_lanes[job_id].bars
            signs.append(LaneMarker(_TRIAGE_AT, "ready", f"new {job_id}"))

        verb = _VERBS[letter.type]
        effects = self._list_effects(letter)
        look: LaneLook = "ok" if is_right else "dead"
        for effect in effects:
            if effect.is_by_zombie:
                signs.append(LaneMarker(effect.at, "ghost", "zombie ships"))
            else:
                signs.append(LaneMarker(effect.at, look, verb))

        notes = [dead_job.dead_reason, dead_job.last_error]
        if letter.has_zombie and self.calls[letter]:
            notes.append(f"your calls: {' → '.join(self.calls[letter][-3:])}")
        if letter.deadline:
            notes.append(f"valid until {format_duration(letter.deadline)}")
        lane = replace(
            job_lanes[first],
            title=f"{first} {letter.type}, {letter.payload}",
            note=", ".join(filter(None, notes)),
            bars=bars,
            signs=signs,
            end_label=job_lanes[self.jobs[letter][-1]].end_label,
        )
        label = f"{verb} {_format_times(len(effects))}" if effects else f"not {verb}"
        if letter.can_expire and not effects:
            label = "expired, not sent"
        return add_result_label(lane, label, is_right=is_right)


def _format_times(count: int) -> str:
    return {1: "once", 2: "twice"}.get(count, f"{count} times")
