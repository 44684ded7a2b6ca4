"""The source listings for "Show the code", read from the functions that the front page really runs."""

import inspect
import re
import textwrap
from collections.abc import Callable
from functools import cache
from typing import NamedTuple

from markupsafe import Markup

from jobqueue.lifecycle import Lifecycle
from jobqueue.simulation.flawed import BelievesAnybody
from webui.front.bank import Bank
from webui.front.workers import Cure, Worker
from webui.front.world import SwitchableQueue, World
from webui.reading.prose import coloured

# For the worker and for each cure: the functions, and a pattern for the lines that matter.
SHOWN: dict[str, tuple[list[Callable[..., object]], str]] = {
    "worker": (
        [Worker.step, Worker.poll, Worker.carry_on, Worker.work, Worker.handle],
        r"self\.queue\.|bank\.pay",
    ),
    Cure.TOKEN: (
        [
            Lifecycle.check_token,
            BelievesAnybody.lifecycle.check_token,
            SwitchableQueue.check_tokens,
            World.switch,
        ],
        r"Cure\.TOKEN|rules =|job\.token|raise|operation !=",
    ),
    Cure.KEY: ([Worker.handle, Bank.pay], r"Cure\.KEY|key ==|\"ignored\""),
    Cure.HEARTBEATS: ([Worker.poll, Worker.work], r"has_heartbeat|renew"),
    Cure.FAIL_FAST: ([Worker.work, Lifecycle.failed], r"Cure\.FAIL_FAST|if permanent|PERMANENT"),
    Cure.BREAKER: ([Worker.work, World.check_bank], r"Cure\.BREAKER|queue\.pause|queue\.resume"),
    Cure.BACKPRESSURE: ([World.produce, World.turns_jobs_away], r"Cure\.BACKPRESSURE|turn\w+_away"),
}


class Listing(NamedTuple):
    """A function's file, and its lines: each with its number, its HTML, and whether it's marked."""

    file: str
    lines: list[tuple[int, Markup, bool]]


@cache
def listings() -> dict[str, list[Listing]]:
    """Return the listings for the worker and for each cure."""
    found = {}
    for topic, (functions, marked) in SHOWN.items():
        found[topic] = [_listing(function, marked) for function in functions]
    return found


def _listing(function: Callable[..., object], marked: str) -> Listing:
    lines, first = inspect.getsourcelines(function)
    html = coloured(textwrap.dedent("".join(lines))).splitlines()
    return Listing(
        f"{function.__module__.replace('.', '/')}.py",
        [(first + index, html[index], bool(re.search(marked, line))) for index, line in enumerate(lines)],
    )
