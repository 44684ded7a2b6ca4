// An exercise's page on a site: Python in this browser takes the board's place, for the form and for the editor.
//
// A new page would have to start Python again, so a link to another task only swaps the form's content,
// and a lesson opens in a tab of its own.

import * as files from "./own_files.js";
import * as python from "./own_python.js";
import { TOP } from "./played.js";
import * as visitor from "./visitor.js";

const OK = 200;
const NOTHING_TO_SWAP = 204;
const world = document.getElementById("world");
const pane = document.getElementById("code");
const { pictures, file: starter } = JSON.parse(document.getElementById("beginning").textContent);
const { exercise } = document.getElementById("loading").dataset;
const MOVES = new URL(world.getAttribute("hx-post"), location).pathname;

// -- requests ---------------------------------------------------------------------------------------------

let line = Promise.resolve();
let copied = {}; // a worker, the files that it has, and whether its last changes were refused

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
  const hasRefusedReply = copied.worker === worker && copied.isRefused;
  const reply = await python.exchange({ url, type, body, course: { path, done }, hasRefusedReply, files: isCopied ? undefined : sent });
  if (!reply) return null;

  const { changed } = reply;
  const isRefused = Boolean(changed) && files.read().files !== sent; // another tab was quicker
  copied = { worker, files: changed?.files ?? sent, isRefused };
  if (isRefused) return null;
  if (changed) files.change(exercise, changed);
  if (changed?.done.length || changed?.undecided.length) visitor.note(changed);
  return reply;
}

// -- the editor's board; see editor/board.js --------------------------------------------------------------

export const scope = new URL(TOP).pathname;

export const canBeFramed = true; // as in a course's own pages; the code runs only inside the browser

export const UNSTORED_DRAFT = "This browser can't keep your code, because its storage is full or turned off. Download your code before you leave.";

export function warning() {
  if (files.isOutdated()) return "Your code was saved by a newer version of this site. Reload the page to get that version.";
  return files.hasUnstored() ? UNSTORED_DRAFT : "";
}

export async function send(address, fields) {
  const known = files.pageOf(exercise).opened ?? starter;
  if (address === pane.dataset.open && known && !python.isReady()) return { status: OK, reply: known };
  if (address !== pane.dataset.open) files.askToKeep(); // only once there is work, since a browser can ask the visitor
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
  const steps = [new URLSearchParams(search).get("task"), files.pageOf(exercise).step, "1"];
  return steps.find((step) => Object.hasOwn(pictures, step));
}

/** Return a step's first picture, with the ticks so far. Until Python has checked this version, they're earlier ones. */
function firstPicture(step) {
  const picture = Object.assign(document.createElement("div"), { innerHTML: pictures[step] });
  for (const tick of files.pageOf(exercise).ticks) {
    const link = picture.querySelector(`#step-${tick}`);
    if (!link) continue; // a teacher has removed the task
    link.className = world.querySelector(`#step-${tick}.ok`) ? "ok" : "earlier";
    link.querySelector("b").prepend("✓ ");
  }
  const { done } = visitor.read();
  for (const link of picture.querySelectorAll("#steps [data-key]")) {
    if (!done.includes(link.dataset.key)) continue;
    link.className = "ok";
    link.querySelector("b").prepend("✓ ");
  }
  return picture.innerHTML;
}

async function show(step) {
  visit = { step };
  await window.htmx.swap({ text: firstPicture(step), target: world, swap: "innerMorph", sourceElement: world });
  const { classList } = document.body;
  classList.remove("workbench", "front-page", "free-play");
  classList.add(...document.getElementById("playback").dataset.kind.split(" "));
  document.dispatchEvent(new Event("jobkit:step"));
}

/** Return whether a link leads to this page. Some hosts drop ".html" from the address. */
const isThisPage = ({ pathname }) => [location.pathname, `${location.pathname}.html`].includes(pathname);

function follow(link) {
  const step = stepOf(link);
  if (step !== visit.step) history.pushState(null, "", `?task=${step}`);
  show(step).then(() => scrollTo(0, 0));
}

world.addEventListener("click", (event) => {
  const link = event.target.closest("a[href]");
  const opensElsewhere = event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
  if (!link || opensElsewhere) return;
  if (isThisPage(link)) {
    event.preventDefault();
    follow(link);
  }
  // A frame in another site has a storage of its own, which a new tab wouldn't see.
  const needsTab = link.href.startsWith(`${TOP}lessons/`) && window === top;
  if (needsTab && window.open(link.href)) event.preventDefault();
});
// The lesson's tab hands its link back; see visitor.js.
document.addEventListener("jobkit:return", (event) => {
  event.preventDefault();
  const link = new URL(event.detail);
  if (isThisPage(link)) follow(link);
  else location.assign(link);
});
addEventListener("popstate", () => stepOf(location) !== visit.step && show(stepOf(location)));
addEventListener("beforeunload", (event) => files.hasUnstored() && event.preventDefault());

history.replaceState(null, "", `?task=${stepOf(location)}`);
addEventListener("DOMContentLoaded", () => show(stepOf(location))); // by then, htmx is there
python.start();
