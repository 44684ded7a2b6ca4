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
const isDone = (address) => read().done.includes(nameOf(address));
/** A task of the visitor's own queue is a number, or "pay". It has this name wherever it was done. */
const isBuilt = (task) => read().done.includes(`exercises/ex18#task-${task}`);

/** Add what a Python reports: a notebook's kernel (lesson/browser.py), or the one that checks the visitor's own queue. */
export function note(news) {
  change(({ done, path }) => ({ done: [...new Set([...done, ...news.done])], path: news.path || path, begun: true }));
  show();
}

function showMarks() {
  for (const link of document.querySelectorAll("a.item:not(.done), .mission-list a:not(.done)")) {
    if (!(link.dataset.task ? isBuilt(link.dataset.task) : isDone(link.href))) continue;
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

const taskAddress = (path, task) => `${path.build}?task=${task}`;
/** Return the first open task that follows one of these lessons, if the path leads to the page "Build your own queue". */
const openTask = (path, lessons) => (path.build ? lessons.flatMap(({ tasks }) => tasks).find((task) => !isBuilt(task)) : undefined);

/** Return the task that comes before the next lesson, as outlook.py does on a board. "Pay once" follows all the rest. */
function dueTask(path, nextLesson) {
  const unread = path.lessons.findIndex(({ href, tasks }) => tasks.length && !isDone(href)),
    task = openTask(path, unread < 0 ? path.lessons : path.lessons.slice(0, unread));
  return task ?? (path.build && !nextLesson && !isBuilt("pay") ? "pay" : undefined);
}

/** Point a lesson's last button to the first open task up to this lesson, or else to the map. */
function showLessonsEnd(button, path) {
  const task = openTask(path, path.lessons.slice(0, path.lessons.findIndex(({ href }) => nameOf(href) === here) + 1));
  if (task) Object.assign(button, { href: taskAddress(path, task), text: `Finish lesson and open task ${task} →` });
  else Object.assign(button, { href: `${TOP}course.html`, text: "Finish lesson" });
}

/** Offer a way past a task that is due. Some browsers can't check the last one, so "Pay once" doesn't wait for it. */
function showSkip(link, path, task, nextLesson) {
  link.hidden = !task || (!nextLesson && (task === "pay" || isBuilt("pay")));
  if (nextLesson) Object.assign(link, { href: nextLesson.href, text: `Skip to lesson ${nextLesson.number}` });
  else Object.assign(link, { href: taskAddress(path, "pay"), text: "Skip to the last step" });
}

function fillCard(card, words, button) {
  card.querySelectorAll(":scope > div > *").forEach((line, number) => (line.textContent = words[number]));
  Object.assign(card.querySelector("a"), button);
}

/** Point Continue to the task that is due, or else to the first lesson of the visitor's path that isn't finished. */
function showContinue(path) {
  const { begun } = read(),
    next = path.lessons.find(({ href }) => !isDone(href)),
    task = dueTask(path, next),
    [front, card] = [find(".onward"), find(".continue")];
  if (front) {
    front.href = task ? taskAddress(path, task) : (next ?? path).href;
    if (begun) front.firstChild.textContent = "Continue ";
    return;
  }
  const end = card.querySelector("template"),
    link = task
      ? find(`a.item[data-task="${task}"]`)
      : next && [...document.querySelectorAll(".cell.learn a.item")].find(({ href }) => nameOf(href) === nameOf(next.href));
  if (end && task) {
    const title = link.querySelector("span").firstChild.data.trim();
    fillCard(card, ["Next · your own queue", title, "Write a few lines, and watch them run."], { href: link.href, text: "Build →" });
  } else if (end && next) {
    fillCard(card, [next.about, next.title, next.teaser], { href: next.href, text: `${begun ? "Continue" : "Start"} →` });
  } else if (end) {
    card.classList.add("ended");
    card.replaceChildren(end.content, card.querySelector("footer"));
  }
  if (find("#skip-task")) showSkip(find("#skip-task"), path, task, next);
  const pill = find(".pill.now");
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

/** Show the next step on the visitor's path. A path's own map keeps to that path, whatever another tab has chosen since. */
function showNextStep({ paths, usual }) {
  const chosen = Object.hasOwn(paths, read().path) ? read().path : usual;
  if (here === "course" && chosen !== usual) return location.replace(paths[chosen].href);
  if (here.startsWith("paths/")) showContinue(paths[here.slice("paths/".length)]);
  else if (find("#to-task")) showLessonsEnd(find("#to-task"), paths[chosen]);
  else if (find(".onward, .continue")) showContinue(paths[chosen]);
}

function show() {
  showMarks();
  if (find("#passed") && isDone(location.href)) showPassed(find("#passed"));
  if (find(".listed .done")) showNextInList(find("#begin a"));
  if (find("#paths")) showNextStep(JSON.parse(find("#paths").textContent));
}

if (here.startsWith("paths/")) change(() => ({ path: here.slice("paths/".length) }));
if (here.startsWith("lessons/")) change(() => ({ begun: true }));
document.addEventListener("click", ({ target }) => target.closest?.(".finish a:not(.faint)") && finish());
document.addEventListener("jobkit:finished", finish);
if (find("#world [name=world]") && !find("#world [name=bare]")) keepWorld(find("#world"));
if (find("#moves")) {
  const noteWin = () => find("#moves[data-won]") && finish();
  new MutationObserver(noteWin).observe(find("#moves"), { attributeFilter: ["data-won"] });
}
new BroadcastChannel(`progress ${TOP}`).onmessage = ({ data }) => note(JSON.parse(data));
show();
addEventListener("pageshow", ({ persisted }) => persisted && show());
