"""Stories about fairness: bands whose slots are skipped, tenants that take turns, aging, cost, limits.

Jobs get the ids J1, J2, ... in the order in which they're submitted, so changing a `Task` can shift the ids in
the captions. `guide.py` explains a `Guide` and a caption's `about`, and `measures.py` has
`On`.
"""

from dataclasses import replace

from exercises.stories.guide import Answer, Caption, Guide, Knob, Option, Stop, Subject, jobs
from exercises.stories.knobs import of_options, of_task
from exercises.stories.measures import Ahead, Between, Count, InLine, On, When, wait
from exercises.stories.story import Story, story
from jobqueue.scheduling import DeficitRoundRobin, Limits, WeightedBands
from jobqueue.simulation.scenario import Habits, ScenarioOptions, Task

_LESSON = "priorities_and_fairness"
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
    exercise="your_queue_grows",
    watch=(
        (
            "low-priority jobs get a turn in every round; with strict priority, they would wait for all the "
            "other jobs"
        ),
        "after every six deliveries, each band has had its exact share, as long as all bands have ready jobs",
    ),
    guide=Guide(
        Subject.BANDS,
        follow=jobs(1, 3),
        follow_as="low",
        teaser="High, normal, low: whose turn is it?",
        setup=(
            "Seven high-priority jobs, five normal ones and three low-priority ones are waiting for one "
            "worker. The queue serves these bands in the cycle HHHNNL, which has three high slots, two normal "
            "slots and one low slot."
        ),
        question="How many high-priority jobs are still waiting when the first low-priority job starts?",
        options=(Option("None", 0), Option("1 job", 1), Option("3 jobs", 3), Option("4 jobs", 4)),
        captions=(
            Caption(
                On("lease", "J9"),
                "The cycle starts with a slot for the high band.",
                "Each delivery moves the cycle's pointer to the next slot.",
            ),
            Caption(
                On("lease", "J4"),
                "The high band has used its three slots.",
                "Now it's the normal band's turn, although high-priority jobs are still waiting.",
                (Count(On("lease", band="H"), by=On("lease", "J4")),),
                about="J4 A H",
            ),
            Caption(
                On("lease", "J1"),
                "A low-priority job starts while four high-priority jobs wait.",
                "With strict priority, it would have had to wait for all of them.",
                (InLine(jobs(9, 15), On("lease", "J1")),),
                about="J1 A H",
            ),
            Caption(
                On("lease", "J12"),
                "The cycle starts again.",
                "The high band gets the next slots, so its turn always comes again soon.",
            ),
            Caption(
                On("lease", "J2"),
                "In the next round, each band gets the same share again.",
                "So far, the worker has started 6 high, 4 normal and 2 low-priority jobs.",
                tuple(Count(On("lease", band=band), by=On("lease", "J2")) for band in "HNL"),
                about="J2 A done",
            ),
            Caption(
                On("done", "J3"),
                "Every band had a turn in every round.",
                "When a band runs out of jobs, the pointer skips its slots, so the other bands get that time.",
                about="done",
            ),
        ),
        answer=Answer(
            InLine(jobs(9, 15), On("lease", "J1")),
            "4 high-priority jobs wait while a low-priority job runs.",
            (
                "The cycle gives the low band one slot in every round. The high band gets the most slots, but "
                "it can't starve the other bands."
            ),
            mark="{} high jobs still wait",
            line="the first low job starts",
        ),
        knob=Knob(
            "cycle",
            "With the cycle {}",
            "Make the cycle {}",
            "HNL",
            "Does priority still make a difference?",
            of_options("scheduler", WeightedBands),
            (
                Stop("HHHNNL"),
                Stop(
                    "HNL",
                    (
                        Caption(
                            On("lease", "J4"),
                            "The high band now has only one slot.",
                            "It's already the normal band's turn.",
                            about="J4 A H",
                        ),
                        Caption(
                            On("lease", "J1"),
                            "A low-priority job starts while six high-priority jobs wait.",
                            "Every band gets the same share of the worker.",
                            (InLine(jobs(9, 15), On("lease", "J1")),),
                            about="J1 A H",
                        ),
                        Caption(
                            On("lease", "J15"),
                            "The very last job to start has a high priority.",
                            (
                                "The high band had the most jobs, but it got no more turns per round than the "
                                "other bands."
                            ),
                            about="J15 A done",
                        ),
                    ),
                    Answer(
                        InLine(jobs(9, 15), On("lease", "J1")),
                        "6 high-priority jobs wait while a low-priority job runs.",
                        (
                            "A band's priority comes only from its share of the cycle. If all bands have the "
                            "same number of slots, priority makes no difference."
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
    exercise="your_queue_grows",
    watch=(
        "the order is H H N N L N N L N N L, with two normal jobs for each low-priority job, as in the cycle",
        (
            "if every unused slot went to the highest band with jobs, five normal jobs would run for each "
            "low-priority job"
        ),
        (
            "a high-priority job that arrives later gets the next high slot, but its band gets no extra turns "
            "for the slots that were skipped"
        ),
    ),
    guide=Guide(
        Subject.BANDS,
        follow=jobs(12, 15),
        follow_as="low",
        under="hhhnnl",
        setup=(
            "The cycle is HHHNNL, but only two high-priority jobs are waiting. Once they're done, the high "
            "band has no jobs for its slots. The normal and low bands have plenty of jobs."
        ),
        question="After that, how many normal jobs run for each low-priority job?",
        options=(Option("2 jobs", 2), Option("3 jobs", 3), Option("5 jobs", 5)),
        captions=(
            Caption(
                On("lease", "J2"),
                "The last high-priority job starts.",
                "The next slot also belongs to the high band, which has no jobs left.",
            ),
            Caption(
                On("lease", "J3"),
                "The pointer skips the unused slot.",
                "The worker doesn't have to wait, because the normal band's turn comes sooner.",
            ),
            Caption(
                On("lease", "J12"),
                "The low band's turn comes sooner too.",
                "Skipping a slot helps all the remaining bands.",
            ),
            Caption(
                On("lease", "J13"),
                "Two normal jobs run for each low-priority job.",
                "The normal and low bands share the spare time in the same ratio as in the cycle.",
                (Count(On("lease", band="N"), after=On("lease", "J12"), by=On("lease", "J13")),),
                about="J13 A done",
            ),
            Caption(
                On("submit", "J16"),
                "A high-priority job arrives.",
                "The high band's slots are still in the cycle.",
            ),
            Caption(
                On("lease", "J16"),
                "The new job gets the next high slot.",
                "The high band gets no extra turns for the slots that were skipped.",
            ),
        ),
        answer=Answer(
            Count(On("lease", band="N"), after=On("lease", "J12"), by=On("lease", "J13")),
            "2 normal jobs run for each low-priority job, as before.",
            (
                "The pointer skips a slot if its band has no jobs. So the other bands borrow that band's time, "
                "but use only their own slots, which keeps their ratio."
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
    "The noisy neighbor",
    workers=_QUICK,
    tasks=_NEIGHBOURS,
    teaser_at=6000,
    lesson=_LESSON,
    exercise="tenants_and_cost",
    watch=(
        "the totals look fine: one job is done every second, and the worker is never idle",
        (
            "bo's picture waits 10.5 s behind acme's whole archive, which shows in the age of bo's oldest "
            "ready job"
        ),
        "totals don't show which tenant is waiting; in `fair_neighbours`, the same tenants take turns",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=("J13", "J14"),
        follow_as="bo",
        beside="fair_neighbours",
        teaser="acme sends 12 pictures. How long does bo wait?",
        labels=("In order of arrival", "Tenants take turns"),
        setup=(
            "Two tenants, acme and bo, share one worker, which resizes one picture per second. The upper queue "
            "runs jobs in order of arrival. In the lower queue, the tenants take turns."
        ),
        question=(
            "acme submits 12 pictures together, and then bo submits two. How long does bo's first picture wait "
            "in the upper queue?"
        ),
        options=(Option("About 1 s", 1000), Option("About 5 s", 5000), Option("About 10 s", 10_500)),
        premise=1,
        captions=(
            Caption(
                On("lease", "J1"),
                "Tenant acme submits its whole archive.",
                "So far, both queues behave the same way.",
                about="acme A",
            ),
            Caption(
                On("submit", "J13"),
                "Tenant bo submits one picture.",
                "In the upper queue, ten jobs are ahead of it. In the lower queue, it's next.",
                (Ahead(On("submit", "J13")),),
                about="bo acme",
            ),
            Caption(
                On("submit", "J14"),
                "Tenant bo submits another picture.",
                "In the upper queue, bo's first picture is still waiting.",
                about="bo",
            ),
            Caption(
                On("lease", "J9"),
                "Both queues have finished 8 jobs, but only one has served bo.",
                "The totals don't show that bo is still stuck behind acme in the upper queue.",
                (Count(On("done"), by=On("lease", "J9")), Count(On("done", twin=True), by=On("lease", "J9"))),
                about="bo done",
            ),
            Caption(
                On("lease", "J13"),
                "After 10.5 s, bo's first picture finally starts.",
                "All of acme's archive went first, and bo's second picture is still waiting.",
                (wait("J13"),),
                about="bo A done",
            ),
            Caption(
                On("empty"),
                "Both queues finish at the same time.",
                "Taking turns delayed acme's last picture by only two seconds.",
                (Between(On("done", "J12"), On("done", "J12", twin=True)),),
                about="done",
            ),
        ),
        answer=Answer(
            wait("J13"),
            "10.5 s, although the job itself takes only one second.",
            (
                "The worker was never idle, so the totals looked fine. When the tenants take turns, bo waits "
                "only 0.5 s."
            ),
            numbers=(wait("J13", twin=True),),
            mark="bo waits {}",
        ),
        knob=Knob(
            "pictures",
            "With {} pictures from acme",
            "Let acme send {}",
            24,
            "Does bo have to wait even longer?",
            of_task(0, "times"),
            (
                Stop(12),
                Stop(
                    24,
                    (
                        Caption(
                            On("submit", tenant="bo"),
                            "Tenant bo submits one picture.",
                            "In the upper queue, 22 jobs are ahead of it. In the lower queue, it's still next.",
                            (Ahead(On("submit", tenant="bo")),),
                            about="bo acme",
                        ),
                        Caption(
                            On("lease", tenant="bo"),
                            "After 22.5 s, bo's first picture finally starts.",
                            "The lower queue finished both of bo's pictures long ago.",
                            (wait("J25"),),
                            about="bo A done",
                        ),
                    ),
                    Answer(
                        wait("J25"),
                        "22.5 s, because the more acme submits, the longer bo waits.",
                        (
                            "When the tenants take turns, bo still waits only 0.5 s, however many jobs acme "
                            "submits."
                        ),
                        (wait("J25", twin=True),),
                    ),
                ),
            ),
        ),
    ),
)

FAIR_NEIGHBOURS = story(
    "fair_neighbours",
    "Fair neighbors",
    workers=_QUICK,
    tasks=_NEIGHBOURS,
    options=ScenarioOptions(scheduler=WeightedBands()),
    teaser_at=2500,
    lesson=_LESSON,
    exercise="tenants_and_cost",
    watch=(
        (
            "bo's picture is next, however many jobs acme has waiting, so it waits only half a second for the "
            "worker"
        ),
        "acme isn't slowed down needlessly: while bo has no jobs, acme gets every turn",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=("J13", "J14"),
        follow_as="bo",
        beside="noisy_neighbour",
        under="noisy_neighbour",
        labels=("Tenants take turns", "In order of arrival"),
        setup=(
            "Tenant acme submits 12 pictures together, and tenant bo submits two a little later. Each picture "
            "takes a second. In the upper queue, the tenants take turns. The lower queue runs jobs in order of "
            "arrival."
        ),
        numbers=(Count(On("submit", tenant="bo")),),
        question="How much later does acme finish when the tenants take turns?",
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
                "Tenant acme has the worker to itself.",
                "While no other tenant is waiting, acme gets every turn.",
                about="acme A",
            ),
            Caption(
                On("submit", "J13"),
                "Tenant bo submits a picture.",
                "In the upper queue, this picture is next, however many jobs acme has waiting.",
                about="bo",
            ),
            Caption(
                On("lease", "J13"),
                "bo's picture starts after 0.5 s.",
                "It only had to wait for the job that was already running.",
                (wait("J13"),),
                about="bo A",
            ),
            Caption(
                On("lease", "J3"),
                "Tenant acme gets every turn again.",
                "The queue doesn't reserve turns for a tenant that has no jobs.",
                about="acme A",
            ),
            Caption(
                On("lease", "J14"),
                "bo's second picture starts just as quickly.",
                "In the lower queue, bo's first picture is still waiting.",
                about="bo A",
            ),
            Caption(
                On("done", "J12"),
                "acme's archive is done.",
                "The lower queue finished the archive at 12 s, but only by making bo wait.",
                (When(On("done", "J12", twin=True)),),
                about="done",
            ),
        ),
        answer=Answer(
            Between(On("done", "J12", twin=True), On("done", "J12")),
            "2 s later, which is the time that bo's pictures take.",
            "Taking turns barely delays the big tenant, but it cuts bo's waiting time from 10.5 s to 0.5 s.",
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
    exercise="tenants_and_cost",
    watch=(
        "the low-priority job is ready the whole time, but doesn't run until the payments stop",
        "the queue breaks no rule, because strict priority doesn't promise that a low-priority job will run",
    ),
    guide=Guide(
        Subject.BANDS,
        follow=("J1",),
        follow_as="low",
        teaser="Urgent jobs keep coming. When do the others run?",
        setup=(
            "A low-priority report is submitted first. Then a high-priority payment arrives every second, 30 "
            "in all. There's only one worker, and each job takes a second. The queue uses strict priority."
        ),
        question="How many payments run before the report?",
        options=(Option("None", 0), Option("1 payment", 1), Option("5 payments", 5), Option("All 30", 30)),
        premise=1,
        captions=(
            Caption(
                On("lease", "J2"),
                "The payment goes first.",
                "The report is older, but the payment has a higher priority.",
                about="J2 A J1",
            ),
            Caption(
                On("lease", "J3"),
                "The next payment arrives just in time.",
                "Whenever the worker polls, a high-priority job is ready.",
                about="J3 A J1",
            ),
            Caption(
                On("lease", "J17"),
                "The report has waited 15 s.",
                "The line is short and the queue isn't breaking any rule, so nothing looks wrong.",
                (Between(On("submit", "J1"), On("lease", "J17")),),
                about="J1 done",
            ),
            Caption(
                On("lease", "J1"),
                "The payments stop, and the report starts.",
                "If the payments had kept coming, the report would never have run.",
                about="J1 A done",
            ),
        ),
        answer=Answer(
            Count(On("lease", band="H"), by=On("lease", "J1")),
            "30 payments overtake one report.",
            (
                "With strict priority, a low-priority job may never run. It starves for as long as "
                "high-priority jobs keep the worker busy."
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
                            "The report is older, but the payment has a higher priority.",
                            about="J2 A J1",
                        ),
                        Caption(
                            On("lease", "J1"),
                            "No payment is waiting, so the report starts.",
                            "The report only needed one gap between payments.",
                        ),
                        Caption(
                            On("lease", "J3"),
                            "The next payment starts immediately.",
                            "The report hasn't delayed it at all.",
                        ),
                    ),
                    Answer(
                        Count(On("lease", band="H"), by=On("lease", "J1")),
                        "1 payment overtakes the report.",
                        (
                            "Strict priority works well as long as the workers have spare time. Low-priority "
                            "jobs starve only when high-priority jobs keep all workers busy."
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
    exercise="tenants_and_cost",
    watch=(
        "the low-priority job moves to the normal band at exactly 6 s, and to the high band at exactly 12 s",
        "in the high band, it's ahead of the newer jobs, so the next poll returns it",
        "only ready jobs age, so time spent backing off doesn't count",
    ),
    guide=Guide(
        Subject.BANDS,
        follow=("J1",),
        follow_as="low",
        under="starvation",
        setup=(
            "A low-priority report waits while 30 high-priority payments arrive, one every second. The queue "
            "always serves the high band first. But for every 6 s that a job waits, it moves up a band: first "
            "to normal, then to high."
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
                "After 6 s, the report moves up to the normal band.",
                "It still can't run while high-priority jobs keep arriving.",
            ),
            Caption(
                On("lease", "J1"),
                "After 12 s, the report reaches the high band and starts.",
                "It has waited longer than any other job in that band.",
                (wait("J1"),),
            ),
            Caption(
                On("lease", "J14"),
                "The payments continue, 1 s later than before.",
                "That's the only delay that the report has caused.",
                (wait("J14"),),
            ),
        ),
        answer=Answer(
            wait("J1"),
            "12 s, when the report reaches the high band.",
            (
                "Aging raises a waiting job's band until no newer job can overtake it. So even an endless "
                "stream of payments can't starve the report."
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


def _copy_with_film_job_duration(scenario: Story, millis: int) -> Story:
    """Return a copy of the scenario in which each "film" job takes `millis` to run.

    A film job's cost is 1 for each second.
    """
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
    exercise="tenants_and_cost",
    watch=(
        "each tenant gets the same number of jobs: one thumbnail, one film, one thumbnail, one film",
        "but bo has used the worker for a minute before acme's third thumbnail is made",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=jobs(3, 42),
        follow_as="acme",
        beside="long_jobs_by_cost",
        teaser="Is one job per turn always fair?",
        labels=("Turns by count", "Turns by cost"),
        setup=(
            "Tenant acme has 40 thumbnails that take 10 ms each, and tenant bo has two films that take 30 s "
            "each. They share one worker. In the upper queue, each turn is one job. The lower queue takes each "
            "job's cost into account."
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
                "On acme's turn, one thumbnail runs.",
                "It needs the worker for 10 ms.",
                about="acme A",
            ),
            Caption(
                On("lease", "J1"),
                "On bo's turn, one film runs.",
                "It needs the worker for 30 s. In the lower queue, acme is still making thumbnails.",
                about="bo A acme",
            ),
            Caption(
                On("lease", "J4"),
                "acme's second thumbnail finally starts.",
                "In the lower queue, 30 thumbnails are already done.",
                (Count(On("done", tenant="acme", twin=True), by=On("lease", "J4")),),
                about="acme A",
            ),
            Caption(
                On("lease", "J2"),
                "Then it's bo's turn again.",
                "If you only count jobs, both tenants have had the same share.",
                about="bo A",
            ),
            Caption(
                On("lease", "J5"),
                "A minute has passed, and bo's films have used nearly all of it.",
                "In the lower queue, all of acme's thumbnails are done.",
                about="acme A done",
            ),
        ),
        answer=Answer(
            Count(On("done", tenant="acme"), by=On("done", "J2")),
            "2 thumbnails are done after a minute.",
            (
                "One job per turn is only fair if the jobs are about the same size. Otherwise, the tenant with "
                "the longest jobs gets most of the worker's time."
            ),
            mark="{} thumbnail[s] done",
            line="both films are done",
        ),
        knob=Knob(
            "film",
            "With films of {}",
            "Make a film take {}",
            1000,
            "Is one job per turn fair now?",
            _copy_with_film_job_duration,
            (
                Stop(
                    1000,
                    (
                        Caption(
                            On("lease", "J1"),
                            "On bo's turn, one short film runs.",
                            "It needs the worker for only 1 s.",
                            about="bo A acme",
                        ),
                        Caption(
                            On("lease", "J5"),
                            "Both films are done after 2 s.",
                            "Now acme has the worker to itself.",
                            (When(On("lease", "J5")),),
                            about="acme A done",
                        ),
                    ),
                    Answer(
                        When(On("done", nth=-1)),
                        "2.4 s is enough for both queues to finish all their jobs.",
                        (
                            "The more similar the jobs are in size, the less it matters whether you count jobs "
                            "or their cost."
                        ),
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
    exercise="tenants_and_cost",
    watch=(
        "one turn pays for ten thumbnails, so thirty are made in acme's first three turns",
        "bo can afford its film on its third turn, so the film starts before acme's last ten thumbnails",
        "the queue trusts the cost that each job is submitted with, so a wrong cost leads to unfair shares",
    ),
    guide=Guide(
        Subject.TENANTS,
        follow=jobs(3, 42),
        follow_as="acme",
        beside="long_jobs",
        under="long_jobs",
        labels=("Turns by cost", "Turns by count"),
        setup=(
            "In the upper queue, each turn gives a tenant 10 credits to spend on jobs or to save. Tenant acme "
            "goes first, with 40 thumbnails that cost 1 credit each. Tenant bo's films cost 30 each. The lower "
            "queue just counts jobs."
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
                On("lease", "J3"),
                "Tenant acme gets 10 credits.",
                "That's enough to pay for ten thumbnails.",
                about="acme A",
            ),
            Caption(
                On("lease", "J13"),
                "Tenant bo can't afford a film yet.",
                "So bo saves its 10 credits, and acme gets another turn.",
                about="bo acme",
            ),
            Caption(
                On("lease", "J1"),
                "On its third turn, bo has saved enough for a film.",
                "The film has waited only 0.3 s, and 30 thumbnails are already done.",
                (wait("J1"), Count(On("done", tenant="acme"), by=On("lease", "J1"))),
                about="bo A done",
            ),
            Caption(
                On("lease", "J33"),
                "bo has spent its credits, so it's acme's turn again.",
                "In the lower queue, only two thumbnails are done.",
                (Count(On("done", tenant="acme", twin=True), by=On("lease", "J33")),),
                about="acme A",
            ),
            Caption(
                On("lease", "J2"),
                "acme's jobs are done, and the second film starts.",
                "In the lower queue, acme has to wait until the second film is done.",
                about="bo A acme",
            ),
        ),
        answer=Answer(
            Count(On("lease", tenant="acme"), by=On("lease", "J1")),
            "30 thumbnails, which together cost as much as one film.",
            (
                "Both tenants get the same number of credits, so they get the same amount of work done. This "
                "only works if the costs are accurate, because the queue doesn't check them."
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
    exercise="your_queue_grows",
    watch=(
        "the trade-off: two workers stay idle although low-priority jobs are ready",
        "both payments start at the next poll",
        "when a band is at its limit, the pointer skips its slots, as if the band were empty",
    ),
    guide=Guide(
        Subject.BANDS,
        follow=("J4", "J5"),
        lanes=jobs(1, 5),
        follow_as="payment",
        teaser="Should a worker stay idle while jobs wait?",
        setup=(
            "There are three workers, and three low-priority reports that take 20 s each. The low band may run "
            "only one job at a time. Soon after the start, two urgent payments arrive."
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
                "Worker A gets a report.",
                "The low band is now at its limit, so workers B and C get nothing.",
                about="J1 L workers",
            ),
            Caption(
                On("submit", "J4"),
                "Two payments arrive.",
                "They can't interrupt a running job, despite their priority, so they need a free worker.",
                about="H workers",
            ),
            Caption(
                On("lease", "J5"),
                "Both payments start after 0.5 s.",
                "Without the limit, every worker would be busy with a report.",
                (wait("J5"),),
                about="H B C",
            ),
            Caption(
                On("done", "J5"),
                "Workers B and C finish, and stay idle while reports wait.",
                "The limit applies even when there's no urgent work.",
                about="L B C",
            ),
            Caption(
                On("lease", "J2"),
                "The next report can finally start.",
                "Because of the limit, the reports run one after another.",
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
            "60 s, but in return the payments wait only 0.5 s.",
            (
                "A limit on a band keeps workers free for urgent jobs. The trade-off is that workers are "
                "sometimes idle, and background jobs take longer."
            ),
            numbers=(wait("J5"),),
            mark="last report done at {}",
        ),
        knob=Knob(
            "limit",
            "With a limit of {}",
            "Raise the limit to {}",
            3,
            "Which jobs have to wait then?",
            of_options("limits", lambda most: Limits(max_running_per_band={"L": most})),
            (
                Stop(1),
                Stop(
                    2,
                    (
                        Caption(
                            On("lease", "J2"),
                            "Workers A and B each get a report.",
                            "The limit keeps worker C free.",
                            about="J2 L workers",
                        ),
                        Caption(
                            On("lease", "J5"),
                            "Worker C runs both payments.",
                            "The second payment has waited 2.5 s.",
                            (wait("J5"),),
                            about="H C",
                        ),
                        Caption(
                            On("lease", "J3"),
                            "The last report starts.",
                            "Because of the limit, it had to wait until another report was done.",
                        ),
                    ),
                    Answer(
                        When(On("done", "J3")),
                        "40 s pass until the last report is done, and the payments wait up to 2.5 s.",
                        "One spare worker is enough for a few urgent jobs.",
                        (wait("J5"),),
                    ),
                ),
                Stop(
                    3,
                    (
                        Caption(
                            On("lease", "J3"),
                            "Every worker gets a report.",
                            "No worker is left for urgent jobs.",
                            about="L workers",
                        ),
                        Caption(
                            On("submit", "J4"),
                            "Two payments arrive, and have to wait.",
                            "Even a high-priority job can't interrupt a running job.",
                            about="H workers L",
                        ),
                        Caption(
                            On("lease", "J5"),
                            "The payments start after 16.5 s.",
                            "They had to wait until the reports were done.",
                            (wait("J5"),),
                            about="H A B",
                        ),
                    ),
                    Answer(
                        When(On("done", "J3")),
                        "20 s is enough for all the reports, but the payments wait 16.5 s.",
                        (
                            "If the limit equals the number of workers, it doesn't keep any worker free. So "
                            "the urgent jobs have to wait."
                        ),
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
