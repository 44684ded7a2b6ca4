"""Missions, chapter two: retries and dead letters.

`mission.py` explains the fields. A new mission also needs a place in `CHAPTERS` in `__init__.py`, a listing in
`rules.toml`, and a proof, which `jobkit verify missions --write` writes.
"""

from exercises.missions.mission import Mission, Move
from jobqueue.retry import RetryPolicy
from jobqueue.simulation import flawed
from jobqueue.simulation.scenario import Flaw, Task

_MAIL = (Task(0, "mail"),)
_TEN_SECONDS = Move("passes", millis=10_000)
_TWO_ATTEMPTS = RetryPolicy(2, 0, 0)

CRASH_LOOP = Mission(
    name="crash_loop",
    title="The poison job",
    goal="Get the queue to deliver J1 as attempt 1 twice.",
    story=(
        "An email gets three attempts before it becomes a dead letter. This limit protects the workers from a "
        "job that crashes them."
    ),
    nudge="An attempt has to end without a report.",
    flaw=Flaw(
        queue=flawed.CountsAtTheEnd,
        changed=flawed.CountsAtTheEnd.lifecycle,
        breaks=(
            "This queue counts an attempt only when the worker reports. A crashed worker never reports, so a "
            "job that crashes its workers is retried forever."
        ),
        lamp="attempts_count",
    ),
    moves=(Move("polls", "A"), Move("fails", "A"), Move("crashes", "A"), _TEN_SECONDS),
    jobs=_MAIL,
    missing="The queue must count an attempt as soon as it delivers the job.",
    elsewhere=(
        "One malformed file can take down all your workers. Each worker picks it up, runs out of memory, and "
        "leaves it for the next worker. Such a job is called a poison message."
    ),
    lesson="dead_letters",
    exercise="dead_letters_and_redrive",
)

NO_CAP = Mission(
    name="no_cap",
    title="The long wait",
    goal="Make J1 back off for longer than 4 s.",
    story=(
        "After a failure, J1 backs off for 3 s. The backoff doubles after each further failure, but it should "
        "never be longer than 4 s."
    ),
    nudge="J1 has to fail twice, because only the second backoff can be longer than 4 s.",
    flaw=Flaw(
        queue=flawed.NoCap,
        changed=flawed.NoCap.lifecycle,
        breaks=(
            "This queue doubles the backoff without any cap. After a long outage, jobs wait for hours, "
            "although the service is working again."
        ),
        lamp="rests",
    ),
    moves=(
        Move("polls", "A"),
        Move("succeeds", "A"),
        Move("fails", "A"),
        Move("passes", millis=1000),
        Move("passes", millis=3000),
    ),
    jobs=_MAIL,
    missing="After the nth failure, the backoff must be min(cap, base * 2^(n - 1)).",
    elsewhere=(
        "With a base of one second and no cap, the tenth backoff lasts over eight minutes, and the twentieth "
        "lasts six days."
    ),
    lesson="backoff_and_jitter",
    exercise="your_own_queue",
    policy=RetryPolicy(5, 3000, 4000),
)

FOREVER = Mission(
    name="forever",
    title="Running forever",
    goal="Leave J1 stuck as running after its lease has expired.",
    story="An email gets two attempts. When a lease expires, the queue usually puts the job back in line.",
    nudge="The last attempt has to end without a report.",
    flaw=Flaw(
        queue=flawed.LeavesTheLastRunning,
        changed=flawed.LeavesTheLastRunning.lifecycle,
        breaks=(
            "When the last attempt's lease expires, there's no retry to schedule, so this queue does nothing. "
            "J1 isn't retried and doesn't become a dead letter, so nobody will notice it."
        ),
        lamp="ends_in_time",
    ),
    moves=(Move("polls", "A"), Move("succeeds", "A"), Move("fails", "A"), Move("crashes", "A"), _TEN_SECONDS),
    jobs=_MAIL,
    missing="When the last attempt's lease expires, the job must become a dead letter.",
    elsewhere=(
        "Production databases often contain jobs that have been stuck in 'processing' for weeks. Usually, the "
        "code is missing one rarely tested transition out of that state."
    ),
    lesson="dead_letters",
    exercise="dead_letters_and_redrive",
    policy=_TWO_ATTEMPTS,
)

DEAD_ON_ARRIVAL = Mission(
    name="dead_on_arrival",
    title="Dead on arrival",
    goal="Redrive J1, and make it a dead letter again before any worker gets it.",
    story=(
        "An email becomes a dead letter after two failures. An operator can redrive it, which should give the "
        "job a new set of attempts."
    ),
    nudge="J1 has to use up its attempts before you redrive it.",
    flaw=Flaw(
        queue=flawed.KeepsAttempts,
        changed=flawed.KeepsAttempts.lifecycle,
        breaks=(
            "In this queue, a redrive makes J1 ready again, but doesn't reset its attempt count. The next poll "
            "finds that the job has no attempts left, and makes it a dead letter again."
        ),
        lamp="attempts_count",
    ),
    moves=(
        Move("polls", "A"),
        Move("succeeds", "A"),
        Move("fails", "A"),
        Move("redrives", "J1"),
        _TEN_SECONDS,
    ),
    jobs=_MAIL,
    missing="A redrive must reset the attempt count to zero.",
    elsewhere=(
        "An operator fixes the cause, redrives 10,000 jobs, sees no error, and goes home. In the morning, all "
        "the jobs are dead letters again."
    ),
    lesson="redrive",
    exercise="dead_letters_and_redrive",
    policy=_TWO_ATTEMPTS,
)

FIRST_LIFE = Mission(
    name="first_life",
    title="A token from before the redrive",
    goal=(
        "Get the queue to accept A's report while B holds the job. The queue checks tokens, and each retry "
        "gets a new one."
    ),
    story=(
        "There's one email, which gets two attempts. There are two workers, and an operator who can redrive "
        "dead letters."
    ),
    nudge=(
        "Worker A has to keep a token from before the redrive, and worker B has to get the same token after "
        "the redrive."
    ),
    flaw=Flaw(
        queue=flawed.CountsTokensAnewAfterRedrive,
        changed=flawed.CountsTokensAnewAfterRedrive.lifecycle,
        breaks=(
            "In this queue, a redrive resets the token counter as well as the attempt count. So if a worker "
            "froze before the redrive, its old token can become valid again."
        ),
        lamp="current_lease",
    ),
    moves=(
        Move("polls", "A"),
        Move("polls", "B"),
        Move("succeeds", "A"),
        Move("fails", "B"),
        Move("redrives", "J1"),
        _TEN_SECONDS,
    ),
    jobs=_MAIL,
    missing="A job's token numbers must keep increasing, even after a redrive.",
    elsewhere=(
        "Code that resets a record often resets too much. A counter that is used for fencing must survive "
        "every reset, restore and migration."
    ),
    lesson="redrive",
    exercise="dead_letters_and_redrive",
    policy=_TWO_ATTEMPTS,
    bound=8,
)
