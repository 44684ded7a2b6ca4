"""Flawed queues that get the order of jobs wrong.

Jobs get the ids J1, J2, ... in the order in which they're submitted, so changing a `Task` can shift the ids in
the captions. `guide.py` explains a `Guide` and a caption's `about`, and `measures.py` has
`On`.
"""

from exercises.stories import fairness
from exercises.stories.guide import Answer, Caption, Guide, Option, Subject, jobs
from exercises.stories.measures import AtOnce, Between, Count, On, Polls, When, Which, wait
from exercises.stories.story import story
from jobqueue.scheduling import DeficitRoundRobin, Limits, WeightedBands
from jobqueue.simulation import flawed as queues
from jobqueue.simulation.flawed import turns
from jobqueue.simulation.scenario import Flaw, Habits, ScenarioOptions, Task

LENDS_TO_THE_HIGHEST = story(
    "flawed_borrowing",
    "Lent to the highest",
    like=fairness.BORROWING,
    flaw=Flaw(
        queues.LendsToTheHighest,
        turns.LendingTurns,
        "the normal band gets five deliveries for each one in the low band, although the cycle says two",
    ),
    watch=(
        (
            "no guarantee is broken, because the low band still gets its own slot, but the unused slots all go "
            "to one band"
        ),
    ),
    guide=Guide(
        Subject.BANDS,
        follow=jobs(12, 15),
        follow_as="low",
        under="hhhnnl",
        switch="Lend empty slots to the highest band",
        setup=(
            "The cycle is HHHNNL, and the high band soon runs out of jobs. The flawed queue lends each unused "
            "slot to the highest band that has jobs."
        ),
        question="Once the high band is empty, how many normal jobs run for each low-priority job?",
        options=(Option("2 jobs", 2), Option("3 jobs", 3), Option("5 jobs", 5), Option("Low never runs", None)),
        captions=(
            Caption(
                On("lease", "J3"),
                "The high band is empty, so its slot goes to the normal band.",
                "The correct queue skips that slot, and uses one of the normal band's own slots.",
            ),
            Caption(
                On("lease", "J5"),
                "An extra normal job runs when it should be the low band's turn.",
                "The normal band has used the high band's slot in addition to its own slots.",
                is_crack=True,
                about="J5 A L",
            ),
            Caption(
                On("lease", "J12"),
                "The low band gets only its own slot.",
                "The low band doesn't starve, so the queue isn't breaking any of its promises.",
            ),
            Caption(
                On("lease", "J8"),
                "The normal band has taken all three high slots.",
                "It will also get its own two slots.",
                about="J8 A done",
            ),
            Caption(
                On("lease", "J13"),
                "The low band's next turn comes after five normal jobs.",
                "In the correct queue, it came after two.",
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
            "5 normal jobs run for each low-priority job, although the cycle says 2.",
            (
                "If unused slots go to the highest band with jobs, that band gets all the spare time. Skipping "
                "the unused slots keeps the ratio that you asked for."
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
    lesson="priorities_and_fairness",
    exercise="your_queue_grows",
    flaw=Flaw(
        queues.MovesWhileIdle,
        turns.RestlessTurns,
        "after an idle period, the band that goes first depends on how many polls found nothing",
    ),
    watch=(
        (
            "no guarantee is broken, because each band still gets its slots, but you can't predict where the "
            "cycle starts"
        ),
    ),
    guide=Guide(
        Subject.BANDS,
        follow=("J1", "J2"),
        follow_as="high",
        under="hhhnnl",
        switch="Move the cycle on empty polls",
        setup=(
            "The cycle is HHHNNL, and the flawed queue moves to the next slot even when a poll finds nothing. "
            "The worker polls the empty queue five times. Then jobs arrive in all bands at the same time."
        ),
        numbers=(Polls(On("empty")),),
        question="Which band is served first?",
        options=(Option("High", "H"), Option("Normal", "N"), Option("Low", "L")),
        premise=1,
        captions=(
            Caption(
                On("submit", "J1"),
                "Jobs arrive in all bands.",
                "No job has been delivered yet, so the cycle should still be at its first slot.",
                about="jobs",
            ),
            Caption(
                On("lease", "J4"),
                "The low-priority job goes first.",
                (
                    "Five empty polls have used up the high and normal slots. Only a delivery should move the "
                    "cycle's pointer."
                ),
                (Polls(On("empty")),),
                is_crack=True,
                about="J4 A H",
            ),
            Caption(
                On("lease", "J1"),
                "The first high-priority job starts 1 s late.",
                "After one more empty poll, this job would have gone first.",
                (Between(On("lease", "J1", twin=True), On("lease", "J1")),),
            ),
            Caption(
                On("done", "J3"),
                "All jobs are done, but their order was down to chance.",
                "Each band got its slots, so the queue didn't break any of its promises.",
                about="done",
            ),
        ),
        answer=Answer(
            Polls(On("empty")),
            "Low, because 5 empty polls have moved the cycle to the low slot.",
            (
                "In the flawed queue, the order of jobs depends on how often idle workers poll. In the correct "
                "queue, an empty poll doesn't move the cycle."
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
        "all other tenants have to wait until one tenant's large batch is done",
        "tenants_take_turns",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=("J13", "J14"),
        follow_as="bo",
        under="noisy_neighbour",
        switch="Always pick the oldest job",
        setup=(
            "Tenants are meant to take turns, but the flawed queue always picks the oldest job. Tenant acme "
            "submits 12 pictures that take a second each, and tenant bo submits one at 1.5 s."
        ),
        question="How many of acme's pictures start while bo waits?",
        options=(Option("None", 0), Option("1 picture", 1), Option("10 pictures", 10), Option("All 12", 12)),
        premise=2,
        captions=(
            Caption(
                On("lease", "J2"),
                "acme is the only tenant so far.",
                "With only one tenant, the bug has no effect.",
                about="acme A",
            ),
            Caption(
                On("submit", "J13"), "Tenant bo submits a picture.", "The next turn should be bo's.", about="bo"
            ),
            Caption(
                On("lease", "J3"),
                "Tenant acme gets the turn that should be bo's.",
                "This queue picks the oldest job, and ignores which tenant it belongs to.",
                is_crack=True,
                about="acme A bo",
            ),
            Caption(
                On("lease", "J9"),
                "bo's first picture is still waiting.",
                "The correct queue has already finished both of bo's pictures.",
                about="bo done",
            ),
            Caption(
                On("lease", "J13"),
                "bo's first picture starts after 10.5 s.",
                "All of acme's pictures went first.",
                (wait("J13"),),
                about="bo A done",
            ),
        ),
        answer=Answer(
            Count(On("lease", tenant="acme"), after=On("submit", "J13"), by=On("lease", "J13")),
            "10 pictures, which is all that acme had left.",
            (
                "If tenants don't take turns, everyone has to wait behind the busiest tenant. In the correct "
                "queue, bo waits only 0.5 s."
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
    lesson="priorities_and_fairness",
    exercise="tenants_and_cost",
    flaw=Flaw(
        queues.KeepsCredit,
        turns.SavingTurns,
        (
            "a tenant saves up unused credits while it's idle, and later spends them all while the other "
            "tenants wait"
        ),
        "tenants_take_turns",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=("J9",),
        follow_as="bo",
        under="long_jobs",
        switch="Let idle tenants keep their credit",
        setup=(
            "Each turn gives a tenant 10 credits. Tenant bo always has films waiting. Tenant acme submits four "
            "thumbnails one by one, and then 40 together. Each costs 1 credit. The flawed queue lets an idle "
            "tenant keep its credits."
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
                "Tenant acme gets 10 credits and spends 1.",
                (
                    "Now acme has no jobs waiting, so it should lose the other credits. This queue lets acme "
                    "keep them."
                ),
                about="acme A",
            ),
            Caption(
                On("lease", "J18"),
                "With each small job, acme saves up more credits.",
                "You can't see the bug yet, because both queues deliver the same jobs.",
                about="acme A",
            ),
            Caption(
                On("submit", "J19"),
                "Tenant acme submits 40 thumbnails.",
                "One turn should pay for only ten of them.",
                about="acme",
            ),
            Caption(
                On("lease", "J29"),
                "acme's turn should be over, but it continues.",
                "While bo waits, acme spends the credits that it saved when it had no jobs.",
                is_crack=True,
                about="acme A bo",
            ),
            Caption(
                On("lease", "J9"),
                "bo's next film has to wait for acme's whole batch.",
                "In the correct queue, this film started at 4.7 s.",
                (When(On("lease", "J9", twin=True)),),
                about="bo A done",
            ),
        ),
        answer=Answer(
            Count(On("lease", tenant="acme"), after=On("lease", "J8"), by=On("lease", "J9")),
            "40 thumbnails run in a row, although one turn pays for only 10.",
            (
                "A tenant may only save credits for a job that is already waiting. If an idle tenant keeps its "
                "credits, it can later take over the worker for a long time."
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
    lesson="priorities_and_fairness",
    exercise="tenants_and_cost",
    flaw=Flaw(
        queues.OneTurnForAllBands,
        turns.OneTurn,
        (
            "a turn in one band also counts in the other, so acme gets every high slot, and bo gets every "
            "normal slot"
        ),
        "tenants_take_turns",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=jobs(4, 6),
        follow_as="bo",
        under="noisy_neighbour",
        switch="Share one turn between the bands",
        setup=(
            "Tenants acme and bo each have three high-priority jobs and three normal ones. The bands "
            "alternate, starting with the high band, and so do the tenants, starting with acme. The flawed "
            "queue tracks whose turn it is only once for all bands."
        ),
        question="How many of the first three high slots does bo get?",
        options=(Option("None", 0), Option("1 slot", 1), Option("2 slots", 2), Option("All 3", 3)),
        captions=(
            Caption(
                On("lease", "J1"), "Tenant acme gets the first high slot.", "The next high slot should be bo's."
            ),
            Caption(
                On("lease", "J10"),
                "bo's turn is used up by a normal job.",
                "In this queue, both bands share one turn order. Each band should have its own.",
                is_crack=True,
            ),
            Caption(
                On("lease", "J2"),
                "So acme gets the next high slot too.",
                "Whenever it's the high band's turn, it's also acme's turn.",
                about="J2 A bo",
            ),
            Caption(
                On("lease", "J3"),
                "Tenant acme gets every high slot.",
                "bo's emails are sent while its urgent payments wait.",
                about="J3 A bo done",
            ),
            Caption(
                On("lease", "J4"),
                "bo's first payment starts after 6 s.",
                "In the correct queue, it waited only 2 s.",
                (wait("J4"), wait("J4", twin=True)),
            ),
        ),
        answer=Answer(
            Count(On("lease", band="H", tenant="bo"), by=On("lease", band="H", nth=3)),
            "0 high slots go to bo until acme runs out of high-priority jobs.",
            (
                "Both tenants get the same number of jobs, so the totals look fair. But unless each band "
                "tracks its own turns, one tenant can get all the high slots."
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
    lesson="priorities_and_fairness",
    exercise="tenants_and_cost",
    flaw=Flaw(
        queues.LimitOncePerBatch,
        queues.LimitOncePerBatch,
        "the limit is checked only once per batch, so a large batch can exceed it",
        "limits_hold",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=("J3", "J4"),
        under="band_limit",
        switch="Check the limit once per batch",
        setup=(
            "A tenant may have at most two jobs running. Tenant acme has six jobs waiting, and a worker asks "
            "for four in one poll. The flawed queue checks the limit only at the start of each poll."
        ),
        question="How many jobs does the worker get?",
        options=(Option("None", 0), Option("2 jobs", 2), Option("3 jobs", 3), Option("4 jobs", 4)),
        captions=(
            Caption(
                On("lease", "J1"),
                "The queue checks the limit, and allows the poll.",
                "None of acme's jobs were running yet.",
                about="jobs A",
            ),
            Caption(
                On("lease", "J2"),
                "Tenant acme has reached its limit.",
                "The correct queue ends the batch here.",
                about="jobs A",
            ),
            Caption(
                On("lease", "J3"),
                "The worker gets a third job.",
                "This queue doesn't check the limit again, although each delivery adds a running job.",
                is_crack=True,
                about="jobs A",
            ),
            Caption(
                On("lease", "J4"),
                "Four jobs are running, although the limit is two.",
                "With a bigger batch, the worker would have gotten all six.",
                (AtOnce(On("lease")),),
                about="jobs A",
            ),
        ),
        answer=Answer(
            AtOnce(On("lease")),
            "4 jobs, which is twice the limit.",
            (
                "The queue must check the limit before every delivery. If it checks only once per batch, a "
                "large batch can exceed the limit."
            ),
            mark="{} jobs at a time",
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
