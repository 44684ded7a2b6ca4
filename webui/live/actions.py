"""An operator's actions on one job or type: submit, cancel, redrive, pause and resume.

Each ends in a redirect, to a page that shows the result as a notice. If the queue rejects an action, that
becomes a notice too. A `StoreError` is re-raised first, because it's an outage and not a rejection: `access.py`
turns it into a 503.
"""

from typing import Any, Literal

from flask import abort, render_template, request, url_for
from werkzeug.wrappers import Response

from jobqueue import JobQueueError, Redrive, StoreError, Submission, UnknownJobError
from webui.api.calls import get_service
from webui.live.access import get_operator_grant, live
from webui.live.forms import (
    describe_error,
    parse_job_filters,
    parse_pagination,
    read_integer_field,
    read_job_versions,
    read_seconds_as_millis,
)
from webui.live.instants import format_utc
from webui.live.job_details import MAX_SHOWN_PAYLOAD_CHARS, hash_text, normalize_line_breaks
from webui.live.labels import truncate
from webui.live.navigation import build_page_url, get_job_or_404, redirect_with_notice


@live.post("/jobs")
def submit() -> Response | tuple[str, int]:
    """Submit a job from the form.

    If the job is rejected, show the form again with the error and the input.
    """
    try:
        submitted = _submit_from_form()
    except StoreError:
        raise
    except (JobQueueError, TypeError, ValueError) as error:
        return render_template("live/submit.html", draft=request.form, wrong=describe_error(error)), 422
    outcome = "was already submitted with this request key" if submitted.replayed else "was submitted"
    return redirect_with_notice(url_for("live.job", job_id=submitted.job_id), f"{submitted.job_id} {outcome}.")


def _submit_from_form() -> Submission:
    form = request.form
    payload = form.get("payload", "").replace("\r\n", "\n")  # a browser sends each line break as CRLF
    if len(payload) > MAX_SHOWN_PAYLOAD_CHARS:
        limit = f"This form takes a payload of up to {MAX_SHOWN_PAYLOAD_CHARS:,} characters"
        abort(413, f"{limit}, so nothing was changed. Go back and shorten it, or submit the job from Python.")
    queue = get_service().queue
    now = queue.stats().at  # the queue's time, which can differ from this machine's
    options: dict[str, Any] = {
        "payload": payload,
        "priority": read_integer_field("priority", default=0),
        "tenant": form.get("tenant", "").strip() or "default",
        "cost": read_integer_field("cost", default=1),
    }
    if (delay := read_seconds_as_millis("delay")) is not None:
        options["run_at_millis"] = now + delay
    if (deadline := read_seconds_as_millis("deadline")) is not None:
        options["deadline_millis"] = now + deadline

    job_type = form.get("type", "").strip()
    if key := form.get("requestKey", "").strip():
        return queue.submit_once(key, job_type, **options)
    return Submission(queue.submit(job_type, **options), replayed=False)


@live.post("/jobs/<job_id>/cancel")
def cancel(job_id: str) -> Response:
    """Cancel a pending job, and redirect to a page that shows the result."""
    job = get_job_or_404(job_id)
    url = _choose_return_url(default=url_for("live.job", job_id=job.id))
    version = _read_form_version()
    try:
        get_service().queue.cancel(job.id, expected_redrive_generation=version)
    except StoreError:
        raise
    except JobQueueError as error:
        text = describe_error(error)
        if missed := _list_redrives_since(job.id, version):
            text = f"{job.id} wasn't cancelled. {_describe_missed_redrives(missed)}"
        return redirect_with_notice(url, text, is_refusal=True)
    return redirect_with_notice(url, f"{job.id} was cancelled.")


def _choose_return_url(default: str) -> str:
    """Return the URL of the job list that the form was sent from, with its filters, or else `default`."""
    origin = request.values.get("back", "")
    if origin == "jobs":
        return build_page_url(
            "live.jobs", **parse_job_filters(request.values), **parse_pagination(request.values)
        )
    return url_for("live.dead") if origin == "dead" else default


