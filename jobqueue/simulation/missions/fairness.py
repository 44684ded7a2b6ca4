"""Missions, chapter three: fairness, limits and stores.

`mission.py` explains the fields. A new mission also needs a place in `CHAPTERS` in `__init__.py`, a listing in
`rules.toml`, and a proof, which `jobkit verify missions --write` writes.
"""

from jobqueue.queue import JobQueue
from jobqueue.scheduling import Limits, WeightedBands
from jobqueue.simulation import flawed
from jobqueue.simulation.flawed import retries, turns
from jobqueue.simulation.missions.mission import ForgetfulReceiver, Mission, Move
from jobqueue.simulation.scenario import Flaw, ScenarioOptions, Task

_TEN_SECONDS = Move("passes", millis=10_000)
_FAIRNESS = "07_priorities_and_fairness"
_DURABILITY = "08_durability_and_idempotency"


def _submits(tenant: str, type: str, priority: int = 0, cost: int = 1) -> Move:
    return Move("submits", tenant, task=Task(0, type, tenant=tenant, priority=priority, cost=cost))


NOISY_NEIGHBOUR = Mission(
    name="noisy_neighbour",
    title="Two in a row",
    goal="Let acme have two jobs in a row while bo is waiting.",
    story="Two customers share this queue, acme and bo. They take turns, or so they've been promised.",
    nudge="acme has to have two jobs in line before bo has one.",
    flaw=Flaw(
        queue=flawed.NoTenants,
        changed=turns.NoTurns,
        breaks=(
            "First come, first served: if one tenant submits a thousand jobs, everybody else waits for all of "
            "them."
        ),
        lamp="tenants_take_turns",
    ),
    moves=(_submits("acme", "film"), _submits("bo", "film"), Move("works", "A")),
    jobs=(),
    missing="Tenants take turns, however many jobs each of them has.",
    elsewhere=(
        "One customer imports an archive on a Friday afternoon, and everybody's password mails arrive on "
        "Monday."
    ),
    lesson=_FAIRNESS,
    exercise="ex09",
    options=ScenarioOptions(scheduler=WeightedBands("N")),
    bound=5,
)

WRONG_TURN = Mission(
    name="wrong_turn",
    title="The wrong turn",
    goal="Let acme have two payments in a row while bo's payment is waiting.",
    story=(
        "Payments and mails have a turn each: payment, mail, payment, mail. Within payments acme and bo take "
        "turns. Each of them has submitted two payments."
    ),
    nudge="bo has to use up its turn with a mail.",
    flaw=Flaw(
        queue=flawed.OneTurnForAllBands,
        changed=turns.OneTurn,
        breaks=(
            "Payments and mails share one memory of whose turn it is. bo's own mail uses up bo's turn for a "
            "payment."
        ),
        lamp="tenants_take_turns",
    ),
    moves=(_submits("acme", "mail"), _submits("bo", "mail"), Move("works", "A")),
    jobs=(
        Task(0, "payment", priority=1, tenant="acme", times=2),
        Task(0, "payment", priority=1, tenant="bo", times=2),
    ),
    missing="Each band remembers its own turn.",
    elsewhere=(
        "Two features that share state by accident each pass their own tests. Only together do they starve "
        "somebody, and always the same customer."
    ),
    lesson=_FAIRNESS,
    exercise="ex09",
    options=ScenarioOptions(scheduler=WeightedBands("HN")),
    bound=5,
)

