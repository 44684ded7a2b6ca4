"""The checks of part two. The model judges each call, so a script only says what happens.

A task's first check waits for the task before, its other scripts wait for its first, and its random calls and
races wait for its scripts.
"""

from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import permutations, product

from exercises import get_kit_folder
from exercises.grader.judging.acts import Mismatch
from exercises.grader.judging.case import Broken, Case
from exercises.grader.judging.catalogue import load
from exercises.grader.judging.check import Check, Story, check
from exercises.grader.judging.race_checks import holds
from exercises.grader.judging.records import PART_ONE_RULE
from exercises.grader.races.play import AFTER, BEFORE, RESTART
from exercises.grader.races.race_test import Call, Got, Judge, Library, RaceTest, Seen, Take, Wrong
from exercises.harness.queues import two_threads
from exercises.harness.queues.grown_queue import DISK, LEASE_MILLIS, GrownQueue, start_over
from exercises.harness.queues.herd import HERD, MOST_ALIKE, MOST_IN_A_WINDOW, SPREAD, WINDOW_MILLIS, windows
from exercises.harness.queues.long_runs import WORKLOADS, result_of
from exercises.harness.queues.staged_checks import name_tasks_up_to, random_check, run_script
from exercises.harness.queues.staged_rules import JITTER_TASK, LOCK_TASK, Policy, Setup
from exercises.harness.queues.staged_walks import Script, Step
from exercises.harness.queues.two_threads import (
    CANCEL,
    COMPLETE,
    FAIL,
    J1_RUNNING,
    RENEW,
    RETRY_DEAD,
    SUBMIT,
    Race,
    poll,
)

PART_ONE = load(get_kit_folder("your_own_queue"))
CYCLE = "HHHNNL"
NO_BACKOFF = Policy(attempts=9, base=0, cap=0)
ONE_ATTEMPT = Policy(attempts=1)
DAY = 86_400_000
FEW_JOBS = 8
REPLAYED_JOBS = 3
ROUND_MILLIS = 100_000  # between two attempts of a herd
WAYS_BACK = ("fail", "expiry", "redrive", "run_at")  # how a job becomes ready without a submit

_scripts: list[Check] = []
_afterwards: list[Check] = []


def task(number: int, *, afterwards: bool = False) -> Callable[[Story], None]:
    """Add a check of one point. Its whole docstring is its promise."""

    def add(run: Story) -> None:
        group = _afterwards if afterwards else _scripts
        promise = " ".join((run.__doc__ or "").split())
        made = check(promise=promise, task=number, points=1)(run)
        group.append(replace(made, about=promise))

    return add


def any_calls(number: int, name: str) -> None:
    """Add the random check of all the rules up to this task."""
    tasks = name_tasks_up_to(number)
    promise = f"In any sequence of calls, your queue must follow the rules of part one and of {tasks}."
    _afterwards.append(random_check(name, promise, task=number, rules=LOCK_TASK + number))


def _race(case: Case, race: Race, wanted: str, is_right: Callable[[Seen], bool], **options: object) -> None:
    """Require each interleaving to be right, on a queue with these options."""

    def judge(seen: Seen) -> Wrong | None:
        if is_right(seen):
            return None
        found = "; ".join(f"{name}: {_tell(seen.of(name)[-1])}" for name in ("A", "B", AFTER) if seen.of(name))
        return Wrong(wanted, found, f"not {wanted}")  # a failure label, so rewording `wanted` breaks verdicts

    _require(case, race, judge, options)


def _require(case: Case, race: Race, judge: Judge, options: dict[str, object]) -> None:
    """Require that no interleaving crashes, and that `judge` finds nothing wrong with any."""
    make = two_threads.constructor_arguments(race.clock, race.max_attempts)
    threads = {"A": race.a, "B": race.b}
    test = RaceTest("JobQueue", threads, race.before, race.after, _tell, make, options)
    holds(case, test, lambda seen: two_threads.crash(seen, "race") or judge(seen), two_threads.ONE_SWITCH)


def _tell(got: Got) -> str:
    words = two_threads.describe(got)
    return f"{words}, until {until}" if (until := got.field("lease_until")) else words


