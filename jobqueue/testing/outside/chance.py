"""Notices random data in a test or a job. Two runs can then differ without any fault being the cause.

The search doesn't stop the randomness. It replays a failure more often, and names the line in its errors.
The hooks here only set `Findings.chance` and `Findings.has_random_data`; runner.py installs them.
"""

import inspect
import random
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from jobqueue.testing.outside import files
from jobqueue.testing.outside.findings import Findings
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import World
from jobqueue.testing.workers.attempt import in_job
from jobqueue.testing.workers.call_sites import called_through, users_line

# What these draw isn't the test's data: it's a file's name, an id or a backoff's jitter.
_NOT_TEST_DATA = (*files.PLUMBING, "tempfile.", "uuid.", "email.", "celery.", "jobqueue.retry.")


def install(hooks: Hooks) -> None:
    """Hook `random` and `getrandbits`, which all other methods of a random generator call.

    Faker and factory_boy use those two methods as well.
    """
    for kind in (random.Random, random.SystemRandom):
        for method in ("random", "getrandbits"):
            hooks.wrap(kind, method, _draw, any_thread=True)


def _draw(world: World, real: Callable[..., Any], *args: Any) -> Any:
    """Stand in for a generator's method, and record the first line that draws random data.

    A line of the test replaces one of a job, since random test data is the likelier cause of a difference.
    """
    findings = world.findings
    is_tests_own = world.is_tests_thread()
    is_first_of_the_test = is_tests_own and not findings.has_random_data
    is_first_of_a_job = not is_tests_own and in_job() and not findings.random_source
    frame = inspect.currentframe()
    if (is_first_of_the_test or is_first_of_a_job) and not called_through(frame, _NOT_TEST_DATA):
        findings.random_source = f"at {users_line(frame)}"
        findings.has_random_data = is_tests_own
    return real(*args)


@contextmanager
def noticed(findings: Findings) -> Iterator[None]:
    """Record in `findings` if the block changes the `random` module's state, which no hook can see.

    Functions such as `random.random` are bound to their generator on import, so they bypass `install`'s hooks.
    """
    before = random.getstate()
    yield
    if not findings.random_source and random.getstate() != before:
        findings.random_source = "from the random module"
        findings.has_random_data = True


def cause(findings: Findings) -> str:
    """Return a sentence that names random data as a possible cause; "" if none was drawn."""
    if not findings.random_source:
        return ""
    return (
        f"The test or the job generates random data {findings.random_source}. Use fixed test data, or set a "
        "seed in the test's body."
    )
