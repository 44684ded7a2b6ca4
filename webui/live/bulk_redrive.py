"""Redrives many dead letters from the live pages, in two requests.

`confirm` turns the operator's choice into a list of ids, and shows what would happen. Its page posts exactly
those ids to `redrive_many`, so a job that has died in between isn't redriven unseen. The page also posts each
job's version, so a job that somebody has redriven in between, and that has died again, is skipped too. A
*round* is one such bulk redrive, whose jobs can be spread over time.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from flask import abort, render_template, request
from werkzeug.wrappers import Response

from jobqueue import JobQueueError, JobStatus, JobView, StoreError
from jobqueue.arguments import MAX_INTEGER
from jobqueue.ids import ID_PATTERN, id_of, job_number
from jobqueue.model import Redrivable
from jobqueue.wording import format_seconds
from webui.api.calls import get_service
from webui.api.table import MAX_PAGE_SIZE, MAX_REDRIVEN_JOBS
from webui.live.access import get_operator_grant, live
from webui.live.forms import (
    describe_error,
    parse_dead_filters,
    parse_pagination,
    read_job_versions,
    read_seconds_as_millis,
)
from webui.live.instants import format_utc
from webui.live.job_rows import build_cause_row
from webui.live.navigation import build_page_url, redirect_with_notice

_ID = re.compile(ID_PATTERN)


class _SkipMessage(NamedTuple):
    singular: str
    plural: str


_SKIP_MESSAGES = {
    "unknown": _SkipMessage("has been deleted.", "have been deleted."),
    "wrong_state": _SkipMessage("is no longer dead.", "are no longer dead."),
    "changed": _SkipMessage(
        "was redriven in the meantime, and died again.", "were redriven in the meantime, and died again."
    ),
    "deadline": _SkipMessage(
        "has passed its deadline. Redrive it from its own page, with a new deadline.",
        "have passed their deadlines. Redrive each from its own page, with a new deadline.",
    ),
    "late": _SkipMessage(
        "couldn't start before its deadline. Redrive it from its own page, with a new deadline.",
        "couldn't start before their deadlines. Redrive each from its own page, with a new deadline.",
    ),
    "permanent": _SkipMessage(
        "failed permanently. Redrive it from its own page: correct its payload, or keep it unchanged.",
        "failed permanently. Redrive each from its own page: correct its payload, or keep it unchanged.",
    ),
}
"""For each reason why the queue skips a job, the text that follows the number of such jobs."""


@live.post("/dead/confirm")
def confirm() -> str:
    """Show a confirmation page that says which dead letters can be redriven, and why the others can't.

    This request changes nothing.
    """
    # The filters come in the URL, not in hidden fields: a browser would change the line breaks in a name.
    listed = parse_dead_filters(request.values)
    cause = request.form.get("whole")  # from a group's button
    filters = listed | {"cause": cause} if cause else listed
    group = None
    if cause or request.form.get("which") == "all":
        group = get_service().dead_letters.matching(filters).get_group(filters.get("cause"))
        rows, is_all = _select_redrive_batch(group.numbers)
    else:
        ids = _validate_job_ids(request.form.get("group", "").split() or request.form.getlist("ids"))
        rows = get_service().queue.redrivable(ids)
        is_all = True

    views = get_service().queue._list_job_views([row.job_id for row in rows if row.reason is None])  # noqa: SLF001
    # A job that was redriven just now has the version with which it would die again.
    jobs = [job for job in views if job.status is JobStatus.DEAD]
    starts = _list_earlier_round_starts(jobs)
    gap_millis = starts[0] - starts[-1] if starts else 0
    return render_template(
        "live/confirm.html",
        ids=[job.id for job in jobs],
        versions=[job.redrive_generation for job in jobs],
        total=len(rows),
        skipped=_count_skipped_jobs_by_reason(row.reason for row in rows),
        filters=filters,
        matching=None if group is None else len(group.numbers),
        cause=None if group is None else build_cause_row(group),
        back=listed | parse_pagination(request.values),
        last_start=starts[0] if starts else None,
        spread=format_seconds(gap_millis),
        is_all=is_all,  # False if the limit has left some out
        most=MAX_REDRIVEN_JOBS,
    )


@live.post("/dead/redrive")
def redrive_many() -> Response:
    """Redrive exactly the dead letters that were confirmed."""
    ids = _validate_job_ids(request.form.get("ids", "").split())
    versions = read_job_versions()
    if not ids or str(len(ids)) != request.form.get("count") or len(versions) not in {0, len(ids)}:
        abort(400, "The request doesn't match what you confirmed, so nothing was done. Select the jobs again.")
    url = build_page_url("live.dead", **parse_dead_filters(request.values), **parse_pagination(request.values))
    try:
        spread_millis = read_seconds_as_millis("spread") or 0
        first_start = _compute_first_start_time(ids, spread_millis)
        rows = get_service().queue.redrive_many(
            ids,
            actor=get_operator_grant().name,
            note=request.form.get("note", "").strip(),
            spread_millis=spread_millis,
            first_run_at_millis=first_start,
            expected_redrive_generations=dict(zip(ids, versions, strict=False)),
        )
    except StoreError:  # an outage, not a rejection: `access.py` turns it into a 503
        raise
    except (JobQueueError, TypeError, ValueError) as error:
        return redirect_with_notice(url, describe_error(error), is_refusal=True)

    # A deadline that hadn't passed at the confirmation can still lie before the job's start.
    skipped = _count_skipped_jobs_by_reason("late" if row.reason == "deadline" else row.reason for row in rows)
    done = len(rows) - sum(skipped.values())
    details = "".join(f" Skipped: {count} {why}" for why, count in skipped.items())
    starts = [row.redrive.run_at for row in rows if row.redrive]
    is_delayed = first_start is not None or len(set(starts)) > 1
    if starts and spread_millis and is_delayed:
        details += (
            f" The first job starts at {format_utc(min(starts))}, and the last at {format_utc(max(starts))}."
        )
    return redirect_with_notice(
        url, f"{done} of {len(rows)} dead letters redriven.{details}", is_refusal=bool(skipped)
    )


def _compute_first_start_time(ids: list[str], spread_millis: int) -> int | None:
    """Return the time at which the first job of a bulk redrive should start, or None to start immediately.

    If the jobs' starts are spread over time, they follow the last start of an earlier bulk redrive. Otherwise
    the two redrives' rates would add up.
    """
    if not spread_millis or request.form.get("now") == "yes":
        return None
    starts = _list_earlier_round_starts(get_service().queue._list_job_views(ids))  # noqa: SLF001
    return min(starts[0] + spread_millis, MAX_INTEGER) if starts else None


def _list_earlier_round_starts(jobs: Iterable[JobView]) -> list[int]:
    """Return the last two start times from an earlier bulk redrive of these job types, latest first.

    A redrive of another type probably calls another service, so it doesn't delay these jobs.
    """
    types = {job.type for job in jobs}
    starts = (get_service().queue._list_latest_redrive_times(type_) for type_ in types)  # noqa: SLF001 - it isn't public
    return max(starts, default=[])


def _select_redrive_batch(numbers: list[int]) -> tuple[list[Redrivable], bool]:
    """Select the newest dead letters for one bulk redrive, given their job numbers.

    Return the selected jobs, oldest first, and whether all were selected. Jobs that can't be redriven don't
    count toward `MAX_REDRIVEN_JOBS`. They stay dead, so they could otherwise fill every later batch too.
    """
    rows: list[Redrivable] = []
    remaining = MAX_REDRIVEN_JOBS
    for row in _iter_newest_first(numbers):
        if row.reason is None:
            if remaining == 0:
                return rows[::-1], False
            remaining -= 1
        rows.append(row)
    return rows[::-1], True


def _iter_newest_first(numbers: list[int]) -> Iterator[Redrivable]:
    for end in range(len(numbers), 0, -MAX_PAGE_SIZE):
        rows = get_service().queue.redrivable(map(id_of, numbers[max(0, end - MAX_PAGE_SIZE) : end]))
        yield from sorted(rows, key=lambda row: job_number(row.job_id), reverse=True)


def _validate_job_ids(given: list[str]) -> list[str]:
    """Return the job ids without duplicates. Abort with 400 if one is malformed, or there are too many."""
    ids = list(dict.fromkeys(given))
    if len(ids) > MAX_REDRIVEN_JOBS or not all(_ID.fullmatch(job_id) for job_id in ids):
        abort(400, f"Expected at most {MAX_REDRIVEN_JOBS} valid job ids.")
    return ids


def _count_skipped_jobs_by_reason(reasons: Iterable[str | None]) -> dict[str, int]:
    """Count the skipped jobs by reason, keyed by the reason's message.

    A reason of None means that the job wasn't skipped.
    """
    counts = Counter(reason for reason in reasons if reason is not None)
    by_message = {}
    for reason, count in sorted(counts.items()):
        message = _SKIP_MESSAGES[reason]
        by_message[message.singular if count == 1 else message.plural] = count
    return by_message
