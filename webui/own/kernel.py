"""Runs the page's moves in the thread that runs the notebook's cells, whenever that thread is free.

So no move comes between two lines of a cell, except at an `await`. A handler can use a cell's SQLite
connection, and Jupyter's Interrupt button stops a handler that hangs.
"""

import asyncio
import contextvars
import signal
import threading
from collections.abc import Callable
from contextlib import ExitStack, suppress


class Kernel:
    """The event loop of a notebook's kernel, which other threads can hand work to."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop

    def submit(self, work: Callable[[], None]) -> threading.Event:
        """Schedule `work` to run as soon as the kernel is free.

        Return an event that is set when the work has ended.
        """
        has_ended = threading.Event()
        # By default, asyncio copies the caller's context variables, and with them the board's Flask request.
        self._loop.call_soon_threadsafe(self._run_interruptibly, work, has_ended, context=contextvars.Context())
        return has_ended

    def _run_interruptibly(self, work: Callable[[], None], has_ended: threading.Event) -> None:
        # An interrupt that reached the event loop would end the kernel.
        with suppress(KeyboardInterrupt), ExitStack() as afterwards:
            afterwards.callback(has_ended.set)

            # As under `jobkit worker`, a handler sees no event loop. Inside one, `asyncio.run` refuses to work.
            afterwards.callback(asyncio.set_event_loop, self._loop)
            afterwards.callback(asyncio._set_running_loop, self._loop)  # noqa: SLF001 - in asyncio's `__all__`
            asyncio._set_running_loop(None)  # noqa: SLF001

            # Between two cells, a kernel ignores interrupts.
            if threading.current_thread() is threading.main_thread():
                afterwards.callback(signal.signal, signal.SIGINT, signal.getsignal(signal.SIGINT))
                signal.signal(signal.SIGINT, signal.default_int_handler)
            work()
