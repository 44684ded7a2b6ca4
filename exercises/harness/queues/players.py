"""Runs a random script on a new queue, while `Rules` judges each result.

`run_in_batches` is fast. `tell` makes the calls one by one, which gives the trace and the replay's tape.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import takewhile
from typing import Any, Protocol

from exercises.grader.judging.case import Broken, Case, Stop
from exercises.grader.judging.records import How
from exercises.grader.process.answer_process import Stopped
from exercises.grader.wire import MAX_TEXT_CHARS
from exercises.harness.queues.batches import fill_in
from exercises.harness.queues.grown_queue import GrownQueue, read_image, restart_python
from exercises.harness.queues.queue_driver import QueueDriver
from exercises.harness.queues.staged_rules import RENEW_TASK, NoRuleYet, PendingCall, Rules, Setup
from exercises.harness.queues.staged_walks import Step
from exercises.harness.queues.traced_calls import PartOneCall
from exercises.harness.queues.whole_queue import QUEUE
from exercises.harness.random_scripts import Failure

BATCHES = "exercises.harness.queues.batches.Batches"
BATCH_STEPS = 120
POWER_CUT = "power_cut"


def run_in_batches(
    case: Case, setup: Setup, steps: Sequence[Step], results: dict[int, Any]
) -> Failure[Step] | None:
    """Run a script in batches, and return its failure, if any. `results` gets each step's, by its name."""
    try:
        return _run(case, _BatchPlayer, setup, steps, results)
    except (Stop, Stopped):
        # The limits are for one call, and not for a batch. Single calls also show which call hangs. The check
        # then ends without shrinking, since each try would take the whole time limit.
        case.begin_again()
        return _run(case, _choose_teller(setup), setup, steps, results)


def tell(case: Case, setup: Setup, steps: Sequence[Step]) -> Failure[Step] | None:
    """Run a script call by call, and return its failure, if any."""
    return _run(case, _choose_teller(setup), setup, steps, {})


class _Player(Protocol):
    def __init__(self, case: Case, setup: Setup, steps: Sequence[Step]) -> None: ...

    def at(self, now: int) -> None:
        """Move the time forward."""

    def play(self, step: Step, args: list[Any]) -> Any:
        """Make a step's call, and return its result if the rules allow that."""


def _choose_teller(setup: Setup) -> type[_Player]:
    return _PartTwoPlayer if setup.task >= RENEW_TASK else _PartOnePlayer


def _run(
    case: Case, kind: type[_Player], setup: Setup, steps: Sequence[Step], results: dict[int, Any]
) -> Failure[Step] | None:
    """Make the steps in order. If one fails, return the steps that were made up to there."""
    case.retell(())
    if "jitter" in setup.options:
        case.begin_again(seed="jitter")  # so that the answer draws the same delays in each run
    results.clear()
    made = []
    now = 0
    try:
        player = kind(case, setup, steps)
        for step in steps:
            args = fill_in(step.args, results, case.field)
            if args is None:
                continue
            made.append(step)
            if step.now > now:
                now = step.now
                player.at(now)
            results[step.name] = player.play(step, args)
    except NoRuleYet:  # only in a script that is being shrunk
        pass
    except Broken as broken:
        return Failure(made, broken, case.trace)
    return None


class _PartOnePlayer:
    def __init__(self, case: Case, setup: Setup, _steps: Sequence[Step]) -> None:
        self._rules = Rules(case, setup)
        self._queue = QueueDriver(QUEUE, case, *setup.policy)

    def at(self, now: int) -> None:
        self._rules.at(now)
        self._queue.at(now)

    def play(self, step: Step, args: list[Any]) -> Any:
        call = PartOneCall(self._queue.case, self._queue, step.method, args)
        getattr(self._rules, step.method)(call, *args)
        return call.result


class _PartTwoPlayer:
    def __init__(self, case: Case, setup: Setup, _steps: Sequence[Step]) -> None:
        self._queue = GrownQueue(case, setup.policy, **setup.options)

    def at(self, now: int) -> None:
        self._queue.at(now)

    def play(self, step: Step, args: list[Any]) -> Any:
        if step.method == POWER_CUT:
            return self._queue.power_cut()
        return self._queue.call(step.method, *args, **step.options)


@dataclass(slots=True)
class _LoggedCall(PendingCall):
    """A call that a batch has made already. `errors` names the classes of its error, if it has raised one."""

    case: Case
    errors: list[str]
    result: Any

    def returns(self, expected: str, shown: Sequence[str] = ()) -> Any:  # noqa: ARG002
        if self.errors:
            self.case.broken(expected, self.errors[0], How.RAISED)
        return self.result

    def raises(self, error: str) -> None:
        if error not in self.errors:
            self.case.broken(error, self.errors[0] if self.errors else "no error", How.NO_ERROR)

    def may_raise(self, error: str) -> bool:
        if self.errors:
            self.raises(error)
        return bool(self.errors)


class _BatchPlayer:
    def __init__(self, case: Case, setup: Setup, steps: Sequence[Step]) -> None:
        self._case = case
        self._setup = setup
        self._steps = steps
        self._rules = Rules(case, setup)
        self._calls: dict[int, _LoggedCall] = {}  # by the step's name, for each step that was sent
        self._create_queue([])

    def at(self, now: int) -> None:
        self._rules.at(now)

    def play(self, step: Step, args: list[Any]) -> Any:
        while step.name not in self._calls:
            self._send_next_steps()
        if step.method == POWER_CUT:
            return self._rules.power_cut()
        call = self._calls[step.name]
        getattr(self._rules, step.method)(call, *args, **step.options)
        return call.result

    def _create_queue(self, image: list[str]) -> None:
        arguments = (list(self._setup.policy), self._rules.now, image)
        self._queue = self._case.make(BATCHES, *arguments, library=True, **self._setup.options)

    def _send_next_steps(self) -> None:
        case = self._case
        upcoming = self._steps[len(self._calls) : len(self._calls) + BATCH_STEPS]
        if upcoming[0].method == POWER_CUT:
            image = read_image(case, self._queue)
            restart_python(case)
            self._create_queue(image)
            self._calls[upcoming[0].name] = _LoggedCall(case, [], None)
            return

        batch = [self._with_known_results(step) for step in takewhile(_is_call, upcoming)]
        while len(text := json.dumps(batch)) > MAX_TEXT_CHARS:
            batch = batch[: len(batch) // 2]
        case.retell(())
        outcomes = case.call("many random calls", self._queue, "play", text, tell=lambda _: "done")
        for step, outcome in zip(batch, outcomes, strict=False):
            errors = outcome.get("raised", []) if isinstance(outcome, dict) else []
            self._calls[step.name] = _LoggedCall(case, errors, None if errors else outcome)

    def _with_known_results(self, step: Step) -> Step:
        """Fill in the results of earlier batches, which a power cut wipes from the answer's process."""
        if "store" not in self._setup.options:
            return step
        args = []
        for arg in step.args:
            call = self._calls.get(arg[0]) if isinstance(arg, list) else None
            filled = call and fill_in([arg], {arg[0]: call.result}, self._case.field)
            args.append(filled[0] if filled else arg)
        return step._replace(args=tuple(args))


def _is_call(step: Step) -> bool:
    return step.method != POWER_CUT
