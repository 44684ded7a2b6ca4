// Takes the editor's key out of the learner's own link, on whichever page of the board that opens, and keeps it.

const NAME = "editor key";
let unstored = ""; // where storage is forbidden, the key lasts as long as this page

export function editorKey() {
  try {
    return unstored || (localStorage.getItem(NAME) ?? "");
  } catch {
    return "";
  }
}

function takeKey() {
  const key = /^#key=([\w-]+)$/.exec(location.hash)?.[1];
  if (!key) return;
  history.replaceState(null, "", location.pathname + location.search);
  try {
    localStorage.setItem(NAME, key);
  } catch {
    unstored = key;
  }
  dispatchEvent(new StorageEvent("storage", { key: NAME })); // the browser tells only the other tabs
}

takeKey();
addEventListener("hashchange", takeKey);
