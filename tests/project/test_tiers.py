"""`make test` and `make check-commit` keep a real run of each part of the kit."""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

import pytest

from exercises.grader.judging.catalogue import catalogue
from tests.missing_tools import ADVICE
from tests.systems import need_library

ROOT = Path(__file__).parents[2]

WALKS = {
    "a lesson in JupyterLab": "browser/test_course_view.py::test_the_footer_leads_from_a_lesson",
    "a task on the board": "browser/test_editor.py::test_a_learner_writes_task_1",
    "a task on the static site": "browser/test_site_own_queue.py::test_a_student_fails_a_task",
    "a class's grades": "recipes/test_commands.py::test_a_week_is_graded_adjusted",
    "a worker on PostgreSQL": "recipes/test_commands.py::test_a_worker_a_board_and_a_producer",
}
NEVER_WEEKLY = [
    "contract/",
    "stored/",
    "project/test_wheel.py",
    "notebooks/test_execution.py::test_a_notebook_runs_from_top_to_bottom",
]
LISTS_TESTS = """
import json, pathlib, sys, pytest
from tests.tiers import tier_of

class Lister:
    def pytest_collection_finish(self, session):
        rows = [(item.nodeid, tier_of(item), "pages" in item.keywords) for item in session.items]
        pathlib.Path(sys.argv[1]).write_text(json.dumps(rows))

sys.exit(pytest.main(["--collect-only", "-qq", *sys.argv[2:]], plugins=[Lister()]))
"""


class Case(NamedTuple):
    name: str
    tier: str
    uses_pages: bool

    @property
    def file(self):
        return self.name.partition("::")[0]

    @property
    def runs_for_each_commit(self):
        return self.tier in {"quick", "slow"}


def collect(scratch, *arguments):
    """Return the cases that pytest collects with these arguments."""
    listing = scratch / "cases.json"
    command = [sys.executable, "-c", LISTS_TESTS, listing, *arguments]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    rows = json.loads(listing.read_text())
    return [Case(name.removeprefix("tests/"), tier, uses_pages) for name, tier, uses_pages in rows]


@pytest.fixture(scope="module")
def cases(tmp_path_factory):
    """All of the kit's test cases."""
    need_library("playwright")
    return collect(tmp_path_factory.mktemp("cases"), "-m", "", "tests")


def starting_with(prefix, cases):
    found = [case for case in cases if case.name.startswith(prefix)]
    assert found, f"No test starts with {prefix}"
    return found


@pytest.mark.slow
def test_make_test_runs_something_of_every_folder(cases):
    folders = {Path(case.file).parent for case in cases}
    assert {Path(case.file).parent for case in cases if case.tier == "quick"} == folders


@pytest.mark.slow
def test_make_test_runs_the_whole_specification(cases):
    rules = starting_with("contract/test_specification.py", cases)
    in_memory = [case for case in rules if not re.search(r"\[.*(sqlite|postgres|http)", case.name)]
    assert {case.tier for case in in_memory} == {"quick"}


@pytest.mark.slow
def test_make_test_opens_a_browser_once(cases):
    """A new browser test that lacks its mark would slow it down."""
    quick_files = [case.file for case in starting_with("browser/", cases) if case.tier == "quick"]
    assert quick_files == ["browser/test_front_page.py"]


@pytest.mark.slow
def test_each_commit_runs_a_case_of_every_file_but_the_soak(cases):
    covered = {case.file for case in cases if case.runs_for_each_commit}
    assert {case.file for case in cases} - covered == {"durable/test_soak.py"}


@pytest.mark.slow
@pytest.mark.parametrize("way", WALKS)
def test_each_commit_walks_through_each_way_to_use_the_kit(cases, way):
    assert [case.name for case in starting_with(WALKS[way], cases) if not case.runs_for_each_commit] == []


@pytest.mark.slow
@pytest.mark.parametrize("prefix", NEVER_WEEKLY)
def test_the_contract_the_promises_and_the_lessons_are_never_weekly(cases, prefix):
    assert [case.name for case in starting_with(prefix, cases) if case.tier == "weekly"] == []


@pytest.mark.slow
def test_each_commit_checks_each_exercise_and_page(cases):
    each_commit = {case.name for case in cases if case.runs_for_each_commit}
    for exercise in catalogue():
        assert f"exercises/test_verify.py::test_every_exercise_is_sound[{exercise.id}]" in each_commit
    assert [case.name for case in cases if case.uses_pages and case.tier == "weekly"] == []


@pytest.fixture
def sample(tmp_path):
    """Return a function that collects a table with the mark `sampled(2)`, and returns each tier's rows."""
    (tmp_path / "pytest.ini").write_text("[pytest]\naddopts = -p tests.tiers --disable-plugin-autoload")

    def rows_by_tier(rows, *flags, decorator=""):
        (tmp_path / "test_table.py").write_text(
            "from pytest import mark, param\n"
            f"{decorator}\n"
            "@mark.sampled(2)\n"
            f"@mark.parametrize('store, row', {rows})\n"
            "def test_table(store, row): pass"
        )
        tiers = {}
        for case in collect(tmp_path, tmp_path, *flags):
            tiers.setdefault(case.tier, []).append(case.name.partition("[")[2].removesuffix("]"))
        return tiers

    return rows_by_tier


