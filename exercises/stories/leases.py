"""Stories about leases and tokens.

A story is a simulation that the board plays, with a guide: a question, captions and an answer. Times are in
milliseconds. Jobs get the ids J1, J2, ... in the order in which they're submitted, so changing a `Task` can
shift the ids in the captions.

    Habits      a simulated worker; its `mishap` is what goes wrong for it
    Poke        what an operator does at an instant
    On          selects events, such as "lease" (a delivery), "effect" (the work is done) or "done" (a success)
    measure     computes a value from the events: `When`, `Between`, `Count`, `Which` and the like
    Caption     a bold claim and a sentence, shown at an event
    about       what is highlighted: "J1 A outside" is job J1, worker A, and the guide's `outside`
    Option      a guess; it's right if its value is the `Answer`'s `decided_by`, by default its first measure
    mark, lead  the answer's label in the last picture ("[s]" is a plural), and its first words, shown large
    Knob        the one setting that a reader can vary afterwards; `turn` puts a value into the story
    Stop        one value of a knob, with its own texts; the story's own value needs none
    watch       what to look out for, one line each
    teaser      the text on the story's card in the catalog; `teaser_at` is an instant that spoils nothing

tests/stories/test_guides.py plays each story, and fails if a number in the guide is neither a setting nor
the value of a measure beside it (`numbers`). `guide.py` and `Scenario` describe the other fields.
"""

