// How the editor reaches a board. A site has site/own_queue.js in this module's place.

import { causeOf, isFromAHub } from "../refusal.js";
import { request } from "../request.js";
import { jupyterKeys, KeyRefusal } from "./jupyter_key.js";

const FORBIDDEN = 403;
const KEPT = "Your edits are kept in this browser.";
const { keyAddress = "", path } = document.getElementById("code").dataset; // only a board below Jupyter's address has the first
const RESTART = keyAddress ? "Check that Jupyter is running, then reload the page." : "Start the server again, then open the new link that it prints.";

/** What goes before a file's path in the name of its draft. In a hub, each user's file can have the same path. */
export const scope = keyAddress;

/** Any page on this machine can frame a board, and could trick the learner into editing and pressing Run. */
export const canBeFramed = false;

export const UNSTORED_DRAFT = "This browser can't keep unsaved edits. Press Run to save them before you leave this page.";

/** Return why a saved text could still be lost. A board's disk needs no warning. */
export const warning = () => "";

/** Send a request, and return its status and the fields of its reply. */
export async function send(address, fields) {
  const body = JSON.stringify({ ...fields, path });
  try {
    for await (const key of keyAddress ? jupyterKeys(keyAddress) : [""]) {
      const headers = { "Editor-Key": key, "Content-Type": "application/json" };
      const response = await request(address, null, { method: "POST", headers, body });
      const isEditorsReply = response.headers.get("Content-Type") === "application/json" && !isFromAHub(response);
      if (!isEditorsReply) return { reply: { problem: `${KEPT} ${causeOf(response, await response.text())}` } };
      if (response.status !== FORBIDDEN) return { status: response.status, reply: await response.json() };
    }
  } catch (error) {
    const problem = error instanceof KeyRefusal ? `${KEPT} ${error.message}` : `The jobkit server isn't responding. ${KEPT} ${RESTART}`;
    return { reply: { problem } };
  }
  const problem = `Jupyter rejected the editor's request. ${KEPT} ${RESTART}`;
  return { status: FORBIDDEN, reply: { problem } };
}
