"""On a full disk a learner's files stay as they were, and no empty one appears."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

from webui.cli import main

pytestmark = [pytest.mark.slow, pytest.mark.skipif(os.name == "nt", reason="Windows has no limit to set")]

# With this limit a file can be created, but each write fails. Python ignores the signal that comes with it.
FULL = "import resource as r; r.setrlimit(r.RLIMIT_FSIZE, (0, 0)); from webui.cli import main; main()"


def files(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.mark.parametrize(
    "command", ["start dead_letters_and_redrive", "reset tenants_and_cost", "progress --export mine.json"]
)
def test_a_command_says_that_it_failed_and_changes_no_file(tmp_path, monkeypatch, command):
    monkeypatch.chdir(tmp_path)
    assert CliRunner().invoke(main, ["start", "tenants_and_cost"]).exit_code == 0
    before = files(tmp_path)
    environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[2])}
    arguments = [sys.executable, "-B", "-c", FULL, *command.split()]
    ran = subprocess.run(arguments, env=environment, capture_output=True, text=True, check=False)
    assert ran.returncode != 0
    assert "File too large" in ran.stderr
    assert "Traceback" not in ran.stderr
    assert files(tmp_path) == before
