"""The lesson's puzzle, in which `wait(attempt)` chooses retry delays that don't overload a recovering bank.

A wrong answer can cause over 100,000 retries. So this puzzle keeps only each payment's `run_at`, and no queue.
"""

import dis
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from inspect import isfunction
from itertools import accumulate
from statistics import mean
from typing import NamedTuple

from jobqueue.display.charts import plot
from lesson.charts import render_chart_card, render_legend
from lesson.display import Shown
from lesson.puzzles.guard import collect_learner_durations
from lesson.puzzles.rounds import Round, format_count, format_duration

_CAPACITY = 300
"""With more calls than this in one second, the bank fails them all."""
_ATTEMPTS = 150
_MIN_DELAY_GROWTH = 1.5  # the mean delay over the early delays; jitter alone gives less
_LONG_WAIT_MILLIS = 10_000
"""With a mean delay of at least this, the delays only have to grow from the first one, not from the second."""
_XOR_REMARK = (
    "Your code uses ^, which means XOR in Python, so 2 ^ 3 is 1. To raise 2 to the power of 3, write 2 ** 3."
)
_MUST_GROW = "Your delays need to grow more as the outage continues."
_LOOKS = {"bank down": "other", "bank overloaded": "bad", "paid": "good"}


class Outage(NamedTuple):
    """One round's settings, in which the bank is down until second `back`.

    All payments must succeed within `grace` seconds after that. A bar of the chart is `step` seconds wide. With
    `needs_growth`, the later delays must be longer. `max_calls` limits the calls of all payments together.
    """

    title: str
    payments: int
    back: int
    grace: int = 120
    step: int = 1
    needs_growth: bool = False
    max_calls: int | None = None


_RUSH = Outage("The rush: 1,000 payments, with the bank down for 3 s", payments=1000, back=3)
_OUTAGES = (
    _RUSH,
    Outage(
        "A long outage: 50 payments, with the bank down for 5 minutes",
        payments=50,
        back=300,
        step=10,
        max_calls=4500,
    ),
    Outage("A hiccup: 50 payments, with the bank down for 1 s", payments=50, back=1, grace=5),
    Outage(
        "A longer outage: 50 payments, with the bank down for 7 minutes",
        payments=50,
        back=420,
        step=10,
        needs_growth=True,
    ),
)


@dataclass
class Payment:
    """A payment job, with the bank's latest response in `answer` and its retry delays in `waits`."""

    run_at: int = 0
    answer: str = ""
    waits: list[int] = field(default_factory=list)


class BankSecond(NamedTuple):
    """The number of calls to the bank in one second, and the bank's response to them.

    `answer` is "bank down", "bank overloaded" or "paid".
    """

    calls: int
    answer: str


def play_mass_failure_round(wait: Callable[..., object]) -> Iterator[Round]:
    """Test the learner's retry delay function `wait` on 1,000 payments that fail at the same time.

    Jitter is enough to pass this round.
    """
    return _play_outage_rounds(wait, [_RUSH])


def play_all_outage_rounds(wait: Callable[..., object]) -> Iterator[Round]:
    """Test the learner's retry delay function `wait` on a series of bank outages, one for each round.

    In the first, 1,000 payments fail at the same time. The others require a short first delay, growing delays,
    and a maximum delay.
    """
    return _play_outage_rounds(wait, _OUTAGES)


def _play_outage_rounds(wait: Callable[..., object], outages: Sequence[Outage]) -> Iterator[Round]:
    """Test the learner's retry delay function `wait` on each outage, and yield the results.

    Code that uses `^` (XOR) gets a remark even if it passes, since its delays can grow enough by accident.
    """
    for outage in outages:
        played = _play_outage_round(wait, outage)
        if _uses_xor(wait) and played.faults:
            played = played._replace(faults=[*played.faults, _XOR_REMARK])
        elif _uses_xor(wait) and outage is outages[-1]:
            played = played._replace(success=f"{played.success} {_XOR_REMARK}")
        yield played


def _play_outage_round(wait: Callable[..., object], outage: Outage) -> Round:
    payments = [Payment() for _ in range(outage.payments)]
    run = _simulate_outage(wait, outage, payments)
    faults = []
    if unpaid := [payment for payment in payments if payment.answer != "paid"]:
        missed = (
            f"{len(unpaid):,} of {len(payments):,} payments still hadn't succeeded "
            f"{outage.grace} s after the bank came back."
        )
        faults = [missed, _explain_unpaid_payments(unpaid, run[outage.back :])]
    calls = sum(second.calls for second in run)
    if not faults:
        faults = _list_backoff_mistakes(outage, payments, calls)
    success = (
        f"Every payment succeeded within {len(run) - outage.back} s after the bank came back. "
        f"The bank got {calls:,} calls in total."
    )
    return Round(outage.title, faults, success, _draw_calls_chart(run, outage))


def _list_backoff_mistakes(outage: Outage, payments: list[Payment], calls: int) -> list[str]:
    """Return the faults of a run in which every payment succeeded, but the retries didn't slow down enough."""
    if outage.max_calls and calls > outage.max_calls:
        return [
            f"Every payment succeeded, but the bank got {calls:,} calls.",
            f"The goal is at most {outage.max_calls:,} calls.",
            _MUST_GROW,
        ]
    if not outage.needs_growth:
        return []

    first = round(mean(payment.waits[0] for payment in payments))
    second = round(mean(payment.waits[:2][-1] for payment in payments))  # a payment may have only one delay
    usual = round(mean(mean(payment.waits) for payment in payments))
    early = first if usual >= _LONG_WAIT_MILLIS else max(first, second)
    if usual >= _MIN_DELAY_GROWTH * early:
        return []
    return [
        f"Every payment succeeded, but the retries hardly slowed down, so the bank got {calls:,} calls.",
        (
            f"On average, a payment's first delay was {format_duration(first)}, "
            f"and its second was {format_duration(second)}."
        ),
        f"Over the whole outage, the average delay was {format_duration(usual)}.",
        _MUST_GROW,
    ]


