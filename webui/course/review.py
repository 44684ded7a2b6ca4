"""Records a learner's guesses, and asks the missed questions again."""

from flask import Response, abort, render_template, request, url_for

from exercises.course import IDEAS, MAX_OFFERED_GUESSES
from exercises.course.progress import STORY
from webui.course import learner
from webui.course.blueprint import course
from webui.course.questions import Question, find_question, list_missed_questions
from webui.reading.prose import render_markdown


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
        left = [name for name in left if name in standing.list_missed_questions(idea)]
    question = answered or next(map(find_question, left), None)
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
