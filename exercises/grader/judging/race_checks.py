"""Searches thread interleavings for one in which the answer goes wrong, and reports the simplest.

The answer's process runs the schedules. Their results are judged here, in the grader's process.

A check calls `holds`, `all_hold` or `none_waits` with race tests (`story`) from races/race_test.py. A schedule
is the threads' order, and the places where they are switched. `case.meet("begin", ...)` calls the method of
that name in races/service.py; so do "more", "retell" and "find". The answer can corrupt the replies, so an
error in reading one stops the check with `SPOILED`.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, replace
from functools import partial
from itertools import combinations_with_replacement
from platform import python_version
from typing import Any

from exercises.grader.judging.case import Case, Stop, Undecided, problem_of, source_line
from exercises.grader.judging.records import How, SourceLine
from exercises.grader.races.play import AFTER, BEFORE
from exercises.grader.races.race_test import Call, Got, Judge, RaceTest, Seen, Wrong
from exercises.grader.races.schedules import Bounds, Tried
from exercises.grader.races.two_column_trace import reason, two_column_trace

NESTED = Bounds(two=0, drawn=0, nested=1)  # one switch, where a thread holds a lock and wants another
Event = Sequence[Any]
"""One event of a run: (what, thread, detail).

`what` is "calls" or "returns" for a call, "takes" or "frees" for a lock, "interrupted" for a thread switch, or
"line", whose detail is the line's number. Other events don't matter here.
"""

GIVES_UP = "your code waits only so long, and goes wrong if that is too short"
BLIND = "on Python {python} the race finder can't see {access}. Use an older Python, or a newer jobkit"
MOST_BOUNDS = 2  # a check stops searching after this many of its race tests have hit a limit
CHUNK_SECONDS = 0.25  # how long the answer's process searches before it reports back
SPOILED = (
    "What came back about your threads cannot be read: your code broke a part of Python that the grader needs."
)


def holds(case: Case, story: RaceTest, judge: Judge, bounds: Bounds | None = None) -> None:
    """Require that `judge` accepts the race test's results in every interleaving that is tried.

    A deadlock always fails. `case.note` records how much was searched.

    Raises:
        Broken: Some interleaving gives a wrong result; the trace has a column for each thread.
        Undecided: No interleaving was wrong, but some schedule hit a limit.
    """
    search = _Search(case, story, judge)
    try:
        if case.replay is not None:
            search.replay(case.replay)
        else:
            search.all(bounds or Bounds())
    except (LookupError, TypeError, ValueError):
        raise Stop(SPOILED, None) from None


def none_waits(case: Case, stories: Mapping[str, RaceTest]) -> None:
    """Require that none of these two-call race tests can deadlock. The calls' results are ignored.

    First each method races against itself. Two calls can deadlock only if one acquires a lock while it holds
    another; if no method does that, the other race tests are skipped.

    Args:
        case: The running check.
        stories: The race tests by name. The name becomes part of an interleaving's id.

    Raises:
        Broken: The threads of a race test wait for each other forever.
        Undecided: Some schedule hit a limit, or the id to replay names none of the race tests.
    """
    searches = [_Search(case, story, lambda _: None, name) for name, story in stories.items()]
    if case.replay is not None:
        _replay_one_of(searches, case.replay)
        return
    alone = [search for search in searches if search.meets_itself]
    undecided = list[Undecided]()
    _search_all(alone, undecided)
    nested = undecided or any(search.nested for search in alone)
    if nested:
        _search_all([search for search in searches if not search.meets_itself], undecided)
    tried = sum(search.tried.all for search in searches)
    why = (
        "interrupted where one lock is held and another is wanted" if nested else "no call wants a second lock"
    )
    case.note = f"tried {tried} interleavings: {why}"
    if undecided:
        raise undecided[0]


def all_hold(
    case: Case, stories: Mapping[str, RaceTest], judge: Callable[[RaceTest, Seen], Wrong | None], bounds: Bounds
) -> None:
    """Like `holds`, for several named race tests: `judge` must accept every interleaving of each."""
    searches = [_Search(case, story, partial(judge, story), name) for name, story in stories.items()]
    if case.replay is not None:
        _replay_one_of(searches, case.replay)
        return
    undecided = list[Undecided]()
    _search_all(searches, undecided, bounds)
    case.note = f"tried {sum(search.tried.all for search in searches)} interleavings of {len(searches)} scripts"
    if undecided:
        raise undecided[0]


def _search_all(searches: Sequence["_Search"], undecided: list[Undecided], bounds: Bounds = NESTED) -> None:
    """Run each search, and append to `undecided` for each that hits a limit. Stop after `MOST_BOUNDS` of those.

    A later race test may still find a bug, but each undecided one can cost a second of the checks' shared time.
    """
    for search in searches:
        if len(undecided) == MOST_BOUNDS:
            break
        try:
            search.all(bounds)
        except Undecided as bound:
            undecided.append(bound)
        except (LookupError, TypeError, ValueError):
            raise Stop(SPOILED, None) from None


def _replay_one_of(searches: Sequence["_Search"], name: str) -> None:
    wanted, _, way = name.rpartition("/")
    search = next((candidate for candidate in searches if candidate.name == wanted), None)
    if search is None:
        raise Undecided(f"The schedule {name[:60]} names no two calls of this check.")
    try:
        search.replay(way)
    except (LookupError, TypeError, ValueError):
        raise Stop(SPOILED, None) from None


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
        f"{when}:{of_a}+{of_b}": RaceTest(kind, {"A": (mine[of_a],), "B": (theirs[of_b],)}, **more)
        for of_a, of_b in combinations_with_replacement(mine, 2)
    }


class _Search:
    """The grader's side of the search through one race test's schedules.

    `tried` counts the schedules, and `nested` says whether a thread acquired a lock while holding another.
    `name` is the prefix of schedule ids in a check with several race tests.
    """

    def __init__(self, case: Case, story: RaceTest, judge: Judge, name: str = "") -> None:
        self._case = case
        self._story = story
        self._judge = judge
        self.name = name
        self._undecided: str | None = None  # why finding no failure would prove nothing
        self.tried = Tried()
        self.nested = False

    @property
    def meets_itself(self) -> bool:
        """Whether all threads call the same method."""
        return len({call.method for calls in self._story.threads.values() for call in calls}) == 1

    def all(self, bounds: Bounds) -> None:
        """Try all schedules within the bounds, fewest switches first, up to the first that is wrong."""
        self._begin(asdict(bounds))
        finished = False
        while not finished:
            reply = self._case.meet("more", CHUNK_SECONDS)
            finished = bool(reply["finished"])
            tried = self.tried = Tried(**{str(kind): int(number) for kind, number in reply["tried"].items()})
            self.nested = reply["nested"] is True
            self._case.note = f"up to here {searched(tried)}"
            for outcome in reply["outcomes"]:
                seen = Seen.read(outcome)
                if self._wrong(seen) is not None:
                    self._case.note = f"found in interleaving {seen.number}, fewest switches first"
                    self._show(self._shortest(seen))
        self._case.note = searched(tried)
        if self._undecided is not None:
            self._case.retell(())  # many runs, and none to show
            raise Undecided(f"It cannot be decided: {self._undecided}.")

    def replay(self, name: str) -> None:
        """Run the schedule with this id, record its trace, and fail the check if its result is wrong."""
        self._begin({})
        reply = self._case.meet("find", name)
        if reply["kind"] == "lost":
            self._case.retell(())
            place = str(reply["place"])[:60]
            raise Undecided(f"The schedule {name[:60]} does not fit this file: no thread comes to {place}.")
        self._judged(reply)

    def _begin(self, bounds: Mapping[str, int]) -> None:
        """Set the race test up in the answer's process."""
        self._case.retell((f"{' and '.join(self._story.threads)} at the same time -> no answer",))
        reply = self._case.meet("begin", self._story.kind, self._story.made_with, self._story.packed(), bounds)
        if reply.get("blind"):  # a race that is found still counts, but finding none proves nothing
            self._undecided = BLIND.format(python=python_version(), access=reply["blind"][0])

    def _shortest(self, seen: Seen) -> Seen:
        """Return a failing run with every thread switch removed that the failure doesn't need."""
        for place in reversed(range(len(seen.switches))):
            fewer = replace(seen, switches=seen.switches[:place] + seen.switches[place + 1 :])
            again = Seen.read(self._case.meet("retell", fewer.order, fewer.switches)["outcome"])
            if self._wrong(again) is not None:
                return self._shortest(again)
        return seen

    def _show(self, seen: Seen) -> None:
        """Run a schedule again to get its events, and fail the check with its trace."""
        self._judged(self._case.meet("retell", seen.order, seen.switches))

    def _judged(self, reply: Mapping[str, Any]) -> None:
        """Record a run's trace in the case, and fail the check if the run's result is wrong."""
        case = self._case
        seen = Seen.read(reply["outcome"])
        case.schedule = f"{self.name}/{reply['id']}" if self.name else str(reply["id"])
        rows = two_column_trace(self._story, seen, reply["events"], case.source)
        case.retell(tuple(row.text for row in rows))
        wrong = self._wrong(seen)
        if wrong is not None:
            case.here = max((at for at, row in enumerate(rows) if row.call in wrong.calls), default=None)
            how = wrong.how if seen.end else with_locks(wrong.how, reply["events"], wrong.by)
            case.line = self._line(seen, reply["events"])
            case.broken(wrong.expected, wrong.got, how)
        if self._undecided is not None:
            raise Undecided(f"It cannot be decided: {self._undecided}.")

    def _wrong(self, seen: Seen) -> Wrong | None:
        """Return a run's failure, or None. A run that proves nothing is noted in `_undecided` instead."""
        for calls in seen.calls.values():
            for got in calls:
                self._raise_for(got)
        if seen.end is not None and seen.end["kind"] == "undecided":
            self._undecided = self._undecided or str(seen.end["why"])
            return None
        wrong = waits_for_ever(seen.end["waits"]) if seen.end is not None else self._judge(seen)
        if wrong is not None and seen.impatient:
            self._undecided = self._undecided or GIVES_UP
            return None
        return wrong

    def _raise_for(self, got: Got) -> None:
        """End the check if a call hit unwritten code, exited or broke a limit: none of these is a race."""
        if got.kind == "too large":
            raise Stop("What your code answered is too large to be looked at.", None)
        raised = {"kind": got.kind, "ancestors": got.ancestors, "message": got.message}
        problem = problem_of(raised, source_line(got.line, self._case.source))
        if problem is not None:
            raise problem

    def _line(self, seen: Seen, events: Sequence[Event]) -> SourceLine | None:
        """Return the source line to blame: where the first thread was interrupted, or waits in a deadlock.

        If the interrupted thread held a lock, as it should, blame the first line that another thread then ran.
        """
        waits = (seen.end or {}).get("waits", [])
        number = int(waits[0]["line"]) if waits else self._line_of_a_race(seen, events)
        return source_line((number, ""), self._case.source)

    def _line_of_a_race(self, seen: Seen, events: Sequence[Event]) -> int:
        """Return the number of the line to blame in a run without a deadlock; 0 if there is none."""
        for what, _, detail in comes_in(events):
            if what == "line":
                return int(detail)
        if seen.switches:
            # An id such as "AB-A93x2.1" has the threads' order, and then each switch with its line.
            first_switch = self._case.schedule.rpartition("/")[2].split("-")[1]
            return int(re.findall(r"\d+", first_switch)[0])
        for name in self._story.threads:
            for got in seen.of(name):
                if got.line:
                    return int(got.line[0])
        return 0


