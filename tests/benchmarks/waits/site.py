"""A first visit to a site that `jobkit site --lite` has built."""

import threading
from functools import partial
from http.server import ThreadingHTTPServer

from exercises.course import OWN_QUEUE
from exercises.grader.judging.catalogue import find
from tests.benchmarks.waits.exercises import solve_on_page
from tests.benchmarks.waits.user import wait_until_shown
from tests.browser.built_site import Host

COUNTS = "[...document.querySelectorAll('[data-count]')].map((count) => count.textContent).join()"
RECORDING = "document.querySelector('#recording img')"


def serve_site(user):
    """Return the site's URL, after starting a server if the site is a folder."""
    site = user.checkout.site
    if site.startswith(("http://", "https://")):
        return site.rstrip("/")
    server = ThreadingHTTPServer(("127.0.0.1", user.find_port()), partial(Host, directory=site))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    user.cleanup.enter_context(server)
    user.cleanup.callback(server.shutdown)
    return f"http://127.0.0.1:{server.server_port}"


def visit_front_page(user):
    """Open the front page, and start Python immediately. All times count from the click on the link."""
    site = serve_site(user)
    page = user.open_browser()
    has_moved = f"before => {COUNTS} !== before"
    with user.timing("Python has started, and a job moves"):
        with user.timing("something to watch"):
            with user.timing("the picture"):
                page.goto(f"{site}/index.html")
                wait_until_shown(page, "[data-count=running]")
            counts = page.evaluate(COUNTS)
            page.click("#python button")
            page.wait_for_function(f"{has_moved} || {RECORDING}?.naturalWidth", arg=counts, polling=50)
        page.wait_for_function(has_moved, arg=counts, polling=50)


def solve_first_task(user):
    site = serve_site(user)
    solve_on_page(user, user.open_browser(), f"{site}/build.html", find(OWN_QUEUE), task=1)


def list_scenarios():
    yield "site, front page", visit_front_page
    yield "site, first task", solve_first_task
