"""Stories about side effects: work outside the queue that can happen twice.

A story is a simulation that the board plays, with a guide: a question, captions and an answer. Times are in
milliseconds. Jobs get the ids J1, J2, ... in the order in which they're submitted, so changing a `Task` can
shift the ids in the captions.

    Habits      a simulated worker; its `mishap` is what goes wrong for it
    Poke        what an operator does at an instant
    On          selects events, such as "lease" (a delivery), "effect" (the work is done) or "done" (a success)
    measure     computes a value from the events: `Count` counts the ones that match
    Caption     a bold claim and a sentence, shown at an event
    about       what is highlighted: "J1 A outside" is job J1, worker A, and the guide's `outside`
    Option      a guess; it's right if its value is the `Answer`'s `decided_by`, by default its first measure
    mark, lead  the answer's label in the last picture ("[s]" is a plural), and its first words, shown large
    Knob        the one setting that a reader can vary afterwards; `turn` puts a value into the story
    Stop        one value of a knob, with its own texts; the story's own value needs none
    watch       what to look out for, one line each
    under       the story below which the catalog lists this one; any other has a card with a `teaser`

tests/stories/test_guides.py plays each story, and fails if a number in the guide is neither a setting nor
the value of a measure beside it (`numbers`). `guide.py` and `Scenario` describe the other fields.
"""

from exercises.stories.guide import Answer, Caption, Guide, Knob, Option, Stop, Subject
from exercises.stories.knobs import of_policy, of_workers
from exercises.stories.measures import Count, On
from exercises.stories.story import story
from jobqueue.retry import RetryPolicy
from jobqueue.simulation.scenario import Habits, Mishap, MishapKind, Poke, Task

EFFECT_THEN_CRASH = story(
    "effect_then_crash",
    "Effect, then crash",
    workers=(
        Habits("A", work_millis=2000, mishap=Mishap(MishapKind.CRASH_BEFORE_REPORT)),
        Habits("B", work_millis=2000, first_poll_at=5000),
    ),
    tasks=(Task(at=0, type="mail", payload="your order 1071"),),
    teaser_at=6000,
    lesson="is_your_job_safe",
    exercise="charge_and_receipt",
    watch=(
        (
            "there's always a gap between the work and the report, and a crash in that gap causes the work to "
            "be repeated"
        ),
        "reporting before doing the work doesn't help, because then a crash loses the work",
        "so a queue delivers at least once, and receivers must tolerate duplicates",
    ),
    guide=Guide(
        Subject.EFFECTS,
        follow=("J1",),
        outside="the customer",
        teaser="A worker crashes after sending. How many emails arrive?",
        setup=(
            "Worker A sends an email, but crashes just before it can report success. Worker B is healthy and "
            "has nothing to do."
        ),
        question="How many emails does the customer get?",
        options=(Option("1 email", value=1), Option("2 emails", value=2), Option("3 emails", value=3)),
        premise=2,
        captions=(
            Caption(
                On("effect", "J1", attempt=1),
                "Worker A sends the email.",
                "The customer has the email, but the queue doesn't know that yet.",
            ),
            Caption(
                On("crash", "J1", attempt=1),
                "Worker A crashes before it can report.",
                "The queue can't tell whether A crashed before or after sending the email.",
            ),
            Caption(
                On("expire", "J1", attempt=1),
                "The lease expires.",
                "No report has arrived, so the queue has to assume that the work isn't done.",
                about="A J1 outside",
            ),
            Caption(
                On("lease", "J1", attempt=2),
                "Worker B gets the job.",
                "Nothing tells B that the email has already been sent.",
                about="J1 B outside",
            ),
            Caption(
                On("done", "J1"),
                "Worker B sends the email again, and reports success.",
                "The queue records one success, but the customer has two emails.",
                numbers=(Count(On("effect")),),
            ),
        ),
        answer=Answer(
            Count(On("effect")),
            "2 emails arrive for one job.",
            (
                "A worker can always crash between doing the work and reporting it. If it reported first, a "
                "crash could lose the email instead. That's why queues deliver jobs at least once."
            ),
            mark="{} email[s]",
        ),
        knob=Knob(
            name="attempts",
            setting="With a limit of {}",
            invitation="Allow only {} attempt",
            suggested=1,
            question="Does that prevent the second email?",
            turn=of_policy("max_attempts"),
            stops=(
                Stop(
                    1,
                    captions=(
                        Caption(
                            On("crash"),
                            "Worker A sends the email, and crashes before it can report.",
                            "That was the job's only attempt.",
                        ),
                        Caption(
                            On("dead"),
                            "The job becomes a dead letter.",
                            "The queue counts the job as failed, although the customer has the email.",
                            about="J1 A outside",
                        ),
                    ),
                    answer=Answer(
                        Count(On("effect")),
                        "1 email arrives, but only by luck.",
                        (
                            "This is at-most-once delivery. If A had crashed a moment earlier, the queue would "
                            "show the same dead letter, but the customer would have no email."
                        ),
                    ),
                ),
                Stop(3),
            ),
        ),
    ),
)

