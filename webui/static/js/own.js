// The page of a learner's queue, in a notebook's frame. The notebook's side is own/frame.js.

const MOST_FAILURES = 10;
const main = document.getElementById("main");

// The height also tells the notebook that its frame has reached the board.
const sendHeight = () => parent.postMessage({ boardHeight: Math.ceil(main.getBoundingClientRect().height) }, "*");

sendHeight();
new ResizeObserver(sendHeight).observe(main);
addEventListener("message", ({ source, data }) => {
  if (source === parent && data?.isLight) document.documentElement.dataset.theme = data.isLight === "true" ? "light" : "dark";
});

// After a click, the keyboard goes back to the notebook, for Shift+Enter and Ctrl+S. A key's "click" has no detail.
addEventListener("click", ({ detail, target }) => {
  const isSelecting = !target.closest("button") && !getSelection().isCollapsed;
  const needsKeys = isSelecting || target.closest("input, select, textarea, [popover], [popovertarget]");
  if (detail > 0 && !needsKeys) parent.postMessage({ wasClicked: true }, "*");
});

// After its kernel has ended, another program can get the port. So the page stops asking, until the next click.
let failures = 0;
document.addEventListener("htmx:finally:request", ({ detail: { ctx } }) => {
  if (ctx.response?.status < 300) failures = 0;
  else if (!document.querySelector(".out-of-sight")) failures += 1;
});
document.addEventListener("htmx:config:request", (event) => {
  if (failures >= MOST_FAILURES && event.target.matches("#ticker, #watcher")) event.preventDefault();
});
