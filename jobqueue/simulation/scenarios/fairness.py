"""Stories about fairness: bands that lend their slots, tenants that take turns, aging, cost, limits.

Jobs get the ids J1, J2, ... in the order in which they're submitted, so changing a `Task` can shift the ids in
the captions. `captions/model.py` explains a `Guide` and a caption's `about`, and `captions/measures.py` has
`On`.
"""

from dataclasses import replace

from jobqueue.scheduling import DeficitRoundRobin, Limits, WeightedBands
from jobqueue.simulation.captions.measures import Ahead, Between, Count, InLine, On, When, wait
from jobqueue.simulation.captions.model import (
    Answer,
    Caption,
    Guide,
    Knob,
    Option,
    Stop,
    Subject,
    jobs,
)
from jobqueue.simulation.scenario import Habits, Scenario, ScenarioOptions, Task
from jobqueue.simulation.scenarios.knobs import of_options, of_task
from jobqueue.simulation.scenarios.story import story

_LESSON = "07_priorities_and_fairness"
_QUICK = (Habits("A", work_millis=1000, poll_millis=500),)

HHHNNL = story(
    "hhhnnl",
    "Six slots",
    workers=_QUICK,
    tasks=(
        Task(0, "report", priority=-1, times=3),  # J1 to J3
        Task(0, "mail", times=5),  # J4 to J8
        Task(0, "payment", priority=1, times=7),  # J9 to J15
    ),
    options=ScenarioOptions(scheduler=WeightedBands("HHHNNL")),
    teaser_at=4500,
    lesson=_LESSON,
    exercise="ex08",
    watch=(
        ("low jobs are rare, but they do get a turn: strict priority would let them wait for all the others"),
        ("after every six hand-outs the actual shares match the target, as long as all bands have work"),
    ),
    guide=Guide(
        Subject.BANDS,
        follow=jobs(1, 3),
        follow_as="low",
        teaser="High, normal, low: whose turn is it?",
        setup=(
            "Seven high jobs, five normal and three low ones wait for one worker. The queue serves the bands "
            "by the cycle HHHNNL: three high, two normal, one low."
        ),
        question="How many high jobs are still waiting when the first low job starts?",
        options=(Option("None", 0), Option("1 job", 1), Option("3 jobs", 3), Option("4 jobs", 4)),
        captions=(
            Caption(
                On("lease", "J9"),
                "The cycle starts with a high slot.",
                "Each hand-out moves the pointer to the next slot.",
            ),
            Caption(
                On("lease", "J4"),
                "High has used its three slots.",
                "Now it's normal's turn, although high jobs are waiting.",
                (Count(On("lease", band="H"), by=On("lease", "J4")),),
                about="J4 A H",
            ),
            Caption(
                On("lease", "J1"),
                "A low job starts while four high jobs wait.",
                "Strict priority would have made it wait for all of them.",
                (InLine(jobs(9, 15), On("lease", "J1")),),
                about="J1 A H",
            ),
            Caption(
                On("lease", "J12"),
                "The cycle starts again.",
                "High gets the next slots, so it never waits long.",
            ),
            Caption(
                On("lease", "J2"),
                "Another round, the same shares.",
                "Started so far: 6 high, 4 normal and 2 low.",
                tuple(Count(On("lease", band=band), by=On("lease", "J2")) for band in "HNL"),
                about="J2 A done",
            ),
            Caption(
                On("done", "J3"),
                "Every band had a turn in every round.",
                "Once a band runs out of jobs, the pointer skips its slots: they're lent to the others.",
                about="done",
            ),
        ),
        answer=Answer(
            InLine(jobs(9, 15), On("lease", "J1")),
            "4 high jobs wait while a low one runs.",
            "The cycle gives low one slot in every round. High gets the most, but it can't starve the others.",
            mark="{} high jobs still wait",
            line="the first low job starts",
        ),
        knob=Knob(
            "cycle",
            "With the cycle {}",
            "Make the cycle {}",
            "HNL",
            "What is left of priority?",
            of_options("scheduler", WeightedBands),
            (
                Stop("HHHNNL"),
                Stop(
                    "HNL",
                    (
                        Caption(
                            On("lease", "J4"),
                            "High has only one slot now.",
                            "Normal is next already.",
                            about="J4 A H",
                        ),
                        Caption(
                            On("lease", "J1"),
                            "A low job starts while six high jobs wait.",
                            "Every band has the same share.",
                            (InLine(jobs(9, 15), On("lease", "J1")),),
                            about="J1 A H",
                        ),
                        Caption(
                            On("lease", "J15"),
                            "The last job of all is a high one.",
                            "High had the most jobs, and no more turns than the others.",
                            about="J15 A done",
                        ),
                    ),
                    Answer(
                        InLine(jobs(9, 15), On("lease", "J1")),
                        "6 high jobs wait while a low one runs.",
                        (
                            "With equal slots, a band is only a label. Its share of the cycle is all the "
                            "priority that it has."
                        ),
                    ),
                ),
            ),
        ),
    ),
)

