"""The lesson's puzzle, in which `relay(db, queue)` must turn each row of an outbox into exactly one job."""

import linecache
import re
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, NamedTuple

from jobqueue import JobQueue, ManualClock, RequestKeyConflictError
from jobqueue.arguments import no_connection
from jobqueue.display.svg import tag
from jobqueue.wording import plural
from lesson.display import Shown
from lesson.films import draw_panel, render_heading, render_label
from lesson.kernel import not_in_browser, status_line
from lesson.props.is_your_job_safe.runs import (
    Result,
    Run,
    connect_with_notes,
    draw_run,
    open_database,
    search_runs,
)
from lesson.puzzles.guard import Stop, call_learner_code
from lesson.puzzles.rounds import Round, format_count
from lesson.puzzles.variables import remember_variables, use_hash_of_new_process

if TYPE_CHECKING:
    from sqlite3 import Connection

    from jobqueue.testing import Trial

# Order 16 got its receipt long ago, so a relay that reads `orders` instead of the outbox sends a second one.
_SCHEMA = """
    CREATE TABLE orders (id INTEGER PRIMARY KEY);
    CREATE TABLE outbox (id INTEGER PRIMARY KEY, order_id INTEGER);
    CREATE TRIGGER row_added AFTER INSERT ON outbox BEGIN SELECT note('row ' || new.id); END;
    CREATE TRIGGER row_deleted AFTER DELETE ON outbox BEGIN SELECT note('row ' || old.id); END;
    INSERT INTO orders VALUES (16), (17), (18);
"""
_LATER_RELAY_RUNS = 3  # a relay may handle only one row in each run


class _Row(NamedTuple):
    """A row of the outbox."""

    id: int
    order: int


class _Plot(NamedTuple):
    """One round. The `waiting` rows are there at the start, and a web request adds the `late` row."""

    title: str
    faults: Sequence[str]
    waiting: Sequence[_Row]
    late: _Row | None = None


_PLOTS = (
    _Plot("Round 1 of 4: the relay crashes", ["crash"], [_Row(1, 17)]),
    # A slow transaction can commit a lower id later, so the highest id that a relay has seen proves nothing.
    _Plot(
        "Round 2 of 4: a slow request commits row 1 after row 2", ["overlap"], [_Row(2, 18)], late=_Row(1, 17)
    ),
    _Plot(
        "Round 3 of 4: a customer asks for the receipt again",
        ["overlap"],
        [_Row(1, 17), _Row(2, 17)],
        late=_Row(3, 17),
    ),
    _Plot(
        "Round 4 of 4: crashes, errors and a zombie",
        ["crash", "error", "lost_reply", "zombie"],
        [_Row(1, 17), _Row(2, 18)],
    ),
)


class _Order(NamedTuple):
    """How many outbox rows an order was given, how many of them are left, and how many jobs it got."""

    number: str
    rows: int
    rows_left: int
    jobs: int

    def describe_mistake(self) -> str:
        """Return a sentence on what is wrong, or "" if nothing is."""
        if self.jobs and not self.rows:
            return (
                f"A job has the payload “{self.number}”, but it must be an outbox row's order_id, such as '17'."
            )
        if self.jobs != self.rows:
            rows = format_count(self.rows, "outbox row")
            harm = "The customer gets a duplicate." if self.jobs > self.rows else "A receipt is never sent."
            return f"Order {self.number} had {rows}, but got {format_count(self.jobs, 'job')}. {harm}"
        if self.rows_left:
            return f"Order {self.number} still has a row in the outbox. Did the relay delete it and commit?"
        return ""


