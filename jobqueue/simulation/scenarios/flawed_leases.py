"""Flawed queues that get the end of a lease wrong."""

from jobqueue.simulation import flawed as queues
from jobqueue.simulation.scenario import Flaw, Habits, Mishap, MishapKind, Task
from jobqueue.simulation.scenarios import basics
from jobqueue.simulation.scenarios.basics import flawed_story, scenario_of

_LESSON = "02_leases_and_expiry"

LATE_BY_ONE = flawed_story(
    scenario_of(
        (
            "A's lease is exactly as long as its work. A reports at the very instant its lease ends, and "
            "that's too late: a lease is valid while now is less than its end."
        ),
        workers=(
            Habits("A", work_millis=5000, lease_millis=5000, poll_millis=3000),
            Habits("B", first_poll_at=5500),
        ),
        tasks=(Task(0, "invoice", "order 1071"), Task(7000, "mail", "order 1071 is on its way")),
        teaser_at=4000,
        lesson=_LESSON,
        exercise="ex02",
    ),
    "flawed_late_by_one",
    "Off by one",
    "A reports at the exact instant its lease ends. Does the report count?",
    Flaw(
        queues.LateByOne,
        queues.LateByOne.lifecycle,
        ("at one instant two workers can think that they hold the job: one lease ends, the other begins"),
        "current_lease",
    ),
)

SWEEPS_ONLY_IN_POLL = flawed_story(
    scenario_of(
        (
            "A freezes while holding an invoice, for longer than its lease. B is busy with a film until 40 "
            "s, so nobody polls meanwhile. A wakes up, finishes, and reports."
        ),
        workers=(
            Habits("A", work_millis=3000, mishap=Mishap(MishapKind.FREEZE, 1000, lasts_millis=14_000)),
            Habits("B", lease_millis=60_000, first_poll_at=500),
        ),
        tasks=(Task(0, "invoice", "order 1071"), Task(0, "film", "holiday")),
        work_millis={"film": 39_500},
        teaser_at=8000,
        lesson=_LESSON,
        exercise="ex02",
    ),
    "flawed_sweep_in_poll",
    "Only polls expire leases",
    ("A lease expires at 10 s, and nobody polls until 40 s. A reports at 17 s. Does the report count?"),
    Flaw(
        queues.SweepsOnlyInPoll,
        queues.SweepsOnlyInPoll,
        "whether a lease counts depends on whether another worker has polled since",
        "ends_in_time",
        method="_expire_due",
    ),
    "from 10 s on, the board shows a RUNNING job whose lease has expired",
)

DATES_BY_THE_SWEEP = flawed_story(
    basics.LATE_POLL,
    "flawed_sweep_date",
    "Failed when noticed",
    ("A lease expires at 5 s, and the next poll is at 60 s. When does this queue think the attempt failed?"),
    Flaw(
        queues.DatesByTheSweep,
        queues.DatesByTheSweep.lifecycle,
        "the backoff counts from the moment somebody polls, so a quiet queue delays every retry",
        "ends_in_time",
    ),
    ("only a poll expires leases here; at 60 s B gets nothing, because the retry is put off until 61 s"),
)

LEAVES_THE_LAST_RUNNING = flawed_story(
    basics.CRASH_LOOP,
    "flawed_last_expiry",
    "The last expiry",
    "A picture crashes its worker three times. Where is its job after that?",
    Flaw(
        queues.LeavesTheLastRunning,
        queues.LeavesTheLastRunning.lifecycle,
        (
            "the job stays RUNNING forever, though no worker has it: nobody can take it, and no operator "
            "finds it"
        ),
        "ends_in_time",
    ),
)

COUNTS_AT_THE_END = flawed_story(
    scenario_of(
        (
            "A's machine is faulty: it crashes on each of the first five jobs that it takes, and is "
            "restarted each time. There's one job, and three attempts are allowed."
        ),
        workers=(
            Habits(
                "A",
                work_millis=2000,
                lease_millis=1000,
                renew_millis=400,
                mishap=Mishap(MishapKind.CRASH, after_millis=300, lasts_millis=4700, times=5),
            ),
        ),
        tasks=(Task(0, "resize", "broken.png"),),
        teaser_at=5200,
        lesson="05_dead_letters",
        exercise="ex05",
    ),
    "flawed_attempts",
    "Counted at the end",
    "Three attempts are allowed, and the worker dies in each. How many does this queue make?",
    Flaw(
        queues.CountsAtTheEnd,
        queues.CountsAtTheEnd.lifecycle,
        (
            "a job that kills its workers never becomes a dead letter: a dead worker can't report, so "
            "nothing is counted"
        ),
        "attempts_count",
    ),
    "every hand-out is called attempt 1 again",
)

RENEWALS_ADD_UP = flawed_story(
    scenario_of(
        (
            "A has a 3 s lease and renews it every second, as it should. After 5.5 s its machine dies. B "
            "is idle and waits for the job."
        ),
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
        tasks=(Task(0, "film", "holiday"),),
        teaser_at=3500,
        lesson="02b_heartbeats",
        exercise="ex02",
    ),
    "flawed_renewals",
    "Renewals that add up",
    "A renews its 3 s lease every second and dies at 5.5 s. When does B get the job?",
    Flaw(
        queues.RenewalsAddUp,
        queues.RenewalsAddUp.lifecycle,
        ("each renewal adds a whole lease to the last one, so a dead worker keeps its job for the sum of them"),
        "lease_length",
    ),
)

RENEWS_AFTER_THE_END = flawed_story(
    scenario_of(
        (
            "A is alone. It freezes for 5 s in the middle of a job whose lease it renews every second, and "
            "the lease expires. A wakes up, and the first thing it does is renew."
        ),
        workers=(
            Habits(
                "A",
                work_millis=4000,
                lease_millis=3000,
                renew_millis=1000,
                mishap=Mishap(MishapKind.FREEZE, 1500, lasts_millis=5000),
            ),
        ),
        tasks=(Task(0, "film", "holiday"),),
        teaser_at=3500,
        lesson="02b_heartbeats",
        exercise="ex02",
    ),
    "flawed_renew_late",
    "A renewal after the expiry",
    (
        "A's lease expired at 4 s, and at 7 s A tries to renew it. No other worker has the job. What "
        "should the queue say?"
    ),
    Flaw(
        queues.RenewsAfterTheEnd,
        queues.RenewsAfterTheEnd.lifecycle,
        "an attempt that has already failed comes back to life, and will end a second time",
        "current_lease",
    ),
)
