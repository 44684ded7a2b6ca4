"""Flawed queues that get the end of a lease wrong.

Jobs get the ids J1, J2, ... in the order in which they're submitted, so changing a `Task` can shift the ids in
the captions. `guide.py` explains a `Guide` and a caption's `about`, and `measures.py` has
`On`.
"""

from exercises.stories import leases
from exercises.stories.guide import Answer, Caption, Guide, Option, Subject
from exercises.stories.measures import Between, Count, On, Until, When
from exercises.stories.story import story
from jobqueue.simulation import flawed as queues
from jobqueue.simulation.scenario import Flaw, Habits, Mishap, MishapKind, Task

_LESSON = "leases_and_expiry"

LATE_BY_ONE = story(
    "flawed_late_by_one",
    "Off by one",
    workers=(
        Habits("A", work_millis=5000, lease_millis=5000, poll_millis=3000),
        Habits("B", first_poll_at=5500),
    ),
    tasks=(Task(0, "invoice", "order 1071"), Task(7000, "mail", "order 1071 is on its way")),
    teaser_at=4000,
    lesson=_LESSON,
    exercise="your_own_queue",
    flaw=Flaw(
        queues.LateByOne,
        queues.LateByOne.lifecycle,
        "a lease is still accepted at its expiry time, so two workers can hold the job at that moment",
        "current_lease",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="late_poll",
        switch="Accept a report at the expiry time",
        setup=(
            "Worker A has a 5 s lease, and its work takes exactly 5 s. The flawed queue treats a lease as "
            "still valid at its exact expiry time."
        ),
        question="Which queue accepts A's report?",
        options=(
            Option("Both", (1, 1)),
            Option("The flawed one", (1, 0)),
            Option("The correct one", (0, 1)),
            Option("Neither", (0, 0)),
        ),
        premise=1,
        captions=(
            Caption(
                On("lease", "J1", 1),
                "Worker A gets a lease that expires at 5 s.",
                "The lease is valid only before that time.",
            ),
            Caption(On("effect", "J1", 1), "Worker A finishes at exactly 5 s.", "Its lease has just expired."),
            Caption(
                On("done", "J1", 1),
                "The flawed queue accepts a report on an expired lease.",
                "This is an off-by-one error: at this moment, A should have lost the job.",
                is_crack=True,
            ),
            Caption(
                On("submit", "J2"),
                "The correct queue rejected A's report, and gave the job to B.",
                "The work is repeated, but there's never any doubt about who holds the job.",
                about="J1 A B",
            ),
        ),
        answer=Answer(
            Count(On("done", "J1", 1)),
            "The flawed one accepts 1 report that arrives too late.",
            (
                "A lease is valid only before its expiry time. If it were still valid at that time, it could "
                "overlap with the next worker's lease."
            ),
            decided_by=(Count(On("done", "J1", 1)), Count(On("done", "J1", 1, twin=True))),
            mark="{} late report[s] accepted",
            lead="The flawed one",
        ),
    ),
)

