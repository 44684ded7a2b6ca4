"""What the live pages show: everything that is there, as text, quickly, and never too much of it."""

from __future__ import annotations

import re
import time

import pytest

from jobqueue import JobQueue, ManualClock, RetryPolicy
from tests.live.conftest import BEGIN, Live
from tests.live.filled_queue import HOSTILE, filled
from tests.webui.pages import Parsed, spaced, words
from webui.handlers import DEMO_HANDLERS
from webui.live.instants import format_duration, format_iso, format_utc
from webui.live.job_details import ATTEMPTS_PER_PAGE, build_attempts_page
from webui.live.labels import format_count
from webui.live.snapshots import MAX_RUNNING_JOBS

PATHS = ["/", "/jobs", "/jobs?status=DEAD", "/dead", "/jobs/J1", "/submit"]


@pytest.mark.parametrize("path", PATHS)
def test_every_page_is_whole(live, path) -> None:
    """Well-formed, each id once, whole page and fragment alike, with jobs and without."""
    for _ in range(2):
        html = live.page(path, 404 if path == "/jobs/J1" and not live.store.list_jobs() else 200)
        assert set(Parsed(html).ids.values()) <= {1}
        fragment = live.client.get(f"/live{path}", headers={"HX-Request": "true"}).text
        assert "<html" not in fragment or path == "/submit"
        live.dead(3)
        live.store.submit("mail")
        live.store.poll("worker one", 60_000)
        live.store.submit("invoice", run_at_millis=BEGIN + 5000)


def test_the_overview_says_how_it_stands(live) -> None:
    """Counts, bands, tenants, workers with their leases, and attempts beside jobs."""
    for _ in range(2):
        live.store.complete(live.store.submit("mail"), live.store.poll("w", 1000).token)
    job_id = live.store.submit("mail", tenant="acme", priority=5)
    live.store.poll("worker one", 60_000)
    live.clock.advance(12_000)
    live.store.submit("mail", tenant="bo")
    live.clock.advance(3000)
    text = spaced(live.page())
    assert re.search("What the queue knows 1 pending 1 ready .* 1 running .* 0 dead 2 done 0 cancelled", text)
    assert re.search(rf"Workers 1 working Longest .* worker one working {job_id} mail attempt 1", text)
    assert "45 s of lease left" in text
    assert "H high 1 - 50%" in text
    assert "bo 1 open, oldest ready 3.0 s" in text
    assert "attempts that succeeded 2 of 3 attempts" in text
    assert "jobs done 2 of 2 finished jobs" in text


def test_a_retry_is_backing_off_and_a_job_for_later_is_scheduled(clock) -> None:
    live = Live(JobQueue(clock, RetryPolicy(3, 1000, 60_000)), clock)
    failed = live.store.submit("mail")
    live.store.fail(failed, live.store.poll("w", 1000).token, "no route")
    later = live.store.submit("mail", run_at_millis=BEGIN + 5000)
    jobs = spaced(live.page("/jobs"))
    assert f"{failed} backing off" in jobs
    assert f"{later} scheduled" in jobs
    assert re.search("2 pending 2 scheduled or backing off .* 0 ready", spaced(live.page()))


@pytest.mark.parametrize("path", PATHS)
def test_a_pages_title_comes_before_its_tabs(live, path) -> None:
    live.store.submit("mail")
    assert re.search(r'<div class="head">\s*<h1>[^<]+</h1>\s*<nav class="tabs"', live.page(path))


def test_a_job_that_waits_says_once_for_what(live) -> None:
    """One that is due later says when; a ready one says what comes first."""
    later = live.store.submit("mail", run_at_millis=BEGIN + 61_000)
    assert spaced(live.page(f"/jobs/{later}")).count("due in") == 1
    assert "it is next" in spaced(live.page(f"/jobs/{live.store.submit('mail')}"))


