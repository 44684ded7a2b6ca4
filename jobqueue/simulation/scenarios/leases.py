"""Stories about leases and tokens.

A story is a simulation that the board plays, with a guide: a question, captions and an answer. Times are in
milliseconds. Jobs get the ids J1, J2, ... in the order in which they're submitted, so changing a `Task` can
shift the ids in the captions.

    Habits      a simulated worker; its `mishap` is what goes wrong for it
    Poke        what an operator does at an instant
    On          selects events, such as "lease" (a hand-out), "effect" (the work is done) or "done" (a success)
    measure     computes a value from the events: `When`, `Between`, `Count`, `Which` and the like
    Caption     a bold claim and a sentence, shown at an event
    about       what stays lit meanwhile: "J1 A outside" is job J1, worker A, and the guide's `outside`
    Option      a guess; it's right if its value is the `Answer`'s `decided_by`, by default its first measure
    mark, lead  the answer's label in the last picture ("[s]" is a plural), and its first words, shown large
    Knob        the one setting that a reader can vary afterwards; `turn` puts a value into the story
    Stop        one value of a knob, with its own texts; the story's own value needs none
    watch       what to look out for, one line each
    teaser      the words on the story's card in the catalogue; `teaser_at` is an instant that spoils nothing

tests/simulation/test_guides.py plays each story, and fails if a number in the guide is neither a setting nor
the value of a measure beside it (`numbers`). `captions/model.py` and `scenario.py` describe the other fields.
"""

from jobqueue.simulation.captions.measures import Between, Count, On, Until, When, Which, wait
from jobqueue.simulation.captions.model import Answer, Caption, Guide, Knob, Option, Stop, Subject, jobs
from jobqueue.simulation.scenario import Habits, Mishap, MishapKind, Outage, Poke, Task
from jobqueue.simulation.scenarios.knobs import of_policy, of_task, of_workers
from jobqueue.simulation.scenarios.story import story

LIFE_OF_A_JOB = story(
    "life_of_a_job",
    "The life of a job",
    workers=(Habits("A", work_millis=2000, spread_millis=1500),),
    tasks=(
        Task(at=0, type="mail", payload="welcome to Ada"),  # J1
        Task(at=0, type="mail", payload="welcome to Grace"),  # J2
        Task(at=500, type="invoice", payload="order 1071", priority=5),  # J3
        Task(at=500, type="resize", payload="photo 12", delay_millis=14_000),  # J4
        Task(at=1000, type="mail", payload="newsletter", delay_millis=20_000),  # J5
    ),
    outages=(Outage(type="mail", begins_at=0, ends_at=4000, error="mail server does not answer"),),
    pokes=(Poke(at=9000, verb="cancel", target="J5"),),
    seed=7,
    teaser_at=2_600,
    lesson="01_life_of_a_job",
    exercise="ex01",
    watch=(
        "the invoice overtakes the mails: priority beats age",
        "a failed mail backs off, then comes back as attempt 2",
        "a scheduled job isn't ready before its time, even if the worker is idle",
    ),
    guide=Guide(
        Subject.RETRIES,
        follow=("J1",),
        lanes=jobs(1, 3),
        outside="the mail server",
        teaser="Two mails wait, and an urgent invoice arrives. Which is done first?",
        setup=(
            "One worker has two mails to send, but the mail server is down until 4 s. While it tries the first "
            "mail, an urgent invoice arrives."
        ),
        numbers=(Count(On("submit"), by=On("lease")),),
        question="Which job is done first?",
        options=(
            Option("The invoice", value="J3"),
            Option("The first mail", value="J1"),
            Option("The second mail", value="J2"),
        ),
        premise=1,
        captions=(
            Caption(
                On("lease", "J1", attempt=1),
                "A polls and gets the oldest job.",
                "It holds a lease on J1, so no other worker can take it.",
            ),
            Caption(
                On("submit", "J3"),
                "An urgent invoice arrives.",
                "Its priority puts it at the front of the line. The resize job is scheduled for later.",
                about="J3 J4",
            ),
            Caption(
                On("fail", "J1", attempt=1),
                "The first mail fails.",
                "It backs off for 1 s, and A is free for the invoice.",
            ),
            Caption(
                On("done", "J3"),
                "The invoice is done first.",
                "It came after the mails, but priority beats age.",
                about="J3 A",
            ),
            Caption(
                On("lease", "J1", attempt=2),
                "The first mail gets another attempt.",
                "It rejoined the line behind the second mail, and the server is back.",
                about="J1 A outside",
            ),
            Caption(
                On("cancel", "J5"),
                "An operator cancels the newsletter.",
                "No worker has started it, so it never runs.",
            ),
            Caption(
                On("lease", "J4"),
                "The scheduled job starts at last.",
                "A was idle, but J4 wasn't ready before 14.5 s.",
                numbers=(When(On("due", "J4")),),
            ),
        ),
        answer=Answer(
            Which("job", On("done")),
            "The invoice is done first, though it came last.",
            "A failed job backs off and blocks nobody. Among the ready jobs, the highest priority goes first.",
            mark="{} is done first",
            lead="The invoice",
        ),
        knob=Knob(
            name="priority",
            setting="With the invoice at priority {}",
            invitation="Give the invoice priority {}",
            suggested=0,
            question="Does it still overtake the mails?",
            turn=of_task(index=2, field="priority"),
            stops=(
                Stop(
                    0,
                    captions=(
                        Caption(
                            On("submit", "J3"),
                            "The invoice joins the back of the line.",
                            "Its priority is the same as the mails', so age decides.",
                            about="J3 J2",
                        ),
                        Caption(
                            On("done", "J2"),
                            "The second mail is done first.",
                            "The first one failed, and had to back off.",
                        ),
                        Caption(
                            On("lease", "J3"),
                            "The invoice still beats the retry.",
                            "A retry joins the line when its backoff ends, not at its old place.",
                            about="J3 A J1",
                        ),
                    ),
                    answer=Answer(
                        Which("job", On("done")),
                        "The second mail is done first, and then the invoice.",
                        "Among jobs of equal priority, the one that has been ready longest goes first.",
                        lead="The second mail",
                    ),
                ),
                Stop(5),
            ),
        ),
    ),
)

