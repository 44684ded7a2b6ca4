"""Every format of a class says what the record says; an exercise as a notebook has the form of nbgrader."""

import base64
import csv
import hashlib
import html
import io
import json
import re
from dataclasses import replace
from html.parser import HTMLParser
from pathlib import Path
from xml.etree.ElementTree import fromstring

import nbformat
import pytest
from click.testing import CliRunner
from click.testing import Result as Said
from nbclient import NotebookClient

from exercises.classroom.answer_code.answer_cells import find_newest_answer, read_notebook_answer
from exercises.classroom.answer_code.cells import BadNotebookError
from exercises.classroom.formats.autograders import format_gradescope_json
from exercises.classroom.formats.github import format_github_json, format_step_output
from exercises.classroom.formats.junit import format_junit_xml
from exercises.classroom.formats.page import page, render_class_page
from exercises.classroom.formats.table import table
from exercises.classroom.grading.from_result import build_grade
from exercises.classroom.grading.record import CheckMark, Course, Grade, Mark, Record
from exercises.classroom.grading.similarity import SimilarityGroup
from exercises.classroom.nbgrader import build_notebook
from exercises.grader.classroom.notebook import points
from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.catalogue import Exercise, catalogue
from exercises.grader.judging.copies import dump_normalized_tree
from exercises.grader.judging.records import CheckResult, Diagnosis, Result, Verdict
from tests.patience import PATIENCE
from tests.small_exercise import EXERCISE, OWN_ANSWER
from webui.cli.teach.handouts import notebook as command

pytestmark = pytest.mark.slow

EVIL = "</script><script>alert(1)</script>\"'&<b>"
CHECKS = (
    CheckMark("in_order", 1, "The first comes first.", "pass", 3, 3, ()),
    CheckMark("late", 2, f"Late is late {EVIL}", "fail", 0, 4, (f"expected {EVIL}", "got \x00 \x1b[2J \ufffe")),
    CheckMark("loops", 2, "It ends.", "stopped", 0, 2, ("Your code gave no answer.",), line=12),
    CheckMark("after", 2, "It goes on.", "skipped", 0, 2, ("It waits for late.",)),
    CheckMark("bound", 2, "It is safe.", "inconclusive", 0, 2, ("12 of 90 were run.",)),
)
GOOD = Grade(
    "ex60_tokens", "Tokens", f"{EVIL}.py", 3, 13, False, "", "", CHECKS, ((EVIL, "bad"), ("fine", "plain"))
)
LOST = Grade("ex61_backoff", "Backoff", "=x.py", 0, 20, False, problem=f"The grader failed {EVIL}")
RECORD = Record(f"={EVIL}", (GOOD, LOST))
OTHER = Record("ada", (replace(GOOD, checks=CHECKS[:1], points=3, possible=3, passed=True),))


def test_a_record_survives_its_own_json() -> None:
    """What is written is all that there is."""
    assert Record.read(json.loads(json.dumps(RECORD.as_json()))) == RECORD
    whole = replace(
        RECORD, id="7", not_graded=(("a.pdf", "why"),), flags=("look",), assigned=99, unique_name="x"
    )
    assert Record.read(json.loads(json.dumps(whole.as_json()))) == whole
    first = {
        "version": 1,
        "learner": "ada",
        "points": 0,
        "possible": 0,
        "grades": [],
    }  # as it was first released
    assert Record.read(first) == Record("ada", ())
    assert (RECORD.as_json()["points"], RECORD.as_json()["possible"]) == (3, 33)


def test_the_table_has_a_row_for_each_learner_and_no_formula() -> None:
    """A spreadsheet takes a text that begins with = for a formula."""
    head, first, second = csv.reader(io.StringIO(table(Course((RECORD, OTHER)))))
    assert head == [
        "learner",
        "points",
        "possible",
        "final",
        "ex60_tokens",
        "ex61_backoff",
        "problems",
        "undecided",
        "not counted",
        "late",
        "id",
        "notes",
        "similar to",
        "comment",
    ]
    assert first[:6] == [f"'={EVIL}", "3", "33", "", "3", "not graded"]
    assert first[6].startswith("'=x.py: The grader failed")
    assert second == ["ada", "3", "3", "", "3", *[""] * 9]


