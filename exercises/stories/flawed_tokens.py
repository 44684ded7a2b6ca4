"""Flawed queues that get tokens, backoff or redrives wrong, or have a race condition.

A story is a simulation that the board plays, with a guide: a question, captions and an answer. Times are in
milliseconds. Jobs get the ids J1, J2, ... in the order in which they're submitted, so changing a `Task` can
shift the ids in the captions.

    Habits      a simulated worker; its `mishap` is what goes wrong for it
    Flaw        the flawed queue, the class with its wrong method, and the guarantee (`lamp`) that breaks
    like        the story whose workers, jobs and settings this one takes over
    On          selects events, such as "lease" (a delivery), "effect" (the work is done) or "done" (a success)
    measure     computes a value from the events: `When`, `Between`, `Count`, `Which` and the like
    Caption     a bold claim and a sentence, shown at an event
    about       what is highlighted: "J1 A outside" is job J1, worker A, and the guide's `outside`
    Option      a guess; it's right if its value is the `Answer`'s `decided_by`, by default its first measure
    mark, lead  the answer's label in the last picture ("[s]" is a plural), and its first words, shown large
    Knob        the one setting that a reader can vary afterwards; `turn` puts a value into the story
    Stop        one value of a knob, with its own texts; the story's own value needs none
    twin        selects the events of the correct queue, which plays the same story beside the flawed one
    is_crack    marks the caption at which the two queues diverge
    switch      the label of the switch that leads here from the end of the story named in `under`

tests/stories/test_guides.py plays each story, and fails if a number in the guide is neither a setting nor
the value of a measure beside it (`numbers`). `guide.py` and `Scenario` describe the other fields.
"""

from exercises.stories import failures, leases
from exercises.stories.guide import (
    WORKERS,
    Answer,
    Caption,
    Guide,
    Knob,
    Option,
    Reference,
    Stop,
    Subject,
    jobs,
)
from exercises.stories.knobs import of_workers
from exercises.stories.measures import Between, Count, On, When, Which
from exercises.stories.story import story
from jobqueue.simulation import flawed as queues
from jobqueue.simulation.flawed.tokens import GAP_MILLIS
from jobqueue.simulation.scenario import Flaw, Habits, Outage, Task

BELIEVES_ANYBODY = story(
    "flawed_by_id",
    "Complete by id",
    like=leases.ZOMBIE,
    flaw=Flaw(
        queue=queues.BelievesAnybody,
        changed=queues.BelievesAnybody.lifecycle,
        breaks="the zombie completes the job while B holds it, and then B completes it again",
        lamp="current_lease",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="zombie",
        switch="Don't check the token",
        setup=(
            "Worker A freezes, so its job goes to worker B. Then A wakes up, and both workers report success. "
            "The flawed queue finds the job by its id, and checks nothing else."
        ),
        question="Whose report does the flawed queue accept?",
        options=(
            Option("Only A's", value=(1, 0)),
            Option("Only B's", value=(0, 1)),
            Option("Both", value=(1, 1)),
        ),
        premise=2,
        captions=(
            Caption(On("freeze", "J1"), "Worker A freezes while it holds the job.", "Its token is J1:1."),
            Caption(
                On("lease", "J1", attempt=2),
                "A's lease has expired, so B gets the job.",
                "The queue should now accept only B's token, J1:2.",
                about="J1 B A",
            ),
            Caption(
                On("done", "J1", attempt=1),
                "A, now a zombie, completes the job that B holds.",
                "This queue never checks the token, so it accepts A's old one.",
                is_crack=True,
                about="A J1 B",
            ),
            Caption(
                On("done", "J1", attempt=2),
                "Worker B completes the job again.",
                "The job had already succeeded, but the queue doesn't check that either.",
            ),
        ),
        answer=Answer(
            Count(On("done", "J1")),
            "Both: the queue accepts 2 reports, so one job succeeds twice.",
            (
                "A job's id doesn't tell the queue which worker holds the job. The queue needs the token to "
                "tell a zombie from the current worker."
            ),
            decided_by=(Count(On("done", "J1", attempt=1)), Count(On("done", "J1", attempt=2))),
            mark="{} report[s] accepted",
            lead="Both",
        ),
    ),
)

