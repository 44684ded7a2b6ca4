"""Flawed queues that get the order of jobs wrong.

Jobs get the ids J1, J2, ... in the order in which they're submitted, so changing a `Task` can shift the ids in
the captions. `captions/model.py` explains a `Guide` and a caption's `about`, and `captions/measures.py` has
`On`.
"""

from jobqueue.scheduling import DeficitRoundRobin, Limits, WeightedBands
from jobqueue.simulation import flawed as queues
from jobqueue.simulation.captions.measures import AtOnce, Between, Count, On, Polls, When, Which, wait
from jobqueue.simulation.captions.model import Answer, Caption, Guide, Option, Subject, jobs
from jobqueue.simulation.flawed import turns
from jobqueue.simulation.scenario import Flaw, Habits, ScenarioOptions, Task
from jobqueue.simulation.scenarios import fairness
from jobqueue.simulation.scenarios.story import story

LENDS_TO_THE_HIGHEST = story(
    "flawed_borrowing",
    "Lent to the highest",
    like=fairness.BORROWING,
    flaw=Flaw(
        queues.LendsToTheHighest,
        turns.LendingTurns,
        "normal gets five hand-outs for each one of low; the cycle says two",
    ),
    watch=("no lamp goes red: low still gets its own slot, but the borrowed slots go to the wrong band",),
    guide=Guide(
        Subject.BANDS,
        follow=jobs(12, 15),
        follow_as="low",
        under="hhhnnl",
        switch="Lend empty slots to the highest band",
        setup=(
            "The cycle is HHHNNL, and high soon runs out of jobs. The flawed queue lends each unused slot to "
            "the highest band that has work."
        ),
        question="In a round without high jobs, how many normal jobs run for each low one?",
        options=(Option("2 jobs", 2), Option("3 jobs", 3), Option("5 jobs", 5), Option("Low never runs", None)),
        captions=(
            Caption(
                On("lease", "J3"),
                "High is empty, so its slot is lent to normal.",
                "The right queue skips that slot, and is already on normal's own.",
            ),
            Caption(
                On("lease", "J5"),
                "Normal gets an extra job where low should have its turn.",
                "It has used the lent slot on top of its own.",
                is_crack=True,
                about="J5 A L",
            ),
            Caption(
                On("lease", "J12"),
                "Low gets its own slot, and no more.",
                "It doesn't starve, so none of the promises is broken.",
            ),
            Caption(
                On("lease", "J8"),
                "Normal has taken all three high slots.",
                "Its own two are still to come.",
                about="J8 A done",
            ),
            Caption(
                On("lease", "J13"),
                "Low's next turn comes after five normal jobs.",
                "In the right queue it came after two.",
                (
                    Count(On("lease", band="N"), after=On("lease", "J12"), by=On("lease", "J13")),
                    Count(
                        On("lease", band="N", twin=True),
                        after=On("lease", "J12", twin=True),
                        by=On("lease", "J13", twin=True),
                    ),
                ),
                about="J13 A done",
            ),
        ),
        answer=Answer(
            Count(On("lease", band="N"), after=On("lease", "J12"), by=On("lease", "J13")),
            "5 normal jobs for each low one, where the cycle says 2.",
            (
                "Lending upwards gives all the spare time to one band. Skipping the empty slots keeps the "
                "proportion that you asked for."
            ),
            mark="{} normal jobs in between",
            line="a low job starts",
        ),
    ),
)

