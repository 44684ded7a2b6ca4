// Gets the editor's key from Jupyter, for a board below its address. Only this page's memory keeps it.

import { causeOf, isFromAHub } from "../refusal.js";
import { request } from "../request.js";

const NOT_FOUND = 404; // Jupyter's answer to another origin
const OTHER_ORIGIN = "Jupyter rejected the request as coming from another site. If you use a proxy, it must forward the browser's Host header, including the port.";
let key;

export class KeyRefusal extends Error {}

/** Yield the known key, and then a new one: Jupyter can have been restarted. */
export async function* jupyterKeys(address) {
  if (key) yield key;
  key = await askForKey(address);
  yield key;
}

async function askForKey(address) {
  // Another Jupyter on this host can have left a cookie of the same name.
  const tokens = [...document.cookie.matchAll(/(?:^|; )_xsrf=([^;]*)/g)].map((found) => found[1]);
  let response;
  for (const token of tokens.length ? tokens : [""]) {
    response = await request(address, null, { method: "POST", headers: { "X-XSRFToken": token } });
    if (response.ok && !isFromAHub(response)) return (await response.json()).key;
  }

  const text = await response.text();
  if (isFromAHub(response) || !response.headers.get("Content-Type")?.includes("json")) throw new KeyRefusal(causeOf(response, text));
  if (response.status === NOT_FOUND) throw new KeyRefusal(OTHER_ORIGIN);
  throw new KeyRefusal(`Jupyter rejected the editor's request: “${JSON.parse(text).message}”. Reload the page, and sign in if you're asked to.`);
}
