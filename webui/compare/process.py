"""One process of a run: `python -m webui.compare.process ROLE NAME`.

ROLE is "broker", "worker" or "producer". NAME is "redis" or "moto" for a broker, and otherwise the queue
system, such as "celery". The driver starts it, and waits for its "ready" entry in the journal.
"""

import os
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from importlib import import_module
from pathlib import Path
from typing import Any, NamedTuple, Protocol

from webui.compare import job
from webui.compare.systems import LONG_SECONDS


class Adapter(Protocol):
    """The functions that each module in adapters/ defines for its queue system."""

    def run_worker(self) -> None:
        """Record "ready" in the journal, and work on jobs until the process is killed."""

    def submit(self, delay_seconds: int, /) -> Any:
        """Submit the job, and return the handle that `look` needs to find it."""

    def look(self, handle: Any, /) -> job.Status:
        """Return the job's current status, as the queue system reports it."""


class _Broker(NamedTuple):
    """The information that a broker process reports once it's ready.

    `url` is its address. `server` says which Redis implementation runs, and is "" for any other broker.
    """

    url: str
    server: str


def main(role: str, name: str) -> None:
    """Run this process as a broker, a producer or a worker, until the driver ends it."""
    if role == "producer":
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})  # first, so that threads inherit it
    threading.Thread(target=_exit_when_driver_exits, daemon=True).start()
    if role == "broker":
        serve = _serve_redis if name == "redis" else _serve_moto
        serve()
        return
    adapter: Adapter = import_module(f"webui.compare.adapters.on_{name}")
    if role == "producer":
        _run_producer(adapter)
    else:
        adapter.run_worker()


def _serve_redis() -> None:
    """Run a Redis server, using redis-server if it's installed and fakeredis otherwise.

    Its socket is in the experiment's private folder, because a client can make a worker run any code.
    """
    path = str(Path("redis.sock").absolute())
    program = shutil.which("redis-server")
    if program is None:
        server_class = import_module("fakeredis").TcpFakeServer
        server_class.address_family = socket.AF_UNIX
        fake = server_class(path)
        # It tells its clients apart by their addresses, which a Unix socket's clients lack.
        fake.get_request = lambda: (fake.socket.accept()[0], ("client", next(fake.client_ids)))
        job.note("ready", _Broker(f"unix://{path}", server="fakeredis"))
        fake.serve_forever()
        return
    command = [program, "--port", "0", "--unixsocket", path, "--save", ""]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:  # noqa: S603 - fixed arguments
        for line in server.stdout or ():
            if "ready to accept" in line.lower():
                job.note("ready", _Broker(f"unix://{path}", server="redis-server"))


def _serve_moto() -> None:
    """Serve the mock of SQS on loopback."""
    server = import_module("moto.server").ThreadedMotoServer("127.0.0.1", port=0)
    server.start()
    _host, port = server.get_host_and_port()
    job.note("ready", _Broker(f"http://127.0.0.1:{port}", server=""))
    threading.Event().wait()


def _run_producer(adapter: Adapter) -> None:
    """Submit the job on the driver's signal, then write each change of its status to the journal."""
    job.note("ready")
    signal.sigwait({signal.SIGUSR1})
    job.note("submit")
    handle = adapter.submit(LONG_SECONDS if job.STORY == "delayed" else 0)
    last_status = None
    while True:
        status = adapter.look(handle)
        if status != last_status:
            job.note("status", status)
            last_status = status
        time.sleep(0.25)


def _exit_when_driver_exits() -> None:
    """Kill this process's group when the driver's pipe closes, even if the driver was killed."""
    os.read(0, 1)
    os.killpg(os.getpid(), signal.SIGKILL)


if __name__ == "__main__":
    main(*sys.argv[1:])
