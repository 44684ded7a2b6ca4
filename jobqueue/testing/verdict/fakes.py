"""Warns if a fault changes how often a fake is called, and nothing in the test seems to check those calls.

For example, a test watches a fake mailer, but asserts only on the bank. After a crash the mail is sent twice,
and the test still passes.

player.py calls `check` after each run that passed. A run without faults finds the calls that nothing seems to
check, and counts them. A run with faults then warns if one of its counts differs.
"""

from collections import Counter
from typing import NamedTuple

from jobqueue.testing import guesses
from jobqueue.testing.outside.ignoring import matches_ignore
from jobqueue.testing.outside.world import World
from jobqueue.testing.story import Line
from jobqueue.testing.tags import Tag
from jobqueue.testing.verdict.fake_effects import calls_to_fakes
from jobqueue.testing.workers.snapshots import state_of


class _Unchecked(NamedTuple):
    """A call that nothing seems to check, with its count and its fake's final state in a run without faults."""

    call: Line
    usual_count: int
    usual_state: object


class UncheckedCalls:
    """Follows the calls to a test's fakes through all runs of one search.

    Args:
        asserts: whether the test has assertions of its own. With `auto` and none, the fakes are compared.
    """

    def __init__(self, *, asserts: bool) -> None:
        self._asserts = asserts
        self._seen_changing: set[str] = set()  # fakes such as "bank", and the calls such as "bank.charge"
        self._unchecked: dict[str, _Unchecked] = {}  # by the call's name; each leaves with its warning

    def check(self, world: World) -> None:
        """Learn from a run without faults, or compare a run with faults with what was learned."""
        calls = calls_to_fakes(world)
        for call in calls:
            if call.changed:
                self._seen_changing |= {call.name, call.fake}
        if world.auto:
            # Leave out a repeat that its fake has ignored. Only with `auto` does each run know which those are.
            calls = [call for call in calls if call.changed or call.name not in self._seen_changing]
        counts = _count_without_repeated_keys(calls)

        if world.has_faults:
            for name, unchecked in list(self._unchecked.items()):
                self._warn_if_count_differs(world, unchecked, counts[name])
            return

        candidates = calls if world.auto else _calls_that_no_assertion_can_see(world, calls)
        last_calls = {call.name: call for call in candidates if self._is_unchecked(world, call)}
        self._unchecked = {
            name: _Unchecked(call, counts[name], state_of(world.fakes.by_name[call.fake]))
            for name, call in last_calls.items()
        }

    def _is_unchecked(self, world: World, call: Line) -> bool:
        """Return whether a call may be checked by neither an assertion nor the comparison of effects."""
        if call.tags & {Tag.COMPARED, Tag.TIMED} or matches_ignore(world.findings.ignore, call.name):
            return False
        if call.name in self._seen_changing:
            is_compared = world.auto and not self._asserts  # by fake_effects.py
            return not is_compared

        # The call has changed nothing. Perhaps it only reads, or perhaps its fake doesn't keep it.
        fake = world.fakes.by_name[call.fake]
        if type(fake).__module__ == "builtins" and not callable(fake):
            return False  # a list or a dict hides nothing
        fake_keeps_nothing = call.fake not in self._seen_changing
        if not world.auto:
            return fake_keeps_nothing and call.fake in world.fakes.patched
        # A fake that keeps other calls only answers this one, unless it has a name such as `send`.
        method = call.name.rpartition(".")[2]
        return fake_keeps_nothing or guesses.ACTION_VERB.match(method) is not None

    def _warn_if_count_differs(self, world: World, unchecked: _Unchecked, count: int) -> None:
        """Warn once of a call that a fault made more or less frequent, unless its fake ends up the same."""
        call = unchecked.call
        if count == unchecked.usual_count:
            return
        if count < unchecked.usual_count and world.producers:  # a job that runs only once can fail as a whole
            return

        if call.name not in self._seen_changing:
            why = (
                "The fake doesn't record its calls, so the test couldn't compare them. Use a fake that "
                "records its calls"
            )
        elif state_of(world.fakes.by_name.get(call.fake)) != unchecked.usual_state:
            why = (
                "That changed the fake's data, but no assertion failed. Add an assertion about the fake's data"
            )
        else:
            return

        more_or_less = "more" if count > unchecked.usual_count else "less"
        way_out = f'pass ignore=["{call.name}"]' if world.auto else "set up the fake with mock.patch instead"
        world.findings.warn(
            f"After a fault, {call.name} ({call.where}) is called {more_or_less} often. {why}. If the "
            f"difference does no harm, {way_out}."
        )
        del self._unchecked[call.name]


def _calls_that_no_assertion_can_see(world: World, calls: list[Line]) -> list[Line]:
    """Without `auto`: return the calls without a key to the fakes that the rest of the test can't read."""
    reading_the_clock = {
        call.fake for call in calls if Tag.TIMED in call.tags
    }  # they end differently each time
    unread = world.fakes.unread - reading_the_clock
    return [call for call in calls if call.fake in unread and not call.key]


def _count_without_repeated_keys(calls: list[Line]) -> Counter[str]:
    """Count the calls by name. Those with the same idempotency key count as one."""
    distinct: dict[object, str] = {}
    for call in calls:
        distinct[(call.name, call.key) if call.key else call] = call.name
    return Counter(distinct.values())
