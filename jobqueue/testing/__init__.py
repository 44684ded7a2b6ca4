"""The crash test: is your job safe to run twice?

It tries a crash, an error, a lost reply and a zombie at each step of a job, and shows the shortest story that
breaks your assertion. Read it in this order:

    story.py        the faults, and the record of one run
    attempt.py      one attempt, in a thread that runs only when it's its turn
    delivery.py     a real queue delivers the jobs, and a plan says where the faults strike
    watching.py     turns calls into steps; connections.py does that for databases
    trial.py        what a test gets
    search.py       `crash_test`: every plan, shortest first
    report.py       the result as text and as a picture; advice.py reads the story's shape
"""

from jobqueue.testing.report import Report, UnsafeJobError
from jobqueue.testing.search import crash_test
from jobqueue.testing.story import FAULTS, CrashTestError, Story
from jobqueue.testing.trial import Trial

__all__ = ["FAULTS", "CrashTestError", "Report", "Story", "Trial", "UnsafeJobError", "crash_test"]
