"""What a crash test found, as text for a terminal and as a picture for a notebook."""

import re
import sys
import textwrap
import traceback
from collections.abc import Container
from dataclasses import dataclass
from itertools import groupby

from jobqueue.arguments import error_text
from jobqueue.testing.story import (
    CRASH,
    ERROR,
    LOST_REPLY,
    OVERLAP,
    UNWATCHED,
    ZOMBIE,
    Line,
    Plan,
    Story,
    faults_of,
    plan_text,
)
from jobqueue.testing.verdict.advice import advice, given_up, repeats
from jobqueue.testing.verdict.cures import cures
from jobqueue.testing.workers.delivery import NeverCompletesError
from jobqueue.wording import plural

_WHEN = {
    CRASH: "a worker crashes",
    ERROR: "a call fails",
    LOST_REPLY: "a reply is lost",
    ZOMBIE: "a worker freezes",
    OVERLAP: "two jobs overlap",
}
_AGAIN = "<-- again"
_WIDEST_LANE, _LONGEST_CALL, _MOST_LINES, _MOST_UNWATCHED = 48, 200, 60, 5


@dataclass(frozen=True, slots=True)
class Bounds:
    """How far a search goes; `crash_test` explains each bound."""

    faults: tuple[str, ...]
    max_faults: int
    max_switches: int
    max_stories: int
    auto: bool = False


