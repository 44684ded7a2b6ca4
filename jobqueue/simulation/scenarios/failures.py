"""Scenarios about failures: redrives, deadlines, jitter and a retry storm."""

from jobqueue.retry import Jitter, RetryBudget, RetryPolicy
from jobqueue.simulation.scenario import Habits, Outage, Poke, Scenario, ScenarioOptions, Task
from jobqueue.simulation.scenarios.basics import THREE_TRIES

REDRIVE = Scenario(
    name="redrive",
    title="Redrive",
    question=(
        "An operator redrives a dead letter. How many attempts does it get, and does its old token work again?"
    ),
    story=(
        "The archive is down, and three attempts to store a picture fail. The job becomes a dead letter. "
        "At 20 s an operator has repaired the archive and redrives the job."
    ),
    watch=(
        "a dead letter stays where it is until an operator decides",
        "after the redrive it has a new set of attempts: attempt 1 of 3 again",
        ("its tokens keep counting up: J1:4, not J1:1, or the first worker's late report would be accepted"),
    ),
    policy=THREE_TRIES,
    workers=(Habits("A", work_millis=500),),
    tasks=(Task(0, "resize", "photo 12"), Task(15_000, "mail", "welcome to Ada")),
    outages=(Outage("resize", 0, 18_000, "the archive is down"),),
    pokes=(Poke(20_000, "redrive", "J1"),),
    teaser_at=5000,
    lesson="05b_redrive",
    exercise="ex05",
)

DEADLINE = Scenario(
    name="deadline",
    title="The deadline",
    question=(
        "Three jobs must start before 6 s. By then one has failed, one is waiting and one is running. "
        "Which ones die?"
    ),
    story=(
        "A login code is worthless after a few seconds. The mail server refuses the first attempt to send "
        "one of them. When the last code comes in, one worker is busy with a report, and the other takes "
        "an earlier code."
    ),
    watch=(
        ("a job that is still waiting at its deadline dies at that very instant, even if nobody polls"),
        "a failed job whose retry would start too late dies at once: waiting would be pointless",
        "a running job is left alone: the deadline is for the start",
    ),
    policy=RetryPolicy(max_attempts=5, base_backoff_millis=4000, max_backoff_millis=60_000),
    workers=(Habits("A", work_millis=2500), Habits("B", work_millis=9000, first_poll_at=4000)),
    tasks=(
        Task(0, "code", "for Ada", deadline_millis=6000),
        Task(3000, "code", "for Grace", deadline_millis=3000),
        Task(3500, "report", "this month", priority=5),
        Task(3600, "code", "for Linus", deadline_millis=2400),
    ),
    outages=(Outage("code", 0, 3000, "mail server says: try later"),),
    teaser_at=4500,
    lesson="05_dead_letters",
    exercise="ex05",
)

JITTER = Scenario(
    name="jitter",
    title="Jitter",
    question=(
        "Six payments fail at the same moment and back off for up to 8 s. Do they all come back together?"
    ),
    story=(
        "The bank drops all connections at 1 s. Without jitter, all six payments would be retried at 9 s "
        "and hit the bank together again. Here each one waits for a random part of its backoff, drawn from "
        "the seed."
    ),
    watch=(
        "the waits are spread out: the shortest is below 1 s, the longest above 6 s",
        ("each draw depends only on the seed, the job and the attempt: play it again, and nothing changes"),
        "no draw exceeds the cap of 8 s",
    ),
    policy=RetryPolicy(max_attempts=5, base_backoff_millis=8000, max_backoff_millis=8000),
    workers=tuple(Habits(name, work_millis=1000, poll_millis=500) for name in "ABCDEF"),
    tasks=(Task(0, "payment", times=6),),
    outages=(Outage("payment", 0, 2500, "connection reset"),),
    options=ScenarioOptions(jitter=Jitter.full(seed=4)),
    teaser_at=3500,
    lesson="04_backoff_and_jitter",
    exercise="ex04",
)

_STORM_STORY = (
    "The bank doesn't answer for ten seconds. Ten payments fail, back off for half a second, and come back. "
    "Meanwhile a new payment arrives every second. Two workers do all the work"
)
_STORM_TASKS = (
    Task(0, "payment", "of the first moment", times=10),
    Task(1500, "payment", "new", times=8, every_millis=1000),
)
_STORM_POLICY = RetryPolicy(max_attempts=20, base_backoff_millis=500, max_backoff_millis=500)
_STORM_WORKERS = (Habits("A", poll_millis=250), Habits("B", poll_millis=250))
_STORM_OUTAGE = (Outage("payment", 0, 10_000, "the bank does not answer"),)
_STORM_LENGTHS = {"payment": 1000}

RETRY_STORM = Scenario(
    name="retry_storm",
    title="Retry storm",
    question="New payments and retries compete for the same two workers. Who gets them?",
    story=f"{_STORM_STORY}, first come, first served.",
    watch=(
        "retries get in line ahead of new payments, whose first attempts start later and later",
        "the first new payment waits 4.5 s for its first attempt, the last one 7.5 s",
        "18 attempts are made during the outage, and all of them fail",
    ),
    policy=_STORM_POLICY,
    workers=_STORM_WORKERS,
    tasks=_STORM_TASKS,
    outages=_STORM_OUTAGE,
    work_millis=_STORM_LENGTHS,
    teaser_at=9000,
    lesson="10_capacity_and_overload",
    exercise="ex04",
)

RETRY_STORM_BUDGET = Scenario(
    name="retry_storm_budget",
    title="Retry storm with a budget",
    question="The same storm, but only one retry can run at a time. What changes for new payments?",
    story=f"{_STORM_STORY}, but only one of them can run retries: that's the retry budget.",
    watch=(
        (
            "one worker is always free for first attempts: the last new payment waits 3.5 s, as long as "
            "the first one"
        ),
        ("the price: retries run one at a time, and the last payment is done at 23 s instead of 18 s"),
        ("a retry beyond the budget is on hold (`budget`); it's never lost, and never dies because of it"),
        ("a crashed worker doesn't use up the budget: when its lease expires, its slot is free again"),
    ),
    policy=_STORM_POLICY,
    workers=_STORM_WORKERS,
    tasks=_STORM_TASKS,
    outages=_STORM_OUTAGE,
    work_millis=_STORM_LENGTHS,
    options=ScenarioOptions(retry_budget=RetryBudget(percent=20, floor=1)),
    teaser_at=9000,
    lesson="10_capacity_and_overload",
    exercise="ex04",
)
