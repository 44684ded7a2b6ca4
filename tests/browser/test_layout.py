"""How pages are laid out: in every window all of a board is seen, and nothing lies on anything else."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from playwright.sync_api import expect

from exercises.missions import MISSIONS
from exercises.missions.mission import codes_of
from exercises.missions.proofs import proofs
from exercises.stories import GUIDES, SCENARIOS
from exercises.stories.saved_runs.free_lab import FREE, FreeLab
from exercises.stories.saved_runs.recipe import Recipe
from exercises.stories.saved_runs.rule_settings import RuleSettings
from jobqueue.simulation import Habits, MishapKind
from jobqueue.simulation.scenario import Mishap, Outage, Task
from tests.browser.conftest import is_uncovered, tinker, visit
from tests.stored.samples import SIMULATIONS
from webui.stories.boards import Board

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from playwright.sync_api import BrowserContext, Page, Request

pytestmark = pytest.mark.slow

WINDOWS = [(1440, 900), (1366, 650), (390, 844)]
OTHER_WINDOWS = [(1280, 800), (900, 620), (810, 620), (720, 844)]  # the second is a notebook's frame
DARK = {1366, 810}  # the widths that are tried in the dark theme

LONG_NAMES = FreeLab(
    (Task(0, "thumbnails", tenant="a-long-customer", times=5),),
    (Habits("Grace-Hopper", mishap=Mishap(MishapKind.FREEZE, 1000, 20_000)), Habits("Ada"), Habits("worker-7")),
)
TWO_RUNS = Board.at_start((Recipe(FREE, 1, RuleSettings(), LONG_NAMES),) * 2)
PROBLEMS = Path(__file__).with_name("visible.js").read_text(encoding="utf-8")
# What can reach below the fold: on a phone a card or the lower of two queues. An answer is checked by ANSWER.
SCROLLS = """() => {
  const has = (selector) => document.querySelector(selector), card = '[data-card]:not([hidden])';
  const pinned = has(`${card}, #narrator:not([hidden])`);
  pinned.style.position = 'static';
  const words = has(`${card} h2, #narrator:not([hidden])`).getBoundingClientRect();
  pinned.style.position = '';
  if (words.bottom > has('.bar').getBoundingClientRect().top) return true;
  return document.documentElement.scrollHeight > innerHeight && !(innerWidth <= 800 && has(`.twins, ${card}`));
}"""
# A laptop shows all of an answer with its controls. A phone shows it down to the end of its reason.
ANSWER = """() => {
  const box = (selector) => document.querySelector(selector).getBoundingClientRect(), found = [];
  if (box('#frame').bottom > box('.bar').top + 1) found.push('the answer is under the bar');
  if (box(innerWidth > 760 ? '.bar' : '#answered').bottom > innerHeight) found.push('the answer scrolls');
  return found;
}"""
OUT_OF_SIGHT = """() => {
  const fold = Math.min(innerHeight, document.querySelector('.bar').getBoundingClientRect().top + scrollY);
  const parts = '.scene, #narrator, .tiles, #whole-run, #answered, .values a, #rule, .note';
  return [...document.querySelectorAll(parts)].flatMap((part) => {
    const pinned = part.closest('#narrator, [data-card=question]');
    pinned?.style.setProperty('position', 'static');
    const below = Math.floor(part.getBoundingClientRect().bottom + scrollY - fold);
    pinned?.style.removeProperty('position');
    return below > 0 ? [`${part.id || part.className} lacks ${below} px`] : [];
  });
}"""
HIDDEN_WORDS = """async () => {
  await new Promise(requestAnimationFrame);
  const fold = Math.min(innerHeight, document.querySelector('.bar').getBoundingClientRect().top);
  return [...document.querySelectorAll('#narrator .sentence, [data-card=question] :is(p, h2, a)')]
    .filter((words) => words.checkVisibility())
    .filter((words) => {
      const { x, y, width, height, bottom } = words.getBoundingClientRect();
      const isOnTop = words.contains(document.elementFromPoint(x + width / 2, y + height / 2));
      return y < 0 || bottom > fold + 1 || !isOnTop;
    })
    .map((words) => words.textContent.trim());
}"""
UNDER_THE_BAR = """() => document.querySelector('#frame').getBoundingClientRect().bottom
  - document.querySelector('.bar').getBoundingClientRect().top"""
BROKEN_WORDS = """() => [...document.querySelectorAll('.doing b span')].flatMap(({ firstChild: text }) =>
  [...text.data.matchAll(/\\S+/g)].flatMap(({ 0: word, index }) => {
    const range = new Range();
    range.setStart(text, index);
    range.setEnd(text, index + word.length);
    return range.getClientRects().length > 1 ? [word] : [];
  }))"""


def during_an_outage(jobs: int, names: Iterable[str]) -> str:
    """Return the address of a simulation in which the first attempts fail."""
    tasks = tuple(Task(1000 * number, "mail") for number in range(jobs))
    lab = FreeLab(tasks, tuple(map(Habits, names)), (Outage("mail", 0, 12_000, "down"),))
    return f"/b/{Board.at_start((Recipe(FREE, 1, RuleSettings(), lab),)).code}"


def keys_of(name: str) -> list[str]:
    """Return the keys that lead from a story's question, with a guess, through each caption to its answer."""
    return ["1"] + ["ArrowRight"] * len(GUIDES[name].captions)


