"""Records the manual's pictures in Chromium: the front page, notebooks and part one, for `make picture`."""

import re
from contextlib import contextmanager
from io import BytesIO
from pathlib import Path
from tempfile import TemporaryDirectory

from PIL import Image, ImageDraw
from playwright.sync_api import sync_playwright

from jobqueue import ManualClock
from tests.browser.conftest import CHROMIUM, MISSING, served
from tests.browser.lab import wake_a_zombie
from tests.exercises import grown_queue_stages
from tests.exercises.own_queue_stages import after_task
from webui import create_app
from webui.front.visitors import Visitors
from webui.jupyter import lab
from webui.jupyter.copies import copy_lessons
from webui.picture.workers import TICK
from webui.serving.server import listen, serve_in_background

DOCS = Path(__file__).parents[2] / "docs"
FRAME_MILLIS = 100
POINTER = [(0, 0), (0, 21), (5, 16), (9, 25), (13, 23), (9, 15), (16, 15)]

# The page's own ticker and animations stand still, so a slow machine records the same picture.
MOVE = "move => htmx.ajax('POST', '/play/moves', { source: '#world', values: { move } })"
ANIMATE = """millis => document.getAnimations().forEach((one) => { one.currentTime += millis; })"""
SETTLE = "() => document.getAnimations().forEach((animation) => animation.cancel())"

STARTER = DOCS.parent / "exercises/01_your_own_queue/starter.py"
POLL = "    def poll("
POLL_STUB = 'raise NotImplementedError("your_own_queue, task 1: poll")\n'
WRONG_POLL = '''\
    def poll(self, worker_id: str, lease_millis: int) -> Lease | None:
        """Lease the next job to this worker."""
        job = list(self.jobs.values())[0]
        end = self.time.now() + lease_millis
        return Lease(job.id, "T", job.type, job.payload, 1, end)
'''


