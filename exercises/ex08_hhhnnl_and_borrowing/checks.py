"""Declares ex08's queue for the grader, and the checks that need code. The others are in exercise.toml."""

import random
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import product
from math import gcd
from pathlib import Path
from typing import Any

from exercises.grader.judging.case import Case
from exercises.harness.driver import NEW_ID, AnswerClass, Driver, Method, broken_as
from exercises.harness.random_scripts import drawn, tell_drawn
from exercises.harness.scripts import checks

BANDS = "HNL"
PRIORITIES = {"H": 1, "N": 0, "L": -1}
STEPS = 80
CROWD = 30
CYCLES = ("H", "L", "LN", "NHH", "HLLH", "NLHN", "LLNHNLHHNLLH")  # each band lacks a slot in some
WEIGHTS = (-2, 0, 0, 1, 2, 3, 4, 6, 6, 9, 10, 15, 101)


def band_of(priority: int) -> str:
    """Return a priority's band: "H" above 0, "N" at 0, "L" below 0."""
    return "H" if priority > 0 else "N" if priority == 0 else "L"


def waiting(queue: Driver, band: str) -> list[str]:
    """Return the jobs that wait in a band, the next one first."""
    jobs = {job_id: job["priority"] for job_id, job in queue.jobs.items() if job_id not in queue.taken}
    return sorted((job_id for job_id in jobs if band_of(jobs[job_id]) == band), key=jobs.get, reverse=True)


def submit(queue: Driver, *priorities: int) -> None:
    """Submit one job for each priority. Without any, submit one job with the answer's default priority."""
    for priority in priorities:
        queue.step("submit", priority, band=band_of(priority))
    if not priorities:
        queue.step("submit")


def fill(queue: Driver, **jobs: int) -> None:
    """Submit the given number of jobs to each band, as one line of the trace."""
    before = queue.case.trace
    for band, number in jobs.items():
        submit(queue, *[PRIORITIES[band]] * number)
    wanted = ", ".join(f"{number} for {band}" for band, number in jobs.items())
    queue.case.retell((*before, f"submit {wanted}"))


def poll(queue: Driver, *, gives: str) -> None:
    """Poll once for each band letter in `gives`, and require that band's first job, or None for "-"."""
    with queue.polling_on(gives):
        for band in gives:
            wanted = "None" if band == "-" else f"a job of band {band}"
            got = queue.ask("poll", expected=wanted, tell=partial(_described, queue), due=[band])
            found = "-" if got is None else _band(queue, got)
            if not found:
                queue.case.broken(wanted, f"{got!r}, which isn't waiting", "no job that waits")
            if found != band:
                how = "nothing" if found == "-" else "a job" if band == "-" else f"{found} for {band}"
                queue.case.broken(wanted, _described(queue, got), how)
            if band != "-":
                with broken_as("the lowest priority" if _is_least_urgent(queue, band, got) else ""):
                    queue.case.same("job", waiting(queue, band)[0], got)
                queue.taken.append(got)


def _is_least_urgent(queue: Driver, band: str, got: str) -> bool:
    """Whether a job has its band's lowest priority, and can't have been chosen as the oldest or the newest."""
    jobs = waiting(queue, band)
    in_order = [job_id for job_id in queue.jobs if job_id in jobs]
    priorities = [queue.jobs[job_id]["priority"] for job_id in jobs]
    return queue.jobs[got]["priority"] == priorities[-1] < priorities[0] and got in in_order[1:-1]


def _band(queue: Driver, got: Any) -> str:
    """Return the band in which the job `got` is waiting; "" if it isn't waiting."""
    return next((band for band in BANDS if got in waiting(queue, band)), "")


def _described(queue: Driver, got: Any) -> str:
    return f"{got!r} of band {band}" if (band := _band(queue, got)) else repr(got)


