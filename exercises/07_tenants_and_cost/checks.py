"""Declares the `TenantQueue` for the grader, and its random check. The others are in exercise.toml."""

import random
from collections import Counter
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from exercises.grader.judging.case import Case
from exercises.harness.driver import NEW_ID, AnswerClass, Driver, Method
from exercises.harness.random_scripts import drawn, tell_drawn
from exercises.harness.scripts import checks

ACTS = {"submit": 8, "poll": 6, "many": 1, "complete": 3}
STEPS = 60
CROWD = 24
SETTINGS = ((1, 1), (2, 2), (3, 1), (4, 0), (7, 3), (12, 2), (0, 1))  # each a quantum and a limit
NAMES = ("a", "A", "a:b", "O'Neil", "t10", "t2", "N", "a b")


def fill(queue: Driver, band: str = "N", cost: int = 1, **jobs: int) -> None:
    """Submit the given number of jobs for each tenant, as one line of the trace."""
    before = queue.case.trace
    for tenant in Counter(jobs).elements():
        queue.submit(tenant, cost, band)
    wanted = ", ".join(f"{number} for {tenant}" for tenant, number in jobs.items())
    queue.case.retell((*before, f"submit {wanted}, cost {cost}, band {band}"))


def poll(queue: Driver, band: str = "N", *, gives: Sequence[str]) -> None:
    """Poll once for each tenant in `gives`, and require that tenant's first job, or None for "-"."""
    bands, tell = () if band == "N" else (band,), partial(_described, queue)
    with queue.polling_on(gives, *bands):
        for tenant in gives:
            expected = "None" if tenant == "-" else f"a job of {tenant}"
            got = queue.ask("poll", *bands, expected=expected, tell=tell, due=[tenant])
            found = "-" if got is None else _waiting(queue, band).get(str(got))
            if found != tenant:
                how = "nothing" if found == "-" else "a job" if tenant == "-" else "another tenant"
                queue.case.broken(expected, tell(got), how if found else "no job that waits")
            if tenant != "-":
                _hand_out(queue, tenant, band, got)


def poll_many(queue: Driver, limit: int, band: str = "N", *, gives: Sequence[str]) -> None:
    """Call the answer's `poll_many`, and require jobs of the tenants in `gives`, in that order."""
    bands, tell = () if band == "N" else (band,), partial(_described_many, queue)
    expected = f"jobs of {' '.join(gives)}" if gives else "no jobs"
    got = queue.ask("poll_many", limit, *bands, expected=expected, tell=tell, due=gives)
    if not isinstance(got, list):
        queue.case.broken("a list of ids", repr(got), "no list")
    if [*map(_waiting(queue, band).get, map(str, got))] != [*gives]:
        queue.case.broken(expected, tell(got), "too many" if len(got) > len(gives) else "other jobs")
    for tenant, job_id in zip(gives, got, strict=True):
        _hand_out(queue, tenant, band, job_id)


def complete(queue: Driver, job_id: str) -> None:
    """Complete a job that was handed out."""
    queue.step("complete", job_id, **queue.jobs[job_id])


def _waiting(queue: Driver, band: str) -> dict[str, str]:
    """The tenant of each job that waits in this band."""
    jobs = queue.jobs.items()
    return {job_id: job["tenant"] for job_id, job in jobs if job["band"] == band and job_id not in queue.taken}


def _hand_out(queue: Driver, tenant: str, band: str, got: Any) -> None:
    first = next(job_id for job_id, owner in _waiting(queue, band).items() if owner == tenant)
    queue.case.same(f"first job of {tenant}", first, got)
    queue.taken.append(first)


def _described(queue: Driver, got: Any) -> str:
    return f"{got!r} of {job['tenant']}" if (job := queue.jobs.get(str(got))) else repr(got)


def _described_many(queue: Driver, got: Any) -> str:
    return ", ".join(_described(queue, one) for one in got) or "no jobs" if isinstance(got, list) else repr(got)


QUEUE = AnswerClass(
    "TenantQueue",
    shows_creation=True,
    methods=(
        Method("submit(tenant, cost=1, band='N')", "submit for {tenant}[, cost {cost}, band {band}]", NEW_ID),
        Method("poll(band='N')", "poll[ {band}]"),
        Method("poll_many(limit, band='N')", "poll_many {limit}[ {band}]"),
        Method("complete(job_id)", "complete {job_id} (of {tenant})"),
    ),
    steps=(fill, poll, poll_many, complete),
)


def tenant_queue(case: Case, quantum: int = 0, max_running: int = 0) -> Driver:
    """Create the answer's queue and return its driver. Trailing settings of 0 are left to its defaults."""
    return Driver(QUEUE, case, *(quantum, max_running) if max_running else (quantum,) if quantum else ())


