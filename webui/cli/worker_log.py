"""What `jobkit worker` prints: a line for each step, an outage once, and types that no worker takes.

`Worker` reports each step to `WorkerLog.tell`, from several threads, and that must not block. So each line goes
through one `Backlog` (`worker_output.py`).
"""

import logging
import sys
import threading
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from datetime import datetime
from difflib import get_close_matches
from functools import partial
from typing import TextIO

from exercises.escaping import plain_text
from jobqueue import JobQueueError, JobStatus, Lease, MonotonicClock, SystemClock
from jobqueue.client import QueueClient
from jobqueue.wording import plural
from webui.cli.terminal import PlainFormatter, say_if_open
from webui.cli.worker_output import Backlog, has_room, replace_broken_streams
from webui.live.served_queue import ServedQueue

LOOK_SECONDS = 2
MOST_LOOKED_AT = 20
REMIND_MILLIS = 60_000
"""How often, in milliseconds, the log repeats that the queue is unreachable."""

_SIGNS_OF_LIFE = frozenset({"answered", "leased", "renewed", "done", "failed", "released"})
"""The worker's steps that show that the queue has answered, and so end an outage."""


def _now() -> str:
    return datetime.now().astimezone().isoformat(timespec="seconds")


def _say_dropped(lines: int) -> None:
    say_if_open(f"{_now()} nobody read this log, so it skips {plural(lines, 'line')}", sys.stderr)


_BACKLOG = Backlog(_say_dropped)


def _print(text: str, out: TextIO) -> None:
    _BACKLOG.add(out, len(text), partial(say_if_open, text, out))


class _KeptLogger(logging.Logger):
    """A logger whose warnings reach the terminal, whatever the application has done to Python's logging.

    `dictConfig`, which Django's `LOGGING` uses, disables the loggers that it doesn't name, or sends them to a
    file. The application's own handlers get a record only as far as it has asked for that.
    """

    def isEnabledFor(self, level: int) -> bool:  # noqa: N802 - the standard library's name
        return level >= logging.WARNING or super().isEnabledFor(level)

    def handle(self, record: logging.LogRecord) -> None:
        """Pass a record to the application's handlers. Print a warning unless one of them shows it already."""
        handlers = list(self._handlers_for(record)) if super().isEnabledFor(record.levelno) else []
        if handlers:
            super().handle(record)
        is_shown = any(getattr(handler, "stream", None) in (sys.stdout, sys.stderr) for handler in handlers)
        if record.levelno >= logging.WARNING and not is_shown:
            _print(f"{_now()} {PlainFormatter().format(record)}", sys.stderr)

    def _handlers_for(self, record: logging.LogRecord) -> Iterator[logging.Handler]:
        logger: logging.Logger | None = self
        while logger is not None:
            for handler in logger.handlers:
                if handler.level <= record.levelno and handler.filter(record):
                    yield handler
            logger = logger.parent if logger.propagate else None


def keep_warnings() -> None:
    """Print the warnings and tracebacks of the library's loggers that exist by now, each with its time."""
    for name, logger in list(logging.root.manager.loggerDict.items()):
        if name.partition(".")[0] == "jobqueue" and type(logger) is logging.Logger:
            logger.__class__ = _KeptLogger  # changed in place, because its module already holds this object


