"""Flawed queues that get tokens, backoff or redrives wrong, or have a race condition.

A story is a simulation that the board plays, with a guide: a question, captions and an answer. Times are in
milliseconds. Jobs get the ids J1, J2, ... in the order in which they're submitted, so changing a `Task` can
shift the ids in the captions.

    Habits      a simulated worker; its `mishap` is what goes wrong for it
    Flaw        the flawed queue, the class with its wrong method, and the guarantee (`lamp`) that breaks
    like        the story whose workers, jobs and settings this one takes over
    On          selects events, such as "lease" (a hand-out), "effect" (the work is done) or "done" (a success)
    measure     computes a value from the events: `When`, `Between`, `Count`, `Which` and the like
    Caption     a bold claim and a sentence, shown at an event
    about       what stays lit meanwhile: "J1 A outside" is job J1, worker A, and the guide's `outside`
    Option      a guess; it's right if its value is the `Answer`'s `decided_by`, by default its first measure
    mark, lead  the answer's label in the last picture ("[s]" is a plural), and its first words, shown large
    Knob        the one setting that a reader can vary afterwards; `turn` puts a value into the story
    Stop        one value of a knob, with its own texts; the story's own value needs none
    twin        selects the events of the correct queue, which plays the same story beside the flawed one
    is_crack    marks the caption at which the two queues diverge
    switch      the label of the switch that leads here from the end of the story named in `under`

tests/simulation/test_guides.py plays each story, and fails if a number in the guide is neither a setting nor
the value of a measure beside it (`numbers`). `captions/model.py` and `scenario.py` describe the other fields.
"""

