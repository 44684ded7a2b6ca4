"""The grader's front door, through which the terminal, the page, pytest and notebooks check a learner's answer.

    with open_attempt(exercise, file, text) as attempt:
        for check in grade(attempt):  # each check's result, as it ends
            ...
        explanation = explain(attempt)  # the one failure to work on
    checked = record(attempt, explanation)  # saves the progress

`check_answer` makes these calls in one. Nothing here prints. The types of the results are offered here too.

attempts.py       `grade`, and the copies of passing versions
explaining.py     `explain`, and its last step, `add_replay`, which also explains a class's answers
recording.py      `record` and `check_answer`, and the `CheckedAnswer` that they return
replay_report.py  an explanation as lines of text
hints.py          what `jobkit hint` prints
originals.py      the answer to part one, or the kit's queue, that part two starts from
"""

from exercises.checking.attempts import Attempt, grade, open_attempt
from exercises.checking.explaining import Explanation, explain
from exercises.checking.hints import build_hint_output
from exercises.checking.originals import (
    Original,
    about_the_copy,
    describe_kit_queue_offer,
    is_original_unfinished,
    start_from_kit_queue,
)
from exercises.checking.recording import CheckedAnswer, check_answer, hash_pay_function, record, save
from exercises.grader.judging.acts import Act, ActKind, Script, ServiceItem, Watch, get_step_fields
from exercises.grader.judging.check import Check
from exercises.grader.judging.provenance import COPIED
from exercises.grader.judging.records import (
    FAILING_VERDICTS,
    HANG_LABELS,
    SEEN_AT_THE_END,
    TIME_PASSES,
    CheckResult,
    How,
    RaceRow,
    Result,
    RowKind,
    SourceLine,
    Verdict,
)
from exercises.grader.judging.runner import build_answer_code
from exercises.grader.judging.stubs import find_first_method_to_write
from exercises.replay.comparing import can_replay
from exercises.replay.hints import Finding

__all__ = [
    "COPIED",
    "FAILING_VERDICTS",
    "HANG_LABELS",
    "SEEN_AT_THE_END",
    "TIME_PASSES",
    "Act",
    "ActKind",
    "Attempt",
    "Check",
    "CheckResult",
    "CheckedAnswer",
    "Explanation",
    "Finding",
    "How",
    "Original",
    "RaceRow",
    "Result",
    "RowKind",
    "Script",
    "ServiceItem",
    "SourceLine",
    "Verdict",
    "Watch",
    "about_the_copy",
    "build_answer_code",
    "build_hint_output",
    "can_replay",
    "check_answer",
    "describe_kit_queue_offer",
    "explain",
    "find_first_method_to_write",
    "get_step_fields",
    "grade",
    "hash_pay_function",
    "is_original_unfinished",
    "open_attempt",
    "record",
    "save",
    "start_from_kit_queue",
]
