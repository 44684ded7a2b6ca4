"""Every page of the board, from the request until the whole page has arrived."""

import time
from functools import partial
from urllib.request import HTTPCookieProcessor, ProxyHandler, build_opener

from exercises.course import IDEAS
from exercises.grader.judging.catalogue import catalogue
from exercises.missions import MISSIONS
from exercises.stories import SCENARIOS
from exercises.stories.saved_runs.recipe import Recipe
from jobqueue.simulation.load import PRESETS
from tests.benchmarks.waits.user import MAX_SECONDS, wait_until_shown
from tests.worker.boards import ROOT
from webui.reading.source import source_files
from webui.stories.boards import Board
from webui.stories.drawers import TITLES

LIVE_PAGES = ["live/", "live/jobs", "live/dead", "live/jobs/J1", "live/jobs/J1/payload", "live/submit"]
LIVE_PAGES += ["live/sign-in", "healthz"]
COURSE_PAGES = ["", "course", "lessons", "exercises", "review", "stories", "missions"]


def list_other_pages():
    """Return the addresses of the pages that don't grow with a course or a store, grouped by their row."""
    story, with_chart = (f"b/{Board.at_start((Recipe(name),)).code}" for name in ("zombie", "hhhnnl"))
    manual = sorted(path.relative_to(ROOT).with_suffix("").as_posix() for path in ROOT.glob("docs/**/*.md"))
    single = [
        "play",
        "open",
        "lessons/playground",
        "manual",
        "manual/search.json",
        "load?preset=storm&jitter=1",
    ]
    parts = ["", "/steps", "/story.json", "/timeline.svg", "/jobs/J1?position=5", "/workers/A?position=5"]
    return {f"/{address}": [address] for address in single} | {
        "the slowest story": [f"scenarios/{name}" for name in SCENARIOS],
        "the slowest part of a story": [story + part for part in parts],
        "a story's chart": [f"{with_chart}/chart-1.svg"],
        "the slowest drawer": [f"{story}/drawers/{name}" for name in TITLES],
        "the slowest mission": [f"missions/{name}" for name in MISSIONS],
        "the slowest outlook of a mission": [f"missions/{name}/outlook" for name in MISSIONS],
        "a mission as a test": ["missions/zombie/test.py?made=a-polls"],
        "the slowest preset of the load lab": [f"load?preset={name}" for name in PRESETS],
        "the slowest exercise": [f"exercises/{exercise.short}" for exercise in catalogue()],
        "the slowest starter": [f"starters/{exercise.short}.txt" for exercise in catalogue()],
        "the slowest page of the manual": [f"manual/{name}" for name in manual],
        "the slowest source file": [f"code/jobqueue/{name}" for name in source_files()],
    }


def fetch(url):
    """Load a page. Like a browser, reload it for as long as it asks for that. An error status raises."""
    opener = build_opener(ProxyHandler({}), HTTPCookieProcessor())
    deadline = time.monotonic() + MAX_SECONDS
    while time.monotonic() < deadline:
        with opener.open(url, timeout=MAX_SECONDS) as response:
            response.read()
        if "Refresh" not in response.headers:
            return
        time.sleep(float(response.headers["Refresh"]))
    raise TimeoutError(f"{url} keeps reloading")


def visit(user, board, addresses, row):
    """Request each address twice, and record the slowest first request and the slowest second request."""
    for wait in f"{row}, first", f"{row}, again":
        times = []
        for address in addresses:
            started_at = time.perf_counter()
            fetch(board + address)
            times.append(time.perf_counter() - started_at)
        user.waits[wait] = max(times)


def visit_course(user, *, is_finished):
    if is_finished:
        user.finish_course()
    board = user.serve("jobkit board")
    for address in COURSE_PAGES:
        visit(user, board, [address], f"/{address}")


def visit_live_queue(user, jobs):
    user.fill_store(jobs)
    board = user.serve("jobkit board --db sqlite:///jobs.db")
    for address in LIVE_PAGES:
        visit(user, board, [address], f"/{address}")


def visit_other_pages(user):
    board = user.serve("jobkit board")
    for row, addresses in list_other_pages().items():
        visit(user, board, addresses, row)


def read_lesson(user, lesson):
    """Open a lesson's page in a browser, on a board that has never run the lesson."""
    page = user.open_browser()
    url = f"{user.serve('jobkit board')}lessons/{lesson}"
    with_outputs = "article.lesson:not(:has(> .notice progress, > .refuse)) .output"
    with user.timing("first, with outputs"):
        with user.timing("first, the text"):
            page.goto(url, wait_until="commit")
            wait_until_shown(page, "article.lesson .prose")
        wait_until_shown(page, f"{with_outputs}, article.lesson > .refuse")
        assert page.query_selector(with_outputs), page.inner_text(".refuse")
    with user.timing("again"):
        page.goto(url, wait_until="commit")
        wait_until_shown(page, with_outputs)


def list_scenarios():
    yield "pages, empty course", partial(visit_course, is_finished=False)
    yield "pages, full course", partial(visit_course, is_finished=True)
    for jobs in 1000, 10_000:
        yield f"pages, {jobs:,} jobs", partial(visit_live_queue, jobs=jobs)
    yield "other pages", visit_other_pages
    for lesson in IDEAS:
        yield f"lesson page, {lesson}", partial(read_lesson, lesson=lesson)
