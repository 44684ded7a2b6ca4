"""The defaults of `JobQueue` and `RetryPolicy`, and the errors for common constructor mistakes."""

from typing import Any

import pytest

from jobqueue import JobQueue, ManualClock, RetryPolicy, SystemClock


def test_each_field_of_a_policy_has_its_own_default() -> None:
    assert RetryPolicy() == RetryPolicy(5, 1000, 60_000)
    assert RetryPolicy(max_attempts=2) == RetryPolicy(2, 1000, 60_000)
    assert RetryPolicy(base_backoff_millis=7) == RetryPolicy(5, 7, 60_000)
    assert RetryPolicy(max_backoff_millis=2000) == RetryPolicy(5, 1000, 2000)


def test_a_queue_defaults_to_the_system_clock_five_attempts_and_strict_priority(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(SystemClock, "now", lambda _: 777)
    queue = JobQueue()
    job_ids = [queue.submit("mail", priority=priority) for priority in (5, 4, 3, 2, 1, 0)]

    assert queue.next_up(6) == job_ids
    assert (queue.view("J1").submitted_at, queue.max_attempts) == (777, 5)


@pytest.mark.parametrize(
    ("arguments", "advice"),
    [
        ((RetryPolicy(),), r"time: expected a clock.* found RetryPolicy; .*policy=RetryPolicy\(\)"),
        ((RetryPolicy(), ManualClock()), "time: expected a clock.* found RetryPolicy"),
        ((0,), "time: expected a clock.* found int"),
        ((ManualClock,), r"write ManualClock\(\)"),
        ((SystemClock,), r"write SystemClock\(\)"),
        (("sqlite:///jobs.db",), r"call open_queue\(url\)"),
        ((ManualClock(), RetryPolicy), "policy: expected a RetryPolicy, found RetryPolicy itself"),
    ],
)
def test_a_wrong_constructor_argument_gets_a_helpful_type_error(
    arguments: tuple[Any, ...], advice: str
) -> None:
    with pytest.raises(TypeError, match=advice):
        JobQueue(*arguments)


def test_a_class_with_a_static_now_method_works_as_a_clock() -> None:
    class Noon:
        @staticmethod
        def now() -> int:
            return 12

    queue = JobQueue(Noon)
    assert queue.view(queue.submit("mail")).submitted_at == 12