BELIEVES_WHILE_RUNNING = story(
    "flawed_by_status",
    "Complete while RUNNING",
    like=leases.ZOMBIE,
    flaw=Flaw(
        queue=queues.BelievesWhileRunning,
        changed=queues.BelievesWhileRunning.lifecycle,
        breaks=(
            "the queue accepts the zombie's report, and then rejects the report from the worker that held the "
            "lease"
        ),
        lamp="current_lease",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="zombie",
        switch="Only check that the job is running",
        setup=(
            "Worker A freezes, so its job goes to worker B. Then A wakes up and reports, and B reports a "
            "little later. The flawed queue accepts any report as long as the job is running."
        ),
        question="Whose report does the flawed queue accept?",
        options=(
            Option("Only A's", value=(1, 0)),
            Option("Only B's", value=(0, 1)),
            Option("Both", value=(1, 1)),
        ),
        premise=2,
        captions=(
            Caption(
                On("expire", "J1"),
                "Worker A is frozen, and its lease expires.",
                "The job isn't running at the moment, so the queue would reject a report from A.",
            ),
            Caption(
                On("lease", "J1", attempt=2),
                "Worker B gets the job, so it's running again.",
                "The job has the same status as when A held it.",
                about="J1 B A",
            ),
            Caption(
                On("done", "J1"),
                "The queue accepts the report from A, the zombie.",
                "The job is running, and the queue doesn't check which worker holds the lease.",
                is_crack=True,
                about="A J1 B",
            ),
            Caption(
                On("refuse", "J1"),
                "The queue rejects B's report.",
                "B had the valid lease, but A has already completed the job.",
            ),
        ),
        answer=Answer(
            Count(On("done", "J1")),
            "Only A's: the queue accepts 1 report, and it's from the zombie.",
            (
                "The status only shows that some worker holds the job. The correct queue compares tokens to "
                "check which worker it is."
            ),
            decided_by=(Count(On("done", "J1", attempt=1)), Count(On("done", "J1", attempt=2))),
            mark="{} report[s] accepted",
            lead="Only A's",
        ),
    ),
)

COUNTS_TOKENS_ANEW = story(
    "flawed_token_reset",
    "The same token again",
    like=leases.ZOMBIE,
    flaw=Flaw(
        queue=queues.CountsTokensAnew,
        changed=queues.CountsTokensAnew.lifecycle,
        breaks="B gets the same token that A still has, so the queue accepts the zombie's report",
        lamp="new_tokens",
    ),
    watch=("the queue records the report as B's, although it came from A",),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="zombie",
        switch="Restart the tokens at each retry",
        setup=(
            "Worker A freezes, so its job goes to worker B. Then A reports at 35 s, and B reports at 41 s. The "
            "flawed queue checks every token, but it restarts the token numbers at each retry."
        ),
        numbers=(When(On("effect", "J1", attempt=1)), When(On("effect", "J1", attempt=2))),
        question="Which report does the flawed queue reject?",
        options=(
            Option("A's, at 35 s", value=35_000),
            Option("B's, at 41 s", value=41_000),
            Option("Neither", value=None),
        ),
        premise=1,
        captions=(
            Caption(
                On("freeze", "J1"), "Worker A freezes while it holds the job.", "It keeps its token, J1:1."
            ),
            Caption(
                On("lease", "J1", attempt=2),
                "Worker B gets the same token that A still has.",
                "The token numbers started over, so the queue can't tell the workers apart.",
                is_crack=True,
                about="J1 B A",
            ),
            Caption(
                On("done", "J1"),
                "The queue accepts A's report, because the token matches.",
                "It even records the report as coming from B.",
                about="A J1 B",
            ),
            Caption(
                On("refuse", "J1"),
                "The queue rejects B's own report.",
                "The job has already succeeded. The log wrongly shows this report as coming from A.",
            ),
        ),
        answer=Answer(
            When(On("refuse", "J1")),
            "B's, at 41 s, although B was the worker that held the lease.",
            (
                "Checking tokens only helps if the queue never reuses a token. The correct queue gives B the "
                "new token J1:2."
            ),
            mark="rejects a report at {}",
            lead="B's, at 41 s",
        ),
    ),
)

