"""The timeline: bars, marks and backoffs with figures to check by hand, as text and as a picture."""

from __future__ import annotations

import itertools
from xml.etree import ElementTree as ET

import pytest

from exercises.stories import SCENARIOS
from jobqueue import RetryPolicy
from jobqueue.display.timelines.lanes import places_of
from jobqueue.display.timelines.time_axis import Lane, Line, Row, TimeAxis, width_of
from jobqueue.display.timelines.timeline import Bar, Gap, Mark, Rest, Timeline
from jobqueue.display.timelines.timeline_svg import TimelinePicture
from jobqueue.display.timelines.timeline_text import timeline_text
from jobqueue.simulation import Habits, World, run
from tests.simulation.worlds import mails, played, world


def seen(name: str, instant: int) -> Timeline:
    """Return the timeline of a scenario at an instant."""
    w = World(SCENARIOS[name])
    w.advance_to(instant)
    return w.timeline()


def test_a_running_lease_is_a_bar_without_an_end() -> None:
    """The picture reaches to the end of the lease, and no zombie is in sight."""
    t = seen("zombie", 500)
    assert t.bars == (Bar("A", "J1", 1, "J1:1", 0, 30_000),)
    assert (t.workers, t.now, t.begin, t.end) == (("A", "B"), 500, 0, 30_000)
    assert t.marks == t.rests == ()  # type: ignore[comparison-overlap]


@pytest.mark.parametrize("instant", [30_000, 31_000, 32_500])
def test_a_zombie_has_a_ghost_that_grows_until_now(instant: int) -> None:
    """A frozen worker that lost its lease is drawn on behind the end of it."""
    first = seen("zombie", instant).bars[0]
    assert first == Bar("A", "J1", 1, "J1:1", 0, 30_000, 30_000, "expired", instant)


def test_a_ghost_ends_at_the_refusal() -> None:
    """At 35.0 s A learns that it lost the job; the ghost stays where it was, and a mark is set."""
    t = run(SCENARIOS["zombie"]).timeline()
    assert [(b.token, b.worker, b.start, b.end, b.outcome, b.ghost_until) for b in t.bars] == [
        ("J1:1", "A", 0, 30_000, "expired", 35_000),
        ("J1:2", "B", 31_000, 41_000, "succeeded", None),
        ("J2:1", "A", 36_000, 39_000, "succeeded", None),
    ]
    assert t.marks == (Mark("A", 35_000, "refused", "J1"),)
    assert t.rests == (Rest("A", 1000, 33_000, "frozen"),)


def test_a_crash_is_a_mark_and_a_rest_until_the_restart() -> None:
    """A dead worker has no ghost: it believes nothing. While it is dead its rest reaches to now."""
    t = seen("crash_loop", 5200)
    assert t.marks == (Mark("A", 300, "crashed", "J1"), Mark("A", 5000, "restarted", None))
    assert t.rests == (Rest("A", 300, 5000, "dead"),)
    assert [bar.ghost_until for bar in t.bars] == [None, None]
    assert seen("crash_loop", 4000).rests == (Rest("A", 300, 4000, "dead"),)


def test_a_renewal_moves_the_end_of_the_lease() -> None:
    """The bar shows the lease as it is now, not as it began, and when it was renewed."""
    assert seen("crash_loop", 16_399).bars[-1].lease_until == 17_000
    assert seen("crash_loop", 16_800).bars[-1].renewed == (16_400, 16_800)
    assert seen("crash_loop", 16_400).bars[-1].lease_until == 17_400


def test_a_reported_failure_is_not_an_expiry() -> None:
    """The first attempt of the backoff scenario failed at 0.5 s, by report."""
    assert seen("backoff", 600).bars[0] == Bar("A", "J1", 1, "J1:1", 0, 10_000, 500, "failed")


