"""The course in a browser: from the map through a lesson and a story to the review."""

from threading import Event

import pytest
from playwright.sync_api import expect

from tests.browser.conftest import ALL_LOOKS, check_access, served, visit
from webui.reading.outputs import run_lesson

pytestmark = pytest.mark.slow


@pytest.fixture
def with_outputs(monkeypatch):
    monkeypatch.setattr("webui.app.read_cached_outputs", run_lesson)
    with served() as address:
        yield address


def test_a_lessons_text_can_be_read_while_its_code_runs_for_the_first_time(page, monkeypatch):
    may_run = Event()
    monkeypatch.setattr("webui.app.read_cached_outputs", lambda _: None)
    monkeypatch.setattr("webui.app.run_lesson", lambda name: may_run.wait() and run_lesson(name))
    monkeypatch.setattr("webui.serving.background.MAX_PREVIEW_SECONDS", 500)
    with served() as address:
        try:
            first = page.goto(f"{address}/lessons/life_of_a_job#at-check", wait_until="commit").text()
        finally:
            may_run.set()
        assert "running for the first time" in first
        assert "The life of a job" in first
        assert "The worker reports" not in first  # that section follows the first guess
        expect(page.locator("[data-question]").first).to_be_attached()
        expect(page.get_by_role("heading", name="The worker reports", include_hidden=True)).to_be_attached()
        expect(page.locator("#running")).to_have_count(0)


@pytest.mark.pages("course/home.html", "course/review.html", "course/list.html", "lesson.html", "exercise.html")
def test_a_learner_chooses_a_path_guesses_finishes_and_reviews(page, with_outputs):
    page.goto(with_outputs)
    page.get_by_role("link", name="Course", exact=True).click()
    page.get_by_role("button", name="Shortcut: Make my jobs safe").click()
    expect(page.locator(".continue")).to_contain_text("Celery and Django")
    page.get_by_role("button", name="The course").click()
    page.get_by_role("link", name="Start →").click()
    page.get_by_role("button", name="Finish lesson").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("The life of a job")
    expect(page.get_by_role("button", name="Finish lesson")).to_be_hidden()
    page.get_by_text("Show the whole lesson", exact=True).first.click()
    page.get_by_role("button", name="Finish lesson").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("Leases and expiry")
    question = page.locator(".guess").first
    answer = page.get_by_text("The answer is").first
    expect(answer).to_be_hidden()
    question.scroll_into_view_if_needed()
    with page.expect_response("**/progress/guess"):
        page.keyboard.press("1")
    expect(answer).to_be_visible()
    expect(question.get_by_text("Not quite").first).to_be_visible()
    right = question.locator("label:has(+ .ok)").evaluate("label => label.lastChild.data.trim()")
    page.reload()
    expect(answer).to_be_visible()
    page.get_by_role("link", name="Continue from your last guess").click()
    expect(question).to_be_in_viewport()
    page.locator("#whole").check()
    check_access(page, ALL_LOOKS[:2])
    page.get_by_role("button", name="Finish lesson").click()
    page.wait_for_url("**/zombies_and_fencing")
    page.get_by_role("link", name="Course", exact=True).click()
    expect(page.locator(".idea.next")).to_contain_text("Zombies and fencing")
    story = page.get_by_role("link", name="The zombie", exact=True)
    expect(story).to_be_hidden()
    page.locator(".idea.next summary").click()
    expect(story).to_be_visible()
    check_access(page, ALL_LOOKS[:2])
    page.get_by_role("link", name="1 guess to try again").click()
    page.get_by_role("button", name=right, exact=True).click()
    expect(page.get_by_role("status")).to_contain_text("Right")
    check_access(page)
    page.get_by_role("link", name="Back to the course").click()
    page.get_by_role("link", name="All exercises").click()
    check_access(page)
    page.get_by_role("link", name="Dead letters and redrive").click()
    expect(page.get_by_text("jobkit start dead_letters_and_redrive").first).to_be_visible()


def test_arrow_keys_move_between_options_and_only_enter_guesses(page, with_outputs):
    page.goto(f"{with_outputs}/lessons/zombies_and_fencing")
    question = page.locator(".guess").first
    options = question.get_by_role("radio")
    spoken = page.locator("[aria-live]")
    options.first.focus()
    for key, place in ("ArrowLeft", -1), ("ArrowDown", 0), ("ArrowRight", 1), ("ArrowUp", 0):
        page.keyboard.press(key)
        expect(options.nth(place)).to_be_focused()
    expect(question.locator(":checked")).to_have_count(0)
    expect(spoken).to_be_empty()

    with page.expect_request("**/progress/guess") as guess:
        page.keyboard.press("Enter")
    assert guess.value.post_data_json["option"] == "0"
    expect(spoken).to_have_text(question.locator(".reply:visible").text_content())


