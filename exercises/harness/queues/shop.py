"""Drives an answer with two parts: a queue with request keys, and a receiver whose store can lose power.

The answer is the learner's code. Its `KeyedQueue` must recognize a repeated submit, and its `Receiver` must
book each payment once, although a job can be delivered twice. The receiver keeps its state in a `Store`, which
the exercise gives, and whose next commit can be made to raise.

Each public method of `Shop` is a step of the scripts in idempotent_submit_and_receiver's exercise.toml. `gives`
is the result that the step must have, or else the check fails. A token such as "J1:2" is a job's id and the
number of its delivery.

A `Driver` creates one object of the answer and calls it. Each call adds its `words` to the trace that a report
shows:

    step       calls a declared `Method`, and requires the result `gives`
    ask, call  return the result unchecked; `tell` formats it for the trace
    refuses    requires an error; if none comes, `effect` returns a label (`How`) for what happened instead
    loop       makes many calls as one step: for "each" waiting job, or a number of "times", with {} counting up
"""

from contextlib import suppress
from functools import cached_property
from typing import Any

from exercises.grader.judging.case import Broken, Case
from exercises.grader.judging.records import PAID_TWICE, How
from exercises.harness.driver import AnswerClass, Driver, Method, as_fault
from exercises.harness.new_process import NEW_PROCESS
from exercises.harness.queues.queue_words import several

CONFLICT = "RequestKeyConflictError"
QUEUE = AnswerClass("KeyedQueue", (Method("waiting()", words="who waits?", returns="waiting"),))
DELIVERY = "{job} is delivered, token {token}: {account} {amount:+}"
HANDLE = Method("handle(job, token, account, amount)", words=DELIVERY, returns="answer")
BALANCE = Method("balance(account)", words="what is in {account}'s account?", returns="balance")
RECEIVER = AnswerClass("Receiver", (HANDLE, BALANCE))


