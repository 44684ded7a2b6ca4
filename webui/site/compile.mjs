// node compile.mjs PYODIDE_FOLDER BUNDLE [OWN_QUEUE]: plays each bundle's pages once, and adds the bytecode of each module that they needed.
// Only Pyodide's own Python can make that, and each visitor would wait for it otherwise.

import { readFileSync, writeFileSync } from "node:fs";
import { pathToFileURL } from "node:url";

const [folder, ...bundles] = process.argv.slice(2);
const { loadPyodide } = await import(pathToFileURL(`${folder}/pyodide.mjs`));
const python = await loadPyodide();
python.FS.writeFile("/library.zip", readFileSync(`${folder}/python_stdlib.zip`));
bundles.forEach((bundle, index) => python.FS.writeFile(`/${index}.zip`, readFileSync(bundle)));
try {
  python.runPython(`
import json, py_compile, sys, zipfile
from pathlib import Path
from types import SimpleNamespace

TOP = "http://site.invalid/"
UNCHECKED = py_compile.PycInvalidationMode.UNCHECKED_HASH
home = Path.cwd()
sys.path.insert(0, str(home))
imported = set()

def add_bytecode(name):
    sources = {getattr(module, "__file__", None) or "/" for module in sys.modules.values()} - imported
    imported.update(sources)
    with zipfile.ZipFile(name, "a", zipfile.ZIP_DEFLATED) as bundle:
        for source in sorted(source for source in sources if Path(source).is_relative_to(home)):
            made = Path(py_compile.compile(source, invalidation_mode=UNCHECKED))
            bundle.write(made, made.relative_to(home))

zipfile.ZipFile("/0.zip").extractall()
from webui.site.bridge import answer

for page in ("index", "missions/zombie", "load"):
    status, *_ = answer(TOP, "GET", f"/{page}.html", {}, b"")
    assert status == 200, f"{page}.html answers {status}"
add_bytecode("/0.zip")

if Path("/1.zip").exists():
    zipfile.ZipFile("/1.zip").extractall()
    import exercises.grader.races.service
    from webui.site.own_queue import Board

    form = {"type": "application/x-www-form-urlencoded", "body": "", "course": {"path": "", "done": []}}
    requests, replies = [], []
    worker = SimpleNamespace(
        has_jspi=False,
        next_request=lambda: requests.pop() if requests else "",
        reply=lambda reply: replies.append(json.loads(reply)),
        answer_runs=lambda: None,
        answer_has_left=lambda: None,
    )
    board = Board(TOP, worker, Path("/work"))
    for step in ("1", "1", "pay", "play"):
        requests.append(json.dumps({"url": f"{TOP}build/moves.html?task={step}", **form}))
        board.work()
        assert replies[-1]["status"] == 200, f"step {step} of build.html answers {replies[-1]['status']}"
    add_bytecode("/1.zip")

# Pyodide's standard library has no bytecode either. In a zip file, Python looks for it beside the source.
with zipfile.ZipFile("/library.zip", "a", zipfile.ZIP_DEFLATED) as library:
    for name in library.namelist():
        source = f"{zipfile.__loader__.archive}/{name}"
        if source in imported:
            made = py_compile.compile(library.extract(name, "/tmp"), dfile=source, invalidation_mode=UNCHECKED)
            library.write(made, f"{name}c")
`);
} catch (error) {
  console.error(error.message);
  process.exit(1);
}
bundles.forEach((bundle, index) => writeFileSync(bundle, python.FS.readFile(`/${index}.zip`)));
writeFileSync(`${folder}/python_stdlib.zip`, python.FS.readFile("/library.zip"));
