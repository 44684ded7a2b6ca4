"""The lesson's puzzles in which `design()` chooses a queue's parts, for a small shop and then for a platform.

Only the learner's `route` really runs, on one second's jobs. The rest is arithmetic on invented numbers.
"""

import inspect
import random
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

from lesson.props.the_design_round.blueprint import draw_design, draw_repeated_submit
from lesson.props.the_design_round.parts import (
    CONNECTIONS,
    DATABASE_JOBS_PER_SECOND,
    MAX_BUSIEST_PERCENT,
    MAX_PERCENT,
    Design,
    Job,
    Load,
    Trial,
)
from lesson.puzzles.guard import Stop, call_learner_code
from lesson.puzzles.rounds import Round, format_count
from lesson.puzzles.variables import remember_variables, use_hash_of_new_process

_SHOP_BUDGET = 800
_PLATFORM_BUDGET = 50_000
_STAR_BILL = 45_000
_MAX_PAUSED_SHOPS = 10
_MAX_COUNT = 1_000_000
_REPEATED_SUBMITS = 1000


def play_shop(learner_function: Callable[..., object]) -> Iterator[Round]:
    """Yield the small shop's four rounds."""
    design = _ask_for_design(learner_function)
    day = _run_trial(design, Load([10], 0.2), _SHOP_BUDGET)
    yield _judge_load("Round 1 of 4: an ordinary day", day)
    yield _judge_load("Round 2 of 4: the evening rush", _run_trial(design, Load([40], 0.2), _SHOP_BUDGET))
    yield _judge_load("Round 3 of 4: the bank is slow", _run_trial(design, Load([10], 1.2), _SHOP_BUDGET))
    yield _judge_dead_disk("Round 4 of 4: a disk dies", day)


def play_platform(learner_function: Callable[..., object]) -> Iterator[Round]:
    """Yield the platform's four rounds."""
    reset_variables = remember_variables(learner_function)
    try:
        design = _ask_for_design(learner_function)
        day = _run_trial(design, Load([100] * 100, 0.2), _PLATFORM_BUDGET)
        yield _judge_load("Round 1 of 4: an ordinary day", day)

        sale = _run_trial(design, Load([4100] + [100] * 99, 0.2), _PLATFORM_BUDGET)
        yield _judge_load("Round 2 of 4: shop 0 has a sale, and submits 4,100 jobs a second", sale)

        reset_variables()
        with use_hash_of_new_process(learner_function):
            restarted = replace(design, route=_ask_for_design(learner_function).route)
            title = "Round 3 of 4: the API restarts, and shops repeat their submits"
            repeats = _judge_repeats(title, sale, restarted)
        yield repeats
        yield _judge_dead_disk("Round 4 of 4: a disk dies", day)
    finally:
        reset_variables()  # so that the next try starts as this one did


def _ask_for_design(learner_function: Callable[..., object]) -> Design:
    design = call_learner_code(learner_function)
    if not isinstance(design, Design):
        raise Stop("Your function must return Design(...).")
    if not isinstance(design.api, bool):
        raise Stop("api must be True or False.")
    if not callable(design.route):
        raise Stop("route must be a function. Pass it without calling it: route=route.")
    try:
        inspect.signature(design.route).bind("shop", "key")
    except (TypeError, ValueError):
        raise Stop("route must take two arguments: def route(shop, key).") from None
    return replace(
        design,
        workers=_check_number("workers is", design.workers, 1, _MAX_COUNT),
        databases=_check_number("databases is", design.databases, 1, _MAX_COUNT),
        replicas=_check_number("replicas is", design.replicas, 0, _MAX_COUNT),
    )


def _check_number(subject: str, value: Any, least: int, most: int) -> int:
    """Return a whole number, such as 3 or 3.0, as an `int`. Raise `Stop` for any other value."""
    is_number = isinstance(value, int | float) and not isinstance(value, bool)
    if is_number and least <= value <= most and value == int(value):
        return int(value)
    try:
        shown = f"{value!r:.40}"
    except ValueError:  # Python refuses to print an int with thousands of digits
        shown = "a huge number"
    raise Stop(f"{subject} {shown}. It must be a whole number from {least} to {most:,}.")


def _run_trial(design: Design, load: Load, budget: int) -> Trial:
    """Route one second's jobs. Their keys are random, so that a route can't rely on a pattern in them."""
    shops = []
    for shop, rate in enumerate(load.rates):
        shops += [shop] * rate
    keys = random.Random(len(shops)).sample(range(10**9), len(shops))  # noqa: S311 - not a secret
    return Trial(design, load, budget, _route_jobs(design, list(zip(shops, keys, strict=True))))


def _route_jobs(design: Design, submits: list[tuple[int, int]]) -> list[Job]:
    # In one call, because tracing is slow to turn on in a browser.
    databases = call_learner_code(lambda: [design.route(shop, key) for shop, key in submits])
    return [
        Job(shop, key, _check_number(f"route({shop}, {key}) returned", database, 0, design.databases - 1))
        for (shop, key), database in zip(submits, databases, strict=True)
    ]


