"""`jobkit progress` shows, exports and imports the learner's progress, and `jobkit list` lists the exercises.

A *path* is the course, or a shortcut through it. An `Idea` is a lesson's entry in
the course. `Standing` is the learner's progress in the lessons, and `Outlook` holds their next steps.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path

import click

from exercises.course import PART_ONE_SKILLS, PATHS, PAY_ONCE, READ_AT_THE_END, WHOLE_COURSE, Idea, task_words
from exercises.course.progress import (
    Outlook,
    Progress,
    build_outlook,
    build_progress_table,
    built_in_words,
    describe_next_step_for_terminal,
    export_progress,
    find_optional_exercise,
    find_readme,
    format_build_command,
    format_pay_once_command,
    group_exercise_folders,
    import_progress,
    list_rehearsed_exercises,
    summarize_course,
    titled,
    work_shown,
)
from exercises.grader.judging.answers import find_relative_work_folder
from exercises.grader.judging.catalogue import folders, get_exercise_id, read_outlines
from exercises.grader.lines import Line
from jobqueue.installation import jobkit
from webui.cli.common import warn, with_migrated_answers, with_one_line_errors
from webui.cli.own_exercises import own_exercises
from webui.cli.terminal import format_examples, say, show


@click.command("list", epilog=format_examples("jobkit list"))
@own_exercises
@with_one_line_errors
@with_migrated_answers
def list_() -> None:
    """List all exercises, in the course's order."""
    progress = Progress.read(find_relative_work_folder())
    width = max(len(get_exercise_id(folder)) for folder in folders())
    for heading, group in group_exercise_folders().items():
        say(f"{heading}:")
        working, problems = read_outlines(group)
        for problem in problems:
            warn(problem)
        for exercise in working:
            done = " (done)" if progress.has_passed(exercise.id) else ""
            say(f"{exercise.id:<{width}}  {exercise.title}, {exercise.points} points{done}")
        say()
    say(f"To work on your own queue: {format_build_command()}. For any other exercise: {jobkit()} start NAME")


@click.command(
    epilog=format_examples(
        "jobkit progress",
        "jobkit progress --path interview      to take a shortcut through the course",
        "jobkit progress --export mine.json    to continue on another machine",
        "jobkit progress --import mine.json    on the other machine",
    )
)
@click.option(
    "--path",
    "path",
    type=click.Choice(list(PATHS)),
    help=f"Choose your path. {'; '.join(f'{name}: {path.name}' for name, path in PATHS.items())}.",
)
@click.option(
    "--export", "target", type=click.Path(path_type=Path), help="Also save your progress to a new file."
)
@click.option(
    "--import",
    "source",
    type=click.Path(path_type=Path),
    help="Merge in the progress from this file. For each exercise, the better result is kept.",
)
@own_exercises
@with_one_line_errors
@with_migrated_answers
def progress(target: Path | None, source: Path | None, path: str | None = None) -> None:
    """Show your progress and your next step."""
    saved = Progress.read(find_relative_work_folder())
    if source is not None:
        merged = import_progress(saved, source)
        saved.write()
        counts = f"{len(merged.new)} new, {len(merged.better)} better, {len(merged.same)} as before"
        say(f"Imported from {source}: {counts}.")
    if path is not None:
        saved.course.path = path
        saved.write()
    if target is not None:
        export_progress(saved, target)
        say(f"Written: {target}")

    groups = {}
    for heading, group in group_exercise_folders().items():
        groups[heading], problems = read_outlines(group)
        for problem in problems:
            warn(problem)
    rehearsed = [exercise.id for exercise in list_rehearsed_exercises(saved)]
    show(build_progress_table(groups, saved, rehearsed))
    ahead = build_outlook(saved)
    show(_list_path_lessons(saved))
    show(_describe_next_step(saved, ahead))
    if saved.is_pay_once_due() and not any(step.task == PAY_ONCE for step in ahead.work):
        show([Line(f"Your own queue is ready for “Pay once”: {format_pay_once_command()}", "strong")])
    warn(saved.warning)


