"""The board for everybody: without scripts, on a phone, in both themes, in JupyterLab; axe finds nothing."""

from __future__ import annotations

import re
from importlib import import_module
from inspect import getmembers, isfunction
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import Page, Route, expect

from exercises.stories import SCENARIOS
from tests.browser.conftest import ALL_LOOKS, check_access, list_page_templates, served, tinker, visit
from tests.patience import until
from tests.stored.samples import SIMULATIONS

if TYPE_CHECKING:
    from collections.abc import Callable

    from playwright.sync_api import BrowserContext

pytestmark = pytest.mark.slow

PAGES = {
    "front": "/",
    "course": "/course",
    "manual": "/manual/README",
    "manual with a diagram": "/manual/docs/rules",
    "stories": "/stories",
    "load lab": "/load?preset=noisy",
    "code": "/code/jobqueue/clock.py#L10",
    "lesson": "/lessons/leases_and_expiry",
    "exercise": "/exercises/dead_letters_and_redrive",
    "missions": "/missions",
    "own mission": SIMULATIONS["missions"]["from the form"]["search"],
    "mission": "/missions/two_holders?made=a-polls.10-s-pass.b-polls",
    "mission won": "/missions/zombie?made=a-polls.10-s-pass.a-reports-success",
    "problem": "/b/1-gone",
    "empty": "/scenarios/life_of_a_job",
    "refusal": "/scenarios/zombie?position=10",
    "dead letter": "/scenarios/crash_loop?position=14",
    "answer": "/scenarios/zombie?position=19&guess=1",
    "twins": "/scenarios/retry_storm?position=55",
    "presenter": "/scenarios/zombie?position=10&present=1",
    "share": "/scenarios/zombie?position=10&drawer=share",
    "bands": "/scenarios/hhhnnl?position=12",
    "flawed": "/scenarios/flawed_by_id?position=10",
    "six workers": "/scenarios/jitter?position=14",
    "log": "/scenarios/zombie?position=10&drawer=log",
    "guarantees": "/scenarios/flawed_by_id?position=10&drawer=lamps",
    "rules": "/scenarios/flawed_by_id?position=10&drawer=rules",
    "settings": "/scenarios/zombie?drawer=settings",
    "job": "/scenarios/zombie?position=10&drawer=job-J1",
}


@pytest.fixture
def expected(complaints: list[str]):
    """Let a page answer 400 without that being a complaint."""
    yield
    complaints[:] = [text for text in complaints if "400" not in text]


@pytest.mark.long
@pytest.mark.parametrize("name", PAGES)
@pytest.mark.usefixtures("expected")
def test_axe_finds_nothing(page: Page, site: str, name: str) -> None:
    """No violation of any rule, in both themes, on a desk and on a phone; the stories check one look."""
    for theme, width in ALL_LOOKS:
        page.emulate_media(color_scheme=theme, reduced_motion="reduce")
        page.set_viewport_size({"width": width, "height": 844})
        page.goto(f"{site}{PAGES[name]}")
        if re.match("/(scenarios|missions)/", PAGES[name]):
            page.wait_for_selector("#stage.set")
        if "search=" in PAGES[name]:  # until it has found something, the page loads itself anew
            page.get_by_text("The promise can be broken in").wait_for()
        check_access(page, [(theme, width)])


def test_every_page_has_a_story() -> None:
    """Each template that is a whole page is in the `pages` mark of a test that `make check-commit` runs."""
    covered = set[str]()
    for path in Path(__file__).parent.glob("test_*.py"):
        module = import_module(f"tests.browser.{path.stem}")
        for _, test in getmembers(module, isfunction):
            marks = {mark.name: mark.args for mark in getattr(test, "pytestmark", ())}
            if "long" not in marks:
                covered.update(marks.get("pages", ()))
    assert covered == list_page_templates()


@pytest.mark.pages("missions/list.html")
def test_the_list_of_missions_leads_to_a_mission(page: Page, site: str) -> None:
    page.goto(f"{site}/missions")
    page.locator("main a[href$='/missions/zombie']").first.click()
    expect(page).to_have_url(f"{site}/missions/zombie")


