"""Draws a learner's design, small enough to fit beside the code. A part with a fault is red."""

from collections.abc import Collection

from jobqueue.display.svg import tag
from lesson.display import Shown
from lesson.films import draw_panel, render_heading, render_label
from lesson.props.the_design_round.architecture import Arrow, DiagramBox, draw_diagram
from lesson.props.the_design_round.parts import CONNECTIONS, DOLLARS, MAX_BUSIEST_PERCENT, Job, Trial
from lesson.puzzles.rounds import format_count, stack_outputs

# All sizes are pixels. Shops and workers are on the left, the API in the middle, and databases on the right.
_EDGE, _LOWER, _HEIGHT = 6, 92, 164
_LEFT_WIDTH = 130
_RIGHT, _RIGHT_WIDTH = 226, 200
_ARROW_HEIGHTS = (45, 131)
_API = DiagramBox("API", (), x=160, y=_EDGE, width=42, height=_HEIGHT)
_BARS_LEFT, _BARS_WIDTH, _BARS_BOTTOM, _BARS_HEIGHT = 236, 180, 162, 62
_MAX_BARS = 100


def draw_design(
    trial: Trial, faults: Collection[str], database_state: str = "", dead: int | None = None
) -> Shown:
    """Draw a design and its bill.

    `faults` can have "workers", "connections", "databases" and "bill". `dead` is a database that lost a disk.
    """
    design = trial.design
    shops = DiagramBox(
        format_count(len(trial.load.rates), "shop"),
        (f"{len(trial.jobs):,} jobs/s", f"{trial.load.seconds} s each"),
        x=_EDGE,
        y=_EDGE,
        is_ours=False,
        width=_LEFT_WIDTH,
    )
    workers = DiagramBox(
        format_count(design.workers, "worker"),
        (f"{trial.worker_percent:,}% load",),
        x=_EDGE,
        y=_LOWER,
        is_overloaded="workers" in faults,
        width=_LEFT_WIDTH,
    )
    load = f"{trial.mean_database_percent:,}% load"
    if design.databases > 1:
        load += f", busiest {max(trial.database_percents.values()):,}%"
    lines = (
        format_count(design.replicas, "replica")
        + (" each" if design.databases > 1 and design.replicas else ""),
        "shared connections" if design.api else f"{design.workers:,} of {CONNECTIONS} connections",
        database_state or load,
    )
    databases = DiagramBox(
        format_count(design.databases, "database"),
        lines,
        x=_RIGHT,
        y=_EDGE,
        is_overloaded="databases" in faults or "connections" in faults,
        width=_RIGHT_WIDTH,
        height=_HEIGHT,
    )

    boxes = [shops, workers, databases]
    arrows = [Arrow((_EDGE + _LEFT_WIDTH, y), (_API.x if design.api else _RIGHT, y)) for y in _ARROW_HEIGHTS]
    if design.api:
        boxes.append(_API)
        arrows.append(_build_arrow_from_api(_EDGE + _HEIGHT // 2))
    diagram = draw_diagram(boxes, arrows, _render_database_bars(trial, dead))
    return stack_outputs([diagram, _draw_bill(trial, is_over_budget="bill" in faults)])


def draw_repeated_submit(first: Job, repeat: Job) -> Shown:
    """Draw where a submit and its repetition went."""
    is_stored_twice = first.database != repeat.database
    outcome = ("hasn't seen the key", "stores the job again") if is_stored_twice else ("knows the key",)
    rows = [("First submit", first, ("stores the job",), _EDGE), ("Same submit", repeat, outcome, _LOWER)]
    boxes = [_API]
    for name, job, lines, y in rows:
        submit = (f"shop {job.shop}", f"key {job.key}")
        boxes.append(DiagramBox(name, submit, _EDGE, y, is_ours=False, width=_LEFT_WIDTH))
        is_red = job.database != first.database
        boxes.append(
            DiagramBox(f"Database {job.database}", lines, _RIGHT, y, is_overloaded=is_red, width=_RIGHT_WIDTH)
        )
    arrows = [Arrow((_EDGE + _LEFT_WIDTH, y), (_API.x, y)) for y in _ARROW_HEIGHTS]
    return draw_diagram(boxes, [*arrows, *map(_build_arrow_from_api, _ARROW_HEIGHTS)])


def _build_arrow_from_api(y: int) -> Arrow:
    return Arrow((_API.x + _API.width, y), (_RIGHT, y))


def _render_database_bars(trial: Trial, dead: int | None) -> str:
    """Return a bar for each database's load as SVG, with a dashed line at the limit. A dead one is hollow."""
    if not 1 < trial.design.databases <= _MAX_BARS:
        return ""
    scale = _BARS_HEIGHT / max(100, *trial.database_percents.values())
    step = _BARS_WIDTH / trial.design.databases
    svg = ""
    for database, percent in trial.database_percents.items():
        look = "ar-hot" if percent > MAX_BUSIEST_PERCENT else "ar-bar"
        svg += tag(
            "rect",
            cls="ar-limit" if database == dead else look,
            x=round(_BARS_LEFT + step * (database + 0.1), 1),
            y=round(_BARS_BOTTOM - scale * percent, 1),
            width=round(step * 0.8, 1),
            height=round(scale * percent, 1),
        )
    limit = _BARS_BOTTOM - scale * MAX_BUSIEST_PERCENT
    return svg + tag("path", cls="ar-limit", d=f"M{_BARS_LEFT} {limit:.1f}h{_BARS_WIDTH}")


def _draw_bill(trial: Trial, *, is_over_budget: bool) -> Shown:
    design = trial.design
    # The small shop has no use for an API, so its bill doesn't mention one unless it has bought one.
    parts = [part for part in DOLLARS if part != "API" or design.api or len(trial.load.rates) > 1]
    items = ", ".join(
        f"{design.counts[part]:,} \N{MULTIPLICATION SIGN} {part} (${DOLLARS[part]})" for part in parts
    )
    total = f"${design.bill:,} of ${trial.budget:,}"
    label = render_label(total, "dead" if is_over_budget else "ok")
    row = render_heading(tag("span", items), label)
    return draw_panel("The monthly bill", [Shown(row, f"The monthly bill: {items}: {total}.")])
