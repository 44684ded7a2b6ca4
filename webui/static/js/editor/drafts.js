// A draft is the editor's unsaved text, with the version of the file that it was made from: { text, base }.
// While a save is on its way, it also has the text that was `sent`.
// There is one for each answer's path. All tabs of a browser share it, so none can overwrite another's.

const unstored = new Map(); // by path, where storage is forbidden or full
const THIS_PAGE = crypto.randomUUID();
const nameOf = (path) => `draft ${path}`;

export const isStored = (path) => !unstored.get(path);

/** Return whether this page wrote the draft last. If not, it can be older than what another tab is typing. */
export const isOwn = (draft) => draft.page === THIS_PAGE;

export function draftOf(path) {
  if (unstored.has(path)) return unstored.get(path);
  try {
    return JSON.parse(localStorage.getItem(nameOf(path)));
  } catch {
    return null;
  }
}

/** Keep a draft; with null, drop it. */
export function keepDraft(path, fields) {
  const draft = fields && { ...fields, page: THIS_PAGE };
  try {
    if (draft) localStorage.setItem(nameOf(path), JSON.stringify(draft));
    else localStorage.removeItem(nameOf(path));
    unstored.delete(path);
  } catch {
    unstored.set(path, draft);
  }
}

/** Return the editor's text and undo history as this tab's last page has left them; null if there are none. */
export function snapshotOf(path) {
  try {
    return JSON.parse(sessionStorage.getItem(`snapshot ${path}`));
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
