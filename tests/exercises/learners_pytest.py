"""Runs pytest as a learner does."""

import os
import subprocess
import sys
from pathlib import Path


def run_pytest(*words: str, typed: str = "", cwd: Path = Path()) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-P", "-m", "pytest", "--disable-plugin-autoload", "-p", "tests.patience", *words],
        cwd=cwd,
        env=os.environ | {"COLUMNS": "200", "PYTHONUTF8": "1"},
        input=typed,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        check=False,
    )
