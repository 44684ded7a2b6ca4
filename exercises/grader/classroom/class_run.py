"""Grades a class's submissions in parallel processes, and writes the results, also after Ctrl-C.

`WorkerPool` starts one process of single.py for each submission. Its threads only wait for those processes.
`Run` collects the grades, looks for similar answers, and passes the records to results.py.
"""

import base64
import json
import os
import queue
import secrets
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from dataclasses import dataclass, field
from itertools import chain
from pathlib import Path, PurePosixPath
from typing import Any

from exercises.escaping import plain_text
from exercises.grader.classroom import isolation
from exercises.grader.classroom.answer_cells import answer_text
from exercises.grader.classroom.record import Course, Grade, Record, ungraded
from exercises.grader.classroom.results import Results
from exercises.grader.classroom.similarity import Answer, Group, similar
from exercises.grader.classroom.single import READY
from exercises.grader.classroom.submissions import Sorted, Submission, in_order
from exercises.grader.judging import runner
from exercises.grader.judging.answers import source_of
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.process.interpreter import PACKAGE_ROOT, stands_still
from exercises.grader.process.stopwatch import NET
from exercises.grader.process.workspace import remove_tree, working_folder
from jobqueue.installation import module_command

GRACE_SECONDS = 60.0  # beyond the exercise's own limit: starting Python counts for nobody
PATIENCE = 2  # an answer gets this many times as long as in `jobkit check`
PATIENCE_ALONE = 4  # the same, for one that is run once more, alone
ENDING_SECONDS = 5.0  # between terminating a grader process and killing it
LOOK_SECONDS = 0.5  # how often to check whether a grader process is suspended
COMMAND = tuple(module_command("exercises.grader.classroom.single"))

Outcome = tuple[Submission, Grade]
Done = queue.SimpleQueue[Outcome | BaseException]
"""Carries each outcome, or the error that prevented it, from the pool's threads to the one that waits."""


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
        """Check whether isolation works. `seed` sets all learners' hidden inputs; by default it's random."""
        with working_folder() as scratch:
            # Why answers can't be isolated; empty if they are.
            self.obstacle = isolation.obstacle(COMMAND, scratch, READY) if isolate else "it was turned off"
        self.seed = secrets.randbelow(runner.LARGEST_SEED) if seed is None else seed
        self._exercises = exercises
        self._most_seconds = most_seconds
        self._running: set[subprocess.Popen[bytes]] = set()
        self._lock = threading.Lock()  # guards `_running` and `_stopped`, so no process starts after `stop`
        self._stopped = False

    def grade(self, submissions: Sequence[Submission], at_once: int) -> Generator[Outcome, None, None]:
        """Yield each submission with its grade when it's done. If the caller stops early, grading stops.

        A submission with an undecided check is graded again at the end, alone and with more time.
        """
        done: Done = queue.SimpleQueue()
        with working_folder() as scratch, self._workers(at_once) as pool:
            for submission in submissions:
                pool.submit(self._grade_into, done, submission, scratch, PATIENCE)

            undecided: list[Submission] = []
            for _ in submissions:
                submission, grade = _next_outcome(done)
                if grade.undecided:
                    undecided.append(submission)
                else:
                    yield submission, grade

            for submission in undecided:
                pool.submit(self._grade_into, done, submission, scratch, PATIENCE_ALONE)
                yield _next_outcome(done)

    def isolates(self, exercise: Exercise) -> bool:
        """Return whether an exercise's answers run isolated. They can't if they need the teacher's database."""
        return not self.obstacle and not (exercise.server and os.environ.get("JOBKIT_PG_DSN"))

    @contextmanager
    def _workers(self, at_once: int) -> Iterator[ThreadPoolExecutor]:
        pool = ThreadPoolExecutor(at_once)
        try:
            yield pool
        finally:
            self.stop()
            pool.shutdown(wait=True, cancel_futures=True)

    def stop(self) -> None:
        """End the running grader processes, and start no more. Each one ends its answer's process first."""
        with self._lock:
            self._stopped = True
            for process in self._running:
                process.terminate()

    def _grade_into(self, done: Done, submission: Submission, scratch: Path, patience: int) -> None:
        try:
            done.put((submission, self._graded(submission, scratch, patience)))
        except BaseException as fault:  # the thread that waits for the outcome has to know
            done.put(fault)

    def _graded(self, submission: Submission, scratch: Path, patience: int) -> Grade:
        """Grade a submission in a new process. If that process fails, the grade says why."""
        exercise = self._exercises[submission.exercise]
        request = {  # `single.main` reads these keys
            "file": str(submission.path),
            "content": base64.b64encode(submission.content).decode(),
            "helpers": {name: base64.b64encode(text).decode() for name, text in submission.helpers.items()},
            "exercise": str(exercise.folder),
            "patience": patience,
            "seed": self.seed,
        }
        # The grader allows an answer `NET` times its limit on the wall clock. This limit is beyond that.
        seconds = self._most_seconds or exercise.limits.total_seconds * patience * NET + GRACE_SECONDS

        file = submission.path.as_posix()
        own_scratch = Path(tempfile.mkdtemp(dir=scratch))
        try:
            return self._run(json.dumps(request).encode(), exercise, own_scratch, seconds)
        except subprocess.TimeoutExpired as late:
            return ungraded(exercise, file, f"The grader gave no result within {late.timeout:.0f} s.")
        except _Failed as failed:
            return ungraded(exercise, file, f"The grader itself failed: {plain_text(str(failed))}")
        finally:
            remove_tree(str(own_scratch))

    def _run(self, request: bytes, exercise: Exercise, scratch: Path, seconds: float) -> Grade:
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
            raise _Failed(f"exit code {process.returncode}: {last_line}")
        try:
            return Grade.read(json.loads(output))
        except (ValueError, KeyError, TypeError):
            raise _Failed("its grade cannot be read") from None

    def _start_process(self, request: bytes, exercise: Exercise, scratch: Path) -> subprocess.Popen[bytes]:
        """Start a grader process with the request on its standard input, unless the pool was stopped."""
        temporary = dict.fromkeys(("TMPDIR", "TEMP", "TMP"), str(scratch))
        environment = {**os.environ, "PYTHONPATH": str(PACKAGE_ROOT), "PYTHONUTF8": "1", **temporary}
        command: Sequence[str] = COMMAND
        if self.isolates(exercise):
            command = isolation.isolated(COMMAND, scratch, exercise.folder)
            environment = {}  # the isolated command sets its own variables

        # Ctrl-C reaches every process of the terminal's group; these are ended in turn, by `stop`.
        own_group: dict[str, Any] = {"start_new_session": True}
        if sys.platform == "win32":
            own_group = {"creationflags": subprocess.CREATE_NEW_PROCESS_GROUP}
        pipe = subprocess.PIPE
        # From a file: a notebook is larger than a pipe, and `communicate` doesn't write on after a timeout.
        with tempfile.TemporaryFile() as stdin, self._lock:
            if self._stopped:
                raise _Failed("it was stopped")
            stdin.write(request)
            stdin.seek(0)
            process = subprocess.Popen(  # noqa: S603  our own interpreter
                command, stdin=stdin, stdout=pipe, stderr=pipe, cwd=scratch, env=environment, **own_group
            )
            self._running.add(process)
        return process


