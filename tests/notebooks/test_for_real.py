"""“Your queue, for real” with real processes: its runs, its puzzle's verdicts, and its recording."""

# ruff: noqa: F811 - imported fixtures

import json
import os
import signal
import subprocess
import sys
from dataclasses import asdict, astuple
from pathlib import Path

import lesson
import psutil
import pytest
from lesson.props.your_queue_for_real import recording as for_real_recording
from lesson.props.your_queue_for_real import run as for_real_run
from lesson.props.your_queue_for_real.relay import Relay
from lesson.props.your_queue_for_real.run import ProjectRun
from lesson.puzzles.judging import load_sample_solutions
from lesson.puzzles.your_queue_for_real import worker as worker_puzzle
from lesson.puzzles.your_queue_for_real.worker import ROUNDS, Played, build_verdict, play, play_round
from lesson.runner import NotebookSession, run_notebook
from nbclient import NotebookClient

from exercises.course.progress.built import count_puzzle_rounds_won
from tests.cases import weekly
from tests.children import Child
from tests.notebooks.conftest import FILES, NOTEBOOKS, read
from tests.notebooks.for_real import (  # noqa: F401 - fixtures
    CELLS,
    HEAD,
    NAME,
    PART_TWO_FOLDER,
    QUEUE,
    SOLUTION,
    STARTER,
    WINS_SEVEN,
    answer,
    answers,
    edited,
)
from tests.patience import PATIENCE, until

KEY = 'key=invoice["name"]'
PAY = f'bank.pay(invoice["name"], invoice["dollars"], {KEY})'
RENEW = "queue.renew(lease.job_id, lease.token, 1000)"
COMPLETE = "queue.complete(lease.job_id, lease.token)"
FAIL = "queue.fail(lease.job_id, lease.token, repr(error))"
FIVE_TRIES = f"""for _ in range(5):
                try:
                    {PAY}
                except ConnectionError:
                    time.sleep(0.05)"""
WITH_A_THREAD = f"""{HEAD}import threading


def again(call, *args, **options):
    while True:
        try:
            return call(*args, **options)
        except ConnectionError:
            time.sleep(0.2)


def beat(lease, stop):
    while not stop.wait(0.3):
        again(queue.renew, lease.job_id, lease.token, lease_millis=1000)


while True:
    lease = again(queue.poll, name, lease_millis=1000)
    if lease is None:
        time.sleep(0.1)
        continue
    stop = threading.Event()
    threading.Thread(target=beat, args=(lease, stop), daemon=True).start()
    try:
        try:
            invoice = json.loads(lease.payload)
            for page in range(invoice["pages"]):
                print_page(invoice, page)
            again(bank.pay, invoice["name"], invoice["dollars"], key=lease.job_id)
        except Exception as error:
            again(queue.fail, job_id=lease.job_id, token=lease.token, error=str(error))
        else:
            again(queue.complete, job_id=lease.job_id, token=lease.token)
    except IllegalStateError:
        pass
    stop.set()
"""


def project_with(worker):
    project = lesson.Project()
    project.save_worker(worker)
    return project


def decided(project, number):
    """Play a round until it's decided, as a learner on a busy computer would."""
    return until(lambda: not (played := play_round(project, number)).is_undecided and played)


# -- the recording -----------------------------------------------------------------------------------------

DECIDING_ROUNDS = {
    "Leave it as it is": ([2], "printed 22 pages, which takes 2.2 s, without extending its lease of 1 s"),
    "Use the token as the key": ([3], "so the bank saw two different payments. A token changes with each"),
    "Ignore the bank's error": ([6], "`ConnectionError`, but your worker called `complete` anyway"),
    "Use the name as the key": (ROUNDS, "crashed in worker.py, at “invoice = json.loads(lease.payload)”"),
    "Fail the job after any error": (ROUNDS, ""),
    "Check before paying": ([7], "the invoice was still unpaid, but B paid it before A did"),
}
WALK = {
    "kill-worker": ["paid once", "killed from"],
    "freeze-worker": ["paid twice", "frozen from", "didn't survive"],
    "kill-server": ["paid twice", "killed from", "didn't survive"],
}


