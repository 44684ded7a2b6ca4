"""The lessons as a site of plain files, whose Python runs in the reader's browser.

It is made of JupyterLite, of the npm package `pyodide` (Python, compiled for browsers), of a few wheels, and of
the kit's own code. No page of it asks another host for anything. Making it needs npm and pip, once.
This module builds JupyterLite with the lessons in it, and `lite_python.py` adds the rest.
"""

import json
import os
import shutil
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from webui.jupyter.copies import NOTEBOOKS
from webui.jupyter.lite_python import WIDGETS_EXTENSION, write_python
from webui.jupyter.lite_tools import LiteFailedError, run_tool

FIRST_PAGE = "lab/index.html?path=00_start_here.ipynb"
NEEDS = {
    "06_exactly_one_worker": "threads",
    "08_durability_and_idempotency": "processes",
    "08b_is_your_job_safe": "threads",
    "08c_submitting_safely": "threads",
    "12_the_queue_you_use_at_work": "processes",
}
"""The lessons that can't run in a browser's Python, each with the feature that it needs."""

_BUILD_TOOLS = (
    "jupyterlite-core==0.8.6",
    "jupyterlite-pyodide-kernel==0.8.6",
    "jupyter-server>=2.21",
    WIDGETS_EXTENSION,
)
"""The build tools. They get their own environment, or JupyterLab would load the browser-only extension."""

_KERNEL = "@jupyterlite/pyodide-kernel-extension:kernel"
_DISABLED_EXTENSIONS = ["@jupyterlab/apputils-extension:announcements", "@jupyterhub/jupyter-server-proxy"]


def build(site: Path) -> None:
    """Build the JupyterLite site in a new folder.

    Raises:
        LiteFailedError: npm is missing, or a download or a build step failed.
    """
    npm = shutil.which("npm")
    if npm is None:
        raise LiteFailedError("Python for browsers comes from npm, which is not installed. It is needed once.")
    with tempfile.TemporaryDirectory(prefix="jobkit-lite-") as scratch:
        source = Path(scratch, "source")
        built = Path(scratch, "site")
        _write_lessons(source / "files")
        (source / "jupyter-lite.json").write_text(json.dumps(_settings()), encoding="utf-8")

        python = _install_build_tools(Path(scratch, "tools"), source)
        options = ["--lite-dir", str(source), "--output-dir", str(built), "--apps", "lab", "--no-sourcemaps"]
        run_tool([python, "-m", "jupyterlite_core", "build", *options, "--contents", "files"], source)
        write_python(built / "static" / "pyodide", _download_pyodide(npm, python, source))

        site.parent.mkdir(parents=True, exist_ok=True)
        shutil.move(built, site)  # last, so that a failed build leaves no half-made site


def _install_build_tools(environment: Path, cwd: Path) -> str:
    """Make a virtual environment with JupyterLite in it, and return the path of its Python."""
    run_tool([sys.executable, "-m", "venv", str(environment)], cwd)
    python = str(environment / ("bin/python" if os.name == "posix" else "Scripts/python.exe"))
    run_tool([python, "-m", "pip", "install", "--quiet", *_BUILD_TOOLS], cwd)
    return python


def _download_pyodide(npm: str, python: str, folder: Path) -> Path:
    """Download Pyodide's npm package, in the version that JupyterLite's kernel expects, and return its file."""
    print_version = "from jupyterlite_pyodide_kernel.constants import PYODIDE_VERSION as it; print(it)"
    pyodide_version = run_tool([python, "-c", print_version], folder).strip()
    run_tool([npm, "pack", "--silent", f"pyodide@{pyodide_version}"], folder)
    return next(folder.glob("pyodide-*.tgz"))


def _settings() -> dict[str, Any]:
    """Return the content of jupyter-lite.json, which makes the kernel load everything from the site itself."""
    python = {
        "pyodideUrl": "./static/pyodide/pyodide.mjs",
        "loadPyodideOptions": {"packages": ["jobkit"]},
        "disablePyPIFallback": True,
    }
    page = {"litePluginSettings": {_KERNEL: python}, "disabledExtensions": _DISABLED_EXTENSIONS}
    return {"jupyter-lite-schema-version": 0, "jupyter-config-data": page}


def _write_lessons(folder: Path) -> None:
    """Copy the lessons; one that a browser can't run says so below its title."""
    folder.mkdir(parents=True)
    for path in sorted(NOTEBOOKS.glob("*.ipynb")):
        lesson = json.loads(path.read_text(encoding="utf-8"))
        lesson["metadata"].pop("widgets", None)
        for cell in lesson["cells"]:
            if cell["cell_type"] == "code":  # the lesson may have been run and saved on this machine
                cell |= {"outputs": [], "execution_count": None}
        if path.stem.startswith("00_"):
            lesson["cells"] = list(_with_recorded_cells(lesson["cells"]))
        if feature := NEEDS.get(path.stem):
            note = f"**This lesson needs {feature}, which Python in a browser doesn't have.** Read it here. "
            note += "To run it, install the kit and start `jobkit lab`."
            lesson["cells"].insert(1, {"cell_type": "markdown", "id": "needs", "metadata": {}, "source": note})
        (folder / path.name).write_text(json.dumps(lesson), encoding="utf-8")


def _with_recorded_cells(cells: list[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yield lesson 00's cells, replacing each that needs a real worker with a listing and its recording."""
    recorded = json.loads((NOTEBOOKS / "recorded" / "00_cells.json").read_text(encoding="utf-8"))
    for cell in cells:
        if cell["id"] not in recorded:
            yield cell
            continue
        recording = recorded[cell["id"]]
        source = recording["source"]
        is_folded = bool(cell["metadata"])
        if not is_folded:  # the reader is meant to see its code
            listing = f"```python\n{source.replace('%%writefile', '#')}\n```"
            yield {"cell_type": "markdown", "id": f"{cell['id']}-code", "metadata": {}, "source": listing}
        if recording["outputs"]:
            # The replay is folded, so only its first line shows, as its title.
            title = source.splitlines()[0] if is_folded else "# Show the result."
            replay = f'{title}\nlesson.replay("{cell["id"]}")'
            yield cell | {"source": replay, "metadata": {"jupyter": {"source_hidden": True}}}
