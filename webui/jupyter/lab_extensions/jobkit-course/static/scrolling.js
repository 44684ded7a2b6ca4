// Leads the window from cell to cell, without passing text that the learner hasn't seen.

const MARGIN_PIXELS = 24;
const KEPT_PIXELS = 80; // of the old view, after each move
const ENOUGH_OF_THE_VIEW = 0.6; // a taller thing counts as in sight once it fills this share

export class Scrolling {
  #findTop = null; // returns where the window should be

  constructor(notebook) {
    this.window = notebook.outerNode;
    // Pictures and widgets get their heights late, so a move is corrected until the learner takes over.
    new ResizeObserver(() => this.#move()).observe(notebook.viewportNode);
    for (const type of ["wheel", "touchstart", "pointerdown", "keydown"]) {
      addEventListener(type, () => this.#giveWay(type), { capture: true, passive: true });
    }
  }

  /** End the current move. A key press doesn't end it while Jupyter has yet to add the cell that it leads to. */
  #giveWay(eventType) {
    const isWaitingForCell = eventType === "keydown" && this.#findTop?.() === Infinity;
    if (!isWaitingForCell) this.stop();
  }

  /** Return a node's top and bottom, in pixels below the top of the notebook's window. */
  #measure(node) {
    if (!node.isConnected) return { top: Infinity, bottom: Infinity }; // Jupyter adds the cells one by one
    const { top, bottom } = node.getBoundingClientRect();
    const origin = this.window.getBoundingClientRect().top;
    return { top: top - origin, bottom: bottom - origin };
  }

  countVisiblePixels(node) {
    const { top, bottom } = this.#measure(node);
    return Math.min(bottom, this.window.clientHeight) - Math.max(top, 0);
  }

  isInSight = (node) => this.countVisiblePixels(node) >= Math.min(node.offsetHeight, ENOUGH_OF_THE_VIEW * this.window.clientHeight) - 2;
  hasReached = (node) => this.#measure(node).top < this.window.clientHeight;
  isAbove = (node) => this.#measure(node).top < 0;

  /** Return how far to scroll down to see all of a node, or else its beginning. */
  #distanceTo(node) {
    const { top, bottom } = this.#measure(node);
    return Math.min(Math.max(0, bottom + MARGIN_PIXELS - this.window.clientHeight), top - MARGIN_PIXELS);
  }

  #aim(findTop, behavior = matchMedia("(prefers-reduced-motion)").matches ? "instant" : "smooth") {
    this.#findTop = findTop;
    this.behavior = behavior;
    this.#move();
  }

  #move() {
    if (this.#findTop && this.window.offsetParent) this.window.scrollTo({ top: this.#findTop(), behavior: this.behavior });
  }

  /** Scroll to the node that `findNode` returns, but down by one window at most. */
  turnPageTo(findNode) {
    const most = this.window.scrollTop + this.window.clientHeight - KEPT_PIXELS;
    this.#aim(() => Math.min(most, this.window.scrollTop + this.#distanceTo(findNode())));
  }

  /** Scroll down toward the node that `findNode` returns, as far as `kept` and the end of its cell stay in sight. */
  followOn(findNode, cell, kept) {
    const least = this.window.scrollTop;
    this.#aim(() => {
      const keptTop = kept.offsetHeight ? this.#measure(kept).top - MARGIN_PIXELS : Infinity;
      const distance = Math.min(this.#distanceTo(findNode()), keptTop, this.#measure(cell.node).bottom - KEPT_PIXELS);
      return Math.max(least, this.window.scrollTop + distance);
    });
  }

  /** Put the node that `findNode` returns at the bottom of the window, with the text that leads to it above. */
  jumpTo(findNode) {
    this.#aim(() => {
      const { top, bottom } = this.#measure(findNode());
      return this.window.scrollTop + Math.min(bottom + KEPT_PIXELS - this.window.clientHeight, top - MARGIN_PIXELS);
    }, "instant");
  }

  startAt(node) {
    this.#aim(() => this.window.scrollTop + this.#measure(node).top);
  }

  /** Scroll to the top once. Correcting it later would undo any scrolling that comes without a key press or a pointer. */
  jumpToTop() {
    this.stop();
    this.window.scrollTo({ top: 0, behavior: "instant" });
  }

  stop() {
    this.#findTop = null;
  }
}