def as_recorded(trace):
    """Leave out what isn't drawn: idle polls, and the printed text, which names this computer's folders."""
    notes = [note for note in trace.notes if (note.what, note.outcome, note.value) != ("poll", "ok", None)]
    return asdict(trace) | {"notes": [astuple(note) for note in notes], "printed": {}}


def record(cell, outputs):
    recording = json.loads(for_real_recording.RECORDED.read_text(encoding="utf-8"))
    recording[cell] = {"source": CELLS[cell], "outputs": outputs}
    lines = [f"{json.dumps(name)}: {json.dumps(recording[name])}" for name in CELLS if name in recording]
    for_real_recording.RECORDED.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")
    for_real_recording._load_recorded_cells.cache_clear()


@pytest.mark.slow
@pytest.mark.usefixtures("answer")
def test_the_walk_shows_what_its_text_and_its_recording_say(rewrite):
    session = NotebookSession()
    for cell in ["imports", "new-project"]:
        session.run(f"real {cell}", CELLS[cell])  # under another id, or the recording would answer

    def run_without_a_stall(cell):
        session.run(f"real {cell}", CELLS[cell])
        assert session.failed == {}
        return not session.names["run"].error and session.names["run"]

    for cell, phrases in WALK.items():
        run = until(lambda cell=cell: run_without_a_stall(cell))  # the simple worker crashes at any stall
        if rewrite:
            record(cell, [["run", as_recorded(run.trace)]])
        (recorded,) = for_real_recording.load_recorded_outputs(cell)
        assert [phrase for phrase in phrases if phrase not in run.text or phrase not in recorded.text] == []
    if rewrite:
        record("restart-reveal", [["reveal", ["your_queue_for_real/restart", len(run.paid)]]])
        record("new-project", [["project", ""]])
        record("server-file", [["file", "server.py"]])
        record("yours", [])


@pytest.mark.slow
@pytest.mark.usefixtures("answer")
def test_each_prepared_worker_gets_its_recorded_verdict(rewrite):
    fresh = {}
    for label, loop in load_sample_solutions("worker").items():
        project = project_with(f"{HEAD}{loop}\n")
        numbers, phrase = DECIDING_ROUNDS[label]
        rounds = [decided(project, number) for number in numbers]
        faults = " ".join(fault for played in rounds for fault in played.faults)
        assert phrase in faults if phrase else not faults, label
        fresh[label] = [[played.number, as_recorded(played.trace), played.faults] for played in rounds]
    if rewrite:
        record("worker", [["ideas", fresh]])

    ((_kind, recorded),) = for_real_recording._load_recorded_cells()["worker"]["outputs"]
    for label, (numbers, phrase) in DECIDING_ROUNDS.items():
        assert [number for number, _trace, _faults in recorded[label]] == list(numbers)
        assert phrase in " ".join(recorded[label][-1][-1])


@pytest.mark.slow
def test_run_all_works_in_a_kernel_without_an_answer(answers, tmp_path):
    notebook = read(NAME)
    folders = ["IPYTHONDIR", "JUPYTER_CONFIG_DIR", "JUPYTER_DATA_DIR", "JUPYTER_RUNTIME_DIR"]
    with pytest.MonkeyPatch.context() as patch:
        for name in folders:
            patch.setenv(name, str(tmp_path / name))
        patch.setenv("PYTHONPATH", str(NOTEBOOKS))
        NotebookClient(
            notebook, timeout=PATIENCE, startup_timeout=PATIENCE, shutdown_kernel="immediate"
        ).execute()
    (verdict,) = next(cell.outputs for cell in notebook.cells if cell.id == "worker")
    assert "uses a stand-in" in verdict.data["text/plain"]
    assert "Round 1 of 8" in verdict.data["text/plain"]
    assert "Solved!" not in verdict.data["text/plain"]
    assert verdict.data["text/html"].count('jobkit-verdict"') == 1
    assert (answers / "my-queue" / "worker.py").read_text(encoding="utf-8") == STARTER


