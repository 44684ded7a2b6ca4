"""Writes the findings about the state in which a call has left a job, such as a wrong field or a lost job."""

from dataclasses import replace

from exercises.harness.oracle import DEAD, EXPIRED, PENDING, RUNNING, Job
from exercises.replay.comparing import Difference, Moment, Replay, is_same
from exercises.replay.hints import (
    Finding,
    find_leftover_job,
    point_to_attempts_test,
    point_to_expiry,
    point_to_value,
)
from exercises.replay.notation import write_field, write_time, write_value
from exercises.replay.observing import REPORTS
from exercises.replay.origins import WrongValue, find_field_origin, find_result_origin
from exercises.replay.pointing import Place, list_attributes

# The rule behind a field's right value, by the method that sets the field.
RULES = {
    ("submit", "run_at"): "a job is ready at `run_at_millis`, or immediately if that is `None`",
    ("submit", "attempts"): "a new job has had no attempt",
    ("poll", "attempts"): "each lease adds one attempt",
    ("poll", "lease_until"): "a lease expires `lease_millis` after its poll",
    ("renew", "lease_until"): "a renewed lease lasts `lease_millis` from now, but never gets shorter",
    ("fail", "last_error"): "a job keeps the error of its latest failed attempt",
    ("retry_dead", "attempts"): "a redriven job starts again without attempts",
    ("retry_dead", "run_at"): "a redriven job is ready from the time of the redrive",
}


def find_lost_job(moment: Moment) -> Finding | None:
    """Return a finding if the queue has lost a job during a call, or has never stored it."""
    sight = moment.sight
    job_id = min(sight.unknown - sight.stored.keys(), default="")
    if job_id in sight.earlier:
        sentence = f"After `{moment.call.method}`, {job_id} is gone from your queue, so `view` can't find it."
        return Finding(moment, sentence, "A queue must keep every job. Which line removes this one?", job_id)

    job_id = moment.call.job_id
    if moment.call.method != "submit" or job_id not in sight.unknown:
        return None
    sentence = f"`submit` returned `{write_value(job_id)}`, but your `view` can't find that job afterwards."
    if job_id not in sight.stored:
        return Finding(moment, sentence, "Which line stores the new job in your queue, under its id?", job_id)
    place = sight.stored[job_id].place
    if not place.startswith("self.jobs[") or place.endswith(f'["{job_id}"]'):  # `view` can be what's wrong
        return None
    finding = Finding(moment, sentence, "Under which key does `view` look for it?", job_id)
    writers = [step for step, _ in sight.run.list_changes(job_id, "status")[:1]]
    return finding.point_to(Place.of(*writers), f"stores the job in `{place}`")


def find_repeated_token(replay: Replay, moment: Moment) -> Finding | None:
    """Return a finding if a poll has returned an earlier lease's token."""
    call = moment.call
    if moment.same_token is None:
        return None
    earlier = f"{moment.same_token.args[0]}'s earlier lease on {moment.same_token.job_id}"
    token = call.lease["token"]
    sentence = f"`poll` gave {call.args[0]} the token `{write_value(token)}`, but {earlier} already had it."
    finding = Finding(moment, sentence, "Each lease needs a new token. What changes in yours?", call.job_id)

    sight = moment.sight
    place = find_field_origin(sight.run, call.job_id, WrongValue("token", token, ()))
    if not place.lines:
        place = find_result_origin(sight.run, WrongValue("token", token, list(call.lease)))
    first = next(other for other in replay.moments if other.call is moment.same_token)
    for name in list_attributes(replay.source, place.lines):
        if (count := sight.outlines.get(name, "")).isdigit() and first.sight.outlines.get(name) == count:
            hint = f"Your token uses `self.{name}`, which was {count} after both polls. Where should it change?"
            return replace(finding, hint=hint, method=place.function)
    return finding.point_to(place, "builds the token")


