"""Writes the caption's sentences, each with a bold headline and then an explanation or an instruction.

`render_message` picks them by the kind of news. They're plain text with **bold** parts, which only that
function turns into HTML.
"""

import re
from collections.abc import Callable
from html import escape
from typing import cast

from markupsafe import Markup

from webui.front.advice import Advice
from webui.front.caption import News, NewsKind
from webui.front.options import YOUR_JOBS
from webui.front.troubles import TROUBLES, TroubleKey
from webui.front.workers import HEARTBEAT_MILLIS, WORK_MILLIS_BY_TYPE, Fix
from webui.front.world import FrontWorld

_RATE_MESSAGES = {
    0: "**No new jobs are arriving.**",
    1: "**About 1 job arrives per second.**",
    5: "**5 jobs arrive per second.** Watch the pending jobs.",
}
_REPLAY_MESSAGES: dict[TroubleKey, str] = {
    "twice": "The same frozen worker wakes up.",
    "crash": "The same worker crashes.",
    "storm": "The bank goes down again. Count the missed calls.",
    "backlog": "The same jobs arrive. Watch how many are pending.",
}


def render_message(advice: Advice) -> Markup:
    """Return the caption's main message as HTML."""
    trouble = advice.trouble_to_fix
    if trouble and advice.button == "again" and advice.kind != "next":
        fix = TROUBLES[trouble].fix_title
        text = f"**{fix}: on.** Press Try again to replay what just happened, this time with the fix."
    else:
        text = _DESCRIBERS.get(advice.kind, _describe_other_news)(advice)
    html = re.sub(r"\*\*(.+?)\*\*", r"<b>\1</b>", escape(text, quote=False))
    return Markup(html.replace("♥", '<span aria-hidden="true">♥</span>'))  # noqa: S704 - it's escaped above


def render_reminder(advice: Advice) -> str:
    """Return a sentence that reminds the visitor to switch a fix on or restart a worker, or ""."""
    is_stopped = bool(advice.world.caption.spotlight)
    if is_stopped and advice.can_replay and not advice.is_fix_on:
        return Markup("<strong>Switch the fix on.</strong>")
    explains_a_trouble = advice.kind in TROUBLES and not advice.measured_changes
    if explains_a_trouble and advice.crashed_workers and advice.button == "next":
        names = " and ".join(advice.crashed_workers)
        return f"Pressing Next restarts {names}." if is_stopped else f"Restart {names}, or press Next."
    return ""


def describe_how_to_cause(trouble: TroubleKey, world: FrontWorld) -> str:
    """Return an instruction for causing a trouble in the world's current state.

    It begins in lowercase, because it ends another sentence.
    """
    states = {worker.state for worker in world.workers.values()}
    needs_zombie = trouble in {"zombie", "twice"}
    if (needs_zombie or trouble == "crash") and "awake" not in states:
        return "restart a crashed worker." if "crashed" in states else "wake a frozen worker."
    if needs_zombie and Fix.HEARTBEATS in world.fixes:
        return "switch heartbeats off, so that a zombie worker finishes its job."
    if needs_zombie and not world.bank.is_up:
        return "switch the bank on, so that a zombie worker can pay its invoice."
    if trouble == "storm" and not world.bank.is_up:
        by_hand = "add a job while the bank is down."
        return "watch the workers try to pay while the bank is down." if world.jobs_a_second else by_hand
    if trouble == "backlog" and world.is_job_rate_high:
        return "watch the number of pending jobs."
    return TROUBLES[trouble].how.lower()


def _format_job_name(news: News) -> str:
    return f"{news.lease.type} {news.lease.job_id}" if news.lease else ""


