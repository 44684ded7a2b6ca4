"""Tells the story of each trouble's trial: how to cause it, what is happening, and how it ended.

A sentence takes its names and numbers from the run. `messages.py` turns the **bold** parts into HTML.
"""

from collections.abc import Callable
from typing import cast

from jobqueue import EventKind, JobStatus, Lease
from webui.front.caption import News
from webui.front.replay import OUTAGE_MILLIS, FixTrial
from webui.front.troubles import TroubleKey
from webui.front.world import FrontWorld
from webui.picture.workers import WORK_MILLIS_BY_TYPE, Worker

INVITATIONS: dict[TroubleKey, str] = {
    "crash": "**Start here: press Crash.** What happens to a job if its worker dies?",
    "zombie": "A lease takes a job back from a dead worker. But what if that worker only seems dead? "
    "**Press Freeze,** and A stops in a new job that saves a game's score.",
    "twice": "Tokens protect the queue's results. So is a zombie harmless now? Try one that has an invoice. "
    "**Press Freeze.**",
    "outage": "With a key, it's safe to retry a payment. But how soon? This queue retries immediately. "
    "**Switch the bank off.**",
    "poison": "Even a good job dies if its attempts run out. So what if a queue never gives up? "
    "**Add a poison job.**",
    "slow": "Now the queue gives up on a job after its last attempt. Can that hit a job that has no fault? "
    "**Add a slow job.**",
}
"""How to cause each trouble, on a queue that has the earlier troubles' fixes."""


def narrate_trial(world: FrontWorld, trial: FixTrial) -> str:
    """Return the caption's text for a trial that is running or has ended."""
    return _NARRATORS[trial.trouble](world, trial)


def _narrate_crash(world: FrontWorld, trial: FixTrial) -> str:
    who, job = trial.worker, world.queue.view(trial.job_id)
    if trial.with_fix:
        heir = world.queue.history(job.id)[-1].worker_id
        return f"**The lease saved {job.id}.** When {who}'s time ran out, {heir} got the job and finished it."
    if trial.has_ended:
        return (
            f"**You broke it: {job.type} {job.id} is lost.** "
            f"The queue thinks that {who} is still running the job, and will wait forever."
        )
    if not trial.has_fix:
        return f"**{who} crashed with {job.type} {job.id},** and the queue can't see that. Who finishes it?"
    if trial.list_events(EventKind.LEASE_EXPIRED):
        return f"**{who}'s lease expired,** so the queue took {job.id} back for another worker."
    return f"**↻ The same crash, with leases.** {who} may keep {job.id} for only {world.rules.lease} s."


def _narrate_frozen_worker(world: FrontWorld, trial: FixTrial, achievement: str) -> str:
    """Return the text for the time until the visitor wakes the zombie.

    `achievement` says what another worker has done with the job, as in "paid invoice J1".
    """
    who, job = trial.worker, world.queue.view(trial.job_id)
    if job.status is JobStatus.SUCCEEDED:
        heir = world.queue.history(job.id)[-1].worker_id
        return (
            f"**You made a zombie:** {who} doesn't know that its lease expired, "
            f"or that {heir} has {achievement}. **Now wake {who}.**"
        )
    work = (
        "was about to save a game's live score" if job.type == "score" else f"was about to pay invoice {job.id}"
    )
    if "crash" not in world.cards.fixed:  # the visitor hasn't met leases
        return f"**{who} is frozen.** It {work}. Each job now has a time limit, called a lease. Watch {who}'s."
    return f"**{who} is frozen.** It {work}. Watch its lease, and then its job."


def _ask_to_wake(zombie: Worker) -> str:
    return f" **Now wake {zombie.name}.**" if zombie.state == "frozen" else ""


def _narrate_zombie(world: FrontWorld, trial: FixTrial) -> str:
    who = trial.worker
    zombie = world.workers[who]
    saved_score = world.queue.view(trial.job_id).result
    if trial.with_fix:
        return f"**The score stays {saved_score}.** {who} reported with an old token, so the queue rejected it."
    if trial.has_ended:
        newer = world.discoveries.saved_scores[0]
        return (
            f"**The score went backward!** {newer.lease.worker_id} had saved {newer.score}. "
            f"Then zombie {who} overwrote that with its old {saved_score}."
        )
    if trial.has_fix:
        return f"**↻ The same zombie, with tokens.** Will its old score get through?{_ask_to_wake(zombie)}"
    if zombie.state == "frozen":
        return _narrate_frozen_worker(world, trial, f"saved a newer score, {saved_score}")
    return f"**{who} woke up,** and continues where it stopped."


