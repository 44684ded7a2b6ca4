"""Missions, chapter three: fairness, limits and stores.

`mission.py` explains the fields. A new mission also needs a place in `CHAPTERS` in `__init__.py`, a listing in
`rules.toml`, and a proof, which `jobkit verify missions --write` writes.
"""

from exercises.missions.mission import ForgetfulReceiver, Mission, Move
from jobqueue.queue import JobQueue
from jobqueue.scheduling import Limits, WeightedBands
from jobqueue.simulation import flawed
from jobqueue.simulation.flawed import retries, turns
from jobqueue.simulation.scenario import Flaw, ScenarioOptions, Task

_TEN_SECONDS = Move("passes", millis=10_000)
_FAIRNESS = "priorities_and_fairness"
_DURABILITY = "durability_and_idempotency"


def _build_submit_move(tenant: str, type: str) -> Move:
    return Move("submits", tenant, task=Task(0, type, tenant=tenant))


NOISY_NEIGHBOUR = Mission(
    name="noisy_neighbour",
    title="Two in a row",
    goal="Make the queue run two of acme's jobs in a row while bo is waiting.",
    story="Two customers, acme and bo, share this queue. They're supposed to take turns.",
    nudge="Tenant acme has to submit two jobs before tenant bo submits one.",
    flaw=Flaw(
        queue=flawed.NoTenants,
        changed=turns.NoTurns,
        breaks=(
            "This queue runs jobs in order of arrival. If one tenant submits a thousand jobs, the other "
            "tenants have to wait for all of them."
        ),
        lamp="tenants_take_turns",
    ),
    moves=(_build_submit_move("acme", "film"), _build_submit_move("bo", "film"), Move("works", "A")),
    jobs=(),
    missing="Tenants must take turns, however many jobs each of them has.",
    elsewhere=(
        "One customer imports an archive on Friday afternoon, and the other customers' password reset emails "
        "don't arrive until Monday."
    ),
    lesson=_FAIRNESS,
    exercise="tenants_and_cost",
    options=ScenarioOptions(scheduler=WeightedBands("N")),
    bound=5,
)

WRONG_TURN = Mission(
    name="wrong_turn",
    title="The wrong turn",
    goal="Make the queue run two of acme's payments in a row while bo's payment is waiting.",
    story=(
        "The queue alternates between payments and emails. Among the payments, the tenants acme and bo are "
        "supposed to take turns. Each tenant has submitted two payments."
    ),
    nudge="Tenant bo has to use up its turn on an email.",
    flaw=Flaw(
        queue=flawed.OneTurnForAllBands,
        changed=turns.OneTurn,
        breaks=(
            "This queue tracks whose turn it is only once, for both payments and emails. So when bo's email "
            "runs, bo loses its turn for a payment."
        ),
        lamp="tenants_take_turns",
    ),
    moves=(_build_submit_move("acme", "mail"), _build_submit_move("bo", "mail"), Move("works", "A")),
    jobs=(
        Task(0, "payment", priority=1, tenant="acme", times=2),
        Task(0, "payment", priority=1, tenant="bo", times=2),
    ),
    missing="Each band must keep track of its own turns.",
    elsewhere=(
        "When two features accidentally share state, each can still pass its own tests. The bug only appears "
        "when you use both, and then it starves the same customer every time."
    ),
    lesson=_FAIRNESS,
    exercise="tenants_and_cost",
    options=ScenarioOptions(scheduler=WeightedBands("HN")),
    bound=5,
)

BATCH = Mission(
    name="batch",
    title="One too many",
    goal="Get four of acme's jobs running at the same time, although the limit is three.",
    story=(
        "Tenant acme has six emails to send. Workers A and B poll for one job at a time, and worker C polls "
        "for two."
    ),
    nudge="Two of acme's jobs have to be running when worker C polls for two more.",
    flaw=Flaw(
        queue=flawed.LimitOncePerBatch,
        changed=flawed.LimitOncePerBatch,
        breaks=(
            "This queue doesn't check the limit between the jobs in a batch, so a batch can exceed the limit."
        ),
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
    missing="The queue must check the limit before every delivery.",
    elsewhere=(
        "A bulk operation is often added later for speed, and misses a check that the single operation has. "
        "Rate limits, quotas and permissions can all be bypassed that way."
    ),
    lesson=_FAIRNESS,
    exercise="tenants_and_cost",
    options=ScenarioOptions(limits=Limits(max_running_per_tenant=3)),
    bound=5,
)

LOST_ORDER = Mission(
    name="lost_order",
    title="The lost order",
    goal="Make the queue lose a job that it has accepted.",
    story="The queue writes every event to a log. After a crash, it reads the log and continues.",
    nudge="The queue has to crash before it has written an order to its log.",
    flaw=Flaw(
        queue=JobQueue,
        changed=retries.WritesLater,
        breaks=(
            "This queue keeps the newest log entry in memory until the next entry arrives. A crash loses that "
            "entry, although the customer already has a confirmation."
        ),
        lamp="nothing_lost",
    ),
    moves=(_build_submit_move("acme", "order"), Move("works", "A"), Move("restarts")),
    jobs=(),
    missing="The queue must write a job to its log before it confirms the submit.",
    elsewhere=(
        "Buffering makes writes faster but less safe. If a store confirms a write before the data is on disk, "
        "a power failure can lose the most recent writes."
    ),
    lesson=_DURABILITY,
    exercise="durable_claim",
)

FRESH_START = Mission(
    name="fresh_start",
    title="A fresh start",
    goal="Make two workers hold J1 at the same time.",
    story=(
        "There's one email, and there are two workers. The queue can crash and restart without losing any jobs."
    ),
    nudge="The queue has to forget that worker A holds J1.",
    flaw=Flaw(
        queue=JobQueue,
        changed=retries.ForgetsLeases,
        breaks=(
            "When this queue restarts, it puts every running job back in line. It assumes that the workers "
            "crashed when it did."
        ),
        lamp="one_worker",
        method="since",
    ),
    moves=(Move("polls", "A"), Move("polls", "B"), Move("succeeds", "A"), _TEN_SECONDS, Move("restarts")),
    jobs=(Task(0, "mail"),),
    missing="Leases must survive a restart of the queue.",
    elsewhere=(
        "Many startup scripts requeue every job that was in progress. That's correct if the workers and the "
        "queue run in one process, but wrong if they run separately."
    ),
    lesson=_DURABILITY,
    exercise="durable_claim",
)

TWO_MAILS = Mission(
    name="two_mails",
    title="Two emails",
    goal="Make the customer get two emails.",
    story=(
        "This time, the queue is correct. The bug is in the receiver, which is the customer's inbox in your "
        "own app."
    ),
    nudge="The email has to be sent without the queue finding out.",
    flaw=Flaw(
        queue=JobQueue,
        changed=ForgetfulReceiver,
        breaks=(
            "The inbox stores every email that it gets, even a duplicate. If a report is lost, the queue has "
            "to retry the job, because it can't know that the email has arrived."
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
    missing="A receiver must remember the ids of the jobs that it has handled, and ignore duplicates.",
    elsewhere=(
        "No queue can guarantee exactly-once delivery. That's why payment services ask for an idempotency key, "
        "and ignore a second request with the same key. An ordinary mail server doesn't accept such a key, so "
        "this fix works for an inbox in your own app, but not for regular email."
    ),
    lesson="is_your_job_safe",
    exercise="charge_and_receipt",
    part="receiver",
)
