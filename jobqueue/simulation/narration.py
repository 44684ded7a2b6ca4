"""Narrates a simulation, with one sentence for each queue event and each outside event (`Note`).

A LEASED event becomes "A" and "polls and gets J1: attempt 1 of 3, token J1:1, lease until 30.0 s". The sentence
also has the rule behind it, from `citations.py`. The board and the lessons show these sentences.
For a new kind of event, add a function to `_DESCRIBERS` at the end, and check `_get_actor`.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from jobqueue import lifecycle
from jobqueue.display.notes import Entry, Note, NoteKind
from jobqueue.display.units import in_seconds, seconds
from jobqueue.events import Event, EventKind
from jobqueue.simulation.citations import SUBMIT_OPERATIONS, Rule, rule_behind
from jobqueue.simulation.guarantees.checker import Violation
from jobqueue.simulation.scenario import Flaw
from jobqueue.wording import Message, listed, message

PRODUCER = "producer"
QUEUE = "queue"
OPERATOR = "operator"


@dataclass(frozen=True, slots=True)
class Sentence:
    """The readable description of one queue event or note.

    `text` follows `who`, as in "A" "polls and gets J1". If `who` is the queue, `text` has its own subject.
    """

    at: int
    who: str
    text: str
    kind: EventKind | NoteKind
    job_id: str | None
    rule: Rule | None

    @property
    def spoken(self) -> str:
        """The complete sentence, with its subject and a final period."""
        if self.who == QUEUE:
            return f"{self.text}."
        if self.who in {PRODUCER, OPERATOR}:
            return f"The {self.who} {self.text}."
        return f"{self.who} {self.text}."


def breaks(entry: Entry, violations: Iterable[Violation]) -> str:
    """Return the title of the guarantee that an event breaks, or "" if it breaks none.

    No rule is cited for such an event, since the queue didn't follow the rule. A violation that only a later
    check of all jobs' statuses finds isn't attributed to any event.
    """
    if isinstance(entry, Note):
        return ""
    for violation in violations:
        if violation.seq == entry.seq and violation.invariant.check_event is not None:
            return violation.invariant.title
    return ""


# For each operation that can be rejected, the words after "tries to".
_OPERATION_PHRASES = {
    "complete": "complete",
    "fail": "report a failure of",
    "renew": "renew its lease on",
    "cancel": "cancel",
    "retry_dead": "redrive",
    "redrive": "redrive",
    "release": "release",
}
_DONE_BY_THE_QUEUE = {
    EventKind.LEASE_EXPIRED,
    EventKind.RETRY_SCHEDULED,
    EventKind.DEAD_LETTERED,
    EventKind.DROPPED,
}
_DONE_BY_AN_OPERATOR = {EventKind.PAUSED, EventKind.RESUMED, EventKind.REDRIVEN, EventKind.CANCELLED}


def narrate(entry: Entry, max_attempts: int, flaw: Flaw | None = None) -> Sentence:
    """Return the `Sentence` that describes a queue event or a note.

    Args:
        entry: an event of the queue, or a note.
        max_attempts: how many attempts the policy allows, for "attempt 2 of 3".
        flaw: the queue's deliberate mistake, if any. A rule that the flaw breaks isn't cited.
    """
    if isinstance(entry, Note):
        who = entry.worker
        text = _describe_note(entry)
    else:
        who = _get_actor(entry)
        text = _DESCRIBERS[entry.kind](entry, max_attempts)
    return Sentence(entry.at, who, text, entry.kind, entry.job_id, rule_behind(entry, flaw))


def _get_actor(event: Event) -> str:
    """Return the subject of an event's sentence: "producer", "queue", "operator" or a worker's name."""
    if event.kind is EventKind.SUBMITTED:
        return PRODUCER
    if event.kind in _DONE_BY_THE_QUEUE:
        return QUEUE
    if event.kind in _DONE_BY_AN_OPERATOR:
        return OPERATOR
    if event.kind is EventKind.REFUSED and not event.worker_id:
        return PRODUCER if event.detail["operation"] in SUBMIT_OPERATIONS else OPERATOR
    return str(event.worker_id)


def _describe_note(note: Note) -> str:
    holding = f" while holding {note.job_id}" if note.job_id else ""
    carries_on = f" and continues with {note.job_id} as if nothing had happened" if note.job_id else ""
    return {
        "crashed": f"crashes{holding}; the queue doesn't know",
        "restarted": "restarts and remembers nothing",
        "froze": f"freezes{holding}",
        "thawed": f"wakes up{carries_on}",
        "effect": f"does {note.job_id}'s work{_describe_duplicate_effect(note)}",
        "went_down": "goes down: every job of this type fails from now on",
        "came_up": "is back up: jobs of this type can succeed again",
        "report_lost": f"reports {note.job_id} as done, but the report never arrives",
    }[note.kind]


def _describe_duplicate_effect(note: Note) -> str:
    """Return a clause saying that a job's side effect is a duplicate, or "" the first time."""
    if note.times == 1:
        return ""
    once_more = "a second time" if note.times == 2 else "yet again"  # noqa: PLR2004 - the words say it
    return f" {once_more}: a naive receiver now has {note.times} copies, but one that checks job ids has 1"