def find_unstored_lease(replay: Replay, wrong: Moment) -> Finding | None:
    """Return a finding if an earlier poll left its job with a `lease_until` or `token` that explains `wrong`.

    A queue may keep its leases elsewhere, so such a field is no mistake by itself.
    """
    job_id = wrong.differences[0].job_id if wrong.differences else wrong.call.job_id
    job_id = job_id or next(iter(wrong.required.choices), "")
    polls = [call for call in replay.list_polls(job_id, wrong) if call is not wrong.call]
    if not polls or job_id not in wrong.required.before:
        return None
    poll = next(moment for moment in replay.moments if moment.call is polls[-1])
    renewals = [
        moment
        for moment in replay.moments[replay.moments.index(poll) : replay.moments.index(wrong)]
        if (moment.call.method, moment.call.job_id, moment.call.error) == ("renew", job_id, "")
    ]
    origin = renewals[-1] if renewals else poll
    stored = origin.sight.get_stored(job_id)
    now = wrong.call.now

    token = poll.call.lease.get("token")
    is_token_rejected = wrong.call.method in REPORTS and wrong.call.args[1] == token and bool(wrong.call.error)
    expiry = origin.required.after[job_id].lease_until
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
    elif "lease_until" not in stored and poll.required.after[job_id].lease_until <= now < expiry:
        return _describe_ignored_renewal(origin, wrong, job_id) if has_expired or is_token_rejected else None
    else:
        return None
    if not wrong.sight.may_have_read(job_id, name):
        return None

    if renewals and name == "lease_until":
        return _describe_wrong_renewal(replay, renewals, job_id)
    method = origin.call.method
    values = f"{write_field(name, stored[name])} instead of the lease's {write_field(name, given)}"
    sentence = f"After `{method}`, {job_id}'s `{name}` is {values}, and {effect}."
    difference = Difference(job_id, name, stored[name], given)
    return point_to_value(replay, Finding(origin, sentence, "", job_id, difference=difference), difference)


def _describe_wrong_renewal(replay: Replay, renewals: list[Moment], job_id: str) -> Finding:
    """Describe the first of a lease's renewals that has left the wrong `lease_until`, as the last one has."""
    for renewal in renewals:
        actual = renewal.sight.get_stored(job_id).get("lease_until")
        required = renewal.required.after[job_id].lease_until
        if actual != required:
            break
    sentence = (
        f"After `renew` at {write_time(renewal.call.now)}, {job_id}'s `lease_until` is {write_time(actual)}, "
        f"but it should be {write_time(required)}."
    )
    difference = Difference(job_id, "lease_until", actual, required)
    return point_to_value(replay, Finding(renewal, sentence, "", job_id, difference=difference), difference)


def _describe_ignored_renewal(renewal: Moment, wrong: Moment, job_id: str) -> Finding:
    expiry = write_time(renewal.required.after[job_id].lease_until)
    sentence = (
        f"After `renew`, the lease on {job_id} must last until {expiry}, "
        f"but `{wrong.call.method}` at {write_time(wrong.call.now)} treated the lease as expired."
    )
    hint = "Where does `renew` store the new expiry time, and does this call read it from there?"
    return Finding(wrong, sentence, hint, job_id)


def describe_missed_expiry(replay: Replay, moment: Moment, job_id: str) -> Finding:
    """Describe a call that has left a job running after its lease's expiry time."""
    expiry = write_time(moment.required.before[job_id].ended_at)
    sentence = (
        f"The lease on {job_id} expired at {expiry}, but `{moment.call.method}` at "
        f"{write_time(moment.call.now)} left the job `RUNNING`."
    )
    return point_to_expiry(replay, Finding(moment, sentence, "", job_id))


def describe_difference(replay: Replay, moment: Moment, difference: Difference) -> Finding:
    """Describe a job's wrong field after a call, with the rule behind the right value if there is one."""
    job_id, name, actual, required = difference
    job = moment.required.get_ended(job_id)
    method = moment.call.method
    if has_missed_expiry(moment, job_id):
        return describe_missed_expiry(replay, moment, job_id)
    if finding := find_wrong_expiry(replay, moment, job_id):
        return finding

    source = "" if job_id in moment.sight.stored else "`view` says "
    values = f"is {write_field(name, actual)}, but it should be {write_field(name, required)}"
    sentence = f"After `{method}`, {source}{job_id}'s `{name}` {values}"
    ended = "its lease expired" if job.last_error == EXPIRED else f"attempt {job.attempts} failed"
    if name == "run_at" and job.last_error is not None and job.attempts and job.status == PENDING:
        delay = "`rest_millis`" if "rest_millis" in replay.tape.settings else "the backoff"
        sentence += (
            f": {ended} at {write_time(job.ended_at)}, and {delay} is {write_time(job.run_at - job.ended_at)}"
        )
    elif name == "status" and DEAD in (actual, required) and _has_ended_attempt(moment, job):
        return _explain_retry_decision(replay, Finding(moment, sentence, "", job_id, difference=difference))
    elif (method, name, actual) == ("fail", "last_error", None) and moment.call.args[-1] is None:
        sentence += ": that's what `fail` records if its `error` is `None`"
    elif rule := RULES.get((method, name)):
        sentence += f": {rule}"
    elif name == "last_error" and is_same(moment.sight.get_earlier(job_id).get(name, ...), required):
        sentence += ": only a failed attempt changes it"
    return point_to_value(
        replay, Finding(moment, f"{sentence}.", "", job_id, difference=difference), difference
    )


