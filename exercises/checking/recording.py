"""Saves what a check has found as the learner's progress."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from difflib import unified_diff
from functools import partial

from exercises import grader
from exercises.checking.attempts import Attempt, PassingVersion, grade, open_attempt
from exercises.checking.explaining import Explanation, explain
from exercises.checking.replay_report import build_explanation_lines, summarize_replay
from exercises.course.progress import challenge
from exercises.course.progress.exercise_progress import ExerciseProgress
from exercises.course.progress.progress_file import Progress, hash_answer
from exercises.course.progress.rehearsals import is_in_no_hints_challenge, read_epoch_seconds
from exercises.grader import ExerciseError
from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.answers import KIT_QUEUE_MARK, AnswerFile, can_start_from_kit, is_starter
from exercises.grader.judging.breakpoints import find_first_breakpoint
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import CheckResult, Result, Verdict
from exercises.grader.judging.stubs import find_last_started_task, has_code_for_task
from exercises.grader.lines import Line
from exercises.grader.reports import report
from exercises.grader.reports.wording import list_advice_after_hints
from exercises.syntax import dump_definitions
from jobqueue.installation import jobkit


@dataclass(frozen=True, slots=True)
class CheckedAnswer:
    """A learner's answer after checking, with its result and the updated progress.

    Attributes:
        text: The file's bytes.
        source: The decoded text, with lines numbered as in the report; empty if it can't be decoded.
        explanation: What to show to the learner. It has no diagnosis and no replay if `hints` is False.
        hints: False during a timed challenge with --no-hints.
        warnings: Problems with the progress file, or with saving a copy of a passing version.
        shown_before: The furthest task that the learner had been shown before this check.
        passing_version: The answer as it first passed the last task that it has passed, if that was saved.
        printed: What the answer has printed, by the check's name.
    """

    exercise: Exercise
    answer: AnswerFile
    text: bytes
    source: str
    explanation: Explanation
    progress: Progress
    hints: bool
    warnings: list[str]
    shown_before: int = 1
    passing_version: PassingVersion | None = None
    printed: dict[str, str] = field(default_factory=dict)

    @property
    def result(self) -> Result:
        """The verdicts, with the diagnosis and any setback."""
        return self.explanation.result

    @property
    def changes(self) -> list[str]:
        """The lines of a diff from `passing_version`; empty without one."""
        if self.passing_version is None:
            return []
        before = self.passing_version.source.strip().splitlines()
        return list(unified_diff(before, self.source.strip().splitlines(), lineterm="", n=2))[2:]

    @property
    def has_finished_a_task(self) -> bool:
        """Whether the answer has just finished a task, which reveals a new one to the learner."""
        is_further = self.result.open_task > max(self.shown_before, self.exercise.tasks[0].number)
        return is_further and not self.result.setback_in

    @property
    def has_code_for_new_task(self) -> bool:
        """Whether the answer seems to have code for the task that it has just reached."""
        number = self.result.open_task
        is_written = find_last_started_task(self.exercise, self.source) >= number
        if is_written or has_code_for_task(self.exercise, self.source, number):
            return True
        if self.exercise.grows_from:
            # Each task adds a method or an argument, without which its first check isn't attempted.
            first_check = next(check for check in self.result.checks if check.task == number)
            return first_check.verdict is not Verdict.NOT_ATTEMPTED
        if self.result.list_checks_with_verdict(Verdict.NOT_ATTEMPTED):
            return False
        # Not every task has a stub, so go by what passes. Some races pass without any lock.
        passes_later = any(
            check.task > number and check.verdict is Verdict.PASS for check in self.result.checks
        )
        return number > self.shown_before + 1 or (passes_later and not self.exercise.threads)

    @property
    def breakpoint_note(self) -> str:
        """A line that says how to stop at the answer's breakpoint, or "" if the answer has none."""
        line = find_first_breakpoint(self.source)
        if line is None:
            return ""
        if grader.IN_BROWSER:
            return "A browser's Python can't stop at your breakpoint. Use print() instead."
        return (
            f"Line {line} has a breakpoint. To stop there: {jobkit()} check {self.exercise.as_argument} --debug"
        )

    @property
    def challenge_timer_note(self) -> str:
        """A line about the timer of a timed exercise, or "" if no timer was started."""
        return challenge.describe_timer(self.progress.of(self.exercise.id), self.exercise, read_epoch_seconds())

    @property
    def notes(self) -> list[str]:
        """The lines to print below a report, about a breakpoint, the timer and any warnings.

        Some of the lines can be empty.
        """
        return [
            self.breakpoint_note,
            self.challenge_timer_note,
            *(f"Warning: {warning}" for warning in self.warnings),
        ]

    def report(self, watch: str | None = None, *, every: bool = False, commands: bool = True) -> list[Line]:
        """Return the lines of the report on this answer.

        `report.build_report` explains the arguments.
        """
        result = self.result
        changes = self.changes if result.setback_in and not result.is_code_missing else []
        changes = [text for text in changes if text.startswith(("+", "-")) and text[1:].strip()]
        return report.build_report(
            result,
            self.exercise,
            watch,
            every=every,
            hints=self.hints,
            commands=commands,
            describe=partial(build_explanation_lines, self.explanation, self.exercise, hints=self.hints),
            changes=changes,
        )