def _list_path_lessons(saved: Progress) -> Iterator[Line]:
    """List the lessons of the learner's path, each with its state and its exercises."""
    standing = saved.course
    path = standing.chosen
    yield Line()
    yield Line(f"Your path: {path.title}. {standing.done_of(path)} of {len(path.ideas)} lessons.", "strong")
    for title, lessons in path.parts.items():
        yield Line(title, "strong")
        yield from (_build_lesson_line(lesson, saved) for lesson in lessons)
    if standing.missed:
        from webui.course.questions import list_missed_questions  # noqa: PLC0415 - the stories are slow to load

        if list_missed_questions(standing):  # a saved question may be gone
            yield Line(f"To retry the questions that you got wrong: {jobkit()} review")


def _build_lesson_line(lesson: Idea, saved: Progress) -> Line:
    if lesson.lesson in saved.course.finished:
        state = "done"
    elif lesson.lesson in saved.course.begun:
        state = "begun"
    else:
        state = "-"
    row = f"  {lesson.number} {lesson.title:<28}{state:<7}{_format_lesson_exercises(lesson, saved)}".rstrip()
    return Line(row, "good" if state == "done" else "plain")


def _format_lesson_exercises(lesson: Idea, saved: Progress) -> str:
    """Format the exercises or tasks that follow a lesson on the learner's path, with their state."""
    steps = [step for step in work_shown(saved, lesson) if step.task != PAY_ONCE]
    practice = " ".join(saved.course.chosen.practice(lesson))
    optional = f"optional: {practice}" if practice else ""
    if not steps:
        return optional
    state = "-"
    if all(map(saved.has_done, steps)):
        state = "done"
    elif any(map(saved.has_done, steps)):
        state = "begun"
    tasks = [int(step.task) for step in steps if step.task]
    whole = steps[0].exercise if len(steps) == 1 else f"{len(steps)} exercises"
    label = task_words(tasks) if tasks else whole
    return f"{label:<14} {state:<7}{optional}"


def _describe_next_step(saved: Progress, ahead: Outlook) -> Iterator[Line]:
    """Yield lines that say whether the learner's path is done, and which step comes next."""
    if ahead.is_done:
        yield from _describe_skills(ahead.path.name, ahead.path.can_now)
        yield from (Line(f"Read “{title}” in the manual.") for title in READ_AT_THE_END.values())
    elif ahead.ends_part_one:
        yield from _describe_skills("part one", PART_ONE_SKILLS)
    if ahead.ends_course:
        yield from map(Line, summarize_course(saved))
        heading, built = built_in_words(saved)
        yield Line(heading, "strong")
        yield from (Line(f"  - {work}") for work in built)
        if readme := find_readme(saved):
            yield Line(f"To start your project, read {readme.resolve()}", "strong")

    if ahead.ends_course and ahead.lesson:
        yield Line(f"One lesson is left, “{ahead.lesson.title}”: {jobkit()} lab", "strong")
    elif ahead.step:
        yield Line(describe_next_step_for_terminal(ahead.work or [ahead.step]), "strong")
        if ahead.step.task == PAY_ONCE and ahead.lesson:  # that step is optional
            yield Line(f"Or skip to the lesson “{ahead.lesson.title}”: {jobkit()} lab")
        if optional_step := find_optional_exercise(saved, ahead.step):
            yield Line(
                f"Optional: {titled(optional_step)}. To try it: {jobkit()} start {optional_step.exercise}"
            )
    elif ahead.offers_course:
        yield Line(f"Continue with the rest of the course: {jobkit()} progress --path {WHOLE_COURSE}", "strong")


def _describe_skills(finished: str, skills: Sequence[str]) -> Iterator[Line]:
    yield Line(f"You've finished {finished}. You can now:", "good")
    yield from (Line(f"  - {skill}") for skill in skills)
