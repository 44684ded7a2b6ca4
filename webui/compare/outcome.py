"""Interprets an experiment's journal: its outcome, a summary, a sentence per line, and a timeline.

A line's `kind` is a key of `_SENTENCE_TEMPLATES`, or "status". The effect is what the job exists to do, such as
sending an invoice; here it's only a line in the journal. A zombie is a worker that wakes up after it has lost
its job.
"""

from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from jobqueue.display.timelines.timeline import Bar, BarOutcome, Mark, Rest, Timeline
from jobqueue.wording import plural
from webui.compare.job import Status
from webui.compare.journal import EntryKind
from webui.compare.systems import ATTEMPTS, SYSTEMS, Settings

ONCE = "done once"
REPEATED = "done again"
LOST = "lost"
FAILED = "failed"
STUCK = "stuck"
LOOPS = "loops"
NEVER = "never starts"
OUTCOMES = {
    ONCE: "the effect happens once",
    REPEATED: "the effect happens more than once",
    LOST: "no effect, no error, and the system has forgotten the job",
    FAILED: "no effect, and the system shows the job as failed",
    STUCK: "no effect yet; the system has the job, but hasn't delivered it again",
    LOOPS: f"no effect after more than {ATTEMPTS} starts, and the retries continue",
    NEVER: "the system has the job, but no worker gets it",
}

_SENTENCE_TEMPLATES = {
    "submit": "the job is submitted",
    "start": "{who} starts the job",
    "effect": "{who} sends the invoice, and returns",
    "stops": "{who} stops without sending the invoice: {detail}",
    "dies": "the job kills {who}'s process",
    "killed": "{who} is killed",
    "frozen": "{who} freezes",
    "thawed": "{who} wakes up",
}
_BAR_OUTCOMES: dict[EntryKind, BarOutcome] = {
    "effect": "succeeded",
    "stops": "failed",
    "dies": "failed",
    "killed": "failed",
}
"""The kinds of line that end a worker's bar on the timeline, each with the bar's outcome."""


class RunEvent(NamedTuple):
    """One line of a journal.

    Attributes:
        at: milliseconds since the submit.
        who: the process, such as "A" or "producer".
        kind: what happened.
        detail: for "status", the values of a `Status`; for "stops", the reason; otherwise None.
    """

    at: int
    who: str
    kind: EntryKind
    detail: Any


@dataclass(frozen=True, slots=True)
class Run:
    """The record of one failure experiment (`story`) on one queue system.

    Args:
        settings: all of the system's settings.
        versions: what was installed.
        millis: how long the run was watched.
        why_recorded: why this isn't a live run; empty if it is.
    """

    system: str
    story: str
    settings: Settings
    versions: str
    millis: int
    lines: tuple[RunEvent, ...]
    why_recorded: str = ""

    def of_kind(self, kind: EntryKind) -> list[RunEvent]:
        """Return the journal lines of one kind, such as "start" or "effect"."""
        return [line for line in self.lines if line.kind == kind]

    @property
    def status(self) -> Status:
        """The job's last status, as the system reported it."""
        return Status(*self.of_kind("status")[-1].detail)

    @property
    def outcome(self) -> str:
        """The key in `OUTCOMES` that says how the experiment ended, such as "lost" or "done once"."""
        starts = len(self.of_kind("start"))
        effects = len(self.of_kind("effect"))
        if effects:
            return ONCE if effects == 1 else REPEATED
        if not self.status.is_kept:
            return FAILED if self.status.is_failed else LOST
        if starts > ATTEMPTS:
            return LOOPS
        return STUCK if starts else NEVER

    @property
    def stored_result_owner(self) -> str:
        """Whose result the system stored, if a frozen worker (a zombie) and its replacement both ran the job.

        The value is "the zombie's" or "the new holder's". It's "" if that didn't happen, or no result was
        stored.
        """
        frozen = self.of_kind("frozen")
        workers = {line.who for line in self.of_kind("start")}
        if not frozen or len(workers) == 1 or self.status.result is None:
            return ""
        return "the zombie's" if self.status.result == frozen[0].who else "the new holder's"

    @property
    def brief(self) -> str:
        """The outcome as short text for a table cell.

        An asterisk means that the system stored the result of the frozen worker (the zombie).
        """
        return f"{self.outcome} *" if self.stored_result_owner == "the zombie's" else self.outcome

    @property
    def title(self) -> str:
        """A title that names the system, the experiment, and the settings that differ from the defaults."""
        system = SYSTEMS[self.system]
        changed = [f"{name}={value}" for name, value in self.settings.items() if value != system.default[name]]
        return f"{system.title}, {self.story}, {', '.join(changed) or 'default settings'}"

    @property
    def source(self) -> str:
        """A note that says whether the run is live or recorded, and how it differs from production."""
        kind = "Recorded" if self.why_recorded else "Live,"
        return f"{kind} with {self.versions}. {SYSTEMS[self.system].caveat}\n{self.why_recorded}".strip()

    def summary(self) -> str:
        """Describe the outcome, the numbers of starts and effects, and the job's last status."""
        starts = len(self.of_kind("start"))
        effects = len(self.of_kind("effect"))
        counts = f"{plural(starts, 'start')} and {plural(effects, 'effect')}"
        kept = f" It keeps {self.stored_result_owner} result." if self.stored_result_owner else ""
        return (
            f"{self.outcome.capitalize()}: {OUTCOMES[self.outcome]}. {counts} in {self.millis / 1000:.0f} s. "
            f"{SYSTEMS[self.system].title} says: {self.status.word}.{kept}"
        )

    def sentence(self, line: RunEvent) -> str:
        """Describe one line of the journal as a sentence that begins with its time."""
        if line.kind == "status":
            status = Status(*line.detail)
            result = f", with {status.result}'s result" if status.result else ""
            gone = "" if status.is_kept else "; the job has left the queue"
            text = f"{SYSTEMS[self.system].title} says: {status.word}{result}{gone}"
        else:
            text = _SENTENCE_TEMPLATES[line.kind].format(who=line.who, detail=line.detail)
        return f"{line.at / 1000:5.1f} s  {text}"

    def timeline(self) -> Timeline:
        """Return a timeline with one bar for each time that a worker started the job.

        A bar shows how long the work lasted, not how long a lease did.
        """
        bars: list[Bar] = []
        marks: list[Mark] = []
        rests: list[Rest] = []
        for at, who, kind, _ in self.lines:
            if kind == "start":
                attempt = len(bars) + 1
                bars.append(
                    Bar(who, "job", attempt, token="", start=at, lease_until=self.millis, end=self.millis)
                )
            elif kind == "frozen":
                thawed = next((line.at for line in self.of_kind("thawed")), self.millis)
                rests.append(Rest(who, at, thawed, "frozen"))
            elif kind in _BAR_OUTCOMES:
                last = max(number for number, bar in enumerate(bars) if bar.worker == who)
                bars[last] = replace(bars[last], end=at, outcome=_BAR_OUTCOMES[kind])
                if kind != "stops":
                    marks.append(Mark(who, at, "effect" if kind == "effect" else "crashed", "job"))
        return Timeline(
            ("A", "B"), tuple(bars), tuple(marks), tuple(rests), now=self.millis, begin=0, end=self.millis
        )
