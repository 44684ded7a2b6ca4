"""Chooses the first wrong call of a replay, and writes one sentence and one hint about it.

A sentence says only what was seen and what the rules require.
"""

from dataclasses import replace

from exercises.grader.judging.records import HANG_LABELS, Verdict
from exercises.harness.oracle import DEAD, EXPIRED, PENDING, RUNNING, Job
from exercises.replay.comparing import Difference, Moment, Replay, is_same
from exercises.replay.hints import (
    Finding,
    find_overlooked_job,
    point_to_attempts_test,
    point_to_expiry,
    point_to_id,
)
from exercises.replay.notation import abbreviate, write_field, write_time, write_value
from exercises.replay.observing import REPORTS, get_fields
from exercises.replay.pointing import find_dropped_rankings, find_lines, find_sorting_lines
from exercises.replay.rules import PRIORITY_TASK, list_required_fields


def find_mistake(replay: Replay, advice: str = "") -> Finding:
    """Return the first thing that went wrong in a replay. `advice` replaces the hint about its last call."""
    if replay.check.verdict is Verdict.NOT_ATTEMPTED:
        return _describe_first_submit(replay)
    for moment in replay.moments[:-1]:
        if finding := _find_lost_job(moment) or _find_repeated_token(replay, moment):
            return finding
        if moment.differences:
            return _find_unstored_lease(replay, moment) or _describe_difference(
                replay, moment, moment.differences[0]
            )
    last = replay.moments[-1]
    finding = _find_unstored_lease(replay, last) or _find_abnormal_end(replay) or _describe_wrong_result(replay)
    return replace(finding, hint=advice or finding.hint)


# -- the state after a call -------------------------------------------------------------------------------


def _describe_first_submit(replay: Replay) -> Finding:
    """Describe what `submit` has done, in a check that has stopped because `view` isn't written."""
    moment = replay.moments[0]
    job_id = moment.call.job_id
    stored = moment.sight.get_stored(job_id)
    returned = f"Your `submit` returned `{write_value(job_id)}`"
    if not stored:
        hint = "No object with that id and a `status` was found. Does `submit` store a `Job` in `self.jobs`?"
        return Finding(moment, f"{returned}.", hint, job_id)
    if (place := moment.sight.stored[job_id].place) != f'self.jobs["{job_id}"]':
        hint = f'The job is in `{place}`, but the task asks for `self.jobs["{job_id}"]`.'
        return Finding(moment, f"{returned}.", hint, job_id)

    job_type, payload, *_ = moment.call.args
    required = list_required_fields(moment.required.after[job_id], task=1)
    for name, wanted in {"type": job_type, "payload": payload, **required}.items():
        if name in stored and not is_same(stored[name], wanted):
            hint = f"The job's `{name}` is `{write_value(stored[name])}`, but must be `{write_value(wanted)}`."
            return Finding(moment, f"{returned}.", hint, job_id)
    hint = "The checks read a job through `view`, so none can pass before you've written it."
    return Finding(moment, f"{returned}, and stored a `PENDING` job.", hint, job_id, is_credit=True)


def _find_lost_job(moment: Moment) -> Finding | None:
    job_id = min(moment.sight.unknown - moment.sight.stored.keys(), default="")
    if job_id in moment.sight.earlier:
        sentence = f"After `{moment.call.method}`, {job_id} is gone from your queue, so `view` can't find it."
        return Finding(moment, sentence, "A queue must keep every job. Which marked line removes it?", job_id)
    if job_id and moment.call.method == "submit":
        sentence = f"`submit` returned `{write_value(job_id)}`, but your `view` can't find that job afterwards."
        return Finding(moment, sentence, "Which line stores the new job in `self.jobs`, under its id?", job_id)
    return None


def _find_repeated_token(replay: Replay, moment: Moment) -> Finding | None:
    call = moment.call
    if moment.same_token is None:
        return None
    earlier = f"{moment.same_token.args[0]}'s earlier lease on {moment.same_token.job_id}"
    token = write_value(call.lease["token"])
    sentence = f"`poll` gave {call.args[0]} the token `{token}`, but {earlier} already had it."
    hint = (
        "Every lease must have a new token. What is yours made of, and what changes from one poll to the next?"
    )
    return Finding(moment, sentence, hint, call.job_id).point_to(replay.source, "sets", "token")


