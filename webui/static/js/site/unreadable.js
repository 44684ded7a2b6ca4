// Sets a stored record aside if the site can't read it, and tells the visitor until they hide that notice.

import { TOP } from "./played.js";

const SITE = new URL(TOP).pathname;
const PREFIX = `set aside ${SITE} `;
const HAS_NEWS = `has set aside ${SITE}`;
const notice = document.getElementById("set-aside"); // JupyterLite has none

/** Return a stored text's JSON; null if it has none. */
export function parsed(text) {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** Move a record to a key of its own. Without room for that, throw, and leave the record where it is. */
export function setAside(key) {
  localStorage.setItem(`${PREFIX}${new Date().toISOString()} ${key}`, localStorage.getItem(key));
  localStorage.removeItem(key);
  if (notice) notice.hidden = false;
  localStorage.setItem(HAS_NEWS, "yes");
}

function download() {
  const keys = Object.keys(localStorage).filter((key) => key.startsWith(PREFIX));
  const href = URL.createObjectURL(new Blob(keys.sort().map((key) => `${key}\n${localStorage.getItem(key)}\n\n`)));
  Object.assign(document.createElement("a"), { href, download: "set_aside.txt" }).click();
}

function hide() {
  localStorage.removeItem(HAS_NEWS);
  notice.hidden = true;
}

if (notice) {
  const [saveButton, hideButton] = notice.querySelectorAll("button");
  saveButton.onclick = download;
  hideButton.onclick = hide;
  try {
    notice.hidden = !localStorage.getItem(HAS_NEWS);
  } catch {
    /* storage is forbidden, so nothing was set aside */
  }
}
