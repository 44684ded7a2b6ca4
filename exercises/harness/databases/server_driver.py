"""Drives an answer's queue on a PostgreSQL server, with many connections, row locks and lost connections.

A job's state is read from the table itself. Time passes by moving the table's timestamps back.

The checks of skip_locked use it. A method name in a string, such as "let_pass", belongs to
`postgres_database.Database`. In the trace, Z is a worker that the kit plays itself, to hold a row lock.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from exercises.grader.judging.acts import Act, attach_step_fields
from exercises.grader.judging.case import Broken, Case, Hole
from exercises.grader.judging.records import TIME_PASSES, SourceLine
from exercises.harness.databases.database_driver import LOCKED, LOST, DatabaseDriver, closed_after_errors
from exercises.harness.databases.database_steps import Action, time_words
from exercises.harness.driver import AnswerClass, as_fault, by_worker, seconds
from exercises.harness.queues.queue_words import several
from exercises.system import postgres_server

WAITS_FOR_A_ROW = "waits for a row"
# The columns of `postgres_database.SELECT_JOB`, in its order.
FIELDS = ("status", "attempts", "last_error", "worker_id", "ready_in", "lease_until", "run_at", "generation")
MODULE = "exercises.harness.databases.postgres_database"


class ServerDriver(DatabaseDriver):
    """Drives an answer's queue on one PostgreSQL table, with a connection and a queue for each worker."""

    has_own_time = True  # the trace shows times, although there is no manual clock

    def __init__(self, case: Case, overdue_words: str = ", ready since {} s") -> None:
        """Set up an empty table. `overdue_words` says in a trace how long a job has been due."""
        self._overdue_words = overdue_words
        declared = AnswerClass("ServerQueue", error="StaleLeaseError")
        super().__init__(declared, case, MODULE, postgres_server.url(), postgres_server.schema())

    def at(self, instant: int) -> None:
        """Advance the simulated time to `instant`, in milliseconds."""
        self._call_database(TIME_PASSES, "let_pass", instant - self.now)
        self._record_new_time(instant)

    def submit(
        self, type: str = "mail", payload: str = "", *, due: int = 0, gives: Any, by: str = "somebody"
    ) -> None:
        """Insert a job for each id in `gives` directly into the table, ready in `due` milliseconds."""
        when = ""
        if due < 0:
            when = self._overdue_words.format(seconds(-due))
        elif due > 0:
            when = f", ready in {seconds(due)} s"
        for name in several(gives):
            self._call_database(f"{by} submits {type}{when}", "submit", type, payload, due)
            self.jobs[name] = {"type": type, "payload": payload}

    def view(self, job_id: str, by: str = "", **wanted: Any) -> None:  # noqa: ARG002  all share the table
        """Read a job's committed row, and require its fields to have the `wanted` values."""
        row = self.row(job_id, tuple(wanted))
        for name, value in wanted.items():
            self.case.same(name, value, row[name])

    def row(self, job_id: str, names: tuple[str, ...] = ("status", "attempts")) -> dict[str, Any]:
        """Return a job's committed row as a dict, and show the fields in `names` in the trace."""

        def format_row(row: Any) -> str:
            values = dict(zip(FIELDS, row, strict=True))
            return ", ".join(f"{name} {values[name]!r}" for name in names)

        row = self._call_database(f"look at {job_id} in the table", "look", job_id, tell=format_row)
        return dict(zip(FIELDS, row, strict=True))

    def lose(self, worker_id: str, job_id: str, status: str) -> None:
        """Cut a worker's connection, and require that the job's row still has this status."""
        was_open = self.case.glance(self.object, "is_open", worker_id)
        self._call_database(
            as_fault(f"the connection of {worker_id} is cut"), "lose", worker_id, tell=lambda _: "it is gone"
        )
        del self._queues[worker_id]
        found = self.row(job_id)["status"]
        # The cut has rolled back a transaction that the answer never committed.
        if found != status and was_open:
            self.case.broken(expected=f"{job_id} is {status}", got=f"{job_id} is {found}", how=LOST)
        self.case.same("status", status, found)

    def rolls_back(self, *methods: str) -> None:
        """Require that these methods leave no transaction open when one of their statements raises.

        Use this as the last step of a script, because it starts again with an empty table.
        """
        closed_after_errors(self.case, ServerDriver, *methods)

    def somebody_locks(self, job_id: str) -> None:
        """Lock a job's row from another connection, as a worker does in the middle of a claim."""
        self._call_database(
            as_fault(f"Z, in the middle of its claim, has locked {job_id}"),
            "lock_row",
            job_id,
            tell=lambda _: "locked",
        )

    @contextmanager
    def waiting_for(self, job_id: str, by: str, millis: int, *, takes: bool = False) -> Iterator[None]:
        """Make the client's call in the `with` block wait `millis` for the lock on a job's row.

        With `takes`, the lock's holder Z also claims the job.
        """
        self.queue(by)
        words = f"Z locks {job_id} for {seconds(millis)} s, and {'claims it' if takes else 'changes nothing'}"
        self.call(as_fault(words), "begin_wait", by, job_id, millis, takes=takes, tell=lambda _: "locked")
        # No `finally`: after any other exception the answer's process is gone, and so are its connections.
        try:
            yield
            self.is_closed(by)
        except (Broken, Hole):
            self.case.glance(self.object, "end_wait", by)
            raise
        self.case.glance(self.object, "end_wait", by)

    def server_time(self) -> int:
        """Return the server's time in milliseconds, without a step in the trace."""
        return int(self.case.glance(self.object, "now"))

    def tie(self) -> None:
        """Give all jobs the same run_at."""
        self._call_database("all jobs get the same run_at", "tie", tell=lambda _: "done")

    def lets_go(self) -> None:
        """Release the row lock that `somebody_locks` took, without changing the row."""
        self._call_database("Z gives up", "let_go", tell=lambda _: "unlocked, unchanged")

    def letting_go(self) -> Action:
        """Return an `Action` that releases the row lock that `somebody_locks` took."""
        return Action("Z gives up", self.object, "let_go", args=(), tell=lambda _: "unlocked, unchanged")

    def counting(self) -> Action:
        """Return an `Action` that reads every job's committed status between two statements of a call."""
        return Action(
            "somebody looks at all jobs",
            self.object,
            "statuses",
            args=(),
            tell=lambda got: ", ".join(got or []),
        )

    def writes_after(self) -> bool:
        """Return whether the interrupted client updated the table after the other clients' calls ran."""
        return bool(self.case.glance(self.object, "writes_after"))

    def held_while_waiting(self) -> list[str]:
        """Return the ids of the jobs that another client had locked when it timed out waiting for a lock."""
        return list(self.case.glance(self.object, "held_while_waiting") or [])

    def passing(self, instant: int) -> Action:
        """Return an `Action` that advances the time to `instant`, unless a row is locked."""
        passed = (instant - self.now,)
        return Action(time_words(instant), self.object, "let_pass_meanwhile", args=passed, tell=lambda _: "")

    def lingering(self) -> Action:
        """Return an `Action` that sleeps for a moment of real time between two statements of a call."""
        return Action(as_fault("a moment passes"), self.object, "linger", args=(), tell=lambda _: "")

    def cancelling(self, by: str, job_ids: list[str]) -> Action:
        """Return an `Action` in which a client cancels these jobs between two statements of another call."""
        words = by_worker(by, f"{by} cancels {', '.join(job_ids)}")
        return Action(words, self.queue(by), "cancel", args=(job_ids,), tell=str)

    def cancelled(self, by: str, job_ids: list[str]) -> Any:
        """Cancel these jobs as the client `by`, and return the result unchecked."""
        wanted = "the cancelled ids"
        return self._call_queue(by, f"{by} cancels {', '.join(job_ids)}", "cancel", job_ids, expected=wanted)

    def submit_up_to(self, last: int) -> None:
        """Insert the jobs from J1 to this number, as one step of the trace."""
        trace = self.case.trace
        self.submit(gives=tuple(f"J{number}" for number in range(1, last + 1)))
        self.case.retell((*trace, self.words(f"somebody submits J1 to J{last}")))

    def cancels_deadlock(self, ids_a: list[str], retried: list[str], ids_b: list[str]) -> bool:
        """Run the `cancel` calls of A and B at the same time, and return whether they deadlock.

        Another worker updates the `retried` jobs in the meantime.
        """
        (only_a,) = set(ids_a) - set(ids_b)
        (only_b,) = set(ids_b) - set(ids_a)
        args = (self.queue("A"), ids_a, retried, self.queue("B"), ids_b)
        steps = (
            as_fault(f"two other workers hold locks: Z on {only_a}, and Y on {', '.join(retried)}"),
            f"A begins to cancel {', '.join(ids_a)}",
            f"Y reschedules {', '.join(retried)} and commits: an updated row moves to the table's end",
            f"Y locks {only_b} if it's free, and B begins to cancel {', '.join(ids_b)}",
        )
        earlier = self.case.trace
        self.case.retell((*earlier, *map(self.words, steps)))
        found = self._call_database(
            "Z and then Y release their locks",
            "cancels_deadlock",
            *args,
            tell=lambda got: "deadlock" if got else "both calls end",
        )
        if found and self.case.watch:
            acts = [Act(**entry.fields) for entry in self.case.glance(self.object, "overlap")]
            self.case.retell((*earlier, *(attach_step_fields(act.what, act) for act in acts)))
            self.draw_finding("deadlock: A and B wait for each other")
        # The calls ran in other threads, so the latest line is the constructor's.
        self.case.line = None
        for number, text in enumerate(self.case.source, start=1):
            if "def cancel(" in text:
                self.case.line = SourceLine(number, "cancel", text.strip())
        self.case.here = len(self.case.trace) - 1 if found else None  # no call has returned at that line
        return bool(found)

    def _call_database(self, words: str, method: str, *args: Any, tell: Callable[[Any], str] = str) -> Any:
        """Call a method of the harness's own `Database` object as one trace step, and return its result.

        A failure report still points at the line of the learner's code that ran last.
        """
        line = self.case.line
        got = self.call(words, method, *args, tell=tell)
        self.case.line = line
        return got

    def _read_job_fields(self, job_id: str, by: str) -> dict[str, Any]:  # noqa: ARG002  all share the table
        row = self.case.glance(self.object, "look", job_id)
        return dict(zip(FIELDS, row, strict=True)) if row else {}

    @contextmanager
    def _relabel_lock_errors(self, expected: str) -> Iterator[None]:
        """Relabel a failure in the `with` block as `WAITS_FOR_A_ROW` if it is a timeout on a row lock."""
        try:
            with super()._relabel_lock_errors(expected):
                yield
        except Broken as broken:
            if broken.how != LOCKED:
                raise
            got = "it waits for a row that somebody else has locked"
            raise Broken(expected, got, broken.line, WAITS_FOR_A_ROW) from None
