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

from exercises.missions.mission import Mission, Move
from jobqueue.simulation import flawed
from jobqueue.simulation.scenario import Flaw, Task

_MAIL = (Task(at=0, type="mail"),)
_TEN_SECONDS = Move("passes", millis=10_000)

ZOMBIE = Mission(
    name="zombie",
    title="The late report",
    goal="Get the queue to accept a report from a worker that has lost its job.",
    story=(
        "One email has to be sent, and worker A can get the job with a 10 s lease. You decide what happens "
        "next."
    ),
    nudge="A's lease has to expire before A reports.",
    flaw=Flaw(
        queue=flawed.BelievesAnybody,
        changed=flawed.BelievesAnybody.lifecycle,
        breaks=(
            "This queue accepts any report that has the job's id, even from a worker whose lease has expired."
        ),
        lamp="current_lease",
    ),
    moves=(Move("polls", "A"), Move("succeeds", "A"), _TEN_SECONDS),
    jobs=_MAIL,
    missing="A report must include the token of the current lease.",
    elsewhere=(
        "Queues that acknowledge a message by its id alone have this bug. It causes trouble when a worker "
        "stalls, for example during a long garbage collection, and reports after another worker has taken over "
        "the job."
    ),
    lesson="zombies_and_fencing",
    exercise="your_own_queue",
)

AT_ONCE = Mission(
    name="at_once",
    title="Both at the same time",
    goal="Make two workers hold J1 at the same time.",
    story=(
        "There are two emails and two workers. This queue finds the next job, but only claims that job for the "
        "worker 10 ms later."
    ),
    nudge="Worker B has to poll while the queue still thinks that J1 is free.",
    flaw=Flaw(
        queue=flawed.ChecksThenActs,
        changed=flawed.ChecksThenActs,
        breaks=(
            "After one poll has found a job but before it claims the job, another poll can find the same job. "
            "Then both workers send the email."
        ),
        lamp="one_worker",
        method="_hand_out",
    ),
    moves=(Move("polls", "A"), Move("polls", "B"), Move("succeeds", "A"), Move("passes", millis=20)),
    jobs=(Task(at=0, type="mail"), Task(at=1000, type="mail")),
    missing="Finding a job and claiming it must be one atomic step.",
    elsewhere=(
        "You get this race condition if you SELECT the next job and then UPDATE it, without a lock around both "
        "statements. Tests rarely catch it, but with a hundred workers, it can happen every hour."
    ),
    lesson="exactly_one_worker",
    exercise="your_own_queue",
)

TWO_HOLDERS = Mission(
    name="two_holders",
    title="Two holders",
    goal="Get the queue to accept A's report while B holds the job.",
    story="There's one email, and there are two workers. This queue rejects a report if the job isn't running.",
    nudge="Worker B has to get J1 while worker A still thinks that it holds the job.",
    flaw=Flaw(
        queue=flawed.BelievesWhileRunning,
        changed=flawed.BelievesWhileRunning.lifecycle,
        breaks=(
            "This queue checks that the job is running, but not which worker is running it. So the zombie's "
            "report ends B's attempt."
        ),
        lamp="current_lease",
    ),
    moves=(Move("polls", "A"), Move("polls", "B"), Move("succeeds", "A"), Move("succeeds", "B"), _TEN_SECONDS),
    jobs=_MAIL,
    missing="The queue must check the token as well as the job's status.",
    elsewhere=(
        "Workers have this bug if they run UPDATE jobs SET done = true WHERE id = ? AND status = 'running'. "
        "That condition is true no matter which worker runs the statement."
    ),
    lesson="zombies_and_fencing",
    exercise="your_own_queue",
)

SAME_TOKEN = Mission(
    name="same_token",
    title="The same token twice",
    goal="Get the queue to accept A's report while B holds the job. This time, the queue checks tokens.",
    story=(
        "There's one email, and there are two workers. The queue compares the token in every report with the "
        "token of the current lease."
    ),
    nudge="Worker B has to get the same token that worker A still has.",
    flaw=Flaw(
        queue=flawed.CountsTokensAnew,
        changed=flawed.CountsTokensAnew.lifecycle,
        breaks=(
            "This queue restarts the token numbers at 1 for each retry, so B gets the same token that A still "
            "has. The token check is correct, but it can't tell the two workers apart."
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
    missing="Every delivery must get a token that has never been used before.",
    elsewhere=(
        "If you build fencing tokens from a retry counter, a process id or a time in whole seconds, they will "
        "repeat sooner or later. A repeated token can't keep a zombie out."
    ),
    lesson="zombies_and_fencing",
    exercise="your_own_queue",
)

LAST_INSTANT = Mission(
    name="last_instant",
    title="The last instant",
    goal="Get the queue to accept a report after the lease has expired.",
    story=(
        "Worker A's lease lasts 10 s, so it's valid only before 10.0 s. You can advance the time only in steps "
        "of 3 s and 4 s."
    ),
    nudge="Worker A has to report at exactly 10.0 s.",
    flaw=Flaw(
        queue=flawed.LateByOne,
        changed=flawed.LateByOne.lifecycle,
        breaks=(
            "This queue still accepts a report at the exact time when the lease expires. At that same moment, "
            "another worker could get the job."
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
    missing="A lease must be valid only before its expiry time.",
    elsewhere=(
        "Writing <= instead of < is a common mistake with time intervals. It's hard to spot, because it only "
        "matters when two things happen in the same millisecond. In a busy system, that happens every day."
    ),
    lesson="leases_and_expiry",
    exercise="your_own_queue",
)

UNDEAD = Mission(
    name="undead",
    title="Back from the dead",
    goal="Make one attempt end twice.",
    story=(
        "There's one email and one worker. Worker A can renew its lease to get more time. When a lease "
        "expires, the attempt counts as failed."
    ),
    nudge="An attempt that has already failed has to start running again.",
    flaw=Flaw(
        queue=flawed.RenewsAfterTheEnd,
        changed=flawed.RenewsAfterTheEnd.lifecycle,
        breaks=(
            "This queue lets a worker renew an expired lease. The attempt has already failed, so it ends a "
            "second time when the worker reports."
        ),
        lamp="one_ending",
    ),
    moves=(Move("polls", "A"), Move("renews", "A"), Move("succeeds", "A"), Move("fails", "A"), _TEN_SECONDS),
    jobs=_MAIL,
    missing="An expired lease can't be renewed.",
    elsewhere=(
        "A heartbeat has this bug if it writes lease_until = now + 10 s without checking whether the lease has "
        "expired. Reports, retries and statistics then count one attempt as both a failure and a success."
    ),
    lesson="heartbeats",
    exercise="your_queue_grows",
)
