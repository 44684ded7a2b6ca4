"""A teacher's renumbered copy of any released exercise still loads, grades, and names its known mistakes."""

from dataclasses import replace
from pathlib import PurePath

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import find, load
from exercises.grader.judging.diagnosis import diagnose
from exercises.grader.judging.records import CheckResult, Verdict
from exercises.grader.verify.grading_pool import grade_answers
from exercises.grader.verify.verify_mistakes import list_known_mistake_problems, list_verdicts_file_problems
from tests.exercises.graded_answers import need_server_for
from tests.released.sources import RELEASES, sources

pytestmark = pytest.mark.slow

COPIES = [
    (release, path.parent.name)
    for release in RELEASES
    for path in sources(release, "exercises")
    if path.name == "exercise.toml"
]
WITH_OLD_HELPERS = ("232a99b3", "ex17_coding_round")


@pytest.fixture
def copy(release, name, tmp_path):
    folder = tmp_path / f"ex{int(name[2:4]) + 50}_mine"
    for path, text in sources(release, "exercises").items():
        if path.is_relative_to(name):
            file = folder / path.relative_to(name)
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text, encoding="utf-8")
    return load(folder)


def results_of(exercise, fails):
    """Return the results of an answer that fails these checks with these labels, and passes the others."""
    results = []
    for check in exercise.checks:
        result = CheckResult(check.name, check.task, check.points, check.promise, Verdict.PASS)
        if check.name in fails:
            result = replace(result, verdict=Verdict.FAIL, how=fails[check.name])
        results.append(result)
    return results


@pytest.mark.parametrize(("release", "name"), COPIES)
def test_a_copy_names_its_mistakes_by_todays_labels(copy, name):
    """Nothing needs grading: `jobkit verify` shows that today's verdicts.toml has the harness's labels."""
    original = find(name)
    lost = []
    for mistake in copy.misconceptions:
        recorded = mistake.forms[0]
        successor = original.find_mistake(mistake.id)
        if not recorded.fails or successor is None or successor.forms[0].edits != recorded.edits:
            continue
        fails = {check: successor.forms[0].fails.get(check, how) for check, how in recorded.fails.items()}
        diagnosis = diagnose(results_of(copy, fails), copy.misconceptions)
        if diagnosis is None or diagnosis.misconception != mistake.id:
            lost.append(mistake.id)
    assert lost == []


@pytest.mark.parametrize(
    ("release", "name"),
    [pytest.param(*case, marks=() if case == WITH_OLD_HELPERS else pytest.mark.long) for case in COPIES],
)
def test_a_copy_passes_its_solution(copy):
    """Every check of a released exercise runs on today's harness."""
    need_server_for(copy)
    (result,) = grade_answers(copy, [copy.text("solution.py")], hosts=1)
    assert [check.name for check in result.checks if check.verdict is not Verdict.PASS] == []


@pytest.mark.parametrize(("release", "name"), [("232a99b3", "ex07_whole_queue")])
def test_a_copy_grades_and_names_a_mistake_whose_label_has_a_new_detail(copy):
    answer = copy.find_mistake("renewal_may_shorten").applied_to(copy.text("solution.py"))
    (result,) = grade_answers(copy, [answer], hosts=1)
    assert result.diagnosis.misconception == "renewal_may_shorten"


@pytest.mark.parametrize(("release", "name"), [("36bba253", "ex08_hhhnnl_and_borrowing")])
def test_the_verdicts_of_a_copy_are_verified(copy):
    assert list(list_known_mistake_problems(copy, quick=True)) == []
    assert list(list_verdicts_file_problems(copy, quick=True)) == []


@pytest.mark.parametrize(("release", "name"), [("36bba253", "ex08_hhhnnl_and_borrowing")])
def test_a_copy_with_other_words_in_its_reports_tells_a_mistake_from_one_that_fails_alike(copy):
    solution = copy.text("solution.py")
    reworded = copy.text("verdicts.toml").replace("; got", ", but got").replace("<-- here", "(here)")
    (copy.folder / "verdicts.toml").write_text(reworded, encoding="utf-8")

    def diagnosis_of(key):
        answer = solution.replace("(-priority,", f"({key},")
        result = runner.run(load(copy.folder), answer.encode(), PurePath("answer.py"), copies=False)
        assert result.list_checks_with_verdict(Verdict.FAIL)
        return result.diagnosis

    assert diagnosis_of("0").misconception == "all_alike_within"
    assert diagnosis_of("-abs(priority)") is None

    (copy.folder / "solution.py").write_text("# Withheld.", encoding="utf-8")
    assert diagnosis_of("0") is None


@pytest.mark.parametrize(("release", "name"), [("36bba253", "ex05_dead_letters_and_redrive")])
def test_a_copy_without_its_solution_names_a_mistake_that_it_recorded_in_earlier_words(copy):
    """Without the solution, the mistake can't run again, so only the recorded report can confirm it."""
    mistake = next(
        mistake
        for mistake in copy.misconceptions
        if "refused with NotDeadError; got accepted" in mistake.forms[0].written.report
    )
    answer = mistake.applied_to(copy.text("solution.py"))
    (copy.folder / "solution.py").write_text("# Withheld.", encoding="utf-8")

    result = runner.run(load(copy.folder), answer.encode(), PurePath("answer.py"), copies=False)

    assert result.reported_check.expected == "NotDeadError"
    assert result.diagnosis.misconception == mistake.id
    assert result.diagnosis.exact
