"""Controls when the garbage collector runs, so that an attempt's finalizers don't run in a later run.

An open file, a suspended generator or an object with `__del__` runs code when it's collected. Left alone, the
collector would run that code at a random step of a later run. So it's off during a search, and each attempt's
garbage is collected when the attempt ends.
"""

import gc
import sys
import traceback
import warnings
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, nullcontext, suppress
from types import FrameType


@contextmanager
def collector_off(is_our_doing: Callable[[], bool]) -> Iterator[None]:
    """Turn automatic garbage collection off during the block.

    A finalizer's error isn't reported while `is_our_doing()` is true, which means that an injected fault caused
    it.
    """
    was_on = gc.isenabled()
    report = sys.unraisablehook
    gc.disable()
    gc.freeze()  # earlier tests' garbage waits until the search is over
    sys.unraisablehook = lambda unraisable: None if is_our_doing() else report(unraisable)
    try:
        yield
    finally:
        sys.unraisablehook = report
        gc.unfreeze()
        if was_on:
            gc.enable()


def start_run() -> None:
    """Collect the previous run's garbage, and call `gc.freeze` so that later collections skip older objects."""
    gc.collect()
    gc.freeze()


def collect(errors: Iterable[BaseException] = (), *, quietly: bool = False) -> None:
    """Collect all garbage, including local variables that only these errors' tracebacks keep alive.

    With `quietly`, an unclosed file causes no `ResourceWarning`: a fault kept the job from closing it.
    """
    with warnings.catch_warnings(action="ignore", category=ResourceWarning) if quietly else nullcontext():
        for frame in _list_traceback_frames(errors):
            with suppress(RuntimeError):  # it's still running
                frame.clear()
        gc.collect()


def chain(error: BaseException) -> list[BaseException]:
    """Return an error, and all the errors that led to it."""
    errors = [error]
    for later in errors:  # the list grows meanwhile
        members = later.exceptions if isinstance(later, BaseExceptionGroup) else ()
        for earlier in (later.__cause__, later.__context__, *members):
            if earlier is not None and not any(earlier is known for known in errors):
                errors.append(earlier)
    return errors


def _list_traceback_frames(errors: Iterable[BaseException]) -> list[FrameType]:
    """Return the frames in the errors' tracebacks, and the frames of their callers.

    The callers are included because a frame keeps its caller alive.
    """
    frames: dict[FrameType, None] = {}
    all_errors = []
    for error in errors:
        all_errors += chain(error)

    for error in all_errors:
        for start, _ in traceback.walk_tb(error.__traceback__):
            frame: FrameType | None = start
            while frame is not None and frame not in frames:
                frames[frame] = None
                frame = frame.f_back
    return list(frames)
