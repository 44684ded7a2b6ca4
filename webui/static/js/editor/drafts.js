// A draft is the editor's unsaved text, with the version of the file that it was made from: { text, base }.
// It can also have an `earlier` state of its text, which a save may have put into the file without this tab's knowing.
// There is one draft for each answer's path. All tabs of a browser share it, so none can overwrite another's.

import { oldAnswerPath } from "../migration.js";

const unstored = new Map(); // by path, where storage is forbidden or full
const settled = new Map(); // by path: a stored draft, and what this page knows it to have become

/** A draft from release 0.12.0 stays under its key until it's dropped, so it needs no room and overwrites nothing. */
function nameOf(path) {
  const names = [`draft ${path}`, `draft ${oldAnswerPath(path)}`];
  return names.find((name) => localStorage.getItem(name) !== null) ?? names[0];
}

export const isStored = (path) => !unstored.get(path);

export function draftOf(path) {
  if (unstored.has(path)) return unstored.get(path);
  try {
    const stored = localStorage.getItem(nameOf(path));
    if (settled.get(path)?.stored === stored) return settled.get(path).draft;
    settled.delete(path);
    return JSON.parse(stored);
  } catch {
    return null;
  }
}

/** Keep a draft; with null, drop it. */
export function keepDraft(path, draft) {
  settled.delete(path);
  try {
    if (draft) localStorage.setItem(nameOf(path), JSON.stringify(draft));
    else localStorage.removeItem(nameOf(path));
    unstored.delete(path);
  } catch {
    unstored.set(path, draft);
  }
}

/** Like `keepDraft`, but only for this page. An idle tab that wrote could overwrite a key that another has just stored. */
export function settleDraft(path, draft) {
  if (unstored.has(path)) unstored.set(path, draft);
  else settled.set(path, { stored: localStorage.getItem(nameOf(path)), draft });
}

/** Return the editor's text and undo history as this tab's last page has left them; null if there are none. */
export function snapshotOf(path) {
  try {
    return JSON.parse(sessionStorage.getItem(`snapshot ${path}`) ?? sessionStorage.getItem(`snapshot ${oldAnswerPath(path)}`));
  } catch {
    return null;
  }
}

export function keepSnapshot(path, snapshot) {
  try {
    sessionStorage.setItem(`snapshot ${path}`, JSON.stringify(snapshot));
  } catch {
    /* then Undo begins afresh on the next page */
  }
}