def _narrate_double_payment(world: FrontWorld, trial: FixTrial) -> str:
    who = trial.worker
    news = world.discoveries.double_payment
    if news and news.job_id == trial.job_id:
        return describe_double_payment(world, news)
    if trial.has_fix:
        return f"**↻ The same zombie, with a key.** Watch the bank.{_ask_to_wake(world.workers[who])}"
    if world.workers[who].state == "frozen":
        return _narrate_frozen_worker(world, trial, f"paid invoice {trial.job_id}")
    return f"**{who} woke up,** and continues where it stopped."


def describe_double_payment(world: FrontWorld, news: News) -> str:
    """Return the text for an invoice that has reached the bank twice, in a trial or in free play."""
    first, second = cast("Lease", news.earlier), cast("Lease", news.lease)
    if news.is_fixed:
        return (
            f"**Paid once.** The bank recognized the key, so it ignored {second.worker_id}'s payment "
            f"of invoice {news.job_id}."
        )

    text = (
        f"**Paid twice!** {first.worker_id} paid invoice {news.job_id}, then {second.worker_id} paid it again."
    )
    late = world.discoveries.late_report
    if news.key:
        text += " The first payment had no idempotency key."
    elif late and late.lease.job_id == news.job_id and not late.is_accepted:
        text += f" The queue rejected {late.lease.worker_id}'s report, but can't undo the payment."
    return text


def _narrate_outage(world: FrontWorld, trial: FixTrial) -> str:
    if trial.with_fix:
        return (
            "**No invoice died.** Each retry waited twice as long as the last, "
            "so the attempts outlasted the outage."
        )
    if trial.has_ended:
        dead = trial.without_fix["dead"]
        return (
            f"**{dead:g} good invoice{'s' if dead > 1 else ''} died.** "
            f"With no delay between retries, the outage used up all {world.rules.attempts} attempts."
        )
    if not trial.has_fix:
        return f"**The outage lasts {OUTAGE_MILLIS // 1000} s,** and this queue retries without any delay."
    if world.bank.is_up:
        return "**The bank is back.** Did the attempts last?"
    return "**↻ The same outage, with backoff.** Watch the delays grow."


def _narrate_poison_job(world: FrontWorld, trial: FixTrial) -> str:
    job = world.queue.view(trial.job_id)
    if trial.with_fix:
        return (
            f"**The queue gave up on {job.id}** after {job.attempts} attempts. "
            "It's a dead letter now, which a person can inspect."
        )
    if trial.has_ended:
        cap = world.rules.retry_policy.max_backoff_millis // 1000
        return (
            f"**{job.id} will never end.** It has had {job.attempts} attempts, and nobody has noticed. "
            f"The delay has reached its cap, so the job returns every {cap} s."
        )
    if trial.has_fix:
        return f"**↻ The same job, with dead letters.** It now gets {world.rules.attempts} attempts at most."
    if job.attempts > world.rules.attempts:
        return f"**{job.id} keeps coming back.** Backoff slows it down, but nothing stops it."
    return "**A poison job fails every time,** and this queue has no limit on attempts."


def _narrate_slow_job(world: FrontWorld, trial: FixTrial) -> str:
    job = world.queue.view(trial.job_id)
    work = WORK_MILLIS_BY_TYPE[job.type] // 1000
    if trial.with_fix:
        return (
            f"**{job.id} finished in one attempt.** Its worker kept renewing the lease. "
            "A longer lease would work too, but a crash would then take longer to notice."
        )
    if trial.has_ended:
        return (
            f"**A good job died.** {job.id} takes {work} s, but a lease lasts {world.rules.lease} s, "
            f"so all {job.attempts} attempts expired."
        )
    if trial.has_fix:
        return "**↻ The same job, with heartbeats ♥.** Its worker keeps telling the queue that it's alive."
    if trial.list_events(EventKind.LEASE_EXPIRED):
        return f"**The lease on {job.id} expired** while its worker was still busy, so the work starts over."
    return f"**This video takes {work} s.** Nothing is wrong with it. Watch its lease."


_NARRATORS: dict[TroubleKey, Callable[[FrontWorld, FixTrial], str]] = {
    "crash": _narrate_crash,
    "zombie": _narrate_zombie,
    "twice": _narrate_double_payment,
    "outage": _narrate_outage,
    "poison": _narrate_poison_job,
    "slow": _narrate_slow_job,
}
