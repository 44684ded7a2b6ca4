"""The puzzle about dead letters accepts any right answer, and shows why a wrong one fails."""

import pytest

from tests.notebooks.puzzling import SOLVED, edited, verdict

REDRIVE = 'queue.redrive(dead_job.id, actor="me", note="the service is back")'
CORRECT = 'queue.redrive(dead_job.id, actor="me", note="new address", payload=address)'
IS_WANTED = 'dead_job.dead_reason != "deadline"'
STOP = "shop.stop_worker(payload)"
HAS_SHIPPED = "shop.has_shipped(payload)"


def submit_anew(job_type, arguments=""):
    """Return the solution's last line, changed so that it submits one type of job anew."""
    submit = f"queue.submit(dead_job.type, payload{arguments})"
    return f"{submit} if dead_job.type == {job_type!r} else {REDRIVE}"


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (REDRIVE, "queue.retry_dead(dead_job.id)"),
        (REDRIVE, submit_anew("parcel")),
        (REDRIVE, submit_anew("login code", ", deadline_millis=dead_job.deadline")),
        (CORRECT, 'queue.submit("email", address)'),
        (HAS_SHIPPED, f'(dead_job.type == "parcel" and {HAS_SHIPPED})'),
        (STOP, f"shop.has_shipped(payload); {STOP}"),  # it looks again afterward
        (STOP, f'if dead_job.last_error == "lease expired": {STOP}'),
        (IS_WANTED, "(dead_job.deadline is None or dead_job.deadline > 20_000)"),
        (
            f"{IS_WANTED} and not {HAS_SHIPPED}:\n        {REDRIVE}",
            f"not {HAS_SHIPPED}:\n        try: {REDRIVE}\n        except IllegalStateError: pass",
        ),
    ],
)
def test_a_right_answer_wins(old, new):
    assert SOLVED in verdict("triage", edited("triage", old, new))


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ("", "pass", "(order 72) was never charged"),
        (IS_WANTED, f'{IS_WANTED} and dead_job.last_error != "timed out"', "(order 72) was never charged"),
        (REDRIVE, submit_anew("payment"), "The bank got different idempotency keys: J1 and J4"),
        (REDRIVE, f"{REDRIVE}; queue.submit(dead_job.type, payload)", "(order 72) was charged twice"),
        (HAS_SHIPPED, f'(dead_job.last_error == "lease expired" and {HAS_SHIPPED})', "76) was shipped twice"),
        (HAS_SHIPPED, 'dead_job.type == "parcel"', "(order 75) was never shipped"),
        (f"{STOP}\n", "pass\n", "(order 77) was shipped twice. Worker A wasn't dead"),
        (
            STOP,
            f"found = shop.has_shipped(payload); {STOP}; shop.has_shipped = lambda _: found",
            "and your stop",
        ),
        (STOP, "shop.correct_address(payload)", "needs an email address, but you passed 'order 71'"),
        (CORRECT, REDRIVE, "The queue rejected your call: cannot redrive J1: its failure was permanent"),
        ("payload=address", "unchanged=True", "(ada at example.org) was never sent"),
        (IS_WANTED, "True", "J4 has missed its deadline. Is it still needed?"),
        (IS_WANTED, 'dead_job.type != "login code"', "(for Bo) was never sent"),
        (REDRIVE, submit_anew("login code"), "(for Cy) was sent at 17.5 s, but its deadline was 12 s"),
        ('note="the service is back"', 'note="later", deadline_millis=900_000', "(for Cy) was sent at 17.5 s"),
        (REDRIVE, f'{REDRIVE}; queue.submit("refund", payload)', "a 'refund' job with the payload 'order 71'"),
        ("has_shipped(payload)", "has_shipped(dead_job.id)", "must be a job's payload, such as 'order 71'"),
        ("", "for _ in range(9): queue.submit('payment', 'order 71')", "filled the queue with over 20 jobs"),
        ("", "queue.prune(keep=0, dead=True)", "(order 72) was never charged"),
    ],
)
def test_a_wrong_answer_loses_and_hears_why(old, new, words):
    text = verdict("triage", edited("triage", old, new))
    assert words in text
    assert SOLVED not in text
