"""Writes a replay's calls and values as a learner would in Python, shortened to fit on a line."""

from typing import Any

from exercises.grader.wire import STATUSES, Record
from exercises.replay.comparing import Replay
from exercises.replay.observing import Call, get_fields

MAX_VALUE_CHARS = 40
MAX_TEXT_CHARS = 20


def write_value(value: Any) -> str:
    """Write a value. A long string keeps its end, where a token's counter usually is.

    >>> print(write_value(5000), write_value("PENDING"), write_value(" mail"), write_value("ab" * 16))
    5_000 PENDING " mail" "abababa…bababab"
    """
    if isinstance(value, str):
        text = f"{value[:7]}…{value[-7:]}" if len(value) > MAX_TEXT_CHARS else value
        return text if text in STATUSES else f'"{repr(text)[1:-1]}"'
    text = f"{value:_}" if type(value) is int else repr(value)
    return f"{text[:MAX_VALUE_CHARS]}…" if len(text) > MAX_VALUE_CHARS else text


def write_time(value: Any) -> str:
    """Write a time or a duration for a sentence."""
    return f"{value:,} ms" if type(value) is int else f"`{write_value(value)}`"


def write_field(name: str, value: Any) -> str:
    """Write the value of a job's field for a sentence."""
    return write_time(value) if name in {"run_at", "lease_until"} else f"`{write_value(value)}`"


def write_call(call: Call) -> str:
    """Write a call, without the arguments that have their default values."""
    arguments = [write_value(argument) for argument in call.args]
    match call.method, call.args:
        case "keep", (method, *_):
            return f"kept = {method}({', '.join(arguments[1:])})"
        case "kept", _:
            return "kept"
        case "submit", (_, _, priority, run_at):
            del arguments[2:]
            if priority:
                arguments.append(f"priority={priority}")
            if run_at is not None:
                arguments.append(f"run_at_millis={run_at:_}")
    return f"{call.method}({', '.join(arguments)})"


def write_result(call: Call, replay: Replay) -> str:
    """Write what a call returned or raised, with only the telling fields of a record."""
    if call.error:
        return f"raises {call.error}"
    if call is replay.moments[-1].call and replay.mismatch and replay.mismatch.name in get_fields(call.value):
        return f"{call.value.name}({replay.mismatch.name}={write_value(replay.mismatch.got)}, …)"
    return abbreviate(call.value)


def abbreviate(value: Any) -> str:
    """Write a lease as its job and token, a view as its status, and a list of views as their ids."""
    fields = get_fields(value)
    if isinstance(value, list) and all("id" in get_fields(item) for item in value):
        return f"[{', '.join(str(item.fields['id']) for item in value)}]"
    if isinstance(value, Record) and {"job_id", "token"} <= fields.keys():
        return f"{value.name}({write_value(fields['job_id'])}, {write_value(fields['token'])}, …)"
    if isinstance(value, Record) and "status" in fields:
        return f"{value.name}(status={write_value(fields['status'])}, …)"
    return write_value(value)


def write_expected(replay: Replay) -> str:
    """Write what the check expected from its last call."""
    last = replay.moments[-1]
    if replay.mismatch and replay.mismatch.name in get_fields(last.call.value):
        return f"{replay.mismatch.name}={write_value(replay.mismatch.expected)}"
    if replay.must_reject:
        return replay.check.expected
    if last.same_token:
        return "a new token"
    if last.call.method == "poll" and last.call.job_id not in last.required.choices:
        return f"a lease on {' or '.join(last.required.choices)}" if last.required.choices else "None"
    return "no error" if last.call.error else replay.check.expected