def _find_unstored_lease(replay: Replay, wrong: Moment) -> Finding | None:
    """Return a finding if an earlier poll left its job with a `lease_until` or `token` that explains `wrong`.

    A queue may keep its leases elsewhere, so such a field is no mistake by itself.
    """
    job_id = wrong.differences[0].job_id if wrong.differences else wrong.call.job_id
    job_id = job_id or next(iter(wrong.required.choices), "")
    polls = [call for call in replay.list_polls(job_id, wrong) if call is not wrong.call]
    if not polls:
        return None
    poll = next(moment for moment in replay.moments if moment.call is polls[-1])
    stored = poll.sight.get_stored(job_id)
    now = wrong.call.now

    token = poll.call.lease.get("token")
    is_token_rejected = wrong.call.method in REPORTS and wrong.call.args[1] == token and bool(wrong.call.error)
    expiry = poll.call.now + poll.call.args[1]
    stored_expiry = stored.get("lease_until")
    if not isinstance(stored_expiry, int | float):
        stored_expiry = expiry
    has_expired = wrong.sight.get_job(job_id).get("last_error") == EXPIRED or bool(wrong.call.lease)
    if is_token_rejected and not replay.must_reject and stored.get("token", token) != token:
        name, given, effect = "token", token, f"`{wrong.call.method}` rejected that token"
    elif stored_expiry <= now < expiry and (has_expired or is_token_rejected):
        name, given, effect = "lease_until", expiry, f"the lease was already over at {write_time(now)}"
    elif expiry <= now < stored_expiry:
        name, given, effect = "lease_until", expiry, f"the lease still hadn't expired at {write_time(now)}"
    else:
        return None
    if not wrong.sight.may_have_read(job_id, name):
        return None

    values = f"{write_field(name, stored[name])} instead of the lease's {write_field(name, given)}"
    sentence = f"After `poll`, {job_id}'s `{name}` is {values}, and {effect}."
    hint = f"The job and its `Lease` must have the same `{name}`. What does `poll` store in the job?"
    finding = Finding(poll, sentence, hint, job_id, difference=Difference(job_id, name, stored[name], given))
    return finding.point_to(replay.source, "sets", name)


def _describe_difference(replay: Replay, moment: Moment, difference: Difference) -> Finding:
    job_id, name, actual, required = difference
    job = moment.required.after[job_id]
    method = moment.call.method
    if _has_missed_expiry(moment, job_id):
        sentence = (
            f"The lease on {job_id} expired at {write_time(job.ended_at)}, but `{method}` at "
            f"{write_time(moment.call.now)} left the job `RUNNING`."
        )
        return point_to_expiry(replay, Finding(moment, sentence, "", job_id))
    if finding := _find_wrong_expiry(replay, moment, job_id):
        return finding

    source = "" if job_id in moment.sight.stored else "`view` says "
    values = f"is {write_field(name, actual)}, but it should be {write_field(name, required)}"
    sentence = f"After `{method}`, {source}{job_id}'s `{name}` {values}"
    ended = "its lease expired" if job.last_error == EXPIRED else f"attempt {job.attempts} failed"
    if name == "run_at" and job.last_error is not None and job.attempts and job.status == PENDING:
        backoff = write_time(job.run_at - job.ended_at)
        sentence += f": {ended} at {write_time(job.ended_at)}, and the backoff is {backoff}"
    elif name == "status" and DEAD in (actual, required) and method in {"poll", "fail"}:
        if job.last_error == EXPIRED:
            ended += f" in attempt {job.attempts}"
        sentence += f": {ended}, and `max_attempts` is {replay.policy[0]}"
        return point_to_attempts_test(
            replay, Finding(moment, f"{sentence}.", "", job_id, difference=difference)
        )

    finding = Finding(moment, f"{sentence}.", "Where does that value come from?", job_id, difference=difference)
    finding = finding.point_to(replay.source, "sets", name)
    earlier = moment.sight.get_earlier(job_id)
    if not finding.lines and name in earlier and is_same(earlier[name], actual):
        return replace(finding, hint=f"This call didn't change {job_id}'s `{name}`. Where should it do that?")
    return finding


