"""A learner's own queue on the board, without a browser. `tests/browser/test_own_board.py` has JupyterLab."""

import asyncio
import gc
import logging
import random
import re
import shlex
import sys
import threading
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import flask
import pytest

from jobqueue import (
    DeficitRoundRobin,
    EventLog,
    JobQueue,
    JobQueueError,
    Limits,
    ManualClock,
    PermanentError,
    RetryAfter,
    RetryBudget,
    RetryPolicy,
    WeightedBands,
    Worker,
    handler,
    open_queue,
)
from tests.webui.notebook_board import Notebook, Page
from webui.jupyter import board
from webui.own import server
from webui.own.kernel import Kernel
from webui.own.peek import MAX_AXIS_ATTEMPTS, MAX_JOBS_READ
from webui.own.printed import OutputCapture
from webui.own.server import MAX_WATCHES
from webui.own.watch import MAX_EVENTS


@pytest.fixture(scope="module")
def notebook():
    return Notebook()


@pytest.fixture
def clock():
    return ManualClock()


@pytest.fixture
def queue(clock):
    return JobQueue(clock)


# -- watching ----------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("call", "words"),
    [("complete", "Done."), ("fail", "Failed."), ("renew", "Renew."), ("release", "Release.")],
)
def test_cells_make_a_zombie_whose_call_is_refused(notebook, queue, clock, call, words):
    page = Page(notebook, queue)
    queue.submit("mail")
    assert page.jobs_at("line") == ["J1"]
    lease = queue.poll("Zora", 5000)
    clock.advance(4999)
    assert "Zora has mail J1 expires in 0.001 s" in page.press()
    clock.advance(1)
    assert "expired, unnoticed" in page.press()
    clock.advance(1000)
    queue.poll("B")
    assert "Zora's lease expired J1 went to B Zora is a zombie" in page.press()

    with pytest.raises(JobQueueError):
        getattr(queue, call)("J1", lease.token, *([1] if call == "renew" else []))
    assert f"“{words}” Zora is rejected" in page.press()


def random_call(chance, queue, clock, leases):
    job_id = f"J{chance.randint(1, 25)}"
    held = chance.choice(leases[-4:] or [("J1", "J1:1")])
    type_ = chance.choice(["mail", "invoice"])

    def submit():
        run_at = chance.choice([None, None, clock.now() + 2000, clock.now() - 500])
        deadline = chance.choice([None, clock.now() + 6000])
        options = {"tenant": chance.choice("abc"), "cost": chance.randint(1, 30), "deadline_millis": deadline}
        queue.submit(type_, "", chance.randint(-1, 1), run_at, **options)

    def poll():
        if lease := queue.poll(chance.choice("ABX"), 2000):
            leases.append((lease.job_id, lease.token))

    calls = [
        *[submit, poll] * 3,
        lambda: clock.advance(chance.choice([300, 2500])),
        lambda: queue.complete(*held),
        lambda: queue.fail(*held, "no"),
        lambda: queue.renew(*held, 3000),
        lambda: queue.release(*held),
        lambda: queue.cancel(job_id),
        lambda: queue.retry_dead(job_id),
        lambda: chance.choice([queue.pause, queue.resume, queue.resume])(type_),
    ]
    with suppress(JobQueueError):
        chance.choice(calls)()


OPTIONS = [
    {},
    {"keep_finished": 0},
    {"scheduler": WeightedBands(aging_millis=2000), "limits": Limits(max_running_per_tenant=1, max_queued=9)},
    {"scheduler": WeightedBands(tenants=DeficitRoundRobin(10)), "retry_budget": RetryBudget()},
]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("options", OPTIONS)
@pytest.mark.parametrize("seed", range(2))
def test_watching_changes_no_event_and_no_clock(notebook, options, seed):
    def run(is_watched):
        chance, clock, log, leases = random.Random(seed), ManualClock(), EventLog(), []  # noqa: S311
        queue = JobQueue(clock, RetryPolicy(2), log=log, **options)
        page = Page(notebook, queue, workers=2) if is_watched else None
        trace = []
        for step in range(150):
            random_call(chance, queue, clock, leases)
            if page:
                page.press(["tick", f"show J{step % 25}", "freeze A"][step % 3])
            trace.append((len(log), clock.now()))
        return trace, log.events

    assert run(is_watched=True) == run(is_watched=False)


