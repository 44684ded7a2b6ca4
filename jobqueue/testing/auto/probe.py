"""The profile function for `auto`, which also notices clocks, random values and fakes that aren't watched.

Such a fake is installed with `monkeypatch` or `mock.patch`. Whether a function is one is guessed from its name
and its file's name, so the result is only a warning.

A *fake* stands in for a real service in a test. For example, after `monkeypatch.setattr(mailer, "send", fake)`
the job's `mailer.send(...)` gets a warning, because no fault can be injected there. `testbed.story.lines` is
the record of the run, and it grows with each call that is watched.
"""

import linecache
import re
from itertools import islice
from types import FrameType
from typing import Any, NamedTuple

from jobqueue.testing import guesses
from jobqueue.testing.outside.hooks_off import hooks_are_on
from jobqueue.testing.outside.ignoring import matches_ignore
from jobqueue.testing.outside.probe import probe
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.attempt import calls_are_steps
from jobqueue.testing.workers.call_sites import is_users, place
from jobqueue.testing.workers.snapshots import state_of


class _FakeCall(NamedTuple):
    """A call to a fake that is in progress, with the fake's data and a snapshot from before the call."""

    data: object
    state_before: object
    lines_before: int


def auto_probe(frame: FrameType, event: str, function: Any) -> None:
    """Inspect one function call or return in a job, and then pass it on to outside/probe.py's `probe`."""
    if not hooks_are_on() or (testbed := Testbed.active) is None:
        return
    if event == "call" and (caller := frame.f_back) is not None:
        if _record_call(testbed, caller, frame.f_code.co_name):
            _on_python_call(testbed, frame, caller)
    elif event == "c_call" and _record_call(testbed, frame, function.__name__):
        _on_c_call(testbed, frame, function)
    elif event == "return" and is_users(frame.f_code.co_filename):
        _on_return(testbed, frame)
    probe(frame, event, function)


def _record_call(testbed: Testbed, caller: FrameType, function_name: str) -> bool:
    """Record a user's line that makes a call, and whether the function's name suggests a clock or chance.

    Return whether it's any other call by a job's own code, which may be a call to a fake.
    """
    if not is_users(caller.f_code.co_filename):
        return False
    findings = testbed.findings
    findings.lines_run.add(place(caller))
    if not calls_are_steps():
        return False
    if function_name in guesses.CLOCK_FUNCTIONS or function_name == "read_clock":  # story_time.py's stand-in
        findings.reads_clock_at[place(caller)] = None
        return False
    if guesses.RANDOM_FUNCTION.fullmatch(function_name):
        findings.draws_token_at = findings.draws_token_at or place(caller)
        return False
    return True


def _on_python_call(testbed: Testbed, frame: FrameType, caller: FrameType) -> None:
    """Take a snapshot of a fake's data if the function that a job has just called looks like a fake.

    `_on_return` uses the snapshot to detect a change.
    """
    code = frame.f_code
    calling = caller.f_code
    if not is_users(code.co_filename) or code.co_name in {"__init__", "__post_init__", "<module>"}:
        return
    enters_test_file = guesses.is_test_file(code.co_filename) and not guesses.is_test_file(calling.co_filename)
    is_fake = guesses.is_test_code(code.co_qualname) or enters_test_file
    if is_fake and not guesses.is_test_code(calling.co_qualname):
        # A fake keeps its data in `self`, its closure or its globals. An argument is the job's own data.
        data = [frame.f_locals.get(name) for name in ("self", *code.co_freevars)]
        used_globals = [frame.f_globals.get(name) for name in code.co_names]
        data += [value for value in used_globals if not callable(value)]
        _get_calls_in_progress(testbed)[frame] = _FakeCall(data, state_of(data), len(testbed.story.lines))


def _on_return(testbed: Testbed, frame: FrameType) -> None:
    """When an unwatched fake returns, warn if it changed its data or has a name such as `send`.

    There is no warning if the fake made a watched call.
    """
    if (call := _get_calls_in_progress(testbed).pop(frame, None)) is None or (caller := frame.f_back) is None:
        return
    name = _read_called_name(caller)
    verb = name.rpartition(".")[2].partition("_")[0]  # "send" in "mailer.send_receipt"
    acts = state_of(call.data) != call.state_before or guesses.ACTION_VERB.fullmatch(verb)
    made_step = len(testbed.story.lines) != call.lines_before
    if acts and not made_step:
        _warn_of_unwatched_fake(testbed, caller, name or frame.f_code.co_name)


def _on_c_call(testbed: Testbed, caller: FrameType, function: object) -> None:
    """Warn if a job calls a list's `append` that stands in for one of its module's functions.

    That happens after `monkeypatch.setattr(tasks, "send", sent.append)`.
    """
    if getattr(function, "__name__", "") == "append":
        for name in caller.f_code.co_names:
            if caller.f_globals.get(name) is function:
                _warn_of_unwatched_fake(testbed, caller, name)


def _warn_of_unwatched_fake(testbed: Testbed, caller: FrameType, name: str) -> None:
    if not matches_ignore(testbed.findings.ignore, name):
        testbed.findings.warn(
            f"The job calls {name} ({place(caller)}), a fake that isn't watched. The test can't inject faults "
            'into its calls or compare them. Set up the fake with trial.patch("module.name", fake). If a '
            f'repeated call does no harm, pass ignore=["{name}"].',
            about=place(caller),
        )


def _read_called_name(frame: FrameType) -> str:
    """Read from the source code the name of the function that a frame is calling.

    A fake's own name is often only `<lambda>`.
    """
    # There is one position for each instruction, and an instruction has two bytes.
    number, _, column, _ = next(islice(frame.f_code.co_positions(), frame.f_lasti // 2, None))
    source = linecache.getline(frame.f_code.co_filename, number or 0).encode()[column:]  # columns count bytes
    name_match = re.match(r"(?:await )?([\w.]+)\(", source.decode(errors="replace"))
    return name_match[1] if name_match else ""


def _get_calls_in_progress(testbed: Testbed) -> dict[FrameType, _FakeCall]:
    return testbed.per_run("unwatched fakes", dict[FrameType, _FakeCall])
