"""What an answer must promise. `exercises/harness/jobs/importing.py` has the fakes and the judges."""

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
        promise="When the job completes, the sales table must contain exactly the file's rows, in order.",
        about="The file has two pages, and nothing goes wrong.",
    ),
    JOB.check(
        "short_pages",
        task=1,
        points=1,
        needs=("happy_path",),
        inputs=[*ROWS[:2], "break", *ROWS[2:6]],
        judge="imported",
        promise=(
            "If a page in the middle of the file has fewer than 3 rows, your job must still import every row."
        ),
        about=(
            "The first page has only two rows, but the file continues after that page. "
            "The check also runs your job on an empty file and on a long file."
        ),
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
        promise="If the file has identical rows, your job must import all of them as separate sales.",
        about="The file has three identical rows for tea. In a second run, whole pages are identical.",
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
        promise="If the worker crashes at any step, each row must still be imported exactly once.",
        about=(
            "The worker crashes. "
            "Its uncommitted rows are rolled back, but the retry sees every row that was committed."
        ),
    ),
    JOB.check(
        "after_an_error",
        task=2,
        points=3,
        needs=WHOLE,
        inputs=ROWS[:5],
        judge="imported",
        faults=ERRORS,
        promise="If any call fails, each row must still be imported exactly once.",
        about=(
            "One call fails, before or after taking effect. "
            "The file or the database may stay unavailable for the rest of the attempt."
        ),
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
        promise="If two workers run the same job, each row must still be imported exactly once.",
        about="A worker freezes, and then continues after another worker has taken over the job.",
    ),
    JOB.check(
        "resumes",
        task=3,
        points=3,
        needs=("after_a_crash",),
        inputs=ROWS[:7],
        judge="resumed",
        faults=CRASHES,
        promise="After a crash, the retry must resume the import and reread at most one page.",
        about=(
            "The worker crashes while importing a file of three pages. "
            "In a second run, the pages have fewer than 3 rows."
        ),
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
        promise="If the second attempt crashes too, the third attempt must also reread at most one page.",
        about="The first worker crashes, and the worker that resumes the import crashes too.",
    ),
    JOB.check(
        "stops_at_a_shutdown",
        task=4,
        points=2,
        needs=("resumes",),
        inputs=[*ROWS[:3], "shutdown", *ROWS[3:]],
        judge="stopped_in_time",
        promise=(
            "When the worker shuts down, your job must read at most one more "
            "page, and a retry must finish the import."
        ),
        about=(
            "While your job is reading a page, context.cancelled becomes True. "
            "The file has several more pages after that page."
        ),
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
        promise="If a worker has lost its lease, that worker must stop importing after at most one more page.",
        about="A worker freezes until its lease expires. When the worker wakes up, context.cancelled is True.",
    ),
)
