// A story's or a board's page: wires buttons, keys and the address to the player. README.md is the map of this folder.

import { request } from "../request.js";
import { Caption, drawScrubber, sentenceOf } from "./caption.js";
import { capital, find, h, patch, plural, seconds } from "./dom.js";
import { Drawers } from "./drawers.js";
import { Knob } from "./knob.js";
import { Player } from "./player.js";
import { Stage, roomFor } from "./stage.js";
import { described } from "./states.js";
import { Timeline } from "./timeline.js";

const page = find("#stage"),
  stages = find("#stages"),
  query = new URLSearchParams(location.search),
  modes = document.body.classList;
let base = page.dataset.base,
  path = location.pathname,
  search = location.search,
  shownCard = null,
  selected = null,
  showsFuture = false,
  saving = 0;

const player = new Player(update),
  caption = new Caption(find("#narrator"), player),
  stage = new Stage(stages, player, shown, frame),
  timeline = new Timeline(find("#timeline"), stage),
  knob = new Knob(stored),
  drawers = new Drawers({
    address: (path) => `${base}/${path}?${new URLSearchParams({ ...here(), position: stage.view.position })}`,
    place: here,
    show,
    fit,
    get position() {
      return stage.view.position;
    },
  });
player.holds = (number) => Boolean(caption.question(number));

/** Read or write what this browser remembers. Where storage is forbidden, it remembers nothing. */
function stored(key, value) {
  try {
    return value === undefined ? localStorage.getItem(key) : localStorage.setItem(key, value);
  } catch {
    return null;
  }
}

/** What an address or an action says of the place in the story; a saved run beside this one stays there. */
function here() {
  const beside = new URLSearchParams(search).get("beside");
  return { position: player.position, at: Math.round(player.now), ...(beside ? { beside } : {}) };
}

const isTinkering = () => modes.contains("tinkering") && !modes.contains("presenting") && !modes.contains("bare");

function shown() {
  const { about, dims } = caption.words,
    tinkers = isTinkering();
  return {
    about,
    dims,
    selected,
    isVeiled: caption.predicts,
    isAsking: shownCard === "question" && !tinkers, // Tinker acts on the start, so it shows the start
    isTinkering: tinkers,
    showsIds: tinkers,
    canAct: tinkers && Boolean(drawers.card),
  };
}

// -- showing ----------------------------------------------------------------------------------------------------

function load(story, place) {
  player.take(story);
  stage.load();
  timeline.load();
  caption.answers.clear();
  showsFuture = false;
  player.place(place);
  fit();
  fetchMore(story);
}

/** A long story comes in parts; the page plays on while the rest arrives. */
async function fetchMore(story) {
  while (story === player.story && story.steps.length < story.of) {
    const answer = await request(`${base}/steps?${new URLSearchParams({ ...here(), from: story.steps.length })}`);
    if (!answer.ok || story !== player.story) return;
    story.steps.push(...(await answer.json()));
    player.follow();
    stage.follow();
    timeline.load();
    fit();
  }
}

/** Show what an action has brought: a new story from here on, or the reason why not. */
function show(answer) {
  caption.said = "";
  if (answer.story) {
    base = answer.base;
    history.pushState(null, "", answer.address);
    [path, search] = [location.pathname, location.search];
    load(answer.story, answer);
    if (answer.steps) player.go(player.placeAt(answer.position + 1));
  }
  caption.said = answer.said ?? "";
  update();
}

/** A caption is lower than the question. The stage takes the difference, or Next would move away from the pointer. */
function keepNextInPlace(room) {
  const { offsetHeight, dataset } = find("#frame");
  if (find("[data-card=question]:not([hidden])")) dataset.heightWithQuestion = offsetHeight;
  const height = Math.min(room, stages.offsetHeight + Number(dataset.heightWithQuestion ?? 0) - offsetHeight);
  if (height > stages.offsetHeight) stages.style.minHeight = `${Math.floor(height)}px`;
}

function fit() {
  // The bar sticks to the window, so only its height counts. On a phone, Tinker is below the first screen.
  const [last, more] = isTinkering() && innerWidth > 760 ? [page, 0] : [find("#frame"), find(".bar").offsetHeight];
  page.style.setProperty("--bar", `${find(".bar").offsetHeight}px`);
  caption.fit();
  frame();
  const room = roomFor(stages, last, more);
  stage.fit(room, modes.contains("presenting") ? { largest: 32 } : {});
  keepNextInPlace(room);
  page.style.setProperty("--words", `${find("#frame").offsetHeight - stages.offsetHeight}px`);
  knob.fit(last, more);
  update();
}

