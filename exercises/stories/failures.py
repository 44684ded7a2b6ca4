"""Stories about failures: redrives, deadlines, jitter and a retry storm.

Jobs get the ids J1, J2, ... in the order in which they're submitted, so changing a `Task` can shift the ids in
the captions. `guide.py` explains a `Guide` and a caption's `about`, and `measures.py` has
`On`.
"""

from dataclasses import replace

from exercises.stories.guide import WORKERS, Answer, Caption, Guide, Knob, Option, Stop, Subject, jobs
from exercises.stories.knobs import of_policy
from exercises.stories.measures import Ahead, Between, Compared, Count, InLine, On, Overlap, When, Which, wait
from exercises.stories.story import Story, story
from jobqueue.retry import Jitter, RetryBudget, RetryPolicy
from jobqueue.simulation.scenario import Habits, Outage, Poke, ScenarioOptions, Task

BACKOFF = story(
    "backoff",
    "Backoff",
    policy=RetryPolicy(max_attempts=8, base_backoff_millis=1000, max_backoff_millis=8000),
    workers=(Habits("A", work_millis=500, poll_millis=500),),
    tasks=(
        Task(0, "invoice", "order 1071"),  # J1
        Task(3000, "mail", "welcome to Ada"),  # J2
        Task(10_000, "mail", "welcome to Grace"),  # J3
    ),
    outages=(Outage("invoice", 0, 20_000, "the bank does not answer"),),
    teaser_at=6_000,
    lesson="backoff_and_jitter",
    exercise="your_own_queue",
    watch=(
        "the job backs off for 1, 2, 4, 8 and 8 seconds, because the cap is 8 s",
        "a job doesn't block other jobs while it backs off, so the emails are sent",
        "the first attempt after the bank is back up succeeds",
    ),
    guide=Guide(
        Subject.RETRIES,
        follow=("J1",),
        outside="the bank",
        teaser="The bank is down. How often should you try?",
        setup=(
            "An invoice job needs the bank, which is down for 20 s. After its first failure, the job backs off "
            "for 1 s. Each further failure doubles this delay, up to a cap of 8 s."
        ),
        question="How many attempts fail before the invoice goes through?",
        options=(
            Option("3 attempts", 3),
            Option("5 attempts", 5),
            Option("8 attempts", 8),
            Option("About 20 attempts", 20),
        ),
        premise=1,
        captions=(
            Caption(
                On("fail", "J1", 1),
                "The first attempt fails.",
                "The job backs off for only 1 s, in case the outage is short.",
            ),
            Caption(
                On("fail", "J1", 2),
                "Another failure doubles the backoff.",
                "This time the job waits 2 s.",
                (Between(On("fail", "J1", 2), On("due", "J1", 2)),),
            ),
            Caption(
                On("done", "J2"),
                "In the meantime, an email is sent.",
                "While a job backs off, it doesn't occupy a worker or block other jobs.",
                about="J2 A J1",
            ),
            Caption(
                On("fail", "J1", 4),
                "The backoff reaches 8 s.",
                "The longer the bank is down, the less often the job calls it.",
                (Between(On("fail", "J1", 4), On("due", "J1", 4)),),
            ),
            Caption(
                On("fail", "J1", 5),
                "The cap keeps the backoff at 8 s.",
                "Without a cap, a long outage could delay the retry for hours.",
                (Between(On("fail", "J1", 5), On("due", "J1", 5)),),
            ),
            Caption(
                On("done", "J1"),
                "The invoice goes through.",
                "The bank came back at 20 s, but the job had to wait until its backoff ended.",
            ),
        ),
        answer=Answer(
            Count(On("fail")),
            "5 attempts fail in 20 s.",
            (
                "Because the backoff doubles, the job rarely calls the bank during the outage. The trade-off "
                "is that the invoice isn't done until 26 s."
            ),
            numbers=(When(On("done", "J1")),),
            mark="{} failed attempt[s]",
        ),
        knob=Knob(
            "cap",
            "With a cap of {}",
            "Make the cap {}",
            4000,
            "Is the invoice done sooner?",
            of_policy("max_backoff_millis"),
            (
                Stop(
                    1000,
                    (
                        Caption(
                            On("fail", "J1", 3),
                            "The backoff stays at 1 s.",
                            "The job is using up its attempts quickly.",
                        ),
                        Caption(
                            On("dead"),
                            "The last attempt fails at 11 s.",
                            "The bank won't be back until 20 s.",
                            (When(On("dead")),),
                        ),
                    ),
                    Answer(
                        Count(On("fail")),
                        "8 attempts fail, and the invoice becomes a dead letter.",
                        "If the backoff doesn't grow, the job runs out of attempts before the outage ends.",
                    ),
                ),
                Stop(
                    4000,
                    (
                        Caption(
                            On("fail", "J1", 4),
                            "The cap keeps the backoff at 4 s.",
                            "From now on, the job is retried at regular intervals.",
                        ),
                        Caption(
                            On("fail", "J1", 6),
                            "One more attempt fails.",
                            "With a lower cap, the job calls the bank more often.",
                        ),
                        Caption(
                            On("done", "J1"), "The invoice goes through.", "The bank has been back since 20 s."
                        ),
                    ),
                    Answer(
                        Count(On("fail")),
                        "6 attempts fail, and the invoice is done at 22.5 s.",
                        (
                            "With a lower cap, the job finishes sooner after the bank is back. The trade-off "
                            "is that it calls the bank more often during the outage."
                        ),
                        (When(On("done", "J1")),),
                    ),
                ),
                Stop(8000),
            ),
            unit="s",
        ),
    ),
)

