"""`list_jobs` with its filters and pages, and the metrics of `stats`."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from jobqueue import EventLog, JobQueue, ManualClock, RetryPolicy, WeightedBands, store
from tests.contract.observations import fill_bands, outcome, polled, queue_with_bands, submit_as
from tests.contract.together import run_together

if TYPE_CHECKING:
    from collections.abc import Callable


def ids(views):
    return [view.id for view in views]


@pytest.fixture
def mixed_queue(one_try: JobQueue):
    """Return a queue with J1 succeeded, J2 dead, J3 cancelled, J4 running, and J5 and J6 pending."""
    for status in ("SUCCEEDED", "DEAD", "CANCELLED", "RUNNING"):
        submit_as(one_try, status)
    one_try.submit_once("Order-7", "Fax", tenant="acme", priority=3)
    one_try.submit("mail", "a secret", tenant="acme")
    return one_try


def test_list_jobs_returns_views_newest_first(mixed_queue) -> None:
    page = mixed_queue.list_jobs()
    assert ids(page) == ["J6", "J5", "J4", "J3", "J2", "J1"]
    assert page == [mixed_queue.view(view.id) for view in page]


def test_paging_lists_each_job_once_while_new_jobs_arrive(one_try: JobQueue) -> None:
    for _ in range(23):
        one_try.submit("mail")
    found, after = [], None
    while page := one_try.list_jobs(limit=5, after=after):
        found += ids(page)
        after = page[-1].id
        one_try.submit("mail")
    assert found == [f"J{number}" for number in range(23, 0, -1)]


def test_a_page_can_start_after_a_deleted_job(make_queue: Callable[..., JobQueue], clock: ManualClock) -> None:
    queue = make_queue(clock, RetryPolicy(1, 0, 0), keep_finished=0)
    for _ in range(3):
        queue.submit("mail")
    queue.cancel("J2")
    assert ids(queue.list_jobs(after="J2")) == ["J1"]


@pytest.mark.each_over_stores
@pytest.mark.parametrize(
    ("filters", "expected"),
    [
        ({"status": "PENDING"}, ["J6", "J5"]),
        ({"status": "DEAD"}, ["J2"]),
        ({"type": "mail", "tenant": "acme"}, ["J6"]),
        ({"type": "MAIL"}, []),
        ({"tenant": "acme", "after": "J6"}, ["J5"]),
        ({"q": "J3"}, ["J3"]),
        ({"q": "j"}, ["J6", "J5", "J4", "J3", "J2", "J1"]),
        ({"q": "FAX"}, ["J5"]),
        ({"q": "acm"}, ["J6", "J5"]),
        ({"q": "order-"}, ["J5"]),
        ({"q": "boom"}, ["J2"]),
        ({"q": "secret"}, []),
        ({"q": "%"}, []),
        ({"q": "acm", "status": "RUNNING"}, []),
    ],
)
def test_list_jobs_applies_its_filters(mixed_queue, filters, expected) -> None:
    """`q` searches the id, type, tenant, request key and last error, but never the payload."""
    assert ids(mixed_queue.list_jobs(**filters)) == expected


def test_a_search_for_an_id_finds_only_that_job(one_try: JobQueue) -> None:
    """J10, J11 and J12 also start with "J1"."""
    for _ in range(12):
        one_try.submit("mail")
    assert ids(one_try.list_jobs(q="J1")) == ["J1"]


def test_a_text_search_scans_only_the_newest_jobs_that_pass_the_other_filters(
    one_try: JobQueue, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A search for an id still finds a job of any age."""
    monkeypatch.setattr(store, "MAX_SEARCHED_JOBS", 3)
    for type_ in ("fax", "mail", "fax", "mail", "fax", "mail"):
        one_try.submit(type_)
    assert ids(one_try.list_jobs(q="fax")) == ["J5"]
    assert ids(one_try.list_jobs(q="fax", after="J4")) == ["J3", "J1"]
    assert ids(one_try.list_jobs(q="fax", type="fax")) == ["J5", "J3", "J1"]
    assert ids(one_try.list_jobs(q="J1")) == ["J1"]


def test_a_search_reads_only_the_first_1000_characters_of_an_error(one_try: JobQueue) -> None:
    for text in ("x" * 994 + "needle", "x" * 995 + "needle"):
        one_try.submit("mail")
        lease = polled(one_try)
        one_try.fail(lease.job_id, lease.token, text)
    assert ids(one_try.list_jobs(q="needle")) == ["J1"]


