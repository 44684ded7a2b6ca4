"""The one command: help everywhere, one clear line for bad use, a clean stop, no control characters."""

import logging
import os
import re
import select
import signal
import socket
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import click
import psutil
import pytest
from click.testing import CliRunner

from exercises.escaping import escape_and_truncate
from jobqueue import JobQueue, ManualClock, RetryPolicy
from tests.children import Child
from tests.patience import PATIENCE
from tests.worker.boards import own_data, said_at_start
from webui.cli import main
from webui.cli.jobkit import _UNKNOWN_COMMAND_ADVICE, GROUPS
from webui.cli.queue.worker_log import WorkerLog
from webui.middleware.auth import Role
from webui.middleware.token_files import format_token_table, read_tokens

ROOT = Path(__file__).parents[2]

COMMANDS = sorted(main.commands)

STOPS = ["SIGINT", "SIGTERM", "SIGHUP"]


def _call(*arguments):
    return CliRunner().invoke(main, arguments)


@pytest.mark.parametrize("command", [None, *COMMANDS])
def test_every_command_has_help(command) -> None:
    """`--help` says what a command does."""
    result = _call(*([command] if command else []), "--help")
    assert result.exit_code == 0
    assert len(result.output.splitlines()) > 4
    by_word = _call("help", *([command] if command else []))
    assert (by_word.exit_code, by_word.output) == (0, result.output)


def test_the_help_gives_every_command_one_line_in_its_group(monkeypatch) -> None:
    """Click's test runner would set a width of its own, two columns more than in a terminal of 80."""
    monkeypatch.setenv("COLUMNS", "80")
    text = main.get_help(click.Context(main, info_name="jobkit", **main.context_settings))
    assert max(map(len, text.splitlines())) <= 80

    sections = text.split("\n\n")[-len(GROUPS) :]
    for section, (title, group) in zip(sections, GROUPS.items(), strict=True):
        heading, *rows = section.splitlines()
        assert heading == f"{title}:"
        assert [row.split(maxsplit=1) for row in rows] == [[name, group[name].summary] for name in group]


def test_the_help_names_a_command_that_a_program_has_added(monkeypatch) -> None:
    monkeypatch.setitem(main.commands, "deploy", click.Command("deploy", help="Ship it."))
    assert _call("--help").output.endswith("  deploy        Ship it.\n")


def test_the_advice_for_an_unknown_command_names_only_commands_that_exist() -> None:
    advised = re.findall(r"`jobkit ([a-z-]+)", " ".join(_UNKNOWN_COMMAND_ADVICE.values()))
    assert set(advised) <= set(COMMANDS)


def test_a_command_that_a_message_prints_has_its_flags():
    """`as_argument` stands for an exercise's name with --exercises."""
    advised = set()
    for file in [*ROOT.glob("webui/**/*.py"), *ROOT.glob("exercises/[a-z]*/**/*.py")]:
        source = file.read_text(encoding="utf-8").replace(".as_argument}", "} --exercises")
        source = source.replace("{jobkit()}", "jobkit")
        for command, rest in re.findall(r"jobkit ([a-z-]+) ([^`\"\n,;)]*)", source):
            if command in COMMANDS:
                advised |= {(command, flag) for flag in re.findall(r"--[a-z-]+", rest)}
    assert ("solution", "--exercises") in advised
    assert [(name, flag) for name, flag in advised if flag not in _call(name, "--help").output] == []


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        (["board", "--port", "0"], "0 is not in the range"),
        (["board", "--port", "99999"], "99999 is not in the range"),
        (["board", "--db", "nowhere:"], "url: 'nowhere:' isn't a supported store"),
        (["worker", "--url", "http://127.0.0.1:1/"], "--url needs a --token"),
        (["worker", "--url", f"http://127.0.0.1:1/secret-{'a' * 32}/live/"], "--url contains the board's key"),
        (["worker", "--url", "http://127.0.0.1:1/secret-project/"], "--url needs a --token"),
        (["worker", "--url", "nonsense", "--token", "x"], "url: expected an address"),
        (["worker", "--db", "memory:", "--url", "http://127.0.0.1:1/"], "pass either --db or --url, not both"),
        (
            ["worker", "--db", "memory:", "--types", "fax"],
            "--types: expected one or more of demo-mail, demo-invoice, demo-resize",
        ),
        (["worker", "--db", "memory:", "--lease", "0"], "'--lease': 0.0 is not in the range"),
        (["demo-load", "--db", "memory:", "--jobs", "0"], "0 is not in the range"),
        (
            ["board", "--db", "memory:", "--host", ""],
            "--host is empty. Leave it out, or pass an address of this machine.",
        ),
        (["board", "--db", "memory:", "--host", "  "], "--host is empty"),
        (["board", "--db", "memory:", "--host", "192.0.2.1"], "cannot listen at 192.0.2.1: "),
        (
            ["board", "--db", "memory:", "--host", "192.0.2.1", "--port", "8123"],
            "cannot listen at port 8123 of 192.0.2.1: ",
        ),
        (["bord"], "No such command 'bord'"),
        (["help", "bord"], "No such command 'bord'"),
        (["serve"], "`jobkit lab` serves the lessons"),
        (["stories"], "`jobkit lab` serves the stories"),
        (["Exercises"], "`jobkit list` lists the exercises"),
        (["notebooks"], "`jobkit lab` opens the notebooks"),
        (["course"], "`jobkit progress`"),
        (["manual"], "`jobkit lab` serves the manual"),
        (["test", "your_own_queue"], "`jobkit check` tests your code"),
        (["help", "test"], "`jobkit check` tests your code"),
        (["submit", "--db", "memory:"], "Submit a job from Python"),
    ],
)
def test_bad_use_gets_a_clear_line(arguments, words) -> None:
    """What is wrong is said in the last line, without a traceback."""
    result = _call(*arguments)
    assert result.exit_code in {1, 2}
    assert words in result.output.splitlines()[-1]
    assert "None" not in result.output
    assert "Traceback" not in result.output


