"""What an answer to ex14 must promise. `exercises/harness/jobs/charging.py` has the fakes and the judges."""

import random

from exercises.harness.jobs.checks import CRASHES, ERRORS, ZOMBIES, Also, Inputs, Job, outage


def vary(orders: Inputs, chance: random.Random) -> Inputs:
    """Return random orders like the given ones. Customers and amounts that were equal stay equal."""
    shift, mark = chance.randrange(100, 9000), chance.randrange(100)
    return [(number + shift, f"{name}{mark}", cents + shift + mark) for number, name, cents in orders]


JOB = Job("charge_order", "shop", vary)
ONE = [(17, "ada", 1200)]
TWO = [(17, "ada", 1200), (18, "ada", 500)]
# A key that joins, adds or shortens an order's fields is the same for two of these.
ALIKE = [*ONE, (7, "ada1", 1200), (171, "ada", 200), (18, "ada", 1199), (1_000_017, "ada", 1200)]
NAMES = [(9, "O'Hara", 1), (8, 'Zoë "Z" ', 1999), (7, "ada", 29), (6, "Ada", 10**10 + 1), (0, "a%", 57)]
SAFE_CHARGE = ("charged_after_a_crash", "charged_after_an_error")

CHECKS = (
    JOB.check(
        "happy_path",
        task=1,
        points=1,
        inputs=ONE,
        judge="charged_once",
        promise="The customer is charged the order's cents.",
        about="One order, and nothing goes wrong.",
    ),
    JOB.check(
        "equal_orders",
        task=1,
        points=1,
        needs=("happy_path",),
        inputs=[*ONE, (18, "ada", 1200), (19, "bo", 1200)],
        judge="charged_once",
        promise="Each order is charged, even if another one looks the same.",
        about="ada orders the same thing twice, and bo orders it too. Then ids and names are alike.",
        also=(Also(ALIKE),),
    ),
    JOB.check(
        "charged_after_a_crash",
        task=1,
        points=2,
        needs=("equal_orders",),
        inputs=ONE,
        judge="charged_once",
        faults=CRASHES,
        promise="The customer pays exactly once, wherever the worker crashes.",
        about="The worker dies, and another one runs the job from its first line.",
    ),
    JOB.check(
        "charged_after_an_error",
        task=1,
        points=2,
        needs=("equal_orders",),
        inputs=ONE,
        judge="charged_once",
        faults=ERRORS,
        promise="The customer pays exactly once, whichever call fails.",
        about="A call raises. The job can't tell whether it went through.",
    ),
    JOB.check(
        "charged_with_a_zombie",
        task=1,
        points=1,
        needs=("equal_orders",),
        inputs=ONE,
        judge="charged_once",
        faults=ZOMBIES,
        max_switches=2,
        promise="The customer pays exactly once, even if two workers run the job.",
        about="A worker freezes, and carries on after another one has taken the job.",
    ),
    JOB.check(
        "booked",
        task=2,
        points=1,
        needs=("equal_orders",),
        inputs=[*TWO, (19, "bo", 700)],
        judge="booked_once",
        promise="Each order has a row in payments, and adds to what its customer has spent.",
        about="Three orders of two customers, and nothing goes wrong. Then a name can be any text.",
        also=(Also(NAMES),),
    ),
    JOB.check(
        "booked_after_a_crash",
        task=2,
        points=2,
        needs=("booked", *SAFE_CHARGE),
        inputs=ONE,
        judge="booked_once",
        faults=CRASHES,
        promise="The order is booked exactly once, wherever the worker crashes.",
        about="A crash rolls back what isn't committed, and the retry finds the rest.",
    ),
    JOB.check(
        "booked_after_an_error",
        task=2,
        points=2,
        needs=("booked", *SAFE_CHARGE),
        inputs=ONE,
        judge="booked_once",
        faults=ERRORS,
        promise="The order is booked exactly once, whichever call fails.",
        about="A statement or a commit raises, with or without its effect. The database can stay down.",
        also=(outage(ONE),),
    ),
    JOB.check(
        "booked_with_a_zombie",
        task=2,
        points=2,
        needs=("booked", *SAFE_CHARGE),
        inputs=TWO,
        judge="booked_once",
        faults=ZOMBIES,
        max_switches=1,
        promise="Each order is booked exactly once, even if two workers run at the same time.",
        about="A worker freezes. Another one books ada's next order, and then the frozen one's.",
    ),
    JOB.check(
        "one_receipt",
        task=3,
        points=2,
        needs=("booked",),
        inputs=TWO,
        judge="one_receipt",
        promise="Each order gets a receipt, after its payment is committed.",
        about="Two orders, and nothing goes wrong. Then a name can be any text.",
        also=(Also(NAMES),),
    ),
    JOB.check(
        "receipt_after_a_crash",
        task=3,
        points=2,
        needs=("one_receipt", "booked_after_a_crash"),
        inputs=ONE,
        judge="receipt_sent",
        faults=CRASHES,
        promise="The receipt is never lost, wherever the worker crashes.",
        about="The worker dies, perhaps between the commit and the mail. Another order can run meanwhile.",
        also=(Also([*ONE, (18, "ada", 1200)], CRASHES),),
    ),
    JOB.check(
        "receipt_after_an_error",
        task=3,
        points=2,
        needs=("one_receipt", "booked_after_an_error"),
        inputs=ONE,
        judge="receipt_sent",
        faults=ERRORS,
        promise="The receipt is never lost, whichever call fails.",
        about="A call raises, perhaps the one to the mail server. A service can stay down.",
        also=(outage(ONE),),
    ),
)