DOUBLES_TOO_EARLY = story(
    "flawed_backoff",
    "Doubled too early",
    like=failures.BACKOFF,
    flaw=Flaw(
        queue=queues.DoublesTooEarly,
        changed=queues.DoublesTooEarly.lifecycle,
        breaks="every backoff is twice as long as the policy says, from the first one on",
        lamp="rests",
    ),
    guide=Guide(
        Subject.RETRIES,
        follow=("J1",),
        outside="the bank",
        under="backoff",
        switch="Double before the first retry",
        setup=(
            "The bank is down, so an invoice keeps failing. The retry policy says to start with a backoff of 1 "
            "s, and to double it after each further failure. The flawed queue doubles the backoff once for "
            "every attempt so far."
        ),
        question="How long is the first backoff in the flawed queue?",
        options=(Option("1 s", value=1000), Option("2 s", value=2000), Option("4 s", value=4000)),
        premise=1,
        captions=(
            Caption(
                On("lease", "J1", attempt=1),
                "The first attempt starts.",
                "The attempt count has already gone up, although nothing has failed yet.",
            ),
            Caption(
                On("fail", "J1", attempt=1),
                "The first backoff is already doubled.",
                "The job waits 2 s, although the policy says 1 s.",
                numbers=(Between(On("fail", "J1", attempt=1), On("due", "J1", attempt=1)),),
                is_crack=True,
            ),
            Caption(
                On("fail", "J1", attempt=2),
                "The next backoff is too long as well: 4 s instead of 2 s.",
                "This queue always doubles the backoff once too often.",
                numbers=(
                    Between(On("fail", "J1", attempt=2), On("due", "J1", attempt=2)),
                    Between(On("fail", "J1", attempt=2, twin=True), On("due", "J1", attempt=2, twin=True)),
                ),
            ),
            Caption(
                On("fail", "J1", attempt=4),
                "At the cap, both queues wait 8 s.",
                "A test that only checks later retries would miss the bug.",
                numbers=(Between(On("fail", "J1", attempt=4), On("due", "J1", attempt=4)),),
            ),
        ),
        answer=Answer(
            Between(On("fail", "J1", attempt=1), On("due", "J1", attempt=1)),
            "2 s, which is twice what the policy says.",
            (
                "The first backoff must equal the base value. Doubling starts with the second failure, so the "
                "exponent is the attempt number minus one."
            ),
            mark="the first backoff is {}",
        ),
    ),
)

NO_CAP = story(
    "flawed_no_cap",
    "No cap",
    like=failures.BACKOFF,
    flaw=Flaw(
        queue=queues.NoCap,
        changed=queues.NoCap.lifecycle,
        breaks="after a long outage, jobs back off for hours, although the service is working again",
        lamp="rests",
    ),
    guide=Guide(
        Subject.RETRIES,
        follow=("J1",),
        outside="the bank",
        under="backoff",
        switch="Ignore the cap",
        setup=(
            "The bank is down for 20 s, so an invoice keeps failing. Its backoff starts at 1 s and doubles "
            "each time. The policy has a cap of 8 s, which the flawed queue ignores."
        ),
        question="When does the invoice go through?",
        options=(
            Option("At 21 s", value=21_000),
            Option("At 26 s", value=26_000),
            Option("At 34 s", value=34_000),
            Option("At 66 s", value=66_000),
        ),
        premise=1,
        captions=(
            Caption(
                On("fail", "J1", attempt=1),
                "The first backoff is 1 s.",
                "Until the backoff reaches the cap, both queues behave the same way.",
            ),
            Caption(
                On("fail", "J1", attempt=4),
                "The backoff reaches the cap.",
                "It should stay at 8 s from now on.",
                numbers=(Between(On("fail", "J1", attempt=4), On("due", "J1", attempt=4)),),
            ),
            Caption(
                On("fail", "J1", attempt=5),
                "The backoff doubles to 16 s, which exceeds the cap.",
                "The bank will be back soon, but the job will still be backing off.",
                numbers=(Between(On("fail", "J1", attempt=5), On("due", "J1", attempt=5)),),
                is_crack=True,
            ),
            Caption(
                On("done", "J1"),
                "The invoice finally goes through.",
                "The correct queue finished it at 26 s.",
                numbers=(When(On("done", "J1", twin=True)),),
            ),
        ),
        answer=Answer(
            When(On("done", "J1")),
            "34 s, although the bank was back at 20 s.",
            (
                "Without a cap, the backoff grows to about the length of the outage. After a long outage, jobs "
                "can wait for hours while everything is working again."
            ),
            mark="goes through at {}",
        ),
    ),
)

