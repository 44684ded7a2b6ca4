"""`make mutants` finds a file's tests, and names a slip before it starts."""

import pytest

from tests.project.mutants import OWN_TESTS, ROOT, files_and_tests


@pytest.fixture(autouse=True)
def in_the_checkout(monkeypatch):
    monkeypatch.chdir(ROOT)


def test_each_file_with_known_tests_is_accepted():
    for file, tests in OWN_TESTS.items():
        assert files_and_tests([f"./{file}", "--tests", *tests]) == ([file], list(tests))
        assert files_and_tests([file, "--tests"]) == ([file], sorted(tests))


def test_one_test_of_a_file_can_be_named():
    test = "tests/contract/test_clock.py::test_something"
    assert files_and_tests(["jobqueue/clock.py", "--tests", test]) == (["jobqueue/clock.py"], [test])


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ("jobqueue/retrys.py", "There is no jobqueue/retrys.py."),
        ("jobqueue/retry.py --tests tests/contracts", "There is no tests/contracts."),
        ("jobqueue --tests tests/contract", "jobqueue is a folder."),
        ("webui/templates/base.html --tests tests/webui", "base.html isn't a Python file in one of"),
        ("hatch_build.py --tests tests/contract", "hatch_build.py isn't a Python file in one of"),
        ("jobqueue/clock.py --tests", "Name the tests of jobqueue/clock.py in TESTS."),
    ],
)
def test_a_slip_is_named(arguments, said, capsys):
    with pytest.raises(SystemExit):
        files_and_tests(arguments.split())
    assert said in capsys.readouterr().err
