"""The board with a queue of the learner's own class, and `lesson.my_queue`, which loads it."""

import re
import sys
from types import ModuleType

import pytest

from exercises.grader.judging.catalogue import EXERCISES
from jobqueue import PermanentError, Worker, handler
from tests.exercises.own_queue_stages import SOLUTION, STARTER, after_task
from tests.notebooks.conftest import ROOT, Session, code_cells, run
from tests.notebooks.for_real import QUEUE, edited
from tests.webui.notebook_board import Notebook, Page
from webui.jupyter import board
from webui.own.mirror import MAX_MIRRORED_JOBS, get_or_create_mirror

lesson = pytest.importorskip("lesson")  # the import of the lessons' conftest has put it on the path

ZOMBIE = ["step", "freeze A", *["step"] * 6, "wake A", "step", "step"]
GROWN = [
    path.read_text(encoding="utf-8") for path in sorted(EXERCISES.glob("your_queue_grows*/alternatives/*.py"))
]


@pytest.fixture(scope="module")
def notebook():
    return Notebook()


@pytest.fixture
def new_queue(monkeypatch):
    """Return a function that makes the clock and the queue of an answer, with one job."""

    def make(source):
        module = ModuleType("my_queue")
        monkeypatch.setitem(sys.modules, "my_queue", module)
        exec(source, vars(module))  # noqa: S102
        clock = module.ManualClock()
        queue = module.JobQueue(clock, module.RetryPolicy(3, 1000, 60_000))
        queue.submit("email", "Ann")
        return clock, queue

    return make


def greet(context):
    return f"Hello, {context.lease.payload}!"


@pytest.mark.parametrize("task", range(1, 9))
def test_workers_finish_a_job_after_each_task(notebook, new_queue, task):
    _, queue = new_queue(after_task(task))
    page = Page(notebook, get_or_create_mirror(queue), 2, greet)
    assert "Hello, Ann!" in page.press("skip")
    assert page.jobs_at("done") == ["J1"]
    assert queue.view("J1").status == "SUCCEEDED"


@pytest.mark.parametrize("source", [after_task(3), SOLUTION, QUEUE, *GROWN], ids=range(3 + len(GROWN)))
def test_a_correct_queue_rejects_the_zombie_without_a_warning(notebook, new_queue, source):
    page = Page(notebook, get_or_create_mirror(new_queue(source)[1]), 2, greet)
    texts = [page.press(move) for move in ZOMBIE]
    assert "A is rejected" in texts[-1]
    assert not any("Check your queue" in text for text in texts)


def test_a_call_that_the_queue_makes_itself_counts_once(notebook, new_queue):
    signature = "def poll(self, worker_id: str, lease_millis: int"
    recursive = (
        f"{signature}, again=True):\n        if again: return self.poll(worker_id, lease_millis, False)\n#"
    )
    _, queue = new_queue(edited(SOLUTION, signature, recursive))
    page = Page(notebook, get_or_create_mirror(queue))
    queue.poll("A", 1000)
    assert "Check your queue" not in page.press()


def test_the_board_stops_at_an_accepted_zombie_until_the_next_step(notebook, new_queue):
    _, queue = new_queue(edited(SOLUTION, " or token != job.token", ""))
    page = Page(notebook, get_or_create_mirror(queue), 2, greet)
    text = page.press(*ZOMBIE[:-2], "skip")
    assert "Check your queue" in text
    assert "At 9.0 s, your complete() accepted a token that isn't J1's current token." in text
    assert page.watch.clock.now() == 9000
    assert re.search(r"B's token T2 is stale", text)  # it hasn't expired
    assert "Check your queue" not in page.press("step")


def late_report(clock, queue):
    lease = queue.poll("A", 1000)
    clock.advance(1000)
    queue.complete(job_id="J1", token=lease.token)


def two_polls(_clock, queue):
    queue.poll("A", 1000)
    queue.poll("B", 1000)


def report(_clock, queue):
    queue.complete("J1", queue.poll("A", 1000).token)


@pytest.mark.parametrize(
    ("edits", "calls", "words"),
    [
        (["now >= job.lease", "now > job.lease"], late_report, "although that lease was no longer valid"),
        (["job.status == JobStatus.PENDING and ", ""], two_polls, "gave J1 to B, although A's lease hadn't"),
        (["job.status = JobStatus.RUNNING", "pass"], two_polls, "J1 is PENDING, although A still held it"),
        (["job.status = JobStatus.SUCCEEDED", "pass"], report, "your view() says that J1 is RUNNING"),
        (["return Lease(", "return ("], two_polls, "couldn't read your queue after poll: AttributeError"),
        (['f"J{len', 'f"job-{len'], lambda _, queue: queue.submit("x", ""), "can't show the job 'job-2'"),
    ],
)
def test_calls_from_cells_show_the_queues_bugs(notebook, new_queue, edits, calls, words):
    clock, queue = new_queue(edited(SOLUTION, *edits))
    page = Page(notebook, get_or_create_mirror(queue))
    calls(clock, queue)
    assert words in page.press()