def problems_of(
    page: Page, address: str, keys: list[str], windows: list[tuple[int, int]]
) -> dict[object, list[str]]:
    """Return what can't be read on a page, as it opens and after each key, in each window."""
    page.emulate_media(reduced_motion="reduce")
    wrong = {}
    for width, height in windows:
        page.emulate_media(color_scheme="dark" if width in DARK else "light")
        page.set_viewport_size({"width": width, "height": height})
        visit(page, address)
        for moment, key in enumerate(["", *keys]):
            if key:
                page.keyboard.press(key)
            found = page.evaluate(PROBLEMS)
            if height > 700 and "/missions/" not in address and page.evaluate(SCROLLS):
                found.append("scrolls")
            if (width, height) in WINDOWS and page.locator("#whole-run").is_visible():
                found += page.evaluate(ANSWER)
            if found:
                wrong[width, moment] = found
    return wrong


@pytest.mark.weekly
@pytest.mark.parametrize("name", SCENARIOS)
def test_every_text_can_be_read_at_each_key_moment(page: Page, site: str, name: str) -> None:
    """The question, each caption and the answer: no text is covered, clipped or under the bar."""
    assert problems_of(page, f"{site}/scenarios/{name}", keys_of(name), WINDOWS) == {}
    assert page.locator("[data-card=answer]").is_visible()

    if GUIDES[name].knob:  # with every value tried
        page.set_viewport_size({"width": 1366, "height": 650})
        for button in page.locator(".values a").all():
            button.click()
        assert page.evaluate(PROBLEMS) + page.evaluate(ANSWER) == []


@pytest.mark.weekly
@pytest.mark.parametrize(
    "name", ["zombie", "jitter", "hhhnnl", "flawed_last_expiry", "flawed_borrowing", "retry_storm"]
)
def test_stories_can_be_read_in_a_notebook_and_on_a_tablet(page: Page, site: str, name: str) -> None:
    assert problems_of(page, f"{site}/scenarios/{name}", keys_of(name), OTHER_WINDOWS) == {}


@pytest.mark.weekly
def test_two_saved_runs_with_long_names_can_be_read(page: Page, site: str) -> None:
    assert (
        problems_of(page, f"{site}/b/{TWO_RUNS.code}?position=10&beside=1", ["End"], WINDOWS + OTHER_WINDOWS)
        == {}
    )


@pytest.mark.weekly
@pytest.mark.parametrize("name", MISSIONS)
def test_a_mission_can_be_read_before_and_after_its_win(page: Page, site: str, name: str) -> None:
    known = {move.text: move for move in MISSIONS[name].moves}
    made = codes_of(known[text] for text in proofs()[name].way)
    assert problems_of(page, f"{site}/missions/{name}?made={made}", [], WINDOWS) == {}
    assert problems_of(page, f"{site}/missions/{name}", [], WINDOWS[2:]) == {}
    expect(page.locator("#rule li").first).to_be_in_viewport()
    last = page.locator(".choices .move").last.bounding_box()
    assert last is not None
    assert last["y"] + last["height"] <= page.locator(".bar").bounding_box()["y"], "a move is below the fold"


