"""Real Celery tasks under the crash test: they get an id, count their retries, and aren't retried unasked."""

import pytest

from jobqueue.testing import crash_test

pytestmark = pytest.mark.slow

celery = pytest.importorskip("celery")
app = celery.Celery("shop", broker="memory://")
bank = None


class Bank:
    def __init__(self):
        self.charges = {}

    def charge(self, key):
        self.charges[key or len(self.charges)] = 100


@app.task(bind=True, autoretry_for=(OSError,))
def keyed_by_id(self):
    bank.charge(self.request.id)


@app.task(bind=True)
def keyed_by_try(self, order):
    try:
        bank.charge(f"{order}-{self.request.retries}")
    except OSError as error:
        raise self.retry(exc=error) from error


@app.task
def never_retried(order):
    bank.charge(f"order {order}")


def report_of(signature, tasks=1):
    @crash_test
    def pays_once(trial):
        watched = trial.watch(fake := Bank())
        with pytest.MonkeyPatch.context() as patch:
            patch.setitem(globals(), "bank", watched)
            trial.run(*[signature] * tasks)
        assert len(fake.charges) == tasks

    return pays_once.report()


@pytest.mark.parametrize("tasks", [1, 2])
def test_the_tasks_id_is_a_stable_key_of_its_own(tasks):
    assert report_of(keyed_by_id.s(), tasks).story is None


def test_a_key_with_the_retry_count_pays_twice_after_a_lost_reply():
    assert report_of(keyed_by_try.s(17)).unsafe_with == (("lost_reply",),)


def test_an_error_that_celery_would_not_retry_is_final():
    report = report_of(never_retried.s(order=17))
    assert report.unsafe_with == (("error",),)
    assert "autoretry_for" in str(report)
