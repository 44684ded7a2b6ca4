"""Reads a run of the lesson's puzzle, and says what the queue or the worker did wrong.

A run's `Trace` has a *note* for each call and each process event. A *stall* is a pause caused by a busy
computer. The server handled each call between its note's `at` and `ended_at`. A sentence about time uses
whichever of the two favors the learner, so a stall in between can't make the sentence false.
"""

from collections.abc import Iterator
from dataclasses import dataclass

from lesson.props.your_queue_for_real.trace import Trace, TraceNote
from lesson.puzzles.rounds import format_count, format_duration

MAX_LEASE_MILLIS = 1000
PAGE_MILLIS = 100
_SILENCE_MILLIS = 5000  # a worker that is idle or retries calls far more often
_CALLS_WITH_TOKEN = {"renew", "complete", "fail"}


@dataclass
class _Lease:
    """A job's latest lease, reconstructed from the recorded calls.

    `set_by` is the poll or renewal that set its expiry time.
    """

    token: object
    until: int
    set_by: TraceNote
    is_reported: bool = False


def _pair_events_with_leases(trace: Trace) -> Iterator[tuple[TraceNote, _Lease | None]]:
    """Yield each recorded call or event, together with its job's latest lease at that point."""
    leases: dict[str, _Lease] = {}
    for note in trace.notes:
        lease = leases.get(note.job_id)
        yield note, lease
        if note.is_delivery:
            leases[note.job_id] = _Lease(note.value["token"], note.value["lease_until"], note)
        elif lease is None or note.outcome != "ok":
            continue
        elif note.what == "renew" and note.value["lease_until"] > lease.until:
            lease.until = note.value["lease_until"]
            lease.set_by = note
        elif note.what in {"complete", "fail"}:
            lease.is_reported = True


def iter_queue_faults(trace: Trace) -> Iterator[str]:
    """Yield a sentence for each response of the learner's queue that a correct queue would never give."""
    done = set()
    for note, lease in _pair_events_with_leases(trace):
        if lease is None:
            continue
        job_id = note.job_id
        has_its_token = note.arguments.get("token") == lease.token and not lease.is_reported
        is_surely_valid = not lease.is_reported and note.ended_at < lease.until
        if note.is_delivery and job_id in done:
            yield f"Your queue delivered {job_id} again, although the job was already completed."
        elif note.is_delivery and is_surely_valid:
            yield f"Your queue gave {job_id} to {note.who}, although the job's previous lease hadn't expired."
        elif note.what in _CALLS_WITH_TOKEN:
            call = f"{note.who}'s `{note.what}` for {job_id}"
            if note.outcome == "ok" and not has_its_token:
                yield f"Your queue accepted {call}, although the token wasn't the job's current token."
            elif note.outcome == "ok" and note.at > lease.until:
                yield f"Your queue accepted {call}, although the lease had expired."
            elif note.outcome == "rejected" and has_its_token and is_surely_valid:
                yield f"Your queue rejected {call}, although the lease was still valid."
        if note.what == "complete" and note.outcome == "ok":
            done.add(job_id)
    yield from _iter_lease_expiry_faults(trace)


def _iter_lease_expiry_faults(trace: Trace) -> Iterator[str]:
    granted = [note for note in trace.notes if note.is_delivery] + trace.find("renew", "ok")
    for note in granted:
        millis = note.arguments["lease_millis"]
        if note.value["lease_until"] < note.at + millis:
            yield (
                f"Your queue's `{note.what}` gave a shorter lease than the {format_duration(millis)} "
                "that the worker asked for."
            )

    last_poll_at = max((note.at for note in trace.find("poll", "ok")), default=0)
    for job_id, status in trace.statuses.items():
        ends = [note.value["lease_until"] for note in granted if note.job_id == job_id]
        if status == "RUNNING" and ends and last_poll_at > max(ends):
            yield f"Your queue's `poll` didn't expire the lease on {job_id}, so no worker could retry the job."