@pytest.mark.sampled(1)
@pytest.mark.parametrize("name", MISSIONS)
def test_a_zoomed_laptop_shows_a_missions_moves(page: Page, name: str) -> None:
    for width, height in [(720, 400), (683, 325)]:
        page.set_viewport_size({"width": width, "height": height})
        visit(page, f"/missions/{name}")
        for move in page.locator(".move:enabled").all():
            expect(move).to_be_in_viewport(ratio=1)
        assert page.evaluate(PROBLEMS) == []


@pytest.mark.weekly
def test_on_a_phone_tinkers_buttons_cover_no_worker(page: Page) -> None:
    assert problems_of(page, "/scenarios/zombie?position=9", ["t"], [(390, 664)]) == {}


def test_a_mission_keeps_its_large_cards_at_the_win(page: Page, site: str) -> None:
    page.set_viewport_size({"width": 1366, "height": 650})
    visit(page, f"{site}/missions/two_holders?made=a-polls.10-s-pass.b-polls.a-reports-success")
    expect(page.locator(".scene.roomy")).to_be_visible()


def test_a_mission_opens_with_a_stage_that_fills_the_window(page: Page, site: str) -> None:
    page.set_viewport_size({"width": 1280, "height": 720})
    visit(page, f"{site}/missions/two_mails")
    assert 690 < page.locator(".bar").evaluate("(bar) => bar.getBoundingClientRect().bottom") <= 720


def test_the_check_notices_a_covered_and_a_clipped_text(page: Page, site: str) -> None:
    """With a patch over the token check, and the caption too low for its lines."""
    visit(page, f"{site}/scenarios/zombie?position=10")
    assert page.evaluate(PROBLEMS) == []
    page.evaluate("""() => {
      const check = document.querySelector('.check'), patch = check.appendChild(document.createElement('i'));
      check.style.position = 'relative';
      Object.assign(patch.style, { position: 'absolute', inset: 0, zIndex: 9, background: 'white' });
      Object.assign(document.querySelector('.sentence').style, { height: '20px', overflow: 'hidden' });
    }""")
    found = page.evaluate(PROBLEMS)
    assert "covered: J1:1" in found
    assert any(problem.startswith("clipped: The queue rejects") for problem in found)


@pytest.mark.weekly
def test_reading_has_six_controls_and_tinker_remembers_being_open(page: Page, site: str) -> None:
    visit(page, f"{site}/scenarios/zombie?position=9")
    controls = page.locator("main :is(a, button, input, select, summary, [role=button]):visible")
    expect(controls).to_have_text(["Share", "← Back", "Next →", "▶ Play", "", "Tinker"])
    page.get_by_role("button", name="Tinker").click()
    visit(page, f"{site}/scenarios/backoff")
    expect(page.locator("#timeline")).to_be_visible()


@pytest.mark.parametrize(
    "path", ["/", "/scenarios/flawed_credit", pytest.param("/missions/zombie", marks=pytest.mark.long)]
)
def test_a_page_is_small(new_context: Callable[..., BrowserContext], site: str, path: str) -> None:
    """A first visit loads at most 120 KB besides pictures and fonts, because a class may share one line."""
    page = new_context().new_page()
    sizes = dict[str, int]()

    def add(request: Request) -> None:
        if request.resource_type not in {"image", "font"}:
            sizes[request.url] = request.sizes()["responseBodySize"]

    page.on("requestfinished", add)
    page.add_init_script("window.setInterval = () => 0")  # or the front page's ticks would never end
    page.goto(f"{site}{path}", wait_until="networkidle")
    assert len(sizes) >= 10
    assert sum(sizes.values()) < 120_000


@pytest.mark.sampled(1)
@pytest.mark.parametrize("path", ["/course", "/stories", "/missions"])
def test_a_list_has_pictures_and_is_short(page: Page, site: str, path: str) -> None:
    page.set_viewport_size({"width": 1440, "height": 900})
    page.goto(f"{site}{path}")
    for part in page.locator("[data-folds] > summary").all()[1:]:  # the map opens only its first part
        part.click()
    assert page.locator(".thumbnail:visible").count() > 10
    assert page.evaluate("() => document.documentElement.scrollHeight") <= 2500


