"""Detects random data in a test or a job, which can make two runs differ without any fault.

The search doesn't stop the randomness. It replays a failure more often, and names the line in its errors.
The hooks here only set `Findings.random_source` and `Findings.has_random_data`; runner.py installs them.
"""

import inspect
import random
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from jobqueue.testing.outside.findings import Findings
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.attempt import in_job
from jobqueue.testing.workers.call_sites import OWN_IO, called_through, users_line

# These modules generate file names, ids or jitter, which aren't the test's data.
_NOT_TEST_DATA = (*OWN_IO, "tempfile.", "uuid.", "email.", "celery.", "jobqueue.retry.")


def install(hooks: Hooks) -> None:
    """Hook `random` and `getrandbits`, which all other methods of a random generator call.

    Faker and factory_boy use those two methods as well.
    """
    for generator_class in (random.Random, random.SystemRandom):
        for method in ("random", "getrandbits"):
            hooks.wrap(generator_class, method, _intercept_random_call, any_thread=True)


def _intercept_random_call(testbed: Testbed, real: Callable[..., Any], *args: Any) -> Any:
    """Replace a random generator's method, to record the first source line that generates random data.

    A line in the test overrides a line in a job, since random test data is the likelier cause of a difference.
    """
    findings = testbed.findings
    is_tests_own = testbed.is_tests_thread()
    is_first_of_the_test = is_tests_own and not findings.has_random_data
    is_first_of_a_job = not is_tests_own and in_job() and not findings.random_source
    frame = inspect.currentframe()
    if (is_first_of_the_test or is_first_of_a_job) and not called_through(frame, _NOT_TEST_DATA):
        findings.random_source = f"at {users_line(frame)}"
        findings.has_random_data = is_tests_own
    return real(*args)


@contextmanager
def noticed(findings: Findings) -> Iterator[None]:
    """Record in `findings` whether the block uses the `random` module's global generator.

    That shows as a change in the generator's state.

    Functions such as `random.random` are bound to their generator on import, so they bypass `install`'s hooks.
    """
    before = random.getstate()
    yield
    if not findings.random_source and random.getstate() != before:
        findings.random_source = "from the random module"
        findings.has_random_data = True


def cause(findings: Findings) -> str:
    """Return a sentence that names random data as a possible cause of a difference between runs.

    Return "" if no random data was generated.
    """
    if not findings.random_source:
        return ""
    return (
        f"The test or the job generates random data {findings.random_source}. Use fixed test data, or set a "
        "seed in the test's body."
    )
