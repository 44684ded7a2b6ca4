"""Adds to an animation's beats the two parts of a scheduler's state that no event records.

One is its position in the *band cycle*. With the cycle "HHHNNL", six slots take turns: three for high jobs, two
for normal ones and one for low ones. A delivery skips the slots whose band has no ready job. The other is each
tenant's *credit*, with which it pays for its jobs under deficit round robin.

After each step of a world, its `BeatWriter` passes that step's new beats through both trackers. The board uses
`cycle_of` and `has_credit` to decide whether to draw them.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from jobqueue.model import band_of
from jobqueue.scheduling import DeficitRoundRobin, WeightedBands
from jobqueue.simulation.scenario import Scenario
from jobqueue.simulation.world import World
from webui.stories.animation.beats import Beat, Credit

MAX_DRAWN_SLOTS = 8
"""The most slots that a cycle can have to be drawn."""


def cycle_of(scenario: Scenario) -> str:
    """Return the scheduler's cycle of priority bands, such as "HHHNNL", if it should be drawn.

    Return "" if there is no cycle, if the cycle has only one band or is too long, or if jobs age.
    """
    scheduler = scenario.options.scheduler
    if not isinstance(scheduler, WeightedBands) or scheduler.aging_millis is not None:
        return ""
    has_several_bands = len(set(scheduler.cycle)) > 1
    return scheduler.cycle if has_several_bands and len(scheduler.cycle) <= MAX_DRAWN_SLOTS else ""


def has_credit(scenario: Scenario) -> bool:
    """Return whether the scenario shares turns among tenants by deficit round robin."""
    scheduler = scenario.options.scheduler
    return isinstance(scheduler, WeightedBands) and isinstance(scheduler.tenants, DeficitRoundRobin)


class SlotTracker:
    """Tracks the scheduler's position in its cycle of priority bands, such as "HHHNNL"."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._cycle = cycle_of(world.scenario)
        self._next_slot = 0  # where the scheduler stood after the previous step

    def with_slots(self, new_beats: Sequence[Beat]) -> list[Beat]:
        """Return the animation steps, with each delivery's position in the band cycle filled in.

        `Beat.slots` gets the positions in the cycle that the delivery skipped, and then the position that it
        used.
        """
        beats = list(new_beats)
        if not self._cycle:
            return beats

        slot = self._next_slot
        self._next_slot = _read_scheduler_state(self._world).next_slot
        bands = self._get_delivered_job_bands(beats)
        for index, band in bands.items():
            ahead = [(slot + step) % len(self._cycle) for step in range(len(self._cycle))]
            # The scheduler shows only the slot of the step's last delivery. Each earlier one is assumed to have
            # used the first slot of its band.
            if index == max(bands):
                taken = (self._next_slot - 1) % len(self._cycle)
            else:
                taken = next(candidate for candidate in ahead if self._cycle[candidate] == band)

            skipped = ahead[: ahead.index(taken)]
            beats[index] = replace(beats[index], slots=(*skipped, taken))
            slot = taken + 1
        return beats

    def _get_delivered_job_bands(self, beats: Sequence[Beat]) -> dict[int, str]:
        """Return the priority band of each delivered job, keyed by its animation step's index in `beats`.

        Jobs whose band isn't in the cycle are left out.
        """
        bands = {}
        for index, beat in enumerate(beats):
            if "lease" in beat.kinds:
                (delivery,) = beat.moves  # a delivery is always its beat's only move
                band = band_of(self._world.queue.view(delivery["job"]).priority)
                if band in self._cycle:
                    bands[index] = band
        return bands


class CreditTracker:
    """Tracks each tenant's credit under deficit round robin scheduling."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._shown: Credit = ()  # the credit that was last stored in a beat

    def with_credit(self, new_beats: Sequence[Beat]) -> list[Beat]:
        """Return the beats with the tenants' scheduling credit stored in one beat, if it has changed.

        The credit is stored in the last beat with a delivery, or else in the last beat.
        """
        beats = list(new_beats)
        if not beats or not has_credit(self._world.scenario):
            return beats

        credit = _read_scheduler_state(self._world).credit
        if credit != self._shown:
            deliveries = [index for index, beat in enumerate(beats) if "lease" in beat.kinds]
            last = max(deliveries, default=len(beats) - 1)
            beats[last] = replace(beats[last], credit=credit)
            self._shown = credit
        return beats


class _SchedulerState(NamedTuple):
    next_slot: int  # where the next delivery starts looking
    credit: Credit  # summed over the bands


def _read_scheduler_state(world: World) -> _SchedulerState:
    """Return the state of a world's `WeightedBands` scheduler.

    The queue has no public way to ask for it, so this reads the private snapshot that is meant for rollbacks.
    It depends on what `save` returns in `scheduling/bands.py` and `scheduling/deficit.py`.
    """
    next_slot, turns_by_band = world.queue._store.schedule._turns.save()  # type: ignore[attr-defined]  # noqa: SLF001

    credit = Counter[str]()
    for turns in turns_by_band.values():
        if isinstance(turns, tuple):  # only deficit round robin saves a pair
            _, credit_by_tenant = turns
            credit.update(credit_by_tenant)
    return _SchedulerState(next_slot, tuple(sorted(credit.items())))
