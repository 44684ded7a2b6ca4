"""Says in one sentence how a load run went, from its samples alone.

    Recovers. The backlog is gone 12 s after the outage, and no job dies: spare capacity works off a peak of ...

The *backlog* is the jobs that wait, and the *trouble* is the outage or the burst.
"""

from typing import NamedTuple

from jobqueue.simulation.load.run import LoadRun
from jobqueue.simulation.load.settings import BANK_CAPACITY, SECONDS, TROUBLE_SECOND, LoadSettings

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
    settings = run.settings
    if _is_stuck(run):
        return _stuck(run)

    last = run.samples[-1]
    deaths = _deaths(last.dead)
    slowest_millis = max(sample.slowest_wait_millis for sample in run.samples)
    longest = f"{slowest_millis / 1000:.1f} s"

    if not _seconds_with_backlog(run):
        if last.dead:
            return Verdict(
                RECOVERS, f"The backlog stays small, but {deaths}", "they're given up before they pile up"
            )
        return Verdict(KEEPS_UP, f"The backlog stays small, and {deaths}", f"the slowest jobs wait {longest}")

    if settings.neighbour:
        order = "tenants take turns" if settings.turns else "jobs run in order of arrival"
        word = UNFAIR if slowest_millis > _FAIR_WAIT_MILLIS and not settings.turns else RECOVERS
        return Verdict(word, f"bo waits up to {longest} beside acme's burst, and {deaths}", order)

    gone = _backlog_gone_at(run)
    if gone is None:
        shrinking = -run.rate("backlog", SECONDS, _LAST_SECONDS)
        left = f"{last.backlog:,} jobs still wait at {SECONDS} s"
        return Verdict(RECOVERS, f"The backlog shrinks by {shrinking:.0f} a second, and {deaths}", left)

    claim = f"The backlog is gone {_recovery_time(settings, gone)}, and {deaths}"
    return Verdict(RECOVERS, claim, _why_it_recovers(run, longest))


def _is_stuck(run: LoadRun) -> bool:
    """Return whether, at the run's end, jobs keep dying or there is a backlog that doesn't shrink."""
    noticeable = _NOTICEABLE * run.settings.arrivals
    keeps_dying = run.rate("dead", SECONDS, _LAST_SECONDS) > noticeable
    has_backlog = bool(_seconds_with_backlog(run)) and _backlog_gone_at(run) is None
    is_shrinking = run.rate("backlog", SECONDS, _LAST_SECONDS) <= -noticeable
    return keeps_dying or (has_backlog and not is_shrinking)


def _seconds_with_backlog(run: LoadRun) -> list[int]:
    """Return the seconds at which more jobs wait than arrive in one. Fewer wait by chance."""
    return [second for second, sample in enumerate(run.samples) if sample.backlog > run.settings.arrivals]


def _backlog_gone_at(run: LoadRun) -> int | None:
    """Return the first second after the last backlog at which no job waits; None if there is no such second."""
    last_backlog = max(_seconds_with_backlog(run), default=0)
    later = range(last_backlog, len(run.samples))
    return next((second for second in later if run.samples[second].backlog == 0), None)


def _deaths(dead: int) -> str:
    if dead == 0:
        return "no job dies"
    return "1 job dies" if dead == 1 else f"{dead:,} jobs die"


def _recovery_time(settings: LoadSettings, gone: int) -> str:
    """Return the second `gone` in words, counted from the end of the trouble if that came before it."""
    bank_back = settings.outage.stop // 1000
    if settings.outage and gone > bank_back:
        return f"{gone - bank_back} s after the outage"
    if settings.burst and gone > TROUBLE_SECOND:
        return f"{gone - TROUBLE_SECOND} s after the burst"
    return f"at {gone} s"


def _why_it_recovers(run: LoadRun, longest_wait: str) -> str:
    last = run.samples[-1]
    if run.settings.budget and last.wasted:
        return f"retries wait their turn, for up to {longest_wait}, so the bank stays fast"
    if run.settings.deadline and last.dead:
        return "the deadline drops the jobs that the workers can't reach in time"
    peak = max(sample.backlog for sample in run.samples)
    return f"spare capacity works off a peak of {peak:,} jobs"


def _stuck(run: LoadRun) -> Verdict:
    """Return the verdict on a run that is stuck."""
    settings = run.settings
    last = run.samples[-1]
    was_healthy = not run.samples[TROUBLE_SECOND].wasted
    reason = _why_it_is_stuck(run, was_healthy=was_healthy)

    bank_back = settings.outage.stop // 1000
    if was_healthy and settings.outage and last.done == run.samples[bank_back].done:
        return Verdict(STUCK, f"The bank came back at {bank_back} s, but no job has got through since", reason)

    useful = run.rate("done", SECONDS, _LAST_SECONDS)
    if round(useful) < settings.arrivals:
        claim = f"Of {settings.arrivals} new jobs a second, the workers finish {useful:.0f}"
    else:
        claim = f"The backlog is still {last.backlog:,} at {SECONDS} s"
    if last.dead > 1:
        claim += f", and {last.dead:,} have died"
    return Verdict(STUCK, claim, reason)


def _why_it_is_stuck(run: LoadRun, *, was_healthy: bool) -> str:
    """Return the cause. `was_healthy` says that no attempt failed before the trouble began."""
    settings = run.settings
    if not run.rate("wasted", SECONDS, _LAST_SECONDS):
        workers = "1 worker is" if settings.workers == 1 else f"{settings.workers} workers are"
        return f"{workers} too few for this load"
    if run.samples[-1].running <= BANK_CAPACITY and not was_healthy:
        return "the work takes longer than the timeout"
    if was_healthy and settings.outage and settings.attempts > 1:
        return "the retries keep the bank too slow to answer"
    return "so many calls at once make the bank too slow to answer"