def test_the_page_starts_no_process_and_writes_nothing(answers, monkeypatch):
    monkeypatch.setattr(subprocess, "Popen", None)
    outputs = run_notebook(FILES[NAME])
    ((kind, workers),) = outputs["worker"]
    assert kind == "ideas"
    assert [f"{HEAD}{code}\n" for _label, code, html in workers if "Solved!" in html] == [SOLUTION]
    assert all(("jobkit-solved" in html) == ("Solved!" in html) for _label, _code, html in workers)
    assert f"{HEAD}{workers[0][1]}\n" == STARTER
    assert not for_real_recording.has_recorded_output("worker", "%%worker\npass")
    assert "recorded runs" in outputs["new-project"][0][1]
    assert list(answers.iterdir()) == []


# -- verdicts ----------------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.usefixtures("answer")
@pytest.mark.parametrize(
    ("number", "edits", "words"),
    [
        (1, ["name, 1000", "name, 1001"], "Your worker's `poll` asked for a lease of 1.001 s."),
        (1, [PAY, f"{COMPLETE}; {PAY}"], "no `pay` call for 'Ann' before your worker called `complete`."),
        (1, [PAY, "pass"], "Your worker completed Ann's job, but the invoice isn't paid."),
        (1, [RENEW, "queue.renew(lease.job_id, 1000)"], "method name or arguments. A called renew('J1', 1000)"),
        (1, ["name, 1000", "name, '1000'"], "method name or arguments. A called poll('A', '1000')"),
        (1, ["json.loads", "json.load"], "Worker A crashed in worker.py, at “invoice = json.load("),
        (1, ['invoice["dollars"]', 'invoice["pages"]'], "paid 2 dollars for Ann's invoice, not 40."),
        (1, ["lease.payload", "lease.data"], "this lease or view has no field data, only job_id, token,"),
        (
            1,
            ["while True:", "def f():\n    1 / 0\nwhile f():"],
            "at “1 / 0”, called from “while f():”, with Zero",
        ),
        (1, ["while True:", "while True"], "at “while True”, with SyntaxError"),
        (1, ["while True:", "while False:"], "Worker A quit with exit code 0."),
        (1, ["while True:", "while True:\n    while True: print('x' * 999)"], "printed more than 1 MB"),
        (2, ["print_page(invoice, page)", "pass"], "completed Ann's job without printing 22 of its pages"),
        (2, ["lease.token, 1000", "'T', 1000"], "passed 'T' as the token to `renew`, but the queue never"),
        (5, ["time.sleep(0.1)", "pass"], "server was down, your worker called it 25 times with hardly"),
        (5, ["time.sleep(0.1)", "raise"], "with ConnectionError: no response from the queue"),
        weekly(2, ["lease.token, 1000", "lease.token, 1"], "without extending its lease of 1 s"),
        weekly(3, [f", {KEY}", ""], "paid Ann's invoice 2 times. The two `pay` calls didn't share a key"),
        weekly(4, ["pass  #", "raise  #"], "at “queue.renew(lease.job_id, lease.token, 1000)”, with Illegal"),
        weekly(4, [KEY, 'key=invoice["dollars"]'], "another invoice had already used the key 40"),
        weekly(6, [PAY, FIVE_TRIES], "`ConnectionError`, but your worker called `complete` anyway"),
        weekly(
            6, [PAY, FIVE_TRIES.replace("range(5)", "range(99)").replace("0.05", "0")], "called it 25 times"
        ),
        weekly(1, [COMPLETE, "pass"], "but never called `complete`"),
        weekly(1, ["while True:", "while True:\n    time.sleep(99)"], "your code hangs or pauses for too"),
    ],
)
def test_a_wrong_worker_is_told_its_mistake(number, edits, words):
    assert words in " ".join(decided(project_with(edited(WINS_SEVEN, *edits)), number).faults)


