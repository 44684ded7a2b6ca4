// Says what a lesson's code cells are, which helper cell is due, and where the learner is.
// cell_roles.py names the roles. A cell that the kit's lesson doesn't have has the role "own".

const WIDGET = "application/vnd.jupyter.widget-view+json";
const INDEPENDENT_ROLES = ["own", "quiz", "aside"]; // no other cell builds on these

const sourceOf = (cell) => cell.model.sharedModel.getSource();
const listOutputs = ({ model: { outputs } }) => Array.from({ length: outputs.length }, (_, place) => outputs.get(place));
export const hasOutput = (cell) => cell.model.outputs.length > 0;
export const isSolved = (cell) => Boolean(cell.node.querySelector(".jobkit-solved"));
export const listQuestions = (cell) => [...cell.node.querySelectorAll(".jobkit:has(.jobkit-option)")];
export const isAnswered = (question) => Boolean(question.querySelector(".jobkit-chosen"));

export class Cells {
  shadowingFile = null; // a learner's file that a helper cell could import by mistake

  /** `course` is what course_view.py says about the lesson. */
  constructor(notebook, course, runs, memory) {
    Object.assign(this, { notebook, course, runs, memory, shadowingFile: course.shadowingFile });
    if (!this.all.some((cell) => cell.model.executionCount)) memory.passed = {}; // it's a new copy
  }

  get all() {
    return this.notebook.widgets.filter(({ model }) => model.type === "code");
  }

  original = (cell) => (Object.hasOwn(this.course.cells, cell.model.id) ? this.course.cells[cell.model.id] : { role: "own" });
  role = (cell) => this.original(cell).role;
  place = (cell) => this.notebook.widgets.indexOf(cell);
  above = (cell) => this.all.filter((other) => this.place(other) < this.place(cell));
  below = (cell) => this.all.filter((other) => this.place(other) > this.place(cell));
  guessOf = (reveal) => this.above(reveal).findLast((cell) => this.role(cell) === "guess");
  revealOf = (guess) => this.below(guess).find((cell) => this.role(cell) === "reveal");

  /** The one gate for running by itself: the kit ships this cell as a helper, and the source is exactly the kit's. */
  isHelper(cell) {
    const { isHelper, source } = this.original(cell);
    const isSafeHere = !this.shadowingFile && this.runs.isPython !== false;
    return cell.model.type === "code" && isSafeHere && isHelper === true && source === sourceOf(cell);
  }

  /** Return whether the learner has to run this cell. */
  isLearners = (cell) => cell.model.type === "code" && !this.isHelper(cell);

  hasFailed(cell) {
    if (this.runs.isRunning(cell)) return false;
    return this.runs.sentAt(cell) ? !this.runs.succeededAt(cell) : listOutputs(cell).some(({ type }) => type === "error");
  }

  /** Note that the learner has "skipped" a cell, or is "done" with a question or a slider. */
  pass(cell, how) {
    if (this.memory.passed[cell.model.id] === how) return;
    this.memory.passed[cell.model.id] = how;
    this.memory.save();
  }

  /** An answer counts once the kernel has marked its button, because a click's message can be overtaken by a cell's. */
  noteAnswers() {
    for (const cell of this.all) {
      const questions = listQuestions(cell);
      const count = listOutputs(cell).filter(({ data }) => data[WIDGET]).length; // widgets are drawn one by one
      if (count && questions.length === count && questions.every(isAnswered)) this.pass(cell, "done");
    }
  }

  /** Return whether a cell needs nothing more from the learner. */
  isDone(cell) {
    const role = this.role(cell);
    if (role === "finish") return false;
    if (this.memory.passed[cell.model.id]) return true;
    if (role === "own") return Boolean(cell.model.executionCount) || !sourceOf(cell).trim();
    if (role === "puzzle") return isSolved(cell);
    if (role === "guess") return Boolean(this.revealOf(cell)) && hasOutput(this.revealOf(cell));
    if (role === "quiz" || role === "slider" || this.hasFailed(cell)) return false;
    if (this.isHelper(cell) && ["setup", "aside"].includes(role)) return true;
    return Boolean(cell.model.executionCount);
  }

  /** The furthest cell that the learner has run, if any. A quiz can have run ahead by itself, even if it's no helper now. */
  get furthest() {
    return this.all.findLast((cell) => cell.model.executionCount && ["code", "puzzle", "finish"].includes(this.role(cell)));
  }

  /** Where the learner has got to: the first cell that still needs them. Running a later cell skips what's above it. */
  get frontier() {
    const start = this.place(this.furthest);
    const brokenSetUp = this.all.find((cell) => this.role(cell) === "setup" && this.runs.sentAt(cell) && this.hasFailed(cell));
    return brokenSetUp ?? this.all.find((cell) => this.place(cell) >= start && !this.isDone(cell));
  }

