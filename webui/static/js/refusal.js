// Says why a request was refused: by the board, or by Jupyter or another server in front of it.

const SIGN_IN = "Reload the page, and sign in if you're asked to.";
const NO_SESSION = `Your server has stopped, or you aren't signed in as its owner. ${SIGN_IN}`;

/** Return whether a hub has answered in the board's place, as after a sign-out, or once it has stopped the server. */
export const isFromAHub = (response) => response.redirected && new URL(response.url).pathname.includes("/hub/");

/** Return the cause in a response with this text. */
export function causeOf(response, text) {
  if (isFromAHub(response)) return NO_SESSION;
  const type = response.headers.get("Content-Type") ?? "";
  const ours = new DOMParser().parseFromString(text, "text/html").querySelector("#problem .lead");
  if (ours) return ours.textContent;
  if (type.startsWith("text/plain") && text.trim()) return text.trim().slice(0, 300);
  const isRefusal = [401, 403].includes(response.status);
  // A hub redirects only a GET, and refuses a POST.
  if (isRefusal && response.headers.has("X-JupyterHub-Version")) return NO_SESSION;
  const advice = isRefusal ? SIGN_IN : "Is the board still running? Reload the page.";
  return `A server in front of the board has ${isRefusal ? "rejected this request" : "responded"} with status ${response.status}. ${advice}`;
}
