// The jobs: one chip each, always in one place, and the token that comes with a lease.

import { colour, mix } from "./pen.js";
import { drop, easeInOut, lagOf, phase } from "./motion.js";
import { iconOf } from "./backdrop.js";

const MOVERS = new Set(["submit", "due", "age", "lease", "rest", "done", "dead", "redrive", "cancel", "release"]);
const MOST_PIPS = 5;

export function drawChips(frame) {
  const { beat, moving, places } = frame,
    movers = new Map();
  if (moving)
    beat?.moves.forEach((move, number) => {
      if (MOVERS.has(move.kind)) movers.set(move.job, { ...move, number });
    });
  const chips = [];
  for (const id of Object.keys({ ...frame.before.jobs, ...frame.after.jobs })) {
    const from = frame.layoutBefore.chips[id],
      to = frame.layout.chips[id],
      mover = movers.get(id);
    if (!from && !to) continue;
    const chip = placed(frame, id, from, to, mover);
    if (chip) chips.push(chip);
  }
  chips.sort((a, b) => a.z - b.z);
  chips.forEach((chip, number) => drawChip(frame, chip, number, movers.has(chip.id)));
  if (frame.isStill && moving) chips.forEach((chip) => outline(frame, chip, places.chip));
}

/** Return where a chip is in this frame; null where it has not come out of the producer yet. */
function placed(frame, id, from, to, mover) {
  const { timing, elapsed, places, moving, isPlain, isStill, progress } = frame;
  const [px, py] = places.producer,
    start = from ?? { x: px, y: py, look: "ready", z: 0 },
    end = to ?? { ...start, hidden: true };
  if (!moving || isStill) return to ? chase(frame, { id, ...end, from: start, to: end, part: 1 }) : null;
  if (mover && !isPlain) {
    const lag = timing.lag ? lagOf(mover.number) : 0,
      part = phase(elapsed, timing.cause + lag, timing.move);
    if (mover.kind === "submit" && elapsed < timing.cause + lag) return null;
    const dies = timing.kind === "dead",
      across = easeInOut(part),
      down = dies ? drop(part) : across;
    const high = places.upright
      ? 0
      : Math.min(64, Math.hypot(end.x - start.x, end.y - start.y) * 0.16) * (timing.kind === "due" ? 0.2 : 1);
    const x = mix(start.x, end.x, across),
      y = mix(start.y, end.y, down) - high * 4 * down * (1 - down);
    return {
      id,
      ...end,
      x,
      y,
      from: start,
      to: end,
      part: phase(part, 0.6, 0.4),
      z: part > 0 && part < 1 ? 500 : end.z,
      hidden: end.hidden && part === 1,
    };
  }
  if (!from && !isPlain) return null;
  // Neighbours close up while the chip moves.
  const part = easeInOut(
    isPlain ? progress : phase(elapsed, timing.cause + timing.move * 0.45, timing.move * 0.55 + timing.settle),
  );
  return { id, ...end, x: mix(start.x, end.x, part), y: mix(start.y, end.y, part), from: start, to: end, part };
}

/** At high speed chips run after their places instead of stopping time for each move. */
function chase(frame, chip) {
  const { memory, follow, places } = frame,
    last = memory.get(chip.id) ?? { x: places.producer[0], y: places.producer[1] };
  if (follow < 1) {
    chip.x = mix(last.x, chip.x, follow);
    chip.y = mix(last.y, chip.y, follow);
  }
  memory.set(chip.id, { x: chip.x, y: chip.y });
  return chip;
}

