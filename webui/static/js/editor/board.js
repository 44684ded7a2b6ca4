// How the editor reaches a board: by requests that have its key. A site has site/own_queue.js in this module's place.

import { editorKeys } from "../key.js";
import { request } from "../request.js";

const FORBIDDEN = 403;
const KEPT = "Your text is kept in this browser.";

/** What goes before a file's path in the name of its draft. */
export const scope = "";

/** Any page on this machine can frame a board, and could trick the learner into editing and pressing Run. */
export const canBeFramed = false;

export const UNSTORED_DRAFT = "This browser can't keep unsaved text. Press Run before you leave.";

export const canEdit = () => editorKeys().length > 0;

/** Return why a saved text could still be lost. A board's disk needs no warning. */
export const warning = () => "";

/** Send a request, and return its status and the fields of its reply. */
export async function send(address, fields) {
  for (const key of editorKeys()) {
    const headers = { "Editor-Key": key, "Content-Type": "application/json" };
    try {
      const response = await request(address, null, { method: "POST", headers, body: JSON.stringify(fields) });
      const reply = await response.json();
      if (response.status !== FORBIDDEN) return { status: response.status, reply };
    } catch {
      return { reply: { problem: `The board doesn't respond. ${KEPT} Start the board again, and open its new link.` } };
    }
  }
  const problem = `The board was restarted. ${KEPT} To save it, open the new link from the board's terminal.`;
  return { status: FORBIDDEN, reply: { problem } };
}