JITTER_ON_TOP = story(
    "flawed_jitter",
    "Jitter on top",
    like=failures.JITTER,
    flaw=Flaw(
        queue=queues.JitterOnTop,
        changed=queues.JitterOnTop.lifecycle,
        breaks="every job waits at least the full backoff, and a delay can be up to twice the cap",
        lamp="rests",
    ),
    guide=Guide(
        Subject.RETRIES,
        follow=jobs(1, 6),
        reference=Reference("the cap: 8 s after the failure", after=On("fail", "J5"), millis=8000),
        outside="the bank",
        under="jitter",
        switch="Add the jitter to the backoff",
        setup=(
            "Six payments fail together. Their backoff is 8 s, which is also the cap. Jitter picks a random "
            "part of that time for each job. The flawed queue adds this random delay to the full backoff."
        ),
        question="What is the longest delay that a payment gets?",
        options=(
            Option("About 6 s", value=6000),
            Option("Exactly 8 s", value=8000),
            Option("About 14 s", value=14_431),
            Option("About 48 s", value=48_000),
        ),
        premise=1,
        captions=(
            Caption(
                On("lease", "J6", attempt=1),
                "Six payments call the bank.",
                "All of these calls are about to fail.",
                about="jobs workers outside",
            ),
            Caption(
                On("fail", "J1"),
                "The queue adds the random delay to the full backoff.",
                "J1 will wait 8.7 s. It should wait only for its random delay, 0.7 s.",
                numbers=(
                    Between(On("fail", "J1"), On("due", "J1")),
                    Between(On("fail", "J1", twin=True), On("due", "J1", twin=True)),
                ),
                is_crack=True,
            ),
            Caption(
                On("due", "J1"),
                "The first retry is finally ready.",
                "The correct queue has already finished all six payments.",
                numbers=(Count(On("done", twin=True), by=On("due", "J1")),),
                about="J1 done",
            ),
            Caption(
                On("lease", "J5", attempt=2),
                "The last retry starts.",
                "The retries are spread out, but every delay was longer than the cap.",
            ),
        ),
        answer=Answer(
            Between(On("fail", "J5"), On("due", "J5")),
            "14.4 s, although the cap is 8 s.",
            (
                "Jitter should pick a delay that is no longer than the backoff. If you add the random delay to "
                "the backoff, a job can wait almost twice as long as the cap."
            ),
            mark="J5 waits {}",
        ),
    ),
)

