"""A learner's own queue beside the cells of a real JupyterLab, which runs below a base URL."""

# ruff: noqa: F811 - imported fixtures

import pytest
from playwright.sync_api import expect

from jobqueue import JobQueue, ManualClock
from tests.browser.conftest import ALL_LOOKS, check_access, is_uncovered
from tests.browser.lab import ACCESS, jupyter, lab, wake_a_zombie  # noqa: F401 - fixtures
from tests.notebooks.conftest import NOTEBOOKS, code_cells
from tests.webui.notebook_board import Notebook, Page
from webui.serving.server import listen, serve_in_background

pytestmark = pytest.mark.slow

NEW_QUEUE = """
from jobqueue import JobQueue, ManualClock
from webui.jupyter import board
queue = JobQueue(ManualClock())
queue.submit("parcel")
"""


def cut_off_the_kernels_board(lab):
    lab.page.route(
        lambda url: "/proxy/absolute/" in url or not url.startswith(lab.base), lambda route: route.abort()
    )


@pytest.mark.weekly
def test_a_zombie_charges_twice_and_after_the_fix_once(lab):
    show = f"{NEW_QUEUE}lesson.board(queue, workers=3, handler=charge)"
    lab.write(
        f"import lesson\npaid = []\ndef charge(context): paid.append(context.lease.job_id){show}",
        "paid",
        f"paid = set()\ndef charge(context): paid.add(context.lease.job_id){show}",
        "queue.submit('mail'); queue.poll('Zora'); paid",
    )
    lab.run(0)
    lab.page.get_by_role("button", name="Pin beside the cells").click()
    wake_a_zombie(lab.pinned)
    expect(lab.run(1)).to_contain_text("['J1', 'J1']")

    lab.run(2)  # the new board takes the pinned place
    wake_a_zombie(lab.pinned)
    expect(lab.run(3)).to_contain_text("{'J1'}")
    lab.pinned.get_by_text("Zora is working").wait_for()
    address = lab.page.locator(".jobkit-pinned iframe").get_attribute("src")
    assert address.startswith("/user/ada/proxy/absolute/")

    lab.page.locator(".jobkit-pinned").get_by_role("button", name="Unpin the board").click()
    expect(lab.page.locator(".jobkit-pinned")).to_have_count(0)


@pytest.mark.weekly
def test_a_pinned_board_fits_a_laptop_and_leaves_the_keys_to_the_notebook(lab):
    lab.page.set_viewport_size({"width": 1366, "height": 768})
    lab.write(f"runs = []{NEW_QUEUE}board(queue, 3, runs.append)", "f'{len(runs)} runs'")
    lab.run(0)
    lab.page.get_by_role("button", name="Pin beside the cells").click()
    for button, words in [("#step", "A is working"), ("#step", "A did the work"), ("#crash-A", "A crashed")]:
        lab.pinned.locator(button).click()
        lab.pinned.get_by_text(words).wait_for()
    lab.pinned.get_by_role("button", name="+10 s").click()
    expect(lab.pinned.locator("#life")).to_be_in_viewport(ratio=1)
    expect(lab.pinned.locator("#caption")).to_be_in_viewport(ratio=1)

    expect(lab.page.locator(".jp-Cell.jp-mod-active")).to_be_focused()
    with lab.page.expect_response(lambda answer: answer.request.method == "PUT" and lab.file in answer.url):
        lab.page.keyboard.press("ControlOrMeta+s")
    lab.page.keyboard.press("ArrowDown")  # pinning has selected the first cell
    lab.page.keyboard.press("Shift+Enter")
    lab.page.get_by_text("'2 runs'").wait_for()
    expect(lab.pinned.locator("time")).to_have_text("12.0 s")


