"""What the teachers' commands need to grade a class and to write handouts.

These names aren't in `__init__.py`, because the process that grades each student imports that.
"""

from exercises.classroom.autograder import write_autograder
from exercises.classroom.downloads.download import DownloadListing, read_download
from exercises.classroom.gradebooks.columns import ColumnRequest
from exercises.classroom.gradebooks.gradebook import FilledGradebook, Gradebook
from exercises.classroom.grading.assigned_tasks import (
    format_assignment_name,
    format_tasks_label,
    narrow_to_tasks,
    parse_task_numbers,
)
from exercises.classroom.grading.class_run import ClassRun
from exercises.classroom.grading.record import Course, Grade, Record, Scale, format_points
from exercises.classroom.grading.similarity import KIT
from exercises.classroom.grading.worker_pool import WorkerPool
from exercises.classroom.learner_work.answer_files import JOBKITS_FILE
from exercises.classroom.nbgrader import write_notebook
from exercises.classroom.owners.layouts import PLAIN
from exercises.classroom.owners.learners import APPEAL, Learner, SortedDownload, build_name_sort_key
from exercises.classroom.owners.submissions import sort_download_by_learner
from exercises.classroom.results.adjustments import (
    ADJUSTMENTS,
    Adjustments,
    build_blank_adjustments,
    read_adjustments,
)
from exercises.classroom.results.earlier import join_earlier_results
from exercises.classroom.results.feedback import FEEDBACK, UPLOAD_MENUS, Feedback, pack_feedback
from exercises.classroom.results.files import FORMATS, GRADEBOOK, build_result_files
from exercises.classroom.results.folder import read_results, write_results
from exercises.classroom.results.marks import mark_class
from exercises.classroom.rosters.enrolment import (
    apply_roster_matches,
    copy_lateness,
    flag_missing_submissions,
    flag_newer_submissions,
    flag_unmatched_learners,
)
from exercises.classroom.rosters.matching import (
    RosterMatches,
    build_enrollment_check,
    match_learners,
    match_missing_learners,
)
from exercises.classroom.rosters.roster import Roster, read_roster
from exercises.classroom.rosters.roster_entry import RosterEntry
from exercises.classroom.rosters.teams import share_team_submissions

__all__ = [
    "ADJUSTMENTS",
    "APPEAL",
    "FEEDBACK",
    "FORMATS",
    "GRADEBOOK",
    "JOBKITS_FILE",
    "KIT",
    "PLAIN",
    "UPLOAD_MENUS",
    "Adjustments",
    "ClassRun",
    "ColumnRequest",
    "Course",
    "DownloadListing",
    "Feedback",
    "FilledGradebook",
    "Grade",
    "Gradebook",
    "Learner",
    "Record",
    "Roster",
    "RosterEntry",
    "RosterMatches",
    "Scale",
    "SortedDownload",
    "WorkerPool",
    "apply_roster_matches",
    "build_blank_adjustments",
    "build_enrollment_check",
    "build_name_sort_key",
    "build_result_files",
    "copy_lateness",
    "flag_missing_submissions",
    "flag_newer_submissions",
    "flag_unmatched_learners",
    "format_assignment_name",
    "format_points",
    "format_tasks_label",
    "join_earlier_results",
    "mark_class",
    "match_learners",
    "match_missing_learners",
    "narrow_to_tasks",
    "pack_feedback",
    "parse_task_numbers",
    "read_adjustments",
    "read_download",
    "read_results",
    "read_roster",
    "share_team_submissions",
    "sort_download_by_learner",
    "write_autograder",
    "write_notebook",
    "write_results",
]
