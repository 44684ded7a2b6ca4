"""The course's routes: the map, the lists, the review of missed questions, and the posts that record progress.

An `Idea` is a lesson's entry in the course, and a *path* is a list of them (`exercises/course/`). A `Standing`
is the part of a learner's progress that is about the course. `learner.py` loads and saves it.
"""

from itertools import chain
from typing import NamedTuple

from flask import Blueprint, Response, abort, redirect, render_template, request, url_for
from werkzeug.wrappers import Response as BaseResponse

from exercises.course import (
    COURSE,
    IDEAS,
    MAX_OFFERED_GUESSES,
    OWN_QUEUE,
    PART_ONE_SKILLS,
    PATHS,
    PAY_ONCE,
    READ_AT_THE_END,
    REAL_PROCESSES_LESSON,
    WHOLE_COURSE,
    CourseStep,
    Idea,
    find_topic_for_exercise,
    get_part_title,
)
from exercises.course.pace import format_path_duration
from exercises.course.progress import (
    QUEUE_FEATURES,
    STORY,
    Progress,
    build_outlook,
    describe_passed_work,
    find_optional_exercise,
    find_readme,
    group_exercise_folders,
    list_finished_queue_features,
    list_passed_work,
    titled,
)
from exercises.grader import BadExerciseError
from exercises.grader.judging.catalogue import Exercise
from exercises.missions import MISSIONS
from exercises.stories import SCENARIOS
from webui.course import learner
from webui.course.map import (
    BEGUN,
    DONE,
    MapItem,
    build_exercise_item,
    build_lesson_item,
    build_rows_by_course_part,
    build_step_item,
    can_build,
    can_take,
    choose_build_it_link,
    exercise_address,
    get_thumbnail_name,
    has_editor_page,
    list_items_outside_path,
    load_exercises,
    load_teacher_exercises,
    own_queue_address,
    step_address,
)
from webui.course.questions import Question, find_question, list_missed_questions
from webui.middleware.failures import render_error_page
from webui.reading.prose import render_markdown

course = Blueprint("course", __name__)
course.add_app_template_global(titled)
course.add_app_template_global(can_take)
course.add_app_template_test(can_take)
course.add_app_template_global(step_address)
course.add_app_template_global(can_build)
course.add_app_template_global(has_editor_page)
course.add_app_template_global(own_queue_address)
course.add_app_template_global(exercise_address)
course.add_app_template_global(choose_build_it_link)
course.add_app_template_global(learner.lesson_address)
course.add_app_template_global(learner.other_lesson_address)
course.add_app_template_global(learner.prefers_notebooks)
course.add_app_template_global(learner.can_open_notebooks)


@course.app_errorhandler(BadExerciseError)
def _render_exercise_load_error(error: BadExerciseError) -> Response:
    return render_error_page(500, "An exercise can't be loaded", str(error))


@course.app_template_global()
def list_exercise_load_errors() -> list[str]:
    """Return an error message for each of a teacher's exercises that fails to load."""
    _working, problems = load_teacher_exercises()
    return problems


@course.app_template_global()
def lesson_title(name: str) -> str:
    """Return a lesson's title. `name` is the lesson's name, such as "zombies_and_fencing"."""
    return IDEAS[name].title


@course.app_template_global()
def exercise_title(name: str) -> str:
    """Return an exercise's title. `name` is the exercise's name, such as "newest_wins"."""
    return load_exercises()[name].title


@course.app_template_global()
def get_course_part_title(idea: Idea) -> str:
    """Return the title of the course part that contains this lesson on the learner's path."""
    return get_part_title(idea, learner.load_progress().course.chosen)


@course.app_template_global()
def list_further_reading() -> dict[str, str]:
    """Return the titles of the manual's pages that are recommended at the end of a path, by URL."""
    return {
        url_for("manual.page", name=file.removesuffix(".md")): title for file, title in READ_AT_THE_END.items()
    }


@course.app_template_global()
def next_step_address() -> str:
    """Return the URL of the learner's next step, or of the course map if their path is finished."""
    step = learner.build_next_steps().step
    return step_address(step) if step else url_for("course.home")


@course.app_template_global()
def next_lesson() -> Idea | None:
    """Return the learner's next step if it's a lesson."""
    step = learner.build_next_steps().step
    return step.idea if step and not step.exercise else None


@course.get("/course", strict_slashes=False)
def home() -> str:
    """Show the map of the learner's path, with a link to the next lesson or task."""
    return render_map(learner.load_progress())


def render_map(progress: Progress) -> str:
    """Render the course's map for a learner's progress, as HTML."""
    standing = progress.course
    rows = build_rows_by_course_part(progress)
    ahead = build_outlook(progress, sees_answers=not learner.is_shared_board())
    knows_the_work = ahead.ends_course and not learner.is_shared_board()
    return render_template(
        "course/home.html",
        standing=standing,
        paths=PATHS,
        whole_course=WHOLE_COURSE,
        part_one_skills=PART_ONE_SKILLS,
        format_path_duration=format_path_duration,
        parts=rows,
        beyond=list_items_outside_path(list(chain(*rows.values())), progress),
        ahead=ahead,
        following=build_step_item(ahead.step, progress) if ahead.step else None,
        offer=find_optional_exercise(progress, ahead.step),
        built=list_passed_work(progress) if knows_the_work else [],
        summary=describe_passed_work(progress) if knows_the_work else [],
        feats=list_finished_queue_features(progress),
        all_feats=QUEUE_FEATURES,
        readme=_render_readme(progress) if knows_the_work else "",
        last_lesson=IDEAS[REAL_PROCESSES_LESSON],
        answers=progress.path.parent.resolve(),
        missed=len(list_missed_questions(standing)),
        few=MAX_OFFERED_GUESSES,
        is_shared=learner.is_shared_board(),
        stories=len(SCENARIOS),
        missions=len(MISSIONS),
    )


