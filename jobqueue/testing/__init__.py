"""The crash test: is your job safe to run twice?

It tries a crash, an error, a lost reply and a zombie at each step of a job, and shows the shortest run that
breaks your assertion. Read it in this order:

    story.py        the faults, and the record of one run; tags.py has the tags of its steps
    workers/        delivers the jobs, turns their calls into steps, and injects the faults
    trial.py        the object that a test receives; job_arguments.py converts the arguments of its `run`
    runner.py       calls the test once
    player.py       decides whether that run passed
    exploration.py  the runs without a fault, and then every plan, shortest first
    search.py       `crash_test` itself; users_test.py wraps the function that it decorates
    report.py       the result as text and as a picture; story_table.py shows one run

Around that core:

    outside/        ends the test at I/O that isn't watched, and holds the state of a run
    databases/      the connections from `trial.connect`
    verdict/        warns, and suggests a fix
    guesses.py      everything that is guessed from a name
    auto/           `auto=True`, which watches library calls and compares their effects
"""

from jobqueue.testing.report import Report, UnsafeJobError
from jobqueue.testing.search import crash_test
from jobqueue.testing.story import FAULTS, CrashTestError, Story, UnwatchedError
from jobqueue.testing.trial import Trial

__all__ = [
    "FAULTS",
    "CrashTestError",
    "Report",
    "Story",
    "Trial",
    "UnsafeJobError",
    "UnwatchedError",
    "crash_test",
]