def test_a_freeze_that_ends_in_a_crash_is_two_rests() -> None:
    """Frozen up to the crash, dead from there on."""
    w = world(Habits("A"), tasks=mails(1))
    for instant, verb in [(1000, "freeze"), (2000, "crash"), (5000, "restart")]:
        w.advance_to(instant)
        getattr(w, verb)("A")
    assert w.timeline().rests == (Rest("A", 1000, 2000, "frozen"), Rest("A", 2000, 5000, "dead"))


def test_two_leases_of_one_worker_are_two_bars() -> None:
    """A worker that crashed and came back has a new lease while the old one still runs."""
    w = world(Habits("A", lease_millis=10_000), tasks=mails(2), policy=RetryPolicy(3, 1000, 60_000))
    w.advance_to(1000)
    w.crash("A")
    w.restart("A")
    w.advance_to(2000)
    assert [(b.token, b.start, b.end) for b in w.timeline().bars] == [("J1:1", 0, None), ("J2:1", 1000, None)]


def test_an_empty_world_has_lanes_and_nothing_on_them() -> None:
    """Before anything happens the lanes are there."""
    t = world(Habits("A"), Habits("B")).timeline()
    assert (t.workers, t.bars, t.marks, t.rests, t.end) == (("A", "B"), (), (), (), 0)


def test_the_text_tells_what_the_picture_shows() -> None:
    """Each worker, each lease, each mark, by instant."""
    text = timeline_text(run(SCENARIOS["crash_loop"]).timeline())
    lines = [line.strip() for line in text.splitlines()]
    assert "0.0 s  holds J1, attempt 1, token J1:1, expired at 1.0 s" in lines
    assert "0.3 s  crashes with J1" in lines
    assert "0.3 s  is dead until 5.0 s" in lines
    assert timeline_text(World(SCENARIOS["zombie"]).timeline()).count("nothing yet") == 2


def test_the_text_keeps_the_order_of_events_within_an_instant() -> None:
    w = world(Habits("A"), tasks=mails(2))
    w.advance_to(0)
    w.crash("A")
    w.restart("A")
    w.catch_up()
    lines = timeline_text(w.timeline()).splitlines()[3:]
    assert [line.strip().partition(",")[0] for line in lines] == [
        "0.0 s  holds J1",
        "0.0 s  crashes with J1",
        "0.0 s  is dead until 0.0 s",
        "0.0 s  restarts",
        "0.0 s  holds J2",
    ]


def test_a_zombie_that_is_believed_is_drawn_so() -> None:
    """Its ghost ends at the report, with a mark; the bar of the holder that is refused ends there."""
    believed = run(SCENARIOS["flawed_by_status"]).timeline()
    assert [(b.token, b.end, b.outcome, b.ghost_until) for b in believed.bars[:2]] == [
        ("J1:1", 30_000, "expired", 35_000),
        ("J1:2", 41_000, "refused", None),
    ]
    assert [(m.kind, m.worker, m.at) for m in believed.marks] == [
        ("believed", "A", 35_000),
        ("refused", "B", 41_000),
    ]
    assert "A is accepted at 35.0 s" in TimelinePicture(believed).summary()


def test_one_token_for_two_workers_is_two_bars() -> None:
    """The queue that counts tokens anew: A's lease and B's, both J1:1."""
    bars = run(SCENARIOS["flawed_token_reset"]).timeline().bars
    assert [(bar.token, bar.worker) for bar in bars[:2]] == [("J1:1", "A"), ("J1:1", "B")]


HOSTILE = [
    "<script>alert(1)</script>",
    '"><img src=x onerror=1>',
    "'&amp;&",
    "]]>",
    "\N{RIGHT-TO-LEFT OVERRIDE}A",
    "🧟",
]


def parsed(svg: str) -> ET.Element:
    return ET.fromstring(svg)  # noqa: S314 - the picture is our own