def _judge_load(title: str, trial: Trial) -> Round:
    design = trial.design
    faults = {}
    if trial.worker_percent > MAX_PERCENT:
        faults["workers"] = (
            f"{len(trial.jobs):,} jobs a second take {trial.load.seconds} s each. That's "
            f"{trial.worker_percent:,}% of what {format_count(design.workers, 'worker')} can do, "
            f"and the limit is {MAX_PERCENT}%."
        )
    if design.workers > CONNECTIONS and not design.api:
        faults["connections"] = (
            f"Each of your {design.workers:,} workers keeps a connection open to every database, but a "
            f"database accepts only {CONNECTIONS}. An API would let them share a few connections."
        )
    if overload := _describe_database_overload(trial):
        faults["databases"] = overload
    if design.bill > trial.budget:
        faults["bill"] = f"Your design costs ${design.bill:,} a month, but the budget is ${trial.budget:,}."
    return Round(title, list(faults.values()), "Your design keeps up.", draw_design(trial, faults))


def _describe_database_overload(trial: Trial) -> str:
    """Return why the databases have too many jobs, or "" if they don't."""
    percents = trial.database_percents
    busiest = max(percents, key=percents.__getitem__)
    shops = Counter(job.shop for job in trial.jobs if job.database == busiest)
    shop, from_shop = shops.most_common(1)[0]
    capacity = f"A database can do {DATABASE_JOBS_PER_SECOND:,} jobs a second."

    # More databases don't help a shop that is too big for one, so the average would be the wrong lead.
    is_shop_too_big = from_shop > DATABASE_JOBS_PER_SECOND
    if trial.mean_database_percent > MAX_PERCENT and not is_shop_too_big:
        used = format_count(len(percents), "database")
        if len(percents) < trial.design.databases:
            used = f"only {len(percents):,} of your {trial.design.databases:,} databases"
        average = " on average" if len(percents) > 1 else ""
        return (
            f"{capacity} Your route sends {len(trial.jobs):,} to {used}. That's "
            f"{trial.mean_database_percent:,}%{average}, and the limit is {MAX_PERCENT}%."
        )
    if percents[busiest] > MAX_BUSIEST_PERCENT:
        return (
            f"{capacity} Database {busiest} gets {shops.total():,} from {format_count(len(shops), 'shop')}, "
            f"including {from_shop:,} from shop {shop}. That's {percents[busiest]:,}%, and the limit for "
            f"the busiest database is {MAX_BUSIEST_PERCENT}%."
        )
    return ""


def _judge_repeats(title: str, trial: Trial, restarted: Design) -> Round:
    # In a random order, so that a route that takes turns can't stay in step.
    firsts = random.Random(0).sample(trial.jobs, _REPEATED_SUBMITS)  # noqa: S311 - not a secret
    repeats = _route_jobs(restarted, [(job.shop, job.key) for job in firsts])
    strays = [(first, repeat) for first, repeat in zip(firsts, repeats, strict=True) if first != repeat]
    if not strays:
        return Round(title, [], "No job is stored twice.", draw_repeated_submit(firsts[0], repeats[0]))

    fault = (
        f"Your route sent {len(strays):,} of {len(repeats):,} repeated submits to a different database than "
        "the first time. A database only knows the keys that it has stored, so those jobs would run twice. "
        "A restart changes everything in memory, and even Python's hash of a string."
    )
    return Round(title, [fault], "", draw_repeated_submit(*strays[0]))


def _judge_dead_disk(title: str, trial: Trial) -> Round:
    """Destroy the disk of the database that the most shops use."""
    uses = dict.fromkeys((job.database, job.shop) for job in trial.jobs)
    dead, count = Counter(database for database, _shop in uses).most_common(1)[0]
    shops = format_count(count, "shop")

    faults = {}
    state = f"{shops} paused" if trial.design.replicas == 1 else "no shop paused"
    if trial.design.replicas == 0:
        state = "jobs lost"
        faults["databases"] = (
            f"Database {dead} had the only copy of its jobs, so unfinished jobs of {shops} are lost. "
            "No accepted job may be lost."
        )
    elif trial.design.replicas == 1 and count > _MAX_PAUSED_SHOPS:
        faults["databases"] = (
            f"No job is lost. But database {dead} accepts a job only when two machines have saved it, and only "
            f"one is left. That pauses the {shops} whose jobs you route there, and the limit is "
            f"{_MAX_PAUSED_SHOPS} shops."
        )

    success = f"No job is lost, and you pay ${trial.design.bill:,} a month."
    if trial.design.replicas == 1:
        success += f" The dead disk pauses {shops} until database {dead} has a new replica."
    if trial.budget == _PLATFORM_BUDGET:
        star = f"★ That's below ${_STAR_BILL:,}. But would your design survive a different shop's sale?"
        invitation = f"For a star ★, get the bill below ${_STAR_BILL:,}."
        success += f" {star if trial.design.bill < _STAR_BILL else invitation}"
    return Round(title, list(faults.values()), success, draw_design(trial, faults, f"dead disk: {state}", dead))
