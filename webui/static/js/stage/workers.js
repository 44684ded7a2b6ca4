// A row for each worker. It crosses the wall: the queue's record, a tether or a message, the job in hand, the face.

import { clamp, h, seconds } from "./dom.js";
import { arrow, chip, clickable, deedOf, icon, iconOf, isAside, nounOf, token } from "./shapes.js";
import { doneOf, jobsIn, stateOf } from "./states.js";

const FACES = {
  working: "run",
  frozen: "ghost",
  zombie: "ghost",
  refused: "ghost",
  crashed: "dead",
  failed: "dead",
  looking: "ready",
  polling: "ready",
  reporting: "ok",
};
const DOING = {
  zombie: "is a zombie",
  looking: "polls",
  polling: "polls",
  reporting: "reports",
  crashed: "crashed",
  failed: "failed",
  refused: "is rejected",
};
const SAID = { complete: "“Done.”", done: "“Done.”", lost: "“Done.”", fail: "“Failed.”", renew: "“Still here.”" };
const FATES = {
  waiting: "backs off",
  ready: "is back in line",
  succeeded: "is done",
  dead: "is a dead letter",
  cancelled: "is cancelled",
};
const MOST_BEATS = 4;

/**
 * Return what there is between the queue and a worker: for each job the `record`, the worker's `task`, or both.
 * A `loss` is a record that the queue has taken back, and a `report` ends a record.
 */
export function lanesOf(state, worker, said) {
  const records = jobsIn(state, "running").filter((job) => job.worker === worker.name),
    lanes = [
      ...(said && !["renew", "lost"].includes(said.kind) ? [{ report: said }] : []),
      ...worker.tasks.filter((task) => task.lost).map((task) => ({ task, loss: task.lost })),
      ...records.map((record) => ({ record, task: worker.tasks.find((task) => task.job === record.id && !task.lost) })),
    ];
  return lanes.length ? lanes : [{ loss: worker.loss }];
}

/** Return a worker's last message while it's news: at its instant, and if the caption is about that worker. */
const fresh = (view, worker, message) => (message?.at === view.now && view.isAbout(worker) ? message : null);

export function faceOf(view, worker) {
  const state = stateOf(worker),
    said = fresh(view, worker, worker.said);
  if (state !== "idle") return state;
  if (said?.kind === "refuse" || said?.kind === "fail") return said.kind === "fail" ? "failed" : "refused";
  if (said?.task?.lost && said.task.lost.how !== "ended") return "zombie"; // a flawed queue can end a job under its holder
  if (said?.kind === "done") return "reporting";
  if (view.looks[worker.name]) return "looking";
  if (view.polls.includes(worker.name)) return "polling";
  return !worker.hasBegun && view.plan.starts[worker.name] > view.now ? "starting" : "idle";
}

export const hueOf = (view, worker) => FACES[faceOf(view, worker)] ?? "wait";

export function workerRow(view, worker) {
  const { name } = worker,
    face = faceOf(view, worker),
    said = fresh(view, worker, worker.said),
    lanes = lanesOf(view.state, worker, said),
    task = worker.tasks[0] ?? said?.task,
    isLit = view.isLit(worker),
    progress = task?.work ? doneOf(task, view.now) / task.work : 0;
  return h(
    ".worker",
    { class: hueOf(view, worker), "--lanes": view.scale.lanes[name] },
    h(
      ".lanes",
      lanes.map((one) => lane(view, worker, one, said)),
    ),
    h(
      ".who",
      {
        class: [!isLit && "dim", view.selected === name && "selected"],
        "data-worker": name,
        "data-state": stateOf(worker),
        ...clickable(view, `Worker ${name}, ${stateOf(worker)}`),
      },
      h(
        "svg.face",
        { class: face, viewBox: "0 0 80 80", "aria-hidden": "true" },
        h("circle", { cx: 40, cy: 40, r: 37 }),
        h("circle", { cx: 40, cy: 40, r: 37, pathLength: 1, "stroke-dasharray": `${progress.toFixed(3)} 1` }),
        h("use", { href: `#face-${{ polling: "looking", reporting: "working" }[face] ?? face}` }),
      ),
    ),
    h(
      ".doing",
      { class: !isLit && "dim" },
      h("b", name, h("span", ` ${DOING[face] ?? `is ${face}`}`)),
      view.canAct ? buttons(worker) : h("small", detailOf(view, worker, face, said)),
    ),
    h(".sending", { class: !isLit && "dim" }, sending(view, worker, said)),
  );
}