def test_junit_counts_what_it_holds() -> None:
    """Every check is a case; failures, errors and skipped ones add up; no character breaks it."""
    root = fromstring(format_junit_xml([RECORD, OTHER]))  # noqa: S314  our own text
    counts = {name: root.get(name) for name in ("tests", "failures", "errors", "skipped")}
    assert counts == {"tests": "7", "failures": "2", "errors": "2", "skipped": "1"}
    late = root.find(".//testcase[@name='late']/failure")
    assert late is not None
    assert late.text is not None
    assert late.get("message") == f"expected {EVIL}"
    assert late.text.endswith(r"got \x00 \x1b[2J \ufffe")
    assert root.find(".//testcase[@name='in_order']/*") is None
    assert len(root.findall(".//testcase[@name='graded']/error")) == 1


def test_gradescope_gets_points_for_each_check() -> None:
    """The sums are the record's, and an exercise without a grade is a test that failed."""
    results = json.loads(format_gradescope_json(RECORD))
    assert results["score"] == sum(test["score"] for test in results["tests"]) == 3
    assert sum(test["max_score"] for test in results["tests"]) == 33
    assert {test["status"] for test in results["tests"]} == {"passed", "failed"}
    assert {test["output_format"] for test in results["tests"]} == {"text"}  # html would be run
    assert results["tests"][1]["output"].startswith("fail:\nexpected")


def test_github_classroom_gets_what_its_reporter_reads() -> None:
    """The reporter adds up the scores, compares with max_score, and fails the step by status."""
    results = json.loads(format_github_json(RECORD))
    assert (results["version"], results["status"], results["max_score"]) == (1, "error", 33)
    assert [test["status"] for test in results["tests"]] == ["pass", "fail", "fail", "fail", "error", "error"]
    assert sum(test["score"] for test in results["tests"]) == 3
    assert [test["line_no"] for test in results["tests"]] == [0, 0, 12, 0, 0, 0]
    assert json.loads(format_github_json(OTHER))["status"] == "pass"
    assert json.loads(format_github_json(Record("nobody", ())))["status"] == "fail"
    name, _, value = format_step_output(format_github_json(RECORD)).partition("=")
    assert (name, json.loads(base64.b64decode(value))) == ("result", results)


class _Tags(HTMLParser):
    def __init__(self, text: str) -> None:
        super().__init__()
        self.tags: list[tuple[str, dict[str, str | None]]] = []
        self.words: list[str] = []
        self.feed(text)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append((tag, dict(attrs)))

    def handle_data(self, data: str) -> None:
        self.words.append(data)


def test_a_page_shows_everything_and_runs_nothing() -> None:
    """What learners wrote is text there; the policy allows the page's own style and nothing else."""
    text = page(replace(RECORD, comment=EVIL, grades=(replace(GOOD, code=((EVIL, EVIL),)), RECORD.grades[1])))
    seen = _Tags(text)
    assert not {tag for tag, _ in seen.tags} & {"script", "b", "iframe", "img", "link", "object", "form"}
    places = ("title", "heading", "comment", "report", "file", "code", "problem")
    assert "".join(seen.words).count("<script>alert(1)</script>") == len(places)
    [style] = re.findall(r"<style>(.*?)</style>", text, re.DOTALL)
    mark = base64.b64encode(hashlib.sha256(style.encode()).digest()).decode()
    assert f"default-src 'none'; style-src 'sha256-{mark}'" in text
    assert not [name for _, attrs in seen.tags for name in attrs if name.startswith("on") or name == "style"]
    assert "prefers-color-scheme: dark" in style
    assert "@media print" in style


def test_a_columns_title_stays_text_in_a_report():
    mark = Mark("<i>Ada's week", possible=3, maximum=3, computed=3, final=3)
    assert "&lt;i&gt;Ada&#39;s week: 3 of 3" in page(replace(OTHER, marks=(mark, mark)))


