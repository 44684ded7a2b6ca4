// The load lab: moves the playhead through the server's frames, and fetches a new run when a setting changes.

import { pageOf, request } from "./request.js";

const form = document.getElementById("settings");
const byId = (id) => document.getElementById(id);
const FRAME_MILLIS = 100;
let frames = JSON.parse(byId("frames").textContent);
let playing = null;
let isFetching = false;

function show(second) {
  const frame = frames[second];
  byId("at").value = second;
  for (const each of document.querySelectorAll("[data-text]")) each.textContent = frame[each.dataset.text];
  for (const each of document.querySelectorAll("[data-set]")) {
    const [attribute, name] = each.dataset.set.split(" ");
    each.setAttribute(attribute, frame[name]);
  }
}

function remember() {
  history.replaceState(null, "", `${byId("run").dataset.address}&at=${byId("at").value}`);
}

function pause() {
  clearInterval(playing);
  playing = null;
  byId("play").textContent = "Play";
  remember();
}

function play() {
  if (byId("at").valueAsNumber === frames.length - 1) show(0);
  byId("play").textContent = "Pause";
  playing = setInterval(() => {
    const next = byId("at").valueAsNumber + 1;
    if (next < frames.length) show(next);
    else pause();
  }, FRAME_MILLIS);
}

function settings() {
  const query = new URLSearchParams(new FormData(form));
  query.delete("at");
  return query.toString();
}

// One request at a time, however fast the controls move: a run that nobody will look at costs everybody time.
async function run() {
  if (isFetching) return;
  isFetching = true;
  document.body.classList.add("computing");
  try {
    let asked, answer;
    do {
      asked = settings();
      answer = await request(`?${asked}`);
      if (answer.status === 202) await new Promise((resolve) => setTimeout(resolve, 500));
    } while (answer.status === 202 || asked !== settings());
    if (!answer.ok) throw new Error(answer.statusText);
    replaceWith(await pageOf(answer));
  } catch {
    byId("verdict").textContent = "The board didn't respond, so this is still the previous run. Is the board running?";
  } finally {
    isFetching = false;
    document.body.classList.remove("computing");
  }
}

function replaceWith(page) {
  const second = byId("at").valueAsNumber;
  for (const fresh of page.querySelectorAll("#verdict, #run, [id^=label-]")) byId(fresh.id).replaceWith(fresh);
  form.elements.before.value = byId("run").dataset.query;
  frames = JSON.parse(byId("frames").textContent);
  show(second);
  pause();
}

form.addEventListener("change", run);
form.addEventListener("input", ({ target }) => {
  if (target.type !== "range") return;
  const words = target.value / target.dataset.divisor + target.dataset.unit;
  target.previousElementSibling.textContent = words;
  target.setAttribute("aria-valuetext", words);
});
document.addEventListener("input", ({ target }) => target.id === "at" && show(target.valueAsNumber));
document.addEventListener("change", ({ target }) => target.id === "at" && pause());
document.addEventListener("click", ({ target }) => target.id === "play" && (playing ? pause() : play()));
for (const kind of ["pointerdown", "pointermove"]) {
  document.addEventListener(kind, (event) => {
    const box = event.buttons && event.target.closest?.(".ch-plot") && document.querySelector(".ch-axis").getBoundingClientRect();
    if (!box) return;
    show(Math.round(Math.min(1, Math.max(0, (event.clientX - box.left) / box.width)) * (frames.length - 1)));
  });
}
document.addEventListener("pointerup", ({ target }) => target.closest?.(".ch-plot") && pause());
