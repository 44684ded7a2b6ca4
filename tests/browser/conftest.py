"""A real browser: Chromium as the machine has it, and the board served from this process.

Where there is no Chromium these tests are skipped with one line; where `CI` is set that is a failure.
"""

from __future__ import annotations

import os
import shutil
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
from flask import template_rendered

import webui
from tests.patience import PATIENCE
from webui import create_app
from webui.serving.server import listen, serve_in_background

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from playwright.sync_api import Browser, BrowserContext, ConsoleMessage, Page, Request, WebError

NAMES = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"]  # the lightest first
CHROMIUM = next(filter(None, map(shutil.which, [os.environ.get("JOBKIT_CHROMIUM", ""), *NAMES])), None)
MISSING = "no Chromium on this machine: install the package chromium to run the browser tests"
HERE = Path(__file__).parent


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Mark everything in this folder."""
    for item in items:
        if HERE in item.path.parents:
            item.add_marker("browser")


@pytest.fixture(scope="module", autouse=True)
def quick_checks(known_passes: None) -> None:
    """These tests are about pages, so a check that some code has passed needn't run again."""


@pytest.fixture(scope="session")
def browser_type_launch_args() -> dict[str, Any]:
    """Launch the installed Chromium, quiet on the network."""
    if CHROMIUM is None:
        if os.environ.get("CI"):
            pytest.fail(MISSING)
        pytest.skip(MISSING)
    quiet = ["first-run", "background-networking", "component-update", "sync"]
    flags = ["--disable-gpu", "--disable-quic", "--no-first-run"]
    return {"executable_path": CHROMIUM, "args": flags + [f"--disable-{name}" for name in quiet[1:]]}


@pytest.fixture(scope="session")
def browser(browser: Browser) -> Browser:
    """Return the plugin's browser, with `PATIENCE` for all pages: on a busy machine, 30 s is too little."""
    from playwright.sync_api import expect  # noqa: PLC0415 - not everybody who collects tests has it

    def open_patiently(open_one, **options):
        opened = open_one(**options)
        opened.set_default_timeout(PATIENCE * 1000)
        return opened

    expect.set_options(timeout=PATIENCE * 1000)
    browser.new_context = partial(open_patiently, browser.new_context)
    browser.new_page = partial(open_patiently, browser.new_page)
    return browser


def visit(page: Page, url: str) -> None:
    """Open a board and wait until it is drawn."""
    page.goto(url)
    page.wait_for_selector(
        "#stage.set [data-worker]", state="attached"
    )  # at its answer, a story hides the stage


def tinker(page: Page, url: str) -> None:
    """Open a board, and unfold Tinker."""
    visit(page, url)
    page.locator("#tinkers[aria-expanded=false]").click()


def is_uncovered(page: Page, selector: str) -> bool:
    """Return whether the middle of an element is in the window, with nothing on top of it."""
    script = """element => {
      const { x, y, width, height } = element.getBoundingClientRect();
      return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
    }"""
    return bool(page.locator(selector).evaluate(script))


def check_access(page: Page, looks: Looks | None = None) -> None:
    """Check the page that is open: axe finds nothing, and nothing is wider than the window.

    Args:
        page: is left in the last look.
        looks: themes and widths; light and wide by default.
    """
    from axe_playwright_python.base import AXE_SCRIPT  # type: ignore[import-untyped]  # noqa: PLC0415 - optional

    page.wait_for_load_state()
    page.evaluate(AXE_SCRIPT)
    found = []
    for theme, width in looks or LIGHT_AND_WIDE:
        page.emulate_media(color_scheme=theme, reduced_motion="reduce")
        page.set_viewport_size({"width": width, "height": 844})
        violations = page.evaluate("async () => (await axe.run({ resultTypes: ['violations'] })).violations")
        for violation in violations:
            node = violation["nodes"][0]
            found.append(f"{theme}, {width}: {violation['id']}: {node['html'][:160]}: {node['failureSummary']}")
        if page.evaluate("() => document.documentElement.scrollWidth > innerWidth"):
            found.append(f"{theme}, {width}: wider than the window")
    assert found == [], page.url


