"""An error says that a request may have gone through whenever it may have, and only then."""

import json
import socket
from contextlib import closing

import pytest

from jobqueue import StoreError
from jobqueue.client import QueueClient
from jobqueue.errors import NOT_DONE, PERHAPS_DONE, UNCHANGED
from jobqueue.redrive import partly_done
from webui.serving.server import listen, serve_in_background

SUBMITS = (
    lambda client: client.submit("mail"),
    lambda client: client.submit_once("key", "mail"),
    lambda client: client.submit_many(["mail", "mail"]),
)
READS = (
    *[
        lambda client, name=name: getattr(client, name)("J1")
        for name in ("view", "payload", "history", "redrives")
    ],
    QueueClient.list_jobs,
    QueueClient.dead_letters,
    QueueClient.paused,
    QueueClient.stats,
)


def responding(status, body):
    return QueueClient("http://test/", "token", transport=lambda *_: (status, body))


def message_of(call, *arguments, kind=StoreError):
    with pytest.raises(kind) as caught:
        call(*arguments)
    return str(caught.value)


def break_store(api, monkeypatch, method, error):
    def broken(*_, **__):
        raise error

    monkeypatch.setattr(api.store, method, broken)


@pytest.mark.parametrize(
    ("status", "body"),
    [
        (500, b"<html>Sorry</html>"),
        (502, b""),
        (503, b'{"message": "no healthy upstream"}'),
        (504, b'{"detail": "timed out"}'),
        (201, b'{"jobId": "J'),
        (201, b"\xff\xfe\xfd"),
        (200, b"{}"),
        (200, b'{"rows": [{"jobId": "J1", "replayed": false, "problem": null}]}'),
        pytest.param(200, b"[" * 100_000, id="nested"),
    ],
)
def test_after_an_unusable_response_a_submit_may_have_gone_through_but_a_read_has_not(status, body):
    client = responding(status, body)
    for submit in SUBMITS:
        assert message_of(submit, client).count(PERHAPS_DONE) == 1
    for read in READS:
        assert "gone through" not in message_of(read, client)


def test_a_traceback_is_a_read_too():
    assert message_of(responding(502, b"{}").traceback, "J1") == "the response has status 502"


@pytest.mark.parametrize("status", [300, 404, 429, 499])
def test_a_submit_that_a_proxy_has_turned_away_has_not_gone_through(status):
    assert "gone through" not in message_of(responding(status, b"<html>No</html>").submit, "mail")


def test_a_submit_that_could_not_connect_has_changed_nothing():
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        client = QueueClient(f"http://127.0.0.1:{bound.getsockname()[1]}/", "token")
        assert message_of(client.submit, "mail").endswith(f"; {UNCHANGED}")


def test_a_submit_whose_response_is_too_large_may_have_gone_through(api, monkeypatch):
    monkeypatch.setattr("jobqueue.client.transport.MAX_RESPONSE_BYTES", 10)
    with closing(listen("127.0.0.1", 0)) as sock, serve_in_background(api.app, sock):
        client = QueueClient(f"http://127.0.0.1:{sock.getsockname()[1]}", "producer:default")
        assert message_of(client.submit, "mail").endswith(PERHAPS_DONE)


def test_an_item_that_raises_says_that_the_others_may_have_gone_through(api):
    jobs = ["mail", {"type": "mail", "tenant": "other"}]
    message = message_of(api.client_of("producer:default").submit_many, jobs, kind=PermissionError)
    assert message.endswith("; the batch's other items may have gone through")
    assert len(api.store.list_jobs()) == 1


@pytest.mark.parametrize(
    ("stated", "passed_on"),
    [(NOT_DONE, NOT_DONE), (UNCHANGED, UNCHANGED), (PERHAPS_DONE, PERHAPS_DONE), ("no idea", PERHAPS_DONE)],
)
def test_a_tenant_gets_the_stores_outcome_without_its_details(api, monkeypatch, stated, passed_on):
    break_store(api, monkeypatch, "submit", StoreError(f"cannot write secret.db; {stated}"))
    expected = f"the store failed, and the server's log says why; {passed_on}"
    assert api.post("/jobs", "producer:default", {"type": "mail"}).json["detail"] == expected
    assert message_of(api.client_of("producer:default").submit, "mail") == expected


def test_a_tenants_failed_read_has_not_gone_through(api, monkeypatch):
    break_store(api, monkeypatch, "view", StoreError("cannot read secret.db"))
    assert api.get("/jobs/J1", "worker:a").json["detail"] == "the store failed, and the server's log says why"


def test_a_fault_in_the_server_may_come_after_a_change(api, monkeypatch):
    for method in "submit", "view":
        break_store(api, monkeypatch, method, KeyError("a bug"))
    headers = {"Authorization": "Bearer producer:default"}
    assert (
        api.client.post("/api/v1/jobs", json={"type": "mail"}, headers=headers)
        .json["detail"]
        .endswith(PERHAPS_DONE)
    )
    assert "gone through" not in json.dumps(api.client.get("/api/v1/jobs/J1", headers=headers).json)


@pytest.mark.parametrize(
    ("role", "call"),
    [
        ("worker", lambda client: client.fail("J1", "J1:1")),
        ("worker", lambda client: client.release("J1", "J1:1")),
        ("worker", lambda client: client.complete_many([("J1", "J1:1"), ("J2", "J2:1")])),
        ("operator", lambda client: client.cancel("J2")),
        ("operator", lambda client: client.pause("mail")),
        ("operator", lambda client: client.resume("fax")),
    ],
)
def test_a_read_that_fails_after_a_change_does_not_deny_the_change(api, monkeypatch, role, call):
    api.store.submit_many(["mail", "mail"])
    api.store.poll("w", 1000)
    api.store.pause("fax")
    before = api.dump()
    with monkeypatch.context() as patches:
        for method in "view", "paused":
            break_store(api, patches, method, StoreError(f"cannot read; {NOT_DONE}"))
        assert message_of(call, api.client_of(role)) == f"cannot read; {PERHAPS_DONE}"
    assert api.dump() != before


def test_a_tenant_is_not_told_that_a_partial_redrive_changed_nothing(api, monkeypatch):
    def redrive_partly(*_, **__):
        busy = StoreError(f"busy; {NOT_DONE}")
        raise partly_done(1, 2, ["J2"], busy) from busy

    monkeypatch.setattr(api.store, "redrive_many", redrive_partly)
    response = api.post("/dlq/redrive", "operator:default", {"ids": ["J1", "J2"], "note": "again"})
    assert response.json["detail"].endswith(f"says why; {PERHAPS_DONE}")
