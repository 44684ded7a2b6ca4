// The small parts of a picture. Each takes `view`: the plan, the state, the instant, and what is lit.

import { h, seconds } from "./dom.js";
import { stateWordOf } from "./states.js";

export const HUES = { waiting: "wait", ready: "ready", running: "run", succeeded: "ok", dead: "dead", cancelled: "wait" };
const FEW_JOBS = 6;

export const icon = (name) => h("svg", { "aria-hidden": "true" }, h("use", { href: `#icon-${name}` }));
export const token = (text, hue) => h("code.token", { class: hue }, text);
export const arrow = (look, words) => h("i.arrow", { key: look, class: look }, words && h("small", words));
export const count = (number, word, hue, isLit) => h("p.count", { class: [hue, !isLit && "dim"] }, h("b", number), ` ${word}`);

const typeOf = ({ plan }, job) => plan.types[job.type] ?? ["job", job.type, "does the work"];
export const nounOf = (view, job) => typeOf(view, job)[1];
export const deedOf = (view, job) => typeOf(view, job)[2];
export const iconOf = (view, job) => icon(view.plan.poison.includes(job.id) ? "broken" : typeOf(view, job)[0]);

/** Whether a job has the pink mark. In a story about retries, one that has failed is a retry like any other. */
export const isFollowed = ({ plan }, job) =>
  plan.followAs ? plan.follow.includes(job.id) && !(plan.subject === "retries" && job.rests.length) : job.tenant === plan.pink;

/** Whether a job is beside the point of a story about leases or effects. */
export const isAside = ({ follow, subject }, id) =>
  follow.length > 0 && ["leases", "effects"].includes(subject) && !follow.includes(id);

/** What takes a click. It's a control for the keyboard only while the reader tinkers. */
export const clickable = (view, label) => (view.isTinkering ? { role: "button", tabindex: 0, "aria-label": label } : {});

/** Return the word on a job that tells it from the others. */
function tagOf(view, job) {
  const { plan } = view;
  if (view.showsIds) return job.id;
  if (plan.tag === "tenant") return (job.tenant || "none").slice(0, 5);
  if (plan.rows[0].band) return job.band;
  if (job.deadline !== undefined) return `by ${seconds(job.deadline)}`;
  if (isFollowed(view, job)) return plan.followAs;
  return (plan.tag && { H: "high", L: "low" }[job.band]) || (view.scale.jobs <= FEW_JOBS && view.scale.jobs > 1 && job.id);
}

/** Draw a job as the queue knows it, with its attempts so far. There is one for each job, and it glides from place to place. */
export function chip(view, job, { isLit = view.isLit(job), ...more } = {}) {
  const isPending = ["waiting", "ready"].includes(job.state),
    isRetry = job.attempts + isPending > 1,
    tag = tagOf(view, job),
    cap = isFollowed(view, job) ? "followed" : view.plan.rows[0].band ? `of-${job.band}` : isPending && isRetry && "retry";
  return h(
    ".job",
    {
      key: job.id,
      class: [HUES[job.state], cap, !isLit && "dim", view.state.damage?.includes(job.id) && "damaged"],
      "data-job": job.id,
      "data-state": job.state,
      "--cost": job.cost,
      ...clickable(view, `${nounOf(view, job)} ${job.id}, ${stateWordOf(job)}`),
      ...more,
    },
    h(
      "i.chip",
      iconOf(view, job),
      view.plan.costs && job.cost > 1 && h("small", `${nounOf(view, job)}, cost ${job.cost}`),
      isRetry && job.state !== "succeeded" && h("sup", job.attempts),
    ),
    tag && h("small.tag", { class: [tag.length > 1 && "word", tag.length > 3 && "long", tag === job.id && "id"] }, tag),
    tag === job.tenant && h("small.tag.initial", tag[0]),
  );
}
