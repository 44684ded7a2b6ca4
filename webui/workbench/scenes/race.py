"""The last task's scene: two threads side by side, as the check ran them."""

from dataclasses import dataclass, replace
from typing import NamedTuple

from exercises.checking import HANG_LABELS, CheckResult, How, RaceRow, Result, RowKind, Verdict
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.running import Answer, AnswerSession, open_host, restrict_to_check, run_checks
from webui.workbench.scenes.world import Caption, Ending, Frame
from webui.workbench.step_table import (
    DAMAGE_MARK,
    FAULT_MARK,
    RowGroup,
    StepImportance,
    StepRow,
    StepTable,
    get_failing_step_index,
)

TWO_POLLS_CHECK = "one_job_two_workers"  # the check to show once no race is left
FRAMES_PER_STEP = 3
# Each key is the beginning of a failed race's label.
_HEADLINES = {
    "one job, two workers": "Two workers get the same job",
    "both accepted": "Two calls both succeed, although only one of them should",
    "token again": "Two leases have the same token",
    "deadlock": "The threads deadlock: each waits for the other forever",
}


class ShownRow(NamedTuple):
    """One displayed row in the table of how two racing threads took turns."""

    row: RaceRow
    is_after_gap: bool  # whether lines that ran just before it are left out
    is_damage: bool = False


@dataclass(frozen=True)
class RaceFrame(Frame):
    """One instant of the animated race between two threads. `rows` has the threads' steps up to then."""

    threads: tuple[str, ...] = ("A", "B")  # every race of part one has these
    rows: tuple[ShownRow, ...] = ()

    @property
    def table(self) -> StepTable:
        """The frame's rows as the table that race.html draws."""
        return StepTable(self.threads, [RowGroup(build_race_step_rows(self.rows))], title="Thread")


def record_race(exercise: Exercise, answer: Answer, result: Result) -> list[Frame]:
    """Return the frames that animate the race that the checks have reported.

    If all checks pass, the frames show two competing polls that the queue handles correctly.
    """
    if result.is_unloadable:
        problem = result.checks[0]
        return [RaceFrame(Caption("Your queue can't start.", problem.reason, Ending.FAILED, problem.line))]
    check = (
        run_race_with_interruption(exercise, answer, TWO_POLLS_CHECK)
        if result.passed
        else result.reported_check
    )
    if check is None or not check.schedule:
        return [RaceFrame(_build_no_race_caption(check))]

    question = Caption(
        "Real workers call your queue at the same time.",
        "What if one thread interrupts another in the middle of a method?",
    )
    frames: list[Frame] = [RaceFrame(question, "Race two threads")]
    rows = select_rows_near_switches(check)
    for count in range(1, len(rows) + 1):
        frames += [RaceFrame(Caption("", check.about), rows=rows[:count])] * FRAMES_PER_STEP

    if check.verdict is Verdict.PASS:
        ending = Caption(
            "Only one thread got the job.",
            "The check tried many ways to interleave the threads, and found no race condition.",
            Ending.HELD,
        )
    elif check.expected.endswith(How.NO_ERROR):  # the check's promise can still hold
        is_race = count_thread_switches(check) > 0
        ending = Caption(
            "A race condition made your code raise an error." if is_race else "Your code raised an error.",
            check.got,
            Ending.FAILED,
            check.line,
        )
    elif headline := describe_race_failure(check):
        ending = Caption(f"{headline}.", f"Rule: {check.promise}", Ending.FAILED)
    elif check.expected:
        ending = Caption("This run fails a check:", check.promise, Ending.FAILED)
    else:
        ending = Caption(
            "The check couldn't tell whether this run is correct.", check.reason, Ending.UNFINISHED
        )
    return [*frames, RaceFrame(ending, rows=rows)]


def describe_race_failure(check: CheckResult) -> str:
    """Return a headline for a failed race check, or "" unless it's one of the usual failures."""
    return next((headline for label, headline in _HEADLINES.items() if check.how.startswith(label)), "")


def _build_no_race_caption(check: CheckResult | None) -> Caption:
    """Return the caption for an answer whose checks have ended before any race."""
    if check and check.how.startswith(HANG_LABELS):
        return Caption(
            "A call hangs, even with one thread.",
            f"The call hangs in a check from task {check.task}, which is shown below.",
            Ending.FAILED,
            check.line,
        )
    if check and check.verdict is Verdict.INCONCLUSIVE:
        return Caption(
            "There's no race condition to show.",
            "The check couldn't reach a result. Its report says why.",
        )
    return Caption("There's no race condition to show yet.", "First fix the failing check.")


def run_race_with_interruption(exercise: Exercise, answer: Answer, check_name: str) -> CheckResult:
    """Run a race check, preferably so that thread A is interrupted and thread B has to wait."""
    with open_host() as answers_host:
        session = AnswerSession(restrict_to_check(exercise, check_name), answer, answers_host)
        best = run_checks(session, replay="AB")[0]
        shown = [row.line for row in best.rows if row.thread == "A" and row.line]
        # The trace leaves out the middle of a call. Most answers take their lock within its first lines.
        first_lines = range(shown[0], shown[0] + 15) if shown else []
        for line in [*first_lines, *shown]:
            interrupted = run_checks(session, replay=f"AB-A{line}")[0]
            if count_thread_switches(interrupted) > 1:  # the schedule has one switch, so the other is a wait
                return interrupted
            if count_thread_switches(interrupted):  # an answer without a lock makes nobody wait
                best = interrupted
    return best


def count_thread_switches(check: CheckResult) -> int:
    """Return how often a thread waits or is interrupted in a race check."""
    return sum(row.kind is RowKind.SWITCH for row in check.rows)


def select_rows_near_switches(check: CheckResult) -> tuple[ShownRow, ...]:
    """Return a race's rows, without the source lines that are far from a thread switch.

    The two lines before a switch, the line after it, and the blamed line remain.
    """
    rows = check.rows
    blamed_line = check.line.number if check.line else 0
    damage = get_failing_step_index(check) if check.expected else None
    shown_rows = []
    is_after_gap = False
    for index, row in enumerate(rows):
        if row.kind is RowKind.HEADING:  # the table has its own
            continue
        is_before_switch = any(later.kind is RowKind.SWITCH for later in rows[index + 1 : index + 3])
        resumes = row.thread != rows[index - 1].thread
        matters = not row.line or is_before_switch or resumes or row.line == blamed_line or index == damage
        is_kept = matters and row.kind is not RowKind.GAP
        if is_kept:
            shown_rows.append(ShownRow(row, is_after_gap, index == damage))
        is_after_gap = not is_kept
    return tuple(shown_rows)


def build_race_step_rows(rows: tuple[ShownRow, ...]) -> list[StepRow]:
    """Convert a race's rows to rows of a step table."""
    turns: list[StepRow] = []
    for row, is_after_gap, is_damage in rows:
        turn = StepRow(
            row.words, row.thread, line=row.line, is_after_gap=is_after_gap, weight=StepImportance.DECIDING
        )
        if row.kind is RowKind.SWITCH:  # a switch stops the thread that ran last
            turn = replace(turn, who=turns[-1].who if turns else "", mark=FAULT_MARK)
        elif row.kind is RowKind.RESULT:
            turn = replace(turn, text="", result=row.words)
        elif row.kind is RowKind.LINE:
            turn = replace(turn, is_code=True, weight=StepImportance.USEFUL)
        elif row.kind is RowKind.ALONE:
            turn = replace(turn, weight=StepImportance.ROUTINE)
        turns.append(replace(turn, mark=DAMAGE_MARK) if is_damage else turn)
    return turns
