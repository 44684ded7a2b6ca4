"""Runs a handler in a thread and records how it ended.

A handler's objects stay in the handler's thread: their code can raise or hang, even where it only says what
they are. What comes out of here is plain text.
"""

import threading
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from types import FunctionType
from typing import Any, TypeVar

from jobqueue.arguments import check_name, check_text, error_text
from jobqueue.heartbeat import Heartbeat, HeldLease
from jobqueue.model import Lease

_BIT_MILLIS = 50
_MARK = "job_types"


class PermanentError(Exception):
    """Raised by a handler if a retry would be useless: the job becomes a dead letter at once."""


class Context:
    """What a handler gets: the job, and whether the worker still holds it."""

    def __init__(self, held: HeldLease, heart: Heartbeat) -> None:
        self._held = held
        self._heart = heart
        self._is_stopped = threading.Event()

    @property
    def lease(self) -> Lease:
        """The job's `Lease`, with its payload and checkpoint, as the queue last confirmed it."""
        return self._held.lease

    @property
    def cancelled(self) -> bool:
        """Whether to stop: the lease may be lost, or the worker is stopping and its grace period is over."""
        return self._is_stopped.is_set() or self._heart.is_lost(self._held)

    def checkpoint(self, text: str) -> bool:
        """Store text that later attempts find in `lease.checkpoint`; return False if that failed."""
        return self._heart.keep(self._held, text)

    def wait(self, millis: int) -> bool:
        """Wait for `millis` and return False, or return True as soon as `cancelled` is true."""
        while millis > 0 and not self.cancelled:
            self._is_stopped.wait(min(_BIT_MILLIS, millis) / 1000)
            millis -= _BIT_MILLIS
        return self.cancelled

    def stop(self) -> None:
        """Set `cancelled`; the worker calls this when its grace period is over."""
        self._is_stopped.set()


Handler = Callable[[Context], str | None]


H = TypeVar("H", bound=Handler)


def handler(*types: str) -> Callable[[H], H]:
    """Mark a function as the handler of these types of jobs, for `jobkit worker --handlers`.

    >>> @handler("greet")
    ... def greet(context: Context) -> str:
    ...     return f"Hello, {context.lease.payload}!"
    """
    names = [check_name("type", type_) for type_ in types]

    def mark(function: H) -> H:
        vars(function).setdefault(_MARK, []).extend(names)
        return function

    return mark


def handlers_in(names: Mapping[str, Any]) -> dict[str, Handler]:
    """Return the handlers of a module, by type: those in its mapping `handlers`, and the marked functions.

    Args:
        names: what the module defines, as `vars(module)` has it.

    >>> list(handlers_in({"greet": handler("hello")(lambda context: None)}))
    ['hello']
    """
    found = dict(names.get("handlers") or {})
    functions = [value for value in names.values() if type(value) is FunctionType]
    return found | {type_: function for function in functions for type_ in vars(function).get(_MARK, ())}


class Run:
    """One run of a handler, and how it ended: with a result, or with a failure in words."""

    def __init__(self, held: HeldLease, heart: Heartbeat, handler: Handler) -> None:
        self.held = held
        self.context = Context(held, heart)
        self._handler = handler
        self.result: str | None = None
        self.failure: str | None = None
        self.is_permanent = False

    @property
    def lease(self) -> Lease:
        """The job's lease, as it was last confirmed."""
        return self.held.lease

    def go(self) -> None:
        """Run the handler to its end; nothing is raised."""
        try:
            result = self._handler(self.context)
            self.result = None if result is None else check_text("result", result)
        except BaseException as error:  # SystemExit too: a handler ends its attempt, never the worker
            # Of the type, because an object can lie about its class.
            self.is_permanent = issubclass(type(error), PermanentError)
            self.failure = error_text(error)


class HandlerThreads:
    """So many threads that take jobs from one line, each a job at a time.

    They are daemons: a handler that never returns keeps neither the worker nor the program from ending.

    Args:
        threads: how many.
        work: does one job, and never raises.
    """

    def __init__(self, threads: int, work: Callable[[Run], None]) -> None:
        self._threads = threads
        self._work = work
        self._line: deque[Run] = deque()
        self._running: list[Run] = []
        self._is_closed = False
        # Guards all of the above; waited for by threads without a job, and by a worker whose threads are busy.
        self._change = threading.Condition()
        for number in range(1, threads + 1):
            threading.Thread(target=self._run, name=f"handler {number}", daemon=True).start()

    def close(self) -> None:
        """Let each thread end once it has nothing to do."""
        with self._change:
            self._is_closed = True
            self._change.notify_all()

    def add(self, jobs: Iterable[Run]) -> None:
        """Let jobs wait for a free thread, in this order."""
        with self._change:
            self._line.extend(jobs)
            self._change.notify_all()

    def take_back(self) -> list[Run]:
        """Take out and return the jobs that no thread has begun."""
        with self._change:
            waiting = list(self._line)
            self._line.clear()
            return waiting

    def running(self) -> list[Run]:
        """Return the jobs that have begun and not ended."""
        with self._change:
            return self._running.copy()

    def wait_for_free(self, millis: int) -> int:
        """Return how many jobs could begin at once; wait for the first so long at most."""
        with self._change:
            self._change.wait_for(lambda: self._free() > 0, millis / 1000)
            return max(0, self._free())

    def wait_for_end(self, millis: int) -> bool:
        """Return whether every job has ended; wait for that so long at most."""
        with self._change:
            return self._change.wait_for(lambda: not self._running and not self._line, millis / 1000)

    def _free(self) -> int:
        return self._threads - len(self._running) - len(self._line)

    def _run(self) -> None:
        while (job := self._next()) is not None:
            try:
                self._work(job)
            finally:
                with self._change:
                    self._running.remove(job)
                    self._change.notify_all()

    def _next(self) -> Run | None:
        with self._change:
            self._change.wait_for(lambda: self._line or self._is_closed)
            if not self._line:
                return None
            self._running.append(self._line.popleft())
            return self._running[-1]
