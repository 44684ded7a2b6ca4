"""The race tests of ex07 and ex17: two workers at the same time. `queue` declares the answer's class.

Most tests call `meet`, and list the allowed results of A's and B's last calls. Those are texts, as `tell`
writes them: "None" is a call that returned nothing. A test with another rule passes its own judge to `follow`.
`Take("before", 1, "token")` is the token that setup call number 1 returned, counting from 0.
"""

from functools import partial
from typing import Any

from exercises.grader.judging.case import Case
from exercises.grader.judging.race_checks import holds, none_waits, pairs_of
from exercises.grader.judging.records import How
from exercises.grader.races.play import AFTER
from exercises.grader.races.race_test import Call, Got, Judge, Library, RaceTest, Seen, Take, Wrong
from exercises.grader.wire import Record
from exercises.harness.driver import GETS_NOTHING, AnswerClass, seconds
from exercises.harness.shared_checks import SharedChecks

RACES = SharedChecks()
STILL = Library("ManualClock")  # a clock that stands still
RUNS = Library("exercises.harness.interleaving.RunningClock")  # each reading adds a second
LEASE_MILLIS = 10_000
SUBMIT = Call("submit mail", "submit", ("mail", "", 0, None))
TAKEN = (Take("before", 1, "job_id"), Take("before", 1, "token"))  # the setup's second call must be a poll
COMPLETE = Call("complete, with the token from above", "complete", TAKEN)
FAIL = Call("fail, with the token from above", "fail", (*TAKEN, "disk full"))
RENEW = Call("renew, with the token from above", "renew", (*TAKEN, 20_000))
VIEW = Call("view J1", "view", ("J1",))
LIST = Call("dead letters", "dead_letters")
AGREED = ("StaleTokenError", "IllegalStateError", "UnknownJobError")  # the errors that count as refusals
ILLEGAL = "refused with IllegalStateError"

Calls = tuple[Call, ...]
Make = tuple[Library, int, int, int]  # the clock, most attempts, the base and the cap of the backoff
Ends = tuple[str, str]  # what A's last call gives, and what B's


def poll(worker_id: str) -> Call:
    """Return a race-test call that polls for a job as this worker."""
    return Call(f"{worker_id} polls", "poll", (worker_id, LEASE_MILLIS))


def on(method: str) -> Call:
    """Return a race-test call of this method, "cancel" or "retry_dead", on job J1."""
    return Call(f"{method} J1", method, ("J1",))


def tell(got: Got, agreed: tuple[str, ...] = AGREED) -> str:
    """Format a call's result or exception as the text that traces show and race tests compare."""
    if got.kind == "raised":
        error = next((name for name in got.ancestors if name in agreed), None)  # a subclass will do
        return f"refused with {error}" if error else f"raised {got.error}"
    if got.kind != "value":
        return got.kind
    if isinstance(got.value, Record) and "token" in got.value.fields:
        return f"{got.field('job_id')}, attempt {got.field('attempt')}"
    if isinstance(got.value, Record):
        error = got.field("last_error")
        state = f"{got.field('status')}, attempts {got.field('attempts')}"
        return f"{state}, {error}" if error else state
    if isinstance(got.value, list):
        alive = any(getattr(view, "fields", {}).get("status") != "DEAD" for view in got.value)
        length = f"a list of {len(got.value)}"
        return f"{length}, not all DEAD" if alive else length
    return str(got.value)


def _tell_for(queue: AnswerClass) -> partial[str]:
    """Return a formatter for call results that treats only the errors named in the task as refusals."""
    return partial(tell, agreed=(queue.error, *AGREED[1:]))


def _arguments(queue: AnswerClass, make: Make) -> tuple[Any, ...]:
    """Return the constructor arguments of the answer's queue for this clock and retry policy."""
    if not queue.settings_class:
        return make
    clock, *policy = make
    return clock, Library(queue.settings_class, tuple(policy), answers_first=True)