def test_an_error_that_is_over_raises_no_alarm(clock: ManualClock) -> None:
    """A job that failed once and then succeeded shows its old error, but not as one; one that waits does."""
    live = Live(JobQueue(clock, RetryPolicy(3, 0, 0)), clock)
    for _ in range(2):
        job_id = live.store.submit("mail")
        live.store.fail(job_id, live.store.poll("w", 1000).token, "no route to host")
        if job_id == "J1":
            live.store.complete(job_id, live.store.poll("w", 1000).token)
    cells = [a["class"] for a in Parsed(live.page("/jobs")).all("td") if a.get("class", "").startswith("word ")]
    assert cells == ["word error", "word faint"]
    assert "Last error, before it succeeded" in spaced(live.page("/jobs/J1"))
    assert not [a for a in Parsed(live.page("/jobs/J1")).all("pre") if "error" in a["class"].split()]


def test_the_page_of_dead_letters_keeps_itself_up_to_date(live) -> None:
    """It asks for itself like the others."""
    live.dead(1)
    (part,) = (a for _, a in Parsed(live.page("/dead?tenant=default")).elements if a.get("id") == "live")
    assert part["hx-get"] == "/live/dead?tenant=default"


def test_attempts_and_jobs_are_not_mixed_up(clock: ManualClock) -> None:
    """Two succeed at once, one at its third attempt: 3 of 5 attempts, 3 of 3 jobs, nothing dead."""
    live = Live(JobQueue(clock, RetryPolicy(3, 0, 0)), clock)
    for fails in (0, 0, 2):
        live.store.submit("mail")
        for _ in range(fails):
            lease = live.store.poll("w", 1000)
            live.store.fail(lease.job_id, lease.token)
        lease = live.store.poll("w", 1000)
        live.store.complete(lease.job_id, lease.token)
    text = spaced(live.page())
    assert "attempts that succeeded 3 of 5 attempts" in text
    assert "jobs done 3 of 3 finished jobs" in text
    assert "attempts that failed 2 " in text
    assert "0 dead" in text


def test_the_next_hand_outs_are_what_polls_hand_out(live) -> None:
    """The list on the page, then as many polls with the clock standing still."""
    for number in range(30):
        live.store.submit("mail", priority=number % 3 - 1, tenant="abc"[number % 3 or number % 2])
    shown = re.search(r'<ol class="next-up">(.*?)</ol>', live.page(), re.DOTALL)[1]  # type: ignore[index]
    ids = re.findall(r">(J\d+)<", shown)
    assert ids == [lease.job_id for lease in live.store.poll_many("w", 1000, 20)]


def test_a_death_is_as_old_as_it_is(clock: ManualClock) -> None:
    """Its lease ended at 5 s, and the first who looks comes at 60 s: dead for 55 s."""
    live = Live(JobQueue(clock, RetryPolicy(1, 1000, 60_000)), clock)
    live.store.submit("mail")
    live.store.poll("w", 5000)
    clock.advance(60_000)
    assert "out of attempts, 55 s ago" in words(live.page("/jobs"))
    assert "lease expired" in words(live.page("/jobs/J1"))


def test_a_list_loads_no_payload_and_a_page_only_its_beginning(live, monkeypatch: pytest.MonkeyPatch) -> None:
    """50 jobs of 3 MB: the list is small and asks for no payload; the job's page is cut, the file whole."""
    for number in range(50):
        live.store.submit("mail", f"{number:06}" + "x" * 3_000_000)
    asked = []
    payload = live.store.payload
    monkeypatch.setattr(live.store, "payload", lambda job_id: asked.append(job_id) or payload(job_id))  # type: ignore[func-returns-value]
    began = time.process_time()
    html = live.page("/jobs")
    assert time.process_time() - began < 1
    assert len(html) < 200_000
    assert asked == []
    page = live.page("/jobs/J7")
    assert 64 * 1024 < len(page) < 64 * 1024 + 40_000
    assert "3,000,006 characters" in page
    answer = live.client.get("/live/jobs/J7/payload")
    assert answer.text == payload("J7")
    assert answer.headers["Content-Disposition"].startswith("attachment")
    assert answer.headers["Content-Type"] == "text/plain; charset=utf-8", "said once"


