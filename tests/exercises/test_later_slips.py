"""Small slips in the later exercises fail a check, other readings pass, and reports blame the right thing."""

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
    return runner.run(exercise, answer.encode(), PurePosixPath("answer.py"), is_learners=False)


def gives_up(depth: int, tidy: str = "db.rollback()") -> str:
    """Return a loop that tries a statement 12 times, and then carries on without it."""
    loop = f"for _ in range(12):\n try:\n  @\n  break\n except Exception:\n  {tidy}"
    return indent(loop, "    " * depth).lstrip()


NO_TENANT = "if not order:"
ROW_LOCK = 'number = %s FOR UPDATE"'
CANCELS = "%s AND status = 'PENDING'"
SYNCS = "return crm.put(change.contact, email, change.version, if_match=record.etag)"
SLIPS = [
    (
        "tenants_and_cost",
        "credit_at_the_limit",
        NO_TENANT,
        "@\n            self._credit[band, self._turn.get(band)] = 0",
    ),
    ("tenants_and_cost", "any_story", "self._waiting.get(band, {})", "@ if band in 'HNL' else {}"),
    ("tenants_and_cost", "any_story", "[self._tenants[job_id]] -= 1", "[self._tenants[job_id]] = 0"),
    ("tenants_and_cost", "many", "< limit", "< min(limit, 10)"),
    ("durable_claim", "any_story", "SET status = 'SUCCEEDED'", "@, last_error = upper(last_error)"),
    ("durable_claim", "any_text", "payload TEXT", "payload STRING"),
    ("skip_locked", "in_every_state", "status = 'RUNNING' AND lease_until <=", "lease_until <="),
    ("skip_locked", "in_every_state", "ORDER BY run_at", "ORDER BY status, run_at"),
    ("skip_locked", "in_every_state", "ORDER BY run_at", "ORDER BY run_at, attempts"),
    ("skip_locked", "in_every_state", "generation = %s AND status", "generation <= %s AND status"),
    ("skip_locked", "whole_lease", "lease_millis, best", "lease_millis % 86_400_000, best"),
    ("skip_locked", "earliest_of_many", "run_at, number", "run_at"),
    ("skip_locked", "whole_lease", "(worker_id, lease_millis,", "(worker_id, max(lease_millis, 5_000),"),
    ("skip_locked", "report_waits", ROW_LOCK, 'number = %s FOR UPDATE NOWAIT"'),
    ("skip_locked", "report_waits", "run_at = clock_timestamp()", "run_at = now()"),
    ("skip_locked", "report_waits", "%s AND lease_until > clock_timestamp()", "%s AND lease_until > now()"),
    ("skip_locked", "cancelled_in_every_state", CANCELS, "@ AND attempts = 0"),
    ("skip_locked", "cancelled_in_every_state", CANCELS, "%s AND status IN ('PENDING', 'SUCCEEDED')"),
    ("skip_locked", "locked_row_cancelled", CANCELS, "(SELECT number FROM jobs WHERE number = @)"),
    ("idempotent_submit_and_receiver", "seams", "(tenant, request_key)", "'%s<~>%s' % (request_key, tenant)"),
    (
        "idempotent_submit_and_receiver",
        "another_content",
        '(done["account"], done["amount"]) != ',
        'hash((done["account"], done["amount"])) != (lambda *pair: hash(pair))',
    ),
    ("idempotent_submit_and_receiver", "any_deliveries", "done {job_id}", "balance #{job_id}"),
    ("charge_and_receipt", "equal_orders", "order-{order.id}", "{order.customer}{order.id}"),
    ("charge_and_receipt", "booked", "name = ?", "name LIKE ?"),
    ("charge_and_receipt", "booked_after_an_error", "_book(db, order, charge_id)", gives_up(1)),
    ("charge_and_receipt", "receipt_after_an_error", "mail.send(order.customer, charge_id)", gives_up(1)),
    ("resumable_import", "short_pages", "enumerate(page, start)", "@ if cents"),
    ("resumable_import", "after_an_error", "_write(db, page, position)", gives_up(2)),
    ("resumable_import", "resumes", "str(position)", "str(position // 3 * 3)"),
    ("resumable_import", "stops_at_a_shutdown", "str(position)", "str(position)[0]"),
    ("newest_wins", "in_order", "else change.email", "@.lower()"),
    ("newest_wins", "after_a_fault", SYNCS, gives_up(1, "pass") + "\n    return True"),
    ("newest_wins", "stays_deleted", SYNCS, "@ or change.deleted"),
    ("newest_wins", "a_late_deletion", SYNCS, "@ or crm.get(change.contact).email is None"),
    (
        "newest_wins",
        "a_late_deletion",
        "if_match=record.etag",
        "@ if record.email or not record.version else None",
    ),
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
    [
        ("tenants_and_cost", NO_TENANT, ENDS_THE_TURN),
        ("durable_claim", "SET status = 'SUCCEEDED'", "@, last_error = NULL"),
    ],
    ids=["an empty poll ends the turn", "complete clears the error"],
)
def test_what_a_task_leaves_open_passes(short, old, new):
    assert grade(short, old, new).passed


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("short", "old", "new", "mistake"),
    [
        ("tenants_and_cost", NO_TENANT, "@\n            self._credit.clear()", None),
        (
            "durable_claim",
            "(now)\n            changed",
            "(now - 1)\n            changed",
            "not_swept_before_reports",
        ),
        ("durable_claim", "(now)\n            failed", "(now - 1)\n            failed", None),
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
    assert cause in grade("durable_claim", old, new, only="handed_out").reported_check.cause
