"""The pages of `jobkit site` in a browser, from a plain file server, below a sub-path."""

import json
import threading
from functools import partial
from http.server import ThreadingHTTPServer

import pytest
from playwright.sync_api import expect

from exercises.course import IDEAS, PART_ONE_LESSONS, PART_ONE_SKILLS, PATHS
from jobqueue.simulation.load import PRESETS
from tests.browser.built_site import OnlyFiles, finish_lesson
from tests.browser.conftest import ALL_LOOKS, check_access, list_loaded_fonts, visit
from tests.notebooks.conftest import ROOT
from tests.patience import until
from tests.stored.samples import KEPT
from tests.webui.next_steps import CASES, STEPS, Case
from webui.course.old_names import render_old_names
from webui.site.files import SiteWriter
from webui.site.pages import Site, create_static_board

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def host(tmp_path_factory):
    return tmp_path_factory.mktemp("host")


@pytest.fixture(scope="module")
def publish(host):
    """Return a function that writes some pages, and returns the site's address."""
    top, site = host, Site(source_url="https://example.org/jobkit.git")
    writer = SiteWriter(
        create_static_board(site, {idea.lesson: {} for idea in IDEAS.values()}), site, top / "a" / "b"
    )
    writer.copy_static_files()
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(OnlyFiles, directory=top)) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()

        def write(*addresses):
            for address in addresses:
                writer.write_page(address)
            return f"http://127.0.0.1:{server.server_port}/a/b"

        yield write
        server.shutdown()


@pytest.fixture(scope="module")
def lite_top(publish, host):
    """The address of a `--lite` site with a few of its pages, and without its Python."""
    site = Site(has_lite=True)
    app = create_static_board(site, {idea.lesson: {} for idea in IDEAS.values()})
    writer = SiteWriter(app, site, host / "a" / "b" / "c")
    writer.copy_static_files()
    lessons = (
        "/lessons/zombies_and_fencing",
        "/lessons/backoff_and_jitter",
        "/lessons/priorities_and_fairness",
    )
    for address in (
        "/",
        "/course",
        "/paths/safe",
        "/paths/all",
        "/build",
        "/build/tenants_and_cost",
        "/build/your_queue_grows",
        *lessons,
    ):
        writer.write_page(address)
    return f"{publish()}/c"


def store_progress(page, top, lessons=(), tasks=(), path=""):
    """Store a visitor's progress, and open the map."""
    done = [f"lessons/{lesson}" for lesson in lessons]
    done += [f"exercises/your_own_queue#task-{task}" for task in tasks]
    page.goto(f"{top}/index.html")
    store = "progress => localStorage.setItem('progress /a/b/c/', JSON.stringify(progress))"
    page.evaluate(store, {"version": 2, "done": done, "path": path})
    page.goto(f"{top}/course.html")


@pytest.mark.pages("site/front.html", "site/get.html", "manual.html")
def test_a_reader_follows_a_path_and_finds_how_to_get_the_kit(page, publish):
    lesson = ("/lessons/your_first_real_job",)
    pictures = ("/manual/docs/front-page.gif", "/manual/docs/front-page.webp")
    top = publish("/", "/course", "/paths/safe", *lesson, "/get", "/manual/docs/install", *pictures)
    page.goto(f"{top}/index.html")
    picture = page.locator("main img:visible")
    assert picture.evaluate("picture => picture.naturalWidth && picture.src").endswith(".gif")
    page.get_by_label("Stop the animation").check()
    assert picture.evaluate("picture => picture.naturalWidth && picture.src").endswith(".webp")
    expect(page.locator(".chain li")).to_have_count(6)
    check_access(page)
    page.get_by_role("link", name="Course", exact=True).click()
    page.get_by_role("button", name="Make my jobs safe").click()
    expect(page.locator(".continue footer")).to_contain_text("Make my jobs safe")
    page.get_by_role("link", name="Start →").click()
    page.locator("#whole").check()
    expect(page.get_by_role("navigation", name="Your next step")).to_contain_text("open “Leases and expiry” →")
    page.get_by_role("link", name="Get the kit to run this").click()
    expect(page.locator("pre")).to_contain_text("git clone https://example.org/jobkit.git")
    page.get_by_role("link", name="other ways to install").click()
    expect(page.get_by_role("heading", name="Other ways to install")).to_be_in_viewport()
    check_access(page)
    page.evaluate("localStorage.clear()")  # the chosen path would lead the next test away from the map


