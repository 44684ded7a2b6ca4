"""Narrates a simulation: one sentence per event, each with the rule behind it.

Where an arrow of the state diagram applies, the rule is quoted from the table in `transitions`.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Any

from jobqueue import lifecycle, transitions
from jobqueue.events import Event, EventKind
from jobqueue.lifecycle import Lifecycle
from jobqueue.simulation.chronicle import Entry, Note
from jobqueue.simulation.guarantees.checker import Violation
from jobqueue.simulation.scenario import Flaw
from jobqueue.simulation.units import in_seconds, seconds

PRODUCER = "producer"
QUEUE = "queue"
OPERATOR = "operator"


@dataclass(frozen=True, slots=True)
class Rule:
    """A promise of the queue, and the function that keeps it."""

    text: str
    source: Callable[..., Any]


@dataclass(frozen=True, slots=True)
class Sentence:
    """One entry of the chronicle as people read it.

    `text` follows `who`, as in "A" "polls and gets J1". If `who` is the queue, `text` has its own subject.
    """

    at: int
    who: str
    text: str
    kind: str
    job_id: str | None
    rule: Rule | None

    @property
    def spoken(self) -> str:
        """The whole sentence, subject first, as a narrator says it."""
        if self.who == QUEUE:
            return f"{self.text}."
        if self.who in {PRODUCER, OPERATOR}:
            return f"The {self.who} {self.text}."
        return f"{self.who} {self.text}."


def breaks(entry: Entry, violations: Iterable[Violation]) -> str:
    """Return the title of the guarantee that an event breaks; empty if it breaks none.

    Such an event cites no rule, since its queue didn't keep one. What only a later look at every job reveals
    isn't blamed on any event.
    """
    if isinstance(entry, Note):
        return ""
    for violation in violations:
        # An invariant without a `judge` isn't checked on single events.
        if violation.seq == entry.seq and violation.invariant.judge is not None:
            return violation.invariant.title
    return ""


def _transition_rule(verb: str, source: Callable[..., Any]) -> Rule:
    return Rule(transitions.TRANSITIONS[verb].rule, source)


_ONLY_THE_CURRENT_TOKEN = _transition_rule("complete", Lifecycle.check_token)
_RULES = {
    EventKind.LEASED: _transition_rule("poll", Lifecycle.leased),
    EventKind.RENEWED: _transition_rule("renew", Lifecycle.renewed),
    EventKind.COMPLETED: _ONLY_THE_CURRENT_TOKEN,
    EventKind.FAILED: _ONLY_THE_CURRENT_TOKEN,
    EventKind.LEASE_EXPIRED: Rule(
        "a lease expires exactly at its end, even if nobody polls until much later",
        Lifecycle.expired,
    ),
    EventKind.RETRY_SCHEDULED: _transition_rule("retry", Lifecycle.to_retry),
    EventKind.DEAD_LETTERED: _transition_rule("bury", Lifecycle.to_bury),
    EventKind.REDRIVEN: _transition_rule("retry_dead", Lifecycle.redriven),
    EventKind.RELEASED: _transition_rule("release", Lifecycle.released),
    EventKind.CANCELLED: _transition_rule("cancel", Lifecycle.cancelled),
}
_MISSED = _transition_rule("miss", Lifecycle.missed)
_EXHAUSTED = _transition_rule("bury", Lifecycle.exhausted)
_STATE_FORBIDS = Rule("the queue refuses what the job's state doesn't allow", Lifecycle.cancelled)
_OUTSIDE = Rule(
    "no token can undo work done outside the queue, so receivers must tolerate duplicates",
    Lifecycle.completed,
)

_DENIED = {
    "leased": {"check_token"},  # a token that was used before proves nothing
    "due_at": {"expired", "check_token"},
    "_expire_due": {"expired"},
    "_hand_out": {"leased"},
    "since": {"leased"},
}
"""For each method that a flaw can override, the other rules that the narration must then not cite.

