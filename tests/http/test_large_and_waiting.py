"""Requests that are large, and claims that wait for work: an answer for each, and bounded."""

from __future__ import annotations

import json
import os
import socket
import threading
from contextlib import ExitStack, contextmanager
from typing import TYPE_CHECKING, Any

import pytest

from jobqueue import JobQueue, ManualClock, RetryPolicy, SystemClock, Worker
from jobqueue.client import QueueClient
from tests.http.api_calls import Api
from tests.patience import until
from webui.live.slots import SubmitSlots
from webui.serving.server import listen, serve_in_background

if TYPE_CHECKING:
    from collections.abc import Iterator


MEGABYTE = 1_000_000


@pytest.fixture
def api(clock: ManualClock) -> Api:
    return Api(JobQueue(clock, RetryPolicy(3, 1000, 60_000)), clock)


@pytest.mark.slow
def test_a_claim_hands_out_as_many_large_jobs_as_an_answer_has_room_for(api: Api) -> None:
    """Three of 30 MB, three asked for: one by one, each once, none lost and none tried in vain."""
    for _ in range(3):
        api.store.submit("mail", "x" * 30 * MEGABYTE)
    worker = api.client_of("worker")
    seen = []
    for _ in range(3):
        (lease,) = worker.poll_many("w", 60_000, 3)
        assert len(lease.payload) == 30 * MEGABYTE
        worker.complete(lease.job_id, lease.token)
        seen.append((lease.job_id, lease.attempt))
    assert seen == [("J1", 1), ("J2", 1), ("J3", 1)]
    assert worker.poll_many("w", 60_000, 3) == []


def test_many_jobs_of_a_usual_size_share_an_answer(api: Api) -> None:
    """Sixty of 20,000 characters: up to the one with which it is enough."""
    for _ in range(60):
        api.store.submit("mail", "x" * 20_000)
    assert [len(api.claim(limit=100)) for _ in range(3)] == [53, 7, 0]


@pytest.mark.parametrize(("letter", "megabytes"), [("x", 60), ("\x01", 10)], ids=["long", "escapes"])
@pytest.mark.slow
def test_a_job_that_no_answer_has_room_for_fails_with_the_reason(api: Api, letter: str, megabytes: int) -> None:
    """At the first claim, not after many that nobody sees; the job behind it is handed out at once."""
    api.store.submit("mail", letter * megabytes * MEGABYTE)
    api.store.submit("mail", "small")
    worker = api.client_of("worker")
    assert worker.poll_many("w", 1000, 1) == []
    assert [lease.job_id for lease in worker.poll_many("w", 1000, 1)] == ["J2"]
    job = api.store.view("J1")
    assert (job.status, job.dead_reason, job.attempts) == ("DEAD", "permanent", 1)
    assert "bytes as JSON, but the API delivers at most" in job.last_error


@pytest.mark.slow
def test_a_list_of_jobs_with_large_results_has_shorter_pages(api) -> None:
    """Every job is on one of them, and each page fits."""
    for _ in range(5):
        api.store.submit("mail")
    for lease in api.store.poll_many("w", 1000, 5):
        api.store.complete(lease.job_id, lease.token, "x" * 20 * MEGABYTE)
    pages, after = [], ""
    while after is not None:
        reported = api.get(f"/jobs?limit=200{after and f'&after={after}'}").json
        pages.append([job["id"] for job in reported["jobs"]])
        after = reported["next"]
    assert pages == [["J5"], ["J4"], ["J3"], ["J2"], ["J1"]]


@pytest.mark.slow
def test_a_job_that_is_larger_than_any_answer_is_refused_to_be_shown(api: Api) -> None:
    """With the reason and a way out, and not cut off on the way; one of 30 MB is shown whole."""
    api.store.submit("mail", "x" * 30 * MEGABYTE)
    api.store.submit("mail", "x" * 70 * MEGABYTE)
    operator = api.client_of("operator")
    assert len(operator.payload("J1")) == 30 * MEGABYTE
    with pytest.raises(ValueError, match="open the queue directly"):
        operator.payload("J2")


@pytest.mark.parametrize("verb", ["complete", "renew", "submit"])
def test_a_body_that_is_too_large_is_not_even_sent(api, verb) -> None:
    """The server would stop reading it, and the client would take that for a line that broke, and try again."""
    api.store.submit("mail")
    lease = api.store.poll("w", 1000)
    sent = []
    client = api.client_of("worker")
    client._send = lambda *_: sent.append(1)
    large = "x" * 5 * MEGABYTE
    calls = {
        "complete": lambda: client.complete("J1", lease.token, large),
        "renew": lambda: client.renew("J1", lease.token, 1000, large),
        "submit": lambda: client.submit("mail", large),
    }
    with pytest.raises(ValueError, match="the limit is 262144"):
        calls[verb]()
    assert sent == []


