"""`jobkit grade`: grades a class's submissions, and writes the results and the gradebook.

It has three steps. `class_plan.py` finds out who handed in which files, `_grade_submissions` checks every
answer, and `_write_results` writes the folder and prints the points. --dry-run ends after the first step.

The printed lines are in `class_report.py` and `class_summary.py`. The grading itself is in
`exercises/classroom/`.
"""

import math
import sys
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import Any

import click

from exercises.classroom.api import (
    ADJUSTMENTS,
    FEEDBACK,
    FORMATS,
    GRADEBOOK,
    UPLOAD_MENUS,
    ClassRun,
    WorkerPool,
    build_blank_adjustments,
    build_result_files,
    mark_class,
    narrow_to_tasks,
    pack_feedback,
    parse_task_numbers,
    write_results,
)
from exercises.grader import ExerciseError
from exercises.grader.judging.catalogue import Exercise, find, folders, load_valid_exercises
from exercises.grader.running import MAX_SEED, count_usable_processors
from exercises.system.files import make_private_folder
from webui.cli.common import warn, with_one_line_errors
from webui.cli.own_exercises import own_exercises
from webui.cli.teach import class_report, class_summary
from webui.cli.teach.class_plan import GradeOptions, GradingPlan, plan_grading
from webui.cli.terminal import format_examples, say, show

INTERRUPTED_EXIT_CODE = 130  # the exit code that a shell reports after Ctrl-C
EXISTING_FILE = click.Path(path_type=Path, dir_okay=False, exists=True)


def _parse_deadline(_context: click.Context, _option: click.Parameter, text: str | None) -> datetime | None:
    """Parse --due as a datetime with a time zone.

    A date without a time means the last second of that day.
    """
    if text is None:
        return None
    date_and_time = (text if ":" in text else f"{text} 23:59:59").replace("T", " ")
    for time_format in ("%H:%M", "%H:%M:%S", "%H:%M%z", "%H:%M:%S%z"):
        with suppress(ValueError):
            due = datetime.strptime(date_and_time, f"%Y-%m-%d {time_format}")  # noqa: DTZ007
            return due if due.tzinfo else due.astimezone()  # without an offset, it's this machine's time
    raise click.BadParameter(
        f'{text!r} isn\'t a valid deadline. Write it like 2026-03-02, or "2026-03-02 18:00".'
    )


def _reject_nan(_context: click.Context, _option: click.Parameter, number: float | None) -> float | None:
    if number is not None and math.isnan(number):  # `click.FloatRange` accepts "nan"
        raise click.BadParameter("expected a number, such as 10.")
    return number


