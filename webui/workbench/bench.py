"""Manages the answer, revisions and progress of one exercise in one work folder.

The local board and the static site both use this module.
"""

import os
import threading
from pathlib import Path

from exercises.checking import Original, Verdict, save, start_from_kit_queue
from exercises.course import FINALE_STORY, PAY_ONCE, PAY_ONCE_FOLLOWS
from exercises.course.progress import Progress, is_in_no_hints_challenge, list_rehearsed_exercises
from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import Exercise
from webui.cli.learn.pytest_setup import write_conftest
from webui.workbench.editing import OpenAnswer
from webui.workbench.guidance import FileState
from webui.workbench.parts import build_exercise_part, load_own_queue_exercise
from webui.workbench.revisions import Revision, RevisionContent, WorkLauncher, start_in_thread
from webui.workbench.scenes import pay_once
from webui.workbench.scenes.plays import FreePlaySessions
from webui.workbench.scenes.world import Frame
from webui.workbench.steps import list_steps


class Workbench:
    """The state that all pages of one exercise share.

    `start` launches each check and each picture in the background.

    Attributes:
        part_one: For part two, the queue to copy. None for any other exercise.
        task_in_view: The task whose checks run first: the task of the latest request, or 0 for none.
        editing: A lock that is held while an editor's request is handled.
        lost_save: The backup of a save that another editor has overwritten, until the learner's next action.
    """

    def __init__(self, exercise: Exercise, folder: Path, start: WorkLauncher = start_in_thread) -> None:
        self.exercise = exercise
        self.folder = folder
        self.file = AnswerFile.of(exercise, folder)
        self.part = build_exercise_part(exercise)
        self.steps = list_steps(self.part)
        self.part_one = (
            Original(load_own_queue_exercise(), self.file.get_sibling_answer(load_own_queue_exercise()))
            if self.part.is_a_copy
            else None
        )
        self.task_in_view = 0
        self.plays = FreePlaySessions()
        self.editing = threading.Lock()
        self.lost_save: Path | None = None
        self._start = start
        self._latest: dict[bool, Revision] = {}  # by `in_cell`, which changes the line numbers
        self._lock = threading.Lock()
        self._save_warnings: list[str] = []
        self._progress_after_save: Progress | None = None

    # -- the answer ---------------------------------------------------------------------------------------

    def open_answer(self) -> OpenAnswer:
        """Read the answer file, and return it for showing or editing. Back up any save that it has lost."""
        answer = OpenAnswer(self.exercise, self.file)
        self.lost_save = answer.back_up_lost_save() or self.lost_save
        return answer

    def is_unstarted(self) -> bool:
        """Return whether the learner has no answer, and no earlier passing version to restore."""
        if self.file.list_passing_versions():
            return False
        if self.part_one and self.file.is_an_untouched_copy(self.exercise):
            # `jobkit start` copies part one even if it's unfinished.
            return self.file.is_an_outdated_copy(self.exercise) or not self.part_one.has_passed()
        return not os.path.lexists(self.file.path) or self.file.is_starter_instead_of_copy(self.exercise)

    def waits_for_part_one(self) -> bool:
        """Return whether part two can't begin yet, because part one, which it copies, hasn't passed."""
        return self.part_one is not None and self.is_unstarted() and not self.part_one.has_passed()

    def read_file_state(self) -> FileState:
        """Return whether the answer file is present, is missing, or has to wait for part one."""
        is_unbegun = self.is_unstarted()
        has_part_one_passed = self.part_one.has_passed() if self.part_one and is_unbegun else True
        if has_part_one_passed is None:
            return FileState.CHECKS_PART_ONE
        if not has_part_one_passed:
            return FileState.WAITS_FOR_PART_ONE
        return FileState.PRESENT if self.file.path.exists() and not is_unbegun else FileState.MISSING

    def check_part_one(self) -> None:
        """Run the checks of the learner's part one, if part two needs their result before it can start.

        This runs the learner's code, and waits for it.
        """
        if self.part_one and self.is_unstarted():
            self.part_one.check()

    def create_files(self) -> bool:
        """Write the starter code, the exercise's text and pytest's setup, where they're missing.

        Return whether the answer file is new.
        """
        if self.file.is_an_outdated_copy(self.exercise) and self.is_unstarted():
            self.file.keep()
        is_new = self.file.start(self.exercise)
        write_conftest(self.file.path.parent)
        return is_new

    def start_exercise(self) -> None:
        """Create the answer from the starter code and reset its progress, unless there is an answer already."""
        if not self.waits_for_part_one() and self.create_files():
            progress = self.progress()
            progress.record_reset(self.exercise.id)
            self._save_progress(progress)

    def offers_kit_queue(self) -> bool:
        """Return whether the learner can begin part two from the kit's queue, instead of waiting."""
        return self.waits_for_part_one() and not list_rehearsed_exercises(self.progress())

    def start_from_kit_queue(self) -> None:
        """Create the answer from the kit's queue, if that is on offer."""
        with self.editing:
            if self.offers_kit_queue():
                progress = self.progress()
                start_from_kit_queue(self.exercise, self.file, progress)
                write_conftest(self.file.path.parent)
                self._save_progress(progress)

    def add_pay_stub(self, answer: OpenAnswer) -> None:
        """Add a stub of the function `pay` to the learner's own queue, unless the file already defines it."""
        if PAY_ONCE in self.steps:
            answer.save(pay_once.append_pay_stub(answer.text), answer.version)

    def load_revision(self, *, in_cell: bool = False, again: bool = False) -> Revision | None:
        """Return the `Revision` for the answer file's current content, or None if there is nothing to run.

        `again` means that the learner pressed Run. Then even an unchanged file is checked, and the result
        is saved as progress.

        Raises:
            ExerciseError: The file can't be read.
        """
        with self._lock:
            content = self._read_content()
            for revision in self._latest.values():
                if again or revision.content != content:
                    revision.is_outdated = True
            if content is None:
                return None
            if in_cell not in self._latest or self._latest[in_cell].is_outdated:
                self._latest[in_cell] = Revision(
                    self.exercise,
                    self.file,
                    content,
                    in_cell=in_cell,
                    is_a_look=not again,
                    first_task=self.task_in_view,
                    start=self._start,
                )
            return self._latest[in_cell]

    def _read_content(self) -> RevisionContent | None:
        has_hints = not is_in_no_hints_challenge(self.progress(), self.exercise)
        is_unbegun = self.is_unstarted()
        if self.file.path.exists() and not is_unbegun:
            text = self.file.read(self.exercise)
            origin = load_own_queue_exercise()
            part_one = self.file.get_sibling_answer(origin).work(origin) if self.part_one else ""
            return RevisionContent(text, self.file.helpers(text), has_hints, part_one=part_one)
        if is_unbegun and not self.part.has_scenes:  # viewing leaves no file for pytest or a teacher
            return RevisionContent(self.exercise.text("starter.py").encode(), {}, has_hints, is_saved=False)
        return None

    # -- the progress -------------------------------------------------------------------------------------

    def progress(self) -> Progress:
        """Read the learner's progress."""
        return Progress.read(self.folder)

    def _save_progress(self, progress: Progress) -> None:
        self._save_warnings = save(progress)
        self._progress_after_save = self.progress()

    def list_progress_warnings(self, progress: Progress) -> list[str]:
        """Return the warning from reading the progress file, or else the warnings from last saving it.

        A save's warnings apply only until the progress file changes.
        """
        if progress.read_problem:
            return [progress.read_problem]
        return self._save_warnings if progress == self._progress_after_save else []

    def get_current_step_name(self) -> str:
        """Return the name of the furthest step that the learner has reached."""
        progress = self.progress()
        state = progress.of(self.exercise.id)
        has_begun_open_task = state.verdict != Verdict.NOT_ATTEMPTED
        if PAY_ONCE in self.steps and progress.is_pay_once_due() and not has_begun_open_task:
            return PAY_ONCE
        if state.passed:
            return self.part.last_step or str(self.exercise.tasks[-1].number)
        furthest = max(state.task_shown, state.open_task)
        reached = [str(task.number) for task in self.exercise.tasks if task.number <= furthest]
        return reached[-1] if reached else next(iter(self.steps))

    def record_pay_once_result(self, revision: Revision, last_frame: Frame) -> None:
        """Save in the learner's progress whether their `pay` function has passed the step "Pay once".

        Nothing is saved unless the learner's queue passes the task that adds tokens.
        """
        if not revision.answer or not revision.collect_findings().is_task_passing(PAY_ONCE_FOLLOWS):
            return
        progress = self.progress()
        if pay_once.record_outcome(progress.of(self.exercise.id), revision.answer.source, last_frame):
            self._save_progress(progress)

    def record_finale_completed(self) -> None:
        """Save in the progress that the learner has passed part two's finale."""
        progress = self.progress()
        if FINALE_STORY not in progress.course.watched:
            progress.course.note_story_watched(FINALE_STORY)
            self._save_progress(progress)


class Workbenches:
    """A board's workbenches, each created when a page first needs it."""

    def __init__(self) -> None:
        self._benches: dict[Path, Workbench] = {}  # by the exercise's folder
        self._lock = threading.Lock()

    def get_or_create(self, exercise: Exercise, folder: Path) -> Workbench:
        """Return an exercise's workbench. An exercise that a teacher has edited gets a new one."""
        with self._lock:
            bench = self._benches.get(exercise.folder)
            if bench is None or bench.exercise is not exercise or bench.folder != folder:
                bench = Workbench(exercise, folder)
                self._benches[exercise.folder] = bench
            return bench