@pytest.mark.pages("gallery.html", "board.html", "code.html", "lesson.html", "exercise.html")
def test_a_reader_goes_from_a_story_to_its_code_lesson_and_exercise(page: Page, site: str) -> None:
    """Each page leads on to the next, and axe finds nothing on the way."""
    page.goto(f"{site}/stories")
    check_access(page)
    page.locator("a[href$='/flawed_by_id']").click()
    page.wait_for_selector("#stage.set [data-worker]")
    page.keyboard.press("End")
    check_access(page)
    page.get_by_role("button", name="Tinker").click()
    expect(page.locator("#lamps")).to_contain_text("broken")
    page.keyboard.press("ArrowLeft")  # the answer's picture has taken the stage's place
    page.locator("#scene-0 [data-job='J1']").first.click()
    page.locator("#card [data-open='job-J1']").click()
    expect(page.locator("#drawer")).to_contain_text("J1")
    check_access(page)
    page.keyboard.press("Escape")
    page.get_by_role("link", name="Rules of this queue").click()
    page.get_by_text("The wrong line").click()
    page.get_by_role("link", name="tokens.py").click()
    page.locator("dialog.function a").click()
    expect(page.locator(":target")).to_contain_text("def check_token")
    expect(page.locator(":target")).to_be_in_viewport()
    check_access(page)
    page.get_by_role("button", name="More").click()
    page.get_by_role("link", name="Stories").click()
    page.locator("a[href$='/late_poll']").first.click()
    page.wait_for_selector("#stage.set [data-worker]")
    page.get_by_role("link", name="About this story").click()
    page.get_by_role("link", name="Exercise: Build your own queue").click()
    expect(page.locator("main")).to_contain_text("jobkit build your_own_queue")
    check_access(page)
    page.get_by_role("button", name="More").click()
    page.get_by_role("link", name="Stories").click()
    page.locator("a[href$='/late_poll']").first.click()
    page.get_by_role("link", name="About this story").click()
    page.get_by_role("link", name="Lesson: Leases and expiry").click()
    expect(page.locator("main")).to_contain_text("open it in Jupyter")
    check_access(page)
    page.locator("main a[href$='/heartbeats']").first.click()
    expect(page.locator("h1")).to_contain_text(re.compile("heartbeat", re.IGNORECASE))


@pytest.mark.pages("board.html", "open.html", "problem.html")
@pytest.mark.usefixtures("expected")
def test_a_changed_story_is_saved_and_opened_again(page: Page, site: str, tmp_path: Path) -> None:
    """A wrong file leads to a page that says so and offers a way on; the right one brings the board back."""
    saved = tmp_path / "board.json"
    tinker(page, f"{site}/scenarios/zombie?position=1")
    page.get_by_role("link", name="Submit a job").click()
    page.get_by_label("Type", exact=True).fill("fax")
    page.get_by_role("button", name="Submit", exact=True).click()
    page.wait_for_url("**/b/**")
    page.get_by_role("link", name="Share").click()
    with page.expect_download() as download:
        page.get_by_role("link", name="as a file").click()
    download.value.save_as(saved)
    page.goto(f"{site}/open")
    page.get_by_label("File").set_input_files(__file__)
    page.get_by_role("button", name="Open the simulation").click()
    expect(page.locator("h1")).to_have_text("This does not open a simulation")
    check_access(page)
    page.get_by_role("link", name="All stories").click()
    page.get_by_role("link", name="open a saved simulation").click()
    page.get_by_label("File").set_input_files(saved)
    page.get_by_role("button", name="Open the simulation").click()
    page.wait_for_selector("#stage.set [data-worker]")
    expect(page.locator("#narrator .sentence")).to_contain_text("(fax)")


@pytest.mark.weekly
def test_an_open_card_stays_true_while_the_story_goes_on(page: Page, site: str) -> None:
    """And it opens beside its worker, even if the stage is drawn anew while the card loads."""
    visit(page, f"{site}/scenarios/zombie?position=1")
    card, worker = page.locator("#card"), page.locator("#scene-0 [data-worker='A']")
    held = list[Route]()
    page.route("**/workers/*", lambda route: held.append(route))  # noqa: PLW0108 - it is given a name
    worker.click()
    until(lambda: page.title() and held)
    page.set_viewport_size({"width": 1200, "height": 760})
    held[0].continue_()
    page.unroute("**/workers/*")
    expect(card).to_contain_text("This worker is polling for a job.")
    shown, place = card.bounding_box(), worker.bounding_box()
    assert shown is not None
    assert place is not None
    assert abs(shown["x"] - place["x"]) < 200
    page.locator("#play").click()
    expect(card).to_contain_text("This worker is working on J1")
    expect(card).to_contain_text("This worker is frozen.")


@pytest.mark.weekly
def test_the_end_of_a_story_leads_to_the_next_one(page: Page, site: str) -> None:
    """Before the end there is no such button."""
    visit(page, f"{site}/scenarios/late_poll")
    expect(page.locator("#following")).to_be_hidden()
    page.keyboard.press("End")
    page.locator("#following").click()
    expect(page.locator("h1")).to_have_text(SCENARIOS["heartbeat"].title)


