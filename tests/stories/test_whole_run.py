"""A story's last picture marks the story's answer, where the run has it."""

import re
from itertools import pairwise
from xml.etree import ElementTree as ET

import pytest

from exercises.stories import GUIDES
from exercises.stories.measures import Between, When, Which
from jobqueue.display.timelines.canvas import Canvas
from jobqueue.display.timelines.labels import labels_of
from jobqueue.display.timelines.rows import FAILED, LANE, Flag, Lane, Line, Pin, Row, Span, width_of
from jobqueue.display.timelines.time_axis import WIDTHS, TimeAxis
from tests.simulation.worlds import TOLD
from webui.stories.animation.placed_captions import original_run, placed_guide_of
from webui.stories.animation.whole_run import runs_of

pytestmark = pytest.mark.slow

TIMES = "\N{MULTIPLICATION SIGN}"
SVG = "{http://www.w3.org/2000/svg}"
FIRST_LINE = {"26", "32.0"}  # the heights of the words below a sign, and below an enlarged one
ANSWERS = {
    "life_of_a_job": ["J3 is done first"],
    "redrive": ["token J1:4"],
    "late_poll": ["ready at 6 s"],
    "zombie_lease_40_s": ["1 invoice"],
    "crash_loop": ["3 crashes"],
    "jitter": ["2 at a time", "6 at a time"],
    "retry_storm": ["the last new payment waits 7.5 s", "the last new payment waits 3.5 s"],
    "long_jobs": ["2 thumbnails done", "40 thumbnails done"],
    "long_jobs_film_1_s": ["all done at 2.4 s"] * 2,
    "flawed_check_then_act": ["3 emails", "2 emails"],
    "flawed_jitter": ["J5 waits 14.4 s", "J5 waits 6.4 s"],
    "fair_neighbours": ["acme is done 2 s later", ""],
}


def first_row(name):
    return runs_of(name)[0]


def parsed(row, width):
    return ET.fromstring(TimeAxis([row]).svg(row, "", width, standalone=False))  # noqa: S314 - our own


def written(row, width):
    return [text.text for text in parsed(row, width).iter(f"{SVG}text")]


def placed_texts(row, width):
    """Yield each text that belongs to a pin, with the pixel of its middle."""
    _, plot = parsed(row, width).iterfind(".//*[@class='tl-plot']")
    for pin in plot.iterfind(f"{SVG}svg[@x]"):
        origin = float(pin.get("x").removesuffix("%")) / 100 * float(plot.get("width"))
        yield from ((origin + float(text.get("x")), text) for text in pin.iterfind(f"{SVG}text"))


@pytest.mark.sampled(23)
@pytest.mark.parametrize("is_alone", [True, False])
@pytest.mark.parametrize("name", [name for name in TOLD if not isinstance(TOLD[name].answer.number, Which)])
def test_the_mark_is_the_answer(name, is_alone):
    knob, measure, number = TOLD[name].knob, TOLD[name].answer.number, placed_guide_of(name).number
    run = runs_of(name, 1 if is_alone or not knob else len(knob.stops))[0]
    row, value = run.row, measure.of(original_run(name))
    assert re.search(rf"(?<![\d.]){number}(?!\d)", run.words)
    if isinstance(measure, When | Between):
        flag = row.flags[0]
        assert (flag.start if isinstance(measure, When) else flag.end - flag.start) == value
        assert all({run.words, number} & set(written(row, width)) for width in WIDTHS)
        return
    pins = sorted((pin for lane in row.lanes for pin in lane.pins), key=lambda pin: (pin.at, pin.number))
    discs = [pin.number for pin in pins if pin.number]
    tags = [pin for pin in pins if pin.look == "mark" and pin.sign.startswith("J")]
    bars = [span for lane in row.lanes for span in lane.spans if span.look == "mark"]
    piles = [pin.pile for pin in pins if pin.look == "mark" and pin.pile]
    assert len(discs) + len(tags) + len(bars) + sum(piles) == value
    badges = [int(pin.sign[1:]) for pin in pins if pin.look == "mark" and pin.sign.startswith(TIMES)]
    assert not badges or sum(badges) + sum(piles) == value
    assert discs == list(range(1, len(discs) + 1))
    assert not discs or all(number in written(row, width) for width in WIDTHS)


@pytest.mark.parametrize("name", ANSWERS)
def test_a_twin_is_measured_in_its_own_run(name):
    assert [run.words for run in runs_of(name)] == ANSWERS[name]


