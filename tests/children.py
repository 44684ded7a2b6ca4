"""Child processes that end with their test, also if it fails or times out. This is a pytest plugin."""

import subprocess
from contextlib import suppress

import pytest

GRACE_SECONDS = 20

_started = []


class Child(subprocess.Popen):  # noqa: TID251 - its replacement
    """A `Popen` that is ended when an error leaves its `with` block, or else after its test.

    A plain `Popen` waits at the end of the block, which for a server is forever.
    """

    def __init__(self, *args, **options):
        super().__init__(*args, **options)
        _started.append(self)

    def __exit__(self, error_type, error, traceback):
        if error is not None:
            self.end()
        super().__exit__(error_type, error, traceback)

    def end(self):
        """End the process. SIGTERM comes first, so that it can end its own children."""
        self.terminate()
        with suppress(subprocess.TimeoutExpired):
            self.wait(GRACE_SECONDS)
        self.kill()
        self.wait()


@pytest.fixture(autouse=True)
def no_child_left():
    """End the test's children, and close their pipes: an open pipe's warning would fail a later test."""
    _started.clear()  # these belong to fixtures of a wider scope
    yield
    for child in reversed(_started):
        with suppress(BrokenPipeError), child:
            child.end()