BORROWING = story(
    "borrowing",
    "Borrowing",
    workers=_QUICK,
    tasks=(
        Task(0, "payment", priority=1, times=2),  # J1, J2
        Task(0, "mail", times=9),  # J3 to J11
        Task(0, "report", priority=-1, times=4),  # J12 to J15
        Task(10_500, "payment", "late", priority=1),  # J16
    ),
    options=ScenarioOptions(scheduler=WeightedBands("HHHNNL")),
    teaser_at=5500,
    lesson=_LESSON,
    exercise="ex08",
    watch=(
        "the order is H H N N L N N L N N L: two normal, one low, as in the cycle",
        (
            "if the highest band with work got every borrowed slot, there would be five normal jobs for "
            "each low one"
        ),
        ("a high job that arrives later gets the next high slot: nobody has to pay back what was borrowed"),
    ),
    guide=Guide(
        Subject.BANDS,
        follow=jobs(12, 15),
        follow_as="low",
        under="hhhnnl",
        setup=(
            "The cycle is HHHNNL, but only two high jobs are waiting. Once they're done, the high slots have "
            "no jobs of their own. Normal and low have plenty."
        ),
        question="Once the high jobs are done, how many normal jobs run for each low one?",
        options=(Option("2 jobs", 2), Option("3 jobs", 3), Option("5 jobs", 5)),
        captions=(
            Caption(
                On("lease", "J2"),
                "The last high job starts.",
                "The next slot is high's too, but high has nothing left.",
            ),
            Caption(
                On("lease", "J3"),
                "The pointer skips the empty slot.",
                "The worker doesn't wait: normal's turn just comes sooner.",
            ),
            Caption(
                On("lease", "J12"),
                "Low's turn comes sooner too.",
                "The skipped slot wasn't given to any one band.",
            ),
            Caption(
                On("lease", "J13"),
                "Two normal, one low, as in the cycle.",
                "They share the spare time in their usual proportion.",
                (Count(On("lease", band="N"), after=On("lease", "J12"), by=On("lease", "J13")),),
                about="J13 A done",
            ),
            Caption(On("submit", "J16"), "A high job arrives.", "Its slots are still in the cycle."),
            Caption(
                On("lease", "J16"), "It gets the next high slot.", "Nobody has to pay back what was borrowed."
            ),
        ),
        answer=Answer(
            Count(On("lease", band="N"), after=On("lease", "J12"), by=On("lease", "J13")),
            "2 normal jobs for each low one, as before.",
            (
                "The pointer skips a slot whose band is empty. So the other bands keep their proportion, and "
                "the worker is never idle."
            ),
            mark="{} normal jobs in between",
            line="a low job starts",
        ),
    ),
)

