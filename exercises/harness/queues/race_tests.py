"""Builds the race tests of ex06, and judges their outcomes.

A check builds each thread's calls with `submit`, `poll` and the like, and passes them to `meet`:

    meet(case, before=(submit(),), A=(poll("A"),), B=(poll("B"),))

That runs them in many interleavings. `judge` gets the results of each (a `Seen`, with a `Got` for each call),
and returns a `Wrong` or None. One rule covers all tests: the results must be as if the calls had run one at a
time, which linearizability.py decides. Common failures are looked for first, so that a report can name them.

    Call    a call to make: its words in the trace, its method, and its arguments
    Take    an argument that comes from an earlier call's result: that call's thread and index, and the field
    Got     how a call ended. Its `kind` is "value" or "raised", unless it was skipped or didn't finish.
            `ancestors` has the names of an error's class and base classes.
    Played  a call with its `Got` and its `Place`, which is its thread and its index there
    Wrong   a failure: what was expected, what was found, a label, and the calls to blame

`KIND` is the name of the learner's class, and `ERROR` is "StaleTokenError".
"""

from collections.abc import Sequence
from functools import partial

from exercises.grader.judging.case import SLIPS_WHERE_ALL_IS_WELL, Case
from exercises.grader.judging.race_checks import holds
from exercises.grader.judging.records import REJECTED, How
from exercises.grader.races.play import BEFORE
from exercises.grader.races.race_test import Call, Got, RaceTest, Seen, Take, Wrong, format_call_result
from exercises.grader.races.schedules import Bounds
from exercises.grader.wire import Record
from exercises.harness.driver import GETS_NOTHING
from exercises.harness.queues.linearizability import Place, Played, is_linearizable
from exercises.harness.queues.queue_driver import TOKEN_AGAIN
from exercises.harness.queues.shared_queue import ERROR, KIND, tell_value

# No schedules with two thread switches, and no random ones: enough for a race test with many calls.
ONE_SWITCH = Bounds(two=0, drawn=0)

# The labels of failures, by which ex06's verdicts.toml tells mistakes apart.
TWO_WORKERS = "one job, two workers"
ONE_ID = "one id twice"
BOTH_ACCEPTED = "both accepted"
NO_SUM = "no sum"
HALF_A_CHANGE = "half a change"
NO_ORDER = "no order gives this"

REPORTS = {"complete", "fail"}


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
        tokens: Whether to report a token that is issued twice. That bug needs no second thread, so most
            race tests ignore it.
        bounds: How many schedules to try.
        **threads: Each thread's calls, by its letter, like `A=(poll("A"),)`.
    """
    race_test = RaceTest(kind=KIND, threads=threads, before=before, after=after, tell=tell)
    holds(case, race_test, partial(judge, race_test, tokens=tokens), bounds)


def tell(got: Got) -> str:
    """Format a call's result or exception for the trace."""
    if got.kind == "value":
        return tell_value(got.value)
    return f"{REJECTED} with {ERROR}" if ERROR in got.ancestors else format_call_result(got)


# -- judging a run -----------------------------------------------------------------------------------------


def judge(story: RaceTest, seen: Seen, *, tokens: bool = True) -> Wrong | None:
    """Return what is wrong with one run of the race test `story`, or None.

    A repeated token is reported only if `tokens` is true.
    """
    calls: list[Played] = []
    for thread, planned in story.all.items():
        for number, (call, got) in enumerate(zip(planned, seen.of(thread), strict=True)):
            calls.append(Played(Place(thread, number), call, got))

    for detect in (
        _find_unexpected_error,
        _find_double_delivery,
        _find_duplicate_job_id,
        _find_token_accepted_twice,
        _find_wrong_count_total,
        _find_half_updated_view,
    ):
        wrong = detect(calls)
        if wrong is not None and (tokens or wrong.how != TOKEN_AGAIN):
            return wrong
    if is_linearizable(calls):
        return None
    return _find_wrongly_empty_poll(calls) or _build_no_serial_order_failure(seen)


def _find_unexpected_error(calls: Sequence[Played]) -> Wrong | None:
    """Return a failure if a call raised an unexpected exception.

    Only a `complete` or a `fail` may raise, and only the error for a stale token.
    """
    for place, call, got in calls:
        is_rejection = call.method in REPORTS and ERROR in got.ancestors
        if got.kind == "raised" and not is_rejection:
            is_programming_error = SLIPS_WHERE_ALL_IS_WELL & set(got.ancestors)  # such as a NameError
            how = How.CRASHED if is_programming_error else How.RAISED
            found = f"{got.error}: {got.message}".rstrip(": ")
            return Wrong(f"{call.words}: {How.NO_ERROR}", found, how, calls=(place,))
    return None