LATE_POLL = story(
    "late_poll",
    "The late poll",
    workers=(
        Habits("A", lease_millis=5000, mishap=Mishap(MishapKind.CRASH, after_millis=2000)),
        Habits("B", lease_millis=5000, first_poll_at=60_000),
    ),
    tasks=(Task(at=0, type="invoice", payload="order 1071"),),
    teaser_at=5_000,
    lesson="02_leases_and_expiry",
    exercise="ex02",
    watch=(
        "the attempt failed at 5.0 s, when the lease expired, not when somebody noticed",
        "the backoff counts from there, so the retry was due at 6.0 s",
        "B gets the job at once, as attempt 2",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        teaser="A worker crashes. When is its job ready again?",
        setup=(
            "A takes a job with a 5 s lease and crashes. A failed job backs off for 1 s. It's night, and the "
            "next worker doesn't poll until 60 s."
        ),
        question="When is the job ready for its retry?",
        options=(
            Option("At 3 s", value=3000),
            Option("At 6 s", value=6000),
            Option("At 60 s", value=60_000),
            Option("At 61 s", value=61_000),
        ),
        premise=2,
        captions=(
            Caption(On("lease", "J1", attempt=1), "A takes the job.", "Its lease lasts 5 s."),
            Caption(
                On("crash", "J1", attempt=1),
                "A crashes.",
                "A dead worker can't report, so the queue still counts on it.",
            ),
            Caption(
                On("expire", "J1", attempt=1),
                "The lease expires, though nobody is looking.",
                "The attempt fails at this instant, and the backoff counts from here.",
            ),
            Caption(On("due", "J1"), "The retry is ready.", "All it needs now is a worker."),
            Caption(
                On("lease", "J1", attempt=2),
                "B polls and gets the job at once.",
                "It has been ready for 54 s.",
                numbers=(Between(On("due", "J1"), On("lease", "J1", attempt=2)),),
            ),
        ),
        answer=Answer(
            When(On("due", "J1")),
            "6 s: the end of the lease, plus the backoff.",
            (
                "A lease expires at its end, not when somebody notices. So a quiet night doesn't make the "
                "backoff any longer."
            ),
            mark="ready at {}",
        ),
        knob=Knob(
            name="lease",
            setting="With a lease of {}",
            invitation="Make the lease {}",
            suggested=90_000,
            question="Does B still get the job at once?",
            turn=of_workers("lease_millis"),
            stops=(
                Stop(5000),
                Stop(
                    30_000,
                    captions=(
                        Caption(On("crash"), "A crashes.", "The queue counts on it until 30 s."),
                        Caption(
                            On("expire"),
                            "The lease expires.",
                            "Nobody is polling yet, so the longer wait has cost nothing.",
                        ),
                        Caption(
                            On("lease", "J1", attempt=2),
                            "B still gets the job at once.",
                            "It has been ready for 29 s.",
                            numbers=(Between(On("due"), On("lease", "J1", attempt=2)),),
                        ),
                    ),
                    answer=Answer(
                        When(On("due")),
                        "31 s: later, but still before B polls.",
                        "A long lease costs time only when another worker is waiting for the job.",
                    ),
                ),
                Stop(
                    90_000,
                    captions=(
                        Caption(On("crash"), "A crashes.", "The queue counts on it until 90 s."),
                        Caption(
                            On("empty"),
                            "B polls and gets nothing.",
                            "As far as the queue knows, A is still working.",
                            about="B J1 A",
                        ),
                        Caption(
                            On("lease", "J1", attempt=2),
                            "B gets the job at last.",
                            "It has polled in vain for 31 s.",
                            numbers=(Between(On("empty"), On("lease", "J1", attempt=2)),),
                        ),
                    ),
                    answer=Answer(
                        When(On("due")),
                        "91 s, though A died at 2 s.",
                        (
                            "A lease is how long a crash can go unnoticed. Nobody else can have the job until "
                            "it expires."
                        ),
                    ),
                ),
            ),
            unit="s",
        ),
    ),
)