function detailOf(view, worker, face, said) {
  const [task] = worker.tasks,
    { now, plan } = view,
    isOrphaned = jobsIn(view.state, "running").some((job) => job.worker === worker.name);
  if (face === "looking") return `“${view.looks[worker.name]} is free.”`;
  if (face === "polling") return null;
  if (face === "starting") return `first poll at ${seconds(plan.starts[worker.name], 3)}`;
  if (face === "crashed") return isOrphaned && "the queue doesn't know";
  if (task?.lost) return `thinks it still has ${task.job}`;
  if (task) return task.work >= 1000 && `${seconds(doneOf(task, now))} of ${seconds(task.work)}`;
  if (said?.task?.lost) return `thought it still had ${said.job}`;
  if (worker.said?.kind === "lost" && isOrphaned) return `thinks ${worker.said.job} is done`;
  return face === "idle" && worker.polled !== null && worker.polled <= now && "polls, gets nothing";
}

function buttons({ name, frozen, crashed }) {
  const button = (verb, words, disabled = false) =>
    h("button.action", { type: "button", "data-verb": verb, value: name, "aria-label": `${words} ${name}`, disabled }, words);
  return h(
    ".verbs",
    frozen ? button("thaw", "Wake") : button("freeze", "Freeze", crashed),
    crashed ? button("restart", "Restart") : button("crash", "Crash"),
  );
}

/** The arrow to the outside: work that takes effect, or a call to the service that the job needs. */
function sending(view, worker, said) {
  const { plan, state } = view,
    sent = fresh(view, worker, worker.sent),
    isServed = (id) => plan.served.includes(state.jobs[id]?.type);
  if (plan.receiver && sent && isAside(plan, sent.job)) return null; // the receiver doesn't count it
  if (plan.receiver) return sent && arrow(sent.again ? "dead" : "ink", deedOf(view, sent) + (sent.again ? " again" : ""));
  if (!plan.service) return null;
  if (sent && isServed(sent.job)) return arrow("ok", "gets through");
  if (said?.kind === "fail" && isServed(said.job)) return arrow("dead cut", "no response");
  return stateOf(worker) === "working" && isServed(worker.tasks[0].job) && arrow("wait dotted", `calls ${plan.service}`);
}

function lane(view, worker, { record, task, loss, report }, said) {
  const held = task ?? report?.task,
    job = view.state.jobs[record?.id ?? loss?.job ?? report?.job],
    message = report ?? (record && said?.job === record.id ? said : null),
    isLit = view.isLit(worker),
    tether = record ? (task ? "taut" : "hanging") : task && "snapped";
  return h(
    ".lane",
    { class: [report && isChecked(view, report) && "tall", !(isLit || (record && view.isLit(job))) && "dim"] },
    record ? recordOf(view, worker, record, message) : report ? verdict(view, worker, report) : lossOf(view, worker, loss),
    h(
      ".link",
      h("i.tether", { class: [tether, message?.kind === "renew" && "beating"] }),
      message?.kind === "renew" ? h("b.heart.run", icon("heart"), h("small", SAID.renew)) : message && messageOf(message),
    ),
    h(
      ".hand",
      { class: !isLit && "dim" },
      held && job
        ? h("i.chip", { class: held.lost ? "ghost stale" : "run" }, iconOf(view, job))
        : tether === "hanging" && h("i.chip.stale.dropped"),
      held && view.plan.tokens && token(held.token, held.lost ? "ghost stale" : "run"),
    ),
  );
}

function messageOf({ kind, asked, task }) {
  const words = SAID[asked ?? kind];
  return kind === "lost" ? arrow("ink back cut", [words, h("b", " lost")]) : arrow(`${task?.lost ? "ghost" : "ink"} back`, words);
}