def _render_readme(progress: Progress) -> str:
    """Return the README of the learner's project as HTML; empty if they have none."""
    readme = find_readme(progress)
    if readme is None:
        return ""
    try:
        return render_markdown(readme.read_text(encoding="utf-8-sig", errors="replace"))
    except OSError as error:
        return f"{readme.name} can't be read: {error.strerror}."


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


def _build_exercise_entry(exercise: Exercise, progress: Progress) -> ListEntry:
    item = build_exercise_item(exercise, progress)
    if exercise.is_teacher_made:
        return ListEntry(item, exercise.summary, picture="", label=exercise.short)
    idea = find_topic_for_exercise(exercise.id)
    after = f" It follows the lesson “{idea.title}”." if idea else ""
    return ListEntry(item, exercise.summary + after, picture=exercise.id)


@course.get("/review")
def review() -> str:
    """Ask the oldest missed question again. The query parameter `lesson` limits the review to one lesson."""
    return _render_review_page(answered=None, option="")


@course.post("/review/answer")
def answer() -> str:
    """Record the option that the learner chose in the review, and show the feedback."""
    question, option = _record_guess()
    return _render_review_page(question, option)


def _render_review_page(answered: Question | None, option: str) -> str:
    """Render the next question to review or, if one was just `answered` with `option`, its feedback."""
    standing = learner.load_progress().course
    idea = IDEAS.get(request.args.get("lesson", ""))
    left = list_missed_questions(standing)
    if idea:
        left = [question for question in left if question.name in standing.list_missed_questions(idea)]
    question = answered or next(iter(left), None)
    asked = request.args.get("asked", 0, type=int)  # questions answered in a row; the URL carries the count
    if answered:
        asked += 1
    return render_template(
        "course/review.html",
        question=question,
        option=option,
        left=len(left),
        asked=asked,
        few=MAX_OFFERED_GUESSES,
        place=_get_question_address(question) if question else "",
        lesson=idea.lesson if idea else None,
        prose=render_markdown,
    )


def _get_question_address(question: Question) -> str:
    """Return the address of the story or the lesson that asks a question."""
    kind, _, name = question.name.partition("/")
    if kind == STORY:
        return url_for("pages.scenario", name=name)
    return learner.lesson_address(kind)


@course.post("/progress/guess")
def guess() -> Response:
    """Record the learner's guess on a story's or a lesson's page."""
    _record_guess()
    return Response(status=204)


def _record_guess() -> tuple[Question, str]:
    """Record the form's guess, whose `option` is an index. Return the question and that option's text."""
    question = find_question(request.form.get("question", ""))
    index = request.form.get("option", type=int)
    if question is None or index is None or not 0 <= index < len(question.options):
        abort(422, "There is no such question or option. Reload the page.")
    option = question.options[index]
    with learner.edit_progress() as progress:
        progress.course.note_guess(question.name, is_right=option == question.answer)
    return question, option


@course.post("/progress/watched")
def watched() -> Response:
    """Record that the learner has watched a story far enough to see its question answered."""
    story = request.form.get("story", "")
    if story not in SCENARIOS:
        abort(422, "There is no such story.")
    with learner.edit_progress() as progress:
        progress.course.note_story_watched(story)
    return Response(status=204)


@course.post("/progress/finished")
def finished() -> BaseResponse:
    """Mark a lesson as finished, and redirect to the next step.

    The form names that step in its field `exercise`, `task` or `next`. Without any, redirect to the course map.
    """
    idea = IDEAS.get(request.form.get("lesson", ""))
    if idea is None:
        abort(422, "There is no such lesson.")
    learner.finish_lesson(idea)
    task = PAY_ONCE if request.form.get("task") == PAY_ONCE else request.form.get("task", type=int)
    name = request.form.get("exercise", OWN_QUEUE if task else "")
    if name in load_exercises():
        return redirect(step_address(CourseStep(idea, name, task)), 303)
    if following := IDEAS.get(request.form.get("next", "")):
        return redirect(url_for("texts.lesson", name=following.lesson), 303)
    return redirect(url_for("course.home"), 303)


@course.post("/progress/lessons")
def choose_lessons_form() -> Response:
    """Remember whether the learner has chosen to open a lesson as a page, or as a notebook."""
    form = request.form.get("as")
    if form not in {"page", "notebook"}:
        abort(422, "A lesson can only be opened as a page or as a notebook.")
    learner.save_lesson_format_preference(prefers_pages=form == "page")
    return Response(status=204)


@course.post("/progress/path")
def choose_path() -> BaseResponse:
    """Remember the path that the learner has chosen."""
    name = request.form.get("path", "")
    if name not in PATHS:
        abort(422, f"There is no such path. The paths are {', '.join(PATHS)}.")
    learner.choose_path(name)
    return redirect(url_for("course.home"), 303)
