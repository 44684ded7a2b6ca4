"""Packs the kit and the libraries that its pages need into zip files, for Python in a browser (Pyodide).

`build.py` calls `write_bundle` for `--lite`. `compile.mjs` then compiles the zip files' modules under Pyodide.
The service worker `python.js` loads the first, and passes each request to `bridge.py`. The worker
`own_queue.js` loads both, and passes the requests of its page to `own_queue.py`.
"""

import json
import shutil
import subprocess
import zipfile
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path

from exercises.course import OWN_QUEUE_ID
from exercises.grader.judging.catalogue import EXERCISES
from webui.jupyter.lite_python import KIT
from webui.site.files import SiteError
from webui.site.pages import LITE_FOLDER

_PYODIDE = f"{LITE_FOLDER}/static/pyodide"
_BUNDLE = "python.zip"
_OWN_QUEUE_BUNDLE = "own_queue.zip"
_OWN_QUEUE_EXERCISES = ("ex07", "ex17", "ex18")  # each takes checks or hints from the one before
_RUNTIME = (f"{_PYODIDE}/pyodide.asm.wasm", f"{_PYODIDE}/python_stdlib.zip")
_LIBRARIES = (
    "flask werkzeug jinja2 markupsafe itsdangerous click blinker markdown_it mdurl pygments prometheus_client"
)
_LEXERS = {"__init__.py", "_mapping.py", "python.py"}  # the others are a third of the download

# A service worker answers only for pages in its own folder and below, and can't import anything later.
_WORKER = """\
import {{ loadPyodide }} from "./{pyodide}/pyodide.mjs";
import createPyodideModule from "./{pyodide}/pyodide.asm.mjs";
import {{ serve }} from "./static/js/site/{script}";

const indexURL = new URL("{pyodide}/", location).href;
const loadPython = () => loadPyodide({{ createPyodideModule, indexURL }});
serve({{ loadPython, bundles: {bundles}, size: {size} }});
"""


def write_bundle(site: Path, *, can_build: bool = False) -> None:
    """Add the application and its workers to a site that has Pyodide already. `Site` explains `can_build`.

    Raises:
        SiteError: the application doesn't run under Pyodide.
    """
    contents = {_BUNDLE: dict(_files())}
    if can_build:
        contents[_OWN_QUEUE_BUNDLE] = dict(_own_queues_files())
    else:  # by this folder, the Python in the browser would take the page to be there
        del contents[_BUNDLE][EXERCISES / OWN_QUEUE_ID / "task.md"]
    for bundle_name, files in contents.items():
        with zipfile.ZipFile(site / bundle_name, "w", zipfile.ZIP_DEFLATED) as bundle:
            for path, name in sorted(files.items()):
                bundle.write(path, name)
    _compile(site, list(contents))

    _write_worker(site / "python.js", "worker.js", [_BUNDLE])
    if can_build:
        _write_worker(site / "own_queue.js", "own_queue_worker.js", list(contents))


def _write_worker(file: Path, script: str, bundles: list[str]) -> None:
    size = sum((file.parent / name).stat().st_size for name in (*_RUNTIME, *bundles))
    worker = _WORKER.format(pyodide=_PYODIDE, script=script, bundles=json.dumps(bundles), size=size)
    file.write_text(worker, encoding="utf-8")


def _compile(site: Path, bundles: list[str]) -> None:
    node = shutil.which("node") or "node"
    script = Path(__file__).with_name("compile.mjs")
    done = subprocess.run(  # noqa: S603 - our own script
        [node, script, site / _PYODIDE, *(site / name for name in bundles)],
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


def _own_queues_files() -> Iterator[tuple[Path, str]]:
    """Yield what the checks of ex18 need beside `_files`."""
    for short in _OWN_QUEUE_EXERCISES:
        for path in sorted(EXERCISES.glob(f"{short}_*/**/*.*")):
            if path.suffix in {".py", ".toml"}:
                yield path, path.relative_to(KIT).as_posix()


def _is_needed(name: Path) -> bool:
    if name.parent.name == "lexers" and name.name not in _LEXERS:
        return False
    if name.as_posix().startswith("exercises/ex"):
        # Of an exercise, only the task. A module right in `exercises/` can have that prefix too.
        return name.name == "task.md" or name.parent == Path("exercises")
    return name.suffix in {".py", ".html", ".json", ".toml"}