def iter_worker_faults(trace: Trace) -> Iterator[str]:
    """Yield a sentence for each mistake of the learner's worker that the recorded calls prove."""
    if too_long := describe_too_long_lease(trace):
        yield too_long
    given = [(note.job_id, note.value["token"]) for note in trace.notes if note.is_delivery]
    for note in trace.find(outcome="rejected"):
        token = note.arguments.get("token")
        if note.what in _CALLS_WITH_TOKEN and (note.job_id, token) not in given:
            yield (
                f"Your worker passed {token!r} as the token to `{note.what}`, "
                f"but the queue never issued that token for {note.job_id}."
            )

    printed = "".join(trace.printed.values())
    for job_id, invoice in trace.invoices.items():
        name = invoice["name"]
        payments = trace.paid.count(name)
        if payments > 1:
            yield f"Your worker paid {name}'s invoice {payments} times. {_explain_double_payment(trace, name)}"
        elif trace.is_done(job_id) and not payments:
            yield (
                f"Your worker completed {name}'s job, but the invoice isn't paid. "
                f"{_explain_unpaid_invoice(trace, name)}"
            )
        for payment in _list_invoice_calls(trace, "pay", name):
            dollars = payment.arguments.get("dollars")
            if payment.value is True and dollars != invoice["dollars"]:
                yield f"Your worker paid {dollars!r} dollars for {name}'s invoice, not {invoice['dollars']}."
        unprinted = [page for page in range(invoice["pages"]) if f"{name}: page {page + 1} of" not in printed]
        if trace.is_done(job_id) and unprinted:
            yield f"Your worker completed {name}'s job without printing {len(unprinted)} of its pages."


def describe_mishandled_job(trace: Trace) -> str:
    """Return a sentence if the worker completed a job with an invalid payload, or never reported its error.

    Otherwise, return "".
    """
    for job_id, name in trace.broken.items():
        if trace.is_done(job_id):
            return (
                f"Your worker completed {name}'s job, although the invoice is broken. "
                "The job now counts as a success, so nobody can find it among the dead letters and redrive it."
            )
        calls = [note for note in trace.notes if note.job_id == job_id]
        has_come_back = sum(call.is_delivery for call in calls) > 1
        has_lost_lease = any(call.outcome == "rejected" for call in calls)  # a stall can cause that
        if has_come_back and not has_lost_lease and not trace.has_failed(job_id):
            return (
                f"Your worker didn't report the error in {name}'s broken invoice before the lease expired. "
                "The queue recorded only “lease expired”, so nobody can see what's wrong with the job."
            )
    return ""


def explain_early_end(trace: Trace) -> str:
    """Return a message that explains why a run ended early.

    If a call raised an error, the message says whether the queue or the worker's arguments were at fault.
    """
    for note in trace.find(outcome="error"):
        millis = note.arguments.get("lease_millis", 1)
        are_strings = all(isinstance(note.arguments.get(name, ""), str) for name in ("worker_id", "token"))
        is_known_job = "job_id" not in note.arguments or note.job_id in trace.job_ids
        is_well_formed = type(millis) is int and millis > 0 and are_strings and is_known_job
        if is_well_formed and "my_queue.py" in trace.printed["server"]:  # that's in the traceback
            return f"Your queue raised an error. {trace.problem}"
        return f"Your worker made a call with the wrong method name or arguments. {trace.problem}"
    return trace.problem


def describe_too_long_lease(trace: Trace) -> str:
    """Return a sentence if the worker asked for a lease longer than `MAX_LEASE_MILLIS`, or else ""."""
    for note in [*trace.find("poll", "ok"), *trace.find("renew", "ok")]:
        if (millis := note.arguments["lease_millis"]) > MAX_LEASE_MILLIS:
            return (
                f"Your worker's `{note.what}` asked for a lease of {format_duration(millis)}. "
                "If the worker dies, "
                "its invoice is stuck for that long. "
                f"The longest lease allowed is {format_duration(MAX_LEASE_MILLIS)}."
            )
    return ""


