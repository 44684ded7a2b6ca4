"""Scenarios about fairness: bands that lend their slots, tenants that take turns, aging, cost, limits."""

from jobqueue.scheduling import DeficitRoundRobin, Limits, WeightedBands
from jobqueue.simulation.scenario import Habits, Scenario, ScenarioOptions, Task
from jobqueue.simulation.scenarios.basics import THREE_TRIES

_LESSON = "07_priorities_and_fairness"
_QUICK = (Habits("A", work_millis=1000, poll_millis=500),)

HHHNNL = Scenario(
    name="hhhnnl",
    title="Six slots",
    question="Plenty of high, normal and low jobs are waiting. Which band gets the seventh hand-out?",
    story=(
        "The cycle HHHNNL gives each band its slots: three high, two normal, one low, then it starts "
        "again. With all three bands full, twelve hand-outs are 6 high, 4 normal and 2 low."
    ),
    watch=(
        ("low jobs are rare, but they do get a turn: strict priority would let them wait for all the others"),
        ("after every six hand-outs the actual shares match the target, as long as all bands have work"),
    ),
    policy=THREE_TRIES,
    workers=_QUICK,
    tasks=(
        Task(0, "report", priority=-1, times=3),
        Task(0, "mail", times=5),
        Task(0, "payment", priority=1, times=7),
    ),
    options=ScenarioOptions(scheduler=WeightedBands("HHHNNL")),
    teaser_at=4500,
    lesson=_LESSON,
    exercise="ex08",
)

BORROWING = Scenario(
    name="borrowing",
    title="Borrowing",
    question=(
        "There are only two high jobs. Who gets the high slots after that: always the next-highest band?"
    ),
    story=(
        "If a slot's band has no ready job, the slot is skipped and the cycle moves on. So the other bands "
        "share it in the same proportion as before, and no worker is idle while there's work."
    ),
    watch=(
        "the order is H H N N L N N L N N L: two normal, one low, as in the cycle",
        (
            "if the highest band with work got every borrowed slot, there would be five normal jobs for "
            "each low one"
        ),
        ("a high job that arrives later gets the next high slot: nobody has to pay back what was borrowed"),
    ),
    policy=THREE_TRIES,
    workers=_QUICK,
    tasks=(
        Task(0, "payment", priority=1, times=2),
        Task(0, "mail", times=9),
        Task(0, "report", priority=-1, times=4),
        Task(10_500, "payment", "late", priority=1),
    ),
    options=ScenarioOptions(scheduler=WeightedBands("HHHNNL")),
    teaser_at=5500,
    lesson=_LESSON,
    exercise="ex08",
)

_NEIGHBOURS = (
    Task(0, "resize", tenant="acme", times=12),
    Task(1500, "resize", "a birthday picture", tenant="bo"),
    Task(6500, "resize", "another one", tenant="bo"),
)

NOISY_NEIGHBOUR = Scenario(
    name="noisy_neighbour",
    title="The noisy neighbour",
    question="The queue finishes a job every second and is never idle. Is every tenant well served?",
    story=(
        "Tenant acme submits its whole archive at once; tenant bo submits one picture, and a little later "
        "another. The queue ignores tenants: first come, first served."
    ),
    watch=(
        "overall, things look fine: one job done every second, no worker idle",
        (
            "bo's picture waits 10.5 s behind the whole archive, and the age of bo's oldest ready job "
            "grows as long"
        ),
        "a total hides who is waiting; `fair_neighbours` is the same story with turns",
    ),
    policy=THREE_TRIES,
    workers=_QUICK,
    tasks=_NEIGHBOURS,
    teaser_at=6000,
    lesson=_LESSON,
    exercise="ex09",
)

FAIR_NEIGHBOURS = Scenario(
    name="fair_neighbours",
    title="Fair neighbours",
    question="The same flood of jobs, but tenants take turns. How long does bo wait?",
    story=(
        "The same jobs at the same instants as with the noisy neighbour. In each band, tenants take turns "
        "in the order of their names, so the length of acme's line doesn't matter to bo."
    ),
    watch=(
        (
            "bo's picture is next, however much acme has waiting: it waits half a second for the worker, "
            "and no longer"
        ),
        "acme isn't punished: while bo has no jobs, every turn is acme's",
    ),
    policy=THREE_TRIES,
    workers=_QUICK,
    tasks=_NEIGHBOURS,
    options=ScenarioOptions(scheduler=WeightedBands()),
    teaser_at=2500,
    lesson=_LESSON,
    exercise="ex09",
)

_FLOOD = (
    Task(0, "report", "once a year", priority=-1),
    Task(0, "payment", priority=1, times=30, every_millis=1000),
)