def due(job_ids: Sequence[str]) -> str:
    """Return a sentence saying that these delayed jobs have become ready.

    >>> due(["J1"])
    'J1 is due: ready for the next worker that polls.'
    """
    verb = "is" if len(job_ids) == 1 else "are"
    return f"{listed(job_ids)} {verb} due: ready for the next worker that polls."


def _format_attempt_count(event: Event, max_attempts: int) -> str:
    """Return an event's attempt number as "2 of 3"."""
    return f"{event.attempt} of {max_attempts}"


# One function for each kind of event. It takes the event and `max_attempts`, and returns the text.


def _describe_submit(event: Event, _: int | None) -> str:
    detail = event.detail
    traits = ""
    if detail["priority"]:
        traits += f", priority {detail['priority']}"
    if detail["cost"] != 1:
        traits += f", cost {detail['cost']}"

    terms = ""
    if detail["tenant"] != "default":
        terms += f" for {detail['tenant']}"
    if detail["run_at_millis"] is not None and detail["run_at_millis"] > event.at:
        terms += f", due at {seconds(detail['run_at_millis'])}"
    if detail["deadline_millis"] is not None:
        terms += f", deadline {seconds(detail['deadline_millis'])}"
    template = "submits {job_id} ({type}{traits}){terms}"
    return message(template, job_id=event.job_id, type=detail["type"], traits=traits, terms=terms)


def _describe_delivery(event: Event, max_attempts: int) -> str:
    until = seconds(event.detail["lease_until"])
    return (
        f"polls and gets {event.job_id}: attempt {_format_attempt_count(event, max_attempts)}, "
        f"token {event.detail['token']}, lease until {until}"
    )


def _describe_renewal(event: Event, _: int | None) -> str:
    until = seconds(event.detail["lease_until"])
    return f"renews its lease on {event.job_id} until {until}"


def _describe_completion(event: Event, _: int | None) -> str:
    return f"completes {event.job_id} with token {event.detail['token']}"


def _describe_failure(event: Event, max_attempts: int) -> str:
    attempt = f"attempt {_format_attempt_count(event, max_attempts)}"
    return f'reports that {event.job_id} failed, {attempt}: "{event.detail["error"]}"'


def _describe_lease_expiry(event: Event, max_attempts: int) -> str:
    attempt = f"attempt {_format_attempt_count(event, max_attempts)}"
    lease = f"{event.worker_id}'s lease on {event.job_id}"
    return message("{lease} {expires}: {attempt} failed", lease=lease, expires="expires", attempt=attempt)


def _describe_scheduled_retry(event: Event, _: int | None) -> str:
    run_at = event.detail["run_at"]
    if run_at <= event.at:
        return f"{event.job_id} can be retried immediately"
    backoff = seconds(run_at - event.at)
    return f"{event.job_id} backs off for {backoff}; it can be retried from {seconds(run_at)}"


