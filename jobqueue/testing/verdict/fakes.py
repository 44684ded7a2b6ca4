"""Checks the fakes that a test watches by hand: turns their calls into effects, or warns if unchecked."""

import dis
import gc
from collections import Counter, deque
from collections.abc import Iterable
from types import BuiltinFunctionType, FrameType, FunctionType, ModuleType
from typing import Any

from jobqueue.testing import guesses
from jobqueue.testing.outside.effects import Effect, is_named
from jobqueue.testing.outside.keys import FirstUses, doubt_reuse
from jobqueue.testing.outside.world import World
from jobqueue.testing.story import ERROR, Line
from jobqueue.testing.workers.call_sites import is_users
from jobqueue.testing.workers.watching import COMPARED, TIMED, parts_of, state_of

_MOST_OBJECTS = 5000


class Fakes:
    """Tracks the calls to a test's fakes across all runs of one search.

    Args:
        asserts: whether the test has assertions of its own. With `auto` and none, the fakes are compared.
    """

    def __init__(self, *, asserts: bool) -> None:
        self._asserts = asserts
        self._usual: Counter[str] = Counter()
        self._lines: dict[str, Line] = {}
        self._changing: set[str] = set()  # the calls that have changed a fake, and those fakes
        self._states: dict[str, object] = {}

    def effects(self, world: World) -> list[Effect]:
        """With `auto`, return the calls that changed a fake as effects; [] if the test has assertions."""
        calls = _calls(world)
        changing = {line.fake for line in calls if line.changed}
        # A call with a key is meant to change something, even if its fake keeps nothing.
        calls = [line for line in calls if line.changed or (line.key and line.fake not in changing)]

        uses = FirstUses()
        effects: dict[object, Effect] = {}
        for line in calls:
            if self._asserts:
                world.note(f"Only your own assertions judge {line.name}.")
            elif line.key:
                world.note(f"It assumes that {line.name} honours its idempotency key.")

            is_own_effect = self._check_key(world, line, uses)
            effect = Effect(line.name, "", {"call": line.words})
            if line.doubtful_key_name and not line.changed:
                # Only a guess says that this call changes anything. If it's repeated, `check` warns.
                effects[line.name] = Effect(line.name, "", {})
            elif line.key:
                effects.setdefault((line.name, line.words if is_own_effect else line.key), effect)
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
        self._changing |= {name for line in calls if line.changed for name in (line.name, line.fake)}
        if world.auto:  # only then does every run know which calls changed something
            calls = [line for line in calls if line.changed or line.name not in self._changing]
        elif not world.delivery.story.plan:  # a fake that reads the clock ends differently in each run
            world.unread -= {line.fake for line in calls if TIMED in line.tags}
        counts = Counter(line.name for line in _unique(calls))
        if not world.delivery.story.plan:
            self._usual = counts
            self._lines = {line.name: line for line in calls if self._is_suspect(world, line)}
            self._states = {line.fake: state_of(world.fakes[line.fake]) for line in self._lines.values()}
            return
        for name, line in list(self._lines.items()):
            more = counts[name] - self._usual[name]
            if more == 0 or (more < 0 and world.producers):  # a producer can fail as a whole
                continue
            if name not in self._changing:
                why = "Its fake keeps nothing, so nothing compared the calls. Give it a fake that keeps them"
            elif state_of(world.fakes.get(line.fake)) != self._states[line.fake]:
                why = "That changed the fake, and no assertion objected. Assert on what the fake holds"
            else:
                continue
            way_out = f'pass ignore=["{name}"]' if world.auto else "put it in place with mock.patch"
            world.warn(
                f"After a fault, {name} ({line.where}) is called {'more' if more > 0 else 'less'} often. "
                f"{why}. If that does no harm, {way_out}."
            )
            del self._lines[name]

    def _is_suspect(self, world: World, line: Line) -> bool:
        """Return whether a call to a fake may be checked by neither an assertion nor the comparison."""
        if line.tags & {COMPARED, TIMED} or is_named(world.findings.ignore, line.name):
            return False
        if not world.auto and (line.fake not in world.unread or line.key):
            return False
        if line.name in self._changing:
            return self._asserts or not world.auto
        if type(world.fakes[line.fake]).__module__ == "builtins" and not callable(world.fakes[line.fake]):
            return False  # a list or a dict hides nothing
        if not world.auto:
            return line.fake in world.patched and line.fake not in self._changing
        # A fake that keeps other calls only answers this one, unless its name says otherwise.
        return (
            line.fake not in self._changing
            or guesses.ACTION_VERB.match(line.name.rpartition(".")[2]) is not None
        )


def _calls(world: World) -> list[Line]:
    """Return the calls that reached a fake."""
    return [line for line in world.delivery.story.lines if line.fake and line.fault != ERROR]


def _unique(calls: list[Line]) -> list[Line]:
    """Return the calls without those that repeat an earlier one's idempotency key."""
    first: dict[object, Line] = {}
    for line in calls:
        first.setdefault((line.name, line.key) if line.key else line, line)
    return list(first.values())


def unread(fakes: dict[str, object], frames: Iterable[FrameType]) -> set[str]:
    """Return the names of the fakes that the code still to run in these frames can't read."""
    values, names = [], set[str]()
    for frame in frames:
        code, variables = frame.f_code, {**frame.f_globals, **frame.f_locals}
        for later in (one for one in dis.get_instructions(code) if one.offset > frame.f_lasti):
            loaded = later.argval if isinstance(later.argval, tuple) else (later.argval,)
            names.update(name for name in loaded if isinstance(name, str))
        values += [variables[name] for name in names & variables.keys()]
    if "story" in names or (read := _reach(values, names)) is None:
        return set()
    return {name for name, fake in fakes.items() if (held := _reach([fake], names)) and held.isdisjoint(read)}


def _reach(start: list[object], names: set[str]) -> set[int] | None:
    """Return the ids of all objects reachable from `start`; None if there are too many to follow.

    In a module or a class, it follows only the attributes listed in `names`.
    """
    found, passed, waiting, names = set[int](), set[int](), deque(start), set(names)
    while waiting:
        thing: Any = waiting.popleft()
        kind = type(thing)
        if id(thing) in passed or thing is None or kind in {str, bytes, int, float, bool}:
            continue
        passed.add(id(thing))
        if issubclass(kind, ModuleType | type):
            waiting += [value for name, value in vars(thing).items() if name in names]
        elif str(kind.__module__).startswith("jobqueue.testing"):  # the trial leads to every fake
            waiting.append(getattr(thing, "_proxy_target", None))
        elif kind is FunctionType and not is_users(thing.__code__.co_filename):
            waiting += thing.__closure__ or ()
        elif kind is FunctionType:
            found.add(id(thing))
            names.update(thing.__code__.co_names)
            waiting += parts_of(thing)
        elif kind is not BuiltinFunctionType or not isinstance(thing.__self__, ModuleType):
            found.add(id(thing))
            waiting += gc.get_referents(thing)
        if len(passed) > _MOST_OBJECTS:
            return None
    return found
