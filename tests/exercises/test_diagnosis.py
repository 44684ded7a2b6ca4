"""From failures to the idea behind them, also in real wrong answers; and the honesty to say nothing."""

from dataclasses import replace
from pathlib import Path

import pytest

from exercises.grader.judging import catalogue, runner
from exercises.grader.judging.diagnosis import diagnose
from exercises.grader.judging.misconceptions import Form, Misconception, RecordedVerdicts
from exercises.grader.judging.records import CheckResult, Result, Verdict
from exercises.grader.verify import grading_pool
from tests.cases import one_in
from tests.exercises.graded_answers import built
from tests.exercises.sample_answers import changed

pytestmark = pytest.mark.slow

PASS, FAIL, HOLE = Verdict.PASS, Verdict.FAIL, Verdict.NOT_ATTEMPTED


def results(**ends: Verdict | str) -> list[CheckResult]:
    """One result per check: a verdict, or the way in which it failed."""
    return [
        CheckResult(name, 1, 1, "promise", end)
        if isinstance(end, Verdict)
        else CheckResult(name, 1, 1, "promise", FAIL, how=end)
        for name, end in ends.items()
    ]


def form(**fails: str) -> Form:
    return Form((("old", "new"),), next(iter(fails)), RecordedVerdicts(fails))


def misconception(name: str, *forms: Form) -> Misconception:
    return Misconception(name, name, f"sentence of {name}", ("1", "2", "3"), forms)


ONE, TWO = misconception("one", form(a="x", b="x")), misconception("two", form(b="x", c="x"))


def test_a_pattern_that_fits_in_every_check_is_an_exact_diagnosis() -> None:
    """The misconception whose failures are these, and no others."""
    found = diagnose(results(a="x", b="x", c=PASS), [ONE, TWO])
    assert found is not None
    assert (found.misconception, found.check, found.exact) == ("one", "a", True)


def test_the_same_checks_failed_in_another_way_are_another_mistake() -> None:
    """Accepted is not refused with the wrong error: which of the two was seen decides."""
    accepted, other = misconception("takes", form(a="accepted")), misconception("errs", form(a="other error"))
    found = diagnose(results(a="other error", b=PASS), [accepted, other])
    assert found is not None
    assert (found.misconception, found.exact) == ("errs", True)


def test_a_way_of_failing_that_nobody_knows_is_not_explained() -> None:
    """All checks of a pattern failed, but none of them so: nothing is claimed."""
    assert diagnose(results(a="y", b="y", c=PASS), [ONE, TWO]) is None


def test_one_check_that_failed_in_another_way_speaks_against_a_near_pattern() -> None:
    """Three of four alike are not enough when the fourth shows that it is something else."""
    wide = misconception("wide", form(a="x", b="x", c="x", d="x"))
    assert diagnose(results(a="x", b="x", c="x", d="y"), [wide]) is None


def test_any_form_of_a_misconception_will_do() -> None:
    """The same idea in one method only fails fewer checks, and is still named without doubt."""
    found = diagnose(results(a="x", b=PASS), [misconception("one", form(a="x", b="x"), form(a="x"))])
    assert found is not None
    assert (found.misconception, found.exact, found.against) == ("one", True, ())


def test_no_failure_means_no_diagnosis() -> None:
    """Holes and stops are no misconceptions."""
    assert diagnose(results(a=PASS, b=HOLE, c=Verdict.STOPPED), [ONE, TWO]) is None


def test_a_near_pattern_is_named_as_near_with_what_speaks_against_it() -> None:
    """Three of four failures in common: it looks most like this one, but the fourth passed."""
    wide = misconception("wide", form(a="x", b="x", c="x", d="x"))
    found = diagnose(results(a="x", b="x", c="x", d=PASS, e=PASS), [wide, misconception("far", form(e="x"))])
    assert found is not None
    assert (found.misconception, found.exact, found.against) == ("wide", False, ("d",))


def test_a_near_pattern_whose_own_check_passed_is_not_named() -> None:
    """The check that shows it best does not show it."""
    wide = misconception("wide", form(a="x", b="x", c="x", d="x"))
    assert diagnose(results(a=PASS, b="x", c="x", d="x"), [wide]) is None


def test_what_is_not_written_yet_is_left_out_of_the_comparison() -> None:
    """A hole speaks neither for nor against; what explains the rest is named, but not as certain."""
    found = diagnose(results(a="x", b=HOLE, c=HOLE), [ONE, TWO])
    assert found is not None
    assert (found.misconception, found.exact, found.against) == ("one", False, ())


def test_several_that_nothing_written_so_far_tells_apart_are_all_named() -> None:
    """What would tell them apart is a hole."""
    one, two = misconception("one", form(a="x", b="x")), misconception("two", form(a="x", c="x"))
    found = diagnose(results(a="x", b=HOLE, c=HOLE, d=PASS), [one, two])
    assert found is not None
    assert (found.misconception, found.exact, found.rivals) == ("one", False, ("two. sentence of two",))


def test_of_several_mistakes_the_one_behind_the_first_failure_comes_first() -> None:
    """What else failed is another mistake's, and its turn comes later."""
    early, late = misconception("early", form(a="x", b="x")), misconception("late", form(c="x"))
    found = diagnose(results(a="x", b="x", c="x", d=PASS), [late, early])
    assert found is not None
    assert (found.misconception, found.exact) == ("early", False)


