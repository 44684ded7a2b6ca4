"""Small slips in ex09 to ex16 fail a check, other readings pass, and reports blame the right thing."""

from dataclasses import replace
from pathlib import PurePosixPath
from textwrap import indent

import pytest

from exercises.grader.judging import runner
from exercises.grader.judging.catalogue import find
from exercises.grader.judging.misconceptions import apply_replacements
from exercises.grader.judging.records import Result, Verdict
from tests.exercises.graded_answers import need_server_for, patient

pytestmark = pytest.mark.slow


def grade(short: str, old: str, new: str, only: str = "") -> Result:
    """Grade the solution with one edit, by all checks or by one. `@` in `new` stands for `old`."""
    exercise = patient(find(short))
    need_server_for(exercise)
    if only:
        checks = tuple(replace(check, needs=()) for check in exercise.checks if check.name == only)
        exercise = replace(exercise, checks=checks, misconceptions=())
    answer = apply_replacements(exercise.text("solution.py"), [(old, new.replace("@", old))], short)
    return runner.run(exercise, answer.encode(), PurePosixPath("answer.py"), copies=False)


def gives_up(depth: int, tidy: str = "db.rollback()") -> str:
    """Return a loop that tries a statement 12 times, and then carries on without it."""
    loop = f"for _ in range(12):\n try:\n  @\n  break\n except Exception:\n  {tidy}"
    return indent(loop, "    " * depth).lstrip()


NO_TENANT = "if not order:"
ROW_LOCK = 'number = %s FOR UPDATE"'
CANCELS = "%s AND status = 'PENDING'"
SYNCS = "return crm.put(change.contact, email, change.version, if_match=record.etag)"
SLIPS = [
    ("ex09", "credit_at_the_limit", NO_TENANT, "@\n            self._credit[band, self._turn.get(band)] = 0"),
    ("ex09", "any_story", "self._waiting.get(band, {})", "@ if band in 'HNL' else {}"),
    ("ex09", "any_story", "[self._tenants[job_id]] -= 1", "[self._tenants[job_id]] = 0"),
    ("ex09", "many", "< limit", "< min(limit, 10)"),
    ("ex10", "any_story", "SET status = 'SUCCEEDED'", "@, last_error = upper(last_error)"),
    ("ex10", "any_text", "payload TEXT", "payload STRING"),
    ("ex11", "in_every_state", "status = 'RUNNING' AND lease_until <=", "lease_until <="),
    ("ex11", "in_every_state", "ORDER BY run_at", "ORDER BY status, run_at"),
    ("ex11", "in_every_state", "ORDER BY run_at", "ORDER BY run_at, attempts"),
    ("ex11", "in_every_state", "generation = %s AND status", "generation <= %s AND status"),
    ("ex11", "whole_lease", "lease_millis, best", "lease_millis % 86_400_000, best"),
    ("ex11", "earliest_of_many", "run_at, number", "run_at"),
    ("ex11", "whole_lease", "(worker_id, lease_millis,", "(worker_id, max(lease_millis, 5_000),"),
    ("ex11", "report_waits", ROW_LOCK, 'number = %s FOR UPDATE NOWAIT"'),
    ("ex11", "report_waits", "run_at = clock_timestamp()", "run_at = now()"),
    ("ex11", "report_waits", "%s AND lease_until > clock_timestamp()", "%s AND lease_until > now()"),
    ("ex11", "cancelled_in_every_state", CANCELS, "@ AND attempts = 0"),
    ("ex11", "cancelled_in_every_state", CANCELS, "%s AND status IN ('PENDING', 'SUCCEEDED')"),
    ("ex11", "locked_row_cancelled", CANCELS, "(SELECT number FROM jobs WHERE number = @)"),
    ("ex12", "seams", "(tenant, request_key)", "'%s<~>%s' % (request_key, tenant)"),
    (
        "ex12",
        "another_content",
        '(done["account"], done["amount"]) != ',
        'hash((done["account"], done["amount"])) != (lambda *pair: hash(pair))',
    ),
    ("ex12", "any_deliveries", "done {job_id}", "balance #{job_id}"),
    ("ex14", "equal_orders", "order-{order.id}", "{order.customer}{order.id}"),
    ("ex14", "booked", "name = ?", "name LIKE ?"),
    ("ex14", "booked_after_an_error", "_book(db, order, charge_id)", gives_up(1)),
    ("ex14", "receipt_after_an_error", "mail.send(order.customer, charge_id)", gives_up(1)),
    ("ex15", "short_pages", "enumerate(page, start)", "@ if cents"),
    ("ex15", "after_an_error", "_write(db, page, position)", gives_up(2)),
    ("ex15", "resumes", "str(position)", "str(position // 3 * 3)"),
    ("ex15", "stops_at_a_shutdown", "str(position)", "str(position)[0]"),
    ("ex16", "in_order", "else change.email", "@.lower()"),
    ("ex16", "after_a_fault", SYNCS, gives_up(1, "pass") + "\n    return True"),
    ("ex16", "stays_deleted", SYNCS, "@ or change.deleted"),
    ("ex16", "a_late_deletion", SYNCS, "@ or crm.get(change.contact).email is None"),
    ("ex16", "a_late_deletion", "if_match=record.etag", "@ if record.email or not record.version else None"),
]


@pytest.mark.sampled(3)
@pytest.mark.parametrize(("short", "check", "old", "new"), SLIPS, ids=["-".join(slip[:2]) for slip in SLIPS])
def test_a_slip_fails_its_check(short, check, old, new):
    (result,) = grade(short, old, new, only=check).checks
    assert result.verdict is Verdict.FAIL
    assert result.expected, "the edited file must load"
    assert not result.cause


ENDS_THE_TURN = """@
            if band in self._turn:
                self._turn[band] += chr(0)  # sorts right after that tenant, and is no tenant's name"""


@pytest.mark.parametrize(
    ("short", "old", "new"),
    [("ex09", NO_TENANT, ENDS_THE_TURN), ("ex10", "SET status = 'SUCCEEDED'", "@, last_error = NULL")],
    ids=["an empty poll ends the turn", "complete clears the error"],
)
def test_what_a_task_leaves_open_passes(short, old, new):
    assert grade(short, old, new).passed


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("short", "old", "new", "mistake"),
    [
        ("ex09", NO_TENANT, "@\n            self._credit.clear()", None),
        ("ex10", "(now)\n            changed", "(now - 1)\n            changed", "not_swept_before_reports"),
        ("ex10", "(now)\n            failed", "(now - 1)\n            failed", None),
    ],
)
def test_a_mistake_is_named_only_if_the_trace_ends_as_its_own_does(short, old, new, mistake):
    result = grade(short, old, new)
    assert result.list_checks_with_verdict(Verdict.FAIL)
    assert (result.diagnosis and result.diagnosis.misconception) == mistake


@pytest.mark.parametrize(
    ("old", "new", "cause"),
    [
        ("LIMIT 1", "@ FOR UPDATE", "claim uses FOR UPDATE, which SQLite lacks."),
        ('self._connection.execute("COMMIT")', "pass", "a return or a raise before COMMIT"),
    ],
)
def test_an_error_of_sqlite_is_the_headline(old, new, cause):
    assert cause in grade("ex10", old, new, only="handed_out").reported_check.cause