def crash(seen: Seen, how: str) -> Wrong | None:
    """Return a failure if thread A or B raised an error other than the queue's own refusals, else None.

    After a thread switch, such an error is a symptom of the race and gets the label `how`. Without a switch, it
    is labelled as a plain error.
    """
    for name in ("A", "B"):
        for number, got in enumerate(seen.of(name)):
            if got.kind == "raised" and not {*AGREED} & {*got.ancestors}:
                found = f"{name}: {got.error}: {got.message}"
                broken = how if seen.switches else How.RAISED
                return Wrong(f"{name}: no error", found, broken, calls=((name, number),))
    return None


def meet(
    case: Case,
    queue: AnswerClass,
    how: str,
    before: Calls,
    threads: tuple[Calls, Calls],
    *allowed: Ends,
    most: int = 3,
    after: Calls = (),
    clock: Library = STILL,
    backoff: int = 0,
) -> None:
    """Run the calls of A and B concurrently, and require their last results to be an `allowed` pair.

    Args:
        case: The running check.
        queue: The answer's class.
        how: The label of a failure, for the diagnosis.
        before: The setup calls, which run alone.
        threads: A's calls and B's calls.
        *allowed: The pairs of results that a correct queue can give.
        most: The maximum number of attempts per job.
        after: The final calls, which run alone. A poll by worker C always follows them.
        clock: The queue's clock.
        backoff: The constant backoff, in milliseconds.
    """

    def judge(seen: Seen) -> Wrong | None:
        ends = (_tell_for(queue)(seen.of("A")[-1]), _tell_for(queue)(seen.of("B")[-1]))
        if ends in allowed:
            return None
        wanted = "; or ".join(f"A: {a}, B: {b}" for a, b in allowed)
        found = f"A: {ends[0]}, B: {ends[1]}"
        last = [(name, len(calls) - 1) for name, calls in zip("AB", threads, strict=True)]
        for place, name in enumerate("AB"):
            must_get_a_job = "None" not in {pair[place] for pair in allowed}
            if threads[place][-1].method == "poll" and must_get_a_job and ends[place] == "None":
                return Wrong(wanted, found, GETS_NOTHING, by=name, calls=(last[place],))
        return crash(seen, how) or Wrong(wanted, found, how + _circumstance(seen), calls=tuple(last))

    make = (clock, most, backoff, backoff)
    follow(case, queue, judge, *threads, before=before, after=(*after, poll("C")), make=make)


def follow(
    case: Case,
    queue: AnswerClass,
    judge: Judge,
    *threads: Calls,
    before: Calls = (),
    after: Calls = (),
    make: Make = (RUNS, 1, 0, 0),
) -> None:
    """Run the calls of A and B concurrently, and require `judge` to accept every interleaving's outcome."""
    calls = dict(zip("AB", threads, strict=True))
    holds(case, RaceTest(queue.name, calls, before, after, _tell_for(queue), _arguments(queue, make)), judge)


def _circumstance(seen: Seen) -> str:
    """Return a suffix for the failure label that tells apart mistakes with the same result.

    "after a sweep": a lease expired although the clock stood still, so a sweep ran in the middle of a poll. "by
    a gap": the failure needs several thread switches, so the locking is right except for a small gap.
    """
    if any(got.field("last_error") == "lease expired" for got in seen.of(AFTER)):
        return ", after a sweep"
    return ", by a gap" if len(seen.switches) > 1 else ""