def _has_missed_expiry(moment: Moment, job_id: str) -> bool:
    """Return whether the learner's job is still in the attempt whose lease has expired."""
    job = moment.required.before.get(job_id)
    held = moment.sight.get_job(job_id)
    if job is None or job.last_error != EXPIRED or job.status == RUNNING:
        return False
    earlier = moment.sight.get_earlier(job_id)
    has_noticed = held.get("last_error") == EXPIRED and earlier.get("last_error") != EXPIRED
    return held.get("status") == RUNNING and held.get("attempts") == job.attempts and not has_noticed


def _find_wrong_expiry(replay: Replay, moment: Moment, job_id: str) -> Finding | None:
    """Return a finding if the call has expired a lease whose time isn't up, or that has already ended."""
    job = moment.required.before.get(job_id)
    earlier = moment.sight.get_earlier(job_id)
    is_expired = moment.sight.get_job(job_id).get("last_error") == EXPIRED
    if not (job and earlier and is_expired) or EXPIRED in (job.last_error, earlier.get("last_error")):
        return None
    now = write_time(moment.call.now)
    expired = f"`{moment.call.method}` at {now} expired a lease on {job_id}"
    if job.status == RUNNING:
        sentence = f"{expired}, but that lease lasts until {write_time(job.lease_until)}."
        hint = f"What does your test give for {write_time(job.lease_until)}, when the time is {now}?"
    else:
        sentence = f"{expired}, but the job was `{job.status}` and had no lease."
        hint = "Which jobs does your code test for an expired lease?"
    return Finding(moment, sentence, hint, job_id).point_to(replay.source, "tests", "lease_until")


# -- the result of the last call --------------------------------------------------------------------------


def _find_abnormal_end(replay: Replay) -> Finding | None:
    """Return a finding if the last call hung, raised an error that it shouldn't, or forgot to return."""
    check = replay.check
    moment = replay.moments[-1]
    call = moment.call
    if check.how.startswith(HANG_LABELS):
        lines = (check.line.number,) if check.line else ()
        hint = "Does every call release the lock? Does a method that holds it call another that needs it?"
        return Finding(moment, f"In `{call.method}`, {check.got}.", hint, call.job_id, lines)
    if check.cause or (call.error and not replay.must_reject):
        sentence = check.cause or f"This call to `{call.method}` is valid, but it raised `{call.error}`."
        if check.line is None or not call.error:
            return Finding(moment, sentence, "Follow the marked lines. Where does this call end?", call.job_id)
        hint = f"Line {check.line.number} raised the error."
        if call.error != "NameError":
            hint += " Which values does the call have when it gets there?"
        return Finding(moment, sentence, hint, call.job_id, (check.line.number,))
    return None


def _describe_wrong_result(replay: Replay) -> Finding:
    moment = replay.moments[-1]
    call = moment.call
    if replay.must_reject:
        return _describe_missing_rejection(replay)
    if call.method == "poll" and call.value is None and moment.required.choices:
        return _describe_empty_poll(replay)
    if call.job_id in moment.required.before and call.lease and call.job_id not in moment.required.choices:
        return _describe_wrong_job(replay)
    if call.method != "kept" and moment.differences:
        return _describe_difference(replay, moment, moment.differences[0])
    return _find_repeated_token(replay, moment) or _describe_wrong_value(replay)