QUEUE = AnswerClass(
    "BandedQueue",
    shows_creation=True,
    methods=(
        Method("submit(priority=0)", "submit[, priority {priority} (band {band})]", NEW_ID),
        Method("poll()", "poll"),
        Method("cycle_from_weights(high, normal, low)", "cycle_from_weights({high}, {normal}, {low})", "cycle"),
    ),
    steps=(submit, fill, poll),
)


def nobody_starves(case: Case) -> None:
    """Fill bands N and L, and require at least one of 12 polls to return a job of band L."""
    queue = Driver(QUEUE, case)
    queue.fill(N=20, L=20)
    before = case.trace
    served = [_band(queue, queue.ask("poll", expected="a job", due=[""])) or "-" for _ in range(12)]
    case.retell((*before, f"12 polls -> {' '.join(served)}"))
    if "L" not in served:
        case.broken("some jobs of band L", "none of band L", "L starves")


def any_story(case: Case) -> None:
    """Run random scripts of calls on the answer, and require each poll to follow the task's rules."""
    tell_drawn(case, (1, 2, 3), _draw, _tell)
    tell_drawn(case, (1, 2, 3), _draw_crowd, _tell)
    for seed, cycle in enumerate(CYCLES):
        tell_drawn(case, (seed,), partial(_draw_waves, cycle), _tell)
    for weights in product(range(-1, 7), repeat=3):
        case.retell(())
        _tell(case, [("weights", list(weights))])


def _draw(chance: random.Random) -> Iterator[tuple[str, Any]]:
    """Draw the cycle, then the calls, each with a priority that only a submit uses."""
    yield "cycle", "".join(chance.choices(BANDS, k=chance.randint(1, 7)))
    yield from drawn(chance, {"poll": 2, "submit": 1}, STEPS, lambda _: [chance.randint(-2, 2)])


def _draw_crowd(chance: random.Random) -> Iterator[tuple[str, Any]]:
    """Submit many jobs, which a broken heap can't keep in order by luck. Then poll, among a few more."""
    for acts, steps in (({"submit": 1}, CROWD), ({"poll": 4, "submit": 1}, 2 * CROWD)):
        yield from drawn(chance, acts, steps, lambda _: [chance.randint(-6, 6)])


def _draw_waves(cycle: str, chance: random.Random) -> Iterator[tuple[str, Any]]:
    """Fill and empty a queue with this cycle twice. In between, ask it for other cycles."""

    def details(act: str) -> list[Any]:
        if act == "weights":
            factor = chance.choice((1, 1, 7, 100))
            return [[factor * weight for weight in chance.choices(WEIGHTS, k=3)]]
        return [chance.choice((-1_000, -200, -1, 0, 0, 0, 1, 200, 1_000))]

    yield "cycle", cycle
    for acts in 2 * ({"submit": 6, "poll": 1}, {"poll": 6, "weights": 3}):
        yield from drawn(chance, acts, 12, details)


def _cycle_of(weights: list[int]) -> str | tuple[str, str]:
    """Return the result that task 4 asks for."""
    if min(weights) < 0 or not any(weights):
        return "refused", "ValueError"
    return "".join(band * (weight // gcd(*weights)) for band, weight in zip(BANDS, weights, strict=True))


def _tell(case: Case, story: Sequence[tuple[str, Any]]) -> None:
    cycle = dict(story).get("cycle", "HHHNNL")
    queue, slot = Driver(QUEUE, case, cycle), 0
    for act, detail in story:
        if act == "submit":
            queue.submit(detail)
        elif act == "weights":
            queue.cycle_from_weights(*detail, gives=_cycle_of(detail))
        elif act == "poll":
            order = [(slot + one) % len(cycle) for one in range(len(cycle))]
            there = [place for place in order if waiting(queue, cycle[place])]
            others = [band for band in BANDS if waiting(queue, band)]
            queue.poll(gives=cycle[there[0]] if there else others[0] if others else "-")
            slot = (there[0] + 1) % len(cycle) if there else slot


CHECKS = checks(Path(__file__).parent, partial(Driver, QUEUE), any_story, nobody_starves)
