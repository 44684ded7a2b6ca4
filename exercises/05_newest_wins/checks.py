"""What an answer must promise. `exercises/harness/jobs/syncing.py` has the fakes and the judge."""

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
        promise="When nothing goes wrong, your job must write the change's email address to the CRM.",
        about="There is one change, for a contact that the CRM doesn't know yet, and nothing goes wrong.",
    ),
    check(
        "in_order",
        task=1,
        points=1,
        needs=("happy_path",),
        inputs=[OLD, NEW, ("bo", 2, "bo@home")],
        promise=(
            "When the jobs run in order, each contact must end up with the "
            "email address from its newest change."
        ),
        about=(
            "Ada's versions 9 and 12 run in order, followed by a change for Bo. "
            "A second run has names and addresses whose capital letters and spaces must be kept."
        ),
        also=(Also([OLD, ("Ada", 2, "Ada@Home"), ("O'Hara ", 3, " o+h@x"), ("ada", 10, "Ada@old")]),),
    ),
    check(
        "out_of_order",
        task=1,
        points=1,
        needs=("in_order",),
        inputs=[NEW, OLD, MID],
        promise="If an older change arrives late, your job must complete without overwriting the newer change.",
        about=(
            "The job for the newest of three changes runs first. A second run has very large version numbers."
        ),
        also=(Also([OLD, ("ada", 2**60, "ada@mid"), ("ada", 2**60 + 1, "ada@new"), FIRST]),),
    ),
    check(
        "changed_back",
        task=1,
        points=1,
        needs=("out_of_order",),
        inputs=[OLD, ("ada", 12, "ada@old"), MID],
        promise=(
            "If the newest change sets an email address that the contact "
            "had before, that change must still win."
        ),
        about=(
            "Ada changes her address in version 10, and changes it back in version 12. "
            "The job for version 10 runs last."
        ),
    ),
    check(
        "after_a_fault",
        task=1,
        points=3,
        needs=("out_of_order",),
        inputs=[OLD, NEW],
        faults=CRASHES + ERRORS,
        promise="If a worker crashes or a call fails at any step, the newest change must still win.",
        about=(
            "One of two jobs is interrupted, and its retry may run after the other job. "
            "The CRM may stay down for the rest of an attempt."
        ),
        also=(outage([NEW]),),
    ),
    check(
        "an_older_zombie",
        task=2,
        points=3,
        needs=("out_of_order",),
        inputs=[OLD, NEW],
        faults=ZOMBIES,
        promise="If a worker freezes and wakes up later, it must not overwrite a newer change.",
        about=(
            "The worker with the older change freezes, and wakes up after the "
            "job for the newer change has completed."
        ),
    ),
    check(
        "two_writers",
        task=2,
        points=3,
        needs=("an_older_zombie",),
        inputs=[OLD, NEW, MID],
        faults=ZOMBIES,
        max_switches=2,
        promise=(
            "If two workers run at the same time, the newest change must "
            "win, whatever order their calls happen in."
        ),
        about="A frozen worker wakes up, and writes to the CRM between two of another worker's calls.",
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
        promise=(
            "If other workers write just before your job many times in a row, the newest change must still win."
        ),
        about=(
            "Just before each of your job's writes, another worker writes an older change. "
            "Afterward, the job for one more old change runs late."
        ),
        also=(Also([*(("ada", n, f"ada@{n}") for n in range(1, 33)), "rivals", ("ada", 100, "ada@new"), OLD]),),
    ),
    check(
        "a_writer_after_an_error",
        task=2,
        points=1,
        needs=("an_older_zombie", "after_a_fault"),
        inputs=[*(("ada", n, f"ada@{n}") for n in (1, 2, 3, 4, 5, 15)), "rivals", NEW],
        faults=ERRORS,
        promise=(
            "If your job tries again after a failed or rejected write, it must not overwrite a newer change."
        ),
        about=(
            "Your job's writes raise an exception or are rejected. "
            "Just before your job tries again, another worker writes a newer change."
        ),
    ),
    check(
        "deleted",
        task=3,
        points=1,
        needs=("in_order",),
        inputs=[OLD, DELETION, ("bo", 2, "bo@old", True), ("bo", 3, "bo@new")],
        promise=(
            "After a deletion, the contact's email must be None until a newer change adds the contact again."
        ),
        about="One change deletes Ada. Another change deletes Bo, and a newer change then adds Bo again.",
    ),
    check(
        "stays_deleted",
        task=3,
        points=1,
        needs=("deleted", "after_a_fault"),
        inputs=[OLD, DELETION],
        faults=CRASHES + ERRORS + ZOMBIES,
        max_switches=1,
        promise="If a deletion is the newest change, the contact must stay deleted, whichever job runs last.",
        about=(
            "The jobs for a deletion and an older change both run. "
            "One of those jobs is retried, freezes or has its write rejected."
        ),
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
        promise=(
            "If a contact is deleted twice, a change from between the two "
            "deletions must not bring the contact back."
        ),
        about=(
            "Version 5 deletes Ada, version 9 adds her again, and version 11 deletes her again. "
            "The job for version 9 runs last."
        ),
        also=(Also([("ada", 5, "ada@first", True), "rivals", DELETION, MID]),),
    ),
    check(
        "a_late_deletion",
        task=3,
        points=2,
        needs=("deleted", "an_older_zombie"),
        inputs=[DELETION, NEW],
        faults=CRASHES + ZOMBIES,
        promise="If an older deletion arrives late, it must not remove the email address from a newer change.",
        about=(
            "One change deletes Ada, and a newer change adds her again. "
            "One of the jobs is retried, freezes or has its write rejected."
        ),
        also=(
            Also([DELETION, "rivals", NEW]),
            Also([FIRST, NEW, "rivals", DELETION]),
            Also([("ada", 5, "ada@first", True), NEW, "rivals", MID]),  # two writers meet at a deleted contact
        ),
    ),
)
