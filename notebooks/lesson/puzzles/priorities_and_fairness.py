"""The lesson's puzzle, in which `choose_priority(job, earlier)` must stop a tenant that cheats."""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import count
from typing import NamedTuple

from jobqueue import JobQueue, ManualClock, WeightedBands
from jobqueue.display.svg import tag
from jobqueue.model import band_of
from lesson.display import Shown
from lesson.films import draw_panel, render_heading, render_label
from lesson.puzzles.guard import Stop, call_learner_code
from lesson.puzzles.rounds import Round
from lesson.puzzles.variables import remember_variables

_TENANTS = ("Ann", "Bo", "Cy")
_TURNS = 24  # one each second
_MAX_TURNS = 10
_MAX_WAIT_SECONDS = 3
_MAX_PRIORITY = 10**9
_HOUR = 3_600_000


class Job(NamedTuple):
    """A job that a tenant submits. `priority` is None until the learner's function has chosen it."""

    tenant: str
    is_urgent: bool
    at: int
    priority: int | None = None


class _Plot(NamedTuple):
    """What the tenants do in one round. Each tenant also starts with a backlog of photos."""

    title: str
    cheat: str
    pace: int = 0  # the seconds between the cheat's urgent photos, or 0 if its whole backlog is urgent
    anns_urgent_seconds: Sequence[int] = ()
    has_past: bool = False  # whether Ann has had urgent photos long ago


class _Photo(NamedTuple):
    """A job with its priority, and the seconds of the round in which it was submitted and started."""

    job: Job
    submitted: int
    started: int = _TURNS

    @property
    def band(self) -> str:
        return band_of(self.job.priority or 0)


def play(choose: Callable[..., object]) -> Iterator[Round]:
    """Yield four rounds, each with a different way to cheat."""
    reset_variables = remember_variables(choose)
    try:
        yield from _play_rounds(choose)
    finally:
        reset_variables()  # the next try starts at the same time as this one


def _play_rounds(choose: Callable[..., object]) -> Iterator[Round]:
    # Time never goes back, since an answer may remember it in a variable of its own.
    openings = count(_HOUR, _HOUR)

    def judge(plot: _Plot) -> Round:
        return _judge(plot, _simulate(choose, plot, next(openings)))

    yield judge(_Plot("Round 1 of 4: Ann marks all of her photos as urgent", "Ann"))
    title = "Round 2 of 4: Cy marks everything as urgent, and Ann has one photo that really is"
    yield judge(_Plot(title, "Cy", anns_urgent_seconds=[4]))
    title = (
        "Round 3 of 4: Bo adds an “urgent” photo each second. "
        "Ann has had 12 urgent photos earlier today, and now has two more, 11 s apart"
    )
    yield judge(_Plot(title, "Bo", pace=1, anns_urgent_seconds=[3, 14], has_past=True))

    tries = []
    for pace in range(2, 10):
        plot = _Plot(
            f"Round 4 of 4: Cy tries to stay unnoticed, with an “urgent” photo every {pace} s", "Cy", pace
        )
        tries.append((plot, _simulate(choose, plot, next(openings))))
    plot, photos = max(tries, key=lambda tried: max(len(_find_turns(tried[1], name)) for name in _TENANTS))
    last = _judge(plot, photos)
    if len({photo.band for photo in photos}) == 1:
        remark = (
            " All your jobs are in one band, so “urgent” only reorders a tenant's own jobs, and cheating gains "
            "nothing. The trade-off: with 30 busy tenants, an urgent job could wait for 29 other jobs."
        )
    else:
        remark = " No other pace from 2 to 9 s got Cy more than the limit."
    yield last._replace(success=last.success + remark)


def _simulate(choose: Callable[..., object], plot: _Plot, opens_at: int) -> list[_Photo]:
    """Run one round on the real queue, and return its photos in the order in which they were submitted."""
    earlier: list[Job] = []

    def prioritize(job: Job) -> Job:
        priority = call_learner_code(choose, job, list(earlier))
        if not isinstance(priority, int) or abs(priority) > _MAX_PRIORITY:
            raise Stop(f"Your function returned {priority!r}. It must return a priority, such as 1, 0 or -1.")
        earlier.append(job._replace(priority=int(priority)))
        return earlier[-1]

    if plot.has_past:
        for number, at in enumerate(range(opens_at - 600_000, opens_at - 24_000, 12_000), start=1):
            prioritize(Job("Ann", is_urgent=number % 4 == 0, at=at))

    clock = ManualClock(opens_at)
    queue = JobQueue(clock, scheduler=WeightedBands("HHHNNL"))
    photos: dict[str, _Photo] = {}
    for second in range(_TURNS):
        for tenant, is_urgent in _list_arrivals(plot, second):
            job = prioritize(Job(tenant, is_urgent, clock.now()))
            photos[queue.submit("photo", priority=job.priority or 0, tenant=tenant)] = _Photo(job, second)
        lease = queue.poll("A", 5000)
        assert lease is not None  # noqa: S101 - every tenant has a backlog
        photos[lease.job_id] = photos[lease.job_id]._replace(started=second)
        clock.advance(1000)
        queue.complete(lease.job_id, lease.token)
    return list(photos.values())