FOUR_ROWS = [("sqlite", row) for row in "abcd"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mark", "tier", "next_tier"), [("", "quick", "slow"), ("@mark.slow", "slow", "weekly")]
)
def test_a_fixed_sample_stays_and_the_other_cases_move_one_tier(sample, mark, tier, next_tier):
    assert sample(FOUR_ROWS, decorator=mark) == {
        tier: ["sqlite-b", "sqlite-d"],
        next_tier: ["sqlite-a", "sqlite-c"],
    }


@pytest.mark.slow
@pytest.mark.parametrize("mark", ["sampled", "sampled(0)", "sampled(0.5)"])
def test_a_sample_needs_a_size(sample, mark):
    with pytest.raises(AssertionError, match="test_table: say how many cases stay"):
        sample(FOUR_ROWS, decorator=f"@mark.{mark}")


@pytest.mark.slow
def test_a_filter_does_not_change_a_sample(sample):
    assert sample(FOUR_ROWS, "-m", "not slow", "-k", "not sqlite-b") == {"quick": ["sqlite-d"]}


@pytest.mark.slow
def test_each_store_and_each_tier_has_its_own_sample(sample):
    marked_rows = "[param('sqlite', 'e', marks=mark.slow), param('sqlite', 'f', marks=mark.long)]"
    assert sample(f"{FOUR_ROWS} + [('postgres', 'a')] + {marked_rows}") == {
        "quick": ["sqlite-b", "sqlite-d", "postgres-a"],
        "slow": ["sqlite-a", "sqlite-c", "sqlite-e"],
        "long": ["sqlite-f"],
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "has_slow"),
    [([], False), (["-m", "not long"], True), (["tests/project/test_tiers.py"], True)],
    ids=["plain", "make check", "a path"],
)
def test_plain_pytest_leaves_out_the_slow_tests(arguments: list[str], has_slow: bool):
    only_this_file = ["-o", "testpaths=tests/project/test_tiers.py", "--disable-plugin-autoload"]
    command = [sys.executable, "-m", "pytest", "--collect-only", *only_this_file, *arguments]
    listed = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert "collected" in listed.stdout
    assert ("::test_plain_pytest" in listed.stdout) == has_slow


@pytest.fixture
def pytest_without_hypothesis(tmp_path, monkeypatch):
    """Return a function that runs a passing test file, and one with this import, under the kit's conftest."""
    monkeypatch.delenv("CI", raising=False)
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    hide = "import sys\nsys.modules['hypothesis'] = None\n"
    (tmp_path / "conftest.py").write_text(f"{hide}from tests.conftest import *")
    (tmp_path / "test_plain.py").write_text("def test_plain(): pass")

    def run(imported, *flags):
        (tmp_path / "test_with_tool.py").write_text(f"import {imported}")
        command = [sys.executable, "-m", "pytest", "-q", "--disable-plugin-autoload", *flags]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    return run


def test_one_line_says_what_a_missing_tool_left_out(pytest_without_hypothesis):
    done = pytest_without_hypothesis("hypothesis.stateful")
    *_, note, total = done.stdout.splitlines()
    assert note == f"Left out 1 test file for lack of hypothesis. {ADVICE}"
    assert "1 passed, 1 skipped" in total
    assert done.returncode == 0


@pytest.mark.slow
@pytest.mark.parametrize(("flags", "ci"), [(["--need-tools", "-p", "xdist", "-n2"], ""), ([], "true")])
def test_a_missing_tool_fails_make_test_and_ci(pytest_without_hypothesis, monkeypatch, tmp_path, flags, ci):
    need_library("xdist")
    monkeypatch.setenv("CI", ci)
    (tmp_path / "test_another.py").write_text("import hypothesis")
    done = pytest_without_hypothesis("hypothesis", *flags)
    assert "FAILED: 2 test files can't run without hypothesis." in done.stdout
    assert done.returncode == 1


@pytest.mark.slow
@pytest.mark.parametrize("imported", ["jobqueue.misspelled", "misspelled", "playwright.misspelled"])
def test_any_other_failed_import_is_an_error(pytest_without_hypothesis, imported):
    need_library("playwright")
    done = pytest_without_hypothesis(imported)
    assert "ERROR collecting test_with_tool.py" in done.stdout
    assert done.returncode == 2


def test_no_test_module_is_imported():
    files = ROOT.glob("tests/*/*.py")
    imports_one = re.compile(r"(?m)^ *from tests\S*\.test_\w+ import ")
    assert [file.name for file in files if imports_one.search(file.read_text(encoding="utf-8"))] == []