/** Put the guess or the answer in the caption's place. Return whether that is another card than before. */
function showCard() {
  const { story, position, now } = player,
    isFree = story.told && !player.isMoving && !caption.said && !caption.asked,
    card = !isFree ? "" : player.isOver ? "answer" : position === 0 && now === 0 ? "question" : "";
  if (card === shownCard) return false;
  const hadFocus = document.activeElement.closest("[data-card], #whole-run, #stages");
  shownCard = card;
  if (knob.other) knob.choose();
  stages.hidden = card === "answer";
  knob.root?.toggleAttribute("hidden", !stages.hidden);
  if (hadFocus) focusPicture();
  for (const one of document.querySelectorAll("[data-card]")) one.hidden = one.dataset.card !== card;
  caption.root.hidden = Boolean(card);
  if (card === "answer" && !modes.contains("bare")) finish();
  return true;
}

const focusPicture = () => (stages.hidden ? knob.root : stages).focus({ preventScroll: true });

function finish() {
  const { name, told } = player.story;
  if (told.asks) document.dispatchEvent(new CustomEvent("jobkit:finished", { detail: { story: name } }));
  else stored(`tried ${name}`, "yes");
}

/** Bring everything in line with the player. */
function update() {
  if (!stage.scale) return;
  const { story, isOver, playing } = player,
    isNewCard = showCard(),
    leadsOn = shownCard === "answer" && !modes.contains("bare"),
    focused = document.activeElement;
  page.dataset.position = player.position;
  find("#play").textContent = playing ? "❚❚ Pause" : leadsOn ? "▶ Watch this run" : isOver ? "↺ Again" : "▶ Play";
  find("#back").ariaDisabled = !player.position && !player.now;
  Object.assign(find("#next"), { hidden: leadsOn, ariaDisabled: isOver });
  find("#following")?.toggleAttribute("hidden", !leadsOn);
  if (focused.matches("#next, #following") && focused.hidden) find(leadsOn ? "#following" : "#next").focus({ preventScroll: true });
  drawScrubber(find("#scrubber"), player);
  showsFuture ||= isOver && Boolean(story.told);
  updateTinker();
  find("#described").textContent = described(stage.scenes[0].states[stage.picture.position]);
  drawers.mark();
  stage.wake();
  if (isNewCard) return fit();
  caption.draw(stage);
  if (!player.isMoving && !focused.matches("[data-option]")) find("[data-option]")?.focus({ preventScroll: true });
  if (!player.isFast && !caption.words.isPast) speak();
  if (!player.isMoving) remember();
}

function updateTinker() {
  const { story, position, now } = player,
    broken = Object.assign({}, ...stage.scenes.map((scene) => scene.states[scene.positionAt(position, now)].broken)),
    count = Object.keys(broken).length,
    isWrong = story.flawed && position > story.stops[0], // some mistakes break none of the promises
    rule = story.rules[story.steps[position - 1]?.runs.find(Boolean).rule];
  patch(
    find("#lamps"),
    h(
      "span",
      story.lamps.map(({ name }) => h("i", { class: name in broken && "broken" })),
    ),
    h(
      "span",
      { class: (count || isWrong) && "error" },
      count ? `${count} ${plural(count, "promise")} broken` : isWrong ? "a rule is wrong" : `${story.lamps.length} promises kept`,
    ),
  );
  patch(find("#step"), sentenceOf(story, position), " ", rule && h("a", { href: rule.href }, capital(rule.text)));
  for (const button of document.querySelectorAll("[data-speed]")) button.ariaPressed = Number(button.dataset.speed) === player.speed;
  Object.assign(find("#future"), { hidden: !story.told, textContent: `${showsFuture ? "Hide" : "Show"} the future` });
  find("#predict").ariaPressed = caption.predicts;
  find("#whole").hidden = timeline.domain === timeline.whole;
  find("#tinkers").ariaExpanded = modes.contains("tinkering");
}

/** Announce the caption, or the answer with its verdict, in the page's one live region. */
function speak() {
  const { claim = "", sentence = "" } = caption.words,
    answer = shownCard === "answer" && !modes.contains("bare") && find("[data-ending]:not([hidden])"),
    words = answer ? answer.innerText : `${seconds(stage.picture.now)}: ${claim} ${sentence}`;
  if (find("#spoken").textContent !== words) find("#spoken").textContent = words;
}

/** What follows the clock, besides the stage. */
function frame() {
  page.dataset.at = Math.round(player.now);
  caption.draw(stage);
  timeline.draw(caption.predicts || (Boolean(player.story.told) && !showsFuture));
}

