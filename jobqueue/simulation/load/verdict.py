"""Describes in one sentence how a load run went, and the cause that its samples show.

    Recovers. The backlog is gone 12 s after the outage, and no job dies: spare capacity clears a peak of ...

The *backlog* is the jobs that wait, and the *trouble* is the outage or the burst. A job *dies* when it becomes
a dead letter. The steady jobs belong to the tenant bo, and a burst can belong to a second tenant, acme.
"""

from statistics import mean
from typing import NamedTuple

from jobqueue.simulation.load.run import LoadRun
from jobqueue.simulation.load.settings import BANK_CAPACITY, SECONDS, TROUBLE_SECOND, LoadSettings

KEEPS_UP, RECOVERS, UNFAIR, STUCK = "Keeps up", "Recovers", "Unfair", "Stuck"

_LAST_SECONDS = 20
"""How many seconds at the end of a run decide whether it counts as stuck."""
_MIN_TREND_FRACTION = 0.02
"""The fraction of the arrival rate above which a change counts as a trend and not as chance."""
_MAX_FAIR_WAIT_MILLIS = 2000
"""The longest that bo can wait beside acme's burst in a run that counts as fair."""
_BUSY_FRACTION = 0.95
"""The fraction of the workers, or of the bank's capacity, from which on it counts as fully used."""
_HIGH_RETRY_FRACTION = 1 / 3
"""The fraction of the attempts from which on retries count as the cause of an overload."""


class Verdict(NamedTuple):
    """A load run's verdict: "Keeps up", "Recovers", "Unfair" or "Stuck", what happened, and why."""

    word: str
    claim: str
    reason: str

    def __str__(self) -> str:
        return f"{self.word}. {self.claim}: {self.reason}."


def verdict_of(run: LoadRun) -> Verdict:
    """Judge whether the queue kept up with the load, recovered, was unfair or got stuck.

    The verdict also counts the dead letters, since a fix can cause some.
    """
    if _is_queue_stuck(run):
        return _build_stuck_verdict(run)
    last = run.samples[-1]
    # A backlog that cleared because most jobs died counts as stuck, unless a deadline dropped them on purpose.
    if last.dead > last.done and not _did_most_jobs_die_of_deadline(run):
        claim = f"The backlog clears, but {last.dead:,} jobs die and only {last.done:,} succeed"
        return Verdict(STUCK, claim, _describe_dead_letter_cause(run))
    return _build_verdict_when_not_stuck(run)


def _build_verdict_when_not_stuck(run: LoadRun) -> Verdict:
    """Return the verdict on a run that isn't stuck: "Keeps up", "Recovers" or "Unfair"."""
    settings = run.settings
    last = run.samples[-1]
    deaths = _describe_dead_letter_count(last.dead)
    slowest_millis = max(sample.slowest_wait_millis for sample in run.samples)
    longest = f"{slowest_millis / 1000:.1f} s"

    if not _list_seconds_with_backlog(run):
        if last.dead:
            return Verdict(
                RECOVERS,
                f"The backlog stays small, but {deaths}",
                "the queue gives up on jobs before they pile up",
            )
        return Verdict(KEEPS_UP, f"The backlog stays small, and {deaths}", f"the slowest jobs wait {longest}")

    # acme's burst isn't the cause of a long wait if tenants take turns, or if an outage explains most of it.
    waits_long = slowest_millis > _MAX_FAIR_WAIT_MILLIS
    has_another_cause = settings.turns or 2 * settings.outage_millis > slowest_millis
    if _is_backlog_from_other_tenant(run) and not (waits_long and has_another_cause):
        order = "tenants take turns" if settings.turns else "jobs run in order of arrival"
        if last.dead:
            order += f"; {_describe_dead_letter_cause(run)}"
        word = UNFAIR if waits_long else RECOVERS
        return Verdict(word, f"bo waits up to {longest} during acme's burst, and {deaths}", order)

    cleared_second = _find_backlog_cleared_second(run)
    if cleared_second is None:
        shrinking = -run.rate("backlog", SECONDS, _LAST_SECONDS)
        left = f"{last.backlog:,} jobs are still waiting at {SECONDS} s"
        pace = f"{shrinking:.0f}" if shrinking >= 1 else "less than 1"
        return Verdict(RECOVERS, f"The backlog shrinks by {pace} a second, and {deaths}", left)

    claim = f"The backlog is gone {_describe_recovery_time(settings, cleared_second)}, and {deaths}"
    return Verdict(RECOVERS, claim, _describe_recovery_cause(run, longest))


