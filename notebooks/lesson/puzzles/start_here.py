"""The lesson's puzzle, in which `page(name, queue, make_report)` must leave its slow report to a worker."""

import threading
from collections.abc import Callable, Iterator

from jobqueue import JobQueue, ManualClock
from lesson.lanes import Bar, EndLabel, Lane
from lesson.puzzles.guard import call_learner_code
from lesson.puzzles.rounds import Round, add_result_label, draw_titled_timeline, format_count, format_duration

_REPORT_MILLIS = 30_000


def play(page: Callable[..., object]) -> Iterator[Round]:
    """Yield one round each for the visitors Ada and Bo, who ask the learner's page for a report."""
    for name in ("Ada", "Bo"):
        yield _simulate_page_visit(page, name)


def _simulate_page_visit(page: Callable[..., object], visitor: str) -> Round:
    clock = ManualClock()
    queue = JobQueue(clock)
    reports = []
    own_thread = threading.get_ident()

    def make_report(name: str) -> None:
        if threading.get_ident() == own_thread:  # the visitor doesn't wait for another thread
            clock.advance(_REPORT_MILLIS)
            reports.append(name)

    response = call_learner_code(page, visitor, queue, make_report)
    waited = clock.now()
    faults = []
    if waited:
        faults.append(
            f"{visitor} waited {format_duration(waited)}, because your page called make_report itself."
        )
    elif not queue.list_jobs():
        faults.append("Your page is fast, but it didn't submit a job, so the worker has nothing to do.")

    if response is None and not faults:
        faults.append(
            f"Your page returned None, so {visitor} gets no response. "
            'The last line of your function should be: return "Thank you!"'
        )

    made_in_page = len(reports)
    work = []
    while lease := queue.poll("A", 2 * _REPORT_MILLIS, types=["report"]):
        work.append(Bar("run", clock.now(), clock.now() + _REPORT_MILLIS, "makes a report"))
        make_report(lease.payload)
        queue.complete(lease.job_id, lease.token)
    by_worker = reports[made_in_page:]
    faults += _list_report_mistakes(queue, reports, visitor)

    in_page = [Bar("run", 0, waited, "loading")] if waited else []
    site = Lane("person", f"{visitor}'s page", "", in_page, EndLabel("ok", "responded"))
    worker = Lane("report", "The worker", "", work, EndLabel("wait", "idle"))
    lanes = [
        add_result_label(
            site, f"waited {format_duration(waited)}" if waited else "didn't wait", is_right=not waited
        ),
        add_result_label(worker, _describe_reports_made(by_worker), is_right=by_worker == [visitor]),
    ]
    success = "Your page responded immediately, and the worker made the report."
    return Round(
        f"{visitor} asks for a report", faults, success, draw_titled_timeline(lanes, "Who does the slow work?")
    )


def _describe_reports_made(reports: list[str]) -> str:
    if not reports:
        return "made no report"
    names = " and ".join(dict.fromkeys(str(name or "nobody") for name in reports))
    return f"{format_count(len(reports), 'report')} for {names}"


def _list_report_mistakes(queue: JobQueue, reports: list[str], visitor: str) -> list[str]:
    faults = []
    if left := [job for job in queue.list_jobs() if job.type != "report"]:
        faults.append(
            f"The worker only runs jobs of the type 'report', but your job has the type {left[0].type!r}."
        )
    elif queue.list_jobs() and not reports:
        faults.append(
            "Your job wasn't ready when the worker asked for work. Your page only has to submit the job."
        )
    if others := [name for name in reports if name != visitor]:
        if others[0]:
            faults.append(
                f"The worker made a report for {others[0]!r}, but this visitor's name is {visitor!r}."
            )
        else:
            faults.append(
                f"Your job has no payload, so the worker can't tell that the report is for {visitor}."
            )
    if reports.count(visitor) > 1:
        faults.append(f"{visitor} got {reports.count(visitor)} reports instead of one.")
    return faults
