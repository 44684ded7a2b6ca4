"""What holds for every page: its text can be read in each window, and it has the kit's frame and fonts."""

from contextlib import ExitStack, closing
from functools import cache
from pathlib import Path
from typing import NamedTuple

import pytest
from flask import render_template
from playwright.sync_api import expect

from exercises.course import IDEAS
from jobqueue import JobQueue, ManualClock, RetryPolicy, SystemClock, WeightedBands
from tests.browser.conftest import list_loaded_fonts, list_page_templates
from tests.exercises.own_queue_stages import after_task
from tests.webui.notebook_board import Notebook, Page
from webui import create_app
from webui.live.service import Service
from webui.middleware.token_files import load_or_create_tokens
from webui.reading.outputs import run_lesson
from webui.serving.server import listen, serve_in_background
from webui.site.addresses import ROOT
from webui.site.pages import Site, create_static_board

pytestmark = pytest.mark.slow

WINDOWS = [(1366, 650), (1024, 768), (390, 844)]
UNREADABLE_TEXT = Path(__file__).with_name("unreadable_text.js").read_text(encoding="utf-8")
WITH_A_STAGE = {"board.html", "missions/play.html", "site/story.html"}
WITHOUT_THE_FRAME = {
    "workbench/page.html",
    "site/build.html",
    "own/page.html",
}  # an editor, a notebook's output


class Case(NamedTuple):
    """A page's template, its address on one of the `servers`, and a button that leads to it from there."""

    template: str
    address: str
    button: str = ""


CASES = [
    Case("front/page.html", "{board}/"),
    Case("course/home.html", "{board}/course"),
    Case("course/list.html", "{board}/lessons"),
    Case("course/list.html", "{board}/exercises"),
    Case("course/review.html", "{board}/review"),
    Case("gallery.html", "{board}/stories"),
    Case("missions/list.html", "{board}/missions"),
    Case("lesson.html", "{board}/lessons/zombies_and_fencing"),
    Case("playground.html", "{board}/lessons/playground"),
    Case("exercise.html", "{board}/exercises/dead_letters_and_redrive"),
    Case("manual.html", "{board}/manual/docs/rules"),
    Case("code.html", "{board}/code/jobqueue/clock.py"),
    Case("board.html", "{board}/scenarios/zombie?position=10"),
    Case("missions/play.html", "{board}/missions/two_holders?made=a-polls.10-s-pass.b-polls"),
    Case("open.html", "{board}/open"),
    Case("load.html", "{board}/load"),
    Case("waiting.html", "{board}/waiting"),
    Case("problem.html", "{board}/no-such-page"),
    Case("workbench/page.html", "{board}/build?task=2"),
    Case("workbench/elsewhere.html", "{shared}/build"),
    Case("live/overview.html", "{board}/live/"),
    Case("live/jobs.html", "{board}/live/jobs"),
    Case("live/job.html", "{board}/live/jobs/J1"),
    Case("live/dead.html", "{board}/live/dead"),
    Case("live/confirm.html", "{board}/live/dead", button="Redrive all"),
    Case("live/submit.html", "{board}/live/submit"),
    Case("live/sign_in.html", "{keyless}/live/sign-in"),
    Case("own/page.html", "{notebook}"),
    Case("site/front.html", "{site}/"),
    Case("site/story.html", "{site}/scenarios/zombie"),
    Case("site/get.html", "{site}/get"),
    Case("site/no_file.html", "{site}/404"),
    Case("site/build.html", "{lite}/build"),
]
EACH_PAGE = [
    pytest.param(case, id=f"{case.template} {case.address}", marks=pytest.mark.pages(case.template))
    for case in CASES
]


def create_live_queue():
    """Return a queue with a job in each state."""
    queue = JobQueue(SystemClock(), RetryPolicy(1, 0, 0), scheduler=WeightedBands())
    queue.submit_many(["report"] * 5)
    dead, done, _running = queue.poll_many("worker one", 3_600_000, 3)
    queue.fail(dead.job_id, dead.token, "ConnectionError: no route to host")
    queue.complete(done.job_id, done.token)
    queue.cancel("J5")
    return queue


def create_learners_board(work, service):
    answers = work / "answers"
    answers.mkdir()
    (answers / "your_own_queue.py").write_text(after_task(1), encoding="utf-8")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("webui.app.read_cached_outputs", cache(run_lesson))
        app = create_app({"WORK_FOLDER": work, "HAS_KEY": True}, service)
    # The real page leaves after a second.
    app.add_url_rule(
        "/waiting", "waiting", lambda: render_template("waiting.html", what="This run is being computed")
    )
    return app


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    """Serve each kind of board, and return their addresses by name."""
    work = tmp_path_factory.mktemp("work")
    service = Service(create_live_queue(), load_or_create_tokens(work / "tokens.toml")[0])
    notebook = Notebook()
    queue = JobQueue(ManualClock())
    queue.submit_many(["parcel"] * 5)
    pinned = Page(notebook, queue, 3, lambda _context: "sent")
    pinned.press("step", "step")
    apps_and_paths = {
        "board": (create_learners_board(work, service), ""),
        "keyless": (create_app({"BOARD_ID": "this board"}, service), ""),
        "shared": (create_app(), ""),
        "notebook": (notebook.boards.create_app(), f"/{pinned.secret}"),
        "site": (create_static_board(Site(), {}), ROOT),
        "lite": (create_static_board(Site(has_lite=True), {}), ROOT),
    }
    with ExitStack() as stack:
        stack.callback(service.health.stop)
        addresses = {}
        for name, (app, path) in apps_and_paths.items():
            sock = stack.enter_context(closing(listen("127.0.0.1", 0)))
            stack.enter_context(serve_in_background(app, sock))
            addresses[name] = f"http://127.0.0.1:{sock.getsockname()[1]}{path}"
        yield addresses