def _uses_xor(wait: Callable[..., object]) -> bool:
    if not isfunction(wait):
        return False
    return any(instruction.argrepr in {"^", "^="} for instruction in dis.get_instructions(wait))


def _simulate_outage(wait: Callable[..., object], outage: Outage, payments: list[Payment]) -> list[BankSecond]:
    """Simulate an outage second by second, until all payments have succeeded or the time is up.

    Each payment calls the bank when it's due, but at most once a second.
    """
    due = defaultdict(list, {0: payments})
    run = []
    for second in range(outage.back + outage.grace):
        calling = due.pop(second, [])
        answer = "bank overloaded" if len(calling) > _CAPACITY else "paid"
        if second < outage.back:
            answer = "bank down"
        run.append(BankSecond(len(calling), answer))

        for payment in calling:
            is_given_up = answer != "paid" and len(payment.waits) + 1 == _ATTEMPTS
            payment.answer = "dead" if is_given_up else answer
        retried = [payment for payment in calling if payment.answer not in {"paid", "dead"}]
        waits = collect_learner_durations(wait, [len(payment.waits) + 1 for payment in retried], least=0)
        for payment, millis in zip(retried, waits, strict=True):
            payment.waits.append(millis)
            payment.run_at = max(payment.run_at + millis, 1000 * (second + 1))
            due[payment.run_at // 1000].append(payment)
        if all(payment.answer == "paid" for payment in payments):
            break
    return run


def _explain_unpaid_payments(unpaid: list[Payment], after_outage: list[BankSecond]) -> str:
    """Explain how the learner's retry delays left some payments unpaid."""
    longest = max(max(payment.waits) for payment in unpaid)
    answers = [payment.answer for payment in unpaid]
    if longest < 1000:  # noqa: PLR2004 - a second
        return (
            f"The unpaid payments called the bank every second, because their longest delay was {longest} ms. "
            "Remember that your function returns milliseconds, not seconds."
        )
    if "dead" in answers:
        dead = format_count(answers.count("dead"), "payment")
        return (
            f"{dead} used up all {_ATTEMPTS} attempts. "
            f"No unpaid payment had a delay of more than {format_duration(longest)}."
        )

    if answers.count("bank overloaded") <= _CAPACITY:
        waits = max(unpaid, key=lambda payment: payment.waits[-1]).waits
        if len(waits) == 1:
            return (
                "The first delay is too long. "
                f"One payment had to wait {format_duration(waits[0])} for its first retry."
            )
        return (
            "The later delays are too long. "
            f"After attempt {len(waits)}, one payment had to wait {format_duration(waits[-1])} for its retry."
        )
    return _explain_bank_overload(unpaid, after_outage)


def _explain_bank_overload(unpaid: list[Payment], after_outage: list[BankSecond]) -> str:
    peak = max(second.calls for second in after_outage)
    overload = f"As many as {peak:,} retries arrived in the same second, which overloaded the bank."
    waits = unpaid[0].waits
    if any(payment.waits != waits for payment in unpaid):
        return f"The payments got different delays, but the delays were too close together. {overload}"
    if len(set(waits)) == 1:
        return (
            f"All the payments failed together, and then each waited exactly {format_duration(waits[0])}. "
            f"{overload}"
        )
    return f"Your delay depends on the attempt, but it's the same for every payment. {overload}"


def _draw_calls_chart(run: list[BankSecond], outage: Outage) -> Shown:
    """Chart the calls to the bank by response, and the unpaid payments, over time.

    The outage is shaded.
    """
    starts = range(0, len(run), outage.step)
    times = [f"{start} s" for start in starts]
    rows = {}
    for answer in _LOOKS:
        calls = [second.calls if second.answer == answer else 0 for second in run]
        rows[answer] = [sum(calls[start : start + outage.step]) for start in starts]
    top = plot.round_top(max(map(max, rows.values())))

    shade = plot.shade(0, outage.back / (len(starts) * outage.step))
    marks = [shade]
    for answer, counts in rows.items():
        tooltips = [f"{time}, {answer}: {count}" for time, count in zip(times, counts, strict=True)]
        marks.append(plot.bars(counts, top, [_LOOKS[answer]] * len(counts), tooltips))
    if outage.payments > _CAPACITY:
        marks.append(plot.threshold(f"the bank's limit: {_CAPACITY}", _CAPACITY, top))

    title = f"Calls to the bank per {'second' if outage.step == 1 else f'{outage.step} s'}"
    text = f"{title}, at most: " + ", ".join(f"{max(counts)} ({answer})" for answer, counts in rows.items())
    unpaid = [outage.payments - paid for paid in accumulate(rows["paid"], initial=0)]
    curve = plot.curve(unpaid, outage.payments, "plain")
    parts = [
        render_legend(_LOOKS),
        plot.plot(marks, top, str, text),
        render_legend({"still unpaid": "plain"}),
        plot.plot([shade, curve], outage.payments, str, f"Unpaid at the end: {unpaid[-1]}"),
        plot.axis_of_bars(times),
    ]
    return Shown(render_chart_card(title, parts), text)