def problems_on_a_low_phone(page):
    return page.evaluate(PROBLEMS) + page.evaluate(OUT_OF_SIGHT)


@pytest.fixture
def low_phone(page):
    page.emulate_media(reduced_motion="reduce")
    page.set_viewport_size({"width": 390, "height": 664})
    return page


@pytest.mark.sampled(1)
@pytest.mark.parametrize("name", SCENARIOS)
def test_a_low_phone_shows_each_moment_of_a_story_without_scrolling(low_phone, name):
    visit(low_phone, f"/scenarios/{name}")
    problems = problems_on_a_low_phone(low_phone)
    for moment, key in enumerate(keys_of(name), 1):
        low_phone.keyboard.press(key)
        problems += [f"{moment}: {problem}" for problem in problems_on_a_low_phone(low_phone)]
    assert not problems, "; ".join(problems)
    assert is_uncovered(low_phone, "#following")


@pytest.mark.sampled(1)
@pytest.mark.parametrize("name", MISSIONS)
def test_a_low_phone_shows_each_move_of_a_mission_without_scrolling(low_phone, name):
    visit(low_phone, f"/missions/{name}")
    problems = problems_on_a_low_phone(low_phone)
    for number, move in enumerate(proofs()[name].way, 1):
        low_phone.get_by_role("button", name=move, exact=True).click()
        expect(low_phone.locator("#stage:not(.playing) .made a")).to_have_count(number + 1)
        problems += [f"{number}: {problem}" for problem in problems_on_a_low_phone(low_phone)]
    assert not problems, "; ".join(problems)
    assert is_uncovered(low_phone, ".bar .primary")


@pytest.mark.sampled(1)
@pytest.mark.parametrize("name", ["retry_storm", "zombie"])
@pytest.mark.parametrize("height", [900, 1200])
def test_next_stays_under_the_pointer_when_the_question_is_left(page, site, name, height):
    page.set_viewport_size({"width": 1440, "height": height})
    visit(page, f"{site}/scenarios/{name}")
    before = page.locator("#next").bounding_box()["y"]
    page.locator("#next").click()
    expect(page.locator("#narrator")).to_be_visible()
    assert page.locator("#next").bounding_box()["y"] == pytest.approx(before, abs=2)


@pytest.mark.weekly
@pytest.mark.parametrize("name", SCENARIOS)
def test_a_storys_question_with_its_options_and_each_caption_need_no_scrolling(page, name):
    page.emulate_media(reduced_motion="reduce")
    for width, height in [(1366, 650), (1024, 768)]:
        page.set_viewport_size({"width": width, "height": height})
        visit(page, f"/scenarios/{name}")
        for moment, key in enumerate(keys_of(name)):
            assert page.evaluate(HIDDEN_WORDS) == [], (width, moment)
            assert page.evaluate(UNDER_THE_BAR) <= 1, (width, moment)
            page.keyboard.press(key)


@pytest.mark.weekly
@pytest.mark.parametrize("name", ["zombie", "retry_storm"])
@pytest.mark.parametrize(("width", "height"), [(844, 390), (683, 325)])
def test_a_picture_that_is_too_tall_leaves_its_words_in_view(page, name, width, height):
    page.emulate_media(reduced_motion="reduce")
    page.set_viewport_size({"width": width, "height": height})
    visit(page, f"/scenarios/{name}")
    for key in keys_of(name):
        assert page.evaluate(HIDDEN_WORDS) == []
        page.keyboard.press(key)


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("jobs", "names"),
    [(1, "ABC"), (2, "ABCDEF"), (2, ["Обработчик_очереди_1", "pracownik_zażółć_gęś"])],
    ids=["three workers", "six workers", "long names"],
)
@pytest.mark.parametrize(("width", "height"), [(360, 640), (390, 664), (390, 844)])
def test_a_phone_shows_all_of_a_small_simulation(low_phone, jobs, names, width, height):
    low_phone.set_viewport_size({"width": width, "height": height})
    visit(low_phone, during_an_outage(jobs, names))
    for _ in range(10):
        low_phone.keyboard.press("ArrowRight")
        assert problems_on_a_low_phone(low_phone) == []


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("name", "width", "height", "most"),
    [
        ("jitter", 360, 640, 1),
        ("flawed_jitter", 360, 640, 1),
        ("retry_storm", 360, 640, 18),
        ("flawed_check_then_act", 360, 640, 44),
        ("zombie", 844, 390, 1),
    ],
)
def test_a_small_phone_shows_all_or_nearly_all_of_a_full_picture(page, name, width, height, most):
    page.set_viewport_size({"width": width, "height": height})
    visit(page, f"/scenarios/{name}?position=6")
    assert page.evaluate(UNDER_THE_BAR) <= most


