"""With `auto`: makes the clocks that a job reads follow simulated time, so its locks expire without a wait."""

import asyncio
import datetime
import sys
import time
from collections.abc import Callable
from types import ModuleType
from typing import Any, Self

from jobqueue.testing.outside.hooks import Hooks
from jobqueue.testing.outside.world import World
from jobqueue.testing.workers.attempt import current
from jobqueue.testing.workers.call_sites import is_users

_DATE = datetime.date
_DATETIME = datetime.datetime


class _LikeItsBase(type):
    """Makes `isinstance` and `issubclass` treat a stand-in as the class that it replaces."""

    def __instancecheck__(cls, value: object) -> bool:
        return issubclass(value.__class__, cls)

    def __subclasscheck__(cls, kind: type) -> bool:
        return issubclass(kind, _DATETIME if issubclass(cls, _DATETIME) else _DATE)


class _StoryDate(_DATE, metaclass=_LikeItsBase):
    """Stands in for `date`. From Python 3.14 on, only a subclass's `today` calls `time.time`."""

    def __new__(cls, *args: Any, **kwargs: Any) -> Any:
        return _DATE(*args, **kwargs)


class StoryDatetime(_DATETIME, metaclass=_LikeItsBase):
    """Stands in for `datetime`, whose `now` is written in C and doesn't call `time.time`."""

    def __new__(cls, *args: Any, **kwargs: Any) -> Any:
        """Return a plain `datetime`."""
        return _DATETIME(*args, **kwargs)

    @classmethod
    def now(cls, tz: datetime.tzinfo | None = None) -> Self:
        """Return the current time from `time.time`, which the crash test has patched."""
        return cls.fromtimestamp(time.time(), tz)

    @classmethod
    def utcnow(cls) -> Self:
        """Return the patched current time in UTC, as a naive `datetime`."""
        return cls.now(datetime.UTC).replace(tzinfo=None)


class StoryTime:
    """Patches the clocks of `time` and `datetime` for one search, so that they follow simulated time.

    Attributes:
        shift_seconds: how far the clock is set ahead from the start. That shows which effects depend on it.
    """

    def __init__(self, hooks: Hooks) -> None:
        self.shift_seconds = 0
        self._hooks = hooks
        self._patched_modules: set[str] = set()
        self._datetime_module = ModuleType("datetime")
        vars(self._datetime_module).update(vars(datetime), datetime=StoryDatetime)
        # By the id of the real class, module or function.
        self._stand_ins: dict[int, object] = {id(_DATETIME): StoryDatetime, id(datetime): self._datetime_module}

        clocks: dict[str, Callable[..., Any]] = {
            "time": self._time,
            "time_ns": self._time_ns,
            "monotonic": self._monotonic,
            "sleep": self._sleep,
        }
        for name, clock in clocks.items():
            self._replace(name, clock)
        hooks.before_run.append(lambda _: self.reach_modules())

    def reach_modules(self) -> None:
        """Patch the clock functions that the user's modules and Django's `timezone` imported by name."""
        for name in sys.modules.keys() - self._patched_modules:
            self._patched_modules.add(name)
            module = sys.modules[name]
            if type(module) is not ModuleType:
                continue
            path = vars(module).get("__file__")
            if name in {"__main__", "django.utils.timezone"} or (path and is_users(path)):
                for key, value in list(vars(module).items()):
                    if id(value) in self._stand_ins:
                        self._hooks.replace(module, key, self._stand_ins[id(value)])

    def reach_calendar(self) -> None:
        """Also patch `date.today`, and the functions of `time` that read the clock when given no instant."""
        if id(_DATE) in self._stand_ins:
            return
        self._stand_ins[id(_DATE)] = _StoryDate
        vars(self._datetime_module)["date"] = _StoryDate
        for name in ("gmtime", "localtime"):
            self._replace(name, lambda _, real, seconds=None: real(time.time() if seconds is None else seconds))
        self._replace("strftime", lambda _, real, form, parts=None: real(form, parts or time.localtime()))
        self._patched_modules.clear()  # they may have imported the new ones too

    def _replace(self, name: str, clock: Callable[..., Any]) -> None:
        """Replace a function of `time`. During a run, `clock` also gets the world and the real function."""
        real = getattr(time, name)

        def read_clock(*args: Any) -> Any:
            return real(*args) if World.active is None else clock(World.active, real, *args)

        self._stand_ins[id(real)] = read_clock
        self._hooks.replace(time, name, read_clock)

    def _time(self, world: World, real: Callable[[], float]) -> float:
        return real() + self.shift_seconds + world.delivery.now() / 1000

    def _time_ns(self, world: World, real: Callable[[], int]) -> int:
        return real() + (self.shift_seconds * 1000 + world.delivery.now()) * 1_000_000

    def _monotonic(self, world: World, real: Callable[[], float]) -> float:
        # An event loop's timers stay real: a frozen worker's would all fire at once.
        if current.get() is None or asyncio._get_running_loop() is not None:  # noqa: SLF001 - exported
            return real()
        return real() + world.delivery.now() / 1000

    def _sleep(self, world: World, real: Callable[[float], None], seconds: float) -> None:
        if current.get() is None:
            real(seconds)
        else:
            world.delivery.sleep(round(seconds * 1000))
