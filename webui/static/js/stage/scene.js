// One queue's picture. It depends on the position and the instant alone: Next, Back and a reload draw the same.

import { h, most, patch } from "./dom.js";
import { isDown, outside } from "./outside.js";
import { inRow, pending, trays } from "./queue.js";
import { HUES, count, isFollowed } from "./shapes.js";
import { jobsIn, statesOf } from "./states.js";
import { hueOf, lanesOf, workerRow } from "./workers.js";

const GLIDE = { duration: 420, easing: "cubic-bezier(.3, .1, .2, 1)" };
const FEW = 2,
  LONG_LINE = 7;

/** Return the most that each part of some scenes ever holds. They share these scales, and keep them all through the run. */
export function scaleOf(scenes) {
  const { plan, workers } = scenes[0].story,
    states = [...new Set(scenes.flatMap((scene) => scene.states))],
    over = (measure) => most(states.map(measure)),
    sizes = (lists) => ({
      all: most(lists.map((jobs) => jobs.length)),
      followed: most(lists.map((jobs) => jobs.filter((job) => isFollowed({ plan }, job)).length)),
      costs: most(lists.map((jobs) => jobs.reduce((sum, job) => sum + job.cost, 0))),
    }),
    lanes = (state, name) => lanesOf(state, state.workers[name], state.workers[name].said),
    perWorker = (measure) => Object.fromEntries(workers.map((name) => [name, over((state) => measure(lanes(state, name)))])),
    leaseLeft = ({ asked, until, renewals }) => (renewals?.length ? (until - renewals.at(-1)) / asked : 1),
    rests = plan.subject === "retries" && plan.follow.length === 1 && over((state) => state.jobs[plan.follow[0]]?.rests.length ?? 0),
    jobs = over((state) => state.submits),
    backoffs = rests > 2 ? rests : 0,
    // Tenants, bands and growing backoffs need the long line, even while it has few jobs.
    hasFewJobs = jobs <= FEW && !plan.tag && !backoffs,
    isFew = hasFewJobs && workers.length <= FEW,
    inLine = (state) => [...jobsIn(state, "ready"), ...(isFew ? jobsIn(state, "waiting") : [])],
    scale = {
      jobs,
      hasFewJobs,
      isFew,
      isLong: plan.rows.length > 1 || jobs >= LONG_LINE,
      line: sizes(states.map(inLine).flatMap((all) => plan.rows.map((row) => all.filter((job) => inRow(row, job))))),
      pile: over((state) => jobsIn(state, "waiting").length),
      lanes: perWorker((all) => all.length),
      lease: Math.max(
        1,
        over((state) => most(jobsIn(state, "running").map(leaseLeft))),
      ),
      peak: over((state) => state.peak),
      backoffs,
    };
  for (const name of ["succeeded", "dead", "cancelled"]) scale[name] = sizes(states.map((state) => jobsIn(state, name)));
  return scale;
}

export class Scene {
  /**
   * @param {object} story what the server sent; for a twin, with the twin's steps
   * @param {number} run which of the story's queues this is
   * @param {string} label its name beside another queue
   */
  constructor(story, run, label) {
    Object.assign(this, { story, run, label, states: statesOf(story, run), root: document.createElement("div") });
  }

  /** Return how many of its steps this scene shows. A twin has its own, which follow the story above it. */
  positionAt(position, now) {
    return this.story.isTwin ? this.story.steps.filter((step) => step.after <= position && step.at <= now).length : position;
  }

  /** Return all that the parts of the picture need to know. `about` lists the subjects; with `dims` the rest is dimmed. */
  viewOf({ position, now, about, dims, ...more }) {
    const { plan } = this.story,
      state = this.states[this.positionAt(position, now)],
      names = (word) => Boolean(about?.includes(word)),
      isAbout = (one) => !about || (one.tasks ? [one.name, "workers"] : groupsOf(plan, one)).some(names),
      isLit = (one) => !dims || isAbout(one),
      hasCredit = Boolean(this.states.at(-1).credit);
    return {
      ...more,
      ...{ plan, state, now, dims, names, isAbout, isLit, areLit: (jobs) => !dims || jobs.some(isLit) },
      scale: { ...more.scale, hasCredit },
      looks: this.looksAt(position, now),
      polls: this.pollsAt(this.positionAt(position, now), now),
      isFlawed: this.story.flawed && !this.run,
    };
  }

  /** Return the job that each worker has looked at and is about to take, in a queue that does this in two steps. */
  looksAt(position, now) {
    const { steps, plan } = this.story,
      soon = plan.gap && !this.run ? steps.slice(position).filter(({ at }) => at - plan.gap <= now) : [],
      leases = soon.flatMap(({ at, runs }) => (runs[0]?.moves ?? []).filter(({ kind }) => kind === "lease" && at > now));
    return Object.fromEntries(leases.map(({ worker, job }) => [worker, job]));
  }