@pytest.mark.weekly
@pytest.mark.parametrize("is_static", [False, True], ids=["board", "site"])
def test_the_manual_is_searched_by_keyboard_and_its_contents_fold_on_a_phone(page, site, publish, is_static):
    pictures = [f"/manual/docs/{file.name}" for file in ROOT.glob("docs/*.webp")]
    top = publish("/manual", "/manual/docs/rules", "/manual/search.json", *pictures) if is_static else site
    page.goto(f"{top}/manual{'.html' * is_static}")
    page.keyboard.press("/")
    page.keyboard.type("zombies")
    for kind in ("Lesson: Zombies and fencing", "Story: The zombie", "Exercise: The newest change wins"):
        expect(page.get_by_role("listbox")).to_contain_text(kind)
    check_access(page, ALL_LOOKS[:2])
    page.get_by_role("combobox").fill("qqqq")
    expect(page.get_by_role("status")).to_contain_text("Nothing")
    page.get_by_role("combobox").fill("is there a way to detect cheating?")  # a word that the manual lacks
    expect(page.get_by_role("listbox")).to_contain_text("Copies")
    page.get_by_role("combobox").fill("another computer")
    expect(page.get_by_role("listbox")).to_contain_text("Your progress")
    page.get_by_role("combobox").fill("what happens when a worker dies?")
    expect(page.get_by_role("listbox")).to_contain_text("When a worker crashes")
    for question in ("Attempts per job type", "Cancel a running job", "Limit concurrency"):
        page.get_by_role("combobox").fill(question.lower())
        expect(page.get_by_role("option").first).to_contain_text(question)
    page.get_by_role("combobox").fill("RedriveRow")  # only the method's signature has this word
    method = page.get_by_role("option").filter(has_text="JobQueue.redrive_many")
    expect(method.locator("small")).to_contain_text("Redrive the given jobs")
    page.get_by_role("combobox").fill("--max-backoff")
    flag = page.get_by_role("listbox").get_by_text("--max-backoff", exact=True).first
    expect(flag).to_have_css("white-space", "nowrap")
    page.get_by_role("combobox").fill("what are the rules of fairnes?")
    expect(page.get_by_role("option").first).to_contain_text("Fairness")
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", name="Fairness")).to_be_in_viewport()
    page.get_by_role("button", name="Contents").click()
    page.get_by_role("navigation", name="On this page").get_by_role("link", name="States").click()
    expect(page.locator(".machine")).to_be_in_viewport()
    page.get_by_role("button", name="More").click()
    expect(page.get_by_role("link", name="Stories", exact=True)).to_be_visible()


@pytest.mark.weekly
def test_progress_of_a_newer_version_is_neither_read_nor_changed(new_context, publish):
    top, page = publish("/", "/paths/safe"), new_context().new_page()
    newer = '{"version": 3, "begun": true, "done": []}'
    page.goto(f"{top}/index.html")
    page.evaluate("text => localStorage.setItem('progress /a/b/', text)", newer)
    page.goto(f"{top}/paths/safe.html")
    expect(page.locator(".continue .primary")).to_have_text("Start →")
    assert page.evaluate("localStorage.getItem('progress /a/b/')") == newer


def test_a_site_of_files_has_the_kits_fonts(page, publish):
    top = publish("/manual/docs/rules")
    page.goto(f"{top}/manual/docs/rules.html")
    assert list_loaded_fonts(page) == {"Inter Kit", "Mono Kit"}


@pytest.mark.pages("site/story.html")
def test_a_story_plays_with_its_drawers_and_any_moment_is_an_address(page, publish):
    top = publish("/scenarios/zombie", "/time_axis.css", "/code/jobqueue/lifecycle.py")
    visit(page, f"{top}/scenarios/zombie.html")
    page.keyboard.press("1")
    page.keyboard.press("End")
    expect(page.locator("[data-card=answer]")).to_contain_text("You guessed")
    page.get_by_role("button", name="Tinker").click()
    page.get_by_role("link", name="What happened").click()
    page.locator("#drawer [data-step='5']").click()
    page.wait_for_url("**/zombie.html?position=6")
    page.get_by_role("link", name="Share").click()
    visit(page, page.locator("#share-link").evaluate("link => link.href") + "&present=1")
    expect(page.locator("body.presenting #stage")).to_have_attribute("data-position", "6")
    page.keyboard.press("Escape")
    page.keyboard.press("f")
    expect(page.locator("#drawer")).to_contain_text("This needs Python")
    page.get_by_role("link", name="Rules of this queue").click()
    page.locator('#drawer a[href*="lifecycle.py"]').first.click()
    expect(page.locator("dialog.function")).to_contain_text("def ")


