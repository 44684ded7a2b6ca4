// A site of files keeps its visitor's progress in the browser: the chosen path, the pages that are done, and the front page's cards.

import { TOP } from "./played.js";

const VERSION = 1;
const KEY = `progress ${new URL(TOP).pathname}`;
const find = (selector) => document.querySelector(selector);
/** Return a page's name in the progress, such as "missions/zombie". */
const nameOf = (address) => new URL(address, location).href.slice(TOP.length).replace(/\.html.*/, "");
const here = nameOf(location.href);

function stored() {
  try {
    return JSON.parse(localStorage.getItem(KEY));
  } catch {
    return null; // also where storage is forbidden
  }
}

export function read() {
  const none = { version: VERSION, path: "", begun: false, done: [], world: "", cards: "" },
    kept = stored();
  return kept?.version === VERSION && Array.isArray(kept.done) ? { ...none, ...kept } : none;
}

function change(how) {
  if (stored()?.version > VERSION) return; // a newer site wrote it, and must find it unchanged
  const progress = read(); // only now: another tab can have written
  try {
    localStorage.setItem(KEY, JSON.stringify({ ...progress, ...how(progress) }));
  } catch {
    /* the site works without it */
  }
}

const finish = () => change(({ done }) => ({ done: [...new Set([...done, here])] }));
const isDone = (address, task) => read().done.includes(nameOf(address) + (task ? `#task-${task}` : ""));

/** Add what a Python reports: a notebook's kernel (lesson/browser.py), or the one that checks the visitor's own queue. */
export function note(news) {
  change(({ done, path }) => ({ done: [...new Set([...done, ...news.done])], path: news.path || path, begun: true }));
  show();
}

function showMarks() {
  for (const link of document.querySelectorAll("a.item:not(.done), .mission-list a:not(.done)")) {
    if (!isDone(link.href, link.dataset.task)) continue;
    link.classList.add("done");
    link.querySelector("b, span").insertAdjacentHTML("afterbegin", '<span class="tick" role="img" aria-label="Done:">✓</span> ');
  }
  const missions = [...document.querySelectorAll(".mission-list a")],
    left = missions.filter((link) => !isDone(link.href));
  if (left.length === missions.length) return;
  find(".start span").textContent = `${missions.length - left.length} of ${missions.length} won`;
  Object.assign(find(".start a"), left.length ? { href: left[0].href, text: "Play the next one" } : { text: "Play the first again" });
}

/** On an exercise's page, show its pass, and make the course the next step. */
function showPassed(template) {
  find("#score").textContent = template.dataset.score;
  for (const button of document.querySelectorAll(".next-step .primary")) {
    button.before(template.content.cloneNode(true));
    button.className = "";
  }
  template.remove();
}

/** Point a list's button past the items that are done. */
function showNextInList(button) {
  const next = find(".listed a.item:not(.done)");
  if (next) Object.assign(button, { href: next.href, text: `Next: ${next.querySelector("span").firstChild.data.trim()} →` });
  else Object.assign(button, { href: `${TOP}course.html`, text: "Back to the course →" });
}

/** Point Continue to the first lesson of the visitor's path that isn't finished. */
function showContinue({ paths, usual }) {
  const { path, begun } = read(),
    chosen = Object.hasOwn(paths, path) ? path : usual,
    next = paths[chosen].lessons.find(({ href }) => !isDone(href)),
    [front, card] = [find(".onward"), find(".continue")];
  if (card && here === "course" && chosen !== usual) return location.replace(paths[chosen].href);
  if (front) {
    front.href = (next ?? paths[chosen]).href;
    if (begun) front.firstChild.textContent = "Continue ";
    return;
  }
  const end = card.querySelector("template");
  if (!next && end) {
    card.classList.add("ended");
    card.replaceChildren(end.content, card.querySelector("footer"));
  } else if (end) {
    const words = [next.about, next.title, next.teaser];
    card.querySelectorAll(":scope > div > *").forEach((line, number) => (line.textContent = words[number]));
    Object.assign(card.querySelector("a"), { href: next.href, text: `${begun ? "Continue" : "Start"} →` });
  }
  const link = next && [...document.querySelectorAll(".cell.learn a.item")].find(({ href }) => nameOf(href) === nameOf(next.href)),
    pill = find(".pill.now");
  find(".idea.next")?.classList.remove("next");
  link?.closest(".idea").classList.add("next");
  if (pill) link ? link.after(pill) : pill.remove();
}

/** Keep the front page's world and cards, as a board does in a cookie. A service worker can't set one. */
function keepWorld({ elements }) {
  if (new URLSearchParams(location.search).get("world") !== "new") {
    elements.world.value ||= read().world;
    elements.cards.value ||= read().cards;
  }
  const keep = () => change(() => ({ world: elements.world.value, cards: elements.cards.value }));
  new MutationObserver(keep).observe(elements.world.form, { subtree: true, attributeFilter: ["value"] });
}

function show() {
  showMarks();
  if (find("#passed") && isDone(location.href)) showPassed(find("#passed"));
  if (find(".listed .done")) showNextInList(find("#begin a"));
  if (find("#paths") && find(".onward, .continue")) showContinue(JSON.parse(find("#paths").textContent));
}

if (here.startsWith("paths/")) change(() => ({ path: here.slice("paths/".length) }));
if (here.startsWith("lessons/")) change(() => ({ begun: true }));
document.addEventListener("click", ({ target }) => target.closest?.(".finish a:not(.faint)") && finish());
document.addEventListener("jobkit:finished", finish);
if (find("#world") && !find("#world [name=bare]")) keepWorld(find("#world"));
if (find("#moves")) {
  const noteWin = () => find("#moves[data-won]") && finish();
  new MutationObserver(noteWin).observe(find("#moves"), { attributeFilter: ["data-won"] });
}
new BroadcastChannel(`progress ${TOP}`).onmessage = ({ data }) => note(JSON.parse(data));
show();
addEventListener("pageshow", ({ persisted }) => persisted && show());
