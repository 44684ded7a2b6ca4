"""The crash test: is your job safe to run twice?

It tries a crash, an error, a lost reply and a zombie at each step of a job, and shows the shortest run that
breaks your assertion. Read it in this order:

    story.py        the faults, and the record of one run
    attempt.py      one attempt, in a thread that runs only when it's its turn
    context.py      what a worker inherits; process.py gives it its own signals and logging locks
    garbage.py      collects what an attempt leaves behind, before it can act in a later run
    delivery.py     a real queue delivers the jobs, and a plan says where to inject the faults
    watching.py     turns calls into steps; connections.py does that for databases, locks.py for their locks
    trial.py        what a test gets
    player.py       plays one run
    search.py       `crash_test`: every plan, shortest first
    report.py       the result as text and as a picture; advice.py suggests a fix from the run's steps

`auto=True` needs no wiring. If it can't watch something, it warns or refuses the test:

    world.py        what the libraries report to: steps, effects, what to restore, what to refuse
    hooks.py        wraps the libraries' functions; libraries/ has one module for each library
    statements.py   an ORM's statements, commits and locks; sql.py reads their text
    tables.py       reads and restores a database's rows
    files.py        files; story_time.py does the clocks
    pools.py        runs a thread pool's work in the job's thread
    guards.py       notices all other I/O, also without `auto`; probe.py sees the calls that do no I/O in Python
    sockets.py      keeps every socket on this machine
    chance.py       notices random test data
    effects.py      what a job leaves behind; comparison.py compares that with a run without faults
    shared_tokens.py  notices when two effects should hold one random value, and don't
    keys.py         finds an idempotency key that is used for two requests; key_names.py knows their names
    mails.py        warns of a repeated mail that the job could avoid
    tracebacks.py   cuts the libraries' frames out of what is printed above a verdict
    fakes.py        compares what the test watches by hand, or warns
    unwatched_fakes.py  warns of a fake that the test doesn't watch
    midnight.py     tries a retry on the next day
    doubts.py       other warnings about a run that passed
    error_handling.py  notices an `except` block that breaks
    judge.py        the verdict on one run; cures.py names the fix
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
