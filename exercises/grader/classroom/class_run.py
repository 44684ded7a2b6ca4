"""Grades a class's submissions in parallel processes, and writes the results, also after Ctrl-C."""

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
PATIENCE, ALONE = 2, 4  # times as long as in `jobkit check`; the second for what is run once more, alone
ENDING_SECONDS = 5.0
LOOK_SECONDS = 0.5
COMMAND = tuple(module_command("exercises.grader.classroom.single"))

Outcome = tuple[Submission, Grade]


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
        self._exercises, self._most_seconds = exercises, most_seconds
        self._running: set[subprocess.Popen[bytes]] = set()
        self._lock = threading.Lock()
        self._stopped = False

    def grade(self, submissions: Sequence[Submission], at_once: int) -> Generator[Outcome, None, None]:
        """Yield each submission with its grade when it's done. If the caller stops early, grading stops.

        A submission with an undecided check is graded again at the end, alone and with more time.
        """
        done: queue.SimpleQueue[Outcome | BaseException] = queue.SimpleQueue()
        with working_folder() as scratch, self._workers(at_once) as pool:
            for one in submissions:
                pool.submit(self._one, one, scratch, done)
            again: list[Submission] = []
            for _ in submissions:
                one, grade = _outcome(done)
                if grade.undecided:
                    again.append(one)
                else:
                    yield one, grade
            for one in again:
                pool.submit(self._one, one, scratch, done, ALONE)
                yield _outcome(done)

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

    def _one(
        self,
        one: Submission,
        scratch: Path,
        done: queue.SimpleQueue[Outcome | BaseException],
        patience: int = PATIENCE,
    ) -> None:
        try:
            done.put((one, self._graded(one, self._exercises[one.exercise], scratch, patience)))
        except BaseException as fault:  # the thread that waits for the outcome has to know
            done.put(fault)

    def _graded(self, one: Submission, exercise: Exercise, scratch: Path, patience: int) -> Grade:
        command: dict[str, Any] = {"file": str(one.path), "content": base64.b64encode(one.content).decode()}
        command["helpers"] = {name: base64.b64encode(text).decode() for name, text in one.helpers.items()}
        command |= {"exercise": str(exercise.folder), "patience": patience, "seed": self.seed}
        seconds = exercise.limits.total_seconds * patience * NET + GRACE_SECONDS
        file = one.path.as_posix()
        own = Path(tempfile.mkdtemp(dir=scratch))
        try:
            return self._run(json.dumps(command).encode(), exercise, own, self._most_seconds or seconds)
        except subprocess.TimeoutExpired as late:
            return ungraded(exercise, file, f"The grader gave no result within {late.timeout:.0f} s.")
        except _Failed as failed:
            return ungraded(exercise, file, f"The grader itself failed: {plain_text(str(failed))}")
        finally:
            remove_tree(str(own))

    def _run(self, command: bytes, exercise: Exercise, scratch: Path, seconds: float) -> Grade:
        process = self._begin(command, exercise, scratch)
        try:
            output, errors = _output(process, seconds)
        except subprocess.TimeoutExpired:
            _end(process)
            raise
        finally:
            with self._lock:
                self._running.discard(process)
        if process.returncode != 0:
            last = errors.decode("utf-8", "replace").strip().rpartition("\n")[2]
            raise _Failed(f"exit code {process.returncode}: {last}")
        try:
            return Grade.read(json.loads(output))
        except (ValueError, KeyError, TypeError):
            raise _Failed("its grade cannot be read") from None

    def _begin(self, command: bytes, exercise: Exercise, scratch: Path) -> subprocess.Popen[bytes]:
        temporary = dict.fromkeys(("TMPDIR", "TEMP", "TMP"), str(scratch))
        environment = {**os.environ, "PYTHONPATH": str(PACKAGE_ROOT), "PYTHONUTF8": "1", **temporary}
        line: Sequence[str] = COMMAND
        if self.isolates(exercise):
            line, environment = isolation.isolated(COMMAND, scratch, exercise.folder), {}
        # Ctrl-C reaches every process of the terminal's group; these are ended in turn, by `stop`.
        own_group: dict[str, Any] = {"start_new_session": True}
        if sys.platform == "win32":
            own_group = {"creationflags": subprocess.CREATE_NEW_PROCESS_GROUP}
        pipe = subprocess.PIPE
        # From a file: a notebook is larger than a pipe, and `communicate` doesn't write on after a timeout.
        with tempfile.TemporaryFile() as given, self._lock:
            if self._stopped:
                raise _Failed("it was stopped")
            given.write(command)
            given.seek(0)
            process = subprocess.Popen(  # noqa: S603  our own interpreter
                line, stdin=given, stdout=pipe, stderr=pipe, cwd=scratch, env=environment, **own_group
            )
            self._running.add(process)
        return process


