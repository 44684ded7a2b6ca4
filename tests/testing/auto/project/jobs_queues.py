"""Celery's and RQ's jobs run as their workers run them."""

import datetime
import re
from pathlib import Path
from types import SimpleNamespace

import dramatiq
import fakeredis
import flask
import huey
import pytest
import rq
from celery import Task, chain, chord, current_task, group, shared_task
from celery.exceptions import Ignore, Reject
from dramatiq.brokers.stub import StubBroker
from shop import app, task
from verdicts import refused, safe, unsafe

from jobqueue.testing import UnwatchedError

store = fakeredis.FakeRedis(decode_responses=True)
queue = rq.Queue(connection=fakeredis.FakeRedis())
both_modes = pytest.mark.parametrize("auto", [False, True])


@task
def put(value, key="put"):
    store.set(key, value)
    return value + 1


@task
def count(*_):
    store.incr("count")


@safe()
def test_a_chain_passes_its_results_on(trial):
    trial.run(chain(put.s(1, key="a"), put.s(key="b"), put.s(key="c")))
    assert store.mget("a", "b", "c") == ["1", "2", "3"]


@pytest.mark.parametrize(
    "work",
    [put.s(1) | count.s(), put.s(1).set(link=count.s()), group(put.s(1), count.s())],
    ids=["chain", "link", "group"],
)
@unsafe(r"redis count: value is 2, not 1")
def test_a_later_task_is_tested_too(trial, work):
    trial.run(work)


@refused(r"a Celery chord starts at jobs_queues.py")
def test_a_chord(trial):
    trial.run(lambda: chord([put.s(1), put.s(2)])(count.s()))


@unsafe(r"extra: billing.charge")
def test_a_task_of_another_program(trial):
    trial.run(lambda: app.send_task("billing.charge", [17]))


@task
def drain(items):
    while items:
        store.sadd("drained", items.pop())


@safe(faults=["crash"])
def test_each_delivery_gets_its_own_arguments(trial):
    trial.run(drain.s([1, 2]))


class Hooked(Task):
    def __call__(self, *args):
        with flask.Flask("shop").app_context():
            return self.run(*args)

    def before_start(self, *_):
        seen.append("before_start")

    def on_success(self, *_):
        seen.append("on_success")

    def on_retry(self, *_):
        seen.append("on_retry")


seen = []


@shared_task(base=Hooked, bind=True)
def observer(self, how):
    seen.append((flask.current_app.name, current_task.request.id, self.request.retries, self.request.is_eager))
    if len(seen) == 2:
        if how == "retry":
            self.retry(countdown=90)
        raise Reject(requeue=True) if how == "requeue" else Ignore


@both_modes
@pytest.mark.parametrize(
    ("how", "rest", "millis"),
    [
        ("retry", ["on_retry", "before_start", ("shop", "task-1", 1, False), "on_success"], 90_000),
        ("requeue", ["before_start", ("shop", "task-1", 0, False), "on_success"], 1000),
        ("ignore", [], 0),
    ],
)
def test_a_task_runs_as_in_a_worker(auto, how, rest, millis):
    @safe(auto=auto, faults=["error"])
    def body(trial):
        seen.clear()
        trial.run(observer.s(how))
        assert (seen, trial.now()) == (["before_start", ("shop", "task-1", 0, False), *rest], millis)
        trial.run(trial.watch(lambda: None))

    body()


class Notifies(Task):
    def on_success(self, *_):
        store.set("notified", 1)


@shared_task(base=Notifies)
def notifying():
    store.set("work", 1)


@unsafe(r"a call fails.*missing: redis notified")
def test_an_error_in_a_hook_is_not_retried(trial):
    trial.run(notifying.s())


@shared_task
def typo():
    raise KeyError("typo")


@both_modes
def test_a_task_that_fails_without_a_fault(auto):
    refused(r"typo fails without any fault: KeyError: 'typo'", auto=auto)(lambda trial: trial.run(typo.s()))()


@shared_task
def bad_order():
    raise ValueError("a bad order")


@safe(r"Warning: \S+ fails without any fault: ValueError: a bad order, at jobs_queues.py:\d+", auto=False)
def test_without_auto_a_test_can_expect_a_task_to_fail(trial):
    trial.run(trial.watch(lambda: None), bad_order.s())


@safe(r"Warning: The tasks linked to \S+ \(jobs_queues.py:\d+\) weren't tested", auto=False)
def test_without_auto_a_link_is_left_out(trial):
    rows = trial.patch(f"{__name__}.store", SimpleNamespace(set=(values := {}).__setitem__))
    trial.run(put.s(1).set(link=count.s()))
    assert (rows, values) == (store, {"put": 1})


def with_a_broken(hook):
    base = type("Broken", (Task,), {hook: lambda *_: 1 / 0})
    return app.task(store_one, name=f"broken {hook}", base=base, autoretry_for=(OSError,))


@pytest.mark.parametrize("hook", ["before_start", "on_success", "after_return", "on_retry"])
def test_without_auto_a_hook_that_raises_is_a_warning(hook):
    @safe(rf"Warning: The hook {hook} of .* raises ZeroDivisionError", auto=False, faults=["error"])
    def body(trial):
        trial.patch(f"{__name__}.store", SimpleNamespace(set=(values := {}).__setitem__))
        trial.run(with_a_broken(hook).s())
        assert values == {"one": 1}

    body()


