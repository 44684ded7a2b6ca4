"""Writes a replay's calls and values as a learner would in Python, shortened to fit on a line."""

from typing import Any

from exercises.grader.wire import STATUSES, Record
from exercises.harness.oracle import DEFAULT_TENANT
from exercises.harness.queues.herd import SPREAD
from exercises.harness.queues.turns import TURN, find_band
from exercises.replay.comparing import Replay
from exercises.replay.observing import RESTART, Call, get_fields
from jobqueue.wording import truncate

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
    if isinstance(value, range):  # of the values that a check allows
        return f"{value[0]:_}…{value[-1]:_}"
    return shorten(f"{value:_}" if type(value) is int else repr(value))


def shorten(text: str) -> str:
    """Cut a value's text so that it fits on a line."""
    return truncate(text, MAX_VALUE_CHARS + len("…"))


def write_time(value: Any) -> str:
    """Write a time or a duration for a sentence."""
    return f"{value:,} ms" if type(value) is int else f"`{write_value(value)}`"


def write_field(name: str, value: Any) -> str:
    """Write the value of a job's field for a sentence."""
    return write_time(value) if name in {"run_at", "lease_until", "failed_at"} else f"`{write_value(value)}`"


def write_call(call: Call, *, has_defaults: bool = True) -> str:
    """Write a call, without the arguments that have their default values, if its method `has_defaults`."""
    arguments = [write_value(argument) for argument in call.args]
    match call.method, call.args:
        case "keep", (method, *_):
            return f"kept = {method}({', '.join(arguments[1:])})"
        case "kept", _:
            return "kept"
        case "__init__", _:
            return "# power cut"
        case "submit", (_, _, deadline):
            arguments[2:] = [f"deadline={write_value(deadline)}"] if deadline is not None else []
        case "submit", (_, _, priority, run_at) if has_defaults:
            del arguments[2:]
            if priority:
                arguments.append(f"priority={priority}")
            if run_at is not None:
                arguments.append(f"run_at_millis={run_at:_}")
    arguments += [f"{name}={write_value(value)}" for name, value in call.options.items()]
    return f"{call.method}({', '.join(arguments)})"


def write_result(call: Call, replay: Replay) -> str:
    """Write what a call returned or raised, with only the telling fields of a record."""
    if call.error:
        return "deadlocks" if "WaitsForEver" in call.reply.get("ancestors", ()) else f"raises {call.error}"
    if call.method == RESTART:
        return "JobQueue(…, store=store)"
    if call is replay.moments[-1].call and replay.mismatch and replay.mismatch.name in get_fields(call.value):
        return f"{call.value.name}({replay.mismatch.name}={write_value(replay.mismatch.got)}, …)"
    if call.method == "renew" and "lease_until" in get_fields(call.value):
        return f"{call.value.name}(lease_until={write_value(call.value.fields['lease_until'])}, …)"
    if call.lease and (share := write_share(call.job_id, replay)) and not replay.moments[-1].same_token:
        return f"{call.value.name}({write_value(call.job_id)}, …)  # {share}"
    return abbreviate(call.value)


def write_share(job_id: str, replay: Replay) -> str:
    """Write the band and the tenant that a job was submitted with, or "" if the queue has no cycle."""
    calls = (moment.call for moment in replay.moments)
    submit = next((call for call in calls if (call.method, call.job_id) == ("submit", job_id)), None)
    if submit is None or "cycle" not in replay.tape.settings:
        return ""
    band = find_band(submit.args[2])
    tenant = submit.options.get("tenant", DEFAULT_TENANT)
    return band if tenant == DEFAULT_TENANT else f"{band} {tenant}"


def abbreviate(value: Any) -> str:
    """Write a lease as its job and token, a view as its status, and a list by its ids or its last record."""
    fields = get_fields(value)
    if isinstance(value, list) and all("id" in get_fields(item) for item in value):
        other_class = next((item.name for item in value if not item.name.endswith("View")), "")
        return _write_views([item.fields["id"] for item in value], other_class)
    if isinstance(value, list) and len(repr(value)) > MAX_VALUE_CHARS and isinstance(value[-1], Record):
        last = ", ".join(map(write_value, value[-1].fields.values()))  # such as a job's history
        return f"[{'…, ' * (len(value) - 1)}{value[-1].name}({last})]"
    if isinstance(value, Record) and {"job_id", "token"} <= fields.keys():
        return f"{value.name}({write_value(fields['job_id'])}, {write_value(fields['token'])}, …)"
    if isinstance(value, Record) and "status" in fields:
        return f"{value.name}(status={write_value(fields['status'])}, …)"
    return write_value(value)


def write_expected(replay: Replay) -> str:
    """Write what the check expected from its last call."""
    last = replay.moments[-1]
    if replay.mismatch and replay.mismatch.name in get_fields(last.call.value):
        name, expected, got = replay.mismatch
        needs_an_int = isinstance(expected, range) and type(got) is not int
        return "an int" if needs_an_int else f"{name}={write_value(expected)}"
    if replay.must_reject:
        is_returned = replay.check.expected in str(last.call.value)
        return "it to be raised" if is_returned else replay.check.expected
    if last.same_token:
        return "a new token"
    if last.call.method == "poll" and last.required.choices and last.call.job_id not in last.required.choices:
        return f"a lease on {' or '.join(last.required.choices)}"
    if replay.mismatch and last.call.method not in {"history", "redrive_many"}:
        return write_wanted_value(replay)
    return "no error" if last.call.error else replay.check.expected


def write_wanted_value(replay: Replay) -> str:
    """Write the value that the check has compared its last result with."""
    name, wanted, _ = replay.mismatch or ("", None, None)
    if name in {TURN, SPREAD}:  # no single value is right, so the check has words for it
        return str(wanted)
    lists_views = replay.moments[-1].call.method == "dead_letters" and replay.tape.class_name == "JobQueue"
    if lists_views and isinstance(wanted, list):  # the check has compared their ids
        return _write_views(wanted)
    return write_value(wanted)


def _write_views(job_ids: list[Any], other_class: str = "") -> str:
    kind = f"{other_class} objects" if other_class else "views of"
    return f"[{kind} {', '.join(map(str, job_ids))}]" if job_ids else "[]"
