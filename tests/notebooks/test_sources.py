"""The helpers take a queue: they change nothing in it, and draw only what it knows."""

from contextlib import suppress
from random import Random
from types import SimpleNamespace

import lesson
import pytest
from lesson.sources import read_event_history

from jobqueue import EventLog, JobQueue, JobQueueError, ManualClock, RetryPolicy, open_queue

POLICY = RetryPolicy(3, 200, 60_000)


def after_random_calls(seed, log):
    random = Random(seed)  # noqa: S311
    clock = ManualClock()
    queue = JobQueue(clock, POLICY, log=log)
    for deadline in (None, None, 1500):
        queue.submit("mail", run_at_millis=random.choice([None, 300]), deadline_millis=deadline)
    for _ in range(random.randrange(50)):
        lease = queue.poll("A", 400) if random.random() < 0.7 else None
        clock.advance(random.choice([0, 100, 300]))
        if lease and random.random() < 0.8:
            random.choice([queue.fail] * 8 + [queue.release, queue.complete])(lease.job_id, lease.token)
        job = queue.view(random.choice(["J1", "J2", "J3"]))
        with suppress(JobQueueError):
            queue.redrive(job.id, actor="ada", note="again", deadline_millis=job.deadline and clock.now() + 700)
    return queue


@pytest.mark.slow
def test_without_a_log_every_attempt_is_drawn_and_no_wait_is_invented():
    kinds = set()
    for seed in range(300):
        whole = read_event_history(after_random_calls(seed, EventLog())).timeline()
        rebuilt = read_event_history(after_random_calls(seed, None)).timeline()
        attempts = [
            {(bar.token, bar.start, bar.end, bar.outcome) for bar in run.bars} for run in (whole, rebuilt)
        ]
        assert attempts[0] == attempts[1]
        for job, logged in zip(rebuilt.jobs, whole.jobs, strict=True):
            assert job.ending == logged.ending, seed
            assert set(job.gaps) <= set(logged.gaps), seed
            kinds |= {gap.kind for gap in job.gaps}
    assert kinds == {"scheduled", "backoff", "ready", "dead"}


@pytest.mark.parametrize("has_log", [False, True])
def test_a_queue_is_drawn_up_to_its_clock_and_nothing_is_settled(has_log):
    clock = ManualClock()
    queue = JobQueue(clock, POLICY, log=EventLog() if has_log else None)
    assert "no jobs" in lesson.timeline(queue).text
    assert "no jobs" in lesson.scene(queue).text
    queue.submit("mail")
    queue.poll("A", 5000)
    clock.advance(9000)
    assert lesson.timeline(queue, by="band").text.startswith("Timeline until 9.0 s: A holds J1 from 0.0 s")
    assert "will notice that on its next call" in lesson.timeline(queue).text
    assert "It's 9" in lesson.scene(queue, A="frozen").text
    assert queue.sweep() == 1


def test_a_wall_clock_counts_from_the_first_event():
    queue = JobQueue(SimpleNamespace(now=lambda: 1_800_000_000_000), POLICY)
    queue.submit("mail")
    queue.poll("A", 5000)
    assert "from 0.0 s, attempt 1, token J1:1, lease until 5.0 s" in lesson.timeline(queue).text


def test_a_queue_in_a_database_needs_a_log(tmp_path):
    url = f"sqlite:///{tmp_path}/jobs.db"
    with open_queue(url) as queue, pytest.raises(TypeError, match=r"open_queue\(..., log="):
        lesson.timeline(queue)
    clock = ManualClock(1000)
    with open_queue(url, clock, log=EventLog()) as queue:
        queue.submit("mail")
        clock.advance(2000)
        assert lesson.timeline(queue).text.startswith("Timeline until 3.0 s")
