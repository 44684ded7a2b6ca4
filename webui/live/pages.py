"""The read-only live pages, and the event stream that refreshes them."""

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any
from urllib.parse import urlencode

from flask import Response, abort, render_template, request, url_for

from jobqueue import JobStatus, JobView, StoreError, UnknownJobError
from jobqueue.arguments import check_text
from jobqueue.ids import number_of
from webui.api.calls import service
from webui.api.table import MOST_REDRIVEN
from webui.failures import problem
from webui.live.access import live, operator
from webui.live.job_path import in_words, life_of
from webui.live.presenters import (
    STATUS_WORDS,
    attempts_page,
    counted,
    cut,
    facts_of,
    groups_of,
    overview_of,
    payload_of,
    row_of,
    rows_of,
)
from webui.live.service import Notice, Service

if TYPE_CHECKING:
    from webui.live.snapshots import Snapshot


ON_PAGE = 50
FILTERS = ("status", "type", "tenant", "q")
_LONGEST_FILTER = 200
_LONGEST_PAGE_NUMBER = 9


def filters_of(given: Mapping[str, str]) -> dict[str, str]:
    """Return the job filters in a URL query or a form. An unknown status is ignored.

    A type or tenant isn't stripped: leading and trailing whitespace is part of a name.
    """
    found = {name: given.get(name, "") for name in FILTERS}
    found = {name: text[:_LONGEST_FILTER] for name, text in found.items() if text.strip()}
    try:
        for name, text in found.items():
            check_text(name, text)
    except ValueError as error:
        # A bad filter isn't ignored: more jobs would match without it, and they might all be redriven.
        abort(400, f"{error}.")
    if found.get("status") not in set(JobStatus):
        found.pop("status", None)
    if "q" in found:
        found["q"] = found["q"].strip()
    return found


def notice() -> Notice | None:
    """Return the notice about the action that redirected to this page, or None."""
    return service().notices.find(request.args.get("notice", ""))


def job_or_404(job_id: str) -> JobView:
    """Return the job with this id, or abort with a 404 page."""
    try:
        return service().queue.view(job_id)
    except UnknownJobError:
        abort(404, "There is no such job, or it ended long ago and has been deleted.")


def page_url(endpoint: str, **values: Any) -> str:
    """Return an endpoint's URL, with the non-empty `values` as its query."""
    given = {name: value for name, value in values.items() if value}
    path = url_for(endpoint)
    return f"{path}?{urlencode(given)}" if given else path


@live.get("/")
def overview() -> str:
    """Show the queue's overview page: its counts, workers and health."""
    shared = service()
    return render_template(
        "live/overview.html",
        view=overview_of(shared.snapshots.now(), shared.workers.seen()),
        complaints=shared.health.complaints(),
        notice=notice(),
        here=url_for("live.overview"),
    )


@live.get("/jobs")
def jobs() -> str:
    """Show one page of jobs."""
    return _list("live/jobs.html", "live.jobs", filters_of(request.args))


@live.get("/dead")
def dead() -> str:
    """Show one page of dead letters."""
    given = filters_of(request.args) | {"status": str(JobStatus.DEAD)}
    return _list("live/dead.html", "live.dead", given)


def _list(template: str, endpoint: str, filters: dict[str, str]) -> str:
    """Render one page of the jobs that match `filters`. The query's `after` is the previous page's last id."""
    shared = service()
    after = request.args.get("after", "")[:20]
    asked: dict[str, Any] = {**filters, "after": after or None, "limit": ON_PAGE}
    if after and number_of(after) is None:
        abort(400, "There is no such page of jobs.")
    views, following = shared.page(operator(), **asked)
    snapshot = shared.snapshots.now()
    # The dead letters' page implies its status, so its links leave that filter out.
    shown = {name: value for name, value in filters.items() if endpoint == "live.jobs" or name != "status"}
    # A snapshot can be older than these jobs, and the queue's clock can be ahead of ours: take the later time.
    now = max(snapshot.stats.at, shared.wall.now())
    return render_template(
        template,
        rows=rows_of(views, now),
        groups=groups_of(views, now) if endpoint == "live.dead" else [],
        filters=shown,
        statuses=STATUS_WORDS,
        counts={str(status): counted(snapshot.stats.by_status.get(status, 0)) for status in JobStatus},
        here=page_url(endpoint, **shown, after=after),
        older=page_url(endpoint, **shown, after=following) if following else None,
        newest=page_url(endpoint, **shown) if after else None,
        most=MOST_REDRIVEN,
        notice=notice(),
    )


