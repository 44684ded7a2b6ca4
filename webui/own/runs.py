"""Calls the learner's handler as `jobkit worker` would, and remembers its latest runs."""

import inspect
from collections import deque
from contextlib import redirect_stderr, redirect_stdout
from io import StringIO
from typing import NamedTuple

from jobqueue import Context
from jobqueue.display.markup import READ_CHARACTERS, excerpt
from jobqueue.handlers import Handler
from jobqueue.worker.handler_calls import Ending, run_handler

MOST_RUNS = 1000
_LONGEST_TEXT = 300


class Run(NamedTuple):
    """One call of the handler."""

    job_id: str
    worker: str
    at: int
    number: int  # 2 for the job's second run
    is_repeat: bool  # an earlier run of the job has returned, so the work was already done
    has_failed: bool
    text: str  # what it printed, and what it returned or raised


class Runs:
    """A handler, or None, and its runs, oldest first."""

    def __init__(self) -> None:
        self.latest = deque[Run](maxlen=MOST_RUNS)
        self.running_job = ""  # the job's id while the handler runs
        self.use(None)

    def use(self, handler: Handler | None) -> None:
        """Call this handler from now on."""
        self._handler = handler
        self.name: str = getattr(handler, "__name__", "handler")
        namespace = {} if handler is None else getattr(inspect.unwrap(handler), "__globals__", {})
        self._namespace = namespace if namespace.get(self.name) is handler else {}

    @property
    def handler(self) -> Handler | None:
        """The handler. If a cell has defined its function again, it's the new definition."""
        newest = self._namespace.get(self.name)
        return newest if callable(newest) else self._handler

    def call(self, context: Context, now: int) -> Ending:
        """Run the handler, and return how it ended. Without a handler, every job succeeds."""
        if self.handler is None:
            return Ending()
        lease = context.lease
        printed = _Printed()  # or it would land below whichever cell ran last
        try:
            self.running_job = lease.job_id
            with redirect_stdout(printed), redirect_stderr(printed):
                ending = run_handler(self.handler, context)
        finally:
            self.running_job = ""

        earlier = [run for run in self.latest if run.job_id == lease.job_id]
        texts = (printed.getvalue(), ending.error or ending.result or ending.warning)
        run = Run(
            lease.job_id,
            lease.worker_id,
            now,
            number=earlier[-1].number + 1 if earlier else 1,
            is_repeat=any(not run.has_failed for run in earlier),
            has_failed=ending.error is not None,
            text=" → ".join(excerpt(text, _LONGEST_TEXT) for text in texts if text),
        )
        self.latest.append(run)
        return ending


class _Printed(StringIO):
    """The start of what a handler prints. One that prints in an endless loop must not fill the memory."""

    def write(self, text: str) -> int:
        super().write(text[: READ_CHARACTERS - self.tell()])
        return len(text)
