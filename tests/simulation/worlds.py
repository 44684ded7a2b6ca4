"""Small worlds for tests, random walks through them, and what two runs of one world are compared by."""

from __future__ import annotations

import random
from functools import cache
from typing import TYPE_CHECKING, Any

from exercises.stories import GUIDES, SCENARIOS, VARIANTS
from exercises.stories.saved_runs.free_lab import FREE, FreeLab
from exercises.stories.saved_runs.playback import REJECTION_ERRORS, Playback
from exercises.stories.saved_runs.recipe import Recipe
from exercises.stories.saved_runs.rule_settings import RuleSettings
from jobqueue import RetryPolicy
from jobqueue.simulation import Habits, Mishap, MishapKind, Outage, Scenario, Task, World, run

if TYPE_CHECKING:
    from jobqueue import Event
    from jobqueue.simulation.worker import WorkerState


THREE_TRIES = RetryPolicy(3, 1000, 60_000)
REST = ("crashed", "restarted", "froze", "thawed")


def world(*workers: Habits, tasks: tuple[Task, ...] = (), **more) -> World:
    """Return a world in which nothing has happened yet."""
    policy = more.pop("policy", THREE_TRIES)
    scenario = Scenario("test", "Test", "Why?", "", (), policy, workers, tasks, **more)
    return World(scenario)


@cache
def played(name: str) -> World:
    """Return a story played to its end. Tests share it, so they only look at it."""
    return run(SCENARIOS[name])


def mails(count: int) -> tuple[Task, ...]:
    """Return so many mails, all submitted at 0."""
    return tuple(Task(0, "mail", f"mail {number}") for number in range(1, count + 1))


def keys(events: tuple[Event, ...]) -> list[tuple[Any, ...]]:
    """Return the events as what must be equal between two runs of one world."""
    return [(e.seq, e.at, e.kind, e.job_id, e.worker_id, e.attempt, e.generation) for e in events]


def reported(world: World, *kinds: str) -> list[tuple[int, str, str | None]]:
    """Return (instant, kind, job) of the entries of some kinds, notes included, in order."""
    return [(e.at, str(e.kind), e.job_id) for e in world.chronicle.entries if e.kind in kinds]


def at(world: World, instant: int, verb: str) -> None:
    """Let something befall worker A at an instant."""
    world.advance_to(instant)
    getattr(world, verb)("A")


def state(world: World) -> tuple[WorkerState, str | None]:
    """Return what worker A does, and the token that it holds."""
    lease = world.workers["A"].lease
    return world.workers["A"].state, lease and lease.token  # type: ignore[return-value]


LATEST = 40_000
SETTINGS = (
    None,
    RuleSettings(),
    RuleSettings(2, 500, 4000, jitter="full", jitter_seed=3),
    RuleSettings(5, 0, 0, cycle="HNL", aging_millis=2000, max_running_per_tenant=1),
    RuleSettings(3, 1000, 8000, cycle="HHHNNL", quantum=10, retry_budget_percent=50, dispatch_ceiling=2),
    RuleSettings(4, 1000, 8000, cycle="L", max_queued=6, max_running_low=1, max_run_millis=5000),
)
FREE_LABS = (
    FreeLab(),
    FreeLab(
        (
            Task(0, "mail", times=6, every_millis=700),
            Task(500, "film", priority=2, cost=9, deadline_millis=9000),
        ),
        (Habits("A", 900, 800, 2000), Habits("B", mishap=Mishap(MishapKind.FREEZE, 400, 3000, 2))),
        (Outage("mail", 2000, 5000, "no line"),),
        (("film", 2500),),
    ),
)


def whole_state(world: World) -> dict[str, Any]:
    """Return everything that can be seen of a world, now and by letting it go on."""
    return {
        "now": world.now(),
        "next": world.next_at(),
        "entries": world.chronicle.entries,
        "events": world.log.events,
        "jobs": world.jobs(),
        "histories": [world.queue.history(job.id) for job in world.jobs()],
        "workers": {name: (w.state, w.lease, w.refusal) for name, w in world.workers.items()},
        "order": world.queue.next_up(30),
        "paused": world.queue.paused(),
        "effects": dict(world.effects),
        "broken": world.watch.violations,
        "twin": whole_state(world.twin) if world.twin else None,
        "planned": sorted((p.at, p.background) for p in world.engine._heap if not p.over),
    }


def a_story(dice: random.Random) -> Recipe:
    """Return a story at its beginning: one of the gallery's, with its own rules or others, or a free lab."""
    rules, seed = dice.choice(SETTINGS), dice.choice([None, dice.randrange(100)])
    if dice.random() < 0.2:
        return Recipe(FREE, seed, rules, dice.choice(FREE_LABS))
    return Recipe(dice.choice(list(SCENARIOS)), seed, rules)


def a_poke(dice: random.Random, world: World) -> tuple[str, dict[str, Any]]:
    """Return something that a person may want to do, possible or not."""
    worker = dice.choice([*world.workers, "Z"])
    job = f"J{dice.randint(1, len(world.jobs()) + 1)}"
    type = dice.choice([*(job.type for job in world.jobs()), "mail"])
    job_of = {"type": type, "priority": dice.randint(-2, 2), "delay_millis": dice.choice([0, 0, 1500])}
    return dice.choice(  # type: ignore[return-value]
        [
            *((verb, {"worker": worker}) for verb in ("crash", "restart", "freeze", "thaw", "restart", "thaw")),
            *((verb, {"job_id": job}) for verb in ("cancel", "redrive", "fail", "fail")),
            *((verb, {"type": type}) for verb in ("pause_type", "resume_type", "take_down", "bring_up")),
            ("submit", job_of),
            ("submit", job_of | {"payload": "by hand", "tenant": dice.choice("ab"), "deadline_millis": 4000}),
        ]
    )


def poke(playback: Playback, verb: str, arguments: dict[str, Any]) -> None:
    """Do something; a refusal is as good as a success."""
    try:
        playback.do(verb, **arguments)
    except REJECTION_ERRORS:
        return


def walk(seed: int, length: int = 14) -> list[Playback]:
    """Take a random walk, and return its branches, the last one current."""
    dice = random.Random(seed)  # noqa: S311 - a walk, no secret
    branches = [Playback(a_story(dice))]
    for _ in range(length):
        current = branches[-1]
        match dice.choice(["step", "step", "step", "second", "seek", "seek", "poke", "poke", "fork"]):
            case "step":
                current.step()
            case "second":
                current.advance_to(current.world.now() + 1000)
            case "seek":
                current.seek(dice.randrange(0, LATEST, 250))
            case "poke":
                poke(current, *a_poke(dice, current.world))
            case "fork":
                branches.append(Playback(current.recipe))
    return branches


TOLD = GUIDES | {name: stop.guide for name, stop in VARIANTS.items() if stop.guide}
