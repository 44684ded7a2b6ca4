"""Builds the listings for "Show the code" from the functions that the front page really runs.

A *fix* is a remedy that the visitor can switch on there, such as heartbeats or an idempotency key.
"""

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
from webui.front.workers import Fix, Worker
from webui.front.world import FrontWorld, SwitchableQueue
from webui.reading.prose import highlight_python

# For the worker and for each fix: the functions to show, and a regular expression for the lines to mark.
# After a change to one of those functions, see that its pattern still matches.
SHOWN: dict[str, tuple[list[Callable[..., object]], str]] = {
    "worker": (
        [Worker.step, Worker.poll, Worker.continue_job, Worker.work, Worker.handle],
        r"self\.queue\.|bank\.pay",
    ),
    Fix.TOKEN: (
        [
            Lifecycle.check_token,
            BelievesAnybody.lifecycle.check_token,
            SwitchableQueue.switch_token_check,
            FrontWorld.switch_fix,
        ],
        r"Fix\.TOKEN|rules =|job\.token|raise|operation !=",
    ),
    Fix.KEY: ([Worker.handle, Bank.pay], r"Fix\.KEY|key ==|\"ignored\""),
    Fix.HEARTBEATS: ([Worker.poll, Worker.work], r"has_heartbeat|renew"),
    Fix.FAIL_FAST: ([Worker.work, Lifecycle.failed], r"Fix\.FAIL_FAST|if permanent|PERMANENT"),
    Fix.BREAKER: ([Worker.work, FrontWorld.resume_invoices_if_due], r"Fix\.BREAKER|queue\.pause|queue\.resume"),
    Fix.BACKPRESSURE: (
        [FrontWorld.submit_due_jobs, FrontWorld.is_rejecting_new_jobs],
        r"Fix\.BACKPRESSURE|turn\w+_away",
    ),
}


class ListingLine(NamedTuple):
    """A line of code with syntax highlighting.

    It's marked if it matters for the listing's topic.
    """

    number: int
    html: Markup
    is_marked: bool


class Listing(NamedTuple):
    """One function's source."""

    file: str
    lines: list[ListingLine]


@cache
def build_listings() -> dict[str, list[Listing]]:
    """Return the source listings for the worker and for each fix, by topic."""
    by_topic = {}
    for topic, (functions, marked) in SHOWN.items():
        by_topic[topic] = [_build_listing(function, marked) for function in functions]
    return by_topic


def _build_listing(function: Callable[..., object], marked_pattern: str) -> Listing:
    source_lines, first_number = inspect.getsourcelines(function)
    html_lines = highlight_python(textwrap.dedent("".join(source_lines))).splitlines()
    lines = [
        ListingLine(first_number + index, html_lines[index], is_marked=bool(re.search(marked_pattern, source)))
        for index, source in enumerate(source_lines)
    ]
    return Listing(f"{function.__module__.replace('.', '/')}.py", lines)
