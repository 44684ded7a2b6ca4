"""Child processes that end with their test, also if it fails or times out. This is a pytest plugin."""

import multiprocessing
import subprocess
from contextlib import ExitStack, contextmanager, suppress

import pytest

from tests.patience import PATIENCE

GRACE_SECONDS = 20

_started = []


class Child(subprocess.Popen):  # noqa: TID251 - its replacement
    """A `Popen` that is ended after its `with` block, or else after its test.

    A plain `Popen` waits at the end of the block, which for a server is forever. A process that doesn't end
    its own children on SIGTERM needs a process group: see `tests/recipes/processes.py`.
    """

    def __init__(self, *args, **options):
        super().__init__(*args, **options)
        _started.append(self)

    def __exit__(self, *error):
        self.end()

    def end(self):
        """End the process, and close its pipes: an open pipe's warning would fail a later test."""
        try:
            self.terminate()  # so that it can end its own children
            with suppress(subprocess.TimeoutExpired):
                self.wait(GRACE_SECONDS)
        finally:
            self.kill()
            self.wait()
            with suppress(BrokenPipeError):
                super().__exit__(None, None, None)


@contextmanager
def in_a_child(function):
    """Run `function` in a forked process during the block. Then wait for it, and fail if it has raised."""
    child = multiprocessing.get_context("fork").Process(target=function)
    child.start()
    try:
        yield
        child.join(PATIENCE)
        assert child.exitcode == 0, f"the child's exit code is {child.exitcode}"
    finally:
        child.kill()
        child.join()


@pytest.fixture(autouse=True)
def no_child_left():
    """End the children that a test has started. Earlier ones belong to fixtures of a wider scope."""
    earlier = len(_started)
    yield
    _end_all(_started[earlier:])
    del _started[earlier:]


def pytest_unconfigure():
    """End the children that a fixture of a wider scope has left."""
    _end_all(_started)


def _end_all(children):
    with ExitStack() as stack:
        for child in children:
            stack.callback(child.end)
