"""What a job costs in memory: `python tests/benchmarks/core_cost.py`.

A cycle is submit, poll and complete, with default options, while others are ready. It is compared with the same
cycle at fewer ready jobs: ratios mean something on a noisy machine. `other_queues.py` has the other queues,
and a bare heap.
"""

import gc
import sys
import time
import tracemalloc
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from jobqueue import JobQueue, ManualClock, RetryPolicy

SIZES = (1_000, 100_000, 1_000_000)
CYCLES = 2_000
ROUNDS = 15
THREADS = 16

Cycle = Callable[[], object]


def kit(ready: int, **options) -> Cycle:
    """Return a cycle on a queue of this kit with so many ready jobs."""
    queue = JobQueue(ManualClock(), RetryPolicy(3, 1000, 60_000), **options)
    for number in range(ready):
        queue.submit("mail", priority=number % 7)

    def cycle() -> None:
        queue.submit("mail")
        lease = queue.poll("worker", 30_000)
        assert lease is not None
        queue.complete(lease.job_id, lease.token)

    return cycle


def best(*cycles: Cycle) -> list[float]:
    """Return the least processor time of each cycle, in seconds; they are run turn by turn."""
    least = [float("inf")] * len(cycles)
    gc.collect()
    gc.freeze()  # what is ready stays; to look at a million jobs again and again is not the cycle's cost
    for _ in range(ROUNDS):
        for place, cycle in enumerate(cycles):
            begin = time.process_time()
            for _ in range(CYCLES):
                cycle()
            least[place] = min(least[place], (time.process_time() - begin) / CYCLES)
    gc.unfreeze()
    return least


def with_threads(threads: int) -> float:
    """Return the cycles a second of so many threads on one queue, in the best of some rounds."""
    cycle, each = kit(1000), 16_000 // threads
    rates = []
    with ThreadPoolExecutor(threads) as pool:
        for _ in range(ROUNDS // 3):
            begin = time.perf_counter()
            list(pool.map(lambda _: [cycle() for _ in range(each)], range(threads)))
            rates.append(threads * each / (time.perf_counter() - begin))
    return max(rates)


def bytes_kept(cycles: int) -> int:
    """Return the memory in use after so many cycles on a queue that remembers 100 finished jobs."""
    tracemalloc.start()
    cycle = kit(0, keep_finished=100)
    for _ in range(cycles):
        cycle()
    gc.collect()
    kept, _ = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    return kept


def main() -> None:
    """Print the ratios, a line each."""
    print(f"Python {sys.version.split()[0]}; least of {ROUNDS} rounds of {CYCLES:,} cycles, turn by turn")
    for size in SIZES:
        cost, smallest = best(kit(size), kit(SIZES[0]))
        print(f"{size:>9,} ready jobs: {cost * 1e6:5.1f} µs a cycle, {cost / smallest:4.2f} times the smallest")
    print(f"{THREADS:>9} threads: {with_threads(THREADS) / with_threads(1):4.2f} of the rate of one")
    grown = bytes_kept(20_000) / bytes_kept(2_000)
    print(f"   memory: {grown:4.2f} times as much after 20,000 cycles as after 2,000")


if __name__ == "__main__":
    main()
