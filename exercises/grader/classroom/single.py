"""Grades one submission in its own process, which reads a request as JSON and writes the grade as JSON.

A grader that runs out of memory or hangs then affects no other submission. The answer runs in a further
process, so its prints can't mix with the grade. The request holds the submission's content,
so an isolated grader needs no access to the class's files.
"""

import base64
import hashlib
import json
import re
import sys
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path, PurePosixPath

from exercises.grader.classroom.answer_cells import Answer, Notebook, defined
from exercises.grader.classroom.cells import BadNotebookError, without_magics
from exercises.grader.classroom.download import is_notebook
from exercises.grader.classroom.file_names import letters
from exercises.grader.classroom.record import Grade, graded, ungraded
from exercises.grader.classroom.trimming import trimmed
from exercises.grader.judging import provenance, runner
from exercises.grader.judging.answers import source_of
from exercises.grader.judging.catalogue import Exercise, load, patient
from exercises.grader.judging.records import Result, Verdict

READY = "ready"
UNTOUCHED = "It's the untouched starter."
NOT_THERE = re.compile(r"(ModuleNotFoundError|ImportError|FileNotFoundError): .*|AttributeError: module .*")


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
    try:
        notebook = Notebook(exercise, content) if is_notebook(file.name) else None
        script = "" if notebook else without_magics(source_of(content))
        modules = {name: source_of(text) for name, text in (helpers or {}).items()}
    except BadNotebookError as problem:
        return ungraded(exercise, str(file), str(problem))
    except ValueError as problem:
        return ungraded(exercise, str(file), f"Python can't read it as text: {problem}")
    grader = _Grader(exercise, file, seed, modules)
    return grader.of_notebook(notebook) if notebook else grader.of_text(script)


@dataclass(slots=True)
class _Grader:
    """Grades the texts of one submission, with the same seed and helper modules. It runs no text twice."""

    exercise: Exercise
    file: PurePosixPath
    seed: int
    modules: Mapping[str, str]
    _results: dict[str, Result] = field(default_factory=dict)

    def of_notebook(self, notebook: Notebook) -> Grade:
        """Grade each answer in a notebook, and return the grade of the one that counts."""
        grades = {answer: self._with_later_cells(notebook, answer) for answer in notebook.answers}
        never_ran = [answer for answer, one in grades.items() if one.problem or (one.flag and not one.points)]
        choice = notebook.choose({answer: one.points for answer, one in grades.items()}, never_ran)
        made = grades[choice.answer]
        if made.note == UNTOUCHED and (cell := notebook.stray_work()):
            kind = ", which is a Markdown cell and not code" if cell.kind == "markdown" else ""
            return replace(made, flag=f"{UNTOUCHED} The answer may be in cell {cell.number}{kind}.")
        return replace(made, note=f"{choice.note} {made.note}".strip(), flag=choice.flag or made.flag)

    def _with_later_cells(self, notebook: Notebook, answer: Answer) -> Grade:
        """Grade an answer alone, and with the cells that continue it. Those count if they earn more points."""
        alone = self.of_text(answer.source, (notebook, answer))
        continued = notebook.continued(answer)
        is_patched = notebook.is_patched(answer)
        if continued is None or (alone.passed and not is_patched):
            return alone
        whole = self.of_text(continued, (notebook, answer))
        if whole.points > alone.points:
            return replace(whole, note=whole.note or "Graded with the other cells that continue the answer.")
        if not is_patched:
            return alone
        if whole.problem or whole.points < alone.points:
            then = "doesn't run" if whole.problem else f"gets {whole.points}"
            return replace(
                alone, flag=f"Its answer cell gets {alone.points} points, but with the later cells it {then}."
            )
        return whole

    def of_text(self, source: str, found_in: tuple[Notebook, Answer] | None = None) -> Grade:
        """Grade an answer's source. If it can't run, retry without stray code, or with the cells it needs."""
        exercise = self.exercise
        for text in (source, *self.modules.values()):
            if objection := provenance.objection(exercise, text):
                return ungraded(exercise, str(self.file), objection[0])  # never a silent 0
        source, note = _with_wanted_names(exercise, source)
        result = self._run(source)
        other_code = found_in[0].other_code(found_in[1]) if found_in else ""
        is_cut_short = any(check.verdict in {Verdict.STOPPED, Verdict.INCONCLUSIVE} for check in result.checks)
        if found_in and _needs_other_cells(result, other_code):
            again = self._run(found_in[0].with_what_it_needs(found_in[1], source))
            if again.points > result.points:
                result = again
                note = "Graded with what it needs from the notebook's other cells, and nothing else."
        elif is_cut_short or _load_failure(result):
            spaced = source.replace("\u00a0", " ")  # pasted from a page or a chat; Python accepts none
            if (again := self._run(trimmed(exercise, spaced))).points > result.points:
                how = "without its prints and the code around the answer"
                how = how if spaced == source else "with plain spaces"
                note = f"Graded {how}. As handed in: {_load_failure(result) or 'It was stopped.'}"
                result = again
        if not result.points and provenance.shape_of(source) == provenance.shape_of(
            exercise.text("starter.py")
        ):
            note = UNTOUCHED
        if found_in and (why := _needs_other_cells(result, other_code)):
            return ungraded(
                exercise, result.path, f"Its answer cell doesn't run by itself; try it in Jupyter. {why}"
            )
        made = replace(
            graded(result, exercise), likeness=likeness(exercise, source), note=note or _load_failure(result)
        )
        missing = next(
            (found for one in result.checks if (found := NOT_THERE.search(f"{one.reason}{one.got}"))), None
        )
        if missing:
            return replace(made, flag=f"It needs something that isn't here: {missing[0]}")
        return made if result.points or note == UNTOUCHED else replace(made, flag=_why_it_never_ran(result))

    def _run(self, source: str) -> Result:
        if source not in self._results:
            content = source.encode("utf-8", "replace")
            self._results[source] = runner.run(
                self.exercise, content, self.file, seed=self.seed, helpers=self.modules
            )
        return self._results[source]


