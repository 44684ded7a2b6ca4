"""Reads and writes progress.json, which holds the learner's scores, hints, mission wins and lessons.

A command calls `Progress.read`, updates it, and calls `write`. Learners can edit the
file, so it's untrusted: an invalid part is skipped and reported in `warning`, and the rest is kept.
A file that the system can't read may be intact, so it's neither called damaged nor replaced.

A *diagnosis* is the known mistake (*misconception*) that best explains an answer's failed checks. It's
ambiguous if it has `rivals`, which explain them equally well.
"""

import hashlib
import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, Self

from exercises.course import (
    FINALE,
    FINALE_STORY,
    OWN_QUEUE,
    PART_TWO,
    PAY_ONCE,
    PAY_ONCE_FOLLOWS,
    QUEUE_IDS,
    CourseStep,
    idea_for_task,
)
from exercises.course.progress.exercise_progress import (
    ALL_FIELDS,
    SCORE_FIELDS,
    ExerciseProgress,
    read_progress,
)
from exercises.course.progress.mission_wins import read_wins
from exercises.course.progress.standing import Standing
from exercises.grader import ExerciseError
from exercises.grader.judging.answers import FOLDER, AnswerFile, NotRegularError, read_regular_file
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import Result, Verdict
from exercises.migration import translate_exercise, translate_text
from exercises.system.files import rename, write_whole
from jobqueue.installation import jobkit

FILE = "progress.json"
VERSION = 3
FIRST_VERSION_WITH_ALL_FIELDS = 2
FIRST_VERSION_WITH_NAMES = 3
MAX_FILE_BYTES = 2_000_000  # a larger file is cut off when it's read, and so counts as damaged
MAX_ID_CHARS = 100
MAX_NAMED_PARTS = 5  # ignored parts that the warning lists
MAX_VERSION = 1_000_000  # a higher version means a damaged file, rather than a newer jobkit


def hash_answer(answer: bytes) -> str:
    """Return a short hash of an answer's source, to detect whether it has changed."""
    return hashlib.sha256(answer).hexdigest()[:12]


