"""Computes slow results for pages in the background, once each, however many learners ask for them.

`app.py` makes one `BackgroundCache` for the lessons' outputs, and one for the load lab's runs. While
`find_or_compute` returns None, their pages tell the browser to load them again.
"""

import io
import os
import runpy
import subprocess
import sys
from collections import OrderedDict
from collections.abc import Callable, Hashable
from concurrent.futures import Future, wait
from contextlib import redirect_stdout
from threading import BoundedSemaphore, Lock, Thread
from typing import Generic, TypeVar

from jobqueue.installation import module_command

K = TypeVar("K", bound=Hashable)
V = TypeVar("V")

MAX_UNFINISHED_RESULTS = 60
MAX_CACHED_RESULTS = 300
MAX_WAIT_SECONDS = 5.0
MAX_PREVIEW_SECONDS = 25.0
IN_BROWSER = sys.platform == "emscripten"
"""Whether this Python has no threads and no processes. A result is then computed while its request waits."""


def capture_module_output(module: str, *arguments: str, seconds: float) -> str:
    """Run one of the kit's modules in a subprocess, with a timeout in seconds, and return its output."""
    if IN_BROWSER:
        sys.argv[1:] = arguments
        with redirect_stdout(io.StringIO()) as printed:
            runpy.run_module(module, run_name="__main__")
        return printed.getvalue()
    command = module_command(module, *arguments)
    return subprocess.run(command, capture_output=True, timeout=seconds, check=True).stdout.decode()  # noqa: S603 - ours


class BackgroundCache(Generic[K, V]):
    """A cache that computes missing results in the background, a few at a time, so pages stay responsive.

    Args:
        compute: returns a key's result. It should start another process: a thread would hold the GIL.
        stored: returns a result that needs no computing, or None.
        at_once: how many results are computed at the same time; by default one less than there are processors.
        most_cached: how many results are kept.
    """

    def __init__(
        self,
        compute: Callable[[K], V],
        stored: Callable[[K], V | None] = lambda _: None,
        *,
        at_once: int | None = None,
        most_cached: int = MAX_CACHED_RESULTS,
    ) -> None:
        self._compute = compute
        self._stored = stored
        self._most_cached = most_cached
        # Least recently used first. A future that isn't done is being computed, or waits for a processor.
        self._cache: OrderedDict[K, Future[V]] = OrderedDict()
        self._lock = Lock()  # guards `_cache`; never held while a result is computed
        self._processors = BoundedSemaphore(at_once or max(1, (os.cpu_count() or 1) - 1))

    def find_or_compute(self, *keys: K, has_preview: bool = False) -> list[V] | None:
        """Return the keys' results, and compute any that are missing.

        Return None if they aren't ready within a few seconds, or if too many results are waiting to be
        computed. `has_preview` says that the page is worth reading without the results. The call that starts
        their computation then doesn't wait, and later calls wait longer, since a reload disturbs the reader.
        """
        futures: dict[K, Future[V]] = {}
        with self._lock:
            seconds = MAX_WAIT_SECONDS
            if has_preview:
                seconds = MAX_PREVIEW_SECONDS if all(key in self._cache for key in keys) else 0
            for key in keys:
                if future := self._get_or_start_future(key):
                    futures[key] = future
        is_overloaded = any(key not in futures for key in keys)
        if is_overloaded or not self._wait_for_futures(futures, seconds):
            return None
        for key, future in futures.items():
            if future.exception():  # this request gets the error, and the next one tries again
                self.forget(key)
        return [futures[key].result() for key in keys]

    def find_cached(self, key: K) -> V | None:
        """Return a key's result if it is ready, without starting a computation."""
        with self._lock:
            future = self._cache.get(key)
        return future.result() if future and future.done() and not future.exception() else None

    def add_result(self, key: K, result: V) -> None:
        """Cache a result that was computed elsewhere, unless the key already has an entry."""
        future: Future[V] = Future()
        future.set_result(result)
        with self._lock:
            self._cache.setdefault(key, future)

    def forget(self, key: K) -> None:
        """Drop a result, so that the next request computes it again."""
        with self._lock:
            self._cache.pop(key, None)

    def _get_or_start_future(self, key: K) -> Future[V] | None:
        """Return a key's cached or new future, or None if too many computations are waiting.

        The caller holds the lock.
        """
        future = self._cache.get(key) or self._start_computation(key)
        if future is not None:
            self._cache[key] = future
            self._cache.move_to_end(key)
            while len(self._cache) > self._most_cached:
                self._cache.popitem(last=False)
        return future

    def _start_computation(self, key: K) -> Future[V] | None:
        """Return a future for a key's result, and start computing the result unless it is stored.

        Return None if too many computations are waiting.
        """
        future: Future[V] = Future()
        stored = self._stored(key)
        if stored is not None:
            future.set_result(stored)
            return future
        unfinished = [cached for cached in self._cache.values() if not cached.done()]
        if len(unfinished) >= MAX_UNFINISHED_RESULTS:
            return None
        if not IN_BROWSER:  # a daemon thread, so that the board can stop without waiting for a result
            Thread(target=self._compute_result, args=(key, future), daemon=True).start()
        return future

    def _wait_for_futures(self, futures: dict[K, Future[V]], seconds: float) -> bool:
        """Wait up to `seconds` for the futures, and return whether all are done."""
        if IN_BROWSER:  # `_start_computation` has started no thread
            for key, future in futures.items():
                if not future.done():
                    self._compute_result(key, future)
        return not wait(futures.values(), seconds).not_done

    def _compute_result(self, key: K, future: Future[V]) -> None:
        try:
            with self._processors:
                future.set_result(self._compute(key))
        except Exception as error:  # `find_or_compute` raises it in the request's thread
            future.set_exception(error)