class _Shop:
    """A new database and a new queue, on which the learner's relay runs."""

    def __init__(self, folder: Path, relay: Callable[..., object], waiting: Sequence[_Row]) -> None:
        self.file = folder / "shop.db"
        self.queue = JobQueue(ManualClock())
        self.relay = relay
        self.rows = list(waiting)
        with closing(open_database(_SCHEMA, self.file)) as db:
            db.executemany("INSERT INTO outbox VALUES (?, ?)", waiting)
            db.commit()

    def add_row(self, db: "Connection", row: _Row) -> None:
        """Do what a web request does."""
        db.execute("INSERT INTO outbox VALUES (?, ?)", row)
        db.commit()
        self.rows.append(row)

    def let_relay_catch_up(self) -> None:
        """Run the relay a few times without a fault."""
        for _ in range(_LATER_RELAY_RUNS):
            with closing(open_database("", self.file)) as db:
                try:
                    call_learner_code(self.relay, db, self.queue)
                except Stop as stop:
                    raise Stop(_describe_stop(stop)) from None

    def read_orders(self) -> list[_Order]:
        """Return the state of each order that a row or a job names."""
        with closing(open_database("", self.file)) as db:
            left = [str(order) for (order,) in db.execute("SELECT order_id FROM outbox")]
        added = [str(row.order) for row in self.rows]
        payloads = [self.queue.payload(job.id) for job in self.queue.list_jobs()]
        # A payload that nobody asked for comes first, since it explains why an order has no job.
        numbers = sorted({*added, *left, *payloads}, key=lambda name: (name in added, name))
        return [_Order(name, added.count(name), left.count(name), payloads.count(name)) for name in numbers]


def play(relay: Callable[..., object]) -> Iterator[Round]:
    """Run the relay without a fault, and then yield a round of the crash test for each plot."""
    not_in_browser("threads")
    reset_variables = remember_variables(relay)

    def start_relay(db: "Connection", queue: JobQueue) -> None:
        reset_variables()  # each start is a new process
        relay(db, queue)

    _require_stable_keys(relay, start_relay)
    with status_line() as show_status:
        for plot in _PLOTS:
            show_status(f"{plot.title} ...")
            yield _play_round(plot, start_relay)


def _require_stable_keys(relay: Callable[..., object], start_relay: Callable[..., object]) -> None:
    """Run the relay twice without a fault, and raise `Stop` if a row's key changes.

    The crash test can miss a key with the time or a string's hash in it, because it restarts the relay in this
    process, within a millisecond.
    """
    keys = _collect_keys_without_faults(start_relay)
    cell = linecache.getlines(relay.__code__.co_filename) if hasattr(relay, "__code__") else []
    if any("time" in line for line in cell):
        time.sleep(1)
    with use_hash_of_new_process(relay):
        later_keys = _collect_keys_without_faults(start_relay)

    for key, later_key in zip(keys, later_keys, strict=True):
        if key != later_key:
            raise Stop(
                f"Your relay sent the key {key!r}, but after a restart it sent {later_key!r} for the same row. "
                "So a crash would create a second job."
            )


def _describe_stop(stop: Stop) -> str:
    """Return why the relay stopped. For two errors, the queue's own advice doesn't fit the puzzle."""
    if str(no_connection("in memory")) in str(stop.__cause__):
        return "This queue is a separate system, so connection=db can't work here."
    if isinstance(stop.__cause__, RequestKeyConflictError):
        return "Your relay sent the same request key for two different orders, so the queue rejected one."
    return str(stop)


def _collect_keys_without_faults(relay: Callable[..., object]) -> list[str | None]:
    """Return the request keys of two orders' jobs. Raise `Stop` unless each order gets its receipt job."""
    with TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        shop = _Shop(Path(folder), relay, [_Row(1, 17), _Row(2, 18)])
        shop.let_relay_catch_up()
        mistakes = _list_mistakes(shop.read_orders())

    for job in shop.queue.list_jobs():
        if job.type != "receipt":
            raise Stop(f"Your relay submitted a job of the type {job.type!r}. The type must be 'receipt'.")
    if mistakes:
        raise Stop(f"Your relay fails even without a fault. {mistakes[0]}")
    return [
        job.request_key for job in sorted(shop.queue.list_jobs(), key=lambda job: shop.queue.payload(job.id))
    ]


def _list_mistakes(orders: Sequence[_Order]) -> list[str]:
    return [mistake for order in orders if (mistake := order.describe_mistake())]