_NEIGHBOURS = (
    Task(0, "resize", tenant="acme", times=12),  # J1 to J12
    Task(1500, "resize", "a birthday picture", tenant="bo"),  # J13
    Task(6500, "resize", "another one", tenant="bo"),  # J14
)

NOISY_NEIGHBOUR = story(
    "noisy_neighbour",
    "The noisy neighbour",
    workers=_QUICK,
    tasks=_NEIGHBOURS,
    teaser_at=6000,
    lesson=_LESSON,
    exercise="ex09",
    watch=(
        "overall, things look fine: one job done every second, no worker idle",
        (
            "bo's picture waits 10.5 s behind the whole archive, and the age of bo's oldest ready job "
            "grows as long"
        ),
        "a total hides who is waiting; `fair_neighbours` is the same story with turns",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=("J13", "J14"),
        follow_as="bo",
        beside="fair_neighbours",
        teaser="acme sends 12 pictures. How long does bo wait?",
        labels=("In order of arrival", "Tenants take turns"),
        setup=(
            "Two tenants share one worker, who resizes a picture a second. The upper queue serves them in "
            "order of arrival; in the lower one they take turns."
        ),
        question=(
            "acme sends 12 pictures at once, then bo sends two. How long does bo's first one wait in the upper "
            "queue?"
        ),
        options=(Option("About 1 s", 1000), Option("About 5 s", 5000), Option("About 10 s", 10_500)),
        premise=1,
        captions=(
            Caption(
                On("lease", "J1"),
                "acme sends its whole archive.",
                "So far, both queues do the same.",
                about="acme A",
            ),
            Caption(
                On("submit", "J13"),
                "bo sends one picture.",
                "Above, ten are ahead of it. Below, it is next.",
                (Ahead(On("submit", "J13")),),
                about="bo acme",
            ),
            Caption(On("submit", "J14"), "bo sends another.", "Above, the first is still waiting.", about="bo"),
            Caption(
                On("lease", "J9"),
                "Both queues have finished 8 jobs. Only one of them has served bo.",
                "A total hides who is waiting: above, bo is still stuck behind acme.",
                (Count(On("done"), by=On("lease", "J9")), Count(On("done", twin=True), by=On("lease", "J9"))),
                about="bo done",
            ),
            Caption(
                On("lease", "J13"),
                "After 10.5 s it is bo's turn at last.",
                "The whole archive went first, and bo's second picture still waits.",
                (wait("J13"),),
                about="bo A done",
            ),
            Caption(
                On("empty"),
                "Both queues finish together.",
                "Taking turns cost acme two seconds.",
                (Between(On("done", "J12"), On("done", "J12", twin=True)),),
                about="done",
            ),
        ),
        answer=Answer(
            wait("J13"),
            "10.5 s for a one-second job.",
            "The worker was never idle, so the totals looked fine. With turns, bo waits 0.5 s.",
            numbers=(wait("J13", twin=True),),
            mark="bo waits {}",
        ),
        knob=Knob(
            "pictures",
            "With {} pictures from acme",
            "Let acme send {}",
            24,
            "Who pays for the larger archive?",
            of_task(0, "times"),
            (
                Stop(12),
                Stop(
                    24,
                    (
                        Caption(
                            On("submit", tenant="bo"),
                            "bo sends one picture.",
                            "Above, 22 are ahead of it. Below, it is still next.",
                            (Ahead(On("submit", tenant="bo")),),
                            about="bo acme",
                        ),
                        Caption(
                            On("lease", tenant="bo"),
                            "After 22.5 s it is bo's turn.",
                            "Below, both of bo's pictures are long done.",
                            (wait("J25"),),
                            about="bo A done",
                        ),
                    ),
                    Answer(
                        wait("J25"),
                        "22.5 s: bo's wait grows with acme's archive.",
                        "With turns, bo still waits 0.5 s, however much acme sends.",
                        (wait("J25", twin=True),),
                    ),
                ),
            ),
        ),
    ),
)