@dataclass(frozen=True, slots=True, repr=False)
class Report:
    """The result of a search.

    Attributes:
        stories: how many runs were tried.
        plain: the run without a fault.
        story: the shortest run that fails; None if none does.
        unsafe_with: the faults of that run, and of the shortest failing run of each other kind.
        stopped_at: if `max_stories` ended the search, how many faults and switches the first untried run has.
        replayed: the one plan that was asked for, if there was no search.
        unwatched: without `auto`, the job's I/O that no fault could reach, each with its line.
        notes: with `auto`, what was compared, and what the verdict assumes.
        counts_unwatched: whether the failing run's plan also counts library calls that aren't watched.
        doubts: why a pass may be wrong. Each names a line, and what to do.
    """

    name: str
    bounds: Bounds
    stories: int
    plain: Story
    story: Story | None
    unsafe_with: tuple[tuple[str, ...], ...]
    stopped_at: int | None = None
    replayed: Plan = ()
    unwatched: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()
    counts_unwatched: bool = False
    doubts: tuple[str, ...] = ()

    def __repr__(self) -> str:
        if self.story is None:
            lines = [f"{self._headline()} {self._coverage()}", *self._limits()]
            return _printable("\n".join(map(_filled, lines))) if lines[1:] else lines[0]
        lanes = story_text(self.story, repeats(self.story, self.plain))
        notes = map(_filled, self._notes(self.story))
        return _printable(
            "\n\n".join([self._headline(), lanes, _failure(self.story), "\n".join(notes)]).strip()
        )

    def _repr_html_(self) -> str:
        from jobqueue.simulation.drawing.svg import tag  # noqa: PLC0415 - a terminal needs no simulator

        parts = [tag("b", self._headline())]
        if self.story is not None:
            parts.append(_story_html(self.story, repeats(self.story, self.plain)))
            parts.append(tag("pre", _failure(self.story), style="white-space:pre-wrap;margin:8px 0"))
        notes = [self._coverage(), *self._limits()] if self.story is None else self._notes(self.story)
        parts += [tag("div", note, style="margin:4px 0") for note in notes]
        edge = "#c2412d" if self.story else "#a15c00" if self.stopped_at or self.warnings else "#1a7f4b"
        frame = f"border:1px solid #a9a597;border-left:6px solid {edge};border-radius:8px;padding:8px 14px"
        # The classes keep a notebook from reading a job's dollar signs as formulas.
        style = f"{frame};margin:6px 0;max-width:800px;overflow-wrap:anywhere"
        return tag("div", raw="".join(parts), cls="tex2jax_ignore mathjax_ignore", style=style)

    @property
    def warning(self) -> str:
        """A warning that lists the I/O at which no fault could be injected; "" if there is none."""
        if not self.unwatched:
            return ""
        named = [*self.unwatched[:_MOST_UNWATCHED], *["and more"] * (len(self.unwatched) > _MOST_UNWATCHED)]
        return (
            f"Not watched, so this is no proof of safety: {'; '.join(named)}. "
            "Use @crash_test(auto=True), or watch each with trial.patch."
        )

    @property
    def warnings(self) -> list[str]:
        """Every warning to show with a passing result."""
        return list(filter(None, [self.warning, *self.doubts]))

    def _limits(self) -> list[str]:
        return list(filter(None, [self.warning, *(f"Warning: {doubt}" for doubt in self.doubts), *self.notes]))

    def _tried(self) -> list[str]:
        """Return the kinds of fault that were tried, leaving out "overlap" if no two jobs could overlap."""
        overlaps = any(OVERLAP in moves for _, moves in self.plain.points)
        return [fault for fault in self.bounds.faults if fault != OVERLAP or overlaps]

    def _headline(self) -> str:
        if self.story is None:
            return f"{self.name}: no failure in {plural(self.stories, 'story', 'stories')}."
        when = " and then ".join(_WHEN[fault] for fault in faults_of(self.story.plan))
        return f"{self.name}: unsafe when {when}." if when else f"{self.name}: unsafe even without a fault."

    def _coverage(self) -> str:
        if self.replayed:
            return f"Only {plan_text(self.replayed)} was replayed."
        bounds = self.bounds
        words = (
            f"Tried {', '.join(self._tried())} on {plural(len(self.plain.steps), 'step', 'steps')}, "
            f"with up to {plural(bounds.max_faults, 'fault', 'faults')}"
        )
        words += " in each story."
        if ZOMBIE in bounds.faults and bounds.max_switches:
            words += f" Two workers could interrupt each other up to {plural(bounds.max_switches, 'time')}."
        if len(self._tried()) < len(bounds.faults) and (subject := self._read_and_written()):
            words += f" The job reads {subject} and then writes it: to try an overlap, run two jobs."
        return f"{words} {self._stop()}".strip()

    def _read_and_written(self) -> str:
        """Return a table or fake that the job reads without a lock and then changes; "" if there is none."""
        read = set()
        for step in self.plain.steps:
            if step.changed and (step.subject or step.fake) in read:
                return step.subject or step.fake
            if not step.changed and step.subject != "file" and "locks" not in step.tags:
                read.add(step.subject or step.fake or None)
        return ""

    def _stop(self) -> str:
        if self.stopped_at is None:
            return ""
        covered = plural(self.stopped_at - 1, "fault or switch", "faults and switches")
        return (
            f"Stopped at max_stories={self.bounds.max_stories}: it covered every story with up to {covered}, "
            f"but not all with {self.stopped_at}."
        )

    def _notes(self, story: Story) -> list[str]:
        """Return the advice, the verdict on the other faults, and how to replay the run."""
        if not story.plan:
            return []
        has_libraries = any(step.subject for step in self.plain.steps)
        notes = (cures(story, self.plain) or given_up(story)) if has_libraries else advice(story, self.plain)
        notes += [story.harm] * (story.harm not in str(story.failure))
        if not self.replayed:
            also = ", ".join(" + ".join(faults) for faults in self.unsafe_with[1:])
            guilty = {fault for faults in self.unsafe_with for fault in faults}
            others = ", ".join(fault for fault in self._tried() if fault not in guilty)
            is_unsure = self.unwatched or self.bounds.auto
            safe = "No failure so far" if self.stopped_at else "No failure" if is_unsure else "Safe"
            verdict = f" {safe} with: {others}." if others else ""
            unsafe = f"Also unsafe with: {also}." if also else ""
            notes += filter(None, [f"{unsafe}{verdict} {self._stop()}".strip()])
        text = f"{UNWATCHED} " * self.counts_unwatched + plan_text(story.plan)
        replay = f'@crash_test({"auto=True, " * self.bounds.auto}story="{text}")'
        return [*notes, *filter(None, [self.warning]), f"Replay: {replay}"]