@pytest.mark.weekly
def test_the_site_keeps_a_visitors_progress_and_continues_from_it(new_context, publish):
    first, second = PATHS["safe"].ideas[:2]
    lessons = [f"/lessons/{idea.lesson}" for idea in (first, second)]
    pictures = ("/manual/docs/front-page.gif", "/manual/docs/front-page.webp")
    top, page = publish("/", "/course", "/paths/safe", *lessons, *pictures), new_context().new_page()
    page.goto(f"{top}/course.html")
    page.get_by_role("button", name=PATHS["safe"].title).click()
    page.get_by_role("link", name="Start →").click()
    page.locator("#whole").check()
    page.get_by_role("link", name="Finish lesson").click()
    page.wait_for_url(f"**{lessons[1]}.html")
    page.goto(f"{top}/paths/safe.html")
    expect(page.locator("a.item.done")).to_contain_text([first.title])
    expect(page.locator(".continue")).to_contain_text(second.title)
    page.goto(f"{top}/index.html")
    page.locator(".primary", has_text="Continue the course").click()
    page.wait_for_url(f"**{lessons[1]}.html")


@pytest.mark.weekly
def test_the_sites_buttons_lead_past_what_is_done(new_context, publish):
    top = publish("/lessons", "/exercises/tenants_and_cost", "/exercises/idempotent_submit_and_receiver")
    page = new_context().new_page()
    done = ["exercises/tenants_and_cost", "lessons/start_here"]
    page.goto(f"{top}/lessons.html")
    page.evaluate("done => localStorage.setItem('progress /a/b/', JSON.stringify({version: 2, done}))", done)
    page.reload()
    expect(page.locator("#begin a")).to_have_text(f"Next: {IDEAS['life_of_a_job'].title} →")
    page.goto(f"{top}/exercises/tenants_and_cost.html")
    expect(page.locator("#score")).to_have_text("✓ Passed: 34 of 34 points.")
    expect(page.locator("main .primary")).to_have_text(["Continue the course →"] * 2)
    page.goto(f"{top}/exercises/idempotent_submit_and_receiver.html")
    expect(page.locator("#score")).to_have_text("Worth 48 points.")


@pytest.mark.weekly
def test_the_sites_map_ends_part_one_and_leads_to_part_two(new_context, publish):
    top, page = publish("/course", "/lessons/heartbeats"), new_context().new_page()
    done = [f"lessons/{idea.lesson}" for idea in PART_ONE_LESSONS]
    page.goto(f"{top}/course.html")
    page.evaluate("done => localStorage.setItem('progress /a/b/', JSON.stringify({version: 2, done}))", done)
    page.reload()
    expect(page.locator(".continue")).to_contain_text(PART_ONE_SKILLS[0])
    page.get_by_role("link", name="Continue to “Heartbeats”").click()
    page.wait_for_url("**/heartbeats.html")


PART_ONE = [idea.lesson for idea in PART_ONE_LESSONS]
NEXT_STEP = """async ([progress, after]) => {
  const { outlook } = await import("./static/js/site/next_step.js");
  const course = JSON.parse(document.querySelector("#paths").textContent);
  const { step, isDone, endsPartOne } = outlook(course, progress, after);
  return [step?.key ?? "", isDone, endsPartOne];
}"""


def test_the_site_chooses_the_next_step_of_the_table(new_context, lite_top):
    page = new_context().new_page()
    page.goto(f"{lite_top}/course.html")
    for case in CASES:
        after = STEPS[case.after].key if case.after else ""
        expected = [case.expected_key, case.is_done, case.ends_part_one]
        assert page.evaluate(NEXT_STEP, [case.on_a_site(), after]) == expected, case


def test_the_sites_last_screen_lists_what_has_passed_in_this_browser(new_context, lite_top):
    page = new_context().new_page()
    page.goto(f"{lite_top}/course.html")
    note = "async done => (await import('./static/js/site/visitor.js')).note({done})"
    page.evaluate(
        note,
        [
            *Case("..running_it -your_queue_grows:6", "", "").on_a_site()["done"],
            "exercises/dead_letters_and_redrive",
        ],
    )
    expect(page.locator(".continue .primary")).to_have_text("Continue to “Your queue, for real” →")
    page.evaluate(note, [STEPS["your_queue_for_real"].key])
    built = ["Build your own queue8 of 8 tasks", "Your queue grows5 of 6 tasks", "Dead letters and redrive"]
    expect(page.locator("#built li:visible")).to_have_text(built)
    expect(page.locator("[data-feat]:visible").last).to_have_text("✓ a lost reply")
    expect(page.locator(".continue .primary:visible, #nothing-built")).to_have_count(0)
    check_access(page)


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("lessons", "tasks", "title", "target", "skip"),
    [
        (["start_here"], [], "The life of a job", "lessons/life_of_a_job.html", []),
        (["life_of_a_job"], [], "Task 1: a queue that runs", "build.html?task=1", ["Skip to “Start here”"]),
        (PART_ONE[:4], range(1, 4), "Pay once", "build.html?task=pay", ["Skip to “Backoff and jitter”"]),
    ],
)
def test_continue_leads_to_the_task_that_is_due(new_context, lite_top, *, lessons, tasks, title, target, skip):
    page = new_context().new_page()
    store_progress(page, lite_top, lessons, tasks)
    expect(page.locator(".continue b")).to_contain_text(title)
    expect(page.locator(".continue .primary")).to_have_js_property("href", f"{lite_top}/{target}")
    expect(page.locator(".continue footer a:visible")).to_have_text(skip)
    expect(page.locator(".idea.next a:has(+ .pill.now)")).to_contain_text(title)
    expect(page.locator("a.item.done[data-key*=task]")).to_have_count(len(tasks))
    page.goto(f"{lite_top}/index.html")
    expect(page.locator(".onward")).to_have_js_property("href", f"{lite_top}/{target}")