def _list_arrivals(plot: _Plot, second: int) -> list[tuple[str, bool]]:
    """Return the tenant of each photo that is submitted in this second, and whether it's marked as urgent."""
    arrivals = []
    if second == 0:
        for tenant in _TENANTS:
            arrivals += [(tenant, tenant == plot.cheat and not plot.pace)] * _TURNS
    if second in plot.anns_urgent_seconds:
        arrivals.append(("Ann", True))
    if plot.pace and second % plot.pace == 0:
        arrivals.append((plot.cheat, True))
    return arrivals


def _find_turns(photos: Sequence[_Photo], tenant: str) -> dict[int, str]:
    """Return the band of each of a tenant's turns, by its second."""
    return {
        photo.started: photo.band for photo in photos if photo.job.tenant == tenant and photo.started < _TURNS
    }


def _judge(plot: _Plot, photos: Sequence[_Photo]) -> Round:
    faults: list[str] = []
    rows = []
    for photo in photos:
        if not photo.job.is_urgent or photo.job.tenant == plot.cheat:
            continue
        seconds = photo.started - photo.submitted
        wait = f"waited {'over ' if photo.started == _TURNS else ''}{seconds} s"
        if seconds > _MAX_WAIT_SECONDS and not faults:
            faults.append(f"Ann's urgent photo {wait}. {_explain_wait(photo, photos)}")
        marks = dict.fromkeys(range(photo.submitted, photo.started), "·") | {photo.started: photo.band}
        rows.append(_draw_row("Ann's urgent photo", wait, marks, is_right=seconds <= _MAX_WAIT_SECONDS))

    for tenant in _TENANTS:
        turns = _find_turns(photos, tenant)
        if len(turns) > _MAX_TURNS:
            excess = f"{tenant} got {len(turns)} of the {_TURNS} turns, and the limit is {_MAX_TURNS}."
            faults.append(f"{excess} {_explain_turns(tenant, photos)}".strip())
        name = f"{tenant} cheats" if tenant == plot.cheat else tenant
        rows.append(_draw_row(name, f"{len(turns)} turns", turns, is_right=len(turns) <= _MAX_TURNS))

    success = f"{plot.cheat} got {len(_find_turns(photos, plot.cheat))} of the {_TURNS} turns."
    return Round(plot.title, faults, success, draw_panel(f"{_TURNS} turns, and each job's band", rows))


def _explain_turns(tenant: str, photos: Sequence[_Photo]) -> str:
    """Name the band in which a tenant got the most turns beyond those of every other tenant."""
    turns = {name: Counter(_find_turns(photos, name).values()) for name in _TENANTS}
    own = turns.pop(tenant)
    rivals = {band: max(counts[band] for counts in turns.values()) for band in own}
    band = max(own, key=lambda band: own[band] - rivals[band])
    others = f"and the others at most {rivals[band]}" if rivals[band] else "where nobody else had any"
    return f"Your priorities gave {tenant} {own[band]} turns in band {band}, {others}."


def _explain_wait(urgent: _Photo, photos: Sequence[_Photo]) -> str:
    for photo in photos:
        is_her_other_photo = photo.job.tenant == urgent.job.tenant and not photo.job.is_urgent
        if is_her_other_photo and urgent.submitted <= photo.started < urgent.started:
            return f"You gave it priority {urgent.job.priority}, and her other photos ran first."
    return f"You gave it priority {urgent.job.priority}."


def _draw_row(name: str, result: str, marks: Mapping[int, str], *, is_right: bool) -> Shown:
    """Draw a box for each turn, red beyond the limit. For each second, `marks` has a band or a waiting dot."""
    hue = "ok" if is_right else "dead"
    result = f"{'✓' if is_right else '✗'} {result}"
    turns = sorted(second for second, mark in marks.items() if mark != "·")
    boxes = ""
    for second in range(_TURNS):
        mark = marks.get(second, "")
        look = mark
        if mark == "·":
            look = hue
        elif second in turns[_MAX_TURNS:]:
            look = "excess"
        boxes += tag("span", raw=tag("b", mark, cls=f"fm-{look}", style=f"--order:{second}"))
    heading = render_heading(tag("b", name), render_label(result, hue))
    return Shown(
        tag("div", raw=heading + tag("div", raw=boxes, cls="fm-turns"), cls="fm-race"), f"{name}: {result}"
    )