@RACES.check(
    task=3,
    points=1,
    promise="Whatever two threads do at the same time, neither waits for the other forever.",
    needs=("happy_path",),
)
def no_deadlock(case: Case, queue: AnswerClass) -> None:
    """Two threads call each pair of methods at the same time, and must never deadlock.

    Each pair runs from two states: with two jobs running and one pending, and with a single dead job.
    """
    busy = (SUBMIT, SUBMIT, SUBMIT, poll("W"), poll("V"))
    dead = (SUBMIT, poll("W"), FAIL)
    calls_on = partial(_call_of_each_method, queue)
    pairs = partial(pairs_of, queue.name, tell=_tell_for(queue))
    stories = pairs(
        calls_on("J1", 3), calls_on("J2", 4), "busy", before=busy, make=_arguments(queue, (STILL, 3, 0, 0))
    )
    stories |= pairs(
        calls_on("J1", 1), calls_on("J1", 1), "dead", before=dead, make=_arguments(queue, (STILL, 1, 0, 0))
    )
    none_waits(case, stories)


def _call_of_each_method(queue: AnswerClass, job_id: str, lease: int) -> dict[str, Call]:
    """Return one call of each queue method for a job. Reports use the lease from setup call number `lease`."""
    taken = (Take("before", lease, "job_id"), Take("before", lease, "token"))
    more = {"complete": (), "fail": ("disk full",), "renew": (20_000,)}
    reports = {
        name: Call(f"{name}, with the token from above", name, (*taken, *args)) for name, args in more.items()
    }
    others = {name: Call(f"{name} {job_id}", name, (job_id,)) for name in ("cancel", "retry_dead", "view")}
    calls = reports | others | {"submit": SUBMIT, "poll": poll("B"), "dead_letters": LIST}
    return {name: call for name, call in calls.items() if name not in queue.lacks}


@RACES.check(
    task=3,
    points=3,
    promise="Of two workers that poll for one job at the same time, exactly one gets it.",
    needs=("happy_path",),
)
def one_job_two_workers(case: Case, queue: AnswerClass) -> None:
    """Two workers poll at the same time for the only ready job. Exactly one of them must get it."""
    ends = ("J1, attempt 1", "None")
    meet(
        case,
        queue,
        "one job, two workers",
        (SUBMIT,),
        ((poll("A"),), (poll("B"),)),
        ends,
        ends[::-1],
        after=(VIEW,),
    )


@RACES.check(
    task=3,
    points=2,
    promise="Of two reports with one token, only the first is accepted.",
    needs=("happy_path",),
)
def one_report(case: Case, queue: AnswerClass) -> None:
    """One thread completes a job while another fails it with the same token. One must be refused."""
    ends = ("None", f"refused with {queue.error}")
    meet(case, queue, "both accepted", (SUBMIT, poll("W")), ((COMPLETE,), (FAIL,)), ends, ends[::-1])


@RACES.check(task=3, points=1, promise="Two submits at the same time give two ids.", needs=("happy_path",))
def two_submits(case: Case, queue: AnswerClass) -> None:
    """Two threads submit at the same time. One must get the id J1 and the other J2."""
    meet(case, queue, "one id twice", (), ((SUBMIT,), (SUBMIT,)), ("J1", "J2"), ("J2", "J1"))


@RACES.check(
    task=3,
    points=1,
    promise="A job that has an id can be handed out: a submit is one step.",
    needs=("happy_path",),
)
def submitted_at_once(case: Case, queue: AnswerClass) -> None:
    """Two jobs are submitted at the same time. A poll after one of them gets J1."""
    ends = (("J1", "J1, attempt 1"), ("J2", "J1, attempt 1"))
    meet(case, queue, "seen half done", (), ((SUBMIT,), (SUBMIT, poll("B"))), *ends, most=2)


@RACES.check(
    task=3,
    points=1,
    promise="A job that fails while another worker polls backs off: that worker gets the next one.",
    needs=("one_job_two_workers",),
)
def fails_in_between(case: Case, queue: AnswerClass) -> None:
    """There are two jobs. B gets one and fails it, and A gets the other one."""
    fail = Call("B fails it", "fail", (Take("B", 0, "job_id"), Take("B", 0, "token"), "disk full"))
    ends = (("J1, attempt 1", "None"), ("J2, attempt 1", "None"))
    meet(
        case,
        queue,
        "ready too early",
        (SUBMIT, SUBMIT),
        ((poll("A"),), (poll("B"), fail)),
        *ends,
        backoff=1_000,
    )