def test_digits_stay_as_they_are(live) -> None:
    """What is shown and what is downloaded are the payload's own digits."""
    payload = '{"id": 1970670598291982290, "x": 9007199254740993, "d": 0.1, "e": 1e2}'
    live.store.submit("mail", payload)
    assert payload in Parsed(live.page("/jobs/J1")).text
    assert live.client.get("/live/jobs/J1/payload").text == payload


@pytest.mark.slow
def test_a_job_of_ten_thousand_attempts(clock: ManualClock) -> None:
    """Its page is small and quick: the first attempt, the last fifty, and a pager to all others."""
    live = Live(JobQueue(clock, RetryPolicy(10**6, 0, 0)), clock)
    live.store.submit("mail")
    for _ in range(10_000):
        lease = live.store.poll("w", 1000)
        live.store.fail("J1", lease.token, "no route to host, not now and not in a while " * 3)
    began = time.process_time()
    html = live.page("/jobs/J1")
    assert time.process_time() - began < 1
    assert len(html) < 300_000
    text = spaced(html)
    assert "Attempts 10,000" in text
    assert "page 200 of 200" in text
    for token in ("J1:1 ", "J1:9951 ", "J1:10000 "):
        assert token in text
    assert "J1:9950 " not in text
    assert "J1:4951 " in spaced(live.page("/jobs/J1?attempts=100"))
    for page in ("0", "-1", "abc", "9" * 10_000, "NaN", "1e9", "201"):
        assert len(live.page(f"/jobs/J1?attempts={page}")) < 300_000


@pytest.mark.parametrize("total", [0, 1, 49, 50, 51, 100, 101, 149])
def test_pages_of_attempts_leave_none_out(total) -> None:
    """Every attempt is on one page, and the last page is a full one."""
    history = list(range(total))
    pages = build_attempts_page(history, None).pages  # type: ignore[arg-type]
    rows = [row for number in range(1, pages + 1) for row in build_attempts_page(history, number).rows]  # type: ignore[arg-type]
    assert rows == history  # type: ignore[comparison-overlap]
    assert len(build_attempts_page(history, None).rows) == min(total, ATTEMPTS_PER_PAGE)  # type: ignore[arg-type]


def test_lists_are_pages_by_key(live) -> None:
    """Older jobs come after a key, whatever is submitted meanwhile; filters are part of every address."""
    for number in range(120):
        live.store.submit("mail", tenant="ab"[number % 2])
    html = live.page("/jobs?tenant=a")
    seen = []
    while True:
        seen += re.findall(r'id="row-(J\d+)"', html)
        live.store.submit("mail", tenant="a")
        older = re.search(r'href="/live(/jobs\?[^"]+)" rel="next"', html)
        if older is None:
            break
        html = live.page(older[1].replace("&amp;", "&"))
    assert seen == [f"J{n}" for n in range(119, 0, -2)]


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("status=DEAD", ["J2", "J1"]),
        ("status=dead", ["J5", "J4", "J3", "J2", "J1"]),
        ("tenant=bo", ["J4"]),
        ("type=invoice", ["J5"]),
        ("q=route", ["J2", "J1"]),
        ("q=J4", ["J4"]),
        ("q=%20J4%20", ["J4"]),
        ("tenant=bo&status=DEAD", []),
        ("q=" + "x" * 5000, []),
        ("status=PENDING&after=J5", ["J4", "J3"]),
        ("unknown=1", ["J5", "J4", "J3", "J2", "J1"]),
    ],
)
def test_filters_are_addresses(live, query, expected) -> None:
    """What fits is shown, newest first; what makes no sense filters or finds nothing, and is no fault."""
    live.dead(2)
    live.store.submit("mail")
    live.store.submit("mail", tenant="bo")
    live.store.submit("invoice")
    assert re.findall(r'id="row-(J\d+)"', live.page(f"/jobs?{query}")) == expected


