"""Notices a job's call into a library that has no working hooks, so that its effects would go unseen.

probe.py calls `entered` and `left` around each Python function that a job calls. There are two cases:

- An unsupported version: we have hooks for the library, but this version lacks a function that they wrap.
- A sender: a queue or email library, such as Dramatiq, that guesses.py recognizes by its names. In a test it
  keeps its messages in memory, where the crash test can't see them.
"""

from functools import cache
from types import CodeType, FrameType
from typing import NamedTuple

from jobqueue.testing import guesses
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import CrashTestError
from jobqueue.testing.workers.attempt import calls_are_steps
from jobqueue.testing.workers.call_sites import OWN_IO, called_through, is_users, users_line


class _SendCall(NamedTuple):
    """A library call in progress that seems to send a message.

    `lines_before` is the number of lines that the run had recorded when the call began.
    """

    library: str
    lines_before: int


def entered(testbed: Testbed, frame: FrameType) -> None:
    """Check whether the function that a job has just called belongs to a library without working hooks.

    If so, report the call, or track it until `left` sees it return.
    """
    may_matter = testbed.findings.missing_hooks or _is_send_function_name(frame.f_code.co_name)
    if not may_matter or not calls_are_steps():
        return
    module = str(frame.f_globals.get("__name__"))
    version_problems = [
        problem
        for name, problem in testbed.findings.missing_hooks.items()
        if f"{module}.".startswith(f"{name}.")
    ]
    sender = _get_sending_library_name(frame.f_code, module)
    if not (version_problems or sender) or called_through(frame, OWN_IO):
        return

    if version_problems:
        _report_unsupported_version(testbed, frame, module, version_problems[0])
    elif guesses.KNOWN_SENDER.match(module):
        _warn_of_unwatched_sender(testbed, frame, sender)
    else:  # it may only wrap a library that has a hook, so `left` warns only if it made no step
        _get_sends_in_progress(testbed)[frame] = _SendCall(sender, lines_before=len(testbed.story.lines))


def left(testbed: Testbed, frame: FrameType) -> None:
    """Warn if a function that seemed to send a message has returned without making a watched call."""
    if not _is_send_function_name(frame.f_code.co_name):
        return
    call = _get_sends_in_progress(testbed).pop(frame, None)
    if call is not None and call.lines_before == len(testbed.story.lines):
        _warn_of_unwatched_sender(testbed, frame, call.library)


def _report_unsupported_version(testbed: Testbed, frame: FrameType, module: str, problem: str) -> None:
    where = _get_calling_line(frame, module.partition(".")[0])
    message = f"{problem}. The job uses that library at {where}. The test can't see the library's calls"
    if testbed.auto:
        testbed.abort_search(CrashTestError(f"{message}, so it can't tell whether the job is safe."))
    testbed.findings.warn(f"{message}, so watch them with trial.patch.", about=problem)


def _get_sends_in_progress(testbed: Testbed) -> dict[FrameType, _SendCall]:
    return testbed.per_run("sending", dict[FrameType, _SendCall])


def _warn_of_unwatched_sender(testbed: Testbed, frame: FrameType, sender: str) -> None:
    where = _get_calling_line(frame, sender)
    testbed.findings.warn(
        f"The job sends through {sender} at {where}, and the crash test can't watch that library. A lost or "
        "repeated message could go unnoticed. Watch the function that sends the message, with "
        'trial.patch("module.function", Mock()).'
    )


@cache  # the probe asks at each call and each return
def _is_send_function_name(function: str) -> bool:
    return guesses.SENDING_FUNCTION.fullmatch(function) is not None


def _get_sending_library_name(code: CodeType, module: str) -> str:
    """Return the name of the queue or email library if this function seems to send its messages.

    Return "" for any other function.
    """
    if not _is_send_function_name(code.co_name):
        return ""
    if known := guesses.KNOWN_SENDER.match(module):
        return known[0]
    if guesses.LIKELY_SENDER.match(module) and not is_users(code.co_filename):
        return module.partition(".")[0]
    return ""


def _get_calling_line(frame: FrameType, library: str) -> str:
    """Return the user's line that called a library, even if the library is vendored in the user's project."""
    while frame.f_back and str(frame.f_globals.get("__name__")).startswith(library):
        frame = frame.f_back
    return users_line(frame)
