// Numbers the options of each guess. A digit chooses one, in the first open question that is in sight.

// Beside a number, a key would read as a part of it: "1 0", "2 1". Such options get no keys.
const hasNoNumber = (question) => [...question.querySelectorAll(".option")].every((option) => /^\D/.test(option.textContent.trim()));
const questions = [...document.querySelectorAll(".options")].filter(hasNoNumber);

for (const question of questions) {
  question.querySelectorAll(".option").forEach((option, place) => {
    option.prepend(Object.assign(document.createElement("kbd"), { textContent: place + 1, ariaHidden: true }));
  });
}

function isInSight(question) {
  const { top, bottom } = question.getBoundingClientRect();
  return question.checkVisibility() && bottom > 0 && top < innerHeight;
}

document.addEventListener("keydown", (event) => {
  if (!/^[1-9]$/.test(event.key) || event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.target.matches("input:not([type=radio], [type=checkbox], [type=range]), textarea")) return;
  const inSight = questions.filter(isInSight);
  const question =
    inSight.find((one) => !one.querySelector(":checked")) ?? inSight.find((one) => one.contains(event.target));
  const option = question?.querySelectorAll(".option")[event.key - 1];
  if (!option) return;
  const control = option.querySelector("input") ?? option;
  control.focus();
  control.click();
});
