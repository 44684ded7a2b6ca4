// The editor's list of suggestions, and the strip that shows a call's parameters. names.js finds what they show.
//
// A list that opens by itself takes only Tab. Enter works in it once the learner presses Down or Ctrl+Space.

import * as cm from "../../vendor/codemirror.min.js";
import { Names, endsInProse } from "./names.js";

const CLASS_PREFIX = /^[A-Z]\w/; // `Jo`, on the way to JobView
const STRIP_PIXELS = 26;

const cursorOf = (state) => state.selection.main.head;
const wordAtCursor = (state) => state.wordAt(cursorOf(state)) ?? state.selection.main;

/** Whether the learner has asked for suggestions, and is still typing the same word. */
const setAsked = cm.StateEffect.define();
const hasAsked = cm.StateField.define({
  create: () => false,
  update(asked, change) {
    const request = change.effects.find((effect) => effect.is(setAsked));
    if (request) return request.value;
    if (!asked || !change.selection) return asked;
    const isTyping = change.isUserEvent("input.type") || change.isUserEvent("delete.backward");
    return isTyping && wordAtCursor(change.state).from === wordAtCursor(change.startState).from;
  },
  provide: (field) => cm.EditorView.editorAttributes.from(field, (asked) => ({ class: asked ? "asked" : "" })),
});

function suggest({ state, pos }, given) {
  const { from, to } = wordAtCursor(state);
  const typed = state.sliceDoc(from, pos);
  const followsDot = state.sliceDoc(from - 1, from) === ".";
  const opensByItself = pos === to && (followsDot || CLASS_PREFIX.test(typed));
  if (!opensByItself && !state.field(hasAsked)) return null;
  if (endsInProse(state.sliceDoc(0, pos))) return null;

  const names = new Names(state.doc.toString(), from, given);
  const options = new Map();
  for (const { name, type, parameters } of followsDot ? names.members() : names.variables()) {
    const detail = parameters ? `(${parameters.join(", ")})` : type?.trim();
    if (name.startsWith(typed) && !options.has(name)) options.set(name, { label: name, detail });
  }
  if (options.has(typed) && !state.field(hasAsked)) return null; // the name is complete, so Tab must indent
  const sorted = [...options.values()].filter(({ label }) => label !== typed);
  if (options.has(typed)) sorted.unshift(options.get(typed)); // else Enter could turn Job into JobView

  // Without `update`, the list would ignore Tab for a moment after each letter.
  const update = (_result, _from, _to, context) => suggest(context, given);
  return { from, options: sorted, filter: false, update };
}

function open(view) {
  view.dispatch({ effects: setAsked.of(true) });
  return cm.completionStatus(view.state) === "active" || cm.startCompletion(view);
}

function close(view) {
  view.dispatch({ effects: setAsked.of(false) });
  return cm.closeCompletion(view);
}

const moveDown = (view) => cm.moveCompletionSelection(true)(view) && open(view);
const ifAsked = (command) => (view) => view.state.field(hasAsked) && command(view);
const keys = cm.keymap.of([
  { key: "Ctrl-Space", run: open },
  { mac: "Alt-i", run: open }, // macOS can take Ctrl+Space for itself
  { key: "Escape", run: close },
  { key: "Tab", run: cm.acceptCompletion },
  { key: "Enter", run: ifAsked(cm.acceptCompletion) },
  { key: "ArrowDown", run: moveDown },
  { key: "ArrowUp", run: ifAsked(cm.moveCompletionSelection(false)) },
]);

function drawStrip({ name, parameters, current }) {
  const dom = Object.assign(document.createElement("div"), { className: "signature" });
  const mark = Object.assign(document.createElement("mark"), { textContent: current });
  dom.append(`${name}(`);
  for (const [index, parameter] of parameters.entries()) {
    if (index > 0) dom.append(", ");
    dom.append(parameter === current ? mark : parameter);
  }
  dom.append(")");
  const centerMark = () => dom.scrollTo(mark.offsetLeft - dom.clientWidth / 2, 0);
  return { dom, mount: centerMark };
}

// The strip lies over the editor's last line, so no code moves when it appears. Keys scroll the cursor clear of that
// line. A click doesn't, so it hides the strip.
const keepsCursorAboveStrip = cm.EditorView.scrollMargins.of(() => ({ bottom: STRIP_PIXELS }));
const strip = (given) => cm.StateField.define({
  create: () => null,
  update(panel, { state, docChanged, selection, scrollIntoView }) {
    if (!docChanged && !selection) return panel;
    if (!scrollIntoView) return null;
    const call = new Names(state.doc.toString(), cursorOf(state), given).call();
    return call ? () => drawStrip(call) : null;
  },
  provide: (field) => cm.showPanel.from(field),
});

const theme = cm.EditorView.theme({
  ".cm-tooltip": { background: "var(--surface)", border: "1px solid var(--ink-2)", borderRadius: "4px" },
  ".cm-tooltip.cm-tooltip-autocomplete > ul": { fontFamily: "var(--mono)", maxHeight: "14em" },
  ".cm-tooltip.cm-tooltip-autocomplete > ul > li": { padding: "3px 8px" },
  ".cm-tooltip-autocomplete ul li[aria-selected]": { background: "var(--ready-bg)", color: "inherit" },
  "&.asked .cm-tooltip li[aria-selected]": { background: "var(--accent)", color: "var(--on-accent)" },
  ".cm-tooltip::after": { content: '"Accept: Tab. Choose: ↓."', padding: "0 8px", fontSize: "12px" },
  "&.asked .cm-tooltip::after": { content: '"Accept: Enter or Tab. Choose: ↑ ↓."' },
  "@media (pointer: coarse)": { ".cm-tooltip::after": { display: "none" } },
  ".cm-completionDetail": { fontStyle: "normal", opacity: 0.75 },
  ".cm-content": { paddingBottom: `${STRIP_PIXELS}px` },
  ".cm-panels-bottom": { position: "absolute", pointerEvents: "none", fontFamily: "var(--mono)" },
  "&:not(.cm-focused) .cm-panels-bottom": { visibility: "hidden" },
  ".signature": { padding: "0 10px", lineHeight: `${STRIP_PIXELS - 1}px`, whiteSpace: "pre", overflow: "hidden" },
  ".signature mark": { background: "var(--ready-bg)", color: "var(--ready)", fontWeight: 700 },
});

/** Return the extension. `given` is Python code that declares the classes from outside the learner's file. */
export function completion(given) {
  const list = cm.autocompletion({
    override: [(context) => suggest(context, given)],
    defaultKeymap: false,
    icons: false,
    activateOnTypingDelay: 0, // with either delay, a quick Tab would indent
    interactionDelay: 0,
  });
  return [hasAsked, list, keys, strip(given), keepsCursorAboveStrip, theme];
}
