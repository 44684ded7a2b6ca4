"""The simulation's event loop, which runs scheduled actions in time order and advances a manual clock.

It doesn't depend on queues or workers.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from heapq import heappop, heappush

from jobqueue.clock import ManualClock

Action = Callable[[], object]


@dataclass(order=True, slots=True)
class Planned:
    """An action that is scheduled for an instant.

    Actions with the same instant run in the order in which they were scheduled. `over` is true once the action
    has run or was cancelled. A cancelled action stays in the heap, and is skipped when its time comes.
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
    """A discrete-event loop that runs scheduled actions in time order and advances a manual clock.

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
        self.total_planned = 0  # including the actions that have run or were cancelled

    def plan(self, at: int, action: Action, *, background: bool = False) -> Planned:
        """Schedule an action and return its `Planned` record, with which it can be cancelled.

        Args:
            at: when the action runs. An instant in the past means now.
            action: the function to call.
            background: whether the action is too minor to stop a step for, such as an idle worker's poll.
        """
        planned = Planned(max(at, self._clock.now()), self.total_planned, action, background)
        self.total_planned += 1
        heappush(self._heap, planned)
        return planned

    def next_at(self, *, background: bool) -> int | None:
        """Return the instant of the next scheduled action, or None if there is none.

        Only actions whose `background` flag equals the argument count.
        """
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
