"""Stories about side effects: work outside the queue that can happen twice.

A story is a simulation that the board plays, with a guide: a question, captions and an answer. Times are in
milliseconds. Jobs get the ids J1, J2, ... in the order in which they're submitted, so changing a `Task` can
shift the ids in the captions.

    Habits      a simulated worker; its `mishap` is what goes wrong for it
    Poke        what an operator does at an instant
    On          selects events, such as "lease" (a hand-out), "effect" (the work is done) or "done" (a success)
    measure     computes a value from the events: `Count` counts the ones that match
    Caption     a bold claim and a sentence, shown at an event
    about       what stays lit meanwhile: "J1 A outside" is job J1, worker A, and the guide's `outside`
    Option      a guess; it's right if its value is the `Answer`'s `decided_by`, by default its first measure
    mark, lead  the answer's label in the last picture ("[s]" is a plural), and its first words, shown large
    Knob        the one setting that a reader can vary afterwards; `turn` puts a value into the story
    Stop        one value of a knob, with its own texts; the story's own value needs none
    watch       what to look out for, one line each
    under       the story below which the catalogue lists this one; any other has a card with a `teaser`

tests/simulation/test_guides.py plays each story, and fails if a number in the guide is neither a setting nor
the value of a measure beside it (`numbers`). `captions/model.py` and `scenario.py` describe the other fields.
"""

from jobqueue.retry import RetryPolicy
from jobqueue.simulation.captions.measures import Count, On
from jobqueue.simulation.captions.model import Answer, Caption, Guide, Knob, Option, Stop, Subject
from jobqueue.simulation.scenario import Habits, Mishap, MishapKind, Poke, Task
from jobqueue.simulation.scenarios.knobs import of_policy, of_workers
from jobqueue.simulation.scenarios.story import story

