// Saves an edited document within a few seconds. Only `jobkit lab` loads this.
//
// A short "Autosave Interval" wouldn't do. While the server is down or the file has changed on disk, Jupyter opens a
// dialog at every interval. Here, such a file is left to Jupyter's own autosave, which comes after two minutes.
//
// It's a prebuilt extension that imports nothing, so it needs no build. Browsers cache it for a year: if you change
// this file, rename it.

(() => {
  const SETTINGS = "@jupyterlab/docmanager-extension:plugin";
  const PAUSE_MILLIS = 1000;
  const states = new WeakMap(); // by a document's context

  /** Make a document's saves safe to run often, whoever starts them. Return their state. */
  function guardSaves(context) {
    const state = { running: 0, hasFailed: false };
    const save = context.save.bind(context);
    let edits = 0;
    let previous = Promise.resolve();
    context.model.contentChanged.connect(() => edits++);

    async function saveInTurn(turn) {
      state.running++;
      await turn; // of two saves at the same time, one would report the other as a change on disk
      const editsBefore = edits;
      try {
        await save();
        state.hasFailed = false;
        // Jupyter marks the document as saved even if it was edited during the save.
        if (edits !== editsBefore) context.model.dirty = true;
      } catch (error) {
        state.hasFailed = true;
        throw error;
      } finally {
        state.running--;
      }
    }

    context.save = () => (previous = saveInTurn(previous.catch(() => {})));
    return state;
  }

  /** Save a document if it needs that, unless the learner has turned autosave off or chosen an interval. */
  async function saveQuietly({ settings, contents }, context) {
    if (!states.has(context)) states.set(context, guardSaves(context));
    const state = states.get(context);
    if (!context.model.dirty || !context.contentsModel.writable || state.running || state.hasFailed) return;

    const { settings: chosen, schema } = await settings.fetch(SETTINGS);
    if (!(chosen.autosave ?? schema.properties.autosave.default) || "autosaveInterval" in chosen) return;

    const onDisk = await contents.get(context.path, { content: false, hash: true });
    if (onDisk.hash === context.contentsModel.hash) await context.save();
  }

  async function keepSaving(app) {
    const start = performance.now();
    const contexts = new Set([...app.shell.widgets("main")].map((tab) => tab.context));
    const ready = [...contexts].filter((context) => context?.isReady);
    await Promise.allSettled(ready.map((context) => saveQuietly(app.serviceManager, context)));
    // A large notebook gets a longer pause, so that saving never takes most of the time.
    setTimeout(keepSaving, Math.max(PAUSE_MILLIS, performance.now() - start), app);
  }

  const plugin = { id: "jobkit-autosave:plugin", autoStart: true, activate: (app) => void keepSaving(app) };
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB["jobkit-autosave"] = { init() {}, get: async () => () => ({ __esModule: true, default: plugin }) };
})();
