"""Missions, chapter two: retries and dead letters.

`mission.py` explains the fields. A new mission also needs a place in `CHAPTERS` in `__init__.py`, a listing in
`rules.toml`, and a proof, which `jobkit verify missions --write` writes.
"""

from jobqueue.retry import RetryPolicy
from jobqueue.simulation import flawed
from jobqueue.simulation.missions.mission import Mission, Move
from jobqueue.simulation.scenario import Flaw, Task

_MAIL = (Task(0, "mail"),)
_TEN_SECONDS = Move("passes", millis=10_000)
_TWO_ATTEMPTS = RetryPolicy(2, 0, 0)

CRASH_LOOP = Mission(
    name="crash_loop",
    title="The poison job",
    goal="Hand out J1 twice as its first attempt.",
    story=(
        "A mail can be tried three times; then it's a dead letter. That protects workers from a job that "
        "kills them."
    ),
    nudge="An attempt has to end without a report.",
    flaw=Flaw(
        queue=flawed.CountsAtTheEnd,
        changed=flawed.CountsAtTheEnd.lifecycle,
        breaks=(
            "This queue counts an attempt when its report arrives. A worker that dies never reports, so a job"
            " that kills its workers is tried forever."
        ),
        lamp="attempts_count",
    ),
    moves=(Move("polls", "A"), Move("fails", "A"), Move("crashes", "A"), _TEN_SECONDS),
    jobs=_MAIL,
    missing="An attempt counts when it's handed out, before any work.",
    elsewhere=(
        "One malformed file can take down a whole fleet: each worker picks it up, runs out of memory, and "
        "leaves it to the next one. Engineers call it a poison message."
    ),
    lesson="05_dead_letters",
    exercise="ex05",
)

NO_CAP = Mission(
    name="no_cap",
    title="The long wait",
    goal="Make J1 back off for longer than 4 s.",
    story=(
        "After a failure J1 backs off: 3 s at first, then twice as long each time, but never longer than 4 s."
    ),
    nudge="J1 has to fail twice: only the second backoff would be longer than 4 s.",
    flaw=Flaw(
        queue=flawed.NoCap,
        changed=flawed.NoCap.lifecycle,
        breaks=(
            "The backoff doubles without end. After a long outage jobs wait for hours, though everything "
            "works again."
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
    missing="Backoff = min(cap, base * 2^(n - 1)) after the n-th failure.",
    elsewhere=(
        "Without a cap the tenth retry of a one-second backoff comes after eight minutes, the twentieth after"
        " six days."
    ),
    lesson="04_backoff_and_jitter",
    exercise="ex04",
    policy=RetryPolicy(5, 3000, 4000),
)

FOREVER = Mission(
    name="forever",
    title="Running forever",
    goal="Leave J1 running forever, after its lease has expired.",
    story="A mail can be tried twice. An expired lease sends it back in line. That works, most of the time.",
    nudge="The last attempt has to end without a report.",
    flaw=Flaw(
        queue=flawed.LeavesTheLastRunning,
        changed=flawed.LeavesTheLastRunning.lifecycle,
        breaks=(
            "When the last attempt expires there's no retry to schedule, so this queue does nothing. J1 is "
            "neither retried nor a dead letter: nobody will ever look at it again."
        ),
        lamp="ends_in_time",
    ),
    moves=(Move("polls", "A"), Move("succeeds", "A"), Move("fails", "A"), Move("crashes", "A"), _TEN_SECONDS),
    jobs=_MAIL,
    missing="An expired last attempt makes the job a dead letter.",
    elsewhere=(
        "Jobs stuck in 'processing' since last month are a classic find in production databases. Usually one "
        "path out of the state was forgotten, and it's the one that nobody tests."
    ),
    lesson="05_dead_letters",
    exercise="ex05",
    policy=_TWO_ATTEMPTS,
)

DEAD_ON_ARRIVAL = Mission(
    name="dead_on_arrival",
    title="Dead on arrival",
    goal="Redrive J1, and make it die again before any worker gets it.",
    story=(
        "A mail that failed twice is a dead letter. An operator can redrive it: it gets a new set of attempts."
    ),
    nudge="J1 has to use up its attempts, and come back without new ones.",
    flaw=Flaw(
        queue=flawed.KeepsAttempts,
        changed=flawed.KeepsAttempts.lifecycle,
        breaks=(
            "A redrive makes J1 ready again, but not its attempts. The next poll finds that they're used up "
            "and buries it."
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
    missing="A redrive starts the attempts at zero.",
    elsewhere=(
        "The operator fixes the cause, redrives 10,000 jobs, sees no error, and goes home. In the morning all"
        " of them are dead letters again."
    ),
    lesson="05b_redrive",
    exercise="ex05",
    policy=_TWO_ATTEMPTS,
)

FIRST_LIFE = Mission(
    name="first_life",
    title="A voice from the first life",
    goal=(
        "Get the queue to accept A's report while B holds the job. It checks tokens, and retries get new ones."
    ),
    story="One mail, two attempts, two workers, and an operator who can redrive dead letters.",
    nudge="A has to hold a token from before the redrive, and B the same one from after it.",
    flaw=Flaw(
        queue=flawed.CountsTokensAnewAfterRedrive,
        changed=flawed.CountsTokensAnewAfterRedrive.lifecycle,
        breaks=(
            "A redrive resets the attempts, which is right, and the token counter with them, which isn't. A "
            "worker that got stuck in the job's first life holds a valid token again."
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
    missing="Tokens only go up, even after a redrive.",
    elsewhere=(
        "A reset of a record often resets too much. Counters that others compare with must survive every "
        "reset, restore and migration."
    ),
    lesson="05b_redrive",
    exercise="ex05",
    policy=_TWO_ATTEMPTS,
    bound=8,
)
