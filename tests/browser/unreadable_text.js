// Returns each text of a page that is covered, clipped, printed over another text, or beside the window.
// It can't see into frames, the editor or generated content. A text that an inner box scrolls out of view is fine.
async () => {
  const SLACK = 2; // pixels
  const found = new Set();
  const report = (fault, line) => found.add(`${fault}: ${line.node.data.trim().slice(0, 50)}`);
  const nameOf = (element) => [element.id ? `#${element.id}` : element.localName, ...element.classList].join(".");
  const isShown = (element) => element.checkVisibility({ opacityProperty: true, visibilityProperty: true });
  const isSeeThrough = (color) => color === "none" || /(, |\/ )0(\.[0-4]\d*)?\)$/.test(color.replace(/^rgb\(.*/, ""));

  function listAncestors(element) {
    return element === document.body ? [] : [element, ...listAncestors(element.parentElement)];
  }

  /** Return each line of each text that is meant to be seen, with its box on the page. */
  function listLines() {
    const lines = [];
    const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    while (walker.nextNode()) {
      const node = walker.currentNode;
      const element = node.parentElement;
      if (!node.data.trim() || !isShown(element) || element.matches("details:not([open]), textarea, option")) continue;
      const styles = listAncestors(element).map((ancestor) => getComputedStyle(ancestor));
      const isForScreenReaders = element.closest(".skip") || styles.some((style) => style.clipPath.startsWith("inset(50%"));
      if (isForScreenReaders || styles.some((style) => style.display === "none") || isSeeThrough(styles[0].color)) continue;
      const isPinned = styles.some((style) => ["fixed", "sticky"].includes(style.position));
      const range = new Range();
      range.selectNodeContents(node);
      for (const { left, right, top, bottom, width, height } of range.getClientRects()) {
        // A line's box is higher than its letters.
        if (width > SLACK) lines.push({ node, element, isPinned, left, right, top: top + height / 5, bottom: bottom - height / 5 });
      }
    }
    return lines;
  }

  /** Return the `overflow` of the nearest box that hides a part of the line, or "" if none does. */
  function findOverflow(line) {
    let isAbsolute = false;
    for (const ancestor of listAncestors(line.element)) {
      const style = getComputedStyle(ancestor);
      if (isAbsolute && style.position === "static") continue; // such a box doesn't hold the text
      isAbsolute = style.position === "absolute";
      const box = ancestor.getBoundingClientRect();
      const isBeside = line.left < box.left - SLACK || line.right > box.right + SLACK;
      const isAboveOrBelow = line.top < box.top - SLACK || line.bottom > box.bottom + SLACK;
      if (isBeside && style.overflowX !== "visible") return style.textOverflow === "ellipsis" ? "ellipsis" : style.overflowX;
      if (isAboveOrBelow && style.overflowY !== "visible") return style.overflowY;
    }
    return "";
  }

  function reportOverprinted(lines) {
    const fromTheTop = lines.toSorted((first, second) => first.top - second.top);
    for (const [index, line] of fromTheTop.entries()) {
      for (const lower of fromTheTop.slice(index + 1, index + 200)) {
        if (lower.top >= line.bottom - SLACK) break;
        const sharedWidth = Math.min(line.right, lower.right) - Math.max(line.left, lower.left);
        // The page scrolls below what is pinned.
        if (sharedWidth > SLACK && line.node !== lower.node && line.isPinned === lower.isPinned) report("overprinted", line);
      }
    }
  }

  function isOpaque(element) {
    const style = getComputedStyle(element);
    if (!isShown(element) || style.opacity <= 0.5) return false;
    if (element instanceof SVGGeometryElement) return element.localName !== "line" && style.fillOpacity > 0.5 && !isSeeThrough(style.fill);
    return element.localName === "img" || !isSeeThrough(style.backgroundColor);
  }

  function findCover(line) {
    const y = (line.top + line.bottom) / 2 - scrollY;
    for (const part of [0.1, 0.5, 0.9]) {
      const stack = document.elementsFromPoint(line.left + (line.right - line.left) * part, y);
      const depth = stack.findIndex((element) => element.contains(line.element) || line.element.contains(element));
      const cover = stack.slice(0, Math.max(depth, 0)).find(isOpaque);
      if (cover) return cover;
    }
    return null;
  }

  /** Report a line that is covered wherever the reader scrolls. A pinned bar covers a line only for a while. */
  function reportCovered(line) {
    const isInView = line.top > scrollY && line.bottom < scrollY + innerHeight;
    let cover = isInView && findCover(line);
    if (isInView && !cover) return;
    for (const part of line.isPinned ? [] : [0.5, 0.15, 0.85]) {
      scrollTo(0, line.top - innerHeight * part);
      cover = findCover(line);
      if (!cover) return;
    }
    if (cover) report(`covered by ${nameOf(cover)}`, line);
  }

  await document.fonts.ready;
  await new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)));
  // `elementsFromPoint` skips what takes no clicks.
  const sheet = new CSSStyleSheet();
  sheet.replaceSync("* { pointer-events: auto !important; scroll-behavior: auto !important }");
  document.adoptedStyleSheets.push(sheet);
  scrollTo(0, 0);

  const windowWidth = document.documentElement.clientWidth;
  if (document.documentElement.scrollWidth > windowWidth) found.add("the page scrolls sideways");
  const lines = [];
  for (const line of listLines()) {
    const overflow = findOverflow(line);
    if (["hidden", "clip"].includes(overflow)) report("clipped", line);
    if (overflow) continue;
    if (line.left < -SLACK || line.right > windowWidth + SLACK) report("beside the window", line);
    else lines.push(line);
  }
  if (lines.length < 2) found.add("the page has next to no text");
  reportOverprinted(lines);
  // Pinned lines first, because their boxes hold only until the page scrolls.
  lines.toSorted((first, second) => second.isPinned - first.isPinned).forEach(reportCovered);

  scrollTo(0, 0);
  document.adoptedStyleSheets.pop();
  return [...found];
};