@pytest.mark.sampled(2)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("number", "edits", "words"),
    [
        (4, [" or token != job.token", ""], "accepted A's `renew` for J1, although the token wasn't the"),
        (1, ["token != job.token", "token == job.token"], "rejected A's `renew` for J1, although the lease"),
        (1, ["max(job.lease_until, now", "max(job.until, now"], "raised an error. A called renew("),
        (
            1,
            ["return Lease(job.id, token,", "Lease(job.id, token,"],
            "renew returned None, which isn't a Lease",
        ),
        (1, ["job.status = JobStatus.RUNNING", "pass"], "rejected A's `renew`"),
        (
            1,
            ["max(job.lease_until, now", "min(job.lease_until, now"],
            "`renew` gave a shorter lease than the 1 s",
        ),
        (1, ["return Lease(job.id, job.token,", "return (job.id, job.token,"], "which isn't a Lease"),
        (5, ["self.store[job.id] = job", "pass"], "lost J1 when the server restarted"),
        weekly(1, ["now >= job.lease_until", "False"], "`poll` didn't expire the lease on J1"),
    ],
)
def test_a_wrong_queue_is_blamed_and_not_the_worker(answer, number, edits, words):
    answer.write_text(edited(QUEUE, *edits), encoding="utf-8")
    (fault,) = decided(project_with(SOLUTION), number).faults
    assert fault.startswith("Your queue")
    assert words in fault


@pytest.mark.slow
@pytest.mark.weekly
@pytest.mark.parametrize("queue", sorted(PART_TWO_FOLDER.glob("alternatives/*.py")), ids=lambda path: path.stem)
def test_a_worker_with_a_heartbeat_thread_passes_on_other_queues(answer, queue):
    answer.write_bytes(queue.read_bytes())
    project = project_with(WITH_A_THREAD)
    rounds = [decided(project, number) for number in ROUNDS]
    assert [played.faults for played in rounds] == [[]] * len(ROUNDS)


@pytest.mark.slow
@pytest.mark.usefixtures("answer")
@pytest.mark.parametrize(
    ("edits", "words"),
    [
        ([FAIL, "pass"], "didn't report the error in Bo's broken invoice"),
        ([FAIL, COMPLETE], "completed Bo's job, although the invoice is broken"),
        (["except Exception", "except ValueError"], "with KeyError: 'pages'"),
        weekly([FAIL, f"{FAIL}\n            if 'Cy' in lease.payload: break"], "quit with exit code 0"),
        weekly(["repr(error)", "error"], "is not JSON serializable"),
        weekly([FAIL, f"time.sleep(1); {FAIL}"], "to report each broken invoice before its lease expires"),
    ],
)
def test_only_a_worker_that_fails_broken_jobs_wins_the_last_round(edits, words):
    assert words in " ".join(decided(project_with(edited(SOLUTION, *edits)), 8).faults)


def test_a_thread_that_died_is_mentioned():
    trace = for_real_run.Trace(printed={"A": "Exception in thread Thread-1 (beat):"})
    assert "one of your threads died" in Played(5, trace, []).to_puzzle_round().success


@pytest.mark.slow
@pytest.mark.usefixtures("answer")
def test_a_stalled_worker_is_replayed_and_then_undecided(monkeypatch):
    """The worker is correct, but stands still for longer than its lease, which a busy computer can cause."""
    monkeypatch.setattr(worker_puzzle, "_MAX_ROUND_TRIES", 2)
    project = project_with(edited(SOLUTION, RENEW, f"time.sleep(1); {RENEW}"))
    played = play_round(project, 2)
    assert played.is_undecided
    assert "Undecided: A's lease expired" in build_verdict([played]).text
    assert "tried 2 times" in played.faults[0]


