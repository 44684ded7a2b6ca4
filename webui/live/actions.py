"""An operator's actions on one job or type: submit, cancel, redrive, pause and resume.

Each ends in a redirect, to a page that shows the result as a notice. The queue's refusal of an action becomes
such a notice too. A `StoreError` is re-raised first, because it's an outage and not a refusal: `access.py`
turns it into a 503.
"""

import re
from typing import Any

from flask import render_template, request, url_for
from werkzeug.wrappers import Response

from jobqueue import JobQueueError, StoreError, Submission
from webui.api.calls import service
from webui.live.access import live, operator
from webui.live.forms import error_sentence, filters_of, millis_field, number_field
from webui.live.job_details import SHOWN_PAYLOAD
from webui.live.navigation import job_or_404, page_url, redirect_with_notice

_LINE_BREAK = re.compile(r"\r\n?")


@live.post("/jobs")
def submit() -> Response | tuple[str, int]:
    """Submit a job from the form. If it is refused, show the form again with the error and the input."""
    try:
        submitted = _submit_from_form()
    except StoreError:
        raise
    except (JobQueueError, TypeError, ValueError) as refusal:
        return render_template("live/submit.html", draft=request.form, wrong=error_sentence(refusal)), 422
    outcome = "was submitted before by the same request" if submitted.replayed else "is submitted"
    return redirect_with_notice(url_for("live.job", job_id=submitted.job_id), f"{submitted.job_id} {outcome}.")


def _submit_from_form() -> Submission:
    form = request.form
    queue = service().queue
    now = queue.stats().at  # the queue's time, which can differ from this machine's
    options: dict[str, Any] = {
        "payload": form.get("payload", "").replace("\r\n", "\n"),  # a browser sends each line break as CRLF
        "priority": number_field("priority", default=0),
        "tenant": form.get("tenant", "").strip() or "default",
        "cost": number_field("cost", default=1),
    }
    if (delay := millis_field("delay")) is not None:
        options["run_at_millis"] = now + delay
    if (deadline := millis_field("deadline")) is not None:
        options["deadline_millis"] = now + deadline

    job_type = form.get("type", "").strip()
    if key := form.get("requestKey", "").strip():
        return queue.submit_once(key, job_type, **options)
    return Submission(queue.submit(job_type, **options), replayed=False)


@live.post("/jobs/<job_id>/cancel")
def cancel(job_id: str) -> Response:
    """Cancel a pending job, and redirect to a page that shows the result."""
    job = job_or_404(job_id)
    url = _return_url(default=url_for("live.job", job_id=job.id))
    try:
        service().queue.cancel(job.id)
    except StoreError:
        raise
    except JobQueueError as refusal:
        return redirect_with_notice(url, error_sentence(refusal), is_refusal=True)
    return redirect_with_notice(url, f"{job.id} is cancelled.")


def _return_url(default: str) -> str:
    """Return the URL of the job list that the form was sent from, with its filters, or else `default`."""
    place = request.values.get("back", "")
    if place == "jobs":
        return page_url("live.jobs", **filters_of(request.values))
    return url_for("live.dead") if place == "dead" else default


@live.post("/jobs/<job_id>/redrive")
def redrive(job_id: str) -> Response:
    """Redrive one dead letter."""
    job = job_or_404(job_id)
    form = request.form
    url = url_for("live.job", job_id=job.id)
    try:
        deadline_in = millis_field("deadline")
        service().queue.redrive(
            job.id,
            actor=operator().name,
            note=form.get("note", "").strip(),
            payload=_corrected_payload(form.get("payload", ""), service().queue.payload(job.id)),
            deadline_millis=None if deadline_in is None else service().queue.stats().at + deadline_in,
            unchanged=form.get("unchanged") == "yes",
        )
    except StoreError:
        raise
    except (JobQueueError, TypeError, ValueError) as refusal:
        # The form is shown again with what was typed, unless that is too long to keep in memory.
        fields = {name: form.get(name, "") for name in ("note", "deadline", "payload", "unchanged")}
        typed = {name: text for name, text in fields.items() if len(text) <= SHOWN_PAYLOAD}
        return redirect_with_notice(url, error_sentence(refusal), is_refusal=True, typed=typed)
    return redirect_with_notice(url, f"{job.id} is redriven, with a new set of attempts.")


def _corrected_payload(typed: str, old: str) -> str | None:
    """Return the payload typed for a redrive; None if it is empty, or the old one apart from line endings."""
    new = _LINE_BREAK.sub("\n", typed)
    is_unchanged = new == _LINE_BREAK.sub("\n", old)
    return None if is_unchanged or not new else new


@live.post("/types/<any(pause, resume):verb>")
def set_paused(verb: str) -> Response:
    """Stop or start handing out jobs of a type.

    The type is in the query: it may hold slashes and dots, which a proxy or a browser tidies in a path, and
    line breaks, which a browser changes in a form.
    """
    url = url_for("live.overview")
    job_type = request.values.get("type", "")
    change = service().queue.pause if verb == "pause" else service().queue.resume
    try:
        change(job_type)
    except ValueError as refusal:
        return redirect_with_notice(url, error_sentence(refusal), is_refusal=True)
    outcome = "is paused: no job of it is handed out" if verb == "pause" else "is resumed"
    return redirect_with_notice(url, f"Type {job_type} {outcome}.")
