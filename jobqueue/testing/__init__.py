"""The crash test: is your job safe to run twice?

It tries a crash, an error, a lost reply and a zombie at each step of a job, and shows the shortest run that
breaks your assertion. Read it in this order:

    story.py     the faults, and the record of one run
    workers/     delivers the jobs, turns their calls into steps, and injects the faults
    trial.py     what a test gets
    player.py    plays one run
    search.py    `crash_test`: every plan, shortest first
    report.py    the result as text and as a picture

`auto=True` needs no wiring. If it can't watch something, it warns or refuses the test:

    outside/     records and restores what a job changes, and notices what can't be watched
    databases/   statements, locks and rows
    libraries/   the hooks, with one module for each library
    verdict/     compares a run with those without a fault, warns, and suggests a fix
    midnight.py  tries a retry on the next day
    guesses.py   everything that is guessed from a name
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
