"""With `auto`: runs the work of a job's `multiprocessing` `ThreadPool` in the job's thread. See pools.py."""

from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import wait
from functools import partial
from multiprocessing.pool import ThreadPool
from operator import methodcaller
from types import SimpleNamespace
from typing import Any, cast

from jobqueue.testing.outside import pools
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import World
from jobqueue.testing.workers.attempt import current

Function = Callable[..., Any]


def install(hooks: Hooks) -> None:
    """Hook the pool's creation."""
    if hooks.auto:
        hooks.wrap(ThreadPool, "__init__", _create, any_thread=True)


def _create(world: World, real: Function, pool: Any, *args: Any, **kwargs: Any) -> None:
    """Stand in for `ThreadPool.__init__`: turn a pool that a job creates into a `_Pool`."""
    if current.get() is None or type(pool) is not ThreadPool:
        real(pool, *args, **kwargs)
    else:
        # The object exists already, so change its class. The real `__init__` would start threads.
        object.__setattr__(pool, "__class__", _Pool)
        _Pool.__init__(cast("_Pool", pool), world, *args, **kwargs)


class _Pool:
    """A stand-in for `ThreadPool`, with the same methods, that runs all work in the job's own thread."""

    def __init__(
        self, world: World, processes: object = None, initializer: Function | None = None, initargs: Any = ()
    ) -> None:
        self._world = world
        self._processes = processes
        self._set_up = partial(initializer, *initargs) if initializer else lambda: None

    def apply_async(
        self,
        func: Function,
        args: Any = (),
        kwds: Any = None,
        callback: Function | None = None,
        error_callback: Function | None = None,
    ) -> Any:
        def work() -> object:
            try:
                result = func(*args, **(kwds or {}))
            except Exception as error:
                if error_callback:
                    error_callback(error)
                raise
            if callback:
                callback(result)
            return result

        future = pools.submit(self._world, self, work, self._set_up)
        # Stands in for an `AsyncResult`. Each of these counts as waiting for the work.
        return SimpleNamespace(
            get=future.result,
            wait=lambda timeout=None: wait([future], timeout),
            ready=lambda: bool(wait([future]).done),
            successful=lambda: future.exception() is None,
        )

    def starmap_async(self, func: Function, iterable: Iterable[Any], *args: Any, **named: Any) -> Any:
        named.pop("chunksize", None)  # it's also the first of `args`; the callbacks follow
        results = [self.apply_async(func, item) for item in iterable]  # one error doesn't stop the others
        # One more piece of work gathers the results, and has the callbacks.
        return self.apply_async(lambda: [result.get() for result in results], (), None, *args[1:], **named)

    def map_async(self, func: Function, iterable: Iterable[Any], *args: Any, **kwargs: Any) -> Any:
        return self.starmap_async(func, zip(iterable), *args, **kwargs)  # `zip` puts each item in a tuple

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
        pools.join(self._world, self)

    def close(self, *_: object) -> None:
        """Do nothing. Unlike an executor, this pool doesn't wait at the end of a `with`."""

    def __enter__(self) -> Any:
        return self

    terminate = __exit__ = close