FAIR_NEIGHBOURS = story(
    "fair_neighbours",
    "Fair neighbours",
    workers=_QUICK,
    tasks=_NEIGHBOURS,
    options=ScenarioOptions(scheduler=WeightedBands()),
    teaser_at=2500,
    lesson=_LESSON,
    exercise="ex09",
    watch=(
        (
            "bo's picture is next, however much acme has waiting: it waits half a second for the worker, "
            "and no longer"
        ),
        "acme isn't punished: while bo has no jobs, every turn is acme's",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=("J13", "J14"),
        follow_as="bo",
        beside="noisy_neighbour",
        under="noisy_neighbour",
        labels=("Tenants take turns", "In order of arrival"),
        setup=(
            "acme sends 12 pictures at once, and bo sends two a little later. Each takes a second. In the "
            "upper queue tenants take turns; the lower one serves them in order of arrival."
        ),
        numbers=(Count(On("submit", tenant="bo")),),
        question="How much later does acme finish because of the turns?",
        options=(
            Option("No later", 0),
            Option("2 s later", 2000),
            Option("6 s later", 6000),
            Option("12 s later", 12_000),
        ),
        premise=2,
        captions=(
            Caption(
                On("lease", "J2"),
                "acme has the worker to itself.",
                "While no other tenant is waiting, every turn is acme's.",
                about="acme A",
            ),
            Caption(
                On("submit", "J13"),
                "bo sends a picture.",
                "Above, it's next, however long acme's line is.",
                about="bo",
            ),
            Caption(
                On("lease", "J13"),
                "bo's picture starts after 0.5 s.",
                "It only had to wait for the job that was running.",
                (wait("J13"),),
                about="bo A",
            ),
            Caption(
                On("lease", "J3"),
                "acme gets every turn again.",
                "No turn is kept free for a tenant without jobs.",
                about="acme A",
            ),
            Caption(
                On("lease", "J14"),
                "bo's second picture is just as quick.",
                "Below, the first one is still waiting.",
                about="bo A",
            ),
            Caption(
                On("done", "J12"),
                "acme's archive is done.",
                "Below, it was done at 12 s, and bo paid for that.",
                (When(On("done", "J12", twin=True)),),
                about="done",
            ),
        ),
        answer=Answer(
            Between(On("done", "J12", twin=True), On("done", "J12")),
            "2 s later: just the time that bo's pictures take.",
            "Turns cost the big tenant little. They cut bo's wait from 10.5 s to 0.5 s.",
            numbers=(wait("J13", twin=True), wait("J13")),
            mark="acme is done {} later",
            line="acme is done",
        ),
    ),
)

_FLOOD = (
    Task(0, "report", "once a year", priority=-1),  # J1
    Task(0, "payment", priority=1, times=30, every_millis=1000),  # J2 to J31
)

