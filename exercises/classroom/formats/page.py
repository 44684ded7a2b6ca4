"""Renders the HTML result pages for each learner and for the class.

Each page is one file without scripts. The pages quote learners' names and code, so the templates escape
everything, and each page's content security policy forbids loading or running anything.

A `Course` has a `Record` for each learner, and that has a `Grade` for each exercise that they handed in.
A learner's `label` is their name, made unique. The teacher has to review four things:

    flag       a question about one learner's work, such as which file counts
    doubt      a question that belongs to no learner
    problem    why an answer couldn't be graded
    undecided  a sentence about the checks that neither passed nor failed
"""

import base64
import hashlib
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from itertools import dropwhile, takewhile
from pathlib import Path
from typing import TYPE_CHECKING, Literal, NamedTuple

from exercises.classroom.downloads.exercise_names import build_exercise_sort_key
from exercises.classroom.grading.record import (
    BROKEN,
    UNDECIDED,
    CheckMark,
    Course,
    Grade,
    Record,
    format_points,
)
from exercises.classroom.grading.similarity import KIT
from exercises.grader.judging.records import Verdict
from exercises.syntax import split_lines

if TYPE_CHECKING:
    from jinja2 import Environment


class LearnerLink(NamedTuple):
    """A learner's name and the path of their result page, which is "" if they have no page."""

    name: str
    page: str


Row = Sequence[str | list[LearnerLink]]
"""The cells of one row for the macro `table` in parts.html. class.html has each table's headings."""


class LearnerGrade(NamedTuple):
    """A learner, and their grade for one exercise."""

    record: Record
    grade: Grade


TaskCellState = Literal["full", "partial", "zero"]


class TaskCell(NamedTuple):
    """A table cell with a learner's points for one task.

    `state` is the name of a class in page.css.
    """

    points: str
    state: TaskCellState


class GridRow(NamedTuple):
    """A learner's row in the table of points by task.

    If the row has no `cells`, `remark` gives the reason.
    """

    learner: LearnerLink
    cells: Sequence[TaskCell] = ()
    total: int = 0
    remark: str = ""


@dataclass(frozen=True, slots=True)
class ExerciseSection:
    """The data that class.html shows about one exercise."""

    id: str
    heading: str
    answer_count: int
    passed_count: int
    missing: list[str]  # the names of the learners who didn't hand it in
    tasks: dict[int, int]  # the possible points of each, by its number
    grid: list[GridRow]
    mistakes: list[Row]  # the mistake's title, how many made it, and who
    not_passed: list[Row]  # the learner, their points, and the first thing that's missing
    checks: list[Row]  # the check's promise, how many pass it, and its task
    similar: list[Row]  # the learners, and what their answers resemble
    not_compared: list[str]  # the names of the learners whose answers weren't compared


def page(record: Record, *, as_text: bool = False, for_group: bool = False) -> str:
    """Return one learner's report, which is theirs to read, as an HTML page or as plain text."""
    template = _load_templates().get_template("learner.txt" if as_text else "learner.html")
    return template.render(
        record=record, name="Your group" if for_group else record.roster_name or record.learner
    )


def render_class_page(course: Course) -> str:
    """Return the HTML page with the whole class's results."""
    by_exercise: dict[str, list[LearnerGrade]] = {}
    for record in course.records:
        for grade in record.grades:
            by_exercise.setdefault(grade.exercise, []).append(LearnerGrade(record, grade))

    template = _load_templates().get_template("class.html")
    return template.render(
        course=course,
        final=[_build_final_points_row(course, record) for record in course.records if record.marks],
        absent=_list_non_submitter_names(record for record in course.records if not record.grades),
        late=[f"{record.full_name}: {', '.join(record.late)}" for record in course.records if record.late],
        to_decide=list(_build_review_rows(course)),
        exercises=[
            _build_exercise_section(course, by_exercise[exercise_id])
            for exercise_id in sorted(by_exercise, key=build_exercise_sort_key)
        ],
    )