  /** The cell that the next action is about. That is the frontier, unless the learner has selected another place. */
  get target() {
    const { activeCell, activeCellIndex, mode } = this.notebook;
    const { frontier } = this;
    const isPastFrontier = (cell) => Boolean(frontier) && this.place(cell) > this.place(frontier);
    const isAtQuestion = Boolean(frontier) && ["guess", "quiz"].includes(this.role(frontier));
    if (activeCell?.model.type === "code" && (this.isLearners(activeCell) || mode === "edit")) {
      const skipsQuestion = isAtQuestion && isPastFrontier(activeCell);
      if (!skipsQuestion || this.role(activeCell) === "own") return activeCell;
    }
    if (activeCellIndex === 0 && this.furthest) return frontier; // the lesson has just been opened again
    const isNext = (cell) => this.isLearners(cell) && this.role(cell) !== "own" && !this.memory.passed[cell.model.id];
    const next = this.below(activeCell).find(isNext);
    if (next && this.role(next) === "puzzle" && this.place(next) === activeCellIndex + 1 && !isAtQuestion) return next;
    return next && !isPastFrontier(next) ? next : frontier;
  }

  /** Return the cells above that a cell builds on, and that have run, but not in this kernel. */
  listLost(cell) {
    const standsAlone = (each) => [...INDEPENDENT_ROLES, "puzzle", "finish"].includes(this.role(each));
    const isNeeded = (other) => (standsAlone(cell) ? this.role(other) === "setup" : !standsAlone(other));
    const isLost = (other) => other.model.executionCount && !this.runs.sentAt(other) && !this.hasFailed(other);
    return this.above(cell).filter((other) => this.isLearners(other) && isNeeded(other) && isLost(other));
  }

  /** Whether every cell that isn't optional is done, and none was skipped. Then the lesson finishes by itself. */
  get isComplete() {
    const required = this.all.filter((cell) => !["own", "finish"].includes(this.role(cell)) && !this.original(cell).isOptional);
    return required.every((cell) => this.isDone(cell) && this.memory.passed[cell.model.id] !== "skipped");
  }

  /** Return whether a helper has run in this kernel, but its output is gone or out of date. */
  needsRedraw(cell) {
    const role = this.role(cell);
    // The learner has cleared the outputs, or has left before this one was saved.
    const isCleared = this.runs.succeededAt(cell) > 0 && !cell.model.executionCount;
    if (!this.runs.isInherited(cell)) return isCleared && ["setup", "quiz", "aside"].includes(role);

    // After a visit to a task, the kernel is still there, but its widgets are gone, and the next step may be another.
    // A guess's picture or a reveal would use the variables as later cells have left them.
    const hasMovedOn = this.below(cell).some((other) => this.isLearners(other) && this.runs.sentAt(other));
    if (hasMovedOn && ["guess", "reveal"].includes(role)) return false;
    return isCleared || role === "finish" || listOutputs(cell).some(({ data }) => data[WIDGET]);
  }

  /** Return the helper cell that should run next, if any. */
  findDue(scrolling) {
    return this.all.find((cell) => this.isHelper(cell) && (this.needsRedraw(cell) || this.#isDue(cell, scrolling)));
  }

  #isDue(cell, scrolling) {
    const { sentAt, succeededAt } = this.runs;
    const role = this.role(cell);
    const setUp = this.above(cell).filter((other) => this.role(other) === "setup");
    const isFirstRun = !sentAt(cell) && setUp.every(succeededAt) && (setUp.length > 0 || role === "setup");
    if (["setup", "quiz", "aside"].includes(role)) return isFirstRun;
    if (role === "finish") {
      const isReached = this.frontier === cell && this.isComplete && scrolling.isInSight(cell.node);
      return isFirstRun && (isReached || (this.course.isFinished && hasOutput(cell)));
    }

    // An old or a rearranged copy can lack this cell.
    const base = this.above(cell).find(({ model }) => model.id === this.original(cell).buildsOn);
    const baseTurn = succeededAt(base);
    const opensOptionalSection = this.original(cell).isOptional && setUp.includes(base);
    if (opensOptionalSection && !scrolling.hasReached(cell.node)) return false;
    if (role !== "reveal") return baseTurn > sentAt(cell);
    const isGuessed = Boolean(this.guessOf(cell)) && this.isDone(this.guessOf(cell));
    const isOverwritten = this.below(cell).some((other) => this.isLearners(other) && sentAt(other) > baseTurn); // the result's variables
    return baseTurn > sentAt(cell) && isGuessed && !isOverwritten;
  }
}
