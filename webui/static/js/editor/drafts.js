// A draft is the editor's unsaved text, with the version of the file that it was made from: { text, base }.
// There is one for each answer's path. All tabs of a browser share it, so none can overwrite another's.

const unstored = new Map(); // by path, where storage is forbidden or full
const nameOf = (path) => `draft ${path}`;

export const isStored = (path) => !unstored.get(path);

export function draftOf(path) {
  if (unstored.has(path)) return unstored.get(path);
  try {
    return JSON.parse(localStorage.getItem(nameOf(path)));
  } catch {
    return null;
  }
}

/** Keep a draft; with null, drop it. */
export function keepDraft(path, draft) {
  try {
    if (draft) localStorage.setItem(nameOf(path), JSON.stringify(draft));
    else localStorage.removeItem(nameOf(path));
    unstored.delete(path);
  } catch {
    unstored.set(path, draft);
  }
}
