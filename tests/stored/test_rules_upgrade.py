"""The upgrade from version 9 gives a store its workers' rules, and repeats no job."""

from pathlib import Path

import pytest

from jobqueue import Jitter, ManualClock, RetryPolicy, WeightedBands, open_queue
from tests.databases import need_postgres
from tests.stored.stores import story

pytestmark = pytest.mark.parametrize("engine", ["sqlite", "postgres"])

DEFAULT = "[5, 1000, 60000]"
RUNNING = "J18"  # in 0.12.0's sample, on its first attempt until 10,620 ms. J19 has the newest lease.


@pytest.fixture
def clock():
    return ManualClock(2000)


@pytest.fixture
def upgrade(open_dump, engine, clock):
    """Return a function that changes 0.12.0's sample, and opens it with only these options."""

    def upgraded(*, newest=DEFAULT, running=DEFAULT, attempts=1, aging="NULL", **options):
        dump = Path(story.__file__).with_name(f"9-2553f9fd.{engine}.sql").read_text(encoding="utf-8")
        if engine == "postgres":
            dump += "SET search_path TO kept_store;"
        dump += f"""
            UPDATE jobs SET lease_policy = '{newest}' WHERE number = 19;
            UPDATE jobs SET lease_policy = '{running}', attempts = {attempts} WHERE number = 18;
            UPDATE totals SET aging_millis = {aging};
        """
        return open_dump(engine, dump, clock, options=options)

    return upgraded


@pytest.mark.parametrize(
    ("newest", "policy", "jitter"),
    [
        (DEFAULT, RetryPolicy(20, 1000, 600_000), None),
        ("[1, 1000, 60000]", RetryPolicy(1, 1000, 60_000), None),
        ('[7, 0, 50, "equal", 3]', RetryPolicy(7, 0, 50), Jitter.equal(3)),
        ('[5, 1000, 60000, "full", 0]', RetryPolicy(20, 1000, 600_000), Jitter.full()),
    ],
)
def test_the_newest_leases_policy_and_jitter_become_the_rules_unless_they_were_the_defaults(
    upgrade, newest, policy, jitter
):
    options = upgrade(newest=newest, running="[9, 9, 9]", aging=60_000)._options
    assert (options.policy, options.jitter) == (policy, jitter)
    assert options.scheduler == WeightedBands(aging_millis=60_000)


@pytest.mark.parametrize("ending", ["expiry", "failure"])
@pytest.mark.parametrize(
    ("before", "status"),
    [
        ({"running": "[1, 1000, 60000]"}, "DEAD"),
        ({"running": "[1, 1000, 60000]", "policy": RetryPolicy(9)}, "DEAD"),
        ({"attempts": 5}, "DEAD"),
        ({"attempts": 4}, "PENDING"),
    ],
    ids=str,
)
def test_a_job_on_its_last_attempt_is_not_retried_under_more_generous_rules(
    upgrade, clock, before, status, ending
):
    queue = upgrade(**before)
    assert queue.renew(RUNNING, f"{RUNNING}:1", 1000).lease_until == 10_620
    if ending == "expiry":
        clock.advance_to(10_620)
    else:
        queue.fail(RUNNING, f"{RUNNING}:1")
    view = queue.view(RUNNING)
    assert (view.status, view.dead_reason) == (status, "attempts_exhausted" if status == "DEAD" else None)


def test_such_a_job_can_still_be_completed(upgrade):
    queue = upgrade(running="[1, 1000, 60000]")
    queue.complete(RUNNING, f"{RUNNING}:1")
    assert queue.view(RUNNING).status == "SUCCEEDED"


def test_a_later_program_knows_it_too_and_a_redrive_gives_the_job_all_attempts(upgrade, clock, engine):
    database = upgrade(running="[1, 1000, 60000]")._database
    clock.advance_to(10_620)
    is_file = engine == "sqlite"
    url = f"sqlite:///{database.address}" if is_file else need_postgres()
    with open_queue(url, clock, **({} if is_file else {"schema": database._schema})) as queue:
        queue.retry_dead(RUNNING)
        queue.fail(RUNNING, queue.poll("w", types=["running"]).token)
        assert queue.view(RUNNING).status == "PENDING"