@pytest.mark.parametrize("query", ["q=%00", "type=a%00", "tenant=%00&status=DEAD"])
def test_a_filter_that_no_text_could_fit_is_a_friendly_400(live, query) -> None:
    """Were it passed over, more would be shown than was asked for, and perhaps acted on."""
    live.dead(1)
    assert "NUL character" in words(live.page(f"/jobs?{query}", 400))
    answer = live.client.post("/live/dead/confirm", data={"which": "all", "tenant": "\0"})
    assert answer.status_code == 400


@pytest.mark.parametrize(
    "query",
    [
        "after=J",
        "after=5",
        "after=Jx",
        "after=%00",
        "after=J0",
        "after=J01",
        "after=J99999999999999999",
        "after=" + "9" * 10_000,
    ],
)
def test_a_page_that_is_none_is_a_friendly_400(live, query) -> None:
    """With a way on."""
    assert "no such page" in live.page(f"/jobs?{query}", 400)


def test_hostile_text_is_seen_as_text() -> None:
    """On the list and on the job's page, to the letter."""
    live = filled(HOSTILE)
    for path in ("/jobs", "/dead", "/jobs/J1"):
        assert HOSTILE in Parsed(live.page(path)).text
        assert "<script>window" not in live.page(path)
    assert "49" not in words(live.page("/submit"))


def test_instants_are_utc_in_words_and_title(live) -> None:
    """The text is UTC and says so, the machine's form has milliseconds."""
    live.store.submit("mail")
    times = [t for t in Parsed(live.page("/jobs")).all("time") if t["datetime"]]
    assert times[0] == {"datetime": "2021-08-01T13:20:19.000Z", "title": "2021-08-01T13:20:19.000Z"}
    assert "2021-08-01 13:20:19Z" in live.page("/jobs")


@pytest.mark.parametrize(
    ("millis", "text"),
    [
        (0, "1970-01-01 00:00:00Z"),
        (-1, "1969-12-31 23:59:59Z"),
        (2**53 - 1, "9007199254740991 ms"),
        (-(2**53) + 1, "-9007199254740991 ms"),
    ],
)
def test_every_instant_can_be_shown(live, millis, text) -> None:
    """Also where the calendar ends."""
    assert format_utc(millis) == text
    assert format_iso(millis) == "" or format_iso(millis).endswith("Z")
    live.store.submit("mail", run_at_millis=millis)
    assert text in live.page("/jobs/J1")


@pytest.mark.parametrize(
    ("millis", "words_"),
    [
        (0, "0.0 s"),
        (-1500, "-1.5 s"),
        (9999, "9.9 s"),
        (59_999, "59 s"),
        (60_000, "1 min"),
        (61_000, "1 min 1 s"),
        (3_600_000, "1 h"),
        (90_000_000, "1 d 1 h"),
    ],
)
def test_durations_have_two_units(millis, words_) -> None:
    """The two largest, and no zero."""
    assert format_duration(millis) == words_


def test_large_counts_are_capped() -> None:
    """Nobody reads the digits of a million, and a store need not count them."""
    assert [format_count(n) for n in (0, 1234, 100_000, 100_001)] == ["0", "1,234", "100,000", "100,000+"]


def test_a_type_that_no_worker_takes_is_named(live) -> None:
    """But not a new job, nor a type that runs, has just succeeded, or that a worker asks for."""
    live.store.submit_many(["runs", "short", "runs", "short", "asked", "<b>maiil"])
    live.store.poll("w", 60_000)
    live.store.complete("J2", live.store.poll("w", 60_000).token)
    live.service.workers.record_served_types(["asked"])
    assert "no worker has taken" not in live.page()
    live.clock.advance(5000)
    assert "in the last minute. <b>maiil, such as J6 Check that the type" in spaced(live.page())
    assert "but no worker has taken type <b>maiil" in spaced(live.page("/jobs/J6"))