SWEEPS_ONLY_IN_POLL = story(
    "flawed_sweep_in_poll",
    "Only polls expire leases",
    workers=(
        Habits("A", work_millis=3000, mishap=Mishap(MishapKind.FREEZE, 1000, lasts_millis=14_000)),
        Habits("B", lease_millis=60_000, first_poll_at=500),
    ),
    tasks=(Task(0, "invoice", "order 1071"), Task(0, "film", "holiday")),
    work_millis={"film": 39_500},
    teaser_at=8000,
    lesson=_LESSON,
    exercise="your_own_queue",
    flaw=Flaw(
        queues.SweepsOnlyInPoll,
        queues.SweepsOnlyInPoll,
        "an expired lease stays valid until another worker happens to poll",
        "ends_in_time",
        method="_expire_due",
    ),
    watch=("from 10 s on, the board shows a RUNNING job whose lease has expired",),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="late_poll",
        switch="Expire leases only in a poll",
        setup=(
            "The flawed queue checks for expired leases only when a worker polls. Worker A freezes with a 10 s "
            "lease, and reports at 17 s. Worker B is busy with a long film the whole time."
        ),
        numbers=(When(On("done", "J1")),),
        question="What does the flawed queue do with A's report?",
        options=(Option("Accepts it", 1), Option("Rejects it", 0)),
        premise=2,
        captions=(
            Caption(
                On("lease", "J2"),
                "Both workers have a job.",
                "Neither worker will poll again until its job is finished.",
                about="jobs workers",
            ),
            Caption(On("freeze", "J1"), "Worker A freezes.", "Its lease lasts until 10 s."),
            Caption(
                On("broken"),
                "The lease has expired, but the job still shows as running.",
                "This queue only notices an expired lease during a poll, and no worker is polling.",
                is_crack=True,
                about="J1 A",
            ),
            Caption(
                On("wake", "J1"),
                "Worker A wakes up and continues.",
                "In the correct queue, the job is already back in line.",
            ),
            Caption(
                On("done", "J1"),
                "The queue accepts a report that is 7 s late.",
                "If any worker had polled in the meantime, the queue would have rejected the report.",
                (Between(On("broken"), On("done", "J1")),),
            ),
        ),
        answer=Answer(
            Between(On("broken"), On("done", "J1")),
            "It accepts it, 7 s after the lease expired.",
            (
                "In the flawed queue, a lease lasts until another worker happens to poll. The correct queue "
                "checks for expired leases before every operation."
            ),
            decided_by=(Count(On("done", "J1", 1)),),
            mark="accepted {} too late",
            lead="It accepts it",
        ),
    ),
)

DATES_BY_THE_SWEEP = story(
    "flawed_sweep_date",
    "Failed when noticed",
    like=leases.LATE_POLL,
    flaw=Flaw(
        queues.DatesByTheSweep,
        queues.DatesByTheSweep.lifecycle,
        "the backoff starts only when a worker polls, so every retry is late when the queue is quiet",
        "ends_in_time",
    ),
    watch=(
        "this queue expires leases only during a poll, so B gets nothing at 60 s, and has to wait until 61 s",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="late_poll",
        switch="Start the backoff at the next poll",
        setup=(
            "Worker A crashes with a 5 s lease, and no worker polls until B starts at 60 s. The backoff is 1 "
            "s. The flawed queue starts the backoff only when it notices the expired lease."
        ),
        question="When does B get the job?",
        options=(Option("At 60 s", 60_000), Option("At 61 s", 61_000), Option("At 66 s", 66_000)),
        premise=1,
        captions=(
            Caption(On("crash", "J1"), "Worker A crashes.", "Its lease lasts until 5 s."),
            Caption(
                On("broken"),
                "The lease expires, but this queue doesn't record that.",
                "The attempt has failed at this moment, so the backoff should start now.",
                is_crack=True,
                about="J1 A",
            ),
            Caption(
                On("expire", "J1"),
                "Worker B polls, and the queue records a failure at 60 s.",
                "The backoff only starts now, so B gets nothing. The correct queue gives B the job.",
                about="J1 A B",
            ),
            Caption(
                On("lease", "J1", 2),
                "Worker B gets the job on its next poll.",
                "The job should have been ready since 6 s.",
                (When(On("due", "J1", twin=True)),),
            ),
        ),
        answer=Answer(
            When(On("lease", "J1", 2)),
            "61 s, because the backoff didn't start until B polled.",
            (
                "An attempt fails when its lease expires, however late the queue notices. If the backoff "
                "starts at the next poll instead, every retry is late when the queue is quiet."
            ),
            mark="B gets the job at {}",
        ),
    ),
)

