// Runs in the site's JupyterLite: keeps the progress that a kernel reports, and gives a phone's whole width to the notebook.

import { newNotebookPath, renameNotebooks } from "../migration.js";
import { TOP } from "./played.js";
import "./visitor.js";

const NARROW = matchMedia("(max-width: 760px)");

// Each link gets a workspace of its own. The default one would reopen every earlier notebook over this one, each with a kernel.
const address = new URL(location.href);
const linked = newNotebookPath(address.searchParams.get("path"));
if (linked && !address.searchParams.has("workspace")) {
  address.searchParams.set("path", linked);
  address.searchParams.set("workspace", linked.replace(/\W/g, "_"));
  history.replaceState(null, "", address);
}

const database = `JupyterLite Storage - ${new URL("..", location).pathname}`;
const renaming = renameNotebooks(database, linked).catch(() => []); // storage can be forbidden

// JupyterLab takes a relative link for one of the learner's files, so part one's text has a placeholder (exercise_notebooks.py).
function linkToBuildPage({ target }) {
  const link = target.closest?.('a[href="#build-page"]');
  if (link) Object.assign(link, { href: `${TOP}build.html`, target: "_blank", rel: "noopener" });
}
for (const type of ["pointerover", "focusin", "click"]) document.addEventListener(type, linkToBuildPage, true);

function fitSides(shell) {
  for (const side of ["left", "right"]) {
    if (shell.isSideTabBarVisible(side) === NARROW.matches) shell.toggleSideTabBarVisibility(side);
  }
  if (NARROW.matches) shell.collapseLeft();
}

new MutationObserver(async (_, observer) => {
  const app = window.jupyterapp;
  if (!app) return;
  observer.disconnect();
  await app.restored;
  // JupyterLite opens the list of files when it follows a link to a notebook.
  app.shell.layoutModified.connect(() => NARROW.matches && !app.shell.leftCollapsed && app.shell.collapseLeft());
  NARROW.addEventListener("change", () => fitSides(app.shell));
  fitSides(app.shell);
  for (const message of await renaming) app.commands.execute("apputils:notify", { message, options: { autoClose: false } });
  if (linked) app.commands.execute("docmanager:open", { path: linked }); // in front of those that were opened from it
}).observe(document.body, { childList: true, subtree: true });
