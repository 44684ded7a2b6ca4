"""Keeps a worker's claim open until there is a job, so that an idle worker needn't ask again and again.

A *claim* is a worker's HTTP request for jobs. `Service` is what the server's requests share: the queue, and a
limited number of slots for claims that wait.
"""

import selectors
import socket
from collections.abc import Callable
from contextlib import suppress

from flask import request

from jobqueue import JobQueueError, Lease, MonotonicClock
from webui.live.service import Service
from webui.live.waiting_claims import ClaimFilter

_CHECK_INTERVAL_MILLIS = 500
"""How often a waiting claim checks whether its client has disconnected, or the server is stopping."""

# On Unix, `select` rejects a descriptor above 1023, and `epoll` needs one of its own.
_Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)


def long_poll(
    service: Service, poll: Callable[[], list[Lease]], wanted: ClaimFilter, wait_millis: int
) -> list[Lease]:
    """Call `poll` until it returns leases or `wait_millis` have passed.

    If too many claims are already waiting, poll only once. A client that has disconnected gets no job, because
    that job would be stuck until its lease expires.
    """
    if not wait_millis:
        return poll()
    if _has_client_disconnected():  # the request can have waited for a thread, or for a restart
        return []

    leases = poll()
    if not leases and not service.submits.is_full() and service.claims.try_acquire():
        try:
            leases = _wait_for_leases(service, poll, wanted, wait_millis)
        finally:
            service.claims.release()

    if leases and _has_client_disconnected():  # the poll can have waited for the store
        for lease in leases:
            with suppress(JobQueueError):  # then the lease expires
                service.queue.release(lease.job_id, lease.token)
        return []
    return leases


def _wait_for_leases(
    service: Service, poll: Callable[[], list[Lease]], wanted: ClaimFilter, wait_millis: int
) -> list[Lease]:
    clock = MonotonicClock()
    ends_at = clock.now() + wait_millis
    with service.waiting_claims.join_line(wanted) as turn:
        while (left_millis := ends_at - clock.now()) > 0:
            should_poll = turn.wait(min(left_millis, _CHECK_INTERVAL_MILLIS) / 1000)
            if service.health.is_stopped or _has_client_disconnected():
                break
            if should_poll:
                turn.clear()
                if leases := poll():
                    turn.set()  # there can be more jobs, for the next in line
                    return leases
    return []


def _has_client_disconnected() -> bool:
    """Return whether the client has closed its connection, or False if that can't be determined."""
    connection = request.environ.get("werkzeug.socket") or request.environ.get("gunicorn.socket")
    # An HTTP/2 client can send frames at any time, and under TLS they can't be told from a hang-up.
    if connection is None or request.environ["SERVER_PROTOCOL"].startswith("HTTP/2"):
        return False
    # A closed connection is readable, but has no bytes. MSG_PEEK leaves an open one's bytes for the server.
    try:
        with _Selector() as selector:
            selector.register(connection, selectors.EVENT_READ)
            can_read = selector.select(0)
        return bool(can_read) and not connection.recv(1, socket.MSG_PEEK)
    except (OSError, ValueError):  # closed at this end, too
        return True
