// Keeps the files of "Build your own queue" in the browser: the answer, its earlier versions and its progress.
//
// They are one record, so a change is stored whole or not at all:
//   files   by name, as site/own_queue.py has them
//   opened  the answer as the editor opens it; with `step` and `ticks`, it's what the page shows before Python has started

import { TOP } from "./played.js";

const VERSION = 1;
const KEY = `own queue ${new URL(TOP).pathname}`;

let record = { version: VERSION, files: {}, opened: null, step: "1", ticks: [] };
let seen = null; // what was in the storage when this tab last read or wrote it
let isUnstored = false;
let isFromNewerSite = false; // the stored record

function parsed(text) {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** Return whether this tab has changes that the browser hasn't stored. */
export const hasUnstored = () => isUnstored;

export const isOutdated = () => isFromNewerSite;

/** Return the record. It's the same object until something changes. */
export function read() {
  if (isUnstored) write(); // there may be room by now
  if (isUnstored) return record;
  try {
    const text = localStorage.getItem(KEY);
    const stored = text === seen ? null : parsed(text);
    if (stored?.version === VERSION && stored.files) record = { ...record, ...stored };
    const wasCleared = text === null && seen !== null;
    seen = text;
    if (wasCleared || stored?.version > VERSION) write(); // this tab has the only copy, or has to warn
    if (wasCleared) document.dispatchEvent(new Event("jobkit:cleared"));
  } catch {
    /* storage is forbidden, which `write` will find too */
  }
  return record;
}

function write() {
  const wasUnstored = isUnstored;
  try {
    const text = localStorage.getItem(KEY);
    // Neither a newer site's record nor another tab's work must be overwritten.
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

/** Change some fields. Where they can't be stored, they last as long as this page. */
export function change(fields) {
  record = { ...read(), ...fields };
  write();
}