def outside(root: ET.Element) -> list[str]:
    """Return the words that reach out of the view box, or lie on other words."""
    _, _, width, height = map(float, root.attrib["viewBox"].split())
    boxes = list(word_boxes(root, 0, 0, width))
    found = [words for words, left, right, y in boxes if left < 0 or right > width or not 10 <= y <= height]
    pairs = itertools.combinations(boxes, 2)
    return found + [a[0] for a, b in pairs if abs(a[3] - b[3]) < 10 and a[1] < b[2] - 1 and b[1] < a[2] - 1]


def word_boxes(element, left, top, width):
    """Yield each text with its left and right end and its baseline, in the pixels of the whole picture."""
    for child in element:
        x = child.get("x", "0")
        x = left + (float(x[:-1]) * width / 100 if x.endswith("%") else float(x))
        y = top + float(child.get("y", "0"))
        if child.tag.endswith("text"):
            long = width_of(child.text)
            before = {"start": 0.0, "middle": long / 2, "end": long}[child.get("text-anchor")]
            yield child.text, x - before, x - before + long, y
        elif child.tag.endswith(("svg", "}g")):
            yield from word_boxes(child, x, y, float(child.get("width", width)))


WIDTHS = itertools.cycle([320, 440, 920])
IN_TURN = [(name, next(WIDTHS)) for name in SCENARIOS]
OTHERS = [(name, width) for name in SCENARIOS for width in (320, 440, 920) if (name, width) not in IN_TURN]


@pytest.mark.parametrize(
    ("name", "width"), [*IN_TURN, *(pytest.param(*one, marks=pytest.mark.long) for one in OTHERS)]
)
def test_every_moment_of_a_scenario_fits_into_its_frame(name: str, width: int) -> None:
    """At each event the picture is well-formed, and no word is over the edge or on another."""
    w = World(SCENARIOS[name])
    pictures = 0
    while w.step():
        root = parsed(TimelinePicture(w.timeline(), width=width).svg())
        assert outside(root) == []
        pictures += 1
    assert pictures >= 4


@pytest.mark.parametrize("name", SCENARIOS)
def test_looks_are_classes(name: str) -> None:
    """No element has a style of its own; a sheet is there only where the picture stands alone."""
    timeline = played(name).timeline()
    for standalone in (False, True):
        root = parsed(TimelinePicture(timeline, standalone=standalone).svg())
        assert [e for e in root.iter() if "style" in e.attrib] == []
        sheets = [e for e in root.iter() if e.tag.endswith("style")]
        assert len(sheets) == standalone


@pytest.mark.slow
def test_every_class_has_a_look() -> None:
    """What the picture names is defined in the sheet that it brings along."""
    used: set[str] = set()
    sheet = ""
    for scenario in SCENARIOS.values():
        w = World(scenario)
        while w.step():
            root = parsed(TimelinePicture(w.timeline(), standalone=True).svg())
            used |= {name for e in root.iter() for name in e.get("class", "").split()}
            sheet = next(e.text or "" for e in root.iter() if e.tag.endswith("style"))
    assert {name for name in used if f".{name}" not in sheet} == set()
    assert {"tl-zombie", "tl-frozen", "tl-ready", "tl-wait", "tl-overdue", "tl-ahead"} <= used


@pytest.mark.parametrize("name", HOSTILE)
def test_a_hostile_name_is_text_and_nothing_else(name: str) -> None:
    """It makes no element and no attribute, and reads as it was given."""
    pictures = {}
    for worker in ("A", name):
        w = world(Habits(worker, lease_millis=1000), tasks=mails(1))
        w.advance_to(4000)
        pictures[worker] = parsed(TimelinePicture(w.timeline()).svg())
    plain, hostile = ({(e.tag, *sorted(e.attrib)) for e in pictures[one].iter()} for one in ("A", name))
    assert hostile == plain
    assert f"{name} holds J1" in "".join(pictures[name].itertext())


