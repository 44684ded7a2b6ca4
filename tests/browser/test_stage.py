"""The stage in a real browser: it plays, steps, goes back, asks and compares, also in a mission."""

from __future__ import annotations

import re
import time
from typing import TYPE_CHECKING

import pytest
from playwright.sync_api import Page, Route, expect

from exercises.missions import MISSIONS
from exercises.stories import SCENARIOS
from exercises.stories.measures import On
from exercises.stories.saved_runs.recipe import Intervention, Recipe
from tests.browser.conftest import ALL_LOOKS, check_access, served, tinker, visit
from tests.cases import one_in
from tests.patience import until
from webui.stories.animation.animation import animation_of
from webui.stories.animation.placed_captions import original_run, placed_guide_of
from webui.stories.boards import Board
from webui.stories.payload import STEPS_PER_BATCH

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Locator

pytestmark = pytest.mark.slow

DRAWN = """() => {
  const drawn = {};
  for (const one of document.querySelectorAll('#scene-0 [data-job]')) {
    const { x, y } = one.getBoundingClientRect();
    drawn[one.dataset.job] = [one.dataset.state, [Math.round(x), Math.round(y)]];
  }
  return drawn;
}"""


WATCHED = """async () => {
  const one = (selector) => document.querySelector(selector), frames = [];
  for (let presses = 0; presses < 2; presses += 1) {
    one('#next').click();
    do {
      await new Promise(requestAnimationFrame);
      const parts = [...document.querySelectorAll('#narrator, .bar, .scene, .who, .trays')];
      frames.push({
        position: Number(one('#stage').dataset.position),
        claim: one('.claim')?.textContent.replaceAll('\\u00a0', ' '),
        places: parts.map((part) => Math.round(part.getBoundingClientRect().top)).join(),
      });
    } while (one('#stages.moving'));
  }
  return frames;
}"""


def stage_of(page: Page) -> Locator:
    return page.locator("#stage")


def at(page: Page, position: int) -> None:
    """Wait until so many steps are shown and nothing moves any more."""
    expect(stage_of(page)).to_have_attribute("data-position", str(position))


def drawn(page: Page):
    """Return each job's state and place, once they stand still."""
    before = None
    while (now := page.evaluate(DRAWN)) != before:
        before = now
        page.evaluate("() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")
    return now


@pytest.mark.weekly
def test_a_stranger_sees_who_wins_and_why(page: Page, site: str) -> None:
    """From the map to the refusal of the zombie, by buttons that say what they do."""
    page.goto(f"{site}/course")
    page.locator("summary", has_text="More on Zombies").click()
    page.get_by_role("link", name="The zombie").first.click()
    page.wait_for_selector("#stage.set [data-worker]")
    sentence = page.locator("#narrator .sentence")
    expect(page.locator("[data-card=question]")).to_contain_text("Whose report counts")
    expect(page.locator("[data-job='J1']")).to_have_attribute("data-state", "running")
    for claim in (
        "Worker A gets the job",
        "A freezes",
        "A's lease expires",
        "B gets the same job",
        "The queue rejects the report",
    ):
        page.locator("#next").click()
        expect(sentence).to_contain_text(claim)
    at(page, 10)
    expect(page.locator("#scene-0 .check")).to_have_text("currentJ1:2≠A's tokenJ1:1")
    page.get_by_role("button", name="Tinker").click()
    rule = page.locator("#step a")
    expect(rule).to_have_attribute("href", re.compile(r"/code/jobqueue/lifecycle\.py#L\d+"))
    expect(page.locator("#lamps")).to_contain_text("9 promises kept")


@pytest.mark.weekly
@pytest.mark.parametrize("name", one_in(30, SCENARIOS))
def test_step_back_seek_and_address_show_the_same_picture(page: Page, site: str, name: str) -> None:
    """A drawing depends on the position alone, not on the way to it; states are the server's."""
    story = animation_of(Recipe(name))
    early = range(1, min(10, len(story.steps)))
    position = max(n for n in early if not story.is_quiet(n) and not story.is_quiet(n - 1))
    page.emulate_media(reduced_motion="reduce")
    visit(page, f"{site}/scenarios/{name}?position={position}")
    opened = drawn(page)
    assert {job: state for job, (state, _) in opened.items()} == {
        job.id: job.state for job in story.stage_state(position).jobs.values() if job.id in opened
    }
    page.keyboard.press(".")
    at(page, position + 1)
    page.keyboard.press(",")
    at(page, position)
    assert drawn(page) == opened
    page.wait_for_url(re.compile(rf"position={position}$"))
    page.reload()
    page.wait_for_selector("#stage.set [data-worker]")
    assert drawn(page) == opened