def test_the_class_page_says_what_is_common_and_who_needs_help() -> None:
    """Mistakes by number, each check with how many pass it, who is stuck where, late, missing, alike."""
    stuck = replace(GOOD, misconception="Late by one", likeness="ab12")
    records = (Record("ada", (stuck,), late=("ex60 by 2 h",)), Record("Bob & Co", (stuck,)), RECORD)
    others = (Record("eve", ()), replace(OTHER, learner="zoe"))
    groups = {GOOD.exercise: [SimilarityGroup(("ada", "zoe"), has_the_kits=False)]}
    text = render_class_page(
        Course((*records, *others), 4711, {"Bob & Co": "learners/B #1.html"}, doubts=(EVIL,), groups=groups)
    )
    for words in (
        "<p>1 of 4 have passed this exercise.</p>",
        "<strong>No answer from:</strong> eve</p>",
        "<strong>No answer found:</strong> eve</p>",
        "<strong>Late:</strong> ada: ex60 by 2 h</p>",
        'Late by one</td><td class="number">2</td><td>ada; <a',
        '<a href="learners/B%20%231.html">Bob &amp; Co</a></td>',
        '<td>ada</td><td class="number">3 of 13</td><td>&lt;/script&gt;',
        '<td>The first comes first.</td><td class="number">4 of 4</td><td>1</td>',
        '<td>It ends.</td><td class="number">0 of 3</td>',
        "<td>ada; zoe</td><td>each other</td></tr>",
        "<td></td><td>&lt;/script&gt;",
        "seed 4711",
        "<td>Not graded: The grader failed",
    ):
        assert words in text, words
    assert "<script" not in text
    assert "default-src 'none'" in text


@pytest.mark.parametrize("written", [json.dumps, str])
def test_of_a_hidden_check_a_learner_sees_the_family_only(written) -> None:
    """Its input is in no trace, no value, no line, no diagnosis; and nothing says that all passed."""
    first, second = EXERCISE.checks[0], replace(EXERCISE.checks[1], hidden="any kin")
    kept = "payload-7281"
    results = (
        CheckResult(first.name, 1, first.points, first.promise, Verdict.PASS, first.about),
        CheckResult(
            second.name, 1, second.points, second.promise, Verdict.FAIL, second.about, f"because {kept}",
            (f'submit("{kept}")',), None, kept, kept, "wrong", kept, None, kept,
        ),
    )  # fmt: skip
    diagnosis = Diagnosis("x", "X", kept, second.name, (kept,) * 3, exact=True)
    exercise = replace(EXERCISE, checks=(first, second))
    grade = build_grade(Result(EXERCISE.id, "a.py", results, diagnosis), exercise, Answer("", Path("a.py")))
    said = written(Record("ada", (grade,)).as_json())
    assert kept not in said
    assert (
        "A check from the hidden family 'any kin' fails." in said
        or r"The check with hidden inputs \'any kin\' fails." in said
    )
    assert "checks pass" not in said
    assert (grade.points, grade.passed) == (first.points, False)


ROOT = Path(__file__).parents[3]
EXERCISES = catalogue()
ALLOWED = {"schema_version", "grade", "locked", "solution", "task", "grade_id", "points"}


def jobkit_notebook(*words: object) -> Said:
    return CliRunner().invoke(command, [str(word) for word in words], catch_exceptions=False)


def reads(text: str):
    """Return a notebook as nbformat reads it."""
    return nbformat.reads(text, as_version=4)  # type: ignore[no-untyped-call]


