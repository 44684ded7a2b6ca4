"""What a lesson needs to run the race finder on a class of its own.

These names aren't in `__init__.py`, because the process of every answer imports that.
"""

from exercises.grader.judging.records import RaceRow, RowKind
from exercises.grader.races.events import EventKind
from exercises.grader.races.patched_primitives import patched
from exercises.grader.races.play import MADE_CODE, Outcome, RaceRunner
from exercises.grader.races.points import Points
from exercises.grader.races.race_test import Call, Got, RaceTest, Seen
from exercises.grader.races.schedules import Bounds, Schedule, Step
from exercises.grader.races.search import Exploration
from exercises.grader.races.two_column_trace import printed, race_rows

__all__ = [
    "MADE_CODE",
    "Bounds",
    "Call",
    "EventKind",
    "Exploration",
    "Got",
    "Outcome",
    "Points",
    "RaceRow",
    "RaceRunner",
    "RaceTest",
    "RowKind",
    "Schedule",
    "Seen",
    "Step",
    "patched",
    "printed",
    "race_rows",
]