def _describe_other_news(advice: Advice) -> str:
    """Return the caption's text for the kinds of message that have no function of their own."""
    news, who, job = advice.news, advice.worker_name, _format_job_name(advice.news)
    delay = YOUR_JOBS["delayed"].delay_millis // 1000
    attempts = advice.world.rules.attempts
    jobs = "job" if news.jobs == 1 else "jobs"
    sentences: dict[NewsKind, str] = {
        "fine": f"**You added invoice {news.job_id}.** Your jobs have a higher priority, "
        "so they run before the other pending jobs.",
        "urgent": "**You added an urgent job.** It runs before all less urgent jobs, "
        "but it doesn't interrupt a busy worker.",
        "low": "**You added a low-priority job.** If other jobs are always waiting, "
        "this job never runs: it starves.",
        "delayed": f"**You added a delayed job.** It won't run for {delay} s, even if a worker is idle.",
        "cancelled": f"**You cancelled job {news.job_id}.** Only a pending job can be cancelled.",
        "not cancelled": f"**It's too late to cancel {news.job_id}.** A worker is already running the job, "
        "and the queue can't stop a worker.",
        "all cancelled": f"**You cancelled {news.jobs} pending {jobs}.** Running jobs aren't affected.",
        "full": f"**The queue rejected your job.** The queue is full: its limit is {news.jobs} pending jobs.",
        "redriven": f"**You put dead job {news.job_id} back in the queue.** This is called a redrive. "
        f"The job has a corrected payload and {attempts} new attempts.",
        "rejected": f"**Worker {who} reported too late.** Its lease on {job} had expired, "
        "so the queue rejected its token.",
        "accepted": f"**The queue accepted a zombie's report.** Worker {who}'s lease on {job} had expired, "
        "but the token check is off.",
        "no heartbeat": f"**The queue rejected {who}'s late heartbeat,** so {who} stopped working on {job}. "
        f"With heartbeats off, {who} would have finished the job.",
        "deleted": f"**Worker {who} woke up far too late.** The queue has already deleted {job}.",
    }
    return sentences[advice.kind]


# -- the tour --------------------------------------------------------------------------------------------


def _describe_next_action(advice: Advice) -> str:
    world = advice.world
    if advice.is_flooded and advice.crashed_workers:
        return (
            f"**The backlog keeps growing, and worker {advice.crashed_workers[0]} is still down.** "
            "Restart the worker, and lower the rate of new jobs."
        )
    if advice.is_flooded:
        return "**The backlog keeps growing.** Lower the rate of new jobs, or switch this fix on."
    if advice.crashed_workers:
        return f"**Worker {advice.crashed_workers[0]} is still down.** Restart the worker, or press Next."
    if not world.bank.is_up:
        return "**The bank is still down.** Switch the bank on, or press Next."
    return _describe_next_trouble(advice)


def _describe_next_trouble(advice: Advice) -> str:
    world = advice.world
    goal = world.discoveries.next_trouble
    if goal and advice.should_welcome_back:
        return (
            f"**Welcome back.** Continue the course, or break the queue: {describe_how_to_cause(goal, world)}"
        )
    is_newcomer = not advice.is_returning and not world.discoveries.found
    if is_newcomer and describe_how_to_cause("zombie", world) == TROUBLES["zombie"].how.lower():
        return "**Start here:** press Freeze on a worker."
    if goal:
        return f"**Next:** {describe_how_to_cause(goal, world)}"
    return "**You broke the queue in six ways, and saw all six fixes work.** Each fix links to its lesson."


def _describe_lost_simulation(advice: Advice) -> str:
    text = "Your previous queue is gone, because the server restarted or had too many visitors."
    if advice.is_on_site:
        text = "Your browser stopped Python, so your previous queue is gone."
    if advice.world.discoveries.found:
        text += " The fixes that you unlocked are still below, where you can switch them on again."
    return f"**This is a new queue.** {text}"


def _describe_replay(advice: Advice) -> str:
    world = advice.world
    trouble = cast("TroubleKey", advice.news.trouble)  # this kind of news always names one
    if trouble == "storm" and world.trial and world.trial.aftermath:
        return "**↻ Replay:** the bank is up again, so the circuit breaker lets the waiting invoices run."
    to_watch = _REPLAY_MESSAGES.get(trouble, "")
    if trouble == "dead" and world.flaky_job:
        to_watch = f"Watch your broken job. Also watch photo {world.flaky_job}, which fails only once."
    return f"**↻ Replay** with {TROUBLES[trouble].fix_title.lower()}. {to_watch}"


# -- the responses to a move -----------------------------------------------------------------------------


