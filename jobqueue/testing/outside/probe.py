"""A profile function that sees each call of a job, and notices those that no hook or audit event reports.

It's slow, so it usually watches only one run, without a fault.

Python calls `probe` at each call and return in a worker's thread (see `Attempt._run`). It looks for:

- a job's line that reads the clock, makes a random value, or calls a fake that isn't watched;
- a call into an unfit library: one whose version lacks a function that we hook;
- a sender: a queue or mail library without hooks, which guesses.py recognizes by its names;
- I/O in C code, such as a database driver's.
"""

import io
import os
from functools import cache
from types import CodeType, FrameType
from typing import Any, NamedTuple, cast

from jobqueue.testing import guesses
from jobqueue.testing.outside import files, unwatched_fakes
from jobqueue.testing.outside.guards import USE_CONNECT, notice
from jobqueue.testing.outside.world import World, inside, is_plumbing
from jobqueue.testing.story import CrashTestError
from jobqueue.testing.workers.attempt import current
from jobqueue.testing.workers.call_sites import is_users, place, users_line


class _Sending(NamedTuple):
    """A call in progress that seems to send a message, and how many lines the story had when it began."""

    library: str
    lines_before: int


def probe(frame: FrameType, event: str, function: Any) -> None:
    """Inspect one call or return in a job; this is the function for `sys.setprofile`.

    For the event "call", `frame` is the called function's and `function` is None. For "c_call", `frame` is the
    caller's and `function` is the C function.
    """
    if inside.get() is not None or (world := World.active) is None:
        return
    if event == "return":
        _check_return(world, frame)
    if event not in {"call", "c_call"}:
        return

    caller = frame if event == "c_call" else frame.f_back
    if caller is not None and is_users(caller.f_code.co_filename):
        world.findings.lines_run.add(place(caller))
        if world.auto and current.get() is not None:
            _check_users_call(world, caller, frame, function)
    if event == "c_call":
        _check_c_call(world, frame, function)
    elif (world.findings.unfit or _is_named_like_a_send(frame.f_code.co_name)) and current.get() is not None:
        _check_python_call(world, frame, str(frame.f_globals.get("__name__")))


def _check_users_call(world: World, caller: FrameType, frame: FrameType, function: Any) -> None:
    """Notice a job's line that reads the clock, makes a random value, or calls a fake that isn't watched."""
    findings = world.findings
    name = frame.f_code.co_name if function is None else function.__name__
    if name in guesses.CLOCK_FUNCTIONS or name == "read_clock":  # the stand-in from story_time.py
        findings.reads_clock_at[place(caller)] = None
    elif guesses.RANDOM_FUNCTION.fullmatch(name):
        findings.draws_token_at = findings.draws_token_at or place(caller)
    elif function is None:
        unwatched_fakes.entered(world, frame, caller)
    else:
        unwatched_fakes.calls_builtin(world, caller, function)


def _check_python_call(world: World, frame: FrameType, module: str) -> None:
    """Report a call that can't be watched: into an unsupported library version, or to send a message.

    The second case covers queue and mail libraries for which the crash test has no hooks.
    """
    unfit = [words for name, words in world.findings.unfit.items() if f"{module}.".startswith(f"{name}.")]
    sender = _sending_library(frame.f_code, module)
    if not (unfit or sender) or is_plumbing(frame, files.PLUMBING):
        return
    if unfit and world.auto:
        where = _line_that_called(frame, module.partition(".")[0])
        words = f"{unfit[0]}. The job uses it at {where}. Its calls would go unseen"
        world.refuse(CrashTestError(f"{words}, so there is no verdict."))
    elif unfit:
        world.unwatched(unfit[0])
    elif guesses.KNOWN_SENDER.match(module):
        _warn_of_sender(world, frame, sender)
    else:  # it may only wrap a library that has a hook, so `_check_return` warns only if it made no step
        _sends_in_progress(world)[frame] = _Sending(sender, len(world.delivery.story.lines))


def _check_return(world: World, frame: FrameType) -> None:
    """Warn if a fake or a library has acted without making a step."""
    if is_users(frame.f_code.co_filename):
        unwatched_fakes.left(world, frame)
    call = _sends_in_progress(world).pop(frame, None) if _is_named_like_a_send(frame.f_code.co_name) else None
    if call is not None and call.lines_before == len(world.delivery.story.lines):
        _warn_of_sender(world, frame, call.library)


def _sends_in_progress(world: World) -> dict[FrameType, _Sending]:
    return world.once("sending", dict[FrameType, _Sending])


def _warn_of_sender(world: World, frame: FrameType, sender: str) -> None:
    if not world.auto:
        world.unwatched(f"sends through {sender}")
        return
    where = _line_that_called(frame, sender)
    world.warn(
        f"The job sends through {sender} at {where}, and the crash test has no hook for that. "
        "A lost or repeated message can go unnoticed. Watch the function that sends, with "
        'trial.patch("module.function", Mock()).'
    )


@cache  # the probe asks at each call and each return
def _is_named_like_a_send(function: str) -> bool:
    return guesses.SENDING_FUNCTION.fullmatch(function) is not None


def _sending_library(code: CodeType, module: str) -> str:
    """Return the library's name if this function sends a message for a queue or mail library; else ""."""
    if not _is_named_like_a_send(code.co_name):
        return ""
    if known := guesses.KNOWN_SENDER.match(module):
        return known[0]
    if guesses.LIKELY_SENDER.match(module) and not is_users(code.co_filename):
        return module.partition(".")[0]
    return ""


def _line_that_called(frame: FrameType, library: str) -> str:
    """Return the user's line that called a library, even if the library is vendored in the user's project."""
    while frame.f_back and str(frame.f_globals.get("__name__")).startswith(library):
        frame = frame.f_back
    return users_line(frame)


def _check_c_call(world: World, frame: FrameType, function: Any) -> None:
    """Record it if a job's call of a C function does something that the crash test can't watch or imitate.

    That's a call of a database driver or another client, a write to a file that was already open, or `getpid`.
    """
    target = getattr(function, "__self__", None)
    name = function.__name__
    packages = _packages(cast("type", type(target)))
    if packages & guesses.DATABASE_DRIVERS and name.startswith(("execute", "query", "callproc", "copy")):
        notice(world, "uses a database driver", USE_CONNECT)
    elif packages & guesses.C_CLIENTS:
        notice(world, f"calls {type(target).__name__}.{name}")
    elif name.startswith("write") and isinstance(target, io.IOBase) and files.is_unwatched(target, frame):
        notice(world, "writes to an open file", "Open the file inside the job.")
    elif function is os.getpid:
        module = str(frame.f_globals.get("__name__"))
        if guesses.LOCK_MODULE.search(module) or is_users(frame.f_code.co_filename):
            world.findings.asks_for_pid = True


@cache
def _packages(kind: type) -> frozenset[str]:
    """Return the top-level packages of a class and of its bases."""
    return frozenset(str(base.__module__).partition(".")[0] for base in kind.__mro__)
