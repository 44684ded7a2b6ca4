"""A printed command works when it's pasted into PowerShell, without make or an activated environment."""

import ast
import json
import re
import shutil
import sys

import pytest
from click.testing import CliRunner

from jobqueue import installation
from jobqueue.installation import PLAIN_COMMANDS, argument, install_command, lab_command, program
from tests.project.readme_blocks import ROOT
from webui import create_app
from webui.cli import main
from webui.cli.terminal import format_examples
from webui.jupyter.lab_settings import write_settings

SUBCOMMANDS = "|".join(main.commands)
BARE_COMMAND = re.compile(
    rf"""(?<![\w!%/\\])                     # not the end of a path, nor a notebook's !jobkit
    (?: jobkit[ ](?:{SUBCOMMANDS})\b
      | jobkit[{{]{{2}}                     # a template adds options
      | pytest[ ](?:-|answers) | python[ ]- | pip[ ]install | make[ ]lab
    )""",
    re.VERBOSE,
)


@pytest.fixture
def clone(tmp_path, monkeypatch):
    """Imitate a clone with its .venv, and go into its folder."""
    list(main.commands.values())  # importing a command fixes its help, which other tests read
    clone = tmp_path.resolve() / "José's kit"
    scripts = clone / ".venv" / "Scripts"
    scripts.mkdir(parents=True)
    for name in ("jobkit", "pytest", "python"):
        (scripts / f"{name}.exe").touch()
    (clone / "pyproject.toml").touch()
    (clone / "hatch_build.py").touch()
    monkeypatch.setattr(installation, "_ROOT", clone)
    monkeypatch.setattr(installation, "_SCRIPTS", scripts)
    monkeypatch.delenv(PLAIN_COMMANDS)
    monkeypatch.delenv("UV", raising=False)
    monkeypatch.chdir(clone)
    return clone


@pytest.fixture
def windows(clone, monkeypatch):
    """Imitate Windows, and return the clone."""
    monkeypatch.setattr(installation, "_WINDOWS", True)
    return clone


def jobkit(*words):
    return CliRunner().invoke(main, words).output.replace("\\", "/")


def test_a_program_has_a_relative_path_only_below_the_learners_folder(windows):
    scripts = windows / ".venv" / "Scripts"
    assert program("jobkit").replace("\\", "/") == ".venv/Scripts/jobkit"
    assert program("jobkit", windows / "answers") == f'& "{scripts / "jobkit"}"'
    assert program("jobkit", scripts) == f'& "{scripts / "jobkit"}"'


def test_uv_is_named_only_where_it_finds_the_clone(windows, monkeypatch):
    monkeypatch.setenv("UV", "uv.exe")
    assert program("pytest") == program("pytest", windows / "answers") == "uv run pytest"
    assert "Scripts" in program("pytest", windows.parent)

    monkeypatch.setattr(installation, "_ROOT", windows.parent)  # as under `uv tool run`, with another .venv
    assert "Scripts" in program("pytest")


def test_without_its_exe_a_program_runs_as_a_module(windows, monkeypatch):
    (windows / ".venv" / "Scripts" / "jobkit.exe").unlink()
    monkeypatch.setattr(sys, "executable", r"C:\Program Files\python.exe")
    assert program("jobkit") == r'& "C:\Program Files\python.exe" -P -m webui.cli'


@pytest.mark.usefixtures("windows")
@pytest.mark.parametrize(
    ("path", "typed"),
    [
        (r"C:\José\kit", r"C:\José\kit"),
        (r"C:\O'Neil\job kit", '"C:\\O\'Neil\\job kit"'),
        (r"C:\O'Neil\$kit", r"'C:\O''Neil\$kit'"),
        ("C:\\O\u2019Neil\\\u201ckit\u201d", "'C:\\O\u2019\u2019Neil\\\u201ckit\u201d'"),
    ],
)
def test_powershell_takes_a_path_literally(path, typed):
    assert argument(path) == typed


@pytest.mark.usefixtures("windows")
def test_a_quoted_python_installs_an_extra_without_replacing_the_running_kit(monkeypatch):
    monkeypatch.setattr("importlib.util.find_spec", lambda _name: "pip")
    monkeypatch.setattr(sys, "executable", r"C:\job kit\python.exe")
    assert install_command("demo") == r'& "C:\job kit\python.exe" -m pip install "pillow>=11"'


@pytest.mark.usefixtures("clone")
@pytest.mark.parametrize(
    ("system", "has", "lab", "tests"),
    [
        ("linux", "make", "make lab", "make test"),
        ("linux", "", "jobkit lab", "pytest"),
        ("linux", "make uv", "uv run jobkit lab", "uv run --group dev pytest"),
        ("windows", "make", ".venv/Scripts/jobkit lab", ".venv/Scripts/pytest"),
    ],
)
def test_make_is_named_only_to_somebody_who_uses_it(monkeypatch, system, has, lab, tests):
    monkeypatch.setattr(installation, "_WINDOWS", system == "windows")
    monkeypatch.setattr(shutil, "which", lambda name: name if name in has else None)
    if "uv" in has:
        monkeypatch.setenv("UV", "uv")
    assert lab_command().replace("\\", "/") == lab
    assert installation.tests_command().replace("\\", "/") == tests


@pytest.mark.usefixtures("windows")
def test_help_and_errors_name_the_program():
    assert "  .venv/Scripts/jobkit check tenants_and_cost" in format_examples(
        "jobkit check tenants_and_cost"
    ).replace("\\", "/")
    error = jobkit("test")
    assert "Try '.venv/Scripts/jobkit --help'" in error
    assert "`.venv/Scripts/jobkit check` tests" in error
    assert "`.venv/Scripts/pytest` tests the kit" in error


