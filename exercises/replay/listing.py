"""Lists a replay's calls as rows, which the page and the terminal both show."""

import re
from typing import NamedTuple

from exercises.grader.judging.records import Verdict
from exercises.harness.queues.staged_rules import BACKOFF_TASK
from exercises.replay import notation
from exercises.replay.comparing import Replay
from exercises.replay.hints import Finding


class CallRow(NamedTuple):
    """A line in the list of calls. `mark` says what is wrong with the call, if anything is."""

    now: int
    code: str
    result: str
    mark: str


def write_settings(replay: Replay, finding: Finding) -> str:
    """Write the queue's settings as Python, without the retry policy if that plays no part in the calls."""
    jobs = replay.moments[-1].required.jobs.values()
    named = finding.difference
    has_backoff = replay.task >= BACKOFF_TASK or (named and named.name == "run_at")
    has_retries = has_backoff and any(job.last_error is not None for job in jobs)

    shown = []
    for name, value in replay.tape.settings.items():
        if name in {"cycle", "jitter"} or (has_retries and name != "store"):
            shown.append(f"{name}={notation.write_value(value)}")
    return ", ".join(shown)


def list_call_rows(replay: Replay, finding: Finding) -> list[CallRow]:
    """Return a row for each of the check's calls."""
    has_defaults = re.search(r"def submit\([^)]*=", replay.source) is not None  # not in coding_round
    has_failed = replay.check.verdict is Verdict.FAIL
    rows = []
    for moment in replay.moments:
        call = moment.call
        mark = ""
        if has_failed and moment is replay.moments[-1]:
            mark = f"expected {notation.write_expected(replay)}"
        elif has_failed and moment is finding.moment:
            mark = _describe_first_wrong_call(finding)
        code = notation.write_call(call, has_defaults=has_defaults)
        rows.append(CallRow(call.now, code, notation.write_result(call, replay), mark))
    return rows


def _describe_first_wrong_call(finding: Finding) -> str:
    """Say what is wrong with a call whose result the check has accepted."""
    if finding.mark:
        return finding.mark
    if finding.difference:
        return f"leaves {finding.difference.name} wrong"
    return "repeats a token" if finding.moment.same_token else f"leaves {finding.job_id} wrong"