def _outcome(done: queue.SimpleQueue[Outcome | BaseException]) -> Outcome:
    outcome = _next(done)
    if isinstance(outcome, BaseException):
        raise outcome
    return outcome


def _next(done: queue.SimpleQueue[Outcome | BaseException]) -> Outcome | BaseException:
    """Wait for the next grade. It waits in short steps, because Windows handles Ctrl-C only between them."""
    while True:
        try:
            return done.get(timeout=0.5)
        except queue.Empty:
            continue


class _Failed(Exception):  # noqa: N818  becomes a grade's problem
    """A grader process ended without a grade."""


def _output(process: subprocess.Popen[bytes], seconds: float) -> tuple[bytes, bytes]:
    """Return a grader's output and errors. Raise if it takes too long, or its answer has suspended it."""
    until = time.monotonic() + seconds
    while True:
        left = until - time.monotonic()
        try:
            return process.communicate(timeout=min(LOOK_SECONDS, left))
        except subprocess.TimeoutExpired as late:
            if stands_still(process):
                process.send_signal(signal.SIGCONT)  # so that it can end its answer
                _end(process)
                raise _Failed("the answer stopped its process") from None
            if left <= LOOK_SECONDS:
                late.timeout = seconds
                raise


def _end(process: subprocess.Popen[bytes]) -> None:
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
    _of: dict[str, list[Submission]] = field(init=False, default_factory=dict)

    def __post_init__(self) -> None:
        self._of = {label: [] for label, one in self.found.learners.items() if not one.is_missing}
        for one in self.found.submissions:
            self._of[one.learner].append(one)

    def go(self, pool: WorkerPool, at_once: int, tell: Callable[[Outcome], None]) -> None:
        """Grade everything; write each learner's files as soon as they are complete, the class's at the end.

        After Ctrl-C the finished grades are still written, and the other submissions are marked as not graded.
        """
        waiting = {learner: len(mine) for learner, mine in self._of.items()}
        for learner in (learner for learner, count in waiting.items() if not count):
            self.results.write_learner(self._record(learner))
        try:
            with closing(pool.grade(self.found.submissions, at_once)) as outcomes:
                for one, grade in outcomes:
                    self.grades[one] = grade
                    waiting[one.learner] -= 1
                    if not waiting[one.learner]:
                        self.results.write_learner(self._record(one.learner))
                    tell((one, grade))
            self._compare()
        except KeyboardInterrupt:
            self.stopped = True
            for learner, missing in waiting.items():
                if missing and missing < len(self._of[learner]):
                    self.results.write_learner(self._record(learner))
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

    def _compare(self) -> None:
        """Find similar answers. A group's members share one file, and aren't compared with each other."""
        for exercise in self.found.assigned:
            by_file: dict[PurePosixPath, list[Submission]] = {}
            for one in self.found.submissions:
                if one.exercise == exercise:
                    by_file.setdefault(one.path, []).append(one)
            answers = (
                Answer(tuple(one.learner for one in group), _source(self.exercises[exercise], group[0]))
                for group in by_file.values()
            )
            similarities = similar(self.exercises[exercise], answers)
            self.groups[exercise] = similarities.groups
            for learner, whose in similarities.whose.items():
                self.similar.setdefault(learner, {})[exercise] = whose

    @property
    def records(self) -> list[Record]:
        """A record for each learner, sorted by name. It has no grades if the learner handed in nothing."""
        return [self._record(one) for one in sorted(self.found.learners, key=in_order)]

    @property
    def ungraded(self) -> list[tuple[str, Grade]]:
        """The learner's label and the `Grade` of each submission that couldn't be graded."""
        return [(record.label, grade) for record in self.records for grade in record.problems]

    @property
    def undecided(self) -> list[Grade]:
        """Every grade with a check that neither passed nor failed."""
        return [grade for record in self.records for grade in record.undecided]

    def _record(self, label: str) -> Record:
        learner, mine = self.found.learners[label], self._of.get(label, [])
        return Record(
            learner=learner.name,
            grades=tuple(map(self._grade, mine)),
            older=tuple(learner.older),
            late=tuple(learner.late),
            id=learner.id,
            not_graded=tuple((str(path), why) for path, why in learner.not_graded.items()),
            flags=tuple(learner.flags),
            assigned=sum(self.exercises[name].points for name in self.found.assigned),
            missing=tuple(sorted({*self.found.assigned} - {one.exercise for one in mine})),
            unique_name=label if label != learner.name else "",
        )

    def _grade(self, one: Submission) -> Grade:
        if one in self.grades:
            return self.grades[one]
        return ungraded(self.exercises[one.exercise], one.path.as_posix(), NOT_REACHED)


def _source(exercise: Exercise, one: Submission) -> str:
    """Return all of a submission's Python: the answer and its helpers."""
    try:
        answer = answer_text(exercise, one.path.name, one.content)
        return "\n".join([answer, *map(source_of, one.helpers.values())])
    except ValueError:
        return ""
