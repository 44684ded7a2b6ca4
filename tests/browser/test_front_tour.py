"""The front page's tour in a browser: each held picture is whole, in sight and accessible."""

import pytest
from playwright.sync_api import expect

from tests.browser.conftest import ALL_LOOKS, check_access, is_uncovered
from tests.browser.page_steps import FAULTS, open_after

pytestmark = pytest.mark.slow

STEP = "htmx.ajax('POST', '/play/moves', { source: '#world', values: { move: 'step' } })"


def held_pictures(page, address):
    """Press what stands out until the tour ends. Yield at each harm and at each comparison."""
    page.emulate_media(reduced_motion="reduce")
    # Only steps move the clock, so a slow machine sees the same pictures.
    page.add_init_script("window.setInterval = () => 0")
    page.goto(address)
    caption, nudged = page.get_by_role("status"), page.locator(".nudge:not(#pause)")
    for _ in range(150):
        if "six ways" in caption.inner_text():
            return
        if page.locator(".held").count():
            yield page.locator("#scene").get_attribute("class")
        if nudged.count():
            before = caption.text_content()
            nudged.click()
            expect(caption).not_to_have_text(before)
        else:
            page.evaluate(STEP)
    pytest.fail(f"the tour ends at {caption.inner_text()}")


def is_caption_clear_of_scene(page):
    scene, caption = page.locator("#scene").bounding_box(), page.locator("#caption").bounding_box()
    upper, lower = sorted([scene, caption], key=lambda box: box["y"])
    return caption["x"] >= scene["x"] + scene["width"] - 1 or upper["y"] + upper["height"] <= lower["y"] + 1


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("address", "width", "height"), [("", 1366, 650), ("", 1024, 650), ("", 390, 664), ("play", 900, 1240)]
)
def test_each_held_picture_and_its_caption_are_wholly_in_sight(new_context, site, address, width, height):
    page = new_context().new_page()
    page.set_viewport_size({"width": width, "height": height})
    comparisons = []
    for picture in held_pictures(page, f"{site}/{address}"):
        for part in ("#scene", "#caption"):
            expect(page.locator(part)).to_be_in_viewport(ratio=0.99)
        assert is_caption_clear_of_scene(page), picture
        comparisons.append(page.locator("#comparison").count())
    assert comparisons == [0, 1] * 6

    expect(page.locator("#build")).to_be_in_viewport(ratio=0.99)
    if not address:
        check_access(page, [("light", width), ("dark", width)])
        page.set_viewport_size({"width": width, "height": height})
        page.locator("#build").click()
        page.wait_for_url("**/lessons/start_here")


@pytest.mark.weekly
def test_no_held_picture_has_an_overlap_or_a_barrier(new_context, site):
    page = new_context().new_page()
    faults = []
    for picture in held_pictures(page, site):
        for width in (320, 390, 680, 1023, 1024, 1366):
            page.set_viewport_size({"width": width, "height": 768})
            faults += [f"{picture}, {width}: {fault}" for fault in page.evaluate(FAULTS)]
        check_access(page, ALL_LOOKS[:2])
    assert not faults, "\n".join(faults)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("size", [(1300, 560), (1040, 530), (950, 510)])
def test_in_a_low_window_the_caption_covers_nothing(page, site, size):
    page.set_viewport_size({"width": size[0], "height": size[1]})
    open_after(page, site, "freeze A, 7")
    assert is_caption_clear_of_scene(page)
    assert is_uncovered(page, "#news")
    assert page.evaluate(FAULTS) == []


@pytest.mark.parametrize("card", ["crash", "poison"])
def test_on_a_phone_a_trials_drawer_covers_nothing(new_context, site, card):
    page = new_context().new_page()
    page.add_init_script("window.setInterval = () => 0")
    page.set_viewport_size({"width": 390, "height": 664})
    open_after(page, site, f"next {card}")
    page.locator(".nudge:not(#pause)").click()
    expect(page.locator("#drawer")).to_be_attached()
    assert is_caption_clear_of_scene(page)
    assert [count for count in ("pending", "done") if not is_uncovered(page, f"[data-count={count}]")] == []

    page.locator("#worker-B .hand .chip").click()
    expect(page.locator("#drawer")).to_be_in_viewport(ratio=0.99)


def test_a_click_on_the_job_in_a_workers_hand_follows_it(page, site):
    open_after(page, site, "pause")
    page.locator("#worker-A .hand .chip").click()
    expect(page.locator("#standing")).to_contain_text("Worker A is running")


def test_the_pages_own_ticks_are_held_too(page, site):
    page.goto(site)
    page.locator("#crash-A").click()
    expect(page.locator("#scene.held")).to_be_visible()


def test_a_double_click_on_the_clocks_step_counts_twice_in_a_trial(new_context, site):
    page = new_context().new_page()  # the script would stay in the page that other tests share
    page.add_init_script("window.setInterval = () => 0")
    page.goto(site)
    page.locator("#freeze-A").click()
    page.get_by_role("button", name="+3 s").dblclick()
    expect(page.locator("time")).to_have_text("0:31")


def test_with_reduced_motion_the_page_waits_for_a_press(page, site):
    page.emulate_media(reduced_motion="reduce")
    page.goto(site)
    expect(page.locator("#pause")).to_have_text("Play")
    expect(page.locator("time")).to_have_text("0:25")
    page.locator("#pause").click()
    expect(page.locator("time")).to_have_text("0:26")


@pytest.mark.weekly
@pytest.mark.parametrize("size", [(390, 664), (950, 510), (844, 390)])
def test_in_a_small_window_a_card_scrolls_to_each_button_that_the_caption_asks_for(page, site, size):
    page.set_viewport_size({"width": size[0], "height": size[1]})
    page.goto(site)
    page.locator("#try-zombie").click()
    for move in ("freeze A", "wake A"):
        button = f'.nudge[value="{move}"]'
        expect(page.locator(button)).to_be_in_viewport(ratio=0.99)
        assert is_uncovered(page, button)
        page.locator(button).click()
    expect(page.locator(".worker.lit .face")).to_be_in_viewport(ratio=0.99)
