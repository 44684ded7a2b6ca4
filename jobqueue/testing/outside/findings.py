"""The settings, notes, warnings and observations that all runs of one crash test share.

The crash test runs a user's test many times, and injects faults such as a crash or a lost reply. All runs of
one test are a *search*. A *hook* is our wrapper around a library's function. With `auto`, the hooks watch and
compare what a job does; without it, the test has to watch its fakes by hand.

search.py creates one `Findings` for a search, and each run's `Testbed` adds to it. A *line* is a place in the
user's code, given as text such as "tasks.py:12"; it's "" until one is noticed. A dict whose values are None
serves as an ordered set.
"""

from collections.abc import Hashable
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import Any

from jobqueue.testing.story import CrashTestError


@dataclass
class Findings:
    """The settings, notes, warnings and observations that all runs of one crash test share."""

    # -- the options of `crash_test`
    auto: bool = False
    ignore: tuple[str, ...] = ()
    """The names of what isn't compared between runs, such as a table or a column."""

    # -- for the report
    notes: dict[str, None] = field(default_factory=dict)
    """What the verdict assumes."""
    warnings: dict[str, str] = field(default_factory=dict)
    """The reasons why a passing result may be wrong, keyed by the topic of each warning."""

    # -- why there may be no verdict
    missing_hooks: dict[str, str] = field(default_factory=dict)
    """For each library whose version lacks a function that we hook, a message that says so."""
    task_errors: dict[str, CrashTestError] = field(default_factory=dict)
    """Without `auto`: the error for each task that fails even without a fault, by the task's name."""

    # -- noticed by probe.py and auto/probe.py, which look at the calls that a job makes
    lines_run: set[str] = field(default_factory=set)
    """The user's lines that made any call."""
    asks_for_pid: bool = False
    """Whether the job asks for its process id."""
    reads_clock_at: dict[str, None] = field(default_factory=dict)
    """The lines at which the job reads the date or the time."""
    draws_token_at: str = ""
    """The first line at which the job makes a random value."""

    # -- noticed by chance.py and pools.py
    random_source: str = ""
    """Where the test or a job generates random data, as a phrase such as "at test_shop.py:7"."""
    has_random_data: bool = False
    """Whether the test itself generates random data. A job's random data is usually only a token."""
    pool_at: str = ""
    """The line at which the job uses a thread pool."""

    # -- resources
    cache: dict[Hashable, Any] = field(default_factory=dict)
    """The values of `Testbed.per_search`, such as connections."""
    cleanup: ExitStack = field(default_factory=ExitStack)
    """Closes the cached values, and removes the hooks, when the search ends."""

    def note(self, assumption: str) -> None:
        """Add an assumption to the report's notes, unless it's there already."""
        self.notes[assumption] = None

    def warn(self, warning: str, about: str = "") -> None:
        """Add a warning, which should name a source line and a fix, to the report.

        Only the first warning with the same `about` is kept.
        """
        self.warnings.setdefault(about or warning, warning)