@click.command(
    epilog=format_examples(
        "jobkit grade submissions.zip --dry-run     list the students and their files",
        "jobkit grade submissions.zip --only your_own_queue --tasks 2-3 --gradebook export.csv",
        'jobkit grade handed_in --roster class.xlsx --due "2026-03-02 18:00"',
        'jobkit grade appeal --learner "Ada Quill" --out handed_in-grades    regrade one student',
        note="Students' code runs in a sandbox, which needs Linux with bubblewrap. Without a sandbox, the "
        "command stops unless you add --no-isolation.",
    )
)
@click.argument("folder", type=click.Path(path_type=Path))
@click.option(
    "--out",
    type=click.Path(path_type=Path),
    help="The folder for the results. Defaults to FOLDER-grades. With --tasks, the default is like "
    "FOLDER-grades-your_own_queue-task-1. If it has results already, the students in FOLDER are updated, "
    "and the others are kept.",
)
@click.option(
    "--only",
    multiple=True,
    metavar="NAME",
    help="Grade only this exercise. You can repeat the option. By default, every exercise that was handed in "
    "is graded.",
)
@click.option(
    "--tasks", metavar="NUMBERS", help="Grade only these tasks of the exercise in --only, like 2, 1-3 or 1,3."
)
@click.option("--learner", help="Treat the whole folder as this student's work.")
@click.option(
    "--format",
    "formats",
    multiple=True,
    type=click.Choice(FORMATS),
    help="Write only this format. You can repeat the option.",
)
@click.option(
    "--jobs",
    type=click.IntRange(1, 64),
    help="How many submissions to grade at the same time. Defaults to one per processor.",
)
@click.option(
    "--roster",
    type=EXISTING_FILE,
    help="The class list, as text, CSV or .xlsx. The results then show who handed in nothing.",
)
@click.option(
    "--gradebook",
    type=EXISTING_FILE,
    help="A gradebook export from Canvas, Moodle, Blackboard or Brightspace. The results include a copy with "
    "the points filled in.",
)
@click.option("--column", metavar="TITLE", help="The gradebook column to write the points to.")
@click.option(
    "--max-points",
    type=click.FloatRange(0.01, 1_000_000),
    metavar="N",
    callback=_reject_nan,
    help="Scale the points so that a full score is N, unless the gradebook has a maximum.",
)
@click.option(
    "--due",
    metavar="DATE",
    callback=_parse_deadline,
    help="The deadline, in local time unless you add an offset like +01:00. A date without a time means "
    "23:59:59.",
)
@click.option(
    "--seed",
    type=click.IntRange(0, MAX_SEED - 1),
    help="The seed of the hidden inputs, which class.html shows. Defaults to that of the results in --out, or "
    "else to a random one.",
)
@click.option(
    "--no-isolation", is_flag=True, help="Run students' code with your permissions, without bubblewrap."
)
@click.option(
    "--dry-run", is_flag=True, help="List the students, their files and their roster entries, without grading."
)
@own_exercises
@click.pass_context
@with_one_line_errors
def grade(context: click.Context, /, tasks: str | None, **parsed: Any) -> None:
    """Grade a folder of submissions, or a zip file of them.

    FOLDER can be a download from Canvas, Moodle, Blackboard, Brightspace or Gradescope. It can also contain one
    file, folder or zip file per student. For an overview of the results, open class.html. To change points or
    add comments, edit adjustments.csv and run the command again.

    The exit code is 0 if the points are ready, 1 if something is flagged for review, and 2 after an error.
    """
    options = GradeOptions(**parsed, tasks=() if tasks is None else parse_task_numbers(tasks))
    if options.column and not options.gradebook:
        raise click.UsageError("--column names a column of the gradebook, so it needs --gradebook.")
    exercises = _load_exercises(options)

    plan = plan_grading(options, exercises)
    if options.dry_run:
        show(class_report.build_dry_run_lines(plan.download, plan.class_list))
        context.exit(1 if plan.download.doubts or plan.download.flags else 0)

    run = _grade_submissions(plan, options, exercises)
    if run.stopped and plan.earlier.records:
        say(f"Stopped. The results in {plan.folder} are unchanged.")
        context.exit(INTERRUPTED_EXIT_CODE)
    is_ready = _write_results(run, plan, options)
    if run.stopped:
        context.exit(INTERRUPTED_EXIT_CODE)
    context.exit(0 if is_ready else 1)


def _load_exercises(options: GradeOptions) -> dict[str, Exercise]:
    """Load all exercises, and return them by id.

    With --tasks, the assigned exercise has only those tasks.
    """
    working, problems = load_valid_exercises(folders())
    if problems and not options.only:  # answers to that exercise wouldn't be recognized
        raise ExerciseError(f"{problems[0]} Fix that exercise, or name the exercises to grade with --only.")
    for name in options.only:
        find(name)  # it raises for an exercise that doesn't load
    for problem in problems:
        warn(problem)

    exercises = {exercise.id: exercise for exercise in working}
    if options.tasks:
        assigned = {find(name).id for name in options.only}
        if len(assigned) != 1:
            raise ExerciseError(
                "--tasks needs exactly one exercise in --only, as in --only your_own_queue --tasks 1-3."
            )
        [name] = assigned
        exercises[name] = narrow_to_tasks(exercises[name], options.tasks)
    return exercises


