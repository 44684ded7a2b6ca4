"""Runs the lesson's threads on a learner's own class, in one chosen interleaving or in all of them.

The search is the grader's (`exercises/grader/races`), and is deterministic: the same class gives the same
finding each time. A *schedule* says in which order the threads start, and after how many steps each is
interrupted (its *switches*). `calls.py` sets the threads up, and `trace.py` draws what they did.
"""

from collections.abc import Sequence

from exercises.grader.races.api import Bounds, EventKind, Exploration, Outcome, Schedule, patched
from exercises.grader.races.api import Step as ThreadStep
from jobqueue.display.svg import tag
from lesson.display import Shown, build_message_card, card
from lesson.props.exactly_one_worker.calls import (
    ThreadCalls,
    describe_results,
    has_hang_error_or_duplicate,
    has_only_none_results,
    is_undecided,
)
from lesson.props.exactly_one_worker.trace import show_trace
from lesson.props.exactly_one_worker.values import Moments, make_watched, show_values
from lesson.scene_parts import setup

_NOTHING_TO_RACE_FOR = "But every call returned None, so the test couldn't check who got which job."


class Race:
    """The result of a search for a race condition.

    `found` describes the threads' wrong results, and is "" if the search found none.
    """

    def __init__(self, kind: type) -> None:
        self._calls = ThreadCalls(kind)
        self._failing: Outcome | None = None
        self.found = ""
        self.is_undecided = False  # if the search can't judge the class, `found` says why
        with patched():
            outcomes, self.tried = _try_all_schedules(self._calls)
            self.got_nothing = all(map(has_only_none_results, outcomes))
            if wrong := _find_first_wrong_outcome(outcomes):
                self._failing = self._calls.runner.run(wrong.schedule, watch=True)  # again, to note its lines
                self.found = describe_results(wrong)
                self.is_undecided = is_undecided(wrong)

    def build_output(self) -> Shown:
        """Show the shortest failing interleaving with a column per thread, or else how many were tried."""
        if self._failing is None and self.got_nothing:
            return build_message_card([f"No thread hangs in {self.tried} schedules. {_NOTHING_TO_RACE_FOR}"])
        if self._failing is None:
            message = f"✓ No race in {self.tried} schedules. The calls behaved as if they had run one by one."
            return Shown(card([tag("b", message)], right=True), message)
        message = f"✗ {self.found}. The test tried {self.tried} schedules, and this one fails:"
        return show_trace(message, self._calls, self._failing, right=False)

    def list_interruptions(self) -> dict[int, str]:
        """Return the steps at which `meeting` can interrupt A, each with its place, such as "before line 7".

        A line takes several steps, so a step is left out if its place and its results repeat the previous one.
        """
        places = {}
        previous = None
        with patched():
            steps = len(self._calls.runner.run(Schedule("AB"), all_steps=True).step_lines["A"])
            for step in range(1, steps + 2):  # the last one comes after A has returned
                outcome = self._calls.runner.run(Schedule("AB", (ThreadStep("A", step),)), watch=True)
                place = _describe_interruption(outcome)
                if (place, outcome.calls) != previous:
                    places[step] = place
                previous = place, outcome.calls
        return places

    def __repr__(self) -> str:
        return repr(self.build_output())

    def _repr_html_(self) -> str:
        return self.build_output()._repr_html_()


def _describe_interruption(outcome: Outcome) -> str:
    for event in outcome.events:
        if event.kind is EventKind.IS_INTERRUPTED:
            return f"{'within' if event.is_within_line else 'before'} line {event.line}"
    return "never"


def race(kind: type) -> Race:
    """Search for a race condition between threads A and B, which both call `poll` on a new object.

    The search tries the interleavings of those calls.

    Args:
        kind: the class; an object is made without arguments, and each thread passes its own name.
    """
    return Race(kind)


def _try_all_schedules(calls: ThreadCalls) -> tuple[list[Outcome], int]:
    """Return the search's outcomes, and how many schedules it tried."""
    outcomes: list[Outcome] = []
    search = Exploration(calls.runner, Bounds())
    while True:
        progress = search.more(1.0)
        outcomes += progress.outcomes
        if progress.done:
            return outcomes, sum(progress.tried[switches] for switches in ("none", "one", "two", "drawn"))


def _find_first_wrong_outcome(outcomes: Sequence[Outcome]) -> Outcome | None:
    """Return the first outcome that running the threads one after another can't produce, or None.

    An outcome with an obvious failure, such as a hanging thread, counts too.
    """
    # The search tries the schedules without switches first, so the right results are known in time.
    right_results = []
    for outcome in outcomes:
        if not outcome.schedule.switches:
            right_results.append(outcome.calls)
        if outcome.calls not in right_results or has_hang_error_or_duplicate(outcome):
            return outcome
    return None


def meeting(kind: type, step: int) -> Shown:
    """Show the interleaving in which thread A runs `step` steps, B makes its whole call, and A finishes."""
    calls = ThreadCalls(kind)
    moments: Moments = {}
    with patched():
        calls.runner.run(Schedule("AB"))  # a warm-up: some Pythons set up their tracing in the first run
        calls.runner.make = lambda: make_watched(kind, moments)
        outcome = calls.runner.run(Schedule("AB", (ThreadStep("A", step),)), watch=True)
    is_safe = not has_hang_error_or_duplicate(outcome)
    if is_safe and has_only_none_results(outcome):
        return build_message_card([f"No thread hangs. {_NOTHING_TO_RACE_FOR}"])
    message = (
        f"{describe_results(outcome)}. {'✓ Safe this time.' if is_safe else '✗ This order causes the bug.'}"
    )
    if outcome.end:  # the run was aborted, which `moments` would show as a finished call
        return show_trace(message, calls, outcome, right=False)
    return show_trace(message, calls, outcome, show_values(moments), right=is_safe)


def two_threads(kind: type) -> Shown:
    """Draw the attributes of a new object of this class, beside the two threads that will call it."""
    rows = []  # as `setup` takes them: an icon, a title, and boxes
    for name, value in vars(kind()).items():
        if isinstance(value, list | dict):
            rows.append(["invoice", f"self.{name}", *([f"ready: {item}" for item in value] or ["empty"])])
        else:
            rows.append(["store", f"self.{name}", "free" if hasattr(value, "acquire") else str(value)])
    threads = [["polls", f"Thread {name} calls poll", "and can be interrupted anywhere"] for name in "AB"]
    return setup({"titles": ["Shared by both threads", "At the same time"], "left": rows, "right": threads})
