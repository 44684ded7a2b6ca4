"""Packs the students' reports into the zip file that their course system takes back.

The readers in owners/ give each upload its `feedback_path`, and cite the system's rule for it.
"""

import io
import zipfile
from typing import NamedTuple

from exercises.classroom.formats.page import page
from exercises.classroom.grading.record import Course, Record

FEEDBACK = "feedback.zip"
UPLOAD_MENUS = {
    "Moodle": "Upload multiple feedback files in a zip",
    "Canvas": "Re-Upload Submissions",
    "Brightspace": "Add Feedback Files",
}


class Feedback(NamedTuple):
    """The zip file, how many students get a report from it, and why others with points don't, by label."""

    content: bytes
    students: int
    left: dict[str, str]


def pack_feedback(course: Course) -> Feedback:
    """Pack a report for each student who handed in work and whose points are final."""
    left = {}
    by_path: dict[str, list[Record]] = {}
    for record in course.records:
        if record.origin.feedback_path:
            by_path.setdefault(record.origin.feedback_path, []).append(record)
        elif record.has_work and record.final is not None:
            left[record.label] = f"no file of theirs came through {course.layout}"

    content = io.BytesIO()
    students = 0
    with zipfile.ZipFile(content, "w") as archive:
        for path, readers in by_path.items():
            # A whole group reads the one file, so it can't have points or a comment for one member.
            results = [
                (record.marks, record.comment, [grade.code for grade in record.grades]) for record in readers
            ]
            if results.count(results[0]) < len(results):
                left |= {record.label: "the results differ within their group" for record in readers}
            elif readers[0].final is not None and not any(record.not_uploaded for record in readers):
                report = page(readers[0], as_text=path.endswith(".txt"), for_group=len(readers) > 1)
                archive.writestr(zipfile.ZipInfo(path), report, zipfile.ZIP_DEFLATED)
                students += len(readers)
    return Feedback(content.getvalue(), students, left)
