"""How pages are laid out: in every window all of a board is seen, and nothing lies on anything else."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from jobqueue.simulation import SCENARIOS, Habits, MishapKind
from jobqueue.simulation.free_lab import FREE, FreeLab
from jobqueue.simulation.recipe import Recipe
from jobqueue.simulation.rule_settings import RuleSettings
from jobqueue.simulation.scenario import Mishap, Task
from tests.browser.conftest import visit
from webui.board.boards import Board

if TYPE_CHECKING:
    from collections.abc import Callable

    from playwright.sync_api import BrowserContext, Page, Request

WINDOWS = [(1440, 900), (1280, 800), (900, 620), (720, 844), (390, 844)]

LONG_NAMES = FreeLab(
    (Task(0, "thumbnails", tenant="a-long-customer", times=5),),
    (Habits("Grace-Hopper", mishap=Mishap(MishapKind.FREEZE, 1000, 20_000)), Habits("Ada"), Habits("worker-7")),
)
FORK = Board((Recipe(FREE, 1, RuleSettings(), LONG_NAMES),)).at_instant(3000).fork()
FEW = {  # six workers, bands, a wrong queue beside the right one, a dead letter there, long names in a fork
    "/scenarios/jitter?position=9",
    "/scenarios/hhhnnl?position=9",
    "/scenarios/flawed_by_id?position=9",
    "/scenarios/flawed_last_expiry?position=15",
    f"/b/{FORK.code}?position=10&beside=1",
}
ALL = FEW | {f"/scenarios/{name}?position={position}" for name in SCENARIOS for position in (5, 9)}

# What is wrong with the page as it is drawn now. Only the tokens of a worker with several jobs are a stack.
PROBLEMS = """async () => {
  const stages = document.querySelector('#stages'), { viewBox } = document.querySelector('#timeline svg');
  while (viewBox.baseVal.width !== stages.clientWidth) await new Promise(requestAnimationFrame);
  await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
  const page = document.documentElement, found = [];
  if (page.scrollWidth > innerWidth || page.scrollHeight > innerHeight)
    found.push(`scrolls: ${page.scrollWidth} x ${page.scrollHeight}`);
  const box = (one) => one.getBoundingClientRect();
  const overlap = (a, b, x, y) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > x
    && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > y;
  for (const svg of document.querySelectorAll('#stages svg:not([hidden]), #timeline svg')) {
    const labels = [...svg.querySelectorAll('text')].filter((text) => text.textContent
      && !text.closest('[data-job], [display=none]') && text.getAttribute('opacity') !== '0');
    const boxes = labels.map((text) => [text.textContent, box(text)]);
    boxes.forEach(([one, a], number) => boxes.slice(0, number).forEach(([other, b]) => {
      const areTokens = one.includes(':') && other.includes(':');
      if (overlap(a, b, 2, 5) && !areTokens) found.push(`${one} | ${other}`);
    }));
    const counts = [...svg.querySelectorAll('.count')].map(box);
    for (const job of [...svg.querySelectorAll('[data-state=dead]')].map(box))
      if (job.right >= box(svg).right - 14 || counts.some((one) => overlap(one, job, 0, 5)))
        found.push('a dead letter is not in its tray');
  }
  return found;
}"""


@pytest.mark.parametrize("boards", [FEW, pytest.param(ALL, marks=pytest.mark.long)], ids=["few", "all"])
@pytest.mark.slow
def test_a_board_has_room_in_every_window(page: Page, site: str, boards: set[str]) -> None:
    """All of it is seen without scrolling, no name or number is covered, and dead letters fit their tray."""
    page.emulate_media(reduced_motion="reduce")
    wrong = {}
    for board in sorted(boards):
        visit(page, f"{site}{board}")
        for width, height in WINDOWS:
            page.set_viewport_size({"width": width, "height": height})
            if found := page.evaluate(PROBLEMS):
                wrong[board, width, height] = found
    assert wrong == {}


@pytest.mark.slow
def test_few_controls_are_in_view(page: Page, site: str) -> None:
    """At most twelve beside the speeds and the tabs, and those of a chip's menu."""
    visit(page, f"{site}/scenarios/zombie?position=9")
    shown = page.locator(".top button:visible, .top nav a:visible, .bar > button:visible")
    assert shown.count() <= 12


@pytest.mark.parametrize(
    "path", ["/", "/scenarios/flawed_credit", pytest.param("/missions/zombie", marks=pytest.mark.long)]
)
@pytest.mark.slow
def test_a_page_is_small(new_context: Callable[..., BrowserContext], site: str, path: str) -> None:
    """On a first visit at most 120 KB travel for it, without its pictures; a class may share one line."""
    page = new_context().new_page()
    sizes = dict[str, int]()

    def add(request: Request) -> None:
        if request.resource_type != "image":
            sizes[request.url] = request.sizes()["responseBodySize"]

    page.on("requestfinished", add)
    page.goto(f"{site}{path}", wait_until="networkidle")
    assert len(sizes) > 10
    assert sum(sizes.values()) < 120_000


@pytest.mark.slow
def test_the_start_page_is_short(page: Page, site: str) -> None:
    page.set_viewport_size({"width": 1440, "height": 900})
    page.goto(site)
    page.wait_for_selector("#hero [data-worker]")
    assert page.evaluate("() => document.documentElement.scrollHeight") <= 2500
