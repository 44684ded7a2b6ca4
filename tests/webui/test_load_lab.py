"""The load lab's page: addresses, the ghost, and runs that are computed beside the pages."""

import html
import re
import threading
from dataclasses import replace

import pytest

from jobqueue.simulation.load import PRESETS, simulate
from webui import create_app
from webui.load import drawing, runs
from webui.load.controls import CONTROLS
from webui.serving import background

pytestmark = pytest.mark.slow


@pytest.fixture
def lab():
    return create_app().test_client()


def test_the_recorded_presets_are_what_a_run_gives(rewrite):
    fresh = runs.generate_presets_json()
    if rewrite:
        runs.RECORDED.write_text(fresh, encoding="utf-8")
    assert runs.RECORDED.read_text(encoding="utf-8") == fresh, "run this test with --rewrite"


@pytest.mark.parametrize("preset", PRESETS)
def test_a_preset_needs_no_computing(lab, monkeypatch, preset):
    monkeypatch.setattr(background, "Thread", None)
    page = lab.get(f"/load?preset={preset}")
    assert page.status_code == 200
    assert html.escape(PRESETS[preset].question) in page.text


def test_a_change_keeps_the_run_before_as_a_ghost_and_swap_turns_them_round(lab, monkeypatch):
    monkeypatch.setattr(background, "MAX_WAIT_SECONDS", 120)
    cured = lab.get("/load?preset=storm&budget=1&before=preset%3Dstorm").text
    assert "Recovers" in cured
    assert "retry budget off" in cured
    swapped = lab.get("/load" + html.unescape(re.search(r'href="([^"]+)">Swap', cured)[1])).text
    assert "Stuck" in swapped
    assert "retry budget on" in swapped


@pytest.mark.parametrize(
    ("query", "status", "words"),
    [
        ("workers=201", 422, "up to 200"),
        ("work_millis=123", 422, "100, 150 and so on"),
        ("budget=<b>", 422, "&lt;b&gt;"),
        ("before=arrivals%3D1e9", 422, "arrivals"),
        ("preset=calm", 404, "steady, burst"),
    ],
)
def test_an_address_out_of_bounds_says_what_is_allowed(lab, query, status, words):
    page = lab.get(f"/load?{query}")
    assert (page.status_code, words in page.text) == (status, True)


def test_a_class_shares_one_computation_and_other_pages_go_on_meanwhile(monkeypatch):
    asked, go_on = [], threading.Event()
    run = simulate(replace(PRESETS["steady"].settings, arrivals=5))
    monkeypatch.setattr(
        "webui.app.simulate_in_subprocess", lambda settings: (asked.append(settings), go_on.wait(60), run)[2]
    )
    lab = create_app().test_client()
    monkeypatch.setattr(background, "MAX_WAIT_SECONDS", 0)
    waiting = [lab.get("/load?preset=steady&arrivals=5") for _ in range(30)]
    assert {(page.status_code, page.headers["Refresh"]) for page in waiting} == {(202, "1")}
    assert lab.get("/scenarios/zombie").status_code == lab.get("/load").status_code == 200
    go_on.set()
    monkeypatch.setattr(background, "MAX_WAIT_SECONDS", 60)
    assert "Keeps up" in lab.get("/load?preset=steady&arrivals=5").text
    assert asked == [run.settings]


def test_the_bank_is_down_from_the_outages_first_second_up_to_its_end():
    frames = drawing.build_frames(runs.find_preset_run(PRESETS["storm"].settings))
    assert [second for second, frame in enumerate(frames) if frame["bank"] == "is down"] == [*range(20, 30)]


@pytest.mark.parametrize(("preset", "curve"), [("storm", "wasted"), ("outage", "good")])
def test_the_run_before_shows_all_attempts_if_it_was_stuck_and_else_the_useful_ones(preset, curve):
    run = runs.find_preset_run(PRESETS[preset].settings)
    paths = dict(re.findall(r'ch-curve ch-(\w+)" d="([^"]+)"', drawing.render_charts(run, run, 0)["work"]))
    assert paths["before"] == paths[curve]
    assert paths["good"] != paths["wasted"]


def test_a_control_shows_milliseconds_as_seconds():
    shown = {control.name: control.format_value(PRESETS["storm"].settings) for control in CONTROLS}
    assert (shown["work_millis"], shown["arrivals"], shown["jitter"]) == ("0.4 s", "30/s", "off")


def test_the_picture_has_the_headings_and_states_of_all_pictures(lab):
    page = lab.get("/load").text
    assert re.findall(r'class="side">(.*?)<', page) == ["What the queue knows", "What really happens"]
    assert re.findall(r'class="count.*?</b> (\w+)', page) == ["pending", "running", "dead", "done"]
