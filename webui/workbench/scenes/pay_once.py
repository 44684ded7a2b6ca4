"""The scene of "Pay once", which tests the learner's `pay` function in four cases.

Each case has one invoice, and all invoices are for the same amount.
"""

import ast
import re
from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

from exercises.checking import hash_pay_function
from exercises.course.progress import ExerciseProgress
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.running import Answer
from exercises.syntax import UNREADABLE, parse, split_lines
from jobqueue import JobStatus
from webui.picture.workers import PAYS_AFTER, TICK, WORK_MILLIS_BY_TYPE
from webui.workbench.given_types import GivenType
from webui.workbench.scenes.answer_calls import CallError
from webui.workbench.scenes.part_one import (
    MANY_ATTEMPTS_POLICY,
    NEVER,
    STUCK_AFTER_MILLIS,
    build_unfinished_caption,
    give_invoice_to_worker_a,
    record_scene,
    run_until_redelivery,
)
from webui.workbench.scenes.payers import Fate
from webui.workbench.scenes.paying import AMOUNT, PayingWorld, format_differing_key, format_key
from webui.workbench.scenes.world import Caption, Ending, Frame

LEASE = GivenType("lease", ["job_id", "token", "type", "payload (the amount)", "attempt", "lease_until"])
STUB = '''def pay(bank, lease):
    """Pay the lease's invoice."""
    bank.pay(lease)
'''
HINTS = (
    (
        "A worker can freeze between any two lines of `pay`, and it can't see what other workers do. "
        "Which part of the system sees both payments?"
    ),
    "The bank sees both payments, but it needs a key to recognize the duplicate: `bank.pay(lease, key=...)`.",
    (
        "Add `print(lease)` to `pay`. "
        "Which field is the same when two workers get the same invoice, but different for the next invoice?"
    ),
)
FIXES = {
    "A crash": "leases",
    "A zombie": "tokens",
    "An outage": "backoff",
    "A poison job": "dead letters",
    "An urgent job": "priorities",
    "A race condition": "a lock",
    "A double payment": "an idempotency key",
}
"""Each problem of part one with its fix, for the last screen."""
_LEASE_TIME_GAP_MILLIS = 400 * 86_400_000 + 3_661_000  # changes every part of a date and of a time


def get_pay_function_end_line(source: str) -> int:
    r"""Return the number of the last line of the definition of `pay`, or 0 if there is none.

    >>> get_pay_function_end_line("def pay(bank, lease):\n    pass")
    2
    >>> get_pay_function_end_line("class Queue:\n    def pay(self): ...")
    0
    """
    try:
        nodes: list[ast.AST] = [parse(source)]
    except UNREADABLE:
        lines = enumerate(split_lines(source), start=1)
        return next((number for number, line in lines if re.match(r"(async +)?(def +)?pay\b", line)), 0)
    while nodes:
        match node := nodes.pop():
            case (
                ast.FunctionDef(name="pay")
                | ast.AsyncFunctionDef(name="pay")
                | ast.Name(id="pay", ctx=ast.Store())
                | ast.alias(name="pay", asname=None)
                | ast.alias(asname="pay")
            ):
                return node.end_lineno or node.lineno
            case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
                continue
        nodes += ast.iter_child_nodes(node)
    return 0


def has_written_pay(source: str) -> bool:
    """Return whether the source has a `pay` function other than the unchanged stub."""
    end = get_pay_function_end_line(source)
    stub = STUB.splitlines()
    return bool(end) and source.splitlines()[:end][-len(stub) :] != stub


def find_answer_defining_pay(*answers: Answer) -> Answer | None:
    """Return the first answer that defines `pay`, or None.

    An answer with the unchanged stub is returned only if no other answer defines `pay`.
    """
    paying = [answer for answer in answers if get_pay_function_end_line(answer.source)]
    return min(paying, key=lambda answer: STUB in answer.source, default=None)


def append_pay_stub(text: str) -> str:
    """Return an answer's text with the stub of `pay` at its end, unless it has a `pay`."""
    if get_pay_function_end_line(text):
        return text
    while not text.endswith("\n\n\n"):  # two blank lines go before a function
        text += "\n"
    return text + STUB


