// The divider between the task and the editor. It sets the task's height, or in a wide window its column's width.
//
// Sizes are in percent of the window's, so a choice still fits after the window has changed.

import { wideWindow } from "./desk.js";

const STEP = 5;
const divider = document.getElementById("divider");
const task = () => document.getElementById("task");

const HEIGHT = {
  name: "height",
  label: "Height of the task",
  orientation: "horizontal",
  unit: "dvh",
  min: 15,
  max: 65,
  shrinkKey: "ArrowUp",
  growKey: "ArrowDown",
  taskSize: () => (100 * task().offsetHeight) / innerHeight,
  position: (pointer) => (100 * pointer.clientY) / innerHeight,
};
const WIDTH = {
  name: "width",
  label: "Width of the task",
  orientation: "vertical",
  unit: "vw",
  min: 15,
  max: 60,
  shrinkKey: "ArrowLeft",
  growKey: "ArrowRight",
  taskSize: () => (100 * task().offsetWidth) / innerWidth,
  position: (pointer) => (100 * pointer.clientX) / innerWidth,
};

const currentAxis = () => (wideWindow.matches ? WIDTH : HEIGHT);
const clamp = (axis, size) => Math.min(Math.max(size, axis.min), axis.max);

/** The size is set outside the form, whose content each reply replaces. */
function resize(axis, size) {
  document.body.style.setProperty(`--task-${axis.name}`, `${clamp(axis, size)}${axis.unit}`);
  describe();
}

function describe() {
  const axis = currentAxis();
  divider.ariaLabel = axis.label;
  divider.ariaOrientation = axis.orientation;
  divider.ariaValueMin = axis.min;
  divider.ariaValueMax = axis.max;
  if (task()) divider.ariaValueNow = Math.round(clamp(axis, axis.taskSize()));
}

function remember({ name }) {
  try {
    localStorage.setItem(`task ${name}`, parseFloat(document.body.style.getPropertyValue(`--task-${name}`)));
  } catch {
    /* then the next page begins with the usual size */
  }
}

function rememberedSize({ name }) {
  try {
    return Number(localStorage.getItem(`task ${name}`));
  } catch {
    return 0;
  }
}

let drag = null; // its axis, and the distance from the pointer's position to the task's size
divider.addEventListener("pointerdown", (event) => {
  if (event.button !== 0) return;
  const axis = currentAxis();
  drag = { axis, offset: axis.taskSize() - axis.position(event) };
  divider.setPointerCapture(event.pointerId);
});
divider.addEventListener("pointermove", (event) => drag && resize(drag.axis, drag.axis.position(event) + drag.offset));
divider.addEventListener("lostpointercapture", () => {
  drag = null;
  remember(currentAxis());
});

divider.addEventListener("keydown", (event) => {
  const axis = currentAxis();
  const size = axis.taskSize();
  const sizes = { [axis.shrinkKey]: size - STEP, [axis.growKey]: size + STEP, Home: axis.min, End: axis.max };
  if (!(event.key in sizes) || event.altKey) return;
  event.preventDefault();
  resize(axis, sizes[event.key]);
  remember(axis);
});

divider.addEventListener("focus", describe); // until the learner chooses a height, it depends on the task's length
wideWindow.addEventListener("change", describe);
describe();
for (const axis of [HEIGHT, WIDTH]) {
  if (rememberedSize(axis)) resize(axis, rememberedSize(axis));
}