from jobqueue.simulation import flawed as queues
from jobqueue.simulation.captions.measures import Between, Count, On, When, Which
from jobqueue.simulation.captions.model import (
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
from jobqueue.simulation.flawed.tokens import GAP_MILLIS
from jobqueue.simulation.scenario import Flaw, Habits, Outage, Task
from jobqueue.simulation.scenarios import failures, leases
from jobqueue.simulation.scenarios.knobs import of_workers
from jobqueue.simulation.scenarios.story import story

BELIEVES_ANYBODY = story(
    "flawed_by_id",
    "Complete by id",
    like=leases.ZOMBIE,
    flaw=Flaw(
        queue=queues.BelievesAnybody,
        changed=queues.BelievesAnybody.lifecycle,
        breaks="the zombie completes B's job, and then B completes it once more",
        lamp="current_lease",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="zombie",
        switch="Don't look at the token",
        setup=(
            "A freezes, so its job goes to B. Then A wakes up, and both report success. The flawed queue "
            "finds the job by its id and checks nothing else."
        ),
        question="Whose report does the flawed queue accept?",
        options=(
            Option("Only A's", value=(1, 0)),
            Option("Only B's", value=(0, 1)),
            Option("Both", value=(1, 1)),
        ),
        premise=2,
        captions=(
            Caption(On("freeze", "J1"), "A freezes with the job.", "Its token is J1:1."),
            Caption(
                On("lease", "J1", attempt=2),
                "The lease has expired, and B gets the job.",
                "From now on, only J1:2 should count.",
                about="J1 B A",
            ),
            Caption(
                On("done", "J1", attempt=1),
                "The zombie completes B's job.",
                "The queue never looks at the token, so A's old one is good enough.",
                is_crack=True,
                about="A J1 B",
            ),
            Caption(
                On("done", "J1", attempt=2),
                "B completes the job again.",
                "It had already succeeded, and the queue doesn't notice that either.",
            ),
        ),
        answer=Answer(
            Count(On("done", "J1")),
            "Both: 2 reports count, and one job succeeds twice.",
            (
                "An id says which job a report is about, but not who holds it. Only the token can tell the "
                "zombie from the current worker."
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
        breaks="the zombie's report is accepted, and the worker that holds the lease is refused",
        lamp="current_lease",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="zombie",
        switch="Only check that the job is running",
        setup=(
            "A freezes, so its job goes to B. Then A wakes up and reports, and B reports a little later. The "
            "flawed queue accepts a report only while the job is running."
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
                "A is frozen, and its lease expires.",
                "The job isn't running, so right now the check would stop A.",
            ),
            Caption(
                On("lease", "J1", attempt=2),
                "B gets the job, and it's running again.",
                "The status is the same as when A had it.",
                about="J1 B A",
            ),
            Caption(
                On("done", "J1"),
                "The zombie's report passes the check.",
                "The job is running, but on B, and the queue doesn't ask whose lease it is.",
                is_crack=True,
                about="A J1 B",
            ),
            Caption(
                On("refuse", "J1"), "B is refused.", "It held the valid lease, but A has already ended the job."
            ),
        ),
        answer=Answer(
            Count(On("done", "J1")),
            "Only A's: 1 report counts, and it's the zombie's.",
            "The status says that somebody holds the job, but not who. The right queue compares the token.",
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
        breaks="B gets the very token that A still has, so the zombie's report passes the check",
        lamp="new_tokens",
    ),
    watch=("the queue records that B reported, but it was A",),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        under="zombie",
        switch="Restart the tokens at each retry",
        setup=(
            "A freezes, so its job goes to B. Then A reports at 35 s, and B at 41 s. The flawed queue checks "
            "every token, but it restarts their numbers at each retry."
        ),
        numbers=(When(On("effect", "J1", attempt=1)), When(On("effect", "J1", attempt=2))),
        question="Which report does the flawed queue refuse?",
        options=(
            Option("A's, at 35 s", value=35_000),
            Option("B's, at 41 s", value=41_000),
            Option("Neither", value=None),
        ),
        premise=1,
        captions=(
            Caption(On("freeze", "J1"), "A freezes with the job.", "It keeps its token, J1:1."),
            Caption(
                On("lease", "J1", attempt=2),
                "B gets the very token that A still has.",
                "The numbers started over, so the queue can't tell the workers apart.",
                is_crack=True,
                about="J1 B A",
            ),
            Caption(
                On("done", "J1"),
                "A's report passes the check.",
                "The queue even records it as B's.",
                about="A J1 B",
            ),
            Caption(
                On("refuse", "J1"),
                "B's own report is refused.",
                "The job has already succeeded, and the log blames A for this try.",
            ),
        ),
        answer=Answer(
            When(On("refuse", "J1")),
            "B's, at 41 s: the queue refuses the rightful worker.",
            "Checking a token only helps if no token is ever used again. The right queue gives B J1:2.",
            mark="refuses a report at {}",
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
            "The bank is down, and an invoice keeps failing. The policy says to start with a backoff of 1 s "
            "and double it each time. The flawed queue doubles it once for every attempt so far."
        ),
        question="How long is the first backoff in the flawed queue?",
        options=(Option("1 s", value=1000), Option("2 s", value=2000), Option("4 s", value=4000)),
        premise=1,
        captions=(
            Caption(
                On("lease", "J1", attempt=1),
                "The first attempt starts.",
                "It already counts, though nothing has failed yet.",
            ),
            Caption(
                On("fail", "J1", attempt=1),
                "The first backoff is already doubled.",
                "The job waits 2 s, and the policy says 1 s.",
                numbers=(Between(On("fail", "J1", attempt=1), On("due", "J1", attempt=1)),),
                is_crack=True,
            ),
            Caption(
                On("fail", "J1", attempt=2),
                "The error carries on: 4 s instead of 2 s.",
                "This queue is always one doubling ahead.",
                numbers=(
                    Between(On("fail", "J1", attempt=2), On("due", "J1", attempt=2)),
                    Between(On("fail", "J1", attempt=2, twin=True), On("due", "J1", attempt=2, twin=True)),
                ),
            ),
            Caption(
                On("fail", "J1", attempt=4),
                "At the cap, both queues wait 8 s.",
                "A test that only looks at late retries would miss the bug.",
                numbers=(Between(On("fail", "J1", attempt=4), On("due", "J1", attempt=4)),),
            ),
        ),
        answer=Answer(
            Between(On("fail", "J1", attempt=1), On("due", "J1", attempt=1)),
            "2 s, twice what the policy says.",
            (
                "The first backoff is the base itself. Doubling starts with the second failure, so the "
                "exponent is the attempt minus one."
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
        breaks="after a long outage, jobs back off for hours although everything works again",
        lamp="rests",
    ),
    guide=Guide(
        Subject.RETRIES,
        follow=("J1",),
        outside="the bank",
        under="backoff",
        switch="Ignore the cap",
        setup=(
            "The bank is down for 20 s, and an invoice keeps failing. Its backoff starts at 1 s and doubles "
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
                "Below the cap, both queues do the same.",
            ),
            Caption(
                On("fail", "J1", attempt=4),
                "The backoff reaches the cap.",
                "It should stay at 8 s from here on.",
                numbers=(Between(On("fail", "J1", attempt=4), On("due", "J1", attempt=4)),),
            ),
            Caption(
                On("fail", "J1", attempt=5),
                "It doubles past the cap, to 16 s.",
                "The bank will be back soon, but the job won't be there to notice.",
                numbers=(Between(On("fail", "J1", attempt=5), On("due", "J1", attempt=5)),),
                is_crack=True,
            ),
            Caption(
                On("done", "J1"),
                "The invoice finally goes through.",
                "The right queue was done at 26 s.",
                numbers=(When(On("done", "J1", twin=True)),),
            ),
        ),
        answer=Answer(
            When(On("done", "J1")),
            "34 s, though the bank was back at 20 s.",
            (
                "Without a cap, the backoff grows as long as the outage has lasted. After a bad night, jobs "
                "wait for hours while everything works."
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
        breaks="no job ever waits less than the full backoff, and the longest wait is twice the cap",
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
            "Six payments fail together. Their backoff is 8 s, which is also the cap. Each job draws a "
            "random part of that, and the flawed queue adds the draw to the backoff."
        ),
        question="How long does the unluckiest payment wait?",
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
                "It's about to drop them all.",
                about="jobs workers outside",
            ),
            Caption(
                On("fail", "J1"),
                "The draw is added on top of the cap.",
                "J1 will wait 8.7 s. It should wait only its draw, 0.7 s.",
                numbers=(
                    Between(On("fail", "J1"), On("due", "J1")),
                    Between(On("fail", "J1", twin=True), On("due", "J1", twin=True)),
                ),
                is_crack=True,
            ),
            Caption(
                On("due", "J1"),
                "The first retry is ready only now.",
                "The right queue has finished all six.",
                numbers=(Count(On("done", twin=True), by=On("due", "J1")),),
                about="J1 done",
            ),
            Caption(
                On("lease", "J5", attempt=2),
                "The last retry starts.",
                "The retries are spread out, but every one of them broke the cap.",
            ),
        ),
        answer=Answer(
            Between(On("fail", "J5"), On("due", "J5")),
            "14.4 s, with a cap of 8 s.",
            (
                "Jitter should pick a wait within the backoff. Added on top, it can make the wait almost twice "
                "the cap."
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
        breaks="the redriven job dies again before any worker gets it",
        lamp="attempts_count",
    ),
    guide=Guide(
        Subject.RETRIES,
        follow=("J1",),
        outside="the archive",
        under="redrive",
        switch="Keep the old count of attempts",
        setup=(
            "A picture fails all three attempts and becomes a dead letter. An operator redrives it. The "
            "flawed queue puts the job back in line and leaves its count of attempts as it is."
        ),
        question="How many more times is the job handed out?",
        options=(Option("Not once", value=0), Option("Once", value=1), Option("3 times", value=3)),
        premise=2,
        captions=(
            Caption(On("fail", "J1", attempt=1), "The archive is down.", "Each failure uses up an attempt."),
            Caption(On("dead", "J1"), "No attempts are left.", "Both queues make the job a dead letter."),
            Caption(
                On("redrive", "J1"),
                "The redrive keeps the old count.",
                "The job is back in line with no attempts left. It should have three new ones.",
                is_crack=True,
            ),
            Caption(
                On("dead", "J1", nth=2),
                "The job dies again before a worker gets it.",
                "The right queue hands it out, and it will succeed at 22 s.",
                numbers=(When(On("done", "J1", twin=True)),),
            ),
        ),
        answer=Answer(
            Count(On("lease", "J1"), after=On("redrive")),
            "0 hand-outs: the redrive achieves nothing.",
            (
                "A dead letter has spent its attempts. A redrive must reset them, or the job goes straight "
                "back to the dead letters."
            ),
            mark="{} hand-out[s] after the redrive",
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
                "The first hand-out has the token J1:1.",
                "A worker that froze now would keep it for good.",
            ),
            Caption(On("dead", "J1"), "The job becomes a dead letter.", "Its tokens have reached J1:3."),
            Caption(
                On("lease", "J1", attempt=4),
                "After the redrive, J1:1 is valid again.",
                "The tokens started over with the attempts. The right queue goes on to J1:4.",
                is_crack=True,
            ),
            Caption(
                On("done", "J1"),
                "The job succeeds, by luck.",
                "No zombie held the old token this time, so nothing looks wrong.",
            ),
        ),
        answer=Answer(
            Count(On("lease", token="J1:1")),  # noqa: S106 - a lease token
            "Yes, the first one: 2 hand-outs share J1:1.",
            (
                "A zombie from before the redrive could have completed the new attempt. Attempts can start "
                "over, but tokens never can."
            ),
            decided_by=(Which("token", On("lease", "J1", attempt=4)),),
            mark="{} hand-out[s] with token J1:1",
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
    lesson="06_exactly_one_worker",
    exercise="ex06",
    flaw=Flaw(
        queue=queues.ChecksThenActs,
        changed=queues.ChecksThenActs,
        breaks=(
            "a worker that looks between another worker's look and its take gets the same job, and the "
            "work is done twice"
        ),
        lamp="one_worker",
        method="_hand_out",
    ),
    watch=(
        "at 1.0 s the board says that J2 is next; B gets J1, because it looked before that",
        "a new token doesn't help: one of the two reports is refused, but the mail has gone out twice",
    ),
    guide=Guide(
        Subject.EFFECTS,
        follow=("J1", "J2"),
        lanes=WORKERS,
        outside="the customer",
        teaser="Can two workers get one job?",
        setup=(
            "Two mails are waiting, and B polls 5 ms after A. The flawed queue looks for the best job and "
            "takes it a little later, with no lock in between. Its tokens work properly."
        ),
        numbers=(Count(On("submit")), Between(On("lease", worker="A"), On("lease", worker="B"))),
        question="How many mails go out in all?",
        options=(
            Option("1 mail", value=1),
            Option("2 mails", value=2),
            Option("3 mails", value=3),
            Option("4 mails", value=4),
        ),
        captions=(
            Caption(
                On("lease", "J1", attempt=2),
                "A and B both look, and see the same mail.",
                "Neither has taken it yet.",
                about="J1 A B",
                before_millis=GAP_MILLIS,
            ),
            Caption(
                On("lease", "J1", attempt=1),
                "A takes the first mail.",
                "But B has already looked, and it saw the same job.",
                about="J1 A B",
            ),
            Caption(
                On("lease", "J1", attempt=2),
                "B takes the same mail.",
                "It acts on what it saw before A's take. Looking and taking must be one step.",
                is_crack=True,
                about="J1 B A",
            ),
            Caption(
                On("refuse", "J1"),
                "A sends the mail, and its report is refused.",
                "B's token has replaced A's, but the mail is out.",
            ),
            Caption(
                On("done", "J1"), "B sends the same mail again.", "No worker crashed, and no lease expired."
            ),
            Caption(
                On("done", "J2"),
                "The second mail goes out last.",
                "In the right queue, each worker took one mail and sent it once.",
                about="J2 workers outside",
            ),
        ),
        answer=Answer(
            Count(On("effect")),
            "3 mails for 2 jobs.",
            (
                "This is a race condition: both workers saw J1 before either took it. A token can refuse a "
                "report, but only a lock prevents the double hand-out."
            ),
            numbers=(Count(On("submit")),),
            mark="{} mail[s]",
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
                            On("lease", "J1"), "A takes the first mail.", "B hasn't looked yet.", about="J1 A B"
                        ),
                        Caption(
                            On("lease", "J2"),
                            "B looks, and sees the second mail.",
                            "A's take was over before B's look began.",
                            about="J2 B",
                            before_millis=GAP_MILLIS,
                        ),
                        Caption(
                            On("done", "J2"),
                            "Each mail goes out once.",
                            "Both queues did the same.",
                            about="jobs workers outside",
                        ),
                    ),
                    answer=Answer(
                        Count(On("effect")),
                        "2 mails, and the bug is still there.",
                        (
                            "A race shows only when the timing is unlucky. That's why it passes the tests, "
                            "and fails in production."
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
