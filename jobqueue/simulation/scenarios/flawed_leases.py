"""Flawed queues that get the end of a lease wrong.

Jobs get the ids J1, J2, ... in the order in which they're submitted, so changing a `Task` can shift the ids in
the captions. `captions/model.py` explains a `Guide` and a caption's `about`, and `captions/measures.py` has
`On`.
"""

from jobqueue.simulation import flawed as queues
from jobqueue.simulation.captions.measures import Between, Count, On, Until, When
from jobqueue.simulation.captions.model import Answer, Caption, Guide, Option, Subject
from jobqueue.simulation.scenario import Flaw, Habits, Mishap, MishapKind, Task
from jobqueue.simulation.scenarios import leases
from jobqueue.simulation.scenarios.story import story

_LESSON = "02_leases_and_expiry"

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
    exercise="ex02",
    flaw=Flaw(
        queues.LateByOne,
        queues.LateByOne.lifecycle,
        ("at one instant two workers can think that they hold the job: one lease ends, the other begins"),
        "current_lease",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="late_poll",
        switch="Count the end as part of the lease",
        setup=(
            "A has a 5 s lease, and its work takes exactly 5 s. The flawed queue treats the instant at which a "
            "lease ends as part of the lease."
        ),
        question="Which queue accepts A's report?",
        options=(
            Option("Both", (1, 1)),
            Option("The flawed one", (1, 0)),
            Option("The right one", (0, 1)),
            Option("Neither", (0, 0)),
        ),
        premise=1,
        captions=(
            Caption(
                On("lease", "J1", 1),
                "A gets a lease until 5 s.",
                "It's valid before that instant, but not at it.",
            ),
            Caption(On("effect", "J1", 1), "A finishes at exactly 5 s.", "The lease has just run out."),
            Caption(
                On("done", "J1", 1),
                "The flawed queue accepts an expired lease.",
                "It's off by one: at this instant the job should no longer be A's.",
                is_crack=True,
            ),
            Caption(
                On("submit", "J2"),
                "The right queue refused A, and B has the job.",
                "That repeats the work, but the end of a lease means the same to everyone.",
                about="J1 A B",
            ),
        ),
        answer=Answer(
            Count(On("done", "J1", 1)),
            "The flawed one accepts 1 report that comes too late.",
            (
                "A lease is valid while now is less than its end. If the end counts too, one worker's lease "
                "can overlap the next one's."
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
    exercise="ex02",
    flaw=Flaw(
        queues.SweepsOnlyInPoll,
        queues.SweepsOnlyInPoll,
        "whether a lease counts depends on whether another worker has polled since",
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
            "The flawed queue looks for expired leases only when a worker polls. A freezes with a 10 s lease "
            "and reports at 17 s. B is busy with a long film the whole time."
        ),
        numbers=(When(On("done", "J1")),),
        question="What does the flawed queue do with A's report?",
        options=(Option("Accepts it", 1), Option("Refuses it", 0)),
        premise=2,
        captions=(
            Caption(
                On("lease", "J2"),
                "Both workers have a job.",
                "Neither will poll again until it's finished.",
                about="jobs workers",
            ),
            Caption(On("freeze", "J1"), "A freezes.", "Its lease runs until 10 s."),
            Caption(
                On("broken"),
                "The lease is over, but the job still shows as running.",
                "Only a poll would expire it here, and nobody polls.",
                is_crack=True,
                about="J1 A",
            ),
            Caption(
                On("wake", "J1"),
                "A wakes up and carries on.",
                "In the right queue, the job is already back in line.",
            ),
            Caption(
                On("done", "J1"),
                "The queue accepts a report that is 7 s late.",
                "Had any worker polled in between, it would have refused.",
                (Between(On("broken"), On("done", "J1")),),
            ),
        ),
        answer=Answer(
            Between(On("broken"), On("done", "J1")),
            "It accepts it, 7 s after the lease ended.",
            (
                "Here a lease lasts until some other worker happens to poll. The right queue expires what is "
                "due before every operation."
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
        "the backoff counts from the moment somebody polls, so a quiet queue delays every retry",
        "ends_in_time",
    ),
    watch=("only a poll expires leases here; at 60 s B gets nothing, because the retry is put off until 61 s",),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="late_poll",
        switch="Back off from when it's noticed",
        setup=(
            "A crashes with a 5 s lease, and nobody polls until B starts at 60 s. The backoff is 1 s. The "
            "flawed queue dates a failure by the moment it notices it."
        ),
        question="When does B get the job?",
        options=(Option("At 60 s", 60_000), Option("At 61 s", 61_000), Option("At 66 s", 66_000)),
        premise=1,
        captions=(
            Caption(On("crash", "J1"), "A crashes.", "Its lease runs until 5 s."),
            Caption(
                On("broken"),
                "The lease is over, but this queue records nothing.",
                "The attempt has failed now, and the backoff should start now.",
                is_crack=True,
                about="J1 A",
            ),
            Caption(
                On("expire", "J1"),
                "B polls, and the queue dates the failure 60 s.",
                "The backoff only starts now, so B gets nothing. The right queue hands the job over.",
                about="J1 A B",
            ),
            Caption(
                On("lease", "J1", 2),
                "B gets the job on its next poll.",
                "It should have been ready since 6 s.",
                (When(On("due", "J1", twin=True)),),
            ),
        ),
        answer=Answer(
            When(On("lease", "J1", 2)),
            "61 s: the job backs off after it has waited all night.",
            (
                "An attempt fails when its lease ends, however late the queue notices. Count from the poll, "
                "and a quiet queue delays every retry."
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
        (
            "the job stays RUNNING forever, though no worker has it: nobody can take it, and no operator "
            "finds it"
        ),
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
                "A crashes, and its lease expires.",
                "The job has attempts left, so both queues retry it.",
            ),
            Caption(
                On("crash", "J1", 3),
                "A crashes on the last attempt.",
                "When this lease ends, there's nothing left to retry.",
            ),
            Caption(
                On("broken"),
                "The last lease never expires.",
                "The job should be a dead letter now, but it still shows as running.",
                is_crack=True,
                about="J1 A",
            ),
            Caption(
                On("done", "J2"),
                "Other work goes on, and the job is stuck.",
                "No worker has it, and none can take it.",
                about="J1 J2 A",
            ),
        ),
        answer=Answer(
            Count(On("dead")),
            "Still running, forever, with 0 dead letters.",
            (
                "The last expiry needs an ending too. Without one, no operator finds the job, and nobody can "
                "redrive it."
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
    lesson="05_dead_letters",
    exercise="ex05",
    flaw=Flaw(
        queues.CountsAtTheEnd,
        queues.CountsAtTheEnd.lifecycle,
        (
            "a job that kills its workers never becomes a dead letter: a dead worker can't report, so "
            "nothing is counted"
        ),
        "attempts_count",
    ),
    watch=("every hand-out is called attempt 1 again",),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="crash_loop",
        switch="Count only reported attempts",
        setup=(
            "A job is allowed three attempts. Its worker crashes on the first five tries, and works properly "
            "after that. The flawed queue counts an attempt when the worker reports."
        ),
        question="How many times is the job handed out?",
        options=(Option("3 times", 3), Option("4 times", 4), Option("5 times", 5), Option("6 times", 6)),
        premise=1,
        captions=(
            Caption(
                On("crash", "J1", 1), "A crashes without reporting.", "So this queue has nothing to count."
            ),
            Caption(
                On("lease", "J1", 2),
                "The retry is called the first attempt again.",
                "The crash wasn't counted. An attempt should count from its hand-out.",
                is_crack=True,
            ),
            Caption(
                On("expire", "J1", 3),
                "Three crashes, and the job goes back in line.",
                "The right queue makes it a dead letter here.",
                (Count(On("crash"), by=On("expire", "J1", 3)),),
            ),
            Caption(
                On("crash", "J1", 5),
                "The job is still on its first attempt.",
                "No number of crashes can use up the limit.",
            ),
            Caption(
                On("done", "J1"),
                "The loop ends only because A stops crashing.",
                "A job that kills every worker would go round forever.",
            ),
        ),
        answer=Answer(
            Count(On("lease")),
            "6 hand-outs, with a limit of 3.",
            (
                "A dead worker can't report. If only reports count, the limit misses exactly the jobs that do "
                "the most harm."
            ),
            mark="{} hand-out[s]",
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
        ("each renewal adds a whole lease to the last one, so a dead worker keeps its job for the sum of them"),
        "lease_length",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="heartbeat",
        switch="Add each renewal to the old end",
        setup=(
            "A has a 3 s lease, renews it every second, and dies at 5.5 s. The flawed queue adds each "
            "renewal to the end of the lease."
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
                "A takes a short lease.",
                "If A dies, the queue should find out within 3 s.",
            ),
            Caption(
                On("renew", "J1", 1),
                "The renewal is added to the old end.",
                "The lease now runs until 6 s. Counted from now, it would end at 4 s.",
                (Until(On("renew")), Until(On("renew", twin=True))),
                is_crack=True,
            ),
            Caption(
                On("crash", "J1"),
                "A dies after five renewals.",
                "They've piled up to 18 s. The right lease ends at 8 s.",
                (Count(On("renew", "J1", 1)), When(On("expire")), When(On("expire", twin=True))),
            ),
            Caption(
                On("expire", "J1"),
                "The dead worker's lease finally expires.",
                "In the right queue, B finished the job at 12 s.",
                (When(On("done", twin=True)),),
                about="A J1 B",
            ),
        ),
        answer=Answer(
            When(On("expire")),
            "18 s, though A died at 5.5 s.",
            (
                "A renewal must count from now. If renewals add up, then the longer a worker has lived, the "
                "longer its death goes unnoticed."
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
    lesson="02b_heartbeats",
    exercise="ex02",
    flaw=Flaw(
        queues.RenewsAfterTheEnd,
        queues.RenewsAfterTheEnd.lifecycle,
        "an attempt that has already failed comes back to life, and will end a second time",
        "current_lease",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="heartbeat",
        switch="Renew a lease that has expired",
        setup=(
            "A freezes, and its lease expires. Then it wakes up and asks to renew. No other worker has taken "
            "the job, so the flawed queue says yes."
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
            Caption(On("freeze", "J1"), "A freezes.", "It stops renewing, so its lease runs down."),
            Caption(
                On("expire", "J1"),
                "The lease expires, and the attempt has failed.",
                "That's on the record, and the job goes back in line.",
            ),
            Caption(
                On("renew", "J1", nth=2),
                "The queue renews a lease that no longer exists.",
                "A failed attempt is running again. The right queue refuses, and A polls for a new one.",
                is_crack=True,
            ),
            Caption(
                On("done", "J1"),
                "The same attempt ends again, as a success.",
                "The record now says that it both failed and succeeded.",
            ),
        ),
        answer=Answer(
            Count(On(("expire", "done"), "J1", 1)),
            "Twice: one attempt has 2 endings.",
            (
                "An expiry is final, even if no other worker wants the job. A late worker has to poll again, "
                "and gets a new attempt with a new token."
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