def _describe_dead_letter(event: Event, max_attempts: int) -> str:
    why = {
        lifecycle.PERMANENT: ": its failure is permanent",
        lifecycle.ATTEMPTS_EXHAUSTED: f" after attempt {_format_attempt_count(event, max_attempts)}",
        lifecycle.DEADLINE: ": its next attempt would start after its deadline",
    }[event.detail["reason"]]
    if event.worker_id is None and event.detail["reason"] == lifecycle.DEADLINE:
        why = ": no worker started it before its deadline"
    return f"{event.job_id} becomes a dead letter{why}"


def _describe_release(event: Event, _: int | None) -> str:
    return f"releases {event.job_id} without starting it: the job keeps its place, and no attempt is used up"


def _describe_pause(event: Event, _: int | None) -> str:
    return f"pauses {event.detail['type']}: no jobs of this type will be delivered"


def _describe_resume(event: Event, _: int | None) -> str:
    return f"resumes {event.detail['type']}"


def _describe_redrive(event: Event, max_attempts: int) -> str:
    run_at = event.detail["run_at"]
    ready = "ready now" if run_at <= event.at else f"ready at {seconds(run_at)}"
    if event.attempt:  # only a flawed queue keeps the count
        attempts = f"but {_format_attempt_count(event, max_attempts)} attempts are already used up"
    else:
        attempts = "with a new set of attempts"
    return f"redrives {event.job_id}: {ready}, {attempts}"


def _describe_cancellation(event: Event, _: int | None) -> str:
    return f"cancels {event.job_id}"


def _describe_deletion(event: Event, _: int | None) -> str:
    return f"{event.job_id} is deleted: only the newest finished jobs are kept"


def _describe_rejection(event: Event, _: int | None) -> str:
    call = _describe_rejected_call(event)
    return message("{call}. Rejected: {reason}", call=call, reason=_describe_rejection_reason(event))


def _describe_rejected_call(event: Event) -> str:
    """Return a phrase for what a rejected call attempted, such as "tries to complete J1"."""
    detail = event.detail
    if detail["operation"] in SUBMIT_OPERATIONS:
        return "tries to submit another job"
    token = f" with token {detail['token']}" if detail["token"] is not None else ""
    return f"tries to {_OPERATION_PHRASES[detail['operation']]} {event.job_id}{token}"


def _describe_rejection_reason(event: Event) -> str:
    """Return a phrase for why the queue rejected the call in a REFUSED event."""
    detail = event.detail
    if detail["reason"] == "admission":
        return "the limit on waiting jobs has been reached"
    if detail["operation"] in {"redrive", "retry_dead", "submit_once"}:
        wording = getattr(detail, "wording", "")
        after_colon = str(detail["message"]).partition(": ")[2]  # for a pickled event
        return in_seconds(wording.values["found"]) if isinstance(wording, Message) else after_colon
    if "holder" in detail:
        until = seconds(detail["lease_until"])
        return f"the current lease is {detail['held_token']}, held by {detail['holder']} until {until}"
    if detail["reason"] == "lease_expired":
        return f"that lease expired at {seconds(detail['ended_at'])}"
    if detail["reason"] == "stale_generation":
        return f"the job has since been delivered again, and is now {detail['status']}"
    return message("the job is {status}", status=detail["status"])


_DESCRIBERS: dict[EventKind, Callable[[Event, int], str]] = {
    EventKind.SUBMITTED: _describe_submit,
    EventKind.LEASED: _describe_delivery,
    EventKind.RENEWED: _describe_renewal,
    EventKind.COMPLETED: _describe_completion,
    EventKind.FAILED: _describe_failure,
    EventKind.LEASE_EXPIRED: _describe_lease_expiry,
    EventKind.RETRY_SCHEDULED: _describe_scheduled_retry,
    EventKind.DEAD_LETTERED: _describe_dead_letter,
    EventKind.REDRIVEN: _describe_redrive,
    EventKind.RELEASED: _describe_release,
    EventKind.PAUSED: _describe_pause,
    EventKind.RESUMED: _describe_resume,
    EventKind.CANCELLED: _describe_cancellation,
    EventKind.DROPPED: _describe_deletion,
    EventKind.REFUSED: _describe_rejection,
}
