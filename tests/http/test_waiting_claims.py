"""Many claims wait at once: a job wakes only those that could get it, and none whose client has hung up."""

import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from jobqueue import StrictPriority, SystemClock, WeightedBands
from tests.durable.conftest import place  # noqa: F401 - a fixture
from tests.http.api_calls import Api
from tests.patience import until

ORDERS = pytest.mark.parametrize("scheduler", [StrictPriority(), WeightedBands()], ids=["strict", "fair"])


def claim(api, type_, **environ):
    answer = api.app.test_client().post(
        "/api/v1/leases/claim",
        json={"capabilities": [type_], "waitMillis": 30_000},
        headers={"Authorization": "Bearer worker"},
        environ_overrides=environ,
    )
    return [lease["jobId"] for lease in answer.json["leases"]]


@ORDERS
def test_ready_types_have_a_job_that_is_due_and_not_paused(place, clock, scheduler):  # noqa: F811
    queue = place.open(clock, scheduler=scheduler)
    queue.submit_many(["ready", "Zoë", "paused", "running", "unasked", {"type": "later", "run_at_millis": 5}])
    queue.pause("paused")
    queue.poll("w", 1000, types=["running"])
    asked = ["ready", "read", "Zoë", "paused", "running", "later"]
    clock.advance_to(4)
    assert queue.ready_types(asked) == {"ready", "Zoë"}
    clock.advance_to(5)
    assert queue.ready_types(asked) == {"ready", "Zoë", "later"}


def test_a_batch_reaches_each_of_its_claims_and_wakes_no_other(place, monkeypatch):  # noqa: F811
    monkeypatch.setattr("webui.live.waiting_claims._MAX_SLEEP_MILLIS", 600_000)
    queue = place.open()
    api = Api(queue, SystemClock())
    polled = []
    poll_many = queue.poll_many

    def note_and_poll(*arguments, types, **options):
        polled.extend(types)
        return poll_many(*arguments, types=types, **options)

    queue.poll_many = note_and_poll
    with ThreadPoolExecutor(10) as threads:
        claims = [threads.submit(claim, api, type_) for type_ in ["mail"] * 6 + ["fax"] * 3 + ["pdf"]]
        until(lambda: len(polled) == 13)  # one for each claim, and one for each line
        listener = api.service.waiting_claims._listener
        polled.clear()
        ids = queue.submit_many(["mail"] * 6)
        assert sorted(waiting.result() for waiting in claims[:6]) == [[job_id] for job_id in ids]
        api.service.health.stop()
    listener.join()
    assert set(polled) == {"mail"}


@pytest.mark.parametrize(("when", "outcomes"), [("before", []), ("during the poll", ["released"])])
def test_a_client_that_hangs_up_costs_no_attempt(api, when, outcomes):
    api.store.submit("mail")
    server_end, client_end = socket.socketpair()
    with server_end, client_end:
        if when == "before":
            client_end.close()
        api.store.subscribe(lambda _: client_end.close())
        assert claim(api, "mail", **{"werkzeug.socket": server_end}) == []
    assert api.store.view("J1").attempts == 0
    assert [attempt.outcome for attempt in api.store.history("J1")] == outcomes