@RACES.check(
    task=3,
    points=1,
    promise="A worker gets nothing only if no job is ready, whatever others report meanwhile.",
    needs=("one_job_two_workers",),
)
def seen_and_had(case: Case, queue: AnswerClass) -> None:
    """A must get J2 while B completes J1. And if B sees J1 PENDING while A fails it, B's poll must get J1."""
    before = (SUBMIT, poll("W"), SUBMIT)
    meet(
        case,
        queue,
        "nothing while one is ready",
        before,
        ((poll("A"),), (COMPLETE,)),
        ("J2, attempt 1", "None"),
    )

    def judge(seen: Seen) -> Wrong | None:
        looked, polled = seen.of("B")
        if looked.field("status") != "PENDING" or polled.field("job_id") == "J1":
            return crash(seen, "seen half done")
        return Wrong("B gets J1", f"J1 is PENDING; B gets {tell(polled)}", "seen half done", calls=(("B", 1),))

    follow(case, queue, judge, (FAIL,), (VIEW, poll("B")), before=before[:2], make=(STILL, 3, 0, 0))


@RACES.check(task=3, points=1, promise="A job is cancelled or handed out, never both.", needs=("happy_path",))
def cancel_or_poll(case: Case, queue: AnswerClass) -> None:
    """A cancels J1 while B polls. Either the cancel is refused, or the poll gets nothing."""
    ends = (("None", "None"), (ILLEGAL, "J1, attempt 1"))
    meet(case, queue, "both accepted", (SUBMIT,), ((on("cancel"),), (poll("B"),)), *ends)


@RACES.check(
    task=3,
    points=1,
    promise="A dead job is redriven once, and nobody sees it half done.",
    needs=("happy_path",),
)
def back_once(case: Case, queue: AnswerClass) -> None:
    """One thread redrives a dead job while another redrives it too, polls, or lists the dead letters."""
    ends = ("None", ILLEGAL)
    back = (on("retry_dead"),)
    dead = (SUBMIT, poll("W"), FAIL)
    meet(case, queue, "both accepted", dead, (back, back), ends, ends[::-1], most=1)
    again = (("None", "J1, attempt 1"), ("None", "None"))
    meet(case, queue, "seen half done", dead, (back, (poll("B"),)), *again, most=1)
    listed = (("None", "a list of 1"), ("None", "a list of 0"))
    meet(case, queue, "listed half done", dead, (back, (LIST,)), *listed, most=1)


@RACES.check(
    task=3,
    points=1,
    promise="A worker that renews gets its own lease or none, never another worker's.",
    needs=("happy_path",),
)
def own_lease(case: Case, queue: AnswerClass) -> None:
    """Thread A renews a lease while B fails the job and polls it again. A must never get B's new lease."""
    ends = (("J1, attempt 1", "J1, attempt 2"), (f"refused with {queue.error}", "J1, attempt 2"))
    meet(case, queue, "another's lease", (SUBMIT, poll("W")), ((RENEW,), (FAIL, poll("B"))), *ends)


@RACES.check(
    task=3,
    points=1,
    promise="A worker gets the lease of its own hand-out, even if that expires at once.",
    needs=("happy_path",),
)
def own_hand_out(case: Case, queue: AnswerClass) -> None:
    """Time passes, leases last 1 ms, and J1 is handed out again while A's poll has not returned yet."""

    def judge(seen: Seen) -> Wrong | None:
        mine = seen.of("A")[-1]
        others = seen.of("B")[-1]
        if mine.field("token") is None or mine.field("token") != others.field("token"):
            return crash(seen, "another's lease")
        last = (("A", 0), ("B", 0))
        return Wrong("two tokens", f"A and B: {mine.field('token')}", "another's lease", calls=last)

    A, B = ((Call(f"{name} polls, lease 1 ms", "poll", (name, 1)),) for name in "AB")  # noqa: N806  the workers
    follow(case, queue, judge, A, B, before=(SUBMIT,), make=(RUNS, 9, 0, 0))