def _of_both(seen: Seen, name: str) -> list[object]:
    """Return a field of the first results of A and B."""
    return [seen.of(thread)[0].field(name) for thread in "AB"]


# Task 1: heartbeats


@task(1)
def renewed(case: Case) -> None:
    """If a worker renews its lease in time, it must keep its job after the original expiry time."""
    queue = GrownQueue(case)
    queue.submit()
    lease = queue.take()
    queue.at(4_000)
    queue.renew(lease, any_later_end=True)  # the next check shows why the end matters
    queue.at(8_999)
    queue.poll("B")
    queue.complete(lease)


@task(1)
def frozen_worker(case: Case) -> None:
    """A worker renews its lease several times, and then freezes.

    The lease must expire lease_millis after the last renewal.
    """
    queue = GrownQueue(case)
    queue.submit()
    lease = queue.take()
    for instant in (1_000, 2_000, 3_000):
        queue.at(instant)
        queue.renew(lease, any_later_end=True)
    for instant in (8_999, 9_000):  # the lease ends at 8 s, and the backoff takes 1 s
        queue.at(instant)
        queue.poll("B")

    # The same among longer leases, for an answer that keeps its leases in order.
    start_over(case)
    queue = GrownQueue(case)
    queue.add("NNNN")
    lease = queue.take()
    queue.poll("B", 60_000)
    queue.poll("B", 60_000)
    queue.renew(lease, 8_000)
    queue.poll("B", 60_000)
    queue.at(9_000)
    queue.poll("C")


@task(1)
def never_shorter(case: Case) -> None:
    """If a worker renews for less time than its lease has left, the expiry time must not change."""
    queue = GrownQueue(case)
    queue.submit()
    lease = queue.take()
    queue.renew(lease, 1_000)
    queue.at(4_999)
    queue.renew(lease, DAY)
    queue.renew(lease, 1_000)
    queue.at(DAY)
    queue.complete(lease)


@task(1)
def zombie_renews(case: Case) -> None:
    """If a lease has expired, renew must raise IllegalStateError.

    This applies even when renew is the first call after the expiry time.
    """
    queue = GrownQueue(case)
    queue.submit()
    lease = queue.take()
    queue.at(5_000)
    queue.renew(lease)
    queue.at(6_000)
    queue.poll("B")


@task(1)
def only_the_holder_renews(case: Case) -> None:
    """If the token is old or the job isn't RUNNING, renew must raise IllegalStateError.

    If the job id is unknown, renew must raise UnknownJobError.
    """
    queue = GrownQueue(case, NO_BACKOFF)
    queue.submit()
    old = queue.take()
    queue.at(5_000)
    new = queue.take("B")
    queue.renew(old, 9_000)
    queue.renew(new)
    queue.fail(new)
    queue.renew(new)
    last = queue.take("C")
    queue.complete(last)
    queue.renew(last)
    queue.call("renew", "J404", last.token, 5_000)


@task(1)
def part_one_holds(case: Case) -> None:
    """When none of the new parameters is used, your queue must still follow the rules of part one."""
    for old in PART_ONE.checks:
        # The random calls below test the same rules.
        if old.task < LOCK_TASK and not old.is_random:
            _run_again(old, case)


def _run_again(old: Check, case: Case) -> None:
    case.retell(())
    case.begin_output()
    try:
        old.run(case)
    except Broken:
        case.note = PART_ONE_RULE + old.promise
        raise


any_calls(1, "any_heartbeats")


@task(1, afterwards=True)
def renew_is_one_step(case: Case) -> None:
    """When several threads share the queue, renew must be atomic.

    If renew has to wait for another thread, it must use the time at which the wait ended.
    """
    race = Race(before=J1_RUNNING, a=(RENEW,), b=(FAIL, poll("B")))
    _race(
        case,
        race,
        "its own lease for A, or a refusal",
        lambda seen: seen.of("A")[0].field("attempt") in {1, None},
    )

    def last_is_kept(seen: Seen) -> bool:
        ends = _of_both(seen, "lease_until")
        return None not in ends and ends[0] != ends[1] and seen.of(AFTER)[0].field("lease_until") == max(ends)

    lease = ("J1", Take(BEFORE, 1, "token"))
    renew = Call("renew for 900 s", "renew", (*lease, 900_000))
    race = Race(
        before=(SUBMIT, Call("W polls; each reading moves the clock", "poll", ("W", 900_000))),
        a=(renew,),
        b=(renew,),
        after=(Call("renew for 1 s", "renew", (*lease, 1_000)),),
        clock=two_threads.RUNNING_CLOCK,
    )
    _race(case, race, "a later end for the later renewal, which stays", last_is_kept)


