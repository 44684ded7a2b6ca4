// The editor's search and replace. A browser's search misses code, because CodeMirror draws only the lines in view.

import * as cm from "../../vendor/codemirror.min.js";

/** After a click on "replace all", the focus is on that button. A text field keeps its own Undo. */
const undoFromButton = (view) => view.root.activeElement.matches("button") && cm.undo(view);

const keys = cm.keymap.of([
  ...cm.searchKeymap.filter(({ scope }) => scope?.includes("search-panel")), // find, next, previous and close
  { key: "Mod-f", scope: "pane", run: cm.openSearchPanel },
  { key: "Mod-z", scope: "search-panel", run: undoFromButton },
]);

const theme = cm.EditorView.theme({
  ".cm-textfield, .cm-button, .cm-button:active": {
    background: "var(--surface)",
    color: "inherit",
    border: "1px solid var(--line)",
    borderRadius: "6px",
    font: "inherit",
  },
  ".cm-textfield": { width: "min(16em, 36%)" },
  ".cm-button": { padding: "0.2em 0.5em" },
  ".cm-panel.cm-search label": { display: "inline-block", fontSize: "12px" },
  ".cm-panel.cm-search [name=close]": { width: "24px", height: "24px", color: "inherit" },
  ".cm-search [name=select]": { display: "none" }, // it selects all matches, but this editor has only one cursor
  ".cm-searchMatch": { background: "var(--ready-bg)", outline: "1px solid var(--line)" },
  ".cm-searchMatch-selected": { outline: "2px solid var(--ready)" },
});

// With `literal`, a search for \n finds those two characters, as in a Python string.
export const search = [cm.search({ top: true, literal: true }), keys, theme];

/** Make Ctrl+F search the code from the controls around the editor, too. Elsewhere it stays the browser's. */
export function searchFrom(pane, view) {
  pane.addEventListener("keydown", (event) => {
    if (!event.defaultPrevented && cm.runScopeHandlers(view, event, "pane")) event.preventDefault();
  });
}