@pytest.mark.sampled(2)
@pytest.mark.slow
@pytest.mark.parametrize("options", OPTIONS)
@pytest.mark.parametrize("seed", range(2))
def test_the_picture_agrees_with_the_queue_under_random_calls_and_clicks(notebook, clock, options, seed):
    chance, leases = random.Random(seed), []  # noqa: S311
    queue = JobQueue(clock, RetryPolicy(2), **options)
    for _ in range(60):  # before anybody watches, and without a log
        random_call(chance, queue, clock, leases)
    page = Page(notebook, queue)
    for step in range(120):
        if step % 30 == 0:
            page.watch.set_up_workers(
                chance.randint(0, 3), lambda context: 1 / (context.lease.attempt - 1), 5000
            )
        random_call(chance, queue, clock, leases)
        page.press(chance.choice(["step", "freeze A", "wake A", "crash B", "restart B", f"show J{step % 25}"]))
        assert page.watch.stopped_by == ""
        ids = re.findall(r' id="([^"]+)"', page.html)
        assert len(ids) == len(set(ids))

        next_up = queue.next_up(7)
        assert page.jobs_at("line")[: len(next_up)] == next_up
        assert set(page.jobs_at("lease")) == {job.id for job in queue.list_jobs(status="RUNNING")}


@pytest.mark.parametrize("keep_finished", [None, 0])
@pytest.mark.parametrize("seed", range(2))
def test_the_counts_include_cancelled_and_deleted_jobs(notebook, clock, keep_finished, seed):
    chance = random.Random(seed)  # noqa: S311
    log = EventLog()
    leases = []
    queue = JobQueue(clock, RetryPolicy(1), log=log, keep_finished=keep_finished)
    page = Page(notebook, queue, workers=1)
    for step in range(100):
        random_call(chance, queue, clock, leases)
        if step % 25 == 0:
            queue.cancel(queue.submit("mail"))
            queue.prune(keep=0, dead=True)
        page.press(chance.choice(["step", "freeze A", "wake A"]))

        counts = {word: int(count) for word, count in re.findall(r'data-count="(\w+)">(\d+)', page.html)}
        kinds = [event.kind for event in log.events]
        assert sum(counts.values()) == kinds.count("submitted")
        assert (counts["done"], counts["cancelled"]) == (kinds.count("completed"), kinds.count("cancelled"))


def test_a_job_that_fell_due_unnoticed_stands_in_line_by_its_priority(notebook, queue, clock):
    page = Page(notebook, queue)
    queue.submit("mail")
    queue.submit("mail", priority=1, run_at_millis=1000)
    clock.advance(999)
    assert (page.jobs_at("line"), page.jobs_at("shelf")) == (["J1"], ["J2"])
    clock.advance(1)
    assert (page.jobs_at("line"), page.jobs_at("shelf")) == (["J2", "J1"], [])


def test_the_trays_show_the_jobs_that_ended_last(notebook, queue):
    queue.submit_many(["mail"] * 1000)
    leases = queue.poll_many("A", 1000, 1000)
    for lease in reversed(leases[:500]):
        queue.complete(lease.job_id, lease.token)
    for lease in reversed(leases[500:]):
        queue.fail(lease.job_id, lease.token, permanent=True)
    page = Page(notebook, queue)
    assert page.jobs_at("done") == ["J1", "J2", "J3"]
    assert page.jobs_at("dead") == ["J501", "J502", "J503", "J504", "J505"]


def test_the_shelf_says_when_it_has_not_counted_all_jobs(notebook, queue):
    page = Page(notebook, queue)
    for _ in range(MAX_JOBS_READ):
        queue.submit("mail", run_at_millis=1000)
    assert "100 pending 100 scheduled" in page.press()
    queue.submit("mail", run_at_millis=1000)
    assert "101 pending 100+ scheduled" in page.press()


def test_a_board_that_nobody_looks_at_keeps_few_events_and_still_shows_an_old_lease(notebook, queue):
    page = Page(notebook, queue)
    queue.submit("parcel")
    queue.poll("Zora")
    queue.submit_many(["mail"] * 2 * MAX_EVENTS)
    assert len(page.watch.events) == 500
    assert "Zora has parcel J1" in page.press("show J1")
    assert "Timeline, running" in page.html


@pytest.mark.parametrize(("attempts", "is_drawn"), [(MAX_AXIS_ATTEMPTS, True), (MAX_AXIS_ATTEMPTS + 1, False)])
def test_a_very_long_history_is_not_drawn(notebook, queue, attempts, is_drawn):
    queue.submit("mail")
    for _ in range(attempts):
        queue.release("J1", queue.poll("A").token)
    assert ("too many attempts" not in Page(notebook, queue).press("show J1")) == is_drawn


