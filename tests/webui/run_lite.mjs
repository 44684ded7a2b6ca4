// Runs the lessons of a site made by `build_lite_site` in its own Python, and prints what failed as JSON.
import { readFileSync, readdirSync } from "node:fs";

const site = process.argv[2];
const { loadPyodide } = await import(`${site}/static/pyodide/pyodide.mjs`);
const quiet = () => {};
const python = await loadPyodide({
  indexURL: `${site}/static/pyodide/`, packages: ["jobkit", "ipython"], stdout: quiet, stderr: quiet,
});
globalThis.location = { href: "http://localhost/lite/extensions/worker.js" }; // lessons link to the site from here
python.runPython(`
import json, sys
from IPython.core.interactiveshell import InteractiveShell

shell = InteractiveShell.instance()

def failures(cells):
    shell.reset()
    failed = []
    for number, source in enumerate(json.loads(cells)):
        # IPython only prints an error from displaying a value, and the cell still succeeds.
        printed_errors = []
        shell.showtraceback = lambda *_, **__: printed_errors.append(sys.exception())
        result = shell.run_cell(source)
        error = result.error_before_exec or result.error_in_exec or next(iter(printed_errors), None)
        if error:
            failed.append(f"cell {number}: {error!r}")
    return json.dumps(failed)
`);
const failed = {};
for (const file of readdirSync(`${site}/files`).filter((name) => name.endsWith(".ipynb") && !name.startsWith("ex"))) {
  const { cells } = JSON.parse(readFileSync(`${site}/files/${file}`));
  const code = cells.filter((cell) => cell.cell_type === "code").map((cell) => [cell.source].flat().join(""));
  failed[file.replace(".ipynb", "")] = JSON.parse(python.globals.get("failures")(JSON.stringify(code)));
}
console.log(JSON.stringify(failed));
process.exit(0);