def _find_double_delivery(calls: Sequence[Played]) -> Wrong | None:
    """Return a failure if a job was leased twice although no job failed, or a token was issued twice."""
    polls_by_job: dict[object, Played] = {}
    polls_by_token: dict[object, Played] = {}
    has_failed_job = bool(_list_successful_calls(calls, "fail"))
    for played in _list_successful_calls(calls, "poll"):
        job_id = played.got.field("job_id")
        token = played.got.field("token")
        if job_id is None:
            continue
        if job_id in polls_by_job and not has_failed_job:
            first = polls_by_job[job_id]
            found = f"{job_id} goes to {_get_worker_id(first)} and to {_get_worker_id(played)}"
            return Wrong("each job goes to one worker", found, TWO_WORKERS, calls=(first.place, played.place))
        if token in polls_by_token:
            first = polls_by_token[token]
            found = f"token {token!r} for {_get_worker_id(first)} and {_get_worker_id(played)}"
            return Wrong("a new token for each delivery", found, TOKEN_AGAIN, calls=(first.place, played.place))
        polls_by_job[job_id] = played
        polls_by_token[token] = played
    return None


def _find_duplicate_job_id(calls: Sequence[Played]) -> Wrong | None:
    """Return a failure if two submits returned the same id."""
    submits_by_id: dict[object, Place] = {}
    for place, _, got in _list_successful_calls(calls, "submit"):
        first = submits_by_id.setdefault(got.value, place)
        if first != place:
            return Wrong("an id for each job", f"two jobs are called {got.value}", ONE_ID, calls=(first, place))
    return None


def _find_token_accepted_twice(calls: Sequence[Played]) -> Wrong | None:
    """Return a failure if two reports with the same token were both accepted."""
    reports_by_lease: dict[object, Place] = {}
    for place, call, _ in _list_successful_calls(calls, *REPORTS):
        job_id, token, *_ = call.args
        first = reports_by_lease.setdefault((job_id, token), place)
        if first != place:
            wanted = "one report is accepted, the other one rejected"
            found = f"both accepted, from {first.thread} and from {place.thread}"
            return Wrong(wanted, found, BOTH_ACCEPTED, calls=(first, place))
    return None


def _find_wrong_count_total(calls: Sequence[Played]) -> Wrong | None:
    """Return a failure if a `counts` result doesn't add up to the number of jobs.

    This is skipped if jobs are submitted after the setup.
    """
    submits = [played for played in calls if played.call.method == "submit"]
    if any(played.place.thread != BEFORE for played in submits):
        return None
    for place, _, got in _list_successful_calls(calls, "counts"):
        if isinstance(got.value, Record):
            numbers = [number for number in got.value.fields.values() if isinstance(number, int)]
            if sum(numbers) != len(submits):
                return Wrong(f"counts that add up to {len(submits)}", tell(got), NO_SUM, calls=(place,))
    return None


def _find_half_updated_view(calls: Sequence[Played]) -> Wrong | None:
    """Return a failure if a view's status and attempt count contradict each other."""
    if any(played.call.method == "fail" for played in calls):  # a failed job is rightly PENDING with 1 attempt
        return None
    for place, _, got in _list_successful_calls(calls, "view"):
        has_attempt = got.field("attempts") == 1
        was_delivered = got.field("status") in {"RUNNING", "SUCCEEDED"}
        if has_attempt != was_delivered:
            return Wrong("the job before the poll, or after it", tell(got), HALF_A_CHANGE, calls=(place,))
    return None


def _find_wrongly_empty_poll(calls: Sequence[Played]) -> Wrong | None:
    """Return a failure if a concurrent poll got no job although one was ready.

    That is assumed if the results are linearizable once the empty concurrent polls are left out.
    """
    empty_polls = [
        played
        for played in calls
        if played.is_racing and played.call.method == "poll" and played.got.value is None
    ]
    if not empty_polls or not is_linearizable([played for played in calls if played not in empty_polls]):
        return None
    place = empty_polls[0].place
    wanted = "a worker gets a job while one is ready"
    return Wrong(wanted, f"{place.thread} gets nothing", GETS_NOTHING, by=place.thread, calls=(place,))


def _build_no_serial_order_failure(seen: Seen) -> Wrong:
    """Return the failure that lists every result, for a run in which no single call is to blame."""
    threads = [thread for thread in seen.calls if thread != BEFORE and seen.of(thread)]
    found = "; ".join(f"{thread}: {', '.join(map(tell, seen.of(thread)))}" for thread in threads)
    return Wrong("results that the calls could give if they ran one at a time", found, NO_ORDER)


def _list_successful_calls(calls: Sequence[Played], *methods: str) -> list[Played]:
    """Return the calls of these methods that returned, rather than raised or were skipped."""
    return [played for played in calls if played.call.method in methods and played.got.kind == "value"]


def _get_worker_id(poll: Played) -> str:
    (worker_id,) = poll.call.args
    return str(worker_id)
