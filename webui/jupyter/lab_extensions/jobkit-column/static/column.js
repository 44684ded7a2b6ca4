// Shows a notebook's cells in a readable column, for which JupyterLab has no setting. Only `jobkit lab` loads this.
//
// It's a prebuilt extension that imports nothing, so it needs no build. Browsers cache it for a year: if you change
// this file, rename it.

(() => {
  const CELL = ".jp-Notebook:not(.jp-mod-sideBySide) .jp-Cell"; // outputs beside their cells need the whole width
  const COLUMN = `
    ${CELL} { margin-inline: auto; }
    /* With :where, a theme's own width wins. */
    :where(${CELL}) { max-width: 56rem; }
    /* A mission needs more, or its moves are out of sight on a laptop. */
    :where(${CELL}:has(iframe[src*="/missions/"])) { max-width: 72rem; }
  `;

  const plugin = {
    id: "jobkit-column:plugin",
    autoStart: true,
    activate() {
      // The learner's own style sheet can set a width on any element, and a column would still narrow the cells.
      if (document.querySelector('link[href$="/custom/custom.css"]')) return;
      const style = document.createElement("style");
      style.textContent = COLUMN;
      document.head.append(style);
    },
  };
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB["jobkit-column"] = { init() {}, get: async () => () => ({ __esModule: true, default: plugin }) };
})();