def test_a_misconception_that_a_passed_check_speaks_against_gives_way() -> None:
    """Near is not enough where another one fits without contradiction."""
    near, fitting = misconception("near", form(a="x", b="x", c="x")), misconception("fitting", form(a="x"))
    found = diagnose(results(a="x", b="x", c=PASS), [near, fitting])
    assert found is not None
    assert found.misconception == "fitting"


def test_no_guess_is_made_between_two_that_explain_different_things() -> None:
    """Each explains two of three failures: it would be arbitrary to name one."""
    one, two = misconception("one", form(a="x", b="x")), misconception("two", form(a="x", c="x"))
    assert diagnose(results(a="x", b="x", c="x"), [one, two]) is None


def test_no_guess_is_made_between_two_that_are_equally_near() -> None:
    """Three of four in common with each: neither is named."""
    one = misconception("one", form(a="x", b="x", c="x", d="x"))
    two = misconception("two", form(a="x", b="x", c="x", e="x"))
    assert diagnose(results(a="x", b="x", c="x", d=PASS, e=PASS), [one]) is not None
    assert diagnose(results(a="x", b="x", c="x", d=PASS, e=PASS), [one, two]) is None


def test_a_far_pattern_is_not_named() -> None:
    """One failure of four in common is no likeness."""
    wide = misconception("wide", form(a="x", b="x", c="x", d="x"))
    assert diagnose(results(a="x", b=PASS, c=PASS, d=PASS), [wide]) is None


GAP = "one id twice, by a gap"
FLAG = misconception("flag", form(a=GAP, b="x", c="x", d="x"))


def test_a_gap_is_named_by_its_key_check_whichever_other_races_were_found() -> None:
    found = diagnose(results(e="x", a=GAP, b="y", c=PASS, d=PASS), [FLAG, TWO])
    assert (found.misconception, found.check, found.exact) == ("flag", "a", False)


def test_a_gap_is_not_named_by_another_check_or_if_two_mistakes_have_it() -> None:
    assert diagnose(results(a=PASS, b=GAP, c=PASS, d=PASS), [FLAG]) is None
    twin = misconception("twin", form(a=GAP, b="z", c="z", d="z"))
    assert diagnose(results(a=GAP, b=PASS, c=PASS, d=PASS), [FLAG, twin]) is None


def test_a_gap_does_not_hide_the_failure_of_an_earlier_task() -> None:
    earlier, *races = results(e="x", a=GAP, b=PASS, c=PASS, d=PASS)
    assert diagnose([earlier, *(replace(race, task=2) for race in races)], [FLAG]) is None


def test_the_trace_shown_is_of_a_check_that_failed() -> None:
    """If the best check for it is a hole, another failed one stands in."""
    found = diagnose(results(a=HOLE, b="x"), [ONE])
    assert found is not None
    assert found.check == "b"


UNKNOWN = "for name in dict.fromkeys(job_ids) if"
RETURN = "        job.run_at = run_at\n        job.attempts = 0\n"
PLAUSIBLE = {
    "dead_letters_and_redrive unknown, last first": (
        (UNKNOWN, UNKNOWN.replace("dict", "list(dict").replace(") if", "))[::-1] if")),
        "unknown_in_another_order",
    ),
    "dead_letters_and_redrive unknown, sorted": (
        (UNKNOWN, "for name in sorted(set(job_ids)) if"),
        "unknown_in_another_order",
    ),
    "dead_letters_and_redrive moved to the end": (
        (RETURN, f"{RETURN}        self._jobs[job_id] = self._jobs.pop(job_id)\n"),
        "back_of_the_line",
    ),
    "dead_letters_and_redrive run_at as it was": ((RETURN, "        job.attempts = 0\n"), "run_at_of_before"),
}


def graded(short: str, text: str) -> Result:
    """Check a text as if a learner had written it; once, as long as nothing changes that decides."""
    return grading_pool.grade_answers(catalogue.find(short), [text], 1)[0]


@pytest.mark.parametrize("name", one_in(3, PLAUSIBLE))
def test_a_plausible_wrong_turn_is_named_without_doubt(name: str) -> None:
    """By what it does, not by how it is built."""
    edit, misconception = PLAUSIBLE[name]
    short = name.partition(" ")[0]
    found = graded(short, changed(catalogue.find(short).text("solution.py"), edit)).diagnosis
    assert found is not None
    assert (found.misconception, found.exact, found.against) == (misconception, True, ())


def test_a_double_payment_is_reported_before_an_earlier_tasks_mistake() -> None:
    """It does harm, so it also costs more than a fifth of the points."""
    shop = catalogue.find("idempotent_submit_and_receiver")
    careless = built(shop, "effect_then_mark").replace("(tenant, request_key)", "(tenant, request_key.strip())")
    result = runner.run(shop, careless.encode(), Path("idempotent_submit_and_receiver.py"), is_learners=False)
    assert result.list_checks_with_verdict(Verdict.FAIL)[0] == "keys_as_they_are"
    assert result.reported_check is not None
    assert result.reported_check.how == "paid twice"
    assert result.points < 0.8 * result.possible
