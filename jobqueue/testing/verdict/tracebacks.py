"""Cuts the libraries' frames out of the tracebacks that a test runner prints above a verdict.

An injected error passes through many frames of an HTTP client or an ORM, which would bury the user's own
line. search.py calls `keep_users_frames` just before it raises.
"""

from types import TracebackType

from jobqueue.testing.workers.call_sites import is_users
from jobqueue.testing.workers.garbage import chain


def keep_users_frames(error: BaseException) -> None:
    """Remove all but the user's own frames from the tracebacks of an error and of its causes.

    An earlier error that never reached the user's code is dropped, such as urllib3's behind one of requests.
    """
    errors = chain(error)
    # By id, because an exception can be unhashable.
    shortened = {id(current): _copy_user_frames(current.__traceback__) for current in errors}
    for current in errors:
        current.__traceback__ = shortened[id(current)] or current.__traceback__

        earlier = _find_previous_error(current)
        if earlier is None or shortened[id(earlier)]:
            continue
        # Skip ahead to the next error that has a frame of the user's.
        current.__cause__ = next((cause for cause in chain(earlier) if shortened[id(cause)]), None)


def _find_previous_error(error: BaseException) -> BaseException | None:
    """Return the error that Python prints before this one."""
    return error.__cause__ if error.__suppress_context__ else error.__context__


def _copy_user_frames(entry: TracebackType | None) -> TracebackType | None:
    """Return a copy of a traceback with only the user's frames, or None if it has none."""
    entries = []
    while entry is not None:
        if is_users(entry.tb_frame.f_code.co_filename):
            entries.append(entry)
        entry = entry.tb_next

    # A traceback is a linked list from the outermost frame inwards, so build the copy from its end.
    copy = None
    for user_entry in reversed(entries):
        copy = TracebackType(copy, user_entry.tb_frame, user_entry.tb_lasti, user_entry.tb_lineno)
    return copy
