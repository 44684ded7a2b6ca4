// Notices when a lesson's edits can't be saved, which jobkit-autosave passes over in silence.

const CHECK_MILLIS = 4000; // after an edit; by then it has usually been saved
const UNREACHABLE = "Your edits aren't saved, because Jupyter can't reach the lesson's file. Copy them before you close this tab.";

export class FileWatch {
  isOnlyTab = false; // whether no other browser tab has this lesson in its course view
  #hasWaited = false;
  #saveProblem = "";
  #claim = null;

  constructor(app, panel, onChange) {
    Object.assign(this, { app, onChange, context: panel.context });
    this.context.model.stateChanged.connect((_, { name }) => name === "dirty" && this.#checkLater());
    panel.disposed.connect(() => this.release());
  }

  /** The part of a next action that tells the learner what is wrong, if anything. */
  get problem() {
    if (this.#hasWaited && !this.isOnlyTab) return { status: "This lesson is open in another browser tab. Close one of the two." };
    if (!this.#saveProblem || !this.context.model.dirty) return undefined;
    return { status: this.#saveProblem, other: { label: "Save…", onClick: () => this.app.commands.execute("docmanager:save") } };
  }

  async claim() {
    const { signal } = (this.#claim = new AbortController());
    const name = `course view of ${this.context.path}`;
    const hold = async () => {
      if (this.#hasWaited && !this.context.model.dirty) await this.context.revert(); // to get the other tab's work
      if (signal.aborted) return;
      this.isOnlyTab = true;
      this.onChange();
      await new Promise((resolve) => (signal.onabort = resolve));
    };
    this.#hasWaited = (await navigator.locks.query()).held.some((lock) => lock.name === name);
    navigator.locks.request(name, { signal }, hold).catch(() => {}); // `release` aborts a request that still waits
    this.onChange();
  }

  release() {
    this.#claim?.abort();
    this.isOnlyTab = false;
  }

  #checkLater() {
    clearTimeout(this.timer);
    this.#saveProblem = "";
    if (this.context.model.dirty) this.timer = setTimeout(() => this.#check(), CHECK_MILLIS);
    this.onChange();
  }

  async #check() {
    const { context } = this;
    if (context.isDisposed) return;
    const hashBefore = context.contentsModel.hash; // a save can end while the file is being read
    const onDisk = await this.app.serviceManager.contents.get(context.path, { content: false, hash: true }).catch(() => null);
    if (context.isDisposed) return;
    if (!onDisk) this.#saveProblem = UNREACHABLE;
    else if ([hashBefore, context.contentsModel.hash].includes(onDisk.hash)) this.#saveProblem = "";
    else this.#saveProblem = "Your edits aren't saved, because the lesson's file has been changed elsewhere.";
    clearTimeout(this.timer);
    if (context.model.dirty) this.timer = setTimeout(() => this.#check(), CHECK_MILLIS);
    this.onChange();
  }
}
