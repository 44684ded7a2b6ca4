"""Builds the ungraded interview section that follows a pass.

The section shows how a poll's cost scales, a checklist, and follow-up questions.

The *answer* is the learner's queue, which runs in another process. A `Workload` fills it there and counts the
steps of a poll. Only a check can reach that process, through its `Case`, so the measurement runs as one.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from pathlib import PurePath

from exercises.grader.judging import runner
from exercises.grader.judging.case import Case, Hole
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.judging.check import Check
from exercises.grader.judging.records import Verdict
from exercises.grader.lines import Line, Tone, wrap_lines
from jobqueue.installation import with_programs

WORKLOAD = "exercises.harness.queues.workloads.Workload"
SIZES = (100, 1_000, 10_000)
TIME_LIMIT_SECONDS = (
    15.0  # the time limit; filling the largest queue takes seconds if each submit looks at every job
)
# Thresholds for how many times more steps a poll takes in the largest queue than in the smallest.
FLAT_BELOW = 3
GROWING_FROM = 20
METHOD_NOTE = (
    "A step is a line of Python, or a comparison of priorities or times. Each number is the mean of up to 20 "
    "polls. Half of the jobs are scheduled for later, including some with the highest priority. Copying "
    "inside a built-in, as in list.pop(0), isn't counted."
)
IN_SQLITE = (
    "Your poll does its work inside SQLite, where steps can't be counted. "
    "EXPLAIN QUERY PLAN shows whether each of its queries scans the table or searches an index."
)


def build_interview_lines(
    exercise: Exercise,
    answer: bytes,
    path: PurePath,
    helpers: Mapping[str, str],
    wait: Callable[[], object] = lambda: None,
) -> Iterator[Line]:
    """Yield the lines of the interview section for an answer that has passed, if the exercise has one.

    `wait` is called between each follow-up question and its model answer.
    """
    if exercise.interview is None:
        return
    yield from (Line(), Line("The interviewer's part (no points)", "strong"))
    yield from (Line(), Line("How much work does one poll take in your queue?", "strong"))
    yield from _format_step_counts(*measure_steps_per_poll(exercise, answer, path, helpers))
    yield from (Line(), Line("Check your design", "strong"))
    for question in exercise.interview.checklist:
        yield from _format_list_item("-", question)
    yield from (Line(), Line("Follow-up questions. Answer each one aloud before you read on.", "strong"))
    for number, (question, model_answer) in enumerate(exercise.interview.follow_ups.items(), start=1):
        yield from (Line(), *_format_list_item(f"{number}.", question, "strong"))
        wait()
        yield from wrap_lines(with_programs(model_answer), indent=" " * 5)
    yield Line()


def measure_steps_per_poll(
    exercise: Exercise, answer: bytes, path: PurePath, helpers: Mapping[str, str]
) -> tuple[dict[int, int], str]:
    """Measure how many steps a poll takes at each queue size.

    Return the step counts by size, and a message that explains any missing size.
    """
    steps: dict[int, int] = {}

    def count_steps(case: Case) -> None:
        workload = case.make(WORKLOAD, library=True)
        for jobs in SIZES:
            counted = case.call(f"poll among {jobs} jobs", workload, "steps_per_poll", jobs)
            if case.call("does it call SQLite?", workload, "calls_sqlite"):
                raise Hole(IN_SQLITE)  # ends the check, with this text as its `reason`
            steps[jobs] = int(counted)

    # The measurement runs as the only check of a copy of the exercise, for 0 points.
    counting = replace(
        exercise,
        checks=(
            Check(
                name="steps_per_poll",
                promise="",
                task=exercise.tasks[0].number,
                points=0,
                needs=(),
                about="",
                run=count_steps,
            ),
        ),
        misconceptions=(),
        threads=False,
        limits=replace(exercise.limits, call_seconds=TIME_LIMIT_SECONDS, total_seconds=TIME_LIMIT_SECONDS),
    )
    # `is_learners=False` skips the test for a copied solution, which this answer has passed already.
    (ended,) = runner.run(counting, answer, path, is_learners=False, helpers=helpers).checks
    if ended.verdict is Verdict.INCONCLUSIVE:  # it ran out of time
        return (
            steps,
            (
                f"Filling the queue and polling took over {TIME_LIMIT_SECONDS:g} s. "
                "How much work does one submit take?"
            ),
        )
    if ended.got and not ended.reason:  # a call raised, and `got` has the error
        return steps, f"Your code raised {ended.got}"
    return steps, ended.reason


def _format_step_counts(steps: Mapping[int, int], problem: str) -> Iterator[Line]:
    for jobs in SIZES:
        counted = f"{steps[jobs]:>9,} steps" if jobs in steps else "not counted"
        yield Line(f"  {jobs:>6,} jobs waiting  {counted:>15}")
    yield from wrap_lines(
        problem or _describe_poll_cost_growth(steps[SIZES[-1]] / max(steps[SIZES[0]], 1)), indent="  "
    )
    if steps:
        yield from wrap_lines(METHOD_NOTE, "quiet", indent="  ")


def _describe_poll_cost_growth(times: float) -> str:
    measured = f"With 100 times as many jobs, a poll takes {times:.1f} times as many steps."
    if times < FLAT_BELOW:
        return f"{measured} The work hardly grows, which is typical of a heap or an index."
    if times >= GROWING_FROM:
        return (
            f"{measured} The work grows with the number of jobs. That's a fine start, but be ready to say how "
            "you'd improve it."
        )
    return measured


def _format_list_item(mark: str, text: str, tone: Tone = "plain") -> Iterator[Line]:
    """Yield the wrapped lines of a list item, starting with the bullet or number `mark`."""
    first, *rest = wrap_lines(text, tone, indent=" " * (len(mark) + 3))
    yield from (Line(f"  {mark} {first.text.lstrip()}", tone), *rest)
