"""Runs a lesson's job under the crash test, on a small SQLite database, and draws one run.

The crash test and sqlite3 are imported late, because every lesson imports this module.
"""

import io
from collections.abc import Callable, Sequence
from contextlib import closing, redirect_stdout, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any, NamedTuple

from jobqueue.display.svg import tag
from lesson.display import Shown
from lesson.kernel import not_in_browser
from lesson.puzzles.guard import Stop, call_learner_code
from lesson.puzzles.variables import remember_variables

if TYPE_CHECKING:
    from sqlite3 import Connection

    from jobqueue.testing import Report, Story, Trial
    from jobqueue.testing.story import Line

KEYS_TABLE = """
    CREATE TABLE done (key TEXT PRIMARY KEY);
    CREATE TRIGGER key_added AFTER INSERT ON done BEGIN SELECT note('adds “' || new.key || '”'); END;
"""
_MAX_SHOWN_ATTEMPTS = 3


class Run(NamedTuple):
    """One run of the crash test.

    Attributes:
        story: its record.
        saved: what was committed before each attempt, and at the end.
        notes: for each statement, its SQL verb, followed by what it changed or found.
    """

    story: "Story"
    saved: list[Any]
    notes: dict["Line", list[str]]

    def abbreviate(self, line: "Line") -> "Line":
        """Return a copy of a line that says what its statement did, in place of the whole SQL."""
        if line not in self.notes:
            return replace(line, where="")
        verb, *effects = self.notes[line]
        outcome = "" if effects and not line.fault else line.outcome
        return replace(line, words=f"{verb} {'; '.join(effects)}".strip(), outcome=outcome, where="")


class Result(NamedTuple):
    """What the crash test found.

    Attributes:
        run: the run that failed, or else the last one with the most faults.
        has_failed: whether a run failed.
        plain: the run without faults.
        runs: how many runs were tried.
    """

    run: Run
    has_failed: bool
    plain: Run
    runs: int


def open_database(schema: str, file: object = ":memory:", factory: Any = None) -> "Connection":
    """Open a SQLite database, and run the statements of `schema` in it.

    The schema's triggers can call `note(text)` to describe a change for the picture.
    """
    import sqlite3  # noqa: PLC0415 - a browser's Python has no sqlite3

    db = sqlite3.connect(str(file), timeout=0, factory=factory or sqlite3.Connection)
    db.create_function("note", 1, lambda _text: None)
    # With a write-ahead log, the picture can read the database while a frozen worker holds a lock.
    db.executescript(f"PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL; {schema}")
    return db


def connect_with_notes(file: Path, notes: dict["Line", list[str]]) -> "Connection":
    """Open a connection that fills `notes` with the verb of each `execute`, and what it changed or found."""
    import sqlite3  # noqa: PLC0415 - see above

    from jobqueue.testing.databases.engines import first_word  # noqa: PLC0415 - see above
    from jobqueue.testing.workers.attempt import running_attempt  # noqa: PLC0415 - see above

    effects: list[str] = []

    class NotingConnection(sqlite3.Connection):
        def execute(self, sql: str, parameters: Any = (), /) -> sqlite3.Cursor:
            effects.clear()
            cursor = super().execute(sql, parameters)
            verb = first_word(sql)
            if verb == "SELECT":  # run it again, since the job may fetch its rows late or never
                other = self.cursor()
                other.row_factory = None
                rows = [", ".join(map(repr, row)) for row in other.execute(sql, parameters)]
                effects.append(f"finds {'; '.join(rows) or 'nothing'}")
            attempt = running_attempt.get()
            if attempt and attempt.open_step and verb != "PRAGMA":  # the crash test sends those itself
                notes[attempt.open_step] = [verb, *effects]
            return cursor

    db = open_database("", file, NotingConnection)
    db.create_function("note", 1, effects.append)
    return db


