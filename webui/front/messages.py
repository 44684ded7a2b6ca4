"""The caption's sentences: a bold headline, and then what it means or what to do.

`message` picks them by the kind of news. They're plain text with **bold** parts, which only `message` turns
into HTML.
"""

import re
from collections.abc import Callable
from html import escape

from markupsafe import Markup

from webui.front.advice import Advice
from webui.front.caption import News
from webui.front.options import YOUR_JOBS
from webui.front.troubles import TROUBLES
from webui.front.workers import HEARTBEAT, WORK, Cure
from webui.front.world import World

_RATES = {
    0: "**No new jobs arrive.**",
    1: "**About 1 job a second arrives.**",
    5: "**5 jobs a second arrive.** Watch the line.",
}
_IN_A_REPLAY = {
    "twice": "The same zombie wakes up.",
    "crash": "Watch the same crash.",
    "storm": "The same outage: count the calls.",
    "backlog": "The same jobs arrive: watch the line.",
}


def message(advice: Advice) -> Markup:
    """Return what the caption says about its news."""
    if advice.button == "again" and advice.what != "next":
        cure = TROUBLES[advice.subject].cure_title
        text = f"**{cure}: on.** Press Try again to replay the same moment with this cure."
    else:
        text = _WORDED_BY.get(advice.what, _fixed)(advice)
    html = re.sub(r"\*\*(.+?)\*\*", r"<b>\1</b>", escape(text, quote=False))
    return Markup(html.replace("♥", '<span aria-hidden="true">♥</span>'))  # noqa: S704 - it's escaped above


def reminder(advice: Advice) -> str:
    """Return the sentence that follows the message, if the visitor has something left to do."""
    is_held = bool(advice.world.caption.spotlight)
    if is_held and advice.can_replay and not advice.is_cure_on:
        return Markup("<strong>Switch the cure on.</strong>")
    if advice.down and advice.button == "next" and advice.what in TROUBLES and not advice.changes:
        names = " and ".join(advice.down)
        return f"Next restarts {names}." if is_held else f"Restart {names}, or press Next."
    return ""


def how_to_cause(trouble: str, world: World) -> str:
    """Return how to cause a trouble from where the world stands now, as the end of a sentence."""
    states = {worker.state for worker in world.workers.values()}
    needs_zombie = trouble in {"zombie", "twice"}
    if (needs_zombie or trouble == "crash") and "awake" not in states:
        return "restart a worker." if "crashed" in states else "wake a worker."
    if needs_zombie and Cure.HEARTBEATS in world.cures:
        return "switch heartbeats off, so that a zombie runs to the end."
    if needs_zombie and not world.bank.is_up:
        return "switch the bank on, so that a zombie can pay."
    if trouble == "storm" and not world.bank.is_up:
        by_hand = "submit a job while the bank is down."
        return "watch the next invoices call the bank." if world.jobs_a_second else by_hand
    if trouble == "backlog" and world.jobs_a_second > 1:
        return "watch the line of pending jobs."
    return TROUBLES[trouble].how.lower()


def _job(news: News) -> str:
    return f"{news.lease.type} {news.lease.job_id}" if news.lease else ""


def _fixed(advice: Advice) -> str:
    """Word the news that reads the same in any state of the world."""
    news, who, job = advice.news, advice.who, _job(advice.news)
    delay = YOUR_JOBS["delayed"].delay_millis // 1000
    attempts = advice.world.rules.attempts
    jobs = "job" if news.jobs == 1 else "jobs"
    sentences = {
        "fine": f"**You added invoice {news.job_id}.** Your jobs have a higher priority, "
        "so they pass the others in the line.",
        "urgent": "**An urgent job** passes the whole line, even your other jobs. But it interrupts no worker.",
        "low": "**A low-priority job** lets every other job go first. If the line never empties, it starves.",
        "delayed": f"**A delayed job.** For its first {delay} s no worker gets it, not even an idle one.",
        "cancelled": f"**{news.job_id} is cancelled.** That works only while a job is pending.",
        "not cancelled": f"**Too late to cancel.** A worker had already taken {news.job_id}, "
        "and the queue can't stop a worker.",
        "all cancelled": f"**You cancelled {news.jobs} pending {jobs}.** Running jobs carry on.",
        "full": f"**The queue refuses your job.** It holds at most {news.jobs} pending jobs.",
        "redriven": f"**That's a redrive.** {news.job_id} went back in line, "
        f"with a good payload and {attempts} new attempts.",
        "refused": f"**Too late, {who}.** Its token for {job} was stale, so the queue refused its report.",
        "accepted": f"**The queue trusted a zombie.** {who} had lost {job}, "
        "but without the token check its report counts.",
        "no heartbeat": f"**Too late, {who}.** The queue refused its heartbeat, so it dropped {job}. "
        "With heartbeats off, it would run to the end.",
        "deleted": f"**Far too late, {who}.** The queue has already deleted {job}, "
        "so there's nothing to report on.",
    }
    return sentences[advice.what]


