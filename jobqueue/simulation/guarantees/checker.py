"""Checks each event and view of a queue against all invariants, and records the violations.

A caller passes every event to `see`, in order, and the jobs' statuses to `look` whenever it has them.
An *invariant* is the check for one guarantee, and a *lamp* is how the board shows whether it holds.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from jobqueue.events import Event
from jobqueue.simulation.guarantees.invariants import INVARIANTS, Invariant
from jobqueue.simulation.guarantees.ledger import Ledger
from jobqueue.simulation.scenario import Promises

MAX_VIOLATIONS = 200
"""The most violations that a checker records, so that a very broken queue can't fill memory."""


@dataclass(frozen=True, slots=True)
class Violation:
    """One violation of a guarantee, at the instant `at`.

    `seq` is the number of the event that broke the guarantee. If the violation was found in the jobs' statuses,
    `seq` is the number of the latest event.
    """

    invariant: Invariant
    seq: int
    at: int
    sentence: str


@dataclass(frozen=True, slots=True)
class Guarantee:
    """The status of one guarantee for one queue.

    It says whether the guarantee applies, and holds its first violation and the number of violations.
    """

    invariant: Invariant
    is_promised: bool
    violation: Violation | None = None
    times: int = 0


class GuaranteeChecker:
    """Checks one queue's events and job states against the guarantees, and records the violations.

    Args:
        promises: what this queue has promised.
    """

    def __init__(self, promises: Promises) -> None:
        self.promises = promises
        self.ledger = Ledger()
        self._invariants = [invariant for invariant in INVARIANTS if invariant.applies_to(promises)]
        self._violations: list[Violation] = []
        self._reported: set[tuple[str, str]] = set()  # (invariant, sentence) of each status violation so far

    @property
    def violations(self) -> tuple[Violation, ...]:
        """All violations so far, oldest first."""
        return tuple(self._violations)

    def see(self, event: Event) -> None:
        """Check an event against the events before it, then add it to the ledger."""
        for invariant in self._invariants:
            if invariant.check_event and (sentence := invariant.check_event(self.ledger, event, self.promises)):
                self._record_violation(Violation(invariant, event.seq, event.at, sentence))
        self.ledger.apply(event)

    def look(self, now: int, statuses: Mapping[str, str]) -> None:
        """Check all jobs' statuses, given by job id, against the guarantees at the instant `now`.

        A violation that is found repeatedly is recorded only once.
        """
        for invariant in self._invariants:
            sentence = (
                invariant.check_statuses(self.ledger, now, statuses) if invariant.check_statuses else None
            )
            if sentence is not None and (invariant.name, sentence) not in self._reported:
                self._reported.add((invariant.name, sentence))
                self._record_violation(Violation(invariant, self.ledger.last_seq, now, sentence))

    def _record_violation(self, violation: Violation) -> None:
        if len(self._violations) < MAX_VIOLATIONS:
            self._violations.append(violation)


def guarantees_after(promises: Promises, violations: Iterable[Violation]) -> list[Guarantee]:
    """Return the status of every guarantee, given a queue's promises and its violations, oldest first."""
    all_violations = list(violations)
    guarantees = []
    for invariant in INVARIANTS:
        broken = [violation for violation in all_violations if violation.invariant is invariant]
        first = broken[0] if broken else None
        guarantees.append(Guarantee(invariant, invariant.applies_to(promises), first, len(broken)))
    return guarantees
