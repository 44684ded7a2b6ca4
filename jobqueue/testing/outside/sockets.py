"""Rejects every socket that leads to another machine, whichever library opens it, if `auto` is on.

Each run would repeat the call on a real service. Both the host's name and its address must be local: a real
service's name can lead to a tunnel or a proxy on this machine.

guards.py calls `keep_local` with each of the audit events in `EVENTS`. Their arguments start with the socket
and the address, or for "socket.getaddrinfo" with the host.
"""

import inspect
import ipaddress
import socket
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.hooks_off import hooks_are_on, host_of_call
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.attempt import calls_are_steps, in_job
from jobqueue.testing.workers.call_sites import OWN_IO, called_through

EVENTS = {"socket.connect", "socket.sendto", "socket.sendmsg", "socket.getaddrinfo"}
# Python has no event for a send, and raises the other events only once it has resolved the host's name.
_METHODS = {
    **dict.fromkeys(("send", "sendall", "sendfile", "sendto"), "socket.sendto"),
    **dict.fromkeys(("connect", "connect_ex"), "socket.connect"),
}
# Sockets that Python and Jupyter use for themselves, by the functions that use them.
PLUMBING = (
    "ipykernel.",  # `print` in a notebook
    "socket.socketpair",
    "socket._fallback_socketpair",
    "asyncio.selector_events._write_to_self",
    "asyncio.proactor_events._write_to_self",
)
# A test database can be on any machine, because its name marks it as a test database.
_ALLOWED = (*OWN_IO, *PLUMBING, "sqlalchemy.", "django.db.backends.", "psycopg", "asyncpg.", "pg8000.")


def install(hooks: Hooks, audit: Callable[[str, tuple[Any, ...]], None]) -> None:
    """Wrap sockets' methods and host name lookups, so that they call `audit`.

    Python's own audit events miss some of these calls.
    """

    def wrap_with_audit(real: Callable[..., Any], event: str) -> Callable[..., Any]:
        def call(*args: Any, **kwargs: Any) -> Any:
            # The first argument is the socket, or a look-up's host. None stands for the connected address.
            audit(event, (args[0] if args else kwargs.get("host"), None))
            return real(*args, **kwargs)

        return call

    socket_classes = [socket.socket]
    if ssl := sys.modules.get("ssl"):
        socket_classes.append(ssl.SSLSocket)
    for socket_class in socket_classes:
        for method, event in _METHODS.items():
            hooks.replace(socket_class, method, wrap_with_audit(getattr(socket_class, method), event))
    if hooks.auto:
        hooks.replace(socket, "getaddrinfo", wrap_with_audit(socket.getaddrinfo, "socket.getaddrinfo"))


def is_local(host: str) -> bool:
    """Return whether a host is this machine."""
    try:
        address = ipaddress.ip_address(host)
    except ValueError:  # it's a name, such as "localhost" or "api.localhost."
        return not host or host.lower().rstrip(".").rpartition(".")[2] == "localhost"
    address = getattr(address, "ipv4_mapped", None) or address  # as in ::ffff:127.0.0.1
    return address.is_loopback or address.is_unspecified


def helper_threads(testbed: Testbed) -> set[threading.Thread]:
    """Return the set of threads that a watched function has started in this run.

    Their sockets count as the job's sockets.
    """
    return testbed.per_run("helper threads", set[threading.Thread])


def keep_local(testbed: Testbed, event: str, args: tuple[Any, ...]) -> None:
    """Abort the crash test if the test or a job makes a socket call to another machine.

    This applies only with `crash_test(auto=True)`.
    """
    if not testbed.auto or not _is_caller_part_of_run(testbed):
        return
    if event == "socket.getaddrinfo":
        if hooks_are_on() and calls_are_steps():
            return  # a look-up changes nothing, and the job's own socket is rejected wherever it leads
        host = args[0]
    elif (host := _find_peer_host(*args[:2])) is None:
        return

    name = host.decode() if isinstance(host, bytes) else str(host or "")
    step_host = host_of_call()  # where the library's call says that it goes
    remote = [candidate for candidate in (step_host, name) if not is_local(candidate)]
    if remote and not called_through(inspect.currentframe(), _ALLOWED):
        testbed.report_unsupported(
            f"a real call goes to {remote[0]}",
            "Every run would repeat that call. Use a fake, a mocking library such as responses, or a server "
            "on localhost instead. Note that moto doesn't mock a client that has its own endpoint, or that "
            "was created before moto was imported.",
        )


def _is_caller_part_of_run(testbed: Testbed) -> bool:
    """Return whether the caller is the test, a job, or a thread that does work for a job."""
    if in_job() or not hooks_are_on() or testbed.is_tests_thread():
        return True
    return threading.current_thread() in helper_threads(testbed)


def _find_peer_host(connection: socket.socket, address: Any) -> object:
    """Return the remote host of a socket.

    Return "" if the socket isn't connected, and None for a Unix socket.
    """
    if connection.family not in {socket.AF_INET, socket.AF_INET6}:
        return None
    with suppress(OSError):  # it isn't connected
        return (address or connection.getpeername())[0]
    return ""
