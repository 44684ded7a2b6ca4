"""The routes for producers: submit, view, cancel."""

from collections.abc import Mapping
from typing import Any

from flask import Response, url_for

from jobqueue import Submission
from jobqueue.wire import reference, reference_of
from webui.api.calls import Call, answer
from webui.api.problems import ProblemError
from webui.api.records import JobAnswer, JobDetail, JobPage, Submitted
from webui.auth import Grant


def submit(call: Call) -> Response:
    """Submit a job (201), or return the existing job's id if its request key was used before (200)."""
    submission = submission_of(call.grant, call.asked)
    if call.asked["requestKey"] is None:
        done = Submission(call.queue.submit(**submission), replayed=False)
    else:
        done = call.queue.submit_once(call.asked["requestKey"], **submission)
    location = url_for(".look", job_id=done.job_id)
    return answer(Submitted(done.job_id, done.replayed), 200 if done.replayed else 201, {"Location": location})


def submission_of(grant: Grant, asked: Mapping[str, Any]) -> dict[str, Any]:
    """Convert a submit request's fields to the keyword arguments of the queue's `submit`."""
    return {
        "type": asked["type"],
        "payload": _payload(asked["payload"], asked["payloadRef"]),
        "priority": asked["priority"],
        "run_at_millis": asked["runAt"],
        "deadline_millis": asked["deadline"],
        "cost": asked["cost"],
        "tenant": _tenant(grant, asked["tenant"]),
    }


def _payload(payload: str | None, where: str | None) -> str:
    """Return the payload text to store: the payload itself, or an encoded reference to `where`."""
    if where is not None:
        if payload:
            raise ProblemError(422, "payloadRef: there is a payload, too; send one of them", "payloadRef")
        return reference(where)
    if payload is not None and reference_of(payload) is not None:
        raise ProblemError(422, "payload: it reads like a payloadRef; send it as one", "payload")
    return payload or ""


def _tenant(grant: Grant, asked: str | None) -> str:
    if asked is not None and asked != grant.tenant:
        raise ProblemError(403, f"tenant: the token is for {grant.tenant!a}, not {asked[:40]!a}", "tenant")
    return grant.tenant


def look(call: Call) -> Response:
    """Show one job with its payload, its attempts and its redrives."""
    job = call.job()
    payload = call.queue.payload(job.id)
    where = reference_of(payload)
    detail = JobDetail(
        job=job,
        payload=payload if where is None else "",
        payload_ref=where,
        history=call.queue.history(job.id),
        redrives=call.queue.redrives(job.id),
        traceback=call.queue.traceback(job.id),
        max_attempts=call.queue.max_attempts,
    )
    return answer(detail)


def list_jobs(call: Call) -> Response:
    """Show one page of jobs."""
    return answer(JobPage(*call.service.page(call.grant, **call.asked)))


def cancel(call: Call) -> Response:
    """Cancel a pending job, and respond with its new state."""
    job_id = call.job_id()
    call.queue.cancel(job_id)
    return answer(JobAnswer(call.queue.view(job_id)))