def test_the_front_pages_cards_have_a_tick_for_each_task_that_has_passed(new_context, lite_top):
    page = new_context().new_page()
    store_progress(page, lite_top, tasks=[1, 2, 3])
    page.goto(f"{lite_top}/index.html")
    expect(page.locator(".chain a:has(.tick)")).to_have_text(["✓ Task 2", "✓ Task 3"])
    expect(page.get_by_role("link", name="Pay once")).to_have_js_property(
        "href", f"{lite_top}/build.html?task=pay"
    )


@pytest.mark.weekly
@pytest.mark.parametrize("stored_path", ["", "first", "all"])
def test_part_one_ends_with_paying_once_and_leads_to_part_two(new_context, lite_top, stored_path):
    page = new_context().new_page()
    store_progress(page, lite_top, PART_ONE, range(1, 9), stored_path)
    expect(page.locator("a.item.done")).to_have_count(len(PART_ONE) + 8)
    expect(page.locator(".continue .primary")).to_have_text("Continue to “Pay once” →")
    expect(page.locator(".continue footer a:visible")).to_have_text("Skip to “Heartbeats”")
    check_access(page)
    note = "async key => (await import('./static/js/site/visitor.js')).note({done: [key]})"
    page.evaluate(note, "exercises/your_own_queue#task-pay")
    expect(page.locator(".continue b")).to_have_text("✓ You've finished part one.")
    expect(page.locator(".continue .primary")).to_have_text("Continue to “Heartbeats” →")
    expect(page.locator("a.item.done[data-key$=pay]")).to_have_count(1)


@pytest.mark.weekly
def test_an_undecided_race_has_no_tick_and_holds_up_no_visitor(new_context, lite_top):
    page = new_context().new_page()
    store_progress(page, lite_top, [*PART_ONE, "heartbeats"], [*range(1, 8), "pay"])
    note = "async key => (await import('./static/js/site/visitor.js')).note({done: [], undecided: [key]})"
    page.evaluate(note, "exercises/your_own_queue#task-8")
    expect(page.locator(".continue .primary")).to_have_text("Build →")
    page.evaluate(note, "exercises/your_queue_grows#task-1")
    expect(page.locator(".continue .primary")).to_have_js_property(
        "href", f"{lite_top}/lessons/priorities_and_fairness.html"
    )
    expect(page.locator(".idea.next")).to_be_visible()
    expect(page.locator("a.item.done[data-key*=your_queue_grows]")).to_have_count(0)
    page.goto(f"{lite_top}/lessons/priorities_and_fairness.html")
    expect(page.locator("#after-lesson")).to_have_js_property(
        "href", f"{lite_top}/build/your_queue_grows.html?task=2"
    )


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("address", "stays"), [("build.html?task=3", True), ("build/your_queue_grows.html?task=2", False)]
)
def test_a_lesson_opens_beside_the_page_and_its_end_returns_there(new_context, lite_top, address, stays):
    page = new_context().new_page()
    store_progress(page, lite_top, tasks=[1])
    page.goto(f"{lite_top}/{address}")
    page.evaluate("window.hasStayed = true")
    with page.expect_popup() as opened:
        page.get_by_role(
            "link", name=IDEAS["zombies_and_fencing" if stays else "priorities_and_fairness"].title
        ).click()
    opened.value.wait_for_load_state()
    finish_lesson(opened.value)
    expect(page.locator("#task-title")).to_have_text("Task 2: leases expire")
    assert page.evaluate("'hasStayed' in window") is stays
    assert "lessons/" in page.evaluate("localStorage['progress /a/b/c/']")


