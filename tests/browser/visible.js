// Returns what is wrong with the page as it is drawn: each text that is covered, clipped, too small or outside its box,
// each shape that leaves the stage or lies on another, and each line whose jobs aren't in their order.
async () => {
  const frame = () => new Promise(requestAnimationFrame),
    box = (one) => one.getBoundingClientRect(),
    isShown = (one) =>
      // Chromium calls a text visible even inside a hidden group of an SVG.
      one.checkVisibility({ opacityProperty: true, visibilityProperty: true }) &&
      [one.closest(".tl-some"), one.closest("[data-guessed]")].every((group) => !group || getComputedStyle(group).display !== "none"),
    shown = (selector) => [...document.querySelectorAll(selector)].filter(isShown),
    found = [];
  await frame();
  await frame();
  // A picture that is too tall scrolls behind its words, so they are judged in their own place.
  const pinned = [...document.querySelectorAll("#narrator, [data-card=question]")];
  for (const words of pinned) words.style.position = "static";
  if (document.documentElement.scrollWidth > innerWidth) found.push("the page is wider than the window");

  const texts = [];
  for (const root of document.querySelectorAll(".top, .title, #stage, .playground")) {
    const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
    while (walker.nextNode()) {
      const { parentElement: element, data } = walker.currentNode,
        range = new Range();
      if (!data.trim() || element.closest(".unseen, details:not([open]) dl, :is(.presenting, .bare) .title") || !isShown(element)) continue;
      if (element.closest(".scene, .tl") && parseFloat(getComputedStyle(element).fontSize) < 11.95) found.push(`too small: ${data}`);
      range.selectNode(walker.currentNode);
      // A line's box is higher than its letters.
      for (const { left, right, top, bottom, height } of range.getClientRects())
        if (right - left > 1)
          texts.push({ element, words: data.trim(), left, right, top: top + height * 0.22, bottom: bottom - height * 0.22 });
    }
  }

  const isInside = (one, around) =>
      one.left >= around.left - 1 && one.right <= around.right + 1 && one.top >= around.top - 1 && one.bottom <= around.bottom + 1,
    overlap = (one, other, slack = 0) =>
      Math.min(one.right, other.right) - Math.max(one.left, other.left) > 1 + slack &&
      Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top) > slack,
    isOpaque = (one) => {
      const { backgroundColor, backgroundImage } = getComputedStyle(one);
      return backgroundImage !== "none" || backgroundColor !== "rgba(0, 0, 0, 0)";
    },
    shapes = shown(".scene :is(.record, .tray, .outside, .who, .hand .chip, .line .job, .resting .job)");
  texts.forEach((text, number) => {
    const { element, words } = text,
      y = (text.top + text.bottom) / 2;
    for (let around = element; around !== document.body; around = around.parentElement) {
      const bounds = getComputedStyle(around).overflowX !== "visible" ||
        around.matches(".tile, .story-card, button, .scene, .record, .tray, .outside");
      if (bounds && !isInside(text, box(around)) && !(element.closest(".job") && around.matches(".record, .tray")))
        found.push(`clipped: ${words}`);
    }
    for (const x of [text.left + 2, (text.left + text.right) / 2, text.right - 2]) {
      const stack = document.elementsFromPoint(x, y),
        above = stack.slice(0, Math.max(stack.indexOf(element), 0)).filter((one) => !one.contains(element) && isOpaque(one));
      // What lies under the controls is scrolled into view, and jobs that are due together pile up.
      if (above.some((one) => !one.closest(".bar, .resting"))) found.push(`covered: ${words}`);
    }
    if (!element.closest(".bar, .job, .hand") && shapes.some((shape) => !shape.contains(element) && overlap(text, box(shape), 1)))
      found.push(`lies on a shape: ${words}`);
    for (const other of texts.slice(0, number))
      if (overlap(text, other) && !element.closest(".bar") === !other.element.closest(".bar"))
        found.push(`overlaps: ${words} | ${other.words}`);
  });
  shapes.forEach((shape, number) => {
    if (!isInside(box(shape), box(shape.closest(".scene")))) found.push(`leaves the stage: ${shape.className}`);
    for (const other of shapes.slice(0, number))
      if (overlap(box(shape), box(other), 1) && !(shape.closest(".resting") && other.closest(".resting")))
        found.push(`shapes overlap: ${shape.className} | ${other.className}`);
  });
  for (const line of shown(".line .jobs")) {
    const jobs = [...line.querySelectorAll(".job")].map(box),
      isBehind = (one, before) => one.right <= before.left + 1 || one.bottom <= before.top + 1;
    if (!jobs.every((one, place) => one.width >= 2 && (!place || isBehind(one, jobs[place - 1])))) found.push("a line is out of order");
  }
  if (texts.length < 10) found.push("there is next to no text");
  for (const words of pinned) words.style.position = "";
  return [...new Set(found)];
};
