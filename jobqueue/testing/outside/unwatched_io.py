"""Decides what to do about a job's I/O that no hook turns into a step, such as a socket or a subprocess.

No fault can be injected there, so a pass would prove nothing. With `auto` the search stops, and otherwise the
report lists the call as not watched. guards.py, thread_guards.py and probe.py find such I/O, and call `notice`.
"""

import inspect

from jobqueue.testing.outside import files, sockets
from jobqueue.testing.outside.world import WATCH_IT, World
from jobqueue.testing.workers.attempt import running_attempt, stepping_attempt
from jobqueue.testing.workers.call_sites import called_through

USE_CONNECT = "Use Django's or SQLAlchemy's connection, or trial.connect(factory)."

# I/O that goes through one of these functions isn't the job's own.
_PLUMBING = (
    *files.PLUMBING,
    "sqlalchemy.",  # its statements are steps; rolling back and closing needn't be
    "jobqueue.testing.databases.connections.",
    "jobqueue.testing.databases.engines.",
    "django.db.backends.postgresql.base.is_usable",
    "platform.",  # these three ask a program about the machine, at their first call
    "ctypes.util.",
    "uuid.",
    *sockets.PLUMBING,
    "asyncio.base_events.shutdown_default_executor",
)


def notice(world: World, what: str, cure: str = WATCH_IT) -> None:
    """Report unwatched I/O, described by `what`, if a job does it outside any step. `cure` is the advice."""
    if (attempt := running_attempt.get()) is None or called_through(inspect.currentframe(), _PLUMBING):
        return
    if world.auto and attempt.is_dead:
        attempt.die()  # a real crash wouldn't have run this `finally`
    if stepping_attempt.get() is not None:
        world.report_unwatched(what, cure)
    elif attempt.call is not None and world.auto:
        attempt.call.changed = True  # the test watches the function that does it