# Task 2: fair shares


@task(2)
def full_cycle(case: Case) -> None:
    """When all three bands have ready jobs, poll must choose the bands in the order of the cycle."""
    queue = GrownQueue(case, cycle=CYCLE)
    queue.add("LLNNHHHH")
    queue.polls(7)


@task(2)
def flood_stops(case: Case) -> None:
    """If the cycle's current band has no ready job, poll must return a ready job from another band."""
    queue = GrownQueue(case, cycle=CYCLE)
    queue.add("HLL")
    queue.polls(4)


@task(2)
def borrowing(case: Case) -> None:
    """If a letter's band has no ready job, poll must skip to the next letter whose band has one.

    The next poll must start at the letter after the one that supplied the job.
    """
    queue = GrownQueue(case, cycle=CYCLE)
    queue.add("H", run_at=9_000)
    queue.add("HNNNNLL")
    queue.cancel("J2")
    queue.polls(7)

    # The only ready job uses a letter too.
    start_over(case)
    queue = GrownQueue(case, cycle=CYCLE)
    queue.add("N")
    queue.poll()
    queue.add("HN")
    queue.poll()

    # The letter that was used isn't the first of its kind.
    start_over(case)
    queue = GrownQueue(case, cycle="HNHLHN")
    queue.add("HHHHLL")
    queue.polls(6)


@task(2)
def idle_polls(case: Case) -> None:
    """If no job is ready, poll must return None and leave the position in the cycle unchanged."""
    queue = GrownQueue(case, cycle=CYCLE)
    queue.add("H")
    queue.polls(2)
    queue.add("H", run_at=9_000)
    queue.poll()
    queue.add("HHHN")
    queue.polls(3)


@task(2)
def within_a_band(case: Case) -> None:
    """Within a band, poll must return the job with the highest priority.

    Ties go to the earliest run_at, and then to the job that was submitted first.
    """
    queue = GrownQueue(case, cycle=CYCLE)
    queue.at(1_000)
    for priority in (1, 9, -7, -2, 0):
        queue.submit(priority)
    queue.submit(run_at=0)
    queue.polls(6)
    queue.add("NNNN")  # as texts, J10 sorts before J7
    queue.polls(2)


any_calls(2, "any_shares")


# Task 3: tenants


@task(3)
def turns(case: Case) -> None:
    """While a tenant with a ready job waits for its turn, no other tenant may get two turns in that band."""
    queue = GrownQueue(case, cycle=CYCLE)
    for tenant in ("Bo", "Ann", "Cy"):
        queue.add("NN", tenant=tenant)
    queue.polls(6)


@task(3)
def one_at_a_time(case: Case) -> None:
    """One tenant keeps running out of jobs and then submitting another.

    The other tenants must still get their turns.
    """
    for first, single, last in permutations(("Ann", "Bo", "Cy")):
        for pause in (1, 0):  # the polls between its turn and its next job
            start_over(case)
            queue = GrownQueue(case, cycle=CYCLE)
            queue.add("NNN", tenant=first)
            queue.add("N", tenant=single)
            queue.add("NNN", tenant=last)
            for _ in range(6):
                job = queue.poll()
                if job and job.tenant == single:
                    queue.polls(pause)
                    queue.add("N", tenant=single)


@task(3)
def latecomer(case: Case) -> None:
    """One tenant has already had several turns when other tenants' jobs become ready.

    Those other tenants must not get extra turns to catch up.
    """
    queue = GrownQueue(case, cycle=CYCLE)
    queue.add("NNNNNN", tenant="Bo")
    queue.add("NN", tenant="Cy", run_at=1_000)
    queue.polls(3)
    queue.at(1_000)
    queue.add("NN", tenant="Ann")
    queue.polls(7)