REDRIVE = story(
    "redrive",
    "Redrive",
    workers=(Habits("A", work_millis=500),),
    tasks=(Task(0, "resize", "photo 12"), Task(15_000, "mail", "welcome to Ada")),
    outages=(Outage("resize", 0, 18_000, "the archive is down"),),
    pokes=(Poke(20_000, "redrive", "J1"),),
    teaser_at=5000,
    lesson="redrive",
    exercise="dead_letters_and_redrive",
    watch=(
        "a dead letter isn't retried until an operator redrives it",
        "after the redrive, the job has a new set of attempts, starting with attempt 1 of 3",
        "the next token is J1:4, because reusing J1:1 would let a late report from the first attempt through",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        outside="the archive",
        teaser="How do you get a dead letter to run again?",
        setup=(
            "The archive is down, so a picture fails all three attempts and becomes a dead letter. Each "
            "attempt had its own token, starting with J1:1. An operator repairs the archive and redrives the "
            "job."
        ),
        question="Which token does the next worker get?",
        options=(
            Option("J1:1, a fresh start", "J1:1"),
            Option("J1:3, the last one again", "J1:3"),
            Option("J1:4, a new one", "J1:4"),
        ),
        premise=2,
        captions=(
            Caption(
                On("fail", "J1", 1),
                "The archive is down, so the first attempt fails.",
                "The token for this attempt was J1:1.",
            ),
            Caption(
                On("dead", "J1"),
                "The last attempt fails too.",
                "The job becomes a dead letter, so the queue won't retry it automatically.",
            ),
            Caption(
                On("done", "J2"),
                "Other jobs continue to run.",
                "The dead letter stays in the queue until an operator decides what to do with it.",
                about="J2 A J1",
            ),
            Caption(
                On("redrive", "J1"),
                "An operator redrives the job.",
                "The job goes back in line with a new set of three attempts.",
                about="J1 outside",
            ),
            Caption(
                On("lease", "J1", 4),
                "The attempt count starts over, but the tokens don't.",
                "Worker A gets the token J1:4, which no worker has had before.",
            ),
            Caption(
                On("done", "J1"),
                "The picture is stored.",
                "The queue would have rejected a late report with any older token.",
            ),
        ),
        answer=Answer(
            Which("token", On("lease", "J1", 4)),
            "J1:4, a token that no worker has had before.",
            (
                "A redrive resets the attempt count, but never reuses a token. Otherwise, the queue could "
                "mistake a zombie from before the redrive for the new worker."
            ),
            mark="token {}",
        ),
        knob=Knob(
            "attempts",
            "With {} attempts",
            "Allow {} attempt[s]",
            6,
            "Is a redrive still needed?",
            of_policy("max_attempts"),
            (
                Stop(3),
                Stop(
                    6,
                    (
                        Caption(
                            On("fail", "J1", 4),
                            "The job still has attempts left.",
                            "Its backoff has grown to 8 s.",
                            (Between(On("fail", "J1", 4), On("due", "J1", 4)),),
                        ),
                        Caption(
                            On("done", "J1"),
                            "The archive is back, and the retry succeeds.",
                            "The job never became a dead letter.",
                        ),
                        Caption(
                            On("refuse"),
                            "The queue rejects the operator's redrive.",
                            "Only a dead letter can be redriven.",
                        ),
                    ),
                    Answer(
                        Which("token", On("lease", "J1", nth=-1)),
                        "J1:5 is the token of the successful attempt, and no redrive was needed.",
                        (
                            "Retries are enough if the outage ends before the job runs out of attempts. You "
                            "only need a redrive after a longer outage."
                        ),
                    ),
                ),
            ),
        ),
    ),
)


