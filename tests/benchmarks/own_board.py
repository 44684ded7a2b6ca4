"""A notebook's board: what does a picture of 10,000 jobs cost, beside one of 20?

python tests/benchmarks/own_board.py
"""

import time
from statistics import median

from jobqueue import DeficitRoundRobin, JobQueue, ManualClock, WeightedBands
from webui.own.server import OwnBoards

SCHEDULERS = {"strict": None, "fair": WeightedBands(), "by cost": WeightedBands(tenants=DeficitRoundRobin())}
STATES = ("ready", "delayed", "paused", "running", "done", "dead", "mixed")


def filled(scheduler, state, jobs):
    """Return a queue with this many jobs of up to 100 tenants in one state, or in all of them."""
    queue = JobQueue(ManualClock(), scheduler=scheduler)
    queue.pause("paused")
    for number in range(jobs):
        kind = STATES[number % 6] if state == "mixed" else state
        queue.submit(kind, run_at_millis=5000 if kind == "delayed" else None, tenant=str(number % 100))
        lease = queue.poll("A", types=["running", "done", "dead"])
        if kind == "done":
            queue.complete(lease.job_id, lease.token)
        elif kind == "dead":
            queue.fail(lease.job_id, lease.token, permanent=True)
    return queue


def main():
    boards = OwnBoards(submit=None, real_time=ManualClock())  # a paused board hands nothing to its kernel
    client = boards.create_app().test_client()

    def millis(secret):
        began = time.process_time()
        assert client.post(f"/{secret}", data={"move": "tick"}).status_code == 200
        return 1000 * (time.process_time() - began)

    for name, scheduler in SCHEDULERS.items():
        for state in STATES:
            secrets = [boards.watch(filled(scheduler, state, jobs))[0] for jobs in (20, 10_000)]
            rounds = [list(map(millis, secrets)) for _ in range(51)]
            small, large = map(median, zip(*rounds, strict=True))
            print(f"{name}, {state}: {small:.1f} ms with 20 jobs, {large / small:.2f} times that with 10,000")


if __name__ == "__main__":
    main()
