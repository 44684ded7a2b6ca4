"""`jobkit solution`: prints an exercise's solution, but only to a learner who has passed it."""

import click

from exercises.course.progress import ExerciseProgress, Progress
from exercises.grader import ExerciseError
from exercises.grader.judging.answers import find_relative_work_folder
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.lines import Line, wrap_lines
from jobqueue.installation import jobkit
from webui.cli.common import warn, with_migrated_answers, with_one_line_errors
from webui.cli.learn.current import find_named_or_last_exercise, reject_during_rehearsal
from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import format_examples, print_to_stderr, say_lines, show


@click.command(
    epilog=format_examples(
        "jobkit solution newest_wins",
        "jobkit solution newest_wins --other 1    a solution with a different design",
    )
)
@click.argument("name", required=False)
@click.option("--other", type=click.IntRange(min=1), help="Show the alternative solution with this number.")
@own_exercises
@click.pass_context
@with_one_line_errors
@with_migrated_answers
def solution(context: click.Context, name: str | None, other: int | None) -> None:
    """Show the exercise's solution, once your code has passed all checks.

    Without NAME, it's the solution to the exercise that you worked on last.
    """
    exercise = find_named_or_last_exercise(name)
    if exercise.is_handout:
        raise ExerciseError(f"{exercise.short} was handed out without its solution. Ask your teacher for it.")
    progress = Progress.read(find_relative_work_folder())
    state = progress.exercises.get(exercise.id, ExerciseProgress())
    warn(progress.warning)
    reject_during_rehearsal(progress, exercise, "solution")  # raises while a --no-hints clock runs
    if not state.has_passed:
        show(_explain_locked_solution(exercise, state))
        context.exit(1)

    others = exercise.list_alternative_solutions()
    if other is not None and other > len(others):
        raise ExerciseError(f"There is no alternative solution {other}; {exercise.short} has {len(others)}.")
    path = others[other - 1] if other else exercise.folder / "solution.py"
    say_lines(path.read_text(encoding="utf-8").rstrip("\n"))
    if other is None and others:
        command = f"{jobkit()} solution {exercise.as_argument} --other 1"
        print_to_stderr(f"For a solution with a different design: {command}  # of {len(others)}")


def _explain_locked_solution(exercise: Exercise, state: ExerciseProgress) -> list[Line]:
    """Return lines that show a learner who hasn't passed yet their points and their next step."""
    headline = f"The solution is shown once all checks pass: {state.best} of {exercise.points} points so far."
    if state.check is None:  # no failed check is recorded
        advice = f"First: {jobkit()} check {exercise.as_argument}"
        return [Line(headline, "strong"), Line(advice)]
    finding_lines: list[Line] = []
    for sentence in state.finding:
        finding_lines += wrap_lines(sentence, indent="  ")
    advice = f"The next hint: {jobkit()} hint {exercise.as_argument}"
    return [Line(headline, "strong"), Line("What the last check found:"), *finding_lines, Line(advice)]