@pytest.mark.slow
def test_the_board_that_was_shown_longest_ago_ends_and_lets_go_of_its_queue(notebook):
    pinned = Page(notebook, JobQueue())
    secret, watch = notebook.boards.watch(JobQueue())
    forgotten = weakref.ref(watch.queue)
    del watch
    for _ in range(MAX_WATCHES - 1):
        assert notebook.client.get(f"/{secret}").status_code == 200
        pinned.press()
        Page(notebook, JobQueue())
    gc.collect()
    assert (notebook.client.get(f"/{secret}").status_code, forgotten()) == (404, None)
    assert "0 pending" in pinned.press()


def test_a_queue_on_the_system_clock_has_no_play_and_no_workers(notebook):
    queue = JobQueue()
    queue.submit("mail")
    text = Page(notebook, queue, workers=3).press("play", "step", "tick")
    assert "UTC" in text
    assert not re.search(r"Play|\+1 s|Freeze", text)
    assert queue.view("J1").attempts == 0


# -- the clock ---------------------------------------------------------------------------------------------


def test_two_boards_on_one_clock_do_not_double_its_pace(notebook, clock):
    pages = [Page(notebook, JobQueue(clock)) for _ in range(2)]
    for page in pages:
        page.press("play")
    for _ in range(5):
        notebook.real_time.advance(200)
        for page in pages * 2:  # each is open in two tabs
            page.press()
    assert clock.now() == 1000


def test_while_a_cell_runs_the_clock_stands_still_and_a_click_waits(queue, clock, monkeypatch):
    monkeypatch.setattr(server, "_BUSY_AFTER_SECONDS", 0)
    notebook = Notebook()
    page = Page(notebook, queue, workers=1)
    page.press("play", "tick")
    notebook.is_running_cell = True
    for _ in range(8):
        notebook.real_time.advance(200)
        page.press("tick", "step", "skip")
    assert "The kernel is busy" in page.press("freeze A")
    assert clock.now() == 200
    notebook.end_cell()
    assert "A is frozen" in page.press()
    assert clock.now() == 400


# -- the learner's handler ---------------------------------------------------------------------------------


@pytest.mark.parametrize(("kind", "charges"), [(list, 2), (set, 1)])
def test_a_zombies_second_run_is_called_that_whether_or_not_it_hurts(notebook, queue, kind, charges):
    charged = []

    def charge(context):
        charged.append(context.lease.job_id)
        return f"{len(kind(charged))} charged"

    queue.submit("charge")
    page = Page(notebook, queue, 3, charge)
    page.press("step", "freeze A")
    page.play_until("Now wake A.")
    page.press("wake A")
    text = page.play_until("A is rejected")
    assert f"A second run of charge() for J1. B: 1 charged, then A: {charges} charged." in text
    assert 'class="caption ghost"' in page.html
    assert page.watch.is_paused
    assert queue.view("J1").result == "1 charged"


@pytest.mark.parametrize("due_at", range(0, 1001, 200))
def test_a_step_stops_between_work_and_report_whenever_the_job_starts(notebook, queue, due_at):
    runs = []
    queue.submit("charge", run_at_millis=due_at)
    page = Page(notebook, queue, 2, runs.append)
    for _ in range(3):
        if not runs:
            assert "did the work" not in page.press()
            page.press("step")
    assert "A did the work" in page.press()
    assert "What if A crashes now" in page.press()
    assert "A did J1's work, but stopped before reporting it." in page.press("crash A")
    assert "A second run of append() for J1." in page.press("skip")


def test_a_tile_and_its_drawer_show_tenant_and_priority(notebook, queue):
    queue.submit("photo", tenant="<bakery>", priority=-2)
    queue.submit("mail")
    page = Page(notebook, queue)
    assert "J1 photo for <bakery> at priority -2" in page.press("show J1")
    assert re.search(r"<small>&lt;bakery&gt;</small>\s*<small>-2</small>", page.html)
    assert "Follow photo &lt;bakery&gt; -2 J1, pending" in page.html
    assert page.html.count('class="tags"') == 1


def test_a_capture_that_somebody_puts_back_swallows_nothing(capsys):
    with OutputCapture().capture():
        write = sys.stdout.write
    write("later")
    assert capsys.readouterr().out == "later"


async def slow_sum(context):
    return {"sum": sum(await asyncio.to_thread(context.json))}


def raising(error):
    def fail(_context):
        raise error

    return fail


