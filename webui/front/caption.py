"""The caption below the front page's picture: the latest news, and for how long it stays.

The sentences themselves are in `templates/front/caption.html`. Once the news is old, that template suggests
what to try next.
"""

from dataclasses import dataclass

from jobqueue import Lease, ManualClock

NEWS_LASTS = 12_000  # milliseconds


@dataclass(frozen=True, slots=True)
class News:
    """A message. `what` picks its sentence in the template, which uses some of the other fields."""

    what: str
    is_cured: bool = False  # for a trouble: whether its cure has worked
    lease: Lease | None = None  # the job and the worker that it's about
    worker: str = ""  # the worker, if there may be no lease
    trouble: str = ""  # the trouble whose cure was switched
    job_id: str = ""  # the job that was redriven
    jobs: int = 0  # the limit that turned a job away
    millis: int = 0  # how long a job was stuck
    earlier: Lease | None = None  # the first payment's lease, for a double payment
    key: str | None = None  # the second payment's idempotency key


class Caption:
    """One visitor's caption.

    Attributes:
        spotlight: the name of the worker that has paid an invoice twice, or "". While it's set, the world's
            clock is held and the news stays. The visitor's next move clears it.
    """

    def __init__(self, clock: ManualClock) -> None:
        self.news = News("nothing")
        self.shown_at = 0
        self.spotlight = ""
        self._clock = clock
        self._old_at = 0
        self._has_held_clock = False

    @property
    def is_old(self) -> bool:
        """Whether the visitor has had time to read the news."""
        return self._clock.now() >= self._old_at

    def show(self, news: News) -> None:
        """Replace the news, unless the clock is held."""
        if not self.spotlight:
            self.news = news
            self.shown_at = self._clock.now()
            self._old_at = self.shown_at + NEWS_LASTS

    def extend(self) -> None:
        """Restart the time to read the news, unless that time is already over."""
        if not self.is_old:
            self._old_at = self._clock.now() + NEWS_LASTS

    def double_payment_of(self, job_id: str) -> Lease | None:
        """Return the second payment's lease, if the news is that this invoice has reached the bank twice."""
        lease = self.news.lease
        is_about_it = self.news.what == "twice" and lease is not None and lease.job_id == job_id
        return lease if is_about_it and not self.is_old else None

    def hold_clock(self, worker: str) -> None:
        """Pause the world at its first real double payment, so that the visitor can't miss it."""
        if not self._has_held_clock and not self.news.is_cured:
            self._has_held_clock = True
            self.spotlight = worker
