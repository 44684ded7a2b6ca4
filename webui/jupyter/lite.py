"""The lessons as a site of plain files, whose Python runs in the reader's browser.

It is made of JupyterLite, of the npm package `pyodide` (Python, compiled for browsers), of a few wheels, and of
the kit's own code. No page of it asks another host for anything. Making it needs npm and pip, once.
"""

import json
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
import zipfile
from collections.abc import Iterator
from hashlib import sha256
from importlib.metadata import version
from pathlib import Path
from typing import Any

from webui.jupyter.copies import NOTEBOOKS

KIT = NOTEBOOKS.parent
FIRST_PAGE = "lab/index.html?path=00_start_here.ipynb"
NEEDS = {
    "06_exactly_one_worker": "threads",
    "08_durability_and_idempotency": "processes",
    "08b_is_your_job_safe": "threads",
    "08c_submitting_safely": "threads",
    "12_the_queue_you_use_at_work": "processes",
}
"""The lessons that can't run in a browser's Python, each with the feature that it needs."""

_RUNTIME = ("pyodide.mjs", "pyodide.asm.mjs", "pyodide.asm.wasm", "python_stdlib.zip")
_LOCK = "pyodide-lock.json"
_KERNEL_NEEDS = ("micropip", "packaging", "ipython", "jedi")
_WIDGETS_EXTENSION = "jupyterlab_widgets==3.0.17"
_WIDGETS = ("ipywidgets==8.1.9", "comm==0.2.3", _WIDGETS_EXTENSION)
_SIMPY = "simpy==4.1.2"
_BUILD_TOOLS = (
    "jupyterlite-core==0.8.6",
    "jupyterlite-pyodide-kernel==0.8.6",
    "jupyter-server>=2.21",
    _WIDGETS_EXTENSION,
)
"""The build tools. They get their own environment, or JupyterLab would load the browser-only extension."""

_KERNEL = "@jupyterlite/pyodide-kernel-extension:kernel"
_DISABLED_EXTENSIONS = ["@jupyterlab/apputils-extension:announcements", "@jupyterhub/jupyter-server-proxy"]


class LiteFailedError(Exception):
    """The site could not be made; the message says what to do."""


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
        made = Path(scratch, "site")
        tools = Path(scratch, "tools")
        _write_lessons(source / "files")
        (source / "jupyter-lite.json").write_text(json.dumps(_settings()), encoding="utf-8")

        _run([sys.executable, "-m", "venv", str(tools)], source)
        python = str(tools / ("bin/python" if os.name == "posix" else "Scripts/python.exe"))
        _run([python, "-m", "pip", "install", "--quiet", *_BUILD_TOOLS], source)
        options = ["--lite-dir", str(source), "--output-dir", str(made), "--apps", "lab", "--no-sourcemaps"]
        _run([python, "-m", "jupyterlite_core", "build", *options, "--contents", "files"], source)

        print_version = "from jupyterlite_pyodide_kernel.constants import PYODIDE_VERSION as it; print(it)"
        pyodide_version = _run([python, "-c", print_version], source).strip()
        _run([npm, "pack", "--silent", f"pyodide@{pyodide_version}"], source)
        _write_pyodide(made / "static" / "pyodide", next(source.glob("pyodide-*.tgz")))
        site.parent.mkdir(parents=True, exist_ok=True)
        shutil.move(made, site)  # last, so that a failed build leaves no half-made site


def _settings() -> dict[str, Any]:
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
        if what := NEEDS.get(path.stem):
            note = f"**This lesson needs {what}, which Python in a browser doesn't have.** Read it here. "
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
        title = source
        if not cell["metadata"]:  # not folded, so the reader is meant to see its code
            listing = f"```python\n{source.replace('%%writefile', '#')}\n```"
            yield {"cell_type": "markdown", "id": f"{cell['id']}-code", "metadata": {}, "source": listing}
            title = "# Show the result."
        if recording["outputs"]:
            # A folded cell shows only its first line, so that line serves as its title.
            replay = f'{title.splitlines()[0]}\nlesson.replay("{cell["id"]}")'
            yield cell | {"source": replay, "metadata": {"jupyter": {"source_hidden": True}}}