def test_a_question_about_a_token_shows_the_tokens():
    row = first_row("redrive").row
    assert {"J1:1", "J1:2", "J1:3", "J1:4", "an operator redrives it"} <= set(written(row, 940))
    assert [pin.sign for pin in row.lanes[0].pins if pin.look == "mark"] == ["J1:4"]


@pytest.mark.parametrize(
    ("name", "places"),
    [
        ("life_of_a_job", {"invoice J3": 1, "email J2": 2, "email J1": 3}),
        ("life_of_a_job_priority_0", {"email J2": 1, "invoice J3": 2, "email J1": 3}),
    ],
)
def test_a_question_about_an_order_numbers_the_jobs_as_they_finish(name, places):
    assert {lane.name[0]: lane.pins[-1].number for lane in first_row(name).row.lanes} == places


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("life_of_a_job", {"email J1", "email J2", "invoice J3"}),
        ("zombie", {"rejected", "accepted"}),
        ("effect_then_crash", {"A sends the email", "A crashes"}),
        ("lost_acknowledgement", {"A charges the card", "is lost"}),
        ("retry_storm", {"10 old", "8 new", "payments"}),
        ("hhhnnl", {"high:", "normal:", "low: reports"}),
    ],
)
def test_a_phone_keeps_the_words_that_are_the_answer(name, words):
    shown = " ".join(written(first_row(name).row, WIDTHS[1]))
    assert [phrase for phrase in words if phrase not in shown] == []


def test_the_storm_shows_every_failure():
    pins = [pin for lane in first_row("retry_storm").row.lanes for pin in lane.pins]
    assert sum(pin.sign == FAILED for pin in pins) == 18


def test_thumbnails_too_short_to_draw_are_piles():
    piles = [
        [(pin.pile, pin.look) for lane in run.row.lanes for pin in lane.pins] for run in runs_of("long_jobs")
    ]
    assert piles == [[(1, "mark"), (1, "mark"), (38, "run")], [(30, "mark"), (10, "mark")]]


def test_a_pile_stands_in_place_of_its_bars():
    _, thumbnails = first_row("long_jobs").row.lanes
    assert {span.look for span in thumbnails.spans} == {"ready"}


@pytest.mark.parametrize("width", WIDTHS)
@pytest.mark.parametrize("name", ["effect_then_crash", "lost_acknowledgement", "zombie"])
def test_the_words_of_neighbouring_signs_stay_apart(name, width):
    texts = placed_texts(first_row(name).row, width)
    below_signs = sorted((middle, width_of(text.text)) for middle, text in texts if text.get("y") in FIRST_LINE)
    gaps = [right - left - (first + second) / 2 for (left, first), (right, second) in pairwise(below_signs)]
    assert min(gaps) >= 13  # 14, less a pixel of rounding


def test_a_cross_is_centred_on_a_bar_that_is_narrower_than_it():
    row = Row([Lane(spans=[Span("run", 1000, 1100)], pins=[Pin(1100, "dead", FAILED, side=-1, is_minor=True)])])
    (cross,) = labels_of(Canvas(row, lambda at: at / 10_000, gutter=20, width=300))
    assert 'x="10.5%"' in cross


def test_numbers_that_touch_give_way_to_both_sides():
    discs = [Pin(at, "mark", number=number) for number, at in enumerate([4000, 4500, 5000], 1)]
    labels = labels_of(Canvas(Row([Lane(pins=discs)]), lambda at: at / 10_000, gutter=20, width=300))
    shifts = {text.text: int(text.get("x")) for label in labels for text in ET.fromstring(label).iter("text")}  # noqa: S314 - our own
    assert shifts == {"1": -5, "2": 0, "3": 5}


def test_a_bracket_ends_at_the_wait_that_it_measures():
    row = Row([Lane(spans=[Span("marked", 0, 1000)]), Lane()], flags=[Flag(0, 1000, ("1 s",))])
    sides = [line for line in parsed(row, 940).iter(f"{SVG}line") if line.get("class") == "tl-rule tl-mark"]
    assert [float(side.get("y2")) for side in sides] == [row.top + LANE / 2] * 2


def test_a_tenant_waits_on_its_lane_until_its_job_starts():
    _, bo = first_row("noisy_neighbour").row.lanes
    assert [(span.start, span.end) for span in bo.spans if span.look == "ready"] == [(1500, 12_000)]


