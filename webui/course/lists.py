"""The pages that list all lessons and all exercises."""

from itertools import chain
from typing import NamedTuple

from flask import render_template

from exercises.course import COURSE, CourseStep, Idea, find_topic_for_exercise
from exercises.course.progress import Progress, build_outlook, group_exercise_folders
from exercises.grader.judging.catalogue import Outline
from webui.course import learner
from webui.course.blueprint import course
from webui.course.map import (
    BEGUN,
    DONE,
    MapItem,
    build_exercise_item,
    build_lesson_item,
    get_thumbnail_name,
    load_exercises,
)


class ListEntry(NamedTuple):
    """An entry in the list of lessons or exercises, with a one-line description.

    `picture` names a thumbnail. `label` is a lesson's number or what commands call a teacher's exercise, and
    `lesson` is a lesson's name.
    """

    item: MapItem
    about: str
    picture: str
    label: str = ""
    lesson: str = ""


@course.get("/lessons", strict_slashes=False)
def lessons() -> str:
    """List all lessons, in the course's order."""
    progress = learner.load_progress()
    groups = {}
    for title, ideas in COURSE.parts.items():
        groups[title] = [_build_lesson_entry(idea, progress) for idea in ideas]
    idea = build_outlook(progress).lesson
    return render_template(
        "course/list.html",
        column="learn",
        groups=groups,
        following=build_lesson_item(idea, progress) if idea else None,
        has_begun=progress.course.begun or progress.course.finished,
    )


def _build_lesson_entry(idea: Idea, progress: Progress) -> ListEntry:
    about = f"{idea.teaser} {idea.question}"
    item = build_lesson_item(idea, progress)
    return ListEntry(item, about, get_thumbnail_name(idea), f"lesson {idea.number}", idea.lesson)


@course.get("/exercises", strict_slashes=False)
def all_exercises() -> str:
    """List all exercises, starting with the learner's own queue.

    Each entry says what the learner builds, and which lesson comes before it.
    """
    progress = learner.load_progress()
    groups: dict[str, list[ListEntry]] = {}
    working = {exercise.folder: exercise for exercise in load_exercises().values()}
    for heading, folders in group_exercise_folders().items():
        if entries := [
            _build_exercise_entry(working[folder], progress) for folder in folders if folder in working
        ]:
            groups[heading] = entries

    items = [entry.item for entry in chain(*groups.values())]
    begun = [item for item in items if item.state == BEGUN]
    on_the_way = {CourseStep(step.idea, step.exercise).key for step in COURSE.steps}  # without their tasks
    required = [item for item in items if item.key in on_the_way and item.state != DONE]
    is_finished = not progress.list_unpassed_ids([exercise.id for exercise in load_exercises().values()])
    return render_template(
        "course/list.html",
        column="build",
        groups=groups,
        following=None if is_finished else next(iter(begun + required), None),
        has_begun=progress.exercises,
    )


def _build_exercise_entry(exercise: Outline, progress: Progress) -> ListEntry:
    item = build_exercise_item(exercise, progress)
    if exercise.is_teacher_made:
        return ListEntry(item, exercise.summary, picture="", label=exercise.short)
    idea = find_topic_for_exercise(exercise.id)
    after = f" It follows the lesson “{idea.title}”." if idea else ""
    return ListEntry(item, exercise.summary + after, picture=exercise.id)