def _describe_fix_toggle(advice: Advice) -> str:
    trouble = cast("TroubleKey", advice.news.trouble)  # this kind of news always names one
    fix = TROUBLES[trouble].fix_title
    step = describe_how_to_cause(trouble, advice.world)
    if trouble == "zombie" and advice.frozen_zombies:
        step = f"wake {advice.frozen_zombies[0]}."
    if advice.crashed_workers and "restart" not in step:
        step = f"restart {' and '.join(advice.crashed_workers)}. Then {step}"

    if advice.is_fix_on:
        return f"**{fix}: on.** Now {step}"
    if trouble == "zombie":
        return f"**{fix}: off.** The queue now lets any worker complete a job. Now {step}"
    return f"**{fix}: off.**"


def _describe_frozen_worker(advice: Advice) -> str:
    if not advice.news.lease:
        return f"**Worker {advice.worker_name} is frozen,** but it wasn't running a job."
    return (
        f"**Worker {advice.worker_name} is frozen,** but the queue doesn't know that. "
        "Watch the worker's lease, which is its time limit for the job."
    )


def _describe_crashed_worker(advice: Advice) -> str:
    if not advice.news.lease:
        return f"**Worker {advice.worker_name} crashed,** but it wasn't running a job."
    return f"**Worker {advice.worker_name} crashed.** Watch its lease expire."


def _describe_woken_worker(advice: Advice) -> str:
    text = f"**Worker {advice.worker_name} woke up,** and continues where it stopped."
    if advice.news.lease and advice.news.lease.lease_until > advice.world.clock.now():
        text += " Its lease hasn't expired yet."
    return text


def _describe_broken_job(advice: Advice) -> str:
    world = advice.world
    if Fix.FAIL_FAST in world.fixes:
        return "**You added a broken job.** Watch it fail."
    text = "**You added a job that always fails,** but the queue doesn't know that."
    backoffs = world.rules.attempts - 1
    if world.rules.backoff and backoffs > 1:
        text += " Watch the retries: the delay doubles after each failure."
    return text


def _describe_bank_state(advice: Advice) -> str:
    if advice.world.bank.is_up:
        return "**The bank is up.** Invoices can be paid again."
    return "**The bank is down.** " + (
        "Watch the invoice jobs." if advice.world.jobs_a_second else "Add a job to see what happens."
    )


def _describe_job_rate(advice: Advice) -> str:
    return _RATE_MESSAGES[advice.world.jobs_a_second]


def _describe_lease_setting(advice: Advice) -> str:
    seconds = advice.world.rules.lease
    if Fix.HEARTBEATS in advice.world.fixes:
        return f"**New leases will last {seconds} s** once you switch heartbeats off."
    if seconds * 1000 < WORK_MILLIS_BY_TYPE["invoice"]:
        return f"**New leases last {seconds} s.** An invoice takes longer to pay, so watch the bank."
    return f"**New leases last {seconds} s.** Crash a worker, and see how long its job is stuck."


def _describe_retry_settings(advice: Advice) -> str:
    rules = advice.world.rules
    headline = f"**Each job now gets {rules.attempts} attempts,**"
    if not rules.backoff:
        return f"{headline} with no delay between them. Add a broken job to see the retries."
    backoffs = map(rules.retry_policy.backoff_millis, range(1, rules.attempts))
    *earlier, last = [f"{millis // 1000} s" for millis in backoffs]
    delays = f"{', '.join(earlier)}, then {last}" if earlier else last
    return f"{headline} and waits {delays} between them. Add a broken job to see the retries."


# -- the six troubles ------------------------------------------------------------------------------------


def _describe_zombie(advice: Advice) -> str:
    who = advice.worker_name
    text = (
        f"**You made a zombie:** worker {who} doesn't know that the queue "
        f"took {_format_job_name(advice.news)} back. "
    )
    if who in advice.to_wake:
        if payment := advice.to_wake[who]:
            text += f"Worker {payment.lease.worker_id} has paid the invoice. "
        text += f"**Now wake {who}.**"
    elif who in advice.frozen_zombies:
        text += "Wait until another worker pays the invoice."
    return text