  /** Return the workers that get a job later in this same instant. They are between two jobs, not idle. */
  pollsAt(position, now) {
    const moves = this.story.steps.slice(position).flatMap(({ at, runs }) => (at === now && runs[this.run]?.moves) || []);
    return position > (this.story.told?.opening ?? 0) ? moves.filter(({ kind }) => kind === "lease").map(({ worker }) => worker) : [];
  }

  /** Return the hue of a subject as it is now. */
  hueOf(subject, shown) {
    const view = this.viewOf(shown),
      { state, plan } = view,
      job = Object.values(state.jobs).find((one) => groupsOf(plan, one).includes(subject)),
      worker = state.workers[subject === "workers" ? this.story.workers[0] : subject];
    if (worker) return hueOf(view, worker);
    if (job && !["done", "outside"].includes(subject)) return isFollowed(view, job) ? "follow" : HUES[job.state];
    return subject === "done" ? "ok" : subject === "outside" && isDown(view) ? "dead" : "wait";
  }

  /** Draw a moment. With `glides`, each job that has changed its place moves there. */
  draw(shown, glides) {
    const { root } = this,
      view = this.viewOf(shown),
      { state } = view,
      chips = () => [...root.querySelectorAll("[data-job]")],
      before = glides && state !== this.state && new Map(chips().map((one) => [one.dataset.job, one.getBoundingClientRect()])),
      running = jobsIn(state, "running"),
      [broken] = Object.keys(state.broken),
      promise = this.story.lamps.find(({ name }) => name === broken)?.title ?? "A promise";
    // All reads come before all writes, here and below: else each job would cost the browser a layout of its own.
    if (state !== this.state) for (const animation of chips().flatMap((one) => one.getAnimations())) animation.cancel();
    this.state = state;
    patch(
      root,
      h(
        ".knows",
        this.label && h("b.name", this.label),
        broken && !view.plan.isMission ? h("b.alarm", `✕ Broken: ${promise.toLowerCase()}`) : h("p.side", "What the queue knows"),
      ),
      pending(view),
      h(".running-count", count(running.length, "running", "run", view.areLit(running))),
      trays(view),
      h("p.side.happens", "What really happens"),
      h(
        ".workers",
        Object.values(state.workers).map((worker) => workerRow(view, worker)),
      ),
      h(".beyond-workers", outside(view)),
      h("svg.wires", { "aria-hidden": "true" }),
    );
    this.drawWires(view);
    const after = before ? chips().map((one) => [one, one.getBoundingClientRect()]) : [];
    for (const [one, to] of after) glide(one, before.get(one.dataset.job), to);
  }

  /** Draw what joins two rows: a worker's line of sight, and the current token's line to its record. */
  drawWires({ looks }) {
    const { root } = this,
      current = root.querySelector("[data-current]"),
      record = current && root.querySelector(`[data-record="${current.dataset.current}"]`);
    if (!record && !Object.keys(looks).length) return;
    const around = root.getBoundingClientRect(),
      box = (element) => {
        const { x, y, width, height } = element.getBoundingClientRect();
        return { x: x + width / 2 - around.x, y: y + height / 2 - around.y, width, height };
      },
      wires = Object.entries(looks).map(([worker, job]) => {
        const from = box(root.querySelector(`[data-worker="${CSS.escape(worker)}"] svg`)),
          chip = box(root.querySelector(`[data-job="${job}"]`)),
          // The line to a job that is taken ends beside the record's words.
          to = root.querySelector(`[data-record="${job}"]`) ? { ...chip, y: chip.y + Math.sign(from.y - chip.y) * chip.height } : chip,
          length = Math.hypot(to.x - from.x, to.y - from.y),
          angle = (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI,
          tip = length - to.width * 0.7;
        return h(
          "g.sight.ready",
          { transform: `translate(${from.x} ${from.y}) rotate(${angle})` },
          h("path", { d: `M${from.width * 0.6} 0H${tip}` }),
          h("path", { d: `M${tip - 9} -7l9 7-9 7` }),
        );
      });
    if (record) {
      const [from, to] = [box(current), box(record)],
        side = Math.sign(to.y - from.y);
      if (Math.abs(to.x - from.x) < to.width / 2 && Math.abs(to.y - from.y) < 3 * to.height)
        wires.push(h("path.run", { d: `M${from.x} ${from.y + (side * from.height) / 2}V${to.y - (side * to.height) / 2}` }));
    }
    patch(root.lastChild, wires);
  }
}

/** Return the words by which a caption can name a job. */
const groupsOf = (plan, job) =>
  [job.id, job.tenant, job.band, "jobs", plan.follow.includes(job.id) && "followed", job.rests.length > 0 && "retries"].filter(Boolean);

function glide(chip, from, to) {
  if (!from) chip.animate({ opacity: [0, 1], translate: ["-3em", "0"] }, GLIDE);
  else if (Math.hypot(from.x - to.x, from.y - to.y) > 2)
    chip.animate({ translate: [`${from.x - to.x}px ${from.y - to.y}px`, "0"], zIndex: [3, 3] }, GLIDE);
}