A rule is named by its `source`, a method of `Lifecycle`. The overridden method's own rule is never cited.
"""

# For each operation that can be refused, the words after "tries to".
_TRIES = {
    "complete": "complete",
    "fail": "report a failure of",
    "renew": "renew its lease on",
    "cancel": "cancel",
    "retry_dead": "redrive",
    "redrive": "redrive",
    "release": "release",
}
_SUBMITS = frozenset({"submit", "submit_once"})


def narrate(entry: Entry, max_attempts: int, flaw: Flaw | None = None) -> Sentence:
    """Return an entry of the chronicle as a sentence.

    Args:
        entry: an event of the queue, or a note.
        max_attempts: how many attempts the policy allows, for "attempt 2 of 3".
        flaw: what is wrong with the queue: it cites no rule that it doesn't keep.
    """
    sentence = _narrate(entry, max_attempts)
    if flaw is None or sentence.rule is None:
        return sentence
    wrong = flaw.wrong.__name__
    is_denied = sentence.rule.source.__name__ in {wrong, *_DENIED.get(wrong, ())}
    return replace(sentence, rule=None) if is_denied else sentence


def _narrate(entry: Entry, max_attempts: int) -> Sentence:
    if isinstance(entry, Note):
        rule = _OUTSIDE if entry.kind == "effect" else None
        return Sentence(entry.at, entry.worker, _note_text(entry), entry.kind, entry.job_id, rule)
    who, text = _NARRATORS[entry.kind](entry, max_attempts)
    return Sentence(entry.at, who, text, entry.kind, entry.job_id, _rule_behind(entry))


def _rule_behind(event: Event) -> Rule | None:
    if event.kind is EventKind.REFUSED:
        if event.detail["operation"] in _SUBMITS:
            return None  # neither a token nor a job's state was in the way
        return _STATE_FORBIDS if event.detail["token"] is None else _ONLY_THE_CURRENT_TOKEN
    # No worker: the job died while it was waiting, and not at the end of an attempt.
    if event.kind is EventKind.DEAD_LETTERED and event.worker_id is None:
        return _MISSED if event.detail["reason"] == lifecycle.DEADLINE else _EXHAUSTED
    return _RULES.get(event.kind)


def _note_text(note: Note) -> str:
    holding = f" while holding {note.job_id}" if note.job_id else ""
    carries_on = f" and carries on with {note.job_id} as if nothing had happened" if note.job_id else ""
    return {
        "crashed": f"crashes{holding}; the queue doesn't know",
        "restarted": "restarts and remembers nothing",
        "froze": f"freezes{holding}",
        "thawed": f"wakes up{carries_on}",
        "effect": f"does {note.job_id}'s work{_duplicate_clause(note)}",
        "went_down": "goes down: every job of this type fails from now on",
        "came_up": "is back up: jobs of this type can succeed again",
        "report_lost": f"reports {note.job_id} as done, but the report never arrives",
    }[note.kind]


def _duplicate_clause(note: Note) -> str:
    """Return the clause to append when a job's effect is a duplicate; "" for the first effect."""
    if note.times == 1:
        return ""
    once_more = "a second time" if note.times == 2 else "yet again"  # noqa: PLR2004 - the words say it
    return f" {once_more}: a naive receiver now has {note.times} copies, one that checks job ids has 1"


def listed(names: Sequence[str]) -> str:
    """Return names as people list them.

    >>> listed(["A"]), listed(["A", "B", "C"])
    ('A', 'A, B and C')
    """
    return names[0] if len(names) == 1 else f"{', '.join(names[:-1])} and {names[-1]}"


def due(job_ids: Sequence[str]) -> str:
    """Return the sentence which says that these waiting jobs have become ready.

    >>> due(["J1"])
    'J1 is due: ready for the next worker that polls.'
    """
    verb = "is" if len(job_ids) == 1 else "are"
    return f"{listed(job_ids)} {verb} due: ready for the next worker that polls."


# One function for each kind of event. It takes the event and the policy's attempts, and returns (who, text).


def _submitted(event: Event, _: int) -> tuple[str, str]:
    detail = event.detail
    run_at = detail["run_at_millis"]
    priority = f", priority {detail['priority']}" if detail["priority"] else ""
    due = "" if run_at is None or run_at <= event.at else f", due at {seconds(run_at)}"
    deadline = detail["deadline_millis"]
    given_up = "" if deadline is None else f", deadline {seconds(deadline)}"
    tenant = "" if detail["tenant"] == "default" else f" for {detail['tenant']}"
    cost = "" if detail["cost"] == 1 else f", cost {detail['cost']}"
    return PRODUCER, f"submits {event.job_id} ({detail['type']}{priority}{cost}){tenant}{due}{given_up}"


def _leased(event: Event, max_attempts: int) -> tuple[str, str]:
    until = seconds(event.detail["lease_until"])
    return str(event.worker_id), (
        f"polls and gets {event.job_id}: attempt {event.attempt} of {max_attempts}, "
        f"token {event.detail['token']}, lease until {until}"
    )


def _renewed(event: Event, _: int) -> tuple[str, str]:
    until = seconds(event.detail["lease_until"])
    return str(event.worker_id), f"renews its lease on {event.job_id} until {until}"


def _completed(event: Event, _: int) -> tuple[str, str]:
    return str(event.worker_id), f"completes {event.job_id} with token {event.detail['token']}"


def _failed(event: Event, max_attempts: int) -> tuple[str, str]:
    attempt = f"attempt {event.attempt} of {max_attempts}"
    return str(event.worker_id), f'reports that {event.job_id} failed, {attempt}: "{event.detail["error"]}"'