KEEPS_ATTEMPTS = story(
    "flawed_redrive_attempts",
    "Redriven with no attempts",
    like=failures.REDRIVE,
    outages=(Outage(type="resize", begins_at=0, ends_at=21_000, error="the archive is down"),),
    flaw=Flaw(
        queue=queues.KeepsAttempts,
        changed=queues.KeepsAttempts.lifecycle,
        breaks="the redriven job becomes a dead letter again before any worker gets it",
        lamp="attempts_count",
    ),
    guide=Guide(
        Subject.RETRIES,
        follow=("J1",),
        outside="the archive",
        under="redrive",
        switch="Keep the old attempt count",
        setup=(
            "A picture fails all three attempts and becomes a dead letter. An operator redrives it. The flawed "
            "queue puts the job back in line, but doesn't reset its attempt count."
        ),
        question="How many more times is the job delivered?",
        options=(Option("Not once", value=0), Option("Once", value=1), Option("3 times", value=3)),
        premise=2,
        captions=(
            Caption(On("fail", "J1", attempt=1), "The archive is down.", "Each failure uses up an attempt."),
            Caption(
                On("dead", "J1"), "The job has no attempts left.", "Both queues make the job a dead letter."
            ),
            Caption(
                On("redrive", "J1"),
                "The redrive keeps the old attempt count.",
                "The job is back in line with no attempts left. It should have three new attempts.",
                is_crack=True,
            ),
            Caption(
                On("dead", "J1", nth=2),
                "The job becomes a dead letter again without running.",
                "The correct queue delivers the job, which will succeed at 22 s.",
                numbers=(When(On("done", "J1", twin=True)),),
            ),
        ),
        answer=Answer(
            Count(On("lease", "J1"), after=On("redrive")),
            "0 deliveries, so the redrive has no effect.",
            (
                "This dead letter has used up its attempts. A redrive must reset the attempt count, or the job "
                "immediately becomes a dead letter again."
            ),
            mark="delivered {} time[s] after the redrive",
        ),
    ),
)

COUNTS_TOKENS_ANEW_AFTER_REDRIVE = story(
    "flawed_redrive_token",
    "Redriven with the old token",
    like=failures.REDRIVE,
    flaw=Flaw(
        queue=queues.CountsTokensAnewAfterRedrive,
        changed=queues.CountsTokensAnewAfterRedrive.lifecycle,
        breaks="a zombie from before the redrive holds a token that is valid again",
        lamp="new_tokens",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        outside="the archive",
        under="redrive",
        switch="Restart the tokens too",
        setup=(
            "A picture fails three times and becomes a dead letter. An operator redrives it, and the flawed "
            "queue resets all of the job's counters. The next attempt succeeds."
        ),
        question="Does any token get used twice?",
        options=(
            Option("Yes, the first one", value="J1:1"),
            Option("Yes, the latest one", value="J1:3"),
            Option("No, each is new", value="J1:4"),
        ),
        premise=2,
        captions=(
            Caption(
                On("lease", "J1", attempt=1),
                "The first delivery has the token J1:1.",
                "If the worker froze now, it would still have this token when it woke up.",
            ),
            Caption(On("dead", "J1"), "The job becomes a dead letter.", "Its latest token was J1:3."),
            Caption(
                On("lease", "J1", attempt=4),
                "The token J1:1 is valid again.",
                "The redrive reset the token numbers. The correct queue continues with J1:4.",
                is_crack=True,
            ),
            Caption(
                On("done", "J1"),
                "The job succeeds, but only by luck.",
                "No zombie held the old token this time, so nothing looks wrong.",
            ),
        ),
        answer=Answer(
            Count(On("lease", token="J1:1")),  # noqa: S106 - a lease token
            "Yes, the first one: 2 deliveries have the token J1:1.",
            (
                "A zombie from before the redrive could have completed the new attempt. A redrive must reset "
                "the attempt count, but never the token numbers."
            ),
            decided_by=(Which("token", On("lease", "J1", attempt=4)),),
            mark="token J1:1 is used {} time[s]",
            lead="Yes",
        ),
    ),
)


