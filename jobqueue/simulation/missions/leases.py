"""Missions, chapter one: leases and zombies.

In a mission, the learner picks from `moves` until a flawed queue breaks a guarantee. Each lease lasts 10 s.

    nudge      the first hint
    flaw       the flawed `queue`, and the class (`changed`) that has its wrong `method`, by default the first
    lamp       the guarantee that has to break, by its name in `guarantees/invariants.py`
    jobs       what is submitted before the first move
    missing    the rule that the queue lacks
    elsewhere  where real systems have this fault

A new mission also needs a place in `CHAPTERS` in `__init__.py`, a listing in `rules.toml`, and a proof, which
`jobkit verify missions --write` writes.
"""

from jobqueue.simulation import flawed
from jobqueue.simulation.missions.mission import Mission, Move
from jobqueue.simulation.scenario import Flaw, Task

_MAIL = (Task(at=0, type="mail"),)
_TEN_SECONDS = Move("passes", millis=10_000)

ZOMBIE = Mission(
    name="zombie",
    title="The late report",
    goal="Get the queue to accept a report from a worker that has lost its job.",
    story="One mail has to be sent. Worker A can take it, on a lease of 10 s. You decide what happens next.",
    nudge="A's lease has to expire while A still holds J1.",
    flaw=Flaw(
        queue=flawed.BelievesAnybody,
        changed=flawed.BelievesAnybody.lifecycle,
        breaks=(
            "This queue accepts every report with the job's id, even from a worker whose lease has expired."
        ),
        lamp="current_lease",
    ),
    moves=(Move("polls", "A"), Move("succeeds", "A"), _TEN_SECONDS),
    jobs=_MAIL,
    missing="A report needs the token of the current lease.",
    elsewhere=(
        "Queues that acknowledge a message by its id alone have this fault. It shows when a worker stalls, "
        "for example in a long garbage collection, and reports after its job has gone to somebody else."
    ),
    lesson="03_zombies_and_fencing",
    exercise="ex03",
)

AT_ONCE = Mission(
    name="at_once",
    title="Both at once",
    goal="Make two workers hold J1 at the same time.",
    story=(
        "Two mails, two workers. This queue looks up the best job, and 10 ms later it hands out the job that "
        "it saw."
    ),
    nudge="B has to ask while the queue still sees J1 as free.",
    flaw=Flaw(
        queue=flawed.ChecksThenActs,
        changed=flawed.ChecksThenActs,
        breaks="Between looking and taking, the other worker takes the same job. Both send the mail.",
        lamp="one_worker",
        method="_hand_out",
    ),
    moves=(Move("polls", "A"), Move("polls", "B"), Move("succeeds", "A"), Move("passes", millis=20)),
    jobs=(Task(at=0, type="mail"), Task(at=1000, type="mail")),
    missing="Looking up a job and taking it are one step that nobody can interrupt.",
    elsewhere=(
        "A SELECT for the next job and an UPDATE to claim it, without a lock around both, have this race. In "
        "tests it never shows; with a hundred workers it shows every hour."
    ),
    lesson="06_exactly_one_worker",
    exercise="ex06",
)

TWO_HOLDERS = Mission(
    name="two_holders",
    title="Two holders",
    goal="Get the queue to accept A's report while B holds the job.",
    story=(
        "One mail, two workers. This queue has learned something: it refuses reports about a job that isn't "
        "running."
    ),
    nudge="B has to get J1 while A still thinks it holds it.",
    flaw=Flaw(
        queue=flawed.BelievesWhileRunning,
        changed=flawed.BelievesWhileRunning.lifecycle,
        breaks=(
            "This queue asks whether the job is running, but not who runs it. So the zombie's report ends B's"
            " attempt."
        ),
        lamp="current_lease",
    ),
    moves=(Move("polls", "A"), Move("polls", "B"), Move("succeeds", "A"), Move("succeeds", "B"), _TEN_SECONDS),
    jobs=_MAIL,
    missing="The token must match, not only the job's state.",
    elsewhere=(
        "Workers that run UPDATE jobs SET done = true WHERE id = ? AND status = 'running' have this fault: "
        "the condition holds for every caller."
    ),
    lesson="03_zombies_and_fencing",
    exercise="ex03",
)

SAME_TOKEN = Mission(
    name="same_token",
    title="The same key twice",
    goal="Get the queue to accept A's report while B holds the job. This time it checks tokens.",
    story=(
        "One mail, two workers. Every report is compared with the token of the current lease. What could go "
        "wrong?"
    ),
    nudge="B has to get the very token that A still has.",
    flaw=Flaw(
        queue=flawed.CountsTokensAnew,
        changed=flawed.CountsTokensAnew.lifecycle,
        breaks=(
            "Each retry starts counting tokens at 1 again, so B gets the very token that A still has. The "
            "check is right, and still can't tell them apart."
        ),
        lamp="current_lease",
    ),
    moves=(
        Move("polls", "A"),
        Move("polls", "B"),
        Move("succeeds", "A"),
        Move("fails", "A"),
        Move("fails", "B"),
        _TEN_SECONDS,
    ),
    jobs=_MAIL,
    missing="Every hand-out gets a token that has never been used before.",
    elsewhere=(
        "Fencing tokens made of a retry counter, a process id or a time in whole seconds repeat sooner or "
        "later, and then protect nobody."
    ),
    lesson="03_zombies_and_fencing",
    exercise="ex03",
)

LAST_INSTANT = Mission(
    name="last_instant",
    title="The last instant",
    goal="Get a report accepted after its lease has expired.",
    story=(
        "A's lease lasts 10 s: it's valid before 10.0 s, and over at 10.0 s. Time passes only in steps of 3 s"
        " and 4 s."
    ),
    nudge="A has to report at exactly 10.0 s.",
    flaw=Flaw(
        queue=flawed.LateByOne,
        changed=flawed.LateByOne.lifecycle,
        breaks=(
            "At the very instant at which the lease ends, this queue still accepts the report. Another worker"
            " could get the job at the same instant."
        ),
        lamp="current_lease",
    ),
    moves=(
        Move("polls", "A"),
        Move("succeeds", "A"),
        Move("passes", millis=3000),
        Move("passes", millis=4000),
    ),
    jobs=_MAIL,
    missing="A lease is valid while now < its end, and over at its end.",
    elsewhere=(
        "One <= where < belongs is the most common mistake with intervals. It hides well: it shows only "
        "if two things happen in the same millisecond, which a busy system manages every day."
    ),
    lesson="02_leases_and_expiry",
    exercise="ex02",
)

UNDEAD = Mission(
    name="undead",
    title="Back from the dead",
    goal="Make one attempt end twice.",
    story=(
        "One mail, one worker. A can renew its lease to get more time. Expired leases fail their attempt, as "
        "they should."
    ),
    nudge="An attempt that has failed has to come back to life.",
    flaw=Flaw(
        queue=flawed.RenewsAfterTheEnd,
        changed=flawed.RenewsAfterTheEnd.lifecycle,
        breaks=(
            "A renewal brings an expired lease back to life. The attempt has failed already, and now it ends "
            "once more."
        ),
        lamp="one_ending",
    ),
    moves=(Move("polls", "A"), Move("renews", "A"), Move("succeeds", "A"), Move("fails", "A"), _TEN_SECONDS),
    jobs=_MAIL,
    missing="An expired lease can't be renewed.",
    elsewhere=(
        "Heartbeats that write lease_until = now + 10 s without checking the old end have this fault. "
        "Reports, retries and statistics then count one attempt as a failure and as a success."
    ),
    lesson="02b_heartbeats",
    exercise="ex02",
)