def problems(answer):
    """Return the status of an answer, and job or problem's status of each row."""
    rows = answer.json["rows"]
    return answer.status_code, [row["jobId"] or row["problem"]["status"] for row in rows]


@pytest.mark.stores_behind
def test_each_submit_has_its_own_outcome(api: Api) -> None:
    """200 where all went through, 207 where not; a refused one has the answer that it would get alone."""
    jobs = [{"type": "mail", "payload": {"b": 1, "a": 2}}, {"type": "mail", "requestKey": "k"}]
    assert problems(api.post("/jobs/batch", "producer:default", {"jobs": jobs})) == (200, ["J1", "J2"])
    assert api.store.payload("J1") == '{"a":2,"b":1}'
    refused = [
        {"type": "fax", "requestKey": "k"},
        {"type": " "},
        {"type": "mail", "deadline": 0},
        {"type": "mail", "payload": "x", "payloadRef": "y"},
        {"type": "mail", "tenant": "acme"},
    ]
    answer = api.post("/jobs/batch", "producer:default", {"jobs": [*refused, *jobs]})
    assert problems(answer) == (207, [409, 422, 422, 422, 403, "J3", "J2"])
    assert [row["replayed"] for row in answer.json["rows"]] == [*[False] * 6, True]  # type: ignore[index]
    for job, row in zip(refused, answer.json["rows"], strict=False):  # type: ignore[index]
        assert api.post("/jobs", "producer:default", job).json == row["problem"]


def test_a_report_that_is_sent_again_is_answered_again(api: Api) -> None:
    """The acknowledgement was lost: the exact repeat of a batch is 200, each row a replay."""
    for _ in range(3):
        api.submit()
    api.claim(limit=3)
    done = {"items": [{"jobId": f"J{n}", "generation": 1, "result": {"n": n}} for n in (2, 1)]}
    answers = [api.post("/leases/complete", "worker", done) for _ in range(2)]
    assert [problems(answer) for answer in answers] == [(200, ["J2", "J1"])] * 2
    assert [row["replayed"] for answer in answers for row in answer.json["rows"]] == [False, False, True, True]  # type: ignore[index]
    done["items"][0]["result"] = "other"
    assert problems(api.post("/leases/complete", "worker", done)) == (207, [409, "J1"])
    failed = [{"jobId": "J3", "generation": 1, "permanent": True}, {"jobId": "J9", "generation": 1}]
    assert problems(api.post("/leases/fail", "worker", {"items": failed})) == (207, ["J3", 404])
    assert api.store.view("J3").dead_reason == "permanent"


def test_a_job_of_another_tenant_is_unknown(api: Api) -> None:
    """The others of the batch go on."""
    for tenant in ("acme", "bo"):
        api.submit(tenant)
    api.claim(limit=2)
    items = {"items": [{"jobId": job_id, "generation": 1} for job_id in ("J1", "J2")]}
    assert problems(api.post("/leases/complete", "worker:bo", items)) == (207, [404, "J2"])
    assert api.store.view("J1").status == "RUNNING"


@pytest.mark.parametrize(
    ("path", "token", "body", "status"),
    [
        ("/jobs/batch", "producer:default", {"jobs": [{"type": "mail"}, {"type": 5}]}, 400),
        ("/jobs/batch", "producer:default", {"jobs": [{"type": "mail"}, {"kind": "mail"}]}, 400),
        ("/jobs/batch", "producer:default", {"jobs": [{"type": "mail"}, "mail"]}, 400),
        ("/jobs/batch", "producer:default", {"jobs": [{"type": "mail"}] * 1001}, 422),
        ("/jobs/batch", "producer:default", {"jobs": [{"type": "mail", "payload": "x" * 90_000}] * 3}, 413),
        ("/leases/complete", "worker", {"items": [{"jobId": "J1", "generation": 1}, {"jobId": "J1"}]}, 400),
        ("/leases/fail", "worker", {"items": []}, 422),
        ("/leases/fail", "producer:default", {"items": [{"jobId": "J1", "generation": 1}]}, 403),
    ],
)
def test_a_wrong_type_or_too_much_refuses_the_whole_request(
    api: Api, path: str, token: str, body, status: int
) -> None:
    """Before anything happens."""
    api.submit()
    api.claim()
    before = api.dump()
    assert api.post(path, token, body).status_code == status
    assert api.dump() == before


A_LONG_TIME = 30_000
"""The longest wait that the API accepts, in milliseconds; a test that needs all of it fails first."""