@pytest.mark.slow
@pytest.mark.usefixtures("answer")
def test_a_stall_of_the_run_isnt_blamed_on_a_heartbeat_thread(monkeypatch):
    """The worker keeps printing while its first heartbeat waits for the run."""
    pass_on = Relay._forward_call
    stalls = []

    def relay_late(relay, call, **options):
        if call.method == "renew" and not stalls:
            stalls.append(call)
            until(lambda: relay._processes.read_output("A").count("page") > 12)
        pass_on(relay, call, **options)

    monkeypatch.setattr(Relay, "_forward_call", relay_late)
    assert decided(project_with(WITH_A_THREAD), 2).faults == []
    assert stalls


@pytest.mark.usefixtures("answer")
def test_a_try_begins_with_the_round_that_failed_and_solved_takes_all(monkeypatch):
    failing = {4}
    monkeypatch.setattr(
        worker_puzzle,
        "play_round",
        lambda _, number: Played(number, for_real_run.Trace(), ["no"] * (number in failing)),
    )
    project = project_with(SOLUTION)
    assert [played.number for played in play(project)] == [1, 2, 3, 4]
    failing = {2}
    assert [played.number for played in play(project)] == [4, 5, 6, 7, 8, 1, 2]
    assert "hasn't passed every round" in project.summary().text
    (project.folder / "shop.py").write_text("")
    text = worker_puzzle.worker("", SOLUTION).text
    assert "This run started with round 2, because that round failed last time." in text
    assert "You've edited `shop.py`, so the bug may be there" in text
    failing = set()
    text = worker_puzzle.worker("", SOLUTION).text
    assert [line[:9] for line in text.splitlines() if "Round" in line][:2] == ["✓ Round 1", "✓ Round 2"]
    assert text.count("Round") == 8
    assert "Solved!" in text
    assert "has passed rounds 1 to 8" in project.summary().text
    project.save_worker(STARTER)
    assert "hasn't passed every round" in project.summary().text


def win(_project, number):
    return Played(number, for_real_run.Trace(), [])


@pytest.mark.usefixtures("answer")
@pytest.mark.parametrize("change", ["saved", "saved and undone", "deleted"])
def test_a_worker_that_changes_during_a_round_does_not_pass(monkeypatch, change):
    def change_and_win(project, number):
        worker = project.folder / "worker.py"
        worker.unlink()
        if change != "deleted":
            worker.write_text(STARTER if change == "saved" else SOLUTION)
            os.utime(worker, (1e9, 1e9))  # a file's clock may not have ticked yet
        return win(project, number)

    monkeypatch.setattr(worker_puzzle, "play_round", change_and_win)
    assert "Undecided: worker.py was saved or deleted" in worker_puzzle.worker("", SOLUTION).text
    assert count_puzzle_rounds_won(lesson.Project().folder) == 0


@pytest.mark.usefixtures("answer")
def test_a_worker_from_another_notebook_does_not_inherit_the_pass(monkeypatch):
    monkeypatch.setattr(worker_puzzle, "play_round", win)
    project = project_with(SOLUTION)
    for played in play(project):
        if played.number == ROUNDS[-1]:
            project_with(WINS_SEVEN)
    assert count_puzzle_rounds_won(project.folder) == 0
    assert count_puzzle_rounds_won(project_with(SOLUTION).folder) == 8


# -- processes ---------------------------------------------------------------------------------------------

KERNEL = """
import os
import signal

import lesson

signal.signal(signal.SIGINT, signal.default_int_handler)  # tests that run in the background ignore it
with lesson.Project().run() as run:
    run.start("server", "bank", "A")
    run.freeze("A")
    print(run._processes.folder)
    print(os.getpid(), *(note.value for note in run.trace.find("start")), flush=True)
    input()
"""


def is_gone(process_id):
    try:
        return psutil.Process(process_id).status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


