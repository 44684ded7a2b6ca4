"""What is wrong is said: in health and metrics for programs, and on pages of the kit's own for people."""

from __future__ import annotations

import re
from unittest.mock import Mock

import pytest
from prometheus_client.parser import text_string_to_metric_families

from exercises.stories.saved_runs.link import encode
from exercises.stories.saved_runs.recipe import Recipe
from jobqueue import JobQueue, ManualClock, RetryPolicy, StoreError
from jobqueue.errors import NOT_DONE, PERHAPS_DONE, UNCHANGED
from tests.http.api_calls import Api
from tests.live.conftest import Live
from tests.webui.pages import Parsed, words
from webui.api.metrics import MAX_TENANTS, OTHERS
from webui.live.health import MAX_SWEEP_GAP_MILLIS


def scraped(api: Api) -> dict[tuple[str, ...], float]:
    answer = api.get("/metrics")
    assert answer.status_code == 200
    return {
        (sample.name.removeprefix("jobkit_"), *sample.labels.values()): sample.value
        for family in text_string_to_metric_families(answer.text)
        for sample in family.samples
    }


def test_expiries_are_counted(clock: ManualClock) -> None:
    """Two jobs expire for good and one completes at its third attempt; a second scrape says the same."""
    api = Api(JobQueue(clock, RetryPolicy(2, 0, 0)), clock)
    for _ in range(3):
        api.submit()
    for _ in range(2):
        assert len(api.claim(limit=3, leaseMillis=1000)) == 3
        clock.advance(1000)
    api.post("/dlq/redrive", "operator", {"ids": ["J1"], "note": "x"})
    api.claim()
    api.post("/jobs/J1/complete", "worker", {"generation": 3})
    assert api.post("/jobs/J1/complete", "worker", {"generation": 2}).status_code == 409
    found = scraped(api)
    assert found["attempts_ended_total", "expired"] == 6
    assert found["attempts_ended_total", "succeeded"] == 1
    assert found["attempts_started_total",] == 7
    assert found["attempts_per_success",] == 7
    assert (found["redrives_total",], found["refused_tokens_total",]) == (1, 1)
    assert (found["jobs", "DEAD"], found["jobs", "SUCCEEDED"]) == (2, 1)
    assert [a.outcome for a in api.store.history("J2")] == ["expired", "expired"]
    assert scraped(api) == found


def test_attempts_and_jobs_are_told_apart(clock: ManualClock) -> None:
    """Two succeed at once, one at its third attempt: 5 started, 3 succeeded, 2 failed, none dead."""
    api = Api(JobQueue(clock, RetryPolicy(3, 0, 0)), clock)
    for fails in (0, 0, 2):
        job_id = api.submit()
        for generation in range(1, fails + 2):
            api.claim()
            verb = "fail" if generation <= fails else "complete"
            api.post(f"/jobs/{job_id}/{verb}", "worker", {"generation": generation})
    found = scraped(api)
    assert found["attempts_started_total",] == 5
    assert (found["attempts_ended_total", "succeeded"], found["attempts_ended_total", "failed"]) == (3, 2)
    assert (found["jobs", "SUCCEEDED"], found["jobs", "DEAD"], found["dead_letter_age_seconds",]) == (3, 0, 0)


def test_ages_and_shares_are_by_band(api: Api, clock: ManualClock) -> None:
    """Seconds, of the oldest ready job, and what a band was promised and had."""
    api.submit(priority=5)
    clock.advance(2000)
    api.submit(priority=-1)
    clock.advance(1500)
    found = scraped(api)
    assert [found["ready_age_seconds", band] for band in "HNL"] == [3.5, 0, 1.5]
    assert found["share_promised", "H"] == 0.5
    api.claim()
    assert scraped(api)["share_actual", "H"] == 1


