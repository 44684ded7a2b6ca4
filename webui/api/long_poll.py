"""Keeps a worker's claim open until there is a job, so that an idle worker needn't ask again and again.

A *claim* is a worker's HTTP request for jobs. `Service` is what the server's requests share: the queue, and a
limited number of places for claims that wait.
"""

import selectors
import socket
from collections.abc import Callable

from flask import request

from jobqueue import Lease, MonotonicClock
from webui.live.service import Service

_LONGEST_SLEEP_MILLIS = 2000
"""The most milliseconds that a waiting claim sleeps between polls, since a notification can get lost."""

# On Unix, `select` refuses a descriptor above 1023, and `epoll` needs one of its own.
_Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)


def long_poll(service: Service, poll: Callable[[], list[Lease]], wait_millis: int) -> list[Lease]:
    """Call `poll` until it returns leases or `wait_millis` have passed; only once if too many claims wait."""
    leases = poll()
    if leases or not wait_millis:
        return leases
    if not service.claims.enter():  # all places are taken
        return []
    try:
        return _wait_for_leases(service, poll, wait_millis)
    finally:
        service.claims.leave()


def _wait_for_leases(service: Service, poll: Callable[[], list[Lease]], wait_millis: int) -> list[Lease]:
    clock = MonotonicClock()
    ends_at = clock.now() + wait_millis
    connection = request.environ.get("werkzeug.socket") or request.environ.get("gunicorn.socket")

    def should_give_up() -> bool:
        # A client that is gone must get no job: it would sit there until its lease expires.
        return service.health.is_stopped or _is_gone(connection)

    # `sleep` returns early when the queue announces a job. The first poll finds one that came before that.
    with service.queue.listening(should_give_up) as sleep:
        while not should_give_up():
            leases = poll()
            left_millis = ends_at - clock.now()
            if leases or left_millis <= 0:
                return leases
            sleep(min(left_millis, _LONGEST_SLEEP_MILLIS))
    return []


def _is_gone(connection: socket.socket | None) -> bool:
    """Return whether the client has closed its connection; False if the connection isn't known."""
    if connection is None:
        return False
    # A closed connection is readable, but has no bytes. MSG_PEEK leaves an open one's bytes for the server.
    try:
        with _Selector() as selector:
            selector.register(connection, selectors.EVENT_READ)
            can_read = selector.select(0)
        return bool(can_read) and not connection.recv(1, socket.MSG_PEEK)
    except (OSError, ValueError):  # closed at this end, too
        return True
