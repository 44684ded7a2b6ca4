"""The operations that the OpenAPI document describes, and a queue to try them on."""

import json

from jobqueue import JobQueue, Limits, ManualClock, RetryPolicy
from tests.http.api_calls import Api, shared
from webui.api import build_openapi_document

DOCUMENT = json.loads(json.dumps(build_openapi_document()))
OPERATIONS = [
    (method, path, operation)
    for path, methods in DOCUMENT["paths"].items()
    for method, operation in methods.items()
]
TOKENS = {"producer": "producer:default", "worker": "worker", "operator": "operator"}


def token_for(operation):
    roles = operation.get("description", "Required role: operator.").split("role: ")[1].strip(".").split(" or ")
    return TOKENS[roles[-1]]


def busy() -> Api:
    """Return an API whose queue has something in every state."""
    clock = ManualClock()
    store = JobQueue(clock, RetryPolicy(1, 1000, 60_000), limits=Limits(max_queued=50))
    shared().serve(store, clock)
    for _ in range(5):
        store.submit("mail")
    for lease in store.poll_many("w", 10**6, 4)[1:]:
        store.fail(lease.job_id, lease.token, "x") if lease.job_id != "J2" else store.complete(
            "J2", lease.token, "{}"
        )
    store.redrive("J3", actor="ann", note="again")
    return shared()