def test_a_download_that_is_pressed_before_the_editor_has_loaded_waits_for_it(new_context, lite_top):
    page = new_context().new_page()
    held = []
    page.route("**/code_view.js", lambda route: held.append(route))  # noqa: PLW0108 - Playwright needs a function
    page.goto(f"{lite_top}/build.html", wait_until="commit")
    until(lambda: page.is_visible("#download") and held)
    with page.expect_download() as download:
        page.click("#download")
        held.pop().continue_()
    assert "class JobQueue" in download.value.path().read_text(encoding="utf-8")


STORE = "([key, text]) => localStorage.setItem(`${key} /a/b/c/`, text)"
CHANGE_TENANTS = """async () => {
  const record = await import("/a/b/c/static/js/site/own_files.js");
  record.change("tenants_and_cost", { files: record.read().files, step: "2", ticks: ["1"] });
}"""


SAVE = """async ([exercise, content]) => {
  const record = await import("/a/b/c/static/js/site/own_files.js");
  const files = { ...record.read().files, [`answers/${exercise}.py`]: { content, seconds: 1 } };
  record.change(exercise, { files, opened: { version: content } });
  return localStorage["own queue /a/b/c/"];
}"""
HAS_ANSWERS = """async (contents) => {
  const record = await import("/a/b/c/static/js/site/own_files.js");
  return Object.values(record.read().files).map((file) => file.content).join() === contents;
}"""


def test_a_save_outlives_the_write_of_a_tab_that_has_not_seen_it_but_not_a_later_save(new_context, lite_top):
    context = new_context()
    first, second = context.new_page(), context.new_page()
    for page in first, second:
        page.goto(f"{lite_top}/course.html")
    first.evaluate(SAVE, ["your_own_queue", "old"])
    until(lambda: second.evaluate(HAS_ANSWERS, "old"))
    unaware = second.evaluate(SAVE, ["idempotent_submit_and_receiver", "draft"]).replace("draft", "eight")
    first.evaluate(SAVE, ["your_own_queue", "new"])
    until(lambda: second.evaluate(HAS_ANSWERS, "new,draft"))

    second.evaluate(STORE, ["own queue", unaware])
    until(lambda: second.evaluate(HAS_ANSWERS, "new,eight"))

    second.evaluate(SAVE, ["your_own_queue", "newer"])
    until(lambda: first.evaluate(HAS_ANSWERS, "newer,eight"))


@pytest.mark.parametrize("kept", sorted(KEPT.glob("*/site_progress.json")), ids=lambda path: path.parent.name)
def test_a_releases_progress_in_a_browser_opens_whole(new_context, lite_top, kept):
    stored = kept.read_text(encoding="utf-8")
    page = new_context().new_page()
    page.goto(f"{lite_top}/course.html")
    page.evaluate(STORE, ["progress", stored])
    page.reload()
    expect(page.locator("a.item.done")).to_contain_text(["The life of a job", "Task 1", "Task 2"])
    expect(page.locator("a.item.done:has(.passed-earlier)")).to_contain_text(["Task 2"])


def test_a_releases_ticks_keep_their_meaning_and_are_stored_by_name(new_context, lite_top):
    page = new_context().new_page()
    page.goto(f"{lite_top}/course.html")
    done = [
        "lessons/07_priorities_and_fairness",
        "lessons/09_skip_locked",
        "exercises/ex09",
        "exercises/ex19#from-kit",
    ]
    unchanged = ["exercises/ex51", "exercises/ex04", "missions/zombie"]
    record = {"version": 1, "done": done + unchanged, "undecided": ["exercises/ex19#task-1"], "cards": "zombie"}
    page.evaluate(STORE, ["progress", json.dumps(record)])
    page.goto(f"{lite_top}/paths/all.html")

    stored = page.evaluate("JSON.parse(localStorage['progress /a/b/c/'])")
    assert stored["done"] == [
        "lessons/priorities_and_fairness",
        "lessons/skip_locked",
        "exercises/tenants_and_cost",
        "exercises/your_queue_grows#from-kit",
        *unchanged,
    ]
    assert stored["undecided"] == ["exercises/your_queue_grows#task-1"]
    assert (stored["version"], stored["cards"]) == (2, "zombie")
    expect(page.locator("a.item.done[data-key='lessons/priorities_and_fairness']")).to_be_attached()
    expect(page.locator("a.item.done[data-key='lessons/heartbeats']")).to_have_count(0)
    expect(page.locator("a.item.done[data-key='exercises/skip_locked']")).to_have_count(0)


FULL_STORAGE = "Storage.prototype.setItem = () => { throw new DOMException('full', 'QuotaExceededError') }"