@pytest.mark.parametrize("source", [False, True], ids=["release", "source"])
@pytest.mark.parametrize("exercise", EXERCISES, ids=lambda one: one.short)
def test_the_form_is_a_notebooks_and_nbgraders(exercise: Exercise, source: bool) -> None:
    """Valid for nbformat; each cell has nbgrader's fields and no others; the points are the exercise's."""
    made = reads(json.dumps(build_notebook(exercise, source=source)))
    nbformat.validate(made)
    metas = [cell.metadata.nbgrader for cell in made.cells]
    assert all(set(meta) <= ALLOWED and meta.schema_version == 3 for meta in metas)
    assert len({meta.grade_id for meta in metas}) == len(metas)
    answer, test = made.cells[-2:]
    assert (answer.metadata.nbgrader.solution, answer.metadata.nbgrader.grade) == (True, False)
    assert (test.metadata.nbgrader.grade, test.metadata.nbgrader.locked) == (True, True)
    assert test.metadata.nbgrader.points == exercise.points
    assert all(cell.metadata.nbgrader.locked for cell in made.cells if cell is not answer)
    compile(answer.source, exercise.id, "exec", dont_inherit=True)
    holes = exercise.text("starter.py").count("raise NotImplementedError(")
    assert answer.source.count("### BEGIN SOLUTION") == answer.source.count("### END SOLUTION")
    assert answer.source.count("### BEGIN SOLUTION") == (holes if source else 0)


@pytest.mark.parametrize("exercise", EXERCISES, ids=lambda one: one.short)
def test_the_answer_is_found_by_what_it_defines(exercise: Exercise) -> None:
    """The newest cell that defines it, also if Python cannot read it; other cells are not taken for it."""
    starter = exercise.text("starter.py")
    newer = starter + "\ndef broken(:\n"
    assert find_newest_answer(exercise, ["", "x = 1", starter, "print(1)"]) == starter
    assert find_newest_answer(exercise, [starter, newer, "1"]) == newer
    assert find_newest_answer(exercise, ["", "x = 1"]) is None


@pytest.mark.parametrize("exercise", EXERCISES, ids=lambda exercise: exercise.short)
def test_the_notebooks_starter_names_no_command_or_file_and_counts_as_untouched(exercise: Exercise) -> None:
    starter = "".join(build_notebook(exercise)["cells"][2]["source"])
    assert "run the last cell" in starter
    assert "jobkit check" not in starter
    assert f"{exercise.id}.md" not in starter
    assert dump_normalized_tree(starter) == dump_normalized_tree(exercise.text("starter.py"))


def test_the_answer_is_taken_out_of_a_notebook_that_was_handed_in() -> None:
    """Also from a cell that was edited by hand into a single text; the last one counts."""
    made = build_notebook(EXERCISE)
    assert read_notebook_answer(EXERCISE, json.dumps(made).encode()) == "".join(made["cells"][2]["source"])
    made["cells"].append({"cell_type": "code", "source": OWN_ANSWER})
    assert read_notebook_answer(EXERCISE, json.dumps(made).encode()) == OWN_ANSWER
    lines = "%load_ext webui.jupyter\n%time 1 + 1\nfiles = !ls\n"
    made["cells"].append({"cell_type": "code", "source": f"%%exercise ex60\n{lines}{OWN_ANSWER}"})
    read = read_notebook_answer(EXERCISE, json.dumps(made).encode())
    assert read == f"\nNone\n1 + 1\nfiles = None\n{OWN_ANSWER}"  # its line numbers stay
    del made["cells"][2:]
    with pytest.raises(BadNotebookError, match="No cell of the notebook defines TokenQueue"):
        read_notebook_answer(EXERCISE, json.dumps(made).encode())


@pytest.mark.parametrize(
    "content",
    [b"", b"[]", b"\xff", b'{"cells": 3}', b'{"cells": [{}]}', b"[" * 100_000],
    ids=["empty", "list", "bytes", "number", "cell", "deep"],
)
def test_what_is_no_notebook_is_reported(content: bytes) -> None:
    """A learner can hand in anything under that name."""
    with pytest.raises(BadNotebookError, match="can't be read as a notebook"):
        read_notebook_answer(EXERCISE, content)


@pytest.mark.usefixtures("small_exercise")
def test_without_an_answer_there_are_no_points(capfd: pytest.CaptureFixture[str]) -> None:
    """Said on standard output: nbgrader takes anything on the other stream for a failure."""
    assert points("ex60", ["x = 1"]) == 0
    said = capfd.readouterr()
    assert said.out == "No cell that was run defines TokenQueue. Run the cell with your answer first.\n"
    assert said.err == ""


