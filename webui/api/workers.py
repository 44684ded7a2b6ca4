"""The routes for workers: claim (with long polling), renew and report.

A claim is a poll for several jobs. Over HTTP, a worker names its lease by the job's id and the `generation`
(which hand-out of the job it is). The routes rebuild the lease's token from those two.
"""

import json
import selectors
import socket
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from flask import Response, request

from jobqueue import JobQueueError, JobStatus, Lease, MonotonicClock, StaleTokenError, UnknownJobError
from jobqueue.ids import token_of
from jobqueue.wire import LARGEST_ANSWER
from webui.api.calls import Call, answer
from webui.api.records import Claimed, Completed, JobAnswer, handed_out
from webui.auth import hash_of

_LONGEST_ESCAPE = len(r"\u0000")  # the most bytes that one character takes in JSON
_ENOUGH_CHARACTERS = 1024 * 1024
"""A claim stops leasing further jobs once their payloads total this many characters."""
_LARGEST_LEASE = LARGEST_ANSWER - (_ENOUGH_CHARACTERS + 200_000) * _LONGEST_ESCAPE
"""The most bytes of payload and checkpoint that one job can have, so that a claim's response still fits.

It leaves room for the jobs leased before it, and for 200,000 characters of other fields, all fully escaped.
"""


def claim(call: Call) -> Response:
    """Hand out up to `limit` jobs of the tenants that the token covers, in the scheduler's order."""
    asked = call.asked
    call.service.workers.saw(asked["workerId"], polls=True)
    call.service.workers.serves(asked["capabilities"])
    poll = partial(
        call.queue.poll_many,
        asked["workerId"],
        asked["leaseMillis"],
        asked["limit"],
        types=asked["capabilities"],
        enough_characters=_ENOUGH_CHARACTERS,
    )
    if call.grant.tenants is not None:  # passed only then, so that a queue without tenants works too
        poll = partial(poll, tenants=call.grant.tenants)
    leases = polled_until_found(call, poll, asked["waitMillis"])
    return answer(Claimed([handed_out(lease) for lease in leases if _fits_or_fail(call, lease)]))


def _fits_or_fail(call: Call, lease: Lease) -> bool:
    """Return whether a leased job fits in a response. If it doesn't, fail the job permanently, with the reason.

    Otherwise each claim would cost the job an attempt, and no handler would ever see it.
    """
    size = len(lease.payload) + len(lease.checkpoint or "")
    if size * _LONGEST_ESCAPE <= _LARGEST_LEASE:  # it fits however it's escaped, so don't encode it
        return True
    size = len(json.dumps([lease.payload, lease.checkpoint], ensure_ascii=False).encode())
    if size <= _LARGEST_LEASE:
        return True
    with suppress(JobQueueError):  # if its lease has expired already, the next claim fails it
        call.queue.fail(
            lease.job_id,
            lease.token,
            f"payload and checkpoint have {size} bytes as JSON, the API hands out at most {_LARGEST_LEASE}: "
            "redrive it for a worker that opens the queue itself, or submit a payloadRef instead",
            permanent=True,
        )
    return False


def renew(call: Call) -> Response:
    """Extend a lease."""
    job_id, token = _id_and_token(call)
    lease = call.queue.renew(job_id, token, call.asked["leaseMillis"], call.asked["checkpoint"])
    call.service.workers.saw(lease.worker_id)
    return answer(handed_out(lease))


def complete(call: Call) -> Response:
    """Complete a job. Repeating the same completion, as after a lost response, is a replay, not an error."""
    job_id, token = _id_and_token(call)
    result = call.asked["result"]
    try:
        call.queue.complete(job_id, token, result)
    except StaleTokenError:
        if was_completed_so(call, job_id, token, result):
            return answer(Completed(job_id, replayed=True))
        raise
    return answer(Completed(job_id, replayed=False))


def was_completed_so(call: Call, job_id: str, token: str, result: str | None) -> bool:
    """Return whether the job was already completed with this token and this result.

    A job that succeeded is never handed out again, so its generation is the one that completed it.
    """
    try:
        job = call.queue.view(job_id)
    except UnknownJobError:  # forgotten since the report was refused
        return False
    if job.status is not JobStatus.SUCCEEDED or token != token_of(job_id, job.generation):
        return False
    if job.result is None or result is None:
        return job.result is result
    return hash_of(job.result) == hash_of(result)


def fail(call: Call) -> Response:
    """Fail a job's attempt: the job is retried after its backoff, or becomes a dead letter."""
    job_id, token = _id_and_token(call)
    asked = call.asked
    more = {"retry_after_millis": asked["retryAfterMillis"], "traceback": asked["traceback"]}
    # Passed only if they were sent, so that a queue without these arguments works too.
    given = {name: value for name, value in more.items() if value is not None}
    call.queue.fail(job_id, token, asked["error"], permanent=asked["permanent"], **given)
    return answer(JobAnswer(call.queue.view(job_id)))


def release(call: Call) -> Response:
    """Release the lease on a job that the worker hasn't started."""
    job_id, token = _id_and_token(call)
    call.queue.release(job_id, token)
    return answer(JobAnswer(call.queue.view(job_id)))


def _id_and_token(call: Call) -> tuple[str, str]:
    """Return the job id in the URL path, and the lease token for the generation in the request."""
    job_id = call.job_id()
    return job_id, token_of(job_id, call.asked["generation"])


_LONGEST_REST = 2000
"""The most milliseconds that a waiting claim sleeps between polls, since a notification can get lost."""


def polled_until_found(call: Call, poll: Callable[[], list[Lease]], wait_millis: int) -> list[Lease]:
    """Long-poll: poll until there are leases or `wait_millis` have passed, and return the leases.

    If too many claims are waiting already, poll only once.
    """
    service = call.service
    leases = poll()
    if leases or not wait_millis or not service.claims.enter():
        return leases

    time = MonotonicClock()
    ends_at = time.now() + wait_millis
    connection = request.environ.get("werkzeug.socket") or request.environ.get("gunicorn.socket")

    def is_over() -> bool:
        is_shutting_down = service.health.is_stopped
        return is_shutting_down or _is_gone(connection)

    try:
        with call.queue.listening(is_over) as wait:
            # A client that is gone gets no job: it would sit there until its lease expires.
            while not (leases or is_over()):
                leases = poll()
                left = ends_at - time.now()
                if leases or left <= 0:
                    break
                wait(min(left, _LONGEST_REST))
    finally:
        service.claims.leave()
    return leases


# On Unix, `select` refuses a descriptor above 1023, and `epoll` needs one of its own.
_Selector = getattr(selectors, "PollSelector", selectors.SelectSelector)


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