from exercises.stories.guide import Answer, Caption, Guide, Knob, Option, Stop, Subject, jobs
from exercises.stories.knobs import of_policy, of_task, of_workers
from exercises.stories.measures import Between, Count, On, Until, When, Which, wait
from exercises.stories.story import story
from jobqueue.simulation.scenario import Habits, Mishap, MishapKind, Outage, Poke, Task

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
    lesson="life_of_a_job",
    exercise="your_own_queue",
    watch=(
        "the invoice overtakes the emails, because its priority is higher",
        "a failed email backs off, and then runs again as attempt 2",
        "a scheduled job isn't ready before its scheduled time, even if the worker is idle",
    ),
    guide=Guide(
        Subject.RETRIES,
        follow=("J1",),
        lanes=jobs(1, 3),
        outside="the mail server",
        teaser="Two emails are waiting when an urgent invoice arrives. Which is done first?",
        setup=(
            "One worker has two emails to send, but the mail server is down until 4 s. While the worker tries "
            "to send the first email, an urgent invoice arrives."
        ),
        numbers=(Count(On("submit"), by=On("lease")),),
        question="Which job is done first?",
        options=(
            Option("The invoice", value="J3"),
            Option("The first email", value="J1"),
            Option("The second email", value="J2"),
        ),
        premise=1,
        captions=(
            Caption(
                On("lease", "J1", attempt=1),
                "Worker A polls and gets the oldest job.",
                "A holds a lease on J1, so no other worker can get that job.",
            ),
            Caption(
                On("submit", "J3"),
                "An urgent invoice arrives.",
                "Its high priority puts it at the front of the line. The resize job is scheduled for later.",
                about="J3 J4",
            ),
            Caption(
                On("fail", "J1", attempt=1),
                "The first email fails.",
                "The job backs off for 1 s, so worker A is free to run the invoice.",
            ),
            Caption(
                On("done", "J3"),
                "The invoice is done first.",
                "It arrived after the emails, but it has a higher priority.",
                about="J3 A",
            ),
            Caption(
                On("lease", "J1", attempt=2),
                "The first email gets another attempt.",
                "It rejoined the line behind the second email. By now, the mail server is back up.",
                about="J1 A outside",
            ),
            Caption(
                On("cancel", "J5"),
                "An operator cancels the newsletter.",
                "No worker has started that job, so it never runs.",
            ),
            Caption(
                On("lease", "J4"),
                "The scheduled job finally starts.",
                "Worker A was idle, but J4 wasn't ready until 14.5 s.",
                numbers=(When(On("due", "J4")),),
            ),
        ),
        answer=Answer(
            Which("job", On("done")),
            "The invoice is done first, although it arrived after the emails.",
            (
                "A failed job doesn't block other jobs while it backs off. Among the ready jobs, the one with "
                "the highest priority goes first."
            ),
            mark="{} is done first",
            lead="The invoice",
        ),
        knob=Knob(
            name="priority",
            setting="With the invoice at priority {}",
            invitation="Give the invoice priority {}",
            suggested=0,
            question="Does the invoice still overtake the emails?",
            turn=of_task(index=2, field="priority"),
            stops=(
                Stop(
                    0,
                    captions=(
                        Caption(
                            On("submit", "J3"),
                            "The invoice joins the back of the line.",
                            "It has the same priority as the emails, so the older jobs go first.",
                            about="J3 J2",
                        ),
                        Caption(
                            On("done", "J2"),
                            "The second email is done first.",
                            "The first email failed, and had to back off.",
                        ),
                        Caption(
                            On("lease", "J3"),
                            "The invoice still runs before the retry.",
                            "When a job's backoff ends, the job joins the back of the line.",
                            about="J3 A J1",
                        ),
                    ),
                    answer=Answer(
                        Which("job", On("done")),
                        "The second email is done first, and then the invoice.",
                        "Among jobs of equal priority, the one that has been ready longest goes first.",
                        lead="The second email",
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
    lesson="leases_and_expiry",
    exercise="your_own_queue",
    watch=(
        "the attempt failed when the lease expired, at 5.0 s, although nobody noticed until later",
        "the backoff starts when the lease expires, so the retry was due at 6.0 s",
        "B gets the job immediately, as attempt 2",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        teaser="A worker crashes. When is its job ready again?",
        setup=(
            "Worker A gets a job with a 5 s lease, and then crashes. A failed job backs off for 1 s. It's a "
            "quiet night, so the next worker doesn't poll until 60 s."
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
            Caption(On("lease", "J1", attempt=1), "Worker A gets the job.", "Its lease lasts 5 s."),
            Caption(
                On("crash", "J1", attempt=1),
                "Worker A crashes.",
                "A crashed worker can't report, so the queue assumes that A is still working.",
            ),
            Caption(
                On("expire", "J1", attempt=1),
                "The lease expires, even though no worker is polling.",
                "The attempt counts as failed at this moment, so the backoff starts now.",
            ),
            Caption(
                On("due", "J1"), "The job is ready for its retry.", "It will run as soon as a worker polls."
            ),
            Caption(
                On("lease", "J1", attempt=2),
                "Worker B polls and gets the job immediately.",
                "The job has been ready for 54 s.",
                numbers=(Between(On("due", "J1"), On("lease", "J1", attempt=2)),),
            ),
        ),
        answer=Answer(
            When(On("due", "J1")),
            "6 s, which is the lease's expiry time plus the backoff.",
            (
                "The backoff starts at the lease's expiry time, even if nobody notices the expiry until later. "
                "So a quiet night doesn't delay the retry."
            ),
            mark="ready at {}",
        ),
        knob=Knob(
            name="lease",
            setting="With a lease of {}",
            invitation="Make the lease {}",
            suggested=90_000,
            question="Does B still get the job immediately?",
            turn=of_workers("lease_millis"),
            stops=(
                Stop(5000),
                Stop(
                    30_000,
                    captions=(
                        Caption(
                            On("crash"), "Worker A crashes.", "The queue will wait for A's report until 30 s."
                        ),
                        Caption(
                            On("expire"),
                            "The lease expires.",
                            "No other worker is polling yet, so the longer lease hasn't delayed anything.",
                        ),
                        Caption(
                            On("lease", "J1", attempt=2),
                            "Worker B still gets the job immediately.",
                            "The job has been ready for 29 s.",
                            numbers=(Between(On("due"), On("lease", "J1", attempt=2)),),
                        ),
                    ),
                    answer=Answer(
                        When(On("due")),
                        "31 s is when the job is ready, which is still before B's first poll.",
                        "A long lease delays the retry only if another worker is waiting for the job.",
                    ),
                ),
                Stop(
                    90_000,
                    captions=(
                        Caption(
                            On("crash"), "Worker A crashes.", "The queue will wait for A's report until 90 s."
                        ),
                        Caption(
                            On("empty"),
                            "Worker B polls and gets nothing.",
                            "As far as the queue knows, A is still working.",
                            about="B J1 A",
                        ),
                        Caption(
                            On("lease", "J1", attempt=2),
                            "Worker B finally gets the job.",
                            "B has been polling for 31 s without getting a job.",
                            numbers=(Between(On("empty"), On("lease", "J1", attempt=2)),),
                        ),
                    ),
                    answer=Answer(
                        When(On("due")),
                        "91 s pass before the job is ready again, although A crashed at 2 s.",
                        (
                            "The longer the lease is, the longer a crash can go unnoticed. No other worker can "
                            "get the job until the lease expires."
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
    lesson="heartbeats",
    exercise="your_queue_grows",
    watch=(
        "each renewal moves the lease's expiry time to 3 s after the renewal",
        "A keeps its job for longer than its first lease, so B gets nothing",
        "when A crashes, the renewals stop, and the lease expires 3 s after the last one",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        teaser="What if the work takes longer than the lease?",
        setup=(
            "Worker A needs 12 s to encode a film, but its lease lasts only 3 s. So A renews the lease every "
            "second, which is called a heartbeat. At 5.5 s, A crashes."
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
                "Worker A gets a long job with a short lease.",
                "The work takes 12 s, but the lease lasts only 3 s.",
            ),
            Caption(
                On("renew", "J1", attempt=1),
                "Worker A renews its lease.",
                "The renewed lease is measured from now, so it expires at 4 s.",
                numbers=(Until(On("renew")),),
            ),
            Caption(
                On("renew", "J1", attempt=1, nth=4),
                "Worker A keeps renewing its lease.",
                "That's how A has kept the job for 4 s with a 3 s lease.",
                numbers=(When(On("renew", nth=4)),),
            ),
            Caption(
                On("crash"),
                "Worker A crashes, so its heartbeats stop.",
                "The queue won't find out until the lease expires.",
            ),
            Caption(On("expire"), "The lease expires.", "The last heartbeat was 3 s ago."),
            Caption(
                On("lease", "J1", attempt=2),
                "Worker B takes over the job.",
                "The job was without a worker for only 3.5 s. B is faster than A, and needs just 3 s.",
                numbers=(Between(On("crash"), On("lease", "J1", attempt=2)),),
                about="J1 B A",
            ),
        ),
        answer=Answer(
            When(On("expire")),
            "8 s, which is one lease length after the last heartbeat.",
            (
                "With heartbeats, a healthy worker keeps its job for as long as the work takes. If the worker "
                "crashes, its short lease soon expires, and another worker can take over."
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
                            "Worker A renews its lease with 1 s to spare.",
                            "If one heartbeat is delayed for that long, A loses the job.",
                        ),
                        Caption(
                            On("crash"),
                            "Worker A crashes.",
                            "Its last heartbeat was at 4 s.",
                            numbers=(When(On("renew", worker="A", nth=-1)),),
                        ),
                        Caption(
                            On("expire"),
                            "The lease expires.",
                            "As before, that happens 3 s after the last heartbeat.",
                        ),
                    ),
                    answer=Answer(
                        When(On("expire")),
                        "7 s is when the lease expires. The heartbeats still work, but with little margin.",
                        (
                            "Fewer heartbeats mean less work for the queue. But if a single heartbeat gets "
                            "lost, the lease expires."
                        ),
                    ),
                ),
                Stop(
                    4000,
                    captions=(
                        Caption(
                            On("expire"),
                            "The lease expires before the first heartbeat.",
                            "Worker A is healthy, and is still working on the job.",
                        ),
                        Caption(
                            On("refuse"),
                            "A's heartbeat comes too late.",
                            "The queue rejects the renewal, so A stops working.",
                        ),
                        Caption(
                            On("lease", "J1", attempt=2),
                            "Worker B starts the film from the beginning.",
                            "A's 4 s of work are wasted. B is faster than A, and needs 3 s.",
                        ),
                    ),
                    answer=Answer(
                        When(On("expire")),
                        "3 s is when the lease expires, so a healthy worker loses its job.",
                        (
                            "A worker must renew its lease well before it expires. A common choice is to renew "
                            "after a third of the lease."
                        ),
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
    lesson="zombies_and_fencing",
    exercise="your_own_queue",
    watch=(
        "when the lease expires at 30.0 s, the queue counts attempt 1 as failed",
        "B gets the same job with a new token",
        "A still has the old token, which is how the queue tells the two workers apart",
        "the invoice is sent twice, because rejecting A's report doesn't undo A's work",
    ),
    guide=Guide(
        Subject.EFFECTS,
        follow=("J1",),
        outside="the customer",
        teaser="A frozen worker wakes up. Whose report counts?",
        setup=(
            "Worker A freezes while it's preparing an invoice, so the queue gives the job to worker B. Then A "
            "wakes up and continues, and both workers report success."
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
                "Worker A gets the job.",
                "A has a 30 s lease, and a token that identifies this lease.",
            ),
            Caption(
                On("freeze", "J1", attempt=1),
                "Worker A freezes.",
                "The queue doesn't know that, so it keeps waiting for A's report.",
            ),
            Caption(
                On("expire", "J1", attempt=1),
                "A's lease expires, so its token stops working.",
                "The queue will retry the job, but A doesn't know that it has lost the lease.",
            ),
            Caption(
                On("lease", "J1", attempt=2),
                "Worker B gets the same job, with a new token.",
                "B will take 10 s to send the invoice.",
                about="J1 B A",
            ),
            Caption(
                On("refuse", "J1", attempt=1),
                "A wakes up, sends the invoice and reports success.",
                "The queue rejects the report, because A's token is out of date.",
            ),
            Caption(
                On("done", "J1", attempt=2),
                "B sends the invoice too, so the customer gets it twice.",
                "Rejecting A's report didn't undo A's work.",
            ),
        ),
        answer=Answer(
            Count(On("effect", "J1")),
            "B's report counts, but 2 invoices reach the customer.",
            (
                "The queue rejected A's report, because A's token was out of date. But A had already sent its "
                "invoice, and the queue can't undo that."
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
                            "A's lease has expired, so B gets the job.",
                            (
                                "B needs 10 s for the work, which leaves no time to report before its lease "
                                "expires."
                            ),
                            about="J1 B A",
                        ),
                        Caption(
                            On("refuse", "J1", attempt=2),
                            "B sends the invoice, but its lease has just expired.",
                            "The queue rejects B's report, even though B is healthy.",
                        ),
                        Caption(
                            On("refuse", "J1", attempt=3),
                            "B tries again, and is too late again.",
                            "That was the last attempt, so the job has become a dead letter.",
                        ),
                        Caption(
                            On("refuse", "J1", attempt=1),
                            "Worker A wakes up and sends yet another invoice.",
                            "The queue rejects A's report too.",
                        ),
                    ),
                    answer=Answer(
                        Count(On("effect", "J1")),
                        "3 invoices go out, and the job becomes a dead letter.",
                        "If the lease is too short for the work, even healthy workers become zombies.",
                    ),
                ),
                Stop(
                    20_000,
                    captions=(
                        Caption(
                            On("lease", "J1", attempt=2),
                            "A's lease has expired, so B gets the job.",
                            "Worker A is still frozen.",
                            about="J1 B A",
                        ),
                        Caption(
                            On("done", "J1"),
                            "Worker B sends the invoice and reports success.",
                            "The job is done before A wakes up.",
                        ),
                        Caption(
                            On("refuse", "J1"),
                            "Worker A wakes up and sends the invoice too.",
                            "The queue rejects A's report, because the job is already done.",
                        ),
                    ),
                    answer=Answer(
                        Count(On("effect", "J1")),
                        "2 invoices go out, and this time B's is first.",
                        "With a shorter lease, the job is done sooner, but the zombie still sends its invoice.",
                    ),
                ),
                Stop(30_000),
                Stop(
                    40_000,
                    captions=(
                        Caption(On("freeze"), "Worker A freezes.", "This time, its lease lasts until 40 s."),
                        Caption(
                            On("wake"),
                            "Worker A wakes up before its lease expires.",
                            "A still holds the job, so B never gets it.",
                            about="A J1 B",
                        ),
                        Caption(
                            On("done", "J1"),
                            "Worker A sends the invoice and reports success.",
                            "The queue accepts the report, because A's token is still valid.",
                        ),
                    ),
                    answer=Answer(
                        Count(On("effect", "J1")),
                        "1 invoice goes out, because A wakes up before its lease expires.",
                        (
                            "When A reports at 35 s, its lease is still valid. The trade-off is that a crashed "
                            "worker would block its job for 40 s."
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
    lesson="dead_letters",
    exercise="dead_letters_and_redrive",
    watch=(
        "an attempt is counted when a worker gets the job, so every crash uses up an attempt",
        "the leases expire at 1.0 s, 6.0 s and 11.0 s, although the worker never reports",
        "after the third attempt, the job becomes a dead letter, and the worker is free for the next job",
    ),
    guide=Guide(
        Subject.LEASES,
        follow=("J1",),
        teaser="A broken picture crashes its worker. How many times?",
        setup=(
            "A broken picture crashes any worker that opens it, and a supervisor restarts the worker each "
            "time. The queue allows three attempts, but a crashed worker never reports a failure."
        ),
        question="How many times does the picture crash the worker?",
        options=(
            Option("Once", value=1),
            Option("3 times", value=3),
            Option("4 times", value=4),
            Option("It never stops", value=None),
        ),
        premise=1,
        captions=(
            Caption(
                On("crash", "J1", attempt=1),
                "The picture crashes worker A.",
                "A can't report the failure to the queue.",
            ),
            Caption(
                On("expire", "J1", attempt=1),
                "The lease expires, which counts as a failed attempt.",
                "The queue already counted this attempt when A got the job.",
            ),
            Caption(
                On("crash", "J1", attempt=2),
                "Worker A restarts, gets the same job, and crashes again.",
                "A doesn't remember its earlier crash, so only the queue can end this loop.",
            ),
            Caption(
                On("dead", "J1"),
                "The job has used up its last attempt.",
                "It becomes a dead letter, and waits for an operator.",
            ),
            Caption(
                On("done", "J2"),
                "The next picture is resized successfully.",
                "Now that the broken picture is out of the line, A can work again.",
            ),
        ),
        answer=Answer(
            Count(On("crash")),
            "3 crashes, and then the job becomes a dead letter.",
            (
                "Every delivery uses up an attempt, even if the worker never reports. That's how a queue stops "
                "a job that crashes its workers."
            ),
            mark="{} crash[es]",
        ),
        knob=Knob(
            name="attempts",
            setting="With a limit of {}",
            invitation="Allow {} attempt[s]",
            suggested=5,
            question="Does the job succeed with more attempts?",
            turn=of_policy("max_attempts"),
            stops=(
                Stop(
                    1,
                    captions=(
                        Caption(
                            On("crash"), "The picture crashes worker A.", "That was the job's only attempt."
                        ),
                        Caption(
                            On("dead"),
                            "The lease expires, and the job becomes a dead letter.",
                            "The queue can't tell whether the picture or the machine caused the crash.",
                        ),
                    ),
                    answer=Answer(
                        Count(On("crash")),
                        "1 crash, and the job is never retried.",
                        (
                            "That's what you want for a broken picture. But a good job would also become a "
                            "dead letter if its machine happened to crash."
                        ),
                    ),
                ),
                Stop(3),
                Stop(
                    5,
                    captions=(
                        Caption(
                            On("crash", "J1", attempt=4),
                            "The picture crashes worker A yet again.",
                            "Retrying doesn't help, because the picture is still broken.",
                        ),
                        Caption(
                            On("lease", "J2"),
                            "A good picture has had to wait for 4 s.",
                            "The only worker was restarting after a crash.",
                            numbers=(wait("J2"),),
                        ),
                        Caption(
                            On("dead"),
                            "The job has used up its last attempt.",
                            "It becomes a dead letter after all.",
                        ),
                    ),
                    answer=Answer(
                        Count(On("crash")),
                        "5 crashes, and the job still becomes a dead letter.",
                        (
                            "More attempts help when a problem is temporary. If a job always fails, they only "
                            "cause more crashes."
                        ),
                    ),
                ),
            ),
        ),
    ),
)

STORIES = (LIFE_OF_A_JOB, LATE_POLL, HEARTBEAT, ZOMBIE, CRASH_LOOP)