@pytest.mark.parametrize(
    "function",
    [
        slow_sum,
        lambda context: [context.checkpoint("page 7"), context.lease.checkpoint, context.cancelled],
        lambda _: b"no JSON",
        *map(raising, [ValueError("no"), PermanentError("never"), RetryAfter(9000), SystemExit(1)]),
    ],
)
def test_a_handler_ends_its_job_as_under_a_real_worker(notebook, function):
    shown, real = JobQueue(ManualClock()), JobQueue(ManualClock())
    for queue in (shown, real):
        queue.submit("sum", [1, 2])
    Page(notebook, shown, 1, function).press("step", "step", "step")
    Worker(real, {"sum": function}, worker_id="A", lease_millis=60_000).run_once()

    def ending(queue):
        job = queue.view("J1")
        return job.status, job.result, job.last_error, max(0, job.next_run_at - queue.history("J1")[0].ended_at)

    assert ending(shown) == ending(real)


def test_a_marked_handler_gets_only_its_types(notebook, queue):
    queue.submit_many(["mail", "charge"])
    page = Page(notebook, queue, 2, handler("charge")(lambda _: None))
    assert "poll your queue for charge jobs" in page.press("step", "step", "step")
    assert (page.jobs_at("line"), page.jobs_at("done")) == (["J1"], ["J2"])


def test_a_function_that_is_defined_again_takes_over_and_its_prints_are_on_the_board(notebook, queue, capsys):
    cells = {}
    exec("def charge(context): return 'old'", cells)  # noqa: S102
    page = Page(notebook, queue, 1, cells["charge"])
    exec("def charge(context): print('hello'); return 'new'", cells)  # noqa: S102
    queue.submit("charge")
    assert "A: J1 hello → new" in page.press("step", "step", "step")
    assert capsys.readouterr().out == ""


def test_a_wrapper_is_found_by_the_name_of_its_variable(notebook, queue):
    cells = {}
    exec("_ = charge = lambda context: 'old'", cells)  # noqa: S102
    page = Page(notebook, queue, 1, cells["charge"])
    cells["charge"] = lambda context: context.payload
    queue.submit("charge")
    text = page.press("step", "step", "step")
    assert "Runs of charge()" in text
    assert "as in context.lease.payload" in text


def test_a_logger_that_a_handler_sets_up_keeps_working_and_other_threads_keep_their_output(
    notebook, queue, capsys
):
    logger = logging.Logger("shop")

    def work(context):
        if not logger.handlers:
            logger.addHandler(logging.StreamHandler())
        logger.warning("at %s", context.lease.job_id)
        other = threading.Thread(target=print, args=["elsewhere"])
        other.start()
        other.join()

    queue.submit_many(["mail"] * 2)
    assert "B: J2 at J2 A: J1 at J1" in Page(notebook, queue, 2, work).press("step", "step", "step")
    logger.warning("in a cell")
    assert capsys.readouterr() == ("elsewhere\n" * 2, "in a cell\n")


def test_a_removed_worker_has_crashed_and_comes_back_in_its_own_row(notebook, queue):
    queue.submit_many(["mail"] * 2)
    page = Page(notebook, queue, 2)
    page.press("step")
    page.watch.set_up_workers(1, None, 5000)
    assert "B crashed" in page.press()
    page.watch.set_up_workers(2, None, 5000)
    assert "B has stopped working on J2" in page.press()
    assert page.html.count('aria-label="Worker B"') == 1
    assert "0 pending" in page.play_until("2 done")


def test_settings_that_a_later_call_leaves_out_stay(notebook, queue):
    queue.submit_many(["mail"] * 3)
    page = Page(notebook, queue, 1, lambda context: context.lease.lease_until)
    page.watch.set_up_workers(None, None, 9000)
    page.watch.set_up_workers(2, None, None)
    page.watch.set_up_workers(None, None, None)
    page.press("step", "step", "step")
    assert [queue.view(job_id).result for job_id in ("J1", "J2", "J3")] == ["9200", "9200", None]
    assert "No worker is awake" in page.press("crash A", "crash B", *["step"] * 9)


def test_a_dead_letter_is_news_until_its_redrive(notebook, queue):
    queue.submit("mail")
    page = Page(notebook, queue, 1, raising(PermanentError()))
    assert "J1 became a dead letter" in page.press("step", "step", "step")
    queue.redrive("J1", actor="me", note="again", unchanged=True)
    assert "dead letter" not in page.press()
    assert "J1 became a dead letter" in page.press(*["step"] * 10)


