"""What a crash test found, as text for a terminal and as a picture for a notebook."""

import re
import sys
import textwrap
import traceback
from collections.abc import Container
from dataclasses import dataclass
from itertools import chain, groupby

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

_FAULT_DESCRIPTIONS = {
    CRASH: "a worker crashes",
    ERROR: "a call fails",
    LOST_REPLY: "a reply is lost",
    ZOMBIE: "a worker freezes",
    OVERLAP: "two jobs overlap",
}
_REPEAT_MARKER = "<-- again"
_CONTROL_CHARACTERS = re.compile(r"[\x00-\x09\x0b-\x1f\x7f-\x9f]")  # all but the newline

_TEXT_WIDTH = 110
_MAX_COLUMN_WIDTH = 48
_COLUMN_GAP = 2
_MAX_CALL_LENGTH = 200
_MAX_UNWATCHED_CALLS = 5

# A run with more than _MAX_LINES lines is shown as excerpts.
_MAX_LINES = 60
_MAX_HIGHLIGHTS = 6
_CONTEXT_LINES = 4

# Translucent, so that they fit both a light and a dark page.
_REPEAT_TINT = "#e5484d40"
_FAULT_TINT = "#f5a62340"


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
            return self._success_text()
        return self._failure_text(self.story)

    def _repr_html_(self) -> str:
        # Imported here, so that a test in a terminal doesn't load the simulator.
        from jobqueue.simulation.drawing.svg import tag  # noqa: PLC0415

        parts = [tag("b", self._headline())]
        if self.story is None:
            notes = [self._coverage(), *self._caveats()]
        else:
            repeated = repeats(self.story, self.plain)
            message = _failure_message(self.story)
            parts.append(_story_html(self.story, repeated))
            parts.append(tag("pre", message, style="white-space:pre-wrap;margin:8px 0"))
            notes = self._notes(self.story)

        parts.extend(tag("div", note, style="margin:4px 0") for note in notes)

        if self.story is not None:
            colour = "#c2412d"  # red
        elif self.stopped_at or self.warnings:
            colour = "#a15c00"  # amber
        else:
            colour = "#1a7f4b"  # green
        style = (
            f"border:1px solid #a9a597;border-left:6px solid {colour};"
            "border-radius:8px;padding:8px 14px;margin:6px 0;"
            "max-width:800px;overflow-wrap:anywhere"
        )
        # The classes keep a notebook from reading a job's dollar signs as formulas.
        classes = "tex2jax_ignore mathjax_ignore"
        return tag("div", raw="".join(parts), cls=classes, style=style)

    @property
    def warning(self) -> str:
        """A warning that lists the I/O at which no fault could be injected; "" if there is none."""
        if not self.unwatched:
            return ""

        calls = "; ".join(self.unwatched[:_MAX_UNWATCHED_CALLS])
        if len(self.unwatched) > _MAX_UNWATCHED_CALLS:
            calls += "; and more"
        return (
            f"Not watched, so this is no proof of safety: {calls}. "
            "Use @crash_test(auto=True), or watch each with trial.patch."
        )

    @property
    def warnings(self) -> list[str]:
        """Every warning to show with a passing result."""
        return _non_empty(self.warning, *self.doubts)

    def _success_text(self) -> str:
        summary = f"{self._headline()} {self._coverage()}"
        caveats = self._caveats()
        if not caveats:
            return summary

        paragraphs = [_wrap(text) for text in [summary, *caveats]]
        return _escape_control_characters("\n".join(paragraphs))

    def _failure_text(self, story: Story) -> str:
        repeated = repeats(story, self.plain)
        notes = [_wrap(note) for note in self._notes(story)]
        sections = [
            self._headline(),
            story_text(story, repeated),
            _failure_message(story),
            "\n".join(notes),
        ]
        return _escape_control_characters("\n\n".join(sections).strip())

    def _headline(self) -> str:
        if self.story is None:
            stories = plural(self.stories, "story", "stories")
            return f"{self.name}: no failure in {stories}."

        faults = faults_of(self.story.plan)
        if not faults:
            return f"{self.name}: unsafe even without a fault."

        cause = " and then ".join(_FAULT_DESCRIPTIONS[fault] for fault in faults)
        return f"{self.name}: unsafe when {cause}."

    def _caveats(self) -> list[str]:
        """Return the warnings and assumptions that qualify a passing result."""
        doubts = [f"Warning: {doubt}" for doubt in self.doubts]
        return _non_empty(self.warning, *doubts, *self.notes)

    def _faults_tried(self) -> list[str]:
        """Return the kinds of fault that were tried, leaving out "overlap" if no two jobs could overlap."""
        can_overlap = any(OVERLAP in moves for _, moves in self.plain.points)
        if can_overlap:
            return list(self.bounds.faults)
        return [fault for fault in self.bounds.faults if fault != OVERLAP]

    def _coverage(self) -> str:
        """Describe what the search tried, and what it left out."""
        if self.replayed:
            return f"Only {plan_text(self.replayed)} was replayed."

        tried = self._faults_tried()
        steps = plural(len(self.plain.steps), "step")
        max_faults = plural(self.bounds.max_faults, "fault")
        text = f"Tried {', '.join(tried)} on {steps}, with up to {max_faults} in each story."

        if ZOMBIE in self.bounds.faults and self.bounds.max_switches:
            times = plural(self.bounds.max_switches, "time")
            text += f" Two workers could interrupt each other up to {times}."

        # An unlocked read and then a write can lose an update, which only an overlap would show.
        skipped_overlap = len(tried) < len(self.bounds.faults)
        subject = self._find_read_then_write()
        if skipped_overlap and subject:
            text += f" The job reads {subject} and then writes it: to try an overlap, run two jobs."

        if self.stopped_at is not None:
            text += f" {self._stop_notice(self.stopped_at)}"
        return text

    def _find_read_then_write(self) -> str | None:
        """Return the first table or fake that the job reads without a lock and then changes."""
        read_without_lock = set()
        for step in self.plain.steps:
            subject = step.subject or step.fake
            if not subject:
                continue

            if step.changed:
                if subject in read_without_lock:
                    return subject
            # All files share the subject "file", so a match needn't be the same file.
            elif step.subject != "file" and "locks" not in step.tags:
                read_without_lock.add(subject)
        return None

    def _stop_notice(self, stopped_at: int) -> str:
        covered = plural(stopped_at - 1, "fault or switch", "faults and switches")
        return (
            f"Stopped at max_stories={self.bounds.max_stories}: "
            f"it covered every story with up to {covered}, but not all with {stopped_at}."
        )

    def _notes(self, story: Story) -> list[str]:
        """Return the advice, the verdict on the other faults, and how to replay the run.

        Lesson 08b overrides this method, to show a run without its cure.
        """
        if not story.plan:
            return []

        notes = self._advice(story)
        if story.harm and story.harm not in str(story.failure):
            notes.append(story.harm)
        # A replay runs a single story, so it knows nothing about the other faults.
        if not self.replayed:
            notes.append(self._verdict_on_other_faults())
        notes.append(self.warning)
        notes.append(f"Replay: {self._replay_decorator(story)}")
        return _non_empty(*notes)

    def _advice(self, story: Story) -> list[str]:
        uses_libraries = any(step.subject for step in self.plain.steps)
        if uses_libraries:
            return cures(story, self.plain) or given_up(story)
        return advice(story, self.plain)

    def _verdict_on_other_faults(self) -> str:
        sentences = []

        # The first entry belongs to the story that the report shows.
        also_unsafe = ", ".join(" + ".join(faults) for faults in self.unsafe_with[1:])
        if also_unsafe:
            sentences.append(f"Also unsafe with: {also_unsafe}.")

        failed = set(chain.from_iterable(self.unsafe_with))
        passed = [fault for fault in self._faults_tried() if fault not in failed]
        if passed:
            sentences.append(f"{self._pass_label()} with: {', '.join(passed)}.")

        if self.stopped_at is not None:
            sentences.append(self._stop_notice(self.stopped_at))
        return " ".join(sentences)

    def _pass_label(self) -> str:
        """Return the strongest claim that the search supports for a fault that caused no failure."""
        if self.stopped_at:
            return "No failure so far"
        if self.unwatched or self.bounds.auto:
            return "No failure"
        return "Safe"

    def _replay_decorator(self, story: Story) -> str:
        plan = plan_text(story.plan)
        if self.counts_unwatched:
            plan = f"{UNWATCHED} {plan}"

        if self.bounds.auto:
            return f'@crash_test(auto=True, story="{plan}")'
        return f'@crash_test(story="{plan}")'