def _grade_submissions(plan: GradingPlan, options: GradeOptions, exercises: Mapping[str, Exercise]) -> ClassRun:
    """Grade every new submission, with a progress bar on standard error."""
    download = plan.download
    seed = plan.earlier.seed if options.seed is None and plan.earlier.records else options.seed
    pool = WorkerPool(exercises, seed, isolate=not options.no_isolation)
    if options.no_isolation:
        say("Students' code runs with your permissions, and isn't isolated.")
    else:
        _require_isolation(pool, [exercises[name] for name in download.assigned])
        say("Students' code runs isolated by bubblewrap, with no access to the network or to your files.")
    for name in download.assigned:
        if exercises[name].is_handout:
            warn(f"{exercises[name].short} has no solution.py, so copies of the solution aren't recognized.")
    make_private_folder(plan.folder)  # now, so that a wrong --out doesn't cost the grading

    run = ClassRun(download, exercises, pool, plan.earlier_records)
    if not options.learner:
        run.reuse_grades()
    show(class_report.describe_earlier_grades(download, reused=len(run.grades)))
    count = len(download.submissions) - len(run.grades)
    with click.progressbar(length=count, label=f"Grading {count}", file=sys.stderr, show_pos=True) as bar:
        run.go(options.jobs or count_usable_processors(), lambda _outcome: bar.update(1))
    return run


def _require_isolation(pool: WorkerPool, assigned: list[Exercise]) -> None:
    for exercise in assigned:
        if obstacle := pool.describe_obstacle(exercise):
            raise ExerciseError(
                f"Nothing was graded, because students' code can't run in a sandbox: {obstacle}. "
                "To run it with your permissions instead, add --no-isolation."
            )


def _write_results(run: ClassRun, plan: GradingPlan, options: GradeOptions) -> bool:
    """Apply the adjustments, write the folder, and print the points and the files to upload.

    Return whether the results are ready to upload without a review.
    """
    course = mark_class(
        run.build_course(plan.settings), plan.scales, plan.adjustments, plan.earlier, plan.earlier_records
    )
    records = list(course.records)
    files = {ADJUSTMENTS: build_blank_adjustments(plan.download.learners, plan.scales)}
    uploads = []
    has_conflict = False
    if plan.gradebook:
        book, entries = plan.gradebook
        filled = book.fill_in_points(records, entries, plan.earlier)
        records = [replace(record, not_uploaded=filled.left.get(record.label, "")) for record in records]
        course = replace(course, known_points=filled.known_points)
        has_conflict = filled.has_conflict
        files[GRADEBOOK] = filled.content
        uploads = [
            *class_summary.describe_gradebook(
                filled, records, plan.folder / GRADEBOOK, len(book.roster.entries)
            )
        ]
    course = replace(course, records=tuple(records))

    formats = options.formats or FORMATS
    is_scale_in_doubt = options.gradebook and not plan.gradebook
    if "html" in formats and not is_scale_in_doubt:
        feedback = pack_feedback(course) if course.layout in UPLOAD_MENUS else None
        if feedback:
            files[FEEDBACK] = feedback.content
        uploads += class_summary.describe_feedback(feedback, course.layout, plan.folder)
    edited = write_results(plan.folder, files | build_result_files(course, formats))

    show(class_summary.summarize_grades(course, hidden=set(plan.download.kept)))
    show(class_summary.describe_changes(course, plan.earlier_records))
    show(uploads)
    warnings = class_summary.describe_older_checks(course, run)
    if edited:
        warnings.append(class_summary.describe_edited_files(edited))
    for warning in warnings:
        warn(warning)
    is_flagged = any(record.needs_review for record in records)
    is_ready = not (is_flagged or has_conflict or warnings or course.doubts)
    show([class_summary.build_closing_line(course, plan.folder, is_stopped=run.stopped, is_ready=is_ready)])
    return is_ready
