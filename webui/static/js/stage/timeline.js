// Tinker's timeline: who held which job when, on one axis of time. Drag to seek, drag with Shift to zoom.

import { barsOf } from "./bars.js";
import { clamp, h, patch, seconds } from "./dom.js";
import { isAside } from "./shapes.js";
import { waitOf } from "./states.js";

const TICKS = [10, 20, 50, 100, 200, 500, 1e3, 2e3, 5e3, 1e4, 2e4, 6e4, 12e4, 3e5, 6e5, 18e5];
const LETTER = 7.6, // pixels, as the next
  PIN = 25;
const MOST_LETTERS = 10; // of a lane's name

export class Timeline {
  constructor(root, stage) {
    Object.assign(this, { root, stage });
  }

  load() {
    const { scenes, player } = this.stage;
    this.domain = this.whole = [0, Math.max(player.story.end * 1.04, 1000)];
    this.bars = scenes.map((scene) => barsOf(scene.story, scene.run));
  }

  /** Let the pointer move the player. */
  listen(player) {
    const { root } = this;
    let from = null;
    const instant = ({ clientX }) => {
      const { left, width } = root.querySelector(".axis").getBoundingClientRect();
      return Math.round(this.domain[0] + clamp((clientX - left) / width) * (this.domain[1] - this.domain[0]));
    };
    root.addEventListener("pointerdown", (event) => {
      if (event.target.closest("[data-step]")) return;
      root.setPointerCapture(event.pointerId);
      from = { at: instant(event), zooms: event.shiftKey };
      if (!from.zooms) player.seek(from.at);
    });
    root.addEventListener("pointermove", (event) => from && !from.zooms && player.seek(instant(event)));
    root.addEventListener("lostpointercapture", () => (from = null));
    root.addEventListener("pointerup", (event) => {
      if (!from?.zooms) return;
      const span = [from.at, instant(event)].sort((a, b) => a - b);
      this.domain = span[1] - span[0] > this.whole[1] / 200 ? span : this.whole;
      player.onChange();
    });
  }

  part(at) {
    return clamp((at - this.domain[0]) / (this.domain[1] - this.domain[0]));
  }

  /** Describe something that lasts, as far as it can be seen; with its words if they fit. */
  span(look, from, to, words = "", more = {}) {
    const [left, right] = [this.part(from), this.part(Math.min(to, this.seen))];
    if (from > Math.min(this.seen, this.domain[1]) || to < this.domain[0]) return null;
    return h(
      "i",
      { class: look, "--from": left, "--to": right, ...more },
      (right - left) * this.width > words.length * LETTER + 8 && words,
    );
  }

  draw(isVeiled) {
    const { root, stage } = this,
      { story, now, position } = stage.player;
    if (!root.clientWidth) return;
    const names = [
        ...story.workers,
        story.plan.receiver.replace("the ", ""),
        story.plan.wait ? "wait" : "",
        story.plan.outages.length ? "outage" : "",
      ],
      left = Math.min(MOST_LETTERS, Math.max(...names.map((name) => name.length))) * (LETTER + 1) + 10,
      lane = (name, ...parts) =>
        h(".lane", h("b", name.length > MOST_LETTERS ? `${name.slice(0, MOST_LETTERS - 1)}…` : name), h("", parts));
    Object.assign(this, { width: root.clientWidth - left - 16, seen: isVeiled ? now : Infinity });
    root.style.setProperty("--names", `${left}px`);
    patch(
      root,
      h(".pins", this.pins(isVeiled)),
      h(
        ".lanes",
        story.plan.outages.length > 0 &&
          lane(
            "outage",
            story.plan.outages.map(([from, to]) => this.span("held dead", from, to ?? Infinity, "down")),
          ),
        stage.scenes.map((scene, side) => {
          const reached = scene.positionAt(position, now);
          return [
            scene.label && h("small", scene.label),
            story.workers.map((name) =>
              lane(
                name,
                this.polls(scene, name),
                this.bars[side].filter((bar) => bar.worker === name).map((bar) => this.bar(bar, reached, isVeiled)),
              ),
            ),
            story.plan.wait > 0 && lane("wait", this.waits(scene)),
            story.plan.receiver && lane(story.plan.receiver.replace("the ", ""), this.effects(scene)),
          ];
        }),
        h(
          ".over",
          isVeiled && h(".veil", { "--from": this.part(now) }, (1 - this.part(now)) * this.width > 220 && "Hidden until you get there"),
          h("i.playhead", { "--from": this.part(now) }),
        ),
      ),
      h(".axis", this.ticks()),
    );
  }