@pytest.mark.weekly
@pytest.mark.parametrize("speed", one_in(2, ["20", "5"]))
def test_a_fast_clock_keeps_its_speed_on_a_slow_line(page: Page, site: str, speed: str) -> None:
    """Even if no answer arrives, it runs at 0.9 or more of what the button says."""
    page.route("**/b/**", lambda _: None)
    tinker(page, f"{site}/scenarios/zombie")
    page.locator(f"[data-speed='{speed}']").click()
    page.locator("[data-action='play']").click()
    rate = page.evaluate(
        """() => new Promise((done) => { const at = () => Number(document.querySelector('#stage').dataset.at);
        const from = at(), begun = performance.now();
        const look = () => (at() - from < 15000 ? requestAnimationFrame(look)
          : done((at() - from) / (performance.now() - begun)));
        look(); })"""
    )
    assert rate >= 0.9 * float(speed)


@pytest.mark.weekly
def test_nothing_jumps_while_it_plays(page: Page, site: str) -> None:
    """From caption to caption, the controls, the words and the workers keep their places."""
    page.emulate_media(reduced_motion="reduce")
    visit(page, f"{site}/scenarios/zombie?position=2")
    places = []
    for _ in range(5):
        drawn(page)
        places.append(
            [page.locator(part).bounding_box() for part in ("#next", "#narrator", "[data-worker='B']")]
        )
        page.keyboard.press("ArrowRight")
    assert places == [places[0]] * 5


@pytest.mark.weekly
def test_play_goes_to_the_answer_and_then_begins_again(page: Page, site: str) -> None:
    tinker(page, f"{site}/scenarios/zombie")
    page.locator("[data-speed='20']").click()
    page.locator("#play").click()
    expect(page.locator("[data-card=answer]")).to_be_visible()
    page.locator("[data-speed='1']").click()
    page.get_by_role("button", name="▶ Watch this run").click()
    expect(page.locator("#play")).to_contain_text("Pause")
    expect(stage_of(page)).to_have_attribute("data-position", re.compile(r"^[0-5]$"))


@pytest.mark.weekly
def test_a_running_job_is_a_record_and_a_job_in_hand_on_a_tether(page: Page, site: str) -> None:
    """The tether snaps when the queue takes the job back, and hangs when the worker's report is lost."""
    for moment, tether, records in (
        ("zombie?position=2", "taut", 1),
        ("zombie?position=5", "snapped", 0),
        ("lost_acknowledgement?position=4", "hanging", 1),
    ):
        visit(page, f"{site}/scenarios/{moment}")
        row = page.locator(".worker", has=page.locator("[data-worker='A']"))
        expect(row.locator(f".tether.{tether}")).to_be_visible()
        expect(row.locator("[data-record='J1']")).to_have_count(records)


@pytest.mark.weekly
def test_a_line_is_in_the_order_of_hand_out_also_on_a_phone(page: Page, site: str) -> None:
    page.set_viewport_size({"width": 390, "height": 844})
    visit(page, f"{site}/scenarios/retry_storm?position=49")
    shown = page.locator("#scene-0 .line [data-job]").evaluate_all("all => all.map((one) => one.dataset.job)")
    assert len(shown) > 7
    assert shown == [job.id for job in animation_of(Recipe("retry_storm")).stage_state(49).in_state("ready")]