BATCH = Mission(
    name="batch",
    title="One too many",
    goal="Get four of acme's jobs running at once, though the limit is three.",
    story="acme has six mails to send. A and B poll for one job at a time, C polls for two.",
    nudge="Two of acme's jobs have to run when C asks for two more.",
    flaw=Flaw(
        queue=flawed.LimitOncePerBatch,
        changed=flawed.LimitOncePerBatch,
        breaks="The limit isn't checked within a batch. The larger the batch, the more jobs run.",
        lamp="limits_hold",
    ),
    moves=(
        Move("polls", "A"),
        Move("polls", "B"),
        Move("polls_for_two", "C"),
        Move("succeeds", "A"),
        Move("succeeds", "C"),
    ),
    jobs=(Task(0, "mail", tenant="acme", times=6),),
    missing="Every single hand-out is checked against the limit.",
    elsewhere=(
        "A bulk operation is written later, for speed, and skips a check of the single one. Rate limits, "
        "quotas and permissions all get lost that way."
    ),
    lesson=_FAIRNESS,
    exercise="ex09",
    options=ScenarioOptions(limits=Limits(max_running_per_tenant=3)),
    bound=5,
)

LOST_ORDER = Mission(
    name="lost_order",
    title="The lost order",
    goal="Lose a job that the queue has accepted.",
    story="The queue writes down everything that happens. After a crash it reads its log and goes on.",
    nudge="The queue has to crash before it has written down an order.",
    flaw=Flaw(
        queue=JobQueue,
        changed=retries.WritesLater,
        breaks=(
            "The newest entry waits in memory until the next one arrives. The customer already has the "
            "confirmation."
        ),
        lamp="nothing_lost",
    ),
    moves=(_submits("acme", "order"), Move("works", "A"), Move("restarts")),
    jobs=(),
    missing="A submit is confirmed only after it's written down.",
    elsewhere=(
        "Buffers make writing fast and promises weak. Stores that confirm a write before it's on disk lose "
        "the last moments before a power cut, and those are the ones that people remember."
    ),
    lesson=_DURABILITY,
    exercise="ex10",
)

FRESH_START = Mission(
    name="fresh_start",
    title="A fresh start",
    goal="Make two workers hold J1 at the same time.",
    story="One mail, two workers, and a queue that can crash and restart. It loses no job.",
    nudge="The queue has to forget that A holds J1.",
    flaw=Flaw(
        queue=JobQueue,
        changed=retries.ForgetsLeases,
        breaks=(
            "At its start this queue puts every running job back in line. It assumes that the workers died "
            "with it."
        ),
        lamp="one_worker",
        method="since",
    ),
    moves=(Move("polls", "A"), Move("polls", "B"), Move("succeeds", "A"), _TEN_SECONDS, Move("restarts")),
    jobs=(Task(0, "mail"),),
    missing="Leases survive a restart of the queue.",
    elsewhere=(
        "'Requeue everything that was in progress' is in many start-up scripts. It's right if workers and "
        "queue are one process, and wrong as soon as they're two."
    ),
    lesson=_DURABILITY,
    exercise="ex10",
)

TWO_MAILS = Mission(
    name="two_mails",
    title="Two mails",
    goal="Make the customer get two mails.",
    story="This time the queue has no flaw. The receiver does: the customer's inbox in your own app.",
    nudge="The mail has to be out, and the queue mustn't know it.",
    flaw=Flaw(
        queue=JobQueue,
        changed=ForgetfulReceiver,
        breaks=(
            "The inbox stores whatever it's given. If the report is lost, the queue has to try again: it"
            " can't know that the mail has arrived."
        ),
        lamp="one_effect",
    ),
    moves=(
        Move("polls", "A"),
        Move("polls", "B"),
        Move("succeeds", "A"),
        Move("succeeds", "B"),
        Move("loses", "A"),
        _TEN_SECONDS,
    ),
    jobs=(Task(0, "mail"),),
    missing="Receivers must tolerate duplicates: they remember the ids of jobs that took effect.",
    elsewhere=(
        "No queue delivers exactly once. Payment services ask for an idempotency key for this reason: the "
        "second request with the same key changes nothing. A plain mail server takes no key, so this cure "
        "works for an inbox of your own, but not for email."
    ),
    lesson="08b_is_your_job_safe",
    exercise="ex14",
    part="receiver",
)
