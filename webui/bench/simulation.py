"""Benchmarks the simulator against SimPy, on a load of 10,000 jobs a second for 2,000 worker slots."""

from collections.abc import Callable
from functools import partial
from importlib import import_module
from statistics import median
from time import process_time
from typing import Any

from jobqueue import JobQueue, Lease, ManualClock, RetryPolicy
from jobqueue.simulation.engine import Engine

JOBS_A_MILLI = 10
SLOTS = 2_000
WORK_MILLIS = 180


def with_jobkit(millis: int) -> int:
    """Simulate `millis` of the load on a real `JobQueue`, with leases. Return how many jobs were done."""
    clock = ManualClock()
    engine = Engine(clock)
    queue = JobQueue(clock, RetryPolicy(3, 1000, 60_000), keep_finished=0)
    free_slots = SLOTS
    done = 0

    def arrive() -> None:
        for _ in range(JOBS_A_MILLI):
            queue.submit("mail")
        start()
        if clock.now() + 1 < millis:
            engine.plan(clock.now() + 1, arrive)

    def start() -> None:
        nonlocal free_slots
        while free_slots and (lease := queue.poll("w", 60_000)):
            free_slots -= 1
            engine.plan(clock.now() + WORK_MILLIS, partial(finish, lease))

    def finish(lease: Lease) -> None:
        nonlocal free_slots, done
        queue.complete(lease.job_id, lease.token)
        free_slots += 1
        done += 1
        start()

    engine.plan(0, arrive)
    engine.run_until(millis + WORK_MILLIS)
    return done


def with_simpy(millis: int) -> int:
    """Simulate `millis` of the load with a SimPy resource and a process per job. Return the jobs done."""
    simpy = import_module("simpy")
    done = 0
    world = simpy.Environment()
    slots = simpy.Resource(world, SLOTS)

    def job() -> Any:
        nonlocal done
        with slots.request() as slot:
            yield slot
            yield world.timeout(WORK_MILLIS)
        done += 1

    def arrive() -> Any:
        for _ in range(millis):
            for _ in range(JOBS_A_MILLI):
                world.process(job())
            yield world.timeout(1)

    world.process(arrive())
    world.run()
    return done


def speeds(millis: int, rounds: int) -> dict[str, float | str]:
    """Return each simulator's speed as a multiple of real time on one core, or why it couldn't be measured."""
    simulators = {"jobkit, the whole queue": with_jobkit, "SimPy, a resource": with_simpy}
    return {name: _speed(simulate, millis, rounds) for name, simulate in simulators.items()}


def _speed(simulate: Callable[[int], int], millis: int, rounds: int) -> float | str:
    spent = []
    for _ in range(rounds):
        began = process_time()
        try:
            done = simulate(millis)
        except ImportError:
            return "not installed: simpy"
        spent.append(process_time() - began)
        if done != millis * JOBS_A_MILLI:
            return f"{done} of {millis * JOBS_A_MILLI} jobs done"
    if not median(spent):  # Windows counts processor time in steps of 16 ms
        return "too short to time: raise --jobs"
    return millis / 1000 / median(spent)
