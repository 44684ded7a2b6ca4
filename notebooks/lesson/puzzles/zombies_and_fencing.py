"""The lesson's puzzle, in which `work(queue, lease, render, save)` publishes a price page.

A zombie worker runs the same function, and mustn't overwrite the newer price.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Literal, NamedTuple

from jobqueue import EventLog, IllegalStateError, JobQueue, ManualClock, RetryPolicy
from lesson.display import Shown
from lesson.lanes import Bar, EndLabel, Lane, LaneLook
from lesson.puzzles.guard import Stop, call_learner_code
from lesson.puzzles.rounds import Round, add_result_label, build_timeline_rows, draw_titled_timeline

_STEP_MILLIS = 1000
_LEASE_MILLIS = 5000
_ATTEMPTS = 3
_REDRIVE_REMARK = (
    "However, the zombie did overwrite the new price in an extra test. "
    "In that test, the job ran out of attempts and someone restarted it, which reset lease.attempt. "
    "Unlike the attempt count, lease.generation is never reset."
)


class SavedPage(NamedTuple):
    """A page that the site has accepted."""

    at: int
    worker: str
    page: str
    version: float


def play(work: Callable[..., object]) -> Iterator[Round]:
    """Yield three rounds in which a worker freezes, loses its lease, and wakes up as a zombie.

    The worker freezes inside `render` in round 1, and inside `save` in round 2. In round 3, it wakes up while
    another worker holds the lease.
    """
    yield _Site(work, ("A", "B"), "render", ("tea: €4", "tea: €5")).play(
        "Round 1 of 3: A freezes inside render()"
    )
    yield _Site(work, ("B", "A"), "save", ("tea: €7", "tea: €6")).play("Round 2 of 3: B freezes inside save()")
    last = _Site(work, ("A", "B"), "render", ("tea: €2", "tea: €3"), has_power_cut=True).play(
        "Round 3 of 3: B loses power before it reports, and then A wakes up during B's lease"
    )
    if not last.faults and _has_stale_write_after_redrive(work):
        last = last._replace(success=f"{last.success} {_REDRIVE_REMARK}")
    yield last


def _has_stale_write_after_redrive(work: Callable[..., object]) -> bool:
    """Return whether a redrive lets a stale worker overwrite the new price with the old one.

    The job dies and is redriven while the first worker is frozen. A True result only adds a remark to the
    puzzle's verdict, because the lesson hasn't taught redrives yet.
    """
    site = _Site(work, ("A", "B"), "render", ("tea: €2", "tea: €3"))
    site.use_all_attempts_but_one()
    with suppress(Stop):
        site.play("")
    return [saved.page for saved in site.saved] == [site.new_page, site.old_page]


_WorkStep = Literal["render", "save"]


class _Site:
    """A simulated website whose price page two workers publish.

    The first worker freezes inside one call. Meanwhile the price changes, and the second worker polls.
    """

    def __init__(
        self,
        work: Callable[..., object],
        workers: tuple[str, str],
        freezes_in: _WorkStep,
        pages: tuple[str, str],
        *,
        has_power_cut: bool = False,
    ) -> None:
        self.work = work
        self.zombie, self.successor = workers
        self.freezes_in = freezes_in
        self.old_page, self.new_page = pages
        self.clock = ManualClock()
        self.queue = JobQueue(self.clock, RetryPolicy(_ATTEMPTS, 0, 0), log=EventLog())
        self.job = self.queue.submit("report", "The job")
        self.has_power_cut = has_power_cut
        self.saved: list[SavedPage] = []
        self.versions: list[str] = []  # a label for each save's version, for the picture
        self.crashed: list[str] = []
        self.freeze: Bar | None = None
        self.froze_with_lease = False

    def use_all_attempts_but_one(self) -> None:
        for _ in range(_ATTEMPTS - 1):
            self.queue.poll("C", _LEASE_MILLIS)
            self.clock.advance(_LEASE_MILLIS)

    def play(self, title: str) -> Round:
        """Run the learner's function as each worker, and return the round's result."""
        self._run_worker(self.zombie)
        if self.freeze is None:
            raise Stop(f"Worker {self.zombie} got the job first, but never called {self.freezes_in}().")
        if self.has_power_cut:
            self.clock.advance_to(self.queue.view(self.job).lease_until or self.clock.now())
            self._run_worker("C")
        faults = [
            f"Worker {worker} crashed with an IllegalStateError when the queue rejected its call."
            for worker in self.crashed
        ]
        if fault := self._describe_saved_page_problem():
            faults.append(fault)
        if not self._is_job_completed():
            faults.append(
                "The job wasn't completed, because no worker reported success while it held the lease."
            )
        success = "The site kept the new price, the job was completed, and the zombie didn't crash."
        return Round(title, faults, success, self._draw_round(self.freeze))

    def _run_worker(self, worker: str) -> None:
        def render() -> str:
            page = self.old_page if worker == self.zombie and not self.freeze else self.new_page
            self._advance_and_maybe_freeze(worker, "render")
            return page

        def save(page: str, version: float = 0) -> None:
            if page not in (self.old_page, self.new_page):
                raise Stop("The first argument of save() must be the page that render() returned.")
            if not isinstance(version, int | float):
                raise Stop(
                    f"The version must be a number, but your code passed {version!r} to save(). "
                    "To see what a lease contains, try print(lease)."
                )
            self._advance_and_maybe_freeze(worker, "save")
            self._publish_page(worker, page, version)

        lease = self.queue.poll(worker, _LEASE_MILLIS)
        if lease is None:
            return
        try:
            call_learner_code(self.work, self.queue, lease, render, save)
        except Stop as stop:
            if isinstance(stop.__cause__, IllegalStateError):
                self.crashed.append(worker)
            elif str(stop):  # a power cut's `Stop` has no message
                raise

    def _publish_page(self, worker: str, page: str, version: float) -> None:
        is_accepted = not self.saved or version >= self.saved[-1].version
        if is_accepted:
            self.saved.append(SavedPage(self.clock.now(), worker, page, version))
        self.versions.append(
            f"{worker}:\N{NO-BREAK SPACE}version\N{NO-BREAK SPACE}{version}"
            + ("" if is_accepted else ", ignored")
        )
        if self.has_power_cut and worker == self.successor:
            raise Stop

    def _advance_and_maybe_freeze(self, worker: str, step: _WorkStep) -> None:
        """Advance the clock for a `render` or `save` call, and freeze the zombie if this is the chosen call.

        While the zombie is frozen, its lease expires and the second worker runs.
        """
        self.clock.advance(_STEP_MILLIS)
        if (worker, step) != (self.zombie, self.freezes_in) or self.freeze:
            return
        frozen_at = self.clock.now()
        lease_until = self.queue.view(self.job).lease_until
        self.froze_with_lease = lease_until is not None
        self.clock.advance_to(lease_until or frozen_at + _LEASE_MILLIS)
        for dead in self.queue.dead_letters():
            self.queue.retry_dead(dead.id)
        self._run_worker(self.successor)
        self.clock.advance(_STEP_MILLIS if self.has_power_cut else 3 * _STEP_MILLIS)
        self.freeze = Bar("wait", frozen_at, self.clock.now(), "frozen")

    def _is_job_completed(self) -> bool:
        return self.queue.view(self.job).status == "SUCCEEDED"

    def _describe_saved_page_problem(self) -> str:
        if not self.saved:
            return "No worker saved a page."
        if self._is_job_completed() and self.queue.view(self.job).generation == 1:
            return (
                f"Worker {self.zombie} completed the job before its page was saved. "
                f"When {self.zombie} froze, the queue had no reason to give the job to another worker."
            )
        first = self.saved[0]
        stale = next((saved for saved in self.saved if saved.page == self.old_page), None)
        if stale is None:
            return ""
        if stale is first:
            return (
                f"Worker {self.successor} didn't save the new price, "
                f"so the site accepted {self.zombie}'s old price."
            )
        fault = (
            f"Worker {self.zombie} woke up inside {self.freezes_in}() "
            "and overwrote the new price with the old one."
        )
        if stale.version > first.version:
            return (
                f"{fault} The site accepted the old page because its version ({stale.version}) "
                f"was higher than the new page's version ({first.version})."
            )
        if self.freezes_in == "save" and self.froze_with_lease:
            fault += (
                f" Checking the lease first can't prevent this, because {self.zombie} "
                "still held the lease when it called save()."
            )
        return f"{fault} The site accepted the old page because both pages had version {stale.version}."

    def _draw_round(self, freeze: Bar) -> Shown:
        is_alive = self.zombie not in self.crashed
        zombie = Lane("person", f"Worker {self.zombie}", "", [freeze], EndLabel("ghost", "wakes up"))

        bars = []
        ends = [saved.at for saved in self.saved[1:]] + [self.clock.now() + 4 * _STEP_MILLIS]
        for saved, end in zip(self.saved, ends, strict=False):
            look: LaneLook
            look, label = ("plain", "new") if saved.page == self.new_page else ("dead", "old")
            bars.append(Bar(look, saved.at, end, label))
        site = Lane("server", "The site", "its price", bars, EndLabel("plain"))
        pages = {saved.page for saved in self.saved}
        shows = "showed the old price" if self.old_page in pages else "shows the new price"
        versions = "; ".join(self.versions)

        is_done = self._is_job_completed()
        lanes = [
            add_result_label(
                build_timeline_rows(self.queue)[0],
                "completed" if is_done else "not completed",
                is_right=is_done,
            ),
            add_result_label(zombie, "survived" if is_alive else "crashed", is_right=is_alive),
            add_result_label(
                site, shows if pages else "has no page", versions, is_right=pages == {self.new_page}
            ),
        ]
        return draw_titled_timeline(lanes)