MOVES_WHILE_IDLE = story(
    "flawed_idle_cycle",
    "The cycle that never rests",
    workers=(Habits("A", work_millis=1000, poll_millis=1000),),
    tasks=(
        Task(4500, "payment", priority=1, times=2),  # J1, J2
        Task(4500, "mail"),  # J3
        Task(4500, "report", priority=-1),  # J4
    ),
    options=ScenarioOptions(scheduler=WeightedBands("HHHNNL")),
    teaser_at=5400,
    lesson="07_priorities_and_fairness",
    exercise="ex08",
    flaw=Flaw(
        queues.MovesWhileIdle,
        turns.RestlessTurns,
        "who goes first after an idle time depends on how many polls found nothing",
    ),
    watch=("no lamp goes red: each band still gets its slots, but nobody can predict where the cycle starts",),
    guide=Guide(
        Subject.BANDS,
        follow=("J1", "J2"),
        follow_as="high",
        under="hhhnnl",
        switch="Move the cycle on empty polls",
        setup=(
            "The cycle is HHHNNL, and the flawed queue moves its pointer even when a poll finds nothing. The "
            "worker polls an empty queue five times. Then jobs of every band arrive together."
        ),
        numbers=(Polls(On("empty")),),
        question="Which band is served first?",
        options=(Option("High", "H"), Option("Normal", "N"), Option("Low", "L")),
        premise=1,
        captions=(
            Caption(
                On("submit", "J1"),
                "Jobs of every band arrive.",
                "Nothing has been handed out yet, so the cycle should be at its start.",
                about="jobs",
            ),
            Caption(
                On("lease", "J4"),
                "The low job goes first.",
                (
                    "Five empty polls have used up the high and normal slots. Only a hand-out should move the "
                    "pointer."
                ),
                (Polls(On("empty")),),
                is_crack=True,
                about="J4 A H",
            ),
            Caption(
                On("lease", "J1"),
                "The first high job starts 1 s late.",
                "With one more empty poll, it would have been first.",
                (Between(On("lease", "J1", twin=True), On("lease", "J1")),),
            ),
            Caption(
                On("done", "J3"),
                "Every job is done, in an order nobody chose.",
                "Each band got its slots, so none of the promises is broken.",
                about="done",
            ),
        ),
        answer=Answer(
            Polls(On("empty")),
            "Low: 5 empty polls have moved the cycle to its slot.",
            (
                "The order now depends on how often idle workers poll. In the right queue, a poll that gets "
                "nothing changes nothing."
            ),
            decided_by=(Which("band", On("lease")),),
            mark="{} empty polls",
            lead="Low",
        ),
    ),
)

NO_TENANTS = story(
    "flawed_tenants",
    "Tenants ignored",
    like=fairness.FAIR_NEIGHBOURS,
    flaw=Flaw(
        queues.NoTenants,
        turns.NoTurns,
        "everybody waits for one tenant's archive",
        "tenants_take_turns",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=("J13", "J14"),
        follow_as="bo",
        under="noisy_neighbour",
        switch="Always pick the oldest job",
        setup=(
            "Tenants are meant to take turns, but the flawed queue always picks the oldest job. acme sends "
            "12 pictures of a second each, and bo sends one at 1.5 s."
        ),
        question="How many of acme's pictures start while bo waits?",
        options=(Option("None", 0), Option("1 picture", 1), Option("10 pictures", 10), Option("All 12", 12)),
        premise=2,
        captions=(
            Caption(
                On("lease", "J2"),
                "acme is the only tenant so far.",
                "With one tenant, the flaw can't show.",
                about="acme A",
            ),
            Caption(On("submit", "J13"), "bo sends a picture.", "The next turn should be bo's.", about="bo"),
            Caption(
                On("lease", "J3"),
                "acme takes bo's turn.",
                "This queue looks at the age of a job, and never at its tenant.",
                is_crack=True,
                about="acme A bo",
            ),
            Caption(
                On("lease", "J9"),
                "bo's first picture is still waiting.",
                "The right queue has finished both of bo's.",
                about="bo done",
            ),
            Caption(
                On("lease", "J13"),
                "bo starts after 10.5 s.",
                "acme's whole archive went first.",
                (wait("J13"),),
                about="bo A done",
            ),
        ),
        answer=Answer(
            Count(On("lease", tenant="acme"), after=On("submit", "J13"), by=On("lease", "J13")),
            "10 pictures: all that acme had left.",
            (
                "Without turns, the busiest tenant decides how long everyone waits. In the right queue, bo "
                "waits 0.5 s."
            ),
            numbers=(wait("J13", twin=True),),
            mark="{} picture[s] while bo waits",
        ),
    ),
)

