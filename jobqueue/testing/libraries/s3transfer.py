"""boto3's `upload_file` and `download_file` run in the job's own thread, as with `use_threads=False`."""

from collections.abc import Callable
from typing import Any

from s3transfer.futures import NonThreadedExecutor
from s3transfer.manager import TransferManager

from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import World
from jobqueue.testing.workers.attempt import running_attempt


def install(hooks: Hooks) -> None:
    """With `auto`, make s3transfer run its transfers in the calling thread."""
    if hooks.auto:
        hooks.wrap(TransferManager, "__init__", _create)
        hooks.wrap(TransferManager, "__exit__", _exit)


def _exit(_world: World, real: Callable[..., Any], *args: Any) -> Any:
    if (attempt := running_attempt.get()) is not None and attempt.is_dead:
        attempt.die()  # or it waits for the transfer that the crash has ended
    return real(*args)


def _create(
    _world: World,
    real: Callable[..., Any],
    manager: Any,
    client: Any,
    config: Any = None,
    osutil: Any = None,
    *_: Any,
    **__: Any,
) -> None:
    """Stand in for `TransferManager.__init__`, with an executor that starts no threads."""
    real(manager, client, config, osutil, NonThreadedExecutor)
