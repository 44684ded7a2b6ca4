"""Plans a story's layout of rows, labels and regions once, so that nothing shifts during playback.

`payload.py` sends the plan to the page, where `static/js/stage/` reads it. A *run* is the moves of one queue,
and a story with a second queue has two. A *guide* is a story's question and captions; the free lab has none, so
there the plan is guessed from the moves.
"""

from collections.abc import Sequence
from itertools import chain
from typing import Any

from jobqueue import EventKind, StrictPriority
from jobqueue.model import BANDS, band_of
from jobqueue.simulation.animation.animation import Animation
from jobqueue.simulation.animation.cycle import cycle_of, has_credit
from jobqueue.simulation.animation.moves import Move
from jobqueue.simulation.captions.model import Subject
from jobqueue.simulation.drawing.icons import kind_of
from jobqueue.simulation.saved_runs.free_lab import FREE
from jobqueue.simulation.scenario import Promises, Scenario

Timed = Sequence[tuple[int, Move]]
"""The moves of one queue, each with its instant."""

SHELVES = (1000, 2000, 3000, 4000, 6000, 8000, 10_000, 12_000, 16_000, 20_000, 30_000, 60_000, 120_000, 300_000)
"""The possible lengths, in milliseconds, of the time scale on which delayed jobs are drawn."""

MOST_ROWS = 4
"""With more tenants than this, they share one row."""
BAND_NAMES = {"H": "High", "N": "Normal", "L": "Low"}
_SHORTEST_WAIT_MILLIS = 500  # shorter waits are the gaps between polls, and no story's point


def plan_of(stories: Sequence[Animation]) -> dict[str, Any]:
    """Return the layout for a story and its contrasting twin, if any; both get the same regions and scales."""
    scenario = stories[0].scenario
    guide = scenario.guide
    runs = [_timed_moves(story, run) for story in stories for run in range(len(story.names))]
    moves = [move for _, move in chain.from_iterable(runs)]
    kinds = {move["kind"] for move in moves}

    submits = {move["job"]: move for move in moves if move["kind"] == "submit"}
    jobs = [*submits.values(), *_planned_submits(scenario)]
    tenants = sorted({job.get("tenant", "") for job in jobs})
    bands = [band for band in BANDS if any(move.get("band") == band for move in [*moves, *jobs])]
    costs_differ = len({job.get("cost", 1) for job in jobs}) > 1
    has_costs = costs_differ or any(has_credit(story.scenario) for story in stories)

    subject = guide.subject if guide else _subject_of(scenario, tenants, bands)
    # Tenants get rows of their own only in a story about costs. Otherwise a tag on each job names its tenant.
    rows = _ready_rows(subject, scenario, tenants if has_costs else (), bands)
    # If a story follows all of its jobs, none stands out.
    follow = list(guide.follow) if guide and len(guide.follow) < len(submits) else []

    outages = _outage_periods(scenario, runs[0])
    outside = guide.outside if guide else _outside_of(moves, has_outages=bool(outages))
    # The outside world is drawn as a service that can be down, or else as a receiver of the jobs' effects.
    is_service = bool(outages) and subject is not Subject.EFFECTS
    served = {outage.type for outage in scenario.outages}
    served |= {move["type"] for move in moves if move["kind"] == "down"}

    has_leases = bool(kinds & {"expire", "renew"}) or any(habits.mishap for habits in scenario.workers)
    is_refused = any(move["kind"] == "refuse" and "token" in move for move in moves)
    shows_tokens = has_leases or is_refused or (guide is not None and subject is Subject.LEASES)
    return {
        "subject": subject.value,
        # -- jobs
        "types": {job["type"]: kind_of(job["type"]) for job in jobs},  # each type's icon, noun and deed
        "poison": _poison_jobs(stories[0]),  # the ids that get the broken icon
        "tag": _tag_of(tenants, bands),  # what the word on a job says
        "costs": has_costs,  # whether a job shows its cost
        "follow": follow,  # the ids of the jobs that the story is about
        "followAs": guide.follow_as if guide else "",  # their word, such as "low"; with one, they're pink
        "pink": tenants[-1] if len(tenants) > 1 else None,  # without that word, this tenant's jobs are pink
        # -- the queue
        "rows": rows,  # the lines of ready jobs
        "cycle": cycle_of(scenario) if "band" in rows[0] and stories[0].is_of_recipe else "",  # "HHHNNL"
        # Whether a pause or a limit can hold ready jobs back.
        "holds": "pause" in kinds or any(Promises.of(story.scenario).has_limits for story in stories),
        "shelf": _shelf_millis(runs),  # the length of the scale of jobs that aren't due yet
        "wait": _longest_wait(runs, follow) if guide and guide.follow_as else 0,  # the full scale of waits
        # -- workers
        "leases": has_leases or scenario.name == FREE,  # whether a lease's time is drawn
        "tokens": shows_tokens,
        "check": "always" if any(map(_has_old_token, runs)) else "",  # when a report's token check is drawn
        "starts": {habits.name: habits.first_poll_at for habits in scenario.workers},
        # The time between choosing a job and leasing it. Only the flawed queue `ChecksThenActs` has any.
        "gap": getattr(scenario.flaw and scenario.flaw.queue, "gap_millis", 0),
        # -- the outside world
        "outages": outages,
        "served": sorted(served),  # the job types that need the service
        "service": outside if is_service else "",  # its name, such as "the bank"
        "receiver": "" if is_service else outside,
    }


