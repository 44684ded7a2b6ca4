// The board: puts the story on the stage and wires buttons, keys and the address to the player.

import { Drawers } from "./drawers.js";
import { Narrator } from "./narrator.js";
import { clamp, seconds } from "./pen.js";
import { isUpright } from "./places.js";
import { Player, SPEEDS, setSeen } from "./player.js";
import { Scene } from "./scene.js";
import { described } from "./states.js";
import { Timeline } from "./timeline.js";

const find = (selector) => document.querySelector(selector);
const stage = find("#stage"),
  stages = find("#stages"),
  clock = find("#clock");
let base = stage.dataset.base,
  story,
  scenes,
  timeline,
  isDirty = true,
  isAsleep = true,
  last = 0,
  side = 0,
  selected = null,
  saving = 0;

find("#plain")?.remove(); // it is for pages without a script
const player = new Player(JSON.parse(find("#story").textContent), () => update());
const narrator = new Narrator(find("#narrator"), player, () => player.step());
const drawers = new Drawers({
  address: (path, more) => `${base}/${path}?${new URLSearchParams({ ...here(), ...more })}`,
  place: here,
  show: (answer) => show(answer),
  get position() {
    return player.told + 1; // what moves is said already
  },
});
player.holds = (number) => Boolean(narrator.question(number));

/** What an address or an action says of the place in the story; a branch beside this one stays there. */
function here() {
  const beside = new URLSearchParams(location.search).get("beside");
  return { position: player.position, at: Math.round(player.now), ...(beside ? { beside } : {}) };
}

/** What several queues do alike is sent once. */
function unfold(steps) {
  for (const step of steps) while (step.runs.length < story.names.length) step.runs.push(step.runs[0]);
  return steps;
}

function load(told) {
  story = player.take(told);
  unfold(story.steps);
  const svgs = story.names.map((_, run) => {
    const svg = stages.querySelector(`#scene-${run}`);
    svg.setAttribute("aria-label", story.names[run]);
    return svg;
  });
  scenes = svgs.map((svg, run) => new Scene(svg, story, run));
  stages.querySelector("#scene-1").toggleAttribute("hidden", scenes.length < 2);
  timeline = new Timeline(find("#timeline"), story, scenes);
  narrator.answers.clear();
  resize();
  fetchMore(story);
}

/** A long story comes in parts; the page plays on while the rest arrives. */
async function fetchMore(told) {
  while (told === story && story.steps.length < story.of) {
    const answer = await fetch(`${base}/steps?${new URLSearchParams({ ...here(), from: story.steps.length })}`);
    if (!answer.ok || told !== story) return;
    story.steps.push(...unfold(await answer.json()));
    for (const scene of scenes) scene.follow();
    timeline.read();
    update();
  }
}

/** Show what an action has brought: a new story from here on, or the reason why not. */
function show(answer) {
  if (answer.story) {
    base = answer.base;
    load(answer.story);
    history.pushState(null, "", answer.address);
    narrator.said = "";
    player.place(answer.position, answer.at);
    if (answer.steps) player.jump(answer.position);
  }
  if (answer.said) narrator.say(answer.said);
}

/** Stage and timeline share the height that the rest of the page leaves. */
function resize() {
  if (!stages.clientWidth) return; // in a frame that isn't shown yet
  const width = stages.clientWidth,
    upright = isUpright(width),
    count = upright ? 1 : scenes.length;
  let room = innerHeight - 30; // gaps and borders
  for (const part of document.querySelectorAll(".top, #narrator, .bar, .tabs")) room -= part.offsetHeight;
  const axis = timeline.measure(width, upright ? 110 : clamp(room * 0.3, 104, 180));
  const height = upright ? clamp(innerHeight - axis - 226, 412, 560) : clamp(room - axis, 240, 600);
  scenes.forEach((scene, run) => {
    const isShown = !upright || run === side % scenes.length;
    scene.svg.toggleAttribute("hidden", !isShown);
    if (isShown) scene.resize(width, count > 1 ? (height - 8) / 2 : height, count > 1);
  });
  timeline.resize(width);
  update();
}

