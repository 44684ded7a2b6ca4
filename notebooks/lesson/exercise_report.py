"""Renders the check's report below an `%%exercise` cell, with a Hint button or the next step.

`magic.py` shows a `FailedCheck`, or what `build_success_report` returns. `progress.py` uses the links at a
lesson's end too.
"""

import re
import time
from collections.abc import Callable, Sequence
from html import escape
from pathlib import Path
from typing import Any

from exercises.course import OWN_QUEUE, PART_TWO, READ_AT_THE_END, WHOLE_COURSE, Idea, idea_for_task
from exercises.course.progress import Outlook, Progress, after_pass
from exercises.grader import shorten_exercise_id
from exercises.grader.judging.answers import find_exercise_notebook, find_lessons_around
from exercises.grader.judging.catalogue import Exercise, folders, get_exercise_id
from exercises.grader.lines import Line
from exercises.grader.reports import Feedback
from jobqueue.display.svg import tag
from jobqueue.installation import with_programs
from jobqueue.wording import capitalised
from lesson.display import PRE, Shown, card, coloured, render_scroll_into_view
from lesson.kernel import widgets_work
from lesson.references import read_more
from lesson.widgets import show_widget
from lesson.workplace import build_notebook_address

_ADDRESS = re.compile(r"(?:http:/|(?<=: ))/(?:[\w.:/?=@%~-]|&amp;)+")  # or a path below Jupyter's address
_NEW_TASK_ADVICE = (
    "Add this task to your code, and run the cell again. To try the example, paste it into another cell."
)


def render_markdown(markdown: str) -> str:
    """Return a task's Markdown as HTML."""
    from markdown_it import MarkdownIt  # noqa: PLC0415 - slow to load, and only exercises need it

    options = {"html": False, "highlight": lambda code, language, _: _render_code_block(code, language)}
    return str(MarkdownIt("commonmark", options).enable("table").render(with_programs(markdown)))


def _render_code_block(source: str, language: str) -> str:
    html = coloured(source, language) if language in {"python", "sql"} else escape(source)
    return tag("pre", raw=html, style=f"{PRE};margin:8px 0;font-size:12px")


def _render_collapsible(title: str, html: str) -> str:
    return tag("details", raw=tag("summary", title, style="cursor:pointer") + html, style="max-width:800px")


def join_report_lines(lines: Sequence[Line]) -> str:
    """Return a report's lines as plain text."""
    return "".join(f"{line.text}\n" for line in lines)


def render_listing(text: str, report: Sequence[Line] = (), closing: str = "") -> str:
    """Return `text`, a report's lines and `closing` as one HTML `<pre>` block, with clickable links."""
    html = escape(text)
    for line in report:
        row = escape(line.text)
        if line.tone == "link":
            row = _ADDRESS.sub(r'<a href="\g<0>" target="_blank" rel="noopener">\g<0></a>', row)
        html += f"{row}\n"
    html += escape(closing)
    return tag(
        "pre", raw=html, style=f"{PRE};font-size:12px;word-break:normal", cls="tex2jax_ignore mathjax_ignore"
    )


