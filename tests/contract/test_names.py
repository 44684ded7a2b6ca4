"""The public API of `jobqueue`: its names, record fields, error hierarchy and signatures."""

from __future__ import annotations

import dataclasses
import inspect

import pytest

import jobqueue
from jobqueue import JobStatus

FIELDS = {
    "Lease": "job_id token type payload attempt lease_until generation worker_id tenant checkpoint",
    "JobView": "id type priority status attempts next_run_at last_error tenant cost deadline request_key"
    " submitted_at generation worker_id lease_until finished_at failed_at dead_reason redrive_generation"
    " result hold started_at",
    "Attempt": "attempt generation worker_id started_at ended_at outcome error era",
    "Event": "seq at kind job_id worker_id attempt generation detail",
}


@pytest.mark.parametrize(
    "name",
    [
        *("TimeSource", "ManualClock", "SystemClock", "JobStatus", "RetryPolicy", "JobQueue", "EventLog"),
        *("Lease", "JobView", "Attempt", "Event"),
        *("JobQueueError", "UnknownJobError", "IllegalStateError", "StaleTokenError"),
        *("RequestKeyConflictError", "AdmissionError", "StoreError"),
    ],
)
def test_the_core_classes_are_importable_from_the_package(name: str) -> None:
    assert isinstance(getattr(jobqueue, name), type)


@pytest.mark.parametrize("name", FIELDS)
def test_a_record_has_exactly_its_fields_and_is_frozen(name: str) -> None:
    record = getattr(jobqueue, name)
    assert " ".join(field.name for field in dataclasses.fields(record)) == FIELDS[name]
    assert record.__dataclass_params__.frozen


def test_the_five_statuses_equal_their_names() -> None:
    names = ["PENDING", "RUNNING", "SUCCEEDED", "DEAD", "CANCELLED"]
    assert [status.name for status in JobStatus] == names
    assert [status.value for status in JobStatus] == names
    assert [str(status) for status in JobStatus] == names


@pytest.mark.parametrize(
    ("name", "base"),
    [
        ("JobQueueError", "Exception"),
        ("UnknownJobError", "LookupError"),
        ("IllegalStateError", "RuntimeError"),
        ("AdmissionError", "RuntimeError"),
        ("StoreError", "Exception"),
    ],
)
def test_every_error_is_a_job_queue_error_and_a_builtin_one(name: str, base) -> None:
    """One `except JobQueueError` catches them all, and the builtin base tells the kind of error."""
    error = getattr(jobqueue, name)
    assert issubclass(error, jobqueue.JobQueueError)
    assert base in {ancestor.__name__ for ancestor in error.__mro__}


@pytest.mark.parametrize("name", ["StaleTokenError", "RequestKeyConflictError"])
def test_a_stale_token_and_a_key_conflict_are_illegal_states(name: str) -> None:
    assert issubclass(getattr(jobqueue, name), jobqueue.IllegalStateError)


def test_unknown_job_illegal_state_and_admission_errors_can_be_caught_separately() -> None:
    assert not issubclass(jobqueue.UnknownJobError, RuntimeError)
    assert not issubclass(jobqueue.IllegalStateError, LookupError)
    assert not issubclass(jobqueue.AdmissionError, jobqueue.IllegalStateError)


@pytest.mark.parametrize(
    ("method", "by_position", "by_name"),
    [
        ("__init__", ["time", "policy"], {"keep_finished": None, "log": None}),
        ("submit", ["type", "payload", "priority", "run_at_millis"], {"tenant": "default", "cost": 1}),
        ("poll", ["worker_id", "lease_millis"], {"types": None}),
        ("complete", ["job_id", "token", "result"], {}),
        ("fail", ["job_id", "token", "error"], {}),
        ("renew", ["job_id", "token", "lease_millis", "checkpoint"], {}),
        ("view", ["job_id"], {}),
        ("payload", ["job_id"], {}),
        ("history", ["job_id"], {}),
        ("dead_letters", [], {}),
        ("retry_dead", ["job_id"], {}),
        ("cancel", ["job_id"], {}),
        ("sweep", [], {}),
    ],
)
def test_methods_have_the_documented_parameters_and_defaults(method, by_position, by_name) -> None:
    parameters = list(inspect.signature(getattr(jobqueue.JobQueue, method)).parameters.values())[1:]
    assert [param.name for param in parameters if param.kind is param.POSITIONAL_OR_KEYWORD] == by_position
    options = {param.name: param.default for param in parameters if param.kind is param.KEYWORD_ONLY}
    assert options == options | by_name
    assert inspect.Parameter.empty not in options.values()


def test_submit_defaults_to_an_empty_payload_priority_zero_and_no_run_at() -> None:
    parameters = inspect.signature(jobqueue.JobQueue.submit).parameters
    defaults = [parameters[name].default for name in ("payload", "priority", "run_at_millis")]
    assert defaults == ["", 0, None]
