"""The lesson's shop, whose job takes mugs from the stock, and crashes where the learner chooses."""

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from jobqueue.arguments import check_integer
from jobqueue.display.svg import tag
from jobqueue.wording import plural
from lesson.cell_errors import LessonError
from lesson.display import Shown
from lesson.films import draw_panel, render_heading, render_label
from lesson.kernel import not_in_browser
from lesson.props.is_your_job_safe.runs import KEYS_TABLE, DatabaseJob, Result, draw_run, open_database
from lesson.puzzles.guard import Stop
from lesson.slider import Drag

if TYPE_CHECKING:
    from sqlite3 import Connection

_MUGS = 10
_SCHEMA = """
    CREATE TABLE stock (mugs INTEGER NOT NULL);
    INSERT INTO stock VALUES (10);
    CREATE TRIGGER stock_changed AFTER UPDATE ON stock BEGIN
        SELECT note(printf('mugs: %s → %s', old.mugs, new.mugs));
    END;
"""


class Order(NamedTuple):
    """An order for some mugs."""

    id: str
    mugs: int


class _Saved(NamedTuple):
    """What the shop's database has committed."""

    mugs: int
    keys: list[str]


class CrashChoice(Drag):
    """A choice of the point at which worker A crashes, above the picture of that run.

    `worst` is the final stock of the run that ends furthest from the right stock.
    """

    worst: int


def mug_shop() -> "Connection":
    """Return a connection to a new database, with ten mugs in the table `stock`, and an empty table `done`."""
    not_in_browser("threads")
    return open_database(_SCHEMA + KEYS_TABLE)


def choose_crash(job: Callable[..., object], mugs: int) -> CrashChoice:
    """Let the learner choose where `job(db, order)` crashes, for an order of so many mugs, and show the run."""
    order = Order("order 17", check_integer("mugs", mugs, low=1, high=_MUGS))
    expected = _MUGS - order.mugs
    try:
        results = _crash_at_each_point(DatabaseJob(job, _SCHEMA + KEYS_TABLE, _read_shop), order)
    except Stop as stop:
        raise LessonError(str(stop)) from None

    failures = sum(result.has_failed for result in results.values())
    words = f"✓ The job is safe at all {len(results)} crash points."
    if failures:
        words = f"The job goes wrong at {failures} of the {len(results)} crash points."
    summary = Shown(tag("div", raw=render_label(words, "run" if failures else "ok")), words)

    pictures = {}
    for point, result in results.items():
        rows = [summary, *_draw_saved_states(result, expected), draw_run(result)]
        pictures[point] = draw_panel(f"An order for {plural(order.mugs, 'mug')}", rows)
    choice = CrashChoice(pictures.__getitem__, "A crashes", list(pictures), start=next(iter(pictures)))
    final_stocks = [result.run.saved[-1].mugs for result in results.values()]
    choice.worst = max(final_stocks, key=lambda left: abs(left - expected))
    return choice


def _read_shop(db: "Connection") -> _Saved:
    (mugs,) = db.execute("SELECT CAST(total(mugs) AS INTEGER) FROM stock").fetchone()
    return _Saved(mugs, [str(key) for (key,) in db.execute("SELECT key FROM done")])


def _crash_at_each_point(job: DatabaseJob, order: Order) -> dict[str, Result]:
    """Return the result of a crash at each point of the job, by the name of that point."""
    expected = _MUGS - order.mugs

    def find_mistake(saved: _Saved) -> str:
        return "" if saved.mugs == expected else f"your job leaves {saved.mugs} mugs instead of {expected}."

    job.require_result(order, find_mistake)
    crash_test = partial(job.test, [order], lambda saved: not find_mistake(saved))
    plain = crash_test(story="crash@1").plain
    points = ["before it starts"]
    for number, step in enumerate(plain.story.steps, start=1):
        call = f"the {plain.notes[step][0]}" if step in plain.notes else step.words
        points.append(f"after call {number}, {call}")
    return {point: crash_test(story=f"crash@{number}") for number, point in enumerate(points, start=1)}


def _draw_saved_states(result: Result, expected: int) -> list[Shown]:
    """Draw what the database has saved after the crash, and at the end."""
    _before, after_crash, *_ = result.run.saved
    at_end = result.run.saved[-1]
    if at_end.mugs != expected:
        side = "few" if at_end.mugs < expected else "many"
        verdict = f"✗ {plural(abs(at_end.mugs - expected), 'mug')} too {side}"
    else:
        verdict = "✗ the job never completes" if result.has_failed else "✓ right"

    rows = []
    for title, saved, right_stock, words in [
        ("Saved when A crashes", after_crash, after_crash.mugs, ""),
        ("Saved in the end", at_end, expected, verdict),
    ]:
        facts = f"{title}: {plural(saved.mugs, 'mug')}"
        keys = f"keys: {', '.join(saved.keys) or 'none'}" if at_end.keys else ""
        heading = render_heading(tag("b", facts), render_label(words, "dead" if result.has_failed else "ok"))
        shelf = tag(
            "div", raw=_render_mugs(saved.mugs, right_stock) + render_label(keys, "ready"), cls="fm-shelf"
        )
        rows.append(Shown(tag("div", raw=heading + shelf), " | ".join(filter(None, [facts, keys, words]))))
    return rows


def _render_mugs(stock: int, right_stock: int) -> str:
    """Return a place for each mug. It's red if it should have a mug but doesn't, or the other way around."""
    places = ""
    for place in range(max(min(stock, 0), -_MUGS), _MUGS):  # a stock below 0 needs more places
        look = "fm-mug" if place < stock else "fm-mug fm-taken"
        is_wrong = (place < stock) != (place < right_stock)
        places += tag("i", cls=f"{look} fm-wrong" if is_wrong else look)
    return places
