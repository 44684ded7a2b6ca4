"""Warns if a fault changes how often a fake is called, and nothing in the test seems to check those calls.

For example, a test watches a fake mailer, but asserts only on the bank. After a crash the email is sent twice,
and the test still passes.

player.py calls `check` after each run that passed. A run without faults finds the calls that nothing seems to
check, and counts them. A run with faults then warns if one of its counts differs.
"""

from collections import Counter
from typing import NamedTuple

from jobqueue.testing import guesses
from jobqueue.testing.outside.ignoring import matches_ignore
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.story import ERROR, Line
from jobqueue.testing.tags import Tag
from jobqueue.testing.workers.snapshots import state_of


class _UncheckedCall(NamedTuple):
    """A call to a fake that nothing seems to check.

    `usual_count` is how often it's made in a run without faults, and `usual_state` is the fake's final state in
    that run.
    """

    call: Line
    usual_count: int
    usual_state: object


class UncheckedCalls:
    """Tracks calls to a test's fakes across runs, to warn if a fault changes calls that nothing checks.

    Args:
        asserts: whether the test has assertions of its own. With `auto` and none, the fakes are compared.
    """

    def __init__(self, *, asserts: bool) -> None:
        self._asserts = asserts
        self._seen_changing: set[str] = set()  # fakes such as "bank", and the calls such as "bank.charge"
        self._unchecked: dict[str, _UncheckedCall] = {}  # by the call's name; removed after a warning

    def check(self, testbed: Testbed) -> None:
        """Warn if a run with faults calls an unchecked fake more or less often than usual.

        For a run without faults, record the usual counts instead.
        """
        calls = calls_to_fakes(testbed)
        for call in calls:
            if call.changed:
                self._seen_changing |= {call.name, call.fake}
        if testbed.auto:
            # Leave out a repeat that its fake has ignored. Only with `auto` does each run know which those are.
            calls = [call for call in calls if call.changed or call.name not in self._seen_changing]
        counts = _count_distinct_calls(calls)

        if testbed.has_faults:
            for name, unchecked in list(self._unchecked.items()):
                self._warn_if_count_differs(testbed, unchecked, counts[name])
            return

        candidates = calls if testbed.auto else _list_calls_to_unread_fakes(testbed, calls)
        last_calls = {call.name: call for call in candidates if self._is_unchecked(testbed, call)}
        self._unchecked = {
            name: _UncheckedCall(call, counts[name], state_of(testbed.fakes.by_name[call.fake]))
            for name, call in last_calls.items()
        }

    def _is_unchecked(self, testbed: Testbed, call: Line) -> bool:
        """Return whether a call may escape both the test's assertions and the comparison of effects."""
        if call.tags & {Tag.COMPARED, Tag.TIMED} or matches_ignore(testbed.findings.ignore, call.name):
            return False
        if call.name in self._seen_changing:
            is_compared = testbed.auto and not self._asserts  # by auto/verdict/fake_effects.py
            return not is_compared

        # The call has changed nothing. Perhaps it only reads, or perhaps its fake doesn't keep it.
        fake = testbed.fakes.by_name[call.fake]
        if type(fake).__module__ == "builtins" and not callable(fake):
            return False  # a list or a dict hides nothing
        fake_keeps_nothing = call.fake not in self._seen_changing
        if not testbed.auto:
            return fake_keeps_nothing and call.fake in testbed.fakes.patched
        # If the fake records other calls, this call is taken to be a read, unless it's named like `send`.
        method = call.name.rpartition(".")[2]
        return fake_keeps_nothing or guesses.ACTION_VERB.match(method) is not None

    def _warn_if_count_differs(self, testbed: Testbed, unchecked: _UncheckedCall, count: int) -> None:
        """Warn once if a fault changed how often a call is made, unless the fake's final state is unchanged."""
        call = unchecked.call
        if count == unchecked.usual_count:
            return
        if count < unchecked.usual_count and testbed.producers:  # a job that runs only once can fail as a whole
            return

        if call.name not in self._seen_changing:
            explanation = (
                "The fake doesn't record its calls, so the test couldn't compare them. Use a fake that "
                "records its calls"
            )
        elif state_of(testbed.fakes.by_name.get(call.fake)) != unchecked.usual_state:
            explanation = (
                "That changed the fake's data, but no assertion failed. Add an assertion about the fake's data"
            )
        else:
            return

        more_or_less = "more" if count > unchecked.usual_count else "less"
        alternative = (
            f'pass ignore=["{call.name}"]' if testbed.auto else "set up the fake with mock.patch instead"
        )
        testbed.findings.warn(
            f"After a fault, {call.name} ({call.where}) is called {more_or_less} often. {explanation}. If the "
            f"difference does no harm, {alternative}."
        )
        del self._unchecked[call.name]


def calls_to_fakes(testbed: Testbed) -> list[Line]:
    """Return a run's calls that reached one of the test's fakes.

    Calls that got an injected error never reached the fake, and are left out.
    """
    return [line for line in testbed.story.lines if line.fake and line.fault != ERROR]


def _list_calls_to_unread_fakes(testbed: Testbed, calls: list[Line]) -> list[Line]:
    """Return the calls that have no idempotency key and go to fakes that the rest of the test can't read.

    This is used only without `crash_test(auto=True)`.
    """
    # A fake that reads the clock ends in a different state in each run.
    reading_the_clock = {call.fake for call in calls if Tag.TIMED in call.tags}
    unread = testbed.fakes.unread - reading_the_clock
    return [call for call in calls if call.fake in unread and not call.key]


def _count_distinct_calls(calls: list[Line]) -> Counter[str]:
    """Count the calls by name, treating calls with the same idempotency key as one."""
    distinct: dict[object, str] = {}
    for call in calls:
        distinct[(call.name, call.key) if call.key else call] = call.name
    return Counter(distinct.values())
