"""The course's blueprint, and the functions that any page's template can call to name or link its steps."""

from flask import Blueprint, Response, url_for

from exercises.course import IDEAS, READ_AT_THE_END, Idea, get_part_title
from exercises.course.progress import titled
from exercises.grader import BadExerciseError
from webui.course import learner
from webui.course.map import (
    can_build,
    can_take,
    choose_build_it_link,
    exercise_address,
    has_editor_page,
    load_exercises,
    load_teacher_exercises,
    own_queue_address,
    step_address,
)
from webui.middleware.failures import render_error_page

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
