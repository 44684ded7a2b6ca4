"""How long a crash test of a safe job takes, by its number of steps. A safe job has the most stories."""

import time

from jobqueue.testing import crash_test


def measure(steps: int) -> str:
    """Return one row of the table."""

    @crash_test
    def test(trial):
        rows = trial.watch(set(), "rows")
        trial.run(lambda: [rows.add(row) for row in range(steps)])
        assert len(rows) == steps

    wall, processor = time.perf_counter(), time.process_time()
    report = test.report()
    wall, processor = time.perf_counter() - wall, time.process_time() - processor
    covered = "all" if report.stopped_at is None else "stopped at the limit"
    return f"| {steps} | {report.stories:,} ({covered}) | {processor:.2f} s | {wall:.2f} s |"


if __name__ == "__main__":
    print("| steps | stories | processor time | elapsed |\n|---|---|---|---|")
    for count in (3, 10, 50):
        print(measure(count))
