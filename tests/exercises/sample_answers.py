"""Answers that are made from the kit's solutions and starters."""

from exercises.grader.judging.catalogue import Exercise, find
from exercises.grader.judging.records import CheckResult, Verdict

# What a learner adds to the starter's class in each task of ex01. A later method replaces an earlier one.
EX01 = (
    """
    def __init__(self):
        self.jobs = {}
        self.taken = set()
    def submit(self, priority=0, run_at=0):
        self.jobs[f"J{len(self.jobs) + 1}"] = [-priority, run_at]
        return f"J{len(self.jobs)}"
    def ready(self, now):
        return [name for name, job in self.jobs.items() if job[1] <= now and name not in self.taken]
    def best(self, now):
        return next(iter(self.ready(now)), None)
""",
    """
    def best(self, now):
        return min(self.ready(now), key=self.jobs.get, default=None)
""",
    """
    def take(self, now):
        best = self.best(now)
        self.taken.add(best)
        return best
    def give_back(self, job_id, run_at):
        self.jobs[job_id][1] = run_at
        self.taken.remove(job_id)
""",
)


def ex01(tasks_written, more=""):
    return find("ex01").text("starter.py") + "".join(EX01[:tasks_written]) + more


def as_written(exercise: Exercise, fails: dict[str, str]) -> list[CheckResult]:
    """Results in which just these checks failed, in just this way."""
    return [
        CheckResult(check.name, check.task, check.points, check.promise, Verdict.FAIL, how=fails[check.name])
        if check.name in fails
        else CheckResult(check.name, check.task, check.points, check.promise, Verdict.PASS)
        for check in exercise.checks
    ]