@pytest.mark.weekly
def test_a_tried_value_gets_a_row_and_a_switch_breaks_a_rule(page: Page, site: str) -> None:
    """Each stop has its address and its replay. The switch that is on leads back to the answer."""
    visit(page, f"{site}/scenarios/zombie")
    page.keyboard.press("End")
    row, number = page.locator(".stop", has_text="Lease 40"), page.locator("#answered .number:visible")
    expect(number).to_have_text("B's report")
    expect(page.locator(".rows .tl:visible")).to_have_count(1)
    expect(page.locator(".values [aria-current]")).to_have_text("30 s")
    tops = [page.locator(part).bounding_box()["y"] for part in ("#whole-run", "#answered", ".wonder")]
    assert tops == sorted(tops)
    page.get_by_role("link", name="Make the lease 40").click()
    expect(number).to_have_text("1")
    expect(row.get_by_role("img")).to_have_accessible_name(re.compile(r"^1 invoice\. Timeline"))
    expect(page.locator(".rows .tl:visible")).to_have_count(2)
    expect(page.locator(".values [aria-current]")).to_have_text("40 s")
    page.go_back()
    expect(number).to_have_text("B's report")
    page.go_forward()
    expect(number).to_have_text("1")
    page.wait_for_url("**/zombie_lease_40_s?position=*")
    page.get_by_role("button", name="Watch this run").click()
    expect(page.locator("#play")).to_contain_text("Pause")
    page.keyboard.press("End")
    expect(number).to_have_text("1")
    page.locator(".knob a.own").click()
    expect(number).to_have_text("B's report")
    expect(row.locator(".tl")).to_be_visible()
    page.get_by_text("Break a rule").click()
    page.locator("a.switch[href$='/flawed_by_id']").click()
    expect(page.locator("#stages > .scene")).to_have_count(2)
    page.locator(".switched a").click()
    expect(page.locator("h1")).to_have_text("The zombie")
    expect(number).to_be_visible()


@pytest.mark.weekly
def test_a_wrong_guess_of_an_instant_is_a_tick_in_the_picture(page, site):
    visit(page, f"{site}/scenarios/late_poll")
    page.keyboard.press("4")
    page.keyboard.press("End")
    shown = page.locator("[data-guessed]:not([hidden])")
    assert set(shown.evaluate_all("all => all.map((one) => one.dataset.guessed)")) == {"3"}


@pytest.mark.weekly
@pytest.mark.parametrize(
    "path",
    ["/scenarios/late_poll?position=99&at=999999", "/missions/zombie?made=a-polls.10-s-pass.a-reports-success"],
)
def test_an_answer_and_a_win_are_accessible_in_both_themes(page, site, path):
    visit(page, site + path)
    expect(page.locator("#whole-run, #moves[data-won]")).to_be_visible()
    check_access(page, ALL_LOOKS[:2])


@pytest.mark.weekly
def test_a_bare_stage_has_only_back_and_next(page: Page, site: str) -> None:
    visit(page, f"{site}/scenarios/zombie?bare=1")
    expect(page.locator("main :is(a, button, input):visible, header:visible")).to_have_text(
        ["← Back", "Next →"]
    )
    page.locator("#next").click()
    expect(page.locator("#narrator")).to_contain_text("Worker A gets the job")


DESCRIBED = """async (names) => {
  const { described, statesOf } = await import('/static/js/stage/states.js');
  const texts = async (name) => {
    const html = await (await fetch(`/scenarios/${name}`)).text();
    const page = new DOMParser().parseFromString(html, 'text/html');
    return statesOf(JSON.parse(page.querySelector('#story').textContent), 0).map(described);
  };
  return Promise.all(names.map(texts));
}"""


@pytest.mark.weekly
@pytest.mark.parametrize("names", one_in(3, [list(SCENARIOS)[first::3] for first in range(3)]))
def test_the_page_describes_what_the_server_describes(page: Page, site: str, names: list[str]) -> None:
    """Who can't see the stage reads the same text from the script as without it, in every story."""
    visit(page, f"{site}/scenarios/zombie?position=5")
    for position in (5, 6):
        expect(page.locator("#described")).to_have_text(
            animation_of(Recipe("zombie")).stage_state(position).words()
        )
        page.keyboard.press(".")
    for name, texts in zip(names, page.evaluate(DESCRIBED, names), strict=True):
        story = animation_of(Recipe(name))
        assert len(texts) > 5
        assert texts == [story.stage_state(position).words() for position in range(len(texts))]


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("name", "crack", "lamps"),
    [("flawed_by_id", 10, "1 promise broken"), ("flawed_borrowing", 14, "a rule is wrong")],
)
def test_a_flawed_queue_stops_where_it_goes_wrong(
    page: Page, site: str, name: str, crack: int, lamps: str
) -> None:
    """Two scenes under one clock; the caption says what is wrong, also where no promise covers it."""
    tinker(page, f"{site}/scenarios/{name}?position=8")
    expect(page.locator("#stages > .scene:visible")).to_have_count(2)
    page.locator("[data-speed='5']").click()
    page.locator("[data-action='play']").click()
    at(page, crack)
    expect(page.locator("#lamps")).to_contain_text(lamps)
    expect(page.locator("#narrator.dead .claim")).to_be_visible()
    expect(page.locator("#play")).to_contain_text("Play")