@live.get("/jobs/<job_id>")
def job(job_id: str) -> str:
    """Show everything about one job."""
    shared = service()
    view = job_or_404(job_id)
    history = shared.queue.history(view.id)
    redrives = shared.queue.redrives(view.id)
    now = max(shared.snapshots.now().stats.at, shared.wall.now())  # as in `_list`
    is_ready = view.status is JobStatus.PENDING and view.next_run_at <= now
    why = in_words(shared.queue.why_not(view.id)) if is_ready else ""
    if is_ready and view.type in shared.snapshots.now().untaken:
        why += f", but no worker has taken type {view.type} in the last minute"
    elif why == "it is next":  # the words of `why_not`, which doesn't know which types the workers take
        why += f" for a worker that takes type {view.type}"
    return render_template(
        "live/job.html",
        job=view,
        row=row_of(view, now),
        facts=facts_of(view),
        why=why,
        life=life_of(view, history, redrives),
        attempts=attempts_page(history, _page_number()),
        payload=payload_of(shared.queue.payload(view.id)),
        redrives=redrives[-ON_PAGE:],
        result=None if view.result is None else cut(view.result),
        error=cut(view.last_error or ""),
        traceback=shared.queue.traceback(view.id) if view.last_error is not None else None,
        notice=notice(),
        here=_here(view.id),
    )


def _here(job_id: str) -> str:
    return url_for("live.job", job_id=job_id, attempts=_page_number())


def _page_number() -> int | None:
    given = request.args.get("attempts", "")
    is_number = given.isascii() and given.isdigit() and len(given) <= _LONGEST_PAGE_NUMBER
    return int(given) if is_number else None


@live.get("/jobs/<job_id>/payload")
def payload(job_id: str) -> Response:
    """Send a job's whole payload as a file download."""
    view = job_or_404(job_id)
    answer = Response(service().queue.payload(view.id), mimetype="text/plain")
    # A file and never a page: what a stranger submitted must not run here.
    answer.headers["Content-Disposition"] = f'attachment; filename="{view.id}-payload.txt"'
    answer.headers["Content-Security-Policy"] = "default-src 'none'; sandbox"
    return answer


@live.get("/submit")
def submit_form() -> str:
    """Show the form for a new job."""
    return render_template("live/submit.html", draft={}, wrong=None)


BEAT_TICKS = 5
"""Ticks without a change before the stream sends a keep-alive. Only a write detects a closed tab."""


@live.get("/stream")
def stream() -> Response:
    """Stream one event for each change.

    Each stream takes a thread, so their number is limited; pages without a stream poll now and then instead.
    """
    shared = service()
    if not shared.streams.enter():
        answer = problem(503, "Too many listen", "There is no room for one more; ask now and then instead.")
        answer.headers["Retry-After"] = "5"
        return answer
    answer = Response(_events(shared), mimetype="text/event-stream")
    answer.headers["X-Accel-Buffering"] = "no"  # or nginx holds the events back
    # Not in the generator's `finally`: that never runs if the generator is never started.
    answer.call_on_close(shared.streams.leave)
    return answer


def _events(shared: Service) -> Iterator[str]:
    """Yield a server-sent event whenever the queue's snapshot changes, and a keep-alive when it doesn't."""
    yield ": welcome\n\n"  # a line that starts with ":" is a comment, which the page's script never sees
    shown: Snapshot | None = None
    quiet_ticks = 0
    while not shared.streams.wait(shared.tick_seconds):
        snapshot: Snapshot | None
        try:
            snapshot = shared.snapshots.now()
        except StoreError:
            snapshot = shown  # the next request for a page reports the error
        # The first one counts too: something can have changed since the page was made.
        if snapshot is not None and (shown is None or not snapshot.is_like(shown)):
            quiet_ticks = 0
            yield f"data: {snapshot.stats.at}\n\n"
        else:
            quiet_ticks += 1
        shown = snapshot
        if quiet_ticks >= BEAT_TICKS:
            quiet_ticks = 0
            # A worker's "last seen" grows older even if nothing else changes.
            is_aging = snapshot is not None and shared.workers.seen()
            yield "data: workers\n\n" if is_aging else ": nothing new\n\n"
