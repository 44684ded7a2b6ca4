"""The event loop: actions in the order of their instants, on a clock that it moves by hand.

It knows nothing of queues or workers.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from heapq import heappop, heappush

from jobqueue.clock import ManualClock

Action = Callable[[], object]


@dataclass(order=True, slots=True)
class Planned:
    """An action at an instant; those of one instant happen in the order in which they were planned.

    `over` says that it has run or was cancelled. A cancelled one stays in the heap, and is skipped there.
    """

    at: int
    order: int
    action: Action = field(compare=False)
    background: bool = field(compare=False)
    over: bool = field(default=False, compare=False)

    def cancel(self) -> None:
        """Keep the action from running, if it hasn't run yet."""
        self.over = True


class Engine:
    """A discrete-event loop: it runs planned actions in time order, and advances a manual clock.

    >>> engine = Engine(ManualClock())
    >>> _ = engine.plan(2000, lambda: print("two"))
    >>> _ = engine.plan(1000, lambda: print("one"))
    >>> engine.run_until(5000)
    one
    two
    """

    def __init__(self, clock: ManualClock) -> None:
        self._clock = clock
        self._heap: list[Planned] = []
        self.total_planned = 0  # including the actions that are over

    def plan(self, at: int, action: Action, *, background: bool = False) -> Planned:
        """Schedule an action and return its `Planned` record, with which it can be cancelled.

        Args:
            at: the instant; one that is past already means now.
            action: what to do then.
            background: the action alone changes nothing worth stopping for, such as a poll while idle.
        """
        planned = Planned(max(at, self._clock.now()), self.total_planned, action, background)
        self.total_planned += 1
        heappush(self._heap, planned)
        return planned

    def next_at(self, *, background: bool) -> int | None:
        """Return the instant of the next background action, or of the next other one; None if there is none."""
        instants = (
            planned.at for planned in self._heap if planned.background is background and not planned.over
        )
        return min(instants, default=None)

    def run_until(self, instant: int) -> None:
        """Run every action planned up to and including `instant`, then set the clock to `instant`."""
        while self._heap and self._heap[0].at <= instant:
            planned = heappop(self._heap)
            if not planned.over:
                planned.over = True
                self._clock.advance_to(planned.at)
                planned.action()
        self._clock.advance_to(instant)
