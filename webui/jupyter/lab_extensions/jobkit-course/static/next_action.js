// Chooses what a lesson's footer offers. An action has a `status` to read, and can have:
//   label, onClick  the main button; without `onClick`, it's disabled
//   onKey           what Shift+Enter does, if that differs from a click
//   other           a second, quiet button, with its own `label` and `onClick`

import { hasOutput, isAnswered, isSolved, listQuestions } from "./cells.js";

export function chooseNextAction(lesson) {
  const action = describeKernel(lesson) ?? describeTarget(lesson);
  const { shadowingFile } = lesson.cells;
  if (lesson.fileWatch.problem) return { ...action, ...lesson.fileWatch.problem, isWarning: true };
  if (!shadowingFile) return action;
  const status = `No cell runs by itself, because ${shadowingFile} in the lessons' folder could replace a module. Rename it.`;
  return { ...action, status, isWarning: true };
}

function describeKernel(lesson) {
  const { cells, runs, panel } = lesson;
  if (!runs.kernel && panel.sessionContext.kernelDisplayStatus === "unknown") {
    return { status: "Python isn't running.", label: "Start Python", onClick: () => panel.sessionContext.startKernel() };
  }
  if (runs.isKnown && runs.kernel.connectionStatus !== "connected") {
    const status = "Python isn't responding. If you've restarted jobkit, close this tab, and open the new link in your terminal.";
    return { status, isWarning: true };
  }
  const running = cells.all.find(runs.isRunning);
  const isSettingUp = running && cells.role(running) === "setup" && cells.isHelper(running);
  if (!runs.isBusy || isSettingUp) return undefined;
  // Most cells end quickly. If the button turned into Stop for each of them, it would flicker, and catch clicks meant for Run.
  if (!runs.isSlow) return { ...describeTarget(lesson), status: "One moment…" };
  return { status: "A cell is running…", label: "■ Stop", onClick: () => lesson.stop(), onKey() {} };
}

function describeTarget(lesson) {
  const { cells, runs, scrolling } = lesson;
  const cell = cells.target;
  const hasRunLastCell = cell && !cells.frontier && !cells.below(cell).length && runs.succeededAt(cell) && !cell.model.isDirty;
  if (!cell || hasRunLastCell) return { status: "You've reached the end. Change any cell, or add your own." };

  const role = cells.role(cell);
  const isReady = runs.canRun && !lesson.isWorking && !lesson.findDueHelper();
  if (role === "finish" && isReady && runs.succeededAt(cell)) {
    const link = cell.node.querySelector("a.jobkit-next") ?? document.querySelector("#jobkit-bar #crumbs a");
    const focusButton = () => lesson.controls.main.focus();
    return { status: "You've finished this lesson.", label: link.textContent, onClick: () => link.click(), onKey: focusButton };
  }

  // Jupyter adds the cells one by one. A click now would cancel the move to where the learner stopped.
  if (!cell.node.isConnected) return { status: "One moment…" };

  const lost = isReady && cells.listLost(cell).length;
  if (lost) {
    const label = lost > 1 ? `Run the ${lost} cells above again` : "Run the cell above again";
    return { status: "Python has started afresh, without your earlier results.", label, onClick: () => lesson.catchUp(cell) };
  }

  const other = offerSkip(lesson, cell);
  const node = lesson.findTargetNode();
  if (!scrolling.isInSight(node)) {
    const onClick = () => lesson.turnPage();
    if (scrolling.isAbove(node)) return { status: "The lesson continues further up.", label: "Back to your place ↑", onClick, other };
    return { status: describeReading(lesson, cell), label: "Continue ↓", onClick, other };
  }
  if (!isReady) {
    const status = cells.all.some(runs.succeededAt) ? "One moment…" : "Starting Python…";
    return { status, label: "▶ Run", onClick: cells.isLearners(cell) ? () => lesson.run(cell) : undefined };
  }
  return { other, ...describeCellInSight(lesson, cell) };
}

function describeReading({ cells, scrolling }, target) {
  const previous = cells.above(target).at(-1);
  return previous && isSolved(previous) && scrolling.isInSight(previous.node) ? "✓ You've solved the puzzle." : "Read on.";
}

function describeCellInSight(lesson, cell) {
  const { cells, runs } = lesson;
  const role = cells.role(cell);
  const run = (status, label = "▶ Run") => ({ status, label, onClick: () => lesson.run(cell) });
  if (cells.hasFailed(cell)) return run("This cell ended with an error. Read its message, and change the code.", "▶ Run again");

  const questions = listQuestions(cell);
  const open = questions.findIndex((question) => !isAnswered(question));
  const isShown = runs.succeededAt(cell) && !cell.model.isDirty;
  if (isShown && open >= 0) {
    const count = questions.length > 1 ? `question ${open + 1} of ${questions.length}` : "the question";
    const status = role === "guess" ? "Make your guess. A wrong one costs nothing." : `Answer ${count}.`;
    return { status, onKey: () => questions[open].querySelector(".jobkit-option").focus() };
  }
  if (isShown && role === "slider") {
    return { status: "Try the other values, and then continue.", label: "Continue ↓", onClick: () => lesson.pass([cell], "done") };
  }
  if (isShown && ["guess", "quiz"].includes(role) && !cells.isDone(cell)) {
    return { ...run("The question is loading…", "Load it again"), onKey() {} };
  }
  if (role === "reveal" && cells.guessOf(cell) && !cells.isDone(cells.guessOf(cell))) {
    return run("You can still make your guess above.", "Show the answer");
  }
  if (role === "finish") return run("You can come back to the rest later.", "Finish this lesson");
  if (cells.isHelper(cell) && !runs.succeededAt(cell)) return run("This part is waiting for a cell that hasn't run.", "Show it anyway");
  if (role !== "puzzle" && cell.model.executionCount) return run("You can change this cell, and run it again.");
  if (role !== "puzzle") return run("Read the code, and then run it.");
  if (isSolved(cell)) return run("You've solved this puzzle. You can try another way.");
  return hasOutput(cell) ? run("Not solved yet. Change the code, or open a hint.", "▶ Run again") : run("Run the puzzle as it is first.");
}

/** Return the button that leaves the target behind, if the learner may want that. */
function offerSkip(lesson, cell) {
  const { cells, scrolling } = lesson;
  const skip = (label, skipped = [cell]) => ({ label, onClick: () => lesson.pass(skipped, "skipped") });
  const role = cells.role(cell);
  if (role === "finish" || cells.isDone(cell)) return undefined;
  if (cells.original(cell).isOptional) {
    const later = cells.below(cell);
    const end = later.findIndex((other) => cells.role(other) !== "own" && !cells.original(other).isOptional);
    return skip("Skip what's optional", [cell, ...later.slice(0, end < 0 ? undefined : end)]);
  }
  if (scrolling.countVisiblePixels(cell.node) <= 0 && !scrolling.isAbove(cell.node)) return undefined;
  if (role === "guess") return skip("Skip this guess");
  if (role === "quiz") return skip("Skip the questions");
  if (role === "puzzle") return hasOutput(cell) ? skip("Skip the puzzle") : undefined;
  return cells.hasFailed(cell) && role !== "setup" ? skip("Skip this cell") : undefined;
}
