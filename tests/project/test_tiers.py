"""`make test` and `make check-commit` keep a real run of each part of the kit."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from exercises.grader.judging.catalogue import catalogue
from tests.systems import need_library

ROOT = Path(__file__).parents[2]


def collected(marks, *places):
    """Return the ids of the tests that `pytest -m MARKS PLACES` runs."""
    command = [sys.executable, "-m", "pytest", "--collect-only", "--verbosity=-1", "-m", marks, *places]
    listed = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True)
    return [line for line in listed.stdout.splitlines() if "::" in line]


@pytest.mark.slow
def test_make_test_opens_a_browser_once():
    """A new browser test that lacks its mark would slow it down."""
    need_library("playwright")
    (test,) = collected("not long and not slow", "tests/browser")
    assert test.startswith("tests/browser/test_front_page.py")


@pytest.mark.slow
def test_each_commit_checks_each_exercise_and_page_but_not_the_layout_tables():
    need_library("playwright")
    each_commit = collected("not long and not weekly", "tests/browser", "tests/exercises/test_verify.py")
    for exercise in catalogue():
        assert f"tests/exercises/test_verify.py::test_every_exercise_is_sound[{exercise.id}]" in each_commit
    for sample in ("test_everywhere.py", "test_way_in.py"):
        assert any(test.startswith(f"tests/browser/{sample}") for test in each_commit)
    assert set(collected("pages and not long", "tests/browser")) <= set(each_commit)
    assert [test for test in each_commit if "test_layout.py" in test] == []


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
    assert note == (
        "Left out 1 test file for lack of hypothesis. "
        "`make test` installs the tools; `pytest answers` checks your exercises."
    )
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
