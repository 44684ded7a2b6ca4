// The manual's search, and the mark on the heading that is being read.

const MOST_RESULTS = 10,
  QUERY_LETTERS = 200, // a pasted traceback would stall the page
  EXCERPT_LETTERS = 150;
// Left out, so that a whole question finds the same as its nouns and verbs.
const FILLERS = new Set(
  `a about an and are be can could do does doesn don for from how i if in is isn it m me my of on or s should t that the there this to was we what
  when where which why will with would you your`.split(/\s+/),
);
// The manual keeps to one word for each thing. A reader who asks with another finds that word too.
const OTHER_WORDS = {
  alert: "monitor",
  assignment: "homework",
  authenticate: "authentication",
  choose: "pick vs versus",
  copies: "cheat plagiarism",
  crash: "die dies died",
  delay: "later postpone",
  delete: "remove purge cleanup",
  group: "team",
  isolation: "sandbox untrusted malicious",
  learner: "student pupil",
  limit: "maximum largest size",
  machine: "computer laptop",
  performance: "fast speed throughput",
  plan: "syllabus curriculum semester",
  priority: "urgent",
  recurring: "cron periodic hourly daily night nightly weekly",
  rate: "throttle throttling 429",
  redrive: "rerun requeue",
  submit: "enqueue",
  tenant: "customer",
  twice: "double duplicate",
  vanished: "disappear",
};

const finder = document.getElementById("finder"),
  [field, panel, list, note] = ["input", ".results", "#results", "[role=status]"].map((one) => finder.querySelector(one)),
  indexAddress = new URL(finder.dataset.index, location);
let loaded = null;

/** Return a word without its English ending, so that "retries" finds "retry" and "running" finds "run". */
const stem = (word) => word.toLowerCase().replace(/(?<=\w{3})(ie[sd]|y|ing|e[sd]?|(?<!s)s)$/, "").replace(/(?<=\w\w)([glnpt])\1$/, "$1");
const wordsOf = (text) => text.match(/[\p{L}\p{N}]+/gu) ?? [];
const termOf = (word) => (FILLERS.has(word.toLowerCase()) ? null : stem(word));
const OUR_TERMS = new Map(Object.entries(OTHER_WORDS).flatMap(([ours, others]) => wordsOf(others).map((other) => [stem(other), stem(ours)])));

async function load() {
  const [{ default: MiniSearch }, answer] = await Promise.all([import("../vendor/minisearch.js"), fetch(indexAddress)]);
  const index = new MiniSearch({
    fields: ["page", "heading", "text", "code"],
    storeFields: ["page", "heading", "text", "code", "href"],
    tokenize: wordsOf,
    processTerm: termOf,
    searchOptions: {
      boost: { heading: 2, page: 1.3, code: 0.1 },
      processTerm: (word) => [termOf(word), OUR_TERMS.get(termOf(word))].filter(Boolean),
    },
  });
  index.addAll((await answer.json()).map((passage, id) => ({ ...passage, id })));
  return index;
}