def _with_wanted_names(exercise: Exercise, source: str) -> tuple[str, str]:
    """Add an alias for a class spelled like `Waitingroom` or `waiting_room`. Return the text and a note."""
    own = re.findall(r"(?m)^(?:class|def) +(\w+)", source)
    renamed = {
        wanted: name
        for wanted in defined(exercise)
        for name in own
        if wanted not in own
        and letters(name) == letters(wanted)
        and not re.search(rf"(?m)^{wanted} *=", source)
    }
    lines = "".join(f"\n{wanted} = {name}\n" for wanted, name in renamed.items())
    return source + lines, " ".join(f"Its {name} is graded as {wanted}." for wanted, name in renamed.items())


def _why_it_never_ran(result: Result) -> str:
    """Return a flag for a result of 0 points if no check could run the learner's code; otherwise ""."""
    if why := _load_failure(result):
        is_syntax = why.startswith("Python cannot read")
        newer = (
            f" It was read by Python {sys.version_info[0]}.{sys.version_info[1]}; a newer one may accept it."
        )
        return f"It never ran, so 0 isn't its grade. {why}{newer if is_syntax else ''}"
    if not any(check.verdict in {Verdict.FAIL, Verdict.STOPPED} for check in result.checks):
        return f"No check could run it, so 0 isn't its grade. {result.checks[0].reason}"
    return ""


def _load_failure(result: Result) -> str:
    """Return why the file couldn't be loaded, or "". All checks then fail with that same reason."""
    reasons = {check.reason for check in result.checks}
    return reasons.pop() if len(reasons) == 1 and not result.points and not result.checks[0].trace else ""


def _needs_other_cells(result: Result, other_code: str) -> str:
    """Return the error if an answer fails to load or lacks a name that another cell defines; otherwise ""."""
    for check in result.checks:
        missing = re.search(r"NameError: name '(\w+)'", check.got)
        name = re.escape(missing[1]) if missing else "(?!)"
        if re.search(
            rf"(?m)^(?:(?:from .*)?import .*\b{name}\b|(?:def|class) {name}\b|{name}\b.*=)", other_code
        ):
            return check.got
    return _load_failure(result) if result.checks[0].verdict is Verdict.FAIL else ""


def likeness(exercise: Exercise, source: str) -> str:
    """Return a hash that is equal for texts that differ only in names, comments and layout."""
    starter, shape = provenance.shape_of(exercise.text("starter.py")), provenance.shape_of(source)
    return "" if shape in {None, starter} else hashlib.sha256(str(shape).encode()).hexdigest()[:16]


def main() -> None:
    """Read one request and write its grade. On empty input, print `READY` to show that a grader can start."""
    command = sys.stdin.buffer.read()
    if not command:
        sys.stdout.buffer.write(READY.encode())
        return
    request = json.loads(command)
    made = grade(
        patient(load(Path(request["exercise"])), request["patience"]),
        PurePosixPath(request["file"]),
        base64.b64decode(request["content"]),
        request["seed"],
        {name: base64.b64decode(text) for name, text in request["helpers"].items()},
    )
    sys.stdout.buffer.write(json.dumps(asdict(made)).encode())


if __name__ == "__main__":
    main()
