"""Detects the front page's six problems, such as a zombie, and their cures, and chooses the caption's news.

The queue's events reveal five of them. Only the bank can see a double payment. `World` connects the `on_...`
methods to the queue, the bank and the workers. They call `find` to unlock a card, and `tell` to set the
caption.

`news` is the caption's message: "what" picks a text in `caption.html`, and the other keys are its variables.
The first double payment holds the clock, once for each world. `spotlight` is set until the visitor's next move,
and nothing replaces the news in that time.
"""

from dataclasses import dataclass
from typing import Any

from jobqueue import Event, EventKind, JobQueue, JobQueueError, Lease, ManualClock, StaleTokenError
from webui.front.bank import Payment
from webui.front.workers import Cure, Worker

YOURS = 2
"""The priority of the visitor's own jobs."""

NEWS_LASTS = 12_000  # milliseconds
BACKLOG_JOBS = 16  # so many ready jobs are a backlog
STORM_RETRIES = 2  # so many failed retries at the bank are a storm


@dataclass(frozen=True, slots=True)
class Trouble:
    """A card on the page: what goes wrong, how to cause it, and what its cure does and doesn't do."""

    title: str
    hue: str
    how: str
    story: str | None  # None for the load lab
    cure: Cure
    cure_title: str
    cure_does: str


TROUBLES = {
    "zombie": Trouble(
        "A zombie", "ghost", "Freeze a worker, and wake it after its lease expires.", "zombie",
        Cure.TOKEN, "Token check", "Refuses a zombie's report. It can't stop its work.",
    ),
    "twice": Trouble(
        "Paid twice", "dead", "Make a zombie that holds an invoice, and wake it.", "zombie",
        Cure.KEY, "Idempotency key", "The job still runs twice, but the bank pays once.",
    ),
    "crash": Trouble(
        "A stuck job", "run", "Crash a busy worker.", "late_poll",
        Cure.HEARTBEATS, "Heartbeats", "Leases can be short, so the job is back sooner.",
    ),
    "dead": Trouble(
        "A dead letter", "dead", "Submit a broken job.", "redrive",
        Cure.FAIL_FAST, "Fail fast", "The job still dies, but wastes no retries.",
    ),
    "storm": Trouble(
        "A retry storm", "run", "Switch the bank off.", "retry_storm",
        Cure.BREAKER, "Circuit breaker", "Invoices wait until the bank is up again.",
    ),
    "backlog": Trouble(
        "A backlog", "ready", "Let 5 jobs a second arrive.", None,
        Cure.BACKPRESSURE, "Backpressure", "The line stops growing, but jobs are turned away.",
    ),
}  # fmt: skip


