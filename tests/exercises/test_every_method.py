"""A rule that a task states for several methods is checked in each of them."""

import ast
import re
import textwrap

import pytest

from exercises.grader.judging.catalogue import find
from exercises.grader.judging.runner import restrict_to_check
from exercises.grader.verify.grading_pool import AnswerSource, grading_pool

pytestmark = pytest.mark.slow

SIX = "submit claim view complete fail sweep"
REDRIVES = "retry_dead redrive redrive_many"


def with_slip(source, method, old, new):
    """Give one method its own copy of all helpers, and make the change only there."""
    queue = next(node for node in ast.parse(source).body if getattr(node, "name", "").endswith("Queue"))
    functions = {node.name: ast.unparse(node) for node in queue.body if isinstance(node, ast.FunctionDef)}
    helpers = [name for name in functions if re.match("_[a-z]|sweep", name) and name != method]
    copy = "\n".join(functions[name] for name in (method, *helpers))
    copy = re.sub(rf"\b({'|'.join(helpers)})\(", r"\1_copy(", copy)
    assert old in copy
    return f"{source}\nclass {queue.name}({queue.name}):\n{textwrap.indent(copy.replace(old, new), '    ')}\n"


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("name", "check", "methods", "old", "new"),
    [
        (
            "dead_letters_and_redrive",
            "any_story",
            REDRIVES,
            "job.failed_at = None",
            "job.failed_at = job.deadline = None",
        ),
        (
            "dead_letters_and_redrive",
            "any_story",
            REDRIVES,
            "job.attempts = 0",
            "job.attempts = 0; job.notes.clear()",
        ),
        ("dead_letters_and_redrive", "any_story", "redrive", "job.run_at = run_at", "pass"),
        ("dead_letters_and_redrive", "any_story", "redrive", "is not Status.DEAD", "is Status.PENDING"),
        (
            "dead_letters_and_redrive",
            "any_story",
            "redrive",
            "raise NotDead",
            "job.attempts = 0; raise NotDead",
        ),
        ("coding_round", "any_order", "complete fail view", "(job, job.lease_until", "(job, now"),
        (
            "coding_round",
            "any_arguments",
            "fail",
            "job_id not in self.jobs",
            "int(job_id[1:]) > len(self.jobs)",
        ),
        ("durable_claim", "any_story", "complete fail", "ended_at +", "now +"),
        (
            "coding_round",
            "report_after_waiting",
            "fail",
            "with self.lock:\n        job, now =",
            "now = self.time.now()\n    with self.lock:\n        job, _ =",
        ),
        (
            "coding_round",
            "any_order",
            "complete fail",
            "!= JobStatus.RUNNING",
            "not in ('RUNNING', 'CANCELLED')",
        ),
        (
            "durable_claim",
            "broken_and_closed",
            SIX,
            "except BaseException",
            "except (StaleLeaseError, UnicodeError)",
        ),
        (
            "durable_claim",
            "broken_and_closed",
            SIX,
            "except BaseException",
            "except (StaleLeaseError, sqlite3.Error)",
        ),
    ],
)
def test_a_slip_in_one_method_fails_a_check_that_the_solution_passes(name, check, methods, old, new):
    exercise = restrict_to_check(find(name), check)
    solution = exercise.text("solution.py")
    methods = methods.split()
    answers = [with_slip(solution, methods[0], old, old)]
    answers += [with_slip(solution, method, old, new) for method in methods]

    with grading_pool(exercise, hosts=1) as pool:
        verdicts = [result.verdict for (result,) in pool.grade(map(AnswerSource, answers))]
    assert verdicts == ["pass", *["fail"] * len(methods)]


def test_a_method_that_is_not_written_yet_has_nothing_to_roll_back():
    exercise = restrict_to_check(find("durable_claim"), "broken_and_closed")
    answer = exercise.text("solution.py").replace("return self._expire_due(now)", "raise NotImplementedError")
    with grading_pool(exercise, hosts=1) as pool:
        ((result,),) = pool.grade([AnswerSource(answer)])
    assert result.verdict == "pass"
