"""A learner who runs “Start here” in a kernel."""

import pytest
from nbclient import NotebookClient
from nbformat.v4 import new_code_cell, new_notebook

from tests.notebooks.conftest import NOTEBOOKS, code_cells

NAME = "start_here"
CELLS = code_cells(NAME)


class Learner:
    """Runs cells one by one in a kernel that looks like one of JupyterLab's."""

    def __init__(self, folder):
        self.folder = folder
        self.client = NotebookClient(
            new_notebook(),
            timeout=300,  # for a cell, and for the kernel's start, beside other tests
            startup_timeout=300,
            kernel_name="python3",
            shutdown_kernel="immediate",
            allow_errors=True,
            resources={"metadata": {"path": str(folder)}},
        )

    def outputs(self, source):
        cells = self.client.nb.cells
        cells.append(new_code_cell(CELLS.get(source, source)))
        return self.client.execute_cell(cells[-1], len(cells) - 1).outputs

    def run(self, *sources):
        """Run cells, given by id or as code, and return the last one's text. None may show a traceback."""
        for source in sources:
            outputs = self.outputs(source)
            assert [one for one in outputs if one.output_type == "error"] == []
        return "\n".join(one.get("text") or one.data.get("text/plain", "") for one in outputs)


@pytest.fixture
def learner(tmp_path, monkeypatch):
    for folder in ("CONFIG", "DATA", "RUNTIME"):
        monkeypatch.setenv(f"JUPYTER_{folder}_DIR", str(tmp_path / folder.lower()))
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path / "ipython"))
    monkeypatch.setenv("PYTHONPATH", str(NOTEBOOKS))
    monkeypatch.setenv("JPY_SESSION_NAME", NAME)
    monkeypatch.delenv("JOBKIT_WIDGETS")
    (tmp_path / "work").mkdir()
    made = Learner(tmp_path / "work")
    with made.client.setup_kernel():
        yield made
