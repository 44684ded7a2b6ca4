"""Serves the board on this machine: binds a port, and runs the server in a background thread."""

import socket
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from threading import Thread

from flask import Flask
from werkzeug.serving import BaseWSGIServer, WSGIRequestHandler, make_server

DEFAULT_PORTS = (8000, 8001, 8002, 8003, 8004)
_ANY_FREE_PORT = 0


class PortTakenError(Exception):
    """Another program listens at the port that was asked for."""


class _QuietRequestHandler(WSGIRequestHandler):
    """A request handler without an access log, which would fill the terminal while a story plays."""

    # A request that isn't HTTP never reaches the application, so the response comes from here.
    error_content_type = "text/plain; charset=utf-8"
    error_message_format = "This request can't be read (%(code)d %(message)s). Open the board's own address.\n"
    timeout = 30  # seconds without a byte, after which the connection is closed

    def log(self, *_: object) -> None:
        """Write nothing."""


def listen(host: str, port: int | None, *, defaults: Sequence[int] = DEFAULT_PORTS) -> socket.socket:
    """Return a socket that listens on `port`.

    If `port` is None, use the first free port in `defaults`, or else any free port.

    Raises:
        PortTakenError: the port that was asked for is taken.
    """
    if port is not None:
        return _listen_on_port(host, port, description=f"port {port} of {host}")
    for default in defaults:
        with suppress(PortTakenError):
            return _listen_on_port(host, default, description=host)
    return _listen_on_port(host, _ANY_FREE_PORT, description=host)


def _listen_on_port(host: str, port: int, description: str) -> socket.socket:
    """Return a socket that listens at one port. `description` names the address in an error."""
    sock = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, socket.SOCK_STREAM)
    # SO_REUSEADDR gives a restarted board its port immediately. On Windows it would let two boards share one.
    address_option = getattr(socket, "SO_EXCLUSIVEADDRUSE", socket.SO_REUSEADDR)
    sock.setsockopt(socket.SOL_SOCKET, address_option, 1)
    try:
        sock.bind((host, port))
        sock.listen(128)
    except (OSError, TypeError, UnicodeError) as error:  # the last two mean a malformed host name
        sock.close()
        reason = error.strerror if isinstance(error, OSError) else str(error)
        raise PortTakenError(f"cannot listen at {description}: {reason}") from error
    return sock


@contextmanager
def serve_in_background(app: Flask, sock: socket.socket) -> Iterator[BaseWSGIServer]:
    """Serve an application from a socket in the background, and stop at the end of the block."""
    address = sock.getsockname()
    host, port = (f"unix://{address}", 0) if isinstance(address, str) else address[:2]
    # One thread a request: with a fixed pool, a few slow pages would hold up everybody.
    server = make_server(host, port, app, threaded=True, request_handler=_QuietRequestHandler, fd=sock.fileno())
    thread = Thread(target=server.serve_forever, kwargs={"poll_interval": 0.1}, daemon=True)
    thread.start()
    try:
        yield server
    finally:
        server.shutdown()
        server.server_close()
        sock.close()
        thread.join()
