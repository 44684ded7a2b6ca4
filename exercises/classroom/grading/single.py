"""Grades one submission in its own process, which reads a request as JSON and writes the grade as JSON.

A grader that runs out of memory or hangs then affects no other submission. The answer runs in a further
process, so its prints can't mix with the grade. The request holds the submission's content,
so an isolated grader needs no access to the class's files.

worker_pool.py starts this module. A grade can carry three texts for the teacher: a `note` says what was done to
grade it, a `flag` asks for a decision, and a `problem` says why it couldn't be graded.
"""

import base64
import hashlib
import json
import re
import sys
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path, PurePosixPath
from typing import NamedTuple, TypedDict

from exercises.classroom.answer_code.answer_cells import CellAnswer, Notebook, join_sources
from exercises.classroom.answer_code.cell_choice import choose_answer
from exercises.classroom.answer_code.cells import BadNotebookError
from exercises.classroom.answer_code.magics import (
    EXPORTED_NOTEBOOK_REASON,
    convert_cell_to_python,
    is_exported_notebook,
    strip_magics,
)
from exercises.classroom.answer_code.other_cells import (
    extend_with_other_cells,
    find_misplaced_answer_cell,
    is_patched_by_later_cell,
    join_other_cells,
)
from exercises.classroom.answer_code.required_code import (
    has_starter_shape,
    list_required_functions,
    list_required_names,
)
from exercises.classroom.answer_code.trimming import SILENT_PRINT, blank_unneeded_statements
from exercises.classroom.downloads.download import is_notebook
from exercises.classroom.downloads.spelling import fold_to_alnum, normalize_spaces
from exercises.classroom.grading.assigned_tasks import format_tasks_label, narrow_to_tasks
from exercises.classroom.grading.failure_causes import (
    describe_costly_slip,
    describe_load_failure,
    describe_missing_dependency,
    describe_why_code_never_ran,
)
from exercises.classroom.grading.from_result import build_grade, redact_hidden_checks
from exercises.classroom.grading.record import Grade, build_error_grade
from exercises.classroom.learner_work.answer_files import read_python_source
from exercises.classroom.owners.brightspace_layout import BRIGHTSPACE_NAME
from exercises.classroom.owners.layouts import BLACKBOARD_NAME, CANVAS_NAME, MOODLE_NAME
from exercises.grader.judging import provenance, runner
from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.answers import EncodingError, source_of
from exercises.grader.judging.catalogue import Exercise, load, scale_time_limits
from exercises.grader.judging.copies import dump_normalized_tree
from exercises.grader.judging.records import Result, Verdict
from exercises.grader.judging.stubs import find_last_started_task, is_copy_without_new_methods

READY = "ready"
UNCHANGED_STARTER_NOTE = "The file is the unchanged starter code."
ONLY_A_COPY_NOTE = "The file has the code from the previous part, but no new method or argument."


class GradingRequest(TypedDict):
    """The JSON that this process reads from its standard input."""

    file: str  # the submission's path in the download
    content: str  # its bytes, in base64
    helpers: dict[str, str]  # the learner's modules that it imports, in base64, by their paths
    exercise: str  # the exercise's folder
    tasks: list[int]  # the numbers of those to grade; empty for all
    patience: int  # the factor for the exercise's time limits
    seed: int


def grade(
    exercise: Exercise,
    file: PurePosixPath,
    content: bytes,
    seed: int,
    helpers: Mapping[str, bytes] | None = None,
) -> Grade:
    """Grade one file or notebook.

    Args:
        exercise: The exercise that it answers.
        file: Its path in the download; shown, never opened.
        content: Its bytes.
        seed: The seed for hidden inputs and for the answer's random numbers.
        helpers: The learner's modules that it imports, by their paths.
    """
    name = _read_own_file_name(file)
    helper_code = [
        (path, read_python_source(PurePosixPath(path), text)) for path, text in (helpers or {}).items()
    ]
    text = read_python_source(file, content)
    try:
        notebook = Notebook(exercise, content) if is_notebook(file.name) else None
        script = "" if notebook else strip_magics(source_of(content))
        modules = {path: source_of(module, path) for path, module in (helpers or {}).items()}
    except (BadNotebookError, EncodingError) as problem:
        made = build_error_grade(exercise, name, str(problem))
    else:
        grader = _Grader(exercise, PurePosixPath(name), seed, modules)
        version = grader.grade_notebook(notebook) if notebook else grader.grade_script(script)
        made = grader.explain(version)
        if notebook:
            text = version.text
    # A notebook's JSON can hold half of a surrogate pair, which no page can.
    code = [(name, text.encode("utf-8", "replace").decode()), *helper_code]
    return replace(made, file=str(file), code=tuple((path, source) for path, source in code if source))