def _describe_wrong_value(replay: Replay) -> Finding:
    check = replay.check
    moment = replay.moments[-1]
    call = moment.call
    if call.method == "kept":
        sentence = f"A result that your queue returned earlier has changed since: it has {check.got} now."
        return Finding(
            moment, sentence, "Does your method return a new object, or one that the queue keeps using?"
        )

    if replay.mismatch and replay.mismatch.name in get_fields(call.value):
        name, expected, got = replay.mismatch
        sentence = (
            f"`{call.method}` returned `{name}={write_value(got)}`, but it should be `{write_value(expected)}`."
        )
    else:
        method = call.args[0] if call.method == "keep" else call.method
        expected = f"`{write_value(replay.mismatch.expected)}`" if replay.mismatch else check.expected
        sentence = f"`{method}` returned `{abbreviate(call.value)}`, but the check expected {expected}."
    if call.method == "submit":
        return point_to_id(replay, Finding(moment, sentence, "", call.job_id))
    name, _, got = replay.mismatch or ("", None, None)
    stored = moment.sight.get_stored(call.job_id)
    if name in stored and is_same(stored[name], got):
        hint = f"The job holds the same wrong `{name}`. Step through the calls: which one stored it?"
        finding = Finding(moment, sentence, "Where does that value come from?", call.job_id)
        finding = finding.point_to(replay.source, "sets", name)
        return finding if finding.lines else replace(finding, hint=hint)
    if check.line is None:
        return Finding(moment, sentence, "Where does that result come from?", call.job_id)
    hint = f"Line {check.line.number} returned that result. Where does each of its values come from?"
    return Finding(moment, sentence, hint, call.job_id, (check.line.number,))


def _describe_empty_poll(replay: Replay) -> Finding:
    moment = replay.moments[-1]
    call = moment.call
    job = moment.required.before[moment.required.choices[0]]
    tests_run_at = not moment.sight.ran.isdisjoint(find_lines(replay.source, "tests", "run_at"))
    run_at = moment.sight.get_job(job.id).get("run_at")
    # A check of an earlier task has no rule for `run_at`, but it explains why `poll` has skipped the job.
    is_held_back = tests_run_at and isinstance(run_at, int | float) and run_at > call.now
    is_wrong = any((wrong.job_id, wrong.name) == (job.id, "run_at") for wrong in moment.differences)
    if (is_held_back or is_wrong) and not _has_missed_expiry(moment, job.id):
        first = next(first for first in replay.moments if first.sight.get_job(job.id).get("run_at") == run_at)
        return _describe_difference(replay, first, Difference(job.id, "run_at", run_at, job.run_at))

    is_any_waiting = any(other.run_at > call.now for other in moment.required.before.values())
    has_read_run_at = tests_run_at and moment.sight.may_have_read(job.id, "run_at")
    why = f"{job.id} is `PENDING` and ready"
    if job.last_error == EXPIRED and job.run_at <= job.ended_at:
        why = f"The lease on {job.id} expired at {write_time(job.ended_at)}"
    elif job.run_at == call.now and has_read_run_at and not is_any_waiting:
        why = f"{job.id} is ready, because its `run_at` is exactly now"
    sentence = f"{why}, but `poll` at {write_time(call.now)} returned `None` instead of a lease."
    if _has_missed_expiry(moment, job.id):
        return point_to_expiry(replay, Finding(moment, sentence, "", job.id))

    if overlooked := find_overlooked_job(replay, Finding(moment, sentence, "", job.id), job.id, "status"):
        return overlooked
    hint = f"Follow the marked lines with {job.id}'s fields. Which test rules the job out?"
    if moment.sight.get_earlier(job.id).get("status") == RUNNING:
        hint = f"This call did expire the lease. Does it pick a job after that, and what rules {job.id} out?"
    finding = Finding(moment, sentence, hint, job.id)
    return finding.point_to(replay.source, "tests", "run_at" if has_read_run_at else "status")


