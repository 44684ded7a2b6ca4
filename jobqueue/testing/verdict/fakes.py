"""Checks the fakes that a test watches by hand: turns their calls into effects, or warns if unchecked.

player.py has one `Fakes` for a search. With `auto` it calls `effects` after each run, and it calls `check`
after each run that passed. A suspect is a call that neither an assertion nor the comparison seems to check.
The runs without a fault find the suspects. A later run warns if it calls one more or less often.
"""

from collections import Counter

from jobqueue.testing import guesses
from jobqueue.testing.outside.effects import Effect, is_named
from jobqueue.testing.outside.keys import FirstUses, doubt_reuse
from jobqueue.testing.outside.world import World
from jobqueue.testing.story import ERROR, Line
from jobqueue.testing.workers.watching import COMPARED, TIMED, state_of


class Fakes:
    """Tracks the calls to a test's fakes across all runs of one search.

    Args:
        asserts: whether the test has assertions of its own. With `auto` and none, the fakes are compared.
    """

    def __init__(self, *, asserts: bool) -> None:
        self._asserts = asserts
        self._known_to_change: set[str] = (
            set()
        )  # the names of the calls that have changed a fake, and of those fakes
        # From the latest run without a fault:
        self._usual_counts: Counter[str] = Counter()
        self._suspects: dict[str, Line] = {}  # by name, the calls that nothing may check
        self._usual_states: dict[str, object] = {}  # what their fakes held at the end

    def effects(self, world: World) -> list[Effect]:
        """With `auto`, return the calls that changed a fake as effects; [] if the test has assertions."""
        calls = _calls(world)
        changing = {line.fake for line in calls if line.changed}
        # A call with a key is meant to change something, even if its fake keeps nothing.
        calls = [line for line in calls if line.changed or (line.key and line.fake not in changing)]

        uses = FirstUses()
        effects: dict[object, Effect] = {}  # calls with the same dict key count as one effect
        for line in calls:
            if self._asserts:
                world.note(f"Only your own assertions judge {line.name}.")
            elif line.key:
                world.note(f"It assumes that {line.name} honours its idempotency key.")

            counts_despite_key = self._check_key(world, line, uses)
            effect = Effect(line.name, "", {"call": line.words})
            if line.doubtful_key_name and not line.changed:
                # Only a guess says that this call changes anything. If it's repeated, `check` warns.
                effects[line.name] = Effect(line.name, "", {})
            elif line.key:
                effects.setdefault((line.name, line.words if counts_despite_key else line.key), effect)
            else:
                effects[line] = effect
        return [] if self._asserts else list(effects.values())

    def _check_key(self, world: World, line: Line, uses: FirstUses) -> bool:
        """Warn, or fail the run, if a call reuses a key. Return whether the call counts in spite of its key."""
        if not line.key or is_named(world.findings.ignore, line.name):
            return False
        conflict = uses.conflict(line.name, line.key, line.words, f"{line.words} ({line.where})")
        if not conflict:
            return False
        if line.doubtful_key_name:
            return doubt_reuse(world, line.name, line.doubtful_key_name, conflict)
        if self._asserts:
            world.warn(conflict, about=line.name)
        else:
            world.condemn(conflict)
        return False

    def check(self, world: World) -> None:
        """Warn if a fault changes how often a fake is called, and nothing in the test checks those calls.

        For a run without faults, only record the counts that later runs are compared with.
        """
        calls = _calls(world)
        for line in calls:
            if line.changed:
                self._known_to_change |= {line.name, line.fake}

        has_fault = bool(world.delivery.story.plan)
        if world.auto:  # only then does every run know which calls changed something
            calls = [line for line in calls if line.changed or line.name not in self._known_to_change]
        elif not has_fault:  # a fake that reads the clock ends differently in each run
            world.unread -= {line.fake for line in calls if TIMED in line.tags}
        counts = Counter(line.name for line in _without_repeated_keys(calls))

        if has_fault:
            for line in list(self._suspects.values()):
                self._warn_of_count(world, line, counts[line.name] - self._usual_counts[line.name])
        else:
            self._usual_counts = counts
            self._suspects = {line.name: line for line in calls if self._is_suspect(world, line)}
            self._usual_states = {
                line.fake: state_of(world.fakes[line.fake]) for line in self._suspects.values()
            }

    def _warn_of_count(self, world: World, line: Line, more_calls: int) -> None:
        """Warn once of a call that a fault made more or less frequent, unless its fake ends up the same."""
        if more_calls == 0 or (more_calls < 0 and world.producers):  # a producer can fail as a whole
            return
        if line.name not in self._known_to_change:
            why = "Its fake keeps nothing, so nothing compared the calls. Give it a fake that keeps them"
        elif state_of(world.fakes.get(line.fake)) != self._usual_states[line.fake]:
            why = "That changed the fake, and no assertion objected. Assert on what the fake holds"
        else:
            return

        more_or_less = "more" if more_calls > 0 else "less"
        way_out = f'pass ignore=["{line.name}"]' if world.auto else "put it in place with mock.patch"
        world.warn(
            f"After a fault, {line.name} ({line.where}) is called {more_or_less} often. "
            f"{why}. If that does no harm, {way_out}."
        )
        del self._suspects[line.name]

    def _is_suspect(self, world: World, line: Line) -> bool:
        """Return whether a call to a fake may be checked by neither an assertion nor the comparison."""
        if line.tags & {COMPARED, TIMED} or is_named(world.findings.ignore, line.name):
            return False
        if not world.auto and (line.fake not in world.unread or line.key):
            return False
        if line.name in self._known_to_change:
            return self._asserts or not world.auto

        # The call has changed nothing. Perhaps it only reads, or perhaps its fake doesn't keep it.
        fake = world.fakes[line.fake]
        if type(fake).__module__ == "builtins" and not callable(fake):
            return False  # a list or a dict hides nothing
        if not world.auto:
            return line.fake in world.patched and line.fake not in self._known_to_change
        # A fake that keeps other calls only answers this one, unless its name says otherwise.
        method = line.name.rpartition(".")[2]
        return line.fake not in self._known_to_change or guesses.ACTION_VERB.match(method) is not None


def _calls(world: World) -> list[Line]:
    """Return the calls that reached a fake."""
    return [line for line in world.delivery.story.lines if line.fake and line.fault != ERROR]


def _without_repeated_keys(calls: list[Line]) -> list[Line]:
    """Return the calls without those that repeat an earlier one's idempotency key."""
    first: dict[object, Line] = {}
    for line in calls:
        first.setdefault((line.name, line.key) if line.key else line, line)
    return list(first.values())
