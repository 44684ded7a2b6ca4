"""A key that is made from the date passes a quick retry, so the crash test also tries one after midnight."""

import datetime
import time
from datetime import UTC, date

import pytest

from jobqueue.testing import crash_test

pytestmark = pytest.mark.slow

WARNING = r"If midnight passes before a retry, .* extra effect: pay\. .* at test_midnight\.py:\d+"


@pytest.fixture(autouse=True)
def far_from_midnight(monkeypatch):
    """Near a real midnight, the search's own retries would be on the next day."""
    monkeypatch.setattr(time, "time", lambda: datetime.datetime(2026, 6, 17, 12, 5, tzinfo=UTC).timestamp())


def paying(key, is_due=lambda: True, **options):
    def body(trial):
        pay = trial.watch(lambda _cents, **_: None, "pay")
        trial.run(lambda: is_due() and pay(100, idempotency_key=f"rent-{key()}"))

    return crash_test(body, auto=True, **options)


@pytest.mark.parametrize(
    "key",
    [
        lambda: date.today().isoformat(),  # noqa: DTZ011
        lambda: datetime.date.today().isocalendar().week,  # noqa: DTZ011
        lambda: f"{datetime.datetime.now(UTC):%Y-%m}",
        lambda: datetime.datetime.utcnow().date(),  # noqa: DTZ003
        lambda: time.time() // 3600,
        lambda: time.strftime("%Y"),
        lambda: time.gmtime().tm_year,
    ],
)
def test_a_key_from_the_clock(key):
    clocks = date, time.strftime, time.gmtime
    with pytest.warns(UserWarning, match=WARNING):
        paying(key)()
    assert clocks == (date, time.strftime, time.gmtime)


@pytest.mark.parametrize("due_on", ["2026-03-01", "2026-06-10"])
def test_a_job_that_does_nothing_before_a_fixed_date(due_on):
    def today():
        return str(datetime.datetime.now(UTC).date())

    with pytest.warns(UserWarning, match=WARNING):
        paying(today, lambda: today() >= due_on)()


def test_a_pass_says_so_if_the_job_works_only_today():
    report = paying(lambda: 17, lambda: str(datetime.datetime.now(UTC)) > "2026-06-17 12").report()
    assert (report.story, report.warnings) == (None, [])
    assert "couldn't try a retry after midnight" in report.notes[-1]


def test_a_date_that_is_only_stored_needs_no_warning():
    def body(trial):
        def job():
            scratch = trial.folder / "paid_on.tmp"
            scratch.write_text(str(datetime.datetime.now(UTC).date()))
            scratch.replace(trial.folder / "paid_on")

        trial.run(job)

    report = crash_test(body, auto=True, faults=["crash"]).report()
    assert (report.story, report.warnings) == (None, [])