def _describe_double_payment(advice: Advice) -> str:
    news, who, job = advice.news, advice.worker_name, _format_job_name(advice.news)
    if news.earlier and not news.is_fixed:
        text = f"**Paid twice!** {news.earlier.worker_id} paid {job}, then {who} paid it again."
        if news.key:
            text += " The first payment had no idempotency key."
    else:
        text = f"**Paid once.** The bank recognized the key, so it ignored {who}'s payment of {job}."
    return f"{text} {_describe_late_report(advice)}"


def _describe_late_report(advice: Advice) -> str:
    """Return a sentence on whether the queue accepted a zombie's report on the repeated invoice.

    Return "" if the zombie hasn't reported.
    """
    late = advice.world.discoveries.late_report
    if not late or late.lease.job_id != advice.news.job_id:
        return ""
    if late.is_accepted:
        return f"With the token check off, the queue accepted {late.lease.worker_id}'s late report."
    if advice.news.is_fixed:
        return "The queue rejected the late report."
    return f"The queue rejected {late.lease.worker_id}'s report, but can't undo the payment."


def _describe_stuck_job(advice: Advice) -> str:
    who, job_id = advice.worker_name, advice.news.job_id
    stuck = f"{advice.news.millis / 1000:g} s"
    if advice.news.is_fixed:
        has_no_gain = advice.measured_changes and advice.measured_changes["stuck"] >= 0
        headline = "Recovered." if has_no_gain else "Recovered sooner."
        return (
            f"**{headline}** {who}'s heartbeats stopped, so {job_id} was stuck for {stuck}. "
            f"A heartbeat ♥ renews a short lease every {HEARTBEAT_MILLIS / 1000} s."
        )
    text = (
        f"**A stuck job.** After worker {who} crashed, {job_id} was stuck for {stuck}, until the lease expired."
    )
    if Fix.HEARTBEATS in advice.world.fixes:
        text += f" {who} got the job before you switched heartbeats on."
    return text


def _describe_dead_letter(advice: Advice) -> str:
    if advice.measured_changes and advice.measured_changes["lost"] > 0:
        photo = advice.world.flaky_job
        return (
            f"**No more retries.** Your job died after one attempt. So did photo {photo}, "
            "which a retry would have saved."
        )
    if advice.news.is_fixed:
        return (
            "**No more retries.** The worker reported the failure as permanent, so your job is dead. "
            "If the worker is wrong, a good job is lost."
        )
    return (
        f"**A dead letter.** Your broken job failed all {advice.news.attempt} attempts, "
        "so the queue stopped retrying and set the job aside."
    )


def _describe_retry_storm(advice: Advice) -> str:
    if advice.measured_changes:
        held = advice.world.awaited_job_ids
        paid = [job_id for job_id in held if job_id in advice.world.bank.payments]
        return (
            "**The circuit breaker paused the invoices** during the outage. "
            f"Now the bank is up, and has paid {len(paid)} of {len(held)}."
        )
    if advice.news.is_fixed:
        return (
            "**No retry storm.** After a call to the bank failed, the circuit breaker paused all invoices "
            "until the bank is up again."
        )
    return (
        "**A retry storm.** The queue retries each failed invoice, "
        "so the workers keep calling a bank that's already down."
    )


def _describe_backlog(advice: Advice) -> str:
    if advice.news.is_fixed:
        return (
            "**The backlog stopped growing.** New jobs are rejected immediately "
            f"until fewer than {advice.news.jobs} jobs are ready to run."
        )
    return "**A backlog.** Jobs arrive faster than the workers finish them, so each new job waits longer."


_DESCRIBERS: dict[NewsKind, Callable[[Advice], str]] = {
    "next": _describe_next_action,
    "forgotten": _describe_lost_simulation,
    "replay": _describe_replay,
    "switched": _describe_fix_toggle,
    "frozen": _describe_frozen_worker,
    "crashed": _describe_crashed_worker,
    "woke": _describe_woken_worker,
    "broken": _describe_broken_job,
    "bank": _describe_bank_state,
    "rate": _describe_job_rate,
    "lease": _describe_lease_setting,
    "backoff": _describe_retry_settings,
    "attempts": _describe_retry_settings,
    "zombie": _describe_zombie,
    "twice": _describe_double_payment,
    "crash": _describe_stuck_job,
    "dead": _describe_dead_letter,
    "storm": _describe_retry_storm,
    "backlog": _describe_backlog,
}
