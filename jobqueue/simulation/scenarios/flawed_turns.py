"""Flawed queues that get the order of jobs wrong."""

from jobqueue.scheduling import DeficitRoundRobin, Limits, WeightedBands
from jobqueue.simulation import flawed as queues
from jobqueue.simulation.flawed import turns
from jobqueue.simulation.scenario import Flaw, Habits, ScenarioOptions, Task
from jobqueue.simulation.scenarios import fairness
from jobqueue.simulation.scenarios.basics import flawed_story, scenario_of

LENDS_TO_THE_HIGHEST = flawed_story(
    fairness.BORROWING,
    "flawed_borrowing",
    "Lent to the highest",
    "This queue lends unused high slots to the highest band with work. How often is low served?",
    Flaw(
        queues.LendsToTheHighest,
        turns.LendingTurns,
        "normal gets five hand-outs for each one of low; the cycle says two",
    ),
    "no lamp goes red: low still gets its own slot, but the borrowed slots go to the wrong band",
)

MOVES_WHILE_IDLE = flawed_story(
    scenario_of(
        (
            "For four seconds there's nothing to do, and the worker polls in vain. Then high, normal and "
            "low jobs arrive all at once."
        ),
        workers=(Habits("A", work_millis=1000, poll_millis=1000),),
        tasks=(
            Task(4500, "payment", priority=1, times=2),
            Task(4500, "mail"),
            Task(4500, "report", priority=-1),
        ),
        options=ScenarioOptions(scheduler=WeightedBands("HHHNNL")),
        teaser_at=5400,
        lesson="07_priorities_and_fairness",
        exercise="ex08",
    ),
    "flawed_idle_cycle",
    "The cycle that never rests",
    "The queue was idle, then jobs of every band arrive. Which one is handed out first?",
    Flaw(
        queues.MovesWhileIdle,
        turns.RestlessTurns,
        "who goes first after an idle time depends on how many polls found nothing",
    ),
    ("no lamp goes red: each band still gets its slots, but nobody can predict where the cycle starts"),
)

NO_TENANTS = flawed_story(
    fairness.FAIR_NEIGHBOURS,
    "flawed_tenants",
    "Tenants ignored",
    ("Tenants should take turns in this queue. How long does bo's picture wait behind acme's archive?"),
    Flaw(
        queues.NoTenants,
        turns.NoTurns,
        "everybody waits for one tenant's archive",
        "tenants_take_turns",
    ),
)

KEEPS_CREDIT = flawed_story(
    scenario_of(
        (
            "Turns are paid for by cost, 10 credits each. bo has a line of jobs of cost 10. acme submits "
            "one cheap job now and then, and finally forty at once."
        ),
        workers=(Habits("A", work_millis=500, poll_millis=500),),
        tasks=(
            Task(0, "film", tenant="bo", times=14, cost=10),
            Task(0, "thumb", "now and then", tenant="acme", times=4, every_millis=1000),
            Task(4100, "thumb", "all at once", tenant="acme", times=40),
        ),
        work_millis={"thumb": 50},
        options=ScenarioOptions(scheduler=WeightedBands("N", tenants=DeficitRoundRobin(quantum=10))),
        teaser_at=3900,
        lesson="07_priorities_and_fairness",
        exercise="ex09",
    ),
    "flawed_credit",
    "Saved credit",
    "acme's line was empty again and again. How many of its jobs go in a row once it has many?",
    Flaw(
        queues.KeepsCredit,
        turns.SavingTurns,
        ("an idle tenant comes back with all the turns that it missed, and the others have to wait"),
        "tenants_take_turns",
    ),
)

ONE_TURN_FOR_ALL_BANDS = flawed_story(
    scenario_of(
        (
            "acme and bo both have high and normal jobs, and the cycle alternates between high and normal. "
            "In each band the two tenants take turns, but this queue remembers only one turn for both "
            "bands."
        ),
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
    ),
    "flawed_one_turn",
    "One turn for all bands",
    "High and normal alternate, and so do acme and bo. Who gets the high slots?",
    Flaw(
        queues.OneTurnForAllBands,
        turns.OneTurn,
        ("each turn in one band uses up the turn in the other: acme gets every high slot, bo every normal one"),
        "tenants_take_turns",
    ),
)

LIMIT_ONCE_PER_BATCH = flawed_story(
    scenario_of(
        (
            "At most two jobs of a tenant can run at once. The worker asks for up to four jobs at a time "
            "and does them one after another. acme has six."
        ),
        workers=(Habits("A", work_millis=1000, lease_millis=30_000, poll_millis=1000, batch=4),),
        tasks=(Task(0, "mail", tenant="acme", times=6),),
        options=ScenarioOptions(limits=Limits(max_running_per_tenant=2)),
        teaser_at=500,
        lesson="07_priorities_and_fairness",
        exercise="ex09",
    ),
    "flawed_batch",
    "A limit checked once per batch",
    "Only two of acme's jobs can run at once. A worker asks for four. How many does it get?",
    Flaw(
        queues.LimitOncePerBatch,
        queues.LimitOncePerBatch,
        ("a limit that is checked once per batch is no limit: the larger the batch, the more jobs run"),
        "limits_hold",
    ),
)
