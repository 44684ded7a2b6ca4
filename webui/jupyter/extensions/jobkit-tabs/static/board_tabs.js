// Lets the board and JupyterLab share two browser tabs. The board's side is static/js/lesson_tab.js.
//
// JupyterLab loads this as a prebuilt extension. It imports nothing, so it needs no build.
// Browsers cache it for a year: if you change this file, rename it.

(() => {
  const [BOARD_TAB, LESSON_TAB] = ["jobkit-board", "jobkit-lessons"];
  const { baseUrl, jobkitBoard, jobkitSignIn } = JSON.parse(document.getElementById("jupyter-config-data").textContent);
  const board = new URL(jobkitBoard ?? baseUrl, location); // only `jobkit lab` has a board with a port of its own
  const firstAddress = location.href; // JupyterLab drops its fragment while it starts
  // Beside another tab of its own, JupyterLab moves to a new workspace, such as /lab/workspaces/auto-X/tree/.
  const BEFORE_THE_PATH = /\/lab(?:\/workspaces\/[^/]+)?\/tree\//;

  /** Return whether the address leads to a cell of a notebook. */
  function namesACell(address) {
    const { pathname, hash } = new URL(address);
    return BEFORE_THE_PATH.test(pathname) && pathname.endsWith(".ipynb") && hash.startsWith("#cell-id=");
  }

  /** Open a notebook beside those that are open, at the cell that the address names, if any. */
  async function openNotebook(app, address) {
    const { pathname, hash } = new URL(address);
    const [, path] = pathname.split(BEFORE_THE_PATH);
    await app.restored;
    const panel = await app.commands.execute("docmanager:open", { path: decodeURIComponent(path) });
    if (!hash || !panel) return;

    // JupyterLab's own `setFragment` leaves the first cell active, so "Run All Above" would run nothing.
    await panel.revealed;
    const place = panel.content.widgets.findIndex(({ model }) => hash === `#cell-id=${model.id}`);
    if (place < 0) return;
    panel.content.deselectAll();
    panel.content.activeCellIndex = place;
    panel.content.scrollToItem(place, "start");
    await panel.sessionContext.ready; // until about then, cells change their heights while they're being drawn
    if (panel.content.activeCellIndex === place) panel.content.scrollToItem(place, "start");
  }

  const signInTo = (page) => `${baseUrl}${jobkitSignIn}?${new URLSearchParams({ page })}`;

  /** Sign in a frame of the board that lacks the key, or open the notebook that the board asks for. */
  function onMessage(app, { origin, source, data }) {
    if (origin !== board.origin) return;
    if (jobkitSignIn && typeof data?.needsKey === "string") source.location.replace(signInTo(data.needsKey));
    if (typeof data?.openNotebook !== "string") return;
    source.postMessage({ hasOpenedNotebook: true }, origin);
    openNotebook(app, data.openNotebook);
  }

  /** Open a task in the board's tab. Under `jobkit lab`, the sign-in adds the board's key, and knows today's port. */
  function onClick(event) {
    const link = event.target.closest?.(`a[target=${BOARD_TAB}]`);
    if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    event.stopPropagation();
    window.open(jobkitSignIn ? signInTo(link.pathname.slice(1) + link.search) : link.href, BOARD_TAB)?.focus();
  }

  /** Under `jobkit lab`, Jupyter's address changes at each start, so this tab can't reconnect after a restart. */
  function explainRestart(app) {
    // JupyterLab's own notifications need a script from the server, which is gone by then.
    const advice = Object.assign(document.createElement("p"), { popover: "manual", role: "alert" });
    advice.textContent = "If you've restarted jobkit, copy any unsaved edits, close this tab, and open the new link in your terminal. ";
    advice.append(Object.assign(document.createElement("button"), { textContent: "Hide", onclick: () => advice.hidePopover() }));
    advice.style = "inset: 5em 0 auto; margin: auto; padding: 1em; font: 16px sans-serif";
    document.body.append(advice);
    app.serviceManager.connectionFailure.connect(() => advice.togglePopover(true));
  }

  const plugin = {
    id: "jobkit-tabs:plugin",
    autoStart: true,
    activate(app) {
      window.name = LESSON_TAB;
      addEventListener("message", (message) => onMessage(app, message));
      addEventListener("click", onClick, true);
      if (jobkitSignIn) explainRestart(app);
      if (namesACell(firstAddress)) openNotebook(app, firstAddress);
    },
  };
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB["jobkit-tabs"] = { init() {}, get: async () => () => ({ __esModule: true, default: plugin }) };
})();