EFFECT_THEN_CRASH = story(
    "effect_then_crash",
    "Effect, then crash",
    workers=(
        Habits("A", work_millis=2000, mishap=Mishap(MishapKind.CRASH_BEFORE_REPORT)),
        Habits("B", work_millis=2000, first_poll_at=5000),
    ),
    tasks=(Task(at=0, type="mail", payload="your order 1071"),),
    teaser_at=6000,
    lesson="08b_is_your_job_safe",
    exercise="ex14",
    watch=(
        "there's always a moment between the work and the report, and a crash in it repeats the work",
        "reporting first and working afterwards doesn't help: then a crash loses the work",
        "so a queue delivers at least once, and receivers must tolerate duplicates",
    ),
    guide=Guide(
        Subject.EFFECTS,
        follow=("J1",),
        outside="the customer",
        teaser="A worker crashes after sending. How many mails arrive?",
        setup=(
            "Worker A sends a mail, and its machine dies just before it can report. Worker B is healthy and "
            "has nothing to do."
        ),
        question="How many mails does the customer get?",
        options=(Option("1 mail", value=1), Option("2 mails", value=2), Option("3 mails", value=3)),
        premise=2,
        captions=(
            Caption(
                On("effect", "J1", attempt=1),
                "A sends the mail.",
                "The customer has it, but the queue doesn't know yet.",
            ),
            Caption(
                On("crash", "J1", attempt=1),
                "A crashes before it can report.",
                "To the queue, this looks the same as a crash before the mail.",
            ),
            Caption(
                On("expire", "J1", attempt=1),
                "The lease expires.",
                "No report came, so the queue has to assume that the work isn't done.",
                about="A J1 outside",
            ),
            Caption(
                On("lease", "J1", attempt=2),
                "B gets the job.",
                "Nothing in it says that the mail has gone out.",
                about="J1 B outside",
            ),
            Caption(
                On("done", "J1"),
                "B sends the mail again, and reports.",
                "The queue records one success. The customer has two mails.",
                numbers=(Count(On("effect")),),
            ),
        ),
        answer=Answer(
            Count(On("effect")),
            "2 mails, for one job.",
            (
                "There's always a gap between the work and the report. Reporting first would lose the mail "
                "instead, so a queue delivers at least once."
            ),
            mark="{} mail[s]",
        ),
        knob=Knob(
            name="attempts",
            setting="With a limit of {}",
            invitation="Allow only {} attempt",
            suggested=1,
            question="Does that stop the second mail?",
            turn=of_policy("max_attempts"),
            stops=(
                Stop(
                    1,
                    captions=(
                        Caption(
                            On("crash"),
                            "A sends the mail, and crashes before it can report.",
                            "That was the job's only attempt.",
                        ),
                        Caption(
                            On("dead"),
                            "The job becomes a dead letter.",
                            "The queue calls it a failure, but the customer has the mail.",
                            about="J1 A outside",
                        ),
                    ),
                    answer=Answer(
                        Count(On("effect")),
                        "1 mail, but only by luck.",
                        (
                            "This is at-most-once delivery. Had A crashed a moment earlier, the queue would "
                            "show the same dead letter, and no mail would have gone out."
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
    "The lost acknowledgement",
    workers=(
        Habits("A", work_millis=1500, lease_millis=6000, mishap=Mishap(MishapKind.LOSE_REPORT)),
        Habits("B", work_millis=1500, lease_millis=6000, first_poll_at=3000),
    ),
    tasks=(Task(at=0, type="charge", payload="order 1071"), Task(at=2000, type="charge", payload="order 1072")),
    teaser_at=4000,
    lesson="08_durability_and_idempotency",
    exercise="ex10",
    watch=(
        (
            "the worker thinks that the job is done, the queue thinks that it's running: both are right "
            "about what they know"
        ),
        "the lease expires, and the card is charged a second time",
        "the receiver that remembers job ids books the charge once; no token could have done that",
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
                On("effect", "J1", attempt=1), "A charges the card.", "All that's left is to tell the queue."
            ),
            Caption(
                On("lost", "J1", attempt=1),
                "The report gets lost.",
                "A thinks that the job is done. The queue thinks that it's running.",
            ),
            Caption(
                On("expire", "J1", attempt=1),
                "The lease expires.",
                "The queue can't tell a lost report from a dead worker.",
            ),
            Caption(
                On("lease", "J1", attempt=2),
                "B gets the same charge.",
                "Its token is valid, so nothing will stop it.",
                about="J1 B outside",
            ),
            Caption(
                On("done", "J1"),
                "The card is charged again.",
                "The job id is the same both times, so a bank that checked ids would book it only once.",
            ),
        ),
        answer=Answer(
            Count(On("effect", "J1")),
            "It runs again, so 2 charges reach the bank.",
            (
                "One dropped message is enough to run a job again. Only the receiver can spot the duplicate: "
                "by the job's id, or better, the payment's."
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
            question="Does a longer lease prevent it?",
            turn=of_workers("lease_millis"),
            stops=(
                Stop(6000),
                Stop(
                    60_000,
                    captions=(
                        Caption(On("lost"), "The report gets lost.", "The queue will wait 60 s for it."),
                        Caption(
                            On("expire"),
                            "The lease expires all the same.",
                            "A thinks that it has reported, so it never tries again.",
                        ),
                        Caption(On("done", "J1"), "The card is charged again.", "It only took longer."),
                    ),
                    answer=Answer(
                        Count(On("effect", "J1")),
                        "It runs again: 2 charges, a minute apart.",
                        (
                            "No lease is long enough for a report that never comes. Only the bank can stop "
                            "the duplicate."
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
    lesson="05b_redrive",
    exercise="ex05",
    watch=(
        "'lease expired' means that no report came, not that nothing was done",
        "the redrive ships a second parcel",
        "before a redrive, check the receiver; or let it remember job ids, because a redrive keeps the id",
    ),
    guide=Guide(
        Subject.EFFECTS,
        follow=("J1",),
        outside="the customer",
        under="redrive",
        setup=(
            "To avoid duplicates, a parcel's job gets only one attempt. Its worker crashes, and the job "
            "becomes a dead letter that says 'lease expired'. An operator redrives it."
        ),
        question="What does the dead letter tell the operator about the parcel?",
        options=(Option("It wasn't shipped", value=0), Option("Nothing", value=1)),
        captions=(
            Caption(On("effect", "J1", attempt=1), "A ships the parcel.", "It hasn't reported yet."),
            Caption(On("crash", "J1", attempt=1), "A crashes.", "The only witness is gone."),
            Caption(
                On("dead", "J1"),
                "The job becomes a dead letter.",
                "'Lease expired' means that no report came, not that nothing was done.",
                about="J1 A outside",
            ),
            Caption(
                On("redrive", "J1"),
                "An operator redrives it.",
                "The job looks like a failure, so nobody checks with the warehouse.",
                about="J1 outside",
            ),
            Caption(
                On("done", "J1"),
                "B ships another parcel.",
                "A single attempt stopped the retry, but not the duplicate.",
            ),
        ),
        answer=Answer(
            Count(On("effect")),
            "Nothing: it had been shipped, and now 2 parcels go out.",
            (
                "The queue only knows that the worker went silent. Check the receiver before you redrive, or "
                "have it remember job ids."
            ),
            decided_by=(Count(On("effect"), by=On("dead")),),
            mark="{} parcel[s]",
            lead="Nothing",
        ),
    ),
)

STORIES = (EFFECT_THEN_CRASH, LOST_ACKNOWLEDGEMENT, UNCERTAIN_REDRIVE)