@pytest.mark.parametrize("command", [["board", "--db", "memory:"], ["lab"]])
def test_a_taken_port_gets_one_clear_line(command) -> None:
    """A port that was asked for and is taken is an error, not another port."""
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        taken.listen()
        port = taken.getsockname()[1]
        result = _call(*command, "--port", str(port))
    assert result.exit_code == 1
    assert result.output.startswith(f"Error: cannot listen at port {port} of 127.0.0.1: ")
    assert "Choose another with --port, or leave it out." in result.output
    assert len(result.output.splitlines()) == 1


@pytest.fixture
def without_nohup():
    """If the tests run under nohup, a child would inherit that SIGHUP is ignored. It inherits no handler."""
    before = signal.signal(signal.SIGHUP, lambda *_: None)
    yield
    signal.signal(signal.SIGHUP, before)


@pytest.mark.slow
@pytest.mark.skipif(os.name == "nt", reason="Windows has no SIGINT for one process")
@pytest.mark.parametrize("name", STOPS)
@pytest.mark.usefixtures("without_nohup")
def test_the_board_answers_and_stops_at_once(name, tmp_path: Path) -> None:
    """The printed address answers; Ctrl-C, kill and a closed terminal end the program with code 0."""
    sort = getattr(signal, name)
    command = [sys.executable, "-u", "-m", "webui.cli", "board", "--db", "memory:"]
    environment = os.environ | own_data(tmp_path)
    with Child(command, cwd=ROOT, env=environment, stdout=subprocess.PIPE, text=True) as process:
        lines = said_at_start(process)
        url = lines[0].split()[-1]
        assert lines[3].split()[-1] == lines[2].split()[-1].removesuffix("api/v1/")
        assert lines[4].startswith("Store:")
        assert lines[5].startswith("Rules:        max_attempts=20, ")
        assert [line.split()[0] for line in lines[7:]] == ["producer", "worker", "operator"]
        with urllib.request.urlopen(url, timeout=PATIENCE) as answer:
            assert b"This is a job queue" in answer.read()
        process.send_signal(sort)
        assert process.wait(25) == 0  # before the server's 30 s for an idle connection
        assert process.stdout.read() == "Stopped.\n"  # type: ignore[union-attr]


@pytest.mark.slow
def test_two_boards_take_two_ports(tmp_path: Path) -> None:
    """Without --port, the second board finds a free port by itself."""
    command = [sys.executable, "-u", "-m", "webui.cli", "board", "--db", "memory:"]
    more = {"cwd": ROOT, "env": os.environ | own_data(tmp_path), "stdout": subprocess.PIPE, "text": True}
    with Child(command, **more) as one, Child(command, **more) as two:
        urls = {process.stdout.readline().split()[-1] for process in (one, two)}  # type: ignore[union-attr]
    assert len(urls) == 2


