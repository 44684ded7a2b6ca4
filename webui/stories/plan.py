"""Decides in advance which rows, labels and scales a story's stage has, so that nothing shifts later.

A *story* is a simulation, and the *stage* is its animated picture on the board. `plan_stage_layout` looks at
the whole story in advance, and returns a flat `StageLayout`. `payload.py` sends it to the page, and
`static/js/stage/` reads its keys by name. One function below fills in each region of the stage.

    move   one thing that happens, as a dict such as `{"kind": "lease", "job": "J1", ...}`
    run    the moves of one queue, each with its instant; a story can show two queues
    twin   a second story that plays below the first, for comparison
    guide  a story's question and captions; it says what the story is about, or else that is guessed
    band   a priority class: "H", "N" or "L"
"""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import chain
from typing import Literal, TypedDict

from exercises.stories.guide import Subject
from exercises.stories.saved_runs.free_lab import FREE
from exercises.stories.story import get_guide
from jobqueue import EventKind, StrictPriority
from jobqueue.display.icons import JobKind, kind_of
from jobqueue.model import BANDS, band_of
from jobqueue.simulation.scenario import Promises, Scenario, Task
from webui.stories.animation.animation import Animation
from webui.stories.animation.cycle import cycle_of, has_credit
from webui.stories.animation.moves import Move
from webui.stories.plan_times import (
    Period,
    QueueRun,
    choose_delay_scale,
    list_moves_per_queue,
    list_outage_periods,
    measure_longest_wait,
)

_MAX_TENANT_ROWS = 4  # more tenants than this share one row
_BAND_NAMES = {"H": "High", "N": "Normal", "L": "Low"}


JobTag = Literal["tenant", "band", ""]
TokenCheck = Literal["always", "if wrong", ""]


class _JobsPlan(TypedDict):
    types: dict[str, JobKind]  # each type's icon and wording
    poison: list[str]  # the ids of the jobs that get the broken icon
    tag: JobTag  # what the label on a job names
    costs: bool  # whether a job shows its cost
    follow: list[str]  # the ids of the jobs that stand out
    followAs: str  # their label, such as "low"; it's pink
    pink: str | None  # without that label, this tenant's jobs are pink


class _QueuePlan(TypedDict):
    rows: list[dict[str, str]]  # of ready jobs; each has a "name", and can be for one "band" or "tenant"
    cycle: str  # the bands' turns, such as "HHHNNL"
    holds: bool  # whether ready jobs can be held back
    shelf: int  # the scale of the jobs that aren't due yet, in milliseconds
    wait: int  # the scale of the followed jobs' waits, in milliseconds; with 0 they aren't drawn


class _WorkersPlan(TypedDict):
    leases: bool  # whether a lease's remaining time is drawn
    tokens: bool  # whether its token is drawn
    check: TokenCheck  # when two tokens are shown being compared; "" for never
    starts: dict[str, int]  # the instant of each worker's first poll
    gap: int  # milliseconds between choosing a job and leasing it; only the flawed `ChecksThenActs` has any


class _OutsidePlan(TypedDict):
    outages: list[Period]
    served: list[str]  # the job types that need the service
    service: str  # the name of what can be down, or ""
    receiver: str  # or else the name of what gets the jobs' effects, or ""


class StageLayout(_JobsPlan, _QueuePlan, _WorkersPlan, _OutsidePlan):
    """The settings for drawing a story's jobs, queue, workers and outside service, in one dict."""

    subject: str  # what the story is about, as the value of a `Subject`


@dataclass(frozen=True, slots=True)
class StoryFacts:
    """The jobs, moves, tenants and bands that occur in a story and in its contrasting story, if any.

    `scenario` belongs to the main story, which is the first of `stories`.
    """

    stories: Sequence[Animation]
    scenario: Scenario
    runs: list[QueueRun]  # of every queue that is shown
    moves: list[Move]  # of all runs
    jobs: list[Move]  # a submit move for each job, also for those that are only planned
    tenants: list[str]  # "" is the default tenant
    bands: list[str]
    has_costs: bool
    subject: Subject
    followed: list[str]  # the ids of the jobs that stand out

    def has_move(self, *kinds: str) -> bool:
        """Return whether the animation has an event of one of these kinds, such as "lease"."""
        return any(move["kind"] in kinds for move in self.moves)


