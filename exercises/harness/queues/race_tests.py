"""Builds race tests for a queue that several threads share, and judges their outcomes.

One rule covers all tests: the results must be linearizable, that is, as if the calls had run one at a time in
some order. Specific failures are looked for first, so that a report can say more than "no order gives this".

The checks of ex06 build each thread's calls with `submit`, `poll` and the like, and pass them to `meet`. The
records come from grader/races/race_test.py:

    RaceTest (`story`)  the calls of each thread. The setup and the final calls are threads "before" and "after"
    Got                 how one call ended. Its `kind` is "value", "raised", or "passed over" if it was skipped
    Seen                one run, with a `Got` for each call
    Wrong               the failure that a report shows

A `place` identifies one call, as (thread name, index among that thread's calls).
"""

from collections.abc import Iterator, Mapping
from itertools import permutations
from typing import Any

from exercises.grader.judging.case import SLIPS_WHERE_ALL_IS_WELL, Case
from exercises.grader.judging.race_checks import holds
from exercises.grader.judging.records import How
from exercises.grader.races.race_test import Call, Got, RaceTest, Seen, Take, Wrong
from exercises.grader.races.race_test import in_words as plainly
from exercises.grader.races.schedules import Bounds
from exercises.grader.wire import Record
from exercises.harness.driver import GETS_NOTHING
from exercises.harness.queues.queue_driver import TOKEN_AGAIN
from exercises.harness.queues.shared_queue import ERROR, KIND, counted, new_oracle, tell_value

# No schedules with two thread switches, and no random ones: enough for a race test with many calls.
ONE_SWITCH = Bounds(two=0, drawn=0)

# The ways in which threads break a promise.
TWO_WORKERS = "one job, two workers"
ONE_ID = "one id twice"
BOTH_ACCEPTED = "both accepted"
NO_SUM = "no sum"
HALF_A_CHANGE = "half a change"
NO_ORDER = "no order gives this"


# -- what threads do ---------------------------------------------------------------------------------------


def submit(type: str = "mail", payload: str = "") -> Call:
    """Return a race-test call that submits one job."""
    return Call(f"submit {type}", "submit", (type, payload))


def poll(worker_id: str) -> Call:
    """Return a race-test call that polls for a job as this worker."""
    return Call(f"{worker_id} polls", "poll", (worker_id,))


def complete(thread: str, number: int) -> Call:
    """Return a race-test call that completes the job leased by call `number` of `thread`."""
    taken = (Take(thread, number, "job_id"), Take(thread, number, "token"))
    return Call("complete, with the token from above", "complete", taken)


def fail(thread: str, number: int) -> Call:
    """Return a race-test call that fails the job leased by call `number` of `thread`."""
    taken = (Take(thread, number, "job_id"), Take(thread, number, "token"), "disk full")
    return Call("fail, with the token from above", "fail", taken)


def complete_with(job_id: str, token: str) -> Call:
    """Return a race-test call that tries to complete a job with the given invalid token."""
    return Call(f"complete {job_id} with token {token}", "complete", (job_id, token))


def view(job_id: str) -> Call:
    """Return a race-test call that views a job."""
    return Call(f"view {job_id}", "view", (job_id,))


def counts() -> Call:
    """Return a race-test call that counts the jobs by state."""
    return Call("counts", "counts")


def meet(
    case: Case,
    *,
    before: tuple[Call, ...] = (),
    after: tuple[Call, ...] = (),
    tokens: bool = False,
    bounds: Bounds | None = None,
    **threads: tuple[Call, ...],
) -> None:
    """Run the threads' calls in many interleavings, and require every outcome to be linearizable.

    Args:
        case: The running check.
        before: The setup calls, which run alone.
        after: The final calls, which run alone when the threads have finished.
        tokens: Whether to report a token that is handed out twice. That bug needs no second thread, so most
            race tests ignore it.
        bounds: How many schedules to try.
        **threads: Each thread's calls, by its letter, like `A=(poll("A"),)`.
    """
    story = RaceTest(KIND, threads, before, after, tell)
    holds(case, story, lambda seen: judge(story, seen, tokens=tokens), bounds)


def tell(got: Got) -> str:
    """Format a call's result or exception for the trace."""
    if got.kind == "value":
        return tell_value(got.value)
    return f"refused with {ERROR}" if ERROR in got.ancestors else plainly(got)


# -- what may come of it -----------------------------------------------------------------------------------


