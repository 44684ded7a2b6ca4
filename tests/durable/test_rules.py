"""A store keeps its rules: what a program names is saved, and every open queue follows at its next call."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from jobqueue import (
    AdmissionError,
    DeficitRoundRobin,
    DispatchLimit,
    EventLog,
    Jitter,
    JobQueue,
    Limits,
    RetryBudget,
    RetryPolicy,
    RoundRobin,
    StoreError,
    StrictPriority,
    WeightedBands,
    open_queue,
)
from jobqueue.lifecycle import Lifecycle
from jobqueue.stores.rules import load_rules
from jobqueue.worker.limit_log import LimitLog
from tests.contract.observations import polled, polled_ids
from tests.contract.together import run_together
from tests.durable.connections import connect, freeze
from tests.durable.store_work import tables

EVERY_OPTION = {
    "policy": RetryPolicy(3, 70, 900),
    "scheduler": WeightedBands("HLN", DeficitRoundRobin(7), aging_millis=500),
    "limits": Limits(9, 8, 7, {"L": 2}, {"H": 0}),
    "jitter": Jitter.decorrelated(seed=3),
    "retry_budget": RetryBudget(0, 2),
    "dispatch_limit": DispatchLimit(8, 2, tolerant=True),
    "max_run_millis": 400,
    "keep_finished": 0,
    "key_life_millis": 0,
    "lifecycle": Lifecycle,
}


class Careful(Lifecycle):
    pass


class Steady(RetryPolicy):
    def __init__(self, attempts=9):
        super().__init__(attempts, 0, 0)
        object.__setattr__(self, "delays", [77] * attempts)

    def backoff_millis(self, attempt):
        return self.delays[attempt - 1]


class ByName(RoundRobin):
    pass


@pytest.fixture(params=["fast path", "general path"])
def queue(request, place, clock):
    """Return a queue that was opened without options, and that has polled."""
    queue = place.open(clock, log=EventLog() if request.param == "general path" else None)
    queue.poll("w")
    return queue


@pytest.fixture
def change(place, clock):
    """Return a function with which another program opens the store, and names these options."""
    return lambda **options: place.open(clock, **options)


# -- what is saved -----------------------------------------------------------------------------------------


def test_a_program_without_options_reads_each_option_that_another_has_named(change):
    change(**EVERY_OPTION)
    assert change()._options.as_keywords() == EVERY_OPTION


def test_the_defaults_are_fair_and_retry_for_107_minutes(change, clock):
    for queue in (change(), open_queue("memory:", clock)):
        began = clock.now()
        queue.submit("mail")
        while queue.view("J1").status == "PENDING":
            clock.advance_to(queue.view("J1").next_run_at)
            queue.fail("J1", polled(queue).token)
        assert (len(queue.history("J1")), (clock.now() - began) // 60_000) == (20, 107)
        assert queue._options.scheduler == WeightedBands()
    assert change()._rules.record == {}, "they aren't saved, so a later release can change them"


@pytest.mark.parametrize(
    ("later", "differences"),
    [
        ({}, {}),
        ({"policy": None, "scheduler": None, "limits": None}, {}),
        ({"rules": {"max_attempts": 1}}, {"policy": RetryPolicy(1, 70, 900)}),
        ({"policy": RetryPolicy(1)}, {"policy": RetryPolicy(1, 1000, 60_000)}),
        ({"rules": {"base_backoff_millis": 2000}}, {"policy": RetryPolicy(3, 2000, 2000)}),
        ({"rules": {"max_backoff_millis": 10}}, {"policy": RetryPolicy(3, 10, 10)}),
        ({"rules": {"max_backoff_millis": None}}, {"policy": RetryPolicy(3, 70, 600_000)}),
        ({"jitter": None, "keep_finished": None}, {"jitter": None, "keep_finished": None}),
        ({"limits": Limits(max_queued=1)}, {"limits": Limits(1, 8, 7, {"L": 2}, {"H": 0})}),
        ({"rules": {"max_queued": None}}, {"limits": Limits(None, 8, 7, {"L": 2}, {"H": 0})}),
        ({"limits": Limits()}, {"limits": Limits()}),
        ({"rules": {"aging_millis": None}}, {"scheduler": WeightedBands("HLN", DeficitRoundRobin(7))}),
        ({"rules": {"order": "strict"}}, {"scheduler": StrictPriority()}),
        ({"scheduler": WeightedBands()}, {"scheduler": WeightedBands()}),
    ],
    ids=str,
)
def test_a_program_changes_only_what_it_names(sqlite, later, differences):
    sqlite.open(**EVERY_OPTION)
    sqlite.open(**later)
    assert sqlite.open()._options.as_keywords() == EVERY_OPTION | differences


@pytest.mark.parametrize(
    ("rules", "message"),
    [
        ({"max_attempt": 1}, "'max_attempt' isn't a rule, expected one of max_attempts, "),
        ({"own_lifecycle": "Careful"}, "isn't a rule"),
        ({"max_attempts": 0}, "max_attempts"),
        ({"max_attempts": "3"}, "max_attempts"),
        ({"base_backoff_millis": 1.5}, "base_backoff_millis"),
        ({"base_backoff_millis": 9, "max_backoff_millis": 8}, "more than the cap"),
        ({"order": "fifo"}, "expected 'fair' or 'strict'"),
        ({"order": "strict", "aging_millis": 5}, "needs fair order"),
        ({"jitter": Jitter.full()}, "pass it as the option jitter="),
        ({"max_queued_per_band": {"X": 1}}, "not a band"),
        ("max_attempts=1", "rules: "),
    ],
    ids=str,
)
def test_an_invalid_rule_is_named_and_creates_no_store(tmp_path, rules, message):
    for url in ("memory:", f"sqlite:///{tmp_path}/jobs.db"):
        with pytest.raises((TypeError, ValueError), match=message):
            open_queue(url, rules=rules)
    assert list(tmp_path.iterdir()) == []


def test_a_single_rule_as_an_option_gets_the_right_spelling():
    with pytest.raises(TypeError, match=r"pass rules=\{'max_attempts': "):
        open_queue("memory:", max_attempts=1)


def test_aging_alone_does_not_end_a_stores_strict_order(change):
    change(scheduler=StrictPriority())
    with pytest.raises(ValueError, match="the queue's order is strict"):
        change(rules={"aging_millis": 1000, "max_attempts": 1})
    assert change()._rules.record == {"order": "strict"}
    assert change(rules={"aging_millis": 1000, "order": "fair"})._rules.aging_millis == 1000


def test_programs_that_start_together_keep_each_others_rules(place):
    place.open()
    names = ["max_attempts", "max_queued", "keep_finished", "max_run_millis", "aging_millis", "quantum"]
    run_together(len(names), lambda number: place.open(rules={names[number]: 7}))
    assert place.open()._rules.record == dict.fromkeys(names, 7)


def test_a_commands_own_limit_is_not_saved_and_gives_way_to_the_stores(change):
    board = change(_fallback={"max_queued": 1})
    board.submit("mail")
    with pytest.raises(AdmissionError):
        board.submit("mail")
    change().submit("mail")
    change(limits=Limits(max_queued=3))
    assert board.submit("mail") == "J3"


# -- an open queue follows ---------------------------------------------------------------------------------


def test_a_failure_follows_fewer_attempts(queue, change):
    queue.submit("charge")
    lease = polled(queue)
    change(policy=RetryPolicy(1))
    queue.fail("J1", lease.token)
    assert (queue.view("J1").status, queue.max_attempts) == ("DEAD", 1)


def test_an_expiry_follows_the_policy_and_the_jitter_whoever_notices(queue, change, clock):
    rules = {"policy": RetryPolicy(4, 700, 90_000), "jitter": Jitter.decorrelated(seed=3)}
    worker = change(**rules)
    alone = JobQueue(clock, **rules)
    worker.submit("mail"), alone.submit("mail")
    for _ in range(5):
        assert worker.poll("w", 1000) == alone.poll("w", 1000)
        clock.advance(100_000)
        assert queue.view("J1") == alone.view("J1")


def test_a_completion_follows_keep_finished(queue, change):
    queue.submit("mail")
    lease = polled(queue)
    change(keep_finished=0)
    queue.complete("J1", lease.token)
    assert queue.list_jobs() == []


def test_polls_and_renewals_follow_a_timeout_and_its_removal(queue, change):
    queue.submit_many(["mail"] * 2)
    change(max_run_millis=500)
    first = queue.poll("w", 9000)
    change(max_run_millis=None)
    assert (first.lease_until, queue.poll("w", 9000).lease_until) == (500, 9000)
    change(max_run_millis=600)
    assert queue.renew("J1", first.token, 9000).lease_until == 600


def test_a_poll_follows_the_order_in_both_directions(queue, change):
    queue.submit_many([{"type": "mail", "priority": priority} for priority in [0] + [1] * 9])
    change(scheduler=StrictPriority())
    assert [lease.job_id for lease in queue.poll_many("w", 9000, 4, types=["mail"])] == ["J2", "J3", "J4", "J5"]
    change(scheduler=WeightedBands("NH"))
    assert queue.next_up(1) == polled_ids(queue, 1) == ["J1"]


def test_waiting_jobs_are_ranked_again_when_aging_begins_and_ends(queue, change, clock):
    queue.submit_many(["newsletter"] * 2)
    change(scheduler=WeightedBands(aging_millis=1000))
    clock.advance(1000)
    queue.submit("password reset", priority=9)
    assert polled(queue).job_id == "J1"
    change(rules={"aging_millis": None})
    assert polled_ids(queue) == ["J3", "J2"]


def test_a_poll_follows_a_limit_on_running_jobs(queue, change):
    queue.submit_many(["charge"] * 3)
    change(limits=Limits(max_running_per_tenant=1))
    assert polled_ids(queue) == ["J1"]
    change(limits=Limits())
    assert polled_ids(queue) == ["J2", "J3"]


def test_each_kind_of_submit_follows_a_limit(queue, change, place):
    with connect(place, autocommit=True) as own:
        submits = [
            lambda: queue.submit("mail"),
            lambda: queue.submit("mail", connection=own),
            lambda: queue.submit_once("key", "mail"),
        ]
        for submit in submits:
            change(limits=Limits(max_queued=0))
            with pytest.raises(AdmissionError):
                submit()
            change(limits=Limits())
            submit()
    assert queue.stats().by_status["PENDING"] == 3


def test_a_submit_from_an_older_snapshot_does_not_bring_the_old_rules_back(postgres, clock, caplog):
    with connect(postgres) as own:
        postgres.open(clock)
        own.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        own.execute("SELECT 1")
        queue = postgres.open(clock, RetryPolicy(1))
        queue.submit("mail", connection=own)
    assert (queue.max_attempts, caplog.messages) == (1, [])


def test_a_submit_from_an_older_snapshot_is_not_rejected_for_a_limit_that_is_gone(postgres, clock):
    queue = postgres.open(clock, limits=Limits(max_queued=1))
    with connect(postgres) as own:
        own.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        own.execute("SELECT 1")
        postgres.open(clock, limits=Limits())
        assert queue.submit("mail", connection=own) == "J1"


def test_a_submit_that_starts_again_skips_no_id(queue, change):
    change(policy=RetryPolicy(1))
    assert queue.submit_once("key", "mail").job_id == "J1"


def test_a_poll_leases_no_new_job_under_the_rules_from_before_it(postgres, clock):
    """The poll has read the rules. Then a program, which it doesn't hold up, changes them and submits."""
    queue = postgres.open(clock, log=EventLog())
    queue.poll("w")
    pick = queue._store.pick

    def change_and_pick(*arguments):
        queue._store.pick = pick
        postgres.open(clock, max_run_millis=500, busy_timeout_millis=1).submit("charge")
        return pick(*arguments)

    queue._store.pick = change_and_pick
    lease = queue.poll("w", 9000)
    assert (lease.token, lease.lease_until) == ("J1:1", 500)


