"""Follows what no event records of a scheduler: the pointer of its band cycle, and its tenants' credit."""

from collections import Counter
from dataclasses import dataclass, replace

from jobqueue.model import band_of
from jobqueue.scheduling import DeficitRoundRobin, WeightedBands
from jobqueue.simulation.animation.beats import Beat
from jobqueue.simulation.scenario import Scenario
from jobqueue.simulation.world import World

LONGEST_DRAWN = 8


def cycle_of(scenario: Scenario) -> str:
    """Return a scenario's band cycle to draw, such as "HHHNNL".

    It's empty if there is no cycle, if the cycle has only one band or is too long, or if jobs age.
    """
    scheduler = scenario.options.scheduler
    if not isinstance(scheduler, WeightedBands) or scheduler.aging_millis is not None:
        return ""
    return scheduler.cycle if len(set(scheduler.cycle)) > 1 and len(scheduler.cycle) <= LONGEST_DRAWN else ""


def has_credit(scenario: Scenario) -> bool:
    """Return whether the scenario shares turns among tenants by deficit round robin."""
    return isinstance(getattr(scenario.options.scheduler, "tenants", None), DeficitRoundRobin)


@dataclass(slots=True)
class Purses:
    """Copies the tenants' deficit round robin credit from the queue into the beats, as a story plays."""

    world: World
    _credit: tuple[tuple[str, int], ...] = ()
    _seen: int = 0

    def note(self, beats: list[Beat]) -> None:
        """If the credit has changed, store it in the last new beat with a hand-out, or else the last beat."""
        new, self._seen = range(self._seen, len(beats)), len(beats)
        if not new or not has_credit(self.world.scenario):
            return
        bands = self.world.queue._store.schedule._turns.save()[1]  # type: ignore[attr-defined]  # noqa: SLF001
        saved = Counter[str]()
        for position in bands.values():
            saved.update(position[1] if isinstance(position, tuple) else {})  # a flawed queue can keep none
        if (credit := tuple(sorted(saved.items()))) != self._credit:
            leases = [number for number in new if any(move["kind"] == "lease" for move in beats[number].moves)]
            number = (leases or new)[-1]
            beats[number], self._credit = replace(beats[number], credit=credit), credit


@dataclass(slots=True)
class Pointer:
    """Copies the queue's position in its band cycle into the beats, since no event records it."""

    world: World
    _slot: int = 0
    _seen: int = 0

    def note(self, beats: list[Beat]) -> None:
        """Store in each new beat with a hand-out the slots of the cycle that this hand-out passed."""
        cycle = cycle_of(self.world.scenario)
        if not cycle:
            return
        after = self.world.queue._store.schedule._turns.save()[0]  # type: ignore[attr-defined]  # noqa: SLF001
        leases = [
            (number, band)
            for number in range(self._seen, len(beats))
            for move in beats[number].moves
            if move["kind"] == "lease"
            and (band := band_of(self.world.queue.view(move["job"]).priority)) in cycle
        ]
        for number, band in leases:
            ahead = [(self._slot + step) % len(cycle) for step in range(len(cycle))]
            # Of several hand-outs at one stop, the pointer shows only the last one.
            is_last = number == leases[-1][0]
            taken = (after - 1) % len(cycle) if is_last else next(slot for slot in ahead if cycle[slot] == band)
            beats[number] = replace(beats[number], slots=tuple(ahead[: ahead.index(taken) + 1]))
            self._slot = (taken + 1) % len(cycle)
        self._slot, self._seen = after, len(beats)