function showLamps() {
  const broken = Object.assign({}, ...scenes.map((scene) => scene.states[player.position].broken)),
    count = Object.keys(broken).length,
    lamps = find("#lamps"),
    { length } = story.lamps;
  lamps.classList.toggle("broken", count > 0);
  lamps.lastElementChild.textContent = count ? `${count} broken` : `${length} hold`;
  lamps.firstElementChild.replaceChildren(
    ...story.lamps.map(({ name }) => {
      const lamp = document.createElement("i");
      lamp.className = name in broken ? "broken" : "";
      return lamp;
    }),
  );
}

function update() {
  isDirty = true;
  wake();
  if (!timeline?.pen) return;
  stage.dataset.position = player.position;
  showLamps();
  const play = find("#play");
  play.querySelector("span").textContent = player.playing ? "Pause" : player.isOver ? "Replay" : "Play";
  play.classList.toggle("on", player.playing);
  for (const button of document.querySelectorAll("[data-speed]"))
    button.setAttribute("aria-pressed", Number(button.dataset.speed) === player.speed);
  find("#speed").textContent = `${player.speed === 0.5 ? "½" : player.speed}×`;
  const next = player.mark(),
    mark = story.steps[next]?.runs.find((beat) => beat?.mark),
    button = find("#next");
  button.classList.toggle("away", !mark || narrator.predicts);
  if (mark) {
    button.querySelector("span").textContent = `Next: ${mark.mark}`;
    button.querySelector("b").textContent = seconds(story.steps[next].at);
  }
  find("#predict").setAttribute("aria-pressed", narrator.predicts);
  find("#whole").hidden = timeline.domain === timeline.whole;
  find("#described").textContent = described(scenes[0].states[player.position]);
  narrator.update();
  timeline.draw({ position: player.position, now: player.now, isVeiled: narrator.predicts });
  drawers.mark();
  if (!player.playing) remember();
  if (player.isOver) setSeen(story.name);
}

/** The address is the whole state: send it, and a friend sees this very picture. */
function remember() {
  clearTimeout(saving);
  saving = setTimeout(() => {
    const query = new URLSearchParams(location.search);
    for (const [name, value] of Object.entries(here())) query.set(name, value);
    if (player.now === player.at(player.position)) query.delete("at");
    history.replaceState(null, "", `${location.pathname}?${query}`);
  }, 150);
}

/** Frames are drawn while something moves or has changed; a board that stands still costs nothing. */
function wake() {
  if (!isAsleep) return;
  isAsleep = false;
  last = performance.now();
  requestAnimationFrame(frame);
}

function frame(time) {
  // On a busy machine frames are rare: the clock keeps its speed all the same, only a hidden page stands still.
  const passed = clamp(time - last, 0, player.isFast ? 1000 : 100);
  last = time;
  isAsleep = !(player.advance(passed) || isDirty);
  if (!isAsleep) {
    isDirty = false;
    const follow = player.isFast ? 1 - Math.exp(-passed / 70) : 1;
    const moment = {
      position: player.position,
      now: player.now,
      rate: player.rate,
      moving: player.moving,
      follow,
      selected,
      isStill: player.isStill,
    };
    for (const scene of scenes) if (!scene.svg.hasAttribute("hidden")) scene.draw(moment);
    timeline.follow(player.now);
    stage.dataset.at = Math.round(player.now);
    clock.firstChild.data = (player.now / 1000).toFixed(1);
    const quick = player.rate / 1000 / player.speed;
    find("#quiet").textContent =
      player.playing && !player.moving && quick > 1.4 ? `quiet, ${Math.round(quick * player.speed)}×` : "";
    requestAnimationFrame(frame);
  }
}

// -- what the learner does ------------------------------------------------------------------------------------

function speed(value) {
  player.speed = value;
  update();
}
function predict() {
  narrator.predicts = !narrator.predicts;
  narrator.said = "";
  update();
}
function forward() {
  narrator.said = "";
  if (narrator.asked) narrator.skip(player.position); // a second press leaves the question out
  player.step();
}
function poke(verb) {
  const worker = scenes[0].states[player.position].workers[selected ?? story.workers[0]];
  const undo = { freeze: worker.frozen, crash: worker.crashed }[verb];
  drawers.act(`${base}/${undo ? { freeze: "thaw", crash: "restart" }[verb] : verb}`, { target: worker.name });
}