def _play_zombie_case(world: PayingWorld) -> str:
    invoice, worker = give_invoice_to_worker_a(world, AMOUNT)
    world.run_workers(PAYS_AFTER - 2 * TICK)
    world.wait_for(
        "Freeze A",
        f"Worker A has invoice {invoice}, for {AMOUNT}.",
        "What if the worker freezes just as it pays?",
    )

    worker.freeze()
    world.set_caption("Worker A froze before its payment reached the bank.", "Watch A's lease expire.")
    rival = run_until_redelivery(world, invoice)
    world.set_caption(
        f"Your `poll` gave job {invoice} to worker {rival.name}.", "Both workers run the same `pay` function."
    )
    world.run_workers(PAYS_AFTER)
    has_paid = "has paid" if invoice in world.bank.payments else "is nearly done with"
    world.wait_for(
        "Wake A",
        f"Worker {rival.name} {has_paid} invoice {invoice}.",
        "Worker A doesn't know that it has lost the job.",
    )

    worker.state = "awake"
    world.set_caption("Worker A continues from where it froze.")
    return invoice


def _play_same_amount_case(world: PayingWorld) -> str:
    world.wait_for(
        "Add an invoice",
        "The zombie's invoice was paid once.",
        f"What if a different customer also owes {AMOUNT}?",
    )
    world.set_caption(f"Here is a second invoice for {AMOUNT}.", "This time, no worker fails.")
    world.workers["A"].polls_at = 0
    invoice, _ = give_invoice_to_worker_a(world, AMOUNT)
    return invoice


def _play_outage_case(world: PayingWorld) -> str:
    invoice, worker = give_invoice_to_worker_a(world, AMOUNT)
    world.wait_for(
        "Stop the bank",
        "The second invoice was paid once too.",
        f"Now worker A has {invoice}. What if the bank goes down?",
    )

    world.bank.set_availability(is_up=False)
    world.set_caption("The bank is down.", "Every call to the bank raises `ConnectionError`.")
    for other in world.workers.values():
        if other is not worker:  # the retry must see the variables that the failed attempt left behind
            other.polls_at = NEVER
    world.run_workers(1400)
    world.bank.set_availability(is_up=True)
    world.set_caption("The bank is up again.")
    return invoice


def _play_crash_case(world: PayingWorld) -> str:
    world.set_caption("No payment was lost in the outage.", "Here comes the last invoice.")
    for other in world.workers.values():
        other.polls_at = 0
    invoice, worker = give_invoice_to_worker_a(world, AMOUNT)
    world.run_workers(PAYS_AFTER - TICK)
    world.wait_for(
        "Crash A",
        f"Worker A has invoice {invoice}.",
        "What if the bank pays, but A crashes before `bank.pay` returns?",
    )

    world.workers[worker.name].crashes_after_paying = True
    world.run_workers(TICK)
    did = "paid, and then crashed" if invoice in world.bank.payments else "crashed"
    world.set_caption(f"Worker A {did}.", "A never called `complete`, so watch its lease expire.")
    world.set_caption(f"Your `poll` gave job {invoice} to worker {run_until_redelivery(world, invoice).name}.")
    return invoice


CASES: dict[str, Callable[[PayingWorld], str]] = {
    "A zombie's invoice is paid once.": _play_zombie_case,
    "A second invoice for the same amount is paid too.": _play_same_amount_case,
    "No payment is lost while the bank is down.": _play_outage_case,
    "An invoice is paid once, even if its worker crashes after paying.": _play_crash_case,
}
"""Each case's goal, with the function that plays it up to its last attempt and returns the invoice's id."""


def pay_once(world: PayingWorld) -> Caption:
    """Play the scene of "Pay once", and return its last caption.

    The scene stops at the first case whose invoice is paid twice or never paid.
    """
    try:
        for play_case in CASES.values():
            if problem := _finish_and_verify_invoice(world, play_case(world)):
                return problem
            world.held += 1
        key_problem = _describe_unsafe_payment_keys(world)
    except CallError:
        world.frames.clear()  # nobody should have to press and wait to see a typo
        raise
    if key_problem:
        return Caption("Your `pay` handled these four cases, but only by luck.", key_problem, Ending.FAILED)
    world.has_paid_once = True
    summary = (
        f"Four invoices took {len(world.queue.hand_outs)} attempts, but the bank paid each invoice only once."
    )
    return Caption("0 paid twice, 0 unpaid.", summary, Ending.HELD)


