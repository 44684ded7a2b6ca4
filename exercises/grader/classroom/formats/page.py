"""Renders the HTML pages of results, for a learner and for the class. Each is one file without scripts.

They quote learners' names and code. So the templates escape everything, and each page's content security
policy forbids loading or running anything.
"""

import base64
import hashlib
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

from exercises.grader.classroom.record import CheckMark, Course, Grade, Record
from exercises.grader.judging.records import Verdict

if TYPE_CHECKING:
    from jinja2 import Environment

BROKEN = {Verdict.FAIL, Verdict.STOPPED}
Answers = list[tuple[Record, Grade]]
Links = list[tuple[str, str]]
"""Learners' names, each with the file of their page; "" if they have none."""
Row = Sequence[str | Links]


def page(record: Record) -> str:
    """Return the HTML page with one learner's grades."""
    return _templates().get_template("learner.html").render(record=record)


def class_page(course: Course) -> str:
    """Return the HTML page with the whole class's results."""
    by_exercise: dict[str, Answers] = {}
    for record in course.records:
        for grade in record.grades:
            by_exercise.setdefault(grade.exercise, []).append((record, grade))

    template = _templates().get_template("class.html")
    return template.render(
        course=course,
        late=[f"{record.label}: {', '.join(record.late)}" for record in course.records if record.late],
        to_decide=list(_to_decide(course)),
        exercises=[_exercise(course, name, by_exercise[name]) for name in sorted(by_exercise)],
    )


@cache
def _templates() -> "Environment":
    import jinja2  # noqa: PLC0415  the autograder has only Python's own library

    folder = Path(__file__).parent
    style = (folder / "page.css").read_text(encoding="utf-8")
    templates = jinja2.Environment(
        loader=jinja2.FileSystemLoader(folder),
        autoescape=True,
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    templates.globals |= {
        "style": style,
        "style_hash": base64.b64encode(hashlib.sha256(style.encode()).digest()).decode(),
    }
    return templates


def _exercise(course: Course, name: str, answers: Answers) -> dict[str, object]:
    """Return what the class's page shows about one exercise."""
    _, first_grade = answers[0]
    handed_in = {record.label for record, _ in answers}
    return {
        "first": first_grade,
        "answers": len(answers),
        "passed": sum(grade.passed for _, grade in answers),
        "missing": [record.label for record in course.records if record.label not in handed_in],
        "mistakes": list(_mistakes(course, answers)),
        "stuck": list(_stuck(course, answers)),
        "checks": list(_checks(answers)),
        "alike": list(_alike(course, name)),
    }


def _mistakes(course: Course, answers: Answers) -> Iterator[Row]:
    """Yield a table row for each diagnosed mistake, with who made it, the most common first."""
    who: dict[str, list[Record]] = {}
    for record, grade in answers:
        if grade.misconception:
            who.setdefault(grade.misconception, []).append(record)
    for title in sorted(who, key=lambda title: (-len(who[title]), title)):
        yield title, str(len(who[title])), _links(course, who[title])


def _stuck(course: Course, answers: Answers) -> Iterator[Row]:
    """Yield a table row for each learner who hasn't passed, with their points and first failing check."""
    for record, grade in answers:
        if not grade.passed:
            yield _links(course, [record]), f"{grade.points} of {grade.possible}", _where(grade)


def _where(grade: Grade) -> str:
    if grade.problem:
        return f"Not graded: {grade.problem}"
    broken = next((check for check in grade.checks if check.verdict in BROKEN), None)
    if broken is not None:
        return f"Task {broken.task}: {broken.promise}"
    if grade.undecided:
        return grade.undecided
    to_write = next((check for check in grade.checks if check.verdict == Verdict.NOT_ATTEMPTED), None)
    return f"Task {to_write.task} is still to write." if to_write else ""


def _checks(answers: Answers) -> Iterator[Row]:
    """Yield a table row for each check, with how many learners pass it."""
    marks: dict[str, list[CheckMark]] = {}
    for _, grade in answers:
        for check in grade.checks:
            marks.setdefault(check.name, []).append(check)
    for same in marks.values():
        passed = sum(check.verdict == Verdict.PASS for check in same)
        yield same[0].promise, f"{passed} of {len(same)}", str(same[0].task)


def _alike(course: Course, exercise_id: str) -> Iterator[Row]:
    """Yield a table row for each group of similar answers."""
    for group in course.groups.get(exercise_id, ()):
        links = [(label, course.pages.get(label, "")) for label in group.learners]
        yield links, "the kit's solution" if group.has_the_kits else "each other"


def _to_decide(course: Course) -> Iterator[Row]:
    """Yield a table row for each problem that needs the teacher's look: the learner, and the reason."""
    yield from (("unknown", doubt) for doubt in course.doubts)
    for record in course.records:
        links = _links(course, [record])
        for flag in record.all_flags:
            yield links, flag
        for grade in (*record.problems, *record.undecided):
            yield links, f"{grade.file}: {grade.problem or grade.undecided}"


def _links(course: Course, records: Iterable[Record]) -> Links:
    return [(record.label, course.pages.get(record.label, "")) for record in records]
