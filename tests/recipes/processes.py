"""Processes in groups of their own, and the brokers that Celery's settings run on, all on loopback."""

import os
import shutil
import signal
import socket
import subprocess
import sys
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from tests.children import Child
from tests.patience import PATIENCE, until
from tests.project.readme_blocks import ROOT
from tests.systems import need_library, need_program
from tests.worker.boards import own_data


class Processes(ExitStack):
    """Starts programs in a folder. They inherit no address or key that could lead to a real system."""

    def __init__(self, folder):
        if os.name != "posix":
            pytest.skip("this needs process groups and a POSIX shell")
        super().__init__()
        self.folder, self._logs = folder, {}
        path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
        self.environment = own_data(folder) | {"PATH": path, "PYTHONPATH": str(ROOT), "LANG": "C.UTF-8"}
        self.environment |= {"PYTHONUNBUFFERED": "1", "no_proxy": "*"}

    def start(self, *command, **variables):
        log = self.folder / f"{len(self._logs)}.log"
        with log.open("wb") as file:
            process = Child(
                command,
                cwd=self.folder,
                env=self.environment | variables,
                stdin=subprocess.DEVNULL,
                stdout=file,
                stderr=file,
                start_new_session=True,
            )
        self._logs[process] = log
        self.callback(self.kill, process)
        return process

    def said(self, process):
        return self._logs[process].read_text(encoding="utf-8", errors="replace")

    def wait_for(self, process, words):
        """Wait until a process has printed these words, and return all that it has printed."""
        until(lambda: process.poll() is not None or words in self.said(process), PATIENCE)
        assert words in self.said(process), self.said(process)
        return self.said(process)

    def run(self, *command, **variables):
        """Run a program that must succeed, and return what it printed."""
        process = self.start(*command, **variables)
        assert process.wait(PATIENCE) == 0, self.said(process)
        return self.said(process)

    def kill(self, process):
        with suppress(ProcessLookupError, PermissionError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def free_ports(count):
    with ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [str(one.getsockname()[1]) for one in sockets]


def redis(processes):
    """Start Redis, and return its URL."""
    (port,) = free_ports(1)
    server = processes.start(need_program("redis-server"), "--bind", "127.0.0.1", "--port", port, "--save", "")
    processes.wait_for(server, "Ready to accept")
    return f"redis://127.0.0.1:{port}"


def rabbitmq(processes, settings):
    """Start RabbitMQ with these lines in its rabbitmq.conf, and return its URL.

    It checks the consumers' timeout each second, not each minute.
    """
    # Debian's program on the PATH switches to the system's user and folders.
    program = shutil.which("/usr/lib/rabbitmq/bin/rabbitmq-server") or need_program("rabbitmq-server")
    folder, (port, epmd_port, node_port) = processes.folder, free_ports(3)
    (folder / "rabbitmq.conf").write_text(f"listeners.tcp.1 = 127.0.0.1:{port}\n{settings}\n")
    (folder / "advanced.config").write_text("[{rabbit, [{channel_tick_interval, 1000}]}].")
    (folder / "plugins").write_text("[].")
    processes.start(need_program("epmd"), "-address", "127.0.0.1", "-port", epmd_port)
    until(lambda: _listens(epmd_port), PATIENCE)
    server = processes.start(
        program,
        ERL_EPMD_ADDRESS="127.0.0.1",
        ERL_EPMD_PORT=epmd_port,
        ERL_AFLAGS="-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
        RABBITMQ_NODENAME=f"jobkit{port}@localhost",
        RABBITMQ_DIST_PORT=node_port,
        RABBITMQ_CONF_ENV_FILE=str(folder / "none.conf"),
        RABBITMQ_CONFIG_FILE=str(folder / "rabbitmq.conf"),
        RABBITMQ_ADVANCED_CONFIG_FILE=str(folder / "advanced.config"),
        RABBITMQ_ENABLED_PLUGINS_FILE=str(folder / "plugins"),
        RABBITMQ_MNESIA_BASE=str(folder / "data"),
        RABBITMQ_LOG_BASE=str(folder),
        RABBITMQ_LOGS="-",
    )
    if "RabbitMQ 3." in processes.wait_for(server, "Server startup complete"):
        pytest.skip("the manual's settings are for RabbitMQ 4")
    parent = need_library("psutil").Process(server.pid)
    sockets = [
        one for process in (parent, *parent.children(recursive=True)) for one in process.net_connections()
    ]
    assert {one.laddr.ip for one in sockets if one.status == "LISTEN"} == {"127.0.0.1"}
    return f"amqp://guest:guest@127.0.0.1:{port}//"


def _listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", int(port))) == 0
