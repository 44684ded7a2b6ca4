"""Notices when a job's own `except` or `finally` block breaks on an error that the crash test has raised.

For example, `except TimeoutError: log(reply)` raises a `NameError` if the failed call never assigned `reply`.
verdict/doubts.py and auto/libraries/task_failures.py ask about the error that ended an attempt.
"""

import dis
import traceback
from http import HTTPStatus
from types import TracebackType
from typing import NamedTuple

from jobqueue import PermanentError, RetryAfter
from jobqueue.arguments import error_text
from jobqueue.testing.workers.attempt import Attempt
from jobqueue.testing.workers.call_sites import file_and_line, is_users
from jobqueue.testing.workers.garbage import chain


class HandlerBug(NamedTuple):
    """A description of a bug in a job's `except` or `finally` block.

    `is_certain` is False if the error came from a `raise` in the user's code, which may be deliberate.
    """

    words: str
    is_certain: bool


def handler_bug_in(error: BaseException, attempt: Attempt) -> HandlerBug | None:
    """Return a `HandlerBug` if the job raised `error` by accident while it handled an injected error.

    Return None otherwise.
    """
    package = type(error).__module__.partition(".")[0]
    # The first three kinds of error are instructions to the queue. A cleanup that finds no file does no harm.
    if package == "celery" or isinstance(error, PermanentError | RetryAfter | FileNotFoundError):
        return None
    handler = _find_handler_traceback(error, attempt)
    if handler is None or error.__traceback__ is None:
        return None

    origin = _get_innermost_traceback(error.__traceback__)
    code = origin.tb_frame.f_code
    # The last instruction tells a `raise` statement from an accident, such as a `NameError`.
    is_from_raise = dis.opname[code.co_code[origin.tb_lasti]] == "RAISE_VARARGS"
    # `raise ... from ...` turns one error into another on purpose. The ORMs do that with any failing statement.
    is_translated = error.__suppress_context__ and package not in {"django", "sqlalchemy"}
    if is_from_raise and (origin.tb_frame is handler.tb_frame or is_translated):
        return None

    may_be_deliberate = is_from_raise and is_users(code.co_filename)
    description = f"The job's error handling itself raises {error_text(error)}, at {line_of(error)}."
    return HandlerBug(description, is_certain=not may_be_deliberate)


def line_of(error: BaseException) -> str:
    """Return the innermost location of the user's code in an error's traceback, such as "tasks.py:12"."""
    for frame, number in reversed(list(traceback.walk_tb(error.__traceback__))):
        if is_users(frame.f_code.co_filename):
            return file_and_line(frame.f_code.co_filename, number)
    return "an unknown line"


def _find_handler_traceback(error: BaseException, attempt: Attempt) -> TracebackType | None:
    """Return the traceback entry of the user's code that was handling an injected error, or None."""
    # Go back through the errors that were being handled, to the first one that the user's code caught.
    later = error
    while (earlier := later.__context__) is not None and not _is_injected_error(later, attempt):
        caught = earlier.__traceback__  # it starts at the frame that handles it
        if caught and is_users(caught.tb_frame.f_code.co_filename):
            return caught if any(_is_injected_error(cause, attempt) for cause in chain(earlier)) else None
        later = earlier
    return None


def _is_injected_error(error: BaseException, attempt: Attempt) -> bool:
    """Return whether the crash test injected this error, or caused it with a simulated 503."""
    status = getattr(getattr(error, "response", None), "status_code", None)
    is_our_reply = attempt.got_injected_error and status == HTTPStatus.SERVICE_UNAVAILABLE
    return is_our_reply or any(error is injected for injected in attempt.injected_errors)


def _get_innermost_traceback(entry: TracebackType) -> TracebackType:
    while entry.tb_next is not None:
        entry = entry.tb_next
    return entry
