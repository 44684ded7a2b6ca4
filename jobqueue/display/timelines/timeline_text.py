"""Prints a timeline as plain text, for the board's download. It has a paragraph for each worker.

A
      0.0 s  holds J1, attempt 1, token J1:1, expired at 10.0 s
      2.0 s  crashes with J1

In a `Timeline`, a *bar* is one attempt, a *mark* a single event, and a *rest* a time in which a worker is
frozen or dead. A *zombie* is a worker that goes on after its lease has expired; it does so until the bar's
`ghost_until`.
"""

from jobqueue.display.timelines.timeline import Bar, Mark, MarkKind, Rest, Timeline, outcome_word
from jobqueue.display.units import seconds

_TIME_WIDTH = 11
_MARK_VERBS: dict[MarkKind, str] = {
    "refused": "is rejected",
    "believed": "is accepted",  # a zombie's report
    "crashed": "crashes",
    "restarted": "restarts",
}


def timeline_text(timeline: Timeline) -> str:
    """Return a timeline as plain text, with a heading and one paragraph for each worker."""
    lines = [
        f"Timeline from {seconds(timeline.begin)} to {seconds(timeline.end)}, seen at {seconds(timeline.now)}"
    ]
    for worker in timeline.workers:
        lines += ["", worker, *_format_worker_lines(timeline, worker)]
    return "\n".join(lines) + "\n"


def _format_worker_lines(timeline: Timeline, worker: str) -> list[str]:
    """Return a line for each of a worker's attempts, marked events and downtimes, oldest first."""
    items: list[Bar | Mark | Rest] = [*timeline.bars, *timeline.marks, *timeline.rests]
    # A crash is both a mark and the start of a rest. The sort is stable, so the mark stays first.
    items.sort(key=lambda item: item.entry_index)
    lines = [_format_timeline_item(item) for item in items if item.worker == worker]
    return lines or [_format_line("", "nothing yet")]


def _format_timeline_item(item: Bar | Mark | Rest) -> str:
    if isinstance(item, Bar):
        return _format_line(seconds(item.start), _describe_attempt(item))
    if isinstance(item, Mark):
        return _format_line(seconds(item.at), _describe_mark(item))
    return _format_line(seconds(item.start), f"is {item.kind} until {seconds(item.end)}")


def _format_line(time: str, text: str) -> str:
    return f"{time:>{_TIME_WIDTH}}  {text}"


def _describe_mark(mark: Mark) -> str:
    verb = _MARK_VERBS[mark.kind]
    return verb if mark.job_id is None else f"{verb} with {mark.job_id}"


def _describe_attempt(bar: Bar) -> str:
    held = f"holds {bar.job_id}, attempt {bar.attempt}, token {bar.token}"
    if bar.end is None:
        return f"{held}, lease until {seconds(bar.lease_until)}"

    text = f"{held}, {outcome_word(bar.outcome)} at {seconds(bar.end)}"
    if bar.ghost_until is not None:
        text += f"; keeps working as a zombie until {seconds(bar.ghost_until)}"
    return text