def test_a_guess_works_without_scripts(plain, with_outputs):
    plain.goto(f"{with_outputs}/lessons/zombies_and_fencing")
    answer = plain.get_by_text("The answer is").first
    expect(answer).to_be_hidden()
    plain.locator(".guess label:has(+ .ok)").first.click()
    expect(plain.get_by_text("✓ Right").first).to_be_visible()
    expect(answer).to_be_visible()


@pytest.mark.weekly
def test_a_chosen_option_differs_from_the_others_with_forced_colors(new_context, with_outputs):
    page = new_context(forced_colors="active").new_page()
    page.goto(f"{with_outputs}/lessons/zombies_and_fencing")
    options = page.locator(".guess").first.locator(".option")
    options.first.click()
    chosen, other, *_ = options.evaluate_all("all => all.map(option => getComputedStyle(option).color)")
    assert chosen != other


@pytest.mark.weekly
def test_a_story_that_is_played_to_its_answer_is_ticked(page):
    visit(page, "/scenarios/zombie")
    with page.expect_response("**/progress/guess"):
        page.keyboard.press("1")
    with page.expect_response("**/progress/watched"):
        page.keyboard.press("End")
    page.goto("/stories")
    expect(page.locator("h3:has(.seen)")).to_have_text("The zombie ✓")


@pytest.mark.weekly
def test_a_rule_opens_its_function_over_the_story(page):
    visit(page, "/scenarios/zombie?position=10&drawer=rules")
    page.locator('a[href*="lifecycle.py#L"]:visible').first.click()
    expect(page.locator("dialog.function")).to_contain_text("def ")
    check_access(page)
    page.keyboard.press("Escape")
    expect(page.locator("dialog.function")).to_have_count(0)


@pytest.mark.weekly
def test_stories_that_a_release_ticked_in_the_browser_stay_ticked(page):
    page.goto("/stories")
    page.evaluate("localStorage.setItem('seen backoff', '1')")
    with page.expect_response("**/progress/watched"):
        page.reload()
    page.wait_for_function("() => localStorage.getItem('seen backoff') === null")
    page.reload()
    expect(page.locator("h3:has(.seen)")).to_have_text("Backoff ✓")


@pytest.mark.weekly
def test_a_search_hit_opens_its_fold_and_skips_only_the_guesses_above_it(page, with_outputs):
    page.goto(f"{with_outputs}/lessons/exactly_one_worker#at-hints")
    expect(page.get_by_text("Find the place in the two columns")).to_be_in_viewport()
    expect(page.locator(".guess:has(:checked)")).to_have_count(1)
    summary = page.get_by_role("heading", name="What you know now", include_hidden=True)
    expect(summary).to_be_attached()
    expect(summary).to_be_hidden()


@pytest.mark.weekly
def test_options_that_are_numbers_have_no_keys(page, with_outputs):
    page.goto(f"{with_outputs}/lessons/zombies_and_fencing")
    expect(page.locator("[data-question='zombies_and_fencing/outside'] kbd")).to_have_count(3)
    expect(page.locator("[data-question='zombies_and_fencing/invoices']")).to_be_attached()
    expect(page.locator("[data-question='zombies_and_fencing/invoices'] kbd")).to_have_count(0)


@pytest.mark.weekly
def test_a_reader_chooses_an_idea_for_a_puzzle(page, with_outputs):
    page.goto(f"{with_outputs}/lessons/start_here")
    expect(page.get_by_text("Solved!")).to_be_hidden()
    check_access(page, ALL_LOOKS[:2])
    page.get_by_role("radio", name="Submit a job", exact=True).check()
    expect(page.get_by_text("Solved!")).to_be_visible()
    expect(page.locator(".frames pre:visible")).to_contain_text("queue.submit")


@pytest.mark.weekly
def test_a_slider_chooses_its_picture(page, with_outputs):
    page.goto(f"{with_outputs}/lessons/exactly_one_worker#at-drag-intro")
    picture = page.locator(".frames:not(.names) > .output:visible")
    expect(picture).to_contain_text("A gets J2, B gets J1")
    page.get_by_role("slider").press("End")
    expect(picture).to_contain_text("A gets J1, B gets J2")


@pytest.mark.weekly
def test_names_get_buttons_and_no_slider(page, with_outputs):
    page.goto(f"{with_outputs}/lessons/the_queue_you_use_at_work#at-drag-intro")
    expect(page.get_by_role("radio", name="huey")).to_be_visible()
    expect(page.get_by_role("slider")).to_have_count(0)


@pytest.mark.pages("playground.html")
def test_the_lessons_lead_to_the_playground(page, with_outputs):
    page.goto(f"{with_outputs}/lessons")
    page.get_by_role("link", name="the playground").click()
    expect(page.locator("pre").nth(1)).to_contain_text("lesson.board(queue)")
    page.get_by_text("Tried it? Compare.").first.click()
    expect(page.get_by_text("The function still runs twice")).to_be_visible()
    check_access(page)
