// Finds what a browser has stored under the numbers that lessons and exercises had up to release 0.12.0.
// The page brings the table of exercises/migration.py. That module renames the answers' files, once Python has started.

const table = document.querySelector("meta[name=old-names]")?.content ?? "{}";
const { lessons = {}, exercises = {}, notebooks = {} } = JSON.parse(table);

const lookUp = (names, old) => (Object.hasOwn(names, old) ? names[old] : undefined);
const numberOf = (names, name) => Object.keys(names).find((number) => names[number] === name);

/** Return a key of the progress, such as "lessons/02b_heartbeats" or "exercises/ex18#task-1", without its number. */
function translateKey(key) {
  return String(key)
    .replace(/(?<=^lessons\/)(\d\d[a-z]?)_\w+$/, (old, number) => lookUp(lessons, number) ?? old)
    .replace(/(?<=^exercises\/)\w+/, (old) => lookUp(exercises, old) ?? old);
}

const translateKeys = (keys) => [...new Set(keys.map(translateKey))];

/** Return an object's values by their exercises' names. A value that is already under a name wins. */
export function byExerciseName(values) {
  const renamed = {};
  for (const [stored, value] of Object.entries(values)) {
    const name = lookUp(exercises, stored) ?? stored;
    renamed[name] = values[name] ?? value;
  }
  return renamed;
}

/** Return the record of site/visitor.js with names in place of numbers. */
export function translateProgress({ done, undecided, heldUp, ...rest }) {
  const held = Object.entries(byExerciseName(heldUp ?? {})).map(([name, keys]) => [name, translateKeys([keys].flat())]);
  return { ...rest, done: translateKeys(done), undecided: translateKeys(undecided ?? []), heldUp: Object.fromEntries(held) };
}

/** Return what release 0.12.0 called a question such as "heartbeats/from_now". */
export const oldQuestion = (question) => question.replace(/^\w+/, (name) => numberOf(lessons, name) ?? name);

/** Return an answer's path in release 0.12.0. */
export function oldAnswerPath(path) {
  return path.replace(/\w+(?=\.py$)/, (name) => (numberOf(exercises, name) ? `${numberOf(exercises, name)}_${name}` : name));
}

export const newNotebookPath = (path) => lookUp(notebooks, path) ?? path;

/**
 * Rename the notebooks that a visitor has saved in JupyterLite, and return what to tell them as they open `linked`.
 *
 * JupyterLite's own renaming overwrites, and isn't atomic. So this is one transaction in its `database`.
 */
export function renameNotebooks(database, linked) {
  return new Promise((resolve) => {
    const sentences = new Set();
    const opening = indexedDB.open(database);
    opening.onupgradeneeded = () => opening.transaction.abort(); // a first visit
    opening.onerror = () => resolve([]);
    opening.onsuccess = ({ target: { result: connection } }) => {
      if (connection.objectStoreNames.contains("files")) {
        const transaction = connection.transaction("files", "readwrite");
        for (const old of Object.keys(notebooks)) renameNotebook(transaction.objectStore("files"), old, linked, sentences);
        transaction.oncomplete = () => resolve(sentences);
        transaction.onabort = () => resolve(["Your saved notebooks couldn't be renamed. Open them from the list of files."]);
      } else resolve([]);
      connection.close(); // once the transaction has ended
    };
  });
}

function renameNotebook(files, old, linked, sentences) {
  const path = notebooks[old];
  files.get(old).onsuccess = ({ target: { result: saved } }) => {
    if (!saved) return;
    const adding = files.add({ ...saved, path, name: path.split("/").at(-1) }, path);
    adding.onsuccess = () => {
      files.delete(old);
      sentences.add("Your saved notebooks have been renamed to follow the course's order. They still have your edits.");
    };
    adding.onerror = (event) => {
      if (adding.error.name !== "ConstraintError") return;
      event.preventDefault(); // or the other notebooks wouldn't be renamed either
      if (path === linked) sentences.add(`The list of files has another saved copy of this notebook: ${old}`);
    };
  };
}