@pytest.mark.skipif(os.name == "nt", reason="make is for POSIX shells; the README has pip lines for Windows")
def test_a_machine_without_a_new_enough_python_gets_one_clear_line(tmp_path: Path) -> None:
    """`make lab` where every python is too old says what is needed and how to point to one."""
    for tool in ("make", "sh", "rm", "touch"):
        (tmp_path / tool).symlink_to(
            next(p for p in ("/usr/bin", "/bin") if (Path(p) / tool).exists()) + f"/{tool}"
        )
    for name in ("python3", "python"):
        (tmp_path / name).write_text("#!/bin/sh\nexit 1\n")
        (tmp_path / name).chmod(0o755)
    copy = tmp_path / "clone"
    copy.mkdir()
    for name in ("Makefile", "pyproject.toml", "constraints.txt"):
        (copy / name).write_bytes((ROOT / name).read_bytes())
    result = subprocess.run(
        ["make", "lab"], cwd=copy, env={"PATH": str(tmp_path)}, capture_output=True, text=True, check=False
    )
    assert result.returncode != 0
    assert result.stdout.startswith("jobkit needs Python 3.11 or newer, and found none.")
    assert not (copy / ".venv").exists()


class _Lab:
    """A running `jobkit lab` with folders of its own, and the JupyterLab that it started."""

    def __init__(self, folder) -> None:
        self.work, self.scratch = folder / "work", folder / "scratch"
        self.work.mkdir()
        self.scratch.mkdir()
        environment = os.environ | {"TMPDIR": str(self.scratch), "PYTHONPATH": str(ROOT)}
        command = [sys.executable, "-u", "-m", "webui.cli", "lab"]
        self.process = Child(command, cwd=self.work, env=environment, stdout=subprocess.PIPE, text=True)
        # It gives up by itself after a minute, and then there is no further line.
        self.lines = said_at_start(self.process)
        children = psutil.Process(self.process.pid).children()
        (jupyter,) = (child for child in children if "jupyterlab.labapp" in " ".join(child.cmdline()))
        self.runtime_folder = Path(jupyter.environ()["JUPYTER_RUNTIME_DIR"])
        self.jupyter = os.pidfd_open(jupyter.pid)

    def address(self):
        return next(line.split()[-1] for line in self.lines if line.startswith("The lessons:"))

    def ended(self, seconds):
        """Wait for the end of JupyterLab, and return whether it came in time."""
        return select.select([self.jupyter], [], [], seconds)[0] != []


@pytest.fixture
def lab(tmp_path: Path) -> Iterator[Any]:
    """Return a running `jobkit lab`; nothing of it outlives the test."""
    pytest.importorskip("jupyterlab")
    lab = _Lab(tmp_path)
    yield lab
    lab.process.kill()
    lab.process.communicate()
    lab.ended(20)
    os.close(lab.jupyter)


ON_LINUX = pytest.mark.skipif(not hasattr(os, "pidfd_open"), reason="waiting for a foreign process is Linux's")


@ON_LINUX
@pytest.mark.parametrize(
    "name", [STOPS[0], *(pytest.param(name, marks=pytest.mark.long) for name in STOPS[1:])]
)
@pytest.mark.slow
@pytest.mark.usefixtures("without_nohup")
def test_the_lab_leaves_nothing_behind(lab, name: str) -> None:
    """It ends with code 0, JupyterLab with it, and of its temporary folder nothing is left; the copies stay."""
    with urllib.request.urlopen(lab.address(), timeout=PATIENCE) as answer:
        assert answer.status == 200
    lab.process.send_signal(getattr(signal, name))
    assert lab.process.wait(PATIENCE) == 0
    assert lab.ended(0)
    assert list(lab.scratch.glob("jobkit-*")) == []
    assert not lab.runtime_folder.exists()
    assert (lab.work / "answers" / "lessons" / "00_start_here.ipynb").exists()


@pytest.mark.long
@ON_LINUX
def test_a_lab_that_is_killed_takes_jupyter_along(lab) -> None:
    """Nobody can tell JupyterLab of a kill -9: it notices that the pipe to its parent is closed."""
    lab.process.kill()
    assert lab.process.wait(PATIENCE) == -signal.SIGKILL
    assert lab.ended(30)


FORGED = "w: J7 done"

HOSTILE = f"x\x1b[2J\x9b31m\x7f\r\u202e\u2066\u200by\n{FORGED}"

WITHOUT_FOREIGN_TEXT = {"build", "review", "list"}