def _describe_wrong_job(replay: Replay) -> Finding:
    moment = replay.moments[-1]
    call = moment.call
    got = moment.required.before[call.job_id]
    if finding := _find_wrong_expiry(replay, moment, got.id):
        return finding

    gave = f"`poll` at {write_time(call.now)} gave {got.id} to {call.args[0]}"
    hint = f"Follow the marked lines with {got.id}'s fields. Which test should rule the job out?"
    name = "status"
    if got.status == RUNNING:
        why = f"{got.hand_out}'s lease on it lasts until {write_time(got.lease_until)}"
    elif got.status != PENDING:
        why = f"the job should be `{got.status}` by then"
    elif got.run_at > call.now:
        why = f"the job isn't ready until {write_time(got.run_at)}"
        name = "run_at"
    else:
        return _describe_wrong_order(replay, gave)
    if got.status != RUNNING and moment.sight.get_earlier(got.id).get("status") == RUNNING:
        why = f"its lease expired at {write_time(got.ended_at)}, and {why}"
        hint = "What must happen to a job when its lease expires? Which marked lines do that?"
        name = "max_attempts" if got.status == DEAD else name
    return Finding(moment, f"{gave}, but {why}.", hint, got.id).point_to(replay.source, "tests", name)


def _describe_wrong_order(replay: Replay, gave: str) -> Finding:
    moment = replay.moments[-1]
    first = moment.required.before[moment.required.choices[0]]
    got = moment.required.before[moment.call.job_id]
    if first.priority != got.priority:
        why = f"its priority is {first.priority}, and {got.id}'s is {got.priority}"
    elif first.run_at != got.run_at:
        why = f"it has the same priority, and its `run_at` of {write_time(first.run_at)} is earlier"
    else:
        why = "it was submitted first"
    sentence = f"{gave}, but {first.id} must go first: {why}."
    for number, function in find_dropped_rankings(replay.source).items():
        if number in moment.sight.ran:
            hint = f"Line {number} calls `{function}`, which changes no list. Where does its result go?"
            return Finding(moment, sentence, hint, got.id, (number,))
    if overlooked := find_overlooked_job(replay, Finding(moment, sentence, "", got.id), first.id, "status"):
        return overlooked
    rivals = f"{first.id} and {got.id}"
    if replay.check.task >= PRIORITY_TASK:
        rivals = " and ".join(
            f"{job.id} (`priority` {job.priority}, `run_at` {write_time(job.run_at)})" for job in (first, got)
        )
    lines = [number for number in find_sorting_lines(replay.source) if number in moment.sight.ran]
    if len(lines) != 1:
        hint = f"Follow the marked lines with {rivals}. Which comparison lets {got.id} win?"
        return Finding(moment, sentence, hint, got.id)
    hint = f"Line {lines[0]} ranks the jobs. Work out its key for {rivals}. Which one wins?"
    return Finding(moment, sentence, hint, got.id, tuple(lines))


def _describe_missing_rejection(replay: Replay) -> Finding:
    moment = replay.moments[-1]
    call = moment.call
    expected = replay.check.expected
    why, name = _explain_rejection(replay)
    did = f"raised `{call.error}`" if call.error else f"returned `{abbreviate(call.value)}`"
    sentence = f"{why}, so `{call.method}` should raise `{expected}`, but it {did}."
    if call.error and replay.check.line:
        number = replay.check.line.number
        hint = f"Line {number} raised that error. Which test led there, and is it right for this call?"
        return Finding(moment, sentence, hint, call.job_id, (number,))
    if name == "lease_until":
        return point_to_expiry(replay, Finding(moment, sentence, "", call.job_id))
    hint = f"Follow the marked lines with this call's values. Which test should lead to `raise {expected}`?"
    return Finding(moment, sentence, hint, call.job_id).point_to(replay.source, "tests", name)


def _explain_rejection(replay: Replay) -> tuple[str, str]:
    """Return why the last call is invalid, and the argument or field that shows it."""
    moment = replay.moments[-1]
    call = moment.call
    if call.method == "submit":
        return "The `type` is blank", "type"
    if call.method == "poll":
        if call.args[1] <= 0:
            return f"`lease_millis` is {call.args[1]}", "lease_millis"
        return "The `worker_id` is blank", "worker_id"
    if call.job_id not in moment.required.before:
        return f"No job has the id `{write_value(call.job_id)}`", "job_id"

    job = moment.required.before[call.job_id]
    if call.method not in REPORTS:
        return f"{job.id} is `{job.status}`", "status"
    return _explain_invalid_report(replay, job)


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
