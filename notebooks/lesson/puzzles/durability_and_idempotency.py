"""The lesson's puzzle, in which a small queue's replies must stay true, after whichever line the power fails.

No line is interrupted. Each call runs to its end, while the disk and the reply are noted after every line.
A power cut is a new queue that starts from one of those disks.
"""

import linecache
import sys
from collections.abc import Callable, Iterator, Sequence
from copy import deepcopy
from types import FrameType
from typing import Any, NamedTuple

from jobqueue.display.svg import tag
from lesson.display import Shown
from lesson.films import draw_panel
from lesson.props.durability_and_idempotency.plug import Computer, Entries, describe_entries
from lesson.puzzles.guard import Stop, call_learner_code
from lesson.puzzles.rounds import Round
from lesson.puzzles.variables import remember_variables

_JOB = "J1"
_MAX_SAVES = 4
_RESTARTS = 300  # enough to catch a random token that has up to four digits


class _Cut(NamedTuple):
    """What is left if the power fails after one line. `reply` is None until the caller has been told."""

    number: int
    code: str
    disk: Entries
    reply: object


def play(kind: Any) -> Iterator[Round]:
    """Yield a round for each of the queue's four promises."""
    if not (isinstance(kind, type) and issubclass(kind, Computer)):
        raise Stop("Keep the cell's first and last lines as they were.")
    reset_variables = remember_variables(kind)

    def restart(disk: Entries) -> Any:
        reset_variables()
        return call_learner_code(kind, disk)

    def find_reused_token(cut: _Cut) -> str:
        disk = cut.disk
        tokens = [cut.reply]
        for _ in range(_RESTARTS):
            queue = restart(disk)
            token = _call(queue, "poll")
            if token in tokens:
                later = f"After {len(tokens)} restarts, a zombie" if tokens[1:] else "A"
                return f"{later} has {token}, and B gets {token} too, so the zombie gets in."
            tokens.append(token)
            disk = queue.copies
        return ""

    saves = _count_saves(restart({}))
    queue = restart({})
    submit, poll, complete = (_cut_after_each_line(queue, method) for method in ("submit", "poll", "complete"))

    title = "Round 1 of 4: the power fails in submit()"
    yield _judge(title, "The shop", submit, _find_lost_job, "J1 is still there.")
    title = "Round 2 of 4: the power fails in poll(), and then A reports"
    yield _judge(title, "A", poll, _find_forgotten_lease, "A's lease still counts.")
    title = "Round 3 of 4: the power fails in poll(), A freezes, and B takes over"
    yield _judge(title, "A", poll, find_reused_token, f"No token came twice in {_RESTARTS} restarts.")
    last = _judge(
        "Round 4 of 4: the power fails in complete()", "A", complete, _find_lost_result, "J1 stays done."
    )
    if not last.faults and saves > _MAX_SAVES:
        fault = (
            f"Nothing is lost, but one job needs {saves} saves, and the limit is {_MAX_SAVES}. Which can go?"
        )
        last = last._replace(faults=[fault])
    if saves < _MAX_SAVES:
        bonus = f"★ You've even earned the star, with only {saves} saves."
    else:
        bonus = "For a star ★, get by with three saves. You may change how the token is made."
    yield last._replace(success=f"{last.success} {bonus}")


def _read_job(entries: Entries, field: str) -> object:
    job = entries.get(_JOB)
    return job.get(field) if isinstance(job, dict) else None


def _find_lost_job(cut: _Cut) -> str:
    return "" if _read_job(cut.disk, "status") else f"The shop was told “{cut.reply}”, but J1 is gone."


def _find_forgotten_lease(cut: _Cut) -> str:
    if _read_job(cut.disk, "status") == "RUNNING" and _read_job(cut.disk, "token") == cut.reply:
        return ""
    return f"A was given {cut.reply}, but the queue has forgotten that lease, and rejects A's report."


def _find_lost_result(cut: _Cut) -> str:
    status = _read_job(cut.disk, "status")
    return (
        "" if status == "SUCCEEDED" else f"A was told “{cut.reply}”, but J1 is {status}, so it will run again."
    )