STARVATION = Scenario(
    name="starvation",
    title="Starvation",
    question="High jobs arrive as fast as they're done. When does the low job get its turn?",
    story=(
        "One low job waits from the beginning. For half a minute a high job arrives every second and keeps "
        "the worker busy for a second."
    ),
    watch=(
        "the low job is ready the whole time and gets nothing until the flood is over",
        "no rule is broken: strict priority promises it nothing",
    ),
    policy=THREE_TRIES,
    workers=(Habits("A", work_millis=1000, poll_millis=1000),),
    tasks=_FLOOD,
    teaser_at=8000,
    lesson=_LESSON,
    exercise="ex09",
)

AGING = Scenario(
    name="aging",
    title="Aging",
    question="The same flood, but a waiting job moves up one band every 6 s. When is the low job served?",
    story=(
        "A job gains one band for every 6 s that it has been ready: low becomes normal, then high. In its "
        "new band, the job that has been ready longest goes first. While there are high jobs, the cycle "
        "serves no others."
    ),
    watch=(
        "the low job counts as normal at exactly 6 s and as high at exactly 12 s",
        "then it's ahead of the newer high jobs and gets the next hand-out",
        "only ready jobs age: a job that backs off doesn't",
    ),
    policy=THREE_TRIES,
    workers=(Habits("A", work_millis=1000, poll_millis=1000),),
    tasks=_FLOOD,
    options=ScenarioOptions(scheduler=WeightedBands("H", aging_millis=6000)),
    teaser_at=11_000,
    lesson=_LESSON,
    exercise="ex09",
)

_LONG_WORK = {"thumb": 10, "film": 30_000}
_LONG_TASKS = (
    Task(0, "film", tenant="bo", times=2, cost=30),
    Task(0, "thumb", tenant="acme", times=40, cost=1),
)
_LONG_WORKERS = (Habits("A", lease_millis=60_000, poll_millis=1000),)

LONG_JOBS = Scenario(
    name="long_jobs",
    title="Long jobs, by count",
    question="acme's jobs take 10 ms, bo's take 30 s, and each turn is one job. Is that fair?",
    story=(
        "Two tenants take turns, one job each. acme has thumbnails that take 10 ms, bo has films that take "
        "30 s, and there's one worker."
    ),
    watch=(
        "by count it's even: one thumbnail, one film, one thumbnail, one film",
        "by time, bo has had the worker for a minute before acme's third thumbnail is made",
    ),
    policy=THREE_TRIES,
    workers=_LONG_WORKERS,
    tasks=_LONG_TASKS,
    options=ScenarioOptions(scheduler=WeightedBands()),
    work_millis=_LONG_WORK,
    teaser_at=20_000,
    lesson=_LESSON,
    exercise="ex09",
)

LONG_JOBS_BY_COST = Scenario(
    name="long_jobs_by_cost",
    title="Long jobs, by cost",
    question=(
        "The same jobs, but each turn adds 10 credits, and a job is paid for by its cost. How many "
        "thumbnails come first?"
    ),
    story=(
        "A film costs 30, a thumbnail 1. Each turn gives a tenant 10 credits, and it is served while its "
        "credit covers its next job. bo has to save up for a film; meanwhile acme's thumbnails go through."
    ),
    watch=(
        "one turn pays for ten thumbnails, so thirty are made in acme's first three turns",
        ("bo can pay for its film on its third turn, before acme's last ten thumbnails: later, but not never"),
        "a wrong cost makes the shares wrong: the queue trusts the number that it's given",
    ),
    policy=THREE_TRIES,
    workers=_LONG_WORKERS,
    tasks=_LONG_TASKS,
    options=ScenarioOptions(scheduler=WeightedBands(tenants=DeficitRoundRobin(quantum=10))),
    work_millis=_LONG_WORK,
    teaser_at=10_000,
    lesson=_LESSON,
    exercise="ex09",
)

BAND_LIMIT = Scenario(
    name="band_limit",
    title="A limit on a band",
    question=("Three workers, and three reports of 20 s each. Two payments arrive: is there a free worker?"),
    story=(
        "Reports are slow and have low priority. With nothing else to do they would take all three "
        "workers, and a payment would wait until 20 s. Here only one low job can run at a time, so that "
        "doesn't happen."
    ),
    watch=(
        "two workers stay idle although low jobs are ready: that's the price of the limit",
        "both payments are taken at the next poll",
        "when a band is at its limit, other bands borrow its slots, as if it were empty",
    ),
    policy=THREE_TRIES,
    workers=tuple(Habits(name, lease_millis=60_000, poll_millis=1000) for name in ("A", "B", "C")),
    tasks=(Task(0, "report", priority=-1, times=3), Task(3500, "payment", priority=1, times=2)),
    options=ScenarioOptions(scheduler=WeightedBands(), limits=Limits(max_running_per_band={"L": 1})),
    work_millis={"report": 20_000, "payment": 2000},
    teaser_at=4500,
    lesson=_LESSON,
    exercise="ex08",
)