@task(3)
def turns_by_band(case: Case) -> None:
    """If a tenant has jobs in two bands, its turns in one band must not affect its turns in the other."""
    for busy, other in permutations(("Ann", "Bo")):
        start_over(case)
        queue = GrownQueue(case, cycle="HNL")
        queue.add("HHHNN", tenant=busy)
        queue.add("NN", tenant=other)
        queue.polls(7)


@task(3)
def tenant_comes_back(case: Case) -> None:
    """A tenant has no ready jobs for a while.

    When one of its jobs becomes ready, such as after a retry or a redrive, the tenant must get a turn again.
    """
    for way_back, has_cancelled in product(WAYS_BACK, (False, True)):
        start_over(case)
        queue = _with_a_job_away(case, way_back)
        if has_cancelled:
            queue.add("N", tenant="Ann")
            queue.cancel("J2")
        _bring_back(queue, way_back)


def _with_a_job_away(case: Case, way_back: str, **options: bool) -> GrownQueue:
    """Return a queue in which Ann's only job isn't ready, and can become so in this way."""
    queue = GrownQueue(case, ONE_ATTEMPT if way_back == "redrive" else NO_BACKOFF, cycle=CYCLE, **options)
    queue.add("N", tenant="Ann", run_at=5_000 if way_back == "run_at" else None)
    queue.poll()
    if way_back == "redrive":
        queue.fail(queue.leases[0])
    return queue


def _bring_back(queue: GrownQueue, way_back: str) -> None:
    """Serve Bo, make Ann's job ready, and require a turn for it."""
    queue.add("NNN", tenant="Bo")
    queue.poll("B", DAY)
    if way_back == "fail":
        queue.fail(queue.leases[0])
    elif way_back == "redrive":
        queue.retry_dead("J1")
    else:
        queue.at(5_000)
    queue.polls(2)


any_calls(3, "any_tenants")


@task(3, afterwards=True)
def turn_is_one_step(case: Case) -> None:
    """Ann has two ready jobs, and Bo has one.

    If two threads poll at the same time, one must get Ann's first job and the other must get Bo's job.
    """
    submits = tuple(
        Call(f"submit for {name}", "submit", SUBMIT.args, {"tenant": name}) for name in ("Ann", "Ann", "Bo")
    )
    race = Race(before=submits, a=(poll("A"),), b=(poll("B"),))
    _race(
        case,
        race,
        "J1 and J3",
        lambda seen: _of_both(seen, "job_id") in (["J1", "J3"], ["J3", "J1"]),
        cycle="NHL",
    )


# Task 4: jitter


def _herd(case: Case, policy: Policy, attempts: int, *, expires: bool = False, tenants: int = 1) -> None:
    """Let jobs fail together in each of these attempts, and require that their retries are spread out."""
    GrownQueue(case, policy, jitter=True)  # if the answer lacks that argument, this says so
    opening = case.trace
    _fail_together(case, policy, FEW_JOBS, attempts, expires=expires)  # a wrong delay is quicker to shrink here
    delays = _fail_together(case, policy, HERD, attempts, expires=expires, tenants=tenants)

    jobs = f"{HERD} jobs of {tenants} tenants" if tenants > 1 else f"{HERD} jobs"
    for attempt, waits in enumerate(delays, start=1):
        if crowding := _find_crowding(waits):
            mismatch = _record_few_retries(case, policy, attempt, expires=expires)
            case.line = None
            case.retell((*opening, f"{jobs} {'expire' if expires else 'fail'} together in attempt {attempt}"))
            case.broken(*crowding, mismatch)
    case.retell((*opening, f"{jobs} {'expire' if expires else 'fail'} together in attempt {attempts}"))


