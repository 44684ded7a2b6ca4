"""How long each task's verdict takes beside another checkout.

    python tests/benchmarks/task_verdicts.py OTHER_CHECKOUT part one part two

A task passes once its checks and those of all earlier tasks have. Each round grades the solution with both
checkouts, and a check counts with its fastest round, because a busy machine only ever adds time.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

KIT = Path(__file__).resolve().parents[2]
ROUNDS = 5
GRADE = """
import json, sys, time
from pathlib import Path
from exercises.grader.judging import catalogue, runner
from exercises.grader.running import Answer, open_host

exercise = catalogue.find(sys.argv[1])
solution = Answer(exercise.text("solution.py"), Path("answer.py"))
with open_host() as host:
    ends = [(0, time.perf_counter())]
    grading = runner.Grading(exercise, solution, host, is_learners=False)
    ends += [(check.task, time.perf_counter()) for check in grading.run()]
assert grading.result.passed
print(json.dumps([(task, end - start) for (_, start), (task, end) in zip(ends, ends[1:])]))
"""


def time_checks(kit, name):
    """Return each check's task and seconds."""
    environment = os.environ | {"PYTHONPATH": str(kit)}
    return json.loads(subprocess.check_output([sys.executable, "-c", GRADE, name], cwd=kit, env=environment))


def seconds_to_verdict(rounds, task):
    fastest = [min(runs) for runs in zip(*rounds, strict=True)]
    return sum(seconds for of_task, seconds in fastest if of_task <= task)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    for name in sys.argv[2:]:
        pairs = [[time_checks(kit, name) for kit in (KIT, Path(sys.argv[1]).resolve())] for _ in range(ROUNDS)]
        ours, theirs = zip(*pairs, strict=True)
        for task in sorted({task for task, _ in ours[0]}):
            here, there = seconds_to_verdict(ours, task), seconds_to_verdict(theirs, task)
            print(f"{name}, task {task}: {here:.2f} s here, {there:.2f} s there: {here / there:.2f}")
