"""What an answer must promise. `exercises/harness/jobs/charging.py` has the fakes and the judges."""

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
        promise="When nothing goes wrong, your job must charge the customer the order's amount.",
        about="Ada places one order, and nothing goes wrong.",
    ),
    JOB.check(
        "equal_orders",
        task=1,
        points=1,
        needs=("happy_path",),
        inputs=[*ONE, (18, "ada", 1200), (19, "bo", 1200)],
        judge="charged_once",
        promise="If two orders have the same customer and amount, your job must still charge both orders.",
        about=(
            "Ada places two orders for the same amount, and Bo places a third. "
            "A second run has orders with similar ids, names and amounts."
        ),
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
        promise="If the worker crashes at any step, the customer must still be charged exactly once.",
        about="The worker crashes, and another worker runs the job again from its first line.",
    ),
    JOB.check(
        "charged_after_an_error",
        task=1,
        points=2,
        needs=("equal_orders",),
        inputs=ONE,
        judge="charged_once",
        faults=ERRORS,
        promise="If any call raises an exception, the customer must still be charged exactly once.",
        about="One call raises an exception, and your job can't tell whether that call took effect.",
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
        promise="If two workers run the same job, the customer must still be charged exactly once.",
        about="A worker freezes, and then continues after another worker has taken over the job.",
    ),
    JOB.check(
        "booked",
        task=2,
        points=1,
        needs=("equal_orders",),
        inputs=[*TWO, (19, "bo", 700)],
        judge="booked_once",
        promise=(
            "For each order, your job must commit a row to the payments table "
            "and add the amount to the customer's total."
        ),
        about=(
            "Two customers place three orders, and nothing goes wrong. "
            "A second run has unusual names, such as O'Hara."
        ),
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
        promise="If the worker crashes at any step, the payment must still be recorded exactly once.",
        about=(
            "The worker crashes. "
            "Its uncommitted writes are rolled back, but the retry sees everything that was committed."
        ),
    ),
    JOB.check(
        "booked_after_an_error",
        task=2,
        points=2,
        needs=("booked", *SAFE_CHARGE),
        inputs=ONE,
        judge="booked_once",
        faults=ERRORS,
        promise="If any call raises an exception, the payment must still be recorded exactly once.",
        about=(
            "An SQL statement or a commit raises an exception, before or after taking effect. "
            "The database may stay down for the rest of the attempt."
        ),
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
        promise="If two workers run at the same time, each payment must still be recorded exactly once.",
        about=(
            "A worker freezes during Ada's first order. "
            "Another worker runs the jobs for both of her orders, and the frozen worker wakes up."
        ),
    ),
    JOB.check(
        "one_receipt",
        task=3,
        points=2,
        needs=("booked",),
        inputs=TWO,
        judge="one_receipt",
        promise=(
            "When nothing goes wrong, your job must send one receipt for "
            "each order, after the payment is committed."
        ),
        about="Ada places two orders, and nothing goes wrong. A second run has unusual names, such as O'Hara.",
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
        promise="If the worker crashes at any step, the customer must still get a receipt.",
        about=(
            "The worker crashes, for example between the commit and mail.send(). "
            "The job for another order may run before the retry."
        ),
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
        promise="If any call raises an exception, the customer must still get a receipt.",
        about=(
            "One call, such as mail.send(), raises an exception. "
            "The service that failed may stay down for the rest of the attempt."
        ),
        also=(outage(ONE),),
    ),
)