LEAVES_THE_LAST_RUNNING = story(
    "flawed_last_expiry",
    "The last expiry",
    like=leases.CRASH_LOOP,
    flaw=Flaw(
        queues.LeavesTheLastRunning,
        queues.LeavesTheLastRunning.lifecycle,
        "the job stays RUNNING forever, so no worker can get it, and it never shows up as a dead letter",
        "ends_in_time",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="crash_loop",
        switch="Skip the last lease's expiry",
        setup=(
            "A broken picture crashes its worker on all three attempts. The flawed queue handles an expired "
            "lease only if the job has attempts left."
        ),
        question="Where does the job end up?",
        options=(
            Option("Still running", (3, 0)),
            Option("In the dead letters", (3, 1)),
            Option("Back in line, again and again", (None, 0)),
        ),
        premise=2,
        captions=(
            Caption(
                On("expire", "J1", 1),
                "Worker A crashes, and its lease expires.",
                "The job has attempts left, so both queues retry it.",
            ),
            Caption(
                On("crash", "J1", 3),
                "Worker A crashes on the last attempt.",
                "When this lease expires, the job will have no attempts left.",
            ),
            Caption(
                On("broken"),
                "The flawed queue never expires the last lease.",
                "The job should be a dead letter now, but it still shows as running.",
                is_crack=True,
                about="J1 A",
            ),
            Caption(
                On("done", "J2"),
                "Other jobs continue to run, but this job is stuck.",
                "No worker is running it, and no worker can get it.",
                about="J1 J2 A",
            ),
        ),
        answer=Answer(
            Count(On("dead")),
            "Still running, forever, with 0 dead letters.",
            (
                "When the last lease expires, the job must become a dead letter. Otherwise, operators won't "
                "find the job, and can't redrive it."
            ),
            decided_by=(Count(On("lease", "J1")), Count(On("dead"))),
            mark="{} dead letter[s]",
            lead="Still running",
        ),
    ),
)

COUNTS_AT_THE_END = story(
    "flawed_attempts",
    "Counted at the end",
    workers=(
        Habits(
            "A",
            work_millis=2000,
            lease_millis=1000,
            renew_millis=400,
            mishap=Mishap(MishapKind.CRASH, after_millis=300, lasts_millis=4700, times=5),
        ),
    ),
    tasks=(Task(0, "resize", "broken.png"),),
    teaser_at=5200,
    lesson="dead_letters",
    exercise="dead_letters_and_redrive",
    flaw=Flaw(
        queues.CountsAtTheEnd,
        queues.CountsAtTheEnd.lifecycle,
        (
            "a job that crashes its workers never becomes a dead letter, because only reported attempts are "
            "counted"
        ),
        "attempts_count",
    ),
    watch=("every delivery is numbered as attempt 1",),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="crash_loop",
        switch="Count only reported attempts",
        setup=(
            "A job is allowed three attempts. Its worker crashes on the first five tries, and works properly "
            "after that. The flawed queue counts an attempt when the worker reports."
        ),
        question="How many times is the job delivered?",
        options=(Option("3 times", 3), Option("4 times", 4), Option("5 times", 5), Option("6 times", 6)),
        premise=1,
        captions=(
            Caption(
                On("crash", "J1", 1),
                "Worker A crashes without reporting.",
                "So the flawed queue doesn't count this attempt.",
            ),
            Caption(
                On("lease", "J1", 2),
                "The queue treats the retry as the first attempt again.",
                "The crash wasn't counted. The queue should count an attempt as soon as a worker gets the job.",
                is_crack=True,
            ),
            Caption(
                On("expire", "J1", 3),
                "After three crashes, the job still goes back in line.",
                "At this point, the correct queue makes it a dead letter.",
                (Count(On("crash"), by=On("expire", "J1", 3)),),
            ),
            Caption(
                On("crash", "J1", 5),
                "The job is still on its first attempt.",
                "However often the worker crashes, the job never runs out of attempts.",
            ),
            Caption(
                On("done", "J1"),
                "The loop ends only because A stops crashing.",
                "A job that crashes every worker would be retried forever.",
            ),
        ),
        answer=Answer(
            Count(On("lease")),
            "6 deliveries, although the limit is 3 attempts.",
            (
                "A crashed worker can't report. So if only reported attempts count, the limit doesn't stop the "
                "jobs that do the most harm."
            ),
            mark="delivered {} time[s]",
        ),
    ),
)