STARVATION = story(
    "starvation",
    "Starvation",
    workers=(Habits("A", work_millis=1000, poll_millis=1000),),
    tasks=_FLOOD,
    teaser_at=8000,
    lesson=_LESSON,
    exercise="ex09",
    watch=(
        "the low job is ready the whole time and gets nothing until the flood is over",
        "no rule is broken: strict priority promises it nothing",
    ),
    guide=Guide(
        Subject.BANDS,
        follow=("J1",),
        follow_as="low",
        teaser="Urgent jobs keep coming. When does a low one run?",
        setup=(
            "A low-priority report is submitted first. Then a high-priority payment arrives every second, 30 "
            "in all, and each takes the only worker a second. The queue uses strict priority."
        ),
        question="How many payments run before the report?",
        options=(Option("None", 0), Option("1 payment", 1), Option("5 payments", 5), Option("All 30", 30)),
        premise=1,
        captions=(
            Caption(
                On("lease", "J2"),
                "The payment goes first.",
                "The report is older, but priority beats age.",
                about="J2 A J1",
            ),
            Caption(
                On("lease", "J3"),
                "The next payment arrives just in time.",
                "Whenever the worker polls, a high job is ready.",
                about="J3 A J1",
            ),
            Caption(
                On("lease", "J17"),
                "The report has waited 15 s.",
                "The line is short and no rule is broken, so nothing looks wrong.",
                (Between(On("submit", "J1"), On("lease", "J17")),),
                about="J1 done",
            ),
            Caption(
                On("lease", "J1"),
                "The payments stop, and the report starts.",
                "If they had kept coming, it would never have run.",
                about="J1 A done",
            ),
        ),
        answer=Answer(
            Count(On("lease", band="H"), by=On("lease", "J1")),
            "30 payments overtake one report.",
            (
                "Strict priority promises a low job nothing. It starves for as long as high jobs keep the "
                "worker busy."
            ),
            mark="{} payment[s] before the report",
            line="the report starts",
        ),
        knob=Knob(
            "payments",
            "With a payment every {}",
            "Send a payment every {}",
            2000,
            "Does the report still starve?",
            of_task(1, "every_millis"),
            (
                Stop(1000),
                Stop(
                    2000,
                    (
                        Caption(
                            On("lease", "J2"),
                            "The payment goes first.",
                            "The report is older, but priority beats age.",
                            about="J2 A J1",
                        ),
                        Caption(
                            On("lease", "J1"),
                            "No payment is waiting, so the report starts.",
                            "One gap was all that it needed.",
                        ),
                        Caption(
                            On("lease", "J3"),
                            "The next payment starts at once.",
                            "The report has cost it nothing.",
                        ),
                    ),
                    Answer(
                        Count(On("lease", band="H"), by=On("lease", "J1")),
                        "1 payment overtakes the report.",
                        (
                            "Strict priority works while the workers have time to spare. Low jobs starve only "
                            "when high jobs fill all of it."
                        ),
                    ),
                ),
            ),
            unit="s",
            title="Interval",
        ),
    ),
)

AGING = story(
    "aging",
    "Aging",
    workers=(Habits("A", work_millis=1000, poll_millis=1000),),
    tasks=_FLOOD,
    options=ScenarioOptions(scheduler=WeightedBands("H", aging_millis=6000)),
    teaser_at=11_000,
    lesson=_LESSON,
    exercise="ex09",
    watch=(
        "the low job counts as normal at exactly 6 s and as high at exactly 12 s",
        "then it's ahead of the newer high jobs and gets the next hand-out",
        "only ready jobs age: a job that backs off doesn't",
    ),
    guide=Guide(
        Subject.BANDS,
        follow=("J1",),
        follow_as="low",
        under="starvation",
        setup=(
            "A low report waits while 30 high payments arrive, one every second. The queue always serves the "
            "high band first. But for every 6 s that a job waits, it moves up: to normal, then to high."
        ),
        question="When does the report start?",
        options=(
            Option("At 6 s", 6000),
            Option("At 12 s", 12_000),
            Option("At 18 s", 18_000),
            Option("At 30 s", 30_000),
        ),
        premise=1,
        captions=(
            Caption(
                On("lease", "J2"),
                "The payments go first.",
                "The report waits in the low band, and starts to age.",
                about="J2 A J1",
            ),
            Caption(
                On("age", "J1"),
                "After 6 s the report counts as normal.",
                "That isn't enough while high jobs keep coming.",
            ),
            Caption(
                On("lease", "J1"),
                "After 12 s it counts as high, and starts.",
                "In its new band, it's the job that has waited longest.",
                (wait("J1"),),
            ),
            Caption(
                On("lease", "J14"),
                "The payments go on, 1 s behind.",
                "That's all the report has cost them.",
                (wait("J14"),),
            ),
        ),
        answer=Answer(
            wait("J1"),
            "12 s: from low to normal to high.",
            (
                "Aging lifts a waiting job until nothing newer can overtake it. The flood can go on, but it "
                "can't starve the report."
            ),
            mark="the report waits {}",
        ),
    ),
)

