"""Notices random data in a test or a job. Two runs can then differ without any fault being the cause."""

import inspect
import random
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from jobqueue.testing.outside import files
from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import Findings, World, is_plumbing
from jobqueue.testing.workers.attempt import owner
from jobqueue.testing.workers.call_sites import users_line

_NO_DATA = (*files.PLUMBING, "tempfile.", "uuid.", "email.", "celery.", "jobqueue.retry.")


def install(hooks: Hooks) -> None:
    """Hook `random` and `getrandbits`, which all other methods of a random generator call.

    Faker and factory_boy use those two methods as well.
    """
    for kind in (random.Random, random.SystemRandom):
        for method in ("random", "getrandbits"):
            hooks.wrap(kind, method, _draw, any_thread=True)


def _draw(world: World, real: Callable[..., Any], *args: Any) -> Any:
    findings, frame, is_tests = world.findings, inspect.currentframe(), world.is_tests_thread()
    is_news = not findings.has_random_data if is_tests else owner.get() is not None and not findings.chance
    if is_news and not is_plumbing(frame, _NO_DATA):
        findings.chance, findings.has_random_data = f"at {users_line(frame)}", is_tests
    return real(*args)


@contextmanager
def noticed(findings: Findings) -> Iterator[None]:
    """Record in `findings` if the block changes the `random` module's state, which no hook can see."""
    before = random.getstate()
    yield
    if not findings.chance and random.getstate() != before:
        findings.chance, findings.has_random_data = "from the module random", True


def cause(findings: Findings) -> str:
    """Return a sentence that names random data as a possible cause; "" if none was drawn."""
    words = f"It draws random data {findings.chance}. Use fixed test data, or set a seed in the test's body."
    return words * bool(findings.chance)