def test_a_search_ignores_the_case_of_each_field(one_try: JobQueue) -> None:
    one_try.submit_once("Order-7", "Fax", tenant="Acme")
    one_try.fail("J1", polled(one_try).token, "Busy")
    for text in ("order", "fax", "acme", "busy"):
        assert ids(one_try.list_jobs(q=text)) == ["J1"], text


def test_a_search_ignores_case_only_for_ascii(one_try: JobQueue) -> None:
    """That way every store gives the same result, whatever its locale."""
    for name in ("\xc4pfel", "\xe4pfel"):
        one_try.submit(name)
    assert ids(one_try.list_jobs(q="\xe4PFEL")) == ["J2"]


def test_list_jobs_first_expires_overdue_leases(one_try: JobQueue, clock: ManualClock) -> None:
    one_try.submit("mail")
    polled(one_try, lease_millis=1000)
    clock.advance_to(1000)
    assert [view.status for view in one_try.list_jobs()] == ["DEAD"]


@pytest.mark.parametrize(
    ("argument", "error"),
    [
        ({"status": "GONE"}, ValueError),
        ({"status": 3}, TypeError),
        ({"type": ""}, ValueError),
        ({"tenant": " "}, ValueError),
        ({"q": "a\0"}, ValueError),
        ({"q": 5}, TypeError),
        ({"after": "J0"}, ValueError),
        ({"after": "1"}, ValueError),
        ({"limit": 0}, ValueError),
        ({"limit": 1001}, ValueError),
        ({"limit": True}, TypeError),
    ],
)
def test_list_jobs_checks_its_arguments(queue: JobQueue, argument, error) -> None:
    with pytest.raises(error, match=next(iter(argument))):
        queue.list_jobs(**argument)


def test_the_stats_of_an_empty_queue_have_zero_counts(queue: JobQueue) -> None:
    stats = queue.stats()
    assert stats.by_status == dict.fromkeys(["PENDING", "RUNNING", "SUCCEEDED", "DEAD", "CANCELLED"], 0)
    assert (stats.running, stats.attempts_started, stats.attempt_amplification) == (0, 0, None)
    assert (stats.dead_ages_millis, stats.refused_tokens) == ((), 0)


def test_jobs_are_counted_by_status_band_tenant_and_type(one_try: JobQueue) -> None:
    """The counts by band, tenant and type include only pending and running jobs."""
    for priority, tenant, type_ in ((2, "a", "mail"), (1, "a", "fax"), (0, "b", "mail"), (-1, "b", "mail")):
        one_try.submit(type_, priority=priority, tenant=tenant)
    one_try.complete("J1", polled(one_try).token)
    polled(one_try)
    one_try.cancel("J4")
    stats = one_try.stats()
    assert {status: n for status, n in stats.by_status.items() if n} == {
        "SUCCEEDED": 1,
        "RUNNING": 1,
        "PENDING": 1,
        "CANCELLED": 1,
    }
    assert stats.by_band == {"H": 1, "N": 1, "L": 0}
    assert (stats.by_tenant, stats.by_type) == ({"a": 1, "b": 1}, {"fax": 1, "mail": 1})
    assert stats.running == 1


def test_the_oldest_ready_age_counts_from_when_the_job_became_ready(
    queue: JobQueue, clock: ManualClock
) -> None:
    queue.submit("mail", priority=1, tenant="a", run_at_millis=-500)
    clock.advance_to(100)
    queue.submit("mail", priority=1, tenant="b", run_at_millis=300)
    queue.submit("mail", tenant="b", run_at_millis=9000)
    clock.advance_to(1000)
    stats = queue.stats()
    assert (stats.at, stats.oldest_ready_millis_by_band) == (1000, {"H": 1000})
    assert stats.oldest_ready_millis_by_tenant == {"a": 1000, "b": 700}
    polled(queue)
    assert queue.stats().oldest_ready_millis_by_tenant == {"b": 700}


def test_attempts_are_counted_by_outcome(queue: JobQueue, clock: ManualClock) -> None:
    """Attempt amplification is the number of attempts started per success: here, five for three."""
    for _ in range(3):
        queue.submit("mail")
    for job_id in ("J1", "J2"):
        queue.complete(job_id, polled(queue).token)
    for instant in (0, 1000):
        clock.advance_to(instant)
        queue.fail("J3", polled(queue).token)
    clock.advance_to(3000)
    queue.complete("J3", polled(queue).token)
    stats = queue.stats()
    assert (stats.attempts_started, stats.attempts_succeeded) == (5, 3)
    assert (stats.attempts_failed, stats.attempts_expired) == (2, 0)
    assert stats.attempt_amplification == 5 / 3
    assert queue.stats() == stats


