// A page of a site with Python in the browser: starts it when the visitor asks to play, and holds requests back until then.

import { STATIC, TOP, VERSION_HEADER, isPlayed } from "./played.js";

const AWAKE_MILLIS = 10_000;
const bar = document.querySelector("#python, #restart"); // the second is hidden until Python has to start again
const workers = navigator.serviceWorker;
const register = () => workers.register(`${TOP}python.js`, { type: "module" });
const pressed = new Set();
let started = bar?.hidden ? Promise.resolve() : null;

function show(words, share) {
  bar.querySelector("[role=status]").textContent = words;
  const caption = document.querySelector("[data-python-status]"); // the front page's
  if (caption) caption.textContent = share < 1 ? `${words} ${Math.floor(share * 20) * 5}%` : words;
  bar.querySelector("button").hidden = share !== undefined;
  const progress = bar.querySelector("progress");
  progress.hidden = share === undefined;
  if (share < 1) progress.value = share;
  else progress.removeAttribute("value");
}

/** Wait until the host's service worker has taken the place of an earlier version's. */
async function update(registration) {
  await registration.update().catch(() => {}); // offline, the installed one has to do
  const next = registration.installing ?? registration.waiting;
  while (next && !["activated", "redundant"].includes(next.state)) {
    await new Promise((resolve) => next.addEventListener("statechange", resolve, { once: true }));
  }
}

async function load() {
  if (!workers) throw new Error("this page needs an https address, and a browser that allows service workers");
  show("Loading Python ...", 0);
  await update(await register());
  const { active } = await workers.ready,
    { port1, port2 } = new MessageChannel();
  await new Promise((resolve, reject) => {
    port1.onmessage = ({ data: { share, isReady, problem } }) => {
      if (isReady) resolve();
      else if (problem) reject(new Error(problem));
      else show(share < 1 ? "Loading Python ..." : "Starting Python ...", share);
    };
    active.postMessage(STATIC, [port2]);
  });
  bar.hidden = true;
  dispatchEvent(new Event("resize")); // a stage takes the room
}

function start() {
  started ??= load().catch((error) => {
    started = null;
    show(`Python didn't start: ${error.message.split("\n")[0].replace(/\.$/, "")}. Try again, or get the kit.`);
    throw error;
  });
  return started;
}

/** Return whether the address asks for more than the first picture shows, as a shared play does. */
function asksForMore() {
  const shown = document.getElementById("run")?.dataset.address; // the load lab's
  return /[?&](world|made|queue|hint|s|search|preset)=/.test(location.search) && location.search.replace(/&at=\d+$/, "") !== shown;
}

function keepWorker() {
  if (!workers?.controller) return;
  workers.controller.postMessage("stay awake");
  register().catch(() => {}); // at its first start, JupyterLite unregisters every service worker of the host
}

setInterval(keepWorker, AWAKE_MILLIS);
addEventListener("focus", keepWorker);

if (bar) {
  const plain = fetch,
    ignore = () => {}; // the bar says what went wrong
  window.fetch = async (address, options) => {
    if (!isPlayed(address)) return plain(address, options);
    await start();
    const headers = new Headers(options?.headers);
    headers.set(VERSION_HEADER, STATIC);
    return plain(address, { ...options, headers });
  };
  const holdBack = (event) => {
    if (bar.hidden || !isPlayed(event.target.action)) return;
    event.preventDefault();
    event.stopImmediatePropagation();
    pressed.add(event.submitter); // each button counts once, however often an impatient visitor presses it
    start().then(() => pressed.delete(event.submitter) && event.target.requestSubmit(event.submitter), ignore);
  };
  addEventListener("submit", holdBack, true);
  addEventListener("htmx:config:request", (event) => bar.hidden || event.preventDefault(), true); // the clock's ticks
  bar.querySelector("button").addEventListener("click", () => start().catch(ignore));
  // The browser had ended the service worker, and a request has woken it.
  workers?.addEventListener("message", () => {
    if (!bar.hidden) return;
    [started, bar.hidden] = [null, false];
    dispatchEvent(new Event("resize"));
    start().catch(ignore);
  });
  if (!isPlayed(location.href)) bar.hidden = true;
  else if (!started && (asksForMore() || document.body.matches(".no-file"))) start().then(() => location.reload(), ignore);
}
