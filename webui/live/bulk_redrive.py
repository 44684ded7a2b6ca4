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

from jobqueue import JobQueueError, JobView, Redrivable, StoreError
from jobqueue.arguments import LARGEST_INTEGER
from jobqueue.ids import ID_PATTERN, id_of, job_number
from webui.api.calls import service
from webui.api.table import LARGEST_PAGE, MOST_REDRIVEN
from webui.live.access import live, operator
from webui.live.forms import dead_filters_of, error_sentence, millis_field, place_of, versions_field
from webui.live.instants import utc
from webui.live.job_rows import cause_row
from webui.live.navigation import page_url, redirect_with_notice

_ID = re.compile(ID_PATTERN)


class _Message(NamedTuple):
    singular: str
    plural: str


_SKIP_MESSAGES = {
    "unknown": _Message("has been deleted.", "have been deleted."),
    "wrong_state": _Message("is no longer dead.", "are no longer dead."),
    "changed": _Message(
        "was redriven in the meantime, and died again.", "were redriven in the meantime, and died again."
    ),
    "deadline": _Message(
        "has passed its deadline. Redrive it from its own page, with a new deadline.",
        "have passed their deadlines. Redrive each from its own page, with a new deadline.",
    ),
    "late": _Message(
        "couldn't start before its deadline. Redrive it from its own page, with a new deadline.",
        "couldn't start before their deadlines. Redrive each from its own page, with a new deadline.",
    ),
    "permanent": _Message(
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
    listed = dead_filters_of(request.values)
    cause = request.form.get("whole")  # from a group's button
    filters = listed | {"cause": cause} if cause else listed
    group = None
    if cause or request.form.get("which") == "all":
        group = service().dead_letters.matching(filters).of(filters.get("cause"))
        rows, is_all = _matching(group.numbers)
    else:
        ids = _checked_ids(request.form.get("group", "").split() or request.form.getlist("ids"))
        rows = service().queue.redrivable(ids)
        is_all = True

    jobs = service().queue._views([row.job_id for row in rows if row.reason is None])  # noqa: SLF001
    starts = _earlier_starts(jobs)
    gap_millis = starts[0] - starts[-1] if starts else 0
    return render_template(
        "live/confirm.html",
        ids=[job.id for job in jobs],
        versions=[job.redrive_generation for job in jobs],
        total=len(rows),
        skipped=_count_skipped(row.reason for row in rows),
        filters=filters,
        matching=None if group is None else len(group.numbers),
        cause=None if group is None else cause_row(group),
        back=listed | place_of(request.values),
        last_start=starts[0] if starts else None,
        spread=f"{gap_millis / 1000:.3f}".rstrip("0").rstrip("."),
        is_all=is_all,  # False if the limit has left some out
        most=MOST_REDRIVEN,
    )


@live.post("/dead/redrive")
def redrive_many() -> Response:
    """Redrive exactly the dead letters that were confirmed."""
    ids = _checked_ids(request.form.get("ids", "").split())
    versions = versions_field()
    if not ids or str(len(ids)) != request.form.get("count") or len(versions) not in {0, len(ids)}:
        abort(400, "The request doesn't match what you confirmed, so nothing was done. Select the jobs again.")
    url = page_url("live.dead", **dead_filters_of(request.values), **place_of(request.values))
    try:
        spread_millis = millis_field("spread") or 0
        first_start = _first_start(ids, spread_millis)
        rows = service().queue.redrive_many(
            ids,
            actor=operator().name,
            note=request.form.get("note", "").strip(),
            spread_millis=spread_millis,
            first_run_at_millis=first_start,
            expected_redrive_generations=dict(zip(ids, versions, strict=False)),
        )
    except StoreError:  # an outage, not a rejection: `access.py` turns it into a 503
        raise
    except (JobQueueError, TypeError, ValueError) as error:
        return redirect_with_notice(url, error_sentence(error), is_refusal=True)

    # A deadline that hadn't passed at the confirmation can still lie before the job's start.
    skipped = _count_skipped("late" if row.reason == "deadline" else row.reason for row in rows)
    done = len(rows) - sum(skipped.values())
    details = "".join(f" Skipped: {count} {why}" for why, count in skipped.items())
    starts = [row.redrive.run_at for row in rows if row.redrive]
    is_delayed = first_start is not None or len(set(starts)) > 1
    if starts and spread_millis and is_delayed:
        details += f" The first job starts at {utc(min(starts))}, and the last at {utc(max(starts))}."
    return redirect_with_notice(
        url, f"{done} of {len(rows)} dead letters redriven.{details}", is_refusal=bool(skipped)
    )


def _first_start(ids: list[str], spread_millis: int) -> int | None:
    """Return the time at which the first job of a bulk redrive should start, or None for now.

    A redrive that is spread over time starts after earlier ones, because their rates would otherwise add up.
    """
    if not spread_millis or request.form.get("now") == "yes":
        return None
    starts = _earlier_starts(service().queue._views(ids))  # noqa: SLF001
    return min(starts[0] + spread_millis, LARGEST_INTEGER) if starts else None


def _earlier_starts(jobs: Iterable[JobView]) -> list[int]:
    """Return the last two start times from an earlier bulk redrive of these job types, latest first.

    A redrive of another type probably calls another service, so it doesn't delay these jobs.
    """
    types = {job.type for job in jobs}
    starts = (service().queue._last_redriven_starts(type_) for type_ in types)  # noqa: SLF001 - it isn't public
    return max(starts, default=[])


def _matching(numbers: list[int]) -> tuple[list[Redrivable], bool]:
    """Select the newest dead letters for one bulk redrive, given their job numbers.

    Return them oldest first, and whether all were selected. Only jobs that can be redriven count toward the
    limit. The others stay dead, so they would hide the older jobs each time.
    """
    rows: list[Redrivable] = []
    remaining = MOST_REDRIVEN
    for row in _newest_first(numbers):
        if row.reason is None:
            if remaining == 0:
                return rows[::-1], False
            remaining -= 1
        rows.append(row)
    return rows[::-1], True


def _newest_first(numbers: list[int]) -> Iterator[Redrivable]:
    for end in range(len(numbers), 0, -LARGEST_PAGE):
        rows = service().queue.redrivable(map(id_of, numbers[max(0, end - LARGEST_PAGE) : end]))
        yield from sorted(rows, key=lambda row: job_number(row.job_id), reverse=True)


def _checked_ids(given: list[str]) -> list[str]:
    """Return the job ids without duplicates. Abort with 400 if one is malformed, or there are too many."""
    ids = list(dict.fromkeys(given))
    if len(ids) > MOST_REDRIVEN or not all(_ID.fullmatch(job_id) for job_id in ids):
        abort(400, f"Expected at most {MOST_REDRIVEN} valid job ids.")
    return ids


def _count_skipped(reasons: Iterable[str | None]) -> dict[str, int]:
    """Count the skipped jobs by reason, keyed by the reason's message.

    A reason of None means that the job wasn't skipped.
    """
    counts = Counter(reason for reason in reasons if reason is not None)
    by_message = {}
    for reason, count in sorted(counts.items()):
        message = _SKIP_MESSAGES[reason]
        by_message[message.singular if count == 1 else message.plural] = count
    return by_message