@dataclass(slots=True)
class Progress:
    """The contents of a learner's progress.json.

    Attributes:
        last: The id of the exercise that was worked on last.
        exercises: The progress in each exercise, by id.
        missions: The fewest moves in which each mission was won.
        ignored: The parts that couldn't be read. If there are any, the file is backed up before it is replaced.
        kept: The path of that backup.
        newer: The file's version, if a later jobkit wrote it. It is then read as far as possible, never
            replaced.
        course: The progress in lessons, stories and questions.
        read_problem: Why the file couldn't be read, as a sentence. The progress is then empty, and can't be
            written.
    """

    path: Path
    last: str | None = None
    exercises: dict[str, ExerciseProgress] = field(default_factory=dict)
    missions: dict[str, int] = field(default_factory=dict)
    ignored: list[str] = field(default_factory=list)
    newer: int | None = None
    kept: Path | None = None
    course: Standing = field(default_factory=Standing)
    read_problem: str = ""

    @classmethod
    def read(cls, below: Path) -> Self:
        """Read the progress.json of the work folder `below`, skipping invalid parts.

        A missing file gives empty progress.
        """
        return cls.read_file(below / FOLDER / FILE)

    @classmethod
    def read_file(cls, path: Path) -> Self:
        """Read the progress file at `path`, skipping invalid parts.

        A missing file gives empty progress.
        """
        progress = cls(path)
        try:
            progress._load_from_json(json.loads(read_regular_file(path, MAX_FILE_BYTES)))
        except FileNotFoundError:
            pass
        except NotRegularError as problem:
            progress.ignored.append(f"all ({problem.strerror})")
        except OSError as problem:
            reason = problem.strerror or problem
            progress.read_problem = f"{path} can't be read right now: {reason}. The file is unchanged."
        except (ValueError, RecursionError) as problem:
            progress.ignored.append(f"all ({problem})")
        return progress

    def require_readable(self) -> None:
        """Raise `ExerciseError` if the progress is empty only because its file couldn't be read."""
        if self.read_problem:
            raise ExerciseError(self.read_problem)

    @property
    def warning(self) -> str | None:
        """A one-line warning about an unreadable or damaged file, or None if all of it was read.

        It names the ignored parts, and the backup if there is one.
        """
        if self.read_problem:
            return self.read_problem
        if not self.ignored:
            return None
        named = ", ".join(self.ignored[:MAX_NAMED_PARTS])
        if len(self.ignored) > MAX_NAMED_PARTS:
            named += ", ..."
        backup_note = f" The old file is kept as {self.kept}." if self.kept else ""
        return f"{self.path} is damaged. Ignored: {named}.{backup_note}"

    def to_json_values(self) -> dict[str, Any]:
        """Return the progress as the JSON values that the file holds."""
        exercises = {name: asdict(state) for name, state in sorted(self.exercises.items())}
        return {
            "version": VERSION,
            "last": self.last,
            "exercises": exercises,
            "missions": self.missions,
            "course": asdict(self.course),
        }

    def write(self) -> None:
        """Write the file atomically, so that a reader always finds a complete file.

        Raises:
            ExerciseError: The file that is there couldn't be read, or a later version of jobkit wrote it.
            OSError: The system does not allow it.
        """
        self.require_readable()
        if self.newer is not None:
            raise ExerciseError(
                f"{self.path} comes from a newer jobkit (version {self.newer}), so it wasn't changed."
            )
        write_whole(
            self.path,
            json.dumps(self.to_json_values(), indent=2) + "\n",
            before_replacing=self._back_up_if_damaged,
        )

    def _back_up_if_damaged(self) -> None:
        if self.ignored and self.kept is None and self.path.is_file():
            self.kept = self._rename_damaged_file()

    def _rename_damaged_file(self) -> Path:
        """Rename the file to the first free name like progress.broken-1.json, and return that path."""
        number = 1
        while (backup := self.path.with_name(f"{self.path.stem}.broken-{number}.json")).exists():
            number += 1
        return rename(self.path, backup)

    def _load_from_json(self, saved: Any) -> None:
        """Fill in the valid parts of a file's JSON, and add the names of the others to `ignored`."""
        version = saved.get("version") if isinstance(saved, dict) else None
        if type(version) is not int or not 1 <= version <= MAX_VERSION:
            raise ValueError("it has no version")
        self.newer = version if version > VERSION else None

        # In a later file, an old id is that of a teacher's exercise.
        rename_exercise = translate_exercise if version < FIRST_VERSION_WITH_NAMES else str

        last = saved.get("last")
        if last is None or (isinstance(last, str) and len(last) <= MAX_ID_CHARS):
            self.last = last and rename_exercise(last)
        else:
            self.ignored.append("last")
        self.missions, ignored_of_missions = read_wins(saved.get("missions", {}))
        self.course, ignored_of_course = Standing.read(saved.get("course", {}))
        self.ignored += ignored_of_missions + ignored_of_course

        exercises = saved.get("exercises")
        if not isinstance(exercises, dict):
            self.ignored.append("exercises")
            return
        # Of a file in any other version, only the scores are certain.
        known_fields = ALL_FIELDS if FIRST_VERSION_WITH_ALL_FIELDS <= version <= VERSION else SCORE_FIELDS
        for name, fields in exercises.items():
            if len(name) > MAX_ID_CHARS:
                self.ignored.append("an exercise with a long name")
                continue
            state, ignored = read_progress(fields, known_fields)
            if rename_exercise(name) != name:  # the last report names the answer's file, and commands
                state.finding = list(map(translate_text, state.finding))
                state.way_on = list(map(translate_text, state.way_on))
            self.exercises[rename_exercise(name)] = state
            self.ignored += [f"{part} of {name}" for part in ignored]

    def of(self, exercise: str) -> ExerciseProgress:
        """Return the progress in one exercise, and create an empty entry if there is none."""
        return self.exercises.setdefault(exercise, ExerciseProgress())

    def record_start(self, exercise: str) -> None:
        """Remember which exercise the learner works on."""
        self.last = exercise
        self.exercises.setdefault(exercise, ExerciseProgress())

    def record_reset(self, exercise: str) -> None:
        """Record that an exercise was reset, which clears its last result and its hints.

        The best score and the timer are kept.
        """
        self.last = exercise
        old = self.of(exercise)
        self.exercises[exercise] = ExerciseProgress(
            best=old.best,
            possible=old.possible,
            met=old.met,  # the mistakes and failed checks so far
            has_passed=old.has_passed,
            has_used_kit_queue=old.has_used_kit_queue,
            # The other fields belong to a challenge against the clock.
            clock=old.clock,
            in_time=old.in_time,
            took=old.took,
            no_hints=old.no_hints,
            minutes=old.minutes,
        )

    def record_result(self, result: Result, answer: bytes) -> None:
        """Record the result of checking an answer.

        An ambiguous diagnosis isn't stored, and gives no hints.
        """
        self.last = result.exercise
        state = self.of(result.exercise)
        state.points = result.points
        state.possible = result.possible
        state.passed = result.passed
        state.best = max(state.best, result.points)
        state.has_passed = state.has_passed or result.passed
        state.answer = hash_answer(answer)
        state.finding = list(result.finding)
        if not result.is_unloadable:
            state.open_task = result.open_task
        not_passed = {check.task for check in result.checks if check.verdict is not Verdict.PASS}
        state.undecided_tasks = sorted(result.undecided_tasks | not_passed.intersection(state.undecided_tasks))

        reported = result.reported_check  # the one check that the report explains, if any
        diagnosis = result.diagnosis
        state.check = reported.name if reported else None
        state.verdict = str(reported.verdict) if reported else ""
        state.misconception = diagnosis.misconception if diagnosis and not diagnosis.rivals else None
        if reported is not None and reported.verdict is Verdict.FAIL:
            state.record_mistakes(reported.name)
            if state.misconception is not None:
                state.record_mistakes(state.misconception)

    def current_task(self, exercise: Exercise) -> int:
        """Return the number of the task that the learner should work on in this exercise."""
        state = self.exercises.get(exercise.id, ExerciseProgress())
        if any(task.number == state.open_task for task in exercise.tasks):
            return state.open_task
        # An older file knows only the check that was reported.
        return next((check.task for check in exercise.checks if check.name == state.check), 1)

    def has_built(self, task: int, exercise: str = OWN_QUEUE) -> bool:
        """Return whether this task of the learner's own queue is done, with all the tasks before it."""
        state = self.exercises.get(exercise, ExerciseProgress())
        return state.has_passed or (task < state.open_task and task not in state.undecided_tasks)

    def has_skipped_part_one(self) -> bool:
        """Return whether the learner began part two from the kit's queue, and hasn't passed part one."""
        state = self.exercises.get(PART_TWO, ExerciseProgress())
        return state.has_used_kit_queue and not self.has_passed(OWN_QUEUE)

    def list_passed_tasks(self, exercise: Exercise) -> set[int]:
        """Return the tasks that any version of the answer has passed since the last reset."""
        state = self.exercises.get(exercise.id, ExerciseProgress())
        first_passes = AnswerFile.of(exercise, self.path.parent.parent).list_passing_versions()
        # An answer that an earlier release has checked has no first passes yet.
        in_last_check = {
            task.number for task in exercise.tasks if state.passed or task.number < state.open_task
        }
        return in_last_check.union(first_passes).difference(state.undecided_tasks)

    def has_failed_up_to_task(self, exercise: Exercise, task: int) -> bool:
        """Return whether the exercise's last grading stopped at this task or at an earlier task.

        A task doesn't count if its only problem is a check for race conditions that gave no verdict.
        """
        state = self.exercises.get(exercise.id, ExerciseProgress())
        # `open_task` can't be used, because it stays on the learner's task after a setback.
        stopped_at = next((check.task for check in exercise.checks if check.name == state.check), None)
        lacks_only_races = stopped_at in state.undecided_tasks and state.verdict == Verdict.INCONCLUSIVE
        return stopped_at is not None and stopped_at <= task and not lacks_only_races

    def is_undecided(self, step: CourseStep) -> bool:
        """Return whether this step is a task that passed except for race checks that gave no verdict.

        That happens when the checks run in a browser.
        """
        if not step.task:
            return False
        return step.task in self.exercises.get(step.exercise, ExerciseProgress()).undecided_tasks

    def has_done(self, step: CourseStep) -> bool:
        """Return whether this lesson is finished, or this task or exercise has passed."""
        if not step.exercise:
            return step.idea.lesson in self.course.finished
        if step.task == PAY_ONCE:
            return self.exercises.get(OWN_QUEUE, ExerciseProgress()).has_paid_once
        if step.task == FINALE:
            return FINALE_STORY in self.course.watched
        if step.task:
            return self.has_built(int(step.task), step.exercise)
        return self.has_passed(step.exercise)

    def is_pay_once_due(self) -> bool:
        """Return whether to offer "Pay once", an extra step in building the learner's own queue.

        It's offered after task 3 until the learner moves on, and again after task 8.
        """
        state = self.exercises.get(OWN_QUEUE, ExerciseProgress())
        next_task = PAY_ONCE_FOLLOWS + 1
        # `task_shown` remembers that the next task has passed, even if a later edit breaks it.
        has_passed_next = self.has_built(next_task) or state.task_shown > next_task
        if has_passed_next or idea_for_task(next_task).lesson in self.course.finished:
            return self.is_at_last_step()
        return self.has_built(PAY_ONCE_FOLLOWS) and not state.has_paid_once

    def is_at_last_step(self) -> bool:
        """Return whether the learner's own queue passes all tasks, and only the step "Pay once" is left."""
        state = self.exercises.get(OWN_QUEUE, ExerciseProgress())
        return state.passed and not state.has_paid_once

    def next_open_id(self, ids: Sequence[str], after: Exercise) -> str | None:
        """Return the id of the next exercise in `ids` that hasn't passed, or None.

        Exercises on the learner's path come first. Working with ids avoids the cost of loading every exercise.
        """
        position = ids.index(after.id)
        # A coding round, or an exercise with a last step, sums up the earlier ones, so it doesn't lead back.
        earlier = [] if after.interview or after.has_last_step else ids[:position]
        # The lessons lead to the learner's own queue, and no exercise does.
        others = [name for name in (*ids[position + 1 :], *earlier) if name not in QUEUE_IDS]
        open_ids = [name for name in others if not self.has_passed(name)]
        if not open_ids:
            return None
        return self.course.find_next_exercise(after.id, open_ids) or open_ids[0]

    def list_unpassed_ids(self, ids: Sequence[str]) -> list[str]:
        """Return the ids in `ids` of the exercises that haven't passed.

        Part two is left out until the learner starts it, so that a learner who passed every exercise of release
        0.8.0 still counts as finished.
        """
        counted = [name for name in ids if name != PART_TWO or name in self.exercises]
        return [name for name in counted if not self.has_passed(name)]

    def closing_words(self, ids: Sequence[str]) -> str:
        """Return the message to show when there is no next exercise."""
        if not self.list_unpassed_ids(ids):
            return "All exercises are done."
        if self.last in QUEUE_IDS:
            return f"Your queue is finished. To see what comes next: {jobkit()} progress"
        return f"That was the last exercise. To see what comes next: {jobkit()} progress"

    def has_passed(self, exercise: str) -> bool:
        """Return whether the exercise with this id has ever passed."""
        return exercise in self.exercises and self.exercises[exercise].has_passed

    def reveal_next_hint(self, exercise: Exercise) -> ExerciseProgress:
        """Reveal one more hint for the last diagnosis, and return the exercise's progress.

        The count can go one past the last hint, which means that all have been shown.
        """
        state = self.exercises.get(exercise.id, ExerciseProgress())
        mistake = exercise.find_mistake(state.misconception)
        if mistake is not None:
            state.increment_hints_shown(top=len(mistake.hints) + 1)
        return state