class Shop:
    """Drives the answer's `KeyedQueue`, and its `Receiver` with a store.

    Each of these objects is created on first use.
    """

    def __init__(self, case: Case) -> None:
        self.case = case

    @cached_property
    def _queue(self) -> Driver:
        return Driver(QUEUE, self.case)

    @cached_property
    def _store(self) -> Driver:
        self.case.make(NEW_PROCESS, library=True)  # the first `Restart` notes which globals are empty
        return Driver(AnswerClass("Store"), self.case)

    @cached_property
    def _receiver(self) -> Driver:
        return Driver(RECEIVER, self.case, self._store.object)

    # -- the queue -------------------------------------------------------------------------------------------

    def submit(
        self, key: str, type: str = "pay", payload: str = "Ada 30", tenant: str = "shop", *, gives: str = ""
    ) -> None:
        """Submit a job with a request key, and require the result `gives`.

        "J1" requires a new job with that id, and "J1+" a replay of J1's submit. "refused" requires the
        conflict error, and "" only that nothing is raised.
        """
        words = f"{tenant} submits {key}: {type} {payload}".rstrip()
        request = ["submit_once", key, type, payload]
        if tenant != "default":  # otherwise the answer's default has to do
            request.append(tenant)
        if gives == "refused":
            before = self.case.glance(self._queue.object, "waiting")

            def classify_unrejected_submit() -> How:
                """Return ACCEPTED if the submit was taken for a repeat, and CHANGED if it made a new job."""
                same = self.case.glance(self._queue.object, "waiting") == before
                return How.ACCEPTED if same else How.CHANGED

            self._queue.refuses(words, *request, error=CONFLICT, effect=classify_unrejected_submit)
        elif not gives:
            self._queue.call(words, *request, expected="J1", tell=repr)
        else:
            found = self._queue.call(words, *request, expected="a Submission", tell=_format_submission)
            self._queue.has(found, {"job_id": gives.rstrip("+"), "replayed": gives.endswith("+")})

    def finish(self, job_id: str) -> None:
        """Report a job as done."""
        self._queue.call(f"{job_id} is done", "finish", job_id)

    def finish_all(self) -> None:
        """Report each waiting job as done."""
        self._queue.loop("for each job in waiting(): it is done", "each", "waiting", "finish")

    def others_submit(self, number: int) -> None:
        """Submit `number` unrelated jobs, each with its own request key."""
        request = ("submit_once", "book-{}", "pay", "Bob 1", "shop")
        self._queue.loop(f"shop submits {number:,} other jobs", "times", number, *request)

    def waiting(self, *, gives: Any) -> None:
        """Require that exactly the jobs in `gives` are waiting."""
        self._queue.step("waiting", gives=list(several(gives)))

    # -- the receiver ------------------------------------------------------------------------------------------

    def handle(self, token: str, account: str, amount: int, *, gives: Any = None) -> None:
        """Deliver a payment job to the receiver, and require the result or rejection in `gives`, if any."""
        delivery = ("handle", token.partition(":")[0], token, account, amount)
        if gives is None:
            self._receiver.ask(*delivery, expected="a result")
        elif isinstance(gives, int):
            self._receiver.step(*delivery, gives=gives)
        else:  # ("refused", the error's name)
            receiver = self._receiver.object
            before = self.case.glance(receiver, "balance", account)

            def classify_unrejected_job() -> How:
                """Return SILENT if the delivery has left the balance alone, and ACCEPTED if it was booked."""
                same = self.case.glance(receiver, "balance", account) == before
                return How.SILENT if same else How.ACCEPTED

            self._receiver.step(*delivery, gives=gives, effect=classify_unrejected_job)

    def others_are_paid(self, number: int) -> None:
        """Deliver `number` unrelated payment jobs to the receiver, each once."""
        delivery = ("handle", "J9{}", "J9{}:1", "Bob", 1)
        self._receiver.loop(f"{number:,} other jobs are delivered: Bob +1", "times", number, *delivery)

    def restart(self) -> None:
        """Simulate a process restart by creating a new receiver on the same store."""
        # This read changes nothing. It only puts the restart into the trace.
        self._store.call(as_fault("the receiver is restarted"), "get", "anything", tell=lambda _: "it is back")
        self.case.make(NEW_PROCESS, library=True)
        self._receiver = Driver(RECEIVER, self.case, self._store.object)

    def cut_power(self, when: str) -> None:
        """Make the power fail during the store's next commit.

        `when` is "before" or "after" the commit's data is written.
        """
        written = {"before": "nothing of it is written", "after": "all of it is written"}[when]
        words = f"the power will fail in the next commit; {written}"
        assert self._receiver  # noqa: S101  creates the receiver, so that this happens before the power cut
        self._store.call(as_fault(words), "cut_power", when, tell=lambda _: "nobody knows yet")

    def tries(self, token: str, account: str, amount: int, when: str) -> None:
        """Deliver a payment job with a power cut scheduled for the next commit, and ignore the result.

        This is for a job that should change no balance.
        """
        self.cut_power(when)
        # If the receiver commits, the power cut raises, which would fail the check with `Broken`.
        with suppress(Broken):
            self.handle(token, account, amount)
        self._store.call("the power won't fail any more", "cut_power", "", tell=lambda _: "done")

    def balance(self, account: str, *, gives: int) -> None:
        """Require an account's balance to be `gives`."""
        self._receiver.step("balance", account, gives=gives)

    def paid_once(self, account: str, amount: int) -> None:
        """Require an account's balance to show exactly one payment of `amount`, not two and not none."""
        got = self._receiver.ask("balance", account, expected=f"balance {amount}")
        if got == 2 * amount:
            self.case.broken(f"balance {amount}", f"balance {got}: paid twice", PAID_TWICE)
        if got == 0:
            self.case.broken(f"balance {amount}", "balance 0: never paid", "never paid")
        self.case.same("balance", amount, got)


def _format_submission(found: Any) -> str:
    """Format a submit's result for the trace, such as "J1, new" or "J1, there before"."""
    fields = getattr(found, "fields", {})
    old = {"True": "there before", "False": "new"}.get(repr(fields.get("replayed")), "")
    return f"{fields.get('job_id')}, {old}".rstrip(", ") if fields else repr(found)