_LONG_WORK = {"thumb": 10, "film": 30_000}
_LONG_TASKS = (
    Task(0, "film", tenant="bo", times=2, cost=30),  # J1, J2
    Task(0, "thumb", tenant="acme", times=40, cost=1),  # J3 to J42
)
_LONG_WORKERS = (Habits("A", lease_millis=60_000, poll_millis=1000),)


def _with_films(scenario: Scenario, millis: int) -> Scenario:
    """Return a scenario with films of another length. A film costs 1 for each second."""
    return replace(of_task(0, "cost")(scenario, millis // 1000), work_millis=_LONG_WORK | {"film": millis})


LONG_JOBS = story(
    "long_jobs",
    "Long jobs, by count",
    workers=_LONG_WORKERS,
    tasks=_LONG_TASKS,
    options=ScenarioOptions(scheduler=WeightedBands()),
    work_millis=_LONG_WORK,
    teaser_at=20_000,
    lesson=_LESSON,
    exercise="ex09",
    watch=(
        "by count it's even: one thumbnail, one film, one thumbnail, one film",
        "by time, bo has had the worker for a minute before acme's third thumbnail is made",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=jobs(3, 42),
        follow_as="acme",
        beside="long_jobs_by_cost",
        teaser="One job each: is that fair?",
        labels=("Turns by count", "Turns by cost"),
        setup=(
            "acme has 40 thumbnails of 10 ms each, and bo has two films of 30 s each. In the upper queue they "
            "take turns at one worker, a job each. The lower queue counts what a job costs."
        ),
        question="In the upper queue, how many thumbnails are done after a minute?",
        options=(
            Option("2 thumbnails", 2),
            Option("20 thumbnails", 20),
            Option("30 thumbnails", 30),
            Option("All 40", 40),
        ),
        captions=(
            Caption(
                On("lease", "J3"),
                "acme's turn: one thumbnail.",
                "It needs the worker for 10 ms.",
                about="acme A",
            ),
            Caption(
                On("lease", "J1"),
                "bo's turn: one film.",
                "It needs the worker for 30 s. Below, acme's turn goes on.",
                about="bo A acme",
            ),
            Caption(
                On("lease", "J4"),
                "acme's second thumbnail starts at last.",
                "Below, 30 are done.",
                (Count(On("done", tenant="acme", twin=True), by=On("lease", "J4")),),
                about="acme A",
            ),
            Caption(
                On("lease", "J2"),
                "Then it's bo's turn again.",
                "By the count of jobs, the tenants are even.",
                about="bo A",
            ),
            Caption(
                On("lease", "J5"),
                "A minute has passed, and bo has had nearly all of it.",
                "Below, all of acme's thumbnails are done.",
                about="acme A done",
            ),
        ),
        answer=Answer(
            Count(On("done", tenant="acme"), by=On("done", "J2")),
            "2 thumbnails in a minute.",
            (
                "Equal turns are only fair if the jobs are about the same size. Counting jobs gives the worker "
                "to the tenant with the longest ones."
            ),
            mark="{} thumbnail[s] done",
            line="both films are done",
        ),
        knob=Knob(
            "film",
            "With films of {}",
            "Make a film take {}",
            1000,
            "Are turns by count fair now?",
            _with_films,
            (
                Stop(
                    1000,
                    (
                        Caption(
                            On("lease", "J1"),
                            "bo's turn: one short film.",
                            "It holds the worker for only 1 s.",
                            about="bo A acme",
                        ),
                        Caption(
                            On("lease", "J5"),
                            "Both films are done after 2 s.",
                            "acme has the worker to itself.",
                            (When(On("lease", "J5")),),
                            about="acme A done",
                        ),
                    ),
                    Answer(
                        When(On("done", nth=-1)),
                        "2.4 s, and everything is done in both queues.",
                        "The closer the jobs are in size, the less it matters how you count them.",
                        mark="all done at {}",
                    ),
                ),
                Stop(30_000),
            ),
            unit="s",
            shares_axis=False,
        ),
    ),
)

LONG_JOBS_BY_COST = story(
    "long_jobs_by_cost",
    "Long jobs, by cost",
    workers=_LONG_WORKERS,
    tasks=_LONG_TASKS,
    options=ScenarioOptions(scheduler=WeightedBands(tenants=DeficitRoundRobin(quantum=10))),
    work_millis=_LONG_WORK,
    teaser_at=10_000,
    lesson=_LESSON,
    exercise="ex09",
    watch=(
        "one turn pays for ten thumbnails, so thirty are made in acme's first three turns",
        ("bo can pay for its film on its third turn, before acme's last ten thumbnails: later, but not never"),
        "a wrong cost makes the shares wrong: the queue trusts the number that it's given",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=jobs(3, 42),
        follow_as="acme",
        beside="long_jobs",
        under="long_jobs",
        labels=("Turns by cost", "Turns by count"),
        setup=(
            "In the upper queue, each turn gives a tenant 10 credits to spend or save. acme goes first, with "
            "40 thumbnails that cost 1 each. bo's films cost 30 each. The lower queue just counts jobs."
        ),
        question="In the upper queue, how many thumbnails run before the first film?",
        options=(
            Option("1 thumbnail", 1),
            Option("10 thumbnails", 10),
            Option("30 thumbnails", 30),
            Option("All 40", 40),
        ),
        captions=(
            Caption(
                On("lease", "J3"), "acme gets 10 credits.", "That pays for ten thumbnails.", about="acme A"
            ),
            Caption(
                On("lease", "J13"),
                "bo can't afford a film yet.",
                "It saves its 10 credits, and acme gets another turn.",
                about="bo acme",
            ),
            Caption(
                On("lease", "J1"),
                "On its third turn, bo has saved enough.",
                "The film starts only 0.3 s late, and 30 thumbnails are done.",
                (wait("J1"), Count(On("done", tenant="acme"), by=On("lease", "J1"))),
                about="bo A done",
            ),
            Caption(
                On("lease", "J33"),
                "bo's credit is spent, so acme goes on.",
                "Below, only two thumbnails are done.",
                (Count(On("done", tenant="acme", twin=True), by=On("lease", "J33")),),
                about="acme A",
            ),
            Caption(
                On("lease", "J2"),
                "acme is finished, and the second film starts.",
                "Below, acme will wait until that film is over.",
                about="bo A acme",
            ),
        ),
        answer=Answer(
            Count(On("lease", tenant="acme"), by=On("lease", "J1")),
            "30 thumbnails: as much as one film costs.",
            (
                "Both tenants get the same credit, so they get the same amount of work. That only holds if the "
                "costs are honest: the queue trusts them."
            ),
            mark="{} thumbnail[s] before a film",
            line="the first film starts",
        ),
    ),
)

BAND_LIMIT = story(
    "band_limit",
    "A limit on a band",
    workers=tuple(Habits(name, lease_millis=60_000, poll_millis=1000) for name in ("A", "B", "C")),
    tasks=(Task(0, "report", priority=-1, times=3), Task(3500, "payment", priority=1, times=2)),
    options=ScenarioOptions(scheduler=WeightedBands(), limits=Limits(max_running_per_band={"L": 1})),
    work_millis={"report": 20_000, "payment": 2000},
    teaser_at=4500,
    lesson=_LESSON,
    exercise="ex08",
    watch=(
        "two workers stay idle although low jobs are ready: that's the price of the limit",
        "both payments are taken at the next poll",
        "when a band is at its limit, other bands borrow its slots, as if it were empty",
    ),
    guide=Guide(
        Subject.BANDS,
        follow=("J4", "J5"),
        lanes=jobs(1, 5),
        follow_as="payment",
        teaser="Should a worker stay idle while jobs wait?",
        setup=(
            "Three workers face three low-priority reports of 20 s each, and the low band can run only one job "
            "at a time. Two urgent payments arrive soon after."
        ),
        question="When is the last report done?",
        options=(
            Option("At 20 s", 20_000),
            Option("At 22 s", 22_000),
            Option("At 40 s", 40_000),
            Option("At 60 s", 60_000),
        ),
        premise=2,
        captions=(
            Caption(
                On("lease", "J1"),
                "A takes a report.",
                "The low band is now at its limit, so B and C get nothing.",
                about="J1 L workers",
            ),
            Caption(
                On("submit", "J4"),
                "Two payments arrive.",
                "Priority can't interrupt a running job, so they need a free worker.",
                about="H workers",
            ),
            Caption(
                On("lease", "J5"),
                "Both start after 0.5 s.",
                "Without the limit, every worker would be busy with a report.",
                (wait("J5"),),
                about="H B C",
            ),
            Caption(
                On("done", "J5"),
                "B and C are done, and stay idle while reports wait.",
                "The limit holds even when there's no urgent work.",
                about="L B C",
            ),
            Caption(
                On("lease", "J2"),
                "The next report starts only now.",
                "They run one after another.",
                about="J2 L A",
            ),
            Caption(
                On("done", "J3"),
                "The last report is done.",
                "Most of the time, only one worker was busy.",
                about="J3 workers",
            ),
        ),
        answer=Answer(
            When(On("done", "J3")),
            "60 s for the reports, so that payments wait only 0.5 s.",
            (
                "A limit keeps workers free for urgent jobs. You pay for it with idle workers and slower "
                "background work."
            ),
            numbers=(wait("J5"),),
            mark="last report done at {}",
        ),
        knob=Knob(
            "limit",
            "With a limit of {}",
            "Raise the limit to {}",
            3,
            "Who waits then?",
            of_options("limits", lambda most: Limits(max_running_per_band={"L": most})),
            (
                Stop(1),
                Stop(
                    2,
                    (
                        Caption(
                            On("lease", "J2"),
                            "A and B take a report each.",
                            "The limit keeps C free.",
                            about="J2 L workers",
                        ),
                        Caption(
                            On("lease", "J5"),
                            "C does both payments.",
                            "The second one has waited 2.5 s.",
                            (wait("J5"),),
                            about="H C",
                        ),
                        Caption(
                            On("lease", "J3"),
                            "The last report starts.",
                            "It had to wait for a free place under the limit.",
                        ),
                    ),
                    Answer(
                        When(On("done", "J3")),
                        "40 s for the reports, and payments wait up to 2.5 s.",
                        "One spare worker is enough for a few urgent jobs.",
                        (wait("J5"),),
                    ),
                ),
                Stop(
                    3,
                    (
                        Caption(
                            On("lease", "J3"),
                            "Every worker takes a report.",
                            "Nobody is kept free.",
                            about="L workers",
                        ),
                        Caption(
                            On("submit", "J4"),
                            "Two payments arrive, and have to wait.",
                            "Priority can't interrupt a running job.",
                            about="H workers L",
                        ),
                        Caption(
                            On("lease", "J5"),
                            "The payments start after 16.5 s.",
                            "They waited for the reports to end.",
                            (wait("J5"),),
                            about="H A B",
                        ),
                    ),
                    Answer(
                        When(On("done", "J3")),
                        "20 s for the reports, but payments wait 16.5 s.",
                        "A limit as high as the number of workers is no limit. The urgent jobs pay for it.",
                        (wait("J5"),),
                    ),
                ),
            ),
        ),
    ),
)

STORIES = (
    HHHNNL,
    BORROWING,
    NOISY_NEIGHBOUR,
    FAIR_NEIGHBOURS,
    STARVATION,
    AGING,
    LONG_JOBS,
    LONG_JOBS_BY_COST,
    BAND_LIMIT,
)