HEAR = """() => {
  window.heard = [];
  for (const name of ['jobkit:guess', 'jobkit:finished'])
    document.addEventListener(name, ({ detail }) => window.heard.push([name, detail]));
}"""


@pytest.mark.weekly
def test_a_story_asks_and_answers_without_a_server(page: Page, site: str) -> None:
    """A digit picks a guess, the story plays with its future veiled, and the answer judges the guess."""
    tinker(page, f"{site}/scenarios/noisy_neighbour")
    page.route("**/*", lambda route: route.fulfill(status=204))  # whatever it asks for, it gets nothing
    page.evaluate(HEAR)
    question, answer = page.locator("[data-card=question]"), page.locator("[data-card=answer]")
    expect(answer).to_be_hidden()
    expect(page.locator("#timeline .veil")).to_be_visible()
    expect(question.locator("kbd").nth(1)).to_have_text("2")
    page.locator("[data-speed='20']").click()
    page.keyboard.press("2")
    expect(question).to_be_hidden()
    page.locator("#play").click()
    expect(answer).to_be_visible()
    expect(answer.locator(".number:visible")).to_have_text("10.5 s,")
    expect(answer.locator(".verdict:visible")).to_contain_text("Not quite. You guessed: About 5 s.")
    expect(page.locator("#whole-run .alone .rows .tl")).to_contain_text(["bo waits 10.5 s", "bo waits 0.5 s"])
    expect(page.locator("#stages")).to_be_hidden()
    assert page.evaluate("() => window.heard") == [
        ["jobkit:guess", {"story": "noisy_neighbour", "option": 1}],
        ["jobkit:finished", {"story": "noisy_neighbour"}],
    ]


@pytest.mark.weekly
@pytest.mark.parametrize("speed", ["1", "5", "20"])
def test_predicting_asks_at_every_speed(page: Page, site: str, speed: str) -> None:
    """The first answer has the focus, a digit picks one, and the focus stays on the stage."""
    tinker(page, f"{site}/scenarios/zombie?position=4&at=29000")
    page.keyboard.press("p")
    page.locator(f"[data-speed='{speed}']").click()
    page.locator("#play").click()
    expect(page.locator("[data-option='0']")).to_be_focused()
    expect(page.locator("#play")).to_contain_text("Play")
    page.keyboard.press("2")
    expect(page.locator("#narrator .sentence")).to_contain_text("Right.")
    expect(page.locator("#stages")).to_be_focused()


@pytest.mark.weekly
def test_a_presenter_moves_from_caption_to_caption(page: Page, site: str) -> None:
    page.emulate_media(reduced_motion="reduce")
    page.set_viewport_size({"width": 1920, "height": 1080})
    tinker(page, f"{site}/scenarios/zombie")
    words = page.locator(".doing b, .pending-count .count, #asked")
    sizes = "all => all.map((one) => parseFloat(getComputedStyle(one).fontSize))"
    before = words.evaluate_all(sizes)
    expect(page.locator("#tinker")).to_be_visible()
    page.get_by_role("button", name="Present").click()
    assert all(now > 1.2 * then for now, then in zip(words.evaluate_all(sizes), before, strict=True))
    expect(page.locator(".top nav, .bar, #tinker").locator("visible=true")).to_have_count(0)
    for key, number in (("ArrowRight", "1"), ("ArrowRight", "2"), ("PageDown", "3"), ("ArrowLeft", "2")):
        page.keyboard.press(key)
        expect(page.locator("#narrator .when small")).to_have_text(f"{number} of 6")
    page.keyboard.press("Escape")
    expect(page.locator(".top")).to_be_visible()


@pytest.mark.weekly
def test_share_copies_the_link_to_this_moment(page: Page, site: str) -> None:
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    visit(page, f"{site}/scenarios/zombie?position=10")
    page.get_by_role("link", name="Share").click()
    page.get_by_role("button", name="Copy").click()
    expect(page.locator("#copied")).to_have_text("Copied.")
    assert re.fullmatch(rf"{site}/b/.+\?position=10", page.evaluate("() => navigator.clipboard.readText()"))
    page.context.clear_permissions()
    page.keyboard.press("Escape")
    expect(page.get_by_role("link", name="Share")).to_be_focused()