/** The address is the whole state: send it, and a friend sees this very picture. */
function address() {
  if (knob.other) return knob.other.href;
  const fields = new URLSearchParams({ ...Object.fromEntries(new URLSearchParams(search)), ...here() });
  if (player.now === player.placeAt(player.position).at) fields.delete("at");
  if (modes.contains("presenting")) fields.set("present", "1");
  else fields.delete("present");
  fields.delete("play");
  fields.delete("drawer");
  return `${path}?${fields}`;
}

// Between Back or Forward and the reload, the current entry of the history belongs to another position.
let isLeaving = false;

function remember() {
  clearTimeout(saving);
  saving = setTimeout(() => isLeaving || history.replaceState(null, "", address()), 150);
}

// -- what the learner does --------------------------------------------------------------------------------------

/** Return an action that moves the story. It clears what the page has said, and leaves out an open question. */
const moving = (act) => (target) => {
  caption.said = "";
  if (caption.asked && !target?.matches("[data-option]")) caption.answers.set(player.position, "");
  act(target);
};

const toggled = (change) => () => {
  change();
  fit();
};

/** Go to the next caption, or without captions to the next step that the server has marked; with -1, to the one before. */
function toMark(direction) {
  const { story, position } = player,
    marked = story.steps.flatMap(({ runs }, step) => (runs.some((beat) => beat?.mark) ? step + 1 : []));
  if (story.told) return direction > 0 ? player.next() : player.back();
  player.place({
    position: direction > 0 ? (marked.find((one) => one > position) ?? position) : (marked.findLast((one) => one < position) ?? 0),
  });
}

function poke(verb, undo, state) {
  const worker = stage.scenes[0].states[player.position].workers[selected ?? player.story.workers[0]];
  if (worker) drawers.act(`${base}/${worker[state] ? undo : verb}`, { target: worker.name });
}

/** A card describes the player's moment. So if the picture shows a story's premise, go to that moment first. */
function enterPremise() {
  const { told } = player.story;
  if (stage.view.isAsking && told.premise) player.place(told.moments[told.premise]);
}

async function copy() {
  const { href } = find("#share-link"),
    said = find("#copied");
  try {
    await navigator.clipboard.writeText(href);
    said.textContent = "Copied.";
  } catch {
    said.textContent = href; // a page without HTTPS has no clipboard, but its text can be copied by hand
    getSelection().selectAllChildren(said);
  }
}

const ACTIONS = {
  next: moving(() => player.next()),
  back: moving(() => player.back()),
  play: moving(() => (knob.other ? location.assign(knob.other.dataset.replay) : player.toggle())),
  step: moving(() => player.step()),
  stepBack: moving(() => player.stepBack()),
  home: moving(() => player.place({ position: 0 })),
  tinker: toggled(() => stored("tinker", modes.toggle("tinkering") ? "open" : "")),
  predict: toggled(() => (caption.predicts = !caption.predicts)),
  future: toggled(() => (showsFuture = !showsFuture)),
  whole: toggled(() => (timeline.domain = timeline.whole)),
  present: toggled(() => {
    modes.toggle("presenting");
    drawers.close();
    focusPicture();
  }),
  copy,
};

/** What a click does, by the data attribute of its target. */
const CLICKS = {
  action: (target) => ACTIONS[target.dataset.action](),
  open({ dataset: { open } }) {
    // A drawer is about one run, so another stop's opens on that stop's own page.
    if (knob.other) location.assign(`${knob.other.href}&drawer=${open}`);
    else drawers.open(open);
  },
  stop(target) {
    const before = knob.other;
    history.replaceState(null, "", address());
    knob.choose(target.dataset.stop);
    // Each value is a step in the history, as each move of a mission is.
    if (knob.other !== before) history.pushState(null, "", address());
    fit();
  },
  close: () => drawers.close(),
  async verb(target) {
    const byKeyboard = target.matches(":focus-visible"),
      place = [...stages.querySelectorAll("[data-verb]")].indexOf(target);
    await drawers.act(`${base}/${target.dataset.verb}`, { target: target.value });
    // The stage has been set anew, so the button in the same place takes the focus.
    if (byKeyboard && document.activeElement === document.body) (stages.querySelectorAll("[data-verb]")[place] ?? stages).focus();
  },
  speed(target) {
    player.speed = Number(target.dataset.speed);
    if (player.playing) player.route = [];
    update();
  },
  guess: moving(({ dataset: { guess } }) => {
    for (const verdict of document.querySelectorAll("[data-verdict]")) verdict.hidden = verdict.dataset.verdict !== guess;
    for (const tick of document.querySelectorAll("[data-guessed]")) tick.toggleAttribute("hidden", tick.dataset.guessed !== guess);
    if (guess) document.dispatchEvent(new CustomEvent("jobkit:guess", { detail: { story: player.story.name, option: Number(guess) } }));
    player.next();
  }),
  option: moving(({ dataset: { option } }) => {
    caption.answers.set(player.position, Number(option) === caption.asked.right ? "Right." : "Not quite.");
    stages.focus({ preventScroll: true });
    player.step();
  }),
  step: moving(({ dataset: { step, at = 0 } }) => player.place({ position: Number(step) + 1, at: Number(at) })),
  worker(target) {
    enterPremise();
    selected = target.dataset.worker;
    update();
    drawers.openCard(`workers/${encodeURIComponent(selected)}`, target);
  },
  job(target) {
    enterPremise();
    drawers.openCard(`jobs/${target.dataset.job}`, target);
  },
};

