"""Records the extra details that a picture shows beside the lines of a crash-test run.

The details are the values and results of SQL statements, rollbacks, and other workers' writes.

The log isn't an attribute of a world. The crash test compares a world's state to see whether a step has changed
something, and would mistake each entry for a change.
"""

from collections import defaultdict
from contextvars import ContextVar
from typing import Any

from exercises.grader.judging.acts import Act, ActKind
from exercises.harness.statement_log import MAX_TEXT_CHARS, Logged
from jobqueue.testing.story import ZOMBIE, Line, Story
from jobqueue.testing.workers.attempt import running_attempt

current_log: ContextVar["RunLog | None"] = ContextVar("current_log", default=None)
"""The log of a watched run. The workers' threads inherit it."""


class RunLog:
    """The SQL statements and notes of one crash-test run.

    Args:
        story: the run's lines.
        sql: each statement by its line's words. All runs share it: a call that is made to fail sends nothing.
    """

    def __init__(self, story: Story, sql: dict[str, str]) -> None:
        self.story = story
        self.sql = sql
        self.statements: dict[Line, Logged] = {}
        self.notes: dict[int, list[Act]] = defaultdict(list)  # by the index of the line that follows

    def acts(self, last: Line, waking: str, labels: dict[int, str]) -> list[tuple[Act, Line | None]]:
        """Return the picture's steps up to the `last` line, each paired with its `Line` or None.

        `waking` is the text for the end of a freeze, and `labels` describes each job by its index.
        """
        acts: list[tuple[Act, Line | None]] = []
        frozen = set[str]()
        begun = set[tuple[int, int]]()
        for index, line in enumerate(self.story.lines[: self.story.lines.index(last) + 1]):
            if line.worker in frozen:
                frozen.remove(line.worker)
                acts.append((Act(waking, line.worker, kind=ActKind.TIME), None))
            if line.fault == ZOMBIE:
                frozen.add(line.worker)
            acts += [(act, None) for act in self.notes[index]]
            act = self._convert_line_to_trace_step(line)
            takes_the_job = act.kind == ActKind.PLAIN and (line.job, line.attempt) not in begun
            begun.add((line.job, line.attempt))
            if takes_the_job:
                act = act._replace(takes=line.job)
            if takes_the_job and line.job in labels:
                act = act._replace(what=f"{act.what} ({labels[line.job]})")
            acts.append((act, line))
        if last is self.story.lines[-1]:
            acts += [(act, None) for act in self.notes[len(self.story.lines)]]
        return acts

    def _convert_line_to_trace_step(self, line: Line) -> Act:
        act = act_of_line(line, line.words[:MAX_TEXT_CHARS], line.outcome[:MAX_TEXT_CHARS])
        if line.words in self.sql:
            kind = ActKind.FAULT if line.fault else ActKind.SQL
            act = act._replace(what=self.sql[line.words], kind=kind, in_full=act.what)
        if line in self.statements and not line.fault:
            act = act._replace(result=self.statements[line].act().result)
        return act


def act_of_line(line: Line, words: str, outcome: str) -> Act:
    """Convert a crash-test `Line` to an `Act`, using the already shortened `words` and `outcome`."""
    kind = ActKind.CODE if line.name else ActKind.PLAIN
    return Act(words, line.worker, outcome.removeprefix("-> "), ActKind.FAULT if line.fault else kind)


def note(act: Act, *, after_this_step: bool = False) -> None:
    """Log an event that isn't one of the crash test's own steps, if a `RunLog` is active."""
    if log := current_log.get():
        index = len(log.story.lines)
        log.notes[index + 1 if after_this_step else index].append(act)


def note_rollback() -> None:
    """Log a rollback of the running attempt's transaction, unless it happens inside a step."""
    attempt = running_attempt.get()
    if attempt and not attempt.open_step:
        note(Act("its open transaction is rolled back", attempt.lease.worker_id, kind=ActKind.ROLLBACK))


def note_statement(sql: str, cursor: Any = None) -> None:
    """Log the SQL statement of the running step, if a `RunLog` is active.

    `cursor` is None if the statement has raised.
    """
    log = current_log.get()
    attempt = running_attempt.get()
    if log and attempt and attempt.open_step:
        statement = Logged(sql)
        log.sql[attempt.open_step.words] = statement.act().what
        if cursor is None:
            log.statements.pop(attempt.open_step, None)  # the PRAGMA that the crash test sends before each
        else:
            statement.follow(cursor)
            log.statements[attempt.open_step] = statement
