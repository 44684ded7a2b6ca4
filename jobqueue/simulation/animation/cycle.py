"""Follows what no event records of a scheduler: the pointer of its band cycle, and its tenants' credit.

`animation.py` calls `note` after each look at the world. `_seen` counts the beats that earlier calls have
handled.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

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
    has_several_bands = len(set(scheduler.cycle)) > 1
    return scheduler.cycle if has_several_bands and len(scheduler.cycle) <= LONGEST_DRAWN else ""


def has_credit(scenario: Scenario) -> bool:
    """Return whether the scenario shares turns among tenants by deficit round robin."""
    return isinstance(getattr(scenario.options.scheduler, "tenants", None), DeficitRoundRobin)


def _turns_of(world: World) -> Any:
    """Return what the queue's scheduler would save: its slot in the cycle, and each band's tenants' turns.

    This reaches into the memory store's private scheduler. The format is that of `save` in
    `scheduling/bands.py`.
    """
    return world.queue._store.schedule._turns.save()  # type: ignore[attr-defined]  # noqa: SLF001


@dataclass(slots=True)
class Purses:
    """Copies the tenants' deficit round robin credit from the queue into the beats, as a story plays."""

    world: World
    _credit: tuple[tuple[str, int], ...] = ()
    _seen: int = 0

    def note(self, beats: list[Beat]) -> None:
        """If the credit has changed, store it in the last new beat with a hand-out, or else the last beat."""
        new = range(self._seen, len(beats))
        self._seen = len(beats)
        if not new or not has_credit(self.world.scenario):
            return

        credit = self._credit_now()
        if credit != self._credit:
            leases = [number for number in new if "lease" in beats[number].kinds]
            number = leases[-1] if leases else new[-1]
            beats[number] = replace(beats[number], credit=credit)
            self._credit = credit

    def _credit_now(self) -> tuple[tuple[str, int], ...]:
        """Return each tenant's credit, summed over the bands."""
        _, turns_by_band = _turns_of(self.world)
        total = Counter[str]()
        for turns in turns_by_band.values():
            if isinstance(turns, tuple):  # a flawed queue can keep no credit
                total.update(turns[1])  # the credit by tenant
        return tuple(sorted(total.items()))


@dataclass(slots=True)
class Pointer:
    """Copies the queue's position in its band cycle into the beats, since no event records it."""

    world: World
    _slot: int = 0  # the slot at which the next hand-out starts looking
    _seen: int = 0

    def note(self, beats: list[Beat]) -> None:
        """Store in each new beat with a hand-out the slots of the cycle that this hand-out passed."""
        cycle = cycle_of(self.world.scenario)
        if not cycle:
            return

        next_slot, _ = _turns_of(self.world)
        leases = [(number, band) for number, band in self._new_hand_outs(beats) if band in cycle]
        for number, band in leases:
            ahead = [(self._slot + step) % len(cycle) for step in range(len(cycle))]
            # The queue's pointer tells only where the last of several hand-outs was.
            last_number, _ = leases[-1]
            if number == last_number:
                taken = (next_slot - 1) % len(cycle)
            else:
                taken = next(slot for slot in ahead if cycle[slot] == band)
            beats[number] = replace(beats[number], slots=tuple(ahead[: ahead.index(taken) + 1]))
            self._slot = (taken + 1) % len(cycle)

        self._slot = next_slot
        self._seen = len(beats)

    def _new_hand_outs(self, beats: list[Beat]) -> Iterator[tuple[int, str]]:
        """Yield the beat's number and the job's band for each hand-out since the last call."""
        for number in range(self._seen, len(beats)):
            for move in beats[number].moves:
                if move["kind"] == "lease":
                    yield number, band_of(self.world.queue.view(move["job"]).priority)
