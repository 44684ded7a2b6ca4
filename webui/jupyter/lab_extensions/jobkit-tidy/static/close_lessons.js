// Closes finished lessons and shuts their kernels down, except for the two that the learner saw last.
// Only `jobkit lab` loads this.
//
// It's a prebuilt extension that imports nothing, so it needs no build. Browsers cache it for a year: if you change
// this file, rename it.

(() => {
  const SETTINGS = "@jupyterlab/docmanager-extension:plugin";
  const KEPT_LESSONS = 2; // with the board's tab, that makes three
  const PAUSE_MILLIS = 1000;
  const { jobkitLessons } = JSON.parse(document.getElementById("jupyter-config-data").textContent);

  // How to recognize a cell, and what its output says once it's done: see progress.py and puzzles/ in notebooks/lesson.
  const FINISH = { code: /^lesson\.finish\(/m, done: /^“.+” is finished/ };
  const PUZZLE = { code: /\blesson\.puzzle\(|^%%worker/, done: /Solved!/ };

  const seen = new Set(); // the tabs of the open lessons; the one that was in sight most recently comes last

  const isLesson = (tab) => Boolean(tab.content?.model?.cells) && jobkitLessons.includes(tab.context?.path);
  const kernelId = (tab) => tab.sessionContext?.session?.kernel?.id;

  /** Update `seen`. An open lesson also holds a shared lock, by which other browser tabs know that it's in use. */
  function noteLessons(app) {
    for (const tab of seen) if (tab.isDisposed || !isLesson(tab)) seen.delete(tab);
    const lessons = [...app.shell.widgets("main")].filter(isLesson);
    for (const tab of lessons.filter((lesson) => !seen.has(lesson))) {
      seen.add(tab);
      const closed = new Promise((resolve) => tab.disposed.connect(resolve));
      navigator.locks.request(tab.context.path, { mode: "shared" }, () => closed);
    }
    for (const tab of lessons.filter((lesson) => lesson.isVisible)) {
      seen.delete(tab);
      seen.add(tab);
    }
  }

  /** Return whether a cell's output has these words, and the cell hasn't been edited since it ran. */
  function says(cell, words) {
    return !cell.isDirty && cell.outputs.toJSON().some(({ data }) => words.test([data?.["text/plain"]].flat().join("")));
  }

  function isFinished(cells) {
    const cellsWith = (code) => cells.filter((cell) => code.test(cell.sharedModel.getSource()));
    const isSolved = cellsWith(PUZZLE.code).every((cell) => says(cell, PUZZLE.done));
    return isSolved && cellsWith(FINISH.code).some((cell) => says(cell, FINISH.done));
  }

  function canClose(app, tab) {
    if (tab.isDisposed || tab.isVisible || tab.context.model.dirty) return false;
    const cells = [...tab.content.model.cells].filter((cell) => cell.type === "code");
    if (!isFinished(cells) || cells.some((cell) => cell.executionState === "running")) return false;
    if (!kernelId(tab)) return tab.sessionContext.kernelDisplayStatus === "unknown"; // it has been shut down

    const isShared = [...app.shell.widgets("main")].some((other) => other !== tab && kernelId(other) === kernelId(tab));
    return !isShared && tab.sessionContext.kernelDisplayStatus === "idle";
  }

  async function closeIfDone(app, tab) {
    if (!canClose(app, tab)) return;
    const { held } = await navigator.locks.query();
    if (held.filter(({ name }) => name === tab.context.path).length > 1) return;

    const { settings: chosen, schema } = await app.serviceManager.settings.fetch(SETTINGS);
    if (chosen.confirmClosingDocument ?? schema.properties.confirmClosingDocument.default) return;

    if (!canClose(app, tab)) return; // the learner may have come back in the meantime
    tab.sessionContext.kernelPreference = { ...tab.sessionContext.kernelPreference, shutdownOnDispose: true };
    tab.close();
  }

  async function keepTidy(app) {
    noteLessons(app);
    await Promise.allSettled([...seen].slice(0, -KEPT_LESSONS).map((tab) => closeIfDone(app, tab)));
    setTimeout(keepTidy, PAUSE_MILLIS, app);
  }

  const plugin = {
    id: "jobkit-tidy:plugin",
    autoStart: true,
    activate(app) {
      app.restored.then(() => {
        app.shell.currentChanged.connect(() => noteLessons(app));
        keepTidy(app);
      });
    },
  };
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB["jobkit-tidy"] = { init() {}, get: async () => () => ({ __esModule: true, default: plugin }) };
})();
