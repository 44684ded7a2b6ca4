"""JSON payloads and results, a retry at a chosen time, and tracebacks."""

import pytest

from jobqueue import Jitter, JobQueue, RetryPolicy

pytestmark = pytest.mark.over_http


def test_a_dict_or_list_is_stored_as_json_text(one_try):
    text = '{"1":null,"a":[1.5,"é\\\\u0000"],"b":true}'
    value = {"b": True, "a": (1.5, "é\\u0000"), 1: None}
    one_try.submit_once("k", "mail", value)
    assert one_try.submit_once("k", "mail", dict(reversed(value.items()))).replayed
    assert one_try.submit_once("k", "mail", text).replayed
    one_try.submit_many([{"type": "mail", "payload": []}])
    one_try.submit("mail", {})
    one, two, three = one_try.poll_many("w", 1000, 3)
    assert (one.payload, two.payload, three.payload) == (text, "[]", "{}")
    one_try.complete("J1", one.token, value)
    one_try.complete_many([("J2", two.token, [])])
    assert (one_try.view("J1").result, one_try.view("J2").result) == (text, "[]")


def test_a_payload_or_result_that_cannot_be_stored_as_json_is_refused(queue):
    """The bad values are a set, infinity, a NUL, a lone surrogate, and two keys that collide in JSON."""
    queue.submit("mail")
    token = queue.poll("w", 1000).token
    wrong = [[float("inf")], {"a": "\\\0"}, {"\ud800": 1}, {1: 1, "1": 2}]
    for value, error in [([{1}], TypeError), *((value, ValueError) for value in wrong)]:
        with pytest.raises(error, match=r"^payload"):
            queue.submit("mail", value)
        with pytest.raises(error, match=r"^result"):
            queue.complete("J1", token, value)
    assert queue.submit("mail") == "J2"


def test_retry_after_overrides_the_backoff_but_not_the_dead_letter_rules(make_queue, clock):
    """J1 still runs out of attempts, J3's retry would miss its deadline, and J4's failure is permanent."""
    queue = make_queue(clock, RetryPolicy(2, 1000, 2000), jitter=Jitter.full())
    queue.submit_many(["mail", "mail", {"type": "mail", "deadline_millis": 105}, "mail"])
    one, two, three, four = queue.poll_many("w", 1000, 4)
    clock.advance(5)
    queue.fail("J1", one.token, "429", retry_after_millis=0)
    queue.fail_many([("J2", two.token, "429", False, 90_000), ("J3", three.token, "429", False, 100)])
    queue.fail("J4", four.token, permanent=True, retry_after_millis=1)
    assert [queue.view(job_id).next_run_at for job_id in ("J1", "J2")] == [5, 90_005]
    queue.fail("J1", queue.poll("w", 1000).token, retry_after_millis=0)
    assert [view.dead_reason for view in queue.dead_letters()] == [
        "attempts_exhausted",
        "deadline",
        "permanent",
    ]


def test_the_retry_after_of_fail_many_is_the_default_for_its_items(queue):
    queue.submit_many(["mail"] * 2)
    one, two = queue.poll_many("w", 1000, 2)
    items = [("J1", one.token, "429"), ("J2", two.token, "429", False, 0)]
    for millis, error in ((1.0, TypeError), (-1, ValueError)):
        with pytest.raises(error, match=r"^retry_after_millis"):
            queue.fail_many(items, retry_after_millis=millis)
    assert queue.fail_many(items, retry_after_millis=90_000) == [None, None]
    assert [queue.view(job_id).next_run_at for job_id in ("J1", "J2")] == [90_000, 0]


def test_retry_after_is_checked_before_anything_changes(queue):
    queue.submit("mail")
    token = queue.poll("w", 1000).token
    for millis, error in ((True, TypeError), (1.0, TypeError), (-1, ValueError), (2**53, ValueError)):
        with pytest.raises(error, match=r"^retry_after_millis"):
            queue.fail("J1", token, retry_after_millis=millis)
    assert isinstance(queue.fail_many([("J1", token, "x", False, -1)])[0], ValueError)
    assert queue.view("J1").status == "RUNNING"


def test_a_traceback_is_kept_beside_the_error_until_the_next_reported_failure(queue, clock):
    queue.submit("mail")
    queue.fail("J1", queue.poll("w", 10).token, KeyError("to"), retry_after_millis=0, traceback="line 1\0")
    assert queue.view("J1").last_error == queue.history("J1")[0].error == "KeyError: 'to'"
    queue.poll("w", 10)
    clock.advance(5000)
    assert queue.traceback("J1") == "line 1\N{REPLACEMENT CHARACTER}"
    queue.fail("J1", queue.poll("w", 10).token)
    assert queue.traceback("J1") is None


def test_a_queue_in_memory_refuses_a_connection(clock):
    queue = JobQueue(clock, RetryPolicy(1, 0, 0))
    with pytest.raises(ValueError, match="in memory"):
        queue.submit("mail", connection=object())
    assert queue.list_jobs() == []