def _lease_expired(event: Event, max_attempts: int) -> tuple[str, str]:
    attempt = f"attempt {event.attempt} of {max_attempts}"
    return QUEUE, f"{event.worker_id}'s lease on {event.job_id} expires: {attempt} failed"


def _retry_scheduled(event: Event, _: int) -> tuple[str, str]:
    run_at = event.detail["run_at"]
    if run_at <= event.at:
        return QUEUE, f"{event.job_id} can be retried at once"
    backoff = seconds(run_at - event.at)
    return QUEUE, f"{event.job_id} backs off for {backoff}; it can be retried from {seconds(run_at)}"


def _dead_lettered(event: Event, max_attempts: int) -> tuple[str, str]:
    why = {
        lifecycle.PERMANENT: ": its failure is permanent",
        lifecycle.ATTEMPTS_EXHAUSTED: f" after attempt {event.attempt} of {max_attempts}",
        lifecycle.DEADLINE: ": its next attempt would start after its deadline",
    }[event.detail["reason"]]
    if event.worker_id is None and event.detail["reason"] == lifecycle.DEADLINE:
        why = ": no worker started it before its deadline"
    return QUEUE, f"{event.job_id} becomes a dead letter{why}"


def _released(event: Event, _: int) -> tuple[str, str]:
    return str(event.worker_id), f"releases {event.job_id} unstarted: the job keeps its place and its attempt"


def _paused(event: Event, _: int) -> tuple[str, str]:
    return OPERATOR, f"pauses {event.detail['type']}: no job of this type is handed out"


def _resumed(event: Event, _: int) -> tuple[str, str]:
    return OPERATOR, f"resumes {event.detail['type']}"


def _redriven(event: Event, max_attempts: int) -> tuple[str, str]:
    run_at = event.detail["run_at"]
    ready = "ready now" if run_at <= event.at else f"ready at {seconds(run_at)}"
    if event.attempt:  # only a flawed queue keeps the count
        attempts = f"but {event.attempt} of {max_attempts} attempts are used already"
    else:
        attempts = "with a new set of attempts"
    return OPERATOR, f"redrives {event.job_id}: {ready}, {attempts}"


def _cancelled(event: Event, _: int) -> tuple[str, str]:
    return OPERATOR, f"cancels {event.job_id}"


def _dropped(event: Event, _: int) -> tuple[str, str]:
    return QUEUE, f"{event.job_id} is deleted: only the newest finished jobs are kept"


def _refused(event: Event, _: int) -> tuple[str, str]:
    caller = PRODUCER if event.detail["operation"] in _SUBMITS else OPERATOR
    return event.worker_id or caller, f"{asked(event)}. Refused: {found(event)}"


def asked(event: Event) -> str:
    """Return the phrase for what a refused call attempted, such as "tries to complete J1"."""
    detail = event.detail
    if detail["operation"] in _SUBMITS:
        return "tries to submit another job"
    token = f" with token {detail['token']}" if detail["token"] is not None else ""
    return f"tries to {_TRIES[detail['operation']]} {event.job_id}{token}"


def found(event: Event) -> str:
    """Return the phrase for why the queue refused the call in a REFUSED event."""
    detail = event.detail
    if detail["reason"] == "admission":
        return "the limit on waiting jobs is reached"
    if detail["operation"] in {"redrive", "retry_dead", "submit_once"}:
        # These messages say what was asked, then a colon, then what was found.
        return in_seconds(str(detail["message"]).partition(": ")[2])
    if "holder" in detail:
        until = seconds(detail["lease_until"])
        return f"the current lease is {detail['held_token']}, held by {detail['holder']} until {until}"
    if detail["reason"] == "lease_expired":
        return f"that lease expired at {seconds(detail['ended_at'])}"
    if detail["reason"] == "stale_generation":
        return f"the job has been handed out again since, and is now {detail['status']}"
    return f"the job is {detail['status']}"


_NARRATORS: dict[EventKind, Callable[[Event, int], tuple[str, str]]] = {
    EventKind.SUBMITTED: _submitted,
    EventKind.LEASED: _leased,
    EventKind.RENEWED: _renewed,
    EventKind.COMPLETED: _completed,
    EventKind.FAILED: _failed,
    EventKind.LEASE_EXPIRED: _lease_expired,
    EventKind.RETRY_SCHEDULED: _retry_scheduled,
    EventKind.DEAD_LETTERED: _dead_lettered,
    EventKind.REDRIVEN: _redriven,
    EventKind.RELEASED: _released,
    EventKind.PAUSED: _paused,
    EventKind.RESUMED: _resumed,
    EventKind.CANCELLED: _cancelled,
    EventKind.DROPPED: _dropped,
    EventKind.REFUSED: _refused,
}
