"""Tries the thread schedules of one race test in batches, and reports each outcome not seen before.

It runs in the answer's process, for `service.py`. The grader judges the outcomes between batches.
"""

from collections.abc import Sequence
from dataclasses import asdict, dataclass
from time import perf_counter  # bound now: an answer may patch modules

from exercises.grader.races.play import Outcome, Play
from exercises.grader.races.schedules import Bounds, Location, Schedule, Tried, before_another, plan

MOST_NEW = 20  # outcomes in one batch
MOST_UNDECIDED = 3  # runs that hit the step limit; any other undecided run ends the search at once


@dataclass(frozen=True, slots=True)
class Progress:
    """The result of one batch of schedules: new outcomes, the counts so far, and whether the search is done.

    `nested` is True if a thread has acquired a lock while holding another.
    """

    outcomes: list[Outcome]
    tried: dict[str, int]
    done: bool
    nested: bool


class Exploration:
    """A resumable search through the thread schedules of one race test. Call `more` until it reports `done`.

    The first run is a warm-up and is discarded: CPython 3.12 sets up its tracing during it, and the answer does
    any one-time initialization.
    """

    def __init__(self, play: Play, bounds: Bounds) -> None:
        self._play = play
        self._tried = Tried()
        self._plan = plan(play.names, bounds, self._tried)
        self._seen: set[str] = set()
        self._undecided = 0
        self._nested = False
        self._play.tell(Schedule(play.names), trails=True)
        self._next: Schedule | None = next(self._plan)

    def more(self, seconds: float) -> Progress:
        """Try more schedules, until `seconds` pass, `MOST_NEW` new outcomes are found or none is left."""
        until = perf_counter() + seconds
        found: list[Outcome] = []
        while self._next is not None and len(found) < MOST_NEW and perf_counter() < until:
            # The plan needs every step of the runs with at most one switch, to choose further switches.
            outcome = self._play.tell(self._next, trails=len(self._next.switches) <= 1)
            if any(before_another(sections) for sections in outcome.sections.values()):
                self._nested = True
            self._keep_if_new(outcome, found)
            # A wait with a timeout can end in two ways, so run the schedule again and let it time out.
            if outcome.timed and outcome.end is None and len(outcome.schedule.switches) <= 1:
                self._keep_if_new(self._play.tell(outcome.schedule, impatient=True), found)
            self._next = None if self._should_give_up(outcome) else self._next_schedule(outcome)
        return Progress(found, asdict(self._tried), self._next is None, self._nested)

    def _keep_if_new(self, outcome: Outcome, found: list[Outcome]) -> None:
        """Number an outcome, and add it to `found` unless an earlier run had the same results and end."""
        outcome.number = self._tried.all + 1
        key = repr((outcome.calls, outcome.end))
        if key not in self._seen:
            self._seen.add(key)
            found.append(outcome)

    def _next_schedule(self, outcome: Outcome) -> Schedule | None:
        try:
            return self._plan.send(outcome)
        except StopIteration:
            return None

    def _should_give_up(self, outcome: Outcome) -> bool:
        """Count an undecided run, and return whether to give up the search.

        Undecided runs are slow, and may leave threads behind that never end.
        """
        if outcome.end is not None and outcome.end["kind"] == "undecided":
            self._undecided += 1 if outcome.end["loop"] else MOST_UNDECIDED
        return self._undecided >= MOST_UNDECIDED


def found_again(play: Play, order: str, locations: Sequence[Location]) -> Schedule | Location:
    """Rebuild a schedule from its switch locations, or return the first location that its thread never reaches.

    Each location depends on the switches before it, so the race test is run once per location.
    """
    play.tell(Schedule(order), trails=True)  # a warm-up, as in `Exploration`
    schedule = Schedule(order)
    for location in locations:
        step = location.step(play.tell(schedule, trails=True).trails[location.thread])
        if step is None:
            return location
        schedule = Schedule(order, (*schedule.switches, step))
    return schedule


def id_of(outcome: Outcome) -> str:
    """Name the schedule that an outcome came from, by the lines at which threads were interrupted."""
    switches = outcome.schedule.switches
    locations = [Location.of((thread, number), outcome.trails[thread]) for thread, number in switches]
    return "-".join([outcome.schedule.order, *map(str, locations)])