def _is_queue_stuck(run: LoadRun) -> bool:
    """Return whether, at the run's end, jobs keep dying or there is a backlog that doesn't shrink."""
    noticeable = _MIN_TREND_FRACTION * run.settings.arrivals
    keeps_dying = run.rate("dead", SECONDS, _LAST_SECONDS) > noticeable
    has_backlog = bool(_list_seconds_with_backlog(run)) and _find_backlog_cleared_second(run) is None
    is_shrinking = run.rate("backlog", SECONDS, _LAST_SECONDS) <= -noticeable
    return keeps_dying or (has_backlog and not is_shrinking)


def _list_seconds_with_backlog(run: LoadRun) -> list[int]:
    """Return the seconds at which the backlog is larger than one second's worth of new jobs.

    A smaller backlog can occur by chance.
    """
    return [second for second, sample in enumerate(run.samples) if sample.backlog > run.settings.arrivals]


def _find_backlog_cleared_second(run: LoadRun) -> int | None:
    """Return the first second after the last large backlog at which no job is waiting, or None."""
    last_backlog = max(_list_seconds_with_backlog(run), default=0)
    later = range(last_backlog, len(run.samples))
    return next((second for second in later if run.samples[second].backlog == 0), None)


def _is_backlog_from_other_tenant(run: LoadRun) -> bool:
    """Return whether another tenant submits a burst of jobs that exceeds the steady tenant's peak backlog."""
    bo_peak_backlog = max(sample.bo_early + sample.bo_late for sample in run.samples)
    return run.settings.neighbour and run.settings.burst > bo_peak_backlog


def _describe_dead_letter_count(dead: int) -> str:
    if dead == 0:
        return "no job dies"
    return "1 job dies" if dead == 1 else f"{dead:,} jobs die"


def _describe_recovery_time(settings: LoadSettings, cleared_second: int) -> str:
    """Return a phrase for when the backlog cleared, such as "12 s after the outage".

    The time is counted from the outage's end if that has passed, or else from the burst, or else from 0.
    """
    bank_back = settings.outage.stop // 1000
    if settings.outage and cleared_second > bank_back:
        return f"{cleared_second - bank_back} s after the outage"
    if settings.burst and cleared_second > TROUBLE_SECOND:
        return f"{cleared_second - TROUBLE_SECOND} s after the burst"
    return f"at {cleared_second} s"


def _describe_recovery_cause(run: LoadRun, longest_wait: str) -> str:
    if run.samples[-1].dead:
        return _describe_dead_letter_cause(run)
    if _is_budget_delaying_retries(run):
        return f"retries wait their turn, for up to {longest_wait}"
    peak = max(sample.backlog for sample in run.samples)
    reason = f"spare capacity clears a peak of {peak:,} jobs"
    if max(sample.running for sample in run.samples) > BANK_CAPACITY:
        reason += f"; {_describe_bank_limit(run.settings)}"
    return reason


