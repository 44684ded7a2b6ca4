"""Calls the learner's handler as `jobkit worker` would, and remembers its latest runs."""

from collections import deque
from typing import Any, NamedTuple

from jobqueue import Context
from jobqueue.display.markup import excerpt
from jobqueue.handlers import Handler
from jobqueue.worker.handler_calls import Ending, run_handler
from webui.own.printed import OutputCapture, find_ipython_shell

MAX_RUNS = 1000
_MAX_TEXT_CHARS = 300


class HandlerRun(NamedTuple):
    """One call of the handler."""

    job_id: str
    worker: str
    at: int
    number: int  # 2 for the job's second run
    is_repeat: bool  # an earlier run of the job has returned, so the work was already done
    has_failed: bool
    outcome: str  # what it returned or raised, or else what it printed
    text: str  # what it printed, what it returned or raised, and any advice


class HandlerRunner:
    """Calls the learner's handler, if there is one, and records its runs, oldest first."""

    def __init__(self) -> None:
        self.latest = deque[HandlerRun](maxlen=MAX_RUNS)
        self.running_job = ""  # the job's id while the handler runs
        self.name = "handler"
        self._handler: Handler | None = None
        self._namespace: dict[str, Any] = {}  # where `name` stands for the handler

    def set_handler(self, handler: Handler) -> None:
        """Set the handler, and find the variable that holds it so that a redefinition takes effect."""
        self._handler = handler
        self.name = getattr(handler, "__name__", "handler")
        self._namespace = {}
        namespace = (
            find_ipython_shell().user_ns
            if hasattr(find_ipython_shell(), "kernel")
            else getattr(handler, "__globals__", {})
        )
        # A lambda or a decorator's wrapper doesn't have the name of its variable. IPython's own begin with "_".
        names = [self.name, *(name for name in list(namespace) if not name.startswith("_"))]
        if name := next((name for name in names if namespace.get(name) is handler), None):
            self.name = name
            self._namespace = namespace

    @property
    def handler(self) -> Handler | None:
        """The current handler.

        If a cell has redefined the function, this is the new definition.
        """
        newest = self._namespace.get(self.name)
        return newest if callable(newest) else self._handler

    def call_handler(self, context: Context, now: int) -> Ending:
        """Run the handler, record the run, and return how it ended.

        Without a handler, every job succeeds.
        """
        if self.handler is None:
            return Ending()
        self._handler = self.handler  # in case a cell uses its name for something else
        lease = context.lease
        printed = OutputCapture()
        try:
            self.running_job = lease.job_id
            with printed.capture():
                ending = run_handler(self.handler, context)
        finally:
            self.running_job = ""

        earlier = [run for run in self.latest if run.job_id == lease.job_id]
        texts = (
            printed.text,
            ending.error or ending.result or ending.warning,
            _describe_common_error(ending.error or ""),
        )
        run = HandlerRun(
            lease.job_id,
            lease.worker_id,
            now,
            number=earlier[-1].number + 1 if earlier else 1,
            is_repeat=any(not run.has_failed for run in earlier),
            has_failed=ending.error is not None,
            outcome=excerpt(ending.error or ending.result or printed.text, _MAX_TEXT_CHARS),
            text=" → ".join(excerpt(text, _MAX_TEXT_CHARS) for text in texts if text),
        )
        self.latest.append(run)
        return ending


def _describe_common_error(error: str) -> str:
    """Return advice on an error that beginners often cause in a handler, or "" for any other error."""
    if error.startswith("AttributeError: 'Context' object"):
        return "The job's fields are in context.lease, as in context.lease.payload."
    if error.startswith(("EOFError: EOF when reading a line", "BdbQuit")):
        return "A handler can't read the keyboard. To debug it, use print()."
    return ""
