"""The grader's side of the search through one race test's thread schedules.

The answer's process runs the schedules, and their results are judged here. When one is wrong, its needless
switches are removed, it's run again with line-by-line recording, and the check fails with that trace.

`case.meet("begin", ...)` calls the method of that name in races/service.py; so do "more", "retell" and "find".
Checks don't use this module directly, but through `race_checks.py`.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import asdict
from platform import python_version
from typing import Any

from exercises.grader.judging.case import NO_REPLY, Case
from exercises.grader.judging.endings import Stop, Undecided
from exercises.grader.judging.race_failures import (
    build_deadlock_failure,
    find_line_that_raised,
    find_line_to_blame,
    format_label_with_lock_use,
)
from exercises.grader.judging.replies import find_check_ending_error, source_line
from exercises.grader.races.events import Event
from exercises.grader.races.race_test import Got, Judge, RaceTest, Seen, Wrong
from exercises.grader.races.schedules import Bounds, ScheduleCounts
from exercises.grader.races.two_column_trace import printed, race_rows

BATCH_SECONDS = 0.25  # how long the answer's process searches before it reports back
MAX_SHOWN_ID_CHARS = 60
TIMEOUT_REASON = "your code waits with a timeout, and gives a wrong result if the timeout expires"
UNSEEN_ACCESS_REASON = (
    "on Python {python} the race finder can't see {access}. Use an older Python, or a newer jobkit"
)
UNREADABLE_REPLY_REASON = (
    "The grader can't read the results of your threads, because your code broke a part of Python that the "
    "grader needs."
)


class RaceSearch:
    """Searches or replays the schedules of one race test, and ends the check if a run is wrong.

    Args:
        case: The running check. The search sets its trace, note, schedule and line.
        test: The threads' calls.
        judge: Decides whether the results of a finished run are right.
        name: The prefix of schedule ids, in a check with several race tests.
    """

    def __init__(self, case: Case, test: RaceTest, judge: Judge, name: str = "") -> None:
        self._case = case
        self.test = test
        self._judge = judge
        self.name = name
        self.tried = ScheduleCounts()
        self.has_nested_locks = False  # whether a thread acquired a lock while holding another
        self._doubts: list[str] = []  # why finding no failure would prove nothing

    def search(self, bounds: Bounds) -> None:
        """Try the thread schedules within the bounds until one gives a wrong result.

        Schedules with fewer thread switches are tried first.
        """
        with _stop_on_malformed_reply():
            self._set_up_race_test(asdict(bounds))
            is_finished = False
            while not is_finished:
                reply = self._case.meet("more", BATCH_SECONDS)
                is_finished = bool(reply["finished"])
                self.tried = ScheduleCounts(
                    **{str(kind): int(number) for kind, number in reply["tried"].items()}
                )
                self.has_nested_locks = reply["nested"] is True
                self._case.note = f"so far, {describe_tried_schedules(self.tried)}"
                for outcome in reply["outcomes"]:
                    self._fail_if_wrong(Seen.read(outcome))

        self._case.note = describe_tried_schedules(self.tried)
        if self._doubts:
            self._case.retell(())  # many runs, and none to show
        self._raise_if_undecided()

    def replay(self, schedule_id: str) -> None:
        """Run the schedule with this id, record its trace, and fail the check if its result is wrong."""
        with _stop_on_malformed_reply():
            self._set_up_race_test({})
            reply = self._case.meet("find", schedule_id)
            if reply["kind"] == "lost":
                # The id can belong to a later race test of this check, so the check goes on.
                shown_id = schedule_id[:MAX_SHOWN_ID_CHARS]
                location = str(reply["place"])[:MAX_SHOWN_ID_CHARS]
                self._case.misfit = (
                    f"The schedule {shown_id} does not fit this file: no thread reaches {location}."
                )
                return
            self._record_and_judge_run(reply)

    def _set_up_race_test(self, bounds: Mapping[str, int]) -> None:
        """Set the race test up in the answer's process."""
        self._case.retell((f"{' and '.join(self.test.threads)} at the same time -> {NO_REPLY}",))
        test = self.test
        reply = self._case.meet(
            "begin", test.kind, test.made_with, test.packed(), bounds, test.constructor_kwargs_json
        )
        if reply.get("blind"):  # a race that is found still counts
            self._doubts.append(UNSEEN_ACCESS_REASON.format(python=python_version(), access=reply["blind"][0]))

    def _fail_if_wrong(self, seen: Seen) -> None:
        if self._find_failure(seen) is None:
            return
        self._case.note = f"found in interleaving {seen.number}, fewest switches first"
        simplest = self._remove_needless_switches(seen)
        self._record_and_judge_run(self._case.meet("retell", simplest.order, simplest.switches))

    def _remove_needless_switches(self, seen: Seen) -> Seen:
        """Return the failing run without the thread switches that aren't needed to make it fail."""
        for index in reversed(range(len(seen.switches))):
            fewer_switches = seen.switches[:index] + seen.switches[index + 1 :]
            rerun = Seen.read(self._case.meet("retell", seen.order, fewer_switches)["outcome"])
            if self._find_failure(rerun) is not None:
                return self._remove_needless_switches(rerun)
        return seen

    def _record_and_judge_run(self, reply: Mapping[str, Any]) -> None:
        """Make a recorded run the check's trace, and fail the check if the run's result is wrong."""
        case = self._case
        seen = Seen.read(reply["outcome"])
        events = [Event(*fields) for fields in reply["events"]]
        schedule_id = str(reply["id"])
        case.schedule = f"{self.name}/{schedule_id}" if self.name else schedule_id
        rows = race_rows(self.test, seen, events, case.source)
        case.retell(printed(rows, self.test))
        case.rows = rows

        wrong = self._find_failure(seen)
        if wrong is not None:
            case.here = max((index for index, row in enumerate(rows) if row.call in wrong.calls), default=None)
            number = find_line_that_raised(wrong, seen) or find_line_to_blame(
                self.test, seen, events, schedule_id
            )
            case.line = source_line((number, ""), case.source)
            how = wrong.how if seen.end else format_label_with_lock_use(wrong, events)
            case.broken(wrong.expected, wrong.got, how)
        self._raise_if_undecided()

    def _find_failure(self, seen: Seen) -> Wrong | None:
        """Return what is wrong with a run's results, or None.

        If the run is inconclusive, add the reason to `_doubts` and return None.
        """
        for results in seen.calls.values():
            for got in results:
                self._raise_if_stub_or_stopped(got)

        if seen.end is None:
            wrong = self._judge(seen)
        elif seen.end["kind"] == "undecided":
            self._doubts.append(str(seen.end["why"]))
            return None
        else:
            wrong = build_deadlock_failure(seen.end["waits"])

        if wrong is not None and seen.impatient:  # in practice, the timeout may well be long enough
            self._doubts.append(TIMEOUT_REASON)
            return None
        return wrong

    def _raise_if_stub_or_stopped(self, got: Got) -> None:
        """End the check if a call reached unwritten code, exited Python or exceeded a limit.

        None of these is a race condition.
        """
        if got.kind == "too large":
            raise Stop("Your code returned a value that is too large to check.", None)
        reply = {"kind": got.kind, "ancestors": got.ancestors, "message": got.message}
        problem = find_check_ending_error(reply, source_line(got.line, self._case.source))
        if problem is not None:
            raise problem

    def _raise_if_undecided(self) -> None:
        if self._doubts:
            doubt = self._doubts[0]
            raise Undecided(f"This check can't be decided: {doubt}{'' if doubt.endswith('?') else '.'}")


@contextmanager
def _stop_on_malformed_reply() -> Iterator[None]:
    """Stop the check if the `with` block reads a malformed reply.

    The answer can corrupt replies, because it shares a process with the code that writes them.
    """
    try:
        yield
    except (LookupError, TypeError, ValueError):
        raise Stop(UNREADABLE_REPLY_REASON, None) from None


def describe_tried_schedules(tried: ScheduleCounts) -> str:
    """Return a sentence that says how many interleavings of each kind were tried.

    >>> describe_tried_schedules(ScheduleCounts(none=2, one=40, alike=5, two=40, two_in_all=90, drawn=20))
    'tried 102 interleavings: 2 without an interruption, 40 with one (all others give the same result), 40
    with two (of 90), and 20 random ones with more'
    """
    if tried.left:
        about_one = f"of {tried.one + tried.alike + tried.left}"
    elif tried.alike:
        about_one = "all others give the same result"
    else:
        about_one = "that's all of them"
    about_two = f" (of {tried.two_in_all})" if tried.two < tried.two_in_all else ""
    return (
        f"tried {tried.total} interleavings: {tried.none} without an interruption, {tried.one} with one "
        f"({about_one}), {tried.two} with two{about_two}, and {tried.drawn} random ones with more"
    )