@pytest.mark.weekly
def test_predicting_holds_the_story_until_it_is_answered_or_skipped(page: Page, site: str) -> None:
    """What follows is veiled; the answer comes with its step."""
    page.emulate_media(reduced_motion="reduce")
    tinker(page, f"{site}/scenarios/zombie?position=4&at=29999")
    page.keyboard.press("p")
    page.keyboard.press(".")
    sentence = page.locator("#narrator .sentence")
    expect(sentence).to_contain_text("When can J1 be retried?")
    expect(page.locator("#timeline .veil")).to_be_visible()
    page.get_by_role("button", name="32.0 s").click()
    expect(sentence).to_contain_text("Not quite.")
    at(page, 5)
    for position in range(6, 10):
        page.keyboard.press(".")
        at(page, position)
    page.keyboard.press(".")
    expect(sentence).to_contain_text("What does the queue do?")
    page.keyboard.press(".")
    at(page, 10)
    expect(sentence).to_contain_text("The queue rejects the report")


@pytest.mark.weekly
def test_what_is_done_is_sent_by_its_address(page: Page, site: str, browser: Browser) -> None:
    """B crashes by its card; a friend on another server sees the same, and plays alone."""
    visit(page, f"{site}/scenarios/zombie?position=8")
    page.locator("[data-worker='B']").click()
    page.get_by_role("button", name="Crash").click()
    expect(page.locator("[data-worker='B']")).to_have_attribute("data-state", "crashed")
    at(page, 9)
    page.wait_for_url(re.compile(r"/b/.*position=9"))
    with served() as elsewhere, browser.new_context() as context:
        friend = context.new_page()
        visit(friend, page.url.replace(site, elsewhere))
        assert drawn(friend) == drawn(page)
        friend.keyboard.press("End")
        at(page, 9)


@pytest.mark.weekly
def test_everything_is_done_by_keyboard(page: Page, site: str) -> None:
    """Play, step, back, ends, moments, workers, log, keys; letters in a field are letters."""
    page.emulate_media(reduced_motion="reduce")
    visit(page, f"{site}/scenarios/zombie")
    for key, position in (
        (".", 1),
        ("n", 2),
        ("ArrowRight", 4),
        ("ArrowLeft", 2),
        (",", 1),
        ("End", 19),
        ("Home", 0),
    ):
        page.keyboard.press(key)
        at(page, position)
    page.keyboard.press(" ")
    expect(page.locator("#play")).to_contain_text("Pause")
    page.keyboard.press(" ")
    page.keyboard.press("End")
    page.keyboard.press("2")
    page.keyboard.press("f")
    expect(page.locator("[data-worker='B']")).to_have_attribute("data-state", "frozen")
    drawer = page.locator("#drawer")
    page.keyboard.press("l")
    expect(drawer).to_contain_text("What happened")
    page.keyboard.press("Escape")
    expect(drawer).to_be_hidden()
    page.keyboard.press("t")
    page.locator("[data-open='submit']").last.click()
    page.locator("#job-type").fill("fpcn")
    page.keyboard.press("Enter")
    expect(page.locator("#narrator .sentence")).to_contain_text("(fpcn)")


@pytest.mark.weekly
def test_each_press_is_a_step_however_quickly_it_comes(page: Page, site: str) -> None:
    """Also a press while the clock is still running to the next step; an empty poll takes none."""
    visit(page, f"{site}/scenarios/zombie")
    for key, presses in ((".", 9), ("ArrowRight", 5)):
        page.keyboard.press("Home")
        for _ in range(presses):
            page.keyboard.press(key)
        at(page, 10)


@pytest.mark.weekly
def test_the_timeline_is_the_scrubber(page: Page, site: str) -> None:
    """A press goes to its instant; a drag with Shift shows a part of the story, a button the whole again."""
    page.set_viewport_size({"width": 1440, "height": 1100})
    tinker(page, f"{site}/scenarios/zombie?position=2")
    box = page.locator("#timeline .axis").bounding_box()
    assert box is not None
    middle, y = box["x"] + box["width"] / 2, box["y"] + box["height"] / 2
    page.mouse.click(middle, y)
    expect(stage_of(page)).to_have_attribute("data-at", re.compile(r"^21\d{3}$"))
    page.keyboard.down("Shift")
    page.mouse.move(middle, y)
    page.mouse.down()
    page.mouse.move(middle + 300, y)
    page.mouse.up()
    page.keyboard.up("Shift")
    page.locator("#whole").click()
    expect(page.locator("#whole")).to_be_hidden()


