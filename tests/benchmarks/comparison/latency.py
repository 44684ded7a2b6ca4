"""Measures how long an idle worker takes to start a job that has just been submitted.

A real `Worker` waits in a thread. One job at a time is submitted, and its handler notes when it started.
cli/bench.py calls `measure_all_latencies`.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from queue import Queue
from random import Random
from statistics import quantiles
from threading import Event, Thread
from time import perf_counter
from typing import NamedTuple

from jobqueue import JobQueue, StrictPriority, SystemClock, Worker, open_queue
from jobqueue.client import QueueClient
from jobqueue.worker.leasing import LeasingQueue
from tests.benchmarks.comparison.kit import LEASE_MILLIS, POLICY
from webui import create_app
from webui.live.service import Service
from webui.middleware.auth import Access, Grant, Role, hash_token
from webui.serving.server import listen, serve_in_background

_TOKEN = "bench"  # noqa: S105 - a server that only this program knows, for a minute
_PAUSE_RANGE_SECONDS = (0.02, 0.2)
"""The range of the random pause before each submit, which lets the worker become idle."""


class Latency(NamedTuple):
    """The time from a submit to the job's start, in milliseconds: its median and its 95th percentile."""

    median: float
    p95: float


def measure_all_latencies(urls: dict[str, str], jobs: int) -> dict[str, Latency]:
    """Measure the latency of each queue in `urls`, which maps names to queue URLs.

    The in-memory queue is also measured over HTTP.
    """
    results = {}
    for name, url in urls.items():
        with open_queue(url, SystemClock(), POLICY, scheduler=StrictPriority()) as queue:
            if url == "memory:":
                results[name] = measure_latency(queue, queue.submit, jobs)
                with _serve_over_http(queue) as client:
                    results[f"{name}, over HTTP"] = measure_latency(client, queue.submit, jobs)
            else:
                with open_queue(url) as other:  # as another process would
                    results[name] = measure_latency(queue, other.submit, jobs)
    return results


def measure_latency(queue: LeasingQueue, submit: Callable[[str], object], jobs: int) -> Latency:
    """Measure the time from a submit until an idle worker starts the job, on one queue.

    Args:
        queue: the queue that the worker polls.
        submit: submits a job of the given type to that queue, possibly over another connection.
        jobs: how many jobs to time, one after the other; at least two.
    """
    started: Queue[float] = Queue()
    worker = Worker(
        queue, {"mail": lambda _: started.put(perf_counter())}, worker_id="w", lease_millis=LEASE_MILLIS, seed=1
    )
    thread = Thread(target=worker.run)
    thread.start()
    random = Random(1)  # noqa: S311 - only for random pauses, not for security
    waits_millis = []
    try:
        for _ in range(jobs):
            Event().wait(random.uniform(*_PAUSE_RANGE_SECONDS))
            began = perf_counter()
            submit("mail")
            waits_millis.append((started.get(timeout=60) - began) * 1000)
    finally:
        worker.stop()
        thread.join()
    cuts = quantiles(waits_millis, n=20, method="inclusive")  # at 5%, 10%, ... 95%
    return Latency(median=cuts[9], p95=cuts[18])


@contextmanager
def _serve_over_http(queue: JobQueue) -> Iterator[QueueClient]:
    """Serve a queue over HTTP, and yield a client with a worker's token."""
    access = Access([(hash_token(_TOKEN), Grant("bench", Role.WORKER, None))], is_configured=True)
    sock = listen("127.0.0.1", None, defaults=())
    port = sock.getsockname()[1]
    with serve_in_background(create_app({}, Service(queue, access)), sock):
        yield QueueClient(f"http://127.0.0.1:{port}/", _TOKEN)