def _next_outcome(done: Done) -> Outcome:
    """Wait for the next grade. It waits in short steps, because Windows handles Ctrl-C only between them."""
    while True:
        try:
            outcome = done.get(timeout=0.5)
        except queue.Empty:
            continue
        if isinstance(outcome, BaseException):
            raise outcome
        return outcome


class _Failed(Exception):  # noqa: N818  becomes a grade's problem
    """A grader process ended without a grade."""


def _wait_for_output(process: subprocess.Popen[bytes], seconds: float) -> tuple[bytes, bytes]:
    """Return a grader's output and errors. Raise if it takes too long, or its answer has suspended it."""
    until = time.monotonic() + seconds
    while True:
        left = until - time.monotonic()
        try:
            return process.communicate(timeout=min(LOOK_SECONDS, left))
        except subprocess.TimeoutExpired as late:
            if stands_still(process):
                process.send_signal(signal.SIGCONT)  # so that it can end its answer
                _end_process(process)
                raise _Failed("the answer stopped its process") from None
            if left <= LOOK_SECONDS:
                late.timeout = seconds  # the message names the whole limit, not the last short wait
                raise


def _end_process(process: subprocess.Popen[bytes]) -> None:
    """Terminate a grader process, which lets it clean up. Kill it if it doesn't end in time."""
    process.terminate()
    try:
        process.communicate(timeout=ENDING_SECONDS)
    except subprocess.TimeoutExpired:
        process.kill()
        process.communicate()


NOT_REACHED = "The run was stopped before its turn."


