"""Tries the thread schedules of one race test in batches, and reports each outcome not seen before.

In a race test, several threads call one object of the learner's code, the *answer*. A *schedule* says in which
order they run, and where they're interrupted (its `switches`). An `Outcome` is the result of one schedule:

    calls     what each call returned or raised
    end       None if the run finished; otherwise its "kind" is "deadlock" or "undecided"
    sections  for each thread, the number of the critical section that each of its steps is in

This runs in the answer's process, for `service.py`. The grader judges the outcomes between batches, and stops
asking for more once one is wrong. `planner.py` chooses the schedules, simplest first.
"""

from collections.abc import Iterator
from dataclasses import asdict, dataclass
from time import perf_counter  # bound now: an answer may patch modules

from exercises.grader.races.planner import Planner, find_outer_lock_sections
from exercises.grader.races.play import Outcome, RaceRunner
from exercises.grader.races.schedules import Bounds, Schedule

MAX_BATCH_OUTCOMES = 20  # outcomes in one batch
MAX_ENDLESS_LOOPS = 3  # the search ends after this many runs in which a thread seemed to loop forever


@dataclass(frozen=True, slots=True)
class Progress:
    """The result of searching one batch of thread schedules."""

    outcomes: list[Outcome]  # only the new ones
    tried: dict[str, int]  # how many schedules of each kind the whole search has tried; see `ScheduleCounts`
    done: bool
    nested: bool  # whether a thread has acquired a lock while holding another


class Exploration:
    """A resumable search through the thread schedules of one race test. Call `more` until it reports `done`."""

    def __init__(self, runner: RaceRunner, bounds: Bounds) -> None:
        self._runner = runner
        self._planner = Planner(runner.threads, bounds, self._run_schedule)
        self._outcomes = self._planner.outcomes()
        self._seen_results: set[str] = set()
        self._endless_loops = 0
        self._has_nested_locks = False
        self._is_done = False
        runner.warm_up(runner.threads)  # a first run can do one-time set-up, so it's discarded

    def more(self, seconds: float) -> Progress:
        """Try more thread schedules, and return the new outcomes.

        Stop once `seconds` have passed, `MAX_BATCH_OUTCOMES` new outcomes are found, or no schedule is left.
        """
        deadline = perf_counter() + seconds
        new: list[Outcome] = []
        while not self._is_done and len(new) < MAX_BATCH_OUTCOMES and perf_counter() < deadline:
            outcome = next(self._outcomes, None)
            if outcome is None:
                self._is_done = True
                break
            # An outer section is a critical section that leads straight into another.
            if any(find_outer_lock_sections(sections) for sections in outcome.sections.values()):
                self._has_nested_locks = True
            for variant in self._add_rerun_with_lock_timeouts(outcome):
                variant.number = self._planner.tried.total + 1  # the planner counts a run only when it goes on
                results = repr((variant.calls, variant.end))
                if results not in self._seen_results:
                    self._seen_results.add(results)
                    new.append(variant)
            self._is_done = self._should_give_up(outcome)
        return Progress(
            outcomes=new, tried=asdict(self._planner.tried), done=self._is_done, nested=self._has_nested_locks
        )

    def _run_schedule(self, schedule: Schedule) -> Outcome:
        """Run the race test under one schedule.

        With at most one switch, record every step, because the planner picks later switches from those steps.
        """
        return self._runner.run(schedule, all_steps=_has_at_most_one_switch(schedule))

    def _add_rerun_with_lock_timeouts(self, outcome: Outcome) -> Iterator[Outcome]:
        """Yield an outcome, and then possibly a rerun of its schedule in which lock waits time out.

        A wait with a timeout can end in two ways, so both are tried for a finished run with at most one switch.
        """
        yield outcome
        if outcome.has_timed_wait and outcome.end is None and _has_at_most_one_switch(outcome.schedule):
            yield self._runner.run(outcome.schedule, impatient=True)

    def _should_give_up(self, outcome: Outcome) -> bool:
        """Return whether to end the search early because of runs that can't be judged.

        Such runs are slow, and may leave threads that never end.
        """
        if outcome.end is None or outcome.end["kind"] != "undecided":
            return False
        is_endless_loop = outcome.end["loop"]
        if not is_endless_loop:  # some of the answer runs outside the scheduler's control
            return True
        self._endless_loops += 1  # another schedule may not loop
        return self._endless_loops >= MAX_ENDLESS_LOOPS


def _has_at_most_one_switch(schedule: Schedule) -> bool:
    return len(schedule.switches) <= 1
