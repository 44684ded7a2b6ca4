"""What a page or a lesson needs to run a learner's code by itself, as for a picture or a task's example."""

from exercises.grader.judging.answer_session import Answer, AnswerSession, OutOfTime, Unloadable, needs_the_kit
from exercises.grader.judging.case import Asks
from exercises.grader.judging.check_loop import restrict_to_check, run_checks
from exercises.grader.judging.in_browser import missing_feature, read_publishable_files
from exercises.grader.judging.queues_under_test import subjects
from exercises.grader.judging.replies import find_check_ending_error, source_line
from exercises.grader.judging.runner import MAX_SEED, replay, rerun_for_picture, run
from exercises.grader.process.answer_process import Limits, Serve, Stopped
from exercises.grader.process.browser_answer import CALL_SLOWDOWN, PAGE, BrowserAnswer
from exercises.grader.process.interpreter import count_usable_processors, has_editor_debugger
from exercises.grader.process.remove_tree import remove_tree
from exercises.grader.process.watchdog import TooSlow, awake_seconds, watchdog
from exercises.grader.process.workspace import Host, open_host
from exercises.grader.wire import STATUSES, Opaque, Record, unpack

__all__ = [
    "CALL_SLOWDOWN",
    "MAX_SEED",
    "PAGE",
    "STATUSES",
    "Answer",
    "AnswerSession",
    "Asks",
    "BrowserAnswer",
    "Host",
    "Limits",
    "Opaque",
    "OutOfTime",
    "Record",
    "Serve",
    "Stopped",
    "TooSlow",
    "Unloadable",
    "awake_seconds",
    "count_usable_processors",
    "find_check_ending_error",
    "has_editor_debugger",
    "missing_feature",
    "needs_the_kit",
    "open_host",
    "read_publishable_files",
    "remove_tree",
    "replay",
    "rerun_for_picture",
    "restrict_to_check",
    "run",
    "run_checks",
    "source_line",
    "subjects",
    "unpack",
    "watchdog",
]