@pytest.mark.weekly
def test_a_server_that_stopped_is_said_to_have(page: Page, complaints: list[str]) -> None:
    """The story plays on; only what needs the queue says why it can't be done."""
    with served() as site:
        visit(page, f"{site}/scenarios/zombie?position=4")
    page.keyboard.press("c")
    expect(page.locator("#narrator .sentence")).to_contain_text("The board isn't responding")
    page.keyboard.press(".")
    at(page, 5)
    complaints.clear()


@pytest.mark.weekly
def test_an_action_can_lead_to_a_shorter_story(page: Page, site: str) -> None:
    """Whoever has gone on to the end before the answer comes still gets the new story."""
    visit(page, f"{site}/scenarios/zombie?position=5")
    held = list[Route]()
    page.route("**/crash", lambda route: held.append(route))  # noqa: PLW0108 - it is given a name
    page.keyboard.press("2")
    page.keyboard.press("c")
    until(lambda: page.title() and held)
    page.keyboard.press("End")
    at(page, 19)
    held[0].continue_()
    expect(page.locator("#narrator .sentence")).to_contain_text("B crashes")


def test_other_rules_restart_the_story_and_back_restores_the_old_ones(page, site, complaints):
    tinker(page, f"{site}/scenarios/backoff?position=5")
    page.get_by_role("link", name="Settings").click()
    attempts, play = (
        page.locator("#rule-max_attempts"),
        page.get_by_role("button", name="Play with these rules"),
    )
    attempts.fill("many")
    play.click()
    expect(page.locator("#rule-max_attempts-help")).to_contain_text("expected a whole number")
    expect(attempts).to_be_focused()
    complaints[:] = [text for text in complaints if "422" not in text]

    attempts.fill("2")
    play.click()
    page.wait_for_url("**/b/**")
    at(page, 0)
    page.go_back()
    page.wait_for_url("**/scenarios/backoff?position=5")
    at(page, 5)


@pytest.mark.weekly
def test_a_long_story_arrives_in_parts(page: Page, site: str) -> None:
    """The rest comes while it plays, and the end is there."""
    changed = Recipe(
        "flawed_credit",
        interventions=(
            Intervention.of(1, "freeze", {"worker": "A"}),
            Intervention.of(2, "thaw", {"worker": "A"}),
        ),
    )
    steps = len(animation_of(changed).steps)
    assert steps > STEPS_PER_BATCH  # a story with captions is sent whole
    visit(page, f"{site}/b/{Board.at_start((changed,)).code}")
    until = time.monotonic() + 20
    while time.monotonic() < until:
        page.keyboard.press("End")
        if stage_of(page).get_attribute("data-position") == str(steps):
            return
    at(page, steps)


@pytest.mark.pages("missions/play.html")
def test_a_mission_is_won_on_the_stage(page: Page, site: str) -> None:
    """Each move plays on the stage; the win names the missing rule, and the address holds the play."""
    visit(page, f"{site}/missions/zombie")
    worker = page.locator("[data-worker='A']")
    expect(page.locator("#narrator")).to_contain_text(MISSIONS["zombie"].story)
    page.keyboard.press("1")
    expect(worker).to_have_attribute("data-state", "working")
    page.get_by_role("button", name="10 s pass").click()
    expect(worker).to_have_attribute("data-state", "zombie")
    page.get_by_role("button", name="A reports success").press("Enter")
    expect(page.locator("#goal")).to_contain_text("Promise broken Only the current holder can report")
    expect(
        page.get_by_role("heading", name="You broke it in 3 moves. That's the fewest possible.")
    ).to_be_visible()
    won = page.url
    page.keyboard.press("u")
    expect(worker).to_have_attribute("data-state", "zombie")
    page.keyboard.press("h")
    expect(page.get_by_role("status")).to_contain_text("Hint: A's lease has to expire")
    page.keyboard.press("h")
    expect(page.get_by_role("status")).to_contain_text("Next: A reports success.")
    visit(page, won)
    expect(page.locator("#rule .missing").first).to_contain_text("if token != job.token:")
    expect(page.locator("#stages .verdict")).to_contain_text("never compared")
    expect(page.locator("#stage .dead:not(.tray, .count):visible")).to_have_count(1)
    page.locator(".made a", has_text="A polls").click()
    expect(worker).to_have_attribute("data-state", "working")
    page.keyboard.press("2")
    expect(page.locator("#stages .verdict")).to_contain_text("Accepted")
    expect(page.locator("#stages .check")).to_have_count(0)