def check_answer(
    exercise: Exercise,
    file: AnswerFile,
    text: bytes,
    *,
    in_cell: bool = False,
    shows_task: bool = False,
    only_changes_count: bool = False,
    on_check: Callable[[CheckResult], object] = lambda _: None,
) -> CheckedAnswer:
    """Grade a file's text, explain its failure, and save the progress; see `open_attempt` and `record`.

    `on_check` gets each check's result as it ends.
    """
    with open_attempt(exercise, file, text, in_cell=in_cell) as attempt:
        for check in grade(attempt):
            on_check(check)
        explanation = explain(attempt)
    return record(attempt, explanation, shows_task=shows_task, only_changes_count=only_changes_count)


def record(
    attempt: Attempt,
    explanation: Explanation,
    *,
    shows_task: bool = False,
    only_changes_count: bool = False,
    is_a_look: bool = False,
) -> CheckedAnswer:
    """Save a graded and explained attempt as the learner's progress.

    The exercise becomes the one that the learner worked on last. With `only_changes_count`, that happens only
    if the text has changed since its last check. `shows_task` says that the caller shows the next task, if the
    answer has reached one. With `is_a_look`, nobody has asked for this check, so only new work is saved.
    """
    exercise = attempt.exercise
    result = explanation.result
    progress = Progress.read(attempt.file.path.parent.parent)  # a board may have written it during the checks
    last = progress.last
    state = progress.of(exercise.id)
    is_unchanged = state.answer == hash_answer(attempt.text)
    is_unedited = bool(attempt.source.strip()) and is_starter(attempt.source, attempt.file.starter(exercise))
    is_further = result.points > state.points or not result.undecided_tasks.issubset(state.undecided_tasks)
    is_new_work = not is_unedited and (not is_unchanged or is_further)

    met_before = state.met
    progress.record_result(result, attempt.text)
    if explanation.replay and state.verdict == Verdict.FAIL:
        state.finding = summarize_replay(explanation, explanation.replay.check)
    if can_start_from_kit(exercise) and KIT_QUEUE_MARK in attempt.source:
        state.has_used_kit_queue = True  # the file can come from another computer
    _record_regressions(state, result, attempt.code)
    state.way_on = list_advice_after_hints(result, exercise)
    if only_changes_count and is_unchanged:
        progress.last = last  # `record_result` has set it to this exercise
    checked = CheckedAnswer(
        exercise,
        attempt.file,
        attempt.text,
        attempt.source,
        explanation,
        progress,
        hints=True,
        warnings=[],
        shown_before=state.task_shown,
        passing_version=attempt.versions.read_previous_version(),
        printed=attempt.printed,
    )
    if shows_task:
        _record_task_shown(checked, met_before, is_restored=attempt.is_restored)
    challenge.record_timed_result(state, exercise, result, read_epoch_seconds())
    warnings = attempt.versions.warnings
    if is_new_work or not is_a_look:
        warnings = save(progress) + warnings

    hints = not is_in_no_hints_challenge(progress, exercise)
    if not hints:  # the progress keeps the diagnosis, for `jobkit hint` afterwards
        explanation = Explanation(challenge.strip_hints(result))
    return replace(checked, explanation=explanation, hints=hints, warnings=warnings)


def save(progress: Progress) -> list[str]:
    """Save the progress, and return a list of warnings.

    A failure to save is only a warning, so that it can't hide a check's result.
    """
    warnings = []
    try:
        progress.write()
    except (ExerciseError, OSError) as problem:
        warnings.append(f"Your progress was not saved: {problem}")
    if progress.warning and not progress.read_problem:  # the line above has said that
        warnings.append(progress.warning)
    return warnings


def hash_pay_function(source: str) -> str:
    """Return a hash of the function named `pay` in the source, to detect whether it has changed."""
    return hash_answer(ascii(dump_definitions(source).get("pay")).encode())


def _record_regressions(state: ExerciseProgress, result: Result, code: Answer | None) -> None:
    """Record in the progress whether an edit broke an earlier task, or changed a passing `pay` function."""
    if code and state.passed_pay:
        state.is_pay_outdated = hash_pay_function(code.source) != state.passed_pay
    if result.setback_in:  # the learner stays on their task
        state.open_task = result.setback_in
        state.verdict = Verdict.FAIL  # even for a method that has gone missing


def _record_task_shown(checked: CheckedAnswer, met_before: list[str], *, is_restored: bool) -> None:
    """Record in the progress that the learner has been shown their first unfinished task.

    `met_before` lists the learner's mistakes from before this check.
    """
    exercise = checked.exercise
    state = checked.progress.of(exercise.id)
    is_back = is_restored and checked.result.open_task > checked.answer.get_last_passed_task()
    has_arrived = checked.has_finished_a_task or is_back
    is_unread = exercise.task_by_task and has_arrived and not checked.has_code_for_new_task
    if is_unread and not checked.result.passes_except_undecided_races:
        # To fail a task that you haven't read is no mistake, so `jobkit hint` says how to begin it.
        state.met = met_before
        state.misconception = None
        state.way_on = []
        state.verdict = Verdict.NOT_ATTEMPTED
    state.task_shown = max(
        state.task_shown, checked.result.setback_in or checked.result.open_task or exercise.tasks[-1].number
    )
