"""The lesson's puzzle, in which `worker(queue, clock, send)` must email four receipts despite a power cut."""

from collections import Counter
from collections.abc import Callable, Iterator

from jobqueue import EventLog, JobQueue, JobQueueError, ManualClock, RetryPolicy
from jobqueue.wording import listed
from lesson.puzzles.guard import Stop, call_learner_code, is_none_attribute_error
from lesson.puzzles.rounds import (
    Round,
    add_result_label,
    build_timeline_rows,
    draw_titled_timeline,
    format_count,
    format_duration,
)

_SEND_MILLIS = 2000
_CLOSES_AT = 40_000


def play(worker: Callable[..., object]) -> Iterator[Round]:
    """Yield a round in which all jobs are ready, and then one with a power cut and a scheduled job."""
    quiet = _Shop({"Ada": 0, "Bo": 0, "Cy": 0, "Di": 0})
    yield quiet.play(worker, "Round 1 of 2: four ready jobs")
    bad = _Shop({"Eve": 0, "Flo": 0, "Cy": 0, "Di": 16_000}, cut_during="Cy")
    yield bad.play(worker, "Round 2 of 2: a power cut, and a job that isn't ready yet")


class _Shop:
    """A simulated shop, with an email server and a queue that has one receipt job for each customer."""

    def __init__(self, orders: dict[str, int], cut_during: str = "") -> None:
        self.clock = ManualClock()
        self.queue = JobQueue(self.clock, RetryPolicy(100, 0, 0), log=EventLog())
        self.jobs = {name: self.queue.submit("email", name, run_at_millis=due) for name, due in orders.items()}
        self.emails: Counter[str] = Counter()
        self.cut_during = cut_during
        self.cut_at = 0

    def play(self, worker: Callable[..., object], title: str) -> Round:
        """Run the learner's worker, restart it after a power cut, and return the round's result."""
        ending = self._run_worker(worker)
        if self.cut_at:
            ending = self._run_worker(worker)  # the machine starts again
        self.clock.advance_to(max(_CLOSES_AT, self.clock.now()))

        faults = [ending] if ending else []
        names_by_fault: dict[str, list[str]] = {}
        lanes = []
        for name, lane in zip(self.jobs, build_timeline_rows(self.queue), strict=False):
            if fault := self._describe_receipt_problem(name):
                names_by_fault.setdefault(fault, []).append(name)
            note = (
                f"power cut at {format_duration(self.cut_at)}"
                if self.cut_at and name == self.cut_during
                else ""
            )
            if self.emails[name] and not self._is_job_completed(name):
                note = "job not completed"
            lanes.append(
                add_result_label(
                    lane, f"got {format_count(self.emails[name], 'email')}", note, is_right=not fault
                )
            )
        faults += [fault.format(names=listed(names)) for fault, names in names_by_fault.items()]
        return Round(
            title,
            faults,
            "Your worker sent each customer one email and completed all four jobs.",
            draw_titled_timeline(lanes),
        )

    def _run_worker(self, worker: Callable[..., object]) -> str:
        """Run the learner's worker until the power fails or the round's time is up.

        If the worker crashed or returned too early, return a sentence that says so, or else "".
        """

        def send(name: str) -> None:
            if not isinstance(name, str) or name not in self.jobs:
                given = repr(name) if isinstance(name, str) else f"a {type(name).__name__}"
                raise Stop(
                    f"Your worker passed {given} to send(). Pass the customer's name, which is lease.payload."
                )
            if name == self.cut_during and not self.cut_at:
                self.clock.advance(_SEND_MILLIS // 2)
                self.cut_at = self.clock.now()
                raise Stop
            self.clock.advance(_SEND_MILLIS)
            self.emails[name] += 1

        try:
            call_learner_code(worker, self.queue, self.clock, send, clock=self.clock, until=_CLOSES_AT)
        except Stop as stop:
            if is_none_attribute_error(stop.__cause__):
                return (
                    f"At {format_duration(self.clock.now())}, "
                    "your worker crashed because it used None as a lease. "
                    "The queue's poll() returns None when no job is ready."
                )
            if str(stop) and not isinstance(stop.__cause__, JobQueueError):
                raise
            return str(stop)
        if all(map(self._is_job_completed, self.jobs)):
            return ""
        return f"Your function returned at {format_duration(self.clock.now())}, before every job was completed."

    def _is_job_completed(self, name: str) -> bool:
        return self.queue.view(self.jobs[name]).status == "SUCCEEDED"

    def _describe_receipt_problem(self, name: str) -> str:
        """Return a sentence on what went wrong with a customer's receipt, or "" if nothing did.

        The sentence has the placeholder `{names}`, for all customers with the same problem.
        """
        emails = self.emails[name]
        if self._is_job_completed(name):
            if not emails:
                return (
                    "{names} got no email, although your worker reported success. "
                    "The queue never retries a completed job."
                )
            return "{names} got the same email more than once." if emails > 1 else ""
        if emails:
            return (
                "Your worker emailed {names}, but didn't report success in time. "
                "If a lease expires without a report, the queue delivers the job again."
            )
        if lease_until := self.queue.view(self.jobs[name]).lease_until:
            return (
                "{names} got no email. "
                "The queue can't deliver the job again until its lease "
                f"expires at {format_duration(lease_until)}."
            )
        return f"{{names}} got no email within {format_duration(_CLOSES_AT)}."
