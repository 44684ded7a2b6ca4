r"""Writes a class's results to a folder, each file atomically.

A folder that contains unrelated files is rejected. These files are written:

class.html  grades.json  grades.csv  grades.xlsx  junit.xml    the class
gradebook.csv                                                  with --gradebook
learners/ada.json  learners/ada.html                           one learner
gradescope/ada/results.json  github/ada.json  github/ada.output
"""

import json
import re
from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

from exercises.grader import ExerciseError
from exercises.grader.classroom.formats.autograders import format_gradescope_json
from exercises.grader.classroom.formats.github import format_github_json, format_step_output
from exercises.grader.classroom.formats.junit import format_junit_xml
from exercises.grader.classroom.formats.page import page, render_class_page
from exercises.grader.classroom.formats.table import build_workbook, table
from exercises.grader.classroom.grading.record import VERSION, Course, Record, translate_leading_exercise
from exercises.system.files import make_private_folder, read_bytes_with_retry, write_whole

GRADES_JSON = "grades.json"  # it also marks a folder as one that an earlier run wrote
RESERVED = re.compile(r"(?i)(con|prn|aux|nul|com\d|lpt\d)(\..*)?")  # device names on Windows
NOT_IN_NAMES = re.compile(r'[<>:"/\\|?*%\x00-\x1f]')
MAX_NAME_CHARS = 80
MAX_NAME_BYTES = 200  # many file systems allow 255, and a number and an extension are added later


FORMATS = ("json", "csv", "html", "junit", "gradescope", "github")


@dataclass(slots=True)
class ResultsFolder:
    """The results folder of one run.

    `names` are the learners' file names, `formats` says which files to write. JSON is always written.
    `assignment` is like "your_own_queue tasks 1-3" in a run with --tasks, and otherwise empty.
    """

    folder: Path
    names: dict[str, str]
    formats: Collection[str] = FORMATS
    assignment: str = ""
    written: set[Path] = field(default_factory=set)

    def prepare(self) -> None:
        """Create the results folder, or check that an earlier run wrote the existing one.

        Raises:
            ExerciseError: The folder holds files that no earlier run wrote, or the grades for other tasks.
            OSError: The folder can't be created or written to.
        """
        make_private_folder(self.folder)
        if any(self.folder.iterdir()) and not (self.folder / GRADES_JSON).is_file():
            raise ExerciseError(
                f"{self.folder} already contains other files. Choose an empty or new folder with --out."
            )
        if not (self.folder / GRADES_JSON).exists():
            # Written first, so that a rerun accepts a half-filled folder.
            self._write(GRADES_JSON, self._format_grades_json(Course(records=())))
        elif (earlier := self._read_earlier_assignment()) != self.assignment:
            raise ExerciseError(
                f"{self.folder} already contains the grades for {earlier or 'whole exercises'}. To keep them, "
                "choose a different folder with --out."
            )

    def _read_earlier_assignment(self) -> str:
        with suppress(ValueError, KeyError, TypeError):
            saved = json.loads(read_bytes_with_retry(self.folder / GRADES_JSON))
            return translate_leading_exercise(str(saved["assignment"]))
        return ""

    def write_learner_files(self, record: Record) -> None:
        """Write one learner's result files, in each chosen format."""
        name = self.names[record.label]
        self._write(f"learners/{name}.json", json.dumps(record.as_json(), indent=2, ensure_ascii=False) + "\n")
        if "html" in self.formats:
            self._write(f"learners/{name}.html", page(record))
        if "gradescope" in self.formats:
            self._write(f"gradescope/{name}/results.json", format_gradescope_json(record))
        if "github" in self.formats:
            result = format_github_json(record)
            self._write(f"github/{name}.json", result)
            self._write(f"github/{name}.output", format_step_output(result))

    def write_class_files(self, course: Course) -> None:
        """Write the result files that cover the whole class, in each chosen format."""
        self._write(GRADES_JSON, self._format_grades_json(course))
        if "csv" in self.formats:
            text = table(course.records, course.exercises, course.similar, course.maximum, course.tasks)
            self._write("grades.csv", text)
            self._write("grades.xlsx", build_workbook(course))
        if "html" in self.formats:
            pages = {label: f"learners/{name}.html" for label, name in self.names.items()}
            self._write("class.html", render_class_page(replace(course, pages=pages)))
        if "junit" in self.formats:
            self._write("junit.xml", format_junit_xml(course.records))

    def list_stale_files(self) -> list[Path]:
        """Return the files that an earlier run wrote and this run didn't, which may be out of date."""
        existing = set(self.folder.glob("gradebook.csv"))
        for subfolder in ("learners", "gradescope", "github"):
            existing.update(path for path in (self.folder / subfolder).rglob("*") if path.is_file())
        return sorted(existing - self.written)

    def _format_grades_json(self, course: Course) -> str:
        results = {
            "version": VERSION,
            "seed": course.seed,
            "learners": [record.as_json() for record in course.records],
            "similar": course.similar,
            "doubts": course.doubts,
        }
        if self.assignment:
            results["assignment"] = self.assignment
        return json.dumps(results, indent=2, ensure_ascii=False) + "\n"

    def _write(self, relative_path: str, content: str | bytes) -> None:
        path = self.folder / relative_path
        write_whole(path, content)
        self.written.add(path)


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