def _list_invoice_calls(trace: Trace, method: str, name: str) -> list[TraceNote]:
    return [note for note in trace.find(method) if note.arguments.get("invoice") == name]


def _explain_double_payment(trace: Trace, name: str) -> str:
    first, second, *_ = (note for note in _list_invoice_calls(trace, "pay", name) if note.value is True)
    keys = [first.arguments.get("key"), second.arguments.get("key")]
    tokens = [str(note.value["token"]) for note in trace.notes if note.is_delivery]
    if None not in keys:
        differ = f"The keys were {keys[0]!r} and {keys[1]!r}, so the bank saw two different payments."
        is_token = any(token in str(keys[0]) for token in tokens)
        return f"{differ} A token changes with each delivery." if is_token else differ
    told_unpaid = {note.who for note in _list_invoice_calls(trace, "has_paid", name) if note.value is False}
    if first.who != second.who and {first.who, second.who} <= told_unpaid:
        return (
            f"When {second.who} called `has_paid`, the invoice was still unpaid, "
            f"but {first.who} paid it before {second.who} did. "
            "The check and the payment are separate calls, so a worker can freeze between them."
        )
    return "The two `pay` calls didn't share a key, so the bank couldn't recognize the duplicate request."


def _explain_unpaid_invoice(trace: Trace, name: str) -> str:
    tries = _list_invoice_calls(trace, "pay", name)
    if not tries:
        return f"The bank got no `pay` call for {name!r} before your worker called `complete`."
    if tries[-1].outcome == "down":
        return "The call to `pay` raised `ConnectionError`, but your worker called `complete` anyway."
    key = tries[-1].arguments.get("key")
    return f"The bank ignored the payment, because another invoice had already used the key {key!r}."


def describe_missed_renewal(trace: Trace, stalled_millis: int) -> str:
    """Return a sentence if the worker lost its lease by working too long without renewing it, or else "".

    Work is measured in printed pages and not in seconds, since a busy computer prints fewer pages. A stall of
    the run itself delays the renewals, so `stalled_millis` is subtracted.
    """
    if trace.find(outcome="down"):
        return ""
    frozen = {note.who for note in trace.find("freeze")}
    for note, lease in _pair_events_with_leases(trace):
        has_lost_lease = note.outcome == "rejected" or note.is_delivery
        if lease is None or lease.is_reported or not has_lost_lease or note.who in frozen:
            continue
        pages = note.pages - lease.set_by.pages
        millis = lease.set_by.arguments["lease_millis"]
        if note.who == lease.set_by.who and pages * PAGE_MILLIS - stalled_millis >= millis:
            return (
                f"Your worker printed {format_count(pages, 'page')}, "
                f"which takes {format_duration(pages * PAGE_MILLIS)}, "
                f"without extending its lease of {format_duration(millis)}. "
                "The lease expired while the worker was still busy with the job."
            )
    return ""


def explain_timeout(trace: Trace) -> str:
    """Return the likely cause of a run's timeout, or "" if the recorded calls show none."""
    for worker in dict.fromkeys(note.who for note in trace.find("start") if note.who in {"A", "B"}):
        notes = [note for note in trace.notes if note.who == worker]
        is_stopped = notes[-1].what in {"freeze", "kill"}
        if not is_stopped and trace.ended_at - notes[-1].at > _SILENCE_MILLIS:
            return f"Worker {worker} made no call in the last 5 s, so your code hangs or pauses for too long."
    for job_id, invoice in trace.invoices.items():
        deliveries = sum(note.is_delivery and note.job_id == job_id for note in trace.notes)
        got = f"Your worker got {invoice['name']}'s invoice {format_count(deliveries, 'time')}"
        if trace.statuses.get(job_id) == "DEAD":
            return f"{got} without completing it. The job is now a dead letter, so the queue won't retry it."
        if deliveries > 1 and not any(note.job_id == job_id for note in trace.find("complete")):
            return (
                f"{got}, but never called `complete`. "
                "If your code catches every exception, it may be hiding an error."
            )
    return ""