def test_a_report_names_the_program_and_leaves_the_learners_text_and_files_alone(windows):
    said = jobkit("start", "tenants_and_cost")
    answer = next(windows.glob("answers/tenants_and_cost.py"))
    code = answer.read_text(encoding="utf-8")
    own_error = 'raise ValueError("then: jobkit check")'
    answer.write_text(re.sub(r"raise NotImplementedError.*", own_error, code), encoding="utf-8")
    report = jobkit("check", "tenants_and_cost")
    assert "ValueError: then: jobkit check" in report

    hints = jobkit("hint", "tenants_and_cost")
    assert "terminal: .venv/Scripts/jobkit check tenants_and_cost --debug" in " ".join(hints.split())
    said += report + hints + jobkit("progress") + jobkit("list")
    assert BARE_COMMAND.findall(re.sub(r"(?m)^.*ValueError.*$", "", said)) == []
    assert "Scripts" not in jobkit("check", "tenants_and_cost", "--json")
    for file in windows.glob("answers/*.*"):
        assert "Scripts" not in file.read_text(encoding="utf-8")


def test_only_the_learners_own_board_names_the_program(windows):
    def page(work):
        return (
            create_app({"WORK_FOLDER": work})
            .test_client()
            .get("/exercises/coding_round")
            .text.replace("\\", "/")
        )

    own = page(str(windows))
    assert "<code>.venv/Scripts/jobkit start coding_round <span" in own  # from task.md
    assert "<code>jobkit" not in own
    assert ".venv" not in page(None)


def test_jupyters_terminal_on_windows_opens_where_those_paths_begin(tmp_path, monkeypatch):
    monkeypatch.setattr(sys, "platform", "win32")
    variables = write_settings(tmp_path, tmp_path / "job kit")
    server = json.loads((tmp_path / "jupyter_server_config.json").read_text(encoding="utf-8"))["ServerApp"]
    _, _, variable = server["terminado_settings"]["shell_command"][-1].partition("-LiteralPath $env:")
    assert variables[variable] == str(tmp_path / "job kit")


# How often each file spells out a command, and why it may.
SPELLED_OUT = {
    # They choose the form, or `with_programs` is applied when the text is printed.
    "jobqueue/installation.py": 3,
    "exercises/grader/verify/verify_mistakes.py": 1,
    "notebooks/lesson/props/start_here/setup.py": 1,
    "webui/cli/jobkit.py": 12,
    "webui/cli/teach/verify.py": 1,
    # The reader is in a browser, on another computer, or in a Python without the kit.
    "notebooks/lesson/embedding.py": 2,
    "notebooks/lesson/imports.py": 1,
    "notebooks/lesson/kernel.py": 1,
    "notebooks/lesson/props/start_here/recording.py": 1,
    "notebooks/lesson/props/your_queue_for_real/project.py": 1,
    "webui/jupyter/lite.py": 1,
    "webui/templates/site/get.html": 6,
    "webui/templates/workbench/elsewhere.html": 2,
    "webui/workbench/routes.py": 1,
    # The text goes into a file, or is compared with one.
    "exercises/cell_starter.py": 1,
    "exercises/classroom/nbgrader.py": 1,
    "exercises/grader/verify/verdicts_file.py": 1,
    "exercises/course/glossary.py": 1,
    "exercises/missions/proofs.py": 1,
    "exercises/stories/saved_runs/link.py": 2,
    "webui/cli/learn/pytest_setup.py": 1,
    "webui/jupyter/copies.py": 1,
    # A sentence only mentions the command, as in "the file that `jobkit start` wrote".
    "notebooks/lesson/props/start_here/worker.py": 1,
    "notebooks/lesson/props/the_queue_you_use_at_work.py": 1,
    "webui/cli/learn/current.py": 1,
    "webui/cli/queue/postgres.py": 1,
    "webui/cli/queue/board.py": 1,
    "webui/cli/queue/worker.py": 1,
    "webui/pytest_plugin.py": 1,
    "webui/middleware/token_files.py": 1,
    "webui/wsgi.py": 1,
}


def count_spelled_out(path):
    """Count the commands in a template, or a module's strings that have one, without docstrings."""
    text = path.read_text(encoding="utf-8")
    commands = BARE_COMMAND.findall(text)
    if path.suffix == ".html" or not commands:
        return len(commands)

    count = 0
    left_out = set()
    for node in ast.walk(ast.parse(text)):
        is_docstring = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
        is_rewritten = isinstance(node, ast.Call) and getattr(node.func, "id", "") in {
            "format_examples",
            "with_programs",
        }
        if is_docstring or is_rewritten:
            left_out.update(ast.walk(node))
        if isinstance(node, ast.Constant) and node not in left_out and BARE_COMMAND.search(str(node.value)):
            count += 1
    return count


def test_no_new_message_spells_out_a_command():
    files = list(ROOT.glob("webui/templates/**/*.html"))
    for package in ("jobqueue", "webui", "exercises", "notebooks/lesson"):
        files += (ROOT / package).rglob("*.py")
    counts = {path.relative_to(ROOT).as_posix(): count_spelled_out(path) for path in files}
    found = {name: count for name, count in counts.items() if count}
    assert found == SPELLED_OUT, "write {jobkit()} in a message: see jobqueue/installation.py"