@dataclass(slots=True)
class Run:
    """The grading of one class, with the grades so far. `records` can be read before it has finished."""

    found: Sorted
    exercises: Mapping[str, Exercise]
    results: Results
    grades: dict[Submission, Grade] = field(default_factory=dict)
    similar: dict[str, dict[str, str]] = field(default_factory=dict)  # by learner and exercise
    groups: dict[str, list[Group]] = field(default_factory=dict)  # of similar answers, by exercise
    maximum: float | None = None  # what full marks are scaled to
    stopped: bool = False
    _by_learner: dict[str, list[Submission]] = field(init=False, default_factory=dict)

    def __post_init__(self) -> None:
        self._by_learner = {
            label: [] for label, learner in self.found.learners.items() if not learner.is_missing
        }
        for submission in self.found.submissions:
            self._by_learner[submission.learner].append(submission)

    def go(self, pool: WorkerPool, at_once: int, tell: Callable[[Outcome], None]) -> None:
        """Grade everything; write each learner's files as soon as they are complete, the class's at the end.

        After Ctrl-C the finished grades are still written, and the other submissions are marked as not graded.
        """
        still_to_grade = {label: len(submissions) for label, submissions in self._by_learner.items()}
        for label, count in still_to_grade.items():
            if not count:
                self.results.write_learner(self._record(label))

        try:
            with closing(pool.grade(self.found.submissions, at_once)) as outcomes:
                for submission, grade in outcomes:
                    self.grades[submission] = grade
                    still_to_grade[submission.learner] -= 1
                    if not still_to_grade[submission.learner]:
                        self.results.write_learner(self._record(submission.learner))
                    tell((submission, grade))
            for exercise_id in self.found.assigned:
                self._find_similar(self.exercises[exercise_id])
        except KeyboardInterrupt:
            self.stopped = True
            for label, count in still_to_grade.items():
                is_partly_graded = 0 < count < len(self._by_learner[label])
                if is_partly_graded:
                    self.results.write_learner(self._record(label))

        course = Course(
            tuple(self.records),
            pool.seed,
            similar=self.similar,
            exercises=tuple(self.found.assigned),
            doubts=tuple(self.found.doubts),
            maximum=self.maximum,
            groups=self.groups,
        )
        self.results.write_class(course)

    def _find_similar(self, exercise: Exercise) -> None:
        # A team's members share one file, and aren't compared with each other.
        by_file: dict[PurePosixPath, list[Submission]] = {}
        for submission in self.found.submissions:
            if submission.exercise == exercise.id:
                by_file.setdefault(submission.path, []).append(submission)

        answers = []
        for team in by_file.values():
            learners = tuple(submission.learner for submission in team)
            answers.append(Answer(learners, _source(exercise, team[0])))

        similarities = similar(exercise, answers)
        self.groups[exercise.id] = similarities.groups
        for label, whose in similarities.whose.items():
            self.similar.setdefault(label, {})[exercise.id] = whose

    @property
    def records(self) -> list[Record]:
        """A record for each learner, sorted by name. It has no grades if the learner handed in nothing."""
        return [self._record(label) for label in sorted(self.found.learners, key=in_order)]

    @property
    def ungraded(self) -> list[tuple[str, Grade]]:
        """The learner's label and the `Grade` of each submission that couldn't be graded."""
        problems = []
        for record in self.records:
            problems += [(record.label, grade) for grade in record.problems]
        return problems

    @property
    def undecided(self) -> list[Grade]:
        """Every grade with a check that neither passed nor failed."""
        return list(chain.from_iterable(record.undecided for record in self.records))

    def _record(self, label: str) -> Record:
        learner = self.found.learners[label]
        submissions = self._by_learner.get(label, [])
        handed_in = {submission.exercise for submission in submissions}
        return Record(
            learner=learner.name,
            grades=tuple(map(self._grade, submissions)),
            older=tuple(learner.older),
            late=tuple(learner.late),
            id=learner.id,
            not_graded=tuple((str(path), why) for path, why in learner.not_graded.items()),
            flags=tuple(learner.flags),
            assigned=sum(self.exercises[name].points for name in self.found.assigned),
            missing=tuple(sorted(set(self.found.assigned) - handed_in)),
            unique_name=label if label != learner.name else "",
        )

    def _grade(self, submission: Submission) -> Grade:
        if submission in self.grades:
            return self.grades[submission]
        return ungraded(self.exercises[submission.exercise], submission.path.as_posix(), NOT_REACHED)


def _source(exercise: Exercise, submission: Submission) -> str:
    """Return all of a submission's Python: the answer and its helpers."""
    try:
        answer = answer_text(exercise, submission.path.name, submission.content)
        return "\n".join([answer, *map(source_of, submission.helpers.values())])
    except ValueError:
        return ""