KEEPS_CREDIT = story(
    "flawed_credit",
    "Saved credit",
    workers=(Habits("A", work_millis=500, poll_millis=500),),
    tasks=(
        Task(0, "film", tenant="bo", times=14, cost=10),  # J1 to J14
        Task(0, "thumb", "now and then", tenant="acme", times=4, every_millis=1000),  # J15 to J18
        Task(4100, "thumb", "all at once", tenant="acme", times=40),  # J19 to J58
    ),
    work_millis={"thumb": 50},
    options=ScenarioOptions(scheduler=WeightedBands("N", tenants=DeficitRoundRobin(quantum=10))),
    teaser_at=3900,
    lesson="07_priorities_and_fairness",
    exercise="ex09",
    flaw=Flaw(
        queues.KeepsCredit,
        turns.SavingTurns,
        ("an idle tenant comes back with all the turns that it missed, and the others have to wait"),
        "tenants_take_turns",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=("J9",),
        follow_as="bo",
        under="long_jobs",
        switch="Let idle tenants keep their credit",
        setup=(
            "Each turn gives a tenant 10 credits. bo always has films waiting. acme sends four single "
            "thumbnails that cost 1 each, and then 40 at once. The flawed queue lets an idle tenant keep its "
            "credit."
        ),
        question="How many of acme's thumbnails run in a row?",
        options=(
            Option("1 thumbnail", 1),
            Option("10 thumbnails", 10),
            Option("20 thumbnails", 20),
            Option("All 40", 40),
        ),
        captions=(
            Caption(
                On("lease", "J15"),
                "acme gets 10 credits and spends 1.",
                "Its line is empty now, so the rest should be dropped. This queue keeps it.",
                about="acme A",
            ),
            Caption(
                On("lease", "J18"),
                "Each small job adds to acme's savings.",
                "You can't see that yet: both queues hand out the same jobs.",
                about="acme A",
            ),
            Caption(
                On("submit", "J19"),
                "acme sends 40 thumbnails.",
                "One turn should pay for ten of them.",
                about="acme",
            ),
            Caption(
                On("lease", "J29"),
                "acme's turn should be over, but it goes on.",
                "It's spending credit from the times when it had no work, and bo has to wait.",
                is_crack=True,
                about="acme A bo",
            ),
            Caption(
                On("lease", "J9"),
                "bo gets the worker back after the whole batch.",
                "In the right queue, this film started at 4.7 s.",
                (When(On("lease", "J9", twin=True)),),
                about="bo A done",
            ),
        ),
        answer=Answer(
            Count(On("lease", tenant="acme"), after=On("lease", "J8"), by=On("lease", "J9")),
            "40 in a row, where a turn pays for 10.",
            (
                "Credit is for saving up for a job that is waiting. A tenant whose line is empty must lose it, "
                "or quiet times turn into a burst."
            ),
            mark="{} in a row",
        ),
    ),
)