def list_page_templates() -> set[str]:
    """Return the name of each template that is a whole page."""
    folder = Path(webui.__file__).parent / "templates"
    names = {
        path.relative_to(folder).as_posix()
        for path in folder.rglob("*.html")
        if path.read_text(encoding="utf-8").startswith("{% extends")
    }
    return names - {"live/page.html"}  # only a frame for others


def list_loaded_fonts(page: Page) -> set[str]:
    """Return the families of the font files that the page has loaded."""
    fonts = page.evaluate(
        "async () => [...await document.fonts.ready].map((font) => [font.family, font.status])"
    )
    return {family.strip('"') for family, status in fonts if status == "loaded"}


@contextmanager
def served(config: dict[str, Any] | None = None) -> Iterator[str]:
    """Serve a fresh application at a free port until the end of the block; give its address."""
    with closing(listen("127.0.0.1", 0)) as sock, serve_in_background(create_app(config), sock):
        yield f"http://127.0.0.1:{sock.getsockname()[1]}"


@pytest.fixture(scope="session")
def site() -> Iterator[str]:
    """Return the address of the one site of these tests: boards share nothing."""
    with served() as address:
        yield address


@pytest.fixture(scope="session")
def base_url(site: str) -> str:
    """Return where relative addresses begin; the plugin's own fixture of this name warns under pytest 9."""
    return site


Looks = list[tuple[Any, int]]

LIGHT_AND_WIDE: Looks = [("light", 1280)]
ALL_LOOKS: Looks = [*LIGHT_AND_WIDE, ("dark", 390), ("dark", 1280), ("light", 390)]


@pytest.fixture
def complaints() -> list[str]:
    """Return what the browser's console said; a test that provokes something takes it out."""
    return []


@pytest.fixture(scope="session")
def profile(browser: Browser, browser_context_args: dict[str, Any]) -> Iterator[BrowserContext]:
    """Return the profile that tests share, with its one page: new ones cost more than a whole test."""
    with browser.new_context(**browser_context_args) as profile:
        profile.new_page()
        yield profile


@pytest.fixture
def context(profile: BrowserContext) -> Iterator[BrowserContext]:
    """Return the shared profile; a test that leaves a choice in it takes a `new_context` instead."""
    page, window = profile.pages[0], profile.pages[0].viewport_size
    yield profile
    for other in profile.pages[1:]:
        other.close()
    page.unroute_all(behavior="ignoreErrors")
    if page.url.startswith("http"):
        page.evaluate("localStorage.clear()")
    page.goto("about:blank")
    page.emulate_media(media="null", color_scheme="null", reduced_motion="null", forced_colors="null")
    page.set_viewport_size(window or {"width": 1280, "height": 720})
    profile.clear_cookies()


@pytest.fixture
def page(context: BrowserContext) -> Page:
    """Return the shared page, as if it was new."""
    return context.pages[0]


@pytest.fixture(autouse=True)
def well_behaved(context: BrowserContext, complaints: list[str]) -> Iterator[None]:
    """No page asks another host for anything, breaks its own security policy, or throws."""
    asked: list[str] = []

    def hear_request(request: Request) -> None:
        asked.append(request.url)

    def hear_console(message: ConsoleMessage) -> None:
        complaints.extend([message.text] if message.type == "error" else [])

    def hear_error(error: WebError) -> None:
        complaints.append(str(error.error))

    context.on("request", hear_request)
    context.on("console", hear_console)
    context.on("weberror", hear_error)
    yield
    context.remove_listener("request", hear_request)
    context.remove_listener("console", hear_console)
    context.remove_listener("weberror", hear_error)
    assert [url for url in asked if not url.startswith("http://127.0.0.1:")] == []
    assert complaints == []


@pytest.fixture(autouse=True)
def pages_reached(request: pytest.FixtureRequest) -> Iterator[None]:
    """A story reaches every page that its `pages` mark names."""
    missing = {name for mark in request.node.iter_markers("pages") for name in mark.args}
    with template_rendered.connected_to(lambda _app, template, **_: missing.discard(template.name)):
        yield
    assert missing == set()


@pytest.fixture
def plain(new_context: Callable[..., BrowserContext]) -> Page:
    """Return a page whose browser runs no scripts."""
    return new_context(java_script_enabled=False).new_page()