@RACES.check(
    task=3,
    points=2,
    promise="A call that had to wait for another one uses the time after the wait, not before it.",
    needs=("happy_path",),
)
def time_while_waiting(case: Case, queue: AnswerClass) -> None:
    """Two threads call the queue while each clock reading adds a second. Neither can use an outdated time."""
    urgent = Call("submit mail, priority 1", "submit", ("mail", "", 1, None))
    old = Call("submit mail, run_at 0", "submit", ("mail", "", 0, 0))
    ends = (("None", "J2"), ("J1, attempt 1", "J2"))
    meet(case, queue, "a poll with an old time", (), ((poll("A"),), (urgent, old)), *ends, clock=RUNS)

    def in_order(seen: Seen) -> Wrong | None:
        """Return a failure unless a poll after two concurrent submits gets J1."""
        first = seen.of(AFTER)[0]
        late = first.field("job_id") != "J1"
        return Wrong("C gets J1", f"C gets {tell(first)}", "a submit with an old time") if late else None

    follow(case, queue, in_order, (SUBMIT,), (SUBMIT,), after=(poll("C"),))

    def ready_last(seen: Seen) -> Wrong | None:
        """Return a failure if J1 was redriven after J2's submit, but the next poll doesn't get J2."""
        back = seen.of("A")[0]
        first = seen.of(AFTER)[0]
        late = back.kind == "value" and first.field("job_id") != "J2"
        return Wrong("C gets J2", f"C gets {tell(first)}", "a redrive with an old time") if late else None

    back = (on("retry_dead"),)
    lease = (SUBMIT, poll("W"))
    follow(case, queue, ready_last, back, (SUBMIT, FAIL), before=lease, after=(poll("C"),))

    def ready_before(seen: Seen) -> Wrong | None:
        """Return a failure if J1 was handed out before its `next_run_at`."""
        until = seen.of("B")[0].field("lease_until")
        run_at = seen.of(AFTER)[0].field("next_run_at")
        if until is None or run_at is None or run_at <= until - LEASE_MILLIS:
            return None
        found = f"handed out at {seconds(until - LEASE_MILLIS)} s, ready at {seconds(run_at)} s"
        return Wrong("J1 is ready before it is handed out", found, "handed out before its run_at")

    follow(case, queue, ready_before, back, (poll("B"),), before=(*lease, FAIL), after=(VIEW,))


@RACES.check(task=3, points=1, promise="A read shows a job before a change or after it.", needs=("happy_path",))
def whole_view(case: Case, queue: AnswerClass) -> None:
    """B views J1 while A polls. The view must be PENDING with 0 attempts, or RUNNING with 1."""
    got = "J1, attempt 1"
    ends = ((got, "PENDING, attempts 0"), (got, "RUNNING, attempts 1"))
    meet(case, queue, "half a change", (SUBMIT,), ((poll("A"),), (VIEW,)), *ends)


@RACES.check(
    task=3, points=1, promise="The dead letters can be listed while jobs come in.", needs=("happy_path",)
)
def list_and_submit(case: Case, queue: AnswerClass) -> None:
    """B lists the dead letters while A submits a job. The list must be empty, and neither call can raise."""
    meet(case, queue, "broken off", (SUBMIT,), ((SUBMIT,), (LIST,)), ("J2", "a list of 0"))


@RACES.check(
    task=3, points=1, promise="Two threads that only look don't disturb each other.", needs=("whole_view",)
)
def two_readers(case: Case, queue: AnswerClass) -> None:
    """One thread views J1 while another lists the dead letters. Both must get the right result."""
    meet(case, queue, "broken off", (SUBMIT,), ((VIEW,), (LIST,)), ("PENDING, attempts 0", "a list of 0"))
