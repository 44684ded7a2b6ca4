"""Says in one sentence how a run went, from its samples alone."""

from typing import NamedTuple

from jobqueue.simulation.load.run import LoadRun
from jobqueue.simulation.load.settings import BANK_CAPACITY, SECONDS, TROUBLE_SECOND

KEEPS_UP, RECOVERS, UNFAIR, STUCK = "Keeps up", "Recovers", "Unfair", "Stuck"

_LAST_SECONDS = 20
"""How many seconds at the end of a run decide whether it counts as stuck."""
_NOTICEABLE = 0.02
"""The fraction of the arrival rate above which a change counts as a trend and not as chance."""
_FAIR_WAIT_MILLIS = 2000
"""The longest that bo can wait beside acme's burst in a run that counts as fair."""


class Verdict(NamedTuple):
    """A load run's verdict: "Keeps up", "Recovers", "Unfair" or "Stuck", what happened, and why."""

    word: str
    claim: str
    reason: str

    def __str__(self) -> str:
        return f"{self.word}. {self.claim}: {self.reason}."


def verdict_of(run: LoadRun) -> Verdict:
    """Judge whether the queue kept up with the load, recovered, was unfair or got stuck.

    The verdict also counts the dead letters, since a cure can cause some.
    """
    settings, samples = run.settings, run.samples
    peak, dead = max(sample.backlog for sample in samples), samples[-1].dead
    trend, gone = run.rate("backlog", SECONDS, _LAST_SECONDS), gone_at(run)
    noticeable = _NOTICEABLE * settings.arrivals
    if run.rate("dead", SECONDS, _LAST_SECONDS) > noticeable or (gone is None and trend > -noticeable):
        return _stuck(run)
    deaths = f"{dead:,} jobs die" if dead > 1 else "1 job dies" if dead else "no job dies"
    slowest = max(sample.slowest_wait_millis for sample in samples)
    longest = f"{slowest / 1000:.1f} s"
    if gone == 0 and dead:
        return Verdict(
            RECOVERS, f"The backlog stays small, but {deaths}", "they're given up before they pile up"
        )
    if gone == 0:
        return Verdict(KEEPS_UP, f"The backlog stays small, and {deaths}", f"the slowest jobs wait {longest}")
    if settings.neighbour:
        order = "tenants take turns" if settings.turns else "jobs run in order of arrival"
        word = UNFAIR if slowest > _FAIR_WAIT_MILLIS and not settings.turns else RECOVERS
        return Verdict(word, f"bo waits up to {longest} beside acme's burst, and {deaths}", order)
    if gone is None:
        left = f"{samples[-1].backlog:,} jobs still wait at {SECONDS} s"
        return Verdict(RECOVERS, f"The backlog shrinks by {-trend:.0f} a second, and {deaths}", left)
    if settings.budget and samples[-1].wasted:
        reason = f"retries wait their turn, for up to {longest}, so the bank stays fast"
    elif settings.deadline and dead:
        reason = "the deadline drops the jobs that the workers can't reach in time"
    else:
        reason = f"spare capacity works off a peak of {peak:,} jobs"
    back = settings.outage.stop // 1000
    if settings.outage and gone > back:
        when = f"{gone - back} s after the outage"
    elif settings.burst and gone > TROUBLE_SECOND:
        when = f"{gone - TROUBLE_SECOND} s after the burst"
    else:
        when = f"at {gone} s"
    return Verdict(RECOVERS, f"The backlog is gone {when}, and {deaths}", reason)


def gone_at(run: LoadRun) -> int | None:
    """Return the second at which the backlog is gone: 0 if there never was one, and None if it stays.

    A backlog is more than a second's arrivals; fewer jobs wait by chance. It's gone when nothing is left.
    """
    backlogs = [sample.backlog for sample in run.samples]
    large = [second for second, backlog in enumerate(backlogs) if backlog > run.settings.arrivals]
    if not large:
        return 0
    return next((second for second in range(large[-1], len(backlogs)) if backlogs[second] == 0), None)


def _stuck(run: LoadRun) -> Verdict:
    settings, samples = run.settings, run.samples
    useful, wasted = (run.rate(total, SECONDS, _LAST_SECONDS) for total in ("done", "wasted"))
    back = settings.outage.stop // 1000
    was_healthy = not samples[TROUBLE_SECOND].wasted
    if not wasted:
        workers = "1 worker is" if settings.workers == 1 else f"{settings.workers} workers are"
        reason = f"{workers} too few for this load"
    elif samples[-1].running <= BANK_CAPACITY and not was_healthy:
        reason = "the work takes longer than the timeout"
    elif was_healthy and settings.outage and settings.attempts > 1:
        reason = "the retries keep the bank too slow to answer"
    else:
        reason = "so many calls at once make the bank too slow to answer"
    if was_healthy and settings.outage and samples[-1].done == samples[back].done:
        return Verdict(STUCK, f"The bank came back at {back} s, but no job has got through since", reason)
    if round(useful) < settings.arrivals:
        claim = f"Of {settings.arrivals} new jobs a second, the workers finish {useful:.0f}"
    else:
        claim = f"The backlog is still {samples[-1].backlog:,} at {SECONDS} s"
    deaths = f", and {samples[-1].dead:,} have died" if samples[-1].dead > 1 else ""
    return Verdict(STUCK, claim + deaths, reason)
