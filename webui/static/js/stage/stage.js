// The stage: one scene, or two on top of each other. It takes the room that the page leaves, and runs the frames.

import { clamp, most } from "./dom.js";
import { Scene, scaleOf } from "./scene.js";
import { statesOf } from "./states.js";

const SLIM = 700, // pixels: on a narrower stage the pending jobs stand above the workers
  MEDIUM = 1020;
const WIDTHS = { slim: 25, medium: 58, wide: 74 }; // in em
const GROWTH = { slim: 1.4, medium: 2, wide: 2 }; // the most by which one or two jobs, and their workers, are drawn larger
const SMALLEST = 12,
  COMFORTABLE = 13.5; // pixels: a picture that would need a smaller font leaves out details instead
const MOST_ROOMY_WORKERS = 3,
  SHORT_NAME = 3, // letters
  PADDING = 6, // pixels at a picture's end that have nothing to see
  SAMPLES = 8;

export class Stage {
  /**
   * @param {HTMLElement} root where it's drawn
   * @param {function} shown returns what to draw besides the player's position and instant, such as the subjects
   * @param {function} onFrame called after each frame
   */
  constructor(root, player, shown, onFrame) {
    Object.assign(this, { root, player, shown, onFrame, isAsleep: true });
  }

  /** Set the stage for the player's story. */
  load() {
    const { story } = this.player,
      runs = story.names.map((_, run) => [story, run]);
    if (story.twin) runs.push([{ ...story, ...story.twin, isTwin: true }, 0]);
    this.scenes = runs.map(([one, run], index) => new Scene(one, run, runs.length > 1 && story.labels[index]));
    this.root.replaceChildren(...this.scenes.map(({ root }, index) => Object.assign(root, { id: `scene-${index}` })));
    this.root.classList.toggle("twins", runs.length > 1);
    this.follow();
  }

  /** Take in the steps that have arrived since. */
  follow() {
    for (const { story, run, states } of this.scenes) statesOf(story, run, states);
    this.scale = scaleOf(this.scenes);
  }

  get view() {
    const { position, now, story } = this.player;
    return { position: position || (story.told?.opening ?? 0), now, scale: this.scale, ...this.shown() };
  }

  /** The view to draw. Behind a story's question, that is its premise, and a flawed queue doesn't show who is next. */
  get picture() {
    const { view } = this,
      { told, flawed } = this.player.story;
    if (!view.isAsking) return view;
    const { position, at } = told.premise ? told.moments[told.premise] : { position: view.position, at: 0 };
    return { ...view, position, now: at, isVeiled: view.isVeiled || flawed };
  }

  /**
   * Choose the layout and the font size with which the tallest moment fits a height. If none does, the page scrolls.
   * A phone's tight layout leaves out the jobs' ids, so a run without a story gets it only if nothing else fits.
   */
  fit(room, { largest = 19 } = {}) {
    const { root, scenes, player } = this,
      { plan, workers } = player.story,
      width = root.clientWidth,
      shape = width < SLIM ? "slim" : width < MEDIUM ? "medium" : "wide",
      densities = ["compact"];
    if (!width) return; // in a frame that isn't shown yet
    if (scenes.length === 1 && workers.length <= MOST_ROOMY_WORKERS) densities.unshift("roomy");
    // A tight picture has no room for Tinker's buttons.
    if (shape === "slim" && (plan.isMission || !this.view.isTinkering)) densities.push("compact tight");
    root.style.minHeight = "";
    const needsIds = !plan.isMission && !player.story.told; // its captions call the jobs by their ids
    let found;
    for (const density of densities) {
      if (density === "compact tight" && needsIds && found.height <= room + PADDING) break;
      this.dress(shape, density);
      found = this.shrink(shape, room, largest);
      if (found.height <= room && found.size >= Math.min(COMFORTABLE, width / WIDTHS[shape])) break;
    }
    const { size, height } = found,
      highest = size * (shape === "slim" ? 46 : this.scale.isFew ? 33 * scenes.length : 36);
    root.style.minHeight = `${Math.floor(clamp(room, height, Math.max(height, highest)))}px`;
    this.draw(false);
  }

