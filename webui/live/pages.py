"""The live pages that only show: the overview, the lists of jobs and of dead letters, and one job.

Each page gets its own address as `here`, which it loads again when `stream.py` reports a change.
"""

from functools import partial
from itertools import islice

from flask import Response, render_template, request, url_for

from jobqueue import JobStatus, JobView
from jobqueue.ids import id_of, number_of
from jobqueue.wording import IT_IS_NEXT
from webui.api.calls import get_service
from webui.live.access import get_operator_grant, live
from webui.live.forms import parse_dead_filters, parse_job_filters, parse_pagination
from webui.live.job_details import build_attempts_page, build_payload_preview, list_job_facts
from webui.live.job_path import build_lifecycle
from webui.live.job_rows import build_cause_row, build_job_row
from webui.live.labels import STATUS_LABELS, format_count, truncate
from webui.live.navigation import build_page_url, find_current_notice, get_job_or_404
from webui.live.overview import build_overview, find_longest_running
from webui.live.snapshots import Snapshot

JOBS_PER_PAGE = 50
CAUSES_PER_PAGE = 10
_MAX_PAGE_NUMBER_DIGITS = 9


@live.get("/")
def overview() -> str:
    """Show the queue's overview page, with its counts, workers and health."""
    shared = get_service()
    return render_template(
        "live/overview.html",
        view=build_overview(shared.snapshots.current(), shared.workers.get_recent_workers()),
        complaints=shared.health.describe_problems(),
        notice=find_current_notice(),
        here=url_for("live.overview"),
    )


@live.get("/jobs")
def jobs() -> str:
    """Show one page of the jobs that match the filters.

    The page's links keep those filters.
    """
    filters = parse_job_filters(request.args)
    after = parse_pagination(request.args).get("after")
    page = get_service().page(get_operator_grant(), **filters, after=after, limit=JOBS_PER_PAGE)

    snapshot = get_service().snapshots.current()
    now = _estimate_queue_time(snapshot)
    link = partial(build_page_url, "live.jobs", **filters)
    return render_template(
        "live/jobs.html",
        rows=[build_job_row(view, now) for view in page.jobs],
        longest=find_longest_running(snapshot.stats) if filters.get("status") == "RUNNING" else None,
        filters=filters,
        after=after,
        statuses=STATUS_LABELS,
        counts={str(status): format_count(snapshot.stats.by_status.get(status, 0)) for status in JobStatus},
        here=link(after=after),
        older=link(after=page.cursor) if page.cursor else None,
        newest=link() if after else None,
        unsearched=page.unsearched,
        notice=find_current_notice(),
    )


@live.get("/dead")
def dead() -> str:
    """Show the causes of all matching dead letters, largest first, and one page of those dead letters."""
    filters = parse_dead_filters(request.args)
    pagination = parse_pagination(request.args)
    snapshot = get_service().snapshots.current()
    matches = get_service().dead_letters.matching(filters, snapshot.stats)
    chosen = matches.get_group(filters.get("cause"))

    groups = [chosen] if "cause" in filters else matches.by_cause.values()
    # Redrives can have emptied the page that the URL names; then the last one is shown.
    skip = min(int(pagination.get("skip", 0)), max(0, len(groups) - 1) // CAUSES_PER_PAGE * CAUSES_PER_PAGE)
    causes = list(filter(None, map(build_cause_row, islice(groups, skip, skip + CAUSES_PER_PAGE))))

    numbers = chosen.list_numbers_before(number_of(pagination.get("after", "")), JOBS_PER_PAGE)
    views = get_service().queue._list_job_views(map(id_of, numbers))  # noqa: SLF001 - it isn't public
    has_older = numbers and numbers[0] != chosen.numbers[0]
    now = _estimate_queue_time(snapshot)
    link = partial(build_page_url, "live.dead", **filters, **pagination)
    return render_template(
        "live/dead.html",
        total=snapshot.stats.by_status.get(JobStatus.DEAD, 0),
        matching=len(chosen.numbers),
        causes=causes,
        cause_count=len(groups),
        skip=skip,
        larger=link(skip=str(max(0, skip - CAUSES_PER_PAGE))) if skip else None,
        smaller=link(skip=str(skip + CAUSES_PER_PAGE)) if skip + CAUSES_PER_PAGE < len(groups) else None,
        rows=[build_job_row(view, now) for view in reversed(views) if view.status is JobStatus.DEAD],
        filters=filters,
        list_page=pagination,
        here=link(),
        older=link(after=id_of(numbers[0])) if has_older else None,
        newest=link(after=None) if "after" in pagination else None,
        notice=find_current_notice(),
    )


def _estimate_queue_time(snapshot: Snapshot) -> int:
    """Return the later of the snapshot's time and this machine's time.

    A snapshot can be old, and the queue's clock can be ahead of this machine's.
    """
    return max(snapshot.stats.at, get_service().wall.now())


@live.get("/jobs/<job_id>")
def job(job_id: str) -> str:
    """Show everything about one job."""
    queue = get_service().queue
    view = get_job_or_404(job_id)
    history = queue.history(view.id)
    redrives = queue.redrives(view.id)
    now = _estimate_queue_time(get_service().snapshots.current())
    is_ready = view.status is JobStatus.PENDING and view.next_run_at <= now
    page_number = _read_attempts_page_number()
    return render_template(
        "live/job.html",
        job=view,
        row=build_job_row(view, now),
        facts=list_job_facts(view),
        why=_describe_why_job_waits(view) if is_ready else "",
        life=build_lifecycle(view, history, redrives),
        attempts=build_attempts_page(history, page_number),
        payload=build_payload_preview(queue.payload(view.id)),
        redrives=redrives[-JOBS_PER_PAGE:],
        result=None if view.result is None else truncate(view.result),
        error=truncate(view.last_error or ""),
        traceback=queue.traceback(view.id) if view.last_error is not None else None,
        notice=find_current_notice(),
        here=url_for("live.job", job_id=view.id, attempts=page_number),
    )


def _describe_why_job_waits(view: JobView) -> str:
    """Explain why a ready job isn't running, from the queue's reason and the workers' activity."""
    reason = get_service().queue.why_not(view.id)
    if view.type in get_service().snapshots.current().untaken:
        return f"{reason}, but no worker has taken type {view.type} in the last minute"
    if reason == IT_IS_NEXT:  # `why_not` doesn't know which types workers take
        return f"{reason} for a worker that takes type {view.type}"
    return reason


def _read_attempts_page_number() -> int | None:
    """Return the page number in the query parameter `attempts`, or None if it's missing or invalid."""
    given = request.args.get("attempts", "")
    is_number = given.isascii() and given.isdigit() and len(given) <= _MAX_PAGE_NUMBER_DIGITS
    return int(given) if is_number else None


@live.get("/jobs/<job_id>/payload")
def payload(job_id: str) -> Response:
    """Send a job's whole payload as a file download."""
    view = get_job_or_404(job_id)
    response = Response(get_service().queue.payload(view.id), mimetype="text/plain")
    # Always a download, so that the browser never runs an untrusted payload as a page of this site.
    response.headers["Content-Disposition"] = f'attachment; filename="{view.id}-payload.txt"'
    response.headers["Content-Security-Policy"] = "default-src 'none'; sandbox"
    return response


@live.get("/submit")
def submit_form() -> str:
    """Show the form for a new job."""
    return render_template("live/submit.html", draft={}, wrong=None)
