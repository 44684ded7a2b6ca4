"""What the teachers' commands need to grade a class and to write handouts.

These names aren't in `__init__.py`, because the process that grades each student imports that.
"""

from exercises.grader.classroom.autograder import write_autograder
from exercises.grader.classroom.downloads.download import DownloadListing, read_download
from exercises.grader.classroom.gradebooks.columns import ColumnRequest
from exercises.grader.classroom.gradebooks.gradebook import FILE, FilledGradebook, Gradebook
from exercises.grader.classroom.gradebooks.results import FORMATS, ResultsFolder, assign_file_names
from exercises.grader.classroom.grading.assigned_tasks import (
    format_assignment_name,
    format_tasks_label,
    narrow_to_tasks,
    parse_task_numbers,
)
from exercises.grader.classroom.grading.class_run import ClassRun
from exercises.grader.classroom.grading.record import Grade, Record
from exercises.grader.classroom.grading.similarity import KIT
from exercises.grader.classroom.grading.worker_pool import WorkerPool
from exercises.grader.classroom.learner_work.answer_files import JOBKITS_FILE
from exercises.grader.classroom.notebook import write_notebook
from exercises.grader.classroom.owners.layouts import PLAIN
from exercises.grader.classroom.owners.learners import Learner, SortedDownload, build_name_sort_key
from exercises.grader.classroom.owners.submissions import sort_download_by_learner
from exercises.grader.classroom.rosters.enrolment import (
    apply_roster_matches,
    flag_missing_submissions,
    flag_unmatched_learners,
)
from exercises.grader.classroom.rosters.matching import RosterMatches, build_enrollment_check, match_learners
from exercises.grader.classroom.rosters.roster import Roster, read_roster
from exercises.grader.classroom.rosters.teams import share_team_submissions

__all__ = [
    "FILE",
    "FORMATS",
    "JOBKITS_FILE",
    "KIT",
    "PLAIN",
    "ClassRun",
    "ColumnRequest",
    "DownloadListing",
    "FilledGradebook",
    "Grade",
    "Gradebook",
    "Learner",
    "Record",
    "ResultsFolder",
    "Roster",
    "RosterMatches",
    "SortedDownload",
    "WorkerPool",
    "apply_roster_matches",
    "assign_file_names",
    "build_enrollment_check",
    "build_name_sort_key",
    "flag_missing_submissions",
    "flag_unmatched_learners",
    "format_assignment_name",
    "format_tasks_label",
    "match_learners",
    "narrow_to_tasks",
    "parse_task_numbers",
    "read_download",
    "read_roster",
    "share_team_submissions",
    "sort_download_by_learner",
    "write_autograder",
    "write_notebook",
]