@pytest.mark.weekly
def test_a_pinned_board_hides_no_code(lab):
    lab.write(f"{NEW_QUEUE}board(queue)  # {'a long line ' * 20}")
    lab.run(0)
    lab.page.get_by_role("button", name="Pin beside the cells").click()
    board = lab.page.locator(".jobkit-pinned")
    line = lab.page.locator(".cm-line", has_text="a long line")
    expect(line).to_have_css("white-space", "break-spaces")
    line_box = line.bounding_box()
    assert line_box["x"] + line_box["width"] <= board.bounding_box()["x"]

    lab.page.set_viewport_size({"width": 800, "height": 1100})
    expect(board).to_be_hidden()
    expect(lab.page.locator(".jp-Notebook")).to_have_css("max-width", "none")
    expect(lab.page.get_by_role("button", name="Unpin the board")).to_have_count(0)
    expect(lab.inline.locator("#step")).to_be_visible()

    lab.page.set_viewport_size({"width": 1366, "height": 1100})
    expect(board).to_be_visible()
    expect(lab.page.locator(".jp-Notebook iframe")).to_be_hidden()


@pytest.mark.weekly
def test_interrupt_stops_a_hanging_handler_and_its_fix_can_use_a_cells_connection(lab):
    lab.write(
        f"def work(context):\n    while True: print('still here'){NEW_QUEUE}board(queue, handler=work)",
        "import sqlite3\ndb = sqlite3.connect(':memory:')\n"
        "async def work(context): return db.execute('SELECT 6 * 7').fetchone()[0]",
        "import asyncio\nawait asyncio.to_thread(lambda: queue.view('J1').result)",
    )
    lab.run(0)
    lab.page.get_by_role("button", name="Pin beside the cells").click()
    lab.pinned.get_by_role("button", name="Play").click()
    lab.pinned.get_by_text("work() is still running for J1").wait_for()
    lab.page.get_by_role("button", name="Interrupt the kernel").first.click()
    lab.pinned.get_by_text("You interrupted the workers.").wait_for()
    lab.run(1)
    lab.pinned.get_by_role("button", name="Play").click()
    expect(lab.pinned.locator("[data-count=done]")).to_have_text("1")
    expect(lab.run(2)).to_contain_text("'42'")


@pytest.mark.weekly
def test_a_handlers_displays_stay_out_of_the_cell_and_a_second_look_keeps_the_workers(lab):
    lab.write(
        "import lesson, logging\nfrom IPython.display import clear_output\n"
        f"def work(context): clear_output(); display(6 * 7); logging.warning('low'){NEW_QUEUE}"
        "lesson.board(queue, 1, work)\nlesson.board(queue=queue)",
        "logging.warning('later')",
    )
    lab.run(0)
    lab.inline.get_by_role("button", name="Play").click()
    expect(lab.inline.locator("[data-count=done]")).to_have_text("1")
    expect(lab.inline.locator("#ledger")).to_contain_text("42 WARNING:root:low")
    expect(lab.run(1)).to_contain_text("WARNING:root:later")


@pytest.mark.weekly
def test_a_saved_notebook_has_a_still_picture_and_no_secret(lab):
    lab.write(f"{NEW_QUEUE}board(queue)")
    lab.run(0)
    lab.inline.get_by_text("This is your queue, live.").wait_for()
    still = lab.page.get_by_text("The live board needs a running kernel")
    expect(still).to_be_hidden()
    secret = lab.page.locator(".jobkit-own iframe").get_attribute("src").rpartition("/")[2]
    with lab.page.expect_response(lambda answer: answer.request.method == "PUT" and lab.file in answer.url):
        lab.page.keyboard.press("ControlOrMeta+s")
    assert secret not in lab.page.request.get(lab.file, headers=ACCESS).text()

    lab.end_kernels()
    lab.open()
    expect(still).to_be_visible()
    expect(lab.page.get_by_text("J1 parcel")).to_be_visible()