@contextmanager
def served(**options) -> Iterator[tuple[JobQueue, Api, int]]:
    """Serve a queue over a real connection; yield it, its API and the port."""
    queue = JobQueue(SystemClock(), RetryPolicy(3, 1000, 60_000))
    api, sock = Api(queue, SystemClock(), **options), listen("127.0.0.1", None, defaults=())
    with serve_in_background(api.app, sock):
        yield queue, api, sock.getsockname()[1]


def test_a_claim_is_answered_as_soon_as_there_is_work() -> None:
    """It asked to wait for half a minute, and a job comes while it waits."""
    with served() as (queue, api, port):
        client, leases = QueueClient(f"http://127.0.0.1:{port}", "worker", timeout=60), list[Any]()
        asking = threading.Thread(
            target=lambda: leases.extend(client.poll_many("w", 60_000, 1, wait_millis=A_LONG_TIME))
        )
        asking.start()
        until(lambda: api.service.claims.open == 1)
        queue.submit("mail")
        asking.join(20)
        assert [lease.job_id for lease in leases] == ["J1"]
        assert api.service.claims.open == 0


def test_a_client_that_is_gone_gets_no_job() -> None:
    """A worker is killed while its claim waits: the next job stays ready for others."""
    with served() as (queue, api, port):
        body = json.dumps({"workerId": "w", "leaseMillis": 60_000, "waitMillis": A_LONG_TIME}).encode()
        head = (
            f"POST /api/v1/leases/claim HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nAuthorization: Bearer worker\r\n"
        )
        head += f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
        with socket.create_connection(("127.0.0.1", port)) as connection:
            connection.sendall(head.encode() + body)
            until(lambda: api.service.claims.open == 1)
        queue.submit("mail")
        until(lambda: api.service.claims.open == 0, seconds=20)  # before the claim's wait ends
        assert (queue.view("J1").status, queue.view("J1").generation) == ("PENDING", 0)


def test_a_claim_waits_on_a_board_with_thousands_of_open_files() -> None:
    """Its connection's descriptor is then beyond what `select` accepts."""
    resource = pytest.importorskip("resource")
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    with ExitStack() as stack:
        stack.callback(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        resource.setrlimit(resource.RLIMIT_NOFILE, (max(limits[0], 2048), limits[1]))
        for _ in range(1100):
            stack.callback(os.close, os.open(os.devnull, os.O_RDONLY))
        test_a_worker_over_http_is_woken()


def test_the_answer_comes_at_once_if_too_many_claims_wait() -> None:
    """Each takes a thread of the server; the worker rests and asks again."""
    with served(most_claims=0) as (_, api, _):
        assert api.claim(waitMillis=A_LONG_TIME) == []


def test_a_claim_does_not_wait_in_the_threads_that_submits_leave(monkeypatch) -> None:
    with served() as (_, api, _):
        api.service.submits = SubmitSlots(1)
        waits = []
        monkeypatch.setattr(api.service.claims, "try_acquire", lambda: waits.append("claim"))
        with api.service.submits.hold_slot():
            assert api.claim(waitMillis=A_LONG_TIME) == []
        assert waits == []


def test_a_worker_over_http_is_woken() -> None:
    """It lets the server wait, and does a job that arrives meanwhile."""
    with served() as (queue, api, port):
        client = QueueClient(f"http://127.0.0.1:{port}", "worker")
        worker = Worker(client, {"mail": lambda _context: "sent"}, worker_id="w", lease_millis=30_000)
        thread = threading.Thread(target=worker.run)
        thread.start()
        until(lambda: api.service.claims.open == 1)
        queue.submit("mail")
        until(lambda: queue.view("J1").result == "sent")
        worker.stop()
        thread.join(20)
        assert not thread.is_alive()


def test_a_client_never_waits_past_its_own_timeout() -> None:
    """An answer that came after it would lose the jobs in it; so it asks for half of that time at most."""
    asked = list[Any]()

    def send(_method: str, _path: str, body: bytes | None, _headers) -> tuple[int, bytes]:
        asked.append(json.loads(body or b""))
        return 200, b'{"leases": []}'

    client = QueueClient("http://test/", "worker", timeout=4, transport=send)
    assert client.poll_many("w", 60_000, 1, wait_millis=A_LONG_TIME) == []
    assert asked[0]["waitMillis"] == 2000


def test_a_batch_of_exactly_the_maximum_is_taken(api: Api) -> None:
    answer = api.post("/jobs/batch", "producer:default", {"jobs": [{"type": "mail"}] * 1000})
    assert (answer.status_code, answer.json["rows"][-1]["jobId"]) == (200, "J1000")
