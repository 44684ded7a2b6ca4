"""Stand-ins for `date` and `datetime` that read the clock through `time.time`, so that they follow its patch.

The real classes are written in C: they read the computer's clock directly, and can't be patched. So
auto/story_time.py puts these subclasses into the user's modules. They create only real dates and datetimes,
so nothing that a job stores or sends is affected.
"""

import datetime
import time
from typing import Any, Self

REAL_DATE = datetime.date
REAL_DATETIME = datetime.datetime


class _StandInMeta(type):
    """A metaclass that makes `isinstance` and `issubclass` treat a stand-in as the class that it replaces.

    Stand-ins create only real dates and datetimes. Without this, a job's `isinstance(value, datetime)` would
    be false for all of them.
    """

    def __instancecheck__(cls, value: object) -> bool:
        return issubclass(value.__class__, cls)

    def __subclasscheck__(cls, kind: type) -> bool:
        real_class = REAL_DATETIME if issubclass(cls, REAL_DATETIME) else REAL_DATE
        return issubclass(kind, real_class)


class StoryDate(REAL_DATE, metaclass=_StandInMeta):
    """A replacement for `date` whose `today` reads the simulated clock.

    From Python 3.14 on, only a subclass's `today` calls `time.time`.
    """

    def __new__(cls, *args: Any, **kwargs: Any) -> Any:
        """Return a plain `date`."""
        return REAL_DATE(*args, **kwargs)


class StoryDatetime(REAL_DATETIME, metaclass=_StandInMeta):
    """A replacement for `datetime` whose `now` reads the simulated clock.

    The real `now` is written in C, and doesn't call `time.time`.
    """

    def __new__(cls, *args: Any, **kwargs: Any) -> Any:
        """Return a plain `datetime`."""
        return REAL_DATETIME(*args, **kwargs)

    @classmethod
    def now(cls, tz: datetime.tzinfo | None = None) -> Self:
        """Return the current time from `time.time`, which the crash test has patched."""
        return cls.fromtimestamp(time.time(), tz)

    @classmethod
    def utcnow(cls) -> Self:
        """Return the patched current time in UTC, as a naive `datetime`."""
        return cls.now(datetime.UTC).replace(tzinfo=None)