def _read_own_file_name(file: PurePosixPath) -> str:
    """Return a file's name without what a course system has put before it, such as a student's name."""
    for pattern in (MOODLE_NAME, BLACKBOARD_NAME, BRIGHTSPACE_NAME, CANVAS_NAME):
        if match := pattern.fullmatch(normalize_spaces(file.name)):
            return match["file"] or file.name
    return file.name


@dataclass(frozen=True, slots=True)
class _Version:
    """One graded version of a submission's code.

    `source` has run. `text` has the same lines as the student wrote them. The other texts are a `Grade`'s.
    """

    result: Result
    source: str
    text: str
    likeness: str = ""
    note: str = ""
    flag: str = ""
    problem: str = ""

    @property
    def points(self) -> int:
        return 0 if self.problem else self.result.points


class _NotebookOrigin(NamedTuple):
    """The notebook and the answer cell that a piece of code comes from."""

    notebook: Notebook
    answer: CellAnswer


@dataclass(slots=True)
class _Grader:
    """Grades versions of one submission's code, all with the same seed and helper modules.

    Results are cached, so no version runs twice.
    """

    exercise: Exercise
    file: PurePosixPath
    seed: int
    modules: Mapping[str, str]
    _results: dict[str, Result] = field(default_factory=dict)

    def explain(self, version: _Version) -> Grade:
        """Return the grade of the version that counts, with its report."""
        exercise = self.exercise
        flag = version.flag
        if version.problem:
            made = build_error_grade(exercise, str(self.file), version.problem)
        else:
            made = build_grade(version.result, exercise, Answer(version.source, self.file, self.modules))
            if not flag and version.likeness:  # the starter has none
                flag = describe_costly_slip(
                    version.result, exercise, join_sources([version.source, *self.modules.values()])
                )
        return replace(made, likeness=version.likeness, note=version.note, flag=flag)

    def grade_script(self, source: str) -> _Version:
        """Grade the text of a .py file."""
        script_grade = self._grade_text(source, source, None)
        # The script can define the class too, but the answer that the learner checked is in the magic.
        if is_exported_notebook(source) and not script_grade.result.passed:
            return replace(
                script_grade, note="", flag=f"The answer in this file never ran: {EXPORTED_NOTEBOOK_REASON}."
            )
        return script_grade

    def grade_notebook(self, notebook: Notebook) -> _Version:
        """Grade each answer in a notebook, and return the grade of the answer that counts."""
        grades = {answer: self._grade_with_other_cells(notebook, answer) for answer in notebook.answers}
        points = {answer: grade.points for answer, grade in grades.items()}
        never_ran = [
            answer for answer, grade in grades.items() if grade.problem or (grade.flag and not grade.points)
        ]
        choice = choose_answer(notebook, points, never_ran)

        chosen = grades[choice.answer]
        if chosen.note in {UNCHANGED_STARTER_NOTE, ONLY_A_COPY_NOTE} and (
            cell := find_misplaced_answer_cell(notebook)
        ):
            kind = ", which is a Markdown cell and not code" if cell.kind == "markdown" else ""
            return replace(chosen, flag=f"{chosen.note} The answer may be in cell {cell.number}{kind}.")
        return replace(chosen, note=f"{choice.note} {chosen.note}".strip(), flag=choice.flag or chosen.flag)

    def _grade_with_other_cells(self, notebook: Notebook, answer: CellAnswer) -> _Version:
        """Grade a notebook's answer both alone and together with the cells that extend it.

        Return the combined grade if it's higher. On a tie, return it only if one of those cells modifies the
        answer's class.
        """
        origin = _NotebookOrigin(notebook, answer)
        is_one_cell = answer.source == convert_cell_to_python(answer.cell.text)
        text = answer.cell.text if is_one_cell else answer.source
        alone = self._grade_text(answer.source, text, origin)
        extended = extend_with_other_cells(notebook, answer)
        has_patch = is_patched_by_later_cell(notebook, answer)
        if extended is None or (alone.result.passed and not has_patch):
            return alone

        added_lines = extended.removesuffix(SILENT_PRINT).split("\n")[text.count("\n") + 1 :]
        whole = self._grade_text(extended, "\n".join([text, *added_lines]), origin)
        if whole.points > alone.points:
            return replace(
                whole,
                note=whole.note or "The answer was graded together with the later cells that continue it.",
            )
        if not has_patch:
            return alone
        # A patch is part of the answer. If it makes the answer worse, the teacher decides.
        if whole.problem or whole.points < alone.points:
            outcome = "doesn't run" if whole.problem else f"gets {whole.points}"
            flag = f"The answer cell gets {alone.points} points, but with the later cells it {outcome}."
            return replace(alone, flag=flag)
        return whole

    def _grade_text(self, source: str, text: str, origin: _NotebookOrigin | None) -> _Version:
        """Grade an answer's source, and retry with a repaired version if it can't run.

        The repair removes unneeded code, or adds the notebook cells that the answer needs.

        The retry counts only if it earns more points. `origin` is None for a .py file.
        """
        exercise = self.exercise
        for code in (source, *self.modules.values()):
            if objection := provenance.find_borrowed_code(exercise, code):
                # `runner.run` would give 0 points for this. As a problem, it reaches the teacher.
                return _Version(Result(exercise.id, str(self.file), ()), source, text, problem=objection[0])

        source, note = _alias_misspelled_names(exercise, source)
        version = _Version(self._run_checks(source), source, text, note=note)
        repaired = self._grade_repaired_version(version, origin)
        if repaired and repaired.points > version.points:
            version = repaired

        if origin and (error := _describe_error_of_cell_alone(version.result, origin)):
            problem = f"The answer cell doesn't run by itself, so try the notebook in Jupyter. {error}"
            return replace(version, note="", problem=problem)

        return self._add_remarks(version, source)

    def _add_remarks(self, version: _Version, source: str) -> _Version:
        """Add a note, and a flag for the teacher if the points may be unfair. `source` is without a repair."""
        exercise = self.exercise
        result = version.result
        visible = redact_hidden_checks(result, exercise)  # students can read these remarks
        note = version.note
        flag = describe_missing_dependency(result, visible)
        if not result.points and has_starter_shape(exercise, source):
            note = UNCHANGED_STARTER_NOTE
        elif not result.points and is_copy_without_new_methods(exercise, source):
            note = ONLY_A_COPY_NOTE
        elif _implements_only_earlier_tasks(exercise, source, result):
            note = f"The code doesn't implement {format_tasks_label(exercise.only_tasks)} yet."
        elif not flag and not result.points:
            flag = describe_why_code_never_ran(result, visible)
        if not note and describe_load_failure(result):
            note = visible.checks[0].reason
        return replace(version, likeness=hash_code_structure(exercise, source), note=note, flag=flag)

    def _grade_repaired_version(self, version: _Version, origin: _NotebookOrigin | None) -> _Version | None:
        """Grade a repaired version of the code if the answer failed to run to its end, or else return None."""
        failure = describe_load_failure(version.result)
        verdicts = {check.verdict for check in version.result.checks}
        text = version.text
        if origin and _describe_error_of_cell_alone(version.result, origin):
            note = "The answer was graded together with the code that it needs from the notebook's other cells."
            source = text = join_sources([join_other_cells(origin.notebook, origin.answer), version.source])
        elif failure or verdicts & {Verdict.STOPPED, Verdict.INCONCLUSIVE}:
            source = version.source.replace("\u00a0", " ")  # a pasted no-break space is a syntax error
            how = (
                "without its print calls and the code around the answer"
                if source == version.source
                else "with non-breaking spaces replaced by normal spaces"
            )
            note = f"Graded {how}. As handed in: {failure or 'It was stopped.'}"
        else:
            return None
        source = blank_unneeded_statements(self.exercise, source)
        return _Version(self._run_checks(source), source, text, note=note)

    def _run_checks(self, source: str) -> Result:
        if source not in self._results:
            content = source.encode("utf-8", "replace")
            self._results[source] = runner.run(
                self.exercise, content, self.file, seed=self.seed, helpers=self.modules
            )
        return self._results[source]