def _copy_with_deadline(scenario: Story, at: int) -> Story:
    tasks = (replace(task, deadline_millis=task.deadline_millis and at - task.at) for task in scenario.tasks)
    return replace(scenario, tasks=tuple(tasks))


DEADLINE = story(
    "deadline",
    "The deadline",
    policy=RetryPolicy(max_attempts=5, base_backoff_millis=4000, max_backoff_millis=60_000),
    workers=(Habits("A", work_millis=2500), Habits("B", work_millis=9000, first_poll_at=4000)),
    tasks=(
        Task(0, "code", "for Ada", deadline_millis=6000),  # J1
        Task(3000, "code", "for Grace", deadline_millis=3000),  # J2
        Task(3500, "report", "this month", priority=5),  # J3
        Task(3600, "code", "for Linus", deadline_millis=2400),  # J4
    ),
    outages=(Outage("code", 0, 3000, "mail server says: try later"),),
    teaser_at=4500,
    lesson="dead_letters",
    exercise="dead_letters_and_redrive",
    watch=(
        (
            "a job that is still waiting at its deadline becomes a dead letter at that moment, even if nobody "
            "polls"
        ),
        "a failed job becomes a dead letter immediately if its retry would start too late",
        "a running job isn't interrupted, because a deadline only limits when an attempt can start",
    ),
    guide=Guide(
        Subject.RETRIES,
        follow=("J1", "J2", "J4"),
        lanes=jobs(1, 4),
        follow_as="code",
        outside="the mail server",
        teaser="Three login codes must start by 6 s. Which ones make it?",
        setup=(
            "Three jobs send login codes, each with a deadline at 6 s. The first fails at 2.5 s and has a 4 s "
            "backoff. At the deadline, the second is running, and the third is still waiting because a report "
            "overtook it."
        ),
        numbers=(Count(On("submit", ("J1", "J2", "J4"))), When(On("fail", "J1"))),
        question="How many of the login codes become dead letters?",
        options=(Option("None", 0), Option("1 code", 1), Option("2 codes", 2), Option("All 3", 3)),
        premise=1,
        captions=(
            Caption(
                On("lease", "J1"),
                "Worker A tries to send the first login code.",
                "Because of the deadline, no attempt can start at 6 s or later.",
            ),
            Caption(
                On("dead", "J1"),
                "The job fails, and immediately becomes a dead letter.",
                "Its retry would start after the deadline, so there's no point in waiting.",
            ),
            Caption(
                On("lease", "J2"),
                "Worker B starts the second login code in time.",
                "Both workers are busy now, so the third code has to wait.",
                about="J2 J4 workers J3",
            ),
            Caption(
                On("dead", "J4"),
                "At the deadline, the waiting job becomes a dead letter.",
                "The job that is already running isn't interrupted.",
                about="J4 J2 B",
            ),
            Caption(
                On("done", "J2"),
                "The second login code is sent, long after the deadline.",
                "A deadline only limits when an attempt can start.",
            ),
        ),
        answer=Answer(
            Count(On("dead")),
            "2 codes become dead letters, but the running job finishes.",
            (
                "The queue gives up on a job as soon as the job can't start in time. A deadline never "
                "interrupts a running attempt."
            ),
            mark="{} dead letter[s]",
        ),
        knob=Knob(
            "deadline",
            "With a deadline at {}",
            "Move the deadline to {}",
            20_000,
            "Does any job still become a dead letter?",
            _copy_with_deadline,
            (
                Stop(6000),
                Stop(
                    20_000,
                    (
                        Caption(
                            On("fail"),
                            "The first login code fails, and backs off.",
                            "This time, its retry can start before the deadline.",
                        ),
                        Caption(
                            On("lease", "J4"),
                            "The third login code gets a worker.",
                            "It had to wait until the report was done.",
                        ),
                        Caption(
                            On("done", "J1"),
                            "The first login code is sent at 11 s.",
                            "The user has been waiting for it all this time.",
                            (When(On("done", "J1")),),
                        ),
                    ),
                    Answer(
                        Count(On("dead")),
                        "0 codes become dead letters, but they arrive late.",
                        (
                            "Set the deadline to the time when a job stops being useful. A login code isn't "
                            "worth sending once the user has given up."
                        ),
                    ),
                ),
            ),
            unit="s",
        ),
    ),
)

