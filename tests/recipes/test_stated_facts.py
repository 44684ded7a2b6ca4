"""What the manual says about other queues, as far as no worker is needed to show it."""

import re
from inspect import signature
from itertools import accumulate
from pathlib import Path
from unittest.mock import Mock

import pytest

from jobqueue.testing import crash_test
from tests.patience import PATIENCE, until
from tests.recipes.blocks import page, printed
from tests.recipes.outage import RECIPE, during_an_outage
from tests.recipes.processes import free_ports
from tests.systems import need_library, need_program
from webui.compare.systems import SYSTEMS

PAGE, CELERY = page("docs/other-queues.md"), page("docs/reference/celery.md")
SYMPTOMS = PAGE.partition("## From symptom to setting")[2].partition("## Celery in production")[0]
FACTS = re.findall(r"^- .*(?:\n  .*)*", SYMPTOMS, re.MULTILINE)
SHOWN_BY = {
    "again after `visibility_timeout`": ["reserved_task", "burst"],
    "longer than `consumer_timeout`": ["consumer_timeout"],
    "acknowledges a task before it runs": ["late_acks_alone"],
    "only a child process dies": ["late_acks_alone"],
    "runs out of retries": ["outage", "stop"],
    "RabbitMQ rejects a task": ["confirmed_submit"],
    "between your commit and your submit": ["crash_after_the_commit"],
    "starts in your own database": ["whole_worker"],
}
"""For each fact whose source is a test, in order: words from the fact, and parts of the names of its tests."""


def test_each_fact_that_is_marked_as_tested_has_a_test():
    sources = "".join(path.read_text(encoding="utf-8") for path in Path(__file__).parent.glob("test_*.py"))
    tests = " ".join(re.findall(r"^def (test_\w+)", sources, re.MULTILINE))
    (number,) = re.findall(r"^(\d+)\. A test in `tests/recipes`", PAGE, re.MULTILINE)
    tested = [fact for fact in FACTS if f"[{number}]" in fact]
    assert [words for words, fact in zip(SHOWN_BY, tested, strict=True) if words not in fact] == []
    assert [name for names in SHOWN_BY.values() for name in names if name not in tests] == []


def test_each_symptom_says_how_it_is_known():
    assert FACTS
    assert [fact for fact in FACTS if not fact.endswith("]</sup>")] == []
    listed = re.findall(r"^(\d+)\. ", PAGE.partition("## Sources")[2], re.MULTILINE)
    assert set(re.findall(r"\[(\d+)\]", PAGE)) == set(listed)


def test_a_crash_after_the_commit_loses_the_job():
    @crash_test(faults=["crash"])
    def commit_and_then_submit(trial):
        orders, jobs = trial.watch([], "orders"), trial.watch([], "jobs")
        trial.run(lambda: (orders.append(17), jobs.append(17)), retry=False)
        assert len(orders) == len(jobs), f"orders: {len(orders)}, jobs: {len(jobs)}"

    assert "orders: 1, jobs: 0" in str(commit_and_then_submit.report().story.failure)


@pytest.mark.slow
def test_the_retries_outlast_an_outage_of_an_hour(monkeypatch):
    """The chance is exact: Celery draws each wait evenly from the whole seconds up to its limit."""
    drawn = Mock(side_effect=lambda end: end - 1)
    monkeypatch.setattr("random.randrange", drawn)
    assert during_an_outage(RECIPE, 3600)[0] == "SUCCESS"
    state, limits = during_an_outage(RECIPE, 10**6)
    assert (state, limits) == ("FAILURE", [60, 120, 240, 480, *[600] * 21])
    assert drawn.called
    chances = [1.0] + [0.0] * 3599  # of having waited so many seconds
    for limit in limits:
        sums = [0.0, *accumulate(chances)]
        chances = [(sums[end + 1] - sums[max(0, end - limit)]) / (limit + 1) for end in range(3600)]
    assert 0 < sum(chances) < 1 / 1000


@pytest.mark.slow
def test_five_quick_retries_or_none_give_up_in_an_outage_of_a_minute(monkeypatch):
    monkeypatch.setattr("random.randrange", lambda end: end - 1)
    quick = re.sub(r"retry_backoff=.*\)", re.search(r"With `(retry_backoff.*?)`", CELERY)[1] + ")", RECIPE)
    state, waits = during_an_outage(quick, 60)
    assert (state, waits[0], sum(waits)) == ("FAILURE", 1, 31)
    assert during_an_outage(re.sub(r"\(autoretry_for.*", "()", RECIPE), 60) == ("FAILURE", [])


