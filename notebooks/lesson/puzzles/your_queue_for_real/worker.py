"""The lesson's puzzle, `%%worker`, which saves the cell as worker.py and runs it as real processes.

Each round injects its failure at a particular call, and not at a particular time, so the computer's speed
doesn't change what happens. The workers are called A and B. A *stall* is a pause caused by a busy computer.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import pairwise
from statistics import median
from typing import NamedTuple

from exercises.course.progress import WORKER
from lesson.display import Shown
from lesson.kernel import status_line
from lesson.props.your_queue_for_real.project import SKIPPED, Project, build_overview_card
from lesson.props.your_queue_for_real.run import ProjectRun
from lesson.props.your_queue_for_real.trace import RunEndedError, RunTimedOutError, Trace, TraceNote, picture
from lesson.puzzles.judging import judge_rounds
from lesson.puzzles.rounds import Round, stack_outputs
from lesson.puzzles.your_queue_for_real.faults import (
    describe_mishandled_job,
    describe_missed_renewal,
    describe_too_long_lease,
    explain_early_end,
    explain_timeout,
    iter_queue_faults,
    iter_worker_faults,
)

_MAX_ROUND_TRIES = 3  # a round is repeated if a stall may have affected it
_HARMLESS_STALL_MILLIS = 1000  # after a longer stall, a timeout isn't blamed on the learner
_MIN_PAUSE_MILLIS = 8
_MAX_CALLS_WITHOUT_PAUSE = 25
_first_round: dict[str, int] = {}  # by project folder: the round that failed last


class _SpoiledError(RunEndedError):
    """A puzzle round is inconclusive because a lease expired too early, possibly on a busy computer."""


def _kill_worker_before_payment(run: ProjectRun) -> None:
    run.until_about_to("A", "pay")
    run.kill("A")
    _start_worker_b(run)
    run.until_done()


def _wait_for_slow_invoice(run: ProjectRun) -> None:
    def has_lost_lease() -> bool:
        deliveries = sum(note.is_delivery for note in run.trace.notes)
        return deliveries > 1 or bool(run.trace.find(outcome="rejected"))

    run.until(lambda: run.is_done() or has_lost_lease(), "A to finish")
    if not run.is_done():
        notes = len(run.trace.notes)
        with suppress(RunEndedError):  # so that the picture shows whether A survives
            run.until(lambda: len(run.trace.notes) > notes, "A's next call")
        raise _SpoiledError("A's lease expired before A renewed it or completed the job.")


def _kill_worker_after_payment(run: ProjectRun) -> None:
    run.until_about_to("A", "pay")
    run.let_go("A", respond=False)
    run.kill("A")
    _start_worker_b(run)
    run.until_done()


def _turn_worker_into_zombie(run: ProjectRun) -> None:
    run.until_about_to("A", "renew", "complete")
    run.freeze("A")
    _start_worker_b(run)
    run.until(lambda: run.trace.notes[-1].is_delivery and run.trace.notes[-1].who == "B", "B to take over")
    lease_until = run.trace.notes[-1].value["lease_until"]
    run.wake("A")  # while B holds the job, so only the token tells the two apart
    if run.trace.notes[-1].ended_at >= lease_until:
        raise _SpoiledError("B's lease expired before the zombie's call reached the queue.")
    run.until_done()
    _give_worker_a_another_job(run)


def _kill_server_three_times(run: ProjectRun) -> None:
    run.until_about_to("A", "poll")
    _kill_and_restart_server(run, "server", calls=5)
    run.until_about_to("A", "renew", "complete")
    _kill_and_restart_server(run, "server", calls=2)
    run.until_about_to("A", "complete")
    run.let_go("A", respond=False)  # the server dies between its commit and its response
    _kill_and_restart_server(run, "server", calls=1)
    run.submit("Bo", pages=2)
    run.until_done()


def _kill_bank_before_payment(run: ProjectRun) -> None:
    run.until_about_to("A", "pay")

    def has_stopped_waiting_for_bank() -> bool:
        """Return whether worker A has completed the job without the bank, or has got the job a third time."""
        return run.is_done() or sum(note.is_delivery for note in run.trace.notes) > 2  # noqa: PLR2004

    _kill_and_restart_server(run, "bank", calls=5, or_until=has_stopped_waiting_for_bank)
    run.until_done()


def _freeze_before_payment(run: ProjectRun) -> None:
    run.until_about_to("A", "pay")
    run.freeze("A")
    _start_worker_b(run)
    run.until_done()
    run.wake("A")
    _give_worker_a_another_job(run)


def _submit_broken_invoices(run: ProjectRun) -> None:
    def have_broken_jobs_failed() -> bool:
        if mistake := describe_mishandled_job(run.trace):
            raise RunEndedError(mistake)
        return all(map(run.trace.has_failed, run.trace.broken))

    run.until_done()
    # They raise different exceptions, as the bugs in a learner's own jobs will.
    run.submit_invalid_job("Bo", "not JSON")
    run.submit_invalid_job("Cy", '{"name": "Cy"}')
    run.until(have_broken_jobs_failed, "A to report each broken invoice before its lease expires")
    run.submit("Di", pages=2)
    run.until(lambda: have_broken_jobs_failed() and run.is_done(), "A to complete Di's invoice")


def _start_worker_b(run: ProjectRun) -> None:
    if too_long := describe_too_long_lease(run.trace):  # or B would have to wait for it
        raise RunEndedError(too_long)
    run.start("B")


def _give_worker_a_another_job(run: ProjectRun) -> None:
    run.kill("B")
    run.submit("Bo", pages=5)
    run.until_done()


def _kill_and_restart_server(
    run: ProjectRun, server: str, calls: int, or_until: Callable[[], bool] = lambda: False
) -> None:
    """Kill a server, and restart it once worker A has made `calls` failed calls with pauses between them.

    The server restarts earlier if `or_until` returns true.
    """
    earlier = len(run.trace.find(outcome="down"))
    unanswered: list[TraceNote] = []

    def has_new_unanswered_call() -> bool:
        return len(run.trace.find(outcome="down")) > earlier + len(unanswered)

    run.kill(server)
    run.let_go("A")
    while not or_until() and (len(unanswered) < calls or not _has_paused_between_calls(unanswered)):
        if len(unanswered) >= _MAX_CALLS_WITHOUT_PAUSE:
            raise RunEndedError(
                f"While the {server} was down, your worker called it {len(unanswered)} times with hardly "
                f"any pause. Retrying that fast wastes CPU time, and can overload the {server} when it's back."
            )
        run.until(lambda: has_new_unanswered_call() or or_until(), f"A to call the {server} again")
        unanswered = run.trace.find(outcome="down")[earlier:]
    run.start(server)


def _has_paused_between_calls(calls: list[TraceNote]) -> bool:
    """Return whether the worker paused long enough between these calls, judging by the median pause.

    A stall can only lengthen a pause, so it can't make a correct worker fail this test.
    """
    pauses = [later.at - call.ended_at for call, later in pairwise(calls)]
    return not pauses or median(pauses) >= _MIN_PAUSE_MILLIS


class _RoundPlan(NamedTuple):
    title: str
    pages: int  # the length of the first invoice
    script: Callable[[ProjectRun], None]
    success: str


_PLANS = [
    _RoundPlan(
        "A is killed before it pays",
        2,
        _kill_worker_before_payment,
        "B took over the job and paid the invoice.",
    ),
    _RoundPlan(
        "an invoice takes a long time to print", 22, _wait_for_slow_invoice, "A kept its lease until the end."
    ),
    _RoundPlan(
        "A is killed after it pays",
        2,
        _kill_worker_after_payment,
        "The job ran twice, but the invoice was paid only once.",
    ),
    _RoundPlan(
        "A freezes and wakes up as a zombie",
        9,
        _turn_worker_into_zombie,
        "The queue rejected A's call, but A continued with the next job.",
    ),
    _RoundPlan(
        "the server is killed three times",
        2,
        _kill_server_three_times,
        "A kept running through all three outages.",
    ),
    _RoundPlan(
        "the bank is killed", 2, _kill_bank_before_payment, "A paid the invoice once the bank was back."
    ),
    _RoundPlan(
        "A freezes just before it pays", 2, _freeze_before_payment, "Each invoice was paid exactly once."
    ),
    _RoundPlan(
        "two invoices are broken",
        2,
        _submit_broken_invoices,
        "A reported both errors, and paid the next invoice.",
    ),
]
ROUNDS = range(1, len(_PLANS) + 1)


class Played(NamedTuple):
    """The recorded trace of one round, and the mistakes found in it."""

    number: int
    trace: Trace
    faults: list[str]
    is_undecided: bool = False

    def to_puzzle_round(self) -> Round:
        """Return this result as a `Round`, with a title and a picture."""
        plan = _PLANS[self.number - 1]
        title = f"Round {self.number} of {len(ROUNDS)}: {plan.title}"
        faults = [fault.replace("`", "") for fault in self.faults]
        success = plan.success
        if any("Exception in thread" in text for text in self.trace.printed.values()):
            success += " However, one of your threads died. Its error is in what the processes printed."
        return Round(title, faults, success, picture(self.trace), self.is_undecided)


def worker(_line: str, cell: str) -> Shown:
    """Handle `%%worker` by saving the cell as your project's worker.py, and running the puzzle on it."""
    project = Project()
    if project.obstacle:
        return SKIPPED
    remark = project.save_worker(cell.strip("\n") + "\n")
    remarks = [text for text in (project.warning, remark) if text]
    rounds = list(play(project))
    if rounds[0].number > 1 and rounds[-1].faults:
        remarks.append(f"This run started with round {rounds[0].number}, because that round failed last time.")
    programs = ", ".join(f"`{name}`" for name in project.edited if name.endswith(".py"))
    if programs and rounds[-1].faults:
        remarks.append(f"You've edited {programs}, so the bug may be there instead of in your worker.")
    verdict = build_verdict(rounds)
    return stack_outputs([build_overview_card(remarks, {}), verdict]) if remarks else verdict


