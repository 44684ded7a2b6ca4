"""Runs a benchmark, in which several queues process the same jobs in rounds, and verifies their results.

In each round, every queue submits the same jobs and then claims and finishes them, and both parts are timed.
A machine's load varies, so queues are only compared within one round, and the median over the rounds counts.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass, field
from importlib.metadata import PackageNotFoundError, version
from itertools import count
from multiprocessing import get_context
from multiprocessing.connection import Connection
from time import perf_counter
from typing import NamedTuple, Protocol

NewQueueUrl = Callable[[], str]
"""A function that returns the URL of a new, empty queue, as `open_queue` takes it."""

_EXIT = 0
"""Sent to a worker process in place of a batch size, to end it."""


class QueueAdapter(Protocol):
    """The interface of an open queue that a benchmark measures."""

    def submit(self, payloads: Sequence[str], batch: int) -> None:
        """Submit a job for each payload, `batch` of them in one transaction."""
        ...

    def drain_queue(self, batch: int) -> list[str]:
        """Claim and finish `batch` jobs at a time until none is left, and return their payloads in order."""
        ...


@dataclass(frozen=True)
class Contestant:
    """A queue implementation that takes part in a benchmark.

    Attributes:
        name: its name, with the settings that matter.
        opens: opens the queue at a URL; called in each process that uses it.
        package: the package that it needs; its version is reported.
    """

    name: str
    opens: Callable[[str], AbstractContextManager[QueueAdapter]]
    package: str = ""

    def version(self) -> str | None:
        """Return the installed version of the queue's package.

        Return "" if the queue needs no package, and None if the package isn't installed.
        """
        try:
            return version(self.package) if self.package else ""
        except PackageNotFoundError:
            return None


@dataclass(frozen=True)
class Benchmark:
    """One benchmark, which is a workload and the queues that run it.

    The other queues are compared with the first.

    Attributes:
        title: what is measured.
        contestants: the queues that take part.
        place: returns a new URL for each queue.
        jobs: how many jobs are submitted and done in each round.
        batch: how many jobs go in one call.
        workers: how many processes do the jobs.
    """

    title: str
    contestants: Sequence[Contestant]
    place: NewQueueUrl
    jobs: int
    batch: int = 1
    workers: int = 1


@dataclass
class QueueTimings:
    """The timings of one queue in one benchmark.

    Attributes:
        name: the queue's name.
        version: the version of its package.
        fault: what it did wrong, or why it did not take part; then its timings don't count.
        submit: for each round, the seconds that submitting all jobs took.
        work: for each round, the seconds that claiming and finishing all jobs took.
    """

    name: str
    version: str | None
    fault: str = ""
    submit: list[float] = field(default_factory=list)
    work: list[float] = field(default_factory=list)


class _OpenQueue(NamedTuple):
    """A queue that is open for a benchmark."""

    subject: QueueAdapter
    work: Callable[[int], list[str]]  # `drain_queue`, in this process or in several worker processes
    result: QueueTimings


def run_benchmark(race: Benchmark, rounds: int) -> list[QueueTimings]:
    """Run a benchmark for one warm-up round and `rounds` timed rounds, and return each queue's result."""
    results = [QueueTimings(contestant.name, contestant.version()) for contestant in race.contestants]
    job_numbers = count()
    with ExitStack() as stack:
        queues = []
        for contestant, result in zip(race.contestants, results, strict=True):
            if result.version is None:
                result.fault = f"not installed: {contestant.package}"
                continue
            url = race.place()
            subject = stack.enter_context(contestant.opens(url))
            work = (
                stack.enter_context(_start_worker_processes(contestant, url, race))
                if race.workers > 1
                else subject.drain_queue
            )
            queues.append(_OpenQueue(subject, work, result))

        for round_number in range(rounds + 1):
            payloads = [f"job {next(job_numbers)}" for _ in range(race.jobs)]
            # Rotate which queue goes first, because that queue is affected by what the last round left behind.
            for turn in range(len(queues)):
                queue = queues[(round_number + turn) % len(queues)]
                if not queue.result.fault:
                    _run_round(race, queue, payloads, is_warm_up=round_number == 0)
    return results


def _run_round(benchmark: Benchmark, queue: _OpenQueue, payloads: list[str], *, is_warm_up: bool) -> None:
    """Time one queue as it submits and processes a round's jobs, and record the timings and any fault."""
    began = perf_counter()
    queue.subject.submit(payloads, benchmark.batch)
    submitted = perf_counter()
    done = queue.work(benchmark.batch)
    ended = perf_counter()

    # The order within a batch is free. Several workers keep no order, so their whole round counts as one batch.
    batch = benchmark.batch if benchmark.workers == 1 else benchmark.jobs
    queue.result.fault = describe_delivery_fault(payloads, done, batch)
    if not is_warm_up:
        queue.result.submit.append(submitted - began)
        queue.result.work.append(ended - submitted)


def describe_delivery_fault(submitted: Sequence[str], done: Sequence[str], batch: int) -> str:
    """Describe how jobs were lost, repeated or reordered, or return "" if none were.

    The order within a batch doesn't matter.

    >>> describe_delivery_fault(["a", "b", "c"], ["b", "a", "c"], 2)
    ''
    >>> describe_delivery_fault(["a", "b", "c"], ["b", "a", "c"], 1)
    'out of order'
    >>> describe_delivery_fault(["a", "b"], ["a", "a"], 1)
    '1 lost, 1 done twice'
    """
    lost = len(set(submitted) - set(done))
    twice = len(done) - len(set(done))
    if lost or twice or len(done) != len(submitted):
        return f"{lost} lost, {twice} done twice"
    for start in range(0, len(done), batch):
        if set(submitted[start : start + batch]) != set(done[start : start + batch]):
            return "out of order"
    return ""


@contextmanager
def _start_worker_processes(
    contestant: Contestant, url: str, benchmark: Benchmark
) -> Iterator[Callable[[int], list[str]]]:
    """Start the worker processes, and yield a function that has them drain the queue.

    That function takes a batch size, and returns the payloads of the finished jobs.
    """
    context = get_context("spawn")
    pairs = [context.Pipe() for _ in range(benchmark.workers)]
    processes = [
        context.Process(target=_run_worker_process, args=(contestant, url, theirs)) for _, theirs in pairs
    ]
    pipes = [ours for ours, _ in pairs]

    def drain_with_all_workers(batch: int) -> list[str]:
        for pipe in pipes:
            pipe.send(batch)
        done = []
        for pipe in pipes:
            done += pipe.recv()
        return done

    for process in processes:
        process.start()
    try:
        for pipe in pipes:
            pipe.recv()  # wait for its "ready", so that no round includes its start
        yield drain_with_all_workers
    finally:
        for pipe in pipes:
            pipe.send(_EXIT)
        for process in processes:
            process.join()


def _run_worker_process(contestant: Contestant, url: str, pipe: Connection) -> None:
    """Drain the queue once for each batch size that arrives on the pipe, until `_EXIT` arrives."""
    with contestant.opens(url) as subject:
        pipe.send("ready")
        while (batch := pipe.recv()) != _EXIT:
            pipe.send(subject.drain_queue(batch))
