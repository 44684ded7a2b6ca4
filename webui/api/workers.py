"""The routes with which a worker renews, completes, fails or releases a job that it has claimed.

Over HTTP, a worker names its lease by the job's id and the `generation` (which delivery of the job it is). The
routes rebuild the lease's token from those two.
"""

from flask import Response

from jobqueue import JobStatus, StaleTokenError, UnknownJobError
from jobqueue.ids import token_of
from webui.api.calls import ApiCall, after_change, json_response
from webui.api.records import Completed, JobAnswer, build_lease_record


def renew(call: ApiCall) -> Response:
    """Extend a lease."""
    job_id, token = _read_job_id_and_token(call)
    lease = call.queue.renew(job_id, token, call.fields["leaseMillis"], call.fields["checkpoint"])
    call.service.workers.record_worker(lease.worker_id)
    return json_response(build_lease_record(lease, call.queue.max_attempts))


def complete(call: ApiCall) -> Response:
    """Complete a job.

    Repeating the same completion, as after a lost response, succeeds with `replayed` set to true.
    """
    job_id, token = _read_job_id_and_token(call)
    result = call.fields["result"]
    try:
        call.queue.complete(job_id, token, result)
    except StaleTokenError:
        if is_repeated_completion(call, job_id, token, result):
            return json_response(Completed(job_id, replayed=True))
        raise
    return json_response(Completed(job_id, replayed=False))


def is_repeated_completion(call: ApiCall, job_id: str, token: str, result: str | None) -> bool:
    """Return whether the job was already completed with this token and this result.

    A job that succeeded is never delivered again, so the token of its last delivery is the one that completed
    it.
    """
    try:
        job = call.queue.view(job_id)
    except UnknownJobError:  # the job was deleted after the report was rejected
        return False
    return (
        job.status is JobStatus.SUCCEEDED and token == token_of(job_id, job.generation) and job.result == result
    )


def fail(call: ApiCall) -> Response:
    """Fail a job's attempt, so that the job is retried after its backoff or becomes a dead letter."""
    job_id, token = _read_job_id_and_token(call)
    fields = call.fields
    optional = {"retry_after_millis": fields["retryAfterMillis"], "traceback": fields["traceback"]}
    # Passed only if they were sent, so that a queue without these arguments works too.
    given = {name: value for name, value in optional.items() if value is not None}
    call.queue.fail(job_id, token, fields["error"], permanent=fields["permanent"], **given)
    with after_change():
        return json_response(JobAnswer(call.queue.view(job_id)))


def release(call: ApiCall) -> Response:
    """Release the lease on a job that the worker won't finish."""
    job_id, token = _read_job_id_and_token(call)
    call.queue.release(job_id, token)
    with after_change():
        return json_response(JobAnswer(call.queue.view(job_id)))


def _read_job_id_and_token(call: ApiCall) -> tuple[str, str]:
    """Return the job id in the URL path, and the lease token for the generation in the request."""
    job_id = call.job_id()
    return job_id, token_of(job_id, call.fields["generation"])
