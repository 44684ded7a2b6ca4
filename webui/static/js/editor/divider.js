// The divider between the task and the editor. It sets the task's height, and editor.css gives the editor the rest.
//
// Heights are in percent of the window's, so a choice still fits after the window has changed.

const [LEAST, MOST, STEP] = [15, 65, 5];
const STORAGE_KEY = "task height";
const divider = document.getElementById("divider");

const percentOf = (pixels) => (100 * pixels) / innerHeight;
const clamp = (height) => Math.min(Math.max(height, LEAST), MOST);
const taskHeight = () => percentOf(document.getElementById("task").offsetHeight);

/** The height is set outside the form, whose content each reply replaces. */
function resize(height) {
  document.body.style.setProperty("--task-height", `${clamp(height)}dvh`);
  divider.ariaValueNow = Math.round(clamp(height));
}

function remember() {
  try {
    localStorage.setItem(STORAGE_KEY, parseFloat(document.body.style.getPropertyValue("--task-height")));
  } catch {
    /* then the next page begins with the usual height */
  }
}

function rememberedHeight() {
  try {
    return Number(localStorage.getItem(STORAGE_KEY));
  } catch {
    return 0;
  }
}

let drag = null; // where the pointer went down, and the task's height then
divider.addEventListener("pointerdown", ({ pointerId, clientY, button }) => {
  if (button !== 0) return;
  drag = { y: clientY, height: taskHeight() };
  divider.setPointerCapture(pointerId);
});
divider.addEventListener("pointermove", ({ clientY }) => drag && resize(drag.height + percentOf(clientY - drag.y)));
divider.addEventListener("lostpointercapture", () => {
  drag = null;
  remember();
});

divider.addEventListener("keydown", (event) => {
  const height = { ArrowUp: taskHeight() - STEP, ArrowDown: taskHeight() + STEP, Home: LEAST, End: MOST }[event.key];
  if (height === undefined) return;
  event.preventDefault();
  resize(height);
  remember();
});

// Until the learner chooses a height, it depends on the task's length.
divider.addEventListener("focus", () => (divider.ariaValueNow = Math.round(clamp(taskHeight()))));
divider.ariaValueMin = LEAST;
divider.ariaValueMax = MOST;
if (rememberedHeight()) resize(rememberedHeight());