class UnsafeJobError(AssertionError):
    """Raised if a run fails the test's assertion, or keeps a job from ever completing.

    Attributes:
        report: all that the search found.
        story: the shortest run that fails.
        faults: that run's faults, in order.
    """

    def __init__(self, report: Report) -> None:
        super().__init__(repr(report))
        self.report = report
        self.story = report.story
        self.faults = report.unsafe_with[0]

    def _render_traceback_(self) -> list[str]:
        """Return the lines that IPython shows for this error.

        A notebook gets only the first line, because the full report is displayed right above it.
        """
        lines = str(self).splitlines()
        if in_notebook():
            return [f"UnsafeJobError: {lines[0]}"]
        return lines


def in_notebook() -> bool:
    """Return whether this is a notebook's kernel, without importing IPython."""
    ipython = sys.modules.get("IPython")
    return ipython is not None and hasattr(ipython.get_ipython(), "kernel")


def story_text(story: Story, again: Container[Line] = ()) -> str:
    """Format a run as text, with a column for each worker; the lines in `again` are marked as repeats."""
    rows = _rows(story, again)
    workers = story.workers

    longest = max((len(text) for _, text in rows), default=0)
    text_width = min(longest, _MAX_COLUMN_WIDTH)
    column_width = text_width + _COLUMN_GAP
    table_width = column_width * len(workers)

    header = "".join(f"worker {worker}".ljust(column_width) for worker in workers)
    output = [header]
    for line, text in rows:
        indent = " " * column_width * workers.index(line.worker)
        first, *rest = textwrap.wrap(text, text_width, subsequent_indent="    ", break_on_hyphens=False)
        output.append((indent + first).ljust(table_width) + line.where)
        output.extend(indent + continuation for continuation in rest)

    table = "\n".join(f"    {row}".rstrip() for row in output)
    return _escape_control_characters(table)