@pytest.mark.slow
def test_with_quorum_queues_a_delay_under_a_second_is_refused():
    """Celery fails before it connects, so no broker runs."""
    (port,) = free_ports(1)
    app = need_library("celery").Celery(broker=f"amqp://127.0.0.1:{port}", set_as_current=False)
    app.conf.broker_transport_options = {}  # Celery's default is one dict for all applications
    exec(printed(CELERY, '"confirm_publish"'), {"app": app})  # noqa: S102 - the manual's block

    @app.task(shared=False)
    def task():
        pass

    with pytest.raises(ValueError, match="countdown must be a positive number"):
        task.apply_async(countdown=0.5)
    task.push_request(id="ours", args=(), kwargs={}, called_directly=False)
    with pytest.raises(need_library("celery.exceptions").Reject) as rejected:
        task.retry(countdown=0.5)
    assert (type(rejected.value.reason), rejected.value.requeue) == (ValueError, False)


@pytest.mark.slow
def test_the_defaults_below_the_table_are_the_libraries():
    task = need_library("celery").Task
    need_library("redis")  # without it, importing the transport raises AttributeError
    channel = need_library("kombu.transport.redis").Channel
    broker = signature(need_library("dramatiq.brokers.redis").RedisBroker).parameters
    retries = need_library("dramatiq.middleware").Retries()
    looks = channel.unacked_restore_interval * channel.unacked_restore_throttle
    assert re.findall(r"not (\d+)", SYSTEMS["celery"].caveat) == [
        f"{number:g}"
        for number in (channel.visibility_timeout / 3600, looks, task.max_retries, task.default_retry_delay)
    ]
    assert re.findall(r"not (\d+)", SYSTEMS["dramatiq"].caveat) == [
        f"{number:g}" for number in (broker["heartbeat_timeout"].default / 1000, retries.max_retries)
    ]
    assert need_library("dramatiq.brokers.redis").DEFAULT_MAINTENANCE_CHANCE == 1_000_000 / 1000
    rq, defaults = need_library("rq"), need_library("rq.defaults")
    worker = Mock(job_monitoring_interval=defaults.DEFAULT_JOB_MONITORING_INTERVAL)
    heartbeat = rq.Worker.get_heartbeat_ttl(worker, Mock(timeout=rq.Queue.DEFAULT_TIMEOUT))
    assert f"not {heartbeat} s" in SYSTEMS["rq"].caveat
    assert f"every {defaults.DEFAULT_MAINTENANCE_TASK_INTERVAL // 60} minutes" in SYSTEMS["rq"].caveat


@pytest.mark.slow
def test_the_limits_that_end_a_job_are_the_libraries():
    job_timeout = need_library("rq").Queue.DEFAULT_TIMEOUT
    time_limit = need_library("dramatiq.middleware").TimeLimit().time_limit
    dead_millis = need_library("dramatiq.brokers.redis").DEFAULT_DEAD_MESSAGE_TTL
    assert f"`job_timeout` ({job_timeout} s by default)" in PAGE
    assert f"`time_limit` ({time_limit // 60_000} minutes by default)" in PAGE
    assert f"a dead letter after {dead_millis // 86_400_000} days" in PAGE


@pytest.mark.slow
@pytest.mark.parametrize(("is_switched_first", "left"), [(True, 1), (False, 0)])
def test_appendonly_empties_redis_unless_it_is_switched_first(processes, is_switched_first, left):
    (port,) = free_ports(1)
    command = [need_program("redis-server"), "--bind", "127.0.0.1", "--port", port]
    connect = need_library("redis").Redis
    processes.wait_for(server := processes.start(*command), "Ready to accept")
    with connect("127.0.0.1", int(port)) as client:
        client.lpush("celery", "a task")
        if is_switched_first:
            client.execute_command(*re.search(r"`(CONFIG SET .*?)`", CELERY)[1].split())
            until(lambda: "rewrite finished successfully" in processes.said(server), PATIENCE)
    server.terminate()
    processes.wait_for(server, "DB saved on disk")
    server.wait(PATIENCE)
    processes.wait_for(processes.start(*command, "--appendonly", "yes"), "Ready to accept")
    with connect("127.0.0.1", int(port)) as client:
        assert client.llen("celery") == left