def build_verdict(rounds: list[Played]) -> Shown:
    """Return a verdict that lists the passed rounds in order, followed by the failed round."""
    in_order = sorted(rounds, key=lambda played: (bool(played.faults), played.number))
    return judge_rounds("worker", [played.to_puzzle_round() for played in in_order])


def play(project: Project) -> Iterator[Played]:
    """Run the rounds on the learner's project, and yield each result until a round fails.

    The round that failed last time comes first.
    """
    first = _first_round.get(str(project.folder), 1)
    version = project.read_worker_version()
    passed = ""
    with status_line() as show_status:
        for number in sorted(ROUNDS, key=lambda number: number < first):
            show_status(f"{passed}Round {number}: {_PLANS[number - 1].title} ...")
            played = play_round(project, number)
            if project.read_worker_version() != version:
                doubt = f"`{WORKER}` was saved or deleted while the rounds were running. Run the cell again."
                played = Played(number, played.trace, [doubt], is_undecided=True)
            yield played
            if played.faults:
                _first_round[str(project.folder)] = number
                return
            passed += f"✓ Round {number} has passed.\n"
    project.record_solved_worker(version.text)


def play_round(project: Project, number: int) -> Played:
    """Run one round, and repeat it if a pause of a busy computer may have affected the result."""
    plan = _PLANS[number - 1]
    for _ in range(_MAX_ROUND_TRIES):
        with ProjectRun(project.folder, WORKER) as run:
            run.start("server", "bank", "A")
            run.submit("Ann", plan.pages)
            plan.script(run)
        faults = _list_mistakes_in_run(run)
        if faults is not None:
            return Played(number, run.trace, faults)
    doubt = (
        f"{run.error} The round was tried {_MAX_ROUND_TRIES} times without a clear result. "
        "Either this computer is too busy, or your code is too slow. "
        "Check that your worker renews its lease well before it expires, and then run the cell again."
    )
    return Played(number, run.trace, [doubt], is_undecided=True)


def _list_mistakes_in_run(run: ProjectRun) -> list[str] | None:
    """Return a sentence for each mistake in a run, or None if a busy computer could explain the failure."""
    trace = run.trace
    if queue_fault := next(iter_queue_faults(trace), ""):  # the worker's trouble may follow from it
        return [queue_fault]
    faults = list(iter_worker_faults(trace))
    if not isinstance(run.error, _SpoiledError | RunTimedOutError):
        return list(dict.fromkeys([*faults, explain_early_end(trace)] if trace.problem else faults))

    if outlasted := describe_missed_renewal(trace, run.stalled_millis):
        faults.append(outlasted)
    if faults:
        return list(dict.fromkeys(faults))
    if isinstance(run.error, _SpoiledError) or run.stalled_millis > _HARMLESS_STALL_MILLIS:
        return None
    return [f"{trace.problem} {explain_timeout(trace)}".strip()]
