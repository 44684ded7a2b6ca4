"""Checks the guarantees about band slots, tenant turns and limits, from deliveries alone.

Each check is an `EventCheck` of `invariants.py`. `promises.bands` is the scheduler with the band cycle,
or None if fairness can't be checked. The `Ledger` counts who was passed over, up to the previous event.
"""

from jobqueue.events import Event, EventKind
from jobqueue.model import JobStatus
from jobqueue.scheduling import DeficitRoundRobin, RoundRobin
from jobqueue.simulation.guarantees.ledger import JobRecord, Ledger, Waiter
from jobqueue.simulation.scenario import Promises


def bands_get_slots(ledger: Ledger, event: Event, promises: Promises) -> str | None:
    """Return a message if a priority band with ready jobs has been passed over for too many deliveries.

    The bands take turns in a fixed cycle, such as HHHNNL. A band must be served within one cycle's length.
    """
    job = _find_delivered_job(ledger, event)
    if job is None or promises.bands is None:
        return None
    cycle = promises.bands.cycle
    ready_bands = {other.band for other in ledger.ready(event.at)}
    for band in (ready_bands & set(cycle)) - {job.band}:
        passed = ledger.times_passed_over[band] + 1  # the ledger doesn't have this delivery yet
        if passed >= len(cycle):
            return f"band {band} has ready jobs, but the last {passed} deliveries went to other bands"
    return None


def tenants_take_turns(ledger: Ledger, event: Event, promises: Promises) -> str | None:
    """Return a message if this delivery exceeds a tenant's share while another tenant is waiting.

    Only tenants that wait in the same priority band count.
    """
    job = _find_delivered_job(ledger, event)
    if job is None or promises.bands is None:
        return None
    order = promises.bands.tenants
    highest_costs: dict[str, int] = {}  # for each other tenant that waits in this band
    for other in ledger.ready(event.at):
        if other.band == job.band and other.tenant != job.tenant:
            highest_costs[other.tenant] = max(highest_costs.get(other.tenant, 0), other.cost)

    for tenant, highest_cost in sorted(highest_costs.items()):
        jobs, cost = ledger.share_during_wait(Waiter(job.band, tenant), job.tenant)
        prefix = f"while tenant {tenant} waits, {job.tenant} gets"
        if isinstance(order, RoundRobin) and jobs >= 1:
            return f"{prefix} {jobs + 1} jobs"
        if isinstance(order, DeficitRoundRobin):
            max_cost = _compute_max_cost_during_wait(ledger, order.quantum, highest_cost)
            if cost + job.cost > max_cost:
                return (
                    f"{prefix} jobs that cost {cost + job.cost} in total, "
                    f"but its turns pay for at most {max_cost}"
                )
    return None


def _find_delivered_job(ledger: Ledger, event: Event) -> JobRecord | None:
    """Return the job that an event delivers, or None if it's no delivery or the fairness checks don't apply."""
    if event.kind is EventKind.LEASED and ledger.counts_for_fairness(event):
        return ledger.job_of(event)
    return None


def _compute_max_cost_during_wait(ledger: Ledger, quantum: int, waiting_cost: int) -> int:
    """Return the highest total job cost that one tenant may get while another tenant waits.

    The other tenant is saving up credit for a job that costs `waiting_cost`.
    """
    turns_to_save_up = (waiting_cost + quantum - 1) // quantum  # rounded up
    # Credit left over from earlier turns is less than the cost of the job that it couldn't pay for.
    left_over = max(job.cost for job in ledger.jobs.values()) - 1
    # An upper bound: a quantum for each of those turns, and one to spare.
    return (turns_to_save_up + 1) * quantum + left_over


def limits_hold(ledger: Ledger, event: Event, promises: Promises) -> str | None:
    """Return a message if this delivery makes more jobs run at the same time than a limit allows."""
    job = ledger.job_of(event)
    if event.kind is not EventKind.LEASED or job is None:
        return None
    running = [other for other in ledger.jobs.values() if other.status is JobStatus.RUNNING or other is job]

    tenant_limit = promises.limits.max_running_per_tenant
    of_tenant = sum(other.tenant == job.tenant for other in running)
    if tenant_limit is not None and of_tenant > tenant_limit:
        return f"tenant {job.tenant} has {of_tenant} jobs running; its limit is {tenant_limit}"

    if promises.scheduler.aging_millis is not None:
        return None  # no event records in which band an aged job was counted when it was delivered
    band_limit = (promises.limits.max_running_per_band or {}).get(job.band)
    of_band = sum(other.band == job.band for other in running)
    if band_limit is not None and of_band > band_limit:
        return f"band {job.band} has {of_band} jobs running; its limit is {band_limit}"
    return None


def has_limits(promises: Promises) -> bool:
    """Return whether any limit on running jobs is set."""
    return promises.limits.max_running_per_tenant is not None or bool(promises.limits.max_running_per_band)