@pytest.mark.weekly
def test_without_the_proxy_the_frame_tries_the_kernels_port_and_then_says_why_it_is_still(lab):
    lab.write(f"{NEW_QUEUE}board(queue)", "board(queue)")
    lab.page.route(f"{lab.base}proxy/**", lambda route: route.fulfill(status=404, body="No proxy here"))
    lab.run(0)
    lab.inline.get_by_role("button", name="+1 s").click()
    expect(lab.inline.locator("time")).to_have_text("1.0 s")

    cut_off_the_kernels_board(lab)
    output = lab.run(1)
    expect(output.get_by_text("Your browser can't reach the board")).to_be_visible()
    expect(output.get_by_text("J1 parcel").last).to_be_visible()
    expect(output.locator("iframe")).to_be_hidden()


@pytest.mark.pages("own/page.html")
def test_a_full_board_is_accessible_and_covers_no_button(page, complaints):
    notebook, queue = Notebook(), JobQueue(ManualClock())
    queue.submit_many(["a long type " * 16] * 40)
    queue.poll("a long name " * 16)
    shown = Page(notebook, queue, 6, lambda _: "a long result " * 40)
    shown.press("step", "step", "step", "show J1")
    with listen("127.0.0.1", 0) as sock, serve_in_background(notebook.boards.create_app(), sock):
        page.goto(f"http://127.0.0.1:{sock.getsockname()[1]}/{shown.secret}")
        page.locator("#freeze-F").click()
        page.get_by_text("F is frozen").wait_for()
        check_access(page, ALL_LOOKS)
        for width in (390, 700, 1280):
            page.set_viewport_size({"width": width, "height": 1400})
            for selector in ("#pause", "#skip-ahead", "#freeze-A", "#crash-F", "#close", "#ledger", "#caption"):
                assert is_uncovered(page, selector), (width, selector)
            assert (
                page.locator("#tray-dead").bounding_box()["x"] < page.locator("#tray-done").bounding_box()["x"]
            )
        page.goto("about:blank")
    # Leaving the page can cut off a tick, and htmx logs that.
    complaints[:] = [text for text in complaints if "i#ticker" not in text]


@pytest.mark.weekly
def test_a_lessons_board_pins_itself_follows_the_steps_and_gives_way(lab):
    lab.page.set_viewport_size({"width": 1366, "height": 650})
    zombies = code_cells("zombies_and_fencing")
    lab.write(
        f"import sys; sys.path.insert(0, {str(NOTEBOOKS)!r})\n{zombies['imports']}",
        *(zombies[cell_id] for cell_id in ("submit", "a-polls", "at-lease-end")),
        "lesson.board(JobQueue(ManualClock()))",
        zombies["puzzle"],
    )
    lab.run(0)
    lab.pinned.get_by_text("Your queue will appear here").wait_for()
    for number in (1, 2, 3):
        still = lab.run(number).locator(".jk-scene")
    lab.pinned.get_by_text("A is a zombie").wait_for()
    expect(still).to_be_hidden()
    expect(lab.pinned.locator("#caption")).to_be_in_viewport(ratio=1)
    expect(lab.pinned.locator("#ledger")).to_be_in_viewport(ratio=1)

    lab.page.set_viewport_size({"width": 800, "height": 650})
    expect(still).to_be_visible()
    expect(lab.page.locator(".jobkit-own iframe:visible")).to_have_count(0)
    lab.page.set_viewport_size({"width": 1366, "height": 2000})

    lab.run(4)  # another queue's board stays in its cell
    lab.inline.get_by_text("This is your queue, live.").wait_for()
    lab.run(3)
    expect(lab.pinned.get_by_text("A is a zombie")).to_be_visible()

    cover = lab.page.locator(".jobkit-pinned .jobkit-cover")
    lab.page.locator(".cm-line", has_text="lesson.puzzle(").click()
    expect(cover).to_be_visible()
    expect(lab.page.locator(".jobkit-pinned iframe")).to_be_hidden()
    lab.run(2)
    expect(cover).to_be_hidden()
    lab.pinned.get_by_text("A is frozen").wait_for()

    cut_off_the_kernels_board(lab)
    expect(lab.run(0).get_by_text("each step will show a still picture")).to_be_visible()
    expect(lab.page.locator(".jobkit-pinned")).to_have_count(0)
    expect(still).to_be_visible()
