"""Relays the calls of lesson 14's workers to the server and the bank, and notes each call in the trace.

Each worker has a folder whose sockets lead to the `Relay`. So the relay can hold a call back, and a run can
stop the worker at exactly that point. The project's files know nothing of this.
"""

import json
import selectors
import socket
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple, cast

from exercises.playback.interfaces import PARAMETERS, named_arguments
from lesson.props.l14_processes import Processes
from lesson.props.l14_trace import Note, RunEndedError, RunTimedOutError, Trace, now

PATIENCE_MILLIS = 8000
"""How long a run waits for one thing, not counting its own stalls."""
TURN_MILLIS = 20
"""The longest wait for a call, before the run checks its processes again."""
SOCKETS = {"server": "queue.sock", "bank": "bank.sock"}
_PARAMETERS = {**PARAMETERS, "pay": ("invoice", "dollars", "key"), "has_paid": ("invoice",)}


class _Call(NamedTuple):
    worker: str
    server: str
    connection: socket.socket
    method: str
    args: list[Any]
    options: dict[str, Any]


class Relay:
    """The sockets between one run's workers and its servers.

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

    def listen(self, worker: str, home: Path) -> None:
        """Put a socket for each server into a worker's folder."""
        for server, file_name in SOCKETS.items():
            listener = socket.socket(socket.AF_UNIX)
            self._selector.register(listener, selectors.EVENT_READ, (worker, server, "listener"))
            listener.bind(str(home / file_name))
            listener.listen()

    def let_go(self, worker: str, *, respond: bool) -> None:
        """Pass on a worker's held call, if it has one."""
        if worker in self.held:
            self._pass_on(self.held.pop(worker), respond=respond)

    def drop(self, worker: str) -> None:
        """Discard a worker's held call, if it has one."""
        if worker in self.held:
            self.held.pop(worker).connection.close()

    def close(self) -> None:
        """Close all sockets."""
        for key in self._selector.get_map().values():
            cast("socket.socket", key.fileobj).close()
        for call in self.held.values():
            call.connection.close()
        self._selector.close()

    def hear_one(self) -> None:
        """Accept one connection, or read one call, so that the run can stop right after any call."""
        events = self._selector.select(TURN_MILLIS / 1000)
        if not events:
            return
        key, _mask = events[0]
        worker, server, role = key.data
        connection = cast("socket.socket", key.fileobj)
        if role == "listener":
            self._selector.register(connection.accept()[0], selectors.EVENT_READ, (worker, server, "call"))
            return

        self._selector.unregister(connection)
        with connection.makefile("rb") as file:
            request = file.readline()
        if not request or worker not in self._processes.running:  # a killed worker's last call can still arrive
            connection.close()
            return
        call = _Call(worker, server, connection, *json.loads(request))
        if (worker, call.method) in self.to_hold:
            self.held[worker] = call
        else:
            self._pass_on(call)

    def _pass_on(self, call: _Call, *, respond: bool = True) -> None:
        arguments = named_arguments(_PARAMETERS.get(call.method, ()), call.args, call.options)
        pages = self._processes.output(call.worker).count(": page ")
        note = Note(now(), call.worker, call.method, arguments=arguments, pages=pages)
        with call.connection:
            note.outcome, note.value = self.ask(call.server, call.method, call.args, call.options)
            note.ended_at = now()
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

    def ask(self, server: str, method: str, args: list[Any], options: object = None) -> tuple[str, Any]:
        """Call the server or the bank, and return the outcome and the value."""
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(PATIENCE_MILLIS / 1000)
            try:
                connection.connect(str(self._processes.folder / SOCKETS[server]))
                connection.sendall(json.dumps([method, args, options or {}]).encode() + b"\n")
                with connection.makefile("rb") as file:
                    outcome, value = json.loads(file.readline())
            except TimeoutError:
                self._processes.running.pop(server).kill()  # or each later call would wait as long
                waited = f"The run waited {PATIENCE_MILLIS // 1000} s"
                raise RunTimedOutError(f"{waited} for the {server}'s {method} to return.") from None
            except (OSError, ValueError):
                return "down", None
        return outcome, value