  /** Give the scenes the classes by which scene.css lays them out. */
  dress(shape, density) {
    const { plan, workers } = this.player.story,
      isCrowd = workers.length > MOST_ROOMY_WORKERS,
      looks = {
        [`scene ${shape} ${density}`]: true,
        crowd: isCrowd,
        "many-lanes": !plan.tokens && Object.values(this.scale.lanes).reduce((sum, lanes) => sum + lanes, 0) > 2,
        "long-names": workers.some((name) => name.length > SHORT_NAME),
        few: this.scale.isFew,
        tokens: plan.tokens,
        checks: plan.tokens && plan.check,
        costs: plan.costs,
        "long-lines": !plan.tokens && (this.scale.isLong || isCrowd),
        "has-outside": plan.service || plan.receiver,
      };
    for (const scene of this.scenes)
      scene.root.className = Object.keys(looks)
        .filter((name) => looks[name])
        .join(" ");
  }

  /** Begin with the largest picture, and shrink it until it fits: first its font a little, then its jobs, then its font again. */
  shrink(shape, room, largest) {
    const { root, scenes, player } = this,
      stride = Math.ceil(player.moments.length / SAMPLES),
      samples = player.moments.filter((_, index) => player.story.told || (player.moments.length - 1 - index) % stride === 0);
    // On a phone the line is above the workers, so larger jobs take no width from it.
    const canGrow = shape === "slim" ? this.scale.hasFewJobs : this.scale.isFew;
    let size = clamp(root.clientWidth / WIDTHS[shape], SMALLEST, shape === "slim" ? 15 : largest),
      grow = canGrow ? GROWTH[shape] : 1;
    const measure = () => {
        root.style.fontSize = `${size}px`;
        root.style.setProperty("--grow", grow);
        return Math.ceil(root.getBoundingClientRect().height);
      },
      heightAt = ({ position, at }) => {
        for (const scene of scenes) scene.draw({ ...this.view, position, now: at, about: null, dims: false });
        return measure();
      },
      comfortable = Math.max(COMFORTABLE, size * 0.82),
      // One part gets the width that the others leave: on a phone a worker's words, and elsewhere the line of pending jobs.
      rest = shape === "slim" ? ".doing" : ".pending",
      needed = () => (shape === "slim" ? 5 : 3 + Math.max(3.5, 2.5 * this.scale.line.all) * grow),
      isTooLarge = () => measure() > room || root.querySelector(rest)?.offsetWidth < size * needed();
    // Once the jobs have shrunk, another moment can be the tallest, so a picture that can grow takes a second round.
    for (let rounds = canGrow ? 2 : 1; rounds > 0; rounds -= 1) {
      const heights = samples.map(heightAt);
      heightAt(samples[heights.indexOf(most(heights))]);
      while (grow > 1 && size > comfortable && isTooLarge()) size = Math.max(comfortable, size - 0.5);
      while (grow > 1 && isTooLarge()) grow = Math.max(1, grow - 0.05);
      while (measure() > room && size > SMALLEST) size = Math.max(SMALLEST, Math.min(size - 0.25, (size * room) / measure()));
    }
    return { size, height: measure() };
  }

  draw(glides = !this.player.isStill) {
    const { picture } = this;
    for (const scene of this.scenes) scene.draw(picture, glides);
    this.root.classList.toggle("moving", this.player.isMoving);
  }

  /** Frames are drawn while something moves or has changed; a stage that stands still costs nothing. */
  wake() {
    if (!this.isAsleep) return;
    this.isAsleep = false;
    let last = performance.now();
    const frame = (time) => {
      // On a busy machine frames are rare: a fast clock keeps its speed all the same.
      this.player.advance(clamp(time - last, 0, this.player.isFast ? 1000 : 100));
      last = time;
      this.draw();
      this.onFrame();
      this.isAsleep = !this.player.isMoving;
      if (!this.isAsleep) requestAnimationFrame(frame);
    };
    requestAnimationFrame(frame);
  }
}

/** Return the height that the window leaves for a stage, if all down to the end of `last`, and `more` pixels, is to be in view. */
export const roomFor = (root, last, more = 0) =>
  innerHeight - 8 - more - (last.getBoundingClientRect().bottom + scrollY - root.offsetHeight);
