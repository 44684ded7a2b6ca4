"""Makes boto3's `upload_file` and `download_file` run in the job's thread, as with `use_threads=False`.

boto3 does these transfers through s3transfer's `TransferManager`, which starts threads. But the crash test can
inject faults only into the calls of the job's own thread.

`hooks.wrap` replaces a method. The replacement gets the state of the run (`Testbed`), the original method
(`real`), and then the call's own arguments, beginning with `self`.
"""

from collections.abc import Callable
from typing import Any

from s3transfer.futures import NonThreadedExecutor
from s3transfer.manager import TransferManager

from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.attempt import running_attempt


def install(hooks: Hooks) -> None:
    """Make s3transfer run its transfers in the calling thread."""
    hooks.wrap(TransferManager, "__init__", _intercept_manager_init)
    hooks.wrap(TransferManager, "__exit__", _intercept_manager_exit)


def _intercept_manager_exit(_testbed: Testbed, real: Callable[..., Any], *args: Any) -> Any:
    """Replace `TransferManager.__exit__`, so that a crashed worker doesn't wait for its transfer."""
    attempt = running_attempt.get()  # None in the test's own code
    if attempt is not None and attempt.is_dead:
        attempt.die()  # raises `Killed`, which goes on to end the crashed worker's thread
    return real(*args)


def _intercept_manager_init(
    _testbed: Testbed,
    real: Callable[..., Any],
    manager: Any,
    client: Any,
    config: Any = None,
    osutil: Any = None,
    *_: Any,
    **__: Any,
) -> None:
    """Replace `TransferManager.__init__`, so that the manager uses an executor without threads."""
    real(manager, client, config, osutil, NonThreadedExecutor)
