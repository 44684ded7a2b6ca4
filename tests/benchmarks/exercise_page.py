"""An exercise's page: how long after Run does a task have its verdict, and what does a still page cost?

    python tests/benchmarks/exercise_page.py [tenants_and_cost ...]

The aim is to show a failure that a fixed script finds within 2 s of Run. For each task, this saves the
solution, and the solution with a known mistake. A pass takes longer, because it needs the checks of all earlier
tasks too, and a guess at the mistake needs all checks. In part one, the aim is 1 s for a failure's replay, for
a cause that a repair proves, and for a failing `jobkit check`.
"""

import re
import subprocess
import sys
import time
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

from exercises.course.progress.progress_file import Progress
from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import catalogue, find
from tests.exercises.own_queue_stages import after_task
from webui import create_app
from webui.picture.workers import TICK

# By task of part one: a right text, and a slip that a repair proves.
SLIPS = {
    1: ("job.status = JobStatus.RUNNING", "job.status = JobStatus.RUNNING,"),
    2: ("job.last_error = error", "job.last_error = error,"),
    3: ("token != job.token", "token is not job.token"),
    4: ("2 ** (", "2 ^ ("),
    5: ("job.attempts = 0", "job.attempts == 0"),
    6: (".status = JobStatus.CANCELLED", ".status == JobStatus.CANCELLED"),
}


def new_board(folder):
    return create_app({"WORK_FOLDER": folder}).test_client()


def wait_for(client, query, pattern):
    """Ask as often as the page does."""
    while not re.search(pattern, html := client.post(f"/build/moves?{query}", data={"move": "tick"}).text):
        time.sleep(TICK / 1000)
    return html


def late_mistake(exercise, task, right):
    """Return an answer with the known mistake that the task's latest fixed script finds; else its first one."""
    names = [check.name for check in exercise.checks if check.task == task]
    mistakes = [known for known in exercise.misconceptions if known.forms and known.killed_by in names]
    mistakes.sort(key=lambda known: names.index(known.killed_by))
    for mistake in reversed(mistakes):
        source = mistake.applied_to(right)
        alone = runner.restrict_to_check(exercise, mistake.killed_by)
        (result,) = runner.run(alone, source.encode(), Path("answer.py"), is_learners=False).checks
        if not result.hidden and not result.schedule:
            return source
    return mistakes[0].applied_to(right) if mistakes else None


def seconds_to_verdict(exercise, task, source, cause='data-judged="yes"'):
    query = f"exercise={exercise.short}&task={task}"
    with TemporaryDirectory() as folder:
        client = new_board(folder)
        progress = Progress.read(Path(folder))
        progress.of(exercise.id).task_shown = task  # the learner has reached this task
        progress.write()
        wait_for(client, query, 'id="watcher"')  # the learner reads the task first
        began = time.monotonic()
        client.post(f"/build/save?{query}", json={"text": source, "base": ""})
        html = wait_for(client, query, 'data-judged="yes"|data-failed="yes"')
        to_verdict = time.monotonic() - began
        if "awaited-replay" in html:
            html = wait_for(client, query, 'id="replay"|class="report')
        to_replay = time.monotonic() - began if 'id="replay"' in html else None
        wait_for(client, query, cause)
        to_report = time.monotonic() - began
        bench = client.application.extensions["workbenches"].get_or_create(exercise, Path(folder))
        revision = bench.load_revision()
        revision.is_outdated = True  # which ends the later tasks' checks
        while revision.has_pending_work:
            time.sleep(0.05)
    return to_verdict, to_replay, to_report


def seconds_to_check(exercise, source):
    """Return the fastest of three runs of `jobkit check`, of which the first compiles the kit."""
    times = []
    with TemporaryDirectory() as folder:
        Path(folder, "answers").mkdir()
        Path(folder, "answers", f"{exercise.id}.py").write_text(source, encoding="utf-8")
        for _ in range(3):
            began = time.monotonic()
            command = [sys.executable, "-m", "webui.cli", "check", exercise.short]
            done = subprocess.run(command, cwd=folder, capture_output=True, check=False)
            times.append(time.monotonic() - began)
            assert done.returncode == 1
    return min(times)


def proved_causes():
    exercise = find("your_own_queue")
    for task, slip in SLIPS.items():
        for name, right in ("up to that task", after_task(task)), ("finished", after_task(8) + "MINE = True\n"):
            source = right.replace(*slip)
            to_verdict, _, to_proof = seconds_to_verdict(exercise, task, source, cause='id="proof"')
            print(
                f"A slip in task {task}, {name}: wrong {to_verdict:.1f} s, its proof {to_proof:.1f} s, "
                f"jobkit check {seconds_to_check(exercise, source):.1f} s",
                flush=True,
            )


def still_page():
    with TemporaryDirectory() as folder:
        client = new_board(folder)
        stamp = re.search(
            r'name="stamp" value="(\w+)"', wait_for(client, "exercise=tenants_and_cost", 'id="watcher"')
        )[1]
        costs = {}
        for move in "tick", "watch":
            began = time.process_time()
            for _ in range(200):
                client.post(
                    "/build/moves?exercise=tenants_and_cost&task=1", data={"move": move, "stamp": stamp}
                )
            costs[move] = time.process_time() - began
    print(f"A still page's request costs {costs['watch'] / costs['tick']:.2f} of one that gets the content.")


def main():
    still_page()
    proved_causes()
    passes = []
    failures = []
    reports = []
    for exercise in [find(name) for name in sys.argv[1:]] or catalogue():
        right = exercise.text("solution.py") + "\nMINE = True\n"
        for task in exercise.tasks if exercise.task_by_task else exercise.tasks[-1:]:
            passes.append(seconds_to_verdict(exercise, task.number, right)[0])
            line = f"{exercise.short}, task {task.number}: right {passes[-1]:.1f} s"
            if wrong := late_mistake(exercise, task.number, right):
                to_verdict, to_replay, to_report = seconds_to_verdict(exercise, task.number, wrong)
                failures.append(to_verdict)
                reports.append(to_report)
                line += f", wrong {to_verdict:.1f} s, its cause {to_report:.1f} s"
                if to_replay:
                    line += f", its replay {to_replay:.1f} s"
            print(line, flush=True)
    for name, times in ("Right", passes), ("Wrong", failures), ("Wrong, with its cause", reports):
        quick = [seconds for seconds in times if seconds <= 2]
        print(
            f"{name}: {len(quick)} of {len(times)} within 2 s; "
            f"median {median(times):.1f} s, most {max(times):.1f} s"
        )


if __name__ == "__main__":
    main()
