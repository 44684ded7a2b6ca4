"""Weighted scheduling, in which the high, normal and low bands share the slots of a repeating cycle.

A band is a priority class. With the cycle "HHHNNL", three of every six deliveries go to the high band, two to
normal and one to low. With aging, a job that waits long moves up a band.

`WeightedBands` is the setting, and `BandTurns` is one queue's position in the cycle.
`LaneSchedule` asks it for each pick; it chooses the band, and leaves the choice of tenant to `tenants.py`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from math import gcd
from typing import Any, NamedTuple

from jobqueue.arguments import check_integer
from jobqueue.model import BANDS
from jobqueue.scheduling.lanes import Group, Lanes, Ticket
from jobqueue.scheduling.tenants import RoundRobin, RoundRobinTurns, TenantOrder, TenantTurns

MAX_CYCLE_SLOTS = 10_000


@dataclass(frozen=True, slots=True)
class WeightedBands:
    """A scheduler that shares deliveries between priority bands, which take turns in a repeating cycle.

    If a band has no job that can run, its slot is skipped. The scheduler guarantees each band a share of the
    deliveries, but not a maximum waiting time. Each queue object keeps its own position in the cycle, so the
    shares apply to each process separately.

    Args:
        cycle: one letter per slot: H (priority > 0), N (0) and L (< 0).
        tenants: how the tenants in a band take turns: `RoundRobin()` (the default) or `DeficitRoundRobin(...)`.
        aging_millis: a job moves up one band each time it has been ready for this long; None for no aging.
    """

    cycle: str = "HHHNNL"
    tenants: TenantOrder = field(default_factory=RoundRobin)
    aging_millis: int | None = None

    def __post_init__(self) -> None:
        """Validate the arguments.

        The cycle must have 1 to `MAX_CYCLE_SLOTS` slots, each H, N or L.
        """
        if not isinstance(self.cycle, str):
            raise TypeError(f"cycle: expected a str such as 'HHHNNL', found {type(self.cycle).__name__}")
        if not 1 <= len(self.cycle) <= MAX_CYCLE_SLOTS:
            raise ValueError(f"cycle: has {len(self.cycle)} slots, expected 1 to {MAX_CYCLE_SLOTS}")
        unknown = set(self.cycle) - set(BANDS)
        if unknown:
            raise ValueError(f"cycle: {min(unknown)!a} is not a band, expected only the letters {BANDS}")
        if isinstance(self.tenants, type) or not hasattr(self.tenants, "begin"):
            raise TypeError(
                f"tenants: expected RoundRobin() or DeficitRoundRobin(), found {self.tenants!a:.60}"
            )
        if self.aging_millis is not None:
            check_integer("aging_millis", self.aging_millis, low=1)

    @classmethod
    def from_weights(
        cls, *, tenants: TenantOrder | None = None, aging_millis: int | None = None, **weights: int
    ) -> "WeightedBands":
        """Return a scheduler with the shortest cycle that has these weights, with the highest band first.

        >>> WeightedBands.from_weights(H=6, N=4, L=2).cycle
        'HHHNNL'
        """
        for name, weight in weights.items():
            if name not in BANDS or len(name) != 1:  # `BANDS` is a str, so "HN" is in it too
                raise ValueError(f"weights: {name[:40]!a} is not a band, expected {', '.join(BANDS)}")
            check_integer(name, weight, low=0)
        common = gcd(*weights.values()) or 1
        if sum(weights.values()) // common > MAX_CYCLE_SLOTS:
            raise ValueError(f"weights: the cycle would have more than {MAX_CYCLE_SLOTS} slots")
        if not any(weights.values()):
            raise ValueError("weights: expected at least one weight above 0, such as H=3, N=2, L=1")
        cycle = "".join(band * (weights.get(band, 0) // common) for band in BANDS)
        return cls(cycle, RoundRobin() if tenants is None else tenants, aging_millis)

    def begin(self) -> "BandTurns":
        """Return new scheduling state for one queue, starting at the first slot of the cycle."""
        return BandTurns(self)

    def promised_share(self) -> Mapping[str, float]:
        """Return each band's target share of the deliveries (0 to 1) while all bands have work."""
        return {band: self.cycle.count(band) / len(self.cycle) for band in BANDS}


