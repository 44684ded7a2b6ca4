"""A program that works on a store and may be killed in the middle, and the balance of its answers.

It prints each answer that it got.
Run as `python -m tests.durable.child '{"url": ..., "options": {...}, "do": "story", ...}'`.
"""

from __future__ import annotations

import json
import os
import signal
import sys
import threading
from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from jobqueue import ManualClock, RetryPolicy, StrictPriority, SystemClock, UnknownJobError, open_queue

if TYPE_CHECKING:
    from jobqueue import JobQueue


def tell(*words: object) -> None:
    """Print one line at once, so that a kill loses nothing that was printed."""
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


class KillingDatabase:
    """Stands before a database, and kills this process before or after its n-th call."""

    def __init__(self, database, at: int, when: str) -> None:
        self._database = database
        self._left = at
        self._when = when

    def __getattr__(self, name: str):
        found = getattr(self._database, name)
        if name not in {"begin", "commit", "read", "read_last", "write", "write_last"}:
            return found

        def call(*args):
            self._left -= 1
            if self._left == 0 and self._when == "before":
                os.kill(os.getpid(), signal.SIGKILL)
            answer = found(*args)
            if self._left == 0:
                os.kill(os.getpid(), signal.SIGKILL)
            return answer

        return call


def story(queue, reported: dict[str, Any]) -> None:
    """Go once through everything that a job can go through, at instant 0."""
    if reported.get("kill_at"):
        killing = KillingDatabase(queue._database, reported["kill_at"], reported["when"])
        queue._database = queue._session.database = killing
    for name in ("one", "two", "three"):
        tell("submitted", queue.submit("mail", name))
    once = queue.submit_once("key", "mail", "four")
    tell("submitted", once.job_id)
    lease = queue.poll("child", 1000)
    tell("leased", lease.job_id, lease.token)
    queue.renew(lease.job_id, lease.token, 2000)
    queue.complete(lease.job_id, lease.token, "done")
    tell("completed", lease.job_id)
    lease = queue.poll("child", 1000)
    tell("leased", lease.job_id, lease.token)
    queue.fail(lease.job_id, lease.token, "boom", permanent=True)
    tell("failed", lease.job_id)
    queue.redrive(lease.job_id, actor="child", note="", unchanged=True)
    tell("redriven", lease.job_id)
    queue.cancel("J3")
    tell("cancelled", "J3")
    lease = queue.poll("child", 1000)
    tell("leased", lease.job_id, lease.token)
    tell("end", reported.get("kill_at", 0))


def cycles(queue, reported: dict[str, Any]) -> None:
    """Submit, claim and complete so often; each claim is of whatever job is next."""
    for number in range(reported["cycles"]):
        tell("submitted", queue.submit("mail", f"{reported['name']}-{number}"))
        lease = queue.poll(reported["name"], 600_000)
        if lease is not None:
            tell("leased", lease.job_id, lease.token)
            queue.complete(lease.job_id, lease.token)
            tell("completed", lease.job_id)
    tell("end", reported["name"])


def drain(queue, reported: dict[str, Any]) -> None:
    """Claim and complete until nothing is left."""
    while (lease := queue.poll(reported["name"], 600_000)) is not None:
        tell("leased", lease.job_id, lease.token)
        queue.complete(lease.job_id, lease.token)
        tell("completed", lease.job_id)
    tell("end", reported["name"])


def sweep(queue, _details: dict[str, Any]) -> None:
    """Sweep, and report how many jobs this process has swept."""
    tell("swept", queue.sweep())


def hold(queue, reported: dict[str, Any]) -> None:
    """Claim one job and wait to be killed."""
    lease = queue.poll("child", reported["lease_millis"])
    tell("leased", lease.job_id, lease.token)
    threading.Event().wait(60)


def main() -> None:
    """Do what the argument says."""
    reported = json.loads(sys.argv[1])
    clock = SystemClock() if reported.get("real_time") else ManualClock(reported.get("now", 0))
    queue = open_queue(
        reported["url"], clock, RetryPolicy(3, 1000, 60_000), scheduler=StrictPriority(), **reported["options"]
    )
    tell("opened")
    {"story": story, "cycles": cycles, "drain": drain, "hold": hold, "sweep": sweep}[reported["do"]](
        queue, reported
    )
    queue.close()


# -- for the test that starts it -----------------------------------------------------------------------------


@dataclass(frozen=True)
class Balance:
    """What became of what was acknowledged, in jobs.

    Attributes:
        lost: acknowledged, and not there, or not as acknowledged.
        unexpected: there, and never acknowledged: the call had been made when the process was killed.
        duplicated: with two leases of one token, or with two successes.
        recovered: held by a process that was killed, and handed out again.
    """

    lost: int
    unexpected: int
    duplicated: int
    recovered: int


ENDS = {"completed": "SUCCEEDED", "cancelled": "CANCELLED"}


def balance(queue: JobQueue, reported: list[list[str]]) -> Balance:
    """Compare the acknowledgements with the store, in which every job has come to its end."""
    submitted = {words[1] for words in reported if words[0] == "submitted"}
    lost = set()
    for word, job_id, *_ in (words for words in reported if words[0] in {"submitted", *ENDS}):
        try:
            if queue.view(job_id).status != ENDS.get(word, queue.view(job_id).status):
                lost.add(job_id)
        except UnknownJobError:
            lost.add(job_id)
    there: list[str] = []
    while page := queue.list_jobs(limit=1000, after=there[-1] if there else None):
        there += [view.id for view in page]
    tokens = Counter(words[2] for words in reported if words[0] == "leased")
    duplicated = {token.partition(":")[0] for token, count in tokens.items() if count > 1}
    recovered = set()
    for job_id in there:
        rows = queue.history(job_id)
        assert [row.generation for row in rows] == list(range(1, len(rows) + 1))
        if [row.outcome for row in rows].count("succeeded") > 1:  # type: ignore[arg-type]
            duplicated.add(job_id)
        if any(row.outcome == "expired" for row in rows[:-1]):
            recovered.add(job_id)
    return Balance(len(lost), len(set(there) - submitted), len(duplicated), len(recovered))


if __name__ == "__main__":
    main()
