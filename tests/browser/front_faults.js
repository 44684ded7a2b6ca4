// Returns each text, job and button of the front page's scene that overlaps another, is cut off, or is smaller than 12 px.
() => {
  const frame = document.querySelector("#scene").getBoundingClientRect(), boxes = [], found = [];
  const isShown = (one) => one.checkVisibility({ opacityProperty: true, visibilityProperty: true });
  for (const one of document.querySelectorAll("#jobs > *, #scene .action, #drawer button, #scene .face"))
    if (isShown(one) && !one.matches(".face.zombie, .face.crashed")) boxes.push([one, one.id, one.getBoundingClientRect(), 0]);
  const walker = document.createTreeWalker(document.querySelector("#frame"), NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const { parentElement: one, data } = walker.currentNode, range = new Range();
    if (!data.trim() || !isShown(one) || one.closest(".unseen, .lost")) continue;
    if (one.closest("#caption") && !one.closest("#comparison")) continue;
    if (parseFloat(getComputedStyle(one).fontSize) < 11.9) found.push(`small: ${data}`);
    if (one.closest(".chip")) continue;
    range.selectNode(walker.currentNode);
    for (const box of range.getClientRects()) {
      const around = one.closest(".record, .tray, .action, #bank, #drawer, th, td")?.getBoundingClientRect() ?? frame;
      if (box.left < around.left || box.right > around.right || box.bottom > around.bottom + 1) found.push(`cut: ${data}`);
      boxes.push([one, data.trim(), box, box.height * 0.2]);  // a line is higher than its letters
    }
  }
  const isDocked = getComputedStyle(document.querySelector("#dock")).position === "sticky";  // the scene scrolls below it
  boxes.forEach(([one, name, a, spare], number) => {
    for (const [other, second, b, more] of boxes.slice(0, number)) {
      const across = Math.min(a.right, b.right) - Math.max(a.left, b.left);
      const down = Math.min(a.bottom - spare, b.bottom - more) - Math.max(a.top + spare, b.top + more);
      if (isDocked && !one.closest("#drawer") !== !other.closest("#drawer")) continue;
      if (across > 2 && down > 1 && !other.contains(one)) found.push(`overlap: ${name} | ${second}`);
    }
  });
  if (boxes.length < (document.querySelector(".held, .calm, .in-trial") ? 30 : 50)) found.push("there is next to nothing");
  if (document.documentElement.scrollWidth > innerWidth) found.push("wider than the window");
  return found;
};