@pytest.fixture
def still_page(new_context):
    """A page on which no job is on its way, since that would cover a text for a moment."""
    page = new_context(reduced_motion="reduce").new_page()
    page.add_init_script("window.setInterval = () => 0")
    return page


def open_case(page, servers, case, window):
    width, height = window
    page.set_viewport_size({"width": width, "height": height})
    page.goto(case.address.format(**servers))
    if case.button:
        page.get_by_role("button", name=case.button).click()
        page.get_by_role("button", name=case.button).wait_for(state="detached")
        page.wait_for_load_state()  # the button is gone before the next page has its body
    if case.template in WITH_A_STAGE:
        page.wait_for_selector("#stage.set")
    if case.template == "site/build.html":
        # There is no Python here. Until that has started, a bar floats above the page on purpose.
        page.get_by_text("Python didn't start").first.wait_for()
        page.locator("#loading").evaluate("bar => bar.remove()")
    if case.template == "lesson.html":
        page.check("#whole")


def test_every_page_is_a_case():
    assert {case.template for case in CASES} == list_page_templates()


@pytest.mark.parametrize("case", EACH_PAGE)
def test_no_text_is_covered_clipped_or_overprinted(still_page, servers, case):
    faults = []
    for window in WINDOWS:
        open_case(still_page, servers, case, window)
        faults += [f"{window}: {fault}" for fault in still_page.evaluate(UNREADABLE_TEXT)]
    assert not faults, "\n".join(faults)


@pytest.mark.weekly
@pytest.mark.parametrize("idea", IDEAS.values(), ids=IDEAS)
def test_no_text_of_a_lesson_is_covered_clipped_or_overprinted(still_page, servers, idea):
    case = Case("lesson.html", f"{{board}}/lessons/{idea.lesson}")
    test_no_text_is_covered_clipped_or_overprinted(still_page, servers, case)


@pytest.mark.parametrize(
    ("damage", "fault"),
    [
        ({"height": "8px", "overflow": "hidden"}, "clipped: Did you"),
        ({"marginTop": "-48px"}, "overprinted: "),
        ({"marginTop": "-48px", "position": "relative", "background": "white"}, "covered by p: Open a saved"),
        ({"translate": "-900px"}, "beside the window: Did you"),
        ({"width": "2000px"}, "the page scrolls sideways"),
    ],
)
def test_the_check_finds_each_kind_of_fault(page, damage, fault):
    page.goto("/open")
    page.locator("main p").first.evaluate("(text, damage) => { Object.assign(text.style, damage) }", damage)
    assert any(found.startswith(fault) for found in page.evaluate(UNREADABLE_TEXT))


def test_a_long_word_in_a_teachers_title_wraps(still_page, servers):
    open_case(
        still_page, servers, Case("exercise.html", "{board}/exercises/dead_letters_and_redrive"), (320, 568)
    )
    still_page.locator("h1").evaluate("title => { title.textContent = 'Warteschlangen'.repeat(4) }")
    assert still_page.evaluate(UNREADABLE_TEXT) == []


def test_the_largest_count_fits_its_tray(still_page, servers):
    open_case(still_page, servers, Case("live/overview.html", "{board}/live/"), (768, 900))
    spills = still_page.locator(".trays").evaluate("""trays => {
      for (const number of trays.querySelectorAll("b")) number.textContent = "100,000+";
      return [...trays.children].map((tray) => tray.scrollWidth > tray.clientWidth);
    }""")
    assert spills == [False, False, False]


LIST_TYPEFACES = """() => {
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), typefaces = [];
  while (walker.nextNode()) {
    const { data, parentElement } = walker.currentNode;
    if (data.trim() && parentElement.checkVisibility())
      typefaces.push(getComputedStyle(parentElement).fontFamily.split(",")[0]);
  }
  return typefaces;
}"""


@pytest.mark.parametrize("case", EACH_PAGE)
def test_a_page_has_the_kits_fonts_and_frame(still_page, servers, case):
    open_case(still_page, servers, case, (1600, 900))
    assert set(still_page.evaluate(LIST_TYPEFACES)) <= {'"Inter Kit"', '"Mono Kit"'}
    assert "Inter Kit" in list_loaded_fonts(still_page)
    if case.template in WITHOUT_THE_FRAME:
        return

    title = still_page.locator("h1")
    expect(title).to_have_css("font-size", "24px")
    box = title.bounding_box()
    assert box["x"] in {(1600 - 1376) / 2, (1600 - 760) / 2}
    assert box["y"] == pytest.approx(44 + 18, abs=2)
    assert still_page.locator(".top .brand img").bounding_box()["x"] == (1600 - 1376) / 2
