"""The operators' actions on the live pages (submit, cancel, redrive, pause). Each POST reports its result.

A route usually ends in a redirect, to a page that shows the result as a notice. The queue's refusal of an
action becomes such a notice too. A `StoreError` is re-raised first, because it's an outage and not a refusal:
`access.py` turns it into a 503. A bulk redrive takes two requests, `confirm` and then `redrive_many`.
"""

import re
from collections import Counter
from collections.abc import Iterable
from typing import Any

from flask import abort, redirect, render_template, request, url_for
from werkzeug.wrappers import Response

from jobqueue import JobQueueError, StoreError, Submission
from jobqueue.ids import ID_PATTERN, job_number
from webui.api.calls import service
from webui.api.problems import NAMES
from webui.api.table import LARGEST_PAGE, MOST_REDRIVEN
from webui.live.access import live, operator
from webui.live.job_path import in_words
from webui.live.pages import filters_of, job_or_404, page_url
from webui.live.presenters import SHOWN_PAYLOAD

__all__ = ["live"]  # `app.py` imports the blueprint from here, where it has both these routes and `pages`'s

_ID = re.compile(ID_PATTERN)
_LONGEST_NUMBER = 17
_REASONS = {
    "unknown": ("is no longer kept.", "are no longer kept."),
    "wrong_state": ("is no longer dead.", "are no longer dead."),
    "deadline": (
        "has passed its deadline. Redrive it from its own page, with a new deadline.",
        "have passed their deadlines. Redrive each from its own page, with a new deadline.",
    ),
    "permanent": (
        "failed permanently. Redrive it from its own page: correct its payload, or keep it unchanged.",
        "failed permanently. Redrive each from its own page: correct its payload, or keep it unchanged.",
    ),
}
"""The message for each reason why a bulk redrive skips a job, in the singular and the plural."""
_CORRECT_IT = "correct the payload, or tick the box to redrive it unchanged"
_LONGEST_DELAY_SECONDS = 10_000_000


class _NotANumberError(ValueError):
    """A form field that needs a number holds something else."""


def _redirect_with_notice(
    url: str, text: str, *, is_refusal: bool = False, typed: dict[str, str] | None = None
) -> Response:
    """Redirect to `url`, where `text` is shown as a notice of the action's result, over fresh statistics."""
    found = service()
    found.snapshots.forget()
    key = found.notices.keep(text, is_refusal=is_refusal, typed=typed)
    separator = "&" if "?" in url else "?"
    return redirect(f"{url}{separator}notice={key}", 303)


def _back(default: str) -> str:
    """Return the URL of the job list that the form was sent from, with its filters, or else `default`."""
    place = request.values.get("back", "")
    if place == "jobs":
        return page_url("live.jobs", **filters_of(request.values))
    return url_for("live.dead") if place == "dead" else default


@live.post("/jobs")
def submit() -> Response | tuple[str, int]:
    """Submit a job from the form. If it is refused, show the form again with the error and the input."""
    form = request.form
    try:
        now = service().queue.stats().at  # the queue's time, which can differ from this machine's
        submission: dict[str, Any] = {
            "payload": form.get("payload", "").replace("\r\n", "\n"),
            "priority": _whole_number("priority", 0),
            "tenant": form.get("tenant", "").strip() or "default",
            "cost": _whole_number("cost", 1),
        }
        for field, name in (("delay", "run_at_millis"), ("deadline", "deadline_millis")):
            millis = _millis(field)
            if millis is not None:
                submission[name] = now + millis

        key = form.get("requestKey", "").strip()
        type_ = form.get("type", "").strip()
        if key:
            done = service().queue.submit_once(key, type_, **submission)
        else:
            done = Submission(service().queue.submit(type_, **submission), replayed=False)
    except StoreError:
        raise
    except (JobQueueError, TypeError, ValueError) as wrong:
        return render_template("live/submit.html", draft=form, wrong=_words(wrong)), 422

    outcome = "was submitted before by the same request" if done.replayed else "is submitted"
    return _redirect_with_notice(url_for("live.job", job_id=done.job_id), f"{done.job_id} {outcome}.")


