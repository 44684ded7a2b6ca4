"""Generated requests get a described answer, never a server error."""

import json

import pytest
import schemathesis
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from jobqueue import JobQueue, ManualClock, RetryPolicy
from tests.http.api_calls import Api, shared
from tests.http.described_api import DOCUMENT, OPERATIONS, busy, token_for


def fresh() -> Api:
    """Return the API with an empty queue."""
    clock = ManualClock()
    shared().serve(JobQueue(clock, RetryPolicy(3, 1000, 60_000)), clock)
    return shared()


VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats() | st.text(max_size=6) | st.characters(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=4), inner, max_size=3),
    max_leaves=6,
)
NAMES = [
    "type", "payload", "payloadRef", "priority", "runAt", "deadline", "cost", "requestKey", "tenant",
    "workerId",
    "leaseMillis", "capabilities", "limit", "generation", "result", "error", "permanent", "checkpoint", "note",
    "ids", "spreadMillis", "unchanged",
]  # fmt: skip
PATHS = {
    "/jobs": "producer:default",
    "/leases/claim": "worker",
    **{f"/jobs/J1/{verb}": "worker" for verb in ("renew", "complete", "fail", "release")},
    "/jobs/J1/cancel": "operator",
    "/dlq/J1/redrive": "operator",
    "/dlq/redrive": "operator",
}


@settings(max_examples=300)
@given(
    path=st.sampled_from(list(PATHS)),
    reported=st.dictionaries(st.sampled_from(NAMES), VALUES, max_size=5),
    good=st.booleans(),
)
@pytest.mark.slow
def test_no_object_is_a_fault(path, reported, good) -> None:
    """Any object to any operation: done, or a problem; a refused one has changed nothing."""
    api = fresh()
    api.submit()
    usual = {"type": "mail", "workerId": "w", "leaseMillis": 1000, "generation": 1, "note": "", "ids": ["J1"]}
    asked = {**({k: v for k, v in usual.items() if k in reported or good} if good else {}), **reported}
    before = api.dump()
    answer = api.post(path, PATHS[path], json.dumps(asked).encode())
    assert answer.status_code in {200, 201, 400, 403, 409, 422}
    if answer.status_code >= 400:
        assert answer.mimetype == "application/problem+json"
        state, paused, _ = api.dump()
        assert (state, paused) == before[:2]


@settings(max_examples=300)
@given(st.binary(max_size=60) | st.text(max_size=60).map(lambda text: text.encode("utf-8", "surrogatepass")))
@pytest.mark.slow
def test_no_bytes_are_a_fault(body) -> None:
    """Whatever they are."""
    assert fresh().post("/jobs", "producer:default", body).status_code in {400, 422}


described = schemathesis.openapi.from_dict(DOCUMENT)


@pytest.mark.parametrize(("method", "path", "operation"), OPERATIONS, ids=lambda value: str(value)[:40])
@pytest.mark.parametrize("examples", [6, pytest.param(60, marks=pytest.mark.long)])
@pytest.mark.slow
def test_whatever_fits_the_description_is_answered_as_described(method, path, operation, examples: int) -> None:
    """Drawn requests, right ones and wrong ones: never a fault, always a described answer."""

    @settings(max_examples=examples, suppress_health_check=list(HealthCheck))
    @given(
        case=described[path][method.upper()].as_strategy(generation_mode=schemathesis.GenerationMode.POSITIVE)
        | described[path][method.upper()].as_strategy(generation_mode=schemathesis.GenerationMode.NEGATIVE),
        job_id=st.sampled_from(["J1", "J2", "J3", "J4", "J5", None]),
    )
    def drawn(case, job_id) -> None:
        api = busy()
        if job_id is not None and "job_id" in path:
            case.path_parameters = {**(case.path_parameters or {}), "job_id": job_id}
        headers = {"Authorization": f"Bearer {token_for(operation)}"}
        answer = case.call(base_url="http://localhost", headers=headers, app=api.app)
        assert answer.status_code < 500
        assert answer.status_code in {int(code) for code in operation["responses"]} | {308, 404, 405}

    drawn()
