"""Writes a class's results as JUnit XML, with a test suite per grade and a test case per check.

Source: the schema that Jenkins reads (testsuites, testsuite, testcase; failure, error and skipped).
"""

import re
from collections.abc import Sequence
from xml.etree.ElementTree import Element, SubElement, indent, tostring

from exercises.classroom.grading.record import CheckMark, Grade, Record
from exercises.grader.judging.records import Verdict

NOT_IN_XML = re.compile("[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")
# The element that goes into a test case, by the check's verdict. A check that passes has none.
TAGS = {
    Verdict.FAIL: "failure",
    Verdict.STOPPED: "failure",
    Verdict.NOT_ATTEMPTED: "failure",
    Verdict.INCONCLUSIVE: "error",
    Verdict.GRADER_FAULT: "error",
    Verdict.SKIPPED: "skipped",
}
# The attributes of a suite that count those elements.
COUNT_ATTRIBUTES = {"failure": "failures", "error": "errors", "skipped": "skipped"}


def format_junit_xml(records: Sequence[Record]) -> str:
    """Return the XML document for these learners."""
    root = Element("testsuites", name="jobkit")
    for record in records:
        root.extend([_build_test_suite(record.label, grade) for grade in record.grades])
    _set_test_count_attributes(root)
    indent(root)
    return '<?xml version="1.0" encoding="UTF-8"?>\n' + tostring(root, encoding="unicode") + "\n"


def _build_test_suite(learner: str, grade: Grade) -> Element:
    suite = Element("testsuite", name=escape_invalid_xml(f"{learner} {grade.exercise}"))
    classname = escape_invalid_xml(f"{learner}.{grade.exercise}")
    if grade.problem:  # it has no checks, so one test case carries the problem
        case = SubElement(suite, "testcase", classname=classname, name="graded")
        error = SubElement(case, "error", message=escape_invalid_xml(grade.problem))
        error.text = escape_invalid_xml(grade.file)
    suite.extend([_build_test_case(classname, check) for check in grade.checks])
    _set_test_count_attributes(suite)
    return suite


def _build_test_case(classname: str, check: CheckMark) -> Element:
    case = Element("testcase", classname=classname, name=check.name)
    if check.verdict in TAGS:
        tag = TAGS[Verdict(check.verdict)]
        outcome = SubElement(
            case, tag, message=escape_invalid_xml(check.finding[0] if check.finding else check.promise)
        )
        if tag != "skipped":
            outcome.set("type", check.verdict)
            outcome.text = escape_invalid_xml("\n".join(check.finding))
    return case


def _set_test_count_attributes(element: Element) -> None:
    """Set an XML element's attributes that count its test cases, in total and by outcome."""
    element.set("tests", str(len(element.findall(".//testcase"))))
    for tag, attribute in COUNT_ATTRIBUTES.items():
        element.set(attribute, str(len(element.findall(f".//testcase/{tag}"))))


def escape_invalid_xml(text: str) -> str:
    r"""Replace the characters that XML forbids by backslash escapes.

    >>> escape_invalid_xml("a\x00b")
    'a\\x00b'
    """
    return NOT_IN_XML.sub(lambda found: found[0].encode("unicode_escape").decode(), text)
