"""Builds the table that shows which tenant got each delivery, for the exercise “Tenants and cost”.

The table has a row, or *lane*, for each tenant, and a column for each poll. A check passes `due` with each
poll: the tenant of each job that it expects, "-" for no job, or "" for any.
"""

from collections import Counter
from dataclasses import dataclass, field
from itertools import groupby, zip_longest
from typing import Any, NamedTuple

from exercises.checking import Script
from jobqueue.wording import plural

MAX_COLUMNS = 14
MAX_LANES = 8
NOBODY = "-"
MAX_SHOWN_CREDIT = 9_999  # a longer number doesn't fit into a column


class SubmittedJob(NamedTuple):
    """A job that a check has submitted."""

    tenant: str
    band: str  # the band that a poll must ask for to get this job
    cost: int
    after_poll: int  # 0 if it's there from the start


@dataclass
class LaneColumn:
    """A column of the table, which shows one poll.

    If `number` is 0, the column shows a job's completion instead.
    """

    number: int
    job: str  # empty if the poll got nothing
    tenant: str  # empty unless it's a job that was submitted
    band: str = ""
    cost: int = 0
    due: str = ""
    next_job: str = ""  # the job that the expected tenant should get
    waiting: set[str] = field(default_factory=set)  # the tenants with a job in the polled band
    at_limit: set[str] = field(default_factory=set)
    credit: dict[str, int] = field(default_factory=dict)
    passed_over: dict[str, int] = field(default_factory=dict)  # the credit of the tenants that were skipped
    is_wrong: bool = False  # set only for the first wrong poll, since later mistakes follow from it


