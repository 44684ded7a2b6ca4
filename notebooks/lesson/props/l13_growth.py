"""Draws a learner's system design for lesson 13, with how busy each part is under a load.

This is arithmetic on the interviewer's assumptions. Nothing is run or measured.
"""

import math
from dataclasses import dataclass

from jobqueue.simulation.drawing.svg import tag
from lesson.cell_errors import LessonError
from lesson.display import Shown, card
from lesson.props.l13_architecture import Arrow, DiagramBox, Label, render_diagram

DATABASE_JOBS_PER_SECOND = 1250
DATABASE_CONNECTIONS = 100
_MAX_UTILIZATION = 0.8

_SUBMIT = Arrow((190, 59), (315, 59), Label(("submit",), x=252, y=50, anchor="middle"))
_POLL = Arrow((610, 59), (485, 59), Label(("poll, report",), x=547, y=50, anchor="middle"))


@dataclass(frozen=True, slots=True)
class _Machines:
    """All of a design's workers, or all of its databases.

    `capacity` and `load` are in jobs per second, for the whole group.
    """

    kind: str
    count: int
    capacity: float
    load: float
    lacks_connections: bool = False

    @property
    def name(self) -> str:
        """The group's name, such as "worker" or "databases"."""
        return self.kind if self.count == 1 else f"{self.kind}s"

    @property
    def utilization(self) -> float:
        return round(self.load / self.capacity, 9)  # so that a float's error doesn't cross a limit

    def build_diagram_box(self, x: int, y: int, other: "_Machines") -> DiagramBox:
        if self.utilization > 1:
            state = "can't keep up"
        elif self.lacks_connections:
            state = "out of connections"
        elif other.utilization > 1:  # the whole load doesn't get here, so a percentage would be wrong
            state = "enough"
        else:
            state = f"{self.utilization:.0%} busy"
        lines = (f"can do {round(self.capacity, 2):,.10g} jobs/s", state)
        return DiagramBox(
            f"{self.count:,} {self.name}",
            lines,
            x,
            y,
            is_overloaded=self.utilization > 1 or self.lacks_connections,
        )


class Design(Shown):
    """A diagram of a queue deployment, with its throughput and a list of its overloaded components."""

    def __init__(self, shown: Shown, done_per_second: int, overloaded: list[str]) -> None:
        super().__init__(shown.html, shown.text)
        self.done_per_second = done_per_second
        self.overloaded = overloaded


def design(
    *,
    jobs_per_second: float,
    workers: int,
    databases: int,
    seconds_per_job: float = 0.2,
    api: bool = False,
    replicas: bool = False,
) -> Design:
    """Draw a design, and say whether it keeps up with a load that is spread evenly over its databases."""
    for number in (jobs_per_second, workers, databases, seconds_per_job):
        if not isinstance(number, int | float) or not 0 < number < math.inf:
            raise LessonError(f"A design needs numbers above 0, but you passed {number!r}.")

    worker_pool = _Machines("worker", workers, workers / seconds_per_job, jobs_per_second)
    lacks_connections = not api and workers > databases * DATABASE_CONNECTIONS
    store = _Machines(
        "database", databases, databases * DATABASE_JOBS_PER_SECOND, jobs_per_second, lacks_connections
    )
    done = min(jobs_per_second, worker_pool.capacity, store.capacity)
    overloaded = [f"the {machines.name}" for machines in (worker_pool, store) if machines.utilization > 1]

    problems = []
    if overloaded:
        problems.append(f"The backlog grows by {round(jobs_per_second - done, 2):,.10g} jobs every second.")
    elif max(worker_pool.utilization, store.utilization) > _MAX_UTILIZATION:
        problems.append(
            f"A part is more than {_MAX_UTILIZATION:.0%} busy, which leaves too little spare capacity."
        )
    if lacks_connections:
        problems.append(f"Each worker needs a connection, but a database accepts only {DATABASE_CONNECTIONS}.")
    verdict = " ".join(problems) or "This design keeps up, with capacity to spare."

    parts, arrows = _lay_out_diagram(worker_pool, store, api=api, replicas=replicas)
    summary = "\n".join(f"{part.name}: {', '.join(part.lines)}." for part in parts)
    html = card([render_diagram(parts, arrows, summary), tag("div", verdict)], right=not problems)
    return Design(Shown(html, f"{summary}\n{verdict}"), round(done), overloaded)


def _lay_out_diagram(
    worker_pool: _Machines, store: _Machines, *, api: bool, replicas: bool
) -> tuple[list[DiagramBox], list[Arrow]]:
    """Return the diagram's boxes and arrows.

    The shops are on the left, the workers on the right, and the other parts in a column between them.
    """
    parts = [
        DiagramBox("Shops", (f"{worker_pool.load:,} jobs/s",), x=20, y=20, is_ours=False),
        worker_pool.build_diagram_box(x=610, y=20, other=store),
    ]
    arrows = [_SUBMIT, _POLL]
    y = 20
    if api:
        parts.append(DiagramBox("API", ("shares connections",), x=315, y=y))
        y += 110
        arrows.append(Arrow((400, y - 32), (400, y)))
    parts.append(store.build_diagram_box(x=315, y=y, other=worker_pool))
    if replicas:
        y += 110
        arrows.append(Arrow((400, y - 32), (400, y)))
        parts.append(DiagramBox("Replicas", ("one per database", "copies every row"), x=315, y=y))
    return parts, arrows
