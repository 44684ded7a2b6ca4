// The words under the stage: a story's caption, or what has just happened, or a question about what comes next.
// Below them, the scrubber of moments.

import { h, most, patch, seconds } from "./dom.js";

const OPENING = "Nothing has happened yet, and the queue is empty.";
const OF_A_WORKER = ["freeze", "wake", "crash", "restart", "expire", "refuse", "empty"];
const MOST_DOTS = 12,
  SAMPLES = 7;

/** No line breaks between a number and its unit. */
const together = (text) => text.replace(/(\d) s\b/g, "$1\u00a0s");

/** Return how many digits tell the instants of a story's moments apart. */
function digitsOf({ story, moments }) {
  const instants = new Set(story.told ? moments.slice(0, -1).map(({ at }) => at) : []);
  return [1, 2].find((digits) => new Set([...instants].map((at) => seconds(at, digits))).size === instants.size) ?? 3;
}

/** Return a step's own sentence, with what the queue beside it does instead. */
export function sentenceOf({ steps, names }, position) {
  const [here, there] = steps[position - 1]?.runs ?? [],
    other = there && there.text !== here?.text ? ` ${names[1]}: ${there.text}` : "";
  return together(`${here?.text ?? ""}${other}`.trim());
}

export class Caption {
  constructor(root, player) {
    Object.assign(this, { root, player, answers: new Map(), predicts: false, said: "" });
  }

  /** Return the open question before a step; none is asked twice. */
  question(number) {
    return this.predicts && !this.answers.has(number) ? this.player.story.steps[number]?.ask : null;
  }

  /** The question that the page asks right now. */
  get asked() {
    return this.player.held === this.player.position ? this.question(this.player.position) : null;
  }

  /** Return what to say now. `about` lists its subjects; only a story's own caption `dims` the rest. */
  get words() {
    const { player, asked, said } = this,
      { told } = player.story,
      verdict = this.answers.get(player.position - 1);
    if (said) return { sentence: said };
    if (asked) return { claim: asked.text, options: asked.options };
    if (told && player.moment && !verdict) return this.captionOf(player.moment);
    if (told && player.isMoving) {
      // A caption stays only while its picture does.
      const last = player.moments[player.index];
      return { ...(last.position === player.position ? this.captionOf(last) : { sentence: "…" }), about: null, dims: false, isPast: true };
    }
    return this.stepWords(player.position, verdict);
  }

  captionOf(moment) {
    const { moments } = this.player;
    return { ...moment, dims: Boolean(moment.about), of: moment.about && `${moments.indexOf(moment)} of ${moments.length - 2}` };
  }

  stepWords(position, verdict = "") {
    const { story } = this.player,
      beats = story.steps[position - 1]?.runs.filter(Boolean) ?? [],
      [broken] = beats.flatMap((beat) => beat.broken ?? []),
      promise = broken && `${story.lamps.find(({ name }) => name === broken[0])?.title ?? "A promise"}: broken.`,
      subjects = ({ kind, job, worker }) => (OF_A_WORKER.includes(kind) ? [worker, job] : [job, worker]),
      ending = position === story.of && !story.told ? story.ending : position ? "" : OPENING;
    return {
      claim: [verdict, promise].filter(Boolean).join(" "),
      sentence: `${sentenceOf(story, position)} ${ending}`.trim(),
      about: beats.flatMap((beat) => beat.moves.flatMap(subjects)).filter(Boolean),
      crack: Boolean(broken),
    };
  }

  /** Take the height of the story's longest words, so that none is cut off and nothing jumps. */
  fit() {
    const { story, moments } = this.player,
      all = story.told
        ? moments.map((moment) => this.captionOf(moment)).filter((words) => words.about || document.body.matches(".bare"))
        : moments.map(({ position }) => this.stepWords(position)),
      length = ({ claim, sentence }) => 2 * claim.length + sentence.length;
    this.root.style.minHeight = "";
    const longest = all.sort((a, b) => length(b) - length(a)).slice(0, SAMPLES),
      heights = longest.map((words) => this.write(words).getBoundingClientRect().height);
    this.root.style.minHeight = `${Math.ceil(most(heights))}px`;
  }

  /** Show the words, in the hue of their first subject. A story's caption is never green: a job can be done with a bad outcome. */
  draw(stage) {
    const { words } = this,
      hue = words.about?.length && stage.scenes.at(words.twin ? -1 : 0).hueOf(words.about[0], stage.view);
    this.write({ ...words, now: stage.picture.now }, words.crack && !words.isPast ? "dead" : hue === "ok" && words.dims ? "wait" : hue);
  }

  write({ claim, sentence, options, of, isPast, now = this.player.now }, hue) {
    const { player, root } = this,
      option = (text, index) => h("button.tile", { type: "button", "data-option": index }, h("kbd", index + 1), text);
    root.className = ["caption", hue, isPast && "past", !claim && "unclaimed"].filter(Boolean).join(" ");
    patch(
      root,
      h(".when", h("b", `${(now / 1000).toFixed(player.moment ? digitsOf(player) : 1)}\u00a0s`), of && h("small", of)),
      h(
        ".sentence",
        claim && [h("b.claim", together(claim)), " "],
        sentence && h("span", together(sentence)),
        options && h(".tiles", options.map(option)),
      ),
    );
    return root;
  }
}

/** Draw the moments, evenly spaced. The instants of those ahead stay hidden. One range input takes keys and pointer. */
export function drawScrubber(root, player) {
  const { moments, index, story } = player,
    [input, track] = [root.querySelector("input"), root.querySelector(".track")],
    last = moments.length - 1,
    ends = story.told ? { 0: story.told.asks ? ["?", "Guess"] : ["0", "Start"], [last]: ["!", "Answer"] } : {},
    labelOf = (number) => ends[number]?.[1] ?? (number <= index ? seconds(moments[number].at, digitsOf(player)) : "");
  Object.assign(input, { max: last, value: index });
  input.setAttribute("aria-valuetext", ends[index]?.[1] ?? `Moment ${index}, at ${labelOf(index)}`);
  root.style.setProperty("--part", index / Math.max(1, last));
  patch(
    track,
    moments.length > MOST_DOTS || !story.told
      ? h("span.thumb.reached.current", h("b"), h("small", `${index} of ${last}`))
      : moments.map((_, number) =>
          h(
            "span",
            { class: [number <= index && "reached", number === index && "current"] },
            h("b", ends[number]?.[0] ?? number),
            h("small", labelOf(number)),
          ),
        ),
  );
}