ONE_TURN_FOR_ALL_BANDS = story(
    "flawed_one_turn",
    "One turn for all bands",
    workers=(Habits("A", work_millis=1000, poll_millis=500),),
    tasks=tuple(
        Task(0, kind, tenant=tenant, priority=priority, times=3)
        for kind, priority in (("payment", 1), ("mail", 0))
        for tenant in ("acme", "bo")
    ),
    options=ScenarioOptions(scheduler=WeightedBands("HN")),
    teaser_at=2500,
    lesson="07_priorities_and_fairness",
    exercise="ex09",
    flaw=Flaw(
        queues.OneTurnForAllBands,
        turns.OneTurn,
        ("each turn in one band uses up the turn in the other: acme gets every high slot, bo every normal one"),
        "tenants_take_turns",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=jobs(4, 6),
        follow_as="bo",
        under="noisy_neighbour",
        switch="Share one turn between the bands",
        setup=(
            "acme and bo each have three high and three normal jobs. The bands alternate, and so do the "
            "tenants, starting with high and acme. The flawed queue keeps a single record of whose turn it "
            "is."
        ),
        question="How many of the first three high slots does bo get?",
        options=(Option("None", 0), Option("1 slot", 1), Option("2 slots", 2), Option("All 3", 3)),
        captions=(
            Caption(On("lease", "J1"), "acme gets the first high slot.", "The next high slot should be bo's."),
            Caption(
                On("lease", "J10"),
                "bo's turn is spent on a normal job.",
                "Both bands share one turn here. Each band should keep its own.",
                is_crack=True,
            ),
            Caption(
                On("lease", "J2"),
                "So the next high slot is acme's again.",
                "Bands and tenants now alternate in step.",
                about="J2 A bo",
            ),
            Caption(
                On("lease", "J3"),
                "acme gets every high slot.",
                "bo's mails go out while its urgent payments wait.",
                about="J3 A bo done",
            ),
            Caption(
                On("lease", "J4"),
                "bo's first payment starts after 6 s.",
                "In the right queue it waited 2 s.",
                (wait("J4"), wait("J4", twin=True)),
            ),
        ),
        answer=Answer(
            Count(On("lease", band="H", tenant="bo"), by=On("lease", band="H", nth=3)),
            "0 high slots for bo, until acme runs out.",
            (
                "Both tenants get the same number of jobs, so the totals look fair. But each band needs its "
                "own turn, or one tenant can get all the urgent slots."
            ),
            mark="bo gets {} high slot[s]",
            line="the third high slot",
        ),
    ),
)

LIMIT_ONCE_PER_BATCH = story(
    "flawed_batch",
    "A limit checked once per batch",
    workers=(Habits("A", work_millis=1000, lease_millis=30_000, poll_millis=1000, batch=4),),
    tasks=(Task(0, "mail", tenant="acme", times=6),),
    options=ScenarioOptions(limits=Limits(max_running_per_tenant=2)),
    teaser_at=500,
    lesson="07_priorities_and_fairness",
    exercise="ex09",
    flaw=Flaw(
        queues.LimitOncePerBatch,
        queues.LimitOncePerBatch,
        ("a limit that is checked once per batch is no limit: the larger the batch, the more jobs run"),
        "limits_hold",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=("J3", "J4"),
        under="band_limit",
        switch="Check the limit once per batch",
        setup=(
            "A tenant can have at most two jobs running. acme has six waiting, and a worker asks for four in "
            "one poll. The flawed queue checks the limit at the start of each poll."
        ),
        question="How many jobs does the worker get?",
        options=(Option("None", 0), Option("2 jobs", 2), Option("3 jobs", 3), Option("4 jobs", 4)),
        captions=(
            Caption(
                On("lease", "J1"),
                "The poll passes the check.",
                "None of acme's jobs was running.",
                about="jobs A",
            ),
            Caption(
                On("lease", "J2"),
                "acme is at its limit.",
                "The right queue ends the batch here.",
                about="jobs A",
            ),
            Caption(
                On("lease", "J3"),
                "A third job goes out.",
                "This queue doesn't check again, though each hand-out changes the count.",
                is_crack=True,
                about="jobs A",
            ),
            Caption(
                On("lease", "J4"),
                "Four jobs are running, with a limit of two.",
                "A bigger batch would have taken all six.",
                (AtOnce(On("lease")),),
                about="jobs A",
            ),
        ),
        answer=Answer(
            AtOnce(On("lease")),
            "4 jobs, twice the limit.",
            (
                "A limit must hold for every hand-out. If it's checked once per batch, the size of the batch "
                "decides how many jobs run."
            ),
            mark="{} jobs at once",
        ),
    ),
)

STORIES = (
    LENDS_TO_THE_HIGHEST,
    MOVES_WHILE_IDLE,
    NO_TENANTS,
    KEEPS_CREDIT,
    ONE_TURN_FOR_ALL_BANDS,
    LIMIT_ONCE_PER_BATCH,
)
