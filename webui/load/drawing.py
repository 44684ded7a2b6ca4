"""What the load lab draws: three charts of a run, and a frame of numbers and shapes for each second.

The page plays a run by copying one frame after another into `templates/load.html`. A frame's keys are the
names in that template's `data-text` and `data-set` attributes, so rename them in both places.

The bank is the service that every job calls, and the shelf shows the jobs that are backing off. In a run with
two tenants, acme submits a burst, and bo is the small tenant that suffers from it.
"""

import math
from functools import partial

from markupsafe import Markup

from jobqueue.display.svg import tag
from jobqueue.simulation.load import LoadRun, Sample, curves, verdict_of
from jobqueue.simulation.load.bank import slowdown
from jobqueue.simulation.load.settings import BANK_CAPACITY, SECONDS, TIMEOUT_MILLIS
from jobqueue.simulation.load.verdict import STUCK, UNFAIR
from jobqueue.wording import plural

# The sizes of the grids: of dots for ready jobs and for those on the shelf, and of squares for workers.
COLUMNS = 70
READY_ROWS = 18
SHELF_ROWS = 5
WORKER_ROWS = 10


def render_charts(run: LoadRun, earlier_run: LoadRun | None, second: int) -> dict[str, Markup]:
    """Render the charts of backlog, work and wait, and their time axis, with a cursor at `second`.

    `earlier_run`, if given, is drawn on the same scales.
    """
    # Each chart is a dict of curves by name. The earlier run adds one curve to each.
    backlog = curves.backlog(run)
    work = curves.attempts(run)
    wait = curves.waits(run)
    if earlier_run:
        backlog["before"] = curves.backlog(earlier_run)["plain"]
        work["before"] = curves.attempts(earlier_run)["wasted" if is_stuck(earlier_run) else "good"]
        wait["before"] = curves.waits(earlier_run)["slowest"]
    attributes = {
        "x": _format_playhead_x(second),
        "data-set": "x playhead",
    }  # each frame's "playhead" becomes its x
    playhead = tag("rect", cls="playhead", width=2, y="-8%", height="116%", **attributes)
    draw = partial(curves.draw, run, front=playhead)
    last = run.samples[-1]
    charts = {
        "backlog": draw(backlog, f"Backlog over time. It ends at {last.backlog:,} jobs."),
        "work": draw(work, f"Attempts over time: {last.done:,} useful, {last.wasted:,} wasted."),
        "wait": draw(wait, "Waiting time from submit to delivery, over time.", unit=" s"),
        "axis": curves.time_axis(run),
    }
    return {name: Markup(html) for name, html in charts.items()}  # noqa: S704 - `tag` escapes


def _format_playhead_x(second: int) -> str:
    return f"{second * 100 / SECONDS:.2f}%"


def is_stuck(run: LoadRun) -> bool:
    """Return whether a load run's verdict is "Stuck", which means that the queue doesn't recover."""
    return verdict_of(run).word == STUCK


def has_good_verdict(run: LoadRun) -> bool:
    """Return whether a load run's verdict is neither "Stuck" nor "Unfair"."""
    return verdict_of(run).word not in {STUCK, UNFAIR}


def choose_jobs_per_dot(run: LoadRun) -> int:
    """Return how many jobs one dot represents, so that the run's largest job counts fit their grids."""
    ready = max(sample.new + sample.retries for sample in run.samples) / (COLUMNS * READY_ROWS)
    shelf = max(sample.backing_off for sample in run.samples) / (COLUMNS * SHELF_ROWS)
    return next((jobs for jobs in (1, 2, 5, 10) if jobs >= max(ready, shelf)), 50)


def build_frames(run: LoadRun) -> list[dict[str, str]]:
    """Return the page's texts and SVG shapes by name, for each second of a run.

    JavaScript only copies them into the page.
    """
    per_dot = choose_jobs_per_dot(run)
    return [
        _format_counts(run, second)
        | _format_rates(run, second)
        | _format_bank_status(run, second)
        | _render_dot_grids(run, second, per_dot)
        for second in range(len(run.samples))
    ]


def _format_counts(run: LoadRun, second: int) -> dict[str, str]:
    sample = run.samples[second]
    return {
        "clock": f"{second} s",
        "playhead": _format_playhead_x(second),
        "backing_off": f"{sample.backing_off:,}",
        "ready": f"{sample.new + sample.retries:,}",
        "bo_ready": f"{sample.bo_early + sample.bo_late:,}",
        "backlog": f"{sample.backlog:,}",
        "running": f"{sample.running:,}",
        "busy": f"{sample.running} of {run.settings.workers} busy",
        "done": f"{sample.done:,}",
        "dead": f"{sample.dead:,}",
        "typical": _format_wait(sample.typical_wait_millis),
        "slowest": _format_wait(sample.slowest_wait_millis),
    }


