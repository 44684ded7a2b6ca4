"""Grades submissions in parallel, each in a process of its own that runs single.py.

class_run.py iterates over `WorkerPool.grade`. The pool's threads only start those processes and wait for them.
A process that fails, hangs or is suspended by its answer gives a `Grade` with a `problem`, so it never
stops the class. Where bubblewrap works, isolation.py confines each process.
"""

import base64
import json
import os
import queue
import secrets
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Generator, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from exercises.classroom.grading import isolation
from exercises.classroom.grading.record import Grade, build_error_grade
from exercises.classroom.grading.single import READY, GradingRequest
from exercises.classroom.owners.learners import Submission
from exercises.escaping import escape_and_truncate
from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.process.interpreter import was_suspended
from exercises.grader.process.remove_tree import remove_tree
from exercises.grader.process.stopwatch import WALL_LIMIT_FACTOR
from exercises.grader.process.workspace import working_folder
from exercises.system.postgres_server import DSN_VARIABLE
from exercises.system.process_groups import build_new_process_group_options
from jobqueue.installation import module_command

GRACE_SECONDS = 60.0  # added to the exercise's own limit, so that Python's startup doesn't count
TIME_LIMIT_FACTOR = 2  # an answer gets this many times as long as in `jobkit check`
RETRY_TIME_LIMIT_FACTOR = 4  # the same, for an answer that is graded again by itself
KILL_DELAY_SECONDS = 5.0  # between terminating a grader process and killing it
POLL_SECONDS = 0.5  # how often a wait is interrupted, to notice Ctrl-C or a suspended grader process
STARTUP_VARIABLES = ("SYSTEMROOT", "COMSPEC", "LD_LIBRARY_PATH")  # Python or PostgreSQL can need these to start
COMMAND = tuple(module_command("exercises.classroom.grading.single"))


class Outcome(NamedTuple):
    """A submission, and the grade that it got."""

    submission: Submission
    grade: Grade


OutcomeQueue = queue.SimpleQueue[Outcome | BaseException]
"""Carries each outcome, or the error that prevented it, from the pool's threads to the one that waits."""


class _NoGradeError(Exception):
    """A grader process ended without a grade, for the reason in the message."""


