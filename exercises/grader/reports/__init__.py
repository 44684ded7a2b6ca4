"""Formats a grading result as text for the learner.

report.py          what `jobkit check` prints
tasks.py           one task's text, and the line that says that it's done
problem.py         its middle: the problem to work on next
wording.py         what is said about that problem, in a terminal, a notebook or the page
feedback.py        the record that a notebook gets
trace.py           the steps of a failed check, and the learner's own line
interview.py       the interviewer's part, after a pass of coding_round
"""

from exercises.grader.reports.feedback import Feedback
from exercises.grader.reports.interview import build_interview_lines
from exercises.grader.reports.report import build_exercise_intro, build_replay_report, build_task_done_lines
from exercises.grader.reports.tasks import (
    as_markdown,
    format_for_terminal,
    format_task_done_line,
    read_example,
    read_last_step_text,
    read_rules,
    read_runnable_example,
    read_shared_sections,
)
from exercises.grader.reports.trace import find_most_relevant_steps, format_failed_check
from exercises.grader.reports.wording import (
    Wording,
    can_debug_failure,
    choose_general_advice,
    choose_wording,
    describe_check_failure,
    describe_failed_requirement,
    format_hint,
)

__all__ = [
    "Feedback",
    "Wording",
    "as_markdown",
    "build_exercise_intro",
    "build_interview_lines",
    "build_replay_report",
    "build_task_done_lines",
    "can_debug_failure",
    "choose_general_advice",
    "choose_wording",
    "describe_check_failure",
    "describe_failed_requirement",
    "find_most_relevant_steps",
    "format_failed_check",
    "format_for_terminal",
    "format_hint",
    "format_task_done_line",
    "read_example",
    "read_last_step_text",
    "read_rules",
    "read_runnable_example",
    "read_shared_sections",
]