@cache
def _load_templates() -> "Environment":
    import jinja2  # noqa: PLC0415  the autograder has only Python's own library

    folder = Path(__file__).parent
    style = (folder / "page.css").read_text(encoding="utf-8")
    templates = jinja2.Environment(
        loader=jinja2.FileSystemLoader(folder),
        autoescape=jinja2.select_autoescape(),
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    templates.filters |= {"points": format_points, "numbered": _number_lines}
    templates.globals |= {
        "style": style,
        # The content security policy in base.html allows only the style sheet with this hash.
        "style_hash": base64.b64encode(hashlib.sha256(style.encode()).digest()).decode(),
    }
    return templates


def _number_lines(code: str) -> str:
    return "\n".join(
        f"{number:>4}  {line}".rstrip() for number, line in enumerate(split_lines(code.rstrip()), 1)
    )


def _build_exercise_section(course: Course, answers: list[LearnerGrade]) -> ExerciseSection:
    """Summarize the answers to one exercise for the class's page.

    `answers` must not be empty.
    """
    any_grade = answers[0].grade
    labels = {answer.record.label for answer in answers}
    tasks = _sum_points_by_task(next((grade.checks for _, grade in answers if not grade.problem), ()))
    not_compared = set(course.not_compared.get(any_grade.exercise, ()))
    return ExerciseSection(
        id=any_grade.exercise,
        heading=f"{any_grade.short}: {any_grade.title}",
        answer_count=len(answers),
        passed_count=len([answer for answer in answers if answer.grade.passed]),
        missing=_list_non_submitter_names(record for record in course.records if record.label not in labels),
        tasks=tasks,
        grid=[_build_grid_row(course, record, any_grade.exercise, tasks) for record in course.records],
        mistakes=list(_build_mistake_rows(course, answers)),
        not_passed=list(_build_not_passed_rows(course, answers)),
        checks=list(_build_pass_rate_rows(answers)),
        similar=list(_build_similarity_rows(course, any_grade.exercise)),
        not_compared=[record.full_name for record, _ in answers if record.label in not_compared],
    )


def _list_non_submitter_names(records: Iterable[Record]) -> list[str]:
    """Return the names to list as having handed in nothing, given the records of learners without grades.

    A learner who is flagged for review and has ungraded files is left out, because the answer may be in one of
    those files.
    """
    return [record.full_name for record in records if not (record.not_graded and record.flags)]


def _sum_points_by_task(checks: Iterable[CheckMark]) -> dict[int, int]:
    possible: Counter[int] = Counter()
    for check in checks:
        possible[check.task] += check.points
    return dict(sorted(possible.items()))


def _build_grid_row(course: Course, record: Record, exercise_id: str, tasks: Mapping[int, int]) -> GridRow:
    [learner] = _build_learner_links(course, [record])
    remark = "flagged for review" if record.needs_review else ""
    grade = next((grade for grade in record.grades if grade.exercise == exercise_id), None)
    if grade is None or grade.problem:
        return GridRow(learner, remark=remark or "no answer")
    cells = [_build_task_cell(grade, task, possible) for task, possible in tasks.items()]
    return GridRow(learner, cells, grade.points, remark)


def _build_task_cell(grade: Grade, task: int, possible: int) -> TaskCell:
    earned = grade.sum_task_points(task)
    if any(check.verdict in UNDECIDED for check in grade.checks if check.task == task):
        return TaskCell(f"{earned}?", "partial")
    if earned == possible:
        return TaskCell(str(earned), "full")
    return TaskCell(str(earned), "partial" if earned else "zero")


def _build_mistake_rows(course: Course, answers: list[LearnerGrade]) -> Iterator[Row]:
    """Yield a table row for each diagnosed mistake, with who made it, the most common first."""
    records_by_mistake: dict[str, list[Record]] = {}
    for record, grade in answers:
        if grade.misconception:
            records_by_mistake.setdefault(grade.misconception, []).append(record)
    for title in sorted(records_by_mistake, key=lambda title: (-len(records_by_mistake[title]), title)):
        records = records_by_mistake[title]
        yield title, str(len(records)), _build_learner_links(course, records)


def _build_not_passed_rows(course: Course, answers: list[LearnerGrade]) -> Iterator[Row]:
    """Yield a table row for each learner who hasn't passed, with their points and first failing check."""
    for record, grade in answers:
        if not grade.passed:
            yield (
                _build_learner_links(course, [record]),
                f"{grade.points} of {grade.possible}",
                _describe_first_failure(grade),
            )


def _describe_first_failure(grade: Grade) -> str:
    if grade.problem:
        return f"Not graded: {grade.problem}"
    broken = next((check for check in grade.checks if check.verdict in BROKEN), None)
    if broken is not None:
        return _read_headline(grade) or f"Task {broken.task}: {broken.promise}"
    if grade.undecided_message:
        return grade.undecided_message
    to_write = next((check for check in grade.checks if check.verdict == Verdict.NOT_ATTEMPTED), None)
    return f"Task {to_write.task} isn't finished." if to_write else ""


def _read_headline(grade: Grade) -> str:
    """Return the first sentences of the report's explanation, which are its first lines in red."""
    lines = dropwhile(lambda line: line[1] != "bad", grade.report)
    return " ".join(text.strip() for text, _ in takewhile(lambda line: line[1] == "bad", lines))


def _build_pass_rate_rows(answers: list[LearnerGrade]) -> Iterator[Row]:
    """Yield a table row for each check, with how many learners pass it."""
    marks_by_check: dict[str, list[CheckMark]] = {}
    for _, grade in answers:
        for check in grade.checks:
            marks_by_check.setdefault(check.name, []).append(check)
    for marks in marks_by_check.values():
        passed = [mark for mark in marks if mark.verdict == Verdict.PASS]
        yield marks[0].promise, f"{len(passed)} of {len(marks)}", str(marks[0].task)


def _build_similarity_rows(course: Course, exercise_id: str) -> Iterator[Row]:
    """Yield a table row for each group of similar answers."""
    names = {record.label: record.full_name for record in course.records}
    for group in course.groups.get(exercise_id, ()):
        links = [LearnerLink(names.get(label, label), course.pages.get(label, "")) for label in group.learners]
        yield links, KIT if group.has_the_kits else "each other"


def _build_review_rows(course: Course) -> Iterator[Row]:
    """Yield a table row with the learner and the reason for each problem that the teacher must review."""
    yield from (("", doubt) for doubt in course.doubts)
    for record in course.records:
        if record.needs_review:
            headlines = [_read_headline(grade) for grade in record.grades if grade.flag and grade.points]
            yield _build_learner_links(course, [record]), " ".join([*record.doubts, *headlines])


def _build_final_points_row(course: Course, record: Record) -> Row:
    remarks = [f"Late: {', '.join(record.late)}."] if record.late else []
    if not record.has_work:
        remarks.append("Handed in nothing.")
    remarks.append(record.comment)
    if record.is_settled:
        remarks += [f"Settled: {doubt}" for doubt in record.doubts]
    if record.needs_review or record.not_uploaded:
        remarks.append(f"Not in the gradebook: {record.not_uploaded or 'flagged for review'}")
    links = _build_learner_links(course, [record])
    return links, format_points(record.computed), format_points(record.final), " ".join(remarks)


def _build_learner_links(course: Course, records: Iterable[Record]) -> list[LearnerLink]:
    return [LearnerLink(record.full_name, course.pages.get(record.label, "")) for record in records]
