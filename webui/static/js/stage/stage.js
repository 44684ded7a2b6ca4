// The stage: one scene, or two on top of each other. It takes the room that the page leaves, and runs the frames.

import { clamp, most } from "./dom.js";
import { Scene, scaleOf } from "./scene.js";
import { statesOf } from "./states.js";

const FLAT = 700, // pixels: on a narrower stage the wall lies flat
  MEDIUM = 1020,
  TIGHT = 410; // pixels of height: with less, a flat scene folds its rows together
const WIDTHS = { flat: 25, medium: 58, wide: 74 }; // in em
const SMALLEST = 12,
  COMFORTABLE = 13.5; // pixels: a picture that would need a smaller font leaves out details instead
const MOST_ROOMY_WORKERS = 3,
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

  /** Choose the layout and the font size with which the tallest moment fits a height. If none does, the page scrolls. */
  fit(room, largest = 19) {
    const { root, scenes, scale, player } = this,
      { plan, workers } = player.story,
      width = root.clientWidth,
      shape = width < FLAT ? "flat" : width < MEDIUM ? "medium" : "wide",
      // One or two jobs need no long line, so the picture can be larger.
      isShort = scale.isFew && shape === "wide",
      ems = WIDTHS[shape] - (isShort ? (plan.service || plan.receiver ? 3 : 13) : 0),
      stride = Math.ceil(player.moments.length / SAMPLES),
      samples = player.moments.filter((_, index) => player.story.told || (player.moments.length - 1 - index) % stride === 0),
      heightAt = ({ position, at }) => {
        for (const scene of scenes) scene.draw({ ...this.view, position, now: at, about: null, dims: false });
        return root.offsetHeight;
      },
      attempt = (density) => {
        const looks = {
          [`scene ${shape} ${density}`]: true,
          crowd: workers.length > MOST_ROOMY_WORKERS,
          "many-lanes": Object.values(scale.lanes).reduce((sum, lanes) => sum + lanes, 0) > 2,
          tokens: plan.tokens,
          costs: plan.costs,
          "long-lines": !plan.tokens && (scale.isLong || workers.length > MOST_ROOMY_WORKERS),
          "has-outside": plan.service || plan.receiver,
        };
        for (const scene of scenes)
          scene.root.className = Object.keys(looks)
            .filter((name) => looks[name])
            .join(" ");
        let size = clamp(width / ems, SMALLEST, shape === "flat" ? 15 : largest + 4 * isShort);
        root.style.fontSize = `${size}px`;
        const heights = samples.map(heightAt),
          tallest = samples[heights.indexOf(most(heights))];
        let height = heightAt(tallest);
        while (height > room && size > SMALLEST) {
          size = Math.max(SMALLEST, Math.min(size - 0.25, (size * room) / height));
          root.style.fontSize = `${size}px`;
          height = heightAt(tallest);
        }
        return { size, height, fits: height <= room && size >= Math.min(COMFORTABLE, width / WIDTHS[shape]) };
      };
    if (!width) return; // in a frame that isn't shown yet
    root.style.minHeight = "";
    // A tight picture has no room for Tinker's buttons, or for the free lab's long names.
    const canTighten = shape === "flat" && (plan.isMission || (player.story.told && !this.view.isTinkering)),
      isTight = canTighten && room < TIGHT * scenes.length,
      roomy = !isTight && scenes.length === 1 && workers.length <= MOST_ROOMY_WORKERS && attempt("roomy"),
      { size, height } = roomy.fits ? roomy : attempt(isTight ? "compact tight" : "compact");
    root.style.minHeight = `${Math.floor(clamp(room, height, Math.max(height, size * (shape === "flat" ? 46 : isShort ? 24 : 36))))}px`;
    this.draw(false);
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
