// What stands on the stage at each position: a fold over the moves that the server sends.
//
// No rule of the queue is applied here. Who gets which job, until when, and in which order the ready jobs go, all
// comes from the queue's own events.

const EMPTY = { jobs: {}, effects: [], failures: 0, peak: 0, endings: 0, submits: 0, broken: {}, line: [], slots: [] };
const REPORTS = ["done", "fail", "refuse", "renew", "lost"];

/** Return the states of one queue: first the empty stage, then one after each step. Given states, add the missing ones. */
export function statesOf({ workers, steps }, run, states = []) {
  if (!states.length) states.push({ ...EMPTY, workers: Object.fromEntries(workers.map((name) => [name, { name, tasks: [] }])) });
  for (const { at, runs } of steps.slice(states.length - 1)) {
    const beat = runs[run],
      next = beat ? structuredClone(states.at(-1)) : states.at(-1);
    states.push(next);
    if (!beat) continue;
    for (const move of beat.moves) {
      const [job, worker] = [next.jobs[move.job], next.workers[move.worker]];
      if (worker && job && REPORTS.includes(move.kind)) hear(worker, job, move, at, beat);
      if (job || move.kind === "submit" || !move.job) MOVES[move.kind]?.(next, { job, worker, move, at });
    }
    for (const [name, sentence] of beat.broken ?? []) next.broken[name] ??= sentence;
    Object.assign(next, { line: beat.line ?? [], slots: beat.slots ?? next.slots, credit: beat.credit ?? next.credit });
    next.damage ??= beat.damage;
  }
  return states;
}

/** Keep a worker's last report, with the token that the queue held against it. */
function hear(worker, job, move, at, beat) {
  const task = taskOf(worker, job.id),
    isWrong = move.kind !== "refuse" && Boolean(beat.broken || (move.kind !== "lost" && task?.lost));
  worker.said = { ...move, at, task: task && { ...task }, current: job.token, isWrong };
}

// A task is a job as a worker sees it. It's `lost` once the queue has taken it away, which the worker doesn't know.
const taskOf = (worker, id) => worker?.tasks.findLast((task) => task.job === id);

/** Stop a worker's clock, and let it run again on its first task unless it's frozen. */
function settle(worker, at) {
  worker.tasks.forEach((task, index) =>
    Object.assign(task, { done: doneOf(task, at), running: index || worker.frozen ? null : at }),
  );
}

function drop(_, { job, worker, at }) {
  if (!worker) return;
  worker.tasks = worker.tasks.filter((task) => task.job !== job.id);
  settle(worker, at);
}

/** Take a job from everybody who works on it. Its record leaves a trace, also if the worker has crashed. */
function lose(state, job, how, at) {
  const holder = state.workers[job.worker];
  if (holder && how !== "ended") holder.loss = { job: job.id, how, at };
  for (const { tasks } of Object.values(state.workers))
    for (const task of tasks) if (task.job === job.id) task.lost ??= { job: job.id, how, at };
}

function wait(_, { job, move, at }) {
  const due = move.until ?? at;
  Object.assign(job, { state: due > at ? "waiting" : "ready", due, worker: null, token: null });
}

const end = (state, job, name, at) =>
  Object.assign(job, { state: name, worker: null, token: null, ended: at, ending: state.endings++ });