class BandSnapshot(NamedTuple):
    """The next slot of the cycle, and for each band what its `TenantTurns.save` returned."""

    slot: int
    tenants: dict[str, object]


class BandTurns:
    """One queue's state under `WeightedBands`: its slot in the cycle, and the next tenant in each band."""

    def __init__(self, config: WeightedBands) -> None:
        self._cycle = config.cycle
        self._slot = 0
        self._tenants: dict[str, TenantTurns[Any]] = {band: config.tenants.begin() for band in BANDS}

    def pick(self, lanes: Lanes, open_groups: Mapping[str, Sequence[Group]]) -> Ticket | None:
        """Return the next job and advance the cycle, or return None without advancing if no band has a job.

        Args:
            lanes: the ready jobs.
            open_groups: the groups that may be served, by band.
        """
        band = self._pick_next_band(open_groups)
        return None if band is None else self._tenants[band].pick(band, lanes, open_groups[band])

    def slots_away(self, band: str, open_groups: Mapping[str, Sequence[Group]]) -> int | None:
        """Return how many slots of other bands with ready jobs come before this band's next slot.

        None if this band has no slot, and has to wait until others have no work.
        """
        if band not in self._cycle:
            served_first = {*self._cycle, *BANDS[: BANDS.index(band)]}  # bands with a slot, and higher ones
            return None if any(open_groups.get(other) for other in served_first) else 0
        away = 0
        for step in range(len(self._cycle)):
            letter = self._cycle[(self._slot + step) % len(self._cycle)]
            if letter == band:
                return away
            if open_groups.get(letter):
                away += 1
        return away

    def emptied(self, band: str, tenant: str) -> None:
        """Called when a tenant has no ready jobs left in a band."""
        self._tenants[band].emptied(tenant)

    def changed(self, band: str, tenant: str) -> None:
        """Called when a tenant's next job in a band changes, or the tenant reaches or leaves its limit."""
        self._tenants[band].changed(tenant)

    def last_served(self) -> Mapping[str, str | None] | None:
        """Return the tenant that each band served last, or None unless tenants use round robin."""
        served = {
            band: turns.last for band, turns in self._tenants.items() if isinstance(turns, RoundRobinTurns)
        }
        return served if len(served) == len(self._tenants) else None

    def save(self) -> BandSnapshot:
        """Return a snapshot for `load`."""
        return BandSnapshot(self._slot, {band: turns.save() for band, turns in self._tenants.items()})

    def load(self, snapshot: BandSnapshot) -> None:
        """Restore a snapshot from `save`."""
        self._slot = snapshot.slot
        for band, turns in self._tenants.items():
            turns.load(snapshot.tenants[band])

    def _pick_next_band(self, open_groups: Mapping[str, Sequence[Group]]) -> str | None:
        """Return the next band in the cycle that has an eligible job, and advance past its slot.

        Return None if no band has such a job.
        """
        for step in range(len(self._cycle)):
            slot = (self._slot + step) % len(self._cycle)
            if open_groups.get(self._cycle[slot]):
                self._slot = (slot + 1) % len(self._cycle)
                return self._cycle[slot]
        # A band without a slot is served when no band that has one could be.
        return next((band for band in BANDS if open_groups.get(band)), None)


def band_at(band: str, ready_since: int, now: int, aging_millis: int | None) -> str:
    """Return a job's effective band, which is one higher for each full `aging_millis` that it has been ready.

    >>> [band_at("L", 0, now, 60_000) for now in (59_999, 60_000, 120_000, 900_000)]
    ['L', 'N', 'H', 'H']
    """
    if aging_millis is None:
        return band
    gained = max(0, now - ready_since) // aging_millis
    return BANDS[max(0, BANDS.index(band) - gained)]


def next_age_at(band: str, ready_since: int, now: int, aging_millis: int | None) -> int | None:
    """Return when aging next moves a job up a band, or None if it never will.

    >>> next_age_at("L", 0, 61_000, 60_000), next_age_at("L", 0, 120_000, 60_000)
    (120000, None)
    """
    if aging_millis is None or band_at(band, ready_since, now, aging_millis) == BANDS[0]:
        return None
    return ready_since + (max(0, now - ready_since) // aging_millis + 1) * aging_millis
