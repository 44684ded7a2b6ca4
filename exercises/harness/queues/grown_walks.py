"""Runs random sequences of calls ("walks") on an answer to ex19, and shrinks a walk that fails.

A step is a kind of call and a seed. It draws its arguments when it runs, from the jobs and leases that exist
by then. So a walk is still valid without some of its steps.
"""

from collections.abc import Callable, Collection, Sequence
from functools import partial
from random import Random
from typing import Any, NamedTuple, TypeVar

from exercises.grader.judging.case import Broken, Case
from exercises.harness.oracle import DEAD, PENDING
from exercises.harness.queues.grown_model import DEFAULT_TENANT, Policy
from exercises.harness.queues.grown_queue import GrownQueue, start_over
from exercises.harness.random_scripts import Failure, Shrinker

T = TypeVar("T")

STEPS = 90
BACKLOG = 16
MAX_SHRINKING_STEPS = 2_500
POLICIES = (Policy(2, 1_000, 1_000), Policy(3, 0, 0), Policy(4, 500, 1_500), Policy(1, 0, 0))
CYCLES = ("HHHNNL", "LNH", "NHLHN")
WEIGHTS = {
    "submit": 13,
    "poll": 12,
    "wait": 4,
    "renew": 3,
    "fail": 4,
    "complete": 2,
    "cancel": 1,
    "retry_dead": 2,
    "view": 2,
    "dead_letters": 1,
}


class _WalkStep(NamedTuple):
    kind: str
    seed: float


def walks(case: Case, family: str, arguments: Collection[str], count: int) -> None:
    """Run `count` random sequences of calls, and fail the check with a shrunken copy of the first that fails.

    `arguments` names the arguments that ex19 adds to the queue and that the sequences may use. Some sequences
    leave out `cycle` or `jitter`. `family` is the hidden check's name in a report.
    """
    chance = case.hide(family)
    weights = WEIGHTS | {"power_cut": 2} if "store" in arguments else WEIGHTS
    for number in range(count):
        options: dict[str, Any] = {}
        if "cycle" in arguments and number % 3 != 1:
            options["cycle"] = chance.choice(CYCLES)
        if "jitter" in arguments and number % 4 != 3:  # noqa: PLR2004  three of four
            options["jitter"] = True
        if "store" in arguments:
            options["store"] = True

        run = partial(_run_random_script, case, POLICIES[number % len(POLICIES)], options, arguments)
        kinds = chance.choices(list(weights), list(weights.values()), k=STEPS)
        if number % 2 == 0:  # turns matter only while several jobs wait
            kinds = ["submit"] * BACKLOG + kinds
        if failure := run([_WalkStep(kind, chance.random()) for kind in kinds]):
            shrinker = Shrinker(case, run, failure, MAX_SHRINKING_STEPS)
            shrinker.drop_chunks_of_steps(failure.broken.how)
            failure = shrinker.finish()
            case.shows_hidden = True
            raise failure.broken


def _run_random_script(
    case: Case, policy: Policy, options: dict[str, Any], arguments: Collection[str], steps: list[_WalkStep]
) -> Failure[_WalkStep] | None:
    start_over(case)
    queue = GrownQueue(case, policy, **options)
    for count, step in enumerate(steps, start=1):
        try:
            _run_step(queue, step.kind, Random(step.seed), arguments)  # noqa: S311  a script, no secret
        except Broken as broken:
            return Failure(steps[:count], broken, case.trace)
    return None


def _run_step(queue: GrownQueue, kind: str, chance: Random, arguments: Collection[str]) -> None:
    jobs = queue.model.jobs
    match kind:
        case "submit":
            _submit_random_job(queue, chance, arguments)
        case "poll":
            queue.poll(chance.choice("ABC"), chance.choice((1_000, 2_000, 5_000)))
        case "wait":
            queue.at(queue.model.now + chance.choice((500, 1_000, 1_000, 3_000)))
        case "renew" if queue.leases:
            queue.renew(
                _pick_preferred_item(queue.leases, queue.is_current, chance), chance.choice((500, 2_000, 6_000))
            )
        case "complete" | "fail" if queue.leases:
            getattr(queue, kind)(_pick_preferred_item(queue.leases, queue.is_current, chance))
        case "cancel" | "retry_dead" | "view" if jobs:
            status = DEAD if kind == "retry_dead" else PENDING
            getattr(queue, kind)(
                _pick_preferred_item(list(jobs), lambda job_id: jobs[job_id].status == status, chance)
            )
        case "dead_letters" | "power_cut":
            getattr(queue, kind)()


def _pick_preferred_item(items: Sequence[T], suits: Callable[[T], bool], chance: Random) -> T:
    """Return a random item, usually one for which `suits` is true.

    The first and the last such items are preferred, because they tend to stay the same when a walk is shrunk.
    """
    suitable = list(filter(suits, items)) or items
    return chance.choice((suitable[0], suitable[-1], suitable[-1], items[int(chance.random() * len(items))]))


def _submit_random_job(queue: GrownQueue, chance: Random, arguments: Collection[str]) -> None:
    options = {}
    if "tenant" in arguments and (tenant := chance.choice(("Ann", "Ann", "Bo", "Cy", DEFAULT_TENANT, None))):
        options["tenant"] = tenant
    if "request_key" in arguments and (key := chance.choice(("k1", "J1", None, None))):
        options["request_key"] = key
    queue.submit(
        chance.choice((0, 0, 0, 1, 7, -1, -4)),
        chance.choice((None, None, None, 0, queue.model.now + 1_000)),
        payload=chance.choice(("Hi", "Hi", "Hi", "", None)),
        **options,
    )
