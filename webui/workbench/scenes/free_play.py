"""Simulates one minute of free play on the learner's queue and `pay` function.

This module applies the button presses, chooses the captions, and tracks the goals. A *result* is a caption
about a payment or a zombie's report. Any other event gets a *minor* caption.

A caption stays while the workers go on, so it says what has happened, and never what is the case now.
"""

from collections.abc import Iterator
from typing import NamedTuple

from jobqueue import JobStatus
from jobqueue.display.markup import excerpt
from jobqueue.display.units import seconds
from jobqueue.wording import listed, plural
from webui.picture.controls import NewJob
from webui.workbench.scenes.answer_calls import Delivery
from webui.workbench.scenes.part_one import STUCK_AFTER_MILLIS
from webui.workbench.scenes.paying import AMOUNT, PayingWorker, PayingWorld, format_key
from webui.workbench.scenes.world import WORKERS, Caption, Ending

MINUTE_MILLIS = 60_000
ARRIVALS = (800, *range(1600, MINUTE_MILLIS - 10_000, 1600))
"""When further invoices arrive. The last ten seconds are for finishing."""
READING_MILLIS = 3000  # for this long, a minor caption doesn't replace a result
PRESSES = {
    *(f"{verb} {name}" for verb in ("freeze", "wake", "crash", "restart") for name in WORKERS),
    *("bank on", "bank off", "submit fine", "submit broken", "redrive"),
}
_INVOICE = NewJob("invoice", AMOUNT, priority=0)
_BROKEN_JOB = NewJob("photo", "broken", priority=0)


class Goal(NamedTuple):
    """A goal of free play, which the page shows as a card.

    `how` says how to reach the goal, and `shown` is the text once it's reached. `task` is the last task that it
    needs.
    """

    title: str
    how: str
    shown: str
    task: int


GOALS = {
    "zombie": Goal(
        "Make a zombie",
        "Freeze a busy worker, and wake it after its lease expires.",
        "A worker reported a job's result after its lease had expired.",
        task=3,
    ),
    "rescue": Goal(
        "Rescue a dead invoice",
        "Leave the bank off until an invoice job runs out of attempts. Then switch it on and press Redrive.",
        "You put a dead job back in the queue, and its invoice was paid.",
        task=5,
    ),
    "twice": Goal(
        "Pay twice without your key",
        "Create a zombie, then remove the idempotency key from your `pay`. The page will replay your actions.",
        "Without an idempotency key, the bank paid an invoice twice. Now put the key back in your `pay`.",
        task=3,
    ),
}


