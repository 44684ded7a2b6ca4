"""Simulates a queue, a producer, three workers and a bank, and applies the moves that change them.

A *move* is the value of a pressed button, such as "freeze A". A *fix* is a remedy that the visitor can switch
on or off, such as leases. `world.py` adds the clock's buttons and the guided tour.
"""

from abc import ABC, abstractmethod
from collections import defaultdict, deque
from itertools import cycle
from math import sin
from typing import Literal

from jobqueue import (
    AdmissionError,
    Event,
    EventKind,
    JobQueue,
    JobStatus,
    JobView,
    Limits,
    ManualClock,
    RetryPolicy,
)
from jobqueue.lifecycle import Lifecycle
from jobqueue.model import Job
from jobqueue.retry import RetryRule
from jobqueue.transitions import Changes
from webui.front.caption import Caption, News
from webui.front.discoveries import Cards, Discoveries
from webui.front.drawer import Drawer
from webui.front.options import CHOICES, YOUR_JOBS, JobKind, RuleName, Rules
from webui.front.replay import Journal, Move
from webui.front.troubles import SWITCHES, TROUBLES, TroubleKey, list_fixes_for
from webui.picture.bank import Bank
from webui.picture.controls import NewJob, UnknownMoveError
from webui.picture.layout import READY_LINE_JOBS
from webui.picture.workers import ENDLESS_LEASE, TICK, Fix, Worker

_FINE_JOBS = [("invoice", "fine"), ("mail", "fine"), ("invoice", "fine"), ("photo", "fine")]
ARRIVALS = [("photo", "broken"), *_FINE_JOBS * 8]  # the producer's repeating types and payloads
STAGED_PRIORITY = 10  # of a job that must reach the worker that is about to stop
ENDLESS_ATTEMPTS = 1_000_000  # how the real queue runs "without dead letters"

_FIXES_BY_RULE = {"lease": Fix.LEASE, "backoff": Fix.BACKOFF, "attempts": Fix.DEAD_LETTERS}
_FIXES_BY_SWITCH = {switch.name: fix for fix, switch in SWITCHES.items()}

# A world runs for as long as its page is open, so everything in it has a bound.
MAX_PENDING_JOBS = 200
MAX_FINISHED_JOBS = 99
MAX_REDRIVES = 20


class SwitchableRules(Lifecycle):
    """The real rules of a job's life, except that the token check and the leases can be switched."""

    checks_tokens = True

    def check_token(self, job: Job, token: str, operation: str) -> None:
        """Reject a stale token. Without tokens, accept any worker's completion."""
        if self.checks_tokens or operation != "complete":
            super().check_token(job, token, operation)

    def completed(self, job: Job, now: int, result: str | None = None) -> Changes:
        """Complete a job. Without tokens, it may have ended already, and then the last report wins."""
        if job.status is JobStatus.RUNNING:
            return super().completed(job, now, result)
        if job.status is JobStatus.SUCCEEDED:
            return {"result": result}
        return {"status": JobStatus.SUCCEEDED, "finished_at": now, "result": result}

    def renewed(self, job: Job, now: int, lease_millis: int, checkpoint: str | None = None) -> Changes:
        """Renew a lease, even if that shortens it, so that an endless lease can get a time limit."""
        return {**super().renewed(job, now, lease_millis, checkpoint), "lease_until": now + lease_millis}


class SwitchableQueue(JobQueue):
    """The real queue, with rules that the visitor can replace."""

    def set_rules(self, policy: RetryPolicy, *, checks_tokens: bool) -> None:
        """Replace the queue's retry policy, and switch its token check on or off."""
        rules = SwitchableRules(RetryRule(policy))
        rules.checks_tokens = checks_tokens
        self._lifecycle = rules