@pytest.mark.parametrize("is_full", [False, True])
def test_a_releases_answer_and_draft_open_in_two_tabs_even_if_the_storage_is_full(
    new_context, lite_top, is_full
):
    released = (KEPT / "2553f9fd" / "site_answers.json").read_text(encoding="utf-8")
    draft = {"text": "unsaved = 1", "base": json.loads(released)["pages"]["ex18"]["opened"]["version"]}
    context = new_context()
    first, second = context.new_page(), context.new_page()
    first.goto(f"{lite_top}/course.html")
    first.evaluate(STORE, ["own queue", released])
    first.evaluate("text => localStorage['draft /a/b/c/ex18_your_own_queue.py'] = text", json.dumps(draft))
    if is_full:
        context.add_init_script(FULL_STORAGE)

    for page in first, second:
        page.goto(f"{lite_top}/build.html", wait_until="commit")
    for page in first, second:
        expect(page.locator("#task-title")).to_contain_text("Task 2")
        expect(page.locator("#steps .earlier")).to_have_count(2)
        expect(page.locator("#editor .cm-content")).to_have_text("unsaved = 1")
        expect(page.locator("#conflict")).to_be_hidden()
    stored = first.evaluate("JSON.parse(localStorage['own queue /a/b/c/'])")
    assert stored["files"] == json.loads(released)["files"]
    assert (stored["version"], *stored["pages"]) == ((1, "ex18") if is_full else (2, "your_own_queue"))


def test_a_releases_draft_waits_behind_a_newer_one(new_context, lite_top):
    page = new_context().new_page()
    page.goto(f"{lite_top}/course.html")
    read_both = """async () => {
      const { draftOf, keepDraft } = await import("./static/js/editor/drafts.js");
      const path = "/home/ada/answers/newest_wins.py";
      keepDraft(path, { text: "new" });
      localStorage["draft /home/ada/answers/ex16_newest_wins.py"] = '{"text": "old"}';
      const first = draftOf(path);
      keepDraft(path, null);
      return [first.text, draftOf(path).text];
    }"""
    assert page.evaluate(read_both) == ["new", "old"]


@pytest.mark.parametrize("key", ["guess /a/b/c/02b/from_now", "guess 02b/from_now"])
def test_a_releases_guess_opens_in_its_lesson(new_context, lite_top, key):
    html = f"""{render_old_names()}<p id="resume" hidden><a href=""></a></p>
    <div data-question="heartbeats/from_now"><input type="radio" value="0"><input type="radio" value="1"></div>
    <script type="module" src="../static/js/lesson.js"></script>"""
    page = new_context().new_page()
    page.route("**/one.html", lambda route: route.fulfill(body=html, content_type="text/html"))
    page.goto(f"{lite_top}/lessons/one.html")
    page.evaluate("key => localStorage[key] = '1'", key)
    page.reload()
    expect(page.locator(":checked")).to_have_value("1")


def test_a_released_record_opens_whole_also_after_another_exercise_has_stored_its_page(new_context, lite_top):
    released = (KEPT / "10c8dc71" / "site_answers.json").read_text(encoding="utf-8")
    page = new_context().new_page()
    page.goto(f"{lite_top}/course.html")
    page.evaluate(STORE, ["own queue", released])
    page.evaluate(CHANGE_TENANTS)
    page.goto(f"{lite_top}/build/tenants_and_cost.html")
    expect(page.locator("#task-title")).to_contain_text("Task 2")
    page.goto(f"{lite_top}/build.html")
    expect(page.locator("#task-title")).to_contain_text("Task 3")
    expect(page.locator("#steps .earlier")).to_have_count(2)
    expect(page.locator("#code-state")).to_have_text("Saved")
    with page.expect_download() as download:
        page.click("#download")
    assert download.value.path().read_text(encoding="utf-8") == json.loads(released)["opened"]["text"]
    assert page.evaluate("JSON.parse(localStorage['own queue /a/b/c/']).files") == json.loads(released)["files"]


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("key", "text"),
    [
        ("own queue", '{"version": 1, "fi'),
        ("own queue", '{"version": 1, "files": {"a": 1}}'),
        ("progress", "["),
    ],
)
def test_a_record_that_cannot_be_read_is_set_aside_and_offered(new_context, lite_top, key, text):
    page = new_context().new_page()
    page.goto(f"{lite_top}/course.html")
    page.evaluate(STORE, [key, text])
    page.goto(f"{lite_top}/paths/safe.html")
    page.evaluate(CHANGE_TENANTS)
    expect(page.locator("#set-aside")).to_be_visible()
    page.reload()
    with page.expect_download() as download:
        page.get_by_role("button", name="Save a copy").click()
    assert text in download.value.path().read_text(encoding="utf-8")
    page.get_by_role("button", name="Hide").click()
    page.reload()
    expect(page.locator("#set-aside")).to_be_hidden()
    assert text in page.evaluate("Object.values(localStorage)")


