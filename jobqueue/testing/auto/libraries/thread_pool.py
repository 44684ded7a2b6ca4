"""Runs the work of a job's `multiprocessing.pool.ThreadPool` in the job's own thread.

The crash test can inject faults only into the calls of that thread. Each of the pool's methods comes down to
`apply_async`, which does the work immediately through outside/pools.py. That file returns a finished future
(`pools.Work`), and checks that the job waits for it. `testbed` is the state of the present run of the test.
"""

from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import wait
from functools import partial
from multiprocessing.pool import Pool, ThreadPool
from operator import methodcaller
from typing import Any, cast

from jobqueue.testing.outside import pools
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.outside.thread_guards import guard
from jobqueue.testing.workers.attempt import calls_are_steps

Function = Callable[..., Any]


def install(hooks: Hooks) -> None:
    """Hook `ThreadPool.__init__`, and guard every other pool of `multiprocessing`."""
    hooks.wrap(ThreadPool, "__init__", _intercept_pool_init, any_thread=True)
    # Each method that takes work calls this one first.
    hooks.wrap(Pool, "_check_running", partial(guard, "uses a pool of multiprocessing"), any_thread=True)


def _intercept_pool_init(testbed: Testbed, real: Function, pool: Any, *args: Any, **kwargs: Any) -> None:
    """Replace `ThreadPool.__init__`, to turn a pool that a job creates into a `_Pool`.

    `real` is the original method. It stays in use for the test's own pools, for those that are created inside a
    watched call, and for subclasses.
    """
    is_created_by_job = calls_are_steps()
    if not is_created_by_job or type(pool) is not ThreadPool:
        real(pool, *args, **kwargs)
    else:
        # The object exists already, so change its class. The real `__init__` would start threads.
        object.__setattr__(pool, "__class__", _Pool)
        _Pool.__init__(cast("_Pool", pool), testbed, *args, **kwargs)


class _AsyncResult:
    """A replacement for the pool's `AsyncResult`.

    Calling any of its methods counts as waiting for the work.
    """

    def __init__(self, future: pools.Work) -> None:
        self._future = future

    def get(self, timeout: float | None = None) -> Any:
        return self._future.result(timeout)

    def wait(self, timeout: float | None = None) -> None:
        wait([self._future], timeout)

    def ready(self) -> bool:
        return bool(wait([self._future]).done)

    def successful(self) -> bool:
        return self._future.exception() is None


class _Pool:
    """A stand-in for `ThreadPool`, with the same methods, that runs all work in the job's own thread."""

    def __init__(
        self,
        testbed: Testbed,
        processes: object = None,
        initializer: Function | None = None,
        initargs: Any = (),
    ) -> None:
        self._testbed = testbed
        self._processes = processes
        self._set_up = partial(initializer, *initargs) if initializer else lambda: None

    def apply_async(
        self,
        func: Function,
        args: Any = (),
        kwds: Any = None,
        callback: Function | None = None,
        error_callback: Function | None = None,
    ) -> _AsyncResult:
        def call_with_callbacks() -> object:
            try:
                result = func(*args, **(kwds or {}))
            except Exception as error:
                if error_callback:
                    error_callback(error)
                raise
            if callback:
                callback(result)
            return result

        return _AsyncResult(pools.submit(self._testbed, self, call_with_callbacks, self._set_up))

    def starmap_async(
        self,
        func: Function,
        iterable: Iterable[Any],
        chunksize: object = None,  # noqa: ARG002 - one thread does it all
        callback: Function | None = None,
        error_callback: Function | None = None,
    ) -> _AsyncResult:
        results = [self.apply_async(func, item) for item in iterable]  # one error doesn't stop the others

        def gather_results() -> list[object]:
            return [result.get() for result in results]

        return self.apply_async(gather_results, callback=callback, error_callback=error_callback)

    def map_async(self, func: Function, iterable: Iterable[Any], *args: Any, **kwargs: Any) -> _AsyncResult:
        return self.starmap_async(func, ((item,) for item in iterable), *args, **kwargs)

    def imap(self, func: Function, iterable: Iterable[Any], chunksize: object = None) -> Iterator[Any]:  # noqa: ARG002
        results = [self.apply_async(func, (item,)) for item in iterable]
        return map(methodcaller("get"), results)  # a generator would end at the first error

    imap_unordered = imap

    def apply(self, *args: Any, **kwargs: Any) -> Any:
        return self.apply_async(*args, **kwargs).get()

    def map(self, *args: Any, **kwargs: Any) -> Any:
        return self.map_async(*args, **kwargs).get()

    def starmap(self, *args: Any, **kwargs: Any) -> Any:
        return self.starmap_async(*args, **kwargs).get()

    def join(self) -> None:
        pools.join(self._testbed, self)

    def close(self, *_: object) -> None:
        """Do nothing, because this pool has no threads to stop.

        Unlike an executor, a `ThreadPool` doesn't wait for its work at the end of a `with` block.
        """

    def __enter__(self) -> Any:
        return self

    terminate = __exit__ = close