HEARTBEAT = story(
    "heartbeat",
    "The heartbeat",
    workers=(
        Habits(
            "A",
            work_millis=12_000,
            lease_millis=3000,
            renew_millis=1000,
            mishap=Mishap(MishapKind.CRASH, after_millis=5500),
        ),
        Habits("B", work_millis=3000, lease_millis=3000, renew_millis=1000),
    ),
    tasks=(Task(at=0, type="film", payload="holiday"),),
    teaser_at=3500,
    lesson="02b_heartbeats",
    exercise="ex02",
    watch=(
        "each renewal moves the end of the lease to 3 s from now",
        "A keeps its job for longer than its lease, and B gets nothing",
        "when A dies the renewals stop, and the lease expires 3 s after the last one",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        teaser="What if the work takes longer than the lease?",
        setup=(
            "A needs 12 s for a film, and its lease is only 3 s. So it renews the lease every second: a "
            "heartbeat. At 5.5 s, A dies."
        ),
        question="When does A's lease expire?",
        options=(
            Option("At 3 s", value=3000),
            Option("At 6 s", value=6000),
            Option("At 8 s", value=8000),
            Option("At 12 s", value=12_000),
        ),
        premise=2,
        captions=(
            Caption(
                On("lease", "J1", attempt=1),
                "A takes a long job with a short lease.",
                "The work takes 12 s, and the lease lasts 3 s.",
            ),
            Caption(
                On("renew", "J1", attempt=1),
                "A renews its lease.",
                "The new end counts from now, so it's at 4 s.",
                numbers=(Until(On("renew")),),
            ),
            Caption(
                On("renew", "J1", attempt=1, nth=4),
                "A renews, and the lease is full again.",
                "It has worked for 4 s on a lease of 3 s.",
                numbers=(When(On("renew", nth=4)),),
            ),
            Caption(
                On("crash"),
                "A dies, and the heartbeats stop.",
                "The queue doesn't know yet, but the lease is running down.",
            ),
            Caption(On("expire"), "The lease expires.", "That's 3 s after the last heartbeat."),
            Caption(
                On("lease", "J1", attempt=2),
                "B takes over.",
                "The film was without a worker for only 3.5 s. B is faster, and needs just 3 s.",
                numbers=(Between(On("crash"), On("lease", "J1", attempt=2)),),
                about="J1 B A",
            ),
        ),
        answer=Answer(
            When(On("expire")),
            "8 s: one lease after the last heartbeat.",
            (
                "A living worker keeps its job for as long as the work takes. A dead one loses it within one "
                "short lease, here to a faster worker."
            ),
            mark="A's lease expires at {}",
        ),
        knob=Knob(
            name="renewal",
            setting="With a heartbeat every {}",
            invitation="Renew every {}",
            suggested=4000,
            question="Does A keep its job?",
            turn=of_workers("renew_millis", only="A"),
            stops=(
                Stop(1000),
                Stop(
                    2000,
                    captions=(
                        Caption(
                            On("renew", "J1", attempt=1),
                            "A renews with 1 s to spare.",
                            "One late heartbeat would cost it the job.",
                        ),
                        Caption(
                            On("crash"),
                            "A dies.",
                            "Its last heartbeat was at 4 s.",
                            numbers=(When(On("renew", worker="A", nth=-1)),),
                        ),
                        Caption(
                            On("expire"), "The lease expires.", "Again that's 3 s after the last heartbeat."
                        ),
                    ),
                    answer=Answer(
                        When(On("expire")),
                        "7 s: it still works, with little margin.",
                        (
                            "Fewer heartbeats are less work for the queue. But if a single one gets lost, the "
                            "lease expires."
                        ),
                    ),
                ),
                Stop(
                    4000,
                    captions=(
                        Caption(
                            On("expire"),
                            "The lease expires before the first heartbeat.",
                            "A is healthy, and still working.",
                        ),
                        Caption(
                            On("refuse"), "A's heartbeat comes too late.", "The queue refuses it, so A stops."
                        ),
                        Caption(
                            On("lease", "J1", attempt=2),
                            "B starts the film again.",
                            "A's 4 s of work are lost. B is faster, and needs 3 s.",
                        ),
                    ),
                    answer=Answer(
                        When(On("expire")),
                        "3 s: a healthy worker loses its job.",
                        "A heartbeat must come well within the lease. A third of it is a common choice.",
                    ),
                ),
            ),
            unit="s",
        ),
    ),
)

