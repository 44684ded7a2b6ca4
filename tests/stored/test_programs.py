"""Programs that ran with a release, run as their users run them."""

import asyncio
import csv
import decimal
import threading

import pytest

from jobqueue import JobQueue, ManualClock, RetryPolicy, Worker
from tests.exercises.classes import RIGHT, downloaded, jobkit
from tests.http.api_calls import served
from tests.worker.boards import says, worker_process

pytestmark = pytest.mark.slow

TIMED = """
import functools
def timed(function):
    return functools.wraps(function)(lambda context: f"timed {function(context)}")
@handler("greet")
def greet(context):
    return "hello"
"""
# Each with the result that it has under `jobkit worker` of 2d4f6b3.
MODULES = {
    "a wrapper with its own name": (TIMED + "timed_greet = timed(greet)", "timed hello"),
    "a wrapper in the mapping": (TIMED + 'handlers = {"greet": timed(greet)}', "hello"),
    "an imported handler, overridden": (
        'from base import *\nmine = handler("greet")(lambda _: "mine")',
        "mine",
    ),
    "a function that is defined twice": (TIMED + '@handler("greet")\ndef greet(_): return "again"', "again"),
}


@pytest.mark.parametrize(("source", "result"), MODULES.values(), ids=MODULES)
def test_a_module_with_two_handlers_for_a_type_runs_with_a_warning(tmp_path, source, result):
    (tmp_path / "base.py").write_text(f"from jobqueue import handler\n{TIMED}", encoding="utf-8")
    with worker_process(tmp_path, source) as (queue, process):
        queue.submit("greet")
        assert "'greet'" in process.stdout.readline()
        says(process, "J1 done")
        assert queue.view("J1").result == result


def test_a_handler_that_returns_false_completes_its_job_with_a_warning(tmp_path):
    """In 2d4f6b3 that failed the attempt, and in 5184304e it doesn't. The changelog lists this exception."""
    with worker_process(tmp_path, "greet = handler('greet')(lambda _: False)") as (queue, process):
        queue.submit("greet")
        assert "To fail, raise an error" in says(process, "returned False")
        assert queue.view("J1").status == "SUCCEEDED"


def test_a_script_reads_grades_csv_as_plain_utf_8(tmp_path):
    jobkit("grade", downloaded(tmp_path, {"Zoë/ex01.py": RIGHT}), "--out", tmp_path / "out")
    with (tmp_path / "out/grades.csv").open(encoding="utf-8", newline="") as file:
        assert [(row["learner"], row["points"]) for row in csv.DictReader(file)] == [("Zoë", "27")]


# -- as with 5184304e --------------------------------------------------------------------------------------


def worker_for(queue, handler, **options):
    return Worker(queue, {"mail": handler}, worker_id="w", lease_millis=60_000, grace_millis=0, **options)


@pytest.mark.parametrize("opened", [JobQueue, served], ids=["direct", "over HTTP"])
@pytest.mark.parametrize(("attempts", "status"), [(1, "DEAD"), (2, "PENDING")])
@pytest.mark.parametrize("is_obedient", [True, False])
def test_a_job_that_is_allowed_one_attempt_never_starts_twice(opened, attempts, status, is_obedient):
    queue, is_over = opened(ManualClock(), RetryPolicy(attempts, 0, 0)), threading.Event()

    def newsletter(context):
        worker.stop()
        assert context.wait(20_000) if is_obedient else is_over.wait(20)
        raise RuntimeError("stopped early")

    queue.submit("mail")
    (worker := worker_for(queue, newsletter)).run()
    worker.release_abandoned()
    job = queue.view("J1")
    is_over.set()
    assert (job.status, job.attempts) == (status, int(status == "DEAD"))
    assert status == "PENDING" or "stopped" in job.last_error


def test_at_a_stop_an_async_handler_can_write_its_checkpoint():
    queue = JobQueue(ManualClock(), RetryPolicy(5, 0, 0))

    async def export(context):
        worker.stop()
        assert await asyncio.to_thread(context.wait, 20_000)
        await asyncio.to_thread(int)  # such as closing a connection
        context.checkpoint("page 7")
        raise RuntimeError("stopped early")

    queue.submit("mail")
    (worker := worker_for(queue, export)).run()
    assert queue.poll("next", 1000).checkpoint == "page 7"


@pytest.mark.parametrize(
    "prepare",
    [
        lambda: setattr(decimal.getcontext(), "rounding", decimal.ROUND_HALF_UP),
        lambda: decimal.setcontext(decimal.Context(rounding=decimal.ROUND_HALF_UP)),
    ],
    ids=["changed", "replaced"],
)
def test_the_context_of_decimal_stays_with_the_thread(prepare):
    queue = JobQueue(ManualClock(), RetryPolicy(5, 0, 0))

    def price(context):
        if context.lease.job_id == "J2":
            prepare()
        return str(decimal.Decimal("2.665").quantize(decimal.Decimal("0.01")))

    ids = queue.submit_many(["mail"] * 3)
    worker_for(queue, price, batch=3).run_once()
    assert [queue.view(job_id).result for job_id in ids] == ["2.66", "2.67", "2.67"]


# -- as with be4e273b --------------------------------------------------------------------------------------


def test_a_subclass_can_have_a_lock_of_its_own():
    class Counting(JobQueue):
        def __init__(self):
            super().__init__(ManualClock(), RetryPolicy(5, 0, 0))
            self._lock = threading.Lock()

        def submit(self, type):
            with self._lock:
                return super().submit(type)

    assert Counting().submit("mail") == "J1"