JITTER = story(
    "jitter",
    "Jitter",
    policy=RetryPolicy(max_attempts=5, base_backoff_millis=8000, max_backoff_millis=8000),
    workers=tuple(Habits(name, work_millis=1000, poll_millis=500) for name in "ABCDEF"),
    tasks=(Task(0, "payment", times=6),),
    outages=(Outage("payment", 0, 2500, "connection reset"),),
    options=ScenarioOptions(jitter=Jitter.full(seed=4)),
    teaser_at=3500,
    lesson="backoff_and_jitter",
    exercise="your_queue_grows",
    watch=(
        "the delays are spread out: the shortest is below 1 s, and the longest is above 6 s",
        (
            "each random delay depends only on the seed, the job and the attempt, so a replay gives the same "
            "delays"
        ),
        "no delay exceeds the cap of 8 s",
    ),
    guide=Guide(
        Subject.RETRIES,
        follow=jobs(1, 6),
        outside="the bank",
        teaser="Six jobs fail together. How many retry together?",
        beside="no_jitter",
        labels=("With jitter", "Without jitter"),
        setup=(
            "Six workers call the bank at the same time, and all six payments fail. The backoff is 8 s, but "
            "with jitter, each job waits for only a random part of that time. The lower queue has no jitter."
        ),
        question="With jitter, what is the largest number of retries that run at the same time?",
        options=(Option("2 retries", 2), Option("4 retries", 4), Option("All 6", 6)),
        premise=1,
        captions=(
            Caption(
                On("lease", "J6", 1),
                "Six payments reach the bank at the same time.",
                "Each payment has its own worker.",
                about="jobs workers outside",
            ),
            Caption(
                On("fail", "J6", 1),
                "All the payments fail together.",
                (
                    "In the upper queue, each job gets a random delay. In the lower queue, they all get the "
                    "same delay."
                ),
                about="jobs workers outside",
            ),
            Caption(
                On("due", "J1"),
                "The first retry is ready after only 0.7 s.",
                "The other jobs have longer delays, all below the cap.",
                (Between(On("fail", "J1"), On("due", "J1")),),
                about="J1 jobs",
            ),
            Caption(
                On("lease", "J6", 2),
                "Two retries happen to start together.",
                "The bank never has to handle more retries than this at the same time.",
                (Overlap(On("lease", attempt=2)),),
                about="J6 J3 C D outside",
            ),
            Caption(
                On("done", "J5"),
                "The last payment is done.",
                "This job got the longest random delay, 6.4 s.",
                (Between(On("fail", "J5"), On("due", "J5")),),
            ),
            Caption(
                On("lease", "J6", 2, twin=True),
                "Without jitter, all six retries start at the same time.",
                "The bank gets the same burst of calls as before.",
                about="jobs workers outside",
            ),
        ),
        answer=Answer(
            Overlap(On("lease", attempt=2)),
            "2 retries run at the same time, instead of all 6.",
            (
                "Without jitter, jobs that fail together also retry together, which could overload the bank "
                "again. Jitter spreads the retries out."
            ),
            mark="{} at a time",
        ),
        knob=Knob(
            "backoff",
            "With a backoff of {}",
            "Make the backoff {}",
            2000,
            "Does jitter still spread the retries?",
            of_policy("base_backoff_millis", "max_backoff_millis"),
            (
                Stop(
                    2000,
                    (
                        Caption(
                            On("fail", "J6", 1),
                            "All the payments fail together.",
                            "This time, jitter can spread the retries over only 2 s.",
                            about="jobs workers outside",
                        ),
                        Caption(
                            On("lease", "J2", 2),
                            "Four retries are calling the bank at the same time.",
                            "Each call takes a second, and the next retries start before it ends.",
                            (Overlap(On("lease", attempt=2)),),
                            about="jobs workers outside",
                        ),
                        Caption(
                            On("lease", "J6", 2, twin=True),
                            "Without jitter, all six retries run at the same time.",
                            "The jobs failed together, and they all got the same delay.",
                            about="jobs workers outside",
                        ),
                    ),
                    Answer(
                        Overlap(On("lease", attempt=2)),
                        "4 retries run at the same time, because the backoff is short.",
                        (
                            "Jitter can only spread the retries over the length of the backoff. So the backoff "
                            "must be much longer than one attempt."
                        ),
                    ),
                ),
                Stop(8000),
            ),
            unit="s",
        ),
    ),
)