@live.post("/jobs/<job_id>/redrive")
def redrive(job_id: str) -> Response:
    """Redrive one dead letter."""
    job = get_job_or_404(job_id)
    form = request.form
    url = url_for("live.job", job_id=job.id)
    version = _read_form_version()
    try:
        deadline_in = read_seconds_as_millis("deadline")
        get_service().queue.redrive(
            job.id,
            actor=get_operator_grant().name,
            note=form.get("note", "").strip(),
            payload=_find_corrected_payload(form.get("payload", ""), get_service().queue.payload(job.id)),
            deadline_millis=None if deadline_in is None else get_service().queue.stats().at + deadline_in,
            unchanged=form.get("unchanged") == "yes",
            expected_redrive_generation=version,
        )
    except StoreError:
        raise
    except (JobQueueError, TypeError, ValueError) as error:
        typed = _read_fields_to_refill()
        text = describe_error(error)
        if missed := _list_redrives_since(job.id, version):
            text = (
                "Your redrive wasn't applied. "
                f"{_describe_missed_redrives(missed)} What you typed is still in the form."
            )
            version = missed[-1].redrive_generation
        if version is not None:  # the refilled form must carry this version, even if it's loaded later
            typed["version"] = str(version)
        return redirect_with_notice(url, text, is_refusal=True, typed=typed)
    return redirect_with_notice(url, f"{job.id} was redriven, with a new set of attempts.")


def _read_form_version() -> int | None:
    """Return the job's redrive count (`redrive_generation`) from when the submitted form was rendered.

    Return None if the form doesn't include it.
    """
    return next(iter(read_job_versions()), None)


def _list_redrives_since(job_id: str, version: int | None) -> list[Redrive]:
    """Return the job's redrives that happened after its redrive count was `version`.

    The list is empty if `version` is None, or if the job has been deleted.
    """
    if version is None:
        return []
    try:
        redrives = get_service().queue.redrives(job_id)
    except UnknownJobError:
        return []
    return [redrive for redrive in redrives if redrive.redrive_generation > version]


def _describe_missed_redrives(missed: list[Redrive]) -> str:
    """Describe the redrives of a job since the operator opened its page, and the job's current state."""
    last = missed[-1]
    job = get_job_or_404(last.job_id)
    times = "" if len(missed) == 1 else f" {len(missed)} times, most recently"
    who = f"by {last.actor or 'somebody'} at {format_utc(last.at)}"
    why = truncate(last.note or "no reason given", 200).removesuffix(".")
    sentences = [f"Since you opened the page, {job.id} was redriven{times} {who}: {why}."]
    if any(redrive.has_new_payload for redrive in missed):
        sentences.append("Its payload was replaced.")
    if job.deadline is not None:
        sentences.append(f"Its deadline is {format_utc(job.deadline)}.")
    sentences.append(f"It is {job.status} now.")
    if job.last_error is not None:
        sentences.append(f"Its last error: {truncate(job.last_error, 200).removesuffix('.')}.")
    return " ".join(sentences)


def _read_fields_to_refill() -> dict[str, str]:
    """Return what was typed into the redrive form."""
    fields = {name: request.form.get(name, "") for name in ("note", "deadline", "payload", "unchanged")}
    # An unedited payload must not be filled in again: the job can have a corrected one by now.
    if hash_text(fields["payload"]) == request.form.get("digest"):
        del fields["payload"]
    return fields


def _find_corrected_payload(typed: str, old: str) -> str | None:
    """Return the new payload that the operator typed for a redrive.

    Return None if it's empty, or equal to the old payload apart from line endings.
    """
    new = normalize_line_breaks(typed)
    is_unchanged = new == normalize_line_breaks(old)
    return None if is_unchanged or not new else new


@live.post("/types/<any(pause, resume):verb>")
def set_paused(verb: Literal["pause", "resume"]) -> Response:
    """Pause or resume the delivery of jobs of one type.

    The type is in the query: it may hold slashes and dots, which a proxy or a browser normalizes in a path, and
    line breaks, which a browser changes in a form.
    """
    url = url_for("live.overview")
    job_type = request.values.get("type", "")
    change = get_service().queue.pause if verb == "pause" else get_service().queue.resume
    try:
        change(job_type)
    except ValueError as error:
        return redirect_with_notice(url, describe_error(error), is_refusal=True)
    outcome = "is paused, so workers won't get its jobs" if verb == "pause" else "is resumed"
    return redirect_with_notice(url, f"Type {job_type} {outcome}.")
