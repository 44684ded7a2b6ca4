// Lets the board and JupyterLab share two browser tabs. The board's side is static/js/lesson_tab.js.
//
// JupyterLab loads this as a prebuilt extension. It imports nothing, so it needs no build.

(() => {
  const [BOARD_TAB, LESSON_TAB] = ["jobkit-board", "jobkit-lessons"];
  const { baseUrl, jobkitBoard, jobkitSignIn } = JSON.parse(document.getElementById("jupyter-config-data").textContent);
  const board = new URL(jobkitBoard ?? baseUrl, location); // only `jobkit lab` has a board with a port of its own

  /** Open the notebook that the board asks for, beside those that are open. */
  function onMessage(app, { origin, source, data }) {
    if (origin !== board.origin || typeof data?.openNotebook !== "string") return;
    const { pathname, hash } = new URL(data.openNotebook);
    const [, path] = pathname.split("/lab/tree/");
    source.postMessage({ hasOpenedNotebook: true }, origin);
    app.restored.then(async () => {
      const notebook = await app.commands.execute("docmanager:open", { path: decodeURIComponent(path) });
      if (hash) notebook?.setFragment(hash); // such as a puzzle's cell
    });
  }

  /** Open a task in the board's tab. Under `jobkit lab`, the sign-in adds the editor's key, and knows today's port. */
  function onClick(event) {
    const link = event.target.closest?.(`a[target=${BOARD_TAB}]`);
    if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    event.stopPropagation();
    const page = new URLSearchParams({ page: link.pathname.slice(1) + link.search });
    window.open(jobkitSignIn ? `${baseUrl}${jobkitSignIn}?${page}` : link.href, BOARD_TAB)?.focus();
  }

  const plugin = {
    id: "jobkit-tabs:plugin",
    autoStart: true,
    activate(app) {
      window.name = LESSON_TAB;
      addEventListener("message", (message) => onMessage(app, message));
      addEventListener("click", onClick, true);
    },
  };
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB["jobkit-tabs"] = { init() {}, get: async () => () => ({ __esModule: true, default: plugin }) };
})();
