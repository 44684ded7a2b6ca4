"""Decides what to do about a job's I/O that no hook turns into a step, such as a socket or a subprocess.

The crash test runs a user's test many times, and injects faults such as a crash or a lost reply. It can inject
them only at a *step*: a call that it watches, such as a hooked library's or a fake's. I/O outside any step is
never tried with a fault, so a pass would prove nothing about it, and every run would really repeat it.

guards.py, thread_guards.py, files.py and probe.py see such I/O just before it happens, and call `notice` with
the current run's `Testbed`. That raises `UnwatchedError`, and ends the whole test.
"""

import inspect

from jobqueue.testing.outside import sockets
from jobqueue.testing.outside.testbed import WATCH_IT, Testbed, unwatched_call
from jobqueue.testing.workers.attempt import calls_are_steps, running_attempt
from jobqueue.testing.workers.call_sites import OWN_IO, called_through

USE_CONNECT = (
    "Connect inside the job through trial.connect(factory), or through Django or SQLAlchemy with "
    "@crash_test(auto=True). If an object such as a queue has the connection, pass that object to trial.watch."
)

# I/O isn't the job's own if the stack has a function whose dotted name starts with one of these.
_PLUMBING = (
    *OWN_IO,
    "sqlalchemy.",  # its statements are steps; rolling back and closing needn't be
    "jobqueue.testing.databases.connections.",
    "jobqueue.testing.databases.engines.",
    "django.db.backends.postgresql.base.is_usable",
    "platform.",  # these three modules start a subprocess on first use, to inspect the machine
    "ctypes.util.",
    "uuid.",
    *sockets.PLUMBING,
    "asyncio.base_events.shutdown_default_executor",
)


def notice(testbed: Testbed, what: str, cure: str = WATCH_IT) -> None:
    """Abort the crash test if a job is about to do I/O outside any watched call.

    `what` describes the I/O, such as "opens a socket". `cure` tells the user how to fix the test.
    """
    attempt = running_attempt.get()  # None if the test itself does the I/O, and not a job
    if attempt is None or called_through(inspect.currentframe(), _PLUMBING):
        return
    if attempt.is_dead:
        # A simulated crash is an exception, so the job's `finally` blocks still run. After a real crash they
        # wouldn't, so `die` raises that exception again before the I/O happens.
        attempt.die()

    if calls_are_steps():
        testbed.report_unwatched(what, cure)
    elif call := unwatched_call.get():
        testbed.report_unwatched(
            f"{what} for {call}", f"{WATCH_IT} For a test service, use @crash_test(auto=True)."
        )
    elif attempt.open_step is not None and testbed.auto:
        # The I/O is part of the step in progress, `attempt.open_step`. So that step may have changed something.
        attempt.open_step.changed = True


def notice_orm(testbed: Testbed) -> None:
    """Without `auto`, abort the crash test if a job uses an ORM outside any watched call.

    The ORMs' hooks call this, because their drivers run with the hooks off.
    """
    if not testbed.auto and calls_are_steps() and not called_through(inspect.currentframe(), OWN_IO):
        testbed.report_unwatched(
            "uses a database", f"{WATCH_IT} For a test database, use @crash_test(auto=True)."
        )