def plan_stage_layout(stories: Sequence[Animation]) -> StageLayout:
    """Return the layout of the picture for a story and its contrasting story, if any.

    Both stories get the same regions and scales.
    """
    facts = _collect_story_facts(stories)
    return {
        "subject": facts.subject.value,
        **_plan_job_appearance(facts),
        **_plan_queue_region(facts),
        **_plan_worker_region(facts),
        **_plan_service_region(facts),
    }


def _collect_story_facts(stories: Sequence[Animation]) -> StoryFacts:
    scenario = stories[0].scenario
    guide = get_guide(scenario)
    runs = list(chain.from_iterable(map(list_moves_per_queue, stories)))
    moves = [timed.move for timed in chain.from_iterable(runs)]

    submitted = {move["job"]: move for move in moves if move["kind"] == "submit"}
    jobs = [*submitted.values(), *map(_convert_to_submit_move, scenario.tasks)]
    tenants = sorted({job.get("tenant", "") for job in jobs})
    used_bands = {move.get("band") for move in [*moves, *jobs]}
    bands = [band for band in BANDS if band in used_bands]
    costs = {job.get("cost", 1) for job in jobs}
    return StoryFacts(
        stories=stories,
        scenario=scenario,
        runs=runs,
        moves=moves,
        jobs=jobs,
        tenants=tenants,
        bands=bands,
        has_costs=len(costs) > 1 or any(has_credit(story.scenario) for story in stories),
        subject=guide.subject if guide else _guess_story_topic(scenario, tenants, bands),
        # If a story follows all of its jobs, none stands out.
        followed=list(guide.follow) if guide and len(guide.follow) < len(submitted) else [],
    )


def _convert_to_submit_move(task: Task) -> Move:
    """Convert a planned job to a "submit" move, so that the layout has its row before it's submitted."""
    move: Move = {"type": task.type, "band": band_of(task.priority), "cost": task.cost}
    if task.tenant != "default":
        move["tenant"] = task.tenant
    return move


def _guess_story_topic(scenario: Scenario, tenants: Sequence[str], bands: Sequence[str]) -> Subject:
    if len(bands) > 1 and not isinstance(scenario.options.scheduler, StrictPriority):
        return Subject.BANDS
    if len(tenants) > 1:
        return Subject.TENANTS
    return Subject.RETRIES if scenario.outages else Subject.LEASES


def _plan_job_appearance(facts: StoryFacts) -> _JobsPlan:
    """Return the layout settings that decide how each job is drawn."""
    guide = get_guide(facts.scenario)
    has_tenants = len(facts.tenants) > 1
    tag: JobTag = ""
    if has_tenants:
        tag = "tenant"
    elif len(facts.bands) > 1:
        tag = "band"
    return {
        "types": {job["type"]: kind_of(job["type"]) for job in facts.jobs},
        "poison": _list_poison_job_ids(facts.stories[0]),
        "tag": tag,
        "costs": facts.has_costs,
        "follow": facts.followed,
        "followAs": guide.follow_as if guide else "",
        "pink": facts.tenants[-1] if has_tenants else None,
    }


def _list_poison_job_ids(story: Animation) -> list[str]:
    """Return the ids of the jobs whose payload crashes a worker."""
    payloads = {habits.mishap.payload for habits in story.scenario.workers if habits.mishap} - {None}
    submits = (event for event in story.log.events if event.kind is EventKind.SUBMITTED)
    return [str(event.job_id) for event in submits if event.detail["payload"] in payloads]