const MOVES = {
  submit(state, { move, at }) {
    const { type, band, tenant = "", cost = 1, deadline } = move,
      job = { id: move.job, type, band, tenant, cost, deadline, attempts: 0, rests: [] };
    state.jobs[job.id] = Object.assign(job, { ready: move.until ?? at, number: state.submits++ });
    wait(state, { job, move, at });
  },
  due: (_, { job }) => (job.state = "ready"),
  age: (_, { job, move }) => (job.band = move.band),
  lease(state, { job, worker, move, at }) {
    const { token, until, attempt, work } = move;
    if (job.state === "running" && job.worker !== move.worker) lose(state, job, "was overwritten", at);
    Object.assign(job, { state: "running", worker: move.worker, token, until, attempts: attempt, renewals: [] });
    Object.assign(job, { asked: until - (move.at ?? at), started: job.started ?? at, band: move.aged ?? job.band });
    state.peak = Math.max(state.peak, jobsIn(state, "running").filter((one) => one.attempts > 1).length);
    if (!worker) return;
    Object.assign(worker, { said: null, sent: null, loss: null, polled: null, hasBegun: true });
    worker.tasks.push({ job: job.id, token, work, done: 0, running: null });
    settle(worker, at);
  },
  renew(_, { job, worker, move, at }) {
    // A flawed queue can renew a lease that is over: the job runs again.
    Object.assign(job, { state: "running", worker: move.worker, token: move.token, gain: move.until - job.until, until: move.until });
    job.renewals?.push(at);
    if (taskOf(worker, job.id)) taskOf(worker, job.id).lost = worker.loss = null;
  },
  empty: (_, { worker, at }) => worker && Object.assign(worker, { polled: at, hasBegun: true }),
  freeze: (_, { worker, at }) => settle(Object.assign(worker, { frozen: true }), at),
  wake: (_, { worker, at }) => settle(Object.assign(worker, { frozen: false }), at),
  crash: (_, { worker }) => Object.assign(worker, { crashed: true, frozen: false, tasks: [], said: null }),
  restart: (_, { worker }) => Object.assign(worker, { crashed: false, tasks: [] }),
  expire: (state, { job, move, at }) => lose(state, job, move.worker ? "expired" : "was forgotten", move.at ?? at),
  rest(state, event) {
    wait(state, event);
    if (event.job.due > event.at) event.job.rests.push(event.job.due - event.at);
  },
  redrive(state, event) {
    Object.assign(event.job, { attempts: event.move.attempt ?? 0, redriven: event.at });
    wait(state, event);
  },
  release(state, event) {
    drop(state, event);
    event.job.attempts -= 1;
    wait(state, event);
  },
  effect(state, { job, worker, move, at }) {
    const effect = { job: job.id, type: job.type, worker: move.worker, at, again: move.times > 1 };
    state.effects.push(effect);
    if (worker) worker.sent = effect;
  },
  done(state, event) {
    const { job, move, at } = event;
    drop(state, event);
    lose(state, job, "ended", at);
    Object.assign(end(state, job, "succeeded", at), { by: [...(job.by ?? []), move.worker] });
  },
  fail(state, event) {
    state.failures += 1;
    drop(state, event);
  },
  lost: drop,
  refuse: drop,
  dead: (state, { job, move, at }) => (end(state, job, "dead", at).reason = move.reason),
  cancel: (state, { job, at }) => end(state, job, "cancelled", at),
  drop(state, { job }) {
    delete state.jobs[job.id];
    state.forgotten = [...(state.forgotten ?? []), job];
  },
};

/** Return what pictures call a job's state, such as "backing off" or "done". */
export function stateWordOf({ state, attempts }) {
  if (state === "waiting") return attempts ? "backing off" : "scheduled";
  return state === "succeeded" ? "done" : state;
}

/** Return the jobs in a state, in submission order; ready ones in the order of hand-out. */
export function jobsIn(state, name) {
  const jobs = Object.values(state.jobs).filter((job) => job.state === name);
  if (name !== "ready") return jobs.sort((a, b) => a.number - b.number);
  const places = new Map(state.line.map((id, place) => [id, place])),
    place = (job) => places.get(job.id) ?? places.size,
    band = (job) => "HNL".indexOf(job.band);
  return jobs.sort((a, b) => place(a) - place(b) || band(a) - band(b) || a.due - b.due || a.number - b.number);
}

/** Return what a worker does, in one word. */
export function stateOf({ crashed, frozen, tasks }) {
  if (crashed || frozen) return crashed ? "crashed" : "frozen";
  return tasks.length ? (tasks[0].lost ? "zombie" : "working") : "idle";
}

/** Return how much of a task is done at an instant, in milliseconds. */
export function doneOf(task, now) {
  const done = task.done + (task.running === null ? 0 : Math.max(0, now - task.running));
  return Math.min(done, task.work ?? done);
}

/** Return how long a job has waited for its first hand-out. */
export const waitOf = (job, now) => Math.max(0, (job.started ?? job.ended ?? now) - job.ready);

/** Return a state as text, for those who can't see the stage; the server's `StageState.words` says the same. */
export function described(state) {
  const list = (name, words = (job) => job.id) => `${jobsIn(state, name).map(words).join(", ") || "none"}.`;
  const pending = [...jobsIn(state, "ready"), ...jobsIn(state, "waiting")].map((job) => `${job.id} ${stateWordOf(job)}`);
  const workers = Object.values(state.workers).map((worker) => {
    const jobs = worker.tasks.map((task) => task.job).join(" and ");
    return `${worker.name} is ${stateOf(worker).replace("zombie", "a zombie")}${jobs && ` with ${jobs}`}.`;
  });
  return [
    `Pending: ${pending.join(", ") || "none"}.`,
    `Running: ${list("running", (job) => `${job.id} on ${job.worker}`)}`,
    ...workers,
    `Dead: ${list("dead")} Done: ${list("succeeded")}`,
    `Work done in the outside world: ${state.effects.length}.`,
  ].join(" ");
}
