// Runs in the site's JupyterLite: keeps the progress that a kernel reports, and gives a phone's whole width to the notebook.

import "./visitor.js";

const NARROW = matchMedia("(max-width: 760px)");

function makeRoom(shell) {
  for (const side of ["left", "right"]) {
    if (shell.isSideTabBarVisible(side)) shell.toggleSideTabBarVisibility(side);
  }
  // JupyterLite opens the list of files whenever it follows a link to a notebook.
  shell.layoutModified.connect(() => shell.leftCollapsed || shell.collapseLeft());
  shell.collapseLeft();
}

new MutationObserver(async (_, observer) => {
  const app = window.jupyterapp;
  if (!app) return;
  observer.disconnect();
  await app.restored;
  if (NARROW.matches) makeRoom(app.shell);
}).observe(document.body, { childList: true, subtree: true });
