"""The load lab's page: addresses, the ghost, and runs that are computed beside the pages."""

import html
import re
import threading
from dataclasses import replace

import pytest

from jobqueue.simulation.load import PRESETS, simulate
from webui import background, create_app
from webui.load import runs


@pytest.fixture
def lab():
    return create_app().test_client()


def test_the_recorded_presets_are_what_a_run_gives(rewrite):
    fresh = runs.recording()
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
    monkeypatch.setattr(background, "PATIENCE_SECONDS", 120)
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
    monkeypatch.setattr("webui.app.computed", lambda settings: (asked.append(settings), go_on.wait(60), run)[2])
    lab = create_app().test_client()
    monkeypatch.setattr(background, "PATIENCE_SECONDS", 0)
    waiting = [lab.get("/load?preset=steady&arrivals=5") for _ in range(30)]
    assert {(page.status_code, page.headers["Refresh"]) for page in waiting} == {(202, "1")}
    assert lab.get("/scenarios/zombie").status_code == lab.get("/load").status_code == 200
    go_on.set()
    monkeypatch.setattr(background, "PATIENCE_SECONDS", 60)
    assert "Keeps up" in lab.get("/load?preset=steady&arrivals=5").text
    assert asked == [run.settings]