@pytest.mark.weekly
def test_a_lease_keeps_its_end_when_the_next_one_expires(page: Page, site: str) -> None:
    """On the timeline: the first at its own instant, of which the queue learned late, the second at another."""
    page.goto(f"{site}/missions")
    bars = page.evaluate("""async () => {
      const { barsOf } = await import('/static/js/stage/bars.js');
      const steps = [[0, { kind: 'lease', worker: 'A', until: 10 }],
        [12, { kind: 'expire', worker: 'A', at: 10 }],
        [12, { kind: 'lease', worker: 'B', until: 22 }], [22, { kind: 'expire', worker: 'B' }]];
      const recorded = steps.map(([at, move]) => ({ at, runs: [{ moves: [{ job: 'J1', ...move }] }] }));
      return barsOf({ workers: ['A', 'B'], steps: recorded }, 0).map((bar) => bar.expired);
    }""")
    assert bars == [10, 22]


@pytest.mark.weekly
def test_two_tabs_of_a_board_miss_nothing(page: Page, site: str) -> None:
    """Each shows where it is itself: steps in one don't make the other one skip what it hasn't shown."""
    other = page.context.new_page()
    for tab in (page, other):
        visit(tab, f"{site}/scenarios/zombie?position=3")
    for position in (4, 5, 6):
        other.keyboard.press(".")
        expect(other.locator("#stage")).to_have_attribute("data-position", str(position))
    expect(page.locator("#stage")).to_have_attribute("data-position", "3")
    page.keyboard.press("ArrowRight")
    expect(page.locator("#narrator .sentence")).to_contain_text("A freezes")


@pytest.mark.weekly
def test_the_chosen_theme_is_remembered(new_context: Callable[..., BrowserContext], site: str) -> None:
    """On the next page and after the next visit."""
    page = new_context().new_page()
    page.emulate_media(color_scheme="light")
    tinker(page, f"{site}/scenarios/zombie")
    page.get_by_role("button", name="More").click()
    page.locator("#theme").click()
    page.goto(site)
    assert page.evaluate("() => document.documentElement.dataset.theme") == "dark"


@pytest.mark.weekly
def test_the_board_is_whole_without_scripts(plain: Page, site: str) -> None:
    """Step, back, moments, drawers, a crash: links and forms, and each job and worker with its state."""
    plain.goto(f"{site}/scenarios/zombie")
    plain.get_by_role("link", name="B's report, 1 invoice").click()
    plain.get_by_role("link", name="Step", exact=True).click()
    expect(plain.locator("[data-worker='A']")).to_have_attribute("data-state", "frozen")
    expect(plain.locator("[data-job='J1']")).to_have_attribute("data-state", "running")
    plain.get_by_role("link", name="the customer gets it twice").click()
    plain.get_by_role("link", name="Next", exact=True).click()
    expect(plain.locator("[data-card=answer] .verdict:visible")).to_contain_text("Not quite.")
    plain.get_by_role("link", name="A wakes up, sends the invoice").click()
    expect(plain.locator("#narrator")).to_contain_text("The queue rejects the report")
    plain.get_by_role("link", name="Step back").click()
    expect(plain.locator("[data-worker='A']")).to_have_attribute("data-state", "zombie")
    plain.get_by_role("link", name="J1").first.click()
    plain.get_by_role("button", name="Make it fail").click()
    expect(plain.locator("#narrator")).to_contain_text("failed")
    plain.get_by_role("link", name="Submit a job").click()
    plain.get_by_label("Type", exact=True).fill("fax")
    plain.get_by_role("button", name="Submit").click()
    expect(plain.locator("#narrator")).to_contain_text("(fax)")
    plain.locator("button:visible").click()  # only More is left, which needs no script
    expect(plain.get_by_role("link", name="Load lab")).to_be_visible()


@pytest.mark.weekly
def test_a_board_behind_a_proxy_plays(page: Page) -> None:
    """Every request stays below the prefix, also those that scripts make."""
    asked: list[str] = []
    page.on("request", lambda request: asked.append(urlsplit(request.url).path))
    with served({"PREFIX": "/user/ada/jobkit"}) as site:
        page.goto(f"{site}/user/ada/jobkit/")
        page.get_by_role("button", name="Freeze").first.click()
        page.get_by_text("Now wake A").wait_for()
        page.get_by_role("button", name="More").click()
        page.get_by_role("link", name="Stories").click()
        page.locator("main a[href$='/zombie']").click()
        page.wait_for_selector("#stage.set [data-worker]")
        page.locator("[data-worker='B']").click()
        page.get_by_role("button", name="Crash").click()
        expect(page.locator("[data-worker='B']")).to_have_attribute("data-state", "crashed")
    assert len(asked) > 10
    assert [path for path in asked if not path.startswith("/user/ada/jobkit/")] == []