class Lanes:
    """A table of which tenant was served by each poll that a check made.

    `mistake` describes the first wrong poll. It's empty if no poll was wrong.
    """

    def __init__(self, script: Script) -> None:
        self.has_batches = any(call.method == "poll_many" for call in script.calls)
        self.quantum, self.limit, *_ = *script.args, 0, 0
        self.jobs: dict[str, SubmittedJob] = {}
        self.columns: list[LaneColumn] = []
        self.mistake = ""
        self._waiting: dict[str, SubmittedJob] = {}
        self._running = Counter[str]()
        self._credit: dict[str, Counter[str]] = {}  # by band
        self._served_last: dict[str, str] = {}  # by band

        for method, arguments, value in script.calls:
            if method == "submit":
                self._record_submit(arguments)
            elif method == "complete":
                tenant = self.jobs[arguments["job_id"]].tenant
                self._running[tenant] -= 1
                self.columns.append(LaneColumn(0, arguments["job_id"], tenant))
            elif "due" in arguments:
                is_batch = method == "poll_many" and isinstance(value, list)
                for got, due in zip_longest(value if is_batch else [value], arguments["due"]):
                    self._record_poll(arguments["band"], got, NOBODY if due is None else due)

    @property
    def poll_columns(self) -> list[LaneColumn]:
        """The table's columns that show a poll, rather than a job's completion."""
        return [column for column in self.columns if column.number]

    @property
    def visible_columns(self) -> list[LaneColumn]:
        """The columns that fit on the page, including the wrong poll."""
        wrong = next((index for index, column in enumerate(self.columns) if column.is_wrong), 0)
        return self.columns[: max(wrong + 3, MAX_COLUMNS)][-MAX_COLUMNS:]

    @property
    def row_labels(self) -> list[str]:
        """The tenants that each have a row in the table, from top to bottom."""
        return sorted({job.tenant for job in self.jobs.values()})

    @property
    def has_several_bands(self) -> bool:
        """Whether the check's jobs and polls involve more than one priority band."""
        return len({job.band for job in self.jobs.values()} | {poll.band for poll in self.poll_columns}) > 1

    @property
    def submission_labels(self) -> dict[int, list[str]]:
        """Labels for the submitted jobs, such as "J1 to J6 for A, cost 10".

        Each key is the number of polls that came before those jobs were submitted.
        """
        groups: dict[int, list[str]] = {}
        for job, ids in groupby(self.jobs, key=self.jobs.__getitem__):
            first, *others = ids
            label = f"{first} to {others[-1]} for {job.tenant}" if others else f"{first} for {job.tenant}"
            if self.has_several_bands:
                label += f" in band {job.band}"
            if self.quantum:
                label += f", cost {job.cost:,}"
            groups.setdefault(job.after_poll, []).append(label)
        return groups

    @property
    def starved_tenant(self) -> str:
        """The tenant that has a job waiting at every poll but never gets a delivery, or "".

        It counts only if the check expects or allows more than one poll to serve it.
        """
        polls = self.poll_columns
        if not all(poll.tenant for poll in polls) or len({poll.job for poll in polls}) < len(polls):
            return ""  # something more basic is wrong
        for tenant in self.row_labels:
            waits = all(tenant in poll.waiting and tenant != poll.tenant for poll in polls)
            if waits and sum(poll.due in {tenant, ""} for poll in polls) > 1:
                return tenant
        return ""

    @property
    def headline(self) -> str:
        """A sentence about the starved tenant or the first wrong poll, or "" if there is neither."""
        if self.starved_tenant:
            return (
                f"{self.starved_tenant} has jobs waiting, "
                f"but none of the {len(self.poll_columns)} polls returns one"
            )
        return self.mistake

    def _record_submit(self, arguments: dict[str, Any]) -> None:
        job = SubmittedJob(arguments["tenant"], arguments["band"], arguments["cost"], len(self.poll_columns))
        job_id = f"J{len(self.jobs) + 1}"
        self.jobs[job_id] = self._waiting[job_id] = job

    def _record_poll(self, band: str, returned: object, due: str) -> None:
        job = self.jobs.get(returned) if isinstance(returned, str) else None
        poll = LaneColumn(
            len(self.poll_columns) + 1, "" if returned is None else repr(returned), "", band, due=due
        )
        if job:
            poll.job = str(returned)
            poll.tenant = job.tenant
            poll.cost = job.cost
        poll.waiting = {other.tenant for other in self._waiting.values() if other.band == band}
        poll.at_limit = {tenant for tenant in poll.waiting if 0 < self.limit <= self._running[tenant]}
        if due and not self.mistake:
            ready = [name for name, other in self._waiting.items() if (other.tenant, other.band) == (due, band)]
            poll.next_job = ready[0] if ready else ""
            if self.quantum and poll.next_job:
                self._update_tenant_credits(poll, self.jobs[poll.next_job].cost, is_last_job=len(ready) == 1)
            self.mistake = self._describe_poll_mistake(poll)
            poll.is_wrong = bool(self.mistake)
        if self._waiting.pop(poll.job, None):
            self._running[poll.tenant] += 1
        self.columns.append(poll)

    def _describe_poll_mistake(self, poll: LaneColumn) -> str:
        next_job = poll.next_job
        if poll.job == next_job:
            return ""
        if not poll.job:
            problem = f"returns no job, although {next_job} is waiting"
        elif not poll.tenant:
            problem = "returns something that isn't a job id"
        elif poll.job not in self._waiting:
            problem = f"returns {poll.job} a second time"
        elif self.jobs[poll.job].band != poll.band:
            problem = f"asks for band {poll.band}, but gets a job from band {self.jobs[poll.job].band}"
        elif poll.tenant in poll.at_limit:
            problem = f"serves {poll.tenant}, which is at its limit of {plural(self.limit, 'running job')}"
        elif poll.tenant == poll.due:
            problem = f"returns {poll.job} before {next_job}"
        elif next_job:
            problem = f"serves {poll.tenant}, {self._describe_wrong_tenant(poll)}"
        else:
            problem = "returns one more job than the batch asked for"
        return f"Poll {poll.number} {problem}"

    def _describe_wrong_tenant(self, poll: LaneColumn) -> str:
        """Return a clause that says why the poll shouldn't have served this tenant."""
        credit = poll.passed_over.get(poll.tenant)
        if credit and credit < poll.cost:
            return f"whose credit of {credit:,} doesn't cover the job's cost of {poll.cost:,}"
        return f"but it's {poll.due}'s turn"

    def _update_tenant_credits(self, poll: LaneColumn, cost: int, *, is_last_job: bool) -> None:
        """Update the tenants' credits for one poll, by the task's rules.

        The credits inside the learner's queue can't be read.
        """
        credit = self._credit.setdefault(poll.band, Counter())
        last = self._served_last.get(poll.band, "")
        if poll.due != last or credit[last] < cost:
            rounds = max(1, (cost - credit[poll.due] + self.quantum - 1) // self.quantum)
            for tenant in sorted(poll.waiting - poll.at_limit, key=lambda name: (name <= last, name)):
                credit[tenant] += rounds * self.quantum
                if tenant == poll.due:
                    rounds -= 1  # the last round ends here
                elif rounds:
                    poll.passed_over[tenant] = credit[tenant]
        if max(job.cost for job in self.jobs.values()) <= MAX_SHOWN_CREDIT:
            poll.credit = {tenant: credit[tenant] for tenant in poll.waiting}
        credit[poll.due] = 0 if is_last_job else credit[poll.due] - cost
        self._served_last[poll.band] = poll.due


def build_delivery_table(script: Script) -> Lanes | None:
    """Return the table of deliveries for a check's script, or None if it can't be drawn."""
    if script.class_name != "TenantQueue":
        return None
    lanes = Lanes(script)
    return lanes if lanes.poll_columns and lanes.jobs and len(lanes.row_labels) <= MAX_LANES else None