function drawChip(frame, chip, place, isMover) {
  const { places, timing, elapsed, story } = frame,
    { width, height, font } = places.chip,
    { id, from, to, part } = chip;
  const job = frame.after.jobs[id] ?? frame.before.jobs[id],
    seen = frame.moving && elapsed < timing.cause + timing.move ? (frame.before.jobs[id] ?? job) : job;
  const border = colour(from.look, to.look, part),
    fill = colour(`${from.look}-bg`, `${to.look}-bg`, part);
  const key = `job-${id}`;
  const group = frame.draw(key, "g", {
    transform: `translate(${chip.x.toFixed(1)} ${chip.y.toFixed(1)})`,
    role: "button",
    tabindex: chip.hidden ? -1 : 0,
    "data-job": id,
    "data-state": job.state,
    "aria-label": `${id}, ${job.type}${job.tenant && ` for ${job.tenant}`}, ${job.state}`,
    visibility: chip.hidden ? "hidden" : null,
    opacity: chip.struck ? 0.7 : 1,
  });
  if (group.parentNode.children[place] !== group)
    group.parentNode.insertBefore(group, group.parentNode.children[place] ?? null);
  const draw = (part_, tag, attributes, text) => frame.draw(`${key}-${part_}`, tag, attributes, text, group);
  draw("box", "path", {
    d: outlineOf(width, height, job.band),
    fill,
    stroke: border,
    "stroke-width": 1.6,
    "stroke-linejoin": "round",
  });
  const small = height < 30,
    tenant = job.tenant.slice(0, 5),
    isTight = small && tenant,
    left = -width / 2 + (places.big ? 12 : 8),
    scale = places.big ? 1.25 : small || width < 60 ? 0.8 : 1;
  if (width > 60 && !isTight)
    draw("icon", "path", {
      d: iconOf(job.type),
      transform: `translate(${left + (job.band === "H" ? 3 : 0)} ${-8 * scale}) scale(${scale})`,
      fill: "none",
      stroke: border,
      "stroke-width": 1.5,
      "stroke-linejoin": "round",
    });
  const x = width > 60 && !isTight ? left + 22 * scale + (places.big ? 2 : 3) : -width / 2 + 8,
    hasPips = !small && height > 30;
  draw(
    "id",
    "text",
    { x, y: hasPips ? (places.big ? 1 : -1) : 5, class: "code", "font-size": font },
    isTight ? `${id} ${tenant}` : id,
  );
  // Where several customers share a queue, whose job it is matters more than how often it was tried.
  if (hasPips && tenant)
    draw("tenant", "text", { x, y: places.big ? 17 : 12, class: "tiny strong", fill: border }, tenant);
  else if (hasPips) drawPips(draw, x, places.big ? 14 : 10, seen, story.attempts, places.big, border, fill);
  draw(
    "order",
    "text",
    {
      x: width / 2 - 6,
      y: small ? 5 : -height / 2 + 13,
      "text-anchor": "end",
      class: "tiny",
      fill: border,
      opacity: places.banded && !isTight && to.look === "ready" && chip.order !== undefined ? 1 : 0,
    },
    (chip.order ?? 0) + 1,
  );
  const leaves =
    isMover &&
    ["done", "fail", "expire", "dead", "release"].includes(timing.kind) &&
    elapsed > (timing.kind === "done" || timing.kind === "fail" ? 0 : timing.cause);
  const arrives = isMover && timing.kind === "lease" && elapsed < timing.cause;
  const token = isMover && timing.kind === "lease" ? job.token : seen.token;
  if (token && !leaves && !arrives && !chip.hidden && !places.crowded)
    drawToken(
      frame,
      `${key}-token`,
      [chip.x, chip.y + (places.upright ? -height / 2 - 10 : height / 2 + 11)],
      token,
      "run",
    );
}

// Of a chip's outline, in pixels.
const CORNER = 8; // the radius of the two on the right
const LEFT_CORNER = 9; // the same on the left, for a normal job
const POINT = 8; // the length of a high job's point

/** Return a chip's outline: high jobs point forward, low ones are round at the end, so that no colour is needed. */
function outlineOf(width, height, band) {
  const x = width / 2,
    y = height / 2;
  const right = `H${x - CORNER}q${CORNER} 0 ${CORNER} ${CORNER}V${y - CORNER}q0 ${CORNER} ${-CORNER} ${CORNER}`;
  if (band === "H") return `M${-x + POINT} ${-y}${right}H${-x + POINT}L${-x} 0z`;
  const round = band === "L" ? y : LEFT_CORNER;
  const bend = `a${round} ${round} 0 0 1`;
  return `M${-x + round} ${-y}${right}H${-x + round}${bend} ${-round} ${-round}V${-y + round}${bend} ${round} ${-round}z`;
}

