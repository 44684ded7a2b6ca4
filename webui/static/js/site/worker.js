// The site's service worker: it runs the kit's Flask application under Pyodide, and answers the pages' requests with it.
// Unlike a page's own worker it outlives a click on a link, so Python starts once for all pages and tabs.

import { loadKit } from "./kit.js";
import { STATIC, TOP, VERSION_HEADER, isPlayed, isReplaced } from "./played.js";

const RELOAD = "This site has been updated. Reload the page.";
const listeners = new Set();
let started = null;

async function load(kit) {
  try {
    const python = await loadKit(kit, (share) => listeners.forEach((port) => port.postMessage({ share })));
    return python.runPython(`
from pyodide.ffi import to_js
from webui.site.bridge import answer, application
application()  # now, while the page still shows its progress bar
lambda top, method, url, headers, body: to_js(answer(top, method, url, dict(headers.to_py()), body.to_bytes()))`);
  } catch (error) {
    started = null; // so the visitor can try again
    throw error;
  }
}

export function serve(kit) {
  const start = () => (started ??= load(kit));

  async function respond(request) {
    if (isFromAnotherVersion(request)) return new Response(RELOAD, { status: 409, headers: { "HX-Refresh": "true" } });
    if (request.method === "GET" && request.mode === "navigate" && (!started || (await isReplaced()))) {
      // Nobody has asked this version to play yet. The host's page is a first picture, and can start Python.
      const first = await fetch(request);
      return first.status === 404 ? fetch(`${TOP}404.html`).then(startingPage) : first;
    }
    if (!started) for (const page of await clients.matchAll()) page.postMessage("starting again");
    const [answer, asked] = await Promise.all([start(), request.arrayBuffer()]);
    const [status, headers, body] = answer(TOP, request.method, request.url, [...request.headers], asked);
    return new Response(body.length ? body : null, { status, headers });
  }

  addEventListener("install", () => skipWaiting());
  addEventListener("fetch", (event) => isPlayed(event.request.url) && event.respondWith(respond(event.request)));
  // A message with a port asks to play, and names its version. Any message keeps the browser from ending an idle worker.
  addEventListener("message", (event) => {
    const [port] = event.ports;
    if (!port) return;
    if (event.data !== STATIC) return port.postMessage({ problem: RELOAD });
    listeners.add(port);
    const tell = (news) => listeners.delete(port) && port.postMessage(news);
    const ready = Promise.all([start(), clients.claim()]);
    event.waitUntil(ready.then(() => tell({ isReady: true })).catch((error) => tell({ problem: String(error) })));
  });
}

/** Return whether another version's script has sent a request. */
function isFromAnotherVersion({ headers }) {
  return headers.has(VERSION_HEADER) && headers.get(VERSION_HEADER) !== STATIC;
}

/** Return the page for an address without a file. It can stand in any folder, so it needs a base. */
async function startingPage(answer) {
  const page = (await answer.text()).replace("<head>", `<head><base href="${TOP}">`);
  return new Response(page, { headers: { "Content-Type": "text/html; charset=utf-8" } });
}