ZOMBIE = story(
    "zombie",
    "The zombie",
    workers=(
        Habits(
            "A",
            work_millis=3000,
            lease_millis=30_000,
            mishap=Mishap(MishapKind.FREEZE, after_millis=1000, lasts_millis=32_000),
        ),
        Habits("B", work_millis=10_000, lease_millis=30_000),
    ),
    tasks=(
        Task(at=0, type="invoice", payload="order 1071"),
        Task(at=36_000, type="mail", payload="order 1071 is on its way"),
    ),
    teaser_at=32_500,
    lesson="03_zombies_and_fencing",
    exercise="ex03",
    watch=(
        "the lease expires at 30.0 s: for the queue, attempt 1 has failed",
        "B gets the same job with a new token",
        "A still has the old token, and that's how the queue tells them apart",
        "the invoice is made twice: the token protects the queue's record, not the world outside",
    ),
    guide=Guide(
        Subject.EFFECTS,
        follow=("J1",),
        outside="the customer",
        teaser="A frozen worker wakes up. Whose report counts?",
        setup=(
            "Worker A freezes in the middle of an invoice, so the queue gives the job to B. Then A wakes up "
            "and carries on, and both report success."
        ),
        question="Whose report counts, and how many invoices go out?",
        options=(
            Option("A's report, 1 invoice", value=("A", 1)),
            Option("A's report, 2 invoices", value=("A", 2)),
            Option("B's report, 1 invoice", value=("B", 1)),
            Option("B's report, 2 invoices", value=("B", 2)),
        ),
        premise=4,
        captions=(
            Caption(
                On("lease", "J1", attempt=1),
                "A takes the job.",
                "It gets a 30 s lease, and a token to prove it.",
            ),
            Caption(
                On("freeze", "J1", attempt=1),
                "A freezes.",
                "The queue can't tell, and the lease keeps running down.",
            ),
            Caption(
                On("expire", "J1", attempt=1),
                "The lease expires.",
                "The queue gives up on A, but A doesn't know.",
            ),
            Caption(
                On("lease", "J1", attempt=2),
                "B gets the same job, with a new token.",
                "A's token is now worthless. B is slower than A, and needs 10 s.",
                about="J1 B A",
            ),
            Caption(
                On("refuse", "J1", attempt=1),
                "A, awake again, sends the invoice and reports.",
                "Its token is old, so the queue refuses.",
            ),
            Caption(
                On("done", "J1", attempt=2),
                "B finishes the same job, and a second invoice goes out.",
                "The token protects the queue's record, not the world outside.",
            ),
        ),
        answer=Answer(
            Count(On("effect", "J1")),
            "B's report counts, but 2 invoices reach the customer.",
            (
                "A showed an old token, so the queue refused its report. But A had already sent its invoice, "
                "and no token can take that back."
            ),
            decided_by=(Which("worker", On("done", "J1")), Count(On("effect", "J1"))),
            mark="{} invoice[s]",
            lead="B's report",
        ),
        knob=Knob(
            name="lease",
            setting="With a lease of {}",
            invitation="Make the lease {}",
            suggested=40_000,
            question="Is there still a zombie?",
            turn=of_workers("lease_millis"),
            stops=(
                Stop(
                    10_000,
                    captions=(
                        Caption(
                            On("lease", "J1", attempt=2),
                            "A's lease has expired, and B gets the job.",
                            "B needs 10 s, and its lease is no longer than that.",
                            about="J1 B A",
                        ),
                        Caption(
                            On("refuse", "J1", attempt=2),
                            "B sends the invoice, but its lease has just expired.",
                            "The queue refuses a healthy worker.",
                        ),
                        Caption(
                            On("refuse", "J1", attempt=3),
                            "B tries again, and is too late again.",
                            "That was the last attempt, so the job is a dead letter.",
                        ),
                        Caption(
                            On("refuse", "J1", attempt=1),
                            "A, awake again, sends one more invoice.",
                            "The queue refuses that report too.",
                        ),
                    ),
                    answer=Answer(
                        Count(On("effect", "J1")),
                        "3 invoices go out, and the job is a dead letter.",
                        "A lease that's too short for the work turns healthy workers into zombies.",
                    ),
                ),
                Stop(
                    20_000,
                    captions=(
                        Caption(
                            On("lease", "J1", attempt=2),
                            "A's lease has expired, and B gets the job.",
                            "A is still frozen.",
                            about="J1 B A",
                        ),
                        Caption(
                            On("done", "J1"),
                            "B sends the invoice and reports.",
                            "The job is done before A wakes up.",
                        ),
                        Caption(
                            On("refuse", "J1"),
                            "A wakes up and sends the invoice too.",
                            "The queue refuses its report, because the job is over.",
                        ),
                    ),
                    answer=Answer(
                        Count(On("effect", "J1")),
                        "2 invoices, in the other order.",
                        "A shorter lease gets the job done sooner. It doesn't stop the zombie.",
                    ),
                ),
                Stop(30_000),
                Stop(
                    40_000,
                    captions=(
                        Caption(On("freeze"), "A freezes.", "This time its lease runs until 40 s."),
                        Caption(
                            On("wake"),
                            "A wakes up in time.",
                            "The job is still its own, so B never gets it.",
                            about="A J1 B",
                        ),
                        Caption(
                            On("done", "J1"),
                            "A sends the invoice and reports.",
                            "Its token is still the current one.",
                        ),
                    ),
                    answer=Answer(
                        Count(On("effect", "J1")),
                        "1 invoice: the lease outlasts the freeze.",
                        (
                            "A reports at 35 s, and its lease is still good. The price: a worker that really "
                            "died would keep its job for 40 s."
                        ),
                        numbers=(When(On("done", "J1")),),
                    ),
                ),
            ),
            unit="s",
        ),
    ),
)

