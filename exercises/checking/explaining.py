"""Chooses the failure that the learner should work on, and finds out why it happens.

An edit for one task often breaks a check of an earlier one, which is a *setback*. The known mistakes of that
earlier task would then blame code that was right, so they aren't offered.
"""

import logging
import re
from contextlib import nullcontext
from dataclasses import dataclass, replace

from exercises.checking.attempts import Attempt, PassingVersion, Replays
from exercises.grader.judging.answer_session import Answer, AnswerSession
from exercises.grader.judging.answers import has_code
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.check_loop import rerun_check
from exercises.grader.judging.mistake_search import diagnose_single_failure
from exercises.grader.judging.records import (
    CHANGED_ARGUMENT_PREFIX,
    FAILING_VERDICTS,
    CheckResult,
    Diagnosis,
    Result,
    Setback,
    SourceLine,
    Verdict,
)
from exercises.grader.judging.replies import parse_missing_name
from exercises.grader.judging.shown_lines import get_statement_text
from exercises.grader.process.workspace import open_host
from exercises.grader.reports.wording import choose_general_advice, describe_check_failure
from exercises.replay.comparing import Replay, can_replay, is_part_one, record_replay
from exercises.replay.findings import find_mistake
from exercises.replay.hints import Finding
from exercises.syntax import dump_definitions, split_lines

LOG = logging.getLogger(__name__)


@dataclass(frozen=True)
class Explanation:
    """What every interface says about an answer.

    Attributes:
        result: The verdicts, with the diagnosis and any setback.
        replay: The reported check call by call; None if it can't be replayed, and in a rehearsal.
        finding: What went wrong first in that replay.
    """

    result: Result
    replay: Replay | None = None
    finding: Finding | None = None

    @property
    def sentence(self) -> str:
        """What went wrong, with code between backticks, or "" if all checks pass."""
        if self.finding:
            return self.finding.sentence
        check = self.result.reported_check
        return describe_check_failure(check) if check else ""

    @property
    def lines(self) -> list[SourceLine]:
        """The learner's lines that are known to matter."""
        check = self.result.reported_check
        diagnosis = self.result.diagnosis
        if diagnosis and diagnosis.is_proved:
            return [repair.line for repair in diagnosis.repaired]
        if self.replay and self.finding:
            texts = split_lines(self.replay.source)
            return [SourceLine(number, "", get_statement_text(texts, number)) for number in self.finding.lines]
        return [check.blamed_line] if check and check.blamed_line else []


def explain(attempt: Attempt, early_failure: CheckResult | None = None) -> Explanation:
    """Explain the first failure of a graded attempt. No verdict changes.

    While the checks still run, another thread can ask about an `early_failure`. That gives no guess, because a
    guess needs all results.
    """
    result = replace(attempt.result, checks=(early_failure,)) if early_failure else attempt.result
    failure = result.reported_check
    grading = attempt.grading
    if failure is None or grading is None:
        return Explanation(result)

    with open_host() if early_failure else nullcontext() as host:
        session = grading.open_session(host)

        # 1. Has an earlier version passed this check? If the code is gone, nothing else would help.
        kept = attempt.versions.read_previous_version()
        setback = None if attempt.result.is_unloadable else _find_setback(session, failure, kept)
        if loss := _describe_lost_code(attempt, failure, has_passed=setback is not None):
            latest_copy = str(attempt.file.find_latest_saved_copy() or "")
            setback = replace(setback or Setback(), loss=loss, latest_copy=latest_copy)
            return Explanation(replace(result, setback=setback))

        # 2. Does a repair prove the mistake? 3. If not, does it look like a known one?
        diagnosis = grading.prove_mistake(early_failure, host)
        if diagnosis is None and early_failure is None:
            diagnosis = grading.guess_mistake()
        if setback and kept:
            diagnosis = _fit_diagnosis_to_setback(diagnosis, failure, attempt.exercise, kept)
        result = replace(result, diagnosis=diagnosis, setback=setback)

        # 4. What does the replay show?
        return add_replay(result, session, attempt.replays) if attempt.has_hints else Explanation(result)


def add_replay(result: Result, session: AnswerSession, replays: Replays) -> Explanation:
    """Explain a diagnosed result with a replay of its failure, if that helps. This needs no learner's progress.

    `replays` has those that were recorded before, and gets the new one.
    """
    failure = replace(result, diagnosis=None).reported_check  # the first failure has the simplest calls
    if failure and not can_replay(failure):
        failure = result.reported_check
    if failure is None or not _needs_replay(session.exercise, failure, result.setback):
        return Explanation(result)
    if failure.name not in replays:
        replays[failure.name] = _replay(session, failure)
    found = replays[failure.name]
    return _combine(result, *found, session.exercise) if found else Explanation(result)


