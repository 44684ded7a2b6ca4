// Keeps the files of the exercises' pages in the browser: the answers, their earlier versions and their progress.
//
// They are one record, so a change is stored whole or not at all:
//   files   by name, as site/own_queue.py has them
//   pages   by exercise, what its page shows before Python has started: the answer as it's `opened`, the `step` and the `ticks`.
//           `saves` counts the answer's changes

import { byExerciseName } from "../migration.js";
import { TOP } from "./played.js";
import { parsed, setAside } from "./unreadable.js";

const VERSION = 2; // version 1 has the exercises' numbers
const KEY = `own queue ${new URL(TOP).pathname}`;

let record = { version: VERSION, files: {}, pages: {} };
let seen = null; // what was in the storage when this tab last read or wrote it
let isUnstored = false;
let isFromNewerSite = false; // the stored record
let ownExercise = ""; // once this tab has changed it

const isFile = (file) => typeof file?.content === "string" && !/[\u0100-\uffff]/.test(file.content) && Number.isFinite(file.seconds);
const isReadable = (stored) => [1, VERSION].includes(stored?.version) && stored.files instanceof Object && Object.values(stored.files).every(isFile);

/** Return a stored record in this version's form. Release 0.8.0 had only part one's page, and kept its fields beside `files`. */
function upgrade({ opened, step, ticks, pages, ...rest }) {
  const named = byExerciseName(pages ?? {});
  if (opened) named.your_own_queue = { ...named.your_own_queue, opened, step, ticks };
  return { ...rest, version: VERSION, pages: named };
}

const savesOf = ({ pages }) => pages[ownExercise]?.saves ?? 0;

/** Return another tab's record, with this tab's answer and that answer's earlier versions. */
function withOwnAnswer(theirs) {
  const ownName = new RegExp(`/${ownExercise}[./_]`); // a teacher's ex51 has files such as ex51_rate_limit.py
  const own = Object.entries(record.files).filter(([name]) => ownName.test(name));
  const files = { ...theirs.files, ...Object.fromEntries(own) };
  return { ...theirs, files, pages: { ...theirs.pages, [ownExercise]: record.pages[ownExercise] } };
}

/** Return whether this tab has changes that the browser hasn't stored. */
export const hasUnstored = () => isUnstored;

export const isOutdated = () => isFromNewerSite;

/** Return the record. It's the same object until something changes. */
export function read() {
  if (isUnstored) write(); // there may be room by now
  if (isUnstored) return record;
  try {
    let text = localStorage.getItem(KEY);
    if (text === seen) return record;
    const stored = parsed(text);
    const isNewer = stored?.version > VERSION;
    const theirs = isReadable(stored) ? upgrade(stored) : null;
    // A tab sees another's write a little late. So if two write at once, the second undoes the first.
    const hasLostASave = theirs !== null && savesOf(theirs) < savesOf(record);
    if (theirs) record = hasLostASave ? withOwnAnswer(theirs) : theirs;
    else if (text !== null && !isNewer) {
      setAside(KEY);
      text = null;
    }
    const wasCleared = text === null && seen !== null;
    seen = text;
    if (wasCleared || hasLostASave || isNewer) write(); // this tab has the only copy, or has to warn
    else if (theirs && stored.version < VERSION) write(); // an older site's tab mustn't save while Python renames the files
    if (wasCleared) document.dispatchEvent(new Event("jobkit:cleared"));
  } catch {
    /* storage is forbidden or full, which `write` will find too */
  }
  return record;
}

function write() {
  const wasUnstored = isUnstored;
  try {
    const text = localStorage.getItem(KEY);
    // Never overwrite a newer site's record, another tab's work, or a record that couldn't be set aside.
    isFromNewerSite = parsed(text)?.version > VERSION;
    isUnstored = isFromNewerSite || (text !== null && text !== seen);
    if (!isUnstored) {
      localStorage.setItem(KEY, JSON.stringify(record));
      seen = JSON.stringify(record);
    }
  } catch {
    isUnstored = true;
  }
  if (isUnstored !== wasUnstored) dispatchEvent(new StorageEvent("storage")); // for the editor's warning
}

/** Return what an exercise's page shows before Python has started. Python can make each field again from the files. */
export function pageOf(exercise) {
  const { opened, step, ticks } = read().pages[exercise] ?? {};
  return { opened: opened?.version ? opened : null, step, ticks: Array.isArray(ticks) ? ticks : [] };
}

/** Store the files, and an exercise's page. Where they can't be stored, they last as long as this page. */
export function change(exercise, { files, opened, step, ticks }) {
  const before = read();
  ownExercise = exercise;
  const isSave = opened?.version !== before.pages[exercise]?.opened?.version;
  const saves = savesOf(before) + (isSave ? 1 : 0);
  record = { ...before, files, pages: { ...before.pages, [exercise]: { opened, step, ticks, saves } } };
  write();
}

addEventListener("storage", ({ key, newValue }) => key === KEY && newValue !== null && read());

let hasAskedToKeep = false;

/** Ask the browser not to delete this site's storage when it needs room. */
export function askToKeep() {
  if (!hasAskedToKeep) navigator.storage?.persist?.().catch(() => {});
  hasAskedToKeep = true;
}
