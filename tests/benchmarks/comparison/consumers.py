"""Benchmarks the command `jobkit worker` against huey's consumer, each with its default logging.

Each runs in its own process, with one thread, on SQLite with synchronous = FULL. Both import this module for
their job. A job with an empty payload is a gate: it reports the payloads done since the last gate, and blocks
the worker until the next round has been submitted. So neither startup nor idle time is measured.

race.py opens each `Contestant` at a `place`, which is a URL such as "sqlite:///bench.db". It gets an adapter,
here a `Consumer`, and in each round calls its `submit` and then its `drain_queue`.
"""

import os
import subprocess
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from functools import cache, partial
from importlib import import_module
from pathlib import Path
from socket import create_connection, create_server
from typing import Any, NamedTuple, TextIO

from jobqueue import open_queue
from jobqueue.installation import module_command
from tests.benchmarks.comparison.race import Contestant, QueueAdapter

_ROOT = Path(__file__).parents[3]  # from which a worker's process imports this module
_GATE = ""
_START_SECONDS = 120
# The environment variables that tell the worker's process the benchmark's port, and the queue's file.
_PORT = "JOBKIT_BENCH_PORT"
_FILE = "JOBKIT_BENCH_FILE"


def _send_line(channel: TextIO, text: str) -> None:
    channel.write(f"{text}\n")
    channel.flush()


# -- in the worker's process -------------------------------------------------------------------------------

_done: list[str] = []  # the payloads since the last gate


@cache
def _get_benchmark_connection() -> TextIO:
    """Return the connection to the benchmark's process."""
    return create_connection(("127.0.0.1", int(os.environ[_PORT]))).makefile("rw", encoding="utf-8")


def job(payload: str) -> None:
    """Run one benchmark job in the worker's process, by recording its payload.

    An empty payload marks the end of a round. That job sends the recorded payloads to the benchmark's process,
    and blocks until the next round.
    """
    if payload != _GATE:
        _done.append(payload)
        return
    _send_line(_get_benchmark_connection(), "\t".join(_done))
    _done.clear()
    if not _get_benchmark_connection().readline():  # the benchmark is over, or was killed
        os._exit(0)


handlers = {"mail": lambda context: job(context.lease.payload)}
"""What `jobkit worker --handlers` finds in this module."""


class _Huey(NamedTuple):
    """A huey instance, and its task, which submits a job when it's called with a payload."""

    instance: Any
    submit: Callable[[str], object]


def _build_sqlite_huey(file: str) -> _Huey:
    """Create a huey instance on this SQLite file, with the function `job` as its task."""
    huey = import_module("huey").SqliteHuey(filename=file, results=False, strict_fifo=True, fsync=True)
    return _Huey(huey, submit=huey.task()(job))


def __getattr__(name: str) -> Any:
    """Create the module attribute `huey` on demand, when huey's consumer asks for it.

    It isn't created at import time, because huey is optional.
    """
    if name != "huey":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return _build_sqlite_huey(os.environ[_FILE]).instance


# -- in the benchmark's process ----------------------------------------------------------------------------


class Consumer:
    """The benchmark adapter for a separate worker process.

    Between rounds, the worker waits inside a "gate" job, which blocks until the next round starts.
    """

    def __init__(self, submit: Callable[[str], object], channel: TextIO) -> None:
        self._submit = submit
        self._channel = channel

    def submit(self, payloads: Sequence[str], batch: int) -> None:  # noqa: ARG002 - one by one
        """Submit a job for each payload, and then an empty "gate" job that marks the end of the round."""
        for payload in (*payloads, _GATE):
            self._submit(payload)

    def drain_queue(self, batch: int) -> list[str]:  # noqa: ARG002 - one by one
        """Let the worker process run one round's jobs, and return their payloads."""
        _send_line(self._channel, "")  # any line opens the gate
        return self._channel.readline().removesuffix("\n").split("\t")


@contextmanager
def _start_consumer(
    arguments: Sequence[str], file: str, submit: Callable[[str], object]
) -> Iterator[QueueAdapter]:
    """Start a worker process with `python -m ARGUMENTS`, and yield its adapter once it's ready.

    The worker is ready when it has started a first, empty job, in which it waits for the first round.
    """
    submit(_GATE)
    with create_server(("127.0.0.1", 0)) as server, open(f"{file}.log", "wb") as log:  # noqa: PTH123
        server.settimeout(_START_SECONDS)
        env = os.environ | {_PORT: str(server.getsockname()[1]), _FILE: file, "PYTHONPATH": str(_ROOT)}
        with subprocess.Popen(module_command(*arguments), env=env, stdout=log, stderr=log) as process:
            try:
                connection, _ = server.accept()
                with connection, connection.makefile("rw", encoding="utf-8") as channel:
                    channel.readline()  # the first gate's report, which is empty
                    yield Consumer(submit, channel)
            finally:
                process.kill()


@contextmanager
def _start_jobkit_worker(url: str, flags: Sequence[str]) -> Iterator[QueueAdapter]:
    command = ["webui.cli", "worker", "--handlers", __name__, "--db", url, *flags]
    with (
        open_queue(url) as queue,
        _start_consumer(command, url.removeprefix("sqlite:///"), partial(queue.submit, "mail")) as subject,
    ):
        yield subject


@contextmanager
def _start_huey_consumer(url: str) -> Iterator[QueueAdapter]:
    file = url.removeprefix("sqlite:///")
    huey, submit = _build_sqlite_huey(file)
    with (
        closing(huey.storage),
        _start_consumer(["huey.bin.huey_consumer", f"{__name__}.huey"], file, submit) as subject,
    ):
        yield subject


def list_contestants(*flags: str) -> list[Contestant]:
    """Return the two worker programs to benchmark, `jobkit worker` and huey's consumer.

    `flags` are command-line flags for `jobkit worker`.
    """
    return [
        Contestant(" ".join(["jobkit worker", *flags]), partial(_start_jobkit_worker, flags=flags), "jobkit"),
        Contestant("huey's consumer", _start_huey_consumer, "huey"),
    ]
