"""The course's home page, which shows the map of the learner's path.

A *path* is a list of lessons (`exercises/course/`). A `Standing` is the part of a learner's progress that is
about the course. `learner.py` loads and saves it.
"""

from itertools import chain

from flask import render_template

from exercises.course import (
    IDEAS,
    MAX_OFFERED_GUESSES,
    PART_ONE_SKILLS,
    PATHS,
    REAL_PROCESSES_LESSON,
    WHOLE_COURSE,
)
from exercises.course.pace import format_path_duration
from exercises.course.progress import (
    QUEUE_FEATURES,
    Progress,
    build_outlook,
    describe_passed_work,
    find_optional_exercise,
    find_readme,
    list_finished_queue_features,
    list_passed_work,
)
from exercises.missions import MISSIONS
from exercises.stories import SCENARIOS
from webui.course import learner
from webui.course.blueprint import course
from webui.course.map import build_rows_by_course_part, build_step_item, list_items_outside_path
from webui.course.questions import list_missed_questions
from webui.reading.prose import render_markdown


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
