"""Runs one check on a learner's code in this process, under a debugger, with no time limits or points.

session.py       chooses the check, and the call to stop at
plan.py          the records of that choice
dry_run.py       lists a check's steps
debug_run.py     runs the check again, and stops
check_run.py     what those two share: runs a check without the grader's runner
local_answer.py  the answer in this process
debuggers.py     pdb, or the editor's debugger
"""

from exercises.grader.debugging.plan import CannotDebugError, DebugPlan
from exercises.grader.debugging.session import DebugSession

__all__ = ["CannotDebugError", "DebugPlan", "DebugSession"]
