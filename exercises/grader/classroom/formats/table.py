"""The results of a class as one table (CSV and Excel), and as JUnit XML for build servers.

Source of the XML: the schema that Jenkins reads (testsuites, testsuite, testcase; failure, error and skipped).
"""

import csv
import io
import re
from collections.abc import Iterator, Mapping, Sequence
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from exercises.grader.classroom.file_names import short_name
from exercises.grader.classroom.record import CheckMark, Course, Grade, Record, scaled
from exercises.grader.judging.records import Verdict

FORMULA = ("=", "+", "-", "@", "\t", "\r")  # what a spreadsheet would take for one, and run
REMARKS = ("problems", "undecided", "not counted", "late", "id", "notes", "similar to")


def table(
    records: Sequence[Record],
    assigned: Sequence[str] = (),
    similar: Mapping[str, Mapping[str, str]] | None = None,
    maximum: float | None = None,
) -> str:
    """Return the class's grades as CSV. It has no byte order mark, so Excel would misread its accents."""
    written = io.StringIO()
    writer = csv.writer(written, lineterminator="\n")
    for row in _rows(records, assigned, similar or {}, maximum):
        writer.writerow(harmless(value) if isinstance(value, str) else value for value in row)
    return written.getvalue()


def workbook(course: Course) -> bytes:
    """Return the class's grades as an .xlsx file. Points are numbers; all else is text, never a formula."""
    from openpyxl import Workbook  # noqa: PLC0415  the autograder has only Python's own library

    book = Workbook()
    sheet = book.active
    sheet.title = "Grades"
    sheet.freeze_panes = "B2"
    sheet.column_dimensions["A"].width = 28

    for number, row in enumerate(_rows(course.records, course.exercises, course.similar, course.maximum), 1):
        for place, value in enumerate(row, 1):
            if not isinstance(value, str):
                sheet.cell(number, place, value)
            elif value:
                cell = sheet.cell(number, place, NOT_IN_XML.sub("\ufffd", value))
                cell.data_type = "s"  # a string, even if it starts with =
                cell.number_format = "@"  # and still one after the teacher edits it

    written = io.BytesIO()
    book.save(written)
    return written.getvalue()


def _rows(
    records: Sequence[Record],
    assigned: Sequence[str],
    similar: Mapping[str, Mapping[str, str]],
    maximum: float | None,
) -> Iterator[list[str | float]]:
    """Yield the headings, then for each learner the sum, the possible points, each exercise and the remarks."""
    exercise_ids = set(assigned)
    for record in records:
        exercise_ids.update(grade.exercise for grade in record.grades)
    exercises = sorted(exercise_ids)

    headings: list[str | float] = ["learner", "points", "possible", *exercises, *REMARKS]
    if maximum:
        headings.append(f"scaled to {maximum:g}")
    yield headings

    for record in records:
        by_exercise = {grade.exercise: grade for grade in record.grades}
        remarks = _remarks(record, similar.get(record.label, {}))
        row: list[str | float] = [record.learner, record.points, record.possible]
        row += [_cell(by_exercise.get(name)) for name in exercises]
        row += ["; ".join(remarks[heading]) for heading in REMARKS]
        if maximum:
            is_final = record.grades and not record.needs_a_look
            row.append(float(scaled(record.points, record.possible, maximum)) if is_final else "")
        yield row


def _remarks(record: Record, similar: Mapping[str, str]) -> dict[str, Sequence[str]]:
    """Return a learner's remarks for each heading in `REMARKS`."""
    return {
        "problems": [f"{grade.file}: {grade.problem}" for grade in record.problems] + record.all_flags,
        "undecided": [f"{grade.file}: {grade.undecided}" for grade in record.undecided],
        "not counted": [f"{file}: {why}" for file, why in record.not_graded] or record.older,
        "late": record.late,
        "id": [record.id],
        "notes": [f"{grade.file}: {grade.note}" for grade in record.grades if grade.note],
        "similar to": [f"{short_name(exercise)}: {whose}" for exercise, whose in similar.items()],
    }


def _cell(grade: Grade | None) -> str | int:
    if grade is None:
        return ""
    return "not graded" if grade.problem else grade.points


def harmless(text: str) -> str:
    """Keep a spreadsheet from running a text as a formula.

    >>> harmless("=1+1"), harmless("ada")
    ("'=1+1", 'ada')
    """
    return f"'{text}" if text.startswith(FORMULA) else text


NOT_IN_XML = re.compile("[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")
KINDS = {
    Verdict.FAIL: "failure",
    Verdict.STOPPED: "failure",
    Verdict.NOT_ATTEMPTED: "failure",
    Verdict.INCONCLUSIVE: "error",
    Verdict.GRADER_FAULT: "error",
    Verdict.SKIPPED: "skipped",
}


def junit(records: Sequence[Record]) -> str:
    """Return the class's results as JUnit XML: a test suite for each grade, a test case for each check."""
    root = Element("testsuites", name="jobkit")
    for record in records:
        for grade in record.grades:
            _suite(root, record.label, grade)
    for count in ("tests", "failures", "errors", "skipped"):
        root.set(count, str(sum(int(suite.get(count, "0")) for suite in root)))
    indent(root)
    return '<?xml version="1.0" encoding="UTF-8"?>\n' + tostring(root, encoding="unicode") + "\n"


def _suite(root: Element, learner: str, grade: Grade) -> None:
    suite = SubElement(root, "testsuite", name=in_xml(f"{learner} {grade.exercise}"))
    if grade.problem:
        case = SubElement(suite, "testcase", classname=in_xml(f"{learner}.{grade.exercise}"), name="graded")
        SubElement(case, "error", message=in_xml(grade.problem)).text = in_xml(grade.file)
    for check in grade.checks:
        _case(suite, f"{learner}.{grade.exercise}", check)

    suite.set("tests", str(len(suite)))
    for attribute, tag in (("failures", "failure"), ("errors", "error"), ("skipped", "skipped")):
        suite.set(attribute, str(len(suite.findall(f"testcase/{tag}"))))


def _case(suite: Element, learner: str, check: CheckMark) -> None:
    case = SubElement(suite, "testcase", classname=in_xml(learner), name=check.name)
    if check.verdict in KINDS:
        tag = KINDS[Verdict(check.verdict)]
        part = SubElement(case, tag, message=in_xml(check.finding[0] if check.finding else check.promise))
        if tag != "skipped":
            part.set("type", check.verdict)
            part.text = in_xml("\n".join(check.finding))


def in_xml(text: str) -> str:
    r"""Replace the characters that XML forbids by backslash escapes.

    >>> in_xml("a\x00b")
    'a\\x00b'
    """
    return NOT_IN_XML.sub(lambda found: found[0].encode("unicode_escape").decode(), text)