def _format_rates(run: LoadRun, second: int) -> dict[str, str]:
    """Return the attempts per second by their outcome, as numbers and as the widths of arrows."""
    useful = round(run.rate("done", second))
    wasted = round(run.rate("wasted", second))
    dying = round(run.rate("dead", second))
    return {
        "useful": str(useful),
        "wasted": str(wasted),
        "dying": str(dying),
        "attempts": f"{plural(useful + wasted, 'attempt')}/s",
        "failing": f"{wasted}/s time out" if wasted else "no call times out",
        "arrival_flow": _format_arrow_width(run.settings.arrivals),
        "attempt_flow": _format_arrow_width(useful + wasted),
        "retry_flow": _format_arrow_width(wasted - dying),
        "done_flow": _format_arrow_width(useful),
        "dead_flow": _format_arrow_width(dying),
    }


def _format_bank_status(run: LoadRun, second: int) -> dict[str, str]:
    calls = run.samples[second].running
    is_down = second * 1000 in run.settings.outage
    needs_millis = run.settings.work_millis * slowdown(calls)
    return {
        "bank": "is down" if is_down else "is up",
        "calls": f"{plural(calls, 'call')} in progress",
        "needs": "none gets a response" if is_down else f"each needs {needs_millis / 1000:.1f} s",
        # The page marks the capacity at a fifth of its gauge, and the timeout at the half.
        "calls_bar": _format_bar_width(calls / BANK_CAPACITY / 5),
        "needs_bar": _format_bar_width(1 if is_down else needs_millis / TIMEOUT_MILLIS / 2),
    }


def _render_dot_grids(run: LoadRun, second: int, per_dot: int) -> dict[str, str]:
    sample = run.samples[second]
    # The grid of ready jobs has the retries first, and then the new jobs.
    ready = math.ceil((sample.new + sample.retries) / per_dot)
    retries = math.ceil(sample.retries / per_dot)
    bo_dots = ""
    if run.settings.neighbour:
        bo_dots = _render_small_tenant_dots(
            sample, range(retries, ready), per_dot, takes_turns=run.settings.turns
        )
    return {
        "shelf_dots": render_cell_outline(0, math.ceil(sample.backing_off / per_dot), SHELF_ROWS),
        "retry_dots": render_cell_outline(0, retries, READY_ROWS),
        "new_dots": render_cell_outline(retries, ready, READY_ROWS),
        "bo_dots": bo_dots,
        "busy_squares": render_cell_outline(0, sample.running, WORKER_ROWS),
    }


def _render_small_tenant_dots(sample: Sample, new_dots: range, per_dot: int, *, takes_turns: bool) -> str:
    """Return the SVG outline around the dots that represent the small tenant's new jobs.

    The small tenant (bo) has jobs both ahead of and behind the large tenant's burst. If tenants take turns, all
    its jobs are drawn ahead.
    """
    jobs_ahead = sample.bo_early + sample.bo_late if takes_turns else sample.bo_early
    jobs_behind = 0 if takes_turns else sample.bo_late
    ahead = new_dots[: math.ceil(jobs_ahead / per_dot)]
    behind = new_dots[max(0, len(new_dots) - math.ceil(jobs_behind / per_dot)) :]
    return "".join(render_cell_outline(dots.start, dots.stop, READY_ROWS) for dots in (ahead, behind) if dots)


def render_cell_outline(start: int, stop: int, rows: int) -> str:
    """Return an SVG path around a range of cells, in a grid that fills column by column. A cell is 1 by 1.

    >>> render_cell_outline(0, 5, rows=3)
    'M0 0V3H1V2H2V0H1V0Z'
    """
    # The range starts in column `first` at row `top`, and ends in column `last` above row `bottom`.
    first, top = divmod(start, rows)
    last, bottom = divmod(stop, rows)
    if first == last:
        return f"M{first} {top}V{bottom}H{first + 1}V{top}Z"
    return f"M{first} {top}V{rows}H{last}V{bottom}H{last + 1}V0H{first + 1}V{top}Z"


def _format_wait(millis: int) -> str:
    decimals = 0 if millis >= 9950 else 1  # noqa: PLR2004 - from here on, it rounds to 10 s
    return f"{millis / 1000:.{decimals}f} s"


def _format_bar_width(share: float) -> str:
    return f"{min(1, share):.0%}"


def _format_arrow_width(per_second: int) -> str:
    """Return the stroke width of the arrow for a rate of jobs per second, or "0" for a rate of 0."""
    return f"{min(10, 1 + math.sqrt(per_second)):.1f}" if per_second > 0 else "0"