def _write_pyodide(folder: Path, npm_package: Path) -> None:
    """Write Pyodide's runtime, the wheels and their lock file into the folder that the kernel loads."""
    folder.mkdir(parents=True)
    with tarfile.open(npm_package) as package:
        for name in (*_RUNTIME, _LOCK):
            file = package.extractfile(f"package/{name}")
            assert file is not None  # noqa: S101 - a regular file; for the type checker
            (folder / name).write_bytes(file.read())
    lock = json.loads((folder / _LOCK).read_text(encoding="utf-8"))

    # The npm package has no wheels, so pip downloads them, in the versions that the lock file names.
    known = _kernel_packages(lock["packages"])
    wanted = [f"{entry['name']}=={entry['version']}" for entry in known.values()]
    major, minor, *_ = lock["info"]["python"].split(".")
    only_pure_python = ["--only-binary=:all:", "--implementation", "py", "--abi", "none", "--platform", "any"]
    options = ["--no-deps", *only_pure_python, "--python-version", f"{major}.{minor}", "--dest", str(folder)]
    _run([sys.executable, "-m", "pip", "download", "--quiet", *options, *wanted, *_WIDGETS, _SIMPY], folder)
    _write_kit(folder)

    # The new lock file lists exactly the wheels in this folder.
    lock["packages"] = dict(_lock_entries(folder, known))
    (folder / _LOCK).write_text(json.dumps(lock), encoding="utf-8")


def _kernel_packages(packages: dict[str, Any]) -> dict[str, Any]:
    """Return the Pyodide packages that the kernel needs, with all their dependencies, by file name."""
    found: dict[str, Any] = {}
    unvisited = list(_KERNEL_NEEDS)
    while unvisited:
        package = packages[unvisited.pop().lower().replace("_", "-")]
        if package["file_name"] not in found:
            found[package["file_name"]] = package
            unvisited += package["depends"]
    return found


def _write_kit(folder: Path) -> None:
    """Write the kit as a wheel, in which the packages that lessons import, such as `lesson`, are top-level."""
    name = f"jobkit-{version('jobkit')}"
    with zipfile.ZipFile(folder / f"{name}-py3-none-any.whl", "w", zipfile.ZIP_DEFLATED) as wheel:
        for top, base in (("jobqueue", KIT), ("exercises", KIT), ("notebooks", NOTEBOOKS)):
            for path in sorted((KIT / top).rglob("*")):
                if path.is_file() and _belongs_in_wheel(path.relative_to(KIT)):
                    wheel.write(path, path.relative_to(base))
        about = f"Metadata-Version: 2.1\nName: jobkit\nVersion: {version('jobkit')}\n"
        wheel.writestr(f"{name}.dist-info/METADATA", about)
        tag = "Wheel-Version: 1.0\nGenerator: jobkit\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
        wheel.writestr(f"{name}.dist-info/WHEEL", tag)
        wheel.writestr(f"{name}.dist-info/RECORD", "")


def _belongs_in_wheel(path: Path) -> bool:
    """Return whether a file goes into the wheel. What a learner or a tool left among the lessons doesn't."""
    if any(part.startswith(".") or part == "__pycache__" for part in path.parts):
        return False
    if path.parts[0] != "notebooks":
        return True
    return path.parts[1] in {"feedback", "lesson", "lesson_exercise.py", "recorded"}


def _lock_entries(folder: Path, known: dict[str, Any]) -> Iterator[tuple[str, Any]]:
    """Yield each wheel's package name and its entry for Pyodide's lock file.

    `known` has Pyodide's own entries by file name. The hash is always that of the file in `folder`.
    """
    needs = {"jobkit": ["ipywidgets", "simpy"], "ipywidgets": ["comm", "jupyterlab-widgets", "ipython"]}
    for path in sorted(folder.glob("*.whl")):
        module, wheel_version, *_tags = path.name.split("-")  # as in "comm-0.2.3-py3-none-any.whl"
        name = module.replace("_", "-")
        own_entry = {
            "name": name,
            "version": wheel_version,
            "file_name": path.name,
            "imports": [module],
            "install_dir": "site",
            "package_type": "package",
            "unvendored_tests": False,
            "depends": needs.get(name, []),
        }
        entry = known.get(path.name, own_entry)
        yield name, entry | {"sha256": sha256(path.read_bytes()).hexdigest()}


def _run(command: list[str], folder: Path) -> str:
    """Run a program in a folder, and return what it printed."""
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, errors="replace", check=False)  # noqa: S603 - our own
    if done.returncode:
        lines = (done.stderr or done.stdout).strip().splitlines() or ["it said nothing"]
        raise LiteFailedError(f"{Path(command[0]).name} {command[1]} ... failed: {lines[-1]}")
    return done.stdout
