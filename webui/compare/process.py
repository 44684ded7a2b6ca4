"""One process of a run: `python -m webui.compare.process ROLE NAME`, a broker, worker or producer.

`driver.py` starts it, and waits for its "ready" line in the journal. A broker adds its URL to that line, and
which Redis server it is, if any. NAME is the broker's for a broker, and else the system's.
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
from typing import Any

from webui.compare import job
from webui.compare.systems import LONG_SECONDS


def redis() -> None:
    """Serve Redis on loopback: the machine's own server, or else fakeredis."""
    program = shutil.which("redis-server")
    if program is None:
        fake = import_module("fakeredis").TcpFakeServer(("127.0.0.1", 0))
        job.note("ready", [f"redis://127.0.0.1:{fake.server_address[1]}", "fakeredis"])
        fake.serve_forever()
        return
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    command = [program, "--bind", "127.0.0.1", "--port", str(port), "--save", ""]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:  # noqa: S603 - fixed arguments
        for line in server.stdout or ():
            if "Ready to accept" in line:  # only now is the port sure to be ours
                job.note("ready", [f"redis://127.0.0.1:{port}", "redis-server"])


def moto() -> None:
    """Serve the mock of SQS on loopback."""
    server = import_module("moto.server").ThreadedMotoServer("127.0.0.1", port=0)
    server.start()
    job.note("ready", [f"http://127.0.0.1:{server.get_host_and_port()[1]}", ""])
    threading.Event().wait()


def produce(adapter: Any) -> None:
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


def _end_with_the_driver() -> None:
    """Kill this process's group when the driver's pipe closes, even if the driver was killed."""
    os.read(0, 1)
    os.killpg(os.getpid(), signal.SIGKILL)


def main(role: str, name: str) -> None:
    """Run this process as a broker, a producer or a worker, until the driver ends it."""
    if role == "producer":
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})  # before any thread, which inherits it
    threading.Thread(target=_end_with_the_driver, daemon=True).start()
    if role == "broker":
        {"redis": redis, "moto": moto}[name]()
        return
    adapter = import_module(f"webui.compare.adapters.on_{name}")
    if role == "producer":
        produce(adapter)
    else:
        adapter.run_worker()


if __name__ == "__main__":
    main(*sys.argv[1:])