class Simulation(ABC):
    """A queue with its surroundings. Nothing in it is random."""

    cards: Cards

    @abstractmethod
    def on_fix_worked(self, trouble: TroubleKey) -> None:
        """Note that a trouble's fix has just taken effect."""

    def start_over(self, journal: Journal) -> None:
        """Create a new queue, bank and workers, as an empty journal describes them, with the clock at 0."""
        self.clock = ManualClock()
        self.rules = Rules()
        self.queue = SwitchableQueue(
            self.clock, limits=Limits(max_queued=MAX_PENDING_JOBS), keep_finished=MAX_FINISHED_JOBS
        )

        self.fixes = set(journal.fixes)
        self.switched_by_hand: set[Fix] = set()
        self.journal = journal

        self.caption = Caption()
        # Filled below: `Discoveries` needs this dict, and each worker needs `Discoveries` and the bank.
        self.workers: dict[str, Worker] = {}
        self.discoveries = Discoveries(
            self.queue, self.workers, self.caption, self.cards.found.add, self.on_fix_worked
        )
        self.queue.subscribe(self.discoveries.on_event)
        self.drawer = Drawer(self.queue, self.caption)
        self.queue.subscribe(self.drawer.on_event)

        # For each kind of event, the ids of the latest jobs. The picture finds those that just ended here.
        self.latest = defaultdict[EventKind, deque[str]](lambda: deque(maxlen=9))
        self.queue.subscribe(self.on_event)

        self.bank = Bank(self.discoveries.on_repeated_payment)
        for name in "ABC":
            self.workers[name] = Worker(
                name,
                self.queue,
                self.clock,
                self.discoveries.on_rejection,
                self.rules.lease * 1000,
                bank=self.bank,
                fixes=self.fixes,
            )
        self.apply_rules()

        self.arrivals = cycle(ARRIVALS if journal.has_poison else _FINE_JOBS)
        self.jobs_a_second = 1
        self.jobs_due = 4.0  # grows by a fraction with each tick; each whole job is submitted
        self.turned_away = 0

    def on_event(self, event: Event) -> None:
        """Remember a queue event's job."""
        self.latest[event.kind].appendleft(event.job_id or "")

    # -- time --------------------------------------------------------------------------------------------

    def skip_to(self, instant: int) -> None:
        """Advance the clock to `instant`, without stopping on the way."""
        while self.clock.now() < instant:
            self.tick()

    def tick(self) -> None:
        """Advance the clock by one tick, and let the queue, the workers and the producer act once."""
        self.clock.advance(TICK)
        self.queue.sweep()
        for worker in self.workers.values():
            worker.step()
        self.submit_due_jobs()
        self.resume_invoices_if_due()
        if self.bank.missed_calls:
            self.cards.found.add("outage")
        if self.clock.now() % 1000 == 0:
            self.prune_old_records()

    def submit_due_jobs(self) -> None:
        """Submit the producer's jobs that are due.

        The arrival rate rises and falls in waves.
        """
        if self.jobs_a_second:
            wave = sin(self.clock.now() / 3000)  # up to one job a second more or less
            self.jobs_due += (self.jobs_a_second + wave) * TICK / 1000
        while self.jobs_due >= 1:
            self.jobs_due -= 1
            type, payload = next(self.arrivals)
            if self.is_rejecting_new_jobs():
                self.turned_away += 1
            else:
                self.submit(NewJob(type, payload, priority=1 if type == "invoice" else 0))

    def is_rejecting_new_jobs(self) -> bool:
        """Return whether backpressure currently rejects new jobs."""
        return Fix.BACKPRESSURE in self.fixes and len(self.queue.next_up(READY_LINE_JOBS)) == READY_LINE_JOBS

    def submit(self, job: NewJob) -> str | None:
        """Submit a job, and return its id, or None if the queue is full."""
        try:
            return self.queue.submit(job.type, job.payload, job.priority, self.clock.now() + job.delay_millis)
        except AdmissionError:
            self.turned_away += 1
            return None

    def resume_invoices_if_due(self) -> None:
        """Resume the paused invoices once the bank is up, or the circuit breaker is switched off."""
        if self.bank.is_up or Fix.BREAKER not in self.fixes:
            self.queue.resume("invoice")

    def prune_old_records(self) -> None:
        """Delete the oldest dead letters, and the bank's records of jobs that can't run again."""
        self.queue.prune(keep=MAX_FINISHED_JOBS, dead=True)
        # That's about the most jobs that the queue can have: pending, finished and dead ones.
        if len(self.bank.payments) > MAX_PENDING_JOBS + 2 * MAX_FINISHED_JOBS:
            held = {worker.lease.job_id for worker in self.workers.values() if worker.lease}
            self.bank.keep_only_payments_for_jobs(held | {job.id for job in self.queue.list_jobs(limit=1000)})

    # -- moves -------------------------------------------------------------------------------------------

    def apply_move(self, move: Move) -> None:
        """Apply a move that changes the simulation, and record the move in the journal."""
        if move.trouble:
            self.set_fixes_for_trial(move.trouble, has_fix=move.has_fix)
        match move.text.split():
            case ["freeze" | "crash" as verb, name] if name in self.workers:
                self.stop_worker(self.workers[name], verb, move.new_job)
            case ["wake" | "restart", name] if name in self.workers:
                self.wake_worker(self.workers[name])
            case ["rate" | "bank" | "cure" | "rule", *_]:
                self.change_setting(move.text)
            case _:
                self.apply_job_move(move.text)
        if move.trouble == "outage":
            self.submit_visitor_job("fine")  # so that there is an invoice to follow
        self.journal.record(move)

    def change_setting(self, move: str) -> None:
        """Apply a move that sets the job rate, the bank's state, a fix or a rule."""
        match move.split():
            case ["rate", "0" | "1" | "5" as rate]:
                self.jobs_a_second = int(rate)
                self.jobs_due = max(self.jobs_due, 0)  # this ends the lull after a crash
                self.caption.show(News("rate"))
            case ["bank", "on" | "off" as state]:
                self.switch_bank(is_up=state == "on")
            case ["cure", name, "on" | "off" as state] if name in _FIXES_BY_SWITCH:
                self.switch_fix(_FIXES_BY_SWITCH[name], is_on=state == "on")
            case ["rule", rule, value] if rule in CHOICES and value in map(str, CHOICES[rule]):
                self.set_rule(rule, int(value))
            case _:
                raise UnknownMoveError(move)

    def apply_job_move(self, move: str) -> None:
        """Apply a move that adds, cancels or redrives jobs."""
        match move.split():
            case ["submit", kind] if kind in YOUR_JOBS:
                self.submit_visitor_job(kind)
            case ["redrive", job_id]:
                self.drawer.redrive(job_id, MAX_REDRIVES)
            case ["cancel", job_id]:
                self.drawer.cancel(job_id)
            case ["cancel"]:
                self.cancel_pending_jobs()
            case _:
                raise UnknownMoveError(move)

    def submit_visitor_job(self, kind: JobKind) -> None:
        """Submit a job of the kind that the visitor chose, and show the job's details in the drawer."""
        if kind == "slow":
            self.restore_fix(Fix.LEASE)
        if job_id := self.submit(YOUR_JOBS[kind]):
            self.drawer.show(job_id)
            self.caption.show(News(kind, job_id=job_id))
        else:
            self.caption.show(News("full", jobs=MAX_PENDING_JOBS))

    def set_rule(self, rule: RuleName, value: int) -> None:
        """Change one of the `Rules`, such as the lease length.

        Leases and backoffs that have already begun keep their length.
        """
        self.rules = self.rules._replace(**{rule: value})
        self.restore_fix(_FIXES_BY_RULE[rule])
        self.apply_rules()
        self.caption.show(News(rule))

    def switch_fix(self, fix: Fix, *, is_on: bool) -> None:
        """Switch a fix on or off."""
        if is_on:
            self.fixes.add(fix)
        else:
            self.fixes.discard(fix)
        self.switched_by_hand.add(fix)
        self.apply_rules()
        if fix is Fix.LEASE:
            self.restart_leases()
        self.caption.show(News("switched", fix=fix))

    def restore_fix(self, fix: Fix) -> None:
        """Switch on a fix without which a move would have no effect, unless the visitor has switched it off."""
        if fix not in self.fixes | self.switched_by_hand:
            self.fixes.add(fix)
            self.apply_rules()
            if fix is Fix.LEASE:
                self.restart_leases()

    def set_fixes_for_trial(self, trouble: TroubleKey, *, has_fix: bool) -> None:
        """Switch on the fixes that come before a trouble, and switch its own fix on or off."""
        self.fixes.clear()  # the workers share this set
        self.fixes |= list_fixes_for(trouble)
        if has_fix:
            self.fixes.add(TROUBLES[trouble].fix)
        self.apply_rules()
        self.restart_leases()
        self.arrivals = cycle(_FINE_JOBS)
        if trouble == "crash":  # a lull, or new invoices could starve a crashed worker's photo
            self.jobs_due -= 12

    def apply_rules(self) -> None:
        """Give the queue and the workers the current `rules`, except for those whose fix is off."""
        rules = self.rules._replace(
            backoff=self.rules.backoff if Fix.BACKOFF in self.fixes else 0,
            attempts=self.rules.attempts if Fix.DEAD_LETTERS in self.fixes else ENDLESS_ATTEMPTS,
        )
        self.queue.set_rules(rules.retry_policy, checks_tokens=Fix.TOKEN in self.fixes)
        for worker in self.workers.values():
            worker.lease_millis = rules.lease * 1000 if Fix.LEASE in self.fixes else ENDLESS_LEASE

    def restart_leases(self) -> None:
        """Make each running job's lease as long as a new one would be."""
        for job in self.queue.list_jobs(status="RUNNING"):
            worker = self.workers[str(job.worker_id)]
            lease = self.queue.renew(job.id, build_token(job), worker.choose_lease_millis())
            if worker.believes_it_holds_lease(lease):
                worker.lease = lease
            else:  # it has crashed
                worker.polls_at = lease.lease_until

    def switch_bank(self, *, is_up: bool) -> None:
        """Switch the bank on or off."""
        if is_up != self.bank.is_up:
            self.bank.set_availability(is_up=is_up)
            self.caption.show(News("bank"))
        if not is_up:
            self.drawer.close_if_job_ended()

    def cancel_pending_jobs(self) -> None:
        """Cancel every pending job."""
        pending = self.queue.list_jobs(status="PENDING", limit=1000)
        for job in pending:
            self.queue.cancel(job.id)
        self.caption.show(News("all cancelled", jobs=len(pending)))

    def is_holding_selected_job(self, worker: Worker) -> bool:
        """Return whether this worker holds the job that the drawer shows."""
        return worker.lease is not None and worker.lease.job_id == self.drawer.shows

    def stop_worker(self, worker: Worker, verb: Literal["freeze", "crash"], new_job: str) -> None:
        """Freeze or crash a worker. With a job type in `new_job`, the worker first starts such a job."""
        if worker.state == "crashed" or (verb, worker.state) == ("freeze", "frozen"):
            return
        if not self.is_holding_selected_job(worker):
            self.drawer.close()  # so that the visitor watches one job at a time
        if verb == "freeze":
            self.restore_fix(Fix.LEASE)
        if new_job:
            while worker.lease:
                worker.continue_job(worker.lease)
            self.submit(NewJob(new_job, priority=STAGED_PRIORITY))
            worker.poll()

        lease = worker.lease
        if verb == "freeze":
            worker.freeze()
            self.caption.show(News("frozen", worker=worker.name, lease=lease))
        else:
            worker.crash()
            self.caption.show(News("crashed", worker=worker.name, lease=lease))
            if lease:
                self.cards.found.add("crash")

    def wake_worker(self, worker: Worker) -> None:
        """Wake a frozen worker, or restart a crashed worker."""
        if worker.state == "frozen" and worker.lease:
            self.caption.show(News("woke", lease=worker.lease))
        elif worker.state != "awake":
            self.caption.show(News("next"))
        worker.state = "awake"
        self.release_job_without_lease(worker)

    def release_job_without_lease(self, worker: Worker) -> None:
        """Make a restarted worker hand back its old job if no lease will, because a row shows only one job."""
        for job in self.queue.list_jobs(status="RUNNING"):
            if job.worker_id == worker.name and not worker.lease and Fix.LEASE not in self.fixes:
                self.queue.release(job.id, build_token(job))
                worker.polls_at = self.clock.now()
                self.caption.show(News("released", worker=worker.name, job_id=job.id))


def build_token(job: JobView) -> str:
    """Return the token of a running job's lease."""
    return f"{job.id}:{job.generation}"