def test_a_completion_with_a_poll_is_repeated_whole_if_the_rules_change_in_between(postgres, clock):
    queue = postgres.open(clock)
    queue.submit("charge")
    done = polled(queue)
    pick = queue._store.pick

    def change_and_pick(*arguments):
        queue._store.pick = pick
        postgres.open(clock, max_run_millis=500).submit("charge")
        return pick(*arguments)

    queue._store.pick = change_and_pick
    (lease,) = queue.complete_and_poll(done, None, 9000, ["charge"])
    assert (queue.view("J1").status, lease.job_id, lease.lease_until) == ("SUCCEEDED", "J2", 500)


def test_a_program_that_freezes_while_it_changes_the_rules_holds_up_no_call(postgres, clock):
    queue = postgres.open(clock, busy_timeout_millis=1, keep_finished=0)
    done = []

    def work():
        queue.submit("mail")
        lease = polled(queue)
        queue.complete(lease.job_id, lease.token)
        done.append(lease.job_id)

    work()
    changer = postgres.open(clock)
    freeze(changer, work)
    load_rules(changer._database, {"max_attempts": 1})
    assert len(done) > 3
    assert queue.max_attempts == 1


def test_a_read_that_follows_a_change_writes_nothing(queue, change):
    queue.submit("mail")
    change(policy=RetryPolicy(1))
    before = tables(queue)
    assert (queue.view("J1").status, queue.max_attempts, tables(queue)) == ("PENDING", 1, before)


