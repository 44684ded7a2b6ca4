"""The events of releases, redrives, pauses, deadlines and refused submits."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

import pytest

from jobqueue import EventLog, JobQueue, Limits, ManualClock, RetryPolicy
from tests.contract.observations import outcome, polled

if TYPE_CHECKING:
    from collections.abc import Callable


def events_since(log: EventLog, since):
    """Return (at, kind, worker, attempt, generation) of the events after the first `since`."""
    details = list(log.events)[since:]
    return [(event.at, event.kind, event.worker_id, event.attempt, event.generation) for event in details]


def test_the_submitted_event_carries_the_deadline_and_the_request_key(queue: JobQueue, log: EventLog) -> None:
    queue.submit_once("k", "mail", "p", 2, 50, tenant="acme", deadline_millis=900, cost=7)
    assert dict(log.events[0].detail) == {
        "type": "mail",
        "payload": "p",
        "priority": 2,
        "run_at_millis": 50,
        "tenant": "acme",
        "deadline_millis": 900,
        "cost": 7,
        "request_key": "k",
    }


def test_a_repeated_submit_once_emits_no_event(queue: JobQueue, log: EventLog) -> None:
    queue.submit_once("k", "mail")
    queue.submit_once("k", "mail")
    assert [event.kind for event in log.events] == ["submitted"]


def test_the_released_event_names_the_worker_and_the_attempt(
    queue: JobQueue, clock: ManualClock, log: EventLog
) -> None:
    queue.submit("mail")
    clock.advance_to(5)
    queue.release("J1", polled(queue, "a").token)
    assert events_since(log, 1) == [(5, "leased", "a", 1, 1), (5, "released", "a", 1, 1)]


def test_a_release_after_the_deadline_emits_released_then_dead_lettered(
    queue: JobQueue, clock: ManualClock, log: EventLog
) -> None:
    queue.submit("mail", deadline_millis=100)
    token = polled(queue, "a").token
    clock.advance_to(200)
    queue.release("J1", token)
    assert events_since(log, 2) == [(200, "released", "a", 1, 1), (200, "dead_lettered", "a", 1, 1)]
    assert log.events[-1].detail["reason"] == "deadline"


@pytest.mark.parametrize(("permanent", "reason"), [(True, "permanent"), (False, "attempts_exhausted")])
def test_a_dead_letter_is_recorded_with_its_reason(
    make_queue: Callable[..., JobQueue], clock: ManualClock, log: EventLog, permanent, reason
) -> None:
    queue = make_queue(clock, RetryPolicy(1, 0, 0), log=log)
    queue.submit("mail")
    queue.fail("J1", polled(queue).token, "boom", permanent=permanent)
    failed, dead = log.events[-2:]
    assert (failed.kind, failed.detail["error"]) == ("failed", "boom")
    assert (dead.kind, dead.detail["reason"]) == ("dead_lettered", reason)


def test_the_renewed_event_carries_the_checkpoint_and_a_replay_restores_it(
    queue: JobQueue, log: EventLog
) -> None:
    queue.submit("mail")
    token = polled(queue).token
    queue.renew("J1", token, 2000, "page 7")
    assert (log.events[-1].kind, log.events[-1].detail["checkpoint"]) == ("renewed", "page 7")
    copy = log.replay()
    queue.release("J1", token)
    copy.release("J1", token)
    assert polled(copy).checkpoint == polled(queue).checkpoint == "page 7"


def test_a_submit_over_the_limit_emits_a_refused_event_without_a_job_id(
    make_queue: Callable[..., JobQueue], clock: ManualClock, log: EventLog
) -> None:
    queue = make_queue(clock, RetryPolicy(1, 0, 0), limits=Limits(max_queued=0), log=log)
    refusal = outcome(queue.submit, "mail")
    event = log.events[-1]
    assert (event.kind, event.job_id, event.worker_id, event.attempt, event.generation) == (
        "refused",
        None,
        None,
        0,
        0,
    )
    assert (event.detail["operation"], event.detail["message"]) == ("submit", str(refusal))


def test_an_invalid_deadline_emits_no_event(queue: JobQueue, log: EventLog) -> None:
    outcome(queue.submit, "mail", deadline_millis=0)
    assert list(log.events) == []


@pytest.mark.parametrize("operation", ["release", "redrive"])
def test_a_refused_release_or_redrive_emits_a_refused_event(
    queue: JobQueue, log: EventLog, operation: str
) -> None:
    queue.submit("mail")
    arguments = ["J1:1"] if operation == "release" else []
    details = {"actor": "ann", "note": ""} if operation == "redrive" else {}
    refusal = outcome(getattr(queue, operation), "J1", *arguments, **details)
    event = log.events[-1]
    assert (event.kind, event.detail["operation"], event.detail["message"]) == (
        "refused",
        operation,
        str(refusal),
    )


def test_the_details_of_release_redrive_pause_and_drop_events_are_json(
    make_queue: Callable[..., JobQueue], clock: ManualClock, log: EventLog
) -> None:
    queue = make_queue(clock, RetryPolicy(1, 0, 0), keep_finished=0, log=log)
    queue.submit_once("k", "mail", deadline_millis=10**6)
    queue.release("J1", polled(queue).token)
    queue.fail("J1", polled(queue).token, permanent=True)
    queue.redrive_many(["J1"], actor="ann", note="")
    queue.redrive("J1", actor="ann", note="\U0001f600", payload="better", unchanged=True)
    queue.pause("fax")
    queue.resume("fax")
    queue.complete("J1", polled(queue).token, "done")
    queue.cancel(queue.submit("mail"))
    kinds = {str(event.kind) for event in log.events}
    assert {"released", "redriven", "paused", "resumed", "completed", "dropped"} <= kinds
    for event in log.events:
        assert json.loads(json.dumps(dict(event.detail))) == dict(event.detail)
