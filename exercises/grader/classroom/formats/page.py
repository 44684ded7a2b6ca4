"""One learner's grades as a page: a single file without script, which any browser shows and prints.

Everything in it was written by somebody else, or quotes somebody: all of it is escaped, and a policy in the
page forbids it to load or run anything.
"""

import base64
import hashlib
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from html import escape
from pathlib import Path
from urllib.parse import quote

from exercises.grader.classroom.record import CheckMark, Course, Grade, Record
from exercises.grader.judging.records import Verdict

END = "</main>\n</body>\n</html>\n"
HEAD = """<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'sha256-{mark}'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>{title}</title>
<style>{style}</style>
</head>
<body>
<main>
"""
TABLE_HEAD = """<table>
<thead><tr><th scope="col">Exercise</th><th scope="col">File</th>
<th scope="col" class="number">Points</th><th scope="col" class="number">Of</th></tr></thead>
<tbody>
"""
TONES = {"good", "bad", "strong", "quiet"}


def page(record: Record) -> str:
    """Write one learner's page."""
    return "".join(_parts(record))


@cache
def _style() -> str:
    return (Path(__file__).parent / "page.css").read_text(encoding="utf-8")


def head(title: str) -> str:
    """Begin a page that may run nothing and load nothing; it has its own style."""
    style = _style()
    mark = base64.b64encode(hashlib.sha256(style.encode()).digest()).decode()
    return HEAD.format(mark=mark, title=escape(title), style=style)


def _parts(record: Record) -> Iterator[str]:
    learner = escape(record.label)
    yield head(f"{record.label}: {record.points} of {record.possible}")
    yield f'<h1>{learner}</h1>\n<p class="strong">{record.points} of {record.possible} points</p>\n'
    yield TABLE_HEAD
    for grade in record.grades:
        name = f'<a href="#{escape(grade.exercise)}">{escape(grade.short)} {escape(grade.title)}</a>'
        points = "not graded" if grade.problem else f"{grade.points}{'?' if grade.undecided else ''}"
        yield f'<tr><th scope="row">{name}</th><td>{escape(grade.file)}</td>'
        yield f'<td class="number">{points}</td><td class="number">{grade.possible}</td></tr>\n'
    yield "</tbody>\n</table>\n"
    yield _names("No answer found", record.missing)
    yield from _table(
        "Handed in, not graded", ("File", "Why"), ([*map(escape, one)] for one in record.not_graded)
    )
    for grade in record.grades:
        yield from _section(grade)
    yield END


def _section(grade: Grade) -> Iterator[str]:
    yield f'<section id="{escape(grade.exercise)}">\n<h2>{escape(grade.short)} {escape(grade.title)}</h2>\n'
    if grade.problem:
        yield f'<p class="bad">Not graded: {escape(grade.problem)}</p>\n</section>\n'
        return
    if grade.undecided:
        yield f'<p class="bad">Not all of it could be decided: {escape(grade.undecided)}</p>\n'
    yield from (f"<p>{escape(words)}</p>\n" for words in (grade.note, grade.flag) if words)
    yield "<pre>"
    for text, tone in grade.report:
        words = escape(text)
        yield f'<span class="{tone}">{words}</span>\n' if tone in TONES else f"{words}\n"
    yield "</pre>\n</section>\n"


BROKEN = {Verdict.FAIL, Verdict.STOPPED}
Answers = list[tuple[Record, Grade]]


def class_page(course: Course) -> str:
    """Write the page."""
    return "".join(_class_parts(course))


def _class_parts(course: Course) -> Iterator[str]:
    exercises = sorted({grade.exercise for record in course.records for grade in record.grades})
    nothing = [record.label for record in course.records if not record.grades]
    late = [f"{record.label}: {', '.join(record.late)}" for record in course.records if record.late]
    yield head("The class")
    yield f"<h1>The class</h1>\n<p>Learners: {len(course.records)}. Exercises: {len(exercises)}.</p>\n"
    yield _names("Handed in nothing that was recognised", nothing)
    yield _names("Late", late)
    yield from _table("Needs a look", ("Learner", "Why"), _to_decide(course))
    yield f'<p class="quiet">Hidden inputs are drawn from seed {course.seed}. To grade an answer with the same '
    yield f"ones again, after an appeal: <code>jobkit grade FOLDER --seed {course.seed}</code></p>\n"
    for name in exercises:
        answers = [(record, one) for record in course.records for one in record.grades if one.exercise == name]
        yield from _exercise(course, answers)
    yield END


