// The worker of an exercise's page: it runs the kit's workbench, its grader and the visitor's code. See site/own_queue.py.

import { loadKit } from "./kit.js";
import { TOP } from "./played.js";

const PAUSE_EVERY_MILLIS = 50;
const LONGEST_TURN_MILLIS = 1000;
const SIGN_EVERY_MILLIS = 250;
const requests = [];
let askedAt = 0;
let nextPauseAt = 0;
let signAt = -Infinity;

/** The `Worker` of own_queue.py. */
const forPython = {
  has_jspi: "Suspending" in WebAssembly,
  next_request: () => requests.shift() ?? "",
  reply(reply) {
    postMessage({ reply });
    // On a slow machine, the page's ticks would starve a check. So that gets twice the time that a reply has taken.
    const now = performance.now();
    nextPauseAt = now + Math.min(2 * (now - askedAt), LONGEST_TURN_MILLIS);
  },
  pause() {
    if (performance.now() < nextPauseAt) return undefined;
    nextPauseAt = performance.now() + PAUSE_EVERY_MILLIS;
    return new Promise((resolve) => setTimeout(resolve, 1));
  },
  answer_runs() {
    if (performance.now() - signAt < SIGN_EVERY_MILLIS) return;
    signAt = performance.now();
    postMessage({ answerRuns: true });
  },
  answer_has_left() {
    signAt = -Infinity;
    postMessage({ answerRuns: false });
  },
};

const MAKE_BOARD = `
import os, sys
from pathlib import Path
sys.path.insert(0, os.getcwd())  # a check changes the folder
from webui.site.own_queue import Board
lambda top, worker, trouble, exercise: Board(top, worker, Path("/work"), trouble, exercise).work`;

const crash = (error) => postMessage({ crash: String(error) });

export async function serve(kit) {
  // A download that fails inside Pyodide, and a crash on one of its stacks, reject no promise of ours.
  addEventListener("unhandledrejection", ({ reason }) => crash(reason));
  try {
    const python = await loadKit(kit, (share) => postMessage({ share }));
    const { trouble, exercise } = JSON.parse(self.name);
    const work = python.runPython(MAKE_BOARD)(TOP, forPython, trouble, exercise);
    let isWorking = false;
    self.onmessage = async ({ data }) => {
      askedAt = performance.now();
      requests.push(data);
      if (isWorking) return;
      isWorking = true;
      await Promise.resolve(forPython.has_jspi ? work.callPromising() : work()).catch(crash);
      isWorking = false;
    };
    postMessage({ isReady: true });
  } catch (error) {
    crash(error);
  }
}