def judge(story: RaceTest, seen: Seen, *, tokens: bool = True) -> Wrong | None:
    """Return what is wrong with a run's results, or None if some serial order of the calls gives them."""
    calls: Made = []
    for name, made in story.all.items():
        for number, (call, got) in enumerate(zip(made, seen.of(name), strict=True)):
            calls.append(((name, number), call, got))

    for look in (_raised, _two_workers, _one_id, _both_accepted, _no_sum, _half_a_change):
        wrong = look(calls)
        if wrong is not None and (tokens or wrong.how != TOKEN_AGAIN):
            return wrong
    if any(_agrees(story, seen, order) for order in _orders(story)):
        return None
    return _no_order(story, seen, calls)


CallId = tuple[str, int]  # whose call it is, and its number among theirs
Made = list[tuple[CallId, Call, Got]]  # every call of a run, with its result


def _raised(calls: Made) -> Wrong | None:
    """Detect an exception. Only a `complete` or a `fail` can raise, and only the error for a stale token."""
    for place, call, got in calls:
        if got.kind == "raised" and (ERROR not in got.ancestors or call.method not in {"complete", "fail"}):
            how = How.CRASHED if SLIPS_WHERE_ALL_IS_WELL & set(got.ancestors) else How.RAISED
            found = f"{got.error}: {got.message}".rstrip(": ")
            return Wrong(f"{call.words}: no error", found, how, calls=(place,))
    return None


def _two_workers(calls: Made) -> Wrong | None:
    """Detect a job that was leased twice without failing in between, or a token that was issued twice."""
    # The poll and the worker that got each job, and each token.
    held: dict[Any, tuple[CallId, str]] = {}
    tokens: dict[Any, tuple[CallId, str]] = {}
    failed = any(call.method == "fail" and got.kind == "value" for _, call, got in calls)
    for place, call, got in calls:
        job_id = got.field("job_id")
        if call.method != "poll" or job_id is None:
            continue
        worker = str(call.args[0])  # a poll's only argument
        token = got.field("token")
        if job_id in held and not failed:
            first, other = held[job_id]
            found = f"{job_id} goes to {other} and to {worker}"
            return Wrong("each job goes to one worker", found, TWO_WORKERS, calls=(first, place))
        if token in tokens:
            first, other = tokens[token]
            found = f"token {token!r} for {other} and {worker}"
            return Wrong("a token for each hand-out", found, TOKEN_AGAIN, calls=(first, place))
        held[job_id] = tokens[token] = place, worker
    return None


def _one_id(calls: Made) -> Wrong | None:
    """Detect two submits that returned the same id."""
    given: dict[Any, CallId] = {}
    for place, call, got in calls:
        if call.method != "submit" or got.kind != "value":
            continue
        if got.value in given:
            found = f"two jobs are called {got.value}"
            return Wrong("an id for each job", found, ONE_ID, calls=(given[got.value], place))
        given[got.value] = place
    return None


def _both_accepted(calls: Made) -> Wrong | None:
    """Detect two accepted reports (complete or fail) that used the same token."""
    heard: dict[tuple[Any, ...], CallId] = {}
    for place, call, got in calls:
        if call.method not in {"complete", "fail"} or got.kind != "value":
            continue
        first = heard.setdefault(call.args[:2], place)  # by job id and token
        if first != place:
            found = f"both accepted, from {first[0]} and from {place[0]}"
            wanted = "one report is accepted, the other one refused"
            return Wrong(wanted, found, BOTH_ACCEPTED, calls=(first, place))
    return None


def _no_sum(calls: Made) -> Wrong | None:
    """Detect counts that don't add up to the number of jobs. Skipped if jobs are submitted after the setup."""
    jobs = sum(call.method == "submit" for (name, _), call, _ in calls if name == "before")
    if any(call.method == "submit" for (name, _), call, _ in calls if name != "before"):
        return None
    for place, call, got in calls:
        if call.method == "counts" and isinstance(got.value, Record):
            numbers = [number for number in got.value.fields.values() if isinstance(number, int)]
            if sum(numbers) != jobs:
                return Wrong(f"counts that add up to {jobs}", tell(got), NO_SUM, calls=(place,))
    return None


def _half_a_change(calls: Made) -> Wrong | None:
    """Detect a view of a half-updated job, whose status and attempt count contradict each other."""
    if any(call.method == "fail" for _, call, _ in calls):  # a failed job is rightly PENDING with 1 attempt
        return None
    for place, call, got in calls:
        if call.method == "view" and isinstance(got.value, Record):
            begun = got.field("attempts") == 1
            if begun != (got.field("status") in {"RUNNING", "SUCCEEDED"}):
                wanted = "the job before the poll, or after it"
                return Wrong(wanted, tell(got), HALF_A_CHANGE, calls=(place,))
    return None