def _implements_only_earlier_tasks(exercise: Exercise, source: str, result: Result) -> bool:
    """Return whether an answer implements only tasks that come before the assigned ones.

    Such an answer gets 0 points without being flagged, as the starter code does.
    """
    if not exercise.only_tasks or not list_required_functions(exercise, source):
        return False
    # A check that is worth 0 points can pass without its task's code.
    verdicts = {check.verdict for check in result.checks}
    is_unwritten = not result.points and verdicts <= {Verdict.PASS, Verdict.NOT_ATTEMPTED, Verdict.SKIPPED}
    return is_unwritten and find_last_started_task(exercise, source) < exercise.only_tasks[0]


def _alias_misspelled_names(exercise: Exercise, source: str) -> tuple[str, str]:
    """Add an alias for each required name that is misspelled, like `Waitingroom` or `waiting_room`.

    Return the new source and a note for the teacher.
    """
    own_names = re.findall(r"(?m)^(?:class|def) +(\w+)", source)
    by_letters = {fold_to_alnum(name): name for name in own_names}

    notes = []
    for wanted in list_required_names(exercise):
        is_there = wanted in own_names or re.search(rf"(?m)^{wanted} *=", source)
        if not is_there and (misspelled := by_letters.get(fold_to_alnum(wanted))):
            source += f"\n{wanted} = {misspelled}\n"
            notes.append(f"The student's {misspelled} was graded as if it were named {wanted}.")
    return source, " ".join(notes)