LOST_ACKNOWLEDGEMENT = story(
    "lost_acknowledgement",
    "The lost acknowledgment",
    workers=(
        Habits("A", work_millis=1500, lease_millis=6000, mishap=Mishap(MishapKind.LOSE_REPORT)),
        Habits("B", work_millis=1500, lease_millis=6000, first_poll_at=3000),
    ),
    tasks=(Task(at=0, type="charge", payload="order 1071"), Task(at=2000, type="charge", payload="order 1072")),
    teaser_at=4000,
    lesson="durability_and_idempotency",
    exercise="durable_claim",
    watch=(
        "the worker thinks that the job is done, while the queue thinks that it's still running",
        "the lease expires, and the card is charged a second time",
        "a receiver that remembers job ids records the charge only once, which a token can't achieve",
    ),
    guide=Guide(
        Subject.EFFECTS,
        follow=("J1",),
        outside="the bank",
        teaser="The report gets lost. What happens to the job?",
        setup=(
            "Worker A charges a card and reports success, but the network drops the report. No worker crashes "
            "or freezes, and A moves on to its next job."
        ),
        question="What happens to the first job?",
        options=(
            Option("It stays running forever", value=(1, 0)),
            Option("It runs again", value=(2, 1)),
            Option("It counts as done anyway", value=(1, 1)),
        ),
        premise=2,
        captions=(
            Caption(
                On("effect", "J1", attempt=1),
                "Worker A charges the card.",
                "All that's left is to tell the queue.",
            ),
            Caption(
                On("lost", "J1", attempt=1),
                "The report gets lost.",
                "Worker A thinks that the job is done, while the queue thinks that it's still running.",
            ),
            Caption(
                On("expire", "J1", attempt=1),
                "The lease expires.",
                "The queue can't tell whether the report was lost or the worker crashed.",
            ),
            Caption(
                On("lease", "J1", attempt=2),
                "Worker B gets the same job.",
                "B's token is valid, so nothing stops B from charging the card.",
                about="J1 B outside",
            ),
            Caption(
                On("done", "J1"),
                "The card is charged again.",
                "Both charges have the same job id, so a bank that checked ids would record only one of them.",
            ),
        ),
        answer=Answer(
            Count(On("effect", "J1")),
            "It runs again, so 2 charges reach the bank.",
            (
                "One lost message is enough to make a job run again. Only the receiver can detect the "
                "duplicate, by checking the job's id or, better still, the payment's id."
            ),
            decided_by=(Count(On("effect", "J1")), Count(On("done", "J1"))),
            mark="{} charge[s]",
            lead="It runs again",
        ),
        knob=Knob(
            name="lease",
            setting="With a lease of {}",
            invitation="Make the lease {}",
            suggested=60_000,
            question="Does a longer lease prevent the second charge?",
            turn=of_workers("lease_millis"),
            stops=(
                Stop(6000),
                Stop(
                    60_000,
                    captions=(
                        Caption(
                            On("lost"), "The report gets lost.", "The queue will wait 60 s for the report."
                        ),
                        Caption(
                            On("expire"),
                            "The lease still expires in the end.",
                            "Worker A thinks that its report has arrived, so it never sends the report again.",
                        ),
                        Caption(
                            On("done", "J1"),
                            "The card is charged again.",
                            "The longer lease only delayed the second charge.",
                        ),
                    ),
                    answer=Answer(
                        Count(On("effect", "J1")),
                        "It runs again, so the bank gets 2 charges, a minute apart.",
                        (
                            "A longer lease doesn't help if the report never arrives. Only the bank can "
                            "prevent the duplicate charge."
                        ),
                        lead="It runs again",
                    ),
                ),
            ),
            unit="s",
            shares_axis=False,
        ),
    ),
)

