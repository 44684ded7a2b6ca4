"""Finds the rule that the narration cites for an event, and the `Lifecycle` method that enforces it.

Where an arrow of the state diagram applies, the rule's text is quoted from the table in `transitions.py`. No
rule is cited for a flawed queue if the flaw breaks that rule. `narration.py` is the caller.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from jobqueue import lifecycle, transitions
from jobqueue.display.notes import Entry, Note
from jobqueue.events import EventKind
from jobqueue.lifecycle import Lifecycle
from jobqueue.simulation.scenario import Flaw

SUBMIT_OPERATIONS = frozenset({"submit", "submit_once"})


@dataclass(frozen=True, slots=True)
class Rule:
    """A rule of the queue, as text, and the function that enforces it."""

    text: str
    source: Callable[..., Any]


def _build_transition_rule(verb: str, source: Callable[..., Any]) -> Rule:
    return Rule(transitions.TRANSITIONS[verb].rule, source)


_CURRENT_TOKEN_RULE = _build_transition_rule("complete", Lifecycle.check_token)
_RULES = {
    EventKind.LEASED: _build_transition_rule("poll", Lifecycle.leased),
    EventKind.RENEWED: _build_transition_rule("renew", Lifecycle.renewed),
    EventKind.COMPLETED: _CURRENT_TOKEN_RULE,
    EventKind.FAILED: _CURRENT_TOKEN_RULE,
    EventKind.LEASE_EXPIRED: Rule(
        "a lease expires exactly at its expiry time, even if nobody polls until much later",
        Lifecycle.expired,
    ),
    EventKind.RETRY_SCHEDULED: _build_transition_rule("retry", Lifecycle.to_retry),
    EventKind.DEAD_LETTERED: _build_transition_rule("bury", Lifecycle.to_bury),
    EventKind.REDRIVEN: _build_transition_rule("retry_dead", Lifecycle.redriven),
    EventKind.RELEASED: _build_transition_rule("release", Lifecycle.released),
    EventKind.CANCELLED: _build_transition_rule("cancel", Lifecycle.cancelled),
}
_MISSED_DEADLINE_RULE = _build_transition_rule("miss", Lifecycle.missed)
_ATTEMPTS_EXHAUSTED_RULE = _build_transition_rule("bury", Lifecycle.exhausted)
_WRONG_STATE_RULE = Rule("the queue rejects any call that the job's state doesn't allow", Lifecycle.cancelled)
_SIDE_EFFECT_RULE = Rule(
    "no token can undo work done outside the queue, so receivers must tolerate duplicates",
    Lifecycle.completed,
)

_ALSO_BROKEN_BY = {
    "leased": {"check_token"},  # a token that was used before proves nothing
    "due_at": {"expired", "check_token"},
    "_expire_due": {"expired"},
    "_hand_out": {"leased"},
    "since": {"leased"},
}
"""For each method that a flaw can override, the other rules that the narration must then not cite.

A rule is named by its `source`, a method of `Lifecycle`. The overridden method's own rule is never cited.
"""


def rule_behind(entry: Entry, flaw: Flaw | None) -> Rule | None:
    """Return the queue rule that explains an event or a note.

    Return None if no rule applies, or if the queue's flaw breaks the rule.
    """
    rule = _find_rule_explaining_entry(entry)
    if rule is None or flaw is None:
        return rule
    overridden = flaw.wrong.__name__
    broken = {overridden, *_ALSO_BROKEN_BY.get(overridden, ())}
    return None if rule.source.__name__ in broken else rule


def _find_rule_explaining_entry(entry: Entry) -> Rule | None:
    if isinstance(entry, Note):
        return _SIDE_EFFECT_RULE if entry.kind == "effect" else None
    if entry.kind is EventKind.REFUSED:
        if entry.detail["operation"] in SUBMIT_OPERATIONS:
            return None  # a submit isn't rejected because of a token or a job's state
        return _WRONG_STATE_RULE if entry.detail["token"] is None else _CURRENT_TOKEN_RULE
    # No worker: the job died while it was waiting, and not at the end of an attempt.
    if entry.kind is EventKind.DEAD_LETTERED and entry.worker_id is None:
        return (
            _MISSED_DEADLINE_RULE if entry.detail["reason"] == lifecycle.DEADLINE else _ATTEMPTS_EXHAUSTED_RULE
        )
    return _RULES.get(entry.kind)