def _did_most_jobs_die_of_deadline(run: LoadRun) -> bool:
    """Return whether most dead letters must have been caused by the deadline.

    That is the case if failed attempts can explain fewer than half of the dead letters.
    """
    last = run.samples[-1]
    return last.dead > 2 * (last.wasted // run.settings.attempts)


def _describe_dead_letter_cause(run: LoadRun) -> str:
    settings = run.settings
    if _did_most_jobs_die_of_deadline(run):
        return "the deadline drops the jobs that are too late"
    out_of = (
        "jobs run out of attempts or miss their deadline" if settings.deadline else "jobs run out of attempts"
    )
    if not settings.outage and max(sample.running for sample in run.samples) > BANK_CAPACITY:
        return f"too many simultaneous calls make the bank too slow, and {out_of}"
    return out_of


def _is_budget_delaying_retries(run: LoadRun) -> bool:
    """Return whether the retry budget kept ready retries waiting while workers were idle.

    This counts only if there are enough workers to overload the bank.
    """
    settings = run.settings
    if not settings.budget or settings.workers <= BANK_CAPACITY:
        return False
    return any(sample.retries and sample.running <= BANK_CAPACITY for sample in run.samples)


def _build_stuck_verdict(run: LoadRun) -> Verdict:
    """Return the verdict on a run that is stuck."""
    settings = run.settings
    last = run.samples[-1]
    was_healthy = not run.samples[TROUBLE_SECOND].wasted
    reason = _describe_why_stuck(run, was_healthy=was_healthy)

    bank_back = settings.outage.stop // 1000
    if was_healthy and settings.outage and last.done == run.samples[bank_back].done:
        return Verdict(STUCK, f"The bank came back at {bank_back} s, but no job has succeeded since", reason)

    useful = run.rate("done", SECONDS, _LAST_SECONDS)
    if round(useful) < settings.arrivals:
        claim = f"Of {settings.arrivals} new jobs a second, the workers finish {useful:.0f}"
    elif last.backlog > settings.arrivals:
        claim = f"The backlog is still {last.backlog:,} at {SECONDS} s"
    elif run.rate("dead", SECONDS, _LAST_SECONDS):
        claim = f"Jobs keep dying in the last {_LAST_SECONDS} s"
    else:
        claim = f"The backlog isn't gone at {SECONDS} s"
    if last.dead > 1:
        claim += f", and {last.dead:,} have died"
    return Verdict(STUCK, claim, reason)


def _describe_why_stuck(run: LoadRun, *, was_healthy: bool) -> str:
    """Return a phrase that explains why the run is stuck.

    `was_healthy` is true if no attempt failed before the outage or the burst began.
    """
    settings = run.settings
    calls = [sample.running for sample in run.samples[-_LAST_SECONDS:]]
    has_timeouts = run.rate("wasted", SECONDS, _LAST_SECONDS) > 0
    if has_timeouts and max(calls) > BANK_CAPACITY:
        if was_healthy and settings.outage and _compute_retry_fraction(run) > _HIGH_RETRY_FRACTION:
            return "the retries keep the bank too slow to respond"
        return "too many simultaneous calls make the bank too slow to respond"

    causes = _list_bottlenecks(settings, mean(calls))
    if has_timeouts:
        causes.append("some calls take longer than the timeout")
    if causes:
        return "; ".join(causes)
    last = run.samples[-1]
    if settings.budget and last.retries > last.backing_off:
        return "the retry budget holds the retries back"
    return "failed jobs are still backing off"


def _compute_max_jobs_per_second(settings: LoadSettings) -> float:
    return BANK_CAPACITY * 1000 / settings.work_millis


def _describe_bank_limit(settings: LoadSettings) -> str:
    return (
        f"the bank can do at most {_compute_max_jobs_per_second(settings):.0f} jobs a second, "
        "however many workers call it"
    )


def _list_bottlenecks(settings: LoadSettings, calls: float) -> list[str]:
    """Return a phrase for each limit on throughput, given the number of simultaneous calls.

    The limit can be the workers, the bank, both or neither.
    """
    bank = _describe_bank_limit(settings)
    if calls >= _BUSY_FRACTION * BANK_CAPACITY and settings.workers >= BANK_CAPACITY:
        return [bank]
    if calls < _BUSY_FRACTION * settings.workers:
        return []

    workers = "1 worker is" if settings.workers == 1 else f"{settings.workers} workers are"
    limits = [f"{workers} not enough for this load"]
    if settings.arrivals >= _compute_max_jobs_per_second(settings):
        limits.append(bank)
    return limits


def _compute_retry_fraction(run: LoadRun) -> float:
    """Return the fraction of the attempts at the run's end that are retries."""
    attempts = run.rate("done", SECONDS, _LAST_SECONDS) + run.rate("wasted", SECONDS, _LAST_SECONDS)
    first_attempts = run.settings.arrivals - run.rate("new", SECONDS, _LAST_SECONDS)
    return 1 - first_attempts / attempts