/** Attempts as dots: filled ones are used, hollow ones are left. */
function drawPips(draw, x, y, job, most, big, border, fill) {
  const count = most > MOST_PIPS ? Math.min(job.attempts, MOST_PIPS) : most;
  for (let number = 0; number < count; number += 1) {
    draw(`pip${number}`, "circle", {
      cx: x + 4 + number * (big ? 11 : 8),
      cy: y - 1,
      r: big ? 3.6 : 2.8,
      fill: number < job.attempts ? border : fill,
      stroke: border,
      "stroke-width": 1.3,
    });
  }
  draw("new", "text", { x, y: y + 3, class: "tiny", fill: border, opacity: count ? 0 : 1 }, "new");
}

/** Draw a token as a luggage label. */
export function drawToken(frame, key, [x, y], token, look, opacity = 1, layer = null) {
  const width = token.length * 8 + 18;
  const group = frame.draw(
    key,
    "g",
    { transform: `translate(${x.toFixed(1)} ${y.toFixed(1)})`, opacity },
    undefined,
    layer,
  );
  frame.draw(
    `${key}-label`,
    "path",
    {
      d: `M${-width / 2 + 5} -10H${width / 2 - 3}q3 0 3 3V7q0 3-3 3H${-width / 2 + 5}l-6-6v-8z`,
      fill: colour("surface"),
      stroke: colour(look),
      "stroke-width": 1.5,
    },
    undefined,
    group,
  );
  frame.draw(`${key}-hole`, "circle", { cx: -width / 2 + 5, cy: 0, r: 2, fill: colour(look) }, undefined, group);
  frame.draw(
    `${key}-text`,
    "text",
    { x: 4, y: 4.5, "text-anchor": "middle", class: "code tiny", fill: colour(look) },
    token,
    group,
  );
}

/** Draw a job as a worker still sees it, after the queue has taken it away. */
export function drawGhost(frame, key, [x, y], id, opacity = 1) {
  const { width, height, font } = frame.places.chip,
    job = frame.before.jobs[id] ?? frame.after.jobs[id];
  const group = frame.draw(key, "g", { transform: `translate(${x} ${y})`, opacity });
  frame.draw(
    `${key}-box`,
    "rect",
    {
      x: -width / 2,
      y: -height / 2,
      width,
      height,
      rx: 9,
      fill: "none",
      stroke: colour("ghost"),
      "stroke-width": 1.8,
      "stroke-dasharray": "6 4",
    },
    undefined,
    group,
  );
  if (width > 60)
    frame.draw(
      `${key}-icon`,
      "path",
      {
        d: iconOf(job?.type),
        transform: `translate(${-width / 2 + 9} -8)`,
        fill: "none",
        stroke: colour("ghost"),
        "stroke-width": 1.5,
        opacity: 0.8,
      },
      undefined,
      group,
    );
  frame.draw(
    `${key}-id`,
    "text",
    { x: width > 60 ? -width / 2 + 33 : -width / 2 + 8, y: 6, class: "code", "font-size": font, fill: colour("ghost") },
    id,
    group,
  );
}

/** With reduced motion nothing travels: the old place is dashed, the new one framed. */
function outline(frame, { id, from, to }, { width, height }) {
  if (Math.hypot(from.x - to.x, from.y - to.y) < 4) return;
  for (const [name, place, dash] of [
    ["old", from, "4 4"],
    ["new", to, null],
  ]) {
    frame.draw(
      `${name}-${id}`,
      "rect",
      {
        x: place.x - width / 2 - 4,
        y: place.y - height / 2 - 4,
        width: width + 8,
        height: height + 8,
        rx: 12,
        fill: "none",
        stroke: colour("ink"),
        "stroke-width": 2,
        "stroke-dasharray": dash,
      },
      undefined,
      "above",
    );
  }
}