@pytest.mark.weekly
@pytest.mark.parametrize("path", ["/scenarios/zombie?position=9", "/missions/zombie?made=a-polls"])
@pytest.mark.parametrize(("width", "height"), [(320, 568), (320, 640), (360, 640)])
@pytest.mark.parametrize("font", ["var(--sans)", "DejaVu Sans, Verdana"])
def test_a_narrow_phone_clips_no_heading_and_breaks_no_word(page, path, width, height, font):
    visit(page, path)
    page.locator("#stages").evaluate("(stages, font) => stages.style.fontFamily = font", font)
    page.set_viewport_size({"width": width, "height": height})
    assert page.evaluate(PROBLEMS) + page.evaluate(BROKEN_WORDS) == []


@pytest.mark.weekly
@pytest.mark.parametrize("jobs", [2, 1])
def test_large_pending_jobs_are_square(page, jobs):
    for width, height in [(1280, 720), (1366, 650), (1920, 1080)]:
        page.set_viewport_size({"width": width, "height": height})
        visit(page, f"{during_an_outage(jobs, 'AB')}?position={9 if jobs == 2 else 1}")
        expect(page.locator(".line .chip")).to_have_count(jobs)
        for chip in page.locator(".line .chip").all():
            box = chip.bounding_box()
            assert box["width"] == pytest.approx(box["height"], abs=1)
            assert box["width"] >= 70


@pytest.mark.weekly
def test_a_control_that_gets_the_focus_comes_out_from_behind_the_words(page):
    page.set_viewport_size({"width": 844, "height": 390})
    visit(page, "/scenarios/zombie")
    page.keyboard.press("t")
    controls = page.locator("#stages :is(button, [role=button]):visible")
    expect(controls.first).to_be_visible()
    for control in controls.all():
        control.focus()
        assert is_uncovered(page, ":focus")


def test_a_saved_simulation_keeps_its_jobs_ids_on_a_small_phone(page):
    page.set_viewport_size({"width": 360, "height": 640})
    page.goto(SIMULATIONS["links"]["the lab's defaults, as its button opened them"]["address"])
    page.wait_for_selector("#stage.set [data-worker]")
    expect(page.locator(".scene.tight")).to_have_count(0)


@pytest.mark.weekly
def test_a_workers_button_keeps_the_focus_when_it_is_pressed(page):
    tinker(page, "/scenarios/zombie?position=3")
    page.get_by_role("button", name="Freeze B").focus()
    page.keyboard.press("Tab")
    page.keyboard.press("Enter")
    expect(page.get_by_role("button", name="Restart B")).to_be_focused()


def test_a_type_that_is_a_plural_gets_no_second_s(page):
    page.goto("/missions")
    words = page.evaluate("""async () => {
      const { plural } = await import('/static/js/stage/dom.js');
      return [plural(1, 'email'), plural(2, 'email'), plural(2, 'thumbnails')];
    }""")
    assert words == ["email", "emails", "thumbnails"]


def test_a_note_about_one_of_two_pending_jobs_says_so(page):
    visit(page, f"{during_an_outage(2, 'AB')}?position=9")
    expect(page.locator(".pending-count .count")).to_have_text("2 pending")
    expect(page.locator(".pending-count small")).to_have_text("1 backing off for 1 s")


def test_on_a_phone_the_trays_keep_clear_of_the_real_half(low_phone):
    visit(low_phone, "/missions/two_holders?made=a-polls.10-s-pass.b-polls.a-reports-success")
    workers, tray = (low_phone.locator(part).bounding_box() for part in (".workers", ".tray.done"))
    assert tray["y"] - workers["y"] - workers["height"] >= 5
