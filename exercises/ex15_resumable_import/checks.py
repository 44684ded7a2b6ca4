"""What an answer to ex15 must promise. `exercises/harness/jobs/importing.py` has the fakes and the judges."""

import random

from exercises.harness.jobs.checks import CRASHES, ERRORS, ZOMBIES, Also, Inputs, Job, outage


def vary(rows: Inputs, chance: random.Random) -> Inputs:
    """Return random rows with the same page markers, and one more at the end. Equal rows stay equal."""
    shift = chance.randrange(10, 9000)
    other = [row if isinstance(row, str) else (f"{row[0]}{shift}", row[1] + shift) for row in rows]
    return [*other, ("last", shift)]


JOB = Job("import_sales", "import", vary)
PRODUCTS = ["tea", "jam", "oil", "rye", "egg", "chef's fig", "ham", "nut", "pie", "cod"]
ROWS = [(product, cents) for cents, product in enumerate(PRODUCTS, 1)]
LONG = [(f"no. {number}", 50 - number) for number in range(36)]
ODD = [(' Tea, "green"; 5% ', 0), ("refund", -250), ("007", 10**10 + 1), ("O'Hara's crème", 29)]
WHOLE = ("short_pages", "equal_rows")

CHECKS = (
    JOB.check(
        "happy_path",
        task=1,
        points=1,
        inputs=ROWS[:4],
        judge="imported",
        promise="The table holds the file's rows, in order.",
        about="A file of two pages, and nothing goes wrong.",
    ),
    JOB.check(
        "short_pages",
        task=1,
        points=1,
        needs=("happy_path",),
        inputs=[*ROWS[:2], "break", *ROWS[2:6]],
        judge="imported",
        promise="Every row is imported, even after a short page.",
        about="The first page has only two rows, and more follow. A file can also be empty, or long.",
        also=(
            Also([]),
            Also([ODD[0], "break", *ODD[1:], *LONG]),
        ),
    ),
    JOB.check(
        "equal_rows",
        task=1,
        points=1,
        needs=("happy_path",),
        inputs=[ROWS[0], ROWS[0], ROWS[1], ROWS[0]],
        judge="imported",
        promise="Equal rows are separate sales.",
        about="The same tea is sold three times. Then whole pages are equal.",
        also=(Also([ROWS[0]] * 7),),
    ),
    JOB.check(
        "after_a_crash",
        task=2,
        points=3,
        needs=WHOLE,
        inputs=ROWS[:5],
        judge="imported",
        faults=CRASHES,
        promise="Each row is imported exactly once, wherever the worker crashes.",
        about="A crash rolls back what isn't committed, and the retry finds the rest.",
    ),
    JOB.check(
        "after_an_error",
        task=2,
        points=3,
        needs=WHOLE,
        inputs=ROWS[:5],
        judge="imported",
        faults=ERRORS,
        promise="Each row is imported exactly once, whichever call fails.",
        about="Any call fails, with or without its effect. The source or the database can stay down.",
        also=(outage(ROWS[:4]),),
    ),
    JOB.check(
        "with_a_zombie",
        task=2,
        points=2,
        needs=WHOLE,
        inputs=ROWS[:4],
        judge="imported",
        faults=ZOMBIES,
        max_switches=1,
        promise="Each row is imported exactly once, even if two workers run the job.",
        about="A worker freezes, and carries on after another one has taken the job.",
    ),
    JOB.check(
        "resumes",
        task=3,
        points=3,
        needs=("after_a_crash",),
        inputs=ROWS[:7],
        judge="resumed",
        faults=CRASHES,
        promise="A retry goes on from where the last attempt got to.",
        about="The worker crashes in a file of three pages. Then the pages are short.",
        also=(Also([ROWS[0], "break", ROWS[1], "break", *ROWS[2:4]], CRASHES),),
    ),
    JOB.check(
        "resumes_twice",
        task=3,
        points=2,
        needs=("resumes",),
        inputs=ROWS[:7],
        judge="resumed",
        faults=CRASHES,
        max_faults=2,
        max_stories=250,
        promise="A third attempt goes on from where the second got to.",
        about="The worker that resumed the import crashes too.",
    ),
    JOB.check(
        "stops_at_a_shutdown",
        task=4,
        points=2,
        needs=("resumes",),
        inputs=[*ROWS[:3], "shutdown", *ROWS[3:]],
        judge="stopped_in_time",
        promise="At a shutdown the job stops, and the next attempt finishes the import.",
        about="context.cancelled turns true while a page is read, and several more follow.",
        also=tuple(Also([*LONG[:rows], "shutdown", *LONG[rows : rows + 9]]) for rows in (5, 9, 16)),
    ),
    JOB.check(
        "the_zombie_stops",
        task=4,
        points=2,
        needs=("resumes", "with_a_zombie"),
        inputs=ROWS,
        judge="zombie_stopped",
        faults=ZOMBIES,
        promise="A worker that has lost its lease stops importing.",
        about="A worker freezes, and wakes up with context.cancelled true.",
    ),
)
