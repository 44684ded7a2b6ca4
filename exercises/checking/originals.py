"""Part two starts as a copy of the learner's part one, which is the *original*, or of the kit's queue."""

import threading
from pathlib import Path

from exercises.course import PART_TWO
from exercises.course.progress.exercise_progress import ExerciseProgress
from exercises.course.progress.progress_file import Progress, hash_answer
from exercises.course.progress.rehearsals import list_rehearsed_exercises
from exercises.grader import ExerciseError
from exercises.grader.judging import runner
from exercises.grader.judging.answers import KIT_QUEUE_MARK, AnswerFile
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import Verdict
from jobqueue.installation import jobkit


class Original:
    """An earlier exercise's answer that is copied to start a later exercise, and whether it passes.

    The saved progress is used if it describes the file's current text. Otherwise the file needs a `check`,
    whose result this object remembers. No progress is saved.
    """

    def __init__(self, exercise: Exercise, answer: AnswerFile) -> None:
        self._exercise = exercise
        self._answer = answer
        self._verdicts: dict[str, bool] = {}  # by the mark of a text and its helpers
        self._checking = threading.Lock()  # two requests of a page can ask at the same time

    def has_passed(self) -> bool | None:
        """Return whether the file passes, or None if that is unknown until `check` is called.

        This method doesn't run the learner's code.
        """
        try:
            text = self._answer.read(self._exercise)
        except ExerciseError:
            return False
        helpers = self._answer.helpers(text)
        state = self._read_progress().of(self._exercise.id)
        if (
            state.answer == hash_answer(text) and not helpers
        ):  # the progress can't tell whether a helper has changed
            return self._counts_as_a_pass(state)
        if not self._answer.work(self._exercise):
            return False
        return self._verdicts.get(_hash_answer_and_helper_modules(text, helpers))

    def check(self) -> None:
        """Run the checks on the file, unless their result is known."""
        with self._checking:
            if self.has_passed() is not None:
                return
            text = self._answer.read(self._exercise)
            helpers = self._answer.helpers(text)
            unsaved = self._read_progress()
            unsaved.record_result(runner.run(self._exercise, text, self._answer.path, helpers=helpers), text)
            state = unsaved.of(self._exercise.id)
            self._verdicts[_hash_answer_and_helper_modules(text, helpers)] = self._counts_as_a_pass(state)

    def _counts_as_a_pass(self, state: ExerciseProgress) -> bool:
        """Return whether the answer has passed, or is inconclusive only in its last task.

        The last task may stay undecided, because some browsers can't run its races.
        """
        is_at_last_task = state.open_task == self._exercise.tasks[-1].number
        return state.passed or (is_at_last_task and state.verdict == Verdict.INCONCLUSIVE)

    def _read_progress(self) -> Progress:
        return Progress.read(self._answer.path.parent.parent)


def _hash_answer_and_helper_modules(text: bytes, helpers: dict[str, str]) -> str:
    return hash_answer(ascii([text, sorted(helpers.items())]).encode())


def is_original_unfinished(exercise: Exercise, answer: AnswerFile) -> bool:
    """Return whether the earlier answer that this answer is copied from is missing or doesn't pass.

    No progress is saved.
    """
    if (origin := exercise.origin) is None:
        return False
    original = Original(origin, answer.get_sibling_answer(origin))
    original.check()
    return not original.has_passed()


def about_the_copy(exercise: Exercise, answer: AnswerFile, *, in_cell: bool = False) -> str:
    """Return a message that says which file a new answer was copied from, and whether that file was finished.

    Return "" if the exercise doesn't start from a copy.
    """
    if (origin := exercise.origin) is None:
        return ""
    if KIT_QUEUE_MARK in (answer.work(exercise) or answer.starter(exercise)):
        return "Your code starts as the kit's finished queue, which earns no points for part one."
    original = answer.get_sibling_answer(origin)
    where = "" if in_cell else f" ({jobkit()} build)"
    source = original.work(origin)
    if not source:
        again = "run this cell again." if in_cell else f"{jobkit()} start {exercise.as_argument}"
        return (
            f"There is nothing to copy yet, because {original.path.name} has none of your code. Finish that "
            f"exercise{where}, then: {again}"
        )

    sentences = [f"Your code starts as a copy of {original.path.name}, which won't be changed."]
    if helpers := original.helpers(source):
        sentences.append(
            f"Both files import {', '.join(sorted(helpers))}, so a change there affects both exercises."
        )
    if is_original_unfinished(exercise, answer):
        again = "paste it into this cell." if in_cell else f"{jobkit()} reset {exercise.as_argument}"
        sentences.append(
            f"But {original.path.name} doesn't pass {origin.short} yet. Finish it{where}, then: {again}"
        )
    return " ".join(sentences)


def describe_kit_queue_offer(progress: Progress) -> str:
    """Return a sentence on how to start part two without part one, or "" if that isn't possible right now."""
    if list_rehearsed_exercises(progress):
        return ""
    return f"To start part two from the kit's finished queue instead: {jobkit()} start {PART_TWO} --from-kit"


def start_from_kit_queue(exercise: Exercise, answer: AnswerFile, progress: Progress) -> Path | None:
    """Create part two's answer from the kit's queue, and record that in `progress` without saving it.

    An untouched copy of the learner's part one becomes a backup, whose path is returned.
    """
    answer.require_no_own_work(exercise)
    backup = answer.keep() if answer.is_an_untouched_copy(exercise) else None
    if answer.start(exercise, from_kit=True):
        progress.record_reset(exercise.id)
        progress.of(exercise.id).has_used_kit_queue = True
    return backup