def test_labels_are_bounded(api: Api, clock: ManualClock) -> None:
    """A thousand tenants are so many series and one for the others; hostile names stay names."""
    for number in range(1000):
        api.store.submit("mail", tenant=f"t{number}")
        clock.advance(1)
    api.store.submit("mail", tenant='x"}\n# HELP y')
    names = {labels[0] for name, *labels in scraped(api) if name == "tenant_ready_age_seconds"}
    assert len(names) == MAX_TENANTS + 1
    assert {"t0", "t19", OTHERS} <= names


def test_the_root_has_them_too(api: Api) -> None:
    """For whoever does not know our prefix; the same rights count."""
    assert api.client.get("/healthz").json == {"ok": True, "problems": []}
    assert api.client.get("/metrics").status_code == 401
    good = api.client.get("/metrics", headers={"Authorization": "Bearer operator"})
    assert good.status_code == 200
    assert good.content_type.startswith("text/plain")


@pytest.fixture
def watched(store: JobQueue, clock: ManualClock):
    """Return an API whose monotonic clock is a manual one, too."""
    monotonic = ManualClock()
    return Api(store, clock, monotonic=monotonic), monotonic


def test_a_sweep_that_does_not_come_is_reported(watched) -> None:
    """After 30 s without one, not a moment earlier; the next one mends it."""
    api, monotonic = watched
    monotonic.advance(MAX_SWEEP_GAP_MILLIS - 1)
    assert api.client.get("/healthz").status_code == 200
    monotonic.advance(1)
    answer = api.client.get("/healthz")
    assert (answer.status_code, answer.json["problems"]) == (503, ["no sweep for 30 s"])
    api.service.health.sweep()
    assert api.client.get("/healthz").json["ok"]


def test_a_good_sweep_clears_the_error_of_a_failed_one(watched, monkeypatch: pytest.MonkeyPatch) -> None:
    """A later outage isn't blamed on it."""
    api, monotonic = watched
    health = api.service.health

    def broken() -> None:
        raise StoreError("the disk is full")

    with monkeypatch.context() as patch:
        patch.setattr(api.store, "sweep", broken)
        health.sweep()
    health.sweep()
    monotonic.advance(MAX_SWEEP_GAP_MILLIS)
    assert health.describe_problems() == ["no sweep for 30 s"]


def test_a_store_that_fails_is_reported(watched, monkeypatch: pytest.MonkeyPatch) -> None:
    """The sweeper lives on, and says why: to an operator, since an error can name the database's host."""
    api, monotonic = watched

    def broken() -> None:
        raise StoreError("the disk is full")

    monkeypatch.setattr(api.store, "sweep", broken)
    monkeypatch.setattr(api.store, "stats", broken)
    api.service.health.sweep()
    monotonic.advance(40_000)
    answer = api.client.get("/healthz")
    assert answer.status_code == 503
    assert answer.json == {"ok": False, "problems": ["no sweep for 40 s", "the store does not answer"]}
    assert api.service.health.describe_problems() == [
        "no sweep for 40 s: the disk is full",
        "the store does not answer: the disk is full",
    ]


def test_a_clock_that_went_back_is_reported() -> None:
    """The queue still serves. On PostgreSQL it has the server's clock, so this machine's may just be late."""

    class Wall:
        at = 100_000

        def now(self):
            return self.at

    wall = Wall()
    api = Api(JobQueue(wall, RetryPolicy(1, 0, 0)), wall)
    assert api.client.get("/healthz").json["ok"]  # type: ignore[index]
    wall.at = 40_000
    answer = api.client.get("/healthz")
    assert (answer.status_code, answer.json["ok"]) == (200, True)
    assert "the queue's time is 60000 ms ahead" in answer.json["problems"][0]  # type: ignore[index]
    wall.at = 96_000
    assert not api.client.get("/healthz").json["problems"]  # type: ignore[index]


def test_an_open_transaction_is_reported_where_it_is_known(api: Api) -> None:
    """Some stores can tell how old their oldest transaction is. A backup must not take every board out."""
    for age, problems in ((None, 0), (1000, 0), (61_000, 1)):
        api.store.oldest_transaction_millis = lambda age=age: age
        answer = api.client.get("/healthz")
        assert (answer.status_code, answer.json["ok"], len(answer.json["problems"])) == (200, True, problems)