class DatabaseJob:
    """A learner's function `job(db, order)`, with the database that it changes.

    Args:
        job: the function.
        schema: the statements that create the database.
        read: returns what the database holds.
    """

    def __init__(self, job: Callable[..., object], schema: str, read: Callable[["Connection"], Any]) -> None:
        not_in_browser("threads")
        self._job = job
        self._schema = schema
        self._read = read
        self._reset_variables = remember_variables(job)

    def require_result(self, order: object, find_mistake: Callable[[Any], str]) -> None:
        """Run the job without a fault. Raise `Stop` if it fails, or if `find_mistake` objects to its result."""
        with TemporaryDirectory(ignore_cleanup_errors=True) as folder:
            file = Path(folder, "shop.db")
            with closing(open_database(self._schema, file)) as db:
                call_learner_code(self._job, db, order)
                db.row_factory = None  # the job can have set its own
                only_lacks_commit = False
                with suppress(db.ProgrammingError):  # the job has closed the connection
                    only_lacks_commit = not find_mistake(self._read(db))
            mistake = find_mistake(self._read_saved_state(file))
        if mistake:
            advice = " A change is only saved by db.commit()." if only_lacks_commit else ""
            raise Stop(f"Even without a fault, {mistake}{advice}")

    def _read_saved_state(self, file: Path) -> Any:
        with closing(open_database("", file)) as db:
            return self._read(db)

    def test(self, orders: Sequence[object], is_right: Callable[[Any], bool], **options: Any) -> Result:
        """Run the crash test with a job for each order. `options` are those of `crash_test`."""
        from sqlite3 import OperationalError  # noqa: PLC0415 - see above

        from jobqueue.testing.outside.hooks_off import hooks_off  # noqa: PLC0415 - see above

        runs: list[Run] = []

        def your_job(trial: "Trial") -> None:
            file = trial.folder / "shop.db"
            open_database(self._schema, file).close()
            run = Run(trial.story, [], {})
            runs.append(run)
            locked = OperationalError("database is locked")
            connect = trial.connect(partial(connect_with_notes, file, run.notes), raises=locked)

            def attempt(order: object) -> None:
                with hooks_off():  # this read is for the picture, and isn't the job's
                    run.saved.append(self._read_saved_state(file))
                self._reset_variables()  # each attempt is a new process
                self._job(connect(), order)

            try:
                trial.run(*(partial(attempt, order) for order in orders))
            finally:
                run.saved.append(self._read_saved_state(file))
            assert is_right(run.saved[-1])  # noqa: S101 - this is the test

        return search_runs(your_job, runs, **options)


def search_runs(test: Callable[["Trial"], None], runs: Sequence[Run], **options: Any) -> Result:
    """Run the crash test on `test`, which must add each of its runs to `runs`, and choose the run to show."""
    from jobqueue.testing import CrashTestError, crash_test  # noqa: PLC0415 - see above

    try:
        with redirect_stdout(io.StringIO()):  # a run without faults has shown what the job prints
            report: Report = crash_test(test, **options).report()
    except CrashTestError as error:
        raise Stop(f"The crash test can't judge this job: {error}") from None
    except Exception:  # if even the run without faults fails, the crash test raises that run's error
        if runs[-1].story.plan:
            raise
        return Result(runs[-1], has_failed=True, plain=runs[-1], runs=1)

    shown = max(reversed(runs), key=lambda run: (run.story is report.story, len(run.story.plan)))
    plain = next(run for run in runs if run.story is report.plain)
    return Result(shown, report.is_unsafe, plain, report.stories)


def draw_run(result: Result) -> Shown:
    """Return the crash test's table of a run, up to a job's third attempt. Its rows appear one by one."""
    from jobqueue.testing.story_table import story_html, story_text  # noqa: PLC0415 - see above
    from jobqueue.testing.verdict.repeats import repeats  # noqa: PLC0415 - see above

    run = result.run
    repeated = repeats(run.story, result.plain.story) if result.has_failed else {}
    copies = {line: run.abbreviate(line) for line in run.story.lines if line.attempt <= _MAX_SHOWN_ATTEMPTS}
    marked = [copy for line, copy in copies.items() if line in repeated]
    story = replace(run.story, lines=list(copies.values()))
    html = story_html(story, marked)
    if len(copies) < len(run.story.lines):
        html += tag("div", "… and so on, until the job has used up its attempts.")
    return Shown(tag("div", raw=html, cls="fm-run-table"), story_text(story, marked))
