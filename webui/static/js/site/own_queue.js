// "Build your own queue" on a site: Python in this browser takes the board's place, for the form and for the editor.
//
// A new page would have to start Python again, so a link to another task only swaps the form's content.

import * as files from "./own_files.js";
import * as python from "./own_python.js";
import { TOP } from "./played.js";
import * as visitor from "./visitor.js";

const OK = 200;
const NOTHING_TO_SWAP = 204;
const world = document.getElementById("world");
const pane = document.getElementById("code");
const { pictures, file: starter } = JSON.parse(document.getElementById("beginning").textContent);
const MOVES = new URL(world.getAttribute("hx-post"), location).pathname;

// -- requests ---------------------------------------------------------------------------------------------

let line = Promise.resolve();
let copied = {}; // a worker, and the files that it has

/** Do one thing at a time, so that each request has the last one's files. */
function inTurn(step) {
  const result = line.then(step);
  line = result.catch(() => {});
  return result;
}

/** Send a request, and store the files that it has changed. Return null if it has had no effect. */
async function post(worker, url, type, body) {
  const sent = files.read().files;
  const { path, done } = visitor.read();
  const isCopied = copied.worker === worker && copied.files === sent;
  const reply = await python.exchange({ url, type, body, course: { path, done }, files: isCopied ? undefined : sent });
  if (!reply) return null;

  const { done: newlyDone = [], ...changed } = reply.changed ?? {};
  copied = { worker, files: changed.files ?? sent };
  if (reply.changed && files.read().files !== sent) return null; // another tab was quicker
  if (reply.changed) files.change(changed);
  if (newlyDone.some((name) => !done.includes(name))) visitor.note({ done: newlyDone });
  return reply;
}

// -- the editor's board; see editor/board.js --------------------------------------------------------------

export const scope = new URL(TOP).pathname;

export const canBeFramed = true; // as in a course's own pages; the code runs only inside the browser

export const UNSTORED_DRAFT = "This browser can't keep your code: its storage is full or turned off. Download it before you leave.";

export const canEdit = () => true;

export function warning() {
  if (files.isOutdated()) return "Your code is kept for a newer version of this site. Reload the page to get that version.";
  return files.hasUnstored() ? UNSTORED_DRAFT : "";
}

export async function send(address, fields) {
  if (address === pane.dataset.open && !python.isReady()) return { status: OK, reply: files.read().opened ?? starter };
  python.start();
  try {
    const url = new URL(address, location).href;
    const body = JSON.stringify({ ...fields, path: undefined }); // it tells a board's work folders apart
    let reply = null;
    while (!reply) reply = await inTurn(async () => post(await python.started(), url, "application/json", body));
    return { status: reply.status, reply: JSON.parse(reply.body) };
  } catch (error) {
    return { reply: { problem: error.message } };
  }
}

// -- the form and its steps -------------------------------------------------------------------------------

let visit; // of a step: a reply to an earlier visit must not replace this one's picture

world.addEventListener("htmx:config:request", ({ detail: { ctx } }) => {
  const asking = visit;
  ctx.fetch = async (_address, { body }) => {
    const url = new URL(`${MOVES}?task=${asking.step}`, location).href;
    const reply = await inTurn(async () => {
      const worker = await python.started();
      return asking === visit && post(worker, url, "application/x-www-form-urlencoded", String(body));
    }).catch(() => null); // the bar says why Python hasn't started
    if (!reply?.body || asking !== visit) return new Response(null, { status: NOTHING_TO_SWAP });
    return new Response(reply.body, { status: reply.status });
  };
});

/** Return the step that an address of this page names, or else the learner's current one. */
function stepOf({ search }) {
  const steps = [new URLSearchParams(search).get("task"), files.read().step, "1"];
  return steps.find((step) => Object.hasOwn(pictures, step));
}

/** Return a step's first picture, with the ticks so far. Until Python has checked this version, they're earlier ones. */
function firstPicture(step) {
  const picture = Object.assign(document.createElement("div"), { innerHTML: pictures[step] });
  for (const tick of files.read().ticks) {
    const link = picture.querySelector(`#step-${tick}`);
    link.className = tick === "pay" || world.querySelector(`#step-${tick}.ok`) ? "ok" : "earlier";
    link.querySelector("b").prepend("✓ ");
  }
  return picture.innerHTML;
}

async function show(step) {
  visit = { step };
  await window.htmx.swap({ text: firstPicture(step), target: world, swap: "innerMorph", sourceElement: world });
  const { classList } = document.body;
  classList.remove("workbench", "last-step", "front-page", "free-play");
  classList.add(...document.getElementById("playback").dataset.kind.split(" "));
  document.dispatchEvent(new Event("jobkit:step"));
}

world.addEventListener("click", (event) => {
  const link = event.target.closest("a[href]");
  const opensElsewhere = event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
  if (!link || opensElsewhere || !link.pathname.endsWith("/build.html")) return;
  event.preventDefault();
  const step = stepOf(link);
  if (step !== visit.step) history.pushState(null, "", `?task=${step}`);
  show(step).then(() => scrollTo(0, 0));
});
addEventListener("popstate", () => stepOf(location) !== visit.step && show(stepOf(location)));
addEventListener("beforeunload", (event) => files.hasUnstored() && event.preventDefault());

history.replaceState(null, "", `?task=${stepOf(location)}`);
addEventListener("DOMContentLoaded", () => show(stepOf(location))); // by then, htmx is there
python.start();