@unsafe(r"The hook on_failure of .* raises ZeroDivisionError", faults=["lost_reply"])
def test_a_failure_hook_that_raises(trial):
    trial.run(with_a_broken("on_failure").s())


@shared_task(bind=True)
def handles(self, how):
    try:
        store.set("a", 1)
    except Exception as error:
        if how == "translates":
            raise RuntimeError("no store") from error
        raise self.retry(countdown=error.response.seconds if how == "slips" else 1) from error


@unsafe(r"error handling itself raises AttributeError.* at jobs_queues.py:\d+")
def test_error_handling_that_raises(trial):
    trial.run(handles.s("slips"))


@pytest.mark.parametrize("how", ["translates", "retries"])
@safe()
def test_error_handling_that_means_to_raise(trial, how):
    trial.run(handles.s(how))


def dramatiqs_send():
    return dramatiq.actor(store_one, broker=StubBroker()).send


def hueys_send():
    return huey.MemoryHuey().task()(store_one)


@pytest.mark.parametrize("make", [dramatiqs_send, hueys_send])
@safe(r"Warning: The job sends through (dramatiq|huey) at jobs_queues.py:\d+", faults=["crash"])
def test_a_queue_without_a_hook(trial, make):
    send = make()
    trial.run(lambda: store.setnx("queued", 1) and send())


@safe(faults=["crash"])
def test_a_job_of_such_a_queue_needs_no_warning(trial):
    trial.run(dramatiq.actor(store_one, broker=StubBroker()), hueys_send().call_local)


@pytest.mark.parametrize("library", ["huey", "dramatiq"])
def test_the_manuals_line_runs_the_task(library):
    def charge_order(order):
        store.rpush("charges", order)

    manual = (Path(__file__).parents[4] / "docs/crash-test.md").read_text(encoding="utf-8")
    row = re.search(r"\| a huey task.*`(?P<huey>trial.*?)`; `(?P<dramatiq>trial.*?)`", manual)
    tasks = {
        "huey": huey.MemoryHuey().task()(charge_order),
        "dramatiq": dramatiq.actor(charge_order, broker=StubBroker()),
    }

    @unsafe(r"extra: redis charges \(member=17\)")
    def body(trial):
        exec(row[library], {"trial": trial, "charge_order": tasks[library]})  # noqa: S102

    body()


@refused(r"trial.run\(charge.s\(17\).execute\)", TypeError)
def test_a_huey_signature_gets_advice_that_runs_it(trial):
    trial.run(hueys_send().s())


def test_workers_see_flasks_context_but_share_no_g():
    def job():
        flask.g.runs += 1
        store.set(flask.current_app.name, flask.g.runs)

    with flask.Flask("shop").app_context():
        flask.g.runs = 0
        safe()(lambda trial: trial.run(job))()


def test_each_worker_removes_its_flask_sqlalchemy_session():
    def job():
        flask.g.session = session = {"open": True}
        sessions.append(session)
        store.set("done", 1)

    shop, sessions = flask.Flask("shop"), []
    scoped = SimpleNamespace(remove=lambda: flask.g.session.update(open=False))
    shop.extensions["sqlalchemy"] = SimpleNamespace(session=scoped)
    with shop.app_context():
        safe()(lambda trial: trial.run(job))()
    assert {session["open"] for session in sessions} == {False}


# -- RQ ------------------------------------------------------------------------------------------------------


def keyed_by_id():
    store.sadd("charges", rq.get_current_job().id)


def resumes():
    job = rq.get_current_job()
    for row in range(job.meta.get("next", 0), 2):
        job.meta["next"] = row + 1
        job.save_meta()
        store.sadd("rows", row)


def count_once():
    store.incr("count")


@safe()
def test_get_current_job_in_a_function(trial):
    trial.run(keyed_by_id)


@safe()
def test_get_meta_returns_what_was_saved(trial):
    def work():
        job = rq.get_current_job()
        job.meta["row"] = 1
        job.save()
        job.meta["row"] = 2
        store.mset({"own": job.get_meta(refresh=False)["row"], "saved": job.get_meta()["row"]})

    trial.run(work)
    assert store.mget("own", "saved") == ["2", "1"]


@refused(r"calls enqueue_many", UnwatchedError)
def test_enqueue_many_in_a_job(trial):
    trial.run(lambda: queue.enqueue_many([queue.prepare_data(count_once)]))


@safe(r"RQ wouldn't retry")
def test_a_job_from_a_queue(trial):
    trial.run(queue.enqueue(keyed_by_id))


@unsafe(r"missing: redis rows")
def test_meta_outlives_an_attempt(trial):
    trial.run(resumes)


@unsafe(r"submit count_once.*value is 2, not 1")
def test_an_enqueued_job_is_tested_too(trial):
    trial.run(lambda: queue.enqueue(count_once))


def claim_once():
    if not store.setnx("claim", 1):
        raise RuntimeError("claimed already")


@unsafe(r"claim_once fails again and again until its retries are used up")
def test_a_job_that_uses_up_its_retries(trial):
    trial.run(queue.enqueue(claim_once, retry=rq.Retry(2)))


@safe()
def test_a_scheduled_job_waits(trial):
    trial.run(lambda: queue.enqueue_in(datetime.timedelta(hours=1), store_one))
    assert trial.now() >= 3_600_000


def store_one():
    store.set("one", 1)


@refused(r"trial.run\(queue.enqueue")
def test_the_connection_of_a_function(trial):
    trial.run(lambda: rq.get_current_job().connection.get("a"))