const ACTIONS = {
  play: () => {
    narrator.said = "";
    player.toggle();
  },
  step: forward,
  back: () => {
    narrator.said = "";
    player.back();
  },
  home: () => player.seek(0),
  next: () => player.jump(player.mark()),
  previous: () => player.jump(player.mark(-1)),
  predict,
  whole: () => {
    timeline.domain = timeline.whole;
    update();
  },
  speed: () => speed(SPEEDS[(SPEEDS.indexOf(player.speed) + 1) % SPEEDS.length]),
  side: () => {
    side += 1;
    drawers.close();
    resize();
  },
  fork: () => drawers.act(`${base}/fork`, {}),
};

document.addEventListener("click", (event) => {
  const target = event.target.closest(
    "[data-action], [data-open], [data-speed], [data-step], [data-job], [data-worker], [data-close]",
  );
  if (!target) {
    if (!event.target.closest("#card")) drawers.hideCard();
    return;
  }
  const { action, open, speed: chosen, step, job, worker } = target.dataset;
  if (target.matches("a")) event.preventDefault();
  if ("close" in target.dataset) drawers.close();
  else if (action) ACTIONS[action]();
  else if (open !== undefined) drawers.open(open);
  else if (chosen) speed(Number(chosen));
  else if (step) player.jump(Number(step));
  else if (worker) {
    selected = worker;
    update();
    drawers.openCard(`workers/${encodeURIComponent(worker)}`, target);
  } else if (job) drawers.openCard(`jobs/${job}`, target);
});

const KEYS = {
  " ": ACTIONS.play,
  ArrowRight: forward,
  ArrowLeft: ACTIONS.back,
  Home: ACTIONS.home,
  End: () => player.seek(Infinity),
  n: ACTIONS.next,
  N: ACTIONS.previous,
  p: predict,
  l: () => drawers.open("log"),
  b: ACTIONS.fork,
  f: () => poke("freeze"),
  c: () => poke("crash"),
  "?": () => drawers.open("keys"),
  Escape: () => drawers.close(),
};

document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || event.target.matches("input, select, textarea")) return;
  const { key, target } = event,
    isButton = target.closest("button, a, summary, [role=button]");
  if ((key === " " || key === "Enter") && isButton) {
    // Each press on a focused button is for that button; those drawn in SVG have to be told.
    if (isButton instanceof SVGElement) {
      event.preventDefault();
      isButton.dispatchEvent(new MouseEvent("click", { bubbles: true }));
    }
    return;
  }
  const worker = story.workers[Number(key) - 1];
  if (worker) {
    selected = worker;
    update();
  } else if (KEYS[key]) {
    event.preventDefault();
    KEYS[key]();
  }
});

// The timeline is the scrubber: drag to seek, drag with Shift to zoom.
{
  const svg = find("#timeline svg");
  let from = null,
    isZoom = false;
  const at = (event) => timeline.instant(event.clientX - svg.getBoundingClientRect().left);
  svg.addEventListener("pointerdown", (event) => {
    if (event.target.closest("[data-step]")) return;
    svg.setPointerCapture(event.pointerId);
    [from, isZoom] = [at(event), event.shiftKey];
    if (!isZoom) player.seek(from);
  });
  svg.addEventListener("pointermove", (event) => {
    if (from !== null && !isZoom) player.seek(at(event));
  });
  svg.addEventListener("pointerup", (event) => {
    if (from !== null && isZoom) {
      timeline.zoom(Math.min(from, at(event)), Math.max(from, at(event)));
      update();
    }
    from = null;
  });
}

addEventListener("resize", () => {
  clearTimeout(resize.later);
  resize.later = setTimeout(resize, 80);
});
addEventListener("popstate", () => location.reload());
const { position, at } = stage.dataset;
load(player.story);
player.place(Number(position), Number(at));
stage.classList.add("set");
