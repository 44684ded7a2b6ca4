// A site of files keeps its visitor's progress in the browser: the chosen path, the pages that are done, and the front page's cards.

import { TOP } from "./played.js";
import { parsed, setAside } from "./unreadable.js";

const VERSION = 1;
const KEY = `progress ${new URL(TOP).pathname}`;
const find = (selector) => document.querySelector(selector);
/** Return a page's name in the progress, such as "missions/zombie". */
const nameOf = (address) => new URL(address, location).href.slice(TOP.length).replace(/\.html.*/, "");
const here = nameOf(location.href);

const isReadable = (kept) => kept?.version === VERSION && Array.isArray(kept.done) && Array.isArray(kept.undecided ?? []);

export function read() {
  const none = { version: VERSION, path: "", begun: false, done: [], undecided: [], world: "", cards: "" };
  try {
    const text = localStorage.getItem(KEY),
      kept = parsed(text);
    if (isReadable(kept)) return { ...none, ...kept };
    if (text !== null && !(kept?.version > VERSION)) setAside(KEY);
  } catch {
    /* storage is forbidden or full */
  }
  return none;
}

function change(how) {
  const progress = read(); // only now: another tab can have written
  try {
    const text = localStorage.getItem(KEY);
    if (text !== null && !isReadable(parsed(text))) return; // it's a newer site's, or couldn't be set aside
    localStorage.setItem(KEY, JSON.stringify({ ...progress, ...how(progress) }));
  } catch {
    /* the site works without it */
  }
}

const union = (keys, more = []) => [...new Set([...keys, ...more])];
const finish = () => change(({ done }) => ({ done: union(done, [here]) }));
const isDone = (address) => read().done.includes(nameOf(address));
/** A step of the course has the same key wherever it was done. `Site.paths` lists each path's steps. */
const isOpen = ({ key }) => !read().done.includes(key);
/** A task that lacks only a race which this browser can't decide has no tick, but holds up nothing. */
const isDue = (step) => isOpen(step) && !read().undecided.includes(step.key);

/** Add what a Python reports: a notebook's kernel (lesson/browser.py), or the one that checks an exercise's page. */
export function note(news) {
  change(({ done, undecided, path }) => ({
    done: union(done, news.done),
    undecided: union(undecided, news.undecided),
    path: news.path || path,
    begun: true,
  }));
  show();
}

