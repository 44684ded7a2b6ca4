"""What the kit's texts say is true: README, docstrings' examples, pages."""

import doctest
import importlib
import importlib.util
import os
import re
import subprocess
from functools import cache
from pathlib import Path

import pytest

from tests.project.readme_blocks import PAGES, ROOT, written
from tests.systems import needs_git, needs_make
from webui.cli import main

TEXT = "\n".join(path.read_text(encoding="utf-8") for path in PAGES)
# The changelog also names the commands that are gone.
MANUAL = "\n".join(path.read_text(encoding="utf-8") for path in PAGES if path.name != "CHANGELOG.md")


def _named(pattern, text=TEXT):
    """Return what the README's code names: in indented lines and between backticks."""
    code = re.findall(r"^    .*$|`[^`\n]+`", text, re.MULTILINE)
    return sorted({name for piece in code for name in re.findall(r"(?<![\w-])" + pattern, piece)})


def test_the_made_parts_are_as_made() -> None:
    """Lists, maps and sizes are those of the project; `make docs` writes them again."""
    # Without a tolerance, one new line could tip a rounded size and fail an unrelated commit.
    assert written(TEXT, size_tolerance=0.03) == TEXT


@pytest.mark.parametrize("target", _named(r"make ([a-z][a-z-]+)"))
@needs_make
def test_each_make_target_exists(target) -> None:
    """A target that the README names is one that make knows."""
    known = subprocess.run(["make", "--dry-run", target], cwd=ROOT, capture_output=True, check=False)
    assert known.returncode == 0


@pytest.mark.parametrize("target", ["fast", "test", "check-commit", "check", "check-long"])
@needs_make
def test_a_target_that_takes_long_begins_with_how_long(target: str) -> None:
    """Nobody waits without knowing for what, not even while the tests are collected."""
    alone = {name: value for name, value in os.environ.items() if not name.startswith("MAKE")}  # make runs us
    command = ["make", "--dry-run", target]
    known = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True, env=alone)
    assert re.match(r"echo .*about (\d+ (seconds|minutes)|an hour) on two processors", known.stdout)


@pytest.mark.parametrize("command", _named(r"jobkit ([a-z][a-z-]*)", MANUAL))
def test_each_command_exists(command) -> None:
    """A command that the README names is one of jobkit's."""
    assert command in {*main.commands, "help"}


@pytest.mark.parametrize(
    "path", sorted(set(re.findall(r"`((?:jobqueue|webui|notebooks|tests)/[\w./]*)`", TEXT)))
)
def test_each_path_exists(path) -> None:
    """A file or folder that the README names is there."""
    assert (ROOT / path).exists()


def test_each_link_leads_to_a_page_and_its_heading() -> None:
    """Pictures and pages, the reference too."""
    broken = []
    for page in [*PAGES, *ROOT.glob("docs/reference/*.md")]:
        for path, anchor in re.findall(
            r"\]\((?!https?:)([^\s#)]*)#?([^\s)]*)\)", page.read_text(encoding="utf-8")
        ):
            target = page.parent / path if path else page
            if not target.exists() or (anchor and anchor not in _anchors(target)):
                broken.append(f"{page.name}: {path}#{anchor}")
    assert broken == []


@cache
def _anchors(page: Path) -> set[str]:
    headings = re.findall(r"^#+ (.*)", page.read_text(encoding="utf-8"), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def test_the_readme_gives_the_size_of_the_course_and_its_shortcuts():
    readme = (ROOT / "README.md").read_text(encoding="utf-8")
    paths = re.findall(r"(?m)^### (.+)\n\n.* (\d+ lessons), (about [\d.]+ hours)\.", MANUAL)
    (_, lessons, hours), *shortcuts = paths
    assert lessons in readme
    assert f"The course takes {hours}." in readme
    in_the_readme = re.findall(r"(?m)^- \[(.+)\].* (about [\d.]+ hours)\.$", readme)
    assert in_the_readme == [(title, hours) for title, _, hours in shortcuts]


def test_the_contents_list_every_page() -> None:
    contents = (ROOT / "docs/README.md").read_text(encoding="utf-8")
    pages = [page.relative_to(ROOT / "docs").as_posix() for page in ROOT.glob("docs/**/*.md")]
    assert [page for page in pages if f"]({page})" not in contents] == ["README.md"]


def test_each_file_of_the_kit_that_is_named_exists() -> None:
    """Where README, CONTRIBUTING or a lesson sends a reader to a file, it is there."""
    texts = [*PAGES, *sorted((ROOT / "notebooks").glob("*.ipynb"))]
    named = re.compile(r"\b(?:jobqueue|webui|exercises|tests|notebooks)/[a-z_0-9/]+\.(?:py|toml|html)\b")
    missing = [
        f"{text.name} names {name}"
        for text in texts
        for name in sorted(set(named.findall(text.read_text(encoding="utf-8"))))
        if not (ROOT / name).exists()
    ]
    assert missing == []


@needs_git
def test_examples_give_what_they_say() -> None:
    """Running a module's examples prints what the docstrings show."""
    listed = ["git", "grep", "-l", ">>> ", "--", "jobqueue/*.py", "webui/*.py", "exercises/*.py"]
    found = subprocess.run(listed, cwd=ROOT, capture_output=True, check=True, text=True).stdout.splitlines()
    names = [name.removesuffix(".py").removesuffix("/__init__").replace("/", ".") for name in found]
    if importlib.util.find_spec("IPython") is None:  # the quick tests of each Python do without
        names.remove("exercises.classroom.nbgrader")
    results = {
        name: doctest.testmod(importlib.import_module(name), optionflags=doctest.NORMALIZE_WHITESPACE)
        for name in names
    }
    assert [name for name, result in results.items() if result.failed or not result.attempted] == []
    assert len(results) >= 50