NO_JITTER = replace(
    JITTER, name="no_jitter", title="No jitter", options=ScenarioOptions(), watch=(), guide=None
)
"""The jitter story without jitter, which the board plays below it for comparison."""


def _copy_with_outage_end(scenario: Story, ends_at: int) -> Story:
    return replace(scenario, outages=(replace(scenario.outages[0], ends_at=ends_at),))


_STORM_TASKS = (
    Task(0, "payment", "of the first moment", times=10),  # J1 to J10
    Task(1500, "payment", "new", times=8, every_millis=1000),  # J11 to J18
)
_STORM_POLICY = RetryPolicy(max_attempts=20, base_backoff_millis=500, max_backoff_millis=500)
_STORM_WORKERS = (Habits("A", poll_millis=250), Habits("B", poll_millis=250))
_STORM_OUTAGE = (Outage("payment", 0, 10_000, "the bank does not answer"),)
_STORM_LENGTHS = {"payment": 1000}

RETRY_STORM = story(
    "retry_storm",
    "Retry storm",
    policy=_STORM_POLICY,
    workers=_STORM_WORKERS,
    tasks=_STORM_TASKS,
    outages=_STORM_OUTAGE,
    work_millis=_STORM_LENGTHS,
    teaser_at=9000,
    lesson="capacity_and_overload",
    exercise="your_queue_grows",
    watch=(
        "retries get in line ahead of newer payments, so each new payment waits longer for its first attempt",
        "the first new payment waits 4.5 s for its first attempt, and the last one waits 7.5 s",
        "18 attempts are made during the outage, and all of them fail",
    ),
    guide=Guide(
        Subject.RETRIES,
        follow=jobs(11, 18),
        follow_as="new",
        crowd_as="old",
        outside="the bank",
        beside="retry_storm_budget",
        teaser="The bank is down. Do retries crowd out new jobs?",
        labels=("Without a budget", "With a retry budget"),
        setup=(
            "The bank is down for ten seconds, so ten payments keep failing and being retried. Meanwhile, a "
            "new payment arrives every second. The question is about the upper queue, which doesn't limit its "
            "retries."
        ),
        question="The first new payment waits 4.5 s for a worker. How long does the last one wait?",
        numbers=(wait("J11"),),
        options=(Option("Less", "less"), Option("The same", "same"), Option("Longer", "more")),
        premise=2,
        captions=(
            Caption(
                On("lease", "J1", 1),
                "The bank is down.",
                "Every attempt takes a second and fails.",
                about="outside J1 A",
            ),
            Caption(
                On("submit", "J11"),
                "A new payment arrives.",
                "Eight jobs are ahead of it.",
                (Ahead(On("submit", "J11")),),
                about="J11 jobs",
            ),
            Caption(
                On("lease", "J11", 1),
                "The new payment gets a worker after 4.5 s.",
                "It will fail too, and will need a retry like the others.",
                (wait("J11"),),
            ),
            Caption(
                On("lease", "J6", 2),
                "Both workers are busy with retries, while five new payments wait.",
                "Every failed job rejoins the line, so the line keeps growing.",
                (InLine(jobs(13, 18), On("lease", "J6", 2)),),
                about="workers retries followed",
            ),
            Caption(
                On("done"),
                "The bank is back, but the storm isn't over.",
                "The retries that piled up are still in line.",
                about="retries outside",
            ),
            Caption(
                On("lease", "J18", 1),
                "The last new payment starts after 7.5 s.",
                (
                    "The bank has been up for six seconds. In the lower queue, a retry budget lets new jobs "
                    "overtake the retries."
                ),
                (wait("J18"), Between(On("done"), On("lease", "J18", 1))),
                about="J18 workers outside",
            ),
        ),
        answer=Answer(
            wait("J18"),
            "Longer: 7.5 s, although the bank is back by then.",
            (
                "Each of the 18 failures put a job back in line. A retry budget cuts this waiting time to 3.5 "
                "s, by making the retries wait instead."
            ),
            numbers=(Count(On("fail")), wait("J18", twin=True)),
            decided_by=(Compared(wait("J18"), wait("J11")),),
            mark="the last new payment waits {}",
            compared_mark="the first: {}",
            lead="Longer",
        ),
        knob=Knob(
            "outage",
            "With an outage of {}",
            "Make the outage {}",
            3000,
            "Is there still a storm?",
            _copy_with_outage_end,
            (
                Stop(
                    3000,
                    (
                        Caption(
                            On("done"),
                            "The bank is back after only four failures.",
                            "Only a few retries have joined the line.",
                            (Count(On("fail")),),
                            about="outside retries",
                        ),
                        Caption(
                            On("lease", "J11", 1),
                            "The first new payment still waits 4.5 s.",
                            "It's in line behind the original payments and their retries.",
                            (wait("J11"),),
                        ),
                        Caption(
                            On("lease", "J18", 1),
                            "The last new payment waits only 1.5 s.",
                            "The workers are catching up.",
                            (wait("J18"),),
                        ),
                    ),
                    Answer(
                        wait("J18"),
                        "Less: 1.5 s, because the line shrinks instead of growing.",
                        (
                            "A short outage causes only a few retries, so the workers soon catch up. A retry "
                            "budget makes little difference here."
                        ),
                        lead="Less",
                    ),
                ),
                Stop(10_000),
            ),
            unit="s",
        ),
    ),
)

