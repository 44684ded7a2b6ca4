"""The lesson's puzzle, in which `limits()` must keep busy tenants from delaying their neighbor."""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace

from jobqueue import AdmissionError, JobQueue, Lease, Limits, ManualClock, WeightedBands
from jobqueue.display.svg import tag
from lesson.display import Shown
from lesson.films import draw_panel, render_heading, render_label
from lesson.puzzles.guard import Stop, call_learner_code
from lesson.puzzles.rounds import Round

_WORKERS = 12
_ROOM = 300  # for waiting jobs
_EXPORTS = 30
_FLOODERS = ("Ann", "Bo")
_FLOOD = 20  # emails each second
_MAX_WAIT_SECONDS = 2
_ROUND_SECONDS = 240
_BOX_SECONDS = 10  # Cy sends one email in each box of the picture
_SECONDS = {"export": 30, "email": 1}
_PRIORITIES = {"export": -1, "email": 1}


@dataclass
class _Run:
    """What happened in one round. The counters are by tenant."""

    emails: list[str | None] = field(default_factory=list)  # Cy's job ids, or None for a rejected submit
    waits: dict[str, int] = field(default_factory=dict)  # in seconds, by job id
    rejected: Counter[str] = field(default_factory=Counter)
    reasons: dict[str, str] = field(default_factory=dict)  # the queue's, for the last submit that it rejected
    done: Counter[str] = field(default_factory=Counter)
    running: list[Counter[str]] = field(default_factory=list)  # at each of Cy's submits


def play(learner_function: Callable[..., object]) -> Iterator[Round]:
    """Yield three rounds, each with different neighbors for Cy."""
    limits = call_learner_code(learner_function)
    if not isinstance(limits, Limits):
        raise Stop("Your function must return Limits(...).")
    if limits.max_queued is None or limits.max_queued > _ROOM:
        limits = replace(limits, max_queued=_ROOM)

    exports = f"{_EXPORTS} exports of {_SECONDS['export']} s each"
    yield _judge(f"Round 1 of 3: Ann submits {exports}", limits, exporters=["Ann"])
    yield _judge(f"Round 2 of 3: Ann and Bo each submit {_EXPORTS} exports", limits, exporters=["Ann", "Bo"])
    yield _judge(
        f"Round 3 of 3: a bug makes Ann and Bo each submit {_FLOOD} emails a second", limits, exporters=[]
    )


def _simulate(limits: Limits, exporters: Sequence[str]) -> _Run:
    clock = ManualClock()
    queue = JobQueue(clock, scheduler=WeightedBands(), limits=limits)
    run = _Run()
    ending: dict[int, list[Lease]] = defaultdict(list)  # by the second in which the job ends
    running: Counter[str] = Counter()

    for tenant in list(exporters) * _EXPORTS:
        _submit(queue, run, "export", tenant)
    for second in range(_ROUND_SECONDS + 1):
        clock.advance_to(1000 * second)
        for lease in ending.pop(second, []):
            queue.complete(lease.job_id, lease.token)
            running[lease.tenant] -= 1
            run.done[lease.tenant] += 1

        for tenant in () if exporters else _FLOODERS * _FLOOD:
            _submit(queue, run, "email", tenant)
        is_cys_second = second % _BOX_SECONDS == 1
        if is_cys_second:
            run.emails.append(_submit(queue, run, "email", "Cy"))

        while running.total() < _WORKERS and (started := queue.poll("A", 60_000)):
            run.waits[started.job_id] = second - queue.view(started.job_id).submitted_at // 1000
            ending[second + _SECONDS[started.type]].append(started)
            running[started.tenant] += 1
        if is_cys_second:
            run.running.append(running.copy())
    return run


def _submit(queue: JobQueue, run: _Run, job_type: str, tenant: str) -> str | None:
    try:
        return queue.submit(job_type, priority=_PRIORITIES[job_type], tenant=tenant)
    except AdmissionError as error:
        run.rejected[tenant] += 1
        run.reasons[tenant] = str(error)
        return None


def _judge(title: str, limits: Limits, exporters: Sequence[str]) -> Round:
    """Run and judge one round. Without `exporters`, Ann and Bo flood the queue with emails."""
    run = _simulate(limits, exporters)
    faults = []
    rows = []
    for tenant in exporters or _FLOODERS:
        result = f"{run.done[tenant]} of {_EXPORTS} exports done" if exporters else ""
        is_right = not exporters or run.done[tenant] == _EXPORTS
        if not is_right:
            faults.append(_describe_unfinished_exports(tenant, run))
        boxes = [(str(running[tenant] or ""), "run") for running in run.running]
        rows.append(_draw_row(f"Workers that {tenant} holds", result, boxes, is_right=is_right))

    boxes = []
    for email in run.emails:
        if email is None or email not in run.waits or run.waits[email] > _MAX_WAIT_SECONDS:
            boxes.append(("✗", "excess"))
        else:
            boxes.append(("✓", "ok"))
    on_time = sum(look == "ok" for _mark, look in boxes)
    is_right = on_time == len(boxes)
    if not is_right:
        faults.insert(0, _describe_late_emails(run))
    rows.append(_draw_row("Cy's emails", f"{on_time} of {len(boxes)} on time", boxes, is_right=is_right))

    success = "Cy's emails start on time."
    if not exporters:
        success += f" The queue rejects {run.rejected.total():,} submits from Ann and Bo, and none of Cy's."
    return Round(
        title, faults, success, draw_panel(f"{_WORKERS} workers over time, in steps of {_BOX_SECONDS} s", rows)
    )


def _describe_unfinished_exports(tenant: str, run: _Run) -> str:
    if run.rejected[tenant]:
        return (
            f"The queue rejected {run.rejected[tenant]} of {tenant}'s exports. It must accept all {_EXPORTS}. "
            f"The queue said: “{run.reasons[tenant]}”"
        )
    return (
        f"After {_ROUND_SECONDS} s, {run.done[tenant]} of {tenant}'s {_EXPORTS} exports are done. "
        "They must all be done by then."
    )


def _describe_late_emails(run: _Run) -> str:
    if run.rejected["Cy"]:
        return (
            f"The queue rejected {run.rejected['Cy']} of Cy's emails, and it must accept them all. "
            f"The queue said: “{run.reasons['Cy']}”"
        )
    waits = [run.waits[email] for email in run.emails if email in run.waits]
    if len(waits) < len(run.emails):
        return f"{len(run.emails) - len(waits)} of Cy's emails hadn't started after {_ROUND_SECONDS} s."
    return (
        f"Cy's emails waited up to {max(waits)} s, and the limit is {_MAX_WAIT_SECONDS} s. "
        f"Even an urgent job has to wait until one of the {_WORKERS} workers is free."
    )


def _draw_row(name: str, result: str, boxes: Sequence[tuple[str, str]], *, is_right: bool) -> Shown:
    """Draw a row of boxes, each given as its text and its color's name in film.css."""
    if result:
        result = f"{'✓' if is_right else '✗'} {result}"
    heading = render_heading(tag("b", name), render_label(result, "ok" if is_right else "dead"))
    html = "".join(tag("span", raw=tag("b", mark, cls=f"fm-{look}") if mark else "") for mark, look in boxes)
    text = f"{name}: {' '.join(mark or '0' for mark, _look in boxes)} {result}".strip()
    return Shown(tag("div", raw=heading + tag("div", raw=html, cls="fm-turns")), text)