# -- the tour --------------------------------------------------------------------------------------------


def _next(advice: Advice) -> str:
    world = advice.world
    if advice.is_flooded and advice.down:
        return (
            f"**The line keeps growing, and {advice.down[0]} is still down.** Restart it, "
            "and let fewer jobs arrive."
        )
    if advice.is_flooded:
        return "**The line keeps growing.** Let fewer jobs arrive, or switch this cure on."
    if advice.down:
        return f"**{advice.down[0]} is still down.** Restart it, or press Next."
    if not world.bank.is_up:
        return "**The bank is still down.** Switch it on, or press Next."
    return _next_trouble(world)


def _next_trouble(world: World) -> str:
    if not world.discoveries.found and how_to_cause("zombie", world) == TROUBLES["zombie"].how.lower():
        return "**Start here:** press Freeze on a worker."
    if goal := world.discoveries.next_trouble:
        return f"**Next:** {how_to_cause(goal, world)}"
    return "**You broke it six ways, and saw all six cures work.** Each has its lesson."


def _forgotten(advice: Advice) -> str:
    text = "The board forgot yours, because it was restarted or needed the room."
    if advice.is_on_site:
        text = "Your browser stopped Python, and the old one was lost."
    if advice.world.discoveries.found:
        text += " You keep your cards. Switch their cures on again below."
    return f"**This is a new queue.** {text}"


def _replay(advice: Advice) -> str:
    world, trouble = advice.world, advice.news.trouble
    if trouble == "storm" and world.trial and world.trial.aftermath:
        return "**↻ Replay:** the bank is back, so the breaker lets the held invoices through."
    to_watch = _IN_A_REPLAY.get(trouble, "")
    if trouble == "dead" and world.flaky_job:
        to_watch = f"Watch your job, and photo {world.flaky_job}, which fails only once."
    return f"**↻ Replay** with {TROUBLES[trouble].cure_title.lower()}. {to_watch}"


# -- the answers to a move -------------------------------------------------------------------------------


def _switched(advice: Advice) -> str:
    trouble = advice.news.trouble
    cure = TROUBLES[trouble].cure_title
    step = how_to_cause(trouble, advice.world)
    if trouble == "zombie" and advice.asleep:
        step = f"wake {advice.asleep[0]}."
    if advice.down and "restart" not in step:
        step = f"restart {' and '.join(advice.down)}. Then {step}"

    if advice.is_cure_on:
        return f"**{cure}: on.** Now {step}"
    if trouble == "zombie":
        return f"**{cure}: off.** The queue now accepts a success from anyone. Now {step}"
    return f"**{cure}: off.**"


def _frozen(advice: Advice) -> str:
    if not advice.news.lease:
        return f"**{advice.who} is frozen,** but it held no job."
    return (
        f"**{advice.who} is frozen,** and the queue can't tell. "
        "Watch its lease run out: its time limit for the job."
    )


def _crashed(advice: Advice) -> str:
    if not advice.news.lease:
        return f"**{advice.who} crashed,** but it held no job."
    return f"**{advice.who} crashed.** Watch its lease run out."


def _woke(advice: Advice) -> str:
    text = f"**{advice.who} wakes up** and carries on."
    if advice.news.lease and advice.news.lease.lease_until > advice.world.clock.now():
        text += " Its lease hasn't expired yet."
    return text


def _broken(advice: Advice) -> str:
    world = advice.world
    if Cure.FAIL_FAST in world.cures:
        return "**Watch it fail.**"
    text = "**This job can never succeed,** but the queue can't know that."
    backoffs = world.rules.attempts - 1
    if world.rules.backoff and backoffs > 1:
        text += " Watch it retry: each failure doubles the wait."
    return text


def _bank(advice: Advice) -> str:
    if advice.world.bank.is_up:
        return "**The bank is up.** Invoices can be paid again."
    return "**The bank is down.** " + ("Watch the invoices." if advice.world.jobs_a_second else "Submit a job.")


def _rate(advice: Advice) -> str:
    return _RATES[advice.world.jobs_a_second]


def _lease(advice: Advice) -> str:
    seconds = advice.world.rules.lease
    if Cure.HEARTBEATS in advice.world.cures:
        return f"**New leases last {seconds} s,** once you switch heartbeats off."
    if seconds * 1000 < WORK["invoice"]:
        return f"**New leases last {seconds} s.** An invoice takes longer than that. Watch the bank."
    return f"**New leases last {seconds} s.** Crash a worker, and see how long its job is stuck."