/** What the queue knows of a running job. The bar's box is the lease that was asked for. */
function recordOf(view, { name }, job, message) {
  const { plan, now, scale } = view,
    left = job.until - now,
    beats = job.renewals ?? [],
    gained = message?.kind === "renew" ? job.gain : 0,
    part = (millis) => clamp(millis / job.asked, 0, scale.lease);
  return h(
    ".record.run",
    { key: "record", class: (left < 0 || (left === 0 && view.state.damage?.includes(job.id))) && "overdue", "data-record": job.id },
    chip(view, job, { isLit: view.isLit(job) || view.isLit(view.state.workers[name]) }),
    h(
      "b",
      h("span.in-full", `${name} has ${nounOf(view, job)} ${job.id}`),
      h("span.in-short", `${name} has it`),
      plan.tokens && token(job.token, "run"),
    ),
    plan.leases && [
      h(
        ".lease",
        { "--scale": scale.lease, "--left": part(left), "--gained": part(Math.min(gained, left)) },
        h("i.left"),
        gained > 0 && h("i.gained"),
        left > job.asked && h("i.beyond"),
      ),
      h("small.ends", h("span", "lease "), left > 0 ? `expires in ${seconds(left)}` : left < 0 ? `expired ${seconds(-left)} ago` : "expires now"),
      beats.length > 0 &&
        h(
          "small.beats",
          "renewed at",
          beats.slice(-MOST_BEATS).map((at) => h("span", icon("heart"), seconds(at))),
        ),
    ],
  );
}

function fateOf(view, id, name) {
  const job = view.state.jobs[id];
  return `${id} ${job?.worker ? (job.worker === name ? "runs again" : `went to ${job.worker}`) : (FATES[job?.state] ?? "is gone")}`;
}

const lossWords = (name, { how, at }) => `${name}'s lease ${how}${how === "expired" ? ` at ${seconds(at)}` : ""}`;

function lossOf(view, { name }, loss) {
  if (!loss) return h(".record.vacant.none", { key: "none" }, view.scale.isFew && h("small", `${name} has no job`));
  return h(".record.vacant.ghost", { key: "loss" }, h("b", lossWords(name, loss)), h("small", fateOf(view, loss.job, name)));
}

/** Whether a report's token is drawn beside the current one. A flawed queue's acceptance proves no check. */
function isChecked({ plan, isFlawed }, { kind, job, isWrong }) {
  if (kind === "fail" || !plan.tokens || !plan.check || isAside(plan, job)) return false;
  return isWrong || (plan.check === "always" && (kind === "refuse" || !isFlawed));
}

/** What the queue made of a report. Where tokens are the subject, it holds the one that is shown against the current one. */
function verdict(view, { name }, report) {
  const { kind, job, token: shown, current, task, isWrong } = report,
    isSame = shown === current,
    card = (hue, title, ...more) => h(".record.verdict", { key: `${kind} ${shown}`, class: hue }, h("b", title), more);
  if (kind === "fail") return card("ink", "✕ Failed", h("small", fateOf(view, job, name)));
  if (!view.plan.tokens) return card(kind === "done" ? "ok" : "ink", kind === "done" ? `✓ ${job} is done` : "✕ Rejected");
  const why = !current ? "nobody holds the job" : !isSame ? "not the current token" : task?.lost ? "from a zombie" : "too late",
    side = (label, tag) => h("span", h("small", label), tag);
  return card(
    kind === "refuse" ? "ink" : isWrong ? "dead" : "ok",
    kind === "refuse" ? `✕ Rejected: ${why}` : isWrong ? `Accepted, although ${why}` : `✓ Accepted: ${job} is done`,
    isChecked(view, report) && isWrong && !isSame
      ? h("small.unchecked", "the queue never compared the tokens")
      : task?.lost && h("small.earlier", lossWords(name, task.lost)),
    isChecked(view, report) &&
      h(
        ".check",
        side("current", current ? h("code.token.run", { "data-current": job }, current) : token("none", "wait stale")),
        h("b", isSame ? "=" : "≠"),
        side(`${name}'s token`, token(shown, task?.lost || !isSame ? "ghost stale" : "run")),
      ),
  );
}