def record_pay_scene(exercise: Exercise, answer: Answer) -> list[Frame]:
    """Run the scene of "Pay once" on an answer, and return the frames."""
    return record_scene(exercise, answer, pay_once, PayingWorld, MANY_ATTEMPTS_POLICY)


def record_outcome(state: ExerciseProgress, source: str, last_frame: Frame) -> bool:
    """Record in `state` whether the `pay` in `source` has passed, and return whether `state` has changed."""
    before = replace(state)
    if last_frame.has_paid_once:
        state.has_paid_once = True
        state.passed_pay = hash_pay_function(source)
    state.is_pay_outdated = state.has_paid_once and not last_frame.has_paid_once
    return state != before


def _finish_and_verify_invoice(world: PayingWorld, invoice: str) -> Caption | None:
    """Run until the invoice's job has succeeded, and no worker holds it.

    Return a caption if the job didn't finish or the invoice wasn't paid exactly once, or else None.
    """

    def is_invoice_finished() -> bool:
        is_held = any(worker.lease for worker in world.workers.values())
        return world.get_job_status(invoice) is JobStatus.SUCCEEDED and not is_held

    if not world.run_workers(STUCK_AFTER_MILLIS + WORK_MILLIS_BY_TYPE["invoice"], until=is_invoice_finished):
        return build_unfinished_caption(world, invoice)
    return world.find_payment_problem(invoice)


class _Attempt(NamedTuple):
    job_id: str
    number: int
    fate: Fate


# Cases that the picture has no time for: a crash before the payment, a long outage, and similar ids.
_EXTRA_ATTEMPTS = [
    _Attempt("J5", 1, Fate.CRASH_BEFORE),
    _Attempt("J5", 2, Fate.ANSWER),
    *(_Attempt("J6", number, Fate.OUTAGE) for number in range(1, 6)),
    _Attempt("J6", 6, Fate.ANSWER),
    *(_Attempt(f"J{number}", 1, Fate.ANSWER) for number in (10, 11, 12, 21, 100, 101, 110, 1000, 1010, 1100)),
]


def _describe_unsafe_payment_keys(world: PayingWorld) -> str:
    """Return why the idempotency keys that the learner's `pay` sends are unsafe, or "" if they're safe.

    A key must be the same in each attempt, and different for each invoice. This tests the scene's keys, and
    then those of some extra attempts.
    """
    sent = [(entry.lease.job_id, entry.key) for entry in world.bank.entries if entry.method == "pay"]
    if problem := _describe_key_problem(sent):
        return problem

    attempts = []
    for index, (job_id, number, fate) in enumerate(_EXTRA_ATTEMPTS, start=1):
        lease = [job_id, f"{job_id}:{number}", "invoice", AMOUNT, number, index * _LEASE_TIME_GAP_MILLIS]
        attempts.append(["crashing" if fate is Fate.CRASH_BEFORE else "ABC"[index % 3], lease, fate])
    for attempt, keys in zip(_EXTRA_ATTEMPTS, world.queue.collect_payment_keys(attempts), strict=True):
        if not keys and attempt.fate is Fate.ANSWER:
            which = f"attempt {attempt.number} of {attempt.job_id}"
            return f"In an extra test, your `pay` didn't call `bank.pay` in {which}, which was still unpaid."
        sent += [(attempt.job_id, key) for key in keys]
    problem = _describe_key_problem(sent)
    return problem and f"An extra test failed. {problem}"


def _describe_key_problem(sent: list[tuple[str, str | None]]) -> str:
    """Return why these pairs of job id and idempotency key are unsafe, or "" if they're safe."""
    keys: dict[str, str] = {}
    owners: dict[str, str] = {}
    for job_id, key in sent:
        if key is None:
            return (
                f"Invoice {job_id} had no key, so it can be paid twice if a worker freezes at a different line."
            )
        if keys.setdefault(job_id, key) != key:
            first = keys[job_id]
            later = format_differing_key(key, first)
            return f"Invoice {job_id} was sent with {format_key(first)}, and later with {later}."
        if owners.setdefault(key, job_id) != job_id:
            return f"Invoices {owners[key]} and {job_id} were both sent with {format_key(key)}."
    return ""
