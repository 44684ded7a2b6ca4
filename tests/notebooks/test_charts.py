"""The lessons' charts are true to scale, keep their words apart at each width, and can be read aloud."""

import re
from xml.etree import ElementTree as ET

import lesson
import pytest

from jobqueue.simulation.load import PRESETS
from webui.load.drawing import render_charts
from webui.load.runs import find_preset_run

ROWS = {"without": [0, 40, 10], "with": [20, 20, 10]}


def parsed(html):
    return ET.fromstring(f"<p>{html}</p>")  # noqa: S314 - our own


def drawn(rows, labels, **options):
    return parsed(lesson.bars(rows, labels, title="Retries", **options).html)


def having(root, look):
    return [element for element in root.iter() if look in element.get("class", "").split()]


def words(root, look, width="ch-wide"):
    return [text.text for group in having(root, width) for text in having(group, look)]


def heights(root):
    return [bar.get("height") for bar in having(root, "ch-column")]


def test_all_rows_have_one_scale_and_0_has_no_bar():
    root = drawn(ROWS, range(3))
    assert heights(root) == ["100%", "25%", "50%", "50%", "25%"]
    assert [text.text for text in having(root, "ch-scale")] == ["0", "20", "40"] * 2


def test_pictures_can_share_a_scale_and_more_still_fits():
    assert heights(drawn({"a": [20]}, [0], full=40)) == ["50%"]
    assert heights(drawn({"a": [80]}, [0], full=40)) == ["100%"]


def test_bars_bear_their_numbers_where_they_fit_and_else_only_the_first_of_the_highest():
    numbers = [0, 45_000, 10_000, 10_000, 10_000, 45_000]
    root = drawn({"a": numbers}, range(6))
    assert words(root, "ch-number") == [str(number) for number in numbers]
    (highest,) = having(having(root, "ch-narrow")[0], "ch-number")
    assert (highest.text, highest.get("x")) == ("45000", "25%")


@pytest.mark.parametrize(("many", "wide", "narrow"), [(3, 1, 1), (30, 2, 5), (100, 5, 10)])
def test_labels_are_thinned_out_evenly_until_they_fit(many, wide, narrow):
    (axis,) = having(drawn({"a": [0] * many}, range(many)), "ch-axis")
    for width, step in (("ch-wide", wide), ("ch-narrow", narrow)):
        assert words(axis, "ch-label", width) == [str(label) for label in range(0, many, step)]


def test_the_picture_lies_within_its_frame():
    for bar in having(drawn({f"row {row}": [5, 60, 0, 61] for row in range(4)}, range(4)), "ch-column"):
        x, y, width, height = (float(bar.get(side).rstrip("%")) for side in ("x", "y", "width", "height"))
        assert 0 <= x < x + width <= 100
        assert y >= 0
        assert y + height == pytest.approx(100)


def test_a_chart_has_no_row_of_zeros():
    root = drawn({"age": [1, 2], "rings": [0, 0]}, "ab")
    assert "none" in root.itertext()
    assert words(root, "ch-number") == ["1", "2"]


def test_the_picture_is_said_in_words():
    shown = lesson.bars(ROWS, range(3), title="Retries", axis="seconds")
    assert [(row.get("role"), row.get("aria-label")) for row in having(parsed(shown.html), "ch-plot")] == [
        ("img", "Retries: without is highest at 1 (seconds), with 40"),
        ("img", "Retries: with is highest at 0 (seconds), with 20"),
    ]
    assert shown.text == "Retries\nwithout  0 40 10\nwith     20 20 10"


@pytest.mark.parametrize("rows", [{}, {"a": []}, {"a": [0, 0]}])
def test_nothing_can_be_drawn(rows):
    assert heights(drawn(rows, range(len(rows.get("a", ()))))) == []


def test_each_bar_needs_a_label():
    with pytest.raises(ValueError, match="each row needs 2 numbers"):
        lesson.bars({"a": [1, 2, 3]}, range(2), title="Retries")


def test_names_are_shown_and_never_run():
    html = lesson.bars({"<x>": [1], "<y>": [1]}, ["<u>"], title="<s>", axis="<q>", says="<z>").html
    assert not re.search(r"<[xyusqz]>", html)


def test_a_lesson_draws_the_load_labs_own_curves():
    def paths(html):
        return [curve.get("d") for curve in having(parsed(html), "ch-curve")]

    storm = find_preset_run(PRESETS["storm"].settings)
    lab = render_charts(storm, None, 0)
    assert paths(lesson.load_chart(storm).html) == paths(lab["work"] + lab["backlog"])
    assert len(paths(lab["backlog"])[0].split()) == 121
