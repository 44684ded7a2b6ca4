// A mission's page: each move is made by the server, and the stage plays what came of it.

import { pageOf, request } from "../request.js";
import { Caption } from "./caption.js";
import { find } from "./dom.js";
import { NO_ANSWER } from "./drawers.js";
import { Player } from "./player.js";
import { Stage, roomFor } from "./stage.js";

const page = find("#stage"),
  stages = find("#stages"),
  player = new Player(update),
  caption = new Caption(find("#narrator"), player),
  stage = new Stage(stages, player, shown, () => caption.draw(stage));

function shown() {
  return { about: caption.words.about, isTinkering: true, showsIds: player.story.plan.tag !== "tenant" };
}

/** Show a story from a position on; what comes after it is played at once. */
function load(story, position) {
  player.take(story);
  stage.load();
  caption.said = story.setup;
  player.place({ position });
  fit();
  player.go(player.moments.at(-1));
}

/** The stage takes the height that the rest of the first screen leaves, down to the moves. */
function fit() {
  caption.fit();
  caption.draw(stage);
  stages.style.minHeight = `${innerHeight}px`; // or the rule beside it would set the row's height while that is measured
  stages.style.alignSelf = "start"; // or a tall rule would stretch the stage, and no font would seem small enough
  stage.fit(roomFor(stages, find("#frame"), find(".bar").offsetHeight));
  stages.style.alignSelf = "";
  update();
}

function update() {
  page.dataset.position = player.position;
  page.classList.toggle("playing", player.isMoving);
  stage.wake();
  if (!player.isMoving) find("#spoken").textContent = caption.words.sentence;
}

function say(words) {
  caption.said = words;
  update();
}

/** Ask what is still possible from here, where nobody knows it yet; the search runs while the learner looks. */
async function lookAhead() {
  const note = find(".note"),
    answer = note.dataset.ask && (await request(note.dataset.ask).catch(() => null));
  if (answer?.ok) note.replaceChildren(...(await pageOf(answer)).body.childNodes);
}

/** Ask for another page of this mission, and take over what differs. With `fields`, that makes a move. */
async function go(address, fields) {
  const answer = await request(address, fields).catch(() => null);
  if (!answer) return say(NO_ANSWER);
  const fresh = await pageOf(answer),
    story = fresh.querySelector("#story");
  if (!answer.ok || !story) return location.reload(); // such as a move that another tab has made impossible
  const { key } = document.activeElement.dataset;
  for (const part of ["#rule", "#described", ".note", ".choices", ".bar", "#after"]) find(part).replaceWith(fresh.querySelector(part));
  find("#moves").toggleAttribute("data-won", fresh.querySelector("#moves").hasAttribute("data-won"));
  if (location.href !== answer.url) history.pushState(null, "", answer.url);
  const told = JSON.parse(story.textContent);
  lookAhead();
  load(told, fields ? Number(fresh.querySelector("#stage").dataset.begins) : told.of);
  // The focused control has been replaced. Its successor takes the focus, or else the way on.
  const successors = [
    `.move[value="${fields?.get("move")}"]:enabled`,
    ".bar .primary",
    `[data-key="${key}"]:not(:disabled)`,
    ".move:enabled, .choices a",
  ];
  successors.map(find).find(Boolean).focus({ preventScroll: true });
}

document.addEventListener("submit", (event) => {
  event.preventDefault();
  go(event.target.action, new FormData(event.target, event.submitter));
});

document.addEventListener("click", (event) => {
  const target = event.target.closest("[data-go], [data-job], [data-worker]");
  if (!target || event.ctrlKey || event.metaKey) return;
  const { job, worker } = target.dataset,
    name = worker ? `Worker ${worker}` : job;
  if ("go" in target.dataset) {
    event.preventDefault();
    go(target.href);
  } else say(`${name}: ${player.story.summary[name] ?? "no longer known to the queue"}.`);
});

document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  const { key, target } = event;
  if ((key === " " || key === "Enter") && target.matches("[role=button]")) {
    event.preventDefault();
    target.click();
  }
  find(`[data-key="${CSS.escape(key)}"]`)?.click();
});

addEventListener("resize", fit);
addEventListener("popstate", () => location.reload());
find("#plain").remove(); // it is for pages without a script
load(JSON.parse(find("#story").textContent), Number(page.dataset.begins));
page.classList.add("set");
lookAhead();
