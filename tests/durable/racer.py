"""A process whose three threads poll at each line of input. It also runs with an older release's `jobqueue`."""

import sys
from concurrent.futures import ThreadPoolExecutor

from jobqueue import DispatchLimit, Limits, RetryBudget, RetryPolicy, open_queue

POLICY = RetryPolicy(9, 0, 0)
LIMITS = {
    "tenant": {"limits": Limits(max_running_per_tenant=8)},
    "band": {"limits": Limits(max_running_per_band={"N": 8})},
    "budget": {"retry_budget": RetryBudget(percent=50, floor=1)},
    "dispatch": {"dispatch_limit": DispatchLimit(8)},
}
"""Beside five first attempts, each of these leaves room for three retries."""

if __name__ == "__main__":
    queues = {name: open_queue(sys.argv[1], policy=POLICY, **options) for name, options in LIMITS.items()}
    print("ready", flush=True)
    with ThreadPoolExecutor(3) as threads:
        for line in sys.stdin:
            limit, polls_alone = line.split()
            queue = queues[limit]
            queue._session.polls_alone = int(polls_alone)
            polls = [threads.submit(queue.poll_many, "racer", 600_000, batch) for batch in (2, 1, 1)]
            print(sum(len(poll.result()) for poll in polls), flush=True)