class Discoveries:
    """The problems that one visitor has found and cured, as keys of `TROUBLES`, and the caption's news."""

    def __init__(self, queue: JobQueue, clock: ManualClock, workers: dict[str, Worker]) -> None:
        self.queue = queue
        self.clock = clock
        self.workers = workers
        self.found: set[str] = set()
        self.cured: set[str] = set()
        self.news: dict[str, Any] = {"what": "nothing", "at": 0}
        self.news_until = 0  # the instant at which the news becomes old
        self.spotlight = ""  # while the clock is held: the worker that has paid a second time
        self.has_held = False  # whether the clock was ever held
        self.late_report: dict[str, Any] = {}  # the latest one: a double payment's caption mentions it
        self.failed_retries = 0  # since the bank went down
        self.expects_backlog = False  # only one that the visitor has asked for is news
        self.longest_line = 0  # the pending jobs when backpressure set in
        self.stuck: dict[str, int] = {}  # by crashed worker: how long its job waited for the lease to expire
        self.stuck_without_heartbeats = 0  # the latest such wait of a worker without heartbeats

    @property
    def cards(self) -> str:
        """The found and cured problems as text for the cookie, such as "twice.zombie-cured"."""
        return ".".join(f"{key}-cured" if key in self.cured else key for key in sorted(self.found))

    def unlock(self, cards: str) -> None:
        """Restore the found and cured problems from an earlier world's `cards` text."""
        names = cards.split(".")
        self.cured |= {key for key in TROUBLES if f"{key}-cured" in names}
        self.found |= {key for key in TROUBLES if key in names} | self.cured

    @property
    def is_news_old(self) -> bool:
        """Whether the visitor has had time to read the caption."""
        return self.clock.now() >= self.news_until

    def lately_stuck(self, worker: Worker) -> int:
        """Return how long a crashed worker's job was stuck, for as long as that is news; else 0."""
        stuck = self.stuck.get(worker.name, 0)
        return stuck if self.clock.now() < worker.crashed_at + stuck + NEWS_LASTS else 0

    def keep_news(self) -> None:
        """Restart the display time of the caption's current message, unless that time is already over."""
        if not self.is_news_old:
            self.news_until = self.clock.now() + NEWS_LASTS

    def tell(self, what: str, **facts: object) -> None:
        """Show the message `what` of caption.html, unless the page is paused on a double payment."""
        if not self.spotlight:
            self.news = {"what": what, "at": self.clock.now(), **facts}
            self.news_until = self.clock.now() + NEWS_LASTS

    def find(self, trouble: str, *, is_cured: bool = False, **facts: object) -> None:
        """Record that a problem occurred, or that its cure worked, and show that in the caption."""
        self.found.add(trouble)
        if is_cured:
            self.cured.add(trouble)
        self.tell(trouble, is_cured=is_cured, **facts)

    def on_event(self, event: Event) -> None:
        """Handle a queue event: record the problem or the cure that it reveals, if any."""
        held = self.lease_in_hand(event.detail.get("token"))
        match event.kind:
            case EventKind.LEASE_EXPIRED if held:
                self.find("zombie", lease=held)
            case EventKind.LEASE_EXPIRED:  # nobody has it in hand, so its worker has crashed
                self.on_stuck_job(self.workers[str(event.worker_id)], expired_at=event.at)
            case EventKind.COMPLETED if held and held.lease_until <= event.at:
                self.on_late_success(held)
            case EventKind.DEAD_LETTERED if self.is_your_broken_job(str(event.job_id)):
                self.find("dead", is_cured=event.detail["reason"] == "permanent")
            case EventKind.FAILED if event.attempt > 1 and "BankDownError" in event.detail["error"]:
                self.on_failed_retry()
            case EventKind.PAUSED:
                self.find("storm", is_cured=True)
            case EventKind.SUBMITTED if self.expects_backlog and self.has_backlog():
                self.expects_backlog = False
                self.find("backlog")

    def lease_in_hand(self, token: str | None) -> Lease | None:
        """Return the lease with this token, if a worker still thinks that it holds it."""
        leases = (worker.lease for worker in self.workers.values() if worker.lease)
        return next((lease for lease in leases if lease.token == token), None)

    def has_backlog(self) -> bool:
        """Return whether enough jobs are ready to call it a backlog."""
        return len(self.queue.next_up(BACKLOG_JOBS)) == BACKLOG_JOBS

    def on_stuck_job(self, worker: Worker, expired_at: int) -> None:
        """Called when a crashed worker's lease expires. It records how long the job was stuck."""
        stuck = expired_at - worker.crashed_at
        self.stuck[worker.name] = stuck
        if not worker.has_heartbeat:
            self.stuck_without_heartbeats = stuck
        self.find("crash", is_cured=worker.has_heartbeat, worker=worker.name, millis=stuck)

    def on_late_success(self, lease: Lease) -> None:
        """Called when the queue accepts a zombie's report, because the token check is off."""
        self.late_report = {"lease": lease, "is_accepted": True}
        if not self.was_just_paid_twice(lease):
            self.tell("accepted", lease=lease)

    def on_failed_retry(self) -> None:
        """Called when a retry finds the bank still down."""
        self.failed_retries += 1
        if self.failed_retries == STORM_RETRIES and not self.queue.paused():
            self.find("storm")

    def on_turned_away(self, limit: int) -> None:
        """Called when backpressure rejects a job because `limit` jobs are ready: the backlog is cured."""
        if self.expects_backlog:
            self.expects_backlog = False
            self.longest_line = self.queue.stats().by_status["PENDING"]
            self.find("backlog", is_cured=True, jobs=limit)

    def on_refusal(self, lease: Lease, refusal: JobQueueError) -> None:
        """Called when the queue refuses a zombie's call. It updates the caption and the zombie's cure."""
        call = refusal.operation if isinstance(refusal, StaleTokenError) else None
        if call == "complete":
            self.cured.add("zombie")
            self.late_report = {"lease": lease, "is_accepted": False}

        if self.was_just_paid_twice(lease):  # that is the bigger news, so it stays
            if self.news["lease"].token == lease.token:
                self.hold_the_clock()
        elif call is None:
            self.tell("deleted", lease=lease)
        elif call == "renew":
            self.tell("no heartbeat", lease=lease)
        else:
            self.tell("refused", lease=lease)

    def on_repeat(self, earlier: Payment, payment: Payment) -> None:
        """Called when an invoice reaches the bank a second time. It records the double payment, or its cure."""
        lease = payment.lease
        is_ignored = payment.verdict == "ignored"
        self.find("twice", is_cured=is_ignored, lease=lease, key=payment.key, earlier=earlier.lease)

        # If a refusal is about to follow, the clock stops then, and the picture shows both.
        is_zombie = lease.lease_until <= self.clock.now()
        will_be_refused = is_zombie and Cure.TOKEN in self.workers[lease.worker_id].cures
        if not will_be_refused:
            self.hold_the_clock()

    def was_just_paid_twice(self, lease: Lease) -> bool:
        """Return whether the caption is currently announcing that this job's invoice was paid twice."""
        return (
            not self.is_news_old and self.news["what"] == "twice" and self.news["lease"].job_id == lease.job_id
        )

    def hold_the_clock(self) -> None:
        """Pause the simulation at the first double payment, so that the visitor can't miss it."""
        if not self.has_held and not self.news["is_cured"]:
            self.has_held = True
            self.spotlight = self.news["lease"].worker_id

    def is_your_broken_job(self, job_id: str) -> bool:
        """Return whether the visitor submitted this broken job; the simulated producer submits some too."""
        return self.queue.payload(job_id) == "broken" and self.queue.view(job_id).priority == YOURS
