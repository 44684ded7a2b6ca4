"""`jobkit demo-load`: submits a random mixture of jobs for the demo handlers in `webui/handlers`.

The same --seed draws the same jobs, so a new or reordered draw in `_draw_job` changes every later job.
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
from webui.cli.queue import open_chosen_queue, queue_options
from webui.cli.terminal import examples, say
from webui.live.opening import DEFAULT_RULES, close
from webui.live.own_queue import explicit_queue_flag, load_queue

_Choice = TypeVar("_Choice")

# Each choice with its weight.
_TYPES = {"mail": 6, "invoice": 3, "resize": 1}
_PRIORITIES = {5: 2, 0: 5, -5: 3}
_TENANTS = {"acme": 8, "bo": 3, "cy": 1}

# Shares of all jobs.
_BAD_PAYLOADS = 0.03
_OUTAGES = 0.04
_DELAYED = 0.15
_WITH_DEADLINE = 0.10

_MISTAKES = {"mail": {"to": "nobody"}, "invoice": {"lines": "none"}, "resize": {"width": "wide"}}
"""For each type, a field that makes its handler fail permanently."""


class _Kind(StrEnum):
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
    kind: _Kind


@click.command("demo-load", epilog=examples("jobkit demo-load --jobs 500"))
@explicit_queue_flag
@queue_options
@click.option(
    "--jobs", default=200, show_default=True, type=click.IntRange(1, 100_000), help="How many jobs to submit."
)
@click.option("--seed", default=1, show_default=True, help="The random seed for the mix of jobs.")
def demo_load(
    db: str | None, url: str | None, token: str | None, jobs: int, seed: int, *, queue_name: str | None = None
) -> None:
    """Submit a mix of demo jobs for workers to run.

    The jobs differ in tenant, priority, delay and deadline. A few become dead letters, because of a bad payload
    or a simulated outage. Those that hit the outage succeed when you redrive them. With --url, all jobs belong
    to the token's tenant.
    """
    queue = open_chosen_queue(db, url, token) if queue_name is None else load_queue(queue_name, is_shared=True)
    random = Random(seed)  # noqa: S311 - not used for secrets
    clock = _estimated_clock(queue.stats().at) if url is None else None
    run_id = secrets.token_hex(3)  # part of each request key, so that a second run submits new jobs

    counts: Counter[_Kind] = Counter()
    try:
        with click.progressbar(range(jobs), label="Submitting", width=30) as numbers:
            for number in numbers:
                job = _draw_job(random, number, now=clock() if clock else None)
                try:
                    queue.submit_once(f"demo {run_id} {number}", job.type, job.payload, **job.options)
                    counts[job.kind] += 1
                except AdmissionError:
                    counts[_Kind.REFUSED] += 1
    except (JobQueueError, PermissionError) as error:
        raise click.ClickException(str(error)) from error
    finally:
        close(queue)

    summary = ", ".join(f"{counts[kind]} {kind}" for kind in _Kind if counts[kind])
    say(f"Submitted {jobs - counts[_Kind.REFUSED]} jobs: {summary}.")


def _estimated_clock(start_millis: int) -> Callable[[], int]:
    """Return a function that estimates the queue's current time without querying the queue.

    The estimate is `start_millis` plus the time that has elapsed since this call.
    """
    monotonic = MonotonicClock()
    started = monotonic.now()
    return lambda: start_millis + monotonic.now() - started


def _draw_job(random: Random, number: int, now: int | None) -> _DemoJob:
    """Return a random demo job.

    `now` is the queue's time. Over HTTP it's None, and the job then gets no tenant, delay or deadline.
    """
    job_type = _pick(random, _TYPES)
    failure_roll = random.random()
    is_bad = failure_roll < _BAD_PAYLOADS
    has_outage = failure_roll > 1 - _OUTAGES and job_type != "resize"  # a resize calls no outside service
    options: dict[str, Any] = {"priority": _pick(random, _PRIORITIES), "cost": random.randint(1, 20)}

    kind = _Kind.READY
    if now is not None:
        options["tenant"] = _pick(random, _TENANTS)
        timing_roll = random.random()
        if timing_roll < _DELAYED:
            kind = _Kind.DELAYED
            options["run_at_millis"] = now + random.randint(5_000, 120_000)
        elif timing_roll < _DELAYED + _WITH_DEADLINE:
            kind = _Kind.WITH_DEADLINE
            options["deadline_millis"] = now + random.randint(20_000, 3_600_000)

    payload = _payload(job_type, number)
    if is_bad:
        kind = _Kind.BAD_PAYLOAD
        payload |= _MISTAKES[job_type]
    elif has_outage:
        kind = _Kind.OUTAGE
        # The demo handlers fail a job's first "outage" deliveries. By default, that's all until a redrive.
        payload["outage"] = DEFAULT_RULES.policy.max_attempts
        options["priority"] = max(_PRIORITIES)  # each retry waits in line again, and it should die soon
    return _DemoJob(job_type, json.dumps(payload), options, kind)


def _pick(random: Random, weights: dict[_Choice, int]) -> _Choice:
    return random.choices(list(weights), list(weights.values()))[0]


def _payload(job_type: str, number: int) -> dict[str, Any]:
    """Return a payload that the type's demo handler accepts."""
    if job_type == "mail":
        return {"to": f"customer{number}@example.org", "subject": f"News {number}", "text": "Hello."}
    if job_type == "invoice":
        return {"customer": f"Customer {number}", "lines": [["Hosting", 990], ["Support", 100 * number]]}
    return {"width": 320, "height": 200}
