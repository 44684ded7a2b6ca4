"""Spares the tests of pages and reports from running the same checks on the same code again and again.

The grader's own tests don't use this, and neither does a test that starts a `jobkit` process.
"""

import ast
from functools import cache

import pytest

from exercises.grader.judging import check_loop
from exercises.grader.judging.records import Verdict
from exercises.grader.process import browser_answer
from exercises.syntax import parse


@pytest.fixture(scope="module")
def known_passes():
    """Within one test file, don't repeat a check that the same code has passed. A failing check always runs."""
    run_check = check_loop._run_check
    passes = {}

    def run_unless_passed(check, case, session, earlier):
        if check_loop._find_skip_result(check, earlier) or _needs_a_real_run(case, session):
            return run_check(check, case, session, earlier)

        answer = session.answer
        key = (check.run, check.name, session.exercise.limits, _code_of(answer.source), *answer.helpers.items())
        result = passes.get(key) or run_check(check, case, session, earlier)
        if result.verdict is Verdict.PASS:
            passes[key] = result
        return result

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(check_loop, "_run_check", run_unless_passed)
        yield


def _needs_a_real_run(case, session):
    """Return whether the verdict depends on more than the code, or the run leaves more than a verdict."""
    can_print = any("print" in source for source in [session.answer.source, *session.answer.helpers.values()])
    shares_findings = session.exercise.kind == "tests"
    return can_print or shares_findings or case.replay or browser_answer.IN_BROWSER


@cache
def _code_of(source):
    """Return a source without its comments and layout."""
    try:
        return ast.dump(parse(source))
    except (SyntaxError, ValueError):
        return source
