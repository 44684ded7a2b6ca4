// Moves a page to the learner's own board, once this browser has opened the link with its key: see key_gate.py.
// Unlike a cookie, the stored key stays with this port. This script blocks the page, so that no other content flashes.
(function () {
  const NAME = "board key";
  const { board, folder } = document.currentScript.dataset; // only a page that has the key has a folder
  const page = () => location.pathname.replace(/^\/secret-[^/]*/, "") + location.search + location.hash;

  /** Return the id and the secret folder of the board whose link was opened last. */
  function recall() {
    try {
      return localStorage.getItem(NAME)?.split(" ") ?? [];
    } catch {
      return [];
    }
  }

  // Another tab has opened a link, as after a restart.
  addEventListener("storage", ({ key, newValue }) => key === NAME && newValue && location.replace(recall()[1] + page()));

  const [knownBoard, knownFolder] = recall();
  if (folder) {
    try {
      localStorage.setItem(NAME, `${board} ${folder}`);
    } catch {
      /* storage may be forbidden: then only the printed link leads here */
    }
  } else if (knownBoard === board) location.replace(knownFolder + page());
  else if (window !== top) parent.postMessage({ needsKey: page().slice(1) }, "*"); // to jupyter/extensions/jobkit-tabs/
})();
