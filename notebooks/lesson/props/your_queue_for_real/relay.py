"""Relays the calls of the lesson's workers to the server and the bank, and notes each call in the trace.

Each worker has a folder whose sockets lead to the `Relay`. So the relay can hold a call back, and a run can
stop the worker at exactly that point. The project's files know nothing of this.
"""

import json
import runpy
import selectors
import socket
import time
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple, cast

from exercises.queue_calls import PARAMETERS, named_arguments
from lesson.props.your_queue_for_real.processes import Processes
from lesson.props.your_queue_for_real.trace import (
    RunEndedError,
    RunTimedOutError,
    Trace,
    TraceNote,
    read_clock_millis,
)

GIVEN = Path(__file__).parents[3] / "project"
"""The files that come with the project."""
MAX_WAIT_MILLIS = 8000
"""How long a run waits for one event, not counting the time in which the run itself is stalled."""
SELECT_TIMEOUT_MILLIS = 20
"""The longest wait for a call, before the run checks its processes again."""
SOCKETS = {"server": "queue.sock", "bank": "bank.sock"}
_PARAMETERS = {**PARAMETERS, "pay": ("invoice", "dollars", "key"), "has_paid": ("invoice",)}


class _Route(NamedTuple):
    """The worker whose calls arrive at a socket, and the server that they go to."""

    worker: str
    server: str
    secret: bytes
    is_listener: bool


class _Call(NamedTuple):
    worker: str
    server: str
    connection: socket.socket
    method: str
    args: list[Any]
    options: dict[str, Any]


class Relay:
    """Forwards the calls of one run's workers to its servers, and can hold a call back.

    Attributes:
        to_hold: the calls to hold back, each as a worker and a method.
        held: the call that is being held back, by worker.
    """

    def __init__(self, processes: Processes, trace: Trace) -> None:
        self.to_hold: set[tuple[str, str]] = set()
        self.held: dict[str, _Call] = {}
        self._processes = processes
        self._trace = trace
        self._selector = selectors.DefaultSelector()
        # The relay is a server and a client, so it borrows the project's code, which isn't on a kernel's path.
        serving = runpy.run_path(str(GIVEN / "serving.py"))
        self._listen = serving["listen"]
        self._read_request = serving["read_request"]
        self._exchange = runpy.run_path(str(GIVEN / "client.py"))["exchange"]

    def open_worker_sockets(self, worker: str, home: Path) -> None:
        """Put a socket for each server into a worker's folder."""
        for server, file_name in SOCKETS.items():
            listener, secret = self._listen(home / file_name)
            route = _Route(worker, server, secret, is_listener=True)
            self._selector.register(listener, selectors.EVENT_READ, route)

    def let_go(self, worker: str, *, respond: bool) -> None:
        """Forward the call that is being held back for a worker, if there is one.

        With `respond=False`, the worker gets no response.
        """
        if worker in self.held:
            self._forward_call(self.held.pop(worker), respond=respond)

    def drop(self, worker: str) -> None:
        """Discard the call that is being held back for a worker, if there is one."""
        if worker in self.held:
            self.held.pop(worker).connection.close()

    def close(self) -> None:
        """Close all sockets."""
        for key in self._selector.get_map().values():
            cast("socket.socket", key.fileobj).close()
        for call in self.held.values():
            call.connection.close()
        self._selector.close()

    def handle_next_socket_event(self) -> None:
        """Accept one connection, or read one call and forward it or hold it back.

        Handling only one at a time lets the run stop right after any call.
        """
        if not self._selector.get_map():  # on Windows, `select` needs at least one socket
            time.sleep(SELECT_TIMEOUT_MILLIS / 1000)
            return
        events = self._selector.select(SELECT_TIMEOUT_MILLIS / 1000)
        if not events:
            return
        key, _mask = events[0]
        worker, server, secret, is_listener = key.data
        connection = cast("socket.socket", key.fileobj)
        if is_listener:
            with suppress(ConnectionError):  # the caller has already left
                caller, _address = connection.accept()
                self._selector.register(caller, selectors.EVENT_READ, key.data._replace(is_listener=False))
            return

        self._selector.unregister(connection)
        request = self._read_request(connection, secret, timeout_seconds=1)
        if not request or worker not in self._processes.running:  # a killed worker's last call can still arrive
            connection.close()
            return
        call = _Call(worker, server, connection, *json.loads(request))
        if (worker, call.method) in self.to_hold:
            self.held[worker] = call
        else:
            self._forward_call(call)

    def _forward_call(self, call: _Call, *, respond: bool = True) -> None:
        arguments = named_arguments(_PARAMETERS.get(call.method, ()), call.args, call.options)
        pages = self._processes.read_output(call.worker).count(": page ")
        note = TraceNote(read_clock_millis(), call.worker, call.method, arguments=arguments, pages=pages)
        with call.connection:
            note.outcome, note.value = self.call_server(call.server, call.method, call.args, call.options)
            note.ended_at = read_clock_millis()
            must_be_a_lease = note.is_delivery or (note.what, note.outcome) == ("renew", "ok")
            if must_be_a_lease and not isinstance(note.value, dict):
                raise RunEndedError(f"Your queue's {note.what} returned {note.value!r}, which isn't a Lease.")
            self._trace.notes.append(note)
            if respond and note.outcome != "down":
                with suppress(OSError):  # the worker has died meanwhile
                    call.connection.sendall(json.dumps([note.outcome, note.value]).encode() + b"\n")
        if note.outcome == "error":
            given = [*map(repr, call.args), *(f"{name}={value!r}" for name, value in call.options.items())]
            raise RunEndedError(
                f"{call.worker} called {call.method}({', '.join(given)}), which raised {note.value}"
            )

    def call_server(self, server: str, method: str, args: list[Any], options: object = None) -> tuple[str, Any]:
        """Call a method of the queue's server or the bank, and return the outcome and the value."""
        if server not in self._processes.running:  # Windows can take seconds to refuse a connection
            return "down", None
        socket_file = self._processes.folder / SOCKETS[server]
        request = json.dumps([method, args, options or {}])
        try:
            outcome, value = json.loads(self._exchange(socket_file, request, MAX_WAIT_MILLIS / 1000))
        except TimeoutError:
            self._processes.running.pop(server).kill()  # or each later call would wait as long
            waited = f"The run waited {MAX_WAIT_MILLIS // 1000} s"
            raise RunTimedOutError(f"{waited} for the {server}'s {method} to return.") from None
        except (OSError, ValueError):
            return "down", None
        return outcome, value
