"""The functions that a check calls to test an answer with several threads.

    holds       one race test gives right results in every interleaving
    all_hold    the same for several race tests
    none_waits  none of several race tests can deadlock

A `story` is a `RaceTest` from races/race_test.py. Each function searches with `race_search.py`, or replays one
schedule if the learner has asked for that with `--replay`.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from itertools import combinations_with_replacement
from typing import Any

from exercises.grader.judging.case import Case, Undecided
from exercises.grader.judging.race_search import MAX_SHOWN_ID_CHARS, RaceSearch
from exercises.grader.races.race_test import Call, Judge, RaceTest, Seen, Wrong
from exercises.grader.races.schedules import Bounds

DEADLOCK_BOUNDS = Bounds(
    two=0, drawn=0, nested=True
)  # one switch, where a thread goes from one lock to another
MAX_UNDECIDED_TESTS = 2  # race tests in one check


def holds(case: Case, story: RaceTest, judge: Judge, bounds: Bounds | None = None) -> None:
    """Require that `judge` accepts the race test's results in every interleaving that is tried.

    A deadlock always fails. `case.note` records how much was searched.

    Raises:
        Broken: Some interleaving gives a wrong result; the trace has a column for each thread.
        Undecided: No interleaving was wrong, but some schedule hit a limit.
    """
    search = RaceSearch(case, story, judge)
    if case.replay is not None:
        search.replay(case.replay)
    else:
        search.search(bounds or Bounds())


def none_waits(case: Case, stories: Mapping[str, RaceTest]) -> None:
    """Require that none of these two-call race tests can deadlock, whatever the calls return.

    First each method races against itself. Two calls can deadlock only if one acquires a lock while it holds
    another; if no method does that, the other race tests are skipped.

    Args:
        case: The running check.
        stories: The race tests by name. The name becomes part of an interleaving's id.

    Raises:
        Broken: The threads of a race test wait for each other forever.
        Undecided: Some schedule hit a limit, or the id to replay names none of the race tests.
    """
    searches = [RaceSearch(case, story, lambda _: None, name) for name, story in stories.items()]
    if case.replay is not None:
        _replay_matching_search(searches, case.replay)
        return
    same_method = [search for search in searches if _calls_only_one_method(search.test)]
    different_methods = [search for search in searches if search not in same_method]

    undecided = _run_searches(same_method, DEADLOCK_BOUNDS, MAX_UNDECIDED_TESTS)
    if undecided or any(search.has_nested_locks for search in same_method):
        undecided += _run_searches(different_methods, DEADLOCK_BOUNDS, MAX_UNDECIDED_TESTS - len(undecided))
        which = "each interrupts a thread that holds one lock and needs another"
    else:
        which = "no call needs a second lock"
    case.note = f"tried {sum(search.tried.total for search in searches)} interleavings: {which}"
    if undecided:
        raise undecided[0]


def _calls_only_one_method(test: RaceTest) -> bool:
    methods: set[str] = set()
    for calls in test.threads.values():
        methods.update(call.method for call in calls)
    return len(methods) == 1


def all_hold(
    case: Case, stories: Mapping[str, RaceTest], judge: Callable[[RaceTest, Seen], Wrong | None], bounds: Bounds
) -> None:
    """Require that `judge` accepts the results of each named race test in every interleaving that is tried."""
    searches = [RaceSearch(case, story, partial(judge, story), name) for name, story in stories.items()]
    if case.replay is not None:
        _replay_matching_search(searches, case.replay)
        return
    undecided = _run_searches(searches, bounds, MAX_UNDECIDED_TESTS)
    case.note = (
        f"tried {sum(search.tried.total for search in searches)} interleavings of {len(searches)} scripts"
    )
    if undecided:
        raise undecided[0]


def _run_searches(searches: Sequence[RaceSearch], bounds: Bounds, max_undecided: int) -> list[Undecided]:
    """Run the searches, and return the exception of each that was undecided.

    A later race test may still find a bug, but each undecided one can cost a second of the checks' shared time.
    So the rest are skipped after `max_undecided` of those.
    """
    undecided: list[Undecided] = []
    for search in searches:
        if len(undecided) == max_undecided:
            break
        try:
            search.search(bounds)
        except Undecided as problem:
            undecided.append(problem)
    return undecided


def _replay_matching_search(searches: Sequence[RaceSearch], full_id: str) -> None:
    """Replay a schedule whose id starts with the name of its race test, like "empty:poll+poll/AB-A93"."""
    name, _, schedule_id = full_id.rpartition("/")
    for search in searches:
        if search.name == name:
            search.replay(schedule_id)
            return
    raise Undecided(
        f"The schedule {full_id[:MAX_SHOWN_ID_CHARS]} doesn't match any pair of calls in this check."
    )


def pairs_of(
    kind: str, mine: Mapping[str, Call], theirs: Mapping[str, Call], when: str, **more: Any
) -> dict[str, RaceTest]:
    """Return a two-thread race test for each pair of methods, including each method paired with itself.

    Args:
        kind: The class of the object that the threads share.
        mine: Thread A's calls, by method.
        theirs: Thread B's calls, by the same names; with another job, for example.
        when: A label for the object's starting state, used as the prefix of the tests' names.
        more: Further arguments for `RaceTest`.

    >>> calls = {"poll": Call("A polls", "poll"), "counts": Call("counts", "counts")}
    >>> list(pairs_of("Queue", calls, calls, "empty"))
    ['empty:poll+poll', 'empty:poll+counts', 'empty:counts+counts']
    """
    return {
        f"{when}:{method_a}+{method_b}": RaceTest(
            kind, {"A": (mine[method_a],), "B": (theirs[method_b],)}, **more
        )
        for method_a, method_b in combinations_with_replacement(mine, 2)
    }
