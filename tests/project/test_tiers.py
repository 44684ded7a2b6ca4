"""`make test` keeps a real run of each part of the kit."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.tiers import SLOW, is_slow

ROOT = Path(__file__).parents[2]


@pytest.mark.slow
def test_make_test_has_each_sample_and_nothing_else_of_the_slow_places():
    """A sample that is renamed, or marked slow, would drop out without a word."""
    places = [f"tests/{place.removesuffix('::')}" for place, samples in SLOW.items() if samples]
    command = [sys.executable, "-m", "pytest", "--collect-only", "-m", "not long and not slow", *places]
    listed = subprocess.run([*command, "--verbosity=-1"], cwd=ROOT, capture_output=True, text=True, check=True)
    kept = [line for line in listed.stdout.splitlines() if "::" in line]
    samples = [f"tests/{place}{sample}" for place, samples in SLOW.items() for sample in samples]
    assert [sample for sample in samples if not any(test.startswith(sample) for test in kept)] == []
    assert [test for test in kept if is_slow(test)] == []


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