RETRY_STORM_BUDGET = story(
    "retry_storm_budget",
    "Retry storm with a budget",
    policy=_STORM_POLICY,
    workers=_STORM_WORKERS,
    tasks=_STORM_TASKS,
    outages=_STORM_OUTAGE,
    work_millis=_STORM_LENGTHS,
    options=ScenarioOptions(retry_budget=RetryBudget(percent=20, floor=1)),
    teaser_at=9000,
    lesson="capacity_and_overload",
    exercise="your_queue_grows",
    watch=(
        (
            "one worker is always free for first attempts, so the last new payment waits 3.5 s, just like the "
            "first one"
        ),
        "the trade-off: retries run one at a time, so the last payment is done at 23 s instead of 18 s",
        "a retry that exceeds the budget is held back (`budget`), but the budget never makes it a dead letter",
        (
            "a crashed worker doesn't use up the budget for good, because its retry stops counting when the "
            "lease expires"
        ),
    ),
    guide=Guide(
        Subject.RETRIES,
        follow=jobs(11, 18),
        lanes=WORKERS,
        follow_as="new",
        outside="the bank",
        beside="retry_storm",
        under="retry_storm",
        labels=("With a retry budget", "Without a budget"),
        setup=(
            "The bank is down for ten seconds. Two workers keep retrying ten failed payments, while new "
            "payments arrive. The upper queue has a retry budget, so it runs only one retry at a time. The "
            "lower queue has no budget."
        ),
        question="Which queue finishes all its payments first?",
        options=(
            Option("The one with the budget", "less"),
            Option("Both together", "same"),
            Option("The one without", "more"),
        ),
        premise=1,
        captions=(
            Caption(
                On("submit", "J11"),
                "A new payment arrives during the outage.",
                "So far, both queues behave the same way.",
                about="J11 outside",
            ),
            Caption(
                On("lease", "J11", 1),
                "One retry is running, so the budget is used up.",
                "In the upper queue, worker B skips the other retries and gets the new payment.",
                about="J11 workers retries",
            ),
            Caption(
                On("done"),
                "The bank is back.",
                (
                    "Three new payments haven't started yet in the upper queue, compared with five in the "
                    "lower queue."
                ),
                (InLine(jobs(16, 18), On("done")), InLine(jobs(14, 18), On("done", twin=True))),
                about="followed outside",
            ),
            Caption(
                On("lease", "J18", 1),
                "The last new payment starts after 3.5 s.",
                "In the lower queue, the same payment will wait 7.5 s.",
                (wait("J18"), wait("J18", twin=True)),
                about="J18 workers",
            ),
            Caption(
                On("empty"),
                "A worker is idle while retries are waiting.",
                "That's the trade-off: the budget allows only one retry at a time.",
                about="retries workers",
            ),
            Caption(
                On("done", "J14"),
                "The last retry is done.",
                "The lower queue finished at 18 s.",
                (When(On("done", nth=-1, twin=True)),),
            ),
        ),
        answer=Answer(
            Between(On("done", nth=-1, twin=True), On("done", nth=-1)),
            "The one without finishes first, and the other takes 5 s longer.",
            (
                "A retry budget helps new jobs by making retries wait. The last new payment waits 3.5 s "
                "instead of 7.5 s."
            ),
            numbers=(wait("J18"), wait("J18", twin=True)),
            decided_by=(Compared(When(On("done", nth=-1)), When(On("done", nth=-1, twin=True))),),
            mark="finishes {} later",
            line="the last payment is done",
            lead="The one without",
        ),
    ),
)

STORIES = (BACKOFF, JITTER, RETRY_STORM, RETRY_STORM_BUDGET, DEADLINE, REDRIVE)
