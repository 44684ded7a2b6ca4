// A site of files keeps its visitor's progress in the browser: the chosen path, the pages that are done, and the front page's cards.

import { translateProgress } from "../migration.js";
import { outlook } from "./next_step.js";
import { TOP } from "./played.js";
import { parsed, setAside } from "./unreadable.js";

const VERSION = 2; // version 1 has the lessons' and the exercises' numbers
const KEY = `progress ${new URL(TOP).pathname}`;
const find = (selector) => document.querySelector(selector);
/** Return a page's name in the progress, such as "missions/zombie". */
const nameOf = (address) => new URL(address, location).href.slice(TOP.length).replace(/\.html.*/, "");
const here = nameOf(location.href);
/** The map's card as the page was written, with a step. The end of a path replaces it. */
const STEP_CARD = [...document.querySelectorAll(".continue > :not(footer)")];

const isReadable = (kept) => [1, VERSION].includes(kept?.version) && Array.isArray(kept.done) && Array.isArray(kept.undecided ?? []);

export function read() {
  const none = { version: VERSION, path: "", begun: false, done: [], undecided: [], world: "", cards: "" };
  try {
    const text = localStorage.getItem(KEY),
      kept = parsed(text);
    if (isReadable(kept)) return { ...none, ...translateProgress(kept), version: VERSION };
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

/** Add what a Python reports: a notebook's kernel (lesson/browser.py), or the one that checks an exercise's page. */
export function note(news) {
  change(({ done, undecided, heldUp, path }) => ({
    done: union(done, news.done),
    undecided: union(undecided, news.undecided),
    heldUp: news.heldUp ? { ...heldUp, ...news.heldUp } : heldUp, // by exercise, the steps that its last check didn't pass
    path: news.path || path,
    begun: true,
  }));
  show();
}

function showEarlierPasses() {
  const heldUp = Object.values(read().heldUp ?? {}).flat();
  for (const link of document.querySelectorAll("a.item.done")) {
    link.querySelector(".passed-earlier")?.remove();
    if (!heldUp.includes(link.dataset.key)) continue;
    link.querySelector("h3, span").insertAdjacentHTML("beforeend", '<small class="passed-earlier">passed earlier</small>');
  }
}

function showMarks() {
  for (const link of document.querySelectorAll("a.item:not(.done)")) {
    if (isOpen({ key: link.dataset.key ?? nameOf(link.href) })) continue;
    link.classList.add("done");
    const cardTitle = link.querySelector("h3");
    if (cardTitle) cardTitle.insertAdjacentHTML("beforeend", ' <span class="seen" role="img" aria-label="done">✓</span>');
    else link.querySelector("span").insertAdjacentHTML("afterbegin", '<span class="tick" role="img" aria-label="Done:">✓</span> ');
  }
  const missions = [...document.querySelectorAll(".mission-list a")];
  if (missions.length) find("#score").textContent = `${missions.filter((link) => isDone(link.href)).length} of ${missions.length} won`;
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
  const next = find(".catalogue section:not(.optional) a.item:not(.done)");
  if (next) Object.assign(button, { href: next.href, text: `Next: ${next.querySelector("h3").firstChild.data.trim()} →` });
  else Object.assign(button, { href: `${TOP}course.html`, text: "Back to the course →" });
}

/** Point a lesson's last button to the next step, or else to the map. */
function showLessonsEnd(button, course) {
  const { step, path, isDone } = outlook(course, read(), here);
  const name = Number.isInteger(step?.task) ? `task ${step.task}` : step?.name;
  if (step) return Object.assign(button, { href: step.href, text: `Finish lesson and open ${name} →` });
  button.href = `${TOP}course.html`;
  button.text = isDone && path === course.whole ? "Finish the course →" : "Finish lesson";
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

/** Offer a way past a task that is due. */
function showSkip(link, { step, lesson }) {
  link.hidden = !step?.task || !lesson;
  if (!link.hidden) Object.assign(link, { href: lesson.href, text: `Skip to ${lesson.name}` });
}

/** On the course's last screen, show the exercises that have passed, and of a queue the tasks that have. */
function showBuilt(section, { steps }) {
  const rows = [...section.querySelectorAll("[data-work]")];
  for (const row of rows) {
    const tasks = steps.filter(({ exercise, task }) => exercise === row.dataset.work && Number.isInteger(task));
    const passed = tasks.filter((task) => !isOpen(task)).length;
    row.hidden = !passed && isOpen({ key: `exercises/${row.dataset.work}` });
    if (passed) row.append(`${passed} of ${tasks.length} tasks`);
  }
  for (const feat of section.querySelectorAll("[data-feat]")) feat.hidden = isOpen({ key: feat.dataset.feat });
  if (rows.length) find(rows.every(({ hidden }) => hidden) ? "#kept-here" : "#nothing-built").remove();
}

function fillCard(card, words, button) {
  card.querySelectorAll(":scope > div > *").forEach((line, number) => (line.textContent = words[number]));
  Object.assign(card.querySelector("a"), button);
}

/** Point the front page's button to the next step. */
function showOnward(button, course) {
  button.href = outlook(course, read()).step?.href ?? `${TOP}course.html`;
  if (!read().begun) return;
  button.firstChild.textContent = "Continue ";
  button.classList.add("primary");
}

/** Fill the map's card with the next step, or with the end of part one or of the path. */
function showContinue(card, course, progress) {
  const ahead = outlook(course, progress);
  const { step } = ahead;
  const link = step && find(`a.item[data-key="${step.key}"]`);
  const footer = card.querySelector("footer");
  const hasEnded = ahead.isDone || ahead.endsPartOne;

  card.classList.toggle("ended", hasEnded);
  if (hasEnded) {
    card.replaceChildren(find(ahead.isDone ? "#path-done" : "#part-one-done").content.cloneNode(true), footer);
    if (find("#built")) showBuilt(find("#built"), course.paths[course.whole]);
    if (step) Object.assign(card.querySelector(".primary"), { href: step.href, text: `Continue to ${step.name} →`, hidden: false });
  } else {
    card.replaceChildren(...STEP_CARD.map((part) => part.cloneNode(true)), footer);
    const title = link.querySelector("span").firstChild.data.trim();
    const verb = progress.begun ? "Continue" : "Start";
    fillCard(card, [`Next · ${step.about}`, title, step.teaser], { href: step.href, text: `${step.task ? "Build" : verb} →` });
  }
  showSkip(find("#skip-task"), ahead);
  showOnMap(link);
}

/** Mark the next step's link on the map, and open only its part. */
function showOnMap(link) {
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
  if (read().begun) elements.world.form.insertAdjacentHTML("beforeend", '<input type="hidden" name="returning" value="1">');
  const keep = () => change(() => ({ world: elements.world.value, cards: elements.cards.value }));
  new MutationObserver(keep).observe(elements.world.form, { subtree: true, attributeFilter: ["value"] });
}

/** Show the next step on the visitor's path. A path's own map keeps to that path, whatever another tab has chosen since. */
function showNextStep(course) {
  const { paths, whole } = course;
  const chosen = Object.hasOwn(paths, read().path) ? read().path : whole;
  if (here === "course" && chosen !== whole) return location.replace(paths[chosen].href);
  const path = here.startsWith("paths/") ? here.slice("paths/".length) : chosen;
  if (find(".continue")) showContinue(find(".continue"), course, { ...read(), path });
  else if (find("#after-lesson")) showLessonsEnd(find("#after-lesson"), course);
  else if (find(".onward")) showOnward(find(".onward"), course);
}

function show() {
  showMarks();
  showEarlierPasses();
  if (find("#passed") && isDone(location.href)) showPassed(find("#passed"));
  if (find(".catalogue .done")) showNextInList(find("#begin a"));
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