# -- the log -----------------------------------------------------------------------------------------------


def test_a_change_is_logged_by_whoever_overrides_a_rule_and_by_each_queue_that_follows(queue, change, caplog):
    change(rules={"max_attempts": 7})
    change(rules={"max_attempts": 7})
    assert caplog.messages == []
    change(rules={"max_attempts": 3}, keep_finished=5)
    queue.stats(), queue.stats()
    assert caplog.messages == [
        "this program has changed the queue's rules: max_attempts from 7 to 3",
        "the queue's rules have changed: max_attempts from 20 to 3, keep_finished from none to 5",
    ]


def test_a_workers_log_does_not_blame_failures_for_a_lower_ceiling(sqlite, clock, caplog):
    queue = sqlite.open(clock, dispatch_limit=DispatchLimit(8))
    log = LimitLog(queue, ["mail"], clock)
    queue.submit("mail")
    queue.fail("J1", polled(queue).token)
    log.update()
    assert "failures have lowered the dispatch limit of type mail to 4 of 8" in caplog.text

    sqlite.open(clock, dispatch_limit=DispatchLimit(2))
    queue.sweep()
    caplog.clear()
    log.update()
    assert caplog.messages == []


def test_threads_that_notice_a_change_together_log_it_once(postgres, caplog):
    queue = postgres.open()
    queue.submit("mail")
    with ThreadPoolExecutor(8) as threads:
        list(threads.map(queue.view, ["J1"] * 80))
        postgres.open(rules={"max_attempts": 1})
        list(threads.map(queue.view, ["J1"] * 80))
    assert caplog.messages == ["the queue's rules have changed: max_attempts from 20 to 1"]


