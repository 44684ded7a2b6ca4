"""The lesson's puzzle, in which `send_gift(db, gift)` must move loyalty points once, under the crash test."""

from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from jobqueue.display.svg import tag
from jobqueue.wording import plural
from lesson.display import Shown
from lesson.films import draw_panel, render_heading, render_label
from lesson.kernel import status_line
from lesson.props.is_your_job_safe.runs import KEYS_TABLE, DatabaseJob, draw_run
from lesson.puzzles.rounds import Round

if TYPE_CHECKING:
    from sqlite3 import Connection

_START = {"Ada": 100, "O'Hara": 0}
_SCHEMA = """
    CREATE TABLE points (name TEXT PRIMARY KEY, total INTEGER NOT NULL);
    INSERT INTO points VALUES ('Ada', 100), ('O''Hara', 0);
    CREATE TRIGGER points_changed AFTER UPDATE ON points BEGIN
        SELECT note(printf('%s: %s → %s', new.name, old.total, new.total));
    END;
"""
_POINTS_PER_COIN = 10


class Gift(NamedTuple):
    """Some loyalty points that one customer gives to another."""

    id: str
    sender: str
    receiver: str
    points: int


def play(send_gift: Callable[..., object]) -> Iterator[Round]:
    """Yield a round with a crash, one with a zombie, and one with two gifts that look alike."""
    job = DatabaseJob(send_gift, _SCHEMA + KEYS_TABLE, _read_points)
    gift = Gift("gift 7", "Ada", "O'Hara", 30)
    job.require_result(gift, lambda totals: _describe_wrong_totals(totals, [gift]))

    yield _play_round(job, "Round 1 of 3: Ada gives O'Hara 30 points, and a worker crashes", [gift], ["crash"])
    yield _play_round(job, "Round 2 of 3: a worker freezes, and wakes up as a zombie", [gift], ["zombie"])
    title = "Round 3 of 3: Ada gives O'Hara 30 points twice, on purpose. Calls can fail, and jobs can overlap"
    gifts = [gift, gift._replace(id="gift 8")]
    with status_line() as show_status:  # this round has the most runs
        show_status(f"{title} ...")
        yield _play_round(job, title, gifts, ["crash", "error", "lost_reply", "overlap"])


def _read_points(db: "Connection") -> dict[str, object]:
    totals = dict(db.execute("SELECT name, total FROM points"))
    return {name: totals.get(name) for name in _START}


def _compute_totals(gifts: Sequence[Gift]) -> dict[str, int]:
    totals = dict(_START)
    for gift in gifts:
        totals[gift.sender] -= gift.points
        totals[gift.receiver] += gift.points
    return totals


def _describe_wrong_totals(totals: dict[str, object], gifts: Sequence[Gift]) -> str:
    expected = _compute_totals(gifts)
    wrong = [name for name in expected if totals[name] != expected[name]]
    parts = [f"{name} ends up with {totals[name]} points instead of {expected[name]}" for name in wrong]
    return ", and ".join(parts) + "." if parts else ""


def _play_round(job: DatabaseJob, title: str, gifts: Sequence[Gift], faults: Sequence[str]) -> Round:
    expected = _compute_totals(gifts)
    result = job.test(gifts, lambda totals: totals == expected, faults=faults)
    totals = result.run.saved[-1]

    mistakes = []
    if result.has_failed and totals == expected:
        mistakes.append("The points are right, but every retry fails, so the job ends up as a dead letter.")
    elif result.has_failed:
        cause = "" if result.run.story.plan else " This run didn't even have a fault."
        mistakes.append(_describe_wrong_totals(totals, gifts) + cause)

    rows = [_draw_points(name, totals[name], expected[name]) for name in expected]
    heading = "The shortest run that fails" if result.has_failed else "One of the runs"
    success = f"The points were right in all {plural(result.runs, 'run')}."
    return Round(title, mistakes, success, draw_panel(heading, [*rows, draw_run(result)]))


def _draw_points(name: str, total: object, expected: int) -> Shown:
    """Draw a coin for every ten points. A missing or an extra coin is red."""
    coins = total // _POINTS_PER_COIN if isinstance(total, int) else 0
    expected_coins = expected // _POINTS_PER_COIN
    shelf = ""
    for place in range(min(max(coins, expected_coins), _START["Ada"] // _POINTS_PER_COIN)):
        look = "fm-coin" if place < coins else "fm-coin fm-taken"
        shelf += tag("i", cls=look if place < min(coins, expected_coins) else f"{look} fm-wrong")

    result = f"✓ {total} points" if total == expected else f"✗ {total} points, not {expected}"
    label = render_label(result, "ok" if total == expected else "dead")
    row = render_heading(tag("div", raw=tag("b", name) + shelf, cls="fm-shelf"), label)
    return Shown(row, f"{name}: {result}")