class WorkerPool:
    """Runs a grader process for each submission, several at a time."""

    def __init__(
        self,
        exercises: Mapping[str, Exercise],
        seed: int | None = None,
        *,
        most_seconds: float | None = None,
        isolate: bool = True,
    ) -> None:
        """Create the pool, and check whether isolation works on this machine.

        `seed` determines the hidden checks' inputs for all learners, and is random by default. `most_seconds`
        replaces the time limit of each grader process.
        """
        with working_folder() as scratch:
            # Why answers can't be isolated; empty if they are.
            self.obstacle = (
                isolation.describe_isolation_problem(COMMAND, scratch, READY)
                if isolate
                else "it was turned off"
            )
        self.seed = secrets.randbelow(runner.MAX_SEED) if seed is None else seed
        self._exercises = exercises
        self._max_seconds = most_seconds
        self._running: set[subprocess.Popen[bytes]] = set()
        self._lock = threading.Lock()  # guards `_running` and `_stopped`, so no process starts after `stop`
        self._stopped = False

    def grade(self, submissions: Sequence[Submission], at_once: int) -> Generator[Outcome, None, None]:
        """Grade the submissions in parallel, and yield each one with its grade as it finishes.

        `at_once` is the number of processes that run at the same time. If the caller stops iterating, grading
        stops.

        A submission with an undecided check is graded again at the end, alone and with more time.
        """
        outcomes: OutcomeQueue = queue.SimpleQueue()
        with working_folder() as scratch, self._open_thread_pool(at_once) as pool:
            for submission in submissions:
                pool.submit(self._grade_and_enqueue, outcomes, submission, scratch, TIME_LIMIT_FACTOR)

            undecided: list[Submission] = []
            for _ in submissions:
                outcome = _wait_for_next_grade(outcomes)
                if outcome.grade.undecided_message:
                    undecided.append(outcome.submission)
                else:
                    yield outcome

            for submission in undecided:
                pool.submit(self._grade_and_enqueue, outcomes, submission, scratch, RETRY_TIME_LIMIT_FACTOR)
                yield _wait_for_next_grade(outcomes)

    def describe_obstacle(self, exercise: Exercise) -> str:
        """Return why an exercise's answers can't be isolated, or "" if they can."""
        if not self.obstacle and exercise.server and os.environ.get(DSN_VARIABLE):
            return f"{exercise.short} needs the server in {DSN_VARIABLE}"
        return self.obstacle

    @contextmanager
    def _open_thread_pool(self, at_once: int) -> Iterator[ThreadPoolExecutor]:
        """Provide a thread pool, and shut it down afterward.

        On an exception, the grader processes are ended first, because the shutdown would wait for them.
        """
        pool = ThreadPoolExecutor(at_once)
        try:
            yield pool
        except BaseException:
            self.stop()
            raise
        finally:
            pool.shutdown(wait=True, cancel_futures=True)

    def stop(self) -> None:
        """End the running grader processes, and start no more.

        Each grader process first ends the process that runs its answer.
        """
        with self._lock:
            self._stopped = True
            for process in self._running:
                process.terminate()

    def _grade_and_enqueue(
        self, outcomes: OutcomeQueue, submission: Submission, scratch: Path, patience: int
    ) -> None:
        try:
            outcomes.put(Outcome(submission, self._grade(submission, scratch, patience)))
        except BaseException as fault:  # the thread that waits for the outcome has to know
            outcomes.put(fault)

    def _grade(self, submission: Submission, scratch: Path, patience: int) -> Grade:
        """Grade a submission in a new process.

        If that process fails, the grade's `problem` gives the reason.
        """
        exercise = self._exercises[submission.exercise]
        request: GradingRequest = {
            "file": str(submission.path),
            "content": base64.b64encode(submission.content).decode(),
            "helpers": {name: base64.b64encode(text).decode() for name, text in submission.helpers.items()},
            "exercise": str(exercise.folder),
            "tasks": list(exercise.only_tasks),
            "patience": patience,
            "seed": self.seed,
        }
        # The grader allows an answer `WALL_LIMIT_FACTOR` times its limit on the wall clock. This limit is
        # beyond that.
        seconds = (
            self._max_seconds or exercise.limits.total_seconds * patience * WALL_LIMIT_FACTOR + GRACE_SECONDS
        )

        file = submission.path.as_posix()
        own_scratch = Path(tempfile.mkdtemp(dir=scratch))
        try:
            return self._run_process(json.dumps(request).encode(), exercise, own_scratch, seconds)
        except subprocess.TimeoutExpired as timeout:
            return build_error_grade(
                exercise, file, f"The grader gave no result within {timeout.timeout:.0f} s."
            )
        except _NoGradeError as failed:
            return build_error_grade(
                exercise, file, f"The grader itself failed: {escape_and_truncate(str(failed))}"
            )
        finally:
            remove_tree(str(own_scratch))

    def _run_process(self, request: bytes, exercise: Exercise, scratch: Path, seconds: float) -> Grade:
        """Run a grader process to its end, and return its grade.

        Raise `_NoGradeError` or `TimeoutExpired` if the process gives no grade.
        """
        process = self._start_process(request, exercise, scratch)
        try:
            output, errors = _wait_for_output(process, seconds)
        except subprocess.TimeoutExpired:
            _end_process(process)
            raise
        finally:
            with self._lock:
                self._running.discard(process)
        if process.returncode != 0:
            last_line = errors.decode("utf-8", "replace").strip().rpartition("\n")[2]
            raise _NoGradeError(f"exit code {process.returncode}: {last_line}")
        try:
            return Grade.read(json.loads(output))
        except (ValueError, KeyError, TypeError):
            raise _NoGradeError("its grade cannot be read") from None

    def _start_process(self, request: bytes, exercise: Exercise, scratch: Path) -> subprocess.Popen[bytes]:
        """Start a grader process with the request on its standard input, unless the pool was stopped."""
        command: Sequence[str] = COMMAND
        if self.describe_obstacle(exercise):
            needed = (*STARTUP_VARIABLES, DSN_VARIABLE) if exercise.server else STARTUP_VARIABLES
            environment = isolation.build_environment(str(scratch))
            environment |= {name: os.environ[name] for name in needed if name in os.environ}
        else:
            command = isolation.build_isolated_command(COMMAND, scratch, exercise.folder)
            environment = {}  # the isolated command sets its own variables

        # From a file: a notebook is larger than a pipe, and `communicate` doesn't write on after a timeout.
        with tempfile.TemporaryFile() as stdin, self._lock:
            if self._stopped:
                raise _NoGradeError("it was stopped")
            stdin.write(request)
            stdin.seek(0)
            process = subprocess.Popen(  # noqa: S603  our own interpreter
                command,
                stdin=stdin,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                cwd=scratch,
                env=environment,
                **build_new_process_group_options(),  # `stop` ends it, not the terminal's Ctrl-C
            )
            self._running.add(process)
        return process


def _wait_for_next_grade(outcomes: OutcomeQueue) -> Outcome:
    """Wait for the next graded submission, and return it.

    The wait is split into short steps, because Windows handles Ctrl-C only between them.
    """
    while True:
        try:
            outcome = outcomes.get(timeout=POLL_SECONDS)
        except queue.Empty:
            continue
        if isinstance(outcome, BaseException):
            raise outcome
        return outcome


def _wait_for_output(process: subprocess.Popen[bytes], seconds: float) -> tuple[bytes, bytes]:
    """Wait for a grader process to end, and return its standard output and standard error.

    Raise if the process takes too long, or if the learner's code has suspended it.
    """
    deadline = time.monotonic() + seconds
    while True:
        seconds_left = deadline - time.monotonic()
        try:
            return process.communicate(timeout=min(POLL_SECONDS, seconds_left))
        except subprocess.TimeoutExpired as timeout:
            if was_suspended(process):
                process.send_signal(signal.SIGCONT)  # so that it can end its answer
                _end_process(process)
                raise _NoGradeError("the answer stopped its process") from None
            if seconds_left <= POLL_SECONDS:
                timeout.timeout = seconds  # the message names the whole limit, not the last short wait
                raise


def _end_process(process: subprocess.Popen[bytes]) -> None:
    """Terminate a grader process so that it can clean up, and kill it if it doesn't end in time."""
    process.terminate()
    try:
        process.communicate(timeout=KILL_DELAY_SECONDS)
    except subprocess.TimeoutExpired:
        process.kill()
        process.communicate()