def _story_html(story: Story, repeated: Container[Line]) -> str:
    """Format a run as an HTML table, with a column for each worker."""
    # Imported here, so that a test in a terminal doesn't load the simulator.
    from jobqueue.simulation.drawing.columns import Step, worker_columns  # noqa: PLC0415
    from jobqueue.simulation.drawing.svg import tag  # noqa: PLC0415

    steps = []
    for line, text in _rows(story, repeated):
        if line in repeated:
            tint = _REPEAT_TINT
        elif line.fault:
            tint = _FAULT_TINT
        else:
            tint = "none"

        is_call = bool(line.name)
        font = "font-family:monospace" if is_call else "font-style:italic"
        description = tag("span", text, style=font)
        location = tag("small", line.where, style="opacity:.75;display:inline-block")
        steps.append(Step(line.worker, f"{description} {location}", tint))
    return worker_columns(story.workers, steps)


def _rows(story: Story, repeated: Container[Line]) -> list[tuple[Line, str]]:
    """Return a run's lines, each with its text. One row stands in for each stretch of hidden lines."""
    visible = _visible_indexes(story.lines, repeated)
    rows: list[tuple[Line, str]] = []
    for is_visible, indexes in groupby(range(len(story.lines)), key=lambda index: index in visible):
        lines = [story.lines[index] for index in indexes]
        if is_visible:
            rows.extend((line, _line_text(line, repeated)) for line in lines)
        else:
            placeholder = Line("", worker=lines[0].worker)
            rows.append((placeholder, f"... {plural(len(lines), 'line')} ..."))
    return rows


def _visible_indexes(lines: list[Line], repeated: Container[Line]) -> set[int]:
    """Choose the lines to show: in a long run, those near its start, its end, a fault or a repeated effect."""
    if len(lines) <= _MAX_LINES:
        return set(range(len(lines)))

    highlights = [index for index, line in enumerate(lines) if line.fault or line in repeated]
    visible: set[int] = set()
    for index in [0, *highlights[:_MAX_HIGHLIGHTS], len(lines) - 1]:
        visible.update(range(index - _CONTEXT_LINES, index + _CONTEXT_LINES + 1))
    return visible


def _line_text(line: Line, repeated: Container[Line]) -> str:
    parts = _non_empty(_truncate(line.words), _truncate(line.outcome))
    if line in repeated:
        parts.append(_REPEAT_MARKER)
    return " ".join(parts)


def _failure_message(story: Story) -> str:
    failure = story.failure
    if isinstance(failure, NeverCompletesError):
        return f"The job never completes: {failure}"
    if story.harm and str(failure) == story.harm:
        return _wrap(story.harm)
    if not isinstance(failure, AssertionError):
        return error_text(failure)
    if str(failure):
        return str(failure)

    # Without pytest a bare `assert` has no message, so its source stands in.
    last_frame = traceback.extract_tb(failure.__traceback__)[-1]
    return last_frame.line or "An assertion failed."


def _non_empty(*texts: str) -> list[str]:
    return [text for text in texts if text]


def _wrap(text: str) -> str:
    return textwrap.fill(text, _TEXT_WIDTH, break_on_hyphens=False, break_long_words=False)


def _truncate(text: str) -> str:
    if len(text) <= _MAX_CALL_LENGTH:
        return text
    return text[: _MAX_CALL_LENGTH - len("...")] + "..."


def _escape_control_characters(text: str) -> str:
    """Keep a terminal from acting on a job's data, by showing such characters as Python would write them."""
    return _CONTROL_CHARACTERS.sub(lambda match: repr(match[0]).strip("'"), text)
