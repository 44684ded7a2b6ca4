"""Runs a *play*, which is one game of a mission on the real queue, with workers that the learner controls.

A play is determined entirely by its list of moves. The same moves lead to the same state, so undoing, sharing
and searching all work by replaying a list.

`make` carries out one move. A new verb needs a method here with a row in `_dispatch_move`, a case in
`_is_move_possible`, and a text in `mission.py`.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from itertools import chain
from typing import TypeVar

from exercises.missions.mission import LAMPS, LEASE_MILLIS, ONE_EFFECT, Mission, Move, Receiver
from jobqueue.clock import ManualClock
from jobqueue.display.notes import Entry, Note, NoteKind
from jobqueue.display.timelines.timeline import Timeline, timeline
from jobqueue.errors import JobQueueError
from jobqueue.events import Event, EventLog
from jobqueue.model import DEAD, PENDING, RUNNING, JobStatus, JobView, Lease
from jobqueue.queue import JobQueue, rebuilt
from jobqueue.simulation.chronicle import Chronicle, why_nothing
from jobqueue.simulation.guarantees.checker import GuaranteeChecker, Violation
from jobqueue.simulation.scenario import Promises, Task

T = TypeVar("T")

WORK_MILLIS = 1000
"""How many milliseconds a job takes when a worker polls and completes it in a single move."""


@dataclass(frozen=True, slots=True)
class Step:
    """One move that was made in a mission, and its effects.

    Args:
        move: the move.
        due: the jobs that had waited and are ready now.
        entries: the events and notes that the move caused.
        remark: an extra sentence of explanation, if the entries alone don't show what happened.
    """

    move: Move
    due: tuple[str, ...]
    entries: tuple[Entry, ...]
    remark: str = ""


class Play:
    """The state of a mission in progress, with its queue and the moves made so far.

    Args:
        mission: the mission to play.
        right: play against the correct queue instead of the flawed one.

    Attributes:
        hands: the leases that each worker believes it holds, oldest first.
        steps: the moves so far.
        watch: checks the queue's guarantees.
        receiver: where the jobs' work takes effect.
        queue: the queue. A restart replaces it, and with it `clock` and `log`.
    """

    def __init__(self, mission: Mission, *, right: bool = False) -> None:
        self.mission = mission
        self.right = right
        self.clock = ManualClock()
        self.chronicle = Chronicle()
        self.watch = GuaranteeChecker(Promises.of(mission.scenario()))
        self.hands: dict[str, tuple[Lease, ...]] = dict.fromkeys(mission.workers, ())
        self.steps: list[Step] = []
        self.receiver = self._choose_flawed_or_base_class(Receiver)()
        self._surviving_events: tuple[Event, ...] = ()  # the events logged before the last crash
        self._latest_leases: dict[str, Lease] = {}  # by job id
        self._own_violation: Violation | None = None  # not visible in events, so `watch` misses it
        self._attach_queue(self._build_queue(self.clock))
        for task in mission.jobs:
            self.clock.advance_to(task.at)
            for _ in range(task.times):
                self._submit(task)
            self._check_guarantees()

    # -- state -------------------------------------------------------------------------------------------

    def now(self) -> int:
        """Return the current time of the mission's clock, in milliseconds."""
        return self.clock.now()

    def jobs(self) -> list[JobView]:
        """Return all jobs that the queue knows, in submission order."""
        return self.queue.list_jobs(limit=1000)[::-1]  # the queue lists the newest first

    @property
    def violation(self) -> Violation | None:
        """The violation of the mission's guarantee, or None while the guarantee holds."""
        if self._own_violation is not None:
            return self._own_violation
        for violation in self.watch.violations:
            if violation.invariant.name == self.mission.flaw.lamp:
                return violation
        return None

    @property
    def is_won(self) -> bool:
        """Whether the learner has reached the goal."""
        return self.violation is not None

    def moves(self) -> list[Move]:
        """Return the moves that the learner can make next.

        After a win, the list is empty.
        """
        return [] if self.is_won else [move for move in self.mission.moves if self._is_move_possible(move)]

    def timeline(self) -> Timeline:
        """Return a `Timeline` that shows which worker held which job, and when."""
        held = [lease.token for lease in chain.from_iterable(self.hands.values())]
        return timeline(self.chronicle.entries, self.hands, self.now(), held)

    # -- moving ------------------------------------------------------------------------------------------

    def make(self, move: Move) -> Step:
        """Make a move, and return the `Step` with its effects.

        Raises:
            ValueError: the move isn't possible, such as a report from a worker that holds nothing.
        """
        if move not in self.moves():
            raise ValueError(f"{move.text!a} is not possible now")
        entries_before = len(self.chronicle)
        waiting = {job.id: job.run_at for job in self.watch.ledger.jobs.values() if job.run_at > self.now()}

        remark = self._dispatch_move(move)
        self._check_guarantees()

        due = tuple(job_id for job_id, run_at in waiting.items() if run_at <= self.now())
        step = Step(move, due, tuple(self.chronicle.since(entries_before)), remark or "")
        self.steps.append(step)
        return step

    def _is_move_possible(self, move: Move) -> bool:
        match move.verb:
            case "polls" | "polls_for_two" | "works":
                return not self.hands[move.who]
            case "succeeds" | "fails" | "renews" | "loses" | "crashes":
                return bool(self.hands[move.who])
            case "redrives":
                return self.queue.view(move.who).status is DEAD
        return True

    def _dispatch_move(self, move: Move) -> str | None:
        """Call the method that implements a move's verb, and return its explanatory remark, if any."""
        methods: dict[str, Callable[[Move], str | None]] = {
            "passes": self._pass_time,
            "submits": self._submit_task,
            "redrives": self._redrive,
            "restarts": self._restart_queue,
            "polls": self._poll,
            "polls_for_two": self._poll_for_two_jobs,
            "works": self._poll_and_complete_job,
            "succeeds": self._report_success,
            "fails": self._report_failure,
            "renews": self._renew_lease,
            "loses": self._do_job_without_reporting,
            "crashes": self._crash_worker,
        }
        return methods[move.verb](move)

    def _pass_time(self, move: Move) -> None:
        self.clock.advance(move.millis)
        self.queue.sweep()

    def _submit_task(self, move: Move) -> None:
        if move.task is not None:
            self._submit(move.task)

    def _submit(self, task: Task) -> None:
        run_at = self.now() + task.delay_millis if task.delay_millis else None
        self.queue.submit(task.type, task.payload, task.priority, run_at, tenant=task.tenant, cost=task.cost)

    def _redrive(self, move: Move) -> None:
        self.queue.redrive(move.who, actor="operator", note="try it again")

    def _restart_queue(self, _: Move) -> str:
        """Simulate a crash by rebuilding the queue from its log, and describe what changed."""
        self._surviving_events = (*self._surviving_events, *self.log.since(0))
        before = self._get_job_statuses()
        self._attach_queue(rebuilt(self._build_queue, 0, self._surviving_events, self.now()))
        after = self._get_job_statuses()

        changes = [f"{job_id} is gone." for job_id in before if job_id not in after]
        for job_id, status in after.items():
            if before[job_id] is RUNNING and status is PENDING:
                changes.append(f"{job_id} is ready again.")
        if before and not changes:
            changes.append("No job's state has changed.")
        return " ".join(["The queue crashes, reads its log, and continues.", *changes])

    # -- the workers' moves ------------------------------------------------------------------------------

    def _poll(self, move: Move) -> str | None:
        lease = self.queue.poll(move.who, LEASE_MILLIS)
        return self._give_leases_to_worker(move.who, [lease] if lease else [], asked_for=1)

    def _poll_for_two_jobs(self, move: Move) -> str | None:
        return self._give_leases_to_worker(
            move.who, self.queue.poll_many(move.who, LEASE_MILLIS, 2), asked_for=2
        )

    def _poll_and_complete_job(self, move: Move) -> str | None:
        remark = self._poll(move)
        if not self.hands[move.who]:
            return remark
        self.clock.advance(WORK_MILLIS)
        return self._report_success(move)

    def _report_success(self, move: Move) -> str | None:
        lease = self._pop_oldest_lease(move.who)
        remark = self._perform_side_effect(move.who, lease.job_id)
        try:
            self.queue.complete(lease.job_id, lease.token)
        except JobQueueError:  # here and below: the rejection is in the chronicle, as an event
            return remark
        return self._record_violation_if_stale(lease) or remark

    def _report_failure(self, move: Move) -> str | None:
        lease = self._pop_oldest_lease(move.who)
        try:
            self.queue.fail(lease.job_id, lease.token, "it did not work")
        except JobQueueError:
            return None
        return self._record_violation_if_stale(lease)

    def _renew_lease(self, move: Move) -> str | None:
        lease = self.hands[move.who][0]
        try:
            self.queue.renew(lease.job_id, lease.token, LEASE_MILLIS)
        except JobQueueError:
            self._pop_oldest_lease(move.who)
            return None
        return self._record_violation_if_stale(lease)

    def _do_job_without_reporting(self, move: Move) -> str | None:
        lease = self._pop_oldest_lease(move.who)
        remark = self._perform_side_effect(move.who, lease.job_id)
        self._record_worker_event("report_lost", move.who, lease.job_id)
        return remark

    def _crash_worker(self, move: Move) -> None:
        self._record_worker_event("crashed", move.who, self.hands[move.who][0].job_id)
        self._record_worker_event("restarted", move.who)
        self.hands[move.who] = ()

    def _give_leases_to_worker(self, worker: str, leases: Sequence[Lease], asked_for: int) -> str | None:
        """Give a worker the leases from its poll.

        If the worker got fewer leases than it asked for, return a remark that explains why.
        """
        self.hands[worker] = tuple(leases)
        self._latest_leases |= {lease.job_id: lease for lease in leases}
        if len(leases) == asked_for:
            return None
        got = "only one job" if leases else "nothing"
        return f"{worker} gets {got}: {why_nothing(self.queue, self.jobs(), self.now())}."

    def _pop_oldest_lease(self, worker: str) -> Lease:
        """Remove and return the oldest lease that a worker holds."""
        oldest, *rest = self.hands[worker]
        self.hands[worker] = tuple(rest)
        return oldest

    def _perform_side_effect(self, worker: str, job_id: str) -> str | None:
        """Send a job's side effect to the simulated outside system.

        If that system ignores the effect as a duplicate, return a remark that says so.
        """
        if not self.receiver.accept(job_id):
            return f"The receiver has already handled {job_id}, so it ignores the second delivery."
        times = self.receiver.accepted.count(job_id)
        self._record_worker_event("effect", worker, job_id, times)
        if times > 1:
            self._record_violation(ONE_EFFECT.name, f"{job_id} has taken effect {times} times")
        return None

    def _record_violation_if_stale(self, lease: Lease) -> str | None:
        """Record a violation if `lease`, which the queue has just accepted, isn't its job's latest lease.

        If both leases have the same token, the events can't show the violation. In that case, return a sentence
        that explains it to the learner.
        """
        latest = self._latest_leases[lease.job_id]
        if latest is lease:
            return None
        self._record_violation(
            "current_lease",
            f"{lease.worker_id}'s token {lease.token} is accepted, but {latest.worker_id} holds {lease.job_id}",
        )
        if latest.token == lease.token:
            return f"That call came from {lease.worker_id}, whose token is the same as {latest.worker_id}'s."
        return None

    # -- records and set-up ------------------------------------------------------------------------------

    def _record_violation(self, guarantee: str, sentence: str) -> None:
        """Record a violation that was detected by this class rather than by the `GuaranteeChecker`.

        Only the first violation of the guarantee that the mission is about is kept.
        """
        if guarantee == self.mission.flaw.lamp and self._own_violation is None:
            seq = max((event.seq for event in self.chronicle.events), default=0)
            self._own_violation = Violation(LAMPS[guarantee], seq, self.now(), sentence)

    def _record_worker_event(
        self, kind: NoteKind, worker: str, job_id: str | None = None, times: int = 1
    ) -> None:
        self.chronicle.add(Note(self.now(), kind, worker, job_id, times))

    def _get_job_statuses(self) -> dict[str, JobStatus]:
        return {job.id: job.status for job in self.jobs()}

    def _check_guarantees(self) -> None:
        self.watch.look(self.now(), self._get_job_statuses())

    def _choose_flawed_or_base_class(self, base: type[T]) -> type[T]:
        """Return the mission's flawed subclass of `base`, which is the receiver's or the log's class.

        Return `base` itself if the flaw is elsewhere, or if the play is against the correct queue.
        """
        changed = self.mission.flaw.changed
        return changed if issubclass(changed, base) and not self.right else base

    def _build_queue(self, clock: ManualClock) -> JobQueue:
        """Return an empty queue that uses `clock`, and make that clock the play's clock.

        A rebuilt queue comes with a new clock.
        """
        self.clock = clock
        queue_class = JobQueue if self.right else self.mission.flaw.queue
        return queue_class(clock, self.mission.policy, **self.mission.options.as_keywords())

    def _attach_queue(self, queue: JobQueue) -> None:
        """Make a new or rebuilt queue the play's current queue, and record its events in a new log."""
        self.queue = queue
        self.log = self._choose_flawed_or_base_class(EventLog)()
        for listen in (self.log.append, self.chronicle.add, self.watch.see):
            self.queue.subscribe(listen)


def played(mission: Mission, moves: Iterable[Move], *, right: bool = False) -> Play:
    """Start a mission, make these moves in order, and return the resulting `Play`.

    Raises:
        ValueError: a move is not possible when its turn comes.
    """
    play = Play(mission, right=right)
    for move in moves:
        play.make(move)
    return play