class Camera:
    """Plays the page frame by frame, and draws a pointer on each frame."""

    def __init__(self, page, clock):
        self.page, self.clock, self.frames = page, clock, []
        self.box = page.locator("#frame").bounding_box()
        self.pointer = (self.box["width"] * 0.76, self.box["height"] * 0.74)

    def tick(self):
        self.clock.advance(TICK)
        self.page.evaluate(MOVE, "tick")
        self.page.evaluate("document.activeElement.blur()")  # a mouse's user sees no focus ring
        self.shoot(TICK)

    def shoot(self, millis):
        for _ in range(millis // FRAME_MILLIS):
            self.page.evaluate(ANIMATE, FRAME_MILLIS)
            frame = Image.open(BytesIO(self.page.screenshot(clip=self.box))).convert("RGB")
            x, y = self.pointer
            ImageDraw.Draw(frame).polygon([(x + dx, y + dy) for dx, dy in POINTER], "white", "black", 2)
            self.frames.append(frame)

    def wait(self, millis):
        for _ in range(millis // TICK):
            self.tick()

    def wait_for(self, words):
        for _ in range(100):
            if words in self.page.get_by_role("status").inner_text():
                return
            self.tick()
        raise AssertionError(f"the caption never said {words!r}")

    def press(self, selector):
        button = self.page.locator(selector)
        box = button.bounding_box()
        x, y = box["x"] - self.box["x"] + box["width"] * 0.85, box["y"] - self.box["y"] + box["height"] * 0.4
        for share in (0.3, 0.5, 0.7, 1):
            self.pointer = tuple(at + (to - at) * share for at, to in zip(self.pointer, (x, y), strict=True))
            self.tick()
        self.page.evaluate(MOVE, button.get_attribute("value"))


def record(page, folder):
    """Write the moving picture, and a still of the zombie."""
    app, clock, sock = create_app(), ManualClock(), listen("127.0.0.1", 0)
    app.extensions["visitors"] = Visitors(clock)
    with serve_in_background(app, sock):
        frames, still = play(page, f"http://127.0.0.1:{sock.getsockname()[1]}/", clock)
    still.save(folder / "front-page.webp", quality=90)
    save_gif(frames, folder / "front-page.gif")


def play(page, site, clock):
    """Make a zombie pay twice, and replay that with a key. Return all frames, and the one before Wake."""
    page.set_viewport_size({"width": 1136, "height": 800})
    page.emulate_media(color_scheme="light")
    page.add_init_script("window.setInterval = () => 0")
    page.goto(site)
    page.evaluate(MOVE, "next twice")
    page.wait_for_function("() => !document.getAnimations().some((one) => one instanceof CSSTransition)")
    devtools = page.context.new_cdp_session(page)
    devtools.send("Animation.setPlaybackRate", {"playbackRate": 0})
    camera = Camera(page, clock)
    camera.press("#freeze-A")
    camera.wait(600)  # the first frame is also the still picture, so its caption must have faded in
    camera.frames.clear()  # the caption before that press continues the tour's earlier steps
    camera.wait_for("Now wake")
    camera.wait(2600)
    still = camera.frames[-1]
    camera.press("#freeze-A")
    aside = (camera.box["width"] * 0.82, camera.box["height"] * 0.22)  # clear of the words that come
    camera.pointer = aside
    camera.wait_for("can't undo the payment")
    camera.wait(4000)
    camera.press("#cure")
    camera.wait(1600)
    camera.press("#freeze-A")
    camera.pointer = aside
    camera.wait_for("Paid once")
    camera.wait(1000)
    camera.shoot(600)  # the jobs come to rest
    return camera.frames, still


def save_gif(frames, file):
    """Save with one palette and no dithering: then only what changes between two frames takes room."""
    samples = [*frames[::10], frames[-1]]
    sheet = Image.new("RGB", (frames[0].width, frames[0].height * len(samples)))
    for number, frame in enumerate(samples):
        sheet.paste(frame, (0, number * frame.height))
    palette = sheet.quantize(127, Image.Quantize.MEDIANCUT, kmeans=1)
    first, *rest = (frame.quantize(palette=palette, dither=Image.Dither.NONE) for frame in frames)
    first.save(file, save_all=True, append_images=rest, duration=[FRAME_MILLIS] * len(rest) + [5000], loop=0)


@contextmanager
def in_jupyter(page, notebook):
    """Open a lesson as `jobkit lab` does, and wait for its set-up. Yield the folder `answers`."""
    with TemporaryDirectory() as name, listen("127.0.0.1", 0) as sock, serve_in_background(create_app(), sock):
        folder = Path(name)
        lessons = folder / "answers" / "lessons"
        copy_lessons(lessons)
        with lab.jupyter(f"http://127.0.0.1:{sock.getsockname()[1]}/", lessons, folder, folder) as links:
            page.set_default_timeout(120_000)
            page.goto(links.lessons.replace("/lab?", f"/lab/tree/lessons/{notebook}?"))
            page.locator("[data-jobkit-role=setup] .jp-InputPrompt", has_text="1").wait_for(state="attached")
            yield lessons.parent


def run_cell(page, code):
    """Press the Run button of the first cell that has this code, and wait for the cell's end."""
    cell = page.locator(".jp-CodeCell", has_text=code).first
    cell.get_by_role("button", name="▶ Run").click()
    cell.locator(".jp-InputPrompt", has_text=re.compile(r"\d")).wait_for()
    page.keyboard.press("Shift")  # or the lesson would keep scrolling to its next cell
    return cell


def photograph_notebook(page, file):
    """Make a zombie on the playground's pinned board, and save the screen."""
    with in_jupyter(page, "playground.ipynb"):
        page.get_by_role("button", name="Pin beside the cells").click()
        run_cell(page, "def charge")
        board = page.frame_locator(".jobkit-pinned[data-state=live] iframe")
        wake_a_zombie(board)
        heading = page.locator(".jp-Cell", has_text="Charge a customer twice")
        heading.evaluate("cell => cell.scrollIntoView()")
        board.locator("body").evaluate(SETTLE)
        Image.open(BytesIO(page.locator(".jobkit-lesson").screenshot())).save(file, quality=90)


def photograph_lesson(page, file):
    """Run “Zombies and fencing” up to step 4, which comes before its first question, and save the screen."""
    with in_jupyter(page, "03_zombies_and_fencing.ipynb"):
        page.locator(".jobkit-pinned[data-state=live]").wait_for()
        for step in range(1, 5):
            run_cell(page, f"lesson.step({step})")
        page.get_by_text("A has the token J1:1 and B has J1:2").wait_for()
        board = page.frame_locator(".jobkit-pinned[data-state=live] iframe")
        board.get_by_text("J1:2").first.wait_for()
        page.locator(".jp-Cell", has_text="Such a worker is called").evaluate("cell => cell.scrollIntoView()")
        board.locator("body").evaluate(SETTLE)
        Image.open(BytesIO(page.screenshot())).save(file, quality=90)


def photograph_real_run(page, file):
    """Run the last lesson's zombie on an answer to part two, and save the cell with its picture."""
    with in_jupyter(page, "15_your_queue_for_real.ipynb") as answers:
        (answers / "your_queue_grows.py").write_text(grown_queue_stages.after_task(6), encoding="utf-8")
        project = run_cell(page, "lesson.Project()")
        zombie = run_cell(page, 'run.freeze("A")')
        project.get_by_text("is your queue from part two").wait_for()
        zombie.get_by_text("paid twice").wait_for()
        project.locator(".cm-content").click()  # or the next cell's blue frame would reach into the picture
        Image.open(BytesIO(zombie.screenshot())).save(file, quality=90)


def photograph_build(page, file):
    """Run a wrong `poll` in task 1 of part one, and save the screen, scrolled past the correct methods."""
    before_poll = after_task(1).partition(POLL)[0]
    # The solution's helper `_find` comes after `poll`, where this answer has the starter's stubs.
    before_poll = before_poll.replace("self._find(job_id)", "self.jobs[job_id]")
    after_poll = STARTER.read_text(encoding="utf-8").partition(POLL_STUB)[2]
    with TemporaryDirectory() as name, served({"WORK_FOLDER": name}) as site:
        answer = Path(name, "answers/your_own_queue.py")
        answer.parent.mkdir()
        answer.write_text(before_poll + WRONG_POLL + after_poll, encoding="utf-8")
        page.goto(f"{site}/build?task=1")
        page.locator("#replay").wait_for()
        page.locator("#watcher").wait_for(state="attached")
        page.locator(".cm-line", has_text="def poll").evaluate("line => line.scrollIntoView()")
        page.evaluate(SETTLE)
        Image.open(BytesIO(page.locator("main").screenshot())).save(file, quality=90)


if __name__ == "__main__":
    if CHROMIUM is None:
        raise SystemExit(MISSING)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=CHROMIUM)
        record(browser.new_page(), DOCS)
        photograph_notebook(browser.new_page(viewport={"width": 1200, "height": 870}), DOCS / "notebook.webp")
        photograph_lesson(browser.new_page(viewport={"width": 1120, "height": 760}), DOCS / "lesson.webp")
        # So tall that Jupyter, which draws only the visible cells, draws the whole lesson.
        photograph_real_run(browser.new_page(viewport={"width": 1366, "height": 6000}), DOCS / "for-real.webp")
        photograph_build(browser.new_page(viewport={"width": 1120, "height": 640}), DOCS / "build.webp")