CASES = [
    [HOSTILE],
    ["mission", f"--{HOSTILE}"],
    ["demo-load", "--jobs", HOSTILE],
    ["board", "--db", HOSTILE],
    ["board", "--token-file", HOSTILE],
    ["board", "--db", "memory:", "--host", HOSTILE],
    ["worker", "--db", HOSTILE],
    ["worker", "--types", HOSTILE],
    ["worker", "--url", HOSTILE, "--token", "x"],
    ["demo-load", "--db", HOSTILE],
    ["demo-load", "--db", f"sqlite:///{HOSTILE}/none.db"],
    ["demo-load", "--url", f"http://127.0.0.1:9/{HOSTILE}", "--token", "x"],
    ["token", "--role", "worker", "--name", HOSTILE],
    ["token", "--role", "worker", "--name", "w", "--tenants", HOSTILE],
    ["token", "--role", HOSTILE],
    ["status", "--db", f"sqlite:///{HOSTILE}/none.db"],
    ["postgres", "--data", "file\x1b[2J"],
    ["lab", "file\x1b[2J"],
    ["site", "file\x1b[2J"],
    ["site", "public", "--base-url", HOSTILE],
    *(
        [name, HOSTILE]
        for name in (
            "start",
            "check",
            "hint",
            "reset",
            "watch",
            "solution",
            "grade",
            "verify",
            "autograder",
            "new-exercise",
            "mission",
        )
    ),
    ["grade", "handed_in", "--dry-run"],
    ["notebook", HOSTILE, "x.ipynb"],
    ["notebook", "your_own_queue", HOSTILE],
    ["compare", HOSTILE],
    ["compare", "crash", "--on", "rq", "--set", HOSTILE],
    ["progress", "--import", HOSTILE],
    ["progress", "--export", HOSTILE],
]


def assert_plain(output) -> None:
    """Line breaks are ours, and nothing else in it is for the terminal."""
    assert output.replace("\n", "").isprintable(), ascii(output)
    assert not any(line.startswith(FORGED) for line in output.splitlines())


def test_every_command_is_asked() -> None:
    """A new command has to show here what it does with foreign text."""
    assert set(main.commands) == WITHOUT_FOREIGN_TEXT | {case[0] for case in CASES} - {HOSTILE}


@pytest.mark.parametrize("arguments", CASES, ids=lambda case: escape_and_truncate(" ".join(case)[:40]))
def test_no_argument_reaches_the_terminal_as_it_is(
    arguments, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Whatever a command says of a name, a path or an address, it writes its control characters out."""
    monkeypatch.chdir(tmp_path)
    if os.name != "nt":  # Windows has no such file names
        (tmp_path / "file\x1b[2J").write_text("no folder")
        (tmp_path / "handed_in" / HOSTILE).mkdir(parents=True)
        for name in ("your_own_queue.py", f"{HOSTILE}.txt"):
            (tmp_path / "handed_in" / HOSTILE / name).write_text("")
    result = CliRunner().invoke(main, arguments)
    assert result.exception is None or isinstance(result.exception, SystemExit), result.exception
    assert result.output
    assert_plain(result.output)


@pytest.mark.parametrize(
    "word", ["leased", "renewed", "failed", "refused", "released", "abandoned", "unanswered"]
)
def test_a_worker_prints_one_line_for_each_thing_that_it_says(word, capsys: pytest.CaptureFixture[str]) -> None:
    """An error's text cannot make a line of its own, and neither can the name of a type or of the worker."""
    queue = JobQueue(ManualClock(), RetryPolicy(1, 0, 0))
    queue.submit(HOSTILE, HOSTILE, tenant=HOSTILE)
    for lease in (queue.poll(HOSTILE, 1000), None):
        WorkerLog(HOSTILE, queue).tell(word, lease, HOSTILE)
    output = capsys.readouterr().out
    assert output.count("\n") == 2
    assert_plain(output)


def test_what_is_logged_is_plain() -> None:
    """A traceback quotes the words of errors, and those may be anybody's."""
    CliRunner().invoke(main, ["list"])
    try:
        pytest.fail(HOSTILE)
    except pytest.fail.Exception:
        record = logging.LogRecord("x", logging.ERROR, "x", 1, "of %s", (HOSTILE,), sys.exc_info())
    output = logging.lastResort.format(record)  # type: ignore[union-attr]
    assert "Traceback" in output
    assert_plain(output)


def test_a_token_file_holds_any_name(tmp_path: Path) -> None:
    """What the command prints is one TOML table, whatever the name is."""
    path = tmp_path / "tokens.toml"
    path.write_text(format_token_table(HOSTILE, Role.WORKER, frozenset({HOSTILE}), "token"))
    assert_plain(path.read_text())
    found = read_tokens(path).find_grant("token")
    assert (found.name, found.tenants) == (HOSTILE, {HOSTILE})  # type: ignore[union-attr]


def test_the_command_alone_prints_its_help():
    assert _call().output == _call("--help").output
