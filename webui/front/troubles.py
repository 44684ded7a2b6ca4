"""The six things that a visitor can make go wrong on the front page, each with its fix.

`discoveries.py` notices them, and `templates/front/cards.html` shows a card for each. The keys are saved in the
visitor's cookie, and name messages in `messages.py`.
"""

from dataclasses import dataclass
from typing import Literal, NamedTuple

from webui.front.workers import Fix

TroubleKey = Literal["zombie", "twice", "crash", "dead", "storm", "backlog"]
OptionalTrouble = Literal[TroubleKey, ""]  # "" means no trouble


class Measure(NamedTuple):
    """A column of the comparison without and with a fix."""

    name: str  # a key in the results of `FixTrial.measure_run`
    label: str
    unit: str = ""


@dataclass(frozen=True, slots=True)
class Trouble:
    """A failure that a visitor can cause, with its fix and the texts of its card."""

    title: str
    hue: str  # the CSS class of its color
    how: str  # how to cause it
    story: str | None  # the story that explains it; None for the load lab
    lesson: str  # the number of the lesson that teaches its fix
    fix: Fix
    fix_title: str
    fix_does: str  # what the fix does, and what it doesn't
    measures: tuple[Measure, ...] = ()  # the fix's gain, its cost, and any number that explains those two
    head_start: int = 0  # how many milliseconds before the trouble's cause a replay switches the fix on
    builds_up: int = 0  # the minimum milliseconds between the trouble's cause and stopping the clock


TROUBLES: dict[TroubleKey, Trouble] = {
    "zombie": Trouble(
        title="A zombie",
        hue="ghost",
        how="Freeze a worker, then wake it after its lease expires.",
        story="zombie",
        lesson="03",
        fix=Fix.TOKEN,
        fix_title="Token check",
        fix_does="The queue rejects a zombie's report, but can't stop its work.",
    ),
    "twice": Trouble(
        title="Paid twice",
        hue="dead",
        how="Freeze a worker that has an invoice, and wake it after its lease expires.",
        story="zombie",
        lesson="08b",
        fix=Fix.KEY,
        fix_title="Idempotency key",
        fix_does="The job still runs twice, but the bank pays once.",
        measures=(Measure("payments", "payments"), Measure("keys", "keys stored, one per invoice")),
        head_start=86_400_000,  # the first payment needs the key too, however long ago it was
    ),
    "crash": Trouble(
        title="A stuck job",
        hue="run",
        how="Crash a busy worker.",
        story="late_poll",
        lesson="02b",
        fix=Fix.HEARTBEATS,
        fix_title="Heartbeats",
        fix_does="Workers keep renewing their leases, so leases can be short.",
        measures=(
            Measure("stuck", "time stuck", " s"),
            Measure("heartbeats", "extra calls to the queue"),
        ),
        head_start=3000,  # longer than any job, since a worker chooses its lease when it polls
    ),
    "dead": Trouble(
        title="A dead letter",
        hue="dead",
        how="Add a broken job.",
        story="redrive",
        lesson="05",
        fix=Fix.FAIL_FAST,
        fix_title="Fail fast",
        fix_does="A broken job still fails, but isn't retried.",
        measures=(Measure("attempts", "wasted attempts"), Measure("lost", "good jobs lost")),
    ),
    "storm": Trouble(
        title="A retry storm",
        hue="run",
        how="Switch the bank off.",
        story="retry_storm",
        lesson="10",
        fix=Fix.BREAKER,
        fix_title="Circuit breaker",
        fix_does="The queue pauses invoices until the bank is back.",
        measures=(Measure("calls", "missed calls"), Measure("held", "invoices paused")),
        builds_up=6600,
    ),
    "backlog": Trouble(
        title="A backlog",
        hue="ready",
        how="Raise the rate to 5 new jobs per second.",
        story=None,
        lesson="10",
        fix=Fix.BACKPRESSURE,
        fix_title="Backpressure",
        fix_does="The queue rejects new jobs while the backlog is full.",
        measures=(
            Measure("pending", "pending jobs"),
            Measure("away", "jobs rejected"),
            Measure("taken", "taken by workers"),
        ),
        builds_up=6000,
    ),
}