document.addEventListener("click", (event) => {
  // The link to the next story takes Next's place, so a double click would skip the answer.
  if (event.detail > 1 && event.target.closest("#following")) return event.preventDefault();
  const target = event.target.closest(
    Object.keys(CLICKS)
      .map((name) => `[data-${name}]`)
      .join(),
  );
  if (!target) return event.target.closest("#card") || drawers.hideCard();
  if (target.matches("a")) event.preventDefault();
  if (!target.closest("#scene-1")) CLICKS[Object.keys(CLICKS).find((name) => name in target.dataset)](target);
});

find("#scrubber input").addEventListener("input", ({ target }) => moving(() => player.place(player.moments[target.valueAsNumber]))());

const KEYS = { ArrowRight: ACTIONS.next, ArrowLeft: ACTIONS.back };
if (!query.has("bare"))
  Object.assign(KEYS, {
    " ": ACTIONS.play,
    ".": ACTIONS.step,
    ",": ACTIONS.stepBack,
    Home: ACTIONS.home,
    End: moving(() => player.place(player.moments.at(-1))),
    n: moving(() => toMark(1)),
    N: moving(() => toMark(-1)),
    p: ACTIONS.predict,
    l: () => drawers.open("log"),
    f: () => poke("freeze", "thaw", "frozen"),
    c: () => poke("crash", "restart", "crashed"),
    t: ACTIONS.tinker,
    "?": () => drawers.open("keys"),
    v: ACTIONS.present,
    Escape: () => (modes.contains("presenting") ? ACTIONS.present() : drawers.close()),
  });
const REMOTE = { PageDown: ACTIONS.next, PageUp: ACTIONS.back }; // in a lecture

document.addEventListener("keydown", (event) => {
  const { key, target } = event;
  if (event.ctrlKey || event.metaKey || event.altKey || target.matches("input:not([type=range]), select, textarea")) return;
  if ((key === " " || key === "Enter") && target.closest("button, a, summary, [role=button]")) {
    // Each press on a focused button is for that button; jobs and workers have to be told.
    if (!target.matches("[role=button]")) return;
    event.preventDefault();
    return target.click();
  }
  const number = Number(key) - 1,
    options = document.querySelectorAll("[data-option], [data-card=question]:not([hidden]) .tile"),
    act = (modes.contains("presenting") && REMOTE[key]) || KEYS[key];
  if (options.length && number >= 0) options[number]?.click();
  else if (player.story.workers[number]) {
    selected = player.story.workers[number];
    update();
  } else if (act) {
    event.preventDefault();
    act();
  }
});

// -- the start --------------------------------------------------------------------------------------------------

// A static host sends the same file for every query, so the page reads its address itself.
const numberOf = (name) => Number(/^\d{1,15}$/.test(query.get(name)) ? query.get(name) : page.dataset[name]);
find("#plain")?.remove(); // it is for pages without a script
modes.toggle("presenting", query.has("present"));
modes.toggle("bare", query.has("bare"));
modes.toggle("tinkering", stored("tinker") === "open");
timeline.listen(player);
load(JSON.parse(find("#story").textContent), { position: numberOf("position"), at: numberOf("at") });
page.classList.add("set");
if (query.has("drawer") && drawers.drawer.hidden) drawers.open(query.get("drawer"));
if (query.has("play") && !player.isStill) ACTIONS.play();
addEventListener("resize", fit);
addEventListener("popstate", () => {
  isLeaving = true;
  location.reload();
});
