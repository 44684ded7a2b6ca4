// Tells the board what a page's reader has done. Without a board to tell, the page works all the same.

import { request } from "./request.js";

const address = document.querySelector("meta[name=progress]")?.content;
let sent = Promise.resolve();

// One after the other: on a shared board each answer sets the cookie that the next request builds on.
export function record(what, fields) {
  if (!address) return;
  const send = () => request(address + what, fields, { keepalive: true });
  sent = sent.then(send).catch(() => {});
}

document.addEventListener("jobkit:guess", ({ detail }) =>
  record("guess", { question: `story/${detail.story}`, option: detail.option }),
);
document.addEventListener("jobkit:finished", ({ detail }) => record("watched", { story: detail.story }));
// A lesson's second link. Later links to lessons follow that choice.
function recordChoice({ target, button }) {
  const link = target.closest?.("a[data-opens]");
  const isRightClick = button === 2;
  if (link && !isRightClick) record("lessons", { as: link.dataset.opens });
}
document.addEventListener("click", recordChoice);
document.addEventListener("auxclick", recordChoice);

// Release 2d4f6b3 kept the watched stories in the browser. They move into the progress.
try {
  for (const key of address ? Object.keys(localStorage).filter((each) => each.startsWith("seen ")) : []) {
    record("watched", { story: key.slice("seen ".length) });
    sent.then(() => localStorage.removeItem(key));
  }
} catch {
  /* storage may be forbidden */
}
