"""The page “Build your own queue” and its scenes, used without a browser."""

import re
from pathlib import Path
from textwrap import indent

from exercises.grader.judging.answer_session import Answer
from exercises.grader.judging.catalogue import find
from tests.exercises.own_queue_stages import after_task
from tests.patience import until
from tests.webui.pages import strictly
from webui import create_app
from webui.workbench.scenes.pay_once import record_pay_scene

EXERCISE = find("your_own_queue")
FILE = Path("answers/your_own_queue.py")
FINISHED = after_task(8) + "\nMINE = True\n"  # an exact copy of the solution is refused


def ending_of(frames):
    caption = frames[-1].caption
    return f"{caption.hue}: {caption.headline} {caption.text}"


class Tab:
    """Posts the page's form as htmx does."""

    def __init__(self, work, address="/build?task=1"):
        self.client = create_app({"WORK_FOLDER": str(work)}).test_client()
        self.file = work / FILE
        self.address = address.replace("?", "/moves?")
        self.html = self.client.get(address).text

    def save(self, source):
        self.file.parent.mkdir(exist_ok=True)
        self.file.write_text(source, encoding="utf-8")

    def post(self, move="tick"):
        fields = dict(re.findall(r'type="hidden" name="(\w+)" value="(.*?)"', self.html))
        response = strictly(self.client, self.address, {**fields, "move": move})
        assert response.status_code == 200
        self.html = response.text
        return self.html

    def wait_for(self, words):
        until(lambda: words in self.post())


KEYED = "bank.pay(lease, key=lease.job_id)"
HAS_HELD = "ok: 0 paid twice, 0 unpaid. Four invoices took 7 attempts"


def with_pay(body, queue=FINISHED):
    imports = "import datetime, os, time, uuid\nfrom pathlib import Path\nSEEN = set()\n"
    return f"{queue}\n{imports}def pay(bank, lease):\n{indent(body, '    ')}\n"


def frames_of(source):
    return record_pay_scene(EXERCISE, Answer(source, FILE))
