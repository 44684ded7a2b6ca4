// Describes elements with `h`, and brings the page in line with `patch`, which writes only what has changed.

const SVG = "http://www.w3.org/2000/svg";
const written = new WeakMap();

export const find = (selector) => document.querySelector(selector);
export const clamp = (value, low = 0, high = 1) => Math.min(high, Math.max(low, value));
export const most = (numbers) => numbers.reduce((a, b) => Math.max(a, b), 0);
export const seconds = (millis, digits = 1) => `${+(millis / 1000).toFixed(digits)}\u00a0s`;
export const capital = (text) => text[0].toUpperCase() + text.slice(1);
export const plural = (count, noun) => `${noun}${count === 1 || noun.endsWith("s") ? "" : "s"}`;

/**
 * Describe an element, such as h("b.count", { title: "pending", "--part": 0.5 }, "3").
 * `class` is a list in which false entries don't count. An element with another `key` is replaced, not changed.
 */
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split("."),
    hasProps = children[0]?.constructor === Object && !children[0].tag,
    { key, ...props } = hasProps ? children.shift() : {};
  props.class = [...classes, props.class].flat().filter(Boolean).join(" ") || null;
  return { tag: tag || "div", key, props, children };
}

/** Make an element's children those described. */
export function patch(parent, ...described) {
  const children = described.flat(Infinity).filter((child) => child || child === 0);
  children.forEach((child, index) => {
    const old = parent.childNodes[index],
      node = child.tag ? element(old, child, parent) : text(old, String(child));
    if (!old) parent.append(node);
    else if (node !== old) old.replaceWith(node);
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

function text(old, data) {
  if (!(old instanceof Text)) return new Text(data);
  if (old.data !== data) old.data = data;
  return old;
}

function element(old, { tag, key, props, children }, parent) {
  const known = old && written.get(old),
    isSame = known?.tag === tag && known.key === key,
    before = isSame ? known.props : {},
    node = isSame ? old : document.createElementNS(tag === "svg" ? SVG : parent.namespaceURI, tag);
  for (const name in { ...before, ...props }) {
    const value = props[name] ?? false;
    if (value === (before[name] ?? false)) continue;
    if (name.startsWith("--")) node.style.setProperty(name, value === false ? "" : value);
    else if (value === false) node.removeAttribute(name);
    else node.setAttribute(name, value);
  }
  written.set(node, { tag, key, props });
  patch(node, children);
  return node;
}
