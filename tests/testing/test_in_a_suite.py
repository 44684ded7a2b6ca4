"""The crash test fits into somebody else's test suite and environment."""

import re
import shutil
import subprocess
import sys
import unittest
from unittest import mock

import pytest

from jobqueue.testing import crash_test
from tests.testing import fakes
from tests.testing.conftest import ROOT

pytestmark = pytest.mark.slow

patch = mock.patch("tests.testing.fakes.bank")


def check(trial, bank):
    assert fakes.bank is bank
    trial.run(trial.watch(lambda: None))


@crash_test
@patch
def test_a_patch_below(bank, trial, tmp_path):
    assert tmp_path.is_dir()
    check(trial, bank)


@patch
@crash_test
def test_a_patch_above(bank, trial, tmp_path):
    assert tmp_path.is_dir()
    check(trial, bank)


class TestWithUnittest(unittest.TestCase):
    @crash_test
    @patch
    def test_a_patch_below(self, trial, bank):
        check(trial, bank)

    @patch
    @crash_test
    def test_a_patch_above(self, trial, bank):
        check(trial, bank)

    @patch
    @crash_test
    @mock.patch("tests.testing.fakes.Cache")
    def test_both(self, cache, bank, trial):
        assert fakes.Cache is cache
        check(trial, bank)


ALONE = """
import runpy, sys
sys.path[:0] = sys.argv[1:]
runpy.run_path("test_credit.py")["test_one_credit"]()
report = runpy.run_path("test_shop.py")["test_the_customer_pays_once"].report()
assert "unsafe when a worker freezes" in str(report)
assert not [name for name in sys.modules if name.startswith(("jobqueue.simulation", "webui", "exercises"))]
"""


def run_alone(project, packages):
    """Run the manual's examples in a Python that has no other package."""
    command = [sys.executable, "-I", "-S", "-c", ALONE, str(project), str(packages)]
    done = subprocess.run(command, cwd=project, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


@pytest.mark.usefixtures("manual")
def test_the_folder_jobqueue_alone_is_enough_and_no_simulator_is_loaded(tmp_path):
    shutil.copytree(ROOT / "jobqueue", tmp_path / "jobqueue")
    run_alone(tmp_path, tmp_path)


def test_the_manuals_install_adds_only_the_names_that_it_lists(manual, tmp_path):
    pytest.importorskip("pip")
    words = re.search(r"pip install .*path/to/jobkit", manual)[0].split()[:-1]
    offline = ["--no-index", "--no-build-isolation", "--no-compile", "--target", tmp_path / "packages"]
    subprocess.run([sys.executable, "-m", *words, *offline, ROOT], check=True, capture_output=True)
    names = {path.name for path in (tmp_path / "packages").iterdir() if path.name.isidentifier()}
    assert all(f"`{name}`" in manual for name in names - {"bin", "Scripts", "share", "etc"})
    run_alone(tmp_path, tmp_path / "packages")
