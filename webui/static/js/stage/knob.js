// The answer's picture, which the server draws. Trying a stop of the knob adds its row, and shows its caption.

import { clamp, find } from "./dom.js";
import { roomFor } from "./stage.js";

const COMFORTABLE = { alone: 940, compared: 1280 }, // pixels: a wider picture is enlarged, as far as the height allows
  LARGEST = 1.7,
  MOST_STRETCH = 2,
  LEAST_ON_A_PHONE = 200;
const all = (selector) => [...document.querySelectorAll(selector)];

export class Knob {
  /** @param {function} stored reads or writes what this browser remembers */
  constructor(stored) {
    Object.assign(this, { stored, root: find("#whole-run"), own: find(".stop > a.on") });
    for (const link of all(".stop:not(.tried) > a")) if (stored(`tried ${link.dataset.stop}`)) this.addRow(link);
  }

  /** Give a stop its row. */
  addRow(link) {
    link.parentElement.classList.add("tried");
    this.root.classList.add("comparing");
  }

  /** The link of the chosen stop, unless that is the page's own run. */
  get other() {
    const chosen = find(".stop > a.on");
    return chosen === this.own ? null : chosen;
  }

  /** Choose a stop by its scenario's name; by default the page's own. */
  choose(name = this.own?.dataset.stop) {
    if (!name) return;
    for (const link of all("[data-stop]")) {
      link.classList.toggle("on", link.dataset.stop === name);
      link.ariaCurrent = link.dataset.stop === name || null;
    }
    for (const link of all(".stop > a")) {
      const isOn = link.dataset.stop === name,
        row = link.parentElement;
      row.classList.toggle("on", isOn);
      if (isOn && !row.matches(".tried")) {
        this.addRow(link);
        row.classList.add("filling");
      }
    }
    for (const ending of all("[data-ending]")) ending.hidden = ending.dataset.ending !== name;
    this.stored(`tried ${name}`, "yes");
  }

  /** Take the height that the window leaves, down to the end of `last` and `more` pixels: enlarge, and then stretch. */
  fit(last, more) {
    const { root } = this;
    if (!root || root.hidden) return;
    const picture = all("#whole-run > div").find((part) => part.offsetHeight),
      plots = [...picture.querySelectorAll(".rows .tl-plot")].filter((plot) => plot.getBoundingClientRect().height),
      drawnHeight = (plot) => Number(plot.getAttribute("height"));
    root.style.height = picture.style.minHeight = "";
    root.style.setProperty("--zoom", 1);
    for (const plot of plots) plot.style.height = "";

    // A phone would rather scroll than squeeze the picture.
    const left = roomFor(root, last, more),
      room = innerWidth > 760 ? Math.min(left, root.offsetWidth * 0.55) : Math.max(left, LEAST_ON_A_PHONE),
      largest = Math.min(room / picture.offsetHeight, root.offsetWidth / COMFORTABLE[picture.className]),
      zoom = Math.floor(clamp(largest, 1, LARGEST) * 20) / 20,
      spare = room / zoom - picture.offsetHeight - 2,
      stretch = clamp(1 + spare / plots.reduce((sum, plot) => sum + drawnHeight(plot), 0), 1, MOST_STRETCH);
    root.style.setProperty("--zoom", zoom);
    for (const plot of plots) plot.style.height = `${Math.floor(drawnHeight(plot) * stretch)}px`;
    if (innerWidth > 760) picture.style.minHeight = `${Math.floor(room / zoom)}px`;
    root.style.height = `${Math.ceil(picture.offsetHeight * zoom)}px`; // scaling alone takes no room
  }
}
