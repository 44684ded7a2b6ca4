// "Build your own queue": brings the verdict on a new version into view, and whatever the learner asks to see.

const SPACE = 8; // pixels, to the window's edge
const byId = (id) => document.getElementById(id);
let firstRevision, judgedRevision, exampleRun, hasWon;

/** Scroll only this window. `scrollIntoView` would also move the notebook around a frame. */
function bringIntoView(element) {
  const { top, bottom } = element.getBoundingClientRect();
  if (top < 0) scrollBy(0, top - SPACE);
  else if (bottom > innerHeight) scrollBy(0, Math.min(top - SPACE, bottom + SPACE - innerHeight));
}

document.addEventListener("htmx:after:swap", () => {
  const { revision, judged } = byId("playback").dataset;
  firstRevision ||= revision; // a reader who has just come stays at the task's text
  const output = byId("example-output");
  const isNewVerdict = judged && revision !== firstRevision && revision !== judgedRevision;
  if (isNewVerdict) {
    judgedRevision = revision;
    byId("checks")?.scrollTo(0, 0);
    const verdict = byId("run-example") ? byId("checks") : byId("frame"); // after the tasks, the picture is the verdict
    if (document.activeElement !== byId("run-example")) bringIntoView(verdict);
  }
  if (output?.dataset.revision && output.dataset.revision !== exampleRun) {
    exampleRun = output.dataset.revision;
    byId("example").scrollTop = byId("example").scrollHeight;
    if (document.activeElement === byId("run-example")) output.scrollIntoView({ block: "nearest" });
  }
  const lastScreen = document.querySelector(".won");
  if (lastScreen && !hasWon) bringIntoView(lastScreen);
  hasWon = Boolean(lastScreen);
});

// A hint or a list that opens at the panel's lower edge would be out of sight.
document.addEventListener("toggle", ({ target }) => target.matches("#checks [open]") && target.scrollIntoView({ block: "nearest" }), true);
