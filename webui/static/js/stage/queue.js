// The queue's half, apart from its records of leases: jobs that wait for their time, the lines, and the trays.

import { h, plural, seconds } from "./dom.js";
import { chip, count, icon, isAside, isFollowed, nounOf } from "./shapes.js";
import { jobsIn, waitOf } from "./states.js";

const CLOSE = 0.07; // of the ruler: jobs that are due closer together pile up
const MOST_BACKOFFS = 8;
const REASONS = { attempts_exhausted: "no attempts left", deadline: "too late to start", permanent: "failed permanently" };

export const inRow = (row, job) => (row.band ?? job.band) === job.band && (row.tenant ?? job.tenant) === job.tenant;

export function pending(view) {
  const { plan, state } = view,
    waiting = jobsIn(state, "waiting").sort((a, b) => a.due - b.due),
    ready = jobsIn(state, "ready"),
    all = [...waiting, ...ready];
  if (view.isVeiled) ready.sort((a, b) => a.number - b.number);
  return [
    h(".pending-count", count(all.length, "pending", "ready", view.areLit(all)), h("small", noteOf(view, waiting, all))),
    h(
      ".pending",
      plan.cycle && cycle(view),
      // One or two jobs need no ruler: they wait for their time in the line, and the count's note says how long.
      plan.shelf > 0 && !view.scale.isFew && shelf(view, waiting),
      plan.rows.map((row) => line(view, row, ready, view.scale.isFew ? waiting : [])),
    ),
  ];
}

/** Return the note beside the count of pending jobs. If it's true of only some of them, it says of how many. */
function noteOf(view, waiting, all) {
  const [first] = waiting,
    redriven = all.filter((job) => job.redriven === view.now),
    about = (jobs, words) => (jobs.length < all.length ? `${jobs.length} ${words}` : words);
  // Behind a story's question, only the jobs of several tenants stand in another order than they'll go.
  const tenants = new Set(jobsIn(view.state, "ready").map((job) => job.tenant));
  if (view.isVeiled) return (!view.isAsking || tenants.size > 1) && "in order of arrival";
  if (redriven.length) return about(redriven, "redriven by an operator");
  if (!first) return view.state.forgotten && `${view.state.forgotten.map((job) => job.id).join(", ")} vanished`;
  if (waiting.length === 1) {
    const state = first.attempts ? "backing off for" : "scheduled, due in";
    return about(waiting, `${state} ${seconds(first.due - view.now)}`);
  }
  if (first.due === waiting.at(-1).due) return `${waiting.length} due at the same time`;
  const retries = waiting.filter((job) => job.attempts).length,
    others = waiting.length - retries;
  return [retries && `${retries} backing off`, others && `${others} scheduled`].filter(Boolean).join(", ");
}

/** The slots of the band cycle. The last hand-out took the marked one, and skipped those that are struck out. */
function cycle({ plan, state }) {
  const look = (slot) => (slot === state.slots.at(-1) ? "taken" : state.slots.includes(slot) && "skipped");
  return h(
    ".cycle",
    h("small", "the cycle"),
    [...plan.cycle].map((band, slot) => h("b", { class: [`of-${band}`, look(slot)] }, band)),
  );
}

/** Jobs that wait for their time drift along a ruler to "now". */
function shelf(view, waiting) {
  const { plan, now } = view,
    tops = [],
    levels = waiting.map(({ due }) => {
      const free = tops.findIndex((top) => due - top > plan.shelf * CLOSE),
        level = free < 0 ? tops.length : free;
      tops[level] = due;
      return level;
    }),
    part = (millis) => Math.min(1, millis / plan.shelf),
    rests = view.state.jobs[plan.follow[0]]?.rests.slice(-MOST_BACKOFFS) ?? [];
  return h(
    ".shelf",
    { class: [!waiting.length && "vacant", !view.areLit(waiting) && "dim"] },
    view.scale.backoffs > 0 &&
      h(
        ".backoffs.wait",
        { "--count": Math.min(view.scale.backoffs, MOST_BACKOFFS) },
        rests.length > 0 && h("small", "backoffs"),
        rests.map((millis) => h("small.backoff", { "--part": part(millis) }, seconds(millis))),
      ),
    h(
      ".resting",
      { class: tops.length > 1 && "piled", "--levels": Math.max(1, tops.length - 1), "--pile": view.scale.pile },
      waiting.map((job, index) => chip(view, job, { "--part": part(job.due - now), "--level": levels[index] })),
    ),
    h(".ruler", [1, 0.5, 0].map((share) => h("small", share ? `in ${seconds(plan.shelf * share, 2)}` : "now"))),
  );
}