@live.post("/jobs/<job_id>/cancel")
def cancel(job_id: str) -> Response:
    """Cancel a pending job, and redirect to a page that shows the result."""
    job = job_or_404(job_id)
    url = _back(url_for("live.job", job_id=job.id))
    try:
        service().queue.cancel(job.id)
    except StoreError:
        raise
    except JobQueueError as refusal:
        return _redirect_with_notice(url, _words(refusal), is_refusal=True)
    return _redirect_with_notice(url, f"{job.id} is cancelled.")


@live.post("/jobs/<job_id>/redrive")
def redrive(job_id: str) -> Response:
    """Redrive one dead letter."""
    job = job_or_404(job_id)
    form = request.form
    url = url_for("live.job", job_id=job.id)
    try:
        millis = _millis("deadline")
        service().queue.redrive(
            job.id,
            actor=operator().name,
            note=form.get("note", "").strip(),
            payload=_corrected(form.get("payload", ""), service().queue.payload(job.id)),
            deadline_millis=None if millis is None else service().queue.stats().at + millis,
            unchanged=form.get("unchanged") == "yes",
        )
    except StoreError:
        raise
    except (JobQueueError, TypeError, ValueError) as refusal:
        kept = {name: form.get(name, "") for name in ("note", "deadline", "payload", "unchanged")}
        typed = {name: text for name, text in kept.items() if len(text) <= SHOWN_PAYLOAD}
        return _redirect_with_notice(url, _words(refusal), is_refusal=True, typed=typed)
    return _redirect_with_notice(url, f"{job.id} is redriven, with a new set of attempts.")


def _corrected(typed: str, old: str) -> str | None:
    """Return the payload typed for a redrive; None if it is empty, or the old one apart from line endings."""
    new, old = (re.sub(r"\r\n?", "\n", text) for text in (typed, old))
    return None if new in {"", old} else new


@live.post("/dead/confirm")
def confirm() -> str:
    """Show which dead letters can be redriven, how many, and why the others can't; nothing has changed yet."""
    # The filters come in the URL, not in hidden fields: a browser would change the line breaks in a name.
    filters = filters_of(request.values) | {"status": "DEAD"}
    if request.form.get("which") == "all":
        ids, is_all = _matching(filters)
    else:  # the jobs of one group's button, or else the ticked ones
        ids = _ids(request.form.get("group", "").split() or request.form.getlist("ids"))
        is_all = True  # none of the chosen jobs was left out for the limit
    del filters["status"]
    rows = service().queue.redrivable(ids)
    return render_template(
        "live/confirm.html",
        ids=[row.job_id for row in rows if row.reason is None],
        total=len(rows),
        skipped=_counted(row.reason for row in rows),
        filters=filters,
        is_all=is_all,
        most=MOST_REDRIVEN,
    )


def _counted(reasons: Iterable[str | None]) -> dict[str, int]:
    """Count the skipped jobs by reason, keyed by the reason's message. None means not skipped."""
    counts = Counter(reason for reason in reasons if reason is not None)
    by_message = {}
    for reason, count in sorted(counts.items()):
        singular, plural = _REASONS[reason]
        by_message[singular if count == 1 else plural] = count
    return by_message


def _matching(filters: dict[str, str]) -> tuple[list[str], bool]:
    """Return up to `MOST_REDRIVEN` ids of dead letters that match the filters, and whether that is all."""
    ids: list[str] = []
    after: str | None = None
    while True:
        limit = min(LARGEST_PAGE, MOST_REDRIVEN - len(ids))
        asked: dict[str, Any] = {**filters, "after": after, "limit": limit}
        views, after = service().page(operator(), **asked)
        ids += [view.id for view in views]
        if after is None or len(ids) >= MOST_REDRIVEN:
            return sorted(ids, key=job_number), after is None