@pytest.mark.parametrize("length", [20, 60, 200])
def test_a_long_name_leaves_room_for_the_bars(length: int) -> None:
    """Names may have 200 letters; the picture still shows its bars, and inside its frame."""
    w = world(Habits("w" * length, lease_millis=1000), tasks=mails(1))
    w.advance_to(4000)
    root = parsed(TimelinePicture(w.timeline()).svg())
    assert outside(root) == []
    assert max(float(e.attrib["width"][:-1]) for e in root.iter() if "tl-bar" in e.get("class", "")) > 5


def test_the_picture_is_described_in_words() -> None:
    """Its title says who held what, how each lease ended, and who was refused."""
    picture = TimelinePicture(run(SCENARIOS["zombie"]).timeline())
    root = parsed(picture.svg())
    assert root.attrib["role"] == "img"
    assert picture.summary() == next(e.text for e in root if e.tag.endswith("title"))
    assert picture.summary() == (
        "Timeline until 41.0 s: A holds J1 from 0.0 s, attempt 1, token J1:1, expired at 30.0 s; "
        "B holds J1 from 31.0 s, attempt 2, token J1:2, succeeded at 41.0 s; "
        "A holds J2 from 36.0 s, attempt 1, token J2:1, succeeded at 39.0 s; A is rejected at 35.0 s"
    )


def test_an_empty_picture_says_so() -> None:
    """Before the first lease there are lanes, an axis and words."""
    picture = TimelinePicture(world(Habits("A")).timeline())
    assert picture.summary() == "Timeline until 0.0 s: no job has been delivered yet"
    assert outside(parsed(picture.svg())) == []


def test_the_strip_shows_what_the_queue_cannot_see() -> None:
    """The zombie's freeze, its lost lease and both invoices; the crash loop's three crashes."""
    words = {e.text for e in parsed(run_picture("zombie")).iter()}
    assert {"A is frozen until 33 s", "A is a zombie", "B's report", "accepted"} <= words
    assert count(parsed(run_picture("crash_loop")), "tl-face") == 3


def test_a_life_has_the_times_in_which_no_worker_holds_the_job() -> None:
    (job,) = played("late_poll").timeline().jobs
    assert job.gaps == (Gap("backoff", 5000, 6000), Gap("ready", 6000, 60_000))
    assert (job.ending, job.ended_at) == ("done", 63_000)
    assert Gap("dead", 4500, 20_000) in played("redrive").timeline().jobs[0].gaps


def test_attempts_that_touch_share_a_lane_and_those_that_overlap_do_not() -> None:
    bars = [Bar("A", "J1", 1, "", start, 9000, end) for start, end in ((0, 1000), (1000, 2000), (1999, 3000))]
    timeline = Timeline(("A",), tuple(bars), (), (), now=3000, begin=0, end=3000)
    assert [place for _, place in places_of(timeline)] == [("A", 0), ("A", 0), ("A", 1)]


def test_two_labels_do_not_share_the_gap_between_their_lines() -> None:
    row = Row([Lane()], lines=[Line(400, ("the first label",)), Line(1000, ("the second label",))])
    root = parsed(TimeAxis([row]).svg(row, "", 400, standalone=False))
    assert "the first label" in root.itertext()
    assert outside(root) == []


def run_picture(name: str) -> str:
    return TimelinePicture(played(name).timeline()).svg()


def count(root: ET.Element, cls: str) -> int:
    return sum(cls in e.get("class", "").split() for e in root.iter())


@pytest.mark.parametrize(
    ("begin", "end", "pixels", "seconds"),
    [
        (0, 10_000, 290, [0, 2, 4, 6, 8, 10]),
        (0, 10_000, 289, [0, 5, 10]),
        (1, 9999, 290, [2, 4, 6, 8]),
        (30_000, 33_000, 290, [30, 31, 32, 33]),
    ],
)
def test_an_axis_has_round_ticks_from_its_begin_to_its_end(begin, end, pixels, seconds):
    ticks = TimeAxis([], end, begin)._build_default_ticks(pixels)
    assert [tick.at for tick in ticks] == [1000 * second for second in seconds]
    assert [tick.words[0].split() for tick in ticks] == [[str(second), "s"] for second in seconds]
