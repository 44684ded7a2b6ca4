"""Notices when a job's own `except` or `finally` block breaks on an error that the crash test has raised."""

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


class Slip(NamedTuple):
    """A description of a bug in a job's `except` or `finally` block.

    `is_certain` is False if the error came from a `raise` in the user's code, which may be deliberate.
    """

    words: str
    is_certain: bool


def slip_in(error: BaseException, attempt: Attempt) -> Slip | None:
    """Return a `Slip` if the job raised `error` by accident while handling an injected fault; else None."""
    package = type(error).__module__.partition(".")[0]
    # The first two ask the queue for something. A clean-up that finds nothing to delete does no harm.
    if package == "celery" or isinstance(error, PermanentError | RetryAfter | FileNotFoundError):
        return None
    handler = _handler(error, attempt)
    if handler is None or error.__traceback__ is None:
        return None
    origin = _entries(error.__traceback__)[-1]
    code = origin.tb_frame.f_code
    is_raised = dis.opname[code.co_code[origin.tb_lasti]] == "RAISE_VARARGS"
    is_translated = error.__suppress_context__ and package not in {"django", "sqlalchemy"}
    if is_raised and (origin.tb_frame is handler.tb_frame or is_translated):
        return None
    words = f"The job's error handling itself raises {error_text(error)}, at {line_of(error)}."
    return Slip(words, not (is_raised and is_users(code.co_filename)))


def line_of(error: BaseException) -> str:
    """Return the user's innermost line in an error's traceback."""
    lines = [(frame.f_code.co_filename, number) for frame, number in traceback.walk_tb(error.__traceback__)]
    return next((file_and_line(*line) for line in reversed(lines) if is_users(line[0])), "an unknown line")


def _handler(error: BaseException, attempt: Attempt) -> TracebackType | None:
    """Return the traceback entry of the user's code that was handling an injected fault; else None."""
    later = error
    while (earlier := later.__context__) is not None and not _is_fault(later, attempt):
        caught = earlier.__traceback__  # it starts at the frame that handles it
        if caught and is_users(caught.tb_frame.f_code.co_filename):
            return caught if any(_is_fault(one, attempt) for one in chain(earlier)) else None
        later = earlier
    return None


def _is_fault(error: BaseException, attempt: Attempt) -> bool:
    status = getattr(getattr(error, "response", None), "status_code", None)
    is_our_reply = attempt.met_error and status == HTTPStatus.SERVICE_UNAVAILABLE
    return is_our_reply or any(error is ours for ours in attempt.injected)


def _entries(first: TracebackType) -> list[TracebackType]:
    entries = [first]
    while entries[-1].tb_next is not None:
        entries.append(entries[-1].tb_next)
    return entries
