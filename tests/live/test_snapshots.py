"""Open pages stay up to date at a small cost: snapshots, the last five minutes, and streams of changes."""

from __future__ import annotations

import re
import socket
import threading
import time
from contextlib import closing, contextmanager
from itertools import pairwise
from typing import TYPE_CHECKING, Any

import pytest

from jobqueue import JobQueue, ManualClock, MonotonicClock, RetryPolicy, open_queue
from tests.live.conftest import BEGIN, Live
from tests.patience import PATIENCE, until
from tests.webui.pages import spaced, words
from webui.live.recent import RecentActivity
from webui.live.trend import Sample, build_trend_charts
from webui.serving.server import listen, serve_in_background

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path


def test_figures_that_take_long_are_asked_for_rarely(
    clock: ManualClock, store: JobQueue, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each takes 3 s: after one, 12 s are left to others, and lists tell the time all the same."""

    class Slow:
        at = 0

        def now(self):
            return self.at

    live, asked, slow = Live(store, clock, monotonic=Slow(), tick_millis=1000), [], Slow
    stats = store.stats

    def counted_stats():
        asked.append(slow.at)
        slow.at += 3000
        return stats()

    monkeypatch.setattr(store, "stats", counted_stats)
    store.submit("mail", run_at_millis=BEGIN + 20_000)
    for slow.at in (0, 5000, 14_999, 15_000):
        live.page()
    assert asked == [0, 15_000]
    clock.advance(5000)
    assert "due in 15 s" in words(live.page("/jobs"))
    assert len(asked) == 2


class Stopwatch:
    """A monotonic clock that only the test moves."""

    at = 0

    def now(self):
        return self.at


def test_a_killed_worker_is_lost_once_its_lease_has_expired(clock: ManualClock) -> None:
    """Until then it works as far as anybody can know; afterwards it is not counted as idle."""
    watch = Stopwatch()
    live = Live(JobQueue(clock, RetryPolicy(3, 1000, 60_000)), clock, monotonic=watch)
    live.store.submit("mail")
    live.store.poll("anna", 5000)
    assert "Workers 1 working" in spaced(live.page())
    clock.advance(5000)
    watch.at += 5000
    assert "Workers 1 lost anna lost Its lease on J1 expired without a report." in spaced(live.page())
    live.store.submit("mail", priority=9)
    live.store.poll("anna", 5000)
    assert "Workers 1 working" in spaced(live.page()), "it lives after all"
    watch.at += 15 * 60_000
    clock.advance(5000)
    live.page()
    watch.at += 15 * 60_000
    assert "No worker holds a lease" in spaced(live.page())


def test_nobody_is_told_to_start_a_worker_that_may_be_running(store: JobQueue, clock: ManualClock) -> None:
    """An idle worker leaves no trace in the store. One that polls through the server does."""
    live = Live(store, clock)
    store.poll("anna", 5000)
    page = spaced(live.page())
    assert "An idle worker that uses the database directly" in page
    assert "If no worker is running yet, start one" in page

    live.service.workers.record_worker("bo", polls=True)
    page = spaced(live.page())
    assert "Workers 1 idle" in page
    assert "jobkit worker" not in page


def test_a_worker_between_jobs_is_idle_and_keeps_its_place(store: JobQueue, clock: ManualClock) -> None:
    """A worker that uses the store directly is silent only once it leaves ready jobs alone."""
    watch = Stopwatch()
    live = Live(store, clock, monotonic=watch)
    store.submit("mail")
    store.submit("mail")
    lease = store.poll("anna", 5000)
    store.poll("bo", 60_000)
    live.page()
    store.complete("J1", lease.token)
    assert re.search("1 working, 1 idle Longest .* anna idle Last job .* bo working", spaced(live.page()))
    watch.at = 30_000
    assert "anna no job Last job 30 s ago." in spaced(live.page())
    store.submit("mail")
    clock.advance(5000)
    assert "anna silent Last job 30 s ago, although jobs are ready." in spaced(live.page())


def test_a_lost_worker_names_who_took_over(clock: ManualClock) -> None:
    """Even if the second attempt began and ended between two snapshots."""
    live = Live(JobQueue(clock, RetryPolicy(3, 0, 0)), clock)
    live.store.submit("mail")
    live.store.poll("anna", 5000)
    live.page()
    clock.advance(5000)
    assert "No takeover has been seen yet." in spaced(live.page())
    live.store.complete("J1", live.store.poll("bo", 5000).token)
    assert "expired without a report. bo took over the job." in spaced(live.page())


def test_shares_are_sampled_from_other_processes(tmp_path: Path, clock: ManualClock) -> None:
    """Each lease counts once, however many snapshots see it."""
    url, policy = f"sqlite:///{tmp_path / 'jobs.db'}", RetryPolicy(3, 0, 0)
    with closing(open_queue(url, clock, policy)) as board, closing(open_queue(url, clock, policy)) as worker:
        live = Live(board, clock)
        for priority in (5, 5, 5, -5):
            worker.submit("mail", priority=priority)
            worker.poll("w", 5000)
            page = spaced(live.page())
    assert re.search("H high .* 75% N normal .* 0% L low .* 25% .* the last 4 leases", page)


def test_a_worker_that_polls_here_is_idle_and_then_silent(store: JobQueue, clock: ManualClock) -> None:
    """It is seen without a lease as long as it polls; 30 s without a poll are too long for one that lives."""
    watch = Stopwatch()
    live = Live(store, clock, monotonic=watch)
    live.service.workers.record_worker("bob", polls=True)
    watch.at = 29_999
    assert "Workers 1 idle bob idle Last poll 29 s ago." in spaced(live.page())
    watch.at = 30_000
    assert "Workers 1 silent bob silent Last seen 30 s ago." in spaced(live.page())


def test_shares_are_shown_where_they_are_known(live) -> None:
    """Other processes count their own hand-outs: no column of dashes until this server hands one out."""
    assert "actual" not in spaced(live.page()).partition("The actual shares will appear")[0]
    live.store.submit("mail")
    live.store.poll("w", 1000)
    assert "target actual" in spaced(live.page())


def test_fifty_viewers_are_one_query_each_tick(clock, store, monkeypatch: pytest.MonkeyPatch) -> None:
    """All pages within a tick are drawn from one snapshot; after a tick, from the next."""
    watch = Stopwatch()
    live, asked = Live(store, clock, monotonic=watch, tick_millis=1000), []
    stats = store.stats
    monkeypatch.setattr(store, "stats", lambda: asked.append(1) or stats())  # type: ignore[func-returns-value]
    for _ in range(50):
        live.page()
        live.page("/jobs")
    assert len(asked) == 1
    watch.at = 1000
    live.page()
    assert len(asked) == 2


def test_the_news_say_who_lost_a_job_and_who_has_it_now(clock: ManualClock) -> None:
    """Successes add up in one line; a failure, an expiry and the next holder have lines of their own."""
    queue: Any = JobQueue(clock, RetryPolicy(3, 0, 0))
    recent = RecentActivity(queue.history)

    def look() -> None:
        recent.record_snapshot(queue.stats(), queue.list_jobs(status="RUNNING"))

    look()
    for _ in range(2):
        queue.complete(queue.submit("mail"), queue.poll("w", 1000).token)
        look()
    queue.submit("mail")
    queue.poll("anna", 5000)
    look()
    clock.advance(5000)
    look()
    lease = queue.poll("bo", 5000)
    look()
    queue.fail("J3", lease.token, "no route to host")
    look()
    assert [line.text for line in reversed(recent.feed.lines)] == [
        "2 done",
        "anna's lease on J3 expired",
        "bo took over J3 from anna",
        "J3 failed on bo: no route to host",
    ]


def test_what_happened_while_nobody_looked_is_not_dated_now(clock: ManualClock) -> None:
    queue: Any = JobQueue(clock, RetryPolicy(2, 0, 0))
    recent = RecentActivity(queue.history)
    began_at = clock.now()
    queue.submit("mail")
    queue.poll("anna", 5000)
    recent.record_snapshot(queue.stats(), queue.list_jobs(status="RUNNING"))
    clock.advance(7000)
    queue.fail("J1", queue.poll("bo", 5000).token)
    clock.advance_to(began_at + 3_600_000)
    recent.record_snapshot(queue.stats(), [])
    queue.complete(queue.submit("mail"), queue.poll("bo", 1000).token)
    recent.record_snapshot(queue.stats(), [])
    assert [(line.at - began_at, line.text) for line in reversed(recent.feed.lines)] == [
        (5000, "anna's lease on J1 expired"),
        (7000, "bo took over J1 from anna"),
        (3_600_000, "1 failed in the 1 h since the last update"),
        (3_600_000, "1 job became a dead letter in the 1 h since the last update"),
        (3_600_000, "1 done"),
    ]


def test_many_failures_are_counted_and_not_looked_up(live: Live, monkeypatch: pytest.MonkeyPatch) -> None:
    """A tick in which fifty jobs fail costs no look at each."""
    live.page()
    for _ in range(50):
        live.store.submit("mail")
    leases = live.store.poll_many("w", 60_000, 50)
    live.page()
    monkeypatch.setattr(live.store, "history", None)
    for lease in leases:
        live.store.fail(lease.job_id, lease.token)
    assert "50 failed" in live.page()
    assert '<a href="/live/dead">50 jobs became dead letters</a>' in live.page()


def test_the_picture_begins_with_the_first_snapshot() -> None:
    """Nobody knows how many jobs waited before; two snapshots of one instant are no picture."""
    samples = [Sample(BEGIN + 1000 * second, 2 * second, 0, 8 - second // 15) for second in range(61)]
    trend = build_trend_charts(samples, BEGIN + 60_000)
    assert trend is not None
    assert trend.summary == "The peaks were 2.0 done and 0.0 failed attempts per second, and 8 pending jobs."
    assert (trend.top_rate, trend.top_pending, trend.ticks[1:]) == (2, 10, ("30 s ago", "now"))
    assert trend.pending.startswith("M0 100L0 20.0L")
    assert trend.pending.endswith("L600 60.0V100z")
    assert trend.gaps == ""
    assert build_trend_charts(samples[:1] * 2, BEGIN) is None


def watched(first, last, *, done, pending):
    return [Sample(BEGIN + 1000 * second, done, 0, pending) for second in range(first, last + 1)]


def test_nothing_is_drawn_where_no_page_was_open():
    """Watched for 10 s, away for 40 s while 500 jobs were done and 120 came, and watched for 10 s."""
    trend = build_trend_charts(
        watched(0, 10, done=0, pending=0) + watched(50, 60, done=500, pending=120), BEGIN + 60_000
    )
    assert trend.gaps == "M100 0H500V100H100z"
    points = [(int(x), float(y)) for x, y in re.findall(r"L(\d+) ([\d.]+)", trend.pending)]
    assert {(x <= 100, x >= 500, y) for x, y in points} == {(True, False, 100), (False, True, 40)}
    assert trend.summary.startswith("The peaks were 0.0 done")
    assert trend.summary.endswith("wasn't recorded.")


@pytest.mark.parametrize("earlier", [-780, 30, 7200], ids=["long ago", "one look", "the clock went back"])
def test_the_picture_begins_again_after_samples_that_it_cant_place(earlier):
    before = watched(earlier, earlier + 10 * (earlier != 30), done=0, pending=0)
    now = watched(50, 60, done=500, pending=120)
    assert build_trend_charts(before + now, BEGIN + 60_000) == build_trend_charts(now, BEGIN + 60_000)
    assert build_trend_charts(before + now[:1], BEGIN + 50_000) is None


def test_the_page_names_a_gap(live, clock):
    live.store.submit("mail")
    for millis, has_gap in ((0, False), (1000, False), (60_000, True), (1000, True)):
        clock.advance(millis)
        assert ("not recorded</span>" in live.page()) == has_gap


SOON = 25  # seconds; the server drops an idle connection after 30


def opened(port):
    """Return a connection that has asked for the stream and got its first bytes."""
    connection = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE)
    connection.sendall(b"GET /live/stream HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n")
    head = b""
    while b"\r\n\r\n" not in head:
        head += connection.recv(4096)
    return connection, head


@contextmanager
def served(store: JobQueue, clock: ManualClock, most_streams) -> Iterator[Any]:
    """Serve pages that tick fast and have room for so many streams, at a port."""
    live = Live(store, clock, monotonic=MonotonicClock(), tick_millis=20, most_streams=most_streams)
    live.app.extensions["service"] = live.service
    with closing(listen("127.0.0.1", 0)) as sock, serve_in_background(live.app, sock):
        yield live, sock.getsockname()[1]
        live.service.health.stop()


@pytest.fixture
def quick(store: JobQueue, clock: ManualClock) -> Iterator[Any]:
    """Return pages with room for ten streams."""
    with served(store, clock, 10) as found:
        yield found


def test_a_change_is_reported_at_the_next_tick(quick) -> None:
    """So is the first tick, since the page is older than its stream; without a change, only a comment."""
    live, port = quick
    connection, head = opened(port)
    with connection:
        assert b"200 OK" in head
        assert b"Content-Type: text/event-stream" in head
        assert b"X-Accel-Buffering: no" in head
        assert b"Cache-Control: no-store" in head
        read = b""
        while b": nothing new" not in read:
            read += connection.recv(4096)
        assert (head + read).count(b"data:") == 1
        live.store.submit("mail", run_at_millis=live.clock.now() + 10_000)
        read = b""
        while b"data:" not in read:
            read += connection.recv(4096)
        assert b"data: 1627824019000\n\n" in read


@pytest.mark.slow
@pytest.mark.parametrize("hundreds", [2, pytest.param(10, marks=pytest.mark.long)])
def test_streams_that_are_dropped_leave_nothing(store: JobQueue, clock: ManualClock, hundreds: int) -> None:
    """No thread, no place taken: what is closed is noticed at the next beat, without any event."""
    with served(store, clock, 100) as (live, port):
        opened(port)[0].close()
        until(lambda: live.service.streams.open == 0, SOON)
        threads = threading.active_count()
        for _ in range(hundreds):
            connections = [opened(port) for _ in range(100)]
            assert all(b"200 OK" in head for _, head in connections)
            for connection, _ in connections:
                connection.close()
            until(lambda: live.service.streams.open == 0, SOON)
        until(lambda: threading.active_count() <= threads)


def test_there_is_room_for_so_many(quick) -> None:
    """The eleventh is a 503 with a time to come again; when one leaves, there is room."""
    live, port = quick
    kept = [opened(port)[0] for _ in range(10)]
    late, head = opened(port)
    assert b"503" in head.split(b"\r\n")[0]
    assert b"Retry-After: 5" in head
    late.close()
    for connection in kept:
        connection.close()
    until(lambda: live.service.streams.open == 0, SOON)
    connection, head = opened(port)
    assert b"200 OK" in head
    connection.close()


def test_streams_end_with_the_program(quick) -> None:
    """Whoever listens hears the end at once."""
    live, port = quick
    connection, _ = opened(port)
    with connection:
        live.service.health.stop()
        connection.settimeout(SOON)
        while connection.recv(4096):
            pass
    until(lambda: live.service.streams.open == 0, SOON)


def test_a_head_takes_no_place(live) -> None:
    """Nor does an answer that nobody reads."""
    live.client.head("/live/stream").close()
    live.client.get("/live/stream", buffered=False).close()
    assert live.service.streams.open == 0


def test_many_listeners_are_one_query_each_tick(quick, monkeypatch: pytest.MonkeyPatch) -> None:
    """Ten streams over many ticks ask for the figures about once a tick, and not ten times."""
    live, port = quick
    asked, stats = [], live.store.stats
    monkeypatch.setattr(live.store, "stats", lambda: asked.append(time.monotonic()) or stats())  # type: ignore[func-returns-value]
    connections = [opened(port)[0] for _ in range(10)]
    until(lambda: len(asked) >= 30)
    gaps = sorted(b - a for a, b in pairwise(asked))
    assert gaps[0] >= 0.015
    for connection in connections:
        connection.close()
    until(lambda: live.service.streams.open == 0, SOON)
