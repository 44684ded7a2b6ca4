"""The load lab in a browser."""

import pytest
from playwright.sync_api import expect

from tests.browser.conftest import ALL_LOOKS, check_access

pytestmark = pytest.mark.slow


@pytest.mark.pages("load.html")
def test_one_switch_ends_the_storm_and_the_address_keeps_the_moment(page):
    page.goto("/load")
    expect(page.locator("#verdict")).to_contain_text("Stuck")
    page.get_by_role("slider", name="Time").fill("100")
    expect(page.get_by_role("slider", name="Time")).to_have_attribute("aria-valuetext", "100 s")
    expect(page.locator("[data-text=useful]").first).to_have_text("0")
    page.get_by_role("switch", name="Retry budget").check()
    expect(page.locator("#verdict")).to_contain_text("Recovers")
    expect(page.locator(".ch-curve.ch-before")).to_have_count(3)
    done = page.locator("[data-text=done]").inner_text()
    page.reload()
    expect(page.locator("[data-text=clock]")).to_have_text("100 s")
    expect(page.locator("[data-text=done]")).to_have_text(done)
    page.get_by_role("button", name="Play").click()
    expect(page.locator("[data-text=clock]")).to_have_text("120 s")
    check_access(page, ALL_LOOKS[:2])


@pytest.mark.weekly
def test_bo_stands_behind_the_burst_and_a_projector_shows_all_three_charts(page):
    page.set_viewport_size({"width": 1280, "height": 720})
    page.goto("/load?preset=noisy")
    expect(page.locator("#verdict .dead")).to_contain_text("Unfair")
    bo, line = (page.locator(f"path[fill='url(#{name})']").bounding_box() for name in ("bo", "new"))
    assert bo["x"] == pytest.approx(line["x"])
    assert 0 < bo["width"] < line["width"] / 4
    last = page.locator(".ch-plot").last.bounding_box()
    assert last["y"] + last["height"] <= 720


@pytest.mark.weekly
@pytest.mark.parametrize("preset", ["storm", "noisy"])
def test_a_phones_first_screen_has_a_whole_chart(page, preset):
    page.set_viewport_size({"width": 390, "height": 720})
    page.goto(f"/load?preset={preset}")
    first = page.locator(".ch-plot").first.bounding_box()
    assert first["y"] + first["height"] <= 720


@pytest.mark.pages("waiting.html")
def test_the_load_lab_works_without_scripts_and_waits_for_a_run(plain, monkeypatch):
    monkeypatch.setattr("webui.serving.background.MAX_WAIT_SECONDS", 0)
    plain.goto("/load?preset=noisy")
    plain.get_by_role("switch", name="Tenants take turns").check()
    plain.get_by_role("button", name="Run").click()
    expect(plain.locator("#verdict")).to_contain_text("tenants take turns")


@pytest.mark.weekly
def test_a_slider_tells_a_screen_reader_its_value_in_seconds(page):
    page.goto("/load")
    outage = page.get_by_role("slider", name="Outage")
    expect(outage).to_have_attribute("aria-valuetext", "10 s")
    outage.fill("0")
    expect(outage).to_have_attribute("aria-valuetext", "0 s")


def test_a_small_laptop_shows_the_dots_and_forced_colors_show_a_switchs_state(page):
    page.set_viewport_size({"width": 1024, "height": 768})
    page.emulate_media(forced_colors="active", reduced_motion="reduce")
    page.goto("/load")
    assert page.locator("path[fill='url(#resting)']").bounding_box()["height"] > 15
    jitter = page.get_by_role("switch", name="Jitter")
    off = jitter.screenshot()
    jitter.evaluate("input => input.checked = true")
    assert jitter.screenshot() != off