ENDINGS = {
    "fails": lambda queue, lease: queue.fail(lease.job_id, lease.token),
    "dies": lambda queue, lease: queue.fail(lease.job_id, lease.token, permanent=True),
    "is released": lambda queue, lease: queue.release(lease.job_id, lease.token),
    "succeeds": lambda queue, lease: queue.complete(lease.job_id, lease.token),
    "expires": lambda *_: None,
    "is cancelled later": lambda queue, lease: (queue.release(lease.job_id, lease.token), queue.cancel("J1")),
}


@pytest.mark.parametrize("ending", ENDINGS)
def test_a_type_counts_as_taken_for_a_minute_after_any_attempt(each_live, ending) -> None:
    """The attempt is that of the oldest job, and no page was open during it."""
    live = each_live
    live.store.submit_many(["mail", "mail", "maiil", *["mail"] * 60])
    lease = live.store.poll("w", 1000)
    live.clock.advance(1000 if ending == "expires" else 1)
    ENDINGS[ending](live.store, lease)

    live.clock.advance(59_999)
    assert "in the last minute. maiil, such as J3 Check" in spaced(live.page())
    assert "no worker has taken" not in live.page("/jobs/J2")
    live.clock.advance(1)
    assert "in the last minute. mail, such as" in spaced(live.page())


def test_a_cancel_a_missed_deadline_or_a_redrive_is_no_sign_of_a_worker(each_live) -> None:
    live = each_live
    live.store.submit_many(["maiil", {"type": "maiil", "deadline_millis": live.clock.now() + 1}, "maiil"])
    live.clock.advance(5000)
    live.store.cancel("J1")
    live.store.redrive("J2", actor="bo", note="", deadline_millis=live.clock.now() + 9000)
    assert "in the last minute. maiil, such as J3" in spaced(live.page())


@pytest.mark.parametrize("is_taken", [True, False])
def test_a_pruned_job_is_a_sign_of_a_worker_only_if_an_attempt_has_started(live, is_taken) -> None:
    live.store.submit_many(["mail", "mail", "maiil", "maiil"])
    live.clock.advance(5000)
    live.page()
    if is_taken:
        live.store.complete("J1", live.store.poll("w", 1000).token)
    else:
        live.store.cancel("J1")
    live.store.prune(keep=0)
    live.store.cancel("J3")
    text = spaced(live.page())
    assert ("mail, such as J2" in text, "maiil, such as J4" in text) == (not is_taken, True)


def test_a_job_is_next_only_for_a_worker_of_its_type(live) -> None:
    job_id = live.store.submit("maiil")
    assert "it is next for a worker that takes type maiil" in spaced(live.page(f"/jobs/{job_id}"))


def test_a_jobs_page_shows_its_traceback_as_text(live) -> None:
    """Beside the error, which stays as it was reported."""
    job_id = live.store.submit("mail")
    live.store.fail(job_id, live.store.poll("w", 1000).token, "KeyError", traceback="line 2, in <module>")
    assert "Traceback of the last reported failure line 2, in <module>" in spaced(live.page(f"/jobs/{job_id}"))


def test_a_hung_job_is_found_behind_many_newer_ones(each_live) -> None:
    """More are running than a snapshot or a page of the list has."""
    live = each_live
    live.store.submit_many(["mail"] * (MAX_RUNNING_JOBS + 1))
    hung = live.store.poll("anna", 500_000)
    live.clock.advance(480_000)
    live.store.renew("J1", hung.token, 30_000)
    live.store.poll_many("anna", 30_000, 4)
    assert "J1 mail attempt 1, running for 8 min, 30 s of lease left" in spaced(live.page())
    assert "held by anna, running for 8 min, 30 s of lease left" in spaced(live.page("/jobs?status=RUNNING"))

    live.store.poll_many("bo", 30_000, MAX_RUNNING_JOBS)
    for path in ("/", "/jobs?status=RUNNING"):
        assert "Longest running in the queue: J1, for 8 min" in words(live.page(path))


def test_the_forms_default_type_is_the_demos(live):
    """A real handler must not get a job from someone who only tries the form."""
    assert re.search(r'name="type" value="(.*?)"', live.page("/submit"))[1] in DEMO_HANDLERS