def _describe_error_of_cell_alone(result: Result, origin: _NotebookOrigin) -> str:
    """Return the error from running a notebook's answer cell without the other cells, or "".

    Only a failure to load counts, or a `NameError` for a name that another cell defines.
    """
    for check in result.checks:
        missing = re.search(r"NameError: name '(\w+)'", check.got)
        if missing and _defines_global_name(join_other_cells(origin.notebook, origin.answer), missing[1]):
            return check.got
    return describe_load_failure(result) if result.checks[0].verdict is Verdict.FAIL else ""


def _defines_global_name(code: str, name: str) -> bool:
    """Return whether code imports, defines or assigns a name at its top level."""
    imports = rf"(?:from .*)?import .*\b{name}\b"
    defines = rf"(?:def|class) {name}\b"
    assigns = rf"{name}\b.*="
    return bool(re.search(rf"(?m)^(?:{imports}|{defines}|{assigns})", code))


def hash_code_structure(exercise: Exercise, source: str) -> str:
    """Return a hash that is equal for texts that differ only in names, comments and layout."""
    shape = dump_normalized_tree(source)
    if shape is None or has_starter_shape(exercise, source):
        return ""
    return hashlib.sha256(str(shape).encode()).hexdigest()[:16]


def main() -> None:
    """Read one grading request from standard input, and write its grade to standard output.

    If the input is empty, print `READY` to show that a grader process can start.
    """
    received = sys.stdin.buffer.read()
    if not received:
        sys.stdout.buffer.write(READY.encode())
        return
    request: GradingRequest = json.loads(received)
    exercise = narrow_to_tasks(load(Path(request["exercise"])), request["tasks"])
    result = grade(
        exercise=scale_time_limits(exercise, request["patience"]),
        file=PurePosixPath(request["file"]),
        content=base64.b64decode(request["content"]),
        seed=request["seed"],
        helpers={name: base64.b64decode(text) for name, text in request["helpers"].items()},
    )
    sys.stdout.buffer.write(json.dumps(asdict(result)).encode())


if __name__ == "__main__":
    main()
