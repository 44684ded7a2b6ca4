// Draws SVG from one function call each frame: an element for each key, and only what has changed is written.

const NS = "http://www.w3.org/2000/svg";
const QUIET = /small|heading/; // classes of text that is a label, where it has no hue of its own

export class Pen {
  constructor(root) {
    this.root = root;
    this.elements = new Map();
    this.frame = 0;
  }

  /** Draw an element, or change the one of this key. It stays as long as each frame draws it again. */
  draw(key, tag, parent, attributes, text) {
    let known = this.elements.get(key);
    if (!known) {
      known = { element: document.createElementNS(NS, tag), written: {}, shown: true };
      (parent ?? this.root).append(known.element);
      this.elements.set(key, known);
    }
    known.frame = this.frame;
    if (tag === "text" && attributes.fill === undefined && QUIET.test(attributes.class))
      attributes.fill = "var(--ink-2)";
    if (!known.shown) {
      known.shown = true;
      known.element.removeAttribute("display");
    }
    for (const name in attributes) {
      const value = attributes[name];
      const written = typeof value === "number" ? Math.round(value * 100) / 100 : value;
      if (known.written[name] === written) continue;
      known.written[name] = written;
      if (written === null || written === undefined) known.element.removeAttribute(name);
      else known.element.setAttribute(name, written);
    }
    if (text !== undefined && known.text !== text) {
      known.text = text;
      known.element.textContent = text;
    }
    return known.element;
  }

  /** Draw the hatching of what a zombie does, for fills. */
  drawHatching() {
    const definitions = this.draw("definitions", "defs", null, {});
    const pattern = this.draw("hatching", "pattern", definitions, {
      id: "zombie",
      width: 7,
      height: 7,
      patternUnits: "userSpaceOnUse",
      patternTransform: "rotate(45)",
    });
    this.draw("hatching-back", "rect", pattern, { width: 7, height: 7, fill: colour("ghost-bg") });
    this.draw("hatching-line", "path", pattern, { d: "M0 0v7", stroke: colour("ghost"), "stroke-width": 2.5 });
  }

  element(key) {
    return this.elements.get(key)?.element;
  }

  /** Hide what this frame has not drawn. */
  end() {
    for (const known of this.elements.values()) {
      if (known.frame === this.frame || !known.shown) continue;
      known.shown = false;
      known.element.setAttribute("display", "none");
    }
    this.frame += 1;
  }
}

export const clamp = (value, low = 0, high = 1) => Math.min(high, Math.max(low, value));
export const mix = (from, to, part) => from + (to - from) * part;
/** Return a name as short as it can be told from others: w7 for worker-7. */
export const initials = (name) => (name.length < 3 ? name : name[0] + (/\d{0,2}$/.exec(name)?.[0] ?? ""));
export const seconds = (millis, digits = 1) => `${(millis / 1000).toFixed(digits)} s`;

/** Return an arc from 12 o'clock on, clockwise, over a part of the circle. */
export function arc(x, y, radius, part) {
  const shown = clamp(part, 0, 0.9995);
  if (shown < 0.001) return `M${x} ${y - radius}`;
  const angle = shown * 2 * Math.PI;
  const endX = (x + radius * Math.sin(angle)).toFixed(2);
  const endY = (y - radius * Math.cos(angle)).toFixed(2);
  return `M${x} ${y - radius}A${radius} ${radius} 0 ${shown > 0.5 ? 1 : 0} 1 ${endX} ${endY}`;
}

/** Return a colour of the style sheet, or one on the way from one to another. */
export function colour(from, to = from, part = 1) {
  if (from === to || part >= 1) return `var(--${to})`;
  return part <= 0 ? `var(--${from})` : `color-mix(in srgb, var(--${to}) ${Math.round(part * 100)}%, var(--${from}))`;
}
