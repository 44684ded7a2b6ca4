"""A notebook's queue, and the page that shows it."""

import html
import re
import threading
from concurrent.futures import ThreadPoolExecutor

from jobqueue import ManualClock
from webui.own.picture import build_picture_context
from webui.own.server import OwnBoards


class Notebook:
    """Stands for a kernel. While a cell runs, the page's moves wait."""

    def __init__(self):
        self.real_time = ManualClock()
        self.is_running_cell = False
        self.waiting = []
        self.boards = OwnBoards(self.submit, self.real_time)
        self.client = self.boards.create_app().test_client()

    def submit(self, work):
        has_ended = threading.Event()
        self.waiting += [work, has_ended.set]
        if not self.is_running_cell:
            self.end_cell()
        return has_ended

    def end_cell(self):
        self.is_running_cell = False
        with ThreadPoolExecutor(1) as thread:  # after a browser test, this one has Playwright's event loop
            while self.waiting:
                thread.submit(self.waiting.pop(0)).result()


class Page:
    def __init__(self, notebook, queue, workers=0, function=None):
        self.notebook = notebook
        self.secret, self.watch = notebook.boards.watch(queue)
        self.watch.set_up_workers(workers, function, 5000)

    def press(self, *moves):
        """Make the moves, or else only look; return the page's words."""
        for move in moves or ["tick"]:
            answer = self.notebook.client.post(f"/{self.secret}", data={"move": move})
            assert answer.status_code == 200
        self.html = answer.text
        return " ".join(html.unescape(re.sub(r"<[^>]*>", "", answer.text)).split())

    def play_until(self, words):
        self.press("play")
        for _ in range(100):
            self.notebook.real_time.advance(200)
            if words in (text := self.press()):
                return text
        raise AssertionError(text)

    def jobs_at(self, place):
        chips = sorted(build_picture_context(self.watch)["chips"], key=lambda chip: chip.position)
        return [chip.job.id for chip in chips if chip.place == place]
