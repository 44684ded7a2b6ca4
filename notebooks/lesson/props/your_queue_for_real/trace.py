"""Records what happened in one run of the project, and draws a lane for each invoice and each process."""

import time
from dataclasses import dataclass, field
from typing import Any

from jobqueue.display.svg import tag
from lesson.display import PRE, Shown, build_message_card
from lesson.job_lanes import build_attempt_bar
from lesson.lanes import Bar, EndLabel, Lane, LaneLook, LaneMarker
from lesson.puzzles.rounds import add_result_label, draw_titled_timeline, stack_outputs

SERVERS = {"server": "The server", "bank": "The bank"}
_MAX_SIGNS = 60
_MAX_OUTPUT_LINES = 40
_PHASES: dict[str, tuple[LaneLook, str]] = {
    "start": ("ok", ""),
    "wake": ("ok", ""),
    "freeze": ("ghost", "frozen"),
    "kill": ("dead", "killed"),
    "exit": ("dead", "gone"),
}
"""The look and the label of the bar that each of a process's events begins."""
_FATES = {"freeze": "is frozen", "kill": "was killed", "exit": "didn't survive"}


class RunEndedError(Exception):
    """The run can't continue, for example because an awaited event won't happen.

    The `with` block ends, and the run's picture shows the message.
    """


class RunTimedOutError(RunEndedError):
    """The run has waited too long, which a busy computer can cause too."""


def read_clock_millis() -> int:
    """Return the system time in milliseconds, which the server's leases use too."""
    return time.time_ns() // 1_000_000


@dataclass
class TraceNote:
    """A record of a worker's call, or of an event in a process, such as a kill.

    Times are the system time in milliseconds.

    Attributes:
        at: when the call was forwarded to the server.
        what: a method's name, or "start", "wake", "freeze", "kill" or "exit".
        outcome: "ok", "rejected", "error", or "down" if the server wasn't there.
        value: the call's result or error; for "start", the process id.
        ended_at: when the server had responded.
        pages: how many pages the worker had printed by then.
    """

    at: int
    who: str
    what: str
    outcome: str = ""
    value: Any = None
    arguments: dict[str, Any] = field(default_factory=dict)
    ended_at: int = 0
    pages: int = 0

    @property
    def is_delivery(self) -> bool:
        """Whether this note records a `poll` that returned a job."""
        return self.what == "poll" and self.outcome == "ok" and self.value is not None

    @property
    def job_id(self) -> str:
        """The id of the job that the call was about, or "" if there is none."""
        return str(self.value["job_id"] if self.is_delivery else self.arguments.get("job_id", ""))


@dataclass
class Trace:
    """The record of one run of the project's processes.

    Attributes:
        invoices: by job id.
        broken: the name of each job whose payload is no valid invoice, by job id.
        statuses: what the queue's `view` said of each job at the end.
        paid: the names of the paid invoices, with one entry for each payment.
        printed: each process's output.
        problem: why the run ended early; empty if it didn't.
    """

    notes: list[TraceNote] = field(default_factory=list)
    invoices: dict[str, dict[str, Any]] = field(default_factory=dict)
    broken: dict[str, str] = field(default_factory=dict)
    statuses: dict[str, str] = field(default_factory=dict)
    paid: list[str] = field(default_factory=list)
    printed: dict[str, str] = field(default_factory=dict)
    problem: str = ""
    began_at: int = 0
    ended_at: int = 0

    @property
    def job_ids(self) -> list[str]:
        """The ids of all jobs, broken or not."""
        return [*self.invoices, *self.broken]

    def find(self, what: str = "", outcome: str = "") -> list[TraceNote]:
        """Return the notes whose method is `what` and whose outcome is `outcome`.

        An empty argument matches every note.
        """
        return [note for note in self.notes if what in {"", note.what} and outcome in {"", note.outcome}]

    def is_done(self, job_id: str) -> bool:
        """Return whether the queue has accepted a `complete` for this job."""
        return any(note.job_id == job_id for note in self.find("complete", "ok"))

    def has_failed(self, job_id: str) -> bool:
        """Return whether the queue has accepted a `fail` for this job."""
        return any(note.job_id == job_id for note in self.find("fail", "ok"))

    def to_elapsed_millis(self, instant: int) -> int:
        """Return the milliseconds from the run's first submit to `instant`, rounded to 10 ms."""
        return max(0, round(instant - self.began_at, -1))


def story(trace: Trace) -> Shown:
    """Return a run's picture, with a message above it if the run ended early."""
    if not trace.problem:
        return picture(trace)
    return stack_outputs([build_message_card([trace.problem], right=False), picture(trace)])