CRASH_LOOP = story(
    "crash_loop",
    "The crash loop",
    workers=(
        Habits(
            "A",
            work_millis=2000,
            lease_millis=1000,
            renew_millis=400,
            mishap=Mishap(MishapKind.CRASH, after_millis=300, lasts_millis=4700, payload="broken.png"),
        ),
    ),
    tasks=(
        Task(at=0, type="resize", payload="broken.png"),
        Task(at=16_000, type="resize", payload="holiday.png"),
    ),
    teaser_at=10_200,
    lesson="05_dead_letters",
    exercise="ex05",
    watch=(
        "an attempt counts from the hand-out, so every crash uses one up",
        "each lease expires by itself: at 1.0 s, 6.0 s and 11.0 s",
        "after the third attempt the job is a dead letter, and the worker is free for the next one",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        teaser="One picture crashes every worker. How often?",
        setup=(
            "A broken picture crashes any worker that opens it, and a supervisor restarts the worker each "
            "time. The queue allows three attempts, but a crashed worker never reports a failure."
        ),
        question="How often does the picture crash the worker?",
        options=(
            Option("Once", value=1),
            Option("3 times", value=3),
            Option("4 times", value=4),
            Option("It never stops", value=None),
        ),
        premise=1,
        captions=(
            Caption(On("crash", "J1", attempt=1), "The picture crashes A.", "Nobody tells the queue."),
            Caption(
                On("expire", "J1", attempt=1),
                "The lease expires, and that counts as a failure.",
                "The attempt was counted when the job was handed out.",
            ),
            Caption(
                On("crash", "J1", attempt=2),
                "A restarts, gets the same job, and crashes again.",
                "It remembers nothing, so only the queue can end this loop.",
            ),
            Caption(
                On("dead", "J1"),
                "The last attempt is used up.",
                "The job becomes a dead letter and waits for an operator.",
            ),
            Caption(
                On("done", "J2"),
                "The next picture goes through.",
                "With the broken one out of the line, A can work again.",
            ),
        ),
        answer=Answer(
            Count(On("crash")),
            "3 crashes, then the job is a dead letter.",
            (
                "Every hand-out uses up an attempt, whether or not a report follows. That's how a queue stops "
                "a job that kills its workers."
            ),
            mark="{} crash[es]",
        ),
        knob=Knob(
            name="attempts",
            setting="With a limit of {}",
            invitation="Allow {} attempt[s]",
            suggested=5,
            question="Do more attempts save the picture?",
            turn=of_policy("max_attempts"),
            stops=(
                Stop(
                    1,
                    captions=(
                        Caption(On("crash"), "The picture crashes A.", "That was its only attempt."),
                        Caption(
                            On("dead"),
                            "The lease expires, and the job is a dead letter.",
                            "The queue can't tell whether the picture or the machine was to blame.",
                        ),
                    ),
                    answer=Answer(
                        Count(On("crash")),
                        "1 crash, and no second chance.",
                        (
                            "That's right for a broken picture. But a healthy job on an unlucky machine would "
                            "die too."
                        ),
                    ),
                ),
                Stop(3),
                Stop(
                    5,
                    captions=(
                        Caption(
                            On("crash", "J1", attempt=4),
                            "The picture crashes A yet again.",
                            "It's as broken as it was the first time.",
                        ),
                        Caption(
                            On("lease", "J2"),
                            "A good picture has waited 4 s.",
                            "Its only worker was restarting.",
                            numbers=(wait("J2"),),
                        ),
                        Caption(
                            On("dead"), "The last attempt is used up.", "The job is a dead letter after all."
                        ),
                    ),
                    answer=Answer(
                        Count(On("crash")),
                        "5 crashes, and the same dead letter.",
                        (
                            "More attempts help with trouble that passes. A job that always fails only does "
                            "more harm."
                        ),
                    ),
                ),
            ),
        ),
    ),
)

STORIES = (LIFE_OF_A_JOB, LATE_POLL, HEARTBEAT, ZOMBIE, CRASH_LOOP)
