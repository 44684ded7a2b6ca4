"""A learner who runs a lesson's steps in IPython, and looks at the pinned board."""

import builtins
import html
import re
import sys

import pytest
from IPython.core.interactiveshell import InteractiveShell
from IPython.utils.capture import capture_output
from lesson import cell_errors, steps
from lesson.cell_errors import parse_step_number
from lesson.endings import explain_cell_error
from traitlets.config import Config

from tests.notebooks.conftest import WITH_STEPS, code_cells
from tests.webui.notebook_board import Notebook
from webui.own.follower import Follower

LIFE, LEASES, ZOMBIES, BACKOFF, DEAD_LETTERS, HEARTBEATS, FAIRNESS, DURABILITY, REDRIVE = WITH_STEPS
REPLAYED = re.compile(r"↺.*\n|Out\[\d+\]")


class Learner:
    """Runs a lesson's cells in IPython, and looks at the pinned board."""

    def __init__(self, shell):
        self.shell = shell
        self.cells = {}
        self.notebook = Notebook()
        self.notebook.boards.list_addresses = lambda secret: [f"/{secret}"]

    def open(self, name, *, is_watching=True):
        self.cells = code_cells(name)
        self.steps = {
            parse_step_number(source): key for key, source in self.cells.items() if parse_step_number(source)
        }
        self.run("imports")
        steps._attach_steps_to_shell(self.shell).board = self.board = (
            Follower(self.notebook.boards) if is_watching else None
        )
        return self

    def run(self, cell, old="", new=""):
        """Run a step by its number, a cell by its id, or else an added cell. Return its output as text."""
        cell_id = self.steps.get(cell, cell)
        source = self.cells.get(cell_id, cell_id)
        assert old in source
        return self.run_as(cell_id, source.replace(old, new))

    def run_as(self, cell_id, source):
        with capture_output() as captured:
            self.shell.run_cell(source, store_history=True, cell_id=cell_id)
        assert "Traceback" not in captured.stdout
        return "".join(f"{output.data['text/plain']}\n" for output in captured.outputs) + captured.stdout

    def walk(self, first, last):
        return [self.run(number) for number in range(first, last + 1)]

    def state(self):
        queue = self.shell.user_ns["queue"]
        return queue._dispatcher._log.events, self.shell.user_ns["clock"].now()

    def html(self, move="tick"):
        return self.notebook.client.post(self.board.addresses[0], data={"move": move}).text

    def sees(self, move="tick", part=""):
        """Return the words on the board, or only those of its "caption" or its "ledger"."""
        page = self.html(move)
        if part:
            page = re.search(rf'(?s)id="{part}"[^>]*>(.*?)</(p|section)>', page)[1]
        return " ".join(html.unescape(re.sub(r"<[^>]*>", "", page)).split())


@pytest.fixture
def learner(monkeypatch, tmp_path):
    # A shell changes these for good.
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path))
    monkeypatch.setitem(sys.modules, "__main__", sys.modules["__main__"])
    for name in ("__IPYTHON__", "display", "get_ipython"):
        monkeypatch.setitem(vars(builtins), name, None)
        monkeypatch.delitem(vars(builtins), name)
    monkeypatch.setattr(cell_errors, "_FAILED_CELL_INDEXES", set())
    monkeypatch.chdir(tmp_path)

    shell = InteractiveShell.instance(config=Config({"HistoryManager": {"enabled": False}}))
    cell_errors.explain_errors(shell, explain_cell_error)
    yield Learner(shell)
    shell.restore_sys_module_state()
    InteractiveShell.clear_instance()
