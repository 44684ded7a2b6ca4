// Starts the Python of an exercise's page in a worker, sends it requests, and replaces it when it hangs or crashes.

import { STATIC, isReplaced } from "./played.js";

const BEAT_MILLIS = 500;
const MOST_SILENT_BEATS = 11; // the grader stops a call after 4 s, unless that hangs inside one function of C
const bar = document.getElementById("loading");

let worker = null;
let ready = null; // a promise with its `resolve` and `reject`
let awaited = null; // likewise, for a reply
let trouble = ""; // why the last worker was ended
let canRace = true;
let silentBeats = null; // null while no answer runs

export const isReady = () => bar.hidden;

function deferred() {
  const ends = {};
  ends.promise = new Promise((resolve, reject) => Object.assign(ends, { resolve, reject }));
  ends.promise.catch(() => {}); // the bar shows a failure, also if nobody waits
  return ends;
}

/** Show some words, and a share of the download. Without a share, offer to try again. */
function show(words, share) {
  const [progress, status, button] = bar.children;
  bar.hidden = false;
  if (status.textContent !== words) status.textContent = words;
  button.hidden = share !== undefined;
  progress.hidden = share === undefined;
  if (share < 1) progress.value = share;
  else progress.removeAttribute("value");
}

function showLoading(share) {
  const doing = share < 1 ? "Loading Python…" : "Starting Python…";
  const why = trouble === "hang" ? "Your code didn't return." : "Python has crashed.";
  show(trouble ? `${why} Starting Python again…` : `${doing} You can already edit your code.`, share);
}

function end() {
  worker.onmessage = worker.onerror = null; // a crash is reported more than once
  worker.terminate();
  worker = null;
  silentBeats = null;
}

function restart(why) {
  end();
  trouble = why;
  awaited?.resolve(null);
  start();
}

function offerReload() {
  show("This site has been updated.");
  Object.assign(bar.querySelector("button"), { textContent: "Reload", onclick: () => location.reload() });
}

function onCrash(message) {
  if (isReady()) return restart(canRace ? "crash" : "crash without races");
  const reason = message.trim().split("\n").at(-1).replace(/\.$/, "");
  end();
  show(`Python didn't start: ${reason}.`);
  isReplaced().then((isOld) => isOld && offerReload());
  ready.reject(new Error("Python didn't start. Press Run to try again."));
}

function onMessage({ data }) {
  if (silentBeats !== null) silentBeats = 0;
  if ("answerRuns" in data) silentBeats = data.answerRuns ? 0 : null;
  if ("share" in data) showLoading(data.share);
  if ("crash" in data) onCrash(data.crash);
  if ("reply" in data) awaited.resolve(JSON.parse(data.reply));
  if (data.isReady) {
    bar.hidden = true;
    ready.resolve(worker);
  }
}

/** Start Python, unless it has been started. */
export function start() {
  if (worker) return;
  ready = deferred();
  showLoading(0);
  worker = new Worker(`${STATIC}own_queue.js`, { type: "module", name: JSON.stringify({ exercise: bar.dataset.exercise, trouble }) });
  worker.onmessage = onMessage;
  worker.onerror = ({ message }) => onCrash(message || "its files couldn't be loaded");
}

/** Return the worker once it can answer. A new worker knows nothing of the last one's files. */
export const started = () => ready.promise;

/** Send one request at a time, after `started`. Return its reply; null if Python had to be replaced. */
export async function exchange(request) {
  awaited = deferred();
  worker.postMessage(JSON.stringify(request));
  const reply = await awaited.promise;
  if (reply) ({ canRace } = reply);
  return reply;
}

// Beats are counted, not seconds: none comes while the tab is frozen or the machine sleeps.
setInterval(() => {
  if (silentBeats === null || document.hidden) return;
  silentBeats += 1;
  if (silentBeats > MOST_SILENT_BEATS) restart("hang");
}, BEAT_MILLIS);
bar.querySelector("button").onclick = start;
