"""Flawed queues that get tokens, backoff or redrives wrong, or have a race condition."""

from dataclasses import replace

from jobqueue.simulation import flawed as queues
from jobqueue.simulation.flawed.tokens import GAP_MILLIS
from jobqueue.simulation.scenario import Flaw, Habits, Outage, Task
from jobqueue.simulation.scenarios import basics, failures
from jobqueue.simulation.scenarios.basics import flawed_story, scenario_of

BELIEVES_ANYBODY = flawed_story(
    basics.ZOMBIE,
    "flawed_by_id",
    "Complete by id",
    ("A wakes up after its job went to B, and reports success by the job's id. Does the report count?"),
    Flaw(
        queues.BelievesAnybody,
        queues.BelievesAnybody.lifecycle,
        "the zombie completes B's job, and then B completes it once more",
        "current_lease",
    ),
)

BELIEVES_WHILE_RUNNING = flawed_story(
    basics.ZOMBIE,
    "flawed_by_status",
    "Complete while RUNNING",
    (
        "This queue checks that the job is RUNNING, but not who runs it. A reports at 35 s, B at 41 s. "
        "Whose report counts?"
    ),
    Flaw(
        queues.BelievesWhileRunning,
        queues.BelievesWhileRunning.lifecycle,
        "the zombie's report is accepted, and the worker that holds the lease is refused",
        "current_lease",
    ),
)

COUNTS_TOKENS_ANEW = flawed_story(
    basics.ZOMBIE,
    "flawed_token_reset",
    "The same token again",
    ("This queue checks tokens, but starts counting them again at each retry. Can it tell A from B?"),
    Flaw(
        queues.CountsTokensAnew,
        queues.CountsTokensAnew.lifecycle,
        "B gets the very token that A still has, so the zombie's report passes the check",
        "new_tokens",
    ),
    "the queue records that B reported, but it was A",
)

DOUBLES_TOO_EARLY = flawed_story(
    basics.BACKOFF,
    "flawed_backoff",
    "Doubled too early",
    "The base is 1 s. How long does the invoice back off after its first failure?",
    Flaw(
        queues.DoublesTooEarly,
        queues.DoublesTooEarly.lifecycle,
        "every backoff is twice as long as the policy says, from the first one on",
        "rests",
    ),
)

NO_CAP = flawed_story(
    basics.BACKOFF,
    "flawed_no_cap",
    "No cap",
    "The backoff doubles each time, and the cap is 8 s. How long is the fifth one?",
    Flaw(
        queues.NoCap,
        queues.NoCap.lifecycle,
        "after a long outage, jobs back off for hours although everything works again",
        "rests",
    ),
)

JITTER_ON_TOP = flawed_story(
    failures.JITTER,
    "flawed_jitter",
    "Jitter on top",
    ("The cap is 8 s, and jitter spreads the retries. Can a job back off for longer than the cap?"),
    Flaw(
        queues.JitterOnTop,
        queues.JitterOnTop.lifecycle,
        "no job ever waits less than the full backoff, and the longest wait is twice the cap",
        "rests",
    ),
)

KEEPS_ATTEMPTS = flawed_story(
    replace(
        failures.REDRIVE,
        story=(
            "The archive is down, and three attempts to store a picture fail. The job becomes a dead "
            "letter. At 20 s an operator redrives it, a second too early: the archive is repaired at 21 s."
        ),
        outages=(Outage("resize", 0, 21_000, "the archive is down"),),
    ),
    "flawed_redrive_attempts",
    "Redriven with no attempts",
    ("A job has used all three attempts, and an operator redrives it. How many more does it get here?"),
    Flaw(
        queues.KeepsAttempts,
        queues.KeepsAttempts.lifecycle,
        "the redriven job dies again before any worker gets it",
        "attempts_count",
    ),
)

COUNTS_TOKENS_ANEW_AFTER_REDRIVE = flawed_story(
    failures.REDRIVE,
    "flawed_redrive_token",
    "Redriven with the old token",
    ("A redrive gives a job new attempts. This queue also restarts its tokens. Who still has token J1:1?"),
    Flaw(
        queues.CountsTokensAnewAfterRedrive,
        queues.CountsTokensAnewAfterRedrive.lifecycle,
        "a zombie from before the redrive holds a token that is valid again",
        "new_tokens",
    ),
)


CHECKS_THEN_ACTS = flawed_story(
    scenario_of(
        (
            "Two mails are waiting. A polls at 1.0 s, B polls 5 ms later. This queue first looks for the best "
            f"job and takes it {GAP_MILLIS} ms later; the log shows that second moment as the poll."
        ),
        workers=(
            Habits("A", work_millis=3000, first_poll_at=1000),
            Habits("B", work_millis=3500, first_poll_at=1005),
        ),
        tasks=(Task(0, "mail", "invoice of May"), Task(0, "mail", "welcome to Ada")),
        teaser_at=1000,
        lesson="06_exactly_one_worker",
        exercise="ex06",
    ),
    "flawed_check_then_act",
    "Check, then act",
    f"A and B poll 5 ms apart. The queue looks for a job and takes it {GAP_MILLIS} ms later. Who gets J1?",
    Flaw(
        queues.ChecksThenActs,
        queues.ChecksThenActs,
        (
            "a worker that looks between another worker's look and its take gets the same job, and the "
            "work is done twice"
        ),
        "one_worker",
        method="_hand_out",
    ),
    "at 1.0 s the board says that J2 is next; B gets J1, because it looked before that",
    ("a new token doesn't help: one of the two reports is refused, but the mail has gone out twice"),
)
