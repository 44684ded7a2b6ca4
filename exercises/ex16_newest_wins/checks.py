"""What an answer to ex16 must promise. `exercises/harness/jobs/syncing.py` has the fakes and the judge."""

import random
from functools import partial

from exercises.harness.jobs.checks import CRASHES, ERRORS, ZOMBIES, Also, Inputs, Job, outage


def vary(changes: Inputs, chance: random.Random) -> Inputs:
    """Return random changes like the given ones. Versions keep their order, and version 1 stays 1."""
    mark, stretch = chance.randrange(10, 9000), chance.randrange(2, 50)

    def other(contact: str, version: int, email: str, *deleted: bool) -> tuple[object, ...]:
        return f"{contact}{mark}", 1 + (version - 1) * stretch, f"{email}{mark}", *deleted

    return [change if isinstance(change, str) else other(*change) for change in changes]


check = partial(Job("sync_contact", "sync", vary).check, judge="newest_wins")
FIRST, OLD, MID, NEW = (
    ("ada", 1, "ada@first"),
    ("ada", 9, "ada@old"),
    ("ada", 10, "ada@mid"),
    ("ada", 12, "ada@new"),
)
DELETION = ("ada", 11, "ada@old", True)

CHECKS = (
    check(
        "happy_path",
        task=1,
        points=1,
        inputs=[FIRST],
        promise="The CRM gets the change's email.",
        about="One new contact, and nothing goes wrong.",
    ),
    check(
        "in_order",
        task=1,
        points=1,
        needs=("happy_path",),
        inputs=[OLD, NEW, ("bo", 2, "bo@home")],
        promise="Each contact ends with its newest change.",
        about="Two changes of ada with a gap between their versions, then one of bo. Case and spaces count.",
        also=(Also([OLD, ("Ada", 2, "Ada@Home"), ("O'Hara ", 3, " o+h@x"), ("ada", 10, "Ada@old")]),),
    ),
    check(
        "out_of_order",
        task=1,
        points=1,
        needs=("in_order",),
        inputs=[NEW, OLD, MID],
        promise="An older change that arrives late changes nothing, and its job completes.",
        about="The newest of three changes runs first. Versions can be large.",
        also=(Also([OLD, ("ada", 2**60, "ada@mid"), ("ada", 2**60 + 1, "ada@new"), FIRST]),),
    ),
    check(
        "changed_back",
        task=1,
        points=1,
        needs=("out_of_order",),
        inputs=[OLD, ("ada", 12, "ada@old"), MID],
        promise="The newest change wins, even if it has an earlier email again.",
        about="ada changes her email, and changes it back. The change in between runs last.",
    ),
    check(
        "after_a_fault",
        task=1,
        points=3,
        needs=("out_of_order",),
        inputs=[OLD, NEW],
        faults=CRASHES + ERRORS,
        promise="The newest change wins, wherever a worker crashes or a call fails.",
        about="A job is retried, and its retry goes behind the other job. The CRM can stay down.",
        also=(outage([NEW]),),
    ),
    check(
        "an_older_zombie",
        task=2,
        points=3,
        needs=("out_of_order",),
        inputs=[OLD, NEW],
        faults=ZOMBIES,
        promise="A zombie never overwrites a newer change.",
        about="The older job freezes, and wakes up when the newer one is complete.",
    ),
    check(
        "two_writers",
        task=2,
        points=3,
        needs=("an_older_zombie",),
        inputs=[OLD, NEW, MID],
        faults=ZOMBIES,
        max_switches=2,
        promise="The newest change wins, however two workers interleave.",
        about="A zombie writes between two calls of another job.",
    ),
    check(
        "many_writers",
        task=2,
        points=1,
        needs=("two_writers",),
        inputs=[
            *(("ada", n, "ada@new") for n in range(1, 16)),
            "rivals",
            ("ada", 20, "ada@new"),
            ("ada", 18, "ada@late"),
        ],
        promise="The newest change wins, however often its write is refused.",
        about="Others write many older changes, each right before a write of yours. A late job follows.",
        also=(Also([*(("ada", n, f"ada@{n}") for n in range(1, 33)), "rivals", ("ada", 100, "ada@new"), OLD]),),
    ),
    check(
        "a_writer_after_an_error",
        task=2,
        points=1,
        needs=("an_older_zombie", "after_a_fault"),
        inputs=[*(("ada", n, f"ada@{n}") for n in (1, 2, 3, 4, 5, 15)), "rivals", NEW],
        faults=ERRORS,
        promise="A write that is repeated after an error or a refusal never overwrites a newer change.",
        about="Writes fail or are refused. Right before the next one, another worker writes a newer change.",
    ),
    check(
        "deleted",
        task=3,
        points=1,
        needs=("in_order",),
        inputs=[OLD, DELETION, ("bo", 2, "bo@old", True), ("bo", 3, "bo@new")],
        promise="A deleted contact has no email, until a newer change gives it one.",
        about="ada is deleted. bo is deleted, and then added again.",
    ),
    check(
        "stays_deleted",
        task=3,
        points=1,
        needs=("deleted", "after_a_fault"),
        inputs=[OLD, DELETION],
        faults=CRASHES + ERRORS + ZOMBIES,
        max_switches=1,
        promise="A deletion wins over an older change, whichever job runs last.",
        about="A job is retried, frozen or refused while the contact is deleted.",
        also=(
            outage([OLD, "rivals", DELETION]),
            Also([FIRST, OLD, "rivals", DELETION, MID]),
            Also([DELETION, "rivals", OLD]),
        ),
    ),
    check(
        "deleted_twice",
        task=3,
        points=1,
        needs=("stays_deleted", "changed_back"),
        inputs=[FIRST, ("ada", 5, "ada@first", True), DELETION, OLD],
        promise="A second deletion wins over the change before it.",
        about="ada is deleted, added and deleted again. The job that adds her runs last.",
        also=(Also([("ada", 5, "ada@first", True), "rivals", DELETION, MID]),),
    ),
    check(
        "a_late_deletion",
        task=3,
        points=2,
        needs=("deleted", "an_older_zombie"),
        inputs=[DELETION, NEW],
        faults=CRASHES + ZOMBIES,
        promise="An older deletion never removes a newer change.",
        about="A job is retried, frozen or refused while the contact is added again.",
        also=(
            Also([DELETION, "rivals", NEW]),
            Also([FIRST, NEW, "rivals", DELETION]),
            Also([("ada", 5, "ada@first", True), NEW, "rivals", MID]),  # two writers meet at a deleted contact
        ),
    ),
)
