"""Packs the kit and the libraries that its pages need into one zip file, for Python in a browser (Pyodide).

`build.py` calls `write_bundle` for `--lite`. `compile.mjs` then compiles the zip file's modules under Pyodide.
The service worker `python.js` loads them, and passes each request to `bridge.py`.
"""

import json
import shutil
import subprocess
import zipfile
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path

from webui.jupyter.lite_python import KIT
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
    _compile(site)

    size = sum((site / name).stat().st_size for name in _DOWNLOADS)
    worker = _WORKER.format(pyodide=_PYODIDE, bundle=json.dumps(_BUNDLE), size=size)
    (site / "python.js").write_text(worker, encoding="utf-8")


def _compile(site: Path) -> None:
    node = shutil.which("node") or "node"
    script = Path(__file__).with_name("compile.mjs")
    done = subprocess.run(  # noqa: S603 - our own script
        [node, script, site / _PYODIDE, site / _BUNDLE],
        capture_output=True,
        text=True,
        errors="replace",
        check=False,
    )
    if done.returncode:
        raise SiteError(f"The pages don't run under Pyodide: {done.stderr.strip()[-500:]}")


def _files() -> Iterator[tuple[Path, str]]:
    """Yield each file to bundle, with its name in the zip file."""
    packages = [KIT / name for name in ("jobqueue", "webui", "exercises")]
    for library in _LIBRARIES.split():
        spec = find_spec(library)
        if spec and spec.origin:
            packages.append(Path(spec.origin).parent)

    for package in packages:
        for path in package.rglob("*"):
            name = path.relative_to(package.parent)
            if path.is_file() and _is_needed(name):
                yield path, name.as_posix()


def _is_needed(name: Path) -> bool:
    if name.parent.name == "lexers" and name.name not in _LEXERS:
        return False
    if name.as_posix().startswith("exercises/ex"):
        # Of an exercise, only the task. A module right in `exercises/` can have that prefix too.
        return name.name == "task.md" or name.parent == Path("exercises")
    return name.suffix in {".py", ".html", ".json", ".toml"}