def _has_ended_attempt(moment: Moment, job: Job) -> bool:
    has_expired = job.last_error == EXPIRED and moment.sight.get_earlier(job.id).get("status") == RUNNING
    return has_expired or (moment.call.method in {"poll", "fail"} and job.last_error is not None)


def _explain_retry_decision(replay: Replay, finding: Finding) -> Finding:
    """Complete the finding's sentence with the reason why its job must be dead, or must be retried."""
    job = finding.moment.required.get_ended(finding.job_id)
    settings = replay.tape.settings
    if job.dead_reason == "permanent":
        why, name = "the failure is permanent", "permanent"
    elif job.deadline is not None and job.dead_reason != "attempts_exhausted":
        retry_at = write_time(job.ended_at + settings.get("rest_millis", 0))
        why, name = (
            f"a retry would start at {retry_at}, and the deadline is {write_time(job.deadline)}",
            "deadline",
        )
    else:
        ended = f"attempt {job.attempts} failed"
        if job.last_error == EXPIRED:
            ended = f"its lease expired in attempt {job.attempts}"
        limit = (
            f"`max_attempts` is {settings['max_attempts']}"
            if "max_attempts" in settings
            else "there is no limit"
        )
        return point_to_attempts_test(replace(finding, sentence=f"{finding.sentence}: {ended}, and {limit}."))
    hint = "How does this call decide between a retry and a dead letter?"
    run = finding.moment.sight.run
    tests = run.list_argument_tests(name) or run.list_tests(job.id, name)
    finding = replace(finding, sentence=f"{finding.sentence}: {why}.", hint=hint)
    return finding.point_to(Place.of(*tests), f"tests `{name}`")


def has_missed_expiry(moment: Moment, job_id: str) -> bool:
    """Return whether the learner's job is still in the attempt whose lease has expired."""
    job = moment.required.before.get(job_id)
    held = moment.sight.get_job(job_id)
    if job is None or job.last_error != EXPIRED or job.status == RUNNING:
        return False
    earlier = moment.sight.get_earlier(job_id)
    has_noticed = held.get("last_error") == EXPIRED and earlier.get("last_error") != EXPIRED
    return held.get("status") == RUNNING and held.get("attempts") == job.attempts and not has_noticed


def find_wrong_expiry(replay: Replay, moment: Moment, job_id: str) -> Finding | None:
    """Return a finding if the call has expired a lease whose time isn't up, or that has already ended."""
    job = moment.required.before.get(job_id)
    earlier = moment.sight.get_earlier(job_id)
    is_expired = moment.sight.get_job(job_id).get("last_error") == EXPIRED
    if not (job and earlier and is_expired) or EXPIRED in (job.last_error, earlier.get("last_error")):
        return None
    tests = moment.sight.run.list_tests(job_id, "lease_until")
    held = moment.sight.get_job(job_id)
    has_only_error = all(held.get(name) == earlier.get(name) for name in ("status", "attempts"))
    if has_only_error and (job.status == RUNNING or not tests):  # no test of the lease has led to that error
        return None
    now = write_time(moment.call.now)
    expired = f"`{moment.call.method}` at {now} expired a lease on {job_id}"
    if job.status == RUNNING:
        sentence = f"{expired}, but that lease lasts until {write_time(job.lease_until)}."
        hint = f"What does your condition give for {write_time(job.lease_until)}, when the time is {now}?"
    else:
        sentence = f"{expired}, but the job was `{job.status}` and had no lease."
        hint = "Which jobs does your code test for an expired lease?"
    finding = Finding(moment, sentence, hint, job_id)
    is_unchecked = job.status != RUNNING and not moment.sight.run.list_tests(job_id, "status")
    leftover = find_leftover_job(replay, finding) if is_unchecked else None
    return leftover or finding.point_to(Place.of(*tests), "tests `lease_until`")