def _play_round(plot: _Plot, relay: Callable[..., object]) -> Round:
    result = _search(plot, relay)
    orders = result.run.saved[-1]
    mistakes = _list_mistakes(orders)
    failure = result.run.story.failure
    if result.has_failed and not (mistakes and isinstance(failure, AssertionError)):
        mistakes = [f"Your relay doesn't recover: {failure}"]

    named = result._replace(run=_name_programs(result.run), plain=_name_programs(result.plain))
    if result.has_failed and plot.late:
        _mark_deletion(named.run, plot.late)
    heading = "The shortest run that fails" if result.has_failed else "One of the runs"
    success = f"Each row got exactly one job in all {plural(result.runs, 'run')}."
    ending = "Afterward, the relay keeps running, without any faults."
    rows = [*map(_draw_order, orders), draw_run(named), Shown(tag("span", ending), ending)]
    return Round(plot.title, mistakes, success, draw_panel(heading, rows))


def _search(plot: _Plot, relay: Callable[..., object]) -> Result:
    """Run the crash test with a plot's faults."""
    runs: list[Run] = []

    def test(trial: "Trial") -> None:
        shop = _Shop(trial.folder, relay, plot.waiting)
        run = Run(trial.story, [], {})
        runs.append(run)
        connect = trial.connect(partial(connect_with_notes, shop.file, run.notes))
        queue = trial.watch(shop.queue, "queue")

        programs = [lambda: relay(connect(), queue)]
        if late := plot.late:
            programs.append(lambda: shop.add_row(connect(), late))
        try:
            trial.run(*programs)
            shop.let_relay_catch_up()
        finally:
            run.saved.append(shop.read_orders())
        assert not _list_mistakes(run.saved[-1])  # noqa: S101 - this is the test

    return search_runs(test, runs, faults=plot.faults)


def _name_programs(run: Run) -> Run:
    """Return a copy of a run with a column for each program, in place of the crash test's own workers."""
    from jobqueue.testing import story  # noqa: PLC0415 - it needs threads, which a browser's Python lacks

    rewordings = {
        story.COMPLETES: "is done",
        story.REJECTED: "is done",
        story.CRASHES_BEFORE_REPORT: "crashes",
        story.FREEZES: "freezes",
        "is slow, but keeps its lease": "pauses",
        "waits for the other worker": "waits for the database's lock",
    }
    lines = []
    for line in map(run.abbreviate, run.story.lines):
        words = rewordings.get(line.words, line.words)
        if words.startswith(story.TAKES) and not line.name:
            continue
        # The whole call and its result would take five lines of a narrow column.
        words = words.removeprefix("queue.").replace("'receipt'", "…")
        outcome = re.sub(r"Submission\(job_id=('\w+').*", r"\1", line.outcome)
        outcome = outcome.replace("-> ", "→\N{NO-BREAK SPACE}")
        if words.startswith("SELECT finds") and not words.endswith("nothing"):
            words = f"SELECT finds {plural(len(words.split('; ')), 'row')}"
        column = "A" if line.attempt == 1 else "B"
        if line.job != run.story.lines[0].job:
            column = "C"
        lines.append(replace(line, worker=column, words=words, outcome=outcome))
    titles = {"A": "relay", "B": "restarted relay", "C": "web request"}
    return Run(replace(run.story, lines=lines, titles=titles), run.saved, notes={})


def _mark_deletion(run: Run, late: _Row) -> None:
    """Highlight the statement that deleted the row which arrived late."""
    for line in run.story.lines:
        if line.words.startswith("DELETE") and f"row {late.id}" in line.words:
            line.fault = "deletion"
            line.outcome = f"<-- row {late.id} has only just arrived"


def _draw_order(order: _Order) -> Shown:
    """Draw an envelope for each of an order's jobs. An extra or a missing one is red."""
    labels = []
    for place in range(max(order.jobs, order.rows)):
        if place >= order.rows:
            labels.append(render_label("✉ extra", "dead"))
        elif place >= order.jobs:
            labels.append(render_label("✗ missing", "dead"))
        else:
            labels.append(render_label("✉ receipt", "ok"))

    name = f"Order {order.number}"
    html = render_heading(tag("b", name), tag("span", raw=" ".join(labels)))
    return Shown(html, f"{name}: {format_count(order.rows, 'outbox row')}, {format_count(order.jobs, 'job')}")
