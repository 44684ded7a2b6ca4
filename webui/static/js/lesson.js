// A lesson's page: records the first answer to each question, and shows the answers again after a break.
// The style sheet shows the replies.

import { oldQuestion } from "./migration.js";
import { record } from "./progress.js";

// The server holds the reload back until the lesson has run. The text stays readable meanwhile.
if (document.getElementById("running")) addEventListener("load", () => location.reload());

// What was chosen stays in this browser. Where storage is forbidden, the page starts afresh.
function stored(key, value) {
  try {
    return value === undefined ? localStorage.getItem(key) : localStorage.setItem(key, value);
  } catch {
    return null;
  }
}

// One host can have several sites. Up to release 0.8.0 they shared their guesses, which still open.
const site = document.querySelector("meta[name=progress]") ? "" : new URL("..", location).pathname;

// Tells a screen reader the reply, which appears without getting the focus.
const spoken = Object.assign(document.createElement("p"), { className: "unseen", ariaLive: "polite" });
document.body.append(spoken);

for (const question of document.querySelectorAll("[data-question]")) {
  const key = `guess ${site}${question.dataset.question}`;
  const old = oldQuestion(question.dataset.question);
  const chosen = stored(key) ?? stored(`guess ${site}${old}`) ?? stored(`guess ${old}`);
  const before = [...question.querySelectorAll("input")].find((input) => input.value === chosen);
  if (before) {
    before.checked = true;
    question.id = question.dataset.question.replace("/", "-");
    document.querySelector("#resume a").hash = question.id;
    document.getElementById("resume").hidden = false;
  }
  let isRecorded = Boolean(before?.value);
  question.addEventListener("change", ({ target }) => {
    stored(key, target.value);
    spoken.textContent = target.parentElement.nextElementSibling?.textContent ?? "";
    if (isRecorded || !target.value) return;
    isRecorded = true;
    record("guess", { question: question.dataset.question, option: target.value });
  });
  question.addEventListener("keydown", (event) => chooseOrMoveFocus([...question.querySelectorAll("input")], event));
}

/** An arrow key would check the next radio button, which answers the question. So arrows only move, and Enter or Space chooses. */
function chooseOrMoveFocus(options, event) {
  if (!options.includes(event.target) || event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.key === "Enter") event.target.click();
  const step = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[event.key];
  if (!step) return;
  event.preventDefault();
  options.at((options.indexOf(event.target) + step) % options.length).focus();
}

// A slider moves the radio buttons, which choose the frame. Without a script, they are the control.
// So they are for names, such as cures, which have no order to drag through.
for (const frames of document.querySelectorAll(".frames:not(.names)")) {
  const radios = [...frames.querySelectorAll(":scope > label > input")];
  const slider = Object.assign(document.createElement("input"), { type: "range", max: radios.length - 1 });
  const words = document.createElement("b");
  const follow = () => {
    radios[slider.value].checked = true;
    words.textContent = slider.ariaValueText = radios[slider.value].parentNode.textContent.trim();
  };
  slider.value = radios.findIndex((radio) => radio.checked);
  slider.ariaLabel = frames.querySelector("legend").textContent;
  slider.addEventListener("input", follow);
  frames.querySelector("legend").after(slider, words);
  follow();
}

// A search hit names its place. The guesses above it are skipped, and what is folded there opens.
function showPlace() {
  const place = location.hash.startsWith("#at-") && document.getElementById(location.hash.slice(1));
  if (!place) return;
  for (const guess of document.querySelectorAll(".guess:not(:has(:checked))")) {
    const isAbove = guess.compareDocumentPosition(place) & Node.DOCUMENT_POSITION_FOLLOWING;
    if (isAbove) guess.querySelector(".pass input").checked = true;
  }
  for (const fold of document.querySelectorAll(".lesson details")) {
    if (fold.contains(place) || place.contains(fold)) fold.open = true;
  }
  place.scrollIntoView();
}

showPlace();
addEventListener("hashchange", showPlace);