def _retries(advice: Advice) -> str:
    rules = advice.world.rules
    headline = f"**A job gets {rules.attempts} attempts,**"
    if not rules.backoff:
        return f"{headline} with no backoff between them. Try a broken job."
    backoffs = map(rules.policy.backoff_millis, range(1, rules.attempts))
    *earlier, last = [f"{millis // 1000} s" for millis in backoffs]
    delays = f"{', '.join(earlier)}, then {last}" if earlier else last
    return f"{headline} and between them it waits {delays}. Try a broken job."


# -- the six troubles ------------------------------------------------------------------------------------


def _zombie(advice: Advice) -> str:
    who = advice.who
    text = f"**You made a zombie.** The queue took {_job(advice.news)} back, but {who} doesn't know. "
    if who in advice.to_wake:
        if payment := advice.to_wake[who]:
            text += f"{payment.lease.worker_id} has paid it. "
        text += f"**Now wake {who}.**"
    elif who in advice.asleep:
        text += "Wait until another worker pays it."
    return text


def _twice(advice: Advice) -> str:
    news, who, job = advice.news, advice.who, _job(advice.news)
    if news.earlier and not news.is_cured:
        text = f"**Paid twice!** {news.earlier.worker_id} paid {job}, then {who} paid it again."
        if news.key:
            text += " The first payment had no key."
    else:
        text = f"**Paid once.** {who} sent {job} again, but the bank knew its key and ignored it."
    return f"{text} {_late_report(advice)}"


def _late_report(advice: Advice) -> str:
    """Return what became of a zombie's report on the invoice that came twice, if it has reported."""
    late = advice.world.discoveries.late_report
    if not late or late.lease.job_id != advice.news.job_id:
        return ""
    if late.is_accepted:
        return f"The queue trusted a zombie: it accepted {late.lease.worker_id}'s report."
    if advice.news.is_cured:
        return "A token check is what refuses its late report."
    return f"The queue refused {late.lease.worker_id}'s report, but it can't undo a payment."


def _crash(advice: Advice) -> str:
    who, job_id = advice.who, advice.news.job_id
    stuck = f"{advice.news.millis / 1000:g} s"
    if advice.news.is_cured:
        has_no_gain = advice.changes and advice.changes["stuck"] >= 0
        headline = "Back again." if has_no_gain else "Back sooner."
        return (
            f"**{headline}** {who}'s heartbeats stopped, and {job_id} was back in {stuck}. "
            f"A heartbeat ♥ renews a short lease every {HEARTBEAT / 1000} s."
        )
    text = f"**A stuck job.** {who} crashed, and {job_id} was stuck for {stuck}, until its lease expired."
    if Cure.HEARTBEATS in advice.world.cures:
        text += " It took that job before heartbeats were on."
    return text


def _dead(advice: Advice) -> str:
    if advice.changes and advice.changes["lost"] > 0:
        photo = advice.world.flaky_job
        return (
            f"**No more retries.** Your job died at once. But so did photo {photo}, "
            "which a retry would have saved."
        )
    if advice.news.is_cured:
        return (
            "**No more retries.** The worker judged your job hopeless, so it died at once. "
            "If it judged wrong, there is no second chance."
        )
    return (
        f"**A dead letter.** Your broken job used up its {advice.news.attempt} attempts, "
        "so the queue set it aside for you."
    )


def _storm(advice: Advice) -> str:
    if advice.changes:
        held = advice.world.awaited_jobs
        paid = [job_id for job_id in held if job_id in advice.world.bank.payments]
        return (
            "**The breaker waited for the bank.** It stopped the calls, and held the invoices. "
            f"Now the bank is back, and has paid {len(paid)} of {len(held)}."
        )
    if advice.news.is_cured:
        return (
            "**No storm.** A failed call tripped the breaker, which stops new calls. "
            "Invoices wait for the bank."
        )
    return (
        "**A retry storm.** Each failed invoice comes back to call a bank that is already down, "
        "again and again."
    )


def _backlog(advice: Advice) -> str:
    if advice.news.is_cured:
        return (
            f"**The line stops growing.** New jobs are turned away until fewer than {advice.news.jobs} "
            "are ready. Their senders know at once."
        )
    return "**A backlog.** Jobs arrive faster than the workers finish them, so the wait keeps growing."


_WORDED_BY: dict[str, Callable[[Advice], str]] = {
    "next": _next, "forgotten": _forgotten, "replay": _replay,
    "switched": _switched, "frozen": _frozen, "crashed": _crashed, "woke": _woke, "broken": _broken,
    "bank": _bank, "rate": _rate, "lease": _lease, "backoff": _retries, "attempts": _retries,
    "zombie": _zombie, "twice": _twice, "crash": _crash, "dead": _dead, "storm": _storm, "backlog": _backlog,
}  # fmt: skip
