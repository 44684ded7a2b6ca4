"""The lesson's puzzle, in which `alert(total, shops)` must fire for each incident, and on no other night.

The puzzle simulates two weeks of payments for a large shop, "the market", and two small shops. When the alert
fires, the learner's phone "rings".
"""

import random
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import cache
from typing import NamedTuple

from jobqueue import JobQueue, Lease, ManualClock, RetryPolicy
from jobqueue.display.charts import plot
from lesson.display import Shown
from lesson.lanes import EndLabel, Lane, LaneLook
from lesson.puzzles.guard import Stop, call_learner_code
from lesson.puzzles.rounds import (
    Curve,
    Round,
    add_result_label,
    draw_curves,
    draw_time_chart,
    draw_titled_timeline,
    format_count,
    stack_outputs,
)

_NIGHT_MINUTES = 30
_FIRST_CALL_MINUTE = 10  # the minutes before it are calm on every night
_CALM_REPEATS = 12  # the calm minutes repeat as two hours of history, so a rule needs a time window
_MAX_MINUTES_TO_RING = 15
_TICKS_PER_MINUTE = 4
_MARKET_DECLINE_RATE = 0.06  # the share of the market's cards that are declined on any night
_SMALL_SHOPS = ("bakery", "cinema")  # each has one order a minute
_DAYS = ("Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday")


class Night(NamedTuple):
    """One night's unusual conditions, which apply after minute `start` and up to minute `end`.

    Attributes:
        orders: the market's orders, as a multiple of its usual ones. With 0, no shop has any.
        workers: how many attempts can start, as a multiple of the market's usual orders.
        is_urgent: whether the market's payments have a higher priority than the others.
        declined_shop: a shop whose payments the bank always declines.
        quiet_shop: a shop that has no orders before `start` or after `end`.
    """

    story: str
    start: int
    end: int = _NIGHT_MINUTES
    is_incident: bool = False
    orders: float = 1
    workers: float = 3
    is_urgent: bool = False
    is_bank_down: bool = False
    declined_shop: str = ""
    quiet_shop: str = ""


class Week(NamedTuple):
    """The seven nights of one round.

    `load` is how many orders the market usually gets in a tick, which is a quarter of a minute.
    """

    title: str
    load: int
    nights: tuple[Night, ...]


_WEEKS = (
    Week(
        "Week 1 of 2",
        load=3,
        nights=(
            Night("a sale", 12, 13, orders=12),
            Night("the workers stop", 13, is_incident=True, workers=0),
            Night("nobody buys anything", 11, orders=0),
            Night("the bank is down", 12, is_incident=True, is_bank_down=True),
            Night("the bank has a hiccup", 17, 18, is_bank_down=True),
            Night("the small shops starve", 14, is_incident=True, orders=3, is_urgent=True),
            Night("the workers restart", 15, 17, workers=0),
        ),
    ),
    Week(
        "Week 2 of 2: the market has grown",
        load=6,
        nights=(
            Night("the bank is down", 15, is_incident=True, is_bank_down=True),
            Night("one declined card", 14, 15, declined_shop="bakery", quiet_shop="bakery"),
            Night("most workers stop", 11, is_incident=True, workers=0.2),
            Night("a busy night", 12, orders=2),
            Night("the cinema is locked out", 15, is_incident=True, declined_shop="cinema"),
            Night("a sale", 16, 17, orders=12),
            Night("the bakery is locked out", 12, is_incident=True, declined_shop="bakery"),
        ),
    ),
)


@dataclass
class Readings:
    """The metrics of one shop or of all shops, with one value for each minute.

    `waiting`, `paid` and `failed` are counts. `oldest` is the age of the oldest ready job, in minutes.
    """

    waiting: list[int] = field(default_factory=list)
    oldest: list[float] = field(default_factory=list)
    paid: list[int] = field(default_factory=list)
    failed: list[int] = field(default_factory=list)


class NightOutcome(NamedTuple):
    """What the learner's alert did during one night, and when it fired.

    `fault` describes the mistake, if there was one.
    """

    words: str
    when: str = ""
    fault: str = ""


def play(alert: Callable[..., object]) -> Iterator[Round]:
    """Yield a round for each of the two simulated weeks.

    A round's picture has a row for each night, and charts of the first night on which the alert was wrong.
    """
    for week in _WEEKS:
        lanes = []
        faults: list[str] = []
        charts = []
        results: list[object] = []
        for day, night in zip(_DAYS, week.nights, strict=True):
            readings = _simulate_night(night, week.load)
            outcome = _judge_alert_timing(
                night, _find_first_alert_minute(alert, readings, f"{day} ({night.story})", results)
            )
            lanes.append(
                add_result_label(
                    _build_night_summary_row(day, night),
                    outcome.words,
                    outcome.when,
                    is_right=not outcome.fault,
                )
            )
            if not outcome.fault:
                continue
            if not faults:
                charts.append(_draw_night_chart(day, night, readings))
            faults.append(f"{day} ({night.story}): {outcome.fault}")

        if all(result is None for result in results):
            faults.insert(0, "Your function returned None every time. Is a return statement missing?")
        success = "Your alert rang in time for every incident, and stayed silent on every harmless night."
        yield Round(
            week.title,
            faults,
            success,
            stack_outputs([draw_titled_timeline(lanes, "What your alert did each night"), *charts]),
        )


