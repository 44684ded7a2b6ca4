"""Runs a job of lesson 08b under the crash test, on a small SQLite database, and draws one run.

The crash test and sqlite3 are imported late, because every lesson imports this module.
"""

from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from jobqueue.simulation.drawing.svg import tag
from lesson.display import Shown
from lesson.kernel import not_in_browser
from lesson.puzzles.guard import Stop, call_learner_code
from lesson.puzzles.variables import remember_variables

if TYPE_CHECKING:
    from sqlite3 import Connection

    from jobqueue.testing import Report, Story, Trial

_MAX_SHOWN_ATTEMPTS = 3


class Run(NamedTuple):
    """One run of the crash test. `saved` is what was committed before each attempt, and at the end."""

    story: "Story"
    saved: list[Any]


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
    plain: "Story"
    runs: int


def open_database(schema: str, file: object = ":memory:") -> "Connection":
    """Open a SQLite database, and run the statements of `schema` in it."""
    import sqlite3  # noqa: PLC0415 - a browser's Python has no sqlite3

    db = sqlite3.connect(str(file))
    db.executescript(f"PRAGMA synchronous = OFF; {schema}")  # the file only has to last for one run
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

    def try_once(self, order: object) -> Any:
        """Run the job without a fault, and return what it has committed. Raise `Stop` at a typo or an error."""
        with closing(open_database(self._schema)) as db:
            call_learner_code(self._job, db, order)
            db.rollback()
            return self._read(db)

    def test(self, orders: Sequence[object], is_right: Callable[[Any], bool], **options: Any) -> Result:
        """Run the crash test with a job for each order. `options` are those of `crash_test`."""
        from jobqueue.testing import CrashTestError, crash_test  # noqa: PLC0415 - see above

        runs: list[Run] = []

        def your_job(trial: "Trial") -> None:
            file = trial.folder / "shop.db"
            open_database(self._schema, file).close()
            connect = trial.connect(partial(open_database, "", file))
            run = Run(trial.story, [])
            runs.append(run)

            def note_saved_state() -> None:
                with closing(open_database("", file)) as db:
                    run.saved.append(self._read(db))

            def attempt(order: object) -> None:
                note_saved_state()
                self._reset_variables()  # each attempt is a new process
                self._job(connect(), order)

            try:
                trial.run(*(partial(attempt, order) for order in orders))
            finally:
                note_saved_state()
            assert is_right(run.saved[-1])  # noqa: S101 - this is the test

        try:
            report: Report = crash_test(your_job, **options).report()
        except CrashTestError as error:
            raise Stop(f"The crash test can't judge this job: {error}") from None
        except Exception:  # if even the run without faults fails, the crash test raises that run's error
            if runs[-1].story.plan:
                raise
            return Result(runs[-1], has_failed=True, plain=runs[-1].story, runs=1)

        shown = max(reversed(runs), key=lambda run: (run.story is report.story, len(run.story.plan)))
        return Result(shown, report.is_unsafe, report.plain, report.stories)


def draw_run(result: Result) -> Shown:
    """Return the crash test's table of a run, up to a job's third attempt. Its rows appear one by one."""
    from jobqueue.testing.story_table import story_html, story_text  # noqa: PLC0415 - see above
    from jobqueue.testing.verdict.repeats import repeats  # noqa: PLC0415 - see above

    run = result.run
    repeated = repeats(run.story, result.plain) if result.has_failed else {}
    copies = {line: replace(line, where="") for line in run.story.lines if line.attempt <= _MAX_SHOWN_ATTEMPTS}
    marked = [copy for line, copy in copies.items() if line in repeated]
    story = replace(run.story, lines=list(copies.values()))
    html = story_html(story, marked)
    if len(copies) < len(run.story.lines):
        html += tag("div", "… and so on, until the job has used up its attempts.")
    return Shown(tag("div", raw=html, cls="fm-run-table"), story_text(story, marked))