def _timed_moves(story: Animation, run: int) -> Timed:
    """Return the moves of a story's first queue (`run` 0) or second queue, each with its instant."""
    timed = []
    for beat in story.beats(number=run):
        timed += [(beat.at, move) for move in beat.moves]
    return timed


def _tag_of(tenants: Sequence[str], bands: Sequence[str]) -> str:
    """Return what the tag on a job tells: its "tenant", its "band", or nothing if all jobs are alike."""
    if len(tenants) > 1:
        return "tenant"
    return "band" if len(bands) > 1 else ""


def _outside_of(moves: Sequence[Move], *, has_outages: bool) -> str:
    """Return a name for the outside world of a story that has no guide; "" if it plays no part."""
    if has_outages:
        return "the service"
    is_done_twice = any(move.get("times") for move in moves)
    return "the outside" if is_done_twice else ""


def _has_old_token(run: Timed) -> bool:
    """Return whether any worker reports with a token that isn't the job's newest."""
    newest = dict[str, str]()
    for _, move in run:
        if move["kind"] == "lease":
            newest[move["job"]] = move["token"]
        elif move["kind"] in {"refuse", "done"}:
            token = newest.get(move.get("job", ""))
            if token is not None and token != move.get("token"):
                return True
    return False


def _planned_submits(scenario: Scenario) -> list[Move]:
    """Return a scenario's planned jobs in the form of submit moves, so that rows exist before they arrive."""
    return [
        {"type": task.type, "band": band_of(task.priority), "cost": task.cost}
        | ({} if task.tenant == "default" else {"tenant": task.tenant})
        for task in scenario.tasks
    ]


def _poison_jobs(story: Animation) -> list[str]:
    """Return the jobs whose payload crashes a worker."""
    payloads = {habits.mishap.payload for habits in story.scenario.workers if habits.mishap}
    submits = (event for event in story.log.events if event.kind is EventKind.SUBMITTED)
    return [str(event.job_id) for event in submits if event.detail["payload"] in payloads - {None}]


def _subject_of(scenario: Scenario, tenants: Sequence[str], bands: Sequence[str]) -> Subject:
    """Guess the subject of a story that has no guide: bands, tenants, retries or leases."""
    if len(bands) > 1 and not isinstance(scenario.options.scheduler, StrictPriority):
        return Subject.BANDS
    if len(tenants) > 1:
        return Subject.TENANTS
    return Subject.RETRIES if scenario.outages else Subject.LEASES


def _ready_rows(
    subject: Subject, scenario: Scenario, tenants: Sequence[str], bands: Sequence[str]
) -> list[dict[str, str]]:
    """Return the rows in which ready jobs are drawn: one per band, one per tenant, or one for all."""
    cycle = cycle_of(scenario)
    if len(bands) > 1 and (subject is Subject.BANDS or (subject is Subject.TENANTS and cycle)):
        return [{"name": BAND_NAMES[band], "band": band} for band in BANDS if band in bands]
    if 1 < len(tenants) <= MOST_ROWS:
        return [{"name": tenant or "default", "tenant": tenant} for tenant in tenants]
    return [{"name": ""}]


def _longest_wait(runs: Sequence[Timed], follow: Sequence[str]) -> int:
    """Return the longest wait, in ms, of a job in `follow` for its first hand-out; 0 if it's under 500."""
    longest = 0
    for run in runs:
        ready = dict[str, int]()
        for at, move in run:
            if move["kind"] == "submit" and move["job"] in follow:
                ready[move["job"]] = move.get("until", at)
            elif move["kind"] == "lease" and move["job"] in ready:
                longest = max(longest, at - ready.pop(move["job"]))
    return longest if longest >= _SHORTEST_WAIT_MILLIS else 0


def _shelf_millis(runs: Sequence[Timed]) -> int:
    """Return the time span, in milliseconds, of the scale of delayed jobs; 0 if no job is ever delayed."""
    waits = [
        move["until"] - at
        for at, move in chain.from_iterable(runs)
        if move["kind"] in {"submit", "rest", "redrive"} and "until" in move
    ]
    if not waits:
        return 0
    return next((length for length in SHELVES if length >= max(waits)), SHELVES[-1])


def _outage_periods(scenario: Scenario, run: Timed) -> list[tuple[int, int | None]]:
    """Return (start, end) of each period in which any type is down; an end of None means forever.

    An outage that the reader starts or ends overrides the scenario's.
    """
    switches = [
        (at, move["type"], move["kind"] == "down") for at, move in run if move["kind"] in {"down", "up"}
    ]
    instants = {at for at, _, _ in switches}
    for outage in scenario.outages:
        instants |= {outage.begins_at, outage.ends_at}

    periods: list[tuple[int, int | None]] = []
    down_since = None
    for now in sorted(instants):
        planned = {outage.type: True for outage in scenario.outages if outage.is_on(now)}
        switched = {name: is_down for at, name, is_down in switches if at <= now}
        is_any_down = any((planned | switched).values())
        if is_any_down and down_since is None:
            down_since = now
        elif not is_any_down and down_since is not None:
            periods.append((down_since, now))
            down_since = None

    if down_since is not None:
        periods.append((down_since, None))
    return periods
