"""Builds every file of a class's results from one `Course`, so that they all agree.

class.html  grades.json  grades.csv  grades.xlsx  junit.xml    the class
learners/ada.json  learners/ada.html                           one learner
gradescope/ada/results.json  github/ada.json  github/ada.output
"""

import json
import re
from collections.abc import Collection, Sequence
from dataclasses import replace

from exercises.classroom.formats.autograders import format_gradescope_json
from exercises.classroom.formats.github import format_github_json, format_step_output
from exercises.classroom.formats.junit import format_junit_xml
from exercises.classroom.formats.page import page, render_class_page
from exercises.classroom.formats.table import build_workbook, table
from exercises.classroom.grading.record import Course

GRADES_JSON = "grades.json"  # the next run starts from this file
GRADEBOOK = "gradebook.csv"
FORMATS = ("json", "csv", "html", "junit", "gradescope", "github")
RESERVED = re.compile(r"(?i)(con|prn|aux|nul|com\d|lpt\d)(\..*)?")  # device names on Windows
NOT_IN_NAMES = re.compile(r'[<>:"/\\|?*%\x00-\x1f]')
MAX_NAME_CHARS = 80
MAX_NAME_BYTES = 200  # many file systems allow 255, and a number and an extension are added later


def build_result_files(course: Course, formats: Collection[str]) -> dict[str, bytes]:
    """Return the content of each file by its path in the folder. JSON is written whatever `formats` says."""
    records = [record for record in course.records if record.has_work or record.is_settled or record.comment]
    names = assign_file_names([record.label for record in records])
    texts = {GRADES_JSON: _format_json(course.as_json())}
    for record in records:
        name = names[record.label]
        texts[f"learners/{name}.json"] = _format_json(record.as_json())
        if "html" in formats:
            texts[f"learners/{name}.html"] = page(record)
        if "gradescope" in formats:
            without_flags = replace(record, flags=())  # the student reads this, and a flag can name a classmate
            texts[f"gradescope/{name}/results.json"] = format_gradescope_json(without_flags)
        if "github" in formats:
            result = format_github_json(record)
            texts[f"github/{name}.json"] = result
            texts[f"github/{name}.output"] = format_step_output(result)

    if "html" in formats:
        pages = {label: f"learners/{name}.html" for label, name in names.items()}
        texts["class.html"] = render_class_page(replace(course, pages=pages))
    if "junit" in formats:
        texts["junit.xml"] = format_junit_xml(course.records)
    files = {name: text.encode() for name, text in texts.items()}
    if "csv" in formats:
        files |= {"grades.csv": table(course).encode(), "grades.xlsx": build_workbook(course)}
    return files


def _format_json(value: object) -> str:
    return json.dumps(value, indent=2, ensure_ascii=False) + "\n"


def assign_file_names(learners: Sequence[str]) -> dict[str, str]:
    """Give each learner a file name that is valid on every system, and unique even if case is ignored.

    >>> assign_file_names(["ada", "Ada", "a/b", "con", "Zoë."])
    {'ada': 'ada', 'Ada': 'Ada-2', 'a/b': 'a_b', 'con': '_con', 'Zoë.': 'Zoë_'}
    """
    names: dict[str, str] = {}
    taken: set[str] = set()
    for learner in learners:
        name = stem = _sanitize_file_name(learner)
        number = 1
        while name.casefold() in taken:
            number += 1
            name = f"{stem}-{number}"
        taken.add(name.casefold())
        names[learner] = name
    return names


def _sanitize_file_name(learner: str) -> str:
    name = NOT_IN_NAMES.sub("_", learner)[:MAX_NAME_CHARS]
    name = name.encode()[:MAX_NAME_BYTES].decode(errors="ignore")  # the cut can split a character
    # A dot at the start hides a file, and Windows drops dots and spaces at the end.
    name = re.sub(r"[. ]+$|^[. ]+", lambda found: "_" * len(found[0]), name) or "_"
    return f"_{name}" if RESERVED.fullmatch(name) else name
