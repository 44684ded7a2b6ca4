"""A task's `earns` fixes its points, so that adding a check changes no score."""

import pytest

from exercises.grader.judging.catalogue import BadExerciseError, load
from tests.exercises.classes import jobkit

EARNS = "{ ends_on_time = 3, refusals_are_free = 1 }"


def load_rate_limit(folder, earns=EARNS, *, before=""):
    """Load the template of a teacher's exercise, with this table in its task, and more settings before it."""
    assert jobkit("new-exercise", "Rate limit", "--exercises", folder).exit_code == 0
    settings = folder / "ex51_rate_limit/exercise.toml"
    text = settings.read_text(encoding="utf-8").replace("[[tasks]]\n", f"[[tasks]]\nearns = {earns}\n")
    settings.write_text(f"{before}\n{text}", encoding="utf-8")
    return load(settings.parent)


def test_the_named_checks_get_their_points_and_the_others_get_none(tmp_path):
    assert {check.name: check.points for check in load_rate_limit(tmp_path).checks} == {
        "happy_path": 0,
        "keeps_the_limit": 0,
        "ends_on_time": 3,
        "refusals_are_free": 1,
    }


@pytest.mark.parametrize(
    ("earns", "said"),
    [
        ("{ ends_on_time = 3, refusals_are_free = 2 }", "task 1 is worth 4 points, but its checks add up to 5"),
        ("{}", "task 1 is worth 4 points, but its checks add up to 0"),
        ("{ ends_in_time = 4 }", "task 1 has 'ends_in_time' in `earns`, but that isn't the name of one of its"),
        ("{ ends_on_time = 4 }", "refusals_are_free is worth 0 points, so an answer could fail it"),
        ('{ ends_on_time = "4" }', "in task 1, `earns` must give each check in it a whole number"),
        ("{ ends_on_time = 5, refusals_are_free = -1 }", "whole number of points, at least 1"),
        ("{ ends_on_time = 3, refusals_are_free = true }", "whole number of points, at least 1"),
        ('["ends_on_time"]', "whole number of points, at least 1"),
    ],
)
def test_a_flaw_in_the_table_is_named(tmp_path, earns, said):
    with pytest.raises(BadExerciseError, match=said):
        load_rate_limit(tmp_path, earns)


def test_an_independent_check_does_not_vouch_for_the_checks_that_it_needs(tmp_path):
    with pytest.raises(BadExerciseError, match="happy_path is worth 0 points"):
        load_rate_limit(tmp_path, before='independent = ["keeps_the_limit"]')
