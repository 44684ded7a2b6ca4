"""Drives an answer's in-memory queue with named workers and a manual clock, and writes the trace.

A script says `poll A 10_000 -> J1`; the trace then reads "0.0 s  A polls, lease 10 s -> J1, token J1:1". This
module knows all methods that the exercises' queues have, but no particular exercise.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

from exercises.grader.judging.case import Broken, Case
from exercises.grader.judging.records import How
from exercises.grader.wire import Record
from exercises.harness.driver import (
    AnswerClass,
    Driver,
    HeldLease,
    broken_as,
    field_words,
    handed_out,
    named_failures,
    seconds,
    value_words,
)
from exercises.harness.queues.queue_words import (
    attempt_of,
    attempts_in_words,
    in_sight,
    in_words,
    lease_words,
    like,
    quoted,
    several,
    until_in_words,
)

# The ways in which a check of a queue can fail, beside those that every exercise knows.
TOKEN_AGAIN = "token again"  # noqa: S105  a way to fail
TOKEN_AGAIN_FOR_ONE_WORKER = "token again for one worker"  # noqa: S105  a way to fail
TOO_LATE = "too late"  # the error text of a failure report that must be refused
A_NEW_END = "a new end"  # a renewal that must be refused returns an expiry time

MADE_UP = "please"  # the token of somebody to whom no job was handed out
NOTE = "The disk has space again "  # a redrive's default note
# The arguments of `Driver.call` for a step that only has to raise nothing.
ACCEPTED: dict[str, Any] = {"expected": "accepted", "tell": lambda _: "accepted"}
ATTEMPT = ("attempt", "generation", "outcome", "error")  # the fields of one entry in a job's history


class QueueDriver(Driver):
    """Calls the methods of an answer's queue, and requires the result that each step names in `gives`.

    For a call that must be refused, `gives` is a tuple such as `("refused", "RUNNING")`, so `gives[1]` is the
    status that the job must keep. For a redrive, the attempts that it must keep come third.

    A lease is stored under its worker's name, unless the poll passes another name as `called`. The argument
    `held` is that name, or the lease itself.
    """

    def __init__(self, declared: AnswerClass, case: Case, *args: int, **more: Any) -> None:
        """Create the queue. The trace shows its creation if it has settings, or follows another queue."""
        super().__init__(declared, case, *args, **more)
        if self.settings or (declared.clock and case.trace):
            options = "".join(f", {name}={value:_}" for name, value in self.settings.items())
            if declared.settings_class:
                options = f", {declared.settings_class}({', '.join(f'{n:_}' for n in self.settings.values())})"
            case.retell((*case.trace, self.words(f"{declared.name}(clock{options})")))
        self.lease_millis = 10_000 if declared.clock else None  # without a clock, leases have no length
        self.wrong_choice: Callable[[str, Any], str] = lambda *_: ""  # says why a poll's job is the wrong one
        # By name. With "somebody", a script reports on a job without ever having polled.
        self.leases = {"somebody": HeldLease("J1", MADE_UP, "somebody")}
        self._ends: dict[str | None, Any] = {}  # the expiry times of renewed leases, by token

    # -- the life of a job ---------------------------------------------------------------------------------

    def submit(self, type: str = "mail", payload: str = "", *, gives: Any, **more: Any) -> None:
        """Submit one job for each id in `gives`, and require the queue to return those ids."""
        until = more.get("deadline")
        words = f"submit {type}"
        if until is not None:
            words += f", deadline {seconds(until)} s"
        for name in several(gives):
            wanted = f"the job is called {name}"
            # Without a payload, pass the type alone. That tests the answer's default.
            args = (type, payload, *more.values()) if payload or more else (type,)
            got = self.call(words, "submit", *args, expected=wanted)
            self.case.same("job id", name, got)
            self.jobs[name] = {"type": type, "payload": payload}

    def poll(
        self, worker_id: str, lease: int = 0, /, *, gives: Any, called: str = "", **fields: Any
    ) -> HeldLease:
        """Poll once for each job id in `gives`, and require that job, or nothing for None.

        Each lease must have the given `fields`, and is 10 s long unless `lease` is set. Return the last lease.
        """
        for name in several(gives):
            held = self._poll(worker_id, lease or self.lease_millis, name)
            if name is not None:
                self.leases[called or worker_id] = held
                self.has(held.record, {**fields, **self.jobs.get(name, {}), "worker_id": worker_id})
        return held

    def _poll(self, worker_id: str, lease_millis: int | None, gives: str | None) -> HeldLease:
        poll = partial(self.poll_whatever, worker_id, lease_millis)
        got = handed_out(self.case, worker_id, gives, poll, lease_words)
        if gives is None:
            return HeldLease("", "", worker_id)
        job_id = self.case.field(got, "job_id")
        with broken_as(self.wrong_choice(gives, job_id)):
            self.case.same("job id", gives, job_id)
        token = self.case.field(got, "token")
        if not isinstance(token, str) or not token:
            self.case.broken("a token that is text", f"token {token!r}", f"{How.WRONG} token")
        return HeldLease(gives, token, worker_id, got)

    def poll_whatever(self, worker_id: str, lease_millis: int | None, expected: str = "an answer") -> Any:
        """Poll as this worker, and return the result unchecked."""
        length = "" if lease_millis is None else f", lease {lease_millis / 1_000:g} s"
        args = (worker_id,) if lease_millis is None else (worker_id, lease_millis)
        return self.call(f"{worker_id} polls{length}", "poll", *args, expected=expected, tell=lease_words)

    def lease(self, held: str, **wanted: Any) -> None:
        """Require the lease that a poll returned to have these field values."""
        self.has(self.find(held).record, wanted)

    def differ(self, *leases: str | HeldLease) -> None:
        """Require that no token appears twice."""
        found = [self.find(lease) for lease in leases]
        for place, held in enumerate(found):
            same = [other for other in found[:place] if other.token == held.token]
            if same:
                one_worker = all(other.worker_id == held.worker_id for other in same)
                how = TOKEN_AGAIN_FOR_ONE_WORKER if one_worker else TOKEN_AGAIN
                self.case.broken("a token that was never given before", f"token {held.token!r} again", how)

    def complete(self, held: str | HeldLease, job: str = "", by: str = "", *, gives: Any = "accepted") -> None:
        """Complete the lease's job, or `job`, with the lease's token. Require `gives`: accepted or refused."""
        held, job_id, words = self._report("completes", held, job, by)
        if gives == "accepted":
            self.call(words, "complete", job_id, held.token, **ACCEPTED)
        else:
            effect = self._effect(job_id, gives[1], "SUCCEEDED")
            self.refuses(words, "complete", job_id, held.token, error=self.declared.error, effect=effect)

    def forged(self, held: str | HeldLease, method: str = "complete", *, gives: Any) -> None:
        """Report on a job with near misses of its lease's token, and require each to be refused.

        A running job is also tried with None as the token.
        """
        held, report = self.find(held), getattr(self, method)
        more = (60_000,) if method == "renew" else ()
        for token in like(held.token or ""):
            report(HeldLease(held.job_id, token, held.worker_id), *more, gives=gives)
        if "RUNNING" in gives:
            with broken_as("without a token"):
                report(HeldLease(held.job_id, None, held.worker_id), *more, gives=gives)

    def refuses(self, words: str, method: str, *args: Any, error: str | tuple[str, ...], effect: Any) -> None:
        """Call a method that must raise the named error. If an argument is None, any exception will do."""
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
        gives: Any = "accepted",
        **more: bool,
    ) -> None:
        """Fail the lease's job, or `job`, with the lease's token. Require `gives`: accepted or refused."""
        held, job_id, words = self._report("fails", held, job)
        if gives == "accepted":
            words += f", error {error!r}"
            if more.get("permanent"):
                words += ", permanent"
            self.call(words, "fail", job_id, held.token, error, **ACCEPTED, **more)
            return
        look = self._effect(job_id, gives[1], "PENDING")

        def effect() -> How:  # the status can be PENDING either way, but an accepted fail leaves its error
            heard = self.glance("view", job_id).get("last_error") == TOO_LATE
            return How.ACCEPTED if heard else look()

        self.refuses(words, "fail", job_id, held.token, TOO_LATE, error=self.declared.error, effect=effect)

    def renew(
        self, held: str | HeldLease, lease_millis: int, *, job: str = "", gives: Any = "whatever"
    ) -> None:
        """Renew a lease. `gives` is the required new expiry time, "whatever" for any, or a refusal."""
        held, job_id, words = self._report("renews", held, job)
        words += f" for {lease_millis / 1_000:g} s"
        args = ("renew", job_id, held.token, lease_millis)
        if isinstance(gives, int):
            got = self.call(words, *args, expected=f"leased until {seconds(gives)} s", tell=until_in_words)
            old = self._ends.get(held.token, self.case.field(held.record, "lease_until"))
            self._ends[held.token] = gives
            with broken_as(_wrong_end(got, wanted=gives, old=old)):
                self.case.same("new end", gives, got, value_words)
        elif gives == "whatever":
            self.call(words, *args, expected="accepted", tell=until_in_words)
        else:
            self._refuse_renewal(words, args, gives[1])

    def _refuse_renewal(self, words: str, args: tuple[Any, ...], stays: str) -> None:
        """Require a renewal to be refused. `args` is (method name, job id, token, lease length)."""

        def effect() -> How:
            status = self.glance("view", args[1]).get("status")
            if status == stays:
                return How.NO_ERROR  # a lease that was made longer does not show in the view
            return How.ACCEPTED if status == "RUNNING" else How.CHANGED

        try:
            self.refuses(words, *args, error=self.declared.error, effect=effect)
        except Broken as broken:
            if broken.how == How.NO_ERROR and "(it returned" in broken.got:
                broken.how = A_NEW_END
            raise

    def sweep(self, *, gives: int) -> None:
        """Sweep the queue, and require it to report `gives` expired leases."""
        got = self.call("sweep", "sweep", expected=f"{gives} leases ended", tell=repr)
        self.case.same("leases ended", gives, got)

    # -- looking -------------------------------------------------------------------------------------------

    def view(self, job_id: str, **wanted: Any) -> None:
        """Look at a job; each named field of the view must have this value."""
        expected = ", ".join(value_words(name, value) for name, value in wanted.items())
        view = self.call(f"view {job_id}", "view", job_id, expected=expected, tell=field_words(*wanted))
        with named_failures(self.declared.failures):
            self.has(view, {**wanted, "id": job_id})

    def view_stays(self) -> None:
        """Require that a view of the PENDING job J1 is a snapshot, which a later poll doesn't change."""
        polls = partial(self.poll_whatever, "A", self.lease_millis)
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

    def dead(self, *, gives: Any) -> None:
        """Require the queue's dead letters to be the ids in `gives`, in that order."""
        wanted = list(several(gives))
        expected = f"dead letters {in_words(wanted)}"
        got = self.call("dead letters", "dead_letters", expected=expected, tell=in_words)
        self._same_in_order("dead letters", wanted, got)

    # -- what operators do -----------------------------------------------------------------------------------

    def retry_dead(self, job_id: str, *, gives: Any = "accepted") -> None:
        """Redrive a job with `retry_dead`, and require `gives`: accepted or refused."""
        self._redrive(f"retry_dead {job_id}", "retry_dead", job_id, gives=gives)

    def retry_each(self) -> None:
        """Go through the dead letters and redrive each."""
        self.loop("for each job in dead_letters(): retry_dead", "each", "dead_letters", "retry_dead")

    def redrive(self, job_id: str, note: str, *, gives: Any = "accepted") -> None:
        """Redrive a dead job with a note."""
        noted = f", note {note!r}" if gives == "accepted" else ""
        self._redrive(f"redrive {job_id}{noted}", "redrive", job_id, note, gives=gives)

    def _redrive(self, words: str, method: str, job_id: str, *args: str, gives: Any) -> None:
        if gives == "accepted":
            self.call(words, method, job_id, *args, **ACCEPTED)
            return

        def effect() -> How:
            fields = self.glance("view", job_id)
            same = (fields.get("status"), fields.get("attempts")) == gives[1:]
            return How.SILENT if same else How.ACCEPTED

        self.refuses(words, method, job_id, *args, error="NotDeadError", effect=effect)

    def redrive_many(self, *job_ids: str, spread: int = 0, note: str = NOTE, gives: Any) -> None:
        """Redrive several jobs, and require the result rows in `gives`, each written as "id:outcome"."""
        wanted = [row.split(":") if isinstance(row, str) else list(row) for row in several(gives)]
        words = f"redrive_many {', '.join(job_ids)}, spread {seconds(spread)} s"
        args: list[Any] = [list(job_ids), note]
        if spread:  # otherwise the answer's default has to do
            args.append(spread)
        got = self.call(words, "redrive_many", *args, expected=f"rows {in_words(wanted)}", tell=in_words)
        self._same_in_order("rows", wanted, got)

    def notes(self, job_id: str, *, gives: Any) -> None:
        """Require a job's redrive notes to be those in `gives`."""
        wanted = list(several(gives))
        got = self.call(f"notes {job_id}", "notes", job_id, expected=f"notes {quoted(wanted)}", tell=quoted)
        self.same_list("notes", wanted, got, quoted)

    # -- how the parts work -----------------------------------------------------------------------------------

    def find(self, held: str | HeldLease) -> HeldLease:
        """Return the held lease of this name."""
        return self.leases[held] if isinstance(held, str) else held

    def _report(self, verb: str, held: str | HeldLease, job: str, by: str = "") -> tuple[HeldLease, str, str]:
        """Return the lease, the job id and the trace text for a complete, fail or renew call."""
        held = self.find(held)
        job_id = job or held.job_id
        return held, job_id, f"{by or held.worker_id} {verb} {job_id} with token {in_sight(held.token)}"

    def _effect(self, job_id: str, stays: str, becomes: str) -> Callable[[], How]:
        """Return a function that finds out what a wrongly accepted call did to the job.

        `stays` is the status that the job must keep, and `becomes` the one that an accepted call gives it.
        The job is viewed only after the call, because a view before it could expire a lease.
        """

        def look() -> How:
            status = self.glance("view", job_id).get("status")
            if status is None:
                return How.NO_ERROR
            if status == becomes != stays:
                return How.ACCEPTED
            # A lease that is over may still look RUNNING in a queue that notices late: that is no change.
            untouched = {stays, "RUNNING"} if stays == "PENDING" else {stays}
            return How.SILENT if status in untouched else How.CHANGED

        return look

    def _same_in_order(self, what: str, wanted: list[Any], got: Any) -> None:
        """Require two lists to be equal, with a failure label for a wrong order or for extra items."""
        if isinstance(got, list) and got != wanted:
            expected_items = [item for item in got if item in wanted]
            difference = f"{what} {in_words(wanted)}", f"{what} {in_words(got)}"
            if sorted(map(repr, got)) == sorted(map(repr, wanted)):
                self.case.broken(*difference, f"{what} in another order")
            if len(got) > len(wanted) and expected_items[: len(wanted)] == wanted:
                self.case.broken(*difference, f"too many {what}")
        self.same_list(what, wanted, got, in_words)

    def same_list(self, what: str, wanted: list[Any], got: Any, tell: Callable[[Any], str]) -> None:
        """Require `got` to be a list equal to `wanted`. `tell` formats both for the report."""
        if not isinstance(got, list) or got != wanted:
            found = str(got) if isinstance(got, Record) else f"{what} {tell(got)}"
            how = How.MISSING if got is None else How.WRONG
            self.case.broken(f"{what} {tell(wanted)}", found, f"{how} {what}")


def _wrong_end(got: Any, wanted: int, old: Any) -> str:
    """Return the label for a renewal that returns `got` as the lease's new end."""
    if got == old:
        return "the old one"
    if type(got) is int and got < wanted:
        return "too early"
    return "too late"