function showMarks() {
  for (const link of document.querySelectorAll("a.item:not(.done), .mission-list a:not(.done)")) {
    if (isOpen({ key: link.dataset.key ?? nameOf(link.href) })) continue;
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
  const next = find(".listed").querySelector("a.item:not(.done)");
  if (next) Object.assign(button, { href: next.href, text: `Next: ${next.querySelector("span").firstChild.data.trim()} →` });
  else Object.assign(button, { href: `${TOP}course.html`, text: "Back to the course →" });
}

/** Return a path in the visitor's order. "Pay once" follows task 3 if the visitor is just there, and else task 8. */
function inOrder(path) {
  const place = path.steps.findIndex(({ task }) => task === "pay");
  if (place < 0) return path;
  const [taskBefore, pay, nextLesson, nextTask] = path.steps.slice(place - 1);
  if (!isOpen(taskBefore) && isOpen(nextLesson) && isOpen(nextTask)) return path;
  const steps = path.steps.filter((step) => step !== pay);
  steps.splice(steps.findLastIndex(({ key }) => key.startsWith("exercises/ex18#")) + 1, 0, pay);
  return { ...path, steps };
}

/** Return the open steps, the next one first, as outlook.py does on a board. */
function dueSteps({ steps, length }) {
  const open = steps.filter(isDue);
  if (length === steps.length && open.every(({ task }) => task)) return []; // such a path ends with its lessons
  // A lesson without a task, such as the first, holds up no task of a later lesson.
  const first = open.find((step) => steps.some(({ task, lesson }) => task && lesson === step.lesson));
  return first?.task ? [first, ...open.filter((step) => step !== first)] : open;
}

/** Point a lesson's last button to the next open step. A task waits for the tasks before it. */
function showLessonsEnd(button, { steps, href }) {
  const place = steps.findIndex(({ key }) => key === here);
  let next = place < 0 ? undefined : steps.slice(place + 1).find(isOpen);
  if (next?.task) next = steps.find((step) => step === next || (Number.isInteger(step.task) && isDue(step)));
  const name = Number.isInteger(next?.task) ? `task ${next.task}` : next?.name;
  if (next) Object.assign(button, { href: next.href, text: `Finish lesson and open ${name} →` });
  else Object.assign(button, { href, text: "Finish lesson" });
}

/** If an exercise's page has opened this lesson, open a task there, where Python is running already. */
function returnToPage(event) {
  const link = event.target.closest?.('a[href*="?task="]');
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  const request = new CustomEvent("jobkit:return", { detail: link.href, cancelable: true });
  try {
    if (!opener.closed) opener.document.dispatchEvent(request);
  } catch {
    /* there is no such tab, or it has another site by now */
  }
  if (!request.defaultPrevented) return;
  event.preventDefault();
  opener.focus();
  close(); // a browser can ignore `focus`
}

/** Offer a way past a task that is due: to the next lesson, or to "Pay once". */
function showSkip(link, [next, ...later]) {
  const target = next?.task && later.find(({ task }) => !task || task === "pay");
  link.hidden = !target;
  if (target) Object.assign(link, { href: target.href, text: `Skip to ${target.name}` });
}

function fillCard(card, words, button) {
  card.querySelectorAll(":scope > div > *").forEach((line, number) => (line.textContent = words[number]));
  Object.assign(card.querySelector("a"), button);
}

/** Point Continue to the task that is due, or else to the first lesson of the visitor's path that isn't finished. */
function showContinue(path) {
  const { begun } = read(),
    due = dueSteps(path),
    [next] = due,
    [front, card] = [find(".onward"), find(".continue")];
  if (front) {
    front.href = (next ?? path).href;
    if (begun) front.firstChild.textContent = "Continue ";
    return;
  }
  const end = card.querySelector("template"),
    link = next && find(`a.item[data-key="${next.key}"]`),
    hasEnded = !next || path.steps.indexOf(next) >= path.length;
  if (end && hasEnded) {
    card.classList.add("ended");
    card.replaceChildren(end.content, card.querySelector("footer"));
  } else if (end) {
    const title = link.querySelector("span").firstChild.data.trim(),
      verb = begun ? "Continue" : "Start";
    fillCard(card, [`Next · ${next.about}`, title, next.teaser], { href: next.href, text: `${next.task ? "Build" : verb} →` });
  }
  if (next && hasEnded) Object.assign(card.querySelector(".primary"), { href: next.href, text: `Go on to ${next.name} →` });
  showSkip(find("#skip-task"), due);
  for (const part of document.querySelectorAll("[data-folds]")) part.open = part.contains(link ?? null);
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
  if (here.startsWith("paths/")) showContinue(inOrder(paths[here.slice("paths/".length)]));
  else if (find("#after-lesson")) showLessonsEnd(find("#after-lesson"), inOrder(paths[chosen]));
  else if (find(".onward, .continue")) showContinue(inOrder(paths[chosen]));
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
if (here.startsWith("lessons/")) document.addEventListener("click", returnToPage);
document.addEventListener("jobkit:finished", finish);
if (find("#world [name=world]") && !find("#world [name=bare]")) keepWorld(find("#world"));
if (find("#moves")) {
  const noteWin = () => find("#moves[data-won]") && finish();
  new MutationObserver(noteWin).observe(find("#moves"), { attributeFilter: ["data-won"] });
}
new BroadcastChannel(`progress ${TOP}`).onmessage = ({ data }) => note(JSON.parse(data));
show();
addEventListener("pageshow", ({ persisted }) => persisted && show());
