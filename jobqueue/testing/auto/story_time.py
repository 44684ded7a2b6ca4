"""Makes a job's clocks follow simulated time if `auto` is on, so that its locks expire without a delay.

A story is one run of the test, and its simulated time is `Delivery.now()`: milliseconds that jump ahead when a
lease expires or a retry backs off. A patched clock returns the real time plus that. auto/runner.py creates one
`StoryTime` for each search.

The functions of `time` are replaced in their module. The module `datetime` stays as it is. Instead, a user's
module that has imported it or its classes gets the stand-ins in outside/story_datetime.py.
"""

import asyncio
import datetime
import sys
import time
from collections.abc import Callable
from types import ModuleType
from typing import Any

from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.story_datetime import REAL_DATE, REAL_DATETIME, StoryDate, StoryDatetime
from jobqueue.testing.outside.testbed import Testbed
from jobqueue.testing.workers.attempt import calls_are_steps
from jobqueue.testing.workers.call_sites import is_users


class StoryTime:
    """Patches the clocks of `time` and `datetime` for one search, so that they follow simulated time.

    Attributes:
        shift_seconds: how far the clock is set ahead from the start. That shows which effects depend on it.
    """

    def __init__(self, hooks: Hooks) -> None:
        self.shift_seconds = 0
        self._hooks = hooks
        self._patched_modules: set[str] = set()
        # What a user's `import datetime` is replaced with: a copy of the module, with our class in it.
        self._datetime_module = ModuleType("datetime")
        vars(self._datetime_module).update(vars(datetime), datetime=StoryDatetime)
        # The key is the `id` of the real class, module or function. A module's values aren't all hashable.
        self._stand_ins_by_id: dict[int, object] = {
            id(REAL_DATETIME): StoryDatetime,
            id(datetime): self._datetime_module,
        }

        clocks: dict[str, Callable[..., Any]] = {
            "time": self._read_simulated_time,
            "time_ns": self._read_simulated_time_ns,
            "monotonic": self._read_simulated_monotonic,
            "sleep": self._simulate_sleep,
        }
        for name, clock in clocks.items():
            self._patch_time_function(name, clock)
        hooks.before_run.append(lambda _: self.patch_imported_names())

    def patch_imported_names(self) -> None:
        """Patch the clock functions and classes that the user's modules and Django's `timezone` imported.

        Modules that are already patched are skipped.

        After `from time import time`, a module has its own reference, which patching `time` doesn't change.
        """
        for name in sys.modules.keys() - self._patched_modules:
            self._patched_modules.add(name)
            module = sys.modules[name]
            if type(module) is not ModuleType:
                continue
            path = vars(module).get("__file__")
            if name in {"__main__", "django.utils.timezone"} or (path and is_users(path)):
                for key, value in list(vars(module).items()):
                    if id(value) in self._stand_ins_by_id:
                        self._hooks.replace(module, key, self._stand_ins_by_id[id(value)])

    def patch_calendar(self) -> None:
        """Make `date.today`, `time.gmtime`, `time.localtime` and `time.strftime` use simulated time too.

        Only midnight.py's runs ask for this. It lasts until the search ends.
        """
        is_already_patched = id(REAL_DATE) in self._stand_ins_by_id
        if is_already_patched:
            return
        self._stand_ins_by_id[id(REAL_DATE)] = StoryDate
        vars(self._datetime_module)["date"] = StoryDate
        self._patch_time_function("gmtime", _read_simulated_struct_time)
        self._patch_time_function("localtime", _read_simulated_struct_time)
        self._patch_time_function("strftime", _format_simulated_time)
        self._patched_modules.clear()  # so `patch_imported_names` gives each module the new stand-ins too

    def _patch_time_function(self, name: str, clock: Callable[..., Any]) -> None:
        """Replace a function in `time` with one that calls `clock(testbed, real, *args)` during a run."""
        real = getattr(time, name)

        def read_clock(*args: Any) -> Any:  # auto/probe.py checks for this function name
            return real(*args) if Testbed.active is None else clock(Testbed.active, real, *args)

        self._stand_ins_by_id[id(real)] = read_clock
        self._hooks.replace(time, name, read_clock)

    def _read_simulated_time(self, testbed: Testbed, real: Callable[[], float]) -> float:
        """Return the simulated time in seconds, in place of `time.time`.

        The test gets this time too, so that the test and its jobs agree.
        """
        return real() + self.shift_seconds + testbed.delivery.now() / 1000

    def _read_simulated_time_ns(self, testbed: Testbed, real: Callable[[], int]) -> int:
        return real() + (self.shift_seconds * 1000 + testbed.delivery.now()) * 1_000_000

    def _read_simulated_monotonic(self, testbed: Testbed, real: Callable[[], float]) -> float:
        """Return a value for `time.monotonic` that includes simulated time only in a job's own code."""
        # An event loop's timers stay real: a frozen worker's would all fire at the same time.
        is_in_event_loop = asyncio._get_running_loop() is not None  # noqa: SLF001 - exported
        if not calls_are_steps() or is_in_event_loop:
            return real()
        return real() + testbed.delivery.now() / 1000

    def _simulate_sleep(self, testbed: Testbed, real: Callable[[float], None], seconds: float) -> None:
        """Replace `time.sleep`, so that a job's sleep advances simulated time and returns immediately."""
        if not calls_are_steps():
            real(seconds)
        else:
            testbed.delivery.sleep(round(seconds * 1000))


def _read_simulated_struct_time(
    _testbed: Testbed, real: Callable[[float], time.struct_time], seconds: float | None = None
) -> time.struct_time:
    """Call `time.gmtime` or `time.localtime`, with the simulated time as the default."""
    return real(time.time() if seconds is None else seconds)


def _format_simulated_time(
    _testbed: Testbed, real: Callable[..., str], template: str, parts: time.struct_time | None = None
) -> str:
    """Call `time.strftime`, with the simulated time as the default."""
    return real(template, parts or time.localtime())