def comes_in(events: Sequence[Event]) -> list[Event]:
    """Return other threads' events while the first interrupted thread held a lock; empty if it held none.

    >>> comes_in([("calls", "A", 0), ("takes", "A", 5), ("interrupted", "A", 7), ("line", "B", 9)])
    [('line', 'B', 9)]
    """
    start = next((place for place, (what, _, _) in enumerate(events) if what == "interrupted"), None)
    if start is None:
        return []
    name = events[start][1]
    before = [what for what, who, _ in events[:start] if who == name]
    if before.count("takes") <= before.count("frees"):
        return []
    end = next((n for n in range(start + 1, len(events)) if events[n][1] == name), len(events))
    return list(events[start + 1 : end])


def with_locks(how: str, events: Sequence[Event], by: str = "") -> str:
    """Append to the failure label `how` whether the first interrupted thread held a lock at that moment.

    If it did, add whether the other thread took another lock or none. If `by` names the thread at fault, add
    only whether that thread ever took a lock.

    >>> with_locks("twice", [("calls", "A", 0), ("takes", "A", 5), ("frees", "A", 0), ("interrupted", "A", 7)])
    'twice, lock given back'
    """
    if by:
        took = any(what == "takes" and name == by for what, name, _ in events)
        return f"{how}, with a lock" if took else f"{how}, without a lock"
    name = next((name for what, name, _ in events if what == "interrupted"), None)
    if name is None:
        return how
    # Split that thread's events within the interrupted call into those before the switch and those after it.
    mine = [what for what, who, _ in events if who == name]
    place = mine.index("interrupted")
    begin = max(number for number, what in enumerate(mine[:place]) if what == "calls")
    before = mine[begin:place]
    after = mine[place:]
    if "returns" in after:
        after = after[: after.index("returns") + 1]

    if before.count("takes") > before.count("frees"):
        took = any(what == "takes" for what, _, _ in comes_in(events))
        others_lock = "another" if took else "none"
        return f"{how}, lock held, {others_lock} in the other"
    if "takes" in before:
        return f"{how}, between two locks" if "takes" in after else f"{how}, lock given back"
    return f"{how}, lock taken later" if "takes" in after else f"{how}, no lock"