def test_an_interrupt_stops_all_workers_and_costs_no_attempt(notebook, queue):
    queue.submit_many(["mail"] * 3)
    page = Page(notebook, queue, 3, raising(KeyboardInterrupt()))
    page.play_until("You interrupted the workers.")
    page.press("step", "skip")
    assert (len(page.watch.runs.latest), page.watch.is_paused) == (1, True)
    page.watch.set_up_workers(3, lambda _: "fixed", 5000)
    page.play_until("3 done")
    assert [(job.attempts, job.result) for job in queue.list_jobs()] == [(1, "fixed")] * 3


def test_a_move_runs_in_the_kernels_thread_and_can_have_an_event_loop_of_its_own():
    seen = []

    async def job():
        seen.append(threading.current_thread())

    def move():
        asyncio.run(job())
        raise KeyboardInterrupt

    async def kernel():
        loop = asyncio.get_running_loop()
        await asyncio.to_thread(lambda: Kernel(loop).submit(move).wait())
        seen.append(asyncio.get_running_loop() is loop)

    thread = threading.Thread(target=lambda: asyncio.run(kernel()))
    thread.start()
    thread.join()
    assert seen == [thread, True]


def test_a_move_runs_outside_the_request_that_asked_for_it():
    seen = []

    async def kernel():
        with flask.Flask("board").test_request_context():
            has_ended = Kernel(asyncio.get_running_loop()).submit(
                lambda: seen.extend([flask.has_request_context(), flask.has_app_context()])
            )
        await asyncio.to_thread(has_ended.wait)

    with ThreadPoolExecutor(1) as thread:
        thread.submit(asyncio.run, kernel()).result()
    assert seen == [False, False]


# -- guards and arguments ----------------------------------------------------------------------------------


def test_only_a_post_of_its_own_page_with_the_secret_makes_a_move(notebook, queue, clock):
    address = f"/{Page(notebook, queue).secret}"
    client, step = notebook.client, {"move": "step"}
    assert client.post(address[:-1], data=step).status_code == 404
    assert client.get("/").status_code == 404
    assert client.post(address, data=step, headers={"Origin": "http://localhost:1"}).status_code == 403
    assert client.post(address, data=step, headers={"Host": "other.test"}).status_code == 400
    assert client.get(address, query_string=step).status_code == 200
    assert clock.now() == 0


def test_users_text_stays_text(notebook, queue):
    text = '"><script>{{ 7 * 7 }}'
    page = Page(notebook, queue, 1, raising(ValueError(f"{text} \ud800 password=hunter2")))
    queue.submit(text, text)
    queue.submit(text, text)
    queue.poll(text)
    assert page.press("step", "step", "step").count(text) == 7
    assert "<script" not in page.html
    assert "hunter2" not in page.html


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        ({"queue": EventLog()}, "lesson.timeline(log)"),
        ({"queue": JobQueue}, "found the class JobQueue"),
        ({"handler": "charged"}, "as in handler=charge"),
        ({"handler": lambda: None}, "def charge(context)"),
        ({"handler": lambda _: (yield)}, "generator"),
        ({"workers": 7}, "workers: "),
        ({"lease_millis": 0}, "lease_millis: "),
    ],
)
def test_a_wrong_argument_gets_a_sentence(queue, arguments, words):
    with pytest.raises((TypeError, ValueError), match=re.escape(words)):
        board(**{"queue": queue} | arguments)


def test_outside_a_notebook_the_picture_is_still_and_says_why(queue):
    queue.submit("parcel")
    shown = board(queue, workers=6, handler=print, lease_millis=1)
    assert "parcel" in shown._repr_html_()
    assert "needs a running notebook" in repr(shown)


def test_a_queue_in_a_database_gets_the_command_that_serves_it(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with open_queue("sqlite:///Ada's jobs.db") as queue:
        queue.submit("parcel")
        shown = board(queue)
    assert "parcel" in shown.html
    monkeypatch.chdir(tmp_path.parent)
    *command, url = shlex.split(shown.text.partition("terminal: ")[2])
    assert command == ["jobkit", "board", "--db"]
    with open_queue(url) as served:
        assert served.view("J1").type == "parcel"


def test_a_zombie_and_its_successor_show_their_tokens(notebook, queue, clock):
    page = Page(notebook, queue)
    queue.submit("mail")
    queue.poll("A", 5000)
    clock.advance(60_000)
    queue.poll("B", 5000)
    assert "What the queue knows" in page.press()
    assert re.findall(r'<code class="(token.*?)">(.*?)<', page.html) == [
        ("token stale", "J1:1"),
        ("token", "J1:2"),
    ]
