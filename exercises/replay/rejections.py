"""Writes the finding about a call that should have raised an error."""

from exercises.harness.oracle import EXPIRED, RUNNING, Job
from exercises.replay.comparing import Replay
from exercises.replay.hints import (
    Finding,
    find_wrong_status_argument,
    point_to_expiry,
)
from exercises.replay.notation import abbreviate, write_time, write_value
from exercises.replay.observing import REPORTS, Call
from exercises.replay.pointing import Place


def describe_missing_rejection(replay: Replay) -> Finding:
    """Describe a last call that has raised no error, or the wrong one."""
    moment = replay.moments[-1]
    call = moment.call
    expected = replay.check.expected
    why, name = _explain_rejection(replay) if moment.required.is_known else ("", "")
    did = f"raised `{call.error}`" if call.error else f"returned `{abbreviate(call.value)}`"
    sentence = f"`{call.method}` should raise `{expected}`, but it {did}."
    if why:
        sentence = f"{why}, so {sentence}"
    if call.error and replay.check.line:
        line = replay.check.line
        hint = f"Line {line.number} raised `{call.error}`. Where should this call raise `{expected}`?"
        return Finding(moment, sentence, hint, call.job_id, (line.number,), method=line.function)
    if name == "lease_until":
        return point_to_expiry(replay, Finding(moment, sentence, "", call.job_id))

    run = moment.sight.run
    tests = run.list_argument_tests(name) or run.list_readiness_tests(call.job_id, name)
    if tests:
        hint = f"Why doesn't this call raise `{expected}`?"
        finding = Finding(moment, sentence, hint, call.job_id)
        return find_wrong_status_argument(finding, tests[-1]) or finding.point_to(
            Place.of(*tests), f"tests `{name}`"
        )
    if untested := run.find_untested_argument(name, expected):
        start, parameter = untested
        hint = f"`{start.function}` gets `{name}` as its `{parameter}`. Are the arguments in the right order?"
        return Finding(moment, sentence, hint, call.job_id).point_to(Place.of(run.steps[start.caller]))
    hint = f"Which condition in your code should make this call raise `{expected}`?"
    others = run.list_readiness_tests(call.job_id, "status", "token")  # the missing test belongs beside these
    return Finding(moment, sentence, hint, call.job_id, method=Place.of(*others).function)


def _explain_rejection(replay: Replay) -> tuple[str, str]:
    """Return why the last call is invalid, and the argument or field that shows it."""
    moment = replay.moments[-1]
    call = moment.call
    if call.method in {"submit", "poll"}:
        return _explain_bad_argument(call)
    if call.job_id not in moment.required.before:
        return f"No job has the id `{write_value(call.job_id)}`", "job_id"

    job = moment.required.before[call.job_id]
    if call.method not in REPORTS:
        return f"{job.id} is `{job.status}`", "status"
    return _explain_invalid_report(replay, job)


def _explain_bad_argument(call: Call) -> tuple[str, str]:
    name = "type" if call.method == "submit" else "worker_id"
    if call.method == "poll" and call.args[1] <= 0:
        return f"`lease_millis` is {call.args[1]}", "lease_millis"
    if not call.args[0].strip():
        return f"The `{name}` is blank", name
    if "request_key" in call.options:
        return "An earlier request has this key, but a different type or payload", ""
    return "", ""


def _explain_invalid_report(replay: Replay, job: Job) -> tuple[str, str]:
    moment = replay.moments[-1]
    call = moment.call
    polls = [poll for poll in replay.list_polls(job.id, moment) if poll.lease.get("token") == call.args[1]]
    if not polls:
        return f"No lease on {job.id} has had the token `{write_value(call.args[1])}`", "token"
    lease = f"{polls[-1].args[0]}'s lease on {job.id}"
    if job.status == RUNNING:
        return f"{lease} has ended, and {job.hand_out} has the job with a new token", "token"
    if job.last_error == EXPIRED and moment.sight.get_earlier(job.id).get("status") == RUNNING:
        is_unnoticed = moment.sight.get_job(job.id).get("last_error") != EXPIRED
        return f"{lease} expired at {write_time(job.ended_at)}", "lease_until" if is_unnoticed else "status"
    return f"{lease} has ended, and the job is `{job.status}`", "status"
