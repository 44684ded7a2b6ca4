"""Benchmarks the simulator against SimPy, on a load of 10,000 jobs a second for 2,000 worker slots.

Ten jobs arrive in each millisecond, and each takes 180 ms, so 1,800 slots are busy and no job waits.
cli/bench.py calls `measure_simulator_speeds`.
"""

from collections.abc import Callable
from functools import partial
from importlib import import_module
from statistics import median
from time import process_time
from typing import Any

from jobqueue import JobQueue, Lease, ManualClock
from jobqueue.simulation.engine import Engine
from tests.benchmarks.comparison.kit import LEASE_MILLIS, POLICY

JOBS_PER_MILLI = 10
SLOTS = 2_000
WORK_MILLIS = 180


class _JobkitLoad:
    """A simulation of the benchmark's load on a real `JobQueue`, with leases.

    The engine calls the methods at their simulated times.
    """

    def __init__(self, millis: int) -> None:
        self._millis = millis
        self._clock = ManualClock()
        self._engine = Engine(self._clock)
        self._queue = JobQueue(self._clock, POLICY, keep_finished=0)
        self._free_slots = SLOTS
        self._done = 0

    def run(self) -> int:
        """Simulate until the last job has had time to finish, and return how many were done."""
        self._engine.plan(0, self._submit_arriving_jobs)
        self._engine.run_until(self._millis + WORK_MILLIS)
        return self._done

    def _submit_arriving_jobs(self) -> None:
        for _ in range(JOBS_PER_MILLI):
            self._queue.submit("mail")
        self._start_jobs_in_free_slots()
        next_arrival = self._clock.now() + 1
        if next_arrival < self._millis:
            self._engine.plan(next_arrival, self._submit_arriving_jobs)

    def _start_jobs_in_free_slots(self) -> None:
        while self._free_slots and (lease := self._queue.poll("w", LEASE_MILLIS)):
            self._free_slots -= 1
            self._engine.plan(self._clock.now() + WORK_MILLIS, partial(self._complete_job, lease))

    def _complete_job(self, lease: Lease) -> None:
        self._queue.complete(lease.job_id, lease.token)
        self._free_slots += 1
        self._done += 1
        self._start_jobs_in_free_slots()


def simulate_with_jobkit(millis: int) -> int:
    """Simulate `millis` of the load with jobkit's simulator. Return how many jobs were done."""
    return _JobkitLoad(millis).run()


def simulate_with_simpy(millis: int) -> int:
    """Simulate `millis` of the load with a SimPy resource and a process per job. Return the jobs done."""
    simpy = import_module("simpy")
    done = 0
    world = simpy.Environment()
    slots = simpy.Resource(world, SLOTS)

    def run_job() -> Any:
        nonlocal done
        with slots.request() as slot:
            yield slot
            yield world.timeout(WORK_MILLIS)
        done += 1

    def generate_arrivals() -> Any:
        for _ in range(millis):
            for _ in range(JOBS_PER_MILLI):
                world.process(run_job())
            yield world.timeout(1)

    world.process(generate_arrivals())
    world.run()
    return done


def measure_simulator_speeds(millis: int, rounds: int) -> dict[str, float | str]:
    """Return each simulator's speed as a multiple of real time on one core, or why it couldn't be measured."""
    simulators = {"jobkit, the whole queue": simulate_with_jobkit, "SimPy, a resource": simulate_with_simpy}
    return {name: _measure_speed(simulate, millis, rounds) for name, simulate in simulators.items()}


def _measure_speed(simulate: Callable[[int], int], millis: int, rounds: int) -> float | str:
    """Return a simulator's speed, or a message that says why it couldn't be measured.

    The speed is the simulated time divided by the median processor time of the rounds.
    """
    spent = []
    for _ in range(rounds):
        began = process_time()
        try:
            done = simulate(millis)
        except ImportError:
            return "not installed: simpy"
        spent.append(process_time() - began)
        if done != millis * JOBS_PER_MILLI:
            return f"{done} of {millis * JOBS_PER_MILLI} jobs done"
    if not median(spent):  # Windows counts processor time in steps of 16 ms
        return "too short to time: raise --jobs"
    return millis / 1000 / median(spent)