def _find_first_alert_minute(
    alert: Callable[..., object], readings: dict[str, Readings], night: str, results: list[object]
) -> int | None:
    """Return the first minute in which the learner's `alert` fires, or None if it never does.

    Each value that `alert` returns is appended to `results`.
    """
    for minute in range(_FIRST_CALL_MINUTE, _NIGHT_MINUTES + 1):
        total, *shops = (_copy_readings_until(minute, whole_night) for whole_night in readings.values())
        try:
            rings = call_learner_code(alert, total, shops)
        except Stop as stop:
            raise Stop(f"{stop} This happened in minute {minute} on {night}.") from stop
        results.append(rings)
        if not isinstance(rings, int | float | None):
            raise Stop(
                f"Your function returned a {type(rings).__name__}. "
                "It must return True to ring your phone, or False to stay silent."
            )
        if rings:
            return minute
    return None


def _copy_readings_until(minute: int, readings: Readings) -> Readings:
    """Return the readings up to this minute, preceded by two hours of calm history.

    The result is a copy, so the learner's code can't change the cached lists.
    """
    lists = [
        numbers[:_FIRST_CALL_MINUTE] * _CALM_REPEATS + numbers[: minute + 1]
        for numbers in vars(readings).values()
    ]
    return Readings(*lists)


def _judge_alert_timing(night: Night, rings_at: int | None) -> NightOutcome:
    if rings_at is None:
        if night.is_incident:
            return NightOutcome("never rang", fault="Your alert missed this incident.")
        return NightOutcome("stayed silent")
    delay = rings_at - night.start
    if delay <= 0:
        return NightOutcome(
            "false alarm", "before anything happened", "Your alert rang while everything was still normal."
        )
    when = f"after {format_count(delay, 'minute')}"
    if not night.is_incident:
        return NightOutcome("false alarm", when, f"Your alert rang {when}, although this night was harmless.")
    if delay > _MAX_MINUTES_TO_RING:
        fault = (
            f"Your alert rang {delay} minutes into the incident. The limit is {_MAX_MINUTES_TO_RING} minutes."
        )
        return NightOutcome("rang too late", when, fault)
    return NightOutcome("rang in time", when)


@cache
def _simulate_night(night: Night, load: int) -> dict[str, Readings]:
    """Simulate a queue for one night, and return its metrics for each minute.

    The result has the key "total" first, and then each shop's name.
    """
    clock = ManualClock()
    queue = JobQueue(clock, RetryPolicy(20, 30_000, 240_000))
    rng = random.Random(night.start)  # noqa: S311 - a simulation
    as_usual = Night("as usual", 0)
    readings = {name: Readings() for name in ("total", "market", *_SMALL_SHOPS)}
    for minute in range(_NIGHT_MINUTES + 1):
        conditions = night if night.start < minute <= night.end else as_usual
        for shop in _SMALL_SHOPS:
            is_quiet = shop == night.quiet_shop and conditions is as_usual
            if conditions.orders and not is_quiet:
                queue.submit("payment", tenant=shop)

        paid: Counter[str] = Counter()
        failed: Counter[str] = Counter()
        for _ in range(_TICKS_PER_MINUTE):
            for _ in range(round(load * conditions.orders)):
                queue.submit("payment", tenant="market", priority=int(conditions.is_urgent))
            clock.advance(60_000 // _TICKS_PER_MINUTE)
            leases = queue.poll_many("A", 5000, round(load * conditions.workers)) if conditions.workers else []
            for lease in leases:
                counter = paid if _attempt_payment(queue, lease, conditions, rng) else failed
                counter.update([lease.tenant, "total"])
        _record_minute_readings(readings, queue, paid, failed)
    return readings


def _attempt_payment(queue: JobQueue, lease: Lease, conditions: Night, rng: random.Random) -> bool:
    """Make one attempt at a payment, and return whether it succeeded.

    The queue retries a failed payment only if the bank is down.
    """
    has_bad_card = lease.tenant == "market" and rng.random() < _MARKET_DECLINE_RATE
    if conditions.is_bank_down or has_bad_card or lease.tenant == conditions.declined_shop:
        queue.fail(lease.job_id, lease.token, "not paid", permanent=not conditions.is_bank_down)
        return False
    queue.complete(lease.job_id, lease.token)
    return True


def _record_minute_readings(
    readings: dict[str, Readings], queue: JobQueue, paid: Counter[str], failed: Counter[str]
) -> None:
    stats = queue.stats()
    waiting = {**stats.by_tenant, "total": stats.by_status["PENDING"]}
    ages = dict(stats.oldest_ready_millis_by_tenant)
    ages["total"] = max(ages.values(), default=0)
    for name, numbers in readings.items():
        numbers.waiting.append(waiting.get(name, 0))
        numbers.oldest.append(ages.get(name, 0) / 60_000)
        numbers.paid.append(paid[name])
        numbers.failed.append(failed[name])


def _build_night_summary_row(day: str, night: Night) -> Lane:
    look: LaneLook
    look, note = ("run", "an incident") if night.is_incident else ("wait", "harmless")
    return Lane("clock", day, note, [], EndLabel(look, night.story))


def _draw_night_chart(day: str, night: Night, readings: dict[str, Readings]) -> Shown:
    """Draw a night's totals, and below them the attempts of the shop that has declined payments."""
    total = readings["total"]
    shade = plot.shade(night.start / _NIGHT_MINUTES, night.end / _NIGHT_MINUTES)
    plots = [
        draw_curves([Curve("total.waiting", "plain", total.waiting)], shade),
        draw_curves([Curve("total.oldest", "plain", total.oldest)], shade),
        draw_curves(
            [Curve("total.paid", "good", total.paid), Curve("total.failed", "bad", total.failed)], shade
        ),
    ]
    if night.declined_shop:
        shop = readings[night.declined_shop]
        paid = Curve(f"the {night.declined_shop} alone: paid", "good", shop.paid)
        plots.append(draw_curves([paid, Curve("failed", "bad", shop.failed)], shade))
    return draw_time_chart(f"{day}'s numbers (shaded gray: {night.story})", plots, _NIGHT_MINUTES + 1, "min")