def _no_order(story: RaceTest, seen: Seen, calls: Made) -> Wrong:
    """Return the failure for results that no serial order gives. Blame an empty poll if that explains them."""
    nothing = [place for place, call, got in calls if call.method == "poll" and got.value is None]
    # Only the racing threads' empty polls count. The setup and the final calls run alone.
    nothing = [place for place in nothing if place[0] in story.threads]
    wanted = "what the calls give one after the other, in some order"
    names = [name for name in seen.calls if name != "before" and seen.of(name)]
    found = "; ".join(f"{name}: {', '.join(tell(got) for got in seen.of(name))}" for name in names)
    if nothing and _agrees_but_for_empty_polls(story, seen):
        waiting = "a worker gets a job while one is ready"
        name = nothing[0][0]
        return Wrong(waiting, f"{name} gets nothing", GETS_NOTHING, by=name, calls=(nothing[0],))
    return Wrong(wanted, found, NO_ORDER)


def _agrees_but_for_empty_polls(story: RaceTest, seen: Seen) -> bool:
    """Return whether the results are linearizable if the threads' empty polls are ignored."""
    return any(_agrees(story, seen, order, forgiving=True) for order in _orders(story))


def _orders(story: RaceTest) -> Iterator[tuple[str, ...]]:
    """Yield each serial order of the calls as thread names, with the setup first and the final calls last."""
    threads = [name for name, calls in story.threads.items() for _ in calls]
    for middle in sorted(set(permutations(threads))):
        yield ("before",) * len(story.before) + middle + ("after",) * len(story.after)


def _agrees(story: RaceTest, seen: Seen, order: tuple[str, ...], *, forgiving: bool = False) -> bool:
    """Return whether the oracle gives the observed results when the calls are made in this order."""
    model = _Model(forgiving=forgiving)
    place = dict.fromkeys(story.all, 0)  # the index of each thread's next call
    for name in order:
        number = place[name]
        place[name] += 1
        if not model.gives((name, number), story.all[name][number], seen.of(name)[number]):
            return False
    return True


class _Model:
    """Replays a race test's calls one at a time on the oracle, and compares the results with the answer's.

    This queue has no clock, so every call passes 0 as the oracle's `now`. The answer chooses its own tokens, so
    the model numbers the hand-outs, and shows the oracle that number in place of a token. If `forgiving`, a
    racing thread's poll can get nothing even while a job is ready.
    """

    def __init__(self, *, forgiving: bool) -> None:
        self._oracle = new_oracle()
        self._hand_outs: dict[CallId, tuple[int, int]] = {}  # by poll: the job's and the hand-out's number
        self._forgiving = forgiving

    def gives(self, place: CallId, call: Call, got: Got) -> bool:
        """Make the call on the oracle, and return whether its result matches the answer's, `got`."""
        match call.method:
            case "submit":
                return bool(got.value == self._oracle.submit(0).id)
            case "poll":
                return self._poll(place, call, got)
            case "complete" | "fail":
                return self._report(call, got)
            case "view":
                job = self._oracle.jobs[int(call.args[0][1:])]  # the argument is a job id: "J3" is job 3
                return _has(got, {"status": job.status, "attempts": job.attempts, "last_error": job.last_error})
        # The only other method is `counts`.
        return _has(got, dict(zip(("pending", "running", "succeeded"), counted(self._oracle), strict=True)))

    def _poll(self, place: CallId, call: Call, got: Got) -> bool:
        """Poll the oracle, and return whether the answer gave the same job, or nothing too."""
        if self._forgiving and got.value is None and place[0] not in {"before", "after"}:
            return True
        hand_out = len(self._hand_outs) + 1
        job = self._oracle.poll(0, hand_out=hand_out)
        if job is None:
            return got.kind == "value" and got.value is None
        self._hand_outs[place] = (job.number, hand_out)
        return _has(got, {"job_id": job.id, "attempt": job.attempts, "worker_id": call.args[0]})

    def _report(self, call: Call, got: Got) -> bool:
        """Complete or fail a job on the oracle, and return whether the answer accepted or refused alike."""
        # A call from `complete_with` has a made-up token. The oracle refuses that for any job, so job 1 serves.
        shown = None
        number = 1
        if isinstance(call.args[0], Take):  # the call uses the lease of an earlier poll
            took = call.args[0]
            if (took.thread, took.number) not in self._hand_outs:  # that poll got no job
                return got.kind == "passed over"
            number, shown = self._hand_outs[took.thread, took.number]
        if call.method == "complete":
            accepted = self._oracle.complete(0, number, shown)
        else:
            accepted = self._oracle.fail(0, number, shown, "disk full")
        return got.kind == ("value" if accepted else "raised")


def _has(got: Got, wanted: Mapping[str, Any]) -> bool:
    return isinstance(got.value, Record) and all(got.field(name) == value for name, value in wanted.items())