/** A line of ready jobs, in the order of hand-out. Those that no poll would get stand behind a bar. */
function line(view, row, ready, waiting) {
  const { plan, state, scale } = view,
    jobs = ready.filter((job) => inRow(row, job)),
    held = plan.holds && !view.isVeiled ? jobs.findIndex((job) => !state.line.includes(job.id)) : -1,
    isNext = !view.isVeiled && jobs.length > 0 && held !== 0 && ready[0] === jobs[0],
    isLit = view.areLit([...jobs, ...waiting]) || view.names(row.band ?? row.tenant),
    wait = waited(view, row, ready),
    noun = new Set(jobs.map((job) => job.type)).size === 1 ? nounOf(view, jobs[0]) : "job",
    holding = held >= 0 && h("small.holding", `${jobs.length - held} held back`);
  return h(
    ".line.ready",
    { class: [row.name && "named", !isLit && "dim"] },
    row.name && h(".label", h("b", row.name), " ", wait || h("small", jobs.length > 0 && `${jobs.length} ${plural(jobs.length, noun)}`)),
    h(
      ".jobs",
      { "--all": scale.line.all, "--followed": scale.line.followed, "--costs": scale.line.costs },
      jobs.map((job, place) => [place === held && h("i.barrier"), chip(view, job)]),
      waiting.map((job) => chip(view, job)),
    ),
    row.name && h("small.next", isNext && [h("span", "next "), "→"]),
    (!row.name || plan.holds || scale.hasCredit) &&
      h(
        ".under",
        row.name ? scale.hasCredit && purse(view, row, jobs[0]) : wait,
        holding,
        !row.name && h("small.next", isNext && "next →"),
      ),
  );
}

/** Say how long the followed jobs of a row wait. */
function waited(view, row, ready) {
  const { plan, state, now } = view,
    jobs = Object.values(state.jobs).filter((job) => plan.follow.includes(job.id) && inRow(row, job)),
    first = ready.find((job) => jobs.includes(job) && job.started === undefined),
    ahead = ready.indexOf(first),
    who = row.name ? "" : `${plan.followAs}: `,
    longest = Math.max(0, ...jobs.map((job) => waitOf(job, now)));
  if (!plan.wait || !jobs.length || (!row.name && !view.scale.isLong) || (row.name && longest < 100)) return null;
  if (!first) return h("small.waited", `${who}waited ${jobs.length > 1 ? "up to " : ""}${seconds(longest)}`);
  const words = [waitOf(first, now) >= 100 && `waiting ${seconds(waitOf(first, now))}`];
  if (!row.name && !view.isVeiled) words.push(ahead ? `behind ${ahead} ${plural(ahead, "job")}` : "next in line");
  return words.some(Boolean) ? h("small.waited", who + words.filter(Boolean).join(", ")) : null;
}

/** A tenant's credit, on the scale of its jobs' cost: a job goes when the coins reach across it. */
function purse({ state, scale }, row, next) {
  const credit = state.credit?.[row.tenant || "default"] ?? 0,
    missing = Math.max(0, (next?.cost ?? 0) - credit),
    coins = (look, units) => units > 0 && h("i", { class: look, "--cost": units });
  return h(
    ".purse",
    { "--costs": scale.line.costs },
    h("small", icon("purse"), `${credit} ${plural(credit, "credit")}`, missing > 1 && `, ${missing} short`),
    coins("missing", missing),
    coins("coins", credit),
  );
}

export function trays(view) {
  const ended = (name) => jobsIn(view.state, name).sort((a, b) => a.ending - b.ending),
    [dead, done, cancelled] = ["dead", "succeeded", "cancelled"].map(ended),
    aside = done.find((job) => isAside(view.plan, job.id)),
    counted = done.find((job) => view.state.effects.some((effect) => effect.job === job.id && effect.again)),
    tray = (name, word, hue, jobs, note) => {
      const isNamed = view.names(word),
        { all, costs } = view.scale[name],
        followed = jobs.filter((job) => isFollowed(view, job)).length;
      return h(
        ".tray",
        { class: [hue, word, !all && "unused", !(isNamed || view.areLit(jobs)) && "dim"] },
        count(jobs.length, word, hue, true),
        h(
          ".jobs",
          { "--all": jobs.length, "--followed": followed, "--costs": costs },
          jobs.map((job) => chip(view, job, { isLit: isNamed || view.isLit(job) })),
        ),
        note && h("small.why", note),
      );
    };
  const notes = [counted && `${counted.id}: ${counted.by.join("'s and ")}'s report counted`, aside && `${aside.id} is another job`];
  return h(
    ".trays",
    tray("dead", "dead", "dead", dead, REASONS[dead.at(-1)?.reason]),
    view.scale.cancelled.all > 0 && tray("cancelled", "cancelled", "wait", cancelled),
    tray("succeeded", "done", "ok", done, notes.filter(Boolean).join("; ")),
  );
}
