// Connects and pins the frame of `board(queue)`. It's the `onload` of the output's style, so `this` is that element.
// The page in the frame runs static/js/own.js.

const ANSWER_MILLIS = 1500; // after the frame has loaded; only an error page stays silent
const LOAD_MILLIS = 15000;

const box = this.closest(".jobkit-own");
const frame = box.querySelector("iframe");
const panel = box.closest(".jp-NotebookPanel");
const pinned = () => panel?.querySelector(".jobkit-pinned");

// This runs again whenever Jupyter moves the output.
box.listeners?.abort();
box.listeners = new AbortController();
const { signal } = box.listeners;

// The kernel's own port is a second choice only if Jupyter runs on the browser's machine.
const isLocal = ["127.0.0.1", "localhost"].includes(location.hostname);
const addresses = JSON.parse(box.dataset.addresses).slice(0, isLocal ? 2 : 1);
let timer;

function giveUpAfter(millis) {
  clearTimeout(timer);
  timer = setTimeout(() => {
    if (!signal.aborted && box.dataset.state === "connecting") connect();
  }, millis);
}

function connect() {
  const address = addresses.shift();
  box.dataset.state = address ? "connecting" : "unreachable";
  if (!address) return;
  frame.src = address;
  box.querySelector("a").href = address;
  giveUpAfter(LOAD_MILLIS);
}

function sendTheme() {
  if (!box.isConnected) box.listeners.abort();
  frame.contentWindow?.postMessage({ isLight: document.body.dataset.jpThemeLight }, "*");
}

// A copy stands beside the cells, since Jupyter hides an output that has scrolled away.
function pin() {
  const copy = box.cloneNode(true);
  copy.classList.add("jobkit-pinned");
  copy.classList.remove("jobkit-folded");
  copy.querySelector("iframe").removeAttribute("src");
  pinned()?.remove();
  panel.append(copy);
}

const isPinned = () => pinned()?.dataset.addresses === box.dataset.addresses;
const announcePin = () => window.dispatchEvent(new Event("jobkit:pin"));

function showPin() {
  box.classList.toggle("jobkit-folded", isPinned() && box !== pinned());
  box.querySelector("button").textContent = isPinned() ? "Unpin the board" : "Pin beside the cells";
}

const focusActiveCell = () => panel?.querySelector(".jp-Cell.jp-mod-active")?.focus({ preventScroll: true });

function onMessage({ source, data }) {
  if (source !== frame.contentWindow) return;
  if (data?.wasClicked && document.activeElement === frame) focusActiveCell();
  if (typeof data?.boardHeight !== "number") return;
  box.dataset.state = "live";
  if (data.boardHeight > 0) frame.style.height = `${data.boardHeight}px`;
}

box.querySelector("button").onclick = () => {
  if (isPinned()) pinned().remove();
  else pin();
  announcePin();
  focusActiveCell(); // or Shift+Enter would press the button again
};
frame.onload = () => {
  sendTheme();
  giveUpAfter(ANSWER_MILLIS);
};
window.addEventListener("message", onMessage, { signal });
window.addEventListener("jobkit:pin", showPin, { signal });
const themeObserver = new MutationObserver(sendTheme);
themeObserver.observe(document.body, { attributeFilter: ["data-jp-theme-light"] });
signal.onabort = () => themeObserver.disconnect();

// A board that a cell has just made takes the pinned one's place.
if (panel && Number(box.dataset.madeAt) > Number(panel.dataset.newestBoard ?? 0)) {
  panel.dataset.newestBoard = box.dataset.madeAt;
  if (box.matches(".jobkit-pins-itself") || (pinned() && !isPinned())) pin();
}
announcePin();
connect();