@pytest.mark.weekly
def test_the_picture_says_what_is_true_between_captions(page, site):
    """A worker between two jobs isn't idle, a badge counts the attempts so far, and tenants look different."""
    steps = animation_of(Recipe("retry_storm")).steps
    done = next(number for number, (beat,) in enumerate(steps, 1) if beat.moves[0]["kind"] == "done")
    visit(page, f"{site}/scenarios/retry_storm?position={done + 1}")
    expect(page.locator("#scene-0 .doing b").first).to_have_text("A polls")
    assert page.locator("#scene-0 .done .job").first.bounding_box()["width"] > 20
    position = On("fail", "J1", 4).one(original_run("backoff")).position
    visit(page, f"{site}/scenarios/backoff?position={position}")
    expect(page.locator("[data-job='J1'] sup")).to_have_text("4")
    visit(page, f"{site}/missions/wrong_turn")
    expect(page.locator(".job.followed .tag.word")).to_have_text(["bo", "bo"])


@pytest.mark.weekly
def test_nothing_moves_and_no_caption_lags_while_a_long_story_plays(page, site):
    visit(page, f"{site}/scenarios/retry_storm?position=49")
    seen = page.evaluate(WATCHED)
    assert len({frame["position"] for frame in seen}) > 5
    assert len({frame["places"] for frame in seen}) == 1
    pins = {pin.caption.claim: pin.position for pin in placed_guide_of("retry_storm").pins}
    assert all(pins[frame["claim"]] == frame["position"] for frame in seen if frame["claim"])


@pytest.mark.weekly
def test_a_workers_own_buttons_take_a_click(page, site):
    tinker(page, f"{site}/scenarios/zombie?position=4")
    page.locator("#scene-0 .verbs").first.get_by_text("Crash").click()
    expect(page.locator("[data-worker='A']")).to_have_attribute("data-state", "crashed")


@pytest.mark.weekly
def test_a_missions_words_fit_a_phone(page, site):
    page.set_viewport_size({"width": 390, "height": 844})
    visit(page, f"{site}/missions/zombie")
    page.locator(".words summary").click()
    expect(page.locator(".words dl")).to_be_in_viewport(ratio=1)


@pytest.mark.weekly
def test_a_worker_shows_how_much_of_its_work_is_done(page: Page, site: str) -> None:
    visit(page, f"{site}/scenarios/heartbeat?position=4")
    row = page.locator(".worker", has=page.locator("[data-worker='A']"))
    expect(row).to_contain_text("1 s of 12 s")


@pytest.mark.weekly
def test_a_story_opens_on_its_premise_and_then_plays_from_its_start(page, site):
    page.goto(f"{site}/scenarios/zombie")
    worker = page.locator("#scene-0 [data-worker='A']")
    expect(worker).to_have_attribute("data-state", "frozen")
    expect(page.locator("#described")).to_contain_text("J1 on B")
    page.get_by_role("link", name="Skip", exact=True).click()
    expect(worker).to_have_attribute("data-state", "working")
    page.locator("#back").click()
    expect(worker).to_have_attribute("data-state", "frozen")
    page.locator("#tinkers").click()
    expect(worker).to_have_attribute("data-state", "idle")


@pytest.mark.weekly
def test_beside_a_premise_stands_its_own_time(page, site):
    visit(page, f"{site}/scenarios/lost_acknowledgement?bare=1")
    expect(page.locator("#scene-0 .received")).to_contain_text("at 1.5 s")
    expect(page.locator("#narrator .when")).to_have_text("1.5 s")


