"""Part two's rules for whose turn it is: which band, and which tenant in that band.

The *cycle* is the order in which the priority bands take turns, such as "HHHNNL", and a *slot* is an index
into it. Where a task leaves a choice, `Turns` allows each option, and follows the answer's choice.
"""

from exercises.grader.judging.acts import Mismatch
from exercises.grader.judging.case import Case
from exercises.harness.driver import GETS_NOTHING
from exercises.harness.oracle import Job

SERVED_TWICE = "served twice"  # the label of a poll that skips a waiting tenant
TURN = "turn"  # the name of a `Mismatch` whose expected value describes whose turn it is


def find_band(priority: int) -> str:
    """Return the letter of a priority's band."""
    if priority > 0:
        return "H"
    return "N" if priority == 0 else "L"


def tenant_words(tenant: str) -> str:
    """Format a tenant's name for a report, with quotes unless it's a plain word.

    >>> tenant_words("Ann"), tenant_words("a ")
    ('Ann', "'a '")
    """
    return tenant if tenant.isalnum() else repr(tenant)


class Turns:
    """Judges the polls of a queue that has a cycle."""

    def __init__(self, case: Case, cycle: str) -> None:
        self._case = case
        self._cycle = cycle
        self._slots = {0}  # each place in the cycle at which the answer can be
        # By band and waiting tenant: each other tenant that has had a turn during its wait, with that job's id.
        self._overtakers: dict[tuple[str, str], dict[str, str]] = {}

    def take_turn(self, ready: list[Job], job_id: object) -> Job:
        """Return the job that a poll has chosen, and fail the check unless it was that job's turn.

        `ready` has at least one job, and is in the order of part one.
        """
        slots = self._find_next_slots(ready)
        bands = sorted({self._cycle[slot] for slot in slots})  # there can be several after a restart
        job = self._require_band(ready, job_id, bands)
        band = find_band(job.priority)
        self._require_fair_turn(job, band)
        in_band = [other for other in ready if find_band(other.priority) == band]
        best = next(other for other in in_band if other.tenant == job.tenant)
        self._case.same("job id", best.id, job.id)

        self._slots = {slot + 1 for slot in slots if self._cycle[slot] == band}
        for other in in_band:
            self._overtakers.setdefault((band, other.tenant), {})[job.tenant] = job.id
        del self._overtakers[band, job.tenant]
        return job

    def keep_waiting(self, ready: list[Job]) -> None:
        """End the wait of each tenant that has none of these jobs in its band, as after a cancel."""
        waiting = {(find_band(job.priority), job.tenant) for job in ready}
        self._overtakers = {key: others for key, others in self._overtakers.items() if key in waiting}

    def restart(self) -> None:
        """Forget the position in the cycle and the tenants' turns, as a restarted queue may."""
        self._slots = set(range(len(self._cycle)))
        self._overtakers.clear()

    def _find_next_slots(self, ready: list[Job]) -> set[int]:
        bands = {find_band(job.priority) for job in ready}
        usable = [slot for slot, band in enumerate(self._cycle) if band in bands]
        return {next((slot for slot in usable if slot >= start), usable[0]) for start in self._slots}

    def _require_band(self, ready: list[Job], job_id: object, bands: list[str]) -> Job:
        wanted = f"a ready job of band {' or '.join(bands)}"
        mismatch = Mismatch(TURN, wanted, job_id)
        if job_id is None:
            self._case.broken(wanted, "None", GETS_NOTHING, mismatch)
        job = next((job for job in ready if job.id == job_id), None)
        if job is None:
            self._case.broken(wanted, f"{job_id}, which isn't ready", "not ready", mismatch)
        if (band := find_band(job.priority)) not in bands:
            self._case.broken(wanted, f"{job.id}, of band {band}", f"band {band}", mismatch)
        return job

    def _require_fair_turn(self, job: Job, band: str) -> None:
        for (waits_in, waiting), overtakers in self._overtakers.items():
            if waits_in == band and job.tenant in overtakers:
                served = tenant_words(job.tenant)
                wanted = f"a turn for {tenant_words(waiting)} in band {band} before {served} has another"
                got = f"a second turn for {served}: {overtakers[job.tenant]}, and now {job.id}"
                self._case.broken(wanted, got, SERVED_TWICE, Mismatch(TURN, wanted, job.id))