def _find_setback(session: AnswerSession, failure: CheckResult, kept: PassingVersion | None) -> Setback | None:
    """Return a `Setback` if the failed check still passes on the version that passed the previous task."""
    is_judged = failure.verdict in {*FAILING_VERDICTS, Verdict.NOT_ATTEMPTED}
    if kept is None or failure.task > kept.task or not is_judged:
        return None
    if rerun_check(session, failure.name, kept.source).verdict is not Verdict.PASS:
        return None
    exercise = session.exercise
    return Setback(_get_task_after(kept, exercise) if exercise.stays_on_task else failure.task, kept.task)


def _get_task_after(kept: PassingVersion, exercise: Exercise) -> int:
    return min(kept.task + 1, exercise.tasks[-1].number)


def _describe_lost_code(attempt: Attempt, failure: CheckResult, *, has_passed: bool) -> str:
    """Return a sentence if the file has no code or lacks a class or function that passed before, or else ""."""
    if not has_code(attempt.source) and has_code(attempt.exercise.text("starter.py")):
        return "Your file contains no code."
    missing = parse_missing_name(failure.reason)
    is_top_level = missing.isidentifier()  # unlike a method, such as JobQueue.poll
    is_first = failure.name == attempt.exercise.checks[0].name
    return f"Your code no longer defines {missing}." if is_top_level and is_first and has_passed else ""


def _fit_diagnosis_to_setback(
    diagnosis: Diagnosis | None, failure: CheckResult, exercise: Exercise, kept: PassingVersion
) -> Diagnosis | None:
    """Return a diagnosis only if it's about the learner's new code, or if the failure shows it by itself."""
    if diagnosis and diagnosis.check == failure.name:
        # A repair of an older line may only hide the real mistake.
        kept_lines = {line.strip() for line in split_lines(kept.source)}
        if any(repair.line.text not in kept_lines for repair in diagnosis.repaired):
            return diagnosis

    mistake = exercise.find_mistake(diagnosis.misconception) if diagnosis and not diagnosis.rivals else None
    if mistake and mistake.forms:
        usual_task = next(check.task for check in exercise.checks if check.name == mistake.killed_by)
        is_of_new_task = _get_task_after(kept, exercise) in {usual_task, *mistake.also_in_tasks}
        if is_of_new_task and (fitting := _apply_diagnosis_to(failure, diagnosis, exercise)):
            return fitting
    return diagnose_single_failure(exercise, failure)


def _apply_diagnosis_to(
    check: CheckResult, diagnosis: Diagnosis | None, exercise: Exercise
) -> Diagnosis | None:
    """Return the diagnosis as that of this check, or None unless its mistake makes this check fail."""
    if diagnosis is None or diagnosis.check == check.name:
        return diagnosis
    mistake = exercise.find_mistake(diagnosis.misconception)
    if mistake and any(check.name in form.fails for form in mistake.forms):
        return replace(diagnosis, check=check.name)
    return None


def _needs_replay(exercise: Exercise, failure: CheckResult, setback: Setback | None) -> bool:
    # A replay would show only the effect of a changed clock or policy, and the check knows the cause.
    if not can_replay(failure) or failure.cause.startswith(CHANGED_ARGUMENT_PREFIX):
        return False
    return failure.verdict is Verdict.FAIL or (is_part_one(exercise) and setback is None)


def _replay(session: AnswerSession, check: CheckResult) -> tuple[Replay, Finding] | None:
    """Replay a check and find its first wrong call, or return None if that isn't possible."""
    try:
        replay = record_replay(session.exercise, session.answer, check, session.host)
        if replay is None:
            return None
        finding = find_mistake(replay, choose_general_advice(check, session.exercise))
        return replay, _mention_helper_module(finding, session.answer)
    except Exception:  # the learner's values can be anything, and the verdict must still reach them
        LOG.debug("the check %s couldn't be replayed", check.name, exc_info=True)
        return None


def _mention_helper_module(finding: Finding, answer: Answer) -> Finding:
    """Return the finding with a note if its lines call another of the learner's files, which no replay sees."""
    texts = split_lines(answer.source)
    code = "\n".join(texts[number - 1] for number in finding.lines or finding.moment.sight.ran)
    for path, source in answer.helpers.items():
        for name in dump_definitions(source):
            if re.search(rf"\b{re.escape(name)}\(", code):
                return replace(finding, hint=f"{finding.hint} The mistake can also be in `{name}`, in {path}.")
    return finding


def _combine(result: Result, replay: Replay, finding: Finding, exercise: Exercise) -> Explanation:
    """Return an explanation in which the diagnosis and the replay are about the same check and lines."""
    diagnosis = _apply_diagnosis_to(replay.check, result.diagnosis, exercise)
    if diagnosis and diagnosis.is_proved:
        lines = tuple(repair.line.number for repair in diagnosis.repaired)
        finding = replace(finding, hint=diagnosis.sentence, lines=lines)
    return Explanation(replace(result, diagnosis=diagnosis), replay, finding)