/** Return how much a passage counts: more with the query's exact words, and more in the written manual than in lists of names. */
function weight(query, { href, heading, text, code }) {
  const isExact = /[\W_]/.test(query) && `${heading} ${text} ${code}`.toLowerCase().includes(query);
  return (isExact ? 3 : 1) * (/reference\/|CHANGELOG|CONTRIBUTING|exercises\//.test(href) ? 0.6 : 1);
}

/** Return the best passages, one for each section of the manual and each other page. Typos are forgiven only in words that match nothing. */
function search(index, query) {
  const unfinished = query.toLowerCase().match(/[\p{L}\p{N}]*$/u)[0],
    // A short word counts as a prefix only while it's being typed: otherwise "job" would find every "jobkit".
    prefix = (term) => term.length > (term === unfinished ? 1 : 3),
    fuzzy = (term) => term.length > 3 && !OUR_TERMS.has(term) && !index.search(term, { prefix }).length && 0.25,
    boostDocument = (id, term, passage) => weight(query.trim().toLowerCase(), passage),
    best = new Map();
  for (const result of index.search(query, { prefix, fuzzy, boostDocument })) {
    // A lesson has dozens of passages, which would crowd out every other result.
    const place = /^(Lesson|Exercise): /.test(result.page) ? result.page : result.href;
    if (!best.has(place)) best.set(place, result);
  }
  return [...best.values()].slice(0, MOST_RESULTS);
}

function element(name, properties, ...children) {
  const made = Object.assign(document.createElement(name), properties);
  made.append(...children);
  return made;
}

/** Return the sentence with the most and rarest words that were searched for, as nodes with those words marked. */
function excerpt({ text, terms }) {
  const isHit = (word) => terms.includes(stem(word)),
    found = wordsOf(text).filter(isHit).map(stem),
    rarity = (term) => 1 / Math.sqrt(found.filter((one) => one === term).length),
    hits = (sentence) => [...new Set(wordsOf(sentence).filter(isHit).map(stem))].reduce((sum, term) => sum + rarity(term), 0),
    best = text.split(/(?<=[.?!]) |\n/).reduce((one, other) => (hits(other) > hits(one) ? other : one)),
    first = best.indexOf(wordsOf(best).find(isHit)),
    from = first > EXCERPT_LETTERS * 0.7 ? best.indexOf(" ", first - 40) + 1 : 0,
    rest = best.slice(from),
    shown = `${from ? "… " : ""}${rest.length > EXCERPT_LETTERS ? rest.slice(0, EXCERPT_LETTERS).replace(/\S*$/, "…") : rest}`;
  const marked = (part) => part.split(/([\p{L}\p{N}]+)/u).map((word) => (isHit(word) ? element("mark", {}, word) : word));
  // Every second part is a command-line flag, which must stay on one line.
  return shown
    .split(/(?<![\w-])(--?[A-Za-z][\w-]*)/)
    .flatMap((part, at) => (at % 2 ? element("span", { className: "flag-name" }, ...marked(part)) : marked(part)));
}

function option(result, number) {
  const title = [result.page, result.heading].filter(Boolean).join(" › "),
    link = { id: `result-${number}`, role: "option", tabIndex: -1, href: new URL(result.href, indexAddress) };
  return element("a", link, element("b", {}, title), element("small", {}, ...excerpt(result)));
}

function select(chosen) {
  for (const one of list.children) one.ariaSelected = one === chosen;
  if (chosen) field.setAttribute("aria-activedescendant", chosen.id);
  else field.removeAttribute("aria-activedescendant");
  chosen?.scrollIntoView({ block: "nearest" });
}

function open(isOpen) {
  [panel.hidden, field.ariaExpanded] = [!isOpen, isOpen];
}

async function update() {
  open(Boolean(field.value.trim()));
  if (!loaded) note.textContent = "Loading the search index ...";
  try {
    const index = await (loaded ??= load());
    list.replaceChildren(...search(index, field.value.slice(0, QUERY_LETTERS)).map(option));
    note.textContent = list.children.length ? "" : "Nothing in the manual, lessons, stories or exercises matches. Try another word.";
  } catch {
    loaded = null; // the next key tries again
    note.textContent = "The search couldn't load. Check the connection, and type again.";
  }
  list.hidden = !list.children.length;
  select(list.firstElementChild);
}

field.addEventListener("focus", update);
field.addEventListener("input", update);
field.addEventListener("keydown", async (event) => {
  if (event.key === "Enter") await loaded?.catch(() => {}); // a quick typist is ahead of the index
  const chosen = list.querySelector("[aria-selected=true]");
  if (event.key === "Escape") open(false);
  else if (event.key === "Enter" && !panel.hidden) chosen?.click();
  else if (event.key === "ArrowDown") select(chosen?.nextElementSibling ?? list.firstElementChild);
  else if (event.key === "ArrowUp") select(chosen?.previousElementSibling ?? list.lastElementChild);
  if (["ArrowDown", "ArrowUp"].includes(event.key)) event.preventDefault();
});
panel.addEventListener("mousedown", (event) => event.preventDefault()); // the field keeps the focus until the click
list.addEventListener("click", () => field.blur());
field.addEventListener("blur", () => open(false));
addEventListener("keydown", (event) => {
  if (event.key !== "/" || event.target === field || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  field.focus();
  field.select();
});

const contents = document.getElementById("contents"),
  links = [...contents.querySelectorAll(".headings a")],
  headings = links.map((link) => document.getElementById(link.getAttribute("href").slice(1)));

/** Scroll a list that is higher than the window, so that this link of it is in sight. */
function reveal(link) {
  if (link) link.parentElement.scrollTop = link.offsetTop - link.parentElement.clientHeight + 80;
}

function markHeading() {
  const isAtEnd = scrollY > 0 && scrollY + innerHeight >= document.documentElement.scrollHeight - 1,
    current = links[headings.findLastIndex((heading) => heading.getBoundingClientRect().top < (isAtEnd ? innerHeight : 140))];
  for (const link of links) link.ariaCurrent = link === current ? "location" : null;
  if (!current?.parentElement.matches(":hover")) reveal(current);
}

reveal(contents.querySelector("[aria-current=page]"));
markHeading();
addEventListener("scroll", markHeading, { passive: true });
contents.addEventListener("click", ({ target }) => target.matches("a") && contents.togglePopover(false));
