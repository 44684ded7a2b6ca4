"""Shows a queue as the columns pending, running, dead and done, in HTML or as plain text."""

import re
from collections.abc import Mapping

from jobqueue.display.cards import facts_of, state_of
from jobqueue.display.markup import escaped, excerpt, panel, tag
from jobqueue.display.snapshot import Snapshot
from jobqueue.display.times import duration, instant
from jobqueue.model import CANCELLED, DEAD, PENDING, RUNNING, SUCCEEDED, Job, JobStatus
from jobqueue.scheduling.schedule import Scheduler
from jobqueue.scheduling.strict import StrictPriority

_NAMES = {PENDING: "pending", RUNNING: "running", DEAD: "dead", SUCCEEDED: "done"}
_COLOURS = {PENDING: "ready", RUNNING: "run", DEAD: "dead", SUCCEEDED: "ok"}
_EMPTY = "No jobs yet. The jobs that you submit will appear here."


def as_line(counts: Mapping[JobStatus, int], expired: int) -> str:
    """Format the job counts of the four columns as one line.

    The line has no text from any job, so it's safe to log.
    """
    return ", ".join(f"{counts[status]:,} {_format_column_label(status, counts, expired)}" for status in _NAMES)


def as_text(name: str, snapshot: Snapshot) -> str:
    """Format a queue as plain text, with one section per status and one line per job."""
    lines = [f"{name} at {instant(snapshot.now)}"]
    for status, jobs in snapshot.columns.items():
        lines.append(
            f"{snapshot.counts[status]:,} {_format_column_label(status, snapshot.counts, snapshot.expired)}"
        )
        for job in jobs:
            state = state_of(job, snapshot)
            status_text = f"{state.words}; {state.note}" if state.note else state.words
            lines.append(f"  {job.id} {excerpt(job.type, 40)} ({facts_of(job, snapshot)}): {status_text}")
        if hidden_count := _format_hidden_count(status, snapshot):
            lines.append(f"  {hidden_count}")
        if status is RUNNING and (longest := snapshot.longest_running):
            running_for = duration(max(0, snapshot.now - (longest.started_at or 0)))
            lines.append(f"  longest running: {longest.id} {excerpt(longest.type, 40)}, for {running_for}")
    return "\n".join(lines)


def as_html(name: str, snapshot: Snapshot, order: str) -> str:
    """Render a queue as HTML, with one column per status.

    Without their styles, the columns are four lists with headings.

    `order` says which job goes first. It's shown if several are pending.
    """
    columns = "".join(_render_column(status, snapshot) for status in snapshot.columns)
    html = tag("div", columns, "display:flex;flex-wrap:wrap;gap:4px 12px")
    if not any(snapshot.counts.values()):
        html += tag("div", _EMPTY, color="ink-2")
    if snapshot.counts[PENDING] > 1:
        html += tag("div", escaped(order), "margin-top:8px", color="ink-2")
    return panel(f"{name} at {instant(snapshot.now)}", html)


def order_of(scheduler: Scheduler) -> str:
    """Describe the order in which a scheduler delivers ready jobs."""
    if isinstance(scheduler, StrictPriority):
        return "highest priority first"
    return "priority bands and tenants take turns, so the top job isn't always next"


def _format_column_label(status: JobStatus, counts: Mapping[JobStatus, int], expired: int) -> str:
    """Return the label that follows the job count in a column's heading."""
    if status is RUNNING and expired:
        return f"running ({expired:,} expired but not yet noticed)"
    if status is SUCCEEDED and counts[CANCELLED]:
        return f"done, {counts[CANCELLED]:,} cancelled"
    return _NAMES[status]


def _format_hidden_count(status: JobStatus, snapshot: Snapshot) -> str:
    """Return "and N more" for a column's jobs that aren't shown, or "" if all are shown."""
    hidden = snapshot.counts[status] - len(snapshot.columns[status])
    if status is SUCCEEDED:
        hidden += snapshot.counts[CANCELLED]
    return f"and {hidden:,} more" if hidden > 0 else ""


def _render_column(status: JobStatus, snapshot: Snapshot) -> str:
    count = tag("span", f"{snapshot.counts[status]:,}", "font-size:24px")
    heading = tag(
        "b",
        f"{count} {_format_column_label(status, snapshot.counts, snapshot.expired)}",
        color=_COLOURS[status],
    )
    items = "".join(_render_job_card(job, snapshot) for job in snapshot.columns[status])
    if hidden_count := _format_hidden_count(status, snapshot):
        items += tag("li", hidden_count, "margin:6px 10px 0", color="ink-2")
    listed = tag("ul", items, "list-style:none;margin:0;padding:0")
    return tag("div", heading + listed, "flex:1 1 130px;min-width:0")


def _render_job_card(job: Job, snapshot: Snapshot) -> str:
    state = state_of(job, snapshot)
    status_html = re.sub(r"(?<=\d) (?=(s|min|h|days)\b)", "&nbsp;", escaped(state.words))  # "0.4 s" on one line
    lines = [
        tag("div", f"<b>{job.id}</b> {escaped(excerpt(job.type, 40))}"),
        tag("div", escaped(facts_of(job, snapshot)), "font-size:12px", color="ink-2"),
        tag("div", status_html, "font-weight:600", color=state.colour),
    ]
    if state.note:
        lines.append(tag("div", escaped(state.note), "font-size:12px"))
    if state.lease_left is not None:
        bar = tag("div", "", f"height:5px;width:{state.lease_left:.0%}", background_color="run")
        lines.append(tag("div", bar, "margin:3px 0;border-radius:3px;overflow:hidden", background_color="line"))

    edge = "dashed" if state.colour in {"ghost", "wait"} else "solid"
    style = f"margin:6px 0 0;padding:5px 9px;border:1px {edge};border-radius:9px"
    return tag("li", "".join(lines), style, border_color=state.colour, background_color=f"{state.colour}-bg")