def _exercise(course: Course, answers: Answers) -> Iterator[str]:
    first = answers[0][1]
    done = sum(grade.passed for _, grade in answers)
    handed_in = {record.label for record, _ in answers}
    yield f'<section id="{escape(first.exercise)}">\n<h2>{escape(first.short)} {escape(first.title)}</h2>\n'
    yield f"<p>{done} of {len(answers)} have passed it.</p>\n"
    yield _names("Nothing from", [one.label for one in course.records if one.label not in handed_in])
    yield from _table("Common mistakes", ("Mistake", "Learners", "Who"), _mistakes(course, answers))
    yield from _table("Stuck", ("Learner", "Points", "At"), _stuck(course, answers))
    yield from _table("Checks", ("Promise", "Pass", "Task"), _checks(answers))
    yield from _table("Similar answers", ("Learner", "Largely the same as"), _alike(course, answers))
    yield "</section>\n"


def _mistakes(course: Course, answers: Answers) -> Iterator[Sequence[str]]:
    """Each mistake that was named, the most common first."""
    who: dict[str, list[Record]] = {}
    for record, grade in answers:
        if grade.misconception:
            who.setdefault(grade.misconception, []).append(record)
    for title, records in sorted(who.items(), key=lambda one: (-len(one[1]), one[0])):
        yield escape(title), str(len(records)), _links(course, records)


def _stuck(course: Course, answers: Answers) -> Iterator[Sequence[str]]:
    """Who has not passed: at which task, and at which promise."""
    for record, grade in answers:
        if not grade.passed:
            yield _links(course, [record]), f"{grade.points} of {grade.possible}", escape(_where(grade))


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


def _checks(answers: Answers) -> Iterator[Sequence[str]]:
    """How many pass each check, in the order of the exercise."""
    marks: dict[str, list[CheckMark]] = {}
    for _, grade in answers:
        for check in grade.checks:
            marks.setdefault(check.name, []).append(check)
    for same in marks.values():
        passed = sum(check.verdict == Verdict.PASS for check in same)
        yield escape(same[0].promise), f"{passed} of {len(same)}", str(same[0].task)


def _alike(course: Course, answers: Answers) -> Iterator[Sequence[str]]:
    """Answers that are largely another's; of short ones that can be chance."""
    for record, grade in answers:
        if whose := course.similar.get(record.label, {}).get(grade.exercise):
            yield _links(course, [record]), escape(whose)


def _to_decide(course: Course) -> Iterator[Sequence[str]]:
    """Whose points can't be taken as they are, and why."""
    yield from (("unknown", escape(doubt)) for doubt in course.doubts)
    for record in course.records:
        grades = [
            f"{one.file}: {one.problem or one.undecided}" for one in (*record.problems, *record.undecided)
        ]
        yield from ((_links(course, [record]), escape(why)) for why in (*record.all_flags, *grades))


def _names(title: str, names: Sequence[str]) -> str:
    return f"<p><strong>{title}:</strong> {escape(', '.join(names))}</p>\n" if names else ""


def _links(course: Course, records: Iterable[Record]) -> str:
    return ", ".join(
        f'<a href="{quote(course.pages[one.label])}">{escape(one.label)}</a>'
        if one.label in course.pages
        else escape(one.label)
        for one in records
    )


def _table(title: str, columns: Sequence[str], rows: Iterable[Sequence[str]]) -> Iterator[str]:
    """Write a table of cells that are HTML already; nothing if it has no rows. A middle column is numbers."""
    rows = list(rows)
    if not rows:
        return
    kinds = ("", ' class="number"', "") if len(columns) == 3 else ("", "")  # noqa: PLR2004
    yield f"<h3>{title}</h3>\n<table>\n<thead><tr>"
    yield "".join(f'<th scope="col"{kind}>{one}</th>' for kind, one in zip(kinds, columns, strict=False))
    yield "</tr></thead>\n<tbody>\n"
    for row in rows:
        cells = "".join(f"<td{kind}>{cell}</td>" for kind, cell in zip(kinds, row, strict=False))
        yield f"<tr>{cells}</tr>\n"
    yield "</tbody>\n</table>\n"