class CheckReport(Shown):
    """A check's report on an answer, as a cell's output.

    Its metadata records when the cell ran, so that `jobkit grade` can find the newest answer.
    """

    def __init__(self, html: str, text: str) -> None:
        super().__init__(html, text)
        self.metadata = {"jobkit": {"ran_at": time.time_ns() // 1_000_000}}

    def _repr_mimebundle_(self, **_: object) -> tuple[dict[str, str], dict[str, Any]]:
        return {"text/html": self.html, "text/plain": self.text}, self.metadata


class FailedCheck(CheckReport):
    """The report on an answer that isn't right yet.

    Args:
        notes: messages to show above the report.
        feedback: the report.
        short: the exercise's short name, such as "newest_wins".
        hint: reveals the next hint, and returns it together with the earlier ones.
        task: the current task's Markdown, if the exercise is shown task by task. Only a new task is expanded.
        lesson: the lesson to read before a new task.
        pay_once: a report line that suggests doing the course step "Pay once" before that lesson.
    """

    def __init__(
        self,
        notes: str,
        feedback: Feedback,
        short: str,
        hint: Callable[[], str],
        task: str = "",
        *,
        lesson: Idea | None = None,
        pay_once: Line | None = None,
    ) -> None:
        self._hint = hint
        self._links = ""
        plain_text = notes + join_report_lines(feedback.lines)
        if task and feedback.task_done:
            done, points = feedback.task_done
            self._report = card([tag("b", done.text), tag("div", points.text)], right=True)
            if notes or feedback.report:
                self._report += card([render_listing(notes, feedback.report)], right=False)
            self._report += card([render_markdown(f"{task}\n\n{_NEW_TASK_ADVICE}")])
            if steps := _list_steps_before_task(pay_once, lesson):
                self._links = card([step.html for step in steps])
                plain_text += "".join(f"{step.text}\n\n" for step in steps)
            plain_text += f"{task}\n\n{_NEW_TASK_ADVICE}"
        else:
            closing = "Change the cell, and run it again."
            plain_text += closing
            self._report = card([render_listing(notes, feedback.lines, closing)], right=False)
            if task:
                self._report += _render_collapsible("Read the task again", render_markdown(task))
        advice = f"For a hint, run this in another cell: !jobkit hint {short}"
        super().__init__(self._links + self._report + render_listing(advice), f"{plain_text} {advice}")

    def _ipython_display_(self) -> None:
        from IPython.display import display  # noqa: PLC0415 - only a notebook calls this

        if not widgets_work():
            display({"text/html": self.html, "text/plain": self.text}, metadata=self.metadata, raw=True)
            return
        import ipywidgets  # noqa: PLC0415 - the lessons work without it

        scroll = render_scroll_into_view()
        still = Shown(self.html.removeprefix(self._links), self.text)
        if self._links:  # inside a widget, a link to a notebook would reload JupyterLab
            display({"text/html": scroll + self._links}, raw=True)
            scroll = ""
        # A widget's HTML lacks the class that gives headings, lists and code their usual look.
        report = ipywidgets.HTML(scroll + tag("div", raw=self._report, cls="jp-RenderedHTMLCommon"))
        button = ipywidgets.Button(description="Hint")
        hints = ipywidgets.HTML()

        def show_next_hint(_: object) -> None:
            hints.value = card([render_listing(self._hint())])

        button.on_click(show_next_hint)
        show_widget(ipywidgets.VBox([report, button, hints]), still, self.metadata)


def _list_steps_before_task(pay_once: Line | None, lesson: Idea | None) -> list[Shown]:
    """Return links to the course steps that the learner should do before a new task.

    These are the step called "Pay once" and then a lesson. Each is left out if its argument is None.
    """
    steps = []
    if pay_once:
        steps.append(Shown(render_listing("", [pay_once]), pay_once.text))
    if lesson:
        lead = "After that" if pay_once else "Next"
        link = _build_lesson_link(lesson)
        closing = "Then come back for the task below."
        steps.append(
            Shown(tag("div", raw=f"{lead}: {link.html}. {closing}"), f"{lead}: {link.text}. {closing}")
        )
    return steps


def build_collapsed_report(notes: str, feedback: Feedback, task: str) -> Shown:
    """Return a check's report in collapsed form.

    Use it when the exercise's page is pinned beside the notebook, and already shows the task and the checks.
    """
    message = "Saved. The pinned page shows your task and its checks."
    details = _render_collapsible(
        "Show the report and the current task here", render_listing("", feedback.lines) + render_markdown(task)
    )
    parts = [render_listing(notes) if notes else "", tag("div", message), details]
    return CheckReport(card(parts), f"{notes}{join_report_lines(feedback.lines)}{message}")


def build_success_report(notes: str, feedback: Feedback, done: Exercise, work: Path) -> Shown:
    """Return the report on a correct answer, with a link to the next step.

    `work` is the folder that contains `answers/`.
    """
    progress = Progress.read(work)
    step = _build_next_step_message(done, progress)
    parts = [render_listing(notes, feedback.lines)]
    plain_text = notes + join_report_lines(feedback.lines)
    if done.id == OWN_QUEUE:  # that exercise's report ends with a single next step
        if progress.is_at_last_step() and not any(line.tone == "link" for line in feedback.lines):  # no board
            link = _build_lesson_link(idea_for_task(1, PART_TWO))
            step = Shown(f"Continue to part two: {link.html}", f"Continue to part two: {link.text}")
    elif not done.is_handout:
        parts.append(
            _render_collapsible(
                "Compare your code with the exercise's solution",
                _render_code_block(done.text("solution.py"), "python"),
            )
        )
        plain_text += f"Compare your code with the exercise's solution: !jobkit solution {done.short}\n"
    html = render_scroll_into_view() + card([*parts, tag("div", raw=step.html)], right=True)
    return CheckReport(html, plain_text + step.text)


def _build_next_step_message(done: Exercise, progress: Progress) -> Shown:
    """Return a link to the next open exercise, after a link to the lesson that comes before it.

    If the learning path is finished, return a message that says so instead.
    """
    following = after_pass(progress, done)
    if following.finished_path:
        return build_path_done_message(following.finished_path)
    links = []
    if idea := following.lesson:
        links.append(_build_lesson_link(idea))
    if following.exercise:
        links.append(exercise_link(following.exercise))
    if not links:
        return Shown(escape(following.closing_words), following.closing_words)
    html = ", and then ".join(link.html for link in links)
    text = ", and then ".join(link.text for link in links)
    return Shown(f"Next: {html}", f"Next: {text}")


def build_path_done_message(outlook: Outlook) -> Shown:
    """Return a message that a shortcut is done, with the skills gained and how to take the course."""
    parts = [build_skills_message(outlook.path.name, outlook.path.can_now), read_more(READ_AT_THE_END)]
    if outlook.offers_course:
        advice = f'To continue with the rest of the course, run lesson.course("{WHOLE_COURSE}") in a new cell.'
        parts.append(Shown(tag("div", advice), advice))
    return Shown("".join(part.html for part in parts), "\n".join(part.text for part in parts))


def build_skills_message(finished: str, skills: Sequence[str]) -> Shown:
    """Return a message that names what the learner has finished, and lists what they can do now."""
    head = f"You've finished {finished}. You can now:"
    items = tag("ul", raw="".join(tag("li", skill) for skill in skills), style="margin:4px 0")
    return Shown(tag("b", head) + items, "\n".join([head, *(f"- {skill}" for skill in skills)]))


def exercise_link(name: str) -> Shown:
    """Return a link to an exercise's notebook.

    If the lessons' folder has no such notebook, return instructions for starting the exercise in a cell.
    """
    short = shorten_exercise_id(name)
    folder = next((path for path in folders() if shorten_exercise_id(get_exercise_id(path)) == short), None)
    if folder is None:
        raise LookupError(f'there is no exercise {name!r}. A name looks like "newest_wins"')
    title = (folder / "task.md").read_text(encoding="utf-8").partition("\n")[0].lstrip("# ")
    if notebook := find_exercise_notebook(find_lessons_around(Path.cwd()), get_exercise_id(folder)):
        topic = title.partition(": ")[2] or title  # a teacher's heading can begin with the id
        return Shown(_render_notebook_link(capitalised(topic), notebook), title)
    text = f"{title}. To begin, run this in an empty cell: %%exercise {short}"
    return Shown(escape(text), text)


def _build_lesson_link(idea: Idea) -> Shown:
    link = _render_notebook_link(idea.title, f"{idea.notebook}.ipynb")
    return Shown(link, f"the lesson “{idea.title}”")


def _render_notebook_link(label: str, notebook: str) -> str:
    return tag("a", raw=tag("b", label), href=build_notebook_address(notebook))
