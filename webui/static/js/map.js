// The course's map on a phone: finished chapters are folded, and of the ideas only the next one is open.

if (matchMedia("(max-width: 800px)").matches) {
  for (const chapter of document.querySelectorAll("[data-folds]")) chapter.open = false;
  for (const heading of document.querySelectorAll(".idea:not(.next, #beyond *):has(.cell:not(.learn) a) h3")) {
    const button = Object.assign(document.createElement("button"), { className: "plain", ariaExpanded: false });
    button.append(...heading.childNodes);
    button.addEventListener("click", () => (button.ariaExpanded = button.ariaExpanded === "false"));
    heading.append(button);
  }
}
