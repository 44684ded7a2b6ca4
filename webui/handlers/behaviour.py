"""Workers that misbehave on purpose, so you can watch how the queue responds.

`jobkit worker --behave` wraps the real handlers (`inner`) in these, and `--pace` wraps them in `paced`.
"""

import os
from collections.abc import Callable, Iterator, Mapping
from itertools import count
from threading import Event
from typing import Any

from jobqueue import JobQueueError, StoreError
from jobqueue.handler_calls import run_handler
from jobqueue.handlers import Context, Handler

BEHAVIOURS = ("crash", "freeze", "slow", "flaky")
SLOW_LEASES = 2
"""How many lease lengths a slow job takes. A frozen worker sleeps half a lease longer than that."""
FLAKY_EVERY = 3

Say = Callable[[str], None]


def misbehaving(
    behaviour: str | None, handlers: Mapping[str, Handler], queue: Any, lease_millis: int, say: Say
) -> tuple[dict[str, Handler], Any]:
    """Wrap a worker's handlers and queue so that it misbehaves in the chosen way, and return both.

    Args:
        behaviour: crash (dies in the first job), freeze (sleeps through its lease, then reports anyway), slow
            (takes longer than its lease, and renews it), flaky (fails every third job), or None for a normal
            worker.
        handlers: the real handlers, by job type.
        queue: the queue that the worker polls.
        lease_millis: how long a lease lasts.
        say: prints a line.
    """
    match behaviour:
        case "crash":
            return {name: _crashing(say) for name in handlers}, queue
        case "freeze":
            freezing = {name: _freezing(inner, queue, lease_millis, say) for name, inner in handlers.items()}
            return freezing, _Frozen(queue)
        case "slow":
            return {name: _slow(inner, lease_millis * SLOW_LEASES) for name, inner in handlers.items()}, queue
        case "flaky":
            job_numbers = count(1)  # shared, so that every third job fails, whatever its type
            return {name: _flaky(inner, job_numbers) for name, inner in handlers.items()}, queue
    return dict(handlers), queue


def _crashing(say: Say) -> Handler:
    def handler(context: Context) -> object:
        say(f"{context.lease.job_id} crash: this process ends now, without a word to the queue")
        os._exit(1)

    return handler


def _freezing(inner: Handler, queue: Any, lease_millis: int, say: Say) -> Handler:
    """Wrap a handler so that it sleeps past its lease, then does the work and tries to complete the job."""

    def handler(context: Context) -> object:
        lease = context.lease
        say(f"{lease.job_id} freeze: no renewal from here on; the lease will run out")
        _sleep(lease_millis * SLOW_LEASES + lease_millis // 2)
        say(f"{lease.job_id} awake again, and believes that the job is still its own")
        ending = run_handler(inner, context)
        if ending.error is not None:
            raise RuntimeError(ending.error)
        result = ending.result
        # Reported here, with the old token, so that the log shows the queue's answer to a zombie.
        try:
            queue.complete(lease.job_id, lease.token, result)
            say(f"{lease.job_id} done")
        except JobQueueError as refusal:
            say(f"{lease.job_id} refused: {refusal}")
        return result

    return handler


def paced(inner: Handler, millis: int) -> Handler:
    """Wrap a handler so that it waits `millis` milliseconds before each job."""
    return _slow(inner, millis) if millis > 0 else inner


def _slow(inner: Handler, millis: int) -> Handler:
    def handler(context: Context) -> object:
        if context.wait(millis):
            raise InterruptedError("told to stop")
        return inner(context)

    return handler


def _flaky(inner: Handler, job_numbers: Iterator[int]) -> Handler:
    def handler(context: Context) -> object:
        if next(job_numbers) % FLAKY_EVERY == 0:
            raise ConnectionError("the line went dead")
        return inner(context)

    return handler


def _sleep(millis: int) -> None:
    Event().wait(millis / 1000)  # not `context.wait`: a frozen worker doesn't notice that it should stop


class _Frozen:
    """The queue as a frozen worker uses it: its renewals are not sent."""

    def __init__(self, queue: Any) -> None:
        self._queue = queue

    def __getattr__(self, name: str) -> Any:
        return getattr(self._queue, name)

    def renew(self, job_id: str, token: str, *_: Any) -> Any:
        """Pretend that a renewal was lost on the way."""
        raise StoreError(f"the worker is frozen, so it doesn't renew {job_id} (token {token})")