def picture(trace: Trace) -> Shown:
    """Draw a run from its first submit to its end, with its processes' output collapsed below."""
    lanes = [_build_invoice_timeline_row(trace, job_id) for job_id in trace.invoices]
    lanes += [_build_invalid_job_row(trace, job_id) for job_id in trace.broken]
    for name in dict.fromkeys(note.who for note in trace.find("start")):
        notes = [note for note in trace.notes if note.who == name]
        if name != "bank" or len(notes) > 1:  # a bank that just runs needs no lane
            lanes.append(_build_process_timeline_row(trace, name, notes))
    drawn = draw_titled_timeline(lanes) if trace.invoices else Shown("", "")

    listings = [f"{name}:\n{_truncate_output(text)}" for name, text in trace.printed.items() if text]
    summary = tag("summary", "What the processes printed")
    printed = tag("details", raw=summary + tag("pre", "\n\n".join(listings), style=PRE)) if listings else ""
    # Or Jupyter would read the text between two dollar signs as a formula.
    return Shown(tag("div", raw=drawn.html + printed, cls="tex2jax_ignore mathjax_ignore"), drawn.text)


def _truncate_output(text: str) -> str:
    return "\n".join(line[:200] for line in text.splitlines()[-_MAX_OUTPUT_LINES:])


def _build_lease_bars(trace: Trace, job_id: str) -> list[Bar]:
    bars: list[Bar] = []
    for note in trace.find(outcome="ok"):
        if note.job_id != job_id:
            continue
        at = trace.to_elapsed_millis(note.at)
        if note.is_delivery:
            bars.append(build_attempt_bar(note.who, at, trace.to_elapsed_millis(note.value["lease_until"])))
        elif bars and note.what == "renew":
            bars[-1] = bars[-1]._replace(end=trace.to_elapsed_millis(note.value["lease_until"]))
        elif bars and note.what in {"complete", "fail"}:
            outcome = "succeeded" if note.what == "complete" else "failed"
            bars[-1] = build_attempt_bar(note.who, bars[-1].start, at, outcome)
    return bars


def _build_invalid_job_row(trace: Trace, job_id: str) -> Lane:
    status = trace.statuses.get(job_id, "unknown")
    lane = Lane(
        "invoice",
        trace.broken[job_id],
        f"{job_id}, {status}",
        _build_lease_bars(trace, job_id),
        EndLabel("run"),
    )
    is_reported = trace.has_failed(job_id)
    return add_result_label(
        lane, "reported" if is_reported else "not reported", "as broken", is_right=is_reported
    )


def _build_invoice_timeline_row(trace: Trace, job_id: str) -> Lane:
    name = trace.invoices[job_id]["name"]
    status = trace.statuses.get(job_id, "unknown")
    ending = EndLabel("ok", "✓ done") if trace.is_done(job_id) else EndLabel("run")
    lane = Lane("invoice", name, f"{job_id}, {status}", _build_lease_bars(trace, job_id), ending)
    payments = trace.paid.count(name)
    if payments == 1 and not trace.is_done(job_id):
        return add_result_label(lane, "paid once", "but the job isn't done", is_right=False)
    label = {0: "not paid", 1: "paid once", 2: "paid twice"}.get(payments, f"paid {payments} times")
    return add_result_label(lane, label, "according to the bank", is_right=payments == 1)


def _build_process_timeline_row(trace: Trace, name: str, notes: list[TraceNote]) -> Lane:
    phases = [note for note in notes if note.what in _PHASES]
    starts = [trace.to_elapsed_millis(note.at) for note in phases]
    ends = [*starts[1:], trace.to_elapsed_millis(trace.ended_at)]
    bars = []
    for note, start, end in zip(phases, starts, ends, strict=True):
        look, label = _PHASES[note.what]
        if end > start:
            bars.append(Bar(look, start, end, label))

    fate = _FATES.get(phases[-1].what, "still running")
    css_class = "jk-dead" if phases[-1].what == "exit" else ""
    outcome = Shown(tag("div", fate, cls=f"jk-outcome {css_class}"), fate)
    process_id = [note.value for note in phases if note.what == "start"][-1]
    icon = "server" if name in SERVERS else "person"
    title = SERVERS.get(name, f"Worker {name}")
    signs = _build_call_markers(trace, [note for note in notes if note.what not in _PHASES])
    return Lane(icon, title, f"process {process_id}", bars, EndLabel("plain"), outcome=outcome, signs=signs)


def _build_call_markers(trace: Trace, calls: list[TraceNote]) -> list[LaneMarker]:
    signs = []
    previous_outcome = "ok"
    for call in calls:
        at = trace.to_elapsed_millis(call.at)
        if call.outcome not in {"ok", previous_outcome}:  # one sign for a series
            signs.append(LaneMarker(at, "ghost", "?" if call.outcome == "down" else call.outcome))
        elif call.outcome == "ok" and call.what == "pay":
            signs.append(LaneMarker(at, "run", "$") if call.value else LaneMarker(at, "wait", "$0"))
        elif call.outcome == "ok" and call.what == "renew":
            signs.append(LaneMarker(at, "ok", "♥", is_minor=True))
        previous_outcome = call.outcome
    return signs[:_MAX_SIGNS]
