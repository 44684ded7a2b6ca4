"""Builds the output of `jobkit progress`, with each exercise's points and the learner's past mistakes."""

from collections.abc import Collection, Iterator, Mapping
from itertools import chain

from exercises.course import COURSE
from exercises.course.progress.exercise_progress import ExerciseProgress
from exercises.course.progress.mission_wins import build_missions_won_line
from exercises.course.progress.outlook import list_exercise_folders
from exercises.course.progress.progress_file import Progress
from exercises.grader.judging.catalogue import Outline, load
from exercises.grader.lines import Line
from jobqueue.installation import jobkit


def build_progress_table(
    groups: Mapping[str, list[Outline]], progress: Progress, rehearsed: Collection[str] = ()
) -> list[Line]:
    """Return the table of exercises under their headings, with the course's total and past mistakes.

    Mistakes are left out for the exercise ids in `rehearsed`, which the learner is doing without hints.
    """
    exercises = list(chain(*groups.values()))
    width = max(map(len, ["exercise", *(exercise.id for exercise in exercises)])) + 1
    rows = [Line(f"{'exercise':<{width}}{'now':>5}{'best':>6}{'of':>5}  state", "strong")]
    for heading, group in groups.items():
        rows.append(Line(heading, "strong"))
        for exercise in group:
            begun = progress.exercises.get(exercise.id)
            reached = begun or ExerciseProgress()
            points = f"{reached.points:>5}{reached.best:>6}{exercise.points:>5}"
            rows.append(Line(f"{exercise.id:<{width}}{points}  {_format_exercise_state(exercise, begun)}"))
    sums = [_build_course_total(exercises, progress), build_missions_won_line(progress.missions)]
    unrehearsed = [exercise for exercise in exercises if exercise.id not in rehearsed]
    return [*rows, *sums, *_format_past_mistakes(unrehearsed, progress)]


def _build_course_total(exercises: list[Outline], progress: Progress) -> Line:
    """Return the line that adds up the course's exercises, without optional practice or a teacher's."""
    course_folders = list_exercise_folders(COURSE)
    counted = [exercise for exercise in exercises if exercise.folder in course_folders]
    best = sum(progress.exercises.get(exercise.id, ExerciseProgress()).best for exercise in counted)
    possible = sum(exercise.points for exercise in counted)
    return Line(f"{best} of {possible} points in the course.", "strong")


def _format_exercise_state(exercise: Outline, begun: ExerciseProgress | None) -> str:
    if begun is None:
        return "-"
    if not begun.has_passed:
        return "begun"
    if begun.best < exercise.points:
        return f"done; new checks: {jobkit()} check {exercise.as_argument}"
    return "done"


def _format_past_mistakes(outlines: list[Outline], progress: Progress) -> Iterator[Line]:
    """Yield lines with the number of checks that the learner has failed so far, and the diagnosed mistakes."""
    broken = 0
    mistakes = []
    for outline in outlines:
        # It has the names of failed checks as well as the ids of diagnosed mistakes.
        met = progress.exercises.get(outline.id, ExerciseProgress()).met
        if not met:
            continue
        exercise = load(outline.folder)
        mistakes += [
            f"{exercise.short}: {mistake.title}" for name in met if (mistake := exercise.find_mistake(name))
        ]
        broken += len([check for check in exercise.checks if check.name in met])
    if broken:
        yield Line()
        yield Line(
            f"Checks that you have seen fail: {broken}. Known mistakes that you have run into: "
            f"{len(mistakes)}.",
            "strong",
        )
        yield from (Line(f"  {text}") for text in mistakes)