UNCERTAIN_REDRIVE = story(
    "uncertain_redrive",
    "Redrive after an uncertain effect",
    policy=RetryPolicy(max_attempts=1, base_backoff_millis=1000, max_backoff_millis=60_000),
    workers=(
        Habits("A", work_millis=2000, mishap=Mishap(MishapKind.CRASH_BEFORE_REPORT)),
        Habits("B", work_millis=2000, first_poll_at=15_000),
    ),
    tasks=(Task(at=0, type="parcel", payload="order 1071"),),
    pokes=(Poke(at=20_000, verb="redrive", target="J1"),),
    teaser_at=11_000,
    lesson="redrive",
    exercise="dead_letters_and_redrive",
    watch=(
        "'lease expired' only means that no report arrived, so the work may still have been done",
        "the redrive ships a second parcel",
        (
            "check with the receiver before you redrive, or make it remember job ids, because a redriven job "
            "keeps its id"
        ),
    ),
    guide=Guide(
        Subject.EFFECTS,
        follow=("J1",),
        outside="the customer",
        under="redrive",
        setup=(
            "To avoid duplicates, a job that ships a parcel gets only one attempt. Its worker crashes, and the "
            "job becomes a dead letter with the error 'lease expired'. An operator redrives the job."
        ),
        question="What does the dead letter tell the operator about the parcel?",
        options=(Option("It wasn't shipped", value=0), Option("Nothing", value=1)),
        captions=(
            Caption(
                On("effect", "J1", attempt=1),
                "Worker A ships the parcel.",
                "A hasn't reported to the queue yet.",
            ),
            Caption(
                On("crash", "J1", attempt=1),
                "Worker A crashes.",
                "Now neither the queue nor any worker knows that the parcel was shipped.",
            ),
            Caption(
                On("dead", "J1"),
                "The job becomes a dead letter.",
                (
                    "The error 'lease expired' only means that no report arrived. The work may still have been "
                    "done."
                ),
                about="J1 A outside",
            ),
            Caption(
                On("redrive", "J1"),
                "An operator redrives the job.",
                "The job seems to have failed, so nobody checks with the warehouse.",
                about="J1 outside",
            ),
            Caption(
                On("done", "J1"),
                "Worker B ships another parcel.",
                (
                    "Allowing only one attempt prevented an automatic retry, but the redrive still caused a "
                    "duplicate."
                ),
            ),
        ),
        answer=Answer(
            Count(On("effect")),
            "Nothing: the parcel had already been shipped, so 2 parcels go out.",
            (
                "The queue only knows that the worker never reported. Check with the receiver before you "
                "redrive a job, or make the receiver remember job ids."
            ),
            decided_by=(Count(On("effect"), by=On("dead")),),
            mark="{} parcel[s]",
            lead="Nothing",
        ),
    ),
)

STORIES = (EFFECT_THEN_CRASH, LOST_ACKNOWLEDGEMENT, UNCERTAIN_REDRIVE)