@pytest.mark.weekly
def test_a_click_into_the_premise_opens_a_card_about_that_moment(page, site):
    page.goto(f"{site}/scenarios/zombie")
    page.locator("#scene-0 [data-worker='A']").click()
    expect(page.locator("#card").get_by_role("button", name="Wake")).to_be_visible()
    expect(page.locator("#narrator")).to_contain_text("B gets the same job")


@pytest.mark.weekly
@pytest.mark.parametrize("name", ["flawed_one_turn", "flawed_batch"])
def test_behind_its_question_a_flawed_queue_looks_like_the_right_one(page, site, name):
    page.goto(f"{site}/scenarios/{name}")
    expect(page.locator("#scene-1 [data-job]").first).to_be_visible()
    in_line = (
        "(scene) => [...scene.querySelectorAll('[data-job], .barrier')].map((one) => one.dataset.job ?? 'bar')"
    )
    flawed, right = (page.locator(f"#scene-{number}").evaluate(in_line) for number in (0, 1))
    assert flawed == right


@pytest.mark.weekly
@pytest.mark.parametrize(
    "path",
    ["/missions/zombie?made=a-polls", "/scenarios/zombie?position=9", "/scenarios/flawed_by_id?position=9"],
)
def test_on_a_phone_the_real_half_has_its_label_above_the_workers_and_their_tokens(page, path):
    page.set_viewport_size({"width": 390, "height": 844})
    visit(page, path)
    label = page.locator("#scene-0 .happens")
    expect(label).to_be_visible()
    assert label.bounding_box()["y"] < page.locator("#scene-0 .who").first.bounding_box()["y"]
    expect(page.locator("#scene-0 .hand .token").first).to_be_visible()


@pytest.mark.sampled(1)
@pytest.mark.parametrize("path", ["/missions/zombie?made=a-polls", "/scenarios/zombie?position=2"])
@pytest.mark.parametrize(("width", "height", "least"), [(1366, 650, 75), (390, 844, 44)])
def test_a_stage_with_one_job_draws_it_large(page, path, width, height, least):
    page.set_viewport_size({"width": width, "height": height})
    visit(page, path)
    assert page.locator("[data-job='J1']").bounding_box()["width"] >= least
    assert page.locator("[data-worker='A']").bounding_box()["width"] >= 1.25 * least


def test_a_mission_keeps_the_focus_and_its_picture_stays_in_place(page):
    page.emulate_media(reduced_motion="reduce")
    page.set_viewport_size({"width": 1366, "height": 650})
    visit(page, "/missions/zombie")
    face = page.locator("[data-worker='A']").bounding_box()
    status = page.get_by_role("status").element_handle()
    focused = page.locator(":focus")

    page.get_by_role("button", name="A polls").press("Enter")
    expect(focused).to_contain_text("A reports success")
    page.get_by_role("button", name="10 s pass").press("Enter")
    expect(page.locator("[data-worker='A']")).to_have_attribute("data-state", "zombie")
    assert page.locator("[data-worker='A']").bounding_box() == pytest.approx(face, abs=2)

    page.get_by_role("link", name="Undo").press("Enter")
    expect(page.locator(".made a")).to_have_count(2)
    expect(focused).to_contain_text("Undo")
    page.get_by_role("link", name="Hint").press("Enter")
    expect(focused).to_have_text("Next move")
    assert "Hint:" in status.inner_text(), "only a live region that stays in the page is announced"


def test_a_storys_answer_is_announced_once_with_its_verdict(page):
    page.emulate_media(reduced_motion="reduce")
    visit(page, "/scenarios/zombie")
    page.keyboard.press("1")
    page.keyboard.press("End")
    announced = page.locator("#stage [aria-live]")
    expect(announced).to_have_count(1)
    expect(announced).to_contain_text("Not quite.")
    page.get_by_role("link", name="Make the lease 40").click()
    expect(announced).to_contain_text(page.locator("#answered .reason:visible").inner_text())


def test_forced_colors_keep_the_lease_and_the_lines(page):
    page.emulate_media(forced_colors="active", reduced_motion="reduce")
    visit(page, "/scenarios/zombie?position=2")
    background = "(element, part) => getComputedStyle(element, part).background"
    shapes = {".lease .left": None, ".tether.taut": "::before", ".track": None}

    def read_backgrounds():
        return [page.locator(shape).evaluate(background, part) for shape, part in shapes.items()]

    forced = read_backgrounds()
    page.emulate_media(forced_colors="none")
    assert forced == read_backgrounds()