def _plan_queue_region(facts: StoryFacts) -> _QueuePlan:
    """Return the layout settings for the queue's rows of ready jobs and its time scales."""
    guide = get_guide(facts.scenario)
    rows = _plan_ready_job_rows(facts)
    has_band_rows = "band" in rows[0]
    # A mission isn't played from a recipe, and shows no cycle.
    shows_cycle = has_band_rows and facts.stories[0].is_of_recipe
    has_limits = any(Promises.of(story.scenario).has_limits for story in facts.stories)
    return {
        "rows": rows,
        "cycle": cycle_of(facts.scenario) if shows_cycle else "",
        "holds": facts.has_move("pause") or has_limits,
        "shelf": choose_delay_scale(facts.runs),
        "wait": measure_longest_wait(facts.runs, facts.followed) if guide and guide.follow_as else 0,
    }


def _plan_ready_job_rows(facts: StoryFacts) -> list[dict[str, str]]:
    """Return the rows in which ready jobs are drawn.

    There is one row per band, one per tenant, or a single row for all jobs.
    """
    is_about_bands = facts.subject is Subject.BANDS
    has_tenants_in_bands = facts.subject is Subject.TENANTS and cycle_of(facts.scenario)
    if len(facts.bands) > 1 and (is_about_bands or has_tenants_in_bands):
        return [{"name": _BAND_NAMES[band], "band": band} for band in facts.bands]
    # Tenants get rows only in a story about costs. Otherwise the label on each job names its tenant.
    if facts.has_costs and 1 < len(facts.tenants) <= _MAX_TENANT_ROWS:
        return [{"name": tenant or "default", "tenant": tenant} for tenant in facts.tenants]
    return [{"name": ""}]


def _plan_worker_region(facts: StoryFacts) -> _WorkersPlan:
    """Return the layout settings that decide how the workers' leases and tokens are drawn."""
    scenario = facts.scenario
    leases_matter = facts.has_move("expire", "renew") or any(habits.mishap for habits in scenario.workers)
    is_token_rejected = any(move["kind"] == "refuse" and "token" in move for move in facts.moves)
    is_about_leases = get_guide(scenario) is not None and facts.subject is Subject.LEASES
    return {
        "leases": leases_matter or scenario.name == FREE,
        "tokens": leases_matter or is_token_rejected or is_about_leases,
        "check": "always" if any(map(_has_stale_report, facts.runs)) else "",
        "starts": {habits.name: habits.first_poll_at for habits in scenario.workers},
        "gap": getattr(scenario.flaw.queue, "gap_millis", 0) if scenario.flaw else 0,
    }


def _has_stale_report(run: QueueRun) -> bool:
    """Return whether any worker reports with a token that isn't the job's newest."""
    newest_tokens: dict[str, str] = {}
    for _at, move in run:
        job = move.get("job", "")
        if move["kind"] == "lease":
            newest_tokens[job] = move["token"]
        elif (
            move["kind"] in {"refuse", "done"}
            and job in newest_tokens
            and move.get("token") != newest_tokens[job]
        ):
            return True
    return False


def _plan_service_region(facts: StoryFacts) -> _OutsidePlan:
    """Return the layout settings for the outside system that the jobs call.

    That is a service that can be down, or else a receiver of the jobs' effects.
    """
    scenario = facts.scenario
    outages = list_outage_periods(scenario.outages, facts.runs[0])
    if guide := get_guide(scenario):
        name = guide.outside  # such as "the bank"
    elif outages:
        name = "the service"
    else:
        is_work_repeated = any(move.get("times") for move in facts.moves)
        name = "the outside" if is_work_repeated else ""

    types_with_outages = {outage.type for outage in scenario.outages}
    types_with_outages |= {move["type"] for move in facts.moves if move["kind"] == "down"}
    is_service = bool(outages) and facts.subject is not Subject.EFFECTS
    return {
        "outages": outages,
        "served": sorted(types_with_outages),
        "service": name if is_service else "",
        "receiver": "" if is_service else name,
    }