@pytest.mark.parametrize("call", ["stats", "list_jobs", "oldest_transaction_millis"])
def test_no_error_of_the_store_reaches_a_stranger(api, call):
    def refused(*_, **__):
        raise StoreError('connection to server at "db7.internal" failed')

    setattr(api.store, call, refused)
    answer = api.client.get("/healthz")
    assert (answer.status_code, answer.json) == (503, {"ok": False, "problems": ["the store does not answer"]})


def test_the_sweeper_sweeps_and_ends(store, clock) -> None:
    """A lease that is over expires although nobody calls; after the end there is no thread."""
    api = Api(store, clock)
    store.submit("mail")
    store.poll("w", 1000)
    clock.advance(1000)
    health = api.service.health
    health.sweep()
    assert [event.outcome for event in store.history("J1")] == ["expired"]
    health.start()
    health.stop()
    assert health.wait_for_stop(0)
    assert not health._thread.is_alive()  # type: ignore[union-attr]


def broken(*_, **__) -> None:
    raise RuntimeError("a fault")


@pytest.mark.parametrize(
    "asked",
    [
        (400, "GET", "/live/jobs?type=%00"),
        (400, "POST", "/live/dead/redrive"),
        (401, "POST", "/live/jobs"),
        (403, "POST", "/live/dead/confirm"),
        (404, "GET", "/live/jobs/J99"),
        (404, "GET", "/live/jobs/J1/x"),
        (404, "GET", "/live/nothing"),
        (404, "GET", "/scenarios/nothing"),
        (404, "GET", "/b/a/b/c"),
        (405, "GET", "/live/dead/redrive"),
        (405, "POST", "/live/dead"),
        (405, "GET", "/live/types/pause?type=mail"),
        (413, "POST", "/live/jobs"),
        (500, "GET", "/live/jobs/J1"),
        (503, "GET", "/live/stream"),
    ],
)
@pytest.mark.parametrize("headers", [{}, {"HX-Request": "true"}], ids=["page", "htmx"])
def test_every_error_is_the_kits_own_page(live, monkeypatch: pytest.MonkeyPatch, asked, headers) -> None:
    """In its words, with a way back: never the framework's."""
    status, method, path = asked
    live.dead(1)
    form = {"payload": "x" * 100_000} if status == 413 else {}
    if status == 401:
        live = Live(live.store, live.clock, with_tokens=True)
    elif status == 403:
        headers = headers | {"Sec-Fetch-Site": "cross-site"}
    elif status == 500:
        monkeypatch.setitem(live.app.config, "PROPAGATE_EXCEPTIONS", False)
        monkeypatch.setattr(live.service.queue, "view", broken)
    elif status == 503:
        live = Live(live.store, live.clock, most_streams=0)
    answer = live.client.open(path, method=method, headers=headers, data=form)
    assert answer.status_code == status
    page = Parsed(answer.text)
    assert page.ids["problem"] == 1
    assert not re.search(
        r"URL|server|not allowed for|capacity|Not Found|Bad Request|Internal|Unauthorized|Forbidden", page.text
    )
    links = {a["href"] for a in page.all("a")}
    assert ("/live/sign-in" if status == 401 else "/live/" if path.startswith("/live") else "/") in links


def test_every_download_says_what_it_is_once(live) -> None:
    """One type, one charset, a name, no guessing by the browser."""
    live.store.submit("mail", "x")
    board = f"/b/{encode([Recipe('zombie')])}"
    for path in ("/live/jobs/J1/payload", f"{board}/story.json", f"{board}/timeline.svg"):
        answer = live.client.get(path)
        assert answer.status_code == 200, path
        assert answer.headers["Content-Type"].count("charset") <= 1
        assert len(answer.headers.getlist("Content-Type")) == 1
        assert "filename=" in answer.headers["Content-Disposition"]
        assert answer.headers["X-Content-Type-Options"] == "nosniff"