@pytest.mark.slow
@pytest.mark.parametrize("ending", [signal.SIGINT, signal.SIGKILL] if os.name == "posix" else [signal.SIGTERM])
def test_no_process_and_no_folder_outlives_the_kernel(answers, ending):
    long_path = answers / ("x" * 100)  # too long for a socket
    long_path.mkdir()
    environment = os.environ | {"PYTHONPATH": str(NOTEBOOKS), "TMPDIR": str(long_path)}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with Child([sys.executable, "-c", KERNEL], env=environment, **pipes) as kernel:
        folder = kernel.stdout.readline().strip()
        kernel_id, *process_ids = map(int, kernel.stdout.readline().split())
        assert Path(folder).stat().st_mode & 0o077 == 0 or os.name != "posix"
        assert [is_gone(process_id) for process_id in process_ids] == [False] * 3
        os.kill(kernel_id, ending)  # on Windows, `kernel` is only a launcher
        until(lambda: all(map(is_gone, process_ids)) and not Path(folder).exists())


@pytest.mark.usefixtures("answer")
def test_the_end_of_a_run_puts_no_error_into_a_workers_output(monkeypatch):
    note_the_end = ProjectRun._record_final_state

    def note_while_the_call_is_held(run):
        assert run._relay.held["A"].connection.fileno() >= 0
        note_the_end(run)

    monkeypatch.setattr(ProjectRun, "_record_final_state", note_while_the_call_is_held)
    with lesson.Project().run() as run:
        run.start("A")
        run.until_about_to("A", "poll")
    assert run.trace.printed == {"A": ""}


@pytest.mark.sampled(2)
@pytest.mark.usefixtures("answer")
@pytest.mark.parametrize(
    ("slip", "words"),
    [
        (lambda run: run.kill("C"), "No process called C is running."),
        (lambda run: run.start("../A"), "must have 1 to 10 letters or digits"),
        (lambda run: run.start("A", "A"), "A is already running."),
        (lambda run: run.submit("Ann"), "The server isn't running"),
        (
            lambda run: [run.start("server"), run.submit("Ann"), run.submit("Ann")],
            "Ann already has an invoice.",
        ),
        (
            lambda run: [Path("answers/my-queue/bank.py").unlink(missing_ok=True), run.start("bank")],
            "no bank.py",
        ),
    ],
)
def test_a_slip_in_an_experiment_is_explained(slip, words):
    with lesson.Project().run() as run:
        slip(run)
    assert words in run.text
    with pytest.raises(RuntimeError, match="only inside its block"):
        slip(run)


@pytest.mark.usefixtures("answer")
def test_one_wake_ends_two_freezes():
    with lesson.Project().run() as run:
        run.start("bank")
        run.wake("bank")
        run.freeze("bank")
        run.freeze("bank")
        run.wake("bank")
        run._relay.handle_next_socket_event()  # without any worker's socket
        assert run._relay.call_server("bank", "payments", []) == ("ok", [])
    assert run.error is None


@pytest.mark.slow
@pytest.mark.usefixtures("answer")
def test_a_frozen_process_does_not_respond(monkeypatch):
    with lesson.Project().run() as run:
        run.start("server")
        run.freeze("server")
        monkeypatch.setattr("lesson.props.your_queue_for_real.relay.MAX_WAIT_MILLIS", 1000)
        run.submit("Ann")
    assert "waited 1 s for the server's submit to return" in run.text


@pytest.mark.usefixtures("answer")
def test_a_run_does_not_depend_on_a_servers_greeting():
    project = lesson.Project()
    serving = project.folder / "serving.py"
    serving.write_text(edited(serving.read_text(), "is ready. Its process id", "is up, as process"))
    with project.run() as run:
        run.start("bank")
    assert run.error is None


@pytest.mark.parametrize(("pause_millis", "has_paused"), [(1, False), (10, True), (100, True)])
def test_a_pause_is_recognized_on_a_clock_that_ticks_every_16_ms(pause_millis, has_paused):
    instants = [number * pause_millis // 16 * 16 for number in range(25)]
    calls = [for_real_run.TraceNote(at, "A", "poll", ended_at=at) for at in instants]
    assert worker_puzzle._has_paused_between_calls(calls) == has_paused
