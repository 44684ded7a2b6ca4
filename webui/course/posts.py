"""The posts that record what a learner has watched, finished and chosen."""

from flask import Response, abort, redirect, request, url_for
from werkzeug.wrappers import Response as BaseResponse

from exercises.course import IDEAS, OWN_QUEUE, PATHS, PAY_ONCE, CourseStep
from exercises.stories import SCENARIOS
from webui.course import learner
from webui.course.blueprint import course
from webui.course.map import load_exercises, step_address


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