class UnsafeJobError(AssertionError):
    """Raised if a run fails the test's assertion, or keeps a job from ever completing.

    Attributes:
        report: all that the search found.
        story: the shortest run that fails.
        faults: that run's faults, in order.
    """

    def __init__(self, report: Report) -> None:
        super().__init__(repr(report))
        self.report, self.story, self.faults = report, report.story, report.unsafe_with[0]

    def _render_traceback_(self) -> list[str]:
        """Return the lines that IPython shows for this error.

        A notebook gets only the first line, because the full report is displayed right above it.
        """
        return [f"UnsafeJobError: {str(self).splitlines()[0]}"] if in_notebook() else str(self).splitlines()


def in_notebook() -> bool:
    """Return whether this is a notebook's kernel, without importing IPython."""
    ipython = sys.modules.get("IPython")
    return ipython is not None and hasattr(ipython.get_ipython(), "kernel")


def story_text(story: Story, again: Container[Line] = ()) -> str:
    """Format a run as text, with a column for each worker; the lines in `again` are marked as repeats."""
    rows, workers = _rows(story, again), story.workers
    width = min(_WIDEST_LANE, max((len(words) for _, words in rows), default=0)) + 2
    text = ["".join(f"worker {worker}".ljust(width) for worker in workers)]
    for line, words in rows:
        indent = " " * width * workers.index(line.worker)
        first, *more = textwrap.wrap(words, width - 2, subsequent_indent="    ", break_on_hyphens=False)
        text += [(indent + first).ljust(width * len(workers)) + line.where, *(indent + part for part in more)]
    return _printable("\n".join(f"    {row}".rstrip() for row in text))


def _story_html(story: Story, again: Container[Line]) -> str:
    """Return a run as a table. Its colours are translucent, so they fit a light and a dark page."""
    from jobqueue.simulation.drawing.columns import Step, worker_columns  # noqa: PLC0415 - as in `Report`
    from jobqueue.simulation.drawing.svg import tag  # noqa: PLC0415

    steps = []
    for line, words in _rows(story, again):
        tint = "#e5484d40" if line in again else "#f5a62340" if line.fault else "none"
        said = tag("span", words, style="font-family:monospace" if line.name else "font-style:italic")
        where = tag("small", line.where, style="opacity:.75;display:inline-block")
        steps.append(Step(line.worker, f"{said} {where}", tint))
    return worker_columns(story.workers, steps)


def _rows(story: Story, again: Container[Line]) -> list[tuple[Line, str]]:
    """Return a run's lines, each with the text to show for it.

    A long run is cut down to the lines near its start, its end, a fault or a repeated effect.
    """
    lines = story.lines
    marked = [at for at, line in enumerate(lines) if line.fault or line in again][:6]
    near = {at + offset for at in (0, *marked, len(lines) - 1) for offset in range(-4, 5)}
    rows: list[tuple[Line, str]] = []
    for is_kept, group in groupby(enumerate(lines), lambda item: len(lines) <= _MOST_LINES or item[0] in near):
        part = [line for _, line in group]
        if is_kept:
            for line in part:
                words = [_cut(line.words), _cut(line.outcome), _AGAIN * (line in again)]
                rows.append((line, " ".join(filter(None, words))))
        else:
            rows.append((Line("", worker=part[0].worker), f"... {plural(len(part), 'line', 'lines')} ..."))
    return rows


def _failure(story: Story) -> str:
    """Return what went wrong. Without pytest a bare `assert` has no message, so its source stands in."""
    failure = story.failure
    if isinstance(failure, NeverCompletesError):
        return f"The job never completes: {failure}"
    if story.harm and str(failure) == story.harm:
        return _filled(story.harm)
    if isinstance(failure, AssertionError):
        return str(failure) or traceback.extract_tb(failure.__traceback__)[-1].line or "An assertion failed."
    return error_text(failure)


def _filled(note: str) -> str:
    return textwrap.fill(note, 110, break_on_hyphens=False, break_long_words=False)


def _cut(words: str) -> str:
    return words if len(words) <= _LONGEST_CALL else words[: _LONGEST_CALL - 3] + "..."


def _printable(text: str) -> str:
    """Escape the control characters in a text, so that a terminal doesn't act on a job's data."""
    return re.sub(r"[\x00-\x09\x0b-\x1f\x7f-\x9f]", lambda match: repr(match[0])[1:-1], text)
