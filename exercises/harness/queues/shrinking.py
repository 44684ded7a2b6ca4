"""Makes a failing random script shorter and plainer, as long as it still fails.

Any script is safe to try, because `Rules` ends one that leaves the tasks so far.
"""

from collections.abc import Callable, Iterator
from functools import partial
from itertools import pairwise
from typing import Any

from exercises.grader.judging.case import MAX_TAPE_COMMANDS, Case
from exercises.harness.queues.players import run_in_batches, tell
from exercises.harness.queues.staged_rules import Setup
from exercises.harness.queues.staged_walks import Step
from exercises.harness.random_scripts import Failure, Shrinker

MAX_STEPS = 9_000  # for all tries together, since the learner is waiting
ROUNDS = 3
PLAIN_GAPS = (0, 1, 1_000, 2_000, 5_000, 10_000, 100_000, 10_000_000)
PLAIN_BACKOFFS = ((0, 0), (1_000, 60_000), (1_000, 1_000))
PLAIN_ATTEMPTS = (1, 2, 9)
# By method, the values that are tried in place of each argument, plainest first.
PLAIN: dict[str, tuple[tuple[Any, ...], ...]] = {
    "submit": (("mail",), ("",), (0, 1, -1), (None,)),
    "poll": (("A",), (1_000, 5_000)),
    "renew": ((), (), (1_000, 5_000)),
    "fail": ((), (), ("disk full",)),
    "view": (("J1", "J2"),),
    "cancel": (("J1", "J2"),),
    "retry_dead": (("J1", "J2"),),
}

Change = Callable[[list[Step]], list[Step]]


def shrink(case: Case, setup: Setup, failure: Failure[Step]) -> tuple[Setup, Failure[Step]]:
    """Return a plainer setup and a shorter script that still fail."""
    shrinker = Shrinker(case, partial(_try, case, setup), failure, MAX_STEPS)
    if "jitter" in setup.options:  # without a step, the answer draws other delays, so little can be dropped
        shrinker.play = partial(_try, case, _without_setting(setup, "jitter"))
        if shrinker.keep_if_still_failing(shrinker.kept):
            setup = _without_setting(setup, "jitter")
    for _ in range(ROUNDS):
        shrinker.play = partial(_try, case, setup)
        before = setup, shrinker.kept
        shrinker.tries = 0
        shrinker.drop_chunks_of_steps(None)
        if len(shrinker.kept) > MAX_TAPE_COMMANDS:  # it needs its length, and nobody will read every step
            break

        for plainer in _list_plainer_setups(setup):
            shrinker.play = partial(_try, case, plainer(setup))
            if shrinker.keep_if_still_failing(shrinker.kept):
                setup = plainer(setup)
        shrinker.play = partial(_try, case, setup)
        for change in _list_changes(shrinker.kept):
            if (changed := change(shrinker.kept)) != shrinker.kept:
                shrinker.keep_if_still_failing(changed)
        shrinker.tries = 0
        shrinker.drop_pairs_of_steps(None)
        if (setup, shrinker.kept) == before:
            break
    return setup, shrinker.failure


def _try(case: Case, setup: Setup, steps: list[Step]) -> Failure[Step] | None:
    if "jitter" in setup.options:  # single calls add the views that the model needs, so those can be dropped
        return tell(case, setup, steps)
    return run_in_batches(case, setup, steps, {})


def _list_plainer_setups(setup: Setup) -> Iterator[Callable[[Setup], Setup]]:
    for name in sorted(setup.options.keys() - {"store"}):  # a power cut needs the store
        yield partial(_without_setting, name=name)
    for base, cap in reversed(_list_plainer(PLAIN_BACKOFFS, setup.policy[1:])):
        yield partial(_with_policy, base=base, cap=cap)
    for attempts in reversed(_list_plainer(PLAIN_ATTEMPTS, setup.policy.attempts)):
        yield partial(_with_policy, attempts=attempts)


def _without_setting(setup: Setup, name: str) -> Setup:
    return setup._replace(options={key: value for key, value in setup.options.items() if key != name})


def _with_policy(setup: Setup, **fields: int) -> Setup:
    return setup._replace(policy=setup.policy._replace(**fields))


def _list_plainer(values: tuple[Any, ...], current: Any) -> tuple[Any, ...]:
    return values[: values.index(current)] if current in values else values


def _list_changes(steps: list[Step]) -> Iterator[Change]:
    """Yield changes that give a script plainer arguments, fewer polls or shorter waits."""
    submits = {step.name for step in steps if step.method == "submit"}
    for option in ("request_key", "tenant"):
        yield partial(_without_option, option=option)
    for place, values in enumerate(PLAIN["submit"]):  # at once, where jobs must stay alike
        yield partial(_with_argument, names=submits, place=place, value=values[0])
    for step in steps:
        for place, values in enumerate(PLAIN.get(step.method, ())):
            for value in reversed(_list_plainer(values, step.args[place])):
                yield partial(_with_argument, names={step.name}, place=place, value=value)
    for earlier, later in pairwise(step.name for step in steps if step.method == "poll"):
        yield partial(_without_poll, dropped=later, instead=earlier)
    for step in steps:
        for gap in PLAIN_GAPS:
            yield partial(_with_shorter_gap, name=step.name, gap=gap)


def _without_option(steps: list[Step], option: str) -> list[Step]:
    return [
        step._replace(options={name: value for name, value in step.options.items() if name != option})
        for step in steps
    ]


def _with_argument(steps: list[Step], names: set[int], place: int, value: Any) -> list[Step]:
    return [
        step._replace(args=(*step.args[:place], value, *step.args[place + 1 :])) if step.name in names else step
        for step in steps
    ]


def _with_shorter_gap(steps: list[Step], name: int, gap: int) -> list[Step]:
    earlier = [step for step in steps if step.name < name]
    later = steps[len(earlier) :]
    if not later:
        return steps
    saved = max(later[0].now - (earlier[-1].now if earlier else 0) - gap, 0)
    return [*earlier, *(step._replace(now=step.now - saved) for step in later)]


def _without_poll(steps: list[Step], dropped: int, instead: int) -> list[Step]:
    def redirect(arg: Any) -> Any:
        return [instead, arg[1]] if isinstance(arg, list) and arg[0] == dropped else arg

    return [step._replace(args=tuple(map(redirect, step.args))) for step in steps if step.name != dropped]