def waits_for_ever(waits: list[dict[str, Any]]) -> Wrong:
    """Return the failure for a run in which all threads are blocked, saying who waits for what."""
    names = {wait["thread"] for wait in waits}
    found = "; ".join(f"{_name(wait['thread'])} waits {reason(wait)}" for wait in waits)
    first = next((wait for wait in waits if wait["for"] == "a lock"), waits[0])
    if first["for"] != "a lock":
        how = How.NEVER_WOKEN
    elif first["holder"] == first["thread"]:
        how = How.OWN_LOCK
    elif first["holder"] in names:
        how = How.DEADLOCK
    else:
        how = How.LEFT_HELD
    return Wrong("every call comes back", found, how)


def _name(thread: str) -> str:
    return {BEFORE: "the preparation", AFTER: "the next caller"}.get(thread, thread)


def searched(tried: Tried) -> str:
    """Return a sentence that says how many interleavings of each kind were tried.

    >>> searched(Tried(none=2, one=40, alike=5, two=40, two_in_all=90, drawn=20))
    'tried 102 interleavings: 2 without an interruption, 40 with one (all others give the same result), 40
    with two (of 90), and 20 random ones with more'
    """
    if tried.left:
        rest = f"of {tried.one + tried.alike + tried.left}"
    else:
        rest = "all others give the same result" if tried.alike else "that's all of them"
    two = f"{tried.two} with two"
    if tried.two < tried.two_in_all:
        two += f" (of {tried.two_in_all})"
    return (
        f"tried {tried.all} interleavings: {tried.none} without an interruption, "
        f"{tried.one} with one ({rest}), {two}, and {tried.drawn} random ones with more"
    )