CHECKS_THEN_ACTS = story(
    "flawed_check_then_act",
    "Check, then act",
    workers=(
        Habits("A", work_millis=3000, first_poll_at=1000),
        Habits("B", work_millis=3500, first_poll_at=1005),
    ),
    tasks=(
        Task(at=0, type="mail", payload="invoice of May"),
        Task(at=0, type="mail", payload="welcome to Ada"),
    ),
    teaser_at=1000,
    lesson="exactly_one_worker",
    exercise="your_own_queue",
    flaw=Flaw(
        queue=queues.ChecksThenActs,
        changed=queues.ChecksThenActs,
        breaks=(
            "if a worker polls after another has found a job but before it has claimed it, both get the job, "
            "and the work is done twice"
        ),
        lamp="one_worker",
        method="_hand_out",
    ),
    watch=(
        (
            "at 1.0 s, the board says that J2 is next, but B gets J1, because B's poll found J1 before A "
            "claimed it"
        ),
        "a new token doesn't help: one of the two reports is rejected, but the email has been sent twice",
    ),
    guide=Guide(
        Subject.EFFECTS,
        follow=("J1", "J2"),
        lanes=WORKERS,
        outside="the customer",
        teaser="Can two workers get one job?",
        setup=(
            "Two emails are waiting, and worker B polls 5 ms after worker A. The flawed queue finds the next "
            "job and claims it a little later, without holding a lock. Its tokens work correctly."
        ),
        numbers=(Count(On("submit")), Between(On("lease", worker="A"), On("lease", worker="B"))),
        question="How many emails are sent in total?",
        options=(
            Option("1 email", value=1),
            Option("2 emails", value=2),
            Option("3 emails", value=3),
            Option("4 emails", value=4),
        ),
        captions=(
            Caption(
                On("lease", "J1", attempt=2),
                "Workers A and B both poll, and find the same email.",
                "Neither worker has claimed the job yet.",
                about="J1 A B",
                before_millis=GAP_MILLIS,
            ),
            Caption(
                On("lease", "J1", attempt=1),
                "Worker A claims the first email.",
                "But B's poll has already found the same job.",
                about="J1 A B",
            ),
            Caption(
                On("lease", "J1", attempt=2),
                "Worker B claims the same email.",
                "B found the job before A claimed it. Finding and claiming a job must be one atomic step.",
                is_crack=True,
                about="J1 B A",
            ),
            Caption(
                On("refuse", "J1"),
                "Worker A sends the email, but its report is rejected.",
                "B's token has replaced A's, but the customer already has the email.",
            ),
            Caption(
                On("done", "J1"),
                "Worker B sends the same email again.",
                "This duplicate happened without a crash or an expired lease.",
            ),
            Caption(
                On("done", "J2"),
                "The second email is sent last.",
                "In the correct queue, each worker got one email and sent it once.",
                about="J2 workers outside",
            ),
        ),
        answer=Answer(
            Count(On("effect")),
            "3 emails are sent for 2 jobs.",
            (
                "This is a race condition: both workers found J1 before either had claimed it. A token lets "
                "the queue reject a report, but it takes a lock to prevent the double delivery."
            ),
            numbers=(Count(On("submit")),),
            mark="{} email[s]",
        ),
        knob=Knob(
            name="start",
            setting="With B's first poll at {}",
            invitation="Let B poll at {}",
            suggested=1020,
            question="Is the race still there?",
            turn=of_workers("first_poll_at", only="B"),
            stops=(
                Stop(1005),
                Stop(
                    1020,
                    captions=(
                        Caption(
                            On("lease", "J1"),
                            "Worker A claims the first email.",
                            "Worker B hasn't polled yet.",
                            about="J1 A B",
                        ),
                        Caption(
                            On("lease", "J2"),
                            "Worker B polls, and finds the second email.",
                            "A had already claimed the first email when B's poll began.",
                            about="J2 B",
                            before_millis=GAP_MILLIS,
                        ),
                        Caption(
                            On("done", "J2"),
                            "Each email is sent once.",
                            "Both queues behaved the same way.",
                            about="jobs workers outside",
                        ),
                    ),
                    answer=Answer(
                        Count(On("effect")),
                        "2 emails are sent, but the bug is still there.",
                        (
                            "A race condition only causes trouble when the timing is unlucky. That's why such "
                            "code can pass its tests and still fail in production."
                        ),
                    ),
                ),
            ),
            unit="s",
            title="B's first poll",
        ),
    ),
)

STORIES = (
    BELIEVES_ANYBODY,
    BELIEVES_WHILE_RUNNING,
    COUNTS_TOKENS_ANEW,
    DOUBLES_TOO_EARLY,
    NO_CAP,
    JITTER_ON_TOP,
    KEEPS_ATTEMPTS,
    COUNTS_TOKENS_ANEW_AFTER_REDRIVE,
    CHECKS_THEN_ACTS,
)