def _record_few_retries(case: Case, policy: Policy, attempts: int, *, expires: bool) -> Mismatch | None:
    """Let a few jobs fail together, for a replay, and return their last delays. A herd is too long for that."""
    start_over(case)
    with suppress(Broken):  # the herd has decided the verdict already
        queue = GrownQueue(case, policy, jitter=True)
        queue.add("N" * REPLAYED_JOBS)
        for now in range(0, attempts * ROUND_MILLIS, ROUND_MILLIS):
            queue.at(now)
            leases = [queue.take() for _ in range(REPLAYED_JOBS)]
            if expires:
                queue.at(now + LEASE_MILLIS)
                queue.settle()
            else:
                for lease in leases:
                    queue.fail(lease)
        delays = [job.run_at - job.ended_at for job in queue.rules.jobs.values()]
        return Mismatch(SPREAD, "delays that are spread out", delays)
    case.drop_tape()
    return None


def _fail_together(
    case: Case, policy: Policy, jobs: int, attempts: int, *, expires: bool, tenants: int = 1
) -> list[list[int]]:
    """Return, for each attempt, the retry delays of jobs that all fail at the same time."""
    steps: list[Step] = []

    def add(now: int, method: str, *args: object, **options: str) -> int:
        steps.append(Step(len(steps), now, method, args, options))
        return len(steps) - 1

    for number in range(1, jobs + 1):
        options = {"tenant": f"shop {number}"} if number < tenants else {}
        add(0, "submit", "mail", "Hi", 0, None, **options)
    views: dict[int, list[int]] = {}  # the names of each attempt's views, by the time of its failure
    for now in range(0, attempts * ROUND_MILLIS, ROUND_MILLIS):
        polls = [add(now, "poll", "A", LEASE_MILLIS) for _ in range(jobs)]
        reported_at = now + 30_000 if expires else now
        for name in polls[:1] if expires else polls:  # one late report expires all the leases
            add(reported_at, "fail", [name, "job_id"], [name, "token"], "down")
        failed_at = now + LEASE_MILLIS if expires else now
        views[failed_at] = [add(reported_at, "view", [name, "job_id"]) for name in polls]

    results = run_script(case, Script(Setup(JITTER_TASK, policy, {"jitter": True}), steps))
    return [
        [case.field(results[name], "next_run_at") - failed_at for name in names]
        for failed_at, names in views.items()
    ]


def _find_crowding(waits: list[int]) -> tuple[str, str, str] | None:
    """Return what was expected, what happened and a label, if the delays aren't spread out."""
    ((wait, count),) = Counter(waits).most_common(1)
    if count > MOST_ALIKE:
        how = "all alike" if count == HERD else "bunched"
        return f"at most {MOST_ALIKE} jobs with the same delay", f"{count} jobs that wait {wait} ms", how

    busiest = max(windows(waits), key=len)
    if len(busiest) > MOST_IN_A_WINDOW:
        wanted = f"at most {MOST_IN_A_WINDOW} retries within any {WINDOW_MILLIS} ms"
        return wanted, f"{len(busiest)} jobs that wait {busiest[0]} to {busiest[-1]} ms", "too close"
    return None


@task(4)
def spread(case: Case) -> None:
    """With jitter on, 200 jobs fail at the same time.

    Each retry delay must be an int from 0 to twice the backoff. At most 50 may be equal, and no 10 ms window
    may contain more than 100 retries.
    """
    _herd(case, Policy(), attempts=1)


@task(4)
def spread_at_the_cap(case: Case) -> None:
    """Jitter must spread out the delays of later retries too, even when the backoff has reached its maximum.

    No delay may be longer than twice the capped backoff.
    """
    _herd(case, Policy(9, base=2_000, cap=4_000), attempts=4)