def _call(queue: Any, method: str) -> object:
    """Call a method of the learner's queue for the job, and return its first reply."""
    replies: list[object] = []
    queue.reply = lambda answer: replies.append(answer)  # noqa: PLW0108 - for the wording of a wrong call's error
    queue.reply.__qualname__ = "reply"
    if not hasattr(queue, method):
        raise Stop(f"Your class has no {method}() method. Check its indentation.")
    is_takeover = method == "poll" and _read_job(queue.memory, "status") == "RUNNING"
    call_learner_code(getattr(queue, method), _JOB)
    if is_takeover and replies[:1] != [_read_job(queue.memory, "token")]:
        raise Stop(
            "A's lease has expired, so B takes J1 over. Your poll() must reply to B with J1's new token."
        )
    if not replies or replies[0] is None:
        raise Stop(f"Your {method}() never replies, so its caller would wait forever.")
    return replies[0]


def _count_saves(queue: Any) -> int:
    """Check that the queue works while the power stays on, and return how many saves one job needs."""
    saved = []

    def save(name: str) -> None:
        saved.append(name)
        Computer.save(queue, name)

    queue.save = save
    for method, status in ("submit", "PENDING"), ("poll", "RUNNING"), ("complete", "SUCCEEDED"):
        reply = _call(queue, method)
        has_wrong_token = method == "poll" and reply != _read_job(queue.memory, "token")
        if _read_job(queue.memory, "status") != status or has_wrong_token:
            raise Stop(f"Even with the power on, your {method}() doesn't work any more. Change only the saves.")
    return len(saved)


def _cut_after_each_line(queue: Any, method: str) -> list[_Cut]:
    """Run a method that the guard has already tried, and return what is left after each of its lines."""
    function = getattr(queue, method)
    cuts: list[_Cut] = []
    replies: list[tuple[object, Entries]] = []
    queue.reply = lambda reply: replies.append((reply, deepcopy(queue.copies)))
    running = 0

    def trace(frame: FrameType, event: str, _detail: object) -> Any:
        nonlocal running
        if frame.f_code is not function.__code__:
            return None
        if running and event in {"line", "return"}:
            reply, disk = replies[0] if replies else (None, {})
            # The reply's own line keeps the disk of that moment, since a save later in that line is too late.
            has_just_replied = replies and (not cuts or cuts[-1].reply is None)
            if not has_just_replied:
                disk = deepcopy(queue.copies)
            cuts.append(
                _Cut(running, linecache.getline(frame.f_code.co_filename, running).strip(), disk, reply)
            )
        running = frame.f_lineno if event == "line" else 0
        return trace

    tracer = sys.gettrace()
    sys.settrace(trace)
    try:
        function(_JOB)
    finally:
        sys.settrace(tracer)
    return cuts


def _judge(
    title: str, caller: str, cuts: Sequence[_Cut], find_fault: Callable[[_Cut], str], success: str
) -> Round:
    faults: list[str] = []
    rows: list[Shown] = []
    for cut in cuts:
        fault = ""
        told = "no reply yet"
        hue = ""
        if cut.reply is not None:
            fault = find_fault(cut)
            told = f"{caller} was told “{cut.reply}”"
            hue = "dead" if fault else "ok"
        if fault and not faults:
            faults.append(f"The power failed after line {cut.number}. {fault}")

        disk = f"disk: {describe_entries(cut.disk)}"
        words = tag("div", f"{cut.number} {cut.code}") + tag("span", disk) + tag("span", told)
        html = tag(
            "div",
            raw=tag("b", "✗" if fault else "✓") + words,
            cls=f"fm-cut fm-{hue}",
            style=f"--order:{len(rows)}",
        )
        rows.append(Shown(html, f"{'✗' if fault else '✓'} After line {cut.number}: {disk}; {told}"))
    return Round(title, faults, success, draw_panel("If the power fails after this line", rows))
