// The free lab: plays the form's settings in a loop, and fetches a new run when a slider or a field changes.

import { request } from "./request.js";
import { Caption } from "./stage/caption.js";
import { Player } from "./stage/player.js";
import { Stage } from "./stage/stage.js";

const REST_MILLIS = 4000;
const MANY_STEPS = 100;
const HEIGHT = 440;
const byId = (id) => document.getElementById(id);
const form = byId("settings"),
  sliders = [...document.querySelectorAll("#sliders input")],
  player = new Player(update),
  caption = new Caption(byId("narrator"), player),
  stage = new Stage(byId("stages"), player, () => ({ showsIds: true }), () => caption.draw(stage));
let run = JSON.parse(byId("run").textContent),
  resting = 0,
  isPaused = player.isStill,
  isInView = true,
  isFetching = false;

/** Play while somebody can see it, and begin again after a rest at the end. */
function update() {
  const plays = isInView && !isPaused,
    isAtEnd = player.index === player.moments.length - 1;
  clearTimeout(resting);
  byId("rest").textContent = isPaused ? "Play" : "Pause";
  if (plays && isAtEnd) resting = setTimeout(() => player.place({ position: 0 }), REST_MILLIS);
  else if (plays !== player.playing) player.toggle();
  stage.wake();
}

let windowSize = {};

function fit() {
  // A phone's address bar can change the height while the page scrolls, and the picture mustn't jump then.
  if (innerWidth !== windowSize.width) windowSize = { width: innerWidth, height: innerHeight };
  caption.fit();
  stage.fit(HEIGHT, { tallest: windowSize.height - byId("narrator").offsetHeight });
  caption.draw(stage);
}

function begin() {
  player.take(run.story);
  player.speed = run.story.of > MANY_STEPS ? 5 : 2.5; // the board is for following each step; here the whole run should show soon
  stage.load();
  player.place(player.moments.at(isPaused ? -1 : 0)); // a still picture shows how the run ends
  fit();
}

function label(slider, words) {
  slider.previousElementSibling.textContent = words;
  slider.setAttribute("aria-valuetext", words);
}

function report(words, isError) {
  byId("outcome").textContent = words;
  byId("outcome").classList.toggle("error", isError);
}

const settings = () => new URLSearchParams(new FormData(form));

// One request at a time, however fast the sliders move.
async function fetchRun() {
  if (isFetching) return;
  isFetching = true;
  try {
    let body, answer, found;
    do {
      body = settings();
      answer = await request(form.dataset.runs, body);
      found = await answer.json();
    } while (`${body}` !== `${settings()}`);
    if (answer.ok) take(found);
    else report(`${found.error} The picture still shows the previous run.`, true);
  } catch {
    report("The board didn't respond, so this is still the previous run. Is the board running?", true);
  } finally {
    isFetching = false;
  }
}

function take(fresh) {
  run = fresh;
  run.sliders.forEach(({ position, words }, number) => {
    sliders[number].value = position;
    label(sliders[number], words);
  });
  for (const row of form.querySelectorAll("details.next-row")) {
    if (row.querySelector("input").value) row.open = true;
  }
  report(run.outcome, false);
  history.replaceState(null, "", run.address);
  begin();
}

sliders.forEach((slider, number) => {
  slider.addEventListener("input", () => {
    const { words, fields } = run.sliders[number].stops[slider.valueAsNumber];
    label(slider, words);
    for (const [name, value] of Object.entries(fields)) form.elements[name].value = value;
  });
});
form.addEventListener("change", ({ target }) => target.closest("#search") || fetchRun());
byId("rest").addEventListener("click", () => update((isPaused = !isPaused)));

byId("exact").open = Boolean(form.querySelector("[aria-invalid]"));
begin();
addEventListener("resize", fit);
new IntersectionObserver((entries) => update((isInView = entries.at(-1).isIntersecting))).observe(stage.root);