# -- the user's own classes --------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("own", "standard", "name"),
    [
        ({"lifecycle": Careful}, {"lifecycle": Lifecycle}, "lifecycle=Careful"),
        ({"policy": Steady()}, {"policy": RetryPolicy()}, "policy=Steady"),
        ({"scheduler": WeightedBands(tenants=ByName())}, {"scheduler": WeightedBands()}, "tenants=ByName"),
    ],
    ids=["lifecycle", "policy", "tenants"],
)
def test_a_program_without_a_stored_class_can_do_all_but_poll(queue, change, clock, *, own, standard, name):
    worker = change(**own)
    queue.submit("mail")
    with pytest.raises(StoreError, match=f"cannot poll: the queue's rules have {name}, .* --queue"):
        queue.poll("w")
    assert polled(worker).generation == 1
    clock.advance(60_000)
    assert queue.view("J1").status == "PENDING"
    change(**standard)
    assert polled(queue).generation == 2


def subclass_of(kit_class):
    return type(f"My{kit_class.__name__}", (kit_class,), {})


@pytest.mark.parametrize(
    ("own", "rules"),
    [
        ({"policy": Steady()}, {"max_attempts": 20}),
        ({"policy": Steady()}, {"base_backoff_millis": 5}),
        ({"scheduler": WeightedBands(tenants=ByName())}, {"order": "strict"}),
        ({"scheduler": WeightedBands(tenants=subclass_of(DeficitRoundRobin)(3))}, {"quantum": 5}),
        ({"scheduler": subclass_of(WeightedBands)()}, {"aging_millis": 5}),
        ({"scheduler": subclass_of(StrictPriority)()}, {"order": "fair"}),
        ({"limits": subclass_of(Limits)(max_queued_per_band={"L": 9})}, {"max_queued": 5}),
        ({"jitter": subclass_of(Jitter).full()}, {"jitter": None}),
        ({"retry_budget": subclass_of(RetryBudget)()}, {"retry_budget": None}),
        ({"dispatch_limit": subclass_of(DispatchLimit)(4)}, {"dispatch_limit": None}),
    ],
    ids=lambda options: next(iter(options)),
)
def test_an_own_object_is_used_as_it_is_and_a_single_rule_cannot_change_it(sqlite, own, rules):
    sqlite.open(limits=Limits(max_running_per_tenant=5))
    worker = sqlite.open(**own)
    with pytest.raises(ValueError, match="which is your own class; change the value in the code"):
        sqlite.open(rules=rules)
    with pytest.raises(ValueError, match="which is your own class"):
        open_queue("memory:", **own, rules=rules)
    sqlite.open(keep_finished=5)
    worker.submit("mail")
    assert polled(worker).job_id == "J1"
    for queue in (worker, open_queue("memory:", **own)):
        assert {name: getattr(queue._options, name) for name in own} == own


def test_a_single_rule_can_change_what_lies_outside_an_own_object(change):
    worker = change(policy=Steady(), scheduler=WeightedBands(tenants=ByName()))
    change(rules={"order": "fair", "aging_millis": 5, "max_attempts": 9})
    assert (worker.poll("w"), worker._rules.aging_millis) == (None, 5)


def test_an_own_policy_with_outdated_values_keeps_its_methods_but_repeats_no_job(change, clock):
    old = change(policy=Steady(9))
    old.submit("charge")
    lease = polled(old)
    new = change(policy=Steady(1))
    old.fail("J1", lease.token)
    assert old.view("J1").next_run_at == 77

    clock.advance(77)
    with pytest.raises(StoreError, match=r"policy=Steady, .* with different values"):
        old.poll("w")
    assert (new.poll("w"), new.view("J1").status) == (None, "DEAD")
