"""Renders an exercise's text and a report's sentences as HTML."""

import re
from functools import lru_cache

from markupsafe import Markup, escape

from exercises.checking import CheckedAnswer, Verdict
from exercises.grader.judging.catalogue import Exercise
from exercises.grader.reports import read_last_step_text, read_rules, read_shared_sections
from jobqueue.display.markup import excerpt
from jobqueue.installation import with_programs
from webui.reading.prose import render_markdown

_BACKTICKS = re.compile(r"`([^`\n]+)`")
_RECORD = re.compile(r"(\bJob\(id='\w+'), [^()]*\)")
_html = lru_cache(maxsize=64)(render_markdown)  # a scene shows its text five times a second


def render_task_rules(exercise: Exercise, task: int, checked: CheckedAnswer | None) -> Markup:
    """Return a task's text as HTML, without its example.

    If the reported check has stopped at an unimplemented method, the rule for that method is highlighted.
    """
    html = _html(with_programs(read_rules(exercise, task)))
    check = checked.result.reported_check if checked else None
    if check is None or check.line is None or check.verdict is not Verdict.NOT_ATTEMPTED:
        return html
    name = Markup("<code>{}</code>").format(check.line.function)
    return html.replace(Markup("<li>") + name, Markup('<li class="run">') + name)


def render_pay_once_rules(exercise: Exercise) -> Markup:
    """Return the instructions of the step "Pay once" as HTML.

    Their last paragraph is left out, because it says where to find this page.
    """
    text, _, _where = read_last_step_text(exercise).rpartition("\n\n")
    return _html(text)


def render_shared_rules(exercise: Exercise) -> Markup:
    """Return the rules that apply to all tasks, as HTML.

    The result is empty if the page shows the exercise's whole text anyway.
    """
    return _html(with_programs(read_shared_sections(exercise)) if exercise.task_by_task else "")


def render_run_instruction(*, in_cell: bool) -> Markup:
    """Return the phrase that tells the learner how to check an edit, such as "press Run", as HTML.

    On a page without the editor, the style sheet shows the span of the class `elsewhere` instead.
    """
    if in_cell:
        return Markup("run your cell")
    return Markup('<span class="elsewhere">save</span><span class="here">press Run</span>')


def render_report_text(text: str, longest: int = 600) -> Markup:
    """Return a report's text as HTML.

    Text between backticks becomes code, and a job's record is shortened to its id.

    >>> print(render_report_text("Job(id='J1', type='mail', status=<PENDING: 1>) is not in `line`"))
    Job(id=&#39;J1&#39;, ...) is not in <code>line</code>
    """
    text = excerpt(_RECORD.sub(r"\1, ...)", text), longest)
    return Markup(_BACKTICKS.sub(r"<code>\1</code>", str(escape(text))))  # noqa: S704 - it's escaped