class FreePlaySimulation:
    """One minute of free play.

    Any method can raise `CallError`.
    """

    def __init__(self, world: PayingWorld) -> None:
        self.world = world
        self.goals: set[str] = set()  # reached in this run
        self._told: set[tuple[str, str]] = set()
        self._result_at = -READING_MILLIS
        self._zombies: set[str] = set()  # the tokens of leases that have expired while a worker held them
        self._crashed: set[str] = set()  # the tokens of leases that a crash has dropped
        self._redriven: set[str] = set()  # job ids
        self._outages = 0
        self._missed: set[int] = set()  # the numbers of the outages in which the bank has missed a call

    @property
    def is_over(self) -> bool:
        """Whether the simulation has reached its time limit of one minute."""
        return self.world.clock.now() >= MINUTE_MILLIS

    @property
    def is_result_still_unread(self) -> bool:
        """Whether the latest outcome's caption appeared too recently for the learner to have read it."""
        return self.world.clock.now() < self._result_at + READING_MILLIS

    def begin(self) -> None:
        """Submit the first invoice."""
        self.world.set_caption(
            "Three workers use your queue for one minute.", "Try freezing a worker that has an invoice."
        )
        self.world.queue.submit(_INVOICE)
        self.world.refresh_job_views()

    def tick(self) -> None:
        """Let the workers act once, and update the caption."""
        world = self.world
        world.tick()
        now = world.clock.now()
        if now in ARRIVALS:
            world.queue.submit(_INVOICE)
            world.refresh_job_views()

        for worker in world.workers.values():
            if worker.lease and worker.lease.lease_until <= now:
                self._zombies.add(worker.lease.token)
        if world.bank.missed_calls:
            self._missed.add(self._outages)

        for caption in self._yield_job_status_captions():
            if not self.is_result_still_unread:
                world.caption = caption
        for caption in self._yield_result_captions():
            world.caption = caption
            self._result_at = now
        if self.is_over:
            world.caption = self._build_final_caption()

    def apply_button_press(self, move: str) -> None:
        """Apply a button press, which is one of `PRESSES`.

        A press that doesn't apply, such as the second of a double click, does nothing.
        """
        world = self.world
        match move.split():
            case ["submit", kind]:
                job_id = world.queue.submit(_BROKEN_JOB if kind == "broken" else _INVOICE)
                job_text = "a photo that can't be read" if kind == "broken" else f"an invoice for {AMOUNT}"
                world.set_caption(f"Your `submit` returned {job_id}.", f"The new job is {job_text}.")
            case ["bank", state] if world.bank.is_up != (state == "on"):
                world.bank.set_availability(is_up=state == "on")
                self._outages += 1
                world.set_caption(f"You switched the bank {state}.")
            case ["redrive"]:
                self._redrive()
            case [verb, name] if name in world.workers:
                self._apply_worker_action(world.workers[name], verb)
        world.refresh_job_views()

    def _apply_worker_action(self, worker: PayingWorker, verb: str) -> None:
        lease = worker.lease
        job_text = f"The worker had {lease.type} {lease.job_id}." if lease else "The worker had no job."
        match verb, worker.state:
            case "freeze", "awake":
                worker.freeze()
                self.world.set_caption(f"You froze worker {worker.name}.", job_text)
            case "crash", "awake" | "frozen":
                worker.crash()
                if lease:
                    self._crashed.add(lease.token)
                self.world.set_caption(f"You crashed worker {worker.name}.", job_text)
            case "wake", "frozen":
                worker.state = "awake"
                self.world.set_caption(f"You woke worker {worker.name}.", job_text)
            case "restart", "crashed":
                worker.state = "awake"
                self.world.set_caption(
                    f"You restarted worker {worker.name}.", "The worker lost its variables in the crash."
                )

    def _redrive(self) -> None:
        queue = self.world.queue
        dead = queue.dead_letters()
        broken = [job_id for job_id in dead if queue.jobs.get(job_id) == _BROKEN_JOB]
        queue.fixed.update(broken)
        for job_id in dead:
            queue.retry_dead(job_id)
        self._redriven.update(dead)
        if not dead:
            self.world.set_caption("Your `dead_letters` returned no jobs.")
            return
        fixed = f"Someone repaired {plural(len(broken), 'broken file')} before the redrive." if broken else ""
        self.world.set_caption(f"Your `retry_dead` accepted {excerpt(', '.join(dead), 40)}.", fixed)

    def _mark_announced_if_new(self, kind: str, name: str) -> bool:
        """Mark an event as announced, and return whether it hadn't been announced before."""
        is_new = (kind, name) not in self._told
        self._told.add((kind, name))
        return is_new

    def _yield_job_status_captions(self) -> Iterator[Caption]:
        """Yield a caption for each job that has just gone to another worker, died or gotten stuck."""
        world = self.world
        now = world.clock.now()
        # A worker that is idle at the end of a tick has just polled, unless it pauses.
        has_empty_poll = any(
            worker.state == "awake" and not worker.lease and worker.polls_at <= now
            for worker in world.workers.values()
        )
        for job_id, job in world.views.items():
            deliveries = world.queue.list_deliveries(job_id)
            if not deliveries:
                continue
            latest = deliveries[-1].lease
            if deliveries[1:] and deliveries[-1].at == now:
                yield from self._yield_takeover_caption(deliveries[-2], latest.worker_id)
            if job.status is JobStatus.DEAD and self._mark_announced_if_new("dead", latest.token):
                text = f"Your `poll` had returned the job {plural(len(deliveries), 'time')}."
                yield Caption(f"Your `view` said that job {job_id} is DEAD.", text, Ending.FAILED)
            is_stuck = job.status is JobStatus.RUNNING and now >= latest.lease_until + STUCK_AFTER_MILLIS
            if is_stuck and has_empty_poll and self._mark_announced_if_new("stuck", latest.token):
                after = seconds(now - latest.lease_until)
                text = f"The job was still RUNNING {after} after its lease expired, and `poll` returned `None`."
                yield Caption(f"Job {job_id} got stuck.", text, Ending.FAILED)

    def _yield_takeover_caption(self, earlier: Delivery, new_worker_id: str) -> Iterator[Caption]:
        lease = earlier.lease
        gave = f"Your `poll` gave job {lease.job_id} to worker {new_worker_id}."
        held = self.world.workers[lease.worker_id].lease
        if held and held.token == lease.token:
            yield Caption(
                f"Worker {lease.worker_id} became a zombie.", f"{gave} Worker {lease.worker_id} wasn't told."
            )
        elif lease.token in self._crashed:
            yield Caption(gave, f"Worker {lease.worker_id} had crashed while running the job.")

    def _yield_result_captions(self) -> Iterator[Caption]:
        """Yield a caption for each new result of an invoice or of a zombie's report.

        Also record the goals that these results reach.
        """
        world = self.world
        for job_id in sorted(self._redriven.intersection(world.bank.payments)):
            if world.get_job_status(job_id) is JobStatus.SUCCEEDED and self._mark_announced_if_new(
                "rescued", job_id
            ):
                self.goals.add("rescue")
                yield world.find_payment_problem(job_id) or Caption(
                    f"You rescued invoice {job_id}.",
                    "After your redrive, the invoice was paid once.",
                    Ending.HELD,
                )

        for entry in world.bank.entries:
            job_id = entry.lease.job_id
            if entry.result in {"again", "ignored"} and entry.at == world.clock.now():
                if entry.result == "again" and entry.key is None:
                    self.goals.add("twice")
                if caption := self._find_payment_caption(job_id):
                    yield caption
        for job_id in world.bank.lost:
            if self._mark_announced_if_new("lost", job_id) and (caption := world.find_payment_problem(job_id)):
                yield caption
        yield from self._yield_late_report_captions()

    def _yield_late_report_captions(self) -> Iterator[Caption]:
        for worker in self.world.workers.values():
            if (lease := worker.rejected) and self._mark_announced_if_new("late", lease.token):
                self.goals.add("zombie")
                self._zombies.add(lease.token)
                rejection = f"Your queue rejected {worker.name}'s late report on {lease.job_id}."
                payment_caption = self._find_payment_caption(lease.job_id)
                yield (
                    payment_caption._replace(text=f"{payment_caption.text} {rejection}")
                    if payment_caption
                    else Caption(rejection, "", Ending.HELD)
                )
        for delivery in self._list_accepted_late_reports():
            lease = delivery.lease
            if self._mark_announced_if_new("late", lease.token):
                self.goals.add("zombie")
                self._zombies.add(lease.token)
                ended = f"Worker {lease.worker_id}'s lease on {lease.job_id} had expired"
                text = f"{ended}, but your `{delivery.accepted}` raised no error."
                yield Caption("Your queue didn't reject a zombie.", text, Ending.FAILED)

    def _list_accepted_late_reports(self) -> list[Delivery]:
        """Return the deliveries whose report the queue accepted after their lease had expired."""
        return [
            delivery
            for delivery in self.world.queue.hand_outs
            if delivery.reported_at >= delivery.lease.lease_until
        ]

    def _find_payment_caption(self, job_id: str) -> Caption | None:
        """Return a caption if this invoice was sent to the bank twice or was never paid, or else None."""
        bank = self.world.bank
        if harm := self.world.find_payment_problem(job_id):
            has_no_key = any(entry.key is None for entry in bank.list_pay_calls(job_id, "again"))
            return (
                harm._replace(headline=f"Without a key, invoice {job_id} was paid twice.")
                if has_no_key
                else harm
            )
        ignored = bank.list_pay_calls(job_id, "ignored")
        if not ignored or job_id not in bank.payments:
            return None
        payer = ignored[-1].lease.worker_id
        text = f"The bank had already seen {format_key(ignored[-1].key)}, so it ignored {payer}'s payment."
        return Caption(f"Invoice {job_id} was sent again, but paid only once.", text, Ending.HELD)

    def _build_final_caption(self) -> Caption:
        """Return the last caption, which sums up the run's failures and the state of its jobs and payments."""
        world = self.world
        bank = world.bank
        broken = [job_id for job_id, job in world.queue.jobs.items() if job == _BROKEN_JOB]
        counts = [
            (len(self._crashed), "crash", "crashes"),
            (len(self._zombies), "zombie", ""),
            (len(self._missed), "outage", ""),
            (len([job_id for job_id in broken if world.queue.list_deliveries(job_id)]), "poison job", ""),
        ]
        troubles = listed([plural(*count) for count in counts if count[0]])
        tally = f"{bank.paid_twice} paid twice, {len(bank.unpaid)} unpaid."
        summary = f"This run had {troubles}." if troubles else ""

        unfinished = [job for job in world.views.values() if job.status is not JobStatus.SUCCEEDED]
        # A poison job is supposed to end as a dead letter.
        statuses = [
            job.status for job in unfinished if job.id not in broken or job.status is not JobStatus.DEAD
        ]
        if statuses:
            left = listed([f"{statuses.count(status)} {status}" for status in dict.fromkeys(statuses)])
            summary += f" Unfinished jobs, according to your `view`: {left}."
        elif not troubles:
            summary = "Nothing went wrong in this simulation."
        holding = [worker.name for worker in world.workers.values() if worker.lease]
        if holding:  # such a worker can still pay
            summary += f" {listed(holding)} still had a job at the end."
        if late_reports := self._list_accepted_late_reports():
            summary += f" Your queue accepted {plural(len(late_reports), 'late report')}."

        summary = summary.strip()
        if bank.paid_twice or bank.lost or late_reports:
            return Caption(f"The minute is over: {tally}", summary, Ending.FAILED)
        if statuses or holding or not troubles:
            return Caption(
                f"The minute is over: {tally}",
                summary,
                Ending.UNFINISHED if statuses or holding else Ending.NONE,
            )
        paid = plural(len(bank.payments), "invoice")
        return Caption(f"Your queue survived {troubles}.", f"The bank paid {paid}: {tally}", Ending.HELD)