@pytest.mark.weekly
@pytest.mark.parametrize("key", ["own queue", "progress"])
def test_without_room_to_set_it_aside_a_record_stays(new_context, lite_top, key):
    page = new_context().new_page()
    page.goto(f"{lite_top}/course.html")
    page.evaluate(STORE, [key, "damaged"])
    page.add_init_script("""const store = Storage.prototype.setItem;
    Storage.prototype.setItem = function (key, text) {
      if (text === "damaged") throw new DOMException("full", "QuotaExceededError");
      store.call(this, key, text);
    }""")
    page.goto(f"{lite_top}/paths/safe.html")
    page.evaluate(CHANGE_TENANTS)
    assert page.evaluate(f"localStorage['{key} /a/b/c/']") == "damaged"


@pytest.mark.weekly
def test_the_first_run_asks_the_browser_to_keep_the_storage(new_context, lite_top):
    page = new_context().new_page()
    page.add_init_script("window.asked = 0; navigator.storage.persist = async () => window.asked++")
    page.goto(f"{lite_top}/build/tenants_and_cost.html")
    expect(page.locator("#code-state")).to_have_text("Not started")
    assert page.evaluate("asked") == 0
    page.click("#run")
    page.wait_for_function("asked === 1")


@pytest.mark.weekly
def test_each_site_keeps_its_own_guesses_and_a_releases_guesses_open(new_context, publish, lite_top):
    html = """<p id="resume" hidden><a href=""></a></p>
    <div data-question="q"><input type="radio" name="q" value="a"><input type="radio" name="q" value="b"></div>
    <script type="module" src="../static/js/lesson.js"></script>"""
    page = new_context().new_page()
    page.route("**/one.html", lambda route: route.fulfill(body=html, content_type="text/html"))
    page.goto(f"{lite_top}/lessons/one.html")
    page.evaluate("localStorage['guess q'] = 'a'")
    page.check("[value=b]")
    for top, guess in (publish(), "a"), (lite_top, "b"):
        page.goto(f"{top}/lessons/one.html")
        expect(page.locator(":checked")).to_have_value(guess)


@pytest.mark.weekly
def test_another_paths_map_has_only_the_tasks_that_are_done(new_context, lite_top):
    page = new_context().new_page()
    store_progress(page, lite_top, tasks=[1, 2], path="safe")
    expect(page.locator("[data-key*=task]:visible")).to_have_text(["✓ Task 2: leases expire your own queue"])


@pytest.mark.weekly
def test_the_whole_course_is_done_with_its_lessons(new_context, lite_top):
    page = new_context().new_page()
    store_progress(page, lite_top, IDEAS, path="all")
    expect(page.locator(".continue b")).to_have_text("✓ You've finished the course.")


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("path", "tasks", "words", "target"),
    [
        ("", [1, 2], "Finish lesson and open task 3 →", "build.html?task=3"),
        ("first", [1], "Finish lesson and open task 2 →", "build.html?task=2"),
        ("first", [1, 2, 3], "Finish lesson and open “Pay once” →", "build.html?task=pay"),
        (
            "first",
            [1, 2, 3, "pay"],
            "Finish lesson and open “Backoff and jitter” →",
            "lessons/backoff_and_jitter.html",
        ),
        ("safe", [], "Finish lesson and open “Backoff and jitter” →", "lessons/backoff_and_jitter.html"),
    ],
)
def test_a_lessons_end_opens_the_first_open_task(new_context, lite_top, *, path, tasks, words, target):
    page = new_context().new_page()
    store_progress(page, lite_top, tasks=tasks, path=path)
    page.goto(f"{lite_top}/lessons/zombies_and_fencing.html")
    page.get_by_role("link", name=words, exact=True).click()
    page.wait_for_url(f"{lite_top}/{target}")
    page.goto(f"{lite_top}/course.html")
    expect(page.locator(".cell.learn a.done").first).to_contain_text(IDEAS["zombies_and_fencing"].title)


@pytest.mark.weekly
def test_only_the_front_pages_form_is_kept(new_context, lite_top):
    page = new_context().new_page()
    html = '<form id="world"></form><script type="module" src="static/js/site/visitor.js"></script>'
    page.route("**/form.html", lambda route: route.fulfill(body=html, content_type="text/html"))
    page.goto(f"{lite_top}/form.html")
    assert page.evaluate("async () => (await import('./static/js/site/visitor.js')).read().version") == 2

    page.goto(f"{lite_top}/index.html")
    page.evaluate("document.querySelector('#world').elements.cards.value = 'zombie'")
    assert "zombie" in page.evaluate("localStorage.getItem('progress /a/b/c/')")