@pytest.mark.usefixtures("small_exercise")
def test_an_answer_that_python_cannot_read_is_told_like_on_the_command_line(
    capfd: pytest.CaptureFixture[str],
) -> None:
    """The cell itself fails in the notebook; its text is checked all the same."""
    assert points("ex60", ["class TokenQueue:\n    def submit(self:\n"]) == 0
    said = capfd.readouterr()
    assert said.out.splitlines()[2].startswith("Python cannot read the file: SyntaxError")
    assert "jobkit check" not in said.out
    assert said.err == ""


@pytest.mark.parametrize(
    ("answer", "earned", "says"),
    [
        (None, 0, "Next: task 1, submit, poll, view and complete."),
        (OWN_ANSWER, 12, "All 12 checks pass."),
    ],
    ids=["starter", "right"],
)
@pytest.mark.usefixtures("small_exercise")
def test_running_it_gives_the_points(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, answer: str | None, earned: int, says: str
) -> None:
    """As nbgrader runs it: all cells in a fresh kernel; the number that the test cell shows is the grade."""
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    for folder in ("CONFIG", "DATA", "RUNTIME"):
        monkeypatch.setenv(f"JUPYTER_{folder}_DIR", str(tmp_path / folder.lower()))
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path / "ipython"))
    path = tmp_path / "für ada.ipynb"
    assert jobkit_notebook("ex60", path).output == f"{path}: Tokens and zombies, 12 points\n"
    made = reads(path.read_text(encoding="utf-8"))
    if answer is not None:
        made.cells[-2].source = answer
    NotebookClient(
        made,
        timeout=PATIENCE,
        allow_errors=True,
        resources={"metadata": {"path": str(tmp_path)}},
        shutdown_kernel="immediate",
    ).execute()
    outputs = made.cells[-1].outputs
    assert [one.output_type for one in outputs] == ["stream", "execute_result"]
    assert outputs[0].name == "stdout"
    assert says in outputs[0].text
    assert outputs[1].data["text/plain"] == str(earned)


def test_every_exercise_at_once_and_nothing_is_overwritten(tmp_path: Path) -> None:
    """A folder with one notebook each; a second time needs --replace."""
    said = jobkit_notebook("--all", tmp_path / "to hand out")
    assert said.exit_code == 0
    written = sorted(path.stem for path in (tmp_path / "to hand out").iterdir())
    assert written == sorted(exercise.id for exercise in EXERCISES)
    file = tmp_path / "to hand out" / "dead_letters_and_redrive.ipynb"
    file.write_text("mine", encoding="utf-8")
    said = jobkit_notebook("dead_letters_and_redrive", file)
    assert (said.exit_code, file.read_text(encoding="utf-8")) == (2, "mine")
    assert said.output == f"Error: {file} already exists. Choose a different name, or use --replace.\n"
    assert jobkit_notebook("dead_letters_and_redrive", file, "--replace").exit_code == 0
    assert json.loads(file.read_text(encoding="utf-8"))["nbformat"] == 4


@pytest.mark.parametrize(
    "words",
    [
        ("dead_letters_and_redrive",),
        ("--all", "dead_letters_and_redrive", "a"),
        ("dead_letters_and_redrive", "."),
    ],
)
def test_a_mistake_is_answered_in_one_line(
    words: tuple[str, ...], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Exit code 2 and what would be right."""
    monkeypatch.chdir(tmp_path)
    said = jobkit_notebook(*words)
    assert (said.exit_code, len(said.output.splitlines())) == (2, 1)
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(
    ("label", "roster_name", "shown"),
    [
        ("u101", "Ada <Quill>", "Ada &lt;Quill&gt; (u101)"),
        ("Ada Quill", "Quill, Ada", "Ada Quill"),
        ("ada", "", "ada"),
    ],
)
def test_the_pages_show_the_rosters_name(label, roster_name, shown):
    record = Record(label, (GOOD,), roster_name=roster_name)
    assert f"<h1>{html.escape(roster_name or label)}</h1>" in page(record)
    assert f"<td>{shown}</td>" in render_class_page(Course((record,)))
    assert Record.read(record.as_json()).roster_name == roster_name