RENEWALS_ADD_UP = story(
    "flawed_renewals",
    "Renewals that add up",
    like=leases.HEARTBEAT,
    flaw=Flaw(
        queues.RenewalsAddUp,
        queues.RenewalsAddUp.lifecycle,
        (
            "each renewal adds a whole lease length to the expiry time, so a crashed worker keeps its job for "
            "far too long"
        ),
        "lease_length",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="heartbeat",
        switch="Add each renewal to the old expiry time",
        setup=(
            "Worker A has a 3 s lease, renews it every second, and crashes at 5.5 s. The flawed queue adds "
            "each renewal to the lease's old expiry time."
        ),
        question="When does A's lease expire?",
        options=(
            Option("At 6 s", 6000),
            Option("At 8 s", 8000),
            Option("At 18 s", 18_000),
            Option("Never", None),
        ),
        premise=1,
        captions=(
            Caption(
                On("lease", "J1", 1),
                "Worker A gets a short lease.",
                "If A crashes, the queue should find out within 3 s.",
            ),
            Caption(
                On("renew", "J1", 1),
                "The queue adds the new duration to the old expiry time.",
                "The lease now expires at 6 s. Measured from the renewal, it would expire at 4 s.",
                (Until(On("renew")), Until(On("renew", twin=True))),
                is_crack=True,
            ),
            Caption(
                On("crash", "J1"),
                "Worker A crashes after five renewals.",
                "Its lease now lasts until 18 s. In the correct queue, it expires at 8 s.",
                (Count(On("renew", "J1", 1)), When(On("expire")), When(On("expire", twin=True))),
            ),
            Caption(
                On("expire", "J1"),
                "The crashed worker's lease finally expires.",
                "In the correct queue, worker B finished the job at 12 s.",
                (When(On("done", twin=True)),),
                about="A J1 B",
            ),
        ),
        answer=Answer(
            When(On("expire")),
            "18 s, although A crashed at 5.5 s.",
            (
                "A renewed lease must be measured from the time of the renewal. If renewals add up, then the "
                "longer a worker has been running, the longer its crash goes unnoticed."
            ),
            mark="A's lease expires at {}",
        ),
    ),
)

RENEWS_AFTER_THE_END = story(
    "flawed_renew_late",
    "A renewal after the expiry",
    workers=(
        Habits(
            "A",
            work_millis=4000,
            lease_millis=3000,
            renew_millis=1000,
            mishap=Mishap(MishapKind.FREEZE, 1500, lasts_millis=5000),
        ),
    ),
    tasks=(Task(0, "film", "holiday"),),
    teaser_at=3500,
    lesson="heartbeats",
    exercise="your_queue_grows",
    flaw=Flaw(
        queues.RenewsAfterTheEnd,
        queues.RenewsAfterTheEnd.lifecycle,
        "an attempt that has already failed starts running again, so it ends a second time",
        "current_lease",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="heartbeat",
        switch="Renew a lease that has expired",
        setup=(
            "Worker A freezes, and its lease expires. Then A wakes up and tries to renew the lease. No other "
            "worker has taken the job, so the flawed queue accepts the renewal."
        ),
        question="How many times does A's first attempt end in the flawed queue?",
        options=(
            Option("Never", (0, 0)),
            Option("Once, as a success", (0, 1)),
            Option("Once, as a failure", (1, 0)),
            Option("Twice", (1, 1)),
        ),
        premise=2,
        captions=(
            Caption(On("freeze", "J1"), "Worker A freezes.", "While it's frozen, it can't renew its lease."),
            Caption(
                On("expire", "J1"),
                "The lease expires, so the attempt has failed.",
                "The queue records the failure, and puts the job back in line.",
            ),
            Caption(
                On("renew", "J1", nth=2),
                "The flawed queue renews a lease that has already expired.",
                (
                    "The failed attempt is running again. The correct queue rejects the renewal, so A has to "
                    "poll again."
                ),
                is_crack=True,
            ),
            Caption(
                On("done", "J1"),
                "The same attempt ends again, this time as a success.",
                "The job's history now says that this attempt both failed and succeeded.",
            ),
        ),
        answer=Answer(
            Count(On(("expire", "done"), "J1", 1)),
            "Twice: the queue records 2 outcomes for one attempt.",
            (
                "An expired lease can't be renewed, even if no other worker wants the job. The worker has to "
                "poll again, which starts a new attempt with a new token."
            ),
            decided_by=(Count(On("expire", "J1", 1)), Count(On("done", "J1", 1))),
            mark="the first attempt ends {} time[s]",
            lead="Twice",
        ),
    ),
)

STORIES = (
    LATE_BY_ONE,
    SWEEPS_ONLY_IN_POLL,
    DATES_BY_THE_SWEEP,
    LEAVES_THE_LAST_RUNNING,
    RENEWALS_ADD_UP,
    RENEWS_AFTER_THE_END,
    COUNTS_AT_THE_END,
)
