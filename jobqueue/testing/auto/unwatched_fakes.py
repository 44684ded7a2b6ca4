"""Warns of fakes installed with `monkeypatch` or `mock.patch`, whose calls the crash test doesn't watch.

probe.py calls `entered` and `left` around each call that the job's code makes in the probed run. Whether a
function is a fake is guessed from its name and its file's name, so the result is only a warning.

A *fake* stands in for a real service in a test. For example, after `monkeypatch.setattr(mailer, "send", fake)`
the job's `mailer.send(...)` gets a warning, because no fault can be injected there. `testbed.story.lines` is
the record of the run, and it grows with each call that is watched.
"""

import linecache
import re
from itertools import islice
from types import FrameType
from typing import NamedTuple

from jobqueue.testing import guesses
from jobqueue.testing.outside.ignoring import matches_ignore
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.call_sites import is_users, place
from jobqueue.testing.workers.snapshots import state_of


class _FakeCall(NamedTuple):
    """A call to a fake that is in progress, with the fake's data and a snapshot from before the call."""

    data: object
    state_before: object
    lines_before: int


def entered(testbed: Testbed, frame: FrameType, caller: FrameType) -> None:
    """Take a snapshot of a fake's data if the function that a job has just called looks like a fake.

    `left` uses the snapshot to detect a change.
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


def left(testbed: Testbed, frame: FrameType) -> None:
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


def calls_builtin(testbed: Testbed, caller: FrameType, function: object) -> None:
    """Warn if a job calls a list's `append` that stands in for one of its module's functions.

    That happens after `monkeypatch.setattr(tasks, "send", sent.append)`. A built-in function has no frame, so
    probe.py calls this in place of `entered` and `left`.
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