class TenantOracle:
    """A reference model of which tenant is served next. It simulates every round, so costs must be small."""

    def __init__(self, quantum: int, max_running: int) -> None:
        self._quantum, self._limit = quantum, max_running
        self._costs: dict[str, dict[str, list[int]]] = {}
        self._credit: dict[tuple[str, str], int] = {}
        self._turn: dict[str, str] = {}
        self._running: dict[str, int] = {}

    def submit(self, tenant: str, cost: int, band: str) -> None:
        """Add a waiting job with this cost for the tenant."""
        self._costs.setdefault(band, {}).setdefault(tenant, []).append(cost)

    def complete(self, tenant: str) -> None:
        """Count one running job fewer for the tenant."""
        self._running[tenant] -= 1

    def poll(self, band: str) -> str | None:
        """Hand out the band's next job, and return its tenant; None if no tenant can be served."""
        costs = self._costs.get(band, {})
        names = sorted(name for name in costs if costs[name] and not self._is_full(name))
        if not names:
            return None
        tenant = self._turn.get(band, "")
        if not self._quantum or tenant not in names or costs[tenant][0] > self._credit.get((band, tenant), 0):
            tenant = self._next_turn(band, names)
        self._running[tenant] = self._running.get(tenant, 0) + 1
        cost = costs[tenant].pop(0)
        self._credit[band, tenant] = self._credit.get((band, tenant), 0) - cost if costs[tenant] else 0
        return tenant

    def is_stuck_in_a_turn(self, band: str) -> bool:
        """Return whether a poll would get nothing, although the last tenant could pay for its next job."""
        costs = self._costs.get(band, {})
        last = self._turn.get(band, "")
        can_pay = bool(costs.get(last)) and costs[last][0] <= self._credit[band, last]
        return can_pay and all(self._is_full(name) for name in costs if costs[name])

    def _next_turn(self, band: str, names: list[str]) -> str:
        while True:
            last = self._turn.get(band, "")
            tenant = next((name for name in names if name > last), names[0])
            self._turn[band] = tenant
            self._credit[band, tenant] = self._credit.get((band, tenant), 0) + self._quantum
            if not self._quantum or self._costs[band][tenant][0] <= self._credit[band, tenant]:
                return tenant

    def _is_full(self, tenant: str) -> bool:
        return 0 < self._limit <= self._running.get(tenant, 0)


Step = tuple[Any, ...]


def any_story(case: Case) -> None:
    """Run random scripts of calls on the answer, and require each poll to follow the task's rules."""
    tell_drawn(case, (1, 2, 3), _draw, _tell)
    tell_drawn(case, (1, 2, 3), _draw_crowd, partial(_tell, tenants="ABCDEFGHIJKL", bands="N"))
    for seed, settings in enumerate(SETTINGS):
        chance = random.Random(seed)  # noqa: S311  a script, no secret
        tell = partial(_tell, tenants=chance.sample(NAMES, 3), bands=chance.choice(("X", "Z", "Nn", "AL")))
        tell_drawn(case, (seed,), partial(_draw_backlog, settings), tell)

    # A could pay at once, but is at its limit. The rounds that B needs must still be skipped.
    case.retell(())
    queue = tenant_queue(case, quantum=1, max_running=1)
    queue.fill(A=2)
    queue.fill(B=1, cost=10**12)
    queue.poll(gives="AB-")


def _draw(chance: random.Random) -> Iterator[Step]:
    """Generate a random script: the queue's settings, then steps of an action, a selector number and a cost."""
    yield "settings", chance.choice((0, 3, 5, 20)), chance.choice((0, 0, 2, 3))
    yield from drawn(chance, ACTS, STEPS, lambda _: (chance.randrange(1_000), chance.randint(1, 9)))


def _draw_crowd(chance: random.Random) -> Iterator[Step]:
    """Fill the queue first, for more tenants than a broken heap or sorted list keeps in order by luck."""
    yield "settings", chance.choice((0, 5)), chance.choice((0, 2))
    for acts, steps in (({"submit": 1}, CROWD), ({"poll": 6, "complete": 3, "submit": 2}, 3 * CROWD)):
        yield from drawn(chance, acts, steps, lambda _: (chance.randrange(1_000), chance.randint(1, 9)))


def _draw_backlog(settings: tuple[int, int], chance: random.Random) -> Iterator[Step]:
    """Keep a few tenants busy, so that they reach their limits while they have credit and jobs."""
    yield "settings", *settings
    for acts, steps in (({"submit": 1}, 14), ({"poll": 5, "many": 1, "complete": 5, "submit": 3}, STEPS)):
        yield from drawn(chance, acts, steps, lambda _: (chance.randrange(1_000), chance.randint(1, 9)))


def _poll_up_to(limit: int, queue: Driver, oracle: TenantOracle, band: str) -> None:
    """Compare one `poll_many` with the oracle. It ends before a poll whose effect task 4 leaves open."""
    served = []
    while len(served) < limit and not oracle.is_stuck_in_a_turn(band):
        served.append(oracle.poll(band))
    queue.poll_many(len(served), band, gives=[tenant for tenant in served if tenant])


def _tell(case: Case, story: Sequence[Step], tenants: Sequence[str] = "ABCD", bands: str = "NH") -> None:
    settings = [step[1:] for step in story if step[0] == "settings"]
    quantum, limit = settings[0] if settings else (0, 0)
    queue, oracle = tenant_queue(case, quantum, limit), TenantOracle(quantum, limit)
    completed: list[str] = []
    for act, number, cost in story:
        band = bands[number % len(bands)]
        match act:
            case "submit":
                tenant = tenants[number // 2 % len(tenants)]
                queue.submit(tenant, cost=cost, band=band)
                oracle.submit(tenant, cost, band)
            case "poll" if not oracle.is_stuck_in_a_turn(band):  # task 4 lets such a poll end the turn, or not
                queue.poll(band, gives=[oracle.poll(band) or "-"])
            case "many":
                _poll_up_to(cost, queue, oracle, band)
            case "complete" if running := [one for one in queue.taken if one not in completed]:
                done = running[number % len(running)]
                completed.append(done)
                oracle.complete(queue.jobs[done]["tenant"])
                queue.complete(done)


CHECKS = checks(Path(__file__).parent, tenant_queue, any_story)
