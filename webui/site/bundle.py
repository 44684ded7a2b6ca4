"""Packs the kit and the libraries that its pages need into one zip file, for Python in a browser."""

import json
import shutil
import subprocess
import zipfile
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path

from webui.jupyter.lite import KIT
from webui.site.files import SiteError
from webui.site.pages import LITE_FOLDER

_PYODIDE = f"{LITE_FOLDER}/static/pyodide"
_BUNDLE = "python.zip"
_DOWNLOADS = (f"{_PYODIDE}/pyodide.asm.wasm", f"{_PYODIDE}/python_stdlib.zip", _BUNDLE)
_LIBRARIES = (
    "flask werkzeug jinja2 markupsafe itsdangerous click blinker markdown_it mdurl pygments prometheus_client"
)
_LEXERS = {"__init__.py", "_mapping.py", "python.py"}  # the others are a third of the download

# A service worker answers only for pages in its own folder and below, and can't import anything later.
_WORKER = """\
import {{ loadPyodide }} from "./{pyodide}/pyodide.mjs";
import createPyodideModule from "./{pyodide}/pyodide.asm.mjs";
import {{ serve }} from "./static/js/site/worker.js";

const indexURL = new URL("{pyodide}/", location).href;
serve(() => loadPyodide({{ createPyodideModule, indexURL }}), {bundle}, {size});
"""


def write_bundle(site: Path) -> None:
    """Add the application and its service worker to a site that has Pyodide already.

    Raises:
        SiteError: the application doesn't run under Pyodide.
    """
    with zipfile.ZipFile(site / _BUNDLE, "w", zipfile.ZIP_DEFLATED) as bundle:
        for path, name in sorted(_files()):
            bundle.write(path, name)
    command: list[str | Path] = [
        shutil.which("node") or "node",
        Path(__file__).with_name("compile.mjs"),
        site / _PYODIDE,
        site / _BUNDLE,
    ]
    done = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)  # noqa: S603 - ours
    if done.returncode:
        raise SiteError(f"The pages don't run under Pyodide: {done.stderr.strip()[-500:]}")
    size = sum((site / name).stat().st_size for name in _DOWNLOADS)
    worker = _WORKER.format(pyodide=_PYODIDE, bundle=json.dumps(_BUNDLE), size=size)
    (site / "python.js").write_text(worker, encoding="utf-8")


def _files() -> Iterator[tuple[Path, str]]:
    """Yield each file to bundle, with its name in the zip file. Exercises' solutions are left out."""
    packages = [KIT / name for name in ("jobqueue", "webui", "exercises")]
    for library in _LIBRARIES.split():
        spec = find_spec(library)
        if spec and spec.origin:
            packages.append(Path(spec.origin).parent)

    for package in packages:
        for path in package.rglob("*"):
            name = path.relative_to(package.parent).as_posix()
            # From an exercise's folder, only the task. A module right in `exercises/` can have that prefix too.
            if name.startswith("exercises/ex"):
                is_needed = path.name == "task.md" or path.parent == package
            else:
                is_needed = path.suffix in {".py", ".html", ".json", ".toml"}
            is_unused_lexer = path.parent.name == "lexers" and path.name not in _LEXERS
            if is_needed and path.is_file() and not is_unused_lexer:
                yield path, name