@task(4)
def spread_after_expiry(case: Case) -> None:
    """With jitter on, the leases on 200 jobs, which belong to many tenants, expire at the same time.

    The retry delays must be spread out, and must count from the expiry time.
    """
    _herd(case, Policy(9, base=1_000, cap=2_000), attempts=3, expires=True, tenants=HERD // 2)


@task(4)
def waits_in_range(case: Case) -> None:
    """With jitter on, each retry delay must be an int from 0 to twice the capped backoff.

    This applies even when the backoff is 0 ms, or after 1,000 attempts.
    """
    for base, cap in ((1_000, 2_000), (1, 3), (0, 0)):
        start_over(case)
        queue = GrownQueue(case, Policy(99, base, cap), jitter=True)
        queue.submit()
        for _ in range(15):
            queue.fail(queue.take())
            queue.at(queue.rules.jobs["J1"].run_at)

    start_over(case)
    late = Policy(attempts=1_100)  # 2.0 ** 1_024 overflows
    workload = case.make(f"{WORKLOADS}.Workload", library=True)
    run = case.make(f"{WORKLOADS}.ManyFailures", workload, *late, library=True, jitter=True)
    wanted = f"an int from 0 to {2 * late.cap}"
    words = f"with jitter, base {late.base} and cap {late.cap}, J1 fails {late.attempts:,} times; its last wait"
    wait = result_of(case, run, words, expected=wanted)
    if type(wait) is not int or not 0 <= wait <= 2 * late.cap:
        case.broken(wanted, repr(wait), "late attempt")


any_calls(4, "any_jitter")


# Task 5: request keys


@task(5)
def same_request(case: Case) -> None:
    """If a request is submitted again with the same key, submit must return the original job's id.

    The duplicate must not add a job or change the original job.
    """
    queue = GrownQueue(case)
    queue.submit(request_key="k1")
    queue.at(1_000)
    queue.submit(request_key="k1")
    queue.submit(5, run_at=9_000, request_key="k1")
    queue.view("J1")
    queue.polls(2)


@task(5)
def equal_orders(case: Case) -> None:
    """If the request key is new or None, submit must create a new job.

    This applies even when an earlier job has the same type and payload.
    """
    queue = GrownQueue(case)
    for key in ("k1", "k2", "k1"):
        queue.submit(request_key=key)
    queue.add("NN")


@task(5)
def late_repeat(case: Case) -> None:
    """A duplicate request must get the original job's id, even 400 days later.

    The original job may be running, succeeded, dead or cancelled.
    """
    queue = GrownQueue(case, ONE_ATTEMPT)
    keys = ("k1", "k2", "k3")
    for key in keys:
        queue.submit(request_key=key)
    lease = queue.take()
    queue.submit(request_key="k1")
    queue.complete(lease)
    queue.fail(queue.take())
    queue.cancel("J3")
    queue.at(400 * DAY)
    for key in keys:
        queue.submit(request_key=key)
    queue.poll()


@task(5)
def other_content(case: Case) -> None:
    """If a request key is reused with a different type or payload, submit must raise IllegalStateError.

    The rejected call must not change the queue.
    """
    queue = GrownQueue(case)
    queue.submit(request_key="k1")
    queue.submit(payload="Bye", request_key="k1")
    queue.submit(type="photo", request_key="k1")
    queue.submit(request_key="k1")
    queue.submit()
    queue.complete(queue.take())
    queue.submit(payload="Bye", request_key="k1")


@task(5)
def keys_by_tenant(case: Case) -> None:
    """If two tenants use the same request key, each tenant must get its own job."""
    queue = GrownQueue(case)
    for tenant in ("Ann", "Bo", "Ann", "Bo", "default"):
        queue.submit(tenant=tenant, request_key="k1")
    queue.submit(request_key="k1")
    queue.submit(payload="Bye", tenant="Cy", request_key="k1")


@task(5)
def any_text_is_a_key(case: Case) -> None:
    """Any string, even an empty one, must work as a tenant or a request key.

    Two requests aren't duplicates unless both their tenants and their keys match exactly.
    """
    queue = GrownQueue(case)
    for key in ("", "", "k", "K", "k "):
        queue.submit(request_key=key)
    start_over(case)
    queue = GrownQueue(case)
    for tenant in ("default", "", "Default", "default "):
        queue.submit(tenant=tenant, request_key="k")
    for glue in ("", *":/|-_. "):
        start_over(case)
        queue = GrownQueue(case)
        queue.submit(tenant=f"shop{glue}1", request_key="7")
        queue.submit(tenant="shop", request_key=f"1{glue}7")


any_calls(5, "any_requests")


@task(5, afterwards=True)
def one_key_two_threads(case: Case) -> None:
    """Two threads submit the same request with the same key at the same time.

    The queue must create only one job, and return its id to both threads.
    """
    submit = Call("submit with the key 'k1'", "submit", SUBMIT.args, {"request_key": "k1"})

    def is_one_job(seen: Seen) -> bool:
        return [seen.of(name)[0].value for name in ("A", "B", AFTER)] == ["J1", "J1", "J2"]

    _race(case, Race(a=(submit,), b=(submit,), after=(SUBMIT,)), "J1 for both, and J2 after", is_one_job)


# Task 6: a power cut


@task(6)
def jobs_survive(case: Case) -> None:
    """If the power fails right after submit returns, the restarted queue must still have the job.

    The job must also survive a second power cut.
    """
    queue = GrownQueue(case, store=True)
    queue.submit(5, run_at=2_000)
    for _ in range(2):
        queue.power_cut()
        queue.view("J1")
    queue.at(2_000)
    queue.poll()


@task(6)
def leases_survive(case: Case) -> None:
    """After a power cut, a running job must keep its lease, including any renewal.

    The lease must still expire at the last lease_until that was returned to the worker.
    """
    queue = GrownQueue(case, store=True)
    queue.submit()
    lease = queue.take()
    queue.power_cut()
    queue.view("J1")
    queue.renew(lease, 9_000)
    queue.at(8_000)
    queue.power_cut()
    queue.poll("B")
    queue.at(10_000)
    queue.poll("B")


@task(6)
def done_stays_done(case: Case) -> None:
    """If a job was completed before a power cut, it must stay SUCCEEDED and never run again."""
    queue = GrownQueue(case, store=True)
    queue.submit()
    queue.complete(queue.take())
    queue.power_cut()
    queue.at(9_000)
    queue.poll("B")
    queue.view("J1")


@task(6)
def changes_survive(case: Case) -> None:
    """A change made by fail(), retry_dead() or cancel() must survive a power cut right after the call."""
    queue = GrownQueue(case, Policy(attempts=2), jitter=True, store=True)
    queue.submit()
    for instant in (3_000, 4_000):
        queue.fail(queue.take())
        queue.power_cut()
        queue.view("J1")
        queue.at(instant)
    for change in (queue.retry_dead, queue.cancel):
        queue.dead_letters()
        change("J1")
        queue.power_cut()
        queue.view("J1")


@task(6)
def drawn_wait_survives(case: Case) -> None:
    """With jitter on, a lease expires and its job gets a random retry delay.

    After a power cut, the job's next_run_at must be the same as before.
    """
    for noticed_by in ("poll", "late report", "view"):
        start_over(case)
        queue = GrownQueue(case, Policy(base=60_000), jitter=True, store=True)
        queue.add("NNN")
        queue.fail(queue.take())  # so that a generator that starts again draws other waits
        queue.polls(2)
        queue.at(5_000)
        if noticed_by == "poll":
            queue.poll("B")
        elif noticed_by == "late report":
            queue.settle()
        for job_id in queue.rules.jobs:
            queue.call("view", job_id)  # the first view that shows a retry settles its time
        queue.power_cut()
        for job_id in queue.rules.jobs:
            queue.view(job_id)


@task(6)
def ids_stay_new(case: Case) -> None:
    """After a power cut, job ids must continue where they left off.

    A new queue with an empty store, or with no store, must start at J1.
    """
    queue = GrownQueue(case, store=True)
    queue.add("NN")
    queue.poll()
    queue.cancel("J2")
    for _ in range(2):
        queue.power_cut()
        queue.submit()
    for options in ({"store": True}, {}, {}):
        GrownQueue(case, **options).submit()


@task(6)
def tokens_stay_new(case: Case) -> None:
    """After a power cut, poll must never return a token that was used before the power cut."""
    queue = GrownQueue(case, ONE_ATTEMPT, store=True)
    queue.add("NN")
    first = queue.take()
    queue.power_cut()
    second = queue.take("B")
    queue.complete(first)
    queue.fail(second)
    queue.retry_dead("J2")
    queue.power_cut()
    queue.poll("C")


@task(6)
def order_survives(case: Case) -> None:
    """After a power cut, poll and dead_letters must still know the order in which jobs were submitted."""
    queue = GrownQueue(case, ONE_ATTEMPT, store=True)
    queue.add("N" * 11)
    queue.power_cut()
    queue.polls(11)
    queue.at(5_000)
    queue.power_cut()
    queue.dead_letters()
    queue.submit()


@task(6)
def keys_survive(case: Case) -> None:
    """After a power cut, submit must still recognize every request key, even if its job has finished."""
    queue = GrownQueue(case, ONE_ATTEMPT, store=True)
    keys = ("k1", "k2", "J1", "")
    for key in keys[:-1]:
        queue.submit(tenant="Ann", request_key=key)
    queue.complete(queue.take())
    queue.fail(queue.take())
    queue.cancel("J3")
    queue.submit(tenant="Ann", request_key=keys[-1])
    queue.power_cut()
    for key in keys:
        queue.submit(tenant="Ann", request_key=key)
    queue.submit(payload="Bye", tenant="Ann", request_key="k1")
    queue.submit(tenant="Bo", request_key="k1")


@task(6)
def tenants_survive(case: Case) -> None:
    """After a power cut, the tenants of the saved jobs must still take turns.

    This includes a tenant whose job only becomes ready after the restart.
    """
    queue = GrownQueue(case, cycle=CYCLE, store=True)
    for tenant in ("Ann", "Bo"):
        queue.add("NN", tenant=tenant)
    queue.power_cut()
    queue.polls(4)

    for way_back in WAYS_BACK:
        start_over(case)
        queue = _with_a_job_away(case, way_back, store=True)
        queue.power_cut()
        _bring_back(queue, way_back)


any_calls(6, "any_power_cuts")


@task(6, afterwards=True)
def write_is_part_of_the_step(case: Case) -> None:
    """When several threads share the queue, each call must be atomic, including its write to the store.

    A power cut after the calls must not undo any change.
    """
    # A late write of all jobs undoes any call of B.
    for call in (COMPLETE, poll("B")):
        _race_then_cut(case, Race(before=J1_RUNNING, a=(SUBMIT,), b=(call,)), "J1", "J2")
    _race_then_cut(case, Race(before=(SUBMIT,), a=(CANCEL,), b=(SUBMIT,)), "J1", "J2")

    # A late write of one job undoes only a call that changes this job again.
    short_poll = Call("A polls for 1 ms; each reading moves the clock", "poll", ("A", 1))
    long_poll = Call("B polls for 900 s", "poll", ("B", 900_000))
    for race in (
        Race(before=(SUBMIT,), a=(short_poll,), b=(long_poll,), clock=two_threads.RUNNING_CLOCK),
        Race(before=J1_RUNNING, a=(RENEW,), b=(COMPLETE,)),
        Race(before=J1_RUNNING, a=(FAIL,), b=(poll("B"),)),
        Race(before=(*J1_RUNNING, FAIL), a=(RETRY_DEAD,), b=(poll("B"),), max_attempts=1),
    ):
        _race_then_cut(case, race, "J1")

    for old in PART_ONE.checks:
        if old.name in {"one_report", "two_submits", "cancel_or_poll", "back_once", "whole_view"}:
            _run_again(old, case)


def _race_then_cut(case: Case, race: Race, *job_ids: str) -> None:
    """Require that a power cut after each interleaving changes none of these jobs' views."""
    look = [two_threads.on_job("view", job_id) for job_id in job_ids]
    after = (*look, Call("the power fails; a new queue gets the store", RESTART), *look)

    def judge(seen: Seen) -> Wrong | None:
        views = [two_threads.describe(got) for got in seen.of(AFTER)]
        for job_id, earlier, later in zip(job_ids, views[: len(look)], views[-len(look) :], strict=True):
            if later != earlier:
                return Wrong(f"{job_id} as before the power cut: {earlier}", later, "an older write")
        return None

    _require(case, replace(race, after=after), judge, {"store": Library(DISK, ([],))})


def _in_turn() -> Iterator[Check]:
    needs: tuple[str, ...] = ()
    for number in sorted({script.task for script in _scripts}):
        first, *others = (script for script in _scripts if script.task == number)
        last = [later for later in _afterwards if later.task == number]
        for group in ([first], others, last):
            yield from (replace(member, needs=needs) for member in group)
            needs = tuple(member.name for member in group)


CHECKS = tuple(_in_turn())