@live.post("/dead/redrive")
def redrive_many() -> Response:
    """Redrive exactly the dead letters that were confirmed."""
    ids = _ids(request.form.get("ids", "").split())
    if not ids or str(len(ids)) != request.form.get("count"):
        abort(400, "This is not what was confirmed, so nothing was done. Go back and choose again.")
    filters = filters_of(request.values)
    filters.pop("status", None)
    url = page_url("live.dead", **filters)
    try:
        rows = service().queue.redrive_many(
            ids,
            actor=operator().name,
            note=request.form.get("note", "").strip(),
            spread_millis=_millis("spread") or 0,
        )
    except StoreError:
        raise
    except (JobQueueError, TypeError, ValueError) as refusal:
        return _redirect_with_notice(url, _words(refusal), is_refusal=True)
    skipped = _counted(row.reason for row in rows if row.outcome != "done")
    done = len(rows) - sum(skipped.values())
    words = "".join(f" Skipped: {count} {why}" for why, count in skipped.items())
    return _redirect_with_notice(
        url, f"{done} of {len(rows)} dead letters redriven.{words}", is_refusal=bool(skipped)
    )


@live.post("/types/<any(pause, resume):verb>")
def set_paused(verb: str) -> Response:
    """Stop or start handing out jobs of a type.

    The type is in the query: it may hold slashes and dots, which a proxy or a browser tidies in a path, and
    line breaks, which a browser changes in a form.
    """
    url = url_for("live.overview")
    type = request.values.get("type", "")
    change = service().queue.pause if verb == "pause" else service().queue.resume
    try:
        change(type)
    except ValueError as wrong:
        return _redirect_with_notice(url, _words(wrong), is_refusal=True)
    outcome = "is paused: no job of it is handed out" if verb == "pause" else "is resumed"
    return _redirect_with_notice(url, f"Type {type} {outcome}.")


# -- what was typed --------------------------------------------------------------------------------------


def _ids(given: list[str]) -> list[str]:
    """Return the job ids without duplicates. Abort with 400 if one is malformed, or there are too many."""
    ids = list(dict.fromkeys(given))
    if len(ids) > MOST_REDRIVEN or not all(_ID.fullmatch(job_id) for job_id in ids):
        abort(400, f"Expected at most {MOST_REDRIVEN} ids of jobs.")
    return ids


def _whole_number(field: str, default: int) -> int:
    typed = request.form.get(field, "").strip()
    if not typed:
        return default
    if len(typed) > _LONGEST_NUMBER or not re.fullmatch(r"[+-]?[0-9]+", typed, re.ASCII):
        raise _NotANumberError(f"{field}: expected a whole number, such as 5 or -1, found {typed[:30]!a}")
    return int(typed)


def _millis(field: str) -> int | None:
    """Read a form field that holds seconds, and return it in milliseconds; None if it is empty."""
    typed = request.form.get(field, "").strip()
    if not typed:
        return None
    is_number = len(typed) <= _LONGEST_NUMBER and re.fullmatch(r"[0-9]+(\.[0-9]+)?", typed, re.ASCII)
    if not is_number or float(typed) > _LONGEST_DELAY_SECONDS:
        raise _NotANumberError(f"{field}: expected seconds, such as 5 or 1.5, found {typed[:30]!a}")
    return round(float(typed) * 1000)


def _words(error: Exception) -> str:
    """Rewrite an error's message as a sentence for the page, with dates and the form's field names."""
    text = in_words(str(error))
    for name, shown in NAMES.items():
        text = text.replace(f"{name}: ", f"{shown}: ")
    # The advice in `jobqueue/redrive.py` is written for programmers. These two must match its wording.
    text = text.replace("pass a corrected payload, or unchanged=True to retry it as it is", _CORRECT_IT)
    text = text.replace("pass a later deadline", "enter a new deadline")
    return text[:1].upper() + text[1:].removesuffix(".") + "."
