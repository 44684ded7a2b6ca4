// Takes the editor's key out of the learner's own link, on whichever page of the board that opens, and keeps it.

const NAME = "editor key";
const MOST_KEYS = 5; // an old link from the terminal must not push out the key that works
let unstored = []; // where storage is forbidden, a key lasts as long as this page

/** Return the keys of the latest links, the last one first. */
export function editorKeys() {
  try {
    return [...unstored, ...(localStorage.getItem(NAME)?.split(" ") ?? [])];
  } catch {
    return unstored;
  }
}

function takeKey() {
  const key = /^#key=([\w-]+)$/.exec(location.hash)?.[1];
  if (!key) return;
  history.replaceState(null, "", location.pathname + location.search);
  try {
    localStorage.setItem(NAME, [...new Set([key, ...editorKeys()])].slice(0, MOST_KEYS).join(" "));
  } catch {
    unstored = [key, ...unstored];
  }
  dispatchEvent(new StorageEvent("storage", { key: NAME })); // the browser tells only the other tabs
}

takeKey();
addEventListener("hashchange", takeKey);