class WorkerLog:
    """Prints a worker's log: a timestamped line for each step, outages, and job types without a handler."""

    def __init__(self, name: str, queue: ServedQueue | QueueClient) -> None:
        self._name = name
        self._queue = queue
        self._out = sys.stdout  # a handler can redirect that for its own output
        self._clock = MonotonicClock()
        self._outage_said_at: int | None = None  # when an outage was last logged; None while there is none
        # The jobs that were ready at the last look: each id, with the job's type once that is known.
        self._ready: dict[str, str | None] = {}
        self._said_types: set[str] = set()  # the types that were logged as having no worker

    def tell(self, word: str, lease: Lease | None, words: str) -> None:
        """Print one step of the worker. `word` names it, such as "leased" or "done", and `words` adds detail.

        "unanswered" means that the queue didn't answer. That is logged once a minute, however often it happens.
        """
        if word == "unanswered":
            if self._outage_said_at is not None and self._clock.now() < self._outage_said_at + REMIND_MILLIS:
                return
            self._outage_said_at = self._clock.now()
        elif word in _SIGNS_OF_LIFE and self._outage_said_at is not None:
            self._outage_said_at = None
            self.say("the queue answers again")
        if word in {"answered", "result not kept"}:  # the worker logs a warning for the second
            return
        about = "" if lease is None else f"{lease.job_id} "
        more = f": {plain_text(words)}" if words else ""
        if lease is not None and word == "leased":
            replace_broken_streams()  # before the job's handler can start a child process
            more = f": {lease.type}, attempt {lease.attempt}, token {lease.token}"
        elif lease is not None and word == "failed":
            more += self._fate(lease.job_id)
        elif word == "unanswered":
            more += " (the worker keeps trying)"
        self.say(f"{about}{word}{more}")

    def say(self, words: str) -> None:
        """Print a line with the time and the worker's name."""
        line = f"{_now()} {self._name}: {words}"
        _print(plain_text(line, len(line)), self._out)

    def flush(self) -> None:
        """Wait until the log's lines and the handlers' output are written, which can take forever."""
        _BACKLOG.wait()
        for stream in (self._out, sys.stdout, sys.stderr):
            with suppress(Exception):  # a handler can have put anything there
                stream.flush()

    @property
    def is_full(self) -> bool:
        """Whether a write to the standard streams would block."""
        return False in (has_room(self._out), has_room(sys.stderr))

    def _fate(self, job_id: str) -> str:
        """Return the log's note on whether a failed job will be retried or is dead; "" if unknown."""
        try:
            status = self._queue.view(job_id).status
        except (JobQueueError, PermissionError):
            return ""
        return {JobStatus.PENDING: " (will be retried)", JobStatus.DEAD: " (now a dead letter)"}.get(status, "")

    # -- types that no worker takes ----------------------------------------------------------------------

    @contextmanager
    def watching_types(self, own: Collection[str]) -> Iterator[None]:
        """Look for jobs that no worker takes, in the background, until the end of the block."""
        is_over = threading.Event()

        def watch() -> None:
            while not is_over.wait(LOOK_SECONDS):
                if self._outage_said_at is None:
                    with suppress(JobQueueError, PermissionError):  # the polls report these
                        self.look_at_types(own)

        threading.Thread(target=watch, name="types", daemon=True).start()
        try:
            yield
        finally:
            is_over.set()

    def look_at_types(self, own: Collection[str]) -> None:
        """Log once each job type that isn't in `own` and has a job that was ready at the previous call too."""
        before, self._ready = self._ready, self._ready_jobs()
        for job_id in [job_id for job_id in self._ready if job_id in before]:
            type_ = self._ready[job_id] or before[job_id] or self._queue.view(job_id).type
            self._ready[job_id] = type_
            if type_ not in own and type_ not in self._said_types:
                self._said_types.add(type_)
                guess = "".join(f" Did you mean {name!a}?" for name in get_close_matches(type_, own, 1))
                self.say(
                    f"{job_id} is ready, but no worker has taken it, and this one has no handler for its type "
                    f"{type_!a}.{guess}"
                )

    def _ready_jobs(self) -> dict[str, str | None]:
        """Return a dict from some ready jobs' ids to their types; a type is None if it wasn't fetched."""
        if hasattr(self._queue, "next_up"):  # jobs that nobody takes end up at the head of the line
            return dict.fromkeys(self._queue.next_up(MOST_LOOKED_AT))
        now = SystemClock().now()
        newest = self._queue.list_jobs(status="PENDING", limit=MOST_LOOKED_AT)
        return {job.id: job.type for job in newest if job.next_run_at <= now}