def test_a_job_that_is_not_there_is_a_friendly_404(live) -> None:
    """For each address that has an id."""
    for path in ("/jobs/J9", "/jobs/x", "/jobs/J9/payload", "/jobs/%00"):
        assert "There is no such job" in words(live.page(path, 404))
    for path in ("/jobs/J9/cancel", "/jobs/J9/redrive"):
        assert live.client.post(f"/live{path}").status_code == 404


def test_a_store_that_does_not_answer_is_a_friendly_503(live, monkeypatch: pytest.MonkeyPatch) -> None:
    """On every page and for every action, with words and a way on."""

    def broken(*_, **__) -> None:
        raise StoreError("the disk is full")

    live.dead(1)
    for name in ("stats", "list_jobs", "view", "submit", "cancel", "redrive", "redrive_many", "pause"):
        monkeypatch.setattr(live.store, name, broken)
    for path in ("/", "/jobs", "/dead", "/jobs/J1"):
        assert "the disk is full" in words(live.page(path, 503))
    for path in ("/jobs", "/types/pause?type=mail", "/jobs/J1/cancel"):
        assert live.client.post(f"/live{path}", data={"type": "mail"}).status_code == 503


def fail_with(monkeypatch, live, name, error) -> None:
    monkeypatch.setitem(live.app.config, "PROPAGATE_EXCEPTIONS", False)
    monkeypatch.setattr(live.store, name, Mock(side_effect=error))


@pytest.mark.parametrize("outcome", [NOT_DONE, UNCHANGED, PERHAPS_DONE])
def test_an_outage_after_a_submit_says_that_the_job_was_submitted(live, monkeypatch, outcome) -> None:
    fail_with(monkeypatch, live, "view", StoreError(f"cannot read: it's down; {outcome}"))
    text = words(live.act("/jobs", type="mail"))
    assert "J1 was submitted. The page that follows can't be shown: cannot read: it's down. " in text


def test_a_cancel_is_reported_even_if_its_job_is_deleted_immediately(clock) -> None:
    live = Live(JobQueue(clock, keep_finished=0), clock)
    live.store.submit("mail")
    assert "J1 was cancelled. The page that follows" in words(live.act("/jobs/J1/cancel"))


@pytest.mark.parametrize(
    ("name", "path"),
    [
        ("submit", "/jobs"),
        ("cancel", "/jobs/J1/cancel"),
        ("redrive", "/jobs/J1/redrive"),
        ("pause", "/types/pause"),
    ],
)
@pytest.mark.parametrize(
    ("error", "is_unknown", "can_try_again"),
    [
        (StoreError(f"it's busy; {NOT_DONE}"), False, True),
        (StoreError(f"it's corrupt; {UNCHANGED}"), False, False),
        (StoreError(f"it's gone; {PERHAPS_DONE}"), True, False),
        (StoreError("it's gone"), True, False),
        (KeyError("a bug"), True, False),
    ],
)
def test_a_failed_action_claims_only_what_is_known(
    live, monkeypatch, *, name, path, error, is_unknown, can_try_again
):
    live.dead(1)
    fail_with(monkeypatch, live, name, error)
    text = words(live.client.post(f"/live{path}", data={"type": "mail"}).text)
    assert (text.count("may have gone through"), "try again" in text) == (is_unknown, can_try_again)


def test_a_page_that_only_reads_never_says_that_something_went_through(live, monkeypatch) -> None:
    fail_with(monkeypatch, live, "view", KeyError("a bug"))
    assert "gone through" not in live.page("/jobs/J1", 500)


def test_the_longest_running_time_is_a_metric(api: Api, clock: ManualClock) -> None:
    assert scraped(api)["running_age_seconds",] == 0
    api.store.submit("mail")
    api.store.poll("w", 600_000)
    clock.advance(480_000)
    assert scraped(api)["running_age_seconds",] == 480