def test_a_lease_that_outlasts_a_freeze_shows_its_margin():
    spare = first_row("zombie_lease_40_s").row.lanes[0].spans[-1]
    assert (spare.look, spare.start, spare.end) == ("ahead", 35_000, 40_000)


@pytest.mark.parametrize("name", GUIDES)
def test_every_wrong_guess_has_its_label_at_every_width(name):
    row = first_row(name).row
    guesses = [line for line in row.lines if line.guess is not None]
    for width in WIDTHS:
        assert sum(words.startswith("your guess") for words in written(row, width)) == len(guesses)


def test_each_effect_says_what_became_of_its_report():
    said = " ".join(written(first_row("zombie").row, WIDTHS[-1]))
    assert "A's report rejected" in said
    assert "A sends it;" in said
    assert "B's report accepted" in said
    assert "A's report is lost" in written(first_row("lost_acknowledgement").row, WIDTHS[-1])


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("heartbeat", "A's lease expires at 8 s"),
        ("deadline", "its retry would start after the deadline"),
        ("retry_storm", "the first: 4.5 s"),
        ("retry_storm", "the bank is down: attempts that end before 10 s fail"),
        ("backoff", "the bank is down"),
    ],
)
def test_a_picture_explains_what_would_look_wrong(name, words):
    assert written(first_row(name).row, WIDTHS[-1]).count(words) == 1


def test_two_brackets_each_keep_their_number_on_a_phone():
    assert {"the first: 4.5 s", "7.5 s"} <= set(written(first_row("retry_storm").row, WIDTHS[0]))


@pytest.mark.parametrize("stops", [1, 3])
@pytest.mark.parametrize("width", WIDTHS)
def test_each_failure_has_its_disc(width, stops):
    (run,) = runs_of("backoff_cap_1_s", stops)
    assert set("12345678") <= set(written(run.row, width))


def test_words_in_an_outage_are_outlined_in_its_tint():
    waits = [Span("ready", 0, 1000, ("during",)), Span("ready", 1000, 2000, ("after",))]
    row = Row([Lane(spans=waits)], outages=[Span("down", 0, 1000)])
    texts = parsed(row, 940).iter(f"{SVG}text")
    assert [text.text for text in texts if "tl-tinted" in text.get("class")] == ["during"]


def test_a_deadline_does_not_strike_through_the_words_of_a_bar():
    row = Row([Lane(spans=[Span("run", 0, 1000, ("A's lease",))])], lines=[Line(500)])
    (words,) = labels_of(Canvas(row, lambda at: at / 1000, gutter=20, width=300))
    middle = float(ET.fromstring(words).get("x").removesuffix("%")) * 3  # noqa: S314 - our own
    assert abs(middle - 150) > width_of("A's lease") / 2


def test_the_line_of_an_overlap_meets_only_the_counted_attempts():
    row = first_row("jitter").row
    (line,) = row.lines
    met = [span.look for lane in row.lanes for span in lane.spans if span.start <= line.at <= span.end]
    assert met.count("run") == met.count("mark") == 2


def test_every_story_has_words_for_its_mark():
    assert [name for name, guide in GUIDES.items() if "{}" not in guide.answer.mark] == []


@pytest.mark.parametrize("name", TOLD)
def test_an_effect_is_drawn_as_harm_exactly_if_it_is_a_duplicate(name):
    for run in runs_of(name):
        pins = [
            pin for pin in run.row.lanes[-1].pins if pin.sign.startswith("icon-") and pin.sign != "icon-lost"
        ]
        jobs = [pin.effect.job_id for pin in pins]
        assert [pin.look == "dead" for pin in pins] == [job in jobs[:index] for index, job in enumerate(jobs)]


def test_a_lull_leaves_its_room_to_the_answer_and_the_axis_says_so():
    row = first_row("late_poll").row
    axis = TimeAxis([row], shortens_lull=True)
    flag_at = float(re.search(r'tl-line tl-mark" x1="([\d.]+)%', axis.row_html(row))[1])
    assert 33 < flag_at < 50
    ticks = set(re.findall(r">([^<]+)</text>", axis.axis_html().replace("\xa0", " ")))
    assert {"6 s", "… not to scale …", "60 s"} <= ticks
    assert "30 s" not in ticks


@pytest.mark.parametrize("name", ["zombie", "backoff", "starvation"])
def test_a_long_lease_a_backoff_and_a_measured_wait_stay_to_scale(name):
    row = first_row(name).row
    assert TimeAxis([row], shortens_lull=True).row_html(row) == TimeAxis([row]).row_html(row)
