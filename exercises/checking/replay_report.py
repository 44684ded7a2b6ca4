"""Writes an explanation as lines of text, for the terminal, pytest, notebooks and a class's reports.

Task 2 fails. The lease on J1 expired at 5,000 ms, but poll at 5,000 ms returned None instead of a lease.

        0 ms  submit("mail", "")  -> "J1"
        0 ms  poll("A", 5_000)    -> Lease("J1", "T1", …)
    5,000 ms  poll("B", 5_000)    -> None   <-- expected a lease on J1

Look at answers/your_own_queue.py:109
    if job.status == JobStatus.RUNNING and now > job.lease_until:
"""

from collections.abc import Iterator, Sequence
from itertools import groupby

from exercises.checking.explaining import Explanation
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.records import CheckResult, Verdict
from exercises.grader.judging.shown_lines import MAX_QUOTED_CODE_CHARS
from exercises.grader.lines import WIDTH, Line, Tone, wrap_lines
from exercises.grader.reports.problem import build_problem_lines
from exercises.grader.reports.trace import READING_METHODS, format_printed_output
from exercises.grader.reports.wording import MAX_REPAIRED_LINES, describe_diagnosis
from exercises.replay.comparing import Replay
from exercises.replay.hints import Finding
from exercises.replay.listing import CallRow, list_call_rows, write_settings
from jobqueue.wording import plural, truncate

MAX_ALIGNED_CHARS = 36  # of a call; a longer one pushes only its own result to the right
MAX_PRINTED_LINES = 2


def build_explanation_lines(
    explanation: Explanation, exercise: Exercise, room: int | None, *, hints: bool = True, commands: bool = True
) -> list[Line]:
    """Return the report's lines about the reported check, with as many calls as fit into `room` lines.

    With None, all calls are listed. `build_problem_lines` explains `hints` and `commands`.
    """
    replay = explanation.replay
    finding = explanation.finding
    result = explanation.result
    if replay is None or finding is None:
        return build_problem_lines(result, exercise, room, hints=hints, commands=commands)
    check = replay.check
    if check.verdict is Verdict.NOT_ATTEMPTED:
        so_far = _wrap(f"{finding.sentence} {finding.hint}")
        return [*so_far, Line(), *build_problem_lines(result, exercise, room, hints=hints, commands=commands)]

    verdict = "passed earlier, but now fails" if result.setback_in else "fails"
    above = [*_wrap(f"Task {check.task} {verdict}. {finding.sentence}", "bad"), Line()]
    if settings := write_settings(replay, finding):
        above += wrap_lines(f"# {settings}", "quiet", indent="    ")
    below = [
        *format_printed_output(check, None if room is None else MAX_PRINTED_LINES),
        Line(),
        *_format_place(explanation, finding),
        *_wrap(finding.hint),
    ]
    if room is None:
        below += _wrap(f"In the check: {check.promise}", "quiet")
    calls = _fit_calls(replay, finding, None if room is None else room - len(above) - len(below))
    return [*above, *calls, *below]


def summarize_replay(explanation: Explanation, check: CheckResult) -> list[str]:
    """Return what `jobkit hint` repeats of an explanation with a replay, and what it adds about the check."""
    path = explanation.result.path
    places = [f"your line {path}:{line.number}: {line.text}" for line in explanation.lines[:MAX_REPAIRED_LINES]]
    if not places and explanation.finding:
        places = [f"Look at `{explanation.finding.suspect}`. {explanation.finding.hint}"]
    summary = [explanation.sentence, *places, f"This showed up in the check of this rule: {check.promise}"]
    if not check.cause:
        summary.append(f"What the check is about: {check.about}")
    return summary


def _wrap(text: str, tone: Tone = "plain") -> Iterator[Line]:
    return wrap_lines(text.replace("`", ""), tone)


def _format_place(explanation: Explanation, finding: Finding) -> Iterator[Line]:
    """Yield the learner's lines that matter, or else the method."""
    result = explanation.result
    repairs = result.diagnosis.repaired if result.diagnosis else ()
    if result.diagnosis and repairs:
        yield from _wrap(describe_diagnosis(result.diagnosis.title, is_proved=True), "strong")
    corrected = {repair.line.number: repair.repaired for repair in repairs}
    for line in explanation.lines[:MAX_REPAIRED_LINES]:
        yield Line(f"Look at {result.path}:{line.number}", "strong")
        yield Line(f"    {truncate(line.text, MAX_QUOTED_CODE_CHARS, ' ...')}")
        if text := corrected.get(line.number):
            yield Line(f"    {truncate(text, MAX_QUOTED_CODE_CHARS, ' ...')}   <-- corrected", "good")
    if others := [str(line.number) for line in explanation.lines[MAX_REPAIRED_LINES:]]:
        yield Line(f"Other lines with the same mistake: {', '.join(others)}.")
    if not explanation.lines:
        yield Line(f"Look at {finding.suspect} in {result.path}", "strong")


def _fit_calls(replay: Replay, finding: Finding, room: int | None) -> list[Line]:
    """Return the lines for the marked calls, and for as many of the others as fit."""
    rows = list_call_rows(replay, finding)
    shown = {index for index, row in enumerate(rows) if row.mark}

    def rank(index: int) -> tuple[bool, bool, int]:
        call = replay.moments[index].call
        return call.method not in READING_METHODS, call.job_id == finding.job_id, index

    everything = _format_calls(rows, set(range(len(rows))))
    if room is None or len(everything) <= room:
        return everything
    for index in sorted(range(len(rows)), key=rank, reverse=True):
        if len(_format_calls(rows, shown | {index})) <= room:
            shown.add(index)
    return _format_calls(rows, shown)


def _format_calls(rows: Sequence[CallRow], shown: set[int]) -> list[Line]:
    width = min(max(len(rows[index].code) for index in shown), MAX_ALIGNED_CHARS)
    lines = []
    for is_shown, group in groupby(range(len(rows)), key=lambda index: index in shown):
        run = [rows[index] for index in group]
        if not is_shown:
            lines.append(Line(f"{'...':>12}  {plural(len(run), 'more call')}, see --all", "quiet"))
            continue
        for row in run:
            text = f"{row.now:>9,} ms  {row.code:<{width}}  -> {row.result}"
            marked = f"{text}   <-- {row.mark}"
            if not row.mark:
                lines.append(Line(text))
            elif len(marked) <= WIDTH:
                lines.append(Line(marked, "strong"))
            else:
                lines += [Line(text, "strong"), Line(f"{'^--':>17} {row.mark}", "strong")]
    return lines
