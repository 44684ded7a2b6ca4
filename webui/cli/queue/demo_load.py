"""`jobkit demo-load`: submits a random mixture of jobs for the demo handlers in `webui/handlers`.

The same --seed draws the same jobs, so a new or reordered draw in `_build_random_job` changes every later job.
"""

import json
import secrets
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from enum import StrEnum
from random import Random
from typing import Any, TypeVar

import click

from jobqueue import AdmissionError, JobQueueError, MonotonicClock
from webui.cli.queue.options import add_queue_options, open_chosen_queue
from webui.cli.terminal import format_examples, say
from webui.live.opening import close_queue
from webui.live.own_queue import explicit_queue_flag, load_queue

_Choice = TypeVar("_Choice")

# Each choice with its weight.
_TYPES = {"demo-mail": 6, "demo-invoice": 3, "demo-resize": 1}
_PRIORITIES = {5: 2, 0: 5, -5: 3}
_TENANTS = {"acme": 8, "bo": 3, "cy": 1}

# Shares of all jobs.
_BAD_PAYLOAD_SHARE = 0.03
_OUTAGE_SHARE = 0.015  # small, because each of these jobs takes all its attempts
_DELAYED_SHARE = 0.15
_DEADLINE_SHARE = 0.10

_ALWAYS_BAD_NUMBER = 9
"""This job always has a bad payload, so that even a small demo has a dead letter."""

_BAD_FIELDS = {
    "demo-mail": {"to": "nobody"},
    "demo-invoice": {"lines": "none"},
    "demo-resize": {"width": "wide"},
}
"""For each type, a field that makes its handler fail permanently."""


class _JobCategory(StrEnum):
    """The category under which the summary counts a job.

    The summary lists the categories in this order.
    """

    READY = "ready now"
    DELAYED = "delayed"
    WITH_DEADLINE = "with a deadline"
    BAD_PAYLOAD = "bound to fail"
    OUTAGE = "failing until redriven"
    REFUSED = "rejected"


@dataclass(frozen=True, slots=True)
class _DemoJob:
    """A demo job to submit.

    `options` has further arguments for `submit_once`, such as the priority.
    """

    type: str
    payload: str
    options: dict[str, Any]
    kind: _JobCategory


@click.command("demo-load", epilog=format_examples("jobkit demo-load --jobs 500"))
@explicit_queue_flag
@add_queue_options
@click.option(
    "--jobs", default=200, show_default=True, type=click.IntRange(1, 100_000), help="How many jobs to submit."
)
@click.option("--seed", default=1, show_default=True, help="The random seed for the mix of jobs.")
def demo_load(
    db: str | None, url: str | None, token: str | None, jobs: int, seed: int, *, queue_name: str | None = None
) -> None:
    """Submit a mix of demo jobs for workers to run.

    The jobs differ in tenant, priority, delay and deadline. A few become dead letters, because of a bad payload
    or a simulated outage. Those that hit the outage retry without the usual backoff, and succeed when you
    redrive them. With --url, all jobs belong to the token's tenant.
    """
    if queue_name is None:
        queue = open_chosen_queue(db, url, token)
    else:
        queue = load_queue(queue_name, is_shared=True, only_looks=True)
    random = Random(seed)  # noqa: S311 - not used for secrets
    clock = _build_queue_time_estimator(queue.stats().at) if url is None else None
    run_id = secrets.token_hex(3)  # part of each request key, so that a second run submits new jobs

    counts: Counter[_JobCategory] = Counter()
    try:
        with click.progressbar(range(jobs), label="Submitting", width=30) as numbers:
            for number in numbers:
                job = _build_random_job(random, number, now=clock() if clock else None)
                try:
                    queue.submit_once(f"demo {run_id} {number}", job.type, job.payload, **job.options)
                    counts[job.kind] += 1
                except AdmissionError:
                    counts[_JobCategory.REFUSED] += 1
    except (JobQueueError, PermissionError) as error:
        raise click.ClickException(str(error)) from error
    finally:
        close_queue(queue)

    summary = ", ".join(f"{counts[kind]} {kind}" for kind in _JobCategory if counts[kind])
    say(f"Submitted {jobs - counts[_JobCategory.REFUSED]} jobs: {summary}.")


def _build_queue_time_estimator(start_millis: int) -> Callable[[], int]:
    """Return a function that estimates the queue's current time without querying the queue.

    The estimate is `start_millis` plus the time that has elapsed since this call.
    """
    monotonic = MonotonicClock()
    started = monotonic.now()
    return lambda: start_millis + monotonic.now() - started


def _build_random_job(random: Random, number: int, now: int | None) -> _DemoJob:
    """Return a random demo job.

    `now` is the queue's time. Over HTTP it's None, and the job then gets no tenant, delay or deadline.
    """
    job_type = _choose_by_weight(random, _TYPES)
    failure_roll = random.random()
    is_bad = failure_roll < _BAD_PAYLOAD_SHARE or number == _ALWAYS_BAD_NUMBER
    calls_service = job_type != "demo-resize"
    has_outage = calls_service and failure_roll > 1 - _OUTAGE_SHARE
    options: dict[str, Any] = {
        "priority": _choose_by_weight(random, _PRIORITIES),
        "cost": random.randint(1, 20),
    }

    kind = _JobCategory.READY
    if now is not None:
        options["tenant"] = _choose_by_weight(random, _TENANTS)
        timing_roll = random.random()
        if timing_roll < _DELAYED_SHARE:
            kind = _JobCategory.DELAYED
            options["run_at_millis"] = now + random.randint(5_000, 120_000)
        elif timing_roll < _DELAYED_SHARE + _DEADLINE_SHARE:
            kind = _JobCategory.WITH_DEADLINE
            options["deadline_millis"] = now + random.randint(20_000, 3_600_000)

    payload = _build_payload(job_type, number)
    if is_bad:
        kind = _JobCategory.BAD_PAYLOAD
        payload |= _BAD_FIELDS[job_type]
    elif has_outage:
        kind = _JobCategory.OUTAGE
        payload["outage"] = True
    if is_bad or has_outage:  # so that the first dead letters appear soon, however long the backlog is
        options["priority"] = max(_PRIORITIES) + 1
        if now is not None:  # but not as the first thing that a worker shows
            options["run_at_millis"] = now + 5000
    return _DemoJob(job_type, json.dumps(payload), options, kind)


def _choose_by_weight(random: Random, weights: dict[_Choice, int]) -> _Choice:
    return random.choices(list(weights), list(weights.values()))[0]


def _build_payload(job_type: str, number: int) -> dict[str, Any]:
    """Return a payload that the type's demo handler accepts."""
    if job_type == "demo-mail":
        return {"to": f"customer{number}@example.org", "subject": f"News {number}", "text": "Hello."}
    if job_type == "demo-invoice":
        return {"customer": f"Customer {number}", "lines": [["Hosting", 990], ["Support", 100 * number]]}
    return {"width": 320, "height": 200}