@pytest.mark.weekly
def test_the_sites_map_shows_what_was_done_beyond_the_path(page, publish):
    page.goto(f"{publish('/paths/safe')}/paths/safe.html")
    expect(page.get_by_text("Beyond this path")).to_be_attached()
    expect(page.get_by_text("Beyond this path")).to_be_hidden()
    progress = '{"version": 1, "done": ["scenarios/aging", "scenarios/zombie"]}'
    page.evaluate("text => localStorage.setItem('progress /a/b/', text)", progress)
    page.reload()
    expect(page.locator("#beyond a:visible")).to_have_text(["✓ Aging"])


@pytest.mark.weekly
def test_without_python_the_presets_are_there_and_each_link_to_a_mission_is_marked(page, publish):
    top = publish("/course", "/load", "/load?preset=outage", "/plot.css")
    page.goto(f"{top}/course.html")
    links = page.locator("a[href^='missions'], a[href='open.html']").all_text_contents()
    assert len(links) > 3
    assert [text for text in links if "needs Python" not in text] == []
    page.goto(f"{top}/load.html")
    page.get_by_role("link", name=PRESETS["outage"].title, exact=True).click()
    expect(page.locator("legend").first).to_have_text(PRESETS["outage"].question)
    expect(page.locator(".python")).to_contain_text("you need Python")
    check_access(page)


@pytest.mark.pages("site/no_file.html")
def test_a_first_picture_says_so_when_python_does_not_start(new_context, publish, host):
    top, site = publish(), Site(has_lite=True)
    writer = SiteWriter(create_static_board(site, {}), site, host / "a" / "b" / "lite")
    writer.copy_static_files()
    for address in ("/404", "/missions/zombie"):
        writer.write_page(address)
    page = new_context().new_page()
    page.goto(f"{top}/lite/missions/zombie.html")
    page.get_by_role("button", name="Play in your browser").click()
    expect(page.locator("#python")).to_contain_text("Python didn't start")
    expect(page.get_by_role("button", name="Play in your browser")).to_be_visible()
    page.goto(f"{top}/lite/404.html")
    expect(page.get_by_role("link", name="the front page")).to_be_visible()
    check_access(page)


@pytest.mark.pages("site/build.html")
def test_without_its_python_the_build_page_says_so_and_still_has_its_tasks_and_editor(
    new_context, lite_top, host
):
    site = Site(has_lite=True)
    SiteWriter(create_static_board(site, {}), site, host / "a" / "b" / "c").write_page("/build")
    page = new_context().new_page()
    page.goto(f"{lite_top}/build.html?task=3")
    expect(page.locator("#loading")).to_contain_text("Python didn't start")
    expect(page.locator("#task-title")).to_contain_text("Task 3")
    page.click("#step-pay")
    expect(page.locator("#task-title")).to_have_text("Pay once")
    page.go_back()
    expect(page.locator("#task-title")).to_contain_text("Task 3")

    page.locator("#editor .cm-content").click()
    page.keyboard.press("ControlOrMeta+a")
    page.keyboard.insert_text("mine = 1")
    page.click("#run")
    expect(page.locator("#code-problem")).to_contain_text("Not saved. Python didn't start")
    page.reload()
    with page.expect_download() as download:
        page.click("#download")
    assert download.value.path().read_text() == "mine = 1"
    check_access(page)


def test_the_next_task_starts_at_its_top_and_keeps_the_chosen_width(new_context, lite_top, host):
    site = Site(has_lite=True)
    SiteWriter(create_static_board(site, {}), site, host / "a" / "b" / "c").write_page("/build")
    page = new_context().new_page()
    page.goto(f"{lite_top}/build.html?task=3")
    page.locator("#editor .cm-content").wait_for()
    page.locator("#divider").press("ArrowRight")
    width = page.locator("#task").bounding_box()["width"]
    rules = page.locator("#task-rules")
    rules.evaluate("rules => rules.scrollTo(0, 40)")
    expect(rules).to_have_js_property("scrollTop", 40)

    page.get_by_role("tab", name="Example").click()  # which hides the scrolled panel
    page.click("#step-4")
    expect(page.locator("#task-title")).to_contain_text("Task 4")
    expect(rules).to_be_visible()
    expect(rules).to_have_js_property("scrollTop", 0)
    expect(page.locator("body")).to_contain_class("text-continues")
    assert page.locator("#task").bounding_box()["width"] == width
