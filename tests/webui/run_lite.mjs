// Runs the lessons of a site made by `jobkit lite` in its own Python, and prints what failed as JSON.
import { readFileSync, readdirSync } from "node:fs";

const site = process.argv[2];
const { loadPyodide } = await import(`${site}/static/pyodide/pyodide.mjs`);
const quiet = () => {};
const python = await loadPyodide({
  indexURL: `${site}/static/pyodide/`, packages: ["jobkit", "ipython"], stdout: quiet, stderr: quiet, env: { JOBKIT_STANDS_ALONE: "1" },
});
python.runPython(`
import ast, json, linecache

def failures(cells):
    names, failed = {"display": lambda *shown: [repr(each) for each in shown]}, []
    for number, source in enumerate(json.loads(cells)):
        file = f"<cell {number}>"
        if source.startswith("%%shop"):
            line, *body = source.splitlines(True)
            source = f"lesson.DjangoShop.write({line.split()[1]!r}, {''.join(body)!r})"
        linecache.cache[file] = (len(source), None, source.splitlines(True), file)
        *statements, last = ast.parse(source).body
        try:
            exec(compile(ast.Module(statements, []), file, "exec"), names)
            if isinstance(last, ast.Expr):
                repr(eval(compile(ast.Expression(last.value), file, "eval"), names))
            else:
                exec(compile(ast.Module([last], []), file, "exec"), names)
        except Exception as error:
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
