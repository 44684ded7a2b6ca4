"""Drives an answer's in-memory queue with named workers and a manual clock, and writes the trace.

Each method of `QueueDriver` is one step of a script: it calls the answer, and fails the check unless the result
is the expected one. That is passed as `gives`, which is what follows the arrow in an exercise.toml:

    poll A 10_000 -> J1              is   poll("A", 10_000, gives="J1")
    complete A -> refused RUNNING    is   complete("A", gives=("refused", "RUNNING"))

The first adds "0.0 s  A polls, lease 10 s -> J1, token J1:1" to the trace.

The answer is the learner's code, and the trace is the list of steps that a report shows. This module knows all
methods that the exercises' queues have, but no particular exercise. From `Driver` it inherits:

    call(words, method, ...)  calls the answer and adds `words` to the trace; `tell` formats the result
    has(record, wanted)       fails the check unless a result has these field values
    glance(method, ...)       returns a result's fields, without a step in the trace
    declared                  what the exercise asks for, such as the `error` that rejects a call

`case.same` fails the check unless two values are equal, and `case.broken` always does. Both raise `Broken`,
with a label (`how`) by which the diagnosis tells known mistakes apart. Each exercise's verdicts.toml records
these labels, so after changing one, run `jobkit verify --write`.
"""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, Literal, NamedTuple

from exercises.grader.judging.acts import Act, Mismatch, attach_step_fields
from exercises.grader.judging.case import Case
from exercises.grader.judging.records import WITH_TOKEN, How
from exercises.grader.wire import Record
from exercises.harness.driver import (
    AnswerClass,
    Driver,
    HeldLease,
    broken_as,
    field_words,
    handed_out,
    seconds,
    value_words,
)
from exercises.harness.queues.queue_words import (
    attempt_of,
    attempts_in_words,
    in_words,
    lease_words,
    near_misses,
    quoted,
    several,
    token_words,
)

# The ways in which a check of a queue can fail, besides those that every exercise knows.
TOKEN_AGAIN = "token again"  # noqa: S105  a way to fail
TOKEN_AGAIN_FOR_ONE_WORKER = "token again for one worker"  # noqa: S105  a way to fail
TOO_LATE = "too late"  # not a label: the error text of a `fail` that must be rejected

LEASE_MILLIS = 10_000  # unless a poll names a length
MADE_UP = "please"  # a token that no poll has returned
NOTE = "The disk has space again "  # a redrive's default note
# The arguments of `Driver.call` for a step that only has to raise nothing.
ACCEPTED: dict[str, Any] = {"expected": "accepted", "tell": lambda _: "accepted"}
ATTEMPT = ("attempt", "generation", "outcome", "error")  # the fields of one entry in a job's history

Ids = str | Sequence[str]  # one job's id, or several
Outcome = str | tuple[str | int, ...]
"""What is expected of a call that changes a job: "accepted", or a tuple with the fields of a `Refusal`."""


class Refusal(NamedTuple):
    """An expected rejection, with the job's fields that the rejected call must leave unchanged.

    An example is ("refused", "RUNNING").
    """

    word: Literal["refused"]
    status: str
    attempts: int | None = None  # only for a redrive


def expected_refusal(gives: Any) -> Refusal | None:
    """Return the rejection that an `Outcome` expects, or None if the call must be accepted."""
    return None if isinstance(gives, str) else Refusal(*gives)


