"""An exercise's page, used through Flask's test client."""

import re

from exercises.grader.judging.answers import AnswerFile
from exercises.grader.judging.catalogue import find
from tests.exercises.own_queue_stages import after_task
from tests.patience import until
from tests.webui.pages import strictly, words
from webui import create_app


class Page:
    """A tab of a new board."""

    def __init__(self, work, name, task=None):
        self.exercise = find(name)
        self.file = AnswerFile.of(self.exercise, work).path
        self.client = create_app({"WORK_FOLDER": str(work)}).test_client()
        self.visit(task)
        self.edit("open", creates="yes")

    def visit(self, task=None):
        self.html = self.client.get("/build", query_string={"exercise": self.exercise.short, "task": task}).text
        addresses = re.findall(r'(?:data|hx)-([\w-]+)="(/build/.*?)"', self.html.replace("&amp;", "&"))
        self.addresses = dict(addresses)

    def edit(self, action, **fields):
        response = self.client.post(self.addresses[action], json=fields)
        assert response.status_code == 200
        return response.json

    def post(self, move="tick"):
        fields = dict(re.findall(r'type="hidden" name="(\w+)" value="(.*?)"', self.html))
        response = strictly(self.client, self.addresses["post"], {**fields, "move": move})
        assert response.status_code in {200, 204}
        self.html = response.text or self.html
        return response.text

    def result(self):
        """Wait until the page is still, and return the words of its result."""
        until(lambda: 'id="watcher"' in self.post())
        return words(self.html[self.html.index('<section id="result"') :])

    def run(self, source):
        self.edit("save", text=source, replace="yes")
        return self.result()


def right(name):
    return find(name).text("solution.py") + "\nMINE = True\n"  # an exact copy is refused


def open_task(work, task):
    """Return the page of a task of part one, for a learner who has passed the task before."""
    page = Page(work, "your_own_queue", task=task)
    page.run(after_task(task - 1))
    return page