def test_the_last_job_that_fits_is_shown(notebook, new_queue):
    _, queue = new_queue(SOLUTION)
    for _ in range(MAX_MIRRORED_JOBS - 1):
        queue.submit("email", "")
    page = Page(notebook, get_or_create_mirror(queue))
    assert "missing" not in page.press()
    queue.submit("email", "")
    assert "only your first 200 jobs" in page.press()
    assert "missing" in page.press()


def raising(error):
    def function(_context):
        raise error

    return function


@pytest.mark.parametrize(
    ("task", "function", "words"),
    [
        (1, raising(OSError()), "You haven't implemented fail yet (your_own_queue, task 3: fail)."),
        (8, raising(PermanentError("no")), "asked for permanent, but your fail() has no such parameter"),
        (8, lambda context: context.checkpoint("half"), "your queue can't store checkpoints"),
        (8, handler("email")(lambda _context: None), "Your poll() has no `types` parameter"),
    ],
)
def test_the_board_names_what_the_queue_lacks(notebook, new_queue, task, function, words):
    _, queue = new_queue(after_task(task))
    assert words in Page(notebook, get_or_create_mirror(queue), 1, function).press("skip")


def test_other_helpers_name_what_the_queue_lacks(new_queue):
    _, queue = new_queue(SOLUTION)
    with pytest.raises(TypeError, match="this JobQueue lacks poll_many, renew, release, which a Worker calls"):
        Worker(queue, {"email": greet}, worker_id="A", lease_millis=1000)
    with pytest.raises(TypeError, match="JobQueue of your own, which lacks the kit's event log"):
        lesson.timeline(queue)
    with pytest.raises(TypeError) as raised:
        board(new_queue(SOLUTION))
    assert "found a tuple. Write: clock, queue =" in lesson.endings.explain_cell_error(
        raised.value, [""]
    )  # no traceback
    with pytest.raises(TypeError, match="your JobQueue lacks complete, which task 1 asks for"):
        board(new_queue(edited(SOLUTION, "def complete", "def finish"))[1])
    with pytest.raises(TypeError, match="view method, which you haven't implemented yet"):
        board(
            new_queue(edited(STARTER, 'raise NotImplementedError("your_own_queue, task 1: submit")', "pass"))[1]
        )


def test_watching_adds_no_attribute_and_only_one_mirror(new_queue):
    _, queue = new_queue(SOLUTION)
    attributes = set(vars(queue))
    assert "J1 email: PENDING" in repr(board(queue))
    assert get_or_create_mirror(queue) is get_or_create_mirror(queue)
    assert set(vars(queue)) == attributes


# -- lesson.my_queue ---------------------------------------------------------------------------------------


@pytest.fixture
def answers(tmp_path, monkeypatch):
    (tmp_path / "answers").mkdir()
    monkeypatch.chdir(tmp_path)
    yield tmp_path / "answers"
    for name in ("my_queue", "my_numbers"):
        sys.modules.pop(name, None)


def test_my_queue_prefers_part_two_and_reads_each_edit(answers, monkeypatch):
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    (answers / "your_own_queue.py").write_text(SOLUTION + "from my_numbers import PART\n", encoding="utf-8")
    for part in (1, 10):
        (answers / "my_numbers.py").write_text(f"PART = {part}")
        assert part == lesson.my_queue().PART
    (answers / "your_queue_grows.py").write_text(QUEUE + "PART = 2\n", encoding="utf-8")
    assert (lesson.my_queue().PART, lesson.my_queue("your_own_queue").PART) == (2, 10)


def test_the_manuals_example_runs_as_printed(answers):
    (answers / "your_own_queue.py").write_text(SOLUTION, encoding="utf-8")
    manual = (ROOT / "docs/reference/course.md").read_text(encoding="utf-8")
    session = Session({"lesson": lesson})
    session.run("example", re.search(r"(?s)```python\n(mine = .*?)```", manual)[1])
    assert session.failed == {}
    assert "Your queue has no jobs." in session.text("example")


@pytest.mark.parametrize(("source", "words"), [(STARTER, "uses the kit's JobQueue"), (SOLUTION, "your queue")])
def test_the_playground_shows_the_answer_or_says_that_there_is_none(answers, source, words):
    (answers / "your_own_queue.py").write_text(source, encoding="utf-8")
    cell = list(code_cells("playground"))[-1]
    session = run("playground", [cell])
    assert session.failed == {}
    assert words in session.text(cell)
    with pytest.raises(RuntimeError, match="You haven't started your_queue_grows yet"):
        lesson.my_queue("your_queue_grows")


def test_a_worker_shows_the_token_that_the_learners_queue_made(notebook, new_queue):
    _, queue = new_queue(SOLUTION)
    page = Page(notebook, get_or_create_mirror(queue))
    lease = queue.poll("A", 1000)
    page.press()
    assert not lease.token.startswith("J1:")  # as jobkit's own would
    assert f'<code class="token">{lease.token}</code>' in page.html