class QueueDriver(Driver):
    """Calls the methods of an answer's queue, and requires the result that each step names in `gives`.

    A lease is stored under its worker's name, unless the poll passes another name as `called`. The argument
    `held` is that name, or the lease itself.
    """

    is_queue = True

    def __init__(self, declared: AnswerClass, case: Case, *args: int, **more: Any) -> None:
        """Create the answer's queue.

        The constructor call appears in the trace if the queue has settings, or if the trace already has steps.
        """
        super().__init__(declared, case, *args, **more)
        if self.settings or case.trace:
            options = "".join(f", {name}={value:_}" for name, value in self.settings.items())
            if declared.settings_class:
                options = f", {declared.settings_class}({', '.join(f'{n:_}' for n in self.settings.values())})"
            case.retell((*case.trace, self.words(f"{declared.name}(clock{options})")))
        # An exercise can replace this. It gets the right job's id and the polled one, and returns a label.
        self.wrong_choice: Callable[[str, Any], str] = lambda *_: ""
        # By name. With "somebody", a script reports on a job without ever having polled.
        self.leases = {"somebody": HeldLease("J1", MADE_UP, "somebody")}
        self._polled_tokens: list[Any] = []

    # -- the life of a job ---------------------------------------------------------------------------------

    def submit(self, type: str = "mail", payload: str = "", *, gives: Ids, **more: Any) -> None:
        """Submit one job for each id in `gives`, and require the queue to return those ids.

        `more` can hold a `deadline`.
        """
        words = f"submit {type}"
        if (deadline := more.get("deadline")) is not None:
            words += f", deadline {seconds(deadline)} s"
        # Without a payload, pass the type alone. That tests the answer's default.
        args = (type, payload, *more.values()) if payload or more else (type,)
        for job_id in several(gives):
            got = self.call(words, "submit", *args, expected=f"the job is called {job_id}")
            self.case.same("job id", job_id, got)
            self.jobs[job_id] = {"type": type, "payload": payload}

    def poll(
        self, worker_id: str, lease: int = 0, /, *, gives: Ids | None, called: str = "", **fields: Any
    ) -> HeldLease:
        """Poll once for each job id in `gives`, and require that job, or nothing for None.

        Each lease must have the given `fields`, and is 10 s long unless `lease` is set. Return the last lease.
        """
        for job_id in several(gives):
            held = self._poll_once(worker_id, lease or LEASE_MILLIS, job_id)
            if job_id is not None:
                self.leases[called or worker_id] = held
                self.has(held.record, {**fields, **self.jobs.get(job_id, {}), "worker_id": worker_id})
        return held

    def _poll_once(self, worker_id: str, lease_millis: int, wanted_id: str | None) -> HeldLease:
        """Poll once, require the job `wanted_id`, and return its lease.

        If `wanted_id` is None, require an empty poll, and return a lease with an empty job id.
        """
        poll = partial(self.poll_whatever, worker_id, lease_millis)
        got = handed_out(self.case, worker_id, wanted_id, poll, lease_words)
        if wanted_id is None:
            return HeldLease("", "", worker_id)
        job_id = self.case.field(got, "job_id")
        with broken_as(self.wrong_choice(wanted_id, job_id)):
            self.case.same("job id", wanted_id, job_id)
        token = self.case.field(got, "token")
        if not isinstance(token, str) or not token:
            self.case.broken("a token that is a string", f"token {token!r}", f"{How.WRONG} token")
        return HeldLease(wanted_id, token, worker_id, got)

    def poll_whatever(self, worker_id: str, lease_millis: int, expected: str = "a result") -> Any:
        """Poll as this worker, and return the result unchecked."""
        words = f"{worker_id} polls, lease {lease_millis / 1_000:g} s"
        got = self.call(words, "poll", worker_id, lease_millis, expected=expected, tell=lease_words)
        if isinstance(got, Record):
            self._polled_tokens.append(got.fields.get("token"))
        return got

    def lease(self, held: str, **wanted: Any) -> None:
        """Require the lease that a poll returned to have these field values."""
        self.has(self.find(held).record, wanted)

    def differ(self, *leases: str | HeldLease) -> None:
        """Require these leases to have different tokens."""
        found = [self.find(lease) for lease in leases]
        for index, held in enumerate(found):
            same = [other for other in found[:index] if other.token == held.token]
            if same:
                one_worker = all(other.worker_id == held.worker_id for other in same)
                how = TOKEN_AGAIN_FOR_ONE_WORKER if one_worker else TOKEN_AGAIN
                self.case.broken("a token that was never given before", f"token {held.token!r} again", how)

    def complete(self, held: str | HeldLease, job: str = "", *, gives: Outcome = "accepted") -> None:
        """Complete a job with a lease's token, and require the queue to accept or reject it, per `gives`.

        The job is the lease's own, unless `job` is given.
        """
        held, job_id, words = self._resolve_lease_and_trace_text("completes", held, job)
        if refusal := expected_refusal(gives):
            effect = partial(self._classify_status_change, job_id, stays=refusal.status, becomes="SUCCEEDED")
            self.refuses(words, "complete", job_id, held.token, error=self.declared.error, effect=effect)
        else:
            self.call(words, "complete", job_id, held.token, **ACCEPTED)

    def forged(self, held: str | HeldLease, method: str = "complete", *, gives: Outcome) -> None:
        """Report on a job with slightly altered copies of its token, and require each to be rejected.

        A running job is also tried with None as the token.
        """
        held = self.find(held)
        report = getattr(self, method)
        for token in near_misses(held.token or ""):
            report(HeldLease(held.job_id, token, held.worker_id), gives=gives)
        refusal = expected_refusal(gives)
        if refusal and refusal.status == "RUNNING":
            with broken_as("without a token"):
                report(HeldLease(held.job_id, None, held.worker_id), gives=gives)

    def refuses(self, words: str, method: str, *args: Any, error: str | tuple[str, ...], effect: Any) -> None:
        """Call a method of the answer, and require it to raise the named error.

        If an argument is None, any exception is accepted.
        """
        names = (error,) if isinstance(error, str) else error
        if None in args:
            names = (*names, "Exception")
        super().refuses(words, method, *args, error=names, effect=effect)

    def fail(
        self,
        held: str | HeldLease,
        error: str = TOO_LATE,
        *,
        job: str = "",
        gives: Outcome = "accepted",
        **more: bool,
    ) -> None:
        """Fail a job with a lease's token, and require the queue to accept or reject it, per `gives`.

        The job is the lease's own, unless `job` is given.
        """
        held, job_id, words = self._resolve_lease_and_trace_text("fails", held, job)
        if refusal := expected_refusal(gives):
            effect = partial(self._classify_unrejected_fail, job_id, stays=refusal.status)
            self.refuses(words, "fail", job_id, held.token, TOO_LATE, error=self.declared.error, effect=effect)
            return
        words += f", error {error!r}"
        if more.get("permanent"):
            words += ", permanent"
        self.call(words, "fail", job_id, held.token, error, **ACCEPTED, **more)

    # -- looking -------------------------------------------------------------------------------------------

    def view(self, job_id: str, **wanted: Any) -> None:
        """View a job, and require its fields to have the `wanted` values."""
        expected = ", ".join(value_words(name, value) for name, value in wanted.items())
        view = self.call(f"view {job_id}", "view", job_id, expected=expected, tell=field_words(*wanted))
        self.has(view, {**wanted, "id": job_id})

    def view_stays(self) -> None:
        """Require that a view of the PENDING job J1 is a snapshot, which a later poll doesn't change."""
        polls = partial(self.poll_whatever, "A", LEASE_MILLIS)
        tell = field_words("status")
        self.has(self.kept("view", "J1", meanwhile=polls, tell=tell), {"status": "PENDING"})

    def history(self, job_id: str, *, gives: Any) -> None:
        """Require a job's history to match `gives`, each attempt as "attempt/generation/outcome/error"."""
        attempts = [attempt_of(given) if isinstance(given, str) else given for given in several(gives)]
        expected = f"history of {len(attempts)} attempts"
        got = self.call(f"history {job_id}", "history", job_id, expected=expected, tell=attempts_in_words)
        self.case.same("number of attempts", len(attempts), len(got) if isinstance(got, list) else got)
        for number, (wanted, attempt) in enumerate(zip(attempts, got, strict=True), start=1):
            for name, value in zip(ATTEMPT, wanted, strict=True):
                which = "the last attempt" if number == len(attempts) else "an old attempt"
                self.case.same(f"{name} of {which}", value, self.case.field(attempt, name))

    def dead(self, *, gives: Ids) -> None:
        """Require the queue's dead letters to be the ids in `gives`, in that order."""
        wanted = list(several(gives))
        expected = f"dead letters {in_words(wanted)}"
        got = self.call("dead letters", "dead_letters", expected=expected, tell=in_words)
        self._require_same_order("dead letters", wanted, got)

    # -- what operators do -----------------------------------------------------------------------------------

    def retry_dead(self, job_id: str, *, gives: Outcome = "accepted") -> None:
        """Redrive a job, and require the queue to accept or reject that as `gives` says."""
        self._check_redrive(f"retry_dead {job_id}", "retry_dead", job_id, gives=gives)

    def retry_each(self) -> None:
        """Call `retry_dead` for each dead letter, as one trace step."""
        self.loop("for each job in dead_letters(): retry_dead", "each", "dead_letters", "retry_dead")

    def redrive(self, job_id: str, note: str, *, gives: Outcome = "accepted") -> None:
        """Redrive a job with a note, and require the queue to accept or reject that as `gives` says."""
        noted = f", note {note!r}" if gives == "accepted" else ""
        self._check_redrive(f"redrive {job_id}{noted}", "redrive", job_id, note, gives=gives)

    def _check_redrive(self, words: str, method: str, job_id: str, *args: str, gives: Outcome) -> None:
        if refusal := expected_refusal(gives):
            effect = partial(self._classify_redrive_effect, job_id, refusal)
            self.refuses(words, method, job_id, *args, error="NotDeadError", effect=effect)
        else:
            self.call(words, method, job_id, *args, **ACCEPTED)

    def redrive_many(self, *job_ids: str, spread: int = 0, note: str = NOTE, gives: Any) -> None:
        """Redrive several jobs, and require the result rows in `gives`, each written as "id:outcome"."""
        wanted = [row.split(":") if isinstance(row, str) else list(row) for row in several(gives)]
        words = f"redrive_many {', '.join(job_ids)}, spread {seconds(spread)} s"
        args: list[Any] = [list(job_ids), note]
        if spread:  # otherwise the answer's default has to do
            args.append(spread)
        got = self.call(words, "redrive_many", *args, expected=f"rows {in_words(wanted)}", tell=in_words)
        self._require_same_order("rows", wanted, got)

    def notes(self, job_id: str, *, gives: str | Sequence[str]) -> None:
        """Require a job's redrive notes to be those in `gives`."""
        wanted = list(several(gives))
        got = self.call(f"notes {job_id}", "notes", job_id, expected=f"notes {quoted(wanted)}", tell=quoted)
        self.same_list("notes", wanted, got, quoted)

    # -- shared steps -----------------------------------------------------------------------------------------

    def find(self, held: str | HeldLease) -> HeldLease:
        """Return the lease that is stored under the name `held`, or `held` itself if it is a lease."""
        return self.leases[held] if isinstance(held, str) else held

    def _resolve_lease_and_trace_text(
        self, verb: str, held: str | HeldLease, job: str
    ) -> tuple[HeldLease, str, str]:
        """Return the lease, the job id and the trace text for a complete or fail call."""
        held = self.find(held)
        job_id = job or held.job_id
        words = f"{held.worker_id} {verb} {job_id}{WITH_TOKEN}{token_words(held.token)}"
        act = Act(words, has_repeated_token=self._polled_tokens.count(held.token) > 1)
        return held, job_id, attach_step_fields(words, act)

    def _require_same_order(self, what: str, wanted: list[Any], got: Any) -> None:
        """Require two lists to be equal, with a failure label for a wrong order or for extra items."""
        if isinstance(got, list) and got != wanted:
            expected_items = [item for item in got if item in wanted]
            difference = f"{what} {in_words(wanted)}", f"{what} {in_words(got)}"
            mismatch = Mismatch(what, wanted, got)
            if sorted(map(repr, got)) == sorted(map(repr, wanted)):
                self.case.broken(*difference, f"{what} in another order", mismatch)
            if len(got) > len(wanted) and expected_items[: len(wanted)] == wanted:
                self.case.broken(*difference, f"too many {what}", mismatch)
        self.same_list(what, wanted, got, in_words)

    def same_list(self, what: str, wanted: list[Any], got: Any, tell: Callable[[Any], str]) -> None:
        """Require `got` to be a list equal to `wanted`.

        In the report, `what` names the lists, and `tell` formats them.
        """
        if not isinstance(got, list) or got != wanted:
            found = str(got) if isinstance(got, Record) else f"{what} {tell(got)}"
            how = How.MISSING if got is None else How.WRONG
            self.case.broken(f"{what} {tell(wanted)}", found, f"{how} {what}", Mismatch(what, wanted, got))

    # -- what a call did that should have been rejected, but raised nothing -----------------------------------
    # The job is viewed only after such a call, because a view before it could expire a lease. `stays` is the
    # status that the job must keep. The result is one of these:
    #   ACCEPTED  the call took effect
    #   SILENT    it changed nothing
    #   CHANGED   it did something else
    #   NO_ERROR  what it did can't be seen

    def _classify_status_change(self, job_id: str, *, stays: str, becomes: str) -> How:
        """Classify, by the job's status, what a call did that should have been rejected.

        The job must keep the status `stays`. An accepted call gives it the status `becomes`.
        """
        status = self.glance("view", job_id).get("status")
        if status is None:
            return How.NO_ERROR
        if status == stays:
            return How.SILENT
        if status == becomes:
            return How.ACCEPTED
        # A lease that is over may still look RUNNING in a queue that notices late: that is no change.
        return How.SILENT if (stays, status) == ("PENDING", "RUNNING") else How.CHANGED

    def _classify_unrejected_fail(self, job_id: str, *, stays: str) -> How:
        # The status can be PENDING either way, but an accepted fail leaves its error.
        if self.glance("view", job_id).get("last_error") == TOO_LATE:
            return How.ACCEPTED
        return self._classify_status_change(job_id, stays=stays, becomes="PENDING")

    def _classify_redrive_effect(self, job_id: str, refusal: Refusal) -> How:
        view = self.glance("view", job_id)
        is_unchanged = view.get("status") == refusal.status and view.get("attempts") == refusal.attempts
        return How.SILENT if is_unchanged else How.ACCEPTED
