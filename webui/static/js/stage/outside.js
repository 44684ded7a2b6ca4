// What lies beyond the workers: the customer who receives their work, or the service that it needs.

import { capital, h, plural, seconds } from "./dom.js";
import { icon, iconOf, isAside, nounOf } from "./shapes.js";

const MOST_EFFECTS = 4;

export const isDown = ({ plan, now }) => plan.outages.some(([from, to]) => from <= now && now < (to ?? Infinity));

export function outside(view) {
  const { receiver, service } = view.plan;
  if (!receiver && !service) return null;
  return h(
    ".outside",
    { class: [service && isDown(view) ? "dead" : "ink", !view.names("outside") && view.dims && "dim"] },
    service ? serviceOf(view) : receiverOf(view),
  );
}

function receiverOf(view) {
  const { plan, state } = view,
    effects = state.effects.filter(({ job }) => !isAside(plan, job)),
    types = new Set((effects.length ? effects : Object.values(state.jobs).slice(0, 1)).map(({ type }) => type)),
    noun = types.size === 1 ? nounOf(view, { type: [...types][0] }) : "result";
  return [
    icon(plan.receiver.includes("bank") ? "bank" : "person"),
    h("b", capital(plan.receiver)),
    h("p.count", h("b", effects.length), ` ${plural(effects.length, noun)}`),
    h(
      ".received",
      effects.slice(-MOST_EFFECTS).map((effect) =>
        h(
          "",
          { key: `${effect.job} ${effect.worker} ${effect.at}`, class: effect.again ? "dead" : "ink" },
          h("i.chip", iconOf(view, effect)),
          h("small", h("b", `${effect.job}${effect.again ? " again" : ""}`), `${effect.worker}, at ${seconds(effect.at)}`),
        ),
      ),
    ),
  ];
}

function serviceOf(view) {
  const { plan, state, scale } = view,
    through = state.effects.filter(({ type }) => plan.served.includes(type)).length,
    tally = (number, words) => h("small", h("b", number), ` ${words}`);
  return [
    icon(plan.service.includes("bank") ? "bank" : "server"),
    h("b", capital(plan.service), " ", h("span", isDown(view) ? "is down" : "is up")),
    h(".tallies", tally(state.failures, "failed"), tally(through, "got through")),
    scale.peak > 1 && state.peak > 0 && h("small.peak", "most retries at once: ", h("b", state.peak)),
  ];
}