  ticks() {
    const [from, to] = this.domain,
      step = TICKS.find((tick) => tick > (to - from) / Math.min(13, this.width / 58)) ?? 36e5,
      first = Math.ceil(from / step);
    return Array.from({ length: Math.floor(to / step) - first + 1 }, (_, number) => (first + number) * step).map((at) =>
      h("small", { "--from": this.part(at) }, seconds(at, 2)),
    );
  }

  polls({ story, run }, name) {
    const runs = story.steps.flatMap(({ at, runs }) => (runs[run]?.moves ?? []).map((move) => ({ ...move, at }))),
      gap = (every) => `${Math.max(4, (every / (this.domain[1] - this.domain[0])) * this.width)}px`;
    return runs
      .filter(({ kind, worker }) => kind === "empty" && worker === name)
      .map(({ at, until, every }) => this.span("polls", at, until, "", { "--gap": gap(every) }));
  }

  /** One attempt. While it's open it doesn't show what its worker will report. */
  bar(bar, position, isVeiled) {
    const { plan } = this.stage.player.story,
      how = bar.endStep < position || (bar.step >= position && !isVeiled) ? bar.how : "open",
      end = bar.end ?? this.whole[1],
      good = Math.min(end, bar.expired ?? Infinity),
      row = { "--row": bar.row, "--rows": bar.rows },
      mark = (look, at) => this.span(look, at, at, "", row);
    if (isVeiled && bar.step >= position) return null;
    return [
      this.span(
        `held ${{ ok: "ok", failed: "wait", broken: "dead" }[how] ?? "run"}`,
        bar.from,
        good,
        bar.rows > 1 ? "" : plan.tokens ? bar.token : bar.job,
        row,
      ),
      bar.crashed === undefined &&
        end > good &&
        good < this.seen &&
        this.span("held ghost", good, end, bar.rows > 1 ? "" : "zombie", row),
      bar.cold.map(([from, to]) => this.span("cold", from, Math.min(to, end), "", row)),
      bar.renewed.map((at) => mark("renewed", at)),
      bar.crashed !== undefined && mark("crashed", bar.crashed),
      how === "refused" && mark("refused", end),
    ];
  }

  /** How long each followed job waits for its first hand-out. */
  waits({ states, story }) {
    const jobs = story.plan.follow.map((id) => states.at(-1).jobs[id]).filter(Boolean);
    return jobs.map((job) => {
      const wait = Math.min(waitOf(job, this.whole[1]), this.seen - job.ready);
      return this.span("waiting", job.ready, job.ready + wait, "", { "--height": wait / story.plan.wait });
    });
  }

  effects({ states, story }) {
    const effects = states.at(-1).effects.filter(({ job }) => !isAside(story.plan, job));
    return effects.map(({ at, again, type, worker }) =>
      this.span(again ? "effect dead" : "effect ink", at, at, "", { title: `${type}, from ${worker}` }),
    );
  }

  /** Buttons for the moments worth finding again: the captions, or else the steps that the server has marked. */
  pins(isVeiled) {
    const { story, position } = this.stage.player,
      all = story.told
        ? story.told.moments.slice(1, -1).map((moment, index) => ({ ...moment, number: index + 1 }))
        : story.steps.map(({ at, runs }, step) => ({ at, position: step + 1, claim: runs.find((beat) => beat?.mark)?.mark })),
      pins = [];
    for (const pin of all.filter(({ at, claim }) => claim && at >= this.domain[0] && at <= this.domain[1])) {
      const [x, least] = [this.part(pin.at) * this.width, (pins.at(-1)?.x ?? -Infinity) + PIN];
      if (!(isVeiled && pin.position > position) && (pin.number || x > least - PIN / 2)) pins.push({ ...pin, x: Math.max(x, least) });
    }
    pins.reduceRight((limit, pin) => (pin.x = Math.min(pin.x, limit)) - PIN, this.width);
    return pins.map(({ x, at, claim, number, position }) => {
      const title = `${claim.replace(/\.$/, "")}, ${seconds(at)}`;
      const label = number ? `${number}. ${title}` : title; // a voice command names what it sees
      return h(
        "button",
        { type: "button", "--from": x / this.width, "data-step": position - 1, "data-at": at, title, "aria-label": label },
        number ?? "•",
      );
    });
  }
}