def test_expiries_are_counted(queue: JobQueue, clock: ManualClock) -> None:
    """All three jobs expire twice, and then J1 succeeds."""
    for _ in range(3):
        queue.submit("mail")
    for instant in (0, 2000):
        clock.advance_to(instant)
        assert len(queue.poll_many("w", 1000, 9)) == 3
    clock.advance_to(5000)
    queue.complete("J1", polled(queue).token)
    stats = queue.stats()
    assert (stats.attempts_started, stats.attempts_expired, stats.attempts_succeeded) == (7, 6, 1)


def test_stats_list_the_ages_of_dead_jobs_oldest_first(one_try: JobQueue, clock: ManualClock) -> None:
    for instant in (0, 300):
        clock.advance_to(instant)
        one_try.submit("mail")
        lease = polled(one_try)
        one_try.fail(lease.job_id, lease.token)
    clock.advance_to(1000)
    assert one_try.stats().dead_ages_millis == (1000, 700)


def test_refused_tokens_are_counted_and_other_refusals_are_not(queue: JobQueue, clock: ManualClock) -> None:
    queue.submit("mail")
    polled(queue, lease_millis=1000)
    outcome(queue.cancel, "J1")
    clock.advance_to(1000)
    outcome(queue.complete, "J1", "J1:1")
    outcome(queue.fail, "J1", "junk")
    assert queue.stats().refused_tokens == 2


def test_a_replayed_queue_has_the_same_stats(queue: JobQueue, clock: ManualClock, log: EventLog) -> None:
    queue.submit("mail")
    queue.renew("J1", polled(queue, lease_millis=1000).token, 1500)
    clock.advance_to(2500)
    outcome(queue.complete, "J1", "J1:1")
    polled(queue)
    assert log.replay().stats() == queue.stats()


def test_stats_show_the_promised_and_the_actual_share_of_each_band(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    """Band H is empty, so N and L get more than the cycle promises them."""
    queue = queue_with_bands(make_queue, clock)
    fill_bands(queue, N=6, L=6)
    assert queue.stats().actual_share == {}
    queue.poll_many("w", 1000, 6)
    stats = queue.stats()
    assert stats.promised_share == {"H": 1 / 2, "N": 1 / 3, "L": 1 / 6}
    assert stats.actual_share == {"H": 0, "N": 4 / 6, "L": 2 / 6}


def test_strict_priority_promises_no_share(queue: JobQueue) -> None:
    queue.submit("mail", priority=4)
    polled(queue)
    assert (queue.stats().promised_share, queue.stats().actual_share) == ({}, {"H": 1, "N": 0, "L": 0})


def test_an_aged_job_counts_in_the_share_of_its_new_band(
    make_queue: Callable[..., JobQueue], clock: ManualClock
) -> None:
    queue = queue_with_bands(make_queue, clock, WeightedBands(aging_millis=1000))
    fill_bands(queue, L=1)
    clock.advance_to(1000)
    polled(queue)
    assert queue.stats().actual_share == {"H": 0, "N": 1, "L": 0}


def test_stats_are_consistent_while_other_threads_work(make_queue, clock) -> None:
    """Three threads run jobs while a fourth reads the stats."""
    queue = make_queue(clock, RetryPolicy(3, 0, 0))

    def work(number):
        if number < 3:
            for _ in range(60):
                queue.submit("mail")
                lease = queue.poll("w", 1000)
                queue.complete(lease.job_id, lease.token)
            return []
        return [queue.stats() for _ in range(60)]

    snapshots = [stats for answers in run_together(4, work) for stats in answers]
    assert len(snapshots) == 60
    for stats in snapshots:
        assert stats.attempts_started - stats.attempts_succeeded == stats.running == stats.by_status["RUNNING"]
        assert stats.by_status["SUCCEEDED"] == stats.attempts_succeeded


def test_the_running_time_counts_from_the_attempts_start_through_renewals(one_try: JobQueue, clock) -> None:
    assert (one_try.stats().longest_running_id, one_try.stats().longest_running_millis) == (None, 0)
    one_try.submit("mail")
    one_try.submit("mail", priority=1)
    clock.advance_to(100)
    hung = polled(one_try, lease_millis=1000)
    clock.advance_to(900)
    polled(one_try, lease_millis=1000)
    one_try.renew("J2", hung.token, 5000)
    clock.advance_to(1500)
    assert (one_try.stats().longest_running_id, one_try.stats().longest_running_millis) == ("J2", 1400)
    assert [view.started_at for view in one_try.list_jobs()] == [100, 900]

    one_try.complete("J2", hung.token)
    assert (one_try.stats().longest_running_id, one_try.view("J2").started_at) == ("J1", None)
