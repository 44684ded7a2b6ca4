"""Explains why an answer couldn't run, so that such an answer isn't simply given 0 points.

single.py uses these texts to decide on a second try, and as flags for the teacher. Each function returns "" if
its cause doesn't apply. Students can read a flag, so it quotes only `visible`, which is the result without the
hidden checks' inputs.
"""

import re
import sys

from exercises.grader.judging.records import UNREADABLE, Result, Verdict

MISSING_IMPORT_OR_FILE = re.compile(
    r"(ModuleNotFoundError|ImportError|FileNotFoundError): .*|AttributeError: module .*"
)


def describe_load_failure(result: Result) -> str:
    """Return why the answer's file couldn't be loaded, or "".

    A load failure is recognized because all checks fail with the same reason.
    """
    reasons = {check.reason for check in result.checks}
    if len(reasons) != 1 or result.points or result.checks[0].trace:
        return ""
    return reasons.pop()


def describe_missing_dependency(result: Result, visible: Result) -> str:
    """Return a message for the teacher if a check failed for lack of a module or a file, or else ""."""
    for check, shown in zip(result.checks, visible.checks, strict=True):
        if error := MISSING_IMPORT_OR_FILE.search(f"{check.reason}{check.got}"):
            quoted = error[0] if shown == check else shown.reason
            return f"The code needs a module or a file that is missing here: {quoted}"
    return ""


def describe_why_code_never_ran(result: Result, visible: Result) -> str:
    """Return a message for the teacher if no check could run the learner's code, or else "".

    The result must have 0 points.
    """
    why = visible.checks[0].reason
    if describe_load_failure(result):
        if why.startswith(UNREADABLE):
            version = f"{sys.version_info.major}.{sys.version_info.minor}"
            why += f" The grader used Python {version}, and a newer version may accept the file."
        return f"The code never ran, so 0 points isn't a real grade. {why}"
    # A check that is worth 0 points can have passed.
    if not any(check.verdict in {Verdict.PASS, Verdict.FAIL, Verdict.STOPPED} for check in result.checks):
        return f"No check could run the code, so 0 points isn't a real grade. {why}"
    return ""
